/*-------------------------------------------------------------------------
 *
 * defects.c
 *	  Collects the defects that a probe finds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/defects.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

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
