/*-------------------------------------------------------------------------
 *
 * replacements.c
 *	  Records the lost members whose machines are being replaced.
 *
 * "pgraftctl join" removes a lost member before it copies the data.  Without this record, the others would
 * pass for a complete cluster, and a repeated "join" would not know what the member was.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/replacements.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/removal.h"

#include "internal.h"

static bool votes_in(const struct raft_config *config, uint32 id);
static bool will_vote(const PgraftHaDocument *document, const PgraftHaReplacement *record);
static void add_replacement(PgraftHaDocument *document, const PgraftHaCommand *command);
static void delete_replacement(PgraftHaDocument *document, int position);

const PgraftHaReplacement *
pgraft_ha_find_replacement(const PgraftHaDocument *document, uint32 id)
{
	int			i;

	for (i = 0; i < document->n_replacements; i++)
	{
		if (document->replacements[i].id == id)
			return &document->replacements[i];
	}
	return NULL;
}

int
pgraft_ha_missing_voters(const PgraftHaDocument *document, const struct raft_config *config)
{
	int			missing = 0;
	int			i;

	for (i = 0; i < document->n_replacements; i++)
		missing += pgraft_ha_is_missing_voter(document, config, &document->replacements[i]);
	return missing;
}

bool
pgraft_ha_is_missing_voter(const PgraftHaDocument *document, const struct raft_config *config,
						   const PgraftHaReplacement *record)
{
	return will_vote(document, record) && !votes_in(config, record->id);
}

static bool
votes_in(const struct raft_config *config, uint32 id)
{
	int			i;

	for (i = 0; i < config->n_members; i++)
	{
		if (config->members[i].id == id)
			return config->members[i].role != RAFT_LEARNER;
	}
	return false;
}

/* Returns whether the successor will have a vote.  With standby sites, the votes may have moved since. */
static bool
will_vote(const PgraftHaDocument *document, const PgraftHaReplacement *record)
{
	PgraftHaMember successor;

	if (record->site[0] == '\0' || !pgraft_ha_has_standby_sites(document))
		return record->role != RAFT_LEARNER;
	memset(&successor, 0, sizeof(successor));
	strlcpy(successor.site, record->site, sizeof(successor.site));
	return !pgraft_ha_is_at_standby_site(document, &successor);
}

/* The first record stays if the successor is lost, too: that one may not have announced its attributes. */
PgraftHaResult
pgraft_ha_apply_replacement(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaReplacementCommand *args = &command->as.replacement;
	const PgraftHaReplacement *known = pgraft_ha_find_replacement(document, command->member);

	if (command->member == 0 || args->role < RAFT_ROLE_NONE || args->role > RAFT_WITNESS ||
		strlen(args->name) >= RAFT_NAME_SIZE)
	{
		*why = "id, role or name is invalid";
		return PGRAFT_HA_REFUSED;
	}
	if ((known == NULL) == (args->role == RAFT_ROLE_NONE))
		return PGRAFT_HA_UNCHANGED;
	if (known != NULL)
	{
		delete_replacement(document, (int) (known - document->replacements));
		*why = "the replacement of a member has ended";
	}
	else
	{
		add_replacement(document, command);
		*why = "a member is being replaced";
	}
	return PGRAFT_HA_DONE;
}

/* Appends a record with the member's present attributes.  A full list loses its oldest record. */
static void
add_replacement(PgraftHaDocument *document, const PgraftHaCommand *command)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, command->member);
	PgraftHaReplacement *record;

	if (document->n_replacements == PGRAFT_HA_MAX_MEMBERS)
		delete_replacement(document, 0);
	record = &document->replacements[document->n_replacements++];
	record->id = command->member;
	record->role = command->as.replacement.role;
	strlcpy(record->name, command->as.replacement.name, sizeof(record->name));
	if (member == NULL)
		return;
	record->priority = member->priority;
	record->delayed = member->delayed && member->problems.values[PGRAFT_CODE_MAINTENANCE] == 0;
	record->role_flags = member->role_flags;
	strlcpy(record->site, member->site, sizeof(record->site));
}

static void
delete_replacement(PgraftHaDocument *document, int position)
{
	PgraftHaReplacement *record = &document->replacements[position];

	document->n_replacements--;
	memmove(record, record + 1, (size_t) (document->n_replacements - position) * sizeof(*record));
	memset(&document->replacements[document->n_replacements], 0, sizeof(*record));
}
