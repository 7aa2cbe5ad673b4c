/*-------------------------------------------------------------------------
 *
 * client_sockets.h
 *	  Lets the consensus worker close the connections of sessions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/client_sockets.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CLIENT_SOCKETS_H
#define PGRAFT_CLIENT_SOCKETS_H

/* Finds out how a session's socket can be closed here, and installs the hook that publishes it. */
extern void pgraft_ha_install_client_sockets(void);

extern Size pgraft_ha_client_sockets_size(void);
extern void pgraft_ha_create_client_sockets(void);

/* Shuts down the socket of the session with this entry (processes.h), if it has a client.  Never waits. */
extern void pgraft_ha_close_client_socket(int number, int pid);

#endif							/* PGRAFT_CLIENT_SOCKETS_H */
