/*-------------------------------------------------------------------------
 *
 * refusals.c
 *	  Explains why the gate refuses a member, and which command helps.
 *
 * For lost data it only prints the command that copies the data again, because a disk that is not mounted
 * looks the same.  The journal of "init" or "join" has the options of that command.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/refusals.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/cluster_settings.h"

#include "conf/conf.h"
#include "server/gate.h"

static void report_no_data(const char *directory, PgraftPurpose purpose);
static void report_upgrade(const CtlUpgrade *upgrade);
static bool report_lost_settings(const char *directory);
static void report_claim(const char *directory, PgraftPurpose purpose);
static void report_no_member(const char *directory, PgraftPurpose purpose);
static const char *setting_text(const char *directory, const char *name);

void
ctl_report_condition(const CtlLocalMember *member, PgraftPurpose purpose, PgraftCondition condition)
{
	const char *directory = member->directory;

	switch (condition)
	{
		case PGRAFT_HAS_PARTIAL_BACKUP:
			pg_log_error("the restore of a backup into \"%s\" was interrupted", directory);
			pg_log_error_hint("Repeat the command with --with.  If you have completed or replaced that data yourself, remove \"" CTL_FILLING "\".", directory);
			break;
		case PGRAFT_HAS_NO_DATA:
			report_no_data(directory, purpose);
			break;
		case PGRAFT_HAS_FOREIGN_CONFIG:
			pg_log_error("the configuration of \"%s\" belongs to the data directory \"%s\"", directory, setting_text(directory, "data_directory"));
			pg_log_error_detail("The configuration file is \"%s\".", ctl_main_file(directory));
			pg_log_error_hint("If you have moved the data, correct \"data_directory\" there.  A copy needs a postgresql.conf of its own, without that setting.");
			break;
		case PGRAFT_HAS_FINISHED_UPGRADE:
		case PGRAFT_HAS_UNFINISHED_UPGRADE:
			report_upgrade(&member->upgrade);
			break;
		case PGRAFT_HAS_LEAVING_STANDBY:
			pg_log_error("the server in \"%s\" has begun to leave its cluster, and could start as a second primary", directory);
			pg_log_error_hint("\"%s leave -D %s\" completes that.", ctl_program(), ctl_shell_word(directory));
			break;
		case PGRAFT_HAS_UNFINISHED_JOIN:
			pg_log_error("the data in \"%s\" belongs to a cluster that this server has begun to join", directory);
			pg_log_error_detail("A new cluster would be a second primary of that database.");
			pg_log_error_hint("Repeat \"pgraftctl join\".  If that cluster no longer exists, remove \"%s\", and retry this command.",
							  pgraft_own_path(directory, "join"));
			break;
		case PGRAFT_HAS_OTHER_COMMAND:
			pg_log_error("another \"pgraftctl\" is working on \"%s\"", directory);
			pg_log_error_hint("Wait for that command or interrupt it, and retry this one.");
			break;
		case PGRAFT_HAS_PARTIAL_COPY:
		case PGRAFT_HAS_UNFINISHED_EXCHANGE:
		case PGRAFT_HAS_UNFINISHED_REPAIR:
			pg_log_error("a repair of the data in \"%s\" was interrupted", directory);
			pg_log_error_hint("Run \"%s rejoin -D %s\".", ctl_program(), ctl_shell_word(directory));
			break;
		case PGRAFT_HAS_FOREIGN_SETTINGS:
			pg_log_error("file \"%s/pgraft.conf\" has the settings of another member", directory);
			break;
		case PGRAFT_HAS_UNMET_CLAIM:
			report_claim(directory, purpose);
			break;
		case PGRAFT_HAS_NO_IDENTITY:
		case PGRAFT_HAS_PLAIN_SERVER:
			report_no_member(directory, purpose);
			break;
		default:
			/* a damaged file; the other conditions stop no command */
			(void) ctl_file_error(NULL, member->errors[condition].message, member->errors[condition].hint);
	}
}

static void
report_no_data(const char *directory, PgraftPurpose purpose)
{
	pg_log_error("\"%s\" is not a data directory", directory);
	if (purpose == PGRAFT_FOR_ADOPT)
		pg_log_error_hint("To create a new database, use \"pgraftctl init\".");
	else if (purpose != PGRAFT_FOR_STOP)
		pg_log_error_hint("If the data of this member was lost, copy it from the primary with: %s", ctl_join_command(directory, NULL));
}

static void
report_upgrade(const CtlUpgrade *upgrade)
{
	if (upgrade->state == CTL_UPGRADE_DONE)
	{
		pg_log_error("an upgrade has replaced the server in \"%s\"", upgrade->directory);
		pg_log_error_hint("Run \"%s/pgraftctl start -D %s\".", upgrade->bindir, ctl_shell_word(upgrade->new_directory));
		return;
	}
	pg_log_error("an upgrade of the server in \"%s\" has begun, or has replaced it", upgrade->directory);
	if (upgrade->state == CTL_UPGRADE_RETURNING)
		pg_log_error_hint("\"%s upgrade --back -D %s\" completes its rollback.", ctl_program(), ctl_shell_word(upgrade->directory));
	else
		pg_log_error_hint("\"%s upgrade -D %s\" completes the upgrade.", ctl_program(), ctl_shell_word(upgrade->directory));
}

/* Prints how to restore pgraft.conf or its include line.  Returns false if neither is lost. */
static bool
report_lost_settings(const char *directory)
{
	const char *own = ctl_member_file(directory);
	const char *consensus = ctl_consensus_directory(directory);
	const char *saved = pgraft_member_file_path(consensus, PGRAFT_FILE_SAVED_MEMBER_CONF);
	bool		is_intact = ctl_conf_get(ctl_read_or_empty(own), "pgraft.node_id") != NULL;

	if (is_intact ? ctl_has_includes(directory) : access(saved, F_OK) != 0)
		return false;
	if (is_intact)
		pg_log_error_hint("Add these lines to \"%s\", where the one for \"" PGRAFT_AUTO_CONF "\" must come last:%s",
						  ctl_main_file(directory), ctl_with_includes("", directory));
	else
		pg_log_error_hint("To restore the member's settings, run \"cp -p %s %s\".", ctl_shell_word(saved), ctl_shell_word(own));
	return true;
}

static void
report_claim(const char *directory, PgraftPurpose purpose)
{
	/* the reason of a task has no room for a long path */
	if (purpose == PGRAFT_FOR_TASK)
		pg_log_error("the server would start without HA mode: check \"shared_preload_libraries\" and \"pgraft.mode\" in its files");
	else
		pg_log_error("the data in \"%s\" belongs to a member of an HA cluster, but the server would start without HA mode", directory);
	pg_log_error_detail("\"shared_preload_libraries\" is \"%s\" and \"pgraft.mode\" is \"%s\".",
						setting_text(directory, "shared_preload_libraries"), setting_text(directory, "pgraft.mode"));
	if (!report_lost_settings(directory))
		pg_log_error_hint("Add \"pgraft\" to \"shared_preload_libraries\" and set \"pgraft.mode\" to \"ha\", also in \"%s/postgresql.auto.conf\".", directory);
}

static void
report_no_member(const char *directory, PgraftPurpose purpose)
{
	pg_log_error("the server in \"%s\" is not a member of a cluster", directory);
	if (purpose == PGRAFT_FOR_RESTORE)
		pg_log_error_hint("To create a new cluster from its database, let the server end its recovery, stop it, and run \"%s init -D %s\".",
						  ctl_program(), ctl_shell_word(directory));
	else
		pg_log_error_hint("\"pgraftctl join\" adds a server to a cluster, and \"pgraftctl init\" creates a new cluster from its database.");
}

/* Returns the value of a setting, or "". */
static const char *
setting_text(const char *directory, const char *name)
{
	const char *value = ctl_read_setting(directory, name);

	return value != NULL ? value : "";
}

char *
ctl_join_command(const char *data_directory, const char *endpoint)
{
	char	   *hosts = ctl_recorded_hosts(psprintf("%s.pgraft", data_directory));
	CtlJoinJournal journal;

	if (!ctl_read_join_journal(data_directory, &journal, NULL) || !journal.exists || hosts == NULL)
		return pg_strdup("pgraftctl join, with the same options as before");
	return psprintf("%s join%s --from %s", ctl_program(), ctl_recorded_arguments(&journal),
					ctl_shell_word(psprintf("%s %s", endpoint != NULL ? endpoint : hosts, journal.login)));
}
