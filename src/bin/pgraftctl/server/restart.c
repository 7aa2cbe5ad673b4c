/*-------------------------------------------------------------------------
 *
 * restart.c
 *	  Brings a running server to new settings: restarts it as its owner would, or stops it first.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/restart.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "datadir/datadir.h"
#include "datadir/journal.h"
#include "server/server.h"

static void restart_unmanaged(const char *data_directory, pid_t old, int timeout_seconds);
static bool wait_for_restart(const char *data_directory, pid_t old, int timeout_seconds);

/* So a running server has what is in the files, also after an interruption. */
bool
ctl_configure_server(const CtlMemberSpec *spec)
{
	if (ctl_server_is_running(spec->data_directory) && !ctl_is_configured(spec) &&
		ctl_stop_server(spec->data_directory) != CTL_OK)
		return false;
	return ctl_write_configuration(spec) && ctl_forget_leaving(spec->data_directory);
}

bool
ctl_restart_managed(const char *data_directory, const char *unit, int timeout_seconds)
{
	pid_t		old = ctl_server_is_running(data_directory) ? ctl_server_pid(data_directory) : 0;
	CtlManager	manager = ctl_recorded_manager(data_directory, unit);
	char	   *packaged[] = {CTL_PACKAGED_TOOL, manager.version, manager.name, "restart", NULL};
	int			seconds = 1;	/* each way waits for the server itself */

	if (manager.kind == CTL_BY_HAND)
		restart_unmanaged(data_directory, old, timeout_seconds);
	else if (manager.kind == CTL_BY_DEBIAN)
		(void) ctl_run_quietly(packaged, CTL_LONG_WORK);
	else if (!ctl_request_job(&manager, "restart", true))
	{
		pg_log_info("run this command in another terminal, which this one waits for: %s",
					ctl_manager_command(&manager, data_directory, "restart"));
		seconds = timeout_seconds;
	}
	return wait_for_restart(data_directory, old, seconds) ||
		ctl_fail("could not restart the server in \"%s\"", data_directory);
}

static void
restart_unmanaged(const char *data_directory, pid_t old, int timeout_seconds)
{
	const char *log = ctl_open_log(data_directory);
	char	   *argv[] = {
		ctl_find_program("pg_ctl"), "stop", "-s", "-w", "-t", psprintf("%d", timeout_seconds),
		"-D", unconstify(char *, data_directory), NULL
	};

	if (log == NULL)
		log = ctl_paths(data_directory)->log;

	/* its port may come from PGPORT */
	if (old != 0)
		ctl_keep_server_environment(old);
	else
		ctl_share_environment();
	if (old == 0 || ctl_run_quietly(argv, CTL_LONG_WORK) == 0)
		ctl_repeat_last_start(data_directory, log, timeout_seconds);
}

static bool
wait_for_restart(const char *data_directory, pid_t old, int timeout_seconds)
{
	CtlWait		wait = ctl_begin_wait("the server to restart",
									  CTL_SECONDS(timeout_seconds), CTL_POLL_MS);

	do
	{
		if (ctl_server_is_running(data_directory) && ctl_server_pid(data_directory) != old &&
			ctl_has_started(data_directory))
			return true;
	} while (ctl_keep_waiting(&wait));
	return false;
}
