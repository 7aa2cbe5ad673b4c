/*-------------------------------------------------------------------------
 *
 * control.h
 *	  The commands that change the primary, or restart or re-clone a member from any machine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONTROL_H
#define PGRAFTCTL_CONTROL_H

#include "cli/command.h"
#include "cli/options.h"
#include "cluster/cluster.h"

extern const CtlCommand ctl_cmd_switchover;
extern const CtlCommand ctl_cmd_failover;
extern const CtlCommand ctl_cmd_promote;
extern const CtlCommand ctl_cmd_demote;
extern const CtlCommand ctl_cmd_pause;
extern const CtlCommand ctl_cmd_resume;
extern const CtlCommand ctl_cmd_commit_alone;
extern const CtlCommand ctl_cmd_restart;
extern const CtlCommand ctl_cmd_reinit;
extern const CtlCommand ctl_cmd_maintenance;

/* An SQL expression for numbers in pgraft.member_state.  It is null without any. */
#define CTL_STATE_NUMBERS(name) \
	"pg_catalog.substring(pg_catalog.current_setting('pgraft.member_state'), ' " name "=([0-9,]+)')"

/* An SQL expression for the first of these tags that keeps a member from becoming the primary; or null. */
#define CTL_BARRING_TAG(tags) "substring(" tags ", '(?:^|,)(maintenance|delayed|old_version|nofailover)(?:$|,)')"

/* An SQL expression for why the standby h, a row of pg_stat_pgraft_ha_members, cannot take over; or null. */
#define CTL_WHY_NO_SUCCESSOR \
	"coalesce('has the tag ' || " CTL_BARRING_TAG("h.tags") "," \
	" CASE WHEN h.state IN ('unreachable', 'unknown', 'rewind', 'reclone') THEN 'is in the state ' || h.state END)"

/* ---- switchover.c ---- */

/*
 * Switches over to the member with this number, or with NULL to the best one.  Exits if that fails.  With
 * is_step, the command continues afterwards, so the output does not say "Done".
 */
extern void ctl_switch_over(PGconn *connection, const CtlOptions *options, const char *target, bool is_step);

/* ---- sites.c ---- */

/*
 * Returns the number of the best member of the site for a switchover, or the primary's if it is there.
 * Exits if there is none.
 */
extern char *ctl_find_site_candidate(PGconn *connection, const char *site);

/*
 * Returns whether the member, a number or a name, is at another site than the primary.  If so, warns if that
 * site could not work on its own, or not after the loss of a member.
 */
extern bool ctl_warn_of_site(PGconn *connection, const char *member);

/*
 * Waits until the primary with this number does not depend on standby sites any more, and exits if that takes
 * too long.  Without standby sites, only warns of the votes that stay behind.
 */
extern void ctl_await_votes(CtlAnyMember *any, const char *primary);

/* ---- local_task.c ---- */

/*
 * Waits while the server of -D has the task of an earlier call of this command, which then reports that
 * task's result.  Exits at the timeout.  `kind` is the command's kind of task.
 */
extern void ctl_await_local_task(int kind, const CtlOptions *options);

/* Waits until the server that such a task has just started knows its cluster. */
extern void ctl_await_local_member(const CtlOptions *options);

/* Returns the id of the task that the two functions above have waited for on this member, or NULL. */
extern char *ctl_awaited_task(const char *id);

/* ---- restart.c ---- */

/* Begins or ends the maintenance of a standby, and waits until the cluster knows.  Exits if that fails. */
extern void ctl_set_maintenance(PGconn *connection, const CtlOptions *options, const char *id, bool begins);

/* Restarts all members in turn, or only those with a pending restart.  Exits if one does not come back. */
extern void ctl_restart_all(const CtlOptions *options, bool only_pending);

#endif							/* PGRAFTCTL_CONTROL_H */
