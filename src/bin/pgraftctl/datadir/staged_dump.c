/*-------------------------------------------------------------------------
 *
 * staged_dump.c
 *	  Records that the dump of a restored backup has not been loaded yet.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/staged_dump.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "datadir/datadir.h"

#define MARKER PGRAFT_STAGED_DUMP_FILE
#define REPLACEMENT "replacement\n"
#define UNDECIDED "undecided\n"

bool
ctl_stage_dump(const char *directory, bool is_copy)
{
	return ctl_write_file(psprintf("%s/" MARKER, directory), is_copy ? "copy\n" : REPLACEMENT, 0600);
}

bool
ctl_hold_mirror(const char *directory)
{
	return ctl_write_file(psprintf("%s/" MARKER, directory), UNDECIDED, 0600);
}

/* A damaged marker counts as that of a copy, which inherits less. */
CtlStagedDump
ctl_staged_dump(const char *directory)
{
	const char *text = ctl_exists(directory, MARKER) ? ctl_read_or_exit(psprintf("%s/" MARKER, directory)) : UNDECIDED;

	if (strcmp(text, UNDECIDED) == 0)
		return CTL_DUMP_NOT_STAGED;
	return strcmp(text, REPLACEMENT) == 0 ? CTL_DUMP_FOR_REPLACEMENT : CTL_DUMP_FOR_COPY;
}

bool
ctl_unstage_dump(const char *directory)
{
	return ctl_remove_file(psprintf("%s/" MARKER, directory));
}
