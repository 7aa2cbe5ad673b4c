/*-------------------------------------------------------------------------
 *
 * apply.h
 *	  The command "apply", and the steps that only it takes.  README.md has the design.
 *
 * The conventions of machine/machine.h hold here too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_APPLY_H
#define PGRAFTCTL_APPLY_H

#include "machine/machine.h"

extern const CtlCommand ctl_cmd_apply;

/* ---- tuning.c ---- */

/* Gives a machine of a new cluster the settings for its size, and reports them. */
extern bool ctl_apply_tuning(const CtlApply *apply);

/* Returns the bytes of memory that services can use, or 0 if unknown.  `root` precedes /proc and /sys. */
extern uint64 ctl_machine_memory(const char *root);

/* ---- member_service.c ---- */

/* Waits until the member works under its service, and reports both. */
extern bool ctl_verify_member(const CtlApply *apply);

/* Disables the member's services of other major versions, and removes those that do not run it. */
extern bool ctl_retire_former_units(const CtlApply *apply);

/* Reports that such a service still runs the member, or with --restart moves the member to its own. */
extern bool ctl_move_member_service(const CtlApply *apply);

/* ---- proxy_service.c ---- */

/* Sets up the proxy, restarts it on request, and waits until it is ready. */
extern bool ctl_apply_proxy(const CtlApply *apply);

/* ---- restore.c ---- */

/* Checks the source, and asks for confirmation.  If the cluster exists, it drops the options instead. */
extern bool ctl_check_restore(CtlApply *apply);

/* Fills the empty data directory from the backup. */
extern bool ctl_restore_database(const CtlApply *apply);

/* All of the following run as postgres. */

/* ---- restored_data.c ---- */

/* Writes the configuration with which the backup in that directory is recovered. */
extern bool ctl_configure_recovery(const CtlApply *apply, const char *directory);

/* Removes obsolete passwords, and disables a copy's subscriptions.  Exits if that fails. */
extern void ctl_adapt_catalogs(const CtlApply *apply, PGconn *connection);

/* Removes the old member's files and settings from the recovered backup, and moves it into place. */
extern bool ctl_install_restored_data(const CtlApply *apply, const CtlReplay *replay);

/* ---- effective_settings.c ---- */

/* Reports the settings of "apply" that something overrides on this member.  Fails if it would not archive. */
extern bool ctl_check_effective_settings(const CtlApply *apply);

/* ---- roll_call.c ---- */

/* Waits until this machine may join or create the cluster, and records which in the facts. */
extern bool ctl_call_roll(const CtlApply *apply);

/* Answers the other machines until it is terminated. */
extern bool ctl_answer_roll(const CtlApply *apply);

/* ---- member_roles.c ---- */

/* Makes postgresql.conf include this member's own settings.  Unlike most others, it runs as root. */
extern bool ctl_include_own_settings(const CtlApply *apply);

/* Gives a new member that has caught up its delay.  It runs as root, too. */
extern bool ctl_begin_delay(CtlApply *apply);

/* Returns the member's own settings that differ from its present file, without values. */
extern CtlSettings ctl_changed_own_settings(const CtlApply *apply);

/* Checks that the bundle does not move this member to another site while sites decide the votes. */
extern bool ctl_check_site(const CtlApply *apply, PGconn *primary);

/* Waits until the cluster has the standby sites of the bundle, so that this machine can join. */
extern bool ctl_await_standby_sites(const CtlApply *apply);

/* Demotes the members that the file calls learners, and promotes those that it no longer does. */
extern void ctl_apply_learners(const CtlApply *apply, PGconn *primary);

/* ---- applications.c ---- */

/* Checks that the applications fit the roles that exist.  Reports all that do not. */
extern bool ctl_check_applications(const CtlApply *apply, PGconn *primary);

/* Creates their roles and databases, and sets their passwords and privileges.  Exits if that fails. */
extern void ctl_apply_applications(const CtlApply *apply, PGconn *primary);

/* ---- refusals.c ---- */

typedef enum CtlRulesVerdict
{
	CTL_RULES_APPLY,
	CTL_RULES_WAIT,				/* it is not known whom they refuse */
	CTL_RULES_STOP				/* after an error message */
} CtlRulesVerdict;

/* Names the connected clients that new shared rules would refuse, if the user has to be asked about them. */
extern void ctl_look_for_refusals(const CtlApply *apply, PGconn *primary, const char *old, const char *rules);

/* Asks if such clients were named.  Unlike the other functions, it runs as root, which has the terminal. */
extern bool ctl_confirm_refusals(const CtlApply *apply);

/* Decides whether the new rules may take effect now.  Names the refused clients, unless that has happened. */
extern CtlRulesVerdict ctl_judge_rules(const CtlApply *apply, PGconn *primary, const char *old,
									   const char *rules);

/* ---- cluster_steps.c ---- */

/* Checks that the bundle fits the cluster, if a primary answers. */
extern bool ctl_check_cluster(const CtlApply *apply);

/* Applies what all members share: passwords, settings, rules, and the application. */
extern bool ctl_apply_cluster(const CtlApply *apply);

#endif							/* PGRAFTCTL_APPLY_H */
