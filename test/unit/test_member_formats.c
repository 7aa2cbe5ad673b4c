/*-------------------------------------------------------------------------
 *
 * test_member_formats.c
 *	  The state files keep their released bytes, and no truncated one passes for absent or intact.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_member_formats.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "datadir/datadir.h"

#include "tap.h"

typedef struct Sample
{
	/* Parses a text and formats it again.  Returns NULL unless it is good. */
	const char *(*rewrite) (const char *text);
	const char *text;
	size_t		shortest;		/* length from which truncation cannot be
								 * detected; 0 = it always can */
} Sample;

static PgraftStateFileStatus last_status;
static PgraftHaDocument document;

static bool
is_good(PgraftStateFileStatus status)
{
	last_status = status;
	return status == PGRAFT_STATE_FILE_GOOD;
}

static const char *
wal_state(const char *text)
{
	PgraftHaWal wal;

	return is_good(pgraft_parse_wal_state(text, &wal)) ?
		pgraft_format_wal_state(&wal) : NULL;
}

static const char *
restore_request(const char *text)
{
	PgraftRestoreRequest request;

	return is_good(pgraft_parse_restore_request(text, &request)) ?
		pgraft_format_restore_request(&request) : NULL;
}

static const char *
source_record(const char *text)
{
	uint32		timeline;
	char	   *conninfo;

	return is_good(pgraft_parse_source_record(text, &timeline, &conninfo)) ?
		pgraft_format_source_record(timeline, conninfo) : NULL;
}

static const char *
discarded_epoch(const char *text)
{
	uint64		epoch;

	return is_good(pgraft_parse_discarded_epoch(text, &epoch)) ?
		pgraft_format_discarded_epoch(epoch) : NULL;
}

static const char *
cut(const char *text)
{
	uint32		timeline;
	uint64		lsn;

	return is_good(pgraft_parse_cut(text, &timeline, &lsn)) ?
		pgraft_format_cut(timeline, lsn) : NULL;
}

static const char *
archive_gap(const char *text)
{
	int			segments;
	uint64		end;

	return is_good(pgraft_parse_archive_gap(text, &segments, &end)) ?
		pgraft_format_archive_gap(segments, end) : NULL;
}

static const char *
damage_copies(const char *text)
{
	int			copies;
	bool		in_vain;

	return is_good(pgraft_parse_damage_copies(text, &copies, &in_vain)) ?
		pgraft_format_damage_copies(copies, in_vain) : NULL;
}

static const char *
catch_up(const char *text)
{
	uint64		epoch;
	uint64		lsn;

	return is_good(pgraft_parse_catch_up(text, &epoch, &lsn)) ?
		pgraft_format_catch_up(epoch, lsn) : NULL;
}

static const char *
repair_request(const char *text)
{
	PgraftRepairRequest request = pgraft_parse_repair_request(text);

	return is_good(request.status) ?
		pgraft_format_repair_request(request.kind, request.epoch, request.timeline) : NULL;
}

/* Leaves the members in `document`. */
static const char *
endpoints(const char *text)
{
	PgraftEndpoints list;

	if (!is_good(pgraft_parse_endpoints(text, &list)))
		return NULL;
	document.n_members = list.n;
	for (int i = 0; i < list.n; i++)
	{
		document.members[i].id = list.members[i].id;
		document.members[i].port = list.members[i].port;
		strlcpy(document.members[i].host, list.members[i].host, PGRAFT_HA_HOST_SIZE);
	}
	return pgraft_format_endpoints(&document);
}

static const char *
hosts(const char *text)
{
	char	   *conninfo;

	return is_good(pgraft_parse_hosts(text, &conninfo)) ? psprintf("%s\n", conninfo) : NULL;
}

static const char *
position(const char *text)
{
	static char line[PGRAFT_POSITION_TEXT_SIZE];
	uint64		lsn;
	bool		overwritten;

	if (!is_good(pgraft_parse_position(text, &lsn, &overwritten)))
		return NULL;
	(void) pgraft_format_position(line, lsn, overwritten, pgraft_parse_acknowledged(text));

	/* an older release has written no second line */
	if (pgraft_parse_acknowledged(text).epoch == 0)
		strchr(line, '\n')[1] = '\0';
	return line;
}

static const char *
task(const char *text)
{
	static char line[PGRAFT_TASK_LINE_SIZE];
	PgraftTask	parsed;

	if (!is_good(pgraft_parse_task_file(text, &parsed)))
		return NULL;
	pgraft_task_format(&parsed, line);
	return line;
}

static const char *
task_obstacle(const char *text)
{
	PgraftStopDecision parsed;

	return is_good(pgraft_parse_task_obstacle(text, &parsed)) ? pgraft_format_task_obstacle(parsed) : NULL;
}

#define WAL_STATE "pgraft-wal 1 epoch 12 tag 18446744073709551615 timeline 34 crc 09296f5d"

static const Sample samples[] = {
	{wal_state, WAL_STATE "\n", sizeof(WAL_STATE) - 1},
	{repair_request, "rewind epoch 12 timeline 34\n", 0},
	{repair_request, "reclone epoch 12 timeline 34\n", 0},
	{repair_request, "begun\n", 0},
	{restore_request, "pgraft-restored 1 pending timeline 0\nkept 0\ntoken 1\n", 0},
	{restore_request, "pgraft-restored 1 ready timeline 34\nkept 12\ntoken 9223372036854775807\n", 0},
	{restore_request, "pgraft-restored 1 upgrade timeline 34\nlsn 98765432100 standbys 1\nkept 12\n", 0},
	{restore_request, "pgraft-restored 1 back timeline 34\n", 0},
	{restore_request, "pgraft-restored 1 discard timeline 34\n", 0},
	{endpoints, "pgraft-places 1\n1 5432 db1\n22 5433 /run/a b\n", 0},
	{hosts, "host=db1,db2 port=5432,5433\n", 0},
	{source_record, "34 host=a,b port=5432", sizeof("34 h") - 1},
	{position, "pgraft-position 1 lsn 0000001A/0B000028 overwritten 1\n", 0},
	{position, "pgraft-position 1 lsn 0000001A/0B000028 overwritten 0\nacknowledged epoch 00000000000003E9 lsn 0000001A/0A000010\n", 0},
	{discarded_epoch, "1234\n", 0},
	{cut, "pgraft-cut 1 timeline 34 lsn 1A/B000028\n", 0},
	{archive_gap, "12 until 1A0B000000\n", 0},
	{damage_copies, "12 0\n", 0},
	{catch_up, "epoch 12 position 98765432100\n", 0},
	{task_obstacle, "pgraft-obstacle 1 cancelled 1 obstacle 5\n", 0},
	{task, "pgraft-task 1 id 12 kind reinit state failed pid 34 reason no space\n", 0}
};

static bool
is_text(const char *found, const char *wanted)
{
	return found != NULL && strcmp(found, wanted) == 0;
}

/* A file that ends after a whole line is that of an older release, or of a smaller cluster. */
static void
test_sample(const Sample *sample)
{
	const char *name = pnstrdup(sample->text, strcspn(sample->text, "\n"));
	int			faults = 0;

	ok(is_text(sample->rewrite(sample->text), sample->text), "the bytes are kept: %s", name);
	ok(sample->rewrite(NULL) == NULL && last_status == PGRAFT_STATE_FILE_ABSENT, "no file is absent: %s", name);
	for (size_t length = 0; length < strlen(sample->text); length++)
	{
		const char *found = sample->rewrite(pnstrdup(sample->text, length));
		bool		may_pass = (length > 0 && sample->text[length - 1] == '\n') ||
			(sample->shortest != 0 && length >= sample->shortest);

		faults += found != NULL ? !may_pass || strncmp(found, sample->text, length) != 0 :
			last_status != PGRAFT_STATE_FILE_DAMAGED;
	}
	ok(faults == 0, "truncation at each byte is damage: %s", name);
	ok(sample->rewrite("pgraft-wal 2 other crc 19ae3dbf\n") == NULL && last_status == PGRAFT_STATE_FILE_NEWER,
	   "a higher version is newer: %s", name);
}

static bool
has_begun(const char *text)
{
	PgraftRepairRequest request = pgraft_parse_repair_request(text);

	return pgraft_repair_has_begun(&request);
}

/* Returns whether a request of release 1.6 protects its data, and can neither get an order nor use one. */
static bool
is_inert(const char *text)
{
	PgraftRestoreRequest request;

	(void) pgraft_parse_restore_request(text, &request);
	return request.kind == PGRAFT_RESTORE_PENDING && request.token == 0 && request.timeline == 34;
}

static void
test_meanings(void)
{
	ok(is_inert("pgraft-restored 1 alone timeline 34\nkept 0\nbegan 1900000000123456\n") &&
	   is_inert("pgraft-restored 1 always timeline 34\nkept 12\n") &&
	   is_inert("pgraft-restored 1 check timeline 34\nkept 0\n"),
	   "the restore requests of release 1.6 are inert");
	ok(!has_begun(NULL), "without the file no repair has begun");
	ok(!has_begun("rewind epoch 2 timeline 1\n") && !has_begun("reclone epoch 2 timeline 1\n") &&
	   !has_begun("rewind ep"), "a request is no begun repair");
	ok(has_begun("begun\n"), "a begun repair is recognized");
	ok(has_begun("") && has_begun("beg"), "a damaged file counts as a begun repair");
	ok(is_text(position("pgraft-position 1 lsn 00000001/00000028\n"),
			   "pgraft-position 1 lsn 00000001/00000028 overwritten 0\n"), "the position of an older release is read");
	ok(is_text(restore_request("pgraft-restored 1 upgrade timeline 2\nlsn 7 standbys 0\n"),
			   "pgraft-restored 1 upgrade timeline 2\nlsn 7 standbys 0\nkept 0\n"), "the restore request of release 1.3 is read");
	ok(endpoints("pgraft-places 1\n1 5432 db1\n2 5433 db2\n") != NULL &&
	   is_text(pgraft_format_hosts(&document), "host=db1,db2 port=5432,5433\n"), "the hosts are a connection string");
}

static void
test_table(void)
{
	PQExpBuffer removed = createPQExpBuffer();
	int			duplicates = 0;

	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
		duplicates += symlink("nothing", pgraft_member_file_path(".", file)) != 0;
	ok(duplicates == 0, "each state file has a name of its own");
	ok(pgraft_member_file_exists(".", PGRAFT_FILE_PROMOTION), "a dangling link exists");
	ok(ctl_forget_wal("."), "the state files of replaced data can be removed");
	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
		if (unlink(pgraft_member_files[file].name) != 0)
			appendPQExpBuffer(removed, " %s", pgraft_member_files[file].name);
	ok(is_text(removed->data, " places restored ha_state given_up no_save old_wal promoted_behind diverged returned promotion position rejoin"),
	   "a repair removes the files that describe the data, and its own marker last");
}

static void
test_start_options(const char *directory)
{
	const char *path = ctl_paths(directory)->start_options;
	const char *text = psprintf("/a b/postgres \"-D\" \"%s\" \"\" \"--x=\"y\"\"\n", directory);
	char	  **argv;

	ok(ctl_read_start_options(directory)[0] == NULL, "a server that never ran has no command line");
	(void) ctl_write_file(path, text, 0600);
	argv = ctl_read_start_options(directory);
	ok(is_text(argv[0], "/a b/postgres") && is_text(argv[1], "-D") && is_text(argv[2], directory) &&
	   is_text(argv[3], "") && is_text(argv[4], "--x=\"y\"") && argv[5] == NULL, "a command line may have blanks and quotes");
	ok(ctl_write_start_options(directory, argv) && is_text(ctl_read_optional(path), text),
	   "a command line is written as PostgreSQL does");
	(void) unlink(path);
}

int
main(void)
{
	char	   *directory = psprintf("%s/a\" \"b-XXXXXX", getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp");

	if (mkdtemp(directory) == NULL || chdir(directory) != 0)
		return 1;
	for (size_t i = 0; i < lengthof(samples); i++)
		test_sample(&samples[i]);
	test_meanings();
	test_table();
	test_start_options(directory);
	ok(rmdir(directory) == 0, "no temporary file is left");
	return tap_done();
}
