/*-------------------------------------------------------------------------
 *
 * plain_messages.h
 *	  Declares that the log messages of a source file cannot contain a secret.
 *
 * A file that includes this header gives its messages a domain by which src/shared/recent_messages.c knows
 * them, and "pgraftctl report" shows their arguments and details.  These may be pgraft's own words, paths,
 * addresses, and the names of clusters, members, roles and slots.  A file must not include it if one of its
 * messages quotes a caught error, libpq, another program, a configuration line or a client's text.
 *
 * No header may include this one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PLAIN_MESSAGES_H
#define PGRAFT_PLAIN_MESSAGES_H

#include "pgraft/messages.h"

#undef TEXTDOMAIN
#define TEXTDOMAIN PGRAFT_PLAIN_DOMAIN

#endif							/* PGRAFT_PLAIN_MESSAGES_H */
