/*-------------------------------------------------------------------------
 *
 * dictionary_files.c
 *	  Finds and hashes the files of text search dictionaries.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/dictionary_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>

#include "common/hashfn.h"
#include "miscadmin.h"
#include "storage/fd.h"

#include "pgraft/dictionary_files.h"

const char *
pgraft_dictionary_directory(void)
{
	static char path[MAXPGPATH];

	if (path[0] == '\0')
	{
		get_share_path(my_exec_path, path);
		strlcat(path, "/tsearch_data", sizeof(path));
	}
	return path;
}

uint32
pgraft_hash_file(const char *path)
{
	struct stat status;
	FILE	   *file = stat(path, &status) == 0 && S_ISREG(status.st_mode) ?
		AllocateFile(path, PG_BINARY_R) : NULL;
	unsigned char part[8192];
	uint64		hash = 0;
	size_t		length;
	bool		has_failed;

	if (file == NULL)
		return 0;
	while ((length = fread(part, 1, sizeof(part), file)) > 0)
		hash = hash_bytes_extended(part, (int) length, hash);
	has_failed = ferror(file) != 0;
	FreeFile(file);
	return has_failed ? 0 : Max((uint32) hash, 1);
}
