/*-------------------------------------------------------------------------
 *
 * hba_text.c
 *	  Splits pg_hba.conf into lines and fields, and finds and replaces its shared rules.
 *
 * This file is compiled for both sides.  It reads no file and reports nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/hba_text.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/hba_text.h"

#include <arpa/inet.h>

#include "lib/stringinfo.h"

#define BLANKS " \t\r"
#define BLOCK_BEGIN "# BEGIN pgraft shared rules"
#define BLOCK_END "# END pgraft shared rules"
#define BLOCK_COMMENT ": changes here are overwritten.  Use \"pgraftctl hba\"."
#define MEMBERS "+pgraft_replication"
#define MEMBERS_METHOD "scram-sha-256"

/* The two comment lines around the shared rules.  Without a block, begin.start is NULL. */
typedef struct Block
{
	PgraftHbaLine begin;
	PgraftHbaLine end;
} Block;

static char *next_field(const char **at, StringInfo all);
static bool needs_netmask(const char *address);
static bool begins_with(const PgraftHbaLine *line, const char *marker);
static bool find_block(const char *file, Block *block);
static PgraftHbaLine line_before_new_block(const char *file, bool last);

/* ----------------------------------------------------------------
 * Lines and fields
 * ----------------------------------------------------------------
 */

bool
pgraft_hba_next_line(const char *text, PgraftHbaLine *line)
{
	const char *at = line->end != NULL ? line->end : text;
	StringInfoData joined;

	if (*at == '\0')
		return false;
	initStringInfo(&joined);
	line->start = at;
	line->number = line->last_number + 1;
	do
	{
		size_t		whole = strcspn(at, "\n");
		size_t		length = whole;

		while (length > 0 && at[length - 1] == '\r')
			length--;
		line->is_open = length > 0 && at[length - 1] == '\\';
		appendBinaryStringInfo(&joined, at, (int) length - (line->is_open ? 1 : 0));
		at += whole + (at[whole] == '\n');
		line->last_number++;
	} while (line->is_open && *at != '\0');
	line->end = at;
	line->joined = joined.data;
	return true;
}

PgraftHbaRule
pgraft_hba_split(const char *joined)
{
	PgraftHbaRule rule;
	StringInfoData all;
	int			before_options;

	initStringInfo(&all);
	rule.type = next_field(&joined, &all);
	rule.database = next_field(&joined, &all);
	rule.user = next_field(&joined, &all);
	rule.address = strcmp(rule.type, "local") == 0 || strcmp(rule.type, "\"local\"") == 0 ? "" :
		next_field(&joined, &all);
	if (needs_netmask(rule.address))
		rule.address = psprintf("%s %s", rule.address, next_field(&joined, &all));
	rule.method = next_field(&joined, &all);
	before_options = all.len;
	while (next_field(&joined, &all)[0] != '\0')
		;
	rule.options = all.len > before_options ? all.data + before_options + 1 : "";
	rule.text = all.data;
	return rule;
}

/* Returns "" at the end of the line.  A list continues after a comma, also across blanks. */
static char *
next_field(const char **at, StringInfo all)
{
	const char *p = *at + strspn(*at, BLANKS ",");
	int			start = all->len + (all->len > 0 ? 1 : 0);
	bool		quoted = false;

	if (*p == '\0' || *p == '#')
		return "";
	if (all->len > 0)
		appendStringInfoChar(all, ' ');
	while (*p != '\0' && (quoted || strchr(BLANKS "#", *p) == NULL))
	{
		quoted = quoted != (*p == '"');
		appendStringInfoChar(all, *p);
		p += !quoted && *p == ',' ? strspn(p, BLANKS ",") : 1;
	}
	*at = p;
	return pstrdup(all->data + start);
}

/* An IP address without a prefix length is followed by its netmask. */
static bool
needs_netmask(const char *address)
{
	const char *bare = address + (address[0] == '"');
	char	   *number = pnstrdup(bare, strcspn(bare, "\""));
	struct in_addr parsed;

	return strchr(number, '/') == NULL && (strchr(number, ':') != NULL || inet_aton(number, &parsed) != 0);
}

/* The first release wrote "postgres" instead of "all". */
bool
pgraft_hba_admits_members(const PgraftHbaRule *rule)
{
	return (strcmp(rule->type, "host") == 0 || strcmp(rule->type, "hostssl") == 0) &&
		(strcmp(rule->database, "replication") == 0 || strcmp(rule->database, "all") == 0 ||
		 strcmp(rule->database, "postgres") == 0) &&
		strcmp(rule->user, MEMBERS) == 0 && strcmp(rule->address, "all") == 0 &&
		strcmp(rule->method, MEMBERS_METHOD) == 0 && rule->options[0] == '\0';
}

char *
pgraft_hba_member_lines(const char *type)
{
	return psprintf("%s replication " MEMBERS " all " MEMBERS_METHOD "\n%s all " MEMBERS " all " MEMBERS_METHOD "\n",
					type, type);
}

/* ----------------------------------------------------------------
 * Shared rules
 * ----------------------------------------------------------------
 */

char *
pgraft_hba_clean(const char *text)
{
	PgraftHbaLine line = {0};
	StringInfoData lines;
	StringInfoData clean;

	initStringInfo(&lines);
	initStringInfo(&clean);
	while (*text != '\0')
	{
		size_t		length = strcspn(text, "\r\n");

		appendBinaryStringInfo(&lines, text, (int) length);
		appendStringInfoChar(&lines, '\n');
		text += length;
		text += strspn(text, "\r");
		text += *text == '\n';
	}
	if (lines.data[strspn(lines.data, BLANKS "\n")] == '\0')
		return clean.data;
	while (pgraft_hba_next_line(lines.data, &line))
	{
		if (pgraft_hba_is_marker(&line))
			appendStringInfoString(&clean, "# ");
		appendBinaryStringInfo(&clean, line.start, (int) (line.end - line.start));
	}
	if (line.is_open)
		appendStringInfoChar(&clean, '\n');
	return clean.data;
}

bool
pgraft_hba_is_marker(const PgraftHbaLine *line)
{
	return begins_with(line, BLOCK_BEGIN) || begins_with(line, BLOCK_END);
}

static bool
begins_with(const PgraftHbaLine *line, const char *marker)
{
	return strncmp(line->joined + strspn(line->joined, BLANKS), marker, strlen(marker)) == 0;
}

/* Returns false if the block is damaged. */
static bool
find_block(const char *file, Block *block)
{
	PgraftHbaLine line = {0};
	int			markers = 0;

	memset(block, 0, sizeof(*block));
	while (pgraft_hba_next_line(file, &line))
	{
		if (!pgraft_hba_is_marker(&line))
			continue;
		if (++markers > 2 || !begins_with(&line, markers == 1 ? BLOCK_BEGIN : BLOCK_END))
			return false;
		*(markers == 1 ? &block->begin : &block->end) = line;
	}
	return markers != 1;
}

char *
pgraft_hba_shared_rules(const char *file)
{
	Block		block;

	if (!find_block(file, &block))
		return NULL;
	if (block.begin.start == NULL)
		return pstrdup("");
	return pgraft_hba_clean(pnstrdup(block.begin.end, (size_t) (block.end.start - block.begin.end)));
}

char *
pgraft_hba_with_shared(const char *file, const char *rules, bool last, int *first_line)
{
	StringInfoData result;
	Block		block;
	const char *rest;
	int			i;

	if (!find_block(file, &block))
		return NULL;
	initStringInfo(&result);
	if (block.begin.start != NULL)
	{
		appendBinaryStringInfo(&result, file, (int) (block.begin.start - file));
		rest = block.end.end;
	}
	else
	{
		PgraftHbaLine before = line_before_new_block(file, last);

		rest = before.end;
		appendBinaryStringInfo(&result, file, (int) (rest - file));
		if (rules[0] != '\0' && rest > file)
			appendStringInfo(&result, "%s%s", rest[-1] != '\n' ? "\n" : "", before.is_open ? "\n" : "");
	}
	*first_line = 2;
	for (i = 0; i < result.len; i++)
		*first_line += result.data[i] == '\n';
	if (rules[0] != '\0')
		appendStringInfo(&result, BLOCK_BEGIN BLOCK_COMMENT "\n%s" BLOCK_END "\n", rules);
	appendStringInfoString(&result, rest);
	return result.data;
}

/* The result ends where the file begins if the block comes first. */
static PgraftHbaLine
line_before_new_block(const char *file, bool last)
{
	PgraftHbaLine line = {0};
	PgraftHbaLine before = {.end = file};
	bool		admitted = false;

	while (pgraft_hba_next_line(file, &line))
	{
		PgraftHbaRule rule = pgraft_hba_split(line.joined);

		if (last || pgraft_hba_admits_members(&rule))
		{
			before = line;
			admitted = true;
		}
		else if (admitted && rule.type[0] != '\0')
			break;
	}
	return before;
}
