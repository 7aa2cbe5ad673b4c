/*-------------------------------------------------------------------------
 *
 * template.c
 *	  Fills in the placeholders of a message.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/template.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "util/template.h"

char *
ctl_fill_in(const char *text, CtlPlaceholder replacement, const void *arg)
{
	PQExpBuffer filled = createPQExpBuffer();
	const char *begin;
	const char *end;

	while ((begin = strchr(text, '{')) != NULL && (end = strchr(begin, '}')) != NULL)
	{
		appendBinaryPQExpBuffer(filled, text, (size_t) (begin - text));
		appendPQExpBufferStr(filled, replacement(pnstrdup(begin + 1, (size_t) (end - begin - 1)), arg));
		text = end + 1;
	}
	appendPQExpBufferStr(filled, text);
	return filled->data;
}
