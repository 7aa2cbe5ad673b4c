/*-------------------------------------------------------------------------
 *
 * test_marks.c
 *	  What a member concludes from marks, what it may send meanwhile, and their formats.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/bytes.h"
#include "pgraft/marks.h"

#include "plain_allocator.h"
#include "tap.h"

#define PEER 2
#define CLUSTER 77
#define CLEARED PGRAFT_MARKS_CLEARED
#define BEHIND (PGRAFT_MARKS_CLEARED | PGRAFT_MARKS_BEHIND)
#define CONFLICT PGRAFT_MARKS_NEW_CONFLICT
#define OTHER 999				/* the digest of other contents */

static PgraftMarks marks;
static PgraftMarksInput input;

/*
 * The member is in term 5.  It has a snapshot at 10 of term 2, then 11 to 14 of term 3,
 * committed up to 12.
 */
static const struct
{
	PgraftMark	own;			/* of the peer; digest 0 = as in the log */
	PgraftMark	seen;
	uint32		flags;
	unsigned int learned;
	const char *name;
}			answers[] = {
	{{5, 12, 3, 0}, {0, 0, 0, 0}, 0, CLEARED, "a peer that has seen nothing"},
	{{5, 12, 3, 0}, {5, 12, 3, 0}, 0, CLEARED, "the committed entry"},
	{{5, 20, 5, 0}, {5, 14, 3, 0}, 0, CLEARED, "an entry beyond the commit index, which a crash has lowered"},
	{{5, 20, 5, 0}, {2, 4, 1, 0}, 0, CLEARED, "an entry that a snapshot covers"},
	{{9, 20, 9, 0}, {5, 12, 3, 0}, 0, CLEARED, "a peer that is merely ahead"},
	{{5, 20, 3, 0}, {5, 15, 3, 0}, 0, BEHIND, "an entry beyond the log"},
	{{6, 12, 3, 0}, {6, 12, 3, 0}, 0, BEHIND, "a forgotten term"},
	{{5, 20, 4, 0}, {5, 14, 4, 0}, 0, BEHIND, "an uncommitted entry of another term"},
	{{5, 20, 3, 0}, {5, 13, 3, OTHER}, 0, BEHIND, "an uncommitted entry of the same term with other contents"},
	{{5, 20, 3, 0}, {5, 12, 3, OTHER}, 0, CONFLICT, "a committed entry with other contents"},
	{{5, 11, 4, 0}, {0, 0, 0, 0}, 0, CONFLICT, "a peer that has committed an entry of another term"},
	{{5, 11, 3, OTHER}, {0, 0, 0, 0}, 0, CONFLICT, "a peer that has committed other contents"},
	{{5, 90, 2, 0}, {5, 80, 2, 0}, 0, CONFLICT, "a peer whose later entry has an earlier term"},
	{{5, 90, 3, 0}, {5, 80, 3, 0}, PGRAFT_MARK_CONFLICT, CONFLICT, "a conflict that only the peer can see"}
};

static void
start_member(int n_voters)
{
	static struct raft_snapshot_meta meta;
	struct raft_hard_state hard_state = {.term = 5, .commit = 12};
	struct raft_params params = {.id = 1, .incarnation = 1, .seed = 1};
	bool		good;

	if (input.raft != NULL)
		raft_destroy(input.raft);
	memset(&marks, 0, sizeof(marks));
	meta = (struct raft_snapshot_meta) {.index = 10, .term = 2,
										.config = {.index = 1, .n_members = n_voters}};
	for (int i = 0; i < n_voters; i++)
		meta.config.members[i] = (struct raft_member) {.id = (raft_id) i + 1, .incarnation = 1,
													   .role = RAFT_VOTER, .target_role = RAFT_VOTER,
													   .port = 7000, .address = "host"};
	raft_params_default(&params);
	good = raft_create(&input.raft, &params, &plain_allocator, &input.log) == RAFT_OK &&
		raft_restore_hard_state(input.raft, &hard_state) == RAFT_OK &&
		raft_restore_snapshot(input.raft, &meta) == RAFT_OK &&
		raft_restore_log_start(input.raft, 10, 2) == RAFT_OK;
	for (raft_index index = 11; good && index <= 14; index++)
	{
		struct raft_entry entry = {.index = index, .term = 3, .type = RAFT_ENTRY_NORMAL, .length = 1};

		entry.data = (const unsigned char *) "x";
		good = raft_restore_entry(input.raft, &entry) == RAFT_OK;
	}
	input.now = 1000;
	if (!good || raft_start(input.raft, input.now) != RAFT_OK)
		abort();
	(void) pgraft_marks_step(&marks, &input);
}

static int
read_entries(void *context, raft_index first, size_t max_entries, size_t max_bytes,
			 struct raft_entry *entries, size_t *n_read)
{
	(void) context;
	(void) max_entries;
	(void) max_bytes;
	*entries = (struct raft_entry) {.index = first, .term = 3, .type = RAFT_ENTRY_NORMAL, .length = 1};
	entries->data = (const unsigned char *) "x";
	*n_read = 1;
	return RAFT_OK;
}

static raft_u64 addressee = 1;	/* the incarnation that the peer answers */

static unsigned int
receive(uint32 flags, PgraftMark own, PgraftMark seen, raft_u64 incarnation)
{
	PgraftMarkMessage message = {flags, own, seen, addressee};
	unsigned char bytes[PGRAFT_MARK_MESSAGE_BYTES];

	message.own.digest = own.digest != 0 ? own.digest : marks.own.digest;
	message.seen.digest = seen.digest != 0 ? seen.digest : marks.own.digest;
	pgraft_mark_message_encode(&message, bytes);
	memset(&message, 0, sizeof(message));
	if (!pgraft_mark_message_decode(&message, bytes, sizeof(bytes)))
		abort();
	return pgraft_marks_receive(&marks, &input, PEER, incarnation, &message);
}

static bool
may_send(int type)
{
	return pgraft_marks_may_send(&marks, input.raft, PEER,
								 &(struct raft_message) {.type = type, .from = 1, .to = PEER});
}

static bool
may_receive(int type, raft_term term)
{
	return pgraft_marks_may_receive(&marks, input.raft, PEER,
									&(struct raft_message) {.type = type, .from = PEER, .to = 1,
															.term = term});
}

static void
test_exchange(void)
{
	const PgraftMark ahead = {5, 20, 3, 0};
	PgraftMarkMessage message;

	start_member(3);
	ok(marks.own.term == 5 && marks.own.index == 12 && marks.own.entry_term == 3 && marks.own.digest != 0,
	   "the own mark is the term and the committed entry, not the last one");
	ok(may_send(RAFT_MSG_APPEND), "a peer that has never sent a mark is not waited for");
	ok(pgraft_marks_message(&marks, &input, PEER, &message) && message.flags == PGRAFT_MARK_ASKS, "it is asked");
	input.now += 1000;
	ok(!pgraft_marks_message(&marks, &input, PEER, &message), "but only once");
	is_u64(receive(PGRAFT_MARK_ASKS, ahead, ahead, 1), 0, "a question has no verdict, and proves no rollback");
	ok(!may_send(RAFT_MSG_APPEND) && !pgraft_marks_may_send(&marks, input.raft, PEER, NULL), "all else waits for the answer");
	ok(pgraft_marks_message(&marks, &input, PEER, &message) && message.seen.index == 20 &&
	   message.flags == (PGRAFT_MARK_ASKS | PGRAFT_MARK_ANSWERS), "the answer has the peer's mark, and asks again");
	addressee = 7;
	is_u64(receive(PGRAFT_MARK_ANSWERS, ahead, ahead, 1), 0, "an answer to another incarnation proves no rollback");
	addressee = 1;
	(void) receive(PGRAFT_MARK_ANSWERS, marks.own, marks.own, 1);
	ok(may_send(RAFT_MSG_APPEND), "the answer lets the traffic begin");
	is_u64(marks.peers[0].record.mark.index, 20, "a record never goes down");
	pgraft_marks_reconnect(&marks, input.raft, PEER);
	ok(!may_send(RAFT_MSG_APPEND), "a new connection waits again");
	(void) receive(PGRAFT_MARK_ASKS, (PgraftMark) {0, 0, 0, 0}, marks.own, 30);
	is_u64(marks.peers[0].record.mark.index, 0, "a new incarnation begins with a new record");
}

static void
test_passive(void)
{
	struct raft_status status;

	start_member(3);
	(void) receive(PGRAFT_MARK_ANSWERS, (PgraftMark) {7, 20, 7, 0}, (PgraftMark) {7, 20, 7, 0}, 1);
	pgraft_marks_roll_back(&marks, input.raft);
	raft_status(input.raft, &status);
	is_u64(status.last_index, 12, "a member that was rolled back drops its uncommitted entries");
	ok(!may_send(RAFT_MSG_PREVOTE) && !may_send(RAFT_MSG_VOTE_REPLY) && !may_send(RAFT_MSG_APPEND) &&
	   !may_receive(RAFT_MSG_VOTE, 8), "it takes no part in elections");
	marks.peers[0].record.mark.index = 19;
	ok(!may_receive(RAFT_MSG_APPEND, 7), "it ignores a leader that lacks what it has forgotten");
	marks.peers[0].record.mark.index = 20;
	ok(may_receive(RAFT_MSG_APPEND, 7) && may_send(RAFT_MSG_APPEND_REPLY), "it follows a leader");
	ok(!may_receive(RAFT_MSG_APPEND, 6), "but none from before the term that it has forgotten");
	ok(!pgraft_marks_step(&marks, &input), "without a leader it does not catch up");
	marks.state = PGRAFT_ROLLBACK_ACCEPTED;
	ok(may_send(RAFT_MSG_VOTE_REPLY) && !may_send(RAFT_MSG_PREVOTE), "once accepted, it votes for the member that has more");
	pgraft_marks_reconnect(&marks, input.raft, PEER);
	(void) receive(PGRAFT_MARK_ANSWERS | PGRAFT_MARK_ROLLED_BACK, marks.own, (PgraftMark) {7, 20, 7, 0}, 1);
	ok(marks.state == PGRAFT_ROLLBACK_ACCEPTED && may_send(RAFT_MSG_PREVOTE), "and stands itself if that one cannot");

	start_member(2);
	pgraft_marks_roll_back(&marks, input.raft);
	ok(may_receive(RAFT_MSG_VOTE, 8) && may_send(RAFT_MSG_VOTE_REPLY) && !may_send(RAFT_MSG_VOTE),
	   "one of two voters votes for the other");
}

static void
test_conflict(void)
{
	unsigned char file[PGRAFT_MARK_FILE_BYTES];

	start_member(3);
	(void) receive(PGRAFT_MARK_ANSWERS, (PgraftMark) {5, 11, 3, OTHER}, marks.own, 1);
	ok(!may_receive(RAFT_MSG_SNAPSHOT, 9) && !may_send(RAFT_MSG_APPEND), "members with different histories ignore each other");
	pgraft_mark_records_encode(&marks, CLUSTER, file);
	pgraft_mark_records_decode(&marks, CLUSTER + 1, file, sizeof(file));
	is_u64(marks.n_peers, 0, "the records of another cluster do not count");
	pgraft_mark_records_decode(&marks, CLUSTER, file, sizeof(file));
	(void) receive(PGRAFT_MARK_ASKS, (PgraftMark) {9, 500, 9, 0}, marks.own, 1);
	ok(pgraft_marks_have_conflict(&marks), "a conflict outlasts a restart, and the evidence");
	(void) receive(PGRAFT_MARK_ASKS, (PgraftMark) {0, 0, 0, 0}, marks.own, 30);
	ok(!pgraft_marks_have_conflict(&marks), "it ends with the membership");
	file[30] ^= 1;
	pgraft_mark_records_decode(&marks, CLUSTER, file, sizeof(file));
	is_u64(marks.n_peers, 0, "a damaged record is dropped");
}

int
main(void)
{
	input.log.read_entries = read_entries;
	for (size_t i = 0; i < lengthof(answers); i++)
	{
		start_member(3);
		is_u64(receive(answers[i].flags | PGRAFT_MARK_ANSWERS, answers[i].own, answers[i].seen, 1),
			   answers[i].learned, answers[i].name);
	}
	test_exchange();
	test_passive();
	test_conflict();
	raft_destroy(input.raft);
	return tap_done();
}
