/*-------------------------------------------------------------------------
 *
 * hooks.h
 *	  What pgraft does in PostgreSQL's own processes (src/hooks), in HA mode.
 *
 * The design is described in src/hooks/README.md.  A function named pgraft_ha_install_...
 * is called once, in the postmaster, when the library is loaded.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HOOKS_H
#define PGRAFT_HOOKS_H

#include "access/xlogreader.h"
#include "nodes/pg_list.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"

/* ---- start.c ---- */
/*
 * Prepares the data directory and shared memory so that the server starts as a standby.
 * Called by the postmaster in shmem_startup_hook.
 */
extern void pgraft_ha_force_standby(void);

/* True if this start could not be that of a standby, because of wal_level = minimal. */
extern bool pgraft_ha_after_minimal_wal;

/*
 * The position that replay must reach at most.  A server that starts as a primary ends its
 * recovery with a checkpoint, and may confirm that record before it has left recovery.
 */
extern XLogRecPtr pgraft_ha_replay_owes;

/*
 * Sets aside each timeline's first segment that ends before the timeline begins, from the
 * segment of `from` on.  No walreceiver may write meanwhile.
 */
extern void pgraft_ha_set_segments_aside(XLogRecPtr from);

/*
 * Returns whether recovery has begun or ended.  The startup process has then read
 * pg_control, the signal files and the backup label.
 */
extern bool pgraft_ha_recovery_has_begun(void);

/* ---- promotion_undo.c: in the postmaster ---- */
/* Undoes the promotion that the marker stands for and returns true, unless recovery has ended since. */
extern bool pgraft_ha_undo_promotion(const char *marker);

/* Removes the WAL of a timeline that was begun at `fork`, and then its history file if there is one. */
extern void pgraft_ha_remove_timeline(TimeLineID timeline, XLogRecPtr fork);

/* ---- restore_end.c; `timeline` is the one that begins where the restore's recovery ends ---- */
/* Durably marks that recovery is about to end.  In the startup process, after redo. */
extern void pgraft_ha_mark_restore_end(TimeLineID timeline);

/* Repeats or completes a restore that was interrupted after that.  In the postmaster. */
extern void pgraft_ha_resume_restore(void);

/* Adds the timeline to the request of pgraftctl, if that lacks one, and removes the marker. */
extern void pgraft_ha_complete_restore(TimeLineID timeline);

/* Returns whether this server recovers as no standby does, or has not completed that. */
extern bool pgraft_ha_restore_is_unfinished(void);

/* ---- spare_segments.c ---- */
typedef struct PgraftSegment
{
	TimeLineID	timeline;
	XLogSegNo	number;
	bool		is_spare;		/* it is recycled or new, and has no WAL */
} PgraftSegment;

/* Returns whether the segment exists, and may have WAL of its position. */
extern bool pgraft_ha_segment_has_wal(TimeLineID timeline, XLogSegNo number);

/* Lists the segments after `last` in a palloc'd array, by timeline and number.  Returns its length. */
extern int	pgraft_ha_list_segments_after(XLogSegNo last, PgraftSegment **segments);

/*
 * Durably renames the spare segments after `fork` into segments of `timeline`.  A standby keeps one for the
 * first segment.  No WAL may come in, or be written, meanwhile.  Calls `on_progress`, unless it is NULL,
 * after each file.
 */
extern void pgraft_ha_move_spare_segments(TimeLineID timeline, XLogRecPtr fork, bool is_standby,
										  void (*on_progress) (void));

/* ---- stray_segments.c: in the postmaster ---- */
/* With summarize_wal, renames the segments that a gap separates from the WAL that recovery needs. */
extern void pgraft_ha_hide_stray_segments(void);

/* ---- wal_reader.c ---- */
/* Returns a palloc'd reader for the segments of *timeline only.  *timeline must outlive the reader. */
extern XLogReaderState *pgraft_ha_open_wal(XLogReaderRoutine *routine, TimeLineID *timeline);

/* Returns where the next record begins if one ends at lsn, skipping any page header. */
extern XLogRecPtr pgraft_ha_record_after(XLogRecPtr lsn);

/* ---- prepared_files.c ---- */
struct CheckPoint;

/* Reads the checkpoint at which recovery will begin.  Returns false if pg_wal lacks it. */
extern bool pgraft_ha_read_first_checkpoint(struct CheckPoint *checkpoint);

/*
 * Removes the state files of transactions that were prepared after the checkpoint at which recovery
 * will begin.  Called by the postmaster before there is a startup process.
 */
extern void pgraft_ha_remove_future_prepared(void);

/* Lets the startup process do the same, for a checkpoint that only the archive has. */
extern void pgraft_ha_install_prepared_files(void);

/* ---- cut.c ---- */
/*
 * Truncates the WAL as pgraft_ha_plan_cut() has planned, if at all.  Called by the
 * postmaster before there is a startup process.
 */
extern void pgraft_ha_cut_wal(void);

/*
 * Plans to truncate this standby's WAL at `end` at the next start, because the new primary
 * lacks the rest.  Returns false if a data file needs that WAL.
 */
extern bool pgraft_ha_plan_cut(TimeLineID timeline, XLogRecPtr end);

/* ---- recovery_shmem.c ---- */
/* Returns PostgreSQL's copy of pg_control in shared memory. */
extern struct ControlFileData *pgraft_ha_shared_control_file(void);

/* Wraps the startup and redo functions of the XLOG resource manager. */
extern void pgraft_ha_install_recovery_shmem(void);

/*
 * Raises the variables that size shared memory to what recovery needs.  Called before
 * shared memory is created.  The argument says that the last size was too small.
 */
extern void pgraft_ha_request_recovery_shmem(bool short_of_recovery_shmem);

/*
 * Puts the configured limits back in force in the enlarged shared memory.  For a standby or a restore,
 * also lowers the settings in the shared copy of pg_control, so that PostgreSQL's
 * comparison passes.  Called in shmem_startup_hook.
 */
extern void pgraft_ha_init_recovery_shmem(bool reads_archive);

/*
 * Restores the true settings in pg_control.  Call it once recovery has begun, and before it
 * replays anything.
 */
extern void pgraft_ha_restore_control_file(void);

/* ---- first_snapshot.c ---- */
/* Installs the hook that makes all commits from before the redo point visible on a standby. */
extern void pgraft_ha_install_first_snapshot(void);

/* ---- timeline_end.c ---- */
/*
 * Writes the missing segment of each timeline that began and ended in one segment, in the history of
 * `timeline`.  Call it after a promotion, before a standby can request that WAL.  Raises ERROR on failure.
 */
extern void pgraft_ha_keep_timeline_ends(TimeLineID timeline);

/*
 * Does the same on a standby, once for each timeline that it replays, and also for a longer timeline of which
 * only the end is missing.
 */
extern void pgraft_ha_watch_timeline_ends(void);

/*
 * Writes the last segment of the timeline that is being replayed, if it exists only under a
 * later timeline's name.  The startup process calls this before it replays a checkpoint or
 * an end of recovery.
 */
extern void pgraft_ha_keep_replayed_timeline(XLogReaderState *record);

/* ---- timeline_skip.c; `own` is the timeline that this server replays ---- */
/* Installs the hook that makes a restore skip the numbers that the cluster has, or may take soon. */
extern void pgraft_ha_install_timeline_skip(void);

/* Makes the next promotion choose a number above `taken`.  The skipped ones get `placeholder`. */
extern void pgraft_ha_skip_timelines(TimeLineID own, TimeLineID taken, const char *placeholder);

/* Returns the newest timeline as findNewestTimeLine() does, but never a skipped number. */
extern TimeLineID pgraft_ha_newest_timeline(TimeLineID own);

/*
 * Replaces with placeholders the history files of real timelines that the timeline
 * `followed` has skipped.  Returns whether there was one: recovery may be heading for it,
 * and would never turn back.
 */
extern bool pgraft_ha_replace_skipped_timelines(TimeLineID own, TimeLineID followed);

/* ---- unlogged.c ---- */
/*
 * Sets the data of unlogged tables aside after a clean shutdown of the primary, and cleans
 * up after an interrupted attempt.  Called in shmem_startup_hook, because the startup
 * process must find only files that PostgreSQL would have left.
 */
extern void pgraft_ha_keep_unlogged(bool as_standby);

/* Puts that data back, and sets the init forks aside instead.  Called before a promotion. */
extern void pgraft_ha_put_unlogged_back(void);

/*
 * Takes the next step after the end of recovery: restores the init forks, and later removes
 * the list.  Discards data that is still set aside.  Called in each turn out of recovery,
 * the first time before the fence opens.
 */
extern void pgraft_ha_complete_unlogged(void);

/*
 * Discards the saved data of unlogged tables.  The startup process calls this before it
 * replays a record.
 */
extern void pgraft_ha_forget_unlogged(void);

/* ---- claim.c ---- */
/* Returns whether "backup_label" is pgraft's claim, which prevents a start without pgraft. */
extern bool pgraft_ha_data_is_claimed(void);

/*
 * Writes the claim if it is missing, or removes it while a session takes a backup.
 * "pgraft ha" calls this in each turn once the server is a member and recovery has begun.
 * Raises ERROR on failure.
 */
extern void pgraft_ha_claim_data(void);

/*
 * Removes the claim, and raises FATAL on failure.  The removal is not durable: the next
 * start repeats it.
 */
extern void pgraft_ha_release_data(void);

/* Removes the claim until this session's backup has ended.  Called before pg_backup_start(). */
extern void pgraft_ha_record_backup(void);

/* Removes the claim until this process exits.  Only for a process that serves no clients. */
extern void pgraft_ha_lend_data(void);

/*
 * Raises ERROR if the data is claimed.  Called when a server that is not set up as a member
 * loads the library.
 */
extern void pgraft_ha_refuse_claimed_data(void);

/* ---- fence.c ---- */
/* Installs the hooks that check the lease for each statement. */
extern void pgraft_ha_install_fence(void);

/* ---- lease_wait.c ---- */
/*
 * Waits while the lease may return, until it has been missing for at_most milliseconds.
 * Returns the last result of pgraft_ha_admit().
 */
extern PgraftAdmit pgraft_ha_await_lease(raft_time at_most);

/* Waits for the lease, and raises ERROR 25006 if it does not return. */
extern void pgraft_ha_require_lease(void);

/*
 * Returns true if the sync set has the WAL before lsn.  Otherwise pauses as
 * pgraft_ha_await_standbys() does, and returns false.
 */
extern bool pgraft_ha_poll_standbys(XLogRecPtr lsn, int *polls);

/*
 * Pauses between two checks of the standbys.  *polls is initially 0.  Raises ERROR if the
 * statement is cancelled, or if the lease does not return.
 */
extern void pgraft_ha_await_standbys(int *polls);

/*
 * Sleeps for 1 ms, or for 10 ms after many polls, and processes interrupts.  Does not check
 * the lease.
 */
extern void pgraft_ha_pause_between_polls(int *polls);

/* Adds a hint that tells the client where to connect instead.  Call it within ereport(). */
extern int	pgraft_ha_hint_primary(void);

/* ---- precommit.c ---- */
/* Installs the hooks that check the lease and the sequences before a commit. */
extern void pgraft_ha_install_precommit(void);

/* ---- restore_order.c ---- */
/* Raises ERROR if this session is about to commit for a client, and a restore is ordered. */
extern void pgraft_ha_check_restore_order(void);

/* Returns whether an order has arrived since that check.  Called once, when the transaction has ended. */
extern bool pgraft_ha_restore_has_overtaken(void);

/* Returns whether a timeline of this server began with a restore. */
extern bool pgraft_ha_timeline_is_restored(TimeLineID timeline);

/* Ends the connection of a member's walreceiver if this server has restored data. */
extern void pgraft_ha_check_member_may_stream(void);

/* ---- sequences.c ---- */
/* Returns the OIDs of the sequences that this transaction has locked, as nextval() does. */
extern List *pgraft_ha_used_sequences(void);

/* Waits until the sync set has the WAL of these sequences.  Called before a commit. */
extern void pgraft_ha_await_sequences(List *sequences);

/* ---- backup_end.c ---- */
/* True if this transaction has prepared a call of pg_backup_stop(), and has not waited for it yet. */
extern bool pgraft_ha_stops_backup;

/* Returns whether the end of this session's base backup must wait for the sync set. */
extern bool pgraft_ha_backup_must_wait(void);

/* Waits until the sync set has the WAL of the backup that has just ended.  Raises ERROR if it cannot. */
extern void pgraft_ha_await_backup_wal(void);

/* Waits if necessary, once the prepared call of pg_backup_stop() has ended the backup. */
extern void pgraft_ha_check_backup_stop(void);

/* ---- decoding.c ---- */
/* Wraps the decoding functions, so that they wait for the sync set. */
extern void pgraft_ha_install_decoding(void);

/* ---- wal_gate.c ---- */
/* Installs the hook that withholds unconfirmed WAL from physical clients outside the cluster. */
extern void pgraft_ha_install_wal_gate(void);

/* ---- durable_wal.c: on the primary and on standbys ---- */
/*
 * Returns the position up to which the sync set is known to have the WAL: the end of a
 * record or of a page.
 */
extern XLogRecPtr pgraft_ha_durable_wal(void);

/*
 * Returns whether the records before lsn may leave the cluster.  If so, the next primary
 * must have them.
 */
extern bool pgraft_ha_rely_on_wal(XLogRecPtr lsn);

/*
 * Waits briefly for the sync set to get more WAL.  *polls is initially 0.  Raises ERROR if
 * no more can come.
 */
extern void pgraft_ha_await_durable_wal(int *polls);

/* ---- wal_messages.c ---- */
/* Offsets in a WAL data message: of its start position, and of the WAL itself. */
#define PGRAFT_WAL_START 1
#define PGRAFT_WAL_SENDER_END 9
#define PGRAFT_WAL_DATA 25

/* Returns the LSN that is stored at `bytes` in network byte order. */
extern XLogRecPtr pgraft_read_lsn(const char *bytes);

/* Stores an LSN at `bytes` in network byte order. */
extern void pgraft_write_lsn(char *bytes, XLogRecPtr lsn);

/* Returns the last end of a record up to `end`, or Invalid.  `data` is the WAL from `start` on. */
extern XLogRecPtr pgraft_last_record_end(const char *data, XLogRecPtr start, XLogRecPtr end);

/* Returns the end of the record that continues beyond page_end, or page_end if no record does. */
extern XLogRecPtr pgraft_split_record_end(const char *data, XLogRecPtr start, XLogRecPtr page_end);

/* ---- guard.c ---- */
/* Installs the hooks that withhold the answer to an unconfirmed commit. */
extern void pgraft_ha_install_guard(void);

/* ---- cancelled_commits.c ---- */
/* Installs the hook that keeps a cancelled commit waiting. */
extern void pgraft_ha_install_cancelled_commits(void);

/* Makes that hook work at any log_min_messages.  Called before a record that may wait for standbys. */
extern void pgraft_ha_watch_for_cancel(void);

/* Undoes that after the wait, and after an error. */
extern void pgraft_ha_stop_watching_for_cancel(void);

/* ---- visible_commits.c; wait_mode is as in syncrep.h ---- */
/* Returns the bytes of shared memory that the record of visible commits needs. */
extern Size pgraft_ha_visible_commits_size(void);

/* Creates that record.  Called in shmem_startup_hook. */
extern void pgraft_ha_create_visible_commits(void);

/*
 * Announces that this process will commit.  pgraft_ha_end_commit() must follow, also after an error.
 * may_be_shared says that other databases can see the commit, whatever this transaction has changed.
 */
extern void pgraft_ha_begin_commit(bool may_be_shared);

/* Ends the announcement.  The argument is the commit's end if the sync set may lack it, or Invalid. */
extern void pgraft_ha_end_commit(XLogRecPtr unconfirmed);

/*
 * Flushes the WAL before `end`, and waits until it may be acknowledged.  Returns false if the process is
 * cancelled or must exit first.  Raises no error.
 */
extern bool pgraft_ha_await_record(XLogRecPtr end, int wait_mode);

/* Does the same for all commits that this process can have seen. */
extern bool pgraft_ha_await_visible_commits(int wait_mode);

/* ---- retries.c ---- */
struct Node;
struct QueryDesc;

/* What a transaction has tried to do. */
typedef struct PgraftAttempt
{
	bool		writes;			/* to change replicated data */
	bool		opens_object;	/* lo_open(), whose mode no hook can see */
	bool		reads_object;	/* loread() */
} PgraftAttempt;

/* That of the current transaction.  guard.c resets it. */
extern PgraftAttempt pgraft_ha_attempt;

/*
 * Returns whether this transaction may be the retry of a write.  Opening a large object only
 * to read it is none.
 */
static inline bool
pgraft_ha_tries_to_write(void)
{
	return pgraft_ha_attempt.writes || (pgraft_ha_attempt.opens_object && !pgraft_ha_attempt.reads_object);
}

/* True within CALL and DO.  guard.c sets it. */
extern bool pgraft_ha_runs_procedure;

/* Adds a query to pgraft_ha_attempt.  Called after ExecutorStart(). */
extern void pgraft_ha_record_query(const struct QueryDesc *query);

/* Adds the call of a built-in function to pgraft_ha_attempt, if it is one for large objects. */
extern void pgraft_ha_record_call(Oid function);

/* Returns whether a utility statement tries to change replicated data without the executor. */
extern bool pgraft_ha_utility_writes(struct Node *statement);

/* Returns whether an ErrorResponse message says that something exists already, or no longer. */
extern bool pgraft_ha_says_already_done(const char *message, size_t length);

/* ---- origins.c ---- */
/*
 * Returns the replication origin under which this process applies changes for another tool.  Returns 0
 * if there is none, for a subscription, and in mode async.
 */
extern int	pgraft_ha_applied_origin(void);

/* Closes the connections that this background worker has opened.  Raises no error. */
extern void pgraft_ha_disconnect_worker(void);

/* ---- receiver.c ---- */
/* Wraps the functions in WalReceiverFunctions with those that enforce the seal. */
extern void pgraft_ha_install_seal(void);

/* ---- conninfo.c ---- */
/* Installs a check hook for primary_conninfo.  Raises ERROR if the current value is invalid. */
extern void pgraft_ha_install_conninfo(void);

/*
 * Returns the administrator's connection string with its host, address and port replaced.  The
 * walreceiver also passes `name`, which adds its application name and its member's secret.
 * Raises ERROR if the string is invalid.
 */
extern char *pgraft_ha_complete_conninfo(const char *conninfo, const char *host, const char *address,
										 uint32 port, const char *name);

/*
 * Returns the connection string of a replica outside the cluster: the administrator's, without a member's
 * name or secret.  `name` applies if the string has none.  Returns NULL if the string names no server.
 */
extern char *pgraft_ha_outside_conninfo(const char *conninfo, const char *name);

/* ---- outside_replica.c ---- */

/* Logs whether this server streams, if it is a replica outside the cluster.  Runs in the postmaster. */
extern void pgraft_ha_log_outside_replica(void);

/*
 * Returns NULL unless this walreceiver is to stream as a replica outside the cluster.  In that case it
 * puts the unwrapped functions back in this process, and returns the connection string.
 */
struct WalReceiverFunctionsType;
extern char *pgraft_ha_begin_outside_stream(const struct WalReceiverFunctionsType *unwrapped,
											const char *conninfo, const char *name);

/* ---- upstream_address.c ---- */

/* Returns the numeric address to use for a member's host, or "" if libpq is to look it up. */
extern char *pgraft_ha_choose_upstream_address(const char *host);

/*
 * Returns whether this host's addresses have changed since that walreceiver began to connect, or since the
 * last call.  0 stands for the last walreceiver that did.
 */
extern bool pgraft_ha_upstream_has_moved(const char *host, pid_t receiver);

/* ---- damage_file.c ---- */
/* Removes the damage file, and installs the log hook that writes it. */
extern void pgraft_ha_install_damage_file(void);

/* ---- space_errors.c ---- */
/* Installs the log hook that reports a full disk or quota to the consensus worker. */
extern void pgraft_ha_install_space_errors(void);

/* ---- replay.c ---- */
/* Wraps restore_command, and arranges for the startup process to get pgraft's signal handler. */
extern void pgraft_ha_install_replay(void);

/* Suffix of a timeline history file that start.c has set aside. */
#define PGRAFT_HA_FORKED ".forked"

/*
 * With `hurry`, makes replay cancel conflicting queries at once, and skip its delay.  Call
 * it repeatedly for as long as the cluster waits for replay.  Returns false if
 * a session has ignored its termination for so long that only a restart of recovery can
 * remove it.  Without `hurry`, restores the normal delays.
 */
extern bool pgraft_ha_hurry_replay(bool hurry);

/* Returns the pid of the startup process, or 0 if there is none. */
extern pid_t pgraft_ha_find_startup_process(void);

/* Returns whether an auxiliary process has this wait event.  Returns false for the pid 0. */
extern bool pgraft_ha_process_waits_for(pid_t pid, uint32 event);

/* Terminates a session as pg_terminate_backend() does, even if its process is stopped. */
extern void pgraft_ha_end_session(pid_t pid);

/*
 * Stops recovery from reading the archive, and kills a running restore_command.  Returns
 * false if the archive was open until now, since it may just have delivered more WAL.
 */
extern bool pgraft_ha_close_archive(void);

/* Lets recovery read the archive again. */
extern void pgraft_ha_open_archive(void);

/* Opens the archive without the timelines after this one, until it is closed.  It does not count as open. */
extern void pgraft_ha_open_archive_until(TimeLineID timeline);

/* Returns whether restore_command is set and recovery may use it. */
extern bool pgraft_ha_archive_is_open(void);

/* Returns restore_command as the administrator has written it. */
extern const char *pgraft_ha_restore_command(void);

/* Kills a shell and all its descendants. */
extern void pgraft_ha_kill_command(pid_t shell);

/* ---- archive_gate.c ---- */
/* What this server may archive.  Shared memory is reset to NOTHING at each start. */
typedef enum PgraftHaArchives
{
	PGRAFT_HA_ARCHIVES_NOTHING = 0,
	PGRAFT_HA_ARCHIVES_RECEIVED,	/* it streams from the primary */
	PGRAFT_HA_ARCHIVES_ALL		/* it is the primary, and enough standbys are
								 * on its timeline */
} PgraftHaArchives;

/* Sets what this server may archive, and wakes the archiver after a change.  Called by "pgraft ha". */
extern void pgraft_ha_open_own_archive(PgraftHaArchives what);

/*
 * Returns whether the archiver may archive files, after waiting for up to a second.  If
 * not, logs that `file` must wait.
 */
extern bool pgraft_ha_pass_archive_gate(const char *file);

/* Returns false, and logs that `file` must wait, if the backup repository may be another cluster's. */
extern bool pgraft_ha_may_use_repository(const char *file);

/* Raises an error if this session begins a backup into another cluster's repository. */
extern void pgraft_ha_check_backup_start(void);

/* ---- archive_refusal.c ---- */
/* Runs the administrator's command or library.  Returns whether it has archived the file. */
typedef bool (*PgraftArchiveFile) (const char *name, const char *path);

/*
 * Archives a file, and examines a failure.  Returns true if the archive has the file, or
 * refuses it and a copy is kept.  Called by the archiver.
 */
extern bool pgraft_ha_archive_or_keep(const char *name, const char *path, PgraftArchiveFile archive);

/* ---- archive_copies.c; all allocate in the current memory context ---- */
/* Durably copies a refused file.  Returns false after logging a failure. */
extern bool pgraft_ha_keep_refused(const char *name, const char *path);

/* Returns the names of the copies, sorted. */
extern List *pgraft_ha_list_refused(void);

/* Returns the path for the copy of a refused file. */
extern char *pgraft_ha_refused_path(const char *name);

/* ---- archive_fetch.c ---- */
typedef struct PgraftFetch
{
	const char *path;			/* where the file goes; set by the caller */
	raft_time	timeout;		/* in ms; set by the caller */
	raft_time	begun_at;
	pid_t		pid;			/* 0 = no command runs */
} PgraftFetch;

typedef enum PgraftFetchState
{
	PGRAFT_FETCH_RUNNING,
	PGRAFT_FETCH_DONE,
	PGRAFT_FETCH_FAILED			/* no such file, no answer, or no command */
} PgraftFetchState;

/*
 * Starts restore_command for a file.  The caller polls until the command has ended, and
 * removes the file.
 */
extern void pgraft_ha_begin_fetch(PgraftFetch *fetch, const char *name);

/* Returns the state of a fetch without waiting.  Kills the command once its timeout has expired. */
extern PgraftFetchState pgraft_ha_poll_fetch(PgraftFetch *fetch);

/* ---- archive_module.c ---- */
/* Makes pgraft the archiver's module, if archiving is on. */
extern void pgraft_ha_install_archive_module(void);

/* Returns whether archiving is on and a command or a library is set. */
extern bool pgraft_ha_is_set_to_archive(void);

/* ---- subscriber.c ---- */
/*
 * Wraps the functions through which apply workers talk to their publisher.  Call it after
 * pgraft_ha_install_seal(), whose wrappers it calls.
 */
extern void pgraft_ha_install_subscriber(void);

/* ---- session_probe.c ---- */
/* Installs the log hook that captures the errors of the session probe. */
extern void pgraft_ha_install_session_probe(void);

/* Gets the error that ends a probe.  It is not conclusive if a healthy server can raise it, too. */
typedef void (*PgraftProbeErrorHandler) (const ErrorData *error, bool is_conclusive);

/* Sets up the signals of a probe's process, and keeps its messages out of the server log. */
extern void pgraft_begin_probe(PgraftProbeErrorHandler handler);

/* Makes the probe exit quickly and quietly.  Later errors do not reach the handler. */
extern void pgraft_end_probe(void);

/*
 * Records that a client's session has started successfully.  That proves nothing about the
 * time after its login.
 */
extern void pgraft_ha_record_session(raft_time logged_in_at);

/* ---- clients.c ---- */
/* Installs the hook that delays or refuses new connections on a server without a lease. */
extern void pgraft_ha_install_clients(void);

/* Does a session's bookkeeping before each statement, and before each part of its execution. */
extern void pgraft_ha_before_statement(void);

/* ---- tablespaces.c ---- */
/* Wraps the redo function for tablespaces. */
extern void pgraft_ha_install_tablespaces(void);

/* Does so in the server of "pgraftctl scratch", which then uses no location that the WAL names. */
extern void pgraft_isolate_scratch_tablespaces(void);

/*
 * Returns how many tablespaces this server keeps in its data directory because it could not
 * use their location.
 */
extern int	pgraft_ha_count_kept_tablespaces(void);

/* ---- membership_cache.c ---- */
/* Installs the hook that discards the role memberships which a login has cached. */
extern void pgraft_ha_install_membership_cache(void);

/* ---- file_access.c ---- */
/* Installs the hooks that let members run pg_rewind through any database. */
extern void pgraft_ha_install_file_access(void);

/* ---- login_answer.c ---- */
/* Installs the hook that answers the logins with which members test their paths. */
extern void pgraft_ha_install_login_answer(void);

/* Returns whether this process serves such a login. */
extern bool pgraft_ha_is_login_test(void);

/* ---- member_roles.c ---- */
/* Installs the hooks that protect the members' roles and refuse revoked members. */
extern void pgraft_ha_install_member_roles(void);

/*
 * Returns the member whose secret is in a connection's "options", or else the member that
 * owns the role, or 0.
 */
extern uint32 pgraft_ha_member_of_login(const char *role, const char *options);

/* ---- reliance.c: operations that need a lease although they touch no table ---- */
/* Installs the hook that sees calls of built-in functions. */
extern void pgraft_ha_install_reliance(void);

/*
 * Returns whether a utility statement relies on the primary.  If so, remembers that until
 * the transaction ends.
 */
extern bool pgraft_ha_record_reliance(struct Node *statement);

/* Returns whether this transaction has relied on the primary, or the session holds an advisory lock. */
extern bool pgraft_ha_transaction_relies(void);

/*
 * Returns whether this transaction has read sequences as pg_sequences and pg_dump do, and has called
 * nothing that could draw from one.  Such a read takes the same lock as nextval().
 */
extern bool pgraft_ha_only_reads_sequences(void);

/* Resets what is remembered about the transaction.  Called at its end. */
extern void pgraft_ha_forget_reliance(void);

struct LockInstanceData;

/* Returns whether an entry of GetLockStatusData() is an advisory lock that was granted. */
extern bool pgraft_is_held_advisory_lock(const struct LockInstanceData *lock);

/*
 * Calls pgraft_ha_require_lease() if this transaction has relied on the primary and the
 * lease has ended.
 */
extern void pgraft_ha_check_reliance(void);

/* ---- commit_wait.c; wait_mode is as in syncrep.h ---- */
/* Overrides synchronous_standby_names, and installs the hook by which walsenders release commits. */
extern void pgraft_ha_install_commit_wait(void);

/* Makes commits wait for the sync set of this document.  "pgraft ha" calls this in each turn. */
extern void pgraft_ha_apply_sync(const PgraftHaDocument *document);

/* ---- layout.c ---- */
/*
 * Raises FATAL if the structures of settings or resource managers differ from this build's.
 * Call it before the hooks of HA mode are installed.
 */
extern void pgraft_check_table_layouts(void);

/*
 * Raises FATAL if a structure in shared memory differs from this build's.  Called in
 * shmem_startup_hook.
 */
extern void pgraft_check_shared_layouts(bool uses_walsenders);

/* ---- walsenders.c, also in consensus mode ---- */
typedef struct PgraftWalsender
{
	int			index;			/* index in WalSndCtl; less than
								 * max_wal_senders */
	pid_t		pid;
	const char *state;			/* as in pg_stat_replication */
	bool		streams;
	bool		sends_backup;
	bool		is_stopping;	/* the shutdown checkpoint does not wait for
								 * it */
	int			priority;		/* sync_priority of pg_stat_replication */
	XLogRecPtr	positions[3];	/* confirmed by its client, for each wait mode */
} PgraftWalsender;

/* Describes the walsender with this index.  Returns false if the entry is unused. */
extern bool pgraft_read_walsender(int index, PgraftWalsender *sender);

/* Describes this process.  Returns false if it is not a walsender. */
extern bool pgraft_read_own_walsender(PgraftWalsender *sender);

/* Sets the priority that pg_stat_replication shows, unless the walsender has exited. */
extern void pgraft_set_walsender_priority(const PgraftWalsender *sender, int priority);

/*
 * Wakes the sessions whose commits end at or before lsn.  Later commits wait.  Returns where the
 * last of those commits ends, or Invalid.  The caller holds SyncRepLock.
 */
extern XLogRecPtr pgraft_end_commit_waits(int wait_mode, XLogRecPtr lsn);

/* Returns whether this process is in the queue of the commits that wait for standbys. */
extern bool pgraft_own_commit_waits(void);

/* ---- sender_slots.c ---- */
/* This many walsenders can authenticate their clients while max_wal_senders others work. */
#define PGRAFT_HA_SPARE_SENDERS 8

/* Installs the hooks that give members precedence for walsenders. */
extern void pgraft_ha_install_sender_slots(void);

/* Returns the bytes of shared memory that the table of sender slots needs. */
extern Size pgraft_ha_sender_slots_size(void);

/* Creates that table.  Called in shmem_startup_hook. */
extern void pgraft_ha_create_sender_slots(void);

/* Records whether this walsender sends a base backup whose WAL stream need not wait for the sync set. */
extern void pgraft_ha_record_base_backup(bool passes_gate);

/* Returns whether this walsender's client has begun a base backup, in this or an older connection. */
extern bool pgraft_ha_belongs_to_base_backup(void);

/*
 * Terminates the walsenders of members whose certificate is revoked.  "pgraft ha" calls
 * this in each turn.
 */
extern void pgraft_ha_end_revoked_senders(void);

/* ---- sender_shutdown.c ---- */
/* The longest time for which clients outside the cluster can delay a shutdown checkpoint. */
#define PGRAFT_HA_CLIENTS_STOP_MS 3400

/* Installs the hook that disconnects outside clients if they hold up a shutdown. */
extern void pgraft_ha_install_sender_shutdown(void);

/* ---- senders.c ---- */
/* Defines the setting pgraft.standby, by which a walreceiver identifies its member. */
extern void pgraft_ha_define_standby(void);

/*
 * Returns whether a connection's "options" name a member, with or without proof.  `options`
 * may be NULL.
 */
extern bool pgraft_ha_claims_membership(const char *options);

/* Returns the member whose secret is in a connection's "options", or 0.  `options` may be NULL. */
extern uint32 pgraft_ha_proved_member(const char *options);

/*
 * Gets the positions that a member has confirmed, one for each wait mode.  They are Invalid
 * if it is not streaming.
 */
extern void pgraft_ha_standby_positions(uint32 member, XLogRecPtr *positions);

/* Returns the position that a member has flushed, or Invalid if it is not streaming. */
extern XLogRecPtr pgraft_ha_standby_flush(uint32 member);

/*
 * Returns the positions of a member that streams from this server, or from one of its relays.  Those of
 * a cascaded member are up to a few seconds old, and no commit may rely on them.
 */
extern PgraftStandbyProgress pgraft_ha_member_progress(uint32 member);

/*
 * Terminates the walsenders of servers that are no longer members.  Returns true if there
 * was one.  The primary, and any server that may be a relay, calls this once a second.
 */
extern bool pgraft_ha_end_nonmember_senders(PgraftHaDocument *document);

/* Returns the "options" by which the walreceiver's connection proves its member's identity. */
extern char *pgraft_ha_own_options(void);

/*
 * Terminates the walsenders of members that connected before the primary knew their secret,
 * so that they reconnect and count.  The primary, and any server that may be a relay, calls this in
 * each turn.
 */
extern void pgraft_ha_admit_members(PgraftHaDocument *document);

/* ---- first_segment.c: in the walreceiver ---- */
/* Renames a spare segment for a stream that begins a new timeline, just before its first WAL is written. */
extern void pgraft_ha_recycle_first_segment(TimeLineID timeline, XLogRecPtr start);

/* ---- stream_epoch.c: in the walreceiver ---- */
/* Durably records the epoch of a timeline of the open epoch's promotion, before streaming begins on it. */
extern void pgraft_ha_record_stream_epoch(const PgraftHaWal *promotion, TimeLineID timeline);

/* ---- confirmed.c: in the walreceiver ---- */
/* Remembers where the last complete record in a message from the primary ends. */
extern void pgraft_ha_record_received(const char *message, int length);

/* Records the replay position, which the first status update of a stream confirms. */
extern void pgraft_ha_record_stream_start(void);

/* Returns whether a later position has been recorded since then. */
extern bool pgraft_ha_stream_has_advanced(void);

/* Records the end of the last complete record that this standby status update has confirmed. */
extern void pgraft_ha_record_confirmed(const char *status);

/* ---- resent_wal.c ---- */
/* Notes the floor before a stream of that epoch's own timeline from its primary.  0 = any other stream. */
extern void pgraft_ha_expect_floor(uint64 epoch);

/*
 * Raises FATAL in the walreceiver if the sender of this message is below that floor, or if the message would
 * replace an intact, confirmed record with another.
 */
extern void pgraft_ha_check_resent_wal(TimeLineID timeline, const char *message, int length);

/* ---- half_record.c ---- */
/*
 * Exits the walreceiver if it was asked to start after the beginning of an incomplete
 * record, whose rest may never come.  The next walreceiver then starts at that
 * beginning.  Called before it connects, and before each timeline that it requests.
 */
extern void pgraft_ha_refuse_half_record(void);

/* ---- secret.c ---- */
#define PGRAFT_HA_STANDBY "pgraft.standby"

/*
 * Copies this member's secret into a buffer of PGRAFT_HA_SECRET_SIZE bytes, and creates the
 * secret if there is none.  Raises ERROR on failure.
 */
extern void pgraft_ha_own_secret(char *secret);

/*
 * Writes the SHA-256 of a secret in hexadecimal, into a buffer of the same size.  On
 * failure it writes "", which matches no member.
 */
extern void pgraft_ha_fingerprint(const char *secret, char *fingerprint);

/* Masks the secret in a connection string, for pg_stat_wal_receiver. */
extern void pgraft_ha_hide_secret(char *conninfo);

#endif							/* PGRAFT_HOOKS_H */
