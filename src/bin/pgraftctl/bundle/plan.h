/*-------------------------------------------------------------------------
 *
 * plan.h
 *	  What a bundle means for a machine and for its cluster.  These functions do no I/O.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_PLAN_H
#define PGRAFTCTL_PLAN_H

#include "bundle/bundle.h"
#include "datadir/datadir.h"
#include "repository/repository.h"

#define CTL_DEBIAN_CLUSTER PG_MAJORVERSION "/main"
#define CTL_DEBIAN_CONFIGURATION "/etc/postgresql/" CTL_DEBIAN_CLUSTER
#define CTL_MEMBER_UNIT "pgraft@" PG_MAJORVERSION "-main.service"
#define CTL_PROXY_UNIT "pgraft-proxy.service"
#define CTL_PROXY_DROP_IN "/etc/systemd/system/" CTL_PROXY_UNIT ".d/apply.conf"
#define CTL_PROXY_USER "pgraft-proxy"
#define CTL_POSTGRES_PORT 5432
#define CTL_CONSENSUS_PORT 7001

/* All files below this directory belong to "apply".  Elsewhere, only those that begin with the heading do. */
#define CTL_APPLY_DIRECTORY "/etc/pgraft/apply"
#define CTL_APPLY_HEADING "# Written by \"pgraftctl apply\", which overwrites any changes.\n"
#define CTL_APPLIED_MANIFEST CTL_APPLY_DIRECTORY "/manifest"
#define CTL_MEMBER_CERTIFICATES CTL_APPLY_DIRECTORY "/member"
#define CTL_SERVER_CAS CTL_MEMBER_CERTIFICATES "/servers-ca.pem"
#define CTL_PROXY_SECRETS CTL_APPLY_DIRECTORY "/proxy"
#define CTL_ARCHIVING_CONFIGURATION CTL_DEBIAN_CONFIGURATION "/conf.d/pgraft-archiving.conf"
#define CTL_OWN_CONFIGURATION CTL_DEBIAN_CONFIGURATION "/" CTL_OVERRIDES_FILE

/* ---- plan_files.c ---- */

/* A service and its files.  They are set up in this order. */
typedef enum CtlComponent
{
	CTL_CREDENTIALS,			/* which the member needs before it has data */
	CTL_MEMBER,
	CTL_PROXY,
	CTL_KEEPALIVED,
	CTL_BACKUP_SERVER,
	CTL_FULL_BACKUPS,
	CTL_INCREMENTAL_BACKUPS,
	CTL_RESTORE_TESTS,
	CTL_REPOSITORY_CHECKS
} CtlComponent;

/* What a running service needs after a change of the file. */
typedef enum CtlEffect
{
	CTL_NO_EFFECT,
	CTL_NEEDS_RELOAD,
	CTL_NEEDS_RESTART
} CtlEffect;

typedef struct CtlPlannedFile
{
	CtlComponent component;
	const char *path;			/* NULL ends a list */
	const char *text;			/* NULL = it is not wanted */
	const char *group;			/* may read this secret; NULL = it is none */
	CtlEffect	effect;
} CtlPlannedFile;

/* What the plan must know of the machine. */
typedef struct CtlHost
{
	const char *data_directory;
	const char *interface;		/* for the virtual IP */
	const char *(*template_of) (const char *name);	/* a file of deploy/ */
	int			prefix_length;	/* of its network with that IP; 0 = none */
	const char *wal_directory;	/* without links; NULL = there is none yet */
	const char *own_backup_options; /* the operator's files; may be NULL */
	bool		is_joining;		/* its member has yet to catch up */
} CtlHost;

/* Returns all files that "apply" manages. */
extern CtlPlannedFile *ctl_plan_files(const CtlBundle *bundle, const CtlHost *host);

/* Returns whether the machine is to have this component. */
extern bool ctl_has_component(const CtlBundle *bundle, CtlComponent component);

/* Returns the CAs that verify the servers.  Only the members' CA verifies a member. */
extern const char *ctl_server_cas(const CtlBundle *bundle);

/* Returns the addresses of all members but the witnesses, separated by commas. */
extern char *ctl_data_addresses(const CtlSpec *spec);

/* Returns the virtual IP that this machine can hold, without its prefix length, or NULL. */
extern char *ctl_virtual_ip(const CtlSpec *spec, const CtlMachine *machine);

/* Returns whether the file makes this machine a delayed standby. */
extern bool ctl_is_delayed(const CtlSpec *spec, const CtlMachine *machine);

/* Returns the settings that only this machine has, its site among them. */
extern CtlSettings ctl_own_settings(const CtlBundle *bundle);

/* ---- plan_backups.c ---- */

/* Adds lines "option=value" to the options.  Returns the number of a line that is not one, or 0. */
extern int	ctl_read_backup_options(const char *text, CtlSettings *options);

/* Returns the lines for the section [global] of pgBackRest. */
extern char *ctl_plan_backup_options(const CtlBundle *bundle);

/* Returns the same without the defaults that the operator's files set there, which is the text `own`. */
extern char *ctl_plan_remaining_options(const CtlBundle *bundle, const char *own);

/* Returns one of the remaining options that those files set there too, or NULL. */
extern const char *ctl_find_option_conflict(const CtlBundle *bundle, const char *own);

/* ---- plan_restore.c ---- */

/*
 * Adds the variables for those options in a configuration file of pgBackRest that a restore needs.
 * Returns the number of an invalid line, or 0.
 */
extern int	ctl_plan_restore_variables(const char *configuration, CtlSettings *variables);

/* ---- plan_rules.c ---- */

/* Returns the rules for pg_hba.conf.  `unlisted` has the addresses of members that the file lacks. */
extern char *ctl_plan_rules(const CtlSpec *spec, const char *unlisted);

/* Returns whether an application may connect only from its networks. */
extern bool ctl_is_restricted(const CtlApplication *application);

/* ---- plan_cluster.c ---- */

/* Returns a machine's pg_ident.conf with the file's user maps, in place of own lines that repeat them. */
extern const char *ctl_plan_maps(const CtlSpec *spec, const char *text);

/* Returns the superuser's lines for a password file. */
extern char *ctl_plan_passfile(const CtlBundle *bundle);

/*
 * Returns the connection string for clients at this machine's site.  The application may be NULL.  The
 * timeouts and keepalives are options of libpq.
 */
extern char *ctl_plan_connection(const CtlBundle *bundle, const CtlApplication *application,
								 bool with_timeouts);

/* Returns the text with these lines between two marks, in place of earlier ones or else at the top. */
extern char *ctl_with_block(const char *text, const char *lines);

/* Returns the changes that lead to the wanted settings.  It resets only the names in the list `owned`. */
extern CtlSettings ctl_plan_shared_settings(const CtlSettings *wanted, const CtlSettings *present,
											const char *owned);

/* ---- plan_tuning.c ---- */

/* Returns the lines that fit a member with that much memory.  They omit what was changed in `main_file`. */
extern char *ctl_plan_tuning(const CtlSpec *spec, uint64 megabytes, const char *main_file);

/*
 * Returns the sections for pgBackRest that fit that many processors.  They omit what the bundle or `own`
 * sets.
 */
extern char *ctl_plan_backup_tuning(const CtlBundle *bundle, int processors, const char *own);

/* ---- creation.c ---- */

/* What is known of the other machines.  Of several answers, the last in this list counts. */
typedef enum CtlAnswer
{
	CTL_ANSWER_EMPTY,			/* "apply" waits there, and has no data */
	CTL_ANSWER_NONE,			/* also for a refused connection */
	CTL_ANSWER_SERVER,			/* a member runs there */
	CTL_ANSWER_PRIMARY			/* and has admitted us */
} CtlAnswer;

typedef enum CtlRepository
{
	CTL_REPOSITORY_UNKNOWN,
	CTL_REPOSITORY_UNUSED,		/* or there is none */
	CTL_REPOSITORY_PREPARED,	/* it belongs to a cluster, but has no backup */
	CTL_REPOSITORY_HAS_BACKUP
} CtlRepository;

/* What the command line permits if all machines are empty. */
typedef enum CtlIntent
{
	CTL_MAY_JOIN,
	CTL_MAY_CREATE,
	CTL_MAY_REPLACE,			/* the cluster of its own repository */
	CTL_MAY_COPY				/* that of another one */
} CtlIntent;

#define ctl_restores(intent) ((intent) >= CTL_MAY_REPLACE)

typedef enum CtlCreation
{
	CTL_JOIN,
	CTL_CREATE,
	CTL_WAIT_FOR_PRIMARY,
	CTL_WAIT_REPOSITORY_IN_USE,
	CTL_WAIT_FOR_ANSWERS,
	CTL_WAIT_FOR_FOUNDER,
	CTL_REFUSE_REPOSITORY_IN_USE,
	CTL_REFUSE_REPOSITORY_UNKNOWN,
	CTL_REFUSE_WITHOUT_BACKUP,
	CTL_REFUSE_WITHOUT_OPTION
} CtlCreation;

/* Returns the only machine that may create the cluster: the most suitable one with the lowest id. */
extern const CtlMachine *ctl_founder(const CtlSpec *spec);

/* Decides what a machine without data does. */
extern CtlCreation ctl_decide_creation(CtlAnswer others, CtlRepository repository, bool is_founder,
									   CtlIntent intent);

#endif							/* PGRAFTCTL_PLAN_H */
