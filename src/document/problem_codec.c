/*-------------------------------------------------------------------------
 *
 * problem_codec.c
 *	  Encodes and decodes the fields of a member's report, for codec.c.
 *
 * A report always has a text.  If that is empty, the fields follow since PGRAFT_SINCE_FULL_REPORTS:
 *
 *	1	number of codes, then for each, ascending:
 *		1	code				8	value
 *	1	number of copies, then for each:
 *		4	member				4	percent
 *		4	megabytes
 *
 * Codes that this release does not know are kept, so a new code needs no format version.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/problem_codec.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

static bool is_text(const PgraftProblems *problems, int format_version);
static void take_codes(Reader *reader, PgraftProblems *problems);
static void take_clones(Reader *reader, PgraftProblems *problems);

/* Returns whether a report is encoded as its text alone.  One from an older format version stays so. */
static bool
is_text(const PgraftProblems *problems, int format_version)
{
	return format_version < PGRAFT_SINCE_FULL_REPORTS || problems->text[0] != '\0';
}

unsigned char *
pgraft_put_problems(unsigned char *out, const PgraftProblems *problems, int format_version)
{
	unsigned int n_clones = (unsigned int) pgraft_count_clones(problems);
	unsigned int n_codes = 0;
	unsigned int code;
	const PgraftCloneProgress *clone;

	if (is_text(problems, format_version))
		return out;
	for (code = 0; code < PGRAFT_MAX_REPORTED_CODES; code++)
		n_codes += problems->has[code];
	out = put_u8(out, n_codes);
	for (code = 0; code < PGRAFT_MAX_REPORTED_CODES; code++)
	{
		if (problems->has[code])
			out = put_u64(put_u8(out, code), problems->values[code]);
	}
	out = put_u8(out, n_clones);
	for (clone = problems->clones; clone < problems->clones + n_clones; clone++)
		out = put_u32(put_u32(put_u32(out, clone->member), clone->percent), clone->megabytes);
	return out;
}

void
pgraft_take_problems(Reader *reader, PgraftProblems *problems, int format_version)
{
	char		text[PGRAFT_PROBLEM_TEXT_SIZE];

	if (is_text(problems, format_version))
	{
		memcpy(text, problems->text, sizeof(text));
		pgraft_parse_problems(problems, text);
		return;
	}
	take_codes(reader, problems);
	take_clones(reader, problems);
}

/* Decodes the codes and their values.  Marks the reader as failed if they are out of order. */
static void
take_codes(Reader *reader, PgraftProblems *problems)
{
	unsigned int n = take_u8(reader, PGRAFT_MAX_REPORTED_CODES);
	unsigned int least = 0;

	for (; n > 0; n--)
	{
		unsigned int code = take_u8(reader, PGRAFT_MAX_REPORTED_CODES - 1);

		if (code < least)
			reader->good = false;
		problems->has[code] = true;
		problems->values[code] = take_u64(reader);
		least = code + 1;
	}
}

/* Decodes the copies.  Marks the reader as failed if a member is 0 or occurs twice. */
static void
take_clones(Reader *reader, PgraftProblems *problems)
{
	int			n = (int) take_u8(reader, PGRAFT_MAX_CLONES);
	int			i;

	for (i = 0; i < n; i++)
	{
		uint32		member = take_u32(reader);
		uint32		percent = take_u32(reader);

		pgraft_add_clone(problems, member, percent, take_u32(reader));
	}
	if (pgraft_count_clones(problems) != n)
		reader->good = false;
}
