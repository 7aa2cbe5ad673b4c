/*-------------------------------------------------------------------------
 *
 * ha_sim_main.c
 *	  The options of the simulator, and the runs of one seed.
 *
 * The same seed gives the same runs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define SEEDS_FOR_STATISTICS 400	/* so many must exercise everything */
#define ACTIONS_FOR_KILL 200	/* and a kill must follow one of so many */
#define LONG_SEEDS 100
#define ALONE_SEEDS 7			/* one seed of so many sets
								 * pgraft.commit_alone */
#define SITE_SEEDS 5			/* one seed of so many has two sites */
#define SOURCE_SEEDS 23			/* and one of so many a standby cluster */
#define REPAIR_SEEDS 13			/* and one of so many long repairs */
#define DISASTER_SEEDS 3		/* and one of so many ends with a disaster */
#define TAKEOVER_SEEDS 20		/* and one of so many a takeover */

unsigned long statistics[N_STATISTICS];
unsigned long applied_commands[PGRAFT_HA_LAST_KIND + 1];

static const char *const statistic_names[N_STATISTICS] = {
	"commits", "steps", "disturbed_steps", "second_commands", "tasks", "failed_tasks",
	"epochs", "losses", "disturbances", "operations", "replaced_changes", "late_ticks", "pulses",
	"damages", "cuts", "rewinds", "clones", "snapshots", "joins", "async_losses", "site_faults", "vote_moves",
	"forks", "rivals", "holds", "exact_losses", "undos", "advised_failovers", "advised_takeovers",
	"advised_recoveries", "waits", "copies_beside", "no_room", "dead_repairers", "refused_repairs",
	"restores", "cancelled_restores", "killed_restores",
	"rollbacks", "refused_rollbacks", "failed_upgrades", "archive_replays", "hung_archives",
	"sites_without_votes", "faults_in_takeovers", "faults_in_vote_moves", "faults_in_upgrades",
	"faults_in_restores", "faults_in_replays", "late_promotions", "cancelled_promotions",
	"continued_promotions", "cancelled_queries", "backups", "declined_backups", "stops_at_floor",
	"kept_commits", "faults_with_old_data", "disk_snapshots", "memory_snapshots", "noticed_snapshots",
	"unfit_primaries", "unfit_targets", "faults_with_defects"
};

/* The plan of a seed, unless it is a multiple of LONG_SEEDS. */
static const Plan plans[] = {
	PLAN_RANDOM, PLAN_AIMED, PLAN_CALM, PLAN_LOSS, PLAN_OPERATOR, PLAN_CHAOS, PLAN_CHAOS
};
static const Plan site_plans[] = {
	PLAN_SITES, PLAN_CHAOS, PLAN_SITES, PLAN_RANDOM, PLAN_SITES, PLAN_CHAOS, PLAN_AIMED
};

/*
 * Each even seed has a second, shorter run.  Its takeover follows a switchover.  Each odd seed has one of
 * PLAN_PROMOTION, PLAN_REINIT or PLAN_OLD_DATA.
 */
static const Plan second_plans[] = {
	PLAN_UPGRADE, PLAN_RESTORE, PLAN_ARCHIVE, PLAN_UPGRADE, PLAN_TAKEOVER,
	PLAN_UPGRADE, PLAN_RESTORE, PLAN_ARCHIVE, PLAN_UPGRADE, PLAN_UPGRADE
};

/* The plan of a seed's third run.  With PLAN_RANDOM it has none. */
static const Plan third_plans[] = {
	PLAN_RANDOM, PLAN_COMMANDS, PLAN_ROLLBACK, PLAN_RANDOM, PLAN_FITNESS, PLAN_RANDOM
};
static World current_world;
static raft_time trace_from = NEVER;	/* events are printed from then on */

uint64
draw(World *world, uint64 low, uint64 high)
{
	world->random_state = world->random_state * UINT64CONST(6364136223846793005) + 1;
	return low + (world->random_state >> 33) % (high - low + 1);
}

bool
one_in(World *world, uint64 n)
{
	return draw(world, 1, n) == 1;
}

void
trace(World *world, const char *format,...)
{
	char	   *line = world->trace[world->trace_lines++ % TRACE_LINES];
	int			n = snprintf(line, sizeof(world->trace[0]), "%6lu ", (unsigned long) world->now);
	va_list		args;

	va_start(args, format);
	vsnprintf(line + n, sizeof(world->trace[0]) - (size_t) n, format, args);
	va_end(args);
	if (world->now >= trace_from)
		puts(line);
}

/* Draws the settings of the cluster, and how hard the run is. */
static void
draw_world(World *world, int n_data)
{
	bool		has_faults = world->plan <= PLAN_CHAOS;
	bool		is_measured = world->plan == PLAN_CALM || world->plan == PLAN_LOSS ||
		world->plan == PLAN_LONG || world->plan == PLAN_REPAIRS || world->plan == PLAN_PROMOTION ||
		world->plan == PLAN_COMMANDS || world->plan == PLAN_OLD_DATA || world->plan == PLAN_ROLLBACK ||
		world->plan == PLAN_FITNESS;

	world->damages = has_faults && one_in(world, 3);
	world->is_stormy = world->plan == PLAN_CHAOS && one_in(world, 2);
	world->ignores_leases = has_faults && one_in(world, 4);
	world->has_archive = world->plan == PLAN_LONG || world->plan == PLAN_ARCHIVE || one_in(world, 4);
	world->has_backups = (has_faults || world->plan == PLAN_REINIT) && one_in(world, 3);
	world->commit_bytes = one_in(world, 4) ? 100000 : 100;
	world->mode = (int) draw(world, PGRAFT_HA_QUORUM, is_measured ? PGRAFT_HA_STRICT : PGRAFT_HA_ASYNC);
	world->wanted = world->plan == PLAN_LONG || one_in(world, 2) ? 1 : n_data / 2;
	world->maximum_lag = world->commit_bytes * draw(world, 0, 200);
	world->failover_timeout = one_in(world, 3) ? 0 : 3000;
	world->stall_timeout = one_in(world, 2) ? 5000 : 10000;
	pgraft_ha_document_init(&world->document);
	world->document.format_version = !is_measured && !world->has_sites && world->plan != PLAN_SOURCE &&
		one_in(world, 3) ? PGRAFT_MIN_FORMAT_VERSION : PGRAFT_MAX_FORMAT_VERSION;
}

/* All servers begin as standbys with the WAL of initdb, and a snapshot that has the members. */
static void
form_cluster(World *world)
{
	static struct raft_snapshot_meta first;
	int			n_data = (int) draw(world, world->plan == PLAN_LONG || world->plan >= PLAN_UPGRADE ? 3 : 2,
									world->plan == PLAN_CHAOS || world->plan >= PLAN_UPGRADE ?
									5 : MAX_SERVERS);
	int			n_servers = n_data + (n_data % 2 == 0 && (world->plan == PLAN_LOSS || one_in(world, 2)));
	raft_time	uniform = one_in(world, 2) ? 1000 : 0;

	/* three members, five, or two with a witness */
	if (world->plan == PLAN_COMMANDS && n_data == 4)
	{
		n_data = 2;
		n_servers = 3;
	}
	draw_world(world, n_data);
	if (world->has_sites)
		form_sites(world, n_data);
	if (world->plan == PLAN_CHAOS && one_in(world, 4))
		uniform = 8000;
	memset(&first, 0, sizeof(first));
	first.index = first.term = first.config.index = 1;
	world->branches[world->n_branches++].timeline = 1;
	for (int i = 0; i < MAX_SERVERS; i++)
	{
		Server	   *server = &world->servers[i];
		struct raft_member *member = &first.config.members[i];

		server->id = (uint32) i + 1;
		server->clock = draw(world, 10000, 1000000);
		if (i >= n_servers)
			continue;
		server->membership = MEMBER;
		server->is_witness = i >= n_data;
		server->next_election_timeout = uniform != 0 ? uniform : draw(world, 6, 20) * 100;
		world->longest_election = Max(world->longest_election, server->next_election_timeout);
		server->log.hard_state.term = server->log.hard_state.commit = server->log.last = 1;
		server->data.needed_lsn = server->data.wal.lsn = 1000;
		draw_settings(world, server);
		first.config.n_members++;
		member->id = server->id;
		member->incarnation = server->incarnation = 1;
		member->role = member->target_role = server->is_witness ? RAFT_WITNESS : RAFT_VOTER;
		member->port = 7000;
		strlcpy(member->address, "host", sizeof(member->address));
	}
	for (int i = 0; i < n_servers; i++)
		world->servers[i].log.snapshot = make_snapshot(0, &first, &world->document);
	world->warm_at = Max(SETTLE_MS, 3 * world->longest_election);
	world->heal_at = world->warm_at + (world->plan == PLAN_LONG ? 1000000 :
									   world->plan >= PLAN_OPERATOR ? 100000 : 62000);
	world->end_at = world->heal_at + (world->plan <= PLAN_CHAOS ? 20000 + 8 * world->longest_election :
									  2 * SETTLE_MS);
}

static void
run_tick(World *world)
{
	if (world->plan == PLAN_SOURCE)
		run_source(world);
	else if (world->plan == PLAN_DISASTER)
		run_disaster(world);
	else
	{
		inject_faults(world);
		if (world->plan == PLAN_TAKEOVER)
			run_takeover(world);
		else if (world->plan == PLAN_UPGRADE)
			run_upgrade(world);
		else if (world->plan == PLAN_RESTORE)
			run_restore(world);
		else if (world->plan == PLAN_ARCHIVE)
			run_archive(world);
		else if (world->plan == PLAN_REINIT)
			run_reinit(world);
		else if (world->plan == PLAN_OLD_DATA)
			run_old_data(world);
		else if (world->plan == PLAN_ROLLBACK)
			run_rollback(world);
		else if (world->plan == PLAN_PROMOTION)
			run_promotion(world);
		else if (world->plan == PLAN_COMMANDS)
			run_commands(world);
		else if (world->plan == PLAN_FITNESS)
			run_fitness(world);
		if (world->plan == PLAN_REPAIRS)
			run_repairs(world);
		else if (!world->is_split)
			operate(world);
	}
	if (world->has_sites)
		run_sites(world);
	foreach_server(server, world)
	{
		if (!server->suspends || !suffers(world, server, FAULT_PAUSE))
			server->clock += TICK_MS;
	}
	foreach_server(server, world)
	{
		send_last_wal(world, server);
		if (runs(world, server))
			run_worker(world, server);
		if (runs(world, server))
			watch_task(world, server);
		if (server->membership >= MEMBER)
			run_supervisor(world, server);
		if (runs(world, server) && !server->is_witness)
			run_postgres(world, server);
		if (runs(world, server) && !server->is_witness)
			run_executor(world, server);
	}
	check_safety(world);

	/* a failure of progress must not hide one of safety */
	if (world->plan != PLAN_SOURCE && world->violation == NULL)
		check_progress(world);
}

void
describe_failure(void)
{
	World	   *world = &current_world;
	unsigned long n_lines = trace_from != NEVER ? 0 : Min(world->trace_lines, TRACE_LINES);

	for (unsigned long i = world->trace_lines - n_lines; i < world->trace_lines; i++)
		puts(world->trace[i % TRACE_LINES]);
	foreach_server(server, world)
	{
		if (server->membership >= MEMBER)
			printf("server %u%s%s: election timeout %lu, role %d, WAL of epoch %lu up to %lu on timeline %u\n",
				   server->id, server->is_witness ? ", witness" : "", server->membership == REMOVED ? ", removed" : "",
				   server->election_timeout, server->executor.input.role, server->data.wal_state.epoch,
				   server->data.wal.lsn, world->branches[server->data.wal.branch].timeline);
	}
	if (world->has_sites)
		printf("servers at the first site: 0x%x, delay %lu ms\n", servers_at(world, 0), world->link_delay);
	printf("plan %d, mode %s, %d wanted, level %d, failover timeout %lu, stall timeout %lu, %s at %lu ms\n",
		   world->plan, pgraft_ha_mode_name(world->mode), world->wanted, world->document.format_version,
		   world->failover_timeout, world->stall_timeout, pgraft_ha_phase_name(world->document.phase),
		   world->now);
}

/* Performs the seed's first, second or third run, and returns its violation or NULL. */
static const char *
run_world(World *world, unsigned long seed, int run)
{
	memset(world, 0, sizeof(*world));
	world->random_state = seed * UINT64CONST(0x9e3779b97f4a7c15);
	world->plan = seed % LONG_SEEDS == 0 ? PLAN_LONG : plans[seed % lengthof(plans)];
	world->commit_alone = seed % ALONE_SEEDS == 0;
	world->has_sites = seed % SITE_SEEDS == SITE_SEEDS - 1;
	if (world->has_sites)
		world->plan = site_plans[seed % lengthof(site_plans)];
	else if (seed % SOURCE_SEEDS == 11 && world->plan != PLAN_LONG)
		world->plan = PLAN_SOURCE;
	else if (seed % TAKEOVER_SEEDS == 7)
		world->plan = PLAN_TAKEOVER;
	if (seed % REPAIR_SEEDS == 5 && world->plan != PLAN_LONG && world->plan != PLAN_SOURCE &&
		world->plan != PLAN_TAKEOVER)
		world->plan = PLAN_REPAIRS;
	if (run > 1)
	{
		world->plan = seed % 8 == 3 ? PLAN_REINIT : seed % 8 == 7 ? PLAN_OLD_DATA :
			seed % 4 == 1 ? PLAN_PROMOTION :
			second_plans[seed / 2 % lengthof(second_plans)];
		world->has_sites = false;
		world->cuts_after_switchover = true;
	}
	if (run == 3)
		world->plan = third_plans[seed % lengthof(third_plans)];
	world->has_sites |= world->plan == PLAN_TAKEOVER;
	reset_network();
	reset_logs();
	reset_memory();
	form_cluster(world);
	if (world->plan == PLAN_SOURCE)
		form_source(world);
	else if (world->plan == PLAN_TAKEOVER)
		form_takeover(world);
	else if (world->plan == PLAN_REPAIRS)
		form_repairs(world);
	for (world->now = TICK_MS; world->now < world->end_at && world->violation == NULL; world->now += TICK_MS)
		run_tick(world);
	if (world->violation == NULL && seed % DISASTER_SEEDS == 0 && world->plan <= PLAN_SITES &&
		begin_disaster(world))
		for (; world->now < world->end_at && world->violation == NULL; world->now += TICK_MS)
			run_tick(world);
	if (world->violation != NULL)
		return world->violation;
	foreach_server(server, world)
		stop_worker(server);
	return NULL;
}

const char *
run_seed(unsigned long seed)
{
	const char *violation = NULL;
	int			runs = third_plans[seed % lengthof(third_plans)] != PLAN_RANDOM ? 3 : 2;

	for (int run = 1; run <= runs && violation == NULL; run++)
		violation = run_world(&current_world, seed, run);
	return violation;
}

/* Prints how often each event and each command happened.  Returns how many never did. */
static int
print_statistics(void)
{
	int			missing = 0;

	for (int i = 0; i < N_STATISTICS; i++)
	{
		printf("%s=%lu%c", statistic_names[i], statistics[i], i + 1 < N_STATISTICS ? ' ' : '\n');
		missing += statistics[i] == 0;
	}
	printf("commands:");
	for (int kind = PGRAFT_HA_MEMBER; kind <= PGRAFT_HA_LAST_KIND; kind++)
	{
		printf(" %s=%lu", pgraft_ha_command_name(kind), applied_commands[kind]);

		/* logical slots are not simulated */
		missing += applied_commands[kind] == 0 && kind != PGRAFT_HA_AWAIT;
	}
	printf("\nkills after each action of a supervisor:");
	for (int kind = 0; kind < N_SUPERVISOR_ACTIONS; kind++)
	{
		if (supervisor_actions[kind] > 0)
			printf(" %d=%lu", kind, supervisor_kills[kind]);
		missing += supervisor_actions[kind] >= ACTIONS_FOR_KILL && supervisor_kills[kind] == 0;
	}
	putchar('\n');
	return missing;
}

static void
add_seed(Batch *batch, unsigned long seed)
{
	if (batch->n_seeds % 1024 == 0)
		batch->seeds = realloc(batch->seeds, (batch->n_seeds + 1024) * sizeof(seed));
	if (batch->seeds == NULL)
	{
		perror("realloc");
		exit(2);
	}
	batch->seeds[batch->n_seeds++] = seed;
}

static void
add_list(Batch *batch, const char *path)
{
	FILE	   *file = fopen(path, "r");
	char		line[256];

	if (file == NULL)
	{
		perror(path);
		exit(2);
	}
	while (fgets(line, sizeof(line), file) != NULL)
		if (line[0] >= '0' && line[0] <= '9')
			add_seed(batch, strtoul(line, NULL, 10));
	fclose(file);
}

static void
exit_with_usage(void)
{
	fprintf(stderr, "usage: pgraft_ha_sim [--list FILE] [--seeds N] [--first S] [--step D] [--jobs 1..%d]\n"
			"                     [--max-failures N] [--trace-from MS]\n", MAX_JOBS);
	exit(2);
}

int
main(int argc, char **argv)
{
	static Batch batch = {.n_jobs = 1};
	unsigned long seeds = 200;
	unsigned long first = 1;
	unsigned long step = 1;
	unsigned long passed;
	int			failed;

	if (argc % 2 == 0)
		exit_with_usage();
	for (int i = 1; i < argc; i += 2)
	{
		unsigned long number = strtoul(argv[i + 1], NULL, 10);

		if (strcmp(argv[i], "--seeds") == 0)
			seeds = number;
		else if (strcmp(argv[i], "--first") == 0)
			first = number;
		else if (strcmp(argv[i], "--step") == 0)
			step = number;
		else if (strcmp(argv[i], "--list") == 0)
			add_list(&batch, argv[i + 1]);
		else if (strcmp(argv[i], "--jobs") == 0 && number >= 1 && number <= MAX_JOBS)
			batch.n_jobs = (int) number;
		else if (strcmp(argv[i], "--max-failures") == 0)
			batch.max_failures = number;
		else if (strcmp(argv[i], "--trace-from") == 0)
			trace_from = number;
		else
			exit_with_usage();
	}
	for (unsigned long i = 0; i < seeds; i++)
		add_seed(&batch, first + i * step);
	failed = run_batch(&batch, &passed);
	if (passed > 0 && print_statistics() > 0 && passed >= seeds && seeds >= SEEDS_FOR_STATISTICS && step == 1)
	{
		puts("what has the count 0 was not exercised");
		failed++;
	}
	printf("%lu passed, %d failed\n", passed, failed);
	return failed > 0;
}
