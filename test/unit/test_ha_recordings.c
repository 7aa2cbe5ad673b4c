/*-------------------------------------------------------------------------
 *
 * test_ha_recordings.c
 *	  Replays recorded logs, and expects the documents that a release has computed from them.
 *
 *	test_ha_recordings [FILE ...]
 *	test_ha_recordings --record <STEPS >FILE
 *
 * Run it in the source tree, or set PGRAFT_TABLES to the directory test/document.
 * test/document/recordings/README.md describes the files, and how to record one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <glob.h>

#include "pgraft/bytes.h"
#include "pgraft/ha_document.h"
#include "pgraft/version.h"

#include "ha_wording.h"
#include "tap.h"

#define LINE_SIZE (2 * PGRAFT_HA_DOCUMENT_MAX + 100)
#define ANSWER_SIZE 64
#define SEPARATOR " | "

static PgraftHaDocument document;
static bool depends_on_wording;
static bool is_replayed[PGRAFT_MAX_FORMAT_VERSION + 1];

/* Returns the document's part of the state hash. */
static uint64
hash_of(const PgraftHaDocument *hashed)
{
	static unsigned char bytes[PGRAFT_HA_DOCUMENT_MAX];

	return pgraft_digest_bytes(1, bytes, pgraft_ha_document_encode(hashed, bytes));
}

/* Reads hexadecimal digits, among which "g" to "z" stand for 1 to 20 zero bytes.  Returns the length. */
static size_t
read_bytes(const char *text, unsigned char *bytes, size_t size)
{
	size_t		length = 0;

	memset(bytes, 0, size);
	while (length < size && *text != '\0')
	{
		char		digits[3] = {text[0], text[1], '\0'};

		if (*text >= 'g' && *text <= 'z')
			length += (size_t) (*text++ - 'f');
		else
		{
			bytes[length++] = (unsigned char) strtoul(digits, NULL, 16);
			text += strlen(digits);
		}
	}
	return Min(length, size);
}

/* Performs a step on the document, and writes its answer.  Returns false if the step cannot be read. */
static bool
run_step(const char *step, char *answer)
{
	static const char *const result_names[] = {"done", "unchanged", "stale", "refused"};
	static unsigned char bytes[PGRAFT_HA_DOCUMENT_MAX];
	const char *argument = strchr(step, ' ');
	PgraftHaResult result = PGRAFT_HA_DONE;
	PgraftHaCommand command;
	const char *why;

	if (argument++ == NULL)
		return false;
	if (strncmp(step, "seed ", 5) == 0)
		pgraft_ha_document_init(&document);
	else if (strncmp(step, "format ", 7) == 0)
		pgraft_ha_document_set_format_version(&document, Min(atoi(argument), PGRAFT_MAX_FORMAT_VERSION));
	else if (strncmp(step, "snapshot ", 9) == 0)
	{
		if (!pgraft_ha_document_decode(&document, bytes, read_bytes(argument, bytes, sizeof(bytes))))
			return false;
	}
	else if (pgraft_ha_command_decode(&command, bytes, read_bytes(argument, bytes, sizeof(bytes))))
	{
		depends_on_wording |= !ignores_wording(&document, &command);
		result = pgraft_ha_document_apply(&document, &command, &why);
		is_replayed[document.format_version] = true;
	}
	else
		return false;
	snprintf(answer, ANSWER_SIZE, "%s %016llx", result_names[result], (unsigned long long) hash_of(&document));
	return true;
}

/*
 * Returns whether a member that loads a snapshot now has the same document as one that has replayed the log,
 * also after the rise to the newest format version, which encodes every field.
 */
static bool
snapshot_loses_nothing(void)
{
	static unsigned char bytes[PGRAFT_HA_DOCUMENT_MAX];
	static PgraftHaDocument replayed;
	static PgraftHaDocument loaded;

	replayed = document;
	if (!pgraft_ha_document_decode(&loaded, bytes, pgraft_ha_document_encode(&replayed, bytes)))
		return false;
	pgraft_ha_document_set_format_version(&replayed, PGRAFT_MAX_FORMAT_VERSION);
	pgraft_ha_document_set_format_version(&loaded, PGRAFT_MAX_FORMAT_VERSION);
	return hash_of(&replayed) == hash_of(&loaded) && pgraft_ha_document_check(&replayed) == NULL;
}

/* Replays one line of a recording.  Returns what is wrong, or NULL. */
static const char *
replay_line(char *line)
{
	static char complaint[3 * ANSWER_SIZE];
	char	   *recorded = strstr(line, SEPARATOR);
	char		answer[ANSWER_SIZE];

	if (recorded == NULL)
		return "the line has no answer";
	*recorded = '\0';
	recorded += strlen(SEPARATOR);
	if (!run_step(line, answer))
		return "the step cannot be decoded";
	if (strcmp(answer, recorded) == 0)
		return snapshot_loses_nothing() ? NULL : "a snapshot would lose a part of the document";
	snprintf(complaint, sizeof(complaint), "the answer is \"%s\", but was \"%.*s\"", answer, ANSWER_SIZE, recorded);
	return complaint;
}

/* Reads the next line, without its end.  Returns NULL after the last one. */
static char *
read_line(FILE *in)
{
	static char line[LINE_SIZE];

	if (fgets(line, sizeof(line), in) == NULL)
		return NULL;
	line[strcspn(line, "\n")] = '\0';
	return line;
}

static void
replay_file(const char *path)
{
	FILE	   *in = fopen(path, "r");
	const char *complaint = NULL;
	char	   *line;
	int			number = 0;

	if (in == NULL)
	{
		ok(false, "%s can be read", path);
		return;
	}
	while (complaint == NULL && (line = read_line(in)) != NULL)
	{
		number++;
		complaint = replay_line(line);
	}
	fclose(in);
	if (!ok(complaint == NULL && number > 0, "%s gives the recorded documents", path))
		printf("#   %s:%d: %s\n", path, number, complaint != NULL ? complaint : "the file is empty");
}

/* Copies the steps from the standard input to the output, each with its answer.  Returns the exit status. */
static int
record(void)
{
	char		answer[ANSWER_SIZE];
	char	   *step;

	while ((step = read_line(stdin)) != NULL)
	{
		if (!run_step(step, answer))
		{
			fprintf(stderr, "cannot decode the step \"%s\"\n", step);
			return 1;
		}
		printf("%s" SEPARATOR "%s\n", step, answer);
	}
	return 0;
}

int
main(int argc, char **argv)
{
	const char *directory = getenv("PGRAFT_TABLES");
	char		pattern[MAXPGPATH];
	glob_t		files = {0};

	if (argc == 2 && strcmp(argv[1], "--record") == 0)
		return record();
	for (int i = 1; i < argc; i++)
		replay_file(argv[i]);
	if (argc > 1)
		return tap_done();

	snprintf(pattern, sizeof(pattern), "%s/recordings/*.txt", directory != NULL ? directory : "test/document");
	ok(glob(pattern, 0, NULL, &files) == 0, "there are files %s", pattern);
	for (size_t i = 0; i < files.gl_pathc; i++)
		replay_file(files.gl_pathv[i]);
	globfree(&files);
	ok(!depends_on_wording, "other reasons would change the effect of no command");

	/* the newest format version may be unreleased */
	for (int version = 0; version < PGRAFT_MAX_FORMAT_VERSION; version++)
		ok(is_replayed[version], "a recording has commands of format version %d", version);
	return tap_done();
}
