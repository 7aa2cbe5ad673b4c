/*-------------------------------------------------------------------------
 *
 * kv_plan.c
 *	  Plans queries on the view pgraft_kv, so that they read only the keys that they need.
 *
 * The view is a call of pgraft_kv_list() without a limit, and PostgreSQL would filter, sort and join
 * the whole list.  This file replaces such a call by a scan (kv_node.c) that knows the conditions on the
 * key (kv_condition.c), the order and the number of rows that the query takes.  For a join, it offers a
 * nested loop that looks up the keys of a batch of outer rows (kv_batch.c).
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

#include "access/sysattr.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/paramassign.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"

#include "pgraft/compat_query.h"

#include "kv_query.h"

#define LIST_ARGUMENTS 4		/* of pgraft_kv_list(): prefix, limit,
								 * consistency, after */
#define MIN_KEYS 1000			/* that the planner assumes */
#define BATCH_ROWS 100000
#define SHORT_BATCH_ROWS 1000	/* if the query may stop early */

typedef struct ScanPath
{
	CustomPath	path;
	FuncExpr   *call;
	PgraftKeyCondition condition;
	Node	   *count;			/* NULL = all rows */
	Node	   *offset;
	int			flags;
	int			param;
	bool		needs_whole_row;
} ScanPath;

typedef struct BatchPath
{
	CustomPath	path;
	PgraftKeyCondition condition;
	int			rows;
	int			param;
} BatchPath;

extern Datum pgraft_sql_kv_list(PG_FUNCTION_ARGS);
extern Datum pgraft_sql_kv_list_checked(PG_FUNCTION_ARGS);

static FuncExpr *list_without_limit(const RangeTblEntry *entry);
static bool describe_column(PlannerInfo *root, RangeTblEntry *entry, AttrNumber column,
							VariableStatData *data);
static void set_scan_path(PlannerInfo *root, RelOptInfo *rel, Index number, RangeTblEntry *entry);
static double estimate_keys(void);
static double rows_passing(PlannerInfo *root, const RelOptInfo *rel, double rows, List *clauses);
static void choose_columns(ScanPath *scan, const RelOptInfo *rel);
static bool choose_order(PlannerInfo *root, ScanPath *scan, Index number);
static bool sees_each_row(const PlannerInfo *root, const RelOptInfo *rel);
static void choose_limit(const PlannerInfo *root, ScanPath *scan);
static void choose_ends(const PlannerInfo *root, ScanPath *scan, Index number);
static bool is_repeatable(Node *expression);
static Plan *plan_scan(PlannerInfo *root, RelOptInfo *rel, CustomPath *path, List *target, List *clauses,
					   List *children);
static Node *count_or_null(Node *count);
static void add_join_paths(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner,
						   JoinType type, JoinPathExtraData *extra);
static Path *make_batch_path(Path *outer, PgraftKeyCondition condition, const ScanPath *scan);
static Plan *plan_batch(PlannerInfo *root, RelOptInfo *rel, CustomPath *path, List *target, List *clauses,
						List *children);

static const CustomPathMethods scan_methods = {.CustomName = "pgraft_kv",.PlanCustomPath = plan_scan};
static const CustomPathMethods batch_methods = {.CustomName = "pgraft_kv batch",.PlanCustomPath = plan_batch};

static set_rel_pathlist_hook_type previous_scan_hook = NULL;
static set_join_pathlist_hook_type previous_join_hook = NULL;
static get_relation_stats_hook_type previous_statistics_hook = NULL;

void
pgraft_kv_install_hook(void)
{
	previous_scan_hook = set_rel_pathlist_hook;
	set_rel_pathlist_hook = set_scan_path;
	previous_join_hook = set_join_pathlist_hook;
	set_join_pathlist_hook = add_join_paths;
	previous_statistics_hook = get_relation_stats_hook;
	get_relation_stats_hook = describe_column;
	RegisterCustomScanMethods(&pgraft_scan_methods);
	RegisterCustomScanMethods(&pgraft_batch_methods);
	pgraft_record_query_starters();
	pgraft_watch_roles_with_grants();
}

/* WITH ORDINALITY counts the rows that a condition removes, too.  Anybody may give our name to a function. */
static FuncExpr *
list_without_limit(const RangeTblEntry *entry)
{
	FuncExpr   *call;
	Const	   *limit;
	char	   *name;
	FmgrInfo	info;

	if (entry->rtekind != RTE_FUNCTION || list_length(entry->functions) != 1 || entry->funcordinality ||
		list_length(entry->eref->colnames) != PGRAFT_LIST_COLUMNS)
		return NULL;
	call = (FuncExpr *) linitial_node(RangeTblFunction, entry->functions)->funcexpr;
	if (!IsA(call, FuncExpr) || list_length(call->args) != LIST_ARGUMENTS)
		return NULL;
	limit = lsecond(call->args);
	if (!IsA(limit, Const) || !limit->constisnull || contain_subplans((Node *) call))
		return NULL;
	name = get_func_name(call->funcid);
	if (name == NULL || strcmp(name, "pgraft_kv_list") != 0)
		return NULL;
	fmgr_info(call->funcid, &info);
	return info.fn_addr == pgraft_sql_kv_list || info.fn_addr == pgraft_sql_kv_list_checked ? call : NULL;
}

/* Keys are unique. */
static bool
describe_column(PlannerInfo *root, RangeTblEntry *entry, AttrNumber column, VariableStatData *data)
{
	if (column != 1 || list_without_limit(entry) == NULL)
		return previous_statistics_hook != NULL && previous_statistics_hook(root, entry, column, data);
	data->isunique = true;
	return true;
}

/* ----------------------------------------------------------------
 * The scan
 * ----------------------------------------------------------------
 */

static void
set_scan_path(PlannerInfo *root, RelOptInfo *rel, Index number, RangeTblEntry *entry)
{
	FuncExpr   *call;
	ScanPath   *scan;
	Path	   *path;
	List	   *used;
	bool		is_sorted;

	if (previous_scan_hook)
		previous_scan_hook(root, rel, number, entry);
	call = list_without_limit(entry);
	if (call == NULL || IS_DUMMY_REL(rel))
		return;
	rel->tuples = estimate_keys();
	rel->rows = rows_passing(root, rel, rel->tuples, rel->baserestrictinfo);

	scan = (ScanPath *) newNode(sizeof(ScanPath), T_CustomPath);
	scan->path.methods = &scan_methods;
	scan->path.flags = CUSTOMPATH_SUPPORT_BACKWARD_SCAN | CUSTOMPATH_SUPPORT_PROJECTION;
	scan->call = call;
	scan->condition = pgraft_plan_key_condition(root, number, rel->baserestrictinfo, NULL, &used);
	if (bms_membership(root->all_baserels) == BMS_MULTIPLE)
		scan->param = assign_special_exec_param(root);

	/* a query that writes keys must not meet them in a later piece */
	if ((root->parse->limitCount != NULL || root->tuple_fraction >= 1) && !root->parse->hasAggs &&
		!contain_volatile_functions((Node *) root->processed_tlist))
		scan->flags |= PGRAFT_SCAN_MAY_STOP;

	path = &scan->path.path;
	path->pathtype = T_CustomScan;
	path->parent = rel;
	path->pathtarget = rel->reltarget;
	path->param_info = get_baserel_parampathinfo(root, rel, rel->lateral_relids);
	path->rows = rel->rows;
	path->total_cost = rows_passing(root, rel, rel->tuples, used) *
		(cpu_tuple_cost + rel->baserestrictcost.per_tuple);
	choose_columns(scan, rel);
	is_sorted = choose_order(root, scan, number);
	if (sees_each_row(root, rel))
	{
		if (root->parse->hasAggs)
			choose_ends(root, scan, number);
		else if (is_sorted)
			choose_limit(root, scan);
	}
	if (scan->count == NULL && !(scan->flags & PGRAFT_SCAN_MAY_STOP))
		path->startup_cost = path->total_cost;
	rel->pathlist = list_make1(path);
}

/* Everybody can see estimates, so they show no more than the order of magnitude of the whole store. */
static double
estimate_keys(void)
{
	PgraftKvStats stats;
	double		keys = MIN_KEYS;

	pgraft_kv_get_stats(&stats);
	while (3 * keys < (double) stats.keys)
		keys *= 10;
	return keys;
}

/* Columns of other relations count as unknown constants. */
static double
rows_passing(PlannerInfo *root, const RelOptInfo *rel, double rows, List *clauses)
{
	return clamp_row_est(rows * clauselist_selectivity(root, clauses, rel->relid, JOIN_INNER, NULL));
}

static void
choose_columns(ScanPath *scan, const RelOptInfo *rel)
{
	Bitmapset  *columns = NULL;

	pull_varattnos((Node *) rel->reltarget->exprs, rel->relid, &columns);
	pull_varattnos((Node *) extract_actual_clauses(rel->baserestrictinfo, false), rel->relid, &columns);
	scan->needs_whole_row = bms_is_member(0 - FirstLowInvalidHeapAttributeNumber, columns);
	if (scan->needs_whole_row || bms_is_member(2 - FirstLowInvalidHeapAttributeNumber, columns))
		scan->flags |= PGRAFT_SCAN_NEEDS_VALUE;
}

/*
 * Follows ORDER BY key if the store has that order.  Returns whether the first rows of the scan are the first
 * of the query.  Further sort keys do not change that, because keys are unique.
 */
static bool
choose_order(PlannerInfo *root, ScanPath *scan, Index number)
{
	const Query *query = root->parse;
	SortGroupClause *clause;
	Expr	   *column;
	Oid			function;

	if (root->sort_pathkeys == NIL)
		return true;
	if (query->sortClause == NIL || query->hasAggs || query->hasWindowFuncs || query->groupingSets != NIL)
		return false;
	clause = linitial(query->sortClause);
	column = (Expr *) get_sortgroupclause_expr(clause, root->processed_tlist);
	function = get_opcode(clause->sortop);
	if (!pgraft_is_key_column(column, number) || (function != F_TEXT_LT && function != F_TEXT_GT) ||
		!pgraft_sorts_like_store(exprCollation((Node *) column)))
		return false;
	scan->path.path.pathkeys = make_pathkeys_for_sortclauses(root, list_make1(clause), root->processed_tlist);
	if (function == F_TEXT_GT)
		scan->flags |= PGRAFT_SCAN_DESCENDING;
	return true;
}

/* Returns whether the rows that pass the filter are exactly the input of the aggregates or the limit. */
static bool
sees_each_row(const PlannerInfo *root, const RelOptInfo *rel)
{
	const Query *query = root->parse;

	return rel->reloptkind == RELOPT_BASEREL && bms_membership(root->all_baserels) == BMS_SINGLETON &&
		rel->joininfo == NIL && query->groupClause == NIL && query->groupingSets == NIL &&
		is_repeatable((Node *) extract_actual_clauses(rel->baserestrictinfo, false));
}

static void
choose_limit(const PlannerInfo *root, ScanPath *scan)
{
	const Query *query = root->parse;
	bool		has_order = scan->path.path.pathkeys != NIL;

	/* without an order of the scan, all rows may be ties */
	if (query->distinctClause != NIL || query->hasWindowFuncs || query->hasTargetSRFs ||
		root->hasHavingQual || (query->limitOption == LIMIT_OPTION_WITH_TIES && !has_order) ||
		!is_repeatable(query->limitCount) || !is_repeatable(query->limitOffset))
		return;
	scan->count = query->limitCount;
	scan->offset = query->limitOffset;
}

/* If all aggregates are min(key) or max(key), they need only the first or the last row. */
static void
choose_ends(const PlannerInfo *root, ScanPath *scan, Index number)
{
	List	   *uses = pull_var_clause((Node *) list_make2(root->processed_tlist, root->parse->havingQual),
									   PVC_INCLUDE_AGGREGATES | PVC_RECURSE_WINDOWFUNCS |
									   PVC_RECURSE_PLACEHOLDERS);
	bool		has_min = false;
	bool		has_max = false;
	Path	   *path = &scan->path.path;
	ListCell   *cell;

	foreach(cell, uses)
	{
		const Aggref *use = lfirst(cell);

		if (!IsA(use, Aggref) || (use->aggfnoid != F_MIN_TEXT && use->aggfnoid != F_MAX_TEXT) ||
			!pgraft_is_key_column(linitial_node(TargetEntry, use->args)->expr, number) ||
			use->aggfilter != NULL || !pgraft_sorts_like_store(use->inputcollid))
			return;
		has_min |= use->aggfnoid == F_MIN_TEXT;
		has_max |= use->aggfnoid == F_MAX_TEXT;
	}
	if (has_max)
		scan->flags |= has_min ? PGRAFT_SCAN_BOTH_ENDS : PGRAFT_SCAN_DESCENDING;
	scan->count = (Node *) makeConst(INT8OID, -1, InvalidOid, sizeof(int64), Int64GetDatum(1),
									 false, FLOAT8PASSBYVAL);
	path->total_cost /= path->rows;
	path->rows = 1;
}

/* Returns whether an expression may be evaluated more often than the query says. */
static bool
is_repeatable(Node *expression)
{
	return !contain_volatile_functions(expression) && !contain_subplans(expression);
}

/* PostgreSQL would open the relation of a scan as a table, so this one describes its own tuples. */
static Plan *
plan_scan(PlannerInfo *root, RelOptInfo *rel, CustomPath *path, List *target, List *clauses, List *children)
{
	const ScanPath *scan = (ScanPath *) path;
	CustomScan *plan = makeNode(CustomScan);
	List	   *columns = NIL;

	(void) children;
	for (int i = 1; i <= PGRAFT_LIST_COLUMNS; i++)
		columns = lappend(columns, makeVar(rel->relid, i, i <= 2 ? TEXTOID : INT8OID, -1,
										   i <= 2 ? DEFAULT_COLLATION_OID : InvalidOid, 0));
	if (scan->needs_whole_row)
		columns = lappend(columns, makeWholeRowVar(planner_rt_fetch(rel->relid, root), rel->relid, 0, false));
	plan->custom_scan_tlist = add_to_flat_tlist(NIL, columns);
	plan->scan.plan.targetlist = target;
	plan->scan.plan.qual = extract_actual_clauses(clauses, false);
	plan->flags = path->flags;
	plan->methods = &pgraft_scan_methods;
	plan->custom_private =
		list_make3(scan->condition.steps, makeInteger(scan->flags), makeInteger(scan->param));
	plan->custom_exprs = list_make3(scan->call, count_or_null(scan->count), count_or_null(scan->offset));
	plan->custom_exprs = list_concat(plan->custom_exprs, scan->condition.values);
	return &plan->scan.plan;
}

static Node *
count_or_null(Node *count)
{
	return count != NULL ? count : (Node *) makeNullConst(INT8OID, -1, InvalidOid);
}

/* ----------------------------------------------------------------
 * Joins
 * ----------------------------------------------------------------
 */

static void
add_join_paths(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner, JoinType type,
			   JoinPathExtraData *extra)
{
	const ScanPath *scan = (ScanPath *) inner->cheapest_total_path;
	JoinType	loop_type = type == JOIN_UNIQUE_OUTER ? JOIN_INNER : type;
	PgraftKeyCondition condition;
	List	   *clauses = NIL;
	List	   *used;
	ScanPath   *lookup;
	Path	   *path;
	ListCell   *cell;

	if (previous_join_hook)
		previous_join_hook(root, join, outer, inner, type, extra);
	if (scan == NULL || !IsA(scan, CustomPath) || scan->path.methods != &scan_methods || !enable_nestloop ||
		inner->reloptkind != RELOPT_BASEREL || inner->lateral_relids != NULL || join->lateral_relids != NULL)
		return;
	if (loop_type != JOIN_INNER && type != JOIN_LEFT && type != JOIN_SEMI && type != JOIN_ANTI)
		return;

	/* in the other encodings, several keys can have the same text */
	if (GetDatabaseEncoding() != PG_UTF8 && pg_database_encoding_max_length() > 1)
		return;
	foreach(cell, extra->restrictlist)
		if (!IS_OUTER_JOIN(loop_type) || !RINFO_IS_PUSHED_DOWN(lfirst_node(RestrictInfo, cell), join->relids))
		clauses = lappend(clauses, lfirst(cell));
	condition = pgraft_plan_key_condition(root, inner->relid, clauses, outer->relids, &used);
	if (used == NIL)
		return;

	lookup = palloc(sizeof(ScanPath));
	*lookup = *scan;
	lookup->flags = (scan->flags & PGRAFT_SCAN_NEEDS_VALUE) | PGRAFT_SCAN_IS_JOINED;
	path = &lookup->path.path;
	path->pathkeys = NIL;
	path->rows = rows_passing(root, inner, inner->rows, used);
	path->startup_cost = 0;
	path->total_cost = (1 + path->rows) * cpu_tuple_cost;

	foreach(cell, outer->pathlist)
	{
		Path	   *rows = lfirst(cell);
		JoinCostWorkspace costs = {0};
		List	   *order;

		if (type == JOIN_UNIQUE_OUTER)
			rows = pgraft_unique_path(root, rows, extra->sjinfo);
		if (rows == NULL || rows->param_info != NULL)
			continue;
		rows = make_batch_path(rows, condition, scan);
		costs.startup_cost = rows->startup_cost;
		costs.total_cost = rows->total_cost + rows->rows * path->total_cost;
		costs.run_cost = costs.total_cost - costs.startup_cost;
		order = build_join_pathkeys(root, join, loop_type, rows->pathkeys);
		add_path(join, (Path *) create_nestloop_path(root, join, loop_type, &costs, extra, rows, path,
													 extra->restrictlist, order, NULL));
	}
}

static Path *
make_batch_path(Path *outer, PgraftKeyCondition condition, const ScanPath *scan)
{
	BatchPath  *batch = palloc0(sizeof(BatchPath));
	Path	   *path = &batch->path.path;

	batch->condition = condition;
	batch->rows = scan->flags & PGRAFT_SCAN_MAY_STOP ? SHORT_BATCH_ROWS : BATCH_ROWS;
	batch->param = scan->param;
	batch->path.methods = &batch_methods;
	batch->path.custom_paths = list_make1(outer);
	*path = *outer;
	path->type = T_CustomPath;
	path->pathtype = T_CustomScan;
	path->parallel_aware = path->parallel_safe = false;
	path->parallel_workers = 0;
	path->startup_cost +=
		(outer->total_cost - outer->startup_cost) * Min(1, batch->rows / Max(outer->rows, 1));
	return path;
}

/* The outer plan has already applied the clauses. */
static Plan *
plan_batch(PlannerInfo *root, RelOptInfo *rel, CustomPath *path, List *target, List *clauses, List *children)
{
	const BatchPath *batch = (BatchPath *) path;
	CustomScan *plan = makeNode(CustomScan);

	(void) root;
	(void) rel;
	(void) clauses;
	plan->scan.plan.targetlist = target;
	plan->custom_scan_tlist = copyObject(((Plan *) linitial(children))->targetlist);
	plan->custom_plans = children;
	plan->methods = &pgraft_batch_methods;
	plan->custom_private =
		list_make3(batch->condition.steps, makeInteger(batch->rows), makeInteger(batch->param));
	plan->custom_exprs = batch->condition.values;
	return &plan->scan.plan;
}
