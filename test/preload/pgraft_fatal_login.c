/*-------------------------------------------------------------------------
 *
 * pgraft_fatal_login.c
 *	  Stops a server at its first login, for tests of a server that dies after its start.
 *
 * Loaded with session_preload_libraries.  The session waits for its own end, so the login never
 * succeeds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <signal.h>
#include <unistd.h>

static void stop_server(void) __attribute__((constructor));

static void
stop_server(void)
{
	(void) kill(getppid(), SIGQUIT);
	for (;;)
		pause();
}
