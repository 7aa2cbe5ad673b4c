/*-------------------------------------------------------------------------
 *
 * identity.c
 *	  Reads which member a server is, from the identity file in its consensus directory.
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

bool
ctl_read_identity(const char *data_directory, CtlIdentity *identity)
{
	return ctl_read_identity_in(ctl_consensus_directory(data_directory), identity, NULL);
}

bool
ctl_read_identity_in(const char *consensus_directory, CtlIdentity *identity, CtlFileError *error)
{
	PgraftIo	io;
	PgraftIdentity stored;
	PgraftError cause = {0};
	PgraftErrorCode code;

	*identity = (CtlIdentity) {.directory = pg_strdup(consensus_directory)};
	pgraft_io_posix(&io);
	code = pgraft_storage_read_identity(&io, consensus_directory, &stored, &cause);
	if (code == PGRAFT_ERR_NOT_FOUND)
		return true;
	if (code != PGRAFT_OK && code != PGRAFT_ERR_CLONE)
		return ctl_file_error(error, pg_strdup(cause.message),
							  cause.hint[0] != '\0' ? pg_strdup(cause.hint) : NULL);
	identity->node_id = (int) stored.node_id;
	identity->incarnation = stored.incarnation;
	identity->member_uid = stored.member_uid;
	identity->cluster_uid = psprintf("%016lx", (unsigned long) stored.cluster_uid);
	identity->cluster_id = pg_strdup(stored.cluster_id);
	return true;
}

bool
ctl_is_witness(const char *data_directory)
{
	return pgraft_member_file_exists(ctl_consensus_directory(data_directory), PGRAFT_FILE_WITNESS);
}

/*
 * The state of a membership that has ended, or never began, is kept for people to read.
 * The server gives it such a name, too (src/worker/removed.c), and clears up.
 */
bool
ctl_set_aside(CtlIdentity *identity)
{
	char		aside[MAXPGPATH];
	PgraftIo	io;
	PgraftError error;

	snprintf(aside, sizeof(aside), "%s.removed-%lu-%016lx", identity->directory,
			 (unsigned long) identity->incarnation, (unsigned long) identity->member_uid);
	if (access(aside, F_OK) == 0)
		(void) ctl_remove_tree(aside);
	memset(&error, 0, sizeof(error));
	pgraft_io_posix(&io);
	if (pgraft_storage_set_aside(&io, identity->directory, aside, sizeof(aside), &error) != PGRAFT_OK)
		return ctl_fail("%s", error.message);
	pg_log_info("moved the state of member %d of cluster \"%s\" to \"%s\"", identity->node_id,
				identity->cluster_id, aside);
	identity->node_id = 0;
	return true;
}

bool
ctl_is_alone(const CtlIdentity *identity)
{
	char	   *hosts = ctl_recorded_hosts(identity->directory);

	return hosts != NULL ? strchr(hosts, ',') == NULL :
		!pgraft_member_file_exists(identity->directory, PGRAFT_FILE_HOSTS);
}
