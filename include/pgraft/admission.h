/*-------------------------------------------------------------------------
 *
 * admission.h
 *	  Who may connect to a member, how a handshake is answered, and whom a member dials.
 *
 * These functions only decide.  They use no socket, file, clock or global variable, so that
 * the simulator and a fuzz target run the same code as a server.
 *
 * A handshake is checked in two steps.  The network layer compares the certificate with the
 * name that belongs to the sender's id.  Then the host calls pgraft_admission_check() and acts on the result.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_ADMISSION_H
#define PGRAFT_ADMISSION_H

#include "pgraft/net.h"

/* The most that a member dials: its configuration, and as many newcomers. */
#define PGRAFT_MAX_PEERS (2 * RAFT_MAX_MEMBERS)

/*
 * A handshake that expects an incarnation with this bit is an objection to a recovery.  The other bits are
 * the length of the sender's streak (succession.h).
 */
#define PGRAFT_OBJECTION (UINT64CONST(1) << 63)

/* A table that the host owns, with room for RAFT_MAX_MEMBERS. */
typedef struct PgraftPeerTable
{
	PgraftNetPeer *peers;
	int		   *n;
} PgraftPeerTable;

/* What a member knows at this moment.  The host fills it again after each change. */
typedef struct PgraftAdmission
{
	const struct raft *raft;	/* NULL = blank */
	const char *cluster_id;
	raft_u64	cluster_uid;
	raft_id		id;
	raft_u64	incarnation;
	const char *failure;		/* why it has stopped; NULL = it works */
	bool		removed;
	raft_u64	successor;		/* the cluster whose takeover has stopped it */
	bool		has_data;		/* it may join only data_cluster */
	raft_u64	data_cluster;
	raft_time	now;
	raft_time	election_timeout;

	/* The host keeps these between handshakes.  They begin as zeros. */
	PgraftPeerTable newcomers;	/* proven, but not in the configuration */
	PgraftPeerTable advertised; /* members, as they described themselves */
	raft_u64   *announced;		/* the later incarnation under which a known
								 * member has connected to this one */
} PgraftAdmission;

typedef enum PgraftAdmissionStep
{
	PGRAFT_ADMISSION_NOTHING,
	PGRAFT_ADMISSION_FOREIGN_CLUSTER,	/* refused: another cluster of this
										 * name */
	PGRAFT_ADMISSION_QUERY_MEMBERS, /* refused: query the members for the
									 * peer's identity */
	PGRAFT_ADMISSION_RETIRE,	/* become blank, then check again */
	PGRAFT_ADMISSION_RETURN,	/* the same, but keep the files that describe
								 * the data */
	PGRAFT_ADMISSION_JOIN		/* admitted: take the offered membership */
} PgraftAdmissionStep;

typedef struct PgraftAdmissionResult
{
	PgraftHelloStatus status;	/* the answer */
	PgraftAdmissionStep step;	/* what the host does first */
	bool		is_addressed;	/* the cluster's name and the id are ours */
} PgraftAdmissionResult;

typedef bool (*PgraftHasName) (void *certificate, const char *name);

/* ---- for the network layer ---- */

/* Returns whether another member could have sent this handshake.  If not, it gets no answer. */
extern bool pgraft_admission_is_possible(raft_id own_id, const PgraftFrameHeader *header,
										 const PgraftHello *hello);

/* Returns a name that the sender's certificate must contain but does not, or NULL if it has them all. */
extern const char *pgraft_admission_missing_name(const char *expected, const PgraftHello *hello,
												 PgraftHasName has_name, void *certificate);

/* Returns whether the sender is a stranger: it was refused, and its id is unknown. */
extern bool pgraft_admission_is_stranger(PgraftHelloStatus status, bool name_is_known);

/* Returns whether even a stranger from this cluster is told our cluster's number. */
extern bool pgraft_admission_announces_cluster(const PgraftNetSelf *self, raft_u64 cluster_uid);

/* Returns whether the sender belongs to another cluster of this name, and expects its member here. */
extern bool pgraft_admission_is_claim(const PgraftNetSelf *self, const PgraftFrameHeader *header,
									  const PgraftHello *hello, bool is_tls);

/* The kind of request that carries marks (marks.h).  Its argument is 1 if the sender leads. */
#define PGRAFT_MARKS_REQUEST 24

/*
 * Returns whether only a leader sends such a frame.  One that has marks of the receiver sends
 * nothing else.
 */
extern bool pgraft_admission_proves_leader(const PgraftFrameHeader *header, const unsigned char *payload);

/* Initializes the header of a frame.  For a stranger it is all zeros, so that it reveals nothing. */
extern void pgraft_admission_fill_header(const PgraftNetSelf *self, bool is_stranger, raft_id to,
										 raft_u64 to_incarnation, PgraftFrameHeader *header);

/* Initializes a handshake or its answer.  For a stranger it is all zeros. */
extern void pgraft_admission_fill_hello(const PgraftNetSelf *self, bool is_stranger,
										PgraftHello *hello);

/* ---- for the host ---- */

/* Copies the name that the certificate of this id must contain.  Returns false for an unknown id. */
extern bool pgraft_admission_expected_name(const PgraftAdmission *own, raft_id id, char *name);

/*
 * Returns whether this peer may end the membership, by a removal or a takeover.  A member may, and during
 * the replay also a newcomer such as the inviter: the configuration may not name anybody yet.
 */
extern bool pgraft_admission_trusts(const PgraftAdmission *own, raft_id peer);

/*
 * Decides whether to admit the sender of a handshake, and what the host must do next.  The certificate
 * must already be verified.  `text` may receive a reason for the log, which is never sent.
 */
extern PgraftAdmissionResult pgraft_admission_check(const PgraftAdmission *own,
													const PgraftFrameHeader *header,
													const PgraftHello *hello, char *text, size_t text_size);

/* Records the address and the incarnation of an admitted sender.  Returns whether a table has changed. */
extern bool pgraft_admission_remember(const PgraftAdmission *own, const PgraftFrameHeader *header,
									  const PgraftHello *hello);

/* Returns the number of the cluster that "recover" creates from this one.  It is never 0. */
extern raft_u64 pgraft_admission_next_cluster(raft_u64 cluster_uid, raft_u64 chance);

/* Returns whether "recover" created the first cluster from the other. */
extern bool pgraft_admission_has_replaced(raft_u64 cluster_uid, raft_u64 other);

/* Updates the tables after the configuration was changed or committed, or the leader has changed. */
extern void pgraft_admission_follow_config(const PgraftAdmission *own);

/* Returns the member with this id if its addition is committed, and otherwise NULL. */
extern const struct raft_member *pgraft_admission_find_committed_member(const struct raft *raft, raft_id id);

/*
 * Admits a newcomer on the word of member `from`.  Returns false if `from` cannot act as its sponsor.
 * Sets *changed if a table has changed.
 */
extern bool pgraft_admission_believe(const PgraftAdmission *own, raft_id from,
									 const struct raft_member *member, bool *changed);

/*
 * Lists the other members and the newcomers in `peers`, which has PGRAFT_MAX_PEERS elements.  Returns
 * their number.
 */
extern int	pgraft_admission_list_peers(const PgraftAdmission *own, PgraftNetPeer *peers);

/* Returns whether this refusal by a dialed peer proves that this member was removed. */
extern bool pgraft_admission_confirms_removal(const PgraftAdmission *own, raft_id peer,
											  PgraftHelloStatus refusal);

/* Copies a member's name, or else its default, into a buffer of RAFT_NAME_SIZE. */
extern void pgraft_copy_member_name(const struct raft_member *member, char *name);

/* Returns the sender of an invitation as a member, for the new member's identity file. */
extern struct raft_member pgraft_admission_inviter(const PgraftFrameHeader *header,
												   const PgraftHello *hello);

/*
 * Makes the current leader the inviter while this member is still replaying the log.  Returns whether
 * *inviter has changed.
 */
extern bool pgraft_admission_update_inviter(const PgraftAdmission *own, struct raft_member *inviter);

/* Adds the recorded inviter to the newcomers, if this member is still replaying the log. */
extern void pgraft_admission_restore_inviter(const PgraftAdmission *own,
											 const struct raft_member *inviter);

#endif							/* PGRAFT_ADMISSION_H */
