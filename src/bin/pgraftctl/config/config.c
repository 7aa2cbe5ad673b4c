/*-------------------------------------------------------------------------
 *
 * config.c
 *	  pgraftctl config: show and change settings of all members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/config/config.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "config/config.h"

static int	run_set(CtlOptions *options);

static bool reset = false;

static const CtlOption restart = {
	.name = "restart",
	.text = "restart the members that need it, one at a time",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, restart)
};

static const CtlOption reset_option = {
	.name = "reset",
	.text = "apply the value in each member's own files again",
	.kind = CTL_VALUE_FLAG, .variable = &reset
};

static const CtlCommand ctl_cmd_config_show = {
	.name = "config show",
	.arguments = "[NAME...]",
	.summary = "show the settings that are shared or differ",
	.details = "Shows the settings that are set for all members, and those whose values differ between "
	"members.  With `NAME`, shows these settings.",
	.example = "config show -h db1 work_mem",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT},
	.only_prints = true,
	.run_connected = ctl_config_show
};

static const CtlCommand ctl_cmd_config_set = {
	.name = "config set",
	.arguments = "NAME=VALUE...",
	.summary = "set them on all members",
	.details = "Sets PostgreSQL settings on all members, and says which of them need a restart.  All "
	"members check the values first.  If any member rejects a value, no member is changed.  With "
	"`--reset`, give names only.",
	.example = "config set -h db1 work_mem=16MB max_connections=200",
	.options = {
		CTL_OPTS_CONNECTION, &reset_option, &restart, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes
	},
	.run = run_set
};

static const CtlCommand ctl_cmd_config_edit = {
	.name = "config edit",
	.arguments = "[FILE]",
	.summary = "change them in an editor, or replace them with a file",
	.details = "Opens the settings that are set for all members in the editor named by the environment "
	"variable `EDITOR`.  With `FILE`, replaces them with its text; `-` is standard input.  Settings that are "
	"missing from the text are reset.  Shows the difference, and applies it after a confirmation.",
	.example = "config edit -h db1",
	.options = {CTL_OPTS_CONNECTION, &restart, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes},
	.run_connected = ctl_config_edit
};

static const CtlCommand *const subcommands[] = {
	&ctl_cmd_config_show, &ctl_cmd_config_set, &ctl_cmd_config_edit, NULL
};

const CtlCommand ctl_cmd_config = {
	.name = "config",
	.group = CTL_GROUP_REMOTE,
	.summary = "show and change settings of all members",
	.details = "Shows and changes PostgreSQL settings in one place.  Members that are down get the new "
	"values when they return.",
	.example = "config -h db1 set work_mem=16MB",
	.see = "[change a setting on all members](../operate/configuration.md#change-a-setting-on-all-members)",
	.options = {CTL_OPTS_CONNECTION},
	.subcommands = subcommands
};

static int
run_set(CtlOptions *options)
{
	return ctl_config_set(options, reset);
}
