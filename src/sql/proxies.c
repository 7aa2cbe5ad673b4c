/*-------------------------------------------------------------------------
 *
 * proxies.c
 *	  The SQL functions by which a proxy watches this server, and the list of proxies.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/proxies.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/interrupt.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "storage/ipc.h"

#include "pgraft/compat.h"
#include "pgraft/proxies.h"
#include "pgraft/restored.h"
#include "pgraft/session_mode.h"
#include "pgraft/settings.h"
#include "pgraft/source_policy.h"

#include "support.h"

/* Nobody wakes the session when a lease ends, or for a reload. */
#define POLL_MS 100

/* Keeps the serial numbers of holds apart from those of switchovers. */
#define HOLD_MARK (UINT64CONST(1) << 63)

PG_FUNCTION_INFO_V1(pgraft_sql_proxy_wait);
PG_FUNCTION_INFO_V1(pgraft_sql_proxy_watch);
PG_FUNCTION_INFO_V1(pgraft_sql_hold_clients);
PG_FUNCTION_INFO_V1(pgraft_sql_stat_proxies);

static bool await_service(FunctionCallInfo fcinfo, PgraftRow *row);
static void hide_duration(FunctionCallInfo fcinfo);
static uint64 hash_members(void);
static int	count_sessions(void);
static const char *find_service(void);
static bool has_every_commit(void);
static bool is_relay(void);
static void end_hold(int code, Datum arg);

Datum
pgraft_sql_proxy_wait(PG_FUNCTION_ARGS)
{
	PgraftRow	row;

	(void) await_service(fcinfo, &row);
	return pgraft_row_result(&row, fcinfo);
}

Datum
pgraft_sql_proxy_watch(PG_FUNCTION_ARGS)
{
	PgraftRow	row;
	uint32		request;

	if (await_service(fcinfo, &row))
	{
		if ((request = pgraft_take_list_request()) != 0)
			pgraft_send_parameter_status(PGRAFT_LIST_REQUEST, psprintf("%u", request));
		pgraft_row_u64(&row, hash_members());
		pgraft_row_u64(&row, pgraft_hash_logins());
		pgraft_row_int(&row, count_sessions());
	}
	return pgraft_row_result(&row, fcinfo);
}

/* Waits, and begins the row with the service and the epoch.  Returns false if the proxy must hear at once. */
static bool
await_service(FunctionCallInfo fcinfo, PgraftRow *row)
{
	static const char *const arguments[] = {"name", "seen", "released", "timeout_ms"};
	char	   *name;
	char	   *seen;
	bool		released;
	raft_time	end;
	const char *service;
	raft_time	now;

	pgraft_require_role(fcinfo, "pgraft_proxy");
	if (pgraft_ha_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("a proxy needs a cluster in HA mode")));
	for (int i = 0; i < (int) lengthof(arguments); i++)
		pgraft_argument_required(fcinfo, i, arguments[i]);
	name = text_to_cstring(PG_GETARG_TEXT_PP(0));
	seen = text_to_cstring(PG_GETARG_TEXT_PP(1));
	released = PG_GETARG_BOOL(2);
	end = pgraft_monotonic_ms() + (raft_time) Max(PG_GETARG_INT32(3), 0);
	pgraft_check_plain_text(name, "name", NAMEDATALEN);
	pgraft_release_snapshot(fcinfo);
	hide_duration(fcinfo);
	pgraft_record_proxy(name, released);
	ConditionVariablePrepareToSleep(&pgraft_ha_shared->lease_changed);
	while (strcmp(service = find_service(), seen) == 0 && !ConfigReloadPending &&
		   (now = pgraft_monotonic_ms()) < end)
		(void) ConditionVariableTimedSleep(&pgraft_ha_shared->lease_changed, (long) Min(end - now, POLL_MS),
										   pgraft_wait_event());
	ConditionVariableCancelSleep();

	/* after any other answer the proxy may use this server again */
	pgraft_record_proxy(name, released && strcmp(service, "leaving") == 0);
	pgraft_row_begin(row);
	pgraft_row_string(row, service);
	pgraft_row_u64(row, pg_atomic_read_u64(&pgraft_ha_shared->serving_epoch));
	return strcmp(service, seen) == 0 && strcmp(service, "leaving") != 0 && !ConfigReloadPending;
}

/*
 * Keeps the wait from counting as a slow statement, if its transaction does nothing else.  The settings end
 * with that transaction, which in the extended protocol is after the duration has been logged.
 */
static void
hide_duration(FunctionCallInfo fcinfo)
{
	static const char *const quiet[][2] = {
		{"log_min_duration_statement", "-1"}, {"log_min_duration_sample", "-1"}, {"auto_explain.log_min_duration", "-1"},
		{"pg_stat_statements.track", "none"}, {"pg_stat_monitor.pgsm_track", "none"}
	};

	if (IsTransactionBlock() || !pgraft_is_whole_statement(fcinfo))
		return;
	for (int i = 0; i < (int) lengthof(quiet); i++)
		if (GetConfigOption(quiet[i][0], true, false) != NULL)
			(void) set_config_option(quiet[i][0], quiet[i][1], PGC_SUSET, PGC_S_SESSION,
									 GUC_ACTION_LOCAL, true, DEBUG1, false);
}

/* Returns a hash of what a proxy's query of the members depends on, while no standby lags. */
static uint64
hash_members(void)
{
	PgraftStatus status;
	PgraftProxy proxy;
	uint64		facts[] = {
		0, 0, pg_atomic_read_u32(&pgraft_ha_shared->document_version), (uint64) PgReloadTime,
		RecoveryInProgress() ? InvalidXLogRecPtr : GetFlushRecPtr(NULL)
	};

	pgraft_read_status(&status);
	facts[0] = status.cluster_uid;
	for (int position = 0; pgraft_next_proxy(&position, &proxy);)
		facts[1]++;
	return hash_bytes_extended((const unsigned char *) facts, sizeof(facts), 0);
}

/* Counts the rows of pg_stat_activity that have a database and a user. */
static int
count_sessions(void)
{
	int			sessions = 0;

	for (int i = pgstat_fetch_stat_numbackends(); i > 0; i--)
	{
		const PgBackendStatus *session = &pgraft_local_beentry(i)->backendStatus;

		sessions += OidIsValid(session->st_databaseid) && OidIsValid(session->st_userid);
	}
	return sessions;
}

static const char *
find_service(void)
{
	PgraftHaLocal local;

	if (pgraft_is_leaving())
		return "leaving";
	if (pg_atomic_read_u32(&pgraft_ha_shared->upgrade_holds) != 0)
		return "none";
	if (RecoveryInProgress() ? is_relay() : !pgraft_ha_fenced())
		return "primary";
	pgraft_ha_read_local(&local);
	return local.role == PGRAFT_HA_ROLE_STANDBY || local.role == PGRAFT_HA_ROLE_SEALED ||
		(local.role == PGRAFT_HA_ROLE_REWIND && local.needs_upgrade && has_every_commit()) ? "standby" : "none";
}

/* Returns whether this server's data from before an upgrade is still current. */
static bool
has_every_commit(void)
{
	static PgraftHaDocument document;

	pgraft_ha_read_document(&document);
	return pgraft_ha_old_data_suffices(&document, GetSystemIdentifier(), GetXLogReplayRecPtr(NULL));
}

/* The relay of a standby cluster takes the writers, so that a write fails at once and does not wait. */
static bool
is_relay(void)
{
	static PgraftHaDocument document;

	if (pgraft_ha_shared->upstream_relay != PGRAFT_FROM_SOURCE)
		return false;
	pgraft_ha_read_document(&document);
	return document.relay == (uint32) pgraft_node_id;
}

Datum
pgraft_sql_hold_clients(PG_FUNCTION_ARGS)
{
	static bool is_holding = false;
	uint64		serial = HOLD_MARK | pgraft_monotonic_ms();
	uint64		none = 0;

	pgraft_require_role(fcinfo, "pgraft_admin");
	if (pgraft_ha_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("clients can be paused only in HA mode")));
	if (is_holding)
		PG_RETURN_VOID();
	if (strcmp(application_name, PGRAFT_UPGRADE_SESSION) == 0 && superuser())
		serial |= PGRAFT_HOLDS_COMMITS;
	if (!pg_atomic_compare_exchange_u64(&pgraft_ha_shared->hold_requested, &none, serial))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_IN_USE),
				 errmsg("another session has already paused the clients of this server")));
	PG_ENSURE_ERROR_CLEANUP(end_hold, (Datum) 0);
	{
		ConditionVariablePrepareToSleep(&pgraft_ha_shared->lease_changed);
		while (pg_atomic_read_u64(&pgraft_ha_shared->hold_done) != serial)
		{
			pgraft_ha_wake_executor();
			(void) ConditionVariableTimedSleep(&pgraft_ha_shared->lease_changed, POLL_MS,
											   pgraft_wait_event());
		}
		ConditionVariableCancelSleep();
	}
	PG_END_ENSURE_ERROR_CLEANUP(end_hold, (Datum) 0);
	before_shmem_exit(end_hold, (Datum) 0);
	is_holding = true;
	PG_RETURN_VOID();
}

/* Lets the clients continue after an error or at the end of the session, except in a shutdown. */
static void
end_hold(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (pgraft_is_stopping())
		return;
	pg_atomic_write_u64(&pgraft_ha_shared->hold_requested, 0);
	pgraft_ha_wake_executor();
}

Datum
pgraft_sql_stat_proxies(PG_FUNCTION_ARGS)
{
	PgraftProxy proxy;
	PgraftRow	row;
	int			position = 0;

	InitMaterializedSRF(fcinfo, 0);
	while (pgraft_next_proxy(&position, &proxy))
	{
		pgraft_row_begin(&row);
		pgraft_row_string(&row, proxy.name);
		pgraft_row_int(&row, proxy.pid);
		pgraft_row_string(&row, proxy.silent_for >= PGRAFT_PROXY_SILENT_MS ? "silent" :
						  proxy.released ? "paused" : "working");
		pgraft_row_timestamp(&row, proxy.since);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}
