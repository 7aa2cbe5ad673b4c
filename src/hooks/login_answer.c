/*-------------------------------------------------------------------------
 *
 * login_answer.c
 *	  Answers the login with which another member tests its path to this server (member_logins.h).
 *
 * The login passes all of PostgreSQL's checks.  Then the process sends a large message and a small one, and
 * exits before it becomes a walsender.  So it takes none of max_wal_senders, does not appear in
 * pg_stat_replication, and logs nothing.  A client that only uses the name gains nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/login_answer.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "access/xact.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "utils/guc.h"

#include "pgraft/fitness_probe.h"
#include "pgraft/hooks.h"

static void after_authentication(Port *port, int status);
static void answer(XactEvent event, void *arg);

static ClientAuthentication_hook_type previous_authentication = NULL;

void
pgraft_ha_install_login_answer(void)
{
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = after_authentication;
}

bool
pgraft_ha_is_login_test(void)
{
	return am_walsender && MyProcPort->application_name != NULL &&
		strcmp(MyProcPort->application_name, PGRAFT_FITNESS_PROBE) == 0;
}

/* Schedules the answer for the end of the login.  PostgreSQL has yet to check the role and the database. */
static void
after_authentication(Port *port, int status)
{
	if (previous_authentication)
		previous_authentication(port, status);
	if (status == STATUS_OK && pgraft_ha_is_login_test())
		RegisterXactCallback(answer, NULL);
}

/* Answers and exits.  If only the small message arrives, the client's kernel shows the gap before it. */
static void
answer(XactEvent event, void *arg)
{
	(void) arg;
	if (event != XACT_EVENT_PRE_COMMIT)
		return;
	SetConfigOption("log_min_messages", "error", PGC_SUSET, PGC_S_OVERRIDE);
	ereport(INFO, (errmsg_internal("%*s", PGRAFT_LOGIN_PADDING, "")));
	ereport(INFO, (errcode(PGRAFT_LOGIN_COMPLETE), errmsg_internal("pgraft: the login works")));
	proc_exit(0);
}
