/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the health engine share.
 *
 *		rules.c			looks up the rule of a code
 *		*_rules.c		the tables of rules: code, check, severity, detail, hint
 *		engine.c		the table of checks; joins findings to rows
 *		findings.c		creates findings from rules
 *		verdict.c		says whether anybody can write
 *		causes.c		reduces the findings to their causes
 *		consensus.c		checks of both modes
 *		votes.c			finds a primary that depends on another site's votes
 *		availability.c	checks of the primary, of commits and of the next failover
 *		source.c		checks of a standby cluster and of its source
 *		server.c		checks of this server's role, slots and login roles
 *		fitness.c		explains why a member could not serve as the primary
 *		transactions.c	checks for wraparound, and names old transactions
 *		slots.c			finds slots that hold much WAL, or have lost it
 *		sites.c			checks of standby sites
 *		settings.c		checks of settings
 *		clocks.c		finds wrong wall clocks
 *		certificates.c	describes problems with certificates
 *		backups.c		finds failed and overdue backups
 *		restore_test.c	shows the last proof that a backup can be restored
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
#include "pgraft/remedies.h"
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
	bool		primary_works;	/* as far as this server knows; in a standby
								 * cluster, its relay */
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

/* For the rules whose hint comes from pgraft_advice_hint(). */
#define BRING_BACK_OR_FORCE \
	"Start the missing members, or restore the network to them.  Only if they are permanently lost and " \
	"switched off, run the command that \"pgraftctl status\" shows.  It can lose transactions."

#define NUMBER(value) psprintf(INT64_FORMAT, (int64) (value))
#define SECONDS(ms) psprintf("%.1f s", (double) (ms) / 1000)

/* ---- rules.c ---- */

/* Returns the rule with this code, or NULL. */
extern const PgraftHealthRule *pgraft_health_rule(PgraftCode code);

/* Returns the rules one by one from position 0, and then NULL. */
extern const PgraftHealthRule *pgraft_health_rule_at(size_t position);

/* ---- *_rules.c ---- */

typedef struct HealthRules
{
	const PgraftHealthRule *rules;
	size_t		count;
} HealthRules;

extern const HealthRules pgraft_primary_rules;
extern const HealthRules pgraft_member_rules;
extern const HealthRules pgraft_server_rules;
extern const HealthRules pgraft_backup_rules;
extern const HealthRules pgraft_reported_rules;

/* ---- findings.c ---- */

/* Returns whether a member answers this server. */
extern bool pgraft_health_answers(const HealthContext *context, uint32 member);

/* Returns 'database "NAME"', or without a catalog words with its OID. */
extern const char *pgraft_health_database(Oid database);

/* Returns the report of a member: the current one of this server, and the last one of another. */
extern const PgraftProblems *pgraft_health_problems_of(const HealthContext *context, uint32 member);

/* Returns this member's value of a key in the store, or "". */
extern const char *pgraft_health_stored(const char *key);

/* Adds a finding to the current check, and returns it.  Raises an error for a code without a rule. */
extern PgraftFinding *pgraft_health_find(HealthContext *context, PgraftCode code, uint32 member,
										 const char *const *arguments);

/* Returns a text with the arguments for $1 and so on, the member for $M, and its name for $N. */
extern char *pgraft_health_expand(const char *text, uint32 member, const char *const *arguments);

/* Removes a reported finding, because the check can say more.  Returns whether it was there. */
extern bool pgraft_health_take(HealthContext *context, PgraftCode code, uint32 member);

/* Returns a list of words as "a, b and c". */
extern char *pgraft_health_join(const List *words);

/* ---- verdict.c ---- */

/* Sets the verdict, once all checks have run. */
extern void pgraft_health_judge(HealthContext *context);

/* ---- causes.c ---- */

/* Returns the finding from which this one follows in the end, or else this one. */
extern const PgraftFinding *pgraft_cause_of(const PgraftHealth *health, const PgraftFinding *finding);

/* ---- consensus.c ---- */

/* Checks that the consensus worker is running and making progress. */
extern void pgraft_check_worker(HealthContext *context);

/* Checks that no member is known to be rolled back, or to have another history. */
extern void pgraft_check_rollback(HealthContext *context);

/* Checks that there is a leader with a majority. */
extern void pgraft_check_leader(HealthContext *context);

/* Checks how full the key-value store is. */
extern void pgraft_check_store(HealthContext *context);

/* Checks that all members answer, and that standbys stream. */
extern void pgraft_check_members(HealthContext *context);

/* Checks how many more members may fail. */
extern void pgraft_check_tolerance(HealthContext *context);

/* Returns whether a standby streams from the primary, as far as this server knows. */
extern bool pgraft_health_streams(const HealthContext *context, const PgraftHaMember *member);

/* Returns whether a member becomes the primary only if an operator names it. */
extern bool pgraft_health_is_manual(const PgraftHaDocument *document, const PgraftHaMember *member);

/* ---- votes.c ---- */

/* Adds findings if the primary needs the votes of another site, or a member lacks a site. */
extern void pgraft_find_remote_votes(HealthContext *context);

/* ---- availability.c ---- */

/* Checks that the cluster has a working primary. */
extern void pgraft_check_primary(HealthContext *context);

/* Checks that this server has a lease if it is the primary. */
extern void pgraft_check_fence(HealthContext *context);

/* Checks that commits wait for the configured number of standbys. */
extern void pgraft_check_sync_standbys(HealthContext *context);

/* Returns whether fewer standbys stream than a commit waits for. */
extern bool pgraft_health_lacks_standbys(const HealthContext *context);

/* Checks whether commits are stuck waiting for standbys. */
extern void pgraft_check_commits(HealthContext *context);

/* Checks, on the primary, whether a standby is far behind in receiving WAL. */
extern void pgraft_check_receive_lag(HealthContext *context);

/* Checks whether a member has a fault that makes it unhealthy. */
extern void pgraft_check_member_faults(HealthContext *context);

/* Estimates how long a failover would take, and checks whether replay would delay it. */
extern void pgraft_check_failover_time(HealthContext *context);

/* Checks whether repeated failovers have raised the timeouts. */
extern void pgraft_check_flapping(HealthContext *context);

/* Checks whether the cluster is paused, and shows a scheduled switchover. */
extern void pgraft_check_maintenance(HealthContext *context);

/* ---- archive.c ---- */

/* Adds the age of the oldest commit that is not archived to the findings, or else to the summary. */
extern void pgraft_check_archive(HealthContext *context);

/* ---- fitness.c ---- */

/* Explains the defects that members report, and compares the members. */
extern void pgraft_check_fitness(HealthContext *context);

/* ---- logins.c ---- */

/* Adds a finding for each cause of failed logins between members. */
extern void pgraft_explain_failed_logins(HealthContext *context);

/* ---- transactions.c ---- */

/* Checks how close transaction IDs and multixacts are to wraparound. */
extern void pgraft_check_wraparound(HealthContext *context);

/* On the primary, adds to the findings no_connections which transaction causes them. */
extern void pgraft_name_overflowed_transaction(HealthContext *context);

/* ---- source.c ---- */

/* Checks that a standby cluster has a relay, in place of a primary. */
extern void pgraft_check_relay(HealthContext *context);

/* Checks the source of a standby cluster.  There is no row in another cluster. */
extern void pgraft_check_source(HealthContext *context);

/* Checks that no host of a promoted cluster's former source is a primary. */
extern void pgraft_check_former_source(HealthContext *context);

/* ---- server.c ---- */

/* Checks this server's own role and state. */
extern void pgraft_check_own_server(HealthContext *context);

/* Checks that this server has a usable replication slot for each other data member. */
extern void pgraft_check_slots(HealthContext *context);

/* Checks, on the primary, for login roles of servers that are not members. */
extern void pgraft_check_login_roles(HealthContext *context);

/* Checks, on the primary, for background workers of other extensions that have not started again. */
extern void pgraft_check_other_workers(HealthContext *context);

/* ---- sites.c ---- */

/* Checks that each standby site reaches the primary and keeps up.  There is no row without standby sites. */
extern void pgraft_check_site_lag(HealthContext *context);

/* ---- backups.c ---- */

/*
 * Checks the backups and their repository.  There is no row unless the store has a maximum age or a
 * report.
 */
extern void pgraft_check_backups(HealthContext *context);

/* ---- restore_test.c ---- */

/* Checks the outcomes of restore tests.  There is no row unless one has run or is expected. */
extern void pgraft_check_restore_test(HealthContext *context);

/* ---- proxies.c ---- */

/* Checks for proxies that have fallen silent.  There is no row without proxies. */
extern void pgraft_check_proxies(HealthContext *context);

/* Checks for session state in transaction pools.  There is no row without any. */
extern void pgraft_check_session_state(HealthContext *context);

/* ---- clocks.c ---- */

/* Checks that the members' wall clocks agree.  There is no row in a cluster of one. */
extern void pgraft_check_clocks(HealthContext *context);

/* Returns the Unix time by a member's clock.  For 0 or an unknown clock, it returns the cluster's. */
extern int64 pgraft_health_time(const HealthContext *context, uint32 member);

/* ---- certificates.c ---- */

/* Adds this server's paths and error messages to its own certificate findings. */
extern void pgraft_check_certificates(HealthContext *context);

/* Returns the description of a PgraftTlsFault. */
extern const char *pgraft_tls_fault_text(int64 fault);

/* Returns a list of the files in a bit mask, as names of settings or as this server's paths. */
extern const char *pgraft_tls_files_text(int64 files, bool as_paths);

/* ---- settings.c ---- */

/* Checks for settings that differ from the primary's, are pending restart or have no effect. */
extern void pgraft_check_settings(HealthContext *context);

/* Checks for errors that block a reload, and for unreadable files in the data directory. */
extern void pgraft_check_config_files(HealthContext *context);

/* Checks that all members that answer have the same election timeout. */
extern void pgraft_check_election_timeouts(HealthContext *context);

/* Checks that pgraft.developer_disable is not set. */
extern void pgraft_check_developer_settings(HealthContext *context);

/* Adds the settings with which commits wait for no standby to the present check. */
extern void pgraft_find_local_commits(HealthContext *context);

#endif							/* PGRAFT_HEALTH_INTERNAL_H */
