/*-------------------------------------------------------------------------
 *
 * primary.c
 *	  Chooses the primary as the source of a copy, and checks after the copy whether it still is.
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

#include "cluster/search.h"
#include "util/spawn.h"

#define FENCED_MS 5000			/* as a rule somebody has been promoted by
								 * then */
#define STILL_PRIMARY_MS 5000	/* for a lease that is late, or a broken
								 * connection */
#define REFUSED_MS 10000		/* the server that refuses the password may be
								 * an outdated one */
#define BUSY_SECONDS 600		/* before a complete copy is discarded */

static CtlSearch begin_search(const char *from, const char *credentials, const char *cluster);
static char *merge_logins(const char *own, const char *given);
static bool was_password_refused(const CtlSearch *search);
static void report_no_primary(const CtlSearch *search, bool explains_login);
static void take_source(CtlSource *source, PGconn *connection, const CtlCandidate *server);
static bool has_primary(const CtlSource *source);

/* Retries only while a server answers: otherwise none is about to be promoted. */
bool
ctl_find_primary(const char *from, const char *credentials, int seconds, uint64 confirmed,
				 const char *cluster, CtlSource *source)
{
	CtlWait		wait = ctl_begin_wait("a primary", CTL_SECONDS(seconds), CTL_SLOW_POLL_MS);
	int64		fenced_since = 0;
	CtlSearch	search;
	CtlSearchResult result;

	memset(source, 0, sizeof(*source));
	do
	{
		search = begin_search(from, credentials, cluster);
		result = ctl_search_primary(&search);
		if (result == CTL_PRIMARY_FOUND || result == CTL_SERVER_TOO_OLD)
			break;
		if (confirmed == 0 || search.former.state.primary_of < confirmed)
			fenced_since = 0;
		else if (fenced_since == 0)
			fenced_since = ctl_now_ms();
		if (fenced_since != 0 && (ctl_wait_left_ms(&wait) == 0 || ctl_now_ms() - fenced_since >= FENCED_MS))
		{
			search.primary = search.former;
			search.connection = ctl_log_in(&search, &search.primary);
			if (search.connection != NULL && search.primary.state.primary_of >= confirmed)
			{
				pg_log_info("no server has a lease, using the primary of epoch " UINT64_FORMAT " at %s",
							search.primary.state.primary_of, search.primary.address);
				result = CTL_PRIMARY_FOUND;
				break;
			}
			PQfinish(search.connection);
		}
		wait.reason = search.reasons;
	} while (search.has_answer && (!was_password_refused(&search) || ctl_waited_ms(&wait) < REFUSED_MS) &&
			 ctl_keep_waiting(&wait));

	ctl_adapt_connect_timeout(result == CTL_PRIMARY_FOUND, search.has_silent);
	source->foreign_cluster = search.foreign != NULL ? pg_strdup(search.foreign) : NULL;
	if (result != CTL_PRIMARY_FOUND)
	{
		source->refuses_login = was_password_refused(&search);
		if (result != CTL_SERVER_TOO_OLD)
			report_no_primary(&search, credentials[0] == '\0');
		return false;
	}
	take_source(source, search.connection, &search.primary);
	source->from = pg_strdup(from);
	source->confirmed = confirmed;
	return true;
}

/* Prepares a search of the servers that the string names. */
static CtlSearch
begin_search(const char *from, const char *credentials, const char *cluster)
{
	CtlSearch	search = {.need = CTL_NEEDS_SOURCE, .cluster = cluster};
	char	   *error = NULL;
	PQconninfoOption *options = PQconninfoParse(from, &error);

	if (options == NULL)
		search.reasons = error;
	else
	{
		search.logins[0] = merge_logins(credentials, ctl_login(options, true));
		ctl_add_hosts(&search, from);
	}
	return search;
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

/*
 * The reasons may be in any language.  libpq knows about the password, unless it has tried again
 * without TLS.
 */
static bool
was_password_refused(const CtlSearch *search)
{
	return search->wants_password || strstr(search->reasons, "password authentication failed") != NULL;
}

/* Prints the error, unless it would repeat the last one.  The hints are for a joining superuser. */
static void
report_no_primary(const CtlSearch *search, bool explains_login)
{
	static char *said = NULL;

	if (said != NULL && strcmp(said, search->reasons) == 0)
		return;
	pg_free(said);
	said = ctl_keep_memory(pg_strdup(search->reasons));
	pg_log_error("could not find a running primary");
	pg_log_error_detail("%s", search->reasons);
	if (!explains_login)
		return;
	if (was_password_refused(search))
		pg_log_error_hint("The superuser's password is on the machine of the first member, in the file DIR.superuser.pgpass next to the data directory DIR.  Copy this file to the same place next to your data directory, readable only by you, or name it with passfile=FILE in --from.");
	else if (strstr(search->reasons, "pg_hba.conf") != NULL)
		pg_log_error_hint("Add a line for this host and role to \"pg_hba.conf\" of that server, and run \"pg_ctl reload\" there.");
	else if (search->n_candidates > 0 && !search->has_answer && !search->has_silent)
		ctl_hint_at_port(search->candidates[0].address);
}

static void
take_source(CtlSource *source, PGconn *connection, const CtlCandidate *server)
{
	const CtlState *state = &server->state;

	source->connection = connection;
	source->login = pg_strdup(server->login);
	source->address = pg_strdup(server->address);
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

void
ctl_forget_source(CtlSource *source)
{
	PQfinish(source->connection);
	memset(source, 0, sizeof(*source));
}

/* Opens new connections: the old one may have ended with the server's role, or lead to a former server. */
bool
ctl_confirm_primary(const CtlSource *source)
{
	CtlWait		wait = ctl_begin_wait("the primary to confirm its lease",
									  STILL_PRIMARY_MS, CTL_SLOW_POLL_MS);
	char	   *conninfo = psprintf("%s %s target_session_attrs=any", source->login, source->address);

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
			/* fenced, as long as nobody else is the primary */
			if (same && source->confirmed != 0 && source->epoch >= source->confirmed && !has_primary(source))
				return true;
			pg_log_info("the server at %s is no longer the primary of epoch %llu",
						source->address, (unsigned long long) source->epoch);
			return false;
		}
		(void) ctl_keep_waiting(&wait);
	}
}

/* Returns whether the source's cluster has a primary with a lease.  Prints no error if it has none. */
static bool
has_primary(const CtlSource *source)
{
	CtlSearch	search = begin_search(source->from, source->login, source->cluster);

	if (ctl_search_primary(&search) != CTL_PRIMARY_FOUND)
		return false;
	PQfinish(search.connection);
	return true;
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
