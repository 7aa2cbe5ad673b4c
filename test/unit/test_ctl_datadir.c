/*-------------------------------------------------------------------------
 *
 * test_ctl_datadir.c
 *	  The readers of PostgreSQL's formats, and files that cannot be read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_datadir.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pgraft/archive_files.h"
#include "pgraft/claim.h"
#include "pgraft/wal_text.h"

#include "datadir/datadir.h"
#include "datadir/journal.h"
#include "machine/machine.h"
#include "repair/repair.h"
#include "restore/restore.h"
#include "server/server.h"

#include "messages.h"
#include "tap.h"

#define LABEL "START WAL LOCATION: 1/A2000028 (file 0000000B00000001000000A2)\nCHECKPOINT LOCATION: 1/A2000060\n"

static void
test_texts(void)
{
	const char *history = "1\t0/3000158\tno recovery target specified\n\n# note\n \r\n" PGRAFT_PLACEHOLDER "3\t1A/0\tat restore point \"a\"";
	PgraftBackupLabel label;
	uint32		timeline;
	uint64		lsn;

	is_u64(pgraft_parse_lsn("16/B374D848"), UINT64CONST(0x16B374D848), "a position is read");
	is_u64(pgraft_parse_lsn("0/03000028"), 0x3000028, "a position can have leading zeros, as in PostgreSQL 19");
	is_u64(pgraft_parse_lsn("16"), 0, "half of a position is none");
	ok(pgraft_next_switch(&history, &timeline, &lsn) && timeline == 1 && lsn == 0x3000158, "the first entry of a history is read");
	ok(pgraft_next_switch(&history, &timeline, &lsn) && timeline == 0 && lsn == 0,
	   "blank lines and comments are skipped, but a placeholder is an entry");
	ok(pgraft_next_switch(&history, &timeline, &lsn) && timeline == 3 && lsn == UINT64CONST(0x1A00000000),
	   "the last entry needs no newline");
	ok(!pgraft_next_switch(&history, &timeline, &lsn) && timeline == 3, "the end of a history changes nothing");
	ok(pgraft_parse_backup_label(LABEL "BACKUP METHOD: streamed\n", &label) && label.timeline == 11 &&
	   label.start == UINT64CONST(0x1A2000028) && label.checkpoint == UINT64CONST(0x1A2000060) &&
	   strcmp(label.first_segment, "0000000B00000001000000A2") == 0, "a backup label is read");
	ok(!pgraft_parse_backup_label(PGRAFT_CLAIM_WORDS, &label), "a claim is no backup label");
}

/* Checks a call that has run since catch_messages(). */
static void
has_failed(bool result, const char *message, const char *what)
{
	const char *said = caught_messages();

	if (!ok(!result && strstr(said, message) != NULL, "%s", what))
		printf("# %s\n", said);
}

/* A directory in the place of a file cannot be read, even by root. */
static void
make_unreadable(const char *path)
{
	(void) unlink(path);
	ctl_exit_unless(ctl_make_directory(path, 0700));
}

static void
test_control_file(void)
{
	const char *path = "data/" CTL_CONTROL_FILE;
	ControlFileData control;
	uint64		id = 1;

	ok(ctl_read_system_id(path, &id) && id == 0, "a directory without a control file has no system identifier");
	ctl_exit_unless(ctl_write_file(path, "AAAAAAAA of another version", 0600));
	ok(ctl_read_system_id(path, &id) && id == UINT64CONST(0x4141414141414141), "the identifier needs no valid checksum");
	ok(ctl_read_control("data", &control) == CTL_CONTROL_DAMAGED, "the other fields of that file are not used");
	ctl_exit_unless(ctl_write_file(path, "AAAA", 0600));
	catch_messages();
	has_failed(ctl_read_system_id(path, &id), "is damaged", "a truncated control file is not absent");
	make_unreadable(path);
	catch_messages();
	has_failed(ctl_read_system_id(path, &id), "could not read", "an unreadable control file is not absent");
	ok(ctl_read_control("data", &control) == CTL_CONTROL_UNREADABLE, "an unreadable control file is not damaged");
}

static void
test_history_file(void)
{
	const char *path = "data/pg_wal/0000000A.history";
	const char *text;

	ok(ctl_read_own_history("data", 1, &text) && text[0] == '\0', "the first timeline has an empty history");
	ctl_exit_unless(ctl_write_file(path, "9\t0/30\tno recovery target specified\n", 0600));
	ok(ctl_read_own_history("data", 10, &text) && ctl_last_fork(text) == 0x30, "a history file is found by its timeline");
	make_unreadable(path);
	catch_messages();
	has_failed(ctl_check_followed_timeline("data", 10, false), "could not read file \"data/pg_wal/0000000A.history\"",
			   "a restore whose history cannot be read does not pass for one without forks");
}

/* Reads the state of "apply" in a child process, because an error exits.  Returns whether that succeeds. */
static bool
reads_apply_state(void)
{
	CtlFacts	facts = {.data_directory = "data"};
	CtlApply	apply = {.facts = &facts};
	CtlIdentity identity = {0};
	int			status;

	fflush(NULL);
	if (fork() == 0)
	{
		(void) ctl_unfinished_restore(&apply);
		ctl_read_adoption(&apply, &identity);
		_exit(0);
	}
	return wait(&status) > 0 && status == 0;
}

/* Reads a file that "adopt" has saved, in a child process.  Returns whether that succeeds. */
static bool
reads_saved_file(void)
{
	CtlRecord	record = {.exists = true, .directory = "data.adopt"};
	int			status;

	fflush(NULL);
	if (fork() == 0)
		_exit(ctl_recorded_file(&record, "postgresql.auto.conf") != NULL);
	return wait(&status) > 0 && status == 0;
}

static void
test_state_files(void)
{
	CtlApplyJournal journal = {.state = "begun", .system_id = "1", .cluster_uid = "", .bundle = "a"};
	const char *reason;

	ok(reads_apply_state(), "a machine without state files has neither an adoption nor a restore");
	ctl_exit_unless(ctl_make_directory("data.before-apply", 0700) &&
					ctl_write_apply_journal("data.before-apply/state", &journal));
	make_unreadable("data/" CTL_CONTROL_FILE);
	catch_messages();
	has_failed(reads_apply_state(), CTL_CONTROL_FILE, "an unreadable control file does not hide an adoption");
	make_unreadable("data.restoring");
	catch_messages();
	has_failed(reads_apply_state(), "data.restoring", "an unreadable marker does not hide a restore");

	ctl_exit_unless(ctl_make_directory("data.adopt", 0700));
	ok(reads_saved_file(), "a file that the server did not have was not saved");
	make_unreadable("data.adopt/postgresql.auto.conf");
	catch_messages();
	has_failed(reads_saved_file(), "postgresql.auto.conf", "unreadable saved settings stop the command that would delete them");

	ok(!ctl_server_is_running("data"), "no server runs in a directory without a lock file");
	make_unreadable("data/postmaster.pid");
	catch_messages();
	has_failed(!ctl_server_is_running("data"), "postmaster.pid", "a server with an unreadable lock file is not taken for stopped");
	ctl_exit_unless(rename("data/postmaster.pid", "old.pid") == 0);

	ctl_exit_unless(ctl_make_directory("data.pgraft", 0700));
	ok(ctl_ask_to_stop("data", &reason) == PGRAFT_STOP_GRANTED, "a task may stop a silent server that has recorded no obstacle");
	make_unreadable(pgraft_member_file_path("data.pgraft", PGRAFT_FILE_TASK_OBSTACLE));
	catch_messages();
	has_failed(ctl_ask_to_stop("data", &reason) != PGRAFT_STOP_CANCELLED, "could not read", "an unreadable obstacle cancels the task");
}

int
main(int argc, char **argv)
{
	char		directory[] = "/tmp/pgraft-datadir.XXXXXX";

	(void) argc;
	pg_logging_init(argv[0]);
	if (mkdtemp(directory) == NULL || chdir(directory) != 0 || mkdir("data", 0700) != 0 ||
		mkdir("data/global", 0700) != 0 || mkdir("data/pg_wal", 0700) != 0)
		pg_fatal("could not create a directory: %m");
	test_texts();
	test_control_file();
	test_history_file();
	test_state_files();
	(void) ctl_remove_tree(directory);
	return tap_done();
}
