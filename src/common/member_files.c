/*-------------------------------------------------------------------------
 *
 * member_files.c
 *	  What the server and pgraftctl must agree on about a member's own files.
 *
 * Location.  The consensus directory and the passwords are next to the data directory, as
 * DIR.pgraft and so on, because no copy of the data may contain or replace them.  The usual
 * container has a volume at the data directory only, and loses what is next to it.  There the
 * files lie inside, under names that backup tools take for temporary files and leave out.
 * An existing consensus directory decides which location a member uses.
 *
 * Format of the state file that says whose WAL a member has: one line of text,
 *
 *		pgraft-wal 1 epoch <n> tag <n> timeline <n> crc <8 hex digits>
 *
 * with the CRC-32C of everything before " crc".  The number behind "pgraft-wal" is the format's.
 *
 * This file is compiled for both sides.  It changes nothing on the disk and reports nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/member_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/member_files.h"

#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "port/pg_crc32c.h"

#include "pgraft/state_file.h"

#define WAL_STATE_FORMAT "pgraft-wal 1 epoch %lu tag %lu timeline %u"
#define CRC_WORD " crc "

static bool exists(const char *directory, const char *rest);
static bool is_volume_of_container(const char *directory);
static uint32 checksum(const char *text, size_t length);

char *
pgraft_own_path(const char *data_directory, const char *ending)
{
	bool		inside = !exists(data_directory, ".pgraft") &&
		(exists(data_directory, "/" PGRAFT_OWN_INSIDE ".pgraft") || is_volume_of_container(data_directory));

	return psprintf("%s%s.%s", data_directory, inside ? "/" PGRAFT_OWN_INSIDE : "", ending);
}

static bool
exists(const char *directory, const char *rest)
{
	char		path[MAXPGPATH];

	snprintf(path, sizeof(path), "%s%s", directory, rest);
	return access(path, F_OK) == 0;
}

/* A container's own files are on an overlay file system. */
static bool
is_volume_of_container(const char *directory)
{
	char		parent[MAXPGPATH];
	struct statfs disk;

	strlcpy(parent, directory, sizeof(parent));
	get_parent_directory(parent);
	return statfs(parent, &disk) == 0 && disk.f_type == OVERLAYFS_SUPER_MAGIC &&
		statfs(directory, &disk) == 0 && disk.f_type != OVERLAYFS_SUPER_MAGIC;
}

/* A consensus directory that cannot be entered is the worker's to report, and no reason for a clone. */
bool
pgraft_repair_has_begun(const char *path)
{
	PgraftError error;
	char	   *request = access(path, F_OK) == 0 ? pgraft_read_state_file(path, &error) : NULL;
	bool		has_begun;

	if (request == NULL)
		return false;
	has_begun = strncmp(request, "rewind", strlen("rewind")) != 0 &&
		strncmp(request, "reclone", strlen("reclone")) != 0;
	pfree(request);
	return has_begun;
}

char *
pgraft_format_wal_state(const PgraftHaWal *wal)
{
	char		head[128];

	snprintf(head, sizeof(head), WAL_STATE_FORMAT, (unsigned long) wal->epoch, (unsigned long) wal->tag,
			 wal->timeline);
	return psprintf("%s" CRC_WORD "%08x\n", head, checksum(head, strlen(head)));
}

PgraftStateFileStatus
pgraft_parse_wal_state(const char *line, PgraftHaWal *wal)
{
	const char *crc = strstr(line, CRC_WORD);
	unsigned long epoch;
	unsigned long tag;

	memset(wal, 0, sizeof(*wal));
	if (crc == NULL || strtoul(crc + strlen(CRC_WORD), NULL, 16) != checksum(line, crc - line))
		return PGRAFT_STATE_FILE_DAMAGED;
	if (sscanf(line, WAL_STATE_FORMAT, &epoch, &tag, &wal->timeline) != 3)
		return PGRAFT_STATE_FILE_NEWER;
	wal->epoch = epoch;
	wal->tag = tag;
	return PGRAFT_STATE_FILE_GOOD;
}

static uint32
checksum(const char *text, size_t length)
{
	pg_crc32c	crc;

	INIT_CRC32C(crc);
	COMP_CRC32C(crc, text, length);
	FIN_CRC32C(crc);
	return crc;
}
