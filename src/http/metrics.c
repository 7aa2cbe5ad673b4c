/*-------------------------------------------------------------------------
 *
 * metrics.c
 *	  The answer to /metrics: which groups of metrics this server shows.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/metrics.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

void
pgraft_http_append_metrics(StringInfo text, PgraftHttpView *view)
{
	if (view->manages)
		pgraft_http_append_patroni_metrics(text, view);
	pgraft_http_append_consensus_metrics(text, view);
	if (view->manages)
		pgraft_http_append_ha_metrics(text, view);
	pgraft_http_append_health_metrics(text, view);
}
