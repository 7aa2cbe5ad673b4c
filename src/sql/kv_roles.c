/*-------------------------------------------------------------------------
 *
 * kv_roles.c
 *	  Keeps a role from being dropped or renamed while it has a grant by prefix.
 *
 * A grant names its role by text (kv_grants.c), so it would pass to the next role of that name.  These
 * statements do not revoke it themselves: ROLLBACK could not undo that, and in mode consensus the other
 * members still have their role of that name.
 *
 * The check follows the statement, so PostgreSQL's own errors come first.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_roles.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "pgraft/request.h"
#include "pgraft/settings.h"

#include "kv_support.h"

#define START_POLL_MS 20
#define OF_ROLE " FROM pgraft_kv_grants WHERE role = %s"
#define REVOKE_HINT "A member of pgraft_admin can run \"SELECT pgraft_kv_revoke(prefix, role)" OF_ROLE "\"."

static void process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
							ProcessUtilityContext context, ParamListInfo parameters,
							QueryEnvironment *environment, DestReceiver *destination,
							QueryCompletion *completion);
static List *retired_roles(const Node *statement);
static List *existing_roles(const List *specifications);
static void check_roles(const Node *statement, const List *roles);
static bool belongs_to_cluster(void);
static void explain_read(void *arg);
static void report_grant(const Node *statement, const char *role);

static ProcessUtility_hook_type previous_process_utility = NULL;

void
pgraft_watch_roles_with_grants(void)
{
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
}

static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	List	   *roles = retired_roles(statement->utilityStmt);

	previous_process_utility(statement, query_string, read_only_tree, context,
							 parameters, environment, destination, completion);
	if (roles != NIL && belongs_to_cluster())
		check_roles(statement->utilityStmt, roles);
}

/* Returns the names of the roles that a statement drops, renames, or strips of their privileges. */
static List *
retired_roles(const Node *statement)
{
	if (IsA(statement, DropRoleStmt))
		return existing_roles(((const DropRoleStmt *) statement)->roles);
	if (IsA(statement, DropOwnedStmt))
		return existing_roles(((const DropOwnedStmt *) statement)->roles);
	if (IsA(statement, RenameStmt) && ((const RenameStmt *) statement)->renameType == OBJECT_ROLE)
		return list_make1(((const RenameStmt *) statement)->subname);
	return NIL;
}

/* Returns the names of those roles of a list of RoleSpec that exist. */
static List *
existing_roles(const List *specifications)
{
	List	   *names = NIL;
	ListCell   *cell;

	foreach(cell, specifications)
	{
		const RoleSpec *role = lfirst_node(RoleSpec, cell);
		Oid			oid = role->roletype == ROLESPEC_PUBLIC ? InvalidOid : get_rolespec_oid(role, true);

		if (OidIsValid(oid))
			names = lappend(names, GetUserNameFromId(oid, false));
	}
	return names;
}

/*
 * Reports each of the roles that has a grant.  A refusal needs the leader, because another member may have
 * taken the grant.  DROP OWNED only warns, so it does not depend on one.
 */
static void
check_roles(const Node *statement, const List *roles)
{
	ErrorContextCallback explanation = {.previous = error_context_stack, .callback = explain_read};
	bool		refuses = !IsA(statement, DropOwnedStmt);
	PgraftGrants grants;
	ListCell   *role;
	ListCell   *grant;

	if (!refuses && pgraft_grants_revision() == 0)
		return;
	error_context_stack = &explanation;
	grants = pgraft_read_grants(refuses);
	error_context_stack = explanation.previous;
	foreach(role, roles)
	{
		foreach(grant, grants.list)
		{
			if (strcmp(((PgraftGrant *) lfirst(grant))->role, lfirst(role)) != 0)
				continue;
			report_grant(statement, lfirst(role));
			break;
		}
	}
}

/* Returns false if no grant applies to this server.  Waits for a worker that does not know that yet. */
static bool
belongs_to_cluster(void)
{
	raft_time	end = pgraft_monotonic_ms() + (raft_time) pgraft_request_timeout;
	PgraftStatus status;

	if (pgraft_shared == NULL || IsBinaryUpgrade)
		return false;
	for (pgraft_read_status(&status); pgraft_monotonic_ms() < end; pgraft_read_status(&status))
	{
		if (status.worker_state != PGRAFT_WORKER_STOPPED && status.worker_state != PGRAFT_WORKER_STARTING)
			break;
		CHECK_FOR_INTERRUPTS();
		pg_usleep(START_POLL_MS * 1000L);
	}
	return status.worker_state != PGRAFT_WORKER_BLANK && status.worker_state != PGRAFT_WORKER_REMOVED;
}

static void
explain_read(void *arg)
{
	(void) arg;
	errcontext("while checking whether the role has grants in the key-value store of pgraft");
}

/* Raises an error for a role with a grant, or a warning if the statement leaves the role its name. */
static void
report_grant(const Node *statement, const char *role)
{
	if (IsA(statement, DropOwnedStmt))
		ereport(WARNING,
				(errcode(ERRCODE_WARNING_PRIVILEGE_NOT_REVOKED),
				 errmsg("role \"%s\" keeps its grants in the key-value store", role),
				 errdetail("They belong to the cluster, not to this database."),
				 errhint(REVOKE_HINT, quote_literal_cstr(role))));
	else if (IsA(statement, DropRoleStmt))
		ereport(ERROR,
				(errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
				 errmsg("role \"%s\" cannot be dropped because it has grants in the key-value store", role),
				 errdetail("They would pass to the next role of that name."),
				 errhint(REVOKE_HINT, quote_literal_cstr(role))));
	else
		ereport(ERROR,
				(errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
				 errmsg("role \"%s\" cannot be renamed because it has grants in the key-value store", role),
				 errdetail("They would pass to the next role of that name."),
				 errhint("A member of pgraft_admin can first move them with \"SELECT pgraft_kv_grant(prefix, %s, privilege), pgraft_kv_revoke(prefix, role)" OF_ROLE "\".",
						 quote_literal_cstr(((const RenameStmt *) statement)->newname),
						 quote_literal_cstr(role))));
}
