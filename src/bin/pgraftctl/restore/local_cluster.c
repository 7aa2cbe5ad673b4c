/*-------------------------------------------------------------------------
 *
 * local_cluster.c
 *	  Consults the cluster of a local member, if there is one, for a command that only reads the repository.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/local_cluster.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "restore/restore.h"

static void consult_primary(CtlSearch search, int seconds);

CtlLocalCluster
ctl_prepare_local_cluster(const CtlOptions *options)
{
	PGconn	   *connection = options->connects_locally ? ctl_connect_to_own(options->data_directory) :
		ctl_connect_to_member(ctl_choose_server(""));
	CtlLocalCluster cluster = {.connection = connection};
	CtlIdentity identity;

	if (options->connects_locally)
		cluster.directory = options->data_directory;
	if (PQstatus(connection) == CONNECTION_OK)
		cluster.libraries = ctl_value(ctl_try_query(connection, "SHOW shared_preload_libraries", 0, NULL, CTL_ANSWER_SECONDS));
	if (cluster.libraries != NULL && !options->connects_locally)
	{
		cluster.directory = ctl_value(ctl_try_query(connection, "SHOW data_directory", 0, NULL, CTL_ANSWER_SECONDS));
		consult_primary(ctl_search_from(connection), options->timeout_seconds);
	}
	else if (cluster.libraries != NULL && ctl_read_identity(options->data_directory, &identity))
		consult_primary(ctl_search_for_restore(options, &identity), options->timeout_seconds);
	return cluster;
}

/* Asks the primary to archive.  The command deletes nothing, so a doubt is only a warning. */
static void
consult_primary(CtlSearch search, int seconds)
{
	CtlSearchResult result = ctl_search_primary(&search);

	ctl_exit_unless(result != CTL_SERVER_TOO_OLD);
	if (result == CTL_PRIMARY_FOUND)
		(void) ctl_consult_primary(search.connection, &ctl_given_target, seconds);
	else
		pg_log_warning("no primary could be asked to archive its newest commits");
	if (result == CTL_PRIMARY_IN_DOUBT)
		pg_log_warning_detail("%s", search.doubt);
	PQfinish(search.connection);
}
