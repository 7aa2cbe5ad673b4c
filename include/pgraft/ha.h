/*-------------------------------------------------------------------------
 *
 * ha.h
 *	  High availability of the PostgreSQL server itself: the shared memory and the functions
 *	  that src/ha, the consensus worker and the backends have in common.
 *
 * Active only with pgraft.mode = 'ha'.  src/ha/README.md and src/hooks/README.md describe
 * the design.  These processes take part:
 *
 *	postmaster			enters standby mode at each start and after each crash (start.c)
 *	consensus worker	applies the document's commands (cluster_document.c), begins
 *						epochs and renews the lease (policy_host.c)
 *	"pgraft ha"			seals, reports, promotes and demotes this server (executor.c)
 *	"pgraft poolers"	pauses and resumes connection poolers (src/poolers)
 *	walreceiver			receives only WAL of the open epoch (receiver.c)
 *	apply workers		confirm only what the sync set has (subscriber.c)
 *	backends			serve only under a lease (fence.c, clients.c), and acknowledge
 *						only what the sync set has (guard.c)
 *
 * Shared memory (PgraftHaShared) is zero after every (re)start, and zero means
 * fenced and sealed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HA_H
#define PGRAFT_HA_H

#include "access/xlogdefs.h"
#include "datatype/timestamp.h"
#include "lib/stringinfo.h"
#include "nodes/pg_list.h"
#include "pgraft/audit.h"
#include "pgraft/fitness_probe.h"
#include "pgraft/ha_document.h"
#include "pgraft/lag.h"
#include "pgraft/member_formats.h"
#include "pgraft/net.h"
#include "pgraft/permanent_slots.h"
#include "pgraft/relay_policy.h"
#include "pgraft/role_policy.h"
#include "pgraft/task_policy.h"
#include "port/atomics.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "storage/spin.h"

/* Returns the name of a PgraftHaRole, as views and the log show it. */
extern const char *pgraft_ha_role_name(int role);

typedef struct PgraftHaLocal
{
	int			role;			/* PgraftHaRole */
	int			needed_repair;	/* PgraftHaMemberState; only with the role
								 * PGRAFT_HA_ROLE_REWIND */
	bool		needs_upgrade;	/* with that role: the data predates an
								 * upgrade of the cluster */
	int			worker_pid;		/* of "pgraft ha"; 0 = none */
	uint64		promoted_epoch; /* the epoch for which this server was
								 * promoted; 0 = none */
	uint64		promoted_behind;	/* as in PGRAFT_FILE_PROMOTED_BEHIND */
	uint64		wal_epoch;		/* epoch and tag of the primary whose WAL it
								 * has */
	uint64		wal_tag;
	uint32		timeline;
	uint64		lsn;			/* newest durable WAL, 0 = not known yet */
	bool		lsn_known;
	raft_time	promotion_moved_at; /* last progress of a promotion that was
									 * requested; 0 = none was */
	uint64		lost_lsn;		/* confirmed end of WAL that has since been
								 * lost; 0 = no known loss */
	uint64		kept_commits;	/* end of the acknowledged commits that the
								 * primary lacks; 0 = there are none */
	bool		recovery_checked;	/* the end of recovery was compared with
									 * the position file */
	uint64		sync_generation;	/* the document's generation that is in
									 * force here */
	TimestampTz role_since;
	char		action[128];	/* what it is doing or waiting for; "" =
								 * nothing */
	char		failure[256];
	PgraftProblems problems;	/* its current report */
	uint64		archive_epoch;	/* the epoch for which archive.c has taken
								 * over the archive */
	PgraftTask	task;			/* the last one (src/ha/task.c) */
	bool		maintenance;	/* this member is in maintenance */
	bool		has_left;		/* it was removed, and has stopped streaming */
	uint64		hba_revision;	/* of the shared rules that are in force; 0 =
								 * none, or not the stored ones */
	char		hba_failure[512];	/* why they are not in force; "" = no
									 * failure */
	char		unreadable[512];	/* files that block a copy; "" = none */
	PgraftDefects defects[PGRAFT_DEFECT_KINDS];
	PgraftLoginResult failed_login; /* the last one */
	uint32		cut_off_from;	/* replication with this member has stopped,
								 * and a login has not reached it; 0 = none */
	raft_time	cut_off_since;
} PgraftHaLocal;

/* Prefix of the roles with which members log in. */
#define PGRAFT_HA_LOGIN_PREFIX "pgraft_"
#define PGRAFT_IS_OWN_ROLE(role) (strncmp(role, PGRAFT_HA_LOGIN_PREFIX, strlen(PGRAFT_HA_LOGIN_PREFIX)) == 0)

/* The members of pgraft_replication that can log in.  Any that do not fit are left out. */
typedef struct PgraftLoginRoles
{
	int			n;
	NameData	names[2 * RAFT_MAX_MEMBERS];
} PgraftLoginRoles;

typedef struct PgraftLoginRolesCopy
{
	slock_t		lock;
	uint64		changes;		/* counts transactions that changed roles */
	bool		is_checked;		/* a login has read the catalog since the last
								 * change */
	PgraftLoginRoles roles;
} PgraftLoginRolesCopy;

/* Where the data of unlogged tables is (unlogged.c). */
typedef enum PgraftHaUnlogged
{
	PGRAFT_HA_UNLOGGED_NONE = 0,	/* where PostgreSQL expects it */
	PGRAFT_HA_UNLOGGED_ASIDE,	/* set aside: nothing was replayed since the
								 * shutdown */
	PGRAFT_HA_UNLOGGED_BACK,	/* in place for a promotion, without init
								 * forks */
	PGRAFT_HA_UNLOGGED_COMPLETE /* all in place; the list file still exists */
} PgraftHaUnlogged;

typedef struct PgraftHaClaim
{
	uint64		sender;			/* member << 32 | pid; 0 = free */
	char		fingerprint[PGRAFT_HA_SECRET_SIZE]; /* of the secret that its
													 * client has sent */
} PgraftHaClaim;

/* The settings that PostgreSQL requires to be as high on a standby as on its primary. */
typedef struct PgraftHaSettings
{
	int			connections;
	int			workers;
	int			senders;
	int			prepared;
	int			locks;
} PgraftHaSettings;

/* Progress of the last session probe (session_probe.c). */
typedef enum PgraftProbeState
{
	PGRAFT_PROBE_REQUESTED = 0,
	PGRAFT_PROBE_CONNECTING,
	PGRAFT_PROBE_SUCCEEDED,
	PGRAFT_PROBE_FAILED,
	PGRAFT_PROBE_INCONCLUSIVE	/* its error says nothing about this server's
								 * health */
} PgraftProbeState;

#define PGRAFT_PROBE_FUNCTION "pgraft_session_probe_main"

/* The argument of that function: which database the probe tries. */
typedef enum PgraftProbeDatabase
{
	PGRAFT_PROBE_POSTGRES = 0,
	PGRAFT_PROBE_TEMPLATE,
	PGRAFT_PROBE_CLIENTS,		/* that of the newest client session */
	PGRAFT_PROBE_DATABASES
} PgraftProbeDatabase;

typedef struct PgraftSessionProbe
{
	pg_atomic_uint64 started_at;	/* pgraft_monotonic_ms() when a client or
									 * the probe last started a session */
	pg_atomic_uint64 attempted_at;	/* when a client last tried, or may have */
	pg_atomic_uint32 client_database;
	pg_atomic_uint32 lacks_slot;	/* boolean: for a stall timeout, no probe
									 * got a worker slot and no client logged
									 * in */
	pg_atomic_uint32 state;		/* PgraftProbeState; written after the next
								 * two */
	struct PGPROC *process;		/* with CONNECTING */
	char		error[256];		/* with FAILED */
} PgraftSessionProbe;

/* The newest position report of each member that has sent one to this server. */
typedef struct PgraftPositionReports
{
	slock_t		lock;
	uint32		members[PGRAFT_HA_MAX_MEMBERS]; /* 0 = free */
	PgraftPositionReport of[PGRAFT_HA_MAX_MEMBERS];
} PgraftPositionReports;

/* What the worker "pgraft source" has found in its last round.  A mask has a bit for each host. */
typedef struct PgraftSourceState
{
	PgraftSourceView view;
	bool		is_fresh;		/* the view is of that round */
	uint32		is_silent;
	uint32		lacks_slot;
	uint32		is_rival;		/* a primary beside the cluster's, or beside
								 * the followed one */
	PgraftSourceSplit split;
	bool		is_lost;		/* no host answers */
	bool		is_reached;		/* some host has answered for a while */
	PgraftMemberLag lag;		/* of this server */
} PgraftSourceState;

/* Where a member's PostgreSQL server is reached. */
typedef struct PgraftHostAddress
{
	char		host[PGRAFT_HA_HOST_SIZE];
	char		address[PGRAFT_NUMERIC_ADDRESS_SIZE];	/* "" = none is known */
	bool		is_needed;		/* the name alone may lead to an address that
								 * does not answer */
} PgraftHostAddress;

typedef struct PgraftHaShared
{
	/*
	 * the document: written by the consensus worker, versioned like the
	 * status
	 */
	pg_atomic_uint32 document_version;
	PgraftHaDocument document;
	int			document_loaded;	/* boolean: applied up to what was
									 * committed when the worker started */
	pg_atomic_uint64 begun_at;	/* pgraft_monotonic_ms() when this server
								 * learned of the epoch, or of a switchover in
								 * it */
	pg_atomic_uint64 vacant_at; /* the same for the first epoch since there
								 * was a primary */

	/* this server: written by "pgraft ha" */
	pg_atomic_uint32 local_version;
	PgraftHaLocal local;

	/*
	 * The fence.  A server that is not in recovery may write, and read
	 * tables, while CLOCK_BOOTTIME in microseconds is below fence_until. Only
	 * the consensus worker raises that value.  Any process may lower it to
	 * the current time.  fence_epoch is the epoch of the lease.
	 */
	pg_atomic_uint64 fence_until;
	pg_atomic_uint64 fence_epoch;
	pg_atomic_uint64 lease_awaited; /* when a process first missed the lease,
									 * on the same clock; counts only if it is
									 * later than fence_until */
	ConditionVariable lease_changed;	/* sessions wait for a lease */
	pg_atomic_uint32 others_may_decide; /* boolean: a majority may exist
										 * without this member; written by the
										 * consensus worker */

	/* Conclusions of the policy (policy.h); written by the consensus worker. */
	pg_atomic_uint32 resignation;	/* PgraftResignation */
	pg_atomic_uint64 cleared_epoch; /* no earlier primary has a lease */
	pg_atomic_uint32 superseded;	/* boolean: a newer epoch is known */
	pg_atomic_uint32 replaceable;	/* boolean: another primary can exist */
	pg_atomic_uint32 wait_limit;	/* ms that sessions wait for a lease */
	pg_atomic_uint32 keeps_standbys;	/* boolean: commits must not stop
										 * waiting for standbys */
	pg_atomic_uint32 may_commit_alone;	/* boolean: the sync set may lose its
										 * last standby */
	pg_atomic_uint32 fault;		/* PgraftHaCause, of this server */
	pg_atomic_uint32 unreached; /* a member whose PostgreSQL port this server
								 * cannot reach; 0 = none */
	pg_atomic_uint32 requests_keepalive;	/* boolean: the walreceiver should
											 * request a keepalive message */

	/* What other processes observe for the policy. */
	pg_atomic_uint64 acknowledged;	/* end of the newest commit that may have
									 * been acknowledged (commit_wait.c) */
	pg_atomic_uint64 acknowledged_locally;	/* the same for commits that wait
											 * for no standby (guard.c) */
	pg_atomic_uint64 handed_over;	/* in a switchover: no commit beyond this
									 * is acknowledged; 0 = no limit */
	pg_atomic_uint64 primary_heard; /* pgraft_monotonic_ms() of the
									 * walreceiver's last message */
	pg_atomic_uint64 wal_asked_at;	/* the same of its last attempt to
									 * connect, or request for a keepalive */
	pg_atomic_uint64 silent_standbys;	/* bit i: the document's members[i] */
	pg_atomic_uint32 standbys_late; /* boolean: commits wait for standbys that
									 * confirm nothing; by "pgraft ha" */
	pg_atomic_uint32 lacked_space;	/* boolean: a write has failed for that
									 * reason; the consensus worker clears it */
	PgraftSessionProbe probe;
	PgraftFitnessShared fitness;
	pg_atomic_uint32 awaits_snapshot;	/* boolean: recovery lacks some
										 * subtransactions of the primary
										 * (first_snapshot.c) */

	/*
	 * The seal.  The walreceiver may receive and acknowledge WAL only while
	 * open_epoch is the epoch for which it connected.  To seal, set
	 * open_epoch to 0, issue a full barrier, and read the position once the
	 * walreceiver has exited.  Written by "pgraft ha"; the consensus worker
	 * clears it as soon as it applies a new epoch.
	 */
	pg_atomic_uint64 open_epoch;

	/*
	 * The epoch for which the walreceiver may connect to the server named
	 * below; 0 = none. It is set before open_epoch, while the primary is
	 * being promoted.
	 */
	pg_atomic_uint64 upstream_epoch;
	pg_atomic_uint32 waiting_receiver;	/* pid of the walreceiver that waits
										 * for an open epoch; 0 = none */
	slock_t		upstream_lock;	/* protects the next five fields */
	char		upstream_host[PGRAFT_HA_HOST_SIZE];
	uint32		upstream_port;
	uint32		upstream_relay; /* the member there; 0 = it is the primary */
	uint32		open_timeline;	/* of the promotion that began open_epoch, */
	uint64		open_tag;		/* and its tag */

	/*
	 * the epoch whose WAL this server has begun to receive, as recorded on
	 * disk
	 */
	pg_atomic_uint64 received_epoch;

	/* position_file.c: `confirmed` and `overwritten` of PgraftOwnWal */
	pg_atomic_uint64 recorded_lsn;
	pg_atomic_uint32 recorded_overwritten;
	pg_atomic_uint32 has_old_wal;	/* PGRAFT_FILE_OLD_WAL exists */
	pg_atomic_uint32 recording_fails;	/* the last write or flush has failed */
	slock_t		recorded_commit_lock;
	PgraftHaPosition recorded_commit;	/* known to be acknowledged */

	/*
	 * the end of the last commit that a session has acknowledged to its
	 * client
	 */
	pg_atomic_uint64 last_commit;

	/*
	 * Written by the walreceiver: how many times in a row the primary of
	 * removed_epoch has answered that it has removed the segment that this
	 * server needs next.
	 */
	pg_atomic_uint64 removed_epoch;
	pg_atomic_uint64 removed_segment;
	pg_atomic_uint32 removed_times;

	/*
	 * A copy of local.promoted_epoch.  While it is 0, the server is fenced
	 * regardless of the lease.
	 */
	pg_atomic_uint64 serving_epoch;

	/* boolean: the crash that ends all processes is a demotion (demote.c) */
	pg_atomic_uint32 demotes;

	/* sessions that have exited because the postmaster died */
	pg_atomic_uint32 orphans;

	/*
	 * senders.c: member << 32 | pid of its walsender; 0 = free.  Claims are
	 * walsenders whose client has not yet proved to be that member.
	 */
	pg_atomic_uint64 senders[PGRAFT_HA_MAX_MEMBERS];
	PgraftHaClaim claims[PGRAFT_HA_MAX_MEMBERS];
	slock_t		senders_lock;	/* protects claims, and writes to senders */

	/*
	 * members whose certificate is revoked, padded with zeros; by the
	 * consensus worker
	 */
	pg_atomic_uint32 revoked_version;
	uint32		revoked[PGRAFT_HA_MAX_MEMBERS];

	/* k of these other members must have a commit; written by "pgraft ha" */
	pg_atomic_uint32 awaited_version;
	PgraftHaSyncSet awaited;
	pg_atomic_uint64 confirmed[3];	/* WAL that they have written, flushed,
									 * applied */

	/*
	 * pgraft_monotonic_ms() when a member of a foreign cluster with this name
	 * was last heard
	 */
	pg_atomic_uint64 foreign_cluster_heard;

	/* the same for a duplicate of the member duplicate_of */
	pg_atomic_uint64 duplicate_heard;
	pg_atomic_uint32 duplicate_of;
	pg_atomic_uint32 backups;	/* sessions that are taking a backup (claim.c) */
	pg_atomic_uint32 claim_removed; /* boolean: one of them has removed the
									 * claim */
	pg_atomic_uint32 replay_hurries;	/* boolean: replay waits for no query
										 * (replay.c); written by "pgraft ha" */
	pg_atomic_uint32 archives;	/* PgraftHaArchives; written by "pgraft ha" */
	pg_atomic_uint32 segment_wanted;	/* boolean: the archiver requests that
										 * "pgraft ha" complete a WAL segment */
	pg_atomic_uint32 archive_attempts;	/* begun since the last success */
	pg_atomic_uint64 commit_segment;	/* see pgraft_ha_note_commit() */
	pg_atomic_uint64 archive_age;	/* 1 + milliseconds; 0 = not measured */

	/*
	 * recovery_shmem.c: the true settings of pg_control, while its copy in
	 * shared memory has lower ones; whether the startup process waits for
	 * more shared memory, or may soon need more
	 */
	PgraftHaSettings true_settings;
	bool		settings_lowered;
	bool		short_of_recovery_shmem;
	bool		may_be_short;
	bool		starts_again;	/* after a crash or a demotion, in the same
								 * postmaster */
	bool		more_recovery_shmem_is_useless;
	int			unlogged;		/* PgraftHaUnlogged */

	/*
	 * A task that the consensus worker has accepted and "pgraft ha" has not
	 * begun: its id << 8 | kind | flag (task.h); 0 = none.
	 */
	pg_atomic_uint64 wanted_task;
	pg_atomic_uint64 begun_task;	/* the same, from then on while it is open */
	pg_atomic_uint64 stop_decision; /* private to stop_request.c */

	Latch	   *ha_latch;		/* of "pgraft ha"; NULL = not running */
	Latch	   *poolers_latch;	/* of "pgraft poolers"; the same */
	slock_t		latch_lock;

	/*
	 * Serial numbers of switchovers.  "pgraft ha" writes for which one
	 * connection poolers should pause, and "pgraft poolers" for which one all
	 * that answer have paused.
	 */
	pg_atomic_uint64 pause_requested;
	pg_atomic_uint64 pause_done;

	/*
	 * The serial number of the pgraft_hold_clients() in effect, or 0.  It
	 * differs from that of any switchover.  "pgraft ha" copies it to
	 * hold_done when it need not wait for clients any longer.
	 */
	pg_atomic_uint64 hold_requested;
	pg_atomic_uint64 hold_done;

	/* the sessions of proxies in session mode (src/proxy/session_drain.c) */
	pg_atomic_uint32 busy_sessions; /* how many are in a transaction */
	pg_atomic_uint32 sessions_end;	/* a PgraftSessionsEnd */

	/* src/ha/upgrade.c; all are boolean */
	pg_atomic_uint32 upgrade_holds; /* clients wait for "pgraftctl upgrade" */
	pg_atomic_uint32 awaits_first_write;	/* commits wait for FIRST_WRITE */
	pg_atomic_uint32 wants_to_write;	/* one is waiting */

	pg_atomic_uint32 restoring_member;	/* see pgraft_ha_restoring_member() */

	pg_atomic_uint32 poolers_working;	/* processes; by "pgraft poolers" */
	pg_atomic_uint32 poolers_silent;
	pg_atomic_uint32 poolers_refusing;
	pg_atomic_uint32 damaged_database;	/* where the prewarm loader has met a
										 * damaged page; "pgraft ha" resets it */
	pg_atomic_uint32 commits_locally;	/* boolean: a session skipped the wait
										 * for standbys by a setting of its
										 * role or database; "pgraft ha"
										 * resets it */

	/*
	 * Replication from a standby (standby_decoding.c): the position that the
	 * primary is asked to confirm (0 = none), and the greatest position that
	 * it has confirmed.
	 */
	pg_atomic_uint64 decoding_wants;
	pg_atomic_uint64 decoding_may;
	pg_atomic_uint64 guarded;	/* false acknowledgements that guard.c
								 * prevented */
	pg_atomic_uint64 refused;	/* statements and commits that the fence
								 * refused */

	/* Copies of logical slots (slot_replay.c). */
	pg_atomic_uint32 owns_slots;	/* boolean: consumers may read the former
									 * copies; by "pgraft ha" */
	pg_atomic_uint64 copy_limit;	/* bytes of WAL that a copy may retain; 0
									 * = any (space.c) */
	pg_atomic_uint32 missing_slot;	/* hashed name of a recorded slot without
									 * a copy; 0 = none */
	pg_atomic_uint64 slot_requests; /* for a record, by sessions */
	pg_atomic_uint64 slot_answers;	/* requests that "pgraft ha" has served */
	pg_atomic_uint64 slots_lsn; /* end of its last record */

	/* The last record of permanent slots (permanent_record.c). */
	slock_t		permanent_lock;
	PgraftPermanentSlots permanent;

	/* written by "pgraft source" */
	pg_atomic_uint32 source_worker; /* its pid; 0 = it is not running */
	pg_atomic_uint32 source_version;
	PgraftSourceState source;

	/* written by the sessions of repairers (src/sql/repairers.c) */
	slock_t		repairers_lock;
	PgraftRepairer repairers[PGRAFT_HA_MAX_MEMBERS];

	PgraftLoginRolesCopy login_roles;
	PgraftPositionReports position_reports;
	pg_atomic_uint32 lag_version;	/* for pgraft_read_block() */
	PgraftLagTable lag;			/* written by the consensus worker */

	/* upstream_address.c: protected by upstream_lock */
	pid_t		connecting_receiver;	/* the last walreceiver to connect */
	PgraftHostAddress upstream_address; /* as it was known then, or at the
										 * last check */
	PgraftHostAddress probed_addresses[RAFT_MAX_MEMBERS];	/* written by the
															 * consensus worker */
} PgraftHaShared;

extern PgraftHaShared *pgraft_ha_shared;	/* NULL: not in HA mode */

/* ---- ha_settings.c ---- */
extern bool pgraft_ha_mode;		/* pgraft.mode = 'ha', fixed at start */
extern int	pgraft_synchronous_mode;	/* PgraftHaSyncMode */
extern bool pgraft_commit_alone;
extern int	pgraft_maximum_lag; /* bytes, of mode async */
extern int	pgraft_silence_timeout; /* ms, of a standby in the sync set */
extern int	pgraft_failover_priority;
extern int	pgraft_failover_timeout;	/* ms */
extern int	pgraft_stall_timeout;	/* ms */
extern char *pgraft_postgres_address;	/* "" = pgraft.address */
extern char *pgraft_on_role_change; /* "" = none */
extern int	pgraft_on_role_change_timeout;	/* ms */

/* Defines the settings of HA mode. */
extern void pgraft_ha_define_settings(void);

/*
 * Sets pgraft_ha_mode.  In HA mode, also checks and forces the settings of PostgreSQL that
 * failover depends on.  Called once the values of all settings are known.
 */
extern void pgraft_ha_apply_settings(void);

/* Returns whether pgraft.local_slots names this slot. */
extern bool pgraft_ha_is_local_slot(const char *name);

/* Returns whether pgraft.permanent_slots names this slot. */
extern bool pgraft_ha_is_permanent_slot(const char *name);

/* Returns the names in pgraft.permanent_slots. */
extern List *pgraft_ha_permanent_names(void);

/* Returns pgraft.synchronous_standbys as a number for the members of this document, in any mode. */
extern int	pgraft_ha_wanted_standbys(const PgraftHaDocument *document);

/*
 * Returns whether pgraft.developer_disable lists the mechanism: "seal", "fence", "guard",
 * "standby" or "sync".
 */
extern bool pgraft_ha_disabled(const char *mechanism);

/*
 * Returns whether pgraft.developer_pause_at names this step, which the caller must then not
 * take yet.  Logs the pause once.
 */
extern bool pgraft_ha_pauses_at(const char *step);

/* ---- ha_shmem.c ---- */
/* Copies the cluster document from shared memory. */
extern void pgraft_ha_read_document(PgraftHaDocument *document);

/*
 * Updates a copy of the document that the caller keeps and does not modify.  This costs
 * almost nothing while the document is unchanged.  *version belongs to the copy, and is
 * initially 0.
 */
extern void pgraft_ha_refresh_document(PgraftHaDocument *document, uint32 *version);

/* Copies the state that "pgraft ha" has published for this server. */
extern void pgraft_ha_read_local(PgraftHaLocal *local);

/* Returns whether this server counts as a delayed standby, as it also does in maintenance. */
extern bool pgraft_ha_is_delayed(const PgraftHaLocal *local);

/* Returns whether enough members of the sync set have the WAL before lsn (commit_wait.c). */
extern bool pgraft_ha_standbys_have(XLogRecPtr lsn, int wait_mode);

/*
 * Returns whether the caller may acknowledge the WAL before lsn, and records that the next
 * primary must have it.  Returns false while the sync set lacks it, while this primary
 * resigns, and beyond the handover position of a switchover.
 */
extern bool pgraft_ha_is_confirmed(XLogRecPtr lsn, int wait_mode);

/* Returns whether lsn lies beyond the end of WAL that a switchover has fixed. */
extern bool pgraft_ha_is_behind_handover(XLogRecPtr lsn);

/* Returns the pid of the walsender whose client has proved to be this member, or 0. */
extern pid_t pgraft_ha_sender_of(uint32 member);

/* Returns whether this server's revocation list names the member's certificate.  False for member 0. */
extern bool pgraft_ha_is_revoked(uint32 member);

/* Copies the document to shared memory.  Only the consensus worker calls this. */
extern void pgraft_ha_publish_document(const PgraftHaDocument *document, bool loaded);

/*
 * Copies this server's state to shared memory.  If its role has changed, wakes the sessions
 * that wait for a lease.  Only "pgraft ha" calls this.
 */
extern void pgraft_ha_publish_local(const PgraftHaLocal *local);

/* Wakes "pgraft ha" and "pgraft poolers". */
extern void pgraft_ha_wake_executor(void);

/* Returns whether "pgraft poolers" is running. */
extern bool pgraft_ha_has_pooler_process(void);

/* Returns the milliseconds since this server learned of the current epoch, or of a switchover in it. */
extern long long pgraft_ha_elapsed_ms(void);

/* Returns CLOCK_BOOTTIME in microseconds, the clock of leases. */
extern int64 pgraft_boottime_us(void);

/* Returns the wall-clock time in microseconds, for the timestamps of commands. */
extern int64 pgraft_unix_us(void);

/* Microseconds from the Unix epoch to PostgreSQL's. */
#define PGRAFT_UNIX_EPOCH_OFFSET \
	((int64) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * SECS_PER_DAY * USECS_PER_SEC)

/* Returns whether this server is out of recovery and has no lease as the primary. */
extern bool pgraft_ha_fenced(void);

/* Ends the lease now, unless it has already ended. */
extern void pgraft_ha_fence_now(void);

/*
 * Returns whether sessions may work now, must wait, or are refused.  Fills *state, if not
 * NULL, with the reasons.
 */
extern PgraftAdmit pgraft_ha_admit(PgraftLeaseState *state);

/* Returns whether this server is the primary and a switchover has begun. */
extern bool pgraft_ha_is_draining(void);

/* Records that commits up to lsn may have been acknowledged.  Acts as a full barrier. */
extern void pgraft_ha_record_acknowledged(XLogRecPtr lsn);

/* Records the same for commits that have waited for no standby. */
extern void pgraft_ha_record_acknowledged_locally(XLogRecPtr lsn);

/* Advances last_commit.  The commit has waited for the sync set, and is about to be acknowledged. */
extern void pgraft_ha_record_last_commit(XLogRecPtr lsn);

/* Records that a commit record ends at lsn, whether this server has written or replayed it. */
extern void pgraft_ha_note_commit(XLogRecPtr lsn);

/* Returns the number of the WAL segment with the newest commit since the server's start, or 0. */
extern uint64 pgraft_ha_last_commit_segment(void);

/*
 * Returns the age of the oldest commit that is not archived, in milliseconds, or 0 if there is none.
 * Returns -1 if this server does not archive now.
 */
extern int64 pgraft_ha_archive_age(void);

/*
 * Counts the events that may change the answer to a health check: fences, roles, documents
 * and reloads.  NULL without the HTTP service.
 */
extern pg_atomic_uint32 *pgraft_ha_role_changes;

/* Allocates that counter.  Called once, in the postmaster. */
extern void pgraft_ha_map_role_changes(void);

/* Increments that counter.  Call it after the change, and before acting on the change. */
extern void pgraft_ha_count_role_change(void);

/* Returns whether a member of a foreign cluster with the same name has recently been heard. */
extern bool pgraft_ha_hears_foreign_cluster(void);

/* Creates and initializes PgraftHaShared.  Called in shmem_startup_hook. */
extern void pgraft_ha_create_shmem(void);

/* ---- position_reports.c ---- */
/* Stores a member's position report.  Only the consensus worker calls this. */
extern void pgraft_ha_publish_position_report(uint32 member, const PgraftPositionReport *report);

/* Copies a member's newest position report, however old it is.  Fills *report with zeros if there is none. */
extern void pgraft_ha_read_position_report(uint32 member, PgraftPositionReport *report);

/* Calls pgraft_summarize_sites() with what this server knows now. */
extern int	pgraft_ha_read_sites(const PgraftHaDocument *document, PgraftSite *sites);

/* ---- resilience.c ---- */
struct PgraftStatus;
struct PgraftMembers;

/*
 * Returns how many more members can be lost at once, or a negative number if too many are
 * already lost.  Outside HA mode, pass an empty document.
 */
extern int	pgraft_count_spare_members(const struct PgraftStatus *status,
									   const struct PgraftMembers *members,
									   PgraftHaDocument *document);

/* ---- local_state.c ---- */
/* Returns the palloc'd path of a file in the consensus directory. */
extern char *pgraft_ha_path(PgraftMemberFile file);

/* Returns whether that file exists. */
extern bool pgraft_ha_file_exists(PgraftMemberFile file);

/* Returns whether the postmaster has received a shutdown request.  Safe in a signal handler. */
extern bool pgraft_is_stopping(void);

/* Returns the data directory, quoted for a shell if necessary, for commands in hints. */
extern char *pgraft_ha_data_argument(void);

/* Returns the two commands for a server that keeps acknowledged commits which the primary lacks. */
extern char *pgraft_ha_kept_commits_hint(void);

/* Returns a word for a command in a hint, quoted if a shell needs that. */
extern char *pgraft_shell_word(const char *word);

/* Raises FATAL if a rewind of this data directory was interrupted. */
extern void pgraft_ha_refuse_half_rewind(void);

/*
 * Reads which primary's WAL this server has.  Returns false if that is not recorded, or
 * after logging why it cannot be read.
 */
extern bool pgraft_ha_read_wal(PgraftHaWal *wal);

/* Durably records which primary's WAL this server has.  Raises ERROR on failure. */
extern void pgraft_ha_write_wal(const PgraftHaWal *wal);

/* Records the same in the data directory, once per epoch, so that copies of the data know it too. */
extern void pgraft_ha_mark_data(const PgraftHaWal *wal);

/*
 * Records for "pgraftctl rejoin" which repair this server needs.  `state` is REWIND or
 * RECLONE of PgraftHaMemberState; any other value removes the request.  The server's WAL
 * ends on `timeline`, and was compared with the primary of `epoch`.  Raises ERROR on
 * failure.
 */
extern void pgraft_ha_write_repair_request(int state, uint64 epoch, uint32 timeline);

/*
 * Records for pgraftctl that the failover of this epoch discarded WAL that this server has.
 * Raises ERROR on failure.
 */
extern void pgraft_ha_record_discarded_wal(uint64 epoch);

/*
 * Returns the text of a state file, or NULL only if there is no such file.  One that cannot be read is
 * logged, and counts as damaged: its text is "".
 */
extern char *pgraft_ha_read_file(const char *path);

/* Durably creates or replaces a file.  Raises ERROR on failure. */
extern void pgraft_ha_create_file(const char *path, const char *contents);

/* Does the same, but logs a failure and returns false. */
extern bool pgraft_ha_try_create_file(const char *path, const char *contents);

/* Like pgraft_ha_create_file(), for contents that are not text. */
extern void pgraft_ha_create_binary_file(const char *path, const char *contents, size_t length);

/* Durably removes a file if it exists.  Raises ERROR on failure. */
extern void pgraft_ha_remove_file(const char *path);

/*
 * Durably replaces an administrator's file, and preserves its mode, its group and symbolic
 * links to it.  Raises ERROR on failure.
 */
extern void pgraft_ha_replace_file(const char *path, const char *contents);

/* ---- position_file.c: how far the WAL of this data directory has reached ---- */
/* Loads the position file into shared memory.  Called by the postmaster. */
extern void pgraft_ha_load_position(void);

/* Returns the end of the last inserted WAL record.  The server must be out of recovery. */
extern XLogRecPtr pgraft_ha_end_of_records(void);

/* Returns the recorded position, which may be from before a restart, or Invalid if there is none. */
extern XLogRecPtr pgraft_ha_recorded_position(void);

/*
 * Advances the recorded position to lsn, which must be the end of a flushed record.  Does
 * not wait for the disk.  Returns whether the position has moved, so that the file was written.
 */
extern bool pgraft_ha_record_position(XLogRecPtr lsn);

/* Returns the last commit of this server's WAL that is known to be acknowledged.  The epoch may be 0. */
extern PgraftHaPosition pgraft_ha_recorded_commit(void);

/* Advances that commit in shared memory.  The file gets it with its next write.  Returns whether it moved. */
extern bool pgraft_ha_advance_commit(PgraftHaPosition commit);

/* Writes the position file, without waiting for the disk. */
extern void pgraft_ha_write_position(void);

/* Returns false from a failed write or flush of the position file until the next successful flush. */
extern bool pgraft_ha_can_record_position(void);

/*
 * Makes the recorded position durable: at once, or otherwise at most once a second.  Called
 * by "pgraft ha".
 */
extern void pgraft_ha_flush_position(bool at_once);

/*
 * Durably sets the recorded position, even to a lower value.  No other process may advance
 * it meanwhile.
 */
extern void pgraft_ha_replace_position(XLogRecPtr lsn, bool overwritten);

/* ---- repository_verify.c ---- */
/*
 * Starts "pgraftctl repository verify", with an option unless that is NULL.  The command has its own time
 * limit, and writes to the server's log unless it is quiet.  Returns its process id, or 0 after a
 * line in the log.
 */
extern pid_t pgraft_ha_spawn_repository_verify(char *option, bool is_quiet);

/* ---- cluster_document.c ---- */
/* Empties the consensus worker's copy of the document. */
extern void pgraft_ha_state_reset(void);

/*
 * Applies an encoded command, the value of a PGRAFT_COMMAND_HA entry, and stores its
 * outcome in the last argument.  Returns false if the command cannot be decoded.
 */
extern bool pgraft_ha_state_apply(const unsigned char *data, size_t length, uint64 *needed_repair);

/* Switches the document to the cluster's new format version (version.h). */
extern void pgraft_ha_state_set_format_version(int format_version);

/*
 * Encodes the document for a snapshot into a buffer of DOCUMENT_MAX bytes.  Returns the
 * length, which is 0 if no command has ever changed the document.
 */
extern size_t pgraft_ha_state_save(unsigned char *buffer);

/*
 * Loads the document from a snapshot.  Returns false, with an empty document, if the data
 * is invalid.
 */
extern bool pgraft_ha_state_load(const unsigned char *data, size_t length);

/* Returns the document's part of the state hash. */
extern uint64 pgraft_ha_state_digest(void);

/* Returns the worker's copy of the document.  It is valid until the next command is applied. */
extern const PgraftHaDocument *pgraft_ha_state_document(void);

/* Publishes whether the worker has applied everything that was committed when it started. */
extern void pgraft_ha_state_set_loaded(bool is_loaded);

/* Keeps the outdated documents of a replay from other processes, and publishes the last one at its end. */
extern void pgraft_ha_state_set_replaying(bool replays);

/* Closes the seal and the fence if they are open for an older epoch than the document's. */
extern void pgraft_ha_state_obey(void);

/* ---- stop_request.c ---- */

/* Returns the open task that would stop this server.  A restart of the server forgets it. */
extern PgraftStopRequest pgraft_read_stop_request(void);

/* Publishes the policy's decision on a task, and wakes "pgraft ha" if it has changed. */
extern void pgraft_publish_stop_decision(uint64 task, PgraftStopDecision decision);

/* Returns the decision on the last task that would stop this server.  One that is not open is cancelled. */
extern PgraftStopDecision pgraft_read_stop_decision(void);

/* ---- repairers.c ---- */

/*
 * If this session is a repairer's, records its message, and appends the answer to pgraft.member_state.
 * Appends nothing if the cluster has no repair turns yet.
 */
extern void pgraft_answer_repairer(struct StringInfoData *text, const PgraftHaDocument *document,
								   bool is_leader);

/* ---- member_state.c ---- */
/* Defines pgraft.member_state and the other read-only settings that describe this member. */
extern void pgraft_ha_define_member_state(void);

/* ---- propose.c ---- */
/*
 * Proposes a command of the document, waits until it is applied, and returns its
 * PgraftHaResult.  Raises the errors of pgraft_call().  The record for the audit trail may be NULL.
 */
extern int	pgraft_ha_propose(const PgraftHaCommand *command, const PgraftAuditRecord *record,
							  int timeout_ms);

/* Appends the encoded log entry for a command to the buffer. */
extern void pgraft_ha_encode_entry(StringInfo buffer, const PgraftHaCommand *command);

/* ---- src/shared/late_address.c ---- */

/* Notes whether the machine lacks the member's address.  Runs in the postmaster, before it listens. */
extern void pgraft_ha_check_address(void);

/* Requests a restart if that address was missing, and exists now.  Called by "pgraft ha". */
extern void pgraft_ha_watch_address(void);

/* ---- src/shared/login_roles.c ---- */
/* Reads the members' login roles from the catalog.  Must be called in a transaction. */
extern void pgraft_read_login_roles(PgraftLoginRoles *roles);

/* Reads the copy of those roles in shared memory.  Any process may call this. */
extern void pgraft_recall_login_roles(PgraftLoginRoles *roles);

/* Replaces the copy after a commit that changed roles. */
extern void pgraft_record_changed_login_roles(const PgraftLoginRoles *roles);

/* Reads the catalog into the copy, unless that was done since the last change.  Called at a login. */
extern void pgraft_refresh_login_roles(void);

#endif							/* PGRAFT_HA_H */
