/*-------------------------------------------------------------------------
 *
 * cli.h
 *	  Reads the command line and the user's input, and prints help and results.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_H
#define PGRAFTCTL_CLI_H

#include "cli/command.h"
#include "cli/options.h"

/* ---- parser.c ---- */

/*
 * Reads the words behind the name of a command, up to a NULL, into `options`.  Returns the command
 * to run, which can be a subcommand, or NULL after an error.  Exits after it has printed --help.
 */
extern const CtlCommand *ctl_parse(const CtlCommand *command, char *const *words, CtlOptions *options);

/* Returns the command in a list whose name ends with this word, or NULL. */
extern const CtlCommand *ctl_find_command(const CtlCommand *const *commands, const char *word);

/* Prints an error, and a hint at the help of the command that was parsed last.  Returns CTL_USAGE. */
extern int	ctl_wrong_usage(const char *format,...) __attribute__((format(printf, 1, 2)));

/* ---- values.c ---- */

/* Each function prints an error with a hint if it refuses the text.  `what` names the option or argument. */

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

/* ---- suggestions.c ---- */

/*
 * Returns a hint for a command that was refused, or NULL if none is similar.  `parent` is the command that
 * the list belongs to, or NULL.
 */
extern const char *ctl_suggest_command(const CtlCommand *const *commands, const CtlCommand *parent,
									   const char *word);

/*
 * Does the same for an option, which has its dashes and may have a value.  For an ambiguous abbreviation,
 * the hint lists the options.
 */
extern const char *ctl_suggest_option(const CtlCommand *command, const char *word);

/* Does the same for a setting.  `names` has those that exist, up to a NULL. */
extern const char *ctl_suggest_setting(const char *const *names, const char *word);

/* Does the same for any other list of words. */
extern const char *ctl_suggest_word(const char *const *names, const char *word);

/* ---- patroni.c ---- */

/* Returns a hint at what replaces a command of Patroni, or NULL if the word is not one. */
extern const char *ctl_translate_command(const char *word);

/*
 * Does the same for an option, with its dashes and without a value.  `command` is "" for an option before
 * the command.
 */
extern const char *ctl_translate_option(const char *command, const char *option);

/* Does the same for a setting. */
extern const char *ctl_translate_setting(const char *name);

/* ---- help.c ---- */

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

/* ---- reference.c ---- */

/* Each list of commands ends with NULL. */

/* Prints the sections of docs/reference/pgraftctl.md that describe the commands. */
extern void ctl_print_markdown(FILE *out, const CtlCommand *const *commands);

/* Prints pgraftctl(1) in the format of man(7). */
extern void ctl_print_man_page(FILE *out, const CtlCommand *const *commands);

/* ---- completion.c ---- */

/* Each list of commands ends with NULL. */

/* Prints a script that bash can source.  It needs no other package. */
extern void ctl_print_bash_completion(FILE *out, const CtlCommand *const *commands);

/* Prints the function _pgraftctl, which zsh can load from its fpath or source. */
extern void ctl_print_zsh_completion(FILE *out, const CtlCommand *const *commands);

/* ---- streams.c ---- */

/* The name "-" means standard input or output. */

/* Returns true if the name stands for standard input or output. */
extern bool ctl_is_stream(const char *path);

/* Opens the file, or returns stdin.  Returns NULL after an error. */
extern FILE *ctl_open_input(const char *path);

/*
 * Returns the whole text without a byte order mark.  Returns NULL after an error message, also if the
 * file contains a NUL or exceeds 16 MB.
 */
extern char *ctl_read_input(const char *path);

/* Like ctl_read_input(), but keeps each byte. */
extern char *ctl_read_verbatim(const char *path);

/* Checks an input that would replace all of `what`.  Returns false after an error message if it is blank. */
extern bool ctl_check_not_blank(const char *text, const char *path, const char *what);

/* Returns the first line of the file without its line end, or NULL after an error. */
extern char *ctl_read_password(const char *path);

/* Flushes standard output.  Returns false after an error message if a file has lost some of it. */
extern bool ctl_finish_output(void);

/* ---- editor.c ---- */

/*
 * Writes the text to a temporary file with `topic` in its name, and runs the editor on it.  Returns
 * the path of the file, and exits after an error.  The program names that path when it exits.
 */
extern char *ctl_edit_text(const char *topic, const char *text);

/* Removes that file, if there is one, because its text was applied. */
extern void ctl_discard_edit(void);

/* ---- table.c ---- */

/* Returns the rows as a table with borders, followed by an empty line. */
extern char *ctl_format_table(const PGresult *rows, int encoding);

/* ---- output.c ---- */

/* Prints valid JSON in UTF-8 as it is, or with CTL_YAML as YAML. */
extern void ctl_print_json(const char *json, CtlFormat format);

/* Prints a table, CSV or TSV.  A title that is not NULL stands in the upper border of the table. */
extern void ctl_print_rows(PGconn *connection, const PGresult *rows, CtlFormat format,
						   const char *title);

/* Prints one line of CSV, or else of TSV.  Row -1 has the titles. */
extern void ctl_print_line(const PGresult *rows, int row, CtlFormat format);

/* Returns the rows without the column of that name, if that has only nulls.  It frees `rows` then. */
extern PGresult *ctl_drop_empty_column(PGresult *rows, const char *name);

#endif							/* PGRAFTCTL_CLI_H */
