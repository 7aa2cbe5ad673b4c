/*-------------------------------------------------------------------------
 *
 * copy_plan.c
 *	  Plans a copy: the size of the source, the target directories, and whether the copy
 *	  fits.
 *
 * pgraftctl queries the source through the replication protocol.  The answer to BASE_BACKUP
 * begins with the tablespaces and their sizes.  It needs no database, and only the
 * privilege that the copy itself needs.  Then pgraftctl closes the connection.
 *
 * A tablespace goes to the directory that it has on this member.  A new tablespace goes to
 * the same path as on the primary, as when PostgreSQL replays its creation.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/copy_plan.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "catalog/catversion.h"
#include "common/file_perm.h"
#include "common/relpath.h"

#include "repair/repair.h"
#include "server/server.h"

#define SEGMENTS 3				/* WAL of the copy, at least */

static uint64 free_space(const char *directory, const char *name);
static CtlTransfer query_source(const char *conninfo, CtlPlan *plan);
static bool take_spaces(const PGresult *result, CtlPlan *plan);
static bool choose_directories(const char *data_directory, CtlPlan *plan);
static bool check_writable(const char *directory, const char *what);
static bool add_to_disk(CtlPlan *plan, const char *directory, uint64 needed, uint64 old);
static uint64 old_size(const char *data_directory);

bool
ctl_plan_copy(const char *data_directory, const char *conninfo, const char *node_id, CtlPlan *plan,
			  bool *remove_old)
{
	const char *wal = ctl_paths(data_directory)->wal;
	CtlTransfer asked = CTL_TRANSFER_STALLED;
	uint64		segments;

	*remove_old = false;
	ctl_await_test_end(data_directory);
	for (int i = 0; i < CTL_ATTEMPTS && asked == CTL_TRANSFER_STALLED && !ctl_end_requested; i++)
		asked = query_source(ctl_name_clone(conninfo, node_id), plan);
	if (asked != CTL_TRANSFER_DONE || !choose_directories(data_directory, plan))
		return false;
	plan->disks = pg_malloc0(sizeof(CtlDisk) * (plan->n + 2));
	segments = plan->segment_size * SEGMENTS;
	if (!add_to_disk(plan, data_directory, 0, 0) ||
		!add_to_disk(plan, access(wal, F_OK) == 0 ? wal : data_directory, segments,
					 ctl_tree_size(psprintf("%s/.", wal))))
		return false;
	for (int i = 0; i < plan->n; i++)
	{
		const CtlSpace *space = &plan->spaces[i];
		char	   *old = psprintf("%s/" TABLESPACE_VERSION_DIRECTORY, space->directory);

		if (!add_to_disk(plan, space->directory, space->size,
						 space->location != NULL ? ctl_tree_size(old) : old_size(data_directory)))
			return false;
	}
	for (int i = 0; i < plan->n_disks; i++)
	{
		CtlDisk    *disk = &plan->disks[i];

		/* half of the margin below, so that a server there can still write */
		disk->reserve = disk->needed / 20 + segments;
		if (disk->needed > disk->free + disk->old)
		{
			pg_log_error("a copy of the primary does not fit into \"%s\"", disk->directory);
			pg_log_error_detail("The copy needs %llu MB.  %llu MB are free, and the old data takes %llu MB.",
								(unsigned long long) (disk->needed / MEGABYTE),
								(unsigned long long) (disk->free / MEGABYTE),
								(unsigned long long) (disk->old / MEGABYTE));
			return false;
		}

		/* the primary grows while it is copied */
		if (disk->needed + disk->needed / 10 + segments > disk->free)
			*remove_old = disk->old > 0 || *remove_old;
	}
	return true;
}

bool
ctl_leaves_room(const CtlPlan *plan, const char *directory, uint64 size)
{
	CtlPlan		larger = *plan;

	larger.disks = pg_malloc0(sizeof(CtlDisk) * (plan->n_disks + 1));
	memcpy(larger.disks, plan->disks, sizeof(CtlDisk) * plan->n_disks);
	if (!add_to_disk(&larger, directory, size, 0))
		return false;
	for (int i = 0; i < larger.n_disks; i++)
		if (larger.disks[i].needed > larger.disks[i].free)
			return false;
	return true;
}

uint64
ctl_total_free_space(const char *data_directory)
{
	const CtlPaths *paths = ctl_paths(data_directory);
	char	  **names = ctl_list_directory(paths->tablespaces);
	uint64		total = free_space(data_directory, ".") + free_space(paths->wal, ".");

	for (char **name = names; *name != NULL; name++)
		total += free_space(paths->tablespaces, *name);
	ctl_free_list(names);
	return total;
}

/* Returns 0 if it is not known. */
static uint64
free_space(const char *directory, const char *name)
{
	char		path[MAXPGPATH];
	uint64		free_bytes;

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return ctl_free_space(path, &free_bytes) ? free_bytes : 0;
}

static CtlTransfer
query_source(const char *conninfo, CtlPlan *plan)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s replication=true", conninfo), CTL_SLOW_SECONDS);
	char	   *size = ctl_value(ctl_try_query(connection, "SHOW wal_segment_size", 0, NULL, CTL_SLOW_SECONDS));
	PGresult   *result = NULL;
	unsigned int segment_size = 16;
	char		unit[3] = "MB";
	bool		good = false;
	bool		silent;

	memset(plan, 0, sizeof(*plan));
	if (size != NULL)
		(void) sscanf(size, "%u%2s", &segment_size, unit);
	plan->segment_size = (uint64) segment_size * (strcmp(unit, "GB") == 0 ? 1024 : 1) * MEGABYTE;
	if (PQstatus(connection) == CONNECTION_OK && !ctl_is_silent(connection) &&
		PQsendQuery(connection, "BASE_BACKUP (LABEL 'pgraftctl asks for the size', PROGRESS,"
					" CHECKPOINT 'fast', WAIT 0, TARGET 'client')"))
	{
		/* where it begins, then what there is */
		result = ctl_await_transfer(connection, conninfo);
		if (PQresultStatus(result) == PGRES_TUPLES_OK)
		{
			PQclear(result);
			result = ctl_await_transfer(connection, conninfo);
		}
		good = PQresultStatus(result) == PGRES_TUPLES_OK && take_spaces(result, plan);
	}
	if (!good && !ctl_end_requested)
		pg_log_error("could not query the size of the primary: %s",
					 PQresultStatus(result) == PGRES_FATAL_ERROR && result != NULL ?
					 PQresultErrorMessage(result) : ctl_reason(connection));
	silent = result == NULL && ctl_is_silent(connection);
	PQclear(result);
	PQfinish(connection);
	return good ? CTL_TRANSFER_DONE : silent ? CTL_TRANSFER_STALLED : CTL_TRANSFER_FAILED;
}

static bool
take_spaces(const PGresult *result, CtlPlan *plan)
{
	uint64		inner = 0;

	plan->spaces = pg_malloc0(sizeof(CtlSpace) * (PQntuples(result) + 1));
	for (int i = 0; i < PQntuples(result); i++)
	{
		CtlSpace   *space = &plan->spaces[plan->n];

		space->size = strtou64(PQgetvalue(result, i, 2), NULL, 10) * 1024;
		if (!PQgetisnull(result, i, 1))
		{
			/*
			 * one within the data directory is copied with it, which comes
			 * last
			 */
			if (!is_absolute_path(PQgetvalue(result, i, 1)))
			{
				inner += space->size;
				continue;
			}
			space->oid = pg_strdup(PQgetvalue(result, i, 0));
			space->location = pg_strdup(PQgetvalue(result, i, 1));
		}
		else
			space->size += inner;
		plan->n++;
	}
	return plan->n > 0;
}

static bool
choose_directories(const char *data_directory, CtlPlan *plan)
{
	const char *wal = ctl_paths(data_directory)->wal;
	struct stat status;

	if (!check_writable(data_directory, "data directory"))
		return false;
	if (lstat(wal, &status) == 0 && access(wal, F_OK) != 0)
	{
		pg_log_error("\"%s\" is a link to a missing directory", wal);
		pg_log_error_hint("Mount or create the directory, or remove the link.");
		return false;
	}
	for (int i = 0; i < plan->n; i++)
	{
		CtlSpace   *space = &plan->spaces[i];
		char	   *own;
		char	   *version;

		space->directory = pg_strdup(data_directory);
		if (space->location == NULL)
			continue;
		own = ctl_read_link(psprintf("%s/pg_tblspc/%s", data_directory, space->oid));
		space->directory = own != NULL ? own : pg_strdup(space->location);
		if (pg_mkdir_p(pg_strdup(space->directory), pg_dir_create_mode) != 0 && errno != EEXIST)
		{
			pg_log_error("could not create directory \"%s\" for a tablespace: %m", space->directory);
			pg_log_error_hint("Create the directory as on the primary, owned by the user of the server.");
			return false;
		}
		if (!check_writable(space->directory, "directory of a tablespace"))
			return false;
		version = psprintf("%s/" TABLESPACE_VERSION_DIRECTORY, space->directory);
		if (own == NULL && !ctl_directory_is_empty(version))
		{
			pg_log_error("the directory of a tablespace is in use: \"%s\"", version);
			pg_log_error_hint("Servers on one machine cannot share it, so join from another machine.  Move the directory away only if no server uses it, not even the primary.");
			return false;
		}
	}
	return true;
}

static bool
check_writable(const char *directory, const char *what)
{
	if (access(directory, R_OK | W_OK | X_OK) == 0)
		return true;
	return ctl_fail("cannot write to the %s \"%s\": %m", what, directory);
}

static bool
add_to_disk(CtlPlan *plan, const char *directory, uint64 needed, uint64 old)
{
	CtlDisk    *disks = plan->disks;
	struct stat status;
	uint64		free_bytes;
	int			i;

	if (stat(directory, &status) != 0 || !ctl_free_space(directory, &free_bytes))
		return ctl_fail("could not read the free space of \"%s\": %m", directory);
	for (i = 0; i < plan->n_disks && disks[i].device != status.st_dev; i++)
		;
	if (i == plan->n_disks)
	{
		disks[i].device = status.st_dev;
		disks[i].directory = directory;
		disks[i].free = free_bytes;
		plan->n_disks++;
	}
	disks[i].needed += needed;
	disks[i].old += old;
	return true;
}

/* Without WAL and tablespaces, which are links or counted apart. */
static uint64
old_size(const char *data_directory)
{
	char	   *log_directory = ctl_log_directory(data_directory);
	char	  **names = ctl_list_directory(data_directory);
	uint64		size = 0;

	for (char **name = names; *name != NULL; name++)
		if (strcmp(*name, "pg_wal") != 0 && ctl_is_data(*name, log_directory))
			size += ctl_tree_size(psprintf("%s/%s", data_directory, *name));
	ctl_free_list(names);
	return size;
}
