/*-------------------------------------------------------------------------
 *
 * collation.c
 *	  Notices members whose C library may sort text differently.
 *
 * Called by "pgraft ha" alone.  Indexes on text are in the order of the server that wrote
 * them, and standbys have copies.  The order changes with the release of the C library.
 * The primary reports its version, and a standby reports whether its own differs.
 *
 * A server that is promoted with a different version creates the file "reindex" in its
 * consensus directory, and warns until an operator removes it.  Each later primary inherits
 * the file with the indexes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/collation.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>
#ifdef __GLIBC__
#include <gnu/libc-version.h>
#endif

#include "access/xlog.h"

#include "pgraft/ha.h"
#include "pgraft/ha_problems.h"
#include "pgraft/settings.h"

static bool differs_from(const PgraftProblems *self, uint64 version);
static uint64 c_library_version(void);

/*
 * Adds the primary's C library version, or a standby's mismatch, to the report.  A
 * restarted primary repeats the version that it had, because its successor compares with
 * that.  A standby keeps its result until a new primary has reported its version.
 */
void
pgraft_ha_find_collation_problems(const PgraftHaDocument *document, PgraftProblems *problems)
{
	const PgraftProblems *primary = pgraft_ha_problems_of(document, document->primary);
	const PgraftProblems *self = pgraft_ha_problems_of(document, (uint32) pgraft_node_id);
	uint64		of_primary = primary->values[PGRAFT_CODE_C_LIBRARY];

	if (document->primary == (uint32) pgraft_node_id)
	{
		uint64		version = RecoveryInProgress() ? of_primary : c_library_version();

		if (pgraft_ha_file_exists(PGRAFT_FILE_REINDEX))
			pgraft_add_problem(problems, PGRAFT_CODE_REINDEX, 1);
		if (version != 0)
			pgraft_add_problem(problems, PGRAFT_CODE_C_LIBRARY, version);
	}
	else if (differs_from(self, of_primary))
		pgraft_add_problem(problems, PGRAFT_CODE_OTHER_COLLATION, 1);
}

/*
 * Creates or removes the file "reindex" before a promotion.  If the old primary was
 * removed, its version is unknown, and this member's last result counts.
 */
void
pgraft_ha_inherit_collation(const PgraftHaDocument *document)
{
	const PgraftProblems *old = pgraft_ha_problems_of(document, document->old_primary);
	const PgraftProblems *self = pgraft_ha_problems_of(document, (uint32) pgraft_node_id);
	bool		was_primary = document->old_primary == (uint32) pgraft_node_id;
	bool		differs = differs_from(self, old->values[PGRAFT_CODE_C_LIBRARY]);
	char	   *path = pgraft_ha_path(PGRAFT_FILE_REINDEX);

	if (differs || (!was_primary && old->values[PGRAFT_CODE_REINDEX] != 0))
		pgraft_ha_create_file(path, "");
	else if (!was_primary)
		pgraft_ha_remove_file(path);
	pfree(path);
}

/* Returns whether this member has a different version.  If `version` is 0, its last result counts. */
static bool
differs_from(const PgraftProblems *self, uint64 version)
{
	uint64		own = c_library_version();

	if (version == 0)
		return self->values[PGRAFT_CODE_OTHER_COLLATION] != 0;
	return own != 0 && own != version;
}

/* Returns the version of the C library, such as 2036 for 2.36, or 0 if it is unknown. */
static uint64
c_library_version(void)
{
	unsigned int major = 0;
	unsigned int minor = 0;

#ifdef __GLIBC__
	if (sscanf(gnu_get_libc_version(), "%u.%u", &major, &minor) != 2)
		return 0;
#endif
	return major * 1000 + minor;
}
