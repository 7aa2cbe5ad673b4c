/*-------------------------------------------------------------------------
 *
 * audit_new.c
 *	  Begins a record for the audit trail, in any process of the server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/audit_new.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/audit.h"
#include "pgraft/ha.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/version.h"

static const char *find_name(const PgraftMembers *members, uint32 id);

PgraftAuditRecord *
pgraft_audit_new(const char *action, uint32 member, const char *details)
{
	PgraftAuditRecord *record;
	PgraftMembers *members;

	if (pgraft_cluster_format_version() < PGRAFT_SINCE_AUDIT_TRAIL)
		return NULL;
	record = palloc0(sizeof(PgraftAuditRecord));
	record->time = pgraft_unix_us();
	if (!pg_strong_random(&record->id, sizeof(record->id)))
		record->id = (uint64) record->time;
	if (pgraft_ha_shared != NULL)
	{
		PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));

		pgraft_ha_read_document(document);
		record->epoch = document->epoch;
		pfree(document);
	}
	record->member = member;
	record->via = (uint32) pgraft_node_id;
	record->texts[PGRAFT_AUDIT_ACTION] = action;
	record->texts[PGRAFT_AUDIT_DETAILS] = details;

	/* the names must outlast the members */
	members = palloc(sizeof(PgraftMembers));
	pgraft_read_members(members);
	record->texts[PGRAFT_AUDIT_MEMBER_NAME] = find_name(members, member);
	record->texts[PGRAFT_AUDIT_VIA_NAME] = find_name(members, record->via);
	pfree(members);
	return record;
}

static const char *
find_name(const PgraftMembers *members, uint32 id)
{
	for (int i = 0; i < members->n_members; i++)
		if (members->members[i].member.id == id)
			return pstrdup(members->members[i].member.name);
	return NULL;
}
