/*-------------------------------------------------------------------------
 *
 * former_settings.c
 *	  Names what a server had under Patroni, or without a cluster, and does not have as a member.
 *
 * Nothing of this is carried over.  A name decides which certificate a member needs.  A strict
 * synchronous mode would block all commits until a standby has joined, and with them that join.
 *
 * Patroni keeps a copy of its dynamic configuration in the data directory.  It writes its scope to
 * "cluster_name", and the name of a standby to "primary_conninfo".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/former_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "provision/provision.h"

#define PATRONI_FILE "patroni.dynamic.json"
#define SET_STRICT "pgraftctl config set pgraft.synchronous_mode=strict"

/* The columns of patroni_query.  One is null unless the operator must know of it. */
typedef enum PatroniSetting
{
	PATRONI_STRICT,
	PATRONI_ASYNC,
	PATRONI_NODE_COUNT,
	PATRONI_TTL,
	PATRONI_SLOTS,
	PATRONI_PHYSICAL_SLOTS
} PatroniSetting;

static const char *const patroni_query =
"SELECT CASE WHEN sync AND c ->> 'synchronous_mode_strict' ~* '^(true|on|yes|1)$' THEN 'on' END,"
" CASE WHEN NOT sync THEN 'off' END,"
" CASE WHEN sync THEN nullif(substring(c ->> 'synchronous_node_count' FROM '^[0-9]+$'), '1') END,"
" coalesce(substring(c ->> 'ttl' FROM '^[0-9]+$'), '30'),"
" CASE WHEN jsonb_typeof(c -> 'slots') = 'object'"
" THEN (SELECT string_agg(k, ', ' ORDER BY k) FROM jsonb_object_keys(c -> 'slots') k) END,"
" CASE WHEN jsonb_typeof(c -> 'slots') = 'object'"
" THEN (SELECT string_agg(key, ',' ORDER BY key) FROM jsonb_each(c -> 'slots')"
" WHERE key ~ '^[a-z0-9_]+$' AND value ->> 'plugin' IS NULL) END"
" FROM (SELECT $1::jsonb) f (c),"
" LATERAL (SELECT coalesce(c ->> 'synchronous_mode' ~* '^(true|on|yes|1|quorum)$', false)) m (sync)";

static void add_names(PQExpBuffer text, const CtlOptions *options, const char *name, PGconn *server);
static void add_patroni(PQExpBuffer text, const PGresult *patroni, bool has_standby_names);
static bool was_patronis(const char *data_directory);
static PGresult *read_patroni(const char *data_directory, PGconn *connection);
static const char *value_of(const PGresult *patroni, PatroniSetting setting);

void
ctl_print_former_settings(const CtlOptions *options, const char *name, PGconn *server)
{
	PGresult   *patroni = read_patroni(options->data_directory, server);
	char	   *standbys = ctl_value(ctl_try_query(server, "SELECT nullif(current_setting('synchronous_standby_names'), '')", 0, NULL, CTL_SLOW_SECONDS));
	PQExpBuffer text = createPQExpBuffer();

	add_names(text, options, name, server);
	if (patroni != NULL)
		add_patroni(text, patroni, standbys != NULL);
	else if (was_patronis(options->data_directory))
		appendPQExpBufferStr(text, "  - Patroni's settings, such as synchronous_mode_strict.  They are unknown, because \""
							 PATRONI_FILE "\" cannot be read.\n");
	if (standbys != NULL && value_of(patroni, PATRONI_STRICT) == NULL)
		appendPQExpBuffer(text, "  - synchronous_standby_names = '%s'.  pgraft chooses the synchronous standbys, and commits\n"
						  "    continue when none is left.  To make them wait, run after the first join: " SET_STRICT "\n", standbys);
	if (text->len > 0)
		printf("\nThese do not carry over:\n\n%s", text->data);
	PQclear(patroni);
}

/* Debian gives each server a "cluster_name" like "17/main", which names no cluster of servers. */
static void
add_names(PQExpBuffer text, const CtlOptions *options, const char *name, PGconn *server)
{
	char	   *scope = ctl_value(ctl_try_query(server, "SELECT nullif(current_setting('cluster_name'), '')", 0, NULL, CTL_SLOW_SECONDS));
	bool		patroni = was_patronis(options->data_directory);

	if (scope != NULL && strcmp(scope, options->cluster_id) != 0 && (patroni || strchr(scope, '/') == NULL))
		appendPQExpBuffer(text, "  - The name \"%s\" (%s).  The cluster is named \"%s\".  To keep the name, add: --cluster-id %s\n",
						  scope, patroni ? "Patroni's scope" : "cluster_name", options->cluster_id, ctl_shell_word(scope));
	if (patroni && options->name == NULL)
		appendPQExpBuffer(text, "  - Patroni's names of the members.  This one is named \"%s\".  To keep them, add --name here and to each join.\n",
						  name);
}

static void
add_patroni(PQExpBuffer text, const PGresult *patroni, bool has_standby_names)
{
	const char *count = value_of(patroni, PATRONI_NODE_COUNT);
	const char *slots = value_of(patroni, PATRONI_SLOTS);
	const char *physical = value_of(patroni, PATRONI_PHYSICAL_SLOTS);

	if (value_of(patroni, PATRONI_STRICT) != NULL)
		appendPQExpBufferStr(text, "  - Patroni's synchronous_mode_strict.  With two servers, commits continue without the standby.\n"
							 "    To make them wait, run after the first join: " SET_STRICT "\n");
	if (value_of(patroni, PATRONI_ASYNC) != NULL && !has_standby_names)
		appendPQExpBufferStr(text, "  - Patroni's asynchronous replication.  Commits wait for a standby as soon as one has joined.\n"
							 "    To avoid that, and risk commits in a failover, run: pgraftctl config set pgraft.synchronous_mode=async\n");
	if (count != NULL)
		appendPQExpBuffer(text, "  - Patroni's synchronous_node_count.  To keep it, run after the last join: "
						  "pgraftctl config set pgraft.synchronous_standbys=%s\n", count);
	appendPQExpBuffer(text, "  - Patroni's ttl of %s s.  \"pgraft.failover_timeout\" says when a silent primary is replaced.\n",
					  value_of(patroni, PATRONI_TTL));
	if (slots != NULL)
		appendPQExpBuffer(text, "  - Patroni's permanent slots: %s.  Logical slots move to the next primary without a setting.\n",
						  slots);
	if (physical != NULL)
		appendPQExpBuffer(text, "    For the physical ones, except those of members, run: pgraftctl config set pgraft.permanent_slots=%s\n",
						  physical);
	appendPQExpBufferStr(text, "  - Patroni's tags and callbacks.  \"Patroni's settings\" in the manual has their counterparts.\n");
}

void
ctl_report_former_standby(const CtlOptions *options, const char *name, PGconn *primary)
{
	PGresult   *patroni = read_patroni(options->data_directory, primary);
	char	   *conninfo = options->name == NULL ? ctl_peek_setting(options->data_directory, "primary_conninfo") : NULL;
	char	   *former = conninfo != NULL ? ctl_option_of(conninfo, "application_name") : NULL;

	fflush(stdout);
	if (former != NULL && strcmp(former, name) != 0 && !ctl_has_includes(options->data_directory))
	{
		pg_log_warning("the name \"%s\" of this standby does not carry over: the member is named \"%s\"", former, name);
		pg_log_warning_detail("Monitoring sees the new name in pg_stat_replication.  Option --name chooses the name of a new member.");
	}
	if (value_of(patroni, PATRONI_STRICT) != NULL &&
		ctl_value(ctl_try_query(primary, "SELECT 1 WHERE current_setting('pgraft.synchronous_mode') <> 'strict'", 0, NULL, CTL_SLOW_SECONDS)) != NULL)
	{
		pg_log_warning("Patroni's synchronous_mode_strict does not carry over: with two servers, commits continue without the standby");
		pg_log_warning_hint("To make them wait, run after this join: " SET_STRICT);
	}
	PQclear(patroni);
}

static bool
was_patronis(const char *data_directory)
{
	return ctl_exists(data_directory, PATRONI_FILE) || ctl_exists(data_directory, "postgresql.base.conf");
}

/* Returns the row of patroni_query, or NULL if there is no valid file.  The server parses the JSON. */
static PGresult *
read_patroni(const char *data_directory, PGconn *connection)
{
	const char *text = ctl_read_or_empty(psprintf("%s/" PATRONI_FILE, data_directory));
	PGresult   *row = text[0] != '\0' ?
		ctl_try_query(connection, patroni_query, 1, &text, CTL_SLOW_SECONDS) : NULL;

	if (PQntuples(row) == 1)
		return row;
	PQclear(row);
	return NULL;
}

static const char *
value_of(const PGresult *patroni, PatroniSetting setting)
{
	return patroni == NULL || PQgetisnull(patroni, 0, setting) ? NULL : PQgetvalue(patroni, 0, setting);
}
