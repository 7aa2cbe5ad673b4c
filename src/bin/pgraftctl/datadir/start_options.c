/*-------------------------------------------------------------------------
 *
 * start_options.c
 *	  Reads and writes postmaster.opts, the command line of a server's last start.
 *
 * The file has the program, and each argument in double quotes.  PostgreSQL escapes nothing in it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/start_options.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "datadir/datadir.h"

static const char *end_of_word(const char *word, const char *separator, const char *data_directory);

char	  **
ctl_read_start_options(const char *data_directory)
{
	char	   *text = ctl_read_or_empty(ctl_paths(data_directory)->start_options);
	char	  **argv = pg_malloc0(sizeof(char *) * (strlen(text) / 2 + 2));
	const char *word = text;

	for (int n = 0; *word != '\0'; n++)
	{
		const char *separator = n == 0 ? " \"" : "\" \"";
		const char *end = end_of_word(word, separator, data_directory);

		argv[n] = pnstrdup(word, end - word);
		word = end + strnlen(end, strlen(separator));
	}
	pg_free(text);
	return argv;
}

/* Returns the next separator, or the end of the last word.  It skips the data directory's name. */
static const char *
end_of_word(const char *word, const char *separator, const char *data_directory)
{
	size_t		length = strlen(data_directory);

	while (*word != '\0' && strcmp(word, "\n") != 0 && strcmp(word, "\"\n") != 0 && strcmp(word, "\"") != 0 &&
		   strncmp(word, separator, strlen(separator)) != 0)
		word += length > 0 && strncmp(word, data_directory, length) == 0 ? length : 1;
	return word;
}

bool
ctl_write_start_options(const char *data_directory, char *const *argv)
{
	PQExpBuffer text = createPQExpBuffer();
	bool		is_written;

	for (int i = 0; argv[i] != NULL; i++)
		appendPQExpBuffer(text, i == 0 ? "%s" : " \"%s\"", argv[i]);
	appendPQExpBufferChar(text, '\n');
	is_written = ctl_replace_file(ctl_paths(data_directory)->start_options, text->data);
	destroyPQExpBuffer(text);
	return is_written;
}
