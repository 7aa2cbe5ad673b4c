/*-------------------------------------------------------------------------
 *
 * plan_backups.c
 *	  Plans the options of pgBackRest.  The defaults are those of the Helm chart.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/plan_backups.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "bundle/plan.h"
#include "repository/repository.h"

static void put_option(CtlSettings *options, const char *name, const char *value);

int
ctl_read_backup_options(const char *text, CtlSettings *options)
{
	CtlConfLine line = {0};

	while (ctl_conf_next(text, &line))
	{
		char	   *value = ctl_trim(line.start, line.end - line.start);
		const char *name;

		if (value[0] == '\0' || value[0] == '#')
			continue;
		name = ctl_read_spec_value(CTL_SPEC_NAME, strsep(&value, "="));
		if (name == NULL || value == NULL || value[0] == '\0')
			return line.number;
		put_option(options, name, ctl_trim(value, strlen(value)));
	}
	return 0;
}

char *
ctl_plan_backup_options(const CtlBundle *bundle)
{
	return ctl_plan_remaining_options(bundle, "");
}

const char *
ctl_find_option_conflict(const CtlBundle *bundle, const char *own)
{
	CtlSettings options = {0};

	(void) ctl_read_backup_options(ctl_plan_remaining_options(bundle, own), &options);
	for (int i = 0; i < options.n; i++)
		if (ctl_sets_global_option(own, options.names[i]))
			return options.names[i];
	return NULL;
}

char *
ctl_plan_remaining_options(const CtlBundle *bundle, const char *own)
{
	static const char *const defaults[][2] = {{"repo1-bundle", "y"}, {"start-fast", "y"}, {"compress-type", "zst"}};
	const CtlSpec *spec = bundle->spec;
	const char *region = ctl_spec_get(spec, "backup.s3.region");
	CtlSettings given = ctl_spec_section(spec, "backup.options.");
	CtlSettings options = {0};
	PQExpBuffer text = createPQExpBuffer();

	if (ctl_spec_get(spec, "backup.s3.bucket") != NULL)
	{
		put_option(&options, "repo1-type", "s3");
		put_option(&options, "repo1-s3-bucket", ctl_spec_get(spec, "backup.s3.bucket"));
		put_option(&options, "repo1-s3-region", region);
		put_option(&options, "repo1-s3-endpoint", psprintf("s3.%s.amazonaws.com", region));
		put_option(&options, "repo1-s3-endpoint", ctl_spec_get(spec, "backup.s3.endpoint"));
		put_option(&options, "repo1-path", psprintf("/%s", ctl_spec_get(spec, "cluster")));
	}
	put_option(&options, "repo1-path", ctl_spec_get(spec, "backup.path"));
	put_option(&options, "repo1-retention-full", ctl_spec_get(spec, "backup.retention"));
	for (size_t i = 0; i < lengthof(defaults); i++)
		if (!ctl_sets_global_option(own, defaults[i][0]))
			put_option(&options, defaults[i][0], defaults[i][1]);
	for (int i = 0; i < given.n; i++)
		put_option(&options, given.names[i], given.values[i]);
	(void) ctl_read_backup_options(bundle->parts[CTL_PART_BACKUP_SECRETS], &options);
	if (strcmp(ctl_spec_get(spec, "backup.stanza"), "main") != 0)
		appendPQExpBuffer(text, CTL_STANZA_COMMENT "=%s\n", ctl_spec_get(spec, "backup.stanza"));
	for (int i = 0; i < options.n; i++)
		appendPQExpBuffer(text, "%s=%s\n", options.names[i], options.values[i]);
	return text->data;
}

/* Sets an option in pgBackRest's spelling, unless the value is NULL. */
static void
put_option(CtlSettings *options, const char *name, const char *value)
{
	char	   *option = pg_strdup(name);

	for (char *at = option; *at != '\0'; at++)
		*at = *at == '_' ? '-' : (char) pg_ascii_tolower((unsigned char) *at);
	if (value != NULL)
		ctl_put_setting(options, option, value);
	pg_free(option);
}
