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

#include <sys/stat.h>
#include <unistd.h>

#include "datadir/member_settings.h"
#include "server/postmaster.h"
#include "server/restart.h"
#include "server/service.h"
#include "server/start.h"
#include "util/spawn.h"

#define LOOK_AGAIN_MS 100

static char *log_file(const char *data_directory);
static bool wait_for_restart(const char *data_directory, pid_t old, int timeout_seconds);

/* So a running server has what is in the files, also after an interruption. */
bool
ctl_configure_server(const CtlOptions *options, const char *name)
{
	if (ctl_server_is_running(options->data_directory) && !ctl_is_configured(options, name) &&
		ctl_stop_server(options->data_directory) != CTL_OK)
		return false;
	return ctl_write_configuration(options, name);
}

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
	else if (ctl_packaged_cluster(data_directory, &version, &name))
	{
		argv[n++] = CTL_PACKAGED_TOOL;
		argv[n++] = version;
		argv[n++] = name;
		argv[n++] = "restart";
	}
	else
	{
		log = log_file(data_directory);

		/* its port may come from PGPORT */
		if (old != 0)
			ctl_keep_server_environment(old);
		else
			ctl_share_environment();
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
