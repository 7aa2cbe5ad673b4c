/*-------------------------------------------------------------------------
 *
 * dump.c
 *	  Writes the key-value store to a file.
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
 * Keys and values travel as bytea, so neither the client's nor the database's encoding changes them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/kv/dump.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/file_utils.h"

#include "cli/cli.h"
#include "kv/kv.h"

#define DUMP_BYTES \
	"SELECT key, value, mod_revision::text FROM pgraft_kv_dump_bytes($1::bytea, $2::integer) ORDER BY 1"
#define DUMP_TEXT \
	"SELECT convert_to(key, 'UTF8'), convert_to(value, 'UTF8'), mod_revision::text" \
	" FROM pgraft_kv_dump(convert_from($1::bytea, 'UTF8'), $2::integer) ORDER BY 1"

/* What the last line of a dump says. */
typedef struct DumpEnd
{
	long long	keys;
	char	   *revision;
} DumpEnd;

static int	replace_file(PGconn *connection, const CtlOptions *options, const char *path, DumpEnd *end);
static int	write_stream(PGconn *connection, const CtlOptions *options, FILE *file, const char *path,
						 DumpEnd *end);
static int	write_keys(PGconn *connection, int seconds, FILE *file, DumpEnd *end);

/* The functions for text stay in use where they suffice, because roles may have grants on them alone. */
bool
ctl_kv_needs_bytes(PGconn *connection)
{
	const char *encoding = PQparameterStatus(connection, "server_encoding");

	return encoding != NULL && strcmp(encoding, "UTF8") != 0 && strcmp(encoding, "SQL_ASCII") != 0;
}

char *
ctl_bytea_parameter(const char *data, size_t length)
{
	static const char digits[] = "0123456789abcdef";
	char	   *text = pg_malloc(2 * length + 3);
	char	   *to = text;

	*to++ = '\\';
	*to++ = 'x';
	for (size_t i = 0; i < length; i++)
	{
		*to++ = digits[(unsigned char) data[i] >> 4];
		*to++ = digits[data[i] & 15];
	}
	*to = '\0';
	return text;
}

int
ctl_kv_dump(CtlOptions *options)
{
	const char *path = options->arguments[0];
	struct stat status;
	struct stat output;
	bool		exists = !ctl_is_stream(path) && stat(path, &status) == 0;
	bool		to_stdout = ctl_is_stream(path) ||
		(exists && fstat(STDOUT_FILENO, &output) == 0 && output.st_dev == status.st_dev &&
		 output.st_ino == status.st_ino);
	bool		is_stream = to_stdout || (exists && !S_ISREG(status.st_mode));
	DumpEnd		end = {0, NULL};
	PGconn	   *connection;
	int			code;

	if (exists && !is_stream && !ctl_confirm(options, psprintf("File \"%s\" exists.  Overwrite it?", path)))
		return CTL_FAILED;
	connection = ctl_connect_to_working_member(options);
	ctl_fail_at_denied_prefix();
	if (is_stream)
		code = write_stream(connection, options, to_stdout ? fdopen(dup(STDOUT_FILENO), "w") : fopen(path, "w"), path, &end);
	else
		code = replace_file(connection, options, path, &end);
	if (code == CTL_OK)
		fprintf(to_stdout ? stderr : stdout, "Wrote %lld keys at revision %s.\n", end.keys, end.revision);
	return code;
}

int
ctl_append_kv_dump(PGconn *connection, const CtlOptions *options, FILE *file, const char *path)
{
	DumpEnd		end = {0, NULL};

	return write_stream(connection, options, file, path, &end);
}

/* An old file stays until the new one is complete and on disk. */
static int
replace_file(PGconn *connection, const CtlOptions *options, const char *path, DumpEnd *end)
{
	char	   *temporary = psprintf("%s.tmp.XXXXXX", path);
	int			fd = mkstemp(temporary);
	int			code = write_stream(connection, options, fd >= 0 ? fdopen(fd, "w") : NULL, path, end);

	if (code == CTL_OK && durable_rename(temporary, path) != 0)
		code = CTL_FAILED;
	if (code != CTL_OK && fd >= 0)
		(void) unlink(temporary);
	return code;
}

/* Writes the whole dump, and closes the file.  The file is NULL if it could not be opened. */
static int
write_stream(PGconn *connection, const CtlOptions *options, FILE *file, const char *path, DumpEnd *end)
{
	const char *prefix = options->prefix != NULL ? options->prefix : "";
	const char *parameters[2];
	const char *sql = ctl_kv_needs_bytes(connection) ? DUMP_BYTES : DUMP_TEXT;
	int			code = CTL_OK;
	bool		written;

	if (file == NULL)
	{
		pg_log_error("could not create file \"%s\": %m", path);
		return CTL_FAILED;
	}
	parameters[0] = ctl_bytea_parameter(prefix, strlen(prefix));
	parameters[1] = psprintf("%d", options->timeout_seconds * 1000);
	if (!PQsendQueryParams(connection, ctl_full_names(connection, sql), 2, NULL, parameters, NULL, NULL, 1))
		code = ctl_report(connection, NULL);
	if (code == CTL_OK)
	{
		PQExpBuffer quoted = createPQExpBuffer();

		ctl_append_json_string(quoted, prefix);
		fprintf(file, "{\"pgraft_kv_dump\":1,\"prefix\":%s}\n", quoted->data);
		destroyPQExpBuffer(quoted);
		code = write_keys(connection, options->timeout_seconds + CTL_COMMAND_SECONDS, file, end);
	}
	written = !ferror(file);
	if ((fclose(file) != 0 || !written) && code == CTL_OK)
	{
		pg_log_error("could not write file \"%s\": %m", path);
		code = CTL_FAILED;
	}
	return code;
}

/* Writes a line for each row, and the last line. */
static int
write_keys(PGconn *connection, int seconds, FILE *file, DumpEnd *end)
{
	PQExpBuffer line = createPQExpBuffer();
	PGresult   *row;
	int			code = CTL_OK;

	(void) PQsetSingleRowMode(connection);
	while (PQresultStatus(row = ctl_next_result(connection, seconds)) == PGRES_SINGLE_TUPLE)
	{
		if (PQgetisnull(row, 0, 0))
			end->revision = pg_strdup(PQgetvalue(row, 0, 2));
		else
		{
			printfPQExpBuffer(line, "{\"key\" : ");
			ctl_append_json_string(line, PQgetvalue(row, 0, 0));
			appendPQExpBufferStr(line, ", \"value\" : ");
			ctl_append_json_string(line, PQgetvalue(row, 0, 1));
			if (PQExpBufferBroken(line))
				pg_fatal("out of memory");
			fprintf(file, "%s, \"revision\" : %s}\n", line->data, PQgetvalue(row, 0, 2));
			end->keys++;
		}
		PQclear(row);
	}
	if (ctl_prefix_was_denied())
		code = CTL_FAILED;
	else if (PQresultStatus(row) == PGRES_TUPLES_OK)
		fprintf(file, "{\"keys\":%lld,\"revision\":%s}\n", end->keys, end->revision);
	else
		code = ctl_report(connection, row);
	PQclear(row);
	destroyPQExpBuffer(line);
	return code;
}
