/*-------------------------------------------------------------------------
 *
 * rollback.c
 *	  Hosts the exchange of marks (marks.h), and acts on a rollback or a conflict.
 *
 * A rollback is recorded before the member takes any entry, because a log that has partly caught up would
 * pass the next comparison.  The file "rolled_back" lasts until the log has caught up, and "pgraftctl accept"
 * changes it.  The file "old_wal" lasts until the server's WAL has (src/ha/catch_up.c).
 *
 * Event loop only.  Raises no errors, because it also runs in the network's callbacks.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/rollback.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"

#include "pgraft/ha.h"
#include "pgraft/member_formats.h"
#include "pgraft/plain_messages.h"
#include "pgraft/question.h"
#include "pgraft/settings.h"
#include "pgraft/state_file.h"

#include "internal.h"

#define RECHECK_MS 1000			/* for "pgraftctl accept" */

static PgraftMarksInput observe(PgraftNode *node);
static void send_mark(PgraftNode *node, raft_id peer);
static PgraftRollbackState read_state(const PgraftNode *node);
static void notice_rollback(PgraftNode *node, raft_id peer, const PgraftMark *seen);
static void end_rollback(PgraftNode *node);
static void stop_acting(void);
static void publish_findings(PgraftNode *node);

static raft_time check_at = 0;
static bool has_acted = false;	/* the server has had a current document */

static PgraftMarksInput
observe(PgraftNode *node)
{
	PgraftMarksInput input = {.now = node->now, .raft = node->raft};

	input.log.context = node;
	input.log.read_entries = pgraft_read_entries_callback;
	return input;
}

void
pgraft_rollback_begin(PgraftNode *node)
{
	PgraftMarksInput input = observe(node);

	pgraft_mark_file_open(node);
	(void) pgraft_marks_step(&node->marks, &input);
	node->marks.state = read_state(node);
	if (node->marks.state == PGRAFT_ROLLBACK_NOTICED)
		pgraft_marks_roll_back(&node->marks, node->raft);
}

/* Returns the state that the file "rolled_back" has for this membership. */
static PgraftRollbackState
read_state(const PgraftNode *node)
{
	return pgraft_parse_rollback(pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_ROLLED_BACK)),
								 node->identity.cluster_uid, node->identity.incarnation);
}

void
pgraft_rollback_check_accepted(PgraftNode *node)
{
	if (read_state(node) == PGRAFT_ROLLBACK_ACCEPTED)
		node->marks.state = PGRAFT_ROLLBACK_ACCEPTED;
}

void
pgraft_rollback_step(PgraftNode *node)
{
	PgraftMarksInput input = observe(node);

	has_acted |= pgraft_ha_is_caught_up();
	if (node->raft != NULL && !node->installing)
	{
		if (node->marks.state == PGRAFT_ROLLBACK_NOTICED && node->now >= check_at)
		{
			check_at = node->now + RECHECK_MS;
			pgraft_rollback_check_accepted(node);
		}
		if (pgraft_marks_step(&node->marks, &input))
			end_rollback(node);
		for (int i = 0; i < node->n_contacts; i++)
			send_mark(node, node->contacts[i].id);
		pgraft_mark_file_step(node);
	}
	publish_findings(node);
}

/* Sends a message to a peer, if it is connected and one is due. */
static void
send_mark(PgraftNode *node, raft_id peer)
{
	PgraftMarksInput input = observe(node);
	PgraftMarkMessage message;
	unsigned char bytes[PGRAFT_MARK_MESSAGE_BYTES];
	PgraftWireRequest request = {
		.request = PGRAFT_NO_QUESTION, .kind = PGRAFT_REQUEST_MARKS, .length = sizeof(bytes), .data = bytes
	};
	struct raft_status status;

	StaticAssertStmt(PGRAFT_REQUEST_MARKS == PGRAFT_MARKS_REQUEST, "admission.h has the number");
	if (!pgraft_contact(node, peer)->up || !pgraft_marks_message(&node->marks, &input, peer, &message))
		return;
	pgraft_mark_message_encode(&message, bytes);
	raft_status(node->raft, &status);
	request.argument = status.state == RAFT_LEADER;
	(void) pgraft_send_wire_request(node, peer, &request);
}

void
pgraft_rollback_reconnect(PgraftNode *node, raft_id peer)
{
	pgraft_marks_reconnect(&node->marks, node->raft, peer);
	send_mark(node, peer);
}

void
pgraft_rollback_receive(PgraftNode *node, const PgraftFrameHeader *header, const PgraftWireRequest *request)
{
	PgraftMarksInput input = observe(node);
	PgraftMarkMessage message;
	unsigned int learned;

	if (!pgraft_mark_message_decode(&message, request->data, request->length))
		return;
	learned = pgraft_marks_receive(&node->marks, &input, header->from, header->from_incarnation, &message);
	if (learned & PGRAFT_MARKS_NEW_CONFLICT)
	{
		ereport(LOG,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("pgraft members %u and %u have different histories", node->identity.node_id, header->from),
				 errdetail("A majority of the members was rolled back, and has continued from there.  The two sides ignore each other, and both keep their data."),
				 errhint("\"pgraftctl status\" says how to choose one of them.")));
		stop_acting();
	}
	if (learned & PGRAFT_MARKS_BEHIND)
		notice_rollback(node, header->from, &message.seen);
	if (node->raft == NULL)
		return;
	send_mark(node, header->from);
	if (learned & PGRAFT_MARKS_CLEARED)
	{
		raft_peer_found(node->raft, header->from);
		pgraft_service_peer_changed(node, header->from);
	}
}

/* Makes the member passive, unless an operator has just accepted its directory. */
static void
notice_rollback(PgraftNode *node, raft_id peer, const PgraftMark *seen)
{
	const PgraftIdentity *identity = &node->identity;
	struct raft_status status;
	PgraftError error = {0};

	node->marks.state = read_state(node);
	if (node->marks.state == PGRAFT_ROLLBACK_ACCEPTED)
		return;
	raft_status(node->raft, &status);
	ereport(LOG,
			(errmsg("pgraft member %u was rolled back, and takes no part in elections until it has caught up",
					identity->node_id),
			 errdetail("Member %u has seen it with term %lu and the committed entry %lu, but it has term %lu and has committed up to entry %lu.",
					   peer, seen->term, seen->index, status.term, status.commit_index)));
	pgraft_service_fail_all(node, "This member was rolled back to a snapshot.");
	if (!pgraft_distrust_wal(has_acted) ||
		!pgraft_ha_try_create_file(pgraft_ha_path(PGRAFT_FILE_ROLLED_BACK),
								   pgraft_format_rollback(identity->cluster_uid,
														  identity->incarnation, false)))
	{
		pgraft_error(&error, PGRAFT_ERR_IO, "could not record the rollback in directory \"%s\"", node->directory);
		pgraft_node_fail(node, &error, "it was rolled back");
		return;
	}
	pgraft_marks_roll_back(&node->marks, node->raft);
}

bool
pgraft_distrust_wal(bool has_forked)
{
	stop_acting();
	if (pgraft_ha_shared == NULL || pgraft_ha_file_exists(PGRAFT_FILE_WITNESS))
		return true;

	/* a server without that file ends its crash recovery as a primary */
	if (has_forked || !RecoveryInProgress() || access(STANDBY_SIGNAL_FILE, F_OK) != 0)
		pgraft_ha_replace_position(pgraft_ha_recorded_position(), true);
	pg_atomic_write_u32(&pgraft_ha_shared->has_old_wal, 1);
	pgraft_ha_wake_executor();
	return pgraft_ha_try_create_file(pgraft_ha_path(PGRAFT_FILE_OLD_WAL), "");
}

/* Closes the fence and the seal, until a leader has confirmed the document again. */
static void
stop_acting(void)
{
	pgraft_ha_restart_catch_up();
	if (pgraft_ha_shared == NULL)
		return;
	pgraft_ha_fence_now();
	pg_atomic_write_u64(&pgraft_ha_shared->open_epoch, 0);
	pg_memory_barrier();
	pgraft_ha_wake_executor();
}

/* Removes the record of the rollback.  If that fails, the next start only repeats the wait. */
static void
end_rollback(PgraftNode *node)
{
	PgraftError error = {0};

	if (!pgraft_remove_state_file(pgraft_ha_path(PGRAFT_FILE_ROLLED_BACK), &error))
		pgraft_report(LOG, &error);
	ereport(LOG,
			(errmsg("pgraft member %u has caught up with the consensus log", node->identity.node_id)));
}

/* Names a member that is catching up, and one with another history, for the health checks. */
static void
publish_findings(PgraftNode *node)
{
	PgraftStatus *status = &node->status;

	status->rolled_back = status->conflicts_with = 0;
	if (node->raft == NULL)
		return;
	for (int i = 0; i < node->marks.n_peers; i++)
	{
		const PgraftMarkPeer *peer = &node->marks.peers[i];

		if (pgraft_marks_conflict(&peer->record, node->raft))
			status->conflicts_with = peer->record.id;
		else if (peer->is_rolled_back && peer->has_answered)
			status->rolled_back = peer->record.id;
	}
	if (node->marks.state == PGRAFT_ROLLBACK_NOTICED)
		status->rolled_back = node->identity.node_id;
}
