/*-------------------------------------------------------------------------
 *
 * main.c
 *	  Entry point of pgraftctl: finds the command and runs it.
 *
 * pgraftctl changes a running cluster only through SQL functions of a member.  It never
 * uses the protocol between members.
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

#include "cli/options.h"
#include "commands/commands.h"

typedef struct Command
{
	const char *name;
	const char *arguments;
	const char *summary;
	int			(*run) (int argc, char **argv);
	const char *details;		/* for its own help */
} Command;

#define ID_OR_NAME "ID is the number or the name of a member.\n"

static const Command commands[] = {
	{"init", "-D DIR", "make the first member of a new cluster", cmd_init,
		"Creates a database in DIR, or uses the database that DIR contains, and starts it as\n"
		"the first member and the primary.  Then prints the command that adds another member.\n"
		"You can repeat this command after a failure.\n"
	},
	{"adopt", "-D DIR", "make a running database the first member of a new cluster", cmd_adopt,
		"Makes the running server of DIR the first member and the primary of a new cluster.\n"
		"First it prints what will change; --check does nothing else.  The server keeps its\n"
		"port, addresses, libraries and all other settings, and is restarted once.  If anything\n"
		"fails, all changes are undone.  After an interruption repeat the command, or use --undo.\n"
	},
	{"leave", "-D DIR", "make a member an ordinary PostgreSQL server again", cmd_leave,
		"Takes the server of DIR out of its cluster.  The last member goes on as an ordinary\n"
		"primary, after one restart.  A standby becomes an independent copy, and stays stopped,\n"
		"so that no client takes it for the primary.\n"
	},
	{"join", "-D DIR --from CONNINFO", "copy the primary and add the copy as a member", cmd_join,
		"Copies the primary into DIR, starts the copy as a standby and adds it to the\n"
		"cluster.  --from names any running member.  To replace a lost member, use its\n"
		"--node-id.  You can repeat this command after a failure.\n"
		"With --with, the shell command fills the data directory \"$PGDATA\" from a backup,\n"
		"and the member gets the rest of the WAL from the archive and the primary.\n"
	},
	{"tls", "DIR NAME...", "make certificates for a trial", cmd_tls,
		"Makes a certificate authority in DIR, and a certificate and a key for each NAME.\n"
		"With NAME=ADDRESS,... clients can verify the certificate at these addresses.\n"
		"Use DIR for the option --certificates of init and join.\n"
	},
	{"status", "", "show members, roles, timelines, lag and problems", cmd_status,
		"Shows the members as the connected server knows them.  Below the table it lists\n"
		"problems, each with a way to solve it.  Exit status 0 does not mean that the cluster\n"
		"is healthy.\n"
	},
	{"list", "", "show the same in the columns of patronictl list", cmd_list,
		"Shows the members, for people and scripts that know \"patronictl list\".  Lag is in\n"
		"megabytes.  \"unknown\" is what only the primary knows: connect to that server.\n"
	},
	{"topology", "", "show the primary, and below it who follows it", cmd_topology,
		"Shows the table of \"pgraftctl list\" with the primary first.\n"
	},
	{"members", "", "show the members of the consensus", cmd_members,
		"Shows which member leads, which members vote and which answer, in every mode.\n"
	},
	{"history", "", "show each primary, since when and why", cmd_history,
		"Shows the newest 64 changes of the primary, oldest first, and how long each\n"
		"took.\n"
	},
	{"settings", "", "show which settings belong to a member or to the cluster", cmd_settings,
		"Shows the settings of the connected server, their owner, and the file and line\n"
		"that set them.\n"
	},
	{"config", "show|set|edit", "show and change settings of all members", cmd_config,
		"Shows and changes settings of PostgreSQL in one place.  Members that are away get a new\n"
		"value when they are back.\n\n"
		"  show [NAME...]      show the settings that are set for all members, and those that differ\n"
		"  set NAME=VALUE...   set them on all members\n"
		"  set --reset NAME... make the value in each member's own files count again\n"
		"  edit                change them in the editor of the environment variable EDITOR\n"
	},
	{"check", "", "show what differs between the members", cmd_check,
		"Compares settings, rules of pg_hba.conf, versions, files of extensions, and sort orders of\n"
		"the members.  Exit status 0 means that all members answer and are alike, and 1 that they\n"
		"are not.\n"
	},
	{"add", "ID ADDRESS PORT", "add a running server as a member", cmd_add,
		"Adds a server that runs with pgraft.node_id = ID and belongs to no cluster yet.\n"
		"In HA mode use \"pgraftctl join\", which also copies the data.\n"
	},
	{"remove", "ID", "remove a member", cmd_remove,
		"Removes a member from the cluster.  The removed server stops following the primary,\n"
		"and its replication slots and its login role are dropped.\n" ID_OR_NAME
	},
	{"switchover", "[ID]", "make another server the primary, now or at a given time", cmd_switchover,
		"Makes another server the primary, and the old primary a standby, without loss of\n"
		"data.  Sessions on the old primary end.  Without ID, the standby with the most WAL\n"
		"becomes the primary.\n" ID_OR_NAME
	},
	{"failover", "[ID]", "choose a new primary without the old one", cmd_failover,
		"Chooses a new primary when the old one does not answer, also during a pause.  No\n"
		"acknowledged transaction is lost.  With --allow-data-loss, member ID becomes the\n"
		"primary even if it lacks acknowledged transactions.\n" ID_OR_NAME
	},
	{"restart", "ID", "restart the server of a member, or all with --rolling", cmd_restart,
		"Restarts the PostgreSQL server of a member from any machine, and waits until it works\n"
		"again.  With --rolling, restarts all members without an ID: each standby after the\n"
		"other one is back, then switches over and restarts the old primary.\n" ID_OR_NAME
	},
	{"reinit", "ID", "replace the data of a standby by a new copy", cmd_reinit,
		"Replaces the data of a standby by a new copy of the primary's data, from any machine,\n"
		"and waits until the standby follows.  Use this if a standby is broken.\n" ID_OR_NAME
	},
	{"maintenance", "ID on|off", "keep one member from becoming the primary", cmd_maintenance,
		"While another member can, a standby in maintenance does not become the primary,\n"
		"commits do not wait for it, and load balancers send it no readers.  It still follows\n"
		"the primary.\n" ID_OR_NAME
	},
	{"pause", "", "stop automatic failovers for maintenance", cmd_pause,
		"Stops automatic failovers and scheduled switchovers until \"pgraftctl resume\".\n"
	},
	{"resume", "", "allow automatic failovers again", cmd_resume,
		"Ends a pause, so that automatic failovers and scheduled switchovers can happen again.\n"
	},
	{"rejoin", "-D DIR", "repair a server that cannot follow the primary", cmd_rejoin,
		"Stops the server in DIR, rewinds or clones it, and starts it as a standby.  Use this\n"
		"if the server has WAL that the cluster does not have.  That WAL is lost.\n"
	},
	{"accept", "-D DIR", "confirm that a moved consensus directory is the original", cmd_accept,
		"Lets a member vote again after its consensus directory was moved or restored.  First\n"
		"make sure that no other server uses a copy of this directory.\n"
	},
	{"recover", "-D DIR", "make a new cluster from the last remaining member", cmd_recover,
		"Makes a new cluster from the server in DIR when a majority is lost for good, or after\n"
		"the server was restored to a point in time.  First stop the other members.  In HA\n"
		"mode this server becomes the primary.  Data that it lacks is lost.  If the other\n"
		"members still work, there are two clusters afterwards.\n"
	},
	{"restore", "-D DIR", "continue with data that was restored to a point in time", cmd_restore,
		"Makes the server in DIR the primary, after a backup was restored into DIR with\n"
		"recovery.signal and a recovery target.  Starts the server if it is not running.  The\n"
		"other members take over its data, and lose what is newer.  They may be running, or\n"
		"you can start them afterwards.\n"
	},
	{"upgrade", "-D DIR --to BINDIR", "upgrade a server to a new major version of PostgreSQL", cmd_upgrade,
		"Converts the data of the primary with pg_upgrade, and starts the new server as the\n"
		"primary of the same cluster.  Then repeat the command for each standby, which copies\n"
		"the primary.  First it prints what will happen; --check does nothing else.  Until the\n"
		"new server starts, a failure is undone, and after an interruption --undo does that.\n"
	},
	{"run", "-D DIR", "supervise a server: start, restart and repair it", cmd_run,
		"Starts the server in DIR, restarts it after it has ended, and rewinds or clones it\n"
		"when it cannot follow the primary.  SIGTERM ends the server and this command.\n"
	},
	{"perform", "-D DIR FILE", "carry out what restart or reinit asked of a server", cmd_perform,
		"The server itself starts this command after \"pgraftctl restart\" or \"pgraftctl reinit\".\n"
		"FILE says what to do.\n"
	},
	{"kv", "get|put|del|ls|dump|restore", "read and write keys", cmd_kv,
		"Reads and writes the cluster's key-value store.\n\n"
		"  get KEY           print the value of a key; exit status 4 if the key does not exist\n"
		"  put KEY VALUE     set a key and print the new revision of the store\n"
		"  del KEY           delete a key; a missing key is not an error\n"
		"  ls [PREFIX]       print all keys, or the keys that begin with PREFIX\n"
		"  dump FILE         write all keys to a file\n"
		"  restore FILE      write the keys of a dump back to the store\n"
	},
	{"log", "[FROM [TO]]", "show entries of the consensus log", cmd_log,
		"Shows the committed log entries from position FROM to position TO that are still kept.\n"
	},
};

/* They have the name of a command before them. */
static const Command subcommands[] = {
	{"config show", "[NAME...]", NULL, cmd_config_show,
		"Shows the settings that are set for all members, and those whose values differ between\n"
		"members.  With NAME, shows these settings.\n"
	},
	{"config set", "NAME=VALUE...", NULL, cmd_config_set,
		"Sets settings of PostgreSQL on all members, and says which of them wait for a restart.\n"
		"All members check the values first.  If one refuses a value, no member is changed.\n"
		"With --reset, give names only.\n"
	},
	{"config edit", "", NULL, cmd_config_edit,
		"Opens the settings that are set for all members in an editor, shows what you have changed,\n"
		"and applies it after a confirmation.  The environment variable EDITOR names the editor.\n"
	},
	{"kv get", "KEY", NULL, cmd_kv_get,
		"Prints the value of a key.  If the key does not exist, the exit status is 4.\n"
	},
	{"kv put", "KEY VALUE", NULL, cmd_kv_put,
		"Sets a key, and prints the new revision of the store.\n"
	},
	{"kv del", "KEY", NULL, cmd_kv_del,
		"Deletes a key.  A missing key is not an error.\n"
	},
	{"kv ls", "[PREFIX]", NULL, cmd_kv_ls,
		"Prints all keys, or the keys that begin with PREFIX, one per line.\n"
	},
	{"kv dump", "FILE", NULL, cmd_kv_dump,
		"Writes a consistent copy of all keys to FILE, with one JSON object per line.  An\n"
		"existing file is overwritten only after a confirmation or with --yes.\n"
	},
	{"kv restore", "FILE", NULL, cmd_kv_restore,
		"Writes the keys of a dump back to the store, with revisions higher than all earlier\n"
		"ones.  Keys that are not in the dump are left unchanged.\n"
	},
};

static int	run_subcommand(int argc, char **argv, const char *names);

static void
usage(void)
{
	size_t		i;

	printf("pgraftctl administers a pgraft cluster.\n\n");
	printf("Usage:\n  pgraftctl COMMAND [OPTION]... [ARGUMENT]...\n\nCommands:\n");
	for (i = 0; i < lengthof(commands); i++)
		printf("  %-11s %-27s %s\n", commands[i].name, commands[i].arguments,
			   commands[i].summary);
	printf("\nOptions:\n");
	printf("  -V, --version   output version information, then exit\n");
	printf("  -?, --help      show this help, or the help of a command, then exit\n");
	printf("\nExit status: 0 done, 1 failed, 2 wrong usage, 3 outcome unknown, 4 no such key.\n");
}

static const Command *
find_command(const Command *table, size_t n, const char *name)
{
	size_t		i;

	for (i = 0; i < n; i++)
		if (strcmp(table[i].name, name) == 0)
			return &table[i];
	return NULL;
}

void
ctl_describe(const char *name)
{
	const Command *command = find_command(commands, lengthof(commands), name);

	if (command == NULL)
		command = find_command(subcommands, lengthof(subcommands), name);
	Assert(command != NULL);
	printf("Usage:\n  pgraftctl %s [OPTION]... %s\n\n%s", name, command->arguments, command->details);
}

int
cmd_kv(int argc, char **argv)
{
	return run_subcommand(argc, argv, "get, put, del, ls, dump, restore");
}

int
cmd_config(int argc, char **argv)
{
	return run_subcommand(argc, argv, "show, set, edit");
}

/* Moves options that stand before the subcommand behind it. */
static int
run_subcommand(int argc, char **argv, const char *names)
{
	CtlOptions	options;
	int			first = ctl_parse(argc, argv, "+dhpU", &options);
	const Command *command = first < 0 || first >= argc ? NULL :
		find_command(subcommands, lengthof(subcommands), psprintf("%s %s", argv[0], argv[first]));

	if (first < 0)
		return CTL_USAGE;
	if (command != NULL)
	{
		memmove(&argv[2], &argv[1], (size_t) (first - 1) * sizeof(char *));
		argv[1] = unconstify(char *, command->name);
		return command->run(argc - 1, argv + 1);
	}
	pg_log_error("\"pgraftctl %s\" needs one of %s", argv[0], names);
	ctl_try_help(argv[0]);
	return CTL_USAGE;
}

void
ctl_try_help(const char *command)
{
	pg_log_error_hint("Try \"pgraftctl %s%s--help\" for more information.",
					  command != NULL ? command : "", command != NULL ? " " : "");
}

int
main(int argc, char **argv)
{
	const Command *command;

	pg_logging_init(argv[0]);
	set_pglocale_pgservice(argv[0], PG_TEXTDOMAIN("pgraftctl"));
	ctl_argv0 = argv[0];
	if (argc < 2)
	{
		pg_log_error("no command given");
		ctl_try_help(NULL);
		return CTL_USAGE;
	}
	if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-?") == 0)
	{
		usage();
		return CTL_OK;
	}
	if (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "-V") == 0)
	{
		printf("pgraftctl (pgraft) %s\n", PGRAFT_VERSION);
		return CTL_OK;
	}
	command = find_command(commands, lengthof(commands), argv[1]);
	if (command != NULL)
		return command->run(argc - 1, argv + 1);
	pg_log_error("unrecognized command \"%s\"", argv[1]);
	ctl_try_help(NULL);
	return CTL_USAGE;
}
