/*-------------------------------------------------------------------------
 *
 * adopt.c
 *	  pgraftctl adopt: make a running database the first member of a new cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/adopt.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/parser.h"
#include "commands/commands.h"
#include "operations/adopt.h"

static int	run(CtlOptions *options);

static const CtlOption undo = {
	.name = "undo",
	.text = "undo an adoption that was not finished",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, undo)
};

const CtlCommand ctl_cmd_adopt = {
	.name = "adopt",
	.group = CTL_GROUP_MEMBERS,
	.required = "-D DIR",
	.summary = "make a running database the first member of a new cluster",
	.details = "Makes the running server of `DIR` the first member and the primary of a new cluster.  "
	"First it prints what will change; `--check` does nothing else.  The server keeps its "
	"port, addresses, libraries and all other settings, and is restarted once.  If anything "
	"fails, all changes are undone.  After an interruption retry the command, or use "
	"`--undo`.",
	.example = "adopt --cluster 15/main --address 10.0.0.1 --check",
	.see = "[adopt an existing database](../deploy/existing-database.md)",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_MEMBER, &ctl_opt_server_certificate,
		&ctl_opt_username, &ctl_opt_check, &undo, &ctl_opt_timeout,
		&ctl_opt_yes
	},
	.server = CTL_OWNS_SERVER,
	.run = run
};

static int
run(CtlOptions *options)
{
	if (options->undo && options->check)
		return ctl_wrong_usage("options --undo and --check cannot be used together");
	if (options->node_id == 0)
		options->node_id = 1;
	if (options->cluster_id == NULL)
		options->cluster_id = "pgraft";
	return ctl_adopt(options);
}
