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

extern void pgraft_define_limit_settings(void);

/* What this member's settings say. */
extern void pgraft_read_own_role_flags(PgraftHaRoleFlagsCommand *own);

/*
 * The tags of a member, "NAME" or "NAME=VALUE", with commas between them: nofailover,
 * noloadbalance and nosync as with Patroni, delayed, maintenance, site.  Returns NULL for a
 * member without any.
 */
extern char *pgraft_member_tags(const PgraftHaDocument *document, const PgraftHaMember *member);

#endif							/* PGRAFT_ROLE_FLAGS_H */
