/*-------------------------------------------------------------------------
 *
 * session_filter.c
 *	  Keeps the filter for the clients of the proxy that has this session.
 *
 * The file is read only once for each reload.  Roles and databases are looked up at each call.
 * Nothing here may wait for the name service, because a proxy drops a silent session.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/session_filter.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "pgraft/client_filter.h"

static void load_rules(void);
static void resolve_rules(void);

static MemoryContext file_context = NULL;
static List *lines = NIL;
static TimestampTz loaded_at = -1;

static MemoryContext resolved_context = NULL;
static PgraftResolvedRules resolved;

char *
pgraft_session_filter_text(void)
{
	if (loaded_at != PgReloadTime)
	{
		load_rules();
		resolve_rules();
		loaded_at = PgReloadTime;
	}
	return pgraft_filter_text(pgraft_make_filter(&resolved));
}

/*
 * Reads pg_hba.conf.  If it is invalid, the server keeps its rules, and so does this session.  A new session
 * cannot know those, and takes the valid lines.
 */
static void
load_rules(void)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext, "pgraft rules", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	PgraftHbaPlan *file = pgraft_plan_hba(NULL, false);
	List	   *valid = file->rules;

	if (file->error != NULL && file->present != NULL)
		valid = pgraft_parse_hba(file->present);
	MemoryContextSwitchTo(caller);
	if (file->error != NULL && file_context != NULL)
		return;

	/* the parser's message could quote a secret */
	if (file->error != NULL)
		ereport(valid == NIL ? ERROR : WARNING,
				(errcode(ERRCODE_CONFIG_FILE_ERROR),
				 errmsg("file \"%s\" is invalid or unreadable, so a proxy can apply only its valid lines", HbaFileName),
				 errhint("Correct the file, and run \"SELECT pg_reload_conf()\".")));
	MemoryContextSetParent(context, TopMemoryContext);
	if (file_context != NULL)
		MemoryContextDelete(file_context);
	file_context = context;
	lines = valid;
}

/* Resolves the lines for this session's address.  The old result is dropped only after a success. */
static void
resolve_rules(void)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext, "pgraft resolved rules", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	PgraftLogin proxy = {.address = MyBEEntry->st_clientaddr.addr, .ssl = MyBEEntry->st_ssl};
	ListCell   *cell;

	/* the login has found the name if a rule needed it */
	proxy.host_name = MyBEEntry->st_clienthostname;
	resolved = pgraft_resolve_rules(lines, &proxy);
	MemoryContextSwitchTo(caller);
	MemoryContextSetParent(context, TopMemoryContext);
	if (resolved_context != NULL)
		MemoryContextDelete(resolved_context);
	resolved_context = context;
	foreach(cell, resolved.doubts)
		ereport(WARNING,
				(errmsg("%s", (char *) lfirst(cell)),
				 errhint("Use numeric addresses in that rule.")));
}
