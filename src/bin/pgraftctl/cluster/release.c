/*-------------------------------------------------------------------------
 *
 * release.c
 *	  Compares versions with the oldest supported release, and refuses a server with an older library.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/release.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "cluster/release.h"

static int	release_number(const char *version);

bool
ctl_is_too_old(const char *version)
{
	int			number = release_number(version);

	return number != 0 && number < release_number(PGRAFT_MIN_RELEASE);
}

/* Returns a number that sorts like the first two parts of a version, or 0 if it lacks them. */
static int
release_number(const char *version)
{
	int			major;
	int			minor;

	return sscanf(version, "%3d.%3d", &major, &minor) == 2 ? major * 1000 + minor : 0;
}

/* Every role may call the function.  Without the extension, the command's own queries report the problem. */
bool
ctl_check_library(PGconn *connection, CtlFileError *error)
{
	const char *version = !ctl_knows_schema(connection) ? "" :
		ctl_value_or_empty(ctl_try_query(connection, "SELECT pgraft_get_version()", 0, NULL, CTL_ANSWER_SECONDS));

	return !ctl_is_too_old(version) ||
		ctl_file_error(error, psprintf("the server at \"%s\", port %s, runs pgraft %s, but this pgraftctl needs " PGRAFT_MIN_RELEASE " or later",
									   PQhost(connection), PQport(connection), version),
					   psprintf("Stop all members, install this release on each, and start them.  Until then, use the pgraftctl of release %s.",
								version));
}
