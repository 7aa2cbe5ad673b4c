/*-------------------------------------------------------------------------
 *
 * admin.c
 *	  Commands of pgraftctl that call one function of a running member or print one of its
 *	  tables.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/admin.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/ha_document.h"

#include "cli/options.h"
#include "cluster/comparison.h"
#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/members.h"
#include "commands/admin.h"
#include "commands/commands.h"

#define LEASE_MS 3000			/* for the primary to get its lease back */
#define END_SECONDS 30

/* A parameter after the arguments that comes from an option. */
typedef enum LastParameter
{
	LAST_NONE,
	LAST_ROLE
} LastParameter;

typedef struct Call
{
	const char *allowed;		/* options, see cli/options.c */
	const char *sql;
	int			least;			/* arguments */
	int			most;
	const char *arguments;		/* for the message about a wrong number */
	const char *question;		/* NULL = not asked */
	const char *done;			/* NULL = the result is printed */
	const char *next;			/* command that is named behind it; or NULL */
	LastParameter last;
} Call;

static int	call(int argc, char **argv, const Call *what);
static void end_sessions(PGconn *connection, const char *role);
static bool has_state(const PGresult *result, const char *state);

/* The role which "pgraftctl join" made for a member. */
#define FROM_LOGIN_ROLE \
	" FROM pgraft_get_nodes() n" \
	" JOIN pg_catalog.pg_roles r ON r.rolname = 'pgraft_' || n.name AND r.rolreplication AND NOT r.rolsuper" \
	" WHERE n.node_id = $1::int"

static const char *const drop_role = "SELECT pg_catalog.format('DROP ROLE %I', r.rolname)" FROM_LOGIN_ROLE;

/* The primary's values apply, and "pgraftctl settings" shows their defaults, too. */
#define PRIMARY_SETTINGS \
	"'pgraft.synchronous_standbys', 'pgraft.synchronous_mode', 'pgraft.failover_timeout', 'pgraft.stall_timeout'"

/* A member that was removed has no name any more. */
#define NEW_PRIMARY_NAME \
	"(SELECT m.name FROM pg_stat_pgraft_members m WHERE m.node_id = new_primary) AS new_primary_name"

/* The view of version 1.1 has no column "cause". */
int
cmd_history(int argc, char **argv)
{
	return ctl_show(argc, argv, "SELECT *, " NEW_PRIMARY_NAME " FROM pgraft_history",
					"SELECT epoch, reason, old_primary, new_primary, " NEW_PRIMARY_NAME ","
					" promoted, began_at, ended_at,"
					" round(duration)::text || ' ms' AS duration, timeline, fork_lsn,"
					" CASE reason WHEN '" PGRAFT_HA_LOSS_ACCEPTED "' THEN 'unknown'"
					" ELSE possible_loss::text || ' bytes' END AS possible_loss,"
					" row_to_json(h) ->> 'cause' AS cause FROM pgraft_history h");
}

/*
 * Whose each setting is: files and ALTER SYSTEM are a member's own and stay when its
 * data is copied (datadir/own_files.c).
 */
int
cmd_settings(int argc, char **argv)
{
	return ctl_show(argc, argv,
					"SELECT name AS \"Setting\", current_setting(name) AS \"Value\","
					" CASE WHEN name IN (" PRIMARY_SETTINGS ", 'pgraft.maximum_lag_on_failover',"
					" 'pgraft.synchronous_site') THEN 'cluster: the primary''s value applies'"
					" WHEN name IN ('pgraft.cluster_id', 'wal_segment_size', 'data_checksums')"
					" THEN 'cluster: all members need the same'"
					" WHEN sourcefile LIKE '%/" PGRAFT_CLUSTER_CONF "' THEN 'cluster: pgraftctl config'"
					" ELSE 'member' END AS \"Belongs to\","
					" coalesce(sourcefile || ':' || sourceline, source) AS \"Set in\""
					" FROM pg_catalog.pg_settings WHERE source NOT IN ('default', 'client', 'session')"
					" OR name IN (" PRIMARY_SETTINGS ", 'wal_segment_size')"
					" UNION ALL SELECT split_part(item, '=', 1), substr(item, strpos(item, '=') + 1),"
					" 'cluster: replicated', concat_ws(' ', 'ALTER', 'ROLE ' || r.rolname, 'DATABASE ' || d.datname)"
					" FROM pg_catalog.pg_db_role_setting s"
					" LEFT JOIN pg_catalog.pg_roles r ON r.oid = s.setrole"
					" LEFT JOIN pg_catalog.pg_database d ON d.oid = s.setdatabase, unnest(s.setconfig) item"
					" ORDER BY 3, 1", NULL);
}

int
cmd_log(int argc, char **argv)
{
	CtlOptions	options;
	int			first = ctl_parse(argc, argv, "dhpUoj", &options);
	long		from = 1;
	long		to = PG_INT32_MAX;
	PGconn	   *connection;
	int			code;

	if (first < 0)
		return CTL_USAGE;
	if (argc - first > 2 || (argc > first && (from = atol(argv[first])) <= 0) ||
		(argc > first + 1 && (to = atol(argv[first + 1])) <= 0))
	{
		pg_log_error("\"pgraftctl log\" takes at most two log positions");
		ctl_try_help("log");
		return CTL_USAGE;
	}
	connection = ctl_connect(&options);
	if (connection == NULL)
		return CTL_FAILED;
	code = ctl_print_query(connection, psprintf("SELECT * FROM pgraft_log_entries(%ld, %ld)", from, to),
						   options.format);
	PQfinish(connection);
	return code;
}

int
ctl_show(int argc, char **argv, const char *sql, const char *table)
{
	CtlOptions	options;
	PGconn	   *connection;
	int			code;

	if (ctl_parse(argc, argv, "dhpUoj", &options) < 0)
		return CTL_USAGE;
	connection = ctl_connect(&options);
	if (connection == NULL)
		return CTL_FAILED;
	if (table != NULL && options.format == CTL_PRETTY)
		sql = table;
	code = ctl_print_query(connection, sql, options.format);
	PQfinish(connection);
	return code;
}

/* A function whose parameters are the command's arguments, missing ones null. */
static int
call(int argc, char **argv, const Call *what)
{
	CtlOptions	options;
	const char *parameters[4] = {NULL, NULL, NULL, NULL};
	int			n_parameters = what->most;
	int			first = ctl_parse(argc, argv, what->allowed, &options);
	PGconn	   *connection;
	int			code;
	int			i;

	if (first < 0)
		return CTL_USAGE;
	if (argc - first < what->least || argc - first > what->most)
	{
		pg_log_error("wrong number of arguments: \"pgraftctl %s %s\"", argv[0], what->arguments);
		ctl_try_help(argv[0]);
		return CTL_USAGE;
	}
	for (i = first; i < argc; i++)
		parameters[i - first] = argv[i];
	if (what->last == LAST_ROLE)
		parameters[n_parameters++] = options.role;
	if (what->question != NULL && !ctl_confirm(&options, what->question))
		return CTL_FAILED;
	connection = ctl_connect(&options);
	if (connection == NULL)
		return CTL_FAILED;
	code = ctl_run_function(connection, what->sql, n_parameters, parameters, what->next == NULL ? what->done :
							psprintf("%s \"%s\".", what->done, ctl_command(&options, what->next)));
	PQfinish(connection);
	return code;
}

int
cmd_add(int argc, char **argv)
{
	static const Call what = {
		"dhpUr", "SELECT pgraft_add_node($1::int, $2, $3::int, $4)", 3, 3,
		"ID ADDRESS PORT", NULL, "Added.", NULL, LAST_ROLE
	};

	return call(argc, argv, &what);
}

int
cmd_remove(int argc, char **argv)
{
	CtlOptions	options;
	int			first = ctl_parse(argc, argv, "dhpUy", &options);
	PGconn	   *connection;
	const char *member;
	char	   *role;
	int			code;

	if (first < 0)
		return CTL_USAGE;
	if (argc - first != 1)
	{
		pg_log_error("wrong number of arguments: \"pgraftctl %s ID\"", argv[0]);
		ctl_try_help(argv[0]);
		return CTL_USAGE;
	}
	if (!ctl_confirm(&options, "Remove this member from the cluster?"))
		return CTL_FAILED;
	connection = ctl_connect(&options);
	if (connection == NULL)
		return CTL_FAILED;
	member = ctl_find_member(connection, argv[first]);
	if (member == NULL)
	{
		PQfinish(connection);
		return CTL_FAILED;
	}
	role = ctl_query_text(connection, "SELECT r.oid" FROM_LOGIN_ROLE, 1, &member, &code);
	if (code == CTL_OK)
		code = ctl_remove_member(connection, member, "Removed.");
	if (code == CTL_OK && role != NULL)
		end_sessions(connection, role);
	PQfinish(connection);
	return code;
}

/* Sessions outlive their role.  On a stolen machine they would go on reading WAL and files. */
static void
end_sessions(PGconn *connection, const char *role)
{
	char	   *end = psprintf("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity"
							   " WHERE usesysid = %s AND pid <> pg_backend_pid()", role);
	CtlMember  *members;
	int			n = ctl_connect_members(connection, &members);
	int			i;

	for (i = 0; i < n; i++)
	{
		PGresult   *result = members[i].answers ? ctl_ask(members[i].connection, end, END_SECONDS) : NULL;

		if (PQresultStatus(result) != PGRES_TUPLES_OK)
		{
			pg_log_warning("the removed member may still have sessions on member %s", members[i].id);
			pg_log_warning_hint("If that server runs, run \"%s\" there.", end);
		}
		PQclear(result);
	}
	ctl_close_members(members, n);
}

int
ctl_remove_member(PGconn *connection, const char *id, const char *done)
{
	int			code;
	char	   *drop = ctl_query_text(connection, drop_role, 1, &id, &code);

	if (code == CTL_OK)
		code = ctl_run_function(connection, "SELECT pgraft_remove_node($1::int)", 1, &id, done);
	if (code == CTL_OK && drop != NULL)
		ctl_drop_role(connection, drop);
	return code;
}

/*
 * What the removed member logged in with.  An administrator may have given it to others.
 * The primary may be without a lease for a moment if that member led the cluster.
 */
void
ctl_drop_role(PGconn *connection, const char *drop)
{
	int64		until = ctl_now_ms() + LEASE_MS;
	PGresult   *result;
	const char *reason;

	/* the server lets nobody else drop it (member_roles.c) */
	PQclear(PQexec(connection, "SET application_name = 'pgraftctl'"));
	result = PQexec(connection, drop);

	while (has_state(result, "25006") && ctl_now_ms() < until)
	{
		ctl_pause(100);
		PQclear(result);
		result = PQexec(connection, drop);
	}
	reason = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	if (PQresultStatus(result) != PGRES_COMMAND_OK)
	{
		pg_log_warning("could not drop the login role of the member: %s",
					   reason != NULL ? reason : PQerrorMessage(connection));
		pg_log_warning_hint("Run \"%s\" on the primary.", drop);
	}
	PQclear(result);
}

static bool
has_state(const PGresult *result, const char *state)
{
	const char *found = PQresultErrorField(result, PG_DIAG_SQLSTATE);

	return found != NULL && strcmp(found, state) == 0;
}

int
cmd_pause(int argc, char **argv)
{
	static const Call what = {
		"dhpU", "SELECT pgraft_pause()", 0, 0,
		"", NULL, "Paused.  No automatic failover happens until", "resume", LAST_NONE
	};

	return call(argc, argv, &what);
}

int
cmd_resume(int argc, char **argv)
{
	static const Call what = {
		"dhpU", "SELECT pgraft_resume()", 0, 0, "", NULL, "Resumed.", NULL, LAST_NONE
	};

	return call(argc, argv, &what);
}
