/*-------------------------------------------------------------------------
 *
 * replay.c
 *	  Controls how the startup process replays WAL, and whether it reads the archive.
 *
 * The replay of a standby may lag for legitimate reasons: long queries run on it, it is
 * delayed or paused, or an archive answers slowly.  None of them matters once it is to
 * become the primary.  PostgreSQL's promotion ends a delay and a pause by itself, but waits
 * for queries and for the archive.  Queries also give way if commits need this standby
 * (src/policy/role_replay.c).
 *
 * Conflicts with queries.  How long replay waits for a query is in two variables, which the
 * startup process rereads whenever it wakes up.  pgraft installs a signal handler in that
 * process that sets both to zero while replay hurries.  The handler is
 * installed where recovery begins: PostgreSQL calls a function of each WAL resource manager
 * there, and RM_XLOG has none of its own.  SIGWINCH is ignored by every process that does
 * not expect it.
 *
 * A session that waits for its client does not notice that its query was cancelled.  A dump
 * whose reader has stopped would hold up replay forever.  So while replay stands still, the
 * sessions in its way are ended as an administrator would do it, which they notice.  A
 * session in a long call that does not check for interrupts ignores even that.  Then this
 * server's recovery has to be restarted, because the postmaster ends all processes for
 * that.
 *
 * The archive.  restore_command is wrapped in a shell command that first tests for the file
 * "pgraft.archive_closed" in the data directory: while that is there, the archive has
 * nothing.  Nor does it have a timeline history file that start.c has set aside.  A command
 * that is already running is killed, and the shell around it says that the file was not
 * found.  While the archive is open, the shell passes on the command's exit code.  So a
 * command that a signal ended, or that cannot be executed, ends the server and not the
 * recovery.  SHOW still returns what the administrator wrote.
 *
 * The archive is closed at the start of a server that has been a member before, and
 * from each seal on.  It is opened when the primary no longer has the WAL that this
 * server needs, and before there is a primary.  Two things follow: an archive that does not
 * answer holds up no start and no failover, and a standby that was away does not read
 * there what a lost primary wrote and nobody else has.
 *
 * Before a promotion that accepts loss, the file has one line with the name of a history file.  The archive
 * then has everything else, so recovery finds no later timeline.  Any failure counts as a missing file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/replay.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/rmgr.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "common/file_perm.h"
#include "libpq/pqsignal.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "storage/standby.h"
#include "utils/backend_status.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"
#include "pgraft/request.h"
#include "pgraft/setting_entries.h"
#include "pgraft/shmem.h"

#define CLOSED_FILE "pgraft.archive_closed"
#define COMMAND_BEGIN ": pgraft; { [ ! -e " CLOSED_FILE " ] || " \
	"{ read -r h <" CLOSED_FILE " && [ \"$h\" != \"%f\" ]; }; } && " \
	"[ ! -e \"pg_wal/%f" PGRAFT_HA_FORKED "\" ] || exit 1; (\n"
#define COMMAND_END "\n) || { s=$?; [ ! -e " CLOSED_FILE " ] || s=1; exit $s; }"
#define MAX_PROCESSES 65536
#define STALLED_MS 500			/* without any replay, before sessions are
								 * ended */
#define UNRESPONSIVE_MS 2500	/* without any replay, before a session counts
								 * as one that does not end */

static void end_early_shutdown(void);
static void prepare_startup_process(void);
static void change_pace(SIGNAL_ARGS);
static bool wrap_command(char **newval, void **extra, GucSource source);
static bool is_wrapped(const char *command);
static void write_closed_file(const char *text);
static raft_time measure_standstill(void);
static int	end_stuck_sessions(pid_t startup);
static bool holds_up(const PGPROC *session, uint32 replay_waits_for);
static void kill_descendants(pid_t ancestor, bool spare_children);
static int	list_processes(pid_t (*processes)[2]);

static void (*next_rm_startup) (void) = NULL;
static GucStringCheckHook next_check = NULL;

void
pgraft_ha_install_replay(void)
{
	next_rm_startup = RmgrTable[RM_XLOG_ID].rm_startup;
	RmgrTable[RM_XLOG_ID].rm_startup = prepare_startup_process;
	(void) atexit(end_early_shutdown);
	next_check = pgraft_set_check_hook("restore_command", wrap_command);
	pgraft_set_show_hook("restore_command", pgraft_ha_restore_command);

	/* no check hook has seen the current value yet */
	if (recoveryRestoreCommand != NULL && recoveryRestoreCommand[0] != '\0')
		SetConfigOption("restore_command", pstrdup(recoveryRestoreCommand), PGC_POSTMASTER,
						pgraft_read_setting("restore_command").source);
}

/* ----------------------------------------------------------------
 * In the startup process
 * ----------------------------------------------------------------
 */

/*
 * Turns a shutdown into an immediate one if the postmaster has not yet seen redo begin after a crash.
 *
 * In that interval PostgreSQL has started a checkpointer that it does not signal to exit in a
 * shutdown, and for which it waits forever.  A demotion is such a restart, so a server that
 * is stopped right after a switchover would hang.  An immediate shutdown loses nothing,
 * because the next start begins with the same recovery.
 *
 * The postmaster may see the shutdown first even after redo has begun.  But it starts no worker before it has
 * seen redo, so a status of the consensus worker ends the interval.
 *
 * Runs when redo begins, and when the process exits.
 */
static void
end_early_shutdown(void)
{
	if (!AmStartupProcess() || pgraft_ha_shared == NULL || !pgraft_ha_shared->starts_again ||
		pg_atomic_read_u32(&pgraft_shared->status_version) != 0 || !pgraft_is_stopping())
		return;
	ereport(LOG,
			(errmsg("pgraft makes the shutdown of this server an immediate one, because its recovery has not begun")));
	(void) kill(PostmasterPid, SIGQUIT);
}

/*
 * Installs the SIGWINCH handler in the startup process, when redo begins.  The delays of a standby do not
 * apply to a restore, and that process ends with it.
 */
static void
prepare_startup_process(void)
{
	if (next_rm_startup != NULL)
		next_rm_startup();
	end_early_shutdown();
	if (AmStartupProcess() && pgraft_ha_shared != NULL)
		pqsignal(SIGWINCH, change_pace);
	if (AmStartupProcess() && access("recovery.signal", F_OK) == 0 && access("standby.signal", F_OK) != 0)
	{
		SetConfigOption("recovery_min_apply_delay", "0", PGC_SIGHUP, PGC_S_OVERRIDE);
		SetConfigOption("max_standby_archive_delay", "0", PGC_SIGHUP, PGC_S_OVERRIDE);
	}
}

/*
 * Handles SIGWINCH: sets the delays of replay to zero while replay hurries, and restores
 * them afterwards.  PostgreSQL rereads them after each wait, and the latch ends the current
 * one.
 */
static void
change_pace(SIGNAL_ARGS)
{
	static int	streaming_delay = 0;
	static int	archive_delay = 0;
	static int	apply_delay = 0;
	static bool hurries = false;
	int			save_errno = errno;

	pgraft_ignore_signal();
	if (pg_atomic_read_u32(&pgraft_ha_shared->replay_hurries) != 0)
	{
		/* save them again if a reload has changed them meanwhile */
		if (!hurries || max_standby_streaming_delay != 0)
			streaming_delay = max_standby_streaming_delay;
		if (!hurries || max_standby_archive_delay != 0)
			archive_delay = max_standby_archive_delay;
		if (!hurries || recovery_min_apply_delay != 0)
			apply_delay = recovery_min_apply_delay;
		max_standby_streaming_delay = max_standby_archive_delay = recovery_min_apply_delay = 0;
		hurries = true;
	}
	else if (hurries)
	{
		max_standby_streaming_delay = streaming_delay;
		max_standby_archive_delay = archive_delay;
		recovery_min_apply_delay = apply_delay;
		hurries = false;
	}
	SetLatch(MyLatch);
	errno = save_errno;
}

/* ----------------------------------------------------------------
 * In "pgraft ha"
 * ----------------------------------------------------------------
 */

pid_t
pgraft_ha_find_startup_process(void)
{
	int			entries;
	int			i;

	pgstat_clear_backend_activity_snapshot();
	entries = pgstat_fetch_stat_numbackends();
	for (i = 1; i <= entries; i++)
	{
		const LocalPgBackendStatus *local = pgraft_local_beentry(i);

		if (local != NULL && local->backendStatus.st_backendType == B_STARTUP)
			return local->backendStatus.st_procpid;
	}
	return 0;
}

bool
pgraft_ha_process_waits_for(pid_t pid, uint32 event)
{
	PGPROC	   *process = AuxiliaryPidGetProc(pid);

	return process != NULL && process->wait_event_info == event;
}

bool
pgraft_ha_hurry_replay(bool hurry)
{
	uint32		wanted = hurry ? 1 : 0;
	raft_time	stalled_for;
	pid_t		startup;

	if (pg_atomic_exchange_u32(&pgraft_ha_shared->replay_hurries, wanted) == wanted && !hurry)
		return true;
	startup = pgraft_ha_find_startup_process();
	if (startup != 0)
		(void) kill(startup, SIGWINCH);
	if (!hurry)
		return true;
	stalled_for = measure_standstill();
	return stalled_for < STALLED_MS || end_stuck_sessions(startup) == 0 || stalled_for < UNRESPONSIVE_MS;
}

/*
 * Returns for how many milliseconds nothing has been replayed.  A long gap between two
 * calls restarts the count.
 */
static raft_time
measure_standstill(void)
{
	static XLogRecPtr seen = InvalidXLogRecPtr;
	static raft_time since = 0;
	static raft_time called_at = 0;
	XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);
	raft_time	now = pgraft_monotonic_ms();

	if (replayed != seen || now - called_at >= STALLED_MS)
		since = now;
	seen = replayed;
	called_at = now;
	return now - since;
}

/* Terminates the sessions that hold up replay, logs them, and returns their number. */
static int
end_stuck_sessions(pid_t startup)
{
	static pid_t logged = 0;
	PGPROC	   *replay = startup != 0 ? AuxiliaryPidGetProc(startup) : NULL;
	int			entries = pgstat_fetch_stat_numbackends();
	int			n = 0;
	int			i;

	for (i = 1; replay != NULL && i <= entries; i++)
	{
		const LocalPgBackendStatus *local = pgraft_local_beentry(i);
		pid_t		pid = local != NULL ? local->backendStatus.st_procpid : 0;
		PGPROC	   *session = pid != 0 ? BackendPidGetProc(pid) : NULL;

		if (session == NULL || !holds_up(session, replay->wait_event_info))
			continue;
		n++;
		if (logged != pid)
			ereport(LOG,
					(errmsg("pgraft terminates the session of process %d, which blocks replay that the cluster waits for",
							(int) pid)));
		logged = pid;
		pgraft_ha_end_session(pid);
	}
	return n;
}

/*
 * Signals the whole process group, since a session may be waiting for the program of a
 * COPY.  SIGCONT follows, because a stopped process handles no signal.
 */
void
pgraft_ha_end_session(pid_t pid)
{
	if (kill(-pid, SIGTERM) != 0)
		(void) kill(pid, SIGTERM);
	if (kill(-pid, SIGCONT) != 0)
		(void) kill(pid, SIGCONT);
}

/*
 * Returns whether a session holds up replay.  PostgreSQL marks a session that it has signalled
 * to cancel its query.  It does not know whose buffer pin or barrier replay waits for, but
 * by now only a session that is blocked on its client can still owe one.
 */
static bool
holds_up(const PGPROC *session, uint32 replay_waits_for)
{
	return pgraft_is_in_conflict(session) ||
		(session->wait_event_info == WAIT_EVENT_CLIENT_WRITE &&
		 (replay_waits_for == WAIT_EVENT_BUFFER_PIN ||
		  replay_waits_for == WAIT_EVENT_PROC_SIGNAL_BARRIER));
}

/* ----------------------------------------------------------------
 * The archive
 * ----------------------------------------------------------------
 */

/*
 * Check hook of restore_command: wraps the value in the shell code that tests whether the
 * archive is closed.  Returns false if the value is invalid.
 */
static bool
wrap_command(char **newval, void **extra, GucSource source)
{
	char	   *wrapped;

	if (next_check != NULL && !next_check(newval, extra, source))
		return false;
	if (*newval == NULL || (*newval)[0] == '\0' || is_wrapped(*newval))
		return true;
	wrapped = psprintf("%s%s%s", COMMAND_BEGIN, *newval, COMMAND_END);
	pgraft_replace_setting(newval, wrapped);
	pfree(wrapped);
	return *newval != NULL;
}

const char *
pgraft_ha_restore_command(void)
{
	const char *command = recoveryRestoreCommand != NULL ? recoveryRestoreCommand : "";

	if (!is_wrapped(command))
		return command;
	command += strlen(COMMAND_BEGIN);
	return pnstrdup(command, strlen(command) - strlen(COMMAND_END));
}

/* Returns whether a command already has that wrapper. */
static bool
is_wrapped(const char *command)
{
	return strncmp(command, COMMAND_BEGIN, strlen(COMMAND_BEGIN)) == 0;
}

bool
pgraft_ha_close_archive(void)
{
	struct stat status;
	bool		was_open = stat(CLOSED_FILE, &status) != 0 || status.st_size > 0;
	pid_t		startup;

	if (recoveryRestoreCommand == NULL || recoveryRestoreCommand[0] == '\0')
		return true;
	if (was_open)
		write_closed_file("");

	/* the postmaster calls this before there is a startup process */
	startup = MyProcPid != PostmasterPid ? pgraft_ha_find_startup_process() : 0;
	if (startup != 0 && pgraft_ha_process_waits_for(startup, WAIT_EVENT_RESTORE_COMMAND))
		kill_descendants(startup, true);
	return !was_open;
}

bool
pgraft_ha_archive_is_open(void)
{
	return recoveryRestoreCommand != NULL && recoveryRestoreCommand[0] != '\0' &&
		access(CLOSED_FILE, F_OK) != 0;
}

void
pgraft_ha_open_archive(void)
{
	if (unlink(CLOSED_FILE) != 0 && errno != ENOENT)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not remove file \"%s\": %m", CLOSED_FILE)));
}

void
pgraft_ha_open_archive_until(TimeLineID timeline)
{
	char		name[MAXFNAMELEN];

	TLHistoryFileName(name, timeline + 1);
	write_closed_file(psprintf("%s\n", name));
}

/* Without room for the text the archive stays closed, which must not prevent a promotion. */
static void
write_closed_file(const char *text)
{
	int			fd = open(CLOSED_FILE, O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, pg_file_create_mode);

	if (fd < 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not create file \"%s\": %m", CLOSED_FILE)));
	if (write(fd, text, strlen(text)) < 0)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", CLOSED_FILE)));
	close(fd);
}

void
pgraft_ha_kill_command(pid_t shell)
{
	/* or it would start the next part of its command */
	(void) kill(shell, SIGSTOP);
	kill_descendants(shell, false);
	(void) kill(shell, SIGKILL);
}

/*
 * Kills all descendants of a process.  With spare_children its direct children survive: the
 * child of the startup process is the shell of restore_command, which must live to return
 * its exit code.
 */
static void
kill_descendants(pid_t ancestor, bool spare_children)
{
	pid_t		(*processes)[2] = palloc(MAX_PROCESSES * sizeof(*processes));
	int			n = list_processes(processes);
	bool	   *below = palloc0((Size) n * sizeof(bool));
	bool		found = true;
	int			i;
	int			j;

	while (found)
	{
		found = false;
		for (i = 0; i < n; i++)
			for (j = 0; !below[i] && j < n; j++)
				if (processes[j][0] == processes[i][1] &&
					(below[j] || processes[j][spare_children ? 1 : 0] == ancestor))
					below[i] = found = true;
	}
	for (i = 0; i < n; i++)
		if (below[i])
			(void) kill(processes[i][0], SIGKILL);
	pfree(below);
	pfree(processes);
}

/* Lists all processes of the machine, each with its parent, and returns their number. */
static int
list_processes(pid_t (*processes)[2])
{
	DIR		   *directory = opendir("/proc");
	struct dirent *entry;
	int			n = 0;

	while (directory != NULL && n < MAX_PROCESSES && (entry = readdir(directory)) != NULL)
	{
		char		path[64];
		char		text[512];
		char	   *end;
		ssize_t		length;
		int			fd;

		if (entry->d_name[0] < '0' || entry->d_name[0] > '9')
			continue;
		snprintf(path, sizeof(path), "/proc/%.32s/stat", entry->d_name);
		fd = open(path, O_RDONLY | O_CLOEXEC);
		length = fd >= 0 ? read(fd, text, sizeof(text) - 1) : -1;
		if (fd >= 0)
			close(fd);
		if (length <= 0)
			continue;
		text[length] = '\0';

		/* the program's name may have any character in it */
		end = strrchr(text, ')');
		processes[n][0] = (pid_t) strtol(entry->d_name, NULL, 10);
		if (end != NULL && sscanf(end + 1, " %*c %d", &processes[n][1]) == 1)
			n++;
	}
	if (directory != NULL)
		closedir(directory);
	return n;
}
