/*-------------------------------------------------------------------------
 *
 * kv_grant_list.c
 *	  Reads the grants by prefix from this member's copy of the store.
 *
 * The grants are entries of the store.  Snapshots contain them, so their format never changes.
 * Each key begins with PGRAFT_OWN_KEYS.
 *
 *	key						value
 *	"G"						empty.  Each change of the grants puts it, so its revision is theirs.
 *	"G" length role prefix	"read" or "write".  The length of the role has one byte.
 *
 * The prefix is in UTF-8, like keys.  The role has the bytes of pg_authid, which all databases share
 * whatever their encodings are.  src/sql/kv_access.c enforces the grants.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_grant_list.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/kv_grants.h"
#include "pgraft/state_machine.h"

static void add_grant(void *arg, const PgraftKvEntry *entry);
static void forget_grants(void *arg);

uint64
pgraft_grants_revision(void)
{
	PgraftKvEntry entry;

	if (!pgraft_kv_lookup(PGRAFT_GRANTS_KEY, PGRAFT_GRANTS_KEY_BYTES, &entry))
		return 0;
	pfree(unconstify(char *, entry.key));
	pfree(unconstify(char *, entry.value));
	return entry.mod_revision;
}

uint64
pgraft_scan_grants(PgraftGrants *grants)
{
	PgraftKvRange range = {
		.prefix = PGRAFT_GRANTS_KEY, .prefix_length = PGRAFT_GRANTS_KEY_BYTES, .limit = -1, .own_keys = true
	};
	PgraftKvReader reader = {
		.want_values = true, .entry = add_grant, .restart = forget_grants, .arg = grants
	};

	forget_grants(grants);
	(void) pgraft_kv_scan(&range, &reader);
	return reader.applied_index;
}

static void
add_grant(void *arg, const PgraftKvEntry *entry)
{
	PgraftGrants *grants = arg;
	uint32		role_length = (unsigned char) entry->key[PGRAFT_GRANTS_KEY_BYTES];
	uint32		before_prefix = PGRAFT_GRANTS_KEY_BYTES + 1 + role_length;
	PgraftGrant *grant;

	if (entry->key_length == PGRAFT_GRANTS_KEY_BYTES)
		grants->revision = entry->mod_revision;
	if (entry->key_length < before_prefix)
		return;
	grant = palloc(sizeof(PgraftGrant));
	grant->key = pstrdup(entry->key);
	grant->role = pnstrdup(entry->key + PGRAFT_GRANTS_KEY_BYTES + 1, role_length);
	grant->prefix = pgraft_text(grant->key + before_prefix, entry->key_length - before_prefix);
	grant->writes = strcmp(entry->value, "write") == 0;
	grants->list = lappend(grants->list, grant);
}

static void
forget_grants(void *arg)
{
	memset(arg, 0, sizeof(PgraftGrants));
}
