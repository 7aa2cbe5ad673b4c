/*-------------------------------------------------------------------------
 *
 * lost_settings.c
 *	  Finds the settings that a member has lost with an include line or with pgraft.conf.
 *
 * Configuration management often rewrites postgresql.conf from a template.  What pgraft's own files
 * contain can then still be read from them.  "pgraft ha" saves the rest in the consensus directory
 * while the configuration is complete: pgraft.conf, and the durability settings of the other files.
 * A line that disappears from a complete configuration is a deliberate reset.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/lost_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "miscadmin.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/ha.h"
#include "pgraft/lost_settings.h"
#include "pgraft/settings.h"

#define MEMBER_CONF "pgraft.conf"
#define NODE_ID "pgraft.node_id"

static bool parse_file(const char *path, List **entries);
static bool names_this_member(const List *entries);
static bool is_from(const ConfigVariable *entry, const char *file_name);
static bool has_entry_from(const List *entries, const char *file_name);
static List *find_vanished(const PgraftLostSettings *lost);
static void append_line(StringInfo command, const char *name, const char *value);
static void save_file(PgraftMemberFile file, const char *text);

/* The settings that decide which standbys have a commit, and which of them may be promoted. */
static const char *const durability_settings[] = {
	"pgraft.synchronous_mode", "pgraft.synchronous_standbys", "pgraft.synchronous_site", "pgraft.commit_alone",
	"pgraft.standby_sites", "pgraft.site", "pgraft.primary_candidate", "pgraft.maximum_lag_on_failover"
};

/* A file counts as not included if it has entries and PostgreSQL reads none of them. */
PgraftLostSettings
pgraft_find_lost_settings(void)
{
	PgraftLostSettings lost = {0};
	List	   *shared = NIL;
	List	   *member = NIL;
	bool		member_is_valid;

	/* first, because "pgraft ha" may be filling these files right now */
	(void) parse_file(PGRAFT_CLUSTER_CONF, &shared);
	(void) parse_file(PGRAFT_AUTO_VALUES, &shared);
	member_is_valid = parse_file(pgraft_member_conf_path(), &member);
	lost.is_valid = parse_file(ConfigFileName, &lost.read);
	(void) parse_file(PG_AUTOCONF_FILENAME, &lost.altered);

	if (names_this_member(member))
		lost.loss = lost.is_valid && !has_entry_from(lost.read, MEMBER_CONF) ?
			PGRAFT_LOST_MEMBER_INCLUDE : PGRAFT_LOST_NOTHING;
	else
	{
		member = NIL;
		if (member_is_valid && !names_this_member(lost.read) &&
			parse_file(pgraft_ha_path(PGRAFT_FILE_SAVED_MEMBER_CONF), &member) && names_this_member(member))
			lost.loss = PGRAFT_LOST_MEMBER_FILE;
		else
			member = NIL;
	}
	if (lost.loss == PGRAFT_LOST_NOTHING && lost.is_valid && shared != NIL &&
		!has_entry_from(lost.read, PGRAFT_CLUSTER_CONF) && !has_entry_from(lost.read, PGRAFT_AUTO_CONF))
	{
		lost.loss = PGRAFT_LOST_SHARED_INCLUDE;
		member = NIL;			/* PostgreSQL reads it */
	}
	lost.wanted = list_concat(member, shared);
	if (lost.loss != PGRAFT_LOST_NOTHING)
		lost.vanished = find_vanished(&lost);
	lost.wanted = list_concat_copy(lost.vanished, lost.wanted);
	return lost;
}

/* Appends the entries of a file and of its includes, if it exists.  Returns false if it has an error. */
static bool
parse_file(const char *path, List **entries)
{
	ConfigVariable *first = NULL;
	ConfigVariable *last = NULL;
	bool		is_valid = access(path, F_OK) != 0 ||
		ParseConfigFile(path, true, NULL, 0, 0, DEBUG1, &first, &last);

	for (ConfigVariable *entry = first; entry != NULL; entry = entry->next)
		if (!entry->ignore)
			*entries = lappend(*entries, entry);
	return is_valid;
}

char *
pgraft_member_conf_path(void)
{
	char	   *directory = pstrdup(ConfigFileName);

	get_parent_directory(directory);
	return psprintf("%s/" MEMBER_CONF, directory);
}

/* Returns whether the entries set this server's id.  A backup brings the file of another member. */
static bool
names_this_member(const List *entries)
{
	const ConfigVariable *entry = pgraft_last_entry(entries, NODE_ID);
	int			id;

	return entry != NULL && parse_int(entry->value, &id, 0, NULL) && id == pgraft_node_id;
}

static bool
is_from(const ConfigVariable *entry, const char *file_name)
{
	const char *slash = last_dir_separator(entry->filename);

	return strcmp(slash != NULL ? slash + 1 : entry->filename, file_name) == 0;
}

static bool
has_entry_from(const List *entries, const char *file_name)
{
	for (int i = 0; i < list_length(entries); i++)
		if (is_from(list_nth(entries, i), file_name))
			return true;
	return false;
}

const ConfigVariable *
pgraft_last_entry(const List *entries, const char *name)
{
	for (int i = list_length(entries) - 1; i >= 0; i--)
		if (pg_strcasecmp(((const ConfigVariable *) list_nth(entries, i))->name, name) == 0)
			return list_nth(entries, i);
	return NULL;
}

/* Returns the saved durability settings that no file sets any more. */
static List *
find_vanished(const PgraftLostSettings *lost)
{
	List	   *saved = NIL;
	List	   *vanished = NIL;

	(void) parse_file(pgraft_ha_path(PGRAFT_FILE_SAVED_DURABILITY), &saved);
	for (int i = 0; i < list_length(saved); i++)
	{
		ConfigVariable *entry = list_nth(saved, i);

		if (pgraft_last_entry(lost->read, entry->name) == NULL)
			vanished = lappend(vanished, entry);
	}
	return vanished;
}

char *
pgraft_describe_lost_settings(const PgraftLostSettings *lost)
{
	if (lost->loss == PGRAFT_LOST_MEMBER_FILE)
		return psprintf("\"%s\" is missing or has lost the member's settings", pgraft_member_conf_path());
	return psprintf("\"%s\" does not include \"%s\"", ConfigFileName,
					lost->loss == PGRAFT_LOST_MEMBER_INCLUDE ? MEMBER_CONF : PGRAFT_AUTO_CONF);
}

/* The shared settings override pgraft.conf, so their include line is always added last. */
char *
pgraft_restore_settings_command(const PgraftLostSettings *lost)
{
	bool		is_inside = strcmp(pgraft_member_conf_path(), psprintf("%s/" MEMBER_CONF, DataDir)) == 0;
	StringInfoData command;

	if (lost->loss == PGRAFT_LOST_MEMBER_FILE)
		return psprintf("cp -p %s %s", pgraft_shell_word(pgraft_ha_path(PGRAFT_FILE_SAVED_MEMBER_CONF)),
						pgraft_shell_word(pgraft_member_conf_path()));

	/* the empty line ends a last line that has no newline */
	initStringInfo(&command);
	appendStringInfoString(&command, "printf '%s\\n' ''");
	for (int i = 0; i < list_length(lost->vanished); i++)
	{
		const ConfigVariable *entry = list_nth(lost->vanished, i);

		append_line(&command, entry->name, entry->value);
	}
	if (lost->loss == PGRAFT_LOST_MEMBER_INCLUDE)
		append_line(&command, "include", MEMBER_CONF);
	append_line(&command, "include_if_exists", is_inside ? PGRAFT_AUTO_CONF : psprintf("%s/" PGRAFT_AUTO_CONF, DataDir));
	appendStringInfo(&command, " >> %s", pgraft_shell_word(ConfigFileName));
	return command.data;
}

/* Appends a configuration line as one word of a shell. */
static void
append_line(StringInfo command, const char *name, const char *value)
{
	StringInfoData line;

	initStringInfo(&line);
	pgraft_append_setting(&line, name, value);
	line.data[line.len - 1] = '\0';
	appendStringInfo(command, " %s", pgraft_shell_word(line.data));
}

void
pgraft_save_settings(const PgraftLostSettings *complete)
{
	List	   *others = NIL;
	StringInfoData text;

	for (int i = 0; i < list_length(complete->read); i++)
	{
		ConfigVariable *entry = list_nth(complete->read, i);

		if (!is_from(entry, MEMBER_CONF) && !is_from(entry, PGRAFT_CLUSTER_CONF))
			others = lappend(others, entry);
	}
	initStringInfo(&text);
	for (size_t i = 0; i < lengthof(durability_settings); i++)
	{
		const ConfigVariable *entry = pgraft_last_entry(others, durability_settings[i]);

		if (entry != NULL)
			pgraft_append_setting(&text, durability_settings[i], entry->value);
	}
	save_file(PGRAFT_FILE_SAVED_DURABILITY, text.data);
	save_file(PGRAFT_FILE_SAVED_MEMBER_CONF, has_entry_from(complete->read, MEMBER_CONF) ? pgraft_ha_read_file(pgraft_member_conf_path()) : "");
}

/* Writes a state file if its text has changed.  NULL keeps it, and an empty text removes it. */
static void
save_file(PgraftMemberFile file, const char *text)
{
	const char *path = pgraft_ha_path(file);
	const char *saved = pgraft_ha_read_file(path);

	if (text == NULL || strcmp(text, saved != NULL ? saved : "") == 0)
		return;
	if (text[0] == '\0')
		pgraft_ha_remove_file(path);
	else
		pgraft_ha_create_file(path, text);
}
