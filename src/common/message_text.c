/*-------------------------------------------------------------------------
 *
 * message_text.c
 *	  Checks, loads and prints the slots with a server's recent messages.
 *
 * This file is compiled for both sides, because pgraftctl reads the file of a server that is down.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/message_text.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/messages.h"

#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "lib/stringinfo.h"

#include "pgraft/member_files.h"

#define ALL_BYTES (PGRAFT_MESSAGE_SLOTS * sizeof(PgraftMessage))

static int	compare_numbers(const void *a, const void *b);

pg_crc32c
pgraft_message_checksum(const PgraftMessage *message)
{
	pg_crc32c	checksum;

	INIT_CRC32C(checksum);
	COMP_CRC32C(checksum, (const char *) message + sizeof(checksum), sizeof(*message) - sizeof(checksum));
	FIN_CRC32C(checksum);
	return checksum;
}

bool
pgraft_read_message_file(const char *consensus_directory, PgraftMessage *slots)
{
	char	   *path = pgraft_member_file_path(consensus_directory, PGRAFT_FILE_MESSAGES);
	int			fd = open(path, O_RDONLY | O_CLOEXEC);
	bool		is_read = fd >= 0 && read(fd, slots, ALL_BYTES) >= 0;

	if (fd >= 0)
		close(fd);
	pfree(path);
	return is_read;
}

/* It works on a copy, because other processes may be writing. */
char *
pgraft_format_messages(const PgraftMessage *slots)
{
	PgraftMessage *copy = palloc(ALL_BYTES);
	StringInfoData lines;

	memcpy(copy, slots, ALL_BYTES);
	qsort(copy, PGRAFT_MESSAGE_SLOTS, sizeof(PgraftMessage), compare_numbers);
	initStringInfo(&lines);
	for (const PgraftMessage *message = copy; message < copy + PGRAFT_MESSAGE_SLOTS; message++)
	{
		time_t		seconds = (time_t) (message->unix_ms / 1000);
		struct tm	parts;
		char		date[64];

		if (message->checksum != pgraft_message_checksum(message) || gmtime_r(&seconds, &parts) == NULL)
			continue;
		(void) strftime(date, sizeof(date), "%Y-%m-%d %H:%M:%S", &parts);
		appendStringInfo(&lines, "%s.%03d UTC [%u] %.*s\n", date, (int) (message->unix_ms % 1000), message->pid,
						 (int) sizeof(message->text), message->text);
	}
	pfree(copy);
	return lines.data;
}

/* Compares two slots for qsort(). */
static int
compare_numbers(const void *a, const void *b)
{
	const PgraftMessage *first = a;
	const PgraftMessage *second = b;

	return (first->number > second->number) - (first->number < second->number);
}
