/*-------------------------------------------------------------------------
 *
 * identity.c
 *	  Reads what an earlier "pgraftctl init" or "join" left in and beside a data
 *	  directory.
 *
 * Both commands write to DIR.join before they change anything, and again when they have
 * finished.  So pgraftctl can tell an unfinished call from a working member.  It may
 * undo an unfinished call, but never changes a working member.  The note also says whether
 * the first of several unfinished calls found a database.  Nobody may copy over that one.
 *
 * The identity file in the consensus directory says which member a server is.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/identity.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/storage.h"

#include "cli/options.h"
#include "datadir/identity.h"
#include "datadir/member_note.h"
#include "datadir/wal_notes.h"
#include "util/files.h"
#include "util/trees.h"

#define UNFINISHED "\nunfinished\n"
#define KEEPS_DATA UNFINISHED "keeps the data\n"

static char *note_file(const char *data_directory);
static char *read_unfinished(const char *data_directory);
static bool found_database(const char *data_directory);

/* False after a message: the consensus directory cannot be read. */
bool
ctl_read_past(const char *data_directory, CtlPast *past)
{
	char	   *unfinished = read_unfinished(data_directory);
	PgraftIo	io;
	PgraftIdentity identity;
	PgraftError error;
	PgraftErrorCode code;

	memset(past, 0, sizeof(*past));
	memset(&error, 0, sizeof(error));
	past->unfinished = unfinished != NULL;
	past->keeps_data = past->unfinished && strstr(unfinished, KEEPS_DATA) != NULL;
	past->directory = ctl_consensus_directory(data_directory);
	pgraft_io_posix(&io);
	code = pgraft_storage_read_identity(&io, past->directory, &identity, &error);
	if (code == PGRAFT_ERR_NOT_FOUND)
		return true;
	if (code != PGRAFT_OK && code != PGRAFT_ERR_CLONE)
	{
		pg_log_error("%s", error.message);
		if (error.hint[0] != '\0')
			pg_log_error_hint("%s", error.hint);
		return false;
	}
	past->node_id = (int) identity.node_id;
	past->incarnation = identity.incarnation;
	past->member_uid = identity.member_uid;
	past->cluster_uid = psprintf("%016lx", (unsigned long) identity.cluster_uid);
	past->cluster_id = pg_strdup(identity.cluster_id);
	return true;
}

/* For `login` see ctl_note_member(). */
bool
ctl_note_progress(const CtlOptions *options, const char *name, const char *login, bool finished)
{
	const char *progress = finished ? "" :
		found_database(options->data_directory) ? KEEPS_DATA : UNFINISHED;

	return ctl_note_member(options, name, psprintf("%s%s", login, progress));
}

/* What a call has noted that did not come to its end; NULL = there is none. */
static char *
read_unfinished(const char *data_directory)
{
	char	   *path = note_file(data_directory);
	char	   *text = NULL;

	return access(path, F_OK) == 0 && ctl_read_file(path, &text) &&
		strstr(text, UNFINISHED) != NULL ? text : NULL;
}

/* Before the first change.  What is there after an unfinished call may be that call's own. */
static bool
found_database(const char *data_directory)
{
	char	   *unfinished = read_unfinished(data_directory);

	return unfinished != NULL ? strstr(unfinished, KEEPS_DATA) != NULL :
		access(psprintf("%s/global/pg_control", data_directory), F_OK) == 0;
}

/*
 * The state of a membership that has ended, or never began, is kept for people to read.
 * The server gives it such a name, too (src/worker/removed.c), and clears up.
 */
bool
ctl_set_aside(CtlPast *past)
{
	char		aside[MAXPGPATH];
	PgraftIo	io;
	PgraftError error;

	snprintf(aside, sizeof(aside), "%s.removed-%lu-%016lx", past->directory,
			 (unsigned long) past->incarnation, (unsigned long) past->member_uid);
	if (access(aside, F_OK) == 0)
		(void) ctl_remove_tree(aside);
	memset(&error, 0, sizeof(error));
	pgraft_io_posix(&io);
	if (pgraft_storage_set_aside(&io, past->directory, aside, sizeof(aside), &error) != PGRAFT_OK)
	{
		pg_log_error("%s", error.message);
		return false;
	}
	pg_log_info("moved the state of member %d of cluster \"%s\" to \"%s\"", past->node_id,
				past->cluster_id, aside);
	past->node_id = 0;
	return true;
}

static char *
note_file(const char *data_directory)
{
	return pgraft_own_path(data_directory, "join");
}

bool
ctl_is_alone(const CtlPast *past)
{
	char	   *path = psprintf("%s/hosts", past->directory);
	char	   *hosts;

	return access(path, F_OK) != 0 || (ctl_read_file(path, &hosts) && strchr(hosts, ',') == NULL);
}
