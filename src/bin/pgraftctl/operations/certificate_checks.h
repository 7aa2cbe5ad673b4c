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

#endif							/* PGRAFTCTL_OPERATIONS_CERTIFICATE_CHECKS_H */
