/*-------------------------------------------------------------------------
 *
 * claim.c
 *	  Checks whether a server would start as the member that its data belongs to, and keeps
 *	  the list of libraries that it needs for that.
 *
 * Otherwise PostgreSQL refuses to start (src/hooks/claim.c), but cannot explain the
 * reason.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/claim.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "common/file_perm.h"
#include "pgraft/claim.h"

#include "conf/conf.h"
#include "datadir/datadir.h"

#define LIBRARIES "shared_preload_libraries"

bool
ctl_meets_claim(const char *data_directory)
{
	char	   *libraries = ctl_is_claimed(data_directory) ?
		ctl_peek_setting(data_directory, LIBRARIES) : NULL;
	char	   *mode;

	/* a server that refuses its settings says why itself */
	if (libraries == NULL)
		return true;
	mode = ctl_read_setting(data_directory, "pgraft.mode");
	return ctl_names_pgraft(libraries) && mode != NULL && pg_strcasecmp(mode, "ha") == 0;
}

bool
ctl_guard_data(const char *data_directory)
{
	return ctl_write_file(ctl_paths(data_directory)->standby_signal, "", pg_file_create_mode);
}

bool
ctl_is_claimed(const char *data_directory)
{
	char	   *text = ctl_read_optional(psprintf("%s/%s", data_directory, PGRAFT_CLAIM_FILE));

	return text != NULL && strncmp(text, PGRAFT_CLAIM_WORDS, strlen(PGRAFT_CLAIM_WORDS)) == 0;
}

/* The database may not work without the libraries that it has preloaded so far. */
char *
ctl_libraries(const char *data_directory)
{
	char	   *libraries = ctl_conf_get(ctl_read_or_empty(ctl_member_file(data_directory)), LIBRARIES);

	if (libraries == NULL)
		libraries = ctl_read_setting(data_directory, LIBRARIES);
	return ctl_with_pgraft(libraries != NULL ? libraries : "");
}

bool
ctl_check_libraries(const char *data_directory)
{
	const char *path = ctl_paths(data_directory)->auto_conf;
	char	   *libraries = ctl_conf_get(ctl_read_or_empty(path), LIBRARIES);

	if (libraries == NULL || ctl_names_pgraft(libraries))
		return true;
	pg_log_error("the server in \"%s\" would start without pgraft", data_directory);
	pg_log_error_detail("\"%s\" sets \"" LIBRARIES "\" to \"%s\".", path, libraries);
	pg_log_error_hint("Add \"pgraft\" to that list, and retry the command.");
	return false;
}

bool
ctl_move_libraries(const char *data_directory)
{
	static const char *const names[] = {LIBRARIES, NULL};
	const char *automatic = ctl_paths(data_directory)->auto_conf;
	const char *libraries = ctl_conf_get(ctl_read_or_empty(automatic), LIBRARIES);
	const char *path = ctl_member_file(data_directory);
	char	   *text;

	if (libraries == NULL)
		return true;
	return ctl_read_file(path, &text) &&
		ctl_write_file(path, psprintf("%s%s", ctl_conf_remove(text, names),
									  ctl_conf_entry(LIBRARIES, ctl_with_pgraft(libraries))), 0600) &&
		ctl_read_file(automatic, &text) &&
		ctl_write_file(automatic, ctl_conf_remove(text, names), ctl_file_mode(automatic));
}
