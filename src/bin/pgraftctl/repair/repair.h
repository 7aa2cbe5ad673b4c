/*-------------------------------------------------------------------------
 *
 * repair.h
 *	  The commands that repair a member or a cluster, and the copying of data.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_REPAIR_H
#define PGRAFTCTL_REPAIR_H

#include "pgraft/epoch_kinds.h"

#include "pgraft/supervisor_policy.h"
#include "pgraft/task_policy.h"

#include "cli/command.h"
#include "cli/options.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "datadir/recovery_settings.h"

extern const CtlCommand ctl_cmd_rejoin;
extern const CtlCommand ctl_cmd_recover;
extern const CtlCommand ctl_cmd_accept;
extern const CtlCommand ctl_cmd_archive;

/* How a data directory is filled: by the options of a command, or by those of a task. */
typedef struct CtlCopyOptions
{
	const char *data_directory;
	const char *max_rate;
	int			timeout_seconds;
	const char *with;			/* the command that restores a backup, or NULL */
	bool		delta;
	bool		falls_back;		/* to a clone, if the backup cannot be used */
	int			node_id;		/* these two are passed to that command */
	const char *cluster_id;
} CtlCopyOptions;

/* ---- source.c ---- */

/* Returns whether this member belongs to a standby cluster. */
extern bool ctl_follows_source(const char *data_directory);

/*
 * Finds the primary within `seconds`, and sets source->conninfo.  If our server is `stopped`, a
 * primary without a lease may do.  In a standby cluster it is the source's primary, which only a repair
 * may use.  Returns false after an error message.
 */
extern bool ctl_find_source(const CtlOptions *options, int seconds, bool stopped,
							CtlSource *source);

/*
 * Finds the primary or the relay among the hosts of --from, or among those that this server recorded last.
 * The source gets the login of primary_conninfo.  Returns false after an error message.
 */
extern bool ctl_find_own_primary(const CtlOptions *options, int seconds, bool stopped, CtlSource *source);

/*
 * Asks pgraft_judge_replacement() about a stopped server.  Call it right before the first file changes.
 * Returns false after a message, with source->refusal, or with source->deposed if another source may do.
 */
extern bool ctl_may_replace_data(const char *data_directory, CtlSource *source);

/* Prints the error for a verdict that forbids a replacement, and returns its text. */
extern const char *ctl_refuse_replacement(const char *data_directory, PgraftReplaceVerdict verdict);

/* ---- turn.c ---- */

/* What a member's repairer needs to reach the leader, and the last answer. */
typedef struct CtlRepairer
{
	uint32		member;
	const char *cluster;		/* its number */
	const char *login;
	const char *hosts;			/* of the data members; NULL = not known */
	const char *ports;
	int			leader;			/* index of the host that is asked first */
	int			turn;
	int			awaits;			/* the member for which that turn waits */
} CtlRepairer;

/* Reads what the repairer of this member needs. */
extern void ctl_init_repairer(CtlRepairer *repairer, const char *data_directory);

/* Sends the state to the leader.  Returns the member's turn, or why there is none (repair_policy.h). */
extern int	ctl_tell_leader(CtlRepairer *repairer, PgraftRepairerState state);

/* Like ctl_tell_leader(), but waits up to ms for the leader's first decision. */
extern int	ctl_await_turn(CtlRepairer *repairer, PgraftRepairerState state, int ms);

/* Asks whether the server may stop for its task right now.  Sets *reason unless that is granted. */
extern PgraftStopAnswer ctl_ask_to_stop(const char *data_directory, const char **reason);

/* Tells the leader from now on that this member is being repaired, so that other repairs wait for it. */
extern void ctl_keep_turn(const char *data_directory);

/* Ends that, as the end of this process does. */
extern void ctl_release_turn(void);

/* ---- shared_settings.c ---- */

/* Gives a stopped server the primary's shared settings.  Returns true if they were different. */
extern bool ctl_fetch_shared_settings(const CtlOptions *options);

/* ---- recover.c ---- */

/*
 * Connects to the server in the data directory as soon as it allows that.  Returns NULL after an error
 * message.
 */
extern PGconn *ctl_wait_for_own(const CtlOptions *options);

/*
 * Waits until a recovery to a target has ended.  Returns false after an error message, for example if
 * recovery pauses at the target.
 */
extern bool ctl_has_reached_target(PGconn *connection, const CtlOptions *options);

/* Returns whether a server that was started has exited before the end of its recovery. */
extern bool ctl_recovery_has_died(const char *data_directory);

/* Returns whether the target is the connected member, and that has lost its majority. */
extern bool ctl_has_lost_majority(PGconn *connection, const char *target);

/*
 * After a confirmation, makes the connected member a cluster of its own, and in HA mode its primary.  Exits
 * if that fails.
 */
extern void ctl_recover(PGconn *connection, const CtlOptions *options);

/* ---- rules.c ---- */

/* A transfer that receives nothing. */
typedef struct CtlSilence
{
	int64		moving_ms;		/* from its start until it fell silent */
	int64		quiet_ms;
	int			denials;		/* CTL_PEER_IDLE in a row */
} CtlSilence;

/* What the source says about the sessions of such a transfer. */
typedef enum CtlPeer
{
	CTL_PEER_WORKS,				/* at a checkpoint, for example */
	CTL_PEER_IDLE,				/* or it does not answer at all */
	CTL_PEER_UNKNOWN			/* it is busy, or does not say */
} CtlPeer;

/* Returns true if it is time to query the source. */
extern bool ctl_is_overdue(const CtlSilence *silence);

/* Records the source's answer.  Returns true if the transfer is to be aborted. */
extern bool ctl_is_stalled(CtlSilence *silence, CtlPeer answer);

/* ---- clone.c ---- */

/*
 * Replaces the data of a stopped server, or fills an empty directory, by a copy of the source.
 * It waits up to --timeout for a busy source, and retries a stalled copy.  Returns false after an
 * error message, with source->deposed if another source may do.
 */
extern bool ctl_clone(const CtlCopyOptions *options, const char *consensus_directory, const char *node_id,
					  CtlSource *source);

/*
 * Like ctl_clone(), but leaves the old data alone, so its server may run.  Returns false with
 * source->lacks_room if the copy does not fit.  ctl_exchange_data() completes the clone.
 */
extern bool ctl_copy_beside(const CtlCopyOptions *options, const char *node_id, CtlSource *source);

/* Replaces the data of a stopped server by the complete copy.  Returns false after an error message. */
extern bool ctl_exchange_data(const char *data_directory, const char *consensus_directory);

/* Returns true if the source is too busy for a copy now. */
extern bool ctl_lacks_senders(const char *conninfo);

/* ---- copy_slot.c ---- */

/* Creates a replication slot on the source, and returns its name.  Returns NULL after a warning. */
extern char *ctl_create_copy_slot(const char *conninfo, const char *node_id);

/* Drops that slot, which may be NULL. */
extern void ctl_drop_copy_slot(const char *conninfo, const char *slot);

/* ---- copy_plan.c ---- */

/*
 * Finds the size of the source, and the directory for each of its tablespaces.  Sets *remove_old if the
 * copy fits only without the old data.  Returns false after an error message.
 */
extern bool ctl_plan_copy(const char *data_directory, const char *conninfo, const char *node_id,
						  CtlPlan *plan, bool *remove_old);

/* Returns whether `size` more bytes fit into the directory, beside the planned copy and the old data. */
extern bool ctl_leaves_room(const CtlPlan *plan, const char *directory, uint64 size);

/* Returns a sum of the free space on the server's disks, which only serves to notice a change. */
extern uint64 ctl_total_free_space(const char *data_directory);

/* ---- copy_size.c ---- */

/* Returns the room that a tablespace of the source takes on a disk that compresses so. */
extern CtlSize ctl_size_of_space(const char *conninfo, const CtlSpace *space, CtlCompression compression);

/* ---- transfer.c ---- */

typedef struct CtlSourceWal
{
	uint64		system_identifier;
	uint64		end;			/* of the flushed WAL */
	CtlHistory	history;		/* its text is NULL if it is not known */
} CtlSourceWal;

/* Queries the source through a replication connection.  Returns false after a warning. */
extern bool ctl_identify_source(const char *conninfo, CtlSourceWal *wal);

/* Returns whether the source is known to have removed the WAL at this position.  That needs no session. */
extern bool ctl_has_recycled_wal(const char *conninfo, uint64 lsn);

/* A command makes so many attempts before it fails. */
#define CTL_ATTEMPTS 3

typedef enum CtlTransfer
{
	CTL_TRANSFER_DONE,
	CTL_TRANSFER_FAILED,
	CTL_TRANSFER_STALLED,
	CTL_TRANSFER_NO_ROOM		/* beside the old data */
} CtlTransfer;

/* Returns the connection string with a new application_name, by which the source knows one transfer. */
extern char *ctl_name_transfer(const char *conninfo);

/* Opens a physical replication connection, with a name from ctl_name_transfer(). */
extern PGconn *ctl_connect_sender(const char *conninfo);

/*
 * Like ctl_name_transfer(), for a base backup, which then shows as a clone of that member.  node_id may be
 * NULL.
 */
extern char *ctl_name_clone(const char *conninfo, const char *node_id);

/* The slot that the primary keeps for a copy from a relay. */
typedef struct CtlCopySlot
{
	const char *conninfo;		/* of the primary */
	const char *name;
} CtlCopySlot;

/*
 * Runs the program until it exits or stalls, and shows its progress on a terminal.  argv ends with
 * NULL and has space for two more.  The program gets conninfo in that option.  It creates last_file,
 * which may be NULL, when only its children still have to receive something.  node_id is
 * that of ctl_name_clone().  slot, which may be NULL, is advanced as the program receives WAL.
 * With a plan, the program is ended before it has filled one of those disks.
 */
extern CtlTransfer ctl_run_transfer(char **argv, const char *option, const char *conninfo,
									const char *last_file, const char *node_id, const CtlCopySlot *slot,
									const CtlPlan *plan);

/* Like ctl_next_result(), for as long as the source works.  conninfo comes from ctl_name_transfer(). */
extern PGresult *ctl_await_transfer(PGconn *connection, const char *conninfo);

/*
 * Closes source->connection, and waits until is_busy() returns false.  Returns false, with source->busy,
 * when the time is over.  That is an error with a message, unless seconds is 0.
 */
extern bool ctl_wait_while_busy(CtlSource *source, bool (*is_busy) (const char *conninfo), int seconds);

/* ---- rewind.c ---- */

typedef enum CtlRewind
{
	CTL_REWIND_DONE,
	CTL_REWIND_LATER,			/* the source was busy or silent, and nothing
								 * has changed */
	CTL_REWIND_FAILED			/* the server must be cloned */
} CtlRewind;

/* Rewinds a stopped server.  It waits up to `seconds` for a busy source. */
extern CtlRewind ctl_rewind(const char *data_directory, const char *consensus_directory,
							const char *node_id, CtlSource *source, int seconds);

/* Whether a login may read the files of a server (file_access.c). */
typedef enum CtlAccess
{
	CTL_ACCESS_GRANTED,
	CTL_ACCESS_DENIED,
	CTL_ACCESS_BUSY,
	CTL_ACCESS_NO_ANSWER
} CtlAccess;

/* Tries the database that `conninfo` names.  If it denies the files, *names gets the other ones. */
extern CtlAccess ctl_try_database(const char *conninfo, PGresult **names);

/* Tries all databases.  *database is NULL unless access is granted.  It is denied only if each denies it. */
extern CtlAccess ctl_find_database(const char *conninfo, char **database);

/* Returns true if the source is too busy for a rewind now. */
extern bool ctl_lacks_session(const char *conninfo);

/* Adds a database in which this login may read the server's files.  Returns NULL if there is none. */
extern char *ctl_find_file_access(const char *conninfo);

/* Like ctl_tree_fingerprint(), for a data directory with its WAL and its tablespaces. */
extern uint64 ctl_data_fingerprint(const char *directory);

/* ---- checksums.c ---- */

/* Returns whether the control file in this directory enables data checksums. */
extern bool ctl_has_checksums(const char *directory);

/*
 * Returns whether the source is known to have data checksums that this member lacks.  No rewind works
 * then.
 */
extern bool ctl_only_source_has_checksums(const char *data_directory, const CtlSource *source);

/* Returns whether rewound pages fit their new control file.  Warns if the rewind has changed the setting. */
extern bool ctl_check_rewound_checksums(const char *directory, bool had_checksums);

/* Returns false after an error message if a restored backup enables checksums that its pages lack. */
extern bool ctl_check_backup_checksums(const char *directory);

/* ---- rewind_wal.c ---- */

/* The segments that a member has in common with the source of its rewind. */
typedef struct CtlSharedWal
{
	uint64		end;			/* the first other segment; 0 = not known */
	CtlHistory	history;		/* of the source */
	int			segment_size;
} CtlSharedWal;

/*
 * Finds those segments, fetches the missing ones that pg_rewind reads, and protects all from pg_rewind.
 * `directory` is that of ctl_begin_rewind().
 */
extern void ctl_keep_shared_wal(const char *data_directory, const char *directory, const char *conninfo,
								CtlSharedWal *shared);

/* Returns the connection string with which pg_rewind does not fetch them. */
extern char *ctl_without_shared_wal(const char *conninfo, const CtlSharedWal *shared);

/* Removes those that pg_rewind began to fetch just as the source removed them. */
extern void ctl_remove_truncated_wal(const char *data_directory, const CtlSharedWal *shared);

/* Fetches what rewound data lacks up to the fork.  Returns the name of a segment that is missing, or NULL. */
extern char *ctl_complete_wal(const char *data_directory, const char *directory, const char *conninfo,
							  const CtlSharedWal *shared);

/* ---- last_record.c ---- */

/*
 * Returns how the member's last acknowledged record compares with the source's WAL at that position.  Sets
 * source->failed_comparison if the result is unknown only because the source has not answered.
 */
extern PgraftRecordComparison ctl_compare_last_record(const char *data_directory, CtlSource *source,
													  PgraftHaPosition acknowledged);

/* ---- histories.c ---- */

/* Returns whether the member is known to have another history than some other member. */
extern bool ctl_has_other_history(const char *consensus_directory);

/* Returns whether its log is known to conflict with that member's. */
extern bool ctl_has_conflict_with(const char *consensus_directory, int id);

/* ---- fetch.c ---- */

/* Reads a part of a file on the primary.  Returns NULL after a failure.  A missing file has a null value. */
extern PGresult *ctl_read_chunk(PGconn *primary, const char *path, int64 offset, int64 length);

/*
 * Copies at most `limit` bytes of a file of the primary into the directory `data`, and pads it to `size`.
 * Returns why that has failed, or NULL.
 */
extern char *ctl_fetch_file(PGconn *primary, const char *data, const char *path, int64 limit, off_t size);

/*
 * Copies a segment of `size` bytes, or with 0 a history file, into the directory `data` durably.  Returns
 * false, and leaves no file, if that fails.
 */
extern bool ctl_fetch_wal_file(PGconn *primary, const char *data, const char *path, int size);

/* ---- unarchived_wal.c ---- */

/*
 * Adds the primary's unarchived WAL to a base backup, in at most half of the free space beyond `reserved`
 * bytes.  A failure only warns, because the copy is still usable.
 */
extern void ctl_fetch_unarchived_wal(const char *copy, const CtlSource *source, uint64 reserved);

/* ---- backup.c ---- */

/* Checks CTL_OPTS_REPAIR, and lets a backup fall back to a clone.  Returns false after an error message. */
extern bool ctl_check_repair_options(CtlOptions *options);

/*
 * Restores a backup over the data of a stopped member.  Returns false after a message, with
 * source->deposed if a clone needs another source.
 */
extern bool ctl_repair_from_backup(const CtlCopyOptions *options, const char *node_id, CtlSource *source);

/*
 * Reads how far a backup must catch up to have all that its stopped member has confirmed.  It waits up to
 * `seconds` for a busy source.  Returns false after a message, with source->deposed if another source may do.
 */
extern bool ctl_read_catch_up_target(CtlSource *source, int seconds, CtlSourceWal *wal);

/* Fills a directory by --with.  conninfo may be NULL.  Returns false after an error message. */
extern bool ctl_run_backup_command(const CtlCopyOptions *options, const char *directory,
								   const char *conninfo);

/*
 * Checks that a restored backup is from the source's past, adds the unarchived WAL from before it, and
 * records that target in it.  Returns false after an error message.
 */
extern bool ctl_admit_backup(const char *directory, const CtlSource *source, const CtlSourceWal *wal);

/* ---- task_options.c ---- */

/* Stores CTL_OPTS_REPAIR for the next task of the local member.  Returns false after an error message. */
extern bool ctl_leave_task_options(const CtlOptions *options);

/* Returns the options of a command that concern a copy. */
extern const CtlCopyOptions *ctl_copy_options(const CtlOptions *options);

/* Applies what was stored for a task that has just been taken. */
extern void ctl_take_task_options(CtlCopyOptions *options);

/* Removes the marker of "reinit --with", as each clone does.  Returns whether it was still there. */
extern bool ctl_remove_backup_marker(const char *data_directory);

/* ---- lost_data.c ---- */

/* Returns whether the source's cluster counts this server as a member.  Otherwise prints an error. */
extern bool ctl_check_counted(const char *data_directory, const CtlSource *source);

/* Prints the error for a server that is no longer a member, with the command that adds it again. */
extern void ctl_report_removed(const char *data_directory);

/* Adds a hint at how to create the member's login role again. */
extern void ctl_report_lost_login(const char *data_directory);

/* Warns that a foreign cluster with the same name has its primary at that host and port. */
extern void ctl_report_foreign_cluster(const char *data_directory, const char *endpoint);

/* Like ctl_is_witness(), and prints an error if it is one. */
extern bool ctl_refuse_witness(const char *data_directory);

/* ---- lost_transactions.c ---- */

/*
 * Records that the data must be kept, if a failover that this server has not seen has discarded
 * transactions.  Exits if it cannot write that.
 */
extern void ctl_record_discarded_wal(const char *data_directory, const CtlSource *source);

/*
 * Returns the epoch in which the source has dropped commits that the member knows were acknowledged.
 * Returns 0 if there is none, if that loss was accepted, or if a repair has already destroyed the data.
 */
extern uint64 ctl_find_unaccepted_loss(const char *data_directory, const char *consensus_directory,
									   CtlSource *source);

/* Records that the member's commits that this epoch has dropped may be discarded, after a copy is saved. */
extern bool ctl_accept_loss(const char *data_directory, uint64 epoch);

/* Returns whether a repair must first copy the old data aside. */
extern bool ctl_must_keep_old_data(const char *data_directory);

/* Records that no copy is needed for the loss that is recorded now.  Returns false after an error message. */
extern bool ctl_waive_old_data(const char *data_directory);

/* Returns whether a repair would first copy the old data aside, and has room for that. */
extern bool ctl_will_keep_old_data(const char *directory);

/* Returns false after an error message if that copy does not fit. */
extern bool ctl_can_keep_old_data(const char *directory);

/* Returns the space that the copy needs in the directory *parent, or 0 if there will be none. */
extern uint64 ctl_size_to_keep(const char *data_directory, char **parent);

/* Makes that copy of a stopped server, if it is needed.  Returns false after an error message. */
extern bool ctl_keep_old_data(const char *directory);

/* Returns whether a copy of the data fits at that path. */
extern bool ctl_has_room_to_save(const char *data_directory, const char *copy);

/* Copies a stopped server's data there.  Returns false after an error message, and then leaves nothing. */
extern bool ctl_save_data(const char *data_directory, const char *copy);

/* ---- logins.c ---- */

/* Lets all members log in to this restored primary.  Returns false if that must be retried. */
extern bool ctl_renew_login(const char *data_directory);

/* ---- pitr.c ---- */

/* Returns whether a timeline began at a recovery target, unless the data is a backup from --with. */
extern bool ctl_was_restored(const char *data_directory, uint32 timeline);

/* Returns whether that holds for any timeline in pg_wal.  It is for data whose timeline is unknown. */
extern bool ctl_may_be_restored(const char *data_directory);

/* Warns that the cluster does not continue with the restored data, and names the ways out. */
extern void ctl_report_restored(const char *data_directory);

/* Returns the recovery target as a line of postgresql.conf, or NULL if there is none. */
extern char *ctl_read_target(const char *data_directory);

/* ---- archive_probe.c ---- */

/* Returns whether the member's restore_command supplies this file, or is too slow to tell. */
extern bool ctl_archive_may_have(const char *data_directory, const char *name);

/* Returns whether it does so for certain. */
extern bool ctl_archive_has(const char *data_directory, const char *name);

/*
 * Searches the archive for WAL behind a gap at the fork of `timeline`, and sets *end to that fork.  Returns
 * the name of such a file, and sets *missing to the one before which recovery has ended.  Otherwise
 * returns NULL.
 */
extern char *ctl_find_archive_gap(const char *data_directory, uint32 timeline, uint64 *end, char **missing);

/*
 * Warns if the archive has a later timeline than the connected member will replay.  Returns it, or 0.
 * With that member's data directory it searches the archive.  With NULL it relies on the members' reports.
 */
extern uint32 ctl_warn_of_later_timeline(PGconn *connection, const char *data_directory);

/*
 * Returns the timelines that restores have abandoned since a restored backup, as text for a message.  Returns
 * NULL if there are none, or if its recovery is not to follow the latest timeline.
 */
extern char *ctl_find_abandoned_timelines(const char *data_directory);

/* Warns that the target may lie on one of these. */
extern void ctl_warn_of_abandoned_timelines(const char *list);

/* ---- positions.c ---- */

/*
 * Returns the number of the other member that has the most WAL after `lsn`, or PGRAFT_EVERY_MEMBER if that is
 * unknown, after a warning.  Returns 0 if none has any.
 */
extern uint32 ctl_find_later_wal(PGconn *connection, uint64 lsn);

/*
 * Queries each member for how much data it has, and prints a warning that compares them with the member
 * that is to begin an epoch of that kind.  target is the number of that member, or NULL for the
 * connected one.  Exits if it cannot read the list of members.
 */
extern void ctl_compare_positions(PGconn *connection, const char *target, PgraftEpochKind kind);

/*
 * Compares the members of a site.  Each row of `site` has a member's number, delay, priority and hold.
 * Returns the number of the best one, with which the others are compared, or NULL if none answers.
 */
extern const char *ctl_compare_site(PGconn *connection, const PGresult *site);

/*
 * Waits while the next primary replays the archive, which it ends itself if that stalls.  Returns
 * whether it did.
 */
extern bool ctl_await_archive(PGconn *connection);

/*
 * Warns if the last promotion has stopped waiting for the archive, or got nothing from it.  `later_timeline`
 * is the result of ctl_warn_of_later_timeline(), or 0.
 */
extern void ctl_warn_of_archive(PGconn *connection, uint32 later_timeline);

/*
 * Returns the value of a query, or NULL.  It reconnects: a primary without a majority may end its
 * sessions.
 */
extern char *ctl_query_connected(PGconn *connection, const char *sql);

/* ---- takeover.c ---- */

/* After a confirmation, makes the best member of a standby site the primary.  Exits if that fails. */
extern void ctl_take_over(PGconn *connection, const CtlOptions *options, const char *site);

#endif							/* PGRAFTCTL_REPAIR_H */
