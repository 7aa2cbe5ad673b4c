/*-------------------------------------------------------------------------
 *
 * syntax.h
 *	  Reads and edits text in the syntax of postgresql.conf.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONF_SYNTAX_H
#define PGRAFTCTL_CONF_SYNTAX_H

/* One line of a text.  All pointers lead into that text. */
typedef struct CtlConfLine
{
	int			number;			/* counts from 1 */
	const char *start;
	const char *end;			/* behind the line break */
	const char *name;			/* NULL unless the line is an entry */
	int			name_length;
	const char *value;			/* as written, with its quotes */
	int			value_length;
	const char *error;			/* why PostgreSQL refuses the line, or NULL */
} CtlConfLine;

/*
 * Moves to the next line, and returns false behind the last one.  Zero `line` before the first
 * call.  A byte order mark is skipped.  A line with an error is no entry, unless its only fault is
 * that a value of one word lacks quotes.
 */
extern bool ctl_conf_next(const char *text, CtlConfLine *line);

/* Returns whether the text begins with a byte order mark, which PostgreSQL refuses. */
extern bool ctl_conf_has_mark(const char *text);

/*
 * These return whether the line is an entry with such a name, in any case.  A pattern that ends
 * with "*" matches the beginning of names.  A list of patterns ends with NULL.
 */
extern bool ctl_conf_is(const CtlConfLine *line, const char *pattern);
extern bool ctl_conf_is_any(const CtlConfLine *line, const char *const *patterns);
extern bool ctl_conf_is_include(const CtlConfLine *line);

/* These return an allocated copy of an entry's name, and of its value without quotes and escapes. */
extern char *ctl_conf_name(const CtlConfLine *line);
extern char *ctl_conf_value(const CtlConfLine *line);

/* Returns the value of the last entry with that name, or NULL.  Includes are not followed. */
extern char *ctl_conf_get(const char *text, const char *name);

/* Returns the line "name = 'value'" with its line break. */
extern char *ctl_conf_entry(const char *name, const char *value);

/*
 * The editors below return a new text.  They keep all other bytes, and new lines end as the first
 * line of the text does.
 */

/* Appends a line break and then the lines.  ctl_conf_take_back() reverses that for one line. */
extern char *ctl_conf_append(const char *text, const char *lines);
extern char *ctl_conf_take_back(const char *text, const CtlConfLine *line);

/* Gives each entry with that name the value.  It adds no entry. */
extern char *ctl_conf_replace(const char *text, const char *name, const char *value);

/* Removes the entries that match one of the patterns. */
extern char *ctl_conf_remove(const char *text, const char *const *patterns);

/* Puts "#" and the note before the line with that number. */
extern char *ctl_conf_comment_out(const char *text, int number, const char *note);

#endif							/* PGRAFTCTL_CONF_SYNTAX_H */
