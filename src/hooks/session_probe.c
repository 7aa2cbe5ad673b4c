/*-------------------------------------------------------------------------
 *
 * session_probe.c
 *	  "pgraft session probe": a background worker that starts a session, and exits.
 *
 * The consensus worker requests it (src/worker/session_check.c).  The postmaster forks it, and it connects to
 * a database with the code that a client's session runs.  But it is not authenticated and takes none of
 * max_connections.  So it needs no secret, and neither pg_hba.conf nor a full server makes it fail.
 *
 * It writes nothing to the server log.  Its error goes to the consensus worker, which logs it once.  The
 * fitness probe is silenced in the same way.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/session_probe.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "libpq/pqsignal.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/shmem.h"

PGDLLEXPORT void pgraft_session_probe_main(Datum main_arg);

static void set_state(PgraftProbeState state);
static void watch_messages(ErrorData *error);
static void record_error(const ErrorData *error, bool is_conclusive);
static bool is_inconclusive(int sqlerrcode);
static void exit_quietly(int code, Datum arg) pg_attribute_noreturn();

static emit_log_hook_type previous_log_hook = NULL;
static PgraftProbeErrorHandler error_handler = NULL;	/* set in a probe */
static bool has_ended = false;	/* this probe has its result */

void
pgraft_ha_install_session_probe(void)
{
	previous_log_hook = emit_log_hook;
	emit_log_hook = watch_messages;
}

void
pgraft_ha_record_session(raft_time logged_in_at)
{
	PgraftSessionProbe *probe = &pgraft_ha_shared->probe;
	uint64		newest = pg_atomic_read_u64(&probe->started_at);

	pg_atomic_write_u32(&probe->client_database, MyDatabaseId);
	while (newest < logged_in_at && !pg_atomic_compare_exchange_u64(&probe->started_at, &newest,
																	logged_in_at))
		;
}

/*
 * Main function of the probe: connects to a database, and publishes the result.  It only
 * checks that the sessions' libraries exist, because their code may expect a client, or act
 * on each login.
 */
void
pgraft_session_probe_main(Datum main_arg)
{
	PgraftSessionProbe *probe = &pgraft_ha_shared->probe;
	Oid			clients = pg_atomic_read_u32(&probe->client_database);
	int			database = DatumGetInt32(main_arg);

	pgraft_begin_probe(record_error);
	pgraft_check_session_libraries();
	probe->process = MyProc;
	set_state(PGRAFT_PROBE_CONNECTING);
	if (database == PGRAFT_PROBE_CLIENTS && OidIsValid(clients))
		BackgroundWorkerInitializeConnectionByOid(clients, InvalidOid, BGWORKER_BYPASS_ALLOWCONN);
	else
		BackgroundWorkerInitializeConnection(database == PGRAFT_PROBE_POSTGRES ? "postgres" : "template1", NULL,
											 BGWORKER_BYPASS_ALLOWCONN);
	pg_atomic_write_u64(&probe->started_at, pgraft_monotonic_ms());
	set_state(PGRAFT_PROBE_SUCCEEDED);
	pgraft_end_probe();
}

void
pgraft_begin_probe(PgraftProbeErrorHandler handler)
{
	error_handler = handler;
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();

	/* the hook sees only messages that are to be logged */
	SetConfigOption("log_min_messages", "error", PGC_SUSET, PGC_S_OVERRIDE);
	PostAuthDelay = 0;
}

void
pgraft_end_probe(void)
{
	has_ended = true;
	on_proc_exit(exit_quietly, (Datum) 0);
}

/* Publishes the probe's state, after the fields that go with it. */
static void
set_state(PgraftProbeState state)
{
	pg_write_barrier();
	pg_atomic_write_u32(&pgraft_ha_shared->probe.state, state);
}

/*
 * Keeps the messages of a probe out of the log.  Also records if the postmaster does not
 * start a worker because clients have taken all its slots for processes, which would
 * otherwise look like a failed fork.
 *
 * A login can fail before the authentication hook.  That shows as an error of its process, or as a message
 * of the postmaster.
 */
static void
watch_messages(ErrorData *error)
{
	if (error_handler != NULL && error->elevel < PANIC)
	{
		error->output_to_server = false;
		if (error->elevel >= ERROR && !has_ended)
		{
			pgraft_end_probe();
			error_handler(error, !is_inconclusive(error->sqlerrcode));
		}
		return;
	}
	if (!IsUnderPostmaster && pgraft_ha_shared != NULL && error->elevel == LOG &&
		error->sqlerrcode == ERRCODE_CONFIGURATION_LIMIT_EXCEEDED)
		set_state(PGRAFT_PROBE_INCONCLUSIVE);
	if (pgraft_ha_shared != NULL && MyBackendType != B_LOGGER &&
		(!IsUnderPostmaster || (error->elevel == FATAL && IsInitProcessingMode())))
		pg_atomic_write_u64(&pgraft_ha_shared->probe.attempted_at, pgraft_monotonic_ms());
	if (previous_log_hook != NULL)
		previous_log_hook(error);
}

/* Records an error as the result of the session probe. */
static void
record_error(const ErrorData *error, bool is_conclusive)
{
	PgraftSessionProbe *probe = &pgraft_ha_shared->probe;

	strlcpy(probe->error, error->message != NULL ? error->message : "", sizeof(probe->error));
	set_state(is_conclusive ? PGRAFT_PROBE_FAILED : PGRAFT_PROBE_INCONCLUSIVE);
}

/* Returns whether a healthy server can raise this error, too. */
static bool
is_inconclusive(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_UNDEFINED_DATABASE || sqlerrcode == ERRCODE_TOO_MANY_CONNECTIONS ||
		ERRCODE_TO_CATEGORY(sqlerrcode) == ERRCODE_OPERATOR_INTERVENTION ||
		ERRCODE_TO_CATEGORY(sqlerrcode) == ERRCODE_TRANSACTION_ROLLBACK ||
		ERRCODE_TO_CATEGORY(sqlerrcode) == ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION;
}

/*
 * Exits with status 0, because the postmaster logs any other.  Shared memory is cleaned up by now.  The
 * destructors of OpenSSL and other libraries would take a third of the probe's time.
 */
static void
exit_quietly(int code, Datum arg)
{
	(void) code;
	(void) arg;
	_exit(0);
}
