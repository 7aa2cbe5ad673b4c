/*-------------------------------------------------------------------------
 *
 * spec_checks.c
 *	  Lets the installed PostgreSQL check the settings of a cluster file, and prints all mistakes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/spec_checks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/cluster_settings.h"

#include "bundle/bundle.h"
#include "cli/cli.h"
#include "util/spawn.h"

static void warn_of_standby_option(const CtlSpec *spec);
static void check_setting(CtlSpec *spec, const CtlSpecEntry *entry);
static bool must_be_shared(const CtlSpec *spec, const CtlSpecEntry *entry, const CtlConfLine *line);
static const char *explain_refusal(const char *name, const char *value);
static bool check_pgraft_name(CtlSpec *spec, int line, const char *name);
static bool is_refused(const char *name, const char *configuration);
static const char *suggest_setting(const char *name);

bool
ctl_check_spec(CtlSpec *spec, const char *file_name, bool is_thorough)
{
	for (int i = 0; i < spec->n_entries; i++)
		if (spec->entries[i].value != NULL && ctl_setting_of(&spec->entries[i]) != NULL)
			check_setting(spec, &spec->entries[i]);
	warn_of_standby_option(spec);
	if (is_thorough)
		ctl_try_spec(spec);
	for (int i = 0; i < spec->n_mistakes; i++)
	{
		const CtlMistake *mistake = &spec->mistakes[i];

		if (mistake->line > 0)
			pg_log_error("%s, line %d: %s", file_name, mistake->line, mistake->message);
		else
			pg_log_error("%s: %s", file_name, mistake->message);
		if (mistake->hint != NULL)
			pg_log_error_hint("%s", mistake->hint);
	}
	return spec->n_mistakes == 0;
}

/* Only warns, because a file in pgBackRest's conf.d can list the standbys. */
static void
warn_of_standby_option(const CtlSpec *spec)
{
	const char *value = ctl_spec_get(spec, "backup.options.backup-standby");

	if (value == NULL)
		value = ctl_spec_get(spec, "backup.options.backup_standby");
	if (value == NULL || strcmp(value, "n") == 0)
		return;
	pg_log_warning("the option \"backup-standby\" has no effect, unless your own configuration of pgBackRest lists the standbys");
	pg_log_warning_hint("In the cluster file, replace it by: backup.from_standby = on");
}

/* Records a mistake in a setting.  This needs no database, and so skips the values of an extension's. */
static void
check_setting(CtlSpec *spec, const CtlSpecEntry *entry)
{
	static const char *const own[] = {"ssl", "include*", NULL};
	static const char *const of_one_member[] = {"pgraft.primary_candidate", "pgraft.http_listen_addresses", "cluster_name", NULL};

	/* a workstation need not have them, so each machine checks its own */
	static const char *const locales[] = {"lc_messages", "lc_monetary", "lc_numeric", "lc_time", NULL};
	const char *name = ctl_setting_of(entry);
	const char *text = ctl_conf_entry(name, entry->value);
	PgraftSettingOwner owner = pgraft_setting_owner(name, NULL);
	CtlConfLine line = {0};

	(void) ctl_conf_next(text, &line);
	if (owner == PGRAFT_SETTING_PGRAFT || ctl_conf_is_any(&line, own))
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" cannot be set here, because pgraft manages it", name), NULL);
	else if (ctl_spec_has_backups(spec) && ctl_is_archiving_setting(name))
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" cannot be set here, because pgraft manages it", name),
						"Remove this line to archive with pgBackRest.  To archive in another way, write: backup = none");
	else if (ctl_conf_is(&line, "pgraft.site"))
		ctl_add_mistake(spec, entry->line, "\"pgraft.site\" cannot be set here", "List the members of each site, as in: sites.east.members = 'db1, db2'");
	else if (owner == PGRAFT_SETTING_MEMBER && !ctl_conf_is_any(&line, of_one_member))
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" cannot be set here, because each member has its own value", name), NULL);
	else if (owner == PGRAFT_SETTING_MEMBER && entry->subject == NULL)
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" cannot be set here, because each member has its own value", name),
						psprintf("Use \"members.NAME.settings.%s\".", name));
	else if (ctl_conf_is(&line, "pgraft.*") && !check_pgraft_name(spec, entry->line, name))
		return;
	else if (must_be_shared(spec, entry, &line))
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" must have the same value on all members", name),
						psprintf("Use \"settings.%s\".", name));
	else if (ctl_conf_is(&line, "pgraft.*") || ctl_conf_is_any(&line, locales) || !is_refused("port", text))
		return;
	else if (is_refused(name, ""))
		ctl_add_mistake(spec, entry->line, psprintf("PostgreSQL " PG_MAJORVERSION " has no setting \"%s\"", name),
						suggest_setting(name));
	else
		ctl_add_mistake(spec, entry->line, psprintf("invalid value for \"%s\"", entry->key), explain_refusal(name, entry->value));
}

/* Returns a hint for a value that PostgreSQL refuses.  Its own message has the value, which may be secret. */
static const char *
explain_refusal(const char *name, const char *value)
{
	if (ctl_has_line("timezone\nlog_timezone\n", name))
		return "This machine has no such time zone.  Use a name such as 'Europe/Berlin'.  Old ones such as 'US/Eastern' can need the package tzdata-legacy.";
	if (strcmp(name, "timezone_abbreviations") == 0)
		return "This machine has no such file in PostgreSQL's directory \"timezonesets\".";
	if (isdigit((unsigned char) value[0]) && isalpha((unsigned char) value[strlen(value) - 1]))
		return "PostgreSQL " PG_MAJORVERSION " refuses it.  Units are case-sensitive, as in 8GB, 64kB or 5min.";
	return "PostgreSQL " PG_MAJORVERSION " refuses it on this machine.  Its view pg_settings has the valid values.";
}

bool
ctl_is_archiving_setting(const char *name)
{
	static const char *const names[] = {"archive_mode", "archive_command", "archive_library", "restore_command", NULL};
	CtlConfLine line = {.name = name, .name_length = (int) strlen(name)};

	return ctl_conf_is_any(&line, names);
}

/*
 * Returns whether one member's value would change the cluster's guarantees at a failover, or keep a standby
 * from following.  A witness gets no shared settings, so it may have any but the list of libraries.
 */
static bool
must_be_shared(const CtlSpec *spec, const CtlSpecEntry *entry, const CtlConfLine *line)
{
	static const char *const alike[] = {
		"max_connections", "max_locks_per_transaction", "max_prepared_transactions", "max_wal_senders",
		"max_worker_processes", "max_replication_slots", "wal_level", "wal_log_hints", "track_commit_timestamp",
		"synchronous_commit", "fsync", "full_page_writes", NULL
	};

	if (entry->subject == NULL || ctl_conf_is(line, "shared_preload_libraries"))
		return entry->subject != NULL;
	for (int i = 0; i < spec->n_machines; i++)
		if (spec->machines[i].is_witness && pg_strcasecmp(spec->machines[i].name, entry->subject) == 0)
			return false;
	return ctl_conf_is_any(line, alike) ||
		(ctl_conf_is(line, "pgraft.*") && pgraft_setting_owner(ctl_setting_of(entry), NULL) == PGRAFT_SETTING_COMMON);
}

/* Returns whether pgraft has a setting of that name, and records a mistake if not. */
static bool
check_pgraft_name(CtlSpec *spec, int line, const char *name)
{
	const char *names[CTL_MAX_SETTINGS + 1] = {NULL};

	for (size_t i = 0; (names[i] = pgraft_listed_setting(i)) != NULL; i++)
		if (pg_strcasecmp(names[i], name) == 0)
			return true;
	ctl_add_mistake(spec, line, psprintf("pgraft has no setting \"%s\"", name), ctl_suggest_setting(names, name));
	return false;
}

/* Returns whether PostgreSQL is installed, and refuses to show a setting with this configuration. */
static bool
is_refused(const char *name, const char *configuration)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT};
	char	   *argv[] = {
		ctl_find_program("postgres"), "-C", unconstify(char *, name), "-D", "/",
		psprintf("--config-file=%s", ctl_memory_file(configuration)), NULL
	};

	return ctl_run_child(&child, argv) == 1;
}

static const char *
suggest_setting(const char *name)
{
	char	   *argv[] = {ctl_find_program("postgres"), "--describe-config", NULL};
	char	   *table = ctl_capture(argv);
	const char *names[CTL_MAX_SETTINGS + 1] = {NULL};

	for (int n = 0; table != NULL && *table != '\0' && n < CTL_MAX_SETTINGS; n++)
	{
		names[n] = strsep(&table, "\t");
		(void) strsep(&table, "\n");
	}
	return ctl_suggest_setting(names, name);
}
