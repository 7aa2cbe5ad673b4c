/*-------------------------------------------------------------------------
 *
 * plain_server.h
 *	  The interface of plain_server.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_PLAIN_SERVER_H
#define PGRAFTCTL_OPERATIONS_PLAIN_SERVER_H

#include "datadir/adopt_record.h"

/* Whether the server has been started as a member since its files were changed. */
extern bool ctl_was_member(const char *data_directory);

/*
 * Of a server that is stopped if it was a member.  Can be repeated after an interruption.
 * follows: it stays a standby, to be promoted.  False after a message.
 */
extern bool ctl_make_plain(const char *data_directory, const CtlRecord *record, bool follows);

#endif							/* PGRAFTCTL_OPERATIONS_PLAIN_SERVER_H */
