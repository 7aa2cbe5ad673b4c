/*-------------------------------------------------------------------------
 *
 * tablespaces.c
 *	  Keeps a standby running when it cannot use the directory of a new tablespace.
 *
 * CREATE TABLESPACE names a directory, which an administrator has created on the primary.
 * A standby on which it is missing, or belongs to another user, would end when it replays
 * the command, and again at each start.  That would happen to all standbys at the same
 * moment, and the primary would be left without a majority.
 *
 * So the startup process creates the directory first.  If it may not, the standby keeps the
 * tablespace in its own data directory, and pgraft_health shows a warning (problems.c).
 * Such a tablespace stays there when the command is replayed again.
 *
 * A scratch server keeps each new tablespace there, because its location may be in use by a member.
 *
 * Runs in the startup process, and "pgraft ha" counts such tablespaces.  What survives a crash: the directory or the link, which the
 * next start finds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/tablespaces.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include "access/rmgr.h"
#include "access/xlog_internal.h"
#include "access/xlogreader.h"
#include "commands/tablespace.h"
#include "common/file_perm.h"
#include "miscadmin.h"
#include "storage/fd.h"

#include "pgraft/copy.h"
#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"

/*
 * The name counts as the member's own (keep.c of pgraftctl), so a new copy of the
 * primary's data leaves the directory alone.
 */
#define KEPT_SPACES "kept_tablespaces"

static void replay(XLogReaderState *record);
static bool prepare_location(const char *location, const char *link);
static bool is_kept(const char *link);

static void (*next_redo) (XLogReaderState *record) = NULL;
static bool is_scratch = false;

void
pgraft_isolate_scratch_tablespaces(void)
{
	is_scratch = access(psprintf("%s/" PGRAFT_SCRATCH_FILE, DataDir), F_OK) == 0;
	if (is_scratch)
		pgraft_ha_install_tablespaces();
}

void
pgraft_ha_install_tablespaces(void)
{
	if (next_redo != NULL)
		return;
	next_redo = RmgrTable[RM_TBLSPC_ID].rm_redo;
	RmgrTable[RM_TBLSPC_ID].rm_redo = replay;
}

/*
 * Replays a tablespace record.  If the location of a new tablespace is unusable, PostgreSQL
 * gets a record with a directory below the data directory instead.
 */
static void
replay(XLogReaderState *record)
{
	char	   *data = XLogRecGetData(record);
	xl_tblspc_create_rec *tablespace = (xl_tblspc_create_rec *) data;
	char	   *link;

	if ((XLogRecGetInfo(record) & ~XLR_INFO_MASK) != XLOG_TBLSPC_CREATE ||
		tablespace->ts_path[0] == '\0')
	{
		next_redo(record);
		return;
	}
	link = psprintf("pg_tblspc/%u", tablespace->ts_id);
	if (is_scratch || !prepare_location(tablespace->ts_path, link))
	{
		char	   *own = psprintf("%s/" KEPT_SPACES "/%u", DataDir, tablespace->ts_id);
		xl_tblspc_create_rec *changed = palloc(offsetof(xl_tblspc_create_rec, ts_path) +
											   strlen(own) + 1);

		(void) MakePGDirectory(KEPT_SPACES);
		(void) MakePGDirectory(own);
		changed->ts_id = tablespace->ts_id;
		memcpy(changed->ts_path, own, strlen(own) + 1);
		record->record->main_data = (char *) changed;
		pfree(own);
	}
	next_redo(record);
	if (XLogRecGetData(record) != data)
		pfree(XLogRecGetData(record));
	record->record->main_data = data;
	pfree(link);
}

/*
 * Creates the tablespace's directory if necessary.  Returns false if the tablespace is, or
 * has to be, in the data directory.
 */
static bool
prepare_location(const char *location, const char *link)
{
	char	   *copy = pstrdup(location);
	struct stat status;

	/* an unmounted disk must not be taken for a missing directory */
	if (lstat(link, &status) == 0)
		return !is_kept(link);
	if (chmod(location, pg_dir_create_mode) == 0)
		return true;
	if (errno == ENOENT && pg_mkdir_p(copy, pg_dir_create_mode) == 0)
	{
		ereport(LOG,
				(errmsg("pgraft created the directory \"%s\" for a new tablespace", location)));
		return true;
	}
	ereport(LOG,
			(errcode_for_file_access(),
			 errmsg("could not use directory \"%s\" for a new tablespace: %m", location),
			 errdetail("This server keeps the tablespace in its data directory, below \"%s\".",
					   KEPT_SPACES),
			 errhint("To move it, create the directory for the server's user and stop the server.  Then run: cd %s && mv " KEPT_SPACES "/%s/* '%s' && ln -sfn '%s' %s",
					 pgraft_ha_data_argument(), strrchr(link, '/') + 1, location, location, link)));
	return false;
}

/* Returns whether a tablespace's link points below KEPT_SPACES. */
static bool
is_kept(const char *link)
{
	char		target[MAXPGPATH];
	ssize_t		length = readlink(link, target, sizeof(target) - 1);

	if (length < 0)
		return false;
	target[length] = '\0';
	return strstr(target, "/" KEPT_SPACES "/") != NULL;
}

int
pgraft_ha_count_kept_tablespaces(void)
{
	DIR		   *directory = AllocateDir("pg_tblspc");
	struct dirent *entry;
	int			n = 0;

	while ((entry = ReadDirExtended(directory, "pg_tblspc", LOG)) != NULL)
	{
		char		link[MAXPGPATH];

		snprintf(link, sizeof(link), "pg_tblspc/%s", entry->d_name);
		n += is_kept(link);
	}
	FreeDir(directory);
	return n;
}
