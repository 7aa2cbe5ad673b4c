/*-------------------------------------------------------------------------
 *
 * unarchived.c
 *	  Has the primary archive its newest commits, before a restore deletes them on all members.
 *
 * The member that is restored may be stopped, so the primary is searched for among the members that its
 * consensus directory has recorded.  An archiver with nothing left to do proves nothing: it may be turned
 * off, or write elsewhere.  So the segments are looked up in the repository, too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/unarchived.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/restored.h"

#include "cluster/search.h"
#include "restore/order.h"
#include "server/server.h"

/* The name lets it pass a standing order. */
#define EMPTY_COMMIT \
	"SELECT set_config('application_name', '" PGRAFT_RESTORE_SESSION "', true)," \
	" set_config('synchronous_commit', 'local', true), pg_current_xact_id()"

#define READ_HISTORY \
	"SELECT (pg_control_system()).system_identifier, setting," \
	" pg_read_file('pg_wal/' || left($1, 8) || '.history', 0, 1 << 24, true)" \
	" FROM pg_settings WHERE name = 'wal_segment_size'"

static bool await_archiver(PGconn *primary, const char *segment, int seconds);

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

bool
ctl_consult_primary(PGconn *primary, CtlTarget *target, int seconds)
{
	ctl_complete_target(primary, target);
	return ctl_archive_commits(primary, seconds) != NULL;
}

/* Recovery stops only at a commit after its target, so an idle cluster needs one. */
const char *
ctl_archive_commits(PGconn *primary, int seconds)
{
	const char *segment = NULL;

	if (ctl_succeeded(ctl_try_query(primary, EMPTY_COMMIT, 0, NULL, CTL_SLOW_SECONDS)))
		segment = ctl_value(ctl_try_query(primary, "SELECT pg_walfile_name(pg_switch_wal() - 1)", 0, NULL, CTL_LONG_SECONDS));
	if (segment != NULL && await_archiver(primary, segment, seconds))
		return segment;
	if (segment == NULL)
		pg_log_warning("could not ask the primary to archive its newest commits: %s", ctl_reason(primary));
	else if (!ctl_end_requested)
		pg_log_warning("the primary has not archived its newest commits");
	return NULL;
}

bool
ctl_repository_reaches(const CtlStanza *stanza, PGconn *primary, const char *segment)
{
	PGresult   *row = ctl_try_query(primary, READ_HISTORY, 1, &segment, CTL_SLOW_SECONDS);
	CtlStanzaDatabase database = {.version = PQserverVersion(primary) / 10000};
	CtlHistory	history = {.timeline = ctl_timeline_of(segment)};
	const CtlBackup *backup = NULL;
	CtlWalArchive archive;
	CtlWalRun	run;
	int			size;

	if (PQntuples(row) != 1)
	{
		pg_log_warning("could not read the primary's timeline history: %s", ctl_reason(primary));
		return false;
	}
	database.system_id = psprintf("%llu", strtoull(PQgetvalue(row, 0, 0), NULL, 10));
	size = ctl_number_of(PQgetvalue(row, 0, 1));
	history.text = PQgetvalue(row, 0, 2);
	for (int i = 0; i < stanza->n_backups; i++)
		if (ctl_is_same_database(ctl_database_of(stanza, &stanza->backups[i]), &database) &&
			ctl_backup_is_in_history(&stanza->backups[i], history))
			backup = &stanza->backups[i];
	if (backup == NULL)
		pg_log_warning("the repository has no backup that leads to the primary's data");
	if (backup == NULL || !ctl_open_wal_archive(&archive, stanza, &database, 0) ||
		!ctl_follow_wal(&archive, history, size, ctl_segment_number(backup->first_segment, size), &run))
		return false;
	if (run.end > ctl_segment_number(segment, size))
		return true;
	pg_log_warning("the primary's newest commits cannot be restored, because the archive lacks %s",
				   ctl_segment_in(history, run.end, size));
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
