/*-------------------------------------------------------------------------
 *
 * restore.h
 *	  Restores backups: in a member, in a scratch server, and for a new cluster.  README.md has the design.
 *
 * pgBackRest's configuration and variables name the repository, which is only read.  A function that returns
 * false has printed an error, unless it answers a question.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/restore.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_RESTORE_H
#define PGRAFTCTL_RESTORE_H

#include "cluster/search.h"
#include "datadir/datadir.h"
#include "datadir/recovery_settings.h"
#include "repository/wal_reader.h"
#include "util/spawn.h"

extern const CtlCommand ctl_cmd_connect_copy;
extern const CtlCommand ctl_cmd_drops;
extern const CtlCommand ctl_cmd_restore;
extern const CtlCommand ctl_cmd_restore_backup;
extern const CtlCommand ctl_cmd_scratch;

/* ---- target.c ---- */

/* As CtlTarget.timeline: PostgreSQL's "current" and "latest" */
#define CTL_BACKUP_TIMELINE (-1)
#define CTL_LATEST_TIMELINE (-2)

/* Where a recovery is to end.  NULL or 0 = not given. */
typedef struct CtlTarget
{
	const char *time;			/* in UTC */
	time_t		seconds;		/* the same, rounded down */
	bool		excludes_time;	/* a commit at exactly that time is left out */
	uint64		lsn;
	uint32		xid;
	bool		is_inclusive;	/* of that transaction, or the record at that
								 * LSN */
	const char *name;			/* of a restore point */
	int			timeline;
	const char *backup;			/* its label */
	const char *other_type;		/* of a target in pgBackRest's variables */
	char	  **command_line;	/* for the pgraftctl of the backup's major
								 * version */
	bool		checks_all_wal; /* because a failed recovery would cost data */

	/* see ctl_complete_target() */
	const char *system_id;
	uint32		last_timeline;	/* that had begun at that time */
	const char *beginnings;		/* a timeline and its first LSN in each line */
} CtlTarget;

/* What the options in CTL_OPTS_TARGET have set */
extern CtlTarget ctl_given_target;

extern const CtlOption ctl_opt_target_time;
extern const CtlOption ctl_opt_target_xid;
extern const CtlOption ctl_opt_target_lsn;
extern const CtlOption ctl_opt_target_name;
extern const CtlOption ctl_opt_target_inclusive;
extern const CtlOption ctl_opt_target_timeline;
extern const CtlOption ctl_opt_backup;
extern const CtlOption ctl_opt_allow_gap;

#define CTL_OPTS_TARGET \
	&ctl_opt_target_time, &ctl_opt_target_xid, &ctl_opt_target_lsn, &ctl_opt_target_name, \
	&ctl_opt_target_inclusive, &ctl_opt_target_timeline, &ctl_opt_backup

/* Converts a time with a zone to UTC for pgBackRest, and sets *seconds.  Returns NULL if it is invalid. */
extern char *ctl_parse_target_time(const char *text, time_t *seconds);

/* Returns the target in pgBackRest's variables, and removes those that "pgbackrest info" would misread. */
extern CtlTarget ctl_take_target_variables(void);

/* Returns whether a target of any kind is given.  A timeline or a backup is none. */
extern bool ctl_has_target(const CtlTarget *target);

/* Returns words for a target that follow "to", and say whether it is included. */
extern const char *ctl_describe_target(const CtlTarget *target);

/* Appends the options for a target to a command. */
extern void ctl_append_target(PQExpBuffer command, const CtlTarget *target);

/* Returns a time in microseconds since the Unix epoch as a value of --target-time. */
extern char *ctl_format_target_time(int64 time);

/* Returns an LSN as PostgreSQL prints it. */
#define ctl_format_lsn(lsn) psprintf("%X/%X", (uint32) ((lsn) >> 32), (uint32) (lsn))

/* Completes a target time by the cluster's history, if that reaches back far enough. */
extern void ctl_complete_target(PGconn *primary, CtlTarget *target);

/* ---- plan.c ---- */

/* The record at which a recovery ends. */
typedef struct CtlStop
{
	uint64		lsn;			/* 0 = PostgreSQL finds it by the target time */
	bool		is_inclusive;
	int64		time;			/* in microseconds; 0 = unknown */
	bool		is_reached;		/* the plan has read that record */
	int			last_origin;	/* the highest replication origin before it */
	uint64		read_from;		/* the WAL from there on is known to be intact */
} CtlStop;

/* How a target is reached. */
typedef struct CtlRecovery
{
	CtlTarget	target;
	const CtlBackup *backup;	/* NULL = pgBackRest chooses all */
	const CtlStanzaDatabase *database;
	CtlArchivedWal wal;			/* of that database, along the timeline */
	const char *repositories;	/* the readable ones; NULL = all are */
	CtlStop		stop;
	uint32		timeline;
	uint32		next_timeline;	/* of the restore that has abandoned it, or 0 */
	const char *later_restores; /* their history files since the target */
	const char *last_segment;	/* before any gap; "" = unknown */
	const char *gap;			/* a message; NULL = there is none */
	bool		is_unreadable;	/* the plan has failed, but a retry may not */
} CtlRecovery;

/* Chooses the backup and the timeline, and checks that the archive leads from there to the target. */
extern bool ctl_plan_recovery(CtlRecovery *recovery, const CtlStanza *stanza, const CtlTarget *target,
							  bool allows_loss);

/* Returns whether the chosen backup's position in the archive is known. */
#define ctl_knows_wal(recovery) ((recovery)->wal.segment_size != 0 && (recovery)->backup->stop_lsn != 0)

/* Prints that choice. */
extern void ctl_print_recovery(const CtlRecovery *recovery);

/* Adds the settings that end the recovery at its target.  The first ones cancel any other target. */
extern void ctl_put_target(CtlSettings *settings, const CtlRecovery *recovery);

/* Lets pgBackRest restore the files, and reuse those in the directory.  `options` ends with NULL. */
extern bool ctl_restore_files(const CtlRecovery *recovery, const char *directory, bool allows_loss,
							  char *const *options);

/* ---- timeline.c ---- */

/* Sets the timeline that was given or was in use at the target time, starting with that of a backup. */
extern bool ctl_choose_timeline(CtlRecovery *recovery, const CtlBackup *backup);

/* Sets next_timeline and later_restores by the restores that have left the history. */
extern bool ctl_find_later_restores(CtlRecovery *recovery);

/* ---- stop.c: each function sets recovery->is_unreadable if a retry may succeed ---- */

/*
 * Searches all timelines for a transaction, an LSN or a restore point, in the WAL after these backups, of
 * which a NULL ends the list.  Sets the history and the stop.
 */
extern bool ctl_search_target(CtlRecovery *recovery, const CtlBackup *const *backups);

/* Checks by the WAL that the recovery from the chosen backup reaches its target.  May set the stop. */
extern bool ctl_check_stop(CtlRecovery *recovery, bool allows_loss);

/* Prints why a recovery may have ended before its target, with hints. */
extern void ctl_explain_missed_target(const CtlRecovery *recovery, bool has_read_all);

/* Sets *has_commit if the archive has a commit of this WAL from that LSN on. */
extern bool ctl_find_commit(const CtlArchivedWal *wal, uint64 from, bool *has_commit);

/* Returns where the last segment begins that was archived before a time, or else `from`.  Skips no gap. */
extern uint64 ctl_position_before(const CtlArchivedWal *wal, uint64 from, time_t time);

/* ---- limits.c ---- */

/* The setting that limits replication origins */
#define CTL_ORIGINS_SETTING (PG_MAJORVERSION_NUM >= 18 ? "max_active_replication_origins" : "max_replication_slots")

/* The settings that the replay of WAL and prepared transactions depend on.  Zero it before the first use. */
typedef struct CtlLimits
{
	int			connections;
	int			prepared;
	int			locks;
	bool		tracks_commits;
} CtlLimits;

/* Raises the limits to those in a control file.  Returns whether one has changed. */
extern bool ctl_raise_limits(CtlLimits *limits, const char *directory);

/* Adds the settings with which a server can replay any WAL within these limits. */
extern void ctl_put_limits(CtlSettings *settings, const CtlLimits *limits);

/* Returns the entries without which the recovered database would not start, or would discard data. */
extern char *ctl_required_settings(const CtlLimits *limits, PGconn *recovered, const char *directory);

/* ---- separation.c: a failed query exits ---- */

/* Checks that an owner file lists at most one cluster, unless the target names backup and timeline. */
extern bool ctl_check_single_writer(const char *owner, const CtlTarget *target);

/* Takes the passwords and LOGIN from the old members' roles. */
extern void ctl_revoke_member_logins(PGconn *connection);

/* Disables all subscriptions, and detaches them from their slots.  Returns their names, or NULL. */
extern char *ctl_detach_subscriptions(PGconn *connection);

/*
 * Removes all passwords.  Returns the roles except the superuser, the proxy and the lines of `applications`,
 * or NULL.
 */
extern char *ctl_remove_passwords(PGconn *connection, const char *applications);

/* Takes the commands that act on the source's archive or poolers out of a stopped server's configuration. */
extern bool ctl_drop_source_commands(const char *directory);

/*
 * Gives a cleanly stopped database a new system identifier, in initdb's format, and WAL that matches it.
 * PostgreSQL and pgBackRest then refuse to mix it with its source.
 */
extern bool ctl_renew_system_identifier(const char *directory);

/* ---- isolation.c ---- */

/* What the operator is told after ctl_isolate_databases() has disabled something. */
#define CTL_CONNECT_COPY_HINT "To enable them, run: pgraftctl connect-copy"

/*
 * Disables foreign tables, client functions, untrusted languages and scheduled jobs in all databases.
 * Returns a list of what it has found, or NULL.  Exits if that fails.
 */
extern char *ctl_isolate_databases(PGconn *connection);

/* ---- replay.c ---- */

/* It only names the socket of a server without a member. */
#define CTL_REPLAY_PORT "5499"

typedef struct CtlReplay
{
	/* The caller sets these. */
	const char *directory;
	const char *spool;			/* a temporary directory outside of it */
	const char *tablespaces;	/* a directory for all; NULL = their own */
	bool		allows_loss;
	bool		replaces_source;	/* and will continue its archive */

	const CtlStanza *stanza;
	CtlRecovery recovery;
	bool		is_refused;		/* a retry would fail, too */
	CtlLimits	limits;
	CtlChild	postmaster;
	PGconn	   *connection;		/* of the superuser, after recovery */
	const char *required;		/* see ctl_required_settings() */
} CtlReplay;

/* Plans the recovery. */
extern bool ctl_plan_replay(CtlReplay *replay, const CtlTarget *target);

/* Restores the backup's files.  It overwrites the directory, and reuses what an earlier call has fetched. */
extern bool ctl_fetch_backup(CtlReplay *replay);

/* Returns the settings that keep a server on that data from affecting anything else. */
extern CtlSettings ctl_isolating_settings(const CtlReplay *replay);

/* Replays the archive in a server that only this process can reach, checks for a gap, and connects. */
extern bool ctl_replay_archive(CtlReplay *replay);

/*
 * Updates old SQL objects, shuts that server down, and removes the settings of the recovery and the old
 * cluster's shared settings.
 */
extern bool ctl_end_replay(CtlReplay *replay);

/* Starts the recovered server with its own configuration, and leaves it running. */
extern bool ctl_start_replayed(CtlReplay *replay, const char *log_file);

/* ---- scratch_settings.c ---- */

/* Replaces the fetched backup's configuration.  The libraries and the directory of a member may be NULL. */
extern bool ctl_configure_scratch(const CtlReplay *replay, const char *libraries,
								  const char *member_directory);

/* Adds the locale of the recovered database, where the text of its configuration has none. */
extern void ctl_put_locale(CtlSettings *settings, PGconn *recovered, const char *configuration);

/* ---- local_cluster.c ---- */

/* A member on this machine.  NULL = unknown. */
typedef struct CtlLocalCluster
{
	PGconn	   *connection;		/* may have failed */
	const char *directory;
	const char *libraries;
} CtlLocalCluster;

/* Finds that member, lets its cluster archive the newest commits, and completes ctl_given_target. */
extern CtlLocalCluster ctl_prepare_local_cluster(const CtlOptions *options);

/* ---- unarchived.c ---- */

/* Prepares a search for a superuser's session on the primary of this member, whose server may be stopped. */
extern CtlSearch ctl_search_for_restore(const CtlOptions *options, const CtlIdentity *identity);

/*
 * Asks the primary for the target's timeline, and waits until it has archived its newest commits.  Returns
 * false after a warning if it has not.
 */
extern bool ctl_consult_primary(PGconn *primary, CtlTarget *target, int seconds);

/* ---- wrong_clocks.c ---- */

/*
 * Warns if a target time is in a period in which the primary's clock was wrong.  It asks `member`, or else
 * reads the local member's files.  Each argument may be NULL.
 */
extern void ctl_warn_of_wrong_clock(PGconn *member, const char *data_directory, const char *time);

/* ---- member_recovery.c ---- */

/* Checks that the backup is of the member's database, and that the member can fetch and replay its WAL. */
extern bool ctl_check_member_recovers(const char *directory, const CtlRecovery *recovery);

/*
 * Gives a member the settings of a recovery, in place of any earlier ones.  ctl_forget_target() undoes
 * that.
 */
extern bool ctl_write_recovery_settings(const char *directory, const CtlRecovery *recovery);

/* ---- backup_size.c ---- */

/*
 * Returns the room that a backup takes when it is restored into a directory.  `member` is a data directory
 * with similar data, or NULL.
 */
extern CtlSize ctl_size_of_backup(const CtlStanza *stanza, const CtlBackup *backup, const char *directory,
								  const char *member);

/* Checks that a backup can fit in the place of a member's data.  Prints an error, or warns in doubt. */
extern bool ctl_check_backup_fits(const CtlStanza *stanza, const CtlBackup *backup, const char *member);

/* ---- abandoned.c ---- */

/*
 * Checks that the recovery which has begun `timeline` on a running member has not followed a restore from
 * after its target time.  With allows_loss, or if that is unknown, it only warns.
 */
extern bool ctl_check_followed_timeline(const char *data_directory, uint32 timeline, bool allows_loss);

#endif							/* PGRAFTCTL_RESTORE_H */
