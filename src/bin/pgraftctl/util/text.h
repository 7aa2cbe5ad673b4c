/*-------------------------------------------------------------------------
 *
 * text.h
 *	  Quotes words for the shell, and reads comma-separated lists.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_TEXT_H
#define PGRAFTCTL_UTIL_TEXT_H

/* Returns the text as one word of a shell command that is printed for the user. */
extern char *ctl_shell_word(const char *text);

/* Appends " --name value" to such a command.  Appends nothing if the value is NULL. */
extern void ctl_append_argument(PQExpBuffer text, const char *name, const char *value);

/* Appends the value as a JSON string, with its quotes. */
extern void ctl_append_json_string(PQExpBuffer text, const char *value);

/* Returns the text with a backslash before each of these characters. */
extern char *ctl_escape(const char *text, const char *characters);

/* Returns the positive number at the beginning of a text that a program has written, or 0. */
extern int	ctl_number_of(const char *text);

/* Counts the items of a comma-separated list.  An empty list has one empty item. */
extern int	ctl_count_items(const char *list);

/* Returns an item, counting from 0.  A single item stands for all positions, as in libpq's list of ports. */
extern char *ctl_item_of(const char *list, int position);

/* Returns whether the text has exactly this line. */
extern bool ctl_has_line(const char *text, const char *line);

#endif							/* PGRAFTCTL_UTIL_TEXT_H */
