/*-------------------------------------------------------------------------
 *
 * proxies.h
 *	  The proxies ("pgraftctl proxy") that watch this server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PROXIES_H
#define PGRAFT_PROXIES_H

#include "datatype/timestamp.h"

#include "pgraft/ha.h"

/* A proxy calls twice a second.  After this time no switchover waits for it. */
#define PGRAFT_PROXY_SILENT_MS 5000

typedef struct PgraftProxy
{
	int			pid;			/* of its session */
	char		name[NAMEDATALEN];
	TimestampTz since;
	raft_time	silent_for;		/* since its last call */
	bool		released;		/* it runs no transaction here, and begins
								 * none */
} PgraftProxy;

typedef enum PgraftProxyCounter
{
	PGRAFT_TERMINATIONS,		/* of a role's pooled sessions */
	PGRAFT_MEMBERSHIP_CHANGES,	/* of a role, as a direct member */
	PGRAFT_SETTING_CHANGES,		/* of a role or database; InvalidOid = of all
								 * roles */
	PGRAFT_N_PROXY_COUNTERS
} PgraftProxyCounter;

/* ---- src/shared/proxies.c ---- */
extern Size pgraft_proxies_shmem_size(void);
extern void pgraft_proxies_create_shmem(void);

/* Notes a call of the proxy that has this session.  The entry ends with the session. */
extern void pgraft_record_proxy(const char *name, bool released);

/* Copies the next proxy.  *position is 0 at first.  Returns false after the last one. */
extern bool pgraft_next_proxy(int *position, PgraftProxy *proxy);

/* Whether this server is about to stop, and wants proxies to release it.  "pgraft ha" sets that. */
extern bool pgraft_is_leaving(void);
extern void pgraft_set_leaving(bool leaving);

/* Counts since the server's start.  Roles and databases may share a counter.  0 outside HA mode. */
extern void pgraft_count_for_proxies(PgraftProxyCounter counter, Oid object);
extern uint32 pgraft_read_proxy_counter(PgraftProxyCounter counter, Oid object);

/* ---- src/hooks/pooled_sessions.c ---- */
extern void pgraft_define_pooled_sessions(void);
extern void pgraft_ha_install_pooled_sessions(void);

/* ---- src/hooks/login_changes.c ---- */
extern void pgraft_ha_install_login_changes(void);

/* ---- src/hooks/lookup_sessions.c ---- */
extern void pgraft_ha_install_lookup_sessions(void);

/* Returns whether the role has the privileges of pgraft_proxy, and is no superuser. */
extern bool pgraft_is_proxy_role(Oid role);

/* ---- src/sql/verifier.c ---- */
extern void pgraft_define_verifier_lookup(void);

/* Returns whether this session has the privileges of pgraft_proxy, and a superuser has trusted that role. */
extern bool pgraft_is_trusted_proxy(void);

#endif							/* PGRAFT_PROXIES_H */
