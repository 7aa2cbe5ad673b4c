/*-------------------------------------------------------------------------
 *
 * role_flags.h
 *	  What this member is not for, by its settings, and the tags that show it
 *	  (src/shared/role_settings.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_ROLE_FLAGS_H
#define PGRAFT_ROLE_FLAGS_H

#include "lib/stringinfo.h"
#include "pgraft/ha_document.h"

/* Defines the settings for role flags and sites. */
extern void pgraft_define_limit_settings(void);

/* Fills in a command with the role flags and the site from this member's settings. */
extern void pgraft_read_own_role_flags(PgraftHaRoleFlagsCommand *own);

/*
 * Returns a member's tags as a comma-separated list of "NAME" or "NAME=VALUE", or NULL if it has none.
 * The comment on the view pg_stat_pgraft_ha_members explains each tag.
 */
extern char *pgraft_member_tags(const PgraftHaDocument *document, const PgraftHaMember *member);

#endif							/* PGRAFT_ROLE_FLAGS_H */
