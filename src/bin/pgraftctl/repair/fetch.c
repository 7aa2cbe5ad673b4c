/*-------------------------------------------------------------------------
 *
 * fetch.c
 *	  Reads single files of the primary through a database session.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/fetch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/file_perm.h"

#include "repair/repair.h"

#define CHUNK_SIZE (4 * 1024 * 1024)

PGresult *
ctl_read_chunk(PGconn *primary, const char *path, int64 offset, int64 length)
{
	const char *parameters[] = {path, psprintf(INT64_FORMAT, offset), psprintf(INT64_FORMAT, length)};
	PGresult   *result = PQsendQueryParams(primary, "SELECT pg_catalog.pg_read_binary_file($1, $2, $3, true)", 3, NULL,
										   parameters, NULL, NULL, 1) ?
		ctl_next_result(primary, CTL_COMMAND_SECONDS) : NULL;

	if (result != NULL)
		PQclear(ctl_next_result(primary, CTL_COMMAND_SECONDS));
	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		return result;
	PQclear(result);
	return NULL;
}

char *
ctl_fetch_file(PGconn *primary, const char *data, const char *path, int64 limit, off_t size)
{
	char	   *target = psprintf("%s/%s", data, path);
	int			fd = open(target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, pg_file_create_mode);
	int			length = CHUNK_SIZE;
	int64		offset = 0;
	bool		is_written = fd >= 0 && (size == 0 || (errno = posix_fallocate(fd, 0, size)) == 0);

	for (; is_written && length == CHUNK_SIZE; offset += length)
	{
		PGresult   *chunk = ctl_read_chunk(primary, path, offset, Min(limit - offset, CHUNK_SIZE));

		if (chunk == NULL || PQgetisnull(chunk, 0, 0))
		{
			close(fd);
			return psprintf("could not read file \"%s\" of the primary: %s", path,
							chunk == NULL ? ctl_reason(primary) : "it was removed");
		}
		length = PQgetlength(chunk, 0, 0);
		errno = ENOSPC;			/* for a short write */
		is_written = write(fd, PQgetvalue(chunk, 0, 0), length) == length;
		PQclear(chunk);
	}
	return (fd < 0 || close(fd) == 0) && is_written ? NULL : psprintf("could not write file \"%s\": %m", target);
}

bool
ctl_fetch_wal_file(PGconn *primary, const char *data, const char *path, int size)
{
	const char *failure = ctl_fetch_file(primary, data, path, size != 0 ? size : PG_INT32_MAX, size);
	const char *target = psprintf("%s/%s", data, path);

	if (failure != NULL)
		pg_log_info("%s", failure);
	else if (ctl_sync_tree(target))
		return true;
	(void) unlink(target);
	return false;
}
