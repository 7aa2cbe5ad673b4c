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

/* pgraft.auto.conf comes last.  The server itself writes it, into its data directory. */
char *
ctl_with_includes(const char *text, const char *data_directory)
{
	CtlConfiguration present = {0};
	const char *auto_file = ctl_is_configured_outside(data_directory) ?
		ctl_paths(data_directory)->pgraft_auto_conf : PGRAFT_AUTO_CONF;

	ctl_read_configuration(data_directory, &present);
	if (!present.includes_member || !present.includes_auto)
		text = ctl_conf_append(text, vanished_settings(data_directory));
	text = ctl_conf_append(text, present.includes_member ? "" : ctl_conf_entry("include", "pgraft.conf"));
	return ctl_conf_append(text, present.includes_auto ? "" : ctl_conf_entry("include_if_exists", auto_file));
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
