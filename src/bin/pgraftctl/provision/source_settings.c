/*-------------------------------------------------------------------------
 *
 * source_settings.c
 *	  Gives a standby cluster the settings that its source has outside the data directory.
 *
 * Files in that directory may be unused there.  initdb's pg_hba.conf trusts everybody, so it must not
 * become active in the copy.  Each file is replaced once, so that a retry keeps the user's corrections.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/source_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <limits.h>

#include "common/string.h"

#include "pgraft/hba_text.h"

#include "conf/conf.h"
#include "provision/provision.h"

#define MARK "# pgraftctl init has written this file, because the source does not use the one in its data directory.\n"
#define MORE_MARK "# From outside the data directory of the source:\n"
#define TRUST_MARK "# pgraftctl init has disabled the rules that need no authentication, because the source may not use them.\n"
#define MAX_INCLUDE_DEPTH 10	/* as in PostgreSQL */
#define DATA_DIRECTORY "pg_catalog.current_setting('data_directory')"

#define USES_OWN_FILES \
	"SELECT pg_catalog.current_setting('config_file') = " DATA_DIRECTORY " || '/postgresql.conf'," \
	" pg_catalog.current_setting('hba_file') = " DATA_DIRECTORY " || '/pg_hba.conf'"

#define SETTINGS_ELSEWHERE \
	"SELECT name, setting, seqno FROM pg_catalog.pg_file_settings" \
	" WHERE applied AND NOT pg_catalog.starts_with(sourcefile, " DATA_DIRECTORY " || '/')" \
	" UNION ALL SELECT name, reset_val, NULL FROM pg_catalog.pg_settings WHERE source = 'command line' ORDER BY seqno"

typedef enum Use
{
	USE_UNKNOWN,
	USED,
	UNUSED
} Use;

static bool take_settings(const char *directory, bool is_unused);
static bool take_rules(const char *directory, bool is_unused);
static bool replace(const char *directory, const char *name, const char *text);
static bool disable_trust(const char *directory, const char *path, int depth, int *found);
static bool disable_included(const char *directory, const char *path, const PgraftHbaRule *rule, int depth,
							 int *found);
static bool is_inside(const char *directory, const char *path);
static char *unquote(const char *field);

static bool was_asked = false;	/* an archive cannot be */
static Use	main_file = USE_UNKNOWN;
static Use	hba_file = USE_UNKNOWN;
static const char *entries = NULL;	/* NULL = they could not be read */

void
ctl_read_source_settings(PGconn *connection)
{
	PGresult   *uses = ctl_try_query(connection, USES_OWN_FILES, 0, NULL, CTL_ANSWER_SECONDS);
	PGresult   *settings = ctl_try_query(connection, SETTINGS_ELSEWHERE, 0, NULL, CTL_ANSWER_SECONDS);

	was_asked = true;
	if (PQntuples(uses) == 1)
	{
		main_file = PQgetvalue(uses, 0, 0)[0] == 't' ? USED : UNUSED;
		hba_file = PQgetvalue(uses, 0, 1)[0] == 't' ? USED : UNUSED;
	}
	if (PQresultStatus(settings) == PGRES_TUPLES_OK)
		entries = "";
	for (int i = 0; i < PQntuples(settings); i++)
		entries = ctl_conf_append(entries,
								  ctl_conf_entry(PQgetvalue(settings, i, 0), PQgetvalue(settings, i, 1)));
}

/* If the source does not tell, the copy's own files may. */
bool
ctl_take_source_settings(const char *directory)
{
	CtlConfiguration copied = {0};
	bool		has_main_file = ctl_exists(directory, "postgresql.conf");
	const char *named;

	ctl_read_configuration(directory, &copied);
	named = ctl_conf_get(copied.settings, "hba_file");
	if (hba_file == USE_UNKNOWN && (!has_main_file || (named != NULL && !ctl_exists(directory, "patroni.dynamic.json"))))
		hba_file = UNUSED;
	if (main_file == USE_UNKNOWN && was_asked && has_main_file)
		pg_log_warning("only a superuser can tell whether the source has settings outside its data directory, which this cluster would lack");
	return take_rules(directory, hba_file == UNUSED || !ctl_exists(directory, "pg_hba.conf")) &&
		take_settings(directory, main_file == UNUSED || !has_main_file);
}

/* Replaces an unused postgresql.conf, or appends to a used one. */
static bool
take_settings(const char *directory, bool is_unused)
{
	char	   *path = psprintf("%s/postgresql.conf", directory);
	const char *text = ctl_read_or_exit(path);

	if (strstr(text, MARK) != NULL || strstr(text, MORE_MARK) != NULL)
		return true;
	if (is_unused && entries == NULL)
	{
		pg_log_warning("could not read the settings of the source, so this cluster has PostgreSQL's defaults");
		pg_log_warning_hint("Copy settings such as \"timezone\" and \"datestyle\" into \"%s\" before other members join.", path);
	}
	if (is_unused)
		return replace(directory, "postgresql.conf", entries != NULL ? entries : "");
	return entries == NULL || entries[0] == '\0' ||
		ctl_write_file(path, ctl_conf_append(text, psprintf(MORE_MARK "%s", entries)), ctl_file_mode(path));
}

/*
 * Replaces an unused pg_hba.conf by one that admits only local users under their own names.  One that may be
 * unused loses only its "trust" rules.
 */
static bool
take_rules(const char *directory, bool is_unused)
{
	char	   *path = psprintf("%s/pg_hba.conf", directory);
	const char *text = ctl_read_or_exit(path);
	int			found = 0;

	if (strstr(text, MARK) != NULL)
		return true;
	if (!is_unused)
	{
		if (hba_file == USED || strstr(text, TRUST_MARK) != NULL)
			return true;
		(void) disable_trust(directory, path, 0, &found);
		if (found == 0)
			return true;
		pg_log_warning("\"trust\" rules were disabled, because it is unknown whether the source uses them");
		pg_log_warning_hint("Local ones now use \"peer\".  Add the rules that your clients need to \"%s\".", path);
		return ctl_write_file(path, psprintf(TRUST_MARK "%s", ctl_read_or_exit(path)), ctl_file_mode(path));
	}
	pg_log_warning("the copy does not have the source's rules for logins");
	pg_log_warning_hint("Add those that your clients need to \"%s\".", path);
	return (ctl_exists(directory, "pg_ident.conf") || ctl_write_file(psprintf("%s/pg_ident.conf", directory), "", 0600)) &&
		replace(directory, "pg_hba.conf", "local all all peer\n");
}

/* Writes a file, and keeps the former one as NAME.unused. */
static bool
replace(const char *directory, const char *name, const char *text)
{
	char	   *path = psprintf("%s/%s", directory, name);

	return (!ctl_exists(directory, name) || ctl_write_file(psprintf("%s.unused", path), ctl_read_or_exit(path), 0600)) &&
		ctl_write_file(path, psprintf(MARK "%s", text), 0600);
}

/*
 * Comments out the "trust" rules in a file and in those that it includes, and adds their number to *found.
 * A local one gives way to "peer", so that pgraftctl can still log in.  Exits if a file cannot be written.
 *
 * A file outside the data directory is not ours to edit.  Returns false if such rules remain for that reason,
 * and the directive that includes the file is then commented out.
 */
static bool
disable_trust(const char *directory, const char *path, int depth, int *found)
{
	const char *text = ctl_read_or_empty(path);
	bool		is_ours = is_inside(directory, ctl_parent(path));
	PQExpBuffer result = createPQExpBuffer();
	PgraftHbaLine line = {0};

	while (pgraft_hba_next_line(text, &line))
	{
		PgraftHbaRule rule = pgraft_hba_split(line.joined);
		bool		trusts = strcmp(unquote(rule.method), "trust") == 0;

		*found += trusts;
		if (!trusts && disable_included(directory, path, &rule, depth + 1, found))
		{
			appendBinaryPQExpBuffer(result, line.start, line.end - line.start);
			continue;
		}
		if (!is_ours)
			return false;
		pg_log_warning("commenting out \"%s\" in \"%s\"", rule.text, path);
		appendPQExpBuffer(result, "# %s\n", line.joined);
		if (strcmp(unquote(rule.type), "local") == 0)
			appendPQExpBuffer(result, "local %s %s peer\n", rule.database, rule.user);
	}
	ctl_exit_unless(strcmp(result->data, text) == 0 ||
					ctl_write_file(path, result->data, ctl_file_mode(path)));
	return true;
}

/* Calls disable_trust() for each file that a line of `path` includes.  Returns false if any call does. */
static bool
disable_included(const char *directory, const char *path, const PgraftHbaRule *rule, int depth, int *found)
{
	const char *type = unquote(rule->type);
	const char *target = unquote(rule->database);

	if (strncmp(type, "include", strlen("include")) != 0 || depth > MAX_INCLUDE_DEPTH)
		return true;
	if (!is_absolute_path(target))
		target = ctl_absolute_path(psprintf("%s/%s", ctl_parent(path), target));
	if (strcmp(type, "include_dir") != 0)
		return disable_trust(directory, target, depth, found);
	for (char **name = ctl_list_directory(target); *name != NULL; name++)
		if (**name != '.' && pg_str_endswith(*name, ".conf") &&
			!disable_trust(directory, psprintf("%s/%s", target, *name), depth, found))
			return false;
	return true;
}

/* Returns whether a path is the directory or below it, after links are resolved. */
static bool
is_inside(const char *directory, const char *path)
{
	char		outer[PATH_MAX];
	char		inner[PATH_MAX];

	return realpath(directory, outer) != NULL && realpath(path, inner) != NULL &&
		path_is_prefix_of_path(outer, inner);
}

/* Returns a field of a rule without its quotes.  Two quotes within quotes stand for one. */
static char *
unquote(const char *field)
{
	char	   *result = pg_malloc0(strlen(field) + 1);
	bool		is_quoted = false;

	for (char *end = result; *field != '\0'; field++)
	{
		if (*field != '"')
			*end++ = *field;
		else if (is_quoted && field[1] == '"')
			*end++ = *field++;
		else
			is_quoted = !is_quoted;
	}
	return result;
}
