/*-------------------------------------------------------------------------
 *
 * operations.c
 *	  The table of operations: requests on their way through the cluster.
 *
 * Event loop only.  The first entries belong to the slots of the request queue, one each.
 * The others belong to requests of other members, and to orphans.  Used entries are
 * listed densely, so a turn costs nothing for the unused ones; finishing an entry moves
 * the last of the list into its slot, hence loops that may finish entries run backwards.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "postmaster/interrupt.h"
#include "utils/memutils.h"

#include "pgraft/plain_messages.h"

#include "internal.h"

#define REMOTE_OPERATIONS 256	/* requests of other members in progress */
#define KEPT_ANSWERS 16

/* The final result of a change of members, or of the leader, that another member requested. */
typedef struct KeptAnswer
{
	raft_id		peer;
	raft_u64	request;
	PgraftResult result;
	raft_index	index;
	char		detail[256];
} KeptAnswer;

static void drop_operation(PgraftOperation *op);
static void queue_record(const PgraftOperation *op, PgraftResult result);
static void keep_answer(const PgraftOperation *op, PgraftResult result, const char *detail);

static KeptAnswer kept_answers[KEPT_ANSWERS];
static int	next_kept = 0;

/* operations[slot] for our own slots, then REMOTE_OPERATIONS more */
static PgraftOperation *operations = NULL;
static int	n_operations = 0;
static int *active = NULL;		/* numbers of used operations, dense */
static int	n_active = 0;

void
pgraft_service_begin(PgraftNode *node)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	uint32		generation = (uint32) pgraft_random_u64();
	int			i;

	n_operations = pgraft_shared->n_slots + REMOTE_OPERATIONS;
	operations = palloc0(sizeof(PgraftOperation) * n_operations);
	active = palloc(sizeof(int) * n_operations);

	/* other members may still know tokens of an earlier worker */
	for (i = 0; i < n_operations; i++)
		operations[i].generation = generation;
	n_active = 0;
	MemoryContextSwitchTo(old);
	node->boot_session = pgraft_random_u64() & ~(raft_u64) 0xffff;
	if (node->boot_session == 0)
		node->boot_session = 0x10000;
}

int
pgraft_operation_count(void)
{
	return n_active;
}

PgraftOperation *
pgraft_operation_active(int i)
{
	return &operations[active[i]];
}

PgraftOperation *
pgraft_operation_of_slot(int slot)
{
	return &operations[slot];
}

PgraftSlot *
pgraft_operation_slot(const PgraftOperation *op)
{
	return op->slot >= 0 ? &pgraft_shared->slots[op->slot] : NULL;
}

bool
pgraft_operation_is_remote(const PgraftOperation *op)
{
	return op->slot < 0 && !op->orphan;
}

bool
pgraft_operation_set_proposed(const PgraftOperation *op)
{
	return op->slot < 0 || pgraft_slot_set_proposed(pgraft_operation_slot(op));
}

void
pgraft_operation_clear_proposed(const PgraftOperation *op)
{
	if (op->slot >= 0 && op->attempts == 0 && !op->again)
		pgraft_slot_clear_proposed(pgraft_operation_slot(op));
}

void
pgraft_operation_count_commit(PgraftNode *node, const PgraftOperation *op)
{
	uint64		took = (uint64) (pgraft_boottime_us() - op->started_us);
	int			bucket = 0;

	while (bucket < PGRAFT_FSYNC_BUCKETS - 1 && took >= UINT64CONST(1) << (bucket + 5))
		bucket++;
	node->status.commits[bucket]++;
	node->status.commit_us += took;
}

bool
pgraft_is_leader_here(const PgraftNode *node)
{
	struct raft_status status;

	if (node->raft == NULL)
		return false;
	raft_status(node->raft, &status);
	return status.state == RAFT_LEADER;
}

raft_id
pgraft_current_leader(const PgraftNode *node)
{
	struct raft_status status;

	if (node->raft == NULL)
		return 0;
	raft_status(node->raft, &status);
	return status.leader;
}

PgraftOperation *
pgraft_operation_find_free(void)
{
	int			i;

	for (i = pgraft_shared->n_slots; i < n_operations; i++)
		if (!operations[i].used)
			break;
	if (i == n_operations)
		return NULL;
	return &operations[i];
}

void
pgraft_operation_begin(PgraftNode *node, PgraftOperation *op, int slot)
{
	uint32		generation = op->generation + 1;

	memset(op, 0, sizeof(*op));
	op->used = true;
	op->slot = slot;
	op->generation = generation;
	op->started = node->now;
	active[n_active++] = (int) (op - operations);
}

void
pgraft_operation_keep_record(PgraftOperation *op, const unsigned char *record, uint32 length)
{
	if (length > 0)
		op->record = memcpy(MemoryContextAlloc(TopMemoryContext, length), record, length);
	op->record_length = length;
}

bool
pgraft_operation_has_open_group(const PgraftOperation *op)
{
	return op->kind == PGRAFT_REQUEST_READ_BARRIER && op->slot >= 0 && op->read_group == 0;
}

bool
pgraft_operation_orphan(PgraftNode *node, PgraftOperation *op)
{
	PgraftOperation *orphan = pgraft_operation_find_free();
	uint32		generation;

	if (orphan == NULL)
		return false;
	pgraft_operation_begin(node, orphan, -1);
	generation = orphan->generation;
	*orphan = *op;
	orphan->generation = generation;
	orphan->slot = -1;
	orphan->orphan = true;
	orphan->old_token = pgraft_operation_token(op);
	op->changes = NULL;
	op->record = NULL;
	pgraft_operation_answer(node, op, PGRAFT_RESULT_UNKNOWN, NULL);
	ereport(LOG,
			(errmsg("pgraft continues a membership change although its client is no longer waiting")));
	return true;
}

static void
drop_operation(PgraftOperation *op)
{
	int			number = (int) (op - operations);
	int			i;

	op->used = false;
	if (op->changes != NULL)
		pfree(op->changes);
	op->changes = NULL;
	if (op->record != NULL)
		pfree(op->record);
	op->record = NULL;
	for (i = 0; i < n_active; i++)
	{
		if (active[i] == number)
		{
			active[i] = active[--n_active];
			return;
		}
	}
}

/*
 * The token has the number of the table's entry and of its use.  An orphan keeps the token of
 * before, by which the leader may know it.
 */
uint64
pgraft_operation_token(const PgraftOperation *op)
{
	if (op->orphan)
		return op->old_token;
	return ((uint64) op->generation << 32) | (uint32) (op - operations);
}

PgraftOperation *
pgraft_operation_of_token(uint64 token)
{
	uint32		number = (uint32) token;
	PgraftOperation *op;
	int			i;

	if (number >= (uint32) n_operations)
		return NULL;
	op = &operations[number];
	if (op->used && !op->orphan && op->generation == (uint32) (token >> 32))
		return op;
	for (i = 0; i < n_active; i++)
	{
		op = &operations[active[i]];
		if (op->orphan && op->old_token == token)
			return op;
	}
	return NULL;
}

void
pgraft_operation_answer(PgraftNode *node, PgraftOperation *op,
						PgraftResult result, const char *detail)
{
	PgraftSlot *slot = pgraft_operation_slot(op);

	/*
	 * a refusal says nothing about an attempt that was not answered, or that
	 * was applied
	 */
	if (slot != NULL && result != PGRAFT_RESULT_OK && pgraft_slot_proposed(slot) &&
		(op->phase == PGRAFT_PHASE_FORWARDED || op->phase == PGRAFT_PHASE_PROPOSED ||
		 (op->kind == PGRAFT_REQUEST_PROPOSE && (op->again || op->phase == PGRAFT_PHASE_APPLYING))))
		result = PGRAFT_RESULT_UNKNOWN;

	if (op->record != NULL)
		queue_record(op, result);
	if (op->orphan)
	{
		if (result == PGRAFT_RESULT_OK)
			ereport(LOG,
					(errmsg("pgraft completed the membership change whose client was no longer waiting")));
		else
			ereport(LOG,
					(errmsg("pgraft aborted the membership change whose client was no longer waiting"),
					 detail != NULL && detail[0] != '\0' ? errdetail("%s", detail) : 0));
	}
	else if (slot == NULL)
	{
		raft_index	index = op->index;

		/*
		 * an index tells the sender that it was begun, see
		 * pgraft_service_reply()
		 */
		if (result == PGRAFT_RESULT_NOT_LEADER && op->phase != PGRAFT_PHASE_WAITING)
			index = Max(index, 1);
		pgraft_send_reply(node, op->peer, op->request, result, index, detail);
		keep_answer(op, result, detail);
	}
	else
	{
		slot->result = result;
		if (slot->index == 0)
			slot->index = op->index;
		strlcpy(slot->detail, detail != NULL ? detail : "", sizeof(slot->detail));
		if (result != PGRAFT_RESULT_OK)
			node->status.proposals_failed++;
		if (pgraft_operation_has_open_group(op))
		{
			Assert(result != PGRAFT_RESULT_OK);
			op->read_group = pgraft_close_read_group(&op->n_other_reads);
		}
		if (result == PGRAFT_RESULT_OK)
			node->status.reads_linearizable += op->n_other_reads;
		if (op->read_group != 0)
			pgraft_end_read_group(op->read_group, result == PGRAFT_RESULT_OK);
		pgraft_slot_answer(slot);
	}
	drop_operation(op);
}

/* Puts the audit record into the outbox if the operation has changed something, or may have. */
static void
queue_record(const PgraftOperation *op, PgraftResult result)
{
	const PgraftSlot *slot = pgraft_operation_slot(op);
	bool		is_done;

	/* a command has a separate record only if it is a large KV_CAS */
	if (op->kind == PGRAFT_REQUEST_PROPOSE)
		is_done = result == PGRAFT_RESULT_OK && slot != NULL && slot->flag == PGRAFT_STORE_DONE;
	else if (op->kind == PGRAFT_REQUEST_TASK && op->argument2 == PGRAFT_TASK_TAKE_OVER)
		is_done = result == PGRAFT_RESULT_OK && op->index != 0;
	else
		is_done = result == PGRAFT_RESULT_OK || op->phase == PGRAFT_PHASE_APPLYING;
	if (is_done || (result == PGRAFT_RESULT_UNKNOWN && (op->phase != PGRAFT_PHASE_WAITING || op->again)))
		pgraft_outbox_add(op->record, op->record_length, is_done);
}

/*
 * A member repeats its request until it has the answer, and the two can cross.  Without the
 * kept answer, a change that its client knows as refused would begin again.
 */
static void
keep_answer(const PgraftOperation *op, PgraftResult result, const char *detail)
{
	KeptAnswer *kept = &kept_answers[next_kept];

	if (op->kind == PGRAFT_REQUEST_READ_BARRIER || result == PGRAFT_RESULT_NOT_LEADER ||
		result == PGRAFT_RESULT_BUSY)
		return;
	kept->peer = op->peer;
	kept->request = op->request;
	kept->result = result;
	kept->index = op->index;
	strlcpy(kept->detail, detail != NULL ? detail : "", sizeof(kept->detail));
	next_kept = (next_kept + 1) % KEPT_ANSWERS;
}

bool
pgraft_operation_repeat_answer(PgraftNode *node, raft_id peer, raft_u64 request)
{
	const KeptAnswer *kept;

	for (kept = kept_answers; kept < kept_answers + KEPT_ANSWERS; kept++)
		if (kept->peer == peer && kept->request == request)
		{
			pgraft_send_reply(node, peer, request, kept->result, kept->index, kept->detail);
			return true;
		}
	return false;
}

void
pgraft_operation_wait(PgraftNode *node, PgraftOperation *op, raft_time delay)
{
	op->phase = PGRAFT_PHASE_WAITING;
	op->retry_at = node->now + delay;
}

void
pgraft_service_fail_all(PgraftNode *node, const char *detail)
{
	while (n_active > 0)
	{
		pgraft_operation_fail(node, &operations[active[n_active - 1]], detail);
	}
}

void
pgraft_operation_fail(PgraftNode *node, PgraftOperation *op, const char *detail)
{
	PgraftSlot *slot = pgraft_operation_slot(op);
	PgraftResult result;

	if (pgraft_operation_is_remote(op))
		result = PGRAFT_RESULT_NOT_LEADER;	/* its sender retries with the
											 * next leader */
	else if (slot == NULL || pgraft_slot_proposed(slot) || pgraft_slot_abandoned(slot))
		result = PGRAFT_RESULT_UNKNOWN;
	else if (ShutdownRequestPending)
		result = PGRAFT_RESULT_SHUTDOWN;
	else
		result = PGRAFT_RESULT_FAILED;
	pgraft_operation_answer(node, op, result, detail);
}

PgraftResult
pgraft_result_of_raft(int error)
{
	switch (error)
	{
		case RAFT_OK:
			return PGRAFT_RESULT_OK;
		case RAFT_E_NOT_LEADER:
			return PGRAFT_RESULT_NOT_LEADER;
		case RAFT_E_BUSY:
		case RAFT_E_TRANSFERRING:
		case RAFT_E_NOT_READY:
			return PGRAFT_RESULT_BUSY;
		case RAFT_E_TOO_LARGE:
			return PGRAFT_RESULT_TOO_LARGE;
		case RAFT_E_INVALID:
			return PGRAFT_RESULT_INVALID;
		case RAFT_E_CHANGE_PENDING:
			return PGRAFT_RESULT_CHANGE_PENDING;
		case RAFT_E_UNKNOWN_MEMBER:
			return PGRAFT_RESULT_UNKNOWN_MEMBER;
		case RAFT_E_MEMBER_EXISTS:
			return PGRAFT_RESULT_MEMBER_EXISTS;
		case RAFT_E_LAST_VOTER:
			return PGRAFT_RESULT_LAST_VOTER;
		case RAFT_E_TOO_MANY_MEMBERS:
			return PGRAFT_RESULT_TOO_MANY;
		default:
			return PGRAFT_RESULT_FAILED;
	}
}
