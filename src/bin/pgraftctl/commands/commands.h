/*-------------------------------------------------------------------------
 *
 * commands.h
 *	  The commands of pgraftctl.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_COMMANDS_COMMANDS_H
#define PGRAFTCTL_COMMANDS_COMMANDS_H

extern void ctl_try_help(const char *command);

/* Usage and description of a command. */
extern void ctl_describe(const char *command);
extern int	cmd_init(int argc, char **argv);
extern int	cmd_adopt(int argc, char **argv);
extern int	cmd_leave(int argc, char **argv);
extern int	cmd_join(int argc, char **argv);
extern int	cmd_tls(int argc, char **argv);
extern int	cmd_status(int argc, char **argv);
extern int	cmd_list(int argc, char **argv);
extern int	cmd_topology(int argc, char **argv);
extern int	cmd_members(int argc, char **argv);
extern int	cmd_history(int argc, char **argv);
extern int	cmd_settings(int argc, char **argv);
extern int	cmd_config(int argc, char **argv);
extern int	cmd_config_show(int argc, char **argv);
extern int	cmd_config_set(int argc, char **argv);
extern int	cmd_config_edit(int argc, char **argv);
extern int	cmd_check(int argc, char **argv);
extern int	cmd_add(int argc, char **argv);
extern int	cmd_remove(int argc, char **argv);
extern int	cmd_switchover(int argc, char **argv);
extern int	cmd_failover(int argc, char **argv);
extern int	cmd_restart(int argc, char **argv);
extern int	cmd_reinit(int argc, char **argv);
extern int	cmd_maintenance(int argc, char **argv);
extern int	cmd_perform(int argc, char **argv);
extern int	cmd_pause(int argc, char **argv);
extern int	cmd_resume(int argc, char **argv);
extern int	cmd_kv(int argc, char **argv);
extern int	cmd_kv_get(int argc, char **argv);
extern int	cmd_kv_put(int argc, char **argv);
extern int	cmd_kv_del(int argc, char **argv);
extern int	cmd_kv_ls(int argc, char **argv);
extern int	cmd_kv_dump(int argc, char **argv);
extern int	cmd_kv_restore(int argc, char **argv);
extern int	cmd_log(int argc, char **argv);
extern int	cmd_rejoin(int argc, char **argv);
extern int	cmd_run(int argc, char **argv);
extern int	cmd_accept(int argc, char **argv);
extern int	cmd_recover(int argc, char **argv);
extern int	cmd_restore(int argc, char **argv);
extern int	cmd_upgrade(int argc, char **argv);

#endif							/* PGRAFTCTL_COMMANDS_COMMANDS_H */
