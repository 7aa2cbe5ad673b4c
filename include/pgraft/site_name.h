/*-------------------------------------------------------------------------
 *
 * site_name.h
 *	  The rule for the name of a site, which the server and pgraftctl share.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SITE_NAME_H
#define PGRAFT_SITE_NAME_H

#include "pgraft/ha_document.h"

/* Returns whether a text can be the name of a site.  An empty one cannot. */
static inline bool
pgraft_is_site_name(const char *text)
{
	size_t		length = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");

	return length > 0 && length < PGRAFT_HA_SITE_SIZE && text[length] == '\0';
}

#endif							/* PGRAFT_SITE_NAME_H */
