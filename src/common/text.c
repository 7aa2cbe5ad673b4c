/*-------------------------------------------------------------------------
 *
 * text.c
 *	  Text that comes from users, and text that goes into JSON.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/text.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/text.h"

#include "lib/stringinfo.h"

#define BYTE_ORDER_MARK "\xEF\xBB\xBF"

const char *
pgraft_accept_text(const char *data, size_t length, int encoding, const char *source, long long first_line,
				   PgraftError *error)
{
	size_t		valid = (size_t) pg_encoding_verifymbstr(encoding, data, (int) length);
	size_t		mark = strlen(BYTE_ORDER_MARK);
	long long	line = first_line;

	if (valid == length)
		return length >= mark && memcmp(data, BYTE_ORDER_MARK, mark) == 0 ? data + mark : data;
	for (size_t i = 0; i < valid; i++)
		line += data[i] == '\n';
	pgraft_error(error, PGRAFT_ERR_CONFIG, "line %lld of %s is not text in UTF-8: it contains byte 0x%02x", line,
				 source, (unsigned char) data[valid]);
	pgraft_error_hint(error, "Save it as plain text in UTF-8.");
	return NULL;
}

/* PostgreSQL's escape_json() exists only in the server. */
char *
pgraft_quote_json(const char *value)
{
	static const char special[] = "\"\\\b\f\n\r\t";
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfoChar(&text, '"');
	for (; *value != '\0'; value++)
	{
		const char *found = strchr(special, *value);

		if (found != NULL)
			appendStringInfo(&text, "\\%c", "\"\\bfnrt"[found - special]);
		else if ((unsigned char) *value < ' ')
			appendStringInfo(&text, "\\u%04x", (unsigned) *value);
		else
			appendStringInfoChar(&text, *value);
	}
	appendStringInfoChar(&text, '"');
	return text.data;
}
