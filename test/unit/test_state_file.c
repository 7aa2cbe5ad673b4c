/*-------------------------------------------------------------------------
 *
 * test_state_file.c
 *	  State files (pgraft/state_file.h): a failed write keeps the old text, and damaged is not absent.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_state_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/state_file.h"

#include <unistd.h>

#include "tap.h"

static const PgraftFileStyle style = {".tmp", 0600, NULL};

static bool
write_text(const char *path, const char *contents)
{
	return pgraft_write_state_file(path, contents, strlen(contents), &style, NULL);
}

static bool
has_text(const char *path, const char *wanted)
{
	PgraftError error;
	char	   *found = pgraft_read_state_file(path, &error);
	bool		has = found != NULL && strcmp(found, wanted) == 0 && error.code == PGRAFT_OK;

	free(found);
	return has;
}

static void
test_files(void)
{
	char		long_text[5000] = "";
	PgraftError error;
	char	   *found;

	ok(pgraft_read_state_file("state", &error) == NULL && error.code == PGRAFT_OK, "a missing file is absent");
	ok(write_text("state", "") && has_text("state", ""), "an empty file is not absent");
	memset(long_text, 'x', sizeof(long_text) - 1);
	ok(write_text("state", long_text) && has_text("state", long_text), "a long file is read whole");
	ok(mkdir("state.tmp", 0700) == 0 && !pgraft_write_state_file("state", "new", 3, &style, &error) &&
	   errno == EISDIR && error.code == PGRAFT_ERR_IO, "a failed write has an error and errno");
	ok(has_text("state", long_text), "a failed write keeps the old text");
	found = pgraft_read_state_file("state.tmp", &error);
	ok(found != NULL && found[0] == '\0' && error.code == PGRAFT_ERR_IO, "a file that cannot be read is not absent");
	free(found);
	ok(rmdir("state.tmp") == 0 && pgraft_remove_state_file("state", &error) &&
	   pgraft_remove_state_file("state", &error) && access("state", F_OK) != 0, "a removal can be repeated");
}

int
main(void)
{
	char		directory[MAXPGPATH];

	snprintf(directory, sizeof(directory), "%s/state-XXXXXX", getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp");
	if (mkdtemp(directory) == NULL || chdir(directory) != 0)
		return 1;
	test_files();
	ok(rmdir(directory) == 0, "no temporary file is left");
	return tap_done();
}
