/*-------------------------------------------------------------------------
 *
 * main.c
 *	  Entry point of pgraftctl: finds the command and runs it.
 *
 * pgraftctl changes a running cluster only through SQL functions of a member.  Of the protocol
 * between members, it uses only the handshake.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/main.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/version.h"

#include "adoption/adoption.h"
#include "apply/apply.h"
#include "backup/backup.h"
#include "chart/chart.h"
#include "cli/cli.h"
#include "cli/command.h"
#include "cli/options.h"
#include "cluster/cluster.h"
#include "cluster/note.h"
#include "config/config.h"
#include "control/control.h"
#include "drill/drill.h"
#include "dump/dump.h"
#include "kv/kv.h"
#include "provision/provision.h"
#include "proxy/proxy.h"
#include "repair/repair.h"
#include "report/report.h"
#include "repository/repository.h"
#include "restore/order.h"
#include "restore/test.h"
#include "server/server.h"
#include "status/status.h"
#include "supervise/supervise.h"
#include "upgrade/upgrade.h"
#include "util/spawn.h"

#define PG_CTL_SECONDS 60		/* how long pg_ctl waits by default */

static int	run(const CtlCommand *command, CtlOptions *options);
static int	refuse_command(const CtlCommand *const *list, const CtlCommand *parent, const char *word);
static int	refuse_option(const char *word);
static int	run_help(CtlOptions *options);
static int	run_completion(CtlOptions *options);

static const char *document = NULL;

static const CtlOption as = {
	.name = "as", .argument = "FORMAT",
	.text = "describe all commands as a `man` page or in `markdown`",
	.kind = CTL_VALUE_TEXT, .variable = &document, .choices = "man|markdown"
};

static const CtlCommand help = {
	.name = "help",
	.group = CTL_GROUP_OTHER,
	.arguments = "[COMMAND [SUBCOMMAND]]",
	.summary = "describe a command",
	.details = "Describes a command and its options, as `pgraftctl COMMAND --help` does.  Without "
	"`COMMAND`, it lists all commands.",
	.example = "help kv put",
	.options = {&as},
	.only_prints = true,
	.run = run_help
};

static const CtlCommand completion = {
	.name = "completion",
	.group = CTL_GROUP_OTHER,
	.arguments = "bash|zsh",
	.summary = "print the completion script for a shell",
	.details = "Prints a script that completes commands, options and their values.  `make install` "
	"installs both scripts.  If the shell does not find its script, source the output of this command.",
	.example = "completion bash >>~/.bash_completion",
	.only_prints = true,
	.run = run_completion
};

/* The help and the manual show the commands of a group in this order.  They omit "internal". */
static const CtlCommand *const commands[] = {
	&ctl_cmd_status,
	&ctl_cmd_list,
	&ctl_cmd_topology,
	&ctl_cmd_members,
	&ctl_cmd_history,
	&ctl_cmd_settings,
	&ctl_cmd_check,
	&ctl_cmd_log,
	&ctl_cmd_report,
	&ctl_cmd_describe,
	&ctl_cmd_bundle,
	&ctl_cmd_machines,
	&ctl_cmd_apply,
	&ctl_cmd_discard,
	&ctl_cmd_init,
	&ctl_cmd_adopt,
	&ctl_cmd_join,
	&ctl_cmd_leave,
	&ctl_cmd_tls,
	&ctl_cmd_add,
	&ctl_cmd_remove,
	&ctl_cmd_switchover,
	&ctl_cmd_failover,
	&ctl_cmd_promote,
	&ctl_cmd_demote,
	&ctl_cmd_pause,
	&ctl_cmd_resume,
	&ctl_cmd_commit_alone,
	&ctl_cmd_drill,
	&ctl_cmd_restart,
	&ctl_cmd_reinit,
	&ctl_cmd_maintenance,
	&ctl_cmd_config,
	&ctl_cmd_hba,
	&ctl_cmd_start,
	&ctl_cmd_stop,
	&ctl_cmd_prepare_stop,
	&ctl_cmd_run,
	&ctl_cmd_rejoin,
	&ctl_cmd_backup,
	&ctl_cmd_archive,
	&ctl_cmd_repository,
	&ctl_cmd_dump,
	&ctl_cmd_accept,
	&ctl_cmd_recover,
	&ctl_cmd_restore,
	&ctl_cmd_cancel_restore,
	&ctl_cmd_scratch,
	&ctl_cmd_drops,
	&ctl_cmd_restore_test,
	&ctl_cmd_restore_backup,
	&ctl_cmd_connect_copy,
	&ctl_cmd_upgrade,
	&ctl_cmd_perform,
	&ctl_cmd_proxy,
	&ctl_cmd_kv,
	&ctl_cmd_lock,
	&help,
	&completion,
	NULL
};

int
main(int argc, char **argv)
{
	const CtlCommand *command;
	CtlOptions	options;
	int			code;

	pg_logging_init(argv[0]);
	ctl_set_environment_aside();
	set_pglocale_pgservice(argv[0], PG_TEXTDOMAIN("pgraftctl"));
	ctl_argv0 = argv[0];
	if (argc < 2)
		return ctl_wrong_usage("no command given");
	if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-?") == 0)
	{
		ctl_print_overview(stdout, commands);
		return CTL_OK;
	}
	if (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "-V") == 0)
	{
		printf("pgraftctl (pgraft) %s\n", PGRAFT_VERSION);
		return CTL_OK;
	}
	command = strcmp(argv[1], ctl_cmd_internal.name) == 0 ? &ctl_cmd_internal :
		ctl_find_command(commands, argv[1]);
	if (command == NULL)
		return argv[1][0] == '-' ? refuse_option(argv[1]) : refuse_command(commands, NULL, argv[1]);
	command = ctl_parse(command, argv + 2, &options);
	if (command == NULL)
		return CTL_USAGE;
	options.command_line = argv;
	ctl_name_command(command->name);
	code = run(command, &options);
	if (code != CTL_OK || !(command->only_prints || options.check) || ctl_finish_output())
		return code;
	return CTL_FAILED;
}

static int
run(const CtlCommand *command, CtlOptions *options)
{
	int			code;

	ctl_set_child_limits(options->timeout_seconds);
	if ((command->server != CTL_NO_SERVER &&
		 !ctl_locate_server(&options->data_directory, options->packaged, options->command_line, false)) ||
		(command->server == CTL_OWNS_SERVER && !ctl_check_not_root()))
		return CTL_USAGE;
	if (options->connects_locally && (command == &ctl_cmd_restart || command == &ctl_cmd_reinit))
		ctl_await_local_task(command == &ctl_cmd_restart ? PGRAFT_TASK_RESTART : PGRAFT_TASK_REINIT, options);
	if (options->connects_locally)
	{
		code = command == &ctl_cmd_report ? ctl_find_local_server(options) : ctl_choose_local_server(options);
		if (code != CTL_OK)
			return code;
	}
	ctl_allow_statements(options->timeout_seconds);

	/* for the pg_ctl that pg_ctlcluster or pg_upgrade runs */
	if (options->timeout_seconds > PG_CTL_SECONDS)
		(void) setenv("PGCTLTIMEOUT", psprintf("%d", options->timeout_seconds), 0);
	if (command->run != NULL)
		return command->run(options);
	command->run_connected(ctl_connect_to_cluster(options), options);
	return CTL_OK;
}

/* Reports a word that is not in the list, which may be NULL.  Returns the exit code. */
static int
refuse_command(const CtlCommand *const *list, const CtlCommand *parent, const char *word)
{
	const char *suggestion = list != NULL ? ctl_suggest_command(list, parent, word) : NULL;

	pg_log_error("unrecognized command \"%s\"", word);
	if (suggestion != NULL)
		pg_log_error_hint("%s", suggestion);
	pg_log_error_hint("Try \"pgraftctl --help\" for more information.");
	return CTL_USAGE;
}

/* Reports an option in place of the command.  Returns the exit code. */
static int
refuse_option(const char *word)
{
	static const CtlOption version = {.name = "version"};
	static const CtlCommand program = {.options = {&version}};
	const char *suggestion = strcmp(word, "--force") != 0 ? ctl_suggest_option(&program, word) : NULL;

	pg_log_error("the command must come before option \"%s\"", word);
	if (suggestion != NULL)
		pg_log_error_hint("%s", suggestion);
	pg_log_error_hint("Try \"pgraftctl --help\" for more information.");
	return CTL_USAGE;
}

static int
run_help(CtlOptions *options)
{
	const CtlCommand *const *list = commands;
	const CtlCommand *command = NULL;

	if (document != NULL && options->n_arguments > 0)
		return ctl_wrong_usage("option --as cannot be used together with a command");
	for (int i = 0; i < options->n_arguments; i++)
	{
		const CtlCommand *parent = command;

		command = list != NULL ? ctl_find_command(list, options->arguments[i]) : NULL;
		if (command == NULL)
			return refuse_command(list, parent, options->arguments[i]);
		list = command->subcommands;
	}
	if (command != NULL)
		ctl_print_help(stdout, command);
	else if (document == NULL)
		ctl_print_overview(stdout, commands);
	else if (strcmp(document, "man") == 0)
		ctl_print_man_page(stdout, commands);
	else
		ctl_print_markdown(stdout, commands);
	return CTL_OK;
}

static int
run_completion(CtlOptions *options)
{
	const char *shell = ctl_read_choice("shell", options->arguments[0], completion.arguments);

	if (shell == NULL)
		return CTL_USAGE;
	if (strcmp(shell, "bash") == 0)
		ctl_print_bash_completion(stdout, commands);
	else
		ctl_print_zsh_completion(stdout, commands);
	return CTL_OK;
}
