/*-------------------------------------------------------------------------
 *
 * site_name.h
 *	  The name of a site: its rule, and how to find it in a member's tags.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SITE_NAME_H
#define PGRAFT_SITE_NAME_H

#include "pgraft/ha_document.h"

/* Turns an SQL expression for a member's tags into one for its site, which is null if it has none. */
#define PGRAFT_SITE_IN_TAGS(tags) "substring(" tags ", '(?:^|,)site=([^,]+)')"

/* Returns whether a text can be the name of a site.  An empty one cannot. */
static inline bool
pgraft_is_site_name(const char *text)
{
	size_t		length = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");

	return length > 0 && length < PGRAFT_HA_SITE_SIZE && text[length] == '\0';
}

#endif							/* PGRAFT_SITE_NAME_H */
