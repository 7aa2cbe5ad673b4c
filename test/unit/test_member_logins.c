/*-------------------------------------------------------------------------
 *
 * test_member_logins.c
 *	  Tests what a failed login between members means, how it is reported, and when it is repeated.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/member_logins.h"

#include "tap.h"

#define START 100000
#define MINUTE 60000

static void
test_causes(void)
{
	static const struct
	{
		PgraftFailedLogin login;
		PgraftLoginRole role;
		PgraftLoginCause cause;
		const char *name;
	}			rows[] = {
		{{.sqlstate = "28000"}, {0}, PGRAFT_LOGIN_RULE, "no rule admits the role"},
		{{.sqlstate = "28000", .is_for_rewind = true}, {0}, PGRAFT_LOGIN_RULE, "no rule admits its rewind"},
		{{.sqlstate = "28000"}, {.lacks_group = true}, PGRAFT_LOGIN_GROUP, "the role has left the group"},
		{{.sqlstate = "28000"}, {.lacks_login = true}, PGRAFT_LOGIN_PRIVILEGE, "it may not log in"},
		{{.sqlstate = "28000"}, {.has_expired = true}, PGRAFT_LOGIN_RULE, "a rule comes before an expiry"},
		{{.sqlstate = "42501"}, {0}, PGRAFT_LOGIN_PRIVILEGE, "it lacks a privilege"},
		{{.sqlstate = "28P01"}, {.lacks_group = true}, PGRAFT_LOGIN_PASSWORD, "its password is wrong"},
		{{.lacks_password = true}, {0}, PGRAFT_LOGIN_PASSWORD, "it has no password"},
		{{.sqlstate = "28P01"}, {.has_expired = true}, PGRAFT_LOGIN_EXPIRED, "its password has expired"},
		{{.sqlstate = "53300"}, {0}, PGRAFT_LOGIN_UNKNOWN, "the server is full"},
		{{.sqlstate = "57P03"}, {0}, PGRAFT_LOGIN_UNKNOWN, "the server starts"},
		{{.sqlstate = "22023"}, {0}, PGRAFT_LOGIN_OTHER, "an option is invalid"},
		{{.sqlstate = "3D000", .is_for_rewind = true}, {0}, PGRAFT_LOGIN_WORKS, "a database is missing"},
		{{.is_answered = false}, {0}, PGRAFT_LOGIN_PORT, "the connection is refused"},
		{{.lacks_address = true}, {0}, PGRAFT_LOGIN_OTHER, "the name is unknown"},
		{{.is_answered = true, .is_turned_away = true, .uses_tls = true}, {0}, PGRAFT_LOGIN_UNKNOWN, "the server cannot fork"},
		{{.is_answered = true, .uses_tls = true}, {0}, PGRAFT_LOGIN_TLS, "a certificate is refused"},
		{{.is_answered = true}, {0}, PGRAFT_LOGIN_OTHER, "another program answers"},
		{{.has_stalled = true}, {0}, PGRAFT_LOGIN_PORT, "the handshake is dropped"},
		{{.has_stalled = true, .is_connected = true, .unacknowledged = 8}, {0}, PGRAFT_LOGIN_PORT, "only the handshake passes"},
		{{.has_stalled = true, .is_connected = true, .unacknowledged = 9000}, {0}, PGRAFT_LOGIN_PORT, "the same without TLS"},
		{{.has_stalled = true, .is_connected = true, .is_answered = true, .unacknowledged = 292}, {0}, PGRAFT_LOGIN_PACKETS, "small packets pass"},
		{{.has_stalled = true, .is_connected = true, .has_gap = true}, {0}, PGRAFT_LOGIN_PACKETS, "the last packet passes"},
		{{.has_stalled = true, .is_connected = true, .is_answered = true}, {0}, PGRAFT_LOGIN_UNKNOWN, "the server is slow"}
	};

	for (size_t i = 0; i < lengthof(rows); i++)
		is_u64(pgraft_login_cause(&rows[i].login, &rows[i].role), rows[i].cause, rows[i].name);
}

static void
test_report(void)
{
	PgraftLoginCause causes[PGRAFT_HA_MAX_MEMBERS] = {0};
	uint64		value;
	int			wrong = 0;

	causes[1] = PGRAFT_LOGIN_UNKNOWN;
	is_u64(pgraft_encode_failed_logins(causes, lengthof(causes)), 0, "an unknown result is not reported");
	causes[1] = PGRAFT_LOGIN_WORKS;
	for (int i = 0; i < 8; i++)
		causes[3 * i] = (PgraftLoginCause) (PGRAFT_LOGIN_RULE + i);
	causes[30] = causes[31] = causes[21];
	value = pgraft_encode_failed_logins(causes, lengthof(causes));
	for (int i = 0; i < PGRAFT_HA_MAX_MEMBERS; i++)
		wrong += pgraft_decode_failed_login(value, i) != causes[i];
	is_u64(wrong, 0, "a report has eight causes, and the last stands for later failures");
	is_u64(pgraft_decode_failed_login((uint64) 15 << 32 | 1, 0), PGRAFT_LOGIN_OTHER, "a newer cause is a failure, too");
}

/* Returns after how long the next attempt is due, and makes it with this result. */
static raft_time
attempt(PgraftLoginPlan *plan, raft_time *now, uint64 circumstances, PgraftLoginCause cause)
{
	raft_time	from = *now;

	while (!pgraft_login_is_due(plan, circumstances, false, 100, *now))
		*now += 100;
	pgraft_login_begin(plan, *now);
	pgraft_login_end(plan, cause, cause == PGRAFT_LOGIN_PACKETS, *now);
	return *now - from;
}

static void
test_plan(void)
{
	static const struct
	{
		uint64		circumstances;
		PgraftLoginCause result;
		raft_time	after;
		PgraftLoginCause cause;
		const char *name;
	}			rows[] = {
		{1, PGRAFT_LOGIN_WORKS, 100, PGRAFT_LOGIN_WORKS, "the first login"},
		{1, PGRAFT_LOGIN_WORKS, 10 * MINUTE, PGRAFT_LOGIN_WORKS, "nothing has changed"},
		{2, PGRAFT_LOGIN_RULE, 3000, PGRAFT_LOGIN_WORKS, "a change, and a first refusal"},
		{2, PGRAFT_LOGIN_WORKS, 500, PGRAFT_LOGIN_WORKS, "which does not recur"},
		{3, PGRAFT_LOGIN_RULE, 3000, PGRAFT_LOGIN_WORKS, "another first refusal"},
		{3, PGRAFT_LOGIN_RULE, 500, PGRAFT_LOGIN_RULE, "which recurs"},
		{3, PGRAFT_LOGIN_RULE, 4000, PGRAFT_LOGIN_RULE, "the first retry"},
		{3, PGRAFT_LOGIN_RULE, 8000, PGRAFT_LOGIN_RULE, "the second retry"},
		{3, PGRAFT_LOGIN_RULE, 16000, PGRAFT_LOGIN_RULE, "the third retry"},
		{3, PGRAFT_LOGIN_RULE, 32000, PGRAFT_LOGIN_RULE, "the fourth retry"},
		{3, PGRAFT_LOGIN_UNKNOWN, MINUTE, PGRAFT_LOGIN_UNKNOWN, "a busy server ends the old news"},
		{3, PGRAFT_LOGIN_PACKETS, 4000, PGRAFT_LOGIN_PACKETS, "lost packets count at once"},
		{4, PGRAFT_LOGIN_WORKS, 3000, PGRAFT_LOGIN_WORKS, "a cure"}
	};
	PgraftLoginPlan plan = {0};
	raft_time	now = START;

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		is_u64(attempt(&plan, &now, rows[i].circumstances, rows[i].result), rows[i].after, rows[i].name);
		is_u64(plan.cause, rows[i].cause, rows[i].name);
	}
}

static void
test_routine(void)
{
	PgraftLoginPlan plan = {0};
	raft_time	now = START;

	(void) attempt(&plan, &now, 1, PGRAFT_LOGIN_WORKS);
	ok(pgraft_login_is_due(&plan, 1, false, 0, now += 10 * MINUTE) && plan.is_routine, "a repeated login is routine");
	ok(pgraft_login_is_due(&plan, 2, false, 0, now) && !plan.is_routine, "one after a change is not");
	(void) attempt(&plan, &now, 2, PGRAFT_LOGIN_UNKNOWN);
	ok(!plan.is_routine, "nor is one after no result");
}

static void
test_switchover(void)
{
	PgraftLoginPlan plan = {0};
	raft_time	now = START;

	pgraft_login_begin(&plan, now);
	ok(pgraft_login_is_due(&plan, 0, true, 100, now + 1), "a switchover needs a login at once");
	pgraft_login_end(&plan, PGRAFT_LOGIN_WORKS, false, now += 2);
	ok(plan.is_awaited, "one that began earlier does not count");
	(void) attempt(&plan, &now, 0, PGRAFT_LOGIN_RULE);
	ok(plan.is_awaited, "it waits for the second refusal");
	(void) attempt(&plan, &now, 0, PGRAFT_LOGIN_RULE);
	ok(!plan.is_awaited && plan.cause == PGRAFT_LOGIN_RULE, "then it has the result");
}

int
main(void)
{
	test_causes();
	test_report();
	test_plan();
	test_routine();
	test_switchover();
	return tap_done();
}
