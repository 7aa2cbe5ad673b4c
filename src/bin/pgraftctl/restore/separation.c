/*-------------------------------------------------------------------------
 *
 * separation.c
 *	  Separates a restored database from its source cluster, for "apply", "restore-backup" and "scratch".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/separation.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "common/controldata_utils.h"

#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "restore/restore.h"

/* Each member that joins gets its login back.  Unlike DROP ROLE, this cannot fail on a dependency. */
static const char revoke_member_logins[] =
"UPDATE pg_authid SET rolpassword = NULL, rolcanlogin = false WHERE rolname ~ '^pgraft_' AND NOT rolsuper"
" AND oid IN (SELECT member FROM pg_auth_members WHERE roleid = to_regrole('pgraft_replication'))";

/*
 * Without its slot, DROP SUBSCRIPTION does not touch the publisher.  ALTER SUBSCRIPTION would need a
 * session in each database, which some do not allow.
 */
static const char detach_subscriptions[] =
"WITH s AS (UPDATE pg_subscription SET subenabled = false, subslotname = NULL RETURNING subname)"
" SELECT string_agg(subname, ', ' ORDER BY subname) FROM s";

static const char remove_passwords[] =
"WITH r AS (UPDATE pg_authid SET rolpassword = NULL WHERE rolpassword IS NOT NULL RETURNING rolname)"
" SELECT string_agg(rolname, ', ' ORDER BY rolname) FROM r WHERE rolname NOT IN ('postgres', 'pgraft_proxy', $1)";

bool
ctl_check_single_writer(const char *owner, const CtlTarget *target)
{
	return ctl_count_items(ctl_repository_field(owner, "owners")) <= 1 ||
		(target->backup != NULL && target->timeline != 0 && target->timeline != CTL_LATEST_TIMELINE) ||
		ctl_fail("several clusters have written to the backup repository, so its newest data may be another one's");
}

void
ctl_revoke_member_logins(PGconn *connection)
{
	PQclear(ctl_query(connection, revoke_member_logins, 0, NULL, CTL_OR_EXIT));
}

char *
ctl_detach_subscriptions(PGconn *connection)
{
	return ctl_value(ctl_query(connection, detach_subscriptions, 0, NULL, CTL_OR_EXIT));
}

char *
ctl_remove_passwords(PGconn *connection, const char *application)
{
	return ctl_value(ctl_query(connection, remove_passwords, 1, &application, CTL_OR_EXIT));
}

bool
ctl_renew_system_identifier(const char *directory)
{
	uint64		now = (uint64) ctl_unix_us();
	ControlFileData control;

	if (ctl_read_control(directory, &control) != CTL_CONTROL_GOOD || control.state != DB_SHUTDOWNED)
		return ctl_fail("the server in \"%s\" was not shut down cleanly", directory);
	control.system_identifier = (now / 1000000) << 32 | (now % 1000000) << 12 | (getpid() & 0xFFF);
	update_controlfile(directory, &control, true);
	return ctl_run_quietly(CTL_WORDS(ctl_find_program("pg_resetwal"), directory), CTL_LONG_WORK) == 0 ||
		ctl_fail("could not reset the WAL in \"%s\"", directory);
}
