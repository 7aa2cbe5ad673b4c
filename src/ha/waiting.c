/*-------------------------------------------------------------------------
 *
 * waiting.c
 *	  Logs which members the cluster waits for while it has no primary.
 *
 * Called by "pgraft ha" each turn, on every member, since nobody knows which server's log
 * is read.  A normal failover is over before the first line is due.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/waiting.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "pgraft/floor.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define TIMEOUT_MS 1000
#define POLL_MS 200

static char *describe_wait(const PgraftHaDocument *document, const PgraftHaLocal *local,
						   const PgraftAdvice *advice);
static const char *why_missing(uint32 id);

void
pgraft_ha_log_wait(const PgraftHaDocument *document, const PgraftHaLocal *local)
{
	static char logged[512] = "";
	static raft_time polled_at = 0;
	PgraftStatus status;
	char	   *text;
	char	   *hint;

	if (document->phase != PGRAFT_HA_SEALING && document->phase != PGRAFT_HA_ASSIGNED)
	{
		logged[0] = '\0';
		return;
	}
	if (pgraft_ha_elapsed_ms() < TIMEOUT_MS || pgraft_monotonic_ms() - polled_at < POLL_MS)
		return;
	polled_at = pgraft_monotonic_ms();
	pgraft_read_status(&status);
	text = describe_wait(document, local, &status.advice);
	hint = pgraft_promotion_hint(&status.advice, document->primary);
	if (strncmp(logged, text, sizeof(logged) - 1) != 0)
		ereport(LOG,
				(errmsg("pgraft: epoch %llu has no primary after %lld ms",
						(unsigned long long) document->epoch, pgraft_ha_elapsed_ms()),
				 errdetail("%s", text),
				 hint != NULL ? errhint("%s", hint) : 0));
	strlcpy(logged, text, sizeof(logged));
	pfree(text);
}

/*
 * Returns the palloc'd detail of the message: whose promotion or reports are missing, and
 * what this server is doing.
 */
static char *
describe_wait(const PgraftHaDocument *document, const PgraftHaLocal *local, const PgraftAdvice *advice)
{
	const char *progress = pgraft_describe_promotion(advice, document->primary);
	StringInfoData text;
	int			n = 0;
	int			i;

	initStringInfo(&text);
	if (document->phase == PGRAFT_HA_ASSIGNED)
		appendStringInfo(&text, "The cluster waits for the promotion of member %u%s.", document->primary,
						 why_missing(document->primary));
	else
	{
		appendStringInfoString(&text, "The cluster waits for reports about the WAL of these members:");
		for (i = 0; i < document->n_members; i++)
		{
			const PgraftHaMember *member = &document->members[i];

			if (!member->reported && (document->force_target == 0 || document->force_target == member->id))
				appendStringInfo(&text, "%s %u%s", n++ > 0 ? "," : "", member->id,
								 why_missing(member->id));
		}
		appendStringInfoString(&text, n > 0 ? "." : " none.");
		if (pgraft_ha_floor_blocks_choice(document))
			appendStringInfo(&text, "  " PGRAFT_BELOW_FLOOR_DETAIL, LSN_FORMAT_ARGS(document->floor.lsn));
	}
	if (document->phase == PGRAFT_HA_ASSIGNED && progress != NULL)
		appendStringInfo(&text, "  %s", progress);
	if (local->action[0] != '\0')
		appendStringInfo(&text, "  This server has the role \"%s\": %s.", pgraft_ha_role_name(local->role),
						 local->action);
	return text.data;
}

/*
 * Returns a remark for a member's id: "" if it is connected, and otherwise that it is this
 * server or not connected.
 */
static const char *
why_missing(uint32 id)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	const char *why = id == (uint32) pgraft_node_id ? " (this server)" : " (not connected)";
	int			i;

	pgraft_read_members(members);
	for (i = 0; i < members->n_members; i++)
		if (members->members[i].member.id == id && members->members[i].has_net &&
			(members->members[i].net.connected || members->members[i].net.inbound))
			why = "";
	pfree(members);
	return why;
}
