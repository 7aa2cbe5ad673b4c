/*-------------------------------------------------------------------------
 *
 * inspect.c
 *	  Collects the state of the local member from its files and processes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/inspect.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "datadir/recovery_settings.h"
#include "server/gate.h"

static void inspect_journals(CtlLocalMember *member);
static void inspect_membership(CtlLocalMember *member);
static void inspect_stopped_data(CtlLocalMember *member);
static void inspect_restored_settings(CtlLocalMember *member);

void
ctl_inspect_member(const char *data_directory, CtlLocalMember *member)
{
	const char *obstacle = ctl_why_unreadable(data_directory);

	ctl_inspect_without_settings(data_directory, member);
	if (obstacle != NULL)
	{
		member->facts.has[PGRAFT_HAS_UNREADABLE_CONFIG] = true;
		member->errors[PGRAFT_HAS_UNREADABLE_CONFIG] =
			(CtlFileError) {obstacle, "Make its files readable for this user."};
		return;
	}
	inspect_membership(member);
	if (!member->facts.is_running)
		inspect_stopped_data(member);
}

void
ctl_inspect_without_settings(const char *data_directory, CtlLocalMember *member)
{
	*member = (CtlLocalMember) {.directory = data_directory, .paths = ctl_paths(data_directory)};
	member->facts.is_running = ctl_server_is_running(data_directory);
	member->postmaster = member->facts.is_running ? ctl_server_pid(data_directory) : 0;
	member->facts.has[PGRAFT_HAS_NO_DATA] = !ctl_has_data(data_directory);
	inspect_journals(member);
}

const CtlManager *
ctl_member_manager(CtlLocalMember *member)
{
	if (member->manager.unit == NULL)
		member->manager = ctl_find_manager(member->directory, member->postmaster);
	return &member->manager;
}

/* Reads the journals.  The fields of a damaged one must not be used. */
static void
inspect_journals(CtlLocalMember *member)
{
	const char *directory = member->directory;
	bool	   *has = member->facts.has;

	if (!ctl_read_join_journal(directory, &member->join, &member->errors[PGRAFT_HAS_DAMAGED_JOIN]))
		has[PGRAFT_HAS_DAMAGED_JOIN] = true;
	else if (member->join.unfinished)
	{
		has[member->join.joins ? PGRAFT_HAS_UNFINISHED_JOIN : PGRAFT_HAS_UNFINISHED_INIT] = true;
		has[PGRAFT_HAS_PARTIAL_BACKUP] = ctl_has_half_restore(directory);
	}

	if (!ctl_read_record(directory, &member->adoption, &member->errors[PGRAFT_HAS_DAMAGED_ADOPT]))
		has[PGRAFT_HAS_DAMAGED_ADOPT] = true;
	else
		has[PGRAFT_HAS_UNFINISHED_ADOPT] = member->adoption.exists && !member->adoption.finished;

	if (!ctl_read_upgrade(directory, &member->upgrade, &member->errors[PGRAFT_HAS_DAMAGED_UPGRADE]))
		has[PGRAFT_HAS_DAMAGED_UPGRADE] = true;
	else if (member->upgrade.state == CTL_UPGRADE_DONE)
		has[PGRAFT_HAS_FINISHED_UPGRADE] = true;
	else if (member->upgrade.exists && member->upgrade.state != CTL_UPGRADE_NONE)
		has[PGRAFT_HAS_UNFINISHED_UPGRADE] = true;

	if (!ctl_read_leaving(directory, &member->leaving, &member->errors[PGRAFT_HAS_DAMAGED_LEAVE]))
		has[PGRAFT_HAS_DAMAGED_LEAVE] = true;
	else if (member->leaving == CTL_LEAVING_STANDBY)
		has[PGRAFT_HAS_LEAVING_STANDBY] = true;
	else if (member->leaving == CTL_LEAVING_PRIMARY)
		has[PGRAFT_HAS_LEAVING_PRIMARY] = true;
}

/* Finds out which member this is, and whether its settings agree. */
static void
inspect_membership(CtlLocalMember *member)
{
	const char *directory = member->directory;
	const char *consensus = ctl_consensus_directory(directory);
	bool	   *has = member->facts.has;
	const char *configured = has[PGRAFT_HAS_NO_DATA] ? NULL : ctl_peek_setting(directory, "data_directory");

	/* with its original's configuration, a copy would start that server */
	has[PGRAFT_HAS_FOREIGN_CONFIG] = configured != NULL && !ctl_is_same_file(configured, directory) &&
		!ctl_start_overrides("data_directory");
	has[PGRAFT_HAS_UNMET_CLAIM] = !ctl_meets_claim(directory) &&
		!ctl_start_overrides("shared_preload_libraries") && !ctl_start_overrides("pgraft.mode");
	has[PGRAFT_HAS_UNFINISHED_RESTORE] = ctl_is_restoring(directory) ||
		pgraft_member_file_exists(consensus, PGRAFT_FILE_RESTORED);
	member->is_witness = pgraft_member_file_exists(consensus, PGRAFT_FILE_WITNESS);
	if (!ctl_read_identity_in(consensus, &member->identity, &member->errors[PGRAFT_HAS_DAMAGED_IDENTITY]))
		has[PGRAFT_HAS_DAMAGED_IDENTITY] = true;
	else
		has[PGRAFT_HAS_NO_IDENTITY] = member->identity.node_id == 0;
	if (has[PGRAFT_HAS_NO_IDENTITY] && !has[PGRAFT_HAS_NO_DATA])
	{
		const char *id = ctl_read_member_id(directory);

		has[PGRAFT_HAS_PLAIN_SERVER] = id == NULL || strcmp(id, "0") == 0;
	}
}

/* Finds what a repair or a restore has left in the directory of a stopped server. */
static void
inspect_stopped_data(CtlLocalMember *member)
{
	const char *directory = member->directory;
	bool	   *has = member->facts.has;

	has[PGRAFT_HAS_OTHER_COMMAND] = ctl_is_locked_by_command(directory);
	has[PGRAFT_HAS_PARTIAL_COPY] = access(ctl_half_copy(directory), F_OK) == 0;
	has[PGRAFT_HAS_UNFINISHED_EXCHANGE] = ctl_exchange_is_unfinished(directory);
	has[PGRAFT_HAS_UNFINISHED_REPAIR] = ctl_repair_was_interrupted(directory);
	if (ctl_exists(directory, "recovery.signal") && ctl_exists(directory, "pgraft.conf"))
		inspect_restored_settings(member);
}

/*
 * Finds out whether a backup has brought the pgraft.conf of another member.  Such a file does not say where
 * this member's identity is, so the default location counts.
 */
static void
inspect_restored_settings(CtlLocalMember *member)
{
	const char *settings = ctl_read_or_empty(psprintf("%s/pgraft.conf", member->directory));
	CtlIdentity own;
	CtlFileError ignored;

	if (!ctl_read_identity_in(pgraft_own_path(member->directory, "pgraft"), &own, &ignored) ||
		own.node_id == 0 || ctl_has_settings(settings, psprintf("pgraft.node_id = %d", own.node_id)))
		return;
	if (member->facts.has[PGRAFT_HAS_DAMAGED_JOIN] || member->join.spec.node_id == own.node_id)
	{
		member->facts.has[PGRAFT_HAS_FOREIGN_SETTINGS] = true;
		member->identity = own;
	}
}
