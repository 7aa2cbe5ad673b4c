/*-------------------------------------------------------------------------
 *
 * proxies.c
 *	  Names the proxies that watch this server, and finds hung ones and session state in their pools.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/proxies.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/proxies.h"
#include "pgraft/session_state.h"

#include "internal.h"

/* A cluster without proxies has no such row. */
void
pgraft_check_proxies(HealthContext *context)
{
	const char *names = NULL;
	PgraftProxy proxy;
	int			position = 0;

	while (pgraft_next_proxy(&position, &proxy))
	{
		if (proxy.silent_for >= PGRAFT_PROXY_SILENT_MS)
			FIND(context, PGRAFT_CODE_PROXY_SILENT, 0, proxy.name, SECONDS(proxy.silent_for));
		else
			names = names == NULL ? pstrdup(proxy.name) : psprintf("%s, %s", names, proxy.name);
	}
	if (names != NULL)
		context->summary = psprintf("Proxies: %s.", names);
}

/* A report has room for only one role, but this server knows all of its own. */
void
pgraft_check_session_state(HealthContext *context)
{
	const char *roles = pgraft_describe_own_state();

	(void) pgraft_health_take(context, PGRAFT_CODE_SESSION_STATE, context->self);
	if (roles != NULL)
		FIND(context, PGRAFT_CODE_SESSION_STATE, context->self, roles);
}
