/*-------------------------------------------------------------------------
 *
 * clone.c
 *	  Fills or repairs a data directory from a running server, with pg_basebackup or
 *	  pg_rewind.
 *
 * The member's own files stay (datadir/own_files.c).  The consensus directory lies outside the data
 * directory and is not changed, except for its notes about the replaced WAL.
 *
 * A replication slot on the source keeps the WAL for this member from before the copy
 * until the member follows.  Then the source drops the slot itself
 * (src/ha/reservations.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/operations/clone.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "catalog/pg_control.h"
#include "common/controldata_utils.h"

#include "pgraft/claim.h"
#include "pgraft/copy.h"

#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/primary.h"
#include "datadir/copy.h"
#include "datadir/member_settings.h"
#include "datadir/paths.h"
#include "operations/clone.h"
#include "operations/copy_plan.h"
#include "util/spawn.h"
#include "util/trees.h"

/*
 * Under the member's own name the stream of a base backup would count as that
 * standby: commits would be acknowledged that are nowhere but in a half copy, and
 * the server would end one of the two connections as a rival of the other.
 */
#define NOT_A_STANDBY "application_name=pgraftctl"
#define ANSWER_SECONDS 30

static bool run_base_backup(char **places, int n_places, const char *conninfo, const char *slot);
static char *find_database(const char *conninfo);
static bool may_read_files(PGconn *connection);
static bool end_recovery(const char *data_directory);
static bool was_rewound(const char *copy);
static bool has_first_segment(const char *copy, const char *label);
static bool check_tablespaces(const char *copy);

bool
ctl_clone(const char *data_directory, const char *consensus_directory, const char *node_id,
		  CtlSource *source)
{
	char	   *conninfo = psprintf("%s " NOT_A_STANDBY, source->conninfo);
	CtlPlan		plan;
	bool		remove_old;
	bool		copied;
	char	   *slot;

	if (!ctl_plan_copy(data_directory, conninfo, &plan, &remove_old))
		return false;
	if (remove_old)
		pg_log_info("not enough space for two copies in \"%s\", removing the old data first",
					data_directory);
	slot = ctl_hold_wal(conninfo, node_id);
	copied = run_base_backup(ctl_begin_copy(data_directory, &plan, remove_old), plan.n + 2, conninfo, slot);
	source->deposed = !ctl_end_requested && !ctl_confirm_primary(source);
	if (copied && !source->deposed && !ctl_end_requested)
		return ctl_accept_copy(data_directory, consensus_directory);
	ctl_discard_copy(data_directory, &plan);
	ctl_let_wal_go(conninfo, slot);
	return false;
}

static bool
run_base_backup(char **places, int n_places, const char *conninfo, const char *slot)
{
	char	  **argv = pg_malloc0(sizeof(char *) * (n_places + 9));
	CtlChild	child = {0};
	int			n = 0;

	argv[n++] = ctl_find_program("pg_basebackup");
	argv[n++] = "--no-password";
	argv[n++] = "-P";
	argv[n++] = "--checkpoint=fast";
	argv[n++] = "--label=" PGRAFT_COPY_LABEL;
	argv[n++] = "--wal-method=stream";

	/* if no slot was free for the copy, none is free for a temporary one */
	argv[n++] = slot != NULL ? psprintf("--slot=%s", slot) : "--no-slot";
	while (*places != NULL)
		argv[n++] = *places++;
	argv[n] = psprintf("--dbname=%s", ctl_pass_connection(&child, conninfo));

	/* the child that streams WAL would outlive a kill -9, and keep the slot */
	child.lifetime = CTL_TREE_DIES_WITH_US;
	return ctl_run_child(&child, argv) == 0;
}

bool
ctl_rewind(const char *data_directory, const char *consensus_directory, const char *node_id,
		   CtlSource *source)
{
	char	   *conninfo = psprintf("%s " NOT_A_STANDBY, source->conninfo);
	char	   *database = find_database(conninfo);
	char	   *argv[16] = {ctl_find_program("pg_rewind"), "-P", "--no-ensure-shutdown", "-D"};
	CtlChild	child = {0};
	char	   *slot;
	bool		done;

	if (database == NULL || !end_recovery(data_directory))
		return false;
	slot = ctl_hold_wal(conninfo, node_id);
	argv[4] = ctl_begin_rewind(data_directory);
	argv[5] = psprintf("--source-server=%s",
					   ctl_pass_connection(&child, psprintf("%s dbname=%s", conninfo, database)));
	done = argv[4] != NULL && ctl_run_child(&child, argv) == 0 &&
		was_rewound(argv[4]) && check_tablespaces(argv[4]);
	source->deposed = done && !ctl_confirm_primary(source);
	done = done && !source->deposed;
	if (!done)
		ctl_let_wal_go(conninfo, slot);

	done = done && ctl_write_auto(argv[4]);

	/* by that list it would be taken for a copy if it is at a new place */
	if (done)
		(void) unlink(psprintf("%s/" PGRAFT_DATA_PLACES, argv[4]));
	return argv[4] != NULL && ctl_end_rewind(data_directory, done) &&
		done && ctl_finish_copy(data_directory, consensus_directory);
}

/* NULL when the source has no slot left: it may have the WAL all the same. */
char *
ctl_hold_wal(const char *conninfo, const char *node_id)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s replication=true", conninfo), ANSWER_SECONDS);
	char	   *slot = psprintf("pgraft_copy%s", node_id);
	PGresult   *result = NULL;

	if (PQstatus(connection) == CONNECTION_OK)
	{
		/* of a copy that was interrupted */
		PQclear(ctl_ask(connection, psprintf("DROP_REPLICATION_SLOT %s", slot), ANSWER_SECONDS));
		result = ctl_ask(connection, psprintf("CREATE_REPLICATION_SLOT %s PHYSICAL RESERVE_WAL", slot),
						 ANSWER_SECONDS);
	}
	if (PQresultStatus(result) != PGRES_TUPLES_OK)
	{
		pg_log_warning("the primary does not keep WAL for this member during the copy: %s",
					   ctl_reason(connection));
		slot = NULL;
	}
	PQclear(result);
	PQfinish(connection);
	return slot;
}

void
ctl_let_wal_go(const char *conninfo, const char *slot)
{
	PGconn	   *connection;

	if (slot == NULL)
		return;
	connection = ctl_connect_within(psprintf("%s replication=true", conninfo), ANSWER_SECONDS);
	if (PQstatus(connection) == CONNECTION_OK)
		PQclear(ctl_ask(connection, psprintf("DROP_REPLICATION_SLOT %s", slot), ANSWER_SECONDS));
	PQfinish(connection);
}

/* ----------------------------------------------------------------
 * Rewinding
 * ----------------------------------------------------------------
 */

/*
 * pg_rewind reads the source's files by functions, through any database where the
 * member's role may call them.  NULL after a message when there is none.
 */
static char *
find_database(const char *conninfo)
{
	static const char *const first[] = {"postgres", "template1"};
	PGresult   *names = NULL;
	char	   *found = NULL;
	int			i;

	for (i = 0; i < (int) lengthof(first) + PQntuples(names) && found == NULL; i++)
	{
		const char *name = i < (int) lengthof(first) ? first[i] :
			PQgetvalue(names, i - (int) lengthof(first), 0);
		PQExpBuffer text = createPQExpBuffer();
		PGconn	   *connection;

		ctl_append_option(text, "dbname", name);
		connection = ctl_connect_within(psprintf("%s %s", conninfo, text->data), ANSWER_SECONDS);
		if (may_read_files(connection))
			found = pg_strdup(text->data + strlen("dbname="));
		else if (names == NULL && PQstatus(connection) == CONNECTION_OK)
			names = ctl_ask(connection, "SELECT datname FROM pg_catalog.pg_database"
							" WHERE datallowconn AND NOT datistemplate", ANSWER_SECONDS);
		PQfinish(connection);
		destroyPQExpBuffer(text);
	}
	PQclear(names);
	if (found == NULL)
		pg_log_info("the role of this member may not read the primary's files in any database");
	return found;
}

static bool
may_read_files(PGconn *connection)
{
	PGresult   *result = PQstatus(connection) == CONNECTION_OK ?
		ctl_ask(connection, "SELECT pg_catalog.has_function_privilege("
				"'pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean)', 'EXECUTE')"
				" AND pg_catalog.has_function_privilege("
				"'pg_catalog.pg_stat_file(text, boolean)', 'EXECUTE')", ANSWER_SECONDS) : NULL;
	bool		may = PQntuples(result) == 1 && PQgetvalue(result, 0, 0)[0] == 't';

	PQclear(result);
	return may;
}

/*
 * pg_rewind wants a server that was shut down.  It would see to that itself, but finds
 * no configuration where the data is by then.
 */
static bool
end_recovery(const char *data_directory)
{
	char	   *signal_file = psprintf("%s/standby.signal", data_directory);
	char	   *argv[9] = {
		ctl_find_program("postgres"), "--single", "-F", "-D", unconstify(char *, data_directory)
	};
	bool		good;
	ControlFileData *control = get_controlfile(data_directory, &good);

	/* a single-user server refuses to be a standby */
	if (unlink(signal_file) != 0 && errno != ENOENT)
	{
		pg_log_error("could not remove file \"%s\": %m", signal_file);
		return false;
	}
	if (good && (control->state == DB_SHUTDOWNED || control->state == DB_SHUTDOWNED_IN_RECOVERY))
		return true;
	argv[ctl_add_configuration(argv, 5, data_directory)] = "template1";
	return good && ctl_run_quietly(argv) == 0;
}

/*
 * pg_rewind looks at what a standby has replayed.  If the WAL behind the fork was only
 * received, it changes nothing and reports success.  After a rewind there is a backup label.
 */
static bool
was_rewound(const char *copy)
{
	char	   *path = psprintf("%s/backup_label", copy);
	char	   *label;

	return access(path, F_OK) == 0 && ctl_read_file(path, &label) && strstr(label, "pg_rewind") != NULL &&
		has_first_segment(copy, label);
}

/* pg_rewind removes WAL that the source lacks, even that in which recovery must begin. */
static bool
has_first_segment(const char *copy, const char *label)
{
	char		first[25];
	char	  **names;
	char	  **name;
	bool		found = false;

	if (sscanf(label, "START WAL LOCATION: %*X/%*X (file %24s", first) != 1)
		return false;

	/* of any timeline: the label names that of the checkpoint record */
	names = ctl_list_directory(psprintf("%s/pg_wal", copy));
	for (name = names; *name != NULL && !found; name++)
		found = strlen(*name) == 24 && strcmp(*name + 8, first + 8) == 0;
	ctl_free_list(names);
	if (!found)
		pg_log_warning("the primary no longer has WAL segment %s, which a rewound server needs", first);
	return found;
}

/*
 * pg_rewind makes a link to itself of a tablespace that lies in the data directory
 * (allow_in_place_tablespaces), and says that it is done.  Recovery would end there.
 */
static bool
check_tablespaces(const char *copy)
{
	char	   *spaces = psprintf("%s/pg_tblspc", copy);
	char	  **names = ctl_list_directory(spaces);
	char	  **name;
	bool		complete = true;

	for (name = names; *name != NULL && complete; name++)
	{
		complete = access(psprintf("%s/%s", spaces, *name), F_OK) == 0;
		if (!complete)
			pg_log_warning("after the rewind the link \"%s/%s\" points to a missing directory", spaces, *name);
	}
	ctl_free_list(names);
	return complete;
}
