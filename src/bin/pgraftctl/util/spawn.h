/*-------------------------------------------------------------------------
 *
 * spawn.h
 *	  The interface of spawn.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_SPAWN_H
#define PGRAFTCTL_UTIL_SPAWN_H

/* The program that ctl_run() waits for, 0 = none: for a handler of signals. */
extern volatile sig_atomic_t ctl_running_program;

extern char *ctl_find_program(const char *name);

/* From now on they are looked for in that directory. */
extern void ctl_use_programs(const char *directory);

/* As this program was called, for commands that are printed. */
extern const char *ctl_program(void);

/* argv ends with NULL; the output goes to ours.  Exit code, or -1. */
extern int	ctl_run(char *const *argv);

/* Like ctl_run(), and the program's children end with the program. */
extern int	ctl_run_with_sweeper(char *const *argv);

/* The same with the output kept; printed only if it fails. */
extern int	ctl_run_quietly(char *const *argv);

/* Its children, the last one 0. */
extern pid_t *ctl_children(pid_t parent);

/* What it prints; NULL when it fails. */
extern char *ctl_capture(char *const *argv);

/* What its lock file says; 0 = none. */
extern pid_t ctl_server_pid(const char *data_directory);
extern bool ctl_server_is_running(const char *data_directory);
extern bool ctl_is_server(pid_t pid, const char *data_directory);

/* Before a server is started. */
extern void ctl_excuse_old_lock(const char *data_directory);
extern int	ctl_stop_server(const char *data_directory);

#endif							/* PGRAFTCTL_UTIL_SPAWN_H */
