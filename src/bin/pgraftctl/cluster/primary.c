/*-------------------------------------------------------------------------
 *
 * primary.c
 *	  Finds the server that is the cluster's primary, and checks after the copy whether it
 *	  still is.
 *
 * A server that is out of recovery and accepts connections need not be the primary.  A
 * deposed primary stays like that, fenced, until it hears of the new one.  A copy of
 * such a server could lack acknowledged commits, but would count in elections under the
 * old membership.  So pgraftctl checks with each host whether it may write now, which needs a
 * lease.  The answer is true only for that moment, so pgraftctl checks again after the
 * copy.  If the server is then the primary of the same epoch, it was the primary all the
 * time.
 *
 * If most members are away because they wait for a copy, no server can have a lease.
 * Then a primary without a lease is good enough if its epoch is not older than the
 * newest epoch whose WAL the member has confirmed: it has everything that the member is
 * counted for.  A former primary that was alone for so long that it is a standby now is
 * good enough, too, if it knows of no other primary.
 *
 * In a standby cluster the relay takes the place of the primary.  No commit counts on its members, and each
 * checks its WAL against the history, so a copy is good whatever happens to the relay.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/primary.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "util/spawn.h"

#define MAX_CANDIDATES 64
#define FENCED_MS 5000			/* as a rule somebody has been promoted by
								 * then */
#define STILL_PRIMARY_MS 5000	/* for a lease that is late, or a broken
								 * connection */
#define REFUSED_MS 10000		/* the server that refuses the password may be
								 * an outdated one */
#define BUSY_SECONDS 600		/* before a complete copy is discarded */
#define CONNECT_OPTIONS "target_session_attrs=any"

/* Servers to be queried: "host=... port=..." each. */
typedef struct Candidates
{
	int			n;
	char	   *address[MAX_CANDIDATES];
	bool		answered;		/* one of them did */
	bool		silent;			/* one of them said nothing */
	bool		wants_password; /* one had none from us, or a wrong one */
	PQExpBuffer reasons;		/* why none will do */
	uint64		confirmed;		/* see CtlSource */
	const char *cluster;		/* whose primary is wanted; NULL = any */
	char	   *foreign_cluster;
	char	   *login;			/* what the string has besides them */
	CtlSource	fenced;			/* the best without a lease, if there is one */
} Candidates;

static bool was_password_refused(const Candidates *candidates);
static void explain_login(const Candidates *candidates);
static bool query_address(const CtlSource *source, const char *address, CtlState *state);
static Candidates first_candidates(const char *conninfo, uint64 confirmed, const char *cluster);
static char *merge_logins(const char *own, const char *given);
static void add_candidates(Candidates *candidates, const char *hosts, const char *addresses,
						   const char *ports);
static void append_reason(Candidates *candidates, const char *address, const char *reason);
static bool query_candidate(Candidates *candidates, const char *address, const char *login,
							CtlSource *source);
static void take_source(CtlSource *source, PGconn *connection, const char *login,
						const char *address, const CtlState *state);

/* Retries only while a server answers: otherwise none is about to be promoted. */
bool
ctl_find_primary(const char *from, const char *credentials, int seconds, uint64 confirmed,
				 const char *cluster, CtlSource *source)
{
	static char *said = NULL;
	CtlWait		wait = ctl_begin_wait("a primary", CTL_SECONDS(seconds), CTL_SLOW_POLL_MS);
	int64		fenced_since = 0;

	memset(source, 0, sizeof(*source));
	for (;;)
	{
		Candidates	candidates = first_candidates(from, confirmed, cluster);
		bool		found = false;
		bool		again;
		int			i;

		/*
		 * the list grows meanwhile: whoever answers names the members that it
		 * knows
		 */
		for (i = 0; i < candidates.n && !found && !ctl_end_requested; i++)
			found = query_candidate(&candidates, candidates.address[i],
									merge_logins(credentials, candidates.login), source);
		if (candidates.fenced.connection == NULL)
			fenced_since = 0;
		else if (fenced_since == 0)
			fenced_since = ctl_now_ms();
		if (!found && fenced_since != 0 &&
			(ctl_wait_left_ms(&wait) == 0 || ctl_now_ms() - fenced_since >= FENCED_MS))
		{
			pg_log_info("no server has a lease, using the primary of epoch %llu at %s",
						(unsigned long long) candidates.fenced.epoch, candidates.fenced.address);
			*source = candidates.fenced;
			found = true;
		}
		else
			ctl_forget_source(&candidates.fenced);
		wait.reason = candidates.reasons->data;
		again = !found && candidates.answered &&
			(!was_password_refused(&candidates) || ctl_waited_ms(&wait) < REFUSED_MS) &&
			ctl_keep_waiting(&wait);
		if (!again && !found && (said == NULL || strcmp(said, candidates.reasons->data) != 0))
		{
			pg_log_error("could not find a running primary");
			pg_log_error_detail("%s", candidates.reasons->data);
			if (credentials[0] == '\0')
				explain_login(&candidates);
			pg_free(said);
			said = ctl_keep_memory(pg_strdup(candidates.reasons->data));
		}
		source->refuses_login = !found && was_password_refused(&candidates);
		destroyPQExpBuffer(candidates.reasons);
		source->foreign_cluster = candidates.foreign_cluster;
		if (found)
		{
			source->from = pg_strdup(from);
			source->confirmed = confirmed;
		}
		if (!again)
		{
			ctl_adapt_connect_timeout(found, candidates.silent);
			return found;
		}
	}
}

char *
ctl_find_foreign_primary(const char *from, const char *credentials, const char *cluster)
{
	Candidates	candidates = first_candidates(from, 0, cluster);
	CtlSource	own;

	for (int i = 0; i < candidates.n && candidates.foreign_cluster == NULL && !ctl_end_requested; i++)
		if (query_candidate(&candidates, candidates.address[i],
							psprintf("%s %s", credentials, candidates.login), &own))
			ctl_forget_source(&own);
	destroyPQExpBuffer(candidates.reasons);
	return candidates.foreign_cluster;
}

/*
 * The reasons may be in any language.  libpq knows about the password, unless it has tried again
 * without TLS.
 */
static bool
was_password_refused(const Candidates *candidates)
{
	return candidates->wants_password ||
		strstr(candidates->reasons->data, "password authentication failed") != NULL;
}

/* Somebody who joins comes as the superuser, and from another machine. */
static void
explain_login(const Candidates *candidates)
{
	const char *reasons = candidates->reasons->data;

	if (was_password_refused(candidates))
		pg_log_error_hint("The superuser's password is on the machine of the first member, in the file DIR.superuser.pgpass next to the data directory DIR.  Copy this file to the same place next to your data directory, readable only by you, or name it with passfile=FILE in --from.");
	else if (strstr(reasons, "pg_hba.conf") != NULL)
		pg_log_error_hint("Add a line for this host and role to \"pg_hba.conf\" of that server, and run \"pg_ctl reload\" there.");
	else if (candidates->n > 0 && !candidates->answered && !candidates->silent)
		ctl_hint_at_port(candidates->address[0]);
}

void
ctl_forget_source(CtlSource *source)
{
	if (source->connection != NULL)
		PQfinish(source->connection);
	memset(source, 0, sizeof(*source));
}

/* Opens new connections: the old one may have ended with the server's role, or lead to a former server. */
bool
ctl_confirm_primary(const CtlSource *source)
{
	CtlWait		wait = ctl_begin_wait("the primary to confirm its lease",
									  STILL_PRIMARY_MS, CTL_SLOW_POLL_MS);
	char	   *conninfo = psprintf("%s %s " CONNECT_OPTIONS, source->login, source->address);

	if (source->is_relay || source->is_source_host)
		return true;
	for (;;)
	{
		PGconn	   *connection = ctl_connect_to_member(conninfo);
		CtlState	state;
		bool		said = ctl_query_state(connection, CTL_ANSWER_SECONDS, &state);
		bool		primary = said && state.writes && state.primary_of != 0;
		bool		same = said && state.primary_of == source->epoch;

		if (!said && !ctl_is_silent(connection) && ctl_waited_ms(&wait) < CTL_SECONDS(BUSY_SECONDS) &&
			ctl_member_is_busy(conninfo))
		{
			wait.what = "a free connection to the primary";
			ctl_renew_wait(&wait);
		}
		PQfinish(connection);
		if (primary && same)
			return true;
		if (ctl_end_requested)
			return false;
		if ((primary && !same) || ctl_wait_left_ms(&wait) == 0)
		{
			CtlSource	other;

			/* fenced, as long as nobody else is the primary */
			if (same && source->confirmed != 0 &&
				source->epoch >= source->confirmed)
			{
				if (!ctl_find_primary(source->from, source->login, 0, 0, source->cluster, &other))
					return true;
				ctl_forget_source(&other);
			}
			pg_log_info("the server at %s is no longer the primary of epoch %llu",
						source->address, (unsigned long long) source->epoch);
			return false;
		}
		(void) ctl_keep_waiting(&wait);
	}
}

char *
ctl_find_saved_copy(const CtlSource *source, uint64 epoch)
{
	CtlState	members;
	CtlState	state;

	if (source->address == NULL || source->is_source_host ||
		!query_address(source, source->address, &members))
		return NULL;
	for (int i = 0; i < ctl_count_items(members.ids) && !ctl_end_requested; i++)
	{
		char	   *address = ctl_endpoint(ctl_item_of(members.hosts, i), ctl_item_of(members.ports, i));

		if (!query_address(source, address, &state))
			continue;
		for (char **saved = ctl_split_list(state.saved); *saved != NULL; saved++)
			if (strtou64(*saved, NULL, 10) == epoch)
				return state.node;
	}
	return NULL;
}

/* Reads a server's state in a new session.  Returns false unless it answers for the source's cluster. */
static bool
query_address(const CtlSource *source, const char *address, CtlState *state)
{
	PGconn	   *connection = ctl_connect_to_member(psprintf("%s %s " CONNECT_OPTIONS, source->login, address));
	bool		answers = ctl_query_state(connection, CTL_ANSWER_SECONDS, state);

	PQfinish(connection);
	return answers && strcmp(state->cluster, source->cluster) == 0;
}

bool
ctl_check_major(const char *data_directory, const CtlSource *source)
{
	int			version = source->connection != NULL ? PQserverVersion(source->connection) : 0;

	if (version == 0 || version / 10000 == PG_VERSION_NUM / 10000)
		return true;
	pg_log_error("the primary runs PostgreSQL %d, and this server PostgreSQL " PG_MAJORVERSION, version / 10000);
	pg_log_error_hint("Run \"%s upgrade -D %s --to BINDIR\" with the bin directory of PostgreSQL %d.",
					  ctl_program(), ctl_shell_word(data_directory), version / 10000);
	return false;
}

/* ----------------------------------------------------------------
 * Candidates
 * ----------------------------------------------------------------
 */

/* Begins with the servers that the string names. */
static Candidates
first_candidates(const char *conninfo, uint64 confirmed, const char *cluster)
{
	static const char *const keywords[] = {"host", "hostaddr", "port"};
	Candidates	candidates = {.reasons = createPQExpBuffer(), .confirmed = confirmed, .cluster = cluster};
	const char *lists[lengthof(keywords)];
	char	   *error = NULL;

	PQconninfoFree(PQconninfoParse(conninfo, &error));
	if (error != NULL)
	{
		appendPQExpBufferStr(candidates.reasons, error);
		return candidates;
	}
	candidates.login = unconstify(char *, conninfo);
	for (size_t i = 0; i < lengthof(keywords); i++)
	{
		const char *list = ctl_option_of(conninfo, keywords[i]);

		lists[i] = list != NULL ? list : "";
		candidates.login = ctl_without_option(candidates.login, keywords[i]);
	}
	add_candidates(&candidates, lists[0], lists[1], lists[2]);
	return candidates;
}

/* What is given wins.  A member's own password is of no use to another user. */
static char *
merge_logins(const char *own, const char *given)
{
	const char *member = ctl_option_of(own, "user");
	const char *user = ctl_option_of(given, "user");

	if (member != NULL && user != NULL && strcmp(member, user) != 0 && ctl_option_of(own, "password") != NULL)
		own = ctl_without_option(ctl_without_option(own, "password"), "passfile");
	return psprintf("%s %s", own, given);
}

/* Each host, in their order; the default where none is named. */
static void
add_candidates(Candidates *candidates, const char *hosts, const char *addresses,
			   const char *ports)
{
	int			n = Max(ctl_count_items(ports),
						Max(ctl_count_items(hosts), ctl_count_items(addresses)));

	for (int i = 0; i < n && candidates->n < MAX_CANDIDATES; i++)
	{
		PQExpBuffer text = createPQExpBuffer();
		int			known = 0;

		ctl_append_option(text, "host", ctl_item_of(hosts, i));
		ctl_append_option(text, "hostaddr", ctl_item_of(addresses, i));
		ctl_append_option(text, "port", ctl_item_of(ports, i));
		while (known < candidates->n && strcmp(candidates->address[known], text->data) != 0)
			known++;
		if (known == candidates->n)
			candidates->address[candidates->n++] = pg_strdup(text->data);
		destroyPQExpBuffer(text);
	}
}

/* The first line of it. */
static void
append_reason(Candidates *candidates, const char *address, const char *reason)
{
	appendPQExpBuffer(candidates->reasons, "%s%s: %.*s", candidates->reasons->len > 0 ? "\n" : "",
					  address, (int) strcspn(reason, "\n"), reason);
}

static bool
query_candidate(Candidates *candidates, const char *address, const char *login,
				CtlSource *source)
{
	PGconn	   *connection = ctl_connect_to_member(psprintf("%s %s " CONNECT_OPTIONS, login, address));
	CtlState	state;
	bool		leads;

	if (PQstatus(connection) != CONNECTION_OK)
	{
		if (ctl_is_silent(connection))
			candidates->silent = true;
		else if (ctl_member_is_busy(psprintf("%s %s " CONNECT_OPTIONS, login, address)))
			candidates->answered = true;
		else if (PQconnectionNeedsPassword(connection) || PQconnectionUsedPassword(connection))
			candidates->wants_password = true;
		append_reason(candidates, address, ctl_reason(connection));
		PQfinish(connection);
		return false;
	}
	candidates->answered = true;
	leads = ctl_query_state(connection, CTL_ANSWER_SECONDS, &state) &&
		((state.writes && state.primary_of != 0) || state.relay_of != 0);
	if (leads && candidates->cluster != NULL && strcmp(candidates->cluster, state.cluster) != 0)
	{
		append_reason(candidates, address, "it is the primary of another cluster with the same name");
		candidates->foreign_cluster = pg_strdup(address);
		PQfinish(connection);
		return false;
	}
	if (leads)
	{
		take_source(source, connection, login, address, &state);
		return true;
	}
	append_reason(candidates, address, state.reason != NULL ? state.reason : "it is not the primary");
	if (state.reason == NULL && state.hosts[0] != '\0')
		add_candidates(candidates, state.hosts, "", state.ports);
	if (state.reason == NULL && state.primary_of != 0 && candidates->confirmed != 0 &&
		(candidates->cluster == NULL || strcmp(candidates->cluster, state.cluster) == 0) &&
		state.primary_of >= candidates->confirmed && state.primary_of > candidates->fenced.epoch)
	{
		ctl_forget_source(&candidates->fenced);
		take_source(&candidates->fenced, connection, login, address, &state);
	}
	else
		PQfinish(connection);
	return false;
}

static void
take_source(CtlSource *source, PGconn *connection, const char *login, const char *address,
			const CtlState *state)
{
	source->connection = connection;
	source->login = pg_strdup(login);
	source->address = pg_strdup(address);
	source->tcp_address = source->address;
	source->is_relay = state->relay_of != 0;
	source->epoch = source->is_relay ? state->relay_of : state->primary_of;
	source->node = state->node;
	source->cluster = state->cluster;
	source->losses = state->losses;
	source->lineage = state->lineage;
	source->promoted_behind = state->promoted_behind;
	source->ids = state->ids;
	source->incarnations = state->incarnations;
	for (int i = 0; i < ctl_count_items(state->ids); i++)
		if (strcmp(ctl_item_of(state->ids, i), state->node) == 0)
			source->tcp_address = ctl_endpoint(ctl_item_of(state->hosts, i), ctl_item_of(state->ports, i));
}
