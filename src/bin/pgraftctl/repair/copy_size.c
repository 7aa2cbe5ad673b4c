/*-------------------------------------------------------------------------
 *
 * copy_size.c
 *	  Counts the files of a copy's source, and takes a sample of their contents.
 *
 * It reads them with the functions that pg_rewind uses.  A source that allows none leaves both unknown.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/copy_size.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "catalog/catversion.h"
#include "common/relpath.h"

#include "repair/repair.h"

/* The files and directories outside "base" and the tablespaces, about. */
#define OTHER_INODES 120

/* The files below $1.  Those that vanish meanwhile have no size. */
#define FILES \
	"WITH RECURSIVE files (path, size, isdir) AS (SELECT $1::text, 0::bigint, true UNION ALL" \
	" SELECT f.path || '/' || name, s.size, s.isdir FROM files f," \
	" pg_catalog.pg_ls_dir(CASE WHEN f.isdir THEN f.path END, true, false) name," \
	" pg_catalog.pg_stat_file(f.path || '/' || name, true) s WHERE name NOT LIKE 'pgsql\\_tmp%')"

/* Their number, and the file and offset of each of $2 points at equal distances in their contents. */
#define POINTS \
	FILES ", placed AS (SELECT path, size, (sum(size) OVER (ROWS UNBOUNDED PRECEDING))::bigint - size AS start," \
	" (sum(size) OVER ())::bigint / $2::int + 1 AS stride FROM files WHERE NOT isdir)" \
	" SELECT (SELECT count(*) FROM files), path, point - start FROM placed," \
	" pg_catalog.generate_series((start + stride / 2) / stride * stride + (stride - 1) / 2, start + size - 1, stride)" \
	" point"

static PGconn *connect_for_files(const char *conninfo);

CtlSize
ctl_size_of_space(const char *conninfo, const CtlSpace *space, CtlCompression compression)
{
	const char *parameters[] = {
		space->oid != NULL ? psprintf("pg_tblspc/%s/" TABLESPACE_VERSION_DIRECTORY, space->oid) : "base",
		CppAsString2(CTL_SAMPLE_PIECES)
	};
	PGconn	   *source = connect_for_files(conninfo);
	PGresult   *points = source != NULL ?
		ctl_try_query(source, POINTS, 2, parameters, CTL_LONG_SECONDS) : NULL;
	CtlSample	sample = {0};
	CtlSize		size;

	for (int i = 0; i < PQntuples(points) && compression.best_share < 1 && !ctl_end_requested; i++)
	{
		int64		offset = strtoi64(PQgetvalue(points, i, 2), NULL, 10);
		PGresult   *piece = ctl_read_chunk(source, PQgetvalue(points, i, 1),
										   offset - offset % CTL_PIECE_BYTES, CTL_PIECE_BYTES);

		/* a part of the sample would be that of the first files */
		if (piece == NULL)
		{
			sample.n = 0;
			break;
		}
		ctl_add_piece(&sample, PQgetvalue(piece, 0, 0), PQgetlength(piece, 0, 0), compression);
		PQclear(piece);
	}
	size = ctl_scale_sample(&sample, space->size, compression.best_share);
	if (PQntuples(points) > 0)
		size.inodes = strtou64(PQgetvalue(points, 0, 0), NULL, 10) + (space->oid == NULL ? OTHER_INODES : 0);
	PQclear(points);
	PQfinish(source);
	return size;
}

/* Returns a session that may read files, or NULL. */
static PGconn *
connect_for_files(const char *conninfo)
{
	const char *access = ctl_find_file_access(conninfo);

	return access != NULL ? ctl_connect_within(ctl_name_transfer(access), CTL_SLOW_SECONDS) : NULL;
}
