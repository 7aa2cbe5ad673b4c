/*-------------------------------------------------------------------------
 *
 * upgrade_switch.h
 *	  The interface of upgrade_switch.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_SWITCH_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_SWITCH_H

/* How far it is: in the note beside the old data directory. */
typedef enum CtlUpgradeState
{
	CTL_UPGRADE_NONE = 0,		/* nothing but the note has changed */
	CTL_UPGRADE_BEGUN,			/* can be undone */
	CTL_UPGRADE_STARTED,		/* the new server was started, or is about to
								 * be */
	CTL_UPGRADE_DONE
} CtlUpgradeState;

typedef struct CtlUpgrade
{
	CtlUpgradeState state;
	bool		exists;			/* there is a note */
	bool		follows;		/* the server is a standby */
	bool		paused;			/* the cluster was paused by this command */
	char	   *directory;		/* the old data */
	char	   *new_directory;
	char	   *work;			/* beside it, until all is done */
	char	   *new_wal;		/* where its pg_wal leads; NULL = no link */
	char	   *bindir;			/* programs of the new PostgreSQL */
	char	   *old_bindir;
	char	   *old_major;
	char	   *major;
	char	   *mode;			/* link, clone or copy */
	char	   *user;			/* whom initdb made */
	char	   *old_unit;		/* of systemd; "" = none */
	char	   *unit;			/* the same for the new server */
	char	   *configuration;	/* directory outside the old data; "" = inside */
	char	   *new_configuration;
	char	   *consensus;
	char	   *new_consensus;	/* the same if "pgraft.data_dir" says so */
	char	   *sockets;		/* where pg_upgrade can have its own */
} CtlUpgrade;

extern bool ctl_read_upgrade(const char *data_directory, CtlUpgrade *upgrade);
extern bool ctl_note_upgrade(CtlUpgrade *upgrade, CtlUpgradeState state);
extern bool ctl_forget_upgrade(CtlUpgrade *upgrade);

/* A text with the new paths of what moves.  All other paths stay. */
extern char *ctl_at_new_place(const CtlUpgrade *upgrade, const char *text);

/* Those of the running server.  pg_upgrade starts the old one with others, which a restart would repeat. */
extern bool ctl_keep_start_options(const CtlUpgrade *upgrade);

/* timeline: of the new database, whose WAL becomes the cluster's; 0 = a standby's */
extern bool ctl_switch_databases(CtlUpgrade *upgrade, uint32 timeline);

/* Until the new server was started.  Can be repeated.  The old server is not started. */
extern bool ctl_switch_back(CtlUpgrade *upgrade);

/* When there is no way back any more. */
extern void ctl_forget_old_notes(const CtlUpgrade *upgrade);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_SWITCH_H */
