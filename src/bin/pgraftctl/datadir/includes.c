/*-------------------------------------------------------------------------
 *
 * includes.c
 *	  Finds and restores the lines of postgresql.conf that include pgraft's files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/includes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/cluster_settings.h"

#include "conf/conf.h"
#include "datadir/datadir.h"

static char *vanished_settings(const char *data_directory);

bool
ctl_has_includes(const char *data_directory)
{
	CtlConfiguration configuration = {0};

	ctl_read_configuration(data_directory, &configuration);
	return configuration.includes_member &&
		ctl_conf_get(ctl_read_or_empty(ctl_member_file(data_directory)), "pgraft.node_id") != NULL;
}

/* pgraft.auto.conf is last but for the overrides.  The server writes it, into its data directory. */
char *
ctl_with_includes(const char *text, const char *data_directory)
{
	CtlConfiguration present = {0};
	const char *auto_file = ctl_is_configured_outside(data_directory) ?
		ctl_paths(data_directory)->pgraft_auto_conf : PGRAFT_AUTO_CONF;
	const char *overrides = psprintf("%s/" CTL_OVERRIDES_FILE, ctl_parent(ctl_main_file(data_directory)));

	ctl_read_configuration(data_directory, &present);
	if (present.includes_member && present.includes_auto)
		return pg_strdup(text);
	text = ctl_conf_append(ctl_without_overrides(text), vanished_settings(data_directory));
	text = ctl_conf_append(text, present.includes_member ? "" : ctl_conf_entry("include", "pgraft.conf"));
	text = ctl_conf_append(text, present.includes_auto ? "" : ctl_conf_entry("include_if_exists", auto_file));
	return ctl_conf_append(text, access(overrides, F_OK) == 0 ? ctl_conf_entry("include_if_exists", CTL_OVERRIDES_FILE) : "");
}

char *
ctl_without_overrides(const char *text)
{
	CtlConfLine line = {0};

	while (ctl_conf_next(text, &line))
		if (line.name != NULL && ctl_conf_is_include(&line) &&
			strcmp(ctl_conf_value(&line), CTL_OVERRIDES_FILE) == 0)
			return ctl_conf_take_back(text, &line);
	return pg_strdup(text);
}

/*
 * Returns the durability settings that the server has saved, and that neither postgresql.conf nor
 * its includes set any more.  With the include lines back, the server would take their absence
 * for a reset (src/shared/lost_settings.c).
 */
static char *
vanished_settings(const char *data_directory)
{
	CtlConfiguration present = {
		.for_member = ctl_read_or_empty(ctl_member_file(data_directory)),
		.for_common = ctl_read_or_empty(ctl_paths(data_directory)->cluster_conf),
		.automatic = ""
	};
	const char *consensus = ctl_conf_get(present.for_member, "pgraft.data_dir");
	const char *saved;
	PQExpBuffer vanished = createPQExpBuffer();
	CtlConfLine line = {0};

	/* PostgreSQL may not read pgraft.conf now */
	if (consensus == NULL || consensus[0] == '\0')
		consensus = ctl_consensus_directory(data_directory);
	saved = ctl_read_or_empty(pgraft_member_file_path(consensus, PGRAFT_FILE_SAVED_DURABILITY));
	ctl_read_configuration(data_directory, &present);
	while (ctl_conf_next(saved, &line))
		if (line.name != NULL && ctl_conf_get(present.settings, ctl_conf_name(&line)) == NULL)
			appendPQExpBufferStr(vanished, ctl_conf_entry(ctl_conf_name(&line), ctl_conf_value(&line)));
	return ctl_finish_buffer(vanished);
}
