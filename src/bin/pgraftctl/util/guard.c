/*-------------------------------------------------------------------------
 *
 * guard.c
 *	  Runs a program that must not outlive a deadline, whatever happens to pgraftctl.
 *
 * pgraftctl can hang in a name lookup, be stopped or be killed.  So a process of its own, the guard, is the
 * program's parent.  It only reads the clock and sends signals.  It adopts orphans, so it also finds
 * descendants that have left the program's process group.
 *
 * The kernel stands in for a guard that fails.  A timer kills the guard just before the deadline, also
 * if it is stopped or the machine has just resumed.  The guard's death kills the program's process group.
 *
 * With a terminal the program stays in pgraftctl's process group.  So it can read the terminal, and job
 * control and pipelines work as without pgraftctl.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/guard.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "util/spawn.h"

#define SWEEP_MS 5

/* The memory that pgraftctl and the guard share. */
typedef struct Shared
{
	_Atomic int64 deadline;
	atomic_bool must_end;
	CtlGuardResult result;
} Shared;

static void take_signal(int signal_number, siginfo_t *info, void *context);
static void become_guard(CtlChild *child, char *const *argv, pid_t parent, int grace_ms);
static void watch_program(pid_t program, pid_t parent, timer_t timer, int grace_ms);
static void await_signal(pid_t program, pid_t parent, int64 ms);
static void set_timer(timer_t timer, int64 when);
static bool kill_group_at_exit(pid_t group);
static bool signal_descendants(pid_t group, int signal_number);
static bool is_inherited(pid_t pid);
static void kill_descendants(pid_t group);

/* SIGCHLD, and the signals that are passed on */
static const int signals[] = {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM};
static struct sigaction former[lengthof(signals)];
static Shared *shared;
static volatile pid_t guard;

/* The children from before the guard, as after "helper & exec pgraftctl".  The array ends with 0. */
static pid_t *inherited;

void
ctl_start_guard(CtlChild *child, char *const *argv, int64 deadline, int grace_ms)
{
	struct sigaction action = {.sa_sigaction = take_signal, .sa_flags = SA_SIGINFO | SA_RESTART};
	pid_t		parent = getpid();

	shared = mmap(NULL, sizeof(Shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (shared == MAP_FAILED || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
		pg_fatal("could not guard the command: %m");
	shared->deadline = deadline;
	inherited = ctl_children(parent);

	/* the handler needs the guard's pid, and what nohup ignores stays ignored */
	for (size_t i = 0; i < lengthof(signals); i++)
		sigaddset(&action.sa_mask, signals[i]);
	sigaddset(&action.sa_mask, SIGRTMIN);
	(void) sigprocmask(SIG_BLOCK, &action.sa_mask, NULL);
	for (size_t i = 0; i < lengthof(signals); i++)
		if (sigaction(signals[i], NULL, &former[i]) == 0 &&
			(former[i].sa_handler != SIG_IGN || signals[i] == SIGCHLD))
			(void) sigaction(signals[i], &action, NULL);
	guard = ctl_fork();
	if (guard == 0)
		become_guard(child, argv, parent, grace_ms);
	(void) sigprocmask(SIG_UNBLOCK, &action.sa_mask, NULL);
}

/*
 * Queues the number for the guard, negated if the terminal has sent the signal to our whole process group.
 * Only a real-time signal is not merged with one that the guard has got itself.
 */
static void
take_signal(int signal_number, siginfo_t *info, void *context)
{
	int			save_errno = errno;
	bool		typed = info->si_code == SI_KERNEL && (signal_number == SIGINT || signal_number == SIGQUIT);
	union sigval value = {.sival_int = typed ? -signal_number : signal_number};
	siginfo_t	ended = {0};

	(void) context;
	if (signal_number != SIGCHLD)
		(void) sigqueue(guard, SIGRTMIN, value);
	else if (waitid(P_PID, (id_t) guard, &ended, WEXITED | WNOHANG | WNOWAIT) == 0 && ended.si_pid != 0)
		ctl_end_requested = 1;
	errno = save_errno;
}

void
ctl_extend_guard(int64 deadline)
{
	shared->deadline = deadline;
}

CtlGuardResult
ctl_finish_guard(void)
{
	int			status = 0;

	shared->must_end = true;
	while (!ctl_end_requested)
		ctl_pause(CTL_SLICE_MS);
	for (size_t i = 0; i < lengthof(signals); i++)
		(void) sigaction(signals[i], &former[i], NULL);
	ctl_end_requested = 0;

	/* we have adopted what a killed guard has left */
	if (waitpid(guard, &status, 0) != guard || status != 0)
		kill_descendants(0);
	return shared->result;
}

/* ----------------------------------------------------------------
 * The guard
 * ----------------------------------------------------------------
 */

/* With its own name and process group, the guard is spared by "killall pgraftctl" and by job control. */
static void
become_guard(CtlChild *child, char *const *argv, pid_t parent, int grace_ms)
{
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
	bool		has_terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC) >= 0;
	timer_t		timer;

	inherited[0] = 0;
	(void) prctl(PR_SET_NAME, "pgraft guard");
	if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 || prctl(PR_SET_PDEATHSIG, SIGCHLD) != 0 ||
		timer_create(CLOCK_BOOTTIME, &event, &timer) != 0)
		pg_fatal("could not guard the command: %m");
	set_timer(timer, shared->deadline - grace_ms / 10);
	child->lifetime = has_terminal ? CTL_DIES_WITH_US : CTL_LEADS_GROUP;
	ctl_spawn(child, argv);
	if (setpgid(0, 0) != 0 || !kill_group_at_exit(child->pid))
		pg_fatal("could not guard the command: %m");
	watch_program(child->pid, parent, timer, grace_ms);
	_exit(0);
}

/* Returns when all descendants are gone.  SIGKILL comes early enough to find them before the timer fires. */
static void
watch_program(pid_t program, pid_t parent, timer_t timer, int grace_ms)
{
	int64		kill_at = 0;	/* set with SIGTERM */
	bool		runs = true;

	for (;;)
	{
		int64		deadline = shared->deadline;
		int64		last_moment = deadline - grace_ms / 2;
		int64		now = ctl_uptime_ms();
		int			status;
		pid_t		ended;

		set_timer(timer, deadline - grace_ms / 10);
		while ((ended = waitpid(-1, &status, WNOHANG)) > 0)
			if (runs && ended == program)
			{
				runs = false;
				shared->result = (CtlGuardResult) {.by_itself = kill_at == 0, .status = status};
			}
		if (ended < 0)
			return;
		if (kill_at == 0 &&
			(!runs || shared->must_end || getppid() != parent || now >= last_moment - grace_ms))
		{
			kill_at = Min(now + grace_ms, last_moment);
			(void) signal_descendants(program, SIGTERM);
		}
		else if (kill_at != 0 && now >= kill_at)
			break;
		else
			await_signal(runs ? program : 0, parent, (kill_at != 0 ? kill_at : last_moment - grace_ms) - now);
	}
	kill_descendants(program);
}

/*
 * Passes on only what pgraftctl has queued.  A signal that is sent to each process still reaches the program
 * twice, directly and through pgraftctl.  The terminal's signals reach it directly, unless it has left
 * pgraftctl's process group.
 */
static void
await_signal(pid_t program, pid_t parent, int64 ms)
{
	struct timespec wait = {.tv_nsec = Min(ms, CTL_SLICE_MS) * 1000000};
	sigset_t	all;
	siginfo_t	info;

	sigfillset(&all);
	if (sigtimedwait(&all, &info, &wait) != SIGRTMIN || info.si_code != SI_QUEUE || program == 0)
		return;
	if (info.si_value.sival_int > 0)
		(void) kill(program, info.si_value.sival_int);
	else if (getpgid(program) != getpgid(parent))
		(void) kill(getpgid(program) == program ? -program : program, -info.si_value.sival_int);
}

static void
set_timer(timer_t timer, int64 when)
{
	struct itimerspec setting = {.it_value = {.tv_sec = when / 1000, .tv_nsec = when % 1000 * 1000000}};

	(void) timer_settime(timer, TIMER_ABSTIME, &setting, NULL);
}

/* When one end of a pipe is closed, Linux signals the owner of the other end.  Only this process has them. */
static bool
kill_group_at_exit(pid_t group)
{
	int			ends[2];

	if (pipe2(ends, O_CLOEXEC) != 0)
		return false;
	for (int i = 0; i < 2; i++)
		if (fcntl(ends[i], F_SETOWN, -group) != 0 || fcntl(ends[i], F_SETSIG, SIGKILL) != 0 ||
			fcntl(ends[i], F_SETFL, O_ASYNC) != 0)
			return false;
	return true;
}

/*
 * Signals a process group, unless it is 0, and all other descendants.  Returns false if none lives that we
 * may signal.  One that we may not signal is recorded in the result.
 */
static bool
signal_descendants(pid_t group, int signal_number)
{
	bool		has_group = group != 0 && kill(-group, signal_number) == 0;
	pid_t	   *pids = ctl_all_processes();
	bool		found = false;
	CtlProcess	process;

	shared->result.survivor = 0;
	for (const pid_t *pid = pids; *pid != 0; pid++)
	{
		if (!ctl_descends_from(*pid, getpid()) || is_inherited(*pid) || !ctl_read_process(*pid, &process))
			continue;
		if (kill(*pid, has_group && getpgid(*pid) == group ? 0 : signal_number) == 0)
			found = found || process.state != 'Z';
		else if (errno == EPERM && process.state != 'Z' && signal_number == SIGKILL)
			shared->result.survivor = *pid;
	}
	pg_free(pids);
	return found;
}

static bool
is_inherited(pid_t pid)
{
	for (const pid_t *child = inherited; *child != 0; child++)
		if (pid == *child || ctl_descends_from(pid, *child))
			return true;
	return false;
}

/* A process can fork while the others are searched, so it takes two rounds to know that none is left. */
static void
kill_descendants(pid_t group)
{
	for (int quiet = 0; quiet < 2;)
	{
		quiet = signal_descendants(group, SIGKILL) ? 0 : quiet + 1;
		pg_usleep(SWEEP_MS * 1000L);
		while (waitpid(-1, NULL, WNOHANG) > 0)
			;
	}
}
