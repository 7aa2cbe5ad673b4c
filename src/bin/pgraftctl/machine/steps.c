/*-------------------------------------------------------------------------
 *
 * steps.c
 *	  Runs the steps of "apply" in child processes, most of which give up root's privileges.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/steps.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/mman.h>

#include "machine/machine.h"

typedef struct Call
{
	CtlStep		step;
	const CtlApply *apply;
	bool		as_postgres;
} Call;

static int	run_call(void *argument);

void *
ctl_shared_memory(size_t size)
{
	void	   *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (memory == MAP_FAILED)
		pg_fatal("out of memory");
	return memory;
}

void
ctl_start_step(CtlChild *child, CtlStep step, const CtlApply *apply, bool as_postgres)
{
	Call		call = {step, apply, as_postgres};

	/* otherwise both processes would print the last message */
	ctl_end_error();
	child->limit = CTL_LONG_WORK;
	ctl_spawn_function(child, run_call, &call);
}

bool
ctl_as_postgres(CtlStep step, const CtlApply *apply)
{
	CtlChild	child = {0};

	ctl_start_step(&child, step, apply, true);
	if (ctl_wait_for_child(&child) < 0)
		pg_log_error("a child process was terminated by a signal");
	return child.code == CTL_OK;
}

static int
run_call(void *argument)
{
	const Call *call = argument;

	/* every step can be repeated, so none needs to clean up */
	(void) signal(SIGINT, SIG_DFL);
	(void) signal(SIGTERM, SIG_DFL);
	if (call->as_postgres)
		ctl_become_postgres();
	return call->step(call->apply) ? CTL_OK : CTL_FAILED;
}

bool
ctl_run_tool(char *const *argv)
{
	return ctl_run_quietly(argv, CTL_LONG_WORK) == 0 || ctl_fail("command \"%s %s\" failed", argv[0], argv[1]);
}
