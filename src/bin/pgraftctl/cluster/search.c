/*-------------------------------------------------------------------------
 *
 * search.c
 *	  Searches for the primary of a cluster.
 *
 * A server is the primary if it has a lease and belongs to the wanted cluster.  A candidate is ruled out if
 * it has no lease, if nothing listens at its address, or if it is starting or stopping.  Any other
 * leaves a doubt: it may be silent, refuse the login, or be another server than the expected one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/search.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/claim.h"
#include "pgraft/net.h"

#include "cluster/release.h"
#include "cluster/search.h"
#include "datadir/datadir.h"

#define PROBE_MS 2000

/* What a failed login has shown of a server. */
typedef enum Presence
{
	SERVER_LISTENS,
	SERVER_IS_SILENT,
	SERVER_IS_DOWN
} Presence;

static void add_members(CtlSearch *search, const CtlState *state, const char *own_address);
static bool ask_candidates(CtlSearch *search, bool is_hurried);
static PGconn *log_in(CtlSearch *search, CtlCandidate *candidate, bool is_hurried);
static PGconn *dial_candidate(const CtlSearch *search, const CtlCandidate *candidate, const char *conninfo,
							  bool is_hurried);
static Presence diagnose(CtlSearch *search, PGconn *connection, const char *conninfo);
static const char *find_objection(CtlSearch *search, CtlCandidate *candidate, PGconn *connection);
static bool is_primary(const CtlSearch *search, const CtlState *state);
static bool knows_cluster(const CtlState *state);

void
ctl_add_candidate(CtlSearch *search, const char *address, int id)
{
	const CtlCandidate *known = search->candidates;

	for (; known < search->candidates + search->n_candidates; known++)
		if (strcmp(known->address, address) == 0 && (known->id == 0 || known->id == id))
			return;
	if (search->n_candidates < CTL_MAX_ENDPOINTS)
		search->candidates[search->n_candidates++] = (CtlCandidate) {.address = address, .id = id};
}

void
ctl_add_hosts(CtlSearch *search, const char *conninfo)
{
	for (CtlListCell *cell = ctl_endpoints_of(conninfo).head; cell != NULL; cell = cell->next)
		ctl_add_candidate(search, ((CtlListCell *) ctl_track_memory(cell))->text, 0);
}

/* Adds the members that a server knows, beginning with its primary.  It is at `own_address` itself. */
static void
add_members(CtlSearch *search, const CtlState *state, const char *own_address)
{
	for (int pass = 0; pass < 2 && state->ids[0] != '\0'; pass++)
		for (int i = 0; i < ctl_count_items(state->ids); i++)
		{
			int			id = ctl_number_of(ctl_item_of(state->ids, i));
			const char *address = ctl_endpoint(ctl_item_of(state->hosts, i), ctl_item_of(state->ports, i));

			if (pass > 0 || id == state->primary)
				ctl_add_candidate(search, id == ctl_number_of(state->node) ? own_address : address, id);
		}
}

void
ctl_add_local_logins(CtlSearch *search, const char *socket_directory, const char *data_directory)
{
	const char *login = search->logins[0];
	const char *path = data_directory != NULL ? pgraft_own_path(data_directory, "superuser.pgpass") : NULL;
	char		user[NAMEDATALEN];

	search->logins[1] = ctl_with_option(login, "host", socket_directory);
	if (path != NULL && sscanf(ctl_read_or_empty(path), "*:*:*:%63[^:]", user) == 1)
		search->logins[2] = ctl_with_option(ctl_with_option(ctl_without_option(login, "password"), "user", user),
											"passfile", path);
}

/* A login through a socket may have needed no password, and so it may not work over the network. */
CtlSearch
ctl_search_from(PGconn *connection)
{
	CtlSearch	search = {.need = CTL_NEEDS_EXTENSION, .seconds = CTL_SLOW_SECONDS};
	CtlState	state;

	if (PQstatus(connection) != CONNECTION_OK)
		ctl_reset(connection);
	search.logins[0] = ctl_login_of(connection);
	if (is_absolute_path(PQhost(connection)))
		ctl_add_local_logins(&search, PQhost(connection),
							 ctl_value(ctl_try_query(connection, "SHOW data_directory", 0, NULL, CTL_ANSWER_SECONDS)));
	if (ctl_query_state(connection, CTL_ANSWER_SECONDS, &state) && knows_cluster(&state))
	{
		search.cluster = state.cluster;
		search.observer = ctl_knows_schema(connection) ? connection : NULL;
		add_members(&search, &state, ctl_endpoint_of(connection));
	}
	if (search.n_candidates == 0)
		search.doubt = "the server does not know the members of its cluster";
	return search;
}

CtlSearch
ctl_search_as_member(const char *data_directory, CtlSearchNeed need, int seconds)
{
	CtlSearch	search = {.need = need, .seconds = seconds, .logins = {""}};
	const char *directory = ctl_consensus_directory(data_directory);
	const char *hosts = ctl_recorded_hosts(directory);
	CtlIdentity identity;
	CtlFileError error;

	if (!ctl_read_identity_in(directory, &identity, &error) || identity.node_id == 0 || hosts == NULL)
		search.doubt = psprintf("could not read the cluster's members in \"%s\"", directory);
	else
	{
		search.cluster = identity.cluster_uid;
		search.logins[0] = ctl_read_login(data_directory);
		ctl_add_hosts(&search, hosts);
	}
	return search;
}

CtlSearchResult
ctl_search_primary(CtlSearch *search)
{
	if (search->reasons == NULL)
		search->reasons = "";
	if ((search->n_candidates > 1 && !search->asks_all && ask_candidates(search, true)) ||
		ask_candidates(search, false))
		return CTL_PRIMARY_FOUND;
	if (search->too_old.message == NULL || search->asks_all)
		return search->doubt != NULL ? CTL_PRIMARY_IN_DOUBT : CTL_NO_PRIMARY;
	(void) ctl_file_error(NULL, search->too_old.message, search->too_old.hint);
	return CTL_SERVER_TOO_OLD;
}

/* Returns true if a candidate is the primary.  A hurried round leaves the silent ones for the next. */
static bool
ask_candidates(CtlSearch *search, bool is_hurried)
{
	for (int i = 0; i < search->n_candidates; i++)
	{
		CtlCandidate *candidate = &search->candidates[i];
		PGconn	   *connection;

		if (candidate->is_asked ||
			(search->skipped != NULL && strcmp(search->skipped, candidate->address) == 0))
			continue;
		connection = log_in(search, candidate, is_hurried);
		if (!candidate->is_asked)
			continue;
		if (connection != NULL && is_primary(search, &candidate->state) && !search->asks_all)
		{
			search->connection = connection;
			search->primary = *candidate;
			return true;
		}
		if (connection != NULL && candidate->state.primary_of > search->former.state.primary_of)
			search->former = *candidate;
		search->reasons = psprintf("%s%s%s: %s", search->reasons, search->reasons[0] != '\0' ? "\n" : "",
								   candidate->address, connection != NULL ? "it is not the primary" : candidate->reason);
		PQfinish(connection);
	}
	return false;
}

PGconn *
ctl_log_in(CtlSearch *search, CtlCandidate *candidate)
{
	return log_in(search, candidate, false);
}

/* Like ctl_log_in().  If it is hurried and a login gets no answer, the candidate does not count as asked. */
static PGconn *
log_in(CtlSearch *search, CtlCandidate *candidate, bool is_hurried)
{
	Presence	presence = SERVER_LISTENS;

	candidate->reason = "the command was interrupted";
	for (int i = 0; i < CTL_MAX_LOGINS && !ctl_end_requested; i++)
	{
		const char *conninfo;
		const char *reason;
		PGconn	   *connection;

		/* at another host, only the id shows that it is the same server */
		if (search->logins[i] == NULL ||
			(ctl_option_of(search->logins[i], "host") != NULL ? candidate->id == 0 : presence != SERVER_LISTENS))
			continue;
		conninfo = psprintf("%s%s %s target_session_attrs=any", search->seconds != 0 ? "dbname=postgres " : "",
							candidate->address, search->logins[i]);
		connection = dial_candidate(search, candidate, conninfo, is_hurried);
		if (is_hurried && PQstatus(connection) != CONNECTION_OK && ctl_is_silent(connection))
		{
			PQfinish(connection);
			return NULL;
		}
		reason = PQstatus(connection) == CONNECTION_OK ? find_objection(search, candidate, connection) :
			ctl_reason(connection);
		if (reason == NULL)
		{
			candidate->login = search->logins[i];
			candidate->is_asked = true;
			return connection;
		}
		if (i == 0)
		{
			candidate->reason = pnstrdup(reason, strcspn(reason, "\n"));
			presence = diagnose(search, connection, conninfo);
		}
		PQfinish(connection);
	}
	candidate->is_asked = true;
	if (presence != SERVER_IS_DOWN && search->doubt == NULL)
		search->doubt = psprintf("could not ask %s, which may be the primary: %s",
								 candidate->id != 0 ? psprintf("member %d", candidate->id) : candidate->address,
								 candidate->reason);
	return NULL;
}

/* Opens one connection to a candidate.  If that takes long, it finds out which others are silent. */
static PGconn *
dial_candidate(const CtlSearch *search, const CtlCandidate *candidate, const char *conninfo, bool is_hurried)
{
	CtlDial		dial = {.observer = candidate->id != 0 ? search->observer : NULL, .id = candidate->id};
	PGconn	   *connection;

	dial.seconds = search->seconds != 0 ? search->seconds : ctl_member_connect_seconds();
	if (is_hurried)
		dial.seconds = Min(dial.seconds, CTL_PROBE_SECONDS);
	for (int n = 0; n < search->n_candidates; n++)
	{
		const CtlCandidate *other = &search->candidates[n];

		for (int i = 0; i < CTL_MAX_LOGINS && !other->is_asked; i++)
			if (search->logins[i] != NULL &&
				(i == 0 || (other->id != 0 && ctl_option_of(search->logins[i], "host") != NULL)))
				ctl_dial_next(&dial, psprintf("dbname=postgres %s", other->address), search->logins[i]);
	}
	connection = ctl_connect_in_turn(psprintf("dbname=postgres %s", conninfo), &dial);
	return search->seconds == 0 ? ctl_retry_for_replication(connection, conninfo) : connection;
}

/* Finds out why a connection is of no use.  libpq has no code for a refused one. */
static Presence
diagnose(CtlSearch *search, PGconn *connection, const char *conninfo)
{
	const char *address = ctl_option_of(conninfo, "hostaddr");
	PgraftProbe probe;

	if (ctl_is_silent(connection))
	{
		search->has_silent = true;
		return SERVER_IS_SILENT;
	}
	if (PQstatus(connection) == CONNECTION_OK)
		return SERVER_LISTENS;
	if (ctl_stays_silent(ctl_endpoint_of(connection)))
		return SERVER_IS_SILENT;
	probe = pgraft_probe_postgres(address != NULL ? address : PQhost(connection),
								  (unsigned int) ctl_number_of(PQport(connection)), PROBE_MS);
	if (probe != PGRAFT_PROBE_LISTENS)
		return probe == PGRAFT_PROBE_REFUSES ? SERVER_IS_DOWN : SERVER_IS_SILENT;
	if (search->seconds == 0 ? ctl_member_is_busy(conninfo) : ctl_is_busy(conninfo))
	{
		search->has_answer = true;
		return ctl_ping(conninfo) == PQPING_REJECT ? SERVER_IS_DOWN : SERVER_LISTENS;
	}
	search->wants_password |= PQconnectionNeedsPassword(connection) || PQconnectionUsedPassword(connection);
	return SERVER_LISTENS;
}

/* Reads the server's state, and adds the members that it names.  Returns why it will not do, or NULL. */
static const char *
find_objection(CtlSearch *search, CtlCandidate *candidate, PGconn *connection)
{
	CtlState   *state = &candidate->state;
	const char *is_superuser = PQparameterStatus(connection, "is_superuser");

	search->has_answer = true;
	if (search->objection != NULL)
		return search->objection(search, candidate, connection);
	if (!ctl_query_state(connection, Max(search->seconds, CTL_ANSWER_SECONDS), state))
		return state->reason;
	if (candidate->id != 0 && candidate->id != ctl_number_of(state->node))
		return "another server has its address";
	if (search->cluster_name != NULL &&
		strcmp(search->cluster_name, ctl_value_or_empty(ctl_try_query(connection, "SHOW pgraft.cluster_id", 0, NULL, CTL_ANSWER_SECONDS))) != 0)
		return "it belongs to another cluster";
	if (!is_primary(search, state) || search->asks_all)
		add_members(search, state, candidate->address);
	if (search->cluster != NULL && strcmp(search->cluster, state->cluster) != 0 &&
		(knows_cluster(state) || state->primary_of != 0 || state->relay_of != 0))
	{
		if (search->foreign == NULL && is_primary(search, state))
			search->foreign = candidate->address;
		return "it belongs to another cluster";
	}
	if (!ctl_check_library(connection, &search->too_old))
		return search->too_old.message;
	if (!is_primary(search, state))
		return NULL;
	if (search->need == CTL_NEEDS_SUPERUSER && (is_superuser == NULL || strcmp(is_superuser, "on") != 0))
		return psprintf("role \"%s\" is not a superuser", PQuser(connection));
	if (search->need == CTL_NEEDS_EXTENSION && !ctl_knows_schema(connection))
		return psprintf("database \"%s\" does not have the extension", PQdb(connection));
	return NULL;
}

static bool
is_primary(const CtlSearch *search, const CtlState *state)
{
	return (state->writes && state->primary_of != 0 && !state->removed) ||
		(search->need == CTL_NEEDS_SOURCE && state->relay_of != 0);
}

/* A server reports the number 0 until it has read its consensus directory, or has been invited. */
static bool
knows_cluster(const CtlState *state)
{
	return strtou64(state->cluster, NULL, 16) != 0;
}
