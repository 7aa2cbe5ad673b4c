/*-------------------------------------------------------------------------
 *
 * state_image.c
 *	  Saves the replicated state to a snapshot, and loads it from one.  Backends read
 *	  the keys of a snapshot for a dump.
 *
 * Saving happens in steps, so that the event loop is never blocked for longer than one
 * step.  Still the snapshot has the state as it was at one index.  Counters, the
 * cluster document and sessions are small, and are written at the beginning.  The store
 * may be large, so it is written in many turns, while the worker continues to apply
 * commands.  kv_image.c writes an entry before it is changed or its memory is reused,
 * and omits entries that were created later.  For that reason the format does not
 * define the order of the keys.
 *
 * Format (the data of a snapshot file, see src/storage/snapshot.c).  Integers
 * are 64 bits, little-endian, unless they say otherwise.
 *
 *	header		8 bytes "pgraftS1", or "pgraftS2" when there is a document, or
 *				"pgraftS3" when the cluster has a format version (version.h), or
 *				"pgraftS4", which is "pgraftS3" with an audit trail
 *				applied index
 *				revision
 *				number of log commands applied
 *				digest chain over the log commands
 *				number of sessions
 *				number of keys
 *				length of the document, not 0; "pgraftS1": zero; "pgraftS3": this length
 *				(32 bits; 0 = no document) and the format version (32 bits)
 *	trail		the audit trail (audit_trail.c)
 *	document	the cluster document (src/document/codec.c)
 *	session		session, sequence, and of its last command: index, value,
 *				flag; sessions are in the order of their last application
 *	key			key length, value length (32 bits each); revision of creation,
 *				revision of the last change, version; if the key length has its
 *				highest bit set, the lease; the key, the value; in no order
 *	trailer		state hash; 8 bytes "pgraftE1"
 *
 * The storage adds its own checksum.  The state hash proves that the loaded state is
 * equal to the saved state.  A member stops if the format version is greater than its library can
 * read.  Releases that know of no format versions refuse "pgraftS3".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/state_image.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "portability/instr_time.h"
#include "utils/memutils.h"

#include "pgraft/audit.h"
#include "pgraft/bytes.h"
#include "pgraft/ha.h"
#include "pgraft/kv_size.h"
#include "pgraft/kv_store.h"
#include "pgraft/session.h"
#include "pgraft/settings.h"

#include "state_internal.h"

#define MAGIC_BEGIN "pgraftS1"
#define MAGIC_BEGIN_HA "pgraftS2"
#define MAGIC_BEGIN_FORMAT_VERSION "pgraftS3"
#define MAGIC_BEGIN_AUDIT "pgraftS4"
#define MAGIC_END "pgraftE1"
#define MAGIC_BYTES 8
#define HEADER_BYTES 64
#define TRAIL_LENGTH_BYTES 4
#define SESSION_BYTES 40
#define KEY_BYTES 32			/* before the key itself */
#define HAS_LEASE 0x80000000	/* in the key length */
#define TRAILER_BYTES 16

/* Small records are collected up to this before write() gets them. */
#define SAVE_BUFFER_BYTES (64 * 1024)

/* The clock is read after so many keys, or so many bytes. */
#define STEP_KEYS 16
#define STEP_BYTES (64 * 1024)

typedef struct Saver
{
	void		(*write) (void *arg, const void *data, size_t length);
	void	   *arg;
	bool		active;
	uint64		hash;			/* of the state that is saved */
	size_t		step_bytes;		/* since the clock was read */
	size_t		used;
	unsigned char buffer[SAVE_BUFFER_BYTES];
} Saver;

typedef enum LoadPhase
{
	LOAD_HEADER,
	LOAD_TRAIL,
	LOAD_DOCUMENT,
	LOAD_SESSIONS,
	LOAD_KEYS,
	LOAD_TRAILER,
	LOAD_DONE,
	LOAD_FAILED
} LoadPhase;

typedef struct Loader
{
	LoadPhase	phase;
	StateNumbers numbers;
	uint64		document_length;
	uint64		sessions_left;
	uint64		session_index;	/* of the last one; they must rise */
	uint64		keys_left;
	uint64		hash;
	StringInfoData pending;		/* bytes of a record that is not complete */
} Loader;

static void save_bytes(const void *data, size_t length);
static void save_flush(void);
static void save_sessions(void);
static void save_key(const PgraftKvRecord *record);
static size_t load_one(const unsigned char *data, size_t length);
static bool load_header(const unsigned char *data);
static size_t load_trail(const unsigned char *data, size_t length);
static bool load_session(const unsigned char *data);
static size_t fixed_bytes(const unsigned char *data);
static void read_fixed(const unsigned char *data, PgraftKvRecord *record);
static size_t load_key(const unsigned char *data, size_t length);
static void load_next_phase(void);

static const PgraftKvVisitor key_visitor = {save_key, save_bytes};
static Saver saver;
static Loader loader = {.phase = LOAD_FAILED};

/* ----------------------------------------------------------------
 * Saving
 * ----------------------------------------------------------------
 */

void
pgraft_state_save_begin(void (*write) (void *arg, const void *data, size_t length), void *arg)
{
	StateNumbers numbers = pgraft_state_numbers();
	unsigned char header[HEADER_BYTES];
	unsigned char *document = palloc(PGRAFT_HA_DOCUMENT_MAX);
	size_t		document_length = pgraft_ha_state_save(document);
	size_t		trail_length;
	const unsigned char *trail = pgraft_audit_save(&trail_length);

	Assert(!saver.active);
	saver.write = write;
	saver.arg = arg;
	saver.used = 0;
	saver.active = true;
	saver.hash = pgraft_state_hash();

	memset(header, 0, sizeof(header));
	memcpy(header, trail_length > 0 ? MAGIC_BEGIN_AUDIT :
		   numbers.format_version > 0 ? MAGIC_BEGIN_FORMAT_VERSION :
		   document_length > 0 ? MAGIC_BEGIN_HA : MAGIC_BEGIN, MAGIC_BYTES);
	pgraft_put_u64(header + 8, numbers.applied_index);
	pgraft_put_u64(header + 16, numbers.revision);
	pgraft_put_u64(header + 24, numbers.log_count);
	pgraft_put_u64(header + 32, numbers.log_chain);
	pgraft_put_u64(header + 40, pgraft_session_count());
	pgraft_put_u64(header + 48, pgraft_kv_store_keys());
	pgraft_put_u64(header + 56, document_length | (uint64) numbers.format_version << 32);
	save_bytes(header, sizeof(header));
	save_bytes(trail, trail_length);
	save_bytes(document, document_length);
	save_sessions();
	pfree(document);
	pgraft_kv_image_begin(&key_visitor);
}

bool
pgraft_state_save_step(int budget_us)
{
	unsigned char trailer[TRAILER_BYTES];
	instr_time	began;
	instr_time	spent;

	Assert(saver.active);
	INSTR_TIME_SET_CURRENT(began);
	do
	{
		int			i;

		saver.step_bytes = 0;
		for (i = 0; i < STEP_KEYS && saver.step_bytes < STEP_BYTES; i++)
		{
			if (pgraft_kv_image_next())
				continue;
			pgraft_put_u64(trailer, saver.hash);
			memcpy(trailer + 8, MAGIC_END, MAGIC_BYTES);
			save_bytes(trailer, sizeof(trailer));
			save_flush();
			saver.active = false;
			return true;
		}
		INSTR_TIME_SET_CURRENT(spent);
		INSTR_TIME_SUBTRACT(spent, began);
	} while ((uint64) INSTR_TIME_GET_MICROSEC(spent) < (uint64) budget_us);
	return false;
}

void
pgraft_state_save_cancel(void)
{
	if (saver.active)
		pgraft_kv_image_end();
	saver.active = false;
}

void
pgraft_state_reset(void)
{
	pgraft_state_save_cancel();
	pgraft_state_clear();
}

static void
save_sessions(void)
{
	const PgraftSession *session;
	uint64		cursor = 0;

	while ((session = pgraft_session_next(&cursor)) != NULL)
	{
		unsigned char record[SESSION_BYTES];

		pgraft_put_u64(record, session->session);
		pgraft_put_u64(record + 8, session->sequence);
		pgraft_put_u64(record + 16, session->result.index);
		pgraft_put_u64(record + 24, session->result.value);
		pgraft_put_u64(record + 32, (uint64) session->result.flag);
		save_bytes(record, sizeof(record));
	}
}

static void
save_key(const PgraftKvRecord *record)
{
	unsigned char bytes[KEY_BYTES + PGRAFT_KV_LEASE_BYTES];

	pgraft_put_u32(bytes, record->key_length | (record->lease != 0 ? HAS_LEASE : 0));
	pgraft_put_u32(bytes + 4, record->value_length);
	pgraft_put_u64(bytes + 8, record->create_revision);
	pgraft_put_u64(bytes + 16, record->mod_revision);
	pgraft_put_u64(bytes + 24, record->version);
	pgraft_put_u64(bytes + KEY_BYTES, record->lease);
	save_bytes(bytes, record->lease != 0 ? sizeof(bytes) : KEY_BYTES);
}

static void
save_bytes(const void *data, size_t length)
{
	saver.step_bytes += length;
	if (length > SAVE_BUFFER_BYTES - saver.used)
		save_flush();
	if (length > SAVE_BUFFER_BYTES)
	{
		saver.write(saver.arg, data, length);
		return;
	}
	if (length > 0)
		memcpy(saver.buffer + saver.used, data, length);
	saver.used += length;
}

static void
save_flush(void)
{
	if (saver.used > 0)
		saver.write(saver.arg, saver.buffer, saver.used);
	saver.used = 0;
}

/* ----------------------------------------------------------------
 * Loading
 *
 * The state is emptied first and filled record by record.  A snapshot that
 * turns out wrong leaves half a state behind: the worker must not continue then.
 * ----------------------------------------------------------------
 */

void
pgraft_state_load_begin(void)
{
	MemoryContext old_context;

	pgraft_state_reset();
	if (loader.pending.data == NULL)
	{
		old_context = MemoryContextSwitchTo(TopMemoryContext);
		initStringInfo(&loader.pending);
		MemoryContextSwitchTo(old_context);
	}
	resetStringInfo(&loader.pending);
	loader.phase = LOAD_HEADER;
}

bool
pgraft_state_load_piece(const unsigned char *data, size_t length)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		size_t		position = 0;
		size_t		used;

		appendBinaryStringInfo(&loader.pending, (const char *) data, (int) length);
		pgraft_kv_store_lock();
		while (loader.phase != LOAD_DONE && loader.phase != LOAD_FAILED &&
			   (used = load_one((unsigned char *) loader.pending.data + position,
								(size_t) loader.pending.len - position)) > 0)
			position += used;
		pgraft_kv_store_unlock();

		loader.pending.len -= (int) position;
		memmove(loader.pending.data, loader.pending.data + position,
				(size_t) loader.pending.len);
		if (loader.phase == LOAD_DONE && loader.pending.len > 0)
			loader.phase = LOAD_FAILED;
	}
	PG_CATCH();
	{
		pgraft_state_report_caught(context);
		loader.phase = LOAD_FAILED;
	}
	PG_END_TRY();

	return loader.phase != LOAD_FAILED;
}

bool
pgraft_state_load_finish(uint64 index)
{
	bool		whole = (loader.phase == LOAD_DONE);

	if (loader.pending.data != NULL)
	{
		pfree(loader.pending.data);
		memset(&loader.pending, 0, sizeof(loader.pending));
	}
	loader.phase = LOAD_FAILED;

	return whole && loader.numbers.applied_index == index &&
		pgraft_state_adopt(&loader.numbers, loader.hash);
}

/*
 * Takes one record off the front; returns its length, or 0 when it is not
 * complete yet or wrong (then the phase says so).
 */
static size_t
load_one(const unsigned char *data, size_t length)
{
	bool		good = true;
	size_t		used = 0;

	switch (loader.phase)
	{
		case LOAD_HEADER:
			if (length < HEADER_BYTES)
				return 0;
			good = load_header(data);
			used = HEADER_BYTES;
			break;
		case LOAD_TRAIL:
			return load_trail(data, length);
		case LOAD_DOCUMENT:
			if (length < loader.document_length)
				return 0;
			good = pgraft_ha_state_load(data, (size_t) loader.document_length);
			used = (size_t) loader.document_length;
			loader.phase = LOAD_SESSIONS;
			load_next_phase();
			break;
		case LOAD_SESSIONS:
			if (length < SESSION_BYTES)
				return 0;
			good = load_session(data);
			used = SESSION_BYTES;
			break;
		case LOAD_KEYS:
			return load_key(data, length);
		case LOAD_TRAILER:
			if (length < TRAILER_BYTES)
				return 0;
			loader.hash = pgraft_get_u64(data);
			good = (memcmp(data + 8, MAGIC_END, MAGIC_BYTES) == 0);
			used = TRAILER_BYTES;
			loader.phase = LOAD_DONE;
			break;
		case LOAD_DONE:
		case LOAD_FAILED:
			return 0;
	}

	if (!good)
	{
		loader.phase = LOAD_FAILED;
		return 0;
	}
	return used;
}

static bool
load_header(const unsigned char *data)
{
	bool		has_trail = memcmp(data, MAGIC_BEGIN_AUDIT, MAGIC_BYTES) == 0;
	bool		has_format_version = has_trail || memcmp(data, MAGIC_BEGIN_FORMAT_VERSION, MAGIC_BYTES) == 0;
	bool		has_document = memcmp(data, MAGIC_BEGIN_HA, MAGIC_BYTES) == 0;

	if (!has_format_version && !has_document && memcmp(data, MAGIC_BEGIN, MAGIC_BYTES) != 0)
		return false;
	loader.document_length = pgraft_get_u64(data + 56);
	loader.numbers.format_version = 0;
	if (has_format_version)
	{
		uint64		format_version = loader.document_length >> 32;

		if (format_version > (uint64) pgraft_readable_format_version)
		{
			pgraft_state_record_newer();
			return false;
		}
		loader.numbers.format_version = (int) format_version;
		loader.document_length &= PG_UINT32_MAX;
	}
	else if (has_document != (loader.document_length > 0))
		return false;
	if (loader.document_length > PGRAFT_HA_DOCUMENT_MAX)
		return false;
	loader.numbers.applied_index = pgraft_get_u64(data + 8);
	loader.numbers.revision = pgraft_get_u64(data + 16);
	loader.numbers.log_count = pgraft_get_u64(data + 24);
	loader.numbers.log_chain = pgraft_get_u64(data + 32);
	loader.sessions_left = pgraft_get_u64(data + 40);
	loader.session_index = 0;
	loader.keys_left = pgraft_get_u64(data + 48);
	if (loader.sessions_left > PGRAFT_MAX_SESSIONS)
		return false;
	loader.phase = has_trail ? LOAD_TRAIL : LOAD_DOCUMENT;
	load_next_phase();
	return true;
}

/* Takes the audit trail off the front, and returns like load_one(). */
static size_t
load_trail(const unsigned char *data, size_t length)
{
	if (length < TRAIL_LENGTH_BYTES || length < Min(pgraft_get_u32(data), PGRAFT_AUDIT_TRAIL_BYTES))
		return 0;
	if (pgraft_get_u32(data) > PGRAFT_AUDIT_TRAIL_BYTES || !pgraft_audit_load(data, pgraft_get_u32(data)))
	{
		loader.phase = LOAD_FAILED;
		return 0;
	}
	loader.phase = LOAD_DOCUMENT;
	load_next_phase();
	return pgraft_get_u32(data);
}

static bool
load_session(const unsigned char *data)
{
	PgraftApplyResult result;
	uint64		session = pgraft_get_u64(data);
	uint64		flag = pgraft_get_u64(data + 32);

	memset(&result, 0, sizeof(result));
	result.index = pgraft_get_u64(data + 16);
	result.value = pgraft_get_u64(data + 24);
	result.flag = (int) flag;
	if (session == 0 || flag > PGRAFT_STORE_LEASE_FULL || result.index <= loader.session_index)
		return false;
	loader.session_index = result.index;
	pgraft_session_record(session, pgraft_get_u64(data + 8), &result);
	loader.sessions_left--;
	load_next_phase();
	return true;
}

/* Of a key's record, before the key itself.  Its first KEY_BYTES determine the size. */
static size_t
fixed_bytes(const unsigned char *data)
{
	return KEY_BYTES + (pgraft_get_u32(data) & HAS_LEASE ? PGRAFT_KV_LEASE_BYTES : 0);
}

static void
read_fixed(const unsigned char *data, PgraftKvRecord *record)
{
	record->key_length = pgraft_get_u32(data) & ~HAS_LEASE;
	record->value_length = pgraft_get_u32(data + 4);
	record->create_revision = pgraft_get_u64(data + 8);
	record->mod_revision = pgraft_get_u64(data + 16);
	record->version = pgraft_get_u64(data + 24);
	record->lease = fixed_bytes(data) > KEY_BYTES ? pgraft_get_u64(data + KEY_BYTES) : 0;
}

static size_t
load_key(const unsigned char *data, size_t length)
{
	PgraftKvRecord record;
	size_t		whole;

	if (length < KEY_BYTES || length < fixed_bytes(data))
		return 0;
	read_fixed(data, &record);
	if (record.key_length < 1 || record.key_length > PGRAFT_STORED_KEY_MAX ||
		record.value_length >= MaxAllocSize / 2)
	{
		loader.phase = LOAD_FAILED;
		return 0;
	}
	whole = fixed_bytes(data) + record.key_length + record.value_length;
	if (length < whole)
		return 0;

	record.key = (const char *) data + fixed_bytes(data);
	record.value = record.key + record.key_length;
	if (record.key_length > PGRAFT_KEY_MAX && record.key[0] != PGRAFT_OWN_KEYS[0])
	{
		loader.phase = LOAD_FAILED;
		return 0;
	}
	pgraft_kv_store_set(&record);
	loader.keys_left--;
	load_next_phase();
	return whole;
}

/* Skips the parts of which nothing is left. */
static void
load_next_phase(void)
{
	if (loader.phase == LOAD_DOCUMENT && loader.document_length == 0)
		loader.phase = LOAD_SESSIONS;
	if (loader.phase == LOAD_SESSIONS && loader.sessions_left == 0)
		loader.phase = LOAD_KEYS;
	if (loader.phase == LOAD_KEYS && loader.keys_left == 0)
		loader.phase = LOAD_TRAILER;
}

/* ----------------------------------------------------------------
 * Reading the keys, in a backend
 *
 * The worker has written or loaded this snapshot, so this library knows its format.
 * ----------------------------------------------------------------
 */

void
pgraft_state_scan_image(void (*read) (void *arg, void *to, size_t length), void *arg,
						const PgraftKvRange *range, PgraftKvReader *reader)
{
	unsigned char header[HEADER_BYTES];
	unsigned char fixed[KEY_BYTES + PGRAFT_KV_LEASE_BYTES];
	StringInfoData bytes;
	size_t		skipped;
	uint64		keys;

	initStringInfo(&bytes);
	read(arg, header, HEADER_BYTES);
	reader->applied_index = pgraft_get_u64(header + 8);
	reader->revision = pgraft_get_u64(header + 16);
	skipped = pgraft_get_u32(header + 56) + pgraft_get_u64(header + 40) * SESSION_BYTES;
	if (memcmp(header, MAGIC_BEGIN_AUDIT, MAGIC_BYTES) == 0)
	{
		read(arg, fixed, TRAIL_LENGTH_BYTES);
		skipped += pgraft_get_u32(fixed) - TRAIL_LENGTH_BYTES;
	}
	enlargeStringInfo(&bytes, (int) skipped);
	read(arg, bytes.data, skipped);
	for (keys = pgraft_get_u64(header + 48); keys > 0; keys--)
	{
		PgraftKvEntry entry;
		char	   *value;

		read(arg, fixed, KEY_BYTES);
		read(arg, fixed + KEY_BYTES, fixed_bytes(fixed) - KEY_BYTES);
		read_fixed(fixed, &entry);
		enlargeStringInfo(&bytes, (int) (entry.key_length + entry.value_length + 1));
		value = bytes.data + entry.key_length + 1;
		read(arg, bytes.data, entry.key_length);
		read(arg, value, entry.value_length);
		bytes.data[entry.key_length] = '\0';
		value[entry.value_length] = '\0';
		entry.key = bytes.data;
		entry.value = value;
		if (entry.key[0] != PGRAFT_OWN_KEYS[0] && !(entry.lease != 0 && range->without_leases) &&
			strncmp(entry.key, range->prefix, range->prefix_length) == 0 &&
			pgraft_prefixes_cover(range->visible, pgraft_text(entry.key, entry.key_length)))
			reader->entry(reader->arg, &entry);
		CHECK_FOR_INTERRUPTS();
	}
	pfree(bytes.data);
}
