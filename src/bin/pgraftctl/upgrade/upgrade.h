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
 * Lets a supervisor wait for an upgrade that is under way, before it starts the server.  Does not return
 * if the server is in a new data directory, because the supervisor there takes over.  Returns false if the
 * end is requested during an upgrade, and after an error message if the journal cannot be read.
 */
extern bool ctl_await_upgrade(const CtlOptions *options);

/* ---- plan.c ---- */

/* Chooses and checks the programs, versions and directories of an upgrade.  Exits if they will not do. */
extern void ctl_plan_directories(const CtlOptions *options, CtlUpgrade *upgrade);

/* Checks what only the primary knows, and prints the plan.  Returns false after an error message. */
extern bool ctl_plan_upgrade(CtlUpgrade *upgrade, PGconn *connection);

/* Returns false after an error message if a standby has no space for a copy of the primary. */
extern bool ctl_check_space_for_copy(const CtlUpgrade *upgrade);

/* ---- new_database.c ---- */

/* Returns the path of a program in that directory. */
extern char *ctl_program_of(const char *bindir, const char *name);

/* Creates an empty work directory, in place of an earlier one.  Returns false after an error message. */
extern bool ctl_make_work(const CtlUpgrade *upgrade);

/* Removes it, unless somebody else has made it.  False if something of ours is left. */
extern bool ctl_remove_work(const CtlUpgrade *upgrade);

/*
 * Empties the new database of a standby, except for what says where a copy belongs.  Returns false after
 * an error message.
 */
extern bool ctl_empty_new_database(const CtlUpgrade *upgrade);

/*
 * Creates an empty database with the encoding, locale and WAL settings of the connected one.  Returns
 * false after an error message.
 */
extern bool ctl_make_new_database(const CtlUpgrade *upgrade, PGconn *connection);

/* Returns false after an error message if the new PostgreSQL lacks a preloaded library or the extension. */
extern bool ctl_check_new_programs(const CtlUpgrade *upgrade);

/*
 * Returns false after an error message if the new server would refuse its settings or libraries.  This
 * starts no server.
 */
extern bool ctl_new_server_can_start(const CtlUpgrade *upgrade);

/* Runs pg_upgrade.  With `check`, the old server may still run.  Returns false after an error message. */
extern bool ctl_run_pg_upgrade(const CtlUpgrade *upgrade, bool check);

/*
 * Gives the new database a timeline that the cluster has not used, and stores it in *timeline.  Call it
 * before pg_upgrade, with both servers stopped.  Returns false after an error message.
 */
extern bool ctl_begin_new_timeline(const CtlUpgrade *upgrade, uint32 *timeline);

/* ---- private_server.c ---- */

typedef struct CtlPrivateServer
{
	CtlChild	postmaster;
	char	   *endpoint;		/* connection string */
	bool		durable;		/* false = its data is thrown away */
} CtlPrivateServer;

/*
 * Starts a server that only this command can reach.  `directory` has its configuration.  Returns false
 * after an error message.
 */
extern bool ctl_start_private(const CtlUpgrade *upgrade, const char *bindir, const char *directory,
							  bool durable, int seconds, CtlPrivateServer *server);

/* Stops that server.  Returns whether it has exited with status 0. */
extern bool ctl_stop_private(CtlPrivateServer *server);

/* ---- settings.c ---- */

/* The endings of the password files beside a data directory, which move with it. */
extern const char *const ctl_password_files[2];

/* Returns the text with the new paths of what moves.  All other paths stay. */
extern char *ctl_with_new_paths(const CtlUpgrade *upgrade, const char *text);

/* Copies the member's own files into the work directory.  Prints what is left out. */
extern bool ctl_carry_settings(const CtlUpgrade *upgrade);

/* Appends a line to the copy of postgresql.conf. */
extern bool ctl_add_setting(const CtlUpgrade *upgrade, const char *line);

/* Returns the text of a configuration file with the paths and names of the new server. */
extern char *ctl_adapt_settings(const CtlUpgrade *upgrade, const char *text);

/*
 * Moves the copies from the work directory to where the new server reads them.  Returns false after an
 * error message.
 */
extern bool ctl_install_settings(const CtlUpgrade *upgrade, const char *data_directory);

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
extern void ctl_remove_old_state_files(const CtlUpgrade *upgrade);

/* ---- dry_run.c ---- */

/*
 * Restores the roles and all schemas in a scratch copy of the empty new database.  Returns false after an
 * error message.
 */
extern bool ctl_try_schema(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection);

/* ---- replication.c ---- */

typedef struct CtlReplication CtlReplication;

/*
 * Prints what becomes of the subscriptions, origins and slots of the running primary.  Returns false after
 * an error message.
 */
extern bool ctl_plan_replication(const char *endpoint, PGconn *connection);

/* Warns of the replication slots that a standby loses. */
extern void ctl_plan_standby_slots(PGconn *connection);

/* Raises the new server's limit of replication origins if necessary.  Call it after ctl_carry_settings(). */
extern bool ctl_carry_origin_limit(const CtlUpgrade *upgrade, PGconn *connection);

/*
 * Reads subscriptions, origins and physical slots from the stopped old server, before pg_upgrade.  Returns
 * false after an error message.
 */
extern bool ctl_read_replication(const CtlUpgrade *upgrade, int seconds, CtlReplication **state);

/* Writes them to the stopped new server, after pg_upgrade.  Returns false after an error message. */
extern bool ctl_write_replication(const CtlUpgrade *upgrade, int seconds, const CtlReplication *state);

/* ---- refresh.c ---- */

/* Updates the extensions in all databases.  Returns false after a message for each one that has failed. */
extern bool ctl_update_extensions(const CtlUpgrade *upgrade);

/* Returns whether the new pg_upgrade carries over the planner statistics. */
extern bool ctl_keeps_statistics(const CtlUpgrade *upgrade);

/* Collects the planner statistics that are missing.  A failure is only a warning. */
extern void ctl_analyze(const CtlUpgrade *upgrade);

#endif							/* PGRAFTCTL_UPGRADE_H */
