/*-------------------------------------------------------------------------
 *
 * command.c
 *	  The command "repository".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "repository/repository.h"
#include "server/server.h"

static void run_check(PGconn *connection, const CtlOptions *options);
static void run_claim(PGconn *connection, const CtlOptions *options);
static int	run_contents(CtlOptions *options);
static void run_setup(PGconn *connection, const CtlOptions *options);
static int	run_verify(CtlOptions *options);
static PgraftRepositoryState check_member(PGconn *connection, enum pg_log_level level_of_doubt);
static CtlRepositoryUser describe_primary(PGconn *connection, CtlStanza *stanza);
static char *ask(PGconn *connection, const char *sql);

#define LOCAL_OPTIONS &ctl_opt_local_pgdata, &ctl_opt_local_cluster

static bool is_in_use = false;

static const CtlOption in_use_option = {
	.name = "in-use",
	.text = "the cluster has archived before, so a stanza without an owner is its own",
	.kind = CTL_VALUE_FLAG, .variable = &is_in_use
};

static const char *last_service = NULL;

static const CtlOption last_service_option = {
	.name = "last-service",
	.argument = "FROM,TO",
	.text = "check only whether a restore has replaced the cluster, which has last served at these times, in ms since 1970; "
	"a member does that after a break",
	.kind = CTL_VALUE_TEXT, .variable = &last_service
};

static const CtlCommand check_command = {
	.name = "repository check",
	.summary = "check that this member sees the cluster's repository",
	.details = "Fails unless the repository responds, belongs to this cluster, and is the one that the other members see.  "
	"On the primary, it also warns if no backup can be recovered up to the present, or if the repository is nearly full.  "
	"Reports the result to the health check `backups`.  `apply` and the Helm chart schedule it for every minute.",
	.example = "repository check",
	.options = {LOCAL_OPTIONS},
	.run_connected = run_check
};

static const CtlCommand claim_command = {
	.name = "repository claim",
	.summary = "make this cluster the only owner of the repository",
	.details = "Assigns the repository to this cluster, after a confirmation, and creates the stanza if there is none.  "
	"The previous owner can no longer archive or take scheduled backups.  Run it on the primary's machine.",
	.example = "repository claim --yes",
	.options = {LOCAL_OPTIONS, &ctl_opt_yes},
	.run_connected = run_claim
};

static const CtlCommand contents_command = {
	.name = "repository contents",
	.summary = "print whether the repository has a stanza or backups",
	.details = "Prints `empty`, `stanza` if there is one without a backup of its newest database, or `backups`.  "
	"Fails if the repository is unavailable.  It needs no server.",
	.example = "repository contents",
	.run = run_contents
};

static const CtlCommand setup_command = {
	.name = "repository setup",
	.summary = "create or upgrade the stanza, unless it is another cluster's",
	.details = "Prepares the repository as `apply` does; the Helm chart runs it on the primary.  "
	"It does not replace a stanza that has disappeared.",
	.example = "repository setup",
	.options = {LOCAL_OPTIONS, &in_use_option},
	.run_connected = run_setup
};

static const CtlCommand verify_command = {
	.name = "repository verify",
	.required = "-D DIR",
	.summary = "fail if this member must not write to the repository",
	.details = "Checks only the repository's owner, and needs no running server.  "
	"The archiver and the backups run it before they write.  "
	"The exit status is 5 if another cluster owns the repository.",
	.example = "repository verify -D /srv/pg/data",
	.options = {CTL_OPTS_SERVER, &last_service_option},
	.server = CTL_OWNS_SERVER,
	.run = run_verify
};

static const CtlCommand *const subcommands[] = {
	&check_command, &claim_command, &contents_command, &setup_command, &verify_command, NULL
};

const CtlCommand ctl_cmd_repository = {
	.name = "repository",
	.group = CTL_GROUP_SERVER,
	.summary = "check or reassign the backup repository",
	.details = "A pgBackRest repository that `apply` or the Helm chart has set up belongs to one cluster.  "
	"Run these commands on a member's machine, as the server's user.",
	.example = "repository check",
	.see = "[the backup repository](archive.md#the-backup-repository)",
	.options = {LOCAL_OPTIONS},
	.subcommands = subcommands
};

static void
run_check(PGconn *connection, const CtlOptions *options)
{
	(void) options;
	ctl_exit_unless(check_member(connection, PG_LOG_ERROR) == PGRAFT_REPOSITORY_OK);
}

static void
run_claim(PGconn *connection, const CtlOptions *options)
{
	CtlStanza	stanza;
	CtlRepositoryUser user = describe_primary(connection, &stanza);
	CtlStanzaPlan plan = ctl_plan_stanza(&stanza, &user, true);
	const char *found = "The repository has no known owner.";

	ctl_exit_unless(ctl_check_stanza_available(&stanza));
	ctl_exit_unless(!stanza.exists || ctl_check_stanza_fits(&stanza, &user));
	if (!stanza.exists)
		found = "The repository is empty, which can also mean that it is not mounted.";
	else if (ctl_repository_field(stanza.owner, "cluster")[0] != '\0')
		found = psprintf("The repository belongs to cluster \"%s\" at %s.", ctl_repository_field(stanza.owner, "cluster"),
						 ctl_repository_field(stanza.owner, "addresses"));
	if (plan.upgrades)
		found = psprintf("%s  Its backups are of a PostgreSQL %d database that may be unrelated, and new ones will expire them.",
						 found, stanza.version);
	ctl_exit_unless(ctl_confirm(options, psprintf("%s  Assign it to cluster \"%s\" at %s, and lock all others out?",
												  found, user.name, user.addresses)));
	ctl_exit_unless(ctl_set_up_stanza(connection, &user, &plan));
	run_check(connection, options);
	printf("Take a full backup now.\n");
}

static int
run_contents(CtlOptions *options)
{
	CtlStanza	stanza = ctl_read_stanza(NULL);

	(void) options;
	if (!ctl_check_stanza_available(&stanza))
		return CTL_FAILED;
	printf("%s\n", stanza.has_current_backup ? "backups" : stanza.exists ? "stanza" : "empty");
	return CTL_OK;
}

static void
run_setup(PGconn *connection, const CtlOptions *options)
{
	CtlStanza	stanza;
	CtlRepositoryUser user = describe_primary(connection, &stanza);
	CtlStanzaPlan plan = ctl_plan_stanza(&stanza, &user, false);
	PgraftRepositoryState state;

	(void) options;
	ctl_record_repository(connection, &user);
	ctl_exit_unless(ctl_set_up_stanza(connection, &user, &plan));
	state = check_member(connection, PG_LOG_WARNING);
	ctl_exit_unless(state == PGRAFT_REPOSITORY_OK ||
					(state == PGRAFT_REPOSITORY_UNCLAIMED && ctl_stanza_is_current(&stanza, &user)));
}

static int
run_verify(CtlOptions *options)
{
	long long	since;
	long long	until;
	char		rest;

	if (last_service == NULL)
		return ctl_verify_repository(options->data_directory);
	if (sscanf(last_service, "%lld,%lld%c", &since, &until, &rest) != 2)
	{
		pg_log_error("invalid value \"%s\" for option --last-service, which takes two numbers with a comma between", last_service);
		return CTL_USAGE;
	}
	return ctl_verify_not_replaced(options->data_directory, since, until);
}

/* Checks the repository, and prints, reports and returns its state. */
static PgraftRepositoryState
check_member(PGconn *connection, enum pg_log_level level_of_doubt)
{
	const char *directory = ctl_local_directory(connection);
	CtlRepositoryCheck check = ctl_begin_repository_check(connection, ctl_number_of(ask(connection, "SELECT node_id FROM pg_stat_pgraft")));
	bool		is_primary = ask(connection, "SELECT pgraft_is_primary()")[0] == 't';
	CtlPrimaryWal wal = is_primary ? ctl_read_primary_wal(connection) : (CtlPrimaryWal) {0};
	PgraftRepositoryState state;

	/* this check runs every minute, and the next test only in a week */
	(void) ctl_clear_abandoned_test(directory);
	check.stanza = ctl_read_stanza(NULL);
	if (is_primary && check.user.use == PGRAFT_USE_OWNER && check.stanza.error == NULL &&
		check.stanza.owner[0] == '\0' &&
		ctl_restore_owner_file(directory, ctl_segment_in(wal.history, wal.archived_until, wal.segment_size)))
		check.stanza = ctl_read_stanza(NULL);
	state = ctl_judge_repository(&check);
	if (state == PGRAFT_REPOSITORY_OK)
		printf("The backup repository belongs to this cluster.\n");
	else
		ctl_explain_repository(state == PGRAFT_REPOSITORY_UNCLAIMED ? level_of_doubt :
							   PG_LOG_ERROR, state, &check.stanza);
	ctl_report_repository(connection, &check, directory);
	if (is_primary && state == PGRAFT_REPOSITORY_OK)
	{
		CtlContents contents = ctl_check_contents(&check.stanza, &wal);

		ctl_warn_of_contents(&contents);
		ctl_report_contents(connection, &contents, wal.report);
	}
	return state;
}

/* Describes the cluster, and reads its stanza.  Exits unless the server is the local primary. */
static CtlRepositoryUser
describe_primary(PGconn *connection, CtlStanza *stanza)
{
	CtlRepositoryUser user = ctl_read_repository_user(connection);

	(void) ctl_local_directory(connection);
	if (ask(connection, "SELECT pgraft_is_primary()")[0] != 't')
		pg_fatal("this member is not the primary; run the command on the primary's machine");
	*stanza = ctl_read_stanza(NULL);
	ctl_locate_repository(&user, ctl_repository_location(NULL), is_in_use &&
						  (stanza->exists || stanza->error != NULL));
	return user;
}

static char *
ask(PGconn *connection, const char *sql)
{
	return ctl_value_or_empty(ctl_read(connection, sql, 0, NULL, CTL_OR_EXIT));
}
