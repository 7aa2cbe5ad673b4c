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
 * Only HEAD and OPTIONS without a query are answered here.  The text for GET has WAL
 * positions, and a query may ask for the lag: both change all the time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/httpd/recall.c
 *
 *-------------------------------------------------------------------------
 */
#define _GNU_SOURCE
#include <string.h>
#include <time.h>

#include "internal.h"

#define N_PATHS 8

typedef struct Remembered
{
	char		path[PGRAFT_HTTP_PATH_SIZE];
	PgraftHttpAnswer answer;
} Remembered;

static bool is_plain_check(const PgraftHttpRequest *request);
static bool still_holds(const PgraftHttpAnswer *answer);

static Remembered remembered[N_PATHS];

const volatile unsigned int *pgraft_httpd_role_changes = NULL;

/* While all places hold true answers, the worker is asked for further paths. */
void
pgraft_httpd_remember(const PgraftHttpRequest *request, const PgraftHttpAnswer *answer)
{
	int			i;

	if (!is_plain_check(request) || !still_holds(answer))
		return;
	for (i = 0; i < N_PATHS; i++)
		if (strcmp(remembered[i].path, request->path) == 0 || !still_holds(&remembered[i].answer))
		{
			memcpy(remembered[i].path, request->path, sizeof(remembered[i].path));
			remembered[i].answer = *answer;
			return;
		}
}

const PgraftHttpAnswer *
pgraft_httpd_recall(const PgraftHttpRequest *request)
{
	int			i;

	if (!is_plain_check(request))
		return NULL;
	for (i = 0; i < N_PATHS; i++)
		if (strcmp(remembered[i].path, request->path) == 0 && still_holds(&remembered[i].answer))
			return &remembered[i].answer;
	return NULL;
}

/* Whether the answer depends on nothing in the request but its path. */
static bool
is_plain_check(const PgraftHttpRequest *request)
{
	return (request->method == PGRAFT_HTTP_HEAD || request->method == PGRAFT_HTTP_OPTIONS) &&
		!request->wants_page && !request->bad_query && !request->lag_given &&
		!request->write_mode && request->replication_state[0] == '\0' && request->n_tags == 0;
}

static bool
still_holds(const PgraftHttpAnswer *answer)
{
	struct timespec now;

	if (pgraft_httpd_role_changes == NULL || *pgraft_httpd_role_changes != answer->role_changes)
		return false;
	clock_gettime(CLOCK_BOOTTIME, &now);
	return (long long) now.tv_sec * 1000000 + now.tv_nsec / 1000 < answer->holds_until;
}
