/*-------------------------------------------------------------------------
 *
 * site_lag.c
 *	  The primary measures the lag of the other sites, and tells all members once a second.
 *
 * Like the position reports from which it is computed, the table bypasses the Raft log.  A cluster with one
 * site sends none.  It has these bytes for each member, with integers as in fields.h:
 *
 *	4	member		8	age of the measurement in ms		8	lag in bytes		8	lag in ms
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/site_lag.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"

#include "pgraft/fields.h"
#include "pgraft/ha.h"
#include "pgraft/question.h"
#include "pgraft/state_machine.h"

#include "internal.h"

#define ENTRY_BYTES 28

static bool sample_wal(const PgraftNode *node, const PgraftHaDocument *document);
static void send_table(PgraftNode *node);
static void publish_table(void);

static PgraftLagTable table;
static PgraftLagSamples samples;

void
pgraft_site_lag_step(PgraftNode *node)
{
	static raft_time next_send = 0;
	const PgraftHaDocument *document = pgraft_ha_state_document();
	bool		is_used = pgraft_ha_shared != NULL && pgraft_has_several_sites(document);

	if (is_used != (table.begun_at != 0))
	{
		table.begun_at = is_used ? node->now : 0;
		publish_table();
	}
	if (sample_wal(node, document) && node->now >= next_send)
	{
		PgraftPositionReport own = {
			.arrived_at = node->now, .wal_epoch = document->epoch, .flushed_lsn = PG_UINT64_MAX
		};

		next_send = node->now + PGRAFT_POSITION_REPORT_MS;
		pgraft_site_lag_measure(node, document->primary, &own);
		send_table(node);
	}
}

/* Records the end of this server's WAL.  Returns false unless it is the primary of several sites. */
static bool
sample_wal(const PgraftNode *node, const PgraftHaDocument *document)
{
	static uint64 sampled_epoch = 0;

	if (table.begun_at == 0 || pg_atomic_read_u64(&pgraft_ha_shared->serving_epoch) != document->epoch ||
		RecoveryInProgress())
		return false;
	if (sampled_epoch != document->epoch)
		samples.n = 0;
	sampled_epoch = document->epoch;
	pgraft_lag_add_sample(&samples, GetFlushRecPtr(NULL), node->now, 0);
	return true;
}

void
pgraft_site_lag_measure(PgraftNode *node, raft_id member, const PgraftPositionReport *report)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();

	if (!sample_wal(node, document))
		return;
	pgraft_measure_lag(&table, document, &samples, member, report);
	publish_table();
}

/* Sends the table to all other members, including witnesses. */
static void
send_table(PgraftNode *node)
{
	const struct raft_config *config = raft_get_config(node->raft);
	unsigned char bytes[PGRAFT_HA_MAX_MEMBERS * ENTRY_BYTES];
	unsigned char *out = bytes;

	for (int i = 0; i < table.n; i++)
	{
		const PgraftMemberLag *lag = &table.of[i];

		out = put_u64(put_u32(out, lag->member), node->now - lag->heard_at);
		out = put_u64(put_u64(out, (uint64) lag->bytes), (uint64) lag->ms);
	}
	for (int i = 0; i < (int) config->n_members; i++)
		if (config->members[i].id != node->identity.node_id)
			(void) pgraft_send_request(node, config->members[i].id, PGRAFT_REQUEST_SITE_LAG,
									   PGRAFT_NO_QUESTION, bytes, (size_t) (out - bytes));
}

void
pgraft_receive_site_lag(PgraftNode *node, raft_id from, const PgraftWireRequest *request)
{
	Reader		reader = begin_reading(request->data, request->length);

	if (table.begun_at == 0 || from != pgraft_ha_state_document()->primary)
		return;
	table.n = (int) Min(request->length / ENTRY_BYTES, PGRAFT_HA_MAX_MEMBERS);
	for (int i = 0; i < table.n; i++)
	{
		PgraftMemberLag *lag = &table.of[i];
		raft_time	age;

		lag->member = take_u32(&reader);
		age = take_u64(&reader);
		lag->heard_at = node->now - Min(age, node->now);
		lag->bytes = (int64) take_u64(&reader);
		lag->ms = (int64) take_u64(&reader);
	}
	publish_table();
}

static void
publish_table(void)
{
	pgraft_write_block(&pgraft_ha_shared->lag_version, &pgraft_ha_shared->lag, &table, sizeof(table));
}
