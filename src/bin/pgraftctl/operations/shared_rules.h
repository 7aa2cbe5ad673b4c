/*-------------------------------------------------------------------------
 *
 * shared_rules.h
 *	  Reads and replaces the rules of pg_hba.conf that all members share.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_SHARED_RULES_H
#define PGRAFTCTL_OPERATIONS_SHARED_RULES_H

#include "cluster/comparison.h"

/* A result of ctl_replace_rules() that is no exit code. */
#define CTL_RULES_OUTDATED (-1)

typedef struct CtlRules
{
	char	   *text;
	char	   *revision;
} CtlRules;

/* Reads the newest rules.  Returns false after an error message. */
extern bool ctl_read_rules(PGconn *connection, CtlRules *rules);

/* Prints one row for each rule of the text.  Returns the exit code. */
extern int	ctl_print_rules(PGconn *connection, const char *text, CtlFormat format);

/*
 * Prints the difference, has each member check the wanted text, and puts it into force.  With
 * `ask`, the user must confirm first.  With options->check, nothing is changed.  Returns the exit
 * code, or CTL_RULES_OUTDATED without a message if the rules are no longer the present ones.
 */
extern int	ctl_replace_rules(PGconn *connection, const CtlOptions *options, const CtlRules *present,
							  const char *wanted, bool ask);

/* Returns for each member why the shared rules are not in force there, or NULL if they are. */
extern char **ctl_find_rules_not_in_force(const CtlMember *members, int n);

#endif							/* PGRAFTCTL_OPERATIONS_SHARED_RULES_H */
