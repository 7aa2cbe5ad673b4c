/*-------------------------------------------------------------------------
 *
 * lost_data.c
 *	  Helps a member whose data directory was lost or replaced with a backup, or whose membership has
 *	  ended.
 *
 * The configuration is lost with the data directory, and a backup may bring that of another member.
 * The journal of "init" or "join" still has the member's options (datadir/journal.c).  The current
 * addresses of the members come from the consensus directory.
 *
 * pgraftctl only prints the command that copies the data again, because a disk that is not mounted
 * looks like lost data.
 *
 * Such a server can still log in to a primary and copy it.  Then it would stream from the
 * primary, but no commit would count it.  So pgraftctl compares the server's identity
 * with the primary's list of members before a repair, and names the command that makes
 * the server a member again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/lost_data.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/storage.h"

#include "conf/conf.h"
#include "datadir/journal.h"
#include "repair/repair.h"
#include "server/server.h"
#include "util/spawn.h"

static bool check_own_configuration(const char *data_directory);

bool
ctl_require_data(const char *data_directory)
{
	char	   *command;

	if (!ctl_check_no_half_restore(data_directory))
		return false;
	if (ctl_has_data(data_directory))
		return check_own_configuration(data_directory);
	command = ctl_join_command(data_directory, NULL);
	pg_log_error("\"%s\" is not a data directory", data_directory);
	pg_log_error_hint("If the data of this member was lost, copy it from the primary with: %s", command);
	return false;
}

/* With the configuration of its original, a copy would start the original's server. */
static bool
check_own_configuration(const char *data_directory)
{
	char	   *configured = ctl_peek_setting(data_directory, "data_directory");

	if (configured == NULL || ctl_is_same_file(configured, data_directory))
		return true;
	pg_log_error("the configuration of \"%s\" belongs to the data directory \"%s\"", data_directory, configured);
	pg_log_error_detail("The configuration file is \"%s\".", ctl_main_file(data_directory));
	pg_log_error_hint("If you have moved the data, correct \"data_directory\" there.  A copy needs a postgresql.conf of its own, without that setting.");
	return false;
}

char *
ctl_join_command(const char *data_directory, const char *endpoint)
{
	char	   *hosts = ctl_recorded_hosts(psprintf("%s.pgraft", data_directory));
	CtlJoinJournal journal;

	if (!ctl_read_join_journal(data_directory, &journal) || !journal.exists || hosts == NULL)
		return pg_strdup("pgraftctl join, with the same options as before");
	return psprintf("%s join%s --from %s", ctl_program(), ctl_recorded_arguments(&journal),
					ctl_shell_word(psprintf("%s %s", endpoint != NULL ? endpoint : hosts, journal.login)));
}

bool
ctl_regain_settings(const char *data_directory)
{
	char	   *settings = psprintf("%s/pgraft.conf", data_directory);
	char	   *text;
	PgraftIo	io;
	PgraftIdentity identity;
	PgraftError error;
	PgraftErrorCode code;
	CtlJoinJournal journal;

	if (!ctl_exists(data_directory, "recovery.signal") || access(settings, F_OK) != 0 ||
		ctl_server_is_running(data_directory))
		return true;
	memset(&error, 0, sizeof(error));
	pgraft_io_posix(&io);
	code = pgraft_storage_read_identity(&io, pgraft_own_path(data_directory, "pgraft"), &identity, &error);
	if (code != PGRAFT_OK && code != PGRAFT_ERR_CLONE)
		return true;			/* it is not a member's, or the server says
								 * more */
	if (!ctl_read_file(settings, &text))
		return false;
	if (ctl_has_settings(text, psprintf("pgraft.node_id = %u", identity.node_id)))
		return true;
	if (!ctl_read_join_journal(data_directory, &journal))
		return false;
	if (journal.options.node_id != (int) identity.node_id)
		return true;
	journal.options.data_directory = data_directory;
	if (journal.options.role == NULL)
		journal.options.role = "voter";
	if (journal.options.cluster_id == NULL)
		journal.options.cluster_id = pg_strdup(identity.cluster_id);
	pg_log_info("the restored backup has the settings of another member, writing those of member %d again",
				journal.options.node_id);
	return ctl_inherit_settings(&journal.options, CTL_FROM_MEMBER) &&
		ctl_configure_server(&journal.options, ctl_member_name(&journal.options));
}

bool
ctl_is_witness(const char *data_directory)
{
	return pgraft_member_file_exists(ctl_consensus_directory(data_directory), PGRAFT_FILE_WITNESS);
}

bool
ctl_refuse_witness(const char *data_directory)
{
	if (!ctl_is_witness(data_directory))
		return false;
	pg_log_error("the server in \"%s\" is a witness, which has none of the cluster's data", data_directory);
	pg_log_error_hint("To create its database again, stop the server, empty the directory, and run: %s",
					  ctl_join_command(data_directory, NULL));
	return true;
}

bool
ctl_check_counted(const char *data_directory, const CtlSource *source)
{
	CtlPast		past;

	if (!ctl_read_identity(data_directory, &past))
		return false;
	if (past.node_id == 0 || source->ids == NULL || source->ids[0] == '\0')
		return true;

	/* the cluster may not have recorded the latest membership yet */
	for (int i = 0; i < ctl_count_items(source->ids); i++)
		if (strtol(ctl_item_of(source->ids, i), NULL, 10) == past.node_id &&
			strtou64(ctl_item_of(source->incarnations, i), NULL, 10) <= past.incarnation)
			return true;
	ctl_report_removed(data_directory);
	return false;
}

void
ctl_report_removed(const char *data_directory)
{
	pg_log_error("the server in \"%s\" is no longer a member of its cluster", data_directory);
	pg_log_error_hint("To make it a member again, run: %s", ctl_join_command(data_directory, NULL));
}

/* After "recover", each of the two clusters claims the name. */
void
ctl_report_foreign_cluster(const char *data_directory, const char *endpoint)
{
	pg_log_warning("another cluster has the same name, and its primary is at %s", endpoint);
	pg_log_warning_hint("If you have abandoned the cluster of this server, stop the server, empty \"%s\", and run: %s",
						data_directory, ctl_join_command(data_directory, endpoint));
}

/* Only a superuser can create the role, and "join" logs in as one. */
void
ctl_report_lost_login(const char *data_directory)
{
	pg_log_error_hint("The role of this member may be missing or have an older password, as after a restore.  To create it again, run: %s",
					  ctl_join_command(data_directory, NULL));
}
