/*-------------------------------------------------------------------------
 *
 * session_drain.c
 *	  Ends the sessions of a proxy in session mode between two transactions, before a planned stop.
 *
 * Runs in sessions.  PgBouncer does not show whether a session is in a transaction.  So the proxy releases
 * the server when its short sessions have ended, and src/ha/proxies.c waits for the transactions of the
 * others.  An idle session is left alone, and survives if the stop is abandoned.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/session_drain.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "libpq/libpq.h"
#include "storage/ipc.h"

#include "pgraft/pooler_settings.h"
#include "pgraft/proxies.h"
#include "pgraft/shmem.h"

#define ERROR_RESPONSE 'E'
#define READY_FOR_QUERY 'Z'
#define NO_TRANSACTION 'I'

static bool must_end(void);
static int	put_message(char type, const char *body, size_t length);
static void mark_idle(int code, Datum arg);

static const PQcommMethods *original = NULL;	/* NULL = not such a session */
static PQcommMethods wrapped;
static bool is_busy = false;
static bool knows_age = false;
static bool is_between_clients = true;
static raft_time client_began = 0;	/* 0 = with the next statement */

void
pgraft_enable_session_drain(bool by_age)
{
	if (original != NULL)
		return;
	knows_age = by_age;
	on_shmem_exit(mark_idle, (Datum) 0);
	original = PqCommMethods;
	wrapped = *original;
	wrapped.putmessage = put_message;
	PqCommMethods = &wrapped;
}

void
pgraft_expect_next_client(void)
{
	is_between_clients = true;
}

/* The session counts itself before it reads the flag, and "pgraft ha" does the reverse. */
void
pgraft_mark_session_busy(void)
{
	if (original == NULL || is_busy)
		return;
	if (client_began == 0)
		client_began = pgraft_monotonic_ms();
	is_busy = true;
	pg_atomic_fetch_add_u32(&pgraft_ha_shared->busy_sessions, 1);
	if (!must_end())
		return;
	mark_idle(0, (Datum) 0);
	ereport(FATAL,
			(errcode(ERRCODE_ADMIN_SHUTDOWN),
			 errmsg("terminating connection because of a switchover or restart"),
			 errdetail("The statement was not executed.")));
}

/* Returns whether a planned stop has reached this session. */
static bool
must_end(void)
{
	uint32		which = pg_atomic_read_u32(&pgraft_ha_shared->sessions_end);

	if (which == PGRAFT_END_NO_SESSIONS || (!pgraft_is_leaving() && !pgraft_ha_fenced()))
		return false;
	return which == PGRAFT_END_ALL_SESSIONS ||
		(knows_age && pgraft_monotonic_ms() - client_began >= (raft_time) pgraft_pooler_timeout);
}

/*
 * Sends a message, and marks the session as idle when the client has the result of its transaction.  The
 * commit would be too early, because a procedure can continue after it.
 *
 * A planned stop ends an idle session without a message, because PgBouncer sends its own.  Go's lib/pq
 * reconnects after one fatal error, but fails after two.
 */
static int
put_message(char type, const char *body, size_t length)
{
	int			result;

	if (type == ERROR_RESPONSE && !is_busy && must_end() && geterrcode() == ERRCODE_ADMIN_SHUTDOWN)
		return 0;
	result = original->putmessage(type, body, length);
	if (type == READY_FOR_QUERY && body[0] == NO_TRANSACTION)
	{
		if (is_between_clients)
			client_began = 0;
		else
			(void) original->flush();
		is_between_clients = false;
		mark_idle(0, (Datum) 0);
	}
	return result;
}

/* Stops counting this session, and wakes "pgraft ha" if it waits for no other. */
static void
mark_idle(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (!is_busy)
		return;
	is_busy = false;
	if (pg_atomic_sub_fetch_u32(&pgraft_ha_shared->busy_sessions, 1) == 0 &&
		pg_atomic_read_u32(&pgraft_ha_shared->sessions_end) == PGRAFT_END_ALL_SESSIONS)
		pgraft_ha_wake_executor();
}
