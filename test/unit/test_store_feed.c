/*-------------------------------------------------------------------------
 *
 * test_store_feed.c
 *	  The ring of changes, against a list that forgets nothing.
 *
 * The rings have one to five pages, so they wrap often.  Changes are added while readers are open.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "common/pg_prng.h"
#include "pgraft/feed.h"

#include "tap.h"

#define N_CHANGES 8000
#define HEADER_BYTES 16			/* of a change in the ring */
#define MAX_PAGES 5

typedef struct Model
{
	PgraftChange changes[N_CHANGES + 100];
	int			n;
	int			oldest;			/* that the ring must have */
	uint64		bytes;			/* of these */
	uint64		floor;
	uint64		revision;
} Model;

/* What the reads have met */
typedef enum Event
{
	FOUND, LIMITED, OVERWRITTEN, TOO_OLD, OVERSIZE, N_EVENTS
} Event;

static const char *const names[] = {"", "a", "a/", "a/1", "a/2", "b", "b/long-name-of-a-key"};
static char noise[(MAX_PAGES + 1) * PGRAFT_FEED_PAGE];
static pg_prng_state generator;
static PgraftFeed feed;
static Model model;
static int	events[N_EVENTS];

static uint32
draw(uint64 below)
{
	return (uint32) pg_prng_uint64_range(&generator, 0, below - 1);
}

static PgraftText
draw_name(uint32 least)
{
	const char *name = names[least + draw(lengthof(names) - least)];

	return pgraft_text(name, strlen(name));
}

static uint64
bytes_of(const PgraftChange *change)
{
	return HEADER_BYTES + change->key.length + change->value.length;
}

static void
add_change(void)
{
	PgraftChange *change = &model.changes[model.n++];
	uint32		kind = draw(1000);

	*change = (PgraftChange) {model.revision, PGRAFT_CHANGE_PUT, draw_name(1), {NULL, 0}, false};
	change->value.data = noise + draw(1000);
	if (kind == 0)
		change->kind = PGRAFT_CHANGE_GAP;
	else if (kind < 5)
		change->value.length = (uint32) (feed.size - bytes_of(change)) + draw(2);
	else if (kind < 15)
		change->value.length = draw(feed.size);
	else if (kind < 800)
		change->value.length = draw(300);
	else
		change->kind = PGRAFT_CHANGE_DELETE + (int) draw(3);
	pgraft_feed_add(&feed, change);

	events[OVERSIZE] += bytes_of(change) > feed.size;
	model.bytes += bytes_of(change);
	while (model.oldest < model.n && (model.bytes > feed.size || change->kind == PGRAFT_CHANGE_GAP))
	{
		model.floor = model.changes[model.oldest].revision;
		model.bytes -= bytes_of(&model.changes[model.oldest++]);
	}
}

/* Some revisions have no change, as that of a new lease. */
static void
add_revision(void)
{
	model.revision++;
	for (uint32 n = draw(4); n > 0 && model.n < (int) lengthof(model.changes); n--)
		add_change();
}

static bool
is_seen(const PgraftChange *change, PgraftText prefix)
{
	return strncmp(change->key.data, prefix.data, Min(change->key.length, prefix.length)) == 0 &&
		(change->key.length >= prefix.length || change->kind == PGRAFT_CHANGE_DELETE_PREFIX);
}

static bool
is_same(const PgraftFeedReader *reader, const PgraftChange *change, const PgraftChange *wanted)
{
	static char value[sizeof(noise)];

	if (change->revision != wanted->revision || change->kind != wanted->kind ||
		change->key.length != wanted->key.length || change->value.length != wanted->value.length)
		return false;
	pgraft_feed_value(&feed, reader, change, value);
	return pgraft_text_begins_with(change->key, wanted->key) &&
		memcmp(value, wanted->value.data, wanted->value.length) == 0;
}

/* Reads as far as the reader goes.  Returns NULL, or what is wrong. */
static const char *
follow(PgraftFeedReader *reader, PgraftText prefix, uint64 after, uint64 limit)
{
	uint64		until = model.revision;
	uint64		found = 0;
	int			end = model.n;
	int			next = model.oldest;

	while (next < end && model.changes[next].revision <= after)
		next++;
	for (;; next++)
	{
		const PgraftChange *wanted = &model.changes[next];
		PgraftChange change;
		PgraftKey	key;
		PgraftFeedStep step = pgraft_feed_step(&feed, reader, &change, &key);

		if (next == end)
			return step == PGRAFT_FEED_END && reader->position == until ? NULL : "wrong end";
		if (next < model.oldest)
		{
			events[OVERWRITTEN]++;
			return step == PGRAFT_FEED_LOST ? NULL : "an overwritten change is read";
		}
		if (found >= limit && wanted->revision != wanted[-1].revision)
		{
			events[LIMITED]++;
			return step == PGRAFT_FEED_END && reader->position == wanted->revision - 1 ? NULL : "wrong limit";
		}
		if (step != (is_seen(wanted, prefix) ? PGRAFT_FEED_FOUND : PGRAFT_FEED_SKIPPED))
			return "wrong step";
		if (step == PGRAFT_FEED_FOUND && !is_same(reader, &change, wanted))
			return "wrong change";
		found += step == PGRAFT_FEED_FOUND;
		events[FOUND] += step == PGRAFT_FEED_FOUND;
		if (draw(20) == 0)
			add_revision();
	}
}

static const char *
read_somewhere(void)
{
	uint64		least = model.floor - Min(model.floor, 2);
	uint64		after = least + draw(model.revision - least + 3);
	uint64		limit = draw(2) ? 1 + draw(5) : PG_UINT64_MAX;
	PgraftText	prefix = draw_name(0);
	bool		reaches = after >= model.floor && after <= model.revision;
	PgraftFeedReader reader;

	if (pgraft_feed_open(&feed, model.revision, prefix, after, limit, &reader) != reaches)
		return reaches ? "a position in the history is refused" : "a position outside the history is taken";
	events[TOO_OLD] += after < model.floor;
	return reaches ? follow(&reader, prefix, after, limit) : NULL;
}

static void
test_ring(size_t size)
{
	void	   *memory = palloc(pgraft_feed_memory(size));
	const char *wrong = NULL;

	memset(memory, 0xee, pgraft_feed_memory(size));
	memset(&model, 0, sizeof(model));
	pgraft_feed_init(&feed, size, memory);
	while (wrong == NULL && model.n < N_CHANGES)
	{
		wrong = read_somewhere();
		add_revision();
	}
	if (!ok(wrong == NULL, "a ring of %zu bytes gives each change once and in order, or says that it is lost",
			size))
		printf("#   %s at revision %d\n", wrong, (int) model.revision);
	pfree(memory);
}

/* The host has added a change, but has not published its revision. */
static void
test_unfinished_command(void)
{
	void	   *memory = palloc(pgraft_feed_memory(PGRAFT_FEED_PAGE));
	PgraftChange change = {1, PGRAFT_CHANGE_PUT, {"a", 1}, {"", 0}, false};
	PgraftFeedReader reader;
	PgraftKey	key;

	pgraft_feed_init(&feed, PGRAFT_FEED_PAGE, memory);
	for (; change.revision <= 2; change.revision++)
		pgraft_feed_add(&feed, &change);
	ok(pgraft_feed_open(&feed, 1, pgraft_text("", 0), 0, 10, &reader) &&
	   pgraft_feed_step(&feed, &reader, &change, &key) == PGRAFT_FEED_FOUND &&
	   pgraft_feed_step(&feed, &reader, &change, &key) == PGRAFT_FEED_END && reader.position == 1,
	   "a reader stops at the store's revision");
	pfree(memory);
}

int
main(void)
{
	static const char *const what[N_EVENTS] = {"changes that are found", "reads that the limit ends",
	"readers that are overtaken", "positions that are too old", "changes larger than the ring"};

	pg_prng_seed(&generator, 1);
	for (size_t i = 0; i < sizeof(noise); i++)
		noise[i] = (char) draw(256);
	test_ring(PGRAFT_FEED_PAGE);
	test_ring(2 * PGRAFT_FEED_PAGE + 1000);
	test_ring(MAX_PAGES * PGRAFT_FEED_PAGE);
	test_unfinished_command();
	for (int i = 0; i < N_EVENTS; i++)
		ok(events[i] >= 10, "there were %s: %d", what[i], events[i]);
	return tap_done();
}
