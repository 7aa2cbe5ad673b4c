/*-------------------------------------------------------------------------
 *
 * private_server.c
 *	  Runs a server that only this command can reach, in pg_upgrade's mode.
 *
 * Such a server trusts each client, so its only socket is in its data directory.  It has no
 * background workers, because a subscription would keep reading from its publisher.  pgraft
 * does nothing in it (src/init.c).  It ends when this process ends.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/private_server.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cluster/cluster.h"
#include "server/server.h"
#include "upgrade/upgrade.h"

#define PORT "5432"				/* only names the socket */

static bool wait_until_ready(CtlPrivateServer *server, int seconds);

bool
ctl_start_private(const CtlUpgrade *upgrade, const char *bindir, const char *directory, bool durable,
				  int seconds, CtlPrivateServer *server)
{
	char	   *log_file = psprintf("%s/private.log", upgrade->work);
	char	   *hba_file = psprintf("%s/private_hba.conf", upgrade->work);
	const char *version = ctl_capture((char *[]) {ctl_program_of(bindir, "postgres"), "--version", NULL});
	int			major = version != NULL ? (int) strtol(version + strcspn(version, "0123456789"), NULL, 10) : 0;
	char	   *argv[] = {
		ctl_program_of(bindir, "postgres"), "-b", "-D", unconstify(char *, directory), "-p", PORT,
		"--listen_addresses=", "--unix_socket_directories=.", "--unix_socket_permissions=0700",
		psprintf("--hba_file=%s", hba_file), "--max_worker_processes=0", "--max_slot_wal_keep_size=-1",
		"--synchronous_standby_names=", "--logging_collector=off", "--log_destination=stderr",

		/* from 17 on, decoding would wait for these standbys */
		major >= 17 ? "--synchronized_standby_slots=" : "--synchronous_standby_names=",
		durable ? NULL : "--fsync=off", "--full_page_writes=off", NULL
	};
	char	   *log;

	if (!ctl_write_file(hba_file, "local all all trust\n", 0600))
		return false;
	(void) unlink(log_file);
	server->postmaster = (CtlChild) {.output = CTL_OUTPUT_LOGGED, .log_file = log_file,
									 .limit = CTL_LONG_WORK};
	server->postmaster.lifetime = CTL_STOPS_WITH_US;
	(void) ctl_spawn_postmaster(&server->postmaster, argv, directory);
	server->durable = durable;

	/* the directory's own path can be too long for a socket */
	server->endpoint = ctl_with_option(psprintf("host=/proc/%d/cwd port=" PORT " dbname=template1",
												(int) server->postmaster.pid), "user", upgrade->user);
	server->endpoint = ctl_with_option(server->endpoint, "options", "-c default_transaction_read_only=off");
	if (wait_until_ready(server, seconds))
		return true;
	(void) ctl_stop_private(server);
	pg_log_error("could not start a temporary server in \"%s\"", directory);
	if (ctl_read_file(log_file, &log))
		pg_log_error_detail("%s", log);
	return false;
}

static bool
wait_until_ready(CtlPrivateServer *server, int seconds)
{
	CtlWait		wait = ctl_begin_wait("a temporary server to start", CTL_SECONDS(seconds), 0);

	while (ctl_keep_waiting(&wait) && !ctl_await_child(&server->postmaster, CTL_TIGHT_POLL_MS))
		if (ctl_ping(server->endpoint) == PQPING_OK)
			return true;
	return false;
}

bool
ctl_stop_private(CtlPrivateServer *server)
{
	return ctl_end_child(&server->postmaster, server->durable ? SIGINT : SIGQUIT) == 0;
}
