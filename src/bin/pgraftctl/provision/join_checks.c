/*-------------------------------------------------------------------------
 *
 * join_checks.c
 *	  Checks what a cluster knows of a server that wants to join, and whether that fits.
 *
 * ctl_check_joining_server() checks what is on this machine.  ctl_begin_join() checks the rest with the
 * primary, before any change and any copy.  Then it undoes the parts of an earlier call that do not fit.
 *
 * A server that has its consensus directory is still the same member.  Without this
 * directory, the old member must be dead.  Then its membership ends here, and the server
 * gets a new one.  A voter that has lost its votes must not return as the same member,
 * because it could vote twice.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/join_checks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "catalog/catversion.h"
#include "catalog/pg_control.h"
#include "pgraft/claim.h"

#include "provision/provision.h"
#include "server/server.h"

#define SILENT_MS 8000			/* a machine that lost power is connected for
								 * so long */
#define ITSELF "itself"

static void keep_addresses(const CtlJoin *join);
static bool brings_data(const CtlJoin *join);
static bool check_with_cluster(CtlJoin *join, PGconn *connection);
static bool choose_role(CtlJoin *join, PGconn *primary);
static void warn_of_role(const CtlJoin *join, PGconn *primary, const char *role);
static bool check_cluster(CtlOptions *options, PGconn *connection);
static bool check_identity(CtlJoin *join, PGconn *connection);
static bool check_data(CtlJoin *join, PGconn *connection);
static bool check_witness_data(CtlJoin *join, bool same_database);
static char *recorded_cluster(const char *marker);
static bool check_name_and_address(const CtlJoin *join, PGconn *connection);
static bool find_living_member(const CtlJoin *join, PGconn *connection);
static char *free_id(PGconn *connection);
static char *received(PGconn *connection, const char *id);
static bool is_true(PGconn *connection, const char *sql, int n_params, const char *const *params);
static bool end_old_memberships(CtlJoin *join, PGconn *connection);

bool
ctl_check_joining_server(CtlJoin *join)
{
	const char *directory = join->directory;

	ctl_discard_half_restore(directory);
	if (!ctl_has_data(directory) && !ctl_is_free(directory) && !ctl_has_old_join_marker(directory))
		return ctl_fail("directory \"%s\" is neither empty nor a data directory", directory);
	if (!ctl_check_new_name(directory, join->name) ||
		!ctl_admit_command(directory, PGRAFT_FOR_JOIN, &join->member))
		return false;
	if (join->member.identity.node_id == 0 && !join->member.join.unfinished)
		ctl_keep_port(join->options);
	keep_addresses(join);
	join->had_data = brings_data(join);
	return ctl_check_host(join->options, join->name, false);
}

/*
 * Keeps the addresses on which a database listens, because clients may use each.  A moved member gets
 * new ones.
 */
static void
keep_addresses(const CtlJoin *join)
{
	CtlOptions *options = join->options;
	const char *directory = options->data_directory;
	char	   *present = ctl_has_data(directory) && (!join->member.join.unfinished ||
													  join->member.join.keeps_data) ?
		ctl_read_setting(directory, "listen_addresses") : NULL;
	char	   *wanted;

	if (present == NULL || present[0] == '\0')
		return;
	wanted = ctl_with_address(present, options->postgres_address != NULL ?
							  options->postgres_address : options->address);
	if (strcmp(wanted, present) == 0 || (join->member.identity.node_id == 0 &&
										 ctl_server_is_running(directory)))
		options->listen_addresses = wanted;
}

/* Returns whether the server had a database before its first attempt to join. */
static bool
brings_data(const CtlJoin *join)
{
	return join->member.join.unfinished ? join->member.join.keeps_data :
		join->member.identity.node_id == 0 && ctl_exists(join->directory, CTL_CONTROL_FILE);
}

bool
ctl_begin_join(CtlJoin *join)
{
	PGconn	   *connection;
	bool		good;

	if (!ctl_prepare_member(join->directory, PGRAFT_FOR_JOIN, &join->member))
		return false;
	connection = ctl_connect_to_source(&join->source);
	good = connection != NULL && check_with_cluster(join, connection) &&
		ctl_make_parent(join->directory) && ctl_make_packaged(join->options, connection) &&
		(join->is_complete || ctl_record_progress(ctl_member_spec(join->options), join->login, false)) &&
		end_old_memberships(join, connection);
	PQfinish(connection);
	return good;
}

/* Makes all checks that need the primary, and fills in what the options leave to the cluster. */
static bool
check_with_cluster(CtlJoin *join, PGconn *connection)
{
	CtlOptions *options = join->options;
	bool		has_tls = options->certificates != NULL;

	if (!check_cluster(options, connection) ||
		(has_tls && !ctl_check_trust(options, join->name, connection)) ||
		!check_identity(join, connection) || !ctl_find_predecessor(join, connection) ||
		!choose_role(join, connection) ||
		!check_data(join, connection) || !check_name_and_address(join, connection) ||
		find_living_member(join, connection) || !ctl_choose_site(join, connection) ||
		(join->source.is_relay && !join->is_witness && !ctl_check_standby_role(join, connection)) ||
		(has_tls && !ctl_check_server_certificate(options, connection, brings_data(join), &join->tls)) ||
		(!has_tls && !join->is_witness && !ctl_has_data(join->directory) &&
		 !ctl_check_copied_tls(connection)))
		return false;
	if (brings_data(join))
		ctl_report_former_standby(options, join->name, connection);
	join->cluster_uid = ctl_value(ctl_query(connection, "SELECT cluster_uid FROM pgraft_stat()", 0, NULL, NULL));
	join->is_complete = join->is_member && join->member.identity.node_id == options->node_id &&
		!join->member.join.unfinished &&
		ctl_exists(join->directory, CTL_CONTROL_FILE);
	join->is_primary = join->is_complete && strcmp(join->source.node, join->id) == 0;
	if (!join->is_primary || ctl_is_configured(ctl_member_spec(options)))
		return true;
	pg_log_error("the server in \"%s\" is the primary of this cluster, with other settings", join->directory);
	pg_log_error_hint("Switch over to another member and retry the command, or change the settings in \"%s\".",
					  ctl_member_file(join->directory));
	return false;
}

/* Sets the role of the member.  One whose data or machine was lost keeps its role, unless --role is given. */
static bool
choose_role(CtlJoin *join, PGconn *primary)
{
	CtlOptions *options = join->options;
	const char *id = join->id;
	int			code;
	char	   *role = ctl_value(ctl_query(primary, "SELECT role FROM pgraft_get_nodes() WHERE node_id = $1::int", 1, &id, &code));
	bool		is_witness = role != NULL && strcmp(role, "witness") == 0;

	if (join->predecessor.role != NULL && !options->role_given)
		options->role = join->predecessor.role;
	join->is_witness = strcmp(options->role, "witness") == 0;

	/* a learner may be a witness that has not caught up yet */
	if (role != NULL && join->is_member && join->member.identity.node_id == options->node_id &&
		strcmp(role, "learner") != 0 && is_witness != join->is_witness)
	{
		pg_log_error("member %s is a %s, and cannot join as a %s", id, role, options->role);
		pg_log_error_hint("Remove the member with \"pgraftctl remove %s\", empty \"%s\", and retry the command.",
						  id, join->directory);
		return false;
	}
	if (join->is_witness && options->with != NULL && !options->falls_back)
	{
		pg_log_error("a witness has no data, so no backup is restored to it");
		pg_log_error_hint("Omit --with.");
		return false;
	}
	if (role != NULL && join->is_member && join->member.identity.node_id == options->node_id &&
		!join->is_witness &&
		options->role_given && strcmp(role, options->role) != 0)
		warn_of_role(join, primary, role);
	return code == CTL_OK;
}

/* Warns that --role does not change the role of an existing member, and says what does. */
static void
warn_of_role(const CtlJoin *join, PGconn *primary, const char *role)
{
	pg_log_warning("option --role has no effect, because member %s exists already, as a %s", join->id, role);
	if (is_true(primary, "SELECT current_setting('pgraft.standby_sites', true) = 'on'", 0, NULL))
		pg_log_warning_detail("A member votes while the primary is at its site.");
	else if (strcmp(role, "learner") == 0)
		pg_log_warning_hint("To make it a voter, call pgraft_promote_learner(%s).", join->id);
	else
		pg_log_warning_hint("To change its role, run \"pgraftctl remove %s\", and repeat this command.", join->id);
}

static bool
check_cluster(CtlOptions *options, PGconn *connection)
{
	PGresult   *result = ctl_query(connection, "SELECT catalog_version_no, current_setting('server_version'),"
								   " current_setting('pgraft.cluster_id'), current_setting('pgraft.ssl_cert_file') <> ''"
								   " FROM pg_catalog.pg_control_system()", 0, NULL, NULL);
	const char *cluster;
	bool		fits = false;

	if (result == NULL)
		return false;
	cluster = PQgetvalue(result, 0, 2);
	if (options->cluster_id == NULL)
		options->cluster_id = pg_strdup(cluster);
	if (strtol(PQgetvalue(result, 0, 0), NULL, 10) != CATALOG_VERSION_NO)
	{
		pg_log_error("the cluster runs PostgreSQL %s, whose data this version of PostgreSQL cannot read",
					 PQgetvalue(result, 0, 1));
		pg_log_error_hint("Use the pgraftctl of the cluster's PostgreSQL version.");
	}
	else if (strcmp(options->cluster_id, cluster) != 0)
	{
		pg_log_error("the primary belongs to cluster \"%s\", not \"%s\"", cluster, options->cluster_id);
		pg_log_error_hint("Omit --cluster-id, or name a member of the other cluster with --from.");
	}
	else if (PQgetvalue(result, 0, 3)[0] != 't' && options->certificates != NULL)
	{
		pg_log_error("the members of this cluster do not use certificates");
		pg_log_error_hint("Omit --certificates.");
	}
	else if (PQgetvalue(result, 0, 3)[0] == 't' && options->certificates == NULL)
	{
		pg_log_error("the members of this cluster need certificates");
		pg_log_error_hint("Use --certificates with a directory that has \"ca.crt\" and this member's \".crt\" and \".key\" file.");
	}
	else
		fits = true;
	PQclear(result);
	return fits;
}

/* Whose consensus directory is there. */
static bool
check_identity(CtlJoin *join, PGconn *connection)
{
	const CtlOptions *options = join->options;
	const char *parameters[3];
	CtlOptions	primary;

	if (join->member.identity.node_id == 0)
		return true;
	parameters[0] = psprintf("%d", join->member.identity.node_id);
	parameters[1] = psprintf("%lu", (unsigned long) join->member.identity.incarnation);
	parameters[2] = join->member.identity.cluster_uid;
	join->is_member = is_true(connection, "SELECT cluster_uid = $3 AND EXISTS (SELECT 1 FROM pgraft_stat_members()"
							  " WHERE node_id = $1::int AND incarnation = $2::bigint) FROM pgraft_stat()",
							  3, parameters);
	if (!join->is_member || join->member.identity.node_id == options->node_id || join->member.join.unfinished)
		return true;
	pg_log_error("the server in \"%s\" is member %d of this cluster", options->data_directory, join->member.identity.node_id);
	memset(&primary, 0, sizeof(primary));
	primary.host = PQhost(connection);
	primary.port = PQport(connection);
	primary.user = PQuser(connection);
	pg_log_error_hint("Use --node-id %d, or first run \"%s %d\" to end that membership.",
					  join->member.identity.node_id, ctl_command(&primary, "remove"), join->member.identity.node_id);
	return false;
}

/*
 * What an unfinished call copied from elsewhere is copied again; nobody else's data is.  After
 * "recover" there may be members of the cluster that was before, with data of the same
 * database.  Started, they would continue with that one.
 */
static bool
check_data(CtlJoin *join, PGconn *connection)
{
	const CtlOptions *options = join->options;
	const char *directory = join->directory;
	const char *parameters[2];
	const char *marker;
	uint64		system_id;
	bool		same_database;

	if (!ctl_read_system_id(ctl_paths(directory)->control_file, &system_id))
		return false;
	if (!ctl_exists(directory, CTL_CONTROL_FILE))
		return true;
	parameters[0] = psprintf("%llu", (unsigned long long) system_id);
	if (!ctl_read_if_present(ctl_paths(directory)->member_marker, &marker))
		return false;
	parameters[1] = recorded_cluster(marker);
	same_database = is_true(connection, "SELECT system_identifier = $1::numeric FROM pg_catalog.pg_control_system()",
							1, parameters);
	if (join->is_witness)
		return check_witness_data(join, same_database);
	if (same_database &&
		is_true(connection, "SELECT $2::text IS NULL OR cluster_uid = $2 FROM pgraft_stat() WHERE $1::text IS NOT NULL",
				2, parameters))
		return true;
	join->is_foreign = true;
	if (join->member.join.unfinished && !join->member.join.keeps_data)
		return true;
	pg_log_error(same_database ? "the data in \"%s\" belongs to a member of another cluster" :
				 "the data in \"%s\" belongs to another database", directory);
	if (options->packaged != NULL && join->member.identity.node_id == 0)
		pg_log_error_hint("If you do not need that database, delete it with \"pg_dropcluster --stop " PG_MAJORVERSION " %s\".",
						  strchr(options->packaged, '/') + 1);
	else
		pg_log_error_hint("To create a new member here, empty \"%s\" and remove \"%s\" first.", directory,
						  join->member.identity.directory);
	return false;
}

/* A witness keeps the database that it has.  A copy that an unfinished call made is replaced. */
static bool
check_witness_data(CtlJoin *join, bool same_database)
{
	const CtlOptions *options = join->options;
	bool		continues = join->is_member && join->member.identity.node_id == options->node_id;

	if (join->member.join.unfinished && !join->member.join.keeps_data)
		join->is_foreign = same_database || !continues;
	else if (!continues)
	{
		pg_log_error("directory \"%s\" has a database, but a witness begins without data", options->data_directory);
		pg_log_error_hint("To create a witness here, stop that server, empty \"%s\" and remove \"%s\" first.",
						  options->data_directory, join->member.identity.directory);
		return false;
	}
	return true;
}

/* Returns the number of the cluster in the text of a data directory's marker, or NULL. */
static char *
recorded_cluster(const char *marker)
{
	char		recorded[32];

	return sscanf(marker, "%*[^\n] %31[0-9a-f]", recorded) == 1 ? pg_strdup(recorded) : NULL;
}

/* Name and address: no other member has them, but one that this server is no longer to be. */
static bool
check_name_and_address(const CtlJoin *join, PGconn *connection)
{
	const CtlOptions *options = join->options;
	const char *parameters[5];
	char	   *other;
	int			code;

	parameters[0] = psprintf("%d", options->node_id);
	parameters[1] = join->name;
	parameters[2] = options->address;
	parameters[3] = psprintf("%d", options->consensus_port);
	parameters[4] = psprintf("%d", join->is_member ? join->member.identity.node_id : 0);
	other = ctl_value(ctl_query(connection, "SELECT CASE WHEN name = $2 THEN format('member %s has the name \"%s\"', node_id, name)"
								" ELSE format('member %s has the address %s:%s', node_id, address, port) END"
								" FROM pgraft_get_nodes() WHERE node_id NOT IN ($1::int, $5::int)"
								" AND (name = $2 OR (address = $3 AND port = $4::int)) LIMIT 1", 5, parameters, &code));
	if (other == NULL)
		return code == CTL_OK;
	pg_log_error("%s", other);
	pg_log_error_hint("Each member needs its own --name, --address and --port.  If the other server is permanently lost, first run \"pgraftctl remove\".");
	return false;
}

/* Another server works under this id. */
static bool
find_living_member(const CtlJoin *join, PGconn *connection)
{
	const CtlOptions *options = join->options;
	const char *id = psprintf("%d", options->node_id);
	CtlWait		wait = ctl_begin_wait("the connection of the old member to end",
									  SILENT_MS, CTL_SLOW_POLL_MS);
	char	   *endpoint;
	char	   *first;
	char	   *now;
	int			code;

	endpoint = ctl_value(ctl_query(connection, "SELECT address || ':' || port FROM pgraft_get_nodes()"
								   " WHERE node_id = $1::int", 1, &id, &code));
	if (endpoint == NULL)
		return code != CTL_OK;

	/* this member itself; with other addresses it must have gone where it was */
	if (join->is_member && join->member.identity.node_id == options->node_id &&
		(ctl_server_is_running(options->data_directory) ||
		 strcmp(endpoint, psprintf("%s:%d", options->address, options->consensus_port)) == 0))
		return false;
	first = received(connection, id);
	for (now = first; now != NULL; now = received(connection, id))
	{
		if (strcmp(now, first) != 0 || strcmp(now, ITSELF) == 0 || !ctl_keep_waiting(&wait))
		{
			pg_log_error("member %s is alive, at %s", id, endpoint);
			pg_log_error_hint("Choose a free --node-id, for example %s.  To replace that server, stop it first.",
							  free_id(connection));
			return true;
		}
	}
	return false;
}

static char *
free_id(PGconn *connection)
{
	char	   *id = ctl_value(ctl_query(connection, "SELECT min(i) FROM generate_series(1, 1 + (SELECT count(*) FROM pgraft_get_nodes())) i"
										 " WHERE i NOT IN (SELECT node_id FROM pgraft_get_nodes())", 0, NULL, NULL));

	return id != NULL ? id : pg_strdup("a higher one");
}

/*
 * How much the primary has heard from a member: it grows while that one lives.  NULL when
 * there is no connection.
 */
static char *
received(PGconn *connection, const char *id)
{
	return ctl_value(ctl_query(connection, "SELECT CASE WHEN $1::text = current_setting('pgraft.node_id') THEN '" ITSELF "'"
							   " ELSE (SELECT bytes_received::text FROM pgraft_stat_network()"
							   " WHERE node_id = $1::int AND connected) END", 1, &id, NULL));
}

static bool
is_true(PGconn *connection, const char *sql, int n_params, const char *const *params)
{
	char	   *answer = ctl_value(ctl_query(connection, sql, n_params, params, NULL));

	return answer != NULL && answer[0] == 't';
}

/* ----------------------------------------------------------------
 * Changes
 * ----------------------------------------------------------------
 */

/*
 * Ends the memberships that this server does not continue, and stops a server whose state or data are
 * not those of the future member.
 */
static bool
end_old_memberships(CtlJoin *join, PGconn *connection)
{
	const CtlOptions *options = join->options;
	bool		continues = join->is_member && join->member.identity.node_id == options->node_id;

	if (ctl_server_is_running(options->data_directory) &&
		((join->member.identity.node_id != 0 && !continues) || join->is_foreign) &&
		ctl_stop_server(options->data_directory) != CTL_OK)
		return false;
	if (join->is_member && !continues &&
		ctl_remove_member(connection, psprintf("%d", join->member.identity.node_id),
						  psprintf("Member %d, an earlier attempt of this server to join, was removed.", join->member.identity.node_id)) != CTL_OK)
		return false;
	if (join->member.join.unfinished)
		ctl_forget_old_role(options, join->name, connection);
	if (continues)
		return true;
	if (join->member.identity.node_id != 0 && !ctl_set_aside(&join->member.identity))
		return false;
	return ctl_replace_predecessor(join, connection);
}

bool
ctl_is_reserved_name(const char *name)
{
	static const char *const reserved[] = {"admin", "grantor", "monitor", "proxy", "reader", "replication", "writer"};

	for (size_t i = 0; i < lengthof(reserved); i++)
		if (strcmp(name, reserved[i]) == 0)
			return true;
	return false;
}

bool
ctl_check_new_name(const char *data_directory, const char *name)
{
	if (!ctl_is_reserved_name(name) || ctl_has_role(data_directory, name))
		return true;
	pg_log_error("member name \"%s\" is reserved", name);
	pg_log_error_detail("The member would log in as \"pgraft_%s\", which is one of pgraft's own roles.", name);
	pg_log_error_hint("Choose another name, for example with --name %s1.", name);
	return false;
}

void
ctl_forget_old_role(const CtlOptions *options, const char *name, PGconn *connection)
{
	const char *role = ctl_role_of_passfile(options->data_directory);

	if (role != NULL && strcmp(role, name) != 0 && ctl_has_leftover_login(connection, role, true))
		(void) ctl_drop_login(connection, role);
}
