/*-------------------------------------------------------------------------
 *
 * logins.c
 *	  Decides when a member logs in to another one, and what a failure means.
 *
 *	a switchover begins				at once
 *	the circumstances have changed	at once, but at most every three seconds
 *	after a new kind of failure		after half a second, because it counts only if it recurs
 *	after a failure or no result	after 4 s, then twice as late each time, up to a minute
 *	after a success					after ten minutes, without the login for a rewind
 *
 * A stalled login counts at once: the kernel has already repeated its packets for seconds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/member_logins.h"

#define CHANGES_MS 3000
#define CONFIRM_MS 500
#define FIRST_PAUSE_MS 4000
#define LAST_PAUSE_MS 60000
#define CALM_MS 600000

static PgraftLoginCause cause_of_refusal(const PgraftFailedLogin *login, const PgraftLoginRole *role);
static PgraftLoginCause cause_of_stall(const PgraftFailedLogin *login);

PgraftLoginCause
pgraft_login_cause(const PgraftFailedLogin *login, const PgraftLoginRole *role)
{
	if (login->has_stalled)
		return cause_of_stall(login);
	if (login->lacks_password)
		return PGRAFT_LOGIN_PASSWORD;
	if (login->sqlstate[0] != '\0')
		return cause_of_refusal(login, role);
	if (login->is_turned_away)
		return PGRAFT_LOGIN_UNKNOWN;
	if (!login->is_answered)
		return login->lacks_address ? PGRAFT_LOGIN_OTHER : PGRAFT_LOGIN_PORT;
	return login->uses_tls ? PGRAFT_LOGIN_TLS : PGRAFT_LOGIN_OTHER;
}

/* Returns what the server's SQLSTATE means.  It hides from the client what is wrong with a role. */
static PgraftLoginCause
cause_of_refusal(const PgraftFailedLogin *login, const PgraftLoginRole *role)
{
	/* a rollback, few resources, a lock, and a server that starts or stops */
	static const char *const transient[] = {"40", "53", "55", "57"};
	size_t		i;

	if (strcmp(login->sqlstate, "28P01") == 0)
		return role->has_expired ? PGRAFT_LOGIN_EXPIRED :
			role->lacks_login ? PGRAFT_LOGIN_PRIVILEGE : PGRAFT_LOGIN_PASSWORD;
	if (strncmp(login->sqlstate, "28", 2) == 0)
		return role->lacks_login ? PGRAFT_LOGIN_PRIVILEGE :
			role->lacks_group ? PGRAFT_LOGIN_GROUP : PGRAFT_LOGIN_RULE;
	if (strcmp(login->sqlstate, "42501") == 0)
		return role->lacks_group ? PGRAFT_LOGIN_GROUP : PGRAFT_LOGIN_PRIVILEGE;

	/* the server checks its databases itself */
	if (login->is_for_rewind)
		return PGRAFT_LOGIN_WORKS;
	for (i = 0; i < lengthof(transient); i++)
	{
		if (strncmp(login->sqlstate, transient[i], 2) == 0)
			return PGRAFT_LOGIN_UNKNOWN;
	}
	return PGRAFT_LOGIN_OTHER;
}

/*
 * Tells lost packets from a slow server, whose kernel still acknowledges all that it gets.  The
 * acknowledgement of a small packet can be lost with a large answer.
 */
static PgraftLoginCause
cause_of_stall(const PgraftFailedLogin *login)
{
	if (login->has_gap || (login->is_answered && login->unacknowledged > 0))
		return PGRAFT_LOGIN_PACKETS;
	return !login->is_connected || login->unacknowledged > 0 ? PGRAFT_LOGIN_PORT : PGRAFT_LOGIN_UNKNOWN;
}

bool
pgraft_login_is_due(PgraftLoginPlan *plan, uint64 circumstances, bool is_checked, raft_time delay,
					raft_time now)
{
	if (plan->due_at == 0)
		plan->due_at = now + delay;
	else if (circumstances != plan->circumstances)
		plan->due_at = Min(plan->due_at, Max(now + delay, plan->tried_at + CHANGES_MS));
	plan->is_routine = plan->is_routine && circumstances == plan->circumstances && !is_checked;
	plan->circumstances = circumstances;
	if (is_checked)
	{
		plan->due_at = now;
		plan->is_awaited = true;
	}
	return now >= plan->due_at;
}

/* Whatever makes another attempt due before the result also moves this time forward. */
void
pgraft_login_begin(PgraftLoginPlan *plan, raft_time now)
{
	plan->tried_at = now;
	plan->due_at = now + CALM_MS;
	plan->is_routine = true;
}

void
pgraft_login_end(PgraftLoginPlan *plan, PgraftLoginCause cause, bool has_stalled, raft_time now)
{
	bool		is_outdated = plan->due_at <= now;

	plan->is_routine = plan->is_routine && cause == PGRAFT_LOGIN_WORKS;
	plan->is_suspect = cause != plan->cause && cause != PGRAFT_LOGIN_WORKS && cause != PGRAFT_LOGIN_UNKNOWN &&
		!has_stalled && !plan->is_suspect;
	if (plan->is_suspect)
	{
		plan->due_at = Min(plan->due_at, now + CONFIRM_MS);
		return;
	}
	plan->is_awaited = plan->is_awaited && is_outdated;
	plan->pause = cause != plan->cause ? FIRST_PAUSE_MS : Min(2 * plan->pause, LAST_PAUSE_MS);
	plan->cause = cause;
	plan->judged_at = plan->tried_at;
	if (cause != PGRAFT_LOGIN_WORKS)
		plan->due_at = Min(plan->due_at, now + plan->pause);
}
