/*-------------------------------------------------------------------------
 *
 * session_state.c
 *	  Detects the session state that a client leaves in a transaction pool.
 *
 * Runs in the sessions of a transaction pool.  Hooks note what a transaction may have created.  When the
 * backend is idle again, it checks what really remains.  So state that was local, rolled back or released
 * in time is not reported, and other transactions pay almost nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/session_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_class.h"
#include "commands/prepare.h"
#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/hsearch.h"
#include "utils/lsyscache.h"
#include "utils/portal.h"
#include "utils/varlena.h"

#include "pgraft/compat.h"
#include "pgraft/pools.h"
#include "pgraft/session_state.h"
#include "pgraft/setting_entries.h"

/* What each version of PgBouncer keeps for each client. */
#define ALWAYS_TRACKED "application_name, client_encoding, DateStyle, standard_conforming_strings, TimeZone"

/* Settings that SET changes, but that the next client does not notice. */
#define HARMLESS "seed, transaction_deferrable, transaction_isolation, transaction_read_only"

/* What the proxy sets itself, apart from the placeholders with this prefix. */
#define OF_PROXY "pgraft.proxy_pool_mode, pgraft.proxy_session_port"
#define PROXY_PREFIX "pgraft_proxy."

static void access_object(ObjectAccessType access, Oid class, Oid object, int column, void *arg);
static void end_transaction(XactEvent event, void *arg);
static void check_setting(const PgraftSetting *setting);
static bool is_exempt(const PgraftSetting *setting);
static bool holds_locks(void);
static bool holds_cursors(void);
static void report(PgraftStateKind kind, const char *setting);

static object_access_hook_type previous_access = NULL;
static char *role_name = NULL;
static List *exempt_settings = NIL;

/* Of the current transaction. */
static List *new_relations = NIL;
static bool runs_listen = false;

/* Since the backend was last idle. */
static bool may_have_settings = false;
static bool may_have_cursor = false;
static bool has_temporary_table = false;
static bool listens = false;
static char last_prepared[NAMEDATALEN];

void
pgraft_start_state_detection(void)
{
	const char *tracked = GetConfigOption("pgraft_proxy.tracked", true, false);
	const char *name = GetUserNameFromId(GetAuthenticatedUserId(), false);
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	role_name = pstrdup(name);
	(void) SplitIdentifierString(psprintf(OF_PROXY "," ALWAYS_TRACKED "," HARMLESS ",%s",
										  tracked != NULL ? tracked : "none"),
								 ',', &exempt_settings);
	MemoryContextSwitchTo(caller);
	previous_access = object_access_hook;
	object_access_hook = access_object;
	RegisterXactCallback(end_transaction, NULL);
	pgraft_forget_ignored_state();
}

void
pgraft_note_utility(const Node *statement)
{
	if (IsA(statement, VariableSetStmt) && !((const VariableSetStmt *) statement)->is_local)
		may_have_settings = true;
	else if (IsA(statement, DeclareCursorStmt))
		may_have_cursor = true;
	else if (IsA(statement, ListenStmt))
		runs_listen = true;
	else if (IsA(statement, PrepareStmt))
		strlcpy(last_prepared, ((const PrepareStmt *) statement)->name, sizeof(last_prepared));
}

/* Notes calls of set_config(), and relations that may be temporary. */
static void
access_object(ObjectAccessType access, Oid class, Oid object, int column, void *arg)
{
	if (access == OAT_FUNCTION_EXECUTE && object == F_SET_CONFIG)
		may_have_settings = true;
	else if (class == RelationRelationId && column == 0 &&
			 (MyXactFlags & XACT_FLAGS_ACCESSEDTEMPNAMESPACE) != 0)
	{
		MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);

		if (access == OAT_POST_CREATE)
			new_relations = lappend_oid(new_relations, object);
		else if (access == OAT_DROP)
			new_relations = list_delete_oid(new_relations, object);
		MemoryContextSwitchTo(caller);
	}
	if (previous_access)
		previous_access(access, class, object, column, arg);
}

/*
 * Finds out what a transaction commits.  The catalog can be read only before the commit, and ON COMMIT
 * DROP acts between the two events.
 */
static void
end_transaction(XactEvent event, void *arg)
{
	ListCell   *cell;

	(void) arg;
	if (event == XACT_EVENT_PRE_COMMIT)
	{
		foreach(cell, new_relations)
		{
			if (get_rel_relkind(lfirst_oid(cell)) == '\0' ||
				get_rel_persistence(lfirst_oid(cell)) != RELPERSISTENCE_TEMP)
				new_relations = foreach_delete_current(new_relations, cell);
		}
		return;
	}
	if (event == XACT_EVENT_COMMIT)
	{
		has_temporary_table |= new_relations != NIL;
		listens |= runs_listen;
	}
	new_relations = NIL;
	runs_listen = false;
}

void
pgraft_report_session_state(void)
{
	if (may_have_settings)
		pgraft_visit_session_settings(check_setting);
	if (listens)
		report(PGRAFT_STATE_LISTEN, NULL);
	if (holds_locks())
		report(PGRAFT_STATE_ADVISORY_LOCK, NULL);
	if (has_temporary_table)
		report(PGRAFT_STATE_TEMPORARY_TABLE, NULL);
	if (may_have_cursor && holds_cursors())
		report(PGRAFT_STATE_CURSOR, NULL);
	if (last_prepared[0] != '\0' && FetchPreparedStatement(last_prepared, false) != NULL)
		report(PGRAFT_STATE_PREPARE, NULL);
	may_have_settings = may_have_cursor = has_temporary_table = listens = false;
	last_prepared[0] = '\0';
}

/* Reports a setting if the next client would inherit it. */
static void
check_setting(const PgraftSetting *setting)
{
	if (is_exempt(setting))
		return;
	if (strcmp(setting->name, "role") != 0)
		report(PGRAFT_STATE_SET, setting->name);
	else if (OidIsValid(GetCurrentRoleId()))
		report(PGRAFT_STATE_ROLE, NULL);
}

/* Returns whether a setting is tracked by PgBouncer, harmless, or the proxy's own. */
static bool
is_exempt(const PgraftSetting *setting)
{
	ListCell   *cell;

	if (strncmp(setting->name, PROXY_PREFIX, strlen(PROXY_PREFIX)) == 0)
		return true;
	foreach(cell, exempt_settings)
	{
		if (pg_strcasecmp(setting->name, lfirst(cell)) == 0)
			return true;
	}
	return false;
}

/* Returns whether the backend holds any lock.  Between transactions it can only be an advisory one. */
static bool
holds_locks(void)
{
	/* the SHM_QUEUE of version 15 has the same layout */
	for (int partition = 0; partition < NUM_LOCK_PARTITIONS; partition++)
		if (!dlist_is_empty((dlist_head *) &MyProc->myProcLocks[partition]))
			return true;
	return false;
}

/* Returns whether a cursor has outlived its transaction. */
static bool
holds_cursors(void)
{
	bool		found = !ThereAreNoReadyPortals();

	/* that function abandons its scan, and the next commit would warn of it */
	AtEOXact_HashTables(false);
	return found;
}

/* Records session state for the health check, and warns if it is new for this pool. */
static void
report(PgraftStateKind kind, const char *setting)
{
	const PgraftStateText *text = &pgraft_state_texts[kind];

	if (pgraft_ignores_state(kind) || !pgraft_record_state(kind, role_name))
		return;
	ereport(WARNING,
			(errmsg("role \"%s\" has left session state in a transaction pool: %s%s%s",
					role_name, text->name, setting != NULL ? " " : "", setting != NULL ? setting : ""),
			 errdetail("The client's next transaction may run in another session, and other clients share this one."),
			 errhint("Connect to a port of the proxy that is in session mode%s%s.  "
					 "To accept the risk, add \"%s\" to \"pgraft.ignore_session_state\".",
					 text->alternative != NULL ? ", or use " : "", text->alternative != NULL ? text->alternative : "",
					 text->keyword)));
}
