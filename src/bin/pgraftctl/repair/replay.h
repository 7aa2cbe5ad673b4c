/*-------------------------------------------------------------------------
 *
 * replay.h
 *	  Restores a backup of pgBackRest for a new cluster, and replays the archive.
 *
 * The PGBACKREST_* variables name the repository and the recovery target.  The repository is only read.
 * A function that returns false has printed an error, unless it answers a question.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_REPAIR_REPLAY_H
#define PGRAFTCTL_REPAIR_REPLAY_H

#include "repository/repository.h"
#include "util/spawn.h"

/* ---- replay_target.c ---- */

/* The newest WAL in a repository. */
typedef struct CtlArchiveEnd
{
	int			database;		/* its number in the stanza */
	char		segment[25];	/* "" = unknown */
} CtlArchiveEnd;

/* Converts a time with a zone to UTC for pgBackRest, and sets *seconds.  Returns NULL if it is invalid. */
extern char *ctl_parse_target_time(const char *text, time_t *seconds);

/* Returns whether a variable of pgBackRest has this value, or is unset. */
extern bool ctl_is_unset_or(const char *variable, const char *value);

/* Returns the time that the variables give as the recovery target, or 0. */
extern time_t ctl_target_time(void);

/* Checks that this time has passed. */
extern bool ctl_check_target_time(void);

/* Like ctl_read_stanza(), for the repository of the variables. */
extern CtlStanza ctl_read_source_stanza(void);

/* Queries the repository for the end of the archive. */
extern bool ctl_read_archive_end(CtlArchiveEnd *end);

/*
 * Returns the recovery_target_timeline that leads from a backup's timeline to the target time.  That is
 * "latest", unless a point-in-time recovery has abandoned the timeline since.  Appends the history files of
 * such recoveries to `later_restores`.  Returns NULL after an error.
 */
extern const char *ctl_choose_target_timeline(const CtlArchiveEnd *end, uint32 of_backup,
											  PQExpBuffer later_restores);

/* ---- archived_dump.c ---- */

/* In the data directory */
#define CTL_DUMP_FILE "pgraft.dump"

/* Copies the dump that this primary has just saved to its archive. */
extern bool ctl_archive_dump(PGconn *primary, const char *directory);

/*
 * Replaces a backup's dump with the newest one before the target.  `replayed` has the fetched WAL files, one
 * in each line.  A failure is only a warning.
 */
extern void ctl_fetch_newer_dump(const char *directory, int database, const char *replayed);

/* ---- separation.c: a failed query exits ---- */

/* Checks that an owner file lists at most one cluster, unless the variables choose backup and timeline. */
extern bool ctl_check_single_writer(const char *owner);

/* Returns the settings without which a start would fail or discard data, or NULL after an error. */
extern char *ctl_required_settings(const char *directory, int min_prepared);

/* Takes the passwords and LOGIN from the old members' roles. */
extern void ctl_revoke_member_logins(PGconn *connection);

/* Disables all subscriptions, and detaches them from their slots.  Returns their names, or NULL. */
extern char *ctl_detach_subscriptions(PGconn *connection);

/* Removes all passwords.  Returns the roles except the superuser, the proxy and `application`, or NULL. */
extern char *ctl_remove_passwords(PGconn *connection, const char *application);

/*
 * Gives a cleanly stopped database a new system identifier, in initdb's format, and WAL that matches it.
 * PostgreSQL and pgBackRest then refuse to mix it with its source.
 */
extern bool ctl_renew_system_identifier(const char *directory);

/* ---- replay.c ---- */

typedef struct CtlReplay
{
	/* The caller sets these. */
	const char *directory;
	const char *spool;			/* a temporary directory outside of it */
	bool		allows_loss;
	bool		replaces_source;	/* and will continue its archive */

	bool		is_refused;		/* a retry would fail, too */
	CtlChild	postmaster;
	PGconn	   *connection;		/* of the superuser, after recovery */
} CtlReplay;

/* Restores the backup's files.  It overwrites the directory, and reuses what an earlier call has fetched. */
extern bool ctl_fetch_backup(CtlReplay *replay);

/* Replays the archive in a server that only this process can reach, checks for a gap, and connects. */
extern bool ctl_replay_archive(CtlReplay *replay);

/* Shuts that server down, and removes the settings of the recovery and the old cluster's shared settings. */
extern bool ctl_end_replay(CtlReplay *replay);

#endif							/* PGRAFTCTL_REPAIR_REPLAY_H */
