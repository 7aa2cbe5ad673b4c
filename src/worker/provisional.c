/*-------------------------------------------------------------------------
 *
 * provisional.c
 *	  Decides whether a cluster from "recover" yields to the cluster that it was to replace.
 *
 * Such a cluster is provisional until it has a second member, has rejected an objection, or was accepted by
 * an operator.  So one member alone decides.  PGRAFT_FILE_PROVISIONAL exists for that time, with one line:
 *
 *	<the cluster's number> <its predecessor's number> <the date of the recovery in ms>
 *
 * A cluster that is not provisional says so to the old members, by its number in the refusal.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/provisional.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/fd.h"

#include "pgraft/settings.h"

#include "internal.h"

#define LINE_FORMAT "%llx %llx %lld\n"

static void end_provisional_time(PgraftNode *node);

static unsigned long long predecessor = 0;
static long long recovered_at = 0;
static bool is_unreadable = false;	/* the file, so nothing is decided */
static bool has_judged = false;
static raft_id yields_to = 0;	/* 0 = nobody */

/* A repeated recovery keeps the predecessor and the date of the first. */
bool
pgraft_provisional_record(const PgraftNode *node, raft_u64 cluster_uid)
{
	bool		is_repeated = node->is_provisional && !is_unreadable;

	return pgraft_ha_try_create_file(pgraft_ha_path(PGRAFT_FILE_PROVISIONAL),
									 psprintf(LINE_FORMAT, (unsigned long long) cluster_uid,
											  is_repeated ? predecessor : node->identity.cluster_uid,
											  is_repeated ? recovered_at : pgraft_unix_us() / 1000));
}

void
pgraft_provisional_begin(PgraftNode *node)
{
	const char *text = pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_PROVISIONAL));
	unsigned long long cluster;

	has_judged = false;
	yields_to = 0;
	node->is_provisional = text != NULL;
	is_unreadable = text != NULL && sscanf(text, LINE_FORMAT, &cluster, &predecessor, &recovered_at) != 3;
	if (text != NULL && !is_unreadable && cluster != node->identity.cluster_uid)
		end_provisional_time(node);
}

bool
pgraft_provisional_hears(PgraftNode *node, const PgraftFrameHeader *header)
{
	if (node->is_provisional && is_unreadable)
		pgraft_provisional_begin(node);
	if (!node->is_provisional)
		return false;
	if (is_unreadable)
		return true;
	if (!has_judged && (header->to_incarnation & PGRAFT_OBJECTION) != 0)
	{
		has_judged = true;
		if (pgraft_succession_yields(raft_get_config(node->raft)->n_members == 1,
									 !pgraft_admission_has_replaced(predecessor, header->cluster_uid),
									 (int64) (header->to_incarnation & ~PGRAFT_OBJECTION),
									 pgraft_unix_us() / 1000 - recovered_at))
			yields_to = header->from;
	}
	return has_judged;
}

raft_id
pgraft_provisional_step(PgraftNode *node)
{
	if (yields_to == 0 && node->is_provisional && (has_judged || raft_get_config(node->raft)->n_members > 1))
	{
		end_provisional_time(node);
		pgraft_self_changed(node);
	}
	return yields_to;
}

/* After a failure, the next start finds the second member, or the objection comes again. */
static void
end_provisional_time(PgraftNode *node)
{
	node->is_provisional = false;
	(void) durable_unlink(pgraft_ha_path(PGRAFT_FILE_PROVISIONAL), LOG);
}
