/*-------------------------------------------------------------------------
 *
 * repository.h
 *	  The cluster's pgBackRest repository, and who owns it.  README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_REPOSITORY_H
#define PGRAFTCTL_REPOSITORY_H

#include "pgraft/repository_policy.h"

#include "cli/options.h"

#define CTL_BACKUP_CONFIGURATION "/etc/pgbackrest/pgbackrest.conf"

/* The key in the store with the manifest of the last bundle */
#define CTL_MANIFEST_KEY "pgraft/apply/manifest"

/* The arguments with which pgBackRest stores a file that is not in pg_wal. */
#define CTL_PUSH_ONE_FILE "archive-push", "--no-archive-async", "--reset-archive-push-queue-max"

extern const CtlCommand ctl_cmd_repository;

/* What a repository contains.  All strings but the first two are "" if there is nothing to say. */
typedef struct CtlStanza
{
	const char *error;			/* NULL = it could be read */
	const char *warning;		/* about pgBackRest's options, or NULL */
	bool		timed_out;
	bool		is_read_only;	/* known only for a directory */
	bool		exists;
	bool		is_incomplete;	/* a further repository lacks it */
	bool		has_backup;
	bool		has_current_backup; /* of its newest database */
	int			version;		/* of that database */
	const char *system_id;		/* of that database */
	const char *system_ids;		/* of all its databases, one on each line */
	const char *archive_end;	/* sorts higher with each archived segment */
	const char *owner;			/* the text of the owner file */
	bool		owner_will_expire;	/* with the WAL from before an upgrade */
} CtlStanza;

#define ctl_stanza_is_available(stanza) ((stanza)->error == NULL && !(stanza)->is_read_only)

/* ---- info.c ---- */

/* Returns what the output of "pgbackrest info --output=json" says. */
extern CtlStanza ctl_parse_stanza(const char *output);

/* ---- pgbackrest.c: `config` is pgBackRest's configuration file, or NULL for its default ---- */

/* Returns an option from the environment or that file, or else the fallback. */
extern const char *ctl_backup_option(const char *config, const char *name, const char *fallback);

/* Returns a text that is equal for two configurations that name the same repository. */
extern char *ctl_repository_location(const char *config);

/* Queries the repository, within a time limit.  Prints no error. */
extern CtlStanza ctl_read_stanza(const char *config);

/* Returns what that yields for a repository that hangs. */
extern CtlStanza ctl_silent_stanza(void);

/* Sets only the fields about the owner, or else stanza->error. */
extern void ctl_read_owner_file(const char *config, CtlStanza *stanza);

/* Replaces the owner file atomically.  Returns false after an error message. */
extern bool ctl_write_owner_file(const char *config, const char *text);

/* Runs a command such as "stanza-create".  Returns false after an error message. */
extern bool ctl_change_stanza(const char *command);

/* ---- owner.c ---- */

/* A cluster that uses a repository, and what its store records about that. */
typedef struct CtlRepositoryUser
{
	const char *name;
	const char *family;			/* see ctl_cluster_family() */
	const char *addresses;		/* of its members, separated by commas */
	const char *system_id;
	int			version;
	PgraftRepositoryUse use;
	const char *location;		/* "" = backups are not set up */
	const char *repository_id;	/* with PGRAFT_USE_OWNER */
	const char *origin;			/* of its bundles; "" = it has none */
	bool		sees_owner;		/* see ctl_owner_answers() */
} CtlRepositoryUser;

/* Returns the part of cluster_uid that "recover" and takeovers keep. */
extern char *ctl_cluster_family(const char *cluster_uid);

/* Returns a field of an owner file or of the store's record, or "". */
extern const char *ctl_repository_field(const char *text, const char *name);

/* Returns the text of an owner file.  `owners` is a list of families, and an empty id gets a random value. */
extern char *ctl_format_owner(const CtlRepositoryUser *user, const char *id, const char *owners,
							  bool is_presumed);

/* Classifies a stanza by its owner file alone. */
extern PgraftStanzaKind ctl_classify_owner(const char *owner, const char *family);

/* Classifies a stanza by all that is known of it. */
extern PgraftStanzaKind ctl_classify_stanza(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* Fails with a message unless the stanza has the cluster's database, or one of an older major version. */
extern bool ctl_check_stanza_fits(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* Returns whether the stanza's newest database is the cluster's. */
extern bool ctl_stanza_is_current(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* Compares the cluster's name, database, addresses and secrets with the owner's. */
extern PgraftSuccession ctl_judge_succession(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* Returns whether a server answers at an address of the owner that the cluster does not have. */
extern bool ctl_owner_answers(const CtlStanza *stanza, const CtlRepositoryUser *user, const char *port);

/* Returns whether the cluster owns a repository, and the stanza has the id of another. */
extern bool ctl_is_other_repository(const CtlStanza *stanza, const CtlRepositoryUser *user);

/* ---- record.c: a failed query exits ---- */

/* Describes the cluster of a connection. */
extern CtlRepositoryUser ctl_read_repository_user(PGconn *connection);

/* Stores its use, location and repository id, unless the store has them. */
extern void ctl_record_repository(PGconn *connection, const CtlRepositoryUser *user);

/* Gives each data member that has never reported a placeholder, which becomes a finding when it expires. */
extern void ctl_expect_repository_reports(PGconn *connection);

/* Makes the member's archiver verify the owner.  Returns false after an error message. */
extern bool ctl_guard_archiver(const char *data_directory, PgraftRepositoryUse use);

/* Ends that.  Returns false after an error message. */
extern bool ctl_unguard_archiver(const char *data_directory);

/* Returns the use that ctl_guard_archiver() has recorded, or else PGRAFT_USE_LEGACY. */
extern PgraftRepositoryUse ctl_guarded_use(const char *consensus_directory);

/* ---- setup.c ---- */

/* What the setup changes in a repository. */
typedef struct CtlStanzaPlan
{
	bool		upgrades;
	bool		creates;
	bool		writes_owner;
	const char *owner;			/* the file afterwards; NULL = it is not ours */
} CtlStanzaPlan;

/* Gives the cluster this location.  is_in_use says that it has archived there before it had a record. */
extern void ctl_locate_repository(CtlRepositoryUser *user, const char *location, bool is_in_use);

/* Plans the setup, or with is_forced the reassignment. */
extern CtlStanzaPlan ctl_plan_stanza(const CtlStanza *stanza, const CtlRepositoryUser *user, bool is_forced);

/* Carries out a plan on the primary's machine.  Returns false after an error message. */
extern bool ctl_set_up_stanza(PGconn *primary, CtlRepositoryUser *user, const CtlStanzaPlan *plan);

/* ---- check.c: a failed query exits ---- */

/* One member's check of the repository. */
typedef struct CtlRepositoryCheck
{
	CtlRepositoryUser user;
	PGresult   *reports;		/* of the other members */
	const char *key;			/* of its own report */
	CtlStanza	stanza;			/* the caller reads it after the beginning */
} CtlRepositoryCheck;

/* Reads what the cluster expects of its repository. */
extern CtlRepositoryCheck ctl_begin_repository_check(PGconn *connection, int member);

/* Compares the stanza with that. */
extern PgraftRepositoryState ctl_judge_repository(const CtlRepositoryCheck *check);

/* Tells the health check and the member's archiver the result.  Does nothing before the first setup. */
extern void ctl_report_repository(PGconn *connection, const CtlRepositoryCheck *check,
								  const char *data_directory);

/* Fails with a message if the repository could not be read, or is read-only. */
extern bool ctl_check_stanza_available(const CtlStanza *stanza);

/* Prints a state other than OK, with its cause and a hint. */
extern void ctl_explain_repository(enum pg_log_level level, PgraftRepositoryState state,
								   const CtlStanza *stanza);

#endif							/* PGRAFTCTL_REPOSITORY_H */
