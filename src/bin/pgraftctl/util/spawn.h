/*-------------------------------------------------------------------------
 *
 * spawn.h
 *	  Starts other programs, watches them and ends them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_SPAWN_H
#define PGRAFTCTL_UTIL_SPAWN_H

#include "util/environment.h"

/* The exit code of a child whose program could not be executed. */
#define CTL_NOT_EXECUTED 127

typedef enum CtlOutput
{
	CTL_OUTPUT_OURS = 0,		/* passed through */
	CTL_OUTPUT_KEPT,			/* stdout and stderr go to text */
	CTL_OUTPUT_ANSWER,			/* stdout goes to text, stderr is discarded */
	CTL_OUTPUT_LOGGED			/* both go to log_file, or to our stderr */
} CtlOutput;

/* What happens to a child when pgraftctl exits or is killed. */
typedef enum CtlLifetime
{
	CTL_DIES_WITH_US = 0,		/* else it would disturb the next attempt */
	CTL_TREE_DIES_WITH_US,		/* its own children also die when it exits */
	CTL_LEADS_GROUP,			/* it dies with us, and has its own process
								 * group */
	CTL_STOPS_WITH_US,			/* it gets SIGINT, a fast shutdown */
	CTL_OUTLIVES_US,
	CTL_DETACHED				/* the terminal's signals miss it, too */
} CtlLifetime;

typedef struct CtlChild
{
	/* The caller sets these.  Zero is the default. */
	CtlOutput	output;
	const char *log_file;
	CtlLifetime lifetime;
	CtlEnvironment environment;

	/* The caller may read these. */
	pid_t		pid;
	bool		has_exited;
	int			code;			/* the exit code, or -1 after a signal */
	PQExpBufferData text;		/* the output so far, if it is kept */

	/* private */
	int			pipe;
	int			service_file;	/* 0 = none */
	int			n_variables;
	char	   *variables[8];
} CtlChild;

/* Returns the path of a program of PostgreSQL, or only its name if PATH must find it. */
extern char *ctl_find_program(const char *name);

/* Makes ctl_find_program() use this directory from now on. */
extern void ctl_use_programs(const char *directory);

/* Returns the name under which the user can call pgraftctl, for commands that are printed. */
extern const char *ctl_program(void);

/* Adds an environment variable for a child that is not started yet. */
extern void ctl_pass_variable(CtlChild *child, const char *name, const char *value);

/*
 * Returns the connection string for an argument of such a child, with a deadline and
 * keepalives.  Passwords and other secrets go into the child's environment instead.
 */
extern char *ctl_pass_connection(CtlChild *child, const char *conninfo);

/* Calls fork().  The new process has all signals blocked. */
extern pid_t ctl_fork(void);

/* Starts a program and returns at once.  argv ends with NULL. */
extern void ctl_spawn(CtlChild *child, char *const *argv);

/* Reads the child's output for up to ms milliseconds.  Returns true as soon as it has exited. */
extern bool ctl_await_child(CtlChild *child, int ms);

/* Waits until the child exits, and returns its code.  Terminates it if ctl_end_requested is set. */
extern int	ctl_wait_for_child(CtlChild *child);

/*
 * Sends a signal, waits until the child exits, and returns its code.  A child that ignores
 * the signal is killed after some seconds, unless it is a server.
 */
extern int	ctl_end_child(CtlChild *child, int signal_number);

/* Calls ctl_spawn() and ctl_wait_for_child(). */
extern int	ctl_run_child(CtlChild *child, char *const *argv);

/* Runs a program with our input and output, and returns its code. */
extern int	ctl_run(char *const *argv);

/* Like ctl_run(), but prints the output only if the program fails. */
extern int	ctl_run_quietly(char *const *argv);

/* Runs a program and returns its stdout.  Returns NULL if it fails, without a message. */
extern char *ctl_capture(char *const *argv);

/* Replaces this process by another pgraftctl, with the user's environment.  Returns only with errno. */
extern void ctl_exec(char *const *argv);

/* Returns a new list with the words of both.  Each list ends with NULL. */
extern char **ctl_more_arguments(char *const *argv, char *const *more);

#endif							/* PGRAFTCTL_UTIL_SPAWN_H */
