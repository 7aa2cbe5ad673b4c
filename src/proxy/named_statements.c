/*-------------------------------------------------------------------------
 *
 * named_statements.c
 *	  Shows each client of a transaction pool only the statements that it has named itself.
 *
 * Runs in the sessions of a transaction pool.  The names of PREPARE reach the backend unchanged, and
 * before PgBouncer 1.21 so do those of the protocol.  Two clients can then use one name for different
 * statements.  So a client that leaves such statements gets an owner number in its tag, and they are
 * hidden while the backend serves anybody else.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/named_statements.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/prepare.h"
#include "common/pg_prng.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"
#include "utils/tuplestore.h"

#include "pgraft/pools.h"

#define POOLER_PREFIX "PGBOUNCER_"

/* The backend does not learn that a client has disconnected, so the oldest statements are dropped. */
#define MAX_HIDDEN 1000

/* A statement that a client has named.  It lives in the statement's memory context. */
typedef struct NamedStatement
{
	dlist_node	node;			/* in "visible" or "hidden" */
	MemoryContextCallback on_drop;
	uint32		owner;			/* while it is hidden */
	PreparedStatement entry;	/* the name is empty until it is first hidden */
} NamedStatement;

static CachedPlanSource *create_empty_statement(void);
static List *list_prepared_statements(void);
static void forget_statement(void *arg);
static void find_name(NamedStatement *named, List **entries);
static void hide_statement(NamedStatement *named);
static void restore_statement(NamedStatement *named);

static dlist_head visible = DLIST_STATIC_INIT(visible);
static dlist_head hidden = DLIST_STATIC_INIT(hidden);	/* newest first */

/* The owner of the visible statements; 0 = they have none yet. */
static uint32 current_owner = 0;

/* The list of saved statements is private, but it is circular: its head follows its last entry. */
CachedPlanSource *
pgraft_last_saved_statement(void)
{
	static dlist_node *head = NULL;

	if (head == NULL)
	{
		CachedPlanSource *last = create_empty_statement();

		SaveCachedPlan(last);
		head = last->node.next;
		DropCachedPlan(last);
	}
	return dlist_container(CachedPlanSource, node, head->prev);
}

/* Returns an unsaved statement like that of an empty query string. */
static CachedPlanSource *
create_empty_statement(void)
{
	CachedPlanSource *statement = CreateCachedPlan(NULL, "", CMDTAG_UNKNOWN);

	CompleteCachedPlan(statement, NIL, NULL, NULL, 0, NULL, NULL, 0, true);
	return statement;
}

/* A PgBouncer renames either all statements or none, so only the first name is looked up. */
bool
pgraft_is_pooler_statement(const CachedPlanSource *statement)
{
	static bool is_known = false;
	static bool renames = false;
	ListCell   *cell;

	/* a failed transaction can only prepare its end, and cannot list names */
	if (is_known || !IsTransactionState())
		return renames;
	foreach(cell, list_prepared_statements())
	{
		const PreparedStatement *entry = lfirst(cell);

		if (entry->plansource == statement)
			renames = strncmp(entry->stmt_name, POOLER_PREFIX, strlen(POOLER_PREFIX)) == 0;
	}
	is_known = true;
	return renames;
}

/* Returns the entries of PostgreSQL's table of prepared statements, which only an SQL function lists. */
static List *
list_prepared_statements(void)
{
	LOCAL_FCINFO(call, 0);
	ReturnSetInfo rows = {.type = T_ReturnSetInfo, .allowedModes = SFRM_Materialize};
	List	   *entries = NIL;
	FmgrInfo	function;
	TupleTableSlot *row;
	bool		is_null;

	rows.econtext = CreateStandaloneExprContext();
	fmgr_info(F_PG_PREPARED_STATEMENT, &function);
	InitFunctionCallInfoData(*call, &function, 0, InvalidOid, NULL, (Node *) &rows);
	(void) FunctionCallInvoke(call);
	row = MakeSingleTupleTableSlot(rows.setDesc, &TTSOpsMinimalTuple);
	while (tuplestore_gettupleslot(rows.setResult, true, false, row))
	{
		const char *name = TextDatumGetCString(slot_getattr(row, 1, &is_null));

		entries = lappend(entries, FetchPreparedStatement(name, true));
	}
	ExecDropSingleTupleTableSlot(row);
	tuplestore_end(rows.setResult);
	FreeExprContext(rows.econtext, true);
	return entries;
}

void
pgraft_track_named(CachedPlanSource *statement)
{
	NamedStatement *named = MemoryContextAllocZero(statement->context, sizeof(NamedStatement));

	named->entry.plansource = statement;
	named->on_drop.func = forget_statement;
	named->on_drop.arg = named;
	MemoryContextRegisterResetCallback(statement->context, &named->on_drop);
	dlist_push_head(&visible, &named->node);
}

static void
forget_statement(void *arg)
{
	dlist_delete(&((NamedStatement *) arg)->node);
}

/*
 * An owner number is valid on one backend only.  A client that prepares on a second one thereby gives up
 * its statements on the first, where a name may still have its former meaning.
 */
void
pgraft_tag_named_statements(void)
{
	if (dlist_is_empty(&visible) && current_owner != 0)
		pgraft_client_tag.owner = current_owner = 0;
	else if (!dlist_is_empty(&visible) && current_owner == 0)
		pgraft_client_tag.owner = current_owner =
			(uint32) pg_prng_uint64_range(&pg_global_prng_state, 1, PG_UINT32_MAX);
}

void
pgraft_switch_named_statements(void)
{
	List	   *entries = NIL;
	int			n_hidden = 0;
	dlist_mutable_iter iter;

	if (pgraft_client_tag.owner == current_owner)
		return;
	dlist_foreach_modify(iter, &visible)
		find_name(dlist_container(NamedStatement, node, iter.cur), &entries);
	dlist_foreach_modify(iter, &visible)
		hide_statement(dlist_container(NamedStatement, node, iter.cur));
	dlist_foreach_modify(iter, &hidden)
	{
		NamedStatement *named = dlist_container(NamedStatement, node, iter.cur);

		if (named->owner == pgraft_client_tag.owner)
			restore_statement(named);
		else if (++n_hidden > MAX_HIDDEN)
			DropCachedPlan(named->entry.plansource);
	}
	current_owner = dlist_is_empty(&visible) ? 0 : pgraft_client_tag.owner;
}

/* Copies a statement's entry unless its name is known.  *entries caches the list of all entries. */
static void
find_name(NamedStatement *named, List **entries)
{
	ListCell   *cell;

	if (named->entry.stmt_name[0] != '\0')
		return;
	if (*entries == NIL)
		*entries = list_prepared_statements();
	foreach(cell, *entries)
	{
		const PreparedStatement *entry = lfirst(cell);

		if (entry->plansource == named->entry.plansource)
			named->entry = *entry;
	}
}

/* Frees a statement's name.  The statement stays in the plan cache, and so still gets invalidations. */
static void
hide_statement(NamedStatement *named)
{
	const char *name = named->entry.stmt_name;

	/* PgBouncer's first statement may have come in a failed transaction */
	if (!named->entry.from_sql && strncmp(name, POOLER_PREFIX, strlen(POOLER_PREFIX)) == 0)
	{
		dlist_delete(&named->node);
		named->node.prev = named->node.next = &named->node;
		return;
	}
	FetchPreparedStatement(name, true)->plansource = create_empty_statement();
	DropPreparedStatement(name, true);
	named->owner = current_owner;
	dlist_delete(&named->node);
	dlist_push_head(&hidden, &named->node);
}

/* Gives a hidden statement its name back. */
static void
restore_statement(NamedStatement *named)
{
	PreparedStatement *entry;

	pgraft_ensure_statement(named->entry.stmt_name);
	entry = FetchPreparedStatement(named->entry.stmt_name, true);
	DropCachedPlan(entry->plansource);
	*entry = named->entry;
	dlist_delete(&named->node);
	dlist_push_head(&visible, &named->node);
}

void
pgraft_ensure_statement(const char *name)
{
	if (FetchPreparedStatement(name, false) == NULL)
		StorePreparedStatement(name, create_empty_statement(), true);
}
