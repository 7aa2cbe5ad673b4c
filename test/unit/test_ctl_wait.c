/*-------------------------------------------------------------------------
 *
 * test_ctl_wait.c
 *	  pgraftctl's polling loops: their deadline, signals and messages.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_wait.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "tap.h"

#define HOUR_MS CTL_SECONDS(3600)

/* Lets time pass for one wait. */
static void
age(CtlWait *wait, int64 ms)
{
	wait->began -= ms;
	wait->renewed -= ms;
	wait->next_report -= ms;
}

/* Returns what one round prints. */
static const char *
printed_by_round(CtlWait *wait)
{
	static char text[256];
	FILE	   *file = tmpfile();
	int			saved = dup(STDERR_FILENO);

	if (file == NULL || saved < 0 || dup2(fileno(file), STDERR_FILENO) < 0)
		pg_fatal("could not redirect stderr: %m");
	(void) ctl_keep_waiting(wait);
	(void) dup2(saved, STDERR_FILENO);
	close(saved);
	rewind(file);
	text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
	fclose(file);
	return text;
}

static void
test_deadline(void)
{
	CtlWait		wait = ctl_begin_wait(NULL, HOUR_MS, 0);

	ok(ctl_keep_waiting(&wait), "a wait continues before its limit");
	age(&wait, HOUR_MS);
	ok(!ctl_keep_waiting(&wait) && ctl_wait_left_ms(&wait) == 0, "a wait ends at its limit");
	ctl_renew_wait(&wait);
	ok(ctl_keep_waiting(&wait) && ctl_waited_ms(&wait) >= HOUR_MS, "progress restarts only the limit");

	wait = ctl_begin_wait(NULL, 10, HOUR_MS);
	(void) ctl_keep_waiting(&wait);
	ok(ctl_wait_is_over(&wait), "a round does not sleep past the limit");
}

static void
test_signals(void)
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, 0);

	ctl_end_on_signals();
	raise(SIGINT);
	ok(!ctl_keep_waiting(&wait), "SIGINT ends a wait that has no limit");
	wait.ignores_signals = true;
	ok(ctl_keep_waiting(&wait), "SIGINT does not end a wait that must finish");
	ctl_end_requested = 0;
}

static void
test_messages(void)
{
	CtlWait		wait = ctl_begin_wait("a primary", 2 * HOUR_MS, 0);
	const char *text;

	wait.reason = "No member answers.";
	age(&wait, HOUR_MS);
	text = printed_by_round(&wait);
	ok(strstr(text, "waiting for a primary: ") != NULL && strstr(text, " of at most 7200 s") != NULL &&
	   strstr(text, wait.reason) != NULL, "a long wait prints its subject, its limit and its reason");
	age(&wait, CTL_SECONDS(60));
	ok(printed_by_round(&wait)[0] == '\0', "a wait of an hour does not print every minute");
	ctl_renew_wait(&wait);
	age(&wait, HOUR_MS);
	ok(strstr(printed_by_round(&wait), " s so far") != NULL, "a wait with progress prints no limit");
}

int
main(void)
{
	pg_logging_init("test");

	/* a wait that does not end fails the test */
	alarm(120);
	test_deadline();
	test_signals();
	test_messages();
	return tap_done();
}
