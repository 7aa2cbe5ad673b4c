/*-------------------------------------------------------------------------
 *
 * scenario_host.c
 *	  One engine, and a host that prints everything the engine asks of it.
 *
 * The order of the lines is the order in which a host acts: what may be sent at
 * once, the batch for the disk, what is applied, and then, when the batch is
 * durable, the messages that waited for it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <stdlib.h>
#include <string.h>

#include "plain_allocator.h"
#include "scenario_host.h"
#include "scenario_text.h"

#define SNAPSHOT_CHUNK 8		/* bytes: every snapshot has two chunks */
#define MAX_UPDATES 1000		/* after one event */

static void take_updates(Host *host);

/* ----------------------------------------------------------------
 * What the engine calls
 * ----------------------------------------------------------------
 */

/* Only what was on disk at the start ever leaves the engine's cache. */
static int
read_entries(void *context, raft_index first, size_t max_entries, size_t max_bytes,
			 struct raft_entry *entries, size_t *n_read)
{
	const Host *host = context;
	size_t		n = 0;

	(void) max_bytes;
	while (n < max_entries && first - 1 + n < host->n_entries)
	{
		entries[n] = host->entries[first - 1 + n];
		n++;
	}
	*n_read = n;
	return n > 0 ? RAFT_OK : RAFT_E_IO;
}

static int
read_snapshot(void *context, raft_index index, raft_u64 offset, size_t max_bytes,
			  const unsigned char **data, size_t *n_read, raft_u64 *total)
{
	const Host *host = context;

	(void) index;
	*total = strlen(host->snapshot);
	if (offset > *total)
		return RAFT_E_IO;
	*data = (const unsigned char *) host->snapshot + offset;
	*n_read = *total - offset < max_bytes ? *total - offset : max_bytes;
	return RAFT_OK;
}

static void
assertion_failed(void *context, const char *condition, const char *file, int line)
{
	(void) context;
	printf("Bail out! assertion \"%s\" failed at %s:%d\n", condition, file, line);
	fflush(stdout);
}

/* ----------------------------------------------------------------
 * Others that answer by themselves
 * ----------------------------------------------------------------
 */

/* What a member says that agrees to everything and has all it was ever sent. */
static void
agree(Host *host, const struct raft_message *message)
{
	struct raft_peer_status peer;
	struct raft_message answer;

	if ((host->who_answers >> message->to % 64 & 1) == 0)
		return;
	memset(&answer, 0, sizeof(answer));
	answer.type = message->type + 1;	/* each answer follows its question */
	answer.from = message->to;
	answer.from_incarnation = message->to_incarnation;
	answer.to = message->from;
	answer.to_incarnation = message->from_incarnation;
	answer.term = message->term;
	answer.context = message->context;
	if (message->type == RAFT_MSG_APPEND)
		answer.index = message->index + message->n_entries;
	else if (message->type == RAFT_MSG_HEARTBEAT &&
			 raft_peer_status(host->raft, message->to, &peer) == RAFT_OK)
		answer.index = peer.match_index;
	append_packet(&host->answers, copy_packet(&answer));
}

void
host_elect(Host *host, raft_u64 voters)
{
	host->others_answer = 1;
	host->who_answers = voters;
	host->now = raft_next_deadline(host->raft);
	raft_tick(host->raft, host->now);
	take_updates(host);
	while (host->answers != NULL)
	{
		Packet	   *packet = host->answers;

		host->answers = packet->next;
		(void) raft_receive(host->raft, &packet->message);
		free_packet(packet);
		take_updates(host);
	}

	/* what a new leader does at once */
	raft_tick(host->raft, host->now);
	take_updates(host);
	free_packets(&host->answers);
	host->others_answer = 0;
	host_answer(host, RAFT_OK);
}

/* ----------------------------------------------------------------
 * Updates
 * ----------------------------------------------------------------
 */

static void
send_message(Host *host, const struct raft_message *message)
{
	if (host->others_answer)
	{
		agree(host, message);
		return;
	}
	fputs("\tsend ", host->out);
	print_message(host->out, message);
	fputc('\n', host->out);
}

static void
print_batch(FILE *out, const struct raft_update *update)
{
	fputs(update->must_sync ? "\tflush" : "\twrite", out);
	if (update->truncate_from != 0)
		fprintf(out, " truncate %lu", update->truncate_from);
	if (update->chunk != NULL)
		fprintf(out, " chunk %.*s offset %lu", (int) update->chunk->length,
				(const char *) update->chunk->data, update->chunk->offset);
	if (update->install != NULL)
	{
		fprintf(out, " install %lu@%lu ", update->install->index, update->install->term);
		print_config(out, &update->install->config);
		if (update->install_keeps_log)
			fputs(" keeps_log", out);
	}
	if (update->hard_state_changed)
		fprintf(out, " term %lu vote %u commit %lu", update->hard_state.term,
				update->hard_state.vote, update->hard_state.commit);
	if (update->n_entries > 0)
	{
		fputs(" entries", out);
		print_entries(out, update->entries, update->n_entries);
	}
	fputc('\n', out);
}

static void
print_rest(Host *host, const struct raft_update *update)
{
	size_t		i;

	if (update->n_apply > 0)
	{
		fputs("\tapply", host->out);
		print_entries(host->out, update->apply, update->n_apply);
		fputc('\n', host->out);
	}
	for (i = 0; i < update->n_reads; i++)
	{
		const struct raft_read_result *read = &update->reads[i];

		if (read->error == RAFT_OK)
			fprintf(host->out, "\tread %lu at %lu\n", read->token, read->index);
		else
			fprintf(host->out, "\tread %lu failed: %s\n", read->token,
					raft_error_text(read->error));
	}

	/* the one that it started with was in the event */
	if ((update->notices & RAFT_NOTICE_CONFIG) && host->state[0] != '\0')
	{
		fputs("\tconfig ", host->out);
		print_config(host->out, raft_get_config(host->raft));
		fputc('\n', host->out);
	}
	if (update->notices & RAFT_NOTICE_REMOVED)
		fputs("\tremoved\n", host->out);
}

static void
keep_write(Host *host, const struct raft_update *update)
{
	Write	  **end = &host->writes;
	size_t		i;

	while (*end != NULL)
		end = &(*end)->next;
	*end = calloc(1, sizeof(Write));
	(*end)->epoch = update->epoch;
	for (i = 0; i < update->n_messages_after; i++)
		append_packet(&(*end)->after, copy_packet(&update->messages_after[i]));
}

/* The oldest batch is durable: its messages go, and the engine hears of it. */
static void
finish_write(Host *host)
{
	Write	   *write = host->writes;
	Packet	   *packet;

	host->writes = write->next;
	for (packet = write->after; packet != NULL; packet = packet->next)
		send_message(host, &packet->message);
	raft_persisted(host->raft, write->epoch);
	free_packets(&write->after);
	free(write);
}

static void
take_updates(Host *host)
{
	struct raft_update update;
	int			rounds = 0;
	size_t		i;

	while (raft_take_update(host->raft, &update))
	{
		if (++rounds > MAX_UPDATES)
		{
			fputs("\tbroken: updates without end\n", host->out);
			host->broken = 1;
			return;
		}
		for (i = 0; i < update.n_messages; i++)
			send_message(host, &update.messages[i]);
		if (!host->others_answer && update.epoch != 0)
			print_batch(host->out, &update);
		if (!host->others_answer)
			print_rest(host, &update);
		if (update.epoch != 0)
			keep_write(host, &update);
		if (update.n_apply > 0)
			raft_applied(host->raft, update.apply[update.n_apply - 1].index);
		while (host->writes != NULL && !host->disk_is_slow)
			finish_write(host);
	}
}

/* The member's state in words, if it is another than before. */
static void
print_state(Host *host)
{
	struct raft_status status;
	char		line[sizeof(host->state)];
	int			n;

	raft_status(host->raft, &status);
	n = snprintf(line, sizeof(line), "\t%s term %lu", raft_state_name(status.state), status.term);
	if (status.vote != 0)
		n += snprintf(line + n, sizeof(line) - (size_t) n, " vote %u", status.vote);
	if (status.leader != 0)
		n += snprintf(line + n, sizeof(line) - (size_t) n, " leader %u", status.leader);
	n += snprintf(line + n, sizeof(line) - (size_t) n, " log %lu@%lu", status.last_index,
				  status.last_term);
	if (status.durable_index != status.last_index)
		n += snprintf(line + n, sizeof(line) - (size_t) n, " durable %lu", status.durable_index);
	n += snprintf(line + n, sizeof(line) - (size_t) n, " commit %lu", status.commit_index);
	if (status.transfer_target != 0)
		(void) snprintf(line + n, sizeof(line) - (size_t) n, " transfer %u",
						status.transfer_target);
	if (strcmp(line, host->state) != 0)
		fprintf(host->out, "%s\n", line);
	memcpy(host->state, line, sizeof(line));
}

void
host_answer(Host *host, int error)
{
	const char *broken;

	if (error != RAFT_OK)
		fprintf(host->out, "\trefused: %s\n", raft_error_text(error));
	take_updates(host);
	print_state(host);
	broken = raft_check_invariants(host->raft);
	if (broken != NULL)
	{
		fprintf(host->out, "\tbroken: %s\n", broken);
		host->broken = 1;
	}
}

/* ----------------------------------------------------------------
 * Life
 * ----------------------------------------------------------------
 */

static void
keep_entries(Host *host, const Start *start)
{
	struct raft_entry *first;
	unsigned char *payload;

	host->entries = start->entries;
	host->n_entries = start->n_entries;
	if (start->config.n_members == 0)
		return;
	host->n_entries++;
	host->entries = realloc(host->entries, host->n_entries * sizeof(struct raft_entry));
	first = host->entries;
	memmove(first + 1, first, start->n_entries * sizeof(struct raft_entry));
	payload = malloc(RAFT_CONFIG_MAX_BYTES);
	first->index = 1;
	first->term = 1;
	first->type = RAFT_ENTRY_CONFIG;
	first->length = raft_config_encode(&start->config, payload, RAFT_CONFIG_MAX_BYTES);
	first->data = payload;
}

void
host_start(Host *host, const Start *start)
{
	struct raft_hard_state hard_state = start->hard_state;
	struct raft_callbacks callbacks;
	struct raft_params params;
	size_t		i;
	int			error;

	memset(&callbacks, 0, sizeof(callbacks));
	callbacks.context = host;
	callbacks.read_entries = read_entries;
	callbacks.read_snapshot = read_snapshot;
	callbacks.assertion_failed = assertion_failed;
	memset(&params, 0, sizeof(params));
	params.id = start->id;
	params.incarnation = start->incarnation;
	raft_params_default(&params);
	params.snapshot_chunk_bytes = SNAPSHOT_CHUNK;
	keep_entries(host, start);
	if (hard_state.term == 0 && host->n_entries > 0)
		hard_state.term = host->entries[host->n_entries - 1].term;

	host->now = 10000;
	error = raft_create(&host->raft, &params, &plain_allocator, &callbacks);
	if (error == RAFT_OK)
		error = raft_restore_hard_state(host->raft, &hard_state);
	for (i = 0; error == RAFT_OK && i < host->n_entries; i++)
		error = raft_restore_entry(host->raft, &host->entries[i]);
	if (error == RAFT_OK)
		error = raft_start(host->raft, host->now);
	if (error == RAFT_OK)
	{
		host_answer(host, RAFT_OK);
		return;
	}
	fprintf(host->out, "\trefused: %s\n", raft_error_text(error));
	raft_destroy(host->raft);
	host->raft = NULL;
}

void
host_stop(Host *host)
{
	while (host->writes != NULL)
	{
		Write	   *write = host->writes;

		host->writes = write->next;
		free_packets(&write->after);
		free(write);
	}
	free_packets(&host->answers);
	raft_destroy(host->raft);
	free_entries(host->entries, host->n_entries);
}

/* ----------------------------------------------------------------
 * Events that are more than a call of the engine
 * ----------------------------------------------------------------
 */

void
host_tick(Host *host, raft_time milliseconds)
{
	host->now = milliseconds > 0 ? host->now + milliseconds : raft_next_deadline(host->raft);
	raft_tick(host->raft, host->now);
	host_answer(host, RAFT_OK);
}

void
host_finish_write(Host *host)
{
	if (host->writes != NULL)
		finish_write(host);
	host_answer(host, RAFT_OK);
}

void
host_compact(Host *host)
{
	struct raft_snapshot_meta meta;
	raft_index	first_kept = 0;
	int			error = raft_snapshot_begin(host->raft, &meta);

	if (error == RAFT_OK)
	{
		snprintf(host->snapshot, sizeof(host->snapshot), "state-at-%lu", meta.index);
		error = raft_compact(host->raft, &meta, 0, &first_kept);
	}
	if (error == RAFT_OK)
		fprintf(host->out, "\tlog begins at %lu\n", first_kept);
	host_answer(host, error);
}

void
host_print_peers(Host *host)
{
	const struct raft_config *config = raft_get_config(host->raft);
	struct raft_peer_status peer;
	struct raft_status status;
	int			i;

	raft_status(host->raft, &status);
	for (i = 0; i < config->n_members; i++)
		if (config->members[i].id != status.id &&
			raft_peer_status(host->raft, config->members[i].id, &peer) == RAFT_OK)
			fprintf(host->out, "\tpeer %u %s match %lu next %lu\n", peer.id,
					raft_progress_name(peer.progress), peer.match_index, peer.next_index);
}
