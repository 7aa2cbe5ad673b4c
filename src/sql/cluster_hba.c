/*-------------------------------------------------------------------------
 *
 * cluster_hba.c
 *	  SQL functions that read and change the rules of pg_hba.conf that all members share.
 *
 * "pgraftctl hba" has each member check the new rules, and then replaces them once.  The rules are
 * bytes, as the file is.  They can contain secrets, and they decide who is a superuser.  So these
 * functions check privileges themselves: a GRANT on all functions of a schema must not open them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/cluster_hba.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"

#include "pgraft/client_filter.h"
#include "pgraft/ha.h"
#include "pgraft/hba_meaning.h"
#include "pgraft/hba_text.h"
#include "pgraft/remedies.h"
#include "pgraft/settings.h"
#include "pgraft/text.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_hba);
PG_FUNCTION_INFO_V1(pgraft_sql_hba_status);
PG_FUNCTION_INFO_V1(pgraft_sql_check_hba);
PG_FUNCTION_INFO_V1(pgraft_sql_set_hba);

static void require_ha_mode(void);
static void require_reader(void);
static char *check_rules(FunctionCallInfo fcinfo, bool warn);
static int	hint_at_prefix_length(const char *rules);
static void warn_of_earlier_rule(const PgraftHbaPlan *plan);

/* If the store has lost the rules, this member's file has them until the primary puts them back. */
Datum
pgraft_sql_hba(PG_FUNCTION_ARGS)
{
	PgraftKvEntry entry;
	PgraftRow	row;

	require_reader();
	pgraft_prepare_read(true);
	if (!pgraft_kv_lookup(PGRAFT_HBA_KEY, strlen(PGRAFT_HBA_KEY), &entry))
	{
		char	   *file = pgraft_read_hba();

		entry.value = file != NULL ? pgraft_hba_shared_rules(file) : NULL;
		entry.mod_revision = 0;
	}
	pgraft_row_begin(&row);
	pgraft_row_datum(&row, CStringGetTextDatum(entry.value != NULL ? entry.value : ""));
	pgraft_row_u64(&row, entry.mod_revision);
	return pgraft_row_result(&row, fcinfo);
}

Datum
pgraft_sql_hba_status(PG_FUNCTION_ARGS)
{
	PgraftHaLocal local;
	PgraftRow	row;

	require_reader();
	pgraft_ha_read_local(&local);
	pgraft_row_begin(&row);
	pgraft_row_u64(&row, local.hba_revision);
	pgraft_row_string(&row, local.hba_failure);
	return pgraft_row_result(&row, fcinfo);
}

Datum
pgraft_sql_check_hba(PG_FUNCTION_ARGS)
{
	(void) check_rules(fcinfo, true);
	PG_RETURN_VOID();
}

Datum
pgraft_sql_set_hba(PG_FUNCTION_ARGS)
{
	PgraftCommand command;
	PgraftCall	call;

	pgraft_argument_required(fcinfo, 1, "expected_revision");
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_COMMAND_KV_CAS;
	command.key = PGRAFT_HBA_KEY;
	command.key_length = strlen(PGRAFT_HBA_KEY);
	command.value = check_rules(fcinfo, false);
	command.value_length = (uint32) strlen(command.value);
	command.expected = (uint64) PG_GETARG_INT64(1);
	call = pgraft_propose_recorded(&command, pgraft_audit("set_hba", 0, NULL));
	if (!call.flag)
		PG_RETURN_NULL();
	PG_RETURN_INT64((int64) call.value);
}

static void
require_ha_mode(void)
{
	pgraft_require_preloaded();
	if (pgraft_ha_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this server does not run in HA mode"),
				 errhint("Edit \"pg_hba.conf\" on each member.")));
}

static void
require_reader(void)
{
	if (!DatumGetBool(DirectFunctionCall2(has_function_privilege_id, ObjectIdGetDatum(F_PG_HBA_FILE_RULES),
										  CStringGetTextDatum("EXECUTE"))))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to read the shared rules of \"pg_hba.conf\""),
				 errhint("Connect as a superuser, or as a role that may call pg_hba_file_rules().")));
	require_ha_mode();
}

PgraftHbaPlan *
pgraft_plan_given_rules(FunctionCallInfo fcinfo, char **stored)
{
	PgraftHaLocal local;
	PgraftHbaPlan *plan;
	PgraftBytes given;
	PgraftError error;
	const char *start;
	char	   *rules;

	if (!superuser())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to change the shared rules of \"pg_hba.conf\""),
				 errhint("Connect as a superuser.")));
	require_ha_mode();
	pgraft_prepare_read(true);
	given = pgraft_argument_bytea(fcinfo, 0, "rules");
	start = pgraft_accept_text(given.data, given.length, PG_SQL_ASCII, "the rules", 1, &error);
	if (start == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s", error.message),
				 errhint("%s", error.hint)));
	rules = pgraft_hba_clean(pnstrdup(start, given.length - (size_t) (start - given.data)));
	pgraft_ha_read_local(&local);
	plan = pgraft_plan_hba(rules, local.role == PGRAFT_HA_ROLE_WITNESS);
	if (plan->error != NULL || plan->useless != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s", plan->error != NULL ? plan->error : plan->useless),
				 hint_at_prefix_length(rules)));
	if (stored != NULL)
		*stored = rules;
	return plan;
}

/* Returns the first argument as it is stored.  Raises an error unless this member can use it. */
static char *
check_rules(FunctionCallInfo fcinfo, bool warn)
{
	char	   *rules;
	PgraftHbaPlan *plan = pgraft_plan_given_rules(fcinfo, &rules);
	PgraftHaLocal local;

	pgraft_ha_read_local(&local);
	pgraft_check_hba_logins(plan);
	if (warn && local.role != PGRAFT_HA_ROLE_WITNESS)
	{
		pgraft_warn_of_shadowed_rules(plan);
		pgraft_warn_of_missing_maps(plan);
		pgraft_warn_of_rejects(plan);
	}
	if (warn && rules[0] != '\0' && local.role != PGRAFT_HA_ROLE_WITNESS)
		warn_of_earlier_rule(plan);
	return rules;
}

/* Adds a hint to the error if an IP address has neither a prefix length nor a netmask.  Returns 0. */
static int
hint_at_prefix_length(const char *rules)
{
	PgraftHbaLine line = {0};

	while (pgraft_hba_next_line(rules, &line))
	{
		const char *address = pgraft_hba_split(line.joined).address;
		const char *mask = strchr(address, ' ');

		if (mask != NULL && address[0] != '"' && strpbrk(mask, ".:") == NULL)
		{
			address = pnstrdup(address, mask - address);
			return errhint("An IP address needs a prefix length.  For one host, write \"%s/%d\" on line %d.",
						   address, strchr(address, ':') != NULL ? 128 : 32, line.number);
		}
	}
	return 0;
}

/* A shared "reject" has no effect on a login that one of the member's own rules admits first. */
static void
warn_of_earlier_rule(const PgraftHbaPlan *plan)
{
	PgraftHbaLine line = {0};

	while (pgraft_hba_next_line(plan->wanted, &line) && line.number < plan->first_line)
	{
		PgraftHbaRule rule = pgraft_hba_split(line.joined);

		if (rule.type[0] == '\0' || pgraft_hba_admits_members(&rule))
			continue;
		ereport(WARNING,
				(errmsg("on member %d, line %d of \"%s\" takes precedence over the shared rules",
						pgraft_node_id, line.number, HbaFileName),
				 errhint("Unless you want that, move the rules for \"+pgraft_replication\", "
						 "and then the block of shared rules, to the top of that file.")));
		return;
	}
}
