/*-------------------------------------------------------------------------
 *
 * recovery_settings.h
 *	  The settings that a restore leaves in a member's configuration.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/recovery_settings.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_RECOVERY_SETTINGS_H
#define PGRAFTCTL_RECOVERY_SETTINGS_H

/* Returns a "restore_command" whose pgBackRest asks only these repositories, as in "1 3". */
extern char *ctl_restrict_command(const char *command, const char *repositories);

/*
 * Returns the text of a configuration file without such an entry.  Returns the same pointer if it has none.
 */
extern const char *ctl_without_restriction(const char *text);

/* Returns whether a recovery is requested or unfinished.  recovery.signal goes before its end. */
extern bool ctl_is_restoring(const char *data_directory);

/*
 * Takes back that entry and the recovery target after its recovery has ended, so that later backups lack
 * it.
 */
extern void ctl_forget_target(const char *data_directory);

#endif							/* PGRAFTCTL_RECOVERY_SETTINGS_H */
