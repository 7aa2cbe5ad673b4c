/*-------------------------------------------------------------------------
 *
 * shared_settings.c
 *	  Fetches the shared settings for a server that cannot start.
 *
 * A server learns the shared settings only while it runs (src/ha/cluster_conf.c).  If one of them keeps it
 * from starting, it would never learn of the correction.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/shared_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/cluster_settings.h"

#include "repair/repair.h"

static char *read_primarys_file(const CtlSource *source);

bool
ctl_fetch_shared_settings(const CtlOptions *options)
{
	const char *path = ctl_paths(options->data_directory)->cluster_conf;
	const char *own = ctl_read_or_empty(path);
	const char *shared;
	CtlSource	source;

	if (own[0] == '\0' || ctl_is_witness(options->data_directory) ||
		!ctl_find_own_primary(options, 0, false, &source))
		return false;
	shared = read_primarys_file(&source);
	ctl_forget_source(&source);
	if (shared == NULL || strcmp(shared, own) == 0)
		return false;
	pg_log_info("the shared settings have changed since the server in \"%s\" last ran, using the primary's",
				options->data_directory);
	return ctl_write_file(path, shared, ctl_file_mode(path));
}

/* Returns the primary's file with the shared settings, or NULL.  A member may read files for pg_rewind. */
static char *
read_primarys_file(const CtlSource *source)
{
	const char *conninfo = ctl_find_file_access(source->conninfo);
	PGconn	   *connection = conninfo != NULL ? ctl_connect_within(conninfo, CTL_ANSWER_SECONDS) : NULL;
	char	   *escaped = ctl_value(ctl_try_query(connection, "SELECT pg_catalog.pg_read_binary_file('" PGRAFT_CLUSTER_CONF
												  "', 0, 16 * 1024 * 1024, true)", 0, NULL, CTL_ANSWER_SECONDS));

	PQfinish(connection);
	return escaped != NULL ? ctl_decode_bytea(escaped) : NULL;
}
