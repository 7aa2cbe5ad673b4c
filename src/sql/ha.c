/*-------------------------------------------------------------------------
 *
 * ha.c
 *	  SQL functions of high availability: they show the primary, and carry out an
 *	  operator's commands.
 *
 * Called in backends, on the primary and on standbys.  An operator's function proposes a
 * command for the cluster document.  If the command changes the primary, the function
 * waits until there is a new one.  Functions that read the state of this server use
 * shared memory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/ha.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/pg_lsn.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/health.h"
#include "pgraft/positions.h"
#include "pgraft/remedies.h"
#include "pgraft/settings.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_switchover);
PG_FUNCTION_INFO_V1(pgraft_sql_cancel_switchover);
PG_FUNCTION_INFO_V1(pgraft_sql_failover);
PG_FUNCTION_INFO_V1(pgraft_sql_fence);
PG_FUNCTION_INFO_V1(pgraft_sql_pause);
PG_FUNCTION_INFO_V1(pgraft_sql_resume);
PG_FUNCTION_INFO_V1(pgraft_sql_is_primary);
PG_FUNCTION_INFO_V1(pgraft_sql_get_primary);
PG_FUNCTION_INFO_V1(pgraft_sql_connection_string);
PG_FUNCTION_INFO_V1(pgraft_sql_stat_ha);
PG_FUNCTION_INFO_V1(pgraft_sql_ha_member_list);
PG_FUNCTION_INFO_V1(pgraft_sql_ha_history);

#define POLL_MS 20				/* between two looks at the document */
/* then the old primary is primary again */
#define SWITCHOVER_SECONDS ((int) (PGRAFT_HA_SWITCHOVER_TIMEOUT / 1000000))
/* microseconds between the two epochs of time, Unix's and PostgreSQL's */
#define EPOCH_DIFFERENCE \
	((int64) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * SECS_PER_DAY * USECS_PER_SEC)
#define FAILOVER_SECONDS 30		/* that the caller waits for a new primary */

/* With libpq's defaults a client waits for hours when the primary's machine is gone. */
#define CLIENT_TIMEOUTS \
	" connect_timeout=2 tcp_user_timeout=3000" \
	" keepalives_idle=1 keepalives_interval=1 keepalives_count=3"

static PgraftHaDocument *require_document(void);
static PgraftHaDocument *begin_wish(PgraftHaCommand *command, PgraftHaCommandKind kind);
static void require_member(PgraftHaDocument *document, uint32 id);
static void require_report(PgraftHaDocument *document, uint32 id);
static bool is_connected(uint32 id);
static void carry_out(const PgraftHaDocument *document, const PgraftHaCommand *command);
static uint32 wait_for_primary(const PgraftHaDocument *before, const PgraftHaCommand *command,
							   int seconds);
static void check_outcome(const PgraftHaDocument *document, const PgraftHaDocument *before,
						  const PgraftHaCommand *command);
static PgraftHaDocument *read_document(void);
static bool is_working_primary(void);
static void append_value(StringInfo text, const char *value);
static bool has_readers(const PgraftHaDocument *document, const PgraftHaMember *member);
static Datum array_of_ids(const PgraftHaSyncSet *set);
static void member_name(const PgraftMembers *members, uint32 id, char *name);
static TimestampTz timestamp_of_unix(int64 microseconds);
static int64 unix_of_timestamp(TimestampTz moment);

/* ----------------------------------------------------------------
 * Wishes
 * ----------------------------------------------------------------
 */

/* A copy; ERROR where there is no cluster with a primary yet. */
static PgraftHaDocument *
require_document(void)
{
	PgraftHaDocument *document;

	pgraft_require_preloaded();
	pgraft_refuse_parallel();
	if (pgraft_ha_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this server does not run in HA mode"),
				 errhint("Set \"pgraft.mode\" to \"ha\" and restart the server.")));
	document = read_document();
	if (document->phase == PGRAFT_HA_NONE)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the cluster has no primary yet"),
				 pgraft_errremedy(PGRAFT_REMEDY_AWAIT_PRIMARY),
				 errhint("Call pgraft_init() on the first member, and wait until it is the primary.")));
	return document;
}

/* The same, and a command of that kind for it. */
static PgraftHaDocument *
begin_wish(PgraftHaCommand *command, PgraftHaCommandKind kind)
{
	PgraftHaDocument *document;

	pgraft_require_may_change();
	document = require_document();
	memset(command, 0, sizeof(*command));
	command->kind = kind;
	command->epoch = document->epoch;
	command->time = pgraft_unix_us();
	return document;
}

static void
require_member(PgraftHaDocument *document, uint32 id)
{
	if (pgraft_ha_find_member(document, id) == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errmsg("member %u has no PostgreSQL server that can become the primary", id),
				 pgraft_errremedy(PGRAFT_REMEDY_SEE_STATUS),
				 errhint("See pgraft_ha_members().")));
}

/*
 * Whoever is forced must report first: nothing is demoted for a member that cannot.  One
 * that is lost after this, the leader gives up (failover.c).  A member that must be
 * rewound or cloned is a last resort where there is no other primary.
 */
static void
require_report(PgraftHaDocument *document, uint32 id)
{
	const PgraftHaMember *member = pgraft_ha_find_member(document, id);

	if (!is_connected(id))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u is not connected and cannot become the primary", id),
				 errdetail("Nothing was changed."),
				 pgraft_errremedy(PGRAFT_REMEDY_START_MEMBER),
				 errhint("If it is stopped, start it.  If it is running, check the firewall for its \"pgraft.port\".  pg_stat_pgraft_ha_members shows the other members.")));
	if (document->phase == PGRAFT_HA_STEADY && is_connected(document->primary) &&
		(member->state == PGRAFT_HA_MEMBER_REWIND || member->state == PGRAFT_HA_MEMBER_RECLONE))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u cannot follow the primary, so it would not be promoted", id),
				 errdetail("Nothing was changed: member %u is the primary.", document->primary),
				 pgraft_errremedy(PGRAFT_REMEDY_REPAIR_MEMBER),
				 errhint("Repair this member first.  \"SELECT hint FROM pgraft_health WHERE check_name = 'own server'\" on this member says how.")));
}

/* One that is frozen keeps its connections; only the leader hears of it. */
static bool
is_connected(uint32 id)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	bool		connected = id == (uint32) pgraft_node_id;
	int			i;

	pgraft_read_members(members);
	for (i = 0; i < members->n_members; i++)
	{
		const PgraftMemberStatus *member = &members->members[i];

		if (member->member.id == id && member->has_net)
			connected = (member->net.connected || member->net.inbound) &&
				(!member->has_progress || pgraft_monotonic_ms() - member->progress.last_contact <
				 (raft_time) pgraft_election_timeout);
	}
	pfree(members);
	return connected;
}

/*
 * The result comes without a reason: the same command applied to a copy of
 * the same document tells it.
 */
static void
carry_out(const PgraftHaDocument *document, const PgraftHaCommand *command)
{
	PgraftHaDocument *copy = palloc(sizeof(PgraftHaDocument));
	int			result = pgraft_ha_propose(command, 0);
	const char *why;

	if (result == PGRAFT_HA_DONE || result == PGRAFT_HA_UNCHANGED)
		return;
	*copy = *document;
	if (pgraft_ha_document_apply(copy, command, &why) == PGRAFT_HA_DONE)
		why = "the cluster changed in the meantime";
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("the cluster refused the command \"%s\"",
					pgraft_ha_command_name(command->kind)),
			 errdetail("The reason is: %s.", why),
			 pgraft_errremedy(PGRAFT_REMEDY_SEE_STATUS),
			 errhint("See pg_stat_pgraft_ha and pgraft_ha_members().")));
}

/*
 * ERROR when there is none in time, or another than was asked for; what was begun goes
 * on all the same.
 */
static uint32
wait_for_primary(const PgraftHaDocument *before, const PgraftHaCommand *command, int seconds)
{
	raft_time	end = pgraft_monotonic_ms() + (raft_time) seconds * 1000;
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));

	for (;;)
	{
		pgraft_ha_read_document(document);
		if (document->phase == PGRAFT_HA_STEADY && document->epoch > before->epoch)
		{
			check_outcome(document, before, command);
			return document->primary;
		}
		if (document->phase == PGRAFT_HA_STEADY && document->epoch == before->epoch)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("the switchover was given up: %s", document->abort_reason),
					 errdetail("Member %u is still the primary.", document->primary)));
		if (pgraft_monotonic_ms() >= end)
			ereport(ERROR,
					(errcode(ERRCODE_QUERY_CANCELED),
					 errmsg("there was no new primary within %d seconds", seconds),
					 errdetail("The cluster is in phase \"%s\" of epoch %llu and continues to try.",
							   pgraft_ha_phase_name(document->phase),
							   (unsigned long long) document->epoch),
					 pgraft_errremedy(PGRAFT_REMEDY_SEE_STATUS),
					 errhint("pgraft_ha_members() shows which members have not reported.")));
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS,
						 pgraft_wait_event());
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/* A switchover that is given up ends in a newer epoch, too, as a rule with the old primary. */
static void
check_outcome(const PgraftHaDocument *document, const PgraftHaDocument *before,
			  const PgraftHaCommand *command)
{
	uint32		primary = document->primary;

	if (command->member != 0 && primary != command->member)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u did not become the primary", command->member),
				 command->kind == PGRAFT_HA_SWITCHOVER && document->abort_reason[0] != '\0' ?
				 errdetail("Member %u is the primary.  The switchover was given up: %s.", primary,
						   document->abort_reason) :
				 errdetail("Member %u is the primary.", primary)));
	if (command->kind == PGRAFT_HA_SWITCHOVER && primary == before->primary)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the switchover was given up: %s", document->abort_reason),
				 errdetail("Member %u is the primary again.", primary)));
}

/* Without a target, to whoever has everything first. */
Datum
pgraft_sql_switchover(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = begin_wish(&command, PGRAFT_HA_SWITCHOVER);
	if (pgraft_has_argument(fcinfo, 0))
	{
		command.member = pgraft_argument_node_id(fcinfo, 0);
		require_member(document, command.member);
	}
	if (pgraft_has_argument(fcinfo, 1))
	{
		TimestampTz at = PG_GETARG_TIMESTAMPTZ(1);

		if (TIMESTAMP_NOT_FINITE(at) || unix_of_timestamp(at) <= command.time)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("a switchover can only be scheduled for a time in the future"),
					 pgraft_errremedy(PGRAFT_REMEDY_OMIT_TIME),
					 errhint("To switch over now, omit \"at\".")));
		command.kind = PGRAFT_HA_SCHEDULE;
		command.as.schedule.delay = unix_of_timestamp(at) - command.time;
		carry_out(document, &command);
		PG_RETURN_NULL();
	}
	command.as.switchover.timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
	command.as.switchover.serial = document->switchover_serial;
	pgraft_release_snapshot(fcinfo);
	carry_out(document, &command);

	/* on the old primary the session ends here, with its server's demotion */
	PG_RETURN_INT32((int32) wait_for_primary(document, &command, SWITCHOVER_SECONDS + 10));
}

/* True when there was one. */
Datum
pgraft_sql_cancel_switchover(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = begin_wish(&command, PGRAFT_HA_CANCEL_SCHEDULE);
	carry_out(document, &command);
	PG_RETURN_BOOL(document->scheduled_at != 0);
}

Datum
pgraft_sql_failover(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = begin_wish(&command, PGRAFT_HA_BEGIN_EPOCH);
	if (pgraft_has_argument(fcinfo, 1) && PG_GETARG_BOOL(1))
	{
		pgraft_argument_required(fcinfo, 0, "target");
		command.kind = PGRAFT_HA_FORCE;
		command.member = pgraft_argument_node_id(fcinfo, 0);
		require_member(document, command.member);
		require_report(document, command.member);
		strlcpy(command.as.force.reason, PGRAFT_HA_LOSS_ACCEPTED, sizeof(command.as.force.reason));
	}
	else if (pgraft_has_argument(fcinfo, 0))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("a failover without loss of data cannot choose its target"),
				 errdetail("The member with the newest data becomes the primary."),
				 errhint("Omit the target, or use pgraft_switchover() if the primary works.  With allow_data_loss, the target becomes the primary even if it lacks data.")));
	else
	{
		command.as.begin_epoch.forced = true;
		strlcpy(command.as.begin_epoch.reason, "failover by an operator",
				sizeof(command.as.begin_epoch.reason));
	}
	pgraft_release_snapshot(fcinfo);
	carry_out(document, &command);
	PG_RETURN_INT32((int32) wait_for_primary(document, &command, FAILOVER_SECONDS));
}

/* The primary acknowledges nothing more, and the cluster chooses again. */
Datum
pgraft_sql_fence(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = begin_wish(&command, PGRAFT_HA_BEGIN_EPOCH);
	command.as.begin_epoch.forced = true;
	strlcpy(command.as.begin_epoch.reason, "fenced by an operator",
			sizeof(command.as.begin_epoch.reason));
	if (document->primary == (uint32) pgraft_node_id)
		pgraft_ha_fence_now();
	carry_out(document, &command);
	PG_RETURN_BOOL(true);
}

static bool
set_paused(PgraftHaCommandKind kind)
{
	PgraftHaCommand command;
	PgraftHaDocument *document = begin_wish(&command, kind);

	carry_out(document, &command);
	return document->paused != (kind == PGRAFT_HA_PAUSE);
}

/* True when this call changed it. */
Datum
pgraft_sql_pause(PG_FUNCTION_ARGS)
{
	pgraft_require_role(fcinfo, "pgraft_admin");
	PG_RETURN_BOOL(set_paused(PGRAFT_HA_PAUSE));
}

Datum
pgraft_sql_resume(PG_FUNCTION_ARGS)
{
	pgraft_require_role(fcinfo, "pgraft_admin");
	PG_RETURN_BOOL(set_paused(PGRAFT_HA_RESUME));
}

/* ----------------------------------------------------------------
 * Questions
 * ----------------------------------------------------------------
 */

static PgraftHaDocument *
read_document(void)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));

	pgraft_ha_read_document(document);
	return document;
}

/* Accepts writes now. */
static bool
is_working_primary(void)
{
	return pgraft_ha_shared != NULL && !RecoveryInProgress() && !pgraft_ha_fenced();
}

Datum
pgraft_sql_is_primary(PG_FUNCTION_ARGS)
{
	(void) fcinfo;
	PG_RETURN_BOOL(is_working_primary());
}

/* As far as this member knows; NULL while there is none. */
Datum
pgraft_sql_get_primary(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;

	if (pgraft_ha_shared == NULL)
		PG_RETURN_NULL();
	document = read_document();
	if (document->phase != PGRAFT_HA_STEADY && document->phase != PGRAFT_HA_DRAINING)
		PG_RETURN_NULL();
	PG_RETURN_INT32((int32) document->primary);
}

/* libpq's quoting of a value. */
static void
append_value(StringInfo text, const char *value)
{
	bool		quoted = value[0] == '\0' || strpbrk(value, " '\\") != NULL;

	if (quoted)
		appendStringInfoChar(text, '\'');
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendStringInfoChar(text, '\\');
		appendStringInfoChar(text, *value);
	}
	if (quoted)
		appendStringInfoChar(text, '\'');
}

/* While it is the primary, a member has readers whatever it says. */
static bool
has_readers(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return (member->role_flags & PGRAFT_HA_NO_READERS) == 0 || member->id == document->primary;
}

Datum
pgraft_sql_connection_string(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document = require_document();
	char	   *mode = pgraft_has_argument(fcinfo, 0) ? text_to_cstring(PG_GETARG_TEXT_PP(0)) : pstrdup("any");
	bool		one = strcmp(mode, "primary") == 0;
	bool		for_writes = strcmp(mode, "read-write") == 0;
	StringInfoData hosts;
	StringInfoData ports;
	StringInfoData text;
	int			i;

	if (!one && strcmp(mode, "any") != 0 && strcmp(mode, "read-write") != 0 &&
		strcmp(mode, "standby") != 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("unrecognized mode \"%s\"", mode),
				 errhint("Use \"any\", \"read-write\", \"standby\" or \"primary\".")));
	initStringInfo(&hosts);
	initStringInfo(&ports);
	initStringInfo(&text);
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (one ? member->id != document->primary :
			!for_writes && !has_readers(document, member))
			continue;
		appendStringInfo(&hosts, "%s%s", hosts.len > 0 ? "," : "", member->host);
		appendStringInfo(&ports, "%s%u", ports.len > 0 ? "," : "", member->port);
	}
	if (hosts.len == 0)
		PG_RETURN_NULL();
	appendStringInfoString(&text, "host=");
	append_value(&text, hosts.data);
	appendStringInfo(&text, " port=%s", ports.data);
	if (for_writes)
		appendStringInfoString(&text, " target_session_attrs=read-write");
	else if (strcmp(mode, "standby") == 0)
		appendStringInfoString(&text, " target_session_attrs=prefer-standby");
	if (!one)
		appendStringInfoString(&text, CLIENT_TIMEOUTS);
	PG_RETURN_TEXT_P(cstring_to_text(text.data));
}

/* ----------------------------------------------------------------
 * Views
 * ----------------------------------------------------------------
 */

/* One row in HA mode, none otherwise. */
Datum
pgraft_sql_stat_ha(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;
	PgraftHaLocal local;
	PgraftHaWalEnd end;
	PgraftRow	row;
	int64		lease;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	document = read_document();
	pgraft_ha_read_local(&local);
	end = pgraft_own_wal_end(&local);
	lease = (int64) pg_atomic_read_u64(&pgraft_ha_shared->fence_until) - pgraft_boottime_us();

	pgraft_row_begin(&row);
	pgraft_row_int(&row, pgraft_node_id);
	pgraft_row_string(&row, pgraft_ha_own_role(document, &local));
	pgraft_row_timestamp(&row, local.role_since);
	pgraft_row_string(&row, local.action);
	pgraft_row_string(&row, local.failure);
	pgraft_row_bool(&row, is_working_primary());
	if (RecoveryInProgress())
		pgraft_row_null(&row);
	else
		pgraft_row_float(&row, lease > 0 ? (double) lease / 1000.0 : 0.0);

	pgraft_row_u64(&row, document->epoch);
	pgraft_row_string(&row, pgraft_ha_phase_name(document->phase));
	pgraft_row_id(&row, document->primary);
	pgraft_row_id(&row, document->old_primary);
	pgraft_row_bool(&row, document->paused);
	pgraft_row_bool(&row, pgraft_ha_shared->document_loaded != 0);
	pgraft_row_int(&row, document->sync.k);
	pgraft_row_datum(&row, array_of_ids(&document->sync));
	if (document->next_sync.n > 0)
	{
		pgraft_row_int(&row, document->next_sync.k);
		pgraft_row_datum(&row, array_of_ids(&document->next_sync));
	}
	else
	{
		pgraft_row_null(&row);
		pgraft_row_null(&row);
	}
	pgraft_row_u64(&row, document->sync_generation);
	pgraft_row_u64(&row, local.sync_generation);
	pgraft_row_id(&row, document->switchover_from);
	pgraft_row_id(&row, document->switchover_target);
	pgraft_row_timestamp(&row, timestamp_of_unix(document->scheduled_at));
	pgraft_row_id(&row, document->scheduled_target);
	pgraft_row_string(&row, pgraft_ha_mode_name(document->mode));
	pgraft_row_int(&row, document->wanted_k);
	pgraft_row_u64(&row, document->maximum_lag);
	pgraft_row_lsn(&row, document->primary_lsn);
	pgraft_row_timestamp(&row, timestamp_of_unix(document->primary_lsn_at));

	pgraft_row_id(&row, local.promoted_epoch);
	pgraft_row_id(&row, end.epoch);
	pgraft_row_id(&row, end.timeline);
	pgraft_row_lsn(&row, end.lsn);
	pgraft_row_id(&row, pg_atomic_read_u64(&pgraft_ha_shared->open_epoch));
	pgraft_row_u64(&row, pg_atomic_read_u64(&pgraft_ha_shared->guarded));
	pgraft_row_u64(&row, pg_atomic_read_u64(&pgraft_ha_shared->refused));
	pgraft_row_int(&row, pgraft_ha_count_waiting());
	pgraft_row_u64(&row, pgraft_ha_failover_timeout(document, (raft_time) pgraft_failover_timeout));
	pgraft_row_u64(&row, pgraft_ha_stall_timeout(document, (raft_time) pgraft_stall_timeout));
	pgraft_row_int(&row, (int) document->backoff_steps);
	pgraft_row_store(&row, fcinfo);
	return (Datum) 0;
}

static Datum
array_of_ids(const PgraftHaSyncSet *set)
{
	Datum		ids[PGRAFT_HA_MAX_MEMBERS];
	int			n = 0;
	int			i;

	for (i = 0; i < set->n; i++)
	{
		if ((set->members[i] & PGRAFT_HA_GONE) == 0)
			ids[n++] = Int32GetDatum((int32) set->members[i]);
	}
	return PointerGetDatum(construct_array(ids, n, INT4OID, sizeof(int32), true, TYPALIGN_INT));
}

/* One row for each data member. */
Datum
pgraft_sql_ha_member_list(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;
	PgraftMembers members;
	int			i;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	document = read_document();
	pgraft_read_members(&members);
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		bool		is_primary = member->id == document->primary;
		pid_t		sender = pgraft_ha_sender_of(member->id);
		char		name[RAFT_NAME_SIZE];
		PgraftRow	row;

		member_name(&members, member->id, name);
		pgraft_row_begin(&row);
		pgraft_row_int(&row, (int) member->id);
		pgraft_row_string(&row, name);
		pgraft_row_string(&row, member->host);
		pgraft_row_int(&row, (int) member->port);
		pgraft_row_string(&row, is_primary ? "primary" : "standby");
		pgraft_row_string(&row, is_primary ? pgraft_ha_phase_name(document->phase) :
						  pgraft_ha_member_state_name(member->state));
		pgraft_row_bool(&row, pgraft_ha_set_contains(&document->sync, member->id) ||
						pgraft_ha_set_contains(&document->next_sync, member->id));
		pgraft_row_int(&row, member->priority);
		pgraft_row_bool(&row, member->reported);
		if (member->reported)
		{
			pgraft_row_u64(&row, member->wal_epoch);
			pgraft_row_id(&row, member->timeline);
			pgraft_row_datum(&row, LSNGetDatum((XLogRecPtr) member->lsn));
		}
		else
		{
			pgraft_row_null(&row);
			pgraft_row_null(&row);
			pgraft_row_null(&row);
		}
		pgraft_row_bool(&row, member->delayed);
		if (sender != 0)
			pgraft_row_int(&row, (int) sender);
		else
			pgraft_row_null(&row);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

static void
member_name(const PgraftMembers *members, uint32 id, char *name)
{
	int			i;

	snprintf(name, RAFT_NAME_SIZE, "node%u", id);
	for (i = 0; i < members->n_members; i++)
	{
		if (members->members[i].member.id == id && members->members[i].member.name[0] != '\0')
			strlcpy(name, members->members[i].member.name, RAFT_NAME_SIZE);
	}
}

Datum
pgraft_sql_ha_history(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;
	int			i;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	document = read_document();
	for (i = 0; i < document->n_history; i++)
	{
		const PgraftHaEpoch *entry = &document->history[i];
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_u64(&row, entry->epoch);
		pgraft_row_string(&row, entry->reason);
		pgraft_row_id(&row, entry->old_primary);
		pgraft_row_id(&row, entry->new_primary);
		pgraft_row_bool(&row, entry->promoted);
		pgraft_row_timestamp(&row, timestamp_of_unix(entry->began_at));
		pgraft_row_timestamp(&row, timestamp_of_unix(entry->ended_at));
		if (entry->promoted && entry->duration > 0)
			pgraft_row_float(&row, (double) entry->duration / 1000.0);
		else
			pgraft_row_null(&row);
		pgraft_row_id(&row, entry->timeline);
		if (entry->promoted)
			pgraft_row_datum(&row, LSNGetDatum((XLogRecPtr) entry->fork_lsn));
		else
			pgraft_row_null(&row);
		/* that no WAL is known to be missing does not mean that none is */
		if (entry->lagged && entry->lag > 0)
			pgraft_row_u64(&row, entry->lag);
		else
			pgraft_row_null(&row);
		pgraft_row_string(&row, pgraft_ha_cause_name(entry->cause));
		pgraft_row_bool(&row, entry->lagged || strcmp(entry->reason, PGRAFT_HA_LOSS_ACCEPTED) == 0);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

static int64
unix_of_timestamp(TimestampTz moment)
{
	return moment + EPOCH_DIFFERENCE;
}

/* 0 stays 0: not known. */
static TimestampTz
timestamp_of_unix(int64 microseconds)
{
	if (microseconds == 0)
		return 0;
	return microseconds - EPOCH_DIFFERENCE;
}
