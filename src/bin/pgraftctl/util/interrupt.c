/*-------------------------------------------------------------------------
 *
 * interrupt.c
 *	  Defers Ctrl-C during steps that a repeated command could not complete.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/interrupt.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

static void note_interrupt(int signal_number);

static bool is_deferring = false;
static volatile sig_atomic_t was_interrupted = 0;

void
ctl_defer_interrupt(void)
{
	struct sigaction action = {.sa_handler = note_interrupt, .sa_flags = SA_RESETHAND | SA_RESTART};
	struct sigaction before;

	if (!was_interrupted && sigaction(SIGINT, NULL, &before) == 0 && before.sa_handler == SIG_DFL)
		is_deferring = sigaction(SIGINT, &action, NULL) == 0;
}

void
ctl_allow_interrupt(void)
{
	if (!is_deferring)
		return;
	is_deferring = false;
	fflush(stdout);
	(void) signal(SIGINT, SIG_DFL);
	if (was_interrupted)
		(void) raise(SIGINT);
}

static void
note_interrupt(int signal_number)
{
	static const char message[] = "Completing the change first.  Press Ctrl-C again to stop at once.\n";
	int			saved_errno = errno;
	ssize_t		written = write(STDERR_FILENO, message, sizeof(message) - 1);

	(void) written;
	(void) signal_number;
	was_interrupted = 1;
	errno = saved_errno;
}
