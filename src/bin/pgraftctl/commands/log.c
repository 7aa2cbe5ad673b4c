/*-------------------------------------------------------------------------
 *
 * log.c
 *	  pgraftctl log: show entries of the consensus log.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/log.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/values.h"
#include "cluster/connection.h"
#include "cluster/query.h"
#include "commands/commands.h"

static int	run(CtlOptions *options);

const CtlCommand ctl_cmd_log = {
	.name = "log",
	.group = CTL_GROUP_SHOW,
	.arguments = "[FROM [TO]]",
	.summary = "show entries of the consensus log",
	.details = "Shows the committed log entries from position `FROM` to position `TO` that are still "
	"kept.",
	.example = "log -h db1 100 120",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT},
	.only_prints = true,
	.run = run
};

static int
run(CtlOptions *options)
{
	int64		range[2] = {1, PG_INT32_MAX};
	PGconn	   *connection;
	int			code;
	int			i;

	for (i = 0; i < options->n_arguments; i++)
		if (!ctl_read_int64("a log position", options->arguments[i], 1, PG_INT64_MAX, &range[i]))
			return CTL_USAGE;
	connection = ctl_connect(options);
	if (connection == NULL)
		return CTL_FAILED;
	code = ctl_print_query(connection, psprintf("SELECT * FROM pgraft_log_entries(%lld, %lld)",
												(long long) range[0], (long long) range[1]), options->format);
	PQfinish(connection);
	return code;
}
