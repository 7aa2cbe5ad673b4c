/*-------------------------------------------------------------------------
 *
 * task.c
 *	  Requests that one member sends to another: to restart its server, to copy its data
 *	  again, or to say how far that is.
 *
 * Event loop only.  A backend on any member makes the request, and its worker sends it straight
 * to the member that it is about, by the connection that also carries the engine's
 * messages.  So the request needs no leader and no majority, and reaches a server that
 * takes no clients.  The request is a frame of kind PGRAFT_REQUEST_TASK whose argument is
 * a PgraftTaskKind, perhaps with PGRAFT_TASK_FORCE.
 *
 * The member answers whether it takes the task: at once, or for a restart or reinit when the policy has
 * decided on its turn (src/policy/tasks.c).  "pgraft ha" carries it out there
 * (src/ha/task.c).  Each request is sent once: a server that was restarted because of it
 * cannot know that the next one is the same.  Without an answer the outcome is unknown.
 *
 * The answer has the id of the task as its index.  The answer to PGRAFT_TASK_NONE has a
 * text: whether the server works as a member should, whether a setting waits for a
 * restart (both 0 or 1), and the last task as task.h describes it.  Its index is 1 while the server
 * starts or is about to be demoted.  The answer to PGRAFT_TASK_POSITION
 * has four numbers: the epoch and the end of the WAL, the last index of the consensus log, and
 * pgraft_last_replayed_commit().
 * Each is 0 if it is unknown.  The index of the answer to PGRAFT_TASK_TAKE_OVER is 1 if the member
 * accepts (takeover.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/task.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/twophase.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "utils/guc.h"

#include "pgraft/ha.h"
#include "pgraft/plain_messages.h"
#include "pgraft/positions.h"
#include "pgraft/settings.h"
#include "pgraft/walreceiver.h"

#include "internal.h"

#define ANSWER_MS 2000			/* that the member has to answer */
#define POLL_MS 5				/* for the decision on a local request */
#define ANNOUNCE_US (10 * USECS_PER_SEC)	/* for the cluster to learn of a
											 * change of maintenance */
#define CLOSE_BYTES (1024 * 1024)	/* a standby that lacks less follows
									 * closely */

/* A request of another member whose reply waits for the task's turn. */
typedef struct Requester
{
	raft_id		member;			/* 0 = none */
	raft_u64	request;
	uint64		task;
} Requester;

static bool needs_turn(uint64 wanted);
static void await_turn(PgraftNode *node, PgraftOperation *op);
static bool is_decided(PgraftResult *result, char *detail, size_t size);
static void explain_refusal(PgraftStopObstacle obstacle, char *detail, size_t size);
static bool has_turn(void);
static bool is_question(uint64 wanted);
static void give_up(PgraftNode *node, PgraftOperation *op);
static PgraftResult take_task(PgraftNode *node, raft_id from, uint64 wanted, uint64 *id,
							  char *detail, size_t size);
static bool is_in_transition(const PgraftHaLocal *local);
static const char *find_objection(int kind, bool force, bool is_primary, const PgraftHaLocal *local);
static void describe(const PgraftNode *node, const PgraftHaLocal *local, char *text, size_t size);
static bool awaits_announcement(const PgraftHaLocal *local);
static void describe_position(char *text, size_t size);
static bool works(const PgraftHaLocal *local);
static bool follows_closely(void);

static Requester requester;

/* argument: the member; argument2: the requested task. */
void
pgraft_task_step(PgraftNode *node, PgraftOperation *op)
{
	char		detail[PGRAFT_TASK_LINE_SIZE] = "";
	uint64		id = 0;

	if (op->phase == PGRAFT_PHASE_QUERIED && op->argument == node->identity.node_id)
		await_turn(node, op);
	else if (op->phase == PGRAFT_PHASE_QUERIED)
	{
		if (node->now >= op->retry_at)
			give_up(node, op);
	}
	else if (!is_question(op->argument2) && !pgraft_operation_set_proposed(op))
		return;					/* its backend has gone */
	else if (op->argument == node->identity.node_id)
	{
		PgraftResult result = take_task(node, node->identity.node_id, op->argument2, &id, detail,
										sizeof(detail));

		op->index = id;
		if (result == PGRAFT_RESULT_OK && needs_turn(op->argument2))
			await_turn(node, op);
		else
			pgraft_operation_answer(node, op, result, detail);
	}
	else if (raft_config_find(raft_get_config(node->raft), (raft_id) op->argument) == NULL)
		pgraft_operation_answer(node, op, PGRAFT_RESULT_UNKNOWN_MEMBER, NULL);
	else if (!pgraft_query_member(node, op, (raft_id) op->argument, op->argument2,
								  ANSWER_MS + (needs_turn(op->argument2) ? PGRAFT_TASK_TURN_MS : 0)))
		pgraft_operation_answer(node, op, PGRAFT_RESULT_AWAY, NULL);
}

/* Returns whether a request stops the server, and is not forced. */
static bool
needs_turn(uint64 wanted)
{
	return pgraft_task_stops_server(wanted);
}

/* Answers a request for this server once its task is decided. */
static void
await_turn(PgraftNode *node, PgraftOperation *op)
{
	char		detail[PGRAFT_TASK_LINE_SIZE] = "";
	PgraftResult result;

	op->phase = PGRAFT_PHASE_QUERIED;
	op->retry_at = node->now + POLL_MS;
	if (is_decided(&result, detail, sizeof(detail)))
		pgraft_operation_answer(node, op, result, detail);
}

/* Fills in the answer to the last task.  Returns false if that still waits for its turn. */
static bool
is_decided(PgraftResult *result, char *detail, size_t size)
{
	PgraftStopDecision decision = pgraft_read_stop_decision();

	/* a task that has had its turn, and is over, reports its own result */
	*result = PGRAFT_RESULT_OK;
	if (decision.answer == PGRAFT_STOP_CANCELLED && decision.obstacle != PGRAFT_OBSTACLE_RESTARTED)
	{
		*result = PGRAFT_RESULT_REFUSED;
		explain_refusal(decision.obstacle, detail, size);
	}
	return decision.answer != PGRAFT_STOP_WAIT;
}

/* Formats the reason of a refusal, and the way out if another member is the cause. */
static void
explain_refusal(PgraftStopObstacle obstacle, char *detail, size_t size)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();
	size_t		length = (size_t) snprintf(detail, size, "The reason is: %s.", pgraft_stop_obstacle_text(obstacle));

	if (obstacle == PGRAFT_OBSTACLE_REPLACEMENT && document->n_replacements > 0)
		snprintf(detail + length, size - length, "  Complete the join of member %u, or cancel it with \"pgraftctl remove %u\".",
				 document->replacements[0].id, document->replacements[0].id);
	for (int i = 0; obstacle == PGRAFT_OBSTACLE_OTHER_TURN && i < document->n_members; i++)
		if (document->members[i].id != (uint32) pgraft_node_id &&
			pgraft_ha_is_about_to_stop(&document->members[i]))
			snprintf(detail + length, size - length, "  Try again when member %u is back.", document->members[i].id);
}

/* Returns whether a request changes nothing. */
static bool
is_question(uint64 wanted)
{
	return wanted == PGRAFT_TASK_NONE || wanted == PGRAFT_TASK_POSITION;
}

/* The member did not answer in time, or its connection broke. */
static void
give_up(PgraftNode *node, PgraftOperation *op)
{
	pgraft_operation_answer(node, op, is_question(op->argument2) ? PGRAFT_RESULT_AWAY :
							PGRAFT_RESULT_UNKNOWN, NULL);
}

void
pgraft_task_answered(PgraftNode *node, PgraftOperation *op, const PgraftWireReply *reply,
					 const char *detail)
{
	op->index = reply->index;
	pgraft_operation_answer(node, op, (PgraftResult) reply->result, detail);
}

/* A request of another member. */
void
pgraft_task_requested(PgraftNode *node, raft_id from, const PgraftWireRequest *request)
{
	char		detail[PGRAFT_TASK_LINE_SIZE] = "";
	uint64		id = 0;
	PgraftResult result = take_task(node, from, request->argument, &id, detail, sizeof(detail));
	Requester	waiting = {from, request->request, id};

	if (result == PGRAFT_RESULT_OK && needs_turn(request->argument))
		requester = waiting;
	else
		pgraft_send_reply(node, from, request->request, result, id, detail);
}

void
pgraft_task_reply(PgraftNode *node)
{
	char		detail[PGRAFT_TASK_LINE_SIZE];
	PgraftResult result;

	if (requester.member == 0)
		return;
	detail[0] = '\0';
	if (!is_decided(&result, detail, sizeof(detail)))
		return;
	pgraft_send_reply(node, requester.member, requester.request, result, requester.task, detail);
	requester.member = 0;
}

void
pgraft_observe_task(PgraftPolicyServer *server)
{
	PgraftHaLocal local;

	server->task = pgraft_read_stop_request();
	server->works = false;
	if (!has_turn())
		return;
	pgraft_ha_read_local(&local);

	/*
	 * no other member waits because a transaction of the primary keeps
	 * sessions out
	 */
	server->works = works(&local) || local.problems.has[PGRAFT_CODE_NO_CONNECTIONS];
}

/* Returns whether the document has a turn for a task of this server. */
static bool
has_turn(void)
{
	const PgraftHaMember *own = pgraft_ha_known_member(pgraft_ha_state_document(), (uint32) pgraft_node_id);

	return own != NULL && own->task != PGRAFT_TASK_NONE;
}

/* ----------------------------------------------------------------
 * On the target member
 * ----------------------------------------------------------------
 */

static PgraftResult
take_task(PgraftNode *node, raft_id from, uint64 wanted, uint64 *id, char *detail, size_t size)
{
	int			kind = (int) (wanted & ~(uint64) PGRAFT_TASK_FORCE);
	PgraftHaLocal local;
	bool		is_primary;
	const char *objection;

	if (wanted == PGRAFT_TASK_POSITION)
	{
		describe_position(detail, size);
		return PGRAFT_RESULT_OK;
	}
	if (pgraft_ha_shared == NULL)
	{
		strlcpy(detail, "That server does not run in HA mode.", size);
		return PGRAFT_RESULT_REFUSED;
	}
	if (wanted == PGRAFT_TASK_TAKE_OVER)
		return pgraft_takeover_request(node, id, detail, size);
	pgraft_ha_read_local(&local);
	if (kind == PGRAFT_TASK_NONE)
	{
		describe(node, &local, detail, size);
		*id = is_in_transition(&local);
		return PGRAFT_RESULT_OK;
	}
	is_primary = pgraft_ha_state_document()->primary == (uint32) pgraft_node_id || !RecoveryInProgress();
	objection = find_objection(kind, (wanted & PGRAFT_TASK_FORCE) != 0, is_primary, &local);
	if (objection != NULL)
	{
		strlcpy(detail, objection, size);
		return PGRAFT_RESULT_REFUSED;
	}
	*id = (uint64) pgraft_unix_us();
	ereport(LOG,
			(errmsg("pgraft accepts a task for this server, which an administrator requested on member %u: %s",
					from, pgraft_task_kind_name(kind))));
	pg_atomic_write_u64(&pgraft_ha_shared->wanted_task,
						*id << 8 | (uint64) kind | (is_primary ? PGRAFT_WANTED_OF_PRIMARY : 0) |
						((wanted & PGRAFT_TASK_FORCE) != 0 ? PGRAFT_WANTED_BY_FORCE : 0));
	pgraft_ha_wake_executor();
	return PGRAFT_RESULT_OK;
}

/* Returns whether this server has just started, or is about to restart as a standby. */
static bool
is_in_transition(const PgraftHaLocal *local)
{
	return local->worker_pid == 0 || pgraft_awaits_document() ||
		(!RecoveryInProgress() && pgraft_ha_state_document()->primary != (uint32) pgraft_node_id);
}

/* NULL = none.  The requesting session has checked, too, but the cluster may have changed. */
static const char *
find_objection(int kind, bool force, bool is_primary, const PgraftHaLocal *local)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();

	if (kind < PGRAFT_TASK_RESTART || kind > PGRAFT_TASK_MAINTENANCE_OFF)
		return "That member runs an older release of pgraft, which cannot do this.";
	if (local->worker_pid == 0)
		return "The process \"pgraft ha\" is not running on that server.";
	if (pg_atomic_read_u64(&pgraft_ha_shared->wanted_task) != 0 || pgraft_read_stop_request().id != 0 ||
		pgraft_task_is_open(&local->task, pgraft_unix_us()))
		return "That server is still performing another task.";
	if (is_primary && kind != PGRAFT_TASK_MAINTENANCE_OFF && !(force && kind == PGRAFT_TASK_RESTART))
		return "That server is the primary.";
	if (kind == PGRAFT_TASK_REINIT && document->phase != PGRAFT_HA_STEADY)
		return "There is no primary whose data could be copied.";
	return NULL;
}

/*
 * Formats the answer to PGRAFT_TASK_NONE.  This worker reloads before each turn, so only the first answer
 * after a reload can be outdated.
 */
static void
describe(const PgraftNode *node, const PgraftHaLocal *local, char *text, size_t size)
{
	char		line[PGRAFT_TASK_LINE_SIZE];
	PgraftStopRequest request = pgraft_read_stop_request();
	PgraftTask	task = local->task;

	/* whoever waits for this server may need the turn next */
	bool		is_returning = request.id == 0 && has_turn();

	/* PostgreSQL notices that only at a reload (src/hooks/recovery_shmem.c) */
	bool		is_raised = max_prepared_xacts >
		strtol(GetConfigOptionResetString("max_prepared_transactions"), NULL, 10);

	if (request.id != 0 && request.id != task.id)
		task = (PgraftTask) {.id = request.id, .kind = request.kind};
	else if (pgraft_current_leader(node) != 0 && awaits_announcement(local))
		task.state = PGRAFT_TASK_BEGUN;
	pgraft_task_format(&task, line);
	snprintf(text, size, "%d %d %s", works(local) && !is_returning,
			 node->status.pending_restart || is_raised, line);
}

/*
 * Returns whether the last task has begun or ended the maintenance, and the document does not show that yet.
 * Until it does, a switchover would act on the old state.  The wait is limited, because a deposed primary
 * announces nothing.
 */
static bool
awaits_announcement(const PgraftHaLocal *local)
{
	const PgraftHaMember *own = pgraft_ha_known_member(pgraft_ha_state_document(), (uint32) pgraft_node_id);
	const PgraftTask *task = &local->task;

	if (task->kind < PGRAFT_TASK_MAINTENANCE_ON || task->state != PGRAFT_TASK_DONE)
		return false;
	return own != NULL && own->delayed != pgraft_ha_is_delayed(local) &&
		pgraft_unix_us() - (int64) task->id < ANNOUNCE_US;
}

static void
describe_position(char *text, size_t size)
{
	PgraftHaWalEnd end = {0};
	PgraftStatus status;

	if (pgraft_ha_shared != NULL)
	{
		PgraftHaLocal local;

		pgraft_ha_read_local(&local);
		end = pgraft_own_wal_end(&local);
	}
	pgraft_read_status(&status);
	snprintf(text, size, "%llu %llu %llu %lld", (unsigned long long) end.epoch, (unsigned long long) end.lsn,
			 (unsigned long long) status.raft.last_index, (long long) pgraft_last_replayed_commit());
}

/* Accepts writes as the primary, or queries as a standby that follows closely. */
static bool
works(const PgraftHaLocal *local)
{
	if (!RecoveryInProgress())
		return local->role == PGRAFT_HA_ROLE_PRIMARY && !pgraft_ha_fenced();
	return local->role == PGRAFT_HA_ROLE_STANDBY && HotStandbyActive() && follows_closely();
}

static bool
follows_closely(void)
{
	PgraftReceiver receiver = pgraft_read_receiver();

	/* after a restart, only missing WAL is sent (receiver.c) */
	XLogRecPtr	received = Max(receiver.flushed, GetXLogReplayRecPtr(NULL));

	/* one that must not follow yet is only connected */
	return receiver.is_streaming && receiver.upstream_end != InvalidXLogRecPtr &&
		pgraft_primary_wal_end(pgraft_ha_state_document()) < received + CLOSE_BYTES &&
		pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == pgraft_ha_state_document()->epoch;
}
