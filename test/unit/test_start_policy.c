/*-------------------------------------------------------------------------
 *
 * test_start_policy.c
 *	  What a starting server is (pgraft/start_policy.h): named situations, and rules for all inputs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_start_policy.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/start_policy.h"

#include "tap.h"

#define MARKERS (PGRAFT_MARKER_COPY + 1)
#define PORTS (PGRAFT_PORT_OTHER + 1)
#define DIRECTORIES (PGRAFT_DIRECTORY_CONFIGURED + 1)
#define INPUTS (MARKERS * PORTS * DIRECTORIES * 2 * 2)

#define FACTS(marker, port, directory) \
	PGRAFT_MARKER_##marker, PGRAFT_PORT_##port, PGRAFT_DIRECTORY_##directory
#define ROW(name, marker, port, directory, is_backup, answers, kind) \
	{name, {FACTS(marker, port, directory), is_backup, answers}, PGRAFT_START_##kind}

static const struct
{
	const char *name;
	PgraftStartInput input;
	PgraftStartKind kind;
}			situations[] = {
	ROW("a member that restarts", ORIGINAL, OF_MEMBER, OWN, false, false, MEMBER),
	ROW("a member whose file was lost in a power cut", ABSENT, OF_MEMBER, OWN, false, false, MEMBER),
	ROW("a member with a new port", ORIGINAL, OTHER, OWN, false, true, MEMBER),
	ROW("a member with a new port and an empty file", DAMAGED, OTHER, OWN, false, true, MEMBER),
	ROW("a member with a new port and a configured directory", MEMBER, OTHER, CONFIGURED, false, false, MEMBER),
	ROW("a member on a new disk and port", MEMBER, OTHER, MOVED, false, false, MEMBER),
	ROW("a member with a new port and a damaged identity", ABSENT, OTHER, DAMAGED, false, true, MEMBER),
	ROW("a member that moves to its peers' port", ORIGINAL, OF_PEER, OWN, false, false, MEMBER),
	ROW("a member that is restored in place", ABSENT, OF_MEMBER, OWN, true, false, MEMBER),
	ROW("a standby that joins at a new port", PREPARED, OTHER, ABSENT, true, true, MEMBER),
	ROW("a new server", ABSENT, UNRECORDED, ABSENT, false, false, MEMBER),
	ROW("a backup at another port", ABSENT, OTHER, ABSENT, true, false, COPY),
	ROW("a backup that finds a stopped member's directory", ABSENT, OTHER, CONFIGURED, true, false, COPY),
	ROW("that backup at its second start", COPY, OTHER, CONFIGURED, false, false, COPY),
	ROW("a copy that release 1.3 has opened", ABSENT, OTHER, ABSENT, false, false, COPY),
	ROW("a copy of the data directory's files", MEMBER, OTHER, ABSENT, false, false, COPY),
	ROW("a copy of both directories beside the member", MEMBER, OTHER, MOVED, false, true, COPY),
	ROW("a copy that finds a running member's directory", MEMBER, OTHER, IN_USE, false, false, COPY),
	ROW("a backup at a member's port", ABSENT, OF_MEMBER, ABSENT, true, false, UNKNOWN),
	ROW("a backup at a peer's port", ABSENT, OF_PEER, CONFIGURED, true, false, UNKNOWN),
	ROW("both directories, opened as a copy by 1.3", ABSENT, OTHER, MOVED, false, false, UNKNOWN),
	ROW("a member without its second volume", ORIGINAL, OF_MEMBER, ABSENT, false, false, UNKNOWN),
	ROW("that member with a new port", ORIGINAL, OTHER, ABSENT, false, false, UNKNOWN),
	ROW("that member with a pooler at its old port", ORIGINAL, OTHER, ABSENT, false, true, UNKNOWN),
	ROW("that member with a new port and an empty file", DAMAGED, OTHER, ABSENT, false, false, UNKNOWN),
	ROW("unmarked data that finds a member's directory", ABSENT, OTHER, CONFIGURED, false, false, UNKNOWN)
};

/* Returns the input with this number. */
static PgraftStartInput
input_of(int number)
{
	PgraftStartInput input;

	input.marker = (PgraftStartMarker) (number % MARKERS);
	input.port = (PgraftStartPort) (number / MARKERS % PORTS);
	input.directory = (PgraftStartDirectory) (number / MARKERS / PORTS % DIRECTORIES);
	input.is_backup = number / (INPUTS / 4) % 2 != 0;
	input.member_answers = number / (INPUTS / 2) != 0;
	return input;
}

static bool
is_copy(PgraftStartInput input)
{
	return pgraft_classify_start(&input) == PGRAFT_START_COPY;
}

/* Returns whether the input has evidence of a copy besides its port and missing files. */
static bool
has_evidence(const PgraftStartInput *input)
{
	return input->marker == PGRAFT_MARKER_COPY || input->is_backup || input->member_answers ||
		input->directory == PGRAFT_DIRECTORY_IN_USE;
}

static void
test_all_inputs(void)
{
	int			at_members_port = 0;
	int			prepared = 0;
	int			with_directory = 0;
	int			originals = 0;
	int			closed = 0;
	int			unknown_members = 0;
	int			restored_members = 0;
	int			unsealed = 0;
	int			stale = 0;

	for (int i = 0; i < INPUTS; i++)
	{
		PgraftStartInput input = input_of(i);
		bool		is_intact = input.marker != PGRAFT_MARKER_ORIGINAL &&
			input.marker != PGRAFT_MARKER_DAMAGED;
		bool		is_restored = input.marker == PGRAFT_MARKER_COPY ||
			(input.marker == PGRAFT_MARKER_ABSENT && input.is_backup);

		at_members_port += is_copy(input) && input.port != PGRAFT_PORT_OTHER;
		prepared += input.marker == PGRAFT_MARKER_PREPARED &&
			pgraft_classify_start(&input) != PGRAFT_START_MEMBER;
		with_directory += is_copy(input) && !has_evidence(&input) &&
			input.directory != PGRAFT_DIRECTORY_ABSENT;
		originals += is_copy(input) && !has_evidence(&input) && !is_intact;
		closed += !is_copy(input) && is_restored && input.port == PGRAFT_PORT_OTHER;
		unknown_members += pgraft_classify_start(&input) == PGRAFT_START_UNKNOWN &&
			input.port == PGRAFT_PORT_OF_MEMBER &&
			input.directory != PGRAFT_DIRECTORY_ABSENT && input.directory != PGRAFT_DIRECTORY_IN_USE;
		restored_members += is_restored && pgraft_classify_start(&input) == PGRAFT_START_MEMBER &&
			(input.port == PGRAFT_PORT_OF_PEER || input.port == PGRAFT_PORT_OTHER);
		unsealed += pgraft_may_stream_outside(&input) &&
			(input.directory != PGRAFT_DIRECTORY_ABSENT || input.port == PGRAFT_PORT_UNRECORDED ||
			 (input.marker != PGRAFT_MARKER_ABSENT && input.marker != PGRAFT_MARKER_COPY));
		stale += is_restored && input.directory == PGRAFT_DIRECTORY_ABSENT &&
			!pgraft_may_stream_outside(&input) &&
			(input.port == PGRAFT_PORT_OF_MEMBER || input.port == PGRAFT_PORT_OF_PEER);
	}
	ok(at_members_port == 0, "no server is a copy unless its port is known to be no member's");
	ok(prepared == 0, "data that pgraftctl has prepared is always the member's");
	ok(with_directory == 0, "a server with a consensus directory is no copy without evidence");
	ok(originals == 0, "the original directory, or one with an empty file, is no copy without evidence");
	ok(closed == 0, "a restored backup at another port always opens");
	ok(unknown_members == 0, "an unknown server at the member's port has no consensus directory that it could use");
	ok(restored_members == 0, "a restored backup is the member only at the member's own port");
	ok(unsealed == 0, "a server with a consensus directory or a member's file never streams outside the seal");
	ok(stale == 0, "a restored backup at any member's port may stream outside the cluster");
}

int
main(void)
{
	for (size_t i = 0; i < lengthof(situations); i++)
		ok(pgraft_classify_start(&situations[i].input) == situations[i].kind, "classified correctly: %s",
		   situations[i].name);
	test_all_inputs();
	return tap_done();
}
