/*-------------------------------------------------------------------------
 *
 * repository.h
 *	  The cluster's pgBackRest repository, and who owns it.  README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_REPOSITORY_H
#define PGRAFTCTL_REPOSITORY_H

#include "pgraft/repository_policy.h"

#include "cli/options.h"
#include "datadir/datadir.h"

#define CTL_BACKUP_CONFIGURATION "/etc/pgbackrest/pgbackrest.conf"
#define CTL_BACKUP_INCLUDES "/etc/pgbackrest/conf.d"

/* The one file among those that "apply" writes */
#define CTL_BACKUP_TUNING CTL_BACKUP_INCLUDES "/pgraft-tuning.conf"

/* With this file, "apply" makes backups copy a standby. */
#define CTL_BACKUP_SERVER_DIRECTORY "/etc/pgraft/apply/backup"
#define CTL_BACKUP_SERVER_CONFIGURATION CTL_BACKUP_SERVER_DIRECTORY "/server.conf"

#define CTL_SEGMENT_LENGTH 24

/* The key in the store with the manifest of the last bundle */
#define CTL_MANIFEST_KEY "pgraft/apply/manifest"

/* The arguments with which pgBackRest stores a file that is not in pg_wal. */
#define CTL_PUSH_ONE_FILE "archive-push", "--no-archive-async", "--reset-archive-push-queue-max"

extern const CtlCommand ctl_cmd_repository;

/* One database in the stanza of one repository.  Each major upgrade adds another. */
typedef struct CtlStanzaDatabase
{
	int			repository;		/* N of the options "repoN-..." */
	int			id;
	int			version;
	const char *system_id;
} CtlStanzaDatabase;

typedef struct CtlBackup
{
	int			repository;
	int			database;
	const char *label;
	bool		is_full;
	bool		is_damaged;		/* it has or inherits invalid pages */
	time_t		stop_time;
	char		first_segment[CTL_SEGMENT_LENGTH + 1];
	char		last_segment[CTL_SEGMENT_LENGTH + 1];
	uint64		start_lsn;		/* both are 0 if unknown */
	uint64		stop_lsn;
	uint64		size;			/* when it is restored */
	uint64		stored_size;
} CtlBackup;

typedef struct CtlRepositoryStatus
{
	int			key;
	const char *error;			/* NULL = it could be read */
} CtlRepositoryStatus;

/*
 * What the repositories contain.  All strings but the first two are "" if there is nothing to say.  Only the
 * arrays describe further repositories.
 */
typedef struct CtlStanza
{
	const char *error;			/* NULL = it could be read */
	const char *warning;		/* about pgBackRest's options, or NULL */
	bool		timed_out;
	bool		lacks_program;	/* pgBackRest could not be executed */
	bool		is_read_only;	/* known only for a directory */
	bool		exists;
	bool		is_incomplete;	/* a further repository lacks it */
	bool		has_backup;
	bool		has_current_backup; /* of its newest database */
	int			version;		/* of that database */
	const char *system_id;		/* of that database */
	const char *system_ids;		/* of all its databases, one on each line */
	const char *archive_end;	/* sorts higher with each archived segment */
	const char *owner;			/* the text of the owner file */
	bool		owner_will_expire;	/* with the WAL from before an upgrade */
	CtlRepositoryStatus *repositories;
	int			n_repositories;
	CtlStanzaDatabase *databases;
	int			n_databases;
	CtlBackup  *backups;		/* the oldest first */
	int			n_backups;
} CtlStanza;

#define ctl_stanza_is_available(stanza) ((stanza)->error == NULL && !(stanza)->is_read_only)

/* ---- info.c ---- */

/* Returns what the output of "pgbackrest info --output=json" says. */
extern CtlStanza ctl_parse_stanza(const char *output);

/* Returns the database of a backup. */
extern const CtlStanzaDatabase *ctl_database_of(const CtlStanza *stanza, const CtlBackup *backup);

/* Returns a repository's last backup of any database and history, or NULL. */
extern const CtlBackup *ctl_last_backup(const CtlStanza *stanza, int repository, bool only_full);

/* Returns whether two entries, perhaps of different repositories, are about one database. */
extern bool ctl_is_same_database(const CtlStanzaDatabase *a, const CtlStanzaDatabase *b);

/* ---- options.c: `config` is pgBackRest's configuration file, or NULL for its default ---- */

/* Returns an option from the environment or that file, or else the fallback. */
extern const char *ctl_backup_option(const char *config, const char *name, const char *fallback);

/* Returns an option as one command of pgBackRest sees it, or NULL. */
extern const char *ctl_command_option(const char *command, const char *name);

/* Returns a text that is equal for two configurations that name the same repository. */
extern char *ctl_repository_location(const char *config);

/* Returns the name of the stanza. */
extern const char *ctl_stanza_name(const char *config);

/* pgBackRest's files cannot name the stanza, so "apply" writes a comment that looks like this option. */
#define CTL_STANZA_COMMENT "# pgraft-stanza"

/* Returns the first value of an option in a section of a text, or with NULL in any section, or NULL. */
extern const char *ctl_find_backup_option(const char *text, const char *section, const char *name);

/* Returns the path of a repository that is a directory of this machine, or NULL. */
extern const char *ctl_repository_directory(const char *config, int repository);

/* Returns the text of the operator's files in CTL_BACKUP_INCLUDES. */
extern const char *ctl_read_own_options(void);

/* Returns whether such a text has an option in the section [global]. */
extern bool ctl_sets_global_option(const char *text, const char *name);

/* Returns whether such a text sets "process-max" for a command. */
extern bool ctl_sets_process_limit(const char *text, const char *command);

/* Lets the operator's "process-max" override CTL_BACKUP_TUNING, instead of conflicting with it. */
extern void ctl_pass_process_limit(CtlChild *child, const char *command);

/* ---- pgbackrest.c ---- */

/* Queries the repository, within a time limit.  Prints no error. */
extern CtlStanza ctl_read_stanza(const char *config);

/* Returns what that yields for a repository that hangs. */
extern CtlStanza ctl_silent_stanza(void);

/* Sets only the fields about the owner, or else stanza->error. */
extern void ctl_read_owner_file(const char *config, CtlStanza *stanza);

/* Replaces the owner file atomically.  Returns false after an error message. */
extern bool ctl_write_owner_file(const char *config, const char *text);

/* Runs a command such as "stanza-create".  Returns false after an error message. */
extern bool ctl_change_stanza(const char *command);

/* Returns the output of a short command for one repository, or NULL after an error message. */
extern const char *ctl_query_repository(int repository, char *const *arguments);

/* Returns the command line of pgBackRest for our stanza, and for one repository unless that is 0. */
extern char **ctl_pgbackrest(int repository, char *const *arguments);

/* ---- wal_archive.c: false or NULL follows an error message, unless it answers a question ---- */

typedef struct CtlArchivedFile
{
	const CtlStanzaDatabase *database;
	char		name[CTL_SEGMENT_LENGTH + 1];
	time_t		time;			/* of its last modification */
} CtlArchivedFile;

typedef struct CtlWalArchive
{
	CtlArchivedFile *histories;
	int			n_histories;
	uint32		last_timeline;	/* that has segments */

	/* private */
	CtlArchivedFile *directories;	/* a listed one has lost its name */
	int			n_directories;
	CtlArchivedFile *segments;
	int			n_segments;
} CtlWalArchive;

/* Consecutive segments along a history.  The pointers are valid until the archive is used again. */
typedef struct CtlWalRun
{
	uint64		end;			/* the first segment that is missing */
	const CtlArchivedFile *last;	/* NULL = there is none */
	const CtlArchivedFile *later;	/* the first one after a gap, or NULL */
} CtlWalRun;

/* Lists the history files of a database in one repository, or with 0 in all. */
extern bool ctl_open_wal_archive(CtlWalArchive *archive, const CtlStanza *stanza,
								 const CtlStanzaDatabase *database,
								 int repository);

/* Returns the directory of a database's WAL within its repository. */
extern char *ctl_archive_path(const CtlStanzaDatabase *database);

/* Returns the history file of a timeline, or NULL without a message if there is none. */
extern const CtlArchivedFile *ctl_find_history(const CtlWalArchive *archive, uint32 timeline);

/* Returns the text of such a file. */
extern const char *ctl_read_history(const CtlArchivedFile *file);

/* Returns whether a history has all the WAL of a backup. */
extern bool ctl_backup_is_in_history(const CtlBackup *backup, CtlHistory history);

/* Finds how far the archive has the segments of a history, from that one on. */
extern bool ctl_follow_wal(CtlWalArchive *archive, CtlHistory history, int segment_size, uint64 from,
						   CtlWalRun *run);

/* ---- contents.c: a failed query exits ---- */

/* What the repositories must have.  Read it before the stanza. */
typedef struct CtlPrimaryWal
{
	CtlStanzaDatabase database;
	CtlHistory	history;
	int			segment_size;
	uint64		archived_until; /* the first segment that may still wait */
	bool		has_unarchived_history;
	const char *report;			/* the last one, or "" */
	const char *invalid;		/* the value of PGRAFT_BACKUP_INVALID_KEY */
} CtlPrimaryWal;

typedef enum CtlRecoverability
{
	CTL_RECOVERABILITY_UNKNOWN, /* after an error message */
	CTL_UNRECOVERABLE,
	CTL_RECOVERABLE
} CtlRecoverability;

/* Each number is the first repository with that problem, or 0. */
typedef struct CtlContents
{
	bool		is_known;		/* all repositories could be read */
	int			unrecoverable;
	int			filling;
	const CtlBackup *damaged;	/* see ctl_find_damaged_backup() */
} CtlContents;

/* Queries the primary, which must be on this machine. */
extern CtlPrimaryWal ctl_read_primary_wal(PGconn *primary);

/* Returns a repository's newest backup in the primary's history, or NULL. */
extern const CtlBackup *ctl_find_newest_backup(const CtlStanza *stanza, int repository,
											   const CtlPrimaryWal *wal);

/* Checks that a backup, which may be NULL, is followed by all WAL.  Segments before `from` are assumed. */
extern CtlRecoverability ctl_check_recoverable(const CtlStanza *stanza, const CtlBackup *backup,
											   const CtlPrimaryWal *wal, uint64 from);

/* Checks all repositories. */
extern CtlContents ctl_check_contents(const CtlStanza *stanza, const CtlPrimaryWal *wal);

/* Tells the health check a known result.  With `previous`, it keeps a report that is newer than that one. */
extern void ctl_report_contents(PGconn *primary, const CtlContents *contents, const char *previous);

/* Prints the problems, with their remedies. */
extern void ctl_warn_of_contents(const CtlContents *contents);

/* ---- damage.c ---- */

/* Returns whether a backup, which may be NULL, has invalid pages or has failed its verification. */
extern bool ctl_is_damaged(const CtlBackup *backup, const CtlPrimaryWal *wal);

/* Returns a repository's last backup or last full backup if that is damaged, or else NULL. */
extern const CtlBackup *ctl_find_damaged_backup(const CtlStanza *stanza, int repository,
												const CtlPrimaryWal *wal);

/* Prints what is wrong with such a backup, and the remedy. */
extern void ctl_explain_damage(enum pg_log_level level, const CtlBackup *backup);

/* Returns what the output of "pgbackrest verify" says of a backup and the WAL since its start. */
extern CtlRecoverability ctl_parse_verification(const char *output, const CtlBackup *backup,
												const CtlStanzaDatabase *database);

/* Runs that command, which reads the whole repository, and records a known result in the store. */
extern CtlRecoverability ctl_verify_backup(PGconn *primary, const CtlStanza *stanza, const CtlBackup *backup);

/* ---- expiry.c: failures only warn ---- */

typedef enum CtlExpiry
{
	CTL_EXPIRY_FAILED,
	CTL_EXPIRY_HELD,
	CTL_EXPIRED
} CtlExpiry;

/* Applies a lowered retention before a backup needs the room.  Returns whether anything has expired. */
extern bool ctl_expire_surplus(PGconn *primary, const CtlStanza *stanza, const CtlPrimaryWal *wal);

/* Applies the retention of a repository that has just got its last backup. */
extern CtlExpiry ctl_expire_after_backup(PGconn *primary, const CtlStanza *stanza, int repository,
										 const CtlPrimaryWal *wal);

/* Expires one backup, or with NULL none.  The n_kept full backups that are left keep all their WAL. */
extern bool ctl_expire_keeping(int repository, const char *label, int n_kept);

/* ---- watch.c ---- */

/* A job counts as stalled after so long without progress. */
extern int	ctl_stall_seconds;

/* For how many such timeouts a command may stall if there is no alternative to it */
#define CTL_PATIENT 12

/* The same for the backup of a standby.  That does the work, so any byte of a local worker is progress. */
#define CTL_FROM_STANDBY 1

/* Tells the health check that this process is a member's backup job, until ctl_end_heartbeat(). */
extern void ctl_begin_heartbeat(PGconn *primary, const char *member);

/* Tells it that the job has made progress.  Does nothing outside of a job. */
extern void ctl_renew_heartbeat(void);

extern void ctl_end_heartbeat(void);

/* Returns the process of a member's job if that has stalled, or else 0.  Call it on that member's machine. */
extern pid_t ctl_find_stalled_job(PGconn *connection, const char *member);

/* Runs a command of any duration, and returns its code.  Kills it after so many timeouts without progress. */
extern int	ctl_run_watched(CtlChild *child, char *const *argv, int timeouts);

/* ---- owner.c ---- */

/* A cluster that uses a repository, and what its store records about that. */
typedef struct CtlRepositoryUser
{
	const char *name;
	const char *family;			/* see ctl_cluster_family() */
	const char *addresses;		/* of its members, separated by commas */
	const char *system_id;
	int			version;
	PgraftRepositoryUse use;
	const char *location;		/* "" = backups are not set up */
	const char *repository_id;	/* with PGRAFT_USE_OWNER */
	const char *origin;			/* of its bundles; "" = it has none */
	bool		sees_owner;		/* see ctl_owner_answers() */
} CtlRepositoryUser;

/* Returns the part of cluster_uid that "recover" and takeovers keep. */
extern char *ctl_cluster_family(const char *cluster_uid);

/* Returns a field of an owner file or of the store's record, or "". */
extern const char *ctl_repository_field(const char *text, const char *name);

/* Returns the text of an owner file.  `owners` is a list of families, and an empty id gets a random value. */
extern char *ctl_format_owner(const CtlRepositoryUser *user, const char *id, const char *owners,
							  bool is_presumed);

/*
 * Returns a new owner file with the replaced clusters that the former one lists, except the owners of the
 * new.  With `replaces`, the only owner of the former joins them.
 */
extern char *ctl_with_replaced(const char *owner, const char *former, bool replaces);

/* Returns the date in ms at which a restore has replaced the cluster of this family, or 0. */
extern int64 ctl_replaced_at(const char *owner, const char *family);

/* Returns the owner file that locks the old members out, and reserves the repository for their successor. */
extern char *ctl_format_reservation(const CtlRepositoryUser *successor, const char *former);

/* Classifies a stanza by its owner file alone. */
extern PgraftStanzaKind ctl_classify_owner(const char *owner, const char *family);

/* Classifies a stanza by all that is known of it. */
extern PgraftStanzaKind ctl_classify_stanza(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* Fails with a message unless the stanza has the cluster's database, or one of an older major version. */
extern bool ctl_check_stanza_fits(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* Returns whether the stanza's newest database is the cluster's. */
extern bool ctl_stanza_is_current(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* Compares the cluster's name, database, addresses and secrets with the owner's. */
extern PgraftSuccession ctl_judge_succession(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* Returns whether a server answers at an address of the owner that the cluster does not have. */
extern bool ctl_owner_answers(const CtlStanza *stanza, const CtlRepositoryUser *user, const char *port);

/* Returns whether the cluster owns a repository, and the stanza has the id of another. */
extern bool ctl_is_other_repository(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* ---- record.c: a failed query exits ---- */

/* Describes the cluster of a connection. */
extern CtlRepositoryUser ctl_read_repository_user(PGconn *connection);

/* Stores its use, location and repository id, unless the store has them. */
extern void ctl_record_repository(PGconn *connection, const CtlRepositoryUser *user);

/* Gives each data member that has never reported a placeholder, which becomes a finding when it expires. */
extern void ctl_expect_repository_reports(PGconn *connection);

/* Makes the member's archiver verify the owner.  Returns false after an error message. */
extern bool ctl_guard_archiver(const char *data_directory, PgraftRepositoryUse use);

/* Keeps a copy of the owner file with that, or with "" drops it.  Returns false after an error message. */
extern bool ctl_remember_owner(const char *data_directory, const char *owner);

/* Returns that copy, or "". */
extern const char *ctl_guarded_owner(const char *data_directory);

/* Ends the verification.  Returns false after an error message. */
extern bool ctl_unguard_archiver(const char *data_directory);

/* Returns the use that ctl_guard_archiver() has recorded, or else PGRAFT_USE_LEGACY. */
extern PgraftRepositoryUse ctl_guarded_use(const char *consensus_directory);

/* ---- lost_owner.c ---- */

/*
 * Writes the member's copy of a missing owner file, if the stanza is certainly the cluster's, and returns
 * whether it has.  `next_segment` is the first one that the primary has not archived, or NULL if unknown.
 */
extern bool ctl_restore_owner_file(const char *data_directory, const char *next_segment);

/* ---- setup.c ---- */

/* What the setup changes in a repository. */
typedef struct CtlStanzaPlan
{
	bool		upgrades;
	bool		creates;
	bool		writes_owner;
	const char *owner;			/* the file afterwards; NULL = it is not ours */
} CtlStanzaPlan;

/* Gives the cluster this location.  is_in_use says that it has archived there before it had a record. */
extern void ctl_locate_repository(CtlRepositoryUser *user, const char *location, bool is_in_use);

/* Plans the setup, or with is_forced the reassignment. */
extern CtlStanzaPlan ctl_plan_stanza(const CtlStanza *stanza, const CtlRepositoryUser *user, bool is_forced);

/* Carries out a plan on the primary's machine.  Returns false after an error message. */
extern bool ctl_set_up_stanza(PGconn *primary, CtlRepositoryUser *user, const CtlStanzaPlan *plan);

/* ---- check.c: a failed query exits ---- */

/* One member's check of the repository. */
typedef struct CtlRepositoryCheck
{
	CtlRepositoryUser user;
	PGresult   *reports;		/* of the other members */
	const char *key;			/* of its own report */
	CtlStanza	stanza;			/* the caller reads it after the beginning */
} CtlRepositoryCheck;

/* Reads what the cluster expects of its repository. */
extern CtlRepositoryCheck ctl_begin_repository_check(PGconn *connection, int member);

/* Compares the stanza with that. */
extern PgraftRepositoryState ctl_judge_repository(const CtlRepositoryCheck *check);

/* Tells the health check and the member's archiver the result.  Does nothing before the first setup. */
extern void ctl_report_repository(PGconn *connection, const CtlRepositoryCheck *check,
								  const char *data_directory);

/* Checks by the owner file whether a member may write to the repository.  Returns an exit code. */
extern int	ctl_verify_repository(const char *data_directory);

/*
 * Checks by the owner file whether a restore has replaced a member's cluster, which has last served between
 * these dates.  Returns an exit code.
 */
extern int	ctl_verify_not_replaced(const char *data_directory, int64 since, int64 until);

/*
 * Returns the server's data directory.  Exits if PGHOST has led to another machine, which has other
 * mounts.
 */
extern char *ctl_local_directory(PGconn *connection);

/* Fails with a message if the repository could not be read, or is read-only. */
extern bool ctl_check_stanza_available(const CtlStanza *stanza);

/* Prints a state other than OK, with its cause and a hint. */
extern void ctl_explain_repository(enum pg_log_level level, PgraftRepositoryState state,
								   const CtlStanza *stanza);

#endif							/* PGRAFTCTL_REPOSITORY_H */
