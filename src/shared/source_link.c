/*-------------------------------------------------------------------------
 *
 * source_link.c
 *	  Queries the hosts of a standby cluster's source.
 *
 * Runs in "pgraft source", and in sessions.  A link is a replication connection to a database, because
 * that takes both SQL and the commands IDENTIFY_SYSTEM and TIMELINE_HISTORY.  Only IDENTIFY_SYSTEM tells
 * every role the timeline and the position of a standby.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/source_link.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netdb.h>

#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "replication/walreceiver.h"

#include "pgraft/compat.h"
#include "pgraft/request.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/source.h"
#include "pgraft/wal_text.h"

#define ANSWER_MS 3000

static bool open_link(PgraftSourceLink *link, const char *conninfo);
static bool await_socket(PgraftSourceLink *link, int event, raft_time deadline);
static void record_error(PgraftSourceLink *link, const char *message);

/* The role is read first: a server that is promoted in between shows its new timeline. */
bool
pgraft_source_poll(PgraftSourceLink *link, const char *source, PgraftSourceHost *host)
{
	PGresult   *role = NULL;
	PGresult   *system = NULL;

	host->system_identifier = 0;
	if (link->connection != NULL ||
		open_link(link, pgraft_source_conninfo(source, host->host, host->port, PrimaryConnInfo,
											   pgraft_cluster_id)))
		role = pgraft_source_query(link, psprintf("SELECT pg_is_in_recovery(), s.slot_name, CASE WHEN wal_status <> 'lost' THEN restart_lsn END,"
												  " CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END,"
												  " sender_host, sender_port FROM (SELECT) one LEFT JOIN pg_stat_wal_receiver ON true"
												  " LEFT JOIN pg_replication_slots s ON s.slot_name = '%s'",
												  pgraft_source_slot(pgraft_cluster_id)));
	if (role != NULL)
		system = pgraft_source_query(link, "IDENTIFY_SYSTEM");
	if (PQnfields(role) == 6 && PQnfields(system) >= 3)
	{
		host->is_primary = PQgetvalue(role, 0, 0)[0] == 'f';
		link->has_slot = !PQgetisnull(role, 0, 1);
		link->is_paused = PQgetvalue(role, 0, 3)[0] == 't';
		link->slot_lsn = pgraft_parse_lsn(PQgetvalue(role, 0, 2));
		strlcpy(link->sender_host, PQgetvalue(role, 0, 4), sizeof(link->sender_host));
		link->sender_port = (uint32) strtoul(PQgetvalue(role, 0, 5), NULL, 10);
		host->system_identifier = strtou64(PQgetvalue(system, 0, 0), NULL, 10);
		host->timeline = (uint32) strtoul(PQgetvalue(system, 0, 1), NULL, 10);
		host->lsn = pgraft_parse_lsn(PQgetvalue(system, 0, 2));
	}
	PQclear(role);
	PQclear(system);
	return host->system_identifier != 0;
}

/* Connects with a deadline.  Returns false, with link->error, if that fails. */
static bool
open_link(PgraftSourceLink *link, const char *conninfo)
{
	raft_time	deadline = pgraft_monotonic_ms() + ANSWER_MS;
	PostgresPollingStatusType status = PGRES_POLLING_WRITING;

	link->connection = PQconnectStart(psprintf("%s replication=database options='-c search_path=pg_catalog'", conninfo));
	while (PQstatus(link->connection) != CONNECTION_BAD && status != PGRES_POLLING_OK)
	{
		if (!await_socket(link, status == PGRES_POLLING_READING ? WL_SOCKET_READABLE :
						  WL_SOCKET_WRITEABLE, deadline))
			return false;
		status = PQconnectPoll(link->connection);
	}
	if (status == PGRES_POLLING_OK)
		return true;
	record_error(link, PQerrorMessage(link->connection));
	pgraft_source_close(link);
	return false;
}

PGresult *
pgraft_source_query(PgraftSourceLink *link, const char *command)
{
	raft_time	deadline = pgraft_monotonic_ms() + ANSWER_MS;
	bool		is_sent = link->connection != NULL && PQsendQuery(link->connection, command);
	PGresult   *last = NULL;
	PGresult   *next;

	link->error[0] = '\0';
	while (is_sent && link->connection != NULL)
	{
		if (PQisBusy(link->connection))
			is_sent = await_socket(link, WL_SOCKET_READABLE, deadline) && PQconsumeInput(link->connection);
		else if ((next = PQgetResult(link->connection)) != NULL)
		{
			PQclear(last);
			last = next;
		}
		else if (PQresultStatus(last) == PGRES_TUPLES_OK && PQntuples(last) > 0)
			return last;
		else
			break;
	}
	PQclear(last);
	if (link->connection != NULL)
		record_error(link, PQerrorMessage(link->connection));
	if (!is_sent || PQstatus(link->connection) == CONNECTION_BAD)
		pgraft_source_close(link);
	return NULL;
}

/* Waits for an event of the link's socket.  Closes the link and returns false at the deadline. */
static bool
await_socket(PgraftSourceLink *link, int event, raft_time deadline)
{
	raft_time	now;

	while ((now = pgraft_monotonic_ms()) < deadline)
	{
		if (WaitLatchOrSocket(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH | event,
							  PQsocket(link->connection), (long) (deadline - now),
							  pgraft_wait_event()) & event)
			return true;
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	record_error(link, "timeout expired");
	pgraft_source_close(link);
	return false;
}

/* Stores the first line of a message. */
static void
record_error(PgraftSourceLink *link, const char *message)
{
	strlcpy(link->error, message, Min(strcspn(message, "\n") + 1, sizeof(link->error)));
}

void
pgraft_source_close(PgraftSourceLink *link)
{
	PQfinish(link->connection);
	link->connection = NULL;
}

bool
pgraft_source_is_at(const char *host, uint32 port, const char *other_host, uint32 other_port)
{
	struct addrinfo *ones = NULL;
	struct addrinfo *others = NULL;
	bool		is_same = port == other_port && strcmp(host, other_host) == 0;

	if (is_same || port != other_port || getaddrinfo(host, NULL, NULL, &ones) != 0)
		return is_same;
	if (getaddrinfo(other_host, NULL, NULL, &others) == 0)
	{
		for (struct addrinfo *a = ones; a != NULL; a = a->ai_next)
			for (struct addrinfo *b = others; b != NULL; b = b->ai_next)
				is_same |= a->ai_addrlen == b->ai_addrlen &&
					memcmp(a->ai_addr, b->ai_addr, a->ai_addrlen) == 0;
		freeaddrinfo(others);
	}
	freeaddrinfo(ones);
	return is_same;
}

bool
pgraft_source_has_host(const char *source, const char *host, uint32 port)
{
	PgraftSourceHost hosts[PGRAFT_SOURCE_HOSTS];

	for (int i = pgraft_source_list(source, hosts) - 1; i >= 0; i--)
		if (pgraft_source_is_at(hosts[i].host, hosts[i].port, host, port))
			return true;
	return false;
}

void
pgraft_source_read_state(PgraftSourceState *state)
{
	pgraft_read_block(&pgraft_ha_shared->source_version, &pgraft_ha_shared->source, state, sizeof(*state));
}

PgraftMemberLag
pgraft_source_lag(void)
{
	PgraftSourceState state;

	pgraft_source_read_state(&state);
	if (state.lag.heard_at == 0 || pgraft_monotonic_ms() - state.lag.heard_at > PGRAFT_LAG_EXPIRY_MS)
		state.lag.bytes = state.lag.ms = -1;
	return state.lag;
}

/* While the seal is closed, this server may have WAL from behind the fork. */
XLogRecPtr
pgraft_source_own_position(const PgraftHaDocument *document)
{
	TimeLineID	timeline = pgraft_ha_find_epoch(document, document->epoch)->timeline;
	TimeLineID	replayed_timeline;
	TimeLineID	received_timeline;
	XLogRecPtr	replayed = GetXLogReplayRecPtr(&replayed_timeline);
	XLogRecPtr	received = GetWalRcvFlushRecPtr(NULL, &received_timeline);

	if (pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) != document->epoch)
		return InvalidXLogRecPtr;
	return Max(replayed_timeline == timeline ? replayed : InvalidXLogRecPtr,
			   received_timeline == timeline ? received : InvalidXLogRecPtr);
}

bool
pgraft_source_read_history(PgraftSourceLink *link, TimeLineID timeline, PgraftSourceView *view)
{
	PGresult   *file = timeline > 1 ? pgraft_source_query(link, psprintf("TIMELINE_HISTORY %u", timeline)) : NULL;
	const char *rest = PQntuples(file) == 1 && PQnfields(file) == 2 ? PQgetvalue(file, 0, 1) : "";
	XLogRecPtr	begin = InvalidXLogRecPtr;
	XLogRecPtr	end;
	TimeLineID	parent;

	for (; pgraft_next_switch(&rest, &parent, &end); begin = end)
		pgraft_source_add_fork(view, parent, begin);
	PQclear(file);
	pgraft_source_add_fork(view, timeline, begin);
	return timeline == 1 || view->n_forks > 1;
}
