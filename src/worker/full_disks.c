/*-------------------------------------------------------------------------
 *
 * full_disks.c
 *	  Finds out whether this server's disks are full.
 *
 * Some limits cannot be measured, such as a quota on an NFS server.  So after a process of the server has
 * run out of space, a real write decides, until one succeeds.  The checks can block, and run in the prober's
 * thread.  They call no PostgreSQL code.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/full_disks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include "pgraft/disk_room.h"

#include "internal.h"

#define FULL_BYTES (1024 * 1024)
#define TRIAL_FILE "pgsql_tmp.pgraft_trial" /* base backups skip such names */

static bool is_full(const char *directory, bool counts_quotas, bool tries_write);
static bool refuses_write(const char *directory);

bool
pgraft_has_full_disk(bool counts_quotas)
{
	static bool was_refused = false;
	bool		tries_write = pg_atomic_exchange_u32(&pgraft_ha_shared->lacked_space, 0) != 0 || was_refused;
	DIR		   *directory = opendir("pg_tblspc");
	bool		full = is_full("base", counts_quotas, tries_write) ||
		is_full("pg_wal", counts_quotas, tries_write);
	const struct dirent *entry;

	while (directory != NULL && (entry = readdir(directory)) != NULL)
	{
		char		path[MAXPGPATH];

		snprintf(path, sizeof(path), "pg_tblspc/%s", entry->d_name);
		full = full || (entry->d_name[0] != '.' && is_full(path, counts_quotas, tries_write));
	}
	if (directory != NULL)
		closedir(directory);
	was_refused = full && tries_write;
	return full;
}

bool
pgraft_disk_is_full(const char *directory, bool counts_quotas)
{
	PgraftRoom	room;

	return (counts_quotas ? pgraft_measure_room : pgraft_measure_disk) (directory, &room) &&
		!pgraft_room_takes(&room, FULL_BYTES);
}

static bool
is_full(const char *directory, bool counts_quotas, bool tries_write)
{
	return pgraft_disk_is_full(directory, counts_quotas) || (tries_write && refuses_write(directory));
}

/* Returns whether a new file of FULL_BYTES fails for lack of space.  NFS reports that at the close. */
static bool
refuses_write(const char *directory)
{
	static const char block[BLCKSZ] = {1};
	char		path[MAXPGPATH + sizeof(TRIAL_FILE)];
	int			fd;
	int			failure;

	snprintf(path, sizeof(path), "%s/" TRIAL_FILE, directory);
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	failure = fd < 0 ? errno : 0;
	for (int i = 0; i < FULL_BYTES / BLCKSZ && failure == 0; i++)
		if (write(fd, block, sizeof(block)) < 0)
			failure = errno;
	if (fd >= 0 && close(fd) != 0 && failure == 0)
		failure = errno;
	(void) unlink(path);
	return pgraft_is_no_space(failure);
}
