/*-------------------------------------------------------------------------
 *
 * creation.c
 *	  Decides whether a machine without data creates the cluster.
 *
 * --create stays in scripts, and so also reaches rebuilt machines.  Therefore it is only a permission.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/creation.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "apply/plan.h"

#define ANY (-1)

typedef struct Row
{
	CtlAnswer	others;
	int			is_unused;		/* the repository */
	int			is_founder;
	int			may_create;
	CtlCreation decision;
} Row;

static bool fits(int cell, bool fact);

static const Row table[] = {
	{CTL_ANSWER_PRIMARY, ANY, ANY, ANY, CTL_JOIN},
	{CTL_ANSWER_SERVER, ANY, ANY, ANY, CTL_WAIT_FOR_PRIMARY},
	{CTL_ANSWER_NONE, false, ANY, ANY, CTL_WAIT_REPOSITORY_IN_USE},
	{CTL_ANSWER_NONE, true, ANY, ANY, CTL_WAIT_FOR_ANSWERS},
	{CTL_ANSWER_EMPTY, false, ANY, ANY, CTL_REFUSE_REPOSITORY_IN_USE},
	{CTL_ANSWER_EMPTY, true, false, ANY, CTL_WAIT_FOR_FOUNDER},
	{CTL_ANSWER_EMPTY, true, true, false, CTL_REFUSE_WITHOUT_OPTION},
	{CTL_ANSWER_EMPTY, true, true, true, CTL_CREATE}
};

CtlCreation
ctl_decide_creation(CtlAnswer others, CtlRepository repository, bool is_founder, bool may_create)
{
	for (const Row *row = table; row < table + lengthof(table); row++)
		if (row->others == others && fits(row->is_unused, repository == CTL_REPOSITORY_UNUSED) &&
			fits(row->is_founder, is_founder) && fits(row->may_create, may_create))
			return row->decision;
	return CTL_WAIT_FOR_PRIMARY;
}

static bool
fits(int cell, bool fact)
{
	return cell == ANY || cell == (int) fact;
}

const CtlMachine *
ctl_founder(const CtlSpec *spec)
{
	const CtlMachine *founder = NULL;

	for (const CtlMachine *machine = spec->machines; machine < spec->machines + spec->n_machines; machine++)
		if (!machine->is_witness && (founder == NULL || machine->id < founder->id))
			founder = machine;
	return founder;
}
