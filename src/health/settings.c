/*-------------------------------------------------------------------------
 *
 * settings.c
 *	  Checks of settings and configuration files.
 *
 * A report has only a word for such a problem.  For this server the checks read the files and say
 * more.  In HA mode "pgraft http" reads files only if a report gives it a reason, because it must
 * answer load balancers also when the disk hangs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_db_role_setting.h"
#include "catalog/pg_type.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/lost_settings.h"
#include "pgraft/overruled.h"
#include "pgraft/setting_entries.h"

#include "internal.h"

static void find_difference(HealthContext *context, const PgraftHaSetting *setting);
static const char *advise_value(const HealthContext *context, const char *name, int most);
static int	value_of(const HealthContext *context, const PgraftHaSetting *setting, uint32 member);
static void find_pending(HealthContext *context, const PgraftHaSetting *settings);
static const PgraftLostSettings *find_own_loss(const HealthContext *context);
static void withhold_restart_advice(HealthContext *context);
static void find_overridden(HealthContext *context);
static void find_local_defaults(HealthContext *context);
static bool commits_locally(ArrayType *settings);
static void find_local_default(HealthContext *context, Oid database_id, Oid role_id);

void
pgraft_check_settings(HealthContext *context)
{
	PgraftHaSetting settings[PGRAFT_HA_SETTINGS];
	int			i;

	context->fine = "All members have the primary's values, and no setting of this server is pending restart.";
	if (!context->has_database && context->findings == NIL)
		return;
	if (pgraft_ha_read_settings(settings))
		for (i = 0; i < PGRAFT_HA_SETTINGS; i++)
			find_difference(context, &settings[i]);
	find_pending(context, settings);
	withhold_restart_advice(context);
	find_overridden(context);
}

static void
find_difference(HealthContext *context, const PgraftHaSetting *setting)
{
	int			most = setting->primary;
	int			i;

	for (i = 0; i < context->document.n_members; i++)
		most = Max(most, value_of(context, setting, context->document.members[i].id));
	for (i = 0; i < context->document.n_members; i++)
	{
		uint32		id = context->document.members[i].id;
		int			value = value_of(context, setting, id);
		PgraftFinding *finding;

		(void) pgraft_health_take(context, setting->code, id);
		if (value == setting->primary)
			continue;
		finding = FIND(context, PGRAFT_CODE_SETTING_DIFFERS, id, psprintf("%s is %d", setting->name, value), NUMBER(setting->primary),
					   advise_value(context, setting->name, most));
		if (context->document.phase == PGRAFT_HA_FOLLOWING && value > setting->primary)
			finding->hint = psprintf("Set %s = %d on the source, and restart it.  Otherwise it cannot follow this cluster after a promotion.",
									 setting->name, most);
	}
}

/*
 * Returns the part of a hint that gives all members one value, or "" if only restarts are missing.
 * A shared value is never advised away.  Without one, the greatest value is advised, since a member
 * with less would serve fewer clients.
 */
static const char *
advise_value(const HealthContext *context, const char *name, int most)
{
	int			value = most;
	bool		is_shared = pgraft_read_shared_integer(name, &value);
	int			i;

	for (i = 0; is_shared && i < context->document.n_members; i++)
		if (pgraft_health_problems_of(context, context->document.members[i].id)->has[PGRAFT_CODE_RESTART])
			return "";
	return psprintf("\"pgraftctl config set %s=%d\" sets one value on all members.  ", name, is_shared ? value : most);
}

/* A member reports its value only if the primary has another one.  The value can be zero. */
static int
value_of(const HealthContext *context, const PgraftHaSetting *setting, uint32 member)
{
	ListCell   *cell;

	if (member == context->self)
		return setting->own;
	foreach(cell, context->reported)
	{
		const PgraftFinding *finding = lfirst(cell);

		if (finding->member == member && finding->rule->code == setting->code)
			return (int) pgraft_health_problems_of(context, member)->values[setting->code];
	}
	return setting->primary;
}

static void
find_pending(HealthContext *context, const PgraftHaSetting *settings)
{
	int			n;
	PgraftSettingEntry **all = pgraft_all_settings(&n);
	int			i;

	(void) pgraft_health_take(context, PGRAFT_CODE_RESTART, context->self);
	for (i = 0; i < n; i++)
	{
		PgraftSetting setting = pgraft_read_entry(all[i]);

		if (setting.is_pending)
			FIND(context, PGRAFT_CODE_RESTART_PENDING, context->self, setting.name,
				 (setting.flags & GUC_SUPERUSER_ONLY) != 0 ? "unchanged" :
				 GetConfigOptionByName(setting.name, NULL, false), " until a restart");
	}

	/* src/hooks/recovery_shmem.c raises a value until the next restart */
	for (i = 0; i < PGRAFT_HA_SETTINGS; i++)
	{
		const char *next = pstrdup(GetConfigOptionResetString(settings[i].name));
		int			shared;
		PgraftFinding *finding;

		if (strcmp(next, NUMBER(settings[i].own)) == 0)
			continue;
		finding = FIND(context, PGRAFT_CODE_RESTART_PENDING, context->self, settings[i].name,
					   NUMBER(settings[i].own),
					   psprintf(", because a standby keeps its primary's value.  It is set to %s", next));

		/* a lower value of this member alone may be an oversight */
		if (pgraft_read_shared_integer(settings[i].name, &shared) && strcmp(next, NUMBER(shared)) == 0)
			finding->hint = psprintf("To lower it on all members, finish all prepared transactions, and run "
									 "\"pgraftctl config set %s=%s --restart\".", settings[i].name, next);
		else
			finding->hint = psprintf("Set one value for all members, as with \"pgraftctl config set %s=%d --restart\".",
									 settings[i].name, settings[i].own);
	}
}

/* Returns what this server's configuration has lost, or NULL if it is complete. */
static const PgraftLostSettings *
find_own_loss(const HealthContext *context)
{
	const PgraftLostSettings *lost;

	if (!context->ha || (!context->has_database && !context->local.problems.has[PGRAFT_CODE_INCLUDES]))
		return NULL;
	lost = pgraft_find_settings_loss();
	return lost->loss != PGRAFT_LOST_NOTHING ? lost : NULL;
}

/* Drops the pending restarts of members that would start without a part of their settings, or not at all. */
static void
withhold_restart_advice(HealthContext *context)
{
	ListCell   *cell;

	foreach(cell, context->findings)
	{
		const PgraftFinding *finding = lfirst(cell);

		if (finding->rule->code == PGRAFT_CODE_RESTART_PENDING ? find_own_loss(context) != NULL :
			finding->rule->code == PGRAFT_CODE_RESTART &&
			pgraft_health_problems_of(context, finding->member)->has[PGRAFT_CODE_INCLUDES])
			context->findings = foreach_delete_current(context->findings, cell);
	}
}

static void
find_overridden(HealthContext *context)
{
	ListCell   *cell;

	if (!pgraft_health_take(context, PGRAFT_CODE_OVERRULED, context->self) && !context->has_database)
		return;
	foreach(cell, pgraft_find_overruled())
	{
		const PgraftOverruled *line = lfirst(cell);

		FIND(context, PGRAFT_CODE_SETTING_OVERRIDDEN, context->self, line->name,
			 psprintf("\"%s\", line %d", line->file, line->line), line->advice);
	}
}

/* Mode strict promises that no commit is on one server alone. */
void
pgraft_find_local_commits(HealthContext *context)
{
	bool		reads_catalogs = context->has_database && context->local.role != PGRAFT_HA_ROLE_WITNESS &&
		context->document.mode != PGRAFT_HA_ASYNC;
	ListCell   *cell;
	int			i;

	if (reads_catalogs)
	{
		for (i = 0; i < context->document.n_members; i++)
			(void) pgraft_health_take(context, PGRAFT_CODE_LOCAL_SESSIONS, context->document.members[i].id);
		find_local_defaults(context);
	}
	foreach(cell, context->findings)
	{
		PgraftFinding *finding = lfirst(cell);

		if (context->document.mode == PGRAFT_HA_STRICT &&
			finding->rule->code != PGRAFT_CODE_FEW_SYNC_STANDBYS)
			finding->severity = PGRAFT_CRITICAL;
	}
}

/* This catalog is the same in all databases and on all data members. */
static void
find_local_defaults(HealthContext *context)
{
	Relation	catalog = table_open(DbRoleSettingRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	HeapTuple	tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_db_role_setting row = (Form_pg_db_role_setting) GETSTRUCT(tuple);
		bool		is_null;
		Datum		settings = heap_getattr(tuple, Anum_pg_db_role_setting_setconfig,
											RelationGetDescr(catalog), &is_null);

		if (!is_null && commits_locally(DatumGetArrayTypeP(settings)))
			find_local_default(context, row->setdatabase, row->setrole);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}

/* The elements are "name=value", with the value as it was typed. */
static bool
commits_locally(ArrayType *settings)
{
	Datum	   *elements;
	int			n;
	int			i;

	deconstruct_array(settings, TEXTOID, -1, false, TYPALIGN_INT, &elements, NULL, &n);
	for (i = 0; i < n; i++)
	{
		char	   *value = TextDatumGetCString(elements[i]);
		const char *name = strsep(&value, "=");
		bool		waits;

		if (value != NULL && pg_strcasecmp(name, "synchronous_commit") == 0)
			return parse_bool(value, &waits) ? !waits : pg_strcasecmp(value, "local") == 0;
	}
	return false;
}

/* No role and no database is ALTER ROLE ALL.  Either may have been dropped a moment ago. */
static void
find_local_default(HealthContext *context, Oid database_id, Oid role_id)
{
	const char *database = OidIsValid(database_id) ? get_database_name(database_id) : "";
	const char *role = OidIsValid(role_id) ? GetUserNameFromId(role_id, true) : "";

	if (database == NULL || role == NULL)
		return;
	database = quote_identifier(database);
	role = quote_identifier(role);
	if (OidIsValid(role_id) && OidIsValid(database_id))
		FIND(context, PGRAFT_CODE_LOCAL_DEFAULT, 0, psprintf("role %s in database %s", role, database),
			 psprintf("ROLE %s IN DATABASE %s", role, database));
	else if (OidIsValid(database_id))
		FIND(context, PGRAFT_CODE_LOCAL_DEFAULT, 0, psprintf("database %s", database), psprintf("DATABASE %s", database));
	else if (OidIsValid(role_id))
		FIND(context, PGRAFT_CODE_LOCAL_DEFAULT, 0, psprintf("role %s", role), psprintf("ROLE %s", role));
	else
		FIND(context, PGRAFT_CODE_LOCAL_DEFAULT, 0, "all roles", "ROLE ALL");
}

void
pgraft_check_config_files(HealthContext *context)
{
	bool		reported = pgraft_health_take(context, PGRAFT_CODE_CONFIG, context->self);
	const char *error = reported || context->has_database || !context->ha ? pgraft_find_config_error() : NULL;
	const PgraftLostSettings *lost;

	context->fine = "No error in the configuration files blocks a reload.";
	error = error != NULL ? pstrdup(error) : NULL;
	lost = find_own_loss(context);
	(void) pgraft_health_take(context, PGRAFT_CODE_INCLUDES, context->self);

	/* a missing pgraft.conf is an error too, but its line must stay */
	if (lost != NULL)
		FIND(context, PGRAFT_CODE_SETTINGS_LOST, context->self, pgraft_describe_lost_settings(lost),
			 pgraft_restore_settings_command(lost));
	else if (error != NULL)
		FIND(context, PGRAFT_CODE_CONFIG_ERROR, context->self, error);
	(void) pgraft_health_take(context, PGRAFT_CODE_UNREADABLE, context->self);
	if (context->local.unreadable[0] != '\0')
		FIND(context, PGRAFT_CODE_UNREADABLE_FILES, context->self, context->local.unreadable);
}

void
pgraft_check_election_timeouts(HealthContext *context)
{
	StringInfoData values;
	bool		differ = false;
	int			i;

	initStringInfo(&values);
	for (i = 0; i < context->members.n_members; i++)
	{
		const PgraftMemberStatus *member = &context->members.members[i];
		raft_time	timeout = member->member.id == context->self ? (raft_time) pgraft_election_timeout :
			member->election_timeout;

		if (timeout == 0 || !pgraft_member_answers(&context->status, member))
			continue;
		differ = differ || timeout != (raft_time) pgraft_election_timeout;
		appendStringInfo(&values, "%s%s has %s ms", values.len > 0 ? ", " : "", member->member.name,
						 NUMBER(timeout));
	}
	context->fine = psprintf("No member is known to have an election timeout other than %d ms.",
							 pgraft_election_timeout);
	if (differ)
		FIND(context, PGRAFT_CODE_ELECTION_TIMEOUTS_DIFFER, 0, values.data);
}

void
pgraft_check_developer_settings(HealthContext *context)
{
	const char *disabled = GetConfigOption("pgraft.developer_disable", false, false);

	context->fine = "All mechanisms that keep data safe are active.";
	if (disabled[0] != '\0')
		FIND(context, PGRAFT_CODE_SAFETY_DISABLED, context->self, disabled);
}
