/*-------------------------------------------------------------------------
 *
 * kv_plan.c
 *	  Makes a query on the view pgraft_kv read only the keys that it needs.
 *
 * The view lists all keys, and PostgreSQL would filter the list.  So this file gives the
 * planner a call that lists fewer keys, and keeps the filter.
 *
 *	key = 'x'				the first of all keys that begin with 'x'
 *	key IN ('x', 'y')		pgraft_kv_entries()
 *	key LIKE 'x%y'			the keys that begin with 'x', if the pattern is a constant
 *	starts_with(key, 'x')	the same, also as key ^@ 'x'
 *	LIMIT 5					five keys, if the query returns each row of the list as it comes
 *
 * The store compares bytes.  So do these conditions, unless their collation is
 * nondeterministic.
 *
 * Runs in backends, while they plan.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_plan.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_collation.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "pgraft/compat.h"

#include "kv_support.h"

#define LIST_ARGUMENTS 4		/* of pgraft_kv_list(): prefix, limit,
								 * consistency, after */

/* A later kind is expected to leave fewer keys. */
typedef enum ConditionKind
{
	CONDITION_NONE,
	CONDITION_PATTERN,			/* only some keys with the prefix match */
	CONDITION_PREFIX,
	CONDITION_KEYS,
	CONDITION_KEY
} ConditionKind;

typedef struct Condition
{
	ConditionKind kind;
	Expr	   *value;			/* is known before the first row */
} Condition;

extern Datum pgraft_sql_kv_list(PG_FUNCTION_ARGS);
extern Datum pgraft_sql_kv_list_checked(PG_FUNCTION_ARGS);
extern Datum pgraft_sql_kv_entries(PG_FUNCTION_ARGS);
extern Datum pgraft_sql_kv_entries_checked(PG_FUNCTION_ARGS);

static void set_pathlist(PlannerInfo *root, RelOptInfo *rel, Index number, RangeTblEntry *entry);
static FuncExpr *list_without_limit(const RangeTblEntry *entry);
static bool is_function(Oid function, PGFunction address, PGFunction checked);
static bool lists_all(const FuncExpr *call);
static Condition best_condition(const RelOptInfo *rel, Index number);
static Condition read_clause(const Expr *clause, Index number);
static Condition read_call(Oid function, Oid collation, const List *arguments, Index number);
static Condition read_pattern(const Expr *pattern);
static bool is_key(const Expr *column, Index number);
static void call_entries(PlannerInfo *root, FuncExpr *call, Expr *keys);
static int64 rows_wanted(const PlannerInfo *root, const RelOptInfo *rel);
static int64 read_count(const Node *count);
static bool is_null(const Node *node);
static Expr *as_prefix(Expr *key);
static Expr *make_text(const char *value);

static const Condition no_condition = {CONDITION_NONE, NULL};
static set_rel_pathlist_hook_type previous_hook = NULL;

void
pgraft_kv_install_hook(void)
{
	previous_hook = set_rel_pathlist_hook;
	set_rel_pathlist_hook = set_pathlist;
	pgraft_record_query_starters();
	pgraft_watch_roles_with_grants();
}

static void
set_pathlist(PlannerInfo *root, RelOptInfo *rel, Index number, RangeTblEntry *entry)
{
	FuncExpr   *call;
	Condition	condition;
	int64		limit = -1;

	if (previous_hook)
		previous_hook(root, rel, number, entry);
	call = list_without_limit(entry);
	if (call == NULL)
		return;
	condition = lists_all(call) ? best_condition(rel, number) : no_condition;
	if (condition.kind == CONDITION_KEYS)
	{
		call_entries(root, call, condition.value);
		return;
	}

	if (condition.kind != CONDITION_NONE)
		linitial(call->args) = as_prefix(condition.value);
	if (condition.kind == CONDITION_KEY)
		limit = 1;
	else if (list_length(rel->baserestrictinfo) == (condition.kind == CONDITION_PREFIX ? 1 : 0))
		limit = rows_wanted(root, rel);
	if (limit >= 0)
		lsecond(call->args) = makeConst(INT8OID, -1, InvalidOid, sizeof(int64), Int64GetDatum(limit),
										false, FLOAT8PASSBYVAL);
}

/* ----------------------------------------------------------------
 * The call
 * ----------------------------------------------------------------
 */

/* WITH ORDINALITY counts the rows that a condition removes, too. */
static FuncExpr *
list_without_limit(const RangeTblEntry *entry)
{
	FuncExpr   *call;
	char	   *name;

	if (entry->rtekind != RTE_FUNCTION || list_length(entry->functions) != 1 || entry->funcordinality)
		return NULL;
	call = (FuncExpr *) linitial_node(RangeTblFunction, entry->functions)->funcexpr;
	if (!IsA(call, FuncExpr) || list_length(call->args) != LIST_ARGUMENTS || !is_null(lsecond(call->args)))
		return NULL;
	name = get_func_name(call->funcid);
	if (name == NULL || strcmp(name, "pgraft_kv_list") != 0 ||
		!is_function(call->funcid, pgraft_sql_kv_list, pgraft_sql_kv_list_checked))
		return NULL;
	return call;
}

/* Anybody may give one of our names to a function. */
static bool
is_function(Oid function, PGFunction address, PGFunction checked)
{
	FmgrInfo	info;

	fmgr_info(function, &info);
	return info.fn_addr == address || info.fn_addr == checked;
}

static bool
lists_all(const FuncExpr *call)
{
	const Const *prefix = linitial(call->args);

	return IsA(prefix, Const) && prefix->consttype == TEXTOID && !prefix->constisnull &&
		VARSIZE_ANY_EXHDR(DatumGetPointer(prefix->constvalue)) == 0 && is_null(lfourth(call->args));
}

/* Older SQL objects lack that function, and a role may have other keys through it than in a list. */
static void
call_entries(PlannerInfo *root, FuncExpr *call, Expr *keys)
{
	static const Oid types[] = {TEXTARRAYOID, TEXTOID};
	Oid			function;

	function = GetSysCacheOid3(PROCNAMEARGSNSP, Anum_pg_proc_oid, CStringGetDatum("pgraft_kv_entries"),
							   PointerGetDatum(buildoidvector(types, lengthof(types))),
							   ObjectIdGetDatum(get_func_namespace(call->funcid)));
	root->glob->dependsOnRole = true;
	if (!OidIsValid(function) ||
		!is_function(function, pgraft_sql_kv_entries, pgraft_sql_kv_entries_checked) ||
		!DatumGetBool(DirectFunctionCall2(has_function_privilege_id, ObjectIdGetDatum(function),
										  CStringGetTextDatum("EXECUTE"))) ||
		pgraft_has_all_keys(function, GetUserId()) != pgraft_has_all_keys(call->funcid, GetUserId()))
		return;
	call->funcid = function;
	call->args = list_make2(keys, lthird(call->args));
}

/* ----------------------------------------------------------------
 * Conditions
 * ----------------------------------------------------------------
 */

static Condition
best_condition(const RelOptInfo *rel, Index number)
{
	Condition	best = no_condition;
	ListCell   *cell;

	foreach(cell, rel->baserestrictinfo)
	{
		Condition	condition = read_clause(lfirst_node(RestrictInfo, cell)->clause, number);

		if (condition.kind > best.kind && is_pseudo_constant_clause((Node *) condition.value))
			best = condition;
	}
	return best;
}

static Condition
read_clause(const Expr *clause, Index number)
{
	if (IsA(clause, OpExpr))
	{
		const OpExpr *op = (const OpExpr *) clause;

		return read_call(get_opcode(op->opno), op->inputcollid, op->args, number);
	}
	if (IsA(clause, FuncExpr))
	{
		const FuncExpr *call = (const FuncExpr *) clause;

		return read_call(call->funcid, call->inputcollid, call->args, number);
	}
	if (IsA(clause, ScalarArrayOpExpr))
	{
		const ScalarArrayOpExpr *op = (const ScalarArrayOpExpr *) clause;
		Condition	condition = {CONDITION_KEYS, lsecond(op->args)};

		if (op->useOr && op->opno == TextEqualOperator && is_key(linitial(op->args), number) &&
			OidIsValid(op->inputcollid) && get_collation_isdeterministic(op->inputcollid) &&
			exprType((Node *) condition.value) == TEXTARRAYOID)
			return condition;
	}
	return no_condition;
}

static Condition
read_call(Oid function, Oid collation, const List *arguments, Index number)
{
	Condition	condition = {CONDITION_KEY, NULL};

	if ((function != F_TEXTEQ && function != F_STARTS_WITH && function != F_TEXTLIKE) ||
		!OidIsValid(collation) || !get_collation_isdeterministic(collation))
		return no_condition;
	if (is_key(linitial(arguments), number))
		condition.value = lsecond(arguments);
	else if (function == F_TEXTEQ && is_key(lsecond(arguments), number))
		condition.value = linitial(arguments);
	else
		return no_condition;
	if (function == F_TEXTEQ)
		return condition;

	/* in these encodings a prefix can end within a character of the store */
	if (GetDatabaseEncoding() == PG_SQL_ASCII || GetDatabaseEncoding() == PG_EUC_JIS_2004)
		return no_condition;
	condition.kind = CONDITION_PREFIX;
	return function == F_TEXTLIKE ? read_pattern(condition.value) : condition;
}

/* In a database's encoding, no byte of a longer character looks like a wildcard. */
static Condition
read_pattern(const Expr *pattern)
{
	const Const *constant = (const Const *) pattern;
	Condition	condition;
	StringInfoData prefix;
	const char *p;

	if (!IsA(pattern, Const) || constant->constisnull)
		return no_condition;
	initStringInfo(&prefix);
	for (p = TextDatumGetCString(constant->constvalue); *p != '\0' && *p != '%' && *p != '_'; p++)
	{
		if (*p == '\\' && *++p == '\0')
			return no_condition;
		appendStringInfoChar(&prefix, *p);
	}
	if (*p == '\0')
		condition.kind = CONDITION_KEY;
	else
		condition.kind = strcmp(p, "%") == 0 ? CONDITION_PREFIX : CONDITION_PATTERN;
	condition.value = make_text(prefix.data);
	return condition;
}

static bool
is_key(const Expr *column, Index number)
{
	const Var  *var;

	if (IsA(column, RelabelType))
		column = ((const RelabelType *) column)->arg;
	var = (const Var *) column;
	return IsA(var, Var) && var->varno == (int) number && var->varattno == 1 && var->varlevelsup == 0;
}

/* ----------------------------------------------------------------
 * Limits
 * ----------------------------------------------------------------
 */

/*
 * The rows that the query takes from a list of which it filters none; -1 = all.  limit_tuples
 * is not positive if the query groups rows or multiplies them.  Its value is an estimate.
 */
static int64
rows_wanted(const PlannerInfo *root, const RelOptInfo *rel)
{
	const Query *query = root->parse;
	int64		count = read_count(query->limitCount);
	int64		offset = query->limitOffset != NULL ? read_count(query->limitOffset) : 0;

	if (root->limit_tuples <= 0 || query->sortClause != NIL || rel->reloptkind != RELOPT_BASEREL ||
		bms_membership(root->all_baserels) != BMS_SINGLETON || rel->joininfo != NIL ||
		count < 0 || offset < 0)
		return -1;
	return count + offset;
}

/* -1 unless it is a constant that can be added to another one. */
static int64
read_count(const Node *count)
{
	int64		value;

	if (count == NULL || !IsA(count, Const) || is_null(count))
		return -1;
	value = DatumGetInt64(((const Const *) count)->constvalue);
	return value >= 0 && value <= PG_INT32_MAX ? value : -1;
}

/* ----------------------------------------------------------------
 * Expressions
 * ----------------------------------------------------------------
 */

static bool
is_null(const Node *node)
{
	return IsA(node, Const) && ((const Const *) node)->constisnull;
}

/* No key is null, but a parameter may be, which pgraft_kv_list() would refuse. */
static Expr *
as_prefix(Expr *key)
{
	CoalesceExpr *prefix = makeNode(CoalesceExpr);

	prefix->coalescetype = TEXTOID;
	prefix->coalescecollid = exprCollation((Node *) key);
	prefix->args = list_make2(key, make_text(""));
	prefix->location = -1;
	return (Expr *) prefix;
}

static Expr *
make_text(const char *value)
{
	return (Expr *) makeConst(TEXTOID, -1, DEFAULT_COLLATION_OID, -1, CStringGetTextDatum(value),
							  false, false);
}
