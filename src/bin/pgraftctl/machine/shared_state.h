/*-------------------------------------------------------------------------
 *
 * shared_state.h
 *	  Applies what all members share.  Both "apply" and the Helm chart use these functions.
 *
 * With --check, they only report what they would change.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SHARED_STATE_H
#define PGRAFTCTL_SHARED_STATE_H

#include "cli/options.h"
#include "conf/conf.h"

/* The wanted settings, and how to reach the cluster. */
typedef struct CtlShared
{
	const CtlOptions *options;
	const char *data_directory; /* of the local member */
	CtlSettings settings;

	/* Opens a new connection after a restart, or exits.  It gets `caller`. */
	PGconn	   *(*reconnect) (const void *caller);
	const void *caller;

	/* Returns the connection string for the same server, for other commands. */
	char	   *(*conninfo_of) (PGconn *connection);
} CtlShared;

/* ---- shared_state.c ---- */

/* Returns the names of the settings, separated by commas. */
extern char *ctl_setting_names(const CtlSettings *settings);

/* Returns the changes that lead to the wanted settings.  It resets only the names in the list `owned`. */
extern CtlSettings ctl_find_setting_changes(const CtlShared *shared, PGconn *connection, const char *owned);

/* Returns whether this change sets a parameter of a library that the server has not loaded. */
extern bool ctl_needs_library(PGconn *connection, const char *name, const char *value);

/* Removes and returns the changes that the server cannot know until it has loaded the wanted libraries. */
extern CtlSettings ctl_postpone_unloaded(const CtlShared *shared, PGconn *connection, CtlSettings *changes);

/* Makes the changes on all members, without a restart, and reports them.  Exits if that fails. */
extern void ctl_apply_settings(const CtlShared *shared, PGconn *connection, const CtlSettings *changes);

/* How long a server must be down before ctl_correct_own_settings().  By then it was tried again. */
#define CTL_START_SECONDS 5

/*
 * Puts the wanted settings into the local copy of the shared ones, if the server is down and would accept
 * them.  With a value that stops all members, there is no primary through which it could be corrected.
 * Returns false after an error message.
 */
extern bool ctl_correct_own_settings(const CtlShared *shared, const char *owned);

/* Returns whether a member has a setting that is pending restart. */
extern bool ctl_needs_restart(PGconn *connection);

/* Restarts those members, one at a time, and closes the connection.  Returns false after an error message. */
extern bool ctl_restart_pending(const CtlShared *shared, PGconn *connection);

/* Does so if there are any, and returns an open connection.  Exits on failure. */
extern PGconn *ctl_restart_if_needed(const CtlShared *shared, PGconn *connection);

/* Loads the staged dump, with the restarts that its settings need.  Returns like ctl_restart_if_needed(). */
extern PGconn *ctl_apply_dump(const CtlShared *shared, PGconn *connection);

/* Returns the text of the shared rules.  Exits if the query fails. */
extern char *ctl_read_rules(PGconn *connection);

/* Lets the members check a new text of the rules.  Returns false after an error message. */
extern bool ctl_check_rules(const CtlShared *shared, PGconn *connection, const char *rules);

/* Replaces the rules if the two texts differ, and reports that.  Returns false after an error message. */
extern bool ctl_apply_rules(const CtlShared *shared, PGconn *connection, const char *old, const char *rules);

/* ---- roles.c ---- */

/* Returns the stored form of a role's password, or "".  Exits if the query fails. */
extern char *ctl_verifier_of(PGconn *connection, const char *role);

/* Returns whether a SCRAM verifier is that of the password. */
extern bool ctl_verifier_matches(const char *verifier, const char *password);

/* Returns whether the role has a password, and it is not this one. */
extern bool ctl_has_other_password(PGconn *connection, const char *role, const char *password);

/* A `method` below.  NULL stands for the server's password_encryption, and needs an open connection. */
#define CTL_SCRAM "scram-sha-256"

/* Returns the statement that lets a role log in with the password. */
extern char *ctl_password_statement(PGconn *connection, const char *role, const char *password,
									const char *method, bool creates);

/* Creates the role if it is missing, gives it the password, and reports that.  Exits if that fails. */
extern void ctl_apply_role(const CtlOptions *options, PGconn *primary, const char *role, const char *password,
						   const char *method);

/* Does the same for a database and its owner.  An existing database keeps its owner. */
extern void ctl_apply_database(const CtlOptions *options, PGconn *primary, const char *database,
							   const char *owner);

#endif							/* PGRAFTCTL_SHARED_STATE_H */
