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

/*
 * Returns a reader for the buffer.  After a read fails, its field `good` is false and all later reads
 * fail.
 */
static inline Reader
begin_reading(const unsigned char *data, size_t length)
{
	Reader		reader;

	reader.data = data;
	reader.left = length;
	reader.good = true;
	return reader;
}

/* Writes one byte.  Returns the position after it. */
static inline unsigned char *
put_u8(unsigned char *out, unsigned int value)
{
	*out = (unsigned char) value;
	return out + 1;
}

/* Writes a little-endian 32-bit integer.  Returns the position after it. */
static inline unsigned char *
put_u32(unsigned char *out, uint32 value)
{
	pgraft_put_u32(out, value);
	return out + 4;
}

/* Writes a little-endian 64-bit integer.  Returns the position after it. */
static inline unsigned char *
put_u64(unsigned char *out, uint64 value)
{
	pgraft_put_u64(out, value);
	return out + 8;
}

/* Writes a string with a 16-bit length before it.  Returns the position after it. */
static inline unsigned char *
put_text(unsigned char *out, const char *text)
{
	size_t		length = strlen(text);

	out = put_u8(out, (unsigned int) (length & 0xFF));
	out = put_u8(out, (unsigned int) (length >> 8));
	memcpy(out, text, length);
	return out + length;
}

/* Reads one byte.  Fails and returns 0 if the input has ended or the byte exceeds `limit`. */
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

/* Reads a 32-bit integer.  Fails and returns 0 if the input is too short. */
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

/* Reads a 64-bit integer.  Fails and returns 0 if the input is too short. */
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

/* Reads a string into `size` bytes.  Fails if it is truncated, is too long or contains a NUL. */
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
