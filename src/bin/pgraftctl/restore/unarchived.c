/*-------------------------------------------------------------------------
 *
 * unarchived.c
 *	  Has the primary archive its newest commits, before a restore deletes them on all members.
 *
 * The member that is restored may be stopped, so the primary is searched for among the members that its
 * consensus directory has recorded.  If none is found but a member may be the primary, the restore needs
 * --allow-data-loss.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/unarchived.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/search.h"
#include "restore/restore.h"
#include "server/server.h"

static bool await_archiver(PGconn *primary, const char *segment, int seconds);

bool
ctl_archive_newest_commits(const CtlOptions *options, const CtlIdentity *identity)
{
	CtlSearch	search = ctl_search_for_restore(options, identity);
	CtlSearchResult result = ctl_search_primary(&search);
	bool		is_found = result == CTL_PRIMARY_FOUND;
	bool		is_archived;

	if (result == CTL_SERVER_TOO_OLD)
		return false;
	if (result == CTL_NO_PRIMARY)
	{
		pg_log_warning("no primary could be asked to archive its newest commits");
		pg_log_warning_detail("Commits that are not archived cannot be restored, and will be deleted.");
		pg_log_warning_hint("To keep them, first start a majority of the members.");
		return true;
	}
	if (!is_found)
		pg_log_warning("%s", search.doubt);
	is_archived = is_found &&
		ctl_consult_primary(search.connection, &ctl_given_target, options->timeout_seconds);
	PQfinish(search.connection);
	if (is_archived || options->allow_data_loss)
		return true;
	pg_log_error("a restore %s delete WAL that is not archived yet", is_found ? "would" : "might");
	if (is_found)
		pg_log_error_hint("Repair archiving, or raise --timeout.");
	else
		pg_log_error_hint("Let a superuser log in to the primary with PGUSER and ~/.pgpass, or stop the servers that cannot be asked.");
	pg_log_error_hint("To lose that WAL, add --allow-data-loss.");
	return false;
}

CtlSearch
ctl_search_for_restore(const CtlOptions *options, const CtlIdentity *identity)
{
	const char *data_directory = options->data_directory;
	bool		is_ready = ctl_is_ready(data_directory);
	const char *own = is_ready ? ctl_own_endpoint(data_directory) : ctl_local_endpoint(options);
	CtlSearch	search = {
		.need = CTL_NEEDS_SUPERUSER, .seconds = CTL_SLOW_SECONDS, .cluster = identity->cluster_uid, .logins = {""}
	};
	PgraftEndpoints list;

	ctl_add_local_logins(&search, ctl_option_of(own, "host"), data_directory);

	/* the member's own role can at least show that a server is a standby */
	search.logins[CTL_MAX_LOGINS - 1] = ctl_read_login(data_directory);
	if (ctl_read_endpoints(identity->directory, &list) != PGRAFT_STATE_FILE_GOOD)
	{
		search.doubt = psprintf("could not read the members' addresses in \"%s\"",
								pgraft_member_file_path(identity->directory, PGRAFT_FILE_ENDPOINTS));
		if (is_ready)
			ctl_add_candidate(&search, own, identity->node_id);
	}
	for (int i = 0; i < list.n; i++)
		ctl_add_candidate(&search, ctl_endpoint(list.members[i].host, psprintf("%u", list.members[i].port)),
						  (int) list.members[i].id);
	return search;
}

/* Recovery stops only at a commit after its target, so an idle cluster needs one. */
bool
ctl_consult_primary(PGconn *primary, CtlTarget *target, int seconds)
{
	const char *segment = NULL;

	ctl_complete_target(primary, target);
	if (ctl_succeeded(ctl_try_query(primary, "SELECT set_config('synchronous_commit', 'local', true), pg_current_xact_id()",
									0, NULL, CTL_SLOW_SECONDS)))
		segment = ctl_value(ctl_try_query(primary, "SELECT pg_walfile_name(pg_switch_wal() - 1)", 0, NULL, CTL_LONG_SECONDS));
	if (segment != NULL && await_archiver(primary, segment, seconds))
		return true;
	if (segment == NULL)
		pg_log_warning("could not ask the primary to archive its newest commits: %s", ctl_reason(primary));
	else
		pg_log_warning("the primary has not archived its newest commits");
	return false;
}

/* Returns whether neither that segment nor an older one waits for the archive. */
static bool
await_archiver(PGconn *primary, const char *segment, int seconds)
{
	CtlWait		wait = ctl_begin_wait("the primary to archive its newest WAL", CTL_SECONDS(seconds), CTL_POLL_MS);
	const char *waits;

	do
		waits = ctl_value(ctl_try_query(primary, "SELECT count(*) > 0 FROM pg_ls_archive_statusdir()"
										" WHERE name LIKE '%.ready' AND left(name, 24) <= $1 COLLATE \"C\"",
										1, &segment, CTL_SLOW_SECONDS));
	while (waits != NULL && waits[0] == 't' && ctl_keep_waiting(&wait));
	return waits != NULL && waits[0] == 'f';
}
