/*-------------------------------------------------------------------------
 *
 * positions.c
 *	  The survey: shows what each member has, before a command discards data.
 *
 * The connected member queries the others through their consensus port.  That needs no majority, and no
 * login there.  A member that does not answer so is queried through its PostgreSQL port.
 * If that fails too, its last known position is shown as such, or none.
 *
 * Without a primary the SQL objects may be of any release (cluster/old_objects.c).  So newer columns are read
 * through JSON, and a query that fails only leaves out its answer.
 *
 * A takeover chooses among the members of one site.  The others only inform the user, and are usually lost.
 * So they get less time than the chosen member needs to find that no majority lives.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/positions.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/site_name.h"
#include "pgraft/takeover.h"

#include "repair/repair.h"
#include "util/spawn.h"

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
	MEMBER_LAST_KNOWN,
	MEMBER_IS_UNREACHABLE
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
	const char *host;			/* of PostgreSQL; NULL = not known */
	const char *port;
	const char *login;
	const char *connected;		/* that server, if the child asks it first */
	bool		is_candidate;	/* the command could choose it */
	CtlChild	child;			/* that queries it there */
} Position;

static PGresult *read_members(PGconn *connection);
static void announce_archive(PGconn *connection, const Position *target);
static Position *survey(PGconn *connection, const PGresult *members, const PGresult *site);
static bool has_member(const PGresult *site, const char *id);
static void begin_query(PGconn *connection, const PGresult *members, int row, Position *position);
static int	query_in_child(void *argument);
static bool parse_position(const char *text, Position *position);
static char *command_for(PGconn *connection, const Position *position, PgraftEpochKind kind);
static uint64 newest_usable_epoch(PGconn *connection, const Position *target, PgraftEpochKind kind);
static void print_last_commit(PGconn *connection, const Position *target);
static void print_positions(PGconn *connection, const Position *positions, int n, const Position *target,
							bool has_wal);
static void suggest_better(PGconn *connection, const Position *positions, int n, const Position *target,
						   PgraftEpochKind kind);
static char *describe(const Position *position, bool has_wal);
static char *describe_difference(const Position *position, const Position *target, bool has_wal);
static bool has_more(const Position *a, const Position *b);

/* Where the WAL of the chosen member ended, before it replayed the archive. */
static unsigned long long surveyed_end = 0;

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
" WHEN NOT pg_is_in_recovery() THEN " POSITION("h.wal_epoch", "s.flush_lsn", "0") " END,"
" c.health = 'unreachable'"
" FROM pg_stat_pgraft_members c LEFT JOIN pg_stat_pgraft_ha h ON true"
" LEFT JOIN pgraft_ha_member_list() m ON m.node_id = c.node_id"
" LEFT JOIN pg_stat_replication s ON s.pid::text = row_to_json(m) ->> 'sender_pid'"
" WHERE c.role <> 'witness' ORDER BY c.node_id";

#define NODE_QUERY \
	"SELECT " POSITION("wal_epoch", "lsn", "last_index") " FROM pgraft_node_position(%s)"

#define UNREACHABLE_QUERY "SELECT 1 FROM pg_stat_pgraft_members WHERE node_id = %s AND health = 'unreachable'"

/* The position of the server that runs the query, if it is that member. */
#define LOGIN_QUERY \
	"SELECT " POSITION("h.wal_epoch", "CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn()" \
				   " WHEN h.own_role = 'sealed' AND h.lsn IS NOT NULL THEN h.lsn" \
				   " ELSE greatest(h.lsn, pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) END", "s.last_index") \
	" FROM pg_stat_pgraft s LEFT JOIN pg_stat_pgraft_ha h ON true WHERE current_setting('pgraft.node_id')::int = %s"

/* A second less than the wait of src/worker/takeover.c. */
#define LISTENING_MS "SELECT 2 * setting::int FROM pg_settings WHERE name = 'pgraft.election_timeout'"

#define TIME_AND_AGE "SELECT date_trunc('second', t) || ', ' || date_trunc('second', now() - t) || ' ago' FROM "

#define SITE_OF(id) PGRAFT_SITE_IN_TAGS("current_setting('pgraft.member_tags')::json ->> " id)

/* The site of member $1, if that is a standby site. */
#define STANDBY_SITE \
	"SELECT own FROM pg_stat_pgraft_ha, LATERAL (SELECT " SITE_OF("$1::text") " AS own, " \
	SITE_OF("coalesce(primary_id, old_primary_id)::text") " AS primarys) s" \
	" WHERE own <> primarys AND current_setting('pgraft.standby_sites')::bool"

#define KEEPS_COMMITS \
	"SELECT 1 FROM pgraft_health_findings() WHERE code = 'primary_lacks_commits' AND node_id = %s"

/* Has a row from the begin of that replay until the primary is chosen. */
#define REPLAYS_ARCHIVE \
	"SELECT 1 FROM pgraft_history y JOIN pg_stat_pgraft_ha USING (epoch)" \
	" WHERE phase = 'sealing' AND row_to_json(y) ->> 'archive_replay' IS NOT NULL" \
	" AND pgraft_get_leader() IS NOT NULL"

#define FORK_AFTER_REPLAY \
	"SELECT fork_lsn FROM (SELECT * FROM pgraft_history ORDER BY epoch DESC LIMIT 1) h" \
	" WHERE row_to_json(h) ->> 'archive_replay' = "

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
ctl_compare_positions(PGconn *connection, const char *target, PgraftEpochKind kind)
{
	const Position *chosen = NULL;
	PGresult   *members = read_members(connection);
	Position   *positions = survey(connection, members, NULL);

	for (int i = 0; i < PQntuples(members); i++)
	{
		if (target != NULL ? strcmp(positions[i].id, target) == 0 :
			PQgetvalue(members, i, MEMBER_IS_SELF)[0] == 't')
			chosen = &positions[i];
	}
	if (chosen == NULL)
		return;
	print_positions(connection, positions, PQntuples(members), chosen,
					PQgetvalue(members, 0, MEMBER_HAS_WAL)[0] == 't');
	if (kind != PGRAFT_EPOCH_FORCED_GO_BACK)
		announce_archive(connection, chosen);
	suggest_better(connection, positions, PQntuples(members), chosen, kind);
}

const char *
ctl_compare_site(PGconn *connection, const PGresult *site)
{
	PGresult   *members = read_members(connection);
	Position   *positions = survey(connection, members, site);
	PgraftTakeoverCandidate candidates[PGRAFT_HA_MAX_MEMBERS] = {0};
	int			best;

	for (int i = 0; i < PQntuples(members); i++)
		for (int row = 0; row < PQntuples(site); row++)
		{
			if (strcmp(PQgetvalue(site, row, 0), positions[i].id) != 0)
				continue;
			candidates[i].id = (uint32) strtoul(positions[i].id, NULL, 10);
			candidates[i].wal_epoch = positions[i].epoch;
			candidates[i].lsn = positions[i].answers ? positions[i].end : 0;
			candidates[i].is_delayed = PQgetvalue(site, row, 1)[0] == 't';
			candidates[i].is_held = PQgetvalue(site, row, 3)[0] == 't';
			candidates[i].priority = (int) strtol(PQgetvalue(site, row, 2), NULL, 10);
		}
	best = pgraft_takeover_choose(candidates, PQntuples(members));
	if (best < 0)
		return NULL;
	print_positions(connection, positions, PQntuples(members), &positions[best], true);
	announce_archive(connection, &positions[best]);
	if (!candidates[best].is_held)
		suggest_better(connection, positions, PQntuples(members), &positions[best], PGRAFT_EPOCH_TAKEOVER);
	return positions[best].id;
}

/* The restored database may be older than its extension, and then the query fails. */
uint32
ctl_find_later_wal(PGconn *connection, uint64 lsn)
{
	PGresult   *members = ctl_try_query(connection, members_query, 0, NULL, CTL_SLOW_SECONDS);
	bool		is_unknown = PQresultStatus(members) != PGRES_TUPLES_OK;
	const Position *best = NULL;
	Position   *positions;

	if (is_unknown)
		pg_log_warning("could not find out whether another member has later WAL: %s", ctl_reason(connection));
	positions = survey(connection, members, NULL);
	for (int i = 0; i < PQntuples(members); i++)
	{
		const Position *other = &positions[i];

		if (PQgetvalue(members, i, MEMBER_IS_SELF)[0] == 't')
			continue;
		if (!other->answers || other->end == 0)
		{
			pg_log_warning("member %s %s", other->id, describe(other, true));
			is_unknown = true;
		}
		else if (other->end > lsn && (best == NULL || has_more(other, best)))
			best = other;
	}
	if (best == NULL && !is_unknown)
		return 0;
	if (best != NULL)
	{
		pg_log_warning("member %s has %llu bytes of later WAL than the restored data", best->id, best->end - lsn);
		print_last_commit(connection, best);
	}
	pg_log_warning_detail("%s is saved next to its data directory, before it is replaced.",
						  is_unknown ? "The data of each member that may have more" : "Its data");
	return is_unknown ? PGRAFT_EVERY_MEMBER : (uint32) strtoul(best->id, NULL, 10);
}

/*
 * Returns the position of each member, at any site.  Those that are lost time out together, and early if
 * they are no candidates.  `site` has the ids of the candidates, or is NULL for all.
 */
static Position *
survey(PGconn *connection, const PGresult *members, const PGresult *site)
{
	Position   *positions = pg_malloc0(sizeof(Position) * PQntuples(members));
	const char *listens = site != NULL ? ctl_query_connected(connection, LISTENING_MS) : NULL;
	int			listening_ms = listens != NULL ? ctl_number_of(listens) : 0;
	CtlWait		others = ctl_begin_wait(NULL, Max(CTL_SECONDS(CTL_PROBE_SECONDS), listening_ms), 0);

	for (int i = 0; i < PQntuples(members); i++)
		positions[i].is_candidate = site == NULL || has_member(site, PQgetvalue(members, i, MEMBER_ID));

	/* the candidates come last, because this process waits for their answers */
	for (int are_candidates = 0; are_candidates <= 1; are_candidates++)
		for (int i = 0; i < PQntuples(members); i++)
			if (positions[i].is_candidate == are_candidates)
				begin_query(connection, members, i, &positions[i]);
	for (int i = 0; i < PQntuples(members); i++)
	{
		Position   *position = &positions[i];
		CtlChild   *child = &position->child;

		if (child->pid != 0 && !position->is_candidate &&
			!ctl_await_child(child, (int) ctl_wait_left_ms(&others)) &&
			ctl_query_connected(connection, psprintf(UNREACHABLE_QUERY, position->id)) != NULL)
			(void) ctl_end_child(child, SIGKILL);
		else if (child->pid != 0 && ctl_wait_for_child(child) == CTL_OK)
			position->answers = parse_position(child->text.data, position);
		if (!position->answers)
			(void) parse_position(PQgetvalue(members, i, MEMBER_LAST_KNOWN), position);
	}
	return positions;
}

static bool
has_member(const PGresult *site, const char *id)
{
	for (int row = 0; row < PQntuples(site); row++)
		if (strcmp(PQgetvalue(site, row, 0), id) == 0)
			return true;
	return false;
}

/* Returns the rows of members_query, or exits. */
static PGresult *
read_members(PGconn *connection)
{
	CtlWait		wait = ctl_begin_wait(NULL, CONTACT_MS, CTL_POLL_MS);
	PGresult   *members;

	/* a server that has just started has no connections to the others yet */
	while (ctl_query_connected(connection, "SELECT 1 FROM pg_stat_pgraft_members WHERE health = 'unreachable'"
							   " AND pgraft_majority() = 'awaited' LIMIT 1") != NULL)
		if (!ctl_keep_waiting(&wait))
			break;
	members = ctl_read(connection, members_query, 0, NULL, NULL);
	ctl_exit_unless(members != NULL);
	return members;
}

/* Fills the position of the member in that row through the connected one, or starts a child that asks it. */
static void
begin_query(PGconn *connection, const PGresult *members, int row, Position *position)
{
	bool		is_self = PQgetvalue(members, row, MEMBER_IS_SELF)[0] == 't';
	bool		is_reachable = PQgetvalue(members, row, MEMBER_IS_UNREACHABLE)[0] != 't';
	char	   *answer = NULL;

	position->id = PQgetvalue(members, row, MEMBER_ID);
	position->name = PQgetvalue(members, row, MEMBER_NAME);
	position->host = PQgetisnull(members, row, MEMBER_HOST) ? NULL : PQgetvalue(members, row, MEMBER_HOST);
	position->port = PQgetvalue(members, row, MEMBER_PORT);
	position->login = ctl_login_of(connection);
	if (is_self || (is_reachable && (position->is_candidate || position->host == NULL)))
		answer = ctl_query_connected(connection, psprintf(NODE_QUERY, position->id));
	else if (is_reachable)
		position->connected = ctl_endpoint_of(connection);
	if (answer == NULL && is_self)
		answer = ctl_query_connected(connection, psprintf(LOGIN_QUERY, position->id));
	position->answers = answer != NULL && parse_position(answer, position);
	position->child = (CtlChild) {.output = CTL_OUTPUT_KEPT, .limit = CTL_STEP, .program = "pgraftctl"};
	if (answer == NULL && !is_self && position->host != NULL)
		ctl_spawn_function(&position->child, query_in_child, position);
}

/* Runs in a child, and prints the member's answer.  Returns the exit code. */
static int
query_in_child(void *argument)
{
	const Position *position = argument;
	char	   *answer = NULL;

	if (position->connected != NULL)
	{
		PGconn	   *connection = ctl_connect_within(psprintf("%s %s", position->login, position->connected), CTL_ANSWER_SECONDS);

		answer = ctl_value(ctl_try_query(connection, psprintf(NODE_QUERY, position->id), 0, NULL,
										 CTL_SLOW_SECONDS));
		PQfinish(connection);
	}
	if (answer == NULL)
		answer = ctl_query_member(position->login, position->host, position->port,
								  psprintf(LOGIN_QUERY, position->id));
	if (answer == NULL)
		return CTL_FAILED;
	printf("%s\n", answer);
	return CTL_OK;
}

/* Reads the last line of the text, because libpq may have printed a warning first. */
static bool
parse_position(const char *text, Position *position)
{
	const char *line = text;

	while ((text = strchr(text, '\n')) != NULL && *++text != '\0')
		line = text;
	if (sscanf(line, "%llu %llu", &position->epoch, &position->end) == 2)
		return true;
	position->end = 0;
	return false;
}

bool
ctl_await_archive(PGconn *connection)
{
	CtlWait		wait = ctl_begin_wait("the next primary to replay the archive",
									  CTL_NO_LIMIT, CTL_POLL_MS);
	bool		has_waited = false;

	while (ctl_query_connected(connection, REPLAYS_ARCHIVE) != NULL && ctl_keep_waiting(&wait))
		has_waited = true;
	return has_waited;
}

/* Says that the archive may lessen the loss, if the connected member has one. */
static void
announce_archive(PGconn *connection, const Position *target)
{
	surveyed_end = target->end;
	if (ctl_query_connected(connection, "SELECT 1 FROM pg_stat_pgraft_ha WHERE current_setting('restore_command') <> ''") != NULL)
		pg_log_warning_detail("These figures do not include the archive, which member %s replays first.", target->id);
}

/* restore_command has no exit code that tells a missing file from a failure. */
void
ctl_warn_of_archive(PGconn *connection, uint32 later_timeline)
{
	char	   *fork = ctl_query_connected(connection, FORK_AFTER_REPLAY "'timed_out'");

	if (later_timeline != 0)
		pg_log_warning("the new primary lacks the WAL of timeline %u, which is in the archive", later_timeline);
	if (fork != NULL)
		pg_log_warning("the archive did not answer, and may have WAL after %s that the new primary lacks", fork);
	else
	{
		fork = ctl_query_connected(connection, psprintf(FORK_AFTER_REPLAY "'complete' AND fork_lsn - '0/0' <= %llu", surveyed_end));
		if (fork == NULL || later_timeline != 0)
			return;
		pg_log_warning("the archive supplied no WAL after %s: either it has none, or \"restore_command\" failed", fork);
	}
	pg_log_warning_hint("Look for errors of \"restore_command\" in the server log.  To get rows that only the archive has, restore a backup of the old timeline to another server.");
}

char *
ctl_query_connected(PGconn *connection, const char *sql)
{
	char	   *answer = ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_SLOW_SECONDS));

	if (PQstatus(connection) == CONNECTION_OK && !ctl_is_silent(connection))
		return answer;
	ctl_reset(connection);
	return ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_SLOW_SECONDS));
}

/* Compares the members with the target. */
static void
print_positions(PGconn *connection, const Position *positions, int n, const Position *target, bool has_wal)
{
	const char *primary = has_wal ?
		ctl_query_connected(connection, psprintf(PRIMARY_QUERY, target->end)) : NULL;

	pg_log_warning("member %s %s%s", target->id, describe(target, has_wal), primary != NULL ? primary : "");
	if (has_wal)
		print_last_commit(connection, target);
	for (const Position *other = positions; other < positions + n; other++)
		if (other != target)
			pg_log_warning_detail("Member %s (%s) %s%s.", other->id, other->name, describe(other, has_wal),
								  describe_difference(other, target, has_wal));
}

/* Says up to when the target has commits.  Its primary may have written for long after that. */
static void
print_last_commit(PGconn *connection, const Position *target)
{
	char	   *time = ctl_query_connected(connection, psprintf(TIME_AND_AGE "pg_catalog.pg_last_xact_replay_timestamp() t"
																" WHERE pg_is_in_recovery() AND current_setting('pgraft.node_id')::int = %s", target->id));

	if (time == NULL && target->answers)
		time = ctl_query_connected(connection, psprintf(TIME_AND_AGE "pgraft_node_replay_timestamp(%s) t", target->id));
	pg_log_warning_detail("The last transaction that it has replayed is from %s.", time != NULL ? time : "an unknown time");
}

/* Names the member with the most data, unless that is the target, and how to choose it. */
static void
suggest_better(PGconn *connection, const Position *positions, int n, const Position *target,
			   PgraftEpochKind kind)
{
	uint64		newest = newest_usable_epoch(connection, target, kind);
	const Position *best = target;

	for (const Position *other = positions; other < positions + n; other++)
		if (other->epoch <= newest && has_more(other, best))
			best = other;

	/* a later epoch is not more data if it lacks the target's commits */
	if (best != target && target->end != 0 &&
		ctl_query_connected(connection, psprintf(KEEPS_COMMITS, target->id)) == NULL)
		pg_log_warning_hint("Member %s has more data than member %s.  You lose less if you choose member %s%s",
							best->id, target->id, best->id, command_for(connection, best, kind));
}

/* Returns the newest epoch whose WAL the command could keep.  The way back needs the old database. */
static uint64
newest_usable_epoch(PGconn *connection, const Position *target, PgraftEpochKind kind)
{
	char	   *epoch;

	if (kind != PGRAFT_EPOCH_FORCED_GO_BACK)
		return PG_UINT64_MAX;
	epoch = ctl_query_connected(connection, "SELECT max(epoch) - 1 FROM pgraft_history h WHERE row_to_json(h) ->> 'kind' = 'upgrade'");
	return epoch != NULL ? strtou64(epoch, NULL, 10) : target->epoch;
}

/*
 * Returns the end of that hint.  Without a majority, "failover ID" recovers the member that it connects to.
 * A takeover is safer, because it stops the old site.
 */
static char *
command_for(PGconn *connection, const Position *position, PgraftEpochKind kind)
{
	CtlOptions	there = {.host = position->host, .port = position->port, .user = PQuser(connection)};
	const char *site;

	if (kind == PGRAFT_EPOCH_FORCED_GO_BACK)
		return ": run this command on its machine.";
	if (kind == PGRAFT_EPOCH_FORCED_PROMOTION)
		return ": stop the relay until \"pgraftctl status\" shows another one, and repeat this command.";
	if (position->host == NULL)
		return ".";
	site = ctl_value(ctl_try_query(connection, STANDBY_SITE, 1, &position->id, CTL_ANSWER_SECONDS));
	return psprintf("%s: %s", position->answers ? "" : ".  Start it, and run",
					ctl_command(&there, site != NULL ? psprintf("failover --site %s --allow-data-loss", ctl_shell_word(site)) :
								psprintf("failover %s --allow-data-loss", position->id)));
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

/* Returns whether a has newer data than b. */
static bool
has_more(const Position *a, const Position *b)
{
	PgraftTakeoverCandidate first = {.wal_epoch = a->epoch, .lsn = a->end};
	PgraftTakeoverCandidate second = {.wal_epoch = b->epoch, .lsn = b->end};

	return pgraft_compare_candidate_wal(&first, &second) > 0;
}
