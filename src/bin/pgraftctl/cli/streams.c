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

#include "cli/cli.h"

#define BYTE_ORDER_MARK "\xEF\xBB\xBF"

/* No entry of the consensus log can be larger. */
#define MAX_INPUT_MB 16
#define MAX_INPUT_BYTES ((size_t) MAX_INPUT_MB * 1024 * 1024)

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
	char	   *text = ctl_read_verbatim(path);

	if (text != NULL && strncmp(text, BYTE_ORDER_MARK, 3) == 0)
		memmove(text, text + 3, strlen(text) - 2);
	return text;
}

char *
ctl_read_verbatim(const char *path)
{
	FILE	   *file = ctl_open_input(path);
	PQExpBufferData text;
	char		block[8192];
	size_t		n;
	bool		is_text = true;
	bool		failed;

	if (file == NULL)
		return NULL;
	initPQExpBuffer(&text);
	while (is_text && text.len <= MAX_INPUT_BYTES && (n = fread(block, 1, sizeof(block), file)) > 0)
	{
		is_text = memchr(block, '\0', n) == NULL;
		appendBinaryPQExpBuffer(&text, block, n);
	}
	failed = ferror(file) != 0;
	if (failed)
		pg_log_error("could not read %s: %m", described(path));
	else if (is_text && text.len > MAX_INPUT_BYTES)
	{
		pg_log_error("%s is too large: it may have at most %d MB", described(path), MAX_INPUT_MB);
		failed = true;
	}
	if (file != stdin)
		(void) fclose(file);
	if (PQExpBufferDataBroken(text))
		pg_fatal("out of memory");
	if (!is_text)
	{
		int			number = 1;

		for (const char *at = text.data; *at != '\0'; at++)
			number += *at == '\n';
		pg_log_error("line %d of %s contains null bytes", number, described(path));
		pg_log_error_hint("If the text is in UTF-16, save it as UTF-8.");
	}
	if (failed || !is_text)
	{
		termPQExpBuffer(&text);
		return NULL;
	}
	return text.data;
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
