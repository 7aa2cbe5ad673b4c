/*-------------------------------------------------------------------------
 *
 * json_lexer.h
 *	  Creates and frees PostgreSQL's lexer for JSON, in each major version.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_JSON_LEXER_H
#define PGRAFTCTL_UTIL_JSON_LEXER_H

#include "common/jsonapi.h"
#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"

/* PostgreSQL 17 changed how a lexer is created and freed, and added this flag with that change. */
#ifdef JSONLEX_FREE_STRUCT
#define ctl_create_lexer(text, length) makeJsonLexContextCstringLen(NULL, (text), (length), PG_UTF8, true)
#define ctl_free_lexer(lex) freeJsonLexContext(lex)
#else
#define ctl_create_lexer(text, length) makeJsonLexContextCstringLen((text), (length), PG_UTF8, true)
#define ctl_free_lexer(lex) (pfree((lex)->strval->data), pfree((lex)->strval), pfree(lex))
#endif

#endif							/* PGRAFTCTL_UTIL_JSON_LEXER_H */
