/*-------------------------------------------------------------------------
 *
 * lock.c
 *	  pgraftctl lock: run a command on one machine at a time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/lock.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/parser.h"
#include "cli/values.h"
#include "commands/commands.h"
#include "operations/kv_lock.h"

static bool take_ttl(CtlOptions *options, const char *value);
static bool take_timeout(CtlOptions *options, const char *value);
static bool take_period(CtlOptions *options, const char *value);
static bool take_conflict_code(CtlOptions *options, const char *value);
static int	run(CtlOptions *options);

static CtlLockOptions wishes = {.ttl_ms = 15000, .conflict_code = CTL_LOCK_TAKEN};

static const CtlOption ttl = {
	.name = "ttl", .argument = "SECONDS",
	.text = "how long the lock outlives its last renewal (default 15)",
	.take = take_ttl
};

static const CtlOption holder = {
	.name = "holder", .argument = "TEXT",
	.text = "value of the key while the command runs (default: host, process id and a random number)",
	.kind = CTL_VALUE_TEXT, .variable = &wishes.holder
};

static const CtlOption no_wait = {
	.name = "no-wait", .letter = 'n',
	.text = "give up at once if the lock is taken",
	.kind = CTL_VALUE_FLAG, .variable = &wishes.no_wait
};

static const CtlOption timeout = {
	.name = "timeout", .letter = 't', .argument = "SECONDS",
	.text = "longest time to wait for the lock (default: no limit)",
	.take = take_timeout
};

static const CtlOption once_per = {
	.name = "once-per", .argument = "PERIOD",
	.text = "do not run if any machine has started the command within 90% of this period",
	.take = take_period
};

static const CtlOption conflict_code = {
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
	"command's environment is the fencing number.  Signals are passed on to the command.  Processes that it "
	"leaves behind are terminated.\n"
	"The lock is renewed at a third of `--ttl`, through any member that answers.  If that fails, or pgraftctl "
	"is stopped or killed, the command and its children get SIGTERM and then SIGKILL before the lock expires.\n"
	"The exit status is that of the command, or 128 plus the signal that ended it.  It is 75 if the lock is "
	"taken or the command is not due, 76 if the lock was lost, and 127 if the command could not be executed.",
	.example = "lock -h db1,db2,db3 --no-wait jobs/report -- make report",
	.see = "[locks in shell scripts](../connect/locks.md#run-a-command-under-a-lock)",
	.options = {CTL_OPTS_CONNECTION, &ttl, &holder, &no_wait, &timeout, &once_per, &conflict_code},
	.run = run
};

static bool
take_ttl(CtlOptions *options, const char *value)
{
	(void) options;
	return ctl_read_duration("option \"--ttl\"", value, &wishes.ttl_ms);
}

static bool
take_timeout(CtlOptions *options, const char *value)
{
	(void) options;
	return ctl_read_duration("option \"--timeout\"", value, &wishes.timeout_ms);
}

static bool
take_period(CtlOptions *options, const char *value)
{
	(void) options;
	return ctl_read_duration("option \"--once-per\"", value, &wishes.period_ms);
}

static bool
take_conflict_code(CtlOptions *options, const char *value)
{
	int64		code;

	(void) options;
	if (!ctl_read_int64("option \"--conflict-exit-code\"", value, 0, 255, &code))
		return false;
	wishes.conflict_code = (int) code;
	return true;
}

/* Without "--", an option of the command could be taken for one of ours. */
static int
run(CtlOptions *options)
{
	char	  **word = options->command_line;

	while (*word != options->arguments[1] && strcmp(*word, "--") != 0)
		word++;
	if (*word == options->arguments[1])
		return ctl_wrong_usage("\"--\" must stand before the command");
	if (wishes.no_wait && wishes.timeout_ms > 0)
		return ctl_wrong_usage("options --no-wait and --timeout cannot be used together");
	if (wishes.holder != NULL && wishes.holder[0] == '\0')
	{
		pg_log_error("option \"--holder\" must not be empty");
		return CTL_FAILED;
	}
	return ctl_kv_lock(options, &wishes, options->arguments[0], options->arguments + 1);
}
