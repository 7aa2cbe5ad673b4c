/*-------------------------------------------------------------------------
 *
 * pitr.c
 *	  Finds out whether an administrator restored a server to a point in time.
 *
 * PostgreSQL ends such a recovery with a new timeline, and writes into the timeline's
 * history why it ended there.  No promotion by pgraft has a recovery target.  So the
 * history distinguishes a deliberate restore from an old copy, whoever started the server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/pitr.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/state_file.h"
#include "pgraft/wal_text.h"

#include "conf/conf.h"
#include "repair/repair.h"
#include "server/server.h"

/* A history that cannot be read may be that of a restore. */
bool
ctl_was_restored(const char *data_directory, uint32 timeline)
{
	PgraftError error;
	char	   *history = pgraft_read_state_file(psprintf("%s/pg_wal/%08X.history", data_directory, timeline), &error);
	bool		restored = history != NULL &&
		(pgraft_last_switch_reason(history) != NULL ? pgraft_ends_at_target(history) :
		 error.code != PGRAFT_OK);

	pg_free(history);
	return restored && !ctl_is_catching_up(data_directory);
}

bool
ctl_may_be_restored(const char *data_directory)
{
	char	  **names = ctl_list_directory(psprintf("%s/pg_wal", data_directory));
	bool		restored = false;

	for (char **name = names; *name != NULL && !restored; name++)
		restored = strstr(*name, ".history") != NULL &&
			ctl_was_restored(data_directory, (uint32) strtoul(*name, NULL, 16));
	ctl_free_list(names);
	return restored;
}

void
ctl_report_restored(const char *data_directory)
{
	pg_log_warning("the server in \"%s\" was restored to a point in time, but no restore is ordered",
				   data_directory);
	pg_log_warning_detail("The restored data can be read.  It is not replaced automatically.");
	pg_log_warning_hint("To let all members continue with the restored data, run \"%s restore -D %s\".  To discard the restored data, stop this supervisor and run \"%s rejoin --force -D %s\".",
						ctl_program(), ctl_shell_word(data_directory),
						ctl_program(), ctl_shell_word(data_directory));
}

char *
ctl_read_target(const char *data_directory)
{
	static const char *const names[] = {
		"recovery_target", "recovery_target_name", "recovery_target_time", "recovery_target_xid",
		"recovery_target_lsn"
	};

	for (size_t i = 0; i < lengthof(names); i++)
	{
		char	   *value = ctl_read_setting(data_directory, names[i]);

		if (value != NULL && value[0] != '\0')
			return ctl_conf_entry(names[i], value);
	}
	return NULL;
}
