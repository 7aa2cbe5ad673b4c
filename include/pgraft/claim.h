/*-------------------------------------------------------------------------
 *
 * claim.h
 *	  The file by which a data directory says that it belongs to a member in HA
 *	  mode: written by src/hooks/claim.c, read there and by pgraftctl.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CLAIM_H
#define PGRAFT_CLAIM_H

#define PGRAFT_CLAIM_FILE "backup_label"
#define PGRAFT_CLAIM_WORDS "NO BACKUP LABEL, BUT A CLAIM OF PGRAFT" /* it begins with these */
#define PGRAFT_COPY_LABEL "pgraftctl"	/* a true backup label of a copy that
										 * pgraftctl made */

/* Of which cluster's member the data is: written by src/worker/lost.c; see there. */
#define PGRAFT_MEMBER_FILE "pg_replslot/pgraft.member"

/* Its first line: is a member, or is about to become one ("pgraftctl join" writes that). */
#define PGRAFT_MEMBER_LINE "pgraft-member 1 node %d cluster %s\n"
#define PGRAFT_JOINS_LINE "pgraft-joins 1 node %d cluster %s\n"

/* Or is to make that cluster when it starts as its member ("pgraftctl adopt"). */
#define PGRAFT_FOUNDS_LINE "pgraft-founds 1 node %d cluster %s\n"

/* Or has run as a copy of that member's data (src/shared/copy.c). */
#define PGRAFT_COPY_LINE "pgraft-copy 1 node %d cluster %s\n"

/* Exists while the cluster has only the database that "init" created, and one member (src/worker/mistaken.c). */
#define PGRAFT_EMPTY_FILE "pg_replslot/pgraft.created"

/* It has this word once the leader of another cluster has claimed the member's place. */
#define PGRAFT_EMPTY_CLAIMED "claimed"

#endif							/* PGRAFT_CLAIM_H */
