/*-------------------------------------------------------------------------
 *
 * failover.c
 *	  pgraftctl failover: choose a new primary without the old one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/failover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/parser.h"
#include "cluster/confirmation.h"
#include "cluster/connection.h"
#include "cluster/logical_slots.h"
#include "cluster/members.h"
#include "commands/commands.h"
#include "operations/switchover.h"

static int	run(CtlOptions *options);

static bool allow_data_loss = false;

static const CtlOption loss_option = {
	.name = "allow-data-loss",
	.text = "accept that acknowledged transactions are lost",
	.kind = CTL_VALUE_FLAG, .variable = &allow_data_loss
};

const CtlCommand ctl_cmd_failover = {
	.name = "failover",
	.group = CTL_GROUP_PRIMARY,
	.arguments = "[ID]",
	.summary = "choose a new primary without the old one",
	.details = "Chooses a new primary when the old one does not answer, also during a pause.  No "
	"acknowledged transaction is lost.  With `--allow-data-loss`, member `ID` becomes the "
	"primary even if it lacks acknowledged transactions.  The command first shows how much WAL "
	"each member has.\n"
	"`ID` is the number or the name of a member.",
	.example = "failover -h db2",
	.options = {CTL_OPTS_CONNECTION, &loss_option, &ctl_opt_yes},
	.run = run
};

static int
run(CtlOptions *options)
{
	const char *target = options->arguments[0];
	PGconn	   *connection;
	int			code = CTL_FAILED;

	if (allow_data_loss && target == NULL)
		return ctl_wrong_usage("option --allow-data-loss needs the member that will become the primary");
	if (!allow_data_loss && target != NULL)
	{
		pg_log_error("a failover without loss of data cannot choose its target");
		pg_log_error_detail("The member with the newest data becomes the primary.");
		pg_log_error_hint("Omit the member, or run \"%s\" if the primary works.  With --allow-data-loss, member %s becomes the primary even if it lacks data.",
						  ctl_command(options, psprintf("switchover %s", target)), target);
		return CTL_USAGE;
	}

	/* with --yes one connection does for both, which saves time in an outage */
	if (!options->yes && !ctl_connect_and_warn_of_slots(options, CTL_RISK_FAILOVER, target))
		return CTL_FAILED;
	if (target == NULL &&
		!ctl_confirm_change(options, NULL, NULL, "The old primary of {cluster}, {primary}, may still be alive.  Choose a new one?"))
		return CTL_FAILED;
	connection = ctl_connect(options);
	if (connection == NULL)
		return CTL_FAILED;
	if (options->yes)
		ctl_warn_of_slots(connection, CTL_RISK_FAILOVER, target);
	if (target == NULL || (target = ctl_find_member(connection, target)) != NULL)
		code = ctl_fail_over(connection, options, target);
	PQfinish(connection);
	return code;
}
