/*-------------------------------------------------------------------------
 *
 * pooler_settings.c
 *	  Settings of connection poolers that pause during a switchover.
 *
 * The check hook runs wherever PostgreSQL reads its configuration files.  It refuses
 * passwords, because everybody who may read the setting or the file would see them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/pooler_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq-fe.h"
#include "utils/guc.h"

#include "pgraft/pooler_settings.h"
#include "pgraft/setting_syntax.h"

#define EXAMPLE "Write a comma-separated list of connection strings, such as \"host=10.77.0.4 port=6432 user=pgraft\"."

static bool check_poolers(char **newval, void **extra, GucSource source);
static int	split(char *list, char **items, int max);
static bool check_conninfo(const char *conninfo);

char	   *pgraft_poolers = NULL;
int			pgraft_pooler_timeout = 2000;

void
pgraft_define_pooler_settings(void)
{
	DefineCustomStringVariable("pgraft.poolers",
							   "Lists the connection poolers that pause while the primary changes in a switchover.",
							   "A comma-separated list of connection strings for their admin consoles.",
							   &pgraft_poolers,
							   "",
							   PGC_SIGHUP, GUC_SUPERUSER_ONLY,
							   check_poolers, NULL, NULL);
	DefineCustomIntVariable("pgraft.pooler_timeout",
							"Sets how long a switchover waits for the poolers' transactions to finish.",
							"After that time, transactions that are still open are terminated.",
							&pgraft_pooler_timeout,
							2000, 10, 10000,
							PGC_SIGHUP, GUC_UNIT_MS,
							NULL, NULL, NULL);
}

static bool
check_poolers(char **newval, void **extra, GucSource source)
{
	char	   *list = pstrdup(*newval);
	char	   *items[PGRAFT_MAX_POOLERS + 1];
	int			n = split(list, items, lengthof(items));
	int			i;

	(void) extra;
	(void) source;
	if (n > PGRAFT_MAX_POOLERS)
	{
		GUC_check_errdetail("There can be at most %d poolers.", PGRAFT_MAX_POOLERS);
		return false;
	}
	for (i = 0; i < n; i++)
		if (!check_conninfo(items[i]))
			return false;
	pfree(list);
	return true;
}

/* Cuts the list up.  Returns the number of items, at most max; empty ones do not count. */
static int
split(char *list, char **items, int max)
{
	char	   *item;
	int			n = 0;

	while (n < max && (item = pgraft_next_item(&list)) != NULL)
		items[n++] = item;
	return n;
}

static bool
check_conninfo(const char *conninfo)
{
	char	   *reason = NULL;
	PQconninfoOption *options = PQconninfoParse(conninfo, &reason);
	PQconninfoOption *option;
	bool		is_readable = options != NULL;
	bool		has_host = false;
	bool		has_password = false;

	for (option = options; option != NULL && option->keyword != NULL; option++)
	{
		has_host = has_host || (strncmp(option->keyword, "host", 4) == 0 && option->val != NULL);
		has_password = has_password ||
			(strcmp(option->keyword, "password") == 0 && option->val != NULL);
	}
	PQconninfoFree(options);
	if (is_readable && has_host && !has_password)
		return true;

	/* PostgreSQL's own message would show the value */
	GUC_check_errmsg("invalid value for parameter \"%s\"", "pgraft.poolers");
	if (!is_readable)
		GUC_check_errdetail("libpq cannot read it: %.*s.",
							reason != NULL ? (int) strcspn(reason, "\n") : 13,
							reason != NULL ? reason : "out of memory");
	else if (has_password)
		GUC_check_errdetail("A password does not belong here.");
	else
		GUC_check_errdetail("A pooler without a host was named.");
	if (has_password)
		GUC_check_errhint("Write it into the password file (.pgpass) of the server's operating system user.");
	else
		GUC_check_errhint(EXAMPLE);
	PQfreemem(reason);
	return false;
}

int
pgraft_list_poolers(char **conninfos)
{
	return split(pstrdup(pgraft_poolers), conninfos, PGRAFT_MAX_POOLERS);
}
