/*-------------------------------------------------------------------------
 *
 * schema.c
 *	  Adds the schema to the names of the extension's functions and views.
 *
 * The extension may be in any schema, and other users may have functions and operators
 * in the same schema.  If that schema were in the search path, PostgreSQL could call
 * such a function instead of its own one, as the superuser who runs pgraftctl.  So the
 * search path contains only PostgreSQL's schema (cluster/session.c), and each query names the
 * extension's schema.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/schema.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <ctype.h>

#include "libpq-events.h"

#include "cluster/cluster.h"

/* What is stored with a connection whose database has the extension. */
typedef struct Extension
{
	char		schema[4 * NAMEDATALEN];	/* quoted, in the client's
											 * encoding */
	char		version[NAMEDATALEN];
} Extension;

static int	keep_schema(PGEventId event, void *info, void *pass_through);
static bool is_ours(const char *sql, const char *name, size_t length);
static bool is_part(char c);

void
ctl_store_schema(PGconn *connection, const PGresult *row)
{
	Extension  *extension = ctl_keep_memory(pg_malloc(sizeof(Extension)));

	strlcpy(extension->schema, PQgetvalue(row, 0, 0), sizeof(extension->schema));
	strlcpy(extension->version, PQgetvalue(row, 0, 1), sizeof(extension->version));
	(void) PQregisterEventProc(connection, keep_schema, "schema of pgraft", NULL);
	pg_free(PQinstanceData(connection, keep_schema));
	(void) PQsetInstanceData(connection, keep_schema, extension);
}

bool
ctl_knows_schema(PGconn *connection)
{
	return PQinstanceData(connection, keep_schema) != NULL;
}

const char *
ctl_objects_version(PGconn *connection)
{
	const Extension *extension = PQinstanceData(connection, keep_schema);

	return extension != NULL ? extension->version : "";
}

/* libpq keeps data for a connection only with a function like this. */
static int
keep_schema(PGEventId event, void *info, void *pass_through)
{
	(void) pass_through;
	if (event == PGEVT_CONNDESTROY)
		pg_free(PQinstanceData(((PGEventConnDestroy *) info)->conn, keep_schema));
	return 1;
}

char *
ctl_full_names(PGconn *connection, const char *sql)
{
	const Extension *extension = PQinstanceData(connection, keep_schema);
	PQExpBuffer text = createPQExpBuffer();
	const char *p = sql;
	char	   *full;

	while (*p != '\0')
	{
		size_t		length = 0;

		if (*p == '\'' || *p == '"')
			length = 1 + strcspn(p + 1, *p == '"' ? "\"" : "'") + 1;
		else
			while (is_part(p[length]))
				length++;
		length = strnlen(p, Max(length, 1));
		if (extension != NULL && is_ours(sql, p, length))
			appendPQExpBuffer(text, "%s.", extension->schema);
		appendBinaryPQExpBuffer(text, p, length);
		p += length;
	}
	if (PQExpBufferDataBroken(*text))
		pg_fatal("out of memory");
	full = pg_strdup(text->data);
	destroyPQExpBuffer(text);
	return full;
}

/* A function has its arguments behind it, a view FROM before it; roles have neither. */
static bool
is_ours(const char *sql, const char *name, size_t length)
{
	if (strncmp(name, "pg_stat_pgraft", 14) == 0)
		return true;
	return strncmp(name, "pgraft_", 7) == 0 &&
		(name[length] == '(' || (name - sql >= 5 && strncmp(name - 5, "FROM ", 5) == 0));
}

static bool
is_part(char c)
{
	return isalnum((unsigned char) c) || c == '_' || c == '$' || c == '.';
}
