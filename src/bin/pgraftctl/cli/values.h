/*-------------------------------------------------------------------------
 *
 * values.h
 *	  Converts the values of options and arguments.
 *
 * Each function prints an error with a hint if it refuses the text.  `what` names the option
 * or argument in that error.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_VALUES_H
#define PGRAFTCTL_CLI_VALUES_H

/* Reads a whole number from 1 to the maximum. */
extern bool ctl_read_number(const char *what, const char *text, int maximum, int *number);

/* Reads a whole number from the minimum to the maximum. */
extern bool ctl_read_int64(const char *what, const char *text, int minimum, int64 maximum, int64 *number);

/* Reads a duration from 1 ms to one day, such as "90", "0.5", "500ms" or "2 min".  No unit means seconds. */
extern bool ctl_read_duration(const char *what, const char *text, int *ms);

/* Returns the word in "one|two" that equals the text in any case, or NULL. */
extern const char *ctl_read_choice(const char *what, const char *text, const char *choices);

/* Returns the absolute path, or NULL.  Expands "~/", which a shell leaves alone in "--pgdata=~/data". */
extern char *ctl_read_path(const char *what, const char *text);

#endif							/* PGRAFTCTL_CLI_VALUES_H */
