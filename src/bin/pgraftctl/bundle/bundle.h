/*-------------------------------------------------------------------------
 *
 * bundle.h
 *	  The cluster file, and the bundle that carries it to a machine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_BUNDLE_H
#define PGRAFTCTL_BUNDLE_H

#include "pgraft/raft.h"

#include "cli/command.h"
#include "conf/conf.h"

extern const CtlCommand ctl_cmd_bundle;
extern const CtlCommand ctl_cmd_machines;

/* ---- spec_values.c ---- */

typedef enum CtlSpecType
{
	CTL_SPEC_TEXT,
	CTL_SPEC_NAME,				/* safe in paths, units and shell commands */
	CTL_SPEC_IDENTIFIER,
	CTL_SPEC_ROLE,
	CTL_SPEC_BOOLEAN,
	CTL_SPEC_NUMBER,
	CTL_SPEC_BYTE,
	CTL_SPEC_SECONDS,
	CTL_SPEC_PATH,
	CTL_SPEC_HOST,
	CTL_SPEC_HOSTS,
	CTL_SPEC_NETWORKS,
	CTL_SPEC_VIRTUAL_IP,
	CTL_SPEC_ENDPOINT,
	CTL_SPEC_SCHEDULE,
	CTL_SPEC_SCHEDULE_OR_NONE,
	CTL_SPEC_POOL_MODE,
	CTL_SPEC_RULE,
	CTL_SPEC_MAP,
	CTL_SPEC_NONE
} CtlSpecType;

/* Returns whether a key of this type can have several lines. */
#define ctl_spec_repeats(type) ((type) == CTL_SPEC_RULE || (type) == CTL_SPEC_MAP)

/* Returns a value in its standard form, or NULL if it is invalid. */
extern const char *ctl_read_spec_value(CtlSpecType type, const char *text);

/* Returns a hint that describes the valid values. */
extern const char *ctl_describe_spec_type(CtlSpecType type);

/* Parses an IP address into 16 bytes, and returns its length in bits.  Returns 0 for any other text. */
extern int	ctl_parse_address(const char *text, unsigned char *bytes);

/* ---- spec_keys.c ---- */

#define CTL_MAX_APPLICATIONS 200

typedef struct CtlMachine
{
	const char *name;
	const char *address;
	const char *site;			/* or NULL */
	bool		is_witness;
	bool		is_learner;
	int			id;				/* from the manifest */
} CtlMachine;

/* A login role, and the database to which it is admitted. */
typedef struct CtlApplication
{
	int			line;			/* of its first key */
	const char *name;			/* NULL for the keys "application.*" */
	const char *role;
	const char *database;
	const char *networks;		/* a list, or NULL */
	const char *password_file;	/* in the secrets directory */
	bool		is_read_only;
} CtlApplication;

typedef struct CtlMistake
{
	int			line;			/* 0 = the file as a whole */
	const char *message;
	const char *hint;			/* or NULL */
} CtlMistake;

/* A kind of key.  A "*" stands for its subject: the name of a member, a site or an application. */
typedef struct CtlSpecKey
{
	const char *name;			/* or a prefix that ends with a dot */
	CtlSpecType type;
	const char *by_default;
	const char *needs;			/* another key */
} CtlSpecKey;

typedef struct CtlSpecEntry
{
	int			line;
	const CtlSpecKey *kind;
	const char *subject;		/* in lower case, or NULL */
	const char *key;			/* in its standard spelling */
	const char *value;
} CtlSpecEntry;

/* A parsed cluster file. */
typedef struct CtlSpec
{
	CtlSpecEntry *entries;
	int			n_entries;
	int			n_keys;			/* entries that are not rules */
	CtlMachine	machines[RAFT_MAX_MEMBERS]; /* sorted by name */
	int			n_machines;
	const char *first_site;		/* where a new cluster begins, or NULL */
	CtlApplication applications[CTL_MAX_APPLICATIONS];
	int			n_applications;
	CtlMistake *mistakes;		/* sorted by line */
	int			n_mistakes;
} CtlSpec;

#define foreach_application(one, spec) \
	for (const CtlApplication *one = (spec)->applications; \
		 one < (spec)->applications + (spec)->n_applications; one++)

/* Returns the kind of a key as it was typed, or NULL.  Fills in the entry's kind, subject and key. */
extern const CtlSpecKey *ctl_find_spec_key(const char *typed, CtlSpecEntry *entry);

/* Returns a hint for an unknown key. */
extern const char *ctl_suggest_spec_key(const char *name);

/* Returns a key or a prefix with the subject in place of its "*", if it has one. */
extern const char *ctl_key_of(const char *pattern, const char *subject);

/* Returns the name of the setting that a line gives to all members or to one, or NULL for any other line. */
extern const char *ctl_setting_of(const CtlSpecEntry *entry);

/* Returns the first line with this key, or NULL. */
extern const CtlSpecEntry *ctl_spec_entry(const CtlSpec *spec, const char *key);

/*
 * Returns the value of a key, or else its default, or else NULL.  A Boolean is "on" or "off".  Exits if no
 * cluster file can have that key.
 */
extern const char *ctl_spec_get(const CtlSpec *spec, const char *key);

/* Like ctl_spec_get(), but prefers the value for this machine, and then that for its site. */
extern const char *ctl_spec_get_for(const CtlSpec *spec, const CtlMachine *machine, const char *key);

/* Returns whether a Boolean key is on. */
extern bool ctl_spec_is_on(const CtlSpec *spec, const char *key);

/* Returns whether the cluster has a backup repository. */
extern bool ctl_spec_has_backups(const CtlSpec *spec);

/* Returns the keys that begin with a prefix such as "settings.", without that prefix. */
extern CtlSettings ctl_spec_section(const CtlSpec *spec, const char *prefix);

/* Records a mistake. */
extern void ctl_add_mistake(CtlSpec *spec, int line, const char *message, const char *hint);

/* ---- spec_members.c ---- */

/* Fills in the machines from the entries, and records the mistakes. */
extern void ctl_read_machines(CtlSpec *spec);

/* Returns the VRRP router id of the machine's virtual IP, or NULL.  By default it is that IP's last byte. */
extern const char *ctl_router_id(const CtlSpec *spec, const CtlMachine *machine);

/* Returns whether only the primary's site votes. */
extern bool ctl_has_standby_sites(const CtlSpec *spec);

/* Returns the machine with this name, or NULL. */
extern const CtlMachine *ctl_find_machine(const CtlSpec *spec, const char *name);

/* ---- spec_applications.c ---- */

/* Fills in the applications from the entries, and records the mistakes. */
extern void ctl_read_applications(CtlSpec *spec);

/* Returns whether the application has this database, and is not read-only. */
extern bool ctl_writes_to(const CtlApplication *application, const char *database);

/* ---- spec.c ---- */

/* Parses a cluster file, and collects all of its mistakes.  Prints nothing. */
extern CtlSpec *ctl_parse_spec(const char *text);

/* ---- spec_checks.c ---- */

/* Returns whether the backups of a cluster file take the place of this setting. */
extern bool ctl_is_archiving_setting(const char *name);

/*
 * Lets PostgreSQL check the settings, and then prints all mistakes and warnings.  Returns true if there
 * is no mistake.  A thorough check includes ctl_try_spec().
 */
extern bool ctl_check_spec(CtlSpec *spec, const char *file_name, bool is_thorough);

/* ---- spec_trial.c ---- */

/* Records the settings and rules that a temporary database refuses.  Warns if it cannot create one. */
extern void ctl_try_spec(CtlSpec *spec);

/* ---- bundle_format.c ---- */

/* The files of a bundle.  A witness has only those before CTL_PART_PROXY_PASSWORD. */
typedef enum CtlPart
{
	CTL_PART_MANIFEST,
	CTL_PART_SPEC,
	CTL_PART_CA,
	CTL_PART_CERTIFICATE,
	CTL_PART_KEY,
	CTL_PART_PASSWORD,
	CTL_PART_PROXY_PASSWORD,
	CTL_PART_PROXY_CA,
	CTL_PART_PROXY_CERTIFICATE,
	CTL_PART_PROXY_KEY,
	CTL_PART_APPLICATION_PASSWORD,
	CTL_PART_BACKUP_SECRETS,
	CTL_PART_SERVER_CA,			/* optional, also for a witness */
	CTL_PART_NAMED_PASSWORDS,	/* a line "NAME:PASSWORD" for each application */
	CTL_PART_BACKUP_CA,
	CTL_PART_BACKUP_CERTIFICATE,
	CTL_PART_BACKUP_KEY,
	CTL_N_PARTS
} CtlPart;

typedef struct CtlBundle
{
	const char *parts[CTL_N_PARTS]; /* NULL = absent */
	CtlSpec    *spec;
	const CtlMachine *self;
} CtlBundle;

/* Returns the name in a member's certificate for pgBackRest's server. */
extern const char *ctl_backup_server_name(const CtlMachine *machine);

/* Returns whether this machine's bundle has that part. */
extern bool ctl_needs_part(const CtlBundle *bundle, CtlPart part);

/* Returns an application's password, or NULL if the bundle lacks it, as a witness's does. */
extern const char *ctl_application_password(const CtlBundle *bundle, const CtlApplication *application);

/* Returns the bundle as a tar file.  The manifest gets the member's name and a checksum. */
extern PQExpBuffer ctl_pack_bundle(const CtlBundle *bundle);

/* Reads a tar file in memory.  Returns what is wrong with it, or NULL.  The spec may still have mistakes. */
extern const char *ctl_unpack_bundle(const char *data, size_t length, CtlBundle *bundle);

/* ---- manifest.c ---- */

/* How a manifest relates to one that was applied before. */
typedef enum CtlAge
{
	CTL_NEWER,
	CTL_CURRENT,
	CTL_OLDER,
	CTL_DIVERGED,				/* from another copy of the directory */
	CTL_UNRELATED				/* from another secrets directory */
} CtlAge;

/* Whose record keeps a bundle from being applied. */
typedef enum CtlObjection
{
	CTL_NO_OBJECTION,
	CTL_CLUSTER_OBJECTS,
	CTL_MACHINE_OBJECTS
} CtlObjection;

/* Returns the SHA-256 digest of a text, in hexadecimal. */
extern char *ctl_digest(const char *text);

/* Returns a comma-separated list with the item at its end, unless it has that already. */
extern const char *ctl_with_item(const char *list, const char *item);

/* Returns a field of a manifest, or "". */
extern const char *ctl_manifest_field(const char *manifest, const char *name);

/*
 * Gives each machine its recorded id, or else one that was never used.  Adds a mistake to the spec for each
 * change that a cluster cannot follow.  The manifest may be "".
 */
extern void ctl_assign_ids(CtlSpec *spec, const char *manifest);

/* Returns the manifest that follows `old`, which may be "".  Its number rises if anything has changed. */
extern char *ctl_next_manifest(const char *old, const CtlSpec *spec, const char *secrets);

/* Returns when restore tests run, or NULL for never.  A cluster from before 1.7 has no default. */
extern const char *ctl_test_schedule(const CtlSpec *spec, const char *manifest);

/*
 * Returns whether the file names no pool mode for proxies that may be in transaction mode, the default up to
 * release 1.6.  `proxy_unit` is the machine's present drop-in, or "".
 */
extern bool ctl_must_choose_pool_mode(const CtlSpec *spec, const char *manifest, const char *proxy_unit);

#define CTL_NO_POOL_MODE \
	"the cluster file names no pool mode, and the default has changed from transaction to session mode"
#define CTL_POOL_MODE_HINT \
	"Add \"proxy.pool_mode = session\" if \"max_connections\" has room for all clients, or " \
	"\"proxy.pool_mode = transaction\" to keep that mode.  Then create the bundles again."

/* Compares a manifest with the applied one, which may be "". */
extern CtlAge ctl_compare_manifests(const char *manifest, const char *applied);

/* Decides whether a bundle may follow the applied manifests.  Each is "" if it is absent or unknown. */
extern CtlObjection ctl_find_objection(const CtlBundle *bundle, const char *of_machine,
									   const char *of_cluster);

/* Returns why a manifest cannot follow the applied one.  `owner` has that, for example "the cluster". */
extern const char *ctl_describe_age(const char *manifest, const char *applied, const char *owner);

/* Returns whether the manifest's cluster file has this machine, with the same address. */
extern bool ctl_manifest_lists(const char *manifest, const CtlMachine *machine);

#endif							/* PGRAFTCTL_BUNDLE_H */
