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

#include "pgraft/admission.h"
#include "pgraft/command.h"
#include "pgraft/flush.h"
#include "pgraft/ha.h"
#include "pgraft/held.h"
#include "pgraft/log_size.h"
#include "pgraft/net.h"
#include "pgraft/policy.h"
#include "pgraft/raft.h"
#include "pgraft/request.h"
#include "pgraft/storage.h"
#include "pgraft/version.h"

#define PGRAFT_RECONNECT_MS 1000	/* between two attempts to reach a member */
#define PGRAFT_OPEN_RETRY_MS 1000	/* while there is no space to open the log */

/* ----------------------------------------------------------------
 * The member
 * ----------------------------------------------------------------
 */
typedef struct PgraftPeerContact
{
	raft_id		id;
	raft_time	last_frame;		/* 0 = never */
	raft_time	last_up;		/* when our connection to it broke; 0 = never */
	raft_time	up_since;		/* when the newest one was made */
	bool		up;				/* our connection to it is usable */
	bool		refused;		/* nobody listens there */
	uint64		store_bytes;	/* capacity of its key-value store; 0 = it has
								 * not said so */
	raft_u64	process;		/* random number of its process */
	int			format_version; /* the greatest that this process can read; 0
								 * also if it has not said so */
	char		release[PGRAFT_RELEASE_SIZE];	/* the same */
	raft_time	election_timeout;	/* as it has said last; 0 = it has not */
	raft_time	unnamed_since;	/* first frame of a process that had not named
								 * its release; 0 = none */
	bool		is_first_release;	/* that process runs the first release */
	bool		was_reported;	/* and the server log has said so */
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
	PgraftWireScratch scratch;

	/* counters for the status */
	PgraftStatus status;
	raft_time	members_published;
} PgraftNode;

/* ---- moved.c ---- */
/*
 * Marks the directory as moved.  Returns whether the member may open its log: this is the first
 * attempt, or another member has found it.
 */
extern bool pgraft_moved_begin(PgraftNode *node, const PgraftError *error);

/* Makes the member count as failed until another one finds it, or the identity file changes. */
extern void pgraft_moved_wait(PgraftNode *node, const PgraftError *error);

/* Returns whether this member is the only one in its configuration. */
extern bool pgraft_moved_is_alone(const PgraftNode *node);

/* Records a handshake that addresses this membership, or a later one that this member may join. */
extern void pgraft_moved_on_handshake(PgraftNode *node, const PgraftFrameHeader *header);

/* Records the commit index in a leader's message.  A moved member must reach it before it votes. */
extern void pgraft_moved_record_commit(PgraftNode *node, const struct raft_message *message);

/*
 * Returns whether a member that may have forgotten votes or entries must drop this message, be it
 * its own or another member's.
 */
extern bool pgraft_moved_ignores(const PgraftNode *node, const struct raft_message *message);

/* Records the new directory in the identity file once that is safe.  Called once per turn. */
extern void pgraft_moved_watch(PgraftNode *node);

/* ---- lost.c ---- */
/* Records that this data directory belongs to a member. */
extern void pgraft_lost_record_member(PgraftNode *node);

extern bool pgraft_lost_find(PgraftNode *node);

/* Returns whether a blank server is to create its cluster now. */
extern bool pgraft_lost_is_founder(void);

/* ---- revision.c ---- */
/* Records the store's revision in the data directory, unless the file is recent enough. */
extern void pgraft_revision_step(const PgraftNode *node);

/*
 * Returns the revision with which a new cluster begins, or 0 if the data was never a member's.
 * Members of older releases have left only the other two files.
 */
extern uint64 pgraft_first_revision(void);

/* ---- initial.c ---- */
extern bool pgraft_initial_config(struct raft_config *config, PgraftError *error);

/*
 * Adds a second address for a member, next to the one in the configuration.  An address that the
 * member has given itself counts more.
 */
extern void pgraft_use_initial_endpoint(PgraftNetPeer *peer);

/* ---- node.c ---- */
/*
 * Logs the error, closes the member's state, and leaves it failed until a restart.  This is for
 * state that cannot be trusted, a disk that failed, or a broken invariant.
 */
extern void pgraft_node_fail(PgraftNode *node, const PgraftError *error, const char *what);

/* Writes the identity file.  A moved directory does not become the original by this. */
extern bool pgraft_node_save_identity(PgraftNode *node, PgraftError *error);

/*
 * Marks the member as removed, also in its identity file.  The log may not have the removal, and
 * the others may be unreachable at the next start.
 */
extern void pgraft_node_record_removal(PgraftNode *node);

/* False: the disk does not answer, and keeps the storage open. */
extern bool pgraft_node_close(PgraftNode *node);

/* Closes the network and the member's state, at the end of the process. */
extern void pgraft_node_end(PgraftNode *node);

/* Instead of pgraft_node_fail() when the log needs space to be opened. */
extern void pgraft_node_open_later(PgraftNode *node, const PgraftError *error);

/* Instead of pgraft_node_fail() when a new member's log needs space. */
extern void pgraft_node_join_later(PgraftNode *node, const PgraftError *error);

/* ---- open.c ---- */
/* Creates the engine, restores it and the state machine, and starts both.  Returns false on failure. */
extern bool pgraft_node_open(PgraftNode *node, PgraftError *error);

/* Fills the state machine from the newest snapshot, if there is one. */
extern bool pgraft_node_load_snapshot(PgraftNode *node, PgraftError *error);

extern int	pgraft_read_entries_callback(void *context, raft_index first, size_t max_entries,
										 size_t max_bytes, struct raft_entry *entries,
										 size_t *n_read);
extern int	pgraft_read_snapshot_callback(void *context, raft_index index, raft_u64 offset,
										  size_t max_bytes, const unsigned char **data,
										  size_t *n_read, raft_u64 *total);

/* ---- start.c ---- */
/*
 * Reads the consensus directory, and leaves the member blank, running or failed.  If recovery
 * lacks disk space, disk.c calls this again.
 */
extern void pgraft_node_begin(PgraftNode *node);

/*
 * Opens the log for "recover", although nobody has looked for this member.  The caller must close
 * it in the same turn: once a copy has dialed the others, they take it for the member.
 */
extern void pgraft_node_begin_moved(PgraftNode *node);

/* Marks the directory as a copy and reads it again, after another member has found the original. */
extern void pgraft_node_restart_as_copy(PgraftNode *node);

/* ---- replaced.c ---- */
/*
 * Resets this file's state when the member opens its log.  A new worker of a server that has run
 * for long does not count as returning: each switchover restarts the processes of the old primary.
 */
extern void pgraft_replaced_begin(void);

/* Records that `peer` has refused us as a member of the cluster that it has replaced. */
extern void pgraft_replaced_reported(PgraftNode *node, raft_id peer);

/* Returns whether this message must be dropped, be it our own or another member's. */
extern bool pgraft_replaced_ignores(const struct raft_message *message);

/* Stops a member whose cluster was replaced, or forgets such a report.  Called once per turn. */
extern void pgraft_replaced_watch(PgraftNode *node);

/* Makes the member count as failed until the identity file changes. */
extern void pgraft_replaced_wait(PgraftNode *node);

/* ---- removed.c ---- */
extern void pgraft_remove_old_memberships(PgraftNode *node);

/* ---- disk.c ---- */
/* Once per turn: says what is wrong with the disk, and hands over when the disk is full. */
extern void pgraft_node_watch_disk(PgraftNode *node);

/*
 * Says whether a command may enter the log here: OK, BUSY (soon: leadership moves, or much
 * waits for the disk), or NO_SPACE.
 */
extern PgraftResult pgraft_node_admit_command(PgraftNode *node);

/* ---- turn.c ---- */
/* Carries out all updates that the engine has: sends, writes and applies. */
extern void pgraft_turn_updates(PgraftNode *node);

/* Completes the jobs and snapshots that the threads have finished since the last turn. */
extern void pgraft_turn_take_flushed(PgraftNode *node);

/* Checks the disk and the member's state, trims the log, and starts a snapshot if one is due. */
extern void pgraft_turn_housekeeping(PgraftNode *node);

/* ---- snapshot.c ---- */
/*
 * Starts a snapshot at the applied index, and sets *index to that.  Returns false on failure.  The
 * next turns serialize the store, and a thread writes it.  If nothing new was applied, or a
 * snapshot is under way, only *index is set.
 */
extern bool pgraft_start_snapshot(PgraftNode *node, raft_index *index, PgraftError *error);

/* Serializes a little more of the snapshot, unless the disk is still busy with earlier data. */
extern void pgraft_turn_snapshot(PgraftNode *node);

/* Returns whether the snapshot can continue at once, so that the loop must not sleep. */
extern bool pgraft_turn_snapshot_goes_on(PgraftNode *node);

/* Discards the snapshot that is being serialized, because the leader's is newer. */
extern void pgraft_cancel_snapshot(PgraftNode *node);

/* ---- peers.c ---- */
/* Opens the listener if it is not open.  After a failure it retries every second. */
extern void pgraft_peers_open(PgraftNode *node);

/* Returns whether to listen.  A failed member does not, unless it waits to be found (moved.c). */
extern bool pgraft_peers_should_listen(const PgraftNode *node);

/* Gives the network layer the configuration's members and the newcomers, if they have changed. */
extern void pgraft_peers_refresh(PgraftNode *node);

/* Applies reloaded settings and certificates. */
extern void pgraft_peers_reload(PgraftNode *node);

/* ---- self.c ---- */
/*
 * Restores the inviter from the identity that the member has opened, and passes that identity to the network
 * layer.
 */
extern void pgraft_self_changed(PgraftNode *node);

/* Fills in what this member says of itself in handshakes. */
extern void pgraft_self_fill(const PgraftNode *node, PgraftNetSelf *self);

/* Returns the input of the admission rules, valid until the member opens or closes its state. */
extern PgraftAdmission pgraft_self_admission(PgraftNode *node);

/* ---- sponsor.c ---- */
/* Queries all proven members for that newcomer's identity. */
extern void pgraft_query_who_is(PgraftNode *node, raft_id newcomer);

/* Answers with the member's committed entry in the configuration, or not at all. */
extern void pgraft_answer_who_is(PgraftNode *node, raft_id requester, const PgraftWireRequest *request);

/* Whether that reply identified a newcomer, who may speak from now on. */
extern bool pgraft_admit_newcomer(PgraftNode *node, raft_id from,
								  const PgraftWireReply *reply);

/* ---- service.c ---- */
/* Takes new requests in, and proposes commands that wait for it. */
extern void pgraft_service_propose(PgraftNode *node);

/* Takes every request one step further.  The status must have been published. */
extern void pgraft_service_step(PgraftNode *node);

/* Returns until when the loop may sleep, as far as requests are concerned. */
extern raft_time pgraft_service_deadline(PgraftNode *node);

extern void pgraft_service_applied(PgraftNode *node, const struct raft_entry *entry,
								   const PgraftApplyResult *result);
extern void pgraft_service_read_ready(PgraftNode *node, const struct raft_read_result *read);

/* error: why there is none; NULL = there is one */
extern void pgraft_service_snapshot_done(PgraftNode *node, raft_index index,
										 const PgraftError *error);

/* ---- store_quota.c ---- */
/* Refuses a command that does not even fit into this member's store, before it is forwarded. */
extern PgraftResult pgraft_store_quota_check_own(const void *data, size_t length);

/*
 * Reserves space for a command, on the leader.  With PGRAFT_RESULT_OK, *reserved is kept until the
 * command is applied.  A caller that does not propose the command must release it.
 */
extern PgraftResult pgraft_store_quota_reserve(PgraftNode *node, const void *data, size_t length,
											   uint64 *reserved);

extern void pgraft_store_quota_release(uint64 reserved);

/* Releases the reservation of a command that was applied, whichever member proposed it. */
extern void pgraft_store_quota_applied(const PgraftCommand *command);

/* Records the capacity that another member has announced. */
extern void pgraft_store_quota_record(PgraftNode *node, raft_id peer, uint64 bytes);

/* Finds the members' smallest store again, after an announcement or a change of the members. */
extern void pgraft_store_quota_find_smallest(PgraftNode *node);

/* ---- announce.c ---- */
/* Sends the announcement to one member. */
extern void pgraft_announce(PgraftNode *node, raft_id peer);

/* Sends it to all connected members, after a change of the settings. */
extern void pgraft_announce_to_all(PgraftNode *node);

/* Records the data of another member's announcement in its contact. */
extern void pgraft_announce_received(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);

/* A process of that member connects, which may be of another release than the last one. */
extern void pgraft_announce_on_handshake(PgraftNode *node, raft_id peer, raft_u64 process);

/* The token of the request in which a member names its release.  It is the token of no question. */
#define PGRAFT_RELEASE_TOKEN PG_UINT32_MAX

/* ---- first_release.c ---- */

/* Returns whether this member exchanges messages with that one, as far as its release is concerned. */
extern bool pgraft_release_fits(PgraftNode *node, raft_id peer);

/* Learns the sender's release from a frame.  Returns false if the frame must be ignored. */
extern bool pgraft_release_admits(PgraftNode *node, const PgraftFrameHeader *header,
								  const unsigned char *payload);

/* Writes what to do if a connected member is ignored for its release.  Else leaves the text alone. */
extern void pgraft_release_trouble(PgraftNode *node, char *text, size_t size);

/* ---- format_version.c ---- */

/* Once per turn: records the cluster's format version, and raises it when all members can read more. */
extern void pgraft_format_version_step(PgraftNode *node);

/* Why an entry or a snapshot cannot be used that a newer release wrote. */
extern void pgraft_format_version_error(PgraftError *error, const char *what, raft_index index);

/* ---- expire.c ---- */
extern void pgraft_expire_step(PgraftNode *node);

/* ---- lag.c ---- */
extern void pgraft_lag_sample(PgraftNode *node, const struct raft_status *status,
							  uint64 bytes);
extern void pgraft_lag_of(raft_index index, int64 *bytes, raft_time *since);

/* ---- publish.c ---- */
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
	raft_index	goal;			/* CHANGE_MEMBERS, joining: see
								 * measure_round() */
	raft_time	round_started;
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
} PgraftOperation;

/* Returns the number of operations in progress. */
extern int	pgraft_operation_count(void);

/* Returns one of them.  Answering an operation moves the last one into its position. */
extern PgraftOperation *pgraft_operation_active(int i);

/* Returns the entry that belongs to a slot of the request queue. */
extern PgraftOperation *pgraft_operation_of_slot(int slot);

/* Returns an unused entry for another member's request or an orphan, or NULL. */
extern PgraftOperation *pgraft_operation_find_free(void);

/* Initializes an entry and makes it active.  `slot` is -1 if it has none. */
extern void pgraft_operation_begin(PgraftNode *node, PgraftOperation *op, int slot);

/* NULL for requests of other members, and for orphans. */
extern PgraftSlot *pgraft_operation_slot(const PgraftOperation *op);

/*
 * The backend has gone, but the operation may have begun and must not be left half done.  So
 * the slot is given back, and the operation continues without it.  False when the table is
 * full.
 */
extern bool pgraft_operation_orphan(PgraftNode *node, PgraftOperation *op);

/* Whether another member sent the operation.  That member retries with the next leader itself. */
extern bool pgraft_operation_is_remote(const PgraftOperation *op);

/*
 * Called before an attempt that may have an effect.  False when the backend has gone: it was
 * told that nothing happened, so nothing may.
 */
extern bool pgraft_operation_set_proposed(const PgraftOperation *op);

/* The attempt had no effect.  An earlier one may have had some, and that is not denied. */
extern void pgraft_operation_clear_proposed(const PgraftOperation *op);

/* A command of this server was applied: how long it took is counted. */
extern void pgraft_operation_count_commit(PgraftNode *node, const PgraftOperation *op);

/* The token names this use of the table's entry, for answers that come later. */
extern uint64 pgraft_operation_token(const PgraftOperation *op);

/* NULL when the operation is over. */
extern PgraftOperation *pgraft_operation_of_token(uint64 token);

/* Answers "unknown" if the request may have had an effect, else "failed". */
extern void pgraft_operation_fail(PgraftNode *node, PgraftOperation *op, const char *detail);

extern bool pgraft_is_leader_here(const PgraftNode *node);

/* Returns the leader that this member knows, or 0. */
extern raft_id pgraft_current_leader(const PgraftNode *node);

/* Allocates the table, and draws the number of this worker's client sessions. */
extern void pgraft_service_begin(PgraftNode *node);

/* Fails all operations, as pgraft_operation_fail() does. */
extern void pgraft_service_fail_all(PgraftNode *node, const char *detail);

/* Sends the result to the requesting session or member, and ends the operation. */
extern void pgraft_operation_answer(PgraftNode *node, PgraftOperation *op,
									PgraftResult result, const char *detail);

/* Sends the kept answer to a repeated request.  Returns false if none was kept. */
extern bool pgraft_operation_repeat_answer(PgraftNode *node, raft_id peer, raft_u64 request);

/* Makes the operation wait for `delay` ms, or until the leader changes. */
extern void pgraft_operation_wait(PgraftNode *node, PgraftOperation *op, raft_time delay);

/* Translates an error code of the engine. */
extern PgraftResult pgraft_result_of_raft(int error);

/* ---- forward.c ---- */
/*
 * Returns whether the operation removes this member and may have taken effect.  Such a member may
 * first hear from others that it was removed.  A leader without a successor removes itself.
 */
extern bool pgraft_is_own_removal(const PgraftNode *node, const PgraftOperation *op);

/* Sends an operation to the leader.  Returns false if it was not sent. */
extern bool pgraft_forward(PgraftNode *node, PgraftOperation *op);

/* Sends an operation to one member, which need not lead.  False if that is not connected. */
extern bool pgraft_query_member(PgraftNode *node, PgraftOperation *op, raft_id peer, uint64 argument,
								raft_time max_wait);

/* In PgraftWireRequest.kind: the sender has sent this request before. */
#define PGRAFT_FORWARD_AGAIN 0x100

/* Makes the operations retry at once that were with the old leader, or in our own log. */
extern void pgraft_service_leader_changed(PgraftNode *node);

/* Retries what was sent to a peer whose connection came up or broke, because it may be lost. */
extern void pgraft_service_peer_changed(PgraftNode *node, raft_id peer);

/* Handles the leader's reply to a forwarded operation. */
extern void pgraft_forward_answered(PgraftNode *node, PgraftOperation *op, const PgraftWireReply *reply,
									const char *detail);

/* ---- dispatch.c ---- */
/* Handles a request frame of another member.  Returns nonzero if it is malformed. */
extern int	pgraft_service_request(PgraftNode *node, const PgraftFrameHeader *header,
								   const unsigned char *payload);

/* Handles a reply frame of another member.  Returns nonzero if it is malformed. */
extern int	pgraft_service_reply(PgraftNode *node, const PgraftFrameHeader *header,
								 const unsigned char *payload);

/* ---- send.c ---- */
/* Sends a request that belongs to no operation; its token is a question's (question.h). */
extern bool pgraft_send_request(PgraftNode *node, raft_id peer, int kind, uint64 token, const void *data,
								size_t length);

/* Sends a reply.  It may be lost, and the other member then retries. */
extern void pgraft_send_reply(PgraftNode *node, raft_id peer, raft_u64 request,
							  PgraftResult result, raft_index index, const char *detail);

/* Returns a buffer of at least that size, which is valid until the next frame is sent. */
extern unsigned char *pgraft_send_buffer(size_t length);

/* Sends a request.  Returns false if it could not be queued. */
extern bool pgraft_send_wire_request(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);

/* ---- change_members.c ---- */
/* Copies the changes into the operation, with which they are freed. */
extern void pgraft_changes_keep(PgraftOperation *op, const struct raft_change *changes, int n);

/* Returns whether the operation's changes remove that member. */
extern bool pgraft_changes_include_removal(const PgraftOperation *op, raft_id id);

extern void pgraft_changes_begin(PgraftNode *node, PgraftOperation *op);
extern void pgraft_changes_watch(PgraftNode *node, PgraftOperation *op,
								 const struct raft_status *status);
extern void pgraft_changes_commit(PgraftNode *node, PgraftOperation *op,
								  const struct raft_status *status);

/* Removes all members again that were to be added. */
extern void pgraft_changes_undo(PgraftNode *node, PgraftOperation *op);

/* Submits n changes to the engine as one; op->index is their entry. */
extern int	pgraft_member_change(PgraftNode *node, PgraftOperation *op,
								 const struct raft_change *changes, int n);

/* Advances to `phase`, waits when it is not possible just now, or answers. */
extern void pgraft_member_advance(PgraftNode *node, PgraftOperation *op, int result,
								  PgraftPhase phase);

/* ---- log_read.c ---- */
extern void pgraft_log_read_step(PgraftNode *node, PgraftOperation *op);

/* ---- last_commit.c ---- */
extern void pgraft_last_commit_step(PgraftNode *node, PgraftOperation *op);
extern void pgraft_last_commit_answered(PgraftNode *node, PgraftOperation *op, const PgraftWireReply *reply);
extern void pgraft_last_commit_requested(PgraftNode *node, raft_id from, const PgraftWireRequest *request);

/* ---- task.c: what one member requests of another ---- */
extern void pgraft_task_step(PgraftNode *node, PgraftOperation *op);
extern void pgraft_task_answered(PgraftNode *node, PgraftOperation *op,
								 const PgraftWireReply *reply, const char *detail);
extern void pgraft_task_requested(PgraftNode *node, raft_id from,
								  const PgraftWireRequest *request);

/* ---- recover.c ---- */
extern void pgraft_recover_step(PgraftNode *node, PgraftOperation *op);

/* ---- join.c ---- */
/* If the disk is full, this is false and leaves a member that is blank, or tries again. */
extern bool pgraft_node_bootstrap(PgraftNode *node, PgraftError *error);

/*
 * Makes a blank server a member after an invitation, with an empty log under the incarnation that
 * the cluster gave it.  Everything else comes from the leader.
 */
extern bool pgraft_node_adopt(PgraftNode *node, raft_u64 cluster_uid, raft_u64 incarnation,
							  const struct raft_member *inviter, PgraftError *error);

/*
 * Closes the state of an ended membership, and moves it aside rather than deleting it.  Called
 * when the cluster invites a removed member under a new incarnation.
 */
extern bool pgraft_node_retire(PgraftNode *node, PgraftError *error);

/* ---- report.c ---- */
extern raft_u64 pgraft_random_u64(void);

/* Writes an error of that form to the server log, with its SQLSTATE. */
extern void pgraft_report(int elevel, const PgraftError *error);

/* ---- contact.c ---- */
/* Returns the entry of that member, which it creates if there is none. */
extern PgraftPeerContact *pgraft_contact(PgraftNode *node, raft_id id);

/* Returns whether the configuration has that id. */
extern bool pgraft_is_member(const PgraftNode *node, raft_id id);

/*
 * Records contact with another cluster of the same name, for pgraft_health.  After "recover" the
 * old members may have a primary, too.
 */
extern void pgraft_record_foreign_cluster(void);

/* ---- members.c ---- */
/* Takes an operation that changes the members or the leader one step further. */
extern void pgraft_member_step(PgraftNode *node, PgraftOperation *op);

/* ---- member_codec.c ---- */
/* Encodes a member as a configuration with nobody else in it.  Returns the length. */
extern size_t pgraft_member_encode(const struct raft_member *member, unsigned char *buffer);

extern bool pgraft_member_decode(struct raft_member *member, const unsigned char *data,
								 size_t length);
extern size_t pgraft_changes_bytes(const struct raft_change *changes, int n);
extern void pgraft_changes_encode(const struct raft_change *changes, int n,
								  unsigned char *buffer);

/* Decodes at most RAFT_MAX_MEMBERS changes.  Returns their number, or 0 if the data is invalid. */
extern int	pgraft_changes_decode(struct raft_change *changes, const unsigned char *data,
								  size_t length);

/* ---- policy_host.c ---- */
/* Once per turn, after the updates: leader's decisions, lease. */
extern void pgraft_ha_step(PgraftNode *node);

/* Returns until when the loop may sleep, as far as HA mode is concerned. */
extern raft_time pgraft_ha_deadline(void);

extern void pgraft_ha_lease_answered(raft_id from, uint64 token, bool good, raft_index index);

/* Returns whether this leader may answer a question of HA mode from that member. */
extern bool pgraft_ha_may_answer(PgraftNode *node, raft_id from);
extern void pgraft_ha_receive_health_message(PgraftNode *node, raft_id from,
											 const PgraftWireRequest *request);

/* ---- revoked.c ---- */
extern void pgraft_revoked_restore(PgraftNode *node);	/* after the network got
														 * its peers */
extern void pgraft_revoked_step(PgraftNode *node);	/* once per turn */

/* ---- standby_decoding.c ---- */
extern void pgraft_query_confirmed(PgraftNode *node);	/* once per turn */
extern void pgraft_receive_confirmed(PgraftNode *node, raft_id from, const PgraftWireRequest *request);

/* ---- catchup.c ---- */
/*
 * Queries the leader for the commit index.  Answers with the token of a question
 * (question.h) go to pgraft_ha_catch_up_answered() and pgraft_ha_lease_answered(), with the
 * member that the connection belongs to.
 */
extern bool pgraft_ha_query_leader(PgraftNode *node, const struct raft_status *status,
								   uint64 token);
extern raft_time pgraft_ha_catch_up(PgraftNode *node, const struct raft_status *status);
extern void pgraft_ha_restart_catch_up(void);
extern bool pgraft_ha_is_caught_up(void);
extern void pgraft_ha_catch_up_answered(raft_id from, uint64 token, bool good,
										raft_index index);

/* ---- server_monitor.c ---- */
/* Updates *server, which the caller keeps between turns. */
extern void pgraft_observe_server(PgraftPolicyServer *server, raft_time now, bool alarmed);
extern void pgraft_request_keepalive(void);

/* ---- session_check.c ---- */
/* Updates what *server says of sessions, and starts a probe if one is due.  Several times a second. */
extern void pgraft_check_sessions(PgraftPolicyServer *server, raft_time now);

/* ---- log_pipe.c ---- */
/* Returns since when the server log has been blocked; 0 = it is not. */
extern raft_time pgraft_watch_log_pipe(void);

/* ---- prober.c ---- */
/* Aims the probes at the input's peers, and adds the results to the input. */
extern void pgraft_prober_observe(PgraftPolicyInput *input);
extern void pgraft_prober_hurry(bool hurry);

/* ---- stuck_clients.c ---- */
extern void pgraft_disconnect_stuck_clients(raft_time now);

#endif							/* PGRAFT_WORKER_INTERNAL_H */
