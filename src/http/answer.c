/*-------------------------------------------------------------------------
 *
 * answer.c
 *	  Which path is answered by whom.
 *
 * Only requests that read; change.c has the others.  Each reads shared memory and is
 * done: nothing here waits for anybody.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/answer.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

static void answer_check(const PgraftHttpRequest *request, const PgraftHttpView *view,
						 PgraftHttpAnswer *answer, StringInfo text);
static bool begins_with(const char *path, const char *name);
static bool answer_probe(const PgraftHttpRequest *request, const PgraftHttpView *view,
						 PgraftHttpAnswer *answer);
static bool answer_page(const PgraftHttpRequest *request, PgraftHttpView *view,
						PgraftHttpAnswer *answer, StringInfo text);

void
pgraft_http_answer(const PgraftHttpRequest *request, PgraftHttpAnswer *answer, StringInfo text)
{
	PgraftHttpView *view = pgraft_http_read_view();

	if (!answer_probe(request, view, answer) && !answer_page(request, view, answer, text))
		answer_check(request, view, answer, text);

	/* a check fails if it depends on a query that cannot be read */
	if (answer->status == 503 && request->query_fault[0] != '\0')
	{
		answer->status = 400;
		answer->type = PGRAFT_HTTP_TEXT;
		resetStringInfo(text);
		appendStringInfo(text, "%s\n", request->query_fault);
	}
}

static void
answer_check(const PgraftHttpRequest *request, const PgraftHttpView *view, PgraftHttpAnswer *answer,
			 StringInfo text)
{
	/* a path that nobody knows is a health check that fails, as with Patroni */
	answer->status = pgraft_http_check(request, view);
	answer->type = PGRAFT_HTTP_JSON;
	answer->role_changes = view->role_changes;
	answer->holds_until = pgraft_http_check_holds_until(view);
	if (request->method == PGRAFT_HTTP_GET)
		pgraft_http_append_node(text, view);
}

/* The first part of a path counts. */
static bool
begins_with(const char *path, const char *name)
{
	size_t		length = strlen(name);

	return strncmp(path, name, length) == 0 && (path[length] == '\0' || path[length] == '/');
}

/* A status without a text. */
static bool
answer_probe(const PgraftHttpRequest *request, const PgraftHttpView *view, PgraftHttpAnswer *answer)
{
	if (begins_with(request->path, "/liveness"))
		answer->status = pgraft_http_check_liveness(view);
	else if (begins_with(request->path, "/readiness"))
		answer->status = pgraft_http_check_readiness(request, view);
	else if (begins_with(request->path, "/failsafe"))
		answer->status = 502;	/* Patroni's answer when that mode is off */
	else
		return false;
	return true;
}

static bool
answer_page(const PgraftHttpRequest *request, PgraftHttpView *view, PgraftHttpAnswer *answer,
			StringInfo text)
{
	answer->status = 200;
	answer->type = PGRAFT_HTTP_JSON;
	if (strcmp(request->path, "/") == 0 && request->wants_page)
	{
		answer->type = PGRAFT_HTTP_PAGE;
		pgraft_http_append_page(text, view);
	}
	else if (begins_with(request->path, "/patroni"))
		pgraft_http_append_node(text, view);
	else if (begins_with(request->path, "/cluster"))
		pgraft_http_append_cluster(text, view);
	else if (begins_with(request->path, "/history"))
		pgraft_http_append_history(text, view);
	else if (begins_with(request->path, "/config"))
	{
		if (view->document.phase == PGRAFT_HA_NONE)
			answer->status = 502;
		else
			pgraft_http_append_config(text, view);
	}
	else if (begins_with(request->path, "/metrics"))
	{
		answer->type = PGRAFT_HTTP_METRICS;
		pgraft_http_append_metrics(text, view);
	}
	else
		return false;
	return true;
}
