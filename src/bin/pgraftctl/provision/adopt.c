/*-------------------------------------------------------------------------
 *
 * adopt.c
 *	  pgraftctl adopt: a running database becomes the first member of a new cluster.
 *
 * The steps, and what a kill before the next one leaves:
 *
 *		1. the record of what the server was (datadir/journal.c)			an ordinary server
 *		2. roles and the extension							an ordinary server
 *		3. pgraft.conf, pg_hba.conf, ALTER SYSTEM's file	an ordinary server
 *		4. "postgresql.conf" includes pgraft.conf			an ordinary server until its next start,
 *															then a member
 *		5. the restart										a member
 *
 * Step 4 renames one file.  So each start is that of an ordinary server or of a complete
 * member, whoever starts it, and the restart is the only one.  For that the server makes its
 * cluster by itself (PGRAFT_FOUNDS_LINE).  After step 3 an ordinary server may load pgraft,
 * which does nothing there.
 *
 * "apply" sets no_start, and restarts the server itself.
 *
 * A call that finds the record of an unfinished one continues after step 4, and begins again
 * before it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/adopt.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/claim.h"

#include "cli/cli.h"
#include "conf/conf.h"
#include "provision/provision.h"
#include "server/gate.h"
#include "util/spawn.h"

static int	run_adopt(CtlOptions *options);
static int	adopt_or_undo(CtlOptions *options);
static bool refuse_member(const CtlOptions *options, const CtlIdentity *identity);
static int	adopt(CtlOptions *options, const char *name, CtlLocalMember *member);
static bool prepare(const CtlOptions *options, const char *name, CtlRecord *record,
					const CtlChanges *changes);
static bool write_settings(const CtlOptions *options, const CtlRecord *record, const char *settings);
static bool edit_automatic(const char *data_directory, const char *settings,
						   char *(*edit) (const char *automatic, const char *settings));
static int	finish(CtlOptions *options, CtlRecord *record);
static char *login(const CtlOptions *options);
static int	undo(const CtlOptions *options, CtlRecord *record);

static const CtlOption undo_option = {
	.name = "undo",
	.text = "undo an adoption that was not finished",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, undo)
};

const CtlCommand ctl_cmd_adopt = {
	.name = "adopt",
	.group = CTL_GROUP_MEMBERS,
	.required = "-D DIR",
	.summary = "make a running database the first member of a new cluster",
	.details = "Makes the running server of `DIR` the first member and the primary of a new cluster.  "
	"First it prints what will change; `--check` does nothing else.  The server keeps its "
	"port, addresses, libraries and all other settings, and is restarted once.  If anything "
	"fails, all changes are undone.  After an interruption, retry the command, or use "
	"`--undo`.",
	.example = "adopt --cluster 15/main --address 10.0.0.1 --check",
	.see = "[adopt a server manually](../deploy/manual-adoption.md)",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_MEMBER, &ctl_opt_server_certificate,
		&ctl_opt_username, &ctl_opt_check, &undo_option, &ctl_opt_timeout,
		&ctl_opt_yes
	},
	.server = CTL_OWNS_SERVER,
	.run = run_adopt
};

static int
run_adopt(CtlOptions *options)
{
	if (options->undo && options->check)
		return ctl_wrong_usage("options --undo and --check cannot be used together");
	if (options->node_id == 0)
		options->node_id = 1;
	if (options->cluster_id == NULL)
		options->cluster_id = "pgraft";
	return adopt_or_undo(options);
}

/* Makes a running server the first member of a new cluster, or undoes that.  Returns the exit code. */
static int
adopt_or_undo(CtlOptions *options)
{
	CtlLocalMember member;
	CtlRecord  *record = &member.adoption;
	const CtlIdentity *identity = &member.identity;

	ctl_exit_unless(ctl_admit_command(options->data_directory, PGRAFT_FOR_ADOPT, &member));

	/* others have joined, and this server need not be the primary any more */
	if (record->exists && !record->finished && identity->node_id != 0 && !ctl_is_alone(identity) &&
		!ctl_finish_record(record))
		return CTL_FAILED;
	if (options->undo && (!record->exists || record->finished))
	{
		printf("There is no unfinished adoption.%s\n",
			   record->finished ? "  \"pgraftctl leave\" makes this member an ordinary server again." : "");
		return CTL_OK;
	}
	if (options->undo)
		return undo(options, record);
	if (record->exists && !record->finished && !options->check)
	{
		pg_log_info("an earlier adoption of this server was interrupted");
		if (ctl_has_includes(options->data_directory))
			return options->no_start ? CTL_OK : finish(options, record);
		ctl_exit_unless(undo(options, record) == CTL_OK &&
						ctl_admit_command(options->data_directory, PGRAFT_FOR_ADOPT, &member));
	}
	else if (identity->node_id != 0)
		return refuse_member(options, identity) ? CTL_OK : CTL_FAILED;
	ctl_exit_unless(ctl_check_new_name(options->data_directory, ctl_member_name(options)));
	return adopt(options, ctl_member_name(options), &member);
}

/* True for one that is a whole member: a second call changes nothing. */
static bool
refuse_member(const CtlOptions *options, const CtlIdentity *identity)
{
	if (ctl_has_includes(options->data_directory))
	{
		printf("This server is member %d of cluster \"%s\" already.  Its settings are in \"%s\".\n",
			   identity->node_id, identity->cluster_id, ctl_member_file(options->data_directory));
		return true;
	}
	pg_log_error("directory \"%s\" has the state of member %d of cluster \"%s\"", identity->directory,
				 identity->node_id, identity->cluster_id);
	pg_log_error_hint("If that membership has ended, move \"%s\" away, and retry the command.", identity->directory);
	return false;
}

static int
adopt(CtlOptions *options, const char *name, CtlLocalMember *member)
{
	const char *directory = options->data_directory;
	CtlChanges	changes;
	CtlRecord  *record = &member->adoption;
	char	   *restart;
	bool		prepared;

	if (!member->facts.is_running)
	{
		pg_log_error("the server in \"%s\" is not running", directory);
		pg_log_error_hint("Start the server as usual, and retry the command.  It reads the settings from the running server.");
		return CTL_FAILED;
	}
	record->unit = pg_strdup(ctl_member_manager(member)->unit);
	restart = ctl_manager_command(ctl_member_manager(member), directory, "restart");
	ctl_exit_unless(ctl_plan_adoption(options, name, record, restart, &changes));
	if (options->check || !changes.possible)
		return changes.possible ? CTL_OK : CTL_FAILED;
	ctl_exit_unless(ctl_confirm_local(options, "Change the settings of {server}, and restart the server now?"));
	prepared = prepare(options, name, record, &changes);
	PQfinish(changes.connection);
	if (prepared)
		return options->no_start ? CTL_OK : finish(options, record);
	(void) undo(options, record);
	return CTL_FAILED;
}

static bool
prepare(const CtlOptions *options, const char *name, CtlRecord *record, const CtlChanges *changes)
{
	const char *directory = options->data_directory;

	return ctl_flush_data(directory) && ctl_begin_record(directory, record, changes->settings) &&
		ctl_forget_options(directory, changes->redundant) &&
		ctl_make_objects(changes->connection, directory, name) &&
		ctl_record_progress(ctl_member_spec(options), login(options), true) &&
		ctl_write_file(ctl_paths(directory)->member_marker,
					   psprintf(PGRAFT_FOUNDS_LINE, options->node_id, options->cluster_id), 0600) &&
		write_settings(options, record, changes->settings);
}

/* "postgresql.conf" comes last: until then nothing has an effect. */
static bool
write_settings(const CtlOptions *options, const CtlRecord *record, const char *settings)
{
	const char *directory = options->data_directory;
	char	   *text;

	if (!ctl_write_file(ctl_member_file(directory), psprintf("%s%s", ctl_member_heading, settings), 0600) ||
		!ctl_admit_members(ctl_member_spec(options)) ||
		!edit_automatic(directory, settings, ctl_with_settings) ||
		!ctl_read_file(record->main_file, &text))
		return false;
	return ctl_replace_file(record->main_file, ctl_with_includes(text, directory));
}

static bool
edit_automatic(const char *data_directory, const char *settings,
			   char *(*edit) (const char *automatic, const char *settings))
{
	const char *path = ctl_paths(data_directory)->auto_conf;
	char	   *text;
	char	   *edited;

	if (access(path, F_OK) != 0)
		return true;
	if (!ctl_read_file(path, &text))
		return false;
	edited = edit(text, settings);
	return strcmp(text, edited) == 0 || ctl_replace_file(path, edited);
}

/* From the moment on from which every start is that of a member. */
static int
finish(CtlOptions *options, CtlRecord *record)
{
	const char *directory = options->data_directory;
	char	   *settings = ctl_recorded_file(record, "pgraft.conf");
	char	   *port;
	CtlOwn		own;

	/* from now on there is one place where an administrator changes them */
	if (settings == NULL || !edit_automatic(directory, settings, ctl_without_settings))
		return CTL_FAILED;

	/* somebody may have restarted it */
	ctl_poll_own(directory, &own);
	if (!ctl_server_is_running(directory) || !ctl_was_member(directory) ||
		(own.answers && own.role == NULL))
	{
		ctl_progress("Restarting the server ...\n");
		ctl_checkpoint_before_stop(directory, options->timeout_seconds);
		if (!ctl_restart_member(directory, PGRAFT_FOR_ADOPT, record->unit, options->timeout_seconds))
		{
			(void) undo(options, record);
			return CTL_FAILED;
		}
	}
	if (!ctl_wait_until_primary(options))
	{
		(void) undo(options, record);
		return CTL_FAILED;
	}
	ctl_exit_unless(ctl_finish_record(record));
	port = ctl_peek_setting(directory, "port");
	options->postgres_port = port != NULL ? (int) strtol(port, NULL, 10) : options->postgres_port;
	printf("Member %s of cluster \"%s\" is the primary, on port %d.\n", ctl_read_member_id(directory),
		   ctl_peek_setting(directory, "pgraft.cluster_id"), options->postgres_port);
	ctl_print_next(options, login(options));
	return CTL_OK;
}

/* Of the superuser, whose password we do not know. */
static char *
login(const CtlOptions *options)
{
	return ctl_with_option("", "user", ctl_superuser(options));
}

bool
ctl_wait_until_primary(const CtlOptions *options)
{
	CtlWait		wait = ctl_begin_wait("this server to become the primary",
									  CTL_SECONDS(options->timeout_seconds), CTL_POLL_MS);
	CtlOwn		own;

	do
	{
		ctl_poll_own(options->data_directory, &own);
		if (own.is_primary)
			return true;
	} while (ctl_keep_waiting(&wait));
	return ctl_fail("the server in \"%s\" did not become the primary: %s", options->data_directory,
					own.role != NULL ? psprintf("its role is \"%s\"", own.role) :
					own.reason != NULL ? own.reason : "it does not accept connections");
}

/* Each step can be repeated.  The record goes last. */
static int
undo(const CtlOptions *options, CtlRecord *record)
{
	const char *directory = options->data_directory;
	bool		restart = ctl_was_member(directory) || !ctl_server_is_running(directory);
	PGconn	   *connection;

	if (!record->exists)
		return CTL_OK;			/* nothing was changed */
	printf("Undoing all changes ...\n");
	fflush(stdout);
	if (restart)
		ctl_checkpoint_before_stop(directory, options->timeout_seconds);
	if ((restart && ctl_server_is_running(directory) && ctl_stop_server(directory) != CTL_OK) ||
		!ctl_make_plain(directory, record, false) ||
		(restart && !ctl_restart_member(directory, PGRAFT_FOR_ADOPT, record->unit, options->timeout_seconds)))
	{
		pg_log_error_hint("To try again, run \"%s adopt --undo -D %s\".", ctl_program(), ctl_shell_word(directory));
		return CTL_FAILED;
	}
	connection = ctl_connect_string(ctl_running_conninfo(options));
	if (connection == NULL)
		return CTL_FAILED;
	ctl_drop_objects(connection, ctl_running_conninfo(options), !record->had_extension);
	PQfinish(connection);
	if (!ctl_remove_record(record))
		return CTL_FAILED;
	printf("The server in \"%s\" is back in its original state.\n", directory);
	return CTL_OK;
}
