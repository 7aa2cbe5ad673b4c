/*-------------------------------------------------------------------------
 *
 * scenario_text.c
 *	  Messages, entries and configurations of the engine as words, and back.
 *
 * A message is a row of names and values; `numbers`, `flags` and index_word()
 * are the whole vocabulary, for both directions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "scenario_text.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static const struct
{
	const char *word;
	size_t		offset;			/* of a raft_u64 in struct raft_message */
}			numbers[] = {
	{"commit", offsetof(struct raft_message, commit)},
	{"round", offsetof(struct raft_message, context)},
	{"offset", offsetof(struct raft_message, offset)},
	{"total", offsetof(struct raft_message, total)}
};

static const struct
{
	const char *word;
	unsigned int flag;
}			flags[] = {
	{"transfer", RAFT_FLAG_TRANSFER},
	{"leader_gone", RAFT_FLAG_LEADER_GONE},
	{"last", RAFT_FLAG_LAST_CHUNK},
	{"witness", RAFT_FLAG_WITNESS}
};

/* What raft_message.index is in a message of this type. */
static const char *
index_word(int type)
{
	switch (type)
	{
		case RAFT_MSG_PREVOTE:
		case RAFT_MSG_VOTE:
			return "log";
		case RAFT_MSG_APPEND:
			return "after";
		case RAFT_MSG_HEARTBEAT_REPLY:
			return "durable";
		default:
			return "index";
	}
}

static int
answers_yes_or_no(int type)
{
	return type == RAFT_MSG_PREVOTE_REPLY || type == RAFT_MSG_VOTE_REPLY ||
		type == RAFT_MSG_APPEND_REPLY || type == RAFT_MSG_SNAPSHOT_REPLY;
}

/* ----------------------------------------------------------------
 * Printing
 * ----------------------------------------------------------------
 */

static void
print_member(FILE *out, raft_id id, raft_u64 incarnation)
{
	fprintf(out, "%u", id);
	if (incarnation != 1)
		fprintf(out, ".%lu", incarnation);
}

/* One half of a configuration: who has a role in it. */
static void
print_half(FILE *out, const struct raft_config *config, int outgoing)
{
	const char *comma = "";
	int			i;

	fputc('{', out);
	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *member = &config->members[i];
		int			role = outgoing ? member->old_role : member->role;

		if (role == RAFT_ROLE_NONE)
			continue;
		fputs(comma, out);
		comma = ",";
		print_member(out, member->id, member->incarnation);
		if (role != RAFT_VOTER)
			fprintf(out, ":%s", raft_role_name(role));
		if (!outgoing && member->target_role != role)
			fprintf(out, ">%s", raft_role_name(member->target_role));
	}
	fputc('}', out);
}

void
print_config(FILE *out, const struct raft_config *config)
{
	print_half(out, config, 0);
	if (config->joint)
	{
		fputc('&', out);
		print_half(out, config, 1);
	}
}

void
print_entries(FILE *out, const struct raft_entry *entries, size_t n)
{
	struct raft_config config;
	size_t		i;

	for (i = 0; i < n; i++)
	{
		const struct raft_entry *entry = &entries[i];

		fprintf(out, " %lu@%lu", entry->index, entry->term);
		if (entry->type == RAFT_ENTRY_NORMAL)
			fprintf(out, "=%.*s", (int) entry->length, (const char *) entry->data);
		else if (entry->type == RAFT_ENTRY_CONFIG)
		{
			fputc('=', out);
			if (raft_config_decode(&config, entry->data, entry->length) == RAFT_OK)
				print_config(out, &config);
		}
	}
}

void
print_message(FILE *out, const struct raft_message *message)
{
	size_t		i;

	fprintf(out, "%s to ", raft_message_name(message->type));
	print_member(out, message->to, message->to_incarnation);
	fprintf(out, " term %lu", message->term);
	if (message->reject)
		fputs(" no", out);
	else if (answers_yes_or_no(message->type))
		fputs(" yes", out);
	if (message->index != 0)
		fprintf(out, " %s %lu", index_word(message->type), message->index);
	if (message->log_term != 0)
		fprintf(out, "@%lu", message->log_term);
	if (message->hint_index != 0)
		fprintf(out, " hint %lu@%lu", message->hint_index, message->hint_term);
	for (i = 0; i < COUNT(numbers); i++)
	{
		raft_u64	value;

		memcpy(&value, (const char *) message + numbers[i].offset, sizeof(value));
		if (value != 0)
			fprintf(out, " %s %lu", numbers[i].word, value);
	}
	for (i = 0; i < COUNT(flags); i++)
		if (message->flags & flags[i].flag)
			fprintf(out, " %s", flags[i].word);
	if (message->snapshot != NULL)
	{
		fprintf(out, " of %lu@%lu ", message->snapshot->index, message->snapshot->term);
		print_config(out, &message->snapshot->config);
	}
	if (message->chunk_length > 0)
		fprintf(out, " chunk %.*s", (int) message->chunk_length, (const char *) message->chunk);
	if (message->n_entries > 0)
	{
		fputs(" entries", out);
		print_entries(out, message->entries, message->n_entries);
	}
}

/* ----------------------------------------------------------------
 * Reading words
 * ----------------------------------------------------------------
 */

static char *
begin_of_next(const Words *words)
{
	return words->rest + strspn(words->rest, " ");
}

char *
words_next(Words *words)
{
	char	   *word = begin_of_next(words);

	if (*word == '\0')
		return NULL;
	words->rest = word + strcspn(word, " ");
	if (*words->rest != '\0')
		*words->rest++ = '\0';
	return word;
}

int
words_skip(Words *words, const char *wanted)
{
	const char *word = begin_of_next(words);

	if (strcspn(word, " ") != strlen(wanted) || strncmp(word, wanted, strlen(wanted)) != 0)
		return 0;
	(void) words_next(words);
	return 1;
}

int
words_begin(const Words *words, const char *characters)
{
	const char *word = begin_of_next(words);

	return *word != '\0' && strchr(characters, *word) != NULL;
}

static void
reject_word(Words *words, const char *word)
{
	if (words->wrong == NULL)
		words->wrong = word != NULL ? word : "the end of the line";
}

int
words_are_done(Words *words)
{
	const char *more = words_next(words);

	if (more != NULL)
		reject_word(words, more);
	return words->wrong == NULL;
}

/* ----------------------------------------------------------------
 * Reading parts of a word: each returns whether it was there, and continues behind it
 * ----------------------------------------------------------------
 */

static int
read_number(char **at, raft_u64 *value)
{
	if (!isdigit((unsigned char) **at))
		return 0;
	*value = strtoul(*at, at, 10);
	return 1;
}

static int
read_character(char **at, char wanted)
{
	if (**at != wanted)
		return 0;
	(*at)++;
	return 1;
}

static int
read_member(char **at, raft_id *id, raft_u64 *incarnation)
{
	raft_u64	number;

	*incarnation = 1;
	if (!read_number(at, &number))
		return 0;
	*id = (raft_id) number;
	return !read_character(at, '.') || read_number(at, incarnation);
}

static int
read_position(char **at, raft_index *index, raft_term *term)
{
	return read_number(at, index) && read_character(at, '@') && read_number(at, term);
}

static int
read_role(char **at, int *role)
{
	for (*role = RAFT_VOTER; *role <= RAFT_WITNESS; (*role)++)
	{
		const char *name = raft_role_name(*role);

		if (strncmp(*at, name, strlen(name)) != 0)
			continue;
		*at += strlen(name);
		return 1;
	}
	return 0;
}

/* The member with this id, which may be new, in its place. */
static struct raft_member *
place_for(struct raft_config *config, raft_id id)
{
	int			i = 0;

	while (i < config->n_members && config->members[i].id < id)
		i++;
	if (i < config->n_members && config->members[i].id == id)
		return &config->members[i];
	memmove(&config->members[i + 1], &config->members[i],
			(size_t) (config->n_members - i) * sizeof(struct raft_member));
	memset(&config->members[i], 0, sizeof(struct raft_member));
	config->n_members++;
	config->members[i].id = id;
	config->members[i].target_role = RAFT_VOTER;
	return &config->members[i];
}

static int
read_half(char **at, struct raft_config *config, int outgoing)
{
	if (!read_character(at, '{'))
		return 0;
	while (!read_character(at, '}'))
	{
		struct raft_member *member;
		raft_id		id;
		raft_u64	incarnation;
		int			role = RAFT_VOTER;

		if (!read_member(at, &id, &incarnation) || config->n_members == RAFT_MAX_MEMBERS ||
			(read_character(at, ':') && !read_role(at, &role)))
			return 0;
		member = place_for(config, id);
		member->incarnation = incarnation;
		if (config->index < incarnation)
			config->index = incarnation;	/* it cannot be older than that */
		if (outgoing)
			member->old_role = role;
		else
		{
			member->role = role;
			member->target_role = role;
			if (read_character(at, '>') && !read_role(at, &member->target_role))
				return 0;
		}
		if (!read_character(at, ',') && **at != '}')
			return 0;
	}
	return 1;
}

static int
read_config(char **at, struct raft_config *config)
{
	memset(config, 0, sizeof(*config));
	if (!read_half(at, config, 0))
		return 0;
	config->joint = read_character(at, '&');
	return !config->joint || read_half(at, config, 1);
}

static int
read_entry(char **at, struct raft_entry *entry)
{
	memset(entry, 0, sizeof(*entry));
	entry->type = RAFT_ENTRY_EMPTY;
	if (!read_position(at, &entry->index, &entry->term))
		return 0;
	if (!read_character(at, '='))
		return 1;
	if (**at == '{')
	{
		unsigned char *payload = malloc(RAFT_CONFIG_MAX_BYTES);
		struct raft_config config;

		entry->type = RAFT_ENTRY_CONFIG;
		entry->data = payload;
		if (read_config(at, &config))
			entry->length = raft_config_encode(&config, payload, RAFT_CONFIG_MAX_BYTES);
		return entry->length > 0;
	}
	entry->type = RAFT_ENTRY_NORMAL;
	entry->length = strlen(*at);
	entry->data = copy_bytes(*at, entry->length);
	*at += entry->length;
	return 1;
}

/* ----------------------------------------------------------------
 * Reading whole words
 * ----------------------------------------------------------------
 */

/* The next word was read up to `at`; is it what was wanted? */
static void
end_word(Words *words, const char *word, int understood, char *const *at)
{
	if (!understood || **at != '\0')
		reject_word(words, word);
}

/* Where the next word begins; an empty one, which nobody understands, at the end. */
static char *
next_or_nothing(Words *words)
{
	static char nothing[1];
	char	   *word = words_next(words);

	if (word == NULL)
		reject_word(words, NULL);
	return word != NULL ? word : nothing;
}

raft_u64
words_number(Words *words)
{
	char	   *word = next_or_nothing(words);
	char	   *at = word;
	raft_u64	value = 0;

	end_word(words, word, read_number(&at, &value), &at);
	return value;
}

raft_id
words_member(Words *words, raft_u64 *incarnation)
{
	char	   *word = next_or_nothing(words);
	char	   *at = word;
	raft_id		id = 0;

	end_word(words, word, read_member(&at, &id, incarnation), &at);
	return id;
}

int
words_role(Words *words)
{
	char	   *word = next_or_nothing(words);
	char	   *at = word;
	int			role;

	end_word(words, word, read_role(&at, &role), &at);
	return role;
}

void
words_config(Words *words, struct raft_config *config)
{
	char	   *word = next_or_nothing(words);
	char	   *at = word;

	end_word(words, word, read_config(&at, config), &at);
}

/* An index, with its term where the message has one. */
static void
words_position(Words *words, raft_index *index, raft_term *term)
{
	char	   *word = next_or_nothing(words);
	char	   *at = word;
	int			understood = strchr(word, '@') != NULL ? read_position(&at, index, term) :
		read_number(&at, index);

	end_word(words, word, understood, &at);
}

size_t
words_entries(Words *words, struct raft_entry **entries)
{
	size_t		n = 0;

	*entries = NULL;
	while (words_begin(words, "0123456789"))
	{
		char	   *word = words_next(words);
		char	   *at = word;

		*entries = realloc(*entries, (n + 1) * sizeof(struct raft_entry));
		end_word(words, word, read_entry(&at, &(*entries)[n]), &at);
		n++;
	}
	return n;
}

static int
skip_number(Words *words, struct raft_message *message)
{
	size_t		i;

	for (i = 0; i < COUNT(numbers); i++)
		if (words_skip(words, numbers[i].word))
		{
			raft_u64	value = words_number(words);

			memcpy((char *) message + numbers[i].offset, &value, sizeof(value));
			return 1;
		}
	return 0;
}

static int
skip_flag(Words *words, struct raft_message *message)
{
	size_t		i;

	for (i = 0; i < COUNT(flags); i++)
		if (words_skip(words, flags[i].word))
		{
			message->flags |= flags[i].flag;
			return 1;
		}
	return 0;
}

static void
read_snapshot(Words *words, struct raft_message *message)
{
	struct raft_snapshot_meta *meta = calloc(1, sizeof(*meta));

	free((void *) message->snapshot);
	message->snapshot = meta;
	words_position(words, &meta->index, &meta->term);
	words_config(words, &meta->config);
}

static void
read_chunk(Words *words, struct raft_message *message)
{
	const char *chunk = next_or_nothing(words);

	free((void *) message->chunk);
	message->chunk_length = strlen(chunk);
	message->chunk = copy_bytes(chunk, message->chunk_length);
}

/* All words of a message behind its type; `to` is left to the caller when not said. */
Packet *
words_message(Words *words, int type)
{
	Packet	   *packet = calloc(1, sizeof(*packet));
	struct raft_message *message = &packet->message;

	message->type = type;
	while (words->wrong == NULL && *begin_of_next(words) != '\0')
	{
		if (skip_number(words, message) || skip_flag(words, message) || words_skip(words, "yes"))
			continue;
		if (words_skip(words, "term"))
			message->term = words_number(words);
		else if (words_skip(words, "no"))
			message->reject = 1;
		else if (words_skip(words, "from"))
			message->from = words_member(words, &message->from_incarnation);
		else if (words_skip(words, "to"))
			message->to = words_member(words, &message->to_incarnation);
		else if (words_skip(words, index_word(type)))
			words_position(words, &message->index, &message->log_term);
		else if (words_skip(words, "hint"))
			words_position(words, &message->hint_index, &message->hint_term);
		else if (words_skip(words, "of"))
			read_snapshot(words, message);
		else if (words_skip(words, "chunk"))
			read_chunk(words, message);
		else if (words_skip(words, "entries"))
		{
			free_entries(message->entries, message->n_entries);
			message->n_entries = words_entries(words, (struct raft_entry **) &message->entries);
		}
		else
			reject_word(words, words_next(words));
	}
	return packet;
}
