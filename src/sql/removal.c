/*-------------------------------------------------------------------------
 *
 * removal.c
 *	  The settings that qualify a removal or show unfinished replacements, and the check for refused WAL.
 *
 * They are settings and not arguments or views, because a database may have the SQL objects of an older
 * release, and cannot update them while it has no primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/removal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/guc.h"
#include "utils/json.h"

#include "pgraft/ha.h"
#include "pgraft/remedies.h"
#include "pgraft/removal.h"
#include "pgraft/settings.h"

#include "support.h"

#define FLAGS (GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL)

static const char *show_replacements(void);

static bool force_removal = false;
static bool replace_member = false;
static char *replacements = NULL;

void
pgraft_define_removal_settings(void)
{
	DefineCustomBoolVariable("pgraft.force_removal",
							 "Lets this session change the members even if that loses the majority, or the only copy of commits.",
							 NULL,
							 &force_removal,
							 false,
							 PGC_USERSET, FLAGS,
							 NULL, NULL, NULL);
	DefineCustomBoolVariable("pgraft.replace_member",
							 "Records a member that this session removes as being replaced, for pgraftctl.",
							 NULL,
							 &replace_member,
							 false,
							 PGC_USERSET, FLAGS,
							 NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.member_replacements",
							   "Shows the members whose machines are being replaced.",
							   NULL,
							   &replacements,
							   "",
							   PGC_INTERNAL, FLAGS,
							   NULL, NULL, show_replacements);
}

const char *
pgraft_describe_removal(void)
{
	if (replace_member)
		return force_removal ? "for a replacement, forced" : "for a replacement";
	return force_removal ? "forced" : NULL;
}

uint64
pgraft_removal_flags(void)
{
	return (force_removal ? PGRAFT_REMOVAL_FORCED : 0) | (replace_member ? PGRAFT_REMOVAL_REPLACES : 0);
}

/* A machine that is being replaced has lost those files already. */
void
pgraft_require_no_refused_wal(uint32 member)
{
	PgraftHaDocument *document;

	if (pgraft_ha_shared == NULL || force_removal || replace_member)
		return;
	pgraft_await_document();
	document = pgraft_copy_document();
	if (pgraft_ha_problems_of(document, member)->has[PGRAFT_CODE_ARCHIVE_REFUSED])
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u may have the only copy of WAL files that the archive has refused", member),
				 errdetail("Older backups cannot be recovered beyond a missing file."),
				 errhint("Run \"pgraftctl archive retry\" on that member's machine.  To insist, run \"SET pgraft.force_removal = on\", and repeat the call in that session."),
				 pgraft_errremedy(PGRAFT_REMEDY_KEEP_WAL)));
	pfree(document);
}

/* Returns a JSON array with an object for each replacement. */
static const char *
show_replacements(void)
{
	PgraftHaDocument *document;
	StringInfoData text;

	if (pgraft_ha_shared == NULL)
		return "[]";
	document = palloc(sizeof(PgraftHaDocument));
	pgraft_ha_read_document(document);
	initStringInfo(&text);
	for (int i = 0; i < document->n_replacements; i++)
	{
		const PgraftHaReplacement *record = &document->replacements[i];

		appendStringInfo(&text, "%s{\"node_id\": %u, \"name\": ", i > 0 ? ", " : "", record->id);
		escape_json(&text, record->name[0] != '\0' ? record->name : psprintf("node%u", record->id));
		appendStringInfo(&text, ", \"role\": \"%s\", \"site\": ", raft_role_name(record->role));
		escape_json(&text, record->site);
		appendStringInfo(&text, ", \"failover_priority\": %d, \"primary_candidate\": %s, \"readers\": %s, \"delayed\": %s}",
						 record->priority, (record->role_flags & PGRAFT_HA_NEVER_PRIMARY) == 0 ? "true" : "false",
						 (record->role_flags & PGRAFT_HA_NO_READERS) == 0 ? "true" : "false",
						 record->delayed ? "true" : "false");
	}
	pfree(document);
	return psprintf("[%s]", text.data);
}
