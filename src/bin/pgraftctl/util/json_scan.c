/*-------------------------------------------------------------------------
 *
 * json_scan.c
 *	  Passes the values of a JSON text to a function, each with its path.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/json_scan.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "util/json_lexer.h"

bool
ctl_scan_json(const char *json, CtlJsonVisitor visit, void *arg)
{
	JsonLexContext *lex = ctl_create_lexer(pg_strdup(json), strlen(json));
	char		path[MAXPGPATH] = "";
	bool		is_valid;

	while ((is_valid = json_lex(lex) == JSON_SUCCESS) && lex->token_type != JSON_TOKEN_END)
	{
		char	   *last = strrchr(path, '/');

		if (lex->token_type == JSON_TOKEN_OBJECT_START)
			strlcat(path, "/", sizeof(path));
		else if (last == NULL)
			continue;
		else if (lex->token_type == JSON_TOKEN_OBJECT_END)
			*last = '\0';
		else if (lex->token_type == JSON_TOKEN_STRING && *lex->token_terminator == ':')
		{
			last[1] = '\0';
			strlcat(path, strchr(lex->strval->data, '/') == NULL ? lex->strval->data : "", sizeof(path));
		}
		else if (lex->token_type == JSON_TOKEN_STRING)
			visit(arg, path, lex->strval->data);
		else if (lex->token_type == JSON_TOKEN_NUMBER || lex->token_type == JSON_TOKEN_TRUE)
			visit(arg, path, pnstrdup(lex->token_start, lex->token_terminator - lex->token_start));
	}
	ctl_free_lexer(lex);
	return is_valid && path[0] == '\0';
}
