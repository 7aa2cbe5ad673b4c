/*-------------------------------------------------------------------------
 *
 * clients.c
 *	  Sends clients away from a server that is no longer the primary.
 *
 * A driver that knows all members finds the primary by itself, provided that each other
 * server turns it away: by 57P03 ("cannot connect now"), after which libpq tries the next
 * host, or by a session that says it is read-only.
 *
 * On a server that is out of recovery and has no lease, a new connection waits as a
 * statement does (lease_wait.c), and is then refused.  A server that has lost or resigned its
 * role refuses at once.
 *
 * Superusers and roles that may monitor pgraft are let in after a moment, since somebody
 * must be able to inspect such a server.  Applications may use such a role, too.  While the
 * lease may return, their statements wait.  After that their session says that it is
 * read-only, and target_session_attrs=read-write moves on to the next host.  Physical
 * replication clients from outside the cluster are treated in the same way, so a base
 * backup of such a server is possible.
 *
 * Logins also wait during the first second of a promotion, and while "pgraftctl upgrade" holds the clients
 * of a new primary (src/ha/upgrade.c).
 *
 * The demotion ends the server's processes as a crash does (demote.c).  Sessions that have
 * not ended by then notify their client of the demotion, not of a crash.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/clients.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "libpq/auth.h"
#include "libpq/pqsignal.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "tcop/dest.h"
#include "tcop/tcopprot.h"
#include "utils/acl.h"
#include "utils/guc.h"
#include "utils/relcache.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/disk_room.h"
#include "pgraft/hooks.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#define ADMIN_WAIT_MS 500		/* a superuser waits this long for the lease */
#define PROMOTION_WAIT_MS 1000	/* less than the usual connect_timeout */
#define CACHE_BYTES (256 * 1024)	/* for the files of the relation cache */
#define PROMPT_ORPHANS 32
#define YIELD_MS 500
#define EXIT_MS 10				/* twice the processor time of an exit */
#define EXIT_SPREAD_MS 2000
#define READ_ONLY "default_transaction_read_only"

static void admit_client(Port *port, int status);
static void await_promotion(void);
static bool cannot_write_cache(const char *database);
static bool may_inspect(const char *user);
static void end_at_once(SIGNAL_ARGS) pg_attribute_noreturn();
static void record_unused_session(int code, Datum arg);
static void yield_to_failover(int code, Datum arg);
static pg_noinline void reset_read_only(void);
static void add_hint(void *arg);

static ClientAuthentication_hook_type previous_authentication = NULL;
static long processors = 1;

/* This session was told that it is read-only, because the server had no lease. */
static bool forced_read_only = false;

/* When this client logged in; 0 from its first statement on. */
static raft_time logged_in_at = 0;

static ErrorContextCallback hint_context = {NULL, add_hint, NULL};

void
pgraft_ha_install_clients(void)
{
	if (pgraft_ha_disabled("fence"))
		return;
	processors = Max(sysconf(_SC_NPROCESSORS_ONLN), 1);
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = admit_client;
}

/* ----------------------------------------------------------------
 * New connections
 * ----------------------------------------------------------------
 */

/*
 * Admits, delays or refuses a client after its authentication, depending on the lease.  An
 * administrator who is admitted without a lease gets a read-only session.
 */
static void
admit_client(Port *port, int status)
{
	PgraftAdmit admit;
	bool		is_physical = am_walsender && !am_db_walsender;
	bool		is_admin;

	if (previous_authentication)
		previous_authentication(port, status);
	if (status != STATUS_OK || pgraft_ha_shared == NULL)
		return;
	if (is_physical && pgraft_ha_claims_membership(port->cmdline_options))
	{
		pgraft_ha_check_member_may_stream();
		return;
	}
	if (!am_walsender)
	{
		logged_in_at = pgraft_monotonic_ms();
		pg_atomic_write_u64(&pgraft_ha_shared->probe.attempted_at, logged_in_at);
		pqsignal(SIGQUIT, end_at_once);
		before_shmem_exit(yield_to_failover, (Datum) 0);
		before_shmem_exit(record_unused_session, (Datum) 0);
		await_promotion();
	}
	if (RecoveryInProgress() && !am_walsender && cannot_write_cache(port->database_name))
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("this standby cannot accept connections because its disk is full"),
				 pgraft_ha_hint_primary()));
	while (pg_atomic_read_u32(&pgraft_ha_shared->upgrade_holds) != 0 && !is_physical &&
		   !may_inspect(port->user_name))
		(void) ConditionVariableTimedSleep(&pgraft_ha_shared->lease_changed, ADMIN_WAIT_MS,
										   pgraft_wait_event());
	ConditionVariableCancelSleep();
	if (!pgraft_ha_fenced())
		return;
	is_admin = is_physical || may_inspect(port->user_name);
	admit = pgraft_ha_await_lease(is_admin ? ADMIN_WAIT_MS : PG_UINT32_MAX);

	/* a server that has had no lease since its start is most likely deposed */
	if (admit == PGRAFT_ADMIT_SERVE ||
		(admit == PGRAFT_ADMIT_WAIT && pg_atomic_read_u64(&pgraft_ha_shared->serving_epoch) != 0))
		return;
	if (!is_admin)
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("this server is not the primary of its cluster now"),
				 pgraft_ha_hint_primary()));

	/*
	 * This source outranks those of the server, the role, the database and
	 * the client, which PostgreSQL reads later and keeps as the reset value.
	 * SET outranks it.  SetConfigOption() would ask for the current user,
	 * whom the session does not have yet.
	 */
	(void) set_config_option_ext(READ_ONLY, "on", PGC_USERSET, PGC_S_INTERACTIVE, BOOTSTRAP_SUPERUSERID,
								 GUC_ACTION_SET, true, 0, false);
	forced_read_only = true;
}

/*
 * Waits for a promotion of this server that has just begun.  Clients that look for the primary would
 * otherwise log in at each member again and again, and take the processors from the promotion.
 */
static void
await_promotion(void)
{
	while (RecoveryInProgress())
	{
		PgraftHaLocal local;
		long		left;

		pgraft_ha_read_local(&local);
		left = PROMOTION_WAIT_MS - TimestampDifferenceMilliseconds(local.role_since, GetCurrentTimestamp());

		/* the clock may have been set back */
		left = Min(left, PROMOTION_WAIT_MS - (long) (pgraft_monotonic_ms() - logged_in_at));
		if (local.role != PGRAFT_HA_ROLE_PROMOTING || left <= 0)
			break;
		(void) ConditionVariableTimedSleep(&pgraft_ha_shared->lease_changed, left, pgraft_wait_event());
	}
	ConditionVariableCancelSleep();
}

/*
 * Returns whether this login would fail on a full disk.  The first login after a start
 * writes the relation cache's init file.  That comes after authentication, when libpq no
 * longer tries the next host.
 */
static bool
cannot_write_cache(const char *database)
{
	PgraftRoom	room;

	if (pg_atomic_read_u32(&pgraft_ha_shared->fault) != PGRAFT_HA_CAUSE_NO_SPACE)
		return false;
	if (!pgraft_measure_room("base", &room) || pgraft_room_takes(&room, CACHE_BYTES))
		return false;
	return !criticalSharedRelcachesBuilt ||
		access(psprintf("base/%u/" RELCACHE_INIT_FILENAME, get_database_oid(database, true)), F_OK) != 0;
}

/*
 * Returns whether a role may connect to a fenced server: a superuser, or a role with
 * pgraft_monitor, which the members' roles have too.  Unknown roles pass, because
 * PostgreSQL refuses them itself.
 */
static bool
may_inspect(const char *user)
{
	Oid			role = get_role_oid(user, true);
	Oid			monitor = get_role_oid("pgraft_monitor", true);

	return !OidIsValid(role) || superuser_arg(role) ||
		(OidIsValid(monitor) && has_privs_of_role(role, monitor));
}

/* ----------------------------------------------------------------
 * Sessions
 * ----------------------------------------------------------------
 */

/*
 * Handles SIGQUIT, with which the postmaster ends all processes.  During a demotion it
 * reports the demotion to the client.  That is as risky as PostgreSQL's own message, which it replaces.
 */
static void
end_at_once(SIGNAL_ARGS)
{
	if (pg_atomic_read_u32(&pgraft_ha_shared->demotes) != 0 &&
		whereToSendOutput == DestRemote)
	{
		HOLD_INTERRUPTS();
		error_context_stack = NULL;
		ereport(WARNING_CLIENT_ONLY,
				(errcode(ERRCODE_ADMIN_SHUTDOWN),
				 errmsg("terminating connection because this server is becoming a standby")));
		whereToSendOutput = DestNone;
	}
	quickdie(PGRAFT_SIGNAL_ARGUMENTS);
}

/* Records a session that has started and ends without a statement, such as a proxy's login check. */
static void
record_unused_session(int code, Datum arg)
{
	(void) arg;
	if (code == 0 && logged_in_at != 0 && IsNormalProcessingMode())
		pgraft_ha_record_session(logged_in_at);
}

/*
 * Delays the exit of a session after the postmaster has died.  All sessions exit at once
 * then, and each needs milliseconds of processor time to unmap its memory.  The consensus
 * worker, whose exit starts the failover, would wait behind hundreds of them.  So all but
 * the first few disconnect their client, and exit later.  They take turns, so that a proxy
 * or another server on this machine keeps half of the processors.
 */
static void
yield_to_failover(int code, Datum arg)
{
	struct timespec left;
	long		turn;
	long		delay;

	(void) code;
	(void) arg;

	/* PostmasterIsAlive() waits for a signal that comes later than the wakeup */
	if (PostmasterIsAliveInternal())
		return;
	turn = (long) pg_atomic_fetch_add_u32(&pgraft_ha_shared->orphans, 1) - PROMPT_ORPHANS;
	if (turn < 0)
		return;
	(void) shutdown(MyProcPort->sock, SHUT_RDWR);
	delay = YIELD_MS + turn * EXIT_MS / processors % EXIT_SPREAD_MS;
	left.tv_sec = delay / 1000;
	left.tv_nsec = delay % 1000 * 1000000;
	while (nanosleep(&left, &left) != 0 && errno == EINTR)
		;
}

/* ----------------------------------------------------------------
 * Statements
 * ----------------------------------------------------------------
 */

/*
 * Records the session's first statement, and lifts its read-only state once the lease is
 * back.
 *
 * On a standby it also installs an error context, which adds the fence's hint to
 * PostgreSQL's own errors and costs nothing until there is one.  The context lies at the
 * bottom of the stack, so code that began to catch errors earlier removes it again.
 */
void
pgraft_ha_before_statement(void)
{
	if (logged_in_at != 0)
	{
		pgraft_ha_record_session(logged_in_at);
		logged_in_at = 0;
	}
	if (error_context_stack == NULL && RecoveryInProgress())
		error_context_stack = &hint_context;
	if (forced_read_only && !pgraft_ha_fenced())
		reset_read_only();
}

/*
 * Resets default_transaction_read_only to the value that the session would have without
 * pgraft, from the next transaction on.  The value is set as an initial one, so it survives
 * a rollback.  Does nothing while the transaction has changed the setting, as SET LOCAL
 * does.  Inlined, its stack frame would cost each statement.
 */
static pg_noinline void
reset_read_only(void)
{
	PgraftSettingEntry *entry = pgraft_find_setting(READ_ONLY);
	PgraftSetting setting = pgraft_read_entry(entry);
	GucSource	source = Max(setting.reset_source, PGC_S_DYNAMIC_DEFAULT);

	if (setting.is_stacked || IsInParallelMode())
		return;
	forced_read_only = false;
	if (setting.source != PGC_S_INTERACTIVE)
		return;					/* the session has set it itself */
	pgraft_set_source(entry, source);
	SetConfigOption(READ_ONLY, GetConfigOptionResetString(READ_ONLY), setting.reset_context, source);
}

/* Adds the hint about the primary to a read-only error on a standby. */
static void
add_hint(void *arg)
{
	(void) arg;
	if (geterrcode() == ERRCODE_READ_ONLY_SQL_TRANSACTION && RecoveryInProgress())
		(void) pgraft_ha_hint_primary();
}
