/*-------------------------------------------------------------------------
 *
 * inheritance.c
 *	  Decides which dumped settings and rules a new cluster gets.  This is pure text.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/dump/inheritance.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "dump/dump.h"

#define OWN_ARCHIVING "the new cluster sets up its own archiving"
#define OLD_MEMBERS "it describes the old members"
#define AFFECTS_SOURCE "a copy must not affect its source"

typedef struct Exclusion
{
	const char *pattern;
	bool		only_for_copy;
	const char *reason;
} Exclusion;

/* Rules from the cluster file or the Helm values, which only the new ones may set */
typedef struct Block
{
	const char *begin;
	const char *end;
} Block;

static char *find_block(const char *text, const Block *block);
static char *replace(const char *text, const char *part, const char *replacement);

static const Exclusion exclusions[] = {
	{"archive_mode", false, OWN_ARCHIVING},
	{"archive_command", false, OWN_ARCHIVING},
	{"archive_library", false, OWN_ARCHIVING},
	{"restore_command", false, OWN_ARCHIVING},
	{"archive_timeout", true, OWN_ARCHIVING},
	{"pgraft.ssl_*", false, OLD_MEMBERS},
	{"pgraft.hold_level", false, OLD_MEMBERS},
	{"pgraft.standby_sites", false, OLD_MEMBERS},
	{"pgraft.synchronous_site", false, OLD_MEMBERS},
	{"archive_cleanup_command", true, AFFECTS_SOURCE},
	{"recovery_end_command", true, AFFECTS_SOURCE},
	{"pgraft.poolers", true, AFFECTS_SOURCE},
	{"pgraft.on_role_change", true, AFFECTS_SOURCE}
};

static const Block blocks[] = {
	{CTL_BLOCK_BEGIN, CTL_BLOCK_END},
	{CTL_CHART_BLOCK_BEGIN, CTL_CHART_BLOCK_END}
};

const char *
ctl_why_not_inherited(const char *name, bool is_copy)
{
	CtlConfLine line = {.name = name, .name_length = (int) strlen(name)};

	for (size_t i = 0; i < lengthof(exclusions); i++)
		if (ctl_conf_is(&line, exclusions[i].pattern) && (is_copy || !exclusions[i].only_for_copy))
			return exclusions[i].reason;
	return NULL;
}

/* A block keeps its position, because a rule before it may reject what the block admits. */
const char *
ctl_inherit_rules(const char *present, const char *dumped)
{
	const char *rest = present;

	for (size_t i = 0; i < lengthof(blocks); i++)
	{
		const char *old = find_block(dumped, &blocks[i]);
		const char *current = find_block(rest, &blocks[i]);

		if (old != NULL && current != NULL)
		{
			dumped = replace(dumped, old, current);
			rest = replace(rest, current, "");
		}
		else if (old != NULL)
			dumped = replace(dumped, old, psprintf("%s%s", blocks[i].begin, blocks[i].end));
	}
	if (strstr(psprintf("\n%s", present), psprintf("\n%s", dumped)) != NULL)
		return present;
	return psprintf("%s%s", rest, dumped);
}

/* Returns a copy of the block with its two markers, or NULL. */
static char *
find_block(const char *text, const Block *block)
{
	const char *begin = strstr(text, block->begin);
	const char *end = begin != NULL ? strstr(begin, block->end) : NULL;

	return end != NULL ? pnstrdup(begin, end - begin + strlen(block->end)) : NULL;
}

/* Replaces the first occurrence of a part, which must exist. */
static char *
replace(const char *text, const char *part, const char *replacement)
{
	const char *found = strstr(text, part);

	return psprintf("%.*s%s%s", (int) (found - text), text, replacement, found + strlen(part));
}
