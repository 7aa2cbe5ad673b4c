/*-------------------------------------------------------------------------
 *
 * patroni.h
 *	  What to use in place of Patroni's commands, options and settings.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_PATRONI_H
#define PGRAFTCTL_CLI_PATRONI_H

/* Each function returns a hint, or NULL if the word is not one of Patroni's. */
extern const char *ctl_translate_command(const char *word);

/* `option` has its dashes and no value.  `command` is "" for an option before the command. */
extern const char *ctl_translate_option(const char *command, const char *option);
extern const char *ctl_translate_setting(const char *name);

#endif							/* PGRAFTCTL_CLI_PATRONI_H */
