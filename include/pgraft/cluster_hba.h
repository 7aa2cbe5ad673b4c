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

#include <sys/socket.h>

#include "nodes/pg_list.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/fitness_probe.h"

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

/* ---- src/hba/cluster_hba.c ---- */
/* Returns this server's pg_hba.conf, or NULL with errno set. */
extern char *pgraft_read_hba(void);

/* Puts clean rules, unless NULL, into the text of the file, and has PostgreSQL parse it.  Changes no file. */
extern PgraftHbaPlan *pgraft_plan_hba(const char *rules, bool is_witness);

/* Returns the valid rules of a text as HbaLine. */
extern List *pgraft_parse_hba(const char *text);

/* Returns whether this line of a file has one of the shared rules. */
extern bool pgraft_hba_is_shared(const PgraftHbaPlan *plan, const char *file, int line);

/* Returns "line 3 of the shared rules", or the same for a line of the member's own. */
extern char *pgraft_name_hba_line(const PgraftHbaPlan *plan, const char *file, int line);

/* ---- src/hba/hba_logins.c ---- */

typedef struct PgraftLogin
{
	const char *role;
	const char *database;		/* NULL = physical replication */
	struct sockaddr_storage address;
	bool		ssl;
	bool		gss;
	uint32		member;			/* 0 = this session, or a proxy */
	const char *host_name;		/* NULL = ask the name service if needed */
} PgraftLogin;

/* Raises an error if the plan would lock out this session's login, or a member. */
extern void pgraft_check_hba_logins(const PgraftHbaPlan *plan);

struct AuthToken;
struct HbaLine;

/* Returns the first rule that matches the login, or NULL. */
extern const struct HbaLine *pgraft_find_hba_rule(const List *rules, const PgraftLogin *login);

/* Returns whether the rule matches the login. */
extern bool pgraft_hba_matches_login(const struct HbaLine *rule, const PgraftLogin *login);

/* Returns whether the rule's method checks the password that the role has in PostgreSQL. */
extern bool pgraft_hba_asks_for_password(const struct HbaLine *rule);

/* Returns the login's address as getnameinfo() does with these flags, or "" if it has no such form. */
extern char *pgraft_login_address(const PgraftLogin *login, int flags);

/* Returns an option of primary_conninfo, or "".  The user has libpq's default. */
extern const char *pgraft_standby_option(const char *keyword);

/* Returns whether the address of a rule for TCP matches the login.  This can wait for the name service. */
extern bool pgraft_hba_matches_address(const struct HbaLine *rule, const PgraftLogin *login);

/* Returns whether a token is this word, without quotes. */
extern bool pgraft_hba_is_keyword(const struct AuthToken *token, const char *keyword);

/* Returns whether a token is a regular expression. */
extern bool pgraft_hba_is_pattern(const struct AuthToken *token);

/* Returns whether a token among a rule's roles is a name, and not "all", a group or a pattern. */
extern bool pgraft_hba_names_one_role(const struct AuthToken *token);

/* Returns whether the rule applies to the role, directly or through a group. */
extern bool pgraft_hba_matches_role(const struct HbaLine *rule, const char *role);

/*
 * Returns whether the rule applies to this role's login to the database.  A NULL database means
 * physical replication.
 */
extern bool pgraft_hba_matches_database(const struct HbaLine *rule, const char *database, const char *role);

/* ---- src/hba/hba_admission.c ---- */

/* Adds a defect for an invalid file, and each proxy that this server refuses.  Needs a transaction. */
extern void pgraft_find_refused_logins(PgraftDefects *defects, const PgraftHbaPlan *file);

struct PgBackendStatus;

/* Returns a session's login, as if to the database "postgres".  The role is NULL if it was dropped. */
extern PgraftLogin pgraft_login_of_session(const struct PgBackendStatus *session);

/* Returns whether the role of the proxies can log in. */
extern bool pgraft_has_proxy_role(void);

/* Returns the hint that admits the members on all servers. */
extern char *pgraft_admit_members_hint(void);

/* ---- src/hba/hba_shadow.c ---- */
/* Warns of each shared rule that can never match, because earlier rules match all of its logins. */
extern void pgraft_warn_of_shadowed_rules(const PgraftHbaPlan *plan);

#endif							/* PGRAFT_CLUSTER_HBA_H */
