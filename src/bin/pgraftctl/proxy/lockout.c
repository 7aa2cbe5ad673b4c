/*-------------------------------------------------------------------------
 *
 * lockout.c
 *	  Disconnects clients that have logged in with a former password.
 *
 * On a server they stay until pg_terminate_backend() ends them.  That function cannot reach a client of
 * PgBouncer, who would continue with the key of the role's next login.  So the proxy disconnects them when
 * the server reports a terminated session of the role.  It does the same when their pool is empty, because
 * there is no session to terminate then.  Pools that have such clients do not expire (steer.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/lockout.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "internal.h"

typedef struct CtlOldClient
{
	char		key[2 * CTL_ADDRESS_SIZE];	/* first, for compare_keys() */
	char		role[NAMEDATALEN];
	bool		is_terminated;
	bool		is_present;
} CtlOldClient;

static bool is_client(const PGresult *sockets, int row);
static void make_key(const PGresult *sockets, int row, CtlOldClient *client);
static CtlOldClient *find_old_client(const CtlPooler *pooler, const PGresult *sockets, int row);
static int	compare_keys(const void *a, const void *b);
static bool has_empty_pool(const PGresult *sockets, int row);

/* SHOW SOCKETS also lists a client that has begun to log in, and may complete that with the old password. */
void
ctl_record_old_clients(CtlPooler *pooler, const char *role)
{
	PGresult   *sockets = ctl_query_pooler(pooler, "SHOW SOCKETS");
	int			n = pooler->n_old_clients;

	pooler->old_clients = pg_realloc(pooler->old_clients, sizeof(CtlOldClient) * (n + PQntuples(sockets)));
	for (int row = 0; row < PQntuples(sockets); row++)
	{
		CtlOldClient *client = &pooler->old_clients[n];

		if (!is_client(sockets, row) || strcmp(ctl_field(sockets, row, "user"), role) != 0 ||
			find_old_client(pooler, sockets, row) != NULL)
			continue;
		memset(client, 0, sizeof(*client));
		make_key(sockets, row, client);
		strlcpy(client->role, role, sizeof(client->role));
		n++;
	}
	pooler->n_old_clients = n;
	qsort(pooler->old_clients, n, sizeof(CtlOldClient), compare_keys);
	PQclear(sockets);
}

void
ctl_record_termination(CtlPooler *pooler, const char *role)
{
	for (int i = 0; i < pooler->n_old_clients; i++)
		if (strcmp(pooler->old_clients[i].role, role) == 0)
			pooler->old_clients[i].is_terminated = true;
}

/* In session mode a client that has a server connection is terminated with it, as on a server. */
void
ctl_lock_out_old_clients(const CtlProxy *proxy, CtlPooler *pooler, int64 now)
{
	PGresult   *sockets = pooler->n_old_clients > 0 ? ctl_query_pooler(pooler, "SHOW SOCKETS") : NULL;
	bool	   *chosen = pg_malloc0(PQntuples(sockets));
	int			n_chosen = 0;
	int			n = 0;

	for (int row = 0; row < PQntuples(sockets); row++)
	{
		CtlOldClient *client = is_client(sockets, row) ? find_old_client(pooler, sockets, row) : NULL;

		if (client == NULL)
			continue;
		client->is_present = true;
		if (ctl_has_session_mode(proxy, pooler->config.port) && ctl_field(sockets, row, "link")[0] != '\0')
			continue;
		chosen[row] = client->is_terminated ||
			(ctl_route_is_settled(&pooler->route, now) && has_empty_pool(sockets, row));
		n_chosen += chosen[row];
	}
	if (n_chosen > 0 && ctl_close_sockets(proxy, pooler, sockets, chosen))
		pg_log_info(ngettext("%s: disconnected %d client that had logged in with an old password",
							 "%s: disconnected %d clients that had logged in with an old password", n_chosen),
					ctl_port_names[pooler->config.port], n_chosen);
	for (int i = 0; i < pooler->n_old_clients; i++)
	{
		if (!pooler->old_clients[i].is_present)
			continue;
		pooler->old_clients[n] = pooler->old_clients[i];
		pooler->old_clients[n++].is_present = false;
	}
	pooler->n_old_clients = n;
	pg_free(chosen);
	PQclear(sockets);
}

static bool
is_client(const PGresult *sockets, int row)
{
	return ctl_field(sockets, row, "type")[0] == 'C';
}

/* Sets the key that tells this client from a later one with the same port. */
static void
make_key(const PGresult *sockets, int row, CtlOldClient *client)
{
	snprintf(client->key, sizeof(client->key), "%s %s %s", ctl_field(sockets, row, "addr"),
			 ctl_field(sockets, row, "port"), ctl_field(sockets, row, "connect_time"));
}

static CtlOldClient *
find_old_client(const CtlPooler *pooler, const PGresult *sockets, int row)
{
	CtlOldClient client;

	make_key(sockets, row, &client);
	return bsearch(&client, pooler->old_clients, pooler->n_old_clients, sizeof(CtlOldClient), compare_keys);
}

static int
compare_keys(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* Returns whether the pool of the client in this row has no connection that has logged in. */
static bool
has_empty_pool(const PGresult *sockets, int row)
{
	const char *user = ctl_field(sockets, row, "user");
	const char *database = ctl_field(sockets, row, "database");
	int			types = PQfnumber(sockets, "type");

	for (int i = 0; i < PQntuples(sockets); i++)
		if (PQgetvalue(sockets, i, types)[0] == 'S' && strcmp(ctl_field(sockets, i, "user"), user) == 0 &&
			strcmp(ctl_field(sockets, i, "database"), database) == 0 && strcmp(ctl_field(sockets, i, "state"), "sv_login") != 0)
			return false;
	return true;
}
