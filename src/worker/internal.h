/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the consensus worker share among themselves.
 *
 * Rules
 *	- One process, one thread (besides those of flush.h), one event loop.  Nothing on the
 *	  loop waits for a write, another member or a session.
 *	- This process alone writes the status, the key-value store and the cluster document in
 *	  shared memory, and raises the fence.
 *	- Callbacks of the network raise no errors.  An error elsewhere ends the process, which
 *	  starts again from what is on disk.
 *	- Raft's rules are in src/raft, the choice of a primary is in src/document, and when to
 *	  replace one is in src/policy.
 *
 * README.md says what each file does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_WORKER_INTERNAL_H
#define PGRAFT_WORKER_INTERNAL_H

#include <pthread.h>

#include "pgraft/admission.h"
#include "pgraft/command.h"
#include "pgraft/flush.h"
#include "pgraft/ha.h"
#include "pgraft/held.h"
#include "pgraft/log_size.h"
#include "pgraft/marks.h"
#include "pgraft/net.h"
#include "pgraft/policy.h"
#include "pgraft/raft.h"
#include "pgraft/removal.h"
#include "pgraft/request.h"
#include "pgraft/state_machine.h"
#include "pgraft/storage.h"
#include "pgraft/succession.h"
#include "pgraft/version.h"

#define PGRAFT_RECONNECT_MS 1000	/* between two attempts to reach a member */
#define PGRAFT_OPEN_RETRY_MS 1000	/* while there is no space to open the log */

/* ----------------------------------------------------------------
 * The member
 * ----------------------------------------------------------------
 */
typedef enum PgraftReleaseState
{
	PGRAFT_RELEASE_UNKNOWN = 0,
	PGRAFT_RELEASE_FITS,
	PGRAFT_RELEASE_TOO_OLD		/* it cannot read the minimum format version */
} PgraftReleaseState;

typedef struct PgraftPeerContact
{
	raft_id		id;
	raft_time	last_frame;		/* 0 = never */
	raft_time	last_up;		/* when our connection to it broke; 0 = never */
	raft_time	up_since;		/* when the newest one was made */
	raft_time	replaced_since; /* first heard in a cluster that ours has
								 * taken over */
	bool		up;				/* our connection to it is usable */
	bool		refused;		/* nobody listens there */
	bool		is_foreign;		/* it belongs to another cluster, and will
								 * stay there */
	uint64		store_bytes;	/* capacity of its key-value store; 0 = it has
								 * not said so */
	raft_u64	process;		/* random number of its process */
	int			format_version; /* the greatest that this process can read; 0
								 * also if it has not said so */
	char		release[PGRAFT_RELEASE_SIZE];	/* the same */
	raft_time	election_timeout;	/* as it has said last; 0 = it has not */
	PgraftReleaseState release_state;	/* of that process */
	PgraftClockSample clock;
} PgraftPeerContact;

typedef struct PgraftNode
{
	/* PgraftWorkerState and why */
	int			state;
	char		failure[512];

	raft_time	now;			/* monotonic ms of this turn */
	raft_u64	boot_session;	/* random, low 16 bits zero: sessions of this
								 * worker's requests */

	/* storage */
	PgraftIo	io;
	PgraftStorageOptions storage_options;
	PgraftStorage *storage;		/* NULL = blank */
	PgraftIdentity identity;
	char	   *directory;
	PgraftFlush *flush;
	raft_time	open_again_at;	/* no space to open the log; 0 = no such thing */
	bool		moved;			/* the directory was moved or copied: see
								 * moved.c */
	bool		moved_found;	/* another member looked for it here */
	bool		is_copy;		/* another member says so: to be acted on */
	raft_index	moved_commit;	/* what the leader has committed, as heard
								 * since */
	bool		is_provisional; /* its cluster may yield: see provisional.c */
	PgraftStreak streak;		/* by pgraft_boottime_us(), in ms */
	PgraftClocks clocks;
	bool		lost;			/* the directory is missing: see lost.c */
	uint64		lost_cluster;	/* blank: whose data this server has; 0 = not
								 * known */
	bool		join_full;		/* no space to join: reported in the server
								 * log */
	bool		disk_full;		/* as last reported in the server log */
	bool		disk_stalled;	/* the same */
	raft_time	disk_stalled_since;
	bool		waited_for_space;	/* what is being written */
	bool		handing_over;	/* because of it: reported in the server log */
	raft_time	hand_over_at;	/* disk full: not tried again before */
	raft_time	disk_probed;	/* disk full: since when we probe whether
								 * others can write; 0 = not yet */

	/* engine */
	struct raft *raft;			/* NULL = blank */
	raft_u64   *inflight;		/* epochs covered by the jobs being written */
	int			n_inflight;
	int			inflight_size;
	PgraftHeld	held;			/* answers that wait for them */
	bool		installing;		/* waiting for a snapshot to be durable */
	bool		hint_dirty;		/* commit hint newer than on disk */
	raft_time	hint_written;
	PgraftSnapshotWriter *snapshot; /* our own, not yet handed back */
	bool		saving;			/* the store is being serialised for it */
	bool		snapshot_cancelled; /* it is to be dropped then */
	PgraftJob  *snapshot_job;	/* records a finished one in the log */
	struct raft_snapshot_meta *snapshot_meta;
	PgraftLogSizes log_sizes;
	PgraftStateCost snapshot_cost;	/* when the newest snapshot began */
	PgraftStateCost saving_cost;	/* the same for the one in progress */
	bool		rebuilding;		/* the state is not usable yet: see rebuild.c */
	bool		is_starting;	/* ...for the first time since the log opened */
	struct PgraftSnapshotReader *loading;	/* the snapshot that it comes from */
	unsigned int notices;		/* RAFT_NOTICE_* since the last publishing */
	raft_id		logged_leader;
	raft_term	logged_term;
	int			logged_state;
	bool		peers_changed;

	/* network */
	PgraftNet  *net;			/* NULL = listener could not be opened (yet) */
	raft_time	net_retry_at;
	PgraftNetPeer newcomers[RAFT_MAX_MEMBERS];	/* not in our configuration
												 * yet, but a member has
												 * vouched for them */
	int			n_newcomers;
	PgraftNetPeer advertised[RAFT_MAX_MEMBERS]; /* members, where and as what
												 * they said themselves that
												 * they are */
	int			n_advertised;
	raft_u64	announced;		/* see PgraftAdmission */
	PgraftPeerContact contacts[RAFT_MAX_MEMBERS * 2];
	int			n_contacts;
	PgraftMarks marks;			/* valid while there is an engine */
	PgraftWireScratch scratch;

	/* counters for the status */
	PgraftStatus status;
	raft_time	members_published;
} PgraftNode;

/* ---- moved.c ---- */

/* Marks the member's directory as moved or copied.  Returns whether it may open its log now. */
extern bool pgraft_moved_begin(PgraftNode *node, const PgraftError *error);

/* Puts the member into the failed state until another member finds it, or its identity file changes. */
extern void pgraft_moved_wait(PgraftNode *node, const PgraftError *error);

/* Returns whether this is the only member of its configuration. */
extern bool pgraft_moved_is_alone(const PgraftNode *node);

/* Records that a member of this cluster has contacted this one, so the log may be opened. */
extern void pgraft_moved_on_handshake(PgraftNode *node, const PgraftFrameHeader *header);

/* Records the commit index from a leader's message.  A moved member must reach it before it votes. */
extern void pgraft_moved_record_commit(PgraftNode *node, const struct raft_message *message);

/*
 * Returns whether a moved member must drop this incoming or outgoing message, because it may have
 * forgotten votes or entries.
 */
extern bool pgraft_moved_ignores(const PgraftNode *node, const struct raft_message *message);

/*
 * Accepts the new location once the member has caught up, is alone, or was accepted by an operator.
 * Called in each turn.
 */
extern void pgraft_moved_watch(PgraftNode *node);

/* ---- rollback.c ---- */

/* Loads the marks, and the record of a rollback.  Called when the log is opened. */
extern void pgraft_rollback_begin(PgraftNode *node);

/* Takes over a record of "pgraftctl accept", which then ends when the member has caught up. */
extern void pgraft_rollback_check_accepted(PgraftNode *node);

/* Sends and saves new marks, and ends a rollback once the member has caught up.  Called in each turn. */
extern void pgraft_rollback_step(PgraftNode *node);

/* Holds back the traffic to a peer whose connection is new or lost, and asks it for its marks. */
extern void pgraft_rollback_reconnect(PgraftNode *node, raft_id peer);

/* Handles a peer's marks.  The member may have failed afterwards. */
extern void pgraft_rollback_receive(PgraftNode *node, const PgraftFrameHeader *header,
									const PgraftWireRequest *request);

/*
 * Stops this server from acting on WAL that may be old, or may have forked from the cluster's.  Returns false
 * if that could not be recorded.
 */
extern bool pgraft_distrust_wal(bool has_forked);

/* ---- lazy_file.c ---- */

/* How long a worker that stops waits for a write. */
#define PGRAFT_LAZY_FILE_SECONDS 1

typedef struct PgraftLazyFile
{
	PgraftMemberFile name;
	const unsigned char *contents;	/* must not change during a write */
	bool		skips_flush;
	int			fd;				/* -1 = closed */
	bool		is_writing;
	int			logged_error;
	pthread_t	thread;
	/* the thread uses these during a write */
	size_t		size;
	int			thread_fd;
	int			error;			/* errno of the last write */
} PgraftLazyFile;

/* Opens or creates the file, and reads up to `size` bytes.  Returns their number. */
extern size_t pgraft_lazy_file_open(PgraftLazyFile *file, void *data, size_t size);

/* Begins to write so much of the contents.  The last write must have ended.  Returns false if it cannot. */
extern bool pgraft_lazy_file_write(PgraftLazyFile *file, size_t size);

/* Waits so long for a write, and logs the first of its failures.  Returns whether it has ended. */
extern bool pgraft_lazy_file_finish(PgraftLazyFile *file, int seconds);

/* Closes the file.  A write may continue. */
extern void pgraft_lazy_file_close(PgraftLazyFile *file);

/* ---- audit_outbox.c ---- */

/* Keeps a copy of an encoded record until it is in the audit trail.  If uncertain, its details say so. */
extern void pgraft_outbox_add(const unsigned char *encoded, size_t length, bool is_certain);

/* Forgets all records of a closed outbox, so that they cannot reach another cluster. */
extern void pgraft_outbox_forget(void);

/* Forgets the record of a command that was applied. */
extern void pgraft_outbox_applied(const PgraftCommand *command);

/* Reads the file at first, and then begins to write any change.  Returns whether to send the records now. */
extern bool pgraft_outbox_step(const PgraftNode *node, bool can_send);

/* Makes a command of the record at *position, which begins at 0, and advances.  Returns false at the end. */
extern bool pgraft_outbox_next(size_t *position, PgraftCommand *command);

/* Writes the last changes unless the disk hangs, and closes the file. */
extern void pgraft_outbox_close(const PgraftNode *node);

/* ---- audit_delivery.c ---- */

/* Proposes the records of the outbox, or sends them to the leader, if that is due. */
extern void pgraft_deliver_records(PgraftNode *node);

/* ---- mark_file.c ---- */

/* Opens the file, and restores the records from it. */
extern void pgraft_mark_file_open(PgraftNode *node);

/* Begins to write the records, if they have changed and that is due. */
extern void pgraft_mark_file_step(PgraftNode *node);

/* Writes the last changes unless the disk hangs, and closes the file. */
extern void pgraft_mark_file_close(PgraftNode *node);

/* ---- message_file.c ---- */

/* Opens the file in the consensus directory, in place of an earlier one. */
extern void pgraft_message_file_open(void);

/* Begins to write new messages, at most once a second. */
extern void pgraft_message_file_step(const PgraftNode *node);

/* ---- lost.c ---- */

/* Records in the data directory that it belongs to a member. */
extern void pgraft_lost_record_member(PgraftNode *node);

/* Returns whether this server was a member and has lost its consensus directory, and logs that. */
extern bool pgraft_lost_find(PgraftNode *node);

/* Returns whether this blank server is marked to create its cluster. */
extern bool pgraft_lost_is_founder(void);

/* ---- revision.c ---- */

/* Records the store's revision in the data directory, unless the recorded one is recent enough. */
extern void pgraft_revision_step(const PgraftNode *node);

/* Returns the revision with which a new cluster begins. */
extern uint64 pgraft_first_revision(void);

/* ---- initial.c ---- */

/*
 * Builds the first configuration, from this member alone or from pgraft.initial_cluster.  Returns
 * false and sets *error on failure.
 */
extern bool pgraft_initial_config(struct raft_config *config, PgraftError *error);

/* Gives a peer its address from pgraft.initial_cluster as a second endpoint, unless it has one. */
extern void pgraft_use_initial_endpoint(PgraftNetPeer *peer);

/* ---- node.c ---- */

/* Logs the error, closes the log, and stops taking part in the cluster until the server restarts. */
extern void pgraft_node_fail(PgraftNode *node, const PgraftError *error, const char *what);

/* Writes the identity file, and returns false on failure.  A moved directory stays marked as a copy. */
extern bool pgraft_node_save_identity(PgraftNode *node, PgraftError *error);

/* Puts the member into the removed state, and records that in its identity file. */
extern void pgraft_node_record_removal(PgraftNode *node);

/*
 * Closes the engine and the storage.  Returns false if the disk does not answer; the storage then
 * stays open until the process ends.
 */
extern bool pgraft_node_close(PgraftNode *node);

/* Closes the network and the member's state. */
extern void pgraft_node_end(PgraftNode *node);

/*
 * Puts the member into the failed state and schedules a retry, because its log needs free space to be
 * opened.
 */
extern void pgraft_node_open_later(PgraftNode *node, const PgraftError *error);

/*
 * Handles a full disk while a new member creates its log.  The member stays blank, or retries the open
 * if it has an identity.
 */
extern void pgraft_node_join_later(PgraftNode *node, const PgraftError *error);

/* ---- open.c ---- */

/*
 * Opens the log, and restores the engine and the state from it.  Returns false and sets *error on
 * failure.
 */
extern bool pgraft_node_open(PgraftNode *node, PgraftError *error);

/* Reads a piece of a snapshot for the engine.  The context is the node. */
extern int	pgraft_read_snapshot_callback(void *context, raft_index index, raft_u64 offset,
										  size_t max_bytes, const unsigned char **data,
										  size_t *n_read, raft_u64 *total);

/* ---- start.c ---- */

/*
 * Reads the consensus directory, and starts the member if it has one.  Otherwise the node stays blank,
 * or fails.
 */
extern void pgraft_node_begin(PgraftNode *node);

/*
 * Opens the log of a moved directory for "recover".  The caller must close it in the same turn, before
 * the member dials others.
 */
extern void pgraft_node_begin_moved(PgraftNode *node);

/* Marks the directory as a copy and reads it again, after another member has found the original. */
extern void pgraft_node_restart_as_copy(PgraftNode *node);

/* ---- replaced.c ---- */

/* Resets the detection of a replaced cluster.  Called before the member opens its log. */
extern void pgraft_replaced_begin(PgraftNode *node);

/* Keeps node->streak current.  Called in each turn, before any message is read. */
extern void pgraft_replaced_observe(PgraftNode *node);

/* Records the answer of `peer` to a handshake.  `cluster_uid` is 0 unless a refusal has told it. */
extern void pgraft_replaced_answered(PgraftNode *node, raft_id peer, PgraftHelloStatus status,
									 raft_u64 cluster_uid);

/* Makes the handshakes with a peer objections, if this member objects to the cluster that answers there. */
extern void pgraft_replaced_add_objection(PgraftNetPeer *peer);

/*
 * Returns whether this incoming or outgoing message must be dropped, because it could start an
 * election in a replaced cluster.
 */
extern bool pgraft_replaced_ignores(const struct raft_message *message);

/* Stops the member if another cluster is to continue in the place of its own.  Called in each turn. */
extern void pgraft_replaced_watch(PgraftNode *node);

/* Puts the member of a replaced cluster into the failed state until its identity file changes. */
extern void pgraft_replaced_wait(PgraftNode *node);

/* ---- provisional.c ---- */

/* Records that "recover" makes the cluster with this number from the member's.  Logs a failure. */
extern bool pgraft_provisional_record(const PgraftNode *node, raft_u64 cluster_uid);

/* Sets node->is_provisional. */
extern void pgraft_provisional_begin(PgraftNode *node);

/*
 * Judges the handshake of a member of a replaced cluster, if it is an objection.  Returns true while a
 * decision waits for pgraft_provisional_step().  No old member may be notified meanwhile.
 */
extern bool pgraft_provisional_hears(PgraftNode *node, const PgraftFrameHeader *header);

/* Returns the member to whose objection this cluster yields, or 0.  Records that it never will. */
extern raft_id pgraft_provisional_step(PgraftNode *node);

/* ---- owner_check.c ---- */

/* Reads when the cluster has last served.  The log must not have been opened yet. */
extern void pgraft_owner_check_begin(const PgraftNode *node);

/*
 * Begins the check if one is due, and returns whether the member must wait for its result.  The member's
 * store must be current.
 */
extern bool pgraft_owner_check_holds(const PgraftNode *node);

/* Returns whether the repository has said that this cluster was replaced.  Called in each turn. */
extern bool pgraft_owner_check_step(PgraftNode *node);

/* Records until when the cluster has served.  Called when the worker exits. */
extern void pgraft_owner_check_end(const PgraftNode *node);

/* ---- mistaken.c ---- */

/* Determines whether "init" may have created this cluster by mistake.  Called when its log is opened. */
extern void pgraft_mistaken_begin(PgraftNode *node);

/* Implements hears_claimant() of PgraftNetCallbacks. */
extern int	pgraft_mistaken_hears(void *context);

/* Implements claimant_frame() of PgraftNetCallbacks. */
extern void pgraft_mistaken_received(void *context, const PgraftFrameHeader *header,
									 const unsigned char *payload, const char *host);

/* Stops such a cluster once the leader of another one has claimed its place.  Called in each turn. */
extern void pgraft_mistaken_watch(PgraftNode *node);

/* Returns whether the cluster has stopped for that reason, and then puts the member into the failed state. */
extern bool pgraft_mistaken_has_stopped(PgraftNode *node);

/* ---- removed.c ---- */

/* Removes the directories of ended memberships, except the latest. */
extern void pgraft_remove_old_memberships(PgraftNode *node);

/* ---- disk.c ---- */

/*
 * Logs a full or stalled disk, hands over leadership if it is full, and retries a deferred open.
 * Called in each turn.
 */
extern void pgraft_node_watch_disk(PgraftNode *node);

/*
 * Returns whether a command may enter the log here: OK, NO_SPACE, or BUSY while leadership moves or
 * the disk has a backlog.
 */
extern PgraftResult pgraft_node_admit_command(PgraftNode *node);

/* ---- turn.c ---- */

/* Takes the engine's updates, and sends, writes and applies what they contain. */
extern void pgraft_turn_updates(PgraftNode *node);

/* Completes the jobs and snapshots that the threads have finished. */
extern void pgraft_turn_take_flushed(PgraftNode *node);

/*
 * Does the periodic work: watches the disk and the leader, trims the log and starts snapshots.  Called
 * in each turn.
 */
extern void pgraft_turn_housekeeping(PgraftNode *node);

/* ---- rebuild.c ---- */

/*
 * Begins to replace the state by the newest snapshot, if there is one, and the log that is known to be
 * committed.  A small snapshot is loaded at once.  Returns false and sets *error on failure.
 */
extern bool pgraft_rebuild_begin(PgraftNode *node, PgraftError *error);

/* Gives a new turn its share of loading and applying.  Returns false and sets *error on failure. */
extern bool pgraft_rebuild_step(PgraftNode *node, PgraftError *error);

/* Takes note of a batch of applied entries.  The turn may then have had its share. */
extern void pgraft_rebuild_applied(PgraftNode *node);

/* Returns whether work was left for the next turn, so that the loop must not sleep. */
extern bool pgraft_rebuild_goes_on(const PgraftNode *node);

/* Returns whether the message would make this member the leader before it has its state. */
extern bool pgraft_rebuild_ignores(const PgraftNode *node, const struct raft_message *message);

/* Gives up, because the log is being closed. */
extern void pgraft_rebuild_cancel(PgraftNode *node);

/* ---- snapshot.c ---- */

/* A snapshot of such a store costs next to nothing. */
#define PGRAFT_SMALL_STORE ((uint64) 4 * 1024 * 1024)

/* Returns whether a snapshot is worth its cost now. */
extern bool pgraft_snapshot_is_due(const PgraftNode *node, const struct raft_status *status);

/*
 * Begins a snapshot at the applied index, and sets *index to where it will be.  If one is in progress
 * or nothing new was applied, it only sets *index.  Returns false and sets *error on failure.
 */
extern bool pgraft_start_snapshot(PgraftNode *node, raft_index *index, PgraftError *error);

/* Serializes the next step of a snapshot, unless the disk has a backlog. */
extern void pgraft_turn_snapshot(PgraftNode *node);

/* Returns whether a snapshot can make progress, so that the loop must not sleep. */
extern bool pgraft_turn_snapshot_goes_on(PgraftNode *node);

/* Discards the snapshot that is being serialized, because the leader's is newer. */
extern void pgraft_cancel_snapshot(PgraftNode *node);

/* ---- peers.c ---- */

/* Creates the network layer, if it should listen.  After a failure it retries every second. */
extern void pgraft_peers_open(PgraftNode *node);

/* Returns whether this server should listen for members.  A failed member does only if it was moved. */
extern bool pgraft_peers_should_listen(const PgraftNode *node);

/* Passes the current members and newcomers to the network layer, if they have changed. */
extern void pgraft_peers_refresh(PgraftNode *node);

/* Applies reloaded settings and certificates to the network layer. */
extern void pgraft_peers_reload(PgraftNode *node);

/* ---- self.c ---- */

/* Passes the member's new identity to the network layer, and restores its inviter. */
extern void pgraft_self_changed(PgraftNode *node);

/* Fills in what this member says of itself in handshakes. */
extern void pgraft_self_fill(const PgraftNode *node, PgraftNetSelf *self);

/* Returns the input of the admission rules, valid until the member opens or closes its state. */
extern PgraftAdmission pgraft_self_admission(PgraftNode *node);

/* ---- sponsor.c ---- */

/* Asks the known members whether the newcomer is a member. */
extern void pgraft_query_who_is(PgraftNode *node, raft_id newcomer);

/* Answers that query with the member's committed entry in the configuration, or not at all. */
extern void pgraft_answer_who_is(PgraftNode *node, raft_id requester, const PgraftWireRequest *request);

/*
 * Admits the newcomer that a reply describes.  Returns false if the reply is not a valid answer to
 * that query.
 */
extern bool pgraft_admit_newcomer(PgraftNode *node, raft_id from,
								  const PgraftWireReply *reply);

/* ---- service.c ---- */

/* Accepts new requests from backends, and proposes the commands that are waiting. */
extern void pgraft_service_propose(PgraftNode *node);

/* Advances every operation by one step.  The status must have been published. */
extern void pgraft_service_step(PgraftNode *node);

/* Returns the time until which the operations need no attention. */
extern raft_time pgraft_service_deadline(PgraftNode *node);

/* Handles an applied entry, and stores its result if a backend of this server is waiting for it. */
extern void pgraft_service_applied(PgraftNode *node, const struct raft_entry *entry,
								   const PgraftApplyResult *result);

/* Answers the operations that waited for this snapshot.  `error` is NULL if it has succeeded. */
extern void pgraft_service_snapshot_done(PgraftNode *node, raft_index index,
										 const PgraftError *error);

/* ---- store_quota.c ---- */

/*
 * Returns PGRAFT_RESULT_STORE_FULL if a command does not even fit this member's store, which saves
 * asking the leader.
 */
extern PgraftResult pgraft_store_quota_check_own(const void *data, size_t length);

/*
 * Reserves space for a command on the leader.  After PGRAFT_RESULT_OK, a caller that does not propose
 * it must release *reserved.
 */
extern PgraftResult pgraft_store_quota_reserve(PgraftNode *node, const void *data, size_t length,
											   uint64 *reserved);

/* Releases a reservation. */
extern void pgraft_store_quota_release(uint64 reserved);

/* Releases the reservation of an applied command, whichever member proposed it. */
extern void pgraft_store_quota_applied(const PgraftCommand *command);

/* Records the capacity that a peer has announced. */
extern void pgraft_store_quota_record(PgraftNode *node, raft_id peer, uint64 bytes);

/* Recomputes the smallest capacity of the members, after an announcement or a membership change. */
extern void pgraft_store_quota_find_smallest(PgraftNode *node);

/* ---- announce.c ---- */

/* Sends this member's announcement, with its release and capacity, to one peer. */
extern void pgraft_announce(PgraftNode *node, raft_id peer);

/* Sends the announcement to all connected peers. */
extern void pgraft_announce_to_all(PgraftNode *node);

/* Records the data of a peer's announcement. */
extern void pgraft_announce_received(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);

/* Forgets a peer's announcement if a new process has connected, which may run a different release. */
extern void pgraft_announce_on_handshake(PgraftNode *node, raft_id peer, raft_u64 process);

/* ---- format_version.c ---- */

/* Admits or refuses a member by the release that it has just announced. */
extern void pgraft_release_announced(PgraftNode *node, raft_id peer);

/* Returns whether this member exchanges messages with that one, as far as its release is concerned. */
extern bool pgraft_release_fits(PgraftNode *node, raft_id peer);

/* Returns false if a frame must be ignored because of its sender's release. */
extern bool pgraft_release_admits(PgraftNode *node, const PgraftFrameHeader *header,
								  const unsigned char *payload);

/* Writes what to do if a member or the cluster is too old for this one.  Otherwise leaves the text alone. */
extern void pgraft_release_trouble(PgraftNode *node, char *text, size_t size);

/* Returns whether this member has applied the minimum format version.  Until then it proposes no command. */
extern bool pgraft_has_min_format_version(void);

/*
 * Records the cluster's format version, and on the leader raises it once all members can read more.
 * Called in each turn.
 */
extern void pgraft_format_version_step(PgraftNode *node);

/* Sets the error for an entry or a snapshot that a newer release wrote. */
extern void pgraft_format_version_error(PgraftError *error, const char *what, raft_index index);

/* ---- clocks.c ---- */

/* Takes the date of a peer.  This is the network's callback "peer_date". */
extern void pgraft_clocks_hear(void *context, raft_id peer, raft_time date, raft_time since);

/* Compares the members' clocks when that is due.  The leader also records a wrong clock of the primary. */
extern void pgraft_clocks_step(PgraftNode *node);

/* ---- expire.c ---- */

/* Proposes the expiry of leases that are due, if this member is the leader. */
extern void pgraft_expire_step(PgraftNode *node);

/* ---- lag.c ---- */

/* Records the time and the size of the leader's log at its current end. */
extern void pgraft_lag_sample(PgraftNode *node, const struct raft_status *status,
							  uint64 bytes);

/*
 * Estimates the lag of a member that has the log up to `index`.  *bytes is -1 if it is unknown, and
 * *since is 0 if there is no lag.
 */
extern void pgraft_lag_of(raft_index index, int64 *bytes, raft_time *since);

/* ---- publish.c ---- */

/* Publishes the status in shared memory, and the list of members when that is due or forced. */
extern void pgraft_publish(PgraftNode *node, bool force);

/* ---- operations.c: the table of requests on their way ---- */
typedef enum PgraftPhase
{
	PGRAFT_PHASE_WAITING = 0,	/* for a leader, or to be tried again */
	PGRAFT_PHASE_PROPOSED,		/* in our log: ends when applied here */
	PGRAFT_PHASE_FORWARDED,		/* with the leader */
	PGRAFT_PHASE_READING,		/* raft_read() runs */
	PGRAFT_PHASE_APPLYING,		/* ends when applied >= index */
	PGRAFT_PHASE_COMMITTING,	/* membership change: ends when committed */
	PGRAFT_PHASE_JOINING,		/* new member: until it has its role */
	PGRAFT_PHASE_UNDOING,		/* new member did not answer: being removed */
	PGRAFT_PHASE_MOVING,		/* leadership is being transferred */
	PGRAFT_PHASE_SNAPSHOT,		/* until a local snapshot is done */
	PGRAFT_PHASE_LEADING,		/* init: until this member leads */
	PGRAFT_PHASE_QUERIED		/* until another member answers */
} PgraftPhase;

typedef struct PgraftOperation
{
	bool		used;
	int			slot;			/* of the request queue; -1 = from another
								 * member, or an orphan */
	bool		orphan;			/* its backend has gone; seen through by us */
	uint64		old_token;		/* orphan: its name of before */
	raft_id		peer;			/* which one */
	raft_u64	request;		/* its token */
	int			kind;			/* PgraftRequestKind */
	uint64		argument;
	uint64		argument2;
	raft_time	timeout;		/* ms that the requester waits */
	struct raft_member member;	/* ADD, UPDATE */
	struct raft_change *changes;	/* CHANGE_MEMBERS: n_changes of them */
	int			n_changes;
	unsigned char *record;		/* for the outbox after a success, or NULL */
	uint32		record_length;
	raft_index	goal;			/* CHANGE_MEMBERS, joining: see
								 * measure_round() */
	raft_time	round_started;
	PgraftRemovalCheck removal; /* of a change of the voters */
	PgraftResult undo_result;	/* CHANGE_MEMBERS, undoing: the answer */
	char		undo_detail[256];
	PgraftPhase phase;
	bool		again;			/* tried before: its effect may be there
								 * already */
	int			attempts;
	raft_id		leader;			/* FORWARDED, ASKED: to whom */
	raft_index	index;
	raft_term	term;
	raft_time	started;
	int64		started_us;		/* PROPOSE: pgraft_boottime_us() */
	raft_time	retry_at;		/* WAITING, FORWARDED: when to try (again);
								 * ASKED: the deadline */
	uint32		generation;		/* tells uses of one table entry apart */
	uint64		read_group;		/* READ_BARRIER of a backend; 0 = not begun */
	int			n_other_reads;	/* of that group */
} PgraftOperation;

/* Gives an operation a copy of an encoded audit record, unless its length is 0. */
extern void pgraft_operation_keep_record(PgraftOperation *op, const unsigned char *record, uint32 length);

/* Returns whether an operation is a backend's read barrier whose group is still open. */
extern bool pgraft_operation_has_open_group(const PgraftOperation *op);

/* Returns the number of active operations. */
extern int	pgraft_operation_count(void);

/* Returns the active operation at position i. */
extern PgraftOperation *pgraft_operation_active(int i);

/* Returns the table entry that belongs to a slot of the request queue. */
extern PgraftOperation *pgraft_operation_of_slot(int slot);

/* Returns a free entry for an operation without a slot, or NULL. */
extern PgraftOperation *pgraft_operation_find_free(void);

/* Initializes an entry, and makes it active.  `slot` is -1 if it has none. */
extern void pgraft_operation_begin(PgraftNode *node, PgraftOperation *op, int slot);

/* Returns the operation's request slot, or NULL for an orphan or another member's request. */
extern PgraftSlot *pgraft_operation_slot(const PgraftOperation *op);

/*
 * Frees the slot of an operation whose backend is gone, and continues it as an orphan, so that it is
 * not left half done.  Returns false if the table is full.
 */
extern bool pgraft_operation_orphan(PgraftNode *node, PgraftOperation *op);

/* Returns whether another member sent the operation.  That member retries with the next leader itself. */
extern bool pgraft_operation_is_remote(const PgraftOperation *op);

/*
 * Marks the operation before an attempt that may have an effect.  Returns false if the backend is
 * gone: it was told that nothing happened, so the attempt must not be made.
 */
extern bool pgraft_operation_set_proposed(const PgraftOperation *op);

/* Removes that mark after an attempt without effect, unless an earlier attempt may have had one. */
extern void pgraft_operation_clear_proposed(const PgraftOperation *op);

/* Adds the latency of an applied command to the statistics. */
extern void pgraft_operation_count_commit(PgraftNode *node, const PgraftOperation *op);

/* Returns a token that identifies this use of the entry, for answers that arrive later. */
extern uint64 pgraft_operation_token(const PgraftOperation *op);

/* Returns the operation for a token, or NULL if it has ended. */
extern PgraftOperation *pgraft_operation_of_token(uint64 token);

/* Ends an operation with an error, which is "outcome unknown" if it may have had an effect. */
extern void pgraft_operation_fail(PgraftNode *node, PgraftOperation *op, const char *detail);

/* Returns whether this member is the leader. */
extern bool pgraft_is_leader_here(const PgraftNode *node);

/* Returns the id of the leader, or 0 if none is known. */
extern raft_id pgraft_current_leader(const PgraftNode *node);

/* Allocates the table of operations, and chooses this worker's client session. */
extern void pgraft_service_begin(PgraftNode *node);

/* Fails all active operations. */
extern void pgraft_service_fail_all(PgraftNode *node, const char *detail);

/* Sends the result to the backend or member that requested the operation, and ends it. */
extern void pgraft_operation_answer(PgraftNode *node, PgraftOperation *op,
									PgraftResult result, const char *detail);

/* Resends the answer to a peer's request.  Returns false if that request was not answered recently. */
extern bool pgraft_operation_repeat_answer(PgraftNode *node, raft_id peer, raft_u64 request);

/* Schedules a retry after `delay` ms, or at the next change of leader. */
extern void pgraft_operation_wait(PgraftNode *node, PgraftOperation *op, raft_time delay);

/* Translates an error code of the engine into a result. */
extern PgraftResult pgraft_result_of_raft(int error);

/* ---- barriers.c ---- */
/* Closes a barrier's group.  Returns false instead while it should gather more reads. */
extern bool pgraft_begin_read_group(PgraftNode *node, PgraftOperation *op);

/* Returns when the open group stops gathering at the latest. */
extern raft_time pgraft_read_group_deadline(void);

/* Asks the engine of a leader to confirm a barrier. */
extern void pgraft_barrier_step(PgraftNode *node, PgraftOperation *op);

/* Handles the engine's result for a linearizable read. */
extern void pgraft_service_read_ready(PgraftNode *node, const struct raft_read_result *read);

/* ---- forward.c ---- */

/* Returns whether the operation removes this member, and may already have taken effect. */
extern bool pgraft_is_own_removal(const PgraftNode *node, const PgraftOperation *op);

/* Sends an operation to the leader.  Returns false if that is not possible now. */
extern bool pgraft_forward(PgraftNode *node, PgraftOperation *op);

/* Sends an operation to one member, which need not be the leader.  Returns false if it is not connected. */
extern bool pgraft_query_member(PgraftNode *node, PgraftOperation *op, raft_id peer, uint64 argument,
								raft_time max_wait);

/* In PgraftWireRequest.kind: the sender has sent this request before. */
#define PGRAFT_FORWARD_AGAIN 0x100

/* The upper half of PgraftWireRequest.kind is the length of an audit record, with which the data ends. */
#define PGRAFT_FORWARD_RECORD_SHIFT 16

/* Retries the operations that were with the old leader, or were waiting for one. */
extern void pgraft_service_leader_changed(PgraftNode *node);

/* Retries the operations that were with a peer whose connection has come up or broken. */
extern void pgraft_service_peer_changed(PgraftNode *node, raft_id peer);

/* Handles the leader's reply to a forwarded operation. */
extern void pgraft_forward_answered(PgraftNode *node, PgraftOperation *op, const PgraftWireReply *reply,
									const char *detail);

/* ---- dispatch.c ---- */

/* Handles a request frame from another member.  Returns nonzero if it violates the protocol. */
extern int	pgraft_service_request(PgraftNode *node, const PgraftFrameHeader *header,
								   const unsigned char *payload);

/* Handles a reply frame in the same way. */
extern int	pgraft_service_reply(PgraftNode *node, const PgraftFrameHeader *header,
								 const unsigned char *payload);

/* ---- send.c ---- */
/* Sends a request that belongs to no operation; its token is a question's (question.h). */
extern bool pgraft_send_request(PgraftNode *node, raft_id peer, int kind, uint64 token, const void *data,
								size_t length);

/* Sends a reply to a peer's request.  It is dropped if there is no connection. */
extern void pgraft_send_reply(PgraftNode *node, raft_id peer, raft_u64 request,
							  PgraftResult result, raft_index index, const char *detail);

/* Returns a buffer of at least that size, which is valid until the next frame is sent. */
extern unsigned char *pgraft_send_buffer(size_t length);

/* Sends a request.  Returns false if it could not be queued. */
extern bool pgraft_send_wire_request(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);

/* ---- removal.c ---- */

/*
 * Checks whether the leader may make these changes now.  Returns OK, BUSY if it must ask again, or a
 * refusal, whose cause it writes to `detail`.
 */
extern PgraftResult pgraft_admit_removal(PgraftNode *node, PgraftOperation *op,
										 const struct raft_change *changes, int n, char *detail, size_t size);

/* Promotes a learner that is meant to vote, once it has caught up and passes that check. */
extern void pgraft_promotion_step(PgraftNode *node);

/* This host's PgraftCommandReader. */
extern bool pgraft_read_ha_command(const struct raft_entry *entry, PgraftHaCommand *command);

/* Returns whether the leader must not append this command, because its author is being removed. */
extern bool pgraft_proposal_must_wait(const PgraftNode *node, const unsigned char *data, size_t length);

/*
 * Proposes to begin or cancel the replacement of a member that the operation removes, if either is due.
 * Returns the engine's result.  op->index is the entry.
 */
extern int	pgraft_record_replacement(PgraftNode *node, PgraftOperation *op, raft_id id);

/* ---- change_members.c ---- */

/* Copies a list of membership changes into the operation, which frees it. */
extern void pgraft_changes_keep(PgraftOperation *op, const struct raft_change *changes, int n);

/* Returns whether the operation's changes remove this member. */
extern bool pgraft_changes_include_removal(const PgraftOperation *op, raft_id id);

/* Checks the changes, and begins by adding the new members as learners. */
extern void pgraft_changes_begin(PgraftNode *node, PgraftOperation *op);

/*
 * Waits for the new members to catch up, and then makes the final change.  Starts the undo if they
 * take too long.
 */
extern void pgraft_changes_watch(PgraftNode *node, PgraftOperation *op,
								 const struct raft_status *status);

/* Answers the operation once the final configuration is committed and applied. */
extern void pgraft_changes_commit(PgraftNode *node, PgraftOperation *op,
								  const struct raft_status *status);

/* Removes the members that were added for the operation, and answers it with its error. */
extern void pgraft_changes_undo(PgraftNode *node, PgraftOperation *op);

/* Submits n changes to the engine as one; op->index is their entry. */
extern int	pgraft_member_change(PgraftNode *node, PgraftOperation *op,
								 const struct raft_change *changes, int n);

/* Answers the operation and returns true if another member has the name that this one is to get. */
extern bool pgraft_refuse_taken_name(PgraftNode *node, PgraftOperation *op, const struct raft_member *wanted);

/* Returns the error for a new member that has not accepted the leader's connection, with its detail. */
extern PgraftResult pgraft_explain_silence(PgraftNode *node, const struct raft_member *member, char *detail,
										   size_t size);

/* Advances to `phase`, waits when it is not possible just now, or answers. */
extern void pgraft_member_advance(PgraftNode *node, PgraftOperation *op, int result,
								  PgraftPhase phase);

/* ---- log_read.c ---- */

/* Reads log entries for the engine.  The context is the node. */
extern int	pgraft_read_entries_callback(void *context, raft_index first, size_t max_entries,
										 size_t max_bytes, struct raft_entry *entries,
										 size_t *n_read);

/*
 * Reads the entries from argument to argument2 for a backend, as far as they are applied and durable
 * here.
 */
extern void pgraft_log_read_step(PgraftNode *node, PgraftOperation *op);

/* ---- last_commit.c ---- */

/*
 * Queries the primary for its last acknowledged commit.  argument is the epoch, and argument2 the
 * timeout in milliseconds.
 */
extern void pgraft_last_commit_step(PgraftNode *node, PgraftOperation *op);

/* Answers the operation with the position in the reply, or with 0 if there is none. */
extern void pgraft_last_commit_answered(PgraftNode *node, PgraftOperation *op, const PgraftWireReply *reply);

/*
 * Replies with the position of the last acknowledged commit, or with 0 if this is not the working
 * primary of that epoch.
 */
extern void pgraft_last_commit_requested(PgraftNode *node, raft_id from, const PgraftWireRequest *request);

/* ---- task.c: what one member requests of another ---- */

/*
 * Sends a task or a query to a member, or takes it here.  argument is the member, and argument2 the
 * request.
 */
extern void pgraft_task_step(PgraftNode *node, PgraftOperation *op);

/* Tells the policy of this server's task, and whether the server is back from one. */
extern void pgraft_observe_task(PgraftPolicyServer *server);

/* Replies to the member that has requested a task, once that has its turn or is cancelled. */
extern void pgraft_task_reply(PgraftNode *node);

/* Answers the operation with that member's reply. */
extern void pgraft_task_answered(PgraftNode *node, PgraftOperation *op,
								 const PgraftWireReply *reply, const char *detail);

/* Handles a task or a query from another member, and replies. */
extern void pgraft_task_requested(PgraftNode *node, raft_id from,
								  const PgraftWireRequest *request);

/* ---- takeover.c ---- */

/*
 * Answers a request to take over.  *is_accepted stays 0 if the member has a majority, and an ordinary
 * failover will do.
 */
extern PgraftResult pgraft_takeover_request(PgraftNode *node, uint64 *is_accepted, char *detail, size_t size);

/* Carries out an accepted request when it is due.  Called in each turn. */
extern void pgraft_takeover_step(PgraftNode *node);

/* Stops this member if a peer belongs to a takeover that wins.  Returns whether it is stopped now. */
extern bool pgraft_takeover_heard(PgraftNode *node, raft_id peer, raft_u64 cluster_uid);

/* Makes a stopped member blank, so that it can accept its successor's invitation.  Returns whether it did. */
extern bool pgraft_takeover_return(PgraftNode *node);

/* ---- recover.c ---- */

/* Returns whether a leader or a majority has spoken after that time. */
extern bool pgraft_has_heard_majority(PgraftNode *node, const struct raft_status *status, raft_time since);

/* Makes a new cluster of this member: by a takeover with that many steps, or for 0 by a recovery. */
extern bool pgraft_make_cluster(PgraftNode *node, uint32 steps, PgraftError *error);

/*
 * Advances a request to create a new cluster from this member.  It is answered once the member leads
 * that cluster.
 */
extern void pgraft_recover_step(PgraftNode *node, PgraftOperation *op);

/* ---- join.c ---- */

/*
 * Creates a new cluster with this member as its first voter.  Returns false and sets *error on
 * failure.  After a full disk the member is blank, or retries.
 */
extern bool pgraft_node_bootstrap(PgraftNode *node, PgraftError *error);

/*
 * Makes a blank server a member after an invitation, with an empty log.  Returns false and sets *error
 * on failure.
 */
extern bool pgraft_node_adopt(PgraftNode *node, raft_u64 cluster_uid, raft_u64 incarnation,
							  const struct raft_member *inviter, PgraftError *error);

/*
 * Moves the state of an ended membership aside, so that the server can join again.  Returns false and
 * sets *error on failure.
 */
extern bool pgraft_node_retire(PgraftNode *node, PgraftError *error);

/* ---- report.c ---- */

/* Returns a strong random number other than 0. */
extern raft_u64 pgraft_random_u64(void);

/* Reports a PgraftError at this level, with its SQLSTATE. */
extern void pgraft_report(int elevel, const PgraftError *error);

/* ---- contact.c ---- */

/* Returns what is known about a peer, and creates the entry if there is none. */
extern PgraftPeerContact *pgraft_contact(PgraftNode *node, raft_id id);

/* Returns whether the id is in the current configuration. */
extern bool pgraft_is_member(const PgraftNode *node, raft_id id);

/* Records contact with a foreign cluster of the same name, for pgraft_health. */
extern void pgraft_record_foreign_cluster(void);

/* Does the same for a peer of that cluster, unless it is about to stop for this cluster's takeover. */
extern void pgraft_record_foreign_peer(PgraftNode *node, raft_id peer, raft_u64 cluster_uid);

/* ---- members.c ---- */

/* Advances an operation that changes the membership or transfers leadership. */
extern void pgraft_member_step(PgraftNode *node, PgraftOperation *op);

/* ---- member_codec.c ---- */

/* Encodes a member as a configuration of one, and returns the length. */
extern size_t pgraft_member_encode(const struct raft_member *member, unsigned char *buffer);

/* Decodes such a member.  Returns false if it is malformed. */
extern bool pgraft_member_decode(struct raft_member *member, const unsigned char *data,
								 size_t length);

/* Returns the encoded size of a list of changes. */
extern size_t pgraft_changes_bytes(const struct raft_change *changes, int n);

/* Encodes the list into a buffer of that size. */
extern void pgraft_changes_encode(const struct raft_change *changes, int n,
								  unsigned char *buffer);

/* Decodes at most RAFT_MAX_MEMBERS changes.  Returns their number, or 0 if the data is malformed. */
extern int	pgraft_changes_decode(struct raft_change *changes, const unsigned char *data,
								  size_t length);

/* ---- policy_host.c ---- */

/* Runs the HA policy, and carries out its actions.  Called in each turn, after the updates. */
extern void pgraft_ha_step(PgraftNode *node);

/* Returns when pgraft_ha_step() must run next. */
extern raft_time pgraft_ha_deadline(void);

/* Passes the leader's answer about the lease to the policy, if it belongs to the open question. */
extern void pgraft_ha_lease_answered(raft_id from, uint64 token, bool good, raft_index index);

/* Returns whether this leader may answer a question of HA mode from that member. */
extern bool pgraft_ha_may_answer(PgraftNode *node, raft_id from);

/* Fences this server when the worker exits.  If that is permanent, tells the other members. */
extern void pgraft_ha_give_up_lease(PgraftNode *node);

/* Decodes a peer's health message, and passes it to the policy. */
extern void pgraft_ha_receive_health_message(PgraftNode *node, raft_id from,
											 const PgraftWireRequest *request);

/* ---- revoked.c ---- */

/* Loads the members' saved certificate chains.  Call it after the network layer has its peers. */
extern void pgraft_revoked_restore(PgraftNode *node);

/* Publishes which members are revoked, and saves new chains.  Called in each turn. */
extern void pgraft_revoked_step(PgraftNode *node);

/* ---- standby_decoding.c ---- */

/*
 * Asks the primary how much WAL is confirmed, if logical decoding on this standby is waiting for that.
 * Called in each turn.
 */
extern void pgraft_query_confirmed(PgraftNode *node);

/* Handles that query on the primary, or its answer on the standby. */
extern void pgraft_receive_confirmed(PgraftNode *node, raft_id from, const PgraftWireRequest *request);

/* ---- position_report.c ---- */

/* Sends this standby's position report to a primary at another site, if one is due.  Called in each turn. */
extern void pgraft_report_position(PgraftNode *node);

/* Returns when the next report is due, or `latest` if that is earlier. */
extern raft_time pgraft_position_report_deadline(raft_time latest);

/* Publishes another member's position report in shared memory. */
extern void pgraft_receive_position_report(PgraftNode *node, raft_id from, const PgraftWireRequest *request);

/* ---- prewarm.c ---- */

/* Starts or cancels this member's prewarm job, and reports on it.  Called in each turn. */
extern void pgraft_prewarm_step(PgraftNode *node);

/* Returns when the next step is due, or `latest` if that is earlier. */
extern raft_time pgraft_prewarm_deadline(const PgraftNode *node, raft_time latest);

/* ---- site_lag.c ---- */
struct PgraftPositionReport;

/* Samples the primary's WAL, and sends the lag of all sites when that is due.  Called in each turn. */
extern void pgraft_site_lag_step(PgraftNode *node);

/* Computes and publishes a member's lag from its report, if this server is the primary. */
extern void pgraft_site_lag_measure(PgraftNode *node, raft_id member,
									const struct PgraftPositionReport *report);

/* Publishes the lag that the primary has sent. */
extern void pgraft_receive_site_lag(PgraftNode *node, raft_id from, const PgraftWireRequest *request);

/* ---- catchup.c ---- */
/*
 * Queries the leader for the commit index.  Answers with the token of a question
 * (question.h) go to pgraft_ha_catch_up_answered() and pgraft_ha_lease_answered(), with the
 * member that the connection belongs to.
 */
extern bool pgraft_ha_query_leader(PgraftNode *node, const struct raft_status *status,
								   uint64 token);

/*
 * Determines whether this member has caught up with the leader's log, and queries the leader if
 * needed.  Returns when to call it again.
 */
extern raft_time pgraft_ha_catch_up(PgraftNode *node, const struct raft_status *status);

/* Marks the member as not caught up, because it is about to replay its log again. */
extern void pgraft_ha_restart_catch_up(void);

/* Returns whether the member has caught up, so that its cluster document is current. */
extern bool pgraft_ha_is_caught_up(void);

/* Records the commit index that this member must reach, if the answer belongs to the open question. */
extern void pgraft_ha_catch_up_answered(raft_id from, uint64 token, bool good,
										raft_index index);

/* ---- server_monitor.c ---- */
/* Updates *server, which the caller keeps between turns. */
extern void pgraft_observe_server(PgraftPolicyServer *server, raft_time now, bool alarmed);

/* ---- session_check.c ---- */
/* Updates what *server says of sessions, and starts a probe if one is due.  Several times a second. */
extern void pgraft_check_sessions(PgraftPolicyServer *server, raft_time now, bool alarmed);

/* ---- log_pipe.c ---- */
/* Returns since when the server log has been blocked; 0 = it is not. */
extern raft_time pgraft_watch_log_pipe(void);

/* ---- prober.c ---- */
/* Aims the probes at the input's peers, and adds the results to the input. */
extern void pgraft_prober_observe(PgraftNet *net, PgraftPolicyInput *input);

/* Switches the prober to its faster rate, or back. */
extern void pgraft_prober_hurry(bool hurry);

/* ---- full_disks.c ---- */

/* Returns whether a disk of the data, the WAL or a tablespace is full.  Only one thread may call it. */
extern bool pgraft_has_full_disk(bool counts_quotas);

/* Returns whether a directory is known to have less than a megabyte left, or no inode. */
extern bool pgraft_disk_is_full(const char *directory, bool counts_quotas);

/* ---- stuck_clients.c ---- */

/*
 * Disconnects clients whose sessions are stuck on a hung disk or a blocked server log, once this
 * server must dismiss them.
 */
extern void pgraft_disconnect_stuck_clients(raft_time now);

#endif							/* PGRAFT_WORKER_INTERNAL_H */
