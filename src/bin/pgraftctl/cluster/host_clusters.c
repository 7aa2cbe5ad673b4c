/*-------------------------------------------------------------------------
 *
 * host_clusters.c
 *	  Asks servers to which cluster they belong.
 *
 * All hosts of a list are asked at the same time, so that silent ones cost one wait in all.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/host_clusters.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <poll.h>

#include "cluster/dial.h"

/* Any role may read these settings.  Release 1.6 has only the second, and only in HA mode. */
#define CURRENT_CLUSTER \
	"SELECT coalesce(pg_catalog.current_setting('pgraft.current_cluster', true)," \
	" pg_catalog.substring(pg_catalog.current_setting('pgraft.member_state', true), ' cluster=([0-9a-f]+) worker=running'))"

#define SHORT_WAIT_MS 1000

typedef struct Inquiry
{
	PGconn	   *connection;		/* NULL = it has ended */
	short		events;			/* for which it waits */
	bool		is_sent;
} Inquiry;

static bool awaits_confirmation(const Inquiry *inquiries, char *const *clusters, int n, int first);
static void advance(Inquiry *inquiry, char **cluster);
static void ignore_notice(void *argument, const PGresult *notice);

char *
ctl_query_current_cluster(PGconn *connection, int seconds)
{
	return ctl_value(ctl_try_query(connection, CURRENT_CLUSTER, 0, NULL, seconds));
}

void
ctl_query_current_clusters(const char *login, char *const *endpoints, int n, int first, char **clusters)
{
	Inquiry		inquiries[CTL_MAX_ENDPOINTS] = {0};
	struct pollfd sockets[CTL_MAX_ENDPOINTS];
	int64		began;

	for (int i = 0; i < n; i++)
	{
		if (i == first || (i < first && ctl_stays_silent(endpoints[i])))
			continue;
		inquiries[i].connection = ctl_begin_connection(ctl_complete_conninfo(psprintf("%s %s", login, endpoints[i])));
		inquiries[i].events = POLLOUT;
		(void) PQsetNoticeReceiver(inquiries[i].connection, ignore_notice, NULL);
	}
	began = ctl_now_ms();
	while (!ctl_end_requested)
	{
		int64		limit = awaits_confirmation(inquiries, clusters, n, first) ?
			CTL_SECONDS(CTL_ANSWER_SECONDS) : SHORT_WAIT_MS;
		int64		rest = began + limit - ctl_now_ms();
		bool		is_pending = false;

		for (int i = 0; i < n; i++)
		{
			sockets[i].fd = PQsocket(inquiries[i].connection);
			sockets[i].events = inquiries[i].events;
			sockets[i].revents = 0;
			is_pending |= sockets[i].fd >= 0;
		}
		if (!is_pending || rest <= 0)
			break;
		(void) poll(sockets, (nfds_t) n, (int) rest);
		for (int i = 0; i < n; i++)
			if (sockets[i].revents != 0)
				advance(&inquiries[i], &clusters[i]);
	}
	for (int i = 0; i < n; i++)
		PQfinish(inquiries[i].connection);
}

/* Returns whether no other host has named the cluster of the first, while a later one still may. */
static bool
awaits_confirmation(const Inquiry *inquiries, char *const *clusters, int n, int first)
{
	bool		may_answer = false;

	for (int i = 0; i < n; i++)
	{
		if (i != first && clusters[i] != NULL && clusters[first] != NULL &&
			strcmp(clusters[i], clusters[first]) == 0)
			return false;
		may_answer |= i > first && PQsocket(inquiries[i].connection) >= 0;
	}
	return may_answer;
}

/* Continues the login or the query, after the socket has become ready. */
static void
advance(Inquiry *inquiry, char **cluster)
{
	PGconn	   *connection = inquiry->connection;

	if (!inquiry->is_sent)
	{
		PostgresPollingStatusType status = PQconnectPoll(connection);

		inquiry->events = status == PGRES_POLLING_WRITING ? POLLOUT : POLLIN;
		inquiry->is_sent = status == PGRES_POLLING_OK && PQsendQuery(connection, CURRENT_CLUSTER);
		if (inquiry->is_sent || status == PGRES_POLLING_READING || status == PGRES_POLLING_WRITING)
			return;
	}
	else if (PQconsumeInput(connection))
	{
		if (PQisBusy(connection))
			return;
		*cluster = ctl_value(PQgetResult(connection));
	}
	PQfinish(connection);
	inquiry->connection = NULL;
}

static void
ignore_notice(void *argument, const PGresult *notice)
{
	(void) argument;
	(void) notice;
}
