/*-------------------------------------------------------------------------
 *
 * used_paths.c
 *	  Finds the files and directories that a setting uses.
 *
 * A word counts only if this machine has that path, so a path on another host or a mere argument does not.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/used_paths.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "adoption/adoption.h"

#define BLANKS " \t"
#define OPERATORS ";&|()`"
#define REDIRECTIONS "<>"

static void add_command(CtlList *paths, const char *command, const char *search_path);
static char *next_word(const char **at);
static void add_program(CtlList *paths, const char *name, const char *search_path);
static void add_path(CtlList *paths, const char *text);

bool
ctl_is_command_setting(const char *name)
{
	const char *ending = strstr(name, "command");

	return (ending != NULL && strcmp(ending, "command") == 0) || strcmp(name, "pgraft.on_role_change") == 0;
}

CtlList
ctl_paths_of_setting(const char *name, const char *value, const char *search_path)
{
	CtlList		paths = {0};
	char	   *rest = pg_strdup(value);
	const char *item;

	if (ctl_is_command_setting(name))
		add_command(&paths, value, search_path);
	else if (strchr(value, ':') == NULL || access(value, F_OK) == 0)
		add_path(&paths, value);
	else if (strstr(value, "://") == NULL)
	{
		/* a search path, or a key table such as "FILE:/etc/postgres.keytab" */
		while ((item = strsep(&rest, ":")) != NULL)
			add_path(&paths, item);
	}
	return paths;
}

const char *
ctl_program_of_command(const char *command)
{
	const char *word;

	command += strspn(command, BLANKS);
	word = next_word(&command);
	return is_absolute_path(word) && strpbrk(word, "$%*?") == NULL ? word : NULL;
}

/* Adds the programs of a shell command, and the paths among their arguments. */
static void
add_command(CtlList *paths, const char *command, const char *search_path)
{
	bool		is_program = true;

	while (*command != '\0')
	{
		const char *word;
		const char *value;
		const char *path;

		if (strchr(BLANKS OPERATORS REDIRECTIONS, *command) != NULL)
		{
			is_program |= strchr(OPERATORS, *command++) != NULL;
			continue;
		}
		word = next_word(&command);
		value = is_absolute_path(word) ? NULL : strchr(word, '=');
		path = value == NULL ? word : value + strlen(strncmp(value, "=file://", strlen("=file://")) == 0 ? "=file://" : "=");

		/* a word with blanks can be a command for "sh -c" */
		if (strpbrk(word, BLANKS) != NULL && access(pnstrdup(path, strcspn(path, "%$")), F_OK) != 0)
			add_command(paths, word, search_path);
		else if (is_absolute_path(path))
			add_path(paths, path);
		else if (is_program)
			add_program(paths, word, search_path);

		/* these run one of their arguments */
		is_program = is_program &&
			(value != NULL || strspn(word, "0123456789") > 0 || word[0] == '-' || ctl_exists(word, ".") ||
			 ctl_has_line("env\nenvdir\nexec\nflock\nionice\nnice\nsudo\ntimeout\nif\nthen\nelse\n!\n",
						  strrchr(word, '/') != NULL ? strrchr(word, '/') + 1 : word));
	}
}

/* Returns the word at *at without its quotes, and moves behind it. */
static char *
next_word(const char **at)
{
	PQExpBuffer word = createPQExpBuffer();
	char		quote = '\0';

	for (; **at != '\0' && (quote != '\0' || strchr(BLANKS OPERATORS REDIRECTIONS, **at) == NULL); (*at)++)
	{
		if (quote != '\0' ? **at == quote : **at == '"' || **at == '\'')
			quote = quote != '\0' ? '\0' : **at;
		else if (**at == '\\' && quote == '\0' && (*at)[1] != '\0')
			appendPQExpBufferChar(word, *++(*at));
		else
			appendPQExpBufferChar(word, **at);
	}
	return word->data;
}

/* Adds the file that the shell would run for a bare name. */
static void
add_program(CtlList *paths, const char *name, const char *search_path)
{
	char	   *rest = pg_strdup(search_path);
	const char *directory;

	while (name[0] != '\0' && strchr(name, '/') == NULL && (directory = strsep(&rest, ":")) != NULL)
	{
		const char *path = psprintf("%s/%s", directory, name);

		if (access(path, X_OK) == 0 && !ctl_exists(path, "."))
		{
			add_path(paths, path);
			return;
		}
	}
}

/*
 * Adds an absolute path that exists, or the directory of one with a placeholder.  Devices, sockets and
 * what the kernel provides are left out.
 */
static void
add_path(CtlList *paths, const char *text)
{
	char	   *path = pnstrdup(text, strcspn(text, "%$*?"));
	struct stat status;

	if (!is_absolute_path(text))
		return;
	if (strlen(path) < strlen(text))
		strrchr(path, '/')[1] = '\0';
	canonicalize_path(path);
	if (strlen(path) > 1 && strcmp(ctl_parent(path), "/dev") != 0 && !path_is_prefix_of_path("/proc", path) &&
		stat(path, &status) == 0 && (S_ISREG(status.st_mode) || S_ISDIR(status.st_mode)) &&
		!ctl_list_has_text(paths, path))
		ctl_list_add_text(paths, path);
}
