/*-------------------------------------------------------------------------
 *
 * recover.c
 *	  pgraftctl recover: create a new cluster from the last remaining member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/recover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/recover.h"

const CtlCommand ctl_cmd_recover = {
	.name = "recover",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "create a new cluster from the last remaining member",
	.details = "Creates a new cluster from the server in `DIR` when a majority is permanently lost, or "
	"after the server was restored to a point in time.  First stop the other members.  In HA "
	"mode this server becomes the primary.  Data that it lacks is lost.  If the other members"
	" still work, there are two clusters afterwards: a split brain.  Before it asks for "
	"confirmation, the command shows how much data each member has that still answers.",
	.example = "recover -D /srv/pg/data",
	.see = "[disaster recovery](../operate/disaster-recovery.md)",
	.options = {CTL_OPTS_SERVER, &ctl_opt_timeout, &ctl_opt_yes},
	.server = CTL_FINDS_SERVER,
	.run = ctl_recover_server
};
