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
#include "catalog/pg_authid.h"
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
#include "utils/syscache.h"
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
static bool can_log_in(Oid role);
static void check_settings(PgraftDefects *defects, Oid role, Datum array, List **plugins);
static void try_settings(PgraftDefects *defects, Oid role, List *settings);
static void apply_settings(void *settings);
static void check_plugins(PgraftDefects *defects, List *allowed);
static void check_subscriptions(PgraftDefects *defects);
static void check_connection_files(PgraftDefects *defects, const char *subscription, const char *conninfo);
static const char *find_option(const PQconninfoOption *options, const char *keyword);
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

		if (!is_null && (!OidIsValid(scope->setdatabase) || scope->setdatabase == MyDatabaseId) &&
			(!OidIsValid(scope->setrole) || can_log_in(scope->setrole)))
			check_settings(defects, scope->setrole, array, &plugins);
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	return plugins;
}

/* Returns whether a role can log in.  Its settings apply at no other time. */
static bool
can_log_in(Oid role)
{
	HeapTuple	row = SearchSysCacheCopy1(AUTHOID, ObjectIdGetDatum(role));

	return row != NULL && ((Form_pg_authid) GETSTRUCT(row))->rolcanlogin;
}

/*
 * Tries each setting that names a file, and those for libraries together.  Adds the allowed plugins to a
 * list.  A missing time zone or locale is only a warning at a login, but the session then computes other
 * results.  That is not so for lc_messages.
 */
static void
check_settings(PgraftDefects *defects, Oid role, Datum array, List **plugins)
{
	static const char *const for_libraries[] = {
		"dynamic_library_path", "local_preload_libraries", "session_preload_libraries", NULL
	};
	static const char *const for_results[] = {
		"timezone", "timezone_abbreviations", "lc_monetary", "lc_numeric", "lc_time", NULL
	};
	List	   *libraries = NIL;
	Datum	   *items;
	int			n;

	deconstruct_array(DatumGetArrayTypeP(array), TEXTOID, -1, false, TYPALIGN_INT, &items, NULL, &n);
	for (int i = 0; i < n; i++)
	{
		char	   *name;
		char	   *value;

		ParseLongOption(TextDatumGetCString(items[i]), &name, &value);
		if (value != NULL && is_one_of(name, for_libraries))
			libraries = lappend(lappend(libraries, name), value);
		else if (value != NULL && is_one_of(name, for_results))
			try_settings(defects, role, list_make2(name, value));
		else if (value != NULL && strcmp(name, PLUGIN_SETTING) == 0)
			*plugins = list_concat(*plugins, split_list(value));
	}
	if (libraries != NIL)
		try_settings(defects, role, libraries);
}

/*
 * Adds a defect if a list of names and values fails.  Its key comes from the values, because a key for each
 * role would soon fill the filter, and so hide other defects.
 */
static void
try_settings(PgraftDefects *defects, Oid role, List *settings)
{
	const ErrorData *error = pgraft_attempt(apply_settings, settings);
	const char *name;
	uint32		key = 0;

	if (error == NULL)
		return;
	for (int i = 1; i < list_length(settings); i += 2)
		key += string_hash(list_nth(settings, i), MAXPGPATH);
	name = GetUserNameFromId(role, true);
	pgraft_add_defect(defects, pgraft_make_defect(MyDatabaseId, key),
					  psprintf("the settings of %s: %s", name != NULL ? psprintf("role \"%s\"", name) : "its sessions",
							   error->message), NULL);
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

/* Adds a defect for each file with credentials that a connection would use and this server cannot read. */
static void
check_connection_files(PgraftDefects *defects, const char *subscription, const char *conninfo)
{
	PQconninfoOption *options = PQconninfoParse(conninfo, NULL);
	const char *host = find_option(options, "host");
	const char *mode = find_option(options, "sslmode");
	bool		is_local = is_absolute_path(host) && strchr(host, ',') == NULL &&
		find_option(options, "hostaddr")[0] == '\0';
	bool		uses_tls = !is_local && strcmp(mode, "disable") != 0;
	bool		sends_certificate = uses_tls && strcmp(find_option(options, "sslcertmode"), "disable") != 0;
	const char *files[] = {
		find_option(options, "password")[0] == '\0' ? find_option(options, "passfile") : "",
		sends_certificate ? find_option(options, "sslcert") : "",
		sends_certificate ? find_option(options, "sslkey") : "",
		uses_tls && strncmp(mode, "verify-", strlen("verify-")) == 0 ? find_option(options, "sslrootcert") : ""
	};

	/* "system" and "ENGINE:KEY" are not files */
	for (size_t i = 0; i < lengthof(files); i++)
		if (files[i][0] != '\0' && strcmp(files[i], "system") != 0 && strchr(files[i], ':') == NULL &&
			access(files[i], R_OK) != 0)
			add_missing(defects, psprintf("subscription \"%s\"", subscription), files[i]);
	PQconninfoFree(options);
}

/* Returns the value of a connection's option, or "".  The options may be NULL. */
static const char *
find_option(const PQconninfoOption *options, const char *keyword)
{
	for (; options != NULL && options->keyword != NULL; options++)
		if (options->val != NULL && strcmp(options->keyword, keyword) == 0)
			return options->val;
	return "";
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
