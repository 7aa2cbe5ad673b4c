/*-------------------------------------------------------------------------
 *
 * test_ha_problems.c
 *	  A member's report arrives whole, and older format versions get the text of release 1.4.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ha_problems.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

#define OLD_FORMAT (PGRAFT_SINCE_FULL_REPORTS - 1)
#define NEW_FORMAT PGRAFT_SINCE_FULL_REPORTS

static unsigned char bytes[PGRAFT_HA_DOCUMENT_MAX];

/* Begins with a cluster of a format version. */
static void
begin_at(int format_version, int n_members)
{
	begin_alone(n_members);
	pgraft_ha_document_set_format_version(&document, format_version);
}

/* Encodes a member's report into `bytes`, and returns the length. */
static size_t
encode(uint32 id, const PgraftProblems *problems, int format_version)
{
	PgraftHaCommand command = make(PGRAFT_HA_PROBLEMS, id);

	command.format_version = format_version;
	command.as.problems = *problems;
	return pgraft_ha_command_encode(&command, bytes);
}

/* Encodes, decodes and applies a member's report. */
static PgraftHaResult
deliver(uint32 id, const PgraftProblems *problems, int format_version)
{
	PgraftHaCommand command;

	if (!pgraft_ha_command_decode(&command, bytes, encode(id, problems, format_version)))
		return PGRAFT_HA_REFUSED;
	return apply(command);
}

/* Returns whether the document is the same after a snapshot. */
static bool
survives_snapshot(void)
{
	static PgraftHaDocument loaded;

	return pgraft_ha_document_decode(&loaded, bytes, pgraft_ha_document_encode(&document, bytes)) &&
		memcmp(&loaded, &document, sizeof(document)) == 0;
}

/* Returns the largest report, which also has the codes of later releases. */
static PgraftProblems
full_report(void)
{
	PgraftProblems problems = {0};

	for (int code = 0; code < PGRAFT_MAX_REPORTED_CODES; code++)
	{
		problems.has[code] = true;
		problems.values[code] = PG_UINT64_MAX - code;
	}
	for (uint32 id = 1; id <= PGRAFT_MAX_CLONES; id++)
		pgraft_add_clone(&problems, id, id + 50, PG_UINT32_MAX - id);
	return problems;
}

static void
test_everything_arrives(void)
{
	PgraftProblems all = full_report();
	PgraftProblems none = {0};
	int			whole = 0;

	begin_at(NEW_FORMAT, PGRAFT_HA_MAX_MEMBERS);
	for (uint32 id = 1; id <= PGRAFT_HA_MAX_MEMBERS; id++)
		whole += deliver(id, &all, NEW_FORMAT) == PGRAFT_HA_DONE &&
			pgraft_problems_equal(pgraft_ha_problems_of(&document, id), &all);
	ok(whole == PGRAFT_HA_MAX_MEMBERS, "each member reports every code and copy, and all arrive");
	ok(survives_snapshot(), "a snapshot has all of these reports");
	ok(deliver(2, &all, NEW_FORMAT) == PGRAFT_HA_UNCHANGED, "a repeated report changes nothing");
	ok(deliver(2, &none, NEW_FORMAT) == PGRAFT_HA_DONE &&
	   pgraft_problems_equal(pgraft_ha_problems_of(&document, 2), &none), "an empty report ends all problems");
}

static void
test_each_word(void)
{
	int			wrong = 0;

	begin_at(OLD_FORMAT, 2);
	for (int code = 0; code < PGRAFT_N_REPORTED_CODES; code++)
	{
		PgraftProblems one = {0};
		uint64		value = code % 2 == 0 ? PG_UINT64_MAX : 0;

		pgraft_add_problem(&one, code, value);
		(void) deliver(2, &one, OLD_FORMAT);
		snprintf(one.text, sizeof(one.text), "%s=" UINT64_FORMAT, pgraft_code_name(code), value);
		wrong += !pgraft_problems_equal(pgraft_ha_problems_of(&document, 2), &one);
	}
	ok(wrong == 0, "each code alone arrives as its word, and as no other code");
}

static void
test_upgrade(void)
{
	PgraftProblems many = {0};
	const PgraftProblems *arrived = &document.members[1].problems;

	pgraft_add_problem(&many, PGRAFT_CODE_HTTP_PORT, 8008);
	pgraft_add_problem(&many, PGRAFT_CODE_OTHER_COLLATION, 1);
	pgraft_add_problem(&many, PGRAFT_CODE_HBA, 1);
	for (int code = PGRAFT_CODE_CERTIFICATE; code <= PGRAFT_CODE_SERVER_CERTIFICATE; code++)
		pgraft_add_problem(&many, code, 1800000000);
	pgraft_add_clone(&many, 4, 45, 12000);
	pgraft_add_problem(&many, PGRAFT_CODE_TWIN, 3);

	begin_at(OLD_FORMAT, 2);
	(void) deliver(2, &many, OLD_FORMAT);
	ok(strcmp(arrived->text, "twin=3 clone4=45 clone_mb4=12000 certificate=1800000000 authority=1800000000 "
			  "crl=1800000000 server_certificate=1800000000 hba=1") == 0,
	   "an older format version gets the words that fit into 127 bytes, in the order of release 1.4");
	ok(!arrived->has[PGRAFT_CODE_OTHER_COLLATION] && arrived->clones[0].megabytes == 12000,
	   "the fields have exactly what older members read");
	ok(deliver(2, &many, NEW_FORMAT) == PGRAFT_HA_UNCHANGED, "the document's format version limits any command");
	pgraft_ha_document_set_format_version(&document, NEW_FORMAT);
	ok(arrived->values[PGRAFT_CODE_TWIN] == 3 && survives_snapshot(), "a text outlasts the upgrade");
	ok(deliver(2, &many, OLD_FORMAT) == PGRAFT_HA_UNCHANGED, "a late command of the older format is still read");
	ok(deliver(2, &many, NEW_FORMAT) == PGRAFT_HA_DONE && pgraft_problems_equal(arrived, &many),
	   "the same report arrives whole after the upgrade");
}

static void
test_foreign_text(void)
{
	const char *text = "wal_disk=85  later=7 sorts =3 src_none=2 src_none=1 clone_mb9=5";
	PgraftProblems parsed;
	PgraftProblems wanted = {0};

	pgraft_add_problem(&wanted, PGRAFT_CODE_WAL_DISK, 85);
	pgraft_add_problem(&wanted, PGRAFT_CODE_SOURCE_IS_LOST, 2);
	strlcpy(wanted.text, text, sizeof(wanted.text));
	pgraft_parse_problems(&parsed, text);
	begin_at(OLD_FORMAT, 2);
	(void) deliver(2, &parsed, OLD_FORMAT);
	ok(pgraft_problems_equal(pgraft_ha_problems_of(&document, 2), &wanted) && survives_snapshot(),
	   "a text keeps its bytes, unknown words set no field, and the first of two values counts");
}

static void
test_bytes(void)
{
	static const unsigned char wanted[] = {
		2, 0, 1, 2, 0, 0, 0, 0, 0, 0, 72, 7, 0, 0, 0, 0, 0, 0, 0,
		1, 4, 0, 0, 0, 45, 0, 0, 0, 9, 0, 0, 0
	};
	PgraftProblems problems = {0};
	size_t		length;

	pgraft_add_problem(&problems, PGRAFT_CODE_SESSION_STATE, 7);
	pgraft_add_problem(&problems, PGRAFT_CODE_LOST_WAL, 0x201);
	pgraft_add_clone(&problems, 4, 45, 9);
	begin_at(NEW_FORMAT, 2);
	length = encode(2, &problems, NEW_FORMAT);
	ok(memcmp(bytes + length - sizeof(wanted), wanted, sizeof(wanted)) == 0,
	   "the layout of the fields and the numbers of the codes have not changed");
}

static void
test_damage(void)
{
	PgraftProblems all = full_report();
	PgraftProblems none = {0};
	unsigned char again[PGRAFT_HA_COMMAND_MAX];
	PgraftHaCommand decoded;
	size_t		fields = encode(2, &none, OLD_FORMAT);
	size_t		length = encode(2, &all, NEW_FORMAT);
	int			cut = 0;
	int			wrong = 0;

	for (size_t i = fields; i < length; i++)
	{
		cut += pgraft_ha_command_decode(&decoded, bytes, i);
		for (int bit = 0; bit < 8; bit++)
		{
			bytes[i] ^= 1 << bit;
			wrong += pgraft_ha_command_decode(&decoded, bytes, length) &&
				(pgraft_ha_command_encode(&decoded, again) != length || memcmp(again, bytes, length) != 0);
			bytes[i] ^= 1 << bit;
		}
	}
	ok(cut == 0, "a truncated report is refused");
	ok(wrong == 0, "a report with a flipped bit is refused, or is encoded as it came");
}

int
main(void)
{
	test_everything_arrives();
	test_each_word();
	test_upgrade();
	test_foreign_text();
	test_bytes();
	test_damage();
	return tap_done();
}
