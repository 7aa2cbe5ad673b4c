/*-------------------------------------------------------------------------
 *
 * member_recovery.c
 *	  Checks that a member can run a planned recovery, and gives it the settings for that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/member_recovery.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/repair.h"
#include "restore/restore.h"

bool
ctl_check_member_recovers(const char *directory, const CtlRecovery *recovery)
{
	const char *command = ctl_read_setting(directory, "restore_command");
	ControlFileData control;
	bool		has_data = ctl_read_control(directory, &control) == CTL_CONTROL_GOOD;

	if (has_data && strcmp(psprintf(UINT64_FORMAT, control.system_identifier),
						   recovery->database->system_id) != 0)
	{
		pg_log_error("backup %s belongs to a different database", recovery->backup->label);
		pg_log_error_hint("To read it, use \"%s scratch open\".", ctl_program());
		return false;
	}
	if (command != NULL && command[0] != '\0' &&
		(!has_data || ctl_archive_may_have(directory, recovery->backup->first_segment)))
		return true;
	pg_log_error("this member's \"restore_command\" does not supply %s, the first WAL of the backup", recovery->backup->first_segment);
	pg_log_error_hint("Run: %s config set restore_command='pgbackrest --stanza=%s archive-get %%f \"%%p\"'", ctl_program(),
					  ctl_stanza_name(NULL));
	return false;
}

bool
ctl_write_recovery_settings(const char *directory, const CtlRecovery *recovery)
{
	static const char *const targets[] = {"recovery_target*", NULL};
	const char *path = ctl_paths(directory)->auto_conf;
	const char *others;

	if (!ctl_read_if_present(path, &others))
		return false;
	others = ctl_conf_remove(others, targets);
	return ctl_comment_out_settings(directory, targets[0]) &&
		ctl_write_file(path, ctl_conf_append(others, psprintf("%s%s%s", ctl_conf_entry("recovery_target_time", recovery->target.time),
															  ctl_conf_entry("recovery_target_timeline", ctl_target_timeline(recovery)),
															  ctl_conf_entry("recovery_target_action", "promote"))), 0600);
}
