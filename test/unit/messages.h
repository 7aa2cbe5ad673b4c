/*-------------------------------------------------------------------------
 *
 * messages.h
 *	  Catches what a function prints to the standard error, for unit tests of pgraftctl.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TEST_MESSAGES_H
#define PGRAFT_TEST_MESSAGES_H

#include <unistd.h>

static FILE *messages_file;
static int	messages_stderr;

static void
catch_messages(void)
{
	messages_file = tmpfile();
	messages_stderr = dup(STDERR_FILENO);
	if (messages_file == NULL || messages_stderr < 0 || dup2(fileno(messages_file), STDERR_FILENO) < 0)
		abort();
}

/* Returns what was printed since catch_messages().  The next call overwrites the text. */
static const char *
caught_messages(void)
{
	static char text[4096];

	fflush(stderr);
	if (dup2(messages_stderr, STDERR_FILENO) < 0)
		abort();
	close(messages_stderr);
	rewind(messages_file);
	text[fread(text, 1, sizeof(text) - 1, messages_file)] = '\0';
	fclose(messages_file);
	return text;
}

#endif							/* PGRAFT_TEST_MESSAGES_H */
