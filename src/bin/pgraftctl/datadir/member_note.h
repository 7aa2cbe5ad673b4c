/*-------------------------------------------------------------------------
 *
 * member_note.h
 *	  The interface of member_note.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_MEMBER_NOTE_H
#define PGRAFTCTL_DATADIR_MEMBER_NOTE_H

#include "cli/options.h"

/* What is needed to join again; login: of a superuser, a part of a connection string. */
extern bool ctl_note_member(const CtlOptions *options, const char *name, const char *login);

/* If a restored backup has another member's.  False after a message. */
extern bool ctl_regain_settings(const char *data_directory);
extern void ctl_report_no_data(const char *data_directory);

/* The command that makes its server a member again; place: of a primary, NULL = as noted. */
extern char *ctl_join_command(const char *data_directory, const char *place);

#endif							/* PGRAFTCTL_DATADIR_MEMBER_NOTE_H */
