/*-------------------------------------------------------------------------
 *
 * findings.c
 *	  Creates findings from the rules, and looks up the facts that several checks need.
 *
 * A finding is one rule applied to one member, with the placeholders of its texts filled in.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/findings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include "access/xact.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "pgraft/disk_room.h"
#include "pgraft/session_state.h"
#include "pgraft/slot_copies.h"
#include "pgraft/state_machine.h"

#include "internal.h"

static PgraftFinding *make_finding(const PgraftHealthRule *rule, uint32 member, const char *const *arguments);
static const char *value_text(const PgraftHealthRule *rule, int64 value);
static const char *archiver_text(uint32 fault);
static const char *slot_text(int64 hash);
static const char *session_state_text(int64 value);

const PgraftHealthRow *
pgraft_health_row(const PgraftHealth *health, const char *check)
{
	ListCell   *cell;

	foreach(cell, health->rows)
		if (strcmp(((PgraftHealthRow *) lfirst(cell))->check, check) == 0)
		return lfirst(cell);
	return NULL;
}

char *
pgraft_finding_text(const PgraftFinding *finding)
{
	return finding->rule->unit == PGRAFT_UNIT_UNREPORTED ? finding->detail :
		psprintf("%s %s.", pgraft_member_name(finding->member), finding->detail);
}

bool
pgraft_health_answers(const HealthContext *context, uint32 member)
{
	int			i;

	for (i = 0; i < context->members.n_members; i++)
		if (context->members.members[i].member.id == member)
			return pgraft_member_answers(&context->status, &context->members.members[i]);
	return member == context->self;
}

const PgraftProblems *
pgraft_health_problems_of(const HealthContext *context, uint32 member)
{
	return member == context->self ? &context->local.problems :
		pgraft_ha_problems_of(&context->document, member);
}

const char *
pgraft_health_stored(const char *key)
{
	PgraftKvEntry entry;

	return pgraft_kv_lookup(key, (uint32) strlen(key), &entry) ? entry.value : "";
}

PgraftFinding *
pgraft_health_find(HealthContext *context, PgraftCode code, uint32 member, const char *const *arguments)
{
	const PgraftHealthRule *rule = pgraft_health_rule(code);

	if (rule == NULL)
		elog(ERROR, "health code \"%s\" has no rule", pgraft_code_name(code));
	context->findings = lappend(context->findings, make_finding(rule, member, arguments));
	return llast(context->findings);
}

bool
pgraft_health_take(HealthContext *context, PgraftCode code, uint32 member)
{
	ListCell   *cell;

	foreach(cell, context->findings)
	{
		const PgraftFinding *finding = lfirst(cell);

		if (finding->member == member && finding->rule->code == code)
		{
			context->findings = list_delete_cell(context->findings, cell);
			return true;
		}
	}
	return false;
}

char *
pgraft_health_join(const List *words)
{
	StringInfoData text;

	initStringInfo(&text);
	for (int i = 0; i < list_length(words); i++)
		appendStringInfo(&text, "%s%s", i == 0 ? "" : i == list_length(words) - 1 ? " and " : ", ",
						 (const char *) list_nth(words, i));
	return text.data;
}

List *
pgraft_read_problems(uint32 member, const PgraftProblems *problems)
{
	List	   *findings = NIL;

	for (PgraftCode code = 0; code < PGRAFT_N_REPORTED_CODES; code++)
	{
		const PgraftHealthRule *rule = problems->has[code] ? pgraft_health_rule(code) : NULL;
		const char *arguments[3] = {NULL};
		int64		value = (int64) problems->values[code];
		PgraftFinding *finding;

		if (rule == NULL)
			continue;
		arguments[0] = value_text(rule, value);
		if (PGRAFT_IS_DISK_CODE(code))
			arguments[1] = pgraft_limit_text((int) (problems->values[PGRAFT_CODE_DISK_LIMITS] >>
													PGRAFT_LIMIT_SHIFT(code) & PGRAFT_LIMIT_MASK));
		finding = make_finding(rule, member, arguments);
		finding->about = rule->unit == PGRAFT_UNIT_MEMBER ? (uint32) value : 0;
		if (rule->critical != 0 &&
			(rule->unit == PGRAFT_UNIT_TIME ? value < (int64) time(NULL) + rule->critical :
			 value >= rule->critical))
			finding->severity = PGRAFT_CRITICAL;
		findings = lappend(findings, finding);
	}
	return findings;
}

static PgraftFinding *
make_finding(const PgraftHealthRule *rule, uint32 member, const char *const *arguments)
{
	PgraftFinding *finding = palloc0(sizeof(PgraftFinding));

	finding->rule = rule;
	finding->severity = rule->severity;
	finding->member = member;
	finding->detail = pgraft_health_expand(rule->detail, member, arguments);
	finding->hint = rule->hint != NULL ? pgraft_health_expand(rule->hint, member, arguments) : NULL;
	return finding;
}

char *
pgraft_health_expand(const char *text, uint32 member, const char *const *arguments)
{
	StringInfoData result;

	initStringInfo(&result);
	for (; *text != '\0'; text++)
	{
		const char *value;

		if (*text != '$')
		{
			appendStringInfoChar(&result, *text);
			continue;
		}
		text++;
		value = *text == 'D' ? pgraft_ha_data_argument() : *text == 'M' ? NUMBER(member) :
			*text == 'N' ? pgraft_member_name(member) : arguments[*text - '1'];
		appendStringInfoString(&result, value != NULL ? value : "");
	}
	return result.data;
}

static const char *
value_text(const PgraftHealthRule *rule, int64 value)
{
	switch (rule->unit)
	{
		case PGRAFT_UNIT_MEMBER:
			return pgraft_member_name((uint32) value);
		case PGRAFT_UNIT_PERCENT:
			return psprintf(INT64_FORMAT " %%", value);
		case PGRAFT_UNIT_MB:
			return psprintf(INT64_FORMAT " MB", value);
		case PGRAFT_UNIT_SECONDS:
			return psprintf(INT64_FORMAT " s", value);
		case PGRAFT_UNIT_TIME:
			return psprintf("on %s%s", timestamptz_to_str(time_t_to_timestamptz((pg_time_t) value)),
							value <= (int64) time(NULL) ? " (it has expired)" : "");
		case PGRAFT_UNIT_DATABASE:
			return value == InvalidOid ? "of a shared catalog, or one that replay has read," :
				psprintf("of %s", pgraft_health_database((Oid) value));
		case PGRAFT_UNIT_DATABASES:
			return pgraft_defect_subject(value) != 0 ? pgraft_health_database(pgraft_defect_subject(value)) :
				"a rule of \"pg_hba.conf\"";
		case PGRAFT_UNIT_ARCHIVER:
			return archiver_text(pgraft_defect_subject(value));
		case PGRAFT_UNIT_SLOT:
			return slot_text(value);
		case PGRAFT_UNIT_SESSION_STATE:
			return session_state_text(value);
		case PGRAFT_UNIT_TLS_FAULT:
			return pgraft_tls_fault_text(value);
		case PGRAFT_UNIT_TLS_FILES:
			return pgraft_tls_files_text(value, false);
		default:
			return NUMBER(value);
	}
}

const char *
pgraft_health_database(Oid database)
{
	const char *name = IsTransactionState() ? get_database_name(database) : NULL;

	return name != NULL ? psprintf("database \"%s\"", name) : psprintf("the database with OID %u", database);
}

/* Describes a PgraftArchiverFault.  A newer member may report one that this release does not know. */
static const char *
archiver_text(uint32 fault)
{
	static const char *const texts[] = {
		[PGRAFT_ARCHIVER_WORKS] = "of a fault",
		[PGRAFT_ARCHIVER_NOT_SET] = "\"archive_mode\" is off or \"archive_command\" is empty",
		[PGRAFT_ARCHIVER_SET_TWICE] = "\"archive_command\" and \"archive_library\" are both set",
		[PGRAFT_ARCHIVER_NO_LIBRARY] = "its \"archive_library\" is missing",
		[PGRAFT_ARCHIVER_NO_PROGRAM] = "a program of its \"archive_command\" is missing",
		[PGRAFT_ARCHIVER_NOT_EXECUTABLE] = "a program of its \"archive_command\" is not executable",
		[PGRAFT_ARCHIVER_NO_INTERPRETER] = "the first line of the script in its \"archive_command\" names a missing interpreter, or ends with a carriage return",
		[PGRAFT_ARCHIVER_NO_DIRECTORY] = "the directory in its \"archive_command\" is missing or not writable",
		[PGRAFT_ARCHIVER_NO_REPOSITORY] = "it cannot use the backup repository"
	};

	return texts[fault < lengthof(texts) ? fault : PGRAFT_ARCHIVER_WORKS];
}

/* Names a slot that a member has reported by its hash.  This server has the same slots. */
static const char *
slot_text(int64 hash)
{
	List	   *slots = pgraft_list_logical_slots();
	List	   *permanent = pgraft_ha_permanent_names();
	ListCell   *cell;

	foreach(cell, slots)
	{
		const char *name = NameStr(((PgraftLogicalSlot *) lfirst(cell))->data.name);

		if (pgraft_hash_slot_name(name) == hash)
			return psprintf("the logical slot \"%s\"", name);
	}
	foreach(cell, permanent)
		if (pgraft_hash_slot_name(lfirst(cell)) == hash)
		return psprintf("the permanent slot \"%s\"", (char *) lfirst(cell));
	return "a replication slot";
}

/* Names the role and the kinds that a member has reported.  Without a catalog, it shows the role's OID. */
static const char *
session_state_text(int64 value)
{
	Oid			role = (Oid) (value >> PGRAFT_STATE_KIND_BITS);
	const char *name = IsTransactionState() ? GetUserNameFromId(role, true) : NULL;

	return pgraft_describe_state(name != NULL ? name : psprintf("OID %u", role), (uint32) value);
}
