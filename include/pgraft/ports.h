/*-------------------------------------------------------------------------
 *
 * ports.h
 *	  Finds out whether a TCP port is free (src/common/ports.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PORTS_H
#define PGRAFT_PORTS_H

/* Returns 0 if a server could listen there, or else errno.  A NULL host means all addresses. */
extern int	pgraft_try_port(const char *host, int port);

#endif							/* PGRAFT_PORTS_H */
