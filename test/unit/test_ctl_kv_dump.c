/*-------------------------------------------------------------------------
 *
 * test_ctl_kv_dump.c
 *	  Reading a dump of the key-value store: the layouts that tools give it, and bad files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_kv_dump.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "kv/kv.h"

#include "messages.h"
#include "tap.h"

#define HEAD "{\"pgraft_kv_dump\":1,\"prefix\":\"\"}"
#define FIRST "{\"key\" : \"a}\", \"value\" : \"\\\"{\\\\\\n\", \"revision\" : 1}"
#define SECOND "{\"key\" : \"\xe6\x9d\xb1\", \"value\" : \"\xf0\x9f\x98\x80\", \"revision\" : 2}"
#define END "{\"keys\":2,\"revision\":1800000000000002}"
#define DUMP(separator) HEAD separator FIRST separator SECOND separator END
#define ENTRIES "a}=\"{\\\n;\xe6\x9d\xb1=\xf0\x9f\x98\x80;1800000000000002"

/* A dump with this text as its third line. */
#define WITH(line) HEAD "\n" FIRST "\n" line "\n" END "\n"

static char path[] = "/tmp/pgraft-dump.XXXXXX";
static const char *said;

static bool
collect(const CtlDumpEntry *entry, void *arg)
{
	appendPQExpBuffer(arg, "%.*s=%.*s;", (int) entry->key_length, entry->key, (int) entry->value_length, entry->value);
	return true;
}

static void
put(const char *text, size_t length)
{
	FILE	   *file = fopen(path, "w");

	if (file == NULL || fwrite(text, 1, length, file) != length || fclose(file) != 0)
		pg_fatal("could not write \"%s\": %m", path);
}

/* Returns the entries and the revision from the second of two scans, or "" if the file is refused. */
static const char *
scan(const char *name)
{
	PQExpBuffer entries = createPQExpBuffer();
	CtlDumpFile file;
	bool		valid;

	if (!ctl_open_dump(name, &file))
		exit(1);
	catch_messages();
	valid = ctl_scan_dump(&file, collect, entries);
	resetPQExpBuffer(entries);
	valid = valid && ctl_scan_dump(&file, collect, entries);
	said = caught_messages();
	ctl_close_dump(&file);
	return valid ? psprintf("%s%lld", entries->data, (long long) file.revision) : "";
}

static void
is_read(const char *what, const char *text)
{
	int			ends[2];

	put(text, strlen(text));
	ok(strcmp(scan(path), ENTRIES) == 0, "a file is read: %s", what);
	if (pipe(ends) != 0 || write(ends[1], text, strlen(text)) < 0 || close(ends[1]) != 0)
		pg_fatal("could not fill a pipe: %m");
	ok(strcmp(scan(psprintf("/dev/fd/%d", ends[0])), ENTRIES) == 0, "a pipe is read: %s", what);
	close(ends[0]);
}

static void
is_refused(const char *text, size_t length, int line, const char *cause)
{
	put(text, length);
	if (!ok(scan(path)[0] == '\0' && strstr(said, cause) != NULL &&
			(line == 0 || strstr(said, psprintf("line %d of", line)) != NULL), "refused: %s", cause))
		printf("# %s\n", said);
}

#define REFUSED(text, line, cause) is_refused(text, sizeof(text) - 1, line, cause)

static void
test_layouts(void)
{
	is_read("as written", DUMP("\n") "\n");
	is_read("no final newline", DUMP("\n"));
	is_read("byte order mark and CRLF", "\xef\xbb\xbf" DUMP("\r\n") "\r\n");
	is_read("blank lines and indentation", "\n" DUMP(" \n\n\t") "\n\n");
	is_read("one line", DUMP(""));
	is_read("an array", "[\n" DUMP(",\n") "\n]\n");
	is_read("indented, sorted, escaped, with floating point",
			"{\n \"prefix\": \"\",\n \"pgraft_kv_dump\": 1.0\n}\n" FIRST
			"\n{\n \"key\": \"\\u6771\",\n \"revision\": 2,\n \"value\": \"\\ud83d\\ude00\"\n}\n"
			"{\"revision\": 1.800000000000002e+15, \"keys\": \"2\"}");
}

static void
test_bad_files(void)
{
	char	   *text = psprintf(WITH("{\"key\":\"%01025d\",\"value\":\"\"}"), 0);

	REFUSED("", 0, "is not a dump");
	REFUSED("key,value\n", 0, "is not a dump");
	REFUSED("{\"name\": 1}", 0, "is not a dump");
	REFUSED(FIRST "\n" END, 0, "is not a dump");
	REFUSED("\xff\xfe{\0\"\0", 1, "is not text in UTF-8");
	REFUSED("\x1f\x8b\x08\0", 1, "is not text in UTF-8");
	REFUSED("{\"pgraft_kv_dump\":2}", 1, "format version 2");
	REFUSED(WITH("{\"Key\":\"b\",\"value\":\"\"}"), 3, "unknown field \"Key\"");
	REFUSED(WITH("{\n\"key\":\"b\",\n\"value\":null}"), 5, "\"value\" must be a string");
	REFUSED(WITH("{\"key\":\"b\",\"value\":{\"a\":1}}"), 3, "\"value\" must be a string");
	REFUSED(WITH("{\"key\":\"b\"}"), 3, "\"value\" is missing");
	REFUSED(WITH("{\"key\":\"b\",\"value\":\"\",\"key\":\"c\"}"), 3, "\"key\" appears twice");
	REFUSED(WITH("{\"key\":\"\",\"value\":\"\"}"), 3, "the key has 0 bytes");
	is_refused(text, strlen(text), 3, "the key has 1025 bytes");
	REFUSED(WITH("{\"key\":\"b\",\"value\":\"caf\xe9\"}"), 3, "is not text in UTF-8: it contains byte 0xe9");
	REFUSED(WITH("{\"key\":\"b\",\"value\":\"\0\"}"), 3, "is not text in UTF-8: it contains byte 0x00");
	REFUSED(WITH("{\"key\":\"b\",\"value\":\"\\u0000\"}"), 3, "\\u0000");
	REFUSED(WITH("{\"key\":\"b\",\"value\":\"\\ud83d\"}"), 3, "half of a surrogate pair");
	REFUSED(WITH("{\"key\":\"b\",\"value\":\"C:\\data\"}"), 3, "invalid escape");
	REFUSED(WITH("{\"key\":\"b\",\"value\":\"\t\"}"), 3, "control character");
	REFUSED(WITH("{\"key\":\"b\",\"value\":\"open}"), 3, "no closing quote");
	REFUSED(WITH("{\"key\":\"b\",\"value\":\"\""), 3, "expected \",\" or \"}\"");
	REFUSED(WITH("{'key':'b'}"), 3, "double quotes");
	REFUSED(WITH("# remark"), 3, "expected a JSON object");
	REFUSED(WITH(""), 4, "it has 1 keys instead of 2");
	REFUSED(DUMP("\n") "\n" DUMP("\n"), 5, "after the end of the dump");
	REFUSED(HEAD "\n{\"keys\":0,\"revision\":9223372036854775807}", 2, "\"revision\" must be a whole number");
	text = psprintf(WITH("{\"key\":\"b\",\"value\":\"%*s\"}"), 17 * 1024 * 1024, "");
	is_refused(text, strlen(text), 3, "larger than any");
}

static void
test_truncation(const char *text)
{
	size_t		wrong = 0;

	for (size_t length = 0; length < strlen(text); length++)
	{
		put(text, length);
		wrong += scan(path)[0] != '\0' || strstr(said, length > strlen(HEAD) ? "not complete" : "error") == NULL;
	}
	is_u64(wrong, 0, "a dump that is cut at any byte is refused");
}

static void
test_change(void)
{
	CtlDumpFile file;
	bool		refused;

	put(DUMP("\n"), strlen(DUMP("\n")));
	if (!ctl_open_dump(path, &file) || !ctl_scan_dump(&file, collect, createPQExpBuffer()))
		exit(1);
	put(DUMP(""), strlen(DUMP("")));
	catch_messages();
	refused = !ctl_scan_dump(&file, collect, createPQExpBuffer());
	ok(strstr(caught_messages(), "was changed") != NULL && refused, "a file that changes after its check is refused");
	ctl_close_dump(&file);
}

int
main(int argc, char **argv)
{
	(void) argc;
	pg_logging_init(argv[0]);
	if (close(mkstemp(path)) != 0)
		pg_fatal("could not create a file: %m");
	test_layouts();
	test_bad_files();
	test_truncation(DUMP("\n"));
	test_truncation("[" DUMP(",") "]");
	test_change();
	(void) unlink(path);
	return tap_done();
}
