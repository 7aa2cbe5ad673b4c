/*-------------------------------------------------------------------------
 *
 * test_ctl_spawn.c
 *	  pgraftctl's child processes: their output, exit code, environment and lifetime.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_spawn.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/wait.h>
#include <unistd.h>

#include "util/spawn.h"

#include "tap.h"

#define SHELL(script) ((char *[]) {"/bin/sh", "-c", script, NULL})
#define SHOW_VARIABLES "echo $PGHOST/$PGPORT/$PGCLIENTENCODING/$PGDATA/$PGSSLMODE/$PGPASSWORD"

static bool
prints(CtlChild *child, char *script, const char *wanted)
{
	child->output = CTL_OUTPUT_KEPT;
	(void) ctl_run_child(child, SHELL(script));
	if (strcmp(child->text.data, wanted) != 0)
		printf("#   got %s\n", child->text.data);
	return strcmp(child->text.data, wanted) == 0;
}

/* Returns when the script has printed something. */
static void
start(CtlChild *child, char *script)
{
	child->output = CTL_OUTPUT_KEPT;
	ctl_spawn(child, SHELL(script));
	while (child->text.len == 0 && !ctl_await_child(child, 10))
		;
}

static void
test_results(void)
{
	char	   *missing[] = {"/nonexistent/program", NULL};
	CtlChild	child = {0};

	is_u64(ctl_run(SHELL("exit 3"), CTL_STEP), 3, "the exit code is returned");
	ok(ctl_run(SHELL("kill -9 $$"), CTL_STEP) == -1, "a child that was killed has no exit code");
	ok(prints(&child, "echo out; echo error >&2; cat", "out\nerror\n"), "both outputs are kept; input is empty");
	ok(strcmp(ctl_capture(SHELL("echo out; echo error >&2")), "out\n") == 0, "an answer has no errors in it");
	ok(ctl_capture(SHELL("echo out; exit 1")) == NULL, "a child that fails has no answer");
	is_u64(strlen(ctl_capture(SHELL("yes | head -c 3000000"))), 3000000, "more than a pipe holds is kept");
	is_u64(ctl_run_child(&child, missing), CTL_NOT_EXECUTED, "a missing program has its own code");
	ok(strstr(child.text.data, missing[0]) != NULL, "the message names the missing program");
	is_u64(ctl_run_quietly(SHELL("exec >&- 2>&-; exit 0"), CTL_STEP), 0, "a child may close its output");

	start(&child, "sleep 1000 & echo $!");
	is_u64(ctl_wait_for_child(&child), 0, "a process that keeps the output open is not waited for");
	(void) kill((pid_t) strtol(child.text.data, NULL, 10), SIGKILL);
}

static void
test_log_file(void)
{
	char		path[] = "/tmp/pgraft-spawn.XXXXXX";
	CtlChild	child = {.output = CTL_OUTPUT_LOGGED, .log_file = path};
	char	   *text;

	close(mkstemp(path));
	(void) ctl_run_child(&child, SHELL("echo one"));
	(void) ctl_run_child(&child, SHELL("echo two >&2"));
	ok(ctl_read_file(path, &text) && strcmp(text, "one\ntwo\n") == 0, "a log file is appended to");
	(void) unlink(path);
}

static void
test_ending(void)
{
	CtlChild	child = {0};

	start(&child, "echo started; exec sleep 1000");
	ok(!ctl_await_child(&child, 1) && strcmp(child.text.data, "started\n") == 0, "a running child is watched");
	ok(ctl_end_child(&child, SIGTERM) == -1 && child.has_exited, "a signal ends it");

	start(&child, "trap '' TERM; echo started; exec sleep 1000");
	ok(ctl_end_child(&child, SIGTERM) == -1 && child.has_exited, "a child that ignores the signal is killed");

	ctl_end_requested = 1;
	ok(ctl_run(SHELL("exec sleep 1000"), CTL_STEP) == -1, "no child is waited for after a request to exit");
	ctl_end_requested = 0;
}

/* All processes inherit a pipe, which ends when the last of them is gone. */
static bool
ends_with_parent(CtlLifetime lifetime, char *script)
{
	int			ends[2];
	pid_t		parent;
	char		byte;
	bool		has_ended;

	if (pipe(ends) != 0 || (parent = fork()) < 0)
		return false;
	if (parent == 0)
	{
		CtlChild	child = {.lifetime = lifetime};

		start(&child, script);
		(void) raise(SIGKILL);
	}
	close(ends[1]);
	has_ended = read(ends[0], &byte, 1) == 0;
	close(ends[0]);
	return waitpid(parent, NULL, 0) == parent && has_ended;
}

static void
test_environment(void)
{
	CtlChild	keyed = {.output = CTL_OUTPUT_KEPT};
	CtlChild	plain = {0};
	CtlChild	user = {.environment = CTL_USER_ENVIRONMENT};
	CtlChild	server = {.environment = CTL_SERVER_ENVIRONMENT};
	CtlChild	running = {0};
	char	   *conninfo;

	setenv("PGHOST", "a,b", 1);
	setenv("PGPORT", "1,2", 1);
	setenv("PGCLIENTENCODING", "LATIN1", 1);
	setenv("PGDATA", "data", 1);
	setenv("PGSSLMODE", "require", 1);
	setenv("PGPASSWORD", "mine", 1);
	ctl_set_environment_aside();
	ok(prints(&plain, SHOW_VARIABLES, "////require/mine\n"), "a child gets only credentials and TLS settings");
	ok(prints(&user, SHOW_VARIABLES, "a,b/1,2/LATIN1/data/require/mine\n"), "the user's command gets all");
	ok(prints(&server, SHOW_VARIABLES, "///data/require/mine\n"), "a server gets none of the user's choices");
	ctl_share_environment();
	ok(prints(&server, SHOW_VARIABLES, "a,b///data/require/mine\n"), "a supervised one gets what does no harm");

	ctl_pass_variable(&running, "PGPORT", "7");
	start(&running, "echo started; kill -STOP $$");
	ctl_keep_server_environment(running.pid);
	(void) ctl_end_child(&running, SIGKILL);
	ok(prints(&server, "echo $PGPORT", "7\n"), "a restarted server keeps its own variables");

	conninfo = ctl_pass_connection(&plain, "host=h password='top secret'");
	ok(strstr(conninfo, "secret") == NULL && prints(&plain, "echo $PGPASSWORD", "top secret\n"),
	   "a password is in the child's environment, and not in its arguments");
	ok(strcmp(getenv("PGPASSWORD"), "mine") == 0, "our own password stays");
	ok(ctl_option_of(conninfo, "connect_timeout") && ctl_option_of(conninfo, "keepalives_idle") &&
	   ctl_option_of(conninfo, "tcp_user_timeout"), "a child's connection has a deadline and keepalives");

	conninfo = ctl_pass_connection(&keyed, "host=h sslpassword='key secret'");
	ok(strstr(conninfo, "secret") == NULL &&
	   prints(&keyed, "grep -A1 -Fx \"[$PGSERVICE]\" $PGSERVICEFILE | tail -1", "sslpassword=key secret\n"),
	   "the passphrase of a key is in the child's service file, and not in its arguments");
}

int
main(void)
{
	pg_logging_init("test");

	/* a wait that does not end fails the test */
	alarm(120);
	test_results();
	test_log_file();
	test_ending();
	ok(ends_with_parent(CTL_DIES_WITH_US, "echo started; exec sleep 1000"), "a child dies with its parent");
	ok(ends_with_parent(CTL_TREE_DIES_WITH_US, "sleep 1000 & echo started; wait"),
	   "the descendants of a child die with the parent on request");
	test_environment();
	return tap_done();
}
