/*-------------------------------------------------------------------------
 *
 * cluster_settings.c
 *	  Settings that all members have in common: which ones can be, the text that holds them,
 *	  and whether this server could work with a value.
 *
 * cluster_settings.h says where the text is and who reads it.  Here nothing is changed: a value
 * is checked as ALTER SYSTEM does it, and then by what pgraft needs.  PostgreSQL checks some
 * values only when it starts, for example whether there is memory for shared_buffers.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/cluster_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <limits.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "access/xlog.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/varlena.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"
#include "pgraft/units.h"

#define LEAST_SENDERS 2
#define LEAST_TIMEOUT_MS 100

static PgraftSetting find_setting(const char *name, bool missing_ok);
static void check_own_settings(const ConfigVariable *common);
static void check_certificates(const List *lines);
static const char *require_file(const List *lines, const char *name, const char *by_default);
static void check_log_directory(const ConfigVariable *common, const List *lines);
static void check_log_file(const char *path);
static bool can_create_directory(char *path);
static bool has_setting(const ConfigVariable *items, const char *name);
static const char *next_value(const List *lines, const char *name);
static int	next_number(const List *lines, const char *name, int by_default);
static void check_timeout(const char *name, const char *value);
static void check_libraries(const ConfigVariable *common, const List *lines, const char *setting);
static void require_libraries(const char *setting, const char *list, const char *search_path);
static bool is_library_in(const char *search_path, const char *name);
static bool is_library(const char *path);
static int	number_of(const ConfigVariable *items, const char *name);

/* ----------------------------------------------------------------
 * The text
 * ----------------------------------------------------------------
 */

bool
pgraft_read_shared_integer(const char *name, int *value)
{
	ConfigVariable *first = NULL;
	ConfigVariable *last = NULL;
	bool		is_shared = false;

	if (access(PGRAFT_CLUSTER_CONF, F_OK) == 0)
		(void) ParseConfigFile(PGRAFT_CLUSTER_CONF, false, NULL, 0, 0, DEBUG1, &first, &last);
	for (const ConfigVariable *item = first; item != NULL; item = item->next)
		if (!item->ignore && pg_strcasecmp(item->name, name) == 0)
			is_shared = parse_int(item->value, value, 0, NULL);
	FreeConfigVariables(first);
	return is_shared;
}

ConfigVariable *
pgraft_parse_settings(const char *text)
{
	ConfigVariable *first = NULL;
	ConfigVariable *last = NULL;
	FILE	   *file;

	if (text[0] == '\0')
		return NULL;
	file = fmemopen(unconstify(char *, text), strlen(text), "r");
	if (file == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OUT_OF_MEMORY),
				 errmsg("could not read the settings of the cluster: %m")));
	(void) ParseConfigFp(file, PGRAFT_CLUSTER_CONF, 0, LOG, &first, &last);
	fclose(file);
	return first;
}

void
pgraft_append_setting(StringInfo text, const char *name, const char *value)
{
	const char *p;

	appendStringInfo(text, "%s = '", name);
	for (p = value; *p != '\0'; p++)
	{
		if (*p == '\'' || *p == '\\')
			appendStringInfoChar(text, *p);
		appendStringInfoChar(text, *p);
	}
	appendStringInfoString(text, "'\n");
}

/* ----------------------------------------------------------------
 * Values
 * ----------------------------------------------------------------
 */

const char *
pgraft_check_setting(const char *name, const char *value, const ConfigVariable *shared)
{
	/*
	 * the library of a shared setting may be gone, and a reset must still
	 * work
	 */
	PgraftSetting setting = find_setting(name, value == NULL && has_setting(shared, name));
	const char *hint = NULL;
	PgraftSettingOwner owner = pgraft_setting_owner(name, &hint);
	const char *allowed = GetConfigOption("allow_alter_system", true, false);	/* since 17 */

	if (allowed != NULL && strcmp(allowed, "off") == 0)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("the settings of this server cannot be changed by SQL"),
				 errdetail("\"allow_alter_system\" is off.")));
	if (pg_parameter_aclcheck(name, GetUserId(), ACL_ALTER_SYSTEM) != ACLCHECK_OK)
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to set parameter \"%s\"", name),
				 errhint("Connect as a superuser, or as a role with the privilege ALTER SYSTEM on this parameter.")));
	if (setting.name == NULL)
		return name;
	if (owner == PGRAFT_SETTING_PGRAFT || owner == PGRAFT_SETTING_MEMBER)
		ereport(ERROR,
				(errcode(ERRCODE_CANT_CHANGE_RUNTIME_PARAM),
				 errmsg(owner == PGRAFT_SETTING_PGRAFT ? "parameter \"%s\" belongs to pgraft" :
						"parameter \"%s\" cannot have one value for all members", setting.name),
				 hint != NULL ? errhint("%s", hint) : 0));
	if (setting.context == PGC_INTERNAL ||
		(setting.flags & (GUC_DISALLOW_IN_FILE | GUC_DISALLOW_IN_AUTO_FILE)) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_CANT_CHANGE_RUNTIME_PARAM),
				 errmsg("parameter \"%s\" cannot be changed", setting.name)));
	if (value == NULL)
		return setting.name;
	if (strchr(value, '\n') != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("the value of parameter \"%s\" must not contain a newline", setting.name)));

	/* only checks */
	(void) set_config_option(name, value, PGC_POSTMASTER, PGC_S_FILE, GUC_ACTION_SET, false, ERROR, false);
	check_timeout(setting.name, value);
	return setting.name;
}

/* Such a limit ends every session, statement or replication connection.  It is usually meant in seconds. */
static void
check_timeout(const char *name, const char *value)
{
	bool		of_clients = strcmp(name, "statement_timeout") == 0 || strcmp(name, "transaction_timeout") == 0 ||
		strcmp(name, "idle_session_timeout") == 0 || strcmp(name, "idle_in_transaction_session_timeout") == 0;
	bool		of_standbys = strcmp(name, "wal_sender_timeout") == 0 || strcmp(name, "wal_receiver_timeout") == 0;
	int			ms;

	if ((of_clients || of_standbys) && parse_int(value, &ms, GUC_UNIT_MS, NULL) &&
		ms > 0 && ms < LEAST_TIMEOUT_MS)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"%s\" of %d ms would lock all %s out", name, ms, of_clients ? "clients" : "standbys"),
				 errhint("Use 0 or at least %d ms, with a unit such as \"30s\".%s",
						 LEAST_TIMEOUT_MS, of_clients ? "  ALTER ROLE can give one role less." : "")));
}

/* Returns a defined setting, by its name in any case.  With `missing_ok`, an unknown one has no name. */
static PgraftSetting
find_setting(const char *name, bool missing_ok)
{
	int			n;
	PgraftSettingEntry **settings = pgraft_all_settings(&n);
	PgraftSetting none = {0};

	for (int i = 0; i < n; i++)
	{
		PgraftSetting setting = pgraft_read_entry(settings[i]);

		if (pg_strcasecmp(setting.name, name) == 0 && (setting.flags & GUC_CUSTOM_PLACEHOLDER) == 0)
			return setting;
	}
	if (missing_ok)
		return none;
	ereport(ERROR,
			(errcode(ERRCODE_UNDEFINED_OBJECT),
			 errmsg("unrecognized configuration parameter \"%s\"", name),
			 pg_strncasecmp(name, "pgraft.", strlen("pgraft.")) == 0 ?
			 errhint("\"SELECT name FROM pg_settings WHERE name LIKE 'pgraft.%%'\" lists the settings of pgraft.") :
			 strchr(name, '.') != NULL ?
			 errhint("The library that defines it must be in \"shared_preload_libraries\" of each member.") : 0));
	return none;				/* keeps compilers quiet */
}

/* PostgreSQL or pgraft would not let the server start. */
void
pgraft_check_together(const char *text)
{
	ConfigVariable *items = pgraft_parse_settings(text);
	const ConfigVariable *item;
	int			reserved = number_of(items, "superuser_reserved_connections") +
		number_of(items, "reserved_connections");

	for (item = items; item != NULL; item = item->next)
	{
		int			size;

		if (pg_strcasecmp(item->name, "wal_level") == 0 && pg_strcasecmp(item->value, "minimal") == 0)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("\"wal_level\" must be \"replica\" or \"logical\"")));
		if ((pg_strcasecmp(item->name, "min_wal_size") == 0 || pg_strcasecmp(item->name, "max_wal_size") == 0) &&
			parse_int(item->value, &size, GUC_UNIT_MB, NULL) && size < 2 * (wal_segment_size / MEGABYTE))
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("\"%s\" must be at least twice \"wal_segment_size\"", item->name)));
		if (pg_strcasecmp(item->name, "max_replication_slots") == 0 && parse_int(item->value, &size, 0, NULL) &&
			size < Max(pgraft_count_slots(), 1))
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("\"max_replication_slots\" must be at least %d", Max(pgraft_count_slots(), 1)),
					 errhint("Allow one slot for each other member, one for a copy, and your own slots.")));
	}
	if (number_of(items, "max_wal_senders") < LEAST_SENDERS)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"max_wal_senders\" must be at least %d", LEAST_SENDERS),
				 errhint("Set it to at least twice the number of members.")));
	if (reserved >= number_of(items, "max_connections"))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"max_connections\" must be greater than the number of reserved connections, which is %d",
						reserved)));
	check_own_settings(items);
	FreeConfigVariables(items);
}

/*
 * Makes the checks of pgraft's next start.  The present values are not enough: a setting may have
 * been reset, or wait for a restart.
 */
static void
check_own_settings(const ConfigVariable *common)
{
	ConfigVariable *own = NULL;
	ConfigVariable *last = NULL;
	const ConfigVariable *item;
	List	   *lines = list_make3(pgraft_parse_settings("dynamic_library_path = '$libdir'"),
								   pgraft_parse_settings("log_directory = 'log'"),
								   pgraft_parse_settings("log_filename = 'postgresql-%Y-%m-%d_%H%M%S.log'"));
	const char *cert;
	bool		ssl;

	(void) ParseConfigFile(ConfigFileName, false, NULL, 0, 0, DEBUG1, &own, &last);
	(void) ParseConfigFile(PG_AUTOCONF_FILENAME, false, NULL, 0, 0, DEBUG1, &own, &last);
	for (item = own; item != NULL; item = item->next)
		if (item->name != NULL && strstr(item->filename, "/" PGRAFT_CLUSTER_CONF) == NULL)
			lines = lappend(lines, unconstify(ConfigVariable *, item));
	for (item = common; item != NULL; item = item->next)
		lines = lappend(lines, unconstify(ConfigVariable *, item));

	pgraft_check_timing(next_number(lines, "pgraft.heartbeat_interval", PGRAFT_DEFAULT_HEARTBEAT_INTERVAL),
						next_number(lines, "pgraft.election_timeout", PGRAFT_DEFAULT_ELECTION_TIMEOUT));
	pgraft_check_cache(next_number(lines, "pgraft.cache_size", PGRAFT_DEFAULT_CACHE_SIZE),
					   next_number(lines, "pgraft.max_entry_size", PGRAFT_DEFAULT_MAX_ENTRY_SIZE));
	cert = next_value(lines, "pgraft.ssl_cert_file");
	pgraft_check_ssl_files(cert, next_value(lines, "pgraft.ssl_key_file"), next_value(lines, "pgraft.ssl_ca_file"));
	if (next_number(lines, "pgraft.http_port", 0) != 0)
		pgraft_check_http(parse_bool(next_value(lines, "pgraft.http_ssl"), &ssl) && ssl, cert);
	check_certificates(lines);
	check_log_directory(common, lines);
	check_libraries(common, lines, "shared_preload_libraries");
	check_libraries(common, lines, "session_preload_libraries");
	check_libraries(common, lines, "local_preload_libraries");
	FreeConfigVariables(own);
}

/* A reload only logs that these files cannot be used.  The next start ends there. */
static void
check_certificates(const List *lines)
{
	const char *key;
	struct stat file;
	bool		ssl;

	if (!parse_bool(next_value(lines, "ssl"), &ssl) || !ssl)
		return;
	(void) require_file(lines, "ssl_cert_file", "server.crt");
	(void) require_file(lines, "ssl_ca_file", "");
	(void) require_file(lines, "ssl_crl_file", "");
	(void) require_file(lines, "ssl_dh_params_file", "");
	key = require_file(lines, "ssl_key_file", "server.key");

	/* PostgreSQL's rule: only a key of root may be read by its group */
	if (stat(key, &file) != 0 || (file.st_uid != 0 && file.st_uid != geteuid()) ||
		(file.st_mode & (file.st_uid == 0 ? 0037 : 0077)) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_CONFIG_FILE_ERROR),
				 errmsg("private key file \"%s\" has the wrong owner or permissions", key),
				 errhint("Make the server's user its owner, with mode 0600.")));
}

/* Returns the path, which is "" if no such file is wanted. */
static const char *
require_file(const List *lines, const char *name, const char *by_default)
{
	const char *path = next_value(lines, name);

	if (path[0] == '\0')
		path = by_default;
	if (path[0] != '\0' && access(path, R_OK) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read file \"%s\", which \"%s\" names: %m", path, name),
				 errhint("Install it on each member first.")));
	return path;
}

/* A reload only logs this error, too. */
static void
check_log_directory(const ConfigVariable *common, const List *lines)
{
	const char *directory = next_value(lines, "log_directory");
	const char *pattern = next_value(lines, "log_filename");
	pg_time_t	now = (pg_time_t) time(NULL);
	char		inner[MAXPGPATH] = "";
	const char *file;
	bool		is_nested;
	bool		collects;

	if (!parse_bool(next_value(lines, "logging_collector"), &collects) || !collects ||
		!(has_setting(common, "logging_collector") || has_setting(common, "log_directory") ||
		  has_setting(common, "log_filename")))
		return;
	(void) pg_strftime(inner, sizeof(inner) - 1, pattern, pg_localtime(&now, log_timezone));
	file = psprintf("%s/%s", directory, inner);
	get_parent_directory(inner);
	is_nested = inner[0] != '\0' && strcmp(inner, ".") != 0;
	if (is_nested)
		directory = psprintf("%s/%s", directory, inner);

	/* PostgreSQL creates only the last part of log_directory */
	if (access(psprintf("%s/.", directory), W_OK) != 0 &&
		(errno != ENOENT || is_nested || !can_create_directory(pstrdup(directory))))
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not create log files in directory \"%s\": %m", directory),
				 errhint("Create it on each member first, and make the server's user its owner.%s",
						 is_nested && strncmp(pattern, inner, strlen(inner)) != 0 ?
						 "  The server does not start without the directory of each later date, either." : "")));
	check_log_file(file);
}

/* Neither the file nor its directory need exist yet. */
static void
check_log_file(const char *path)
{
	const char *last = strrchr(path, '/') + 1;
	struct stat file;

	if (strcmp(last, "") == 0 || strcmp(last, ".") == 0 || strcmp(last, "..") == 0 ||
		(stat(path, &file) == 0 && S_ISDIR(file.st_mode)))
		errno = EISDIR;
	else if (strlen(last) > NAME_MAX)
		errno = ENAMETOOLONG;
	else if (access(path, W_OK) == 0 || errno == ENOENT)
		return;
	ereport(ERROR,
			(errcode_for_file_access(),
			 errmsg("could not write log file \"%s\": %m", path),
			 errhint("Set \"log_filename\" to the name of a file that the server's user may write.")));
}

/* Changes the path. */
static bool
can_create_directory(char *path)
{
	struct stat link;

	canonicalize_path(path);
	if (lstat(path, &link) == 0)
		return false;
	get_parent_directory(path);
	return access(path[0] != '\0' ? path : ".", W_OK) == 0;
}

static bool
has_setting(const ConfigVariable *items, const char *name)
{
	while (items != NULL && pg_strcasecmp(items->name, name) != 0)
		items = items->next;
	return items != NULL;
}

/* The server's command line counts, or else the last line; "" = nothing sets it. */
static const char *
next_value(const List *lines, const char *name)
{
	const char *value = "";
	ListCell   *cell;

	if (find_setting(name, false).source == PGC_S_ARGV)
		return pstrdup(GetConfigOption(name, false, false));
	foreach(cell, lines)
	{
		const ConfigVariable *item = lfirst(cell);

		if (pg_strcasecmp(item->name, name) == 0)
			value = item->value;
	}
	return value;
}

static int
next_number(const List *lines, const char *name, int by_default)
{
	int			number;

	return parse_int(next_value(lines, name), &number, find_setting(name, false).flags, NULL) ?
		number : by_default;
}

/* PostgreSQL looks for these files only when the server or a session starts, and fails without one. */
static void
check_libraries(const ConfigVariable *common, const List *lines, const char *setting)
{
	if (has_setting(common, setting) || has_setting(common, "dynamic_library_path"))
		require_libraries(setting, next_value(lines, setting), next_value(lines, "dynamic_library_path"));
}

void
pgraft_check_session_libraries(void)
{
	require_libraries("session_preload_libraries", session_preload_libraries_string, Dynamic_library_path);
	require_libraries("local_preload_libraries", local_preload_libraries_string, Dynamic_library_path);
}

/* Raises ERROR unless the libraries in `list`, the value of that setting, are installed. */
static void
require_libraries(const char *setting, const char *list, const char *search_path)
{
	bool		shared = strcmp(setting, "shared_preload_libraries") == 0;
	bool		has_pgraft = false;
	List	   *names;
	ListCell   *cell;

	if (strcmp(setting, "local_preload_libraries") == 0)
		search_path = "$libdir/plugins";
	if (!SplitDirectoriesString(pstrdup(list), ',', &names))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid list syntax in parameter \"%s\"", setting)));
	foreach(cell, names)
	{
		const char *name = lfirst(cell);
		const char *base = last_dir_separator(name) != NULL ? last_dir_separator(name) + 1 : name;

		has_pgraft = has_pgraft || strcmp(base, "pgraft") == 0 || strcmp(base, "pgraft" DLSUFFIX) == 0;
		if (!pgraft_library_exists(name, search_path))
			ereport(ERROR,
					(errcode(ERRCODE_UNDEFINED_FILE),
					 errmsg("library \"%s\" is not installed", name),
					 base == name ? errdetail("\"%s\" needs it in \"%s\".", setting, search_path) : 0,
					 errhint("Install it on each member first.")));
	}
	if (shared && !has_pgraft)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"shared_preload_libraries\" must contain \"pgraft\"")));
}

bool
pgraft_library_exists(const char *name, const char *search_path)
{
	return first_dir_separator(name) != NULL ? is_library(name) : is_library_in(search_path, name);
}

/* `search_path` has directories with colons between them. */
static bool
is_library_in(const char *search_path, const char *name)
{
	for (;;)
	{
		int			length = (int) strcspn(search_path, ":");

		/* PostgreSQL stops at a directory that is not absolute */
		if (search_path[0] != '$' && !is_absolute_path(search_path))
			return false;
		if (is_library(psprintf("%.*s/%s", length, search_path, name)))
			return true;
		if (search_path[length] == '\0')
			return false;
		search_path += length + 1;
	}
}

static bool
is_library(const char *path)
{
	struct stat file;

	if (strncmp(path, "$libdir/", strlen("$libdir/")) == 0)
		path = psprintf("%s%s", pkglib_path, path + strlen("$libdir"));
	return access(stat(path, &file) == 0 && S_ISREG(file.st_mode) ? path : psprintf("%s" DLSUFFIX, path), R_OK) == 0;
}

/* What it will be, or is; 0 if this release has no such setting. */
static int
number_of(const ConfigVariable *items, const char *name)
{
	const char *value = GetConfigOption(name, true, false);

	for (; items != NULL; items = items->next)
		if (pg_strcasecmp(items->name, name) == 0)
			value = items->value;
	return value != NULL ? (int) strtol(value, NULL, 10) : 0;
}
