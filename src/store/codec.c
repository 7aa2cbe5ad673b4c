/*-------------------------------------------------------------------------
 *
 * codec.c
 *	  Encodes and decodes the commands of the key-value store.
 *
 * The result is the value of a command of kind STORE (src/state/command.c).  It is stored in the log,
 * so the format never changes.  Integers are little-endian.
 *
 *	offset	size
 *	0		1		kind, enum PgraftStoreKind
 *	1		1		length of the role
 *	2		2		number of items
 *	4		4		ttl
 *	8		8		number
 *	16		8		renewal
 *	24				the role, and then the items
 *
 * An item:
 *
 *	0		2		flags
 *	2		2		length of the key
 *	4		4		length of the value
 *	8		4		length of if_value
 *	12		8		if_revision
 *	20		8		lease
 *	28				key, value, if_value
 *
 * A field that its command or item does not use is zero.  Keys and the role have no zero byte.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/store/codec.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/bytes.h"
#include "pgraft/store.h"

#define HEADER_BYTES 24
#define ITEM_BYTES 28
#define ALL_FLAGS (PGRAFT_ITEM_PUT | PGRAFT_ITEM_DELETE | PGRAFT_ITEM_IF_REVISION | PGRAFT_ITEM_IF_VALUE)

/* The fields that a kind of command uses. */
typedef struct Form
{
	const char *name;
	bool		has_number;
	bool		makes_lease;	/* has ttl and role */
	uint32		min_items;
	uint32		max_items;
	uint32		flags;			/* of its item; 0 = any */
} Form;

static unsigned char *put_text(unsigned char *to, PgraftText text);
static bool take_text(PgraftText *rest, size_t length, PgraftText *text);
static bool take_item(PgraftText *rest, PgraftItem *item);
static bool item_is_valid(const PgraftItem *item, const Form *form);

/* in the order of PgraftStoreKind */
static const Form forms[] = {
	{"kv_write", true, false, 0, PGRAFT_WRITE_MAX_ITEMS, 0},
	{"lease", false, true, 0, 1, PGRAFT_ITEM_PUT},
	{"lock", false, true, 1, 1, PGRAFT_ITEM_PUT},
	{"renew", true, false, 0, 0, 0},
	{"release", true, false, 0, 0, 0},
	{"expire", true, false, 0, 0, 0},
	{"kv_delete_prefix", false, false, 1, 1, PGRAFT_ITEM_DELETE},
	{"kv_reset", false, false, 0, 0, 0},
	{"kv_raise", true, false, 0, 0, 0},
	{"recover", true, false, 0, 0, 0}
};

const char *
pgraft_store_kind_name(int kind)
{
	return kind >= 1 && kind <= (int) lengthof(forms) ? forms[kind - 1].name : NULL;
}

size_t
pgraft_store_encoded_size(const PgraftStoreCommand *command)
{
	size_t		size = HEADER_BYTES + (size_t) command->role.length;
	uint32		i;

	for (i = 0; i < command->n_items; i++)
	{
		const PgraftItem *item = &command->items[i];

		size += ITEM_BYTES + (size_t) item->key.length + item->value.length + item->if_value.length;
	}
	return size;
}

void
pgraft_store_encode(const PgraftStoreCommand *command, unsigned char *buffer)
{
	uint32		i;

	pgraft_put_u32(buffer, (uint32) command->kind | command->role.length << 8 | command->n_items << 16);
	pgraft_put_u32(buffer + 4, command->ttl);
	pgraft_put_u64(buffer + 8, command->number);
	pgraft_put_u64(buffer + 16, command->renewal);
	buffer = put_text(buffer + HEADER_BYTES, command->role);
	for (i = 0; i < command->n_items; i++)
	{
		const PgraftItem *item = &command->items[i];

		pgraft_put_u32(buffer, item->flags | item->key.length << 16);
		pgraft_put_u32(buffer + 4, item->value.length);
		pgraft_put_u32(buffer + 8, item->if_value.length);
		pgraft_put_u64(buffer + 12, item->if_revision);
		pgraft_put_u64(buffer + 20, item->lease);
		buffer = put_text(put_text(put_text(buffer + ITEM_BYTES, item->key), item->value), item->if_value);
	}
}

/* Copies the text to `to`, and returns the end of the output. */
static unsigned char *
put_text(unsigned char *to, PgraftText text)
{
	if (text.length > 0)
		memcpy(to, text.data, text.length);
	return to + text.length;
}

bool
pgraft_store_decode(const unsigned char *data, size_t length, PgraftStoreCommand *command, PgraftItem *items)
{
	PgraftText	rest;
	const Form *form;
	uint32		i;

	if (length < HEADER_BYTES || length != (uint32) length || pgraft_store_kind_name(data[0]) == NULL)
		return false;
	rest = pgraft_text((const char *) data + HEADER_BYTES, length - HEADER_BYTES);
	command->kind = data[0];
	command->n_items = pgraft_get_u32(data) >> 16;
	command->ttl = pgraft_get_u32(data + 4);
	command->number = pgraft_get_u64(data + 8);
	command->renewal = pgraft_get_u64(data + 16);
	command->items = items;
	form = &forms[command->kind - 1];
	if (data[1] > PGRAFT_ROLE_MAX || !take_text(&rest, data[1], &command->role) ||
		memchr(command->role.data, '\0', command->role.length) != NULL ||
		form->makes_lease != (command->role.length > 0) ||
		form->makes_lease != (command->ttl > 0) || command->ttl > PGRAFT_LEASE_MAX_TTL ||
		(!form->has_number && command->number != 0) ||
		(command->kind != PGRAFT_STORE_EXPIRE && command->renewal != 0) ||
		command->n_items < form->min_items || command->n_items > form->max_items)
		return false;
	for (i = 0; i < command->n_items; i++)
		if (!take_item(&rest, &items[i]) || !item_is_valid(&items[i], form))
			return false;
	return rest.length == 0;
}

/* Moves the first `length` bytes of *rest to *text.  Returns false if *rest is too short. */
static bool
take_text(PgraftText *rest, size_t length, PgraftText *text)
{
	if (length > rest->length)
		return false;
	*text = pgraft_text(rest->data, length);
	*rest = pgraft_text(rest->data + length, rest->length - length);
	return true;
}

/* Decodes the next item from *rest.  Returns false if it is truncated. */
static bool
take_item(PgraftText *rest, PgraftItem *item)
{
	const unsigned char *data = (const unsigned char *) rest->data;
	PgraftText	header;

	if (!take_text(rest, ITEM_BYTES, &header))
		return false;
	item->flags = pgraft_get_u32(data) & 0xffff;
	item->if_revision = pgraft_get_u64(data + 12);
	item->lease = pgraft_get_u64(data + 20);
	return take_text(rest, pgraft_get_u32(data) >> 16, &item->key) &&
		take_text(rest, pgraft_get_u32(data + 4), &item->value) &&
		take_text(rest, pgraft_get_u32(data + 8), &item->if_value);
}

/*
 * Returns whether the item's key and flags are valid for this kind of command, and unused fields
 * are zero.
 */
static bool
item_is_valid(const PgraftItem *item, const Form *form)
{
	uint32		flags = item->flags;

	if (item->key.length < 1 || item->key.length > PGRAFT_KEY_MAX ||
		memchr(item->key.data, '\0', item->key.length) != NULL)
		return false;
	if (form->flags != 0 && (flags != form->flags || item->lease != 0))
		return false;
	if (flags == 0 || (flags & ~(uint32) ALL_FLAGS) != 0)
		return false;
	if (flags & PGRAFT_ITEM_PUT ? (flags & PGRAFT_ITEM_DELETE) != 0 :
		item->value.length > 0 || item->lease != 0)
		return false;
	return ((flags & PGRAFT_ITEM_IF_REVISION) || item->if_revision == 0) &&
		((flags & PGRAFT_ITEM_IF_VALUE) || item->if_value.length == 0);
}
