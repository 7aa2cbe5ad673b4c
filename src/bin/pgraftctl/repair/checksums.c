/*-------------------------------------------------------------------------
 *
 * checksums.c
 *	  Keeps a repair from combining pages without checksums with a control file that demands them.
 *
 * Members differ while pg_checksums is run on one after the other.  pg_rewind takes the source's control file
 * and keeps most pages.  A backup can also have its control file from one server and its pages from another.
 * The other combination is harmless, because a server without checksums ignores those of its pages.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/checksums.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <unistd.h>

#include "catalog/catversion.h"
#include "common/relpath.h"
#include "storage/bufpage.h"
#include "storage/checksum.h"

#include "repair/repair.h"

#define TABLESPACE_DEPTH 3		/* tablespace, version, database */

static char *query_setting(PGconn *connection);
static char *find_missing_checksum(const char *directory, int depth);
static bool lacks_checksum(const char *path);

bool
ctl_has_checksums(const char *directory)
{
	ControlFileData control;

	return ctl_read_control(directory, &control) == CTL_CONTROL_GOOD &&
		control.data_checksum_version == PG_DATA_CHECKSUM_VERSION;
}

/* A standby cluster's source has no open connection, and another source may have lost its own. */
bool
ctl_only_source_has_checksums(const char *data_directory, const CtlSource *source)
{
	const char *setting;

	if (ctl_has_checksums(data_directory))
		return false;
	setting = query_setting(source->connection);
	if (setting == NULL)
	{
		PGconn	   *connection = ctl_connect_sender(source->conninfo);

		setting = query_setting(connection);
		PQfinish(connection);
	}
	return setting != NULL && strcmp(setting, "on") == 0;
}

/* Returns the server's data_checksums, or NULL if it does not answer. */
static char *
query_setting(PGconn *connection)
{
	if (PQstatus(connection) != CONNECTION_OK)
		return NULL;
	return ctl_value(ctl_try_query(connection, "SHOW data_checksums", 0, NULL, CTL_SLOW_SECONDS));
}

bool
ctl_check_rewound_checksums(const char *directory, bool had_checksums)
{
	if (ctl_has_checksums(directory) == had_checksums)
		return true;
	if (had_checksums)
		pg_log_warning("the rewind has disabled data checksums on this server, because the primary has none");
	else
		pg_log_warning("the primary has data checksums, which the pages of this server lack");
	return had_checksums;
}

bool
ctl_check_backup_checksums(const char *directory)
{
	const char *file;

	if (!ctl_has_checksums(directory) ||
		((file = find_missing_checksum(psprintf("%s/global", directory), 0)) == NULL &&
		 (file = find_missing_checksum(psprintf("%s/base", directory), 1)) == NULL &&
		 (file = find_missing_checksum(ctl_paths(directory)->tablespaces, TABLESPACE_DEPTH)) == NULL))
		return true;
	pg_log_error("the --with command restored a database with data checksums, but \"%s\" has none", file);
	pg_log_error_hint("Take a new full backup, with all files from one server.");
	return false;
}

/* Returns a relation file `depth` levels below a directory whose first page has no checksum, or NULL. */
static char *
find_missing_checksum(const char *directory, int depth)
{
	char	  **names = ctl_list_directory(directory);
	char	   *found = NULL;

	for (char **name = names; *name != NULL && found == NULL; name++)
	{
		char	   *path = psprintf("%s/%s", directory, *name);
		bool		is_oid = (*name)[strspn(*name, "0123456789")] == '\0';

		if (depth > 0 && (is_oid || strcmp(*name, TABLESPACE_VERSION_DIRECTORY) == 0))
			found = find_missing_checksum(path, depth - 1);
		else if (is_oid && lacks_checksum(path))
			found = pg_strdup(path);
		pg_free(path);
	}
	ctl_free_list(names);
	return found;
}

/*
 * Returns whether the first page of a file was written without a checksum, which is never zero.  A wrong
 * checksum would prove nothing, because a backup may have torn pages.
 */
static bool
lacks_checksum(const char *path)
{
	int			fd = open(path, O_RDONLY | O_CLOEXEC);
	PageHeaderData header;
	bool		lacks;

	if (fd < 0)
		return false;
	lacks = read(fd, &header, sizeof(header)) == sizeof(header) && header.pd_upper != 0 &&
		header.pd_checksum == 0;
	close(fd);
	return lacks;
}
