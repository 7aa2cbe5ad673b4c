/*-------------------------------------------------------------------------
 *
 * standby_cluster.c
 *	  What "init --source" and "join" do for a standby cluster.
 *
 * No member can write, so the extension and the members' roles are created on the source, and arrive with
 * its WAL.  Without a superuser on a primary there, the commands print the SQL and can be retried.
 *
 * "init" checks the source before it changes anything.  The first start then creates the cluster by itself,
 * as after "adopt", so the command needs no login on the new server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/standby_cluster.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "pgraft/claim.h"
#include "pgraft/copy.h"

#include "cluster/source_hosts.h"
#include "conf/conf.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/server.h"

static bool check_hosts(void);
static bool check_database(const char *directory);
static bool prepare_source(const CtlOptions *options, const char *name);
static void warn_of_slot(void);
static bool can_log_in(const char *conninfo, bool explains);
static bool fill(const CtlOptions *options, const CtlLocalMember *member);
static bool take_over_configuration(const char *directory);

/* The source of "init", its login as the user gave it, and the host that is copied. */
static CtlSourceHosts list;
static const char *login;
static int	chosen = -1;
static bool leaves_slot = false;

bool
ctl_check_source_hosts(const CtlOptions *options, const char *name, const CtlLocalMember *member)
{
	const char *slot = pgraft_source_slot(options->cluster_id);
	const char *why;

	list.cluster = options->cluster_id;
	list.source = PGRAFT_HA_ARCHIVE_SOURCE;
	if (strcmp(options->source, PGRAFT_HA_ARCHIVE_SOURCE) == 0)
		return options->with != NULL || ctl_has_data(options->data_directory) ||
			ctl_fail("an archive as the source needs --with, or a restored backup in \"%s\"", options->data_directory);
	list.source = pgraft_source_normalize(options->source, &why);
	if (list.source == NULL)
		return ctl_fail("invalid source: %s", why);
	login = ctl_login(PQconninfoParse(options->source, NULL), true);
	if (options->password != NULL)
		login = ctl_with_option(login, "password", options->password);
	ctl_query_source_hosts(&list, login);
	if (!check_hosts() || !check_database(options->data_directory))
		return false;
	ctl_read_source_settings(list.connections[chosen]);
	if (!member->join.unfinished &&
		ctl_value(ctl_try_query(list.connections[chosen], "SELECT 1 FROM pg_replication_slots WHERE slot_name = $1",
								1, &slot, CTL_ANSWER_SECONDS)) != NULL)
	{
		pg_log_error("the source has the replication slot \"%s\" of another standby cluster", slot);
		pg_log_error_hint("Choose another --cluster-id, or drop the slot if that cluster is gone.");
		return false;
	}
	return ctl_check_role_name(list.connections[chosen], options->data_directory, name);
}

/*
 * Chooses the host to copy.  Returns false after an error message unless all that answer have one
 * database.
 */
static bool
check_hosts(void)
{
	int			first = -1;

	for (int i = 0; i < list.n; i++)
	{
		const PgraftSourceHost *host = &list.hosts[i];

		if (host->system_identifier == 0)
			pg_log_warning("could not query host \"%s\", port %u of the source: %s", host->host, host->port,
						   ctl_reason(list.connections[i]));
		else if (PQserverVersion(list.connections[i]) / 10000 != PG_VERSION_NUM / 10000)
			return ctl_fail("the source runs PostgreSQL %d, and this server PostgreSQL " PG_MAJORVERSION,
							PQserverVersion(list.connections[i]) / 10000);
		else if (first < 0)
			first = i;
		else if (host->system_identifier != list.hosts[first].system_identifier)
			return ctl_fail("host \"%s\", port %u of the source has another system identifier than host \"%s\", port %u",
							host->host, host->port, list.hosts[first].host, list.hosts[first].port);
	}
	if (first < 0)
		return ctl_fail("could not query any host of the source");
	chosen = ctl_choose_source_host(&list, list.hosts[first].system_identifier, 0);
	return true;
}

/* Returns false after an error message if the directory has another database than the source. */
static bool
check_database(const char *directory)
{
	ControlFileData control;

	if (chosen < 0 || ctl_read_control(directory, &control) != CTL_CONTROL_GOOD ||
		control.system_identifier == list.hosts[chosen].system_identifier)
		return true;
	pg_log_error("the database in \"%s\" is not a copy of the source", directory);
	pg_log_error_detail("Its system identifier is " UINT64_FORMAT ", and the source's is " UINT64_FORMAT ".",
						control.system_identifier, list.hosts[chosen].system_identifier);
	return false;
}

bool
ctl_prepare_standby_cluster(const CtlOptions *options, const char *name, const CtlLocalMember *member)
{
	const char *directory = options->data_directory;
	const char *command;

	if ((chosen >= 0 && !prepare_source(options, name)) || !fill(options, member) ||
		!ctl_check_libraries(directory))
		return false;
	if (chosen < 0 && (command = ctl_read_setting(directory, "restore_command")) != NULL && command[0] == '\0')
	{
		pg_log_error("the database in \"%s\" has no \"restore_command\"", directory);
		pg_log_error_hint("Add it to \"%s\", and retry the command.", ctl_main_file(directory));
		return false;
	}
	return member->identity.node_id != 0 ||
		(ctl_write_file(psprintf("%s/" PGRAFT_FIRST_SOURCE_FILE, directory), list.source, 0600) &&
		 ctl_write_file(ctl_paths(directory)->member_marker,
						psprintf(PGRAFT_FOUNDS_LINE, options->node_id, options->cluster_id), 0600));
}

/* Creates the member's role on the source, and the slot that keeps WAL from before the copy on. */
static bool
prepare_source(const CtlOptions *options, const char *name)
{
	const char *directory = options->data_directory;
	const char *slot = pgraft_source_slot(options->cluster_id);
	char	   *own = ctl_source_host_conninfo(&list, chosen, ctl_member_conninfo(ctl_member_spec(options)));
	PGconn	   *connection = list.connections[chosen];

	if (!ctl_is_writable(connection))
	{
		if (!ctl_has_role(directory, name) || !can_log_in(own, false))
			return ctl_request_objects(connection, directory, name, true);
	}
	else if (!ctl_make_objects(connection, directory, name) || !ctl_grant_statistics(connection))
		return false;
	if (!can_log_in(own, true))
		return false;
	ctl_query_source_hosts(&list, ctl_member_conninfo(ctl_member_spec(options)));
	for (int i = 0; i < list.n; i++)
		PQclear(ctl_try_query(list.connections[i], "SELECT pg_create_physical_replication_slot($1, true)"
							  " WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1)", 1, &slot,
							  CTL_ANSWER_SECONDS));
	ctl_progress("The source keeps WAL for this cluster in the slot \"%s\".  If Patroni manages it, run\n"
				 "\"patronictl edit-config\", and add this entry to the list ignore_slots:\n"
				 "  - {name: %s, type: physical}\n", slot, slot);
	leaves_slot = atexit(warn_of_slot) == 0;
	return true;
}

/* Runs at exit.  The slot stays after a failure, because a retry may need its WAL. */
static void
warn_of_slot(void)
{
	if (!leaves_slot)
		return;
	pg_log_warning("the source keeps WAL for this cluster, which is not complete");
	pg_log_warning_hint("Unless you retry the command, run \"SELECT pg_drop_replication_slot('%s')\" on each host of the source.",
						pgraft_source_slot(list.cluster));
}

/*
 * Returns whether a member may connect to the database and for replication.  If not, it prints the error
 * on request, and the rules that a server needs.
 */
static bool
can_log_in(const char *conninfo, bool explains)
{
	PGconn	   *connection = ctl_connect_within(conninfo, CTL_ANSWER_SECONDS);
	bool		can = PQstatus(connection) == CONNECTION_OK;

	if (can && explains)
	{
		PQfinish(connection);
		connection = ctl_connect_within(psprintf("%s replication=true", conninfo), CTL_ANSWER_SECONDS);
		can = PQstatus(connection) == CONNECTION_OK;
	}
	if (!can && explains)
	{
		pg_log_error("this member cannot log in to the source: %s", ctl_reason(connection));
		pg_log_error_hint("Add this line to \"pg_hba.conf\" on each host of the source, with the network of this cluster, and retry the command:\n"
						  "  host replication,postgres +pgraft_replication NETWORK scram-sha-256");
	}
	PQfinish(connection);
	return can;
}

/* Copies the source or restores a backup, unless the directory has data. */
static bool
fill(const CtlOptions *options, const CtlLocalMember *member)
{
	const char *directory = options->data_directory;
	CtlSource	source = {0};

	if (!ctl_has_data(directory))
	{
		if (chosen >= 0)
			ctl_take_source_host(&list, chosen, ctl_member_conninfo(ctl_member_spec(options)), &source);
		ctl_progress(options->with != NULL ? "Restoring a backup ...\n" : "Cloning %s ...\n", source.address);
		if (!ctl_make_directory(directory, pg_dir_create_mode) ||
			(options->with != NULL ? !ctl_run_restore(options, source.conninfo) :
			 !ctl_clone(ctl_copy_options(options), member->identity.directory, NULL, &source)))
			return false;
		if (options->with != NULL && !ctl_end_restore(directory, check_database(directory)))
			return false;
	}
	ctl_close_source_hosts(&list);
	return ctl_set_data_directory_mode(directory) &&
		(member->identity.node_id != 0 || take_over_configuration(directory));
}

/*
 * Removes from the copied configuration what belongs to the source's machines, to its manager or to its
 * archive.
 */
static bool
take_over_configuration(const char *directory)
{
	static const char *const files[] = {"postgresql.conf", "postgresql.base.conf", "postgresql.auto.conf"};
	static const char *const gone[] = {
		"pgraft.conf", "pgraft.auto.conf", "recovery.signal", "patroni.dynamic.json", PGRAFT_DATA_ENDPOINTS_FILE
	};
	const char *archive[] = {chosen >= 0 ? "restore_command" : NULL, NULL};
	bool		done = ctl_take_source_settings(directory);

	for (size_t i = 0; i < lengthof(files) && done; i++)
	{
		char	   *path = psprintf("%s/%s", directory, files[i]);
		char	   *kept = ctl_conf_inherit(ctl_read_or_exit(path), CTL_FROM_FOREIGN, false);

		if (i == 0 || ctl_exists(directory, files[i]))
			done = ctl_write_file(path, ctl_conf_remove(kept, archive), ctl_file_mode(path));
	}
	for (size_t i = 0; i < lengthof(gone) && done; i++)
		if (ctl_exists(directory, gone[i]))
			done = i < 2 ? ctl_write_file(psprintf("%s/%s", directory, gone[i]), "", 0600) :
				ctl_remove_file(psprintf("%s/%s", directory, gone[i]));
	return done;
}

/* With an archive, the member's role can only arrive after the server has started. */
bool
ctl_wait_until_relay(const CtlOptions *options, const char *name)
{
	const char *directory = options->data_directory;
	CtlWait		wait = ctl_begin_wait("this server to follow the source",
									  CTL_SECONDS(options->timeout_seconds), CTL_POLL_MS);
	char	   *conninfo;
	CtlOwn		own;

	for (ctl_poll_own(directory, &own); !own.is_relay || (chosen >= 0 && !own.follows);
		 ctl_poll_own(directory, &own))
	{
		if (!ctl_keep_waiting(&wait))
		{
			pg_log_error("the server in \"%s\" does not follow the source%s%s", directory,
						 own.reason != NULL ? ": " : "", own.reason != NULL ? own.reason : "");
			pg_log_error_hint("See the server log \"%s\".", ctl_server_log(directory));
			return false;
		}
	}
	leaves_slot = false;
	conninfo = psprintf("%s host=localhost port=%d dbname=postgres", ctl_member_conninfo(ctl_member_spec(options)), options->postgres_port);
	wait = ctl_begin_wait("the member's login to work", CTL_SECONDS(CTL_LONG_SECONDS), CTL_POLL_MS);
	while (chosen < 0 && ctl_has_role(directory, name))
	{
		if (can_log_in(conninfo, false))
			return true;
		if (!ctl_keep_waiting(&wait))
			break;
	}
	return chosen >= 0 || ctl_request_objects(ctl_connect_to_own(directory), directory, name, true);
}
