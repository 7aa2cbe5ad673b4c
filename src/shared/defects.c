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

static void copy_ascii(char *to, const char *from, size_t size);

void
pgraft_add_defect(PgraftDefects *defects, uint64 defect, const char *detail, const char *hint)
{
	if (defects->set == 0)
	{
		copy_ascii(defects->detail, detail, sizeof(defects->detail));
		copy_ascii(defects->hint, hint, sizeof(defects->hint));
	}
	defects->set = pgraft_join_defects(defects->set, defect);
}

/* Copies a text, and replaces what is not ASCII.  The reader's database may have another encoding. */
static void
copy_ascii(char *to, const char *from, size_t size)
{
	strlcpy(to, from != NULL ? from : "", size);
	for (; *to != '\0'; to++)
		if (IS_HIGHBIT_SET(*to))
			*to = '?';
}
