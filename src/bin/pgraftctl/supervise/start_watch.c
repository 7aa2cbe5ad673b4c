/*-------------------------------------------------------------------------
 *
 * start_watch.c
 *	  Watches the first moments of a server that "pgraftctl start" has started.
 *
 * A member accepts connections before it has done anything that can fail.  Only then does a standby
 * get and replay the WAL that it has missed, and a primary get promoted.  So the watch lasts until
 * that is done.  A member that finds no primary is watched only briefly: the operator may be about
 * to start the others.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/start_watch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/deadline.h"
#include "cluster/local_member.h"
#include "cluster/member_state.h"
#include "datadir/paths.h"
#include "server/postmaster.h"
#include "supervise/supervise.h"

#define IDLE_MS 1000			/* for a server that gets no WAL */
#define LONGEST_MS 5000
#define MEGABYTE (1024 * 1024)
#define LEAST_FREE_BYTES (16 * MEGABYTE)	/* a WAL segment of the usual size */

static bool works(const char *data_directory, PGconn **connection, char **goal);

bool
ctl_warn_of_full_disk(const char *data_directory)
{
	const char *const paths[] = {data_directory, ctl_paths(data_directory)->wal};

	for (size_t i = 0; i < lengthof(paths); i++)
	{
		uint64		bytes;

		if (!ctl_free_space(paths[i], &bytes) || bytes >= LEAST_FREE_BYTES)
			continue;
		pg_log_warning("the disk of \"%s\" has only %d MB of free space", paths[i], (int) (bytes / MEGABYTE));
		pg_log_warning_hint("Free some disk space, or enlarge the disk.  A full disk stops the server.");
		return true;
	}
	return false;
}

bool
ctl_survives_start(const char *data_directory, bool in_doubt)
{
	pid_t		postmaster = ctl_server_pid(data_directory);
	int64		began = ctl_now_ms();
	PGconn	   *connection = NULL;
	char	   *goal = NULL;
	bool		alive;

	for (;;)
	{
		bool		done = works(data_directory, &connection, &goal);

		/* a server that admits no session may be going down */
		int64		limit = in_doubt || connection == NULL || goal != NULL ? LONGEST_MS : IDLE_MS;

		alive = ctl_server_pid(data_directory) == postmaster && ctl_server_is_running(data_directory);
		if (!alive || (done && !in_doubt) || ctl_now_ms() - began >= limit || ctl_end_requested)
			break;
		ctl_pause(connection != NULL ? CTL_TIGHT_POLL_MS : 10 * CTL_TIGHT_POLL_MS);
	}
	PQfinish(connection);
	return alive && ctl_has_started(data_directory);
}

/*
 * Returns whether the server has taken up its role.  Keeps the session in *connection.  *goal
 * becomes the position that the primary had when it first sent WAL.
 */
static bool
works(const char *data_directory, PGconn **connection, char **goal)
{
	CtlState	state;

	if (*connection == NULL)
		*connection = ctl_connect_to_own(data_directory);
	if (PQstatus(*connection) != CONNECTION_OK || !ctl_ask_state(*connection, CTL_PROBE_SECONDS, &state))
	{
		/* a server outside HA mode has nothing left to do */
		if (PQstatus(*connection) == CONNECTION_OK && !ctl_is_silent(*connection))
			return true;
		PQfinish(*connection);
		*connection = NULL;
		return false;
	}
	if (state.writes || strcmp(state.role, "witness") == 0)
		return true;
	if (state.follows && *goal == NULL)
		*goal = ctl_value(ctl_try_query(*connection, "SELECT latest_end_lsn FROM pg_catalog.pg_stat_wal_receiver", 0, NULL, CTL_PROBE_SECONDS));
	return *goal != NULL &&
		ctl_value(ctl_try_query(*connection, psprintf("SELECT 1 WHERE pg_catalog.pg_last_wal_replay_lsn() >= '%s'", *goal), 0, NULL,
								CTL_PROBE_SECONDS)) != NULL;
}
