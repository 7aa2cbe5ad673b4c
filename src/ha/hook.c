/*-------------------------------------------------------------------------
 *
 * hook.c
 *	  Runs the shell command of pgraft.on_role_change when the role of this server changes.
 *
 * Called by "pgraft ha" alone.  The command is run for four roles: primary (the server
 * accepts writes), standby (it streams from a primary), demoting (it was the primary, is
 * fenced, and restarts as a standby) and rewind (it needs "pgraftctl rejoin").
 * Intermediate roles are not reported.  One command runs at a time.  If the role changes
 * several times meanwhile, only the newest is reported, and only if it differs from the
 * last one reported since the machine or the container has booted.
 *
 * "pgraft ha" never waits for a command, and a command may outlive it: one is started just
 * before a demotion, which ends the worker, and a killed postmaster must not end it either.
 * So each command has a keeper, a process in its own session that kills the command at its
 * deadline and records how it ended.  Neither process keeps the server's shared memory,
 * sockets or any other descriptor except the log.  So a server can be restarted while a
 * command of its predecessor still runs.
 *
 * The file role_change in the consensus directory is locked (flock) while a keeper lives.
 * It has the role that was last reported, in one line of fixed length:
 *
 *		pgraft-role 1 role <name> epoch <n> state <state> value <n> ms <n> boot <n>
 *
 *	begun		the command was started; without a lock: its keeper was killed
 *	exit		it ended, value is its exit code (128 + signal as in a shell)
 *	killed		it was killed at its deadline
 *	logged		its end was logged, or there was no command to run
 *
 * The file is written in place and not flushed.  After a power loss, the worst outcome is
 * that a role is reported twice.
 *
 * The command's environment is built here and not inherited, since the server's may contain
 * passwords.  It has the server's PATH, HOME, USER, LOGNAME, LANG, LC_ALL, TZ and TMPDIR,
 * and also PGDATA and these:
 *
 *		PGRAFT_ROLE, PGRAFT_OLD_ROLE	the latter empty on the first run
 *		PGRAFT_EPOCH					of the cluster document
 *		PGRAFT_NODE_ID, PGRAFT_NAME		of this member
 *		PGRAFT_PRIMARY_HOST, PGRAFT_PRIMARY_PORT	empty when there is none now
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/hook.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "storage/pg_shmem.h"
#include "utils/ps_status.h"

#include "pgraft/descriptors.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/state_file.h"
#include "pgraft/state_machine.h"

#include "internal.h"

#define RECORD_SIZE 128			/* of the file, newline included */
#define ENVIRONMENT_MAX 32
#define LOCK_FD 3				/* the keeper's, the only one besides 0 to 2 */
#define TRY_AGAIN_MS 1000		/* after a file that cannot be used, a failed
								 * fork */
#define START_TIME_FIELD 22		/* in /proc/PID/stat */
#define NOT_STARTED 126			/* exit code, as that of a shell */

typedef enum HookRole
{
	HOOK_NONE = 0,				/* nothing to report */
	HOOK_PRIMARY,
	HOOK_STANDBY,
	HOOK_DEMOTING,
	HOOK_REWIND
} HookRole;

typedef enum HookState
{
	STATE_LOGGED = 0,
	STATE_BEGUN,
	STATE_EXIT,
	STATE_KILLED
} HookState;

typedef struct HookRecord
{
	int			role;			/* HookRole */
	uint64		epoch;
	int			state;			/* HookState */
	int			value;
	int			ms;
	uint32		boot;			/* 0 in files of releases before 1.4 */
} HookRecord;

static HookRole role_to_notify(const PgraftHaLocal *local, const PgraftHaDocument *document);
static bool is_due(HookRole role);
static uint32 current_boot(void);
static int	open_record(HookRecord *record);
static void read_record(int fd, HookRecord *record);
static bool write_record(int fd, const HookRecord *record);
static void log_end(const HookRecord *record);
static bool start_command(int fd, HookRole old_role, HookRecord *record,
						  const PgraftHaDocument *document);
static void fill_environment(char **environment, HookRole old_role, const HookRecord *record,
							 const PgraftHaDocument *document);
static void run_keeper(int fd, HookRecord record, char *const *environment)
			pg_attribute_noreturn();
static void run_command(char *const *environment) pg_attribute_noreturn();
static int64 monotonic_ms(void);
static void wake_up(int signal_number);

static const char *const role_names[] = {"none", "primary", "standby", "demoting", "rewind"};
static const char *const state_names[] = {"logged", "begun", "exit", "killed"};

/* The last contents of the file.  A new process reads the file before it relies on this. */
static HookRecord last_record;
static bool must_poll = true;
static pid_t last_keeper = 0;	/* a child of this process; 0 = it is reaped */
static raft_time failed_at = 0;

void
pgraft_ha_notify_role_change(const PgraftHaLocal *local, const PgraftHaDocument *document)
{
	HookRole	role = role_to_notify(local, document);
	int			fd;

	if (last_keeper != 0 && waitpid(last_keeper, NULL, WNOHANG) != 0)
		last_keeper = 0;
	if (!must_poll && !is_due(role))
		return;
	if (failed_at != 0 && pgraft_monotonic_ms() - failed_at < TRY_AGAIN_MS)
		return;
	fd = open_record(&last_record);
	if (fd < 0)
		return;
	must_poll = false;
	if (last_record.state != STATE_LOGGED)
	{
		log_end(&last_record);
		last_record.state = STATE_LOGGED;
		(void) write_record(fd, &last_record);
	}
	if (is_due(role))
	{
		HookRole	old_role = (int) role != last_record.role ? (HookRole) last_record.role : HOOK_NONE;
		HookRecord	record = {role, document->epoch, STATE_LOGGED, 0, 0, current_boot()};

		if (start_command(fd, old_role, &record, document))
		{
			last_record = record;
			must_poll = record.state == STATE_BEGUN;
			failed_at = 0;
		}
		else
			failed_at = pgraft_monotonic_ms();
	}
	close(fd);
}

/* Returns the role to report to the command, or HOOK_NONE for an intermediate role. */
static HookRole
role_to_notify(const PgraftHaLocal *local, const PgraftHaDocument *document)
{
	switch (local->role)
	{
		case PGRAFT_HA_ROLE_PRIMARY:
			/* a virtual IP must leave a primary that may have been replaced */
			return pgraft_ha_admit(NULL) == PGRAFT_ADMIT_DISMISS ? HOOK_DEMOTING : HOOK_PRIMARY;
		case PGRAFT_HA_ROLE_DEMOTING:
			return HOOK_DEMOTING;
		case PGRAFT_HA_ROLE_REWIND:
			return HOOK_REWIND;
		case PGRAFT_HA_ROLE_STANDBY:
			/* there is no standby before the first primary */
			return pgraft_ha_root_member(document) != 0 ? HOOK_STANDBY : HOOK_NONE;
		default:
			return HOOK_NONE;
	}
}

/* Returns whether a role must be reported.  What a command has set up may not have survived a boot. */
static bool
is_due(HookRole role)
{
	return role != HOOK_NONE && ((int) role != last_record.role || last_record.boot != current_boot());
}

/* Returns a number other than 0 that identifies this boot of the machine, and of its container. */
static uint32
current_boot(void)
{
	static uint32 boot = 0;

	if (boot == 0)
	{
		PgraftError ignored;
		const char *kernel = pgraft_read_state_file("/proc/sys/kernel/random/boot_id", &ignored);
		const char *init = pgraft_read_state_file("/proc/1/stat", &ignored);
		const char *start_time = init != NULL ? strrchr(init, ')') : NULL;
		const char *text;

		for (int field = 2; field < START_TIME_FIELD && start_time != NULL; field++)
			start_time = strchr(start_time + 1, ' ');
		text = psprintf("%s %llu", kernel != NULL ? kernel : "", start_time != NULL ? strtoull(start_time, NULL, 10) : 0);
		boot = hash_bytes((const unsigned char *) text, (int) strlen(text)) | 1;
	}
	return boot;
}

/* ----------------------------------------------------------------
 * The file
 * ----------------------------------------------------------------
 */

/*
 * Opens, locks and reads the file, and returns its descriptor.  Returns -1 while a command
 * runs, or if the file cannot be opened.
 */
static int
open_record(HookRecord *record)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_ROLE_CHANGE);
	int			fd = open(path, O_CREAT | O_RDWR | O_CLOEXEC, pg_file_create_mode);

	if (fd < 0)
	{
		failed_at = pgraft_monotonic_ms();

		/* a server that waits to be added has no such directory yet */
		if (errno != ENOENT)
			ereport(LOG,
					(errcode_for_file_access(),
					 errmsg("could not open file \"%s\": %m", path)));
	}
	else if (flock(fd, LOCK_EX | LOCK_NB) != 0)
	{
		close(fd);
		fd = -1;
	}
	else
		read_record(fd, record);
	pfree(path);
	return fd;
}

/* Parses the file.  Invalid contents mean that no role was reported yet. */
static void
read_record(int fd, HookRecord *record)
{
	char		line[RECORD_SIZE + 1];
	char		role[16];
	char		state[16];
	unsigned long epoch;
	ssize_t		n = pread(fd, line, RECORD_SIZE, 0);
	size_t		i;

	memset(record, 0, sizeof(*record));
	line[n > 0 ? n : 0] = '\0';
	if (sscanf(line, "pgraft-role 1 role %15s epoch %lu state %15s value %d ms %d boot %u",
			   role, &epoch, state, &record->value, &record->ms, &record->boot) < 5)
		return;
	record->epoch = epoch;
	for (i = 0; i < lengthof(role_names); i++)
		if (strcmp(role, role_names[i]) == 0)
			record->role = (int) i;
	for (i = 0; i < lengthof(state_names); i++)
		if (strcmp(state, state_names[i]) == 0)
			record->state = (int) i;
}

/*
 * Overwrites the file, and returns whether that succeeded.  The keeper calls this too, so
 * it must neither allocate nor log.
 */
static bool
write_record(int fd, const HookRecord *record)
{
	char		line[RECORD_SIZE + 1];
	int			n;

	n = snprintf(line, sizeof(line), "pgraft-role 1 role %s epoch %lu state %s value %d ms %d boot %u",
				 role_names[record->role], (unsigned long) record->epoch,
				 state_names[record->state], record->value, record->ms, record->boot);
	memset(line + n, ' ', RECORD_SIZE - n);
	line[RECORD_SIZE - 1] = '\n';
	return pwrite(fd, line, RECORD_SIZE, 0) == RECORD_SIZE;
}

/* Logs how the last command ended. */
static void
log_end(const HookRecord *record)
{
	const char *role = role_names[record->role];

	if (record->state == STATE_BEGUN)
		ereport(LOG,
				(errmsg("outcome of the \"pgraft.on_role_change\" command for role %s is unknown", role),
				 errdetail("The process that waited for the command was killed.")));
	else if (record->state == STATE_KILLED)
		ereport(LOG,
				(errmsg("\"pgraft.on_role_change\" command for role %s was killed after %d ms",
						role, record->ms),
				 errhint("Its time is limited by \"pgraft.on_role_change_timeout\".")));
	else if (record->value != 0)
		ereport(LOG,
				(errmsg("\"pgraft.on_role_change\" command for role %s failed with exit code %d after %d ms",
						role, record->value, record->ms)));
	else
		ereport(LOG,
				(errmsg("\"pgraft.on_role_change\" command for role %s succeeded after %d ms",
						role, record->ms)));
}

/* ----------------------------------------------------------------
 * The command
 * ----------------------------------------------------------------
 */

/*
 * Records the new role, and forks a keeper that inherits the lock and runs the command.
 * Without a command it only records the role.  Returns false on failure.
 */
static bool
start_command(int fd, HookRole old_role, HookRecord *record, const PgraftHaDocument *document)
{
	char	   *environment[ENVIRONMENT_MAX];
	sigset_t	all;
	sigset_t	before;
	pid_t		keeper;

	if (pgraft_on_role_change[0] == '\0')
		return write_record(fd, record);
	record->state = STATE_BEGUN;
	if (!write_record(fd, record))
	{
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", "role_change")));
		return false;
	}
	fill_environment(environment, old_role, record, document);
	ereport(LOG,
			(errmsg("pgraft runs the \"pgraft.on_role_change\" command: role %s, previously %s, epoch %llu",
					role_names[record->role], role_names[old_role],
					(unsigned long long) record->epoch)));

	/*
	 * a handler of ours must not run in the child: it would touch shared
	 * memory
	 */
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before);
	keeper = fork();
	if (keeper == 0)
		run_keeper(fd, *record, environment);
	sigprocmask(SIG_SETMASK, &before, NULL);
	if (keeper < 0)
	{
		ereport(LOG,
				(errmsg("could not fork for the \"pgraft.on_role_change\" command: %m")));
		record->role = old_role;
		record->state = STATE_LOGGED;
		(void) write_record(fd, record);
		return false;
	}

	/* the previous one has released the lock, so it is exiting */
	if (last_keeper != 0)
		(void) waitpid(last_keeper, NULL, 0);
	last_keeper = keeper;
	return true;
}

/* Builds the command's environment, terminated by NULL. */
static void
fill_environment(char **environment, HookRole old_role, const HookRecord *record,
				 const PgraftHaDocument *document)
{
	static const char *const kept[] = {
		"PATH", "HOME", "USER", "LOGNAME", "LANG", "LC_ALL", "TZ", "TMPDIR"
	};
	const PgraftHaMember *primary = NULL;
	char		name[RAFT_NAME_SIZE];
	size_t		i;
	int			n = 0;

	for (i = 0; i < lengthof(kept); i++)
		if (getenv(kept[i]) != NULL)
			environment[n++] = psprintf("%s=%s", kept[i], getenv(kept[i]));

	/* until another primary is chosen, the document still names this server */
	if (document->primary != (uint32) pgraft_node_id || record->role == HOOK_PRIMARY)
		primary = pgraft_ha_find_member(unconstify(PgraftHaDocument *, document), document->primary);
	pgraft_own_name(name);
	environment[n++] = psprintf("PGDATA=%s", DataDir);
	environment[n++] = psprintf("PGRAFT_ROLE=%s", role_names[record->role]);
	environment[n++] = psprintf("PGRAFT_OLD_ROLE=%s",
								old_role != HOOK_NONE ? role_names[old_role] : "");
	environment[n++] = psprintf("PGRAFT_EPOCH=%llu", (unsigned long long) record->epoch);
	environment[n++] = psprintf("PGRAFT_NODE_ID=%d", pgraft_node_id);
	environment[n++] = psprintf("PGRAFT_NAME=%s", name);
	environment[n++] = psprintf("PGRAFT_PRIMARY_HOST=%s", primary != NULL ? primary->host : "");
	environment[n++] = primary != NULL ? psprintf("PGRAFT_PRIMARY_PORT=%u", primary->port) :
		pstrdup("PGRAFT_PRIMARY_PORT=");
	environment[n] = NULL;
}

/*
 * Main function of the keeper: runs the command, kills it at its deadline, and records the
 * result.  The keeper was forked from a server process, and must touch none of its state.
 * All signals are blocked on entry.
 */
static void
run_keeper(int fd, HookRecord record, char *const *environment)
{
	struct rlimit no_core = {0, 0};
	int64		begun = monotonic_ms();
	bool		killed = false;
	sigset_t	child_ended;
	pid_t		command;
	int			status = NOT_STARTED << 8;
	int			i;

	(void) setsid();
	(void) PGSharedMemoryDetach();
	pgraft_kv_history_detach();
	pgraft_detach_messages();
	(void) setrlimit(RLIMIT_CORE, &no_core);
	for (i = 1; i < NSIG; i++)
		(void) signal(i, SIG_DFL);
	(void) signal(SIGCHLD, wake_up);	/* not ignored, so that it stays
										 * pending */
	sigemptyset(&child_ended);
	sigaddset(&child_ended, SIGCHLD);
	sigprocmask(SIG_SETMASK, &child_ended, NULL);
	if (fd != LOCK_FD)
		(void) dup2(fd, LOCK_FD);
	pgraft_close_descriptors(LOCK_FD + 1);
	set_ps_display("keeps on_role_change");

	command = fork();
	if (command == 0)
		run_command(environment);
	while (command > 0 && waitpid(command, &status, WNOHANG) == 0)
	{
		int64		left = begun + pgraft_on_role_change_timeout - monotonic_ms();
		struct timespec pause;

		if (left <= 0)
		{
			killed = true;
			(void) kill(-command, SIGKILL);
			(void) kill(command, SIGKILL);
			left = 10;
		}
		pause.tv_sec = left / 1000;
		pause.tv_nsec = (left % 1000) * 1000000;
		(void) sigtimedwait(&child_ended, NULL, &pause);
	}
	record.state = killed ? STATE_KILLED : STATE_EXIT;
	record.value = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
	record.ms = (int) Min(monotonic_ms() - begun, PG_INT32_MAX);
	(void) write_record(LOCK_FD, &record);
	_exit(0);
}

/* Executes the command in a shell, with its output going to the server log. */
static void
run_command(char *const *environment)
{
	sigset_t	none;
	int			nothing = open("/dev/null", O_RDONLY);

	/* a group of its own, which the keeper can kill */
	(void) setsid();
	if (nothing >= 0)
		(void) dup2(nothing, STDIN_FILENO);
	(void) dup2(STDERR_FILENO, STDOUT_FILENO);
	pgraft_close_descriptors(STDERR_FILENO + 1);
	(void) signal(SIGCHLD, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	execle("/bin/sh", "sh", "-c", pgraft_on_role_change, (char *) NULL, environment);
	_exit(NOT_STARTED);
}

static int64
monotonic_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64) now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Handles SIGCHLD in the keeper by doing nothing. */
static void
wake_up(int signal_number)
{
	(void) signal_number;
}
