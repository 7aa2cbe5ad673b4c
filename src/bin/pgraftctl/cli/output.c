/*-------------------------------------------------------------------------
 *
 * output.c
 *	  Prints the answers of a server as a table, JSON, YAML or tab-separated text, and
 *	  errors as JSON where JSON was asked for.
 *
 * What a command shows comes from a query, and lies here only for the time of printing.
 * The server makes the JSON.  YAML is the same text in another layout: JSON's strings and
 * numbers are YAML's, too.
 *
 * No file here asks a server anything, and no command formats its output elsewhere.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/output.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "fe_utils/print.h"

#include "cli/options.h"
#include "cli/output.h"

static const char *print_yaml(const char *p, int indent, bool after_key);
static const char *skip_blanks(const char *p);
static const char *scalar_end(const char *p);
static void print_key(const char *key, int length);
static void print_tsv(const PGresult *rows);
static void print_tsv_value(const char *value);
static void print_with_title(const char *table, const char *title);

/* ----------------------------------------------------------------
 * JSON and YAML
 * ----------------------------------------------------------------
 */

void
ctl_print_json(const char *json, CtlFormat format)
{
	if (format == CTL_YAML)
		(void) print_yaml(skip_blanks(json), 0, false);
	else
		puts(json);
}

/*
 * Prints the value at p, which is valid JSON, and returns what is behind it.  Its keys and
 * items begin at column `indent`.  Without after_key the line is already there.
 */
static const char *
print_yaml(const char *p, int indent, bool after_key)
{
	bool		is_object = *p == '{';
	bool		is_first = !after_key;
	const char *end;

	if ((!is_object && *p != '[') || *skip_blanks(p + 1) == '}' || *skip_blanks(p + 1) == ']')
	{
		end = scalar_end(p);
		printf("%s%.*s\n", after_key ? " " : "", (int) (end - p), p);
		return end;
	}
	if (after_key)
		putchar('\n');
	do
	{
		p = skip_blanks(p + 1);
		if (!is_first)
			printf("%*s", indent, "");
		is_first = false;
		if (is_object)
		{
			end = scalar_end(p);
			print_key(p, (int) (end - p));
			p = skip_blanks(end);	/* the colon */
			p = skip_blanks(p + 1);
		}
		else
			printf("- ");
		p = skip_blanks(print_yaml(p, indent + 2, is_object));
	} while (*p == ',');
	return p + 1;
}

static const char *
skip_blanks(const char *p)
{
	return p + strspn(p, " \t\r\n");
}

/* Also of an empty object or array. */
static const char *
scalar_end(const char *p)
{
	if (*p == '{' || *p == '[')
		return skip_blanks(p + 1) + 1;
	if (*p != '"')
		return p + strcspn(p, ",]} \t\r\n");
	for (p++; *p != '"' && *p != '\0'; p++)
		if (*p == '\\' && p[1] != '\0')
			p++;
	return *p != '\0' ? p + 1 : p;
}

/* Without its quotes if it is made of words. */
static void
print_key(const char *key, int length)
{
	int			i = 1;

	while (i < length - 1 && (isalnum((unsigned char) key[i]) || key[i] == '_' || key[i] == ' '))
		i++;
	if (i == length - 1 && isalpha((unsigned char) key[1]))
		printf("%.*s:", length - 2, key + 1);
	else
		printf("%.*s:", length, key);
}

/* ----------------------------------------------------------------
 * Tables
 * ----------------------------------------------------------------
 */

void
ctl_print_rows(PGconn *connection, const PGresult *rows, CtlFormat format, const char *title)
{
	printQueryOpt options;
	FILE	   *out;
	char	   *table = NULL;
	size_t		length = 0;

	if (format == CTL_TSV)
	{
		print_tsv(rows);
		return;
	}
	memset(&options, 0, sizeof(options));
	options.topt.format = PRINT_ALIGNED;
	options.topt.border = 2;
	options.topt.start_table = true;
	options.topt.stop_table = true;
	options.topt.unicode_border_linestyle = UNICODE_LINESTYLE_SINGLE;
	options.topt.encoding = PQclientEncoding(connection);
	options.nullPrint = "";
	out = open_memstream(&table, &length);
	if (out == NULL)
		pg_fatal("out of memory");
	printQuery(rows, &options, out, false, NULL);
	if (fclose(out) != 0)
		pg_fatal("out of memory");
	print_with_title(table, title);
	free(table);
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
	int			i;
	int			j;

	while (empty <= kept && strcmp(PQfname(rows, empty), name) != 0)
		empty++;
	if (kept < 1 || empty > kept)
		return rows;
	for (i = 0; i < PQntuples(rows); i++)
		if (!PQgetisnull(rows, i, empty))
			return rows;
	columns = pg_malloc0(sizeof(PGresAttDesc) * kept);
	for (j = 0; j < kept; j++)
	{
		int			from = j < empty ? j : j + 1;

		columns[j].name = PQfname(rows, from);
		columns[j].typid = PQftype(rows, from); /* numbers stand on the right */
	}
	copy = PQcopyResult(rows, 0);
	if (copy == NULL || !PQsetResultAttrs(copy, kept, columns))
		pg_fatal("out of memory");
	for (i = 0; i < PQntuples(rows); i++)
		for (j = 0; j < kept; j++)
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

static void
print_tsv(const PGresult *rows)
{
	int			i;
	int			j;

	for (i = -1; i < PQntuples(rows); i++)
		for (j = 0; j < PQnfields(rows); j++)
		{
			print_tsv_value(i < 0 ? PQfname(rows, j) : PQgetvalue(rows, i, j));
			putchar(j < PQnfields(rows) - 1 ? '\t' : '\n');
		}
}

/* One line is one row. */
static void
print_tsv_value(const char *value)
{
	for (; *value != '\0'; value++)
	{
		if (*value == '\t')
			fputs("\\t", stdout);
		else if (*value == '\n')
			fputs("\\n", stdout);
		else if (*value == '\\')
			fputs("\\\\", stdout);
		else
			putchar(*value);
	}
}
