/*-------------------------------------------------------------------------
 *
 * logins.c
 *	  Follows the changes of roles and databases.
 *
 * A pooled session keeps the settings that it got at its login, and pg_hba.conf was applied only then.  So
 * the proxy replaces the connections of a PgBouncer when a role or database that it has a pool for changes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "internal.h"

/* The syntax of PgBouncer's file has no quotes for names. */
#define PLAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

/* PgBouncer needs quadratic time to load its entries.  Beyond this number, only what has a pool gets one. */
#define EAGER_LIMITS 500

static int	compare_objects(const void *a, const void *b);
static bool has_new_password(const char *role, CtlLoginList before, CtlLoginList after);
static void follow_list(CtlPooler *pooler, int server, CtlLoginList before, CtlLoginList after);
static void follow_object(CtlPooler *pooler, int server, const PGresult *pools, const CtlLoginObject *before,
						  const CtlLoginObject *after);
static bool has_pool(const PGresult *pools, const CtlLoginObject *object);
static void follow_limits(const CtlProxy *proxy);
static void update_limit(const CtlProxy *proxy, const CtlLoginObject *object, bool may_add);
static CtlLoginObject *find_object(CtlLoginList list, bool is_role, const char *name);

static CtlLoginList lists[CTL_PROXY_SLOTS];
static CtlLoginList limits;
static int	limits_source = CTL_NO_SERVER;	/* the server whose present list
											 * is in "limits" */

void
ctl_follow_logins(const CtlProxy *proxy)
{
	for (int server = 0; server < CTL_PROXY_SLOTS; server++)
	{
		CtlLoginList list = ctl_watches[server].new_logins;

		if (list.objects == NULL && ctl_watches[server].host != NULL)
			continue;
		ctl_watches[server].new_logins = (CtlLoginList) {0};
		if (list.objects != NULL)
			qsort(list.objects, list.n, sizeof(CtlLoginObject), compare_objects);
		if (ctl_servers[server].service == CTL_SERVES_WRITERS &&
			has_new_password(proxy->user, lists[server], list))
			ctl_schedule_password_check();
		for (int i = 0; i < ctl_n_poolers && list.objects != NULL && lists[server].objects != NULL; i++)
			follow_list(&ctl_poolers[i], server, lists[server], list);
		pg_free(lists[server].objects);
		lists[server] = list;
		if (server == limits_source)
			limits_source = CTL_NO_SERVER;
	}
	follow_limits(proxy);
}

CtlLoginList
ctl_connection_limits(void)
{
	return limits;
}

static int
compare_objects(const void *a, const void *b)
{
	const CtlLoginObject *one = a;
	const CtlLoginObject *other = b;

	return one->is_role != other->is_role ? one->is_role - other->is_role : strcmp(one->name, other->name);
}

static bool
has_new_password(const char *role, CtlLoginList before, CtlLoginList after)
{
	const CtlLoginObject *old = find_object(before, true, role);
	const CtlLoginObject *new = find_object(after, true, role);

	return old != NULL && new != NULL && old->password != new->password;
}

/* Walks through both sorted lists, and acts on each object. */
static void
follow_list(CtlPooler *pooler, int server, CtlLoginList before, CtlLoginList after)
{
	PGresult   *pools = ctl_query_pooler(pooler, "SHOW POOLS");
	int			i = 0;
	int			j = 0;

	while (i < before.n || j < after.n)
	{
		int			order = i == before.n ? 1 : j == after.n ? -1 :
			compare_objects(&before.objects[i], &after.objects[j]);

		follow_object(pooler, server, pools, order <= 0 ? &before.objects[i] : NULL,
					  order >= 0 ? &after.objects[j] : NULL);
		i += order <= 0;
		j += order >= 0;
	}
	PQclear(pools);
}

/*
 * Acts on one object, which is NULL before it was created or after it was dropped.  A PgBouncer
 * follows its own server, or any while it has none.  The primary's new password and a termination count
 * on all ports, because they can be reported before a standby has replayed that password.
 */
static void
follow_object(CtlPooler *pooler, int server, const PGresult *pools, const CtlLoginObject *before,
			  const CtlLoginObject *after)
{
	const CtlLoginObject *object = before != NULL ? before : after;
	bool		follows = pooler->route.server == server || pooler->route.is_paused;

	if ((follows || ctl_servers[server].service == CTL_SERVES_WRITERS) && before != NULL && before->is_role &&
		(after == NULL || after->password != before->password) &&
		has_pool(pools, object))
		ctl_record_old_clients(pooler, object->name);
	if (before != NULL && after != NULL && after->terminations > before->terminations)
		ctl_record_termination(pooler, object->name);
	if (!follows ||
		(before != NULL && after != NULL && after->settings == before->settings &&
		 after->changes <= before->changes) || !has_pool(pools, object))
		return;
	if (before == NULL && !object->is_role)
		ctl_forget_unused_database(pooler, pools, object->name);

	/* even a new object may have changed since its first login */
	pooler->route.needs_reconnect = true;
}

static bool
has_pool(const PGresult *pools, const CtlLoginObject *object)
{
	int			column = PQfnumber(pools, object->is_role ? "user" : "database");

	for (int row = 0; row < PQntuples(pools); row++)
		if (strcmp(PQgetvalue(pools, row, column), object->name) == 0)
			return true;
	return false;
}

/* Gives the PgBouncers the primary's limits.  It may have sent its list before it became the primary. */
static void
follow_limits(const CtlProxy *proxy)
{
	int			primary = ctl_choose_primary(ctl_servers);

	if (primary == CTL_NO_SERVER || primary == limits_source)
		return;
	limits_source = primary;
	for (int i = 0; i < lists[primary].n; i++)
		update_limit(proxy, &lists[primary].objects[i], limits.n < EAGER_LIMITS);
}

void
ctl_limit_pools(const CtlProxy *proxy, const PGresult *pools)
{
	if (limits.n < EAGER_LIMITS || limits_source == CTL_NO_SERVER)
		return;
	for (int row = 0; row < PQntuples(pools); row++)
	{
		const CtlLoginObject *role = find_object(lists[limits_source], true, ctl_field(pools, row, "user"));
		const CtlLoginObject *database = find_object(lists[limits_source], false, ctl_field(pools, row, "database"));

		if (role != NULL)
			update_limit(proxy, role, true);
		if (database != NULL)
			update_limit(proxy, database, true);
	}
}

bool
ctl_can_limit(const char *name)
{
	return name[strspn(name, PLAIN_CHARACTERS)] == '\0' && strcmp(name, "pgbouncer") != 0;
}

/*
 * Takes the connection limit of a role or database, and schedules a reload if it has changed.  An entry
 * stays with the limit 0, because PgBouncer would keep a role's limit, and drop a database's clients.
 */
static void
update_limit(const CtlProxy *proxy, const CtlLoginObject *object, bool may_add)
{
	int			limit = Max(object->connection_limit, 0);
	CtlLoginObject *known = find_object(limits, object->is_role, object->name);

	if (limit == (known != NULL ? known->connection_limit : 0) || (known == NULL && !may_add) ||
		(object->is_role && proxy->version < CTL_PGBOUNCER_CURRENT) || !ctl_can_limit(object->name))
		return;
	if (known == NULL)
	{
		limits.objects = pg_realloc(limits.objects, sizeof(CtlLoginObject) * (limits.n + 1));
		for (known = &limits.objects[limits.n++];
			 known > limits.objects && compare_objects(known - 1, object) > 0; known--)
			known[0] = known[-1];
		*known = *object;
	}
	known->connection_limit = limit;
	for (int i = 0; i < ctl_n_poolers; i++)
		ctl_poolers[i].route.needs_reload = true;
}

/* Returns the role or database of this name in a sorted list, or NULL. */
static CtlLoginObject *
find_object(CtlLoginList list, bool is_role, const char *name)
{
	CtlLoginObject key = {.is_role = is_role};

	strlcpy(key.name, name, sizeof(key.name));
	return list.n > 0 ? bsearch(&key, list.objects, list.n, sizeof(key), compare_objects) : NULL;
}
