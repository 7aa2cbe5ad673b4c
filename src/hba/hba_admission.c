/*-------------------------------------------------------------------------
 *
 * hba_admission.c
 *	  Finds the members and proxies that this server's pg_hba.conf would refuse.
 *
 * Sessions stay when their rule is gone, so only the next login would show it.  A doubt counts as admitted:
 * a host name that does not resolve, a role that has not been replayed, or a method that needs a certificate.
 * Members are assumed to connect from their own address, with the sslmode of this one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hba/hba_admission.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netdb.h>

#include "access/htup_details.h"
#include "catalog/pg_authid.h"
#include "common/hashfn.h"
#include "libpq/hba.h"
#include "miscadmin.h"
#include "parser/scansup.h"
#include "postmaster/postmaster.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/syscache.h"

#include "pgraft/cluster_hba.h"
#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/hba_text.h"
#include "pgraft/proxies.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

/* Refused members are one defect, so that servers with equal files have equal defects. */
#define MEMBERS_KEY 1
#define FILE_KEY 2

#define FIRST_SHARED_AT_TOP 2	/* the line after their comment */

#define PROXY_ROLE "pgraft_proxy"
#define IS_PGRAFT_ROLE(role) (strncmp(role, PGRAFT_HA_LOGIN_PREFIX, strlen(PGRAFT_HA_LOGIN_PREFIX)) == 0)

static void check_member(PgraftDefects *defects, const PgraftHbaPlan *file, const PgraftHaMember *member);
static const HbaLine *find_early_rule(const PgraftHbaPlan *file, const PgraftLogin *login);
static char *find_own_role(uint32 member);
static bool can_log_in(const char *role);
static bool admits_from(const List *rules, PgraftLogin *login, const List *addresses, const char *sslmode);
static bool needs_tls(const char *sslmode);
static bool admits(const HbaLine *rule, const char *role);
static void check_proxies(PgraftDefects *defects, const List *rules);
static void check_proxy(PgraftDefects *defects, const List *rules, const PgBackendStatus *session,
						const char *name);
static bool admits_any_proxy(const List *rules);
static char *rule_for(const PgraftLogin *login, const char *databases);
static char *hint_to_add(const char *rule);

/* After a reload that has failed, nobody knows which rules are in force. */
void
pgraft_find_refused_logins(PgraftDefects *defects, const PgraftHbaPlan *file)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));

	/* the parser's message could quote a secret */
	if (file->error != NULL)
	{
		pgraft_add_defect(defects, pgraft_make_defect(0, FILE_KEY),
						  file->present == NULL ? file->error : "the file is invalid, so the server would not start",
						  "Correct \"pg_hba.conf\" on that member: \"SELECT * FROM pg_hba_file_rules WHERE error IS NOT NULL\" "
						  "there names the line.  Then run \"SELECT pg_reload_conf()\".");
		return;
	}
	pgraft_ha_read_document(document);
	for (int i = 0; i < document->n_members; i++)
		if (document->members[i].id != (uint32) pgraft_node_id)
			check_member(defects, file, &document->members[i]);
	check_proxies(defects, file->rules);
}

/* Adds a defect if the member could not stream from here, or could not be rewound. */
static void
check_member(PgraftDefects *defects, const PgraftHbaPlan *file, const PgraftHaMember *member)
{
	const List *rules = file->rules;
	const char *sslmode = pgraft_standby_option("sslmode");
	const char *own_role = find_own_role(member->id);
	PgraftLogin login = {.role = own_role != NULL ? own_role : pgraft_standby_option("user")};
	List	   *addresses = pgraft_resolve_member_host(member->host);
	const HbaLine *early;
	const char *who;
	bool		is_admitted;

	if (addresses == NIL || !can_log_in(login.role) ||
		(own_role == NULL && IS_PGRAFT_ROLE(login.role)))
		return;

	/* the kernel chooses the source of a connection on the loopback interface */
	if (strncmp(member->host, "127.", strlen("127.")) == 0)
		addresses = list_concat(pgraft_resolve_member_host("127.0.0.1"), addresses);
	is_admitted = admits_from(rules, &login, addresses, sslmode);
	if (is_admitted && own_role != NULL)
	{
		login.database = "postgres";
		is_admitted = admits_from(rules, &login, addresses, sslmode);
	}
	if (is_admitted)
		return;
	login.ssl = EnableSSL && strcmp(sslmode, "disable") != 0;
	early = find_early_rule(file, &login);
	who = psprintf("role \"%s\" from %s to %s", login.role, pgraft_login_address(&login, NI_NUMERICHOST),
				   login.database == NULL ? "stream WAL" : "database \"postgres\"");
	if (needs_tls(sslmode) && !EnableSSL)
		pgraft_add_defect(defects, pgraft_make_defect(0, MEMBERS_KEY), "members need TLS, but \"ssl\" is off",
						  "Turn \"ssl\" on in that member's configuration, and run \"SELECT pg_reload_conf()\" there.");
	else if (early != NULL)
		pgraft_add_defect(defects, pgraft_make_defect(0, MEMBERS_KEY),
						  psprintf("line %d does not admit %s", early->linenumber, who),
						  psprintf("Remove line %d of \"%s\" on that member, or move it to the end.  Then run \"SELECT pg_reload_conf()\" there.",
								   early->linenumber, pgraft_file_of_rule(early)));
	else
		pgraft_add_defect(defects, pgraft_make_defect(own_role != NULL ? member->id : 0, MEMBERS_KEY),
						  psprintf("no rule admits %s", who),
						  own_role != NULL ? pgraft_admit_members_hint() : hint_to_add(rule_for(&login, "replication")));
}

/* Returns the rule that matches the login if it may come before the shared rules, which then cannot help. */
static const HbaLine *
find_early_rule(const PgraftHbaPlan *file, const PgraftLogin *login)
{
	const HbaLine *rule = pgraft_find_hba_rule(file->rules, login);
	int			first_shared = PG_INT32_MAX;

	(void) pgraft_hba_with_shared(file->present, "", false, &first_shared);
	if (rule == NULL || first_shared == FIRST_SHARED_AT_TOP)
		return NULL;
	if (strcmp(pgraft_file_of_rule(rule), HbaFileName) != 0)
		return rule;
	return rule->linenumber < first_shared - 1 ? rule : NULL;
}

/* Returns the role that pgraftctl has created for a member, or NULL. */
static char *
find_own_role(uint32 member)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));

	pgraft_read_members(members);
	for (int i = 0; i < members->n_members; i++)
	{
		char	   *role = psprintf(PGRAFT_HA_LOGIN_PREFIX "%s", members->members[i].member.name);

		truncate_identifier(role, (int) strlen(role), false);
		if (members->members[i].member.id == member && can_log_in(role))
			return role;
	}
	return NULL;
}

/* Returns whether the role exists and has LOGIN. */
static bool
can_log_in(const char *role)
{
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(role));
	bool		has_login = HeapTupleIsValid(tuple) && ((Form_pg_authid) GETSTRUCT(tuple))->rolcanlogin;

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return has_login;
}

/* Returns whether the login is admitted from any of the addresses, with or without TLS as libpq tries it. */
static bool
admits_from(const List *rules, PgraftLogin *login, const List *addresses, const char *sslmode)
{
	ListCell   *cell;

	foreach(cell, addresses)
	{
		memcpy(&login->address, lfirst(cell), sizeof(login->address));
		login->ssl = true;
		if (EnableSSL && strcmp(sslmode, "disable") != 0 && admits(pgraft_find_hba_rule(rules, login), login->role))
			return true;
		login->ssl = false;
		if ((!needs_tls(sslmode) || login->address.ss_family == AF_UNIX) &&
			admits(pgraft_find_hba_rule(rules, login), login->role))
			return true;
	}
	return false;
}

/* Returns whether libpq refuses a connection without TLS in this mode. */
static bool
needs_tls(const char *sslmode)
{
	return strcmp(sslmode, "require") == 0 || strncmp(sslmode, "verify", strlen("verify")) == 0;
}

/*
 * Returns whether the rule, which may be NULL, can admit the role.  pgraft's own roles have only a password
 * that PostgreSQL knows, and perhaps a certificate.
 */
static bool
admits(const HbaLine *rule, const char *role)
{
	if (rule == NULL || rule->auth_method == uaReject)
		return false;
	return !IS_PGRAFT_ROLE(role) ||
		pgraft_hba_asks_for_password(rule) || rule->auth_method == uaTrust || rule->auth_method == uaCert ||
		rule->usermap != NULL;
}

/* Checks each proxy that watches this server.  Without one, checks that any could log in. */
static void
check_proxies(PgraftDefects *defects, const List *rules)
{
	PgraftProxy proxy;
	int			position = 0;

	if (can_log_in(PROXY_ROLE) && !admits_any_proxy(rules))
		pgraft_add_defect(defects, pgraft_make_defect(0, 0), "no rule admits role \"" PROXY_ROLE "\"",
						  hint_to_add(EnableSSL ? "hostssl all " PROXY_ROLE " samenet scram-sha-256" :
									  "host all " PROXY_ROLE " samenet scram-sha-256"));
	while (pgraft_next_proxy(&position, &proxy))
		for (int i = pgstat_fetch_stat_numbackends(); i > 0; i--)
			if (pgraft_local_beentry(i)->backendStatus.st_procpid == proxy.pid)
				check_proxy(defects, rules, &pgraft_local_beentry(i)->backendStatus, proxy.name);
}

/* Adds a defect if a proxy could not repeat the login of its session. */
static void
check_proxy(PgraftDefects *defects, const List *rules, const PgBackendStatus *session, const char *name)
{
	PgraftLogin login = {
		.role = GetUserNameFromId(session->st_userid, true), .database = "postgres",
		.address = session->st_clientaddr.addr, .ssl = session->st_ssl,
		.gss = session->st_gss && session->st_gssstatus->gss_enc
	};
	const HbaLine *rule = login.role != NULL ? pgraft_find_hba_rule(rules, &login) : NULL;

	if (login.role == NULL || admits(rule, login.role))
		return;
	pgraft_add_defect(defects, pgraft_make_defect(0, string_hash(name, NAMEDATALEN)),
					  psprintf("no rule admits proxy \"%s\" as role \"%s\" from %s", name, login.role,
							   pgraft_login_address(&login, NI_NUMERICHOST)),
					  hint_to_add(rule_for(&login, "all")));
}

/* Returns whether a rule admits the proxies' role from some address. */
static bool
admits_any_proxy(const List *rules)
{
	ListCell   *cell;

	foreach(cell, rules)
		if (pgraft_hba_matches_database(lfirst(cell), "postgres", PROXY_ROLE) &&
			pgraft_hba_matches_role(lfirst(cell), PROXY_ROLE) && admits(lfirst(cell), PROXY_ROLE))
		return true;
	return false;
}

/* Returns a rule that admits this login's role from its address. */
static char *
rule_for(const PgraftLogin *login, const char *databases)
{
	if (login->address.ss_family == AF_UNIX)
		return psprintf("local %s \"%s\" scram-sha-256", databases, login->role);
	return psprintf("%s %s \"%s\" %s/%d scram-sha-256", EnableSSL ? "hostssl" : "host", databases, login->role,
					pgraft_login_address(login, NI_NUMERICHOST),
					login->address.ss_family == AF_INET ? 32 : 128);
}

char *
pgraft_admit_members_hint(void)
{
	return hint_to_add(psprintf("%s replication,all +pgraft_replication all scram-sha-256",
								needs_tls(pgraft_standby_option("sslmode")) ? "hostssl" : "host"));
}

/* Returns the hint that adds a shared rule.  pgraft restores those if a tool replaces the file. */
static char *
hint_to_add(const char *rule)
{
	return psprintf("Run \"pgraftctl hba add --before 1 %s\".", pgraft_shell_word(rule));
}
