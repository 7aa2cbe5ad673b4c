/*-------------------------------------------------------------------------
 *
 * lock.c
 *	  pgraftctl lock: runs a command while it holds a lock of the key-value store.
 *
 * A lease never ends sooner than its ttl after the last successful call was sent, less 1 % for clocks.  That
 * is the deadline of the guard (util/guard.c).  So nothing here has to be on time: a renewal that hangs
 * only fails to move the deadline.
 *
 * Each process takes the lock with a text that was never used before.  With an earlier text it could get an
 * earlier lease, whose release may still be on its way.  The user's text is written to the key afterwards.
 *
 * For --once-per, a second key has the time at which the last run was started.  It is the wall clock of that
 * machine, by which cron has started it, so the times of one run agree even if the clocks do not.  A lease
 * would not do: a restart of the leader prolongs it, and the next run would be skipped.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/kv/lock.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/cli.h"
#include "kv/kv.h"
#include "util/spawn.h"

#define LOCK \
	"SELECT pgraft_lock($1::pg_catalog.text, $2::pg_catalog.text, $3::interval)" \
	" FROM pg_catalog.set_config('pgraft.request_timeout', $4, true)"
#define RENEW "SELECT pgraft_renew($1::bigint)"
#define RELEASE "SELECT pgraft_release($1::bigint)"
#define GET "SELECT pgraft_kv_get($1::pg_catalog.text)"
#define FENCED_PUT \
	"SELECT pgraft_kv_write(pg_catalog.jsonb_build_object('key', $1::pg_catalog.text," \
	" 'value', $2::pg_catalog.text), $3::bigint)"

/* Only a reader sees the leases of other roles.  The key is read again, because it can go with its lease. */
#define HOLDER \
	"SELECT pg_catalog.regexp_replace(pg_catalog.left(e.value, 200), '[[:cntrl:]]', '?', 'g')," \
	" EXISTS (SELECT FROM pgraft_leases WHERE $1 = ANY (keys))," \
	" pg_catalog.pg_has_role('pgraft_reader', 'USAGE') AND pgraft_kv_get($1, 'local') = e.value" \
	" FROM pgraft_kv_entry($1::pg_catalog.text) e"

#define LAST_START_SUFFIX ".last-start"

/* A run may come this much before a whole period has passed, because the previous one may have been late. */
#define EARLY_PERCENT 10

#define LONGEST_GRACE_MS 10000
#define LONGEST_ANSWER_SECONDS 5

typedef struct Lock
{
	CtlAnyMember any;
	const char *key;
	int			ttl_ms;
	int			seconds;		/* that one member gets for an answer */
	char	   *lease;			/* NULL until the lock is ours */
	int64		renewed;		/* when the last successful call was sent */
	int64		started;		/* this process, by wall_clock_ms() */
} Lock;

/* Exit codes that few commands use themselves.  The first is EX_TEMPFAIL of sysexits.h. */
#define CTL_LOCK_TAKEN 75
#define CTL_LOCK_LOST 76

typedef struct LockOptions
{
	const char *holder;			/* the key's value; NULL = a text of this
								 * process */
	int			ttl_ms;
	bool		no_wait;
	int			timeout_ms;		/* 0 = wait for ever */
	int			period_ms;		/* run once in this time; 0 = always */
	int			conflict_code;	/* the exit code if the lock is taken, or the
								 * command has run */
} LockOptions;

static bool take_ttl(CtlOptions *options, const char *value);
static bool take_timeout(CtlOptions *options, const char *value);
static bool take_period(CtlOptions *options, const char *value);
static bool take_conflict_code(CtlOptions *options, const char *value);
static int	run_lock(CtlOptions *options);
static int	run_locked(const CtlOptions *options, const LockOptions *choices, const char *key,
					   char *const *command);
static bool acquire(Lock *lock, const LockOptions *choices);
static bool await_change(Lock *lock, char **position, int64 end);
static void report_taken(const Lock *lock);
static char *own_holder(const char *label);
static bool prepare_run(Lock *lock, const LockOptions *choices, int *code);
static bool is_due(Lock *lock, const LockOptions *choices, const char *start_key, int *code);
static PGresult *put_fenced(Lock *lock, const char *key, const char *value, int64 deadline);
static int	run_command(Lock *lock, char *const *command);
static const char *keep_renewing(Lock *lock);
static bool renew(Lock *lock, int64 deadline, const char **problem);
static bool release(Lock *lock);
static int64 end_of_lease(const Lock *lock);
static int64 wall_clock_ms(void);

static LockOptions requested = {.ttl_ms = 15000, .conflict_code = CTL_LOCK_TAKEN};

static const CtlOption ttl_option = {
	.name = "ttl", .argument = "SECONDS",
	.text = "how long the lock outlives its last renewal (default 15)",
	.take = take_ttl
};

static const CtlOption holder_option = {
	.name = "holder", .argument = "TEXT",
	.text = "value of the key while the command runs (default: host, process id and a random number)",
	.kind = CTL_VALUE_TEXT, .variable = &requested.holder
};

static const CtlOption no_wait_option = {
	.name = "no-wait", .letter = 'n',
	.text = "give up at once if the lock is taken",
	.kind = CTL_VALUE_FLAG, .variable = &requested.no_wait
};

static const CtlOption timeout_option = {
	.name = "timeout", .letter = 't', .argument = "SECONDS",
	.text = "maximum time to wait for the lock (default: no limit)",
	.take = take_timeout
};

static const CtlOption once_per_option = {
	.name = "once-per", .argument = "PERIOD",
	.text = "do not run if any machine has started the command within 90% of this period",
	.take = take_period
};

static const CtlOption conflict_code_option = {
	.name = "conflict-exit-code", .letter = 'E', .argument = "NUMBER",
	.text = "exit status if the lock is taken or the command is not due (default 75); 0 also omits the message",
	.take = take_conflict_code
};

const CtlCommand ctl_cmd_lock = {
	.name = "lock",
	.group = CTL_GROUP_OTHER,
	.arguments = "KEY -- COMMAND [ARG...]",
	.takes_keys = true,
	.summary = "run a command while holding a lock",
	.details = "Waits for the lock `KEY`, runs `COMMAND`, and releases the lock.  `PGRAFT_FENCE` in the "
	"command's environment is the fencing token.  Signals are passed on to the command.  Processes that it "
	"leaves behind are terminated.\n"
	"The lock is renewed at a third of `--ttl`, through any member that answers.  If that fails, or pgraftctl "
	"is stopped or killed, the command and its children get SIGTERM and then SIGKILL before the lock expires.\n"
	"The exit status is that of the command, or 128 plus the signal that ended it.  It is 75 if the lock is "
	"taken or the command is not due, 76 if the lock was lost, and 127 if the command could not be executed.",
	.example = "lock -h db1,db2,db3 --no-wait jobs/report -- make report",
	.see = "[locks in shell scripts](../connect/locks.md#run-a-command-under-a-lock)",
	.options = {CTL_OPTS_CONNECTION, &ttl_option, &holder_option, &no_wait_option, &timeout_option,
	&once_per_option, &conflict_code_option},
	.run = run_lock
};

static bool
take_ttl(CtlOptions *options, const char *value)
{
	(void) options;
	return ctl_read_duration("option \"--ttl\"", value, &requested.ttl_ms);
}

static bool
take_timeout(CtlOptions *options, const char *value)
{
	(void) options;
	return ctl_read_duration("option \"--timeout\"", value, &requested.timeout_ms);
}

static bool
take_period(CtlOptions *options, const char *value)
{
	(void) options;
	return ctl_read_duration("option \"--once-per\"", value, &requested.period_ms);
}

static bool
take_conflict_code(CtlOptions *options, const char *value)
{
	int64		code;

	(void) options;
	if (!ctl_read_int64("option \"--conflict-exit-code\"", value, 0, 255, &code))
		return false;
	requested.conflict_code = (int) code;
	return true;
}

/* Without "--", an option of the command could be taken for one of ours. */
static int
run_lock(CtlOptions *options)
{
	char	  **word = options->command_line;

	while (*word != options->arguments[1] && strcmp(*word, "--") != 0)
		word++;
	if (*word == options->arguments[1])
		return ctl_wrong_usage("\"--\" must come before the command");
	if (requested.no_wait && requested.timeout_ms > 0)
		return ctl_wrong_usage("options --no-wait and --timeout cannot be used together");
	if (requested.holder != NULL && requested.holder[0] == '\0')
	{
		pg_log_error("option \"--holder\" must not be empty");
		return CTL_FAILED;
	}
	return run_locked(options, &requested, options->arguments[0], options->arguments + 1);
}

/* Takes the lock, runs the command, and releases the lock.  Returns an exit code. */
static int
run_locked(const CtlOptions *options, const LockOptions *choices, const char *key, char *const *command)
{
	Lock		lock = {.key = key, .ttl_ms = choices->ttl_ms, .started = wall_clock_ms()};
	int			code = choices->conflict_code;

	/* several members can be tried between a renewal and SIGTERM */
	lock.seconds = Max(Min(lock.ttl_ms / 6000, LONGEST_ANSWER_SECONDS), 1);
	ctl_allow_poolers();
	ctl_fail_at_denied_prefix();
	if (!ctl_connect_any_member(&lock.any, options) || !acquire(&lock, choices))
		code = CTL_FAILED;
	else if (lock.lease != NULL && prepare_run(&lock, choices, &code))
		code = run_command(&lock, command);
	else if (lock.lease != NULL)
		(void) release(&lock);
	else if (code != CTL_OK)
		report_taken(&lock);
	PQfinish(lock.any.connection);
	return code;
}

/*
 * Sets the lease, unless the lock is taken for too long.  Returns false after an error message.  A call with
 * an unknown outcome is repeated like any other, because the same holder gets the same lease.
 */
static bool
acquire(Lock *lock, const LockOptions *choices)
{
	int64		end = choices->timeout_ms > 0 ? ctl_uptime_ms() + choices->timeout_ms : 0;
	CtlQuery	question = {LOCK,
		3,
		{lock->key, own_holder(choices->holder), psprintf("%d ms", lock->ttl_ms)},
		.seconds = lock->seconds, .takes_timeout = true,
	.deadline = choices->no_wait ? ctl_uptime_ms() + CTL_RECONNECT_MS : end};
	char	   *position = NULL;

	for (;;)
	{
		PGresult   *row = ctl_query_any_member(&lock->any, &question);
		bool		is_taken;

		if (PQresultStatus(row) != PGRES_TUPLES_OK)
		{
			(void) ctl_report_any_member(&lock->any, row);
			return false;
		}
		is_taken = PQgetisnull(row, 0, 0);
		lock->renewed = question.sent;

		/* a late grant leaves no time for a renewal, so we retry */
		if (!is_taken && ctl_uptime_ms() < lock->renewed + lock->ttl_ms / 2)
			lock->lease = pg_strdup(PQgetvalue(row, 0, 0));
		PQclear(row);
		if (lock->lease != NULL || (is_taken && (choices->no_wait || (end != 0 && ctl_uptime_ms() >= end))))
			return true;
		if (is_taken && position == NULL && isatty(STDERR_FILENO))
			pg_log_info("waiting for lock \"%s\"", lock->key);
		if (is_taken && !await_change(lock, &position, end))
			return false;
	}
}

/*
 * Waits until the key may have changed since the position, or until the end.  Then it takes a new position,
 * so that no release falls between the next try and the next wait.  Returns false after an error message.
 */
static bool
await_change(Lock *lock, char **position, int64 end)
{
	CtlQuery	question = {.seconds = lock->seconds, .deadline = end};

	for (;;)
	{
		int64		left = end != 0 ? end - ctl_uptime_ms() : CTL_KV_WAIT_MS;
		bool		is_new = *position == NULL;
		PGresult   *row;

		if (left <= 0)
			return true;
		question.waits_ms = is_new ? 0 : (int) Min(left, CTL_KV_WAIT_MS);
		row = ctl_kv_wait(&lock->any, question, lock->key, *position);
		if (PQresultStatus(row) != PGRES_TUPLES_OK && !ctl_has_state(row, "RF002"))
		{
			(void) ctl_report_any_member(&lock->any, row);
			return false;
		}
		pg_free(*position);
		*position = PQntuples(row) == 1 && (is_new || PQgetvalue(row, 0, 1)[0] == 'f') ?
			pg_strdup(PQgetvalue(row, 0, 0)) : NULL;
		PQclear(row);
		if (ctl_prefix_was_denied())
			return false;
		if (is_new)
			return true;
	}
}

static void
report_taken(const Lock *lock)
{
	PGresult   *row = ctl_try_query(lock->any.connection, HOLDER, 1, &lock->key, lock->seconds);

	pg_log_error("lock \"%s\" is taken", lock->key);
	if (PQntuples(row) == 1)
	{
		if (PQgetvalue(row, 0, 1)[0] == 't')
			pg_log_error_detail("Its holder is \"%s\".", PQgetvalue(row, 0, 0));
		else if (PQgetvalue(row, 0, 2)[0] == 't')
			pg_log_error_detail("The key is not a lock.  It has no lease, so it stays until it is deleted.");
		else
			pg_log_error_detail("The key has the value \"%s\".", PQgetvalue(row, 0, 0));
	}
	PQclear(row);
}

/* Returns a new holder text.  Containers can have the same host name and process id.  label may be NULL. */
static char *
own_holder(const char *label)
{
	char		host[256] = "";
	uint64		random_part;

	(void) gethostname(host, sizeof(host) - 1);
	if (!pg_strong_random(&random_part, sizeof(random_part)))
		pg_fatal("could not generate a random number");
	return psprintf("%s%s%s:%d:%016llx", label != NULL ? label : "", label != NULL ? " " : "",
					host, (int) getpid(), (unsigned long long) random_part);
}

/* Prepares the command under the lock.  If it must not run, sets *code and returns false. */
static bool
prepare_run(Lock *lock, const LockOptions *choices, int *code)
{
	char	   *start_key = psprintf("%s" LAST_START_SUFFIX, lock->key);
	const char *problem = NULL;
	PGresult   *row;

	if (choices->period_ms > 0 && !is_due(lock, choices, start_key, code))
		return false;
	if (choices->holder != NULL)
	{
		row = put_fenced(lock, lock->key, choices->holder, lock->renewed + lock->ttl_ms / 3);
		if (PQntuples(row) != 1)
			pg_log_warning("could not set the value of lock \"%s\" to \"%s\"", lock->key, choices->holder);
		PQclear(row);
	}
	if (choices->period_ms > 0)
	{
		row = put_fenced(lock, start_key, psprintf(INT64_FORMAT, lock->started), end_of_lease(lock));
		if (PQntuples(row) != 1)
		{
			(void) ctl_report_any_member(&lock->any, row);
			*code = CTL_FAILED;
			return false;
		}
		PQclear(row);
	}

	/* slow answers may have left no time for a renewal beside the command */
	while (ctl_uptime_ms() >= lock->renewed + lock->ttl_ms / 2)
		if (!renew(lock, end_of_lease(lock), &problem))
		{
			pg_log_error("lock \"%s\" could not be renewed, so the command was not started", lock->key);
			if (problem != NULL)
				pg_log_error_detail("%s", problem);
			*code = CTL_LOCK_LOST;
			return false;
		}
	return true;
}

/*
 * Returns whether the last run belongs to an earlier period.  Otherwise it sets *code.  That run may have
 * started after this process, which has waited for the lock.
 */
static bool
is_due(Lock *lock, const LockOptions *choices, const char *start_key, int *code)
{
	CtlQuery	question = {GET, 1, {start_key}, .seconds = lock->seconds, .deadline = end_of_lease(lock)};
	PGresult   *row = ctl_query_any_member(&lock->any, &question);
	int64		period = choices->period_ms;
	int64		last;
	char	   *end;
	bool		due = false;

	*code = CTL_FAILED;
	if (PQntuples(row) != 1)
	{
		(void) ctl_report_any_member(&lock->any, row);
		return false;
	}
	last = strtoll(PQgetvalue(row, 0, 0), &end, 10);
	if (*end != '\0' || last < 0)
	{
		pg_log_error("key \"%s\" does not have the time of the last run", start_key);
		pg_log_error_hint("Delete that key, or choose another lock.");
	}
	else if (last > wall_clock_ms() + period)
	{
		pg_log_error("the last run under lock \"%s\" has a time %lld s in the future",
					 lock->key, (long long) ((last - wall_clock_ms()) / 1000));
		pg_log_error_hint("Correct the clocks of the machines.  If that time is wrong, delete key \"%s\".",
						  start_key);
	}
	else if (lock->started - last >= period - period * EARLY_PERCENT / 100)
		due = true;
	else if ((*code = choices->conflict_code) != CTL_OK)
	{
		pg_log_error("the command of lock \"%s\" has already run in this period", lock->key);
		pg_log_error_detail("It was started %lld s ago.", (long long) (Max(wall_clock_ms() - last, 0) / 1000));
	}
	PQclear(row);
	return due;
}

/* Sets a key while the lease lives.  Returns the result of ctl_query_any_member(). */
static PGresult *
put_fenced(Lock *lock, const char *key, const char *value, int64 deadline)
{
	CtlQuery	question = {FENCED_PUT, 3, {key, value, lock->lease},
	.seconds = lock->seconds, .deadline = deadline};

	return ctl_query_any_member(&lock->any, &question);
}

static int
run_command(Lock *lock, char *const *command)
{
	CtlChild	child = {.environment = CTL_ORIGINAL_ENVIRONMENT};
	CtlGuardResult result;
	const char *problem;

	ctl_pass_variable(&child, "PGRAFT_FENCE", lock->lease);
	ctl_start_guard(&child, command, end_of_lease(lock), Min(lock->ttl_ms / 6, LONGEST_GRACE_MS));
	problem = keep_renewing(lock);
	result = ctl_finish_guard();
	if (!result.by_itself)
	{
		pg_log_error("lock \"%s\" could not be renewed, so the command was terminated", lock->key);
		if (problem != NULL)
			pg_log_error_detail("%s", problem);
	}
	if (result.survivor != 0)
	{
		pg_log_warning("no permission to kill process %d of the command, so lock \"%s\" is not released",
					   (int) result.survivor, lock->key);
		pg_log_warning_hint("Terminate that process.  The lock is free when its lease expires.");
	}
	else if (!release(lock) && result.by_itself)
	{
		pg_log_error("lock \"%s\" was lost before its release", lock->key);
		pg_log_error_detail("Someone has ended its lease.  The command may have run without the lock.");
		return CTL_LOCK_LOST;
	}
	if (!result.by_itself)
		return CTL_LOCK_LOST;
	if (WIFEXITED(result.status))
		return WEXITSTATUS(result.status);

	/* a shell ends its script after Ctrl-C only if we die of it */
	if (WTERMSIG(result.status) == SIGINT)
		(void) raise(SIGINT);
	return 128 + WTERMSIG(result.status);
}

/* Returns when the command or the lease has ended, with what went wrong last, or NULL. */
static const char *
keep_renewing(Lock *lock)
{
	const char *problem = NULL;

	while (!ctl_end_requested)
	{
		int64		left = lock->renewed + lock->ttl_ms / 3 - ctl_uptime_ms();

		if (left > 0)
			ctl_pause((int) Min(left, CTL_SLICE_MS));
		else if (renew(lock, 0, &problem))
			ctl_extend_guard(end_of_lease(lock));
		else
			break;
	}
	return problem;
}

/* Renews the lease.  Otherwise returns false, and sets *problem to what went wrong last, or to NULL. */
static bool
renew(Lock *lock, int64 deadline, const char **problem)
{
	CtlQuery	question = {RENEW, 1, {lock->lease}, .seconds = lock->seconds, .deadline = deadline};
	PGresult   *row = ctl_query_any_member(&lock->any, &question);

	if (row == NULL)
		*problem = lock->any.problem;
	else if (PQntuples(row) != 1)
		*problem = PQresultErrorField(row, PG_DIAG_MESSAGE_PRIMARY);
	else if (PQgetvalue(row, 0, 0)[0] != 't')
		*problem = "Its lease has expired, or someone has released it.";
	else
	{
		PQclear(row);
		lock->renewed = question.sent;
		return true;
	}
	return false;
}

/*
 * Returns false if somebody else has ended the lease.  An earlier attempt of ours can also have ended it.  So
 * can its time, but the guard has ended the command before that.
 */
static bool
release(Lock *lock)
{
	CtlQuery	question = {RELEASE, 1, {lock->lease}, .seconds = lock->seconds,
	.deadline = Min(end_of_lease(lock), ctl_uptime_ms() + CTL_RECONNECT_MS)};
	PGresult   *row = ctl_query_any_member(&lock->any, &question);
	bool		was_gone = PQntuples(row) == 1 && PQgetvalue(row, 0, 0)[0] == 'f';

	if (PQntuples(row) != 1)
		pg_log_warning("could not release lock \"%s\"; it is free when its lease expires", lock->key);
	PQclear(row);
	return !was_gone || question.n_sent > 1 || ctl_uptime_ms() >= end_of_lease(lock);
}

static int64
end_of_lease(const Lock *lock)
{
	return lock->renewed + lock->ttl_ms - (lock->ttl_ms + 99) / 100;
}

/* Returns the milliseconds since 1970. */
static int64
wall_clock_ms(void)
{
	struct timeval now;

	(void) gettimeofday(&now, NULL);
	return (int64) now.tv_sec * 1000 + now.tv_usec / 1000;
}
