/*-------------------------------------------------------------------------
 *
 * ended_membership.c
 *	  Recognises servers whose membership has ended: the member was removed, another
 *	  server replaced it, or its whole cluster was abandoned.
 *
 * Such a server can still log in to a primary and copy it.  Then it would follow the
 * primary, but no commit would count it.  So pgraftctl compares the server's identity
 * with the primary's list of members before a repair, and names the command that makes
 * the server a member again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/ended_membership.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "datadir/identity.h"
#include "repair/repair.h"

bool
ctl_check_counted(const char *data_directory, const CtlSource *source)
{
	CtlPast		past;

	if (!ctl_read_identity(data_directory, &past))
		return false;
	if (past.node_id == 0 || source->ids == NULL || source->ids[0] == '\0')
		return true;

	/* the cluster may not have noted the latest membership yet */
	for (int i = 0; i < ctl_count_items(source->ids); i++)
		if (strtol(ctl_item_of(source->ids, i), NULL, 10) == past.node_id &&
			strtou64(ctl_item_of(source->incarnations, i), NULL, 10) <= past.incarnation)
			return true;
	ctl_report_removed(data_directory);
	return false;
}

void
ctl_report_removed(const char *data_directory)
{
	pg_log_error("the server in \"%s\" is no longer a member of its cluster", data_directory);
	pg_log_error_hint("To make it a member again, run: %s", ctl_join_command(data_directory, NULL));
}

/* After "recover" each of the two clusters takes itself for the one of that name. */
void
ctl_report_rival(const char *data_directory, const char *place)
{
	pg_log_warning("another cluster has the same name, and its primary is at %s", place);
	pg_log_warning_hint("If you have abandoned the cluster of this server, stop the server, empty \"%s\", and run: %s",
						data_directory, ctl_join_command(data_directory, place));
}

/* Only a superuser can make the role, and "join" comes as one. */
void
ctl_report_lost_login(const char *data_directory)
{
	pg_log_error_hint("The role of this member may be missing or have an older password, as after a restore.  To create it again, run: %s",
					  ctl_join_command(data_directory, NULL));
}
