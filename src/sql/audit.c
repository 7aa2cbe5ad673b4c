/*-------------------------------------------------------------------------
 *
 * audit.c
 *	  Describes the person behind a change, and shows the audit trail as the view pgraft_changes.
 *
 * The server knows the role and the address.  The reason and pgraftctl's note are settings of the session.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/audit.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "access/xact.h"
#include "catalog/namespace.h"
#include "common/ip.h"
#include "libpq/libpq-be.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_change_list);

#define FLAGS (GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL)
#define HEX_DIGITS "0123456789abcdef"

static size_t keep_if_own(char *value, GucSource source);
static bool check_reason(char **value, void **extra, GucSource source);
static bool check_note(char **value, void **extra, GucSource source);
static void describe_session(PgraftAuditRecord *client);
static const char *client_address(void);
static const char *to_utf8(const char *value);
static void add_text(PgraftRow *row, const char *value);

static char *reason = NULL;
static char *note = NULL;
static const PgraftAuditRecord *http_client = NULL;

void
pgraft_define_audit_settings(void)
{
	DefineCustomStringVariable("pgraft.reason",
							   "Sets the reason that is recorded with this session's changes of the cluster.",
							   NULL,
							   &reason,
							   "",
							   PGC_USERSET, FLAGS,
							   check_reason, NULL, NULL);
	DefineCustomStringVariable("pgraft.client_note",
							   "Tells the server who runs pgraftctl, which command, and why.",
							   "It is UTF-8 in hexadecimal, so that it works with any encoding.",
							   &note,
							   "",
							   PGC_USERSET, FLAGS,
							   check_note, NULL, NULL);
}

/*
 * Empties a value that the session has not given itself, and returns the length.  Otherwise the owner of a
 * database could put words into the records of others, with ALTER DATABASE SET.
 */
static size_t
keep_if_own(char *value, GucSource source)
{
	if (source < PGC_S_CLIENT)
		value[0] = '\0';
	return strlen(value);
}

/* The messages replace PostgreSQL's, which would repeat the value with its control characters. */
static bool
check_reason(char **value, void **extra, GucSource source)
{
	size_t		length = keep_if_own(*value, source);

	(void) extra;
	if (length <= PGRAFT_AUDIT_REASON_MAX && strlen(to_utf8(*value)) <= PGRAFT_AUDIT_REASON_MAX)
		return true;
	GUC_check_errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED);
	GUC_check_errmsg("the reason is too long");
	GUC_check_errdetail("At most %d bytes of UTF-8 are allowed.", PGRAFT_AUDIT_REASON_MAX);
	return false;
}

static bool
check_note(char **value, void **extra, GucSource source)
{
	size_t		length = keep_if_own(*value, source);

	(void) extra;
	if (length % 2 == 0 && length <= 2 * PGRAFT_AUDIT_RECORD_MAX && strspn(*value, HEX_DIGITS) == length)
		return true;
	GUC_check_errmsg("\"pgraft.client_note\" is only for pgraftctl");
	GUC_check_errhint("To give a reason, set \"pgraft.reason\".");
	return false;
}

/* ----------------------------------------------------------------
 * Records
 * ----------------------------------------------------------------
 */

void
pgraft_audit_set_client(const PgraftAuditRecord *client)
{
	http_client = client;
}

PgraftAuditRecord *
pgraft_audit(const char *action, uint32 member, const char *details)
{
	PgraftAuditRecord *record = pgraft_audit_new(action, member, details);
	PgraftAuditRecord client = {0};

	if (http_client != NULL)
		client = *http_client;
	else
		describe_session(&client);
	if (record == NULL && client.texts[PGRAFT_AUDIT_REASON][0] != '\0')
		ereport(WARNING,
				(errmsg("the reason is not recorded"),
				 errdetail("Changes are recorded once all members run pgraft 1.7 or later, and \"pgraft.hold_level\" is not set.")));
	for (int i = 0; i < PGRAFT_AUDIT_TEXTS && record != NULL; i++)
		if (client.texts[i] != NULL)
			record->texts[i] = client.texts[i];
	return record;
}

/* Fills in the texts about this session.  The role is that of the login, whatever was set since. */
static void
describe_session(PgraftAuditRecord *client)
{
	const char *role = GetUserNameFromId(GetAuthenticatedUserId(), true);
	char	   *decoded = palloc0(strlen(note) / 2 + 1);

	if (role == NULL && MyProcPort != NULL)
		role = MyProcPort->user_name;
	client->texts[PGRAFT_AUDIT_ROLE] = role != NULL ? to_utf8(role) : NULL;
	client->texts[PGRAFT_AUDIT_INTERFACE] = strcmp(GetConfigOption("pgraft.proxy_pool_mode", false, false), "none") != 0 ? "proxy" : "sql";
	client->texts[PGRAFT_AUDIT_ADDRESS] = client_address();
	(void) hex_decode(note, strlen(note), decoded);
	pgraft_audit_read_note(client, decoded);
	if (reason[0] != '\0' || client->texts[PGRAFT_AUDIT_REASON] == NULL)
		client->texts[PGRAFT_AUDIT_REASON] = to_utf8(reason);
}

/* Returns the client's address in digits, even with log_hostname.  A background worker has none. */
static const char *
client_address(void)
{
	char		host[NI_MAXHOST];

	if (MyProcPort == NULL)
		return NULL;
	if (MyProcPort->raddr.addr.ss_family == AF_UNIX)
		return "local";
	if (pg_getnameinfo_all(&MyProcPort->raddr.addr, (int) MyProcPort->raddr.salen, host, sizeof(host),
						   NULL, 0, NI_NUMERICHOST) != 0)
		return NULL;
	return pstrdup(host);
}

/* Returns the text in UTF-8, or unchanged if it cannot be converted.  It raises no error about that. */
static const char *
to_utf8(const char *value)
{
	int			length = (int) strlen(value);
	int			space = length * MAX_CONVERSION_GROWTH + 1;
	Oid			converter = InvalidOid;
	unsigned char *converted;

	if (length > 0 && GetDatabaseEncoding() != PG_UTF8 && IsTransactionState())
		converter = FindDefaultConversionProc(GetDatabaseEncoding(), PG_UTF8);
	if (!OidIsValid(converter))
		return value;
	converted = palloc((Size) space);
	if (pg_do_encoding_conversion_buf(converter, GetDatabaseEncoding(), PG_UTF8,
									  (unsigned char *) unconstify(char *, value), length, converted, space,
									  true) != length)
		return value;
	return (const char *) converted;
}

/* ----------------------------------------------------------------
 * The view
 * ----------------------------------------------------------------
 */

Datum
pgraft_sql_change_list(PG_FUNCTION_ARGS)
{
	const PgraftAuditEntry *entries;
	int			n;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	entries = pgraft_audit_read(&n);
	for (const PgraftAuditEntry *entry = entries; entry < entries + n; entry++)
	{
		const PgraftAuditRecord *record = &entry->record;
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_u64(&row, entry->number);
		pgraft_row_timestamp(&row, record->time - PGRAFT_UNIX_EPOCH_OFFSET);
		pgraft_row_id(&row, entry->epoch);
		pgraft_row_id(&row, entry->began_epoch);
		for (int i = 0; i < PGRAFT_AUDIT_TEXTS; i++)
		{
			/* the id of a member precedes its name */
			if (i == PGRAFT_AUDIT_MEMBER_NAME && record->member == 0)
				pgraft_row_null(&row);
			else if (i == PGRAFT_AUDIT_MEMBER_NAME || i == PGRAFT_AUDIT_VIA_NAME)
				pgraft_row_int(&row, (int) (i == PGRAFT_AUDIT_VIA_NAME ? record->via : record->member));
			add_text(&row, record->texts[i]);
		}
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

/* Adds a text in UTF-8.  A character that the database's encoding lacks becomes an escape like \u20AC. */
static void
add_text(PgraftRow *row, const char *value)
{
	text	   *whole = pgraft_bytes_to_text_or_null(value, strlen(value));
	StringInfoData shown;

	initStringInfo(&shown);
	if (whole != NULL)
		appendStringInfoString(&shown, text_to_cstring(whole));
	for (const char *next = value; whole == NULL && *next != '\0';)
	{
		size_t		size = strnlen(next, (size_t) pg_utf_mblen((const unsigned char *) next));
		text	   *character = pgraft_bytes_to_text_or_null(next, size);

		if (character != NULL)
			appendStringInfoString(&shown, text_to_cstring(character));
		else
			appendStringInfo(&shown, size < 4 ? "\\u%04X" : "\\U%08X", utf8_to_unicode((const unsigned char *) next));
		next += size;
	}
	pgraft_row_string(row, shown.data);
}
