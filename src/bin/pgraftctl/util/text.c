/*-------------------------------------------------------------------------
 *
 * text.c
 *	  Quotes words for the shell, reads comma-separated lists, and fills in placeholders.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/text.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/text.h"

#define NEEDS_NO_QUOTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:"

char *
ctl_shell_word(const char *text)
{
	bool		has_line_break = strpbrk(text, "\r\n") != NULL;
	PQExpBuffer word;

	if (text[0] != '\0' && text[strspn(text, NEEDS_NO_QUOTES)] == '\0')
		return pg_strdup(text);
	word = createPQExpBuffer();
	appendPQExpBufferStr(word, has_line_break ? "$'" : "'");
	for (; *text != '\0'; text++)
	{
		if (has_line_break && strchr("\r\n\\'", *text) != NULL)
			appendPQExpBuffer(word, "\\%c", *text == '\n' ? 'n' : *text == '\r' ? 'r' : *text);
		else if (*text == '\'')
			appendPQExpBufferStr(word, "'\"'\"'");
		else
			appendPQExpBufferChar(word, *text);
	}
	appendPQExpBufferChar(word, '\'');
	return ctl_finish_buffer(word);
}

void
ctl_append_argument(PQExpBuffer text, const char *name, const char *value)
{
	if (value != NULL)
		appendPQExpBuffer(text, " --%s %s", name, ctl_shell_word(value));
}

void
ctl_append_json_string(PQExpBuffer text, const char *value)
{
	char	   *string = pgraft_quote_json(value);

	appendPQExpBufferStr(text, string);
	pfree(string);
}

char *
ctl_escape(const char *text, const char *characters)
{
	char	   *escaped = pg_malloc(strlen(text) * 2 + 1);
	char	   *p = escaped;

	for (; *text != '\0'; text++)
	{
		if (strchr(characters, *text) != NULL)
			*p++ = '\\';
		*p++ = *text;
	}
	*p = '\0';
	return escaped;
}

char *
ctl_item_of(const char *list, int position)
{
	const char *comma;

	if (ctl_count_items(list) == 1)
		return pg_strdup(list);
	while (position-- > 0 && (comma = strchr(list, ',')) != NULL)
		list = comma + 1;
	return pnstrdup(list, strcspn(list, ","));
}

int
ctl_number_of(const char *text)
{
	long		number = strtol(text, NULL, 10);

	return number > 0 && number <= PG_INT32_MAX ? (int) number : 0;
}

int
ctl_count_items(const char *list)
{
	int			n = 1;

	for (; *list != '\0'; list++)
		n += *list == ',';
	return n;
}

bool
ctl_has_line(const char *text, const char *line)
{
	size_t		length = strlen(line);
	const char *found = text;

	while ((found = strstr(found, line)) != NULL)
	{
		if ((found == text || found[-1] == '\n') && strchr("\r\n", found[length]) != NULL)
			return true;		/* strchr finds the end of the text, too */
		found += length;
	}
	return false;
}

char *
ctl_fill_in(const char *text, CtlPlaceholder replacement, const void *arg)
{
	PQExpBuffer filled = createPQExpBuffer();
	const char *begin;
	const char *end;

	while ((begin = strchr(text, '{')) != NULL && (end = strchr(begin, '}')) != NULL)
	{
		appendBinaryPQExpBuffer(filled, text, (size_t) (begin - text));
		if (begin[1] == '\n')
			end = begin;
		appendPQExpBufferStr(filled, end == begin ? "{" : replacement(pnstrdup(begin + 1, (size_t) (end - begin - 1)), arg));
		text = end + 1;
	}
	appendPQExpBufferStr(filled, text);
	return ctl_finish_buffer(filled);
}

char *
ctl_decode_bytea(const char *escaped)
{
	size_t		length;
	unsigned char *bytes = PQunescapeBytea((const unsigned char *) escaped, &length);
	char	   *text;

	/* this exits if there was no memory */
	text = pnstrdup((char *) bytes, length);
	PQfreemem(bytes);
	return text;
}

char	  **
ctl_split_list(const char *list)
{
	int			n_items = list != NULL ? ctl_count_items(list) : 0;
	char	  **items = pg_malloc0(sizeof(char *) * (n_items + 1));
	int			n = 0;

	for (int i = 0; i < n_items; i++)
	{
		size_t		length = strcspn(list, ",");
		char	   *item = ctl_trim(list, length);

		if (item[0] != '\0')
			items[n++] = item;
		list += length + 1;
	}
	return items;
}

bool
ctl_has_item(const char *list, const char *item)
{
	char	  **one = ctl_split_list(list);

	while (*one != NULL && strcmp(*one, item) != 0)
		one++;
	return *one != NULL;
}

char *
ctl_trim(const char *text, size_t length)
{
	static const char blanks[] = " \t\r\n";
	size_t		first = Min(strspn(text, blanks), length);

	while (length > first && strchr(blanks, text[length - 1]) != NULL)
		length--;
	return pnstrdup(text + first, length - first);
}
