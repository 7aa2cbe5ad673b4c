/*-------------------------------------------------------------------------
 *
 * membership.c
 *	  pgraftctl add and remove: add a running server to the cluster, or remove a member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/membership.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/remedies.h"

#include "cluster/note.h"
#include "provision/provision.h"

static void run_add(PGconn *connection, const CtlOptions *options);
static int	run_remove(CtlOptions *options);
static PGresult *find_target(PGconn *connection, const char *id_or_name, int *code);
static bool finish_removal(PGconn *connection, const CtlOptions *options);
static int	remove_member(PGconn *connection, const CtlOptions *options, const char *id, const char *done);
static bool confirm_removal(PGconn *connection, const char *id, const char *name);
static int	report_refusal(PGconn *connection, const CtlOptions *options, const char *id,
						   const PGresult *error);

static const CtlOption force_option = {
	.name = "force",
	.text = "remove it even if the majority, acknowledged commits or refused WAL files can be lost",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, force)
};

const CtlCommand ctl_cmd_add = {
	.name = "add",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "ID ADDRESS PORT",
	.summary = "add a running server as a member",
	.details = "Adds a server that runs with `pgraft.node_id = ID` and does not belong to a cluster yet.\n"
	"In HA mode use `pgraftctl join` for a member with data, also after `remove`.  `add` "
	"does not create a login role, so the member would get no WAL.",
	.example = "add -h db1 2 10.0.0.2 7001",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_role, &ctl_opt_reason},
	.run_connected = run_add
};

const CtlCommand ctl_cmd_remove = {
	.name = "remove",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "ID",
	.summary = "remove a member",
	.details = "Removes a member from the cluster.  The removed server stops streaming from the primary,"
	" and its replication slots and its login role are dropped.  Sessions of that role are "
	"terminated on all members.  `pgraft_remove_node()` leaves the role, and `pgraft_health` "
	"on the primary reports it.\n"
	"The command refuses if the remaining voters would have no working majority, or if the member may have "
	"the only copy of acknowledged commits, or of WAL files that the archive has refused.\n"
	"`ID` is the number or the name of a member.  If its machine is being replaced, the command cancels that.",
	.see = "[remove a member](../operate/maintenance.md#remove-a-member)",
	.example = "remove -h db1 db3",
	.options = {CTL_OPTS_CONNECTION, &force_option, &ctl_opt_reason, &ctl_opt_yes},
	.run = run_remove
};

/* Has a row if exactly this member was added before, which says whether it has joined by now. */
#define ADDED_BEFORE \
	"SELECT role = $4 AND node_id NOT IN (SELECT node_id FROM pgraft_stat_network() WHERE NOT connected)" \
	" FROM pgraft_stat_members() WHERE (node_id, address, port) = ($1::int, $2, $3::int) AND $4 IN (role, target_role)"

/* The cluster continues an addition whose command was interrupted, so a second command awaits that one. */
static void
run_add(PGconn *connection, const CtlOptions *options)
{
	const char *parameters[] = {
		options->arguments[0], options->arguments[1], options->arguments[2], options->role
	};
	CtlWait		wait = ctl_begin_wait("the member to join", CTL_SECONDS(CTL_ANSWER_SECONDS), CTL_POLL_MS);
	const char *has_joined;

	do
		has_joined = ctl_value_or_empty(ctl_try_query(connection, ADDED_BEFORE, 4, parameters,
													  CTL_USER_TIMEOUT));
	while (has_joined[0] == 'f' && ctl_keep_waiting(&wait));
	if (has_joined[0] == 't')
		printf("Member %s was already added.\n", options->arguments[0]);
	else
		ctl_print_outcome(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_add_node($1::int, $2, $3::int, $4)"), 4, parameters, CTL_OR_EXIT), "Added.");
}

static int
run_remove(CtlOptions *options)
{
	PGconn	   *connection = ctl_connect_to_cluster(options);
	PGresult   *target = find_target(connection, options->arguments[0], CTL_OR_EXIT);
	bool		is_found = PQntuples(target) > 0;
	const char *id;

	if (!is_found && finish_removal(connection, options))
		return CTL_OK;
	id = is_found ? PQgetvalue(target, 0, 0) : ctl_find_member(connection, options->arguments[0]);
	ctl_warn_of_slots(connection, CTL_RISK_REMOVAL, id);
	ctl_warn_of_refused_wal(connection, id);
	PQfinish(connection);
	if (is_found && PQgetvalue(target, 0, 2)[0] == 't')
		ctl_confirm_change(options, NULL, NULL, psprintf("Cancel the replacement of member %s of {cluster}?", id));
	else
		ctl_confirm_change(options, NULL, id, !options->force ? "Remove {member} from {cluster}?" :
						   "Remove {member} from {cluster}, even if the majority or acknowledged commits are lost?");
	connection = ctl_connect_to_cluster(options);
	ctl_exit_unless(!options->force || ctl_enable_setting(connection, "pgraft.force_removal"));

	/* afterwards the cluster no longer knows the name of the login role */
	ctl_defer_interrupt();
	return remove_member(connection, options, id, "Removed.");
}

/*
 * Returns a row with the member's id, its name, and whether only the record of its replacement is left.
 * There is no row if it is unknown or ambiguous, or if the server was removed and its list is outdated.
 */
static PGresult *
find_target(PGconn *connection, const char *id_or_name, int *code)
{
	return ctl_read(connection, "SELECT * FROM (SELECT node_id, name, false FROM pgraft_get_nodes()"
					" UNION ALL SELECT node_id, name, true FROM " CTL_REPLACEMENTS ") m"
					" WHERE (node_id::text = $1 OR name = $1 AND (SELECT count(*) FROM pgraft_get_nodes() WHERE name = $1) < 2)"
					" AND pgraft_get_worker_state() <> 'removed'"
					" ORDER BY node_id::text <> $1, 3 LIMIT 1", 1, &id_or_name, code);
}

/* Drops the login role that an earlier removal has left.  Returns false if there is none. */
static bool
finish_removal(PGconn *connection, const CtlOptions *options)
{
	const char *name = options->arguments[0];

	if (name[strspn(name, "0123456789")] == '\0')
		name = psprintf("node%s", name);
	if (!ctl_has_leftover_login(connection, name, false))
		return false;
	ctl_confirm_change(options, connection, NULL, "That server is not a member of {cluster}.  Drop its login role?");
	ctl_exit_unless(ctl_drop_login(connection, name));
	printf("Removed.\n");
	return true;
}

int
ctl_remove_member(PGconn *connection, const char *id, const char *done)
{
	return remove_member(connection, NULL, id, done);
}

/* Removes the member and its login.  `options` are those of "remove", or NULL for another command. */
static int
remove_member(PGconn *connection, const CtlOptions *options, const char *id, const char *done)
{
	int			code;
	PGresult   *target = find_target(connection, id, &code);
	PGresult   *result;
	bool		may_be_done;

	if (target == NULL)
		return code;
	result = ctl_try_query(connection, ctl_with_note(connection, "SELECT pgraft_remove_node($1::int)"), 1, &id, CTL_USER_TIMEOUT);
	may_be_done = PQstatus(connection) != CONNECTION_OK && PQntuples(target) > 0;

	/* an interrupted command or a colleague may just have removed it */
	if (PQresultStatus(result) != PGRES_TUPLES_OK && !ctl_has_state(result, "42704") &&
		!(may_be_done && confirm_removal(connection, id, PQgetvalue(target, 0, 1))))
		code = report_refusal(connection, options, id, result);
	else
	{
		ctl_progress("%s\n", done);
		if (PQntuples(target) > 0)
			(void) ctl_drop_login(connection, PQgetvalue(target, 0, 1));
	}
	PQclear(result);
	PQclear(target);
	return code;
}

/*
 * Returns whether another member is the primary, and no longer knows this one.  A primary that is removed
 * ends its sessions, sometimes before it has answered.  `connection` keeps its error message.
 */
static bool
confirm_removal(PGconn *connection, const char *id, const char *name)
{
	CtlWait		wait = ctl_begin_wait("a primary to confirm the removal", CTL_RECONNECT_MS, CTL_SLOW_POLL_MS);
	PGconn	   *again = ctl_connect_within(psprintf("%s %s", ctl_login_of(connection), ctl_endpoint_of(connection)),
										   CTL_ANSWER_SECONDS);
	bool		may_appear;
	bool		is_gone;

	do
	{
		PGconn	   *primary = ctl_find_other_primary(again, name, &may_appear);

		is_gone = ctl_value(ctl_try_query(primary, "SELECT 1 WHERE $1::int NOT IN (SELECT node_id FROM pgraft_get_nodes()"
										  " UNION SELECT node_id FROM " CTL_REPLACEMENTS ")",
										  1, &id, CTL_ANSWER_SECONDS)) != NULL;
		PQfinish(primary);
	} while (!is_gone && may_appear && ctl_keep_waiting(&wait));
	PQfinish(again);
	return is_gone;
}

/* Prints the error of a removal, with the command that insists if there is one.  Returns the exit code. */
static int
report_refusal(PGconn *connection, const CtlOptions *options, const char *id, const PGresult *error)
{
	const char *remedy = PQresultErrorField(error, PGRAFT_REMEDY_FIELD);
	CtlOptions	same_server = {
		.host = PQhost(connection), .port = PQport(connection), .user = PQuser(connection)
	};
	bool		keeps_wal = remedy != NULL && strcmp(remedy, PGRAFT_REMEDY_KEEP_WAL) == 0;
	int			code = ctl_report(connection, error);

	if (remedy == NULL ||
		(!keeps_wal && strcmp(remedy, PGRAFT_REMEDY_KEEP_MAJORITY) != 0 &&
		 strcmp(remedy, PGRAFT_REMEDY_KEEP_COMMITS) != 0))
		return code;
	if (options != NULL)
		same_server.conninfo = options->conninfo;
	pg_log_error_hint("To remove it anyway, run \"%s\".  %s",
					  ctl_command(&same_server, psprintf("remove %s --force%s", id, options != NULL && options->yes ? " --yes" : "")),
					  keeps_wal ? "Then take a new backup." :
					  "The cluster may then have no primary until you follow the advice in its status.");
	return code;
}

bool
ctl_enable_setting(PGconn *connection, const char *name)
{
	return ctl_succeeded(ctl_query(connection, "SELECT set_config($1, 'on', false)", 1, &name, NULL));
}

int
ctl_move_member(const CtlOptions *options, const char *name, PGconn *connection)
{
	const char *parameters[] = {
		psprintf("%d", options->node_id), options->address, psprintf("%d", options->consensus_port), name
	};
	int			code;

	PQclear(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_update_node($1::int, $2, $3::int, $4)"
												" FROM pgraft_get_nodes() WHERE node_id = $1::int"
												" AND (address, port) IS DISTINCT FROM ($2, $3::int)"), 4, parameters, &code));
	return code;
}
