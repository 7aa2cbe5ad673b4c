/*-------------------------------------------------------------------------
 *
 * gate.c
 *	  Admits commands to the local member, and is the only file that starts its server.
 *
 * src/policy/gate.c decides.  Each start inspects the member again, because the command may have changed it,
 * or waited for hours, since it was admitted.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/gate.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "server/gate.h"

static bool prepare_start(const char *data_directory, PgraftPurpose purpose);
static bool check_answer(const CtlLocalMember *member, PgraftPurpose purpose, PgraftGateAnswer limit);
static bool must_finish(const CtlLocalMember *member, PgraftPurpose purpose, PgraftCondition condition);
static bool must_finish_copy(const CtlLocalMember *member, PgraftPurpose purpose);
static bool finish_copy(CtlLocalMember *member, PgraftPurpose purpose);
static bool write_own_settings(const CtlLocalMember *member, PgraftPurpose purpose);

bool
ctl_check_member(const CtlLocalMember *member, PgraftPurpose purpose)
{
	return check_answer(member, purpose, PGRAFT_GATE_FINISH);
}

bool
ctl_admit_command(const char *data_directory, PgraftPurpose purpose, CtlLocalMember *member)
{
	ctl_inspect_member(data_directory, member);
	return ctl_check_member(member, purpose);
}

bool
ctl_prepare_member(const char *data_directory, PgraftPurpose purpose, CtlLocalMember *member)
{
	if (!ctl_admit_command(data_directory, purpose, member))
		return false;
	if (must_finish_copy(member, purpose) &&
		!(finish_copy(member, purpose) && ctl_admit_command(data_directory, purpose, member)))
		return false;
	return !must_finish(member, purpose, PGRAFT_HAS_FOREIGN_SETTINGS) ||
		(write_own_settings(member, purpose) && ctl_admit_command(data_directory, purpose, member));
}

bool
ctl_start_member(const char *data_directory, PgraftPurpose purpose, const char *const *settings,
				 int timeout_seconds)
{
	return ctl_server_is_running(data_directory) ||
		(prepare_start(data_directory, purpose) &&
		 ctl_start_server(data_directory, settings, timeout_seconds) == CTL_OK);
}

bool
ctl_restart_member(const char *data_directory, PgraftPurpose purpose, const char *unit, int timeout_seconds)
{
	return prepare_start(data_directory, purpose) &&
		ctl_restart_managed(data_directory, unit, timeout_seconds);
}

pid_t
ctl_spawn_member(const char *data_directory)
{
	CtlChild	child = {.lifetime = CTL_OUTLIVES_US};

	if (!prepare_start(data_directory, PGRAFT_FOR_RUN))
		return 0;
	return ctl_spawn_postmaster(&child, ctl_postgres_command(data_directory), data_directory);
}

/* A supervisor passes the gate itself. */
bool
ctl_queue_start(const char *data_directory, const char *packaged, const char *unit)
{
	CtlManager	service = {.kind = CTL_BY_UNIT, .unit = unit};
	const char *supervisor = ctl_unit_of(data_directory, packaged, CTL_ANY_SUPERVISOR);

	if ((supervisor == NULL || strcmp(supervisor, unit) != 0) &&
		!prepare_start(data_directory, PGRAFT_FOR_SERVICE))
		return false;
	if (ctl_request_job(&service, "start", false))
		return true;
	pg_log_error("could not start service %s, which runs this server", unit);
	pg_log_error_hint("Run \"%s\".", ctl_manager_command(&service, data_directory, "start"));
	return false;
}

bool
ctl_queue_restart(const char *data_directory, const CtlManager *manager)
{
	return prepare_start(data_directory, PGRAFT_FOR_TASK) &&
		(ctl_request_job(manager, "restart", false) ||
		 ctl_fail("sudo does not allow the restart: run \"systemctl restart %s\" there, or use \"pgraftctl run\" in the unit", manager->unit));
}

/* Prepares the member.  Returns false after an error message if anything is left that forbids a start. */
static bool
prepare_start(const char *data_directory, PgraftPurpose purpose)
{
	CtlLocalMember member;

	/* after a reboot, such files may take the room that the server needs */
	(void) ctl_clear_abandoned_test(data_directory);
	return ctl_prepare_member(data_directory, purpose, &member) &&
		check_answer(&member, purpose, PGRAFT_GATE_PROCEED);
}

/* Returns false after an error message if the policy's answer is stricter than `limit`. */
static bool
check_answer(const CtlLocalMember *member, PgraftPurpose purpose, PgraftGateAnswer limit)
{
	PgraftCondition cause;

	if (pgraft_gate_decide(&member->facts, purpose, &cause) <= limit)
		return true;
	ctl_report_condition(member, purpose, cause);
	return false;
}

/* Returns whether the member has this condition, and the purpose requires its end. */
static bool
must_finish(const CtlLocalMember *member, PgraftPurpose purpose, PgraftCondition condition)
{
	PgraftMemberFacts alone = {0};
	PgraftCondition cause;

	alone.has[condition] = member->facts.has[condition];
	return pgraft_gate_decide(&alone, purpose, &cause) == PGRAFT_GATE_FINISH;
}

static bool
must_finish_copy(const CtlLocalMember *member, PgraftPurpose purpose)
{
	return must_finish(member, purpose, PGRAFT_HAS_PARTIAL_COPY) ||
		must_finish(member, purpose, PGRAFT_HAS_UNFINISHED_EXCHANGE);
}

/*
 * Removes a partial copy, or completes an exchange.  Only the lock shows that no other process still works on
 * it.  Returns false after an error message.
 */
static bool
finish_copy(CtlLocalMember *member, PgraftPurpose purpose)
{
	const char *directory = member->directory;
	bool		had_lock = ctl_has_supervisor_lock();
	bool		done;

	if (!had_lock && !ctl_lock_supervisor(directory))
		return false;
	done = ctl_admit_command(directory, purpose, member) &&
		(!must_finish_copy(member, purpose) || ctl_finish_copy(directory, member->identity.directory));
	if (!had_lock)
		ctl_unlock_supervisor();
	return done;
}

/* Writes the member's settings from its journal.  Returns false after an error message. */
static bool
write_own_settings(const CtlLocalMember *member, PgraftPurpose purpose)
{
	CtlMemberSpec spec = member->join.spec;

	if (member->facts.has[PGRAFT_HAS_DAMAGED_JOIN])
	{
		ctl_report_condition(member, purpose, PGRAFT_HAS_DAMAGED_JOIN);
		return false;
	}
	spec.data_directory = member->directory;
	if (spec.cluster_id == NULL)
		spec.cluster_id = member->identity.cluster_id;
	pg_log_info("the restored backup has the settings of another member, writing those of member %d again",
				spec.node_id);
	return ctl_inherit_settings(&spec, CTL_FROM_MEMBER) && ctl_write_configuration(&spec);
}
