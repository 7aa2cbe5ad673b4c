/*-------------------------------------------------------------------------
 *
 * worker.c
 *	  The background worker "pgraft http": answers the requests of the process that talks
 *	  to clients.
 *
 * It has shared memory and no database, runs from the postmaster's start on, and holds the
 * listening sockets.  A request takes some microseconds; what might take longer is done by
 * another process (change.c).  A request that hangs all the same, since a process stopped
 * in the middle of a write that is waited for, is canceled after REQUEST_MS.
 *
 * An error ends this process with status 1, and the postmaster starts it again after a
 * second.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/socket.h>
#include <unistd.h>

#include "libpq/pqsignal.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timeout.h"

#include "pgraft/certificates.h"
#include "pgraft/compat.h"
#include "pgraft/settings.h"

#include "internal.h"

#define REQUEST_MS 1000
#define CHILD_AGAIN_MS 1000		/* a process that ends at once is not made
								 * without pause */
#define N_WAIT_EVENTS 3			/* latch, postmaster, child */

PGDLLEXPORT void pgraft_http_main(Datum main_arg);

static void set_up(void);
static void abandon_request(void);
static void reload(void);
static bool load_certificates(void);
static long keep_service(void);
static void drop_child(void);
static bool wait_for_events(long timeout_ms);
static void receive_from_child(void);
static void terminate_strings(PgraftHttpRequest *request);
static void handle(const PgraftHttpRequest *request);
static int	status_of_error(const ErrorData *error);
static void send_answer(const PgraftHttpAnswer *answer, const char *text, size_t length);

static int	listeners[PGRAFT_HTTP_MAX_LISTEN];
static int	n_listeners = 0;
static int	child = -1;			/* socket; -1 = there is none */
static bool child_changed = true;	/* the wait set has another one, whatever
									 * its number */
static raft_time child_started = 0;
static PgraftTls *certificates = NULL;	/* in use; NULL = none */
static TimeoutId request_timeout;
static MemoryContext request_context;

void
pgraft_http_main(Datum main_arg)
{
	(void) main_arg;
	set_up();
	while (!ShutdownRequestPending)
	{
		PgraftHttpAnswer answer;
		StringInfoData text;
		long		timeout_ms;

		MemoryContextReset(request_context);
		if (ConfigReloadPending)
			reload();
		timeout_ms = keep_service();
		if (wait_for_events(timeout_ms))
			receive_from_child();
		if (pgraft_http_watch_change(&answer, &text))
		{
			send_answer(&answer, text.data, (size_t) text.len);
			pfree(text.data);
		}
	}
	proc_exit(1);
}

static void
set_up(void)
{
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	pqsignal(SIGCHLD, PG_SIG_IGN);	/* the child's exit status is not needed */
	BackgroundWorkerUnblockSignals();
	SetDatabaseEncoding(PG_UTF8);	/* for Unicode escapes in JSON */
	request_timeout = RegisterTimeout(USER_TIMEOUT, abandon_request);
	request_context = AllocSetContextCreate(TopMemoryContext, "pgraft http", ALLOCSET_DEFAULT_SIZES);
	pgraft_http_forget_change();
	MemoryContextSwitchTo(request_context);
}

/* In a signal handler; CHECK_FOR_INTERRUPTS() raises the error. */
static void
abandon_request(void)
{
	QueryCancelPending = true;
	InterruptPending = true;
}

/* The process that talks to clients has a copy of the certificates, so others need another one. */
static void
reload(void)
{
	ConfigReloadPending = false;
	ProcessConfigFile(PGC_SIGHUP);
	pgraft_ha_count_role_change();	/* tags may have changed */
	if (load_certificates() && child >= 0)
	{
		drop_child();
		child_started = 0;
	}
}

/* Returns whether the certificates in use have changed. */
static bool
load_certificates(void)
{
	static uint64 files[PGRAFT_TLS_FILES];
	PgraftNetOptions options = {0};
	PgraftTlsReport report = {0};
	PgraftTls  *fresh = NULL;
	bool		changed;

	pgraft_fill_tls_options(&options);
	if (pgraft_http_ssl && (fresh = pgraft_tls_load(&options, certificates, &report)) == NULL)
	{
		if (certificates != NULL)
			ereport(LOG,
					(errmsg("the HTTP service keeps its certificates, because the new ones cannot be used: %s",
							report.error.message)));
		else
			ereport(LOG,
					(errmsg("the HTTP service cannot start: %s", report.error.message)));
		return certificates == NULL;
	}
	changed = memcmp(files, report.files, sizeof(files)) != 0;
	memcpy(files, report.files, sizeof(files));
	pgraft_tls_free(certificates);
	certificates = fresh;
	return changed;
}

/* ----------------------------------------------------------------
 * Sockets and the child
 * ----------------------------------------------------------------
 */

/* Returns when to call this again, -1 = when something happens. */
static long
keep_service(void)
{
	raft_time	now = pgraft_monotonic_ms();

	if (n_listeners == 0)
	{
		n_listeners = pgraft_http_listen(listeners);
		if (n_listeners == 0)
			return PGRAFT_HTTP_LISTEN_AGAIN_MS;
	}
	if (child < 0)
	{
		if (child_started != 0 && now - child_started < CHILD_AGAIN_MS)
			return (long) (child_started + CHILD_AGAIN_MS - now);
		child_started = now;
		if (certificates == NULL)
			(void) load_certificates();
		if (certificates != NULL || !pgraft_http_ssl)
			child = pgraft_http_start_child(listeners, n_listeners, certificates);
		child_changed = true;
		if (child < 0)
			return CHILD_AGAIN_MS;
	}
	return pgraft_http_change_pause();
}

static void
drop_child(void)
{
	if (child >= 0)
		close(child);
	child = -1;
	child_changed = true;
}

/* Returns whether the child has said something. */
static bool
wait_for_events(long timeout_ms)
{
	static WaitEventSet *wait_set = NULL;
	WaitEvent	events[N_WAIT_EVENTS];
	bool		spoken = false;
	int			n;
	int			i;

	if (child_changed)
	{
		if (wait_set != NULL)
			FreeWaitEventSet(wait_set);
		wait_set = pgraft_create_wait_event_set(N_WAIT_EVENTS);
		AddWaitEventToSet(wait_set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
		AddWaitEventToSet(wait_set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL, NULL);
		if (child >= 0)
			AddWaitEventToSet(wait_set, WL_SOCKET_READABLE, child, NULL, NULL);
		child_changed = false;
	}
	n = WaitEventSetWait(wait_set, timeout_ms, events, N_WAIT_EVENTS, pgraft_wait_event());
	for (i = 0; i < n; i++)
	{
		if (events[i].events & WL_LATCH_SET)
		{
			ResetLatch(MyLatch);
			CHECK_FOR_INTERRUPTS();
		}
		spoken = spoken || (events[i].events & WL_SOCKET_READABLE) != 0;
	}
	return spoken;
}

/* ----------------------------------------------------------------
 * Requests
 * ----------------------------------------------------------------
 */

/* One message: the loop comes back at once while there are more. */
static void
receive_from_child(void)
{
	static PgraftHttpRequest request;
	static char rest[PGRAFT_HTTP_MAX_BODY + PGRAFT_HTTP_MAX_CHAIN + 1];
	static char body[PGRAFT_HTTP_MAX_BODY + 1];
	struct iovec parts[2] = {{&request, sizeof(request)}, {rest, sizeof(rest) - 1}};
	struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
	ssize_t		n = recvmsg(child, &message, MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n < (ssize_t) sizeof(request) ||
		request.body_length > Min(PGRAFT_HTTP_MAX_BODY, (size_t) n - sizeof(request)))
	{
		ereport(LOG,
				(errmsg("the process that talks to HTTP clients has exited, and is being restarted")));
		drop_child();
		return;
	}
	rest[(size_t) n - sizeof(request)] = '\0';
	memcpy(body, rest, request.body_length);
	body[request.body_length] = '\0';
	request.body = body;
	request.names = rest + request.body_length;
	request.names_length = (size_t) n - sizeof(request) - request.body_length;
	terminate_strings(&request);
	if (request.number != 0)
		handle(&request);
	else
		ereport(LOG,
				(errmsg("the HTTP service cannot start: %s", request.message)));
}

/* Whoever has taken over the child shall not take over this process, too. */
static void
terminate_strings(PgraftHttpRequest *request)
{
	int			i;

#define TERMINATE(string) ((string)[sizeof(string) - 1] = '\0')
	TERMINATE(request->path);
	TERMINATE(request->replication_state);
	TERMINATE(request->address);
	TERMINATE(request->user);
	TERMINATE(request->password);
	TERMINATE(request->message);
	TERMINATE(request->parameter);
	TERMINATE(request->query_fault);
	for (i = 0; i < PGRAFT_HTTP_MAX_TAGS; i++)
	{
		TERMINATE(request->tags[i].name);
		TERMINATE(request->tags[i].value);
	}
	request->n_tags = Min(Max(request->n_tags, 0), PGRAFT_HTTP_MAX_TAGS);
}

static void
handle(const PgraftHttpRequest *request)
{
	PgraftHttpAnswer answer;
	StringInfoData text;

	memset(&answer, 0, sizeof(answer));
	answer.number = request->number;
	initStringInfo(&text);
	enable_timeout_after(request_timeout, REQUEST_MS);
	PG_TRY();
	{
		if (request->method == PGRAFT_HTTP_GET || request->method == PGRAFT_HTTP_HEAD ||
			request->method == PGRAFT_HTTP_OPTIONS)
			pgraft_http_answer(request, &answer, &text);
		else
			pgraft_http_change(request, &answer, &text);
	}
	PG_CATCH();
	{
		ErrorData  *error;

		MemoryContextSwitchTo(request_context);
		error = CopyErrorData();
		FlushErrorState();
		answer.status = status_of_error(error);
		answer.type = PGRAFT_HTTP_TEXT;
		resetStringInfo(&text);
		appendStringInfo(&text, "%s\n", error->message);
	}
	PG_END_TRY();
	disable_timeout(request_timeout, false);
	QueryCancelPending = false; /* it may have come too late for this request */
	send_answer(&answer, text.data, (size_t) text.len);
	MemoryContextReset(request_context);
}

static int
status_of_error(const ErrorData *error)
{
	return error->sqlerrcode == ERRCODE_QUERY_CANCELED ? 503 : 500;
}

/* Sends an answer to the child.  A child that does not accept it is replaced. */
static void
send_answer(const PgraftHttpAnswer *answer, const char *text, size_t length)
{
	struct iovec parts[2];
	struct msghdr message;
	ssize_t		n;

	if (child < 0 || answer->status == 0)
		return;
	memset(&message, 0, sizeof(message));
	parts[0].iov_base = unconstify(PgraftHttpAnswer *, answer);
	parts[0].iov_len = sizeof(*answer);
	parts[1].iov_base = unconstify(char *, text);
	parts[1].iov_len = Min(length, PGRAFT_HTTP_MAX_TEXT);
	message.msg_iov = parts;
	message.msg_iovlen = 2;
	do
		n = sendmsg(child, &message, MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR && !ShutdownRequestPending);
	if (n >= 0)
		return;
	ereport(LOG,
			(errmsg("could not send an answer to the process that talks to HTTP clients: %m")));
	drop_child();
}
