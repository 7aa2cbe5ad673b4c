/*-------------------------------------------------------------------------
 *
 * view.c
 *	  What this server is, and what it knows of the other members, for HTTP clients.
 *
 * Called by the worker "pgraft http" for each request.  Copies of shared memory, taken one
 * after the other: the fence is read last, so that a server which was fenced before the
 * request came is never called a primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/view.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/positions.h"
#include "pgraft/settings.h"
#include "pgraft/source.h"
#include "pgraft/walreceiver.h"

#include "internal.h"

static void view_primary(PgraftHttpView *view);
static void view_standby(PgraftHttpView *view);
static PgraftHttpRole find_role(const PgraftHttpView *view);
static bool knows_leader(const PgraftHttpView *view);
static PgraftHttpSync sync_in(const PgraftHaSyncSet *set, uint32 member);

PgraftHttpView *
pgraft_http_read_view(void)
{
	static PgraftHttpView view;
	static raft_time began = 0;
	static uint32 document_version = 0;
	PgraftOwnFacts own;

	if (began == 0)
		began = pgraft_monotonic_ms();

	/* the large parts before that field are brought up to date, or stay empty */
	memset((char *) &view + offsetof(PgraftHttpView, confirmed), 0,
		   sizeof(view) - offsetof(PgraftHttpView, confirmed));
	if (pgraft_ha_role_changes != NULL)
		view.role_changes = pg_atomic_read_u32(pgraft_ha_role_changes);
	pg_read_barrier();
	pgraft_read_status(&view.status);
	pgraft_read_members(&view.members);
	view.confirmed = pgraft_is_confirmed(&view.status);
	view.worker_turned = Max(view.status.turned_at, began);
	view.manages = pgraft_ha_shared != NULL;
	if (view.manages)
	{
		pgraft_ha_refresh_document(&view.document, &document_version);
		pgraft_ha_read_local(&view.local);
		view.sync = pgraft_http_sync_of(&view, (uint32) pgraft_node_id);
	}
	view.recovers = RecoveryInProgress();
	own = pgraft_observe_own_facts(&view.status, &view.local);
	view.state = own.is_starting ? PGRAFT_HTTP_STARTING :
		own.has_failed ? PGRAFT_HTTP_START_FAILED : PGRAFT_HTTP_RUNNING;
	view.streams = !own.lacks_stream;
	view.from_archive = own.reads_archive;
	view.role = find_role(&view);
	view.has_leader = knows_leader(&view);
	if (view.recovers)
		view_standby(&view);
	else
		view_primary(&view);
	return &view;
}

static PgraftHttpRole
find_role(const PgraftHttpView *view)
{
	if (!view->manages || view->local.role == PGRAFT_HA_ROLE_WITNESS ||
		(view->document.phase == PGRAFT_HA_NONE && pgraft_ha_shared->document_loaded))
		return PGRAFT_HTTP_UNINITIALIZED;
	if (view->document.relay == (uint32) pgraft_node_id && view->confirmed && view->recovers &&
		view->state == PGRAFT_HTTP_RUNNING)
		return PGRAFT_HTTP_STANDBY_LEADER;
	if (view->recovers || view->local.role == PGRAFT_HA_ROLE_PROMOTING)
		return PGRAFT_HTTP_REPLICA;
	return pgraft_ha_fenced() ? PGRAFT_HTTP_DEMOTED : PGRAFT_HTTP_PRIMARY;
}

/* What the cluster has agreed on stays as it was when nobody is left to change it. */
static bool
knows_leader(const PgraftHttpView *view)
{
	if (view->document.relay != 0)
		return view->confirmed && pgraft_http_answers(view, view->document.relay);
	return view->confirmed &&
		(view->document.phase == PGRAFT_HA_STEADY || view->document.phase == PGRAFT_HA_DRAINING) &&
		(view->document.primary == (uint32) pgraft_node_id ? view->role == PGRAFT_HTTP_PRIMARY :
		 pgraft_http_answers(view, view->document.primary));
}

/* During maintenance the document names a primary that may be dead. */
bool
pgraft_http_answers(const PgraftHttpView *view, uint32 member)
{
	const PgraftMemberStatus *status = pgraft_http_status_of(view, member);

	/* before the consensus worker has its log, it names no members */
	return status != NULL ? pgraft_member_answers(&view->status, status) :
		member == (uint32) pgraft_node_id;
}

const PgraftMemberStatus *
pgraft_http_status_of(const PgraftHttpView *view, uint32 member)
{
	int			i;

	for (i = 0; i < view->members.n_members; i++)
		if (view->members.members[i].member.id == member)
			return &view->members.members[i];
	return NULL;
}

static void
view_primary(PgraftHttpView *view)
{
	TimeLineID	timeline;

	view->flushed = GetFlushRecPtr(&timeline);
	view->timeline = timeline;
}

static void
view_standby(PgraftHttpView *view)
{
	TimeLineID	timeline;
	PgraftReceiver receiver;
	XLogRecPtr	end;

	view->replayed = GetXLogReplayRecPtr(&timeline);
	view->timeline = timeline;
	view->replayed_time = GetLatestXTime();
	view->paused = GetRecoveryPauseState() != RECOVERY_NOT_PAUSED;
	receiver = pgraft_read_receiver();
	view->received = Max(receiver.flushed, view->replayed);
	end = receiver.upstream_end;

	/*
	 * while there is no primary, nobody writes more.  One that is cut off has
	 * heard nothing of what the others write.
	 */
	if (end != InvalidXLogRecPtr && view->confirmed && (view->streams || !view->has_leader))
		view->leader_end = Max(pgraft_primary_wal_end(&view->document), view->received);

	/*
	 * the relay polls the source, and so knows of WAL that its stream has not
	 * announced
	 */
	if (view->role == PGRAFT_HTTP_STANDBY_LEADER && view->leader_end != InvalidXLogRecPtr)
	{
		PgraftSourceState source;

		pgraft_source_read_state(&source);
		view->leader_end = source.view.followed.has_lost_wal ? InvalidXLogRecPtr :
			Max(view->leader_end, source.lag.heard_at != 0 ? source.view.followed.lsn : InvalidXLogRecPtr);
	}
}

/* ----------------------------------------------------------------
 * Members
 * ----------------------------------------------------------------
 */

PgraftDisplayState
pgraft_http_display_state(const PgraftHttpView *view, uint32 member)
{
	PgraftClusterSnapshot snapshot = {&view->status, &view->members, &view->document, &view->local};

	return pgraft_observe_display_state(&snapshot, member);
}

bool
pgraft_http_shows_streaming(const PgraftHttpView *view)
{
	PgraftDisplayState state;

	if (!view->streams || !view->manages)
		return view->streams;
	state = pgraft_http_display_state(view, (uint32) pgraft_node_id);
	return pgraft_display_streams(state) || state == PGRAFT_DISPLAY_FOLLOWING;
}

PgraftHttpSync
pgraft_http_sync_of(const PgraftHttpView *view, uint32 member)
{
	if (member == view->document.primary)
		return PGRAFT_HTTP_ASYNC;
	return Max(sync_in(&view->document.sync, member), sync_in(&view->document.next_sync, member));
}

static PgraftHttpSync
sync_in(const PgraftHaSyncSet *set, uint32 member)
{
	if (set->k == 0 || !pgraft_ha_set_contains(set, member))
		return PGRAFT_HTTP_ASYNC;

	/* the primary is one of the set */
	return set->k >= set->n - 1 ? PGRAFT_HTTP_SYNC : PGRAFT_HTTP_QUORUM;
}

const char *
pgraft_http_name_of(const PgraftHttpView *view, uint32 member)
{
	int			i;

	for (i = 0; i < view->members.n_members; i++)
		if (view->members.members[i].member.id == member)
			return view->members.members[i].member.name;
	return psprintf("node%u", member);
}

uint32
pgraft_http_member_of(const PgraftHttpView *view, const char *name)
{
	char	   *end;
	double		number = strtod(name, &end);	/* some tools write 2 as 2.0 */
	uint32		by_id = 0;
	uint32		by_name = 0;
	int			i;

	for (i = 0; i < view->document.n_members; i++)
	{
		uint32		id = view->document.members[i].id;

		if (strcmp(pgraft_http_name_of(view, id), name) == 0)
			by_name = by_name == 0 ? id : PGRAFT_HTTP_AMBIGUOUS;
		if (*end == '\0' && number == id)
			by_id = id;
	}
	return by_name != 0 ? by_name : by_id;
}

int64
pgraft_http_last_confirmed(const PgraftHttpView *view)
{
	raft_time	heard = view->status.confirmed_at;

	if (heard == 0)
		return 0;
	return (pgraft_unix_us() / 1000 - (int64) (pgraft_monotonic_ms() - heard)) / 1000;
}

int64
pgraft_http_vacancy_ms(const PgraftHttpView *view)
{
	raft_time	seen = view->status.primary_seen != 0 ? view->status.primary_seen : view->worker_turned;

	return view->has_leader ? 0 : Max((int64) (pgraft_monotonic_ms() - seen), 1);
}

int64
pgraft_http_unix_us(TimestampTz moment)
{
	return moment + (int64) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * SECS_PER_DAY * USECS_PER_SEC;
}
