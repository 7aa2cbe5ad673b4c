/*-------------------------------------------------------------------------
 *
 * test_conf_postgres.c
 *	  Compares the reader of configuration text with "postgres -C" on generated files.
 *
 * An argument chooses another seed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_conf_postgres.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "common/pg_prng.h"

#include "conf/conf.h"

#include "tap.h"

#define NAME "my.name"
#define SYNTAX_FILES 20
#define SYNTAX_LINES 90			/* PostgreSQL reports at most 100 errors */
#define VALUE_FILES 80
#define PICK(choices) ((choices)[draw(lengthof(choices))])

static pg_prng_state generator;
static char directory[] = "/tmp/pgraft-conf-XXXXXX";
static char path[MAXPGPATH];
static char bindir[MAXPGPATH];

static int
draw(int below)
{
	return (int) pg_prng_uint64_range(&generator, 0, below - 1);
}

/* Generates a line that is often right, and otherwise nearly so. */
static void
generate_line(PQExpBuffer text)
{
	static const char *const blanks[] = {"", " ", " ", "\t", "  \r"};
	static const char *const names[] = {NAME, NAME, NAME, "My.NAME", "my.names", ("#" NAME)};
	static const char *const equals[] = {"=", " = ", " ", "\t=", ""};
	static const char *const ends[] = {"\n", "\n", "\r\n", " # it's\n", "#\r\n"};
	static const char *const pieces[] = {
		"a", "on", "e", "E", "_", "0", "17", "0x", "f", "MB", ".", ".", "-", "+", ":", "/", "\xC3\xA4",
		",", " ", "=", "#", "\"", "'", "''", "\\", "\\\\", "\\'", "\\t", "\\n", "\\b", "\\f", "\\r", "\\1", "\\0", "\\777"
	};
	bool		quoted = draw(2) == 0;
	int			choices = quoted || draw(4) == 0 ? (int) lengthof(pieces) : 17;
	int			n;

	appendPQExpBufferStr(text, PICK(blanks));
	appendPQExpBufferStr(text, PICK(names));
	appendPQExpBufferStr(text, PICK(equals));
	appendPQExpBufferStr(text, quoted ? "'" : "");
	for (n = draw(6); n > 0; n--)
		appendPQExpBufferStr(text, pieces[draw(choices)]);
	appendPQExpBufferStr(text, quoted ? "'" : "");
	appendPQExpBufferStr(text, PICK(ends));
}

/* Returns all that a command prints.  The next call overwrites it. */
static char *
output_of(const char *command)
{
	static char output[65536];
	FILE	   *program = popen(command, "r");

	if (program == NULL)
		abort();
	output[fread(output, 1, sizeof(output) - 1, program)] = '\0';
	(void) pclose(program);
	return output;
}

/* With -C as its first option, postgres also runs as root. */
static char *
ask_postgres(const char *text, const char *errors)
{
	char		command[3 * MAXPGPATH];
	FILE	   *file = fopen(path, "w");

	if (file == NULL || fputs(text, file) < 0 || fclose(file) != 0)
		abort();
	snprintf(command, sizeof(command), "LC_ALL=C '%s/postgres' -C " NAME " -D %s 2>%s", bindir, directory, errors);
	return output_of(command);
}

/* Both readers must refuse the same lines. */
static void
test_syntax(void)
{
	int			counts[2] = {0, 0};
	int			differences = 0;
	int			i;

	for (i = 0; i < SYNTAX_FILES; i++)
	{
		PQExpBuffer text = createPQExpBuffer();
		CtlConfLine line = {0};
		const char *answer;
		int			n;

		for (n = 0; n < SYNTAX_LINES; n++)
			generate_line(text);
		answer = ask_postgres(text->data, "&1");
		while (ctl_conf_next(text->data, &line))
		{
			char		report[32];

			snprintf(report, sizeof(report), "\" line %d, near", line.number);
			counts[line.error != NULL]++;
			if ((strstr(answer, report) != NULL) != (line.error != NULL) && differences++ < 10)
				printf("# judged differently: %.*s", (int) (line.end - line.start), line.start);
		}
		destroyPQExpBuffer(text);
	}
	ok(counts[0] > 300 && counts[1] > 300, "%d lines are right and %d are wrong", counts[0], counts[1]);
	is_u64(differences, 0, "PostgreSQL refuses the same lines");
}

/* Both readers must find the same value, also in a text that an editor has written. */
static void
test_values(void)
{
	int			differences = 0;
	int			i;

	for (i = 0; i < VALUE_FILES; i++)
	{
		PQExpBuffer text = createPQExpBuffer();
		char	   *value;
		char	   *wanted;
		char	   *edited;
		int			n = 0;

		appendPQExpBufferStr(text, NAME " = first\n");
		while (n < 4)
		{
			size_t		length = text->len;
			CtlConfLine line = {0};

			generate_line(text);
			if (ctl_conf_next(text->data + length, &line) && line.error == NULL &&
				(line.name == NULL || ctl_conf_is(&line, NAME) || ctl_conf_is(&line, "my.names")))
				n++;
			else
				text->data[text->len = length] = '\0';
		}
		if (draw(2) == 0)
			text->data[--text->len] = '\0';
		value = ctl_conf_get(text->data, NAME);
		wanted = psprintf("%s\n", value);
		edited = ctl_conf_replace(text->data, NAME, value);
		if (strcmp(ask_postgres(i % 4 == 0 ? edited : text->data, "/dev/null"), wanted) != 0 && differences++ < 10)
			printf("# file %d has another value than [%s]\n", i, value);
		pg_free(edited);
		pg_free(wanted);
		pg_free(value);
		destroyPQExpBuffer(text);
	}
	is_u64(differences, 0, "PostgreSQL reads the same values");
}

int
main(int argc, char **argv)
{
	const char *found = output_of("\"${PG_CONFIG:-pg_config}\" --bindir");

	snprintf(bindir, sizeof(bindir), "%.*s", (int) strcspn(found, "\n"), found);
	pg_prng_seed(&generator, argc > 1 ? strtoul(argv[1], NULL, 10) : 1);
	if (mkdtemp(directory) == NULL)
		abort();
	snprintf(path, sizeof(path), "%s/postgresql.conf", directory);
	test_syntax();
	test_values();
	ok(unlink(path) == 0 && rmdir(directory) == 0, "the generated file is removed");
	return tap_done();
}
