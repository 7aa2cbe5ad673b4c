/*-------------------------------------------------------------------------
 *
 * environment.h
 *	  Keeps the user's PG* variables away from all but the first connection.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_ENVIRONMENT_H
#define PGRAFTCTL_UTIL_ENVIRONMENT_H

/* Which of the variables that were set aside a child gets. */
typedef enum CtlEnvironment
{
	CTL_PLAIN_ENVIRONMENT = 0,	/* none, and no PGDATA */
	CTL_USER_ENVIRONMENT,		/* all: the user has written the command */
	CTL_ORIGINAL_ENVIRONMENT,	/* exactly what pgraftctl was started with */
	CTL_SERVER_ENVIRONMENT		/* none, unless they are the server's own */
} CtlEnvironment;

/* Removes the variables from the environment and remembers them.  main() calls this first. */
extern void ctl_set_environment_aside(void);

/* Returns a variable that was set aside.  Returns NULL if it was not set or empty. */
extern const char *ctl_user_variable(const char *name);

/* Gives servers that are started from now on the variables of this running one. */
extern void ctl_keep_server_environment(pid_t postmaster);

/* Returns the PGDATA of that server, or NULL. */
extern const char *ctl_server_pgdata(void);

/* Gives servers the user's variables: a supervisor's environment is meant for its server. */
extern void ctl_share_environment(void);

/* Sets the variables again, just before another program is executed. */
extern void ctl_restore_environment(CtlEnvironment environment);

/*
 * Returns true if initdb would choose SQL_ASCII for this locale, or without one for ours, as in a service
 * without LANG.  Such a database accepts any bytes as text, and nobody can convert it later.
 */
extern bool ctl_implies_sql_ascii(const char *locale);

#endif							/* PGRAFTCTL_UTIL_ENVIRONMENT_H */
