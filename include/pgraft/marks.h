/*-------------------------------------------------------------------------
 *
 * marks.h
 *	  How members notice that one of them was rolled back to a snapshot (src/policy/marks.c).
 *
 * A *mark* is what a member has on disk and Raft never takes back: its term, and a committed entry.  Members
 * tell each other their marks, and keep the highest that they have heard.  On each new connection they
 * compare before they exchange anything else.
 *
 * The code is pure.  Its hosts are the consensus worker and the simulator in test/ha_sim.  A host calls:
 *
 *	pgraft_marks_reconnect()	when its connection to a peer is made or lost
 *	pgraft_marks_receive()		for each message, and then at once pgraft_marks_message() for its sender
 *	pgraft_marks_step()			in each turn, and then pgraft_marks_message() for each connected peer
 *	pgraft_marks_may_send() and pgraft_marks_may_receive()	for all other traffic
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_MARKS_H
#define PGRAFT_MARKS_H

#include "pgraft/platform.h"
#include "pgraft/raft.h"

#define PGRAFT_MARK_PEERS (2 * RAFT_MAX_MEMBERS)

typedef struct PgraftMark
{
	raft_term	term;
	raft_index	index;			/* of a committed entry; 0 = none */
	raft_term	entry_term;
	uint64		digest;			/* of that entry; 0 = not known */
} PgraftMark;

/* Flags of a message.  These numbers are sent between members. */
#define PGRAFT_MARK_ASKS 0x01	/* the sender waits for an answer */
#define PGRAFT_MARK_ANSWERS 0x02	/* it has compared the receiver's mark */
#define PGRAFT_MARK_CONFLICT 0x04	/* and has committed other entries */
#define PGRAFT_MARK_ROLLED_BACK 0x08	/* it is catching up after a rollback */

typedef struct PgraftMarkMessage
{
	uint32		flags;
	PgraftMark	own;
	PgraftMark	seen;			/* the highest that the receiver has named */
	raft_u64	seen_incarnation;	/* or a predecessor with the same id */
} PgraftMarkMessage;

/* What a member keeps on disk about another one. */
typedef struct PgraftMarkRecord
{
	raft_id		id;
	raft_u64	incarnation;	/* 0 = it has sent no mark */
	PgraftMark	mark;
	bool		finds_conflict; /* this member has evidence of one */
	bool		reports_conflict;	/* the other one says that it has */
} PgraftMarkRecord;

typedef struct PgraftMarkPeer
{
	PgraftMarkRecord record;
	bool		is_rolled_back; /* by its last message */

	/* on the present connection */
	bool		has_answered;
	bool		awaits_answer;
	PgraftMarkMessage sent;
	raft_time	sent_at;		/* 0 = nothing was */
} PgraftMarkPeer;

typedef enum PgraftRollbackState
{
	PGRAFT_ROLLBACK_NONE = 0,
	PGRAFT_ROLLBACK_NOTICED,	/* it takes no part in elections */
	PGRAFT_ROLLBACK_ACCEPTED	/* an operator lets it take part again */
} PgraftRollbackState;

/* All zeros when the log is opened.  The host then restores `state` and the records. */
typedef struct PgraftMarks
{
	PgraftRollbackState state;	/* until the member has caught up */
	PgraftMark	forgotten;		/* the highest that others have seen here */
	raft_index	leader_commit;	/* as heard since the rollback was noticed */
	PgraftMark	own;
	raft_time	own_at;			/* when that last changed */
	bool		has_new_records;	/* the host saves them, and clears this */
	int			n_peers;
	PgraftMarkPeer peers[PGRAFT_MARK_PEERS];
} PgraftMarks;

typedef struct PgraftMarksInput
{
	raft_time	now;
	struct raft *raft;
	struct raft_callbacks log;	/* only `context` and `read_entries` */
} PgraftMarksInput;

/* What pgraft_marks_receive() has learned, as bits. */
#define PGRAFT_MARKS_CLEARED 0x01	/* traffic to that peer may begin */
#define PGRAFT_MARKS_NEW_CONFLICT 0x02
#define PGRAFT_MARKS_BEHIND 0x04	/* call pgraft_marks_roll_back() */

/* Returns the entry of a peer, and creates it if there is none. */
extern PgraftMarkPeer *pgraft_marks_peer(PgraftMarks *marks, const struct raft *raft, raft_id id);

/* Starts over with the comparison, because the connection to this peer is new or lost. */
extern void pgraft_marks_reconnect(PgraftMarks *marks, const struct raft *raft, raft_id id);

/* Drops the record of a peer whose release sends no marks. */
extern void pgraft_marks_forget(PgraftMarks *marks, const struct raft *raft, raft_id id);

/* Compares a peer's message with the log, and records its mark.  Returns PGRAFT_MARKS_* bits. */
extern unsigned int pgraft_marks_receive(PgraftMarks *marks, const PgraftMarksInput *input, raft_id from,
										 raft_u64 incarnation, const PgraftMarkMessage *message);

/* Advances the own mark.  Returns true once, when a member that was rolled back has caught up. */
extern bool pgraft_marks_step(PgraftMarks *marks, const PgraftMarksInput *input);

/* Fills *message and returns true, if one is due for this connected peer. */
extern bool pgraft_marks_message(PgraftMarks *marks, const PgraftMarksInput *input, raft_id to,
								 PgraftMarkMessage *message);

/* Returns whether this member and a current one have committed different entries. */
extern bool pgraft_marks_conflict(const PgraftMarkRecord *record, const struct raft *raft);

/* Returns whether the records have a conflict with any member. */
extern bool pgraft_marks_have_conflict(const PgraftMarks *marks);

/* ----------------------------------------------------------------
 * A member that may have forgotten votes and entries (src/policy/rollback.c, passive.c)
 * ----------------------------------------------------------------
 */

/* Makes the member passive.  Its host must first have recorded that durably. */
extern void pgraft_marks_roll_back(PgraftMarks *marks, struct raft *raft);

/* Returns whether a Raft message may be sent to that peer, or for NULL any other request. */
extern bool pgraft_marks_may_send(const PgraftMarks *marks, const struct raft *raft, raft_id to,
								  const struct raft_message *message);

/* Returns the same for what has arrived, and notes the leader's commit index. */
extern bool pgraft_marks_may_receive(PgraftMarks *marks, const struct raft *raft, raft_id from,
									 const struct raft_message *message);

/* Returns whether a passive member must drop this incoming or outgoing message. */
extern bool pgraft_passive_ignores(const struct raft *raft, raft_id self, const struct raft_message *message);

/* Returns `commit`, or the commit index of a leader's message if that is greater. */
extern raft_index pgraft_passive_hear_commit(raft_index commit, const struct raft_message *message);

/* Returns whether the member has all that a leader has committed, an entry of the leader's term included. */
extern bool pgraft_passive_has_caught_up(const struct raft *raft, raft_index leader_commit);

/* ----------------------------------------------------------------
 * Formats (src/policy/mark_codec.c)
 * ----------------------------------------------------------------
 */
#define PGRAFT_MARK_MESSAGE_BYTES 76
#define PGRAFT_MARK_RECORD_BYTES 64
#define PGRAFT_MARK_FILE_BYTES (PGRAFT_MARK_PEERS * PGRAFT_MARK_RECORD_BYTES)

/* Writes PGRAFT_MARK_MESSAGE_BYTES. */
extern void pgraft_mark_message_encode(const PgraftMarkMessage *message, unsigned char *buffer);

/* Decodes a message.  Returns false if it is too short.  Extra bytes at the end are ignored. */
extern bool pgraft_mark_message_decode(PgraftMarkMessage *message, const unsigned char *data, size_t length);

/* Writes the records as PGRAFT_MARK_FILE_BYTES. */
extern void pgraft_mark_records_encode(const PgraftMarks *marks, uint64 cluster, unsigned char *buffer);

/* Restores the records, except those that are damaged or from another cluster. */
extern void pgraft_mark_records_decode(PgraftMarks *marks, uint64 cluster, const unsigned char *data,
									   size_t length);

#endif							/* PGRAFT_MARKS_H */
