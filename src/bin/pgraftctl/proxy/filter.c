/*-------------------------------------------------------------------------
 *
 * filter.c
 *	  The rules by which a PgBouncer refuses the addresses of clients.
 *
 * Each server derives a filter from its pg_hba.conf (src/hba/hba_filter.c).  A PgBouncer gets that of the
 * server to which it leads.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/filter.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "internal.h"

char *
ctl_read_filter(const PGresult *logins, const char *host, int port, const char *former)
{
	if (PQntuples(logins) == 0)
		return NULL;
	if (PQgetvalue(logins, 0, 1)[0] == '\0' && (former == NULL || former[0] != '\0'))
		pg_log_warning("server %s:%d runs an older pgraft, so its \"pg_hba.conf\" does not apply to the addresses of clients",
					   host, port);
	return ctl_decode_bytea(PQgetvalue(logins, 0, 1));
}

/*
 * No client may be the proxy's own role.  PgBouncer would compare its password with the file, whatever
 * the server has by now, and give it the connection of the lookup.  The console needs no rule, because
 * PgBouncer admits its own account before it reads them.
 *
 * PgBouncer reads the rules after the password lookup.  So a client waits while there is no server, and is
 * then checked by that server's rules.
 */
char *
ctl_rules_text(const CtlProxy *proxy, const char *filter)
{
	const char *method = filter != NULL ? "scram-sha-256" : "reject";
	PQExpBuffer role = createPQExpBuffer();
	char	   *text;

	ctl_append_quoted(role, proxy->user, '"', "\"\"");
	text = psprintf("host all %s 0.0.0.0/0 reject\nhost all %s ::/0 reject\n%shost all all 0.0.0.0/0 %s\nhost all all ::/0 %s\n",
					role->data, role->data, filter != NULL ? filter : "", method, method);
	destroyPQExpBuffer(role);
	return text;
}
