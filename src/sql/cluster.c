/*-------------------------------------------------------------------------
 *
 * cluster.c
 *	  SQL functions that make a cluster, change its members and show its leader.
 *
 * Called in backends.  A function that changes something sends a request to the worker,
 * which forwards it to the leader.  A function that only reads uses the status block in
 * shared memory.
 *
 * Membership is not transactional: ROLLBACK does not undo a change.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/cluster.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "pgraft/compat.h"
#include "pgraft/settings.h"
#include "pgraft/version.h"

#include "support.h"

/* A connection to a machine without power breaks within half of this time. */
#define RECOVER_MS 10000

PG_FUNCTION_INFO_V1(pgraft_sql_init);
PG_FUNCTION_INFO_V1(pgraft_sql_recover);
PG_FUNCTION_INFO_V1(pgraft_sql_add_node);
PG_FUNCTION_INFO_V1(pgraft_sql_remove_node);
PG_FUNCTION_INFO_V1(pgraft_sql_update_node);
PG_FUNCTION_INFO_V1(pgraft_sql_promote_learner);
PG_FUNCTION_INFO_V1(pgraft_sql_transfer_leadership);
PG_FUNCTION_INFO_V1(pgraft_sql_step_down);
PG_FUNCTION_INFO_V1(pgraft_sql_is_leader);
PG_FUNCTION_INFO_V1(pgraft_sql_get_leader);
PG_FUNCTION_INFO_V1(pgraft_sql_get_term);
PG_FUNCTION_INFO_V1(pgraft_sql_get_state);
PG_FUNCTION_INFO_V1(pgraft_sql_get_worker_state);
PG_FUNCTION_INFO_V1(pgraft_sql_get_version);
PG_FUNCTION_INFO_V1(pgraft_sql_get_cluster_status);
PG_FUNCTION_INFO_V1(pgraft_sql_get_nodes);
PG_FUNCTION_INFO_V1(pgraft_sql_wait_for_leader);
PG_FUNCTION_INFO_V1(pgraft_sql_wait_applied);

static PgraftCall request(PgraftRequestKind kind, uint64 argument,
						  const struct raft_member *member, const PgraftAuditRecord *record);
static PgraftAuditRecord *audit_member(const char *action, const struct raft_member *member);

/* ----------------------------------------------------------------
 * Changes
 * ----------------------------------------------------------------
 */

/* True when this call made the cluster, false when there was one already. */
Datum
pgraft_sql_init(PG_FUNCTION_ARGS)
{
	bool		anyway = pgraft_has_argument(fcinfo, 0) && PG_GETARG_BOOL(0);

	pgraft_require_role(fcinfo, "pgraft_admin");
	pgraft_require_may_change();
	PG_RETURN_BOOL(request(PGRAFT_REQUEST_INIT, anyway ? 1 : 0, NULL, NULL).flag != 0);
}

/* This member becomes a cluster of its own; what it has not is lost. */
Datum
pgraft_sql_recover(PG_FUNCTION_ARGS)
{
	PgraftCall	call;

	pgraft_require_role(fcinfo, "pgraft_admin");
	pgraft_require_may_change();
	memset(&call, 0, sizeof(call));
	call.kind = PGRAFT_REQUEST_RECOVER;
	call.timeout_ms = Max(pgraft_request_timeout, RECOVER_MS);
	call.record = pgraft_audit("recover", (uint32) pgraft_node_id, NULL);
	pgraft_call(&call);
	PG_RETURN_BOOL(true);
}

Datum
pgraft_sql_add_node(PG_FUNCTION_ARGS)
{
	struct raft_member member;

	pgraft_require_role(fcinfo, "pgraft_admin");
	pgraft_require_may_change();
	memset(&member, 0, sizeof(member));
	member.id = pgraft_argument_node_id(fcinfo, 0);
	pgraft_argument_address(fcinfo, 1, member.address);
	member.port = pgraft_argument_port(fcinfo, 2);
	member.role = pgraft_argument_role(fcinfo, 3);
	pgraft_argument_name(fcinfo, 4, member.name);

	(void) request(PGRAFT_REQUEST_ADD_MEMBER, member.id, &member, audit_member("add_member", &member));
	PG_RETURN_BOOL(true);
}

Datum
pgraft_sql_remove_node(PG_FUNCTION_ARGS)
{
	PgraftCall	call = {.kind = PGRAFT_REQUEST_REMOVE_MEMBER, .argument2 = pgraft_removal_flags()};

	pgraft_require_role(fcinfo, "pgraft_admin");
	pgraft_require_may_change();
	call.argument = pgraft_argument_node_id(fcinfo, 0);
	pgraft_require_no_refused_wal((uint32) call.argument);
	call.record = pgraft_audit("remove_member", (uint32) call.argument, pgraft_describe_removal());
	pgraft_call(&call);
	PG_RETURN_BOOL(true);
}

Datum
pgraft_sql_update_node(PG_FUNCTION_ARGS)
{
	struct raft_member member;

	pgraft_require_role(fcinfo, "pgraft_admin");
	pgraft_require_may_change();
	memset(&member, 0, sizeof(member));
	member.id = pgraft_argument_node_id(fcinfo, 0);
	pgraft_argument_address(fcinfo, 1, member.address);
	member.port = pgraft_argument_port(fcinfo, 2);
	pgraft_argument_name(fcinfo, 3, member.name);
	member.priority = -1;		/* keep */

	(void) request(PGRAFT_REQUEST_UPDATE_MEMBER, member.id, &member, audit_member("update_member", &member));
	PG_RETURN_BOOL(true);
}

Datum
pgraft_sql_promote_learner(PG_FUNCTION_ARGS)
{
	PgraftCall	call = {.kind = PGRAFT_REQUEST_PROMOTE_MEMBER, .argument2 = pgraft_removal_flags()};

	pgraft_require_role(fcinfo, "pgraft_admin");
	pgraft_require_may_change();
	call.argument = pgraft_argument_node_id(fcinfo, 0);
	call.record = pgraft_audit("promote_member", (uint32) call.argument, pgraft_describe_removal());
	pgraft_call(&call);
	PG_RETURN_BOOL(true);
}

/* Without a node id, to the voter that has the most of the log. */
Datum
pgraft_sql_transfer_leadership(PG_FUNCTION_ARGS)
{
	raft_id		target = 0;

	pgraft_require_role(fcinfo, "pgraft_admin");
	pgraft_require_may_change();
	if (pgraft_has_argument(fcinfo, 0))
		target = pgraft_argument_node_id(fcinfo, 0);
	(void) request(PGRAFT_REQUEST_TRANSFER, target, NULL, pgraft_audit("transfer_leadership", target, NULL));
	PG_RETURN_BOOL(true);
}

Datum
pgraft_sql_step_down(PG_FUNCTION_ARGS)
{
	pgraft_require_role(fcinfo, "pgraft_admin");
	pgraft_require_may_change();
	(void) request(PGRAFT_REQUEST_STEP_DOWN, 0, NULL, pgraft_audit("step_down", 0, NULL));
	PG_RETURN_BOOL(true);
}

/* Returns the audit record for a member that is added or updated. */
static PgraftAuditRecord *
audit_member(const char *action, const struct raft_member *member)
{
	const char *role = member->role != RAFT_ROLE_NONE ? psprintf("%s ", raft_role_name(member->role)) : "";
	PgraftAuditRecord *record = pgraft_audit(action, member->id, psprintf("%sat %s:%u", role, member->address, member->port));

	if (record != NULL && member->name[0] != '\0')
		record->texts[PGRAFT_AUDIT_MEMBER_NAME] = member->name;
	return record;
}

static PgraftCall
request(PgraftRequestKind kind, uint64 argument, const struct raft_member *member,
		const PgraftAuditRecord *record)
{
	PgraftCall	call;

	memset(&call, 0, sizeof(call));
	call.kind = kind;
	call.argument = argument;
	call.record = record;
	call.data = member;
	call.length = (member != NULL) ? sizeof(*member) : 0;
	pgraft_call(&call);
	return call;
}

/* ----------------------------------------------------------------
 * Inspection
 * ----------------------------------------------------------------
 */

Datum
pgraft_sql_is_leader(PG_FUNCTION_ARGS)
{
	(void) fcinfo;
	PG_RETURN_BOOL(pgraft_status_is_leader());
}

Datum
pgraft_sql_get_leader(PG_FUNCTION_ARGS)
{
	PgraftStatus status;

	(void) fcinfo;
	pgraft_require_preloaded();
	pgraft_read_status(&status);
	if (status.worker_state != PGRAFT_WORKER_RUNNING || status.raft.leader == 0)
		PG_RETURN_NULL();
	PG_RETURN_INT64(status.raft.leader);
}

Datum
pgraft_sql_get_term(PG_FUNCTION_ARGS)
{
	PgraftStatus status;

	(void) fcinfo;
	pgraft_require_preloaded();
	pgraft_read_status(&status);
	PG_RETURN_INT64((int64) status.raft.term);
}

/* The role in the election; of a worker that takes no part, its own state. */
static const char *
member_state(const PgraftStatus *status)
{
	if (status->worker_state == PGRAFT_WORKER_RUNNING)
		return raft_state_name(status->raft.state);
	return pgraft_worker_state_name(status->worker_state);
}

Datum
pgraft_sql_get_state(PG_FUNCTION_ARGS)
{
	PgraftStatus status;

	(void) fcinfo;
	pgraft_require_preloaded();
	pgraft_read_status(&status);
	PG_RETURN_TEXT_P(cstring_to_text(member_state(&status)));
}

Datum
pgraft_sql_get_worker_state(PG_FUNCTION_ARGS)
{
	PgraftStatus status;

	(void) fcinfo;
	pgraft_require_preloaded();
	pgraft_read_status(&status);
	PG_RETURN_TEXT_P(cstring_to_text(pgraft_worker_state_name(status.worker_state)));
}

/* Works without preloading, too: that is when one wants to know. */
Datum
pgraft_sql_get_version(PG_FUNCTION_ARGS)
{
	(void) fcinfo;
	PG_RETURN_TEXT_P(cstring_to_text(PGRAFT_VERSION));
}

Datum
pgraft_sql_get_cluster_status(PG_FUNCTION_ARGS)
{
	PgraftStatus status;
	PgraftRow	row;
	bool		running;

	pgraft_require_preloaded();
	pgraft_read_status(&status);
	running = (status.worker_state == PGRAFT_WORKER_RUNNING);

	pgraft_row_begin(&row);
	if (pgraft_node_id > 0)
		pgraft_row_int(&row, pgraft_node_id);
	else
		pgraft_row_null(&row);
	pgraft_row_u64(&row, status.raft.term);
	pgraft_row_id(&row, running ? status.raft.leader : 0);
	pgraft_row_string(&row, member_state(&status));
	pgraft_row_int(&row, status.num_nodes);
	pgraft_row_u64(&row, status.raft.messages_received);
	pgraft_row_u64(&row, status.raft.heartbeats_sent);
	pgraft_row_u64(&row, status.raft.elections_started);
	return pgraft_row_result(&row, fcinfo);
}

Datum
pgraft_sql_get_nodes(PG_FUNCTION_ARGS)
{
	PgraftStatus status;
	PgraftMembers members;
	int			i;

	pgraft_require_preloaded();
	pgraft_read_status(&status);
	pgraft_read_members(&members);
	InitMaterializedSRF(fcinfo, 0);

	for (i = 0; i < members.n_members; i++)
	{
		const struct raft_member *member = &members.members[i].member;
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_int(&row, (int) member->id);
		pgraft_row_string(&row, member->address);
		pgraft_row_int(&row, (int) member->port);
		pgraft_row_bool(&row, status.worker_state == PGRAFT_WORKER_RUNNING &&
						member->id == status.raft.leader);
		pgraft_row_string(&row, raft_role_name(member->role));
		pgraft_row_string(&row, member->name);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

/* ----------------------------------------------------------------
 * Waiting
 * ----------------------------------------------------------------
 */

/* NULL when no leader is known in time. */
Datum
pgraft_sql_wait_for_leader(PG_FUNCTION_ARGS)
{
	int			timeout_ms = pgraft_argument_timeout(fcinfo, 0);
	PgraftStatus status;

	pgraft_require_preloaded();
	if (!pgraft_wait_for_status(0, true, timeout_ms))
		PG_RETURN_NULL();
	pgraft_read_status(&status);

	/* it may have been lost again in between */
	if (status.raft.leader == 0)
		PG_RETURN_NULL();
	PG_RETURN_INT64(status.raft.leader);
}

/* False when this member has not applied the entry in time. */
Datum
pgraft_sql_wait_applied(PG_FUNCTION_ARGS)
{
	int			timeout_ms;
	int64		log_index;

	pgraft_argument_required(fcinfo, 0, "index");
	log_index = PG_GETARG_INT64(0);
	timeout_ms = pgraft_argument_timeout(fcinfo, 1);
	if (log_index < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must not be negative", "index")));
	pgraft_require_preloaded();
	PG_RETURN_BOOL(pgraft_wait_for_status((uint64) log_index, false, timeout_ms));
}
