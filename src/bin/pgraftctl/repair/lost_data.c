/*-------------------------------------------------------------------------
 *
 * lost_data.c
 *	  Refuses to repair a witness or a server whose membership has ended, and says how it can return.
 *
 * A removed server can still log in to a primary and copy it.  Then it would stream from the
 * primary, but no commit would count it.  So pgraftctl compares the server's identity
 * with the primary's list of members before a repair, and names the command that makes
 * the server a member again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/lost_data.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/repair.h"
#include "server/gate.h"

bool
ctl_refuse_witness(const char *data_directory)
{
	if (!ctl_is_witness(data_directory))
		return false;
	pg_log_error("the server in \"%s\" is a witness, which has none of the cluster's data", data_directory);
	pg_log_error_hint("To create its database again, stop the server, empty the directory, and run: %s",
					  ctl_join_command(data_directory, NULL));
	return true;
}

bool
ctl_check_counted(const char *data_directory, const CtlSource *source)
{
	CtlIdentity identity;

	if (!ctl_read_identity(data_directory, &identity))
		return false;
	if (identity.node_id == 0 || source->ids == NULL || source->ids[0] == '\0')
		return true;

	/* the cluster may not have recorded the latest membership yet */
	for (int i = 0; i < ctl_count_items(source->ids); i++)
		if (strtol(ctl_item_of(source->ids, i), NULL, 10) == identity.node_id &&
			strtou64(ctl_item_of(source->incarnations, i), NULL, 10) <= identity.incarnation)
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

/* After "recover", each of the two clusters claims the name. */
void
ctl_report_foreign_cluster(const char *data_directory, const char *endpoint)
{
	pg_log_warning("another cluster has the same name, and its primary is at %s", endpoint);
	pg_log_warning_hint("If you have abandoned the cluster of this server, stop the server, empty \"%s\", and run: %s",
						data_directory, ctl_join_command(data_directory, endpoint));
}

/* Only a superuser can create the role, and "join" logs in as one. */
void
ctl_report_lost_login(const char *data_directory)
{
	pg_log_error_hint("The role of this member may be missing or have an older password, as after a restore.  To create it again, run: %s",
					  ctl_join_command(data_directory, NULL));
}
