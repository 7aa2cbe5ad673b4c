/*-------------------------------------------------------------------------
 *
 * test_ha_tables.c
 *	  Runs the scenarios in test/document on the cluster document.
 *
 *	test_ha_tables [--rewrite] [FILE ...]
 *
 * Run it in the source tree, or set PGRAFT_TABLES to the directory with the files.
 * "--rewrite" replaces the answers in the files by what the document answers now:
 * "git diff" shows what a change of the rules has changed.  For a new scenario write
 * its title and its commands alone, rewrite, and read whether the answers are right.
 *
 * A file has scenarios.  A line that begins in the first column is the title of one.
 * The indented lines below it are its steps, in four columns:
 *
 *	before | command | result | what the command changed
 *
 *	before	epoch, phase and primary: "2 assigned 3"
 *	result	"done", "unchanged", "stale: ..." or "refused: ..."; a question's answer
 *	changed	parts of the document with their new values; "no PART" = it is there no more:
 *			sync and next sync (the sets in force), reports ("2:1/500": member 2 has WAL
 *			of epoch 1 up to 500), failure (why the last switchover was given up),
 *			"2 needs 400" (WAL from there on), "2 says" (its problems), and others
 *
 * Empty lines, and those that begin with "#", mean nothing.  A command is
 *
 *	KIND [MEMBER] [VALUE] [FIELD=VALUE ...]
 *
 * KIND and FIELD are named as in ha_document.h.  A VALUE without a name is that of the
 * kind's main field; a yes-or-no field is set by its name alone.  A text with blanks is
 * in quotes.  What is left out is filled with what is right at that moment (ha_text_
 * command.c).  "-1" is one less than that, for words that come late: "epoch=-1".
 *
 *	1/500	WAL of epoch 1 up to position 500; "1/500@9#7": on timeline 9, with tag 7
 *	1/1,2,3	a sync set: commits wait for one of the standbys among members 1, 2 and 3
 *
 * These are no commands:
 *
 *	cluster N [SET]	begins again with N members, of which 1 is the primary of epoch 1
 *	level N			gives the document that format version (version.h); it begins without one
 *	patience		the timeouts in force for a member whose own are 100 and 200
 *	judge WAL		what a member with that WAL must do
 *	shared WAL		up to where its WAL is also the primary's
 *	last_wal ID		whether that member may wait for the last WAL of a lost primary
 *	lagged			whom ACCEPT_LAG would choose
 *	spare IDS		how many of these members can be lost
 *	part ID			whether that member may lead by itself, and whether commits may wait for it
 *	taken			the last timeline that the history rules out for a promotion
 *	epoch N			what the history says of an epoch
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <dirent.h>

#include "ha_fixture.h"
#include "ha_text.h"
#include "ha_wording.h"
#include "tap.h"

#define MAX_LINES 200			/* in a scenario */
#define NOT_UNDERSTOOD "not understood: "
#define BROKEN "BROKEN: "

typedef enum Column
{
	BEFORE,
	COMMAND,
	RESULT,
	CHANGED,
	N_COLUMNS
} Column;

typedef struct Line
{
	int			number;			/* in the file */
	bool		is_step;
	char		text[HA_TEXT_SIZE]; /* as the file has it */
	char		wanted[N_COLUMNS][HA_TEXT_SIZE];
	char		found[N_COLUMNS][HA_TEXT_SIZE];
} Line;

static Line lines[MAX_LINES];	/* of the present scenario */
static int	n_lines;
static bool kinds_done[PGRAFT_HA_LAST_KIND + 1];	/* that changed a document
													 * somewhere */

static void read_line(char *text, int number);
static void split_step(Line *line);
static void run_step(Line *line);
static void run_command(Line *line);
static void answer_part(uint32 id, char *answer);
static bool ask(const char *text, char *answer);
static bool begin_cluster(const char *text);
static void check_scenario(const char *file, const char *title, bool rewrite);
static bool is_right(const Line *line, bool rewrite);
static void write_scenario(FILE *out);
static void run_file(const char *path, bool rewrite);
static void run_directory(const char *path, bool rewrite);

/* ----------------------------------------------------------------
 * Files
 * ----------------------------------------------------------------
 */

int
main(int argc, char **argv)
{
	const char *directory = getenv("PGRAFT_TABLES");
	bool		rewrite = argc > 1 && strcmp(argv[1], "--rewrite") == 0;
	int			first = rewrite ? 2 : 1;
	int			kind;
	int			i;

	for (i = first; i < argc; i++)
		run_file(argv[i], rewrite);
	if (first < argc)
		return tap_done();

	run_directory(directory != NULL ? directory : "test/document", rewrite);
	for (kind = PGRAFT_HA_MEMBER; kind <= PGRAFT_HA_LAST_KIND && kinds_done[kind]; kind++)
		;
	if (!ok(kind > PGRAFT_HA_LAST_KIND, "each kind of command changes the document in some scenario"))
		printf("#   no scenario has \"%s\"\n", pgraft_ha_command_name(kind));
	return tap_done();
}

static int
is_table(const struct dirent *entry)
{
	size_t		length = strlen(entry->d_name);

	return length > 4 && strcmp(entry->d_name + length - 4, ".txt") == 0;
}

static void
run_directory(const char *path, bool rewrite)
{
	struct dirent **entries;
	int			n = scandir(path, &entries, is_table, alphasort);
	int			i;

	ok(n > 0, "there are tables in %s", path);
	for (i = 0; i < n; i++)
	{
		char		file[HA_TEXT_SIZE];

		snprintf(file, sizeof(file), "%s/%s", path, entries[i]->d_name);
		run_file(file, rewrite);
		free(entries[i]);
	}
	if (n >= 0)
		free(entries);
}

static void
run_file(const char *path, bool rewrite)
{
	FILE	   *in = fopen(path, "r");
	char		new_path[HA_TEXT_SIZE];
	FILE	   *out = NULL;
	char		title[HA_TEXT_SIZE] = "";
	char		text[HA_TEXT_SIZE];
	int			number = 0;

	if (in == NULL)
	{
		ok(false, "%s can be read", path);
		return;
	}
	snprintf(new_path, sizeof(new_path), "%s.new", path);
	if (rewrite)
		out = fopen(new_path, "w");
	n_lines = 0;
	for (;;)
	{
		bool		more = fgets(text, sizeof(text), in) != NULL;

		if (!more || strchr("\t #\n", text[0]) == NULL)
		{
			/* a title ends the scenario before it */
			check_scenario(path, title, rewrite);
			if (out != NULL)
				write_scenario(out);
			n_lines = 0;
			text[strcspn(text, "\n")] = '\0';
			strlcpy(title, more ? text : "", sizeof(title));
			begin_empty();
		}
		if (!more)
			break;
		read_line(text, ++number);
	}
	fclose(in);
	if (rewrite && (out == NULL || fclose(out) != 0 || rename(new_path, path) != 0))
		ok(false, "%s can be written", path);
}

/* Adds a line to the scenario, and runs it if it is a step. */
static void
read_line(char *text, int number)
{
	Line	   *line = &lines[n_lines++];

	if (n_lines > MAX_LINES)
	{
		printf("not ok - line %d: a scenario has at most %d lines\n", number, MAX_LINES);
		exit(1);
	}
	memset(line, 0, sizeof(*line));
	text[strcspn(text, "\n")] = '\0';
	strlcpy(line->text, text, sizeof(line->text));
	line->number = number;
	line->is_step = (text[0] == '\t' || text[0] == ' ') && text[strspn(text, "\t ")] != '#';
	if (line->is_step)
	{
		split_step(line);
		run_step(line);
	}
}

/* Without any bar it is a command alone. */
static void
split_step(Line *line)
{
	const char *text = line->text;
	int			column = strchr(text, '|') == NULL ? COMMAND : BEFORE;

	for (; column < N_COLUMNS; column++)
	{
		size_t		size = strcspn(text, "|");
		size_t		length = size;
		size_t		skipped = strspn(text, "\t ");

		while (length > skipped && strchr("\t ", text[length - 1]) != NULL)
			length--;
		if (length > skipped)
			memcpy(line->wanted[column], text + skipped, length - skipped);
		if (text[size] == '\0')
			break;
		text += size + 1;
	}
}

static void
check_scenario(const char *file, const char *title, bool rewrite)
{
	const char *name = strrchr(file, '/');
	int			n_steps = 0;
	int			n_wrong = 0;
	int			i;

	for (i = 0; i < n_lines; i++)
	{
		n_steps += lines[i].is_step;
		n_wrong += !is_right(&lines[i], rewrite);
	}
	if (title[0] == '\0' && n_steps == 0)
		return;					/* what comes before the first title */
	if (ok(title[0] != '\0' && n_steps > 0 && n_wrong == 0, "%s: %s",
		   name != NULL ? name + 1 : file, title[0] != '\0' ? title : "the first scenario has a title"))
		return;
	for (i = 0; i < n_lines; i++)
	{
		char		(*wanted)[HA_TEXT_SIZE] = lines[i].wanted;
		char		(*found)[HA_TEXT_SIZE] = lines[i].found;

		if (!is_right(&lines[i], rewrite))
			printf("#   %s:%d: %s\n#     wanted: %s | %s | %s\n#     found:  %s | %s | %s\n", file,
				   lines[i].number, found[COMMAND], wanted[BEFORE], wanted[RESULT], wanted[CHANGED],
				   found[BEFORE], found[RESULT], found[CHANGED]);
	}
}

/* Some answers are wrong whatever the file says. */
static bool
is_right(const Line *line, bool rewrite)
{
	int			column;

	if (strncmp(line->found[RESULT], NOT_UNDERSTOOD, strlen(NOT_UNDERSTOOD)) == 0 ||
		strncmp(line->found[CHANGED], BROKEN, strlen(BROKEN)) == 0)
		return false;
	for (column = 0; column < N_COLUMNS && !rewrite; column++)
	{
		if (strcmp(line->wanted[column], line->found[column]) != 0)
			return false;
	}
	return true;
}

/* Columns are as wide as their longest text that has another column behind it. */
static void
write_scenario(FILE *out)
{
	int			width[N_COLUMNS] = {0};
	int			last;
	int			column;
	int			i;

	for (i = 0; i < n_lines; i++)
	{
		for (column = 0; column < N_COLUMNS - 1; column++)
		{
			if (column < RESULT || lines[i].found[column + 1][0] != '\0')
				width[column] = Max(width[column], (int) strlen(lines[i].found[column]));
		}
	}
	for (i = 0; i < n_lines; i++)
	{
		if (!lines[i].is_step)
		{
			fprintf(out, "%s\n", lines[i].text);
			continue;
		}
		for (last = N_COLUMNS - 1; last > RESULT && lines[i].found[last][0] == '\0'; last--)
			;
		for (column = 0; column < last; column++)
			fprintf(out, "%s%-*s", column == 0 ? "\t" : " | ", width[column], lines[i].found[column]);
		fprintf(out, " |%s%s\n", lines[i].found[last][0] != '\0' ? " " : "", lines[i].found[last]);
	}
}

/* ----------------------------------------------------------------
 * Steps
 * ----------------------------------------------------------------
 */

static void
run_step(Line *line)
{
	const char *text = line->wanted[COMMAND];
	char		set[HA_TEXT_SIZE];

	strlcpy(line->found[COMMAND], text, HA_TEXT_SIZE);
	if (strncmp(text, "cluster ", 8) == 0)
	{
		if (!begin_cluster(text + 8))
			strlcpy(line->found[RESULT], NOT_UNDERSTOOD "the sync set cannot be read", HA_TEXT_SIZE);
		ha_text_of_set(&document.sync, set);
		ha_text_of_epoch(&document, line->found[CHANGED]);
		strlcat(line->found[CHANGED], "; sync ", HA_TEXT_SIZE);
		strlcat(line->found[CHANGED], set, HA_TEXT_SIZE);
		return;
	}
	ha_text_of_epoch(&document, line->found[BEFORE]);
	if (!ask(text, line->found[RESULT]))
		run_command(line);
}

/* "N [SET]" */
static bool
begin_cluster(const char *text)
{
	const char *set = strchr(text, ' ');
	PgraftHaCommand command;

	begin_alone(atoi(text));
	if (set == NULL)
		return true;
	command = make(PGRAFT_HA_SYNC_BEGIN, 1);
	return ha_text_to_set(set + 1, &command.as.sync_begin.next) && apply(command) == PGRAFT_HA_DONE &&
		end_change() == PGRAFT_HA_DONE;
}

static void
run_command(Line *line)
{
	static const char *const result_names[] = {"done", "unchanged", "stale", "refused"};
	static PgraftHaDocument before;
	char	   *result = line->found[RESULT];
	PgraftHaCommand command;
	PgraftHaResult outcome;
	const char *why;
	const char *wrong = ha_text_to_command(line->found[COMMAND], &command);

	if (wrong != NULL)
	{
		snprintf(result, HA_TEXT_SIZE, NOT_UNDERSTOOD "%s", wrong);
		return;
	}
	before = document;
	outcome = pgraft_ha_document_apply(&document, &command, &why);
	strlcpy(result, result_names[outcome], HA_TEXT_SIZE);
	if (outcome >= PGRAFT_HA_STALE)
	{
		strlcat(result, ": ", HA_TEXT_SIZE);
		strlcat(result, why, HA_TEXT_SIZE);
	}
	if (outcome == PGRAFT_HA_DONE)
	{
		kinds_done[command.kind] = true;
		ha_text_of_changes(&before, &document, line->found[CHANGED]);
	}
	else if (memcmp(&before, &document, sizeof(document)) != 0)
		strlcpy(line->found[CHANGED], BROKEN "the document was changed all the same", HA_TEXT_SIZE);
	if (!ignores_wording(&before, &command))
		strlcpy(line->found[CHANGED], BROKEN "the effect depends on the wording of a reason", HA_TEXT_SIZE);
	wrong = pgraft_ha_document_check(&document);
	if (wrong != NULL)
		snprintf(line->found[CHANGED], HA_TEXT_SIZE, BROKEN "it does not hold any more that %s", wrong);
}

static void
answer_part(uint32 id, char *answer)
{
	static const char *const eligibilities[] = {"commits wait for it", "commits wait for it in need",
	"commits never wait for it"};
	const PgraftHaMember *member = pgraft_ha_find_member(&document, id);

	snprintf(answer, HA_TEXT_SIZE, "%s, %s",
			 pgraft_ha_may_lead(&document, member) ? "may lead" : "leads only by hand",
			 eligibilities[pgraft_ha_sync_eligibility(&document, member)]);
}

/* False when the text is no question. */
static bool
ask(const char *text, char *answer)
{
	const char *argument = strchr(text, ' ');
	PgraftHaWalEnd wal;
	PgraftHaSyncSet set;
	const PgraftHaEpoch *entry;
	uint64		number;

	argument = argument != NULL ? argument + 1 : "";
	if (strcmp(text, "lagged") == 0)
	{
		uint32		id = pgraft_ha_choose_lagged(&document, &number);

		if (id == 0)
			strlcpy(answer, "nobody", HA_TEXT_SIZE);
		else
			snprintf(answer, HA_TEXT_SIZE, "%u lacks %llu", id, (unsigned long long) number);
	}
	else if (strncmp(text, "level ", 6) == 0)
		document.format_version = atoi(argument);
	else if (strcmp(text, "patience") == 0)
		snprintf(answer, HA_TEXT_SIZE, "%llu %llu", (unsigned long long) pgraft_ha_failover_timeout(&document, 100),
				 (unsigned long long) pgraft_ha_stall_timeout(&document, 200));
	else if (strncmp(text, "judge ", 6) == 0 && ha_text_to_wal(argument, &wal))
	{
		int			state = pgraft_ha_check_wal(&document, wal.epoch, wal.tag, wal.timeline, wal.lsn);

		strlcpy(answer, pgraft_ha_member_state_name(state), HA_TEXT_SIZE);
	}
	else if (strncmp(text, "shared ", 7) == 0 && ha_text_to_wal(argument, &wal))
	{
		number = pgraft_ha_shared_wal(&document, wal.epoch, wal.tag, wal.timeline, wal.lsn);
		strlcpy(answer, "not known", HA_TEXT_SIZE);
		if (number != 0)
			snprintf(answer, HA_TEXT_SIZE, "%llu", (unsigned long long) number);
	}
	else if (strncmp(text, "last_wal ", 9) == 0)
		strlcpy(answer, pgraft_ha_last_wal_may_come(&document, (uint32) atoi(argument)) ? "yes" : "no",
				HA_TEXT_SIZE);
	else if (strncmp(text, "spare ", 6) == 0 && ha_text_to_set(argument, &set))
		snprintf(answer, HA_TEXT_SIZE, "%d", pgraft_ha_spare_members(&document, set.members, set.n));
	else if (strncmp(text, "part ", 5) == 0)
		answer_part((uint32) atoi(argument), answer);
	else if (strcmp(text, "taken") == 0)
		snprintf(answer, HA_TEXT_SIZE, "%u",
				 pgraft_ha_taken_timeline(&document) + pgraft_ha_unrecorded_timelines(&document));
	else if (strncmp(text, "epoch ", 6) == 0)
	{
		entry = pgraft_ha_find_epoch(&document, (uint64) atoi(argument));
		strlcpy(answer, "not known", HA_TEXT_SIZE);
		if (entry != NULL)
			ha_text_of_history(entry, answer);
	}
	else
		return false;
	return true;
}
