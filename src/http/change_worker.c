/*-------------------------------------------------------------------------
 *
 * change_worker.c
 *	  The process that carries out one change for "pgraft http", and waits for its end.
 *
 * It calls what SQL calls.  An error there is the answer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/change_worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>

#include "fmgr.h"
#include "miscadmin.h"
#include "pgtime.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "pgraft/audit.h"
#include "pgraft/compat.h"
#include "pgraft/setting_syntax.h"
#include "pgraft/prewarm.h"
#include "pgraft/remedies.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "change.h"
#include "internal.h"

PGDLLEXPORT void pgraft_http_change_main(Datum main_arg);

extern Datum pgraft_sql_switchover(PG_FUNCTION_ARGS);
extern Datum pgraft_sql_cancel_switchover(PG_FUNCTION_ARGS);
extern Datum pgraft_sql_pause(PG_FUNCTION_ARGS);
extern Datum pgraft_sql_resume(PG_FUNCTION_ARGS);
extern Datum pgraft_sql_restart_node(PG_FUNCTION_ARGS);
extern Datum pgraft_sql_reinit_node(PG_FUNCTION_ARGS);

#define POLL_MS 20
#define TIME_EXAMPLE "Write a time like \"2030-01-31T23:00:00+01:00\" or \"2030-01-31 23:00 Europe/Paris\"."

StaticAssertDecl(PGRAFT_HTTP_REASON_SIZE == PGRAFT_AUDIT_REASON_MAX + 1, "the limits of a reason differ");

static void carry_out(PgraftHttpChange *change);
static Datum call_switchover(const PgraftHttpChange *change, const TimestampTz *at);
static void restart(bool force);
static void schedule(PgraftHttpChange *change);
static TimestampTz parse_time(const char *text, int zone_seconds, int date_order);
static void set_result(int status, const char *format,...) __attribute__((format(printf, 2, 3)));
static void set_error_result(const ErrorData *error);
static void at_exit(int code, Datum arg);

static bool answered = false;	/* the shared state may be another change's by
								 * then */
static bool restarts = false;	/* that ends this process */

void
pgraft_http_change_main(Datum main_arg)
{
	MemoryContext context = CurrentMemoryContext;

	(void) main_arg;
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	before_shmem_exit(at_exit, (Datum) 0);
	(void) pgraft_dsa();
	PG_TRY();
	{
		carry_out(pgraft_http_shared_change);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		set_error_result(CopyErrorData());
		FlushErrorState();
	}
	PG_END_TRY();
	proc_exit(0);
}

static void
carry_out(PgraftHttpChange *change)
{
	LOCAL_FCINFO(none, 0);
	static PgraftAuditRecord client;
	uint32		primary;

	client.texts[PGRAFT_AUDIT_ROLE] = change->login;
	client.texts[PGRAFT_AUDIT_INTERFACE] = "http";
	client.texts[PGRAFT_AUDIT_ADDRESS] = change->address;
	client.texts[PGRAFT_AUDIT_REASON] = change->reason;
	pgraft_audit_set_client(&client);
	InitFunctionCallInfoData(*none, NULL, 0, InvalidOid, NULL, NULL);
	switch ((PgraftHttpAction) change->action)
	{
		case PGRAFT_HTTP_SWITCHOVER:
		case PGRAFT_HTTP_FAILOVER:
			primary = (uint32) DatumGetInt32(call_switchover(change, NULL));
			set_result(200, "Successfully %s over to \"%s\"",
					   change->action == PGRAFT_HTTP_FAILOVER ? "failed" : "switched",
					   pgraft_http_name_of(pgraft_http_read_view(), primary));
			break;
		case PGRAFT_HTTP_SCHEDULE:
			schedule(change);
			break;
		case PGRAFT_HTTP_CANCEL:
			if (DatumGetBool(pgraft_sql_cancel_switchover(none)))
				set_result(200, "scheduled switchover deleted");
			else
				set_result(404, "no switchover is scheduled");
			break;
		case PGRAFT_HTTP_PAUSE:
			(void) pgraft_sql_pause(none);
			set_result(200, "paused");
			break;
		case PGRAFT_HTTP_RESUME:
			(void) pgraft_sql_resume(none);
			set_result(200, "resumed");
			break;
		case PGRAFT_HTTP_RESTART:
		case PGRAFT_HTTP_RESTART_PRIMARY:
			restart(change->action == PGRAFT_HTTP_RESTART_PRIMARY);
			break;
		case PGRAFT_HTTP_REINITIALIZE:
			(void) DirectFunctionCall1(pgraft_sql_reinit_node, Int32GetDatum(pgraft_node_id));
			set_result(200, "reinitialize started");
			break;
	}
}

/* Waits for the end of the server, or to hear why it does not come. */
static void
restart(bool force)
{
	uint64		task = (uint64) DatumGetInt64(DirectFunctionCall2(pgraft_sql_restart_node,
																  Int32GetDatum(pgraft_node_id),
																  BoolGetDatum(force)));
	PgraftHaLocal local;

	restarts = true;
	do
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS,
						 pgraft_wait_event());
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		pgraft_ha_read_local(&local);
	} while (local.task.id != task || local.task.state != PGRAFT_TASK_FAILED);
	set_result(503, "restart failed: %s", local.task.reason);
}

static Datum
call_switchover(const PgraftHttpChange *change, const TimestampTz *at)
{
	LOCAL_FCINFO(call, 2);

	/* PGC_S_SESSION would need a user, and this worker has none */
	SetConfigOption("pgraft.allow_unfit", change->force ? "on" : "off", PGC_USERSET, PGC_S_OVERRIDE);
	InitFunctionCallInfoData(*call, NULL, 2, InvalidOid, NULL, NULL);
	call->args[0].value = Int32GetDatum((int32) change->target);
	call->args[0].isnull = change->target == 0;
	call->args[1].value = at != NULL ? TimestampTzGetDatum(*at) : (Datum) 0;
	call->args[1].isnull = at == NULL;
	return change->action == PGRAFT_HTTP_FAILOVER ? pgraft_switchover_without_prewarm(call) :
		pgraft_sql_switchover(call);
}

/*
 * Schedules a switchover.  The time must not depend on this server's settings, so it is read
 * with two time zones and with two orders of day and month.
 */
static void
schedule(PgraftHttpChange *change)
{
	char	   *seconds = strrchr(change->at, ',');
	TimestampTz at;

	/* ISO 8601 allows a decimal comma, and "date -Ins" writes one */
	if (seconds != NULL && seconds - change->at >= 3 && seconds[-3] == ':' &&
		isdigit((unsigned char) seconds[1]))
		*seconds = '.';
	at = parse_time(change->at, 0, DATEORDER_MDY);
	if (at != parse_time(change->at, SECS_PER_HOUR, DATEORDER_MDY))
		set_result(400, "Timezone information is mandatory for the scheduled switchover\n" TIME_EXAMPLE);
	else if (at != parse_time(change->at, 0, DATEORDER_DMY))
		set_result(422, "the order of day and month in \"%s\" is ambiguous\n" TIME_EXAMPLE, change->at);
	else if (pgraft_has_posix_offset(change->at))
		set_result(422, "the sign of the offset in \"%s\" is ambiguous\n" TIME_EXAMPLE, change->at);
	else
	{
		(void) call_switchover(change, &at);
		set_result(202, "Switchover scheduled for %s", timestamptz_to_str(at));
	}
}

/* Reads a time with these defaults.  They stay in effect in this short-lived process. */
static TimestampTz
parse_time(const char *text, int zone_seconds, int date_order)
{
	session_timezone = pg_tzset_offset(zone_seconds);
	DateOrder = date_order;
	return DatumGetTimestampTz(DirectFunctionCall3(timestamptz_in, CStringGetDatum(text),
												   ObjectIdGetDatum(InvalidOid), Int32GetDatum(-1)));
}

/* ----------------------------------------------------------------
 * The answer
 * ----------------------------------------------------------------
 */

static void
set_result(int status, const char *format,...)
{
	PgraftHttpChange *change = pgraft_http_shared_change;
	va_list		arguments;

	va_start(arguments, format);
	vsnprintf(change->text, sizeof(change->text), format, arguments);
	va_end(arguments);
	change->status = status;
	answered = true;
	pg_write_barrier();
	pg_atomic_write_u32(&change->state, PGRAFT_HTTP_DONE);
}

/*
 * A time that is over or cannot be read is 422, and what the cluster refuses 412.  Patroni
 * has 503 for a refused restart or copy.
 */
static void
set_error_result(const ErrorData *error)
{
	bool		scheduled = pgraft_http_shared_change->action == PGRAFT_HTTP_SCHEDULE;
	const char *hint = error->hint;
	int			status;

	if (error->constraint_name != NULL && strcmp(error->constraint_name, PGRAFT_REMEDY_CURE_OR_FORCE) == 0)
		hint = "pgraft_health has the cure.  To insist, add \"allow_unfit\": true.";
	switch (error->sqlerrcode)
	{
		case ERRCODE_INVALID_PARAMETER_VALUE:
			status = scheduled ? 422 : 400;
			break;
		case ERRCODE_INVALID_DATETIME_FORMAT:
		case ERRCODE_DATETIME_VALUE_OUT_OF_RANGE:
		case ERRCODE_INVALID_TIME_ZONE_DISPLACEMENT_VALUE:
			status = 422;
			break;
		case ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE:
		case ERRCODE_UNDEFINED_OBJECT:
			status = pgraft_http_shared_change->action >= PGRAFT_HTTP_RESTART ? 503 : 412;
			break;
		default:
			status = 503;
	}
	set_result(status, "%s%s%s%s%s", error->message,
			   error->detail != NULL ? "\n" : "", error->detail != NULL ? error->detail : "",
			   hint != NULL ? "\n" : "", hint != NULL ? hint : "");
}

/* Nobody shall wait for an answer that does not come. */
static void
at_exit(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (!answered && restarts)
		set_result(202, "%s", PGRAFT_HTTP_BEGUN_TEXT);
	else if (!answered)
		set_result(503, "the server is shutting down");
}
