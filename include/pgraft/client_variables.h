/*-------------------------------------------------------------------------
 *
 * client_variables.h
 *	  The environment variables with which a user chooses a server or shapes a session.
 *
 * libpq fills each gap in a connection string from them.  They are meant for the user's own
 * connection, so neither the server nor pgraftctl lets them reach a connection that pgraft
 * decides on.  Credentials and TLS settings are not among them: those are valid for all members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CLIENT_VARIABLES_H
#define PGRAFT_CLIENT_VARIABLES_H

#define PGRAFT_CLIENT_VARIABLES \
	"PGHOST", "PGHOSTADDR", "PGPORT", "PGSERVICE", "PGTARGETSESSIONATTRS", "PGLOADBALANCEHOSTS", \
	"PGCONNECT_TIMEOUT", "PGDATABASE", "PGOPTIONS", "PGAPPNAME", "PGGEQO", "PGCLIENTENCODING", "PGDATESTYLE"

#ifndef FRONTEND
/* Removes these variables, and PGTZ, from the environment of this server process. */
extern void pgraft_forget_client_variables(void);
#endif

#endif							/* PGRAFT_CLIENT_VARIABLES_H */
