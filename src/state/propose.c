/*-------------------------------------------------------------------------
 *
 * propose.c
 *	  Proposes commands for the cluster document, for backends and "pgraft ha".
 *
 * A command goes through the request queue like any other.  The worker forwards it to
 * the leader, and the call returns when this member has applied the command.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/propose.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/audit.h"
#include "pgraft/command.h"
#include "pgraft/ha.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/version.h"

static void encode_entry(StringInfo buffer, const PgraftHaCommand *command, const PgraftAuditRecord *record);

void
pgraft_ha_encode_entry(StringInfo buffer, const PgraftHaCommand *command)
{
	encode_entry(buffer, command, NULL);
}

static void
encode_entry(StringInfo buffer, const PgraftHaCommand *command, const PgraftAuditRecord *record)
{
	unsigned char encoded[PGRAFT_AUDIT_RECORD_MAX];
	unsigned char value[PGRAFT_HA_COMMAND_MAX];
	PgraftHaCommand leveled = *command;
	PgraftCommand outer;

	/* the worker holds the entry back until the cluster has the minimum */
	leveled.format_version = Max(pgraft_cluster_format_version(), PGRAFT_MIN_FORMAT_VERSION);
	memset(&outer, 0, sizeof(outer));
	outer.kind = PGRAFT_COMMAND_HA;
	outer.value = (const char *) value;
	outer.value_length = (uint32) pgraft_ha_command_encode(&leveled, value);
	outer.record = encoded;
	outer.record_length = record != NULL ? (uint32) pgraft_audit_encode(record, encoded) : 0;
	pgraft_command_encode(buffer, &outer);
}

int
pgraft_ha_propose(const PgraftHaCommand *command, const PgraftAuditRecord *record, int timeout_ms)
{
	PgraftHaCommand stamped = *command;
	StringInfoData buffer;
	PgraftCall	call;

	/* what this server says of itself is true of this membership only */
	if (stamped.member == (uint32) pgraft_node_id && stamped.incarnation == 0)
	{
		PgraftStatus status;

		pgraft_read_status(&status);
		stamped.incarnation = status.raft.incarnation;
	}
	initStringInfo(&buffer);
	encode_entry(&buffer, &stamped, record);
	memset(&call, 0, sizeof(call));
	call.kind = PGRAFT_REQUEST_PROPOSE;
	call.data = buffer.data;
	call.length = (size_t) buffer.len;
	call.timeout_ms = timeout_ms;
	pgraft_call(&call);
	pfree(buffer.data);
	return (int) call.value;
}
