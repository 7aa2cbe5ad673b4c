/*-------------------------------------------------------------------------
 *
 * page_list.c
 *	  Writes and reads lists of pages.  page_list.h has the format.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/page_list.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/page_list.h"

static void put_number(PgraftPageWriter *writer, uint32 value);
static uint32 take_number(Reader *input);

int
pgraft_compare_forks(const PgraftRelationFork *a, const PgraftRelationFork *b)
{
	if (a->database != b->database)
		return a->database < b->database ? -1 : 1;
	if (a->tablespace != b->tablespace)
		return a->tablespace < b->tablespace ? -1 : 1;
	if (a->file_number != b->file_number)
		return a->file_number < b->file_number ? -1 : 1;
	return (a->number > b->number) - (a->number < b->number);
}

void
pgraft_page_list_add(PgraftPageWriter *writer, const PgraftRelationFork *fork, uint32 block)
{
	PgraftPageRun *run = &writer->pending;

	if (block != run->first + run->count || pgraft_compare_forks(fork, &run->fork) != 0)
	{
		(void) pgraft_page_list_flush(writer);
		run->fork = *fork;
		run->first = block;
	}
	run->count++;
}

size_t
pgraft_page_list_flush(PgraftPageWriter *writer)
{
	PgraftPageRun *run = &writer->pending;
	uint32		end = writer->written.first + writer->written.count;

	if (run->count == 0)
		return writer->length;
	if (pgraft_compare_forks(&run->fork, &writer->written.fork) != 0 || run->first < end)
	{
		put_number(writer, 0);
		put_number(writer, run->fork.database);
		put_number(writer, run->fork.tablespace);
		put_number(writer, run->fork.file_number);
		put_number(writer, run->fork.number);
		end = 0;
	}
	put_number(writer, run->count);
	put_number(writer, run->first - end);
	writer->written = *run;
	run->count = 0;
	return writer->length;
}

bool
pgraft_page_list_next(PgraftPageReader *reader, uint32 alignment, PgraftPageRun *run)
{
	Reader	   *input = &reader->input;
	PgraftPageRun *rest = &reader->rest;

	while (input->good && rest->count == 0)
	{
		rest->count = take_number(input);
		if (rest->count > 0)
		{
			uint64		first = (uint64) rest->first + take_number(input);

			input->good = input->good && first + rest->count <= PG_UINT32_MAX;
			rest->first = (uint32) first;
			break;
		}
		rest->fork.database = take_number(input);
		rest->fork.tablespace = take_number(input);
		rest->fork.file_number = take_number(input);
		rest->fork.number = take_number(input);
		rest->first = 0;
	}
	*run = *rest;
	run->count = Min(rest->count, alignment - rest->first % alignment);
	rest->first += run->count;
	rest->count -= run->count;
	return input->good;
}

/* Appends as much of a number as fits. */
static void
put_number(PgraftPageWriter *writer, uint32 value)
{
	do
	{
		if (writer->length < writer->size)
			writer->data[writer->length++] = (unsigned char) (value > 0x7F ? value | 0x80 : value);
		value >>= 7;
	} while (value > 0);
}

/* Reads a number.  The input fails if that is incomplete, or has more than 32 bits. */
static uint32
take_number(Reader *input)
{
	uint32		value = 0;
	uint32		byte = 0x80;

	for (int shift = 0; byte >= 0x80; shift += 7)
	{
		byte = take_u8(input, shift < 28 ? 0xFF : 0x0F);
		value |= (byte & 0x7F) << shift;
	}
	return value;
}
