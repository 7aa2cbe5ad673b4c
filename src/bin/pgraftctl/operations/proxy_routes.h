/*-------------------------------------------------------------------------
 *
 * proxy_routes.h
 *	  Leads the ports of a proxy to the members that serve them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_PROXY_ROUTES_H
#define PGRAFTCTL_OPERATIONS_PROXY_ROUTES_H

#include "conf/proxy_text.h"

/* Acts on what the members have said.  Returns the milliseconds after which it wants to look again. */
extern int	ctl_steer(const CtlProxy *proxy);

/* The programs have forgotten their commands, so the next ctl_steer() repeats all. */
extern void ctl_forget_routes(void);

#endif							/* PGRAFTCTL_OPERATIONS_PROXY_ROUTES_H */
