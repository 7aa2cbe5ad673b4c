/*-------------------------------------------------------------------------
 *
 * pitr.h
 *	  The interface of pitr.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_PITR_H
#define PGRAFTCTL_OPERATIONS_PITR_H

/* Whether that timeline began where an administrator wanted recovery to end. */
extern bool ctl_was_restored(const char *data_directory, uint32 timeline);
extern void ctl_report_restored(const char *data_directory);
extern bool ctl_wish_restored(const char *data_directory, bool always, uint32 timeline);

/* Returns the recovery target as a line of postgresql.conf, or NULL if there is none. */
extern char *ctl_read_target(const char *data_directory);

/* Comments out the recovery target after its recovery has ended, so that later backups lack it. */
extern void ctl_forget_target(const char *data_directory);

/* Lets the restored primary's role log in again.  Returns false if that must be retried. */
extern bool ctl_renew_login(const char *data_directory);
extern void ctl_look_for_restore(const char *data_directory);

#endif							/* PGRAFTCTL_OPERATIONS_PITR_H */
