/*-------------------------------------------------------------------------
 *
 * hooks.h
 *	  What pgraft does in PostgreSQL's own processes (src/hooks), in HA mode.
 *
 * Rules of this room
 *	- Each file says in which process it runs, and holds one mechanism.
 *	- Sessions decide by what is in shared memory, and ask no worker: a worker that hangs
 *	  opens nothing.
 *	- A hook calls the one that was installed before it.
 *	- Nothing in here changes the cluster: src/ha and the consensus worker do.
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

/* ---- start.c: shmem_startup_hook in the postmaster ---- */
extern void pgraft_ha_force_standby(void);

/* True if this start could not be that of a standby, because of wal_level = minimal. */
extern bool pgraft_ha_after_minimal_wal;

/*
 * Replay need not get further than this.  A server that starts as a primary ends its recovery with a
 * checkpoint, and may confirm that record before it has left recovery.
 */
extern XLogRecPtr pgraft_ha_replay_owes;

/*
 * Sets aside first segments of timelines that end before their timeline begins, from the
 * segment of that position on.  No walreceiver may write meanwhile.
 */
extern void pgraft_ha_set_segments_aside(XLogRecPtr from);
extern bool pgraft_ha_recovery_has_begun(void);

/* Exists from before a promotion until the checkpoint after it; palloc'd path. */
extern char *pgraft_ha_promotion_marker(void);

/* ---- cut.c ---- */
/* Removes the WAL that pgraft_ha_plan_cut() has named; before there is a startup process. */
extern void pgraft_ha_cut_wal(void);

/*
 * Plans to cut off this standby's WAL from there on, which the new primary does not have.
 * False when a data file needs that WAL.  The next start of the server cuts.
 */
extern bool pgraft_ha_plan_cut(TimeLineID timeline, XLogRecPtr end);

/* ---- recovery_shmem.c: for what recovery replays ---- */
extern void pgraft_ha_install_recovery_shmem(void);

/* Before shared memory is made; short_of_recovery_shmem: there was not enough. */
extern void pgraft_ha_request_recovery_shmem(bool short_of_recovery_shmem);

/* In shmem_startup_hook. */
extern void pgraft_ha_init_recovery_shmem(bool as_standby);
extern void pgraft_ha_restore_control_file(void);

/* ---- timeline_end.c ---- */
/*
 * Writes the segments of timelines that began and ended in that of `fork`, in which
 * `timeline` began.  Raises ERROR.
 */
extern void pgraft_ha_keep_brief_timelines(TimeLineID timeline, XLogRecPtr fork);
extern void pgraft_ha_keep_replayed_timeline(XLogReaderState *record);

/* ---- timeline_skip.c; `own` is the timeline that this server replays ---- */
/* Makes the next promotion choose a number above `taken`. */
extern void pgraft_ha_skip_timelines(TimeLineID own, TimeLineID taken);

/* Like findNewestTimeLine(), but returns no skipped number. */
extern TimeLineID pgraft_ha_newest_timeline(TimeLineID own);

/*
 * Replaces the history files of real timelines that the timeline `followed` has skipped.  Returns
 * whether there was one: recovery may be heading for it, and would never turn back.
 */
extern bool pgraft_ha_replace_skipped_timelines(TimeLineID own, TimeLineID followed);

/* ---- unlogged.c: tables that are not emptied by an orderly restart ---- */
extern void pgraft_ha_keep_unlogged(bool as_standby);	/* shmem_startup_hook */
extern void pgraft_ha_put_unlogged_back(void);	/* before a promotion */
extern void pgraft_ha_complete_unlogged(void);	/* after it, each turn */
extern void pgraft_ha_forget_unlogged(void);	/* before the first record is
												 * replayed */

/* ---- claim.c: a member's data directory starts with pgraft only ---- */
extern bool pgraft_ha_data_is_claimed(void);
extern void pgraft_ha_claim_data(void); /* raises ERROR */
extern void pgraft_ha_release_data(void);	/* for a start; raises FATAL */
extern void pgraft_ha_record_backup(void);	/* begins in this session */
extern void pgraft_ha_lend_data(void);	/* until this process ends */
extern void pgraft_ha_refuse_claimed_data(void);	/* raises ERROR if it is
													 * claimed */

/* ---- fence.c ---- */
extern void pgraft_ha_install_fence(void);

/* Waits while the lease may return, but only until it has been missed for so many milliseconds. */
extern PgraftAdmit pgraft_ha_await_lease(raft_time at_most);

/* Waits for the lease, and raises ERROR 25006 if it does not return. */
extern void pgraft_ha_require_lease(void);

/*
 * Returns whether the sync set has the WAL before lsn, and pauses for a moment if not.  *polls is
 * 0 at first.  Raises ERROR if the statement is cancelled, or if the lease does not return.
 */
extern bool pgraft_ha_poll_standbys(XLogRecPtr lsn, int *polls);
extern void pgraft_ha_await_standbys(int *polls);	/* only that pause */
extern void pgraft_ha_pause_between_polls(int *polls);

/* ---- precommit.c ---- */
extern void pgraft_ha_install_precommit(void);

/* ---- sequences.c ---- */
/* Before a commit: waits until the sync set has the numbers that this transaction has drawn. */
extern void pgraft_ha_await_sequences(void);

/* ---- decoding.c ---- */
extern void pgraft_ha_install_decoding(void);

/* ---- wal_gate.c ---- */
extern void pgraft_ha_install_wal_gate(void);

/* ---- durable_wal.c: on the primary and on standbys ---- */
/* Returns up to where the sync set is known to have the WAL: the end of a record or of a page. */
extern XLogRecPtr pgraft_ha_durable_wal(void);

/* Returns whether the records before lsn may leave the cluster.  Then the next primary must have them. */
extern bool pgraft_ha_rely_on_wal(XLogRecPtr lsn);

/* Waits a moment for more.  *polls is 0 at first.  Raises ERROR if no more can come. */
extern void pgraft_ha_await_durable_wal(int *polls);

/* ---- wal_messages.c ---- */
/* Offsets in a message with WAL: of its position, and of the WAL. */
#define PGRAFT_WAL_START 1
#define PGRAFT_WAL_DATA 25

extern XLogRecPtr pgraft_read_lsn(const char *bytes);
extern void pgraft_write_lsn(char *bytes, XLogRecPtr lsn);

/* Returns the last end of a record up to `end`, or Invalid.  `data` is the WAL from `start` on. */
extern XLogRecPtr pgraft_last_record_end(const char *data, XLogRecPtr start, XLogRecPtr end);

/* Returns where the record ends that continues behind page_end, and page_end if none does. */
extern XLogRecPtr pgraft_split_record_end(const char *data, XLogRecPtr start, XLogRecPtr page_end);

/* ---- guard.c ---- */
extern void pgraft_ha_install_guard(void);

/* ---- receiver.c ---- */
extern void pgraft_ha_install_seal(void);

/* ---- conninfo.c ---- */
extern void pgraft_ha_install_conninfo(void);

/*
 * The administrator's connection string, with that host and port instead of those that it
 * names.  The walreceiver gives a name: then its name and options are added.  Raises ERROR.
 */
extern char *pgraft_ha_complete_conninfo(const char *conninfo, const char *host, uint32 port,
										 const char *name);

/* ---- damage_file.c ---- */
extern void pgraft_ha_install_damage_file(void);

/* ---- replay.c ---- */
extern void pgraft_ha_install_replay(void);

/* The end of the name of a timeline history file that start.c has set aside. */
#define PGRAFT_HA_FORKED ".forked"

/*
 * hurry: replay ends at once what is in its way, because this server is to be the primary.
 * Queries are cancelled, a pause ends.  To be repeated until the promotion.  False when a
 * session has not ended for so long that only a new start of recovery gets it out of the way.
 */
extern bool pgraft_ha_hurry_replay(bool hurry);

/* Ends a session as an administrator would do it, also one whose process was stopped. */
extern void pgraft_ha_end_session(pid_t pid);

/*
 * From now on recovery asks the archive for nothing, and waits for no answer.  False when the
 * archive was open until now: it may have brought WAL that was not there a moment ago.
 */
extern bool pgraft_ha_close_archive(void);
extern void pgraft_ha_open_archive(void);

/* There is one, and recovery may ask it. */
extern bool pgraft_ha_archive_is_open(void);

/* Returns restore_command as the administrator has written it. */
extern const char *pgraft_ha_restore_command(void);

/* Kills a shell, and all that it has started. */
extern void pgraft_ha_kill_command(pid_t shell);

/* ---- archive_gate.c ---- */
/* What this server may archive.  It holds until the next start of the server's processes. */
typedef enum PgraftHaArchives
{
	PGRAFT_HA_ARCHIVES_NOTHING = 0,
	PGRAFT_HA_ARCHIVES_RECEIVED,	/* it follows the primary */
	PGRAFT_HA_ARCHIVES_ALL		/* it is the primary, and is followed */
} PgraftHaArchives;

extern void pgraft_ha_open_own_archive(PgraftHaArchives what);

/* In the archiver: returns whether files may be archived.  Logs that this one must wait if not. */
extern bool pgraft_ha_pass_archive_gate(const char *file);

/* ---- archive_refusal.c ---- */
/* Runs the administrator's command or library.  Returns whether it has archived the file. */
typedef bool (*PgraftArchiveFile) (const char *name, const char *path);

/* In the archiver: returns true if the archive has the file, or refuses it and a copy is kept. */
extern bool pgraft_ha_archive_or_keep(const char *name, const char *path, PgraftArchiveFile archive);

/* ---- archive_copies.c; all allocate in the current memory context ---- */
/* Copies a refused file durably.  Returns false after a message. */
extern bool pgraft_ha_keep_refused(const char *name, const char *path);

/* Returns the names of the copies, sorted. */
extern List *pgraft_ha_list_refused(void);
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

/* Starts restore_command for a file.  The caller polls until it no longer runs, and removes the file. */
extern void pgraft_ha_begin_fetch(PgraftFetch *fetch, const char *name);
extern PgraftFetchState pgraft_ha_poll_fetch(PgraftFetch *fetch);

/* ---- archive_module.c ---- */
extern void pgraft_ha_install_archive_module(void);

/* Archiving is on, and there is a command or a library. */
extern bool pgraft_ha_is_set_to_archive(void);

/* ---- subscriber.c ---- */
extern void pgraft_ha_install_subscriber(void);

/* ---- session_probe.c ---- */
extern void pgraft_ha_install_session_probe(void);

/* Notes that this client's session works.  That proves nothing of the time after its login. */
extern void pgraft_ha_record_session(raft_time logged_in_at);

/* ---- clients.c ---- */
extern void pgraft_ha_install_clients(void);

extern void pgraft_ha_before_statement(void);
extern int	pgraft_ha_hint_primary(void);	/* within ereport(): which server
											 * to ask */

/* ---- tablespaces.c ---- */
extern void pgraft_ha_install_tablespaces(void);

/* How many tablespaces a standby could not put where the primary has them. */
extern int	pgraft_ha_count_kept_tablespaces(void);

/* ---- member_roles.c ---- */
extern void pgraft_ha_install_member_roles(void);

/* Returns the member whose secret is in a connection's "options", or else whose role it has; 0 = none. */
extern uint32 pgraft_ha_member_of_login(const char *role, const char *options);

/* ---- reliance.c: what needs a lease though it reaches no table ---- */
extern void pgraft_ha_install_reliance(void);

/* Whether the statement relies on the primary; noted until the transaction ends. */
struct Node;
extern bool pgraft_ha_record_reliance(struct Node *statement);
extern bool pgraft_ha_transaction_relies(void);
extern bool pgraft_ha_calls_sequences(void);
extern void pgraft_ha_forget_reliance(void);

struct LockData;
extern bool pgraft_ha_holds_advisory_lock(const struct LockData *locks, pid_t pid);

/* Raises ERROR 25006 if something was noted in this transaction, and the lease has ended. */
extern void pgraft_ha_check_reliance(void);

/* ---- commit_wait.c; wait_mode is as in syncrep.h ---- */
extern void pgraft_ha_install_commit_wait(void);

/* In "pgraft ha", each turn: from now on commits wait for the sync set of this document. */
extern void pgraft_ha_apply_sync(const PgraftHaDocument *document);

/* Waits until pgraft_ha_is_confirmed(); false when the wait was cut short. */
extern bool pgraft_ha_wait_confirmed(XLogRecPtr lsn, int wait_mode);

/* ---- layout.c: both raise FATAL ---- */
extern void pgraft_check_table_layouts(void);	/* before the hooks of HA mode
												 * are installed */
extern void pgraft_check_shared_layouts(bool uses_walsenders);	/* shmem_startup_hook */

/* ---- walsenders.c, also in consensus mode ---- */
typedef struct PgraftWalsender
{
	int			place;			/* less than max_wal_senders */
	pid_t		pid;
	const char *state;			/* as in pg_stat_replication */
	bool		streams;
	bool		sends_backup;
	bool		is_stopping;	/* the shutdown checkpoint does not wait for
								 * it */
	int			priority;		/* sync_priority of pg_stat_replication */
	XLogRecPtr	positions[3];	/* that its client has confirmed, for each
								 * wait mode */
} PgraftWalsender;

/* Both return false if there is no such walsender. */
extern bool pgraft_read_walsender(int place, PgraftWalsender *sender);
extern bool pgraft_read_own_walsender(PgraftWalsender *sender);
extern void pgraft_set_walsender_priority(const PgraftWalsender *sender, int priority);

/* Under SyncRepLock: commits up to lsn wait no longer, and later ones do. */
extern void pgraft_end_commit_waits(int wait_mode, XLogRecPtr lsn);

/* ---- sender_slots.c ---- */
/* So many walsenders can authenticate their clients while max_wal_senders others work. */
#define PGRAFT_HA_SPARE_SENDERS 8

extern void pgraft_ha_install_sender_slots(void);
extern Size pgraft_ha_sender_slots_size(void);
extern void pgraft_ha_create_sender_slots(void);

/* In a walsender: notes that it sends a base backup, and tells whether its client takes one in another. */
extern void pgraft_ha_record_base_backup(void);
extern bool pgraft_ha_belongs_to_base_backup(void);

/* In "pgraft ha", each turn: ends the walsenders of members whose certificate is revoked. */
extern void pgraft_ha_end_revoked_senders(void);

/* ---- sender_shutdown.c ---- */
/* For so long at most, clients from outside the cluster delay a shutdown checkpoint. */
#define PGRAFT_HA_CLIENTS_STOP_MS 3400

extern void pgraft_ha_install_sender_shutdown(void);

/* ---- senders.c ---- */
extern void pgraft_ha_define_standby(void);

/* Whether these "options" of a connection name a member, also without proof.  They may be NULL. */
extern bool pgraft_ha_claims_membership(const char *options);

/* The member whose secret is in these "options" of a connection, which may be NULL; 0 = none. */
extern uint32 pgraft_ha_proved_member(const char *options);

/* What that member has confirmed, for each wait mode; Invalid = it does not stream. */
extern void pgraft_ha_standby_positions(uint32 member, XLogRecPtr *positions);

/* Flush position of the walsender of that member; Invalid = it does not stream. */
extern XLogRecPtr pgraft_ha_standby_flush(uint32 member);

/* Up to where that member has replayed. */
extern XLogRecPtr pgraft_ha_standby_apply(uint32 member);

/* On the primary, each second: ends connections of servers that are no members; true if
 * there was one. */
extern bool pgraft_ha_end_strangers(PgraftHaDocument *document);

/* In the walreceiver: "options" by which its connection proves whose it is. */
extern char *pgraft_ha_own_options(void);

/* On the primary, each turn: members that connected before it knew their secret connect again. */
extern void pgraft_ha_admit_members(PgraftHaDocument *document);

/* ---- position_file.c: how far the WAL of this data directory has reached ---- */
extern void pgraft_ha_load_position(void);	/* in the postmaster */

/* Returns the note, which may be from before a restart; Invalid = there is none. */
extern XLogRecPtr pgraft_ha_recorded_position(void);

/* Raises the note to the end of a record that is flushed.  Waits for no disk. */
extern void pgraft_ha_record_position(XLogRecPtr lsn);

/* In "pgraft ha": makes the note durable, at once or now and then. */
extern void pgraft_ha_flush_position(bool at_once);

/* Sets the note durably, also to less.  No other process may raise it meanwhile. */
extern void pgraft_ha_replace_position(XLogRecPtr lsn, bool overwritten);

/* ---- confirmed.c: in the walreceiver ---- */
/* For each message from the primary, and after each standby status update. */
extern void pgraft_ha_record_received(const char *message, int length);
extern void pgraft_ha_record_confirmed(const char *status);

/* ---- half_record.c ---- */
/*
 * In the walreceiver: does not return when it was asked to begin behind the start of
 * a record whose rest may never come; then it will be asked for that start.
 */
extern void pgraft_ha_refuse_half_record(void);

/* ---- secret.c ---- */
#define PGRAFT_HA_STANDBY "pgraft.standby"
/* Both write PGRAFT_HA_SECRET_SIZE bytes. */
extern void pgraft_ha_own_secret(char *secret);
extern void pgraft_ha_fingerprint(const char *secret, char *fingerprint);
extern void pgraft_ha_hide_secret(char *conninfo);

#endif							/* PGRAFT_HOOKS_H */
