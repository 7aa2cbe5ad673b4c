/*-------------------------------------------------------------------------
 *
 * parameter_types.c
 *	  Infers the parameter types of PgBouncer's statements again after a change of the schema.
 *
 * Runs in the sessions of a transaction pool.  PostgreSQL infers them only at Parse, which PgBouncer does
 * not repeat for a new client.  Its timestamp would be read as a date if the column once was one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/parameter_types.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "libpq/pqformat.h"
#include "mb/pg_wchar.h"
#include "parser/analyze.h"
#include "parser/parse_coerce.h"
#include "tcop/tcopprot.h"

#include "pgraft/pools.h"

static bool loses_nothing(Oid old_type, Oid new_type);

/* Parse itself can change the encoding, through a domain's constraint. */
static int	previous_encoding = -1;

void
pgraft_note_encoding(void)
{
	previous_encoding = pg_get_client_encoding();
}

/* The types follow the query string in the message, unless that string is a converted copy. */
Oid *
pgraft_declared_parameters(const CachedPlanSource *source)
{
	Size		size = source->num_params * sizeof(Oid);
	Oid		   *types = MemoryContextAllocZero(source->context, size);
	int			encoding = pg_get_client_encoding();
	int			server_encoding = GetDatabaseEncoding();
	StringInfoData rest = {.len = (int) (sizeof(int16) + size)};
	int			n_declared;

	if (size == 0)
		return types;
	if (encoding != previous_encoding ||
		(encoding != server_encoding && encoding != PG_SQL_ASCII && server_encoding != PG_SQL_ASCII))
		return memcpy(types, source->param_types, size);
	rest.data = unconstify(char *, debug_query_string) + strlen(debug_query_string) + 1;
	n_declared = (int) pq_getmsgint(&rest, sizeof(int16));
	for (int i = 0; i < Min(n_declared, source->num_params); i++)
		types[i] = pq_getmsgint(&rest, sizeof(Oid));
	return types;
}

bool
pgraft_update_parameters(CachedPlanSource *source, const Oid *declared)
{
	int			n = source->num_params;
	Size		size = n * sizeof(Oid);
	bool		has_changed = false;
	Oid		   *types;

	if (n == 0 || memcmp(declared, source->param_types, size) == 0)
		return false;
	types = memcpy(palloc(size), declared, size);

	/* with a copy of the text, the caller's hook ignores this analysis */
	(void) parse_analyze_varparams(copyObject(source->raw_parse_tree), pstrdup(source->query_string),
								   &types, &n, NULL);
	for (int i = 0; i < source->num_params; i++)
		has_changed = has_changed || !loses_nothing(source->param_types[i], types[i]);
	if (has_changed)
		memcpy(source->param_types, types, size);
	return has_changed;
}

/* Returns whether the old type either reads a value of the new one exactly, or refuses it. */
static bool
loses_nothing(Oid old_type, Oid new_type)
{
	bool		is_exact = old_type == INT2OID || old_type == INT4OID || old_type == INT8OID ||
		old_type == TEXTOID || old_type == VARCHAROID;

	return old_type == new_type || (is_exact && TypeCategory(old_type) == TypeCategory(new_type));
}
