/*-------------------------------------------------------------------------
 *
 * member.c
 *	  Waits for the local member, and restarts members whose settings need that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/member.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "machine/machine.h"
#include "repair/repair.h"
#include "server/server.h"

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

/* Corrects the local copy of the shared settings if the server stays down. */
static bool
correct_own_settings(const CtlApply *apply)
{
	static CtlWait start;
	CtlShared	shared = ctl_shared_of(apply);
	bool		is_due = start.limit_ms != 0 && ctl_wait_is_over(&start);

	if (start.limit_ms == 0 || is_due || ctl_has_started(shared.data_directory))
		start = ctl_begin_wait(NULL, CTL_SECONDS(CTL_START_SECONDS), 0);
	return !is_due ||
		ctl_correct_own_settings(&shared, ctl_manifest_field(apply->bundle.parts[CTL_PART_MANIFEST], "settings"));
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

/* A delay that is still withheld shows that an earlier run has not seen the member work. */
bool
ctl_is_joining(const CtlApply *apply)
{
	return !apply->facts->has_caught_up &&
		(apply->facts->database != CTL_DATABASE_MEMBER ||
		 (!apply->options->check &&
		  ctl_has_settings(ctl_read_or_empty(CTL_OWN_CONFIGURATION), "recovery_min_apply_delay = '0'")));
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

	/*
	 * after a restart, a delayed standby streams only once it has replayed
	 * its WAL
	 */
	if (ctl_is_delayed(apply->bundle.spec, apply->bundle.self) && !ctl_is_joining(apply) &&
		own.role != NULL && strcmp(own.role, "standby") == 0)
		return true;
	return own.is_primary || own.follows || (own.answers && ctl_is_witness(directory));
}

bool
ctl_apply_restarts(const CtlApply *apply)
{
	PGconn	   *primary = ctl_await_primary(apply, NULL);
	CtlShared	shared = ctl_shared_of(apply);

	if (!ctl_needs_restart(primary) && !apply->facts->would_restart && !would_switch_archiving(apply))
		return true;
	if (!apply->options->restart)
		return ctl_report_item(CTL_ITEM_PENDING, RESTARTS, "use --restart");
	if (ctl_ask(primary, "SELECT EXISTS (SELECT FROM pg_replication_slots WHERE starts_with(slot_name, $1))"
				" OR EXISTS (SELECT FROM pg_stat_progress_basebackup)", PGRAFT_HA_COPY_SLOT_PREFIX)[0] == 't')
		return ctl_report_item(CTL_ITEM_PENDING, RESTARTS, "a member is copying data; use --restart again afterwards");
	return (apply->options->check || ctl_restart_pending(&shared, primary)) &&
		ctl_report_change(true, RESTARTS);
}

/* Returns whether a dry run has found that this member's archiving would be turned on or off. */
static bool
would_switch_archiving(const CtlApply *apply)
{
	return apply->options->check && apply->facts->database == CTL_DATABASE_MEMBER &&
		(access(CTL_ARCHIVING_CONFIGURATION, F_OK) == 0) != ctl_spec_has_backups(apply->bundle.spec);
}
