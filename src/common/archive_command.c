/*-------------------------------------------------------------------------
 *
 * archive_command.c
 *	  Finds out whether an archive_command is sure to fail, without running it.
 *
 * It reads the command as the shell would, but only as far as it is plain: words, quotes, redirections, "&&", "|"
 * and ";".  Only what follows the last ";" decides.  Whatever it does not understand counts as working, so that
 * it never invents a fault.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/archive_command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/archive_files.h"

#define MAX_WORDS 32
#define BLANKS " \t"
#define OPERATORS "&|;<>\n"

/* These change what later words mean. */
#define SHELL_WORDS " . ! [[ alias builtin case cd command declare eval exec exit export fi for function hash if " \
	"local popd pushd read readonly return set shift shopt source time trap type typeset ulimit umask unset " \
	"until wait while "

/* These create no file, and are built into the shell. */
#define TESTS " : [ echo false kill printf test true "

#define WRAPPERS " env nice nohup "
#define INTERPRETERS " bash dash perl python python3 sh "

/* One simple command, without its quotes. */
typedef struct Command
{
	char		words[MAX_WORDS][PGRAFT_ARCHIVE_WORD_SIZE];
	int			n;
	char		output[PGRAFT_ARCHIVE_WORD_SIZE];	/* the file after ">" */
} Command;

static const char *skip_test_of_duplicate(const char *text);
static bool decides_status(const char *rest);
static const char *read_command(const char *text, Command *command);
static const char *read_word(const char *text, char *word);
static PgraftArchiverFault check_programs(const Command *command, char *subject);
static PgraftArchiverFault check_program(const char *name, char *subject);
static PgraftArchiverFault check_file(const char *path, char *subject);
static PgraftArchiverFault check_destination(const char *path, char *subject);
static bool is_denied(const char *path, int mode);
static const char *base_name(const char *path);
static bool is_one_of(const char *list, const char *word);

PgraftArchiverFault
pgraft_check_archive_command(const char *text, char *subject)
{
	PgraftArchiverFault fault = PGRAFT_ARCHIVER_WORKS;
	bool		is_first_program = true;
	Command		command;

	/* a failure may be meant to lead to an alternative */
	if (strstr(text, "||") != NULL || strstr(text, "PATH=") != NULL)
		return fault;
	text = skip_test_of_duplicate(text);
	while (fault == PGRAFT_ARCHIVER_WORKS && (text = read_command(text, &command)) != NULL && command.n > 0 &&
		   !is_one_of(SHELL_WORDS, command.words[0]))
	{
		bool		copies = is_one_of(" cp mv ", base_name(command.words[0]));

		if (!is_one_of(TESTS, command.words[0]) && decides_status(text))
		{
			fault = check_programs(&command, subject);

			/* an earlier program may mount or create the directory */
			if (is_first_program && fault == PGRAFT_ARCHIVER_WORKS)
				fault = check_destination(copies ? command.words[command.n - 1] : command.output, subject);
		}
		is_first_program &= is_one_of(TESTS, command.words[0]);
		if (strncmp(text, "&&", 2) == 0)
			text += 2;
		else if (*text == ';' || *text == '|')
			text++;
		else
			break;
	}
	return fault;
}

/* Returns the branch for a new file if the text begins with "if test -e DIR/%f;", and otherwise the text. */
static const char *
skip_test_of_duplicate(const char *text)
{
	const char *branch = strstr(text, "; else ");
	int			length = 0;

	(void) sscanf(text, " if test -%*1[ef] %*[^% ]%%f; then%n", &length);
	return length > 0 && branch != NULL && strstr(text + length, "if ") == NULL ? branch + strlen("; else ") : text;
}

/* Returns whether the failure of a command counts, given the text after it. */
static bool
decides_status(const char *rest)
{
	const char *next = rest + strcspn(rest, ";\n");

	next += strspn(next, BLANKS ";\n");
	return (rest[0] != '&' || rest[1] == '&') && (*next == '\0' || strcmp(next, "fi") == 0);
}

/* Reads a simple command, and returns the text after it, or NULL if it is not plain. */
static const char *
read_command(const char *text, Command *command)
{
	char		ignored[PGRAFT_ARCHIVE_WORD_SIZE] = "";

	command->n = 0;
	command->output[0] = '\0';
	while (text != NULL && *(text += strspn(text, BLANKS)) != '\0' && strchr("&|;\n#", *text) == NULL)
	{
		size_t		digits = strspn(text, "0123456789");

		if (text[digits] == '<' || text[digits] == '>')
		{
			char	   *file = *text == '>' ? command->output : ignored;

			text += digits + strspn(text + digits, "<>&");
			text = read_word(text + strspn(text, BLANKS), file);
		}
		else if (command->n == MAX_WORDS)
			return NULL;
		else
			text = read_word(text, command->words[command->n++]);
	}
	return text;
}

/* Reads a word, and returns the text after it, or NULL if it has a substitution.  Variables stay. */
static const char *
read_word(const char *text, char *word)
{
	char		quote = '\0';
	size_t		length = 0;

	for (; *text != '\0' && (quote != '\0' || strchr(BLANKS OPERATORS, *text) == NULL); text++)
	{
		if (length == PGRAFT_ARCHIVE_WORD_SIZE - 1 || (quote != '\'' && strchr("\\`(){}", *text) != NULL))
			return NULL;
		if (*text == quote)
			quote = '\0';
		else if (quote == '\0' && (*text == '\'' || *text == '"'))
			quote = *text;
		else
			word[length++] = *text;
	}
	word[length] = '\0';
	return quote == '\0' && length > 0 ? text : NULL;
}

/* Checks the program of a command, and the one that it starts if it is a known wrapper or an interpreter. */
static PgraftArchiverFault
check_programs(const Command *command, char *subject)
{
	for (int i = 0; i < command->n; i++)
	{
		const char *word = command->words[i];
		const char *name = base_name(word);
		PgraftArchiverFault fault;

		if (strchr(word, '=') != NULL && word[0] != '-')
			continue;
		if (word[0] == '-' || strpbrk(word, "$%*?[~") != NULL)
			break;
		if (i > 0 && is_one_of(INTERPRETERS, base_name(command->words[i - 1])))
		{
			snprintf(subject, PGRAFT_ARCHIVE_WORD_SIZE, "%s", word);
			return name != word && is_denied(word, R_OK) ? PGRAFT_ARCHIVER_NO_PROGRAM : PGRAFT_ARCHIVER_WORKS;
		}
		if ((fault = check_program(word, subject)) != PGRAFT_ARCHIVER_WORKS)
			return fault;
		if (strcmp(name, "timeout") == 0 && i + 1 < command->n && command->words[i + 1][0] != '-')
			i++;
		else if (!is_one_of(WRAPPERS, name) && !is_one_of(INTERPRETERS, name))
			break;
	}
	return PGRAFT_ARCHIVER_WORKS;
}

/* Looks for a program as the shell does.  Without PATH, shells have their own defaults. */
static PgraftArchiverFault
check_program(const char *name, char *subject)
{
	const char *directory = getenv("PATH");

	if (strchr(name, '/') != NULL)
		return check_file(name, subject);
	if (directory == NULL)
		return PGRAFT_ARCHIVER_WORKS;
	for (;; directory += strcspn(directory, ":") + 1)
	{
		int			length = (int) strcspn(directory, ":");
		char		path[2 * PGRAFT_ARCHIVE_WORD_SIZE];

		snprintf(path, sizeof(path), "%.*s%s%s", length, directory, length > 0 ? "/" : "", name);
		if (!is_denied(path, X_OK))
			return check_file(path, subject);
		if (directory[length] == '\0')
			break;
	}
	snprintf(subject, PGRAFT_ARCHIVE_WORD_SIZE, "%s", name);
	return PGRAFT_ARCHIVER_NO_PROGRAM;
}

/* Checks a program's file, and the interpreter of a script.  A carriage return is part of that name. */
static PgraftArchiverFault
check_file(const char *path, char *subject)
{
	char		line[256];
	char		interpreter[sizeof(line)];
	struct stat status;
	FILE	   *file;
	bool		is_script;

	snprintf(subject, PGRAFT_ARCHIVE_WORD_SIZE, "%.*s", PGRAFT_ARCHIVE_WORD_SIZE - 1, path);
	if (stat(path, &status) != 0)
		return is_denied(path, F_OK) ? PGRAFT_ARCHIVER_NO_PROGRAM : PGRAFT_ARCHIVER_WORKS;
	if (!S_ISREG(status.st_mode) || is_denied(path, X_OK))
		return PGRAFT_ARCHIVER_NOT_EXECUTABLE;
	if ((file = fopen(path, "r")) == NULL)
		return PGRAFT_ARCHIVER_WORKS;
	is_script = fgets(line, sizeof(line), file) != NULL &&
		sscanf(line, "#! %255[^ \t\n]", interpreter) == 1;
	(void) fclose(file);
	return is_script && is_denied(interpreter, X_OK) ? PGRAFT_ARCHIVER_NO_INTERPRETER : PGRAFT_ARCHIVER_WORKS;
}

/* Checks the directory of a path such as "/archive/%f" or "/archive/".  Other paths are left alone. */
static PgraftArchiverFault
check_destination(const char *path, char *subject)
{
	const char *slash = strrchr(path, '/');

	if (slash == NULL || path[0] == '-' || (slash[1] != '\0' && strstr(slash, "%f") == NULL))
		return PGRAFT_ARCHIVER_WORKS;
	snprintf(subject, PGRAFT_ARCHIVE_WORD_SIZE, "%.*s", (int) (slash - path + 1), path);
	return strpbrk(subject, "$%*?[~") == NULL && is_denied(subject, W_OK | X_OK) ?
		PGRAFT_ARCHIVER_NO_DIRECTORY : PGRAFT_ARCHIVER_WORKS;
}

/* Returns whether this access is impossible.  Other errors may be transient. */
static bool
is_denied(const char *path, int mode)
{
	return access(path, mode) != 0 &&
		(errno == ENOENT || errno == ENOTDIR || errno == EACCES || errno == EROFS);
}

static const char *
base_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash != NULL ? slash + 1 : path;
}

/* Returns whether a word is in a list that has a blank before and after each. */
static bool
is_one_of(const char *list, const char *word)
{
	char		wanted[PGRAFT_ARCHIVE_WORD_SIZE + 2];

	snprintf(wanted, sizeof(wanted), " %s ", word);
	return strstr(list, wanted) != NULL;
}
