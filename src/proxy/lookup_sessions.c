/*-------------------------------------------------------------------------
 *
 * lookup_sessions.c
 *	  Keeps the password lookups of proxies, and pgraft's own sessions, from blocking statements about a
 *	  database.
 *
 * Runs in sessions, on the primary.  PgBouncer looks up a password in the database that its client
 * names, and keeps that session for minutes.  PostgreSQL does not copy, drop, rename or move a database
 * that has sessions, and its owner may not terminate those of another role.  So they are terminated here.
 * PgBouncer connects again for the next login.
 *
 * The same goes for the session in which "pgraftctl run" polls its server.  It is in the database "postgres",
 * which a script of "pg_dumpall --clean" drops.  The workers "pgraft vacuum counters" and "pgraft fitness
 * probe" are terminated too, and continue later.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/lookup_sessions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "storage/procarray.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/syscache.h"

#include "pgraft/hooks.h"
#include "pgraft/processes.h"
#include "pgraft/proxies.h"
#include "pgraft/shmem.h"
#include "pgraft/task.h"
#include "pgraft/vacuum_counters.h"

#define WAIT_MS 5000			/* as long as PostgreSQL waits for sessions */
#define POLL_MS 5

static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);
static const char *find_database(Node *statement);
static DefElem *find_option_named(List *options, const char *name);
static bool may_run(Node *statement, Oid database, bool is_top_level);
static bool may_create_databases(void);
static void clear_database(Node *statement, const char *name, bool is_top_level);
static int	terminate_lookups(Oid database);
static int	terminate_own_sessions(Oid database);
static bool is_watch_session(int pid);

static ProcessUtility_hook_type previous_process_utility = NULL;

void
pgraft_ha_install_lookup_sessions(void)
{
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
}

/* Terminates lookup sessions before a statement that needs a database without sessions. */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	const char *database = find_database(statement->utilityStmt);

	if (database != NULL)
		clear_database(statement->utilityStmt, database, context == PROCESS_UTILITY_TOPLEVEL);
	previous_process_utility(statement, query_string, read_only_tree, context,
							 parameters, environment, destination, completion);
}

/* Returns the name of the database that must have no other session for the statement, or NULL. */
static const char *
find_database(Node *statement)
{
	DefElem    *option;

	switch (nodeTag(statement))
	{
		case T_CreatedbStmt:
			option = find_option_named(((CreatedbStmt *) statement)->options, "template");
			return option != NULL && option->arg != NULL ? defGetString(option) : "template1";
		case T_DropdbStmt:
			return ((DropdbStmt *) statement)->dbname;
		case T_RenameStmt:
			return ((RenameStmt *) statement)->renameType == OBJECT_DATABASE ?
				((RenameStmt *) statement)->subname : NULL;
		case T_AlterDatabaseStmt:
			option = find_option_named(((AlterDatabaseStmt *) statement)->options, "tablespace");
			return option != NULL ? ((AlterDatabaseStmt *) statement)->dbname : NULL;
		default:
			return NULL;
	}
}

/* Returns the option with this name, or NULL. */
static DefElem *
find_option_named(List *options, const char *name)
{
	ListCell   *cell;

	foreach(cell, options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0)
		return lfirst_node(DefElem, cell);
	return NULL;
}

/*
 * Terminates these sessions in the database, and waits until they are gone.  The lock is the one
 * that the statement takes next.  It keeps new sessions out.
 */
static void
clear_database(Node *statement, const char *name, bool is_top_level)
{
	Oid			database = get_database_oid(name, true);
	raft_time	end;

	if (!may_run(statement, database, is_top_level))
		return;
	LockSharedObject(DatabaseRelationId, database, 0,
					 IsA(statement, CreatedbStmt) ? ShareLock : AccessExclusiveLock);

	/* it may have been renamed during the wait for the lock */
	if (get_database_oid(name, true) != database)
		return;
	end = pgraft_monotonic_ms() + WAIT_MS;
	while (terminate_lookups(database) + terminate_own_sessions(database) > 0 && pgraft_monotonic_ms() < end)
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS,
						 pgraft_wait_event());
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/* Returns whether the user may run the statement on this database now.  PostgreSQL raises the errors. */
static bool
may_run(Node *statement, Oid database, bool is_top_level)
{
	bool		copies = IsA(statement, CreatedbStmt);
	bool		renames = IsA(statement, RenameStmt);
	HeapTuple	tuple;
	Form_pg_database form;
	bool		allowed;

	if (XactReadOnly || (!renames && (!is_top_level || IsTransactionBlock())) ||
		(!copies && database == MyDatabaseId) || ((copies || renames) && !may_create_databases()))
		return false;
	tuple = SearchSysCache1(DATABASEOID, ObjectIdGetDatum(database));
	if (!HeapTupleIsValid(tuple))
		return false;
	form = (Form_pg_database) GETSTRUCT(tuple);
	allowed = (copies && form->datistemplate) || has_privs_of_role(GetUserId(), form->datdba);
	ReleaseSysCache(tuple);
	return allowed;
}

/* Returns whether the current user has CREATEDB or is a superuser. */
static bool
may_create_databases(void)
{
	HeapTuple	tuple = SearchSysCache1(AUTHOID, ObjectIdGetDatum(GetUserId()));
	bool		allowed;

	if (!HeapTupleIsValid(tuple))
		return false;
	allowed = ((Form_pg_authid) GETSTRUCT(tuple))->rolcreatedb;
	ReleaseSysCache(tuple);
	return allowed || superuser();
}

/* Signals the lookup sessions in the database, which it recognizes by their role.  Returns their number. */
static int
terminate_lookups(Oid database)
{
	int			n = 0;

	for (int i = 0; i < pgraft_process_entries(); i++)
	{
		PgraftProcess process = pgraft_read_process(i);
		int			pid = process.pid;

		if (pid == 0 || pid == MyProcPid || process.database != database || pgraft_find_process(pid) != i)
			continue;

		/*
		 * a process that was just starting still had the fields of the last
		 * one
		 */
		process = pgraft_read_process(i);
		if (process.database == database && pgraft_is_proxy_role(process.role) && !is_watch_session(pid))
		{
			pgraft_ha_end_session(pid);
			n++;
		}
	}
	return n;
}

/* Signals the supervisor's sessions and pgraft's workers in the database.  Returns their number. */
static int
terminate_own_sessions(Oid database)
{
	int			n = 0;

	pgstat_clear_backend_activity_snapshot();
	for (int i = pgstat_fetch_stat_numbackends(); i > 0; i--)
	{
		const PgBackendStatus *session = &pgraft_local_beentry(i)->backendStatus;

		if (session->st_databaseid != database || session->st_procpid == MyProcPid ||
			(strcmp(session->st_appname, PGRAFT_SUPERVISOR_SESSION) != 0 &&
			 strcmp(session->st_appname, PGRAFT_VACUUM_COUNTERS_WORKER) != 0 &&
			 strcmp(session->st_appname, PGRAFT_FITNESS_PROBE) != 0))
			continue;
		pgraft_ha_end_session(session->st_procpid);
		n++;
	}
	return n;
}

/* Returns whether this is the session through which a proxy watches the server. */
static bool
is_watch_session(int pid)
{
	PgraftProxy proxy;
	int			position = 0;

	while (pgraft_next_proxy(&position, &proxy))
		if (proxy.pid == pid)
			return true;
	return false;
}

/*
 * Tests for the privileges of pgraft_proxy.  Superusers are excluded, since they have the
 * privileges of all roles.
 */
bool
pgraft_is_proxy_role(Oid role)
{
	Oid			proxy = get_role_oid("pgraft_proxy", true);

	return OidIsValid(proxy) && OidIsValid(role) && !superuser_arg(role) && has_privs_of_role(role, proxy);
}
