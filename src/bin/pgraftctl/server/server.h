/*-------------------------------------------------------------------------
 *
 * server.h
 *	  Finds, starts and stops the server on this machine.
 *
 * Other folders start a member through server/gate.h.  "scripts/lint symbols" checks that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SERVER_H
#define PGRAFTCTL_SERVER_H

#include "datadir/datadir.h"
#include "util/spawn.h"

/* This directory exists if systemd runs. */
#define CTL_SYSTEMD_RUNS "/run/systemd/system"

typedef enum CtlManagerKind
{
	CTL_BY_HAND,				/* pg_ctl, or a supervisor without a service */
	CTL_BY_DEBIAN,				/* pg_ctlcluster, outside its service */
	CTL_BY_UNIT,
	CTL_BY_UNKNOWN				/* it is in a service, about which systemd
								 * does not answer */
} CtlManagerKind;

/* Who runs a server or a supervisor. */
typedef struct CtlManager
{
	CtlManagerKind kind;
	const char *unit;			/* the service; "" = none */
	bool		is_users;		/* it belongs to the user's own systemd */
	bool		ends_with_process;	/* and kills all of its processes then */
	char	   *version;		/* of a Debian cluster */
	char	   *name;
} CtlManager;

/* ---- locate.c ---- */

/*
 * Finds the data directory that --pgdata, --cluster or else PGDATA names.  With may_be_new, the packaged
 * cluster need not exist yet.  Does not return if the pgraftctl of another PostgreSQL version takes
 * over.  Returns false after an error of usage.
 */
extern bool ctl_locate_server(const char **data_directory, const char *packaged, char **command_line,
							  bool may_be_new);

/*
 * Runs the command line with the pgraftctl of another major version, or with the one beside the program that
 * last ran `data_directory`, which may be NULL.  Returns only if there is none.
 */
extern void ctl_exec_program_of(const char *major, const char *data_directory, char **argv);

/* Takes the data directory from PGDATA unless --pgdata was given.  Returns false after an error of usage. */
extern bool ctl_require_directory(const char **data_directory);

/* Returns false after an error if the user is root, as whom PostgreSQL does not run. */
extern bool ctl_check_not_root(void);

/* Returns a path or the name of a unit with the new major version, wherever the old one stands alone. */
extern char *ctl_with_major(const char *path, const char *old_major, const char *major);

/* ---- postmaster.c ---- */

/* Returns a line of the lock file, see utils/pidfile.h.  Returns "" if the file or the line is missing. */
extern char *ctl_lock_file_line(const char *data_directory, int number);

/* Returns the process id in the lock file, or 0.  The process may have exited. */
extern pid_t ctl_server_pid(const char *data_directory);

/* Returns true if the process is the postmaster of this data directory. */
extern bool ctl_is_server(pid_t pid, const char *data_directory);

/* Returns true if that is so for the process in the lock file, or after an error if it is unreadable. */
extern bool ctl_server_is_running(const char *data_directory);

/* Returns true if the lock file says that the server accepts connections. */
extern bool ctl_is_ready(const char *data_directory);

/* Like ctl_is_ready(), and also true for a standby that accepts no connections. */
extern bool ctl_has_started(const char *data_directory);

/* Like ctl_spawn(), for a postmaster.  A stale lock file does not stop it.  Returns the process id. */
extern pid_t ctl_spawn_postmaster(CtlChild *child, char *const *argv, const char *data_directory);

/* Returns the file to which the running server writes its stderr, or NULL if that is no file. */
extern char *ctl_open_log(const char *data_directory);

/* Waits for a condition (see CtlWait).  Returns false after ms or if ctl_end_requested is set. */
extern bool ctl_await_server(const char *data_directory, bool (*condition) (const char *data_directory),
							 const char *what, int64 ms);

/* ---- start.c ---- */

/*
 * Starts the server, and waits for it.  `settings` is NULL, or a list of "name=value" that ends with NULL.
 * Returns an exit code.
 */
extern int	ctl_start_server(const char *data_directory, const char *const *settings,
							 int timeout_seconds);

/* Adds the log of the last start to an error message; only a hint if another process made that start. */
extern void ctl_explain_failed_start(const char *data_directory);

/* Remembers how the running server was started, so that later starts repeat that. */
extern void ctl_remember_start(const char *data_directory);

/* Returns whether the command line of that start overrides this setting. */
extern bool ctl_start_overrides(const char *name);

/* Returns why the running server would not start again with its present settings, or NULL. */
extern char *ctl_why_no_restart(const char *data_directory);

/* Starts a stopped server with the options in postmaster.opts.  The caller checks that it runs. */
extern void ctl_repeat_last_start(const char *data_directory, const char *log_file,
								  int timeout_seconds);

/* Makes servers that are started from now on write their log where we write ours. */
extern void ctl_share_output(void);

/* Stops a server with a fast shutdown, and waits up to that many seconds for it.  Returns an exit code. */
extern int	ctl_stop_server_within(const char *data_directory, int seconds);

/* Does the same as one step of a command.  PGCTLTIMEOUT overrides that limit, as for pg_ctl. */
extern int	ctl_stop_server(const char *data_directory);

/* ---- restart.c ---- */

/*
 * Like ctl_write_configuration(), but first stops a running server if its settings change.  That ends an
 * unfinished leave, because the server starts as a member again.
 */
extern bool ctl_configure_server(const CtlMemberSpec *spec);

/*
 * Restarts or starts a server through its systemd unit, through pg_ctlcluster, or with its last
 * options.  The unit may be "".  Returns false after an error message.
 */
extern bool ctl_restart_managed(const char *data_directory, const char *unit, int timeout_seconds);

/* ---- leftovers.c ---- */

/* Terminates the children of a dead postmaster.  Returns true if no process of a server is left. */
extern bool ctl_end_orphans(const char *data_directory);

/* Waits briefly for the logging collector, which writes the last lines after its postmaster has exited. */
extern void ctl_await_collector(const char *data_directory);

/* Calls ctl_end_orphans(), and then removes the lock files that PostgreSQL would refuse to replace. */
extern void ctl_clear_leftovers(const char *data_directory);

/* ---- test_directory.c ---- */

/* The data directory of the scratch server, in the directory of a restore test */
#define CTL_TEST_DATA "data"

/* Returns the directory of a restore test: below the chosen one, or with NULL beside the member's data. */
extern char *ctl_test_directory(const char *data_directory, const char *chosen);

/*
 * Creates or empties that directory, and locks it.  The member's data directory may be NULL.  Returns the
 * lock, or -1 with errno, which is EWOULDBLOCK if another test has it.
 */
extern int	ctl_open_test_directory(const char *path, const char *data_directory);

/* Stops the scratch server at once, and removes all files.  Returns false if any is left. */
extern bool ctl_empty_test_directory(const char *path);

/* Does the same, removes the directory, and releases its lock.  A failure is only a warning. */
extern void ctl_close_test_directory(const char *path, int lock);

/* Removes what a killed test has left on a member's machine.  Returns false if a test is running. */
extern bool ctl_clear_abandoned_test(const char *data_directory);

/* Waits for a while until no test takes any room, after the member has stopped. */
extern void ctl_await_test_end(const char *data_directory);

/* ---- unit_files.c ---- */

/* Returns the services that are enabled in a directory of units, in the format of "systemctl show". */
extern char *ctl_enabled_services(const char *directory);

/* ---- units.c ---- */

typedef enum CtlUnitKind
{
	CTL_ANY_UNIT,
	CTL_ANY_SUPERVISOR,			/* runs "pgraftctl run" */
	CTL_ENABLED_SUPERVISOR		/* does so at boot */
} CtlUnitKind;

/* Returns the output of "systemctl show", or NULL if it fails, times out or is interrupted. */
extern char *ctl_show_unit(const char *unit, const char *properties, bool of_user);

/*
 * Returns the service whose command runs this data directory, also if it is stopped.  Returns NULL if
 * systemd has loaded none.  CTL_ENABLED_SUPERVISOR also works if systemd does not answer.  `packaged` is
 * the VERSION/NAME of a Debian cluster, or NULL.
 */
extern char *ctl_configured_unit(const char *data_directory, const char *packaged, CtlUnitKind kind);

/* Does the same with the output of "systemctl show". */
extern char *ctl_unit_in(const char *properties, const char *data_directory, const char *packaged,
						 CtlUnitKind kind);

/* Returns true if this process belongs to the service, for example as its ExecStop. */
extern bool ctl_runs_in_unit(const char *unit);

/* Returns the name of a service without its suffix, as the sudo rules in deploy/systemd spell it. */
extern char *ctl_service_name(const char *unit);

/* Sets the unit of *manager from the text of /proc/PID/cgroup.  Returns false if that names no service. */
extern bool ctl_read_service(const char *control_groups, CtlManager *manager);

/*
 * Completes *manager by the service's "MainPID=" in `answer`, which is NULL if systemd does not answer.
 * Returns false if the service has not started the process.
 */
extern bool ctl_confirm_service(const char *answer, pid_t pid, pid_t parent, CtlManager *manager);

/* ---- manager.c ---- */

/*
 * Returns who runs this postmaster or supervisor.  With pid 0, who would start the server without a
 * service.
 */
extern CtlManager ctl_find_manager(const char *data_directory, pid_t pid);

/* Returns the manager for a unit that a journal has recorded, which may be "". */
extern CtlManager ctl_recorded_manager(const char *data_directory, const char *unit);

/* Returns the command with which the user would "start", "stop" or "restart" the server. */
extern char *ctl_manager_command(const CtlManager *manager, const char *data_directory, const char *action);

/*
 * Lets systemd perform that action on the manager's unit.  Returns false if that is not permitted, or
 * fails.
 */
extern bool ctl_request_job(const CtlManager *manager, const char *action, bool waits);

/* ---- service.c ---- */

/* Asks systemd to stop the unit, without waiting.  Returns false if that is not permitted, or fails. */
extern bool ctl_queue_stop(const CtlManager *manager);

/* Waits until systemd has finished stopping a service whose main process has ended. */
extern void ctl_wait_for_unit(const CtlManager *manager, pid_t ended);

/*
 * Starts Debian's service for a stopped server, and returns the unit once there is a postmaster.  Returns
 * NULL if the caller must start the server itself.  Exits at the timeout.
 */
extern char *ctl_start_in_service(const char *data_directory, int timeout_seconds);

/* Like ctl_configured_unit(), but looks up the Debian cluster if `packaged` is NULL. */
extern char *ctl_unit_of(const char *data_directory, const char *packaged, CtlUnitKind kind);

/*
 * Starts an enabled supervisor's service at the end of a command that has succeeded and leaves a server
 * running without it.  Releases the supervisor's lock for that.  Returns `code`, the command's exit code.
 */
extern int	ctl_resume_supervision(const char *directory, int timeout_seconds, int code);

/*
 * Waits until the service has no pending job, or until the timeout.  Returns false only if systemd does not
 * answer.
 */
extern bool ctl_wait_for_job(const char *unit, int timeout_seconds);

/* ---- debian.c ---- */

/* Returns the log file for a server that we start.  A Debian cluster has its own, or a link to it. */
extern const char *ctl_server_log(const char *data_directory);

/* Returns the start.conf of a Debian cluster that starts with the machine, or NULL for any other server. */
extern char *ctl_automatic_start_file(const char *data_directory);

/* Keeps a Debian cluster from starting with the machine.  Returns false after an error message. */
extern bool ctl_keep_stopped(const char *data_directory);

#define CTL_PACKAGED_TOOL "/usr/bin/pg_ctlcluster"

/* Returns true, with version and name, if the server is a cluster of Debian's postgresql-common. */
extern bool ctl_packaged_cluster(const char *data_directory, char **version, char **name);

#endif							/* PGRAFTCTL_SERVER_H */
