/*-------------------------------------------------------------------------
 *
 * task.c
 *	  SQL functions that restart the server of a member, give it a new copy of the primary's
 *	  data, begin and end its maintenance, and say how far that is.
 *
 * Called in backends of any member.  The request goes to the member itself
 * (src/worker/task.c), which answers once it has its turn, and carries it out afterwards.  That
 * member decides whether the cluster can spare it.  The plain cases are also refused here, where a
 * hint can be given.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/task.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fmgr.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "pgraft/ha.h"
#include "pgraft/remedies.h"
#include "pgraft/settings.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_restart_node);
PG_FUNCTION_INFO_V1(pgraft_sql_reinit_node);
PG_FUNCTION_INFO_V1(pgraft_sql_maintain_node);
PG_FUNCTION_INFO_V1(pgraft_sql_node_task);
PG_FUNCTION_INFO_V1(pgraft_sql_node_position);
PG_FUNCTION_INFO_V1(pgraft_sql_node_replay_timestamp);
PG_FUNCTION_INFO_V1(pgraft_sql_take_over);

static void require_ha(void);
static PgraftCall query_position(FunctionCallInfo fcinfo);
static PgraftHaDocument *require_data_member(uint32 id);
static void await_member(uint32 id);
static void require_other_votes(uint32 id);
static void require_other_copies(PgraftHaDocument *document, uint32 id);
static PgraftCall give_task(uint32 id, uint64 wanted, const PgraftAuditRecord *record);

static void
require_ha(void)
{
	pgraft_require_preloaded();
	pgraft_refuse_parallel();
	if (pgraft_ha_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this server does not run in HA mode"),
				 errhint("Set \"pgraft.mode\" to \"ha\" and restart the server.")));
}

/* ERROR for a member without a database that counts. */
static PgraftHaDocument *
require_data_member(uint32 id)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));

	pgraft_require_may_change();
	require_ha();
	pgraft_await_document();
	await_member(id);
	pgraft_ha_read_document(document);
	if (pgraft_ha_find_member(document, id) == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errmsg("member %u has no PostgreSQL server that can become the primary", id),
				 pgraft_errremedy(PGRAFT_REMEDY_SEE_STATUS),
				 errhint("See pg_stat_pgraft_ha_members.")));
	return document;
}

/*
 * Waits while a data member restarts, as the old primary does after a switchover.  A task is sent only once,
 * and would be refused or lost meanwhile.
 */
static void
await_member(uint32 id)
{
	PgraftCall	call = {
		.kind = PGRAFT_REQUEST_TASK, .argument = id, .argument2 = PGRAFT_TASK_NONE, .may_be_away = true
	};
	raft_time	began = pgraft_monotonic_ms();

	if (pgraft_ha_find_member(pgraft_copy_document(), id) == NULL)
		return;
	do
		pgraft_call(&call);
	while ((call.result == PGRAFT_RESULT_AWAY || call.index != 0) && pgraft_keep_polling(began));
}

/* The id of the task. */
Datum
pgraft_sql_restart_node(PG_FUNCTION_ARGS)
{
	uint32		id;
	bool		force = pgraft_has_argument(fcinfo, 1) && PG_GETARG_BOOL(1);
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	id = pgraft_argument_node_id(fcinfo, 0);
	document = require_data_member(id);
	if (document->primary == id && !force)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u is the primary and is not restarted", id),
				 errdetail("Its restart would interrupt all clients, and another member would become the primary unless the cluster is paused."),
				 pgraft_errremedy(PGRAFT_REMEDY_SWITCH_OVER_OR_FORCE),
				 errhint("Call pgraft_switchover() first, or use \"force\".  \"pgraftctl restart --rolling\" restarts all members, the primary last.")));
	if (!force)
		require_other_votes(id);
	PG_RETURN_INT64((int64) give_task(id, PGRAFT_TASK_RESTART | (force ? PGRAFT_TASK_FORCE : 0),
									  pgraft_audit("restart", id, force ? "forced" : NULL)).index);
}

Datum
pgraft_sql_reinit_node(PG_FUNCTION_ARGS)
{
	uint32		id;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	id = pgraft_argument_node_id(fcinfo, 0);
	document = require_data_member(id);
	if (document->primary == id)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u is the primary, and the other members are cloned from it", id),
				 pgraft_errremedy(PGRAFT_REMEDY_SWITCH_OVER),
				 errhint("Call pgraft_switchover() first.")));
	require_other_copies(document, id);
	require_other_votes(id);
	PG_RETURN_INT64((int64) give_task(id, PGRAFT_TASK_REINIT, pgraft_audit("reinit", id, NULL)).index);
}

Datum
pgraft_sql_maintain_node(PG_FUNCTION_ARGS)
{
	uint32		id;
	PgraftHaDocument *document;
	bool		begins;

	pgraft_require_role(fcinfo, "pgraft_admin");
	id = pgraft_argument_node_id(fcinfo, 0);
	document = require_data_member(id);
	pgraft_argument_required(fcinfo, 1, "maintenance");
	begins = PG_GETARG_BOOL(1);
	if (begins && document->primary == id)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u is the primary, and clients need it", id),
				 pgraft_errremedy(PGRAFT_REMEDY_SWITCH_OVER),
				 errhint("Call pgraft_switchover() first.")));
	PG_RETURN_INT64((int64) give_task(id, begins ? PGRAFT_TASK_MAINTENANCE_ON : PGRAFT_TASK_MAINTENANCE_OFF,
									  pgraft_audit(begins ? "maintenance_on" : "maintenance_off", id, NULL)).index);
}

/*
 * A member does not vote while its server is down.  In a complete cluster of two that cannot be
 * avoided, and a cluster without a majority has none to lose.
 */
static void
require_other_votes(uint32 id)
{
	PgraftStatus status;
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	bool		votes = false;
	int			present = 0;
	int			i;

	pgraft_read_status(&status);
	pgraft_read_members(members);
	for (i = 0; i < members->n_members; i++)
	{
		const PgraftMemberStatus *member = &members->members[i];

		if ((member->member.role != RAFT_VOTER && member->member.role != RAFT_WITNESS) ||
			!pgraft_member_answers(&status, member))
			continue;
		present++;
		votes = votes || member->member.id == id;
	}
	if (votes && present < status.num_voters && present == status.num_voters / 2 + 1)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u is needed for a majority", id),
				 errdetail("Only %d of %d voters answer.  No server would accept writes while member %u is down.",
						   present, status.num_voters, id),
				 pgraft_errremedy(PGRAFT_REMEDY_REPAIR_OTHERS),
				 errhint("Start or repair the other members first: see pg_stat_pgraft_members.")));
}

/* Without this member there must still be a primary, or be one, with every commit. */
static void
require_other_copies(PgraftHaDocument *document, uint32 id)
{
	PgraftStatus status;
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	uint32		others[RAFT_MAX_MEMBERS];
	bool		primary_answers = false;
	int			n = 0;
	int			i;

	pgraft_read_status(&status);
	pgraft_read_members(members);
	for (i = 0; i < members->n_members; i++)
	{
		const PgraftMemberStatus *member = &members->members[i];

		if (member->member.id == id || pgraft_ha_find_member(document, member->member.id) == NULL ||
			!pgraft_member_answers(&status, member))
			continue;
		others[n++] = member->member.id;
		primary_answers = primary_answers || member->member.id == document->primary;
	}
	if (document->phase != PGRAFT_HA_STEADY || !primary_answers || !pgraft_is_confirmed(&status))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the cluster has no primary whose data member %u could copy", id),
				 errdetail("Member %u may be the last one with every acknowledged transaction.", id),
				 pgraft_errremedy(PGRAFT_REMEDY_AWAIT_PRIMARY),
				 errhint("Wait until there is a primary: see pg_stat_pgraft_ha.")));
	if (pgraft_ha_spare_members(document, others, n) < 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the data of member %u is needed", id),
				 errdetail("Other members are missing.  If the primary were lost, member %u would be the last one with every acknowledged transaction.", id),
				 pgraft_errremedy(PGRAFT_REMEDY_REPAIR_OTHERS),
				 errhint("Start or repair the other members first: see pg_stat_pgraft_ha_members.")));
}

static PgraftCall
give_task(uint32 id, uint64 wanted, const PgraftAuditRecord *record)
{
	PgraftCall	call;

	memset(&call, 0, sizeof(call));
	call.kind = PGRAFT_REQUEST_TASK;
	call.argument = id;
	call.argument2 = wanted;
	call.record = record;
	if (pgraft_task_stops_server(wanted))
		call.timeout_ms = Max(pgraft_request_timeout, 2 * PGRAFT_TASK_TURN_MS);
	pgraft_call(&call);
	return call;
}

Datum
pgraft_sql_node_task(PG_FUNCTION_ARGS)
{
	uint32		id;
	PgraftCall	call;
	PgraftTask	task;
	PgraftRow	row;
	int			works = 0;
	int			pending = 0;
	int			begin = 0;

	pgraft_require_role(fcinfo, "pgraft_admin");
	id = pgraft_argument_node_id(fcinfo, 0);
	require_ha();
	call = give_task(id, PGRAFT_TASK_NONE, NULL);
	if (sscanf(call.detail, "%d %d %n", &works, &pending, &begin) != 2 || begin == 0 ||
		!pgraft_task_parse(&task, call.detail + begin))
		memset(&task, 0, sizeof(task));
	pgraft_row_begin(&row);
	pgraft_row_bool(&row, works != 0);
	pgraft_row_bool(&row, pending != 0);
	pgraft_row_id(&row, task.id);
	pgraft_row_string(&row, task.id != 0 ? pgraft_task_kind_name(task.kind) : NULL);
	pgraft_row_string(&row, task.id != 0 ? pgraft_task_state_name(task.state) : NULL);
	pgraft_row_string(&row, task.reason);
	return pgraft_row_result(&row, fcinfo);
}

/* Returns the answer to PGRAFT_TASK_POSITION of the member in the first argument. */
static PgraftCall
query_position(FunctionCallInfo fcinfo)
{
	uint32		id;

	pgraft_require_role(fcinfo, "pgraft_admin");
	id = pgraft_argument_node_id(fcinfo, 0);
	pgraft_require_preloaded();
	pgraft_refuse_parallel();
	return give_task(id, PGRAFT_TASK_POSITION, NULL);
}

Datum
pgraft_sql_node_replay_timestamp(PG_FUNCTION_ARGS)
{
	PgraftCall	call = query_position(fcinfo);
	long long	time;

	if (sscanf(call.detail, "%*s %*s %*s %lld", &time) != 1 || time <= 0)
		PG_RETURN_NULL();
	PG_RETURN_TIMESTAMPTZ(time);
}

Datum
pgraft_sql_node_position(PG_FUNCTION_ARGS)
{
	unsigned long long wal_epoch;
	unsigned long long lsn;
	unsigned long long last_index;
	PgraftCall	call = query_position(fcinfo);
	PgraftRow	row;

	if (sscanf(call.detail, "%llu %llu %llu", &wal_epoch, &lsn, &last_index) != 3)
		wal_epoch = lsn = last_index = 0;
	pgraft_row_begin(&row);
	pgraft_row_id(&row, wal_epoch);
	pgraft_row_lsn(&row, lsn);
	pgraft_row_id(&row, last_index);
	return pgraft_row_result(&row, fcinfo);
}

Datum
pgraft_sql_take_over(PG_FUNCTION_ARGS)
{
	PgraftAuditRecord *record;
	uint32		id;

	pgraft_require_role(fcinfo, "pgraft_admin");
	id = pgraft_argument_node_id(fcinfo, 0);
	require_ha();
	pgraft_require_may_change();
	record = pgraft_audit("take_over", id, NULL);
	if (record != NULL)
		record->is_takeover = true;
	PG_RETURN_BOOL(give_task(id, PGRAFT_TASK_TAKE_OVER, record).index != 0);
}
