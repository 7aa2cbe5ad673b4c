/*-------------------------------------------------------------------------
 *
 * archive_gate.c
 *	  Only the cluster's primary archives.
 *
 * PostgreSQL asks the archive which timelines there are before it gives a new one its
 * number.  pgraft cannot wait for an archive there (replay.c).  So two timelines can get one
 * number: that of the next promotion, and that of a server that somebody promoted by hand,
 * or whose promotion nobody heard of.  If the archive had the wrong one, no file of the true
 * one could be archived, and standbys would read the wrong history.
 *
 * archive_command is kept in a shell that first waits a moment for the file
 * "pgraft.archives" in the data directory, and fails without it; PostgreSQL tries
 * again.  The file is there from when the cluster has this server for its primary, and
 * enough standbys are on its timeline for the next primary to know of it, until the next
 * start.  What a server archives when it is shut down as the primary is part of
 * the cluster's history.  Everybody who looks at the setting sees what the administrator
 * wrote.
 *
 * The same shell knows which files the archive may have already (archive_doubts.c).  It
 * forgets one that the archive accepts, and lets one that is refused pass for archived.  A
 * command that a signal ended, or that is not there, refuses nothing.
 *
 * PostgreSQL 15 has room for 1024 bytes: a command that is almost as long stays as it is.
 *
 * With archive_mode = always each server archives to a place of its own, and nothing is
 * done here.  Nothing is done with archive_library either.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/archive_gate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "postmaster/pgarch.h"
#include "utils/guc.h"
#include "utils/guc_tables.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"

#define GATE_FILE "pgraft.archives"
#define COMMAND_BEGIN \
	": pgraft; d=" PGRAFT_DOUBTS "/%f; n=0; until [ -e " GATE_FILE " ]; do [ $((n+=1)) -le 10 ] || exit 1; sleep 0.1; done; (\n"
#define COMMAND_END \
	"\n) && { [ ! -e \"$d\" ] || rm \"$d\"; } || { s=$?; [ $s -lt 126 ] && [ -e \"$d\" ] || exit $s; }"

static bool wrap_command(char **newval, void **extra, GucSource source);
static const char *show_command(void);

static GucStringCheckHook next_check = NULL;
static GucShowHook next_show = NULL;

void
pgraft_ha_install_archive_gate(void)
{
	struct config_generic *setting = pgraft_find_setting("archive_command");
	struct config_string *command = pgraft_string_part(setting);

	if (XLogArchivingAlways())
		return;
	next_check = command->check_hook;
	next_show = command->show_hook;
	command->check_hook = wrap_command;
	command->show_hook = show_command;

	/* no check hook has seen the present value yet */
	if (XLogArchiveCommand != NULL && XLogArchiveCommand[0] != '\0')
		SetConfigOption("archive_command", pstrdup(XLogArchiveCommand), PGC_POSTMASTER,
						setting->source);
}

static bool
wrap_command(char **newval, void **extra, GucSource source)
{
	if (next_check != NULL && !next_check(newval, extra, source))
		return false;
	if (*newval != NULL &&
		strlen(*newval) + strlen(COMMAND_BEGIN) + strlen(COMMAND_END) + 3 * MAXFNAMELEN >
		PGRAFT_ARCHIVE_COMMAND_SIZE)
		return true;
	return pgraft_ha_wrap_command(newval, COMMAND_BEGIN, COMMAND_END);
}

static const char *
show_command(void)
{
	const char *command = next_show != NULL ? next_show() : XLogArchiveCommand;

	return pgraft_ha_unwrap_command(command, COMMAND_BEGIN, COMMAND_END);
}

bool
pgraft_ha_archive_is_wrapped(void)
{
	return XLogArchiveLibrary[0] == '\0' &&
		strncmp(XLogArchiveCommand, COMMAND_BEGIN, strlen(COMMAND_BEGIN)) == 0;
}

/* In the postmaster, before anything is archived. */
void
pgraft_ha_close_own_archive(void)
{
	if (unlink(GATE_FILE) != 0 && errno != ENOENT)
		ereport(FATAL,
				(errcode_for_file_access(),
				 errmsg("could not remove file \"%s\": %m", GATE_FILE)));
}

/* On the cluster's primary, each turn. */
void
pgraft_ha_open_own_archive(void)
{
	static bool open = false;

	if (open || !XLogArchivingActive())
		return;
	pgraft_ha_create_file(GATE_FILE, "");
	open = true;
	PgArchWakeup();
}
