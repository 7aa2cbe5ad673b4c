/*-------------------------------------------------------------------------
 *
 * causes.c
 *	  Reduces the findings to their causes, for the status page and "pgraftctl status".
 *
 * A finding that another one explains is folded into that one, and findings that say the same of
 * several members become one.  The view and the metrics keep all findings, because programs look for
 * their codes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/causes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

/* Where an effect must be for a cause to explain it. */
typedef enum Scope
{
	ANYWHERE,
	SAME_MEMBER,
	NAMED_MEMBER				/* the effect is a report about the cause's
								 * member */
} Scope;

/* Each of the causes explains each of the effects. */
typedef struct Consequence
{
	const int  *causes;
	Scope		scope;
	const int  *effects;
} Consequence;

#define END (-1)
#define C(name) PGRAFT_CODE_##name
#define CODES(...) (const int[]) {__VA_ARGS__, END}

#define OUT_OF_CLUSTER C(WORKER_STOPPED), C(WORKER_SILENT), C(TAKEN_OVER), C(CLUSTER_REPLACED), \
	C(CREATED_BY_MISTAKE), C(SERVER_REMOVED)
#define MAJORITY_MISSING C(MEMBERS_AWAITED), C(NO_MAJORITY), C(MAJORITY_LOST), C(NOT_TAKING_PART)
#define LEADER_MISSING C(LEADER_AWAITED), C(NO_LEADER), C(LEADER_SILENT), C(LEADER_LOST)
#define PRIMARY_MISSING C(PRIMARY_AWAITED), C(NO_PRIMARY), C(NO_RELAY), C(REPORTS_MISSING), \
	C(MANUAL_FAILOVER), C(PRIMARY_FENCED), C(PRIMARY_SILENT), C(PRIMARY_SILENT_PAUSED)
#define WITHOUT_PRIMARY C(NO_LEASE), C(NO_WAL_NO_PRIMARY), C(MEMBER_WITHOUT_PRIMARY), C(SITE_CUT_OFF)
#define RESTORE C(RESTORE_ORDERED), C(RESTORING), C(RESTORED)
#define STANDBY_MISSING C(MEMBER_DOWN), C(CONSENSUS_UNREACHABLE), C(MEMBER_CLONING), C(MEMBER_IN_REPAIR), \
	C(MEMBER_BEING_REPLACED), C(MEMBER_NEEDS_REPAIR), C(MEMBER_HELD), C(MEMBER_KEPT), C(NOT_STREAMING)
#define FAULT C(DISK_HANGS), C(POSTMASTER_HANGS), C(NO_SPACE), C(NO_SESSIONS), C(LOG_BLOCKED)
#define LESS_MARGIN C(NO_SPARE_MEMBER), C(TOO_FEW_MEMBERS), C(FEW_SYNC_STANDBYS)

/*
 * The first row that has a cause for a finding decides.  No effect may lead back to its cause.  A
 * finding with a remedy of its own, such as commits that could go on alone, is no effect.
 */
static const Consequence consequences[] = {
	{CODES(OUT_OF_CLUSTER, C(WORKER_STARTING)), ANYWHERE, CODES(MAJORITY_MISSING, LEADER_MISSING)},
	{CODES(C(SERVER_FAILED)), ANYWHERE, CODES(C(NOT_TAKING_PART))},
	{CODES(MAJORITY_MISSING), ANYWHERE,
		CODES(LEADER_MISSING, PRIMARY_MISSING, WITHOUT_PRIMARY, LESS_MARGIN, C(MEMBER_OUT_OF_REACH),
			  C(NOT_STREAMING), C(COMMITS_WAIT), C(UNREACHED), C(PORT_UNREACHABLE), C(SLOW_FAILOVER))
	},
	{CODES(RESTORE), SAME_MEMBER, CODES(STANDBY_MISSING, C(NO_WAL), C(ROLE_CHANGES), C(PORT_UNREACHABLE))},
	{CODES(C(RESTORE_ORDERED)), SAME_MEMBER, CODES(C(RESTORING))},
	{CODES(C(REPORTS_MISSING), C(MANUAL_FAILOVER)), ANYWHERE, CODES(C(MEMBER_DOWN))},
	{CODES(PRIMARY_MISSING), ANYWHERE, CODES(WITHOUT_PRIMARY, LESS_MARGIN)},
	{CODES(C(MEMBER_CLONING), C(MEMBER_IN_REPAIR)), SAME_MEMBER, CODES(C(NEEDS_REJOIN), C(SLOT_LOST))},
	{CODES(C(NEEDS_REJOIN), C(NEEDS_DECISION), C(NEEDS_UPGRADE), C(PRIMARY_LACKS_COMMITS)), SAME_MEMBER,
		CODES(C(MEMBER_NEEDS_REPAIR), C(MEMBER_HELD), C(NOT_STREAMING))
	},
	{CODES(C(PAUSED)), SAME_MEMBER,
		CODES(C(NO_WAL_PAUSED), C(NOT_STREAMING), C(BEHIND), C(REPLAY_STALLED), C(SLOW_FAILOVER))
	},
	{CODES(C(DELAYED)), SAME_MEMBER, CODES(C(NO_WAL_DELAYED), C(BEHIND), C(SLOW_FAILOVER))},
	{CODES(C(REPLAY_STALLED)), SAME_MEMBER, CODES(C(BEHIND), C(SLOW_FAILOVER))},
	{CODES(C(BEHIND)), SAME_MEMBER, CODES(C(SLOW_FAILOVER))},
	{CODES(FAULT, C(NO_WAL), C(NO_WAL_PAUSED), C(NO_WAL_DELAYED)), SAME_MEMBER, CODES(C(NOT_STREAMING))},
	{CODES(C(MEMBER_DOWN), C(PRIMARY_SILENT), C(PRIMARY_SILENT_PAUSED)), SAME_MEMBER,
		CODES(C(PORT_UNREACHABLE), C(RECEIVE_LAG))
	},
	{CODES(C(MEMBER_DOWN), C(PRIMARY_SILENT), C(PRIMARY_SILENT_PAUSED), C(PORT_UNREACHABLE), RESTORE),
		NAMED_MEMBER, CODES(C(UNREACHED))
	},
	{CODES(STANDBY_MISSING, RESTORE), ANYWHERE, CODES(LESS_MARGIN)},
};

static List *all_findings(const PgraftHealth *health);
static bool has_code(const int *codes, const PgraftFinding *finding);
static PgraftCause *make_cause(const PgraftHealth *health, const PgraftFinding *finding);
static bool merge(PgraftCause *cause, const PgraftCause *other);
static int	find_only_difference(const char *text, const char *name, const char *other,
								 const char *other_name);
static void name_all_members(PgraftCause *cause);

const PgraftFinding *
pgraft_cause_of(const PgraftHealth *health, const PgraftFinding *finding)
{
	for (size_t i = 0; i < lengthof(consequences) && !finding->stands_alone; i++)
	{
		const Consequence *row = &consequences[i];
		uint32		member = row->scope == SAME_MEMBER ? finding->member : finding->about;
		ListCell   *cell;

		if (!has_code(row->effects, finding))
			continue;
		foreach(cell, all_findings(health))
		{
			const PgraftFinding *cause = lfirst(cell);

			if (has_code(row->causes, cause) && (row->scope == ANYWHERE || cause->member == member))
				return pgraft_cause_of(health, cause);
		}
	}
	return finding;
}

List *
pgraft_list_causes(const PgraftHealth *health)
{
	List	   *causes = NIL;
	List	   *critical = NIL;
	List	   *warnings = NIL;
	ListCell   *cell;

	foreach(cell, all_findings(health))
	{
		PgraftCause *cause;
		bool		is_merged = false;

		if (pgraft_cause_of(health, lfirst(cell)) != lfirst(cell))
			continue;
		cause = make_cause(health, lfirst(cell));
		for (int i = 0; i < list_length(causes) && !is_merged; i++)
			is_merged = merge(list_nth(causes, i), cause);
		if (!is_merged)
			causes = lappend(causes, cause);
	}
	foreach(cell, causes)
	{
		PgraftCause *cause = lfirst(cell);

		name_all_members(cause);
		if (cause->severity == PGRAFT_CRITICAL)
			critical = lappend(critical, cause);
		else
			warnings = lappend(warnings, cause);
	}
	return list_concat(critical, warnings);
}

/* Returns the findings of all checks, except those that only say that a check is unknown. */
static List *
all_findings(const PgraftHealth *health)
{
	List	   *findings = NIL;
	ListCell   *cell;

	foreach(cell, health->rows)
	{
		const PgraftHealthRow *row = lfirst(cell);

		if (!row->is_unknown)
			findings = list_concat(findings, row->findings);
	}
	return findings;
}

static bool
has_code(const int *codes, const PgraftFinding *finding)
{
	while (*codes != END && *codes != (int) finding->rule->code)
		codes++;
	return *codes != END;
}

/* Returns a finding as a cause, which is as severe as its worst effect. */
static PgraftCause *
make_cause(const PgraftHealth *health, const PgraftFinding *finding)
{
	PgraftCause *cause = palloc0(sizeof(PgraftCause));
	ListCell   *cell;

	cause->finding = finding;
	cause->text = pgraft_finding_text(finding);
	cause->hint = finding->hint;
	cause->members = list_make1(pgraft_member_name(finding->member));
	cause->name_at = -1;
	if (health->age != NULL && finding->rule->unit != PGRAFT_UNIT_UNREPORTED &&
		finding->member != (uint32) pgraft_node_id)
		cause->text = psprintf("%s  This report is %s.", cause->text, health->age);
	foreach(cell, all_findings(health))
	{
		const PgraftFinding *effect = lfirst(cell);

		if (pgraft_cause_of(health, effect) != finding)
			continue;
		cause->severity = Max(cause->severity, effect->severity);
		if (effect != finding)
			cause->effects = list_append_unique_int(cause->effects, effect->rule->code);
	}
	return cause;
}

/* Makes one cause stand for the other too, if that says the same of another member. */
static bool
merge(PgraftCause *cause, const PgraftCause *other)
{
	const PgraftFinding *finding = cause->finding;

	if (finding->rule != other->finding->rule || finding->member == other->finding->member)
		return false;
	if (finding->is_list_item)
		cause->text = psprintf("%s, %s", cause->text, other->text);
	else
	{
		int			at = find_only_difference(cause->text, linitial(cause->members), other->text,
											  linitial(other->members));

		if (at < 0)
			return false;
		cause->name_at = at;
	}
	cause->members = list_concat(cause->members, other->members);
	cause->severity = Max(cause->severity, other->severity);
	cause->effects = list_concat_unique_int(cause->effects, other->effects);
	cause->hints_differ |= other->hint != NULL &&
		(cause->hint == NULL || strcmp(cause->hint, other->hint) != 0);
	return true;
}

/* Returns where two texts have their members' names, or -1 if they differ in anything else. */
static int
find_only_difference(const char *text, const char *name, const char *other, const char *other_name)
{
	for (const char *at = text; *at != '\0' && (at = strstr(at, name)) != NULL; at++)
		if (strcmp(other, psprintf("%.*s%s%s", (int) (at - text), text, other_name, at + strlen(name))) == 0)
			return (int) (at - text);
	return -1;
}

/* Rewords a merged cause.  "Each of" lets the verbs stay singular. */
static void
name_all_members(PgraftCause *cause)
{
	if (cause->name_at >= 0)
		cause->text = psprintf("%.*s%s of %s%s", cause->name_at, cause->text,
							   cause->name_at == 0 ? "Each" : "each", pgraft_health_join(cause->members),
							   cause->text + cause->name_at + strlen(linitial(cause->members)));
	if (cause->hints_differ && cause->hint != NULL)
		cause->hint = psprintf("%s  The same applies to %s.", cause->hint,
							   pgraft_health_join(list_copy_tail(cause->members, 1)));
}
