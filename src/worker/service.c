/*-------------------------------------------------------------------------
 *
 * service.c
 *	  Takes requests out of the queue in shared memory and brings each to its
 *	  end: through this member's engine, or through the leader (forward.c).
 *
 * Event loop only; the table of operations is in operations.c.  Rules:
 *
 *	- A command is answered when it has been applied on the member whose
 *	  backend sent it, so that the next read there sees it.
 *	- Commands are stamped with (session, sequence) before they enter any log.
 *	  Whenever it is unclear whether an attempt reached the log, the same
 *	  command is sent again; the state machine applies it once.  So a change of
 *	  leader delays a command and does not fail it.
 *	- A slot is marked "proposed" before the first attempt that may have an
 *	  effect; that decides between "failed" and "unknown" when the backend
 *	  times out.  A slot whose backend has gone before begins nothing.
 *
 * Changes of membership and leadership are in members.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "internal.h"

#define RETRY_MS 20				/* refused for the moment: try again */
#define SWEEP_MS 100			/* looking for backends that went away */

static void accept_requests(PgraftNode *node);
static void sweep_abandoned(PgraftNode *node);
static bool leaves_something(const PgraftOperation *op);
static void step_operation(PgraftNode *node, PgraftOperation *op);
static void step_phase(PgraftNode *node, PgraftOperation *op);
static void step_waiting(PgraftNode *node, PgraftOperation *op);
static void step_init(PgraftNode *node, PgraftOperation *op);
static void step_snapshot(PgraftNode *node, PgraftOperation *op);
static void propose_waiting(PgraftNode *node);
static bool reserve_quota(PgraftNode *node, PgraftOperation *op, uint64 *quota);
static bool propose_batch(PgraftNode *node, int n);
static bool propose(PgraftNode *node, PgraftOperation **ops, int n);
static bool admit_batch(PgraftNode *node, PgraftOperation **ops, int n);
static void hold_back(PgraftNode *node, PgraftOperation **ops, int n);

static PgraftOperation *batch[PGRAFT_BATCH_MAX];
static struct raft_proposal proposals[PGRAFT_BATCH_MAX];
static uint64 reserved[PGRAFT_BATCH_MAX];
static raft_time next_sweep = 0;

/* ----------------------------------------------------------------
 * One turn
 * ----------------------------------------------------------------
 */

void
pgraft_service_propose(PgraftNode *node)
{
	accept_requests(node);
	if (node->now >= next_sweep)
	{
		sweep_abandoned(node);
		next_sweep = node->now + SWEEP_MS;
	}
	propose_waiting(node);
}

void
pgraft_service_step(PgraftNode *node)
{
	int			i;

	/* answering moves the last entry into the answered one's slot */
	for (i = pgraft_operation_count() - 1; i >= 0; i--)
		if (i < pgraft_operation_count())
			step_operation(node, pgraft_operation_active(i));
	pgraft_deliver_records(node);
	node->status.queue_depth = pgraft_operation_count();
}

raft_time
pgraft_service_deadline(PgraftNode *node)
{
	raft_time	deadline = node->now + 3600 * 1000;
	int			i;

	if (pgraft_operation_count() > 0)
		deadline = next_sweep;
	for (i = 0; i < pgraft_operation_count(); i++)
	{
		const PgraftOperation *op = pgraft_operation_active(i);

		if (op->retry_at > 0 && op->retry_at < deadline &&
			(op->phase == PGRAFT_PHASE_WAITING || op->phase == PGRAFT_PHASE_FORWARDED ||
			 op->phase == PGRAFT_PHASE_QUERIED))
			deadline = op->retry_at;
		if (pgraft_operation_has_open_group(op))
			deadline = Min(deadline, pgraft_read_group_deadline());

		/*
		 * a lone voter confirms a read in the step that requests it, after
		 * the answers
		 */
		if (op->phase == PGRAFT_PHASE_APPLYING && op->index <= node->status.raft.applied_index)
			deadline = node->now;
	}
	return deadline;
}

static void
accept_requests(PgraftNode *node)
{
	int			slots[64];
	int			n;
	int			i;

	while ((n = pgraft_queue_take(slots, lengthof(slots))) > 0)
	{
		for (i = 0; i < n; i++)
		{
			PgraftSlot *slot = &pgraft_shared->slots[slots[i]];
			PgraftOperation *op = pgraft_operation_of_slot(slots[i]);

			pgraft_operation_begin(node, op, slots[i]);
			op->kind = slot->kind;
			op->argument = slot->argument;
			op->argument2 = slot->argument2;
			op->timeout = (raft_time) slot->timeout_ms;
			pgraft_operation_keep_record(op, (const unsigned char *) pgraft_slot_payload(slot) + slot->length,
										 slot->record_length);
			if (op->kind == PGRAFT_REQUEST_PROPOSE)
			{
				op->started_us = pgraft_boottime_us();
				pgraft_command_stamp((unsigned char *) unconstify(void *, pgraft_slot_payload(slot)),
									 node->boot_session | (uint64) slots[i],
									 slot->sequence);
			}
			else if (op->kind == PGRAFT_REQUEST_ADD_MEMBER ||
					 op->kind == PGRAFT_REQUEST_UPDATE_MEMBER)
			{
				if (slot->length == sizeof(struct raft_member))
					memcpy(&op->member, pgraft_slot_payload(slot), sizeof(op->member));
				op->argument = op->member.id;
			}
			else if (op->kind == PGRAFT_REQUEST_CHANGE_MEMBERS)
				pgraft_changes_keep(op, pgraft_slot_payload(slot),
									(int) (slot->length / sizeof(struct raft_change)));
		}
	}
}

/*
 * An operation whose backend has gone ends here and nowhere else.  Attempts that find the
 * backend gone leave the operation as it is.
 */
static void
sweep_abandoned(PgraftNode *node)
{
	int			i;

	for (i = pgraft_operation_count() - 1; i >= 0; i--)
	{
		PgraftOperation *op = pgraft_operation_active(i);
		PgraftSlot *slot = pgraft_operation_slot(op);

		if (slot == NULL || !pgraft_slot_abandoned(slot))
			continue;
		if (leaves_something(op))
			(void) pgraft_operation_orphan(node, op);
		else
			pgraft_operation_answer(node, op, PGRAFT_RESULT_UNKNOWN, NULL);
	}
}

/*
 * Members that were added for a change must become what it wants, or be taken
 * out again, whether anybody waits for it or not, and whoever leads meanwhile.
 */
static bool
leaves_something(const PgraftOperation *op)
{
	return (op->kind == PGRAFT_REQUEST_ADD_MEMBER ||
			op->kind == PGRAFT_REQUEST_CHANGE_MEMBERS) &&
		op->phase != PGRAFT_PHASE_APPLYING &&
		(op->phase != PGRAFT_PHASE_WAITING || op->again);
}

static void
step_operation(PgraftNode *node, PgraftOperation *op)
{
	if (op->kind == PGRAFT_REQUEST_RECOVER && (node->state != PGRAFT_WORKER_FAILED || node->moved))
	{
		pgraft_recover_step(node, op);
		return;
	}
	if (node->state == PGRAFT_WORKER_FAILED)
	{
		pgraft_operation_fail(node, op, node->failure);
		return;
	}
	if (op->kind == PGRAFT_REQUEST_INIT)
	{
		step_init(node, op);
		return;
	}
	if (node->raft == NULL)
	{
		pgraft_operation_answer(node, op, PGRAFT_RESULT_NOT_INITIALIZED,
								pgraft_node_id == 0 ? "\"pgraft.node_id\" is not set." :
								node->failure);
		return;
	}
	if (node->identity.successor != 0 && op->kind != PGRAFT_REQUEST_LOG_READ &&
		op->kind != PGRAFT_REQUEST_TASK)
	{
		pgraft_operation_fail(node, op, "Another site has taken over.");
		return;
	}
	if (node->state == PGRAFT_WORKER_REMOVED && node->identity.successor == 0 &&
		op->kind != PGRAFT_REQUEST_LOG_READ)
	{
		if (op->phase == PGRAFT_PHASE_COMMITTING)
			op->index = raft_get_config(node->raft)->index;

		/* other members have not been removed; they retry with the new leader */
		pgraft_operation_answer(node, op,
								pgraft_is_own_removal(node, op) ? PGRAFT_RESULT_OK :
								pgraft_operation_is_remote(op) ? PGRAFT_RESULT_NOT_LEADER :
								PGRAFT_RESULT_REMOVED, NULL);
		return;
	}
	if (op->kind == PGRAFT_REQUEST_LAST_COMMIT)
		pgraft_last_commit_step(node, op);
	else
		step_phase(node, op);
}

static void
step_phase(PgraftNode *node, PgraftOperation *op)
{
	struct raft_status status;

	switch (op->phase)
	{
		case PGRAFT_PHASE_WAITING:
			if (node->now >= op->retry_at)
				step_waiting(node, op);
			break;
		case PGRAFT_PHASE_FORWARDED:
			if (node->now >= op->retry_at)
			{
				op->again = true;
				pgraft_operation_wait(node, op, 0);
				step_waiting(node, op);
			}
			break;
		case PGRAFT_PHASE_APPLYING:
			raft_status(node->raft, &status);
			if (status.applied_index >= op->index)
				pgraft_operation_answer(node, op, PGRAFT_RESULT_OK, NULL);
			break;
		case PGRAFT_PHASE_QUERIED:
			pgraft_task_step(node, op);
			break;
		case PGRAFT_PHASE_COMMITTING:
		case PGRAFT_PHASE_JOINING:
		case PGRAFT_PHASE_UNDOING:
		case PGRAFT_PHASE_MOVING:
			pgraft_member_step(node, op);
			break;
		default:
			break;				/* an event ends it */
	}
}

static void
step_waiting(PgraftNode *node, PgraftOperation *op)
{
	switch (op->kind)
	{
		case PGRAFT_REQUEST_LOG_READ:
			pgraft_log_read_step(node, op);
			return;
		case PGRAFT_REQUEST_SNAPSHOT:
			step_snapshot(node, op);
			return;
		case PGRAFT_REQUEST_TASK:
			pgraft_task_step(node, op);
			return;
		default:
			break;
	}
	if (pgraft_operation_has_open_group(op) && !pgraft_begin_read_group(node, op))
		return;
	if (op->kind != PGRAFT_REQUEST_READ_BARRIER && !pgraft_has_min_format_version())
	{
		op->retry_at = node->now + RETRY_MS;
		return;
	}
	if (pgraft_is_leader_here(node))
	{
		if (op->kind == PGRAFT_REQUEST_READ_BARRIER)
			pgraft_barrier_step(node, op);
		else if (op->kind != PGRAFT_REQUEST_PROPOSE)	/* see propose_waiting() */
			pgraft_member_step(node, op);
		return;
	}
	if (pgraft_operation_is_remote(op))
	{
		/* its sender knows the new leader as well as we do */
		pgraft_operation_answer(node, op, PGRAFT_RESULT_NOT_LEADER, NULL);
		return;
	}

	/*
	 * others could commit the command, but this member could not follow for
	 * long
	 */
	if (op->kind == PGRAFT_REQUEST_PROPOSE &&
		pgraft_node_admit_command(node) == PGRAFT_RESULT_NO_SPACE)
	{
		pgraft_operation_answer(node, op, PGRAFT_RESULT_NO_SPACE, NULL);
		return;
	}
	if (op->kind == PGRAFT_REQUEST_PROPOSE && !op->again)
	{
		PgraftSlot *slot = pgraft_operation_slot(op);
		PgraftResult result = pgraft_store_quota_check_own(pgraft_slot_payload(slot), slot->length);

		if (result != PGRAFT_RESULT_OK)
		{
			pgraft_operation_answer(node, op, result, NULL);
			return;
		}
	}
	if (!pgraft_forward(node, op))
		op->retry_at = node->now + RETRY_MS;
}

/* ----------------------------------------------------------------
 * Commands
 * ----------------------------------------------------------------
 */

/* The leader's own commands, as many as allowed in one proposal. */
static void
propose_waiting(PgraftNode *node)
{
	int			n = 0;
	int			i;

	if (node->raft == NULL || pgraft_operation_count() == 0 || !pgraft_is_leader_here(node) ||
		!pgraft_has_min_format_version())
		return;

	/* backwards, because some may be answered here */
	for (i = pgraft_operation_count() - 1; i >= 0; i--)
	{
		PgraftOperation *op = pgraft_operation_active(i);

		if (op->kind != PGRAFT_REQUEST_PROPOSE || op->slot < 0 ||
			op->phase != PGRAFT_PHASE_WAITING || node->now < op->retry_at ||
			!reserve_quota(node, op, &reserved[n]))
			continue;
		if (!pgraft_slot_set_proposed(pgraft_operation_slot(op)))
		{
			pgraft_store_quota_release(reserved[n]);
			continue;
		}
		batch[n++] = op;
		if (n == pgraft_batch_size)
		{
			if (!propose_batch(node, n))
				return;
			n = 0;
		}
	}
	if (n > 0)
		(void) propose_batch(node, n);
}

/* False when there is no space, or the command must wait; it is refused or held back then. */
static bool
reserve_quota(PgraftNode *node, PgraftOperation *op, uint64 *quota)
{
	PgraftSlot *slot = pgraft_operation_slot(op);
	PgraftResult result = pgraft_proposal_must_wait(node, pgraft_slot_payload(slot), slot->length) ?
		PGRAFT_RESULT_BUSY : pgraft_store_quota_reserve(node, pgraft_slot_payload(slot), slot->length, quota);

	if (result == PGRAFT_RESULT_OK)
		return true;
	if (result == PGRAFT_RESULT_BUSY)
		pgraft_operation_wait(node, op, 1);
	else
		pgraft_operation_answer(node, op, result, NULL);
	return false;
}

static bool
propose_batch(PgraftNode *node, int n)
{
	bool		go_on = propose(node, batch, n);
	int			i;

	for (i = 0; i < n; i++)
		if (batch[i]->phase != PGRAFT_PHASE_PROPOSED)
			pgraft_store_quota_release(reserved[i]);
	return go_on;
}

/* False when no more commands can be proposed now. */
static bool
propose(PgraftNode *node, PgraftOperation **ops, int n)
{
	raft_index	first;
	raft_term	term;
	int			result;
	int			i;

	if (!admit_batch(node, ops, n))
		return false;
	for (i = 0; i < n; i++)
	{
		PgraftSlot *slot = pgraft_operation_slot(ops[i]);

		proposals[i].length = slot->length;
		proposals[i].data = pgraft_slot_payload(slot);
	}
	result = raft_propose(node->raft, proposals, (size_t) n, &first, &term);
	if (result == RAFT_OK)
	{
		node->status.batches++;
		for (i = 0; i < n; i++)
		{
			ops[i]->phase = PGRAFT_PHASE_PROPOSED;
			ops[i]->index = first + (raft_index) i;
			ops[i]->term = term;
			ops[i]->attempts++;
			node->status.proposals++;
			node->status.proposal_bytes += proposals[i].length;
		}
		return true;
	}
	if (n > 1 && (result == RAFT_E_BUSY || result == RAFT_E_TOO_LARGE))
	{
		/* half of them may fit */
		if (propose(node, ops, n / 2))
			return propose(node, ops + n / 2, n - n / 2);
		hold_back(node, ops + n / 2, n - n / 2);
		return false;
	}
	if (result == RAFT_E_TOO_LARGE || result == RAFT_E_INVALID)
	{
		pgraft_operation_answer(node, ops[0], pgraft_result_of_raft(result), NULL);
		return true;
	}
	hold_back(node, ops, n);
	return false;
}

/* False when the disk takes no more; the commands are refused or held back then. */
static bool
admit_batch(PgraftNode *node, PgraftOperation **ops, int n)
{
	PgraftResult result = pgraft_node_admit_command(node);
	int			i;

	if (result == PGRAFT_RESULT_OK)
		return true;
	if (result == PGRAFT_RESULT_BUSY)
		hold_back(node, ops, n);
	else
		for (i = 0; i < n; i++)
			pgraft_operation_answer(node, ops[i], result, NULL);
	return false;
}

/* The commands were not proposed after all, and wait. */
static void
hold_back(PgraftNode *node, PgraftOperation **ops, int n)
{
	int			i;

	for (i = 0; i < n; i++)
	{
		if (ops[i]->attempts == 0)
			pgraft_slot_clear_proposed(pgraft_operation_slot(ops[i]));
		pgraft_operation_wait(node, ops[i], RETRY_MS);
	}
}

/* An entry was applied here: maybe the command of one of our backends. */
void
pgraft_service_applied(PgraftNode *node, const struct raft_entry *entry,
					   const PgraftApplyResult *result)
{
	PgraftCommand command;
	PgraftOperation *op;
	PgraftSlot *slot;
	uint32		number;

	if (entry->type != RAFT_ENTRY_NORMAL ||
		!pgraft_command_decode(entry->data, entry->length, &command))
		return;
	pgraft_store_quota_applied(&command);
	pgraft_outbox_applied(&command);
	if ((command.session & ~(uint64) 0xffff) != node->boot_session)
		return;
	number = (uint32) (command.session & 0xffff);
	if (number >= (uint32) pgraft_shared->n_slots)
		return;
	op = pgraft_operation_of_slot((int) number);
	slot = &pgraft_shared->slots[number];
	if (!op->used || op->kind != PGRAFT_REQUEST_PROPOSE || slot->sequence != command.sequence)
		return;
	node->status.proposals_committed++;
	pgraft_operation_count_commit(node, op);
	op->index = result->index;
	slot->index = result->index;
	slot->value = result->value;
	slot->flag = result->flag;

	/* answered when the status shows the new applied index */
	op->phase = PGRAFT_PHASE_APPLYING;
}

/* ----------------------------------------------------------------
 * Snapshots
 * ----------------------------------------------------------------
 */

static void
step_snapshot(PgraftNode *node, PgraftOperation *op)
{
	PgraftError error;
	raft_index	index;

	memset(&error, 0, sizeof(error));
	if (!pgraft_start_snapshot(node, &index, &error))
	{
		pgraft_operation_answer(node, op, error.code == PGRAFT_ERR_NO_SPACE ?
								PGRAFT_RESULT_NO_SPACE : PGRAFT_RESULT_FAILED,
								error.message);
		return;
	}
	op->index = index;
	op->phase = PGRAFT_PHASE_SNAPSHOT;
	if (node->snapshot == NULL && node->snapshot_job == NULL)
		pgraft_operation_answer(node, op, PGRAFT_RESULT_OK, NULL);
}

void
pgraft_service_snapshot_done(PgraftNode *node, raft_index index, const PgraftError *error)
{
	PgraftResult result = PGRAFT_RESULT_OK;
	int			i;

	if (error != NULL)
		result = error->code == PGRAFT_ERR_NO_SPACE ? PGRAFT_RESULT_NO_SPACE :
			PGRAFT_RESULT_FAILED;
	for (i = pgraft_operation_count() - 1; i >= 0; i--)
	{
		PgraftOperation *op = pgraft_operation_active(i);

		if (op->phase == PGRAFT_PHASE_SNAPSHOT && op->index <= index)
			pgraft_operation_answer(node, op, result,
									error != NULL ? error->message : NULL);
	}
}

/* ----------------------------------------------------------------
 * Making a cluster
 * ----------------------------------------------------------------
 */

static void
step_init(PgraftNode *node, PgraftOperation *op)
{
	struct raft_status status;
	PgraftError error;

	memset(&error, 0, sizeof(error));
	if (pgraft_node_id == 0)
	{
		pgraft_operation_answer(node, op, PGRAFT_RESULT_NOT_INITIALIZED,
								"\"pgraft.node_id\" is not set.");
		return;
	}
	if (node->net == NULL)
	{
		pgraft_operation_answer(node, op, PGRAFT_RESULT_NOT_LISTENING, node->failure);
		return;
	}
	if (node->raft == NULL && node->lost && op->argument == 0)
	{
		pgraft_operation_answer(node, op, PGRAFT_RESULT_LOST, node->failure);
		return;
	}
	if (node->raft == NULL && (pgraft_initial_cluster[0] == '\0' || pgraft_node_id == 1))
	{
		if (!pgraft_slot_set_proposed(pgraft_operation_slot(op)))
		{
			pgraft_operation_answer(node, op, PGRAFT_RESULT_UNKNOWN, NULL);
			return;
		}
		if (!pgraft_node_bootstrap(node, &error))
		{
			if (error.code != PGRAFT_ERR_NO_SPACE)
				pgraft_report(LOG, &error);
			pgraft_operation_answer(node, op,
									node->state == PGRAFT_WORKER_FAILED ? PGRAFT_RESULT_UNKNOWN :
									error.code == PGRAFT_ERR_CONFIG ? PGRAFT_RESULT_INVALID :
									error.code == PGRAFT_ERR_NO_SPACE ?
									PGRAFT_RESULT_NO_SPACE : PGRAFT_RESULT_FAILED,
									error.message);
			return;
		}
		pgraft_operation_slot(op)->flag = 1;
		raft_tick(node->raft, node->now);
	}
	if (node->raft == NULL)
		return;					/* the first of pgraft.initial_cluster invites
								 * us */
	if (op->phase != PGRAFT_PHASE_LEADING)
	{
		op->phase = PGRAFT_PHASE_LEADING;
		return;
	}
	raft_status(node->raft, &status);
	if (status.leader != 0 && (status.leader != status.id || status.own_term_committed))
		pgraft_operation_answer(node, op, PGRAFT_RESULT_OK, NULL);
}
