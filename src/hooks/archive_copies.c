/*-------------------------------------------------------------------------
 *
 * archive_copies.c
 *	  Keeps copies of the files that the archive has refused.
 *
 * The archiver writes and removes them (archive_refusal.c), and "pgraft ha" reports how many there
 * are.  "pgraftctl archive" removes them, too.
 *
 * They lie in the consensus directory, which a rewind or a clone leaves alone, and which is
 * in no backup.  A copy is durable before PostgreSQL may remove the original.  No copy is
 * made if it would fill that disk, because the member needs it to vote.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/archive_copies.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "storage/fd.h"

#include "pgraft/archive_files.h"
#include "pgraft/disk_room.h"
#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"

/* A copy must leave a quarter of its disk free, or this much if that is less. */
#define SPARE_BYTES (UINT64CONST(1024) * 1024 * 1024)

static bool has_space(const char *directory, const char *path);
static int	compare_names(const ListCell *a, const ListCell *b);

char *
pgraft_ha_refused_path(const char *name)
{
	return psprintf("%s/%s", pgraft_ha_path(PGRAFT_FILE_ARCHIVE_REFUSED), name);
}

bool
pgraft_ha_keep_refused(const char *name, const char *path)
{
	char	   *directory = pgraft_ha_path(PGRAFT_FILE_ARCHIVE_REFUSED);
	char	   *temporary = psprintf("%s.tmp", directory);

	if ((MakePGDirectory(directory) != 0 && errno != EEXIST) || !has_space(directory, path) ||
		!pgraft_copy_file(path, temporary, pg_file_create_mode))
	{
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not keep a copy of \"%s\" in \"%s\": %m", name, directory),
				 errdetail("The archive refuses this file, so it stays in \"pg_wal\".")));
		return false;
	}
	return durable_rename(temporary, pgraft_ha_refused_path(name), LOG) == 0 &&
		fsync_fname_ext(pgraft_storage_directory(), true, false, LOG) == 0;
}

List *
pgraft_ha_list_refused(void)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_ARCHIVE_REFUSED);
	DIR		   *directory = AllocateDir(path);
	struct dirent *entry;
	List	   *names = NIL;

	if (directory == NULL && errno == ENOENT)
		return NIL;
	while ((entry = ReadDirExtended(directory, path, LOG)) != NULL)
		if (entry->d_name[0] != '.')
			names = lappend(names, pstrdup(entry->d_name));
	FreeDir(directory);
	list_sort(names, compare_names);
	return names;
}

/* Returns whether the directory's disk has space for a copy of that file.  Sets errno if not. */
static bool
has_space(const char *directory, const char *path)
{
	struct stat status;
	PgraftRoom	room;

	if (stat(path, &status) != 0 || !pgraft_measure_room(directory, &room))
		return false;
	errno = ENOSPC;
	return pgraft_room_takes(&room, (uint64) status.st_size + Min(room.total_bytes / 4, SPARE_BYTES));
}

static int
compare_names(const ListCell *a, const ListCell *b)
{
	return strcmp(lfirst(a), lfirst(b));
}
