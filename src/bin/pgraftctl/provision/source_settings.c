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

#include "conf/conf.h"
#include "provision/provision.h"

#define MARK "# pgraftctl init has written this file, because the source does not use the one in its data directory.\n"
#define MORE_MARK "# From outside the data directory of the source:\n"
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
static bool has_trust(const char *rules);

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
	if (hba_file == USE_UNKNOWN && was_asked && has_trust(ctl_read_or_empty(psprintf("%s/pg_hba.conf", directory))))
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
	const char *text = ctl_read_or_empty(path);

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

/* Replaces an unused pg_hba.conf by one that admits only local users under their own names. */
static bool
take_rules(const char *directory, bool is_unused)
{
	char	   *path = psprintf("%s/pg_hba.conf", directory);
	const char *text = ctl_read_or_empty(path);

	if (strstr(text, MARK) != NULL)
		return true;
	if (!is_unused)
	{
		if (hba_file == USE_UNKNOWN && has_trust(text))
			pg_log_warning("\"%s\" has \"trust\" rules, and it is unknown whether the source uses that file", path);
		return true;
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

	return (!ctl_exists(directory, name) || ctl_write_file(psprintf("%s.unused", path), ctl_read_or_empty(path), 0600)) &&
		ctl_write_file(path, psprintf(MARK "%s", text), 0600);
}

/* Returns whether a line has that word before any comment. */
static bool
has_trust(const char *rules)
{
	for (; *rules != '\0'; rules += strcspn(rules, "\n"), rules += *rules == '\n')
		if (strstr(pnstrdup(rules, strcspn(rules, "#\n")), "trust") != NULL)
			return true;
	return false;
}
