/*-------------------------------------------------------------------------
 *
 * perform.c
 *	  pgraftctl perform: carry out what restart or reinit asked of a server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/perform.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/parser.h"
#include "commands/commands.h"
#include "operations/perform.h"

static int	run(CtlOptions *options);

const CtlCommand ctl_cmd_perform = {
	.name = "perform",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.arguments = "FILE",
	.summary = "carry out what `restart` or `reinit` asked of a server",
	.details = "The server itself starts this command after `pgraftctl restart` or `pgraftctl reinit`.  "
	"`FILE` says what to do.",
	.example = "perform -D /srv/pg/data /srv/pg/data.pgraft/task",
	.options = {&ctl_opt_pgdata},
	.run = run
};

static int
run(CtlOptions *options)
{
	if (options->data_directory == NULL)
		return ctl_wrong_usage("no data directory given");
	return ctl_perform(options, options->arguments[0]);
}
