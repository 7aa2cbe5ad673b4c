/*-------------------------------------------------------------------------
 *
 * members.c
 *	  pgraftctl members: show the members of the consensus.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/members.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/status.h"

const CtlCommand ctl_cmd_members = {
	.name = "members",
	.group = CTL_GROUP_SHOW,
	.summary = "show the members of the consensus",
	.details = "Shows which member leads, which members vote and which answer, with their addresses and "
	"log positions.  It works in every mode.",
	.example = "members -h db1",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT},
	.only_prints = true,
	.run = ctl_show_members
};
