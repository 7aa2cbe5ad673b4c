/*-------------------------------------------------------------------------
 *
 * kv_condition.c
 *	  Turns the clauses of a query on pgraft_kv into the set of keys that it must read.
 *
 * The planner translates the clauses into steps, in prefix order, and into expressions for their
 * values.  The executor evaluates those, so parameters work like constants.  The set may be too large,
 * because the clauses remain as a filter.  No function of the query sees a row here.
 *
 * The store compares the bytes of UTF-8.  Equality and patterns agree with that unless their collation
 * is nondeterministic.  A bound does only if both the collation and the encoding sort by code point.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_condition.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <langinfo.h>
#include <locale.h>

#include "access/htup_details.h"
#include "catalog/namespace.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_database.h"
#include "catalog/pg_type.h"
#include "common/string.h"
#include "executor/executor.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "kv_query.h"

#define PROVIDER_BUILTIN 'b'	/* since PostgreSQL 17 */

typedef enum Step
{
	STEP_NONE,
	STEP_AND,					/* these two are followed by a count */
	STEP_OR,
	STEP_BOOLEAN,				/* all keys, or none */
	STEP_ANY,					/* the next step has an array of values */
	STEP_EQUAL,					/* from here on followed by a collation */
	STEP_PREFIX,
	STEP_LIKE,
	STEP_REGEX,
	STEP_LESS,
	STEP_AT_MOST,
	STEP_AT_LEAST,
	STEP_GREATER
} Step;

typedef struct Translation
{
	PlannerInfo *root;
	Index		list;
	Relids		known;
	PgraftKeyCondition result;
} Translation;

typedef struct Evaluation
{
	const PgraftKeyCondition *condition;
	ExprContext *context;
	const PgraftAccess *access; /* NULL = no warning, or no further one */
	int			next_step;
	int			next_value;
	bool		is_decided;		/* so values are skipped, and count as null */
} Evaluation;

static bool locale_sorts_bytes(const char *name);
static bool translate_clause(Translation *t, Expr *clause);
static bool translate_boolean(Translation *t, const BoolExpr *clause);
static bool translate_call(Translation *t, Oid function, Oid collation, const List *arguments, bool is_array);
static Step step_of(Oid function, Oid collation);
static bool is_known(const Translation *t, Expr *value);
static void add_step(Translation *t, int step);
static bool evaluate(Evaluation *e, PgraftKvSpans *set);
static int	next_step(Evaluation *e);
static bool next_value(Evaluation *e, Datum *value);
static void add_matches(Evaluation *e, PgraftKvSpans *set, Step step, Oid collation, Datum value,
						bool in_array);
static char *fixed_part(char *pattern, bool *is_whole);
static bool to_store(const char *string, PgraftText *key);

/* ----------------------------------------------------------------
 * The order of keys
 * ----------------------------------------------------------------
 */

bool
pgraft_sorts_like_store(Oid collation)
{
	int			encoding = GetDatabaseEncoding();
	bool		is_default = collation == DEFAULT_COLLATION_OID;
	int			cache = is_default ? DATABASEOID : COLLOID;
	HeapTuple	tuple;
	Datum		name;
	bool		is_null;
	char		provider;
	bool		result;

	if (!OidIsValid(collation) || (encoding != PG_UTF8 && encoding != PG_SQL_ASCII && encoding != PG_LATIN1))
		return false;
	tuple = SearchSysCache1(cache, ObjectIdGetDatum(is_default ? MyDatabaseId : collation));
	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for collation %u", collation);
	provider = is_default ? ((Form_pg_database) GETSTRUCT(tuple))->datlocprovider :
		((Form_pg_collation) GETSTRUCT(tuple))->collprovider;
	name = SysCacheGetAttr(cache, tuple,
						   is_default ? Anum_pg_database_datcollate : Anum_pg_collation_collcollate,
						   &is_null);
	result = provider == PROVIDER_BUILTIN ||
		(provider == COLLPROVIDER_LIBC && !is_null && locale_sorts_bytes(TextDatumGetCString(name)));
	ReleaseSysCache(tuple);
	return result;
}

/* In a locale without rules, glibc's strcoll() is strcmp().  C.UTF-8 is one since glibc 2.35. */
static bool
locale_sorts_bytes(const char *name)
{
	bool		result = strcmp(name, "C") == 0 || strcmp(name, "POSIX") == 0;
#ifdef __GLIBC__
	locale_t	locale = result ? (locale_t) 0 : newlocale(LC_COLLATE_MASK, name, (locale_t) 0);

	if (locale != (locale_t) 0)
	{
		char	   *answer = nl_langinfo_l(_NL_COLLATE_NRULES, locale);
		uint32		rules;

		/* the number is in the first bytes of the pointer */
		memcpy(&rules, &answer, sizeof(rules));
		result = rules == 0;
		freelocale(locale);
	}
#endif
	return result;
}

/* ----------------------------------------------------------------
 * Planning
 * ----------------------------------------------------------------
 */

bool
pgraft_is_key_column(const Expr *column, Index list)
{
	const Var  *var;

	while (IsA(column, RelabelType))
		column = ((const RelabelType *) column)->arg;
	var = (const Var *) column;
	return IsA(var, Var) && (Index) var->varno == list && var->varattno == 1 && var->varlevelsup == 0;
}

PgraftKeyCondition
pgraft_plan_key_condition(PlannerInfo *root, Index list, List *clauses, Relids known, List **used)
{
	Translation t = {root, list, known, {NIL, NIL}};
	ListCell   *cell;

	*used = NIL;
	foreach(cell, clauses)
		if (translate_clause(&t, lfirst_node(RestrictInfo, cell)->clause))
		*used = lappend(*used, lfirst(cell));
	if (*used != NIL)
		t.result.steps = list_concat(list_make2_int(STEP_AND, list_length(*used)), t.result.steps);
	return t.result;
}

/* Adds the steps for a clause.  Returns false, and adds none, if it does not limit the key. */
static bool
translate_clause(Translation *t, Expr *clause)
{
	check_stack_depth();
	switch (nodeTag(clause))
	{
		case T_BoolExpr:
			return translate_boolean(t, (BoolExpr *) clause);
		case T_OpExpr:
			{
				OpExpr	   *op = (OpExpr *) clause;

				return translate_call(t, get_opcode(op->opno), op->inputcollid, op->args, false);
			}
		case T_FuncExpr:
			{
				FuncExpr   *call = (FuncExpr *) clause;

				return translate_call(t, call->funcid, call->inputcollid, call->args, false);
			}
		case T_ScalarArrayOpExpr:
			{
				ScalarArrayOpExpr *op = (ScalarArrayOpExpr *) clause;

				return op->useOr && translate_call(t, get_opcode(op->opno), op->inputcollid, op->args, true);
			}
		default:
			return false;
	}
}

/* AND needs one argument that limits the key, and OR all.  "$1 IS NULL OR key > $1" counts, too. */
static bool
translate_boolean(Translation *t, const BoolExpr *clause)
{
	int			n_steps = list_length(t->result.steps);
	int			n_values = list_length(t->result.values);
	int			n = 0;
	ListCell   *cell;

	if (clause->boolop == NOT_EXPR)
		return false;
	add_step(t, clause->boolop == AND_EXPR ? STEP_AND : STEP_OR);
	add_step(t, 0);
	foreach(cell, clause->args)
	{
		if (clause->boolop == OR_EXPR && is_known(t, lfirst(cell)))
		{
			add_step(t, STEP_BOOLEAN);
			t->result.values = lappend(t->result.values, lfirst(cell));
			n++;
		}
		else if (translate_clause(t, lfirst(cell)))
			n++;
	}
	lfirst_int(list_nth_cell(t->result.steps, n_steps + 1)) = n;
	if (clause->boolop == AND_EXPR ? n > 0 : n == list_length(clause->args))
		return true;
	t->result.steps = list_truncate(t->result.steps, n_steps);
	t->result.values = list_truncate(t->result.values, n_values);
	return false;
}

static bool
translate_call(Translation *t, Oid function, Oid collation, const List *arguments, bool is_array)
{
	Step		step = step_of(function, collation);
	Expr	   *value;

	if (step == STEP_NONE)
		return false;
	if (pgraft_is_key_column(linitial(arguments), t->list))
		value = lsecond(arguments);
	else if (!is_array && (step == STEP_EQUAL || step >= STEP_LESS) &&
			 pgraft_is_key_column(lsecond(arguments), t->list))
	{
		value = linitial(arguments);
		step = step == STEP_EQUAL ? step : STEP_LESS + STEP_GREATER - step;
	}
	else
		return false;
	if (!is_known(t, value))
		return false;
	if (is_array)
		add_step(t, STEP_ANY);
	add_step(t, step);
	add_step(t, (int) collation);
	t->result.values = lappend(t->result.values, value);
	return true;
}

static Step
step_of(Oid function, Oid collation)
{
	static const struct
	{
		Oid			function;
		Step		step;
		bool		ignores_collation;
	}			functions[] = {
		{F_TEXTEQ, STEP_EQUAL, false},
		{F_STARTS_WITH, STEP_PREFIX, false},
		{F_TEXTLIKE, STEP_LIKE, false},
		{F_TEXTREGEXEQ, STEP_REGEX, false},
		{F_TEXT_LT, STEP_LESS, false},
		{F_TEXT_LE, STEP_AT_MOST, false},
		{F_TEXT_GE, STEP_AT_LEAST, false},
		{F_TEXT_GT, STEP_GREATER, false},
		{F_TEXT_PATTERN_LT, STEP_LESS, true},
		{F_TEXT_PATTERN_LE, STEP_AT_MOST, true},
		{F_TEXT_PATTERN_GE, STEP_AT_LEAST, true},
		{F_TEXT_PATTERN_GT, STEP_GREATER, true},
	};

	for (size_t i = 0; i < lengthof(functions); i++)
	{
		Step		step = functions[i].step;

		if (functions[i].function != function)
			continue;
		if (step >= STEP_LESS)
			return pgraft_sorts_like_store(functions[i].ignores_collation ? C_COLLATION_OID : collation) ?
				step : STEP_NONE;

		/* in this encoding, a prefix can end within a character of the store */
		if (step != STEP_EQUAL && GetDatabaseEncoding() == PG_EUC_JIS_2004)
			break;
		return OidIsValid(collation) && get_collation_isdeterministic(collation) ? step : STEP_NONE;
	}
	return STEP_NONE;
}

/* Returns whether the value can be computed before a key is read, and once more without harm. */
static bool
is_known(const Translation *t, Expr *value)
{
	return bms_is_subset(pull_varnos(t->root, (Node *) value), t->known) &&
		!contain_volatile_functions((Node *) value) && !contain_subplans((Node *) value);
}

static void
add_step(Translation *t, int step)
{
	t->result.steps = lappend_int(t->result.steps, step);
}

/* ----------------------------------------------------------------
 * Executing
 * ----------------------------------------------------------------
 */

PgraftKvSpans
pgraft_evaluate_key_condition(const PgraftKeyCondition *condition, ExprContext *context,
							  const PgraftAccess *access)
{
	Evaluation	e = {condition, context, access != NULL && access->by_grants ? access : NULL, 0, 0, false};
	PgraftKvSpans set = {0};

	if (condition->steps == NIL)
		pgraft_spans_add(&set, pgraft_span_of_all());
	else
		(void) evaluate(&e, &set);
	pgraft_spans_tidy(&set);
	return set;
}

/*
 * Adds the keys that pass the next step, and returns true if it passes whatever the key is.  Like the
 * executor, it computes no value behind one that has decided an AND or an OR, because that may fail.
 */
static bool
evaluate(Evaluation *e, PgraftKvSpans *set)
{
	Step		step = next_step(e);
	bool		is_array = step == STEP_ANY;
	bool		was_decided = e->is_decided;
	bool		is_true = step == STEP_AND;
	Oid			collation;
	Datum		value;

	check_stack_depth();
	if (step == STEP_OR)
	{
		for (int n = next_step(e); n > 0; n--)
			if (evaluate(e, set))
				is_true = e->is_decided = true;
		e->is_decided = was_decided;
		return is_true;
	}
	if (step == STEP_AND)
	{
		PgraftKvSpans all = {0};

		for (int i = 0, n = next_step(e); i < n; i++)
		{
			PgraftKvSpans one = {0};

			is_true &= evaluate(e, n == 1 ? set : &one);
			pgraft_spans_tidy(&one);
			all = i == 0 ? one : pgraft_spans_intersect(&all, &one);
			e->is_decided |= all.n == 0;
		}
		for (int i = 0; i < all.n; i++)
			pgraft_spans_add(set, all.spans[i]);
		e->is_decided = was_decided;
		return is_true;
	}
	if (step == STEP_BOOLEAN)
	{
		is_true = next_value(e, &value) && DatumGetBool(value);
		if (is_true)
			pgraft_spans_add(set, pgraft_span_of_all());
		return is_true;
	}

	if (is_array)
		step = next_step(e);
	collation = (Oid) next_step(e);
	if (!next_value(e, &value))
		return false;
	if (is_array)
	{
		ArrayIterator elements = array_create_iterator(DatumGetArrayTypeP(value), 0, NULL);
		bool		is_null;

		while (array_iterate(elements, &value, &is_null))
			if (!is_null)
				add_matches(e, set, step, collation, value, true);
	}
	else
		add_matches(e, set, step, collation, value, false);
	return false;
}

static int
next_step(Evaluation *e)
{
	return list_nth_int(e->condition->steps, e->next_step++);
}

/* Returns false for a null, which no key matches. */
static bool
next_value(Evaluation *e, Datum *value)
{
	ExprState  *expression = list_nth(e->condition->values, e->next_value++);
	bool		is_null = true;

	if (!e->is_decided)
		*value = ExecEvalExprSwitchContext(expression, e->context, &is_null);
	return !is_null;
}

static void
add_matches(Evaluation *e, PgraftKvSpans *set, Step step, Oid collation, Datum value, bool in_array)
{
	PgraftKvSpan span = pgraft_span_of_all();
	bool		is_whole = step == STEP_EQUAL;
	char	   *string = step == STEP_REGEX ?
		regexp_fixed_prefix(DatumGetTextPP(value), false, collation, &is_whole) : TextDatumGetCString(value);
	PgraftText	key;

	CHECK_FOR_INTERRUPTS();
	if (step == STEP_LIKE)
		string = fixed_part(string, &is_whole);
	if (!to_store(string != NULL ? string : "", &key))
		return;
	if (step == STEP_LESS || step == STEP_AT_MOST)
		span.to = step == STEP_LESS ? key : pgraft_span_of_key(key).to;
	else if (step == STEP_AT_LEAST || step == STEP_GREATER)
		span.from = step == STEP_AT_LEAST ? key : pgraft_span_of_key(key).to;
	else
	{
		span = is_whole ? pgraft_span_of_key(key) : pgraft_span_of_prefix(key);
		if (e->access != NULL &&
			(in_array && is_whole ? pgraft_report_hidden_key(e->access, key, WARNING) :
			 pgraft_report_hidden_prefix(e->access, key, WARNING)))
			e->access = NULL;
	}
	pgraft_spans_add(set, span);
}

/*
 * Cuts a pattern of LIKE at its first wildcard, and removes escapes.  In a database's encoding, no byte of a
 * longer character looks like one of these.
 */
static char *
fixed_part(char *pattern, bool *is_whole)
{
	const char *from = pattern;
	char	   *to = pattern;

	while (*from != '\0' && *from != '%' && *from != '_' && !(from[0] == '\\' && from[1] == '\0'))
	{
		if (*from == '\\')
			from++;
		*to++ = *from++;
	}
	*is_whole = *from == '\0';
	*to = '\0';
	return pattern;
}

/* Returns false if the string has a character that UTF-8 lacks, and thus each key. */
static bool
to_store(const char *string, PgraftText *key)
{
	int			encoding = GetDatabaseEncoding();
	int			length = (int) strlen(string);
	Size		space = (Size) length * MAX_CONVERSION_GROWTH + 1;
	unsigned char *converted;

	*key = pgraft_text(string, length);
	if (encoding == PG_UTF8 || encoding == PG_SQL_ASCII || pg_is_ascii(string))
		return true;
	converted = palloc(space);
	if (pg_do_encoding_conversion_buf(FindDefaultConversionProc(encoding, PG_UTF8), encoding, PG_UTF8,
									  (unsigned char *) unconstify(char *, string), length,
									  converted, (int) space, true) != length)
		return false;
	*key = pgraft_text((char *) converted, strlen((char *) converted));
	return true;
}
