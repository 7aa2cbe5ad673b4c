/*-------------------------------------------------------------------------
 *
 * cluster_settings.h
 *	  PostgreSQL's settings that all members have in common: "pgraftctl config".
 *
 * They are one value of the key-value store, with lines as in postgresql.conf.  "pgraft ha"
 * of each member writes them to the file PGRAFT_CLUSTER_CONF of its data directory, and has
 * the server read it.  A member that was away does so when it is back.
 *
 * The file is data like the tables: a copy of the data directory has it, and works with it.
 *
 * Compiled for the server and for pgraftctl.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CLUSTER_SETTINGS_H
#define PGRAFT_CLUSTER_SETTINGS_H

#include "pgraft/platform.h"

#define PGRAFT_CLUSTER_CONF "pgraft.cluster.conf"

/* Which of them a server has read: the revision of the store that set them, in the file, too. */
#define PGRAFT_SETTINGS_REVISION "pgraft.settings_revision"

/*
 * What postgresql.conf includes last.  PostgreSQL and all backup tools leave out what is in the
 * directory of the second file.
 */
#define PGRAFT_AUTO_CONF "pgraft.auto.conf"
#define PGRAFT_AUTO_VALUES "pg_replslot/" PGRAFT_AUTO_CONF
#define PGRAFT_AUTO_CONF_TEXT "# Written by pgraft; changes are overwritten.\n" \
	"include_if_exists = '" PGRAFT_CLUSTER_CONF "'\n" \
	"include_if_exists = '" PGRAFT_AUTO_VALUES "'\n"

typedef enum PgraftSettingOwner
{
	PGRAFT_SETTING_COMMON,		/* all members should have one value */
	PGRAFT_SETTING_ANY,			/* members may have one value, or their own */
	PGRAFT_SETTING_MEMBER,		/* one value for all cannot be right */
	PGRAFT_SETTING_PGRAFT		/* pgraft sets it */
} PgraftSettingOwner;

/*
 * Classifies a setting by who may set it.  Unless hint is NULL, *hint may receive what to do instead
 * of setting it for all members.
 */
extern PgraftSettingOwner pgraft_setting_owner(const char *name, const char **hint);

/* Returns a name or pattern for which that function has a rule, or NULL after the last. */
extern const char *pgraft_listed_setting(size_t index);

#ifndef FRONTEND

#include "lib/stringinfo.h"
#include "utils/guc.h"

#include "pgraft/store.h"

#define PGRAFT_SETTINGS_KEY PGRAFT_OWN_KEYS "settings"

/*
 * Parses text in the syntax of a configuration file.  Returns the list of items, or NULL if there are
 * none.
 */
extern ConfigVariable *pgraft_parse_settings(const char *text);

/* Reads an integer without a unit from the file of shared settings.  Returns false if it has none. */
extern bool pgraft_read_shared_integer(const char *name, int *value);

/* Appends one line in that syntax. */
extern void pgraft_append_setting(StringInfo text, const char *name, const char *value);

/*
 * Raises an error if this server or pgraft could not work with the value; NULL means the default.
 * `shared` has the present shared settings.  Returns the name as PostgreSQL spells it.
 */
extern const char *pgraft_check_setting(const char *name, const char *value, const ConfigVariable *shared);

/* Raises an error if the settings in `text`, taken together, would keep the server from starting. */
extern void pgraft_check_together(const char *text);

/* Raises ERROR if a library that each session loads is not installed.  Loads none. */
extern void pgraft_check_session_libraries(void);

/* Returns whether PostgreSQL would find a library's file.  `search_path` is like dynamic_library_path. */
extern bool pgraft_library_exists(const char *name, const char *search_path);

#endif							/* FRONTEND */

/* Returns the number of replication slots on disk. */
extern int	pgraft_count_slots(void);

#endif							/* PGRAFT_CLUSTER_SETTINGS_H */
