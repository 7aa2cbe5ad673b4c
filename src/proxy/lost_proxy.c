/*-------------------------------------------------------------------------
 *
 * lost_proxy.c
 *	  Ends a pooled session whose proxy is lost, which frees its locks.
 *
 * Runs in the sessions of a pool.  Keepalives cover only an idle connection, and a backend notices their
 * failure only when it uses the socket.  So a timer also reads the kernel's state of the connection.
 * README.md says why PostgreSQL's own settings do not suffice.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/lost_proxy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "libpq/libpq.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/guc.h"
#include "utils/timeout.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/pools.h"

#define CHECK_MS 2000

/* Linux 6.15 can limit the interval of window probes, which otherwise grows to two minutes. */
#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44
#endif
#define MAX_PROBE_INTERVAL_MS 5000

static void check_connection(void);
static bool is_lost(const struct tcp_info *state);
static int64 keepalive_timeout(void);
static int64 tcp_option(int option);

static TimeoutId timer = MAX_TIMEOUTS;

/* A default of this kind survives RESET ALL, and yields to a value from any other source. */
void
pgraft_start_connection_check(void)
{
	int			interval = MAX_PROBE_INTERVAL_MS;

	if (MyProcPort->laddr.addr.ss_family == AF_UNIX)
		return;
	SetConfigOption("tcp_keepalives_idle", "10", PGC_USERSET, PGC_S_DYNAMIC_DEFAULT);
	SetConfigOption("tcp_keepalives_interval", "2", PGC_USERSET, PGC_S_DYNAMIC_DEFAULT);
	SetConfigOption("tcp_keepalives_count", "5", PGC_USERSET, PGC_S_DYNAMIC_DEFAULT);

	/* it also makes the kernel give up after about a minute */
	if (keepalive_timeout() <= 30000)
		(void) setsockopt(MyProcPort->sock, IPPROTO_TCP, TCP_RTO_MAX_MS, &interval, sizeof(interval));
	timer = RegisterTimeout(USER_TIMEOUT, check_connection);
	pgraft_resume_connection_check();
}

void
pgraft_resume_connection_check(void)
{
	if (timer != MAX_TIMEOUTS && !get_timeout_active(timer))
		enable_timeout_every(timer, TimestampTzPlusMilliseconds(GetCurrentTimestamp(), CHECK_MS), CHECK_MS);
}

/* Ends the session if its connection is lost.  Runs in a signal handler. */
static void
check_connection(void)
{
	struct tcp_info state;
	socklen_t	size = sizeof(state);

	if (proc_exit_inprogress || getsockopt(MyProcPort->sock, IPPROTO_TCP, TCP_INFO, &state, &size) != 0 ||
		!is_lost(&state))
		return;
	ClientConnectionLost = true;
	InterruptPending = true;

	/* a blocked write ignores that interrupt */
	(void) shutdown(MyProcPort->sock, SHUT_RDWR);
}

/*
 * Returns whether the proxy has vanished or stopped answering.
 *
 * If only the client has left, PgBouncer sends Terminate before it closes the connection.  The statement
 * then runs to its end, as on a direct connection.  If the client does not read, the proxy's kernel still
 * answers each window probe.
 */
static bool
is_lost(const struct tcp_info *state)
{
	static bool was_terminated = false;
	static int64 unanswered_ms = 0;
	char		byte;

	if (state->tcpi_state == TCP_CLOSE_WAIT &&
		(pgraft_has_buffered_input() || recv(MyProcPort->sock, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0))
		was_terminated = true;
	if (state->tcpi_state != TCP_ESTABLISHED)
		return !was_terminated;

	/* a single probe may be on its way, or have been dropped */
	if (state->tcpi_retransmits == 0 && state->tcpi_probes < 2)
	{
		unanswered_ms = 0;
		return false;
	}
	unanswered_ms += CHECK_MS;
	return unanswered_ms > CHECK_MS && state->tcpi_last_ack_recv >= keepalive_timeout();
}

/* Returns the milliseconds of silence after which the kernel closes this connection while it is idle. */
static int64
keepalive_timeout(void)
{
	if (tcp_option(TCP_USER_TIMEOUT) > 0)
		return tcp_option(TCP_USER_TIMEOUT);
	return 1000 * (tcp_option(TCP_KEEPIDLE) + tcp_option(TCP_KEEPINTVL) * tcp_option(TCP_KEEPCNT));
}

static int64
tcp_option(int option)
{
	int			value = 0;
	socklen_t	size = sizeof(value);

	(void) getsockopt(MyProcPort->sock, IPPROTO_TCP, option, &value, &size);
	return value;
}
