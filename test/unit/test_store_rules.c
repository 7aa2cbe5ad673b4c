/*-------------------------------------------------------------------------
 *
 * test_store_rules.c
 *	  The rules of the key-value store: writes, leases, locks, and what commands cost.
 *
 * Each step names the answer, the keys afterwards ("key=value/lease") and the changes that it has
 * told.  array_store_apply() also checks its invariants and the cost at each step.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "common/pg_prng.h"
#include "lib/stringinfo.h"
#include "pgraft/kv_size.h"

#include "array_store.h"
#include "tap.h"

#define TEXT(text) {text, sizeof(text) - 1}
#define PUT(k, v) {.flags = PGRAFT_ITEM_PUT, .key = TEXT(k), .value = TEXT(v)}
#define PUT_WITH(k, v, l) {.flags = PGRAFT_ITEM_PUT, .key = TEXT(k), .value = TEXT(v), .lease = (l)}
#define DELETE(k) {.flags = PGRAFT_ITEM_DELETE, .key = TEXT(k)}
#define IF_REVISION(k, r) {.flags = PGRAFT_ITEM_IF_REVISION, .key = TEXT(k), .if_revision = (r)}
#define IF_VALUE(k, v) {.flags = PGRAFT_ITEM_IF_VALUE, .key = TEXT(k), .if_value = TEXT(v)}

#define COMMAND(k, ...) (&(PgraftStoreCommand) {.kind = PGRAFT_STORE_##k, __VA_ARGS__})
#define ITEMS(...) \
	.items = (PgraftItem[]) {__VA_ARGS__}, \
	.n_items = sizeof((PgraftItem[]) {__VA_ARGS__}) / sizeof(PgraftItem)
#define WRITE(...) COMMAND(WRITE, ITEMS(__VA_ARGS__))
#define FENCED(fence, ...) COMMAND(WRITE, .number = (fence), ITEMS(__VA_ARGS__))
#define LEASE() COMMAND(LEASE, .ttl = 100, .role = TEXT("app"))
#define PUT_FOR_A_TIME(k, v) COMMAND(LEASE, .ttl = 100, .role = TEXT("app"), ITEMS(PUT(k, v)))
#define LOCK_AS(r, k, holder, t) COMMAND(LOCK, .ttl = (t), .role = TEXT(r), ITEMS(PUT(k, holder)))
#define LOCK(k, holder) LOCK_AS("app", k, holder, 100)
#define RENEW(lease) COMMAND(RENEW, .number = (lease))
#define RELEASE(lease) COMMAND(RELEASE, .number = (lease))
#define EXPIRE(lease, r) COMMAND(EXPIRE, .number = (lease), .renewal = (r))
#define DELETE_PREFIX(prefix) COMMAND(DELETE_PREFIX, ITEMS(DELETE(prefix)))

static const char *const result_names[] = {"failed", "done", "locked", "no fence", "no lease", "lease full"};
static ArrayStore *array;
static PgraftStoreResult result;

static void
begin(void)
{
	if (array != NULL)
		array_store_free(array);
	array = array_store_new(16);
}

static void
describe_changes(StringInfo text, uint64 after)
{
	static const char *const kinds[] = {NULL, "put", "delete", "expire", "delete_prefix"};
	PgraftFeedReader reader;
	PgraftChange change;
	PgraftKey	key;

	if (!pgraft_feed_open(&array->feed, array->store.revision, pgraft_text("", 0), after, 1000, &reader))
	{
		appendStringInfoString(text, " lost");
		return;
	}
	while (pgraft_feed_step(&array->feed, &reader, &change, &key) == PGRAFT_FEED_FOUND)
		appendStringInfo(text, " %s %.*s@%d", kinds[change.kind], (int) key.length, key.data,
						 (int) change.revision);
}

/* wanted is "answer | keys | changes". */
static void
step(const PgraftStoreCommand *command, const char *wanted, const char *name)
{
	uint64		before = array->store.revision;
	const char *broken = array_store_apply(array, command, &result);
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfo(&text, "%s %d |", result_names[result.status], (int) result.number);
	for (const PgraftKvRecord *entry = array->entries; entry < array->entries + array->n_entries; entry++)
	{
		if (entry->key[0] == PGRAFT_OWN_KEYS[0])
			break;
		appendStringInfo(&text, " %.*s=%.*s", (int) entry->key_length, entry->key,
						 (int) entry->value_length, entry->value);
		if (entry->lease != 0)
			appendStringInfo(&text, "/%d", (int) entry->lease);
	}
	appendStringInfoString(&text, " |");
	describe_changes(&text, before);
	if (!ok(broken == NULL && strcmp(text.data, wanted) == 0, "%s", name))
		printf("#   got \"%s\", wanted \"%s\"; %s\n", text.data, wanted, broken != NULL ? broken : "");
	pfree(text.data);
}

/* Returns the result. */
static int
apply(const PgraftStoreCommand *command)
{
	const char *broken = array_store_apply(array, command, &result);

	if (broken != NULL)
		ok(false, "%s", broken);
	return result.status;
}

static void
test_writes(void)
{
	begin();
	step(WRITE(PUT("b", "1"), PUT("a", "2")), "done 1 | a=2 b=1 | put b@1 put a@1",
		 "several keys change at one revision");
	step(WRITE(PUT("a", "3"), DELETE("b"), DELETE("x")), "done 2 | a=3 | put a@2 delete b@2",
		 "deleting an absent key is no change");
	ok(result.puts == 1 && result.deletes == 1, "puts and deletes are counted");
	ok(array->entries[0].create_revision == 1 && array->entries[0].mod_revision == 2 &&
	   array->entries[0].version == 2, "a put keeps the revision of creation and raises the version");
	step(WRITE(DELETE("x")), "done 2 | a=3 |", "a write that changes nothing has no revision");
	step(WRITE(DELETE("a")), "done 3 | | delete a@3", "a delete alone has a revision");
	step(WRITE(IF_REVISION("x", 0), PUT("a", "")), "done 4 | a= | put a@4", "revision 0 means absent");
	step(WRITE(PUT("c", "1"), IF_REVISION("a", 0)), "failed 1 | a= |", "a failed condition stops all items");
	step(WRITE(IF_REVISION("a", 4), IF_REVISION("x", 4), IF_VALUE("y", "")), "failed 1 | a= |",
		 "the first failed condition is named");
	step(WRITE(IF_VALUE("y", "")), "failed 0 | a= |", "an absent key has no value, not even the empty one");
	step(WRITE(IF_VALUE("a", ""), PUT("b", "12")), "done 5 | a= b=12 | put b@5", "a value is a condition");
	step(WRITE(IF_VALUE("b", "1")), "failed 0 | a= b=12 |", "the whole value must be equal");
	step(WRITE(PUT("b", "3")), "done 6 | a= b=3 | put b@6", "a put replaces the value");
	step(WRITE(IF_REVISION("b", 5)), "failed 0 | a= b=3 |", "the revision is that of the last change");
	step(WRITE(IF_REVISION("b", 6)), "done 6 | a= b=3 |", "conditions alone read the revision");
	step(WRITE(PUT(PGRAFT_OWN_KEYS "settings", "1")), "done 7 | a= b=3 |", "pgraft's own keys are not told");
}

static void
test_leases(void)
{
	PgraftLease lease;

	begin();
	step(LEASE(), "done 1 | |", "a lease has the number of its revision");
	step(WRITE(PUT("c", "0"), PUT_WITH("a", "1", 9)), "no lease 1 | |", "a put needs its lease");
	step(FENCED(9, PUT("a", "1")), "no fence 0 | |", "a write needs its fence");
	step(FENCED(1, PUT_WITH("a", "1", 1), PUT_WITH("b", "2", 1), PUT_WITH("c", "3", 1)),
		 "done 2 | a=1/1 b=2/1 c=3/1 | put a@2 put b@2 put c@2", "keys join a lease");
	step(WRITE(PUT("c", "4")), "done 3 | a=1/1 b=2/1 c=4 | put c@3", "a put without the lease leaves it");
	is_u64(array->n_entries, 3 + 2 + 1, "the lease has forgotten that key");
	step(RENEW(1), "done 3 | a=1/1 b=2/1 c=4 |", "a renewal has no revision");
	ok(pgraft_store_find_lease(&array->store, 1, &lease) && lease.renewal == 2 && lease.ttl == 100 &&
	   lease.use == PGRAFT_LEASE_PLAIN && strcmp(lease.role, "app") == 0, "the lease has its fields");
	step(EXPIRE(1, 1), "failed 0 | a=1/1 b=2/1 c=4 |", "a newer renewal makes an expiry void");
	step(EXPIRE(1, 2), "done 4 | c=4 | expire a@4 expire b@4", "the keys expire at one revision");
	step(RENEW(1), "failed 0 | c=4 |", "a lease that has ended is not renewed");
	step(RELEASE(1), "failed 0 | c=4 |", "a lease that has ended is not released");
	step(FENCED(1, PUT("a", "1")), "no fence 0 | c=4 |", "a lease that has ended is no fence");

	step(LEASE(), "done 5 | c=4 |", "the next lease has a greater number");
	(void) apply(WRITE(PUT_WITH("a", "1", 5)));
	step(WRITE(DELETE("a")), "done 7 | c=4 | delete a@7", "a key of a lease is deleted");
	is_u64(array->n_entries, 1 + 1, "a plain lease outlives its last key");
	(void) apply(WRITE(PUT_WITH("a", "1", 5), PUT_WITH("b", "1", 5)));
	step(DELETE_PREFIX("a"), "done 9 | b=1/5 c=4 | delete_prefix a@9", "a prefix is one change");
	(void) apply(WRITE(PUT("a", "2")));
	step(RELEASE(5), "done 11 | a=2 c=4 | delete b@11", "a lease does not take a key that was made again");
	is_u64(array->n_entries, 2, "nothing is left of a lease");
}

static void
test_puts_with_ttl(void)
{
	begin();
	step(PUT_FOR_A_TIME("a", "1"), "done 1 | a=1/1 | put a@1", "a put with a ttl makes a lease");
	step(PUT_FOR_A_TIME("a", "2"), "done 2 | a=2/2 | put a@2", "the next one makes another");
	is_u64(apply(RELEASE(1)), PGRAFT_STORE_FAILED, "the former lease has ended with its key");
	step(WRITE(PUT("a", "3"), PUT_WITH("b", "1", 2)), "done 3 | a=3 b=1/2 | put a@3 put b@3",
		 "the lease stays for a later item");
	step(WRITE(DELETE("b")), "done 4 | a=3 | delete b@4", "its last key is deleted");
	is_u64(array->n_entries, 1, "the lease has ended with its last key");
	(void) apply(PUT_FOR_A_TIME("b", "1"));
	step(RENEW(5), "done 5 | a=3 b=1/5 |", "the lease of a key is renewed");
	(void) apply(DELETE_PREFIX("b"));
	step(RENEW(5), "failed 0 | a=3 |", "it is not renewed after its key went with a prefix");
	is_u64(array->n_entries, 1, "that lease has ended");
}

static void
test_locks(void)
{
	PgraftLease lease;

	begin();
	step(LOCK ("l", "me"), "done 1 | l=me/1 | put l@1", "a lock is a key with a lease");
	step(LOCK ("l", "you"), "failed 0 | l=me/1 |", "another holder is refused");
	step(LOCK_AS("ppa", "l", "me", 100), "failed 0 | l=me/1 |", "another role is another holder");
	step(LOCK_AS("ap", "l", "me", 100), "failed 0 | l=me/1 |", "so is a role with a shorter name");
	step(LEASE(), "done 2 | l=me/1 |", "a lease beside the lock");
	step(LOCK_AS("app", "l", "me", 700), "done 1 | l=me/1 |", "the holder gets the same number");
	ok(pgraft_store_find_lease(&array->store, 1, &lease) && lease.renewal == 2 && lease.ttl == 700,
	   "asking again renews the lock, with the new ttl");
	ok(apply(LOCK ("l", "me")) == PGRAFT_STORE_DONE && pgraft_store_find_lease(&array->store, 1, &lease) &&
	   lease.ttl == 700, "asking again never shortens the ttl");
	step(WRITE(PUT("a", "1"), PUT("l", "x")), "locked 1 | l=me/1 |", "a put does not change a lock");
	step(FENCED(2, DELETE("l")), "locked 0 | l=me/1 |", "another fence does not change a lock");
	step(FENCED(1, PUT_WITH("l", "x", 2)), "locked 0 | l=me/1 |", "a lock takes no other lease");
	step(PUT_FOR_A_TIME("l", "x"), "locked 0 | l=me/1 |", "a put with a ttl does not change a lock");
	step(DELETE_PREFIX("l"), "locked 0 | l=me/1 |", "a prefix with a lock is not deleted");
	step(WRITE(IF_VALUE("l", "me"), PUT_WITH("a", "1", 1)), "done 3 | a=1/1 l=me/1 | put a@3",
		 "a lock can be a condition");
	step(LOCK ("a", "1"), "failed 0 | a=1/1 l=me/1 |", "a key that is no lock is taken, too");
	step(FENCED(1, PUT("l", "x")), "done 4 | a=1/1 l=x/1 | put l@4", "a fenced put keeps the lock's lease");
	step(FENCED(1, DELETE("l")), "done 5 | | delete l@5 delete a@5", "deleting a lock ends its lease");
	step(LOCK ("l", "you"), "done 6 | l=you/6 | put l@6", "the next holder has a greater number");
	step(FENCED(1, PUT("a", "1")), "no fence 0 | l=you/6 |", "the former holder is fenced off");
	step(EXPIRE(6, 1), "done 7 | | expire l@7", "a lock expires");
	step(WRITE(PUT_WITH("l", "1", 2)), "done 8 | l=1/2 | put l@8", "its key is an ordinary one again");
}

static void
test_whole_store(void)
{
	begin();
	(void) apply(WRITE(PUT("\001", "1"), PUT("\376", "1"), PUT(PGRAFT_OWN_KEYS "settings", "1")));
	(void) apply(LOCK ("l", "me"));
	step(COMMAND(RESET, .number = 0), "done 3 | | delete_prefix @3", "a reset deletes keys and locks");
	ok(array->n_entries == 1 && result.deletes == 3, "the settings stay");
	step(COMMAND(RESET, .number = 0), "done 3 | |", "resetting an empty store is no change");
	step(DELETE_PREFIX("a"), "done 3 | |", "deleting an empty prefix is no change");
	step(COMMAND(RAISE, .number = 2), "done 3 | |", "the revision never falls");
	step(COMMAND(RAISE, .number = 255), "done 255 | | lost", "skipped revisions end the history");
}

static void
test_recovery(void)
{
	begin();
	(void) apply(LEASE());
	(void) apply(LOCK ("l", "me"));
	step(COMMAND(RECOVER, .number = 50), "done 50 | l=me/2 | lost", "a recovery ends no lease");
	step(RENEW(1), "failed 0 | l=me/2 |", "an outdated lease is not renewed");
	step(LOCK ("l", "me"), "failed 0 | l=me/2 |", "its holder does not get an outdated lock again");
	step(LOCK ("l", "you"), "failed 0 | l=me/2 |", "another holder must wait for its end");
	step(FENCED(2, PUT("a", "1")), "no fence 0 | l=me/2 |", "an outdated lease is no fence");
	step(WRITE(PUT_WITH("a", "1", 1)), "no lease 0 | l=me/2 |", "an outdated lease gets no key");
	step(EXPIRE(2, 1), "failed 0 | l=me/2 |", "its time has begun again");
	step(EXPIRE(2, 2), "done 51 | | expire l@51", "an outdated lock runs out");
	step(RELEASE(1), "done 52 | |", "an outdated lease can be released");
	step(LOCK ("l", "you"), "done 53 | l=you/53 | put l@53", "the next number is beyond the skipped ones");
}

/* A snapshot must bring back the timer of each lease. */
static void
test_next_lease(void)
{
	PgraftLease lease = {0};
	uint64		wanted = 254;

	begin();
	(void) apply(COMMAND(RAISE, .number = 253));
	for (int i = 0; i < 4; i++)
		(void) apply(LEASE());
	while (pgraft_store_next_lease(&array->store, lease.number, &lease) && lease.number == wanted)
		wanted++;
	is_u64(wanted, 258, "leases come in the order of their numbers");
}

static void
test_full_lease(void)
{
	static PgraftItem items[PGRAFT_LEASE_MAX_KEYS];
	static char keys[PGRAFT_LEASE_MAX_KEYS][8];

	begin();
	(void) apply(LEASE());
	for (int i = 0; i < PGRAFT_LEASE_MAX_KEYS; i++)
	{
		items[i] = (PgraftItem) PUT_WITH("", "", 1);
		items[i].key = pgraft_text(keys[i], (size_t) snprintf(keys[i], sizeof(keys[i]), "k%03d", i));
	}
	(void) apply(COMMAND(WRITE, .items = items, .n_items = PGRAFT_LEASE_MAX_KEYS - 1));
	ok(apply(WRITE(PUT("a", ""), PUT_WITH("b", "", 1), PUT_WITH("c", "", 1))) == PGRAFT_STORE_LEASE_FULL &&
	   result.number == 1, "the keys of one write count together against a lease");
	is_u64(apply(WRITE(PUT_WITH("b", "", 1))), PGRAFT_STORE_DONE, "the last key fits");
	is_u64(apply(WRITE(PUT_WITH("b", "2", 1))), PGRAFT_STORE_DONE, "a key of a full lease can change");
	(void) apply(DELETE_PREFIX("k00"));
	is_u64(apply(WRITE(PUT_WITH("c", "", 1))), PGRAFT_STORE_DONE, "a deleted prefix makes room in a lease");
	ok(apply(RELEASE(1)) == PGRAFT_STORE_DONE && result.deletes == PGRAFT_LEASE_MAX_KEYS - 9 &&
	   array->n_entries == 0, "a large lease ends with all its keys");
}

/* Applies the command, and checks that its growth and what it frees were counted exactly. */
static void
check_balance(const PgraftStoreCommand *command, const char *name)
{
	uint64		wanted = array_store_used(array) + pgraft_store_growth(&array->store, command) -
		pgraft_store_freed(&array->store, command);

	(void) apply(command);
	is_u64(result.status == PGRAFT_STORE_DONE ? array_store_used(array) : 0, wanted, name);
}

static void
test_costs(void)
{
	begin();
	(void) apply(LOCK ("l", "me"));
	is_u64(array_store_used(array), pgraft_store_whole(LOCK ("l", "me")), "a lock takes just its whole");
	is_u64(pgraft_store_growth(&array->store, LOCK ("l", "me")), 0,
		   "the holder of a lock can renew it in a full store");
	is_u64(pgraft_store_whole(RENEW(1)) + pgraft_store_whole(RELEASE(1)) + pgraft_store_whole(EXPIRE(1, 1)) +
		   pgraft_store_whole(WRITE(DELETE("a"), IF_VALUE("l", "me"))), 0,
		   "renewing, releasing, deleting and conditions take nothing");
	(void) apply(WRITE(PUT("a", "1"), PUT_WITH("b", "1", 1)));
	is_u64(pgraft_store_growth(&array->store, WRITE(PUT("a", "2"), PUT_WITH("b", "2", 1))), 0,
		   "keys that do not grow take nothing");
	is_u64(pgraft_store_growth(&array->store, WRITE(PUT("c", "2"))), PGRAFT_KV_BLOCK_BYTES,
		   "a small new key takes one block");
	check_balance(WRITE(PUT("c", "1"), DELETE("a")), "a deleted key frees its entry");
	check_balance(WRITE(PUT_WITH("b", "3", 1)), "a key that keeps its lease frees nothing");
	check_balance(WRITE(PUT("b", "4")), "a key that leaves its lease frees the tie");
	check_balance(FENCED(1, PUT("d", "forty-seven bytes fill the first block of a key")), "a fence takes nothing");
	check_balance(FENCED(1, PUT("l", "forty-seven bytes fill the first block of a key")), "a lock keeps its lease");
	check_balance(FENCED(1, PUT("l", "")), "a shorter value frees its blocks");
	check_balance(FENCED(1, DELETE("l")), "a deleted lock frees its lease");
	(void) apply(PUT_FOR_A_TIME("t", "1"));
	check_balance(PUT_FOR_A_TIME("t", "2"), "a put with a ttl frees the key's former lease");
	check_balance(WRITE(DELETE("t"), PUT_WITH("u", "", array->store.revision)), "a lease that gets another key stays");
	(void) apply(WRITE(PUT_WITH("v", "", array->store.revision - 1)));
	check_balance(WRITE(DELETE("u")), "a lease that has another key stays");
}

static pg_prng_state generator;

static uint32
draw(uint32 below)
{
	return (uint32) pg_prng_uint64_range(&generator, 0, below - 1);
}

/* Mostly one that lives */
static uint64
draw_lease(void)
{
	PgraftLease lease;
	uint64		revision = array->store.revision;

	return pgraft_store_next_lease(&array->store, revision - Min(revision, draw(30)), &lease) ?
		lease.number : 1;
}

/* The lengths lie around the ends of blocks. */
static void
draw_command(PgraftStoreCommand *command, PgraftItem *items)
{
	static const uint32 key_lengths[] = {1, 2, 38, 39, 46, 47, 170};
	static char text[300];
	static const int kinds[] = {PGRAFT_STORE_WRITE, PGRAFT_STORE_WRITE, PGRAFT_STORE_WRITE,
		PGRAFT_STORE_LEASE, PGRAFT_STORE_LOCK, PGRAFT_STORE_RENEW, PGRAFT_STORE_RELEASE,
	PGRAFT_STORE_RELEASE, PGRAFT_STORE_DELETE_PREFIX};
	int			kind = kinds[draw(lengthof(kinds))];
	bool		writes = kind == PGRAFT_STORE_WRITE;
	uint32		first = draw(lengthof(key_lengths));

	memset(text, 'k', sizeof(text));
	*command = (PgraftStoreCommand) {.kind = kind, .items = items, .n_items = writes ? 1 + draw(3) : 1};
	if (kind == PGRAFT_STORE_LEASE || kind == PGRAFT_STORE_LOCK)
	{
		command->ttl = 100;
		command->role = pgraft_text(text, 32 + draw(3));
	}
	else if (kind != PGRAFT_STORE_DELETE_PREFIX && (!writes || draw(2) == 0))
		command->number = draw_lease();
	if (kind == PGRAFT_STORE_RENEW || kind == PGRAFT_STORE_RELEASE || (kind == PGRAFT_STORE_LEASE && draw(2)))
		command->n_items = 0;
	for (uint32 i = 0; i < command->n_items; i++)
	{
		items[i] = (PgraftItem) DELETE("");
		items[i].key = pgraft_text(text, key_lengths[(first + i) % lengthof(key_lengths)]);
		if (kind == PGRAFT_STORE_DELETE_PREFIX || (writes && draw(4) == 0))
			continue;
		items[i].flags = PGRAFT_ITEM_PUT;
		items[i].value = pgraft_text(text, draw(2) ? draw(12) : draw(sizeof(text)));
		items[i].lease = writes && draw(2) ? draw_lease() : 0;
	}
}

static void
test_random_commands(void)
{
	const char *broken = NULL;
	int			seen[PGRAFT_STORE_LEASE_FULL + 1] = {0};

	for (int i = 0; i < 30000 && broken == NULL; i++)
	{
		PgraftStoreCommand command;
		PgraftItem	items[3];

		if (i % 100 == 0)
			begin();
		draw_command(&command, items);
		broken = array_store_apply(array, &command, &result);
		seen[result.status]++;
	}
	if (!ok(broken == NULL, "random commands keep the invariants, and take no more than they say"))
		printf("#   %s\n", broken);
	for (int status = 0; status < PGRAFT_STORE_LEASE_FULL; status++)
		ok(seen[status] > 50, "random commands often end with \"%s\"", result_names[status]);
}

int
main(void)
{
	pg_prng_seed(&generator, 1);
	test_writes();
	test_leases();
	test_puts_with_ttl();
	test_locks();
	test_whole_store();
	test_recovery();
	test_next_lease();
	test_full_lease();
	test_costs();
	test_random_commands();
	array_store_free(array);
	return tap_done();
}
