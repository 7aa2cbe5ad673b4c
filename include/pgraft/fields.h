/*-------------------------------------------------------------------------
 *
 * fields.h
 *	  Writes and reads the fields of what members exchange in HA mode: the cluster
 *	  document, its commands, and health messages.
 *
 * Integers are little-endian.  A text is its length in 2 bytes and the bytes, of which none is
 * zero.  Each put function returns the position behind the field.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_FIELDS_H
#define PGRAFT_FIELDS_H

#include "pgraft/bytes.h"

/* Reads until something is wrong; from then on every value is 0. */
typedef struct Reader
{
	const unsigned char *data;
	size_t		left;
	bool		good;
} Reader;

static inline Reader
begin_reading(const unsigned char *data, size_t length)
{
	Reader		reader;

	reader.data = data;
	reader.left = length;
	reader.good = true;
	return reader;
}

static inline unsigned char *
put_u8(unsigned char *out, unsigned int value)
{
	*out = (unsigned char) value;
	return out + 1;
}

static inline unsigned char *
put_u32(unsigned char *out, uint32 value)
{
	pgraft_put_u32(out, value);
	return out + 4;
}

static inline unsigned char *
put_u64(unsigned char *out, uint64 value)
{
	pgraft_put_u64(out, value);
	return out + 8;
}

static inline unsigned char *
put_text(unsigned char *out, const char *text)
{
	size_t		length = strlen(text);

	out = put_u8(out, (unsigned int) (length & 0xFF));
	out = put_u8(out, (unsigned int) (length >> 8));
	memcpy(out, text, length);
	return out + length;
}

static inline unsigned int
take_u8(Reader *reader, unsigned int limit)
{
	unsigned int value;

	if (!reader->good || reader->left < 1 || reader->data[0] > limit)
	{
		reader->good = false;
		return 0;
	}
	value = reader->data[0];
	reader->data++;
	reader->left--;
	return value;
}

static inline uint32
take_u32(Reader *reader)
{
	uint32		value;

	if (!reader->good || reader->left < 4)
	{
		reader->good = false;
		return 0;
	}
	value = pgraft_get_u32(reader->data);
	reader->data += 4;
	reader->left -= 4;
	return value;
}

static inline uint64
take_u64(Reader *reader)
{
	uint64		value;

	if (!reader->good || reader->left < 8)
	{
		reader->good = false;
		return 0;
	}
	value = pgraft_get_u64(reader->data);
	reader->data += 8;
	reader->left -= 8;
	return value;
}

static inline void
take_text(Reader *reader, char *text, size_t size)
{
	size_t		length = take_u8(reader, 0xFF);

	length |= (size_t) take_u8(reader, 0xFF) << 8;
	if (!reader->good || length >= size || length > reader->left ||
		memchr(reader->data, '\0', length) != NULL)
	{
		reader->good = false;
		return;
	}
	memcpy(text, reader->data, length);
	text[length] = '\0';
	reader->data += length;
	reader->left -= length;
}

#endif							/* PGRAFT_FIELDS_H */
