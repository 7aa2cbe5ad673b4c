/*-------------------------------------------------------------------------
 *
 * report.c
 *	  What every file of the worker needs: errors in the server log, random numbers.
 *
 * src/storage, src/net and src/common know no ereport(): they fill a PgraftError.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/report.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/plain_messages.h"

#include "internal.h"

raft_u64
pgraft_random_u64(void)
{
	raft_u64	value;

	do
	{
		if (!pg_strong_random(&value, sizeof(value)))
			ereport(ERROR,
					(errcode(ERRCODE_INTERNAL_ERROR),
					 errmsg("could not generate random number")));
	} while (value == 0);
	return value;
}

void
pgraft_report(int elevel, const PgraftError *error)
{
	static const int codes[] = {
		[PGRAFT_OK] = ERRCODE_SUCCESSFUL_COMPLETION,
		[PGRAFT_ERR_IO] = ERRCODE_IO_ERROR,
		[PGRAFT_ERR_NO_SPACE] = ERRCODE_DISK_FULL,
		[PGRAFT_ERR_CORRUPT] = ERRCODE_DATA_CORRUPTED,
		[PGRAFT_ERR_NOT_FOUND] = ERRCODE_UNDEFINED_FILE,
		[PGRAFT_ERR_IN_USE] = ERRCODE_OBJECT_IN_USE,
		[PGRAFT_ERR_CLONE] = ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		[PGRAFT_ERR_MISMATCH] = ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		[PGRAFT_ERR_CONFIG] = ERRCODE_CONFIG_FILE_ERROR,
		[PGRAFT_ERR_PROTOCOL] = ERRCODE_PROTOCOL_VIOLATION,
		[PGRAFT_ERR_AUTH] = ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
		[PGRAFT_ERR_NOMEM] = ERRCODE_OUT_OF_MEMORY,
		[PGRAFT_ERR_TOO_LARGE] = ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		[PGRAFT_ERR_INTERNAL] = ERRCODE_INTERNAL_ERROR,
	};

	ereport(elevel,
			(errcode((unsigned) error->code < lengthof(codes) ?
					 codes[error->code] : ERRCODE_INTERNAL_ERROR),
			 errmsg("%s", error->message),
			 error->detail[0] != '\0' ? errdetail("%s", error->detail) : 0,
			 error->hint[0] != '\0' ? errhint("%s", error->hint) : 0));
}
