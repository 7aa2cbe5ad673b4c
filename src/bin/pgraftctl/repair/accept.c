/*-------------------------------------------------------------------------
 *
 * accept.c
 *	  pgraftctl accept: confirms that a moved consensus directory is the original.
 *
 * A member that finds its directory moved waits until other members connect to it (see
 * src/worker/moved.c).  After all directories were restored from a cold copy, no member
 * can do that.  Then an operator must confirm that no other server uses them.  The
 * server may run: it reads the identity file every second.
 *
 * The same command lets a member continue that has stopped for another cluster after "recover" or a restore
 * (src/worker/replaced.c), or that was notified of a removal by somebody with a stolen key.
 * It also keeps a cluster that has stopped because it seems to be a second "init" (src/worker/mistaken.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/accept.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/claim.h"
#include "pgraft/member_formats.h"
#include "pgraft/storage.h"

#include "repair/repair.h"
#include "server/server.h"

static int	run(CtlOptions *options);
static bool keep_created_cluster(CtlOptions *options, const char *mark);
static bool confirm_rollback(CtlOptions *options, const char *directory, const PgraftIdentity *identity);
static bool keep_stopped_cluster(CtlOptions *options, const PgraftIdentity *identity, const char *directory);
static bool confirm(CtlOptions *options, const PgraftIdentity *identity, const char *moved_to);

const CtlCommand ctl_cmd_accept = {
	.name = "accept",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "confirm that a moved consensus directory is the original",
	.details = "Lets a member vote again after its consensus directory was moved or restored.  First "
	"make sure that no other server uses a copy of this directory.  A member that was rolled back to a snapshot "
	"needs this only if no member can lead without it.\n"
	"It also lets a member continue if it has stopped for another cluster after `recover` or a restore, or if its cluster has stopped "
	"because `init` created it in the place of another cluster's member.  A "
	"member that was notified of its removal forgets the removal at its next start.",
	.example = "accept -D /srv/pg/data",
	.see = "[disaster recovery](../operate/disaster-recovery.md)",
	.options = {CTL_OPTS_SERVER, &ctl_opt_yes},
	.server = CTL_FINDS_SERVER,
	.run = run
};

static int
run(CtlOptions *options)
{
	PgraftIo	io;
	PgraftError error;
	PgraftIdentity identity;
	PgraftErrorCode code;
	char	   *directory;
	const char *mark = psprintf("%s/" PGRAFT_EMPTY_FILE, options->data_directory);
	bool		was_claimed = strstr(ctl_read_or_empty(mark), PGRAFT_EMPTY_CLAIMED) != NULL;
	bool		was_removed = false;
	bool		was_rolled_back = false;

	ctl_exit_unless(ctl_check_not_root());
	ctl_exit_unless(!was_claimed || keep_created_cluster(options, mark));
	directory = ctl_consensus_directory(options->data_directory);
	memset(&error, 0, sizeof(error));
	pgraft_io_posix(&io);
	code = pgraft_storage_read_identity(&io, directory, &identity, &error);
	if (code == PGRAFT_OK || code == PGRAFT_ERR_CLONE)
		was_rolled_back = confirm_rollback(options, directory, &identity);
	if (code == PGRAFT_OK && !was_rolled_back && identity.replaced_by == 0 && !identity.removed &&
		!was_claimed)
	{
		printf("Nothing to do: \"%s\" was not moved.\n", directory);
		return CTL_OK;
	}
	if (code == PGRAFT_OK || code == PGRAFT_ERR_CLONE)
	{
		ctl_exit_unless(confirm(options, &identity, code == PGRAFT_ERR_CLONE ? directory : NULL));
		ctl_exit_unless(identity.replaced_by == 0 || keep_stopped_cluster(options, &identity, directory));
		if (code == PGRAFT_ERR_CLONE)
			(void) ctl_remove_file(mark);	/* it is a copy, and no mistake */
		if (code == PGRAFT_ERR_CLONE || was_rolled_back)
			ctl_exit_unless(ctl_write_file(pgraft_member_file_path(directory, PGRAFT_FILE_ROLLED_BACK),
										   pgraft_format_rollback(identity.cluster_uid,
																  identity.incarnation, true), 0600));
		was_removed = identity.removed;
		identity.replaced_by = 0;
		identity.removed = false;
		identity.successor = 0;
		memset(&error, 0, sizeof(error));
		code = pgraft_storage_write_identity(&io, directory, &identity, &error);
	}
	if (code != PGRAFT_OK)
	{
		pg_log_error("%s", error.message);
		if (error.hint[0] != '\0')
			pg_log_error_hint("%s", error.hint);
		return CTL_FAILED;
	}
	if (was_removed)
		printf("Accepted.  If the server is running, restart it.\n");
	else if (was_claimed)
		printf("Accepted.  This cluster accepts writes again, even if the other one still runs.\n");
	else
		printf("Accepted.  If the server is running, it returns to the cluster within a second.\n");
	return CTL_OK;
}

/* Asks whether a cluster that another one has stopped is to continue, and then removes its mark. */
static bool
keep_created_cluster(CtlOptions *options, const char *mark)
{
	return ctl_confirm(options, "\"pgraftctl init\" has created this cluster in the place of a member of another one.  If both run, clients can write to either.  Should this cluster accept writes again, and never stop for the other?") &&
		ctl_remove_file(mark);
}

/* Returns whether the member has noticed a rollback.  Exits if the operator does not let it vote then. */
static bool
confirm_rollback(CtlOptions *options, const char *directory, const PgraftIdentity *identity)
{
	PgraftError error = {0};
	const char *path = pgraft_member_file_path(directory, PGRAFT_FILE_ROLLED_BACK);
	const char *text = pgraft_read_state_file(path, &error);

	if (pgraft_parse_rollback(text, identity->cluster_uid, identity->incarnation) != PGRAFT_ROLLBACK_NOTICED)
		return false;
	ctl_exit_unless(ctl_confirm(options,
								psprintf("Member %u was rolled back to a snapshot.  If it votes before it has caught up, changes that only the missing members have are lost.  Are those members lost, or rolled back too?",
										 identity->node_id)));
	return true;
}

/* Asks whether a cluster is to continue instead of the other, and removes the cause of its stop if it can. */
static bool
keep_stopped_cluster(CtlOptions *options, const PgraftIdentity *identity, const char *directory)
{
	/* the cluster counts as having served at any time, until it serves again */
	if (identity->replaced_by == identity->node_id)
		return ctl_confirm(options,
						   psprintf("A restore has replaced cluster \"%s\" of member %u.  The old cluster lacks the data written to the new one, and does not stop it.  Are all members of the new one stopped, and their directories emptied?",
									identity->cluster_id, identity->node_id)) &&
			ctl_write_file(pgraft_member_file_path(directory, PGRAFT_FILE_SERVICE),
						   psprintf("0 " INT64_FORMAT "\n", PG_INT64_MAX), 0600);
	if (pgraft_member_file_exists(directory, PGRAFT_FILE_PROVISIONAL))
		return ctl_confirm(options,
						   psprintf("\"pgraftctl recover\" has created this cluster \"%s\" while the one of member %u went on working.  This cluster lacks the data written to that one.  Should it accept writes again, and stop that one instead?",
									identity->cluster_id, identity->replaced_by)) &&
			ctl_remove_file(pgraft_member_file_path(directory, PGRAFT_FILE_PROVISIONAL));
	return ctl_confirm(options,
					   psprintf("\"pgraftctl recover\" has replaced cluster \"%s\" of member %u, and member %u belongs to the new one.  The old cluster lacks the data written to the new one.  If a member of the new cluster starts again, it is a second primary and can stop the old cluster.  Are they all stopped, and their directories emptied?",
								identity->cluster_id, identity->node_id, identity->replaced_by));
}

/* Asks one question for each record that is taken back.  `moved_to` is NULL for a directory at home. */
static bool
confirm(CtlOptions *options, const PgraftIdentity *identity, const char *moved_to)
{
	if (identity->successor != 0 &&
		!ctl_confirm(options,
					 psprintf("Another site has taken over cluster \"%s\" of member %u.  If that site still works, it will stop this member again.  Should the member forget the takeover?",
							  identity->cluster_id, identity->node_id)))
		return false;
	if (identity->removed && identity->successor == 0 &&
		!ctl_confirm(options,
					 psprintf("Member %u was told that it was removed from cluster \"%s\".  If that is true, the other members will tell it again.  Should it forget its removal?",
							  identity->node_id, identity->cluster_id)))
		return false;
	return moved_to == NULL ||
		ctl_confirm(options,
					psprintf("Two servers with the state of member %u would damage cluster \"%s\".  Is \"%s\" the newest copy, and the only one in use?",
							 identity->node_id, identity->cluster_id, moved_to));
}
