/*-------------------------------------------------------------------------
 *
 * spawn.c
 *	  Runs other programs: initdb, pg_ctl, pg_basebackup and pg_rewind.
 *
 * pgraftctl looks for programs first in its own directory, then in PATH.  It starts no
 * shell, so arguments need no quoting.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/spawn.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <ctype.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pqexpbuffer.h"

#include "server/service.h"
#include "util/spawn.h"
#include "util/trees.h"

static void start_sweeper(void);
static int	run(char *const *argv, PQExpBuffer output, bool with_errors, bool with_sweeper);

/* NULL = where this program is */
static const char *programs = NULL;

const char *ctl_argv0 = "pgraftctl";
volatile sig_atomic_t ctl_running_program = 0;

char *
ctl_find_program(const char *name)
{
	char		own[MAXPGPATH];
	char		candidate[MAXPGPATH];
	struct stat status;

	if (programs != NULL)
		return psprintf("%s/%s", programs, name);
	if (find_my_exec(ctl_argv0, own) == 0)
	{
		get_parent_directory(own);
		snprintf(candidate, sizeof(candidate), "%s/%s", own, name);
		if (stat(candidate, &status) == 0)
			return pg_strdup(candidate);
	}
	return pg_strdup(name);
}

void
ctl_use_programs(const char *directory)
{
	programs = directory;
}

/* Packagers put this program where PATH does not lead: then commands name it as we were called. */
const char *
ctl_program(void)
{
	const char *path = getenv("PATH");
	struct stat own;
	struct stat found;

	if (strchr(ctl_argv0, '/') == NULL || stat(ctl_argv0, &own) != 0)
		return "pgraftctl";
	while (path != NULL && *path != '\0')
	{
		int			length = (int) strcspn(path, ":");

		if (stat(psprintf("%.*s/pgraftctl", length, path), &found) == 0)
			return found.st_ino == own.st_ino && found.st_dev == own.st_dev ? "pgraftctl" : ctl_argv0;
		path += length + (path[length] == ':');
	}
	return ctl_argv0;
}

int
ctl_run(char *const *argv)
{
	return run(argv, NULL, true, false);
}

int
ctl_run_with_sweeper(char *const *argv)
{
	return run(argv, NULL, true, true);
}

int
ctl_run_quietly(char *const *argv)
{
	PQExpBuffer output = createPQExpBuffer();
	int			code = run(argv, output, true, false);

	if (code != 0)
		fputs(output->data, stderr);
	destroyPQExpBuffer(output);
	return code;
}

char *
ctl_capture(char *const *argv)
{
	PQExpBuffer output = createPQExpBuffer();
	char	   *text = run(argv, output, false, false) == 0 ? pg_strdup(output->data) : NULL;

	destroyPQExpBuffer(output);
	return text;
}

/*
 * With output == NULL the program writes to our own terminal.  Otherwise it reads
 * nothing, and its errors are kept, too, or lost.
 */
static int
run(char *const *argv, PQExpBuffer output, bool with_errors, bool with_sweeper)
{
	int			ends[2] = {-1, -1};
	char		buffer[4096];
	int			status;
	ssize_t		n;
	pid_t		parent = getpid();
	pid_t		child;

	fflush(NULL);
	if (output != NULL && pipe(ends) != 0)
		pg_fatal("could not create pipe: %m");
	child = fork();
	if (child < 0)
		pg_fatal("could not fork: %m");
	if (child == 0)
	{
		/*
		 * one that goes on without us would write into the next attempt's
		 * copy
		 */
		if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
			_exit(127);
		if (with_sweeper)
			start_sweeper();
		if (output != NULL)
		{
			int			nothing = open("/dev/null", O_RDWR);

			(void) dup2(nothing, STDIN_FILENO);
			(void) dup2(ends[1], STDOUT_FILENO);
			(void) dup2(with_errors ? ends[1] : nothing, STDERR_FILENO);
			close(ends[0]);
			close(ends[1]);
		}
		execvp(argv[0], argv);
		fprintf(stderr, "could not execute \"%s\": %s\n", argv[0], strerror(errno));
		_exit(127);
	}
	ctl_running_program = child;

	/* the handler may have come before it could know whom to end */
	if (ctl_end_requested)
		(void) kill(child, SIGTERM);
	if (output != NULL)
	{
		close(ends[1]);

		/* a server that pg_ctl starts has its output elsewhere, so this ends */
		while ((n = read(ends[0], buffer, sizeof(buffer))) > 0)
			appendBinaryPQExpBuffer(output, buffer, n);
		close(ends[0]);
	}
	while (waitpid(child, &status, 0) < 0)
		if (errno != EINTR)
			pg_fatal("could not wait for \"%s\": %m", argv[0]);
	ctl_running_program = 0;
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

pid_t
ctl_server_pid(const char *data_directory)
{
	char	   *path = psprintf("%s/postmaster.pid", data_directory);
	char	   *contents;
	long		pid = 0;

	if (access(path, F_OK) == 0 && ctl_read_file(path, &contents))
	{
		pid = strtol(contents, NULL, 10);
		pg_free(contents);
	}
	pg_free(path);
	return (pid_t) pid;
}

bool
ctl_server_is_running(const char *data_directory)
{
	return ctl_is_server(ctl_server_pid(data_directory), data_directory);
}

/*
 * A lock file that was left behind may name another process by now, or one that has
 * ended and was not waited for.  A postmaster works in its data directory.
 */
bool
ctl_is_server(pid_t pid, const char *data_directory)
{
	struct stat own;
	struct stat its;

	/* one of another user (EPERM) could not open the directory */
	if (pid <= 0 || kill(pid, 0) != 0)
		return false;
	if (stat(data_directory, &own) != 0)
		return true;
	if (stat(psprintf("/proc/%d/cwd", (int) pid), &its) != 0)
		return errno != ENOENT || access("/proc/self/cwd", F_OK) != 0;
	return own.st_dev == its.st_dev && own.st_ino == its.st_ino;
}

/*
 * PostgreSQL takes any process of the number in an old lock file for a server, and does not
 * start: as after the restart of a container, where the same numbers come again.  Only its
 * parents it knows better.  So the one that is no server is called a grandparent.  The lock
 * file stays: it leads to shared memory that processes of the old server may still use.
 */
void
ctl_excuse_old_lock(const char *data_directory)
{
	pid_t		pid = ctl_server_pid(data_directory);

	if (pid <= 0 || ctl_is_server(pid, data_directory))
		pid = getppid();
	(void) setenv("PG_GRANDPARENT_PID", psprintf("%d", (int) pid), 1);
}

pid_t *
ctl_children(pid_t parent)
{
	char	  **names = ctl_list_directory("/proc");
	char	  **name;
	int			n = 0;
	pid_t	   *children;

	for (name = names; *name != NULL; name++)
		n++;
	children = pg_malloc0(sizeof(pid_t) * (n + 1));
	n = 0;
	for (name = names; *name != NULL; name++)
	{
		FILE	   *file = isdigit((unsigned char) **name) ?
			fopen(psprintf("/proc/%s/stat", *name), "r") : NULL;
		char		line[512] = "";
		char	   *rest;

		if (file == NULL)
			continue;

		/* pid (name, with whatever characters) state parent */
		if (fgets(line, sizeof(line), file) != NULL && (rest = strrchr(line, ')')) != NULL &&
			strlen(rest) > 4 && (pid_t) atol(rest + 4) == parent)
			children[n++] = (pid_t) atol(*name);
		fclose(file);
	}
	ctl_free_list(names);
	return children;
}

int
ctl_stop_server(const char *data_directory)
{
	char	   *argv[] = {
		ctl_find_program("pg_ctl"), "stop", "-w",
		"-s", "-m", "fast",
		"-D", unconstify(char *, data_directory), NULL
	};
	pid_t		postmaster = ctl_server_pid(data_directory);
	char	   *unit = ctl_unit_led_by(postmaster);

	if (ctl_run_quietly(argv) == 0)
	{
		if (unit != NULL)
			ctl_wait_for_unit(unit, postmaster);
		return CTL_OK;
	}
	pg_log_error("could not stop the server in \"%s\"", data_directory);
	return CTL_FAILED;
}

/* Starts a process that kills all children of this one when this one ends. */
static void
start_sweeper(void)
{
	pid_t		watched = getpid();
	sigset_t	all;
	int			received;

	if (setpgid(0, 0) != 0 || fork() != 0)
		return;
	sigfillset(&all);
	(void) sigprocmask(SIG_BLOCK, &all, NULL);
	(void) prctl(PR_SET_PDEATHSIG, SIGTERM);
	while (getppid() == watched)
		(void) sigwait(&all, &received);
	(void) kill(-watched, SIGKILL);
	_exit(0);
}
