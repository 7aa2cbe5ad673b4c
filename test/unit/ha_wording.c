/*-------------------------------------------------------------------------
 *
 * ha_wording.c
 *	  Checks that no rule of the cluster document depends on the wording of an epoch's reason.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/version.h"

#include "ha_wording.h"

/* What a command has done, without the reasons in the history. */
typedef struct Effect
{
	PgraftHaResult result;
	PgraftEpochRules rules[PGRAFT_HA_HISTORY];
	size_t		length;
	unsigned char document[PGRAFT_HA_DOCUMENT_MAX];
} Effect;

/* Returns the reason that the command gives to its epoch, or NULL if it has none. */
static char *
reason_of(PgraftHaCommand *command)
{
	switch (command->kind)
	{
		case PGRAFT_HA_BEGIN_EPOCH:
			return command->as.begin_epoch.reason;
		case PGRAFT_HA_DEMOTED:
			return command->as.demoted.reason;
		case PGRAFT_HA_FORCE:
			return command->as.force.reason;
		case PGRAFT_HA_UPGRADE:
			return command->as.upgrade.reason;
		case PGRAFT_HA_GO_BACK:
			return command->as.go_back.reason;
	}
	return NULL;
}

/*
 * Applies the command to a copy of the document, after both have passed through their codecs.  If `wording`
 * is not NULL, it replaces all reasons first.  Returns false if the document cannot be decoded.
 */
static bool
find_effect(const PgraftHaDocument *original, PgraftHaCommand command, const char *wording, Effect *effect)
{
	static PgraftHaDocument document;
	static unsigned char bytes[PGRAFT_HA_DOCUMENT_MAX];
	PgraftHaCommand decoded;
	const char *why;

	document = *original;
	pgraft_ha_document_set_format_version(&document, PGRAFT_MAX_FORMAT_VERSION);
	command.format_version = PGRAFT_MAX_FORMAT_VERSION;
	for (int i = 0; wording != NULL && i < document.n_history; i++)
		strlcpy(document.history[i].reason, wording, PGRAFT_HA_REASON_SIZE);
	if (wording != NULL && reason_of(&command) != NULL)
		strlcpy(reason_of(&command), wording, PGRAFT_HA_REASON_SIZE);
	if (reason_of(&command) != NULL &&
		pgraft_ha_command_decode(&decoded, bytes, pgraft_ha_command_encode(&command, bytes)))
		command = decoded;
	if (!pgraft_ha_document_decode(&document, bytes, pgraft_ha_document_encode(&document, bytes)))
		return false;

	effect->result = pgraft_ha_document_apply(&document, &command, &why);
	memset(effect->rules, 0, sizeof(effect->rules));
	for (int i = 0; i < document.n_history; i++)
	{
		memcpy(&effect->rules[i], pgraft_epoch_rules(&document.history[i]), sizeof(effect->rules[i]));
		document.history[i].reason[0] = '\0';
	}
	effect->length = pgraft_ha_document_encode(&document, effect->document);
	return true;
}

bool
ignores_wording(const PgraftHaDocument *document, const PgraftHaCommand *command)
{
	static Effect original;
	static Effect reworded;
	static int	calls;
	char		wording[PGRAFT_HA_REASON_SIZE];

	/* the texts of other kinds are the most misleading ones */
	pgraft_write_epoch_reason(wording, calls++ % (PGRAFT_LAST_EPOCH_KIND + 1), "");
	return find_effect(document, *command, NULL, &original) &&
		find_effect(document, *command, wording, &reworded) &&
		original.result == reworded.result && original.length == reworded.length &&
		memcmp(original.rules, reworded.rules, sizeof(original.rules)) == 0 &&
		memcmp(original.document, reworded.document, original.length) == 0;
}
