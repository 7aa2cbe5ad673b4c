/*-------------------------------------------------------------------------
 *
 * parser.h
 *	  Reads a command line according to the declaration of a command.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_PARSER_H
#define PGRAFTCTL_CLI_PARSER_H

#include "cli/options.h"

/*
 * Reads the words behind the name of a command, up to a NULL, into `options`.  Returns the command
 * to run, which can be a subcommand, or NULL after an error.  Exits after it has printed --help.
 */
extern const CtlCommand *ctl_parse(const CtlCommand *command, char *const *words, CtlOptions *options);

/* Returns the command in a list whose name ends with this word, or NULL. */
extern const CtlCommand *ctl_find_command(const CtlCommand *const *commands, const char *word);

/* Prints an error, and a hint at the help of the command that was parsed last.  Returns CTL_USAGE. */
extern int	ctl_wrong_usage(const char *format,...) __attribute__((format(printf, 1, 2)));

#endif							/* PGRAFTCTL_CLI_PARSER_H */
