/*-------------------------------------------------------------------------
 *
 * check.c
 *	  Checks that a member sees its cluster's repository, and reports the result.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/check.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "pgraft/archive_files.h"
#include "pgraft/backup_keys.h"
#include "pgraft/succession.h"

#include "cluster/cluster.h"
#include "repository/repository.h"
#include "server/server.h"

#define CLAIM "run \"pgraftctl repository claim\" as \"postgres\" on the primary's machine."

static bool lacks_archived_wal(const CtlRepositoryCheck *check);
static CtlIdentity read_member(const char *data_directory);

CtlRepositoryCheck
ctl_begin_repository_check(PGconn *connection, int member)
{
	CtlRepositoryCheck check = {
		.user = ctl_read_repository_user(connection),
		.key = psprintf(PGRAFT_REPOSITORY_REPORT_PREFIX "%d", member)
	};

	check.reports = ctl_read(connection, "SELECT w[1], w[3], w[4] FROM pgraft_kv_list('" PGRAFT_REPOSITORY_REPORT_PREFIX "'),"
							 " string_to_array(value, ' ') w WHERE key <> $1 AND w[2] <> 'foreign'", 1, &check.key, CTL_OR_EXIT);
	return check;
}

PgraftRepositoryState
ctl_judge_repository(const CtlRepositoryCheck *check)
{
	PgraftRepositoryState state = pgraft_repository_state(ctl_classify_stanza(&check->stanza,
																			  &check->user), check->user.use);

	if (state == PGRAFT_REPOSITORY_OK &&
		(ctl_is_other_repository(&check->stanza, &check->user) || lacks_archived_wal(check)))
		return PGRAFT_REPOSITORY_DIFFERS;
	return state;
}

/*
 * Returns whether another member had seen newer WAL in this repository before we looked.  That reveals a
 * copy, which has the same owner file.
 */
static bool
lacks_archived_wal(const CtlRepositoryCheck *check)
{
	for (int i = 0; i < PQntuples(check->reports); i++)
		if (strtoll(PQgetvalue(check->reports, i, 0), NULL, 10) >
			time(NULL) - PGRAFT_REPOSITORY_REPORT_SECONDS &&
			strcmp(PQgetvalue(check->reports, i, 1), ctl_repository_field(check->stanza.owner, "id")) == 0 &&
			strcmp(PQgetvalue(check->reports, i, 2), check->stanza.archive_end) > 0)
			return true;
	return false;
}

void
ctl_report_repository(PGconn *connection, const CtlRepositoryCheck *check, const char *data_directory)
{
	PgraftRepositoryState state = ctl_judge_repository(check);
	const char *parameters[] = {
		check->key,
		psprintf(INT64_FORMAT " %s %s %s", (int64) time(NULL), pgraft_repository_states[state],
				 ctl_repository_field(check->stanza.owner, "id"), check->stanza.archive_end)
	};

	if (check->user.location[0] == '\0')
		return;
	ctl_exit_unless(ctl_guard_archiver(data_directory, check->user.use));
	if (state == PGRAFT_REPOSITORY_OK || state == PGRAFT_REPOSITORY_UNCLAIMED ||
		state == PGRAFT_REPOSITORY_FOREIGN)
		ctl_exit_unless(ctl_remember_owner(data_directory,
										   state != PGRAFT_REPOSITORY_FOREIGN ? check->stanza.owner : ""));
	PQclear(ctl_query(connection, "SELECT pgraft_kv_put($1, $2)", 2, parameters, CTL_OR_EXIT));
}

int
ctl_verify_repository(const char *data_directory)
{
	CtlStanza	stanza = {0};
	CtlIdentity identity = read_member(data_directory);
	PgraftStanzaKind kind;
	PgraftRepositoryState state;

	ctl_read_owner_file(NULL, &stanza);
	kind = stanza.error != NULL ? PGRAFT_STANZA_UNAVAILABLE :
		ctl_classify_owner(stanza.owner, ctl_cluster_family(identity.cluster_uid));
	state = pgraft_repository_state(kind, ctl_guarded_use(identity.directory));
	if (state == PGRAFT_REPOSITORY_OK || state == PGRAFT_REPOSITORY_UNCLAIMED)
	{
		/* after a manual "stanza-upgrade"; the next call retries */
		if (stanza.owner_will_expire)
			(void) ctl_write_owner_file(NULL, stanza.owner);
		return CTL_OK;
	}

	if (state == PGRAFT_REPOSITORY_DIFFERS && ctl_restore_owner_file(data_directory, NULL))
		return CTL_OK;
	if (state == PGRAFT_REPOSITORY_FOREIGN)
		(void) ctl_remember_owner(data_directory, "");

	/* with these options, pgBackRest has work to do during an outage */
	if (state != PGRAFT_REPOSITORY_FOREIGN &&
		(ctl_backup_option(NULL, "archive-push-queue-max", NULL) != NULL ||
		 ctl_backup_option(NULL, "repo2-path", NULL) != NULL))
		return CTL_OK;
	ctl_explain_repository(PG_LOG_ERROR, state, &stanza);
	return state == PGRAFT_REPOSITORY_FOREIGN ? PGRAFT_EXIT_FOREIGN : CTL_FAILED;
}

/* The record outlasts the streak that has shown the replacement to be a rehearsal. */
int
ctl_verify_not_replaced(const char *data_directory, int64 since, int64 until)
{
	CtlStanza	stanza = {0};
	CtlIdentity identity = read_member(data_directory);
	const char *record = pgraft_member_file_path(identity.directory, PGRAFT_FILE_OUTLIVED);
	int64		outlived = strtoll(ctl_read_or_empty(record), NULL, 10);
	int64		replaced_at;

	ctl_read_owner_file(NULL, &stanza);
	if (stanza.error != NULL)
	{
		ctl_explain_repository(PG_LOG_WARNING, PGRAFT_REPOSITORY_UNAVAILABLE, &stanza);
		return CTL_FAILED;
	}
	replaced_at = ctl_replaced_at(stanza.owner, ctl_cluster_family(identity.cluster_uid));
	if (pgraft_succession_repository_stops(replaced_at, outlived, since, until))
	{
		pg_log_error("a restore has replaced this cluster with one at %s", ctl_repository_field(stanza.owner, "addresses"));
		return PGRAFT_EXIT_FOREIGN;
	}
	return replaced_at == 0 || replaced_at == outlived ||
		ctl_write_file(record, psprintf(INT64_FORMAT "\n", replaced_at), 0600) ? CTL_OK : CTL_FAILED;
}

/* Returns the identity of a member, or exits. */
static CtlIdentity
read_member(const char *data_directory)
{
	CtlIdentity identity;

	ctl_exit_unless(ctl_read_identity(data_directory, &identity));
	if (identity.node_id == 0)
		pg_fatal("the server in \"%s\" is not a member of a cluster", data_directory);
	return identity;
}

char *
ctl_local_directory(PGconn *connection)
{
	ctl_exit_unless(ctl_check_not_root());
	if (PQhost(connection)[0] != '/' && !ctl_is_loopback(PQhost(connection)))
		pg_fatal("this command needs the local member, not the server at \"%s\"", PQhost(connection));
	return ctl_value_or_empty(ctl_read(connection, "SHOW data_directory", 0, NULL, CTL_OR_EXIT));
}

bool
ctl_check_stanza_available(const CtlStanza *stanza)
{
	if (ctl_stanza_is_available(stanza))
		return true;
	ctl_explain_repository(PG_LOG_ERROR, PGRAFT_REPOSITORY_UNAVAILABLE, stanza);
	return false;
}

void
ctl_explain_repository(enum pg_log_level level, PgraftRepositoryState state, const CtlStanza *stanza)
{
	static const char *const texts[PGRAFT_N_REPOSITORY_STATES][2] = {
		[PGRAFT_REPOSITORY_UNAVAILABLE] = {
			"could not read the backup repository",
			"Check the storage, and the options and secrets of the backups."
		},
		[PGRAFT_REPOSITORY_MISSING] = {
			"the backup repository is empty, as seen from this machine",
			"Mount the storage that all members share.  If the repository is lost, and you want a new one, " CLAIM
		},
		[PGRAFT_REPOSITORY_FOREIGN] = {
			"the backup repository belongs to another cluster",
			"Set another \"backup.path\", or shut this cluster down if the owner has replaced it.  "
			"Only if this cluster replaces the owner, " CLAIM
		},
		[PGRAFT_REPOSITORY_DIFFERS] = {
			"this machine sees another backup repository than the rest of the cluster",
			"Mount the same storage on all machines.  If they all have the right one, " CLAIM
		},
		[PGRAFT_REPOSITORY_UNCLAIMED] = {
			"another cluster may be using the backup repository",
			"If this cluster is a copy, set another \"backup.path\".  Otherwise " CLAIM
		}
	};

	if (stanza->is_read_only)
	{
		ctl_log(level, PG_LOG_PRIMARY, "the user \"postgres\" cannot write to the backup repository");
		ctl_log(level, PG_LOG_HINT, "Mount a file system at \"backup.path\" that all members share, and make \"postgres\" its owner.");
		return;
	}
	ctl_log(level, PG_LOG_PRIMARY, "%s", texts[state][0]);
	if (stanza->error != NULL)
		ctl_log(level, PG_LOG_DETAIL, "%.1000s", stanza->error);
	else if (state == PGRAFT_REPOSITORY_FOREIGN && stanza->owner[0] != '\0')
		ctl_log(level, PG_LOG_DETAIL, "Its owner is cluster \"%s\" at %s.", ctl_repository_field(stanza->owner, "cluster"),
				ctl_repository_field(stanza->owner, "addresses"));
	ctl_log(level, PG_LOG_HINT, "%s", stanza->lacks_program ? "Install pgBackRest, and put it into PATH." : texts[state][1]);
}
