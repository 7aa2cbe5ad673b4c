/*-------------------------------------------------------------------------
 *
 * test_history.c
 *	  The history checker accepts what is linearizable and rejects what is not.
 *
 * The directories test/history/good and test/history/bad hold one recorded
 * history each file; PGRAFT_HISTORIES names their parent (default: as seen from
 * the source tree).  A line "# report: TEXT" names the rule that a bad one must break.
 * Two generated histories show that size is no obstacle.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <dirent.h>

#include "history.h"
#include "tap.h"

#define MANY 10000

#define REPORT "# report: "

/* A line of a call is written as it was read. */
static bool
is_printed_again(const char *line)
{
	History    *history = history_new();
	char		printed[4096] = "";
	FILE	   *file = fmemopen(printed, sizeof(printed), "w");

	(void) history_add_line(history, line);
	history_print(history, file);
	fclose(file);
	history_free(history);
	return line[0] == '#' || strcmp(printed, line) == 0;
}

static int
check_directory(const char *parent, const char *name, HistoryResult wanted)
{
	char		path[1024];
	DIR		   *directory;
	struct dirent *entry;
	int			n = 0;

	snprintf(path, sizeof(path), "%s/%s", parent, name);
	directory = opendir(path);
	while (directory != NULL && (entry = readdir(directory)) != NULL)
	{
		char		file_path[2048];
		char		line[4096];
		char		rule[4096] = "";
		History    *history;
		FILE	   *file;
		char	   *report = NULL;
		const char *wrong = NULL;

		if (entry->d_name[0] == '.')
			continue;
		snprintf(file_path, sizeof(file_path), "%s/%s", path, entry->d_name);
		file = fopen(file_path, "r");
		history = history_new();
		while (file != NULL && wrong == NULL && fgets(line, sizeof(line), file) != NULL)
		{
			wrong = is_printed_again(line) ? history_add_line(history, line) : "printed differently";
			(void) sscanf(line, REPORT "%4000[^\n]", rule);
		}
		if (file != NULL)
			fclose(file);
		ok(file != NULL && wrong == NULL && history_check(history, &report) == wanted,
		   "%s/%s", name, entry->d_name);
		if (wanted == HISTORY_BAD)
			ok(report != NULL && strstr(report, "line ") != NULL && strstr(report, rule) != NULL,
			   "the report on %s names lines and its rule", entry->d_name);
		free(report);
		history_free(history);
		n++;
	}
	if (directory != NULL)
		closedir(directory);
	return n;
}

/* One writer and one reader in turn, half of the writes of unknown outcome. */
static HistoryResult
check_many(int spoil)
{
	History    *history = history_new();
	HistoryOperation operation;
	HistoryResult outcome;
	char	   *report;
	char		value[32];
	int			i;

	for (i = 0; i < MANY; i++)
	{
		memset(&operation, 0, sizeof(operation));
		operation.client = "w";
		operation.key = "x";
		operation.start = i * 10;
		operation.end = i % 2 ? HISTORY_UNKNOWN_END : i * 10 + 3;
		snprintf(value, sizeof(value), "%d", i);
		operation.argument = history_value(history, value);
		history_add(history, &operation);
		operation.kind = HISTORY_READ;
		operation.client = "r";
		operation.start = i * 10 + 5;
		operation.end = i * 10 + 6;
		snprintf(value, sizeof(value), "%d", i % 4 == 1 ? i - 1 : i);
		operation.result = history_value(history, value);
		operation.argument = 0;
		if (i == spoil)
			operation.result = history_value(history, "0");
		history_add(history, &operation);
	}
	outcome = history_check(history, &report);
	free(report);
	history_free(history);
	return outcome;
}

static void
test_refused_lines(void)
{
	static const char *const lines[] = {
		"a\t1\t2\twrite\tx\t1\t-", "a\t1\t2\twrite\tx\t1\t-\tok\tmore", "a\tone\t2\twrite\tx\t1\t-\tok",
		"a\t2\t1\twrite\tx\t1\t-\tok", "a\t1\t2\tpop\tx\t1\t-\tok", "a\t1\t2\tcas\tx\t1\t2\tmaybe",
		"a\t1\t2\tappend\tx\t1\t-\tlast", "a\t1\t2\twrite\tx\t1\t-\tunknown",
		"a\t1\t2\tkv_write\t-\tput x\t-\t1", "a\t1\t2\tkv_write\t-\tdelete x\t-\t1",
		"a\t1\t2\tkv_write\t-\tput x 1, fence\t-\t1", "a\t1\t2\tkv_write\t-\tput x 1\t-\tended",
		"a\t1\t2\tkv_write\t-\tput x 1\t-\tfailed", "a\t1\t2\tlock\tl\ta\tlong\t1",
		"a\t1\t2\tlease\t-\t-\t9\tno", "a\t1\t2\trenew\t-\t1\t-\tmaybe",
		"a\t1\t2\tchanges\t-\t0\t-\t1 put x 1", "a\t1\t2\tchanges\t-\t0\t-\t1 position, 2 delete x"
	};
	History    *history = history_new();
	size_t		i;

	for (i = 0; i < lengthof(lines); i++)
		ok(history_add_line(history, lines[i]) != NULL, "refused: %s", lines[i]);
	ok(history_add_line(history, "# a comment") == NULL && history_add_line(history, "\n") == NULL &&
	   history_size(history) == 0, "comments and empty lines add nothing");
	history_free(history);
}

int
main(void)
{
	const char *parent = getenv("PGRAFT_HISTORIES");

	if (parent == NULL)
		parent = "test/history";
	ok(check_directory(parent, "good", HISTORY_GOOD) >= 17,
	   "each of the good histories is accepted");
	ok(check_directory(parent, "bad", HISTORY_BAD) >= 48, "each of the bad histories is rejected");
	ok(check_many(-1) == HISTORY_GOOD,
	   "%d writes are accepted, half of them of unknown outcome", MANY);
	ok(check_many(MANY - 3) == HISTORY_BAD, "one stale read near the end of %d writes is found",
	   MANY);
	test_refused_lines();
	return tap_done();
}
