/*-------------------------------------------------------------------------
 *
 * ha_sim.h
 *	  A deterministic simulator of HA mode.  README.md describes it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef HA_SIM_H
#define HA_SIM_H

#include "ha_sim_world.h"

extern unsigned long statistics[N_STATISTICS];
extern unsigned long applied_commands[PGRAFT_HA_LAST_KIND + 1];

#define foreach_server(server, world) \
	for (Server *server = (world)->servers; server < (world)->servers + MAX_SERVERS; server++)

static inline Server *
server_of(World *world, uint32 id)
{
	return &world->servers[id - 1];
}

static inline unsigned int
bit_of(uint32 id)
{
	return 1u << (id - 1);
}

static inline bool
suffers(const World *world, const Server *server, Fault fault)
{
	return server->until[fault] > world->now;
}

/* Whether nobody listens at its ports. */
static inline bool
is_down(const World *world, const Server *server)
{
	return server->membership < MEMBER || suffers(world, server, FAULT_CRASH) ||
		server->supervisor.is_stopped;
}

static inline bool
runs(const World *world, const Server *server)
{
	return !is_down(world, server) && !suffers(world, server, FAULT_PAUSE);
}

static inline bool
is_data_member(const Server *server)
{
	return server->membership == MEMBER && !server->is_witness;
}

/* Returns whether the world's document is that of the server's cluster. */
static inline bool
is_in_winner(const World *world, const Server *server)
{
	return server->cluster == world->winner;
}

static inline bool
disk_hangs(const World *world, const Server *server)
{
	return suffers(world, server, FAULT_DISK) || suffers(world, server, FAULT_WAL);
}

static inline bool
can_write(const World *world, const Server *server)
{
	return runs(world, server) && !disk_hangs(world, server) && !suffers(world, server, FAULT_FULL);
}

static inline uint64
promoted_epoch(const Server *server)
{
	return server->worker.input.server.promoted_epoch;
}

static inline bool
has_lease(const World *world, const Server *server)
{
	return promoted_epoch(server) != 0 && server->postgres.lease_until > world->now;
}

static inline bool
has_primary(const PgraftHaDocument *document)
{
	return document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING;
}

static inline uint32
timeline_of(const World *world, const Server *server)
{
	return world->branches[server->data.wal.branch].timeline;
}

/* Returns the server's system identifier. */
static inline uint64
database_of(const World *world, const Server *server)
{
	return SYSTEM_IDENTIFIER + (uint64) world->branches[server->data.wal.branch].is_upgraded;
}

/* ---- ha_sim_main.c ---- */

/* Returns a number in [low, high].  Only one argument of a call may draw, because their order varies. */
extern uint64 draw(World *world, uint64 low, uint64 high);
extern bool one_in(World *world, uint64 n);
extern void trace(World *world, const char *format,...) __attribute__((format(__printf__, 2, 3)));

/* Performs the runs of the seed.  Returns the message of the check that has failed, or NULL. */
extern const char *run_seed(unsigned long seed);

/* Prints the last events and the state of the run that has just failed. */
extern void describe_failure(void);

/* ---- ha_sim_batch.c ---- */

#define MAX_JOBS 256

typedef struct Batch
{
	unsigned long *seeds;
	unsigned long n_seeds;
	int			n_jobs;			/* processes */
	unsigned long max_failures; /* no seed begins after so many; 0 = no limit */
} Batch;

/* Runs the seeds, prints their failures, and adds up their statistics.  Returns how many have failed. */
extern int	run_batch(const Batch *batch, unsigned long *passed);

/* ---- ha_sim_network.c ---- */
extern void reset_network(void);
extern bool link_is_open(const World *world, const Server *from, const Server *to);
extern bool are_linked(const World *world, const Server *a, const Server *b);
extern bool port_answers(const World *world, const Server *from, const Server *to);

/* Returns the packet to fill.  It may be lost. */
extern Packet *send_packet(World *world, const Server *from, raft_id to, PacketKind kind);
extern void send_messages(World *world, const Server *from, const struct raft_message *messages, size_t n,
						  bool after_flush);
extern void release_messages(World *world, const Server *from);

/* Returns NULL if nothing has arrived. */
extern const Packet *receive_packet(World *world, const Server *from, const Server *to);
extern void close_connections(const Server *server);

/* ---- ha_sim_log.c ---- */

/* Frees the payloads and snapshots of the last run. */
extern void reset_logs(void);

/*
 * Returns the number by which log entries and packets name the command.  One of kind 0 raises the
 * cluster to its format version.
 */
extern uint32 register_command(World *world, const PgraftHaCommand *command);
extern const PgraftHaCommand *command_of(uint32 number);
extern bool read_command(const struct raft_entry *entry, PgraftHaCommand *command);

/* Returns a copy whose payload lasts until the run ends. */
extern struct raft_entry keep_entry(const struct raft_entry *entry);
extern const Snapshot *make_snapshot(int cluster, const struct raft_snapshot_meta *meta,
									 const PgraftHaDocument *document);

/* Returns the snapshot of that entry, which some server of the cluster has made. */
extern const Snapshot *find_snapshot(int cluster, raft_index index);

/* Appends the first entries of the stopped server's new cluster.  A recovery has 0 steps. */
extern void append_takeover(World *world, Server *server, const struct raft_config *config, uint32 steps);

/* Creates the engine from the server's log, and loads the document of its snapshot. */
extern void restore_engine(World *world, Server *server);
extern void write_batch(World *world, Server *server, const struct raft_update *update);
extern void compact_log(World *world, Server *server);

/* Reads entries for the engine and for the marks.  The context is the server. */
extern int	read_log_entries(void *context, raft_index first, size_t max_entries, size_t max_bytes,
							 struct raft_entry *entries, size_t *n_read);

/* ---- ha_sim_memory.c ---- */

/* Frees the memory of the last run's engines. */
extern void reset_memory(void);
extern struct raft_allocator allocator_of(const Server *server);

/* Takes a snapshot of the engine's memory.  It can resume once, after the running engine has ended. */
extern void save_engine(const Server *server);
extern void resume_engine(const Server *server);

/* ---- ha_sim_marks.c ---- */
extern void begin_marks(Server *server);
extern void reconnect_marks(World *world, Server *server, const Server *other);
extern void receive_mark(World *world, Server *server, raft_id from, const Packet *packet);
extern void step_marks(World *world, Server *server);

/* Like pgraft_distrust_wal(). */
extern void distrust_wal(World *world, Server *server, bool has_forked);

/* ---- ha_sim_rollback.c ---- */
extern void run_rollback(World *world);

/* Checks a Raft message that the server sends. */
extern void check_vote(World *world, const Server *server, const struct raft_message *message);

/* Notes a commit that a primary has acknowledged after it has resumed from a memory snapshot. */
extern void record_ghost_commit(World *world, const Server *primary, uint64 lsn);

/* ---- ha_sim_worker.c ---- */

/* Returns a leader of the winning cluster whose worker runs, or NULL. */
extern Server *find_leader(World *world);

/* Proposes the command, or sends it to the leader.  Returns false if there is none. */
extern bool send_command(World *world, Server *server, uint32 number);
extern void stop_worker(Server *server);

/* Lets the worker of a server that ends say that its lease has ended. */
extern void send_last_message(World *world, const Server *server);
extern void run_worker(World *world, Server *server);

/* ---- ha_sim_postgres.c ---- */

/* Returns the same WAL up to `lsn`. */
extern Wal	wal_up_to(const World *world, Wal wal, uint64 lsn);

/* Returns up to where two WALs are the same. */
extern uint64 common_wal(const World *world, Wal a, Wal b);
extern bool contains_wal(const World *world, Wal whole, Wal part);

/* Returns all WAL that the promotion with this tag has, or will ever write. */
extern Wal	wal_of_promotion(const World *world, uint64 tag);

/* Returns the WAL that the server can read. */
extern Wal	readable_wal(const World *world, const Server *server);

/* Returns the server's WAL state, or that of a newer promotion whose WAL it has (src/ha/timeline.c). */
extern PgraftHaWalEnd recognize_wal(const World *world, const PgraftHaDocument *document,
									const Server *server);
extern bool can_receive(const World *world, const Server *primary, const Server *standby);

/* May start the standby's walreceiver, if it can reach that primary or relay. */
extern void connect_standby(World *world, Server *upstream, Server *standby);

/* Gives the standby the next part of the WAL: up to the fork, then its WAL state, then the rest. */
extern void receive_wal(World *world, const Server *upstream, Server *standby);

/* Returns the primary of the newest epoch if it runs and has a lease. */
extern Server *serving_primary(World *world);

/* Ends recovery on a new branch. */
extern void promote_server(World *world, Server *server);

/* Replaces the server's data by a copy of a primary's. */
extern void copy_data(World *world, Server *server, const Data *source);

/* Returns whether the server has a backup that lacks WAL from before its repair. */
extern bool is_catching_up(const Server *server);

/* Stops the server in order, for that long. */
extern void shut_down(World *world, Server *server, raft_time length);
extern void send_last_wal(World *world, Server *server);
extern void run_postgres(World *world, Server *server);

/* ---- ha_sim_supervisor.c ---- */

#define N_SUPERVISOR_ACTIONS (PGRAFT_DO_EXCHANGE + 1)

/* How often a kill could have followed each action, and how often one did. */
extern unsigned long supervisor_actions[N_SUPERVISOR_ACTIONS];
extern unsigned long supervisor_kills[N_SUPERVISOR_ACTIONS];

extern void run_supervisor(World *world, Server *server);

/* Kills the server's supervisor, and runs a new one or a command in its place. */
extern void replace_supervisor(World *world, Server *server, PgraftSupervisorMode mode);

/* ---- ha_sim_copies.c ---- */

/*
 * Performs an action that concerns the source or the data.  Returns false if it continues in the next
 * tick.
 */
extern bool perform_copy_action(World *world, Server *server, bool is_overdue);

/* Completes a copy beside the data at its time. */
extern void run_copier(World *world, Server *server);

/* Like ctl_find_unaccepted_loss(), for the source that the supervisor has found. */
extern uint64 find_unaccepted_loss(const Server *server);

/* Checks a server that is about to be stopped for a repair. */
extern void check_stop_for_repair(World *world, const Server *server);

/* ---- ha_sim_reinit.c ---- */
extern void run_reinit(World *world);

/* ---- ha_sim_fitness.c ---- */
extern void run_fitness(World *world);

/* Returns whether the member has a defect that the last primary lacks. */
extern bool is_unfit(const World *world, uint32 id);

/* Adds what the server has found of its defects to a report, as src/ha/fitness.c does. */
extern void report_defects(World *world, const Server *server, PgraftProblems *problems);

/* ---- ha_sim_old_data.c ---- */
extern void run_old_data(World *world);

/* May begin the fault of PLAN_REINIT, after a supervisor has decided on an action. */
extern void aim_at_action(World *world, Server *server);

/* ---- ha_sim_repairs.c ---- */

/* Draws the sites and the disks of PLAN_REPAIRS. */
extern void form_repairs(World *world);

/* Runs the faults of PLAN_REPAIRS, and checks that the repairs finish. */
extern void run_repairs(World *world);

/* Checks the answer on which the server's supervisor is about to act. */
extern void check_turn(World *world, const Server *server, int turn);

/* Checks that a member without room may delete its data now. */
extern void check_deletion(World *world, const Server *server);

/* ---- ha_sim_tasks.c ---- */

/* Requests a restart or a reinit.  Returns false if the server does not accept it. */
extern bool give_task(World *world, Server *server, int kind, bool is_forced);

/* Returns whether the server has accepted a task that has not ended. */
extern bool has_task(const Server *server);

/* Passes the task to the supervisor once it has its turn, as src/ha/task.c does. */
extern void watch_task(World *world, Server *server);

/* Returns the PgraftTaskKind that the supervisor is to carry out. */
extern int	requested_task(const Server *server);

/* Answers like ctl_ask_to_stop(), and checks a stop that is granted. */
extern PgraftStopAnswer ask_to_stop(World *world, Server *server);
extern void end_task(World *world, Server *server, bool done);

/* ---- ha_sim_executor.c ---- */
extern void run_executor(World *world, Server *server);

/* The worker has applied that command. */
extern void end_proposal(World *world, Server *server, uint32 number);

/* ---- ha_sim_faults.c ---- */
extern void begin_fault(World *world, Server *server, Fault fault, raft_time length);
extern void end_faults(World *world);

/* Returns a server that exists, and often the primary. */
extern Server *draw_server(World *world);
extern void aim_at_command(World *world, const PgraftHaCommand *command);
extern void aim_at_decision(World *world, const Server *leader);
extern void aim_at_promotion(World *world, Server *server);
extern void inject_faults(World *world);

/* Counts the fault that is about to begin, if it hits a takeover or a move of the votes. */
extern void count_second_fault(World *world);

/* ---- ha_sim_procedure.c ---- */

/* Suspends the checks of progress, and draws the number of second faults. */
extern void begin_procedure(World *world);

/* Ends all faults, starts all supervisors, and lets the cluster come to rest. */
extern void end_procedure(World *world);

/* May begin a second fault, mostly on `subject`, and counts it. */
extern void disturb_procedure(World *world, Server *subject, Statistic statistic);

/* Returns a data member other than the primary. */
extern Server *draw_standby(World *world);

/* Returns all WAL of the last recorded promotion. */
extern Wal	wal_of_primary(const World *world);

/* These propose an operator's command: at the leader if there is one, or at that server. */
extern void order(World *world, int kind, uint32 member);
extern void order_at(World *world, Server *server, int kind, uint32 member);

/* ---- ha_sim_restore.c ---- */

typedef PgraftRestoreAction (*RestoreStep) (const PgraftRestoreInput *input, PgraftHaCommand *command);

/* Runs pgraft_order_step() or pgraft_restore_step(), and removes the request if that says so. */
extern PgraftRestoreAction decide_on_request(World *world, Server *server, RestoreStep step,
											 PgraftHaCommand *command);
extern void run_restore(World *world);

/* ---- ha_sim_restore_checks.c ---- */

/* Checks a command that has changed the document during PLAN_RESTORE, and notes which loss it allows. */
extern void check_restore_command(World *world, const PgraftHaDocument *before,
								  const PgraftHaCommand *command);

/* ---- ha_sim_upgrade.c ---- */

/* Runs pgraft_upgrade_step().  Returns true if it has filled in a FIRST_WRITE to propose. */
extern bool watch_upgrade(World *world, Server *server, PgraftHaCommand *command);
extern void run_upgrade(World *world);

/* ---- ha_sim_archive.c ---- */

/* Gives the server more of the archive, up to that timeline.  Returns true if it has nothing more. */
extern bool replay_archive(World *world, Server *server, uint32 timeline);
extern void run_archive(World *world);

/* ---- ha_sim_promotion.c ---- */

/* Decides for how long the promotion that has just begun its timeline works, and then hangs. */
extern void delay_promotion(World *world, Server *server);

/* Returns whether the server's promotion hangs in a call that a restart would not end. */
extern bool promotion_is_stuck(const World *world, const Server *server);
extern void cancel_query(World *world, Server *server);
extern void run_promotion(World *world);

/* ---- ha_sim_members.c ---- */

/* Gives the server the settings of a new member. */
extern void draw_settings(World *world, Server *server);

/* Puts a new machine with a copy of those data in the server's place. */
extern void install_server(World *world, Server *server, const Data *source);

/* Called when the first server has applied that configuration. */
extern void follow_config(World *world, const struct raft_config *config);

/* Starts the servers whose addition is committed. */
extern void admit_servers(World *world);

/* ---- ha_sim_member_commands.c ---- */

/*
 * These begin "pgraftctl remove", "join" under a free id, and "join" after the loss of the member's machine.
 * They return false if that does not apply to the server.  The leader may still refuse a removal.
 */
extern bool remove_server(World *world, Server *server);
extern bool join_server(World *world, Server *server);
extern bool replace_server(World *world, Server *server);

/* Returns whether one of these commands, or a replacement, is unfinished. */
extern bool member_command_is_running(World *world);

/* Ends these commands as Ctrl-C does.  The operator repeats them a little later. */
extern void interrupt_member_commands(World *world);

/* Advances these commands by one tick. */
extern void run_member_commands(World *world);

/* Checks that another member has every acknowledged commit, unless a loss was accepted. */
extern void check_other_copy(World *world, const Server *removed);

/* Lets a leader promote a learner that has joined. */
extern void promote_learner(Server *server);

/* ---- ha_sim_operator.c ---- */
extern void operate(World *world);

/* ---- ha_sim_switchovers.c ---- */

/* Returns how long a switchover may take, including its wait for a checkpoint. */
extern raft_time switchover_ms(const World *world);

/* ---- ha_sim_operation.c ---- */

/* Returns the number of members, or of data members. */
extern int	count_members(World *world, bool with_data);

/* ---- ha_sim_commands.c ---- */
extern void run_commands(World *world);

/* ---- ha_sim_sites.c ---- */

/* Puts each server at a site.  Both sites get some of the first n_data servers. */
extern void form_sites(World *world, int n_data);

/* Returns a bit for each server of the site. */
extern unsigned int servers_at(const World *world, int site);

/* Begins the fault on all servers of the site.  FAULT_LINK cuts only the link between the sites. */
extern void fail_site(World *world, int site, Fault fault, raft_time length);

/* Returns whether the leader has a joint configuration. */
extern bool votes_move(World *world);

/* Returns what is wrong with the roles of a healthy cluster at rest, or NULL. */
extern const char *check_votes(World *world, const Server *primary);
extern void run_sites(World *world);

/* ---- ha_sim_relays.c ---- */

/* Lets a standby report its position, and pass WAL on to the members that stream from it. */
extern void run_relay(World *world, Server *server);

/* Runs the relay policy.  Returns true if *command is to be proposed. */
extern bool watch_relays(World *world, Server *primary, PgraftHaCommand *command);

/* Begins a lone fault of a relay or a cascaded member, if there is one. */
extern void disturb_relay(World *world);

/* Checks the streams of the standby site in PLAN_SITES. */
extern void check_relays(World *world);

/* ---- ha_sim_source.c ---- */

/* Makes the new cluster a standby cluster. */
extern void form_source(World *world);

/* Returns the source's primary if it is up, or NULL. */
extern const Server *source_primary(const World *world);

/* Streams and replays.  Returns false once the cluster is promoted. */
extern bool follow_source(World *world, Server *server);

/* Runs the hosts of the source, the faults and the operator of PLAN_SOURCE, and checks the progress. */
extern void run_source(World *world);

/* ---- ha_sim_clusters.c ---- */

/* Lets the server create a cluster of its own, and returns true, unless it must wait. */
extern bool take_over(World *world, Server *server);

/*
 * Lets the server create a cluster without the others, as "pgraftctl recover" does.  Returns like
 * take_over().
 */
extern bool recover_cluster(World *world, Server *server);

/* Lets members of different clusters meet, stop and return. */
extern void connect_clusters(World *world);

/* ---- ha_sim_takeover.c ---- */

/* Draws the course of PLAN_TAKEOVER. */
extern void form_takeover(World *world);

/* Runs the link and the operators of PLAN_TAKEOVER, and checks the progress while the cluster is split. */
extern void run_takeover(World *world);

/* ---- ha_sim_advice.c ---- */

/* Extends a run that has ended by PLAN_DISASTER.  Returns false if its cluster does not suit that. */
extern bool begin_disaster(World *world);

/* Runs the faults, the operator and the checks of PLAN_DISASTER. */
extern void run_disaster(World *world);

/* ---- ha_sim_lost_commits.c ---- */
extern void reset_commits(void);

/* Records the commit that the primary has just written. */
extern void record_commit(World *world, const Server *primary);

/* Records that the primary has acknowledged its commits up to `lsn`, and checks that it may. */
extern void record_acknowledgment(World *world, const Server *primary, uint64 lsn);

/* Performs COUNT_SURPLUS, as src/ha/returned.c does. */
extern PgraftSurplus count_surplus_wal(const World *world, const Server *server, uint32 timeline,
									   uint64 fork_lsn);

/* Checks a command LOSS that the server is about to propose. */
extern void check_count(World *world, const Server *server, const PgraftHaLossCommand *loss);

/* Checks the history after a command LOSS. */
extern void check_exact_loss(World *world, const PgraftHaDocument *before, const PgraftHaLossCommand *loss);

/* Checks the repair of a returned member, before it gets the data of `source`. */
extern void check_discard(World *world, const Server *server, const Server *source);

/* ---- ha_sim_safety.c ---- */

/* Whether the member would report in a failover. */
extern bool can_report(const World *world, const Server *server);

/* Applies a command that no server has applied before to the world's document. */
extern void check_command(World *world, const PgraftHaCommand *command);
extern void check_sync_proposal(World *world, const PgraftSyncInput *input, const PgraftHaCommand *command);

/* Returns whether the settings, and the members that the primary knows, forbid it to commit alone. */
extern bool needs_standby(const World *world, const Server *primary);
extern void check_report(World *world, const Server *server, const PgraftHaCommand *command);
extern void check_promotion(World *world, const Server *server);
extern void check_following(World *world, const Server *server, const PgraftHaEpoch *promotion);
extern void check_rewind(World *world, const Server *server, const Server *source);
extern void check_commit(World *world, const Server *primary, uint64 lsn);
extern void check_safety(World *world);

/* ---- ha_sim_malformed.c ---- */
extern void check_malformed(World *world, const PgraftHaDocument *document, const PgraftHaCommand *command);

/* ---- ha_sim_progress.c ---- */
extern void check_epoch(World *world);
extern void check_decision(World *world, const Server *server);
extern void check_action(World *world, const Server *server, const PgraftRoleAction *action);
extern void check_admission(World *world, const Server *server, PgraftAdmit admit);
extern void check_progress(World *world);

#endif							/* HA_SIM_H */
