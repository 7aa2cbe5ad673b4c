/*-------------------------------------------------------------------------
 *
 * spawn.c
 *	  Starts other programs, watches them and ends them.
 *
 * This is the only file of pgraftctl that forks.  It looks for programs first in pgraftctl's
 * own directory, then in PATH.  It starts no shell, so arguments need no quoting.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/spawn.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pgraft/descriptors.h"
#include "pgraft/net.h"

#include "util/spawn.h"

#define CONNECT_TIMEOUT "30"
#define LONGEST_NAP_MS 20
#define MIN_QUERY_SECONDS 5		/* a busy machine must not look like a hang */
#define MAX_QUERY_SECONDS 25	/* systemctl gives up by itself then */
#define MIN_STEP_SECONDS 20
#define GRACE_MS 5000			/* between a signal and SIGKILL */

static void skip_exit_handlers(void);
static void set_up_child(const CtlChild *child, pid_t parent, int pipe_end);
static bool fork_child(CtlChild *child);
static void execute(const CtlChild *child, char *const *argv);
static bool tie_to_parent(CtlLifetime lifetime, pid_t parent);
static void start_sweeper(void);
static bool redirect(const CtlChild *child, int pipe_end);
static bool read_output(CtlChild *child);
static bool reap(CtlChild *child);
static void pass_in_service(CtlChild *child, const char *keyword, const char *value);

/* NULL = where this program is */
static const char *programs = NULL;

static int	user_seconds = 60;

const char *ctl_argv0 = "pgraftctl";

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

void
ctl_pass_variable(CtlChild *child, const char *name, const char *value)
{
	child->variables = pg_realloc(child->variables, sizeof(char *) * (child->n_variables + 1));
	child->variables[child->n_variables++] = psprintf("%s=%s", name, value);
}

/* Everybody can read the arguments of a program, and only its user the environment and the open files. */
char *
ctl_pass_connection(CtlChild *child, const char *conninfo)
{
	char	   *complete = ctl_complete_conninfo(conninfo);
	PQconninfoOption *options = PQconninfoParse(complete, NULL);
	const char *host = ctl_option_of(complete, "host");
	const char *port = ctl_option_of(complete, "port");
	char		address[PGRAFT_NUMERIC_ADDRESS_SIZE];

	/* each connection of the child would wait for a silent address */
	if (host != NULL && ctl_option_of(complete, "hostaddr") == NULL &&
		pgraft_find_address(host, port != NULL ? (unsigned int) ctl_number_of(port) : DEF_PGPORT, address))
		complete = ctl_with_option(complete, "hostaddr", address);

	/* a child does not retry, so it waits longer for a busy server */
	if (ctl_option_of(conninfo, "connect_timeout") == NULL && options != NULL)
		complete = ctl_with_option(complete, "connect_timeout", CONNECT_TIMEOUT);
	for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL; option++)
	{
		if (option->val == NULL || option->dispchar[0] != '*')
			continue;
		if (strcmp(option->keyword, "password") == 0)
			ctl_pass_variable(child, "PGPASSWORD", option->val);
		else
			pass_in_service(child, option->keyword, option->val);
		complete = ctl_without_option(complete, option->keyword);
	}
	PQconninfoFree(options);
	return child->service_file > 0 ? ctl_without_option(complete, "service") : complete;
}

/* libpq has no variable for secrets such as sslpassword.  This service file is in memory only. */
static void
pass_in_service(CtlChild *child, const char *keyword, const char *value)
{
	char	   *line = psprintf("%s%s=%s\n", child->service_file > 0 ? "" : "[pgraftctl]\n", keyword, value);

	if (strchr(value, '\n') != NULL ||
		(value[0] != '\0' && isspace((unsigned char) value[strlen(value) - 1])))
	{
		pg_log_warning("\"%s\" is not passed to other programs, because it has a line break or ends with a space", keyword);
		return;
	}
	if (child->service_file <= 0)
	{
		child->service_file = memfd_create("service", MFD_CLOEXEC);
		ctl_pass_variable(child, "PGSERVICEFILE", psprintf("/proc/self/fd/%d", child->service_file));
		ctl_pass_variable(child, "PGSERVICE", "pgraftctl");
	}
	if (write(child->service_file, line, strlen(line)) != (ssize_t) strlen(line))
		pg_fatal("could not pass \"%s\" to another program: %m", keyword);
}

void
ctl_set_child_limits(int timeout_seconds)
{
	user_seconds = timeout_seconds;
}

int
ctl_limit_seconds(CtlLimit limit)
{
	if (limit == CTL_QUERY)
		return Min(Max(user_seconds, MIN_QUERY_SECONDS), MAX_QUERY_SECONDS);
	return limit == CTL_STEP ? Max(user_seconds, MIN_STEP_SECONDS) : 0;
}

/* A handler of ours must not swallow a signal for the child. */
pid_t
ctl_fork(void)
{
	sigset_t	all;
	sigset_t	before;
	pid_t		pid;

	fflush(NULL);
	sigfillset(&all);
	(void) sigprocmask(SIG_BLOCK, &all, &before);
	pid = fork();
	if (pid < 0)
		pg_fatal("could not fork: %m");
	if (pid > 0)
		(void) sigprocmask(SIG_SETMASK, &before, NULL);
	return pid;
}

void
ctl_spawn(CtlChild *child, char *const *argv)
{
	if (fork_child(child))
		execute(child, argv);
	if (child->service_file > 0)
		close(child->service_file);
	child->service_file = 0;
	child->program = argv[0];
}

/* Creates the child's process, with its lifetime and output.  Returns true in that process. */
static bool
fork_child(CtlChild *child)
{
	int			ends[2] = {-1, -1};
	pid_t		parent = getpid();

	if ((child->output == CTL_OUTPUT_KEPT || child->output == CTL_OUTPUT_ANSWER) &&
		(pipe2(ends, O_CLOEXEC) != 0 || fcntl(ends[0], F_SETFL, O_NONBLOCK) != 0))
		pg_fatal("could not create pipe: %m");
	child->pid = ctl_fork();
	child->has_exited = false;
	child->pipe = ends[0];
	if (child->pid == 0)
		set_up_child(child, parent, ends[1]);
	else if (child->pipe >= 0)
	{
		close(ends[1]);
		initPQExpBuffer(&child->text);
	}
	return child->pid == 0;
}

void
ctl_spawn_function(CtlChild *child, int (*function) (void *), void *argument)
{
	int			code;

	if (!fork_child(child))
		return;
	pgraft_close_descriptors(STDERR_FILENO + 1);
	ctl_end_on_signals();
	(void) atexit(skip_exit_handlers);
	code = function(argument);
	ctl_end_error();
	fflush(NULL);
	_exit(code);
}

/* Ends a child that has called exit().  The other handlers would close its parent's connections. */
static void
skip_exit_handlers(void)
{
	ctl_end_error();
	fflush(NULL);
	_exit(CTL_FAILED);
}

/* Resets the signals of a new process, and applies its lifetime and output.  Exits if that fails. */
static void
set_up_child(const CtlChild *child, pid_t parent, int pipe_end)
{
	struct sigaction action;
	sigset_t	none;

	for (int i = 1; i < NSIG; i++)
		if (sigaction(i, NULL, &action) == 0 && action.sa_handler != SIG_IGN)
			(void) signal(i, SIG_DFL);
	sigemptyset(&none);
	(void) sigprocmask(SIG_SETMASK, &none, NULL);
	if (!tie_to_parent(child->lifetime, parent) || !redirect(child, pipe_end))
		_exit(CTL_NOT_EXECUTED);
}

/* Replaces the child's process by the program. */
static void
execute(const CtlChild *child, char *const *argv)
{
	if (child->service_file > 0)
		(void) fcntl(child->service_file, F_SETFD, 0);
	ctl_restore_environment(child->environment);
	for (int i = 0; i < child->n_variables; i++)
		(void) putenv(child->variables[i]);
	execvp(argv[0], argv);

	/* what goes into the pipe becomes part of the parent's message */
	fprintf(stderr, "%scould not execute \"%s\": %s\n", child->pipe < 0 ? "pgraftctl: error: " : "", argv[0],
			strerror(errno));
	_exit(CTL_NOT_EXECUTED);
}

static bool
tie_to_parent(CtlLifetime lifetime, pid_t parent)
{
	if (lifetime == CTL_OUTLIVES_US)
		return true;
	if (lifetime == CTL_DETACHED)
		return setsid() >= 0;
	if (prctl(PR_SET_PDEATHSIG, lifetime == CTL_STOPS_WITH_US ? SIGINT : SIGKILL) != 0 || getppid() != parent)
		return false;
	if (lifetime == CTL_TREE_DIES_WITH_US)
		start_sweeper();
	return lifetime != CTL_LEADS_GROUP || setpgid(0, 0) == 0;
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

/* Only a program that shares our output and ends with us may read our input. */
static bool
redirect(const CtlChild *child, int pipe_end)
{
	int			nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
	int			output = pipe_end;

	if (child->output == CTL_OUTPUT_OURS)
		return child->lifetime != CTL_OUTLIVES_US || nothing < 0 || dup2(nothing, STDIN_FILENO) >= 0;
	if (child->output == CTL_OUTPUT_LOGGED)
		output = child->log_file == NULL ? STDERR_FILENO :
			open(child->log_file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (nothing < 0 || output < 0)
	{
		pg_log_error("could not open file \"%s\": %m", output < 0 ? child->log_file : "/dev/null");
		return false;
	}
	return dup2(nothing, STDIN_FILENO) >= 0 && dup2(output, STDOUT_FILENO) >= 0 &&
		dup2(child->output == CTL_OUTPUT_ANSWER ? nothing : output, STDERR_FILENO) >= 0;
}

/* The end of the output proves nothing: the child can close it, or leave it to a process that stays. */
bool
ctl_await_child(CtlChild *child, int ms)
{
	int64		end = ctl_now_ms() + ms;
	int			nap = 1;

	while (!reap(child))
	{
		struct pollfd output = {.fd = child->pipe, .events = POLLIN};
		int64		left = end - ctl_now_ms();

		if (poll(&output, 1, (int) Max(Min(left, nap), 0)) > 0)
		{
			(void) read_output(child);
			nap = 1;
		}
		else
			nap = Min(nap + 1, LONGEST_NAP_MS);
		if (left <= 0)
			return false;
	}
	return true;
}

/* Reads as much as a pipe holds.  Returns false if nothing was there. */
static bool
read_output(CtlChild *child)
{
	char		buffer[65536];
	ssize_t		n = child->pipe >= 0 ? read(child->pipe, buffer, sizeof(buffer)) : -1;

	if (n > 0)
		appendBinaryPQExpBuffer(&child->text, buffer, (size_t) n);
	else if (n == 0)
	{
		close(child->pipe);
		child->pipe = -1;
	}
	return n > 0;
}

static bool
reap(CtlChild *child)
{
	int			status = 0;
	pid_t		found;

	if (child->has_exited)
		return true;
	found = waitpid(child->pid, &status, WNOHANG);
	if (found == 0)
		return false;
	child->has_exited = true;
	child->code = found > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
	while (read_output(child))
		;
	if (child->pipe >= 0)
		close(child->pipe);
	child->pipe = -1;
	return true;
}

void
ctl_note_exit(CtlChild *child, pid_t pid, int status)
{
	if (pid != child->pid || child->has_exited)
		return;
	child->has_exited = true;
	child->code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

int
ctl_wait_for_child(CtlChild *child)
{
	int			seconds = child->seconds > 0 ? child->seconds : ctl_limit_seconds(child->limit);
	int64		end = ctl_now_ms() + seconds * INT64CONST(1000);

	child->timed_out = false;
	while (!ctl_end_requested && !child->timed_out)
	{
		if (ctl_await_child(child, CTL_SLICE_MS))
			return child->code;
		child->timed_out = seconds > 0 && ctl_now_ms() >= end;
	}
	if (child->timed_out)
		pg_log_warning("\"%s\" has not finished within %d s", child->program, seconds);

	/* "postgres -C" blocks signals while it reads its files */
	return ctl_end_child(child, child->limit == CTL_QUERY ? SIGKILL : SIGTERM);
}

int
ctl_end_child(CtlChild *child, int signal_number)
{
	if (!reap(child))
		(void) kill(child->pid, signal_number);

	while (!ctl_await_child(child, GRACE_MS))
	{
		/* not even SIGKILL ends a read from a disk that hangs */
		if (child->limit == CTL_QUERY && signal_number == SIGKILL)
			return child->code = -1;

		/* a server's shutdown takes as long as its checkpoint */
		if (child->environment != CTL_SERVER_ENVIRONMENT || child->limit != CTL_LONG_WORK)
			(void) kill(child->pid, SIGKILL);
	}
	return child->code;
}

int
ctl_run_child(CtlChild *child, char *const *argv)
{
	ctl_spawn(child, argv);
	return ctl_wait_for_child(child);
}

int
ctl_run(char *const *argv, CtlLimit limit)
{
	CtlChild	child = {.output = CTL_OUTPUT_OURS, .limit = limit};

	return ctl_run_child(&child, argv);
}

int
ctl_run_quietly(char *const *argv, CtlLimit limit)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = limit};

	if (ctl_run_child(&child, argv) != 0)
		fputs(child.text.data, stderr);
	termPQExpBuffer(&child.text);
	return child.code;
}

char *
ctl_capture(char *const *argv)
{
	CtlChild	child = {.output = CTL_OUTPUT_ANSWER};
	char	   *text = ctl_run_child(&child, argv) == 0 ? pg_strdup(child.text.data) : NULL;

	termPQExpBuffer(&child.text);
	return text;
}

void
ctl_exec(char *const *argv)
{
	int			save_errno;

	fflush(NULL);
	ctl_restore_environment(CTL_USER_ENVIRONMENT);
	execv(argv[0], argv);
	save_errno = errno;
	ctl_set_environment_aside();
	errno = save_errno;
}

char	  **
ctl_more_arguments(char *const *argv, char *const *more)
{
	size_t		n = 0;
	size_t		m = 0;
	char	  **all;

	while (argv[n] != NULL)
		n++;
	while (more[m] != NULL)
		m++;
	all = pg_malloc(sizeof(char *) * (n + m + 1));
	memcpy(all, argv, sizeof(char *) * n);
	memcpy(all + n, more, sizeof(char *) * (m + 1));
	return all;
}

void
ctl_become_postgres(void)
{
	const struct passwd *user = getpwnam("postgres");
	pid_t		parent = getppid();

	if (user == NULL || setenv("HOME", user->pw_dir, 1) != 0 ||
		setenv(CTL_HINT_PREFIX_VARIABLE, "sudo -u postgres ", 1) != 0 || initgroups("postgres", user->pw_gid) != 0 ||
		setgid(user->pw_gid) != 0 || setuid(user->pw_uid) != 0)
		pg_fatal("could not switch to the user \"postgres\": %m");

	/* setuid() has cleared this signal */
	ctl_exit_unless(prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == parent);
}
