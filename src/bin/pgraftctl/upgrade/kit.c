/*-------------------------------------------------------------------------
 *
 * kit.c
 *	  Packs the kit on the upgraded primary, and unpacks it on a standby.
 *
 * pg_upgrade --link makes a database of new catalogs, and of links to the old files of tables and indexes.  A
 * standby has those files too, under the same names.  So the kit has the new files and a list of the links.
 *
 * FORMAT: the line HEADER_LINE, then a line "TYPE LEAST MOST PATH" for each entry:
 *
 *	d	a directory
 *	f	a file, whose MOST bytes follow
 *	l	a link to the old file, which must have from LEAST to MOST bytes
 *	o	the same, but the old file may be missing
 *	e	the end; MOST is the CRC of everything before this line
 *
 * A standby may lack the zero pages at the end of a relation, because extending one writes no WAL.  It may
 * also lack a free space map or a visibility map, or have one of another size.  It has no data of unlogged
 * relations.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/kit.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "catalog/catversion.h"
#include "common/file_perm.h"
#include "common/relpath.h"
#include "pgraft/restored.h"
#include "port/pg_crc32c.h"

#include "upgrade/upgrade.h"

#define HEADER_LINE "pgraft-kit 1 %llu %llu %u %24s\n"	/* the fields of CtlKit */
#define BUFFER_SIZE (64 * 1024)

typedef struct Stream
{
	const CtlUpgrade *upgrade;
	char	   *data;			/* the new database */
	FILE	   *file;
	pg_crc32c	crc;
} Stream;

static bool pack_tree(Stream *kit, const char *path);
static bool is_left_out(const Stream *kit, const char *directory, const char *name);
static bool pack_link(Stream *kit, const char *path, off_t size);
static off_t size_without_zeros(const char *path, off_t size);
static bool put_entry(Stream *kit, char type, long long least, long long most, const char *path);
static bool unpack_entries(Stream *kit);
static bool unpack_link(const Stream *kit, const char *path, bool is_optional, long long least,
						long long most);
static bool copy_bytes(Stream *kit, FILE *from, FILE *to, long long n);
static char *old_path(const CtlUpgrade *upgrade, const char *path);

/* ----------------------------------------------------------------
 * On the primary
 * ----------------------------------------------------------------
 */

bool
ctl_pack_kit(const CtlUpgrade *upgrade, const ControlFileData *old_control)
{
	Stream		kit = {.upgrade = upgrade, .data = psprintf("%s/data", upgrade->work)};
	char	   *path = psprintf("%s/" PGRAFT_UPGRADE_KIT, kit.data);
	char	   *wal_file = ctl_control_value(upgrade->bindir, kit.data, "Latest checkpoint's REDO WAL file:");
	char	  **names = ctl_list_directory(kit.data);
	bool		done;

	INIT_CRC32C(kit.crc);
	kit.file = fopen(path, "wb");
	done = wal_file != NULL && kit.file != NULL && fchmod(fileno(kit.file), pg_file_create_mode) == 0 &&
		fprintf(kit.file, HEADER_LINE, (unsigned long long) old_control->system_identifier,
				(unsigned long long) old_control->checkPoint, old_control->data_checksum_version,
				wal_file) > 0;

	/*
	 * the other files at the top are the configuration, which each member has
	 * of its own
	 */
	for (char **name = names; *name != NULL && done; name++)
		if (strcmp(*name, "base") == 0 || strcmp(*name, "global") == 0 ||
			(strncmp(*name, "pg_", 3) == 0 && strchr(*name, '.') == NULL))
			done = pack_tree(&kit, *name);
	done = done && put_entry(&kit, 'e', 0, kit.crc, ".");
	if ((kit.file == NULL || fclose(kit.file) == 0) && done)
		return true;
	pg_log_warning("could not write file \"%s\": %m", path);
	(void) unlink(path);
	return false;
}

/* Adds a file or a directory of the new database to the kit.  Returns false with errno. */
static bool
pack_tree(Stream *kit, const char *path)
{
	char	   *full = psprintf("%s/%s", kit->data, path);
	struct stat status;
	struct stat old;
	char	  **names;
	FILE	   *file;
	bool		done;

	if (stat(full, &status) != 0)
		return false;
	if (S_ISDIR(status.st_mode))
	{
		names = ctl_list_directory(full);
		done = put_entry(kit, 'd', 0, 0, path);
		for (char **name = names; *name != NULL && done; name++)
			done = is_left_out(kit, path, *name) || pack_tree(kit, psprintf("%s/%s", path, *name));
		ctl_free_list(names);
		return done;
	}
	if (status.st_nlink > 1 && stat(old_path(kit->upgrade, path), &old) == 0 &&
		old.st_dev == status.st_dev && old.st_ino == status.st_ino)
		return pack_link(kit, path, status.st_size);
	if ((file = fopen(full, "rb")) == NULL)
		return false;
	done = put_entry(kit, 'f', 0, status.st_size, path) && copy_bytes(kit, file, kit->file, status.st_size);
	fclose(file);
	return done;
}

/* Returns whether a base backup would leave out this entry of a directory.  The WAL is fetched later. */
static bool
is_left_out(const Stream *kit, const char *directory, const char *name)
{
	const char *slash = strchr(directory, '/');

	if (strcmp(directory, "pg_wal") == 0)
		return strcmp(name, "archive_status") != 0 && strcmp(name, "summaries") != 0;

	/* a tablespace has a directory for each version */
	if (strncmp(directory, "pg_tblspc/", 10) == 0 && strchr(slash + 1, '/') == NULL)
		return strncmp(name, psprintf("PG_%s_", kit->upgrade->major), strlen(kit->upgrade->major) + 4) != 0;
	return strncmp(directory, "pg_wal/", 7) == 0 || strcmp(directory, "pg_replslot") == 0 ||
		strcmp(name, "pg_internal.init") == 0 || strncmp(name, "pgsql_tmp", 9) == 0;
}

/* Adds the entry for a linked file, whose name is NUMBER[_FORK][.SEGMENT]. */
static bool
pack_link(Stream *kit, const char *path, off_t size)
{
	const char *name = last_dir_separator(path) + 1;
	const char *suffix = name + strspn(name, "0123456789");
	off_t		least;

	if (ctl_exists(kit->data, psprintf("%.*s_init", (int) (suffix - path), path)) && strcmp(suffix, "_init") != 0)
		return true;
	if (strncmp(suffix, "_fsm", 4) == 0 || strncmp(suffix, "_vm", 3) == 0)
		return put_entry(kit, 'o', 0, PG_INT64_MAX, path);
	least = size_without_zeros(psprintf("%s/%s", kit->data, path), size);
	return put_entry(kit, least == 0 && suffix[0] == '.' ? 'o' : 'l', least, size, path);
}

/* Returns the size of a file without the zero pages at its end.  What cannot be read counts as data. */
static off_t
size_without_zeros(const char *path, off_t size)
{
	static const PGAlignedBlock zeros;
	PGAlignedBlock page;
	int			fd = size > 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;

	while (fd >= 0 && size >= BLCKSZ && pread(fd, page.data, BLCKSZ, size - BLCKSZ) == BLCKSZ &&
		   memcmp(page.data, zeros.data, BLCKSZ) == 0)
		size -= BLCKSZ;
	if (fd >= 0)
		close(fd);
	return size;
}

/* Writes the line of an entry.  Returns false with errno. */
static bool
put_entry(Stream *kit, char type, long long least, long long most, const char *path)
{
	char		line[MAXPGPATH + 64];

	snprintf(line, sizeof(line), "%c %lld %lld %s\n", type, least, most, path);
	COMP_CRC32C(kit->crc, line, strlen(line));
	return fputs(line, kit->file) >= 0;
}

/* ----------------------------------------------------------------
 * On a standby
 * ----------------------------------------------------------------
 */

bool
ctl_parse_kit(const char *beginning, CtlKit *kit)
{
	return sscanf(beginning, HEADER_LINE, &kit->old_identifier, &kit->old_end, &kit->checksum_version,
				  kit->wal_file) == 4 &&
		strspn(kit->wal_file, "0123456789ABCDEF") == sizeof(kit->wal_file) - 1;
}

bool
ctl_unpack_kit(const CtlUpgrade *upgrade)
{
	Stream		kit = {.upgrade = upgrade, .data = psprintf("%s/data", upgrade->work)};
	char		header[128];
	bool		done;

	INIT_CRC32C(kit.crc);
	kit.file = fopen(psprintf("%s/" PGRAFT_UPGRADE_KIT, kit.data), "rb");
	if (kit.file == NULL)
		return ctl_cannot_convert("could not open the new catalog files: %m");
	done = fgets(header, sizeof(header), kit.file) != NULL && unpack_entries(&kit);
	fclose(kit.file);
	return done;
}

/* Creates all entries in the new database.  Returns false after a message. */
static bool
unpack_entries(Stream *kit)
{
	char		line[MAXPGPATH + 64];
	char		type;
	long long	least;
	long long	most;
	int			offset;

	while (fgets(line, sizeof(line), kit->file) != NULL && sscanf(line, "%c %lld %lld %n", &type, &least, &most, &offset) == 3)
	{
		char	   *path = pnstrdup(line + offset, strcspn(line + offset, "\n"));
		char	   *full = psprintf("%s/%s", kit->data, path);
		FILE	   *file;
		bool		done = true;

		if (type == 'e' && most == (long long) kit->crc)
			return true;
		COMP_CRC32C(kit->crc, line, strlen(line));
		canonicalize_path(path);
		if (!path_is_relative_and_below_cwd(path) || strchr("dflo", type) == NULL)
			break;
		if (type == 'd')
			done = mkdir(full, pg_dir_create_mode) == 0 || errno == EEXIST;
		else if (type == 'f')
		{
			/* an existing file could be a link to the old data */
			done = (file = fopen(full, "wbx")) != NULL && fchmod(fileno(file), pg_file_create_mode) == 0 &&
				copy_bytes(kit, kit->file, file, most);
			done = (file == NULL || fclose(file) == 0) && done;
		}
		else if (!unpack_link(kit, path, type == 'o', least, most))
			return false;
		if (!done && !feof(kit->file))
			return ctl_cannot_convert("could not create \"%s\": %m", full);
	}
	return ctl_cannot_convert("the new catalog files are damaged");
}

/* Links an old file into the new database, if it has a plausible size.  Returns false after a message. */
static bool
unpack_link(const Stream *kit, const char *path, bool is_optional, long long least, long long most)
{
	char	   *old = old_path(kit->upgrade, path);
	struct stat status;

	if (stat(old, &status) != 0)
		return (is_optional && errno == ENOENT) || ctl_cannot_convert("could not open file \"%s\": %m", old);
	if (status.st_size < least || status.st_size > most || status.st_size % BLCKSZ != 0)
		return ctl_cannot_convert("file \"%s\" has %lld bytes, and %lld on the primary", old, (long long) status.st_size, most);
	return link(old, psprintf("%s/%s", kit->data, path)) == 0 || ctl_cannot_convert("could not link file \"%s\": %m", old);
}

/* Copies n bytes, and adds them to the CRC.  Returns false with errno, or at the end of the input. */
static bool
copy_bytes(Stream *kit, FILE *from, FILE *to, long long n)
{
	static char buffer[BUFFER_SIZE];

	while (n > 0)
	{
		size_t		part = (size_t) Min(n, BUFFER_SIZE);

		if (fread(buffer, 1, part, from) != part || fwrite(buffer, 1, part, to) != part)
			return false;
		COMP_CRC32C(kit->crc, buffer, part);
		n -= (long long) part;
	}
	return true;
}

/* Returns where the old database has a file of the new one.  pg_upgrade keeps all numbers in the path. */
static char *
old_path(const CtlUpgrade *upgrade, const char *path)
{
	const char *version = strncmp(path, "pg_tblspc/", 10) == 0 ? strchr(path + 10, '/') : NULL;
	const char *rest = version != NULL ? strchr(version + 1, '/') : NULL;

	return rest == NULL ? psprintf("%s/%s", upgrade->directory, path) :
		psprintf("%s/%.*s/" TABLESPACE_VERSION_DIRECTORY "%s", upgrade->directory, (int) (version - path), path, rest);
}
