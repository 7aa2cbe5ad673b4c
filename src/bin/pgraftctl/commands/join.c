/*-------------------------------------------------------------------------
 *
 * join.c
 *	  pgraftctl join: copy the primary and add the copy as a member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/join.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cli/parser.h"
#include "commands/commands.h"
#include "datadir/copy.h"
#include "datadir/lock.h"
#include "operations/join.h"
#include "server/locate.h"

static int	run(CtlOptions *options);

static const CtlOption with = {
	.name = "with", .argument = "COMMAND",
	.text = "restore a backup with a shell command instead of copying the primary",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, with)
};

const CtlCommand ctl_cmd_join = {
	.name = "join",
	.group = CTL_GROUP_MEMBERS,
	.required = "-D DIR --from HOST",
	.summary = "copy the primary and add the copy as a member",
	.details = "Copies the primary into `DIR`, starts the copy as a standby and adds it to the cluster."
	"  `--from` names any running member, and `--node-id` is required.  To replace a failed "
	"member, use its `--node-id`.  You can retry the command after a failure.\n"
	"With `--with`, the shell command fills the data directory `\"$PGDATA\"` from a backup, and"
	" the member gets the rest of the WAL from the archive and the primary.  With "
	"`--cluster`, the command creates that Debian cluster if it does not exist.",
	.example = "join -D /srv/pg/data --node-id 2 --address 10.0.0.2 --from 10.0.0.1",
	.see = "[a new member from a backup](../operate/backups.md#a-new-member-from-a-backup), [standbys on "
	"Debian](../deploy/debian.md#add-two-standbys), [witnesses](../deploy/member-roles.md#witness)",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_username, &ctl_opt_password_file,
		CTL_OPTS_MEMBER, &ctl_opt_server_certificate,
		&ctl_opt_pg_port, &ctl_opt_socket_directory, &ctl_opt_role, &with,
		&ctl_opt_timeout
	},
	.run = run
};

static int
run(CtlOptions *options)
{
	if (!ctl_locate_server(options, true) || !ctl_check_not_root())
		return CTL_USAGE;
	if (options->from == NULL && options->node_id == 0)
		return ctl_wrong_usage("options --from and --node-id are required");
	if (options->from == NULL)
		return ctl_wrong_usage("option --from is required: name the host of any running member");
	if (options->node_id == 0)
		return ctl_wrong_usage("option --node-id is required: choose a number that \"pgraftctl members\" does not list");

	/* a supervisor that waits for a primary would fill the directory, too */
	if (!ctl_has_data(options->data_directory) &&
		access(psprintf("%s.lock", options->data_directory), F_OK) == 0 &&
		!ctl_lock_supervisor(options->data_directory))
		return CTL_FAILED;
	return ctl_join(options);
}
