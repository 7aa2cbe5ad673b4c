/*-------------------------------------------------------------------------
 *
 * audit_outbox.c
 *	  Keeps the audit records of changes that have no command in the log.
 *
 * Such a change may be made without a majority, and must not wait for its record.  So the record waits here,
 * and audit_delivery.c sends it until this member has applied it.  The audit trail ignores duplicates.  The
 * file "audit_outbox" keeps the records across a restart.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/audit_outbox.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/audit.h"
#include "pgraft/bytes.h"

#include "internal.h"

#define RESEND_MS 500			/* at first; the pause doubles */
#define RESEND_MAX_MS 60000
#define OUTBOX_BYTES (64 * 1024)
#define LENGTH_BYTES 4			/* before each record */
#define DIGEST_BYTES 8			/* after the records, in the file */

static void open_file(void);
static void keep(const unsigned char *record, size_t length);
static size_t size_at(size_t position);
static bool has_same_record(size_t position, const unsigned char *record, size_t length);
static void remove_at(size_t position);
static void begin_write(void);

static unsigned char outbox[OUTBOX_BYTES];
static size_t used = 0;
static raft_time send_at = 0;
static raft_time resend_ms = RESEND_MS;
static bool is_open = false;
static bool is_dirty = false;

static unsigned char contents[LENGTH_BYTES + OUTBOX_BYTES + DIGEST_BYTES];
static PgraftLazyFile file = {.name = PGRAFT_FILE_AUDIT_OUTBOX, .contents = contents, .fd = -1};

/* Opens the file, and adds its records.  It has the length of the outbox, its bytes, and their digest. */
static void
open_file(void)
{
	unsigned char *data = palloc0(sizeof(contents));
	size_t		length;

	(void) pgraft_lazy_file_open(&file, data, sizeof(contents));
	length = pgraft_get_u32(data);
	is_open = true;
	if (length <= OUTBOX_BYTES &&
		pgraft_get_u64(data + LENGTH_BYTES + length) == pgraft_digest_bytes(0, data + LENGTH_BYTES, length))
		for (size_t at = LENGTH_BYTES; at < length; at += LENGTH_BYTES + pgraft_get_u32(data + at))
			keep(data + at + LENGTH_BYTES, pgraft_get_u32(data + at));
	pfree(data);
}

void
pgraft_outbox_add(const unsigned char *encoded, size_t length, bool is_certain)
{
	unsigned char marked[PGRAFT_AUDIT_RECORD_MAX];
	PgraftAuditRecord record;
	const char *details;

	/* the trail itself checks whether a takeover has happened */
	if (is_certain || !pgraft_audit_decode(&record, encoded, length) || record.is_takeover)
	{
		keep(encoded, length);
		return;
	}
	details = record.texts[PGRAFT_AUDIT_DETAILS];
	record.texts[PGRAFT_AUDIT_DETAILS] = psprintf("outcome unknown%s%s", details[0] != '\0' ? "; " : "", details);
	keep(marked, pgraft_audit_encode(&record, marked));
}

/* Appends a record, unless the outbox has it. */
static void
keep(const unsigned char *record, size_t length)
{
	for (size_t position = 0; position < used; position += size_at(position))
		if (has_same_record(position, record, length))
			return;
	if (used + LENGTH_BYTES + length > OUTBOX_BYTES)
		ereport(LOG,
				(errmsg("pgraft drops the oldest audit record that it could not deliver")));
	while (used + LENGTH_BYTES + length > OUTBOX_BYTES)
		remove_at(0);
	pgraft_put_u32(outbox + used, (uint32) length);
	memcpy(outbox + used + LENGTH_BYTES, record, length);
	used += LENGTH_BYTES + length;
	is_dirty = true;
	send_at = 0;
	resend_ms = RESEND_MS;
}

void
pgraft_outbox_forget(void)
{
	used = 0;
}

void
pgraft_outbox_applied(const PgraftCommand *command)
{
	for (size_t position = 0; position < used && command->kind == PGRAFT_COMMAND_AUDIT;)
		if (has_same_record(position, command->record, command->record_length))
			remove_at(position);
		else
			position += size_at(position);
}

static size_t
size_at(size_t position)
{
	return LENGTH_BYTES + pgraft_get_u32(outbox + position);
}

static bool
has_same_record(size_t position, const unsigned char *record, size_t length)
{
	return size_at(position) == LENGTH_BYTES + length &&
		memcmp(outbox + position + LENGTH_BYTES, record, length) == 0;
}

static void
remove_at(size_t position)
{
	size_t		size = size_at(position);

	used -= size;
	memmove(outbox + position, outbox + position + size, used - position);
	is_dirty = true;
}

bool
pgraft_outbox_step(const PgraftNode *node, bool can_send)
{
	if (!is_open)
		open_file();
	if (is_dirty && pgraft_lazy_file_finish(&file, 0))
		begin_write();
	if (!can_send)
	{
		send_at = Min(send_at, node->now + RESEND_MS);
		resend_ms = RESEND_MS;
	}
	if (used == 0 || node->now < send_at || !can_send)
		return false;

	/* the leader commits each copy, even if this member cannot apply it */
	send_at = node->now + resend_ms;
	resend_ms = Min(2 * resend_ms, RESEND_MAX_MS);
	return true;
}

bool
pgraft_outbox_next(size_t *position, PgraftCommand *command)
{
	if (*position >= used)
		return false;
	*command = (PgraftCommand) {.kind = PGRAFT_COMMAND_AUDIT, .record = outbox + *position + LENGTH_BYTES};
	command->record_length = pgraft_get_u32(outbox + *position);
	*position += size_at(*position);
	return true;
}

void
pgraft_outbox_close(const PgraftNode *node)
{
	int			seconds = node->disk_stalled ? 0 : PGRAFT_LAZY_FILE_SECONDS;

	if (!is_open)
		return;
	is_open = false;
	if (pgraft_lazy_file_finish(&file, seconds) && (is_dirty || file.error != 0))
	{
		begin_write();
		(void) pgraft_lazy_file_finish(&file, seconds);
	}
	pgraft_lazy_file_close(&file);
}

static void
begin_write(void)
{
	pgraft_put_u32(contents, (uint32) used);
	memcpy(contents + LENGTH_BYTES, outbox, used);
	pgraft_put_u64(contents + LENGTH_BYTES + used, pgraft_digest_bytes(0, outbox, used));
	is_dirty = !pgraft_lazy_file_write(&file, LENGTH_BYTES + used + DIGEST_BYTES);
}
