/*-------------------------------------------------------------------------
 *
 * managed.c
 *	  Restarts a server in the way in which its administrator would.
 *
 *		systemd				the unit that the postmaster runs in, whatever its name is
 *		postgresql-common	pg_ctlcluster, if the configuration is in /etc/postgresql
 *		otherwise			as "pg_ctl restart" does, but without its shell
 *
 * Only root may restart a unit.  If sudo asks for a password, the administrator restarts the
 * server, and the command waits for that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/managed.c
 *
 *-------------------------------------------------------------------------
 */
#include "adopt.h"

#include <sys/stat.h>
#include <unistd.h>

#define SYSTEMD_RUNS "/run/systemd/system"
#define PACKAGED_TOOL "/usr/bin/pg_ctlcluster"
#define PACKAGED_LOGS "/var/log/postgresql"
#define LOOK_AGAIN_MS 100

static bool packaged_cluster(const char *data_directory, char **version, char **name);
static char *log_file(const char *data_directory);
static bool wait_for_restart(const char *data_directory, pid_t old, int timeout_seconds);

/* The service whose control group the running postmaster is in; "" = none. */
char *
ctl_find_unit(const char *data_directory)
{
	char	   *path = psprintf("/proc/%d/cgroup", (int) ctl_server_pid(data_directory));
	char	   *text;
	char	   *line;
	char	   *rest = NULL;

	if (access(SYSTEMD_RUNS, F_OK) != 0 || access(path, R_OK) != 0 || !ctl_read_file(path, &text))
		return pg_strdup("");

	/* an agent that has been stopped can leave the server in its own unit */
	for (line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
	{
		const char *name = strrchr(line, '/');
		size_t		length = name != NULL ? strlen(name) : 0;

		/* a session of a user is in a scope, or in the user's own manager */
		if (length > strlen("/.service") && strcmp(name + length - strlen(".service"), ".service") == 0 &&
			strncmp(name, "/user@", 6) != 0 && strncmp(name, "/patroni", 8) != 0)
			return pg_strdup(name + 1);
	}
	return pg_strdup("");
}

/* The cluster of postgresql-common that has this data directory. */
static bool
packaged_cluster(const char *data_directory, char **version, char **name)
{
	char	   *root = ctl_packaged_directory();
	char	   *file = ctl_main_file(data_directory);
	char	   *slash;

	if (access(PACKAGED_TOOL, X_OK) != 0 || strncmp(file, root, strlen(root)) != 0 ||
		file[strlen(root)] != '/')
		return false;
	*version = file + strlen(root) + 1;
	slash = strchr(*version, '/');
	if (slash == NULL)
		return false;
	*slash = '\0';
	*name = slash + 1;
	slash = strchr(*name, '/');
	if (slash == NULL || strcmp(slash, "/postgresql.conf") != 0)
		return false;
	*slash = '\0';
	return true;
}

/* The log file of a server that we start.  A packaged cluster has its own, or a link to it. */
char *
ctl_server_log(const char *data_directory)
{
	char	   *version;
	char	   *name;

	if (packaged_cluster(data_directory, &version, &name))
	{
		char	   *link = psprintf("%s/%s/%s/log", ctl_packaged_directory(), version, name);

		if (access(link, W_OK) == 0)
			return link;
		if (access(PACKAGED_LOGS, W_OK) == 0)
			return psprintf(PACKAGED_LOGS "/postgresql-%s-%s.log", version, name);
	}
	return psprintf("%s.log", data_directory);
}

/* For people.  action: "start" or "restart". */
char *
ctl_manager_command(const char *data_directory, const char *unit, const char *action)
{
	char	   *version;
	char	   *name;
	PQExpBuffer text;

	if (unit[0] != '\0')
		return psprintf("sudo systemctl %s %s", action, unit);
	if (packaged_cluster(data_directory, &version, &name))
		return psprintf("pg_ctlcluster %s %s %s", version, name, action);
	text = createPQExpBuffer();
	appendPQExpBuffer(text, "pg_ctl %s", action);
	ctl_append_argument(text, "pgdata", data_directory);
	ctl_append_argument(text, "log", psprintf("%s.log", data_directory));
	return text->data;
}

/* Also starts a server that is stopped.  False after a message. */
bool
ctl_restart_managed(const char *data_directory, const char *unit, int timeout_seconds)
{
	pid_t		old = ctl_server_is_running(data_directory) ? ctl_server_pid(data_directory) : 0;
	char	   *argv[16];
	int			n = 0;
	char	   *log = NULL;
	char	   *version;
	char	   *name;

	if (unit[0] != '\0')
	{
		argv[n++] = "sudo";
		argv[n++] = "-n";
		argv[n++] = "systemctl";
		argv[n++] = "restart";
		argv[n++] = unconstify(char *, unit);
	}
	else if (packaged_cluster(data_directory, &version, &name))
	{
		argv[n++] = PACKAGED_TOOL;
		argv[n++] = version;
		argv[n++] = name;
		argv[n++] = "restart";
	}
	else
	{
		log = log_file(data_directory);
		argv[n++] = ctl_find_program("pg_ctl");
		argv[n++] = "stop";
		argv[n++] = "-s";
		argv[n++] = "-w";
		argv[n++] = "-t";
		argv[n++] = psprintf("%d", timeout_seconds);
		argv[n++] = "-D";
		argv[n++] = unconstify(char *, data_directory);
	}
	argv[n] = NULL;
	if (log != NULL && (old == 0 || ctl_run_quietly(argv) == 0))
		ctl_repeat_last_start(data_directory, log, timeout_seconds);
	if (log == NULL && ctl_run_quietly(argv) != 0 && unit[0] != '\0')
		pg_log_info("run this command in another terminal, which this one waits for: %s",
					ctl_manager_command(data_directory, unit, "restart"));
	else
		timeout_seconds = 1;	/* it has been waited for */
	if (wait_for_restart(data_directory, old, timeout_seconds))
		return true;
	pg_log_error("could not restart the server in \"%s\"", data_directory);
	return false;
}

/* The one that the server writes now, if that is a file. */
static char *
log_file(const char *data_directory)
{
	char		target[MAXPGPATH];
	struct stat status;
	ssize_t		length = readlink(psprintf("/proc/%d/fd/2", (int) ctl_server_pid(data_directory)),
								  target, sizeof(target) - 1);

	if (length > 0)
	{
		target[length] = '\0';
		if (stat(target, &status) == 0 && S_ISREG(status.st_mode))
			return pg_strdup(target);
	}
	return psprintf("%s.log", data_directory);
}

static bool
wait_for_restart(const char *data_directory, pid_t old, int timeout_seconds)
{
	int64		end = ctl_now_ms() + (int64) timeout_seconds * 1000;

	while (!ctl_end_requested)
	{
		if (ctl_server_is_running(data_directory) && ctl_server_pid(data_directory) != old &&
			ctl_has_started(data_directory))
			return true;
		if (ctl_now_ms() >= end)
			break;
		ctl_pause(LOOK_AGAIN_MS);
	}
	return false;
}
