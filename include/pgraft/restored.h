/*-------------------------------------------------------------------------
 *
 * restored.h
 *	  The file by which pgraftctl notifies a member that its restored or upgraded data is to
 *	  become the cluster's: see src/ha/restored.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_RESTORED_H
#define PGRAFT_RESTORED_H

#define PGRAFT_RESTORED "restored"	/* in the consensus directory */
#define PGRAFT_RESTORED_BEGIN "pgraft-restored 1 "
#define PGRAFT_RESTORED_LINE PGRAFT_RESTORED_BEGIN "%s timeline %u\n"
#define PGRAFT_RESTORED_ALWAYS "always"
#define PGRAFT_RESTORED_ALONE "alone"
#define PGRAFT_RESTORED_CHECK "check"
#define PGRAFT_RESTORED_UPGRADE "upgrade"
#define PGRAFT_RESTORED_BACK "back"
#define PGRAFT_RESTORED_DISCARD "discard"

/* The second line of an upgrade's request: the end of the old WAL, and whether standbys are prepared. */
#define PGRAFT_UPGRADED_LINE "lsn %llu standbys %d\n"

/* The last line: the member whose old data is kept, or 0.  Release 1.3 has none. */
#define PGRAFT_KEPT_LINE "kept %u\n"

/* In the data directory: what a standby needs to be converted in place (pgraftctl's upgrade/kit.c). */
#define PGRAFT_UPGRADE_KIT "pgsql_tmp.kit"

/* How long a new primary holds its clients at most, for statistics and a standby. */
#define PGRAFT_UPGRADE_HOLD_SECONDS 15

/* The application_name of a superuser's session whose writes are part of the upgrade. */
#define PGRAFT_UPGRADE_SESSION "pgraftctl upgrade"

#endif							/* PGRAFT_RESTORED_H */
