/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  Declarations shared by the files of the Raft engine, and private to src/raft.
 *
 *		lifecycle.c		creation, recovery, destruction
 *		raft.c			clock, inputs, dispatch of messages
 *		status.c		status queries
 *		update.c		assembly of struct raft_update, durability bookkeeping
 *		election.c		PreVote, votes, terms
 *		term.c			which higher terms a member accepts
 *		replication.c	AppendEntries and heartbeats, both sides
 *		progress.c		what a leader knows of each follower
 *		membership.c	when the configuration changes, and the effects
 *		confchange.c	applying a change to a configuration
 *		config.c		configurations: wire form, lookup, comparison
 *		quorum.c		majorities of simple and joint configurations
 *		snapshot.c		snapshots in chunks, both sides; compaction
 *		read.c			ReadIndex and leases
 *		transfer.c		leadership transfer
 *		durable.c		what is not durable yet; a stalled disk
 *		commit.c		the commit rule
 *		follower.c		the transition to follower; the election timer
 *		support.c		assertions, random numbers, tracing, queues
 *		log.c			terms of the whole log, cache of its end
 *		invariants.c	what must hold between two events
 *		names.c			names of enum values
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_RAFT_INTERNAL_H
#define PGRAFT_RAFT_INTERNAL_H

#include "pgraft/raft.h"

#define RAFT_NEVER ((raft_time) 3600000)	/* "far away", added to now */
#define RAFT_MAX_NUMBER (ULONG_MAX / 4) /* terms and indexes from outside */
#define RAFT_ROUND_HISTORY 64	/* rounds whose send time is remembered */
#define RAFT_MAX_PENDING_READS 4096
#define RAFT_APPLY_ENTRIES 1024 /* per update */
#define RAFT_SEND_ENTRIES 4096	/* descriptors for the messages of one update */
#define RAFT_GENERATED_MESSAGES 64	/* payload messages of one update */

#define RAFT_ASSERT(raft, condition) \
	((condition) ? (void) 0 : raft_assertion_failed((raft), #condition, __FILE__, __LINE__))

/* ----------------------------------------------------------------
 * log.c
 *
 * The log as a whole is (base_index, last].  Terms are kept for all of it, as
 * runs of equal terms; payloads only for the cached end.  Nothing is allocated
 * per entry.
 * ----------------------------------------------------------------
 */
struct raft_term_run
{
	raft_index	first;
	raft_term	term;
};

struct raft_cache_slot
{
	size_t		offset;			/* of the payload in the byte ring */
	size_t		length;
	int			type;
};

struct raft_log
{
	const struct raft_allocator *allocator;
	const struct raft_callbacks *callbacks;
	raft_index	base_index;		/* the entry before the first one; 0 = none */
	raft_term	base_term;
	raft_index	last;			/* = base_index when empty */

	struct raft_term_run *runs; /* ascending; a run reaches to the next one */
	size_t		n_runs;
	size_t		runs_size;

	/* cached entries are (last - n_cached, last] */
	struct raft_cache_slot *slots;	/* ring by index % n_slots */
	size_t		n_slots;
	size_t		n_cached;
	unsigned char *bytes;		/* ring; one payload never wraps around its
								 * end */
	size_t		n_bytes;
	unsigned char *old_bytes;	/* the ring before it grew, or NULL */
	size_t		bytes_used;		/* payload bytes of cached entries */
	raft_index	evictable;		/* entries <= this may leave the cache */
};

/* Initializes an empty log with a cache of cache_bytes.  Returns RAFT_OK or RAFT_E_NOMEM. */
int			raft_log_init(struct raft_log *log, const struct raft_allocator *allocator,
						  const struct raft_callbacks *callbacks, size_t cache_bytes);

/* Frees the log's memory. */
void		raft_log_free(struct raft_log *log);

/* Empties the log: it begins after (index, term). */
void		raft_log_reset(struct raft_log *log, raft_index index, raft_term term);

/*
 * Appends a copy of an entry, whose index must be last + 1 and whose term must not be below the
 * last one.  Evicts cached entries as needed.  Returns RAFT_E_BUSY if too few can be evicted,
 * RAFT_E_TOO_LARGE if the entry could never fit, or RAFT_E_NOMEM.  Nothing changes unless it
 * returns RAFT_OK.
 */
int			raft_log_append(struct raft_log *log, const struct raft_entry *entry);

/* Enlarges the cache for entries of that length, if necessary.  Returns RAFT_OK or RAFT_E_NOMEM. */
int			raft_log_reserve(struct raft_log *log, size_t length);

/* Returns whether n_entries with a total payload of n_bytes would fit into the cache now. */
int			raft_log_has_space(const struct raft_log *log, size_t n_entries, size_t n_bytes);

/* Records during recovery that entry last + 1 is on disk, without caching it.  Returns a result code. */
int			raft_log_restore(struct raft_log *log, raft_index index, raft_term term);

/* Drops entries >= from; base_index < from <= last + 1. */
void		raft_log_truncate(struct raft_log *log, raft_index from);

/* Forgets entries <= index; base_index <= index <= last.  The new base keeps
 * its term. */
void		raft_log_compact(struct raft_log *log, raft_index index);

/*
 * Sets *term to the term of an entry, or of base_index itself.  Returns RAFT_E_COMPACTED or
 * RAFT_E_UNAVAILABLE for an index before or after the log.
 */
int			raft_log_term(const struct raft_log *log, raft_index index, raft_term *term);

/* Returns the term of the last entry, or base_term if the log is empty. */
raft_term	raft_log_last_term(const struct raft_log *log);

/*
 * Returns the greatest index <= `index` (which may lie outside the log) whose term is <= `term`,
 * but at least base_index.  Both leader and follower use it for the conflict hint.
 */
raft_index	raft_log_find_at_most(const struct raft_log *log, raft_index index,
								  raft_term term);

/*
 * Reads entries from `first` on: at most max_entries and, after the first one, at most max_bytes.
 * They all come from the cache or all through read_entries(), as *from_cache indicates.  Payloads
 * from the cache stay valid until the next append, truncation or reset.  Returns the callback's
 * error, if any.
 */
int			raft_log_read(const struct raft_log *log, raft_index first, size_t max_entries,
						  size_t max_bytes, struct raft_entry *entries, size_t *n_read,
						  int *from_cache);

/* ----------------------------------------------------------------
 * config.c
 * ----------------------------------------------------------------
 */

/* Returns whether the member votes, in either half of a joint configuration. */
int			raft_config_is_voter(const struct raft_config *config, raft_id id);

/* Returns the member's index in config->members, or -1. */
int			raft_config_position(const struct raft_config *config, raft_id id);

/* Returns the number of voters and witnesses in the incoming half of the configuration. */
int			raft_config_count_voters(const struct raft_config *config);

/* Roles that vote. */
#define RAFT_ROLE_VOTES(role) ((role) == RAFT_VOTER || (role) == RAFT_WITNESS)

/* ----------------------------------------------------------------
 * The engine
 * ----------------------------------------------------------------
 */
struct raft_inflight
{
	raft_index	last;			/* last entry of the message */
	size_t		bytes;
};

struct raft_peer
{
	raft_id		id;				/* position = position in config->members */
	raft_u64	incarnation;
	int			connected;		/* boolean: not reported lost */
	int			vote;			/* enum raft_vote of the running (pre)election */

	/* leader only, of this term */
	int			progress;		/* enum raft_progress_state */
	raft_index	match;
	raft_index	next;
	raft_index	sent_commit;	/* greatest commit index sent */
	int			probe_sent;
	int			append_due;		/* boolean: send even an empty one */
	raft_time	last_contact;	/* any answer */
	raft_time	fall_back_due;	/* no return to probing before then; see
								 * append_rejected() */
	raft_u64	acked_round;
	raft_u64	match_round;	/* when this round began, */
	raft_index	match_then;		/* this was known to be on its disk */
	raft_index	round_target;	/* see raft_progress_round() */
	raft_time	round_begun;
	int			short_rounds;	/* in a row */
	struct raft_inflight *inflight; /* ring */
	size_t		inflight_first;
	size_t		inflight_count;
	size_t		inflight_bytes;

	/* snapshot transfer: see snapshot.c */
	raft_index	snapshot_index;
	raft_u64	snapshot_total;
	raft_u64	snapshot_offset;	/* the follower has what is before it */
	raft_u64	snapshot_next;	/* >= snapshot_offset: the next byte to send */
	int			chunk_window;	/* chunks that may be in flight */
	int			chunk_inflight; /* boolean: an answer is awaited */
	int			chunk_resync;	/* boolean: sent again, no answer since */
	raft_time	chunk_heard;	/* last answer, or start of the wait for one */
	raft_time	chunk_timeout;	/* resend after this long without an answer */
	raft_time	chunk_due;		/* not before */
	raft_u64	sample_end;		/* end of the chunk that is timed; 0 = none is */
	raft_time	sample_sent;
	raft_time	transfer_begun;
	raft_time	transfer_moved; /* when the follower last made progress */
	raft_time	keep_log_until; /* what it still needs after a transfer */
};

struct raft_message_queue
{
	struct raft_message *messages;
	size_t		count;
	size_t		size;
};

/* A batch that the host is writing. */
struct raft_epoch
{
	raft_u64	epoch;
	raft_index	last;			/* what it makes durable, cut by truncations */
	raft_time	begun;			/* handed to the host */
	int			must_sync;
};

struct raft_pending_read
{
	raft_u64	token;
	raft_index	index;
	raft_u64	round;
};

struct raft
{
	struct raft_params params;
	struct raft_allocator allocator;
	struct raft_callbacks callbacks;
	raft_u64	random_state;
	raft_time	now;
	int			started;
	int			restore_skips;	/* boolean: see raft_restore_entry() */

	/* persistent */
	raft_term	term;
	raft_id		vote;
	struct raft_log log;
	struct raft_snapshot_meta snapshot;

	/* volatile */
	int			state;
	raft_id		leader;
	raft_index	commit;
	raft_index	applied;
	raft_index	apply_handed;	/* handed to the host, >= applied */
	int			apply_held;		/* boolean: see raft_hold_apply() */
	int			removed;
	struct raft_config config;	/* in force */
	struct raft_config previous;	/* in force again if config is truncated */
	int			has_previous;
	struct raft_config applied_config;	/* of the state machine */
	struct raft_peer peers[RAFT_MAX_MEMBERS];	/* parallel to config.members */
	struct raft_inflight *inflight_block;	/* backs peers[].inflight */

	/* time */
	raft_time	election_deadline;
	raft_time	started_at;
	raft_time	leader_contact;
	raft_time	campaign_started;
	int			vain_elections; /* own elections since there was a leader */
	int			hint_active;	/* boolean: leader's process is gone */
	raft_id		hint_leader;
	raft_time	hint_until;
	int			campaign_flags; /* RAFT_FLAG_* of the running campaign */
	raft_time	heartbeat_due;
	raft_time	upkeep_due;		/* unlike heartbeats, not postponed by reads */

	/* the limit of terms (term.c) */
	raft_time	date;
	raft_time	date_set_at;
	raft_term	term_reached;	/* the limit grows from here without a date */
	raft_time	term_reached_at;

	/* leader */
	raft_index	term_start;		/* own first entry of this term */
	size_t		uncommitted_bytes;
	raft_id		transfer_target;
	raft_time	transfer_deadline;
	int			transfer_sent;
	int			lease_void;		/* boolean: TIMEOUT_NOW was sent in this term */
	raft_time	stall_retry_at; /* no transfer for a stalled disk before then */
	int			leave_when_sent;	/* boolean: removed, steps down after
									 * sending */
	raft_u64	round;			/* heartbeat rounds of this leadership */
	int			round_due;		/* boolean: a read waits for a new round */
	struct
	{
		raft_u64	round;
		raft_time	sent;
	}			round_sent[RAFT_ROUND_HISTORY];
	struct raft_pending_read *reads;
	size_t		n_reads;

	/* durability (update.c) */
	raft_u64	next_epoch;
	raft_index	written;		/* entries <= this were handed to the host */
	raft_index	durable;
	raft_index	truncate_from;	/* to be handed over; 0 = none */
	int			hard_state_dirty;	/* term or vote */
	int			commit_dirty;
	int			self_vote_waiting;	/* boolean: not handed over yet */
	raft_u64	self_vote_epoch;	/* 0 = none */
	struct raft_epoch *epochs;	/* ring */
	size_t		epochs_size;
	size_t		epochs_first;
	size_t		epochs_count;
	raft_u64	hard_state_epoch;	/* last one with term or vote; durable
									 * when not in the ring any more */

	/* incoming snapshot */
	raft_index	incoming_index;
	raft_term	incoming_term;
	raft_term	incoming_leader_term;	/* the sender's term */
	raft_u64	incoming_offset;
	raft_u64	incoming_total;
	struct raft_snapshot_chunk chunk;	/* for the next update */
	int			chunk_ready;
	unsigned char *chunk_buffer;
	size_t		chunk_buffer_size;
	struct raft_snapshot_meta install_meta;
	int			install_ready;
	int			install_keeps_log;

	/* for the host */
	struct raft_message_queue now_queue;
	struct raft_message_queue after_queue;
	struct raft_message_queue out;	/* of the update that the host has */
	struct raft_message_queue out_after;
	struct raft_entry *send_entries;	/* RAFT_SEND_ENTRIES */
	size_t		n_send_entries;
	struct raft_entry *write_entries;	/* log.n_slots */
	struct raft_entry *apply_entries;	/* RAFT_APPLY_ENTRIES */
	unsigned char *send_arena;	/* payloads that came through read_entries() */
	size_t		send_arena_size;
	int			send_arena_used;	/* boolean: in this update */
	unsigned char *apply_arena;
	size_t		apply_arena_size;
	struct raft_snapshot_meta sending;	/* that followers get; index 0 = none */
	struct raft_read_result *read_results;
	size_t		n_read_results;
	unsigned int notices;
	struct raft_message lost_message;	/* absorbs a message that cannot be
										 * queued */

	/* counters */
	raft_u64	elections_started;
	raft_u64	prevotes_started;
	raft_u64	messages_received;
	raft_u64	messages_ignored;
	raft_u64	heartbeats_sent;
	raft_u64	stall_transfers;
};

/* support.c */

/* Reports a failed assertion to the host, and aborts. */
void		raft_assertion_failed(const struct raft *raft, const char *condition,
								  const char *file, int line);

/* Returns a deterministic pseudo-random number in [0, below), or 0 if `below` is 0. */
raft_u64	raft_random(struct raft *raft, raft_u64 below);

/* Passes the line "<event> <a> <b>" to the host's trace callback, if there is one. */
void		raft_trace(struct raft *raft, const char *event, raft_u64 a, raft_u64 b);

/* Returns the state kept for a member of the configuration, or NULL. */
struct raft_peer *raft_find_peer(struct raft *raft, raft_id id);

/* Returns this member's entry in the configuration, or NULL if this incarnation has none. */
const struct raft_member *raft_self(const struct raft *raft);

/* Ensures that the queue has space for one more message.  Returns RAFT_OK or RAFT_E_NOMEM. */
int			raft_queue_reserve(struct raft *raft, struct raft_message_queue *queue);

/*
 * Queues a message without payload, with its term, ids and incarnations set, and returns it for the
 * caller to complete.  If memory runs out, the message is dropped, which Raft tolerates.
 */
struct raft_message *raft_queue(struct raft *raft, struct raft_message_queue *queue,
								int type, raft_id to, raft_u64 to_incarnation);

/* Queues and returns a reply to `request`.  It is sent after the next batch, on which it may depend. */
struct raft_message *raft_answer(struct raft *raft, const struct raft_message *request,
								 int type);

/* Appends an entry to the leader's log.  Returns the result of raft_log_append(). */
int			raft_leader_append(struct raft *raft, int type, size_t length, const unsigned char *data);

/* election.c */

/* Becomes a precandidate and requests PreVotes, without changing the term. */
void		raft_start_prevote(struct raft *raft);

/* Becomes a candidate in the next term.  Its vote requests are sent once its own vote is durable. */
void		raft_start_election(struct raft *raft, int flags);

/* Counts the candidate's own vote, which has become durable. */
void		raft_count_self_vote(struct raft *raft);

/* Grants or refuses a PreVote request. */
void		raft_handle_prevote(struct raft *raft, const struct raft_message *message);

/* Grants or refuses a vote request of the current term. */
void		raft_handle_vote(struct raft *raft, const struct raft_message *message);

/* Counts the reply to a vote or PreVote request. */
void		raft_handle_vote_reply(struct raft *raft, const struct raft_message *message);

/* Returns whether a vote must be refused because a leader is still active, or may still hold a lease. */
int			raft_must_refuse_vote(const struct raft *raft, const struct raft_message *message);

/* Returns whether this member may start an election now. */
int			raft_may_campaign(const struct raft *raft);

/* Starts an election at once, if the message comes from the current leader and this member may campaign. */
void		raft_handle_timeout_now(struct raft *raft, const struct raft_message *message);

/* follower.c */

/* Draws a new random deadline after which this member campaigns. */
void		raft_reset_election_deadline(struct raft *raft);

/* Clears the state of a leadership transfer. */
void		raft_transfer_end(struct raft *raft);

/* Becomes a follower of `leader` (0 = unknown) in `term`.  A higher term clears the vote. */
void		raft_become_follower(struct raft *raft, raft_term term, raft_id leader);

/* Records a message from the leader: follows it, and resets the election deadline. */
void		raft_leader_contact(struct raft *raft, raft_id leader);

/* term.c */

/* Updates the point from which the limit on terms grows while the date is unknown. */
void		raft_record_term(struct raft *raft);

/* Returns whether `term` is within the limit on terms. */
int			raft_term_is_possible(const struct raft *raft, raft_term term);

/* Returns whether a message with a higher term is accepted. */
int			raft_believes_term(const struct raft *raft, const struct raft_message *message);

/* replication.c */

/* Starts a new heartbeat round, and queues a heartbeat for every other member. */
void		raft_broadcast_heartbeat(struct raft *raft);

/*
 * Handle AppendEntries, heartbeats and their replies.  Return RAFT_OK, or an error such as
 * RAFT_E_INVALID.
 */
int			raft_handle_append(struct raft *raft, const struct raft_message *message);
int			raft_handle_append_reply(struct raft *raft, const struct raft_message *message);
int			raft_handle_heartbeat(struct raft *raft, const struct raft_message *message);
int			raft_handle_heartbeat_reply(struct raft *raft, const struct raft_message *message);

/* Does the leader's periodic work: CheckQuorum, transfers, promotion of learners, and heartbeats. */
void		raft_leader_tick(struct raft *raft);

/* On the leader: queues the AppendEntries messages that are due for connected followers. */
void		raft_generate_appends(struct raft *raft);

/* commit.c */

/*
 * On the leader: commits up to the index that a quorum has on disk, if that entry is of the current
 * term.
 */
void		raft_maybe_commit(struct raft *raft);

/* Raises the commit index to `index`, if that is greater. */
void		raft_set_commit(struct raft *raft, raft_index index);

/* progress.c */

/* Resets what the leader knows of a follower, and starts probing at the end of the log. */
void		raft_progress_reset(struct raft *raft, struct raft_peer *peer);

/* Switch a follower to the state PROBE, REPLICATE or SNAPSHOT, and forget its messages in flight. */
void		raft_progress_probe(struct raft_peer *peer, raft_index next);
void		raft_progress_replicate(struct raft_peer *peer);
void		raft_progress_snapshot(struct raft *raft, struct raft_peer *peer, raft_index index);

/* Starts the follower's next replication round if it has completed one, and counts short rounds. */
void		raft_progress_round(struct raft *raft, struct raft_peer *peer);

/* Returns whether the follower completed its last round quickly, and is still making progress. */
int			raft_keeps_up(const struct raft *raft, const struct raft_peer *peer);

/* Returns whether the follower's window of unacknowledged messages or bytes is full. */
int			raft_inflight_full(const struct raft *raft, const struct raft_peer *peer);

/* Records a message in flight that ends with entry `last`.  The window must not be full. */
void		raft_inflight_add(struct raft *raft, struct raft_peer *peer, raft_index last, size_t bytes);

/* Removes the messages in flight that end at or before `up_to`. */
void		raft_inflight_free(struct raft *raft, struct raft_peer *peer, raft_index up_to);

/* Removes the oldest message in flight, if any. */
void		raft_inflight_free_first(struct raft *raft, struct raft_peer *peer);

/* Restarts a snapshot transfer at `offset`, with a window of one chunk. */
void		raft_snapshot_go_back(struct raft_peer *peer, raft_u64 offset);

/* Returns the latest time since which a majority has been heard from. */
raft_time	raft_quorum_contact(const struct raft *raft);

/* membership.c */

/* Puts a newly appended configuration in force, and keeps the previous one in case of a truncation. */
void		raft_adopt_config(struct raft *raft, const struct raft_config *config);

/* Restores the previous configuration if the truncation has removed the current one. */
void		raft_revert_config(struct raft *raft, raft_index truncated_from);

/* Puts a configuration in force, and rebuilds peers[] for it.  Known members keep their state. */
void		raft_install_config(struct raft *raft, const struct raft_config *config);

/*
 * On the leader, once the configuration is committed: leaves a joint configuration, or prepares to
 * step down if the leader is no longer a voter.
 */
void		raft_config_committed_event(struct raft *raft);

/* Promotes at most one learner that is meant to vote and has kept up for two rounds. */
void		raft_promote_learners(struct raft *raft);

/* Ends this membership if the message is recent and the removal is newer than this incarnation. */
void		raft_handle_removed(struct raft *raft, const struct raft_message *message);

/* Ends this membership if the committed configuration shows its removal.  A leader is exempt. */
void		raft_check_own_membership(struct raft *raft);

/* snapshot.c */

/* Handle a snapshot chunk and the reply to one.  Return RAFT_OK, or an error such as RAFT_E_INVALID. */
int			raft_handle_snapshot(struct raft *raft, const struct raft_message *message);
int			raft_handle_snapshot_reply(struct raft *raft, const struct raft_message *message);

/* Repeats unanswered chunks within T, for a follower that answers heartbeats again. */
void		raft_snapshot_silence_ended(const struct raft *raft, struct raft_peer *peer);

/* On the leader: queues at most one snapshot chunk that is due. */
void		raft_generate_snapshot(struct raft *raft);

/* Returns when the next snapshot chunk is due, or now + RAFT_NEVER. */
raft_time	raft_snapshot_deadline(const struct raft *raft);

/* Starts sending a snapshot to a follower: the one that others are receiving, or else the newest. */
void		raft_snapshot_begin_transfer(struct raft *raft, struct raft_peer *peer);

/* read.c */

/* Fails all pending reads with RAFT_E_NOT_LEADER. */
void		raft_fail_reads(struct raft *raft);

/* Completes the pending reads whose heartbeat round a quorum has answered. */
void		raft_release_reads(struct raft *raft);

/* Starts a new heartbeat round, and records its time. */
void		raft_record_round(struct raft *raft);

/* Returns the end of the leader's lease, or 0 if it has none. */
raft_time	raft_lease_until(const struct raft *raft);

/* transfer.c */

/* Sends TIMEOUT_NOW if `peer` is the target of the transfer and has the whole log. */
void		raft_transfer_progress(struct raft *raft, struct raft_peer *peer);

/* If this leader is a witness, starts a transfer as soon as another member keeps up. */
void		raft_witness_hands_over(struct raft *raft);

/* Starts a transfer to the best target, if that one keeps up.  Returns whether it did. */
int			raft_transfer_to_ready(struct raft *raft);

/* Starts a leadership transfer if the leader's disk is stalled and another member keeps up. */
void		raft_stalled_leader_hands_over(struct raft *raft);

/* durable.c */

/* Returns when the oldest batch that awaits a flush was handed to the host, or 0 if there is none. */
raft_time	raft_disk_waiting_since(const struct raft *raft);

/* Returns whether a flush has been pending for longer than the election timeout. */
int			raft_disk_is_stalled(const struct raft *raft);

/* Adjusts the durability bookkeeping after the log was truncated at `from`. */
void		raft_forget_undurable(struct raft *raft, raft_index from);

/* Returns whether the current term or vote is not yet durable. */
int			raft_state_undurable(const struct raft *raft);

#endif							/* PGRAFT_RAFT_INTERNAL_H */
