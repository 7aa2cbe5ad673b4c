/*-------------------------------------------------------------------------
 *
 * kv_dump.c
 *	  pgraftctl kv dump and kv restore: writes the key-value store to a file and back.
 *
 * FORMAT: JSON in UTF-8, one object per line
 *
 *		{"pgraft_kv_dump":1,"prefix":"..."}
 *		{"key":"...","value":"...","revision":N}	for each key, in the order of bytes
 *		{"keys":N,"revision":N}
 *
 * The last line shows that the file is complete.  The dump is the store at exactly the
 * revision in that line (src/sql/kv_dump.c).  Each row goes to the file as it arrives.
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
 *	  src/bin/pgraftctl/operations/kv_dump.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/version.h"

#include "cli/options.h"
#include "cluster/connection.h"
#include "cluster/query.h"
#include "cluster/schema.h"
#include "operations/kv_dump.h"

/* What the last line of a dump says. */
typedef struct DumpEnd
{
	long long	keys;
	char	   *revision;
} DumpEnd;

static int	write_dump(PGconn *connection, const CtlOptions *options, const char *path, DumpEnd *end);
static int	write_lines(PGconn *connection, const CtlOptions *options, FILE *file, DumpEnd *end);
static int	write_keys(PGconn *connection, FILE *file, DumpEnd *end);
static char *next_line(char **rest);
static int	restore(PGconn *connection, const CtlOptions *options, char *text);
static int	raise_revision(PGconn *connection, const char *last_line);

int
ctl_kv_dump(const CtlOptions *options, const char *file)
{
	PGconn	   *connection;
	DumpEnd		end = {0, NULL};
	int			code;

	if (access(file, F_OK) == 0 &&
		!ctl_confirm(options, psprintf("File \"%s\" exists.  Overwrite it?", file)))
		return CTL_FAILED;
	connection = ctl_connect(options);
	if (connection == NULL)
		return CTL_FAILED;
	(void) PQsetClientEncoding(connection, "UTF8");
	code = write_dump(connection, options, file, &end);
	if (code == CTL_OK)
		printf("Wrote %lld keys at revision %s.\n", end.keys, end.revision);
	PQfinish(connection);
	return code;
}

/* There is an old file until the new one is whole and on disk. */
static int
write_dump(PGconn *connection, const CtlOptions *options, const char *path, DumpEnd *end)
{
	char	   *temporary = psprintf("%s.tmp", path);
	FILE	   *file = fopen(temporary, "w");
	bool		written;
	int			code;

	if (file == NULL)
	{
		pg_log_error("could not create file \"%s\": %m", temporary);
		return CTL_FAILED;
	}
	(void) fchmod(fileno(file), 0600);
	code = write_lines(connection, options, file, end);
	written = fflush(file) == 0 && !ferror(file) && fsync(fileno(file)) == 0;
	written = fclose(file) == 0 && written;
	if (code == CTL_OK && (!written || rename(temporary, path) != 0))
	{
		pg_log_error("could not write file \"%s\": %m", path);
		code = CTL_FAILED;
	}
	if (code != CTL_OK)
		(void) unlink(temporary);
	return code;
}

static int
write_lines(PGconn *connection, const CtlOptions *options, FILE *file, DumpEnd *end)
{
	static const char *const query =
		"SELECT key IS NULL, CASE WHEN key IS NULL THEN mod_revision::text"
		" ELSE json_build_object('key', key, 'value', value, 'revision', mod_revision)::text END"
		" FROM pgraft_kv_dump(coalesce($1::text, ''), $2::integer) ORDER BY convert_to(key, 'UTF8')";
	const char *parameters[2] = {options->prefix, psprintf("%d", options->timeout_seconds * 1000)};
	int			code;
	char	   *prefix = ctl_query_text(connection, "SELECT to_json(coalesce($1::text, ''))::text", 1,
										parameters, &code);

	if (code != CTL_OK)
		return code;
	fprintf(file, "{\"pgraft_kv_dump\":1,\"prefix\":%s}\n", prefix);
	if (!PQsendQueryParams(connection, ctl_full_names(connection, query), 2, NULL, parameters, NULL, NULL, 0))
	{
		ctl_report(connection, NULL, &code);
		return code;
	}
	(void) PQsetSingleRowMode(connection);
	code = write_keys(connection, file, end);
	if (code == CTL_OK)
		fprintf(file, "{\"keys\":%lld,\"revision\":%s}\n", end->keys, end->revision);
	return code;
}

static int
write_keys(PGconn *connection, FILE *file, DumpEnd *end)
{
	PGresult   *row;
	int			code = CTL_OK;

	while (PQresultStatus(row = PQgetResult(connection)) == PGRES_SINGLE_TUPLE)
	{
		if (PQgetvalue(row, 0, 0)[0] == 't')
			end->revision = pg_strdup(PQgetvalue(row, 0, 1));
		else
		{
			fprintf(file, "%s\n", PQgetvalue(row, 0, 1));
			end->keys++;
		}
		PQclear(row);
	}
	if (PQresultStatus(row) != PGRES_TUPLES_OK)
		ctl_report(connection, row, &code);
	PQclear(row);
	return code;
}

int
ctl_kv_restore(const CtlOptions *options, const char *file)
{
	PGconn	   *connection;
	char	   *text;
	int			code;

	if (!ctl_read_file(file, &text))
		return CTL_FAILED;
	if (strncmp(text, "{\"pgraft_kv_dump\":1,", 20) != 0)
	{
		pg_log_error("file \"%s\" is not a dump of a key-value store", file);
		return CTL_FAILED;
	}
	if (!ctl_confirm(options, "This overwrites the keys that are in the dump.  Continue?"))
		return CTL_FAILED;
	connection = ctl_connect(options);
	if (connection == NULL)
		return CTL_FAILED;
	(void) PQsetClientEncoding(connection, "UTF8");
	code = restore(connection, options, text);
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
