/*-------------------------------------------------------------------------
 *
 * join_standby.c
 *	  Takes over a running standby that becomes a member with its own data.
 *
 * The standby is queried before "pgraftctl join" restarts it.  The lines that say from where it streams
 * become comments, in whichever file they are.  Its old replication slot keeps the WAL until
 * it streams as a member, and is dropped then.  Other unused slots are only reported, because
 * their owners may come back.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/join_standby.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/conf.h"
#include "provision/provision.h"
#include "server/server.h"

#define OLD_SLOTS \
	" FROM pg_catalog.pg_replication_slots WHERE slot_type = 'physical' AND NOT active AND slot_name !~ '^pgraft_'" \
	" AND slot_name <> ALL (pg_catalog.regexp_split_to_array(" \
	"pg_catalog.lower(coalesce(pg_catalog.current_setting('pgraft.permanent_slots', true), '')), '[^a-z0-9_]+'))"

/* Patroni copies logical slots to its standbys.  Those that PostgreSQL synchronizes are kept up to date. */
#define COPIED_SLOTS \
	" FROM pg_catalog.pg_replication_slots s WHERE slot_type = 'logical' AND NOT active" \
	" AND pg_catalog.to_jsonb(s) ->> 'synced' IS DISTINCT FROM 'true'"

static PGconn *connect_as_superuser(const char *login, const char *endpoint);
static char *limits_of_primary(PGconn *own, const CtlSource *source);
static void report_slots(PGconn *connection, const char *server);
static void report_copied_slots(PGconn *connection);
static char *drop_calls(PGconn *connection, const char *from);

bool
ctl_inspect_standby(CtlJoin *join)
{
	const char *directory = join->directory;
	const CtlSource *source = &join->source;
	CtlStandby *standby = &join->standby;
	PGconn	   *own;
	bool		unmanaged;

	if (!ctl_server_is_running(directory) || ctl_has_includes(directory))
		return true;
	own = connect_as_superuser(source->login, ctl_own_endpoint(directory));
	unmanaged = ctl_check_no_manager(directory, own);
	if (own == NULL)
		return unmanaged;
	standby->slot = ctl_value(ctl_query(own, "SELECT pg_catalog.current_setting('primary_slot_name')"
										" WHERE pg_catalog.pg_is_in_recovery()", 0, NULL, NULL));

	/* ALTER SYSTEM's file loses these lines in any case */
	standby->lines = ctl_query(own, "SELECT sourcefile, sourceline, name FROM pg_catalog.pg_file_settings"
							   " WHERE lower(name) IN ('primary_conninfo', 'primary_slot_name', 'synchronous_standby_names')"
							   " AND sourcefile !~ '/postgresql[.]auto[.]conf$'", 0, NULL, NULL);
	join->options->limits = limits_of_primary(own, source);
	PQfinish(own);
	return unmanaged;
}

/* NULL after a warning. */
static PGconn *
connect_as_superuser(const char *login, const char *endpoint)
{
	PGconn	   *connection = ctl_connect_within(psprintf("dbname=postgres %s %s target_session_attrs=any", login, endpoint),
												CTL_SLOW_SECONDS);

	if (PQstatus(connection) == CONNECTION_OK)
		return connection;
	pg_log_warning("could not query old settings and replication slots: %s", ctl_reason(connection));
	PQfinish(connection);
	return NULL;
}

/* With pgraft's higher defaults this server would differ from an adopted primary (adopt_plan.c). */
static char *
limits_of_primary(PGconn *own, const CtlSource *source)
{
	const char *names = ctl_value(ctl_query(own, "SELECT array_agg(name) FROM pg_catalog.pg_settings WHERE source = 'default'"
											" AND name IN ('max_wal_senders', 'max_worker_processes')", 0, NULL, NULL));
	PGconn	   *primary = names != NULL ? connect_as_superuser(source->login, source->address) : NULL;
	char	   *lines;

	if (primary == NULL)
		return NULL;
	lines = ctl_value(ctl_query(primary, "SELECT string_agg(format(E'%s = %L\\n', name, setting), '') FROM pg_catalog.pg_settings"
								" WHERE name = ANY ($1::text[]) AND source <> 'default'", 1, &names, NULL));
	PQfinish(primary);
	return lines;
}

bool
ctl_forget_old_primary(const CtlStandby *standby)
{
	for (int i = 0; i < PQntuples(standby->lines); i++)
	{
		const char *path = PQgetvalue(standby->lines, i, 0);
		int			number = (int) strtol(PQgetvalue(standby->lines, i, 1), NULL, 10);
		char	   *text;

		if (!ctl_read_file(path, &text) || !ctl_replace_file(path, ctl_conf_comment_out(text, number, "")))
		{
			pg_log_error_hint("Remove \"%s\" from \"%s\", and retry the command.", PQgetvalue(standby->lines, i, 2), path);
			return false;
		}
		printf("Commented out \"%s\" in \"%s\".\n", PQgetvalue(standby->lines, i, 2), path);
	}
	return true;
}

void
ctl_drop_old_slot(const CtlJoin *join)
{
	const CtlSource *source = &join->source;
	const CtlStandby *standby = &join->standby;
	PGconn	   *connection = connect_as_superuser(source->login, source->address);

	if (connection != NULL && standby->slot != NULL &&
		ctl_value(ctl_query(connection, "SELECT slot_name, pg_catalog.pg_drop_replication_slot(slot_name)" OLD_SLOTS
							" AND slot_name = $1", 1, &standby->slot, NULL)) != NULL)
		printf("Dropped the replication slot \"%s\", which this standby used before.\n", standby->slot);
	report_slots(connection, "the primary");
	PQfinish(connection);
	connection = connect_as_superuser(source->login, ctl_own_endpoint(join->directory));
	report_slots(connection, "this server");
	report_copied_slots(connection);
	PQfinish(connection);
}

static void
report_slots(PGconn *connection, const char *server)
{
	char	   *calls = drop_calls(connection, OLD_SLOTS);

	if (calls == NULL)
		return;
	fflush(stdout);
	pg_log_warning("%s has unused replication slots, which keep WAL", server);
	pg_log_warning_hint("If they are not needed, run on %s: SELECT %s;", server, calls);
}

static void
report_copied_slots(PGconn *connection)
{
	char	   *calls = drop_calls(connection, COPIED_SLOTS);

	if (calls == NULL)
		return;
	fflush(stdout);
	pg_log_warning("this server has unused logical replication slots, which pgraft does not advance");
	pg_log_warning_detail("They keep WAL.  After a failover to this server, their consumers would continue from an old position.");
	pg_log_warning_hint("Unless a consumer reads them here, run on this server: SELECT %s;", calls);
}

/* Returns the calls that drop these slots, or NULL if there are none.  The connection may be NULL. */
static char *
drop_calls(PGconn *connection, const char *from)
{
	return connection == NULL ? NULL :
		ctl_value(ctl_query(connection, psprintf("SELECT string_agg(format('pg_drop_replication_slot(%%L)', slot_name), ', ')%s", from),
							0, NULL, NULL));
}
