/*-------------------------------------------------------------------------
 *
 * admin.h
 *	  The interface of admin.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_COMMANDS_ADMIN_H
#define PGRAFTCTL_COMMANDS_ADMIN_H

/* With the role that join made for it; exit code. */
extern int	ctl_remove_member(PGconn *connection, const char *id, const char *done);

/* The statement is one that drops it. */
extern void ctl_drop_role(PGconn *connection, const char *drop);

/* A command that prints the rows of one query; table: another one for people, or NULL. */
extern int	ctl_show(int argc, char **argv, const char *sql, const char *table);

#endif							/* PGRAFTCTL_COMMANDS_ADMIN_H */
