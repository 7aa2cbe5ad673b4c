/*-------------------------------------------------------------------------
 *
 * recall.c
 *	  Answers to health checks that are still true, and are given without the worker.
 *
 * Waking the worker costs about as much as a whole TCP connection.  So the worker says with
 * an answer until when it holds, and what the count of role changes was before it looked.
 * The answer is repeated until that time has come or the count has moved.  A primary's answer
 * ends with its lease, and each fence moves the count.
 *
 * A load balancer sends the same bytes each time, and the same bytes mean the same.  So this
 * file parses nothing: it compares a request with those that libmicrohttpd has read before.
 * Encrypted requests do not enter; their handshake costs far more than the worker.
 *
 * A query may request the lag, so its answer is never repeated.  The text for GET has WAL
 * positions.  It is repeated only briefly, and only for HTTP/1.0, which load balancers speak.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/httpd/recall.c
 *
 *-------------------------------------------------------------------------
 */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "internal.h"

#define N_SLOTS 16
#define MAX_RESPONSE 2048		/* the smallest socket buffer takes it at once */
#define TEXT_HOLDS_US 250000

typedef struct Remembered
{
	unsigned int role_changes;
	long long	holds_until;	/* boottime_us() */
	size_t		response_length;
	PgraftOpening request;
	char		response[MAX_RESPONSE];
} Remembered;

static bool is_plain_check(const PgraftClient *client);
static bool format_response(Remembered *slot, const PgraftClient *client);
static const Remembered *find_answer(const PgraftOpening *request);
static bool still_holds(const Remembered *slot);
static long long boottime_us(void);

static Remembered remembered[N_SLOTS];

const volatile unsigned int *pgraft_httpd_role_changes = NULL;

/* While all slots hold valid answers, further requests are forwarded to the worker. */
void
pgraft_httpd_remember(const PgraftClient *client, const PgraftHttpAnswer *answer)
{
	Remembered *slot = remembered;
	long long	text_end = boottime_us() + TEXT_HOLDS_US;

	if (answer->holds_until == 0 || !is_plain_check(client) || find_answer(&client->opening) != NULL)
		return;
	while (still_holds(slot))
		if (++slot == remembered + N_SLOTS)
			return;
	slot->holds_until = 0;
	if (!format_response(slot, client))
		return;
	slot->request = client->opening;
	slot->role_changes = answer->role_changes;
	slot->holds_until = client->length > 0 && text_end < answer->holds_until ?
		text_end : answer->holds_until;
}

/* Whether the opening was the whole request, and only a change of role changes its status. */
static bool
is_plain_check(const PgraftClient *client)
{
	const PgraftHttpRequest *request = &client->request;

	return client->opening_is_all &&
		(request->method == PGRAFT_HTTP_HEAD || request->method == PGRAFT_HTTP_OPTIONS ||
		 (request->method == PGRAFT_HTTP_GET && client->speaks_1_0)) &&
		request->query_fault[0] == '\0' && !request->lag_given &&
		!request->write_mode && request->replication_state[0] == '\0' && request->n_tags == 0;
}

/* False if it does not fit. */
static bool
format_response(Remembered *slot, const PgraftClient *client)
{
	time_t		now = time(NULL);
	struct tm	fields;
	char		date[64];

	/* PostgreSQL keeps LC_TIME at "C" */
	(void) strftime(date, sizeof(date), "%a, %d %b %Y %H:%M:%S GMT", gmtime_r(&now, &fields));
	slot->response_length =
		(size_t) snprintf(slot->response, sizeof(slot->response),
						  "HTTP/1.1 %d %s\r\nDate: %s\r\nConnection: close\r\n"
						  "Content-Type: application/json\r\nCache-Control: no-store\r\n"
						  "Content-Length: %zu\r\n\r\n%.*s",
						  client->status, MHD_get_reason_phrase_for((unsigned int) client->status),
						  date, client->length, (int) client->length,
						  client->length > 0 ? client->text : "");
	return slot->response_length < sizeof(slot->response);
}

bool
pgraft_httpd_repeat_answer(int fd, PgraftOpening *opening)
{
	ssize_t		n = recv(fd, opening->bytes, sizeof(opening->bytes), MSG_PEEK);
	const Remembered *known;

	opening->length = n > 0 ? (size_t) n : 0;
	known = find_answer(opening);
	if (known == NULL)
		return false;

	/* to close with unread bytes would reset the connection */
	(void) recv(fd, opening->bytes, opening->length, 0);

	/* one packet has the answer and the end of the stream */
	(void) send(fd, known->response, known->response_length, MSG_MORE | MSG_NOSIGNAL);
	(void) shutdown(fd, SHUT_WR);
	return true;
}

static const Remembered *
find_answer(const PgraftOpening *request)
{
	const Remembered *slot;

	for (slot = remembered; slot < remembered + N_SLOTS; slot++)
		if (slot->request.length == request->length &&
			memcmp(slot->request.bytes, request->bytes, request->length) == 0 && still_holds(slot))
			return slot;
	return NULL;
}

static bool
still_holds(const Remembered *slot)
{
	return pgraft_httpd_role_changes != NULL && *pgraft_httpd_role_changes == slot->role_changes &&
		boottime_us() < slot->holds_until;
}

static long long
boottime_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (long long) now.tv_sec * 1000000 + now.tv_nsec / 1000;
}
