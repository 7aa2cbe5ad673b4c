/*-------------------------------------------------------------------------
 *
 * feed.c
 *	  The history of the key-value store; see feed.h.
 *
 * A change is a header, its key and its value, and may wrap around the end of the ring.  A mark for
 * each page lets a reader find its revision by binary search.  The bytes never leave this machine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/store/feed.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/feed.h"

typedef struct Header
{
	uint64		revision;
	uint32		value_length;
	unsigned short key_length;
	unsigned char kind;
	unsigned char is_leased;
} Header;

static uint64 *mark_of(const PgraftFeed *feed, uint64 page);
static void append(PgraftFeed *feed, const void *data, size_t length);
static void copy_out(const PgraftFeed *feed, uint64 offset, void *to, size_t length);
static Header header_at(const PgraftFeed *feed, uint64 offset);
static uint64 length_of(Header header);
static uint64 seek(const PgraftFeed *feed, uint64 after);

/* Reserves one extra mark, because the contents span one more page unless they start at a page boundary. */
size_t
pgraft_feed_memory(size_t size)
{
	return (size / PGRAFT_FEED_PAGE + 1) * sizeof(uint64) + size;
}

void
pgraft_feed_init(PgraftFeed *feed, size_t size, void *memory)
{
	memset(feed, 0, sizeof(*feed));
	feed->size = size - size % PGRAFT_FEED_PAGE;
	feed->marks = memory;
	feed->bytes = (unsigned char *) (feed->marks + size / PGRAFT_FEED_PAGE + 1);
}

/* Returns the mark of a page: the offset of the first change that starts in or after it. */
static uint64 *
mark_of(const PgraftFeed *feed, uint64 page)
{
	return &feed->marks[page % (feed->size / PGRAFT_FEED_PAGE + 1)];
}

/* Copies bytes to the head of the ring and advances it.  The caller has freed enough space. */
static void
append(PgraftFeed *feed, const void *data, size_t length)
{
	size_t		at = (size_t) (feed->head % feed->size);
	size_t		first = Min(length, (size_t) feed->size - at);

	if (length == 0)
		return;
	memcpy(feed->bytes + at, data, first);
	memcpy(feed->bytes, (const char *) data + first, length - first);
	feed->head += length;
}

/* Copies bytes out of the ring, wrapping around its end. */
static void
copy_out(const PgraftFeed *feed, uint64 offset, void *to, size_t length)
{
	size_t		at = (size_t) (offset % feed->size);
	size_t		first = Min(length, (size_t) feed->size - at);

	memcpy(to, feed->bytes + at, first);
	memcpy((char *) to + first, feed->bytes, length - first);
}

/* Returns the header of the change at `offset`. */
static Header
header_at(const PgraftFeed *feed, uint64 offset)
{
	Header		header;

	copy_out(feed, offset, &header, sizeof(header));
	return header;
}

/* Returns the length of a change in the ring, including its header. */
static uint64
length_of(Header header)
{
	return sizeof(Header) + (uint64) header.key_length + header.value_length;
}

void
pgraft_feed_add(PgraftFeed *feed, const PgraftChange *change)
{
	Header		header;

	header.revision = change->revision;
	header.value_length = change->value.length;
	header.key_length = (unsigned short) change->key.length;
	header.kind = (unsigned char) change->kind;
	header.is_leased = (unsigned char) change->is_leased;
	if (change->kind == PGRAFT_CHANGE_GAP || length_of(header) > feed->size)
	{
		feed->tail = feed->head;
		feed->floor = change->revision;
		return;
	}
	while (feed->head + length_of(header) - feed->tail > feed->size)
	{
		Header		oldest = header_at(feed, feed->tail);

		feed->floor = oldest.revision;
		feed->tail += length_of(oldest);
	}
	for (; feed->marked <= feed->head / PGRAFT_FEED_PAGE; feed->marked++)
		*mark_of(feed, feed->marked) = feed->head;
	append(feed, &header, sizeof(header));
	append(feed, change->key.data, change->key.length);
	append(feed, change->value.data, change->value.length);
}

bool
pgraft_change_concerns(const PgraftChange *change, PgraftText prefix)
{
	return pgraft_text_begins_with(change->key, prefix) ||
		(change->kind >= PGRAFT_CHANGE_DELETE_PREFIX && pgraft_text_begins_with(prefix, change->key));
}

/* Returns the offset of the first change after a revision. */
static uint64
seek(const PgraftFeed *feed, uint64 after)
{
	uint64		low = feed->tail / PGRAFT_FEED_PAGE + 1;
	uint64		high = feed->marked;
	uint64		offset = feed->tail;

	while (low < high)
	{
		uint64		middle = low + (high - low) / 2;

		if (header_at(feed, *mark_of(feed, middle)).revision > after)
			high = middle;
		else
		{
			offset = *mark_of(feed, middle);
			low = middle + 1;
		}
	}
	while (offset < feed->head)
	{
		Header		header = header_at(feed, offset);

		if (header.revision > after)
			break;
		offset += length_of(header);
	}
	return offset;
}

bool
pgraft_feed_open(const PgraftFeed *feed, uint64 revision, PgraftText prefix, uint64 after, uint64 limit,
				 PgraftFeedReader *reader)
{
	if (after < feed->floor || after > revision)
		return false;
	reader->prefix = prefix;
	reader->position = after;
	reader->left = limit;
	reader->revision = after;
	reader->until = revision;
	reader->offset = after == revision ? feed->head : seek(feed, after);
	reader->end = feed->head;
	return true;
}

PgraftFeedStep
pgraft_feed_step(const PgraftFeed *feed, PgraftFeedReader *reader, PgraftChange *change, PgraftKey *key)
{
	Header		header;

	if (reader->offset == reader->end)
	{
		reader->position = reader->until;
		return PGRAFT_FEED_END;
	}
	if (reader->offset < feed->tail)
		return PGRAFT_FEED_LOST;
	header = header_at(feed, reader->offset);
	if (header.revision != reader->revision)
	{
		reader->position = header.revision - 1;

		/* a host that failed within a command never publishes that revision */
		if (reader->left == 0 || header.revision > reader->until)
			return PGRAFT_FEED_END;
		reader->revision = header.revision;
	}
	key->length = header.key_length;
	copy_out(feed, reader->offset + sizeof(header), key->data, key->length);
	reader->offset += length_of(header);
	change->revision = header.revision;
	change->kind = header.kind;
	change->is_leased = header.is_leased != 0;
	change->key = pgraft_text(key->data, key->length);
	change->value = pgraft_text(NULL, header.value_length);
	if (!pgraft_change_concerns(change, reader->prefix))
		return PGRAFT_FEED_SKIPPED;
	if (reader->left > 0)
		reader->left--;
	return PGRAFT_FEED_FOUND;
}

void
pgraft_feed_value(const PgraftFeed *feed, const PgraftFeedReader *reader, const PgraftChange *change,
				  char *to)
{
	copy_out(feed, reader->offset - change->value.length, to, change->value.length);
}
