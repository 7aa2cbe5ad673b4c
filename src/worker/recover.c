/*-------------------------------------------------------------------------
 *
 * recover.c
 *	  The way back after the loss of a majority: one member becomes a cluster of its
 *	  own, with what it has.
 *
 * Two entries are added to its log: a configuration that has this member alone, and a
 * revision well above all that the lost members can have given out.  The cluster gets
 * a new number first.  So members of the old one that turn up again are refused, and one of
 * the clusters stops (replaced.c).  A crash between the two steps leaves a member without a majority, as
 * before, and the command can be given again.
 *
 * A moved directory that nobody has found (moved.c) speaks to nobody before it has its new
 * number.  It may be a copy, which must not vote in the old cluster.
 *
 * What was in the log without a majority's confirmation becomes part of the store.
 *
 * A running primary that archives needs a new timeline, because the lost members may have archived a later
 * one.  So a further entry forces a failover to this member.
 *
 * A takeover (takeover.c) makes its cluster in the same way.  Its configuration keeps the other
 * members as learners, and its last entry has the command TAKEOVER.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/recover.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"

#include "pgraft/admission.h"
#include "pgraft/archive_files.h"
#include "pgraft/command.h"
#include "pgraft/epoch_kinds.h"
#include "pgraft/ha.h"
#include "pgraft/plain_messages.h"
#include "pgraft/request.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"
#include "pgraft/takeover.h"
#include "pgraft/version.h"

#include "internal.h"

/* Where the log ends */
typedef struct LogEnd
{
	raft_index	index;
	struct raft_hard_state hard_state;
} LogEnd;

static void recover_moved(PgraftNode *node, PgraftOperation *op);
static void carry_out(PgraftNode *node, PgraftOperation *op);
static raft_time time_to_listen(const PgraftOperation *op);
static bool believes_in_majority(PgraftNode *node, const struct raft_status *status);
static bool listens_longer(PgraftNode *node, const struct raft_status *status,
						   const PgraftOperation *op);
static bool can_elect(PgraftNode *node, raft_time heard_since);
static void change_configuration(struct raft_config *config, raft_id self, bool keeps_others);
static raft_u64 draw_cluster(raft_u64 own, uint32 steps);
static bool record_provisional(const PgraftNode *node, raft_u64 cluster_uid, PgraftError *error);
static bool append_beginning(PgraftNode *node, struct raft_config *config, uint32 steps, PgraftError *error);
static int	make_entries(const PgraftNode *node, struct raft_config *config, uint32 steps,
						 struct raft_entry *entries);
static struct raft_entry entry_of(const StringInfoData *buffer);
static int	record_snapshot(void *context, const struct raft_snapshot_meta *meta);
static int	record_log_start(void *context, raft_index index, raft_term term);
static int	record_hard_state(void *context, const struct raft_hard_state *state);
static int	record_entry(void *context, const struct raft_entry *entry);
static int	record_truncate(void *context, raft_index from);

/* Answered once this member leads its new cluster. */
void
pgraft_recover_step(PgraftNode *node, PgraftOperation *op)
{
	struct raft_status status;

	if (node->raft == NULL)
	{
		if (node->moved)
			recover_moved(node, op);
		else
			pgraft_operation_answer(node, op, PGRAFT_RESULT_NOT_INITIALIZED, node->failure);
		return;
	}
	raft_status(node->raft, &status);
	if (op->phase == PGRAFT_PHASE_LEADING)
	{
		if (status.leader == status.id && status.own_term_committed)
			pgraft_operation_answer(node, op, PGRAFT_RESULT_OK, NULL);
		return;
	}
	if (!pgraft_has_heard_majority(node, &status, op->started) && listens_longer(node, &status, op))
		return;
	if (pgraft_has_heard_majority(node, &status, op->started) || believes_in_majority(node, &status))
	{
		pgraft_operation_answer(node, op, PGRAFT_RESULT_NOT_ALONE, node->moved ?
								"This member's directory was moved or copied.  If those of the others were, too, \"pgraftctl accept\" on each lets them elect a leader." : NULL);
		return;
	}
	carry_out(node, op);
}

/* If the others come to this address meanwhile, the member opens its log and hears them. */
static void
recover_moved(PgraftNode *node, PgraftOperation *op)
{
	if (node->now - op->started < time_to_listen(op))
		return;
	pgraft_node_begin_moved(node);
	if (node->raft == NULL)
	{
		pgraft_operation_fail(node, op, node->failure);
		return;
	}
	carry_out(node, op);

	/* the directory is at home unless that has failed */
	if (node->moved && node->raft != NULL)
	{
		(void) pgraft_node_close(node);
		pgraft_node_begin(node);
	}
}

static void
carry_out(PgraftNode *node, PgraftOperation *op)
{
	PgraftError error;

	if (!pgraft_slot_set_proposed(pgraft_operation_slot(op)))
	{
		pgraft_operation_answer(node, op, PGRAFT_RESULT_UNKNOWN, NULL);
		return;
	}
	memset(&error, 0, sizeof(error));
	if (pgraft_make_cluster(node, 0, &error))
		op->phase = PGRAFT_PHASE_LEADING;
	else
	{
		pgraft_report(LOG, &error);
		pgraft_operation_answer(node, op, PGRAFT_RESULT_FAILED, error.message);
	}
}

bool
pgraft_has_heard_majority(PgraftNode *node, const struct raft_status *status, raft_time since)
{
	return (status->leader != 0 && status->leader != status->id && status->leader_contact > since) ||
		can_elect(node, since + 1);
}

/* This stays true for some seconds after the others have lost power. */
static bool
believes_in_majority(PgraftNode *node, const struct raft_status *status)
{
	return status->leader != 0 || can_elect(node, 0);
}

/*
 * This member may have started just now, or the others may have died just now.  Half of the
 * request's time is for finding out.
 */
static bool
listens_longer(PgraftNode *node, const struct raft_status *status, const PgraftOperation *op)
{
	raft_time	waited = node->now - op->started;

	return waited < time_to_listen(op) ||
		(waited < op->timeout / 2 && believes_in_majority(node, status));
}

static raft_time
time_to_listen(const PgraftOperation *op)
{
	return Min(op->timeout / 2, 2 * (raft_time) pgraft_election_timeout + PGRAFT_RECONNECT_MS);
}

/* Whether a majority of the voters is connected and has spoken, this member included. */
static bool
can_elect(PgraftNode *node, raft_time heard_since)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			votes[RAFT_MAX_MEMBERS];
	int			i;

	for (i = 0; i < config->n_members; i++)
	{
		raft_id		id = config->members[i].id;
		const PgraftPeerContact *contact = id != node->identity.node_id ? pgraft_contact(node, id) : NULL;

		votes[i] = contact == NULL || (contact->up && contact->last_frame >= heard_since) ?
			RAFT_VOTE_YES : RAFT_VOTE_NO;
	}
	return raft_vote_result(config, votes) == RAFT_VOTE_WON;
}

bool
pgraft_make_cluster(PgraftNode *node, uint32 steps, PgraftError *error)
{
	struct raft_config config = *raft_get_config(node->raft);
	PgraftIdentity identity = node->identity;

	if (raft_config_find(&config, identity.node_id) == NULL)
	{
		pgraft_error(error, PGRAFT_ERR_MISMATCH, "this server is not a member of its cluster");
		return false;
	}

	/*
	 * the lost members may have used more timelines
	 * (src/ha/archive_timelines.c)
	 */
	if (pgraft_ha_mode && steps == 0 && !pgraft_ha_try_create_file(pgraft_ha_path(PGRAFT_FILE_RECOVERED), ""))
	{
		pgraft_error(error, PGRAFT_ERR_IO, "could not create file \"%s\"", pgraft_ha_path(PGRAFT_FILE_RECOVERED));
		return false;
	}
	if (!pgraft_node_close(node))
	{
		pgraft_error(error, PGRAFT_ERR_IO, "the disk does not answer");
		return false;
	}
	identity.cluster_uid = draw_cluster(identity.cluster_uid, steps);
	identity.removed = false;
	identity.successor = 0;
	if ((steps == 0 && !record_provisional(node, identity.cluster_uid, error)) ||
		pgraft_storage_write_identity(&node->io, node->directory, &identity, error) != PGRAFT_OK ||
		!append_beginning(node, &config, steps, error))
	{
		pgraft_node_fail(node, error, "its new cluster could not be created");
		return false;
	}
	node->n_advertised = 0;
	node->n_newcomers = 0;
	pgraft_node_begin(node);
	if (node->raft == NULL)
	{
		pgraft_error(error, PGRAFT_ERR_IO, "%s", node->failure);
		return false;
	}
	ereport(LOG,
			(errmsg("pgraft member %u now forms a new cluster \"%s\", as an operator has requested",
					identity.node_id, identity.cluster_id),
			 steps == 0 ?
			 errdetail("Members of the old cluster are refused.  Data that this member did not have is lost.") :
			 errdetail("Its site takes over.  The other members stop and join it when they are reached.")));
	return true;
}

/* Returns the number of the new cluster.  That of a recovery must not look like a takeover's. */
static raft_u64
draw_cluster(raft_u64 own, uint32 steps)
{
	raft_u64	number;

	if (steps > 0)
		return pgraft_takeover_cluster(own, steps, pgraft_random_u64());
	do
		number = pgraft_admission_next_cluster(own, pgraft_random_u64());
	while (pgraft_is_takeover(number));
	return number;
}

static bool
record_provisional(const PgraftNode *node, raft_u64 cluster_uid, PgraftError *error)
{
	if (pgraft_provisional_record(node, cluster_uid))
		return true;
	pgraft_error(error, PGRAFT_ERR_IO, "could not create file \"%s\"", pgraft_ha_path(PGRAFT_FILE_PROVISIONAL));
	return false;
}

/* In one batch: all of it is there after a crash, or nothing. */
static bool
append_beginning(PgraftNode *node, struct raft_config *config, uint32 steps, PgraftError *error)
{
	struct raft_entry entries[4] = {0};
	struct raft_update update;
	PgraftRecovery recovery;
	PgraftStorage *storage;
	PgraftJob  *job = NULL;
	PgraftErrorCode code;
	LogEnd		end;

	if (steps > 0 && pgraft_ha_pauses_at("takeover"))
	{
		pgraft_error(error, PGRAFT_ERR_IO, "\"pgraft.developer_pause_at\" has interrupted the takeover");
		return false;
	}
	memset(&end, 0, sizeof(end));
	memset(&recovery, 0, sizeof(recovery));
	recovery.context = &end;
	recovery.snapshot = record_snapshot;
	recovery.log_start = record_log_start;
	recovery.hard_state = record_hard_state;
	recovery.entry = record_entry;
	recovery.truncate = record_truncate;
	if (pgraft_storage_open(&node->io, node->directory, &node->storage_options, &recovery,
							&node->identity, &storage, error) != PGRAFT_OK)
		return false;

	end.hard_state.term++;
	end.hard_state.vote = 0;
	config->index = end.index + 1;
	change_configuration(config, node->identity.node_id, steps > 0);

	memset(&update, 0, sizeof(update));
	update.must_sync = 1;
	update.hard_state_changed = 1;
	update.hard_state = end.hard_state;
	update.n_entries = make_entries(node, config, steps, entries);
	update.entries = entries;
	for (size_t i = 0; i < update.n_entries; i++)
	{
		entries[i].index = config->index + i;
		entries[i].term = end.hard_state.term;
	}
	code = pgraft_storage_prepare(storage, &update, &job, error);
	if (code == PGRAFT_OK)
	{
		code = pgraft_storage_execute(storage, job, error);
		pgraft_storage_complete(storage, job);
	}
	pgraft_storage_close(storage);
	for (size_t i = 0; i < update.n_entries; i++)
		pfree(unconstify(unsigned char *, entries[i].data));
	return code == PGRAFT_OK;
}

/* Fills the first entries of the new cluster, except for index and term.  Returns their number. */
static int
make_entries(const PgraftNode *node, struct raft_config *config, uint32 steps, struct raft_entry *entries)
{
	unsigned char *payload = palloc(RAFT_CONFIG_MAX_BYTES);
	PgraftStoreCommand recover = {.kind = PGRAFT_STORE_RECOVER};
	PgraftCommand command = {.kind = PGRAFT_COMMAND_FORMAT_VERSION, .expected = PGRAFT_MIN_FORMAT_VERSION};
	PgraftHaCommand promote = {.member = node->identity.node_id, .time = pgraft_unix_us()};
	PgraftKvStats stats;
	StringInfoData buffer;

	entries[0].type = RAFT_ENTRY_CONFIG;
	entries[0].data = payload;
	entries[0].length = raft_config_encode(config, payload, RAFT_CONFIG_MAX_BYTES);

	/* the log may be from an old release */
	initStringInfo(&buffer);
	pgraft_command_encode(&buffer, &command);
	entries[1] = entry_of(&buffer);

	pgraft_kv_get_stats(&stats);
	recover.number = stats.revision + (uint64) Max(steps, 1) * PGRAFT_REVISIONS_SKIPPED;
	command = pgraft_command_of_store(&recover);
	initStringInfo(&buffer);
	pgraft_command_encode(&buffer, &command);
	entries[2] = entry_of(&buffer);

	if (steps > 0)
	{
		promote.kind = PGRAFT_HA_TAKEOVER;
		promote.as.takeover.steps = steps;
		promote.as.takeover.incarnation = config->index;
	}
	else if (pgraft_ha_mode && XLogArchivingActive() && !RecoveryInProgress() &&
			 pgraft_ha_state_document()->primary == promote.member)
	{
		promote.kind = PGRAFT_HA_FORCE;
		promote.epoch = pgraft_ha_state_document()->epoch;
		pgraft_set_forced_kind(&promote.as.force, PGRAFT_EPOCH_FORCED, "");
	}
	else
		return 3;
	initStringInfo(&buffer);
	pgraft_ha_encode_entry(&buffer, &promote);
	entries[3] = entry_of(&buffer);
	return 4;
}

/* Returns an entry with the encoded command in `buffer`. */
static struct raft_entry
entry_of(const StringInfoData *buffer)
{
	struct raft_entry entry = {.type = RAFT_ENTRY_NORMAL};

	entry.data = (unsigned char *) buffer->data;
	entry.length = (size_t) buffer->len;
	return entry;
}

/* Makes `self` the only voter.  The others are dropped, or are added again as learners. */
static void
change_configuration(struct raft_config *config, raft_id self, bool keeps_others)
{
	int			n = 0;

	for (int i = 0; i < config->n_members; i++)
	{
		struct raft_member member = config->members[i];

		if (member.id == self)
			member.role = member.target_role = RAFT_VOTER;
		else if (!keeps_others || member.role == RAFT_ROLE_NONE)
			continue;
		else
		{
			member.role = RAFT_LEARNER;
			member.target_role = member.target_role == RAFT_WITNESS ? RAFT_WITNESS : RAFT_LEARNER;
			member.incarnation = config->index;
		}
		member.old_role = RAFT_ROLE_NONE;
		config->members[n++] = member;
	}
	config->n_members = n;
	config->joint = 0;
}

/* ----------------------------------------------------------------
 * Recovery of the log, which only looks for its end
 * ----------------------------------------------------------------
 */

static int
record_snapshot(void *context, const struct raft_snapshot_meta *meta)
{
	((LogEnd *) context)->index = meta->index;
	return 0;
}

static int
record_log_start(void *context, raft_index index, raft_term term)
{
	LogEnd	   *end = context;

	(void) term;
	end->index = Max(end->index, index);
	return 0;
}

static int
record_hard_state(void *context, const struct raft_hard_state *state)
{
	((LogEnd *) context)->hard_state = *state;
	return 0;
}

static int
record_entry(void *context, const struct raft_entry *entry)
{
	((LogEnd *) context)->index = entry->index;
	return 0;
}

static int
record_truncate(void *context, raft_index from)
{
	((LogEnd *) context)->index = from - 1;
	return 0;
}
