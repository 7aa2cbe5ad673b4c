/*-------------------------------------------------------------------------
 *
 * client_variables.c
 *	  Keeps the PG* variables of the shell that started the server away from pgraft's connections.
 *
 * The postmaster keeps them, so that archive_command and other programs still see them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/client_variables.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/client_variables.h"

void
pgraft_forget_client_variables(void)
{
	static const char *const names[] = {PGRAFT_CLIENT_VARIABLES, "PGTZ"};
	size_t		i;

	for (i = 0; i < lengthof(names); i++)
		(void) unsetenv(names[i]);
}
