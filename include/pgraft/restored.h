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
#define PGRAFT_RESTORED_UPGRADE "upgrade"

#endif							/* PGRAFT_RESTORED_H */
