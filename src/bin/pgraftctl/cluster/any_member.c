/*-------------------------------------------------------------------------
 *
 * any_member.c
 *	  Runs queries on any member that works.
 *
 * The candidates are the hosts that the user has named, and in HA mode the members that those know.  The
 * table "outcomes" decides whether a member that fails a query is left for the next one.
 *
 * An address that the cluster names can lead to another server from here, as 127.0.0.1 does.  So such a
 * server must show the cluster's system identifier.  A named host may have been rebuilt as a cluster of
 * its own, with other keys and locks.  So the named hosts must all show one cluster's number.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/any_member.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/admission.h"
#include "pgraft/remedies.h"

#include "cluster/dial.h"
#include "cluster/release.h"

#define MEMBERS \
	"SELECT pgraft_connection_string('read-write'::pg_catalog.text), system_identifier" \
	" FROM pg_catalog.pg_control_system() WHERE pg_catalog.current_setting('pgraft.mode', true) = 'ha'"

#define SERVER_MS_PER_SECOND 750	/* a member without a leader can say so in
									 * time */
#define MOST_ROUNDS 10			/* that make pauses and deadlines longer */
#define QUIET_MS 3000			/* a shorter outage needs no warning */

/* Passes only on a member that reaches its leader. */
#define READ_BARRIER "SELECT pgraft_kv_revision()"

/* What has become of a query.  Those up to OUTCOME_REFUSED have done nothing, or all of it. */
typedef enum Outcome
{
	OUTCOME_ANSWERED,			/* as every member would */
	OUTCOME_UNREACHABLE,		/* the member has not got it */
	OUTCOME_NOT_NOW,			/* the member may be cut off, or await an
								 * election */
	OUTCOME_NO_MEMBER,			/* the server was removed or rebuilt */
	OUTCOME_DENIED,				/* to this role, as by a rebuilt server */
	OUTCOME_REFUSED,			/* for a reason that another member may not
								 * have */
	OUTCOME_FAILED,				/* the same, but it may have taken effect */
	OUTCOME_UNKNOWN				/* it was interrupted */
} Outcome;

/* The first row whose text begins the SQLSTATE decides. */
static const struct
{
	const char *state;
	Outcome		outcome;
}			outcomes[] = {
	{"22", OUTCOME_ANSWERED},	/* bad data */
	{"54", OUTCOME_ANSWERED},	/* past a limit */
	{"55P03", OUTCOME_ANSWERED},	/* the key is a lock */
	{"RF", OUTCOME_ANSWERED},	/* the lease has ended, or the history */
	{"57P03", OUTCOME_NOT_NOW},
	{"42501", OUTCOME_DENIED},
	{"42", OUTCOME_NO_MEMBER},	/* it lacks the function */
	{"53100", OUTCOME_REFUSED}, /* a full disk */
	{"53400", OUTCOME_REFUSED}, /* a full store or queue */
	{"55000", OUTCOME_REFUSED},
	{"08", OUTCOME_UNKNOWN},
	{"40", OUTCOME_UNKNOWN},
	{"57", OUTCOME_UNKNOWN},
	{"", OUTCOME_FAILED}
};

/* The most telling error of one round through all members. */
typedef struct Refusal
{
	PGresult   *error;			/* NULL = there was none */
	Outcome		outcome;
	PGconn	   *connection;
	int			endpoint;
	bool		may_pass;		/* another member may work in a moment */
} Refusal;

static void add_endpoints(CtlAnyMember *any, const char *conninfo);
static bool choose_cluster(CtlAnyMember *any);
static bool stays_in_cluster(CtlAnyMember *any, int seconds);
static bool learn_members(CtlAnyMember *any, int seconds);
static Outcome attempt(CtlAnyMember *any, CtlQuery *question, int seconds, PGresult **result);
static Outcome send_question(CtlAnyMember *any, CtlQuery *question, int seconds, PGresult **result);
static Outcome outcome_of(const PGresult *result);
static void leave_member(CtlAnyMember *any, Outcome outcome, PGresult *result, Refusal *refusal);
static PGresult *end_round(CtlAnyMember *any, Refusal *refusal, bool may_answer);
static void record_problem(CtlAnyMember *any, const char *problem);
static void forget_problems(CtlAnyMember *any);
static CtlQuery for_short_command(CtlQuery question);

bool
ctl_connect_any_member(CtlAnyMember *any, const CtlOptions *options)
{
	const char *conninfo;

	memset(any, 0, sizeof(*any));
	if ((any->connection = ctl_connect_to_any_host(options, &conninfo)) == NULL)
		return false;
	add_endpoints(any, conninfo);
	any->n_given = any->n_endpoints;
	for (int i = any->n_given - 1; i >= 0; i--)
		if (ctl_is_connected_to(any->connection, any->endpoints[i]))
			any->current = i;
	any->login = ctl_login(PQconninfo(any->connection), true);
	any->is_pooled = ctl_is_pooled(any->connection, CTL_ANSWER_SECONDS);
	if ((any->n_given > 1 && !choose_cluster(any)) || !ctl_check_objects(any->connection))
	{
		PQfinish(any->connection);
		any->connection = NULL;
		return false;
	}
	(void) learn_members(any, CTL_ANSWER_SECONDS);
	return true;
}

/* Records the cluster of the named hosts.  Returns false after an error message if they have several. */
static bool
choose_cluster(CtlAnyMember *any)
{
	char	   *clusters[CTL_MAX_ENDPOINTS] = {0};
	const char *listing = "";
	bool		differ = false;

	clusters[any->current] = ctl_query_current_cluster(any->connection, CTL_ANSWER_SECONDS);
	ctl_query_current_clusters(any->login, any->endpoints, any->n_given, any->current, clusters);
	for (int i = 0; i < any->n_given; i++)
	{
		if (clusters[i] == NULL || clusters[i][0] == '\0')
			continue;
		listing = psprintf("%s\nAt \"%s\": cluster %s", listing, any->endpoints[i], clusters[i]);
		differ |= any->cluster != NULL && strcmp(any->cluster, clusters[i]) != 0;
		any->cluster = clusters[i];
	}
	if (!differ)
		return true;
	pg_log_error("the hosts belong to different clusters, each with its own keys and locks");
	pg_log_error_detail("%s", listing + 1);
	pg_log_error_hint("Name only the members of one cluster.  Rebuild a lost member with \"pgraftctl join\", not with \"init\".");
	return false;
}

/*
 * Returns false if a new connection leads to another cluster than before.  The command follows its cluster
 * through "recover" and takeovers.
 */
static bool
stays_in_cluster(CtlAnyMember *any, int seconds)
{
	char	   *cluster = any->n_given > 1 ? ctl_query_current_cluster(any->connection, seconds) : NULL;

	if (cluster == NULL || cluster[0] == '\0')
		return true;
	if (any->cluster == NULL ||
		pgraft_admission_has_replaced(strtoull(cluster, NULL, 16), strtoull(any->cluster, NULL, 16)))
		any->cluster = cluster;
	return strcmp(any->cluster, cluster) == 0;
}

static void
add_endpoints(CtlAnyMember *any, const char *conninfo)
{
	CtlList		endpoints = ctl_endpoints_of(conninfo);

	for (const CtlListCell *endpoint = endpoints.head; endpoint != NULL; endpoint = endpoint->next)
	{
		int			known = 0;

		while (known < any->n_endpoints && strcmp(any->endpoints[known], endpoint->text) != 0)
			known++;
		if (known == any->n_endpoints && known < CTL_MAX_ENDPOINTS)
			any->endpoints[any->n_endpoints++] = pg_strdup(endpoint->text);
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
			add_endpoints(any, PQgetvalue(row, 0, 0));
	}
	PQclear(row);
	return is_ours;
}

/* Members that are silent again and again get more time, because they may only be slow. */
PGresult *
ctl_query_any_member(CtlAnyMember *any, CtlQuery *question)
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, 0);
	Refusal		refusal = {0};
	bool		has_warned = false;
	int			silences = 0;

	for (int failures = 1;; failures++)
	{
		int			rounds = Min((failures - 1) / any->n_endpoints, MOST_ROUNDS);
		int			seconds = question->seconds + Min(silences / any->n_endpoints, MOST_ROUNDS);
		int64		began = ctl_uptime_ms();
		PGresult   *result = NULL;
		Outcome		outcome = attempt(any, question, seconds, &result);

		any->is_in_doubt = question->runs_once && outcome == OUTCOME_UNKNOWN;
		if (outcome == OUTCOME_ANSWERED || (question->runs_once && outcome > OUTCOME_REFUSED))
		{
			(void) end_round(any, &refusal, false);
			any->has_answered = true;
			forget_problems(any);
			return result;
		}
		leave_member(any, outcome, result, &refusal);
		if (failures % any->n_endpoints == 0 && (result = end_round(any, &refusal, true)) != NULL)
			return result;
		if (ctl_end_requested || (question->deadline != 0 && ctl_uptime_ms() >= question->deadline &&
								  (!question->tries_all || failures >= any->n_endpoints)))
			return end_round(any, &refusal, false);
		silences += ctl_uptime_ms() - began >= seconds * SERVER_MS_PER_SECOND;
		if (rounds > 0 && !has_warned && !question->tries_all && ctl_waited_ms(&wait) >= QUIET_MS)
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

/* Connects to the current member if necessary, and queries it. */
static Outcome
attempt(CtlAnyMember *any, CtlQuery *question, int seconds, PGresult **result)
{
	if (any->connection == NULL)
	{
		char	   *conninfo = psprintf("%s %s", any->login, any->endpoints[any->current]);
		CtlDial		dial = {.seconds = seconds};

		for (int i = 0; i < any->n_endpoints; i++)
			ctl_dial_next(&dial, any->login, any->endpoints[i]);
		any->connection = ctl_connect_in_turn(conninfo, &dial);
		pg_free(conninfo);
		for (int i = 0; i < dial.n_others; i++)
			pg_free(dial.others[i]);
		if (PQtransactionStatus(any->connection) == PQTRANS_IDLE &&
			(!stays_in_cluster(any, seconds) || !learn_members(any, seconds)))
		{
			record_problem(any, "it does not show that it belongs to the cluster");
			PQfinish(any->connection);
			any->connection = NULL;
		}
		if (PQtransactionStatus(any->connection) != PQTRANS_IDLE)
			return OUTCOME_UNREACHABLE;
	}

	/*
	 * A member that has just been cut off would take a write, and never know
	 * its outcome.
	 */
	if (question->runs_once)
	{
		Outcome		outcome;

		*result = ctl_try_query(any->connection, READ_BARRIER, 0, NULL, seconds + question->waits_ms / 1000);
		outcome = outcome_of(*result);
		if (outcome == OUTCOME_NOT_NOW || outcome == OUTCOME_UNKNOWN)
			return OUTCOME_NOT_NOW;
		PQclear(*result);
	}
	return send_question(any, question, seconds, result);
}

/* A member that pushes changes is not silent, however long their reader takes. */
static Outcome
send_question(CtlAnyMember *any, CtlQuery *question, int seconds, PGresult **result)
{
	const char *params[lengthof(question->params) + 1];
	int			limit = seconds + (question->waits_ms + 999) / 1000;
	char		timeout[16];

	question->sent = ctl_uptime_ms();
	question->n_sent += PQstatus(any->connection) == CONNECTION_OK;
	snprintf(timeout, sizeof(timeout), "%d", seconds * SERVER_MS_PER_SECOND);
	memcpy(params, question->params, sizeof(question->params));
	params[question->n_params] = timeout;
	ctl_push_changes_to(any->connection, question->take_changes != NULL ? question : NULL);
	*result = ctl_try_query(any->connection, question->sql, question->n_params + question->takes_timeout,
							params, limit);
	while (*result == NULL && question->was_pushed && ctl_is_silent(any->connection) && !ctl_end_requested)
	{
		question->was_pushed = false;
		*result = ctl_await_answer(any->connection, limit);
	}
	question->was_pushed = false;
	ctl_push_changes_to(any->connection, NULL);
	return outcome_of(*result);
}

static Outcome
outcome_of(const PGresult *result)
{
	const char *remedy = PQresultErrorField(result, PGRAFT_REMEDY_FIELD);
	int			row = 0;

	if (!ctl_has_state(result, ""))
		return PQresultStatus(result) == PGRES_TUPLES_OK ? OUTCOME_ANSWERED : OUTCOME_UNKNOWN;
	if (remedy != NULL &&
		(strcmp(remedy, PGRAFT_REMEDY_JOIN_AGAIN) == 0 || strcmp(remedy, PGRAFT_REMEDY_BECOME_MEMBER) == 0))
		return OUTCOME_NO_MEMBER;
	while (!ctl_has_state(result, outcomes[row].state))
		row++;
	return outcomes[row].outcome;
}

/* Goes on to the next member.  The refusal takes the result and the connection, if they tell more. */
static void
leave_member(CtlAnyMember *any, Outcome outcome, PGresult *result, Refusal *refusal)
{
	Refusal		spent = {result, outcome, any->connection, any->current, refusal->may_pass};

	if (any->connection != NULL)
		record_problem(any, ctl_has_state(result, "") ? PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY) :
					   ctl_reason(any->connection));
	if (outcome == OUTCOME_NOT_NOW || outcome == OUTCOME_UNKNOWN)
		refusal->may_pass = true;
	else if (outcome != OUTCOME_UNREACHABLE && outcome > refusal->outcome)
	{
		Refusal		weaker = *refusal;

		*refusal = spent;
		spent = weaker;
	}
	PQclear(spent.error);
	PQfinish(spent.connection);
	any->connection = NULL;
	if (!ctl_end_requested)
		any->current = (any->current + 1) % any->n_endpoints;
}

/*
 * Returns the refusal as the cluster's answer, with its connection, or else forgets it.  A command that has
 * worked before outlasts any refusal but the loss of a privilege.
 */
static PGresult *
end_round(CtlAnyMember *any, Refusal *refusal, bool may_answer)
{
	Refusal		last = *refusal;

	*refusal = (Refusal) {0};
	if (may_answer && last.error != NULL && !last.may_pass &&
		(!any->has_answered || last.outcome == OUTCOME_DENIED))
	{
		any->connection = last.connection;
		any->current = last.endpoint;
		return last.error;
	}
	PQclear(last.error);
	PQfinish(last.connection);
	return NULL;
}

/* Records the first line of the current member's problem, unless a signal has caused it. */
static void
record_problem(CtlAnyMember *any, const char *problem)
{
	PQExpBufferData all;

	if (ctl_end_requested)
		return;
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

int
ctl_report_any_member(const CtlAnyMember *any, PGresult *result)
{
	int			code = CTL_FAILED;

	if (result != NULL || any->is_in_doubt)
		code = ctl_report(any->connection, result);
	else
	{
		pg_log_error("no member of the cluster could serve the request in time");
		pg_log_error_detail("%s", any->problem);
	}
	if (any->is_in_doubt && code != CTL_UNKNOWN)
		pg_log_error_detail("The outcome of the command is unknown.");
	PQclear(result);
	return any->is_in_doubt ? CTL_UNKNOWN : code;
}

PGconn *
ctl_connect_to_working_member(const CtlOptions *options)
{
	CtlQuery	question = for_short_command((CtlQuery) {.sql = READ_BARRIER});
	CtlAnyMember any;
	PGresult   *result;

	ctl_exit_unless(ctl_connect_any_member(&any, options));
	result = ctl_query_any_member(&any, &question);

	/*
	 * the command's own functions may exist, and be allowed, although this
	 * one is not
	 */
	if (PQresultStatus(result) != PGRES_TUPLES_OK && !ctl_has_state(result, "42"))
		exit(ctl_report_any_member(&any, result));
	PQclear(result);
	ctl_close_at_exit(any.connection);
	return any.connection;
}

PGresult *
ctl_query_cluster(const CtlOptions *options, CtlQuery question)
{
	CtlAnyMember any;
	PGresult   *result;
	int			code = CTL_OK;

	question = for_short_command(question);
	ctl_exit_unless(ctl_connect_any_member(&any, options));
	result = ctl_query_any_member(&any, &question);
	if (PQresultStatus(result) != PGRES_TUPLES_OK)
		code = ctl_report_any_member(&any, result);
	PQfinish(any.connection);
	if (code != CTL_OK)
		exit(code);
	return result;
}

/* Sets the limits of a query.  A member decides by its own pgraft.request_timeout when to give up. */
static CtlQuery
for_short_command(CtlQuery question)
{
	question.seconds = CTL_ANSWER_SECONDS;
	question.waits_ms = (int) CTL_SECONDS(CTL_COMMAND_SECONDS);
	question.deadline = ctl_uptime_ms() + CTL_RECONNECT_MS;
	question.tries_all = true;
	return question;
}
