/*-------------------------------------------------------------------------
 *
 * completion.h
 *	  Generates the completion scripts.  Each list of commands ends with NULL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_COMPLETION_H
#define PGRAFTCTL_CLI_COMPLETION_H

#include "cli/command.h"

/* Prints a script that bash can source.  It needs no other package. */
extern void ctl_print_bash_completion(FILE *out, const CtlCommand *const *commands);

/* Prints the function _pgraftctl, which zsh can load from its fpath or source. */
extern void ctl_print_zsh_completion(FILE *out, const CtlCommand *const *commands);

#endif							/* PGRAFTCTL_CLI_COMPLETION_H */
