/*-------------------------------------------------------------------------
 *
 * leftovers.c
 *	  Removes what a dead server has left, and what would keep the next one from starting.
 *
 * A session that computes does not notice the death of its postmaster, and keeps the shared
 * memory.  A power loss can leave a lock file empty or filled with zeros.
 *
 * A process belongs to a server if it runs the program "postgres" with the data directory as its
 * working directory.  The kernel shows whether it was only forked, as all children of a postmaster
 * are.  Any other such process is a postmaster or a single-user server, whatever the lock file
 * says.  Then nothing is touched.  Children without shared memory are in nobody's way: the logger
 * writes its last lines, and a command of pgraft.on_role_change runs to its end.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/leftovers.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "conf/conf.h"
#include "datadir/datadir.h"
#include "server/server.h"

#define QUIT_MS 1000			/* between SIGQUIT and SIGKILL */
#define ABANDON_MS 10000		/* a hung disk holds even a killed process */
#define COLLECTOR_MS 3000
#define WRITING_MS 200			/* in which a starting server fills its lock
								 * file */

static int	signal_orphans(const struct stat *directory, int signal_number);
static bool works_in(pid_t pid, const struct stat *directory);
static void clear_socket_locks(const char *data_directory);
static bool is_stale(const char *path, const char *data_directory);
static bool is_listened_to(const char *path);
static void remove_lock(const char *path);

bool
ctl_end_orphans(const char *data_directory)
{
	CtlWait		wait = ctl_begin_wait("the processes of the old server to exit",
									  ABANDON_MS, CTL_TIGHT_POLL_MS);
	struct stat directory;
	int			n;

	if (stat(data_directory, &directory) != 0)
		return false;

	n = signal_orphans(&directory, SIGQUIT);
	if (n > 0)
		pg_log_info("terminating what is left of the server in \"%s\": %d %s",
					data_directory, n, n == 1 ? "process" : "processes");
	wait.ignores_signals = true;
	while (n > 0 && ctl_keep_waiting(&wait))
		n = signal_orphans(&directory, ctl_waited_ms(&wait) < QUIT_MS ? 0 : SIGKILL);
	if (n > 0)
		pg_log_warning("processes of the old server in \"%s\" do not exit", data_directory);
	return n == 0;
}

void
ctl_await_collector(const char *data_directory)
{
	CtlWait		wait = ctl_begin_wait("the logging collector to exit", COLLECTOR_MS, CTL_TIGHT_POLL_MS);
	struct stat directory;
	pid_t	   *pids;

	if (stat(data_directory, &directory) != 0)
		return;
	wait.ignores_signals = true;
	pids = ctl_all_processes();
	for (int i = 0; pids[i] != 0; i++)
		while (works_in(pids[i], &directory))
			if (!ctl_keep_waiting(&wait))
				break;
	pg_free(pids);
}

/* Returns how many children of a dead postmaster there are, or -1 if a server runs. */
static int
signal_orphans(const struct stat *directory, int signal_number)
{
	pid_t	   *pids = ctl_all_processes();
	int			n = 0;

	for (int i = 0; pids[i] != 0 && n >= 0; i++)
	{
		CtlProcess	process;

		if (!works_in(pids[i], directory) || !ctl_read_process(pids[i], &process))
			continue;
		if (!process.only_forked)
			n = -1;
		else if (ctl_has_shared_memory(pids[i]))
			pids[n++] = pids[i];
	}

	/* each leads a process group, with the programs of COPY or of the archive */
	for (int i = 0; i < n; i++)
		if (kill(-pids[i], signal_number) != 0)
			(void) kill(pids[i], signal_number);
	pg_free(pids);
	return n;
}

static bool
works_in(pid_t pid, const struct stat *directory)
{
	char		path[64];
	char		program[MAXPGPATH] = "";
	const char *name;
	struct stat its;

	/* the name comes first, because the directory of another program may hang */
	snprintf(path, sizeof(path), "/proc/%d/exe", (int) pid);
	if (readlink(path, program, sizeof(program) - 1) <= 0 || (name = strrchr(program, '/')) == NULL ||
		(strcmp(name, "/postgres") != 0 && strcmp(name, "/postgres (deleted)") != 0))
		return false;
	snprintf(path, sizeof(path), "/proc/%d/cwd", (int) pid);
	return stat(path, &its) == 0 && its.st_dev == directory->st_dev && its.st_ino == directory->st_ino;
}

void
ctl_clear_leftovers(const char *data_directory)
{
	const char *path = ctl_paths(data_directory)->pid_file;

	/*
	 * A server enters its directory before it creates the file, so the file
	 * is read first.  An intact one stays: it leads PostgreSQL to the old
	 * shared memory.
	 */
	bool		damaged = is_stale(path, NULL);

	if (ctl_end_orphans(data_directory))
	{
		if (damaged)
			remove_lock(path);
		clear_socket_locks(data_directory);
	}
}

/* Other servers use these directories, too. */
static void
clear_socket_locks(const char *data_directory)
{
	const char *directories = ctl_peek_setting(data_directory, "unix_socket_directories");
	char	   *port = directories != NULL ? ctl_peek_setting(data_directory, "port") : NULL;

	while (port != NULL && *directories != '\0')
	{
		char	   *directory = ctl_conf_next_directory(&directories);
		char	   *socket_path;
		char	   *lock;

		socket_path = is_absolute_path(directory) ? psprintf("%s/.s.PGSQL.%s", directory, port) :
			psprintf("%s/%s/.s.PGSQL.%s", data_directory, directory, port);
		lock = psprintf("%s.lock", socket_path);
		if (is_stale(lock, data_directory) && !is_listened_to(socket_path))
			remove_lock(lock);
	}
}

/*
 * Returns true if a lock file exists that names no postmaster.  With a data directory, also if the
 * file is that of its dead server, and another process has that id by now.
 */
static bool
is_stale(const char *path, const char *data_directory)
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, WRITING_MS);

	wait.ignores_signals = true;
	for (int i = 0; i < 2; i++)
	{
		char		line[MAXPGPATH + 1] = "";
		FILE	   *file;
		int			pid;
		bool		is_ours;

		if (i > 0)
			(void) ctl_keep_waiting(&wait);
		file = fopen(path, "r");
		if (file == NULL)
			return false;
		pid = fgets(line, sizeof(line), file) != NULL ? strtol(line, NULL, 10) : 0;
		is_ours = data_directory != NULL && fgets(line, sizeof(line), file) != NULL &&
			strcmp(line, psprintf("%s\n", data_directory)) == 0;
		fclose(file);
		if (pid > 0 && !(is_ours && kill(pid, 0) == 0))
			return false;
	}
	return true;
}

/* If that is unknown, it returns true. */
static bool
is_listened_to(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int			fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	bool		refused;

	if (fd < 0)
		return true;
	strlcpy(address.sun_path, path, sizeof(address.sun_path));
	refused = connect(fd, (struct sockaddr *) &address, sizeof(address)) != 0 &&
		(errno == ECONNREFUSED || errno == ENOENT);
	close(fd);
	return !refused;
}

static void
remove_lock(const char *path)
{
	if (unlink(path) == 0)
		pg_log_info("removed the stale lock file \"%s\"", path);
	else if (errno != ENOENT)
		pg_log_warning("could not remove file \"%s\": %m", path);
}
