/*-------------------------------------------------------------------------
 *
 * proxy.h
 *	  pgraftctl proxy: one address for applications.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_PROXY_H
#define PGRAFTCTL_OPERATIONS_PROXY_H

#include "cli/options.h"
#include "conf/proxy_text.h"

/* Both complete the proxy from the options, and return the exit code.  The first runs until a signal. */
extern int	ctl_run_proxy(const CtlOptions *options, CtlProxy *proxy);
extern int	ctl_print_proxy(const CtlOptions *options, CtlProxy *proxy);

#endif							/* PGRAFTCTL_OPERATIONS_PROXY_H */
