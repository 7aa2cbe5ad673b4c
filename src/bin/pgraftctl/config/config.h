/*-------------------------------------------------------------------------
 *
 * config.h
 *	  The commands that show, change and compare the configuration of all members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONFIG_H
#define PGRAFTCTL_CONFIG_H

#include "cli/command.h"
#include "cli/options.h"
#include "cluster/cluster.h"
#include "conf/conf.h"

extern const CtlCommand ctl_cmd_config;
extern const CtlCommand ctl_cmd_hba;
extern const CtlCommand ctl_cmd_check;

/* ---- check.c ---- */

/* Returns the query for one member's facts, which all of these can answer.  Files need a superuser. */
extern char *ctl_facts_query(const CtlMember *members, int n, bool with_files);

/* Returns the query for the differences.  Its arguments are SQL: those answers, and how "config set" is called. */
extern char *ctl_comparison_query(const char *answers, const char *command);

/* ---- settings.c ---- */

/* Shows the settings that the arguments name, or else those that are shared or differ. */
extern void ctl_config_show(PGconn *connection, const CtlOptions *options);

/* Applies the arguments NAME=VALUE.  With reset, the arguments are names. */
extern int	ctl_config_set(const CtlOptions *options, bool reset);

/* Lets the user change the shared settings in an editor, or replaces them with the file in the argument. */
extern void ctl_config_edit(PGconn *connection, const CtlOptions *options);

/* Adds the settings that all members have now.  Returns the exit code of the query. */
extern int	ctl_read_shared_settings(PGconn *connection, CtlSettings *present);

/* Lets the server check the changes, and returns the exit code.  `text` is the edited file, or NULL. */
extern int	ctl_check_settings(PGconn *connection, const CtlSettings *changes, const char *text);

/* Like ctl_check_settings(), but prints nothing, and returns the result as ctl_try_query() does. */
extern PGresult *ctl_try_settings(PGconn *connection, const CtlSettings *changes);

/* Checks and applies the changes, and prints the outcome.  Exits if that fails. */
extern void ctl_change_settings(PGconn *connection, const CtlOptions *options, const CtlSettings *changes,
								const char *text);

/* ---- refusals.c ---- */

/* Returns the changes that the server accepts together.  The others go to `refusals`, with the reason. */
extern CtlSettings ctl_find_accepted_settings(PGconn *connection, const CtlSettings *wanted,
											  CtlSettings *refusals);

/* Returns the message of an error that the input has caused, or NULL on success.  Exits at other errors. */
extern char *ctl_refusal_of(PGconn *connection, const PGresult *result);

/* ---- login_check.c ---- */

typedef struct CtlLoginCheck
{
	const CtlMember *members;
	int			n;
	int		   *dead_rules;		/* of each member before the change */
	bool		incomplete;		/* only a reload can try some of the values */
} CtlLoginCheck;

/*
 * Logs in to each member that answers, with those new values that a session can have alone.
 * `arrays` has the names and the values as SQL arrays.  Exits if the values prevent a login.
 */
extern void ctl_try_logins(PGconn *connection, const char *const *arrays, CtlLoginCheck *check);

/* Logs in again after the members have read all values.  Returns false after an error message. */
extern bool ctl_verify_logins(const CtlLoginCheck *check);

/* ---- shared_rules.c ---- */

/* Returns for each member why the shared rules are not in force there, or NULL if they are. */
extern char **ctl_find_rules_not_in_force(const CtlMember *members, int n);

/* ---- setting_names.c ---- */

/* Returns whether this role sees a setting of that name, in any case, in pg_settings. */
extern bool ctl_has_setting(PGconn *connection, const char *name);

/* Prints the error for an unknown setting, with a hint at what the user may have meant. */
extern void ctl_report_unknown_setting(PGconn *connection, const char *name);

#endif							/* PGRAFTCTL_CONFIG_H */
