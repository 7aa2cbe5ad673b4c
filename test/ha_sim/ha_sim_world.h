/*-------------------------------------------------------------------------
 *
 * ha_sim_world.h
 *	  The state of a run: the servers, their WAL, and what the plans and the checks remember.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef HA_SIM_WORLD_H
#define HA_SIM_WORLD_H

#include "pgraft/floor.h"
#include "pgraft/marks.h"
#include "pgraft/relay_policy.h"
#include "pgraft/removal.h"
#include "pgraft/restore_policy.h"
#include "pgraft/role_policy.h"
#include "pgraft/supervisor_policy.h"
#include "pgraft/sync_policy.h"
#include "pgraft/takeover.h"
#include "pgraft/version.h"

#define MAX_SERVERS 7
#define N_SITES 2
#define MAX_CLUSTERS 3			/* the first one, and two takeovers */
#define MAX_ENTRIES 12288
#define MAX_COMMANDS 16384
#define MAX_BRANCHES 512
#define MAX_PROPOSALS 8			/* of one turn of "pgraft ha" */
#define QUEUE_PACKETS 160
#define PACKET_ENTRIES 8
#define TICK_MS 20
#define SETTLE_MS 8000			/* between two lone faults or operations */
#define SLOW_FLUSH_MS 1500
#define TRACE_LINES 80
#define SYSTEM_IDENTIFIER 77
#define NEVER ((raft_time) 1 << 40)

typedef enum Fault
{
	FAULT_CRASH,
	FAULT_PAUSE,				/* of the machine */
	FAULT_WORKER,				/* the consensus worker is paused */
	FAULT_LINK,					/* see deaf_to and mute_to */
	FAULT_DISK,					/* hangs, with the consensus log */
	FAULT_WAL,					/* only PostgreSQL's disk hangs */
	FAULT_FULL,					/* PostgreSQL's disk has no space */
	FAULT_POSTMASTER,			/* hangs; open connections work */
	FAULT_SESSIONS,				/* no session starts; open ones work */
	FAULT_LOG,					/* the server log is blocked */
	FAULT_PORT,					/* PostgreSQL's port is blocked */
	/* the rest only affects a standby */
	FAULT_RECEIVER,				/* the walreceiver hangs */
	FAULT_SLOW,					/* each flush takes SLOW_FLUSH_MS */
	FAULT_CUT,					/* its replication connections are refused */
	FAULT_REPLAY,				/* replay is paused */
	FAULT_PROMOTION,			/* recovery hangs after its last record */
	FAULT_CONSENSUS_FULL,		/* no space for a new file beside its log */
	FAULT_NO_PROBE,				/* it cannot tell whether sessions start */
	FAULT_REMOVED_WAL,			/* no primary has the WAL that it needs */
	FAULT_DAMAGE,				/* its WAL is readable only up to `intact` */
	FAULT_QUERY,				/* blocks replay until it is cancelled */
	N_FAULTS
} Fault;

typedef enum Plan
{
	PLAN_RANDOM,				/* faults overlap */
	PLAN_AIMED,					/* and prefer changes of the sync set */
	PLAN_TAKEOVER,				/* faults overlap with takeovers and returns */
	PLAN_CHAOS,					/* faults overlap with operations */
	PLAN_CALM,					/* lone disturbances that must begin no epoch */
	PLAN_LOSS,					/* lone faults that must replace the primary */
	PLAN_OPERATOR,				/* lone operations with known outcomes */
	PLAN_LONG,					/* what takes minutes, or many epochs */
	PLAN_SITES,					/* lone operations and faults of two sites */
	PLAN_DISASTER,				/* follows another plan: members are lost */
	PLAN_SOURCE,				/* a standby cluster, and forks of its source */
	PLAN_REPAIRS,				/* many members need a long repair at once */
	PLAN_UPGRADE,				/* a major upgrade, and the way back */
	PLAN_RESTORE,				/* to a point in time */
	PLAN_ARCHIVE,				/* a forced failover replays the archive */
	PLAN_REINIT,				/* the primary fails while a standby is cloned */
	PLAN_OLD_DATA,				/* standbys get a disk snapshot or a backup */
	PLAN_ROLLBACK,				/* whole machines of a minority get one */
	PLAN_COMMANDS,				/* a random walk of operators' commands */
	PLAN_FITNESS,				/* members have defects, and the primary
								 * changes */
	PLAN_PROMOTION				/* it is slow, hangs, or meets a query */
} Plan;

typedef enum Statistic
{
	STAT_COMMITS,
	STAT_STEPS,					/* of PLAN_COMMANDS */
	STAT_DISTURBED_STEPS,
	STAT_SECOND_COMMANDS,
	STAT_TASKS,
	STAT_FAILED_TASKS,
	STAT_EPOCHS,
	STAT_LOSSES,
	STAT_DISTURBANCES,
	STAT_OPERATIONS,
	STAT_REPLACED_CHANGES,
	STAT_LATE_TICKS,
	STAT_HEALTH_MESSAGES,
	STAT_DAMAGES,
	STAT_CUTS,
	STAT_REWINDS,
	STAT_CLONES,
	STAT_SNAPSHOTS,				/* that a member received */
	STAT_JOINS,
	STAT_ASYNC_LOSSES,
	STAT_SITE_FAULTS,
	STAT_VOTE_MOVES,
	STAT_FORKS,					/* of a source */
	STAT_RIVALS,				/* takeovers that compete with another */
	STAT_HOLDS,
	STAT_EXACT_LOSSES,
	STAT_UNDOS,
	STAT_ADVISED_FAILOVERS,		/* these three as in PgraftAdviceKind */
	STAT_ADVISED_TAKEOVERS,
	STAT_ADVISED_RECOVERIES,
	STAT_WAITS,					/* of a repair for its turn */
	STAT_COPIES_BESIDE,
	STAT_NO_ROOM,
	STAT_DEAD_REPAIRERS,
	STAT_REFUSED_REPAIRS,
	STAT_RESTORES,
	STAT_CANCELLED_RESTORES,
	STAT_KILLED_RESTORES,
	STAT_ROLLBACKS,
	STAT_REFUSED_ROLLBACKS,
	STAT_FAILED_UPGRADES,
	STAT_ARCHIVE_REPLAYS,
	STAT_HUNG_ARCHIVES,
	STAT_SITES_WITHOUT_VOTES,
	STAT_FAULTS_IN_TAKEOVERS,
	STAT_FAULTS_IN_VOTE_MOVES,
	STAT_FAULTS_IN_UPGRADES,
	STAT_FAULTS_IN_RESTORES,
	STAT_FAULTS_IN_REPLAYS,
	STAT_LATE_PROMOTIONS,		/* that end after the bound */
	STAT_CANCELLED_PROMOTIONS,
	STAT_CONTINUED_PROMOTIONS,	/* for a newer epoch */
	STAT_CANCELLED_QUERIES,
	STAT_BACKUPS,				/* that a repair has restored */
	STAT_DECLINED_BACKUPS,		/* chosen for a report of the old data */
	STAT_STOPS_AT_FLOOR,		/* failovers that have waited there */
	STAT_KEPT_COMMITS,			/* after a wrong choice */
	STAT_FAULTS_WITH_OLD_DATA,
	STAT_DISK_SNAPSHOTS,		/* to which a machine was rolled back */
	STAT_MEMORY_SNAPSHOTS,
	STAT_NOTICED_SNAPSHOTS,
	STAT_UNFIT_PRIMARIES,		/* that a failover has promoted */
	STAT_UNFIT_TARGETS,			/* of switchovers that were not forced */
	STAT_FAULTS_WITH_DEFECTS,
	N_STATISTICS
} Statistic;

/* ----------------------------------------------------------------
 * The consensus worker
 * ----------------------------------------------------------------
 */

/* Payloads and snapshots are stored once for all servers, until the run ends. */
typedef struct Snapshot
{
	struct raft_snapshot_meta meta;
	size_t		length;
	unsigned char bytes[];		/* the document */
} Snapshot;

typedef struct Log
{
	struct raft_hard_state hard_state;
	const Snapshot *snapshot;	/* NULL = none */
	raft_index	last;
	struct raft_entry entries[MAX_ENTRIES];
} Log;

typedef enum PacketKind
{
	PACKET_RAFT,
	PACKET_PROPOSAL,
	PACKET_QUESTION,
	PACKET_ANSWER,
	PACKET_HEALTH_MESSAGE,
	PACKET_MARKS,
	PACKET_POSITION_REPORT
} PacketKind;

typedef struct Packet
{
	PacketKind	kind;
	raft_time	arrives_at;
	uint64		number;			/* command, token, or length of the health
								 * message */
	raft_index	index;			/* of an answer; 0 = it is an error */
	struct raft_message message;
	union
	{
		struct raft_entry entries[PACKET_ENTRIES];
		unsigned char health_message[PGRAFT_HEALTH_MESSAGE_MAX_BYTES];
		unsigned char marks[PGRAFT_MARK_MESSAGE_BYTES];
		PgraftPositionReport position_report;
	}			as;
} Packet;

typedef struct Queue
{
	unsigned int head;
	unsigned int tail;
	Packet		packets[QUEUE_PACKETS];
} Queue;

typedef struct Contact
{
	PgraftPolicyPeer peer;
	raft_time	probe_began;
	bool		probe_waits;
	unsigned int connections;	/* of that server, when this one was made */
} Contact;

typedef struct Worker
{
	struct raft *raft;
	PgraftHaDocument document;
	PgraftPolicy policy;
	PgraftPolicyInput input;	/* its `server` is shared with PostgreSQL */
	PgraftPolicyActions actions;
	Contact		contacts[MAX_SERVERS];
	PgraftPositionReport position_reports[MAX_SERVERS];
	raft_time	next_turn;
	uint64		unflushed;		/* the engine's newest batch; 0 = none */
	uint64		lease_token;
	uint64		load_token;
	raft_time	load_asked_at;
	raft_index	load_index;
	uint64		begun_epoch;	/* the newest that it knows */
	raft_time	begun_at;
	raft_time	vacant_at;
	PgraftRemovalCheck promotion;
	PgraftMarks marks;
	raft_time	marks_saved_at;
	bool		has_acted;		/* it has had a current document */
} Worker;

/* The files "marks" and "rolled_back". */
typedef struct MarkFiles
{
	unsigned char records[PGRAFT_MARK_FILE_BYTES];
	bool		is_rolled_back;
} MarkFiles;

/* ----------------------------------------------------------------
 * PostgreSQL and "pgraft ha"
 * ----------------------------------------------------------------
 */

/* What one promotion has begun.  Branch 0 is the WAL of initdb, and a parent precedes its children. */
typedef struct Branch
{
	int			parent;
	uint64		fork_lsn;
	uint32		timeline;		/* two branches can have one number */
	uint64		tag;
	bool		is_upgraded;	/* it has the database of pg_upgrade */
	bool		is_restored;	/* a recovery to a target has begun it */
	bool		is_ghost;		/* no promotion: its parent's primary has
								 * resumed from a memory snapshot */
} Branch;

/* All WAL of a branch and of its ancestors, up to a position. */
typedef struct Wal
{
	int			branch;
	uint64		lsn;
} Wal;

/* The files of a server. */
typedef struct Data
{
	Wal			wal;			/* that it has confirmed */
	PgraftHaWalEnd wal_state;	/* whose WAL that is; without a position */
	uint64		needed_lsn;		/* the data files have changes up to there */
	uint64		intact;			/* see FAULT_DAMAGE; 0 = the first record is
								 * lost */
	bool		overwritten;	/* it was promoted with that damage */
	bool		is_promoted;	/* and has not seen the checkpoint after that */
	raft_time	checkpoint_at;	/* when that completes */
	bool		is_restoring;	/* recovery has not reached its target */
	PgraftRestoreRequest request;
	bool		is_restored;	/* to a point in time */
	PgraftHaPosition acknowledged;	/* as far as it knows */
	uint64		discarded_epoch;	/* an operator has accepted its loss */
	PgraftHaPosition catch_up;	/* what a restored backup must reach */
	bool		has_old_wal;	/* it has noticed a rollback */
	bool		has_diverged;	/* a repair has found other WAL at
								 * `acknowledged` */
	bool		is_destroyed;	/* by a repair that has not ended */
	int			requested_repair;	/* in the file of the repair request, */
	uint64		requested_epoch;	/* which is missing if this is 0 */
} Data;

/* Times are by the world's clock. */
typedef struct Postgres
{
	bool		is_started;
	bool		in_recovery;
	bool		is_stopping;	/* a smart shutdown waits */

	/* as a standby */
	uint64		replayed_lsn;
	raft_time	promoted_at;	/* when its recovery ends; 0 = not asked */
	bool		has_end_record; /* that promotion has begun its timeline,
								 * which a crash undoes */
	bool		is_held;		/* it cannot leave recovery */
	raft_time	works_until;	/* it then makes progress until this time, */
	raft_time	hangs_until;	/* and none until that one */
	uint32		taken_timeline; /* that promotion skips the numbers up to it */
	int			promoting_cluster;	/* that has asked for it */
	uint64		open_epoch;		/* of the seal */
	PgraftHaWalEnd open_promotion;
	uint32		upstream;
	uint32		upstream_port;
	uint32		relay;			/* `upstream`, unless that is the primary */
	PgraftPositionReport last_report;
	raft_time	next_report;
	bool		receives;
	uint32		refusals;
	raft_time	flushed_at;
	int			needed_repair;
	bool		was_refused;	/* WAL, when it asked for that */
	uint64		repair_epoch;
	bool		keeps_commits;	/* in the last turn in which it awaited that */

	/* as a primary */
	PgraftStandbyProgress senders[MAX_SERVERS];
	PgraftHaSyncSet awaited;
	bool		has_awaited;
	uint64		first_commit;	/* end of its first commit record; 0 = none */
	uint64		last_commit;
	uint64		last_answered;
	raft_time	lease_until;
	raft_time	missed_at;
	raft_time	alone_at;
	bool		holds_clients;	/* for an upgrade */
	bool		wants_to_write; /* a commit waits for FIRST_WRITE */

	/* in a switchover */
	raft_time	checkpoint_at;
	raft_time	paused_at;		/* of poolers; 0 = not asked */
	raft_time	stopped_at;		/* 0 = its sessions continue */
	raft_time	sessions_until;
	uint64		held_lsn;
} Postgres;

typedef struct Executor
{
	PgraftRolePolicy policy;
	PgraftRoleInput input;
	PgraftSyncPolicy sync;
	PgraftRelayPolicy relays;
	PgraftUpgradePolicy upgrade;
	raft_time	positions_at;
	raft_time	positions_looked;
	uint64		promotion_tag;
	uint64		replay_epoch;	/* in which it has replayed the archive, which
								 * has nothing more */
	raft_time	next_turn;
	uint64		seen_changes;
	bool		has_served;		/* as the primary */

	/* it waits for the first of these commands */
	uint32		proposals[MAX_PROPOSALS];
	int			n_proposals;
	bool		proposal_sent;
	raft_time	proposed_at;
} Executor;

typedef enum RepairStage
{
	REPAIR_NONE = 0,
	REPAIR_ASKS,				/* for its turn */
	REPAIR_COPIES,				/* beside the data of the running server */
	REPAIR_REWRITES,			/* the server cannot start until that is done */
	REPAIR_STARTS				/* the repaired server */
} RepairStage;

/* "pgraftctl run".  It outlives its server. */
typedef struct Supervisor
{
	PgraftSupervisorPolicy policy;
	PgraftSupervisorInput input;
	PgraftSupervisorAction action;
	raft_time	acts_at;		/* when that action has its effect */
	bool		is_stalled;		/* a fault has delayed that */
	bool		has_task;
	bool		is_stopped;		/* its server, until it starts that again */
	bool		releases_turn;
	bool		has_abandoned_turn; /* it was killed, and the turn still
									 * exists */
	raft_time	abandoned_at;	/* when it was killed while it asked; 0 = its
								 * successor has asked again */
	raft_time	next_keepalive;

	/* its copies */
	const struct Server *source;
	PgraftLineage lineage;		/* of that source */
	PgraftRecordComparison records;
	Data		copy;			/* beside the data */
	Wal			acknowledged_at_copy;
	uint64		own_lsn_at_copy;
	bool		is_copying;		/* in place */
	raft_time	ends_at;		/* of either */
	raft_time	length;
	bool		disk_is_small;	/* a second copy does not fit */

	/* for the plans and the checks */
	RepairStage stage;
	bool		has_used_turn;
	bool		is_dead;
	raft_time	changed_at;		/* when the stage, is_dead or `server_runs`
								 * last changed */
	bool		server_runs;
	raft_time	misled_for;		/* while the document has a wrong turn */
} Supervisor;

/* The task file. */
typedef struct Task
{
	int			kind;			/* of the open task */
	bool		has_failed;		/* the last one */
	raft_time	checkpoint_ms;	/* for the checks before the server stops */
} Task;

typedef enum Membership
{
	ABSENT = 0,
	JOINING,					/* it has data, and waits for its addition */
	MEMBER,
	REMOVED						/* it still runs, and may not know */
} Membership;

typedef enum MemberStage
{
	MEMBER_IDLE = 0,
	MEMBER_REMOVES,
	MEMBER_REPLACES,			/* "join" removes the lost member, */
	MEMBER_COPIES,				/* copies the primary, */
	MEMBER_ADDS					/* and adds the new one */
} MemberStage;

/* "pgraftctl remove" or "join" for one server. */
typedef struct MemberCommand
{
	MemberStage stage;
	raft_time	continues_at;	/* after the copy, or after Ctrl-C */
	int			role;			/* of the member that joins */
	bool		is_successor;	/* of a lost one */
	PgraftRemovalCheck check;
} MemberCommand;

/* What a takeover has done to a member.  A crash erases none of it. */
typedef struct Return
{
	uint64		successor;		/* the cluster that has stopped it; 0 = none */
	raft_time	met_at;			/* its first contact with a cluster that must
								 * stop it; 0 = none */
	uint32		inviter;		/* of its last return */
	bool		has_returned;	/* PGRAFT_FILE_RETURNED exists, */
	bool		is_held;		/* and is empty */
	bool		may_discard;	/* an operator has ordered its repair */
	bool		lacks_old_wal;	/* a checkpoint has removed the WAL at the
								 * fork */
} Return;

typedef struct Server
{
	uint32		id;
	Membership	membership;
	uint64		incarnation;
	uint64		next_incarnation;	/* in the committed configuration */
	bool		is_witness;
	int			site;			/* 0 in a world without sites */
	int			partition;		/* it reaches only servers with the same
								 * number */
	int			cluster;		/* index in the world's `clusters` */
	Return		returning;
	bool		knows_removal;	/* or has stopped for a takeover */
	int			c_library;		/* its version */
	PgraftAnnouncement settings;
	raft_time	election_timeout;
	raft_time	next_election_timeout;	/* from its next start on */
	raft_time	clock;			/* monotonic */
	bool		suspends;		/* a pause stops that clock */
	raft_time	until[N_FAULTS];	/* the end of each fault */
	unsigned int deaf_to;		/* a bit for each server */
	unsigned int mute_to;
	bool		rejects;		/* a firewall refuses those in deaf_to */
	raft_time	last_wal_at;	/* a shutdown sends it then; 0 = none does */
	raft_time	stuck_for;		/* it confirms nothing to a working primary */
	raft_time	refused_until;	/* relays lack the WAL that it needs */
	uint64		faulty_epoch;	/* the last in which it had a fault at a
								 * standby site */
	raft_time	returned_at;	/* from a relay to the primary, */
	uint64		returned_epoch; /* and in which epoch */
	raft_time	cascaded_at;	/* when it got its first relay, */
	uint64		cascaded_epoch; /* and in which epoch */
	int			reported_branch;	/* the primary's, when it last reported
									 * from there */
	Supervisor	supervisor;
	Task		task;
	MemberCommand command;
	raft_time	ran_at;			/* the last tick in which it ran */
	Data		data;
	Log			log;
	MarkFiles	marks;
	bool		was_rolled_back;
	unsigned int connections;	/* counts how often it has lost them all */
	Log			durable;		/* while a batch is unflushed */

	/* a crash erases these */
	Worker		worker;
	Postgres	postgres;
	Executor	executor;
} Server;

/* ----------------------------------------------------------------
 * The world
 * ----------------------------------------------------------------
 */

/* The lone fault of PLAN_LOSS. */
typedef struct Loss
{
	Server	   *victim;			/* NULL = none */
	Fault		fault;
	uint64		epoch;
	raft_time	began;
	raft_time	timeout;		/* in force for that fault */
	raft_time	replaced;
} Loss;

/* A fault that waits for a switchover. */
typedef struct Trap
{
	int			phase;			/* DRAINING: once the primary has stopped */
	Fault		fault;
	bool		hits_primary;	/* or else the target */
	raft_time	pause;			/* of commits that it may cause */
} Trap;

/* What must come of a lone operation. */
typedef struct Outcome
{
	raft_time	deadline;		/* 0 = nothing is expected */
	raft_time	not_before;		/* no epoch begins earlier */
	uint64		epoch;			/* then; 0 = any */
	unsigned int primaries;		/* a bit for each server that may be it */
	raft_time	longest_pause;	/* between two commits; 0 = any */
	bool		is_aborted;		/* the switchover has a reason for that */
	bool		may_diverge;	/* a server may need a cut, a rewind or a
								 * clone */
} Outcome;

/* The first cluster, or one that a takeover has created. */
typedef struct Cluster
{
	uint64		number;
	int			site;			/* of the member that has taken over */
	raft_time	created_at;
	Wal			acknowledged;	/* its newest commit */
} Cluster;

typedef struct World
{
	uint64		random_state;
	raft_time	now;
	raft_time	warm_at;		/* the first fault */
	raft_time	heal_at;		/* all faults end */
	raft_time	end_at;
	Plan		plan;
	bool		damages;		/* members lose WAL during failovers */
	bool		is_stormy;		/* faults and operations are frequent */
	bool		ignores_leases; /* as if no clock could be trusted */
	bool		has_archive;
	bool		has_backups;	/* repairs restore one before they clone */
	bool		hides_floor;	/* the primary records none, on purpose */
	bool		has_old_disks;	/* members may report less than they have
								 * confirmed */
	uint64		commit_bytes;	/* of one tick */

	/* settings that all servers share */
	int			mode;
	int			wanted;
	bool		commit_alone;
	uint64		maximum_lag;
	raft_time	failover_timeout;
	raft_time	stall_timeout;
	raft_time	longest_election;	/* that any server has had */

	Server		servers[MAX_SERVERS];
	Branch		branches[MAX_BRANCHES];
	int			n_branches;
	uint32		n_commands;
	uint64		n_tokens;
	raft_time	next_fault;
	raft_time	next_aim;		/* faults at each retry would hide a stall */
	Server	   *flapping;		/* its link fails again at flap_at */
	raft_time	flap_at;
	raft_time	next_operation;
	unsigned int restarts;		/* a bit for each server that awaits one */
	const Trap *trap;			/* NULL = none */
	Data		backup;			/* for the replacement of a member */
	int			stage;			/* of PLAN_LONG */

	/* sites */
	bool		has_sites;
	bool		has_standby_sites;	/* the setting */
	raft_time	link_delay;		/* of packets between the sites, each way */
	raft_index	vote_move;		/* the entry of the last move of the votes */
	raft_time	next_site_operation;
	raft_time	crowded_for;	/* while a site has more streams than needed */
	const Server *keeps_votes;	/* this voter must stay one; NULL = any */
	const Server *loses_vote;	/* and this one must become a learner in time */

	/* takeovers */
	Cluster		clusters[MAX_CLUSTERS];
	int			n_clusters;
	int			cluster_of_branch[MAX_BRANCHES];
	int			winner;			/* the fields below describe only this cluster */
	int			old_site;
	bool		is_split;		/* from the cut until all members have the
								 * winner's WAL */
	bool		is_undone;		/* or an operator has at least tried that */
	raft_time	clock_error;	/* by which the dates of commits are too early */
	bool		cuts_after_switchover;

	/* an upgrade, a restore or a replay of the archive */
	bool		in_procedure;
	int			second_faults;	/* that may still hit it */
	bool		is_disturbed;	/* one has */
	bool		refuses_loss;	/* no operator has accepted any */
	bool		clients_are_idle;

	/* for the checks of safety */
	PgraftHaDocument document;	/* the newest that any server has */
	raft_index	applied;
	Wal			acknowledged;	/* the newest commit that must not be lost */
	uint64		acknowledged_epoch;
	Wal			chosen;			/* of the newest primary, when it was chosen */
	uint64		chosen_epoch;
	uint64		void_below;		/* a loss was accepted in that epoch */
	uint64		recorded_lsn;	/* that the primary has told the cluster */
	uint64		overridden_epoch;	/* the newest that has ended regardless of
									 * its lease */

	/* for the checks of progress */
	raft_time	committed_at;
	bool		keeps_set;		/* the disturbance must not change the sync
								 * set */
	Loss		loss;
	Outcome		outcome;
	raft_time	faults_changed; /* or an operator acted */
	raft_time	abandoned_turn_at;	/* when a repair last waited for one */
	raft_time	phase_since;
	raft_time	stalled_for;	/* while commits could complete */
	raft_time	vacant_for;		/* while some primary could work */
	raft_time	hidden_for;		/* while commits wait and nothing shows it */
	uint64		confirmed_sum;	/* of the standbys that commits wait for */
	raft_time	alarmed_for;	/* without a fault */

	const char *violation;
	char		trace[TRACE_LINES][160];
	unsigned long trace_lines;
} World;

#endif							/* HA_SIM_WORLD_H */
