/*-------------------------------------------------------------------------
 *
 * prewarm_messages.c
 *	  Exchanges the members' prewarm reports and the primary's list of pages, outside the Raft log.
 *
 * A standby fetches one chunk of a list at a time, so a heartbeat never queues behind more than that.
 * A message begins with a byte for its kind.  These bytes follow, with integers as in fields.h:
 *
 *	REPORT	1 role, 1 is_busy, 8 list, 8 request, 8 served,
 *			4 each: target, list_bytes, steps, pages, buffered, cached
 *	FETCH	8 list, 4 offset
 *	CHUNK	8 list, 4 offset, and a part of the list
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/prewarm_messages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/fields.h"
#include "pgraft/ha.h"
#include "pgraft/question.h"

#include "prewarm_messages.h"

#define REPORT_BYTES 51
#define REPORT_STATE_BYTES 27	/* a change in these is sent at once */
#define REPORT_MS 1000
#define URGENT_REPORT_MS 100
#define HEADER_BYTES 13			/* of FETCH and CHUNK */
#define CHUNK_BYTES (32 * 1024)
#define RETRY_MS 1000

enum MessageKind
{
	MESSAGE_REPORT = 1,
	MESSAGE_FETCH,
	MESSAGE_CHUNK
};

typedef struct Transfer
{
	uint64		list;			/* 0 = none is being fetched */
	uint32		length;
	uint32		offset;
	raft_time	retry_at;
} Transfer;

static void receive_report(const PgraftNode *node, raft_id from, Reader *reader);
static void request_chunk(PgraftNode *node, raft_id primary);
static void send_chunk(PgraftNode *node, raft_id standby, Reader *reader);
static void receive_chunk(PgraftNode *node, raft_id primary, Reader *reader);
static void send_message(PgraftNode *node, raft_id to, const unsigned char *bytes, size_t length);

PgraftPrewarmReports pgraft_prewarm_reports;

static PgraftPrewarmReport *const own = &pgraft_prewarm_reports.of[0];
static Transfer transfer;

void
pgraft_receive_prewarm_message(PgraftNode *node, raft_id from, const PgraftWireRequest *request)
{
	Reader		reader = begin_reading(request->data, request->length);
	unsigned int kind = take_u8(&reader, MESSAGE_CHUNK);

	if (kind == MESSAGE_REPORT)
		receive_report(node, from, &reader);
	else if (kind == MESSAGE_FETCH && own->list != 0)
		send_chunk(node, from, &reader);
	else if (kind == MESSAGE_CHUNK && transfer.list != 0)
		receive_chunk(node, from, &reader);
}

void
pgraft_publish_prewarm_report(PgraftNode *node, bool is_urgent)
{
	static unsigned char sent[REPORT_STATE_BYTES];
	static raft_time sent_at = 0;
	const struct raft_config *config;
	unsigned char bytes[REPORT_BYTES];
	unsigned char *out = put_u8(put_u8(put_u8(bytes, MESSAGE_REPORT), own->role), own->is_busy);

	pgraft_write_block(&pgraft_prewarm_shared->reports_version, &pgraft_prewarm_shared->reports,
					   &pgraft_prewarm_reports, sizeof(pgraft_prewarm_reports));
	out = put_u64(put_u64(put_u64(out, own->list), own->request), own->served);
	out = put_u32(put_u32(put_u32(out, own->target), own->list_bytes), own->steps);
	(void) put_u32(put_u32(put_u32(out, own->pages), own->buffered), own->cached);
	if (node->raft == NULL || (memcmp(sent, bytes, sizeof(sent)) == 0 &&
							   node->now - sent_at < (is_urgent ? URGENT_REPORT_MS : REPORT_MS)))
		return;
	memcpy(sent, bytes, sizeof(sent));
	sent_at = node->now;
	config = raft_get_config(node->raft);
	for (int i = 0; i < (int) config->n_members; i++)
		if (config->members[i].id != own->member)
			send_message(node, config->members[i].id, bytes, sizeof(bytes));
}

/* Stores a member's report.  A new member replaces the one that has been silent longest. */
static void
receive_report(const PgraftNode *node, raft_id from, Reader *reader)
{
	PgraftPrewarmReport *all = pgraft_prewarm_reports.of;
	PgraftPrewarmReport report = {.member = from, .heard_at = node->now};
	size_t		entry = 1;

	report.role = (PgraftPrewarmRole) take_u8(reader, PGRAFT_PREWARM_STANDBY);
	report.is_busy = take_u8(reader, 1) != 0;
	report.list = take_u64(reader);
	report.request = take_u64(reader);
	report.served = take_u64(reader);
	report.target = take_u32(reader);
	report.list_bytes = take_u32(reader);
	report.steps = take_u32(reader);
	report.pages = take_u32(reader);
	report.buffered = take_u32(reader);
	report.cached = take_u32(reader);
	for (size_t i = 2; i < lengthof(pgraft_prewarm_reports.of) && all[entry].member != from; i++)
		if (all[i].member == from || all[i].heard_at < all[entry].heard_at)
			entry = i;
	if (reader->good)
		all[entry] = report;
}

void
pgraft_fetch_page_list(PgraftNode *node, const PgraftPrewarmReport *primary)
{
	if (transfer.list != primary->list)
	{
		pgraft_forget_page_list();
		transfer.list = primary->list;
		transfer.length = Min(primary->list_bytes, pgraft_prewarm_list_capacity());
	}
	if (node->now >= transfer.retry_at)
		request_chunk(node, primary->member);
}

void
pgraft_forget_page_list(void)
{
	memset(&transfer, 0, sizeof(transfer));
	own->list = 0;
}

/* Requests the next chunk of the transfer. */
static void
request_chunk(PgraftNode *node, raft_id primary)
{
	unsigned char bytes[HEADER_BYTES];

	(void) put_u32(put_u64(put_u8(bytes, MESSAGE_FETCH), transfer.list), transfer.offset);
	send_message(node, primary, bytes, sizeof(bytes));
	transfer.retry_at = node->now + RETRY_MS;
}

/* Answers a FETCH, unless that list is gone.  The next report then offers a newer one. */
static void
send_chunk(PgraftNode *node, raft_id standby, Reader *reader)
{
	unsigned char bytes[HEADER_BYTES + CHUNK_BYTES];
	uint64		list = take_u64(reader);
	uint32		offset = take_u32(reader);
	size_t		length;

	if (!reader->good || list != own->list || offset > own->list_bytes)
		return;
	length = Min(own->list_bytes - offset, CHUNK_BYTES);
	memcpy(put_u32(put_u64(put_u8(bytes, MESSAGE_CHUNK), list), offset),
		   pgraft_prewarm_shared->list + offset, length);
	send_message(node, standby, bytes, HEADER_BYTES + length);
}

/* Stores the awaited chunk, and requests the next one or completes the transfer. */
static void
receive_chunk(PgraftNode *node, raft_id primary, Reader *reader)
{
	uint32		length;

	if (take_u64(reader) != transfer.list || take_u32(reader) != transfer.offset || !reader->good)
		return;
	length = (uint32) Min(reader->left, transfer.length - transfer.offset);
	memcpy(pgraft_prewarm_shared->list + transfer.offset, reader->data, length);
	transfer.offset += length;
	(void) pg_atomic_fetch_add_u32(&pgraft_prewarm_shared->steps, 1);
	if (length > 0 && transfer.offset < transfer.length)
	{
		request_chunk(node, primary);
		return;
	}
	pg_atomic_write_u32(&pgraft_prewarm_shared->list_bytes, transfer.offset);
	own->list = transfer.list;
	transfer.list = 0;
}

/* Sends a message.  A lost one is repeated later. */
static void
send_message(PgraftNode *node, raft_id to, const unsigned char *bytes, size_t length)
{
	(void) pgraft_send_request(node, to, PGRAFT_REQUEST_PREWARM, PGRAFT_NO_QUESTION, bytes, length);
}
