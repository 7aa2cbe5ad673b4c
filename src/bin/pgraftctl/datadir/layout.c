/*-------------------------------------------------------------------------
 *
 * layout.c
 *	  The paths that follow from the name of a data directory alone.
 *
 * The main configuration file and the files beside the data directory can move while a command runs.  So
 * they are looked up at each use (paths.c, pgraft_own_path()).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/layout.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/claim.h"
#include "pgraft/cluster_settings.h"
#include "pgraft/copy.h"

#include "datadir/datadir.h"

const CtlPaths *
ctl_paths(const char *data_directory)
{
	static CtlPaths *known = NULL;
	CtlPaths   *paths;

	for (paths = known; paths != NULL; paths = paths->next)
		if (strcmp(paths->directory, data_directory) == 0)
			return paths;
	ctl_keep_all_memory();
	paths = pg_malloc(sizeof(CtlPaths));
	paths->directory = pg_strdup(data_directory);
	paths->auto_conf = psprintf("%s/postgresql.auto.conf", data_directory);
	paths->pgraft_auto_conf = psprintf("%s/" PGRAFT_AUTO_CONF, data_directory);
	paths->cluster_conf = psprintf("%s/" PGRAFT_CLUSTER_CONF, data_directory);
	paths->control_file = psprintf("%s/" CTL_CONTROL_FILE, data_directory);
	paths->version_file = psprintf("%s/PG_VERSION", data_directory);
	paths->pid_file = psprintf("%s/postmaster.pid", data_directory);
	paths->start_options = psprintf("%s/postmaster.opts", data_directory);
	paths->standby_signal = psprintf("%s/standby.signal", data_directory);
	paths->wal = psprintf("%s/pg_wal", data_directory);
	paths->tablespaces = psprintf("%s/pg_tblspc", data_directory);
	paths->slots = psprintf("%s/pg_replslot", data_directory);
	paths->member_marker = psprintf("%s/" PGRAFT_MEMBER_FILE, data_directory);
	paths->endpoints = psprintf("%s/" PGRAFT_DATA_ENDPOINTS_FILE, data_directory);
	paths->lock = psprintf("%s.lock", data_directory);
	paths->log = psprintf("%s.log", data_directory);
	paths->next = known;
	return known = paths;
}
