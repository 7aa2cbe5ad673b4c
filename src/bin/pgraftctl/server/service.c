/*-------------------------------------------------------------------------
 *
 * service.c
 *	  Starts a server or its supervisor in their systemd service, and waits for systemd.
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

#define UNIT_END_MS 60000

static bool has_supervisor(const char *data_directory);
static bool wait_for_postmaster(const char *data_directory, const char *unit, int timeout_seconds);
static long pending_job(const char *unit);

bool
ctl_queue_stop(const CtlManager *manager)
{
	return ctl_request_job(manager, "stop", false);
}

/* systemd runs ExecStop after the server has ended.  That would stop the next server, too. */
void
ctl_wait_for_unit(const CtlManager *manager, pid_t ended)
{
	char	   *unnoticed = psprintf("MainPID=%d", (int) ended);
	CtlWait		wait = ctl_begin_wait("systemd to notice that the server has stopped",
									  UNIT_END_MS, CTL_POLL_MS);
	char	   *answer;

	wait.ignores_signals = true;
	while ((answer = ctl_show_unit(manager->unit, "MainPID,ActiveState", manager->is_users)) != NULL &&
		   (ctl_has_line(answer, unnoticed) || ctl_has_line(answer, "ActiveState=deactivating")))
		if (!ctl_keep_waiting(&wait))
			break;
}

/* "restart" also works while systemd is still busy with the end of the last server. */
char *
ctl_start_in_service(const char *data_directory, int timeout_seconds)
{
	char	   *version;
	char	   *name;
	char	   *unit;

	if (access(CTL_SYSTEMD_RUNS, F_OK) != 0 || getenv("PG_CLUSTER_CONF_ROOT") != NULL ||
		ctl_automatic_start_file(data_directory) == NULL ||
		!ctl_packaged_cluster(data_directory, &version, &name))
		return NULL;
	unit = psprintf("postgresql@%s-%s", version, name);
	if (ctl_request_job(&(CtlManager) {.unit = unit}, "restart", false) && wait_for_postmaster(data_directory, unit, timeout_seconds))
		return unit;
	pg_log_warning("starting the server outside its service, because \"sudo -n systemctl restart --no-block %s\" did not start it", unit);
	pg_log_warning_hint("systemctl cannot stop this server.  To hand it over, run \"pg_ctlcluster %s %s stop && sudo systemctl start %s\".",
						version, name, unit);
	return NULL;
}

char *
ctl_unit_of(const char *data_directory, const char *packaged, CtlUnitKind kind)
{
	char	   *version;
	char	   *name;

	if (packaged == NULL && ctl_packaged_cluster(data_directory, &version, &name))
		packaged = psprintf("%s/%s", version, name);
	return ctl_configured_unit(data_directory, packaged, kind);
}

/*
 * The supervisor takes the server over.  It cannot start the server for these commands, because it would
 * repair data that they are about to examine, and repeat a recovery that has failed.
 */
int
ctl_resume_supervision(const char *directory, int timeout_seconds, int code)
{
	char	   *unit;
	CtlManager	service = {.kind = CTL_BY_UNIT};
	bool		is_queued;

	if (code != CTL_OK || !ctl_server_is_running(directory) ||
		has_supervisor(directory) || ctl_find_manager(directory, ctl_server_pid(directory)).unit[0] != '\0')
		return code;
	unit = ctl_unit_of(directory, NULL, CTL_ENABLED_SUPERVISOR);
	if (unit == NULL || ctl_runs_in_unit(unit))
		return code;
	service.unit = unit = ctl_service_name(unit);
	fflush(stdout);
	ctl_unlock_supervisor();
	is_queued = ctl_request_job(&service, "start", false);
	if (is_queued && !ctl_wait_for_job(unit, timeout_seconds))
		(void) ctl_await_server(directory, has_supervisor,
								"the supervisor to start", CTL_SECONDS(timeout_seconds));
	if (has_supervisor(directory))
		printf("Service %s has taken over the server.  Its log and its OOM protection apply from the next restart.\n", unit);
	else
	{
		pg_log_warning("the server runs without its supervisor, because service %s has not started", unit);
		pg_log_warning_hint("Run \"%s\".", is_queued ? psprintf("systemctl status %s", ctl_shell_word(unit)) :
							ctl_manager_command(&service, directory, "start"));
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
	CtlWait		wait = ctl_begin_wait("systemd to start the server",
									  CTL_SECONDS(timeout_seconds), CTL_POLL_MS);

	/* the query can be slow, so it comes first */
	while (pending_job(unit) != 0 && !ctl_server_is_running(data_directory))
	{
		if (!ctl_keep_waiting(&wait))
		{
			pg_log_error("service %s has not started the server yet", unit);
			pg_log_error_detail("The outcome is unknown.  systemd continues to start the server.");
			pg_log_error_hint("See \"systemctl status %s\", and use --timeout to wait longer.", unit);
			exit(CTL_UNKNOWN);
		}
	}
	return ctl_server_is_running(data_directory);
}

/* systemd knows the main process of a service only when the start is complete. */
bool
ctl_wait_for_job(const char *unit, int timeout_seconds)
{
	CtlWait		wait = ctl_begin_wait("systemd to finish its job",
									  CTL_SECONDS(timeout_seconds), CTL_POLL_MS);
	long		job;

	while ((job = pending_job(unit)) > 0)
		if (!ctl_keep_waiting(&wait))
			break;
	return job >= 0;
}

/* The number of the job that starts or stops a unit; 0 = none, -1 = systemd does not say. */
static long
pending_job(const char *unit)
{
	char	   *answer = ctl_show_unit(unit, "Job", false);

	return answer != NULL && strncmp(answer, "Job=", 4) == 0 ? atol(answer + 4) : -1;
}
