/*-------------------------------------------------------------------------
 *
 * passfile.h
 *	  The text of libpq's password files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONF_PASSFILE_H
#define PGRAFTCTL_CONF_PASSFILE_H

/* Returns a line with its line break that fits each server and database. */
extern char *ctl_passfile_line(const char *user, const char *password);

#endif							/* PGRAFTCTL_CONF_PASSFILE_H */
