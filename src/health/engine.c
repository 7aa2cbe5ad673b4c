/*-------------------------------------------------------------------------
 *
 * engine.c
 *	  Runs the checks, and joins the findings of each to one row.
 *
 * The cluster document no longer changes when the majority is lost.  So the checks compare it with
 * what this server sees itself, and ignore the last report of a member that does not answer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/engine.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"

#include "internal.h"

#define HA_ONLY 0
#define BOTH_MODES 1
#define SECOND_HAND 2			/* it rests on the cluster document, like any
								 * check with none_reported */

/* A check that has nothing to say gives no row. */
typedef struct Check
{
	const char *name;
	int			flags;
	void		(*run) (HealthContext *context);	/* NULL = it only has
													 * reports */
	const char *none_reported;	/* the detail if no member has a problem */
	const char *list;			/* joins the summary and a list of findings */
} Check;

static HealthContext *read_facts(void);
static const char *describe_age(const HealthContext *context);
static void run_check(HealthContext *context, const Check *check);
static bool is_outdated(const HealthContext *context, const Check *check);
static char *add_silent_members(const HealthContext *context, char *detail);
static const char *describe_unknown(const PgraftHealth *health);
static char *join_details(const HealthContext *context, const Check *check);
static char *join_hints(const List *findings);

static const Check checks[] = {
	{"worker", BOTH_MODES, pgraft_check_worker, NULL, NULL},
	{"rollback", BOTH_MODES, pgraft_check_rollback, NULL, NULL},
	{"leader", BOTH_MODES, pgraft_check_leader, NULL, NULL},
	{"key-value store", BOTH_MODES, pgraft_check_store, NULL, NULL},
	{"primary", HA_ONLY | SECOND_HAND, pgraft_check_primary, NULL, NULL},
	{"source", HA_ONLY | SECOND_HAND, pgraft_check_source, NULL, NULL},
	{"own server", HA_ONLY, pgraft_check_own_server, NULL, NULL},
	{"fence", HA_ONLY, pgraft_check_fence, NULL, NULL},
	{"synchronous standbys", HA_ONLY | SECOND_HAND, pgraft_check_sync_standbys, NULL, NULL},
	{"waiting commits", HA_ONLY | SECOND_HAND, pgraft_check_commits, NULL, NULL},
	{"members", BOTH_MODES, pgraft_check_members, NULL, "; missing: "},
	{"member progress", HA_ONLY, pgraft_check_member_faults, "No member is hung, out of disk space or unreachable.", NULL},
	{"fitness", HA_ONLY, pgraft_check_fitness, "No member is known to be unable to serve as the primary.", NULL},
	{"replication slots", HA_ONLY, pgraft_check_slots, NULL, "; problems: "},
	{"fault tolerance", BOTH_MODES, pgraft_check_tolerance, NULL, NULL},
	{"failover time", HA_ONLY | SECOND_HAND, pgraft_check_failover_time, NULL, NULL},
	{"flapping", HA_ONLY | SECOND_HAND, pgraft_check_flapping, NULL, NULL},
	{"cluster identity", HA_ONLY, pgraft_check_former_source, "No member has contact with another cluster of the same name.", NULL},
	{"replication lag", HA_ONLY, pgraft_check_receive_lag, "No standby is known to be 256 MB or more behind the primary.", NULL},
	{"standby sites", HA_ONLY | SECOND_HAND, pgraft_check_site_lag, NULL, NULL},
	{"replay", HA_ONLY, NULL, "All standbys replay the WAL that they receive.", NULL},
	{"data checksums", HA_ONLY, NULL, NULL, NULL},
	{"transaction IDs", HA_ONLY, pgraft_check_wraparound, NULL, NULL},
	{"disk space", HA_ONLY, NULL, "No disk is nearly full.", NULL},
	{"held WAL", BOTH_MODES, NULL, "Replication slots retain little WAL.", NULL},
	{"WAL senders", HA_ONLY, NULL, "All members have free WAL senders.", NULL},
	{"archive", HA_ONLY, pgraft_check_archive, "No member has a problem with its WAL archive.", NULL},
	{"backups", HA_ONLY | SECOND_HAND, pgraft_check_backups, NULL, NULL},
	{"restore test", HA_ONLY | SECOND_HAND, pgraft_check_restore_test, NULL, NULL},
	{"certificates", BOTH_MODES, pgraft_check_certificates, "No certificate expires within 30 days.", NULL},
	{"sort order", HA_ONLY, NULL, "All members use the same collation order.", NULL},
	{"logical slots", HA_ONLY, NULL, "A failover would not lose any logical slots.", NULL},
	{"connection poolers", HA_ONLY, NULL, "No member has a problem with connection poolers.", NULL},
	{"proxies", HA_ONLY, pgraft_check_proxies, NULL, NULL},
	{"session state", HA_ONLY, pgraft_check_session_state, NULL, NULL},
	{"maintenance", HA_ONLY | SECOND_HAND, pgraft_check_maintenance, NULL, NULL},
	{"settings", HA_ONLY | SECOND_HAND, pgraft_check_settings, NULL, NULL},
	{"configuration files", BOTH_MODES, pgraft_check_config_files, NULL, NULL},
	{"election timeout", BOTH_MODES | SECOND_HAND, pgraft_check_election_timeouts, NULL, NULL},
	{"clocks", BOTH_MODES, pgraft_check_clocks, NULL, NULL},
	{"login roles", HA_ONLY, pgraft_check_login_roles, NULL, NULL},
	{"background workers", HA_ONLY, pgraft_check_other_workers, NULL, NULL},
	{"developer settings", HA_ONLY, pgraft_check_developer_settings, NULL, NULL}
};

PgraftHealth *
pgraft_check_health(void)
{
	HealthContext *context = read_facts();
	PgraftHealth *health = palloc0(sizeof(PgraftHealth));
	size_t		i;

	health->replay_ms = health->failover_ms = -1;
	health->age = describe_age(context);
	context->health = health;
	for (i = 0; i < lengthof(checks); i++)
		if (context->ha || (checks[i].flags & BOTH_MODES) != 0)
			run_check(context, &checks[i]);
	health->unknown = describe_unknown(health);
	pgraft_health_judge(context);
	pfree(context);
	return health;
}

const char *
pgraft_severity_name(PgraftSeverity severity)
{
	static const char *const names[] = {"ok", "warning", "critical"};

	return names[severity];
}

/* ----------------------------------------------------------------
 * Facts
 * ----------------------------------------------------------------
 */

static HealthContext *
read_facts(void)
{
	HealthContext *context = palloc0(sizeof(HealthContext));
	const PgraftHaDocument *document = &context->document;
	int			i;

	pgraft_read_status(&context->status);
	pgraft_read_members(&context->members);
	context->self = (uint32) pgraft_node_id;
	context->ha = pgraft_ha_shared != NULL;
	context->has_database = IsTransactionState();
	context->majority = pgraft_find_majority(&context->status);
	context->confirmed = context->majority == PGRAFT_MAJORITY_PRESENT;
	if (!context->ha)
	{
		context->reported = pgraft_read_problems(context->self, pgraft_find_consensus_problems());
		return context;
	}
	pgraft_ha_read_document(&context->document);
	pgraft_ha_read_local(&context->local);
	context->accepts_writes = !RecoveryInProgress() && !pgraft_ha_fenced();
	context->primary_works = (document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING) &&
		(document->primary == context->self ? context->accepts_writes :
		 pgraft_health_answers(context, document->primary));
	if (document->relay != 0)
		context->primary_works = document->relay == context->self ||
			pgraft_health_answers(context, document->relay);
	context->reported = pgraft_read_problems(context->self, &context->local.problems);
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		ListCell   *cell;

		if (member->id == context->self)
			continue;
		foreach(cell, pgraft_read_problems(member->id, &member->problems))
		{
			PgraftFinding *finding = lfirst(cell);

			if (finding->rule->persists || pgraft_health_answers(context, member->id))
				context->reported = lappend(context->reported, finding);
		}
	}
	return context;
}

/* Returns how old this server's knowledge of the cluster is, or NULL if it is current. */
static const char *
describe_age(const HealthContext *context)
{
	int64		seconds = (int64) (pgraft_monotonic_ms() - context->status.confirmed_at) / 1000;

	if (context->confirmed)
		return NULL;
	if (context->status.confirmed_at == 0)
		return "from before this server started";
	return seconds < 120 ? psprintf("%s s old", NUMBER(seconds)) :
		seconds < 7200 ? psprintf("%s min old", NUMBER(seconds / 60)) : psprintf("%s h old", NUMBER(seconds / 3600));
}

PgraftProblems *
pgraft_find_consensus_problems(void)
{
	PgraftProblems *problems = palloc0(sizeof(PgraftProblems));

	pgraft_find_held_wal(problems);
	pgraft_find_lost_slots(problems);
	pgraft_find_certificate_problems(problems);
	return problems;
}

/* ----------------------------------------------------------------
 * Rows
 * ----------------------------------------------------------------
 */

/* Critical findings come first, and then the order is that of the members. */
static List *
sorted(const List *findings)
{
	List	   *result = NIL;
	ListCell   *cell;

	foreach(cell, findings)
	{
		PgraftFinding *finding = lfirst(cell);
		int			position;

		for (position = list_length(result); position > 0; position--)
		{
			const PgraftFinding *before = list_nth(result, position - 1);

			if (before->severity > finding->severity ||
				(before->severity == finding->severity && before->member <= finding->member))
				break;
		}
		result = list_insert_nth(result, position, finding);
	}
	return result;
}

static void
run_check(HealthContext *context, const Check *check)
{
	PgraftHealthRow *row;
	bool		is_unknown;
	ListCell   *cell;

	context->findings = NIL;
	context->summary = NULL;
	context->fine = check->none_reported;
	foreach(cell, context->reported)
		if (strcmp(((PgraftFinding *) lfirst(cell))->rule->check, check->name) == 0)
		context->findings = lappend(context->findings, lfirst(cell));
	if (check->run != NULL)
		check->run(context);
	if (context->findings == NIL && context->summary == NULL && context->fine == NULL)
		return;

	is_unknown = context->findings == NIL && is_outdated(context, check);
	if (is_unknown)
	{
		context->summary = NULL;
		FIND(context, PGRAFT_CODE_MEMBERS_UNKNOWN, 0, context->health->age);
	}
	foreach(cell, context->findings)
		((PgraftFinding *) lfirst(cell))->is_list_item = check->list != NULL;

	row = palloc0(sizeof(PgraftHealthRow));
	row->is_unknown = is_unknown;
	row->check = check->name;
	row->findings = context->findings = sorted(context->findings);
	row->detail = join_details(context, check);
	if (row->findings == NIL && check->none_reported != NULL)
		row->detail = add_silent_members(context, row->detail);
	row->hint = join_hints(row->findings);
	if (row->findings != NIL)
	{
		const PgraftFinding *worst = linitial(row->findings);

		row->severity = worst->severity;
		row->code = pgraft_code_name(worst->rule->code);
	}
	context->health->severity = Max(context->health->severity, row->severity);
	context->health->rows = lappend(context->health->rows, row);
}

/* Returns whether a check rests on knowledge that only a majority keeps current. */
static bool
is_outdated(const HealthContext *context, const Check *check)
{
	return !context->confirmed &&
		(check->none_reported != NULL || (context->ha && (check->flags & SECOND_HAND) != 0));
}

/* Returns the detail of a passed check, with the data members whose reports it has not seen. */
static char *
add_silent_members(const HealthContext *context, char *detail)
{
	List	   *names = NIL;

	for (int i = 0; i < context->document.n_members; i++)
		if (!pgraft_health_answers(context, context->document.members[i].id))
			names = lappend(names, pgraft_member_name(context->document.members[i].id));
	return names == NIL ? detail : psprintf("%s  This is unknown for %s.", detail, pgraft_health_join(names));
}

/* Returns a text with the age of the facts and the checks that are unknown, or NULL if none is. */
static const char *
describe_unknown(const PgraftHealth *health)
{
	List	   *names = NIL;
	ListCell   *cell;

	foreach(cell, health->rows)
	{
		const PgraftHealthRow *row = lfirst(cell);

		if (row->is_unknown)
			names = lappend(names, pstrdup(row->check));
	}
	return names == NIL ? NULL :
		psprintf("What %s knows of the cluster is %s, so these checks have no result: %s.",
				 pgraft_member_name((uint32) pgraft_node_id), health->age, pgraft_health_join(names));
}

static char *
join_details(const HealthContext *context, const Check *check)
{
	StringInfoData text;
	bool		after_report = false;
	ListCell   *cell;

	initStringInfo(&text);
	if (context->findings == NIL && context->fine != NULL)
		appendStringInfo(&text, "%s%s", context->fine, context->summary != NULL ? " " : "");
	if (context->summary != NULL)
		appendStringInfoString(&text, context->summary);
	foreach(cell, context->findings)
	{
		const PgraftFinding *finding = lfirst(cell);
		bool		is_report = finding->rule->unit != PGRAFT_UNIT_UNREPORTED;

		if (check->list != NULL)
			appendStringInfo(&text, "%s%s", foreach_current_index(cell) == 0 ? check->list : ", ",
							 finding->detail);
		else if (is_report && after_report)
		{
			text.len--;			/* the sentence continues */
			appendStringInfo(&text, "; %s %s.", pgraft_member_name(finding->member), finding->detail);
		}
		else
			appendStringInfo(&text, "%s%s", text.len > 0 ? " " : "", pgraft_finding_text(finding));
		after_report = is_report;
	}
	if (check->list != NULL)
		appendStringInfoChar(&text, '.');
	return text.data;
}

/* Returns each hint once, or NULL if there is none. */
static char *
join_hints(const List *findings)
{
	StringInfoData text;
	ListCell   *cell;

	initStringInfo(&text);
	foreach(cell, findings)
	{
		const char *hint = ((PgraftFinding *) lfirst(cell))->hint;

		if (hint != NULL && strstr(text.data, hint) == NULL)
			appendStringInfo(&text, "%s%s", text.len > 0 ? "  " : "", hint);
	}
	return text.len > 0 ? text.data : NULL;
}
