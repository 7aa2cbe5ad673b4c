/*-------------------------------------------------------------------------
 *
 * effective_settings.c
 *	  Checks that the settings of "apply" are in effect on this member.
 *
 * A later line of any configuration file overrides them, and so does the command line.  "apply" changes no file of
 * the operator, so it names the line.  That fails the run if WAL would not reach the repository.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/effective_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "adoption/adoption.h"
#include "apply/apply.h"
#include "cluster/cluster.h"
#include "conf/conf.h"
#include "datadir/datadir.h"

/* The value after the next start, its file or else NULL, and its line.  The last line of all files wins. */
#define READ_SETTING \
	"SELECT current_setting(name), NULL, NULL::int, NULL::int FROM pg_settings" \
	" WHERE lower(name) = lower($1) AND source = 'command line'" \
	" UNION ALL (SELECT setting, sourcefile, sourceline, seqno FROM pg_file_settings WHERE lower(name) = lower($1))" \
	" ORDER BY 4 DESC NULLS FIRST LIMIT 1"

#define MOVE_INCLUDE "Move the line that includes \"" CTL_OVERRIDES_FILE "\" to the end of postgresql.conf, and reload."
#define AUTO_CONF "/postgresql.auto.conf"

static bool check_file(const CtlApply *apply, PGconn *connection, const char *path);
static bool check_setting(const CtlApply *apply, PGconn *connection, const char *name, const char *wanted);
static bool is_equivalent(const CtlApply *apply, const char *name, const char *value);
static bool prevents_archiving(const CtlApply *apply, const char *name, const char *value);
static const char *cure_of(const CtlApply *apply, const char *name, const PGresult *row);
static bool is_shared_file(const CtlApply *apply, const char *path);

bool
ctl_check_effective_settings(const CtlApply *apply)
{
	CtlSettings shared = ctl_shared_of(apply).settings;
	CtlSettings own = ctl_own_settings(&apply->bundle);
	PGconn	   *connection = ctl_connect_to_own(apply->facts->data_directory);
	const char *stored = ctl_read_or_empty(ctl_paths(apply->facts->data_directory)->cluster_conf);
	bool		works;

	if (connection == NULL || PQstatus(connection) != CONNECTION_OK)
		return ctl_report_item(CTL_ITEM_SKIPPED, "settings in effect", "unknown, because this member does not answer");
	works = check_file(apply, connection, CTL_ARCHIVING_CONFIGURATION);
	works &= check_file(apply, connection, CTL_DEBIAN_CONFIGURATION "/conf.d/pgraft-defaults.conf");
	works &= check_file(apply, connection, CTL_OWN_CONFIGURATION);
	for (int i = 0; i < shared.n && !apply->facts->is_outdated; i++)
	{
		const char *present = ctl_conf_get(stored, shared.names[i]);

		if (present != NULL && ctl_find_setting(&own, shared.names[i]) < 0)
			works &= check_setting(apply, connection, shared.names[i], present);
	}
	PQfinish(connection);
	return works;
}

/* Checks the settings of a planned file that the cluster file leaves.  A dry run may not have written it. */
static bool
check_file(const CtlApply *apply, PGconn *connection, const char *path)
{
	const CtlPlannedFile *file = apply->files;
	CtlConfLine line = {0};
	bool		works = true;

	while (file->path != NULL && strcmp(file->path, path) != 0)
		file++;
	if (file->text == NULL || strcmp(file->text, ctl_read_or_empty(path)) != 0)
		return true;
	while (ctl_conf_next(file->text, &line))
	{
		const char *name = line.name != NULL ? pnstrdup(line.name, line.name_length) : NULL;

		if (name != NULL && (strcmp(path, CTL_OWN_CONFIGURATION) == 0 ||
							 ctl_spec_get_for(apply->bundle.spec, apply->bundle.self, psprintf("settings.%s", name)) == NULL))
			works &= check_setting(apply, connection, name, ctl_conf_value(&line));
	}
	return (strcmp(path, CTL_ARCHIVING_CONFIGURATION) != 0 || check_setting(apply, connection, "archive_library", "")) &&
		works;
}

/* Reports a setting that has another value.  Returns false after an error if that prevents archiving. */
static bool
check_setting(const CtlApply *apply, PGconn *connection, const char *name, const char *wanted)
{
	PGresult   *row = ctl_read(connection, READ_SETTING, 1, &name, CTL_OR_EXIT);
	bool		is_set = PQntuples(row) > 0;
	const char *value = is_set ? PQgetvalue(row, 0, 0) : "";
	CtlSettings own = ctl_own_settings(&apply->bundle);
	bool		is_own = ctl_find_setting(&own, name) >= 0;
	const char *cause;

	if (strcmp(value, wanted) == 0 || is_equivalent(apply, name, value))
		return true;
	cause = !is_set ? "the server does not read the file of \"apply\"" :
		PQgetisnull(row, 0, 1) ? "the server's command line overrides it" :
		psprintf("line %s of \"%s\" overrides it", PQgetvalue(row, 0, 2), PQgetvalue(row, 0, 1));
	if (prevents_archiving(apply, name, value))
	{
		pg_log_error("this member would not archive to the backup repository, because of its \"%s\"", name);
		pg_log_error_detail("It must be '%s', but %s.", wanted, cause);
		pg_log_error_hint("%s  Then repeat the command.", cure_of(apply, name, row));
		return false;
	}

	/* the cluster may choose other values than the defaults */
	return (is_set && is_shared_file(apply, PQgetvalue(row, 0, 1)) && !is_own) ||
		ctl_report_item(CTL_ITEM_PENDING, psprintf("setting %s", name), psprintf("%s.  %s", cause, is_own && (!is_set || is_shared_file(apply, PQgetvalue(row, 0, 1))) ? MOVE_INCLUDE : cure_of(apply, name, row)));
}

/* Returns whether a command does the same as that of "apply".  Adoptions and restores leave such ones. */
static bool
is_equivalent(const CtlApply *apply, const char *name, const char *value)
{
	const char *stanza = strcmp(name, "archive_command") == 0 ? ctl_stanza_of_command(value) : NULL;

	if (!ctl_spec_has_backups(apply->bundle.spec))
		return false;
	if (strcmp(name, "restore_command") == 0)
		return strstr(value, "pgbackrest") != NULL && strstr(value, "archive-get") != NULL;
	return stanza != NULL && strcmp(stanza, ctl_spec_get(apply->bundle.spec, "backup.stanza")) == 0;
}

/* Returns whether another value keeps WAL out of the repository.  Further options of pgBackRest need not. */
static bool
prevents_archiving(const CtlApply *apply, const char *name, const char *value)
{
	if (!ctl_spec_has_backups(apply->bundle.spec))
		return false;
	if (strcmp(name, "archive_mode") == 0)
		return pg_strcasecmp(value, "off") == 0 || pg_strcasecmp(value, "false") == 0 ||
			pg_strcasecmp(value, "no") == 0 || strcmp(value, "0") == 0;
	if (strcmp(name, "archive_command") == 0)
		return strstr(value, "pgbackrest") == NULL || strstr(value, "archive-push") == NULL ||
			ctl_stanza_of_command(value) != NULL;
	return strcmp(name, "archive_library") == 0;
}

/* Returns how to remove the override in a row of READ_SETTING. */
static const char *
cure_of(const CtlApply *apply, const char *name, const PGresult *row)
{
	const char *path;

	if (PQntuples(row) == 0)
		return "Add the line \"include_dir = 'conf.d'\" to \"" CTL_DEBIAN_CONFIGURATION "/postgresql.conf\", and reload.";
	if (PQgetisnull(row, 0, 1))
		return "Start the server without that option.";
	path = PQgetvalue(row, 0, 1);
	if (strcmp(strrchr(path, '/'), AUTO_CONF) == 0)
		return psprintf("Run: sudo -u postgres psql -c 'ALTER SYSTEM RESET %s' -c 'SELECT pg_reload_conf()'", name);
	if (is_shared_file(apply, path))
		return psprintf("Run: sudo -u postgres pgraftctl config reset %s", name);
	return "Remove that line, and run: sudo -u postgres psql -c 'SELECT pg_reload_conf()'";
}

static bool
is_shared_file(const CtlApply *apply, const char *path)
{
	const char *shared = ctl_paths(apply->facts->data_directory)->cluster_conf;

	return strchr(path, '/') != NULL && strcmp(strrchr(path, '/'), strrchr(shared, '/')) == 0;
}
