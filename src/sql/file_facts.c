/*-------------------------------------------------------------------------
 *
 * file_facts.c
 *	  The SQL function that describes this server's files for "pgraftctl check".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/file_facts.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "funcapi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/fd.h"

#include "pgraft/dictionary_files.h"
#include "pgraft/hba_meaning.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_file_facts);

static void store_file(FunctionCallInfo fcinfo, const char *kind, const PgraftAuthFile *file);
static void store_dictionary_files(FunctionCallInfo fcinfo);
static void store(FunctionCallInfo fcinfo, const char *kind, const char *name, const char *value,
				  bool is_harmless);

Datum
pgraft_sql_file_facts(PG_FUNCTION_ARGS)
{
	PgraftAuthMeaning meaning;

	if (!superuser())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to read the files of this server"),
				 errhint("Connect as a superuser.")));
	InitMaterializedSRF(fcinfo, 0);
	meaning = pgraft_describe_authentication();
	store_file(fcinfo, "pg_hba.conf", &meaning.rules);
	store_file(fcinfo, "pg_ident.conf", &meaning.maps);
	store(fcinfo, "order", "the rules", psprintf("%08x", meaning.rules.hash), false);

	/* the parser's message could quote a secret */
	if (!meaning.rules.is_valid)
		store(fcinfo, "pg_hba.conf", "an invalid or unreadable line", "present", true);
	store_dictionary_files(fcinfo);
	return (Datum) 0;
}

/* Stores a row for each rule or mapping. */
static void
store_file(FunctionCallInfo fcinfo, const char *kind, const PgraftAuthFile *file)
{
	ListCell   *cell;

	foreach(cell, file->statements)
		store(fcinfo, kind, lfirst(cell), "present", false);
	foreach(cell, file->harmless)
		store(fcinfo, kind, lfirst(cell), "present", true);
}

/* Stores a row for each file of text search.  The catalogs of other databases may name any of them. */
static void
store_dictionary_files(FunctionCallInfo fcinfo)
{
	const char *path = pgraft_dictionary_directory();
	DIR		   *directory = AllocateDir(path);
	struct dirent *entry;

	while ((entry = ReadDirExtended(directory, path, DEBUG1)) != NULL)
	{
		uint32		hash = entry->d_name[0] != '.' ? pgraft_hash_file(psprintf("%s/%s", path, entry->d_name)) : 0;

		if (hash != 0)
			store(fcinfo, "dictionary", entry->d_name, psprintf("checksum %08x", hash), true);
	}
	FreeDir(directory);
}

/* Stores one row.  A name that is invalid in the database's encoding shows its other bytes in hexadecimal. */
static void
store(FunctionCallInfo fcinfo, const char *kind, const char *name, const char *value, bool is_harmless)
{
	bool		is_valid = pg_verifymbstr(name, (int) strlen(name), true);
	StringInfoData text;
	PgraftRow	row;

	initStringInfo(&text);
	for (; *name != '\0'; name++)
		appendStringInfo(&text, !is_valid && IS_HIGHBIT_SET(*name) ? "\\x%02x" : "%c", (unsigned char) *name);
	pgraft_row_begin(&row);
	pgraft_row_string(&row, kind);
	pgraft_row_string(&row, text.data);
	pgraft_row_string(&row, value);
	pgraft_row_bool(&row, is_harmless);
	pgraft_row_store(&row, fcinfo);
	pfree(text.data);
}
