/*-------------------------------------------------------------------------
 *
 * help.h
 *	  Prints the help, and offers the parts of a declaration to the other generators of text.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_HELP_H
#define PGRAFTCTL_CLI_HELP_H

#include "cli/command.h"

#define CTL_EXIT_STATUS "0 done, 1 failed, 2 wrong usage, 3 outcome unknown, 4 no such key"

/* The heading of each group. */
extern const char *const ctl_group_titles[CTL_N_GROUPS];

/* Prints the list of commands by group.  The list ends with NULL. */
extern void ctl_print_overview(FILE *out, const CtlCommand *const *commands);

/* Prints the synopsis, description, options and example of one command. */
extern void ctl_print_help(FILE *out, const CtlCommand *command);

/* Returns the options of a command by position.  --help is the last one, and NULL follows it. */
extern const CtlOption *ctl_option_at(const CtlCommand *command, int position);

/* Returns "-D, --pgdata=DIR". */
extern char *ctl_option_synopsis(const CtlOption *option);

/* Returns "pgraftctl perform [OPTION]... -D DIR FILE". */
extern char *ctl_usage(const CtlCommand *command);

/* Returns the names of the subcommands, joined by the separator. */
extern char *ctl_subcommand_names(const CtlCommand *command, const char *separator);

/* Returns "put" for "kv put", and "init" for "init". */
extern const char *ctl_last_word(const char *name);

#endif							/* PGRAFTCTL_CLI_HELP_H */
