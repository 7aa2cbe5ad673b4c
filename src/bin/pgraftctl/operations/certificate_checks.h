/*-------------------------------------------------------------------------
 *
 * certificate_checks.h
 *	  The interface of certificate_checks.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_CERTIFICATE_CHECKS_H
#define PGRAFTCTL_OPERATIONS_CERTIFICATE_CHECKS_H

#include "cli/options.h"

struct PgraftNetOptions;
extern bool ctl_check_certificates(const CtlOptions *options, const char *name,
								   struct PgraftNetOptions *wanted);
extern bool ctl_check_trust(const CtlOptions *options, const char *name, PGconn *connection);

/* Whether the primary's PostgreSQL uses other files than those of the member. */
typedef struct CtlPrimaryTls
{
	bool		has_own_certificate;
	bool		has_own_authority;
} CtlPrimaryTls;

/*
 * Asks the primary how the members verify it, and puts that into the options.  Returns false after an
 * error message if a server that is new to the cluster has a certificate which they would refuse.
 */
extern bool ctl_check_server_certificate(CtlOptions *options, PGconn *connection, bool is_new,
										 CtlPrimaryTls *primary);

/* Says which certificate a new member shows, and warns if the primary's clients may not be able to use it. */
extern void ctl_report_server_tls(const CtlOptions *options, const CtlPrimaryTls *primary);

#endif							/* PGRAFTCTL_OPERATIONS_CERTIFICATE_CHECKS_H */
