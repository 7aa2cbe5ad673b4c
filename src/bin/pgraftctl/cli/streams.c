/*-------------------------------------------------------------------------
 *
 * streams.c
 *	  Reads files that the user names.  The name "-" means standard input or output.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/streams.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>

#include "pgraft/text.h"

#include "cli/cli.h"

/* No entry of the consensus log can be larger. */
#define MAX_INPUT_MB 16
#define MAX_INPUT_BYTES ((size_t) MAX_INPUT_MB * 1024 * 1024)

static char *read_text(const char *path, bool keeps_mark);
static const char *described(const char *path);

bool
ctl_is_stream(const char *path)
{
	return strcmp(path, "-") == 0;
}

FILE *
ctl_open_input(const char *path)
{
	FILE	   *file = ctl_is_stream(path) ? stdin : fopen(path, "r");

	if (file == NULL)
		pg_log_error("could not open file \"%s\": %m", path);
	return file;
}

char *
ctl_read_input(const char *path)
{
	return read_text(path, false);
}

char *
ctl_read_verbatim(const char *path)
{
	return read_text(path, true);
}

/* Reads a whole file.  Returns NULL after an error message. */
static char *
read_text(const char *path, bool keeps_mark)
{
	FILE	   *file = ctl_open_input(path);
	PQExpBufferData data;
	PgraftError error;
	char		block[8192];
	const char *start;
	char	   *text = NULL;
	size_t		n;

	if (file == NULL)
		return NULL;
	initPQExpBuffer(&data);
	while (data.len <= MAX_INPUT_BYTES && (n = fread(block, 1, sizeof(block), file)) > 0)
	{
		appendBinaryPQExpBuffer(&data, block, n);
		if (PQExpBufferDataBroken(data))
			pg_fatal("out of memory");
	}
	if (ferror(file))
		pg_log_error("could not read %s: %m", described(path));
	else if ((start = pgraft_accept_text(data.data, data.len, PG_SQL_ASCII, described(path), 1,
										 &error)) == NULL)
		(void) ctl_file_error(NULL, error.message, error.hint);
	else if (data.len > MAX_INPUT_BYTES)
		pg_log_error("%s is too large: it may have at most %d MB", described(path), MAX_INPUT_MB);
	else
		text = pg_strdup(keeps_mark ? data.data : start);
	if (file != stdin)
		(void) fclose(file);
	termPQExpBuffer(&data);
	return text;
}

/* The program that was to write the text has probably failed. */
bool
ctl_check_not_blank(const char *text, const char *path, const char *what)
{
	if (text[strspn(text, " \t\r\n")] != '\0')
		return true;
	pg_log_error("%s is empty", described(path));
	pg_log_error_hint("To remove all %s, provide a text that contains only a comment.", what);
	return false;
}

/* Blanks belong to the password, as they do for initdb. */
char *
ctl_read_password(const char *path)
{
	char	   *text = ctl_read_input(path);

	if (text == NULL)
		return NULL;
	text[strcspn(text, "\r\n")] = '\0';
	if (text[0] != '\0')
		return text;
	pg_log_error("%s has no password on its first line", described(path));
	return NULL;
}

/* The reader of a pipe may stop early, and knows that. */
bool
ctl_finish_output(void)
{
	struct stat status;

	if ((fflush(stdout) == 0 && !ferror(stdout)) || fstat(fileno(stdout), &status) != 0 ||
		S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode))
		return true;
	pg_log_error("could not write to standard output");
	pg_log_error_hint("The output is incomplete.  If it goes to a file, check the free space of that disk.");
	return false;
}

static const char *
described(const char *path)
{
	return ctl_is_stream(path) ? "standard input" : psprintf("file \"%s\"", path);
}
