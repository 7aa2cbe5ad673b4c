/*-------------------------------------------------------------------------
 *
 * health.h
 *	  The health engine (src/health): what is wrong with this server and its cluster.
 *
 * A check is a row of the view pgraft_health.  A rule is one thing that a check can find, and has
 * a stable code.  The view, the status page, the metrics and pgraftctl only show the result.
 *
 * The engine runs on demand, in a backend or in "pgraft http".  It never waits for
 * another process.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HEALTH_H
#define PGRAFT_HEALTH_H

#include "lib/stringinfo.h"
#include "nodes/pg_list.h"
#include "pgraft/ha.h"
#include "pgraft/shmem.h"

typedef enum PgraftSeverity
{
	PGRAFT_HEALTHY = 0,
	PGRAFT_WARNING,
	PGRAFT_CRITICAL
} PgraftSeverity;

/* The unit of the value that a member reports with a problem (problems.h). */
typedef enum PgraftProblemUnit
{
	PGRAFT_UNIT_UNREPORTED = 0, /* members do not report this code */
	PGRAFT_UNIT_NONE,			/* the value is not shown */
	PGRAFT_UNIT_COUNT,
	PGRAFT_UNIT_MEMBER,			/* its id */
	PGRAFT_UNIT_PERCENT,
	PGRAFT_UNIT_MB,
	PGRAFT_UNIT_SECONDS,
	PGRAFT_UNIT_TIME,			/* seconds since the Unix epoch */
	PGRAFT_UNIT_DATABASE,		/* an OID; 0 = none in particular */
	PGRAFT_UNIT_DATABASES,		/* a set of defects (fitness.h) of databases */
	PGRAFT_UNIT_ARCHIVER,		/* the same of a PgraftArchiverFault */
	PGRAFT_UNIT_SLOT,			/* see pgraft_hash_slot_name() */
	PGRAFT_UNIT_SESSION_STATE,	/* see PGRAFT_CODE_SESSION_STATE */
	PGRAFT_UNIT_TLS_FAULT,		/* PgraftTlsFault */
	PGRAFT_UNIT_TLS_FILES		/* see pgraft_changed_certificates() */
} PgraftProblemUnit;

/*
 * In detail and hint, $1 to $3 are arguments, $M is the id of the member concerned, $N its
 * name, and $D this server's data directory.  Only commands use $M.  The detail of a reported problem
 * follows the member's name, and $1 is the reported value.
 */
typedef struct PgraftHealthRule
{
	PgraftCode	code;
	const char *check;
	PgraftSeverity severity;
	const char *meaning;		/* for the manual */
	const char *detail;
	const char *hint;			/* NULL = there is nothing to do */
	const char *advice;			/* for the manual, in place of a hint that is
								 * NULL or has arguments */
	PgraftProblemUnit unit;
	int64		critical;		/* from this reported value on; for a time,
								 * the seconds that are left; 0 = never */
	bool		persists;		/* shown also while the member is down */
} PgraftHealthRule;

typedef struct PgraftFinding
{
	const PgraftHealthRule *rule;
	PgraftSeverity severity;
	uint32		member;			/* whom it concerns; 0 = the cluster */
	uint32		about;			/* another member that a report names, or 0 */
	bool		is_list_item;	/* its detail is no sentence */
	bool		stands_alone;	/* it is not a consequence of another finding */
	char	   *detail;
	char	   *hint;
} PgraftFinding;

typedef struct PgraftHealthRow
{
	const char *check;
	PgraftSeverity severity;
	const char *code;			/* of the most severe finding; NULL = healthy */
	char	   *detail;
	char	   *hint;			/* NULL = none */
	List	   *findings;		/* of PgraftFinding, the most severe first */
	bool		is_unknown;		/* it would pass, but on outdated facts */
} PgraftHealthRow;

/* Whether anybody can write. */
typedef enum PgraftWrites
{
	PGRAFT_WRITES_UNKNOWN = 0,
	PGRAFT_WRITES_NO,
	PGRAFT_WRITES_YES
} PgraftWrites;

typedef struct PgraftHealth
{
	PgraftSeverity severity;	/* of the worst row */
	List	   *rows;			/* of PgraftHealthRow */
	PgraftWrites writes;
	const char *verdict;		/* says that in words */
	const char *age;			/* of what is known of the cluster, such as
								 * "35 s old"; NULL = it is current */
	const char *unknown;		/* names the unknown checks; NULL = none */
	int64		replay_ms;		/* that the next primary may need before its
								 * promotion; -1 = there is no candidate */
	int64		failover_ms;	/* the same with the failover timeout */
	int64		proven_at;		/* Unix time of the last restore test that has
								 * passed; 0 = none */
	int64		restore_ms;		/* that its restore took */
} PgraftHealth;

/* A line of the status page and of "pgraftctl status". */
typedef struct PgraftCause
{
	const PgraftFinding *finding;	/* the first one that it stands for */
	PgraftSeverity severity;
	const char *text;
	const char *hint;			/* NULL = none */
	List	   *effects;		/* the codes of the findings that it explains */

	/* private to causes.c */
	List	   *members;		/* their names */
	int			name_at;		/* the offset of the first name in text, or -1 */
	bool		hints_differ;
} PgraftCause;

/* ---- engine.c; all results are palloc'd ---- */

/* Runs all checks that apply to this server, and returns their rows. */
extern PgraftHealth *pgraft_check_health(void);

/* Returns the row of a check, or NULL if the check has no row on this server. */
extern const PgraftHealthRow *pgraft_health_row(const PgraftHealth *health, const char *check);

/* Returns the detail of a finding as a text that can stand alone. */
extern char *pgraft_finding_text(const PgraftFinding *finding);

/* Returns "ok", "warning" or "critical". */
extern const char *pgraft_severity_name(PgraftSeverity severity);

/* Returns why the member that pgraft_ha_find_locked_out() has found cannot log in to the server. */
extern PgraftFinding *pgraft_explain_locked_out(const PgraftHaDocument *document,
												const PgraftHaMember *server);

/* Returns the findings in a member's report, without codes that have no rule. */
extern List *pgraft_read_problems(uint32 member, const PgraftProblems *problems);

/* Returns this server's report in mode consensus, where no worker keeps one. */
extern PgraftProblems *pgraft_find_consensus_problems(void);

/* ---- causes.c ---- */

/* Returns a PgraftCause for each problem that no other one explains, the critical ones first. */
extern List *pgraft_list_causes(const PgraftHealth *health);

/* ---- src/sql/health.c ---- */

/* Defines pgraft.health_summary, which has the verdict and the causes as JSON. */
extern void pgraft_define_health_summary(void);

/* ---- slots.c ---- */

/* Returns how many bytes of WAL the oldest replication slot retains. */
extern uint64 pgraft_held_wal(void);

/* Reports how much WAL replication slots retain, if it exceeds the threshold. */
extern void pgraft_find_held_wal(PgraftProblems *problems);

/* Reports how many slots have lost their WAL, not counting those of members. */
extern void pgraft_find_lost_slots(PgraftProblems *problems);

/* ---- server.c ---- */

/* Returns the name of this server's role as the views show it. */
extern const char *pgraft_ha_own_role(PgraftHaDocument *document, const PgraftHaLocal *local);

/* ---- config_files.c ---- */
/* Returns the first error that makes PostgreSQL ignore a reload, or NULL.  The text is static. */
extern const char *pgraft_find_config_error(void);

#endif							/* PGRAFT_HEALTH_H */
