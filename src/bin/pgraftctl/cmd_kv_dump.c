/*-------------------------------------------------------------------------
 *
 * cmd_kv_dump.c
 *	  pgraftctl kv dump and kv restore: writes the key-value store to a file and back.
 *
 * FORMAT: JSON in UTF-8, one object per line
 *
 *		{"pgraft_kv_dump":1,"prefix":"..."}
 *		{"key":"...","value":"...","revision":N}	for each key, in the order of bytes
 *		{"keys":N,"revision":N}
 *
 * The last line shows that the file is complete.  It has the revision of the store, and
 * no key has a higher one.  The server lists the store as it was at one revision.  Only
 * if a large store changes during the list, the result is inconsistent. pgraftctl
 * notices that and tries again.
 *
 * A restore first raises the cluster's revision far above that of the dump, because the
 * dumped cluster has given out more revisions since.  So a client that remembers an
 * earlier revision of a key sees that the key has changed.  The same dump may have been
 * restored before, into a cluster that is lost now, too.  Therefore the new revision is
 * also above the clock's microseconds, which grow faster than any cluster's revisions.
 *
 * Keys that are not in the dump stay.  Each key is written by its own command, so an
 * interrupted restore must be repeated from the beginning.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cmd_kv_dump.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/version.h"

#define ONE_REVISION_KEYS 100000	/* up to so many the server needs no
									 * second look */

static PGresult *list_keys(PGconn *connection, const CtlOptions *options, char **revision,
						   int *code);
static bool write_dump(const char *path, const PGresult *keys, const char *prefix,
					   const char *revision);
static char *next_line(char **rest);
static int	restore(PGconn *connection, const CtlOptions *options, char *text);
static int	raise_revision(PGconn *connection, const char *last_line);

int
cmd_kv_dump(int argc, char **argv)
{
	CtlOptions	options;
	int			first = ctl_parse(argc, argv, "dhpUtQy", &options);
	PGconn	   *connection;
	PGresult   *keys;
	char	   *revision = NULL;
	char	   *prefix = NULL;
	int			code;

	if (first < 0)
		return CTL_USAGE;
	if (argc - first != 1)
	{
		pg_log_error("wrong number of arguments: \"pgraftctl kv dump FILE\"");
		ctl_try_help(argv[0]);
		return CTL_USAGE;
	}
	if (access(argv[first], F_OK) == 0 &&
		!ctl_confirm(&options, psprintf("File \"%s\" exists.  Overwrite it?", argv[first])))
		return CTL_FAILED;
	connection = ctl_connect(&options);
	if (connection == NULL)
		return CTL_FAILED;
	(void) PQsetClientEncoding(connection, "UTF8");
	keys = list_keys(connection, &options, &revision, &code);
	if (keys != NULL)
		prefix = ctl_query_text(connection, "SELECT to_json(coalesce($1::text, ''))::text", 1,
								&options.prefix, &code);
	if (code == CTL_OK && !write_dump(argv[first], keys, prefix, revision))
		code = CTL_FAILED;
	if (code == CTL_OK)
		printf("Wrote %d keys at revision %s.\n", PQntuples(keys), revision);
	PQclear(keys);
	PQfinish(connection);
	return code;
}

/* NULL after a message. */
static PGresult *
list_keys(PGconn *connection, const CtlOptions *options, char **revision, int *code)
{
	static const char *const ask_revision = "SELECT revision FROM pgraft_kv_get_stats()";
	int64		end = ctl_now_ms() + (int64) options->timeout_seconds * 1000;

	do
	{
		char	   *before = ctl_query_text(connection, ask_revision, 0, NULL, code);
		PGresult   *keys = *code != CTL_OK ? NULL :
			ctl_query(connection,
					  "SELECT json_build_object('key', key, 'value', value, 'revision', mod_revision)::text"
					  " FROM pgraft_kv_list(coalesce($1::text, ''))", 1, &options->prefix, code);

		if (keys == NULL)
			return NULL;
		*revision = ctl_query_text(connection, ask_revision, 0, NULL, code);
		if (*code == CTL_OK &&
			(PQntuples(keys) <= ONE_REVISION_KEYS || strcmp(before, *revision) == 0))
			return keys;
		PQclear(keys);
	} while (*code == CTL_OK && ctl_now_ms() < end && !ctl_end_requested);
	if (*code == CTL_OK)
	{
		pg_log_error("the key-value store changed during each attempt to read it");
		pg_log_error_hint("Dump parts of the store with --prefix, or try again when no client writes.");
		*code = CTL_FAILED;
	}
	return NULL;
}

/* There is an old file until the new one is whole and on disk. */
static bool
write_dump(const char *path, const PGresult *keys, const char *prefix, const char *revision)
{
	char	   *temporary = psprintf("%s.tmp", path);
	FILE	   *file = fopen(temporary, "w");
	bool		written;
	int			i;

	if (file == NULL)
	{
		pg_log_error("could not create file \"%s\": %m", temporary);
		return false;
	}
	(void) fchmod(fileno(file), 0600);
	fprintf(file, "{\"pgraft_kv_dump\":1,\"prefix\":%s}\n", prefix);
	for (i = 0; i < PQntuples(keys); i++)
		fprintf(file, "%s\n", PQgetvalue(keys, i, 0));
	fprintf(file, "{\"keys\":%d,\"revision\":%s}\n", PQntuples(keys), revision);
	written = fflush(file) == 0 && !ferror(file) && fsync(fileno(file)) == 0;
	written = fclose(file) == 0 && written && rename(temporary, path) == 0;
	if (!written)
		pg_log_error("could not write file \"%s\": %m", path);
	return written;
}

int
cmd_kv_restore(int argc, char **argv)
{
	CtlOptions	options;
	int			first = ctl_parse(argc, argv, "dhpUyQ", &options);
	PGconn	   *connection;
	char	   *text;
	int			code;

	if (first < 0)
		return CTL_USAGE;
	if (argc - first != 1)
	{
		pg_log_error("wrong number of arguments: \"pgraftctl kv restore FILE\"");
		ctl_try_help(argv[0]);
		return CTL_USAGE;
	}
	if (!ctl_read_file(argv[first], &text))
		return CTL_FAILED;
	if (strncmp(text, "{\"pgraft_kv_dump\":1,", 20) != 0)
	{
		pg_log_error("file \"%s\" is not a dump of a key-value store", argv[first]);
		return CTL_FAILED;
	}
	if (!ctl_confirm(&options, "This overwrites the keys that are in the dump.  Continue?"))
		return CTL_FAILED;
	connection = ctl_connect(&options);
	if (connection == NULL)
		return CTL_FAILED;
	(void) PQsetClientEncoding(connection, "UTF8");
	code = restore(connection, &options, text);
	PQfinish(connection);
	return code;
}

/* Cuts the next line off; NULL at the end, and for a line that does not end. */
static char *
next_line(char **rest)
{
	char	   *line = *rest;
	char	   *end = strchr(line, '\n');

	if (end == NULL)
		return NULL;
	*end = '\0';
	*rest = end + 1;
	return line;
}

static int
restore(PGconn *connection, const CtlOptions *options, char *text)
{
	size_t		length = strlen(text);
	const char *parameters[2] = {NULL, options->prefix};
	const char *last;
	char	   *line;
	int			lines = -2;		/* without the first and the last one */
	int			restored = 0;
	int			code = CTL_OK;
	char	   *answer;
	char	   *p;

	for (p = text; (p = strchr(p, '\n')) != NULL; p++)
		lines++;
	for (last = text + length - (length > 0); last > text && last[-1] != '\n'; last--)
		;
	if (text[length - 1] != '\n' || strncmp(last, psprintf("{\"keys\":%d,", lines),
											strlen(psprintf("{\"keys\":%d,", lines))) != 0)
	{
		pg_log_error("the dump is not complete");
		return CTL_FAILED;
	}
	code = raise_revision(connection, last);
	(void) next_line(&text);
	while (code == CTL_OK && lines-- > 0 && (line = next_line(&text)) != NULL)
	{
		parameters[0] = line;
		answer = ctl_query_text(connection,
								"SELECT CASE WHEN starts_with(j->>'key', coalesce($2::text, ''))"
								" THEN pgraft_kv_put(j->>'key', j->>'value') END"
								" FROM (SELECT $1::json AS j) AS line", 2, parameters, &code);
		restored += answer != NULL;
		pg_free(answer);
	}
	if (code == CTL_OK)
		printf("Restored %d keys.\n", restored);
	else
		pg_log_error_detail("%d keys were restored before the error.", restored);
	return code;
}

static int
raise_revision(PGconn *connection, const char *last_line)
{
	const char *parameters[2] = {last_line, CppAsString2(PGRAFT_REVISIONS_SKIPPED)};
	int			code;

	PQclear(ctl_query(connection,
					  "SELECT pgraft_kv_raise_revision($2::bigint + greatest(($1::json->>'revision')::bigint,"
					  " (extract(epoch FROM clock_timestamp()) * 1000000)::bigint))", 2, parameters, &code));
	return code;
}
