/*-------------------------------------------------------------------------
 *
 * member_logins.h
 *	  The logins with which each data member tests its path to each other one.
 *
 * A member logs in as its walreceiver would, and both sides send more than a full packet.  It reports the
 * failures in the cluster document, where they decide which members are fit to be the primary (fitness.h).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/member_logins.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_MEMBER_LOGINS_H
#define PGRAFT_MEMBER_LOGINS_H

#include "pgraft/ha_document.h"

/* Why a login has failed.  The numbers are in the log, and must fit into four bits. */
typedef enum PgraftLoginCause
{
	PGRAFT_LOGIN_WORKS = 0,		/* or nothing is known against it */
	PGRAFT_LOGIN_OTHER,
	PGRAFT_LOGIN_RULE,			/* of pg_hba.conf, or its demand for a
								 * certificate */
	PGRAFT_LOGIN_TLS,
	PGRAFT_LOGIN_PORT,			/* no server answers */
	PGRAFT_LOGIN_PACKETS,		/* large ones are lost */
	PGRAFT_LOGIN_PASSWORD,
	PGRAFT_LOGIN_EXPIRED,
	PGRAFT_LOGIN_GROUP,			/* the role has left pgraft_replication */
	PGRAFT_LOGIN_PRIVILEGE,		/* it lacks LOGIN, REPLICATION or CONNECT */
	PGRAFT_LOGIN_UNKNOWN		/* the server is busy or slow; not reported */
} PgraftLoginCause;

/* ---- src/document/logins.c ---- */

/* Returns the value of PGRAFT_CODE_FAILED_LOGINS for one cause per member, in the document's order. */
extern uint64 pgraft_encode_failed_logins(const PgraftLoginCause *causes, int n);

/* Returns the cause in such a value for the member at this position. */
extern PgraftLoginCause pgraft_decode_failed_login(uint64 value, int position);

/* Returns why the client's last login to the server has failed. */
extern PgraftLoginCause pgraft_ha_login_failure(const PgraftHaDocument *document,
												const PgraftHaMember *client, const PgraftHaMember *server);

/* Returns the primary or a streaming member if it could not stream from the server, and otherwise NULL. */
extern const PgraftHaMember *pgraft_ha_find_locked_out(const PgraftHaDocument *document,
													   const PgraftHaMember *server);

/* Returns whether the members log in to each other. */
extern bool pgraft_ha_tests_logins(const PgraftHaDocument *document);

/* ---- src/policy/logins.c ---- */

/* What is known of the role with which this member logs in. */
typedef struct PgraftLoginRole
{
	bool		lacks_login;	/* or does not exist */
	bool		lacks_group;
	bool		has_expired;
} PgraftLoginRole;

/* What a client has seen of a login that did not succeed. */
typedef struct PgraftFailedLogin
{
	char		sqlstate[6];	/* of the server's refusal; "" = none */
	bool		lacks_password; /* the server asks for one */
	bool		is_for_rewind;	/* to a database, and not for streaming */
	bool		lacks_address;	/* the host has no known IP address */
	bool		is_connected;	/* the handshake of TCP is complete */
	bool		is_answered;	/* the server has sent something */
	bool		is_turned_away; /* that was an error, as after a failed fork */
	bool		uses_tls;		/* or was about to */
	bool		has_stalled;
	bool		has_gap;		/* a packet has arrived, but no earlier one */
	uint32		unacknowledged; /* bytes, when it had stalled */
} PgraftFailedLogin;

/* Returns the cause of a failed login. */
extern PgraftLoginCause pgraft_login_cause(const PgraftFailedLogin *login, const PgraftLoginRole *role);

/* Returns whether the cause lies in the network. */
#define pgraft_is_network_cause(cause) ((cause) == PGRAFT_LOGIN_PORT || (cause) == PGRAFT_LOGIN_PACKETS)

/* The logins to one member.  All zeros before the first. */
typedef struct PgraftLoginPlan
{
	uint64		circumstances;	/* a hash of all that could change the result */
	raft_time	due_at;
	raft_time	tried_at;		/* start of the last attempt */
	raft_time	judged_at;		/* start of the attempt that found `cause` */
	raft_time	pause;			/* after the last failure */
	PgraftLoginCause cause;
	bool		is_suspect;		/* one attempt has found another cause */
	bool		is_routine;		/* the next attempt follows a success, and
								 * nothing has changed */
	bool		is_awaited;		/* by a switchover */
} PgraftLoginPlan;

/*
 * Updates the plan, and returns whether an attempt is due.  `is_checked` is true once, when a switchover
 * begins to wait for the result.  `delay` keeps the members from logging in all at once.
 */
extern bool pgraft_login_is_due(PgraftLoginPlan *plan, uint64 circumstances, bool is_checked, raft_time delay,
								raft_time now);

/* Records the start of an attempt. */
extern void pgraft_login_begin(PgraftLoginPlan *plan, raft_time now);

/* Records the result of that attempt, and plans the next one. */
extern void pgraft_login_end(PgraftLoginPlan *plan, PgraftLoginCause cause, bool has_stalled, raft_time now);

#endif							/* PGRAFT_MEMBER_LOGINS_H */
