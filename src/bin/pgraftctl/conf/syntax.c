/*-------------------------------------------------------------------------
 *
 * syntax.c
 *	  Reads and edits text in the syntax of postgresql.conf.
 *
 * PostgreSQL's guc-file.l is the reference.  Its scanner exists only in the server, and forgets
 * where an entry stands.  test/unit/test_conf_postgres.c compares the two readers.
 *
 * This file handles text only.  datadir/config_files.c follows include directives.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/conf/syntax.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/conf.h"

#define BLANKS " \t\r"
#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define NEEDS_QUOTES "the value needs single quotes"

static const char *read_entry(CtlConfLine *line);
static bool is_end(const char *at);
static size_t word_length(const char *at, const char *others);
static size_t name_length(const char *at);
static size_t plain_length(const char *at);
static size_t number_length(const char *at);
static size_t quoted_length(const char *at);
static char unescape(const char **at);
static void append_quoted(PQExpBuffer text, const char *value);
static const char *line_break(const char *text);

/* ----------------------------------------------------------------
 * Reading
 * ----------------------------------------------------------------
 */

bool
ctl_conf_next(const char *text, CtlConfLine *line)
{
	const char *start = line->number > 0 ? line->end : text;
	size_t		length = strcspn(start, "\n");

	if (*start == '\0')
		return false;
	line->number++;
	line->start = start;
	line->end = start + length + (start[length] == '\n');
	line->name = line->value = NULL;
	line->name_length = line->value_length = 0;
	line->error = read_entry(line);
	return true;
}

/* Fills in the name and the value, if the line has them.  Returns the error, or NULL. */
static const char *
read_entry(CtlConfLine *line)
{
	const char *name = line->start + strspn(line->start, BLANKS);
	const char *value = name + name_length(name);
	const char *error = NULL;
	size_t		length;

	if (is_end(name))
		return NULL;
	if (value == name)
		return "the line does not begin with the name of a setting followed by a space or \"=\"";
	value += strspn(value, BLANKS);
	value += *value == '=';
	value += strspn(value, BLANKS);
	if (is_end(value))
		return "the value is missing";
	length = *value == '\'' ? quoted_length(value) : plain_length(value);
	if (*value == '\'' && length == 0)
		return "the closing quote is missing";
	if (*value == '\'' && !is_end(value + length))
		return "text follows the closing quote";
	if (!is_end(value + length))
	{
		error = NEEDS_QUOTES;
		length = word_length(value, "-.:/+,*");
		if (!is_end(value + length))
			return error;
	}
	line->name = name;
	line->name_length = (int) name_length(name);
	line->value = value;
	line->value_length = (int) length;
	return error;
}

/* Returns whether the rest of the line is only blanks and a comment. */
static bool
is_end(const char *at)
{
	at += strspn(at, BLANKS);
	return *at == '\0' || *at == '\n' || *at == '#';
}

/* Counts letters, digits and the other characters.  Each byte above ASCII is a letter. */
static size_t
word_length(const char *at, const char *others)
{
	size_t		n = 0;

	while (at[n] != '\0' &&
		   (IS_HIGHBIT_SET(at[n]) || strchr(LETTERS DIGITS "_", at[n]) != NULL || strchr(others, at[n]) != NULL))
		n++;
	return n;
}

/* A name is an identifier, or two with a dot between them.  Returns 0 for any other word. */
static size_t
name_length(const char *at)
{
	size_t		n = strspn(at, DIGITS) > 0 ? 0 : word_length(at, "");

	if (n > 0 && at[n] == '.' && strspn(at + n + 1, DIGITS) == 0 && word_length(at + n + 1, "") > 0)
		n += 1 + word_length(at + n + 1, "");
	return n == word_length(at, "-.:/") ? n : 0;
}

/* Measures a value without quotes.  PostgreSQL takes "a.b" for a name, and refuses it here. */
static size_t
plain_length(const char *at)
{
	if (strspn(at, DIGITS) > 0 || word_length(at, "") == 0)
		return number_length(at);
	return name_length(at) > word_length(at, "") ? 0 : word_length(at, "-.:/");
}

/* An integer can have a unit, and a number with a dot can have an exponent. */
static size_t
number_length(const char *at)
{
	size_t		sign = *at == '-' || *at == '+';
	size_t		n = sign + strspn(at + sign, DIGITS);

	if (at[n] == '.')
	{
		size_t		exponent;

		n += 1 + strspn(at + n + 1, DIGITS);
		if (at[n] != 'e' && at[n] != 'E')
			return n;
		exponent = n + 1 + (at[n + 1] == '-' || at[n + 1] == '+');
		return strspn(at + exponent, DIGITS) > 0 ? exponent + strspn(at + exponent, DIGITS) : n;
	}
	if (n == sign)
		return 0;
	if (strncmp(at + sign, "0x", 2) == 0)
		n = sign + 2 + strspn(at + sign + 2, DIGITS "abcdefABCDEF");
	return n + strspn(at + n, LETTERS);
}

/* Returns 0 if the line ends before the closing quote. */
static size_t
quoted_length(const char *at)
{
	for (size_t n = 1; at[n] != '\0' && at[n] != '\n'; n++)
	{
		if (at[n] == '\'' && at[n + 1] != '\'')
			return n + 1;
		if ((at[n] == '\'' || at[n] == '\\') && at[n + 1] != '\0' && at[n + 1] != '\n')
			n++;
	}
	return 0;
}

bool
ctl_conf_is(const CtlConfLine *line, const char *pattern)
{
	int			length = (int) strcspn(pattern, "*");

	return line->name != NULL &&
		(pattern[length] == '*' ? line->name_length >= length : line->name_length == length) &&
		pg_strncasecmp(line->name, pattern, length) == 0;
}

bool
ctl_conf_is_any(const CtlConfLine *line, const char *const *patterns)
{
	while (*patterns != NULL && !ctl_conf_is(line, *patterns))
		patterns++;
	return *patterns != NULL;
}

bool
ctl_conf_is_include(const CtlConfLine *line)
{
	static const char *const directives[] = {"include", "include_if_exists", "include_dir", NULL};

	return ctl_conf_is_any(line, directives);
}

char *
ctl_conf_name(const CtlConfLine *line)
{
	return pnstrdup(line->name, line->name_length);
}

char *
ctl_conf_value(const CtlConfLine *line)
{
	char	   *value = pnstrdup(line->value, line->value_length);
	const char *from = line->value + 1;
	char	   *to = value;

	if (*value != '\'')
		return value;
	while (from < line->value + line->value_length - 1)
		*to++ = unescape(&from);
	*to = '\0';
	return value;
}

/* Returns the next byte of a quoted value, and moves behind its spelling. */
static char
unescape(const char **at)
{
	static const char letters[] = "bfnrt";
	char		c = *(*at)++;
	size_t		digits;
	int			octal = 0;

	if (c != '\'' && c != '\\')
		return c;
	digits = strspn(*at, "01234567");
	if (digits == 0)
	{
		const char *letter = strchr(letters, c = *(*at)++);

		return letter != NULL ? "\b\f\n\r\t"[letter - letters] : c;
	}
	for (digits = Min(digits, 3); digits > 0; digits--)
		octal = octal * 8 + (*(*at)++ - '0');
	return (char) octal;
}

char *
ctl_conf_get(const char *text, const char *name)
{
	CtlConfLine line = {0};
	CtlConfLine last = {0};

	while (ctl_conf_next(text, &line))
		if (ctl_conf_is(&line, name))
			last = line;
	return last.name != NULL ? ctl_conf_value(&last) : NULL;
}

/* ----------------------------------------------------------------
 * Editing
 * ----------------------------------------------------------------
 */

char *
ctl_conf_entry(const char *name, const char *value)
{
	PQExpBufferData text;

	initPQExpBuffer(&text);
	appendPQExpBuffer(&text, "%s = ", name);
	append_quoted(&text, value);
	appendPQExpBufferChar(&text, '\n');
	return ctl_track_memory(text.data);
}

static void
append_quoted(PQExpBuffer text, const char *value)
{
	appendPQExpBufferChar(text, '\'');
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendPQExpBufferChar(text, *value);
		if (*value == '\n' || *value == '\r')
			appendPQExpBufferStr(text, *value == '\n' ? "\\n" : "\\r");
		else
			appendPQExpBufferChar(text, *value);
	}
	appendPQExpBufferChar(text, '\'');
}

/* Returns the line break of the first line. */
static const char *
line_break(const char *text)
{
	const char *end = strchr(text, '\n');

	return end != NULL && end > text && end[-1] == '\r' ? "\r\n" : "\n";
}

char *
ctl_conf_append(const char *text, const char *lines)
{
	PQExpBufferData longer;
	CtlConfLine line = {0};

	initPQExpBuffer(&longer);
	appendPQExpBuffer(&longer, "%s%s", text, *lines != '\0' ? line_break(text) : "");
	while (ctl_conf_next(lines, &line))
	{
		const char *end = line.end;

		while (end > line.start && (end[-1] == '\n' || end[-1] == '\r'))
			end--;
		appendBinaryPQExpBuffer(&longer, line.start, end - line.start);
		appendPQExpBufferStr(&longer, line_break(text));
	}
	return ctl_track_memory(longer.data);
}

char *
ctl_conf_take_back(const char *text, const CtlConfLine *line)
{
	const char *joint = line_break(line->start);
	size_t		before = line->start - text;

	if (before >= strlen(joint) && strncmp(line->start - strlen(joint), joint, strlen(joint)) == 0)
	{
		size_t		shorter = before - strlen(joint);

		/* the break stays if it now separates two other lines */
		if (*line->end == '\0' || shorter == 0 || text[shorter - 1] == '\n')
			before = shorter;
	}
	return psprintf("%.*s%s", (int) before, text, line->end);
}

char *
ctl_conf_replace(const char *text, const char *name, const char *value)
{
	PQExpBufferData edited;
	CtlConfLine line = {0};
	const char *rest = text;

	initPQExpBuffer(&edited);
	while (ctl_conf_next(text, &line))
	{
		if (!ctl_conf_is(&line, name))
			continue;
		appendBinaryPQExpBuffer(&edited, rest, line.value - rest);
		append_quoted(&edited, value);
		rest = line.value + line.value_length;
	}
	appendPQExpBufferStr(&edited, rest);
	return ctl_track_memory(edited.data);
}

char *
ctl_conf_remove(const char *text, const char *const *patterns)
{
	PQExpBufferData edited;
	CtlConfLine line = {0};
	const char *rest = text;

	initPQExpBuffer(&edited);
	while (ctl_conf_next(text, &line))
	{
		if (!ctl_conf_is_any(&line, patterns))
			continue;
		appendBinaryPQExpBuffer(&edited, rest, line.start - rest);
		rest = line.end;
	}
	appendPQExpBufferStr(&edited, rest);
	return ctl_track_memory(edited.data);
}

char *
ctl_conf_comment_out(const char *text, int number, const char *remark)
{
	CtlConfLine line = {0};

	while (ctl_conf_next(text, &line))
		if (line.number == number)
			return psprintf("%.*s#%s%s", (int) (line.start - text), text, remark, line.start);
	return pg_strdup(text);
}

/* The server's SplitDirectoriesString() is the reference. */
char *
ctl_conf_next_directory(const char **list)
{
	const char *at = *list + strspn(*list, BLANKS);
	char	   *item = pg_malloc0(strlen(at) + 1);
	size_t		length = 0;

	if (*at == '"')
	{
		/* two quotes stand for one */
		for (at++; *at != '\0' && (*at != '"' || *++at == '"'); at++)
			item[length++] = *at;
	}
	else
	{
		length = strcspn(at, ",");
		while (length > 0 && strchr(BLANKS, at[length - 1]) != NULL)
			length--;
		memcpy(item, at, length);
	}
	at += strcspn(at, ",");
	*list = *at == ',' ? at + 1 : at;
	return item;
}
