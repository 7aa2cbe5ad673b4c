/*-------------------------------------------------------------------------
 *
 * proxy.h
 *	  pgraftctl proxy: one address for applications.  README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_PROXY_PROXY_H
#define PGRAFTCTL_PROXY_PROXY_H

#include "cli/options.h"

extern const CtlCommand ctl_cmd_proxy;

#define CTL_MAX_POOL_SIZE 4000

typedef enum CtlPort
{
	CTL_WRITE_PORT = 0,
	CTL_READ_PORT,
	CTL_SESSION_PORT,			/* to the primary, in session mode */
	CTL_TRANSACTION_PORT,		/* to the primary, in transaction mode */
	CTL_N_PORTS
} CtlPort;

typedef struct CtlProxy
{
	/* From the options.  No text may have a control character. */
	const char *name;
	const char *tls_name;		/* of its certificate, which proxies can share */
	const char *directory;		/* of the files */
	const char *listen;			/* addresses, with commas */
	int			ports[CTL_N_PORTS]; /* 0 = there is none */
	int			http_port;		/* 0 = there is none */
	int			haproxy_port;	/* the first of two; 0 without --print */
	const char *pool_mode;		/* NULL = not given, so session mode */
	int			pool_size;		/* 0 = the default of each port's mode */
	int			wait_seconds;
	int			max_lag_mb;
	const char *site;			/* whose servers readers prefer; NULL = none */
	bool		logs_logins;
	CtlList		settings;		/* more lines for PgBouncer, as "name=value" */

	/* Derived from them. */
	const char *user;			/* the proxy's own role */
	const char *password;
	const char *ca_file;		/* the CA that verifies servers; NULL = none */
	const char *sslmode;		/* towards servers */
	const char *certificate;	/* shown to clients, needs a CA; NULL = no TLS */
	const char *key;
	int			version;		/* of PgBouncer: 118 is 1.18; 0 = unknown */
	int			patch_level;	/* the third part of that version */
} CtlProxy;

/* Adds "name=value" to the settings of PgBouncer.  Returns false after an error message. */
extern bool ctl_add_pgbouncer_setting(CtlProxy *proxy, const char *setting);

/* Both complete the proxy from the options, and return the exit code.  The first runs until a signal. */
extern int	ctl_run_proxy(const CtlOptions *options, CtlProxy *proxy);
extern int	ctl_print_proxy(const CtlOptions *options, CtlProxy *proxy);

#endif							/* PGRAFTCTL_PROXY_PROXY_H */
