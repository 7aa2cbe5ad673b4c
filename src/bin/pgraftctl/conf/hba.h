/*-------------------------------------------------------------------------
 *
 * hba.h
 *	  Edits the text of pg_hba.conf.  Each function returns a new text, in which the lines that
 *	  it does not concern are the same to the byte.  Rules are compared by their fields, so
 *	  indentation, line ends, continuation lines and comments do not matter.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONF_HBA_H
#define PGRAFTCTL_CONF_HBA_H

/* Returns a name as pg_hba.conf and pg_ident.conf want it: in quotes, never a keyword. */
extern char *ctl_quote_name(const char *name);

/* Returns whether the text is a network in CIDR notation, "samenet" or "all". */
extern bool ctl_hba_is_network(const char *text);

/* Returns the number of the first line that has this rule, or 0. */
extern int	ctl_hba_find(const char *text, const char *rule);

/* Returns whether a rule begins in this line. */
extern bool ctl_hba_has_rule_at(const char *text, int number);

/* Puts a rule before the line of that number, or at the end if there is no such line. */
extern char *ctl_hba_insert(const char *text, const char *rule, int number);

/* Puts a rule at the end, unless the text has it. */
extern char *ctl_hba_append(const char *text, const char *rule);

/* Removes the line of that number with its continuation lines. */
extern char *ctl_hba_remove(const char *text, int number);

/* Changes the type of each "host" rule to "hostssl".  Aligned rules keep their columns. */
extern char *ctl_hba_with_tls(const char *text);

/* Puts the rules by which members log in first, unless the text has them.  The type is "host" or "hostssl". */
extern char *ctl_hba_with_members(const char *text, const char *type);

/* Removes those rules again, and makes the shared rules the server's own. */
extern char *ctl_hba_without_cluster(const char *text);

/* Returns the lines that were removed and added, each after "-" or "+". */
extern char *ctl_hba_diff(const char *before, const char *after);

#endif							/* PGRAFTCTL_CONF_HBA_H */
