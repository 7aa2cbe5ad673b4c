/*-------------------------------------------------------------------------
 *
 * virtual_ip.h
 *	  Whether a proxy's machine holds the virtual IP, and how the proxy says so.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_PROXY_VIRTUAL_IP_H
#define PGRAFTCTL_PROXY_VIRTUAL_IP_H

/* The application_name of a proxy's sessions.  That of the holder is the prefix and the virtual IP. */
#define CTL_PROXY_SESSION "pgraftctl proxy"
#define CTL_HOLDER_PREFIX CTL_PROXY_SESSION " at "

/* Sets the address to look for.  Returns false if the text is not an IP address. */
extern bool ctl_set_virtual_ip(const char *text);

/* Returns the application_name that is true now.  The same name is always the same pointer. */
extern const char *ctl_proxy_session_name(int64 now);

#endif							/* PGRAFTCTL_PROXY_VIRTUAL_IP_H */
