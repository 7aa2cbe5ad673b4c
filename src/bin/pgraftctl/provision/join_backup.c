/*-------------------------------------------------------------------------
 *
 * join_backup.c
 *	  pgraftctl join --with COMMAND: fills the data directory of a new member from a backup,
 *	  not from the primary.
 *
 * The command is the administrator's, for example pgBackRest's.  It runs in a shell.  Its
 * environment says what it may need to know:
 *
 *		PGDATA				the data directory, which is empty
 *		PGRAFT_CLUSTER		the name of the cluster
 *		PGRAFT_MEMBER		the number of the new member
 *		PGRAFT_PRIMARY		connection string of the primary, as of the member's own role
 *
 * It works in the data directory itself, because backup tools write its path into the
 * settings that they restore.  So the file DIR.filling says that what is there may be half a
 * restore.  The next call removes it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/join_backup.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "pgraft/copy.h"

#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "datadir/copy.h"
#include "datadir/paths.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "util/environment.h"
#include "util/spawn.h"
#include "util/trees.h"

static bool check_database(const char *data_directory, const char *conninfo);

/* What an earlier call has left, whose command did not come to its end. */
void
ctl_discard_half_restore(const char *data_directory)
{
	char	   *marker = psprintf("%s.filling", data_directory);

	if (access(marker, F_OK) != 0)
		return;
	pg_log_info("removing what an unfinished restore has left in \"%s\"", data_directory);
	ctl_empty_directory(data_directory, "lost+found");
	(void) unlink(marker);
}

/* False after a message, with an empty directory. */
bool
ctl_fill_with(const CtlOptions *options, const CtlSource *source)
{
	const char *directory = options->data_directory;
	char	   *marker = psprintf("%s.filling", directory);
	char	   *argv[] = {"/bin/sh", "-c", unconstify(char *, options->with), NULL};
	CtlChild	child = {.environment = CTL_USER_ENVIRONMENT};
	char	   *id = psprintf("%d", options->node_id);
	char	   *slot;
	int			code;

	if (!ctl_is_free(directory))
		return ctl_fail("directory \"%s\" is not empty", directory);
	if (!ctl_write_file(marker, "", 0600))
		return false;
	ctl_pass_variable(&child, "PGDATA", directory);
	ctl_pass_variable(&child, "PGRAFT_CLUSTER", options->cluster_id);
	ctl_pass_variable(&child, "PGRAFT_MEMBER", id);
	ctl_pass_variable(&child, "PGRAFT_PRIMARY", ctl_complete_conninfo(source->conninfo));

	/*
	 * the backup's own WAL is in the archive, and what comes now on the
	 * primary
	 */
	slot = ctl_hold_wal(source->conninfo, id);
	code = ctl_run_child(&child, argv);
	if (code != 0)
		pg_log_error("the --with command failed with exit code %d: %s", code, options->with);
	if (code == 0 && check_database(directory, source->conninfo))
	{
		/* a copy knows by that list that it is none of the members */
		(void) unlink(ctl_paths(directory)->endpoints);
		return unlink(marker) == 0;
	}
	ctl_let_wal_go(source->conninfo, slot);
	ctl_discard_half_restore(directory);
	return false;
}

static bool
check_database(const char *data_directory, const char *conninfo)
{
	PGconn	   *connection;
	char	   *wanted;
	char	   *restored;
	bool		good;

	if (!ctl_exists(data_directory, CTL_CONTROL_FILE))
		return ctl_fail("the --with command succeeded, but there is no database in \"%s\"", data_directory);
	restored = psprintf("%llu", (unsigned long long) get_controlfile(data_directory, &good)->system_identifier);
	connection = ctl_connect_within(psprintf("%s replication=true", conninfo), CTL_LONG_SECONDS);
	wanted = ctl_value(ctl_try_query(connection, "IDENTIFY_SYSTEM", 0, NULL, CTL_LONG_SECONDS));
	good = wanted != NULL && strcmp(wanted, restored) == 0;
	if (wanted == NULL)
		pg_log_error("could not query the system identifier of the primary: %s", ctl_reason(connection));
	else if (!good)
	{
		pg_log_error("the --with command restored a database that is not the cluster's");
		pg_log_error_detail("Its system identifier is %s, and the cluster's is %s.", restored, wanted);
	}
	PQfinish(connection);
	return good;
}
