/*-------------------------------------------------------------------------
 *
 * json.c
 *	  Names and values of JSON objects, appended one after the other.
 *
 * A comma goes before each but the first, as the text's end shows.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/json.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include "utils/json.h"

#include "pgraft/ha.h"

#include "internal.h"

/* Before each element of an array, too. */
void
pgraft_json_next(StringInfo text)
{
	char		last = text->len > 0 ? text->data[text->len - 1] : '{';

	if (last != '{' && last != '[')
		appendStringInfoString(text, ", ");
}

void
pgraft_json_name(StringInfo text, const char *name)
{
	pgraft_json_next(text);
	escape_json(text, name);
	appendStringInfoString(text, ": ");
}

/* A string that is a value or an element, in its quotes. */
void
pgraft_json_text(StringInfo text, const char *value)
{
	escape_json(text, value);
}

void
pgraft_json_string(StringInfo text, const char *name, const char *value)
{
	pgraft_json_name(text, name);
	escape_json(text, value);
}

void
pgraft_json_number(StringInfo text, const char *name, uint64 value)
{
	pgraft_json_name(text, name);
	appendStringInfo(text, UINT64_FORMAT, value);
}

void
pgraft_json_bool(StringInfo text, const char *name, bool value)
{
	pgraft_json_name(text, name);
	appendStringInfoString(text, value ? "true" : "false");
}

void
pgraft_json_true(StringInfo text, const char *name, bool value)
{
	if (value)
		pgraft_json_bool(text, name, true);
}

void
pgraft_json_time(StringInfo text, const char *name, int64 unix_us, char separator)
{
	pgraft_json_name(text, name);
	pgraft_json_time_value(text, unix_us, separator);
}

/* In UTC, as Python writes it. */
void
pgraft_json_time_value(StringInfo text, int64 unix_us, char separator)
{
	time_t		seconds = (time_t) (unix_us / 1000000);
	struct tm	parts;
	char		date[16];
	char		clock[16];

	gmtime_r(&seconds, &parts);
	strftime(date, sizeof(date), "%Y-%m-%d", &parts);
	strftime(clock, sizeof(clock), "%H:%M:%S", &parts);
	appendStringInfo(text, "\"%s%c%s.%06d+00:00\"", date, separator, clock, (int) (unix_us % 1000000));
}
