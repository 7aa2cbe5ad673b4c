/*-------------------------------------------------------------------------
 *
 * ha_commands.c
 *	  SQL functions for an operator's commands in HA mode: switchover, failover, fence,
 *	  pause, and committing alone.
 *
 * Called in backends, on the primary and on standbys.  Each function proposes a command for
 * the cluster document.  If the command changes the primary, the function waits until there
 * is a new one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/ha_commands.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgtime.h"
#include "storage/latch.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "pgraft/clones.h"
#include "pgraft/compat.h"
#include "pgraft/epoch_kinds.h"
#include "pgraft/ha.h"
#include "pgraft/health.h"
#include "pgraft/prewarm.h"
#include "pgraft/remedies.h"
#include "pgraft/settings.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_switchover);
PG_FUNCTION_INFO_V1(pgraft_sql_site_candidate);
PG_FUNCTION_INFO_V1(pgraft_sql_cancel_switchover);
PG_FUNCTION_INFO_V1(pgraft_sql_failover);
PG_FUNCTION_INFO_V1(pgraft_sql_fence);
PG_FUNCTION_INFO_V1(pgraft_sql_pause);
PG_FUNCTION_INFO_V1(pgraft_sql_resume);
PG_FUNCTION_INFO_V1(pgraft_sql_commit_alone);

#define POLL_MS 20				/* between two polls of the document */
/* then the old primary is primary again */
#define SWITCHOVER_SECONDS ((int) (PGRAFT_HA_SWITCHOVER_TIMEOUT / 1000000))
#define FAILOVER_SECONDS 30		/* that the caller waits for a new primary */

static Datum switch_over(FunctionCallInfo fcinfo, bool prewarms);
static void refuse_unfit_target(const PgraftHaDocument *document, uint32 target, bool is_checked);
static void warn_of_damage(uint32 target);
static void warn_of_repairs(const PgraftHaDocument *document);
static void require_member(PgraftHaDocument *document, uint32 id);
static void require_report(PgraftHaDocument *document, uint32 id);
static bool is_connected(uint32 id);
static uint32 wait_for_primary(const PgraftHaDocument *before, const PgraftHaCommand *command,
							   int seconds);
static void check_outcome(const PgraftHaDocument *document, const PgraftHaDocument *before,
						  const PgraftHaCommand *command);
static bool can_take_over(const PgraftHaMember *member);
static bool is_better_target(const PgraftHaDocument *document, const PgraftHaMember *a,
							 const PgraftHaMember *b);
static char *list_sites(const PgraftHaDocument *document);
static char *describe_schedule(TimestampTz at);
static void warn_of_own_clock(int64 cluster_date);
static int64 unix_of_timestamp(TimestampTz moment);

static bool allow_unfit = false;

void
pgraft_define_switchover_settings(void)
{
	DefineCustomBoolVariable("pgraft.allow_unfit",
							 "Lets this session switch over to a member that is unfit to be the primary.",
							 NULL,
							 &allow_unfit,
							 false,
							 PGC_USERSET, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							 NULL, NULL, NULL);
}

PgraftHaDocument *
pgraft_begin_ha_command(PgraftHaCommand *command, PgraftHaCommandKind kind)
{
	PgraftHaDocument *document;

	pgraft_require_may_change();
	pgraft_await_document();
	document = pgraft_require_document();
	if (document->phase == PGRAFT_HA_FOLLOWING &&
		(kind == PGRAFT_HA_SWITCHOVER || kind == PGRAFT_HA_BEGIN_EPOCH))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("a standby cluster has no primary to replace"),
				 errhint("\"pgraftctl promote\" makes it an ordinary cluster.")));
	memset(command, 0, sizeof(*command));
	command->kind = kind;
	command->epoch = document->epoch;
	command->time = pgraft_unix_us();
	return document;
}

static void
require_member(PgraftHaDocument *document, uint32 id)
{
	if (pgraft_ha_find_member(document, id) == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errmsg("member %u has no PostgreSQL server that can become the primary", id),
				 pgraft_errremedy(PGRAFT_REMEDY_SEE_STATUS),
				 errhint("See pg_stat_pgraft_ha_members.")));
}

/*
 * Whoever is forced must report first: nothing is demoted for a member that cannot.  If
 * it is lost after this, the leader stops waiting for it (failover.c).  A member that must be
 * rewound or cloned is a last resort where there is no other primary.
 */
static void
require_report(PgraftHaDocument *document, uint32 id)
{
	const PgraftHaMember *member = pgraft_ha_find_member(document, id);

	if (!is_connected(id))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u is not connected and cannot become the primary", id),
				 errdetail("Nothing was changed."),
				 pgraft_errremedy(PGRAFT_REMEDY_START_MEMBER),
				 errhint("If it is stopped, start it.  If it is running, check the firewall for its \"pgraft.port\".  pg_stat_pgraft_ha_members shows the other members.")));
	if (document->phase == PGRAFT_HA_STEADY && is_connected(document->primary) && !member->is_held &&
		!member->problems.has[PGRAFT_CODE_PRIMARY_LACKS_COMMITS] &&
		(member->state == PGRAFT_HA_MEMBER_REWIND || member->state == PGRAFT_HA_MEMBER_RECLONE))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u cannot stream from the primary, so it would not be promoted", id),
				 errdetail("Nothing was changed: member %u is the primary.", document->primary),
				 pgraft_errremedy(PGRAFT_REMEDY_REPAIR_MEMBER),
				 errhint("Repair this member first.  \"SELECT hint FROM pgraft_health WHERE check_name = 'own server'\" on this member says how.")));
}

/* One that is frozen keeps its connections; only the leader hears of it. */
static bool
is_connected(uint32 id)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	bool		connected = id == (uint32) pgraft_node_id;
	int			i;

	pgraft_read_members(members);
	for (i = 0; i < members->n_members; i++)
	{
		const PgraftMemberStatus *member = &members->members[i];

		if (member->member.id == id && member->has_net)
			connected = (member->net.connected || member->net.inbound) &&
				(!member->has_progress || pgraft_monotonic_ms() - member->progress.last_contact <
				 (raft_time) pgraft_election_timeout);
	}
	pfree(members);
	return connected;
}

/*
 * The result comes without a reason: the same command applied to a copy of
 * the same document yields it.
 */
void
pgraft_propose_ha_command(const PgraftHaDocument *document, const PgraftHaCommand *command,
						  const PgraftAuditRecord *record)
{
	PgraftHaDocument *copy = palloc(sizeof(PgraftHaDocument));
	int			result = pgraft_ha_propose(command, record, 0);
	const char *why;

	if (result == PGRAFT_HA_DONE || result == PGRAFT_HA_UNCHANGED)
		return;
	*copy = *document;
	if (pgraft_ha_document_apply(copy, command, &why) == PGRAFT_HA_DONE)
		why = "the cluster changed in the meantime";
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("the cluster refused the command \"%s\"",
					pgraft_ha_command_name(command->kind)),
			 errdetail("The reason is: %s.", why),
			 pgraft_errremedy(PGRAFT_REMEDY_SEE_STATUS),
			 errhint("See pg_stat_pgraft_ha and pg_stat_pgraft_ha_members.")));
}

/*
 * ERROR when there is none in time, or it is not the requested one; what was begun continues
 * regardless.
 */
static uint32
wait_for_primary(const PgraftHaDocument *before, const PgraftHaCommand *command, int seconds)
{
	raft_time	end = pgraft_monotonic_ms() + (raft_time) seconds * 1000;
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));

	for (;;)
	{
		pgraft_ha_read_document(document);
		if (document->phase == PGRAFT_HA_STEADY && document->epoch > before->epoch)
		{
			check_outcome(document, before, command);
			return document->primary;
		}
		if (document->phase == PGRAFT_HA_STEADY && document->epoch == before->epoch)
		{
			refuse_unfit_target(document, command->member, true);
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("the switchover was aborted: %s", document->abort_reason),
					 errdetail("Member %u is still the primary.", document->primary)));
		}
		if (document->n_history > 0 &&
			document->history[document->n_history - 1].archive_replay == PGRAFT_REPLAY_RUNNING)
			end = pgraft_monotonic_ms() + (raft_time) seconds * 1000;
		if (pgraft_monotonic_ms() >= end)
			ereport(ERROR,
					(errcode(ERRCODE_QUERY_CANCELED),
					 errmsg("there was no new primary within %d seconds", seconds),
					 errdetail("The cluster is in phase \"%s\" of epoch %llu and keeps trying.",
							   pgraft_ha_phase_name(document->phase),
							   (unsigned long long) document->epoch),
					 pgraft_errremedy(PGRAFT_REMEDY_SEE_STATUS),
					 errhint("pgraft_ha_members() shows which members have not reported.")));
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS,
						 pgraft_wait_event());
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/* A switchover that is aborted ends in a newer epoch, too, as a rule with the old primary. */
static void
check_outcome(const PgraftHaDocument *document, const PgraftHaDocument *before,
			  const PgraftHaCommand *command)
{
	uint32		primary = document->primary;

	if (command->member != 0 && primary != command->member)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("member %u did not become the primary", command->member),
				 command->kind == PGRAFT_HA_SWITCHOVER && document->abort_reason[0] != '\0' ?
				 errdetail("Member %u is the primary.  The switchover was aborted: %s.", primary,
						   document->abort_reason) :
				 errdetail("Member %u is the primary.", primary)));
	if (command->kind == PGRAFT_HA_SWITCHOVER && primary == before->primary)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the switchover was aborted: %s", document->abort_reason),
				 errdetail("Member %u is the primary again.", primary)));
}

Datum
pgraft_sql_switchover(PG_FUNCTION_ARGS)
{
	return switch_over(fcinfo, true);
}

Datum
pgraft_switchover_without_prewarm(PG_FUNCTION_ARGS)
{
	return switch_over(fcinfo, false);
}

/* Schedules or performs a switchover.  Without a target, it goes to whoever has everything first. */
static Datum
switch_over(FunctionCallInfo fcinfo, bool prewarms)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;
	int			kind = allow_unfit ? PGRAFT_SWITCHOVER_FORCED : PGRAFT_SWITCHOVER_CHECKED;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_SWITCHOVER);
	if (pgraft_has_argument(fcinfo, 0))
	{
		command.member = pgraft_argument_node_id(fcinfo, 0);
		require_member(document, command.member);
	}
	refuse_unfit_target(document, command.member, false);
	if (pgraft_has_argument(fcinfo, 1))
	{
		TimestampTz at = PG_GETARG_TIMESTAMPTZ(1);

		command.time = pgraft_cluster_date();
		warn_of_own_clock(command.time);
		if (TIMESTAMP_NOT_FINITE(at) || unix_of_timestamp(at) <= command.time)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("a switchover can only be scheduled for a time in the future"),
					 pgraft_errremedy(PGRAFT_REMEDY_OMIT_TIME),
					 errhint("To switch over now, omit \"at\".")));
		command.kind = PGRAFT_HA_SCHEDULE;
		command.as.schedule.delay = unix_of_timestamp(at) - command.time;
		command.as.schedule.kind = kind;
		warn_of_damage(command.member);
		pgraft_propose_ha_command(document, &command, pgraft_audit("schedule_switchover", command.member, describe_schedule(at)));
		PG_RETURN_NULL();
	}
	command.as.switchover.timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
	command.as.switchover.serial = document->switchover_serial;
	command.as.switchover.kind = kind;
	warn_of_repairs(document);
	pgraft_release_snapshot(fcinfo);
	if (prewarms)
		pgraft_await_prewarm(document->epoch, command.member);

	/* only now, because prewarming may have found it */
	warn_of_damage(command.member);
	command.time = pgraft_unix_us();
	pgraft_propose_ha_command(document, &command, pgraft_audit("switchover", command.member, allow_unfit ? "forced" : NULL));

	/* on the old primary the session ends here, with its server's demotion */
	PG_RETURN_INT32((int32) wait_for_primary(document, &command, SWITCHOVER_SECONDS + 10));
}

/* Returns the details of a schedule for the audit trail. */
static char *
describe_schedule(TimestampTz at)
{
	pg_time_t	seconds = timestamptz_to_time_t (at);
	char		date[64];

	(void) pg_strftime(date, sizeof(date), "%Y-%m-%d %H:%M:%S", pg_gmtime(&seconds));
	return psprintf("at %s UTC%s", date, allow_unfit ? ", forced" : "");
}

/* Warns if this server's now() is not the date by which a schedule is carried out. */
static void
warn_of_own_clock(int64 cluster_date)
{
	int64		offset = pgraft_unix_us() - cluster_date;
	char		words[PGRAFT_CLOCK_OFFSET_SIZE];

	if (llabs(offset) > PGRAFT_CLOCK_TOLERANCE_MS * 1000LL)
		ereport(WARNING,
				(errmsg("the clock of this server is %s the cluster's", pgraft_format_clock_offset(offset / USECS_PER_SEC, words)),
				 errdetail("A schedule follows the clocks of the other members, so a time that is based on now() is wrong by that much.")));
}

/* Returns the best target of a switchover at a site, or the primary if it is there. */
Datum
pgraft_sql_site_candidate(PG_FUNCTION_ARGS)
{
	const PgraftHaDocument *document;
	const PgraftHaMember *best = NULL;
	const char *site;
	bool		exists = false;

	pgraft_await_document();
	document = pgraft_require_document();
	pgraft_argument_required(fcinfo, 0, "site");
	site = text_to_cstring(PG_GETARG_TEXT_PP(0));
	for (int i = 0; i < document->n_members && site[0] != '\0'; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (strcmp(member->site, site) != 0)
			continue;
		if (member->id == document->primary)
			PG_RETURN_INT32((int32) member->id);
		exists = true;
		if (can_take_over(member) && (best == NULL || is_better_target(document, member, best)))
			best = member;
	}
	if (best != NULL)
		PG_RETURN_INT32((int32) best->id);
	if (!exists)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errmsg("there is no site \"%s\"", site),
				 errdetail("The sites are: %s.", list_sites(document))));
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("no member at site \"%s\" can become the primary", site),
			 errdetail("A candidate must be streaming, healthy, not delayed or in maintenance, and have \"pgraft.primary_candidate\" on."),
			 pgraft_errremedy(PGRAFT_REMEDY_SEE_STATUS),
			 errhint("See pg_stat_pgraft_ha_members.")));
	PG_RETURN_NULL();
}

static bool
can_take_over(const PgraftHaMember *member)
{
	return member->state == PGRAFT_HA_MEMBER_STREAMING && member->fault == PGRAFT_HA_CAUSE_NONE &&
		member->task == PGRAFT_TASK_NONE &&
		!member->delayed && (member->role_flags & PGRAFT_HA_NEVER_PRIMARY) == 0 && is_connected(member->id);
}

/* Returns whether a is preferred to b.  Among equals the site's relay wins, because it gets WAL first. */
static bool
is_better_target(const PgraftHaDocument *document, const PgraftHaMember *a, const PgraftHaMember *b)
{
	int			order = pgraft_ha_compare_rank(document, a, b);

	if (order == 0)
		order = (a->upstream == 0) - (b->upstream == 0);
	return order > 0 || (order == 0 && pgraft_ha_compare_preference(document, a, b) > 0);
}

/* Returns the names of all sites, separated by commas. */
static char *
list_sites(const PgraftHaDocument *document)
{
	char	   *names = NULL;

	for (int i = 0; i < document->n_members; i++)
	{
		const char *site = document->members[i].site;
		int			first = 0;

		while (strcmp(document->members[first].site, site) != 0)
			first++;
		if (first == i && site[0] != '\0')
			names = names == NULL ? pstrdup(site) : psprintf("%s, %s", names, site);
	}
	return names != NULL ? names : "none, because no member has set \"pgraft.site\"";
}

/* True when there was one. */
Datum
pgraft_sql_cancel_switchover(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_CANCEL_SCHEDULE);
	pgraft_propose_ha_command(document, &command, pgraft_audit("cancel_switchover", document->scheduled_target, NULL));
	PG_RETURN_BOOL(document->scheduled_at != 0);
}

Datum
pgraft_sql_failover(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_BEGIN_EPOCH);
	if (pgraft_has_argument(fcinfo, 1) && PG_GETARG_BOOL(1))
	{
		pgraft_argument_required(fcinfo, 0, "target");
		command.kind = PGRAFT_HA_FORCE;
		command.member = pgraft_argument_node_id(fcinfo, 0);
		require_member(document, command.member);
		require_report(document, command.member);
		warn_of_damage(command.member);
		pgraft_set_forced_kind(&command.as.force, PGRAFT_EPOCH_FORCED, "");
	}
	else if (pgraft_has_argument(fcinfo, 0))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("a failover without loss of data cannot choose its target"),
				 errdetail("The member with the newest data becomes the primary."),
				 errhint("Omit the target, or use pgraft_switchover() if the primary works.  With allow_data_loss, the target becomes the primary even if it lacks data.")));
	else
	{
		command.as.begin_epoch.forced = true;
		strlcpy(command.as.begin_epoch.reason, "failover by an operator",
				sizeof(command.as.begin_epoch.reason));
	}
	pgraft_release_snapshot(fcinfo);
	pgraft_propose_ha_command(document, &command,
							  pgraft_audit(command.kind == PGRAFT_HA_FORCE ? "forced_failover" : "failover", command.member, NULL));
	PG_RETURN_INT32((int32) wait_for_primary(document, &command, FAILOVER_SECONDS));
}

/* The primary acknowledges nothing more, and the cluster chooses again. */
Datum
pgraft_sql_fence(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_BEGIN_EPOCH);
	command.as.begin_epoch.forced = true;
	strlcpy(command.as.begin_epoch.reason, "fenced by an operator",
			sizeof(command.as.begin_epoch.reason));
	if (document->primary == (uint32) pgraft_node_id)
		pgraft_ha_fence_now();
	pgraft_propose_ha_command(document, &command, pgraft_audit("fence", document->primary, NULL));
	PG_RETURN_BOOL(true);
}

static bool
set_paused(PgraftHaCommandKind kind)
{
	PgraftHaCommand command;
	PgraftHaDocument *document = pgraft_begin_ha_command(&command, kind);

	pgraft_propose_ha_command(document, &command, pgraft_audit(kind == PGRAFT_HA_PAUSE ? "pause" : "resume", 0, NULL));
	return document->paused != (kind == PGRAFT_HA_PAUSE);
}

/* True when this call changed it. */
Datum
pgraft_sql_pause(PG_FUNCTION_ARGS)
{
	pgraft_require_role(fcinfo, "pgraft_admin");
	PG_RETURN_BOOL(set_paused(PGRAFT_HA_PAUSE));
}

Datum
pgraft_sql_resume(PG_FUNCTION_ARGS)
{
	pgraft_require_role(fcinfo, "pgraft_admin");
	PG_RETURN_BOOL(set_paused(PGRAFT_HA_RESUME));
}

/*
 * Begins a change of the sync set to the primary alone, which the primary completes.  Its policy keeps a
 * last standby but demands no first one, so nothing has to be undone later.  Returns false if commits wait
 * for none.
 */
Datum
pgraft_sql_commit_alone(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_SYNC_BEGIN);
	if (document->phase != PGRAFT_HA_STEADY)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the cluster has no primary, or is changing it"),
				 pgraft_errremedy(PGRAFT_REMEDY_SEE_STATUS),
				 errhint("See pgraft_health.")));
	if ((document->next_sync.n > 0 ? document->next_sync.k : document->sync.k) == 0)
		PG_RETURN_BOOL(false);
	if (document->mode == PGRAFT_HA_STRICT)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the primary cannot commit alone in strict mode"),
				 errhint("Run \"pgraftctl config set pgraft.synchronous_mode=quorum\" first.")));
	command.member = document->primary;
	command.as.sync_begin.generation = document->sync_generation;
	command.as.sync_begin.next.n = 1;
	command.as.sync_begin.next.members[0] = document->primary;
	pgraft_propose_ha_command(document, &command, pgraft_audit("commit_alone", command.member, NULL));
	PG_RETURN_BOOL(true);
}

static int64
unix_of_timestamp(TimestampTz moment)
{
	return moment + PGRAFT_UNIX_EPOCH_OFFSET;
}

/* Raises ERROR if pgraft_ha_find_unfit_target() finds a member, unless the session insists. */
static void
refuse_unfit_target(const PgraftHaDocument *document, uint32 target, bool is_checked)
{
	const PgraftHaMember *member = pgraft_ha_find_unfit_target(document, target, is_checked);
	const PgraftFinding *cause = NULL;
	ListCell   *cell;

	if (member == NULL || allow_unfit)
		return;
	foreach(cell, pgraft_read_problems(member->id, &member->problems))
	{
		if (((PgraftFinding *) lfirst(cell))->rule->code == pgraft_ha_find_defect(document, member))
			cause = lfirst(cell);
	}
	if (cause == NULL)
		cause = pgraft_explain_locked_out(document, member);
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 target != 0 ? errmsg("member %u is unfit to be the primary", target) :
			 errmsg("no standby is fit to be the primary"),
			 errdetail("%s  Member %u is still the primary.", pgraft_finding_text(cause), document->primary),
			 pgraft_errremedy(PGRAFT_REMEDY_CURE_OR_FORCE),
			 errhint("%s  To insist, run \"SET pgraft.allow_unfit = on\", and repeat the call in that session.", cause->hint)));
}

/* Warns if the target has read a damaged page.  Without a target, warns of each such candidate. */
static void
warn_of_damage(uint32 target)
{
	const PgraftHaDocument *document = pgraft_require_document();

	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (member->problems.has[PGRAFT_CODE_CHECKSUM_FAILED] && member->id != document->primary &&
			(target != 0 ? member->id == target : !member->delayed && pgraft_ha_may_lead(document, member)))
			ereport(WARNING,
					(errmsg("member %u has damaged data: a page has failed its checksum", member->id),
					 errdetail("If it becomes the primary, queries that read this page will fail."),
					 errhint("Run \"pgraftctl reinit %u\" while that member is a standby.", member->id)));
	}
}

/* Warns of each copy and each repair that a change of the primary would interrupt. */
static void
warn_of_repairs(const PgraftHaDocument *document)
{
	PgraftHaLocal local;
	List	   *cloned = NIL;
	ListCell   *cell;

	pgraft_ha_read_local(&local);
	foreach(cell, pgraft_read_clones(document, &local))
	{
		const PgraftClone *clone = lfirst(cell);

		ereport(WARNING,
				(errmsg("a switchover interrupts the copy for member %u (%s)", clone->member, clone->progress),
				 errdetail("The copy has to begin again.")));
		cloned = lappend_int(cloned, (int) clone->member);
	}
	for (int i = 0; i < document->n_members; i++)
		if (pgraft_turn_is_granted(document->members[i].repair_turn) &&
			document->members[i].state != PGRAFT_HA_MEMBER_STREAMING &&
			!list_member_int(cloned, (int) document->members[i].id))
			ereport(WARNING,
					(errmsg("a switchover may interrupt the repair of member %u", document->members[i].id),
					 errdetail("That member then needs a new copy.")));
}
