/*-------------------------------------------------------------------------
 *
 * source.c
 *	  SQL functions of a standby cluster: its promotion and demotion, and the hosts of its source.
 *
 * Each function queries the hosts itself, so that it never acts on an old answer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/source.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/settings.h"
#include "pgraft/source.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_promote);
PG_FUNCTION_INFO_V1(pgraft_sql_demote);
PG_FUNCTION_INFO_V1(pgraft_sql_forget_source);
PG_FUNCTION_INFO_V1(pgraft_sql_stat_source);

#define POLL_MS 50
#define STANDSTILL_MS 15000		/* without new WAL, while a host has more */
#define RECONNECT_MS 6000		/* a walreceiver retries after 5 s by default */
#define RECONNECT_POLL_MS 250

/* The answers of all hosts of a source. */
typedef struct Answers
{
	int			n;
	PgraftSourceHost hosts[PGRAFT_SOURCE_HOSTS];
	PgraftSourceLink links[PGRAFT_SOURCE_HOSTS];
} Answers;

static Answers *poll_hosts(const char *source);
static void read_archive_to_end(const PgraftHaDocument *document);
static void complete_answers(const PgraftHaDocument *document, Answers *answers);
static uint32 member_at(const PgraftHaDocument *document, const char *host, uint32 port);
static XLogRecPtr await_wal(const PgraftHaDocument *document, const Answers *answers);
static void pause_in_epoch(const PgraftHaDocument *document, long milliseconds);
static void refuse_promotion(PgraftSourceObstacle obstacle, const Answers *answers, int culprit);
static void check_new_source(const PgraftHaDocument *document, const Answers *answers);
static PgraftHaFork find_return(const PgraftHaDocument *document, const char *source, Answers *answers,
								bool allows_loss);
static void warn_of_slots(const PgraftHaDocument *document, const char *source);
static char *name_of(const PgraftSourceHost *host);

/* Queries each host once.  An archive has none. */
static Answers *
poll_hosts(const char *source)
{
	Answers    *answers = palloc0(sizeof(Answers));

	answers->n = pgraft_source_list(source, answers->hosts);
	for (volatile int i = 0; i < answers->n; i++)
	{
		PG_TRY();
		{
			(void) pgraft_source_poll(&answers->links[i], source, &answers->hosts[i]);
		}
		PG_FINALLY();
		{
			pgraft_source_close(&answers->links[i]);
		}
		PG_END_TRY();
	}
	return answers;
}

/* The hosts are queried again after each wait, because one may have been promoted meanwhile. */
Datum
pgraft_sql_promote(PG_FUNCTION_ARGS)
{
	bool		allows_loss = pgraft_has_argument(fcinfo, 0) && PG_GETARG_BOOL(0);
	PgraftHaLeaveSourceCommand *leave;
	PgraftSourceObstacle obstacle;
	PgraftHaDocument *document;
	PgraftHaCommand command;
	Answers    *answers;
	raft_time	began_at = pgraft_monotonic_ms();
	bool		has_waited = false;
	int			culprit;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_LEAVE_SOURCE);
	if (document->phase != PGRAFT_HA_FOLLOWING)
		PG_RETURN_BOOL(false);
	if (document->relay != (uint32) pgraft_node_id)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("only the relay can promote a standby cluster"),
				 errhint("Call this function on member %u, or run \"pgraftctl promote\".", document->relay)));
	pgraft_release_snapshot(fcinfo);
	if (pgraft_ha_follows_archive(document) && allows_loss)
		read_archive_to_end(document);
	leave = &command.as.leave_source;
	for (;;)
	{
		XLogRecPtr	own;

		answers = poll_hosts(document->source);
		complete_answers(document, answers);
		own = pgraft_source_own_position(document);
		leave->lsn = Max(leave->lsn, own);
		obstacle = pgraft_source_obstacle(document, answers->hosts, answers->n, leave->lsn, &culprit);
		if (obstacle == PGRAFT_SOURCE_AHEAD && !has_waited)
		{
			leave->lsn = await_wal(document, answers);
			has_waited = true;
			began_at = pgraft_monotonic_ms();
		}
		else if (obstacle == PGRAFT_SOURCE_NOT_DEMOTED && !allows_loss &&
				 pgraft_monotonic_ms() - began_at < RECONNECT_MS)
			pause_in_epoch(document, RECONNECT_POLL_MS);
		else
			break;
	}
	if (obstacle >= (allows_loss ? PGRAFT_SOURCE_AHEAD : PGRAFT_SOURCE_HAD_MORE))
		refuse_promotion(obstacle, answers, culprit);
	leave->accepts_loss = obstacle != PGRAFT_SOURCE_STOPPED;
	command.member = document->relay;
	pgraft_propose_ha_command(document, &command, pgraft_audit("promote", command.member, leave->accepts_loss ? "forced" : NULL));
	PG_RETURN_BOOL(true);
}

/*
 * Waits until recovery has twice found no more WAL in the archive.  It starts a walreceiver each time.  The
 * first attempt may have begun before this call.
 */
static void
read_archive_to_end(const PgraftHaDocument *document)
{
	uint32		seen = pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver);

	for (int attempts = 0; attempts < 2;)
	{
		uint32		receiver = pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver);

		attempts += receiver != 0 && receiver != seen;
		seen = receiver != 0 ? receiver : seen;
		pause_in_epoch(document, POLL_MS);
	}
}

/* Determines from where each host streams, and adds whether the relay has seen the source lose WAL. */
static void
complete_answers(const PgraftHaDocument *document, Answers *answers)
{
	PgraftSourceState state;

	pgraft_source_read_state(&state);
	for (int i = 0; i < answers->n; i++)
	{
		const PgraftSourceLink *link = &answers->links[i];

		answers->hosts[i].has_lost_wal = state.view.followed.has_lost_wal;
		answers->hosts[i].upstream = link->sender_port == 0 ? PGRAFT_UPSTREAM_NONE :
			member_at(document, link->sender_host, link->sender_port) != 0 ? PGRAFT_UPSTREAM_MEMBER :
			pgraft_source_has_host(document->source, link->sender_host, link->sender_port) ?
			PGRAFT_UPSTREAM_LISTED : PGRAFT_UPSTREAM_UNLISTED;
	}
}

/* Returns the id of the member whose server has this address, or 0. */
static uint32
member_at(const PgraftHaDocument *document, const char *host, uint32 port)
{
	for (int i = 0; i < document->n_members; i++)
		if (pgraft_source_is_at(document->members[i].host, document->members[i].port, host, port))
			return document->members[i].id;
	return 0;
}

/*
 * Waits until this server has the WAL of the hosts, for as long as it receives any.  Returns the end of its
 * WAL.  That is unknown while it changes to another host, so the greatest value counts.
 */
static XLogRecPtr
await_wal(const PgraftHaDocument *document, const Answers *answers)
{
	raft_time	moved_at = pgraft_monotonic_ms();
	XLogRecPtr	seen = InvalidXLogRecPtr;
	int			culprit;

	while (pgraft_monotonic_ms() - moved_at < STANDSTILL_MS &&
		   pgraft_source_obstacle(document, answers->hosts, answers->n, seen,
								  &culprit) == PGRAFT_SOURCE_AHEAD)
	{
		XLogRecPtr	own;

		pause_in_epoch(document, POLL_MS);
		own = pgraft_source_own_position(document);
		if (own > seen)
			moved_at = pgraft_monotonic_ms();
		seen = Max(seen, own);
	}
	return seen;
}

/* Sleeps.  Raises ERROR if this server is no longer the relay of the document's epoch, or needs a repair. */
static void
pause_in_epoch(const PgraftHaDocument *document, long milliseconds)
{
	PgraftHaDocument *now = pgraft_copy_document();

	if (now->epoch != document->epoch || now->relay != document->relay ||
		pgraft_ha_known_member(now, now->relay)->state >= PGRAFT_HA_MEMBER_REWIND)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this server does not follow the newest timeline of the source"),
				 errhint("Retry when \"pgraftctl status\" shows that it does.")));
	pfree(now);
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, milliseconds,
					 pgraft_wait_event());
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
}

/* Raises the error for an obstacle. */
static void
refuse_promotion(PgraftSourceObstacle obstacle, const Answers *answers, int culprit)
{
	const char *host = culprit >= 0 ? name_of(&answers->hosts[culprit]) : NULL;
	const PgraftSourceLink *link = &answers->links[Max(culprit, 0)];
	const char *reason = obstacle == PGRAFT_SOURCE_WRITES ? psprintf("%s of the source is still a primary", host) :
		obstacle == PGRAFT_SOURCE_AHEAD ? psprintf("%s of the source has WAL that this cluster lacks", host) :
		obstacle == PGRAFT_SOURCE_UNLISTED ?
		psprintf("%s of the source streams from host \"%s\", port %u, which is neither listed nor a member", host, link->sender_host, link->sender_port) :
		obstacle == PGRAFT_SOURCE_NOT_DEMOTED ? "no host of the source streams from this cluster, so it may get a primary again" :
		obstacle == PGRAFT_SOURCE_HAD_MORE ? "the source had WAL that none of its hosts has now" :
		host != NULL ? psprintf("%s of the source does not answer, and may be a primary", host) :
		"an archive does not tell whether the source still writes";

	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("cannot promote the cluster: %s", reason),
			 host != NULL && link->error[0] != '\0' ? errdetail_internal("%s", link->error) : 0,
			 errhint("%s", obstacle == PGRAFT_SOURCE_WRITES || obstacle == PGRAFT_SOURCE_NOT_DEMOTED ?
					 "Make the source a standby of this cluster first, for example with \"patronictl demote-cluster\".  The members' \"pg_hba.conf\" must admit it." :
					 obstacle == PGRAFT_SOURCE_AHEAD ? "Wait until the relay has that WAL, and retry." :
					 obstacle == PGRAFT_SOURCE_UNLISTED ? "List all hosts of the source with \"pgraftctl demote --source\".  Point the source at a member's own address." :
					 "Make sure that the source is stopped.  Then add --allow-data-loss to \"pgraftctl promote\", or call pgraft_promote(true).")));
}

/* Only a superuser may name a source: the members send it their passwords, and replay its WAL. */
Datum
pgraft_sql_demote(PG_FUNCTION_ARGS)
{
	bool		allows_loss = pgraft_has_argument(fcinfo, 1) && PG_GETARG_BOOL(1);
	PgraftHaDocument *document;
	PgraftHaCommand command;
	Answers    *answers;
	const char *why;
	char	   *source;

	if (!superuser())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied for function pgraft_demote"),
				 errdetail("Only a superuser may name a source.")));
	pgraft_argument_required(fcinfo, 0, "source");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_SOURCE);
	source = pgraft_source_normalize(text_to_cstring(PG_GETARG_TEXT_PP(0)), &why);
	if (source == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid source: %s", why)));
	answers = poll_hosts(source);
	check_new_source(document, answers);
	command.as.source.first = find_return(document, source, answers, allows_loss);
	command.as.source.serial = document->switchover_serial;
	strlcpy(command.as.source.conninfo, source, sizeof(command.as.source.conninfo));
	warn_of_slots(document, source);
	pgraft_propose_ha_command(document, &command, pgraft_audit("demote", 0, allows_loss ? "forced" : NULL));
	PG_RETURN_BOOL(document->phase != PGRAFT_HA_FOLLOWING);
}

/*
 * Raises ERROR unless a host answers, and all that answer have the cluster's database.  Unless the cluster
 * follows a source, they must be its standbys: following another primary would discard the cluster's commits.
 */
static void
check_new_source(const PgraftHaDocument *document, const Answers *answers)
{
	TimeLineID	timeline = pgraft_ha_find_epoch(document, document->epoch)->timeline;
	bool		is_answered = false;

	for (int i = 0; i < answers->n; i++)
	{
		const PgraftSourceHost *host = &answers->hosts[i];
		uint32		member = member_at(document, host->host, host->port);

		if (member != 0)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("%s is member %u of this cluster", name_of(host), member)));
		if (host->system_identifier == 0)
			continue;
		is_answered = true;
		if (host->system_identifier != document->system_identifier)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("%s has another database than this cluster", name_of(host)),
					 errdetail("Its system identifier is " UINT64_FORMAT ", and the cluster's is " UINT64_FORMAT ".",
							   host->system_identifier, document->system_identifier)));
		if (document->phase != PGRAFT_HA_FOLLOWING && (host->is_primary || host->timeline != timeline))
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("%s is not a standby on this cluster's timeline", name_of(host)),
					 errhint("Let the source follow this cluster first, and promote it after the demotion.")));
		if (document->phase != PGRAFT_HA_FOLLOWING && answers->links[i].is_paused)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("%s has paused its replay", name_of(host)),
					 errhint("Its server log says whether it needs a higher setting, such as \"max_worker_processes\" or \"max_wal_senders\".")));
	}
	if (!is_answered)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("could not query any host of the source"),
				 answers->n > 0 ? errdetail("The error for %s is: %s", name_of(&answers->hosts[0]), answers->links[0].error) : 0));
}

/* Returns the older timeline to which these hosts take the cluster, with a warning, or timeline 0. */
static PgraftHaFork
find_return(const PgraftHaDocument *document, const char *source, Answers *answers, bool allows_loss)
{
	int			i = pgraft_source_return_to(document, answers->hosts, answers->n);
	PgraftSourceView *view = palloc0(sizeof(PgraftSourceView));

	if (i < 0)
		return (PgraftHaFork) {0};
	if (!allows_loss)
	{
		ereport(WARNING,
				(errmsg("the cluster receives no WAL from these hosts while they are on an older timeline"),
				 errhint("To return to timeline %u and discard the transactions that it lacks, add --allow-data-loss to \"pgraftctl demote\", or pass allow_data_loss => true to pgraft_demote().",
						 answers->hosts[i].timeline)));
		return (PgraftHaFork) {0};
	}
	PG_TRY();
	{
		if (!pgraft_source_poll(&answers->links[i], source, &answers->hosts[i]) ||
			!pgraft_source_read_history(&answers->links[i], answers->hosts[i].timeline, view))
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("could not read the timeline history of %s", name_of(&answers->hosts[i])),
					 errdetail_internal("%s", answers->links[i].error)));
	}
	PG_FINALLY();
	{
		pgraft_source_close(&answers->links[i]);
	}
	PG_END_TRY();
	ereport(WARNING,
			(errmsg("the cluster returns to timeline %u, and discards the transactions that only timeline %u has",
					answers->hosts[i].timeline,
					pgraft_ha_find_epoch(document, document->epoch)->timeline),
			 errhint("\"pgraftctl run\" saves the data of each member and rewinds it.  Without a supervisor, run \"pgraftctl rejoin\" on each member.")));
	return view->forks[view->n_forks - 1];
}

Datum
pgraft_sql_forget_source(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;
	PgraftHaCommand command;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_SOURCE);
	if (document->source[0] == '\0')
		PG_RETURN_BOOL(false);
	if (document->phase == PGRAFT_HA_FOLLOWING)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the cluster still follows its source"),
				 errhint("Promote it first.")));
	command.as.source.serial = document->switchover_serial;
	pgraft_propose_ha_command(document, &command, pgraft_audit("forget_source", 0, NULL));
	warn_of_slots(document, "");
	PG_RETURN_BOOL(true);
}

/* Warns of each silent host that the new source lacks.  "pgraft source" drops the slot on the others. */
static void
warn_of_slots(const PgraftHaDocument *document, const char *source)
{
	Answers    *answers = poll_hosts(document->source);

	for (int i = 0; i < answers->n; i++)
		if (answers->hosts[i].system_identifier == 0 &&
			!pgraft_source_has_host(source, answers->hosts[i].host, answers->hosts[i].port))
			ereport(WARNING,
					(errmsg("%s does not answer, and may keep WAL for this cluster", name_of(&answers->hosts[i])),
					 errhint("If that server starts again, run \"SELECT pg_drop_replication_slot('%s')\" there.",
							 pgraft_source_slot(pgraft_cluster_id))));
}

/*
 * Positions on different timelines cannot be compared, so the lag is then unknown.  The same holds for a
 * primary that has less WAL than this server had before the poll.
 */
Datum
pgraft_sql_stat_source(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;
	PgraftSourceState state;
	XLogRecPtr	before;
	Answers    *answers;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	document = pgraft_copy_document();
	before = document->phase == PGRAFT_HA_FOLLOWING ? pgraft_source_own_position(document) :
		InvalidXLogRecPtr;
	answers = poll_hosts(document->source);
	pgraft_source_read_state(&state);
	for (int i = 0; i < answers->n; i++)
	{
		const PgraftSourceHost *host = &answers->hosts[i];
		bool		is_known = host->system_identifier == document->system_identifier;
		XLogRecPtr	own = is_known && before != InvalidXLogRecPtr && !state.view.followed.has_lost_wal &&
			(!host->is_primary || host->lsn >= before) &&
			host->timeline == pgraft_ha_find_epoch(document, document->epoch)->timeline ?
			pgraft_source_own_position(document) : InvalidXLogRecPtr;
		Interval	lag = {.time = host->lsn <= own ? 0 : pgraft_source_lag().ms * 1000};
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_string(&row, host->host);
		pgraft_row_int(&row, (int) host->port);
		pgraft_row_string(&row, !is_known ? "" : host->is_primary ? "primary" : "standby");
		pgraft_row_id(&row, is_known ? host->timeline : 0);
		pgraft_row_lsn(&row, is_known ? host->lsn : InvalidXLogRecPtr);
		if (own != InvalidXLogRecPtr)
			pgraft_row_u64(&row, host->lsn - Min(host->lsn, own));
		else
			pgraft_row_null(&row);
		if (own != InvalidXLogRecPtr && lag.time >= 0)
			pgraft_row_datum(&row, IntervalPGetDatum(&lag));
		else
			pgraft_row_null(&row);
		pgraft_row_lsn(&row, is_known ? answers->links[i].slot_lsn : InvalidXLogRecPtr);
		pgraft_row_string(&row, is_known ? "" : host->system_identifier != 0 ? "it has another system identifier" :
						  answers->links[i].error);
		pgraft_row_string(&row, document->source);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

/* Returns how messages name a host. */
static char *
name_of(const PgraftSourceHost *host)
{
	return psprintf("host \"%s\", port %u", host->host, host->port);
}
