/*-------------------------------------------------------------------------
 *
 * answers.c
 *	  Keeps what the members have answered, for the files that act on it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/answers.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "internal.h"
#include "queries.h"

CtlWatch	ctl_watches[CTL_PROXY_SLOTS];

static bool is_in_maintenance = false;

/* An error must not take the server out of service. */
void
ctl_take_logins(CtlWatch *watch, const PGresult *rows)
{
	CtlLoginList *list = &watch->new_logins;
	bool		has_failed = PQresultStatus(rows) != PGRES_TUPLES_OK;
	char	   *filter = ctl_read_filter(rows, watch->host, watch->port, watch->filter);

	if (has_failed && !watch->has_failed_logins)
		pg_log_warning("could not read the roles and rules of server %s:%d%s: %s", watch->host, watch->port,
					   watch->filter == NULL ? ", so its clients are refused" : "", PQresultErrorMessage(rows));
	watch->has_failed_logins = has_failed;
	if (filter != NULL)
	{
		watch->has_new_filter |= watch->filter == NULL || strcmp(watch->filter, filter) != 0;
		pg_free(watch->filter);
		watch->filter = filter;
	}
	if (PQntuples(rows) <= 1)
		return;
	strlcpy(watch->logins_hash, PQgetvalue(rows, 0, 2), sizeof(watch->logins_hash));
	list->n = PQntuples(rows) - 1;
	list->objects = pg_realloc(list->objects, sizeof(CtlLoginObject) * list->n);
	for (int row = 1; row <= list->n; row++)
	{
		CtlLoginObject *object = &list->objects[row - 1];

		object->is_role = strcmp(PQgetvalue(rows, row, 0), "role") == 0;
		strlcpy(object->name, PQgetvalue(rows, row, 1), sizeof(object->name));
		object->settings = strtoi64(PQgetvalue(rows, row, 2), NULL, 10);
		object->password = strtoi64(PQgetvalue(rows, row, 3), NULL, 10);
		object->terminations = strtoi64(PQgetvalue(rows, row, 4), NULL, 10);
		object->connection_limit = ctl_number_of(PQgetvalue(rows, row, 5));
		object->changes = strtoi64(PQgetvalue(rows, row, 6), NULL, 10);
	}
}

/* The proxy has its member's name, perhaps followed by a port as in its default name. */
void
ctl_take_maintenance(const CtlProxy *proxy, const PGresult *members)
{
	is_in_maintenance = false;
	for (int row = 0; row < PQntuples(members); row++)
	{
		const char *name = PQgetvalue(members, row, MEMBER_NAME);
		size_t		length = strlen(name);

		if (strncmp(proxy->name, name, length) == 0 &&
			(proxy->name[length] == '\0' || proxy->name[length] == ':'))
			is_in_maintenance = PQgetvalue(members, row, MEMBER_IS_IN_MAINTENANCE)[0] == 't';
	}
}

const char *
ctl_why_in_maintenance(void)
{
	return is_in_maintenance ? "not ready: the member on this machine is in maintenance\n" : NULL;
}
