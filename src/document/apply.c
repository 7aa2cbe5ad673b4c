/*-------------------------------------------------------------------------
 *
 * apply.c
 *	  Applies commands to the cluster document.
 *
 * The consensus worker of every member calls this for each committed command.  The code is pure:
 * the result depends only on the document and the command, never on a clock, a setting or the local
 * member.
 *
 * Why a chosen primary has every acknowledged commit:
 *	- A commit of epoch E is acknowledged only by E's primary, only after E's PROMOTED was
 *	  applied, and only when the primary and k others of a set in force have it.
 *	- A member that reports for epoch F never again confirms WAL of an older epoch.  So
 *	  n - k reports of each set in force include one that has the commit, or has the WAL of
 *	  a newer epoch, which contains it.
 *	- At most one server is ever the primary of an epoch, so equal epochs mean the same WAL,
 *	  and the report with the greatest (epoch, position) covers all others.
 *	- If that member may not become the primary (role_flags.c), another is chosen only if n - k
 *	  members of each set have reported no more WAL than it has.  One of them has the
 *	  commit, so the chosen member has it too.
 *	- A primary that resigns states where its last acknowledged commit ends, and acknowledges
 *	  nothing afterwards.  One report that reaches this position is then enough (unhealthy.c).
 *
 * This assumes that each member reports all WAL that it has confirmed.  floor.c limits the damage if
 * one does not.
 *
 * A chosen primary that dies before PROMOTED may already have promoted itself.  Its WAL of that
 * epoch then contains no acknowledged commit.  If it reports to a later epoch, it may be chosen
 * with that WAL; otherwise it is rewound (pgraft_ha_check_wal).
 *
 * This file has the transition table, and the commands for members, failovers and maintenance.
 * epoch.c chooses the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/apply.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

typedef PgraftHaResult (*ApplyFunction) (PgraftHaDocument *document,
										 const PgraftHaCommand *command,
										 const char **why);

/* A row of the transition table: the conditions under which a command is applied. */
typedef struct Transition
{
	const char *name;
	unsigned int phases;		/* 1 << PgraftHaPhase */
	bool		checks_epoch;	/* must be for the current epoch */
	bool		needs_member;	/* names a data member */
	bool		from_primary;	/* which must be the primary, or the relay of
								 * a standby cluster */
	ApplyFunction apply;
} Transition;

#define IN(phase) (1u << (phase))
#define ANY_PHASE (IN(PGRAFT_HA_NONE) | IN(PGRAFT_HA_SEALING) | \
				   IN(PGRAFT_HA_ASSIGNED) | IN(PGRAFT_HA_STEADY) | \
				   IN(PGRAFT_HA_DRAINING) | IN(PGRAFT_HA_FOLLOWING))
#define AFTER_FIRST (ANY_PHASE & ~IN(PGRAFT_HA_NONE))
#define NO_SOURCE (~IN(PGRAFT_HA_FOLLOWING))

static PgraftHaResult apply_member(PgraftHaDocument *document,
								   const PgraftHaCommand *command, const char **why);
static PgraftHaResult apply_forget(PgraftHaDocument *document,
								   const PgraftHaCommand *command, const char **why);
static PgraftHaResult apply_begin(PgraftHaDocument *document,
								  const PgraftHaCommand *command, const char **why);
static PgraftHaResult apply_report(PgraftHaDocument *document,
								   const PgraftHaCommand *command, const char **why);
static PgraftHaResult apply_promoted(PgraftHaDocument *document,
									 const PgraftHaCommand *command, const char **why);
static PgraftHaResult apply_member_state(PgraftHaDocument *document,
										 const PgraftHaCommand *command, const char **why);
static PgraftHaResult apply_role_flags(PgraftHaDocument *document,
									   const PgraftHaCommand *command, const char **why);
static PgraftHaResult apply_pause(PgraftHaDocument *document,
								  const PgraftHaCommand *command, const char **why);
static PgraftHaResult apply_force(PgraftHaDocument *document,
								  const PgraftHaCommand *command, const char **why);
static void mark_member_gone(PgraftHaDocument *document, uint32 id);

/* In the order of PgraftHaCommandKind. */
static const Transition transitions[] = {
	{NULL, 0, false, false, false, NULL},
	{"member", ANY_PHASE, false, false, false, apply_member},
	{"forget", ANY_PHASE, false, true, false, apply_forget},
	{"begin_epoch", ANY_PHASE & NO_SOURCE, true, false, false, apply_begin},
	{"report", IN(PGRAFT_HA_SEALING), true, true, false, apply_report},
	{"promoted", IN(PGRAFT_HA_ASSIGNED), true, true, true, apply_promoted},
	{"sync_begin", IN(PGRAFT_HA_STEADY), true, true, true, pgraft_ha_apply_sync_begin},
	{"sync_end", IN(PGRAFT_HA_STEADY), true, true, true, pgraft_ha_apply_sync_end},
	{"member_state", AFTER_FIRST, true, true, false, apply_member_state},
	{"switchover", IN(PGRAFT_HA_STEADY), true, false, false, pgraft_ha_apply_switchover},
	{"demoted", IN(PGRAFT_HA_STEADY) | IN(PGRAFT_HA_DRAINING), true, true, true, pgraft_ha_apply_demoted},
	{"switchover_abort", IN(PGRAFT_HA_SEALING) | IN(PGRAFT_HA_DRAINING), true, false, false, pgraft_ha_apply_abort},
	{"pause", ANY_PHASE, false, false, false, apply_pause},
	{"resume", ANY_PHASE, false, false, false, apply_pause},
	{"force", AFTER_FIRST & NO_SOURCE, true, true, false, apply_force},
	{"drained", IN(PGRAFT_HA_DRAINING), true, true, true, pgraft_ha_apply_drained},
	{"positions", IN(PGRAFT_HA_STEADY) | IN(PGRAFT_HA_DRAINING) | IN(PGRAFT_HA_FOLLOWING), true, true, true, pgraft_ha_apply_positions},
	{"mode", IN(PGRAFT_HA_STEADY), true, true, true, pgraft_ha_apply_mode},
	{"accept_lag", IN(PGRAFT_HA_SEALING), true, false, false, pgraft_ha_apply_accept_lag},
	{"schedule", IN(PGRAFT_HA_STEADY), true, false, false, pgraft_ha_apply_schedule},
	{"cancel_schedule", ANY_PHASE, false, false, false, pgraft_ha_apply_cancel_schedule},
	{"switchover_target", IN(PGRAFT_HA_DRAINING), true, true, false, pgraft_ha_apply_switchover_target},
	{"problems", ANY_PHASE, false, true, false, pgraft_ha_apply_problems},
	{"limits", ANY_PHASE, false, true, false, apply_role_flags},
	{"timeouts", IN(PGRAFT_HA_STEADY), true, true, true, pgraft_ha_apply_timeouts},
	{"forgive", IN(PGRAFT_HA_STEADY), true, false, false, pgraft_ha_apply_forgive},
	{"ailment", AFTER_FIRST, false, true, false, pgraft_ha_apply_fault},
	{"resign", IN(PGRAFT_HA_STEADY) | IN(PGRAFT_HA_DRAINING), true, true, true, pgraft_ha_apply_resign},
	{"outage", IN(PGRAFT_HA_STEADY), true, false, false, pgraft_ha_apply_outage},
	{"upstream", IN(PGRAFT_HA_STEADY), true, true, false, pgraft_ha_apply_upstream},
	{"source", IN(PGRAFT_HA_NONE) | IN(PGRAFT_HA_STEADY) | IN(PGRAFT_HA_FOLLOWING), true, false, false, pgraft_ha_apply_source},
	{"forked", IN(PGRAFT_HA_FOLLOWING), true, true, true, pgraft_ha_apply_forked},
	{"relay", IN(PGRAFT_HA_FOLLOWING), true, true, false, pgraft_ha_apply_relay},
	{"leave_source", IN(PGRAFT_HA_FOLLOWING), true, true, true, pgraft_ha_apply_leave_source},
	{"takeover", AFTER_FIRST & NO_SOURCE, false, true, false, pgraft_ha_apply_takeover},
	{"loss", AFTER_FIRST, false, true, false, pgraft_ha_apply_loss},
	{"upgrade", AFTER_FIRST & NO_SOURCE, true, true, true, pgraft_ha_apply_upgrade},
	{"first_write", IN(PGRAFT_HA_STEADY) | IN(PGRAFT_HA_DRAINING), true, true, true, pgraft_ha_apply_first_write},
	{"go_back", AFTER_FIRST & NO_SOURCE, true, true, false, pgraft_ha_apply_go_back},
	{"repair_turn", AFTER_FIRST, false, true, false, pgraft_ha_apply_repair_turn},
	{"archive_replay", IN(PGRAFT_HA_SEALING), true, true, false, pgraft_ha_apply_archive_replay},
	{"await", IN(PGRAFT_HA_STEADY), true, true, false, pgraft_ha_apply_await},
	{"replacement", AFTER_FIRST, false, false, false, pgraft_ha_apply_replacement},
	{"task_turn", AFTER_FIRST, true, true, false, pgraft_ha_apply_task_turn},
	{"order_restore", AFTER_FIRST & NO_SOURCE, false, true, false, pgraft_ha_apply_order_restore},
	{"cancel_restore", AFTER_FIRST, false, false, false, pgraft_ha_apply_cancel_restore}
};

#define N_KINDS ((int) lengthof(transitions))
StaticAssertDecl(N_KINDS == PGRAFT_HA_LAST_KIND + 1, "each kind needs a transition");

const char *
pgraft_ha_command_name(int kind)
{
	return kind >= PGRAFT_HA_MEMBER && kind < N_KINDS ? transitions[kind].name : "?";
}

void
pgraft_ha_document_init(PgraftHaDocument *document)
{
	memset(document, 0, sizeof(*document));
}

/*
 * Sets the format version, and clears abort_reason and kept_lsn when the cluster leaves version 0.
 *
 * The first release did not record why a switchover was aborted, and did not carry kept_lsn over at
 * a promotion.  So a member that has loaded a snapshot of that release can differ in these fields
 * from one that has replayed its log.  The primary then records the positions again.
 */
void
pgraft_ha_document_set_format_version(PgraftHaDocument *document, int format_version)
{
	int			i;

	if (document->format_version == 0 && format_version >= PGRAFT_SINCE_TIMEOUTS)
	{
		memset(document->abort_reason, 0, sizeof(document->abort_reason));
		for (i = 0; i < document->n_members; i++)
			document->members[i].kept_lsn = 0;
	}
	if (document->format_version < PGRAFT_SINCE_WRITES && format_version >= PGRAFT_SINCE_WRITES)
		pgraft_ha_assume_writes(document);
	if (format_version >= PGRAFT_SINCE_RESTORE_ORDERS)
		memset(&document->writes, 0, sizeof(document->writes));
	if (document->format_version < PGRAFT_SINCE_FIXED_RANKS && format_version >= PGRAFT_SINCE_FIXED_RANKS)
		pgraft_ha_begin_ranks(document);
	document->format_version = format_version;
}

PgraftHaResult
pgraft_ha_document_apply(PgraftHaDocument *document, const PgraftHaCommand *command,
						 const char **why)
{
	const Transition *transition;
	const PgraftHaMember *member = pgraft_ha_known_member(document, command->member);
	PgraftHaResult result;

	*why = "";
	if (command->kind < PGRAFT_HA_MEMBER || command->kind >= N_KINDS)
	{
		*why = "this release does not know the command";
		return PGRAFT_HA_REFUSED;
	}

	/*
	 * each line names the first kind of command that a format version has
	 * added
	 */
	if ((command->kind >= PGRAFT_HA_TIMEOUTS && document->format_version < PGRAFT_SINCE_TIMEOUTS) ||
		(command->kind >= PGRAFT_HA_UPSTREAM && document->format_version < PGRAFT_SINCE_SITES) ||
		(command->kind >= PGRAFT_HA_REPAIR_TURN && document->format_version < PGRAFT_SINCE_REPAIR_TURNS) ||
		(command->kind >= PGRAFT_HA_REPLACEMENT && document->format_version < PGRAFT_SINCE_REPLACEMENTS) ||
		(command->kind >= PGRAFT_HA_ORDER_RESTORE && document->format_version < PGRAFT_SINCE_RESTORE_ORDERS))
	{
		*why = "the cluster does not have the format version of the command";
		return PGRAFT_HA_REFUSED;
	}
	transition = &transitions[command->kind];
	if (transition->checks_epoch && command->epoch != document->epoch)
	{
		*why = "it is for another epoch";
		return PGRAFT_HA_STALE;
	}
	if ((transition->phases & IN(document->phase)) == 0)
	{
		*why = "it does not belong to the current phase";
		return PGRAFT_HA_STALE;
	}
	if (transition->needs_member && member == NULL)
	{
		*why = "there is no such data member";
		return PGRAFT_HA_REFUSED;
	}

	/* a late command from a replaced server does not apply to its successor */
	if (transition->needs_member && command->incarnation != member->incarnation &&
		(command->incarnation != 0 || command->kind == PGRAFT_HA_REPORT))
	{
		*why = "it is about another incarnation of the member";
		return PGRAFT_HA_STALE;
	}
	if (transition->from_primary && command->member != pgraft_ha_root_member(document))
	{
		*why = "the member is not the primary of the epoch";
		return PGRAFT_HA_STALE;
	}
	result = transition->apply(document, command, why);
	if (result == PGRAFT_HA_DONE)
		document->changes++;
	return result;
}

/* ----------------------------------------------------------------
 * Members
 * ----------------------------------------------------------------
 */

/*
 * Applies MEMBER: adds a data member or updates its settings.  A new incarnation starts from an
 * empty entry.
 */
static PgraftHaResult
apply_member(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaMemberCommand *args = &command->as.member;
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);
	int			i;

	if (command->member == 0 || (command->member & PGRAFT_HA_GONE) != 0 ||
		args->host[0] == '\0' || args->port == 0)
	{
		*why = "id, host or port is missing";
		return PGRAFT_HA_REFUSED;
	}
	if (args->system_identifier == 0 ||
		(document->system_identifier != 0 &&
		 args->system_identifier != document->system_identifier))
	{
		*why = "its PostgreSQL cluster has another system identifier";
		return PGRAFT_HA_REFUSED;
	}
	if (member != NULL && member->incarnation > command->incarnation)
	{
		*why = "a newer membership of it is known";
		return PGRAFT_HA_STALE;
	}
	if (member != NULL && member->incarnation == command->incarnation &&
		member->port == args->port && member->priority == args->priority &&
		member->delayed == args->delayed &&
		strcmp(member->host, args->host) == 0 &&
		strcmp(member->fingerprint, args->fingerprint) == 0)
		return PGRAFT_HA_UNCHANGED;

	if (member == NULL)
	{
		if (document->n_members >= PGRAFT_HA_MAX_MEMBERS)
		{
			*why = "there are too many data members";
			return PGRAFT_HA_REFUSED;
		}
		for (i = document->n_members; i > 0 && document->members[i - 1].id > command->member; i--)
			document->members[i] = document->members[i - 1];
		document->n_members++;
		member = &document->members[i];
		memset(member, 0, sizeof(*member));
		*why = "a data member announced itself";
	}
	else if (member->incarnation != command->incarnation)
	{
		if (member->id == document->primary)
		{
			*why = "the primary must be replaced first";
			return PGRAFT_HA_REFUSED;
		}
		mark_member_gone(document, member->id);
		pgraft_ha_retire_rank(document, member);
		memset(member, 0, sizeof(*member));
		*why = "a data member came back under another incarnation";
	}
	else
		*why = "a data member has a new address, priority, delay or secret";
	document->system_identifier = args->system_identifier;
	member->id = command->member;
	pgraft_ha_assign_rank(document, member);
	member->incarnation = command->incarnation;
	member->priority = args->priority;
	member->port = args->port;
	member->delayed = args->delayed;
	strlcpy(member->host, args->host, sizeof(member->host));
	strlcpy(member->fingerprint, args->fingerprint, sizeof(member->fingerprint));
	(void) pgraft_ha_settle(document);
	return PGRAFT_HA_DONE;
}

/* Applies FORGET: removes a data member other than the primary. */
static PgraftHaResult
apply_forget(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);
	int			position = (int) (member - document->members);

	if (member->id == document->primary)
	{
		*why = "the primary must be replaced first";
		return PGRAFT_HA_REFUSED;
	}
	mark_member_gone(document, member->id);
	pgraft_ha_retire_rank(document, member);
	document->n_members--;
	memmove(member, member + 1,
			(size_t) (document->n_members - position) * sizeof(PgraftHaMember));
	memset(&document->members[document->n_members], 0, sizeof(PgraftHaMember));
	*why = "a data member was removed";
	(void) pgraft_ha_settle(document);
	return PGRAFT_HA_DONE;
}

/*
 * Marks a member as gone in the sync sets, drops it from any switchover, schedule or pending
 * choice, and ends its role as a relay.  Its id may belong to another server from now on, whose
 * report says nothing about the WAL that this member confirmed.
 */
static void
mark_member_gone(PgraftHaDocument *document, uint32 id)
{
	bool		changed = false;

	if (pgraft_ha_set_remove(&document->sync, id))
	{
		pgraft_ha_set_add(&document->sync, id | PGRAFT_HA_GONE);
		changed = true;
	}
	if (pgraft_ha_set_remove(&document->next_sync, id))
	{
		pgraft_ha_set_add(&document->next_sync, id | PGRAFT_HA_GONE);
		changed = true;
	}
	if (changed)
		document->sync_generation++;
	if (document->switchover_target == id)
		document->switchover_target = 0;
	if (document->switchover_from == id)
		pgraft_ha_end_switchover(document);
	if (document->force_target == id)
		document->force_target = 0;
	if (pgraft_ha_restoring_member(document) == id)
		pgraft_ha_cancel_order(document);
	if (document->successor == id)
		document->successor = 0;
	if (document->relay == id)
		document->relay = 0;
	if (document->scheduled_target == id)
		pgraft_ha_miss_schedule(document, "its target was removed or replaced");
	pgraft_ha_replace_relay(document, id, 0);
}

/* Applies MEMBER_STATE: records whether a member streams, lags or needs a repair. */
static PgraftHaResult
apply_member_state(PgraftHaDocument *document, const PgraftHaCommand *command,
				   const char **why)
{
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);
	int			state = command->as.member_state.state;

	if (state < PGRAFT_HA_MEMBER_NEW || state > PGRAFT_HA_MEMBER_RECLONE)
	{
		*why = "this release does not know the state";
		return PGRAFT_HA_REFUSED;
	}
	if (member->state == state)
		return PGRAFT_HA_UNCHANGED;
	member->state = state;
	member->is_kept = member->is_kept && state != PGRAFT_HA_MEMBER_STREAMING;
	member->is_held = member->is_held && state != PGRAFT_HA_MEMBER_STREAMING;
	switch (state)
	{
		case PGRAFT_HA_MEMBER_STREAMING:
			*why = "a standby streams from the primary";
			break;
		case PGRAFT_HA_MEMBER_LAGGING:
			*why = "a standby no longer streams from the primary";
			break;
		case PGRAFT_HA_MEMBER_REWIND:
			*why = "a member has WAL that is not in the cluster's history: it must be rewound";
			break;
		case PGRAFT_HA_MEMBER_RECLONE:
			*why = "a member must be cloned again";
			break;
	}
	return PGRAFT_HA_DONE;
}

/* Applies ROLE_FLAGS: records the member's role flags and site, which may complete a pending choice. */
static PgraftHaResult
apply_role_flags(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaRoleFlagsCommand *args = &command->as.role_flags;
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);

	if (args->role_flags > PGRAFT_HA_ALL_ROLE_FLAGS || args->sites < PGRAFT_HA_SITES_ANY ||
		args->sites > PGRAFT_HA_SITES_OTHER || strlen(args->site) >= PGRAFT_HA_SITE_SIZE)
	{
		*why = "this release does not know these role flags of a member";
		return PGRAFT_HA_REFUSED;
	}
	if (member->role_flags == args->role_flags && member->sites == args->sites &&
		strcmp(member->site, args->site) == 0)
		return PGRAFT_HA_UNCHANGED;
	member->role_flags = args->role_flags;
	member->sites = args->sites;
	memset(member->site, 0, sizeof(member->site));
	strlcpy(member->site, args->site, sizeof(member->site));
	*why = "a member has new role flags or a new site";
	(void) pgraft_ha_settle(document);
	return PGRAFT_HA_DONE;
}

/* ----------------------------------------------------------------
 * Epochs
 * ----------------------------------------------------------------
 */

/*
 * Applies BEGIN_EPOCH.  The first one assigns the named member at once.  A later one starts a
 * failover; unless it is forced, it has no effect while the cluster is paused or an ordinary epoch
 * is sealing.
 */
static PgraftHaResult
apply_begin(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	bool		forced = command->as.begin_epoch.forced;
	const char *reason = command->as.begin_epoch.reason;
	int			cause = command->as.begin_epoch.cause;
	PgraftChoice choice;

	if (document->phase == PGRAFT_HA_NONE)
	{
		if (pgraft_ha_known_member(document, command->member) == NULL)
		{
			*why = "there is no such data member";
			return PGRAFT_HA_REFUSED;
		}
		pgraft_ha_begin_epoch(document, command, PGRAFT_EPOCH_FIRST, PGRAFT_HA_CAUSE_FIRST, reason);
		pgraft_ha_name_primary(document, command->member, PGRAFT_RULE_FIRST, PGRAFT_PROOF_NONE, &choice);
		pgraft_ha_assign(document, &choice);

		/* no other member may be chosen without this one's report */
		pgraft_ha_include_primary(document, &document->sync, command->member);
		*why = "the first primary was assigned";
		return PGRAFT_HA_DONE;
	}
	if (document->paused && !forced)
	{
		*why = "the cluster is paused";
		return PGRAFT_HA_REFUSED;
	}
	if (document->phase == PGRAFT_HA_SEALING && document->force_target == 0 && !forced)
	{
		*why = "a new epoch is already starting";
		return PGRAFT_HA_STALE;
	}
	if (cause <= PGRAFT_HA_CAUSE_NONE || cause > PGRAFT_HA_LAST_CAUSE)
		cause = PGRAFT_HA_CAUSE_OPERATOR;
	pgraft_ha_begin_epoch(document, command, PGRAFT_EPOCH_FAILOVER, cause, reason);
	if (document->format_version >= PGRAFT_SINCE_TIMEOUTS)
		pgraft_ha_current_entry(document)->duration += Max(command->as.begin_epoch.undetected_for, 0);
	*why = "a new epoch begins: the members seal themselves and report";
	return PGRAFT_HA_DONE;
}

/* Applies REPORT: records the end of a member's WAL, and assigns the primary if the reports now suffice. */
static PgraftHaResult
apply_report(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaWalEnd *wal = &command->as.report.wal;
	int64		replay_time = command->as.report.replay_time;
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);
	uint64		wal_epoch = pgraft_ha_epoch_of_wal(document, wal->epoch, wal->timeline, wal->lsn);

	if (wal->epoch >= document->epoch)
	{
		*why = "nobody can have WAL of an epoch without a primary";
		return PGRAFT_HA_REFUSED;
	}

	/*
	 * This happens after a point-in-time recovery or a manual promotion. Only
	 * an operator may choose such WAL.  It belongs to no epoch, so every
	 * other member would have to be rewound.
	 */
	if (pgraft_ha_left_its_timeline(document, wal->epoch, wal->tag, wal->timeline))
		wal_epoch = 0;
	if (wal_epoch == 0 && wal->epoch != 0 && document->force_target != command->member)
	{
		*why = "the member is on a timeline of its own";
		return PGRAFT_HA_REFUSED;
	}
	if (member->reported && member->wal_epoch == wal_epoch &&
		member->timeline == wal->timeline && member->lsn == wal->lsn &&
		member->replay_time == replay_time)
		return PGRAFT_HA_UNCHANGED;

	/* the latest report counts, because WAL still grows during a switchover */
	member->reported = true;
	member->wal_epoch = wal_epoch;
	member->timeline = wal->timeline;
	member->lsn = wal->lsn;
	member->replay_time = replay_time;
	pgraft_ha_record_report(document, member, command->time);
	*why = pgraft_ha_settle(document) ? "the reports suffice: a primary is assigned"
		: "a member reported";
	return PGRAFT_HA_DONE;
}

/*
 * Applies PROMOTED: enters phase STEADY, in which the primary may acknowledge commits, and
 * completes the history entry.  The primary is added to each sync set in force.  That is safe,
 * because it has every commit that was acknowledged under them.
 */
static PgraftHaResult
apply_promoted(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaPromotedCommand *promotion = &command->as.promoted;
	PgraftHaEpoch *entry = pgraft_ha_current_entry(document);
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);

	if (promotion->timeline == 0 || promotion->fork_lsn == 0)
	{
		*why = "timeline or position is missing";
		return PGRAFT_HA_REFUSED;
	}
	pgraft_ha_record_accepted_loss(document, promotion->fork_lsn);
	document->phase = PGRAFT_HA_STEADY;
	document->primary_epoch = document->epoch;
	document->primary_lsn = promotion->fork_lsn;
	document->primary_lsn_at = command->time;

	/* pg_upgrade creates a new system identifier */
	if (promotion->system_identifier != 0)
		document->system_identifier = promotion->system_identifier;
	member->state = PGRAFT_HA_MEMBER_STREAMING;
	member->is_held = member->is_kept = false;
	if (document->force_target == document->primary && !document->keeps_sync)
		pgraft_ha_restart_sync(document);
	document->force_target = 0;
	document->keeps_sync = false;
	document->resigned = false;
	document->acknowledged_lsn = 0;
	pgraft_ha_await_nobody(document);
	pgraft_ha_inherit_archive(document, member);
	pgraft_ha_inherit_writes(document, command);
	pgraft_ha_end_switchover(document);
	pgraft_ha_include_primary(document, &document->sync, document->primary);
	if (document->next_sync.n > 0)
		pgraft_ha_include_primary(document, &document->next_sync, document->primary);
	entry->promoted = true;
	entry->ended_at = command->time;

	/* after a restart, only the others know when the primary stopped (OUTAGE) */
	if (entry->cause != PGRAFT_HA_CAUSE_RESTARTED || document->format_version < PGRAFT_SINCE_SURVEYS)
		entry->duration += Max(promotion->known_for, 0);
	entry->timeline = promotion->timeline;
	entry->fork_lsn = promotion->fork_lsn;
	entry->tag = promotion->tag;
	pgraft_ha_reset_floor(document);
	*why = "the primary was promoted";
	return PGRAFT_HA_DONE;
}

/* Applies FORCE: begins an epoch in which only the named member's report counts. */
static PgraftHaResult
apply_force(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const char *reason = command->as.force.reason;
	int			kind = command->as.force.epoch_kind;
	PgraftHaResult result;

	/* the timelines of a source have no primary */
	if (kind < 0 || kind > PGRAFT_LAST_EPOCH_KIND ||
		kind == PGRAFT_EPOCH_SOURCE || kind == PGRAFT_EPOCH_SOURCE_RETURN)
	{
		*why = "an epoch of that kind cannot be forced";
		return PGRAFT_HA_REFUSED;
	}
	if (!pgraft_ha_admit_restore(document, command, &result, why))
		return result;
	if (kind == PGRAFT_EPOCH_RESTORE && document->format_version >= PGRAFT_SINCE_RESTORE_ORDERS &&
		!pgraft_ha_carry_out_order(document, command))
	{
		*why = "no order stands for this restore";
		return PGRAFT_HA_REFUSED;
	}
	pgraft_ha_begin_epoch(document, command, (PgraftEpochKind) kind, PGRAFT_HA_CAUSE_OPERATOR,
						  reason[0] != '\0' ? reason : "forced by an operator");
	document->force_target = command->member;
	if (document->format_version >= PGRAFT_SINCE_SURVEYS)
		pgraft_ha_current_entry(document)->saved_member = command->as.force.saved_member;
	*why = "a new epoch begins: an operator has chosen the primary and accepts what is lost";
	return PGRAFT_HA_DONE;
}

/* ----------------------------------------------------------------
 * Maintenance
 * ----------------------------------------------------------------
 */

/* Applies PAUSE or RESUME. */
static PgraftHaResult
apply_pause(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	bool		pause = command->kind == PGRAFT_HA_PAUSE;

	if (document->paused == pause)
		return PGRAFT_HA_UNCHANGED;
	document->paused = pause;
	*why = pause ? "the cluster was paused: automatic failover is disabled" :
		"the cluster is no longer paused";
	return PGRAFT_HA_DONE;
}
