/*-------------------------------------------------------------------------
 *
 * message_file.c
 *	  Copies the server's recent messages to the file "messages", so that they outlast the server.
 *
 * The file is not flushed, because that would compete with the log just when a failover is under way.
 * A slot that changes during a write is torn, and the next write corrects it.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/message_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/ipc.h"

#include "pgraft/messages.h"

#include "internal.h"

#define INTERVAL_MS 1000

static void save(void);
static void save_at_exit(int code, Datum arg);

static PgraftLazyFile file = {.name = PGRAFT_FILE_MESSAGES, .skips_flush = true, .fd = -1};
static uint64 saved_changes = 0;	/* 0 = the file is new */
static raft_time checked_at = 0;
static raft_time written_at = 0;

/* The file stays open after the log is closed, because the messages then say why. */
void
pgraft_message_file_open(void)
{
	static bool is_registered = false;
	char		unread;

	if (file.fd >= 0)
		pgraft_lazy_file_close(&file);
	(void) pgraft_lazy_file_open(&file, &unread, 0);
	saved_changes = 0;
	if (!is_registered)
		on_proc_exit(save_at_exit, 0);
	is_registered = true;
}

void
pgraft_message_file_step(const PgraftNode *node)
{
	if (node->now < checked_at + INTERVAL_MS)
		return;
	checked_at = node->now;
	save();
}

/* Begins a write if the last one has ended, and has failed or lacks new messages. */
static void
save(void)
{
	uint64		changes;
	const PgraftMessage *slots = pgraft_recent_messages(&changes);
	size_t		n = PGRAFT_MESSAGE_SLOTS;

	if (file.fd < 0 || !pgraft_lazy_file_finish(&file, 0) || (changes == saved_changes && file.error == 0))
		return;
	while (n > 0 && slots[n - 1].number == 0)
		n--;
	written_at = pgraft_monotonic_ms();
	file.contents = (const unsigned char *) slots;
	if (pgraft_lazy_file_write(&file, n * sizeof(PgraftMessage)))
		saved_changes = changes;
}

/* Writes the last messages, unless an earlier write takes too long: the disk probably hangs then. */
static void
save_at_exit(int code, Datum arg)
{
	bool		is_overdue = pgraft_monotonic_ms() - written_at >= PGRAFT_LAZY_FILE_SECONDS * 1000;

	(void) code;
	(void) arg;
	if (!pgraft_lazy_file_finish(&file, is_overdue ? 0 : PGRAFT_LAZY_FILE_SECONDS))
		return;
	save();
	(void) pgraft_lazy_file_finish(&file, PGRAFT_LAZY_FILE_SECONDS);
}
