/*-------------------------------------------------------------------------
 *
 * hba_admission.c
 *	  Finds the proxies that this server's pg_hba.conf would refuse.
 *
 * Sessions stay when their rule is gone, so only the next login would show it.  A doubt counts as admitted:
 * a role that has not been replayed, or a method that needs a certificate.  Members need no such
 * prediction, because they log in to each other (member_logins.h).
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
#include "postmaster/postmaster.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/syscache.h"

#include "pgraft/cluster_hba.h"
#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/proxies.h"
#include "pgraft/shmem.h"

#define FILE_KEY 2
#define PROXY_ROLE "pgraft_proxy"

static bool admits(const HbaLine *rule, const char *role);
static void check_proxies(PgraftDefects *defects, const List *rules);
static void check_proxy(PgraftDefects *defects, const List *rules, const PgBackendStatus *session,
						const char *name);
static bool admits_any_proxy(const List *rules);
static char *rule_for(const PgraftLogin *login);
static char *hint_to_add(const char *rule);

/* After a reload that has failed, nobody knows which rules are in force. */
void
pgraft_find_refused_logins(PgraftDefects *defects, const PgraftHbaPlan *file)
{
	/* the parser's message could quote a secret */
	if (file->error != NULL)
	{
		pgraft_add_defect(defects, pgraft_make_defect(0, FILE_KEY),
						  file->present == NULL ? file->error : "the file is invalid, so the server would not start",
						  "Correct \"pg_hba.conf\" on that member: \"SELECT * FROM pg_hba_file_rules WHERE error IS NOT NULL\" "
						  "there names the line.  Then run \"SELECT pg_reload_conf()\".");
		return;
	}
	check_proxies(defects, file->rules);
}

bool
pgraft_has_proxy_role(void)
{
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(PROXY_ROLE));
	bool		has_login = HeapTupleIsValid(tuple) && ((Form_pg_authid) GETSTRUCT(tuple))->rolcanlogin;

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return has_login;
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
	return !PGRAFT_IS_OWN_ROLE(role) ||
		pgraft_hba_asks_for_password(rule) || rule->auth_method == uaTrust || rule->auth_method == uaCert ||
		rule->usermap != NULL;
}

/* Checks each proxy that watches this server.  Without one, checks that any could log in. */
static void
check_proxies(PgraftDefects *defects, const List *rules)
{
	PgraftProxy proxy;
	int			position = 0;

	if (pgraft_has_proxy_role() && !admits_any_proxy(rules))
		pgraft_add_defect(defects, pgraft_make_defect(0, 0), "no rule admits role \"" PROXY_ROLE "\"",
						  hint_to_add(EnableSSL ? "hostssl all " PROXY_ROLE " samenet scram-sha-256" :
									  "host all " PROXY_ROLE " samenet scram-sha-256"));
	while (pgraft_next_proxy(&position, &proxy))
		for (int i = pgstat_fetch_stat_numbackends(); i > 0; i--)
			if (pgraft_local_beentry(i)->backendStatus.st_procpid == proxy.pid)
				check_proxy(defects, rules, &pgraft_local_beentry(i)->backendStatus, proxy.name);
}

PgraftLogin
pgraft_login_of_session(const PgBackendStatus *session)
{
	PgraftLogin login = {
		.role = GetUserNameFromId(session->st_userid, true), .database = "postgres",
		.address = session->st_clientaddr.addr, .ssl = session->st_ssl,
		.gss = session->st_gss && session->st_gssstatus->gss_enc
	};

	return login;
}

/* Adds a defect if a proxy could not repeat the login of its session. */
static void
check_proxy(PgraftDefects *defects, const List *rules, const PgBackendStatus *session, const char *name)
{
	PgraftLogin login = pgraft_login_of_session(session);
	const HbaLine *rule = login.role != NULL ? pgraft_find_hba_rule(rules, &login) : NULL;

	if (login.role == NULL || admits(rule, login.role))
		return;
	pgraft_add_defect(defects, pgraft_make_defect(0, string_hash(name, NAMEDATALEN)),
					  psprintf("no rule admits proxy \"%s\" as role \"%s\" from %s", name, login.role,
							   pgraft_login_address(&login, NI_NUMERICHOST)),
					  hint_to_add(rule_for(&login)));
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
rule_for(const PgraftLogin *login)
{
	if (login->address.ss_family == AF_UNIX)
		return psprintf("local all \"%s\" scram-sha-256", login->role);
	return psprintf("%s all \"%s\" %s/%d scram-sha-256", EnableSSL ? "hostssl" : "host", login->role,
					pgraft_login_address(login, NI_NUMERICHOST),
					login->address.ss_family == AF_INET ? 32 : 128);
}

char *
pgraft_admit_members_hint(void)
{
	const char *role = pgraft_standby_option("user");
	const char *sslmode = pgraft_standby_option("sslmode");
	bool		needs_tls = strcmp(sslmode, "require") == 0 || strncmp(sslmode, "verify", strlen("verify")) == 0;

	return hint_to_add(psprintf("%s %s scram-sha-256", needs_tls ? "hostssl" : "host",
								PGRAFT_IS_OWN_ROLE(role) ? "replication,all +pgraft_replication all" :
								psprintf("replication \"%s\" samenet", role)));
}

/* Returns the hint that adds a shared rule.  pgraft restores those if a tool replaces the file. */
static char *
hint_to_add(const char *rule)
{
	return psprintf("Run \"pgraftctl hba add --before 1 %s\".", pgraft_shell_word(rule));
}
