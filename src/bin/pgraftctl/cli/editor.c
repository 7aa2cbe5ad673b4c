/*-------------------------------------------------------------------------
 *
 * editor.c
 *	  Runs the user's editor on a temporary file, which only the user can read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/editor.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cli/cli.h"
#include "util/spawn.h"

static void name_edited_file(void);

static const char *edited_file = NULL;

/* The variable EDITOR can have arguments, so a shell runs it. */
char *
ctl_edit_text(const char *topic, const char *text)
{
	const char *directory = getenv("TMPDIR");
	const char *editor = getenv("EDITOR");
	char	   *path = psprintf("%s/pgraft-%s-XXXXXX.conf", directory != NULL ? directory : "/tmp", topic);
	char	   *argv[] = {
		"/bin/sh", "-c", psprintf("%s \"$1\"", editor != NULL && editor[0] != '\0' ? editor : "vi"), "sh", path, NULL
	};
	CtlChild	child = {.environment = CTL_USER_ENVIRONMENT, .limit = CTL_LONG_WORK};

	/* other users can create files and links in that directory */
	int			fd = mkstemps(path, strlen(".conf"));

	if (fd < 0 || write(fd, text, strlen(text)) != (ssize_t) strlen(text) || close(fd) != 0)
		pg_fatal("could not write file \"%s\": %m", path);
	edited_file = path;
	(void) atexit(name_edited_file);
	if (ctl_run_child(&child, argv) == 0)
		return path;
	pg_log_error("the editor failed");
	pg_log_error_hint("Set another editor in the environment variable EDITOR.");
	exit(CTL_FAILED);
}

void
ctl_discard_edit(void)
{
	if (edited_file != NULL)
		(void) unlink(edited_file);
	edited_file = NULL;
}

static void
name_edited_file(void)
{
	if (edited_file != NULL)
		pg_log_info("your text is in \"%s\"", edited_file);
}
