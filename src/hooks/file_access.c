/*-------------------------------------------------------------------------
 *
 * file_access.c
 *	  Lets members call the functions of pg_rewind in a database that has no grants for them.
 *
 * Runs in sessions.  Only the database "postgres" has these grants, and it can be dropped.  Grants in template1
 * would be in each new database, and so in its dumps.  This file serves only roles that have REPLICATION,
 * which can already read the data directory with a base backup.
 *
 * PostgreSQL has no hook for the privileges of functions.  It checks them when it initializes a plan, so that
 * step runs as the superuser, and the check is repeated here for all other functions.  The plan is always
 * created and executed as the member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/file_access.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_tablespace.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "pgraft/hooks.h"

static void start_executor(QueryDesc *query, int flags);
static bool reads_only_tablespaces(const PlannedStmt *statement);
static bool is_member_without_grants(Oid role);
static void check_function(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);
static bool is_file_function(Oid function);
static bool is_harmless(Oid function);
static void restore_user(void);

static ExecutorStart_hook_type previous_executor_start = NULL;
static object_access_hook_type previous_object_access = NULL;

/* The session's role while the superuser stands in for it, and otherwise InvalidOid. */
static Oid	member = InvalidOid;
static int	member_context;

void
pgraft_ha_install_file_access(void)
{
	previous_executor_start = ExecutorStart_hook ? ExecutorStart_hook : standard_ExecutorStart;
	ExecutorStart_hook = start_executor;
	previous_object_access = object_access_hook;
	object_access_hook = check_function;
}

/* Initializes a plan, as the superuser if it could be one of a member's pg_rewind. */
static void
start_executor(QueryDesc *query, int flags)
{
	if (!reads_only_tablespaces(query->plannedstmt) || !is_member_without_grants(GetUserId()))
	{
		previous_executor_start(query, flags);
		return;
	}
	GetUserIdAndSecContext(&member, &member_context);
	SetUserIdAndSecContext(BOOTSTRAP_SUPERUSERID,
						   member_context | SECURITY_LOCAL_USERID_CHANGE | SECURITY_RESTRICTED_OPERATION);
	PG_TRY();
	{
		previous_executor_start(query, flags);
	}
	PG_FINALLY();
	{
		restore_user();
	}
	PG_END_TRY();
}

/* Returns whether a statement writes and locks nothing, and uses no table or view but pg_tablespace. */
static bool
reads_only_tablespaces(const PlannedStmt *statement)
{
	ListCell   *cell;

	if (statement->commandType != CMD_SELECT || statement->hasModifyingCTE || statement->rowMarks != NIL)
		return false;
	foreach(cell, statement->rtable)
	{
		Oid			relation = lfirst_node(RangeTblEntry, cell)->relid;

		if (OidIsValid(relation) && relation != TableSpaceRelationId)
			return false;
	}
	return true;
}

/* Returns whether a role has REPLICATION and belongs to pgraft_replication, but may not read files here. */
static bool
is_member_without_grants(Oid role)
{
	Oid			group;

	if (superuser_arg(role) || !has_rolreplication(role))
		return false;
	group = get_role_oid("pgraft_replication", true);
	return OidIsValid(group) && has_privs_of_role(role, group) &&
		pgraft_function_aclcheck(F_PG_READ_BINARY_FILE_TEXT, role, ACL_EXECUTE) != ACLCHECK_OK;
}

/*
 * Checks the member's own privilege on each function but those of pg_rewind.  Initialization can also run a
 * function, as in a domain's constraint.  So the member takes over again before one that might have an effect.
 */
static void
check_function(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (OidIsValid(member) && access == OAT_FUNCTION_EXECUTE && !is_file_function(object_id))
	{
		if (pgraft_function_aclcheck(object_id, member, ACL_EXECUTE) != ACLCHECK_OK)
			aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, get_func_name(object_id));
		if (!is_harmless(object_id))
			restore_user();
	}
	if (previous_object_access)
		previous_object_access(access, class_id, object_id, sub_id, arg);
}

static bool
is_file_function(Oid function)
{
	return function == F_PG_LS_DIR_TEXT_BOOL_BOOL || function == F_PG_STAT_FILE_TEXT_BOOL ||
		function == F_PG_READ_BINARY_FILE_TEXT || function == F_PG_READ_BINARY_FILE_TEXT_INT8_INT8_BOOL;
}

/* Returns whether a function is built in and has no effect.  pg_rewind and an upgrade use the two named ones. */
static bool
is_harmless(Oid function)
{
	return function == F_PG_TABLESPACE_LOCATION || function == F_PG_CURRENT_WAL_FLUSH_LSN ||
		(function < FirstGenbkiObjectId && func_volatile(function) == PROVOLATILE_IMMUTABLE);
}

/* Makes the member the current user again, unless it already is. */
static void
restore_user(void)
{
	if (OidIsValid(member))
		SetUserIdAndSecContext(member, member_context);
	member = InvalidOid;
}
