/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the "pgraft ha" worker share, and nobody else sees.
 *
 * Rules of this room
 *	- One process without a database connection.  It may block: nothing else waits for it.
 *	- Each turn takes a step towards what the cluster document wants.  Every step can be
 *	  taken again, so nothing is lost with the process.
 *	- Nothing in here decides who is the primary (src/document does) or what this server does about
 *	  it (src/policy does).  Nothing raises the fence (the consensus worker does,
 *	  src/worker/policy_host.c).
 *	- Changes of the cluster are proposed as commands of the cluster document, through role.c.
 *
 * Where to look
 *		the process and its turns	executor.c, role.c
 *		observations and actions	executor_standby.c, executor_primary.c
 *		what WAL this server has	seal.c, reconnect.c, wal_end.c, timeline.c, position.c
 *		changes of its role			promote.c, demote.c, switchover.c
 *		for whom commits wait		sync_quorum.c
 *		WAL for other members		slots.c, reservations.c, logical_slots.c, space.c
 *		the archive					archive.c, archive_hole.c, archive_timelines.c
 *		what administrators see		problems.c, waiting.c, hook.c
 *		connection poolers			poolers.c, proxies.c
 *		settings and memory			auto_conf.c, cluster_conf.c, recovery_shmem_restart.c
 *		restarts and new copies		task.c, clones.c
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

/* ---- position.c ---- */
/*
 * Compares WAL that ends there with what this server has confirmed.  A loss is logged once, and
 * becomes one of the member's problems.
 */
extern void pgraft_ha_show_lost_wal(XLogRecPtr end);

/* Each turn out of recovery, before anything else.  Compares once. */
extern void pgraft_ha_check_recovery_end(void);

/* For a server that was promoted at `fork`, and counts: what it has lost is given up. */
extern void pgraft_ha_accept_loss(XLogRecPtr fork);

/* Each turn of a primary that serves. */
extern void pgraft_ha_record_primary_position(void);

/* Where the last record of WAL ends, on a server that is out of recovery. */
extern XLogRecPtr pgraft_ha_end_of_records(void);

/*
 * Up to where the data files have changes.  A copy whose WAL ends before that can neither
 * become the primary nor follow one that lacks these changes.  Nor can it become the primary
 * before the end of its backup was replayed.
 */
extern XLogRecPtr pgraft_ha_needed_position(bool *backup_ended);

/* ---- seal.c ---- */
/*
 * Closes the way for WAL and acknowledgements, and ends the walreceiver.  One that is only
 * connected, for `epoch`, stays.  Returns true once the end of the local WAL is known (*lsn
 * on *timeline); until then it is to be called again.
 */
extern bool pgraft_ha_seal(uint64 epoch, XLogRecPtr *lsn, TimeLineID *timeline);

/* Whether a receiver is connected to the server that it was opened for. */
extern bool pgraft_ha_receives(void);

/* Lets the receiver connect to the server that is being promoted for that epoch. */
extern void pgraft_ha_let_connect(uint64 epoch, const char *host, uint32 port);

/* Returns how often in a row the primary of that epoch lacked the WAL that this server asked for. */
extern uint32 pgraft_ha_count_refusals(uint64 epoch);

/* Lets the receiver follow that server, the primary by that promotion. */
extern void pgraft_ha_open_seal(const PgraftHaWal *promotion, const char *host, uint32 port);

/* ---- reconnect.c ---- */
/* After each turn.  Returns in how many milliseconds it wants to be called again. */
extern long pgraft_ha_hasten_reconnect(void);

/* ---- timeline.c: which promotion began a timeline, by the WAL itself ---- */
/*
 * The tag of the promotion that began this timeline there; 0 when that WAL is not
 * on this server.
 */
extern uint64 pgraft_ha_timeline_tag(TimeLineID timeline, XLogRecPtr fork);

/* Reads the segments of *timeline alone, which must stay where it is; palloc'd. */
extern XLogReaderState *pgraft_ha_open_wal(XLogReaderRoutine *routine, TimeLineID *timeline);

/* Where the record begins that follows one that ended there, maybe with its page. */
extern XLogRecPtr pgraft_ha_record_after(XLogRecPtr lsn);

/*
 * Finds out whose WAL the timeline has on this server.  False when the document knows no
 * promotion with that WAL.  The answer is remembered, since the timeline's first segment
 * will be removed.
 */
extern bool pgraft_ha_recognize_timeline(const PgraftHaDocument *document, TimeLineID timeline,
										 PgraftHaWal *wal);

/* ---- wal_end.c ---- */
/*
 * Where the complete records on this standby end, replayed or not.  None may be added
 * meanwhile.  False when the end is not known yet: then it is to be called again.
 */
extern bool pgraft_ha_find_end(XLogRecPtr *lsn, TimeLineID *timeline);

/* Makes the next search begin at the replayed position again. */
extern void pgraft_ha_forget_end(void);

/* Whether replay stands before a record that this server has confirmed and cannot read. */
extern bool pgraft_ha_replay_meets_damage(void);

/* ---- promote.c ---- */
/* Asks for the promotion; true once this server is out of recovery. */
extern bool pgraft_ha_promote(const PgraftHaDocument *document, uint64 tag);

/* Where the timeline of this server, which is not in recovery, began. */
extern void pgraft_ha_find_fork(TimeLineID *timeline, XLogRecPtr *fork);

/*
 * Goes on with the checkpoint after a promotion; true when there is none (left).  anybodys:
 * also after a promotion that this worker did not ask for.
 */
extern bool pgraft_ha_finish_promotion(bool anybodys);

/* ---- demote.c ---- */
/* On a primary, each turn: ends the sessions once another primary can have replaced it. */
extern void pgraft_ha_send_clients_away(void);

/*
 * Tells sessions of clients to end, and background workers that have written
 * something.  Returns how many there are; their process ids go to pids, which
 * has room for MaxBackends.  A dormant session has been idle for a second, outside
 * a transaction, and holds no advisory lock.
 */
extern int	pgraft_ha_signal_sessions(pid_t *pids, bool also_dormant);

/* How many of these sessions have not ended. */
extern int	pgraft_ha_count_sessions(const pid_t *pids, int n);

/* Signals all sessions, and waits a moment for them to end. */
extern void pgraft_ha_end_sessions(void);

/* Does not return: the server is reinitialised and starts as a standby. */
extern void pgraft_ha_demote(const char *reason) pg_attribute_noreturn();

/* Does not return either: the server, a standby, begins recovery once more. */
extern void pgraft_ha_restart_recovery(const char *reason) pg_attribute_noreturn();

/* ---- switchover.c, on the primary ---- */
/* Forgets an earlier switchover, and requests a checkpoint. */
extern void pgraft_ha_begin_handover(const PgraftHaDocument *document);

/* Returns whether a checkpoint has completed since. */
extern bool pgraft_ha_handover_is_checkpointed(void);

/* Has poolers and proxies hold their clients.  Returns true when they do, or have taken too long. */
extern bool pgraft_ha_pause_clients(const PgraftHaDocument *document, raft_time since);

/* Tells the busy sessions of a fenced server to end.  Returns true when they have. */
extern bool pgraft_ha_end_busy_sessions(void);

/* Flushes the WAL, and keeps more from being written.  Returns its end, or 0 if more came in between. */
extern XLogRecPtr pgraft_ha_hold_wal(void);
extern void pgraft_ha_release_wal(void);

/* ---- proxies.c ---- */
/* Asks the proxies to release this server.  True when all have, or "limit_ms" after the first call. */
extern bool pgraft_ha_leave_proxies(int limit_ms);
extern void pgraft_ha_log_busy_proxies(void);

/* Each turn: takes that back, unless a switchover or a task is still about to stop this server. */
extern void pgraft_ha_watch_proxies(const PgraftHaDocument *document, bool task_stops_server);

/* ---- poolers.c ---- */
/* Each turn: starts the process that speaks to connection poolers, if there are any. */
extern void pgraft_ha_watch_poolers(void);

/*
 * On a primary that is ready to hand over since that time: has the poolers paused.  True when
 * it need not wait for them any longer.
 */
extern bool pgraft_ha_pause_poolers(const PgraftHaDocument *document, raft_time since);

/* ---- auto_conf.c ---- */
/* Changes one of the file's settings in memory; value NULL = the file is not to have it. */
extern void pgraft_ha_set_auto(const char *name, const char *value);

/* NULL = the file does not have it. */
extern const char *pgraft_ha_get_auto(const char *name);

/* Writes the file and has it read, if something was changed; raises ERROR. */
extern void pgraft_ha_write_auto(void);

/* Whether postgresql.conf, or a file that it includes, sets this elsewhere. */
extern bool pgraft_ha_is_set_by_hand(const char *name);

/* ---- cluster_conf.c ---- */
/* Each turn: brings the settings that all members have in common to this server. */
extern void pgraft_ha_watch_settings(const PgraftHaDocument *document);

/* Proposes a value for one of pgraft's own keys, unless it has one.  The caller retries. */
extern void pgraft_ha_put_back(const char *key, const char *value);

/* Makes a request, and waits a second at most.  Returns false instead of raising an error. */
extern bool pgraft_ha_try_call(PgraftCall *call);

/* ---- cluster_hba.c ---- */
/* Each turn: brings the shared rules of pg_hba.conf to this server. */
extern void pgraft_ha_watch_hba(void);

/* ---- space.c ---- */
/* Bytes of all segments in pg_wal. */
extern uint64 pgraft_ha_wal_size(void);

/* Each turn: chooses max_slot_wal_keep_size. */
extern void pgraft_ha_watch_space(const PgraftHaDocument *document);

/* ---- sync_quorum.c ---- */
/* On the primary: changes of the sync set. */
extern void pgraft_ha_watch_sync(const PgraftHaDocument *document);
extern bool pgraft_ha_is_followed(const PgraftHaDocument *document, XLogRecPtr fork);

/* ---- slots.c ---- */
/* On a primary that serves and on a standby that follows, each turn. */
extern void pgraft_ha_watch_slots(PgraftHaDocument *document);

/*
 * Tells the cluster from where on the members and the archive need WAL, at intervals.  Before a
 * handover it tells the archive's progress at once.  Otherwise the next primary would report a gap for
 * archived WAL that it lacks.
 */
extern void pgraft_ha_publish_positions(const PgraftHaDocument *document, bool before_handover);
extern void pgraft_ha_keep_wal_for_rewinds(const PgraftHaDocument *document);
extern bool pgraft_ha_slot_is_active(const char *name);

/* Says in the log why it cannot, if so. */
extern void pgraft_ha_drop_slot(const char *name);
extern void pgraft_ha_forget_xmin(const char *name);

/* ---- logical_slots.c ---- */
/*
 * Drops the logical slots from when this server was the primary.  Physical ones of then keep no
 * old row versions any more.
 */
extern void pgraft_ha_drop_left_slots(const PgraftHaDocument *document);

/* PostgreSQL 17 and later: whom logical slots that fail over wait for. */
extern void pgraft_ha_watch_failover_slots(const PgraftHaDocument *document);

/* ---- archive.c, on the primary ---- */
/* Up to where all WAL is archived; without an archive, up to where it is flushed. */
extern XLogRecPtr pgraft_ha_archived_until(void);

/* Each turn: completes a segment if the archiver needs one to try the archive with. */
extern void pgraft_ha_serve_archiver(void);

/*
 * After a promotion: archives what the old primary left.  Returns at once when that is
 * done.
 */
extern void pgraft_ha_take_over_archive(PgraftHaDocument *document);

/* ---- archive_hole.c, on the primary ---- */
/* So many segments before `end` are in no archive, and on no server. */
extern void pgraft_ha_record_hole(int segments, XLogRecPtr end);

/* Forgets the hole when a base backup was taken after it. */
extern void pgraft_ha_close_hole(void);
extern int	pgraft_ha_hole_segments(void);	/* 0 = no hole */

/* ---- archive_timelines.c ---- */
/* Each turn: asks the archive for newer timelines.  Returns in how many milliseconds to look again. */
extern long pgraft_ha_watch_archive_timelines(const PgraftHaDocument *document);

/* Returns the archive's newest timeline if that is newer than the cluster's, and otherwise 0. */
extern TimeLineID pgraft_ha_foreign_timeline(const PgraftHaDocument *document);

/* Before a promotion: makes it choose a number above those of the cluster and the archive. */
extern void pgraft_ha_skip_taken_timelines(const PgraftHaDocument *document, TimeLineID own);

/* ---- waiting.c ---- */
/* Each turn: says in the log for whom the cluster waits, once that takes long. */
extern void pgraft_ha_log_wait(const PgraftHaDocument *document, const PgraftHaLocal *local);

/* ---- reservations.c ---- */
#define PGRAFT_HA_COPY_SLOT_PREFIX "pgraft_copy"	/* and the id of who is
													 * copied */
/* On a primary that serves and on a standby that follows, each turn. */
extern void pgraft_ha_watch_reservations(PgraftHaDocument *document);

/* ---- hook.c ---- */
/*
 * Runs the command of pgraft.on_role_change if this server has another role than the command
 * was told last.  Logs how the last command ended.  Does not wait.
 */
extern void pgraft_ha_notify_role_change(const PgraftHaLocal *local, const PgraftHaDocument *document);

/* ---- task.c ---- */
/*
 * Each turn: begins what the cluster asked of this server, and notes in `local` how far it
 * is.  True when that has changed.
 */
extern bool pgraft_ha_watch_task(PgraftHaLocal *local);

/* Whether a task that stops this server is accepted, and has neither ended nor failed. */
extern bool pgraft_ha_task_stops_server(const PgraftHaLocal *local);

/* After the settings were read. */
extern bool pgraft_ha_waits_for_restart(void);

/* ---- recovery_shmem_restart.c ---- */
/* Each turn: starts recovery again if it needs more room, and does not return then. */
extern void pgraft_ha_watch_recovery_shmem(const PgraftHaDocument *document);

/* ---- role.c ---- */
/*
 * Proposes a command of the cluster document.  False when it was refused, came too late,
 * or has an unknown outcome: a later turn looks again.
 */
extern bool pgraft_ha_try_propose(PgraftHaCommand *command);
extern bool pgraft_ha_try_propose_within(PgraftHaCommand *command, int timeout_ms);

#endif							/* PGRAFT_HA_INTERNAL_H */
