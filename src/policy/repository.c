/*-------------------------------------------------------------------------
 *
 * repository.c
 *	  Decides when a cluster takes a backup repository, and what its members report about it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/repository.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/repository_policy.h"

const char *const pgraft_repository_states[PGRAFT_N_REPOSITORY_STATES] = {
	"ok", "unavailable", "missing", "foreign", "differs", "unclaimed"
};

/*-
 * A row for each PgraftStanzaKind, and a column for each PgraftRepositoryUse: new, moved, legacy, owner.
 *
 * '-' leaves the repository alone, 'C' claims it, 'S' depends on the succession, 'P' presumes, and 'K' keeps.
 */
static const char actions[PGRAFT_N_STANZA_KINDS][PGRAFT_N_USES + 1] = {
	"----",						/* UNAVAILABLE */
	"CC--",						/* ABSENT */
	"CCP-",						/* UNUSED */
	"PPP-",						/* UNCLAIMED */
	"----",						/* UNRELATED */
	"KKKK",						/* OURS */
	"----",						/* SHARED */
	"S-P-",						/* PRESUMED */
	"S---"						/* FOREIGN */
};

PgraftRepositoryAction
pgraft_repository_action(PgraftStanzaKind kind, PgraftRepositoryUse use, PgraftSuccession succession)
{
	char		action = actions[kind][use];

	if (action == 'C' || (action == 'S' && succession == PGRAFT_SUCCESSOR))
		return PGRAFT_REPOSITORY_CLAIM;
	if (action == 'P' || (action == 'S' && succession == PGRAFT_POSSIBLE_SUCCESSOR))
		return PGRAFT_REPOSITORY_PRESUME;
	return action == 'K' ? PGRAFT_REPOSITORY_KEEP : PGRAFT_REPOSITORY_LEAVE;
}

PgraftRepositoryState
pgraft_repository_state(PgraftStanzaKind kind, PgraftRepositoryUse use)
{
	switch (kind)
	{
		case PGRAFT_STANZA_UNAVAILABLE:
			return PGRAFT_REPOSITORY_UNAVAILABLE;
		case PGRAFT_STANZA_ABSENT:
			return PGRAFT_REPOSITORY_MISSING;
		case PGRAFT_STANZA_UNUSED:
		case PGRAFT_STANZA_UNCLAIMED:
			if (use == PGRAFT_USE_OWNER)
				return PGRAFT_REPOSITORY_DIFFERS;
			return use == PGRAFT_USE_LEGACY ? PGRAFT_REPOSITORY_OK : PGRAFT_REPOSITORY_UNCLAIMED;
		case PGRAFT_STANZA_OURS:
			return PGRAFT_REPOSITORY_OK;
		case PGRAFT_STANZA_SHARED:
			return PGRAFT_REPOSITORY_UNCLAIMED;
		case PGRAFT_STANZA_PRESUMED:
			return use == PGRAFT_USE_LEGACY ? PGRAFT_REPOSITORY_UNCLAIMED : PGRAFT_REPOSITORY_FOREIGN;
		default:
			return PGRAFT_REPOSITORY_FOREIGN;
	}
}
