/*-------------------------------------------------------------------------
 *
 * manager.c
 *	  Finds out who runs a server, and asks systemd to start, stop or restart it.
 *
 * The control group names the service in which a process runs, but not who has started it: a job of cron is
 * in cron.service, whose restart would not help.  So the service's main process must be this one or its
 * parent.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/manager.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "datadir/datadir.h"
#include "server/server.h"

static CtlManager without_unit(const char *data_directory);

CtlManager
ctl_find_manager(const char *data_directory, pid_t pid)
{
	CtlManager	manager = without_unit(data_directory);
	CtlProcess	process;
	char	   *answer;

	if (access(CTL_SYSTEMD_RUNS, F_OK) != 0 || pid <= 0 || !ctl_read_process(pid, &process) ||
		!ctl_read_service(ctl_control_groups(pid), &manager))
		return manager;
	answer = ctl_show_unit(manager.unit, "MainPID", manager.is_users);
	return ctl_confirm_service(answer, pid, process.parent, &manager) ?
		manager : without_unit(data_directory);
}

CtlManager
ctl_recorded_manager(const char *data_directory, const char *unit)
{
	CtlManager	manager;

	if (unit[0] == '\0')
		return without_unit(data_directory);
	manager = ctl_find_manager(data_directory, ctl_server_pid(data_directory));
	if (strcmp(manager.unit, unit) != 0)
		manager = (CtlManager) {.kind = CTL_BY_UNIT, .unit = unit};
	return manager;
}

/* Returns the manager of a server that no service runs. */
static CtlManager
without_unit(const char *data_directory)
{
	CtlManager	manager = {.kind = CTL_BY_HAND, .unit = ""};

	if (ctl_packaged_cluster(data_directory, &manager.version, &manager.name))
		manager.kind = CTL_BY_DEBIAN;
	return manager;
}

char *
ctl_manager_command(const CtlManager *manager, const char *data_directory, const char *action)
{
	PQExpBuffer text;

	if (manager->unit[0] != '\0')
		return psprintf("%s %s %s", manager->is_users ? "systemctl --user" : "sudo systemctl", action,
						ctl_shell_word(ctl_service_name(manager->unit)));
	if (manager->kind == CTL_BY_DEBIAN)
		return psprintf("pg_ctlcluster %s %s %s", manager->version, manager->name, action);
	text = createPQExpBuffer();
	appendPQExpBuffer(text, "pg_ctl %s", action);
	ctl_append_argument(text, "pgdata", data_directory);
	ctl_append_argument(text, "log", ctl_paths(data_directory)->log);
	return text->data;
}

/* The sudo rules in deploy/systemd allow exactly these words.  systemd limits the time of a job. */
bool
ctl_request_job(const CtlManager *manager, const char *action, bool waits)
{
	char	   *of_system[] = {"sudo", "-n", "systemctl", NULL};
	char	   *of_user[] = {"systemctl", "--user", NULL};
	char	   *name = ctl_service_name(manager->unit);
	char	   *job[] = {unconstify(char *, action), waits ? name : "--no-block", waits ? NULL : name, NULL};
	char	  **argv = ctl_more_arguments(manager->is_users ? of_user : of_system, job);

	return waits ? ctl_run_quietly(argv, CTL_LONG_WORK) == 0 : ctl_capture(argv) != NULL;
}
