/*-------------------------------------------------------------------------
 *
 * upgrade.h
 *	  What the files of "pgraftctl upgrade" share.
 *
 *		cmd_upgrade.c		the command: decides what is to be done, on the primary and on a standby
 *		upgrade_plan.c		looks: what stands in the way, what will happen
 *		upgrade_new.c		the new database beside the old one, and pg_upgrade
 *		upgrade_trial.c		restores the schema in a scratch server, before anything is stopped
 *		upgrade_private.c	a server that only this command can reach
 *		upgrade_replication.c	subscriptions, origins and slots, which pg_upgrade leaves behind
 *		upgrade_refresh.c	extensions and statistics of the new primary
 *		upgrade_settings.c	the member's own files, as the new database needs them
 *		upgrade_switch.c	the note of an upgrade, the switch to the new database, and the way back
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UPGRADE_H
#define PGRAFTCTL_UPGRADE_H

#include "adopt.h"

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

/* ---- upgrade_plan.c ---- */
/* Programs, versions and places; fills in the fields above.  False after a message. */
extern bool ctl_plan_places(const CtlOptions *options, CtlUpgrade *upgrade);

/* The same for what only the primary can say.  Prints the plan. */
extern bool ctl_plan_upgrade(CtlUpgrade *upgrade, PGconn *connection);

/* ---- upgrade_new.c ---- */
extern char *ctl_program_of(const char *bindir, const char *name);

/* Makes the work directory anew.  False after a message. */
extern bool ctl_make_work(const CtlUpgrade *upgrade);

/* Removes it, unless somebody else has made it.  False if something of ours is left. */
extern bool ctl_remove_work(const CtlUpgrade *upgrade);

/* For a standby: leaves of the new database only what says where a copy belongs. */
extern bool ctl_empty_new_database(const CtlUpgrade *upgrade);

/* An empty database like that of the connection.  False after a message. */
extern bool ctl_make_new_database(const CtlUpgrade *upgrade, PGconn *connection);

/* The same as only the new programs can say it: libraries, the extension. */
extern bool ctl_check_new_programs(const CtlUpgrade *upgrade);
extern bool ctl_new_server_can_start(const CtlUpgrade *upgrade);
extern bool ctl_run_pg_upgrade(const CtlUpgrade *upgrade, bool check);

/* Before pg_upgrade: no WAL file of the new database gets a name that the old one used. */
extern bool ctl_begin_new_timeline(const CtlUpgrade *upgrade, uint32 *timeline);

/* ---- upgrade_private.c ---- */
typedef struct CtlPrivateServer
{
	pid_t		postmaster;
	char	   *place;			/* connection string */
	bool		durable;		/* false = its data is thrown away */
} CtlPrivateServer;

/* directory: of the configuration.  False after a message. */
extern bool ctl_start_private(const CtlUpgrade *upgrade, const char *bindir, const char *directory,
							  bool durable, int seconds, CtlPrivateServer *server);

/* False if it did not end well. */
extern bool ctl_stop_private(const CtlPrivateServer *server);

/* A connection string with one more option. */
extern char *ctl_with_option(const char *place, const char *name, const char *value);

/* ---- upgrade_replication.c ---- */
typedef struct CtlReplication CtlReplication;

/* Prints what becomes of the running primary's.  False after a message. */
extern bool ctl_plan_replication(const char *place, PGconn *connection);
extern void ctl_plan_standby_slots(PGconn *connection);

/* Gives the new server room for the replication origins.  After ctl_carry_settings(). */
extern bool ctl_carry_origin_limit(const CtlUpgrade *upgrade, PGconn *connection);

/* Before and after pg_upgrade, with both servers stopped.  False after a message. */
extern bool ctl_read_replication(const CtlUpgrade *upgrade, int seconds, CtlReplication **state);
extern bool ctl_write_replication(const CtlUpgrade *upgrade, int seconds, const CtlReplication *state);

/* ---- upgrade_refresh.c ---- */
/* False after a message about each one that failed. */
extern bool ctl_update_extensions(const CtlUpgrade *upgrade);

/* Whether the new pg_upgrade brings the planner's statistics along. */
extern bool ctl_keeps_statistics(const CtlUpgrade *upgrade);
extern void ctl_analyze(const CtlUpgrade *upgrade);

/* ---- upgrade_trial.c ---- */
/* Needs the empty new database.  False after a message. */
extern bool ctl_try_schema(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection);

/* ---- upgrade_settings.c ---- */
/* Copies the member's own files into the work directory.  Prints what is left out. */
extern bool ctl_carry_settings(const CtlUpgrade *upgrade);

/* Appends a line to the copy of postgresql.conf. */
extern bool ctl_add_setting(const CtlUpgrade *upgrade, const char *line);

/* The text of a configuration file, with the paths and names of the new server. */
extern char *ctl_adapt_settings(const CtlUpgrade *upgrade, const char *text);

/* From there to where the new server has them. */
extern bool ctl_lay_settings(const CtlUpgrade *upgrade, const char *data_directory);

/* ---- upgrade_switch.c ---- */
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

#endif							/* PGRAFTCTL_UPGRADE_H */
