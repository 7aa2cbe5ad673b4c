/*-------------------------------------------------------------------------
 *
 * member_verifiers.c
 *	  Keeps the verifiers of the members' passwords in the store, where no restore rolls them back.
 *
 * A restore to an earlier time takes the members' roles back, but not their password files.  So each new
 * password of such a role is recorded, under a key that no client can name.  pgraftctl reads the records by a
 * setting, because the restored data may have the SQL objects of an older release.
 *
 * A change can miss its record, for example under an older release.  So a record also lists the verifiers
 * that it has replaced, and takes the place of no other.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/member_verifiers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "commands/user.h"
#include "miscadmin.h"
#include "parser/scansup.h"
#include "port/pg_crc32c.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/json.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "pgraft/ha.h"
#include "pgraft/shmem.h"

#include "kv_support.h"

/*
 * The name of the role follows.  The value is the verifier, and the fingerprint of each earlier one.
 * Snapshots contain these keys, so their format never changes.
 */
#define VERIFIERS PGRAFT_OWN_KEYS "V"

typedef struct Change
{
	const char *role;
	const char *old_verifier;	/* or NULL */
} Change;

static void note_password(const char *role, const char *password, PasswordType type, Datum valid_until,
						  bool is_unlimited);
static void at_transaction_end(XactEvent event, void *arg);
static void record_verifier(const char *role, const char *old_verifier);
static const char *fingerprint(const char *verifier);
static char *read_verifier(const char *role);
static const char *recorded_verifier(const char *role);
static const char *show_verifiers(void);

static check_password_hook_type previous_check = NULL;
static List *changed_roles = NIL;	/* Change, in this transaction */
static char *unused_setting = NULL;

void
pgraft_define_member_verifiers(void)
{
	DefineCustomStringVariable("pgraft.member_verifiers",
							   "Shows a superuser the verifiers of the passwords that the members were given last.",
							   NULL,
							   &unused_setting,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_verifiers);
	previous_check = check_password_hook;
	check_password_hook = note_password;
	RegisterXactCallback(at_transaction_end, NULL);
}

/* Remembers a role that may be a member's.  A new member gets its role before it is added. */
static void
note_password(const char *role, const char *password, PasswordType type, Datum valid_until,
			  bool is_unlimited)
{
	MemoryContext context;
	Change	   *change;

	if (previous_check != NULL)
		previous_check(role, password, type, valid_until, is_unlimited);
	if (pgraft_ha_shared == NULL ||
		strncmp(role, PGRAFT_HA_LOGIN_PREFIX, strlen(PGRAFT_HA_LOGIN_PREFIX)) != 0)
		return;
	context = MemoryContextSwitchTo(TopTransactionContext);
	change = palloc(sizeof(Change));
	*change = (Change) {pstrdup(role), read_verifier(role)};
	changed_roles = lappend(changed_roles, change);
	MemoryContextSwitchTo(context);
}

static void
at_transaction_end(XactEvent event, void *arg)
{
	List	   *roles = changed_roles;
	ListCell   *cell;

	(void) arg;
	changed_roles = NIL;
	if (roles == NIL || event != XACT_EVENT_PRE_COMMIT)
		return;
	CommandCounterIncrement();
	foreach(cell, roles)
	{
		const Change *change = lfirst(cell);

		record_verifier(change->role, change->old_verifier);
	}
}

/* Records a role's verifier.  A store that is full or has no leader must not keep a member from its login. */
static void
record_verifier(const char *role, const char *old_verifier)
{
	MemoryContext context = CurrentMemoryContext;
	const char *key = psprintf(VERIFIERS "%s", role);
	const char *verifier = read_verifier(role);
	const char *recorded;
	const char *value;
	size_t		length;
	PgraftItem	item = {.flags = PGRAFT_ITEM_PUT, .key = pgraft_text(key, strlen(key))};
	PgraftStoreCommand change = {.kind = PGRAFT_STORE_WRITE, .n_items = 1, .items = &item};
	PgraftStatus status;
	uint64		revision;
	uint32		holdoff = InterruptHoldoffCount;

	pgraft_read_status(&status);
	if (verifier == NULL || !status.store_loaded)
		return;
	recorded = recorded_verifier(role);
	length = strcspn(recorded, " ");
	if (strcmp(verifier, pnstrdup(recorded, length)) == 0)
		return;
	value = psprintf("%s%s%s", verifier, fingerprint(old_verifier), recorded + length);
	if (length > 0 && strstr(value, fingerprint(pnstrdup(recorded, length))) == NULL)
		value = psprintf("%s%s", value, fingerprint(pnstrdup(recorded, length)));
	item.value = pgraft_text(value, strlen(value));
	PG_TRY();
	{
		(void) pgraft_change_store(&change, &revision);
	}
	PG_CATCH();
	{
		ErrorData  *error;

		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		if (error->sqlerrcode == ERRCODE_QUERY_CANCELED)
			PG_RE_THROW();
		FlushErrorState();
		InterruptHoldoffCount = holdoff;
		ereport(WARNING,
				(errmsg("could not record the password of role \"%s\" in the cluster: %s", role, error->message),
				 errdetail("After a restore to a point in time, that member may need a new password.")));
	}
	PG_END_TRY();
}

/* Returns a space and the checksum of a verifier, or "" for NULL. */
static const char *
fingerprint(const char *verifier)
{
	pg_crc32c	checksum;

	if (verifier == NULL)
		return "";
	INIT_CRC32C(checksum);
	COMP_CRC32C(checksum, verifier, strlen(verifier));
	return psprintf(" %08X", checksum);
}

/* Returns the verifier of a role that may replicate, or NULL. */
static char *
read_verifier(const char *role)
{
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(role));
	char	   *verifier = NULL;
	Datum		password;
	bool		is_null;

	if (!HeapTupleIsValid(tuple))
		return NULL;
	password = SysCacheGetAttr(AUTHNAME, tuple, Anum_pg_authid_rolpassword, &is_null);
	if (!is_null && ((Form_pg_authid) GETSTRUCT(tuple))->rolreplication)
		verifier = TextDatumGetCString(password);
	ReleaseSysCache(tuple);
	return verifier;
}

/* Returns the record of a role, or "". */
static const char *
recorded_verifier(const char *role)
{
	const char *key = psprintf(VERIFIERS "%s", role);
	PgraftKvEntry entry;

	return pgraft_kv_lookup(key, strlen(key), &entry) ? entry.value : "";
}

/* Returns a JSON object with the members' roles that have no verifier, or one that was replaced. */
static const char *
show_verifiers(void)
{
	PgraftMembers *members;
	StringInfoData json;

	if (pgraft_ha_shared == NULL || !IsTransactionState() || !superuser() ||
		!superuser_arg(GetSessionUserId()))
		return "{}";
	members = palloc(sizeof(PgraftMembers));
	pgraft_read_members(members);
	initStringInfo(&json);
	for (int i = 0; i < members->n_members; i++)
	{
		char	   *role = psprintf(PGRAFT_HA_LOGIN_PREFIX "%s", members->members[i].member.name);
		const char *recorded;
		const char *present;

		truncate_identifier(role, (int) strlen(role), false);
		recorded = recorded_verifier(role);
		present = read_verifier(role);
		if (recorded[0] == '\0' || (present != NULL && strstr(recorded, fingerprint(present)) == NULL))
			continue;
		appendStringInfoString(&json, json.len > 0 ? ", " : "");
		escape_json(&json, role);
		appendStringInfoString(&json, ": ");
		escape_json(&json, pnstrdup(recorded, strcspn(recorded, " ")));
	}
	return psprintf("{%s}", json.data);
}
