/*-------------------------------------------------------------------------
 *
 * named_files.c
 *	  Checks in the fitness probe that the files exist which catalogs, slots and rules name.
 *
 * A standby needs none of them, so it would not notice that one is missing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/named_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "catalog/dependency.h"
#include "catalog/pg_db_role_setting.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_subscription.h"
#include "commands/extension.h"
#include "common/hashfn.h"
#include "libpq-fe.h"
#include "libpq/hba.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/rel.h"
#include "utils/varlena.h"

#include "pgraft/cluster_hba.h"
#include "pgraft/compat.h"
#include "pgraft/slot_copies.h"

#define PLUGIN_SETTING "output_plugin_libraries"	/* only newer minor
													 * releases have it */

static void check_function(PgraftDefects *defects, Form_pg_proc function, const char *library,
						   bool only_extensions);
static bool is_installed(const char *library);
static List *check_role_settings(PgraftDefects *defects);
static List *choose_file_settings(Datum array, List **plugins);
static void apply_settings(void *settings);
static void check_plugins(PgraftDefects *defects, List *allowed);
static void check_subscriptions(PgraftDefects *defects);
static void check_connection_files(PgraftDefects *defects, const char *subscription, const char *conninfo);
static List *split_list(const char *list);
static bool is_one_of(const char *name, const char *const *names);
static void add_missing(PgraftDefects *defects, const char *user, const char *file);

void
pgraft_check_functions(PgraftDefects *defects, bool only_extensions)
{
	Relation	relation = table_open(ProcedureRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	row;

	ScanKeyInit(&key, Anum_pg_proc_oid, BTGreaterEqualStrategyNumber, F_OIDGE,
				ObjectIdGetDatum(FirstGenbkiObjectId));
	scan = systable_beginscan(relation, ProcedureOidIndexId, true, NULL, 1, &key);
	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_proc function = (Form_pg_proc) GETSTRUCT(row);
		bool		is_null;
		Datum		library = heap_getattr(row, Anum_pg_proc_probin, RelationGetDescr(relation), &is_null);

		CHECK_FOR_INTERRUPTS();
		if (function->prolang == ClanguageId && !is_null)
			check_function(defects, function, TextDatumGetCString(library), only_extensions);
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
}

/* Adds a defect if the library of a function is missing. */
static void
check_function(PgraftDefects *defects, Form_pg_proc function, const char *library, bool only_extensions)
{
	static const char *last = "";	/* an extension's functions are adjacent */

	if (strcmp(library, last) != 0 && !is_installed(library))
	{
		Oid			extension = getExtensionOfObject(ProcedureRelationId, function->oid);
		const char *name = OidIsValid(extension) ? get_extension_name(extension) : NULL;

		if (name == NULL && only_extensions)
			return;
		add_missing(defects, name != NULL ? psprintf("extension \"%s\"", name) :
					psprintf("function \"%s\"", NameStr(function->proname)), library);
	}
	last = library;
}

/* Returns whether PostgreSQL would find the library of a function or of an output plugin. */
static bool
is_installed(const char *library)
{
	static const char prefix[] = "$libdir/";

	if (PGRAFT_SEARCHES_FOR_LIBDIR && strncmp(library, prefix, strlen(prefix)) == 0 &&
		first_dir_separator(library + strlen(prefix)) == NULL)
		library += strlen(prefix);
	return pgraft_library_exists(library, Dynamic_library_path);
}

void
pgraft_check_named_files(PgraftDefects *defects)
{
	check_plugins(defects, check_role_settings(defects));
	check_subscriptions(defects);
}

/* Tries the settings of roles and of this database that name files.  Returns the plugins that they allow. */
static List *
check_role_settings(PgraftDefects *defects)
{
	Relation	relation = table_open(DbRoleSettingRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(relation, InvalidOid, false, NULL, 0, NULL);
	List	   *plugins = NIL;
	HeapTuple	row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_db_role_setting scope = (Form_pg_db_role_setting) GETSTRUCT(row);
		bool		is_null;
		Datum		array = heap_getattr(row, Anum_pg_db_role_setting_setconfig, RelationGetDescr(relation),
										 &is_null);
		List	   *settings;
		const ErrorData *error;
		const char *role;

		if (is_null || (OidIsValid(scope->setdatabase) && scope->setdatabase != MyDatabaseId))
			continue;
		settings = choose_file_settings(array, &plugins);
		error = settings != NIL ? pgraft_attempt(apply_settings, settings) : NULL;
		if (error == NULL)
			continue;
		role = GetUserNameFromId(scope->setrole, true);
		pgraft_add_defect(defects,
						  pgraft_make_defect(MyDatabaseId, hash_combine(scope->setrole, scope->setdatabase)),
						  psprintf("the settings of %s: %s", role != NULL ? psprintf("role \"%s\"", role) : "its sessions",
								   error->message), NULL);
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	return plugins;
}

/* Returns name and value of each setting that names a file.  Adds the allowed plugins to a list. */
static List *
choose_file_settings(Datum array, List **plugins)
{
	static const char *const names[] = {
		"dynamic_library_path", "local_preload_libraries", "session_preload_libraries", "timezone",
		"timezone_abbreviations", "lc_messages", "lc_monetary", "lc_numeric", "lc_time", NULL
	};
	List	   *settings = NIL;
	Datum	   *items;
	int			n;

	deconstruct_array(DatumGetArrayTypeP(array), TEXTOID, -1, false, TYPALIGN_INT, &items, NULL, &n);
	for (int i = 0; i < n; i++)
	{
		char	   *name;
		char	   *value;

		ParseLongOption(TextDatumGetCString(items[i]), &name, &value);
		if (value != NULL && is_one_of(name, names))
			settings = lappend(lappend(settings, name), value);
		else if (value != NULL && strcmp(name, PLUGIN_SETTING) == 0)
			*plugins = list_concat(*plugins, split_list(value));
	}
	return settings;
}

/* Applies settings as a login does, and raises an error if one names something that is missing. */
static void
apply_settings(void *settings)
{
	for (int i = 0; i < list_length(settings); i += 2)
		(void) set_config_option(list_nth(settings, i), list_nth(settings, i + 1), PGC_SUSET, PGC_S_SESSION,
								 GUC_ACTION_LOCAL, true, ERROR, false);
	pgraft_check_session_libraries();
}

/* Checks the output plugins of this database's slots that fail over.  Roles allow those in the list. */
static void
check_plugins(PgraftDefects *defects, List *allowed)
{
	const char *setting = GetConfigOption(PLUGIN_SETTING, true, false);
	ListCell   *cell;

	allowed = list_concat(allowed, split_list(setting));
	foreach(cell, pgraft_list_logical_slots())
	{
		PgraftLogicalSlot *slot = lfirst(cell);
		char	   *plugin = NameStr(slot->data.plugin);
		const char *user = psprintf("replication slot \"%s\"", NameStr(slot->data.name));

		if (slot->data.database != MyDatabaseId || !slot->is_valid ||
			pgraft_read_slot_marker(&slot->data).kind == PGRAFT_SLOT_LOCAL)
			continue;
		if (!is_installed(plugin))
			add_missing(defects, psprintf("the output plugin of %s", user), plugin);
		else if (setting != NULL && !list_member(allowed, makeString(plugin)))
			pgraft_add_defect(defects, pgraft_make_defect(MyDatabaseId, string_hash(plugin, MAXPGPATH)),
							  psprintf("\"" PLUGIN_SETTING "\" does not allow the output plugin \"%s\" of %s", plugin, user),
							  "Add the plugin to \"" PLUGIN_SETTING "\" on all members, with \"pgraftctl config set\".");
	}
}

/* Checks the connection strings of this database's enabled subscriptions. */
static void
check_subscriptions(PgraftDefects *defects)
{
	Relation	relation = table_open(SubscriptionRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(relation, InvalidOid, false, NULL, 0, NULL);
	HeapTuple	row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_subscription subscription = (Form_pg_subscription) GETSTRUCT(row);
		bool		is_null;
		Datum		conninfo = heap_getattr(row, Anum_pg_subscription_subconninfo,
											RelationGetDescr(relation), &is_null);

		if (subscription->subdbid == MyDatabaseId && subscription->subenabled && !is_null)
			check_connection_files(defects, NameStr(subscription->subname), TextDatumGetCString(conninfo));
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
}

/* Adds a defect for each file with credentials that a connection string names and this server cannot read. */
static void
check_connection_files(PgraftDefects *defects, const char *subscription, const char *conninfo)
{
	static const char *const names[] = {"passfile", "sslcert", "sslkey", "sslrootcert", NULL};
	PQconninfoOption *options = PQconninfoParse(conninfo, NULL);

	/* "system" and "ENGINE:KEY" are not files */
	for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL; option++)
		if (option->val != NULL && is_one_of(option->keyword, names) && option->val[0] != '\0' &&
			strcmp(option->val, "system") != 0 && strchr(option->val, ':') == NULL && access(option->val, R_OK) != 0)
			add_missing(defects, psprintf("subscription \"%s\"", subscription), option->val);
	PQconninfoFree(options);
}

void
pgraft_check_rule_files(PgraftDefects *defects, const PgraftHbaPlan *hba)
{
	const char *keytab = GetConfigOption("krb_server_keyfile", false, false);
	ListCell   *cell;
	ListCell   *library;

	if (strncmp(keytab, "FILE:", strlen("FILE:")) == 0)
		keytab += strlen("FILE:");
	foreach(cell, hba->rules)
	{
		const HbaLine *rule = lfirst(cell);
		const char *method = hba_authname(rule->auth_method);
		const char *user = psprintf("the method \"%s\" in \"pg_hba.conf\"", method);

		if (rule->auth_method == uaGSS && is_absolute_path(keytab) && access(keytab, R_OK) != 0)
			pgraft_add_defect(defects, pgraft_make_defect(InvalidOid, uaGSS),
							  psprintf("%s needs \"%s\"", user, keytab), NULL);
		if (rule->clientcert != clientCertOff && EnableSSL && GetConfigOption("ssl_ca_file", false, false)[0] == '\0')
			add_missing(defects, "a rule for client certificates", "ssl_ca_file");
		if (strcmp(method, "oauth") != 0)
			continue;
		foreach(library, split_list(GetConfigOption("oauth_validator_libraries", true, false)))
			if (!is_installed(strVal(lfirst(library))))
			add_missing(defects, user, strVal(lfirst(library)));
	}
}

/* Returns the items of a setting's value, which may be NULL, as String nodes. */
static List *
split_list(const char *list)
{
	List	   *items = NIL;
	ListCell   *cell;

	if (list == NULL || !SplitGUCList(pstrdup(list), ',', &items))
		return NIL;
	foreach(cell, items)
		lfirst(cell) = makeString(lfirst(cell));
	return items;
}

/* Returns whether a name, in any letter case, is in an array that ends with NULL. */
static bool
is_one_of(const char *name, const char *const *names)
{
	while (*names != NULL && pg_strcasecmp(name, *names) != 0)
		names++;
	return *names != NULL;
}

/* Adds the defect that a file is missing. */
static void
add_missing(PgraftDefects *defects, const char *user, const char *file)
{
	pgraft_add_defect(defects, pgraft_make_defect(MyDatabaseId, string_hash(file, MAXPGPATH)),
					  psprintf("%s needs \"%s\"", user, file), NULL);
}
