/*-------------------------------------------------------------------------
 *
 * adoption_undo.c
 *	  apply --undo: takes an adoption back, first on the other members and then on the adopted server.
 *
 * A majority that stayed would elect a second primary.  So the adopted server must be the only member, which
 * also proves that it has all commits.  Each step can be repeated, and the record ends last.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/adoption_undo.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "adoption/adoption.h"
#include "cli/cli.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "dump/dump.h"
#include "provision/provision.h"
#include "server/server.h"

static bool undo_other_member(const CtlApply *apply);
static bool check_other_member(const CtlApply *apply);
static bool check_primary(const CtlApply *apply, PGconn *primary);
static bool is_this_member(const CtlApply *apply, PGconn *connection);
static bool leave_cluster(const CtlApply *apply);
static bool remove_services(const CtlApply *apply);
static bool preview_files(const CtlApply *apply);
static bool remove_own_files(const CtlApply *apply);
static bool begin_undo(const CtlApply *apply);
static bool was_member(const CtlApply *apply);
static bool restore_configuration(const CtlApply *apply);
static bool restore_catalogs(const CtlApply *apply);

bool
ctl_confirm_undo(const CtlApply *apply)
{
	if (apply->facts->adoption != CTL_ADOPTION_BEGUN && apply->facts->adoption != CTL_ADOPTION_DONE)
		return true;
	return ctl_as_postgres(ctl_list_undo_losses, apply) &&
		(apply->options->check ||
		 ctl_confirm(apply->options, "This restarts the server with its configuration from before the adoption.  Continue?"));
}

bool
ctl_undo_adoption(const CtlApply *apply)
{
	if (apply->facts->adoption == CTL_NO_ADOPTION)
		return undo_other_member(apply);
	if (apply->options->check)
		return preview_files(apply) &&
			ctl_report_item(CTL_ITEM_CHANGED, "the server", "it restarts as an ordinary one, with all of its data");
	if ((apply->facts->adoption < CTL_ADOPTION_UNDOING && !ctl_as_postgres(begin_undo, apply)) ||
		!ctl_as_postgres(ctl_release_repository, apply) || !remove_services(apply))
		return false;

	/* the server stays up if it has not been restarted yet */
	if (ctl_unit_is_started(CTL_MEMBER_UNIT) || ctl_as_postgres(was_member, apply))
		ctl_progress("Restarting the server ...\n");
	return ctl_disable_unit(apply, CTL_MEMBER_UNIT) && ctl_as_postgres(restore_configuration, apply) &&
		remove_own_files(apply) &&
		ctl_run_tool(CTL_WORDS("systemctl", ctl_unit_is_started(CTL_DEBIAN_UNIT) ? "reload-or-restart" : "start", (CTL_DEBIAN_UNIT))) &&
		(!apply->facts->had_pgbouncer || ctl_run_tool(CTL_WORDS("systemctl", "enable", "--now", "pgbouncer.service"))) &&
		(!apply->facts->had_keepalived || ctl_run_tool(CTL_WORDS("systemctl", "enable", "keepalived.service"))) &&
		ctl_as_postgres(restore_catalogs, apply) &&
		ctl_report_item(CTL_ITEM_CHANGED, "the server", "it is an ordinary one again");
}

/* Removes this machine's member from an adopted cluster, and deletes its copy of the data. */
static bool
undo_other_member(const CtlApply *apply)
{
	if (access(CTL_APPLIED_MANIFEST, F_OK) != 0)
		return ctl_report_item(CTL_ITEM_UNCHANGED, "this machine", "there is nothing to undo");

	if (!ctl_as_postgres(check_other_member, apply) || !ctl_as_postgres(ctl_list_undo_losses, apply))
		return false;
	if (apply->options->check)
		return preview_files(apply);

	/* the supervisor may complete its join at any time before it stops */
	return ctl_confirm(apply->options, "This removes this machine's member, and deletes its copy of the data.  Continue?") &&
		remove_services(apply) && ctl_as_postgres(leave_cluster, apply) &&
		ctl_disable_unit(apply, CTL_MEMBER_UNIT) && ctl_as_postgres(leave_cluster, apply) &&
		(apply->facts->database == CTL_DATABASE_UNUSED || ctl_as_postgres(ctl_delete_member, apply)) &&
		remove_own_files(apply) && ctl_report_item(CTL_ITEM_CHANGED, "member", "deleted");
}

static bool
check_other_member(const CtlApply *apply)
{
	return check_primary(apply, ctl_await_primary(apply, NULL));
}

/* Checks that the primary is the adopted server, and is on another machine. */
static bool
check_primary(const CtlApply *apply, PGconn *primary)
{
	if (ctl_primary_was_adopted(apply, primary) && !is_this_member(apply, primary))
		return ctl_check_bundle_age(apply, primary);
	pg_log_error("the primary is not an adopted server, so there is no adoption to undo");
	pg_log_error_hint("If the adopted server has become a standby, first switch over to it.");
	return false;
}

static bool
is_this_member(const CtlApply *apply, PGconn *connection)
{
	return strcmp(ctl_ask(connection, "SHOW pgraft.name", NULL), apply->bundle.self->name) == 0;
}

static bool
leave_cluster(const CtlApply *apply)
{
	PGconn	   *primary = ctl_await_primary(apply, NULL);
	const char *id = psprintf("%d", apply->bundle.self->id);

	return check_primary(apply, primary) &&
		(ctl_ask(primary, "SELECT 1 FROM pgraft_get_nodes() WHERE node_id::text = $1", id)[0] == '\0' ||
		 ctl_run_tool(CTL_WORDS(ctl_find_program("pgraftctl"), "remove", "-d", ctl_primary_conninfo(primary), "--yes", id)));
}

/* Stops and removes all but the member. */
static bool
remove_services(const CtlApply *apply)
{
	for (CtlComponent component = CTL_REPOSITORY_CHECKS; component > CTL_MEMBER; component--)
		if (!ctl_remove_component(apply, component))
			return false;
	return apply->options->check || access(CTL_PROXY_MEMBERS, F_OK) != 0 ||
		ctl_remove_file(CTL_PROXY_MEMBERS);
}

/* Reports the services and files that the undo would remove. */
static bool
preview_files(const CtlApply *apply)
{
	return remove_services(apply) && ctl_remove_component(apply, CTL_MEMBER) &&
		ctl_report_item(CTL_ITEM_CHANGED, CTL_APPLY_DIRECTORY, "removed");
}

static bool
remove_own_files(const CtlApply *apply)
{
	return ctl_remove_component(apply, CTL_MEMBER) && ctl_run_tool(CTL_WORDS("systemctl", "daemon-reload")) &&
		(ctl_remove_tree(CTL_APPLY_DIRECTORY) || ctl_fail("could not remove \"" CTL_APPLY_DIRECTORY "\": %m"));
}

/* Checks that no other member exists, and records that the undo has begun. */
static bool
begin_undo(const CtlApply *apply)
{
	const char *reason;
	PGconn	   *primary = ctl_try_primary(apply, &reason);
	CtlIdentity identity;

	if (!ctl_read_identity(apply->facts->data_directory, &identity))
		return false;
	if ((identity.node_id != 0 && !ctl_is_alone(&identity)) ||
		(primary != NULL && !is_this_member(apply, primary)))
	{
		pg_log_error("the cluster has other members, which would elect a second primary");
		pg_log_error_hint("First run \"sudo pgraftctl apply NAME.bundle --undo\" on each of their machines.");
		return false;
	}
	return ctl_keep_present_files(apply) && ctl_advance_adoption(apply, CTL_ADOPTION_UNDOING);
}

static bool
was_member(const CtlApply *apply)
{
	return ctl_was_member(apply->facts->data_directory);
}

/* Takes everything of a member away from the server's files. */
static bool
restore_configuration(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;
	CtlIdentity identity;
	CtlRecord	record;

	/* a repetition keeps what the user has repaired since */
	if (apply->facts->adoption == CTL_ADOPTION_RESTORED)
		return true;
	if (ctl_was_member(directory) && ctl_server_is_running(directory) && ctl_stop_server(directory) != CTL_OK)
		return false;
	if (!ctl_read_identity(directory, &identity) || !ctl_read_record(directory, &record, NULL))
		return false;

	/* a machine may have joined since the check */
	if (identity.node_id != 0 && !ctl_is_alone(&identity))
	{
		pg_log_error("another member has joined in the meantime");
		pg_log_error_hint("Run \"sudo systemctl start " CTL_MEMBER_UNIT "\", and undo that member first.");
		return false;
	}
	return (!record.exists || ctl_make_plain(directory, &record, false)) && ctl_restore_saved_files(apply) &&
		ctl_remove_file(psprintf("%s/" CTL_DUMP_FILE, directory)) && ctl_unstage_dump(directory) &&
		ctl_advance_adoption(apply, CTL_ADOPTION_RESTORED);
}

static bool
restore_catalogs(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;
	CtlWait		wait = ctl_begin_wait("the server to accept connections",
									  CTL_SECONDS(apply->options->timeout_seconds), CTL_POLL_MS);
	PGconn	   *connection;
	CtlRecord	record;

	while (ctl_server_is_running(directory) && !ctl_is_ready(directory) && ctl_keep_waiting(&wait))
		continue;
	connection = ctl_connect_to_postgres(directory);
	if (connection == NULL || !ctl_read_record(directory, &record, NULL))
		return false;
	if (!apply->facts->had_password &&
		ctl_verifier_matches(ctl_verifier_of(connection, "postgres"), apply->bundle.parts[CTL_PART_PASSWORD]))
		PQclear(ctl_query(connection, "ALTER ROLE postgres PASSWORD NULL", 0, NULL, CTL_OR_EXIT));
	if (record.exists)
		ctl_drop_objects(connection, ctl_own_endpoint(directory), !record.had_extension);
	PQfinish(connection);
	return ctl_remove_record(&record) && ctl_end_adoption(apply);
}
