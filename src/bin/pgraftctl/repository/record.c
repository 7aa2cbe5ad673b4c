/*-------------------------------------------------------------------------
 *
 * record.c
 *	  What a cluster remembers of its repository: in the store, and in a state file of each member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/record.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/backup_keys.h"

#include "cluster/cluster.h"
#include "conf/conf.h"
#include "datadir/datadir.h"
#include "repository/repository.h"

static bool write_guard(const char *data_directory, PgraftRepositoryUse use, const char *owner);
static PgraftRepositoryUse use_in(const char *text);
static char *guard_file(const char *data_directory);

static const char *const uses[PGRAFT_N_USES] = {"new", "moved", "legacy", "owner"};

CtlRepositoryUser
ctl_read_repository_user(PGconn *connection)
{
	PGresult   *row = ctl_read(connection, "SELECT pgraft_kv_get('" PGRAFT_REPOSITORY_KEY "'), cluster_id, cluster_uid,"
							   " (SELECT string_agg(n.address, ',' ORDER BY n.node_id) FROM pgraft_get_nodes() n),"
							   " (pg_control_system()).system_identifier, pgraft_kv_get('" CTL_MANIFEST_KEY "')"
							   " FROM pg_stat_pgraft", 0, NULL, CTL_OR_EXIT);
	const char *record = PQgetvalue(row, 0, 0);
	CtlRepositoryUser user = {
		.name = pg_strdup(PQgetvalue(row, 0, 1)),
		.family = ctl_cluster_family(PQgetvalue(row, 0, 2)),
		.addresses = pg_strdup(PQgetvalue(row, 0, 3)),
		.system_id = psprintf("%llu", strtoull(PQgetvalue(row, 0, 4), NULL, 10)),
		.version = PQserverVersion(connection) / 10000,
		.location = ctl_repository_field(record, "location"),
		.repository_id = ctl_repository_field(record, "id"),
		.origin = ctl_repository_field(PQgetvalue(row, 0, 5), "origin"),
		.use = PGRAFT_USE_NEW
	};

	/* "kv restore" may have brought the record of another cluster */
	if (strcmp(ctl_repository_field(record, "family"), user.family) == 0)
		user.use = use_in(record);
	PQclear(row);
	return user;
}

void
ctl_record_repository(PGconn *connection, const CtlRepositoryUser *user)
{
	const char *parameters[] = {
		PGRAFT_REPOSITORY_KEY,
		psprintf("%s%s%s%s", ctl_conf_entry("family", user->family), ctl_conf_entry("use", uses[user->use]),
				 ctl_conf_entry("location", user->location), ctl_conf_entry("id", user->repository_id))
	};

	PQclear(ctl_query(connection, "SELECT pgraft_kv_put($1, $2) WHERE pgraft_kv_get($1) IS DISTINCT FROM $2",
					  2, parameters, CTL_OR_EXIT));
}

void
ctl_expect_repository_reports(PGconn *connection)
{
	PQclear(ctl_query(connection, "SELECT pgraft_kv_cas(key, 0, extract(epoch FROM now())::bigint || ' ok')"
					  " FROM pg_stat_pgraft_members, concat('" PGRAFT_REPOSITORY_REPORT_PREFIX "', node_id) key"
					  " WHERE role <> 'witness' AND pgraft_kv_get(key) IS NULL", 0, NULL, CTL_OR_EXIT));
}

bool
ctl_guard_archiver(const char *data_directory, PgraftRepositoryUse use)
{
	return write_guard(data_directory, use, use == PGRAFT_USE_OWNER ? ctl_guarded_owner(data_directory) : "");
}

bool
ctl_remember_owner(const char *data_directory, const char *owner)
{
	return access(guard_file(data_directory), F_OK) != 0 ||
		ctl_guarded_use(ctl_consensus_directory(data_directory)) != PGRAFT_USE_OWNER ||
		write_guard(data_directory, PGRAFT_USE_OWNER, owner);
}

const char *
ctl_guarded_owner(const char *data_directory)
{
	static const char *const own[] = {"use", NULL};

	return ctl_conf_remove(ctl_read_or_empty(guard_file(data_directory)), own);
}

static bool
write_guard(const char *data_directory, PgraftRepositoryUse use, const char *owner)
{
	const char *path = guard_file(data_directory);
	const char *text = psprintf("%s%s", ctl_conf_entry("use", uses[use]), owner);

	return strcmp(ctl_read_or_empty(path), text) == 0 || ctl_write_file(path, text, 0600);
}

bool
ctl_unguard_archiver(const char *data_directory)
{
	const char *path = guard_file(data_directory);

	return access(path, F_OK) != 0 || ctl_remove_file(path);
}

PgraftRepositoryUse
ctl_guarded_use(const char *consensus_directory)
{
	if (!pgraft_member_file_exists(consensus_directory, PGRAFT_FILE_REPOSITORY))
		return PGRAFT_USE_LEGACY;
	return use_in(ctl_read_or_empty(pgraft_member_file_path(consensus_directory, PGRAFT_FILE_REPOSITORY)));
}

/* Returns the field "use".  A damaged or newer value counts as the one that permits least. */
static PgraftRepositoryUse
use_in(const char *text)
{
	for (int use = 0; use < PGRAFT_N_USES; use++)
		if (strcmp(ctl_repository_field(text, "use"), uses[use]) == 0)
			return use;
	return PGRAFT_USE_OWNER;
}

static char *
guard_file(const char *data_directory)
{
	return pgraft_member_file_path(ctl_consensus_directory(data_directory), PGRAFT_FILE_REPOSITORY);
}
