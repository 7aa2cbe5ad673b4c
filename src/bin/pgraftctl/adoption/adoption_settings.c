/*-------------------------------------------------------------------------
 *
 * adoption_settings.c
 *	  Makes the one restart of an adoption bring all settings into effect.
 *
 * Only postgresql.conf and ALTER SYSTEM's file are edited, which an undo restores.  A line in an included
 * file may be root's, or belong to a tool that manages it, so it is overridden instead.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/adoption_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "adoption/adoption.h"
#include "cluster/cluster.h"
#include "provision/provision.h"

#define MAIN_FILE CTL_DEBIAN_CONFIGURATION "/postgresql.conf"
#define DEFAULTS_FILE CTL_DEBIAN_CONFIGURATION "/conf.d/pgraft-defaults.conf"
#define REMARK "# Added by \"pgraftctl apply --adopt\"\n"

static bool disable_archiving(const char *path);
static bool is_read(PGconn *connection, const char *path);
static const char *include_line(const char *path);

char *
ctl_file_settings(PGconn *connection)
{
	PGresult   *rows = ctl_query(connection, "SELECT name, setting FROM " CTL_FILE_SETTINGS " f", 0, NULL, CTL_OR_EXIT);
	PQExpBuffer text = createPQExpBuffer();

	for (int i = 0; i < PQntuples(rows); i++)
		appendPQExpBufferStr(text, ctl_conf_entry(PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1)));
	PQclear(rows);
	return text->data;
}

/* The other members have wal_log_hints by default. */
char *
ctl_adopted_limits(const CtlSpec *spec)
{
	const char *hints = ctl_spec_get(spec, "settings.wal_log_hints");
	char	   *lines = hints == NULL ? ctl_conf_entry("wal_log_hints", "on") : pg_strdup("");

	for (const CtlMemberLimit *limit = ctl_member_limits; limit->name != NULL; limit++)
	{
		const char *value = ctl_spec_get(spec, psprintf("settings.%s", limit->name));

		if (value != NULL)
			lines = psprintf("%s%s", lines, ctl_conf_entry(limit->name, value));
	}
	return lines;
}

/* The server is not reloaded, so its own archiver works up to the last file of the shutdown. */
bool
ctl_give_precedence(const CtlApply *apply)
{
	bool		has_backups = ctl_spec_has_backups(apply->bundle.spec);
	PGconn	   *connection = ctl_connect_to_postgres(apply->facts->data_directory);
	const char *lines = "";
	char	   *text;

	if (connection == NULL ||
		(has_backups && !(disable_archiving(MAIN_FILE) &&
						  disable_archiving(ctl_paths(apply->facts->data_directory)->auto_conf))))
		return false;
	if (!is_read(connection, DEFAULTS_FILE))
		lines = include_line(DEFAULTS_FILE);
	if (has_backups)
	{
		if (!is_read(connection, CTL_ARCHIVING_CONFIGURATION) ||
			ctl_ask(connection, "SELECT 1 FROM " CTL_FILE_SETTINGS " f WHERE sourcefile <> $1"
					" AND name IN ('archive_mode', 'archive_command', 'restore_command') LIMIT 1", CTL_ARCHIVING_CONFIGURATION)[0] != '\0')
			lines = psprintf("%s%s", lines, include_line(CTL_ARCHIVING_CONFIGURATION));
		if (ctl_ask(connection, "SELECT setting FROM " CTL_FILE_SETTINGS " f WHERE name = $1", "archive_library")[0] != '\0')
			lines = psprintf("%sarchive_library = ''\n", lines);
	}
	PQfinish(connection);
	return lines[0] == '\0' ||
		(ctl_read_file(MAIN_FILE, &text) && ctl_replace_file(MAIN_FILE, ctl_conf_append(text, psprintf(REMARK "%s", lines))));
}

/* Turns the lines of a file that the backups replace into comments. */
static bool
disable_archiving(const char *path)
{
	CtlConfLine line = {0};
	const char *old;
	const char *text;

	if (!ctl_read_if_present(path, &old))
		return false;
	text = old;
	while (ctl_conf_next(old, &line))
		if (line.name != NULL && ctl_is_archiving_setting(ctl_conf_name(&line)))
			text = ctl_conf_comment_out(text, line.number, "");
	return text == old || ctl_replace_file(path, text);
}

/* Returns whether the server's configuration includes a file that has settings. */
static bool
is_read(PGconn *connection, const char *path)
{
	return ctl_ask(connection, "SELECT 1 FROM pg_file_settings WHERE sourcefile = $1 LIMIT 1", path)[0] != '\0';
}

/* Returns the line that includes a file of "apply", which a later bundle or an undo may remove. */
static const char *
include_line(const char *path)
{
	return ctl_conf_entry("include_if_exists", path + strlen(CTL_DEBIAN_CONFIGURATION "/"));
}
