/*-------------------------------------------------------------------------
 *
 * load.c
 *	  Loads a backup's dump into the cluster that was created from that backup.
 *
 * The new machines may lack a library or a file that a setting or rule names.  That must not prevent a
 * restore, so what the server refuses is left out with a warning.  Keys are never left out.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/dump/load.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "common/string.h"

#include "cluster/note.h"
#include "config/config.h"
#include "datadir/datadir.h"
#include "dump/dump.h"
#include "kv/kv.h"

#define OWN_KEYS "pgraft/"
#define REFUSED_RULES "pg_hba.refused.conf"

/* Stands in for a missing dump, so that the revision is raised all the same. */
#define EMPTY_DUMP "{\"pgraft_dump\":1}\n{\"pgraft_kv_dump\":1}\n{\"keys\":0,\"revision\":0}\n"

typedef struct Load
{
	PGconn	   *connection;
	const CtlOptions *options;
	const char *header;			/* the first line */
	CtlDumpFile keys;			/* the rest */
	CtlSettings omitted;		/* with the reason as the value */
} Load;

static Load open_dump(PGconn *connection, const CtlOptions *options);
static bool read_header(Load *load);
static bool skip_entry(const CtlDumpEntry *entry, void *arg);
static void load_settings(Load *load, const CtlSettings *overrides);
static void load_grants(const Load *load);
static void load_rules(const Load *load);
static PGresult *query_header(const Load *load, const char *sql);

void
ctl_load_dumped_settings(PGconn *connection, const CtlOptions *options, const CtlSettings *overrides)
{
	Load		load = open_dump(connection, options);

	load_settings(&load, overrides);
	ctl_close_dump(&load.keys);
}

/* The rules come last, because they admit clients. */
char *
ctl_load_dump(PGconn *connection, const CtlOptions *options, const CtlSettings *overrides)
{
	Load		load = open_dump(connection, options);
	char	   *saved_at = ctl_value(query_header(&load, "SELECT $1::jsonb->>'time'"));
	int			code;

	if (saved_at != NULL)
		ctl_progress("Restoring the key-value store and the shared settings and rules as of %s ...\n", saved_at);
	else
	{
		pg_log_warning("the backup has no dump, so the key-value store and the shared settings and rules are not restored");
		pg_log_warning_hint("If you have a file from \"pgraftctl kv dump\", load it with \"pgraftctl kv restore\".");
	}
	load_settings(&load, overrides);
	for (int i = 0; i < load.omitted.n; i++)
		if (load.omitted.values[i] != NULL)
			pg_log_warning("setting \"%s\" is not restored: %s", load.omitted.names[i], load.omitted.values[i]);
	code = ctl_restore_keys(connection, &load.keys, OWN_KEYS);
	if (code != CTL_OK)
		exit(code);
	ctl_close_dump(&load.keys);
	load_grants(&load);
	load_rules(&load);
	ctl_exit_unless(ctl_unstage_dump(options->data_directory));
	return saved_at;
}

/* Opens the dump, and checks all of it.  Exits if it is not valid. */
static Load
open_dump(PGconn *connection, const CtlOptions *options)
{
	const char *path = psprintf("%s/" CTL_DUMP_FILE, options->data_directory);
	bool		exists = ctl_exists(options->data_directory, CTL_DUMP_FILE);
	Load		load = {.connection = connection, .options = options};

	PQclear(ctl_query(connection, "SET client_encoding = 'UTF8'", 0, NULL, CTL_OR_EXIT));
	if (ctl_open_dump(exists ? path : ctl_memory_file(EMPTY_DUMP), &load.keys) && read_header(&load) &&
		ctl_scan_dump(&load.keys, skip_entry, NULL))
		return load;
	pg_log_error_hint("Replace \"%s\" with that of another backup, or move it away to continue without a dump.  Then run the command again.",
					  path);
	exit(CTL_FAILED);
}

/* Reads the first line, and lets the keys begin after it.  Returns false after an error message. */
static bool
read_header(Load *load)
{
	const char *line = pg_get_line(load->keys.stream, NULL);
	PGresult   *version;

	load->header = line != NULL ? line : "";
	load->keys.start = ftello(load->keys.stream);
	version = ctl_try_query(load->connection, "SELECT $1::jsonb->>'pgraft_dump'", 1, &load->header, CTL_USER_TIMEOUT);
	return (ctl_refusal_of(load->connection, version) == NULL && strcmp(ctl_value_or_empty(version), "1") == 0) ||
		ctl_fail("%s is damaged, or was written by a newer release", load->keys.name);
}

static bool
skip_entry(const CtlDumpEntry *entry, void *arg)
{
	(void) entry;
	(void) arg;
	return true;
}

/* Sets the settings that the cluster inherits and lacks, and records the others in load->omitted. */
static void
load_settings(Load *load, const CtlSettings *overrides)
{
	PGresult   *rows = query_header(load, "SELECT key, value, $1::jsonb->'file_settings' ? lower(key)"
									" FROM jsonb_each_text($1::jsonb->'settings')"
									" WHERE key NOT IN (SELECT name FROM pgraft_common_settings()) ORDER BY key");
	CtlOptions	options = *load->options;
	bool		is_copy = ctl_staged_dump(options.data_directory) == CTL_DUMP_FOR_COPY;
	CtlSettings wanted = {0};
	CtlSettings accepted;

	for (int row = 0; row < PQntuples(rows); row++)
	{
		const char *name = PQgetvalue(rows, row, 0);
		const char *reason = PQgetvalue(rows, row, 2)[0] == 't' ? "it came from the old cluster file or Helm values" :
			ctl_why_not_inherited(name, is_copy);

		if (ctl_find_setting(overrides, name) >= 0)
			continue;
		if (reason != NULL)
			ctl_put_setting(&load->omitted, name, reason);
		else
			ctl_put_setting(&wanted, name, PQgetvalue(rows, row, 1));
	}
	PQclear(rows);
	accepted = ctl_find_accepted_settings(load->connection, &wanted, &load->omitted);
	options.yes = true;
	options.restart = false;
	if (accepted.n > 0)
		ctl_change_settings(load->connection, &options, &accepted, NULL);
}

/* Restores the grants by prefix.  A dump from the mirror has them as bytes. */
static void
load_grants(const Load *load)
{
	PGresult   *rows = query_header(load, "SELECT coalesce(prefix_bytes, convert_to(prefix, 'UTF8')),"
									" coalesce(role_bytes, convert_to(role, getdatabaseencoding())), privilege"
									" FROM jsonb_to_recordset($1::jsonb->'grants')"
									" g (prefix text, prefix_bytes bytea, role text, role_bytes bytea, privilege text)");

	for (int row = 0; row < PQntuples(rows); row++)
	{
		const char *grant[] = {PQgetvalue(rows, row, 0), PQgetvalue(rows, row, 1), PQgetvalue(rows, row, 2)};
		PGresult   *result = PQgetisnull(rows, row, 0) || PQgetisnull(rows, row, 1) ? NULL :
			ctl_try_query(load->connection, "SELECT pgraft_kv_grant(convert_from($1, 'UTF8'),"
						  " convert_from($2, getdatabaseencoding()), $3)", 3, grant, CTL_USER_TIMEOUT);

		if (PQgetisnull(rows, row, 0) || PQgetisnull(rows, row, 1) || ctl_has_state(result, "22021") ||
			ctl_has_state(result, "22P05"))
			pg_log_warning("a grant on keys is not restored, because the database's encoding cannot represent it");
		else if (PQresultStatus(result) != PGRES_TUPLES_OK)
			exit(ctl_report(load->connection, result));
		PQclear(result);
	}
	PQclear(rows);
}

/* Restores all rules or none, because without one of them a later rule could admit more. */
static void
load_rules(const Load *load)
{
	PGresult   *row = query_header(load, "SELECT rules, revision, $1::jsonb->>'rules' FROM pgraft_hba()");
	const char *present = ctl_decode_bytea(PQgetvalue(row, 0, 0));
	const char *rules = ctl_inherit_rules(present, ctl_decode_bytea(PQgetvalue(row, 0, 2)));
	const char *parameters[] = {ctl_bytea_parameter(rules, strlen(rules)), pg_strdup(PQgetvalue(row, 0, 1))};
	const char *path = psprintf("%s/" REFUSED_RULES, load->options->data_directory);
	const char *refusal;

	PQclear(row);
	if (strcmp(rules, present) == 0)
		return;
	row = ctl_try_query(load->connection, ctl_with_note(load->connection, "SELECT pgraft_set_hba($1::bytea, $2::bigint)"), 2, parameters, CTL_USER_TIMEOUT);
	refusal = ctl_has_state(row, "22023") ? ctl_refusal_of(load->connection, row) : NULL;
	if (refusal == NULL && PQresultStatus(row) != PGRES_TUPLES_OK)
		exit(ctl_report(load->connection, row));
	if (ctl_value(row) != NULL)
		return;
	if (refusal == NULL)
		pg_fatal("someone else has changed the shared rules in the meantime, so run the command again");
	ctl_exit_unless(ctl_write_file(path, rules, 0600));
	pg_log_warning("the shared rules are not restored, including any that reject clients: %s", refusal);
	pg_log_warning_hint("They are in \"%s\".  Add those that you need with \"%s\".", path,
						ctl_own_command(load->options->data_directory, "hba edit"));
}

/* Runs a query whose parameter is the first line of the dump.  Exits if it fails. */
static PGresult *
query_header(const Load *load, const char *sql)
{
	return ctl_query(load->connection, sql, 1, &load->header, CTL_OR_EXIT);
}
