/*-------------------------------------------------------------------------
 *
 * adoption.h
 *	  The command "describe", and the steps of "apply --adopt" and "apply --undo".  README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_ADOPTION_H
#define PGRAFTCTL_ADOPTION_H

#include "machine/machine.h"

#define CTL_DEBIAN_UNIT "postgresql@" PG_MAJORVERSION "-main.service"

extern const CtlCommand ctl_cmd_describe;

/* ---- survey.c ---- */

/* What a cluster file must have, so that a running server keeps its behaviour on all members. */
typedef struct CtlSurvey
{
	CtlSettings keys;			/* all but "hba", "ident" and those below */
	CtlSettings least;			/* of those keys that may have a higher value */
	CtlList		rules;
	CtlList		maps;
	CtlSettings backup_options; /* of pgBackRest, with the secret ones */
	const char *stanza;			/* NULL = it does not archive with pgBackRest */
	bool		has_other_archive;
	int			n_obstacles;	/* that no cluster file can describe */
} CtlSurvey;

/* Inspects the server as its superuser, and prints warnings and obstacles.  Exits if a query fails. */
extern CtlSurvey ctl_survey_server(PGconn *connection);

/* The value of each setting in the server's files, and its file and line.  Old names are replaced. */
#define CTL_FILE_SETTINGS \
	"(SELECT DISTINCT ON (1) CASE lower(name) WHEN 'sort_mem' THEN 'work_mem' WHEN 'vacuum_mem' THEN 'maintenance_work_mem'" \
	" WHEN 'ssl_ecdh_curve' THEN coalesce((SELECT name FROM pg_settings WHERE name = 'ssl_groups'), 'ssl_ecdh_curve')" \
	" ELSE lower(name) END AS name, setting, sourcefile, sourceline FROM pg_file_settings WHERE name IS NOT NULL ORDER BY 1, seqno DESC)"

/* Connects to the database "postgres" of a server that need not be a member.  Returns NULL after an error message. */
extern PGconn *ctl_connect_to_postgres(const char *data_directory);

/* ---- used_paths.c ---- */

/* Returns whether the value of a setting is a shell command. */
extern bool ctl_is_command_setting(const char *name);

/* Returns the files and directories of this machine that a setting uses.  `search_path` is like PATH. */
extern CtlList ctl_paths_of_setting(const char *name, const char *value, const char *search_path);

/* Returns the absolute path with which a command begins, or NULL. */
extern const char *ctl_program_of_command(const char *command);

/* ---- survey_backups.c ---- */

/* Returns the stanza of an archive_command that does the same as that of "apply", or else NULL. */
extern const char *ctl_stanza_of_command(const char *command);

/* Fills in the survey's fields about backups, for a server with this archive_command. */
extern void ctl_survey_backups(CtlSurvey *survey, const char *command);

/* Returns whether a key of the survey describes the server's own archiving, which backups replace. */
extern bool ctl_is_archiving_key(const char *key);

/* Returns whether an option of pgBackRest belongs into the secrets directory. */
extern bool ctl_is_secret_option(const char *name);

/* Warns of the jobs of cron and systemd that run pgBackRest.  Only root can read all of them. */
extern void ctl_warn_of_backup_jobs(void);

/* ---- requirements.c ---- */

/* Checks that a new machine has what the keys "requires.*" and the settings name.  Reports all findings. */
extern bool ctl_check_requirements(const CtlApply *apply);

/* Creates, as root, those of a new machine's "requires.directories" that are missing. */
extern bool ctl_apply_directories(const CtlApply *apply);

/* ---- adoption_checks.c ---- */

/* Checks, as postgres, that the bundle describes the running server, and that nothing of it would be lost. */
extern bool ctl_check_adoption(const CtlApply *apply);

/* ---- adoption_settings.c ---- */

/* Returns the entries that the server's files have in effect.  Exits if the query fails. */
extern char *ctl_file_settings(PGconn *connection);

/* Returns the entries to start the adopted server with, so that the shared settings need no restart. */
extern char *ctl_adopted_limits(const CtlSpec *spec);

/* Edits the server's files, as postgres, so that its next start obeys the files of "apply". */
extern bool ctl_give_precedence(const CtlApply *apply);

/* ---- adoption_steps.c ---- */

/* Returns the words of "pgraftctl adopt" for this machine, with these certificates and one more option. */
extern char **ctl_adopt_command(const CtlApply *apply, const char *certificates, const char *option);

/* Waits for the adoption's restart, which outlives its command.  Returns false after an error message. */
extern bool ctl_await_adoption_restart(const CtlApply *apply);

typedef enum CtlAdoptionResult
{
	CTL_ADOPTION_WORKS,
	CTL_ADOPTION_FAILED,		/* and the server keeps running, or restarting */
	CTL_ADOPTION_BROKEN			/* the server has not come back */
} CtlAdoptionResult;

/* Makes the server the first member, with one restart that also moves it to the member's service. */
extern CtlAdoptionResult ctl_adopt_database(const CtlApply *apply);

/* Records the end of the adoption, and lists the clients that connect directly.  Runs as postgres. */
extern bool ctl_finish_adoption(const CtlApply *apply);

/* ---- undo_losses.c ---- */

/* Lists, as postgres, what an undo takes away besides files and services. */
extern bool ctl_list_undo_losses(const CtlApply *apply);

/* ---- adoption_undo.c ---- */

/* Lists what an undo of the adopted server takes away, and asks, unless that undo has begun. */
extern bool ctl_confirm_undo(const CtlApply *apply);

/* Makes the adopted server an ordinary one again, or removes another member.  Obeys --check. */
extern bool ctl_undo_adoption(const CtlApply *apply);

#endif							/* PGRAFTCTL_ADOPTION_H */
