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

/* ---- environment.c ---- */

/* Which of the variables that were set aside a child gets. */
typedef enum CtlEnvironment
{
	CTL_PLAIN_ENVIRONMENT = 0,	/* none, and no PGDATA */
	CTL_USER_ENVIRONMENT,		/* all: the user has written the command */
	CTL_ORIGINAL_ENVIRONMENT,	/* exactly what pgraftctl was started with */
	CTL_SERVER_ENVIRONMENT		/* none, unless they are the server's own */
} CtlEnvironment;

/* Removes the variables from the environment and remembers them.  main() calls this first. */
extern void ctl_set_environment_aside(void);

/* Returns a variable that was set aside.  Returns NULL if it was not set or empty. */
extern const char *ctl_user_variable(const char *name);

/* Gives servers that are started from now on the variables of this running one. */
extern void ctl_keep_server_environment(pid_t postmaster);

/* Returns the PGDATA of that server, or NULL. */
extern const char *ctl_server_pgdata(void);

/* Gives servers the user's variables: a supervisor's environment is meant for its server. */
extern void ctl_share_environment(void);

/* Sets the variables again, just before another program is executed. */
extern void ctl_restore_environment(CtlEnvironment environment);

/*
 * Returns true if initdb would choose SQL_ASCII for this locale, or without one for ours, as in a service
 * without LANG.  Such a database accepts any bytes as text, and nobody can convert it later.
 */
extern bool ctl_implies_sql_ascii(const char *locale);

/* ---- spawn.c ---- */

/* A list of arguments that ends with NULL. */
#define CTL_WORDS(...) ((char *const *) (const char *[]) {__VA_ARGS__, NULL})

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

/* How long ctl_wait_for_child() waits. */
typedef enum CtlLimit
{
	CTL_QUERY = 0,				/* it answers at once, unless something hangs */
	CTL_STEP,					/* it gets the time of --timeout */
	CTL_LONG_WORK				/* no limit: its time depends on the data or
								 * on the user */
} CtlLimit;

typedef struct CtlChild
{
	/* The caller sets these.  Zero is the default. */
	CtlOutput	output;
	const char *log_file;
	CtlLifetime lifetime;
	CtlEnvironment environment;
	CtlLimit	limit;
	int			seconds;		/* if set, replaces the time of that limit */

	/* The caller may read these. */
	pid_t		pid;
	bool		has_exited;
	bool		timed_out;
	int			code;			/* the exit code, or -1 after a signal */
	PQExpBufferData text;		/* the output so far, if it is kept */

	/* private */
	const char *program;
	int			pipe;
	int			service_file;	/* 0 = none */
	int			n_variables;
	char	  **variables;
} CtlChild;

/* Returns the path of a program of PostgreSQL, or only its name if PATH must find it. */
extern char *ctl_find_program(const char *name);

/* Makes ctl_find_program() use this directory from now on. */
extern void ctl_use_programs(const char *directory);

/* Returns the name under which the user can call pgraftctl, for commands that are printed. */
extern const char *ctl_program(void);

/* Adds an environment variable for a child that is not started yet.  The last value of a name counts. */
extern void ctl_pass_variable(CtlChild *child, const char *name, const char *value);

/*
 * Returns the connection string for an argument of such a child, with a deadline and
 * keepalives.  Passwords and other secrets go into the child's environment instead.
 */
extern char *ctl_pass_connection(CtlChild *child, const char *conninfo);

/* Derives the limits of children from --timeout. */
extern void ctl_set_child_limits(int timeout_seconds);

/* Returns the seconds of a limit, or 0 for CTL_LONG_WORK. */
extern int	ctl_limit_seconds(CtlLimit limit);

/* Calls fork().  The new process has all signals blocked. */
extern pid_t ctl_fork(void);

/* Starts a program and returns at once.  argv ends with NULL. */
extern void ctl_spawn(CtlChild *child, char *const *argv);

/*
 * Calls a function in a new process, and returns at once.  Its result is the exit code.  The process has
 * none of our files and connections, only the standard ones.
 */
extern void ctl_spawn_function(CtlChild *child, int (*function) (void *), void *argument);

/* Records the status of a child that the caller has collected by waitpid().  Ignores any other pid. */
extern void ctl_note_exit(CtlChild *child, pid_t pid, int status);

/* Reads the child's output for up to ms milliseconds.  Returns true as soon as it has exited. */
extern bool ctl_await_child(CtlChild *child, int ms);

/*
 * Waits until the child exits, and returns its code.  ctl_end_requested terminates it, and so does its limit,
 * with a warning.
 */
extern int	ctl_wait_for_child(CtlChild *child);

/*
 * Sends a signal, waits until the child exits, and returns its code.  A child that ignores
 * the signal is killed after some seconds, unless it is a server at long work.
 */
extern int	ctl_end_child(CtlChild *child, int signal_number);

/* Calls ctl_spawn() and ctl_wait_for_child(). */
extern int	ctl_run_child(CtlChild *child, char *const *argv);

/* Runs a program with our input and output, and returns its code. */
extern int	ctl_run(char *const *argv, CtlLimit limit);

/* Like ctl_run(), but prints the output only if the program fails. */
extern int	ctl_run_quietly(char *const *argv, CtlLimit limit);

/* Runs a query, and returns its stdout.  Returns NULL if it fails, without a message. */
extern char *ctl_capture(char *const *argv);

/* Replaces this process by another pgraftctl, with the user's environment.  Returns only with errno. */
extern void ctl_exec(char *const *argv);

/* Returns a new list with the words of both.  Each list ends with NULL. */
extern char **ctl_more_arguments(char *const *argv, char *const *more);

/* What the command in a hint begins with, in the children that "apply" runs as another user. */
#define CTL_HINT_PREFIX_VARIABLE "PGRAFT_HINT_PREFIX"

/* Gives up root's privileges in a child process.  Exits if that fails. */
extern void ctl_become_postgres(void);

/* ---- guard.c ---- */

/* How a guarded program has ended. */
typedef struct CtlGuardResult
{
	bool		by_itself;		/* and not by the guard */
	int			status;			/* as from waitpid(), if by itself */
	pid_t		survivor;		/* a process that we may not kill, or 0 */
} CtlGuardResult;

/*
 * Starts a program.  It and its descendants get SIGTERM, and grace_ms later SIGKILL, so that they are gone at
 * the deadline (by ctl_uptime_ms()).  They get the same at once if the program or pgraftctl ends.
 *
 * Until ctl_finish_guard(), signals for pgraftctl go to the program.  ctl_end_requested is set when it has
 * ended.  There is one guard at a time.
 */
extern void ctl_start_guard(CtlChild *child, char *const *argv, int64 deadline, int grace_ms);

/* Sets a later deadline.  That does not save a program that has got SIGTERM. */
extern void ctl_extend_guard(int64 deadline);

/* Ends the program if it still runs, and waits until its descendants are gone.  Clears ctl_end_requested. */
extern CtlGuardResult ctl_finish_guard(void);

/* ---- processes.c ---- */

typedef struct CtlProcess
{
	char		state;			/* as ps(1) shows it; 'S' = it sleeps */
	pid_t		parent;
	bool		only_forked;	/* it has executed no program since its fork */
	uint64		cpu_ms;			/* with that of its collected children */
	uint64		started;		/* in clock ticks since the boot */
} CtlProcess;

/* What processes have done so far. */
typedef struct CtlWork
{
	uint64		bytes;			/* read or written */
	uint64		worker_bytes;	/* those of the descendants alone */
	uint64		cpu_ms;
} CtlWork;

/* Returns the ids of all processes, in an allocated array that ends with 0. */
extern pid_t *ctl_all_processes(void);

/* Like ctl_all_processes(), for the children of one process. */
extern pid_t *ctl_children(pid_t parent);

/* Returns true if the process is a child of the other one, or a child of such a child, and so on. */
extern bool ctl_descends_from(pid_t pid, pid_t ancestor);

/*
 * Returns true if the process or a descendant is stopped or waits for a disk, and has not run since the last
 * call with the same *switches.
 */
extern bool ctl_tree_hangs(pid_t root, uint64 *switches);

/* Returns the work of a process and its descendants. */
extern CtlWork ctl_work_of_tree(pid_t root);

/* Sends SIGKILL to the descendants of a process. */
extern void ctl_kill_descendants(pid_t root);

/* Reads the state of a process.  Returns false if there is no such process. */
extern bool ctl_read_process(pid_t pid, CtlProcess *process);

/* Returns true if the process is attached to System V shared memory. */
extern bool ctl_has_shared_memory(pid_t pid);

/* Returns a counter from the file /proc/PID/name, or 0 if it cannot be read. */
extern uint64 ctl_process_counter(pid_t pid, const char *name, const char *counter);

/* Returns the lines of /proc/PID/cgroup, or "". */
extern char *ctl_control_groups(pid_t pid);

/* Returns whether the kernel knows the process by this name. */
extern bool ctl_is_program(pid_t pid, const char *program);

/* Returns whether this word is one of the arguments of the process. */
extern bool ctl_has_argument(pid_t pid, const char *word);

#endif							/* PGRAFTCTL_UTIL_SPAWN_H */
