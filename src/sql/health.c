/*-------------------------------------------------------------------------
 *
 * health.c
 *	  The rows of the view pgraft_health, and the facts from which the view of version 1.1
 *	  draws its own conclusions.
 *
 * Called in backends, on any member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/health.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/json.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/ha_problems.h"
#include "pgraft/health.h"
#include "pgraft/settings.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_health_checks);
PG_FUNCTION_INFO_V1(pgraft_sql_health_findings);
PG_FUNCTION_INFO_V1(pgraft_sql_problems);
PG_FUNCTION_INFO_V1(pgraft_sql_resilience);
PG_FUNCTION_INFO_V1(pgraft_sql_majority);

static void add_problems(FunctionCallInfo fcinfo, uint32 id, const PgraftProblems *problems);
static const char *show_summary(void);
static void append_cause(StringInfo json, const PgraftCause *cause);
static void append_field(StringInfo json, const char *before, const char *value);

Datum
pgraft_sql_health_checks(PG_FUNCTION_ARGS)
{
	ListCell   *cell;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	foreach(cell, pgraft_check_health()->rows)
	{
		const PgraftHealthRow *check = lfirst(cell);
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_string(&row, check->check);
		pgraft_row_string(&row, pgraft_severity_name(check->severity));
		pgraft_row_string(&row, check->detail);
		pgraft_row_string(&row, check->hint);
		pgraft_row_string(&row, check->code);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

Datum
pgraft_sql_health_findings(PG_FUNCTION_ARGS)
{
	ListCell   *checks;
	ListCell   *findings;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	foreach(checks, pgraft_check_health()->rows)
	{
		const PgraftHealthRow *check = lfirst(checks);

		foreach(findings, check->findings)
		{
			const PgraftFinding *finding = lfirst(findings);
			PgraftRow	row;

			pgraft_row_begin(&row);
			pgraft_row_string(&row, check->check);
			pgraft_row_string(&row, pgraft_severity_name(finding->severity));
			pgraft_row_string(&row, pgraft_code_name(finding->rule->code));
			pgraft_row_id(&row, finding->member);
			pgraft_row_string(&row, pgraft_finding_text(finding));
			pgraft_row_string(&row, finding->hint);
			pgraft_row_store(&row, fcinfo);
		}
	}
	return (Datum) 0;
}

/* ----------------------------------------------------------------
 * The summary
 * ----------------------------------------------------------------
 */

static bool is_requested = false;	/* pgraft.health_summary */

/* A setting works with the SQL objects of any release, which a witness never updates. */
void
pgraft_define_health_summary(void)
{
	DefineCustomBoolVariable("pgraft.health_summary",
							 "Shows members of pgraft_monitor whether anybody can write, and the causes of all problems.",
							 NULL,
							 &is_requested,
							 false,
							 PGC_USERSET, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							 NULL, NULL, show_summary);
}

/* Runs all checks, but only on request: PostgreSQL 15 also calls this for each read of pg_settings. */
static const char *
show_summary(void)
{
	static const char *const writes[] = {
		[PGRAFT_WRITES_UNKNOWN] = "unknown",[PGRAFT_WRITES_NO] = "no",[PGRAFT_WRITES_YES] = "yes"
	};
	const PgraftHealth *health;
	StringInfoData json;
	ListCell   *cell;

	if (!is_requested || !OidIsValid(MyDatabaseId) ||
		!has_privs_of_role(GetUserId(), get_role_oid("pgraft_monitor", true)))
		return "";
	health = pgraft_check_health();
	initStringInfo(&json);
	append_field(&json, "{\"writable\": ", writes[health->writes]);
	append_field(&json, ", \"verdict\": ", health->verdict);
	append_field(&json, ", \"unknown\": ", health->unknown);
	appendStringInfoString(&json, ", \"causes\": [");
	foreach(cell, pgraft_list_causes(health))
	{
		appendStringInfoString(&json, foreach_current_index(cell) > 0 ? ", " : "");
		append_cause(&json, lfirst(cell));
	}
	return psprintf("%s]}", json.data);
}

static void
append_cause(StringInfo json, const PgraftCause *cause)
{
	append_field(json, "{\"status\": ", pgraft_severity_name(cause->severity));
	append_field(json, ", \"check_name\": ", cause->finding->rule->check);
	append_field(json, ", \"detail\": ", cause->text);
	append_field(json, ", \"hint\": ", cause->hint);
	append_field(json, ", \"code\": ", pgraft_code_name(cause->finding->rule->code));
	appendStringInfoString(json, ", \"effects\": [");
	for (int i = 0; i < list_length(cause->effects); i++)
		append_field(json, i > 0 ? ", " : "", pgraft_code_name((PgraftCode) list_nth_int(cause->effects, i)));
	appendStringInfoString(json, "]}");
}

/* Appends a piece of JSON, and then a string or null. */
static void
append_field(StringInfo json, const char *before, const char *value)
{
	appendStringInfoString(json, before);
	if (value == NULL)
		appendStringInfoString(json, "null");
	else
		escape_json(json, value);
}

/* ----------------------------------------------------------------
 * Problems
 * ----------------------------------------------------------------
 */

/*
 * A row for each; of this server those of now, of others as the cluster knows them.  The
 * last word of one that is gone says nothing of today.
 */
Datum
pgraft_sql_problems(PG_FUNCTION_ARGS)
{
	PgraftHaLocal local;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
	{
		add_problems(fcinfo, (uint32) pgraft_node_id, pgraft_find_consensus_problems());
		return (Datum) 0;
	}
	pgraft_ha_read_local(&local);
	add_problems(fcinfo, (uint32) pgraft_node_id, &local.problems);
	pgraft_each_report(fcinfo, add_problems);
	return (Datum) 0;
}

void
pgraft_each_report(FunctionCallInfo fcinfo, PgraftReportReader reader)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	PgraftStatus status;
	int			i;

	pgraft_ha_read_document(document);
	pgraft_read_status(&status);
	pgraft_read_members(members);
	for (i = 0; i < members->n_members; i++)
	{
		const PgraftHaMember *member = pgraft_ha_find_member(document, members->members[i].member.id);

		if (member != NULL && member->id != (uint32) pgraft_node_id &&
			pgraft_member_answers(&status, &members->members[i]))
			reader(fcinfo, member->id, &member->problems);
	}
}

static void
add_problems(FunctionCallInfo fcinfo, uint32 id, const PgraftProblems *problems)
{
	ListCell   *cell;

	foreach(cell, pgraft_read_problems(id, problems))
	{
		const PgraftFinding *problem = lfirst(cell);
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_int(&row, (int) id);
		pgraft_row_string(&row, problem->rule->check);
		pgraft_row_string(&row, pgraft_severity_name(problem->severity));
		pgraft_row_string(&row, problem->detail);
		pgraft_row_string(&row, problem->hint);
		pgraft_row_store(&row, fcinfo);
	}
}

/* ----------------------------------------------------------------
 * The cluster as seen from here
 * ----------------------------------------------------------------
 */

/*
 * confirmed: a majority has been heard lately, so what this server knows of the cluster
 * is true.  may_fail: how many more members can be lost at once, < 0 = too many are.
 */
Datum
pgraft_sql_resilience(PG_FUNCTION_ARGS)
{
	PgraftStatus status;
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	PgraftRow	row;

	pgraft_require_preloaded();
	pgraft_read_status(&status);
	pgraft_read_members(members);
	memset(document, 0, sizeof(*document));
	if (pgraft_ha_shared != NULL)
		pgraft_ha_read_document(document);
	pgraft_row_begin(&row);
	pgraft_row_bool(&row, pgraft_is_confirmed(&status));
	pgraft_row_int(&row, pgraft_count_spare_members(&status, members, document));
	pgraft_row_string(&row, pgraft_ha_data_argument());
	return pgraft_row_result(&row, fcinfo);
}

Datum
pgraft_sql_majority(PG_FUNCTION_ARGS)
{
	PgraftStatus status;

	(void) fcinfo;
	pgraft_require_preloaded();
	pgraft_read_status(&status);
	PG_RETURN_TEXT_P(cstring_to_text(pgraft_majority_name(pgraft_find_majority(&status))));
}
