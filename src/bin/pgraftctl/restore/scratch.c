/*-------------------------------------------------------------------------
 *
 * scratch.c
 *	  pgraftctl scratch: opens a backup at a point in time in a server of its own, and removes that again.
 *
 * All of its files lie in one directory: the socket, the log, "data" and "tablespaces".  The marker in
 * "data" makes pgraft keep the tablespaces that replay creates there too (src/hooks/tablespaces.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/scratch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "libpq/pqcomm.h"

#include "pgraft/copy.h"

#include "cli/cli.h"
#include "restore/restore.h"
#include "server/server.h"

static int	run_open(CtlOptions *options);
static int	run_remove(CtlOptions *options);
static bool check_directory(const char *directory);
static bool check_space(const char *directory, const CtlReplay *replay, const char *member);
static bool open_server(const char *directory, CtlReplay *replay);

static const CtlCommand open_command = {
	.name = "scratch open",
	.arguments = "DIR",
	.summary = "restore a backup into a scratch server",
	.details = "Restores a backup of pgBackRest into the new directory `DIR`, recovers it to a target or to the end of "
	"the archive, and leaves a server running.  Its only socket is in `DIR`, with the port " CTL_REPLAY_PORT ".  It archives "
	"nothing, runs no subscriptions, and keeps all tablespaces in `DIR`.  Repeat the command to open another time.\n"
	"If a member answers on this machine, its cluster first archives the newest commits.",
	.example = "scratch open ~/scratch --target-time '2030-01-31 14:30:00+00'",
	.options = {CTL_OPTS_TARGET, &ctl_opt_local_pgdata, &ctl_opt_local_cluster, &ctl_opt_allow_gap,
	&ctl_opt_timeout},
	.run = run_open
};

static const CtlCommand remove_command = {
	.name = "scratch remove",
	.arguments = "DIR",
	.summary = "stop a scratch server, and delete its directory",
	.details = "Refuses any directory that `scratch open` has not created.",
	.example = "scratch remove ~/scratch",
	.options = {&ctl_opt_timeout},
	.run = run_remove
};

static const CtlCommand *const subcommands[] = {&open_command, &remove_command, NULL};

const CtlCommand ctl_cmd_scratch = {
	.name = "scratch",
	.group = CTL_GROUP_SERVER,
	.summary = "open the data of a point in time in a separate server",
	.details = "A scratch server lets you copy single tables or rows from a backup.  It is not a member, and cannot affect "
	"one.  Run these commands as the server's user.",
	.example = "scratch open ~/scratch --target-time '2030-01-31 14:30:00+00'",
	.see = "[restore single tables or rows](../operate/restore.md#restore-single-tables-or-rows)",
	.subcommands = subcommands
};

static int
run_open(CtlOptions *options)
{
	const char *directory = ctl_absolute_path(options->arguments[0]);
	CtlReplay	replay = {
		.directory = psprintf("%s/data", directory), .spool = psprintf("%s/spool", directory),
		.tablespaces = psprintf("%s/tablespaces", directory), .allows_loss = options->allow_data_loss
	};
	CtlLocalCluster cluster;

	if (!ctl_check_not_root())
		return CTL_USAGE;
	ctl_exit_unless(check_directory(directory));
	cluster = ctl_prepare_local_cluster(options);
	ctl_warn_of_wrong_clock(cluster.connection, cluster.directory, ctl_given_target.time);
	PQfinish(cluster.connection);

	/* a server that the options name has chosen the program already */
	ctl_given_target.command_line = options->connects_locally ? NULL : options->command_line;
	ctl_exit_unless(ctl_plan_replay(&replay, &ctl_given_target) &&
					check_space(directory, &replay, cluster.directory) &&
					ctl_make_directory(directory, 0700) &&
					ctl_write_file(psprintf("%s/" PGRAFT_SCRATCH_FILE, directory), "", 0600));
	if (!ctl_fetch_backup(&replay) || !ctl_configure_scratch(&replay, cluster.libraries, cluster.directory) ||
		!ctl_replay_archive(&replay) ||
		!open_server(directory, &replay))
	{
		pg_log_error_hint("Another call reuses the files.  To delete them, run: %s scratch remove %s", ctl_program(),
						  ctl_shell_word(directory));
		return CTL_FAILED;
	}
	printf("The scratch server is running.  To connect, run: psql -h %s -p " CTL_REPLAY_PORT "\n", ctl_shell_word(directory));
	printf("When you are done, run: %s scratch remove %s\n", ctl_program(), ctl_shell_word(directory));
	return CTL_OK;
}

static int
run_remove(CtlOptions *options)
{
	const char *directory = ctl_absolute_path(options->arguments[0]);
	const char *data = psprintf("%s/data", directory);

	if (ctl_directory_is_empty(directory))
	{
		printf("Nothing to do: there is no scratch server in \"%s\".\n", directory);
		return CTL_OK;
	}
	if (!ctl_exists(directory, PGRAFT_SCRATCH_FILE) || ctl_exists(directory, "PG_VERSION"))
		pg_fatal("directory \"%s\" is not that of a scratch server", directory);
	ctl_exit_unless(!ctl_server_is_running(data) ||
					ctl_stop_server_within(data, options->timeout_seconds) == CTL_OK);

	/* the user may have saved a dump here, and the marker goes last */
	for (char *const *name = CTL_WORDS("data", "tablespaces", "spool", "server.log", PGRAFT_SCRATCH_FILE); *name != NULL; name++)
		if (ctl_exists(directory, *name) && !ctl_remove_tree(psprintf("%s/%s", directory, *name)))
			pg_fatal("could not remove \"%s/%s\"", directory, *name);
	printf(rmdir(directory) == 0 ? "The scratch server is removed.\n" : "The scratch server is removed, and its directory stays.\n");
	return CTL_OK;
}

/* Checks that the directory is new or a scratch server's, and can have a socket. */
static bool
check_directory(const char *directory)
{
	if (strlen(directory) + strlen("/.s.PGSQL." CTL_REPLAY_PORT) >= UNIXSOCK_PATH_BUFLEN || strpbrk(directory, ",\"") != NULL)
		return ctl_fail("the path \"%s\" is too long for a socket, or has a comma or a double quote", directory);
	for (const char *above = directory; strcmp(above, "/") != 0; above = ctl_parent(above))
		if (ctl_exists(above, "PG_VERSION"))
			return ctl_fail("a scratch server cannot be inside the data directory \"%s\"", above);
	return ctl_is_free(directory) || ctl_exists(directory, PGRAFT_SCRATCH_FILE) ||
		ctl_fail("directory \"%s\" is not empty", directory);
}

/* Checks that the backup leaves a tenth of its size free, because a member may use the same disk. */
static bool
check_space(const char *directory, const CtlReplay *replay, const char *member)
{
	const char *place = ctl_exists(directory, ".") ? directory : ctl_parent(directory);
	CtlSize		size = ctl_size_of_backup(replay->stanza, replay->recovery.backup, place, member);
	CtlSize		present = ctl_size_of_copy(CTL_WORDS(psprintf("%s/.", directory)), 0, place);
	uint64		needed = size.most + size.most / 10;
	PgraftRoom	room;

	if (!pgraft_measure_room(place, &room))
		return ctl_fail("could not access the parent of \"%s\": %m", directory);
	if (room.free_inodes + present.inodes < size.inodes + size.inodes / 10)
		return ctl_fail("the backup needs about " UINT64_FORMAT " inodes, but \"%s\" has only " UINT64_FORMAT,
						size.inodes + size.inodes / 10, directory, room.free_inodes);
	return room.free_bytes + present.most >= needed ||
		ctl_fail("the backup needs " UINT64_FORMAT " MB, but \"%s\" has only " UINT64_FORMAT " MB of free space",
				 needed / MEGABYTE, directory, room.free_bytes / MEGABYTE);
}

/*
 * Detaches the subscriptions, and restarts the server with settings in its file, which outlast this
 * command.
 */
static bool
open_server(const char *directory, CtlReplay *replay)
{
	CtlSettings settings = ctl_isolating_settings(replay);
	const char *path = psprintf("%s/postgresql.conf", replay->directory);
	const char *text = ctl_read_or_exit(path);

	(void) ctl_detach_subscriptions(replay->connection);
	ctl_put_locale(&settings, replay->connection, text);
	ctl_put_setting(&settings, "unix_socket_directories", psprintf("\"%s\"", directory));
	for (int i = 0; i < settings.n; i++)
		text = psprintf("%s%s", text, ctl_conf_entry(settings.names[i], settings.values[i]));
	return ctl_end_replay(replay) && ctl_write_file(path, text, 0600) && ctl_start_replayed(replay, psprintf("%s/server.log", directory));
}
