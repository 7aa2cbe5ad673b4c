/*-------------------------------------------------------------------------
 *
 * newer_data.c
 *	  Refuses to replace a member's data that may have commits which the source of the repair lacks.
 *
 * The primary of an epoch has all that was acknowledged in that epoch and in earlier ones.  But a repair
 * finds its source long before it changes a file, and the member can be promoted meanwhile, or stream from a
 * later primary.  In both cases it durably records the new epoch before any commit counts on it
 * (src/shared/local_state.c).  So the state file of a stopped server decides, whatever has happened.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/newer_data.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/repair.h"
#include "server/server.h"

static bool check_epoch(const char *data_directory, CtlSource *source);
static bool refuse(const char *data_directory, CtlSource *source, const char *reason);

/* A member that is chosen has not recorded its epoch yet, but the source has no lease by then. */
bool
ctl_may_stop_for_repair(const char *data_directory, CtlSource *source)
{
	const char *own = ctl_read_member_id(data_directory);
	CtlSource	with_lease = *source;
	bool		is_primary;

	if (own != NULL && strcmp(own, source->node) == 0)
		return refuse(data_directory, source, "the server has become the primary");
	with_lease.confirmed = 0;
	is_primary = ctl_confirm_primary(&with_lease);
	return !ctl_end_requested && check_epoch(data_directory, source) &&
		(is_primary || refuse(data_directory, source, "the source of the copy is no longer the primary"));
}

bool
ctl_may_replace_data(const char *data_directory, CtlSource *source)
{
	if (source->lacks_epoch == 0)
		return true;
	if (ctl_server_is_running(data_directory))
		return refuse(data_directory, source, "another program has started the server");
	return check_epoch(data_directory, source);
}

/* Returns false after an error message if the member has WAL of an epoch that the source lacks. */
static bool
check_epoch(const char *data_directory, CtlSource *source)
{
	return ctl_confirmed_epoch(ctl_consensus_directory(data_directory)) < source->lacks_epoch ||
		refuse(data_directory, source,
			   "the primary has changed, and the server may have commits that the source of the copy lacks");
}

/* Prints the reason, keeps it in the source, and returns false. */
static bool
refuse(const char *data_directory, CtlSource *source, const char *reason)
{
	source->refusal = psprintf("the data was not replaced, because %s", reason);
	pg_log_error("%s", source->refusal);
	pg_log_error_hint("If the server in \"%s\" is a standby that still needs a repair, repeat the command.",
					  data_directory);
	return false;
}
