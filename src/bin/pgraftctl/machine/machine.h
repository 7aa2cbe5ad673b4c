/*-------------------------------------------------------------------------
 *
 * machine.h
 *	  One run of "apply", and the steps that inspect and change a machine.  README.md has the design.
 *
 * A function that returns bool has printed an error if it returns false, unless it answers a question.
 * With --check, a step only reports what it would change.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_MACHINE_H
#define PGRAFTCTL_MACHINE_H

#include "bundle/plan.h"
#include "cli/options.h"
#include "datadir/datadir.h"
#include "machine/shared_state.h"
#include "restore/restore.h"
#include "util/spawn.h"

extern const CtlCommand ctl_cmd_discard;

#define CTL_TEMPLATES "/usr/share/pgraft"

/* By this file a proxy refuses each other cluster. */
#define CTL_PROXY_MEMBERS "/var/lib/pgraft-proxy/members"

/* Keys in the store */
#define CTL_APPLY_LOCK_KEY "pgraft/apply/lock"
#define CTL_RESTORED_KEY "pgraft/apply/restored"	/* the last backup's time
													 * then */

/* Items of the report */
#define CTL_SHARED_ITEMS "settings, rules and roles"
#define CTL_FIRST_BACKUP "first backup"

#define CTL_LOGIN_HINT "If they refuse the login, use current bundles, and apply the primary's first."
#define CTL_JOURNAL_HINT "\"journalctl -u " CTL_MEMBER_UNIT "\" shows this member's log."

/* What the machine's Debian cluster is. */
typedef enum CtlDatabase
{
	CTL_DATABASE_UNUSED,		/* absent, or as initdb has left it */
	CTL_DATABASE_TO_ADOPT,		/* in use, and not yet a complete member */
	CTL_DATABASE_FOUNDING,		/* "init" was interrupted */
	CTL_DATABASE_JOINING,		/* a member without complete data */
	CTL_DATABASE_MEMBER
} CtlDatabase;

/* How far "apply --adopt" is on this machine. */
typedef enum CtlAdoption
{
	CTL_NO_ADOPTION,
	CTL_ADOPTION_BEGUN,
	CTL_ADOPTION_DONE,
	CTL_ADOPTION_UNDOING,
	CTL_ADOPTION_RESTORED		/* the undo has put the old files back */
} CtlAdoption;

/* What the steps have found out.  They run in child processes, so this is in shared memory. */
typedef struct CtlFacts
{
	char		data_directory[MAXPGPATH];
	CtlDatabase database;
	char		cluster[NAMEDATALEN];	/* a complete member's number, or "" */
	CtlIntent	restore;		/* an unfinished one; else CTL_MAY_JOIN */
	bool		has_caught_up;	/* a member that this run has added */
	bool		is_running;		/* the local server */
	pid_t		supervisor;		/* when it was last looked for, or 0 */
	bool		has_primary;	/* the cluster, during the checks */
	bool		is_outdated;	/* the cluster has a newer bundle */
	bool		needs_backup;	/* which this machine can take */
	bool		changes_repository; /* a member gets its first, or another */
	bool		prepares_repository;	/* this run changes the stanza */
	bool		repository_hangs;
	bool		is_tuned;		/* the member has settings for its size */
	bool		would_restart;	/* a dry run has found such a setting */
	bool		has_named_refusals; /* clients that the new rules refuse */
	char		named_refusals[8192];	/* their lines, as far as they fit */
	bool		may_refuse;		/* the user has agreed to that */
	CtlAdoption adoption;
	bool		had_password;	/* the superuser, before the adoption */
	bool		had_pgbouncer;	/* its service was enabled then */
	bool		had_keepalived;
	bool		needs_increment;	/* in place of a full backup */
} CtlFacts;

/* The options that go with --restore.  NULL or 0 = not given. */
typedef struct CtlRestore
{
	const char *from;
	CtlTarget	target;
	CtlSettings variables;		/* with which pgBackRest finds the source */
} CtlRestore;

/* One run of "apply". */
typedef struct CtlApply
{
	const CtlOptions *options;
	CtlIntent	intent;
	bool		adopts;			/* or undoes an adoption */
	CtlRestore	restore;
	CtlBundle	bundle;
	CtlPlannedFile *files;
	CtlFacts   *facts;
} CtlApply;

typedef bool (*CtlStep) (const CtlApply *apply);

/* Returns whether the roll call has chosen this machine for a restore. */
#define ctl_founds_from_backup(apply) \
	((apply)->facts->database == CTL_DATABASE_FOUNDING && ctl_restores((apply)->intent))

/* ---- steps.c ---- */

/* Returns zeroed memory that child processes share. */
extern void *ctl_shared_memory(size_t size);

/* Starts a step in a child process, which exits with 0 if it succeeds. */
extern void ctl_start_step(CtlChild *child, CtlStep step, const CtlApply *apply, bool as_postgres);

/* Runs a step as the user postgres, and waits for it. */
extern bool ctl_as_postgres(CtlStep step, const CtlApply *apply);

/* Runs a program without a time limit, and shows its output only if it fails. */
extern bool ctl_run_tool(char *const *argv);

/* ---- report.c ---- */

typedef enum CtlOutcome
{
	CTL_ITEM_UNCHANGED,
	CTL_ITEM_CHANGED,
	CTL_ITEM_PENDING,			/* a later run must complete it */
	CTL_ITEM_SKIPPED
} CtlOutcome;

/* Begins the report.  In JSON, all other output goes to stderr from now on. */
extern void ctl_begin_report(const CtlOptions *options);

/* Records an item, in any process.  The note may be NULL.  Returns true. */
extern bool ctl_report_item(CtlOutcome outcome, const char *item, const char *note);

#define ctl_report_change(changed, item) \
	ctl_report_item((changed) ? CTL_ITEM_CHANGED : CTL_ITEM_UNCHANGED, item, NULL)

/* Prints the end of the report: how to connect, and what to monitor. */
extern void ctl_end_report(const CtlApply *apply, bool succeeded);

/* ---- units.c ---- */

/* Returns the unit of a component. */
extern const char *ctl_component_unit(CtlComponent component);

/* Returns whether a property of the unit has this value. */
extern bool ctl_unit_has(const char *unit, const char *property, const char *value);

/* Returns whether the unit runs, or is about to. */
extern bool ctl_unit_is_started(const char *unit);

/* Records that the running service will need a reload or a restart. */
extern bool ctl_defer_effect(const CtlApply *apply, const char *unit, CtlEffect effect);

/* Returns whether the service still needs it. */
extern bool ctl_effect_is_due(const char *unit, CtlEffect effect);

/* Returns the path of the drop-in that "apply" writes for a unit. */
extern char *ctl_drop_in_of(const char *unit);

/* Returns the member's units of other major versions that have such a drop-in.  NULL ends the list. */
extern char **ctl_former_units(void);

/* Returns whether the unit's main process is the member's supervisor. */
extern bool ctl_unit_runs_member(const CtlApply *apply, const char *unit);

/* Returns the former unit that runs the member, or NULL. */
extern const char *ctl_former_unit_in_use(const CtlApply *apply);

/*
 * Enables and starts a unit, and reloads it if that is due.  Does not wait for the member's start.  The units
 * of the member and the proxy can run without working, so only ctl_report_readiness() calls them unchanged.
 */
extern bool ctl_enable_unit(const CtlApply *apply, const char *unit);

/* Reports one of those two units, unless it has been reported as changed. */
extern void ctl_report_readiness(const char *unit, bool is_ready);

/* Disables and stops a unit. */
extern bool ctl_disable_unit(const CtlApply *apply, const char *unit);

/* ---- components.c ---- */

/* Returns whether the file exists, and somebody else has written it. */
extern bool ctl_is_foreign_file(const char *path);

/* Writes the files of a component and starts its service, or stops it and removes them. */
extern bool ctl_apply_component(const CtlApply *apply, CtlComponent component);

/* Like ctl_apply_component() for a wanted one, but leaves its service alone. */
extern bool ctl_write_component(const CtlApply *apply, CtlComponent component);

/* Stops the service of a component and removes its files, if "apply" has written any. */
extern bool ctl_remove_component(const CtlApply *apply, CtlComponent component);

/* ---- machine_checks.c ---- */

/* Checks that this is root on Debian or Ubuntu with systemd and pgraft's packages. */
extern bool ctl_check_platform(void);

/* Returns whether "/etc/pgbackrest.conf" has options that the file of "apply" would hide.  Reports that. */
extern bool ctl_would_hide_backup_options(void);

/* Plans the files. */
extern void ctl_plan_machine(CtlApply *apply);

/* Checks programs, ports, files and certificates, and plans the files.  Reports all findings. */
extern bool ctl_check_machine(CtlApply *apply);

/* ---- discard.c ---- */

/* Stops the services of a disposable cluster, and deletes this machine's member, after a confirmation. */
extern bool ctl_discard_member(const CtlApply *apply);

/* Deletes the stopped member with its data, as postgres. */
extern bool ctl_delete_member(const CtlApply *apply);

/* ---- disks.c ---- */

/* Checks, as postgres, that a new member can use the directories for its data and WAL. */
extern bool ctl_check_disks(const char *data_directory);

/* Checks that pg_wal is not a link to a missing directory. */
extern bool ctl_check_wal_disk(const char *data_directory);

/* Gives postgres access to the mount points among those directories, and to their lost+found. */
extern bool ctl_apply_disks(const CtlApply *apply);

/* ---- login_files.c ---- */

/* Puts the user maps of the cluster file into pg_ident.conf.  The member's service must then be applied. */
extern bool ctl_apply_maps(const CtlApply *apply);

/* Removes, as postgres, those of Debian's rules from a new machine that the primary lacks. */
extern bool ctl_follow_primary_rules(const CtlApply *apply);

/* ---- primary.c ---- */

/*
 * Logs in to the primary, as postgres.  Returns NULL without a message if none is found, and sets *reason.
 * That does not prove that there is none: only the roll call does.  Exits if a server is too old.
 * Later connections and child processes get the password that has worked.
 */
extern PGconn *ctl_try_primary(const CtlApply *apply, const char **reason);

/*
 * Like ctl_try_primary(), but waits, and repeats a step meanwhile unless that is NULL.  Exits at
 * the timeout.
 */
extern PGconn *ctl_await_primary(const CtlApply *apply, CtlStep meanwhile);

/* Returns the connection string for that server, without a password. */
extern char *ctl_primary_conninfo(PGconn *primary);

/* Returns what the functions of shared_state.h need to know of this run. */
extern CtlShared ctl_shared_of(const CtlApply *apply);

/* Returns whether that server runs on this machine. */
extern bool ctl_is_local(const CtlApply *apply, PGconn *primary);

/* Returns the value of a query with at most one parameter, or "".  Exits if it fails. */
extern char *ctl_ask(PGconn *primary, const char *sql, const char *parameter);

/* Returns the value of a key in the store, or "". */
#define ctl_stored(primary, key) ctl_ask(primary, "SELECT pgraft_kv_get($1)", key)

/* Gives a key this value; "" deletes it.  Returns whether it had another.  Exits if that fails. */
extern bool ctl_store(const CtlOptions *options, PGconn *primary, const char *key, const char *value);

/* Runs a step while no other machine runs one. */
extern bool ctl_run_locked(CtlStep step, const CtlApply *apply, bool as_postgres);

/* All of the following run as postgres. */

/* ---- restore_marker.c ---- */

/* Returns the options that determine the restored data, each after a space. */
extern char *ctl_restore_arguments(const CtlApply *apply);

/* Records these options before the restore's first change. */
extern bool ctl_record_restore(const CtlApply *apply);

/* Returns the kind of the recorded restore, or CTL_MAY_JOIN if there is none. */
extern CtlIntent ctl_unfinished_restore(const CtlApply *apply);

/* Fails if this machine is creating the cluster from other data than the options ask for. */
extern bool ctl_check_same_restore(const CtlApply *apply);

/* Removes that record. */
extern bool ctl_forget_restore(const CtlApply *apply);

/* ---- adoption_record.c ---- */

/* The record is a directory beside the data. */

/* Sets facts->adoption.  The record of an earlier database or cluster does not count. */
extern void ctl_read_adoption(const CtlApply *apply, const CtlIdentity *identity);

/* Returns whether the primary has a record for this machine's cluster.  Exits if that cannot be read. */
extern bool ctl_primary_was_adopted(const CtlApply *apply, PGconn *primary);

/* Checks that an unfinished adoption has the bundle that it was checked with. */
extern bool ctl_check_same_bundle(const CtlApply *apply);

/* Saves the files that the adoption changes, the server's settings, and the facts for an undo. */
extern bool ctl_begin_adoption(const CtlApply *apply, const char *settings);

/* The name under which those entries are saved */
#define CTL_SAVED_SETTINGS "settings"

/* Returns the saved text of a file, given its name without the directory, or "". */
extern const char *ctl_saved_text(const CtlApply *apply, const char *name);

/* Records the next state. */
extern bool ctl_advance_adoption(const CtlApply *apply, CtlAdoption state);

/* Adds the present versions of the saved files to the record, because somebody may have edited them. */
extern bool ctl_keep_present_files(const CtlApply *apply);

/* Gives the saved files their old contents. */
extern bool ctl_restore_saved_files(const CtlApply *apply);

/* Ends the record, and keeps its files under another name. */
extern bool ctl_end_adoption(const CtlApply *apply);

/* ---- unused_database.c ---- */

/* Returns true only if the directory is empty, or is proven to have nothing but what initdb creates. */
extern bool ctl_is_unused_database(const char *directory);

/* Returns the name of a file in the WAL directory that is not this database's, or NULL. */
extern const char *ctl_find_foreign_wal(const char *directory);

/* Creates the Debian cluster for a data directory, which may be a mount point. */
extern bool ctl_create_unused_database(const char *directory);

/*
 * Empties an unused directory, whose server is stopped, and keeps the place of its WAL.  After an
 * interruption it still counts as unused.
 */
extern bool ctl_delete_unused_database(const char *directory);

/* ---- database.c ---- */

/* Fills in the facts about the local database.  Fails if it is one that "apply" must leave alone. */
extern bool ctl_inspect_database(const CtlApply *apply);

/* Checks that there is no database, or an unused one. */
extern bool ctl_check_unused(const CtlApply *apply);

/* Leaves a Debian cluster with its configuration, but without the unused database. */
extern bool ctl_clear_database(const CtlApply *apply);

/* Creates the cluster with "pgraftctl init", and leaves its server stopped. */
extern bool ctl_found_cluster(const CtlApply *apply);

/* ---- member.c ---- */

/* Puts the superuser's password into ~/.pgpass. */
extern bool ctl_apply_passfile(const CtlApply *apply);

/* Waits for a primary.  Meanwhile it corrects settings that may keep the local server from starting. */
extern bool ctl_await_cluster(const CtlApply *apply);

/* Returns whether the local server is the primary, a streaming or delayed standby, or a witness. */
extern bool ctl_member_works(const CtlApply *apply);

/* Returns whether the local member is new, and has not worked yet.  Any user can call it. */
extern bool ctl_is_joining(const CtlApply *apply);

/* Waits until the local member works, for as long as it makes progress. */
extern bool ctl_await_own_member(const CtlApply *apply);

/* Reports the members that need a restart, or restarts them with --restart. */
extern bool ctl_apply_restarts(const CtlApply *apply);

/* ---- bundle_age.c ---- */

/* Checks that the bundle may follow those of this machine and of the cluster.  The primary may be NULL. */
extern bool ctl_check_bundle_age(const CtlApply *apply, PGconn *primary);

/* ---- backups.c ---- */

/* Queries the repository.  Prints a warning if its state is unknown. */
extern CtlRepository ctl_inspect_repository(const CtlApply *apply);

/* Checks that the repository can be used, if this run depends on it.  Follows ctl_check_cluster(). */
extern bool ctl_check_repository(const CtlApply *apply);

/* Checks that an adopted server can have the repository.  Only one that archives there may find a stanza. */
extern bool ctl_check_adopted_repository(const CtlApply *apply, bool archives_there);

/* Removes the adopted cluster's claim to the repository, so that the server can be adopted again. */
extern bool ctl_release_repository(const CtlApply *apply);

/* Makes the archiver verify the owner of a repository that is new to it, or ends that without backups. */
extern bool ctl_apply_archiver_guard(const CtlApply *apply);

/* Takes the repository from its owner, and reserves it for the cluster of the bundle. */
extern bool ctl_lock_out_old_members(const CtlApply *apply);

/* Checks that no cluster has claimed the repository since then. */
extern bool ctl_check_locked_out(const CtlApply *apply);

/* Tells the health check what to expect, and prepares the repository if this is the primary's machine. */
extern void ctl_prepare_backups(const CtlApply *apply, PGconn *primary);

/* Checks that backups work, and takes the first.  Unlike the others, it runs as root. */
extern bool ctl_finish_backups(const CtlApply *apply);

#endif							/* PGRAFTCTL_MACHINE_H */
