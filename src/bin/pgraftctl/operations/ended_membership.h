/*-------------------------------------------------------------------------
 *
 * ended_membership.h
 *	  The interface of ended_membership.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_ENDED_MEMBERSHIP_H
#define PGRAFTCTL_OPERATIONS_ENDED_MEMBERSHIP_H

#include "cluster/primary.h"

/* Whether the cluster of that primary counts this server; a message when it does not. */
extern bool ctl_check_counted(const char *data_directory, const CtlSource *source);
extern void ctl_report_removed(const char *data_directory);
extern void ctl_report_lost_login(const char *data_directory);
extern void ctl_report_rival(const char *data_directory, const char *place);

#endif							/* PGRAFTCTL_OPERATIONS_ENDED_MEMBERSHIP_H */
