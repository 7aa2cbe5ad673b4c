/*-------------------------------------------------------------------------
 *
 * login_changes.c
 *	  Counts the statements that change what a session gets at its login.
 *
 * Runs in sessions, on the primary.  A proxy polls hashes of the catalog (src/sql/proxy_logins.c).  They
 * would not show a GRANT that is revoked before the next poll, although a pooled session may have logged
 * in meanwhile.  So it also reads these counts.  A statement that is rolled back only costs new connections.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/login_changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "tcop/utility.h"
#include "utils/acl.h"

#include "pgraft/proxies.h"

static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);
static void count_change(Node *statement);
static void count_members(List *roles);
static void count_members_in_options(List *options);
static void count_settings(const RoleSpec *role, const char *database);

static ProcessUtility_hook_type previous_process_utility = NULL;

void
pgraft_ha_install_login_changes(void)
{
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
}

/*
 * Runs a utility statement, and counts it if it affects logins.  Only a statement that has
 * passed PostgreSQL's checks counts.
 */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	NodeTag		tag = nodeTag(statement->utilityStmt);

	previous_process_utility(statement, query_string, read_only_tree, context,
							 parameters, environment, destination, completion);

	/* the tree of other statements may be freed by now */
	if (tag == T_GrantRoleStmt || tag == T_CreateRoleStmt || tag == T_AlterRoleStmt ||
		tag == T_AlterRoleSetStmt || tag == T_AlterDatabaseSetStmt)
		count_change(statement->utilityStmt);
}

/* Counts a statement that changes memberships, or the settings of a role or a database. */
static void
count_change(Node *statement)
{
	if (IsA(statement, GrantRoleStmt))
		count_members(((GrantRoleStmt *) statement)->grantee_roles);
	else if (IsA(statement, CreateRoleStmt))
		count_members_in_options(((CreateRoleStmt *) statement)->options);
	else if (IsA(statement, AlterRoleStmt))
		count_members_in_options(((AlterRoleStmt *) statement)->options);
	else if (IsA(statement, AlterRoleSetStmt))
		count_settings(((AlterRoleSetStmt *) statement)->role, ((AlterRoleSetStmt *) statement)->database);
	else
		count_settings(NULL, ((AlterDatabaseSetStmt *) statement)->dbname);
}

/* Counts a change of membership for each RoleSpec in the list. */
static void
count_members(List *roles)
{
	for (int i = 0; i < list_length(roles); i++)
		pgraft_count_for_proxies(PGRAFT_MEMBERSHIP_CHANGES, get_rolespec_oid(list_nth(roles, i), true));
}

/* Counts the members that CREATE ROLE ... ROLE and ALTER GROUP name in their options. */
static void
count_members_in_options(List *options)
{
	for (int i = 0; i < list_length(options); i++)
	{
		const DefElem *option = list_nth(options, i);

		if (strcmp(option->defname, "rolemembers") == 0 || strcmp(option->defname, "adminmembers") == 0)
			count_members((List *) option->arg);
	}
}

/*
 * Counts a change of the settings of a role, or else of a database.  NULL stands for all
 * roles, or for all databases.
 */
static void
count_settings(const RoleSpec *role, const char *database)
{
	pgraft_count_for_proxies(PGRAFT_SETTING_CHANGES, role != NULL ? get_rolespec_oid(role, true) :
							 database != NULL ? get_database_oid(database, true) : InvalidOid);
}
