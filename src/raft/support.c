/*-------------------------------------------------------------------------
 *
 * support.c
 *	  Helpers that all parts of the engine use: assertions, random numbers, tracing, finding
 *	  members, and queuing messages and entries.
 *
 * Nothing here makes a decision of the protocol.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/raft/support.c
 *
 *-------------------------------------------------------------------------
 */
#include <stdlib.h>
#include <string.h>

#include "internal.h"

void
raft_assertion_failed(const struct raft *raft, const char *condition,
					  const char *file, int line)
{
	if (raft->callbacks.assertion_failed != NULL)
		raft->callbacks.assertion_failed(raft->callbacks.context, condition, file, line);
	abort();
}

/* splitmix64: small, and equal everywhere. */
raft_u64
raft_random(struct raft *raft, raft_u64 below)
{
	raft_u64	z;

	raft->random_state += 0x9E3779B97F4A7C15UL;
	z = raft->random_state;
	z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9UL;
	z = (z ^ (z >> 27)) * 0x94D049BB133111EBUL;
	z = z ^ (z >> 31);
	return below == 0 ? 0 : z % below;
}

static char *
put_number(char *p, raft_u64 value)
{
	char		digits[24];
	int			n = 0;

	do
	{
		digits[n++] = (char) ('0' + (int) (value % 10));
		value /= 10;
	} while (value > 0);
	while (n > 0)
		*p++ = digits[--n];
	return p;
}

/* "<event> <a> <b>"; event is a short literal. */
void
raft_trace(struct raft *raft, const char *event, raft_u64 a, raft_u64 b)
{
	char		line[160];
	char	   *p = line;
	size_t		length = strlen(event);

	if (raft->callbacks.trace == NULL)
		return;
	if (length > 100)
		length = 100;
	memcpy(p, event, length);
	p += length;
	*p++ = ' ';
	p = put_number(p, a);
	*p++ = ' ';
	p = put_number(p, b);
	*p = '\0';
	raft->callbacks.trace(raft->callbacks.context, line);
}

struct raft_peer *
raft_find_peer(struct raft *raft, raft_id id)
{
	int			position = raft_config_position(&raft->config, id);

	return position < 0 ? NULL : &raft->peers[position];
}

const struct raft_member *
raft_self(const struct raft *raft)
{
	const struct raft_member *member = raft_config_find(&raft->config, raft->params.id);

	if (member != NULL && member->incarnation != raft->params.incarnation)
		return NULL;
	return member;
}

int
raft_queue_reserve(struct raft *raft, struct raft_message_queue *queue)
{
	struct raft_message *bigger;
	size_t		size;

	if (queue->count < queue->size)
		return RAFT_OK;
	size = queue->size == 0 ? 256 : queue->size * 2;
	bigger = raft->allocator.allocate(raft->allocator.context,
									  size * sizeof(struct raft_message));
	if (bigger == NULL)
		return RAFT_E_NOMEM;
	if (queue->count > 0)
		memcpy(bigger, queue->messages, queue->count * sizeof(struct raft_message));
	raft->allocator.release(raft->allocator.context, queue->messages);
	queue->messages = bigger;
	queue->size = size;
	return RAFT_OK;
}

struct raft_message *
raft_queue(struct raft *raft, struct raft_message_queue *queue, int type,
		   raft_id to, raft_u64 to_incarnation)
{
	struct raft_message *message = &raft->lost_message;

	if (raft_queue_reserve(raft, queue) == RAFT_OK)
		message = &queue->messages[queue->count++];
	memset(message, 0, sizeof(*message));
	message->type = type;
	message->from = raft->params.id;
	message->from_incarnation = raft->params.incarnation;
	message->to = to;
	message->to_incarnation = to_incarnation;
	message->term = raft->term;
	return message;
}

struct raft_message *
raft_answer(struct raft *raft, const struct raft_message *request, int type)
{
	return raft_queue(raft, &raft->after_queue, type, request->from,
					  request->from_incarnation);
}

/* Appends to our own log; the entry is sent and written by the next update. */
int
raft_leader_append(struct raft *raft, int type, size_t length, const unsigned char *data)
{
	struct raft_entry entry;
	int			error;

	RAFT_ASSERT(raft, raft->state == RAFT_LEADER);
	entry.index = raft->log.last + 1;
	entry.term = raft->term;
	entry.type = type;
	entry.length = length;
	entry.data = data;
	error = raft_log_append(&raft->log, &entry);
	if (error == RAFT_OK)
		raft->uncommitted_bytes += length;
	return error;
}
