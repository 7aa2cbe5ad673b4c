/*-------------------------------------------------------------------------
 *
 * server_tls.h
 *	  The interface of server_tls.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_SERVER_TLS_H
#define PGRAFTCTL_DATADIR_SERVER_TLS_H

#include "cli/options.h"

/* The TLS files of a server's own that stay in use when it becomes a member. */
typedef struct CtlServerTls
{
	char	   *certificate;	/* NULL = the server shows the member's */
	char	   *authority;		/* verifies clients; NULL = none of its own */
	bool		is_trusted;		/* the members' CA file verifies the
								 * certificate */
} CtlServerTls;

/*
 * Reads the configuration files, and returns what the server keeps.  `overrides` has entries that
 * count more than the files.  With is_own = false, the pgraft.conf there is another member's.
 */
extern CtlServerTls ctl_find_server_tls(const CtlOptions *options, bool is_own, const char *overrides);

/* Returns whether a cluster that begins with this server needs channel binding to identify its primary. */
extern bool ctl_needs_binding(const CtlOptions *options, const CtlServerTls *tls);

/* Returns whether a member's primary_conninfo identifies the primary by channel binding.  It may be NULL. */
extern bool ctl_binds_channel(const char *conninfo);

/* Returns the lines of pgraft.conf for --certificates. */
extern char *ctl_certificate_settings(const CtlOptions *options, const char *name, const CtlServerTls *tls);

#endif							/* PGRAFTCTL_DATADIR_SERVER_TLS_H */
