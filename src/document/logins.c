/*-------------------------------------------------------------------------
 *
 * logins.c
 *	  Reads from the members' reports who cannot log in to whom.
 *
 * The lower half of a report's value has a bit for each member that has refused the reporter, in the order of
 * the document.  The upper half has their causes, four bits each.  The eighth cause stands for later ones.
 * After a change of the members, a value is wrong until the next report, about a second later.
 *
 * The report of a member that is down stays in the document.  So only the primary and the members that stream
 * can make another one unfit.  The others have no connection to lose.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/member_logins.h"
#include "pgraft/version.h"

#define CAUSE_BITS 4
#define FIRST_SHIFT 32
#define LAST_SHIFT (64 - CAUSE_BITS)

StaticAssertDecl(PGRAFT_HA_MAX_MEMBERS <= FIRST_SHIFT, "each member needs a bit");

static bool cannot_stream(const PgraftHaDocument *document, const PgraftHaMember *client,
						  const PgraftHaMember *server);
static bool is_lossy(const PgraftHaDocument *document, const PgraftHaMember *a, const PgraftHaMember *b);
static int	count_lossy(const PgraftHaDocument *document, const PgraftHaMember *member);
static bool has_stream_to_lose(const PgraftHaDocument *document, const PgraftHaMember *member);

uint64
pgraft_encode_failed_logins(const PgraftLoginCause *causes, int n)
{
	uint64		value = 0;
	int			shift = FIRST_SHIFT;
	int			i;

	for (i = 0; i < n; i++)
	{
		if (causes[i] == PGRAFT_LOGIN_WORKS || causes[i] == PGRAFT_LOGIN_UNKNOWN)
			continue;
		value |= (uint64) 1 << i;
		if (shift <= LAST_SHIFT)
			value |= (uint64) causes[i] << shift;
		shift += CAUSE_BITS;
	}
	return value;
}

/* A cause of a later release counts as PGRAFT_LOGIN_OTHER. */
PgraftLoginCause
pgraft_decode_failed_login(uint64 value, int position)
{
	int			shift = FIRST_SHIFT;
	int			cause;
	int			i;

	if ((value >> position & 1) == 0)
		return PGRAFT_LOGIN_WORKS;
	for (i = 0; i < position && shift < LAST_SHIFT; i++)
		shift += (int) (value >> i & 1) * CAUSE_BITS;
	cause = (int) (value >> shift & ((1 << CAUSE_BITS) - 1));
	return cause == PGRAFT_LOGIN_WORKS || cause >= PGRAFT_LOGIN_UNKNOWN ? PGRAFT_LOGIN_OTHER :
		(PgraftLoginCause) cause;
}

PgraftLoginCause
pgraft_ha_login_failure(const PgraftHaDocument *document, const PgraftHaMember *client,
						const PgraftHaMember *server)
{
	if (!pgraft_ha_tests_logins(document) || client == server)
		return PGRAFT_LOGIN_WORKS;
	return pgraft_decode_failed_login(client->problems.values[PGRAFT_CODE_FAILED_LOGINS],
									  (int) (server - document->members));
}

/* Returns whether the server is to blame for a failed login.  Of a lossy path, that is the worse end. */
static bool
cannot_stream(const PgraftHaDocument *document, const PgraftHaMember *client, const PgraftHaMember *server)
{
	if (is_lossy(document, client, server))
		return count_lossy(document, server) >= count_lossy(document, client);
	return pgraft_ha_login_failure(document, client, server) != PGRAFT_LOGIN_WORKS;
}

/* Returns whether large packets between two members are lost.  Only their sender is sure to notice that. */
static bool
is_lossy(const PgraftHaDocument *document, const PgraftHaMember *a, const PgraftHaMember *b)
{
	return pgraft_ha_login_failure(document, a, b) == PGRAFT_LOGIN_PACKETS ||
		pgraft_ha_login_failure(document, b, a) == PGRAFT_LOGIN_PACKETS;
}

/* Returns the number of a member's lossy paths. */
static int
count_lossy(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	int			n = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
		n += is_lossy(document, member, &document->members[i]);
	return n;
}

/* Returns whether a member serves or streams.  A failover ends all streams, so the last sync set counts. */
static bool
has_stream_to_lose(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	if (document->phase != PGRAFT_HA_SEALING)
		return member->id == document->primary || member->state == PGRAFT_HA_MEMBER_STREAMING;
	return member->id != document->old_primary &&
		(member->reported || pgraft_ha_set_contains(&document->sync, member->id));
}

const PgraftHaMember *
pgraft_ha_find_locked_out(const PgraftHaDocument *document, const PgraftHaMember *server)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *client = &document->members[i];

		if (cannot_stream(document, client, server) && has_stream_to_lose(document, client))
			return client;
	}
	return NULL;
}

bool
pgraft_ha_tests_logins(const PgraftHaDocument *document)
{
	return document->format_version >= PGRAFT_SINCE_MEMBER_LOGINS;
}
