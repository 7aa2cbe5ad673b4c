/*-------------------------------------------------------------------------
 *
 * members.c
 *	  Finds the members for a report, and logs in to each.
 *
 * Each member that answers may name more.  The cluster records the PostgreSQL address of data members in
 * HA mode only.  Any other member is looked for at the user's hosts, and at its consensus address with the
 * port of the member that has named it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/report/members.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/search.h"
#include "datadir/datadir.h"
#include "report/report.h"

static CtlSearch prepare_search(const CtlReport *report, PGconn *first, const CtlOptions *options,
								const char *data_directory);
static char *typed_login(const CtlOptions *options);
static const char *identify(CtlSearch *search, CtlCandidate *candidate, PGconn *connection);
static void learn_members(CtlReport *report, CtlSearch *search, PGconn *connection);
static void try_candidate(CtlReport *report, CtlSearch *search, CtlCandidate *candidate);
static const char *classify_failure(const CtlSearch *search);

CtlReportMember *
ctl_report_member(CtlReport *report, int id)
{
	CtlReportMember *member = report->members;
	CtlReportMember *end = CTL_END_OF_MEMBERS(report);

	while (member < end && member->id < id)
		member++;
	if (member < end && member->id == id)
		return member;
	if (report->n_members == (int) lengthof(report->members))
		pg_fatal("the servers name more than %d members", report->n_members);
	memmove(member + 1, member, (size_t) (end - member) * sizeof(*member));
	*member = (CtlReportMember) {.id = id, .absence = "it could not be reached"};
	report->n_members++;
	return member;
}

char *
ctl_report_label(const CtlReportMember *member)
{
	return member->name != NULL ? psprintf("%s (member %d)", member->name, member->id) :
		psprintf("member %d", member->id);
}

void
ctl_reach_members(CtlReport *report, const CtlOptions *options, const char *data_directory)
{
	const char *conninfo = "";
	PGconn	   *first = !options->connects_locally || options->host != NULL ?
		ctl_connect_to_any_host(options, &conninfo) : NULL;
	CtlSearch	search = prepare_search(report, first, options, data_directory);
	CtlCandidate own = {0};

	if (first != NULL && identify(&search, &own, first) != NULL)
	{
		pg_log_error("the server at \"%s\", port %s, does not say which member it is", PQhost(first), PQport(first));
		pg_log_error_hint("Connect to a server that has \"pgraft\" in shared_preload_libraries.");
		PQfinish(first);
		first = NULL;
	}
	if (first != NULL)
	{
		/* behind a pooler, each query might reach another member */
		if (!ctl_is_pooled(first, CTL_ANSWER_SECONDS))
			ctl_report_member(report, own.id)->connection = first;
		ctl_close_at_exit(first);
		for (CtlListCell *cell = ctl_endpoints_of(conninfo).head; cell != NULL; cell = cell->next)
			if (!ctl_is_connected_to(first, cell->text))
				ctl_add_candidate(&search, cell->text, 0);
		learn_members(report, &search, first);
	}
	for (int i = 0; i < search.n_candidates; i++)
		try_candidate(report, &search, &search.candidates[i]);
	if (first != NULL && ctl_report_member(report, own.id)->connection == NULL)
		ctl_report_member(report, own.id)->connection = first;
	report->cluster = search.cluster_name;
}

/* Returns a search with the user's logins, and with the login and the recorded hosts of a local member. */
static CtlSearch
prepare_search(const CtlReport *report, PGconn *first, const CtlOptions *options, const char *data_directory)
{
	CtlSearch	search = {0};

	if (first != NULL)
		search = ctl_search_from(first);
	else if (data_directory != NULL)
	{
		if (!report->has_hung_disk)
			search = ctl_search_as_member(data_directory, CTL_NEEDS_SESSION, 0);
		search.logins[0] = typed_login(options);
		search.cluster_name = ctl_peek_setting(data_directory, "pgraft.cluster_id");
		ctl_add_local_logins(&search, NULL, data_directory);
		search.logins[1] = NULL;
	}
	if (data_directory != NULL && ctl_read_login(data_directory)[0] != '\0')
		search.logins[CTL_MAX_LOGINS - 1] = psprintf("%s client_encoding=UTF8", ctl_read_login(data_directory));
	search.seconds = CTL_ANSWER_SECONDS;
	search.observer = NULL;
	search.objection = identify;
	return search;
}

/* Returns the login that the options name.  As in psql, a plain word is the name of a database. */
static char *
typed_login(const CtlOptions *options)
{
	const char *typed = options->conninfo != NULL ? options->conninfo : "";
	char	   *login = ctl_is_conninfo(typed) ? ctl_login(PQconninfoParse(typed, NULL), true) :
		ctl_with_option("", "dbname", strpbrk(typed, "=:") == NULL ? typed : NULL);

	return ctl_with_option(ctl_with_option(login, "user", options->user), "client_encoding", "UTF8");
}

/* Stores the server's id in the candidate.  Returns why it is not the expected member, or NULL. */
static const char *
identify(CtlSearch *search, CtlCandidate *candidate, PGconn *connection)
{
	PGresult   *row = ctl_try_query(connection, "SELECT current_setting('pgraft.node_id'),"
									" current_setting('pgraft.cluster_id')", 0, NULL, CTL_ANSWER_SECONDS);
	const char *objection = NULL;

	if (PQntuples(row) != 1)
		objection = ctl_reason(connection);
	else if (search->cluster_name != NULL && strcmp(search->cluster_name, PQgetvalue(row, 0, 1)) != 0)
		objection = "it belongs to another cluster";
	else if (candidate->id != 0 && candidate->id != ctl_number_of(PQgetvalue(row, 0, 0)))
		objection = "another server has its address";
	else
	{
		candidate->id = ctl_number_of(PQgetvalue(row, 0, 0));
		search->cluster_name = pg_strdup(PQgetvalue(row, 0, 1));
	}
	PQclear(row);
	return objection;
}

/* Adds the members that a server knows to the report, and their addresses to the search. */
static void
learn_members(CtlReport *report, CtlSearch *search, PGconn *connection)
{
	CtlState	state;
	int			n = ctl_query_state(connection, CTL_ANSWER_SECONDS, &state) && state.ids[0] != '\0' ?
		ctl_count_items(state.ids) : 0;
	PGresult   *rows = ctl_try_query(connection, "SELECT node_id, name, address, role = 'witness' FROM pgraft_get_nodes()",
									 0, NULL, CTL_ANSWER_SECONDS);

	for (int i = 0; i < n; i++)
	{
		CtlReportMember *member = ctl_report_member(report, ctl_number_of(ctl_item_of(state.ids, i)));

		member->address = ctl_endpoint(ctl_item_of(state.hosts, i), ctl_item_of(state.ports, i));
		member->is_address_known = true;
		ctl_add_candidate(search, member->address, member->id);
	}
	for (int i = 0; i < PQntuples(rows); i++)
	{
		CtlReportMember *member = ctl_report_member(report, ctl_number_of(PQgetvalue(rows, i, 0)));

		member->name = pg_strdup(PQgetvalue(rows, i, 1));
		member->is_witness = PQgetvalue(rows, i, 3)[0] == 't';
		if (member->address != NULL)
			continue;
		member->address = ctl_endpoint(PQgetvalue(rows, i, 2), PQport(connection));
		ctl_add_candidate(search, member->address, member->id);
	}
	PQclear(rows);
}

/* Logs in to a candidate unless its member has answered, or records why that fails. */
static void
try_candidate(CtlReport *report, CtlSearch *search, CtlCandidate *candidate)
{
	PGconn	   *connection;
	bool		is_member = false;

	candidate->is_asked = candidate->id != 0 && ctl_report_member(report, candidate->id)->connection != NULL;
	if (candidate->is_asked)
		return;
	search->has_answer = search->has_silent = search->wants_password = false;
	search->doubt = NULL;
	connection = ctl_log_in(search, candidate);
	if (connection != NULL)
	{
		ctl_close_at_exit(connection);
		if (ctl_report_member(report, candidate->id)->connection == NULL)
			ctl_report_member(report, candidate->id)->connection = connection;
		learn_members(report, search, connection);
		return;
	}
	pg_log_warning("could not connect to %s", candidate->id != 0 ?
				   ctl_report_label(ctl_report_member(report, candidate->id)) : candidate->address);
	pg_log_warning_detail("%s", candidate->reason);
	for (CtlReportMember *member = report->members; member < CTL_END_OF_MEMBERS(report); member++)
		if (member->id == candidate->id ||
			(candidate->id == 0 && member->address != NULL &&
			 strcmp(member->address, candidate->address) == 0))
		{
			member->absence = classify_failure(search);
			is_member = true;
		}
	report->n_unused_hosts += !is_member;
}

/* Returns why the last login has failed.  libpq's own words may quote the connection string. */
static const char *
classify_failure(const CtlSearch *search)
{
	if (search->has_silent)
		return "it does not answer";
	if (search->doubt == NULL)
		return "its server is down, starting or stopping";
	if (search->wants_password)
		return "it has refused the password, or none was given";
	return search->has_answer ? "its server is busy, or another server has its address" :
		"it has refused the login, or its address cannot be reached";
}
