/*-------------------------------------------------------------------------
 *
 * join_data.c
 *	  Fills the data directory of a server that joins: with a copy of the primary, from a backup, or
 *	  with the empty database of a witness.
 *
 * The command of --with (repair/backup.c) works in the data directory itself, because backup tools write
 * its path into the settings that they restore.  So the file DIR.filling says that what is there may be half
 * a restore.  The next call removes it.  But they refuse a directory that has the link to a WAL disk or
 * lost+found, so then the command fills a subdirectory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/join_data.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "pgraft/claim.h"
#include "pgraft/copy.h"

#include "conf/conf.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/server.h"
#include "util/spawn.h"

/* In DIR.filling: pg_wal was there before the restore. */
#define OWN_WAL "pg_wal"

static bool make_extension(PGconn *connection);
static bool fill_data_directory(CtlJoin *join);
static bool fetch_data(CtlJoin *join);
static char *find_relay(const CtlJoin *join);
static bool fill_witness(const CtlJoin *join);
static bool inherit_configuration(const CtlJoin *join);
static bool make_role(const CtlJoin *join);
static bool restore_backup(CtlJoin *join);

bool
ctl_fill_member(CtlJoin *join)
{
	return (join->is_witness ? fill_witness(join) : fill_data_directory(join)) && inherit_configuration(join);
}

PGconn *
ctl_connect_to_source(const CtlSource *source)
{
	PGconn	   *connection = ctl_connect_to_extension(psprintf("%s %s", source->login, source->address));

	if (connection == NULL || make_extension(connection))
		return connection;
	PQfinish(connection);
	return NULL;
}

/* Another cluster's databases may have been loaded over it. */
static bool
make_extension(PGconn *connection)
{
	int			code;
	char	   *there = ctl_value(ctl_query(connection, "SELECT extname FROM pg_catalog.pg_extension"
											" WHERE extname OPERATOR(pg_catalog.=) 'pgraft'", 0, NULL, &code));

	if (there != NULL || code != CTL_OK)
		return code == CTL_OK;
	if (!ctl_run_own_ddl(connection, "CREATE SCHEMA IF NOT EXISTS pgraft") ||
		!ctl_run_own_ddl(connection, "CREATE EXTENSION pgraft SCHEMA pgraft"))
		return false;
	ctl_find_schema(connection);
	return true;
}

/* Copies the primary or restores a backup, unless the directory has that data.  The source may change. */
static bool
fill_data_directory(CtlJoin *join)
{
	const CtlOptions *options = join->options;
	CtlSource  *source = &join->source;
	const char *directory = join->directory;
	bool		filled;

	/* a restore may have taken the role away, or the password file is lost */
	if (join->is_complete)
		return (access(ctl_passfile(directory), F_OK) == 0 && !ctl_has_role(directory, join->name)) ||
			make_role(join);
	filled = ctl_exists(directory, CTL_CONTROL_FILE) && !join->is_foreign;

	/* a supervisor has given up on its backup */
	if (options->falls_back && options->with == NULL && join->member.join.unfinished &&
		!join->member.join.keeps_data &&
		ctl_is_catching_up(directory) && !ctl_server_is_running(directory))
		filled = false;
	if (filled && !make_role(join))
		return false;
	if (filled && (!join->member.join.unfinished || join->member.join.keeps_data))
		return ctl_inherit_settings(ctl_member_spec(options), CTL_FROM_STANDBY);
	if (!ctl_make_directory(directory, pg_dir_create_mode))
		return false;
	while (!filled)
	{
		bool		ready = make_role(join);

		filled = ready && fetch_data(join);
		if (!filled && (!ready || !source->deposed))
		{
			(void) rmdir(directory);
			return false;
		}
		if (!filled)
		{
			ctl_forget_source(source);
			if (!ctl_find_primary(options->from, "", options->timeout_seconds,
								  ctl_confirmed_epoch(join->member.identity.directory), NULL, source))
				return false;
		}
	}
	return ctl_set_data_directory_mode(directory) &&
		ctl_inherit_settings(ctl_member_spec(options), CTL_FROM_MEMBER);
}

/* Makes one attempt to get the data from the present source.  Returns false after a message. */
static bool
fetch_data(CtlJoin *join)
{
	const CtlOptions *options = join->options;
	const char *login = ctl_member_conninfo(ctl_member_spec(options));
	CtlSource  *source = &join->source;
	char	   *relay;

	/* --from may go through a socket, where the member's role cannot log in */
	source->conninfo = psprintf("%s %s", login, source->tcp_address);
	if (options->with != NULL)
	{
		ctl_progress("Restoring a backup, to stream from %s ...\n", source->tcp_address);
		if (restore_backup(join))
			return ctl_forget_wal(join->member.identity.directory);
		if (!options->falls_back || source->deposed || ctl_end_requested)
			return false;
		ctl_discard_half_restore(join->directory);
	}
	relay = options->site != NULL ? find_relay(join) : NULL;
	source->relay_conninfo = relay != NULL ? psprintf("%s %s", login, relay) : NULL;
	ctl_progress("Cloning %s ...\n", relay != NULL ? relay : source->tcp_address);
	return ctl_clone(ctl_copy_options(options), join->member.identity.directory, join->id, source);
}

/*
 * Returns the address of the member that streams from the primary at the new member's standby site, or
 * NULL if there is none.  It must have replayed all that the primary has written so far: the new
 * member's role, and the fork of this epoch.
 */
static char *
find_relay(const CtlJoin *join)
{
	PGconn	   *primary = ctl_connect_to_source(&join->source);
	char	   *lsn = ctl_value(ctl_try_query(primary, "SELECT pg_catalog.pg_current_wal_flush_lsn()", 0, NULL, CTL_ANSWER_SECONDS));
	const char *parameters[] = {join->options->site, join->id, lsn};
	CtlWait		wait = ctl_begin_wait("a standby at this site to catch up",
									  CTL_SECONDS(CTL_ANSWER_SECONDS), 0);
	char	   *address = NULL;
	bool		exists = lsn != NULL;

	while (exists && address == NULL && ctl_keep_waiting(&wait))
	{
		PGresult   *result = ctl_try_query(primary,
										   "SELECT host, port, replay_lsn >= $3::pg_lsn FROM pgraft_ha_members()"
										   " WHERE state = 'streaming' AND node_id <> $2::int AND tags !~ 'relay=|delayed|maintenance'"
										   " AND string_to_array(tags, ',') @> ARRAY['nosync', 'site=' || $1]"
										   " AND current_setting('pgraft.standby_sites', true)::bool ORDER BY 3 DESC NULLS LAST",
										   3, parameters, CTL_ANSWER_SECONDS);

		exists = PQresultStatus(result) == PGRES_TUPLES_OK && PQntuples(result) > 0;
		if (exists && PQgetvalue(result, 0, 2)[0] == 't')
			address = ctl_endpoint(PQgetvalue(result, 0, 0), PQgetvalue(result, 0, 1));
		wait.poll_ms = CTL_POLL_MS;
		PQclear(result);
	}
	PQfinish(primary);
	return address;
}

/* Creates the empty database of a witness, unless it has one. */
static bool
fill_witness(const CtlJoin *join)
{
	PGconn	   *connection;
	bool		made;

	if (ctl_exists(join->directory, CTL_CONTROL_FILE) && !join->is_foreign)
		return true;
	connection = ctl_connect_to_source(&join->source);
	made = connection != NULL &&
		ctl_make_witness(join->directory, join->member.identity.directory, connection);
	PQfinish(connection);
	return made;
}

/* Gives the server the primary's configuration, unless it has one. */
static bool
inherit_configuration(const CtlJoin *join)
{
	PGconn	   *connection;
	bool		done;

	if (access(ctl_main_file(join->directory), F_OK) == 0)
		return true;
	connection = ctl_connect_to_source(&join->source);
	done = connection != NULL && ctl_inherit_configuration(join->directory, connection);
	PQfinish(connection);
	return done;
}

/*
 * Creates the member's login role, unless it can log in already.  A primary whose only standby is being
 * copied could not commit that change.
 */
static bool
make_role(const CtlJoin *join)
{
	PGconn	   *connection;
	bool		made = false;

	if (ctl_has_role(join->directory, join->name))
	{
		connection = ctl_connect_within(psprintf("%s %s replication=true", ctl_member_conninfo(ctl_member_spec(join->options)),
												 join->source.tcp_address), CTL_ANSWER_SECONDS);
		made = PQstatus(connection) == CONNECTION_OK;
		PQfinish(connection);
	}
	if (made)
		return true;

	/* a switchover need not wait for this connection while the data is copied */
	connection = ctl_connect_to_source(&join->source);
	made = connection != NULL && (join->source.is_relay ? ctl_make_standby_role(join, connection) :
								  ctl_make_role(connection, join->directory, join->name));

	PQfinish(connection);
	if (made && ctl_exists(join->directory, CTL_CONTROL_FILE))
		printf("Stored a new password for the member's role in \"%s\".\n",
			   ctl_passfile(join->directory));
	return made;
}

void
ctl_discard_half_restore(const char *data_directory)
{
	char	  **names;
	const char *marker;
	bool		keeps_wal;

	if (!ctl_has_half_restore(data_directory) || ctl_server_is_running(data_directory))
		return;
	ctl_exit_unless(ctl_read_if_present(psprintf(CTL_FILLING, data_directory), &marker));
	pg_log_info("removing what an unfinished restore has left in \"%s\"", data_directory);

	/* a link that the backup has brought may lead to another server's WAL */
	keeps_wal = ctl_has_line(marker, OWN_WAL);
	if (keeps_wal)
		ctl_empty_disk(ctl_paths(data_directory)->wal, NULL);
	names = ctl_list_directory(data_directory);
	for (char **name = names; *name != NULL; name++)
		if (strcmp(*name, "lost+found") != 0 && !(keeps_wal && strcmp(*name, "pg_wal") == 0) &&
			strncmp(*name, PGRAFT_OWN_INSIDE, strlen(PGRAFT_OWN_INSIDE)) != 0)
			(void) ctl_remove_tree(psprintf("%s/%s", data_directory, *name));
	ctl_free_list(names);
	(void) unlink(psprintf(CTL_FILLING, data_directory));
}

/* Runs the command of --with.  Returns false after an error message, and leaves the directory empty then. */
static bool
restore_backup(CtlJoin *join)
{
	const char *conninfo = join->source.conninfo;
	CtlSourceWal wal;
	char	   *slot;

	if (!ctl_read_catch_up_target(&join->source, join->options->timeout_seconds, &wal))
		return false;

	/*
	 * the backup's own WAL is in the archive, and what comes now on the
	 * primary
	 */
	slot = ctl_create_copy_slot(conninfo, join->id);
	if (ctl_run_restore(join->options, conninfo) &&
		ctl_end_restore(join->directory, ctl_admit_backup(join->directory, &join->source, &wal)))
		return true;
	ctl_drop_copy_slot(conninfo, slot);
	return false;
}

bool
ctl_run_restore(const CtlOptions *options, const char *conninfo)
{
	const char *directory = options->data_directory;
	const char *target = directory;
	bool		has_wal = ctl_exists(directory, "pg_wal");

	if (!ctl_is_free(directory))
		return ctl_fail("directory \"%s\" is not empty", directory);
	if (!ctl_write_file(psprintf(CTL_FILLING, directory), has_wal ? OWN_WAL "\n" : "", 0600))
		return false;

	/* only a command that also serves repairs is known to honor PGDATA */
	if (has_wal || (options->falls_back && ctl_exists(directory, "lost+found")))
	{
		ctl_discard_copy(directory, NULL);
		target = ctl_half_copy(directory);
	}
	return ((target == directory || ctl_make_directory(target, pg_dir_create_mode)) &&
			ctl_run_backup_command(ctl_copy_options(options), target, conninfo) &&
			(target == directory || ctl_move_backup_up(directory))) ||
		ctl_end_restore(directory, false);
}

bool
ctl_end_restore(const char *data_directory, bool is_good)
{
	if (!is_good)
	{
		ctl_discard_half_restore(data_directory);
		return false;
	}

	/* a copy knows by that list that it is none of the members */
	(void) unlink(ctl_paths(data_directory)->endpoints);
	return ctl_guard_data(data_directory) && ctl_flush_data(data_directory) &&
		ctl_remove_file(psprintf(CTL_FILLING, data_directory));
}
