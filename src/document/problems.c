/*-------------------------------------------------------------------------
 *
 * problems.c
 *	  Builds the report of a member, and converts it to and from the text of older format versions.
 *
 * The text has words NAME=VALUE with a space between them.  A copy for member ID has the words
 * "cloneID=PERCENT" and, once its size is known, "clone_mbID=SIZE".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/problems.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/problems.h"
#include "pgraft/version.h"

#define CLONE_PERCENT "clone"
#define CLONE_SIZE "clone_mb"
#define MAX_DIGITS 20
#define LIST_NAME(symbol, name) name,

StaticAssertDecl(PGRAFT_N_REPORTED_CODES <= PGRAFT_MAX_REPORTED_CODES, "more codes need a new format version");

static PgraftCloneProgress *find_clone(PgraftProblems *problems, uint32 member);
static void parse_word(PgraftProblems *problems, const char *word);
static uint32 parse_clone_name(const char *word, const char *prefix);
static uint64 parse_number(const char *digits);
static void append_clones(char *text, const PgraftProblems *problems);
static void append_word(char *text, const char *name, uint32 member, uint64 value);
static char *write_number(char *out, uint64 number);

static const char *const names[] = {PGRAFT_ALL_CODES(LIST_NAME)};

const char *
pgraft_code_name(PgraftCode code)
{
	return names[code];
}

void
pgraft_add_problem(PgraftProblems *problems, PgraftCode code, uint64 value)
{
	if (code >= PGRAFT_N_REPORTED_CODES || problems->has[code])
		return;
	problems->has[code] = true;
	problems->values[code] = value;
}

void
pgraft_add_clone(PgraftProblems *problems, uint32 member, uint32 percent, uint32 megabytes)
{
	int			n = pgraft_count_clones(problems);

	if (member == 0 || n == PGRAFT_MAX_CLONES || find_clone(problems, member) != NULL)
		return;
	problems->clones[n].member = member;
	problems->clones[n].percent = percent;
	problems->clones[n].megabytes = megabytes;
}

int
pgraft_count_clones(const PgraftProblems *problems)
{
	int			n = 0;

	while (n < PGRAFT_MAX_CLONES && problems->clones[n].member != 0)
		n++;
	return n;
}

/* Returns the copy for a member, or NULL. */
static PgraftCloneProgress *
find_clone(PgraftProblems *problems, uint32 member)
{
	int			i;

	for (i = pgraft_count_clones(problems) - 1; i >= 0; i--)
	{
		if (problems->clones[i].member == member)
			return &problems->clones[i];
	}
	return NULL;
}

bool
pgraft_problems_equal(const PgraftProblems *a, const PgraftProblems *b)
{
	/* the struct has no padding */
	return memcmp(a, b, sizeof(*a)) == 0;
}

void
pgraft_parse_problems(PgraftProblems *problems, const char *text)
{
	const char *word;

	memset(problems, 0, sizeof(*problems));
	strlcpy(problems->text, text, sizeof(problems->text));
	for (word = problems->text; *word != '\0'; word += strspn(word, " "))
	{
		parse_word(problems, word);
		word += strcspn(word, " ");
	}
}

/* Adds the first word of a text to the report, if this release knows it. */
static void
parse_word(PgraftProblems *problems, const char *word)
{
	size_t		length = strcspn(word, "= ");
	PgraftCloneProgress *clone;
	uint64		value;
	int			code;

	if (word[length] != '=')
		return;
	value = parse_number(word + length + 1);
	for (code = 0; code < PGRAFT_N_REPORTED_CODES; code++)
	{
		if (strncmp(names[code], word, length) == 0 && names[code][length] == '\0')
			pgraft_add_problem(problems, (PgraftCode) code, value);
	}
	pgraft_add_clone(problems, parse_clone_name(word, CLONE_PERCENT), (uint32) value, 0);
	clone = find_clone(problems, parse_clone_name(word, CLONE_SIZE));
	if (clone != NULL)
		clone->megabytes = (uint32) value;
}

/* Returns the member id that follows the prefix in a word, or 0. */
static uint32
parse_clone_name(const char *word, const char *prefix)
{
	size_t		length = strlen(prefix);

	return strncmp(word, prefix, length) == 0 ? (uint32) parse_number(word + length) : 0;
}

/* Returns the number with which a text begins, or 0. */
static uint64
parse_number(const char *digits)
{
	uint64		number = 0;

	for (; *digits >= '0' && *digits <= '9'; digits++)
		number = number * 10 + (uint64) (*digits - '0');
	return number;
}

/* The words have the order of release 1.4, so a later code never displaces one that it reads. */
void
pgraft_fit_problems(PgraftProblems *problems, int format_version)
{
	char		text[PGRAFT_PROBLEM_TEXT_SIZE] = "";
	int			code;

	if (format_version >= PGRAFT_SINCE_FULL_REPORTS || problems->text[0] != '\0')
		return;
	for (code = 0; code < PGRAFT_N_REPORTED_CODES; code++)
	{
		if (problems->has[code])
			append_word(text, names[code], 0, problems->values[code]);
		if (code == PGRAFT_CODE_RECEIVE_LAG)
			append_clones(text, problems);
	}
	pgraft_parse_problems(problems, text);
}

/* Appends the words for the copies in a report. */
static void
append_clones(char *text, const PgraftProblems *problems)
{
	const PgraftCloneProgress *end = problems->clones + pgraft_count_clones(problems);
	const PgraftCloneProgress *clone;

	for (clone = problems->clones; clone < end; clone++)
	{
		append_word(text, CLONE_PERCENT, clone->member, clone->percent);
		if (clone->megabytes != 0)
			append_word(text, CLONE_SIZE, clone->member, clone->megabytes);
	}
}

/* Appends a word if all of it fits.  A member other than 0 becomes part of the name. */
static void
append_word(char *text, const char *name, uint32 member, uint64 value)
{
	char		word[PGRAFT_PROBLEM_TEXT_SIZE + 2 * MAX_DIGITS + 2];
	char	   *end = word;
	size_t		used = strlen(text);

	if (used > 0)
		*end++ = ' ';
	strlcpy(end, name, PGRAFT_PROBLEM_TEXT_SIZE);
	end += strlen(end);
	if (member != 0)
		end = write_number(end, member);
	*end++ = '=';
	*write_number(end, value) = '\0';
	if (used + strlen(word) < PGRAFT_PROBLEM_TEXT_SIZE)
		strlcpy(text + used, word, PGRAFT_PROBLEM_TEXT_SIZE - used);
}

/* Writes a number in decimal, and returns the end of the output.  C89 has no format for 64 bits. */
static char *
write_number(char *out, uint64 number)
{
	if (number >= 10)
		out = write_number(out, number / 10);
	*out = (char) ('0' + number % 10);
	return out + 1;
}
