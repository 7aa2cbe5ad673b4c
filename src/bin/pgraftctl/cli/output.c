/*-------------------------------------------------------------------------
 *
 * output.c
 *	  Prints the answers of a server as a table, or as JSON, YAML, CSV or TSV.
 *
 * What a command shows comes from a query, and lies here only for the time of printing.
 * The server makes the JSON.  YAML is the same text in another layout, with some more escapes.
 *
 * No file here queries a server, and no command formats its output elsewhere.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/output.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/text.h"

#include "cli/cli.h"
#include "util/json_lexer.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* YAML allows 1024 characters without a "?", and an escape makes six of one byte. */
#define LONGEST_SIMPLE_KEY 170

static void print_yaml(JsonLexContext *lex, int indent, bool after_key);
static JsonTokenType next_token(JsonLexContext *lex);
static void print_key(const char *key, int indent);
static void print_scalar(const JsonLexContext *lex);
static void print_string(const char *value);
static void print_csv_value(const char *value, bool is_null);
static void print_tsv_value(const char *value);
static void print_with_title(const char *table, const char *title);

/* ----------------------------------------------------------------
 * JSON and YAML
 * ----------------------------------------------------------------
 */

void
ctl_print_json(const char *json, CtlFormat format)
{
	JsonLexContext *lex;

	if (format != CTL_YAML)
	{
		puts(json);
		return;
	}
	lex = ctl_create_lexer(unconstify(char *, json), (int) strlen(json));
	(void) next_token(lex);
	print_yaml(lex, 0, false);
	ctl_free_lexer(lex);
}

/*
 * Prints the value that begins with the current token, and stops at its last token.  Its keys and
 * items begin at column `indent`.  Without after_key, the first line is already indented.
 */
static void
print_yaml(JsonLexContext *lex, int indent, bool after_key)
{
	bool		is_object = lex->token_type == JSON_TOKEN_OBJECT_START;
	JsonTokenType closing = is_object ? JSON_TOKEN_OBJECT_END : JSON_TOKEN_ARRAY_END;

	if ((!is_object && lex->token_type != JSON_TOKEN_ARRAY_START) || next_token(lex) == closing)
	{
		if (after_key)
			putchar(' ');
		print_scalar(lex);
		putchar('\n');
		return;
	}
	if (after_key)
		printf("\n%*s", indent, "");
	for (;;)
	{
		if (is_object)
		{
			print_key(lex->strval->data, indent);
			(void) next_token(lex); /* the colon */
			(void) next_token(lex);
		}
		else
			printf("- ");
		print_yaml(lex, indent + 2, is_object);
		if (next_token(lex) != JSON_TOKEN_COMMA)
			return;
		(void) next_token(lex);
		printf("%*s", indent, "");
	}
}

static JsonTokenType
next_token(JsonLexContext *lex)
{
	if (json_lex(lex) != JSON_SUCCESS)
		pg_fatal("could not convert the result to YAML: it is not valid JSON");
	return lex->token_type;
}

/* Prints a key.  It needs no quotes if it consists of words, and no reader takes it for a boolean or null. */
static void
print_key(const char *key, int indent)
{
	static const char *const reserved[] = {"y", "n", "yes", "no", "on", "off", "true", "false", "null"};
	size_t		length = strlen(key);
	bool		is_long = length > LONGEST_SIMPLE_KEY;
	bool		is_plain = strspn(key, LETTERS) > 0 && strspn(key, LETTERS "0123456789_ ") == length &&
		key[length - 1] != ' ';

	for (size_t i = 0; i < lengthof(reserved); i++)
		is_plain = is_plain && pg_strcasecmp(key, reserved[i]) != 0;
	if (is_long)
		fputs("? ", stdout);
	if (is_plain)
		fputs(key, stdout);
	else
		print_string(key);
	if (is_long)
		printf("\n%*s", indent, "");
	putchar(':');
}

/*
 * Prints the current token, or the empty object or array that it ends.  In YAML 1.1 a number with an
 * exponent needs a decimal point and a sign, or else it is a string.
 */
static void
print_scalar(const JsonLexContext *lex)
{
	const char *p = lex->token_start;
	const char *end = lex->token_terminator;
	const char *exponent = p + strspn(p, "-.0123456789");

	if (lex->token_type == JSON_TOKEN_STRING)
		print_string(lex->strval->data);
	else if (lex->token_type == JSON_TOKEN_OBJECT_END || lex->token_type == JSON_TOKEN_ARRAY_END)
		fputs(lex->token_type == JSON_TOKEN_OBJECT_END ? "{}" : "[]", stdout);
	else if (exponent < end && (*exponent == 'e' || *exponent == 'E'))
		printf("%.*s%se%s%.*s", (int) (exponent - p), p, memchr(p, '.', exponent - p) != NULL ? "" : ".0",
			   isdigit((unsigned char) exponent[1]) ? "+" : "", (int) (end - exponent - 1), exponent + 1);
	else
		printf("%.*s", (int) (end - p), p);
}

/* Prints a string as JSON does, and also escapes the characters that YAML forbids or takes for line ends. */
static void
print_string(const char *value)
{
	char	   *quoted = pgraft_quote_json(value);
	const char *end = quoted + strlen(quoted);
	int			length;

	for (const char *p = quoted; p < end; p += Max(length, 1))
	{
		unsigned int code;

		length = pg_encoding_verifymbchar(PG_UTF8, p, (int) (end - p));
		code = length > 0 ? utf8_to_unicode((const unsigned char *) p) : 0;
		if ((code >= 0x7F && code <= 0x9F) || code == 0x2028 || code == 0x2029 || code == 0xFEFF ||
			code == 0xFFFE || code == 0xFFFF)
			printf("\\u%04x", code);
		else
			fwrite(p, 1, Max(length, 1), stdout);
	}
	pfree(quoted);
}

/* ----------------------------------------------------------------
 * Tables
 * ----------------------------------------------------------------
 */

void
ctl_print_rows(PGconn *connection, const PGresult *rows, CtlFormat format, const char *title)
{
	char	   *table;

	if (format != CTL_PRETTY)
	{
		for (int i = -1; i < PQntuples(rows); i++)
			ctl_print_line(rows, i, format);
		return;
	}
	table = ctl_format_table(rows, PQclientEncoding(connection));
	print_with_title(table, title);
	pg_free(table);
}

/* The title replaces the beginning of the upper border. */
static void
print_with_title(const char *table, const char *title)
{
	size_t		border = strcspn(table, "\n");
	size_t		length = title != NULL ? strlen(title) : 0;

	if (length == 0)
		fputs(table, stdout);
	else if (length + 4 < border)
		printf("+ %s %s", title, table + length + 3);
	else
		printf("+ %s +%s", title, table + border);
}

PGresult *
ctl_drop_empty_column(PGresult *rows, const char *name)
{
	int			kept = PQnfields(rows) - 1;
	int			empty = 0;
	PGresAttDesc *columns;
	PGresult   *copy;

	while (empty <= kept && strcmp(PQfname(rows, empty), name) != 0)
		empty++;
	if (kept < 1 || empty > kept)
		return rows;
	for (int i = 0; i < PQntuples(rows); i++)
		if (!PQgetisnull(rows, i, empty))
			return rows;
	columns = pg_malloc0(sizeof(PGresAttDesc) * kept);
	for (int j = 0; j < kept; j++)
	{
		int			from = j < empty ? j : j + 1;

		columns[j].name = PQfname(rows, from);
		columns[j].typid = PQftype(rows, from); /* numbers stand on the right */
	}
	copy = PQcopyResult(rows, 0);
	if (copy == NULL || !PQsetResultAttrs(copy, kept, columns))
		pg_fatal("out of memory");
	for (int i = 0; i < PQntuples(rows); i++)
		for (int j = 0; j < kept; j++)
		{
			int			from = j < empty ? j : j + 1;

			if (!PQsetvalue(copy, i, j, PQgetvalue(rows, i, from),
							PQgetisnull(rows, i, from) ? -1 : PQgetlength(rows, i, from)))
				pg_fatal("out of memory");
		}
	pg_free(columns);
	PQclear(rows);
	return copy;
}

void
ctl_print_line(const PGresult *rows, int row, CtlFormat format)
{
	for (int j = 0; j < PQnfields(rows); j++)
	{
		const char *value = row < 0 ? PQfname(rows, j) : PQgetvalue(rows, row, j);

		if (format == CTL_CSV)
			print_csv_value(value, row >= 0 && PQgetisnull(rows, row, j));
		else
			print_tsv_value(value);
		putchar(j == PQnfields(rows) - 1 ? '\n' : format == CTL_CSV ? ',' : '\t');
	}
}

/* As in COPY, quotes distinguish an empty string from NULL. */
static void
print_csv_value(const char *value, bool is_null)
{
	if (is_null || (value[0] != '\0' && strpbrk(value, ",\"\r\n") == NULL))
	{
		fputs(value, stdout);
		return;
	}
	putchar('"');
	for (; *value != '\0'; value++)
	{
		if (*value == '"')
			putchar('"');
		putchar(*value);
	}
	putchar('"');
}

/* One line is one row.  A CSV reader would take a leading quote for the start of a quoted field. */
static void
print_tsv_value(const char *value)
{
	static const char special[] = "\t\n\r\\";
	const char *quote = value[0] == '"' ? "\"" : "";

	fputs(quote, stdout);
	for (; *value != '\0'; value++)
	{
		const char *found = strchr(special, *value);

		if (found != NULL)
			printf("\\%c", "tnr\\"[found - special]);
		else
			printf("%s%c", *value == '"' ? quote : "", *value);
	}
	fputs(quote, stdout);
}
