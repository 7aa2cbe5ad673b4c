/*-------------------------------------------------------------------------
 *
 * test_archive_command.c
 *	  An archive_command counts as unusable only if it is sure to fail (pgraft/archive_files.h).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_archive_command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/archive_files.h"

#include "tap.h"

#define MANUAL(directory) "if test -e " directory "/%f; then cmp %p " directory "/%f; else cp %p " directory "/%f.$$ && " \
	"mv " directory "/%f.$$ " directory "/%f; fi"

static const struct
{
	const char *name;
	const char *text;
	mode_t		mode;
}			scripts[] = {
	{"good", "#!/bin/sh -e\n", 0700}, {"with blank", "exit\n", 0700}, {"plain", "#!/bin/sh\n", 0600},
	{"crlf", "#!/bin/sh\r\n", 0700}, {"foreign", "#! /absent/python\n", 0700}
};

static const struct
{
	const char *command;
	PgraftArchiverFault fault;
	const char *subject;
}			rows[] = {
	{"./absent %p", PGRAFT_ARCHIVER_NO_PROGRAM, "./absent"},
	{"no-such-program push %p", PGRAFT_ARCHIVER_NO_PROGRAM, "no-such-program"},
	{"'./with blanks' %p", PGRAFT_ARCHIVER_NO_PROGRAM, "./with blanks"},
	{"test ! -f wal/%f && ./absent %p 2>&1", PGRAFT_ARCHIVER_NO_PROGRAM, "./absent"},
	{"cat <%p | ./absent", PGRAFT_ARCHIVER_NO_PROGRAM, "./absent"},
	{"./absent %p; ", PGRAFT_ARCHIVER_NO_PROGRAM, "./absent"},
	{"./plain && ./good; ./absent %p", PGRAFT_ARCHIVER_NO_PROGRAM, "./absent"},
	{"A=b/c env B=$HOME timeout 60 nice ./absent %p", PGRAFT_ARCHIVER_NO_PROGRAM, "./absent"},
	{"/bin/sh ./absent %p", PGRAFT_ARCHIVER_NO_PROGRAM, "./absent"},
	{"./plain %p", PGRAFT_ARCHIVER_NOT_EXECUTABLE, "./plain"},
	{"./wal %p", PGRAFT_ARCHIVER_NOT_EXECUTABLE, "./wal"},
	{"./crlf %p", PGRAFT_ARCHIVER_NO_INTERPRETER, "./crlf"},
	{"./foreign %p", PGRAFT_ARCHIVER_NO_INTERPRETER, "./foreign"},
	{"test ! -f gone/%f && cp \"%p\" \"gone/%f\"", PGRAFT_ARCHIVER_NO_DIRECTORY, "gone/"},
	{"cat %p >gone/%f.gz 2>/dev/null", PGRAFT_ARCHIVER_NO_DIRECTORY, "gone/"},
	{MANUAL("gone"), PGRAFT_ARCHIVER_NO_DIRECTORY, "gone/"}
};

static const char *const may_work[] = {
	"", ":", "true", "./good %p", "\"./with blank\" %p", "./with\\ blank %p", "sh ./plain %p", "sh -c './absent'",
	"cp %p wal/%f", "cp -t wal %p", MANUAL("wal"), "mkdir -p new && cp %p new/%f", "cp %p $HOME/wal/%f",
	"cp %p ~/wal/%f", "cp %p new/$(date +%%F)/%f", "./absent %p || ./good %p", "test -x ./absent && ./absent; ./good",
	"cd wal && ../good %p", ". ./plain && function_of_it %p", "PATH=/opt/bin; tool %p", "A=b PATH=/opt/bin tool %p",
	"A=b PATH=/opt/bin; tool %p", "$TOOL %p", "~/tool %p", "(./absent)", "{ ./good; }", "./good # && ./absent",
	"if test -x ./absent; then ./absent; fi", "timeout -s KILL 5 ./good", "./good 'a && ./absent'", "./good 'open",
	"exit 0; ./absent", "./absent %f; cp %p wal/%f", "./absent %f & cp %p wal/%f", "./good; cp %p new/%f",
	"cp %p gone/%f && ./absent; ./good"
};

int
main(void)
{
	char		directory[MAXPGPATH];
	char		subject[PGRAFT_ARCHIVE_WORD_SIZE];

	snprintf(directory, sizeof(directory), "%s/command-XXXXXX", getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp");
	if (mkdtemp(directory) == NULL || chdir(directory) != 0 || mkdir("wal", 0700) != 0)
		return 1;
	for (size_t i = 0; i < lengthof(scripts); i++)
	{
		FILE	   *file = fopen(scripts[i].name, "w");

		if (file == NULL || fputs(scripts[i].text, file) < 0 || fclose(file) != 0 ||
			chmod(scripts[i].name, scripts[i].mode) != 0)
			return 1;
	}
	for (size_t i = 0; i < lengthof(rows); i++)
		ok(pgraft_check_archive_command(rows[i].command, subject) == rows[i].fault &&
		   strcmp(subject, rows[i].subject) == 0, "\"%s\" is why this fails: %s", rows[i].subject, rows[i].command);
	for (size_t i = 0; i < lengthof(may_work); i++)
		ok(pgraft_check_archive_command(may_work[i], subject) == PGRAFT_ARCHIVER_WORKS,
		   "this may work: %.*s", (int) strcspn(may_work[i], "#"), may_work[i]);
	for (size_t i = 0; i < lengthof(scripts); i++)
		(void) unlink(scripts[i].name);
	ok(rmdir("wal") == 0 && rmdir(directory) == 0, "the checks have created nothing");
	return tap_done();
}
