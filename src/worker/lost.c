/*-------------------------------------------------------------------------
 *
 * lost.c
 *	  A consensus directory that is missing, although the data directory belongs to a
 *	  member: a volume that was not mounted, a container that kept PGDATA only.
 *
 * Such a server looks like a new one.  If it made a cluster, there would be two of one
 * name.  So each member leaves a line in its data directory,
 *
 *		pgraft-member 1 node <n> cluster <name>
 *		<the cluster's number, 16 digits>
 *		inode <n> at <the data directory>				from release 1.4 on
 *
 * A server that "pgraftctl join" prepares has such a file, too, with the word
 * "pgraft-joins".  Such a server has the cluster's data, and would follow anybody who
 * invites it first.
 *
 * With the word "pgraft-founds", "pgraftctl adopt" prepares a running database.  Its next start
 * makes the cluster, whoever starts it: no command has to come after that start.
 *
 * The file is in a directory that no copy includes: base backups, and pg_rewind, leave out
 * what is in pg_replslot, where PostgreSQL itself reads directories only.  A backup
 * belongs to nobody, and whoever restores one may make a cluster of it.
 *
 * The file is written durably once the log is open.  src/shared/copy.c reads and writes it.
 * Event loop only; the worker's working directory is the data directory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/lost.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/claim.h"
#include "pgraft/copy.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"

#include "internal.h"

void
pgraft_lost_record_member(PgraftNode *node)
{
	node->lost = false;
	node->lost_cluster = 0;
	pgraft_mark_data_as_member(node->identity.cluster_uid);
}

bool
pgraft_lost_is_founder(void)
{
	return pgraft_data_are_marked(PGRAFT_FOUNDS_LINE, NULL);
}

/* Says so if this server had a state once.  The member can still be invited. */
bool
pgraft_lost_find(PgraftNode *node)
{
	node->lost = pgraft_data_are_marked(PGRAFT_MEMBER_LINE, &node->lost_cluster) ||
		pgraft_data_have_damaged_mark();
	if (!node->lost)
	{
		if (!pgraft_data_are_marked(PGRAFT_JOINS_LINE, &node->lost_cluster))
			node->lost_cluster = 0;
		return false;
	}
	snprintf(node->failure, sizeof(node->failure),
			 "this server is member %d of cluster \"%s\", and its consensus directory \"%s\" is missing",
			 pgraft_node_id, pgraft_cluster_id, node->directory);
	ereport(LOG,
			(errcode(ERRCODE_UNDEFINED_FILE),
			 errmsg("%s", node->failure),
			 pgraft_ha_mode ?
			 errhint("Stop the server and restore the directory, for example by mounting its volume.  If the directory is lost, run \"pgraftctl remove %d\" on another member, and then \"pgraftctl join\" here.",
					 pgraft_node_id) :
			 errhint("Stop the server and restore the directory, for example by mounting its volume.  If the directory is lost, remove the member from the cluster and add it again.")));
	return true;
}
