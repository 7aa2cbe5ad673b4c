/*-------------------------------------------------------------------------
 *
 * util.h
 *	  Clocks, connection strings, files, messages and text.  pgraftctl.h includes this file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_H
#define PGRAFTCTL_UTIL_H

#include "common/logging.h"

/* ---- clock.c ---- */

/* A signal handler sets this.  Each wait and each retry loop then ends. */
extern volatile sig_atomic_t ctl_end_requested;

/* A signal handler that sets that. */
extern void ctl_request_end(int signal_number);

/* Lets the first SIGINT or SIGTERM set that.  The same signal again ends the program. */
extern void ctl_end_on_signals(void);

/* A wait checks ctl_end_requested this often, because the signal may come just before it. */
#define CTL_SLICE_MS 100

/* The pauses between two rounds of a loop that waits for something */
#define CTL_TIGHT_POLL_MS 20
#define CTL_FAST_POLL_MS 50
#define CTL_POLL_MS 100
#define CTL_SLOW_POLL_MS 200

/* Returns monotonic milliseconds.  Deadlines use this clock. */
extern int64 ctl_now_ms(void);

/* Returns what ctl_now_ms() will be after so many seconds. */
#define ctl_deadline(seconds) (ctl_now_ms() + (int64) (seconds) * 1000)

/* Like ctl_now_ms(), but counts while the machine is suspended.  Leases use this clock. */
extern int64 ctl_uptime_ms(void);

/* Returns microseconds since the Unix epoch. */
extern int64 ctl_unix_us(void);

/* Sleeps for ms milliseconds, or until a signal arrives.  Only for event loops: see CtlWait. */
extern void ctl_pause(int ms);

/* ---- wait.c ---- */

#define CTL_SECONDS(seconds) ((int64) (seconds) * 1000)
#define CTL_NO_LIMIT PG_INT64_MAX

/*-
 * The state of a loop that polls for a condition:
 *
 *	CtlWait		wait = ctl_begin_wait("the server to stop", CTL_SECONDS(60), CTL_POLL_MS);
 *
 *	while (!has_stopped())
 *		if (!ctl_keep_waiting(&wait))
 *			return false;
 *
 * The caller reports a timeout, because only it knows whether that is a failure or an unknown outcome.
 */
typedef struct CtlWait
{
	/* the caller may change these between rounds */
	const char *what;			/* follows "waiting for"; NULL prints nothing */
	const char *reason;			/* the message's detail, or NULL */
	int			poll_ms;
	int64		limit_ms;		/* the longest time without progress */
	bool		ignores_signals;	/* for cleanup that must finish */

	/* private to wait.c */
	int64		began;
	int64		renewed;
	int64		next_report;
} CtlWait;

extern CtlWait ctl_begin_wait(const char *what, int64 limit_ms, int poll_ms);

/*
 * Sleeps until the next round, and prints from time to time what the loop waits for.  Returns false
 * if the limit had passed before the call, or if ctl_end_requested is set.
 */
extern bool ctl_keep_waiting(CtlWait *wait);

/* Restarts the limit, because there was progress. */
extern void ctl_renew_wait(CtlWait *wait);

/* Returns whether ctl_keep_waiting() would return false at once. */
extern bool ctl_wait_is_over(const CtlWait *wait);

/* Prints the progress message if it is due.  For a loop that blocks elsewhere. */
extern void ctl_report_wait(CtlWait *wait);

/* Returns the time since ctl_begin_wait(). */
extern int64 ctl_waited_ms(const CtlWait *wait);

/* Returns the time until the limit, or 0 after it. */
extern int64 ctl_wait_left_ms(const CtlWait *wait);

/* ---- list.c ---- */

typedef struct CtlListCell
{
	struct CtlListCell *next;
	void	   *pointer;
	char		text[FLEXIBLE_ARRAY_MEMBER];
} CtlListCell;

/* Zero it before the first use.  Its cells outlast ctl_reset_memory(). */
typedef struct CtlList
{
	CtlListCell *head;
	CtlListCell *tail;
} CtlList;

/* These append a copy of the text, or the pointer. */
extern void ctl_list_add_text(CtlList *list, const char *text);
extern void ctl_list_add_pointer(CtlList *list, void *pointer);

extern bool ctl_list_has_text(const CtlList *list, const char *text);

/* ---- conninfo.c ---- */

/* Appends an option, quoted if necessary.  NULL is left out, and so is "", except as a password. */
extern void ctl_append_option(PQExpBuffer text, const char *keyword, const char *value);

/* Returns a copy of a string in keyword/value form with one more option, which overrides an earlier one. */
extern char *ctl_with_option(const char *conninfo, const char *name, const char *value);

/* Returns "host=... port=...". */
extern char *ctl_endpoint(const char *host, const char *port);

/* Returns the options that choose a server, for each host of a connection string. */
extern CtlList ctl_endpoints_of(const char *conninfo);

/* Returns whether the host is this machine's loopback interface. */
extern bool ctl_is_loopback(const char *host);

/* Returns true if libpq can read the text as a connection string or URI. */
extern bool ctl_is_conninfo(const char *text);

/* Returns an option of either.  Returns NULL if it is not set, or the string is invalid. */
extern char *ctl_option_of(const char *conninfo, const char *keyword);

/* Returns all options but those that choose the server, in keyword/value form.  Frees the options. */
extern char *ctl_login(PQconninfoOption *options, bool with_password);

/* Returns the string in keyword/value form, without that option.  An invalid one is returned as it is. */
extern char *ctl_without_option(const char *conninfo, const char *keyword);

/*
 * Adds the server that the user's PG* variables and service choose.  This is only for the
 * connection string that the user has typed, which may be empty.
 */
extern char *ctl_choose_server(const char *conninfo);

/*
 * Returns the string that libpq or a child gets.  It has a deadline and TCP keepalives, unless
 * the string sets its own.  A service is replaced by its options, except those that choose a
 * server: the string must name that.
 */
extern char *ctl_complete_conninfo(const char *conninfo);

/* Returns whether the string or its service sets connect_timeout. */
extern bool ctl_has_connect_timeout(const char *conninfo);

/* ---- files.c ---- */

/* Why a file cannot be used, for a caller that decides later whether that is an error. */
typedef struct CtlFileError
{
	const char *message;
	const char *hint;			/* NULL = none */
} CtlFileError;

/* Stores an error in *error, or prints it if that is NULL.  Returns false. */
extern bool ctl_file_error(CtlFileError *error, const char *message, const char *hint);

/* Reads a text file into an allocated string.  Returns false after an error message. */
extern bool ctl_read_file(const char *path, char **contents);

/*
 * Reads a file, which counts as empty if it does not exist.  Returns false after an error message if it
 * cannot be read, and the text is then empty, too.
 */
extern bool ctl_read_if_present(const char *path, const char **contents);

/* Returns the text of a file, or NULL: silently if there is none, and else after an error message. */
extern char *ctl_read_optional(const char *path);

/*
 * Returns the text of a regular file.  Returns "" without a message if there is none that we may read, so
 * use it only where an empty file leads to the safe decision.
 */
extern char *ctl_read_or_empty(const char *path);

/* Like ctl_read_if_present(), but returns the text, and exits if the file cannot be read. */
extern char *ctl_read_or_exit(const char *path);

/* Returns the target of a symbolic link, or NULL if the path is none. */
extern char *ctl_read_link(const char *path);

/* Creates or replaces a file durably; a link becomes a file.  Returns false after an error message. */
extern bool ctl_write_file(const char *path, const char *contents, int mode);

/*
 * Gives a data directory the mode that its contents have: with or without group access.  ctl_write_file()
 * extends 0600 in the same way for the files in it.  Returns false after an error message.
 */
extern bool ctl_set_data_directory_mode(const char *directory);

/* Like ctl_write_file(), for an existing file that keeps its permissions and its location behind a link. */
extern bool ctl_replace_file(const char *path, const char *contents);

/* Returns a path under which this process and its programs can read the text, which stays off the disk. */
extern char *ctl_memory_file(const char *text);

/* Returns an absolute template for mkdtemp(), in TMPDIR if we can write there. */
extern char *ctl_temporary_template(const char *topic);

/* Removes a file durably, if it exists.  Returns false after an error message. */
extern bool ctl_remove_file(const char *path);

/* Removes a file, and the temporary file that a killed writer of it has left. */
extern void ctl_discard_file(const char *path);

/* Returns the permissions of a file, or 0600 if it does not exist. */
extern int	ctl_file_mode(const char *path);

/* Returns true if the directory is empty or does not exist. */
extern bool ctl_directory_is_empty(const char *path);

/* Returns the path as a canonical absolute path.  Links are not resolved. */
extern char *ctl_absolute_path(const char *path);

/* Returns whether both paths lead to one existing file or directory. */
extern bool ctl_is_same_file(const char *path, const char *other);

/* Returns whether the directory has this entry.  A link must lead somewhere. */
extern bool ctl_exists(const char *directory, const char *name);

/* Creates a directory unless it exists.  Returns false after an error message. */
extern bool ctl_make_directory(const char *path, int mode);

/* Returns a copy of the path without its last part. */
extern char *ctl_parent(const char *path);

/* Reads how much this user may still write to a file system.  Returns false with errno. */
extern bool ctl_free_space(const char *path, uint64 *bytes);

/* ---- interrupt.c ---- */

/* Lets the program survive one SIGINT.  Does nothing if that signal is already handled or ignored. */
extern void ctl_defer_interrupt(void);

/* Ends the deferral, and the program if that signal has arrived. */
extern void ctl_allow_interrupt(void);

/* ---- json_scan.c ---- */

/* The path has the keys of the enclosing objects, as "/db/id".  A key with a slash appears as empty. */
typedef void (*CtlJsonVisitor) (void *arg, const char *path, const char *value);

/* Visits each string, number and "true" of compact JSON.  Returns false if the text is damaged or incomplete. */
extern bool ctl_scan_json(const char *json, CtlJsonVisitor visit, void *arg);

/* ---- log.c ---- */

/* Prints a message as text or JSON.  pg_log_error() and its relatives call this. */
extern void ctl_log(enum pg_log_level level, enum pg_log_part part, const char *format,...)
			__attribute__((format(printf, 3, 4)));
#define pg_log_generic ctl_log

/* Prints an error, and has the value false. */
#define ctl_fail(...) (pg_log_error(__VA_ARGS__), false)

/*
 * Exits with CTL_FAILED if the condition is false.  Whoever has made it false has printed the error.
 * This is only for a command that has nothing to undo: see "Errors" in README.md.
 */
#define ctl_exit_unless(condition) ((condition) ? (void) 0 : exit(CTL_FAILED))

/* Like printf(), and flushes stdout, so that the text appears before a long step or a warning. */
extern void ctl_progress(const char *format,...) __attribute__((format(printf, 1, 2)));

/* Makes each later error, warning or remark a line with one JSON object, on stderr. */
extern void ctl_say_errors_as_json(void);

/* Prints the JSON object of the last message now, instead of before the next one or at exit. */
extern void ctl_end_error(void);

/* These pass on a server's notice, and what libpq has printed: unchanged, or as JSON. */
extern void ctl_relay_notice(const PGresult *notice);
extern void ctl_relay_text(const char *text);

/* ---- text.c ---- */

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

/* Returns the nonempty items of a comma-separated list, trimmed, up to a NULL.  The list may be NULL. */
extern char **ctl_split_list(const char *list);

/* Returns whether such a list has this item. */
extern bool ctl_has_item(const char *list, const char *item);

/* Returns a copy of that many bytes, without white space at either end. */
extern char *ctl_trim(const char *text, size_t length);

/* Returns whether the text has exactly this line. */
extern bool ctl_has_line(const char *text, const char *line);

/* Returns the text for the placeholder with this name. */
typedef const char *(*CtlPlaceholder) (const char *name, const void *arg);

/* Returns the text with each "{name}" replaced.  Braces in a replacement or at the end of a line stay. */
extern char *ctl_fill_in(const char *text, CtlPlaceholder replacement, const void *arg);

/* Returns a value of type bytea, as the server prints it, as a string. */
extern char *ctl_decode_bytea(const char *escaped);

/* ---- trees.c ---- */

/*
 * Returns the names in a directory, in a list that ends with NULL.  It is empty if the directory cannot be
 * read.
 */
extern char **ctl_list_directory(const char *path);

/* Frees such a list. */
extern void ctl_free_list(char **names);

/* Removes a file or a tree.  Returns false, without a message, if something is left. */
extern bool ctl_remove_tree(const char *path);

/* Removes all entries of a directory but `except`, which may be NULL.  Failures are ignored. */
extern void ctl_empty_directory(const char *path, const char *except);

/* The same for a directory that may be a mount point, where lost+found stays. */
extern void ctl_empty_disk(const char *path, const char *except);

/*
 * Renames a file or a tree, or merges it into a directory that is in the way.  Can be repeated after an
 * interruption.  Returns false after an error message.
 */
extern bool ctl_move_tree(const char *from, const char *to);

/*
 * Moves all entries into another directory, and removes the first one.  Returns false after an error
 * message.
 */
extern bool ctl_move_contents(const char *from, const char *to);

/* Flushes a file or a tree to the disk.  Returns false after an error message. */
extern bool ctl_sync_tree(const char *path);

/* Returns the bytes that a file or a tree takes on the disk. */
extern uint64 ctl_tree_size(const char *path);

/* Returns a number that changes when a file of the tree is created, changed or removed. */
extern uint64 ctl_tree_fingerprint(const char *path);

#endif							/* PGRAFTCTL_UTIL_H */
