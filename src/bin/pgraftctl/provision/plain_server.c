/*-------------------------------------------------------------------------
 *
 * plain_server.c
 *	  Takes everything of a member away from a server, which is an ordinary PostgreSQL then.
 *
 * "pgraftctl leave" does this, and "pgraftctl adopt" if it fails.  After a kill at
 * any point the server starts as the member that it was, or as an ordinary server:
 *
 *		the claim, standby.signal	a member makes them again when it starts
 *		postgresql.conf				from here on the server is an ordinary one
 *		all other files				nothing reads them any more
 *
 * The server must not run if it has been a member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/plain_server.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <limits.h>
#include <unistd.h>

#include "pgraft/claim.h"
#include "pgraft/cluster_settings.h"

#include "conf/conf.h"
#include "provision/provision.h"

static bool open_data(const char *data_directory, bool follows);
static CtlConfiguration plan_files(const char *data_directory, const CtlRecord *record);
static CtlConfiguration plan_without(const char *data_directory, const CtlRecord *record,
									 const char *written);
static bool needs_replication(const char *data_directory, const char *settings);
static bool restore_files(const char *data_directory, const CtlRecord *record, const char *hba_file);
static bool change_file(const char *path, const char *from, const char *to);

bool
ctl_was_member(const char *data_directory)
{
	return ctl_is_claimed(data_directory) ||
		ctl_exists(data_directory, "standby.signal") ||
		access(ctl_consensus_directory(data_directory), F_OK) == 0;
}

bool
ctl_make_plain(const char *data_directory, const CtlRecord *record, bool follows)
{
	char	   *hba_file = ctl_hba_file(data_directory);
	CtlIdentity identity;

	/*
	 * first, because the settings that go may say where the consensus
	 * directory is
	 */
	if (!ctl_read_identity(data_directory, &identity) ||
		!open_data(data_directory, follows) || !restore_files(data_directory, record, hba_file) ||
		!ctl_remove_file(ctl_paths(data_directory)->member_marker) ||
		!ctl_remove_file(ctl_paths(data_directory)->pgraft_auto_conf) ||
		!ctl_remove_file(ctl_paths(data_directory)->cluster_conf) ||
		!ctl_remove_file(ctl_passfile(data_directory)) ||
		!ctl_remove_join_journal(data_directory))
		return false;

	/*
	 * a cluster that never had work to do has left nothing that anybody wants
	 * to read
	 */
	if (record->exists && !record->finished)
		return ctl_remove_tree(identity.directory);
	return identity.node_id == 0 || ctl_set_aside(&identity);
}

/* So that PostgreSQL starts here without pgraft.  A true backup label stays. */
static bool
open_data(const char *data_directory, bool follows)
{
	if (ctl_is_claimed(data_directory) &&
		!ctl_remove_file(psprintf("%s/" PGRAFT_CLAIM_FILE, data_directory)))
		return false;
	return follows || ctl_remove_file(ctl_paths(data_directory)->standby_signal);
}

/*
 * What the server had as a member stays in force, unless it is pgraft's or "adopt" has set it.
 * The values for replication stay, too, if the server could not start with the old ones.
 */
static CtlConfiguration
plan_files(const char *data_directory, const CtlRecord *record)
{
	static const char *const replication[] = {"wal_level", "max_wal_senders", "max_replication_slots", NULL};
	const char *written = ctl_recorded_file(record, "pgraft.conf");
	CtlConfiguration plain = plan_without(data_directory, record, written != NULL ? written : "");

	if (written != NULL && needs_replication(data_directory, plain.settings))
		plain = plan_without(data_directory, record, ctl_conf_remove(written, replication));
	return plain;
}

static CtlConfiguration
plan_without(const char *data_directory, const CtlRecord *record, const char *written)
{
	const char *original = ctl_recorded_file(record, "postgresql.auto.conf");
	CtlConfiguration plain = {0};

	plain.for_member = ctl_settings_to_keep(ctl_read_or_exit(ctl_member_file(data_directory)), written);
	plain.for_common = ctl_settings_to_keep(ctl_read_or_exit(ctl_paths(data_directory)->cluster_conf), "");
	plain.automatic = ctl_read_or_exit(ctl_paths(data_directory)->auto_conf);
	if (original != NULL)
		plain.automatic = ctl_with_settings_back(plain.automatic, original, written);
	ctl_read_configuration(data_directory, &plain);
	return plain;
}

/* Returns whether these settings allow too little for the server's slots, senders or archive. */
static bool
needs_replication(const char *data_directory, const char *settings)
{
	const char *all = psprintf("wal_level = replica\narchive_mode = off\nmax_wal_senders = 10\n"
							   "max_replication_slots = 10\n%s", settings);
	char	  **names = ctl_list_directory(ctl_paths(data_directory)->slots);
	long		slots = 0;

	/* the names of other files there have a dot */
	for (char **name = names; *name != NULL; name++)
		slots += strchr(*name, '.') == NULL;
	ctl_free_list(names);
	if (slots > strtol(ctl_conf_get(all, "max_replication_slots"), NULL, 0))
		return true;
	return pg_strcasecmp(ctl_conf_get(all, "wal_level"), "minimal") == 0 &&
		(slots > 0 || pg_strcasecmp(ctl_conf_get(all, "archive_mode"), "off") != 0 ||
		 strtol(ctl_conf_get(all, "max_wal_senders"), NULL, 0) > 0);
}

bool
ctl_check_plain(const char *data_directory, const CtlRecord *record)
{
	CtlConfiguration plain = plan_files(data_directory, record);
	const char *mode = ctl_conf_get(plain.settings, "pgraft.mode");
	const char *libraries = ctl_conf_get(plain.settings, "shared_preload_libraries");
	const CtlListCell *path;

	if (plain.other_way != NULL)
	{
		pg_log_error("the configuration reads a file of pgraft, which this command removes, as \"%s\"", plain.other_way);
		pg_log_error_hint("Remove that link or include line, and retry the command.");
		return false;
	}
	if (mode != NULL && pg_strcasecmp(mode, "ha") == 0 && libraries != NULL && ctl_names_pgraft(libraries))
	{
		pg_log_error("the server would start in HA mode again, because a file other than \"pgraft.conf\" sets \"pgraft.mode\"");
		pg_log_error_hint("The view pg_file_settings shows the line.  Remove it, and retry the command.");
		return false;
	}
	for (path = plain.paths.head; path != NULL; path = path->next)
		if (!ctl_can_replace(path->text))
			return false;
	return ctl_check_configuration(data_directory, &plain);
}

/* A file is replaced by a rename, so the directory of the real file decides. */
bool
ctl_can_replace(const char *path)
{
	char		directory[PATH_MAX];

	if (realpath(path, directory) == NULL)
		strlcpy(directory, path, sizeof(directory));
	get_parent_directory(directory);
	if (access(directory, W_OK | X_OK) == 0)
		return true;
	pg_log_error("cannot write to directory \"%s\": %m", directory);
	pg_log_error_detail("Nothing has changed.");
	pg_log_error_hint("Let the owner of the server write to that directory, and retry the command.");
	return false;
}

/* A rule with an error has no type.  A rule that can merely never match does not stop a start. */
bool
ctl_check_login_rules(PGconn *connection)
{
	int			code;
	char	   *error = ctl_value(ctl_query(connection, "SELECT pg_catalog.format('line %s of \"%s\": %s', line_number,"
											" pg_catalog.current_setting('hba_file'), coalesce(error, 'the rule is invalid'))"
											" FROM pg_catalog.pg_hba_file_rules WHERE type IS NULL LIMIT 1", 0, NULL, &code));

	if (error == NULL)
		return code == CTL_OK;
	fflush(stdout);
	pg_log_error("the server would not start again because of %s", error);
	pg_log_error_hint("Fix that line, and retry the command.");
	return false;
}

static bool
restore_files(const char *data_directory, const CtlRecord *record, const char *hba_file)
{
	CtlConfiguration plain = plan_files(data_directory, record);
	const char *auto_file = ctl_paths(data_directory)->auto_conf;
	const CtlListCell *path;
	const CtlListCell *text = plain.texts.head;
	char	   *hba;

	for (path = plain.paths.head; path != NULL; path = path->next, text = text->next)
		if (!ctl_replace_file(path->text, text->text))
			return false;
	return ctl_read_file(hba_file, &hba) && change_file(hba_file, hba, ctl_hba_without_cluster(hba)) &&
		(access(auto_file, F_OK) == 0 ? change_file(auto_file, ctl_read_or_exit(auto_file),
													plain.automatic) :
		 plain.automatic[0] == '\0' || ctl_write_file(auto_file, plain.automatic, 0600)) &&
		ctl_remove_file(ctl_member_file(data_directory));
}

static bool
change_file(const char *path, const char *from, const char *to)
{
	return strcmp(from, to) == 0 || ctl_replace_file(path, to);
}

char *
ctl_running_conninfo(const CtlOptions *options)
{
	return ctl_with_option(psprintf("%s dbname=postgres", ctl_own_endpoint(options->data_directory)),
						   "user", options->user);
}
