/*-------------------------------------------------------------------------
 *
 * login_probe.c
 *	  Logs in to other members, to all at once, and observes how each login ends (member_logins.h).
 *
 * Runs in the fitness probe.  The first login is the walreceiver's.  A role of pgraftctl may then log in to
 * the database that a rewind uses.  Both are replication connections, which take none of max_connections.
 * Spaces after the options fill the startup packet, and the server answers in kind (login_answer.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/login_probe.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "access/htup_details.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_authid.h"
#include "common/hashfn.h"
#include "libpq-fe.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "utils/acl.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "pgraft/client_variables.h"
#include "pgraft/cluster_hba.h"
#include "pgraft/hooks.h"
#include "pgraft/shmem.h"

#define POLL_MS 100
#define STALL_MS 3000			/* without progress */
#define FILLER_MS 1500			/* for the acknowledgement of a filler */
#define ALL_MS 7000				/* a switchover waits longer */
#define SQLSTATE_LENGTH 5

typedef struct Attempt
{
	const PgraftHaMember *server;
	PgraftLoginResult *result;
	PGconn	   *connection;		/* NULL = it has ended */
	PgraftFailedLogin seen;
	raft_time	moved_at;
	short		awaits;			/* events of poll() */
	bool		tests_rewind;
	bool		is_complete;
	bool		is_spoiled;		/* by a filler */
} Attempt;

static void begin_login(Attempt *attempt, bool is_for_rewind);
static void take_notice(void *arg, const PGresult *notice);
static void advance(Attempt *attempt);
static void observe_refusal(Attempt *attempt);
static void observe_stall(Attempt *attempt);
static void send_filler(Attempt *attempt);
static void end_login(Attempt *attempt, PgraftLoginCause cause);

static PgraftLoginRole role;

uint32
pgraft_read_own_role(void)
{
	const char *name = pgraft_standby_option("user");
	HeapTuple	row = SearchSysCache1(AUTHNAME, CStringGetDatum(name));
	Oid			group = get_role_oid("pgraft_replication", true);
	Form_pg_authid found;
	Datum		until;
	bool		is_null;
	uint32		hash;

	/* a service file may name another role */
	role.lacks_login = PGRAFT_IS_OWN_ROLE(name);
	if (!HeapTupleIsValid(row))
		return 0;
	found = (Form_pg_authid) GETSTRUCT(row);
	until = SysCacheGetAttr(AUTHNAME, row, Anum_pg_authid_rolvaliduntil, &is_null);
	role.has_expired = !is_null && DatumGetTimestampTz(until) < GetCurrentTimestamp();
	role.lacks_login = !found->rolcanlogin;
	role.lacks_group = PGRAFT_IS_OWN_ROLE(name) && OidIsValid(group) &&
		!is_member_of_role_nosuper(found->oid, group);
	hash = hash_combine(HeapTupleHeaderGetRawXmin(row->t_data),
						hash_bytes((const unsigned char *) &role, sizeof(role)));
	ReleaseSysCache(row);
	return hash;
}

void
pgraft_try_logins(uint32 positions, bool tests_rewind, PgraftLoginResult *results)
{
	PgraftHaDocument *document;
	Attempt		attempts[PGRAFT_HA_MAX_MEMBERS] = {0};
	struct pollfd sockets[PGRAFT_HA_MAX_MEMBERS];
	raft_time	deadline = pgraft_monotonic_ms() + ALL_MS;
	int			n = 0;

	if (positions == 0)
		return;
	pgraft_forget_client_variables();
	document = palloc(sizeof(PgraftHaDocument));
	pgraft_ha_read_document(document);
	for (int i = 0; i < document->n_members; i++)
	{
		if ((positions & 1u << i) == 0)
			continue;
		attempts[n].server = &document->members[i];
		attempts[n].result = &results[n];
		attempts[n].tests_rewind = tests_rewind;
		results[n].member = document->members[i].id;
		begin_login(&attempts[n++], false);
	}
	for (;;)
	{
		/* a name lookup for one login must not look like a stall of another */
		raft_time	now = pgraft_monotonic_ms();
		bool		is_waiting = false;

		for (int i = 0; i < n; i++)
		{
			sockets[i] = (struct pollfd) {PQsocket(attempts[i].connection), attempts[i].awaits, 0};
			is_waiting |= attempts[i].connection != NULL;
		}
		if (!is_waiting)
			return;
		(void) poll(sockets, (nfds_t) n, POLL_MS);
		CHECK_FOR_INTERRUPTS();
		if (!PostmasterIsAlive())
			proc_exit(1);
		for (int i = 0; i < n; i++)
		{
			if (sockets[i].revents != 0 && attempts[i].is_spoiled)
				end_login(&attempts[i], PGRAFT_LOGIN_UNKNOWN);
			else if (sockets[i].revents != 0)
				advance(&attempts[i]);
			else if (attempts[i].connection != NULL && now >= attempts[i].moved_at + STALL_MS)
				observe_stall(&attempts[i]);
			if (attempts[i].connection != NULL && now >= deadline)
				end_login(&attempts[i], PGRAFT_LOGIN_UNKNOWN);
		}
	}
}

/* Begins to connect.  A later keyword overrides primary_conninfo, as in the walreceiver. */
static void
begin_login(Attempt *attempt, bool is_for_rewind)
{
	static const char *const keywords[] = {"dbname", "replication", "dbname", "application_name", "options", NULL};
	const PgraftHaMember *server = attempt->server;
	const char *const values[] = {
		pgraft_ha_complete_conninfo(PrimaryConnInfo, server->host,
									pgraft_ha_choose_upstream_address(server->host), server->port, NULL),
		is_for_rewind ? "database" : "true", is_for_rewind ? "postgres" : "replication", PGRAFT_FITNESS_PROBE,
		psprintf("%-*s", PGRAFT_LOGIN_PADDING, pgraft_standby_option("options")), NULL
	};

	attempt->seen = (PgraftFailedLogin) {.is_for_rewind = is_for_rewind};
	attempt->is_complete = false;
	attempt->awaits = POLLOUT;
	attempt->connection = PQconnectStartParams(keywords, values, true);
	attempt->moved_at = pgraft_monotonic_ms();
	(void) PQsetErrorVerbosity(attempt->connection, PQERRORS_VERBOSE);
	(void) PQsetNoticeReceiver(attempt->connection, take_notice, attempt);
	if (attempt->connection == NULL)
		end_login(attempt, PGRAFT_LOGIN_UNKNOWN);
	else if (PQstatus(attempt->connection) == CONNECTION_BAD)
		observe_refusal(attempt);
}

/* Records the last message of the server's answer. */
static void
take_notice(void *arg, const PGresult *notice)
{
	const char *sqlstate = PQresultErrorField(notice, PG_DIAG_SQLSTATE);

	if (sqlstate != NULL && strcmp(sqlstate, unpack_sql_state(PGRAFT_LOGIN_COMPLETE)) == 0)
		((Attempt *) arg)->is_complete = true;
}

/* Continues a login whose socket is ready. */
static void
advance(Attempt *attempt)
{
	PgraftFailedLogin *seen = &attempt->seen;
	PostgresPollingStatusType status;
	char		first;

	if (!seen->is_answered && recv(PQsocket(attempt->connection), &first, 1, MSG_PEEK | MSG_DONTWAIT) == 1)
	{
		seen->is_answered = true;
		seen->is_turned_away = first == 'E';
	}
	seen->uses_tls = PQstatus(attempt->connection) == CONNECTION_SSL_STARTUP ||
		PQsslInUse(attempt->connection);
	status = PQconnectPoll(attempt->connection);
	seen->is_connected = PQstatus(attempt->connection) != CONNECTION_STARTED;
	attempt->awaits = status == PGRES_POLLING_READING ? POLLIN : POLLOUT;
	attempt->moved_at = pgraft_monotonic_ms();
	if (attempt->is_complete || status == PGRES_POLLING_OK)
		end_login(attempt, PGRAFT_LOGIN_WORKS);
	else if (status == PGRES_POLLING_FAILED)
		observe_refusal(attempt);
}

/*
 * Ends a login that libpq has given up.  libpq has the SQLSTATE only in its message, after the severity, in
 * any language.  If it has tried with and without TLS, a wrong password says more than a missing rule.
 */
static void
observe_refusal(Attempt *attempt)
{
	const char *message = PQerrorMessage(attempt->connection);
	const char *cause = message;
	char	   *sqlstate = attempt->seen.sqlstate;

	for (const char *at = strstr(message, ":  "); at != NULL; at = strstr(at + 1, ":  "))
	{
		const char *code = at + strlen(":  ");

		if (strspn(code, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") != SQLSTATE_LENGTH ||
			code[SQLSTATE_LENGTH] != ':' || (sqlstate[0] != '\0' && strncmp(code, "28P01", SQLSTATE_LENGTH) != 0))
			continue;
		strlcpy(sqlstate, code, SQLSTATE_LENGTH + 1);
		cause = code + SQLSTATE_LENGTH + strspn(code + SQLSTATE_LENGTH, ": ");
	}
	attempt->seen.lacks_address = PQhostaddr(attempt->connection)[0] == '\0';
	attempt->seen.lacks_password = PQconnectionNeedsPassword(attempt->connection);
	pgraft_copy_ascii(attempt->result->message, cause, Min(strcspn(cause, "\n") + 1, sizeof(attempt->result->message)));
	end_login(attempt, pgraft_login_cause(&attempt->seen, &role));
}

/*
 * Ends a login that makes no progress, if the kernel shows that packets are lost.  Bytes that it holds but
 * does not deliver lie behind a gap.  A server that is merely slow gets more time.
 */
static void
observe_stall(Attempt *attempt)
{
	PgraftFailedLogin seen = attempt->seen;
	int			fd = PQsocket(attempt->connection);
	uint32		memory[SK_MEMINFO_VARS] = {0};
	struct tcp_info tcp;
	socklen_t	tcp_size = sizeof(tcp);
	socklen_t	memory_size = sizeof(memory);
	int			unacknowledged = 0;
	int			readable = 0;
	PgraftLoginCause cause;

	/* a Unix socket loses nothing */
	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &tcp, &tcp_size) != 0)
		return;
	(void) getsockopt(fd, SOL_SOCKET, SO_MEMINFO, memory, &memory_size);
	(void) ioctl(fd, SIOCOUTQ, &unacknowledged);
	(void) ioctl(fd, FIONREAD, &readable);
	seen.has_stalled = true;
	seen.has_gap = tcp.tcpi_sacked > 0 || (memory[SK_MEMINFO_RMEM_ALLOC] > 0 && readable == 0);
	seen.unacknowledged = (uint32) unacknowledged;
	cause = pgraft_login_cause(&seen, &role);
	attempt->result->has_stalled = cause != PGRAFT_LOGIN_UNKNOWN;
	if (cause != PGRAFT_LOGIN_UNKNOWN || attempt->is_spoiled)
		end_login(attempt, cause);
	else if (seen.is_answered && PQstatus(attempt->connection) == CONNECTION_SSL_STARTUP)
		send_filler(attempt);
}

/*
 * Gives up a stalled TLS handshake, and sends a large packet instead.  A lost certificate that had one packet
 * leaves no gap, but only a lossy path leaves the filler unacknowledged.
 */
static void
send_filler(Attempt *attempt)
{
	static const char filler[PGRAFT_LOGIN_PADDING] = {0};

	(void) send(PQsocket(attempt->connection), filler, sizeof(filler), MSG_DONTWAIT | MSG_NOSIGNAL);
	attempt->is_spoiled = true;
	attempt->moved_at = pgraft_monotonic_ms() + FILLER_MS - STALL_MS;
}

/* Records the result and disconnects, or continues with the second login. */
static void
end_login(Attempt *attempt, PgraftLoginCause cause)
{
	bool		continues = cause == PGRAFT_LOGIN_WORKS && attempt->tests_rewind &&
		!attempt->seen.is_for_rewind && PGRAFT_IS_OWN_ROLE(PQuser(attempt->connection));

	attempt->result->cause = cause;
	PQfinish(attempt->connection);
	attempt->connection = NULL;
	if (continues)
		begin_login(attempt, true);
}
