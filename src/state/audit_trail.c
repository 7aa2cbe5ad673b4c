/*-------------------------------------------------------------------------
 *
 * audit_trail.c
 *	  Keeps the newest records of changes by people, as a part of the replicated state.
 *
 * The consensus worker has the trail as one string of bytes.  The same bytes are in snapshots, in the state
 * hash, and in shared memory for backends.  Integers are little-endian.
 *
 * 	header	length of the whole (32 bits), number of entries (32), number of the last one (64)
 * 	entry	length of the entry (32), Awaited (32), epoch (64), began_epoch (64), the record
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/audit_trail.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/lwlock.h"
#include "storage/shmem.h"

#include "pgraft/audit.h"
#include "pgraft/bytes.h"
#include "pgraft/request.h"

#include "state_internal.h"

#define HEADER_BYTES 16
#define HEADER_COUNT 4
#define HEADER_LAST 8

#define ENTRY_BYTES 24			/* before the record */
#define ENTRY_AWAITED 4
#define ENTRY_EPOCH 8
#define ENTRY_BEGAN 16

/* What must happen before a change begins an epoch.  These numbers are in snapshots. */
typedef enum Awaited
{
	AWAITS_NOTHING = 0,
	AWAITS_SCHEDULE,			/* the time of a scheduled switchover */
	AWAITS_HANDOVER,			/* the end of the phase DRAINING */
	AWAITS_RESTORE				/* the completion of an order */
} Awaited;

typedef struct SharedTrail
{
	pg_atomic_uint32 version;
	unsigned char bytes[PGRAFT_AUDIT_TRAIL_BYTES];
} SharedTrail;

static Awaited awaited_after(const PgraftHaCommand *command);
static bool advance(unsigned char *entry, const PgraftHaDocument *document, const PgraftHaCommand *command,
					bool began_epoch);
static uint64 find_takeover(const PgraftHaDocument *document, uint64 after, uint32 member);
static bool is_known(const PgraftAuditRecord *record, uint64 began_epoch);
static unsigned char *append(const PgraftCommand *command);
static unsigned char *next_entry(unsigned char *bytes, unsigned char *entry);
static bool decode_entry(const unsigned char *entry, PgraftAuditRecord *record);
static void publish(void);

static SharedTrail *shared = NULL;
static unsigned char trail[PGRAFT_AUDIT_TRAIL_BYTES];	/* length 0 = empty */
static uint64 digest = 0;

size_t
pgraft_audit_shmem_size(void)
{
	return MAXALIGN(sizeof(SharedTrail));
}

void
pgraft_audit_create_shmem(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	shared = ShmemInitStruct("pgraft audit trail", sizeof(SharedTrail), &found);
	if (!found)
	{
		pg_atomic_init_u32(&shared->version, 0);
		memset(shared->bytes, 0, HEADER_BYTES);
	}
	LWLockRelease(AddinShmemInitLock);
}

/* ----------------------------------------------------------------
 * Applying
 * ----------------------------------------------------------------
 */

void
pgraft_audit_reset(void)
{
	memset(trail, 0, HEADER_BYTES);
	publish();
}

void
pgraft_audit_add(const PgraftHaDocument *document, const PgraftCommand *command, uint64 epoch)
{
	uint64		began_epoch = document->epoch > epoch ? document->epoch : 0;
	PgraftAuditRecord record;
	PgraftHaCommand change;
	unsigned char *entry;

	if (!pgraft_audit_decode(&record, command->record, command->record_length))
		return;

	/* a record with an entry of its own can come late, and more than once */
	if (command->kind == PGRAFT_COMMAND_AUDIT && record.epoch != 0)
		epoch = Min(epoch, record.epoch);
	if (record.is_takeover && (began_epoch = find_takeover(document, epoch, record.member)) == 0)
		return;
	if (is_known(&record, began_epoch))
		return;
	entry = append(command);
	pgraft_put_u64(entry + ENTRY_EPOCH, epoch);
	pgraft_put_u64(entry + ENTRY_BEGAN, began_epoch);
	if (command->kind == PGRAFT_COMMAND_HA &&
		pgraft_ha_command_decode(&change, (const unsigned char *) command->value, command->value_length))
		pgraft_put_u32(entry + ENTRY_AWAITED, awaited_after(&change));
	publish();
}

static Awaited
awaited_after(const PgraftHaCommand *command)
{
	return command->kind == PGRAFT_HA_SCHEDULE ? AWAITS_SCHEDULE :
		command->kind == PGRAFT_HA_SWITCHOVER ? AWAITS_HANDOVER :
		command->kind == PGRAFT_HA_ORDER_RESTORE ? AWAITS_RESTORE : AWAITS_NOTHING;
}

void
pgraft_audit_follow(const PgraftHaDocument *document, const PgraftHaCommand *command, bool began_epoch)
{
	bool		has_changed = false;

	for (unsigned char *entry = next_entry(trail, NULL); entry != NULL; entry = next_entry(trail, entry))
		has_changed |= advance(entry, document, command, began_epoch);
	if (has_changed)
		publish();
}

/* Updates what an entry awaits, and links it to the epoch that it has begun.  Returns whether it changed. */
static bool
advance(unsigned char *entry, const PgraftHaDocument *document, const PgraftHaCommand *command,
		bool began_epoch)
{
	Awaited		awaited = pgraft_get_u32(entry + ENTRY_AWAITED);
	Awaited		next = AWAITS_NOTHING;
	int			kind = began_epoch ? document->history[document->n_history - 1].kind : -1;
	bool		is_pending = awaited == AWAITS_SCHEDULE ? document->scheduled_at != 0 :
		awaited == AWAITS_HANDOVER ? document->phase == PGRAFT_HA_DRAINING :
		document->order.state == PGRAFT_ORDER_STANDS;

	/* a new schedule or order replaces the old one */
	if (awaited == AWAITS_NOTHING || (is_pending && awaited != awaited_after(command)))
		return false;
	if (awaited == AWAITS_SCHEDULE && command->kind == PGRAFT_HA_SWITCHOVER &&
		command->as.switchover.is_scheduled)
		next = AWAITS_HANDOVER;
	else if ((awaited == AWAITS_HANDOVER && kind == PGRAFT_EPOCH_SWITCHOVER) ||
			 (awaited == AWAITS_RESTORE && kind == PGRAFT_EPOCH_RESTORE))
		pgraft_put_u64(entry + ENTRY_BEGAN, document->epoch);
	pgraft_put_u32(entry + ENTRY_AWAITED, next);
	return true;
}

/* Returns the first later epoch that a takeover by this member has begun, or 0. */
static uint64
find_takeover(const PgraftHaDocument *document, uint64 after, uint32 member)
{
	for (int i = 0; i < document->n_history; i++)
	{
		const PgraftHaEpoch *entry = &document->history[i];
		uint32		taker = entry->new_primary;

		if (taker == 0 && entry->epoch == document->epoch)
			taker = document->force_target;

		/* an epoch that has ended before its choice names nobody */
		if (entry->epoch > after && entry->kind == PGRAFT_EPOCH_TAKEOVER && (taker == member || taker == 0))
			return entry->epoch;
	}
	return 0;
}

/* Returns whether the trail has this record, or another request for the same takeover. */
static bool
is_known(const PgraftAuditRecord *record, uint64 began_epoch)
{
	PgraftAuditRecord other;

	for (unsigned char *entry = next_entry(trail, NULL); entry != NULL; entry = next_entry(trail, entry))
		if ((decode_entry(entry, &other) && other.id == record->id) ||
			(began_epoch != 0 && pgraft_get_u64(entry + ENTRY_BEGAN) == began_epoch))
			return true;
	return false;
}

/* Drops the oldest entries until the command's record fits, and returns its new entry. */
static unsigned char *
append(const PgraftCommand *command)
{
	uint32		size = ENTRY_BYTES + command->record_length;
	uint32		length = Max(pgraft_get_u32(trail), HEADER_BYTES);
	uint32		count = pgraft_get_u32(trail + HEADER_COUNT);
	unsigned char *first = trail + HEADER_BYTES;

	for (; count >= PGRAFT_AUDIT_TRAIL_ENTRIES || length + size > PGRAFT_AUDIT_TRAIL_BYTES; count--)
	{
		length -= pgraft_get_u32(first);
		first += pgraft_get_u32(first);
	}
	memmove(trail + HEADER_BYTES, first, length - HEADER_BYTES);
	pgraft_put_u32(trail, length + size);
	pgraft_put_u32(trail + HEADER_COUNT, count + 1);
	pgraft_put_u64(trail + HEADER_LAST, pgraft_get_u64(trail + HEADER_LAST) + 1);
	memset(trail + length, 0, ENTRY_BYTES);
	pgraft_put_u32(trail + length, size);
	memcpy(trail + length + ENTRY_BYTES, command->record, command->record_length);
	return trail + length;
}

/* Returns the entry after this one, or the first for NULL.  Returns NULL at the end. */
static unsigned char *
next_entry(unsigned char *bytes, unsigned char *entry)
{
	entry = entry == NULL ? bytes + HEADER_BYTES : entry + pgraft_get_u32(entry);
	return entry < bytes + pgraft_get_u32(bytes) ? entry : NULL;
}

static bool
decode_entry(const unsigned char *entry, PgraftAuditRecord *record)
{
	return pgraft_audit_decode(record, entry + ENTRY_BYTES, pgraft_get_u32(entry) - ENTRY_BYTES);
}

static void
publish(void)
{
	size_t		length = pgraft_get_u32(trail);

	digest = length > 0 ? pgraft_digest_bytes(1, trail, length) : 0;
	pgraft_write_block(&shared->version, shared->bytes, trail, Max(length, HEADER_BYTES));
}

uint64
pgraft_audit_digest(void)
{
	return digest;
}

/* ----------------------------------------------------------------
 * Snapshots and readers
 * ----------------------------------------------------------------
 */

const unsigned char *
pgraft_audit_save(size_t *length)
{
	*length = pgraft_get_u32(trail);
	return trail;
}

bool
pgraft_audit_load(const unsigned char *data, size_t length)
{
	PgraftAuditRecord record;
	size_t		position = HEADER_BYTES;
	uint32		count = 0;

	for (; position + ENTRY_BYTES <= length; count++)
	{
		uint32		size = pgraft_get_u32(data + position);

		if (size < ENTRY_BYTES || size > length - position || !decode_entry(data + position, &record))
			return false;
		position += size;
	}
	if (position != length || length > sizeof(trail) || count != pgraft_get_u32(data + HEADER_COUNT))
		return false;
	memcpy(trail, data, length);
	publish();
	return true;
}

PgraftAuditEntry *
pgraft_audit_read(int *n)
{
	unsigned char *copy = palloc(PGRAFT_AUDIT_TRAIL_BYTES);
	PgraftAuditEntry *entries;
	unsigned char *entry = NULL;

	pgraft_read_block(&shared->version, shared->bytes, copy, PGRAFT_AUDIT_TRAIL_BYTES);
	*n = (int) pgraft_get_u32(copy + HEADER_COUNT);
	entries = palloc0(sizeof(PgraftAuditEntry) * (size_t) *n);
	for (int i = 0; i < *n; i++)
	{
		entry = next_entry(copy, entry);
		entries[i].number = pgraft_get_u64(copy + HEADER_LAST) - (uint64) (*n - 1 - i);
		entries[i].epoch = pgraft_get_u64(entry + ENTRY_EPOCH);
		entries[i].began_epoch = pgraft_get_u64(entry + ENTRY_BEGAN);
		(void) decode_entry(entry, &entries[i].record);
	}
	return entries;
}
