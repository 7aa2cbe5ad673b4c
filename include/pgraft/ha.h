/*-------------------------------------------------------------------------
 *
 * ha.h
 *	  High availability of the PostgreSQL server itself: what the files of
 *	  src/ha, the consensus worker and the backends share.
 *
 * Active only with pgraft.mode = 'ha'.  Who does what:
 *
 *	postmaster		start.c: every start and every crash reinitialisation
 *					enters standby mode (shmem_startup_hook)
 *	consensus		cluster_document.c (applies), policy_host.c (runs src/policy:
 *					when a new epoch begins, and the lease)
 *	"pgraft ha"		executor.c: brings this server to what the document wants:
 *					seal, report, promote, demote, sync_quorum.c
 *	"pgraft poolers" tells connection poolers to pause, and to go on (src/poolers)
 *	walreceiver		receiver.c: wrappers around WalReceiverFunctions
 *	apply workers	subscriber.c: what they confirm to their publisher
 *	every backend	clients.c (sends clients to the primary), fence.c (refuses on a
 *					primary without lease), guard.c (no false acknowledgement)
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
#include "pgraft/ha_document.h"
#include "pgraft/member_files.h"
#include "pgraft/role_policy.h"
#include "pgraft/task.h"
#include "port/atomics.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "storage/spin.h"

extern const char *pgraft_ha_role_name(int role);

typedef struct PgraftHaLocal
{
	int			role;			/* PgraftHaRole */
	int			needed_repair;	/* PgraftHaMemberState; only with the role
								 * PGRAFT_HA_ROLE_REWIND */
	bool		needs_upgrade;	/* with that role: the data is from before an
								 * upgrade of the cluster */
	int			worker_pid;		/* of "pgraft ha"; 0 = none */
	uint64		promoted_epoch; /* of which this server is the promoted
								 * primary */
	uint64		wal_epoch;		/* epoch and tag of the primary whose WAL it
								 * has */
	uint64		wal_tag;
	uint32		timeline;
	uint64		lsn;			/* newest durable WAL, 0 = not known yet */
	bool		lsn_known;
	uint64		lost_lsn;		/* it had WAL up to there, and has less; 0 =
								 * no loss is known */
	bool		recovery_checked;	/* the end of recovery was compared with
									 * the position note */
	uint64		sync_generation;	/* of the document, in force here */
	TimestampTz role_since;
	char		action[128];	/* what it is doing or waiting for; "" =
								 * nothing */
	char		failure[256];
	char		problems[PGRAFT_HA_REASON_SIZE];	/* see ha_problems.h */
	uint64		archive_epoch;	/* archive.c: it has taken over the archive
								 * for that one */
	PgraftTask	task;			/* the last one (src/ha/task.c) */
	bool		pending_restart;	/* a setting waits for a restart */
	bool		maintenance;	/* of this member */
	bool		has_left;		/* it was removed, and has stopped following */
	uint64		hba_revision;	/* of the shared rules that are in force; 0 =
								 * none, or not the stored ones */
	char		hba_failure[512];	/* why they are not; "" = no failure */
	char		unreadable[512];	/* files that block a copy; "" = none */
} PgraftHaLocal;

/* How the names of the roles begin with which members log in. */
#define PGRAFT_HA_LOGIN_PREFIX "pgraft_"

/* Members of pgraft_replication that can log in.  More than fit are left out. */
typedef struct PgraftLoginRoles
{
	int			n;
	NameData	names[2 * RAFT_MAX_MEMBERS];
} PgraftLoginRoles;

typedef struct PgraftLoginRolesCopy
{
	slock_t		lock;
	uint64		changes;		/* counts transactions that changed roles */
	bool		is_checked;		/* a login has read the catalog since */
	PgraftLoginRoles roles;
} PgraftLoginRolesCopy;

/* Where the data of unlogged tables is (unlogged.c). */
typedef enum PgraftHaUnlogged
{
	PGRAFT_HA_UNLOGGED_NONE = 0,	/* where PostgreSQL wants it */
	PGRAFT_HA_UNLOGGED_ASIDE,	/* set aside: nothing was replayed since the
								 * shutdown */
	PGRAFT_HA_UNLOGGED_BACK,	/* in place for a promotion, without init
								 * forks */
	PGRAFT_HA_UNLOGGED_COMPLETE /* all in place; the list is still there */
} PgraftHaUnlogged;

typedef struct PgraftHaClaim
{
	uint64		sender;			/* member << 32 | pid; 0 = free */
	char		fingerprint[PGRAFT_HA_SECRET_SIZE]; /* of the secret that it
													 * has */
} PgraftHaClaim;

/* Those of which PostgreSQL wants a standby to have as much as its primary. */
typedef struct PgraftHaSettings
{
	int			connections;
	int			workers;
	int			senders;
	int			prepared;
	int			locks;
} PgraftHaSettings;

/* How far the last probe of sessions has got (session_probe.c). */
typedef enum PgraftProbeState
{
	PGRAFT_PROBE_REQUESTED = 0,
	PGRAFT_PROBE_CONNECTING,
	PGRAFT_PROBE_SUCCEEDED,
	PGRAFT_PROBE_FAILED,
	PGRAFT_PROBE_INCONCLUSIVE	/* its error says nothing of this server's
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
	pg_atomic_uint32 client_database;
	pg_atomic_uint32 lacks_slot;	/* boolean: for a stall timeout, no probe
									 * got a worker slot and no client logged
									 * in */
	pg_atomic_uint32 state;		/* PgraftProbeState; written after the next
								 * two */
	struct PGPROC *process;		/* with CONNECTING */
	char		error[256];		/* with FAILED */
} PgraftSessionProbe;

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
	pg_atomic_uint64 vacant_at; /* the same, of the first epoch since there
								 * was a primary */

	/* this server: written by "pgraft ha" */
	pg_atomic_uint32 local_version;
	PgraftHaLocal local;

	/*
	 * The fence.  Writes (and reads of tables) on a server that is not in
	 * recovery are allowed while CLOCK_BOOTTIME, in microseconds, is below
	 * fence_until.  Consensus worker: the only one that raises it.  Anybody
	 * may lower it to the present.  fence_epoch: for which epoch.
	 */
	pg_atomic_uint64 fence_until;
	pg_atomic_uint64 fence_epoch;
	pg_atomic_uint64 lease_awaited; /* when a process first missed the lease,
									 * on the same clock; counts only if it is
									 * later than fence_until */
	ConditionVariable lease_changed;	/* sessions wait for a lease */
	pg_atomic_uint32 others_may_decide; /* boolean: a majority without this
										 * member may be there; by the
										 * consensus worker */

	/* What the policy has concluded (policy.h); by the consensus worker. */
	pg_atomic_uint32 resignation;	/* PgraftResignation */
	pg_atomic_uint32 superseded;	/* boolean: a newer epoch is known */
	pg_atomic_uint32 replaceable;	/* boolean: another primary can exist */
	pg_atomic_uint32 wait_limit;	/* ms that sessions wait for a lease */
	pg_atomic_uint32 keeps_standbys;	/* boolean: commits must not stop
										 * waiting for standbys */
	pg_atomic_uint32 fault;		/* PgraftHaCause, of this server */
	pg_atomic_uint32 unreached; /* a member whose PostgreSQL port this server
								 * cannot reach; 0 = none */
	pg_atomic_uint32 requests_keepalive;	/* boolean: the walreceiver is to
											 * ask for a keepalive message */

	/* What other processes observe for the policy. */
	pg_atomic_uint64 acknowledged;	/* end of the newest commit that may have
									 * been acknowledged (commit_wait.c) */
	pg_atomic_uint64 acknowledged_locally;	/* the same, of commits that wait
											 * for no standby (guard.c) */
	pg_atomic_uint64 handed_over;	/* in a switchover: no commit behind it is
									 * acknowledged; 0 = there is none */
	pg_atomic_uint64 primary_heard; /* pgraft_monotonic_ms() of the
									 * walreceiver's last message */
	pg_atomic_uint32 standbys_late; /* boolean: commits wait for standbys that
									 * confirm nothing; by "pgraft ha" */
	PgraftSessionProbe probe;

	/*
	 * The seal.  The walreceiver may receive and acknowledge only while
	 * open_epoch is the epoch that it connected for.  Sealing = open_epoch :=
	 * 0, full barrier; then the position is read once the receiver is gone.
	 * Written by "pgraft ha"; the consensus worker sets it to 0 as soon as it
	 * applies a new epoch.
	 */
	pg_atomic_uint64 open_epoch;

	/*
	 * For which epoch the walreceiver may connect to the server named below;
	 * 0 = to nobody.  Comes before open_epoch, while the primary is being
	 * promoted.
	 */
	pg_atomic_uint64 upstream_epoch;
	pg_atomic_uint32 waiting_receiver;	/* pid of the walreceiver that waits
										 * for an open epoch; 0 = none */
	slock_t		upstream_lock;	/* spinlock over the next four */
	char		upstream_host[PGRAFT_HA_HOST_SIZE];
	uint32		upstream_port;
	uint32		open_timeline;	/* of the promotion that began open_epoch, */
	uint64		open_tag;		/* and its tag */

	/* first WAL of open_epoch was received: wal_epoch may be recorded */
	pg_atomic_uint64 received_epoch;

	/* position_file.c: `confirmed` and `overwritten` of PgraftOwnWal */
	pg_atomic_uint64 recorded_lsn;
	pg_atomic_uint32 recorded_overwritten;

	/*
	 * Written by the walreceiver: how often in a row the primary of
	 * removed_epoch said that it has removed the segment that this server
	 * needs next.
	 */
	pg_atomic_uint64 removed_epoch;
	pg_atomic_uint64 removed_segment;
	pg_atomic_uint32 removed_times;

	/*
	 * Of which epoch this server is the promoted primary, as "pgraft ha" says
	 * (local.promoted_epoch); 0 = of none, and fenced however long the lease
	 * is.
	 */
	pg_atomic_uint64 serving_epoch;

	/* boolean: the crash that ends all processes is a demotion (demote.c) */
	pg_atomic_uint32 demotes;

	/* sessions that have exited because the postmaster died */
	pg_atomic_uint32 orphans;

	/*
	 * senders.c: member << 32 | pid of its walsender, 0 = free.  Claims are
	 * those that have not proved yet that they are that member's.
	 */
	pg_atomic_uint64 senders[PGRAFT_HA_MAX_MEMBERS];
	PgraftHaClaim claims[PGRAFT_HA_MAX_MEMBERS];
	slock_t		senders_lock;	/* spinlock of those that register, and of
								 * claims */

	/*
	 * members whose certificate is revoked, and zeros; by the consensus
	 * worker
	 */
	pg_atomic_uint32 revoked_version;
	uint32		revoked[PGRAFT_HA_MAX_MEMBERS];

	/* k of these others must have a commit; written by "pgraft ha" */
	pg_atomic_uint32 awaited_version;
	PgraftHaSyncSet awaited;
	pg_atomic_uint64 confirmed[3];	/* WAL that they were seen to have
									 * written, flushed, applied */

	/*
	 * pgraft_monotonic_ms() when a member of another cluster of this name was
	 * heard of
	 */
	pg_atomic_uint64 foreign_cluster_heard;

	/* the same for a second server that runs as member duplicate_of */
	pg_atomic_uint64 duplicate_heard;
	pg_atomic_uint32 duplicate_of;
	pg_atomic_uint32 backups;	/* sessions that make one (claim.c) */
	pg_atomic_uint32 claim_removed; /* boolean: by one of them */
	pg_atomic_uint32 replay_hurries;	/* boolean: replay waits for no query
										 * (replay.c); written by "pgraft ha" */
	pg_atomic_uint32 archives;	/* PgraftHaArchives; written by "pgraft ha" */
	pg_atomic_uint32 segment_wanted;	/* boolean: the archiver asks "pgraft
										 * ha" to complete a WAL segment */

	/*
	 * recovery_shmem.c: pg_control's true settings, while shared memory has
	 * lower ones; the startup process waits for more room, or may need more
	 * soon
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

	Latch	   *ha_latch;		/* of "pgraft ha"; NULL = none; consensus
								 * worker and backends set it */
	Latch	   *poolers_latch;	/* of "pgraft poolers"; the same */
	slock_t		latch_lock;

	/*
	 * Connection poolers of clients: "pgraft ha" writes for which switchover
	 * (its serial) they are to pause, "pgraft poolers" for which one all that
	 * answer have.
	 */
	pg_atomic_uint64 pause_requested;
	pg_atomic_uint64 pause_done;
	pg_atomic_uint32 poolers_working;	/* processes; by "pgraft poolers" */
	pg_atomic_uint32 poolers_silent;
	pg_atomic_uint32 poolers_refusing;
	pg_atomic_uint32 commits_locally;	/* boolean: a session did so by a
										 * setting of its role or database;
										 * "pgraft ha" resets it */

	/*
	 * Replication from a standby (standby_decoding.c): the WAL that it wants
	 * the primary to confirm, 0 = none, and the greatest answer.
	 */
	pg_atomic_uint64 decoding_wants;
	pg_atomic_uint64 decoding_may;
	pg_atomic_uint64 guarded;	/* false acknowledgements that guard.c
								 * prevented */
	pg_atomic_uint64 refused;	/* statements and commits that the fence
								 * refused */

	PgraftLoginRolesCopy login_roles;
} PgraftHaShared;

extern PgraftHaShared *pgraft_ha_shared;	/* NULL: not in HA mode */

/* ---- ha_settings.c ---- */
extern bool pgraft_ha_mode;		/* pgraft.mode = 'ha', fixed at start */
extern int	pgraft_synchronous_mode;	/* PgraftHaSyncMode */
extern int	pgraft_maximum_lag; /* bytes, of mode async */
extern int	pgraft_silence_timeout; /* ms, of a standby in the sync set */
extern int	pgraft_failover_priority;
extern int	pgraft_failover_timeout;	/* ms */
extern int	pgraft_stall_timeout;	/* ms */
extern char *pgraft_postgres_address;	/* "" = pgraft.address */
extern char *pgraft_on_role_change; /* "" = none */
extern int	pgraft_on_role_change_timeout;	/* ms */
extern void pgraft_ha_define_settings(void);
extern void pgraft_ha_apply_settings(void);

/* pgraft.synchronous_standbys as a number, for the members of this document and in any mode. */
extern int	pgraft_ha_wanted_standbys(const PgraftHaDocument *document);

/* Whether pgraft.developer_disable names "seal", "fence", "guard", "standby", "sync". */
extern bool pgraft_ha_disabled(const char *mechanism);

/* Whether pgraft.developer_pause_at names this step, which must then not be taken
 * now; says so in the log once. */
extern bool pgraft_ha_pauses_at(const char *step);

/* Writes NAMEDATALEN bytes. */
extern void pgraft_ha_slot_name(uint32 member, char *name);

/* ---- ha_shmem.c ---- */
extern void pgraft_ha_read_document(PgraftHaDocument *document);

/*
 * The same for a copy that the caller keeps and does not change: it costs nothing while
 * the document stays as it is.  *version belongs to the copy, and is 0 at first.
 */
extern void pgraft_ha_refresh_document(PgraftHaDocument *document, uint32 *version);
extern void pgraft_ha_read_local(PgraftHaLocal *local);

/* Whether so many members as the cluster wants have the WAL before lsn (commit_wait.c). */
extern bool pgraft_ha_standbys_have(XLogRecPtr lsn, int wait_mode);

/*
 * The same for WAL that the caller is about to acknowledge: the next primary must have it.
 * False while this primary resigns.
 */
extern bool pgraft_ha_is_confirmed(XLogRecPtr lsn, int wait_mode);

/* Whether a switchover has fixed the end of the WAL before that position. */
extern bool pgraft_ha_is_behind_handover(XLogRecPtr lsn);

/* The walsender whose client has proved that it is this member; 0 = none. */
extern pid_t pgraft_ha_sender_of(uint32 member);

/* Whether this server's revocation list names that member's certificate.  0 is no member. */
extern bool pgraft_ha_is_revoked(uint32 member);
extern void pgraft_ha_publish_document(const PgraftHaDocument *document, bool loaded);
extern void pgraft_ha_publish_local(const PgraftHaLocal *local);

/* "pgraft ha" and "pgraft poolers" */
extern void pgraft_ha_wake_executor(void);

/* Whether "pgraft poolers" runs. */
extern bool pgraft_ha_has_pooler_process(void);

/* Since the epoch, or a switchover in it, began, by this server's clock: for how long
 * it has known of it. */
extern long long pgraft_ha_elapsed_ms(void);
extern int64 pgraft_boottime_us(void);	/* CLOCK_BOOTTIME */
extern int64 pgraft_unix_us(void);	/* for the commands' times */
extern bool pgraft_ha_fenced(void); /* on a server that is not in recovery */
extern void pgraft_ha_fence_now(void);

/* Returns what sessions of this server do now.  *state, if not NULL, says why. */
extern PgraftAdmit pgraft_ha_admit(PgraftLeaseState *state);

/* Whether this server is the primary, and a switchover has begun. */
extern bool pgraft_ha_is_draining(void);

/* Notes that commits up to there may have been acknowledged.  A full barrier. */
extern void pgraft_ha_record_acknowledged(XLogRecPtr lsn);
extern void pgraft_ha_record_acknowledged_locally(XLogRecPtr lsn);

/*
 * Counts what may change the answer to a health check: fences, roles, documents, reloads.
 * NULL without the HTTP service.  Count after the change, and before acting on it.
 */
extern pg_atomic_uint32 *pgraft_ha_role_changes;
extern void pgraft_ha_map_role_changes(void);
extern void pgraft_ha_count_role_change(void);

/* Members of another cluster of the same name greeted this one lately.  In any process. */
extern bool pgraft_ha_hears_foreign_cluster(void);

/* In shmem_startup_hook. */
extern void pgraft_ha_create_shmem(void);

/* ---- resilience.c ---- */
struct PgraftStatus;
struct PgraftMembers;

/* How many more members can be lost at once; < 0 = too many are.  Without HA mode the
 * document is empty. */
extern int	pgraft_count_spare_members(const struct PgraftStatus *status,
									   const struct PgraftMembers *members,
									   PgraftHaDocument *document);

/* Sessions whose commits wait for standbys. */
extern int	pgraft_ha_count_waiting(void);

/* ---- local_state.c: a file of the consensus directory; palloc'd ---- */
extern char *pgraft_ha_path(const char *name);

/* Whether somebody has asked the postmaster to shut the server down. */
extern bool pgraft_is_stopping(void);

/* The data directory as a shell takes it, for commands in hints. */
extern char *pgraft_ha_data_argument(void);
extern void pgraft_ha_refuse_half_rewind(void);

/* False when there is none, or it cannot be read (reported). */
extern bool pgraft_ha_read_wal(PgraftHaWal *wal);

/* Durable when it returns; raises ERROR. */
extern void pgraft_ha_write_wal(const PgraftHaWal *wal);

/* The data directory itself says whose WAL it has, too, for its copies; the same. */
extern void pgraft_ha_mark_data(const PgraftHaWal *wal);

/*
 * For pgraftctl rejoin: REWIND or RECLONE of PgraftHaMemberState, given against the
 * primary of `epoch` to a server whose WAL ends on `timeline`; anything else removes
 * it; raises ERROR.
 */
extern void pgraft_ha_write_repair_request(int state, uint64 epoch, uint32 timeline);

/* For pgraftctl: the failover of that epoch gave up WAL that this server has; raises ERROR. */
extern void pgraft_ha_record_discarded_wal(uint64 epoch);

/* Creates or removes a file of the consensus directory, durably; raises ERROR. */
extern void pgraft_ha_create_file(const char *path, const char *contents);
extern void pgraft_ha_remove_file(const char *path);

/* Replaces an administrator's file likewise.  It keeps its mode, its group and links to it. */
extern void pgraft_ha_replace_file(const char *path, const char *contents);

/* ---- cluster_document.c ---- */
extern void pgraft_ha_state_reset(void);

/* Applies an encoded command (the value of PGRAFT_COMMAND_HA); false: cannot read it. */
extern bool pgraft_ha_state_apply(const unsigned char *data, size_t length, uint64 *needed_repair);

/* The cluster has a new level (version.h). */
extern void pgraft_ha_state_set_format_version(int format_version);
extern size_t pgraft_ha_state_save(unsigned char *buffer);	/* DOCUMENT_MAX bytes */
extern bool pgraft_ha_state_load(const unsigned char *data, size_t length);
extern uint64 pgraft_ha_state_digest(void);

/* Valid until the next command is applied */
extern const PgraftHaDocument *pgraft_ha_state_document(void);
extern void pgraft_ha_state_set_loaded(bool is_loaded);
extern void pgraft_ha_state_obey(void);

/* ---- member_state.c ---- */
extern void pgraft_ha_define_member_state(void);

/* ---- propose.c ---- */
/* Returns the PgraftHaResult; raises what pgraft_call() raises. */
extern int	pgraft_ha_propose(const PgraftHaCommand *command, int timeout_ms);

/* Appends the encoded log entry */
extern void pgraft_ha_encode_entry(StringInfo buffer, const PgraftHaCommand *command);

/* ---- src/shared/login_roles.c ---- */
/* Reads the catalog, in a transaction. */
extern void pgraft_read_login_roles(PgraftLoginRoles *roles);

/* Reads the copy, in any process. */
extern void pgraft_recall_login_roles(PgraftLoginRoles *roles);

/* These two write the copy: after a commit, and at a login. */
extern void pgraft_record_changed_login_roles(const PgraftLoginRoles *roles);
extern void pgraft_refresh_login_roles(void);

/* ---- src/shared/disk_space.c ---- */
/* In bytes.  Returns false if the size is not known. */
extern bool pgraft_ha_disk_space(const char *path, uint64 *total, uint64 *available);

#endif							/* PGRAFT_HA_H */
