/*-------------------------------------------------------------------------
 *
 * restored.h
 *	  What the server and pgraftctl agree on while restored or upgraded data becomes the cluster's.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_RESTORED_H
#define PGRAFT_RESTORED_H

/* In the data directory: what a standby needs to be converted in place (pgraftctl's upgrade/kit.c). */
#define PGRAFT_UPGRADE_KIT "pgsql_tmp.kit"

/* In the data directory: stands for recovery.signal while a restore ends (src/hooks/restore_end.c). */
#define PGRAFT_RESTORE_END_FILE "pgraft.restore_end"

/* How long a new primary holds its clients at most, for statistics and a standby. */
#define PGRAFT_UPGRADE_HOLD_SECONDS 15

/* The application_name of a superuser's session whose writes are part of the upgrade. */
#define PGRAFT_UPGRADE_SESSION "pgraftctl upgrade"

/* That of a superuser's session which may commit although a restore is ordered. */
#define PGRAFT_RESTORE_SESSION "pgraftctl restore"

#endif							/* PGRAFT_RESTORED_H */
