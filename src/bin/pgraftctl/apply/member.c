/*-------------------------------------------------------------------------
 *
 * member.c
 *	  Waits for the local member, and restarts members whose settings need that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/member.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "apply/apply.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "repair/repair.h"
#include "server/server.h"

#define START_SECONDS 5			/* after which the service has tried a start */
#define PROGRESS_SECONDS 5
#define RESTARTS "restart of the members"

static bool correct_own_settings(const CtlApply *apply);
static bool would_switch_archiving(const CtlApply *apply);

bool
ctl_apply_passfile(const CtlApply *apply)
{
	const char *path = psprintf("%s/.pgpass", getenv("HOME"));
	const char *old = access(path, F_OK) == 0 ? ctl_read_optional(path) : "";
	const char *of_init = pgraft_own_path(apply->facts->data_directory, "superuser.pgpass");
	const char *text;

	if (old == NULL)
		return false;
	text = ctl_with_block(old, ctl_plan_passfile(&apply->bundle));
	if (strcmp(old, text) == 0)
		return ctl_report_change(false, path);

	/* the file of "init" would win, and keep its password */
	if (!apply->options->check)
		ctl_discard_file(of_init);
	return (apply->options->check || ctl_write_file(path, text, 0600)) && ctl_report_change(true, path);
}

bool
ctl_await_cluster(const CtlApply *apply)
{
	PQfinish(ctl_await_primary(apply, correct_own_settings));
	return true;
}

/*
 * Puts the file's settings into the local copy of the shared ones, if the server stays down.  With a value
 * that stops all members, there is no primary through which it could be corrected.
 */
static bool
correct_own_settings(const CtlApply *apply)
{
	static CtlWait start;
	const char *path = ctl_paths(apply->facts->data_directory)->cluster_conf;
	const char *text = ctl_read_or_empty(path);
	CtlSettings present = {0};
	CtlSettings changes;
	int			line;

	if (start.limit_ms == 0 || ctl_has_started(apply->facts->data_directory))
		start = ctl_begin_wait(NULL, CTL_SECONDS(START_SECONDS), 0);
	if (!ctl_wait_is_over(&start) || ctl_server_is_running(apply->facts->data_directory) || text[0] == '\0' ||
		ctl_read_edited(text, &present, &line) != NULL)
		return true;
	changes = ctl_plan_shared_settings(apply->bundle.spec, &present,
									   ctl_manifest_field(apply->bundle.parts[CTL_PART_MANIFEST], "settings"));
	for (int i = 0; i < changes.n; i++)
	{
		const char *names[] = {changes.names[i], NULL};

		text = psprintf("%s%s", ctl_conf_remove(text, names),
						changes.values[i] != NULL ? ctl_conf_entry(changes.names[i], changes.values[i]) : "");
	}
	return changes.n == 0 ||
		(ctl_replace_file(path, text) && ctl_report_item(CTL_ITEM_CHANGED, path, "the server did not start"));
}

bool
ctl_await_own_member(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;
	CtlWait		wait = ctl_begin_wait("this member",
									  CTL_SECONDS(apply->options->timeout_seconds), CTL_SLOW_POLL_MS);
	int64		measurements = 0;
	uint64		largest = 0;

	while (!ctl_member_works(apply))
	{
		if (ctl_waited_ms(&wait) >= CTL_SECONDS(measurements * PROGRESS_SECONDS))
		{
			uint64		megabytes = ctl_tree_size(directory) / MEGABYTE;

			wait.reason = psprintf("It has " UINT64_FORMAT " MB of data so far.", megabytes);
			if (megabytes > largest)
				ctl_renew_wait(&wait);
			largest = Max(largest, megabytes);
			measurements++;
		}
		if (!ctl_keep_waiting(&wait))
		{
			pg_log_error("gave up waiting for this member; its service keeps trying");
			pg_log_error_hint(CTL_JOURNAL_HINT "  Then run the command again.");
			return false;
		}
	}
	return true;
}

bool
ctl_member_works(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;
	CtlIdentity identity;
	CtlOwn		own;

	if (!ctl_server_is_running(directory) || !ctl_read_identity(directory, &identity) ||
		identity.node_id == 0)
		return false;
	ctl_poll_own(directory, &own);
	return own.is_primary || own.follows || (own.answers && ctl_is_witness(directory));
}

bool
ctl_apply_restarts(const CtlApply *apply)
{
	PGconn	   *primary = ctl_await_primary(apply, NULL);

	if (!ctl_needs_restart(primary) && !apply->facts->would_restart && !would_switch_archiving(apply))
		return true;
	if (!apply->options->restart)
		return ctl_report_item(CTL_ITEM_PENDING, RESTARTS, "use --restart");
	if (ctl_ask(primary, "SELECT EXISTS (SELECT FROM pg_replication_slots WHERE starts_with(slot_name, $1))"
				" OR EXISTS (SELECT FROM pg_stat_progress_basebackup)", PGRAFT_HA_COPY_SLOT_PREFIX)[0] == 't')
		return ctl_report_item(CTL_ITEM_PENDING, RESTARTS, "a member is copying data; use --restart again afterwards");
	return (apply->options->check || ctl_restart_pending(apply, primary)) &&
		ctl_report_change(true, RESTARTS);
}

/* Returns whether a dry run has found that this member's archiving would be turned on or off. */
static bool
would_switch_archiving(const CtlApply *apply)
{
	return apply->options->check && apply->facts->database == CTL_DATABASE_MEMBER &&
		(access(CTL_ARCHIVING_CONFIGURATION, F_OK) == 0) != ctl_spec_has_backups(apply->bundle.spec);
}

/* A member that does not answer gets the settings at its next start. */
bool
ctl_needs_restart(PGconn *primary)
{
	for (char **id = ctl_split_list(ctl_ask(primary, "SELECT string_agg(node_id::text, ',') FROM pgraft_ha_members()", NULL)); *id != NULL; id++)
		if (ctl_value(ctl_try_query(primary, "SELECT 1 FROM pgraft_node_task($1::int) WHERE pending_restart",
									1, (const char *const *) id, CTL_LONG_SECONDS)) != NULL)
			return true;
	return false;
}

/* A single member cannot switch over. */
bool
ctl_restart_pending(const CtlApply *apply, PGconn *primary)
{
	const char *only = ctl_ask(primary, "SELECT min(node_id) FROM pgraft_ha_members() HAVING count(*) = 1", NULL);
	const char *conninfo = ctl_primary_conninfo(primary);

	PQfinish(primary);
	if (ctl_run(CTL_WORDS(ctl_find_program("pgraftctl"), "restart", "-d", conninfo, "--yes",
						  "--timeout", psprintf("%d", apply->options->timeout_seconds),
						  only[0] != '\0' ? "--force" : "--rolling", only[0] != '\0' ? only : "--pending"), CTL_LONG_WORK) == 0)
		return true;
	pg_log_error("could not restart all members");
	pg_log_error_hint("If a setting keeps a server from starting, correct the cluster file, and apply the new bundle.");
	return false;
}
