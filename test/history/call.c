/*-------------------------------------------------------------------------
 *
 * call.c
 *	  Reads and writes the line of a call.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <stdlib.h>
#include <string.h>

#include "history_internal.h"

#define MAX_WORDS 4

static const char *const call_names[] = {"kv_write", "lease", "lock", "renew", "release", "changes", NULL};
static const char *const part_names[] = {"put", "put_leased", "delete", "expire", "if_revision", "if_value",
NULL};

static int
find_name(const char *const *names, const char *name)
{
	for (int i = 0; names[i] != NULL; i++)
		if (strcmp(names[i], name) == 0)
			return i;
	return -1;
}

bool
call_is_named(const char *name)
{
	return find_name(call_names, name) >= 0;
}

void
call_add_part(Call *call, PartKind kind, const char *key, const char *value, long revision)
{
	CallPart   *part;

	call->parts = history_allocate(call->parts, (size_t) (call->n_parts + 1) * sizeof(CallPart));
	part = &call->parts[call->n_parts++];
	part->kind = kind;
	part->revision = revision;
	history_copy_text(part->key, key);
	history_copy_text(part->value, value);
}

bool
call_part_puts(const CallPart *part)
{
	return part->kind == PART_PUT || part->kind == PART_PUT_LEASED;
}

/* ----------------------------------------------------------------
 * Reading
 * ----------------------------------------------------------------
 */

/* Returns how many words there are, or 0 if they are too many or too long. */
static int
split(char *text, char **words)
{
	char	   *rest;
	int			n = 0;

	for (char *word = strtok_r(text, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest))
	{
		if (n == MAX_WORDS || strlen(word) >= CALL_TEXT)
			return 0;
		words[n++] = word;
	}
	return n;
}

static bool
parse_part(Call *call, char **words, int n, long revision)
{
	int			kind = n > 0 ? find_name(part_names, words[0]) : -1;
	bool		has_value = kind != PART_DELETE && kind != PART_EXPIRE;

	if (kind < 0 || n != (has_value ? 3 : 2) ||
		(kind == PART_IF_REVISION && !history_parse_long(words[2], &revision)))
		return false;
	if (call->kind == CALL_WRITE ? kind == PART_EXPIRE : has_value && kind != PART_PUT)
		return false;
	call_add_part(call, (PartKind) kind, words[1], has_value && kind != PART_IF_REVISION ? words[2] : "",
				  revision);
	return true;
}

static const char *
parse_write(Call *call, char *items, char *result)
{
	char	   *words[MAX_WORDS];
	char	   *rest;
	unsigned int kinds = 0;

	for (char *item = strtok_r(items, ",", &rest); item != NULL; item = strtok_r(NULL, ",", &rest))
	{
		int			n = split(item, words);

		if (n == 1 && strcmp(words[0], "fence") == 0)
			call->fenced = true;
		else if (parse_part(call, words, n, 0))
			kinds |= 1U << call->parts[call->n_parts - 1].kind;
		else
			return "unrecognized item";
	}
	if ((call->lease != 0) != (call->fenced || (kinds & 1U << PART_PUT_LEASED) != 0))
		return "a write names a lease just if it uses one";
	if ((kinds & 1U << PART_DELETE) != 0 && (kinds & (1U << PART_PUT | 1U << PART_PUT_LEASED)) == 0)
		return "a write that deletes must also put";
	if (call->outcome == CALL_UNKNOWN || history_parse_long(result, &call->number))
		return NULL;
	call->outcome = strcmp(result, "ended") == 0 ? CALL_ENDED : CALL_FAILED;
	if (call->outcome == CALL_ENDED)
		return call->lease != 0 ? NULL : "the write uses no lease";
	if (split(result, words) != 2 || strcmp(words[0], "failed") != 0)
		return "result must be a revision, ended, or failed and a key";
	history_copy_text(call->key, words[1]);
	return NULL;
}

static const char *
parse_rows(Call *call, char *rows)
{
	char	   *rest;

	for (char *row = strtok_r(rows, ",", &rest); row != NULL; row = strtok_r(NULL, ",", &rest))
	{
		char	   *words[MAX_WORDS];
		int			n = split(row, words);

		if (n < 2 || !history_parse_long(words[0], &call->number))
			return "a row must begin with a revision";
		if (n == 2 && strcmp(words[1], "position") == 0 && strtok_r(NULL, ",", &rest) == NULL)
			return NULL;
		if (!parse_part(call, words + 1, n - 1, call->number))
			return "unrecognized row";
	}
	return "the last row must be the position";
}

static const char *
parse_grant(Call *call, const char *ttl, const char *result)
{
	if (!history_parse_long(ttl, &call->ttl))
		return "ttl is not a number";
	if (call->outcome == CALL_DONE && call->kind == CALL_LOCK && strcmp(result, "no") == 0)
		call->outcome = CALL_FAILED;
	if (call->outcome == CALL_DONE && (!history_parse_long(result, &call->number) || call->number == 0))
		return "result is not a lease";
	return NULL;
}

const char *
call_parse(Call *call, char **fields)
{
	char	   *argument = fields[2];
	char	   *expected = fields[3];
	char	   *result = fields[4];

	call->kind = (CallKind) find_name(call_names, fields[0]);
	call->outcome = call->end == CALL_NONE ? CALL_UNKNOWN : CALL_DONE;
	call->after = CALL_NONE;
	if (!history_copy_text(call->key, strcmp(fields[1], "-") == 0 ? "" : fields[1]) ||
		(call->kind == CALL_LOCK && !history_copy_text(call->holder, argument)))
		return "text is too long";
	switch (call->kind)
	{
		case CALL_WRITE:
			if (strcmp(expected, "-") != 0 && !history_parse_long(expected, &call->lease))
				return "lease is not a number";
			return parse_write(call, argument, result);
		case CALL_LEASE:
		case CALL_LOCK:
			return parse_grant(call, expected, result);
		case CALL_CHANGES:
			if (strcmp(argument, "-") != 0 && !history_parse_long(argument, &call->after))
				return "after is not a number";
			return call->outcome == CALL_DONE ? parse_rows(call, result) : NULL;
		default:
			if (!history_parse_long(argument, &call->lease))
				return "lease is not a number";
			if (call->outcome == CALL_DONE && strcmp(result, "no") == 0)
				call->outcome = CALL_ENDED;
			return call->outcome != CALL_DONE || strcmp(result, "ok") == 0 ? NULL : "result must be ok or no";
	}
}

/* ----------------------------------------------------------------
 * Writing
 * ----------------------------------------------------------------
 */

static void
print_number(long number, long none, FILE *file)
{
	if (number == none)
		fputs("-\t", file);
	else
		fprintf(file, "%ld\t", number);
}

static void
print_part(const CallPart *part, FILE *file)
{
	fprintf(file, "%s %s", part_names[part->kind], part->key);
	if (part->kind == PART_IF_REVISION)
		fprintf(file, " %ld", part->revision);
	else if (part->value[0] != '\0')
		fprintf(file, " %s", part->value);
}

static void
print_question(const Call *call, FILE *file)
{
	fprintf(file, "%s\t%s\t", call_names[call->kind],
			call->kind == CALL_WRITE || call->key[0] == '\0' ? "-" : call->key);
	if (call->kind == CALL_WRITE)
	{
		for (int i = 0; i < call->n_parts; i++)
		{
			fputs(i > 0 ? ", " : "", file);
			print_part(&call->parts[i], file);
		}
		fputs(call->fenced ? ", fence\t" : "\t", file);
	}
	else if (call->kind == CALL_LOCK)
		fprintf(file, "%s\t", call->holder);
	else if (call->kind == CALL_CHANGES)
		print_number(call->after, CALL_NONE, file);
	else
		print_number(call->lease, 0, file);
	print_number(call->kind == CALL_WRITE ? call->lease : call->ttl, 0, file);
}

void
call_print(const Call *call, FILE *file)
{
	fprintf(file, "%s\t%ld\t", call->client, call->start);
	print_number(call->end, CALL_NONE, file);
	print_question(call, file);
	if (call->outcome == CALL_UNKNOWN)
		fputs("-", file);
	else if (call->outcome != CALL_DONE && call->kind != CALL_WRITE)
		fputs("no", file);
	else if (call->outcome == CALL_FAILED)
		fprintf(file, "failed %s", call->key);
	else if (call->outcome == CALL_ENDED)
		fputs("ended", file);
	else if (call->kind == CALL_RENEW || call->kind == CALL_RELEASE)
		fputs("ok", file);
	else
	{
		for (int i = 0; call->kind == CALL_CHANGES && i < call->n_parts; i++)
		{
			fprintf(file, "%ld ", call->parts[i].revision);
			print_part(&call->parts[i], file);
			fputs(", ", file);
		}
		fprintf(file, "%ld%s", call->number, call->kind == CALL_CHANGES ? " position" : "");
	}
	fputs("\n", file);
}
