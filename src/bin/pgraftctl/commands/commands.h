/*-------------------------------------------------------------------------
 *
 * commands.h
 *	  The commands of pgraftctl.  Each is declared in the file of its name, and listed in
 *	  main.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_COMMANDS_COMMANDS_H
#define PGRAFTCTL_COMMANDS_COMMANDS_H

#include "cli/options.h"

extern const CtlCommand ctl_cmd_accept;
extern const CtlCommand ctl_cmd_add;
extern const CtlCommand ctl_cmd_adopt;
extern const CtlCommand ctl_cmd_archive;
extern const CtlCommand ctl_cmd_check;
extern const CtlCommand ctl_cmd_config;
extern const CtlCommand ctl_cmd_failover;
extern const CtlCommand ctl_cmd_hba;
extern const CtlCommand ctl_cmd_history;
extern const CtlCommand ctl_cmd_init;
extern const CtlCommand ctl_cmd_join;
extern const CtlCommand ctl_cmd_kv;
extern const CtlCommand ctl_cmd_leave;
extern const CtlCommand ctl_cmd_list;
extern const CtlCommand ctl_cmd_lock;
extern const CtlCommand ctl_cmd_log;
extern const CtlCommand ctl_cmd_maintenance;
extern const CtlCommand ctl_cmd_members;
extern const CtlCommand ctl_cmd_pause;
extern const CtlCommand ctl_cmd_perform;
extern const CtlCommand ctl_cmd_proxy;
extern const CtlCommand ctl_cmd_recover;
extern const CtlCommand ctl_cmd_reinit;
extern const CtlCommand ctl_cmd_rejoin;
extern const CtlCommand ctl_cmd_remove;
extern const CtlCommand ctl_cmd_restart;
extern const CtlCommand ctl_cmd_restore;
extern const CtlCommand ctl_cmd_resume;
extern const CtlCommand ctl_cmd_run;
extern const CtlCommand ctl_cmd_settings;
extern const CtlCommand ctl_cmd_start;
extern const CtlCommand ctl_cmd_status;
extern const CtlCommand ctl_cmd_stop;
extern const CtlCommand ctl_cmd_switchover;
extern const CtlCommand ctl_cmd_tls;
extern const CtlCommand ctl_cmd_topology;
extern const CtlCommand ctl_cmd_upgrade;

#endif							/* PGRAFTCTL_COMMANDS_COMMANDS_H */
