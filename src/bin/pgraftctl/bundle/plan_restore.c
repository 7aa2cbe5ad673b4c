/*-------------------------------------------------------------------------
 *
 * plan_restore.c
 *	  Plans the environment in which pgBackRest reads the source of a restore.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/plan_restore.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "bundle/plan.h"

/* Options such as pg1-path and link-map describe the source's machines. */
static const char *const prefixes[] = {
	"repo", "archive-async", "archive-get-", "buffer-size", "io-timeout", "process-max", "protocol-timeout",
	"tablespace-map"
};

int
ctl_plan_restore_variables(const char *configuration, CtlSettings *variables)
{
	CtlSettings options = {0};
	CtlConfLine line = {0};
	const char *stanza = ctl_find_backup_option(configuration, NULL, CTL_STANZA_COMMENT);
	bool		applies = true;

	while (ctl_conf_next(configuration, &line))
	{
		const char *text = ctl_trim(line.start, line.end - line.start);

		if (text[0] == '[')
			applies = strcmp(text, "[global]") == 0 || strcmp(text, psprintf("[%s]", stanza != NULL ? stanza : "main")) == 0;
		else if (applies && ctl_read_backup_options(text, &options) != 0)
			return line.number;
	}
	for (int i = 0; i < options.n; i++)
	{
		char	   *name = psprintf("PGBACKREST_%s", options.names[i]);

		for (char *at = name; *at != '\0'; at++)
			*at = *at == '-' ? '_' : (char) pg_ascii_toupper((unsigned char) *at);
		for (size_t j = 0; j < lengthof(prefixes); j++)
			if (strncmp(options.names[i], prefixes[j], strlen(prefixes[j])) == 0)
				ctl_put_setting(variables, name, options.values[i]);
	}
	if (stanza != NULL)
		ctl_put_setting(variables, "PGBACKREST_STANZA", stanza);
	return 0;
}
