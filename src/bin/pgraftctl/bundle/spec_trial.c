/*-------------------------------------------------------------------------
 *
 * spec_trial.c
 *	  Checks the settings and rules of a cluster file in a temporary database.
 *
 * These are the server's own checks, which need a database.  Single-user mode opens no port.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/spec_trial.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fnmatch.h>
#include <unistd.h>

#include "pgraft/cluster_settings.h"

#include "bundle/bundle.h"
#include "util/spawn.h"

typedef struct Trial
{
	const char *initdb;
	const char *postgres;
	PQExpBuffer settings;		/* rows for VALUES */
	PQExpBuffer rules;			/* with the cluster file's line numbers */
} Trial;

static void collect_entries(const CtlSpec *spec, Trial *trial);
static bool can_try(const CtlSpec *spec, const CtlSpecEntry *entry);
static int	run_trial(void *argument);
static void survive_signals(void);
static bool print_mistakes(const Trial *trial, const char *option, const char *script, const char *query);

/*
 * If the settings are refused together, they are added one at a time.  The second pass accepts a value that
 * depends on a later line.  A member's own value is tried with the shared ones.
 * A line break ends a statement.
 */
static const char settings_script[] =
"CREATE EXTENSION pgraft\n"
"CREATE TABLE entry (line, name, value, error, is_own) AS VALUES %s\n"
"CREATE FUNCTION refusal(added int) RETURNS text LANGUAGE plpgsql SET exit_on_error = off"
" AS $$DECLARE detail text; hint text; BEGIN"
" PERFORM pgraft_check_settings(array_agg(name), array_agg(value)) FROM entry WHERE line = added OR"
" (error IS NULL AND NOT is_own AND name NOT IN (SELECT name FROM entry WHERE line = added));"
" RETURN NULL;"
" EXCEPTION WHEN others THEN GET STACKED DIAGNOSTICS detail = pg_exception_detail, hint = pg_exception_hint;"
" RETURN sqlerrm || chr(9) || trim(detail || '  ' || hint); END$$\n"
"UPDATE entry SET error = '' WHERE is_own OR (SELECT refusal(0)) IS NOT NULL\n"
"UPDATE entry SET error = refusal(line) WHERE error IS NOT NULL\n"
"UPDATE entry SET error = refusal(line) WHERE error IS NOT NULL\n";

/* Both queries return a line, a message and a hint.  The message omits the value, which may be secret. */
static const char settings_query[] =
"SELECT line, split_part(replace(error, ': \"' || value || '\"', ''), chr(9), 1), split_part(error, chr(9), -1)"
" FROM entry WHERE error IS NOT NULL";

static const char rules_query[] =
"SELECT line_number, concat_ws(': ', 'invalid rule', error), '' FROM pg_hba_file_rules WHERE type IS NULL";

void
ctl_try_spec(CtlSpec *spec)
{
	Trial		trial = {ctl_find_program("initdb"), ctl_find_program("postgres"), NULL, NULL};
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = CTL_LONG_WORK};
	char	   *row;

	collect_entries(spec, &trial);
	if (trial.settings->len == 0 && trial.rules->len == 0)
		return;
	ctl_spawn_function(&child, run_trial, &trial);
	if (ctl_wait_for_child(&child) != CTL_OK)
	{
		ctl_exit_unless(!ctl_end_requested);
		pg_log_warning("could not check the settings and rules in a temporary database; the members will check them");
		pg_log_warning_detail("%s", ctl_trim(child.text.data, child.text.len));
		return;
	}
	for (char *rows = child.text.data; (row = strsep(&rows, "\n")) != NULL;)
	{
		const char *line = strsep(&row, "\t");
		const char *message = strsep(&row, "\t");

		if (row != NULL)
			ctl_add_mistake(spec, ctl_number_of(line), message, row[0] != '\0' ? row : NULL);
	}
}

static void
collect_entries(const CtlSpec *spec, Trial *trial)
{
	int			line = 1;

	trial->settings = createPQExpBuffer();
	trial->rules = createPQExpBuffer();
	for (int i = 0; i < spec->n_entries; i++)
	{
		const CtlSpecEntry *entry = &spec->entries[i];

		if (!can_try(spec, entry))
			continue;
		if (strcmp(entry->key, "hba") == 0)
		{
			for (; line < entry->line; line++)
				appendPQExpBufferChar(trial->rules, '\n');
			appendPQExpBufferStr(trial->rules, entry->value);
		}
		else
			appendPQExpBuffer(trial->settings, "%s(%d, '%s', E'%s', NULL, %s)", trial->settings->len > 0 ? ", " : "",
							  entry->line, ctl_setting_of(entry), ctl_escape(entry->value, "'\\"),
							  entry->subject != NULL ? "true" : "false");
	}
}

/* Returns whether this is a setting or rule without a known mistake, and needs nothing of a member. */
static bool
can_try(const CtlSpec *spec, const CtlSpecEntry *entry)
{
	/* these refer to files, libraries, locales or database objects */
	static const char *const of_members[] = {
		"*_file", "*_libraries", "*.log_directory", "*.log_filename", "*.http_ssl", "*_tablespace*",
		"*_access_method", "*_search_config", "*settings.lc_*"
	};
	const char *name = ctl_setting_of(entry);

	for (int i = 0; i < spec->n_mistakes; i++)
		if (spec->mistakes[i].line == entry->line)
			return false;

	/* a rule can include a file, look up a host, or need an OAuth library */
	if (strcmp(entry->key, "hba") == 0)
		return fnmatch("*[ \t,]@*", entry->value, 0) != 0 && strstr(entry->value, "radiusservers=") == NULL &&
			strstr(entry->value, "issuer=") == NULL;
	for (size_t i = 0; i < lengthof(of_members); i++)
		if (fnmatch(of_members[i], entry->key, 0) == 0)
			return false;
	return name != NULL && pgraft_setting_owner(name, NULL) != PGRAFT_SETTING_MEMBER &&
		(fnmatch("pgraft.*", name, 0) == 0 || strchr(name, '.') == NULL);
}

/* Prints the mistakes, in a child process.  A signal ends only its programs, so it always cleans up. */
static int
run_trial(void *argument)
{
	const Trial *trial = argument;
	char	   *directory;
	bool		succeeded;

	if (geteuid() == 0)
		ctl_become_postgres();
	survive_signals();
	directory = ctl_temporary_template("check");
	if (mkdtemp(directory) == NULL || chdir(directory) != 0)
		pg_fatal("could not create directory \"%s\": %m", directory);

	/* with the segments of a new cluster, on which valid WAL sizes depend */
	succeeded = ctl_run_quietly(CTL_WORDS(trial->initdb, "--no-sync", "--no-locale", "--wal-segsize=4",
										  "-U", "postgres", "-D", "data"), CTL_STEP) == 0 &&
		(trial->settings->len == 0 ||
		 print_mistakes(trial, "--shared_preload_libraries=pgraft", psprintf(settings_script, trial->settings->data), settings_query)) &&
		(trial->rules->len == 0 ||
		 (ctl_write_file("data/pg_hba.conf", trial->rules->data, 0600) && print_mistakes(trial, "--ssl=on", "", rules_query)));
	(void) ctl_remove_tree(directory);
	return succeeded ? CTL_OK : CTL_FAILED;
}

/* Lets this process survive signals.  SIGTERM can come twice: to the group, and at the parent's exit. */
static void
survive_signals(void)
{
	struct sigaction action;

	(void) signal(SIGPIPE, SIG_IGN);
	(void) signal(SIGHUP, SIG_IGN);
	if (sigaction(SIGTERM, NULL, &action) != 0)
		return;
	action.sa_flags &= ~SA_RESETHAND;
	(void) sigaction(SIGTERM, &action, NULL);
}

/* Runs a script in single-user mode, and then prints the rows of a query. */
static bool
print_mistakes(const Trial *trial, const char *option, const char *script, const char *query)
{
	const char *input = ctl_memory_file(psprintf("%sCOPY (%s) TO '/proc/self/cwd/rows'\n", script, query));

	return ctl_run_quietly(CTL_WORDS("sh", "-c", "exec \"$@\" <\"$0\"", input, trial->postgres, "--single", "-F", "-D", "data",
									 option, "--exit_on_error=on", "--log_min_error_statement=panic", "postgres"), CTL_STEP) == 0 &&
		fputs(ctl_read_or_empty("data/rows"), stdout) >= 0;
}
