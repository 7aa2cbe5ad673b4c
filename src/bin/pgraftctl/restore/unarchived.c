/*-------------------------------------------------------------------------
 *
 * unarchived.c
 *	  Has the primary archive its newest commits, before a restore deletes them on all members.
 *
 * The member that is restored may be stopped, so the primary is searched for among the members that its
 * consensus directory has recorded.  What follows depends on each member's state:
 *
 *	- The primary, with a superuser's session: it is asked to archive.
 *	- Running, but without such a session or an answer: unless another member is the primary, the restore
 *	  needs --allow-data-loss.
 *	- A standby, or starting, stopped or unreachable: it is skipped.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/unarchived.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/claim.h"
#include "pgraft/net.h"

#include "cluster/cluster.h"
#include "conf/conf.h"
#include "restore/restore.h"
#include "server/server.h"

#define PROBE_MS (CTL_ANSWER_SECONDS * 1000)

typedef struct Search
{
	const char *data_directory;
	const CtlIdentity *identity;
	PGconn	   *primary;		/* NULL = not found */
	const char *doubt;			/* names a member that may be the primary, and
								 * why that is unknown; or NULL */
} Search;

static void find_primary(Search *search);
static void ask_member(Search *search, const PgraftEndpoint *member);
static const char *inspect(Search *search, PGconn *connection, int id);
static const char *socket_directory(const char *data_directory);
static const char *recorded_login(const char *data_directory);

bool
ctl_archive_newest_commits(const CtlOptions *options, const CtlIdentity *identity)
{
	Search		search = {.data_directory = options->data_directory, .identity = identity};
	bool		is_found;
	bool		is_archived;

	find_primary(&search);
	is_found = search.primary != NULL;
	if (!is_found && search.doubt == NULL)
	{
		pg_log_warning("no primary could be asked to archive its newest commits");
		pg_log_warning_detail("Commits that are not archived cannot be restored, and will be deleted.");
		pg_log_warning_hint("To keep them, first start a majority of the members.");
		return true;
	}
	if (!is_found)
		pg_log_warning("%s", search.doubt);
	is_archived = is_found &&
		ctl_consult_primary(search.primary, &ctl_given_target, options->timeout_seconds);
	PQfinish(search.primary);
	if (is_archived || options->allow_data_loss)
		return true;
	pg_log_error("a restore %s delete WAL that is not archived yet", is_found ? "would" : "might");
	if (is_found)
		pg_log_error_hint("Repair archiving, or raise --timeout.");
	else
		pg_log_error_hint("Let a superuser log in there with PGUSER and ~/.pgpass, or stop that member.");
	pg_log_error_hint("To lose that WAL, add --allow-data-loss.");
	return false;
}

/* Asks the member's own server, and then each recorded member, until one is the primary. */
static void
find_primary(Search *search)
{
	int			own_id = search->identity->node_id;
	PGconn	   *own = ctl_connect_to_own(search->data_directory);
	bool		knows_own = own != NULL && inspect(search, own, own_id) == NULL;
	PgraftEndpoints list;

	if (ctl_read_endpoints(search->identity->directory, &list) != PGRAFT_STATE_FILE_GOOD)
		return;
	for (int i = 0; i < list.n && search->primary == NULL; i++)
		if (!knows_own || (int) list.members[i].id != own_id)
			ask_member(search, &list.members[i]);
}

/* Tries each way to log in to a member until its role is known.  Members on one machine share sockets. */
static void
ask_member(Search *search, const PgraftEndpoint *member)
{
	const char *port = psprintf("%u", member->port);
	const char *endpoint = ctl_endpoint(member->host, port);
	const char *ways[] = {
		endpoint, ctl_endpoint(socket_directory(search->data_directory), port),
		psprintf("%s %s", endpoint, recorded_login(search->data_directory))
	};
	const char *first_reason = NULL;

	if (pgraft_probe_postgres(member->host, member->port, PROBE_MS) != PGRAFT_PROBE_LISTENS ||
		ctl_ping(endpoint) == PQPING_REJECT)
		return;
	for (size_t way = 0; way < lengthof(ways); way++)
	{
		PGconn	   *connection = ctl_connect_within(psprintf("dbname=postgres %s", ways[way]), CTL_SLOW_SECONDS);
		const char *reason = inspect(search, connection, (int) member->id);

		if (reason == NULL)
			return;
		if (first_reason == NULL)
			first_reason = reason;
	}
	search->doubt = psprintf("could not ask member %u, which may be the primary: %s", member->id, first_reason);
}

/*
 * Stores the connection if it is a superuser's to the primary, and otherwise closes it.  Returns NULL if it
 * is stored or leads to a standby, and otherwise why it is of no use.
 */
static const char *
inspect(Search *search, PGconn *connection, int id)
{
	const char *cluster = search->identity->cluster_uid;
	const char *is_superuser = PQparameterStatus(connection, "is_superuser");
	const char *reason = NULL;
	CtlState	state;

	if (PQstatus(connection) != CONNECTION_OK)
		reason = psprintf("%s", ctl_reason(connection));
	else if (!ctl_query_state(connection, CTL_SLOW_SECONDS, &state))
		reason = state.reason;
	else if (ctl_number_of(state.node) != id || (cluster != NULL && strcmp(cluster, state.cluster) != 0))
		reason = "another server has its address";
	else if (state.writes && !state.removed)
	{
		if (is_superuser != NULL && strcmp(is_superuser, "on") == 0)
		{
			search->primary = connection;
			return NULL;
		}
		reason = psprintf("role \"%s\" is not a superuser", PQuser(connection));
	}
	PQfinish(connection);
	return reason;
}

/* Returns the first socket directory of the member, or else "localhost". */
static const char *
socket_directory(const char *data_directory)
{
	const char *directories;
	const char *first;

	if (ctl_is_ready(data_directory))
		return ctl_option_of(ctl_own_endpoint(data_directory), "host");
	directories = ctl_peek_setting(data_directory, "unix_socket_directories");
	first = directories != NULL ? ctl_conf_next_directory(&directories) : "";
	return first[0] != '\0' ? first : "localhost";
}

/* Returns the options for the superuser whose password "init" has saved next to the data directory, or "". */
static const char *
recorded_login(const char *data_directory)
{
	const char *path = pgraft_own_path(data_directory, "superuser.pgpass");
	char		user[NAMEDATALEN];

	if (sscanf(ctl_read_or_empty(path), "*:*:*:%63[^:]", user) != 1)
		return "";
	return ctl_with_option(ctl_with_option("", "user", user), "passfile", path);
}
