/*-------------------------------------------------------------------------
 *
 * separation.c
 *	  Separates a restored database from its source cluster, for "apply", "restore-backup" and "scratch".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/separation.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "common/controldata_utils.h"

#include "cluster/cluster.h"
#include "conf/conf.h"
#include "datadir/datadir.h"
#include "restore/restore.h"

/* Each member that joins gets its login back.  Unlike DROP ROLE, this cannot fail on a dependency. */
static const char revoke_member_logins[] =
"UPDATE pg_authid SET rolpassword = NULL, rolcanlogin = false WHERE rolname ~ '^pgraft_' AND NOT rolsuper"
" AND oid IN (SELECT member FROM pg_auth_members WHERE roleid = to_regrole('pgraft_replication'))";

/*
 * Without its slot, DROP SUBSCRIPTION does not touch the publisher.  ALTER SUBSCRIPTION would need a
 * session in each database, which some do not allow.
 */
static const char detach_subscriptions[] =
"WITH s AS (UPDATE pg_subscription SET subenabled = false, subslotname = NULL RETURNING subname)"
" SELECT string_agg(subname, ', ' ORDER BY subname) FROM s";

static const char remove_passwords[] =
"WITH r AS (UPDATE pg_authid SET rolpassword = NULL WHERE rolpassword IS NOT NULL RETURNING rolname)"
" SELECT string_agg(rolname, ', ' ORDER BY rolname) FROM r WHERE rolname NOT IN ('postgres', 'pgraft_proxy')"
" AND rolname <> ALL (string_to_array($1, chr(10)))";

/*
 * The settings by which a server acts on its source's archive or poolers, with the values that
 * turn them off.
 */
static const char *const source_commands[][2] = {
	{"archive_mode", "off"}, {"archive_command", ""}, {"archive_library", ""}, {"archive_cleanup_command", ""},
	{"restore_command", ""}, {"recovery_end_command", ""}, {"pgraft.poolers", ""}, {"pgraft.on_role_change", ""}
};

static bool is_inside(const char *directory, const char *path);

bool
ctl_check_single_writer(const char *owner, const CtlTarget *target)
{
	return ctl_count_items(ctl_repository_field(owner, "owners")) <= 1 ||
		(target->backup != NULL && target->timeline != 0 && target->timeline != CTL_LATEST_TIMELINE) ||
		ctl_fail("several clusters have written to the backup repository, so its newest data may be another one's");
}

void
ctl_revoke_member_logins(PGconn *connection)
{
	PQclear(ctl_query(connection, revoke_member_logins, 0, NULL, CTL_OR_EXIT));
}

char *
ctl_detach_subscriptions(PGconn *connection)
{
	return ctl_value(ctl_query(connection, detach_subscriptions, 0, NULL, CTL_OR_EXIT));
}

char *
ctl_remove_passwords(PGconn *connection, const char *applications)
{
	return ctl_value(ctl_query(connection, remove_passwords, 1, &applications, CTL_OR_EXIT));
}

/* An included file outside the directory may be the source's own, so its entries are overridden instead. */
bool
ctl_drop_source_commands(const char *directory)
{
	CtlConfiguration configuration = {0};
	const char *overrides = "";

	ctl_read_configuration(directory, &configuration);
	for (const CtlListCell *file = configuration.files.head; file != NULL; file = file->next)
	{
		const char *text = ctl_read_or_empty(file->text);
		const char *kept = text;

		for (size_t i = 0; i < lengthof(source_commands); i++)
		{
			const char *name = source_commands[i][0];

			if (ctl_conf_get(text, name) == NULL)
				continue;
			if (is_inside(directory, file->text))
				kept = ctl_conf_remove(kept, (const char *[]) {name, NULL});
			else
				overrides = psprintf("%s%s", overrides, ctl_conf_entry(name, source_commands[i][1]));
		}
		if (kept != text && !ctl_replace_file(file->text, kept))
			return false;
	}
	return overrides[0] == '\0' || ctl_add_settings(ctl_paths(directory)->auto_conf, overrides);
}

/* Returns whether a file is known to lie in the directory, after links are resolved. */
static bool
is_inside(const char *directory, const char *path)
{
	char		real_directory[PATH_MAX];
	char		real_path[PATH_MAX];

	return realpath(directory, real_directory) != NULL && realpath(path, real_path) != NULL &&
		path_is_prefix_of_path(real_directory, real_path);
}

bool
ctl_renew_system_identifier(const char *directory)
{
	uint64		now = (uint64) ctl_unix_us();
	ControlFileData control;

	if (ctl_read_control(directory, &control) != CTL_CONTROL_GOOD || control.state != DB_SHUTDOWNED)
		return ctl_fail("the server in \"%s\" was not shut down cleanly", directory);
	control.system_identifier = (now / 1000000) << 32 | (now % 1000000) << 12 | (getpid() & 0xFFF);
	update_controlfile(directory, &control, true);
	return ctl_run_quietly(CTL_WORDS(ctl_find_program("pg_resetwal"), directory), CTL_LONG_WORK) == 0 ||
		ctl_fail("could not reset the WAL in \"%s\"", directory);
}
