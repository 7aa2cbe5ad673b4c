/*-------------------------------------------------------------------------
 *
 * in_place.c
 *	  Gives a member the files of a backup, and the settings that recover it to a point in time.
 *
 * The backup replaces the data as in a repair (datadir/copy.c).  So the member keeps its configuration and
 * its disks, and after an interruption it is cloned, or restored by another call.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/in_place.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "repair/repair.h"
#include "restore/restore.h"
#include "server/gate.h"
#include "supervise/supervise.h"

static bool admit(const char *directory, CtlLocalMember *member);
static bool plan(const CtlOptions *options, CtlRecovery *recovery);
static bool replace_data(const CtlOptions *options, const CtlLocalMember *member,
						 const CtlRecovery *recovery);

bool
ctl_restore_in_place(CtlOptions *options, const char *question, CtlRecovery *recovery)
{
	const char *directory = options->data_directory;
	CtlLocalMember member;

	if (!ctl_check_not_root() || !admit(directory, &member))
		return false;
	if (!ctl_archive_newest_commits(options, &member.identity) || !plan(options, recovery) ||
		!ctl_check_member_recovers(directory, recovery))
	{
		pg_log_info("nothing was modified");
		return false;
	}
	ctl_print_recovery(recovery);
	ctl_warn_of_slots_at_restore(directory);
	if (!ctl_confirm_local(options, question) || ctl_cmd_stop.run(options) != CTL_OK ||
		!(ctl_has_supervisor_lock() || ctl_lock_supervisor(directory)) || !admit(directory, &member))
		return false;
	if (member.facts.is_running)
		return ctl_fail("the server in \"%s\" was started again", directory);
	if (replace_data(options, &member, recovery))
		return true;
	pg_log_error_hint("Retry the command, perhaps with an older backup.  To make this server a standby instead, run: %s rejoin --force -D %s",
					  ctl_program(), ctl_shell_word(directory));
	return false;
}

/* Passes the gate.  What an interrupted repair or restore has left is about to be replaced. */
static bool
admit(const char *directory, CtlLocalMember *member)
{
	ctl_inspect_member(directory, member);
	member->facts.has[PGRAFT_HAS_UNFINISHED_REPAIR] = false;
	member->facts.has[PGRAFT_HAS_UNFINISHED_EXCHANGE] = false;
	if (member->is_witness)
		return ctl_fail("the server in \"%s\" is a witness, which has no data to restore", directory);
	return ctl_check_member(member, PGRAFT_FOR_RESTORE);
}

/* Chooses the backup. */
static bool
plan(const CtlOptions *options, CtlRecovery *recovery)
{
	CtlStanza  *stanza = pg_malloc(sizeof(CtlStanza));

	*stanza = ctl_read_stanza(NULL);
	ctl_given_target.checks_all_wal = true;
	return ctl_plan_recovery(recovery, stanza, &ctl_given_target, options->allow_data_loss);
}

/* A sole member has no other copy, so it keeps its data until the backup is complete, if there is room. */
static bool
replace_data(const CtlOptions *options, const CtlLocalMember *member, const CtlRecovery *recovery)
{
	const char *directory = options->data_directory;
	const char *copy = ctl_half_copy(directory);

	if (!ctl_finish_copy(directory, member->identity.directory) ||
		!ctl_begin_restore(directory,
						   !(ctl_is_alone(&member->identity) && ctl_can_restore_beside(directory, false))))
		return false;
	return ctl_restore_files(recovery, copy, options->allow_data_loss, CTL_WORDS(NULL)) &&
		ctl_turn_into_copy(directory) &&
		ctl_write_recovery_settings(directory, recovery) &&
		ctl_write_file(psprintf("%s/recovery.signal", copy), "", 0600) &&
		ctl_accept_copy(directory, member->identity.directory);
}
