/*-------------------------------------------------------------------------
 *
 * scratch_settings.c
 *	  Writes the configuration of a scratch server.
 *
 * The backup's paths, commands and memory are those of a member, so its files are replaced.  Only what
 * changes the meaning or the text of values is kept.  A dump goes back into the cluster, so a local
 * member's settings count more than the backup's.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/scratch_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/copy.h"

#include "restore/restore.h"

#define LIBRARIES "shared_preload_libraries"

static const char *read_entries(const char *data_directory, bool is_member);
static bool is_custom(const CtlConfLine *line, const char *libraries);

static const char *const inherited[] = {
	"lc_monetary", "lc_numeric", "lc_time", "timezone", "timezone_abbreviations", "datestyle", "intervalstyle",
	"extra_float_digits", "bytea_output", "xmlbinary", "xmloption", "default_text_search_config", "search_path",
	"array_nulls", "backslash_quote", "standard_conforming_strings", "transform_null_equals", "quote_all_identifiers",
	"lo_compat_privileges", "gin_fuzzy_search_limit", "dynamic_library_path", "extension_control_path", NULL
};

bool
ctl_configure_scratch(const CtlReplay *replay, const char *libraries, const char *member_directory)
{
	const char *directory = replay->directory;
	const char *fetch = ctl_conf_get(ctl_read_or_exit(ctl_paths(directory)->auto_conf), "restore_command");
	bool		has_member = member_directory != NULL &&
		ctl_number_of(ctl_read_or_empty(ctl_paths(member_directory)->version_file)) == PG_MAJORVERSION_NUM;
	const char *entries = read_entries(has_member ? member_directory : directory, has_member);
	PQExpBuffer text = createPQExpBuffer();
	CtlConfLine line = {0};

	/* an extension may need its library for replay or a dump */
	if (libraries == NULL)
		libraries = ctl_conf_get(entries, LIBRARIES);
	libraries = ctl_with_pgraft(libraries != NULL ? libraries : "");
	appendPQExpBuffer(text, "%sautovacuum = off\n", ctl_conf_entry(LIBRARIES, libraries));
	if (has_member || ctl_exists(directory, "postgresql.conf"))
		appendPQExpBufferStr(text, "lc_monetary = C\nlc_numeric = C\nlc_time = C\n");
	while (ctl_conf_next(entries, &line))
		if (ctl_conf_is_any(&line, inherited) || is_custom(&line, libraries))
			appendPQExpBufferStr(text, ctl_conf_entry(ctl_conf_name(&line), ctl_conf_value(&line)));
	return ctl_write_file(psprintf("%s/" PGRAFT_SCRATCH_FILE, directory), "", 0600) &&
		ctl_write_file(ctl_paths(directory)->auto_conf, fetch != NULL ? ctl_conf_entry("restore_command", fetch) : "", 0600) &&
		ctl_write_file(psprintf("%s/postgresql.conf", directory), ctl_finish_buffer(text), 0600) &&
		ctl_write_file(psprintf("%s/pg_hba.conf", directory), "local all all trust\n", 0600) &&
		ctl_write_file(psprintf("%s/pg_ident.conf", directory), "", 0600);
}

/* Returns the entries of a configuration.  A backup may lack the main file, which includes the others. */
static const char *
read_entries(const char *data_directory, bool is_member)
{
	const CtlPaths *paths = ctl_paths(data_directory);
	CtlConfiguration configuration = {.for_common = ctl_read_or_empty(paths->cluster_conf)};

	if (!is_member && !ctl_exists(data_directory, "postgresql.conf"))
		return psprintf("%s\n%s", configuration.for_common, ctl_read_or_exit(paths->auto_conf));
	configuration.for_member = ctl_read_or_empty(ctl_member_file(data_directory));
	ctl_read_configuration(data_directory, &configuration);
	return configuration.settings;
}

/* Returns whether a setting is an application's, which a view may read, and not that of a library. */
static bool
is_custom(const CtlConfLine *line, const char *libraries)
{
	const char *name = line->name != NULL ? ctl_conf_name(line) : "";
	const char *dot = strchr(name, '.');

	return dot != NULL && strcasestr(libraries, pnstrdup(name, dot - name)) == NULL;
}

/* initdb gives these settings the locale of its databases, in a main file that the backup may lack. */
void
ctl_put_locale(CtlSettings *settings, PGconn *recovered, const char *configuration)
{
	const char *locale = ctl_value(ctl_query(recovered, "SELECT datctype FROM pg_database WHERE datname = current_database()",
											 0, NULL, CTL_OR_EXIT));

	for (char *const *name = CTL_WORDS("lc_monetary", "lc_numeric", "lc_time"); *name != NULL; name++)
		if (ctl_conf_get(configuration, *name) == NULL)
			ctl_put_setting(settings, *name, locale);
}
