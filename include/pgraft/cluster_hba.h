/*-------------------------------------------------------------------------
 *
 * cluster_hba.h
 *	  The rules of pg_hba.conf that all members share: "pgraftctl hba".
 *
 * Like the shared settings, they are one value of the key-value store.  "pgraft ha" of each member
 * writes them into its pg_hba.conf (hba_text.h), but only if PostgreSQL can load the result.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CLUSTER_HBA_H
#define PGRAFT_CLUSTER_HBA_H

#include "nodes/pg_list.h"

#include "pgraft/cluster_settings.h"

#define PGRAFT_HBA_KEY PGRAFT_OWN_KEYS "hba"

/* This server's pg_hba.conf with other shared rules. */
typedef struct PgraftHbaPlan
{
	char	   *present;		/* the file as it is */
	char	   *wanted;
	int			first_line;		/* of the shared rules in `wanted` */
	int			n_lines;
	List	   *rules;			/* of `wanted`, as HbaLine */
	char	   *error;			/* why `wanted` cannot be used; NULL = it can */
	char	   *useless;		/* names a shared rule that can never match */
} PgraftHbaPlan;

/* ---- src/shared/cluster_hba.c ---- */
/* Returns this server's pg_hba.conf, or NULL with errno set. */
extern char *pgraft_read_hba(void);

/* Puts clean rules into the text of the file, and has PostgreSQL parse it.  Changes no file. */
extern PgraftHbaPlan *pgraft_plan_hba(const char *rules, bool is_witness);

/* Returns the valid rules of a text as HbaLine. */
extern List *pgraft_parse_hba(const char *text);

/* Returns whether this line of a file has one of the shared rules. */
extern bool pgraft_hba_is_shared(const PgraftHbaPlan *plan, const char *file, int line);

/* Returns "line 3 of the shared rules", or the same for a line of the member's own. */
extern char *pgraft_name_hba_line(const PgraftHbaPlan *plan, const char *file, int line);

/* ---- src/shared/hba_logins.c ---- */
/* Raises an error if the plan would lock out this session's login, or a member. */
extern void pgraft_check_hba_logins(const PgraftHbaPlan *plan);

/* These return whether a rule matches a role, and a database of that role.  NULL is physical replication. */
struct HbaLine;

/* Returns whether the rule applies to the role, directly or through a group. */
extern bool pgraft_hba_matches_role(const struct HbaLine *rule, const char *role);

/*
 * Returns whether the rule applies to this role's login to the database.  A NULL database means
 * physical replication.
 */
extern bool pgraft_hba_matches_database(const struct HbaLine *rule, const char *database, const char *role);

/* ---- src/shared/hba_shadow.c ---- */
/* Warns of each shared rule that can never match, because earlier rules match all of its logins. */
extern void pgraft_warn_of_shadowed_rules(const PgraftHbaPlan *plan);

#endif							/* PGRAFT_CLUSTER_HBA_H */
