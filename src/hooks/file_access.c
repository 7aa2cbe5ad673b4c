/*-------------------------------------------------------------------------
 *
 * file_access.c
 *	  Lets members call the functions of pg_rewind, and run CHECKPOINT, without grants.
 *
 * Runs in sessions.  Only the database "postgres" has these grants, and it can be dropped.  Grants in template1
 * would be in each new database, and so in its dumps.  This file serves only roles that have REPLICATION,
 * which can already read the data directory, and force a checkpoint, with a base backup.
 *
 * PostgreSQL has no hook for the privileges of functions.  It checks them when it initializes a plan, so that
 * step runs as the superuser.  The plan is still created and executed as the member.  Initialization can
 * run code, such as a domain's constraints.  So this applies only to a query that consists of listed
 * kinds of nodes, built-in types, and built-in functions without effects.  Any other query gets
 * PostgreSQL's usual checks.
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
#include "catalog/pg_authid.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_tablespace.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/planner.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "pgraft/hooks.h"

/* Marks the plan of such a query, in its list of dependencies.  That list is copied with a prepared plan. */
#define APPROVED InvalidOid

static PlannedStmt *plan_query(PGRAFT_PLANNER_PARAMETERS);
static void start_executor(QueryDesc *query, int flags);
static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);
static bool is_member_without_grants(Oid role);
static bool is_member(Oid role);
static bool has_unsafe_node(Node *node, void *reads_files);
static bool is_unsafe_query(Query *query, void *reads_files);
static bool is_unsafe_function(Oid function, void *reads_files);

static planner_hook_type previous_planner = NULL;
static ExecutorStart_hook_type previous_executor_start = NULL;
static ProcessUtility_hook_type previous_process_utility = NULL;

void
pgraft_ha_install_file_access(void)
{
	previous_planner = planner_hook ? planner_hook : standard_planner;
	planner_hook = plan_query;
	previous_executor_start = ExecutorStart_hook ? ExecutorStart_hook : standard_ExecutorStart;
	ExecutorStart_hook = start_executor;
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
}

/*
 * Plans a query, and marks the plan if a member only reads files with it.  A parallel worker would not
 * see the mark.
 */
static PlannedStmt *
plan_query(PGRAFT_PLANNER_PARAMETERS)
{
	bool		reads_files = false;
	PlannedStmt *plan;

	if (!is_member_without_grants(GetUserId()) || is_unsafe_query(query, &reads_files) || !reads_files)
		return previous_planner(PGRAFT_PLANNER_ARGUMENTS);
	options &= ~CURSOR_OPT_PARALLEL_OK;
	plan = previous_planner(PGRAFT_PLANNER_ARGUMENTS);
	plan->relationOids = lcons_oid(APPROVED, plan->relationOids);
	plan->dependsOnRole = true;
	return plan;
}

/* Initializes a plan, as the superuser if it is marked.  After an error, the abort restores the user. */
static void
start_executor(QueryDesc *query, int flags)
{
	const List *dependencies = query->plannedstmt->relationOids;
	Oid			member;
	int			context;

	if (dependencies == NIL || linitial_oid(dependencies) != APPROVED ||
		!is_member_without_grants(GetUserId()))
	{
		previous_executor_start(query, flags);
		return;
	}
	GetUserIdAndSecContext(&member, &context);
	SetUserIdAndSecContext(BOOTSTRAP_SUPERUSERID,
						   context | SECURITY_LOCAL_USERID_CHANGE | SECURITY_RESTRICTED_OPERATION);
	previous_executor_start(query, flags);
	SetUserIdAndSecContext(member, context);
}

/* Runs a utility statement, and a member's CHECKPOINT as the superuser.  That fires no event trigger. */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	bool		is_lent = IsA(statement->utilityStmt, CheckPointStmt) && is_member(GetUserId());
	Oid			user;
	int			security;

	GetUserIdAndSecContext(&user, &security);
	if (is_lent)
		SetUserIdAndSecContext(BOOTSTRAP_SUPERUSERID,
							   security | SECURITY_LOCAL_USERID_CHANGE | SECURITY_RESTRICTED_OPERATION);
	previous_process_utility(statement, query_string, read_only_tree, context,
							 parameters, environment, destination, completion);
	if (is_lent)
		SetUserIdAndSecContext(user, security);
}

/* Returns whether a role is a member's, but may not read files here. */
static bool
is_member_without_grants(Oid role)
{
	return is_member(role) &&
		pgraft_function_aclcheck(F_PG_READ_BINARY_FILE_TEXT, role, ACL_EXECUTE) != ACLCHECK_OK;
}

/* Returns whether a role has REPLICATION and belongs to pgraft_replication, and is no superuser. */
static bool
is_member(Oid role)
{
	Oid			group;

	if (superuser_arg(role) || !has_rolreplication(role))
		return false;
	group = get_role_oid("pgraft_replication", true);
	return OidIsValid(group) && has_privs_of_role(role, group);
}

/* Returns whether a tree has anything but what the queries of pg_rewind and pgraftctl need. */
static bool
has_unsafe_node(Node *node, void *reads_files)
{
	if (node == NULL)
		return false;
	switch (nodeTag(node))
	{
		case T_Query:
			return is_unsafe_query((Query *) node, reads_files);
		case T_CommonTableExpr:
		case T_FromExpr:
		case T_JoinExpr:
		case T_List:
		case T_RangeTblFunction:
		case T_RangeTblRef:
		case T_SetOperationStmt:
		case T_TargetEntry:
			return expression_tree_walker(node, has_unsafe_node, reads_files);
		case T_Aggref:
		case T_BoolExpr:
		case T_CoerceViaIO:
		case T_Const:
		case T_FuncExpr:
		case T_MinMaxExpr:
		case T_NullTest:
		case T_OpExpr:
		case T_Param:
		case T_RelabelType:
		case T_Var:
			return exprType(node) >= FirstGenbkiObjectId ||
				check_functions_in_node(node, is_unsafe_function, reads_files) ||
				expression_tree_walker(node, has_unsafe_node, reads_files);
		default:
			return true;
	}
}

/* Does the same for a query, which may write and lock nothing, and use no table or view but pg_tablespace. */
static bool
is_unsafe_query(Query *query, void *reads_files)
{
	ListCell   *cell;

	if (query->commandType != CMD_SELECT || query->rowMarks != NIL)
		return true;
	foreach(cell, query->rtable)
	{
		Oid			relation = lfirst_node(RangeTblEntry, cell)->relid;

		if (OidIsValid(relation) &&
			(relation != TableSpaceRelationId ||
			 pg_class_aclcheck(relation, GetUserId(), ACL_SELECT) != ACLCHECK_OK))
			return true;
	}
	return query_tree_walker(query, has_unsafe_node, reads_files, 0);
}

/* Does the same for a function.  Sets *reads_files for one of those that need a grant. */
static bool
is_unsafe_function(Oid function, void *reads_files)
{
	if (function == F_PG_LS_DIR_TEXT_BOOL_BOOL || function == F_PG_STAT_FILE_TEXT_BOOL ||
		function == F_PG_READ_BINARY_FILE_TEXT || function == F_PG_READ_BINARY_FILE_TEXT_INT8_INT8_BOOL)
	{
		*(bool *) reads_files = true;
		return false;
	}
	if (function >= FirstGenbkiObjectId ||
		pgraft_function_aclcheck(function, GetUserId(), ACL_EXECUTE) != ACLCHECK_OK)
		return true;
	return func_volatile(function) != PROVOLATILE_IMMUTABLE && function != F_PG_TABLESPACE_LOCATION &&
		function != F_PG_CURRENT_WAL_FLUSH_LSN;
}
