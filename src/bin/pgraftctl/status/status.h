/*-------------------------------------------------------------------------
 *
 * status.h
 *	  The commands that show the state of a cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_STATUS_H
#define PGRAFTCTL_STATUS_H

#include "cli/command.h"
#include "cli/options.h"

extern const CtlCommand ctl_cmd_status;
extern const CtlCommand ctl_cmd_list;
extern const CtlCommand ctl_cmd_topology;
extern const CtlCommand ctl_cmd_members;
extern const CtlCommand ctl_cmd_settings;
extern const CtlCommand ctl_cmd_log;
extern const CtlCommand ctl_cmd_history;

/* The queries that "pgraftctl report" runs, too. */
extern const char *const ctl_ha_members_query;
extern const char *const ctl_consensus_members_query;
extern const char *const ctl_causes_query;
extern const char *const ctl_settings_query;

#endif							/* PGRAFTCTL_STATUS_H */
