/*-------------------------------------------------------------------------
 *
 * recorder.c
 *	  Makes the HA simulator print each applied command to its standard error, as a step of a recording.
 *
 * The linker's option --wrap puts these functions in front of the simulator's own.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

extern const char *__real_run_seed(unsigned long seed);
extern const char *__wrap_run_seed(unsigned long seed);
extern void __real_check_command(World *world, const PgraftHaCommand *command);
extern void __wrap_check_command(World *world, const PgraftHaCommand *command);

/* what a replay of the printed steps gives */
static PgraftHaDocument replayed;

static void
print_step(const char *name, const unsigned char *bytes, size_t length)
{
	fprintf(stderr, "%s ", name);
	for (size_t i = 0; i < length;)
	{
		int			zeros = 0;

		for (; i < length && bytes[i] == 0 && 'f' + zeros < 'z'; i++)
			zeros++;
		if (zeros > 0)
			fputc('f' + zeros, stderr);
		else
			fprintf(stderr, "%02x", bytes[i++]);
	}
	fputc('\n', stderr);
}

const char *
__wrap_run_seed(unsigned long seed)
{
	fprintf(stderr, "seed %lu\n", seed);
	pgraft_ha_document_init(&replayed);
	return __real_run_seed(seed);
}

void
__wrap_check_command(World *world, const PgraftHaCommand *command)
{
	static unsigned char bytes[PGRAFT_HA_DOCUMENT_MAX];

	/* each run, and each takeover, begins with another document */
	if (memcmp(&replayed, &world->document, sizeof(replayed)) != 0)
		print_step("snapshot", bytes, pgraft_ha_document_encode(&world->document, bytes));
	if (command->kind == 0)
		fprintf(stderr, "format %d\n", command->format_version);
	else
		print_step(pgraft_ha_command_name(command->kind), bytes, pgraft_ha_command_encode(command, bytes));
	__real_check_command(world, command);
	memcpy(&replayed, &world->document, sizeof(replayed));
}
