/*-------------------------------------------------------------------------
 *
 * clients.c
 *	  Lists the clients of a proxy for a server that asks (src/sql/refused_clients.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/clients.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/session_mode.h"

#include "internal.h"

static char *describe_client(const PGresult *clients, int row);
static int	compare_texts(const void *a, const void *b);

bool
ctl_take_list_request(CtlWatch *watch)
{
	const char *request = PQparameterStatus(watch->connection, PGRAFT_LIST_REQUEST);
	int			before = watch->list_request;

	watch->list_request = request != NULL ? ctl_number_of(request) : 0;
	return watch->list_request != before;
}

/* Equal clients are listed once, so that sending the list does not hold up the main loop. */
char *
ctl_list_clients(void)
{
	PQExpBuffer text = createPQExpBuffer();
	char	  **entries = pg_malloc(sizeof(char *));
	int			n = 0;
	char	   *list;

	for (int i = 0; i < ctl_n_poolers; i++)
	{
		PGresult   *clients = ctl_query_pooler(&ctl_poolers[i], "SHOW CLIENTS");

		entries = pg_realloc(entries, sizeof(char *) * (n + PQntuples(clients) + 1));
		for (int row = 0; row < PQntuples(clients); row++)
			entries[n++] = describe_client(clients, row);
		PQclear(clients);
	}
	qsort(entries, n, sizeof(char *), compare_texts);
	appendPQExpBufferStr(text, "\\x");
	for (int i = 0; i < n; i++)
	{
		if (i == n - 1 || strcmp(entries[i], entries[i + 1]) != 0)
			appendPQExpBufferStr(text, entries[i]);
		pg_free(entries[i]);
	}
	pg_free(entries);
	list = pg_strdup(text->data);
	destroyPQExpBuffer(text);
	return list;
}

/* Returns the fields of a row of SHOW CLIENTS in hexadecimal digits, each with its zero byte. */
static char *
describe_client(const PGresult *clients, int row)
{
	static const char *const columns[] = {"addr", "database", "user", "tls"};
	PQExpBuffer text = createPQExpBuffer();
	char	   *entry;

	for (size_t i = 0; i < lengthof(columns); i++)
	{
		const char *value = ctl_field(clients, row, columns[i]);

		do
			appendPQExpBuffer(text, "%02x", (unsigned char) *value);
		while (*value++ != '\0');
	}
	entry = pg_strdup(text->data);
	destroyPQExpBuffer(text);
	return entry;
}

static int
compare_texts(const void *a, const void *b)
{
	return strcmp(*(char *const *) a, *(char *const *) b);
}
