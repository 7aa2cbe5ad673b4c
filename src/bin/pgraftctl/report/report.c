/*-------------------------------------------------------------------------
 *
 * report.c
 *	  pgraftctl report: collects what a bug report needs from all members, and writes its index.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/report/report.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "pgraft/member_files.h"
#include "pgraft/messages.h"
#include "pgraft/version.h"

#include "cli/cli.h"
#include "datadir/datadir.h"
#include "report/report.h"
#include "server/server.h"

static int	run(CtlOptions *options);
static void probe_disk(CtlReport *report, int (*reader) (void *), char *directory, const char *contents);
static int	read_hosts(void *directory);
static int	read_files(void *directory);
static void collect_local_files(CtlReport *report, const char *data_directory, char *directory,
								bool has_settings);
static void record_absence(CtlReport *report, const CtlReportMember *member);
static void write_index(CtlReport *report, PQExpBuffer index, int n_answers);
static char *utc_text(const char *format);

const CtlCommand ctl_cmd_report = {
	.name = "report",
	.group = CTL_GROUP_SHOW,
	.arguments = "[FILE]",
	.summary = "write one archive for a bug report",
	.details = "Collects versions, status, health, history, settings, differences and pgraft's recent log messages "
	"from each member that answers, and writes them to a tar archive.  Its `index.txt` says what is missing, and why.  "
	"It needs no primary and no majority, and no more than the role `pgraft_monitor`.\n"
	"The report has no password, key, stored value, table data or statement text.  It does have the names of hosts, "
	"roles and databases, addresses and paths.\n"
	"`FILE` must not exist.  The default is `pgraft-report-TIME.tar` in the current directory, and `-` means "
	"standard output.  With `--pgdata` or `--cluster` the local server need not run, and the other members are also "
	"tried with this member's own login.\n"
	"Exit status 0 means that the archive was written, even if members are missing.",
	.example = "report -h db1",
	.see = "[what a report contains](report.md)",
	.options = {CTL_OPTS_CONNECTION},
	.run = run
};

static int
run(CtlOptions *options)
{
	CtlReport	report = {.name = utc_text("pgraft-report-%Y%m%dT%H%M%SZ"), .lacks = createPQExpBuffer()};
	const char *path = options->n_arguments > 0 ? options->arguments[0] : psprintf("%s.tar", report.name);
	const char *local = options->connects_locally ? options->data_directory : NULL;
	bool		has_settings = local != NULL && ctl_peek_setting(local, "port") != NULL;
	char	   *directory = local == NULL ? NULL : has_settings ? ctl_consensus_directory(local) : pgraft_own_path(local, "pgraft");
	PQExpBuffer index = ctl_report_file(&report, "index.txt");
	FILE	   *out = ctl_is_stream(path) ? stderr : stdout;
	int			n_answers = 0;

	if (!ctl_check_report_path(path))
		return CTL_FAILED;
	if (local != NULL && ctl_server_is_running(local))
		ctl_use_local_server(options);
	if (local != NULL)
		probe_disk(&report, read_hosts, directory, "hosts and files");

	/* this makes the sessions use UTF-8 in any locale */
	options->format = CTL_JSON;
	ctl_reach_members(&report, options, has_settings ? local : NULL);
	if (local != NULL && !report.has_hung_disk)
		collect_local_files(&report, local, directory, has_settings);
	for (const CtlReportMember *member = report.members; member < CTL_END_OF_MEMBERS(&report); member++)
	{
		n_answers += member->connection != NULL;
		if (member->connection != NULL)
			ctl_collect_parts(&report, member);
		else
			record_absence(&report, member);
	}
	if (n_answers == 0 && report.files.head == report.files.tail)
	{
		pg_log_error("no member answers, so no report was written");
		pg_log_error_hint("Name another member, or run \"pgraftctl report -D DIR\" on a member's machine with its data directory.");
		return CTL_FAILED;
	}
	ctl_collect_differences(&report);
	write_index(&report, index, n_answers);
	if (!ctl_write_report(&report, path))
		return CTL_FAILED;
	fprintf(out, "Wrote the report to \"%s\".  %d of %d known members answered.\n", path, n_answers, report.n_members);
	if (report.lacks->len > 0)
		fprintf(out, "It lacks:\n%s", report.lacks->data);
	return CTL_OK;
}

/*
 * Lets a child read from the consensus directory, and records if that hangs.  The kernel then has cached
 * what this process is about to read.
 */
static void
probe_disk(CtlReport *report, int (*reader) (void *), char *directory, const char *contents)
{
	CtlChild	child = {.output = CTL_OUTPUT_ANSWER, .seconds = CTL_ANSWER_SECONDS, .program = "read of the consensus directory"};

	ctl_spawn_function(&child, reader, directory);
	(void) ctl_wait_for_child(&child);
	report->has_hung_disk = child.timed_out;
	if (child.timed_out)
		appendPQExpBuffer(report->lacks, "The local member's %s: a read from its consensus directory hangs.\n", contents);
}

/* Reads what the search for the other members needs. */
static int
read_hosts(void *directory)
{
	CtlIdentity identity;
	CtlFileError error;

	(void) ctl_recorded_hosts(directory);
	(void) ctl_read_identity_in(directory, &identity, &error);
	return 0;
}

/* Reads the rest of what collect_local_files() needs. */
static int
read_files(void *directory)
{
	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
		(void) pgraft_member_file_exists(directory, file);
	(void) pgraft_read_message_file(directory, pg_malloc(PGRAFT_MESSAGE_SLOTS * sizeof(PgraftMessage)));
	return 0;
}

/* Adds what the files of the local member say, unless its server has answered. */
static void
collect_local_files(CtlReport *report, const char *data_directory, char *directory, bool has_settings)
{
	PgraftMessage *slots = pg_malloc0(PGRAFT_MESSAGE_SLOTS * sizeof(PgraftMessage));
	CtlIdentity identity = {0};
	CtlFileError error;
	bool		is_known = ctl_read_identity_in(directory, &identity, &error) && identity.node_id != 0;
	CtlReportMember *member = is_known ? ctl_report_member(report, identity.node_id) : &(CtlReportMember) {.name = "local"};
	PQExpBuffer text;

	if (!has_settings)
		appendPQExpBufferStr(report->lacks, "The local member's login and hosts: its configuration could not be read.\n");
	if (!is_known)
		appendPQExpBufferStr(report->lacks, "The local member's identity: its consensus directory has none that can be read.\n");
	if (member->connection != NULL || !ctl_exists(data_directory, "PG_VERSION"))
		return;
	if (report->cluster == NULL && is_known)
		report->cluster = identity.cluster_id;
	member->is_local = true;
	if (!ctl_server_is_running(data_directory))
		member->absence = "its server is not running";
	probe_disk(report, read_files, directory, "files");
	if (report->has_hung_disk)
		return;
	text = ctl_member_report_file(report, member, "files.txt");
	appendPQExpBuffer(text, "PostgreSQL %d\nState files in the consensus directory:\n",
					  ctl_number_of(ctl_read_or_empty(psprintf("%s/PG_VERSION", data_directory))));
	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
		if (pgraft_member_file_exists(directory, file))
			appendPQExpBuffer(text, "  %s\n", pgraft_member_files[file].name);
	if (pgraft_read_message_file(directory, slots))
		appendPQExpBufferStr(ctl_member_report_file(report, member, "messages.log"), pgraft_format_messages(slots));
	else
		appendPQExpBufferStr(report->lacks, "The local member's log messages: its file \"messages\" could not be read.\n");
}

/* Records that the report lacks a member's answers, and how to get them. */
static void
record_absence(CtlReport *report, const CtlReportMember *member)
{
	bool		is_guessed = member->address != NULL && !member->is_address_known && !member->is_local;

	appendPQExpBuffer(report->lacks, "%s, all answers: %s.%s\n", ctl_report_label(member),
					  is_guessed ? "it was not reached, and its PostgreSQL port is not recorded" : member->absence,
					  !is_guessed ? "" : member->is_witness ?
					  "  A witness has none of the cluster's roles, so run \"pgraftctl report -D DIR\" on its machine." :
					  "  If it runs, list all members in --host and --port.");
}

static void
write_index(CtlReport *report, PQExpBuffer index, int n_answers)
{
	if (report->n_unused_hosts > 0)
		appendPQExpBuffer(report->lacks, "An answer from %d of the given or recorded hosts, which may be those of the missing members.\n", report->n_unused_hosts);
	appendPQExpBuffer(index, "Report on cluster \"%s\", written at %s by pgraftctl " PGRAFT_VERSION ".\n"
					  "%d of %d known members answered.  Each directory has one member's own view.\n\n== members\n",
					  report->cluster != NULL ? report->cluster : "", utc_text("%Y-%m-%d %H:%M:%S UTC"), n_answers, report->n_members);
	for (const CtlReportMember *member = report->members; member < CTL_END_OF_MEMBERS(report); member++)
		appendPQExpBuffer(index, "%s%s: %s\n", ctl_report_label(member), member->is_witness ? ", a witness" : "",
						  member->connection != NULL ? "answered" : "missing");
	appendPQExpBuffer(index, "\n== what the report lacks\n%s\n== files\n", report->lacks->len > 0 ? report->lacks->data : "nothing\n");
	for (const CtlListCell *cell = report->files.head; cell != NULL; cell = cell->next)
		appendPQExpBuffer(index, "%s\n", cell->text);
	appendPQExpBufferStr(index, "\n== what is left out\n"
						 "\"" PGRAFT_LEFT_OUT "\" stands for text that might contain a secret: most string settings, rules, the reasons of\n"
						 "changes, and the words of clients and of other programs.  Texts with the same number, as in\n"
						 "\"(left out #1)\", are equal.  The names of hosts, roles and databases, addresses and paths are shown.\n");
}

/* Returns the present time in UTC, in a format of strftime(). */
static char *
utc_text(const char *format)
{
	time_t		now = time(NULL);
	char		text[64];

	(void) strftime(text, sizeof(text), format, gmtime(&now));
	return pg_strdup(text);
}
