/*-------------------------------------------------------------------------
 *
 * log.h
 *	  Prints errors, warnings and remarks, as text or as JSON.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_LOG_H
#define PGRAFTCTL_UTIL_LOG_H

#include "common/logging.h"

/* pg_log_error() and its relatives end here. */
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

/* From now on each error, warning or remark is a line with one JSON object, on stderr. */
extern void ctl_say_errors_as_json(void);

/* Prints the JSON object of the last message now, instead of before the next one or at exit. */
extern void ctl_end_error(void);

#endif							/* PGRAFTCTL_UTIL_LOG_H */
