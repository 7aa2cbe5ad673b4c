/*-------------------------------------------------------------------------
 *
 * internal.c
 *	  pgraftctl internal: what the scripts in deploy/container need from pgraftctl.
 *
 * These commands are absent from the help and the manual, and can change in any release.  So a script calls
 * only the pgraftctl of its own image.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/chart/internal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "chart/chart.h"
#include "cli/cli.h"
#include "cluster/cluster.h"
#include "datadir/journal.h"
#include "machine/machine.h"
#include "server/server.h"

static int	run_volume(CtlOptions *options);
static int	run_begin_init(CtlOptions *options);
static int	run_checkpoint(CtlOptions *options);
static int	run_password(CtlOptions *options);
static int	run_password_sql(CtlOptions *options);

static const CtlCommand volume_command = {
	.name = "internal volume",
	.required = "-D DIR",
	.summary = "print what a member's volume has",
	.details = "Prints `unfinished` if `init` or `join` has begun, `data` if there is anything else of a member, "
	"and otherwise `empty`.",
	.example = "internal volume -D /var/lib/postgresql/data",
	.options = {&ctl_opt_pgdata},
	.only_prints = true,
	.run = run_volume
};

static const CtlCommand begin_init_command = {
	.name = "internal begin-init",
	.required = "-D DIR",
	.summary = "record that `init` has begun",
	.details = "The supervisor then leaves the directory to `init`, even after a restored backup is moved there.",
	.example = "internal begin-init -D /var/lib/postgresql/data --address db1",
	.options = {&ctl_opt_pgdata, &ctl_opt_address},
	.run = run_begin_init
};

static const CtlCommand checkpoint_command = {
	.name = "internal checkpoint",
	.required = "-D DIR",
	.summary = "let a server write its checkpoint before a stop",
	.details = "Does what `stop` does first.  A checkpoint that fails or takes too long is no error.",
	.example = "internal checkpoint -D /var/lib/postgresql/data",
	.options = {&ctl_opt_pgdata},
	.run = run_checkpoint
};

static const CtlCommand password_command = {
	.name = "internal password",
	.summary = "print the password in a password file",
	.details = "Reads the file from standard input, as `--password-file` does.",
	.example = "internal password",
	.only_prints = true,
	.run = run_password
};

static const CtlCommand password_sql_command = {
	.name = "internal password-sql",
	.arguments = "ROLE",
	.summary = "print the SQL that sets a password",
	.details = "Reads the password from standard input.  The output is for `psql` on a server of any release.",
	.example = "internal password-sql postgres",
	.only_prints = true,
	.run = run_password_sql
};

static const CtlCommand *const subcommands[] = {
	&ctl_cmd_apply_values, &volume_command, &begin_init_command, &checkpoint_command, &password_command,
	&password_sql_command, NULL
};

const CtlCommand ctl_cmd_internal = {
	.name = "internal",
	.summary = "commands that only pgraft calls",
	.details = "Only pgraft's own scripts call these commands.  They can change or disappear in any release.",
	.example = "internal volume -D /var/lib/postgresql/data",
	.subcommands = subcommands
};

/* A damaged journal counts as data, so that nothing is created over it. */
static int
run_volume(CtlOptions *options)
{
	CtlJoinJournal journal;

	if (!ctl_require_directory(&options->data_directory))
		return CTL_USAGE;
	if (!ctl_read_join_journal(options->data_directory, &journal, NULL))
		puts("data");
	else if (journal.unfinished)
		puts("unfinished");
	else
		puts(ctl_directory_is_empty(options->data_directory) &&
			 ctl_directory_is_empty(psprintf("%s.pgraft", options->data_directory)) ? "empty" : "data");
	return CTL_OK;
}

static int
run_begin_init(CtlOptions *options)
{
	CtlMemberSpec spec = {
		.node_id = 1, .name = "node1", .address = options->address, .consensus_port = CTL_CONSENSUS_PORT,
		.postgres_port = CTL_POSTGRES_PORT
	};

	if (!ctl_require_directory(&options->data_directory))
		return CTL_USAGE;
	spec.data_directory = options->data_directory;
	return ctl_record_progress(&spec, "", false) ? CTL_OK : CTL_FAILED;
}

static int
run_checkpoint(CtlOptions *options)
{
	if (!ctl_require_directory(&options->data_directory))
		return CTL_USAGE;
	ctl_checkpoint_before_stop(options->data_directory, CTL_CHECKPOINT_SECONDS);
	return CTL_OK;
}

static int
run_password(CtlOptions *options)
{
	const char *password = ctl_read_password("-");

	(void) options;
	if (password == NULL)
		return CTL_USAGE;
	puts(password);
	return CTL_OK;
}

static int
run_password_sql(CtlOptions *options)
{
	const char *password = ctl_read_password("-");

	if (password == NULL)
		return CTL_USAGE;

	/* libpq computes a verifier only for a connection, but takes a failed one */
	printf("%s;\n%s;\n", ctl_before_password,
		   ctl_password_statement(ctl_begin_connection("invalid"), options->arguments[0], password, CTL_SCRAM, false));
	return CTL_OK;
}
