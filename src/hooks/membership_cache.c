/*-------------------------------------------------------------------------
 *
 * membership_cache.c
 *	  Discards the role memberships that PostgreSQL has cached during a login.
 *
 * A login is authenticated before its database is known, so a membership test at that time
 * does not find pg_database_owner.  PostgreSQL caches the result for the whole session, and the
 * owner of a database then cannot create a table in its schema "public".  Two things make
 * such a test: the admission to a server without a lease (clients.c), and each "+group" rule
 * of pg_hba.conf, such as that of the members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/membership_cache.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "libpq/auth.h"
#include "utils/acl.h"
#include "utils/inval.h"
#include "utils/syscache.h"

#include "pgraft/hooks.h"

static void discard_memberships(Port *port, int status);

static ClientAuthentication_hook_type previous_authentication = NULL;

void
pgraft_ha_install_membership_cache(void)
{
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = discard_memberships;
}

/*
 * Invalidates the cache after the other hooks.  initialize_acl() registers the callback for that.
 * PostgreSQL calls it again once it knows the database.
 */
static void
discard_memberships(Port *port, int status)
{
	if (previous_authentication)
		previous_authentication(port, status);
	if (status != STATUS_OK)
		return;
	initialize_acl();
	CallSyscacheCallbacks(AUTHMEMROLEMEM, 0);
}
