/*-------------------------------------------------------------------------
 *
 * member_service.c
 *	  Moves the member to the service of its major version, and verifies that this service runs it.
 *
 * After an upgrade or its rollback, the former version's service runs the new server.  systemd cannot hand
 * a process to another unit, so the move takes a restart.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/member_service.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "apply/apply.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "server/server.h"

#define MOVE "move to " CTL_MEMBER_UNIT

/* Fails if a member does not answer. */
#define ALL_WORK \
	"SELECT 1 FROM pg_stat_pgraft_members HAVING bool_and(CASE role WHEN 'witness'" \
	" THEN health NOT IN ('unreachable', 'unknown') ELSE (pgraft_node_task(node_id)).works END IS TRUE)"

static bool is_supervised(const CtlApply *apply);
static bool keep_debian_from_starting(const CtlApply *apply);
static bool retire(const CtlApply *apply, const char *unit);
static bool move_member(const CtlApply *apply);
static bool await_all_members(const CtlApply *apply);
static bool hand_over(const CtlApply *apply);

bool
ctl_verify_member(const CtlApply *apply)
{
	bool		is_dry_run = apply->options->check;
	bool		works = ctl_as_postgres(is_dry_run ? ctl_member_works : ctl_await_own_member, apply);

	/* this wait begins after the member's copy, which can take hours */
	CtlWait		wait = ctl_begin_wait("the service " CTL_MEMBER_UNIT,
									  CTL_SECONDS(Min(apply->options->timeout_seconds, CTL_COMMAND_SECONDS)),
									  CTL_SLOW_POLL_MS);

	if (apply->facts->database == CTL_DATABASE_MEMBER)
		(void) ctl_report_item(works ? CTL_ITEM_UNCHANGED : CTL_ITEM_PENDING,
							   psprintf("member %s", apply->bundle.self->name), works ? NULL : "it is not ready");
	while (works && !is_dry_run && !is_supervised(apply))
	{
		if (ctl_keep_waiting(&wait))
			continue;
		pg_log_error("the member is running, but not under the service " CTL_MEMBER_UNIT);
		pg_log_error_hint("Stop any other \"pgraftctl run\" for it.  " CTL_JOURNAL_HINT);
		return false;
	}
	if (ctl_former_unit_in_use(apply) == NULL)
		ctl_report_readiness(CTL_MEMBER_UNIT, works && is_supervised(apply));
	return works || is_dry_run;
}

/* Returns whether one of our services has started, and is the member's supervisor. */
static bool
is_supervised(const CtlApply *apply)
{
	return ctl_former_unit_in_use(apply) != NULL ||
		(ctl_unit_runs_member(apply, CTL_MEMBER_UNIT) && ctl_unit_has(CTL_MEMBER_UNIT, "ActiveState", "active"));
}

bool
ctl_retire_former_units(const CtlApply *apply)
{
	char	  **units = ctl_former_units();

	if (*units != NULL && !apply->options->check && !ctl_as_postgres(keep_debian_from_starting, apply))
		return false;
	for (; *units != NULL; units++)
		if (!retire(apply, *units))
			return false;
	return true;
}

static bool
keep_debian_from_starting(const CtlApply *apply)
{
	return ctl_keep_stopped(apply->facts->data_directory);
}

/* Disables a former service.  Also stops it and removes its drop-in, unless it runs the member. */
static bool
retire(const CtlApply *apply, const char *unit)
{
	const char *drop_in = ctl_drop_in_of(unit);

	if (ctl_unit_runs_member(apply, unit))
		return !ctl_unit_has(unit, "UnitFileState", "enabled") ||
			((apply->options->check || ctl_run_tool(CTL_WORDS("systemctl", "disable", unit))) &&
			 ctl_report_item(CTL_ITEM_CHANGED, unit, "disabled"));
	if (!ctl_disable_unit(apply, unit))
		return false;
	if (!apply->options->check)
	{
		if (!ctl_remove_file(drop_in))
			return false;
		(void) rmdir(ctl_parent(drop_in));
	}
	return ctl_report_item(CTL_ITEM_CHANGED, drop_in, "removed");
}

bool
ctl_move_member_service(const CtlApply *apply)
{
	const char *former = ctl_former_unit_in_use(apply);

	if (former == NULL)
		return true;
	if (!apply->options->restart)
		return ctl_report_item(CTL_ITEM_PENDING, MOVE, psprintf("%s still runs the member; use --restart", former));
	return apply->options->check ? ctl_report_change(true, MOVE) : ctl_run_locked(move_member, apply, false);
}

/* Restarts the member under its own service.  The caller holds the cluster's lock. */
static bool
move_member(const CtlApply *apply)
{
	/* an interruption must not leave the member stopped */
	CtlChild	child = {.output = CTL_OUTPUT_LOGGED, .lifetime = CTL_DETACHED, .limit = CTL_LONG_WORK};
	const char *former;

	if (!ctl_as_postgres(await_all_members, apply))
		return ctl_report_item(CTL_ITEM_PENDING, MOVE, "a member is not ready or not upgraded; use --restart again afterwards");
	if (!ctl_as_postgres(hand_over, apply))
		return false;
	former = ctl_former_unit_in_use(apply);
	if (former != NULL &&
		ctl_run_child(&child, CTL_WORDS("sh", "-c", "systemctl stop \"$0\"; systemctl start --no-block \"$1\"",
										former, ctl_component_unit(CTL_MEMBER))) != 0)
		return ctl_fail("could not start the service " CTL_MEMBER_UNIT);
	if (!ctl_as_postgres(ctl_await_own_member, apply))
		return false;
	if (!ctl_wait_for_job(CTL_MEMBER_UNIT, CTL_COMMAND_SECONDS) ||
		!ctl_unit_runs_member(apply, CTL_MEMBER_UNIT))
		return ctl_fail("the service " CTL_MEMBER_UNIT " has not taken over the member");
	return ctl_report_change(true, MOVE) && ctl_retire_former_units(apply);
}

/* Returns whether all members work, as a rolling restart requires.  One may just have been restarted. */
static bool
await_all_members(const CtlApply *apply)
{
	CtlWait		wait = ctl_begin_wait("all members to be ready",
									  CTL_SECONDS(Min(apply->options->timeout_seconds, CTL_LONG_SECONDS)),
									  CTL_SLOW_POLL_MS);
	bool		all_work;

	do
	{
		PGconn	   *primary = ctl_await_primary(apply, NULL);

		all_work = ctl_value(ctl_try_query(primary, ALL_WORK, 0, NULL, CTL_LONG_SECONDS)) != NULL;
		PQfinish(primary);
	} while (!all_work && ctl_keep_waiting(&wait));
	return all_work;
}

/* Switches over if this member is the primary and has a standby, and waits until the others follow. */
static bool
hand_over(const CtlApply *apply)
{
	PGconn	   *primary = ctl_await_primary(apply, NULL);

	if (!ctl_is_local(apply, primary) ||
		ctl_ask(primary, "SELECT count(*) > 1 FROM pg_stat_pgraft_members WHERE role = 'voter'", NULL)[0] != 't')
		return true;
	if (ctl_run(CTL_WORDS(ctl_find_program("pgraftctl"), "switchover", "-d", ctl_primary_conninfo(primary), "--yes"),
				CTL_LONG_WORK) == 0 && await_all_members(apply))
		return true;
	pg_log_error("could not complete the switchover, so the member stays under its former service");
	pg_log_error_hint("See \"sudo -u postgres pgraftctl status\", and run the command again.");
	return false;
}
