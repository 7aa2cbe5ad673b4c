/*-------------------------------------------------------------------------
 *
 * suggestions.h
 *	  Guesses which command, option or setting the user has meant.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_SUGGESTIONS_H
#define PGRAFTCTL_CLI_SUGGESTIONS_H

#include "cli/command.h"

/*
 * Each function returns a hint for a word that was refused, or NULL if nothing is similar.
 * `parent` is the command that the list of commands belongs to, or NULL.
 */
extern const char *ctl_suggest_command(const CtlCommand *const *commands, const CtlCommand *parent,
									   const char *word);

/* `word` has its dashes, and may have a value.  For an ambiguous abbreviation, the hint lists the options. */
extern const char *ctl_suggest_option(const CtlCommand *command, const char *word);

/* `names` has the settings that exist, up to a NULL. */
extern const char *ctl_suggest_setting(const char *const *names, const char *word);

#endif							/* PGRAFTCTL_CLI_SUGGESTIONS_H */
