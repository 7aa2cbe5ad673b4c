/*-------------------------------------------------------------------------
 *
 * test_raft_scenarios.c
 *	  Plays the scenarios of test/engine: events, and everything that the
 *	  engine answers, as text.
 *
 * One engine runs.  The scenario is its clock, its disk and all other members.
 * To add a scenario, write a rule and events, let this program write the
 * answers, and read whether they are what the rule says:
 *
 *		build/unit/test_raft_scenarios --rewrite [FILE ...]
 *
 * Without names it takes all files.  After a change of the engine do the same:
 * "git diff test/engine" shows what became different.
 *
 * LINES
 *	# ...		a comment
 *	rule ...	begins a scenario; the sentence is its name in the test's output
 *	<tab>...	an answer to the event above
 *	Any other line is an event.
 *
 * WORDS
 *	3			member 3
 *	4.7			member 4, added by entry 7; without the point by entry 1
 *	5@2			the entry with index 5 and term 2, the first one of a leader
 *	5@2=text	the same entry with what was proposed
 *	5@2={1,2}	the same entry with a configuration
 *	{1,2,3:witness,4.7:learner>voter}	a configuration.  The role is voter if it is
 *				not named; this learner becomes a voter when it has caught up.
 *	{1,4}&{1,2}	a joint configuration: the new half and the old one
 *
 * EVENTS
 *	start MEMBER CONFIGURATION [term N] [vote N] [commit N] [entries ENTRY ...]
 *				The member starts with this on its disk.  The configuration is entry
 *				1; the term is that of the last entry if it is not named.
 *	elect [N ...]	The other members, or only these, elect it and get its whole log.
 *				Their messages are not shown.
 *	tick [MS]	Time passes, without a number until the engine wants to be called.
 *				The election timeout is 1000 ms, the heartbeat interval 100 ms.
 *	TYPE from MEMBER [to MEMBER] term N ...
 *				A message arrives, in the words in which the engine's are shown.
 *	propose TEXT ...	One batch of proposals.
 *	read N		A linearizable read; the number comes back with the answer.
 *	change add|promote N ROLE, change remove|demote N
 *				A change of the configuration; several in one line are made together.
 *	transfer [N]	Leadership goes to member N, or to the best one.
 *	lost N		The process of member N is gone.
 *	disk_slow	From now on a batch is durable only after disk_done.
 *	disk_done	The oldest batch is durable.
 *	compact		A snapshot replaces all entries that are applied.  Its text is
 *				"state-at-INDEX", and goes in chunks of 8 bytes.
 *	peers		Shows what a leader knows of the others.
 *
 * ANSWERS, in the order in which a host acts
 *	refused: ...	the error that the engine returned
 *	send TYPE to MEMBER term N ...	A number that is not shown is 0.
 *	flush ...	a batch for the disk that must be flushed, with its parts in order
 *	write ...	a batch that need not; an empty one only keeps messages in order
 *	apply ENTRY ...
 *	read N at INDEX, read N failed: ...
 *	config CONFIGURATION	the one in force, when it changes
 *	removed		This membership has ended.
 *	follower ..., precandidate ..., candidate ..., leader ...
 *				the state, when it changes; "durable" only when the log is longer
 *
 * PGRAFT_SCENARIOS names the directory (default: as seen from the source tree).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <dirent.h>
#include <stdlib.h>
#include <string.h>

#include "scenario_host.h"
#include "scenario_text.h"
#include "tap.h"

#define MAX_PROPOSALS 16
#define MAX_CHANGES 8

typedef struct Script
{
	const char *path;
	char	   *text;			/* the whole file */
	const char *next;			/* its first line that was not played */
	int			line;			/* number of the one before that */
	FILE	   *result;			/* the file with the answers of this engine */
	int			failures;		/* scenarios that no rewriting can repair */
} Script;

/* ----------------------------------------------------------------
 * Events
 * ----------------------------------------------------------------
 */

static void
play_start(Host *host, Words *words)
{
	Start		start;

	memset(&start, 0, sizeof(start));
	start.id = words_member(words, &start.incarnation);
	words_config(words, &start.config);
	if (words_skip(words, "term"))
		start.hard_state.term = words_number(words);
	if (words_skip(words, "vote"))
		start.hard_state.vote = (raft_id) words_number(words);
	if (words_skip(words, "commit"))
		start.hard_state.commit = words_number(words);
	if (words_skip(words, "entries"))
		start.n_entries = words_entries(words, &start.entries);
	if (words_are_done(words))
		host_start(host, &start);
	else
		free_entries(start.entries, start.n_entries);
}

static void
play_elect(Host *host, Words *words)
{
	raft_u64	voters = 0;

	while (words_begin(words, "123456789"))
		voters |= 1UL << words_number(words) % 64;
	if (words_are_done(words))
		host_elect(host, voters != 0 ? voters : ~0UL);
}

static void
play_tick(Host *host, Words *words)
{
	raft_time	milliseconds = words_begin(words, "123456789") ? words_number(words) : 0;

	if (words_are_done(words))
		host_tick(host, milliseconds);
}

static void
play_propose(Host *host, Words *words)
{
	struct raft_proposal batch[MAX_PROPOSALS];
	const char *text;
	raft_index	index;
	raft_term	term;
	size_t		n = 0;

	while (n < MAX_PROPOSALS && (text = words_next(words)) != NULL)
	{
		batch[n].data = (const unsigned char *) text;
		batch[n++].length = strlen(text);
	}
	if (words_are_done(words))
		host_answer(host, raft_propose(host->raft, batch, n, &index, &term));
}

static void
play_read(Host *host, Words *words)
{
	raft_u64	token = words_number(words);

	if (words_are_done(words))
		host_answer(host, raft_read(host->raft, token));
}

static void
play_change(Host *host, Words *words)
{
	static const char *const names[] = {NULL, "add", "remove", NULL, "promote", "demote"};
	struct raft_change changes[MAX_CHANGES];
	raft_index	index;
	size_t		n;

	memset(changes, 0, sizeof(changes));
	for (n = 0; n < MAX_CHANGES; n++)
	{
		struct raft_change *change = &changes[n];
		int			type;

		for (type = RAFT_CHANGE_ADD; type <= RAFT_CHANGE_DEMOTE; type++)
			if (names[type] != NULL && words_skip(words, names[type]))
				change->type = type;
		if (change->type == 0)
			break;
		change->member.id = (raft_id) words_number(words);
		if (change->type == RAFT_CHANGE_ADD || change->type == RAFT_CHANGE_PROMOTE)
			change->member.role = words_role(words);
	}
	if (words_are_done(words))
		host_answer(host, raft_change_membership(host->raft, changes, n, &index));
}

static void
play_transfer(Host *host, Words *words)
{
	raft_id		target = words_begin(words, "123456789") ? (raft_id) words_number(words) : 0;

	if (words_are_done(words))
		host_answer(host, raft_transfer(host->raft, target));
}

static void
play_lost(Host *host, Words *words)
{
	raft_id		id = (raft_id) words_number(words);

	if (!words_are_done(words))
		return;
	raft_peer_lost(host->raft, id);
	host_answer(host, RAFT_OK);
}

static void
play_disk_slow(Host *host, Words *words)
{
	if (words_are_done(words))
		host->disk_is_slow = 1;
}

static void
play_disk_done(Host *host, Words *words)
{
	if (words_are_done(words))
		host_finish_write(host);
}

static void
play_compact(Host *host, Words *words)
{
	if (words_are_done(words))
		host_compact(host);
}

static void
play_peers(Host *host, Words *words)
{
	if (words_are_done(words))
		host_print_peers(host);
}

static void
play_message(Host *host, Words *words, int type)
{
	struct raft_status status;
	Packet	   *packet = words_message(words, type);

	raft_status(host->raft, &status);
	if (packet->message.to == 0)
	{
		packet->message.to = status.id;
		packet->message.to_incarnation = status.incarnation;
	}
	if (words_are_done(words))
		host_answer(host, raft_receive(host->raft, &packet->message));
	free_packet(packet);
}

static const struct
{
	const char *name;
	void		(*play) (Host *host, Words *words);
}			events[] = {
	{"start", play_start},
	{"elect", play_elect},
	{"tick", play_tick},
	{"propose", play_propose},
	{"read", play_read},
	{"change", play_change},
	{"transfer", play_transfer},
	{"lost", play_lost},
	{"disk_slow", play_disk_slow},
	{"disk_done", play_disk_done},
	{"compact", play_compact},
	{"peers", play_peers}
};

static void
play_event(Host *host, Words *words)
{
	size_t		i;
	int			type;

	for (i = 0; i < sizeof(events) / sizeof(events[0]); i++)
	{
		/* the first makes the engine that all others need */
		if ((i == 0) != (host->raft == NULL) || !words_skip(words, events[i].name))
			continue;
		events[i].play(host, words);
		return;
	}
	for (type = 1; type <= RAFT_MSG_MAX && host->raft != NULL; type++)
		if (words_skip(words, raft_message_name(type)))
		{
			play_message(host, words, type);
			return;
		}
	(void) words_are_done(words);
}

/* ----------------------------------------------------------------
 * Scenarios
 * ----------------------------------------------------------------
 */

static size_t
line_length(const char *line)
{
	const char *end = strchr(line, '\n');

	return end != NULL ? (size_t) (end - line) + 1 : strlen(line);
}

static int
begins_scenario(const char *line)
{
	return strncmp(line, "rule ", 5) == 0;
}

/* Says where the file and the answers differ first, and returns whether they do. */
static int
show_difference(const char *path, int line, const char *wanted, const char *end,
				const char *got)
{
	while (wanted < end || *got != '\0')
	{
		size_t		n = wanted < end ? line_length(wanted) : 0;

		if (n != line_length(got) || memcmp(wanted, got, n) != 0)
		{
			printf("# %s:%d\n#   wanted: %.*s\n#   got:    %.*s\n", path, line,
				   (int) strcspn(wanted, "\n") * (wanted < end), wanted,
				   (int) strcspn(got, "\n"), got);
			return 1;
		}
		wanted += n;
		got += n;
		line++;
	}
	return 0;
}

/* Plays the next line, and copies it unless it is an answer. */
static int
play_line(Script *script, Host *host)
{
	size_t		length = line_length(script->next);
	const char *line = script->next;
	Words		words = {NULL, NULL};
	char	   *copy;
	int			understood;

	script->next += length;
	script->line++;
	if (*line == '\t')
		return 1;
	fwrite(line, 1, length, host->out);
	if (*line == '#' || *line == '\n' || begins_scenario(line))
		return 1;
	copy = copy_bytes(line, length + 1);
	copy[strcspn(copy, "\n")] = '\0';
	words.rest = copy;
	play_event(host, &words);
	understood = words.wrong == NULL;
	if (!understood)
		printf("# %s:%d: \"%s\" is not understood here\n", script->path, script->line, words.wrong);
	free(copy);
	return understood;
}

static void
play_scenario(Script *script, int rewrite)
{
	const char *begin = script->next;
	int			line = script->line + 1;
	const char *name = strrchr(script->path, '/');
	char	   *answers = NULL;
	size_t		size = 0;
	int			sound = 1;
	int			differs;
	Host		host;

	memset(&host, 0, sizeof(host));
	host.out = open_memstream(&answers, &size);
	do
	{
		sound = play_line(script, &host) && sound;
	} while (*script->next != '\0' && !begins_scenario(script->next));
	sound = sound && !host.broken;
	fclose(host.out);
	differs = sound && !rewrite &&
		show_difference(script->path, line, begin, script->next, answers);
	if (!rewrite)
		ok(sound && !differs, "%s: %.*s", name != NULL ? name + 1 : script->path,
		   (int) strcspn(begin + 5, "\n"), begin + 5);
	script->failures += !sound;
	fputs(answers, script->result);
	host_stop(&host);
	free(answers);
}

/* ----------------------------------------------------------------
 * Files
 * ----------------------------------------------------------------
 */

/* The text of a file, or NULL. */
static char *
read_file(const char *path)
{
	FILE	   *in = fopen(path, "r");
	char	   *text = NULL;
	size_t		size = 0;
	FILE	   *copy;
	int			c;

	if (in == NULL)
		return NULL;
	copy = open_memstream(&text, &size);
	while ((c = getc(in)) != EOF)
		putc(c, copy);
	fclose(copy);
	fclose(in);
	return text;
}

static int
write_file(const char *path, const char *text)
{
	FILE	   *out = fopen(path, "w");
	int			written;

	if (out == NULL)
		return 0;
	written = fputs(text, out) >= 0;
	return fclose(out) == 0 && written;
}

static void
play_file(const char *path, int rewrite)
{
	Script		script = {path, read_file(path), NULL, 0, NULL, 0};
	char	   *result = NULL;
	size_t		size = 0;

	if (script.text == NULL)
	{
		ok(0, "%s can be read", path);
		return;
	}
	script.result = open_memstream(&result, &size);
	script.next = script.text;
	while (*script.next != '\0' && !begins_scenario(script.next))
	{
		size_t		length = line_length(script.next);

		fwrite(script.next, 1, length, script.result);
		script.next += length;
		script.line++;
	}
	while (*script.next != '\0')
		play_scenario(&script, rewrite);
	fclose(script.result);
	if (rewrite)
		ok(script.failures == 0 && write_file(path, result), "%s is rewritten", path);
	free(result);
	free(script.text);
}

static int
is_script(const struct dirent *entry)
{
	size_t		length = strlen(entry->d_name);

	return length > 4 && strcmp(entry->d_name + length - 4, ".txt") == 0;
}

static void
play_directory(const char *directory, int rewrite)
{
	struct dirent **names = NULL;
	int			n = scandir(directory, &names, is_script, alphasort);
	int			i;

	ok(n > 0, "there are scenarios in %s", directory);
	for (i = 0; i < n; i++)
	{
		char		path[1024];

		snprintf(path, sizeof(path), "%s/%s", directory, names[i]->d_name);
		play_file(path, rewrite);
		free(names[i]);
	}
	free(names);
}

int
main(int argc, char **argv)
{
	int			rewrite = argc > 1 && strcmp(argv[1], "--rewrite") == 0;
	const char *directory = getenv("PGRAFT_SCENARIOS");
	int			i;

	for (i = 1 + rewrite; i < argc; i++)
		play_file(argv[i], rewrite);
	if (argc == 1 + rewrite)
		play_directory(directory != NULL ? directory : "test/engine", rewrite);
	return tap_done();
}
