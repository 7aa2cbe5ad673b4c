/*-------------------------------------------------------------------------
 *
 * member_replacement.c
 *	  Decides when the record of a replacement begins and ends.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/member_replacement.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/removal.h"

#include "internal.h"

static bool successor_works(const Step *step, raft_id id);

bool
pgraft_replacement_command(const PgraftHaDocument *document, const struct raft_config *config, raft_id id,
						   bool replaces, PgraftHaCommand *command)
{
	const struct raft_member *member = raft_config_find(config, id);

	memset(command, 0, sizeof(*command));
	command->kind = PGRAFT_HA_REPLACEMENT;
	command->member = id;
	if (!replaces)
		return pgraft_ha_find_replacement(document, id) != NULL;
	if (member == NULL || document->phase == PGRAFT_HA_NONE)
		return false;
	command->as.replacement.role = member->role == RAFT_LEARNER ? member->target_role : member->role;
	strlcpy(command->as.replacement.name, member->name, sizeof(command->as.replacement.name));
	return true;
}

bool
pgraft_policy_decide_replacement(Step *step)
{
	const PgraftHaDocument *document = step->document;
	int			i;

	for (i = 0; i < document->n_replacements && raft_config_committed(step->in->raft); i++)
	{
		if (!successor_works(step, document->replacements[i].id))
			continue;
		step->out->command.kind = PGRAFT_HA_REPLACEMENT;
		step->out->command.member = document->replacements[i].id;
		step->out->command.as.replacement.role = RAFT_ROLE_NONE;
		return true;
	}
	return false;
}

/* Returns whether the member with this id answers, has its final role, and streams unless it is a witness. */
static bool
successor_works(const Step *step, raft_id id)
{
	const struct raft_member *member = raft_config_find(raft_get_config(step->in->raft), id);
	const PgraftHaMember *data = pgraft_ha_known_member(step->document, id);

	if (member == NULL || !pgraft_policy_answers(step, id))
		return false;
	if (member->role == RAFT_LEARNER &&
		(member->target_role != RAFT_LEARNER ||
		 pgraft_policy_site_role(step->document, member) == RAFT_VOTER))
		return false;
	return member->role == RAFT_WITNESS ||
		(data != NULL && data->incarnation == member->incarnation &&
		 (data->state == PGRAFT_HA_MEMBER_STREAMING || id == pgraft_ha_root_member(step->document)));
}
