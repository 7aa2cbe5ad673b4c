/*-------------------------------------------------------------------------
 *
 * positions.c
 *	  Shows what each member has, before an operator discards data.
 *
 * The connected member queries the others through their consensus port.  That needs no majority, and no
 * login there.  A member that does not answer so, or runs an older release, is queried through its
 * PostgreSQL port.  If that fails too, its last known position is shown as such, or none.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/positions.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/takeover.h"

#include "repair/repair.h"

#define CONTACT_MS 3000			/* for a server that has just started */

/* Columns of members_query */
enum
{
	MEMBER_ID,
	MEMBER_NAME,
	MEMBER_IS_SELF,
	MEMBER_HAS_WAL,				/* false in mode consensus */
	MEMBER_HOST,
	MEMBER_PORT,
	MEMBER_LAST_KNOWN
};

/* The queries return the first two fields as one text. */
typedef struct Position
{
	unsigned long long epoch;
	unsigned long long end;		/* of the WAL, or in mode consensus of the
								 * log; 0 = unknown */
	bool		answers;
	const char *id;
	const char *name;
} Position;

static PGresult *read_members(PGconn *connection);
static void query_position(PGconn *connection, const PGresult *members, int row, Position *position);
static char *query_connected(PGconn *connection, const char *sql);
static void print_positions(PGconn *connection, const Position *positions, int n, const Position *target,
							bool has_wal, bool suggests);
static char *describe(const Position *position, bool has_wal);
static char *describe_difference(const Position *position, const Position *target, bool has_wal);
static bool has_more(const Position *a, const Position *b);

/* The text of a Position */
#define POSITION(epoch, lsn, index) \
	"coalesce(" epoch ", 0) || ' ' || coalesce(CASE current_setting('pgraft.mode')" \
	" WHEN 'ha' THEN pg_wal_lsn_diff(" lsn ", '0/0') ELSE " index " END, 0)"

/*
 * A report counts only during the election that it was made for.  A primary knows what its
 * standbys have confirmed.
 */
static const char *const members_query =
"SELECT c.node_id, c.name, c.node_id = current_setting('pgraft.node_id')::int, h.node_id IS NOT NULL, m.host, m.port,"
" CASE WHEN h.phase IN ('sealing', 'assigned') THEN " POSITION("m.wal_epoch", "m.lsn", "0")
" WHEN NOT pg_is_in_recovery() THEN " POSITION("h.wal_epoch", "s.flush_lsn", "0") " END"
" FROM pg_stat_pgraft_members c LEFT JOIN pg_stat_pgraft_ha h ON true"
" LEFT JOIN pgraft_ha_member_list() m ON m.node_id = c.node_id LEFT JOIN pg_stat_replication s ON s.pid = m.sender_pid"
" WHERE c.role <> 'witness' ORDER BY c.node_id";

#define NODE_QUERY \
	"SELECT " POSITION("wal_epoch", "lsn", "last_index") " FROM pgraft_node_position(%s)"

/* In release 1.2, h.lsn does not advance while a standby streams. */
#define LOGIN_QUERY \
	"SELECT " POSITION("h.wal_epoch", "CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn()" \
				   " WHEN h.own_role = 'sealed' AND h.lsn IS NOT NULL THEN h.lsn" \
				   " ELSE greatest(h.lsn, pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) END", "s.last_index") \
	" FROM pg_stat_pgraft s LEFT JOIN pg_stat_pgraft_ha h ON true WHERE current_setting('pgraft.node_id')::int = %s"

#define PRIMARY_QUERY \
	"SELECT '; the last primary had WAL up to ' || coalesce('at least ' || h.recorded_lsn::text || ' '" \
	" || extract(epoch FROM now() - h.recorded_at)::int::text || ' s ago', 'an unknown position')" \
	" || coalesce(', ' || nullif(greatest(pg_wal_lsn_diff(h.recorded_lsn, '0/0') - nullif(%llu, 0), 0), 0)::text" \
	" || ' bytes more', '')" \
	" || coalesce('; members that have not reported: ' ||" \
	" (SELECT string_agg(o.node_id::text, ', ' ORDER BY o.node_id)" \
	" FROM pgraft_ha_member_list() o WHERE h.phase = 'sealing' AND NOT o.reported), '')" \
	" FROM pg_stat_pgraft_ha h"

void
ctl_compare_positions(PGconn *connection, const char *target)
{
	const Position *chosen = NULL;
	PGresult   *members = read_members(connection);
	Position   *positions = pg_malloc0(sizeof(Position) * PQntuples(members));

	for (int i = 0; i < PQntuples(members); i++)
	{
		query_position(connection, members, i, &positions[i]);
		if (target != NULL ? strcmp(positions[i].id, target) == 0 :
			PQgetvalue(members, i, MEMBER_IS_SELF)[0] == 't')
			chosen = &positions[i];
	}
	if (chosen != NULL)
		print_positions(connection, positions, PQntuples(members), chosen,
						PQgetvalue(members, 0, MEMBER_HAS_WAL)[0] == 't', true);
}

const char *
ctl_compare_site(PGconn *connection, const PGresult *site)
{
	PGresult   *members = read_members(connection);
	Position	positions[PGRAFT_HA_MAX_MEMBERS] = {0};
	PgraftTakeoverCandidate candidates[PGRAFT_HA_MAX_MEMBERS];
	int			n = 0;
	int			best;

	for (int i = 0; i < PQntuples(members); i++)
		for (int row = 0; row < PQntuples(site) && n < PGRAFT_HA_MAX_MEMBERS; row++)
		{
			if (strcmp(PQgetvalue(site, row, 0), PQgetvalue(members, i, MEMBER_ID)) != 0)
				continue;
			query_position(connection, members, i, &positions[n]);
			candidates[n].id = (uint32) strtoul(positions[n].id, NULL, 10);
			candidates[n].wal_epoch = positions[n].epoch;
			candidates[n].lsn = positions[n].answers ? positions[n].end : 0;
			candidates[n].is_delayed = PQgetvalue(site, row, 1)[0] == 't';
			candidates[n].is_held = PQgetvalue(site, row, 3)[0] == 't';
			candidates[n++].priority = (int) strtol(PQgetvalue(site, row, 2), NULL, 10);
		}
	best = pgraft_takeover_choose(candidates, n);
	if (best < 0)
		return NULL;
	print_positions(connection, positions, n, &positions[best], true, !candidates[best].is_held);
	return positions[best].id;
}

/* Returns the rows of members_query, or exits. */
static PGresult *
read_members(PGconn *connection)
{
	int64		end = ctl_now_ms() + CONTACT_MS;
	PGresult   *members;

	/* a server that has just started has no connections to the others yet */
	while (ctl_now_ms() < end && !ctl_end_requested &&
		   query_connected(connection, "SELECT 1 FROM pg_stat_pgraft_members WHERE health = 'unreachable'"
						   " AND pgraft_majority() = 'awaited' LIMIT 1") != NULL)
		ctl_pause(CTL_POLL_MS);
	members = ctl_read(connection, members_query, 0, NULL, NULL);
	ctl_exit_unless(members != NULL);
	return members;
}

/* Fills the position of the member in that row, as far as it can be found out. */
static void
query_position(PGconn *connection, const PGresult *members, int row, Position *position)
{
	char	   *answer;

	position->id = PQgetvalue(members, row, MEMBER_ID);
	position->name = PQgetvalue(members, row, MEMBER_NAME);
	answer = query_connected(connection, psprintf(NODE_QUERY, position->id));
	if (answer == NULL && PQgetvalue(members, row, MEMBER_IS_SELF)[0] == 't')
		answer = query_connected(connection, psprintf(LOGIN_QUERY, position->id));
	else if (answer == NULL && !PQgetisnull(members, row, MEMBER_HOST))
		answer = ctl_query_member(ctl_login_of(connection), PQgetvalue(members, row, MEMBER_HOST),
								  PQgetvalue(members, row, MEMBER_PORT), psprintf(LOGIN_QUERY, position->id));
	position->answers = answer != NULL;
	if (sscanf(answer != NULL ? answer : PQgetvalue(members, row, MEMBER_LAST_KNOWN), "%llu %llu",
			   &position->epoch, &position->end) != 2)
		position->end = 0;
}

/* Like ctl_try_query(), but reconnects: a primary without a majority may end its sessions. */
static char *
query_connected(PGconn *connection, const char *sql)
{
	char	   *answer = ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_SLOW_SECONDS));

	if (PQstatus(connection) == CONNECTION_OK && !ctl_is_silent(connection))
		return answer;
	ctl_reset(connection);
	return ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_SLOW_SECONDS));
}

/* Compares the members with the target.  If `suggests`, it also names a member that has more data. */
static void
print_positions(PGconn *connection, const Position *positions, int n, const Position *target, bool has_wal,
				bool suggests)
{
	const char *primary = has_wal ? query_connected(connection, psprintf(PRIMARY_QUERY, target->end)) : NULL;
	const Position *best = target;

	pg_log_warning("member %s %s%s", target->id, describe(target, has_wal), primary != NULL ? primary : "");
	for (int i = 0; i < n; i++)
	{
		const Position *other = &positions[i];

		if (other == target)
			continue;
		pg_log_warning_detail("Member %s (%s) %s%s.", other->id, other->name, describe(other, has_wal),
							  describe_difference(other, target, has_wal));
		if (has_more(other, best))
			best = other;
	}
	if (suggests && best != target && target->end != 0)
		pg_log_warning_hint("Member %s has more data than member %s.  You lose less if you choose member %s.",
							best->id, target->id, best->id);
}

/* Returns what a member has, as the predicate of a sentence. */
static char *
describe(const Position *position, bool has_wal)
{
	if (position->end == 0)
		return position->answers ? "does not know how much data it has" :
			"does not answer, so it is unknown how much data it has";
	if (!has_wal)
		return psprintf("has the consensus log up to entry %llu", position->end);
	return psprintf("%s WAL up to %X/%X", position->answers ? "has" : "does not answer, and last had",
					(uint32) (position->end >> 32), (uint32) position->end);
}

/* Returns the end of that sentence, or "" if the two cannot be compared. */
static char *
describe_difference(const Position *position, const Position *target, bool has_wal)
{
	if (position->end == 0 || target->end == 0)
		return "";
	if (position->epoch != target->epoch)
		return psprintf(", of %s epoch than member %s", position->epoch > target->epoch ? "a newer" : "an older",
						target->id);
	if (position->end == target->end)
		return psprintf(", the same as member %s", target->id);
	return psprintf(", %llu %s %s than member %s", Max(position->end, target->end) - Min(position->end, target->end),
					has_wal ? "bytes" : "entries", position->end > target->end ? "more" : "less", target->id);
}

/* Returns whether a has newer data than b.  The epoch counts first, as in a failover. */
static bool
has_more(const Position *a, const Position *b)
{
	return a->end != 0 && (a->epoch != b->epoch ? a->epoch > b->epoch : a->end > b->end);
}
