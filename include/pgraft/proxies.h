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
#include "nodes/pg_list.h"

#include "pgraft/ha.h"

/* A proxy calls twice a second.  After this time no switchover waits for it. */
#define PGRAFT_PROXY_SILENT_MS 5000

/* A bit of hold_requested and hold_done: the commits of direct clients wait, too. */
#define PGRAFT_HOLDS_COMMITS (UINT64CONST(1) << 62)

typedef struct PgraftProxy
{
	int			pid;			/* of its session */
	char		name[NAMEDATALEN];
	TimestampTz since;
	int			timeout;		/* seconds for which its clients wait */
	raft_time	silent_for;		/* since its last call */
	bool		released;		/* it runs no transaction here, and begins
								 * none */
	uint32		list_request;	/* the last one that it has answered, or 0 */
	uint32		list_handle;	/* of the segment with that list of clients */
} PgraftProxy;

/* A connection that is kept free for a new pool of a proxy, between the password lookup and the login. */
typedef struct PgraftPoolReservation
{
	uint64		pool;			/* its database and role */
	raft_time	expires_at;
} PgraftPoolReservation;

#define PGRAFT_POOL_RESERVATIONS 128

/* Which sessions in session mode end instead of beginning a transaction. */
typedef enum PgraftSessionsEnd
{
	PGRAFT_END_NO_SESSIONS = 0,
	PGRAFT_END_OLD_SESSIONS,
	PGRAFT_END_ALL_SESSIONS
} PgraftSessionsEnd;

typedef enum PgraftProxyCounter
{
	PGRAFT_TERMINATIONS,		/* of a role's pooled sessions */
	PGRAFT_MEMBERSHIP_CHANGES,	/* of a role, as a direct member */
	PGRAFT_SETTING_CHANGES,		/* of a role or database; InvalidOid = of all
								 * roles */
	PGRAFT_N_PROXY_COUNTERS
} PgraftProxyCounter;

/* ---- src/shared/proxies.c ---- */

/* Returns the size of the list of proxies in shared memory. */
extern Size pgraft_proxies_shmem_size(void);

/* Creates the list of proxies, or attaches to it. */
extern void pgraft_proxies_create_shmem(void);

/* Records a call of the proxy that has this session.  The entry ends with the session. */
extern void pgraft_record_proxy(const char *name, bool released);

/* Copies the next proxy.  *position is 0 at first.  Returns false after the last one. */
extern bool pgraft_next_proxy(int *position, PgraftProxy *proxy);

/* Asks all proxies for a list of their clients.  Returns the number of the request. */
extern uint32 pgraft_request_client_lists(void);

/* Returns the number of a request that this session has yet to pass on to its proxy, or 0. */
extern uint32 pgraft_take_list_request(void);

/* Records the segment with which this session's proxy answers that request. */
extern void pgraft_publish_client_list(uint32 handle);

/* Returns the array of reservations.  src/proxy/proxy_admission.c has its lock. */
extern PgraftPoolReservation *pgraft_pool_reservations(void);

/* Returns whether this server is about to stop, and wants proxies to release it. */
extern bool pgraft_is_leaving(void);

/* Sets that flag, and wakes waiting sessions if it has changed.  Called by "pgraft ha". */
extern void pgraft_set_leaving(bool leaving);

/* Increments the counter of a role or a database.  Objects may share a counter. */
extern void pgraft_count_for_proxies(PgraftProxyCounter counter, Oid object);

/* Returns the count since the server started, or 0 outside HA mode. */
extern uint32 pgraft_read_proxy_counter(PgraftProxyCounter counter, Oid object);

/* Returns a number that changes with each of these counters. */
extern uint64 pgraft_sum_proxy_counters(void);

/* ---- src/proxy/pooled_sessions.c ---- */

/* Defines the settings by which a proxy marks its pooled sessions. */
extern void pgraft_define_pooled_sessions(void);

/* Installs the hooks for pooled sessions. */
extern void pgraft_ha_install_pooled_sessions(void);

/* ---- src/proxy/startup_settings.c ---- */

/* Keeps PgBouncer from applying a client's settings to this session, which looks up passwords. */
extern void pgraft_hide_startup_settings(void);

/* Makes this pooled session report the settings that PgBouncer keeps for each client. */
extern void pgraft_report_startup_settings(void);

/* Takes the value of PGRAFT_STARTUP_SETTINGS, before either of those two. */
extern void pgraft_expect_startup_settings(const char *names);

/* Returns the names of the settings that PgBouncer tracks without getting their real values. */
extern List *pgraft_further_startup_settings(void);

/* Returns whether the operator has added this custom setting to those. */
extern bool pgraft_is_added_startup_setting(const char *name);

/* Sends a ParameterStatus message. */
extern void pgraft_send_parameter_status(const char *name, const char *value);

/* Sends such a message with this value for each name in the list. */
extern void pgraft_report_values(List *names, const char *value);

/* In a password lookup, makes PgBouncer add PGRAFT_STARTUP_MARKER to the settings of the client. */
extern void pgraft_mark_new_client(void);

/* ---- src/proxy/startup_defaults.c ---- */

/* Makes the values in PgBouncer's SET statements those that RESET returns to. */
extern void pgraft_adopt_startup_settings(const char *query);

/* Undoes that for the next client.  Returns false if it cannot. */
extern bool pgraft_forget_startup_settings(void);

/* ---- src/proxy/session_mode.c ---- */

/* Installs the hooks for the sessions of a pool in session mode. */
extern void pgraft_ha_install_session_mode(void);

/* ---- src/proxy/session_drain.c ---- */

/* Makes a planned stop of the server wait for this session's transaction.  See PGRAFT_DRAINS. */
extern void pgraft_enable_session_drain(bool by_age);

/* Records that the next query of such a session is the first one of a new client. */
extern void pgraft_expect_next_client(void);

/* Counts such a session as busy before a statement, or ends it if it may not begin a transaction. */
extern void pgraft_mark_session_busy(void);

/* ---- src/proxy/login_changes.c ---- */

/* Installs the utility hook that counts changes of roles and databases for proxies. */
extern void pgraft_ha_install_login_changes(void);

/* ---- src/proxy/lookup_sessions.c ---- */

/*
 * Installs the utility hook that terminates proxies' password lookups if they would block a statement
 * about their database.
 */
extern void pgraft_ha_install_lookup_sessions(void);

/* Returns whether the role has the privileges of pgraft_proxy, and is not a superuser. */
extern bool pgraft_is_proxy_role(Oid role);

/* ---- src/proxy/proxy_admission.c ---- */

/* In a proxy's session, waits until the role has a connection to this database or can get one. */
extern void pgraft_await_free_connection(Oid role);

/* Ends this new connection of a pool in session mode, unless it leaves PGRAFT_SESSION_RESERVE() free. */
extern void pgraft_admit_pooled_session(void);

/* ---- src/sql/verifier.c ---- */

/* Defines the settings through which a proxy reads SCRAM verifiers. */
extern void pgraft_define_verifier_lookup(void);

/* Returns whether this session has the privileges of pgraft_proxy, and a superuser has trusted that role. */
extern bool pgraft_is_trusted_proxy(void);

/* ---- src/sql/proxy_logins.c ---- */

/* Returns the hash in the first row of pgraft_proxy_logins(), or 0 if that has no rows. */
extern uint64 pgraft_hash_logins(void);

#endif							/* PGRAFT_PROXIES_H */
