/*-------------------------------------------------------------------------
 *
 * file_limit.c
 *	  Keeps the clients of a PgBouncer within its limit of open files.
 *
 * Each connection takes a descriptor.  If clients took them all, PgBouncer could not connect to a new
 * primary, and would disconnect the clients that wait for it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/file_limit.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/resource.h>

#include "internal.h"

#define LEAST_FILES 256			/* poll() refuses more entries than the limit */
#define MOST_FILES (1024 * 1024)

/* For PgBouncer's own files, and for clients that are about to be refused. */
#define SPARE_FILES(limit) (32 + (limit) / 16)

static int	count_server_connections(void);

static int	file_limit = MOST_FILES;

bool
ctl_raise_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return true;
	file_limit = (int) Min(limit.rlim_cur, MOST_FILES);
	limit.rlim_cur = Max(limit.rlim_cur, Min(limit.rlim_max, MOST_FILES));
	if (setrlimit(RLIMIT_NOFILE, &limit) == 0)
		file_limit = (int) Min(limit.rlim_cur, MOST_FILES);
	if (file_limit >= LEAST_FILES)
		return true;
	pg_log_error("the limit of %d open files is too low for a proxy, which needs %d", file_limit, LEAST_FILES);
	pg_log_error_hint("Raise the hard limit, with LimitNOFILE= in systemd or \"ulimit -n\" in a shell.");
	return false;
}

int
ctl_fit_clients(int wanted)
{
	static int	reported = 0;
	int			usable = file_limit - SPARE_FILES(file_limit);
	int			servers = count_server_connections();
	int			clients = usable - (servers > 0 ? Min(servers, usable / 2) : usable / 2);

	if (wanted <= clients)
		return wanted;
	if (servers > 0 && clients != reported)
	{
		pg_log_warning("the limit of %d open files allows %d clients for each PgBouncer, instead of %d", file_limit,
					   clients, wanted);
		pg_log_warning_detail("The other files are kept for connections to the servers.");
		pg_log_warning_hint("Raise the hard limit to " INT64_FORMAT ", with LimitNOFILE= in systemd or \"ulimit -n\" in a shell.  "
							"Or add: --pgbouncer-setting max_client_conn=%d",
							((int64) wanted + servers + 32) * 16 / 15 + 1, clients);
		reported = clients;
	}
	return clients;
}

/*
 * Returns how many server connections a PgBouncer can have, or 0 if that is unknown.  During a failover they
 * go to two servers.  The number never falls, so that a lost server changes nothing for clients.
 */
static int
count_server_connections(void)
{
	static int	most = 0;

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		most = Max(most, ctl_watches[i].max_connections);
	return 2 * most;
}
