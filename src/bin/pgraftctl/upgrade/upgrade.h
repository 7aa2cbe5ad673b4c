/*-------------------------------------------------------------------------
 *
 * upgrade.h
 *	  The upgrade to a new major version of PostgreSQL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UPGRADE_H
#define PGRAFTCTL_UPGRADE_H

#include "cli/command.h"
#include "cli/options.h"
#include "datadir/journal.h"
#include "util/spawn.h"

extern const CtlCommand ctl_cmd_upgrade;

/* ---- upgrade.c ---- */

/*
 * Before a supervisor starts the server.  Waits for an upgrade that is under way.  Does not
 * return if the server is in a new data directory: then the supervisor there takes over.
 * Returns false if the end is requested while the server belongs to an upgrade, and after an error
 * message if the journal cannot be read.
 */
extern bool ctl_await_upgrade(const CtlOptions *options);

/* ---- plan.c ---- */

/* Programs, versions and places; fills in the fields above.  False after a message. */
extern bool ctl_plan_places(const CtlOptions *options, CtlUpgrade *upgrade);

/* The same for what only the primary can say.  Prints the plan. */
extern bool ctl_plan_upgrade(CtlUpgrade *upgrade, PGconn *connection);

/* For a standby.  Returns false after an error message if a copy of the primary would not fit. */
extern bool ctl_check_space_for_copy(const CtlUpgrade *upgrade);

/* ---- new_database.c ---- */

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

/* ---- private_server.c ---- */

typedef struct CtlPrivateServer
{
	CtlChild	postmaster;
	char	   *place;			/* connection string */
	bool		durable;		/* false = its data is thrown away */
} CtlPrivateServer;

/* directory: of the configuration.  False after a message. */
extern bool ctl_start_private(const CtlUpgrade *upgrade, const char *bindir, const char *directory,
							  bool durable, int seconds, CtlPrivateServer *server);

/* False if it did not end well. */
extern bool ctl_stop_private(CtlPrivateServer *server);

/* ---- settings.c ---- */

/* The endings of the password files beside a data directory, which move with it. */
extern const char *const ctl_password_files[2];

/* Returns the text with the new paths of what moves.  All other paths stay. */
extern char *ctl_at_new_place(const CtlUpgrade *upgrade, const char *text);

/* Copies the member's own files into the work directory.  Prints what is left out. */
extern bool ctl_carry_settings(const CtlUpgrade *upgrade);

/* Appends a line to the copy of postgresql.conf. */
extern bool ctl_add_setting(const CtlUpgrade *upgrade, const char *line);

/* The text of a configuration file, with the paths and names of the new server. */
extern char *ctl_adapt_settings(const CtlUpgrade *upgrade, const char *text);

/* From there to where the new server has them. */
extern bool ctl_lay_settings(const CtlUpgrade *upgrade, const char *data_directory);

/* ---- switch.c ---- */

/*
 * Saves the running server's start options, which pg_upgrade would replace.  Returns false after
 * an error message.
 */
extern bool ctl_keep_start_options(const CtlUpgrade *upgrade);

/*
 * Moves the member to the new database.  timeline is that of the new database, whose WAL becomes the
 * cluster's, or 0 on a standby.  Returns false after an error message.
 */
extern bool ctl_switch_databases(CtlUpgrade *upgrade, uint32 timeline);

/* Undoes that, until the new server was started.  It can be repeated, and does not start the old server. */
extern bool ctl_switch_back(CtlUpgrade *upgrade);

/* Removes what only a rollback needs. */
extern void ctl_forget_old_notes(const CtlUpgrade *upgrade);

/* ---- dry_run.c ---- */

/* Needs the empty new database.  False after a message. */
extern bool ctl_try_schema(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection);

/* ---- replication.c ---- */

typedef struct CtlReplication CtlReplication;

/* Prints what becomes of the running primary's.  False after a message. */
extern bool ctl_plan_replication(const char *place, PGconn *connection);
extern void ctl_plan_standby_slots(PGconn *connection);

/* Gives the new server room for the replication origins.  After ctl_carry_settings(). */
extern bool ctl_carry_origin_limit(const CtlUpgrade *upgrade, PGconn *connection);

/* Before and after pg_upgrade, with both servers stopped.  False after a message. */
extern bool ctl_read_replication(const CtlUpgrade *upgrade, int seconds, CtlReplication **state);
extern bool ctl_write_replication(const CtlUpgrade *upgrade, int seconds, const CtlReplication *state);

/* ---- refresh.c ---- */

/* False after a message about each one that failed. */
extern bool ctl_update_extensions(const CtlUpgrade *upgrade);

/* Whether the new pg_upgrade brings the planner's statistics along. */
extern bool ctl_keeps_statistics(const CtlUpgrade *upgrade);
extern void ctl_analyze(const CtlUpgrade *upgrade);

#endif							/* PGRAFTCTL_UPGRADE_H */
