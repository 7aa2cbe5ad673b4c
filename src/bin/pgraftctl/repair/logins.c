/*-------------------------------------------------------------------------
 *
 * logins.c
 *	  Lets members log in again after a restore has rolled their roles back.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/repair.h"

#define ANSWER_MS 2000

/*
 * This member may have joined after the recovery target.  It would miss its role only after the
 * next failover.
 */
bool
ctl_renew_login(const char *data_directory)
{
	char	   *name = ctl_read_setting(data_directory, "pgraft.name");
	char	   *host = ctl_read_postgres_host(data_directory);
	PGconn	   *own = ctl_connect_to_own(data_directory);
	bool		done = PQstatus(own) == CONNECTION_OK;

	if (done && name != NULL && ctl_has_role(data_directory, name))
	{
		PGconn	   *member = ctl_connect_within(psprintf("%s %s replication=true", ctl_read_login(data_directory),
														 ctl_endpoint(host, PQport(own))),
												ANSWER_MS / 1000);

		done = PQstatus(member) == CONNECTION_OK || ctl_make_role(own, data_directory, name);
		PQfinish(member);
	}
	PQfinish(own);
	return done;
}
