/*-------------------------------------------------------------------------
 *
 * creation.c
 *	  Decides whether a machine without data creates the cluster.
 *
 * --create and --restore stay in scripts, and also reach rebuilt machines.  So they are only permissions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/creation.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "bundle/plan.h"

#define ANY (-1)

typedef struct Row
{
	CtlAnswer	others;
	int			repository;
	int			is_founder;
	int			intent;
	CtlCreation decision;
} Row;

static bool fits(int cell, int fact);
static int	unsuitability(const CtlSpec *spec, const CtlMachine *machine);

/* The first row that fits counts.  To a witness, each repository is unused. */
static const Row table[] = {
	{CTL_ANSWER_PRIMARY, ANY, ANY, ANY, CTL_JOIN},
	{CTL_ANSWER_SERVER, ANY, ANY, ANY, CTL_WAIT_FOR_PRIMARY},

	{CTL_ANSWER_NONE, ANY, ANY, CTL_MAY_REPLACE, CTL_WAIT_FOR_ANSWERS},
	{CTL_ANSWER_NONE, CTL_REPOSITORY_UNKNOWN, ANY, ANY, CTL_WAIT_FOR_ANSWERS},
	{CTL_ANSWER_NONE, CTL_REPOSITORY_UNUSED, ANY, ANY, CTL_WAIT_FOR_ANSWERS},
	{CTL_ANSWER_NONE, ANY, ANY, ANY, CTL_WAIT_REPOSITORY_IN_USE},

	{CTL_ANSWER_EMPTY, CTL_REPOSITORY_UNKNOWN, ANY, ANY, CTL_REFUSE_REPOSITORY_UNKNOWN},
	{CTL_ANSWER_EMPTY, ANY, false, CTL_MAY_REPLACE, CTL_WAIT_FOR_FOUNDER},
	{CTL_ANSWER_EMPTY, CTL_REPOSITORY_HAS_BACKUP, true, CTL_MAY_REPLACE, CTL_CREATE},
	{CTL_ANSWER_EMPTY, ANY, true, CTL_MAY_REPLACE, CTL_REFUSE_WITHOUT_BACKUP},
	{CTL_ANSWER_EMPTY, CTL_REPOSITORY_UNUSED, false, ANY, CTL_WAIT_FOR_FOUNDER},
	{CTL_ANSWER_EMPTY, CTL_REPOSITORY_UNUSED, true, CTL_MAY_JOIN, CTL_REFUSE_WITHOUT_OPTION},
	{CTL_ANSWER_EMPTY, CTL_REPOSITORY_UNUSED, true, ANY, CTL_CREATE},
	{CTL_ANSWER_EMPTY, ANY, ANY, ANY, CTL_REFUSE_REPOSITORY_IN_USE}
};

CtlCreation
ctl_decide_creation(CtlAnswer others, CtlRepository repository, bool is_founder, CtlIntent intent)
{
	for (const Row *row = table; row < table + lengthof(table); row++)
		if (row->others == others && fits(row->repository, repository) &&
			fits(row->is_founder, is_founder) && fits(row->intent, intent))
			return row->decision;
	return CTL_WAIT_FOR_PRIMARY;
}

static bool
fits(int cell, int fact)
{
	return cell == ANY || cell == fact;
}

const CtlMachine *
ctl_founder(const CtlSpec *spec)
{
	const CtlMachine *founder = NULL;

	for (const CtlMachine *machine = spec->machines; machine < spec->machines + spec->n_machines; machine++)
	{
		int			difference = founder != NULL ?
			unsuitability(spec, machine) - unsuitability(spec, founder) : -1;

		if (!machine->is_witness && (difference < 0 || (difference == 0 && machine->id < founder->id)))
			founder = machine;
	}
	return founder;
}

/* Returns how much speaks against a member as the first primary.  The weights rank the reasons. */
static int
unsuitability(const CtlSpec *spec, const CtlMachine *machine)
{
	bool		is_excluded = ctl_is_delayed(spec, machine) ||
		!ctl_spec_is_on(spec, ctl_key_of("members.*.settings.pgraft.primary_candidate", machine->name));

	return 4 * machine->is_learner + 2 * (machine->site != spec->first_site) + is_excluded;
}
