/*-------------------------------------------------------------------------
 *
 * member_roles.c
 *	  Protects the roles with which standbys log in to the primary.
 *
 * Runs in sessions, on the primary.  A member logs in as the role "pgraft_" + its name,
 * with a password that only it and the role have (pgraftctl join).  A standby that lost its
 * role or password keeps working until its next connection, which may be weeks later.
 *
 * Two accidents can cause that.  A dump of all roles from another cluster (pg_dumpall) has
 * roles of the same names, which it gives other passwords, and with --clean drops first.
 * And a rule for all roles may let passwords expire.  So only pgraftctl changes these
 * roles, or a client that uses its name as application_name: this prevents an accident, not
 * an attack.
 *
 * A member whose certificate is revoked cannot log in, on any server.  Its role may read all files.
 *
 * Logins and changes of roles also keep the copy of src/shared/login_roles.c up to date.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/member_roles.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_authid.h"
#include "libpq/auth.h"
#include "parser/scansup.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/syscache.h"

#include "pgraft/hooks.h"
#include "pgraft/shmem.h"

#define PROGRAM "pgraftctl"

static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);
static void after_login(Port *port, int status);
static void after_transaction(XactEvent event, void *arg);
static bool changes_roles(Node *statement);
static void check_statement(Node *statement);
static void refuse_for_member(const char *role);
static uint32 member_of_role(const char *role);
static bool has_password(const char *role);

static ProcessUtility_hook_type previous_process_utility = NULL;
static ClientAuthentication_hook_type previous_authentication = NULL;
static bool roles_changed = false;	/* in this transaction */
static bool needs_refresh = false;	/* at the login's commit */

void
pgraft_ha_install_member_roles(void)
{
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = after_login;
	RegisterXactCallback(after_transaction, NULL);
}

/*
 * Refuses a revoked member, and schedules a refresh of the copy of the roles for when the session has its
 * database and can use an index.  The standbys log in to each new primary, so it has a copy even without
 * clients.
 */
static void
after_login(Port *port, int status)
{
	uint32		member;

	if (previous_authentication)
		previous_authentication(port, status);
	if (status != STATUS_OK || pgraft_ha_shared == NULL)
		return;
	member = pgraft_ha_member_of_login(port->user_name, port->cmdline_options);
	if (pgraft_ha_is_revoked(member))
		ereport(FATAL,
				(errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
				 errmsg("member %u cannot log in because its certificate is revoked", member),
				 errhint("Give that member a new certificate, and reload its configuration.")));
	needs_refresh = !RecoveryInProgress();
}

/*
 * Updates the copy of the roles after a login, or a transaction that changed roles.  It reads the
 * catalog at PRE_COMMIT, because that is impossible after the commit.
 */
static void
after_transaction(XactEvent event, void *arg)
{
	static PgraftLoginRoles roles;

	(void) arg;
	if (needs_refresh && event == XACT_EVENT_PRE_COMMIT)
		pgraft_refresh_login_roles();
	needs_refresh = false;
	if (!roles_changed || pgraft_ha_shared == NULL)
		return;
	if (event == XACT_EVENT_PRE_COMMIT)
	{
		CommandCounterIncrement();
		pgraft_read_login_roles(&roles);
		return;
	}
	if (event == XACT_EVENT_COMMIT)
	{
		pgraft_record_changed_login_roles(&roles);

		/* the fitness probe reads this member's role again */
		pg_atomic_fetch_or_u64(&pgraft_ha_shared->fitness.changes, PGRAFT_CHANGE_BIT(InvalidOid));
	}
	roles_changed = false;
}

/* Returns whether a statement creates, changes, renames, grants or drops a role. */
static bool
changes_roles(Node *statement)
{
	return IsA(statement, CreateRoleStmt) || IsA(statement, AlterRoleStmt) || IsA(statement, DropRoleStmt) ||
		IsA(statement, GrantRoleStmt) ||
		(IsA(statement, RenameStmt) && ((RenameStmt *) statement)->renameType == OBJECT_ROLE);
}

/* Refuses a statement that would break a member's login, and remembers whether roles change. */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	check_statement(statement->utilityStmt);
	roles_changed = roles_changed || changes_roles(statement->utilityStmt);
	previous_process_utility(statement, query_string, read_only_tree, context,
							 parameters, environment, destination, completion);
}

/*
 * Raises ERROR if a statement alters, renames or drops a member's role.  ALTER ROLE ... SET
 * is a different statement, and harmless.
 */
static void
check_statement(Node *statement)
{
	ListCell   *cell;

	if (IsA(statement, AlterRoleStmt))
		refuse_for_member(((AlterRoleStmt *) statement)->role->rolename);
	else if (IsA(statement, RenameStmt) && ((RenameStmt *) statement)->renameType == OBJECT_ROLE)
		refuse_for_member(((RenameStmt *) statement)->subname);
	else if (IsA(statement, DropRoleStmt))
		foreach(cell, ((DropRoleStmt *) statement)->roles)
			refuse_for_member(lfirst_node(RoleSpec, cell)->rolename);
}

/*
 * Raises ERROR if a member logs in with this role, unless the client is pgraftctl.  `role`
 * is NULL for CURRENT_USER and the like.  A role without a password is not protected: it
 * lets nobody log in, and a dump may just have recreated it.
 */
static void
refuse_for_member(const char *role)
{
	if (role != NULL && strcmp(application_name, PROGRAM) != 0 && member_of_role(role) != 0 &&
		has_password(role))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_IN_USE),
				 errmsg("role \"%s\" is not changed, because a member of the cluster logs in with it",
						role),
				 errhint("To change it anyway, run \"SET application_name = '%s'\" first.  Then write a new password into the member's password file, which \"primary_conninfo\" names there.",
						 PROGRAM)));
}

uint32
pgraft_ha_member_of_login(const char *role, const char *options)
{
	uint32		member = pgraft_ha_proved_member(options);

	return member != 0 ? member : member_of_role(role);
}

/* Returns the member that logs in with this role, 0 if there is none. */
static uint32
member_of_role(const char *role)
{
	PgraftMembers *members;
	uint32		found = 0;
	int			i;

	if (strncmp(role, PGRAFT_HA_LOGIN_PREFIX, strlen(PGRAFT_HA_LOGIN_PREFIX)) != 0)
		return 0;
	members = palloc(sizeof(PgraftMembers));
	pgraft_read_members(members);
	for (i = 0; i < members->n_members && found == 0; i++)
	{
		char	   *name = psprintf(PGRAFT_HA_LOGIN_PREFIX "%s", members->members[i].member.name);

		truncate_identifier(name, (int) strlen(name), false);
		if (strcmp(role, name) == 0)
			found = members->members[i].member.id;
		pfree(name);
	}
	pfree(members);
	return found;
}

/* Returns whether the role exists and has a password. */
static bool
has_password(const char *role)
{
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(role));
	bool		none = true;

	if (HeapTupleIsValid(tuple))
	{
		(void) SysCacheGetAttr(AUTHNAME, tuple, Anum_pg_authid_rolpassword, &none);
		ReleaseSysCache(tuple);
	}
	return !none;
}
