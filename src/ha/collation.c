/*-------------------------------------------------------------------------
 *
 * collation.c
 *	  Notices members that may sort text differently, and remembers that a REINDEX is due.
 *
 * Called by "pgraft ha" alone.  Indexes on text are in the order of the server that wrote
 * them, and standbys have copies.  The order changes with the release of the C library.
 * The primary reports its version, and a standby reports whether its own differs.
 *
 * A server that is promoted with a different version creates the file "reindex" in its
 * consensus directory, and warns until an operator removes it.  Each later primary inherits
 * the file with the indexes.  A new primary also creates it if its first check finds that it
 * misreads indexes (sort_order.c), because it writes to them even if it soon hands over.
 *
 * Before PostgreSQL 18, nothing records the signedness of char with which the indexes were
 * built.  So all members report it.  Standbys repeat the primary's value.  A new primary
 * keeps that value until its first check is complete and no REINDEX is due.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/collation.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <limits.h>
#include <unistd.h>
#ifdef __GLIBC__
#include <gnu/libc-version.h>
#endif

#include "access/xlog.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/ha_problems.h"
#include "pgraft/settings.h"

/* Values of PGRAFT_CODE_INDEX_CHAR.  0 = unknown. */
#define CHAR_IS_SIGNED 1
#define CHAR_IS_UNSIGNED 2

/* This is exported so that a test can preload another value. */
extern PGDLLEXPORT int pgraft_char_min;
int			pgraft_char_min = CHAR_MIN;

static void note_reindex(const PgraftHaDocument *document);
static uint64 index_char(const PgraftHaDocument *document);
static uint64 own_char(void);
static bool is_unchecked_primary(const PgraftHaDocument *document);
static bool differs_from(const PgraftProblems *self, uint64 version);
static uint64 c_library_version(void);

static uint64 noted_epoch = 0;	/* the file "reindex" is created once in an
								 * epoch */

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
	uint64		signedness = index_char(document);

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
	if (signedness != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_INDEX_CHAR, signedness);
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
		note_reindex(document);
	else if (!was_primary)
		pgraft_ha_remove_file(path);
	pfree(path);
}

bool
pgraft_ha_has_other_char(const PgraftHaDocument *document)
{
	uint64		signedness = index_char(document);

	return signedness != 0 && signedness != own_char();
}

void
pgraft_ha_note_misread_indexes(const PgraftHaDocument *document, uint64 defects)
{
	const PgraftProblems *old = pgraft_ha_problems_of(document, document->old_primary);
	uint64		known = old->values[PGRAFT_CODE_DATABASE_UNUSABLE];

	if (is_unchecked_primary(document) && noted_epoch != document->epoch &&
		pgraft_join_defects(known, defects) != known)
		note_reindex(document);
}

/* Creates the file "reindex".  Can raise an error. */
static void
note_reindex(const PgraftHaDocument *document)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_REINDEX);

	pgraft_ha_create_file(path, "");
	noted_epoch = document->epoch;
	pfree(path);
}

/* Returns the signedness with which the indexes were built, or 0 if it is unknown or does not matter. */
static uint64
index_char(const PgraftHaDocument *document)
{
	uint64		last = pgraft_ha_problems_of(document, document->primary)->values[PGRAFT_CODE_INDEX_CHAR];

	if (PGRAFT_RECORDS_CHAR || !pgraft_ha_checks_sort_order(document))
		return 0;
	if (last == 0)
		last = pgraft_ha_problems_of(document, (uint32) pgraft_node_id)->values[PGRAFT_CODE_INDEX_CHAR];
	if (document->primary != (uint32) pgraft_node_id || RecoveryInProgress() || last == own_char())
		return last;
	if (last != 0 && (is_unchecked_primary(document) || pgraft_ha_file_exists(PGRAFT_FILE_REINDEX)))
		return last;
	return own_char();
}

/* Returns this server's signedness of char. */
static uint64
own_char(void)
{
	return pgraft_char_min < 0 ? CHAR_IS_SIGNED : CHAR_IS_UNSIGNED;
}

/* Returns whether this server is the primary, and has reported no complete check in this epoch. */
static bool
is_unchecked_primary(const PgraftHaDocument *document)
{
	const PgraftProblems *self = pgraft_ha_problems_of(document, (uint32) pgraft_node_id);

	return document->primary == (uint32) pgraft_node_id &&
		PGRAFT_EPOCH_OF_CHECK(self->values[PGRAFT_CODE_FITNESS_CHECKED]) != document->epoch;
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
