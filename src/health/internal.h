/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the health engine share.
 *
 *		rules.c			the table of codes: check, severity, detail, hint
 *		reported_rules.c	the same for the problems that members report
 *		engine.c		the table of checks; joins findings to rows
 *		findings.c		creates findings from rules
 *		consensus.c		checks of both modes
 *		availability.c	checks of the primary, of commits and of the next failover
 *		server.c		checks of this server's role, slots and login roles
 *		slots.c			finds slots that hold much WAL, or have lost it
 *		settings.c		checks of settings
 *		certificates.c	describes problems with certificates
 *		proxies.c		names proxies, and finds silent ones
 *		config_files.c	finds errors that block a reload
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HEALTH_INTERNAL_H
#define PGRAFT_HEALTH_INTERNAL_H

#include "pgraft/ha_problems.h"
#include "pgraft/health.h"
#include "pgraft/settings.h"

/* One run of the engine: the facts, read once, and the check that is under way. */
typedef struct HealthContext
{
	PgraftHealth *health;
	PgraftStatus status;
	PgraftMembers members;
	PgraftHaDocument document;	/* empty outside HA mode */
	PgraftHaLocal local;
	uint32		self;
	bool		ha;
	bool		has_database;
	bool		confirmed;		/* a majority has been heard lately */
	PgraftMajority majority;
	bool		accepts_writes;
	bool		primary_works;	/* as far as this server knows */
	List	   *reported;		/* findings of all members that answer */

	/* of the present check */
	List	   *findings;		/* at first, those that were reported */
	const char *summary;		/* comes before the findings; NULL = none */
	const char *fine;			/* the detail if there is no finding */
} HealthContext;

/* Adds a finding to the present check.  The arguments are strings, for $1 and so on. */
#define FIND(context, code, member, ...) \
	pgraft_health_find(context, code, member, (const char *const[3]) {__VA_ARGS__})

/* The end of a hint.  ALTER SYSTEM SET would override what "pgraftctl config" sets later. */
#define REMOVE_DELAY \
	"\"SELECT sourcefile FROM pg_settings WHERE name = 'recovery_min_apply_delay'\" on that member shows where " \
	"the delay is set.  Remove it there and reload, or use \"pgraftctl config edit\" if all members share it."

#define NUMBER(value) psprintf(INT64_FORMAT, (int64) (value))
#define SECONDS(ms) psprintf("%.1f s", (double) (ms) / 1000)

/* ---- rules.c ---- */
/* Returns NULL if there is no such code. */
extern const PgraftHealthRule *pgraft_health_rule(const char *code);

/* Returns the rules one by one from position 0, and then NULL. */
extern const PgraftHealthRule *pgraft_health_rule_at(size_t position);

/* ---- reported_rules.c ---- */
extern const PgraftHealthRule pgraft_reported_rules[];
extern const size_t pgraft_n_reported_rules;

/* ---- findings.c ---- */
extern bool pgraft_health_answers(const HealthContext *context, uint32 member);
extern const char *pgraft_health_name(const HealthContext *context, uint32 member);

/* Returns the value of a word in a member's report, 0 if it has none. */
extern uint64 pgraft_health_reported_value(const HealthContext *context, uint32 member, const char *word);
extern PgraftFinding *pgraft_health_find(HealthContext *context, const char *code, uint32 member,
										 const char *const *arguments);

/* Removes a reported finding, because the check can say more.  Returns whether it was there. */
extern bool pgraft_health_take(HealthContext *context, const char *code, uint32 member);

/* ---- consensus.c ---- */
extern void pgraft_check_worker(HealthContext *context);
extern void pgraft_check_leader(HealthContext *context);
extern void pgraft_check_store(HealthContext *context);
extern void pgraft_check_members(HealthContext *context);
extern void pgraft_check_tolerance(HealthContext *context);

/* Whether a standby streams from the primary, as far as this server knows. */
extern bool pgraft_health_streams(const HealthContext *context, const PgraftHaMember *member);

/* Whether a member becomes the primary only if an operator names it. */
extern bool pgraft_health_is_manual(const PgraftHaDocument *document, const PgraftHaMember *member);

/* ---- availability.c ---- */
extern void pgraft_check_primary(HealthContext *context);
extern void pgraft_check_fence(HealthContext *context);
extern void pgraft_check_sync_standbys(HealthContext *context);
extern void pgraft_check_commits(HealthContext *context);
extern void pgraft_check_receive_lag(HealthContext *context);
extern void pgraft_check_member_faults(HealthContext *context);
extern void pgraft_check_failover_time(HealthContext *context);
extern void pgraft_check_flapping(HealthContext *context);
extern void pgraft_check_maintenance(HealthContext *context);

/* ---- server.c ---- */
extern void pgraft_check_own_server(HealthContext *context);
extern void pgraft_check_slots(HealthContext *context);
extern void pgraft_check_login_roles(HealthContext *context);

/* ---- proxies.c ---- */
extern void pgraft_check_proxies(HealthContext *context);

/* ---- certificates.c ---- */
extern void pgraft_check_certificates(HealthContext *context);
extern const char *pgraft_tls_fault_text(int64 fault);
extern const char *pgraft_tls_files_text(int64 files, bool as_paths);

/* ---- settings.c ---- */
extern void pgraft_check_settings(HealthContext *context);
extern void pgraft_check_config_files(HealthContext *context);
extern void pgraft_check_election_timeouts(HealthContext *context);
extern void pgraft_check_developer_settings(HealthContext *context);

/* Adds the settings with which commits wait for no standby to the present check. */
extern void pgraft_find_local_commits(HealthContext *context);

#endif							/* PGRAFT_HEALTH_INTERNAL_H */
