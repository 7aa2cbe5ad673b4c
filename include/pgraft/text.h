/*-------------------------------------------------------------------------
 *
 * text.h
 *	  Text that comes from users, and text that goes into JSON (src/common/text.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TEXT_H
#define PGRAFT_TEXT_H

#include "pgraft/platform.h"

#include "mb/pg_wchar.h"

/*
 * Checks a user's file or request body, and returns where its text begins: after a byte order mark, if
 * it has one.  Returns NULL with an error if the bytes are not text.  The error names `source`, such as
 * "standard input", and a line, counted from first_line.
 *
 * The encoding is PG_UTF8 for JSON.  Passwords and PostgreSQL's configuration may have any encoding, so
 * they are checked as PG_SQL_ASCII, which refuses only NUL.
 */
extern const char *pgraft_accept_text(const char *data, size_t length, int encoding, const char *source,
									  long long first_line, PgraftError *error);

/* Returns the value as a JSON string, with its quotes.  The caller owns the result. */
extern char *pgraft_quote_json(const char *value);

#endif							/* PGRAFT_TEXT_H */
