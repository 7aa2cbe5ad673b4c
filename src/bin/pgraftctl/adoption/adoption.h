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
	CtlSettings keys;			/* all but "hba" and those below */
	CtlList		rules;
	CtlSettings backup_options; /* of pgBackRest, with the secret ones */
	const char *stanza;			/* NULL = it does not archive with pgBackRest */
	bool		has_other_archive;
	int			n_obstacles;	/* that no cluster file can describe */
} CtlSurvey;

/* Inspects the server as its superuser, and prints warnings and obstacles.  Exits if a query fails. */
extern CtlSurvey ctl_survey_server(PGconn *connection);

/* ---- survey_backups.c ---- */

/* Returns the stanza of an archive_command that does the same as that of "apply", or else NULL. */
extern const char *ctl_stanza_of_command(const char *command);

/* Fills in the survey's fields about backups, for a server with this archive_command. */
extern void ctl_survey_backups(CtlSurvey *survey, const char *command);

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

/* ---- adoption_steps.c ---- */

/* Connects to the database "postgres" of a server that need not be a member.  Returns NULL after an error message. */
extern PGconn *ctl_connect_to_postgres(const char *data_directory);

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

/* ---- adoption_undo.c ---- */

/* Makes the adopted server an ordinary one again, or removes another member of its cluster. */
extern bool ctl_undo_adoption(const CtlApply *apply);

#endif							/* PGRAFTCTL_ADOPTION_H */
