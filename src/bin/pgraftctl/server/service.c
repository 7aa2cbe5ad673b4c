/*-------------------------------------------------------------------------
 *
 * service.c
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
 *	  src/bin/pgraftctl/server/service.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "datadir/datadir.h"
#include "server/server.h"

#define SYSTEMD_RUNS "/run/systemd/system"
#define PACKAGED_LOGS "/var/log/postgresql"
#define UNIT_END_MS 60000

static pid_t main_process(const char *unit, bool of_user);
static bool is_started_by(const char *unit, pid_t postmaster);
static char *start_file(const char *data_directory);
static bool is_data_of(const char *data_directory, const char *version, const char *name);
static bool has_supervisor(const char *data_directory);
static bool wait_for_postmaster(const char *data_directory, const char *unit, int timeout_seconds);
static long pending_job(const char *unit);

char *
ctl_find_unit(const char *data_directory)
{
	char	   *text = ctl_control_groups(ctl_server_pid(data_directory));
	char	   *line;
	char	   *rest = NULL;

	if (access(SYSTEMD_RUNS, F_OK) != 0)
		return pg_strdup("");

	/* an agent that has been stopped can leave the server in its own unit */
	for (line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
	{
		const char *name = strrchr(line, '/');
		size_t		length = name != NULL ? strlen(name) : 0;

		/* a session of a user is in a scope, or in the user's own manager */
		if (length > strlen("/.service") && strcmp(name + length - strlen(".service"), ".service") == 0 &&
			strncmp(name, "/user@", 6) != 0 && strncmp(name, "/patroni", 8) != 0 &&
			is_started_by(name + 1, ctl_server_pid(data_directory)))
			return pg_strdup(name + 1);
	}
	return pg_strdup("");
}

/* -1 = systemd does not say, for example without D-Bus. */
static pid_t
main_process(const char *unit, bool of_user)
{
	char	   *answer = ctl_show_unit(unit, "MainPID", of_user);

	return answer != NULL && strncmp(answer, "MainPID=", 8) == 0 ? (pid_t) atol(answer + 8) : -1;
}

/* A server that a job of cron has started is in cron.service, whose restart would not help. */
static bool
is_started_by(const char *unit, pid_t postmaster)
{
	pid_t		first = main_process(unit, false);
	pid_t	   *child;

	if (first <= 0 || first == postmaster)
		return true;
	for (child = ctl_children(first); *child != 0; child++)
		if (*child == postmaster)
			return true;
	return false;
}

char *
ctl_unit_led_by(pid_t postmaster)
{
	static const char ending[] = ".service";
	char	   *groups = ctl_control_groups(postmaster);
	char	   *rest;
	char	   *line;

	for (line = strtok_r(groups, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
	{
		char	   *unit = strrchr(line, '/');
		pid_t		first;

		if (unit == NULL || strlen(unit) <= sizeof(ending) ||
			strcmp(unit + strlen(unit) - strlen(ending), ending) != 0)
			continue;
		first = main_process(++unit, strstr(line, "/user@") != NULL);
		if (first == postmaster || (first < 0 && strncmp(unit, "postgresql", 10) == 0))
			return unit;
	}
	return NULL;
}

/* systemd runs ExecStop after the server has ended.  That would stop the next server, too. */
void
ctl_wait_for_unit(const char *unit, pid_t ended)
{
	char	   *unnoticed = psprintf("MainPID=%d", (int) ended);
	int64		end = ctl_now_ms() + UNIT_END_MS;
	char	   *answer;

	while (ctl_now_ms() < end && (answer = ctl_show_unit(unit, "MainPID,ActiveState", false)) != NULL &&
		   (ctl_has_line(answer, unnoticed) || ctl_has_line(answer, "ActiveState=deactivating")))
		ctl_pause(CTL_POLL_MS);
}

/* The start.conf of a packaged cluster that starts with the machine; NULL = another server. */
static char *
start_file(const char *data_directory)
{
	char	   *version;
	char	   *name;
	char	   *path;
	char	   *text;

	if (!ctl_packaged_cluster(data_directory, &version, &name))
		return NULL;
	path = psprintf("%s/%s/%s/start.conf", ctl_packaged_directory(), version, name);
	text = ctl_read_or_empty(path);
	for (text += strspn(text, " \t\n"); *text == '#'; text += strspn(text, " \t\n"))
		text += strcspn(text, "\n");
	return *text == '\0' || strncmp(text, "auto", 4) == 0 ? path : NULL;
}

/* A copy of a data directory names the configuration of its original, whose service is not its own. */
static bool
is_data_of(const char *data_directory, const char *version, const char *name)
{
	const char *packaged = ctl_packaged_data(psprintf("%s/%s/%s", ctl_packaged_directory(), version, name));

	return packaged != NULL && ctl_is_same_file(packaged, data_directory);
}

bool
ctl_keep_stopped(const char *data_directory)
{
	char	   *path = start_file(data_directory);

	if (path == NULL)
		return true;
	printf("Writing \"manual\" into \"%s\", so that the machine does not start this server.\n", path);
	return ctl_write_file(path, "# auto, manual or disabled: see pg_createcluster(1)\nmanual\n", 0644);
}

/* "restart" also works while systemd is still busy with the end of the last server. */
char *
ctl_start_in_service(const char *data_directory, int timeout_seconds)
{
	char	   *argv[] = {"sudo", "-n", "systemctl", "restart", "--no-block", NULL, NULL};
	char	   *version;
	char	   *name;
	char	   *unit;

	if (access(SYSTEMD_RUNS, F_OK) != 0 || getenv("PG_CLUSTER_CONF_ROOT") != NULL ||
		start_file(data_directory) == NULL || !ctl_packaged_cluster(data_directory, &version, &name))
		return NULL;
	argv[5] = unit = psprintf("postgresql@%s-%s", version, name);
	if (ctl_capture(argv) != NULL && wait_for_postmaster(data_directory, unit, timeout_seconds))
		return unit;
	pg_log_warning("starting the server outside its service, because \"sudo -n systemctl restart --no-block %s\" did not start it", unit);
	pg_log_warning_hint("systemctl cannot stop this server.  To hand it over, run \"pg_ctlcluster %s %s stop && sudo systemctl start %s\".",
						version, name, unit);
	return NULL;
}

char *
ctl_unit_of(const CtlOptions *options, CtlUnitKind kind)
{
	const char *packaged = options->packaged;
	char	   *version;
	char	   *name;

	if (packaged == NULL && ctl_packaged_cluster(options->data_directory, &version, &name))
		packaged = psprintf("%s/%s", version, name);
	return ctl_configured_unit(options->data_directory, packaged, kind);
}

/*
 * The supervisor takes the server over.  It cannot start the server for these commands, because it would
 * repair data that they are about to examine, and repeat a recovery that has failed.
 */
int
ctl_resume_supervision(const CtlOptions *options, int code)
{
	const char *directory = options->data_directory;
	char	   *unit;
	char	   *command;

	if (code != CTL_OK || options->no_start || !ctl_server_is_running(directory) ||
		has_supervisor(directory) || ctl_find_unit(directory)[0] != '\0')
		return code;
	unit = ctl_unit_of(options, CTL_ENABLED_SUPERVISOR);
	if (unit == NULL || ctl_runs_in_unit(unit))
		return code;
	unit = ctl_service_name(unit);
	fflush(stdout);
	ctl_unlock_supervisor();
	command = ctl_request_systemd_job("start", unit, 0);
	if (command == NULL && !ctl_wait_for_job(unit, options->timeout_seconds))
		(void) ctl_await_server(directory, has_supervisor, options->timeout_seconds * 1000L);
	if (has_supervisor(directory))
		printf("Service %s has taken over the server.  Its log and its OOM protection apply from the next restart.\n", unit);
	else
	{
		pg_log_warning("the server runs without its supervisor, because service %s has not started", unit);
		pg_log_warning_hint("Run \"%s\".", command != NULL ? command : psprintf("systemctl status %s", ctl_shell_word(unit)));
	}
	return code;
}

static bool
has_supervisor(const char *data_directory)
{
	return ctl_supervisor_pid(data_directory) != 0;
}

/*
 * False when the service has failed.  At the timeout the program ends, because systemd may
 * still start the server, and a caller could change the data meanwhile.
 */
static bool
wait_for_postmaster(const char *data_directory, const char *unit, int timeout_seconds)
{
	int64		end = ctl_deadline(timeout_seconds);

	/* the query can be slow, so it comes first */
	while (pending_job(unit) != 0 && !ctl_server_is_running(data_directory))
	{
		if (ctl_now_ms() >= end || ctl_end_requested)
		{
			pg_log_error("service %s has not started the server yet", unit);
			pg_log_error_detail("The outcome is unknown.  systemd continues to start the server.");
			pg_log_error_hint("See \"systemctl status %s\", and use --timeout to wait longer.", unit);
			exit(CTL_UNKNOWN);
		}
		ctl_pause(CTL_POLL_MS);
	}
	return ctl_server_is_running(data_directory);
}

/* systemd knows the main process of a service only when the start is complete. */
bool
ctl_wait_for_job(const char *unit, int timeout_seconds)
{
	int64		end = ctl_deadline(timeout_seconds);
	long		job;

	while ((job = pending_job(unit)) > 0 && ctl_now_ms() < end && !ctl_end_requested)
		ctl_pause(CTL_POLL_MS);
	return job >= 0;
}

/* The number of the job that starts or stops a unit; 0 = none, -1 = systemd does not say. */
static long
pending_job(const char *unit)
{
	char	   *answer = ctl_show_unit(unit, "Job", false);

	return answer != NULL && strncmp(answer, "Job=", 4) == 0 ? atol(answer + 4) : -1;
}

bool
ctl_packaged_cluster(const char *data_directory, char **version, char **name)
{
	char	   *root = ctl_packaged_directory();
	char	   *file = ctl_main_file(data_directory);
	char	   *slash;

	if (access(CTL_PACKAGED_TOOL, X_OK) != 0 || strncmp(file, root, strlen(root)) != 0 ||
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
	return is_data_of(data_directory, *version, *name);
}

const char *
ctl_server_log(const char *data_directory)
{
	char	   *version;
	char	   *name;

	if (ctl_packaged_cluster(data_directory, &version, &name))
	{
		char	   *link = psprintf("%s/%s/%s/log", ctl_packaged_directory(), version, name);

		if (access(link, W_OK) == 0)
			return link;
		if (access(PACKAGED_LOGS, W_OK) == 0)
			return psprintf(PACKAGED_LOGS "/postgresql-%s-%s.log", version, name);
	}
	return ctl_paths(data_directory)->log;
}

char *
ctl_manager_command(const char *data_directory, const char *unit, const char *action)
{
	char	   *version;
	char	   *name;
	PQExpBuffer text;

	if (unit[0] != '\0')
		return psprintf("sudo systemctl %s %s", action, ctl_service_name(unit));
	if (ctl_packaged_cluster(data_directory, &version, &name))
		return psprintf("pg_ctlcluster %s %s %s", version, name, action);
	text = createPQExpBuffer();
	appendPQExpBuffer(text, "pg_ctl %s", action);
	ctl_append_argument(text, "pgdata", data_directory);
	ctl_append_argument(text, "log", ctl_paths(data_directory)->log);
	return text->data;
}
