/*-------------------------------------------------------------------------
 *
 * survey_backups.c
 *	  Finds out how a running server archives, and which options of pgBackRest a cluster file must repeat.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/survey_backups.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <glob.h>
#include <unistd.h>

#include "adoption/adoption.h"

#define OLD_CONFIGURATION "/etc/pgbackrest.conf"

/* Without a retention, pgBackRest keeps all backups. */
#define KEEPS_ALL "9999"

static void read_options(CtlSurvey *survey, const char *path);

void
ctl_survey_backups(CtlSurvey *survey, const char *command)
{
	if (command[0] == '\0')
		return;
	survey->stanza = ctl_stanza_of_command(command);
	survey->has_other_archive = survey->stanza == NULL;
	if (survey->has_other_archive)
		return;
	ctl_put_setting(&survey->backup_options, "repo1-path", "/var/lib/pgbackrest");
	ctl_put_setting(&survey->backup_options, "repo1-retention-full", KEEPS_ALL);
	read_options(survey, access(CTL_BACKUP_CONFIGURATION, F_OK) == 0 ?
				 CTL_BACKUP_CONFIGURATION : OLD_CONFIGURATION);
	if (ctl_find_backup_option(ctl_read_own_options(), NULL, "pg1-path") == NULL)
		return;
	pg_log_error("a file in \"" CTL_BACKUP_INCLUDES "\" sets \"pg1-path\", as \"apply\" must");
	pg_log_error_hint("Move that file's options to \"" OLD_CONFIGURATION "\".");
	survey->n_obstacles++;
}

const char *
ctl_stanza_of_command(const char *command)
{
	char	   *rest = pg_strdup(command);
	const char *program = strsep(&rest, " ");
	const char *stanza = NULL;
	const char *word;

	if (!ctl_has_line("pgbackrest\n/usr/bin/pgbackrest\n", program))
		return NULL;
	while ((word = strsep(&rest, " ")) != NULL)
	{
		if (strncmp(word, "--stanza=", strlen("--stanza=")) == 0)
			stanza = word + strlen("--stanza=");
		else if (strcmp(word, "--stanza") == 0)
			stanza = strsep(&rest, " ");
		else if (word[0] != '\0' && !ctl_has_line("archive-push\n%p\n\"%p\"\n'%p'\n", word))
			return NULL;
	}
	return stanza != NULL ? ctl_read_spec_value(CTL_SPEC_NAME, stanza) : NULL;
}

/* Adds the options for the stanza.  Its section overrides [global]. */
static void
read_options(CtlSurvey *survey, const char *path)
{
	CtlSettings of_all = {0};
	CtlSettings of_stanza = {0};
	CtlSettings *options = NULL;
	CtlConfLine line = {0};
	const char *text = ctl_read_or_empty(path);

	while (ctl_conf_next(text, &line))
	{
		const char *entry = ctl_trim(line.start, line.end - line.start);
		int			before = options != NULL ? options->n : 0;

		if (entry[0] == '\0' || entry[0] == '#' || strncmp(entry, "pg1-", strlen("pg1-")) == 0)
			continue;
		if (entry[0] == '[')
			options = strcmp(entry, "[global]") == 0 ? &of_all :
				strcmp(entry, psprintf("[%s]", survey->stanza)) == 0 ? &of_stanza : NULL;
		else if (options == NULL || strncmp(entry, "pg", strlen("pg")) == 0 || ctl_read_backup_options(entry, options) != 0)
		{
			pg_log_error("line %d of \"%s\" has an option that a cluster file cannot describe", line.number, path);
			pg_log_error_hint("Move it, with its section's heading, to a file in \"" CTL_BACKUP_INCLUDES "\" on all machines.");
			survey->n_obstacles++;
		}
		else if (options->n == before)
		{
			pg_log_error("line %d of \"%s\" repeats an option, but a cluster file has only one value for each", line.number, path);
			pg_log_error_hint("Move all lines of that option, with their section's heading, to a file in \"" CTL_BACKUP_INCLUDES "\" on all machines.");
			survey->n_obstacles++;
		}
	}
	for (int i = 0; i < of_all.n; i++)
		ctl_put_setting(&survey->backup_options, of_all.names[i], of_all.values[i]);
	for (int i = 0; i < of_stanza.n; i++)
		ctl_put_setting(&survey->backup_options, of_stanza.names[i], of_stanza.values[i]);
}

bool
ctl_is_archiving_key(const char *key)
{
	if (strncmp(key, "settings.", strlen("settings.")) != 0)
		return strcmp(key, "requires.archiving") == 0;
	return ctl_is_archiving_setting(key + strlen("settings."));
}

bool
ctl_is_secret_option(const char *name)
{
	const char *ending = strrchr(name, '-');

	return ending != NULL && ctl_has_line("-key\n-secret\n-pass\n-passphrase\n-token\n-account\n", ending);
}

void
ctl_warn_of_backup_jobs(void)
{
	glob_t		found;

	if (glob("{/etc/crontab,/etc/cron.*/*,/var/spool/cron/crontabs/*,/etc/systemd/system/*.service}",
			 GLOB_BRACE, NULL, &found) != 0)
		return;
	for (size_t i = 0; i < found.gl_pathc; i++)
	{
		if (strstr(ctl_read_or_empty(found.gl_pathv[i]), "pgbackrest") == NULL || !ctl_is_foreign_file(found.gl_pathv[i]))
			continue;
		pg_log_warning("\"%s\" runs pgBackRest, and is left as it is", found.gl_pathv[i]);
		pg_log_warning_hint("The cluster schedules its own backups, so remove that job after the adoption.  It fails on a standby.");
	}
	globfree(&found);
}
