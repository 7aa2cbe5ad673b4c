/*-------------------------------------------------------------------------
 *
 * fitness_probe.h
 *	  How a server finds its own defects (fitness.h).
 *
 * "pgraft ha" starts one probe at a time (src/ha/fitness.c).  A probe without a database checks the logins
 * and the archiver, and lists the databases.  Each other probe checks one database (src/ha/fitness_probe.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_FITNESS_PROBE_H
#define PGRAFT_FITNESS_PROBE_H

#include "pgraft/archive_files.h"
#include "pgraft/fitness.h"
#include "pgraft/member_logins.h"
#include "port/atomics.h"
#include "storage/spin.h"

/* The type of the background worker, and its application_name. */
#define PGRAFT_FITNESS_PROBE "pgraft fitness probe"

/* Bytes that each side of a tested login sends: more than a jumbo frame, less than PostgreSQL's limit. */
#define PGRAFT_LOGIN_PADDING 9200

/* The SQLSTATE of the server's last message in such a login. */
#define PGRAFT_LOGIN_COMPLETE MAKE_SQLSTATE('0', '0', 'R', 'F', '0')

/* The bit of PgraftFitnessShared.changes for a database, or for the list of them if it is InvalidOid. */
#define PGRAFT_CHANGE_BIT(database) (UINT64CONST(1) << (OidIsValid(database) ? 1 + (database) % 63 : 0))

/* The defects of one kind.  The texts are about the first one. */
typedef struct PgraftDefects
{
	uint64		set;			/* 0 = none */
	char		detail[256];
	char		hint[512];		/* "" = that of the code */
} PgraftDefects;

/* The result of a login to another member. */
typedef struct PgraftLoginResult
{
	uint32		member;			/* 0 = this entry is unused */
	PgraftLoginCause cause;
	bool		has_stalled;
	char		message[200];	/* of libpq or the server; "" = none */
} PgraftLoginResult;

/* The bgw_extra of a probe. */
typedef struct PgraftProbeOrder
{
	uint32		serial;
	Oid			database;
	Oid			listed_until;	/* without a database: list the later ones */
	uint32		logins;			/* and log in to the members at these
								 * positions */
	bool		tests_rewind;	/* also to its database */
	bool		checks_sort_order;	/* and all else that release 1.6 does not */
	bool		has_other_char; /* than the server that built the indexes */
} PgraftProbeOrder;

typedef struct PgraftProbeResult
{
	uint32		serial;			/* of the order */
	PgraftDefects defects[PGRAFT_DEFECT_KINDS];
	uint64		misread;		/* those defects that are about the sort order */
	uint64		profile;		/* without a database: see differences.h */
	uint32		own_role;		/* a hash of it */
	PgraftLoginResult logins[PGRAFT_HA_MAX_MEMBERS];
	uint64		file_profile;	/* the fields that belong to this subject */
	int			n_databases;	/* if the array is full, there may be more */
	Oid			databases[256]; /* ascending */
} PgraftProbeResult;

/* The outcome of loading a text search dictionary (src/ha/dictionaries.c). */
typedef struct PgraftDictionaryLoad
{
	uint64		key;
	uint32		contents;		/* a hash of its files */
	char		error[180];		/* "" = none */
} PgraftDictionaryLoad;

typedef struct PgraftFitnessShared
{
	pg_atomic_uint64 changes;	/* that replay has made to the catalogs */
	slock_t		lock;
	PgraftProbeResult result;	/* an inconclusive probe writes none */
	uint64		n_loads;		/* since the start */
	PgraftDictionaryLoad loads[256];	/* a ring */
} PgraftFitnessShared;

/* Adds a defect.  The texts are kept if it is the first. */
extern void pgraft_add_defect(PgraftDefects *defects, uint64 defect, const char *detail, const char *hint);

/* Copies a text, and replaces what is not ASCII.  The reader's database may have another encoding. */
extern void pgraft_copy_ascii(char *to, const char *from, size_t size);

/* Reads the role with which this member logs in, and returns a hash of it (src/ha/login_probe.c). */
extern uint32 pgraft_read_own_role(void);

/* Then logs in to the members at these positions of the document, and fills one result for each. */
extern void pgraft_try_logins(uint32 positions, bool tests_rewind, PgraftLoginResult *results);

/* Calls a function, and rolls its effects back.  Returns its error, or raises one that proves nothing. */
extern ErrorData *pgraft_attempt(void (*function) (void *), void *argument);

/* Adds a defect for each dictionary of the probe's database that does not load.  Returns its file profile. */
extern uint64 pgraft_check_dictionaries(PgraftDefects *defects);

/* Adds a defect for each missing library of the database's functions in C (src/ha/named_files.c). */
extern void pgraft_check_functions(PgraftDefects *defects, bool only_extensions);

/* Does the same for what the database's slots, subscriptions and settings of roles name. */
extern void pgraft_check_named_files(PgraftDefects *defects);

struct PgraftHbaPlan;

/* Does the same for what the authentication methods of the rules need. */
extern void pgraft_check_rule_files(PgraftDefects *defects, const struct PgraftHbaPlan *hba);

/* Adds the defects that make this server misread indexes of the probe's database (src/ha/sort_order.c). */
extern void pgraft_check_sort_order(PgraftDefects *defects, bool has_other_char);

/* Adds a defect if this server is set up to archive, and that is sure to fail (src/ha/archiver_check.c). */
extern void pgraft_check_archiver(PgraftDefects *defects);

/* Installs the hook by which replay reports changes of the catalogs (src/hooks/catalog_changes.c). */
extern void pgraft_ha_install_catalog_changes(void);

#endif							/* PGRAFT_FITNESS_PROBE_H */
