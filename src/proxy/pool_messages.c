/*-------------------------------------------------------------------------
 *
 * pool_messages.c
 *	  Follows the protocol messages and utility statements of a pooled backend.
 *
 * Runs in sessions.  PostgreSQL has no hook for the messages that it receives, but each has a reply.
 * This file passes the events on to the mechanisms that README.md describes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/pool_messages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "commands/prepare.h"
#include "libpq/libpq.h"
#include "tcop/utility.h"

#include "pgraft/pools.h"

#define PARSE_COMPLETE '1'
#define BIND_COMPLETE '2'
#define DATA_ROW 'D'
#define ERROR_RESPONSE 'E'
#define NOTICE_RESPONSE 'N'
#define PARAMETER_STATUS 'S'
#define ROW_DESCRIPTION 'T'
#define READY_FOR_QUERY 'Z'
#define PARAMETER_DESCRIPTION 't'

#define STATUS_IDLE 'I'
#define HEADER_SIZE 5

/* A reply of this size fits into one TCP segment together with the tag and the pin. */
#define SMALL_REPLY 1000

static int	put_message(char type, const char *body, size_t length);
static int	put_in_session_mode(char type, const char *body, size_t length);
static int	put_in_transaction_mode(char type, const char *body, size_t length);
static void follow_message(char type);
static int	put_idle(const char *body, size_t length);
static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);

static ProcessUtility_hook_type previous_process_utility = NULL;
static const PQcommMethods *original = NULL;
static PQcommMethods wrapped;

/* The bytes that were sent since the backend was last idle. */
static size_t reply_size = 0;

/* Whether the last ReadyForQuery ended a transaction. */
static bool may_have_new_client = false;

void
pgraft_start_pooling(bool transaction_mode)
{
	pgraft_start_connection_check();
	original = PqCommMethods;
	wrapped = *original;
	wrapped.putmessage = transaction_mode ? put_in_transaction_mode : put_in_session_mode;
	PqCommMethods = &wrapped;
	if (!transaction_mode)
	{
		pgraft_start_lasting_state_detection();
		return;
	}
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
	pgraft_start_state_detection();
}

/* Sends a message in either pool mode.  PostgreSQL cancels all timers before it reports an error. */
static int
put_message(char type, const char *body, size_t length)
{
	if (type == ERROR_RESPONSE)
		pgraft_resume_connection_check();
	reply_size += HEADER_SIZE + length;
	return original->putmessage(type, body, length);
}

/*
 * Sends a message in session mode.  PgBouncer closes a new connection if a message follows ReadyForQuery,
 * unless it has already given the connection to a client that was waiting with a query.
 */
static int
put_in_session_mode(char type, const char *body, size_t length)
{
	static const char trailer[] = "pgraft.pinned\0off";
	bool		needs_waiting_client = type == READY_FOR_QUERY && pgraft_advance_startup_checks();
	int			result = put_message(type, body, length);

	if (needs_waiting_client && result == 0)
		result = put_message(PARAMETER_STATUS, trailer, sizeof(trailer));
	return result;
}

/* Acts on a message, and sends it. */
static int
put_in_transaction_mode(char type, const char *body, size_t length)
{
	if (type == PARAMETER_STATUS)
		pgraft_note_parameter_status(body);
	else if (type != NOTICE_RESPONSE)
		follow_message(type);
	if (type == READY_FOR_QUERY && body[0] == STATUS_IDLE)
		return put_idle(body, length);
	return put_message(type, body, length);
}

/* Passes on what a reply shows about the client's request. */
static void
follow_message(char type)
{
	static char previous = READY_FOR_QUERY;
	static bool parsed_unnamed = false;
	static bool expects_description = false;

	if (type == DATA_ROW && previous == DATA_ROW)
		return;
	pgraft_finish_reanalysis();
	if (type == ROW_DESCRIPTION && expects_description)
		pgraft_note_row_description();
	expects_description = false;
	if (type == PARSE_COMPLETE)
	{
		CachedPlanSource *statement = pgraft_last_saved_statement();

		parsed_unnamed = pgraft_track_unnamed(statement);
		if (!parsed_unnamed && pgraft_is_pooler_statement(statement))
			pgraft_track_result_type(statement);
		else if (!parsed_unnamed)
			pgraft_track_named(statement);
	}
	else if (type == PARAMETER_DESCRIPTION && !(previous == PARSE_COMPLETE && parsed_unnamed))
	{
		pgraft_note_describe();
		expects_description = true;
	}
	else if (type == BIND_COMPLETE)
	{
		pgraft_stop_awaiting_bind();
		pgraft_note_bind();
		expects_description = true;
	}
	else if (type == DATA_ROW)
		pgraft_check_result_type();
	else if (type == ERROR_RESPONSE)
		pgraft_stop_awaiting_bind();
	else if (type == READY_FOR_QUERY)
		may_have_new_client = false;
	pgraft_note_encoding();
	previous = type;
}

/*
 * Sends the ReadyForQuery that ends a transaction.  PgBouncer then returns the backend to the pool,
 * unless it finds another message in the same read.
 */
static int
put_idle(const char *body, size_t length)
{
	static const char pin[] = "pgraft.pinned\0on";
	bool		is_pinned = pgraft_pin_or_expire_unnamed();
	int			result;

	pgraft_report_session_state();
	pgraft_tag_named_statements();
	pgraft_expire_described_types();
	if (reply_size > SMALL_REPLY && (is_pinned || pgraft_client_tag_has_changed()))
		(void) original->flush();
	if (pgraft_client_tag_has_changed())
		pgraft_report_client_tag();
	result = put_message(READY_FOR_QUERY, body, length);
	if (is_pinned && result == 0)
		result = put_message(PARAMETER_STATUS, pin, sizeof(pin));
	may_have_new_client = true;
	reply_size = 0;
	return result;
}

/*
 * Runs a utility statement.  DEALLOCATE succeeds for any name, because the statement may be on another
 * backend, or PgBouncer may have renamed it.
 */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	const Node *node = statement->utilityStmt;
	const char *prepared = IsA(node, PrepareStmt) ? ((const PrepareStmt *) node)->name : NULL;

	if (may_have_new_client && context == PROCESS_UTILITY_TOPLEVEL && pgraft_read_client_tag(node))
		pgraft_switch_named_statements();
	if (IsA(node, DeallocateStmt) && ((const DeallocateStmt *) node)->name != NULL)
		pgraft_ensure_statement(((const DeallocateStmt *) node)->name);
	pgraft_note_utility(node);
	previous_process_utility(statement, query_string, read_only_tree, context,
							 parameters, environment, destination, completion);
	if (prepared != NULL)
		pgraft_track_named(FetchPreparedStatement(prepared, true)->plansource);
}
