/*-------------------------------------------------------------------------
 *
 * restart.c
 *	  pgraftctl restart: restart the server of a member, or all with --rolling.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/restart.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/parser.h"
#include "cluster/confirmation.h"
#include "cluster/logical_slots.h"
#include "commands/commands.h"
#include "operations/restart.h"

static int	run(CtlOptions *options);

static bool rolling = false;
static bool pending = false;

static const CtlOption force = {
	.name = "force",
	.text = "restart the member also if it is the primary",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, force)
};

static const CtlOption rolling_option = {
	.name = "rolling",
	.text = "restart all members, one after the other",
	.kind = CTL_VALUE_FLAG, .variable = &rolling
};

static const CtlOption pending_option = {
	.name = "pending",
	.text = "with `--rolling`: only members with a pending restart",
	.kind = CTL_VALUE_FLAG, .variable = &pending
};

const CtlCommand ctl_cmd_restart = {
	.name = "restart",
	.group = CTL_GROUP_REMOTE,
	.arguments = "[CLUSTER] [ID]",
	.summary = "restart the server of a member, or all with `--rolling`",
	.details = "Restarts the PostgreSQL server of a member from any machine, and waits until it works "
	"again.  With `--rolling` and without `ID`, it restarts all members: each standby after "
	"the other one is back, and the primary after a switchover.  The timeout applies to each "
	"member.\n"
	"`ID` is the number or the name of a member.  "
	"Before it, `CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "restart -h db1 --rolling --pending",
	.see = "[restart members](../operate/maintenance.md#restart-members)",
	.options = {
		CTL_OPTS_CONNECTION, &force, &rolling_option, &pending_option, &ctl_opt_timeout, &ctl_opt_yes
	},
	.run = run
};

static int
run(CtlOptions *options)
{
	char	   *id;
	int			code;

	if (pending && !rolling)
		return ctl_wrong_usage("option --pending needs --rolling");
	if (rolling && (options->force || options->n_arguments > 0))
		return ctl_wrong_usage("option --rolling cannot be used together with --force or a member");
	if (!rolling && options->n_arguments == 0)
		return ctl_wrong_usage("wrong number of arguments: \"pgraftctl restart ID\", or --rolling for all members");
	if (!ctl_connect_and_warn_of_slots(options, rolling ? CTL_RISK_SWITCHOVER : CTL_RISK_STOP,
									   options->arguments[0]))
		return CTL_FAILED;
	if (!ctl_confirm_change(options, NULL, options->arguments[0],
							rolling ? "This restarts all members of {cluster}, one after the other, and switches over.  Continue?" :
							"This ends all sessions on {member} of {cluster}, and restarts it.  Continue?"))
		return CTL_FAILED;
	if (rolling)
		return ctl_restart_all(options, pending);
	code = ctl_request(options, CTL_REQUEST_RESTART, options->arguments[0], &id);
	if (code == CTL_OK)
		printf("Done: member %s was restarted.\n", id);
	return code;
}
