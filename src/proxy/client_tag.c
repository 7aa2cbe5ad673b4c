/*-------------------------------------------------------------------------
 *
 * client_tag.c
 *	  Lets PgBouncer carry a few bytes for a client from backend to backend.
 *
 * Runs in the sessions of a transaction pool.  PgBouncer remembers the DateStyle that a backend has
 * reported to a client, and sets it on the client's next backend if that one's differs.  The tag is
 * encoded in the white space after the comma, so the value keeps its meaning.  The usual single space
 * is the empty tag.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/client_tag.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq/pqformat.h"
#include "nodes/parsenodes.h"
#include "utils/guc.h"

#include "pgraft/pools.h"

#define CARRIER "DateStyle"
#define PARAMETER_STATUS 'S'

/* The tag is written in base 4, without trailing zeros. */
#define DIGITS " \t\n\f"
#define MAX_DIGITS (4 * (int) sizeof(PgraftClientTag))

StaticAssertDecl(sizeof("SET DateStyle='Postgres,MDY';") + MAX_DIGITS <= 128,
				 "PgBouncer 1.18 would skip the statement");

static int	digit_at(int position);

PgraftClientTag pgraft_client_tag;

/* The tag that PgBouncer has for this backend. */
static PgraftClientTag reported;

bool
pgraft_read_client_tag(const Node *statement)
{
	const VariableSetStmt *set = (const VariableSetStmt *) statement;
	uint8	   *bytes = (uint8 *) &pgraft_client_tag;
	const char *comma;
	int			n_digits;

	if (!IsA(statement, VariableSetStmt) || set->kind != VAR_SET_VALUE || set->is_local ||
		pg_strcasecmp(set->name, CARRIER) != 0)
		return false;
	comma = strchr(ExtractSetVariableArgs(unconstify(VariableSetStmt *, set)), ',');
	n_digits = comma == NULL ? 0 : (int) strspn(comma + 1, DIGITS);
	memset(&pgraft_client_tag, 0, sizeof(pgraft_client_tag));
	for (int i = 0; i < Min(n_digits, MAX_DIGITS); i++)
	{
		static const char digits[] = DIGITS;

		bytes[i / 4] |= (uint8) ((strchr(digits, comma[1 + i]) - digits) << (i % 4 * 2));
	}
	return true;
}

void
pgraft_note_parameter_status(const char *name)
{
	if (strcmp(name, CARRIER) == 0)
		memset(&reported, 0, sizeof(reported));
}

bool
pgraft_client_tag_has_changed(void)
{
	return memcmp(&reported, &pgraft_client_tag, sizeof(reported)) != 0;
}

void
pgraft_report_client_tag(void)
{
	int			n_digits = MAX_DIGITS;
	const char *value;
	int			style_length;
	StringInfoData message;

	while (n_digits > 1 && digit_at(n_digits - 1) == 0)
		n_digits--;

	/* PostgreSQL keeps the value in the form "ISO, MDY" */
	value = GetConfigOption(CARRIER, false, false);
	style_length = (int) strcspn(value, " ");
	pq_beginmessage(&message, PARAMETER_STATUS);
	pq_send_ascii_string(&message, CARRIER);
	pq_sendbytes(&message, value, style_length);
	for (int i = 0; i < n_digits; i++)
		pq_sendbyte(&message, (uint8) DIGITS[digit_at(i)]);
	pq_send_ascii_string(&message, value + style_length + 1);
	pq_endmessage(&message);
	reported = pgraft_client_tag;
}

/* Returns one digit of the current tag. */
static int
digit_at(int position)
{
	return (((const uint8 *) &pgraft_client_tag)[position / 4] >> (position % 4 * 2)) & 3;
}
