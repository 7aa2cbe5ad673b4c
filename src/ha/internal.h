/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  Declarations shared by the files of the "pgraft ha" worker.
 *
 * README.md describes the design, and says which file does what.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HA_INTERNAL_H
#define PGRAFT_HA_INTERNAL_H

#include "access/xlogdefs.h"
#include "access/xlogreader.h"
#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_policy.h"

/* ---- position.c ---- */
/*
 * Checks whether WAL that ends at `end` is less than this server has confirmed.  Logs a
 * loss once, and publishes it as one of the member's problems.
 */
extern void pgraft_ha_show_lost_wal(XLogRecPtr end);

/*
 * Checks once whether recovery has ended before the confirmed position.  Called first in
 * each turn out of recovery.
 */
extern void pgraft_ha_check_recovery_end(void);

/* Forgets a loss of WAL, because the cluster has made this server its primary at `fork`. */
extern void pgraft_ha_accept_loss(XLogRecPtr fork);

/* Advances the position file of a serving primary.  Called in each turn. */
extern void pgraft_ha_record_primary_position(void);

/* Publishes whether this server keeps acknowledged commits that the primary lacks, and logs that once. */
extern void pgraft_ha_show_kept_commits(bool keeps_commits);

/* Returns the epoch in a state file that has nothing else, or 0. */
extern uint64 pgraft_ha_read_epoch(PgraftMemberFile file);

/*
 * Returns the position up to which the data files have changes, and sets *backup_ended if
 * the end of the base backup has been replayed.  A copy whose WAL ends before that position
 * can neither become the primary nor stream from one that lacks those changes.  Nor can it
 * become the primary before its backup has ended.
 */
extern XLogRecPtr pgraft_ha_needed_position(bool *backup_ended);

/* ---- seal.c ---- */
/*
 * Stops this server from receiving and acknowledging WAL, and terminates the walreceiver.
 * A walreceiver that only waits, for a server or for `epoch` to open, stays.  Returns true
 * once the end of the local WAL is known (*lsn on *timeline).  Call it again until then.
 */
extern bool pgraft_ha_seal(uint64 epoch, XLogRecPtr *lsn, TimeLineID *timeline);

/* Returns whether no WAL can come in, from a server or from the archive, until this process allows it. */
extern bool pgraft_ha_is_sealed(void);

/* Returns whether the seal is open and a walreceiver is streaming. */
extern bool pgraft_ha_receives(void);

/* Replaces a walreceiver that waits for an old or silent address of this host.  TCP would try for minutes. */
extern void pgraft_ha_redirect_receiver(const char *host);

/* Lets the walreceiver connect to the server that is being promoted for this epoch. */
extern void pgraft_ha_let_connect(uint64 epoch, const char *host, uint32 port);

/*
 * Lets the walreceiver stream the WAL of the given promotion from this server address.  `relay` is the
 * member there, or 0 if that is the primary.
 */
extern void pgraft_ha_open_seal(const PgraftHaWal *promotion, const char *host, uint32 port, uint32 relay);

/* ---- reconnect.c ---- */
/*
 * Wakes recovery if it sleeps before its next attempt to get WAL and that attempt is due.
 * Called after each turn.  Returns the milliseconds until the next call.
 */
extern long pgraft_ha_hasten_reconnect(void);

/* ---- timeline.c ---- */
/*
 * Returns the tag of the promotion that began this timeline at `fork`, or 0 if that WAL is
 * not on this server.
 */
extern uint64 pgraft_ha_timeline_tag(TimeLineID timeline, XLogRecPtr fork);

/* Returns where a timeline begins, or InvalidXLogRecPtr if it has no history file. */
extern XLogRecPtr pgraft_ha_timeline_begin(TimeLineID timeline);

/*
 * Finds the epoch and the tag of a timeline on this server.  Returns false if the document
 * has no promotion with that WAL.  The answer is cached, because the timeline's first
 * segment will be removed.
 */
extern bool pgraft_ha_recognize_timeline(const PgraftHaDocument *document, TimeLineID timeline,
										 PgraftHaWal *wal);

/* ---- wal_end.c ---- */
/*
 * Finds the end of the complete WAL records on this standby, whether replayed or not.  No
 * WAL may be added meanwhile.  Returns false if the search is not finished; call it again
 * then.
 */
extern bool pgraft_ha_find_end(XLogRecPtr *lsn, TimeLineID *timeline);

/* Makes the next search begin at the replayed position again. */
extern void pgraft_ha_forget_end(void);

/*
 * Returns whether replay has stopped at a record that this server has confirmed and cannot
 * read.  A walreceiver may be running: it changes nothing before the confirmed position.
 */
extern bool pgraft_ha_replay_meets_damage(void);

/* ---- promote.c ---- */
/*
 * Requests the promotion of this sealed server.  One that is under way serves the document's epoch
 * instead.
 */
extern void pgraft_ha_promote(const PgraftHaDocument *document, uint64 tag);

/* With `hold`, keeps a promotion from leaving recovery, if it is not too late.  Without, lets it go on. */
extern void pgraft_ha_hold_promotion(bool hold);

/* Gets this server's timeline and the position where it began.  The server must be out of recovery. */
extern void pgraft_ha_find_fork(TimeLineID *timeline, XLogRecPtr *fork);

/*
 * Requests and polls the checkpoint after a promotion.  Returns true if it is complete, or
 * if none is needed.  With any_promotion, this also covers a promotion that pgraft did not
 * request.
 */
extern bool pgraft_ha_finish_promotion(bool any_promotion);

/* ---- promotion_progress.c ---- */
/* Publishes that the promotion has been requested, or has made progress. */
extern void pgraft_ha_record_promotion_progress(void);

/*
 * Publishes when the requested promotion last made progress, logs a stall, and wakes the processes that it
 * waits for.  Called in each turn until recovery has ended.
 */
extern void pgraft_ha_watch_promotion(void);

/* Returns whether the startup process is stopped, or is in a call that no signal ends. */
extern bool pgraft_ha_startup_is_stuck(void);

/* ---- demote.c ---- */
/*
 * Terminates the sessions of a primary that may have been replaced, once after each loss of
 * the lease.  A client that connects later wants to inspect the server, and stays.  Called
 * in each turn.
 */
extern void pgraft_ha_send_clients_away(void);

/*
 * Terminates client sessions, and background workers that have written something.  Returns
 * their number, and stores their sorted process ids in `pids`, which has MaxBackends
 * elements.  Dormant sessions are included only with also_dormant: they have been idle for
 * a second, outside a transaction, and hold no advisory lock.
 */
extern int	pgraft_ha_signal_sessions(pid_t *pids, bool also_dormant);

/* Returns how many of these sessions still exist.  `pids` must be sorted. */
extern int	pgraft_ha_count_sessions(const pid_t *pids, int n);

/* Terminates all sessions, and waits briefly for them to exit. */
extern void pgraft_ha_end_sessions(void);

/* Fences this server, and has the postmaster restart it as a standby.  Does not return. */
extern void pgraft_ha_demote(const char *reason) pg_attribute_noreturn();

/* Has the postmaster restart the recovery of this standby.  Does not return. */
extern void pgraft_ha_restart_recovery(const char *reason) pg_attribute_noreturn();

/* ---- switchover.c, on the primary ---- */
/* Forgets an earlier switchover, and requests a checkpoint. */
extern void pgraft_ha_begin_handover(const PgraftHaDocument *document);

/* Returns whether a checkpoint has completed since pgraft_ha_begin_handover(). */
extern bool pgraft_ha_handover_is_checkpointed(void);

/*
 * Requests that poolers and proxies pause their clients.  Returns true when they have, or have
 * taken too long.
 */
extern bool pgraft_ha_pause_clients(const PgraftHaDocument *document, raft_time since);

/* Terminates the busy sessions of a fenced server.  Returns true when they have exited. */
extern bool pgraft_ha_end_busy_sessions(void);

/*
 * Flushes the WAL, and prevents any more from being written.  Returns its end, or Invalid
 * if more was flushed in between.
 */
extern XLogRecPtr pgraft_ha_hold_wal(void);

/* Undoes pgraft_ha_hold_wal(), if it is in effect. */
extern void pgraft_ha_release_wal(void);

/* ---- proxies.c ---- */
/*
 * Requests that the proxies release this server.  Returns true when all that answer have done so,
 * or limit_ms after the first call.
 */
extern bool pgraft_ha_leave_proxies(int limit_ms);

/* Logs each proxy that has not released this server. */
extern void pgraft_ha_log_busy_proxies(void);

/*
 * Serves pgraft_hold_clients().  Otherwise withdraws that request, unless a switchover or a task is still
 * about to stop this server.  Called in each turn.
 */
extern void pgraft_ha_watch_proxies(const PgraftHaDocument *document, bool task_stops_server);

/* ---- poolers.c ---- */
/* Starts "pgraft poolers" if there are poolers and it is not running.  Called in each turn. */
extern void pgraft_ha_watch_poolers(void);

/*
 * Requests that the poolers pause for the switchover or the hold with this serial number.  This primary
 * has been ready since `since`.  Returns true when it need not wait for them any longer.
 */
extern bool pgraft_ha_pause_poolers(const PgraftHaDocument *document, uint64 serial, raft_time since);

/* ---- source.c ---- */
/* Starts "pgraft source" if it should run, and records the source for pgraftctl.  Called in each turn. */
extern void pgraft_ha_watch_source(const PgraftHaDocument *document);

/* Fills the command if "pgraftctl init" has prepared this server as the first of a standby cluster. */
extern void pgraft_ha_read_first_source(PgraftHaSourceCommand *source);

/* Adds what the relay of a standby cluster knows to the role policy's input. */
extern void pgraft_ha_observe_source(PgraftStandbyInput *standby);

/* Keeps the recovery of this relay reading the archive that is the source.  Called in each turn. */
extern void pgraft_ha_read_source_archive(void);

/* Returns the newest position of the source that this relay knows in the epoch, or Invalid. */
extern XLogRecPtr pgraft_ha_source_position(const PgraftHaDocument *document);

/* Adds the problems of the source to this member's report, if it watches the source. */
extern void pgraft_ha_find_source_problems(const PgraftHaDocument *document, PgraftProblems *problems);

/* ---- source_worker.c ---- */
/* Returns whether this server polls the hosts of the cluster's source, or of its former one. */
extern bool pgraft_ha_watches_source(const PgraftHaDocument *of);

/* ---- auto_conf.c ---- */
/* Changes a setting of pgraft.auto.conf in memory.  A NULL value removes it. */
extern void pgraft_ha_set_auto(const char *name, const char *value);

/* Returns a setting of that file, or NULL if it is not set there. */
extern const char *pgraft_ha_get_auto(const char *name);

/* Writes the file and triggers a reload, if anything has changed.  Raises ERROR on failure. */
extern void pgraft_ha_write_auto(void);

/* Rewrites pgraft.auto.conf if it is missing, changed or from an earlier release.  Returns whether it did. */
extern bool pgraft_ha_restore_auto(void);

/*
 * Returns whether postgresql.conf, or a file that it includes other than pgraft.auto.conf,
 * has this setting.  Also returns true if the files have an error, which the postmaster
 * reports.
 */
extern bool pgraft_ha_is_set_manually(const char *name);

/* ---- includes.c ---- */

/* After a reload, saves the configuration if it is complete, and otherwise logs what it has lost. */
extern void pgraft_ha_watch_includes(void);

/* ---- clock_periods.c ---- */
/* Updates this member's copy of the periods with a wrong clock.  Can raise an error. */
extern void pgraft_ha_copy_clock_periods(void);

/* ---- cluster_conf.c ---- */
/* Applies the cluster's shared settings to this server.  Called in each turn. */
extern void pgraft_ha_watch_settings(const PgraftHaDocument *document);

/*
 * Returns whether this process has not read the cluster's current settings, for example because their
 * file was deleted.  Its values must not weaken the cluster's durability then.
 */
extern bool pgraft_ha_lacks_shared_settings(void);

/* Proposes a value for one of pgraft's own keys, unless it has one.  The caller retries. */
extern void pgraft_ha_put_back(const char *key, const char *value);

/*
 * Sends a request to the consensus worker, and waits for at most a second.  Returns false
 * instead of raising an error.
 */
extern bool pgraft_ha_try_call(PgraftCall *call);

/* ---- cluster_hba.c ---- */
/* Applies the shared rules of pg_hba.conf to this server.  Called in each turn. */
extern void pgraft_ha_watch_hba(void);

/* ---- space.c ---- */
/* Returns the total size of the segments in pg_wal, in bytes. */
extern uint64 pgraft_ha_wal_size(void);

/*
 * Adjusts max_slot_wal_keep_size to the disk.  Called in each turn.  It ignores small
 * changes, which are not worth a reload, and changes nothing while clients wait for a
 * primary.
 */
extern void pgraft_ha_watch_space(const PgraftHaDocument *document);

/* ---- relays.c ---- */
/* Runs one step of the relay policy on the primary, and proposes its command. */
extern void pgraft_ha_watch_relays(const PgraftHaDocument *document);

/* ---- sync_quorum.c ---- */
/* Runs one step of the sync policy on the primary, and proposes its commands. */
extern void pgraft_ha_watch_sync(const PgraftHaDocument *document);

/*
 * Returns whether enough standbys are on the timeline that began at `fork` that no failover
 * can miss it.
 */
extern bool pgraft_ha_is_followed(const PgraftHaDocument *document, XLogRecPtr fork);

/* ---- slot_access.c ---- */
/* A snapshot of one slot. */
typedef struct PgraftHaSlotState
{
	bool		exists;
	bool		active;
	bool		is_physical;	/* and not temporary */
	bool		is_lost;		/* it was invalidated */
	bool		holds_xmin;		/* old row versions are kept for it */
	XLogRecPtr	restart_lsn;	/* Invalid = it retains no WAL */
} PgraftHaSlotState;

/* Returns the state of the slot with this name. */
extern PgraftHaSlotState pgraft_ha_slot_state(const char *name);

/*
 * Creates a physical slot that retains all WAL from the last checkpoint on.  Logs an error
 * instead of raising it.
 */
extern void pgraft_ha_create_slot(const char *name);

/*
 * Sets the restart position of a slot that is neither in use nor invalidated.  Logs an
 * error instead of raising it.
 */
extern void pgraft_ha_move_slot(const char *name, XLogRecPtr position);

/*
 * Sets the position of a physical slot that is neither in use nor invalidated, or creates it there with
 * this marker.  An invalid position invalidates it.  Logs an error instead of raising it.
 */
extern void pgraft_ha_place_slot(const char *name, XLogRecPtr position, const PgraftSlotMarker *marker);

/* Replaces the marker of a slot.  Logs an error instead of raising it. */
extern void pgraft_ha_mark_slot(const char *name, const PgraftSlotMarker *marker);

/* Returns whether the slot exists and a process is using it. */
extern bool pgraft_ha_slot_is_active(const char *name);

/* Drops a slot unless it is in use.  Logs an error instead of raising it. */
extern void pgraft_ha_drop_slot(const char *name);

/*
 * Clears the xmin of a slot that is not in use.  With hot_standby_feedback a slot keeps the
 * xmin of its member's queries.  A standby would feed that back to the primary for as long
 * as the slot exists, and vacuum would stop removing rows.  A member that returns sends its
 * xmin again.
 */
extern void pgraft_ha_forget_xmin(const char *name);

/* ---- slots.c ---- */
/*
 * Creates, advances and drops replication slots, about once a second.  Called in each turn
 * of a serving primary or a streaming standby, and at no other time: a slot costs a flush,
 * which must not hold up a failover.
 */
extern void pgraft_ha_watch_slots(PgraftHaDocument *document);

/*
 * Proposes at intervals the positions from which the members and the archive need WAL.
 * Before a handover it proposes the archive's progress at once.  Otherwise the next primary
 * would report a gap for archived WAL that it lacks.
 */
extern void pgraft_ha_publish_positions(const PgraftHaDocument *document, bool before_handover);

/*
 * Moves the members' slots back to the last redo point, before a promotion.  A rewound
 * member replays from the redo point of its last common checkpoint, and pg_rewind takes
 * that WAL from the new primary.  A standby has all WAL since its last restartpoint, which
 * is no later.
 */
extern void pgraft_ha_keep_wal_for_rewinds(const PgraftHaDocument *document);

/*
 * Keeps the shutdown checkpoint of a primary from removing the WAL since the checkpoint before it.  pg_rewind
 * reads that WAL if a standby takes over meanwhile.
 */
extern void pgraft_ha_keep_wal_for_own_rewind(const PgraftHaDocument *document);

/* ---- logical_slots.c ---- */
/*
 * Drops the logical slots that remain from this server's time as the primary, and clears
 * the xmin of such physical slots.
 */
extern void pgraft_ha_drop_left_slots(const PgraftHaDocument *document);

/* Returns the hashed name of a slot that PostgreSQL has not finished synchronizing, or 0. */
extern uint32 pgraft_ha_find_unsynced_slot(void);

/* Adjusts the settings of PostgreSQL's slot synchronization, from PostgreSQL 17 on. */
extern void pgraft_ha_watch_failover_slots(const PgraftHaDocument *document);

/* ---- permanent_slots.c ---- */
/*
 * Creates and releases the primary's permanent slots, once a second or at_once.  Returns true, with their
 * description, if a record is due.
 */
extern bool pgraft_ha_provide_permanent_slots(bool at_once, PgraftPermanentSlots *slots);

/* Gives a new primary each slot of the last record, even one that has lost its WAL. */
extern void pgraft_ha_inherit_permanent_slots(void);

/* Makes a standby's copies agree with the last record. */
extern void pgraft_ha_follow_permanent_slots(const PgraftHaDocument *document);

/* Adds a permanent slot that this server could not serve to the report, and one that nobody reads. */
extern void pgraft_ha_find_permanent_problems(PgraftProblems *problems);

/* ---- slot_record.c ---- */
/*
 * Writes the primary's logical and permanent slots into the WAL if they have changed.  Mere
 * confirmations wait for up to a second, except with at_once.  Raises no error.
 */
extern void pgraft_ha_record_slots(bool at_once);

/*
 * Drops the copies of logical slots from which a consumer could miss commits.  Out of recovery it acts
 * once, and lets consumers read the others.  In a standby cluster it drops all.
 */
extern void pgraft_ha_drop_unfit_copies(const PgraftHaDocument *document);

/* Adds to the report the logical slots that a failover would lose, and one that nobody reads. */
extern void pgraft_ha_find_slot_problems(const PgraftHaDocument *document, PgraftProblems *problems);

/* ---- archive.c, on the primary ---- */
/* Completes a WAL segment to test the archive with, or for an overdue commit.  Called in each turn. */
extern void pgraft_ha_serve_archiver(void);

/*
 * Marks for archiving what the old primary may not have archived.  It acts once per epoch,
 * and must be called before the first checkpoint can remove WAL.
 */
extern void pgraft_ha_take_over_archive(PgraftHaDocument *document);

/* ---- archive_age.c ---- */
/*
 * Returns the position up to which all WAL is archived.  Without an archive, or with
 * archive_mode = always, returns the flush position.
 */
extern XLogRecPtr pgraft_ha_archived_until(void);

/* Begins to measure, once the segments that this server must archive are marked.  Later calls do nothing. */
extern void pgraft_ha_begin_archive_age(const PgraftHaDocument *document);

/* Measures the backlog of this server's archiver, and adds it to the report if it is too old or too large. */
extern void pgraft_ha_find_archive_backlog(const PgraftHaDocument *document, PgraftProblems *problems);

/* ---- archive_gap.c, on the primary ---- */
/* Records a gap in the archive: this many segments before `end` are on no server either. */
extern void pgraft_ha_record_archive_gap(int segments, XLogRecPtr end);

/* Forgets the gap if a base backup was taken after it. */
extern void pgraft_ha_close_archive_gap(void);

/* Returns the number of segments in the gap, or 0 if there is none. */
extern int	pgraft_ha_archive_gap_segments(void);

/* ---- archive_timelines.c ---- */
/*
 * Queries the archive for newer timelines in the background.  Called in each turn.  Returns
 * the milliseconds until the next call.
 */
extern long pgraft_ha_watch_archive_timelines(const PgraftHaDocument *document);

/* Returns the archive's newest timeline if that is newer than the cluster's, and otherwise 0. */
extern TimeLineID pgraft_ha_foreign_timeline(const PgraftHaDocument *document);

/* Makes the next promotion choose a timeline above those of the cluster and the archive. */
extern void pgraft_ha_skip_taken_timelines(const PgraftHaDocument *document, TimeLineID own);

/* Returns the highest number that a promotion from timeline `own` must not use. */
extern TimeLineID pgraft_ha_last_taken_timeline(const PgraftHaDocument *document, TimeLineID own);

/* ---- waiting.c ---- */
/*
 * Logs which members the cluster waits for, once it has had no primary for a second.
 * Called in each turn.
 */
extern void pgraft_ha_log_wait(const PgraftHaDocument *document, const PgraftHaLocal *local);

/* ---- reservations.c ---- */
/* Drops the slots of copies that no longer need them.  Called from pgraft_ha_watch_slots(). */
extern void pgraft_ha_watch_reservations(PgraftHaDocument *document);

/* ---- hook.c ---- */
/*
 * Starts the command of pgraft.on_role_change if the role has changed since its last run,
 * and logs how that run ended.  Does not wait.  Errors are only logged, because they must
 * not prevent a change of role.  Called in each turn, and before a demotion.
 */
extern void pgraft_ha_notify_role_change(const PgraftHaLocal *local, const PgraftHaDocument *document);

/* ---- task.c ---- */
/*
 * Begins a task that was requested of this server, and records its progress in `local`.
 * Returns true if `local` has changed.  Called in each turn.
 */
extern bool pgraft_ha_watch_task(PgraftHaLocal *local);

/*
 * Returns whether a task that stops this server has been accepted, and has neither finished
 * nor failed.
 */
extern bool pgraft_ha_task_stops_server(void);

/* ---- recovery_shmem_restart.c ---- */
/*
 * Restarts recovery if it needs more shared memory, and does not return in that case.
 * Called in each turn.
 */
extern void pgraft_ha_watch_recovery_shmem(const PgraftHaDocument *document);

/* ---- role.c ---- */
/*
 * Proposes a command of the cluster document, and waits for up to a second.  Returns false
 * if it was refused, came too late, or has an unknown outcome; a later turn then decides
 * again.
 */
extern bool pgraft_ha_try_propose(PgraftHaCommand *command);

/* Does the same as pgraft_ha_try_propose(), with the given timeout. */
extern bool pgraft_ha_try_propose_within(PgraftHaCommand *command, int timeout_ms);

#endif							/* PGRAFT_HA_INTERNAL_H */
