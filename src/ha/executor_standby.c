/*-------------------------------------------------------------------------
 *
 * executor_standby.c
 *	  Steps of a server in recovery: seal and report, be promoted, follow, or say
 *	  that it cannot.
 *
 * Called by executor.c, a step each turn; each can be taken again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/executor_standby.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"

#include "pgraft/compat.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define MAX_HOLD 2				/* election timeouts by which a report is
								 * later */

static bool seal_and_find_end(void);
static bool lacks_first_record(void);
static bool has_lost_its_start(void);
static bool archive_lacks_start(void);
static bool settle_archive(XLogRecPtr end);
static bool is_complete(void);
static void recognize_wal(TimeLineID timeline, bool complete);
static bool waits_for_last_wal(void);
static long seal_and_report(void);
static bool lets_others_report(const PgraftHaMember *me);
static int64 replay_time(void);
static long promote(void);
static void hurry_replay(void);
static long await_primary(void);
static long follow(void);
static void drop_surplus(void);
static long go_on_following(void);
static long refuse_lost_wal(void);
static long decline_role(int cause);
static bool has_older_database(void);
static long await_upgrade(void);
static long stop_following(int verdict);
static void forget_verdict(void);
static long report_demotion(void);

static PgraftHaTurn *const here = &pgraft_ha_turn;
static raft_time last_told = 0;

long
pgraft_ha_standby_step(void)
{
	bool		mine = here->document.primary == (uint32) pgraft_node_id;

	if (here->local.promoted_epoch != 0)
	{
		here->local.promoted_epoch = 0;
		pgraft_ha_publish();
	}

	/*
	 * recovery ends before the end of its WAL, so it has nothing to report
	 * (start.c)
	 */
	if (pgraft_ha_is_restoring())
	{
		pgraft_ha_watch_restore();
		pgraft_ha_set_role(PGRAFT_HA_ROLE_STARTING, "recovering to the configured target");
		return CALM_MS;
	}
	if (pgraft_ha_is_witness())
		return pgraft_ha_witness_step();
	if (pgraft_ha_demand_restored())
		return NEAR_MS;
	if (has_older_database())
		return await_upgrade();
	switch (here->document.phase)
	{
		case PGRAFT_HA_SEALING:
			return seal_and_report();
		case PGRAFT_HA_ASSIGNED:
			return mine ? promote() : await_primary();
		case PGRAFT_HA_STEADY:
		case PGRAFT_HA_DRAINING:
			return mine ? report_demotion() : follow();
		default:
			pgraft_ha_open_archive();
			pgraft_ha_set_role(PGRAFT_HA_ROLE_STANDBY, "waiting for the first primary");
			return CALM_MS;
	}
}

static bool
seal_and_find_end(void)
{
	XLogRecPtr	lsn;
	TimeLineID	timeline;

	if (!pgraft_ha_seal(here->document.epoch, &lsn, &timeline) || !settle_archive(lsn))
	{
		(void) GetXLogReplayRecPtr(&timeline);
		recognize_wal(timeline, false);
		here->local.lsn_known = false;
		return false;
	}

	/* the walreceiver may have noted a newer epoch before it ended */
	(void) pgraft_ha_read_wal(&here->wal);
	recognize_wal(timeline, true);
	here->local.wal_epoch = here->wal.epoch;
	here->local.wal_tag = here->wal.tag;
	here->local.lsn = lsn;
	here->local.timeline = timeline;
	here->local.lsn_known = true;
	return true;
}

/* Recovery asks for a walreceiver before it has replayed anything. */
static bool
lacks_first_record(void)
{
	return pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver) != 0 &&
		GetXLogReplayRecPtr(NULL) == InvalidXLogRecPtr;
}

/* Such a server never finds the end of its WAL. */
static bool
has_lost_its_start(void)
{
	return lacks_first_record() && !pgraft_ha_wal_counts(InvalidXLogRecPtr);
}

/*
 * Returns true if the first record is neither in pg_wal nor in the archive.  Recovery has looked
 * for it while the archive was closed, and looks again only after its walreceiver has exited.
 */
static bool
archive_lacks_start(void)
{
	static pid_t ended = 0;
	pid_t		receiver = (pid_t) pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver);

	if (receiver == 0 || !lacks_first_record())
		return false;
	pgraft_ha_open_archive();
	if (ended == 0 && pgraft_ha_archive_is_open() && kill(receiver, SIGTERM) == 0)
		ended = receiver;
	return receiver != ended;
}

/*
 * Closes the archive, unless this server's copy of the data is not complete yet: what it
 * lacks may be nowhere else.  True when nothing more comes from the archive.
 */
static bool
settle_archive(XLogRecPtr end)
{
	here->local.lsn = end;
	if (is_complete())
		return pgraft_ha_close_archive();
	pgraft_ha_open_archive();
	return true;
}

/*
 * Whether the local WAL covers all changes in the data files, and a backup's end was
 * replayed.
 */
static bool
is_complete(void)
{
	bool		backup_ended;
	XLogRecPtr	needed = pgraft_ha_needed_position(&backup_ended);

	return backup_ended && here->local.lsn >= needed;
}

/*
 * Notes whose WAL a newer timeline is, if that came from an archive: then no walreceiver has
 * written the note.  Until the WAL is complete this only looks, while the timeline's first
 * segment is there.
 */
static void
recognize_wal(TimeLineID timeline, bool complete)
{
	PgraftHaWal found;

	if (here->wal.timeline == 0 || timeline <= here->wal.timeline ||
		!pgraft_ha_recognize_timeline(&here->document, timeline, &found) ||
		found.epoch <= here->wal.epoch || !complete)
		return;
	here->wal = found;
	pgraft_ha_write_wal(&found);
	pg_atomic_write_u64(&pgraft_ha_shared->received_epoch, found.epoch);
	ereport(LOG,
			(errmsg("pgraft: the WAL of timeline %u, which did not come from a primary, belongs to epoch %llu",
					timeline, (unsigned long long) found.epoch)));
}

/*
 * Sealing too early would make a primary rewind that was only restarted.  If its last WAL
 * takes too long, the consensus worker seals (cluster_document.c).
 */
static bool
waits_for_last_wal(void)
{
	return pgraft_ha_last_wal_may_come(&here->document, (uint32) pgraft_node_id) &&
		pgraft_ha_receives();
}

/*
 * A member that has the most WAL and cannot promote itself would be chosen for ever, if its
 * report and one other suffice.  So after its second failure it reports later than others,
 * one of whom may have as much.  So does a member with an ailment.  Mode async waits longer
 * than that for reports.
 */
static bool
lets_others_report(const PgraftHaMember *me)
{
	int			failed = pgraft_ha_times_failed(&here->document, me->id);
	long long	delay = Min(failed - 1, MAX_HOLD) * (long long) pgraft_election_timeout;

	if (me->ailment != PGRAFT_HA_CAUSE_NONE && here->document.switchover_target != me->id)
		delay = Max(delay, pgraft_election_timeout / 4);
	return here->document.force_target != me->id && pgraft_ha_elapsed_ms() < delay;
}

static long
seal_and_report(void)
{
	const PgraftHaMember *me = pgraft_ha_find_member(&here->document, (uint32) pgraft_node_id);
	PgraftHaCommand command;

	if (waits_for_last_wal())
	{
		pgraft_ha_set_role(PGRAFT_HA_ROLE_STANDBY, "receiving the last WAL of the old primary");
		return SOON_MS;
	}
	if (!seal_and_find_end() && !(archive_lacks_start() && has_lost_its_start()))
	{
		pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, "looking for the end of the local WAL");
		return SOON_MS;
	}
	if (!here->local.lsn_known || !pgraft_ha_wal_counts(here->local.lsn))
	{
		pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, "not counted: its data is older than the WAL that it has confirmed");
		return CALM_MS;
	}
	if (!is_complete())
	{
		pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, "not counted: its copy of the data is not complete");
		return CALM_MS;
	}
	pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, "waiting for the choice of a primary");
	if (me == NULL || me->reported || pgraft_ha_pauses_at("report") || lets_others_report(me))
		return NEAR_MS;
	pgraft_ha_note_position(here->local.lsn);
	pgraft_ha_flush_position(true);
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_REPORT;
	pgraft_ha_fill_wal_end(&command.as.report.wal);
	command.as.report.replay_time = replay_time();
	if (pgraft_ha_try_propose(&command))
		ereport(LOG,
				(errmsg("pgraft: reported WAL of epoch %llu up to %X/%X on timeline %u after %lld ms",
						(unsigned long long) here->wal.epoch, LSN_FORMAT_ARGS(here->local.lsn),
						here->local.timeline, pgraft_ha_elapsed_ms())));
	return SOON_MS;
}

/*
 * Estimates the microseconds that the rest of the replay takes, by what one core usually
 * does.
 */
static int64
replay_time(void)
{
	XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);

	return replayed < here->local.lsn ?
		(int64) (here->local.lsn - replayed) / REPLAY_BYTES_PER_US : 0;
}

static long
promote(void)
{
	uint64		epoch = here->document.epoch;

	if (pgraft_ha_pauses_at("promote"))
		return NEAR_MS;
	if (!pgraft_ha_recovery_counts())
		return decline_role(PGRAFT_HA_CAUSE_NOT_PROMOTED);

	/* after a restart it may have less WAL than it has reported */
	if (here->local.role != PGRAFT_HA_ROLE_PROMOTING)
	{
		if (!here->local.lsn_known && !seal_and_find_end() && !has_lost_its_start())
			return SOON_MS;
		if (!here->local.lsn_known || !pgraft_ha_wal_counts(here->local.lsn))
			return decline_role(PGRAFT_HA_CAUSE_NOT_PROMOTED);
	}
	if (here->local.role != PGRAFT_HA_ROLE_PROMOTING || here->promotion_tag == 0)
	{
		if (!pg_strong_random(&here->promotion_tag, sizeof(here->promotion_tag)) || here->promotion_tag == 0)
			here->promotion_tag = 1;

		/* an operator may have chosen a member that could not follow */
		forget_verdict();
		ereport(LOG,
				(errmsg("pgraft promotes this server for epoch %llu after %lld ms",
						(unsigned long long) epoch, pgraft_ha_elapsed_ms())));
	}
	pgraft_ha_set_role(PGRAFT_HA_ROLE_PROMOTING, "waiting for the end of recovery");
	hurry_replay();
	pgraft_ha_drop_left_slots(&here->document);
	pgraft_ha_keep_wal_for_rewinds(&here->document);
	(void) pgraft_ha_promote(epoch, here->promotion_tag);
	if (here->wal.epoch != epoch)
		(void) pgraft_ha_read_wal(&here->wal);
	return 1;
}

/* Repeated, because replay may wait for something else next. */
static void
hurry_replay(void)
{
	static raft_time told = 0;

	if (pgraft_monotonic_ms() - told < NEAR_MS)
		return;
	told = pgraft_monotonic_ms();
	if (!pgraft_ha_hurry_replay(true))
		pgraft_ha_start_anew("a session that does not end holds up its replay");
	(void) pgraft_ha_close_archive();
}

/*
 * Lets the walreceiver connect, so that the connection stands when the promotion is
 * complete.
 */
static long
await_primary(void)
{
	const PgraftHaMember *primary = pgraft_ha_find_member(&here->document, here->document.primary);

	pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, "waiting for the new primary");
	if (primary != NULL && pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == 0)
		pgraft_ha_let_connect(here->document.epoch, primary->host, primary->port);
	return NEAR_MS;
}

static long
follow(void)
{
	PgraftHaMember *primary = pgraft_ha_find_member(&here->document, here->document.primary);
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&here->document, here->document.epoch);
	PgraftHaWal promotion;
	bool		backup_ended;
	uint64		loss;
	int			verdict;

	if (primary == NULL || entry == NULL || pgraft_ha_pauses_at("follow"))
		return NEAR_MS;
	if (pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == here->document.epoch)
	{
		bool		same;

		SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
		same = pgraft_ha_shared->upstream_port == primary->port &&
			strcmp(pgraft_ha_shared->upstream_host, primary->host) == 0;
		SpinLockRelease(&pgraft_ha_shared->upstream_lock);
		if (same && !pgraft_ha_replay_meets_damage())
			return go_on_following();
	}
	if (!seal_and_find_end() && !archive_lacks_start())
		return SOON_MS;
	if (!pgraft_ha_wal_counts(here->local.lsn_known ? here->local.lsn : InvalidXLogRecPtr) ||
		!here->local.lsn_known)
		return refuse_lost_wal();
	verdict = pgraft_ha_judge_wal(&here->document, here->wal.epoch, here->wal.tag,
								  here->local.timeline,
								  Max(here->local.lsn, pgraft_ha_needed_position(&backup_ended)));
	if (verdict == PGRAFT_HA_MEMBER_STREAMING)
	{
		forget_verdict();
		promotion.epoch = entry->epoch;
		promotion.tag = entry->tag;
		promotion.timeline = entry->timeline;
		pgraft_ha_open_seal(&promotion, primary->host, primary->port);
		pgraft_ha_publish();
		pgraft_ha_set_role(PGRAFT_HA_ROLE_STANDBY, "");
		ereport(LOG,
				(errmsg("pgraft: this server follows member %u, epoch %llu, after %lld ms", primary->id,
						(unsigned long long) here->document.epoch, pgraft_ha_elapsed_ms())));
		return CALM_MS;
	}
	loss = pgraft_ha_epoch_of_loss(&here->document, here->wal.epoch);
	if (loss != 0)
		pgraft_ha_note_given_up(loss);
	else if (verdict == PGRAFT_HA_MEMBER_REWIND)
		drop_surplus();
	if (here->local.role != PGRAFT_HA_ROLE_REWIND)
		ereport(LOG,
				(errmsg("this server has WAL that the cluster does not have, and cannot follow the primary"),
				 errdetail("This server has WAL of epoch %llu up to %X/%X on timeline %u.",
						   (unsigned long long) here->wal.epoch, LSN_FORMAT_ARGS(here->local.lsn),
						   here->local.timeline),
				 errhint("\"pgraftctl rejoin -D %s\" makes it a standby again.  \"pgraftctl run\" does this automatically.",
						 pgraft_ha_data_argument())));
	return stop_following(verdict);
}

/*
 * Does not return if the WAL that the new primary does not have can be cut off: the server
 * begins recovery once more, and then follows.
 */
static void
drop_surplus(void)
{
	uint64		end = pgraft_ha_shared_wal(&here->document, here->wal.epoch, here->wal.tag,
										   here->local.timeline, here->local.lsn);

	if (end == 0 || !pgraft_ha_plan_cut(here->local.timeline, end))
		return;

	/*
	 * no acknowledged commit relies on what this server had confirmed behind
	 * that position
	 */
	pgraft_ha_replace_position(end, false);
	pgraft_ha_start_anew(psprintf("it has WAL up to %X/%X, and the new primary up to %X/%X",
								  LSN_FORMAT_ARGS(here->local.lsn), LSN_FORMAT_ARGS(end)));
}

/*
 * The walreceiver goes on asking for WAL that was removed.  An administrator may bring the
 * WAL back, or the next primary may have it.
 */
static long
go_on_following(void)
{
	(void) pgraft_ha_hurry_replay(false);
	if (pgraft_ha_was_refused(here->document.epoch))
		pgraft_ha_open_archive();
	if (pgraft_ha_wal_is_removed(here->document.epoch))
	{
		if (here->local.role != PGRAFT_HA_ROLE_REWIND)
			ereport(LOG,
					(errmsg("the primary has removed WAL that this server needs, so this server cannot follow"),
					 errdetail("This server has WAL up to %X/%X.", LSN_FORMAT_ARGS(GetXLogReplayRecPtr(NULL))),
					 errhint("\"pgraftctl rejoin -D %s\" clones it from the primary.  \"pgraftctl run\" does this automatically.",
							 pgraft_ha_data_argument())));
		return stop_following(PGRAFT_HA_MEMBER_RECLONE);
	}
	if (here->local.role == PGRAFT_HA_ROLE_REWIND)
		forget_verdict();
	pgraft_ha_set_role(PGRAFT_HA_ROLE_STANDBY, "");
	pgraft_ha_open_own_archive(PGRAFT_HA_ARCHIVES_RECEIVED);
	pgraft_ha_watch_slots(&here->document);
	pgraft_ha_note_position(GetXLogReplayRecPtr(NULL));
	pgraft_ha_flush_position(false);
	return CALM_MS;
}

/*
 * The data files may have changes of the lost WAL, which pg_rewind would not find.  What is left
 * may still have commits that an operator gave up.
 */
static long
refuse_lost_wal(void)
{
	uint64		loss = pgraft_ha_epoch_of_loss(&here->document, here->wal.epoch);

	if (loss != 0)
		pgraft_ha_note_given_up(loss);
	return stop_following(PGRAFT_HA_MEMBER_RECLONE);
}

/* The document takes this server for the primary, but its WAL does not count. */
static long
decline_role(int cause)
{
	PgraftHaCommand command;

	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_BEGIN_EPOCH;
	command.as.begin_epoch.cause = cause;
	strlcpy(command.as.begin_epoch.reason, "the primary has lost WAL, or was replaced by older data",
			sizeof(command.as.begin_epoch.reason));
	(void) pgraft_ha_try_propose(&command);
	return CALM_MS;
}

/*
 * Whether the cluster continues with a database that pg_upgrade has made of this one.  Both are
 * at about the same position, and have no WAL in common.  A witness may have any database.
 */
static bool
has_older_database(void)
{
	return here->document.system_identifier != 0 &&
		here->document.system_identifier != GetSystemIdentifier() &&
		here->document.force_target != (uint32) pgraft_node_id &&
		pgraft_ha_find_member(&here->document, (uint32) pgraft_node_id) != NULL;
}

/* It does not report either, so it is not chosen after the loss of the upgraded primary. */
static long
await_upgrade(void)
{
	XLogRecPtr	lsn;
	TimeLineID	timeline;

	(void) pgraft_ha_seal(here->document.epoch, &lsn, &timeline);
	if (here->local.role != PGRAFT_HA_ROLE_REWIND)
		ereport(LOG,
				(errmsg("this server has the data from before the upgrade of its cluster, and cannot follow the primary"),
				 errhint("Run \"pgraftctl upgrade -D %s --to BINDIR\" with the directory of the new PostgreSQL's programs.",
						 pgraft_ha_data_argument())));
	return stop_following(PGRAFT_HA_MEMBER_RECLONE);
}

static long
stop_following(int verdict)
{
	static uint64 judged_epoch = 0;
	const char *failure = has_older_database() ? "has the data from before the upgrade of the cluster" :
		verdict == PGRAFT_HA_MEMBER_RECLONE ? "must be cloned again" : "must be rewound";
	PgraftHaCommand command;

	if (judged_epoch != here->document.epoch || here->local.failure[0] == '\0' ||
		here->local.verdict != verdict || here->local.needs_upgrade != has_older_database())
		pgraft_ha_write_verdict(verdict, here->document.epoch, here->local.timeline);
	judged_epoch = here->document.epoch;
	strlcpy(here->local.failure, failure, sizeof(here->local.failure));
	here->local.verdict = verdict;
	here->local.needs_upgrade = has_older_database();

	/*
	 * the walreceiver may be connected to a primary for which the seal was
	 * never opened
	 */
	if (pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == 0)
		pg_atomic_write_u64(&pgraft_ha_shared->upstream_epoch, 0);
	pgraft_ha_set_role(PGRAFT_HA_ROLE_REWIND, has_older_database() ? "waiting for pgraftctl upgrade" :
					   "waiting for pgraftctl rejoin");
	if (pgraft_ha_begin_telling(&last_told))
	{
		memset(&command, 0, sizeof(command));
		command.kind = PGRAFT_HA_MEMBER_STATE;
		command.as.member_state.state = verdict;
		(void) pgraft_ha_try_propose(&command);
	}
	return CALM_MS;
}

static void
forget_verdict(void)
{
	pgraft_ha_write_verdict(PGRAFT_HA_MEMBER_STREAMING, here->document.epoch, here->local.timeline);
	here->local.failure[0] = '\0';
}

/* The document takes this server for the primary, but the server is a standby now. */
static long
report_demotion(void)
{
	PgraftHaCommand command;

	pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, "looking for the end of the local WAL");
	if (!seal_and_find_end())
		return has_lost_its_start() ? decline_role(PGRAFT_HA_CAUSE_RESTARTED) : SOON_MS;
	if (pgraft_ha_pauses_at("demoted"))
		return SOON_MS;
	if (!pgraft_ha_wal_counts(here->local.lsn))
		return decline_role(PGRAFT_HA_CAUSE_RESTARTED);
	pgraft_ha_note_position(here->local.lsn);
	pgraft_ha_flush_position(true);
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_DEMOTED;
	pgraft_ha_fill_wal_end(&command.as.demoted.wal);
	(void) pgraft_ha_try_propose(&command);
	return NEAR_MS;
}
