/*-------------------------------------------------------------------------
 *
 * config_files.h
 *	  Reads and edits a server's configuration files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_CONFIG_FILES_H
#define PGRAFTCTL_DATADIR_CONFIG_FILES_H

#include "fe_utils/simple_list.h"

/* The files of a server as they would be without pgraft's files. */
typedef struct CtlConfiguration
{
	/* The caller sets these three, or leaves them NULL. */
	const char *for_member;		/* entries that replace pgraft.conf */
	const char *for_common;		/* entries that replace pgraft.auto.conf */
	const char *automatic;		/* a new text of postgresql.auto.conf */

	char	   *settings;		/* all entries, in the order of reading */
	bool		includes_member;	/* a file includes pgraft.conf */
	bool		includes_auto;	/* a file includes pgraft.auto.conf */
	SimpleStringList paths;		/* these files */
	SimpleStringList texts;		/* their texts without such lines */
	char	   *other_way;		/* a path that still leads to pgraft's files */
	SimpleStringList files;		/* all files that the server reads */
} CtlConfiguration;

/* Reads postgresql.conf, all that it includes, and postgresql.auto.conf.  Changes nothing. */
extern void ctl_read_configuration(const char *data_directory, CtlConfiguration *configuration);

/* Asks PostgreSQL whether it can read the present files.  Returns false after an error message. */
extern bool ctl_check_readable(const char *data_directory);

/* Like ctl_check_readable(), and asks whether it would start with these settings.  The server may run. */
extern bool ctl_check_configuration(const char *data_directory, const CtlConfiguration *configuration);

/* Returns whether the configuration includes a pgraft.conf with the settings of a member. */
extern bool ctl_has_includes(const char *data_directory);

/* Returns the text of postgresql.conf with those include lines of a member that are missing. */
extern char *ctl_with_includes(const char *text, const char *data_directory);

/* Appends entries to a file unless they are in force there.  Returns false after an error message. */
extern bool ctl_add_settings(const char *path, const char *entries);

/* Removes entries from postgresql.auto.conf, by patterns.  Returns false after an error message. */
extern bool ctl_forget_settings(const char *data_directory, const char *const *patterns);

/*
 * Comments out each entry that matches the pattern, in all files that the server reads.
 * Returns false after an error message.
 */
extern bool ctl_comment_out_settings(const char *data_directory, const char *pattern);

/* Returns the value with which the server of that directory would start, or NULL. */
extern char *ctl_read_setting(const char *data_directory, const char *name);

/* Returns the member's id, also one that follows from pgraft.initial_cluster, or NULL. */
extern char *ctl_read_member_id(const char *data_directory);

/* Returns the host at which the others reach this member's PostgreSQL server. */
extern char *ctl_read_postgres_host(const char *data_directory);

/*
 * Lets this command of "postgres" try a start, also beside the running server.  It reads `settings` instead
 * of its files, unless that is NULL.  Returns what it says against the start, or NULL.
 */
extern char *ctl_try_start(const char *data_directory, char *const *command, const char *settings);

#endif							/* PGRAFTCTL_DATADIR_CONFIG_FILES_H */
