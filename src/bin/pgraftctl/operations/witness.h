/*-------------------------------------------------------------------------
 *
 * witness.h
 *	  The interface of witness.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_WITNESS_H
#define PGRAFTCTL_OPERATIONS_WITNESS_H

#include "cli/options.h"
#include "datadir/identity.h"

/* As its server has noted.  The second function reports it as an error. */
extern bool ctl_is_witness(const char *data_directory);
extern bool ctl_refuse_witness(const char *data_directory);
extern bool ctl_joins_as_witness(const CtlOptions *options);

/* Each of these returns false after a message. */
extern bool ctl_settle_role(CtlOptions *options, PGconn *primary, const CtlPast *past);
extern bool ctl_make_witness(const char *data_directory, const char *consensus_directory, PGconn *primary);
extern bool ctl_prepare_witness(const char *postgres, const char *data_directory);
extern bool ctl_wait_until_witness(const CtlOptions *options, PGconn *primary);

#endif							/* PGRAFTCTL_OPERATIONS_WITNESS_H */
