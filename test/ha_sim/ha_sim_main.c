/*-------------------------------------------------------------------------
 *
 * ha_sim_main.c
 *	  pgraft_ha_sim [--list FILE] [--seeds N] [--first S]
 *
 * The same seed gives the same run.  The first failure prints its last events and ends the program.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define SEEDS_FOR_STATISTICS 100

unsigned long statistics[N_STATISTICS];

static const char *const statistic_names[N_STATISTICS] = {
	"commits", "failovers", "resignations", "losses", "disturbances", "changes", "replaced_changes",
	"late_ticks", "pulses", "damages"
};
static unsigned long passed = 0;

/* Returns a number in [low, high]. */
uint64
draw(World *world, uint64 low, uint64 high)
{
	world->random_state = world->random_state * UINT64CONST(6364136223846793005) + 1;
	return low + (world->random_state >> 33) % (high - low + 1);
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
}

static void
draw_cluster(World *world)
{
	bool		is_uniform = draw(world, 0, 1) == 0;

	world->n_data = (int) draw(world, 2, MAX_SERVERS);
	world->n_servers = world->n_data + (world->n_data % 2 == 0 ? (int) draw(world, 0, 1) : 0);
	if (world->plan == PLAN_LOSS)
		world->n_servers = Max(world->n_servers, 3);
	world->mode = draw(world, 0, 1) == 0 ? PGRAFT_HA_STRICT : PGRAFT_HA_QUORUM;
	world->wanted = draw(world, 0, 1) == 0 ? 1 : world->n_data / 2;
	world->failover_timeout = draw(world, 0, 2) == 0 ? 0 : 3000;
	world->stall_timeout = draw(world, 0, 1) == 0 ? 5000 : 10000;
	for (int i = 0; i < world->n_servers; i++)
	{
		world->servers[i].election_timeout = is_uniform ? 1000 : draw(world, 6, 20) * 100;
		world->longest_election = Max(world->longest_election, world->servers[i].election_timeout);
	}
	pgraft_ha_document_init(&world->document);
	world->document.level = world->plan <= PLAN_AIMED && draw(world, 0, 2) == 0 ?
		PGRAFT_SINCE_PATIENCE - 1 : PGRAFT_LEVEL;
}

static void
run_seed(unsigned long seed)
{
	static World world;

	memset(&world, 0, sizeof(world));
	world.random_state = seed * UINT64CONST(0x9e3779b97f4a7c15);
	world.plan = (Plan) (seed % (PLAN_LOSS + 1));
	world.damages = world.plan <= PLAN_AIMED && seed % 3 == 0;
	draw_cluster(&world);
	form_cluster(&world);
	for (world.now = TICK_MS; world.now < RUN_MS && world.violation == NULL; world.now += TICK_MS)
	{
		inject_faults(&world);
		run_servers(&world);
	}
	for (int i = 0; i < world.n_servers; i++)
		stop_worker(&world.servers[i]);
	if (world.violation == NULL)
	{
		passed++;
		return;
	}
	for (unsigned long i = world.trace_lines - Min(world.trace_lines, TRACE_LINES);
		 i < world.trace_lines; i++)
		puts(world.trace[i % TRACE_LINES]);
	printf("%d servers, %d with data, mode %s, %d wanted, level %d, at %lu ms\n",
		   world.n_servers, world.n_data,
		   pgraft_ha_mode_name(world.mode), world.wanted, world.document.level, (unsigned long) world.now);
	printf("failover timeout %lu, stall timeout %lu, election timeouts", world.failover_timeout, world.stall_timeout);
	for (int i = 0; i < world.n_servers; i++)
		printf(" %lu", world.servers[i].election_timeout);
	printf("\nseed %lu: %s\n%lu passed, 1 failed\n", seed, world.violation, passed);
	exit(1);
}

static void
run_list(const char *path)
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
			run_seed(strtoul(line, NULL, 10));
	fclose(file);
}

int
main(int argc, char **argv)
{
	unsigned long seeds = 200;
	unsigned long first = 1;
	int			missing = 0;

	for (int i = 1; i < argc; i += 2)
	{
		if (i + 1 < argc && strcmp(argv[i], "--seeds") == 0)
			seeds = strtoul(argv[i + 1], NULL, 10);
		else if (i + 1 < argc && strcmp(argv[i], "--first") == 0)
			first = strtoul(argv[i + 1], NULL, 10);
		else if (i + 1 < argc && strcmp(argv[i], "--list") == 0)
			run_list(argv[i + 1]);
		else
		{
			fprintf(stderr, "usage: pgraft_ha_sim [--list FILE] [--seeds N] [--first S]\n");
			return 2;
		}
	}
	for (unsigned long i = 0; i < seeds; i++)
		run_seed(first + i);
	for (int i = 0; i < N_STATISTICS; i++)
	{
		printf("%s=%lu%c", statistic_names[i], statistics[i], i + 1 < N_STATISTICS ? ' ' : '\n');
		missing += seeds >= SEEDS_FOR_STATISTICS && statistics[i] == 0;
	}
	printf("%lu passed, %d failed\n", passed, missing);
	return missing > 0;
}
