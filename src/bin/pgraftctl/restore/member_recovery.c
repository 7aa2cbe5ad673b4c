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

/* The file with the state of replication origins has 8 bytes, and 16 for each. */
#define ORIGINS_FILE "\npg_data/pg_logical/replorigin_checkpoint="
#define ORIGIN_BYTES 16

static bool check_origins(const char *directory, const CtlRecovery *recovery);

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
	if (ctl_is_cold(recovery->backup))
	{
		pg_log_error("backup %s is of a stopped server, so it is unknown whether it leads to the target", recovery->backup->label);
		pg_log_error_hint("Choose another backup.  To read this one, use \"%s scratch open\".", ctl_program());
		return false;
	}
	if (command != NULL && command[0] != '\0' &&
		(!has_data || ctl_archive_may_have(directory, recovery->backup->first_segment)))
		return check_origins(directory, recovery);
	pg_log_error("this member's \"restore_command\" does not supply %s, the first WAL of the backup", recovery->backup->first_segment);
	pg_log_error_hint("Run: %s config set restore_command='pgbackrest --stanza=%s archive-get %%f \"%%p\"'", ctl_program(),
					  ctl_stanza_name(NULL));
	return false;
}

/*
 * Checks the only limit that the server cannot raise by itself.  An origin gets the lowest free id, so the
 * highest one in the WAL tells how many there were.
 */
static bool
check_origins(const char *directory, const CtlRecovery *recovery)
{
	const CtlBackup *backup = recovery->backup;
	const char *limit = ctl_read_setting(directory, CTL_ORIGINS_SETTING);
	const char *manifest = ctl_query_repository(backup->repository,
												CTL_WORDS("repo-get", psprintf("backup/%s/%s/backup.manifest", ctl_stanza_name(NULL), backup->label)));
	const char *entry = manifest != NULL ? strstr(manifest, ORIGINS_FILE) : NULL;
	const char *size = entry != NULL ? strstr(entry, "\"size\":") : NULL;
	int			needed = Max(recovery->stop.last_origin, size != NULL ? ctl_number_of(size + strlen("\"size\":")) / ORIGIN_BYTES : 0);

	/* with 0, the server ignores origins */
	if (manifest == NULL || limit == NULL || ctl_number_of(limit) == 0 || ctl_number_of(limit) >= needed)
		return manifest != NULL;
	pg_log_error("the restored data needs %d replication origins, but \"%s\" is %s", needed, CTL_ORIGINS_SETTING, limit);
	pg_log_error_hint("Run this, restart the other members, and retry the command: %s config set %s=%d", ctl_program(), CTL_ORIGINS_SETTING, needed);
	return false;
}

/* The server sees to its other limits and delays itself (src/hooks/recovery_shmem.c, replay.c). */
bool
ctl_write_recovery_settings(const char *directory, const CtlRecovery *recovery)
{
	static const char *const targets[] = {"recovery_target*", NULL};
	const char *path = ctl_paths(directory)->auto_conf;
	const char *entries = "";
	CtlSettings settings = {0};
	const char *others;

	if (!ctl_read_if_present(path, &others) ||
		!ctl_write_file(path, others = ctl_conf_remove(ctl_without_restriction(others), targets), 0600) ||
		!ctl_comment_out_settings(directory, targets[0]))
		return false;
	ctl_put_target(&settings, recovery);
	if (recovery->repositories != NULL)
		ctl_put_setting(&settings, "restore_command",
						ctl_restrict_command(ctl_read_setting(directory, "restore_command"), recovery->repositories));
	for (int i = 0; i < settings.n; i++)
		if (settings.values[i][0] != '\0')
			entries = psprintf("%s%s", entries, ctl_conf_entry(settings.names[i], settings.values[i]));
	return ctl_write_file(path, ctl_conf_append(others, entries), 0600);
}
