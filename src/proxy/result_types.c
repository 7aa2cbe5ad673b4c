/*-------------------------------------------------------------------------
 *
 * result_types.c
 *	  Lets the statements that PgBouncer shares among clients follow changes of the schema.
 *
 * Runs in the sessions of a transaction pool.  PgBouncer prepares a statement once on each backend, and
 * PostgreSQL would refuse it for all clients after a change of its result type.  Here the type may change.
 * Only a client that has not been sent the new description gets PostgreSQL's error.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/result_types.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "commands/prepare.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "parser/analyze.h"
#include "parser/parse_type.h"
#include "tcop/pquery.h"
#include "tcop/tcopprot.h"
#include "utils/hsearch.h"

#include "pgraft/compat.h"
#include "pgraft/pools.h"

#define FILTER_HASHES 4

/* Drivers recognize the error by its code and this function name, and then prepare again. */
#define STALE_FUNCTION "RevalidateCachedQuery"
#define STALE_MESSAGE "cached plan must not change result type"

typedef struct SharedStatement
{
	const char *text;			/* the address is the key */
	CachedPlanSource *source;
	uint64		identity;		/* a hash that is the same on all backends */
	uint32		type;			/* a hash of the result type */
	Oid		   *declared;		/* the parameter types of its Parse */
	List	   *row_types;		/* see find_row_types() */
	bool		is_undescribed; /* bound by a client that lacks this type */
} SharedStatement;

static void install_hooks(void);
static SharedStatement *find_statement(const char *text);
static void forget_statement(void *arg);
static uint64 hash_statement(const CachedPlanSource *source, const Oid *declared);
static uint32 hash_result_type(TupleDesc columns);
static void after_analysis(PGRAFT_ANALYSIS_PARAMETERS);
static bool find_row_types(Node *node, void *arg);
static void depend_on_row_types(SharedStatement *statement);
static void add_to_tag(PgraftClientTag *tag, const SharedStatement *statement);
static bool client_lacks_type(const SharedStatement *statement);
static void refuse_stale(const char *message);
static void translate_format_error(ErrorData *error);

static post_parse_analyze_hook_type previous_analysis = NULL;
static emit_log_hook_type previous_log_hook = NULL;
static HTAB *statements = NULL;

/* The statement of the last Bind or Describe, if it matters. */
static SharedStatement *current = NULL;

void
pgraft_track_result_type(CachedPlanSource *source)
{
	MemoryContextCallback *on_drop;
	SharedStatement *statement;

	/* a statement without a search path is never analyzed again */
	if (source->search_path == NULL)
		return;
	if (statements == NULL)
		install_hooks();
	on_drop = MemoryContextAlloc(source->context, sizeof(MemoryContextCallback));
	statement = hash_search(statements, &source->query_string, HASH_ENTER, NULL);
	statement->source = source;
	statement->declared = pgraft_declared_parameters(source);
	statement->identity = hash_statement(source, statement->declared);
	statement->type = hash_result_type(source->resultDesc);
	statement->is_undescribed = false;
	statement->row_types = NIL;
	on_drop->func = forget_statement;
	on_drop->arg = statement;
	MemoryContextRegisterResetCallback(source->context, on_drop);
	pgraft_record_result_type(statement->identity, statement->type, statement->type);
	(void) find_row_types((Node *) source->query_list, statement);
	depend_on_row_types(statement);
}

static void
install_hooks(void)
{
	HASHCTL		options = {.keysize = sizeof(const char *), .entrysize = sizeof(SharedStatement)};

	statements = hash_create("pgraft shared statements", 256, &options, HASH_ELEM | HASH_BLOBS);
	previous_analysis = post_parse_analyze_hook;
	post_parse_analyze_hook = after_analysis;
	previous_log_hook = emit_log_hook;
	emit_log_hook = translate_format_error;
}

/* Returns the statement whose query string is at this address, or NULL. */
static SharedStatement *
find_statement(const char *text)
{
	return statements == NULL ? NULL : hash_search(statements, &text, HASH_FIND, NULL);
}

static void
forget_statement(void *arg)
{
	if (current == arg)
		current = NULL;
	(void) hash_search(statements, &((SharedStatement *) arg)->text, HASH_REMOVE, NULL);
}

/* Returns a hash of the pool, the text and the declared parameter types. */
static uint64
hash_statement(const CachedPlanSource *source, const Oid *declared)
{
	uint64		hash = (uint64) MyDatabaseId << 32 | GetAuthenticatedUserId();

	for (int i = 0; i < source->num_params; i++)
		hash = hash_bytes_uint32_extended(declared[i], hash);
	return hash_bytes_extended((const unsigned char *) source->query_string,
							   (int) strlen(source->query_string), hash);
}

/* Returns a hash of what a client needs to decode rows: the names and types of the columns. */
static uint32
hash_result_type(TupleDesc columns)
{
	uint64		hash = 0;

	for (int i = 0; columns != NULL && i < columns->natts; i++)
	{
		const char *name = NameStr(TupleDescAttr(columns, i)->attname);

		hash = hash_bytes_extended((const unsigned char *) name, (int) strlen(name), hash);
		hash = hash_bytes_uint32_extended(TupleDescAttr(columns, i)->atttypid, hash);
	}
	return (uint32) hash;
}

/*
 * Allows a new result type if Bind or Describe analyzes a shared statement again.  EXECUTE must not get
 * one, because its portal already has the old type.
 */
static void
after_analysis(PGRAFT_ANALYSIS_PARAMETERS)
{
	SharedStatement *statement = ActivePortal == NULL ? find_statement(state->p_sourcetext) : NULL;

	if (statement != NULL)
	{
		pgraft_finish_reanalysis();

		/* Bind has already read the values, and Describe has sent the types */
		if (pgraft_update_parameters(statement->source, statement->declared))
			refuse_stale("cached plan must not change parameter types");
		current = statement;
		statement->source->fixed_result = false;
		(void) find_row_types((Node *) query, statement);
	}
	if (previous_analysis)
		previous_analysis(state, query, jumble);
}

void
pgraft_finish_reanalysis(void)
{
	uint32		old_type;

	if (current == NULL || current->source->fixed_result)
		return;
	current->source->fixed_result = true;
	old_type = current->type;
	current->type = hash_result_type(current->source->resultDesc);
	pgraft_record_result_type(current->identity, old_type, current->type);
	depend_on_row_types(current);
}

/*
 * Collects the relations of the composite types that a query may have expanded into columns, as in
 * "SELECT * FROM f()".  PostgreSQL does not analyze a statement again when such a type changes.
 */
static bool
find_row_types(Node *node, void *arg)
{
	SharedStatement *statement = arg;
	Oid			relation = InvalidOid;

	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, find_row_types, arg, 0);
	if (IsA(node, RangeTblFunction))
		relation = typeOrDomainTypeRelid(exprType(((RangeTblFunction *) node)->funcexpr));
	else if (IsA(node, FieldSelect))
		relation = typeOrDomainTypeRelid(exprType((Node *) ((FieldSelect *) node)->arg));
	if (OidIsValid(relation))
	{
		MemoryContext caller = MemoryContextSwitchTo(statement->source->context);

		statement->row_types = list_append_unique_oid(statement->row_types, relation);
		MemoryContextSwitchTo(caller);
	}
	return expression_tree_walker(node, find_row_types, arg);
}

/* Makes a change of those relations invalidate the statement. */
static void
depend_on_row_types(SharedStatement *statement)
{
	CachedPlanSource *source = statement->source;
	MemoryContext caller;

	if (!source->is_valid)
		return;
	caller = MemoryContextSwitchTo(source->query_context);
	source->relationOids = list_concat(source->relationOids, statement->row_types);
	MemoryContextSwitchTo(caller);
}

/* Only a new analysis reveals which statement is described, so this invalidates those that matter. */
void
pgraft_note_describe(void)
{
	HASH_SEQ_STATUS scan;
	SharedStatement *statement;

	current = NULL;
	if (statements == NULL || !pgraft_any_result_type_changed())
		return;
	hash_seq_init(&scan, statements);
	while ((statement = hash_seq_search(&scan)) != NULL)
	{
		if (client_lacks_type(statement))
			statement->source->is_valid = false;
	}
}

void
pgraft_note_bind(void)
{
	current = find_statement(debug_query_string);
	if (current != NULL)
		current->is_undescribed = client_lacks_type(current);
}

void
pgraft_note_row_description(void)
{
	if (current == NULL)
		return;
	if (client_lacks_type(current))
		add_to_tag(&pgraft_client_tag, current);
	current->is_undescribed = false;
}

/* Adds a statement with its present result type to the Bloom filter of a tag. */
static void
add_to_tag(PgraftClientTag *tag, const SharedStatement *statement)
{
	uint64		seed = statement->identity + pgraft_result_generation(statement->identity);
	uint64		hash = hash_bytes_uint32_extended(statement->type, seed);

	for (int i = 0; i < FILTER_HASHES; i++, hash >>= 16)
	{
		size_t		bit = (uint16) hash % (BITS_PER_BYTE * sizeof(tag->described));

		tag->described[bit / BITS_PER_BYTE] |= (uint8) (1 << (bit % BITS_PER_BYTE));
	}
}

/* Returns whether the statement's result type has changed, and the client has not been sent the new one. */
static bool
client_lacks_type(const SharedStatement *statement)
{
	PgraftClientTag with_type = pgraft_client_tag;

	if (!pgraft_result_type_changed(statement->identity))
		return false;
	add_to_tag(&with_type, statement);
	return memcmp(&with_type, &pgraft_client_tag, sizeof(with_type)) != 0;
}

void
pgraft_check_result_type(void)
{
	const PreparedStatement *entry;
	const SharedStatement *statement;

	if (ActivePortal == NULL || ActivePortal->prepStmtName == NULL || !pgraft_any_result_type_changed())
		return;
	entry = FetchPreparedStatement(ActivePortal->prepStmtName, false);
	statement = entry == NULL ? NULL : find_statement(entry->plansource->query_string);
	if (statement != NULL && statement->is_undescribed)
		refuse_stale(STALE_MESSAGE);
}

/* Raises the error after which drivers prepare a statement again. */
static void
refuse_stale(const char *message)
{
	(void) errstart(ERROR, NULL);
	(void) errcode(ERRCODE_FEATURE_NOT_SUPPORTED);
	(void) errmsg("%s", message);
	errfinish(__FILE__, __LINE__, STALE_FUNCTION);
}

/*
 * Replaces the error for a Bind that has a format for each column of the old result type.  PostgreSQL
 * calls that a protocol violation, after which a driver would keep its description.
 */
static void
translate_format_error(ErrorData *error)
{
	if (error->sqlerrcode == ERRCODE_PROTOCOL_VIOLATION && error->funcname != NULL &&
		strcmp(error->funcname, "PortalSetResultFormat") == 0 && find_statement(debug_query_string) != NULL)
	{
		error->sqlerrcode = ERRCODE_FEATURE_NOT_SUPPORTED;
		error->funcname = STALE_FUNCTION;
		error->detail = error->message;
		error->message = pstrdup(STALE_MESSAGE);
	}
	if (previous_log_hook)
		previous_log_hook(error);
}

void
pgraft_expire_described_types(void)
{
	if (!pgraft_any_result_type_changed())
		memset(pgraft_client_tag.described, 0, sizeof(pgraft_client_tag.described));
}
