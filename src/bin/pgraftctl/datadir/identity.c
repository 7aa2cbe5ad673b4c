/*-------------------------------------------------------------------------
 *
 * identity.c
 *	  Reads which member a server is, from the identity file in its consensus directory.
 *
 * "init" and "join" also need to know whether an earlier call finished (journal.c).  They may undo
 * an unfinished call, but never change a working member.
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

#include "datadir/datadir.h"
#include "datadir/journal.h"

bool
ctl_read_past(const char *data_directory, CtlPast *past)
{
	CtlJoinJournal journal;

	if (!ctl_read_identity(data_directory, past) || !ctl_read_join_journal(data_directory, &journal))
		return false;
	past->unfinished = journal.unfinished;
	past->keeps_data = journal.keeps_data;
	past->joins = journal.joins;
	return true;
}

bool
ctl_read_identity(const char *data_directory, CtlPast *past)
{
	PgraftIo	io;
	PgraftIdentity identity;
	PgraftError error;
	PgraftErrorCode code;

	memset(past, 0, sizeof(*past));
	memset(&error, 0, sizeof(error));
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
		return ctl_fail("%s", error.message);
	pg_log_info("moved the state of member %d of cluster \"%s\" to \"%s\"", past->node_id,
				past->cluster_id, aside);
	past->node_id = 0;
	return true;
}

bool
ctl_is_alone(const CtlPast *past)
{
	char	   *hosts = ctl_recorded_hosts(past->directory);

	return hosts != NULL ? strchr(hosts, ',') == NULL :
		!pgraft_member_file_exists(past->directory, PGRAFT_FILE_HOSTS);
}
