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

#endif							/* PGRAFTCTL_STATUS_H */
