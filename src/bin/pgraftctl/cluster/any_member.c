/*-------------------------------------------------------------------------
 *
 * any_member.c
 *	  Keeps a connection to any member that answers, for a command that runs for long.
 *
 * The candidates are the hosts that the user has named, and in HA mode the members that those know.  A member
 * that fails a query is left for the next one, also if it only has no leader: it may be cut off.
 *
 * An address that the cluster names can lead to another server from here, as 127.0.0.1 does.  So such a
 * server must show the cluster's system identifier.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/any_member.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"

#define MEMBERS \
	"SELECT pgraft_connection_string('read-write'::pg_catalog.text), system_identifier" \
	" FROM pg_catalog.pg_control_system() WHERE pg_catalog.current_setting('pgraft.mode', true) = 'ha'"

#define SERVER_MS_PER_SECOND 750	/* a member without a leader can say so in
									 * time */
#define MOST_ROUNDS 10			/* that make pauses and deadlines longer */
#define QUIET_MS 3000			/* a shorter outage needs no warning */

static void add_endpoints(CtlAnyMember *any, const char *hosts, const char *addresses, const char *ports);
static bool learn_members(CtlAnyMember *any, int seconds);
static PGresult *attempt(CtlAnyMember *any, CtlQuery *question, int seconds);
static bool is_final(const CtlAnyMember *any, const PGresult *result);
static void leave_member(CtlAnyMember *any, const char *problem);
static void forget_problems(CtlAnyMember *any);

bool
ctl_connect_any_member(CtlAnyMember *any, const CtlOptions *options)
{
	PQconninfoOption *all;
	const char *lists[3] = {"", "", ""};
	static const char *const keywords[] = {"host", "hostaddr", "port"};

	memset(any, 0, sizeof(*any));
	ctl_allow_poolers();
	if ((any->connection = ctl_connect(options)) == NULL)
		return false;
	all = PQconninfo(any->connection);
	for (const PQconninfoOption *option = all; option != NULL && option->keyword != NULL; option++)
		for (size_t i = 0; i < lengthof(keywords); i++)
			if (option->val != NULL && strcmp(option->keyword, keywords[i]) == 0)
				lists[i] = option->val;
	add_endpoints(any, lists[0], lists[1], lists[2]);
	any->n_given = any->n_endpoints;
	for (int i = 0; i < any->n_given; i++)
		if (strcmp(any->endpoints[i], ctl_endpoint(PQhost(any->connection), PQport(any->connection))) == 0)
			any->current = i;
	any->login = ctl_login(all, true);
	any->is_pooled = ctl_is_pooled(any->connection, CTL_ANSWER_SECONDS);
	(void) learn_members(any, CTL_ANSWER_SECONDS);
	return true;
}

/* Takes libpq's lists. */
static void
add_endpoints(CtlAnyMember *any, const char *hosts, const char *addresses, const char *ports)
{
	for (int i = 0; i < Max(ctl_count_items(hosts), ctl_count_items(addresses)); i++)
	{
		char	   *endpoint = ctl_with_option(ctl_endpoint(ctl_item_of(hosts, i), ctl_item_of(ports, i)),
											   "hostaddr", ctl_item_of(addresses, i));
		int			known = 0;

		while (known < any->n_endpoints && strcmp(any->endpoints[known], endpoint) != 0)
			known++;
		if (known == any->n_endpoints && known < CTL_MAX_ENDPOINTS)
			any->endpoints[any->n_endpoints++] = endpoint;
	}
}

/* Returns false if the server may belong to another cluster. */
static bool
learn_members(CtlAnyMember *any, int seconds)
{
	PGresult   *row = ctl_try_query(any->connection, MEMBERS, 0, NULL, seconds);
	bool		is_ours = any->current < any->n_given;

	if (PQntuples(row) == 1 && !PQgetisnull(row, 0, 0))
	{
		if (is_ours)
			any->system_identifier = pg_strdup(PQgetvalue(row, 0, 1));
		is_ours = strcmp(any->system_identifier, PQgetvalue(row, 0, 1)) == 0;
		if (is_ours)
			add_endpoints(any, ctl_option_of(PQgetvalue(row, 0, 0), "host"), "",
						  ctl_option_of(PQgetvalue(row, 0, 0), "port"));
	}
	PQclear(row);
	return is_ours;
}

/* Members that are silent again and again get more time, because they may only be slow. */
PGresult *
ctl_query_any_member(CtlAnyMember *any, CtlQuery *question)
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, 0);
	bool		has_warned = false;
	int			silences = 0;

	for (int failures = 0;; failures++)
	{
		int			rounds = Min(failures / any->n_endpoints, MOST_ROUNDS);
		int			seconds = question->seconds + Min(silences / any->n_endpoints, MOST_ROUNDS);
		int64		began = ctl_uptime_ms();
		PGresult   *result = attempt(any, question, seconds);

		if (result != NULL || ctl_end_requested ||
			(question->deadline != 0 && ctl_uptime_ms() >= question->deadline))
			return result;
		silences += ctl_uptime_ms() - began >= seconds * SERVER_MS_PER_SECOND;
		if (rounds > 0 && !has_warned && ctl_waited_ms(&wait) >= QUIET_MS)
		{
			pg_log_warning("no member of the cluster can serve the request; retrying");
			pg_log_warning_detail("%s", any->problem);
			ctl_end_error();
			has_warned = true;
		}
		wait.poll_ms = rounds * CTL_POLL_MS;
		(void) ctl_keep_waiting(&wait);
	}
}

/* Returns NULL if the next member must be queried. */
static PGresult *
attempt(CtlAnyMember *any, CtlQuery *question, int seconds)
{
	PGresult   *result;
	const char *params[lengthof(question->params) + 1];
	char		timeout[16];

	if (any->connection == NULL)
	{
		char	   *conninfo = psprintf("%s %s", any->login, any->endpoints[any->current]);

		any->connection = ctl_connect_within(conninfo, seconds);
		pg_free(conninfo);
		if (PQtransactionStatus(any->connection) == PQTRANS_IDLE && !learn_members(any, seconds))
		{
			leave_member(any, "it does not show that it belongs to the cluster");
			return NULL;
		}
	}
	question->sent = ctl_uptime_ms();
	question->n_sent += PQstatus(any->connection) == CONNECTION_OK;
	snprintf(timeout, sizeof(timeout), "%d", seconds * SERVER_MS_PER_SECOND);
	memcpy(params, question->params, sizeof(question->params));
	params[question->n_params] = timeout;
	result = ctl_try_query(any->connection, question->sql, question->n_params + question->takes_timeout,
						   params, seconds + (question->waits_ms + 999) / 1000);
	if (is_final(any, result) || (question->is_optional && ctl_has_state(result, "42883")))
	{
		any->has_answered = true;
		forget_problems(any);
		return result;
	}
	leave_member(any, ctl_has_state(result, "") ? PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY) :
				 ctl_reason(any->connection));
	PQclear(result);
	return NULL;
}

/* Once a member has answered, a missing function or a full queue is the fault of the member that says so. */
static bool
is_final(const CtlAnyMember *any, const PGresult *result)
{
	if (!ctl_has_state(result, ""))
		return PQresultStatus(result) == PGRES_TUPLES_OK;
	if (ctl_has_state(result, "08") || ctl_has_state(result, "40") || ctl_has_state(result, "57"))
		return false;
	return !any->has_answered || ctl_has_state(result, "22") || ctl_has_state(result, "RF") ||
		ctl_has_state(result, "42501") || ctl_has_state(result, "54");
}

static void
leave_member(CtlAnyMember *any, const char *problem)
{
	if (!ctl_end_requested)
	{
		PQExpBufferData all;

		pg_free(any->problems[any->current]);
		any->problems[any->current] = pnstrdup(problem, strcspn(problem, "\n"));
		initPQExpBuffer(&all);
		for (int i = 0; i < any->n_endpoints; i++)
			if (any->problems[i] != NULL)
				appendPQExpBuffer(&all, "%sAt \"%s\": %s", all.len > 0 ? "\n" : "", any->endpoints[i],
								  any->problems[i]);
		pg_free(any->problem);
		any->problem = pg_strdup(all.data);
		termPQExpBuffer(&all);
		any->current = (any->current + 1) % any->n_endpoints;
	}
	PQfinish(any->connection);
	any->connection = NULL;
}

static void
forget_problems(CtlAnyMember *any)
{
	for (int i = 0; i < any->n_endpoints; i++)
	{
		pg_free(any->problems[i]);
		any->problems[i] = NULL;
	}
	pg_free(any->problem);
	any->problem = NULL;
}

void
ctl_report_any_member(const CtlAnyMember *any, PGresult *result)
{
	if (result != NULL)
		(void) ctl_report(any->connection, result);
	else
	{
		pg_log_error("no member of the cluster could serve the request in time");
		pg_log_error_detail("%s", any->problem);
	}
	PQclear(result);
}
