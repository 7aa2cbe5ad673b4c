/*-------------------------------------------------------------------------
 *
 * change.c
 *	  Requests that change the cluster or this server: switchover, failover, maintenance,
 *	  reload, restart, a new copy of the data.
 *
 * The functions that SQL calls do the work, in a background worker of its own, since they
 * wait until it is done; health checks continue meanwhile.  One change is under way at a time.
 * Both processes know it by a struct in shared memory: the worker "pgraft http" fills it
 * while it is idle, the other one until it is done.
 *
 * What pgraft has no function for is refused with 501, and the text says what to use.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/change.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "port/atomics.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/memutils.h"

#include "pgraft/messages.h"
#include "pgraft/settings.h"

#include "change.h"
#include "internal.h"

#define POLL_MS 5				/* a server that hands over its role has not
								 * much time */

typedef void (*Handler) (const PgraftHttpRequest *request, const PgraftHttpBody *body,
						 PgraftHttpAnswer *answer, StringInfo text);

typedef struct Route
{
	int			method;			/* PgraftHttpMethod */
	const char *path;
	PgraftHttpKeys keys;
	bool		needs_body;
	Handler		handler;
} Route;

static void route(const PgraftHttpRequest *request, PgraftHttpAnswer *answer, StringInfo text);
static void refuse(PgraftHttpAnswer *answer, StringInfo text, int status, const char *reason);
static void reload(const PgraftHttpRequest *request, const PgraftHttpBody *body,
				   PgraftHttpAnswer *answer, StringInfo text);
static void change_primary(const PgraftHttpRequest *request, const PgraftHttpBody *body,
						   PgraftHttpAnswer *answer, StringInfo text);
static const char *find_fault(const PgraftHttpBody *body, bool failover, const PgraftHttpView *view,
							  int *status);
static void cancel(const PgraftHttpRequest *request, const PgraftHttpBody *body,
				   PgraftHttpAnswer *answer, StringInfo text);
static void restart(const PgraftHttpRequest *request, const PgraftHttpBody *body,
					PgraftHttpAnswer *answer, StringInfo text);
static bool names_primary(const char *role);
static void reinitialize(const PgraftHttpRequest *request, const PgraftHttpBody *body,
						 PgraftHttpAnswer *answer, StringInfo text);
static void patch_config(const PgraftHttpRequest *request, const PgraftHttpBody *body,
						 PgraftHttpAnswer *answer, StringInfo text);
static void begin(const PgraftHttpRequest *request, PgraftHttpAnswer *answer, StringInfo text,
				  PgraftHttpAction action, uint32 target, const PgraftHttpBody *body);
static bool start_worker(void);

static const Route routes[] = {
	{PGRAFT_HTTP_POST, "/reload", PGRAFT_HTTP_NO_KEYS, false, reload},
	{PGRAFT_HTTP_POST, "/switchover", PGRAFT_HTTP_SWITCHOVER_KEYS, true, change_primary},
	{PGRAFT_HTTP_POST, "/failover", PGRAFT_HTTP_SWITCHOVER_KEYS, true, change_primary},
	{PGRAFT_HTTP_DELETE, "/switchover", PGRAFT_HTTP_NO_KEYS, false, cancel},
	{PGRAFT_HTTP_PATCH, "/config", PGRAFT_HTTP_CONFIG_KEYS, true, patch_config},
	{PGRAFT_HTTP_POST, "/restart", PGRAFT_HTTP_RESTART_KEYS, false, restart},
	{PGRAFT_HTTP_DELETE, "/restart", PGRAFT_HTTP_NO_KEYS, false, cancel},
	{PGRAFT_HTTP_POST, "/reinitialize", PGRAFT_HTTP_REINITIALIZE_KEYS, false, reinitialize}
};

PgraftHttpChange *pgraft_http_shared_change = NULL;

static unsigned int asked_by = 0;	/* number of the request that waits; 0 =
									 * none */
static BackgroundWorkerHandle *handle = NULL;

size_t
pgraft_http_shmem_size(void)
{
	return MAXALIGN(sizeof(PgraftHttpChange));
}

void
pgraft_http_create_shmem(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	pgraft_http_shared_change = ShmemInitStruct("pgraft http", sizeof(PgraftHttpChange), &found);
	if (!found)
	{
		memset(pgraft_http_shared_change, 0, sizeof(PgraftHttpChange));
		pg_atomic_init_u32(&pgraft_http_shared_change->state, PGRAFT_HTTP_IDLE);
	}
	LWLockRelease(AddinShmemInitLock);
}

/* ----------------------------------------------------------------
 * Requests
 * ----------------------------------------------------------------
 */

void
pgraft_http_change(const PgraftHttpRequest *request, PgraftHttpAnswer *answer, StringInfo text)
{
	if (!pgraft_http_admit(request, answer, text))
		return;
	route(request, answer, text);
	if (answer->status < 400)
		ereport(LOG,
				(errmsg("HTTP client \"%s\" requests a change: %s", request->address, request->path),
				 errdetail("It is authenticated as \"%s\".",
						   pgraft_http_login(request))));
}

static void
route(const PgraftHttpRequest *request, PgraftHttpAnswer *answer, StringInfo text)
{
	const Route *found = routes;
	PgraftHttpBody body;

	answer->type = PGRAFT_HTTP_TEXT;
	while (found->method != request->method || strcmp(found->path, request->path) != 0)
	{
		if (++found < routes + lengthof(routes))
			continue;
		refuse(answer, text, 501, strcmp(request->path, "/config") != 0 ? "there is no such request" :
			   "use pgraftctl config for the settings of all members, or ALTER SYSTEM for one");
		return;
	}
	pgraft_http_parse_body(request->body, request->body_length, found->keys, &body);
	if (request->parameter[0] != '\0')
		refuse(answer, text, 400, psprintf("parameter \"%s\" is not supported: a change takes its arguments from a JSON body",
										   request->parameter));
	else if (body.error != 0)
		refuse(answer, text, body.error, body.fault);
	else if (found->needs_body && !body.present)
		refuse(answer, text, request->length_known ? 400 : 411, "the request needs a JSON object");
	else
		found->handler(request, &body, answer, text);
}

/* Also for what was done at once. */
static void
refuse(PgraftHttpAnswer *answer, StringInfo text, int status, const char *reason)
{
	answer->status = status;
	appendStringInfo(text, "%s\n", reason);
}

static void
reload(const PgraftHttpRequest *request, const PgraftHttpBody *body, PgraftHttpAnswer *answer,
	   StringInfo text)
{
	(void) request;
	(void) body;
	(void) kill(PostmasterPid, SIGHUP);
	refuse(answer, text, 202, "reload scheduled");
}

/*
 * A failover to a member of choice is a switchover while there is a primary.  Without one the
 * cluster takes whoever has every acknowledged transaction, and needs no operator.
 */
static void
change_primary(const PgraftHttpRequest *request, const PgraftHttpBody *body, PgraftHttpAnswer *answer,
			   StringInfo text)
{
	bool		failover = strcmp(request->path, "/failover") == 0 && body->leader[0] == '\0';
	const PgraftHttpView *view = pgraft_http_read_view();
	int			status;
	const char *fault = find_fault(body, failover, view, &status);

	if (fault != NULL)
		refuse(answer, text, status, fault);
	else if (body->scheduled_at[0] != '\0')
		begin(request, answer, text, PGRAFT_HTTP_SCHEDULE,
			  pgraft_http_member_of(view, body->candidate), body);
	else
		begin(request, answer, text, failover ? PGRAFT_HTTP_FAILOVER : PGRAFT_HTTP_SWITCHOVER,
			  pgraft_http_member_of(view, body->candidate), body);
}

/* Patroni's words, since programs look for them. */
static const char *
find_fault(const PgraftHttpBody *body, bool failover, const PgraftHttpView *view, int *status)
{
	uint32		leader = pgraft_http_member_of(view, body->leader);
	uint32		candidate = pgraft_http_member_of(view, body->candidate);

	*status = 400;
	if (leader == PGRAFT_HTTP_AMBIGUOUS || candidate == PGRAFT_HTTP_AMBIGUOUS)
		return "several members have that name, so give the member's id";
	if (!failover && body->leader[0] == '\0')
		return "Switchover could be performed only from a specific leader";
	if (failover && body->candidate[0] == '\0')
		return "Failover could be performed only to a specific candidate";
	if (failover && body->scheduled_at[0] != '\0')
		return "Failover can't be scheduled";
	if (body->leader[0] != '\0' &&
		(strcmp(body->leader, body->candidate) == 0 || (leader != 0 && leader == candidate)))
		return "Switchover target and source are the same";
	if (view->document.paused && body->scheduled_at[0] != '\0')
		return "Can't schedule switchover in the paused state";
	if (view->document.paused && body->candidate[0] == '\0')
		return "Switchover is possible only to a specific candidate in a paused state";
	*status = 412;
	if (!view->has_leader)
		return "the cluster has no primary now, and chooses one automatically as soon as it can";
	if (body->leader[0] != '\0' && leader != view->document.primary)
		return "leader name does not match";
	if (body->candidate[0] != '\0' && candidate == 0)
		return "candidate does not exists";
	return NULL;
}

/* Cancels a scheduled switchover.  A restart is never scheduled. */
static void
cancel(const PgraftHttpRequest *request, const PgraftHttpBody *body, PgraftHttpAnswer *answer,
	   StringInfo text)
{
	if (strcmp(request->path, "/restart") == 0)
		refuse(answer, text, 404, "no restart is scheduled");
	else
		begin(request, answer, text, PGRAFT_HTTP_CANCEL, 0, body);
}

/* Restarts this server.  Whoever names the role "primary" means it. */
static void
restart(const PgraftHttpRequest *request, const PgraftHttpBody *body, PgraftHttpAnswer *answer,
		StringInfo text)
{
	const PgraftHttpView *view = pgraft_http_read_view();
	bool		has_role = body->role[0] != '\0';
	bool		is_replica = pg_strcasecmp(body->role, "replica") == 0;
	bool		is_standby_leader = pg_strcasecmp(body->role, "standby_leader") == 0;

	if (has_role && !names_primary(body->role) && !is_replica && !is_standby_leader)
		refuse(answer, text, 400, "PostgreSQL role should be either primary, standby_leader, or replica");
	else if ((has_role && is_replica != view->recovers) || is_standby_leader ||
			 (body->restart_pending && !view->status.pending_restart))
		refuse(answer, text, 503, "restart conditions are not satisfied");
	else
		begin(request, answer, text, body->force || names_primary(body->role) ?
			  PGRAFT_HTTP_RESTART_PRIMARY : PGRAFT_HTTP_RESTART, 0, body);
}

static bool
names_primary(const char *role)
{
	return pg_strcasecmp(role, "primary") == 0 || pg_strcasecmp(role, "master") == 0;
}

/* The keys that patronictl sends change nothing: the copy always comes from the primary. */
static void
reinitialize(const PgraftHttpRequest *request, const PgraftHttpBody *body, PgraftHttpAnswer *answer,
			 StringInfo text)
{
	begin(request, answer, text, PGRAFT_HTTP_REINITIALIZE, 0, body);
}

/* Maintenance is the one thing in Patroni's configuration that pgraft changes like that. */
static void
patch_config(const PgraftHttpRequest *request, const PgraftHttpBody *body, PgraftHttpAnswer *answer,
			 StringInfo text)
{
	if (!body->has_keys)
		refuse(answer, text, 501, PGRAFT_HTTP_ONLY_PAUSE);
	else
		begin(request, answer, text, body->pause ? PGRAFT_HTTP_PAUSE : PGRAFT_HTTP_RESUME, 0, body);
}

/* ----------------------------------------------------------------
 * The process that does it
 * ----------------------------------------------------------------
 */

static void
begin(const PgraftHttpRequest *request, PgraftHttpAnswer *answer, StringInfo text,
	  PgraftHttpAction action, uint32 target, const PgraftHttpBody *body)
{
	PgraftHttpChange *change = pgraft_http_shared_change;

	/* what an earlier worker began and is done by now, nobody waits for */
	if (asked_by != 0 || pg_atomic_read_u32(&change->state) == PGRAFT_HTTP_BUSY)
	{
		refuse(answer, text, 503, "another change is in progress");
		return;
	}
	change->action = action;
	change->target = target;
	strlcpy(change->at, body->scheduled_at, sizeof(change->at));
	change->force = body->force;
	strlcpy(change->login, pgraft_http_login(request), sizeof(change->login));
	strlcpy(change->address, request->address, sizeof(change->address));
	strlcpy(change->reason, body->reason, sizeof(change->reason));
	change->status = 0;
	pg_write_barrier();
	pg_atomic_write_u32(&change->state, PGRAFT_HTTP_BUSY);
	if (!start_worker())
	{
		pg_atomic_write_u32(&change->state, PGRAFT_HTTP_IDLE);
		refuse(answer, text, 503, "there is no free background worker for it: \"max_worker_processes\" may be too low");
		return;
	}
	asked_by = request->number;

	/* a primary that hands over ends its processes, this one among them */
	answer->provisional = true;
	refuse(answer, text, 202, PGRAFT_HTTP_BEGUN_TEXT);
}

static bool
start_worker(void)
{
	BackgroundWorker worker;
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	bool		started;

	memset(&worker, 0, sizeof(worker));
	worker.bgw_flags = BGWORKER_SHMEM_ACCESS;
	worker.bgw_start_time = BgWorkerStart_PostmasterStart;
	worker.bgw_restart_time = BGW_NEVER_RESTART;
	worker.bgw_notify_pid = MyProcPid;
	snprintf(worker.bgw_library_name, sizeof(worker.bgw_library_name), "pgraft");
	strlcpy(worker.bgw_function_name, PGRAFT_HTTP_CHANGE_FUNCTION, BGW_MAXLEN);
	strlcpy(worker.bgw_name, "pgraft http change", BGW_MAXLEN);
	strlcpy(worker.bgw_type, "pgraft http change", BGW_MAXLEN);
	started = RegisterDynamicBackgroundWorker(&worker, &handle);
	MemoryContextSwitchTo(old);
	return started;
}

long
pgraft_http_change_pause(void)
{
	return asked_by != 0 ? POLL_MS : -1;
}

bool
pgraft_http_watch_change(PgraftHttpAnswer *answer, StringInfo text)
{
	PgraftHttpChange *change = pgraft_http_shared_change;
	pid_t		pid;
	bool		ended;

	if (asked_by == 0)
		return false;

	/* first: it may say its last word before it ends */
	ended = GetBackgroundWorkerPid(handle, &pid) == BGWH_STOPPED;
	if (pg_atomic_read_u32(&change->state) != PGRAFT_HTTP_DONE && !ended)
		return false;
	pg_read_barrier();
	memset(answer, 0, sizeof(*answer));
	answer->number = asked_by;
	initStringInfo(text);
	if (change->status == 0)
		refuse(answer, text, 500, "the process for this change has exited");
	else if (change->status == 200 &&
			 (change->action == PGRAFT_HTTP_PAUSE || change->action == PGRAFT_HTTP_RESUME))
	{
		answer->status = 200;
		answer->type = PGRAFT_HTTP_JSON;
		pgraft_http_append_config(text, pgraft_http_read_view());
	}
	else
		refuse(answer, text, change->status, change->text);
	pfree(handle);
	asked_by = 0;
	pg_atomic_write_u32(&change->state, PGRAFT_HTTP_IDLE);
	return true;
}

/* At the start of this worker: nobody waits any more for what an earlier one began. */
void
pgraft_http_forget_change(void)
{
	uint32		done = PGRAFT_HTTP_DONE;

	(void) pg_atomic_compare_exchange_u32(&pgraft_http_shared_change->state, &done, PGRAFT_HTTP_IDLE);
}
