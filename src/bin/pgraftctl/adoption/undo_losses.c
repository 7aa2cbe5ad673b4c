/*-------------------------------------------------------------------------
 *
 * undo_losses.c
 *	  Lists what "apply --undo" takes away.  With --check these are items of the report.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/undo_losses.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/hba_text.h"

#include "adoption/adoption.h"
#include "cluster/cluster.h"

/* The settings of the files that an undo restores or removes */
#define PRESENT_SETTINGS \
	"SELECT name, setting FROM " CTL_FILE_SETTINGS " f" \
	" WHERE sourcefile ~ '/(postgresql([.]auto)?|pgraft[.]cluster)[.]conf$' AND name <> 'shared_preload_libraries'"

static void list_services(const CtlApply *apply);
static void list_lines(const CtlApply *apply, const char *file, const char *item);
static void list_settings(const CtlApply *apply, PGconn *connection);
static void list_objects(const CtlApply *apply, PGconn *connection);
static char *try_value(PGconn *connection, const char *sql);
static void lose(const CtlApply *apply, const char *item, const char *note);

bool
ctl_list_undo_losses(const CtlApply *apply)
{
	const CtlSpec *spec = apply->bundle.spec;
	PGconn	   *connection;

	if (apply->facts->adoption == CTL_NO_ADOPTION)
	{
		lose(apply, psprintf("member %s", apply->bundle.self->name),
			 psprintf("it leaves the cluster, and its data in \"%s\" is deleted", apply->facts->data_directory));
		if (ctl_has_component(&apply->bundle, CTL_PROXY))
			lose(apply, "this machine's proxy", ctl_virtual_ip(spec, apply->bundle.self) == NULL ? "its clients are disconnected" :
				 psprintf("its clients are disconnected, and %s stays with the other machines", ctl_virtual_ip(spec, apply->bundle.self)));
		return true;
	}
	list_services(apply);
	list_lines(apply, "pg_hba.conf", "rule");
	list_lines(apply, "pg_ident.conf", "user map");
	connection = ctl_connect_to_own(apply->facts->data_directory);
	if (PQstatus(connection) == CONNECTION_OK)
	{
		list_settings(apply, connection);
		list_objects(apply, connection);
	}
	else
		(void) ctl_report_item(CTL_ITEM_SKIPPED, "later settings and keys", "unknown, because the server does not answer");
	PQfinish(connection);
	return true;
}

/* Lists what clients and operators have come to rely on. */
static void
list_services(const CtlApply *apply)
{
	const CtlSpec *spec = apply->bundle.spec;
	const char *saved = ctl_saved_text(apply, CTL_SAVED_SETTINGS);
	const char *command = ctl_conf_get(saved, "archive_command");
	const char *library = ctl_conf_get(saved, "archive_library");
	bool		had_own = (command != NULL && command[0] != '\0' && ctl_stanza_of_command(command) == NULL) ||
		(library != NULL && library[0] != '\0');

	if (ctl_virtual_ip(spec, apply->bundle.self) != NULL)
		lose(apply, psprintf("virtual IP %s", ctl_virtual_ip(spec, apply->bundle.self)), "no machine answers there any more");
	if (ctl_has_component(&apply->bundle, CTL_PROXY))
		lose(apply, "the proxy", psprintf("its clients must return to %s, port %d", apply->bundle.self->address, CTL_POSTGRES_PORT));
	if (ctl_spec_has_backups(spec))
		lose(apply, "scheduled backups", !had_own ? "those in the repository stay" :
			 "those in the repository stay; the server's own archive lacks the WAL since the adoption, and needs a new base backup");
	if (!apply->facts->had_password)
		lose(apply, "the password of role postgres", "it had none before");
}

/* Lists the rules of a file that its saved version lacks, without their options, which may be secret. */
static void
list_lines(const CtlApply *apply, const char *file, const char *item)
{
	const char *text = ctl_read_or_empty(psprintf(CTL_DEBIAN_CONFIGURATION "/%s", file));
	const char *known = ctl_saved_text(apply, file);
	PgraftHbaLine line = {0};

	while (known[0] != '\0' && pgraft_hba_next_line(text, &line))
	{
		PgraftHbaRule rule = pgraft_hba_split(line.joined);

		if (rule.text[0] == '\0' || pgraft_hba_admits_members(&rule) || ctl_hba_find(known, rule.text) != 0)
			continue;
		lose(apply, item, ctl_trim(rule.text, strlen(rule.text) - strlen(rule.options)));
		known = ctl_hba_append(known, rule.text);
	}
}

/* Lists the names of the settings that get another value. */
static void
list_settings(const CtlApply *apply, PGconn *connection)
{
	const char *saved = ctl_saved_text(apply, CTL_SAVED_SETTINGS);
	PGresult   *rows = saved[0] != '\0' ?
		ctl_try_query(connection, PRESENT_SETTINGS, 0, NULL, CTL_LONG_SECONDS) : NULL;
	CtlSettings changes = {0};

	if (PQresultStatus(rows) != PGRES_TUPLES_OK)
		(void) ctl_report_item(CTL_ITEM_SKIPPED, "later settings", saved[0] != '\0' ?
							   "unknown, because the server does not answer" : "unknown, because the adoption has not recorded them");
	for (int i = 0; i < PQntuples(rows); i++)
	{
		const char *name = PQgetvalue(rows, i, 0);
		const char *old = ctl_conf_get(saved, name);

		if (pgraft_setting_owner(name, NULL) != PGRAFT_SETTING_PGRAFT &&
			(old == NULL || strcmp(old, PQgetvalue(rows, i, 1)) != 0))
			ctl_put_setting(&changes, name, old);
	}
	PQclear(rows);
	if (changes.n > 0)
		lose(apply, "later values of settings", ctl_setting_names(&changes));
}

/* Lists the users' keys in the store, and the members that must be undone first. */
static void
list_objects(const CtlApply *apply, PGconn *connection)
{
	const char *keys = try_value(connection, "SELECT count(*) FROM pgraft_kv_list_keys('', NULL, 'local') k WHERE k !~ '^pgraft/'");
	const char *others = try_value(connection, "SELECT string_agg(name, ', ' ORDER BY name) FROM pgraft_get_nodes()"
								   " WHERE name <> current_setting('pgraft.name')");

	lose(apply, "the key-value store", psprintf("keys of applications: %s", keys != NULL ? keys : "unknown"));
	if (others != NULL)
		(void) ctl_report_item(CTL_ITEM_PENDING, "other members", psprintf("first undo %s", others));
}

/* Returns the value of a query, or NULL.  The extension may be missing in an unfinished adoption. */
static char *
try_value(PGconn *connection, const char *sql)
{
	return ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_LONG_SECONDS));
}

static void
lose(const CtlApply *apply, const char *item, const char *note)
{
	if (apply->options->check)
		(void) ctl_report_item(CTL_ITEM_CHANGED, psprintf("removes %s", item), note);
	else
		ctl_progress("The undo removes %s: %s\n", item, note);
}
