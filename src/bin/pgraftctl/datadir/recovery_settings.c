/*-------------------------------------------------------------------------
 *
 * recovery_settings.c
 *	  Restricts a "restore_command" for one recovery, and takes back the settings of a recovery.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/recovery_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/restored.h"

#include "datadir/datadir.h"
#include "datadir/recovery_settings.h"

#define RESTRICTION "for pgraft_repository in "

/* An entry that a cancelled restore has left does not restrict a standby. */
char *
ctl_restrict_command(const char *command, const char *repositories)
{
	return psprintf(RESTRICTION "%s; do (test -e standby.signal || export PGBACKREST_REPO=$pgraft_repository; %s) && break; done",
					repositories, command);
}

const char *
ctl_without_restriction(const char *text)
{
	CtlConfLine line = {0};

	while (ctl_conf_next(text, &line))
		if (ctl_conf_is(&line, "restore_command") &&
			strncmp(ctl_conf_value(&line), RESTRICTION, strlen(RESTRICTION)) == 0)
			return psprintf("%.*s%s", (int) (line.start - text), text, line.end);
	return text;
}

/* The marker is tested last, because it is created before the signal file is removed. */
bool
ctl_is_restoring(const char *data_directory)
{
	return ctl_exists(data_directory, "recovery.signal") || ctl_exists(data_directory, PGRAFT_RESTORE_END_FILE);
}

/* The server reports no pending restart for this (src/hooks/start.c). */
void
ctl_forget_target(const char *data_directory)
{
	const char *path = ctl_paths(data_directory)->auto_conf;
	const char *text = ctl_read_or_empty(path);
	const char *edited = ctl_without_restriction(text);

	if (ctl_is_restoring(data_directory))
		return;
	if (edited != text && !ctl_replace_file(path, edited))
		pg_log_error_hint("Remove the last \"restore_command\" from \"%s\".", path);
	if (!ctl_comment_out_settings(data_directory, "recovery_target*"))
		pg_log_error_hint("Remove the settings whose names begin with \"recovery_target\" before the next backup.");
	if (edited != text && ctl_exists(data_directory, "postmaster.pid"))
		(void) ctl_run_quietly(CTL_WORDS(ctl_find_program("pg_ctl"), "reload", "-s", "-D", data_directory),
							   CTL_QUERY);
}
