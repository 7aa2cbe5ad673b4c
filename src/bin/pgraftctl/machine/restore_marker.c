/*-------------------------------------------------------------------------
 *
 * restore_marker.c
 *	  Records the options of a restore beside the data directory, until the new cluster is set up.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/restore_marker.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "datadir/datadir.h"
#include "machine/machine.h"

#define REPLACE_OPTION " --restore replace"

static char *marker_text(const CtlApply *apply);
static const char *read_marker(const CtlApply *apply);
static char *marker_path(const CtlApply *apply);

char *
ctl_restore_arguments(const CtlApply *apply)
{
	PQExpBuffer text = createPQExpBuffer();

	if (ctl_restores(apply->intent))
		appendPQExpBufferStr(text, apply->intent == CTL_MAY_REPLACE ? REPLACE_OPTION : " --restore copy");
	ctl_append_target(text, &apply->restore.target);
	return text->data;
}

CtlIntent
ctl_unfinished_restore(const CtlApply *apply)
{
	const char *begun = read_marker(apply);

	return begun[0] == '\0' ? CTL_MAY_JOIN :
		strncmp(begun, REPLACE_OPTION, strlen(REPLACE_OPTION)) == 0 ? CTL_MAY_REPLACE : CTL_MAY_COPY;
}

bool
ctl_check_same_restore(const CtlApply *apply)
{
	const char *begun = read_marker(apply);

	if (begun[0] == '\0' && apply->facts->database == CTL_DATABASE_FOUNDING)
		return ctl_fail("this machine has begun to create an empty cluster; rebuild it before a restore");
	if (begun[0] == '\0' || !ctl_has_data(apply->facts->data_directory) ||
		strcmp(begun, marker_text(apply)) == 0)
		return true;
	pg_log_error("this machine already has the data of a restore with other options: %s", ctl_trim(begun, strlen(begun)));
	pg_log_error_hint("To finish that restore, repeat its command.  For another one, rebuild the machines.");
	return false;
}

bool
ctl_record_restore(const CtlApply *apply)
{
	apply->facts->restore = apply->intent;
	return ctl_write_file(marker_path(apply), marker_text(apply), 0600);
}

bool
ctl_forget_restore(const CtlApply *apply)
{
	apply->facts->restore = CTL_MAY_JOIN;
	return ctl_remove_file(marker_path(apply));
}

static char *
marker_text(const CtlApply *apply)
{
	const char *from = apply->restore.from;

	return psprintf("%s%s\n", ctl_restore_arguments(apply), from != NULL ? psprintf(" --from %s", ctl_shell_word(from)) : "");
}

/* Returns the options of the restore that has begun, or "".  Exits if the marker cannot be read. */
static const char *
read_marker(const CtlApply *apply)
{
	const char *text;

	ctl_exit_unless(ctl_read_if_present(marker_path(apply), &text));
	return text;
}

static char *
marker_path(const CtlApply *apply)
{
	return pgraft_own_path(apply->facts->data_directory, "restoring");
}
