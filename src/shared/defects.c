/*-------------------------------------------------------------------------
 *
 * defects.c
 *	  Helpers with which a probe finds and collects defects.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/defects.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/resowner.h"

#include "pgraft/fitness_probe.h"

void
pgraft_add_defect(PgraftDefects *defects, uint64 defect, const char *detail, const char *hint)
{
	if (defects->set == 0)
	{
		pgraft_copy_ascii(defects->detail, detail, sizeof(defects->detail));
		pgraft_copy_ascii(defects->hint, hint, sizeof(defects->hint));
	}
	defects->set = pgraft_join_defects(defects->set, defect);
}

void
pgraft_copy_ascii(char *to, const char *from, size_t size)
{
	strlcpy(to, from != NULL ? from : "", size);
	for (; *to != '\0'; to++)
		if (IS_HIGHBIT_SET(*to))
			*to = '?';
}

ErrorData *
pgraft_attempt(void (*function) (void *), void *argument)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	ErrorData  *volatile error = NULL;

	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		function(argument);
	}
	PG_CATCH();
	{
		int			category = ERRCODE_TO_CATEGORY(geterrcode());

		if (category == ERRCODE_OPERATOR_INTERVENTION || category == ERRCODE_TRANSACTION_ROLLBACK ||
			category == ERRCODE_INSUFFICIENT_RESOURCES || geterrcode() == ERRCODE_LOCK_NOT_AVAILABLE)
			PG_RE_THROW();
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
	}
	PG_END_TRY();
	RollbackAndReleaseCurrentSubTransaction();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	return error;
}
