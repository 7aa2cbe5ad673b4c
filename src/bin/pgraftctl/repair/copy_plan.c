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
 * On a disk that compresses, sizes are estimates (util/sizes.c).  A copy is tried if it fits by the lower
 * one.  The old data is removed first only if the copy then fits by both, with a margin.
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
#define SPARE_INODES 20			/* for a server beside the copy, at least */
#define BYTES_PER_INODE 1024	/* at least, by the rows that the catalogs
								 * have for each file */

static uint64 free_space(const char *directory, const char *name);
static CtlTransfer query_source(const char *conninfo, CtlPlan *plan);
static bool take_spaces(const PGresult *result, CtlPlan *plan);
static bool choose_directories(const char *data_directory, CtlPlan *plan);
static bool check_writable(const char *directory, const char *what);
static bool measure_disks(const char *data_directory, const char *conninfo, CtlPlan *plan);
static CtlDisk *find_disk(CtlPlan *plan, const char *directory);
static bool fits_beside(const CtlDisk *disk);
static bool fits_without_old(const CtlDisk *disk);
static bool check_fit(const CtlDisk *disk);
static char **list_old_data(const char *data_directory);

bool
ctl_plan_copy(const char *data_directory, const char *conninfo, const char *node_id, CtlPlan *plan,
			  bool *remove_old)
{
	CtlTransfer asked = CTL_TRANSFER_STALLED;
	uint64		segments;

	*remove_old = false;
	ctl_await_test_end(data_directory);
	for (int i = 0; i < CTL_ATTEMPTS && asked == CTL_TRANSFER_STALLED && !ctl_end_requested; i++)
		asked = query_source(ctl_name_clone(conninfo, node_id), plan);
	if (asked != CTL_TRANSFER_DONE || !choose_directories(data_directory, plan) ||
		!measure_disks(data_directory, conninfo, plan))
		return false;
	segments = plan->segment_size * SEGMENTS;
	plan->fits_without_old = true;
	for (CtlDisk *disk = plan->disks; disk < plan->disks + plan->n_disks; disk++)
	{
		/* so that a server there can still write */
		disk->reserve = disk->needed.most / 20 + segments;
		disk->reserved_inodes = disk->needed.inodes / 20 + SPARE_INODES;
		if (!check_fit(disk))
			return false;
		plan->fits_without_old = plan->fits_without_old && fits_without_old(disk);
		*remove_old = *remove_old || (disk->old.most > 0 && !fits_beside(disk));
	}
	*remove_old = *remove_old && plan->fits_without_old;
	return true;
}

bool
ctl_leaves_room(const CtlPlan *plan, const char *directory, uint64 size)
{
	PgraftRoom	room;

	if (!pgraft_measure_room(directory, &room))
		return ctl_fail("could not read the free space of \"%s\": %m", directory);
	for (int i = 0; i < plan->n_disks; i++)
		if (pgraft_room_is_shared(&plan->disks[i].room, &room))
			size += plan->disks[i].needed.most;
	return pgraft_room_takes(&room, size);
}

/* Finds the disks of the copy, with what it needs and replaces on each.  Returns false after an error. */
static bool
measure_disks(const char *data_directory, const char *conninfo, CtlPlan *plan)
{
	const char *wal = ctl_paths(data_directory)->wal;
	uint64		segments = plan->segment_size * SEGMENTS;
	uint64		total = segments;
	CtlDisk    *disk;

	plan->disks = pg_malloc0(sizeof(CtlDisk) * (plan->n + 2));
	if (find_disk(plan, data_directory) == NULL ||
		(disk = find_disk(plan, access(wal, F_OK) == 0 ? wal : data_directory)) == NULL)
		return false;
	for (int i = 0; i < plan->n; i++)
	{
		total += plan->spaces[i].size;
		if (find_disk(plan, plan->spaces[i].directory) == NULL)
			return false;
	}

	/* samples and counts take time, so a disk with ample room gets none */
	for (int i = 0; i < plan->n_disks; i++)
		if (plan->disks[i].room.free_bytes / 2 < total)
			plan->disks[i].compression = ctl_find_compression(plan->disks[i].directory);
	ctl_add_size(&disk->needed, (CtlSize) {segments, segments, SEGMENTS});
	ctl_add_size(&disk->old, ctl_size_to_free(CTL_WORDS(psprintf("%s/.", wal)), disk->compression));
	for (const CtlSpace *space = plan->spaces; space < plan->spaces + plan->n; space++)
	{
		char	   *version = psprintf("%s/" TABLESPACE_VERSION_DIRECTORY, space->directory);
		char	   *const *old = space->location != NULL ? CTL_WORDS(version) : list_old_data(data_directory);
		CtlSize		size = {space->size, space->size, 0};

		if ((disk = find_disk(plan, space->directory)) == NULL)
			return false;
		if (disk->compression.best_share < 1 || disk->room.free_inodes < total / BYTES_PER_INODE)
			size = ctl_size_of_space(conninfo, space, disk->compression);
		size.most = Max(size.most, ctl_scale_files(old, space->size, disk->compression));
		ctl_add_size(&disk->needed, size);
		ctl_add_size(&disk->old, ctl_size_to_free(old, disk->compression));
	}
	return true;
}

/* Returns the plan's disk for a directory, which it adds if need be, or NULL after an error message. */
static CtlDisk *
find_disk(CtlPlan *plan, const char *directory)
{
	CtlDisk		found = {.directory = directory, .compression = CTL_NO_COMPRESSION};

	if (!pgraft_measure_room(directory, &found.room))
	{
		pg_log_error("could not read the free space of \"%s\": %m", directory);
		return NULL;
	}
	for (int i = 0; i < plan->n_disks; i++)
		if (pgraft_room_is_shared(&plan->disks[i].room, &found.room))
			return &plan->disks[i];
	plan->disks[plan->n_disks] = found;
	return &plan->disks[plan->n_disks++];
}

/* Returns whether the copy fits beside the old data, even though the primary grows while it is copied. */
static bool
fits_beside(const CtlDisk *disk)
{
	return disk->needed.least + disk->needed.least / 20 + disk->reserve <= disk->room.free_bytes &&
		disk->needed.inodes + disk->needed.inodes / 20 + disk->reserved_inodes <= disk->room.free_inodes;
}

/* Returns whether the copy fits once the old data is removed, whichever way the disk compresses. */
static bool
fits_without_old(const CtlDisk *disk)
{
	uint64		margin = disk->compression.best_share < 1 ? disk->needed.least / 10 : 0;

	return disk->needed.least + margin <= disk->room.free_bytes + disk->old.least &&
		disk->needed.most + margin <= disk->room.free_bytes + disk->old.most &&
		disk->needed.inodes <= disk->room.free_inodes + disk->old.inodes;
}

/* Returns whether the copy is worth trying, beside the old data or in its place.  Prints an error if not. */
static bool
check_fit(const CtlDisk *disk)
{
	const PgraftRoom *room = &disk->room;

	if (fits_without_old(disk) ||
		(disk->needed.least <= room->free_bytes && disk->needed.inodes <= room->free_inodes))
		return true;
	pg_log_error("a copy of the primary does not fit into \"%s\"", disk->directory);
	if (disk->needed.inodes > room->free_inodes + disk->old.inodes)
		pg_log_error_detail("The copy needs " UINT64_FORMAT " inodes.  " UINT64_FORMAT " are free, and the old data takes "
							UINT64_FORMAT ".", disk->needed.inodes, room->free_inodes, disk->old.inodes);
	else if (disk->compression.best_share < 1)
		pg_log_error_detail("Compressed, the copy needs " UINT64_FORMAT " to " UINT64_FORMAT " MB.  " UINT64_FORMAT
							" MB are free, and the old data takes " UINT64_FORMAT " to " UINT64_FORMAT " MB.",
							disk->needed.least / MEGABYTE, disk->needed.most / MEGABYTE,
							room->free_bytes / MEGABYTE, disk->old.least / MEGABYTE,
							disk->old.most / MEGABYTE);
	else
		pg_log_error_detail("The copy needs " UINT64_FORMAT " MB.  " UINT64_FORMAT " MB are free, and the old data takes "
							UINT64_FORMAT " MB.", disk->needed.most / MEGABYTE, room->free_bytes / MEGABYTE,
							disk->old.most / MEGABYTE);
	pg_log_error_hint("Enlarge the disk, or raise its quota if it has one.");
	return false;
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

/* Lists the old data without WAL, which is counted apart. */
static char **
list_old_data(const char *data_directory)
{
	char	   *log_directory = ctl_log_directory(data_directory);
	char	  **paths = ctl_list_directory(data_directory);
	int			n = 0;

	for (char **name = paths; *name != NULL; name++)
		if (strcmp(*name, "pg_wal") != 0 && ctl_is_data(*name, log_directory))
			paths[n++] = psprintf("%s/%s", data_directory, *name);
	paths[n] = NULL;
	return paths;
}
