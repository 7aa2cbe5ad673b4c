/*-------------------------------------------------------------------------
 *
 * logical_slots.c
 *	  Names the logical replication slots that a command is about to lose, and the permanent physical
 *	  ones that it would leave with a gap.
 *
 * A former primary drops its logical slots (src/ha/logical_slots.c), and a repair replaces those of
 * any server.  A slot survives only if the next primary has a ready copy, from PostgreSQL or from pgraft.
 *
 * This file only warns, also with --yes, so that scripts continue.  A question that fails stops no
 * command.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/logical_slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/member_files.h"
#include "pgraft/slot_policy.h"

#include "cluster/search.h"
#include "datadir/datadir.h"

/* The column "synced" exists from PostgreSQL 17 on.  Each query returns a list, "" if it is empty. */
#define SLOTS \
	"SELECT coalesce(pg_catalog.string_agg(slot_name::text, ', ' ORDER BY slot_name), '')" \
	" FROM pg_catalog.pg_replication_slots s WHERE slot_type = 'logical' AND NOT temporary"
#define IS_READY \
	"(slot_name = ANY (pg_catalog.string_to_array(pg_catalog.current_setting('pgraft.ready_slots', true), ',')))"
#define IS_SYNCED \
	"(pg_catalog.pg_is_in_recovery() AND (pg_catalog.to_jsonb(s) ->> 'synced' = 'true' OR " IS_READY ") IS TRUE)"

/* The columns of members_query.  $1 is the member that the command names. */
enum
{
	MEMBER_ID, MEMBER_HOST, MEMBER_PORT, MEMBER_IS_SELF, MEMBER_IS_NAMED, MEMBER_IS_PRIMARY, CLUSTER_IS_PAUSED
};

static const char *const members_query =
"SELECT m.node_id, m.host, m.port, m.node_id = h.node_id, $1 IN (m.node_id::text, m.name),"
" m.node_id = coalesce(h.primary_id, h.old_primary_id), h.paused"
" FROM pg_stat_pgraft_ha h, pgraft_ha_member_list() m";

/* How the file "state" of a slot begins, in all versions of PostgreSQL (ReplicationSlotOnDisk). */
typedef struct SlotFile
{
	uint32		header[4];		/* magic, checksum, version and length */
	char		name[NAMEDATALEN];
	Oid			database;		/* InvalidOid for a physical slot */
} SlotFile;

static void warn_of_primary(PGconn *connection, const PGresult *members, int primary, int target,
							bool accepts_loss);
static void warn_of_gaps(PGconn *connection, const PGresult *members, int primary, int target);
static char *query_member(PGconn *connection, const PGresult *members, int row, const char *sql);
static bool has_logical_wal(PGconn *connection);
static int	find_row(const PGresult *members, int column);
static char *slots_on_disk(const char *data_directory, bool only_local);
static bool fails_over(const char *data_directory, const char *slot);
static void warn(const char *cause, const char *slots);

void
ctl_warn_of_slots(PGconn *connection, CtlSlotRisk risk, const char *member)
{
	PGresult   *members = ctl_try_query(connection, members_query, 1, &member, CTL_USER_TIMEOUT);
	int			primary = find_row(members, MEMBER_IS_PRIMARY);
	bool		means_self = member == NULL && risk == CTL_RISK_STOP;
	int			named = find_row(members, means_self ? MEMBER_IS_SELF : MEMBER_IS_NAMED);
	bool		has_successor = primary >= 0 && PQntuples(members) > 1 && (member == NULL || named >= 0);

	switch (risk)
	{
		case CTL_RISK_SWITCHOVER:
		case CTL_RISK_FAILOVER:
			/* a failover must not wait for a silent primary without a reason */
			if (has_successor && named != primary &&
				(risk == CTL_RISK_SWITCHOVER || has_logical_wal(connection)))
				warn_of_primary(connection, members, primary, named,
								risk == CTL_RISK_FAILOVER && member != NULL);
			if (has_successor && named != primary && risk == CTL_RISK_SWITCHOVER)
				warn_of_gaps(connection, members, primary, named);
			break;
		case CTL_RISK_STOP:
		case CTL_RISK_REMOVAL:
			if (has_successor && named == primary &&
				(risk == CTL_RISK_REMOVAL || find_row(members, CLUSTER_IS_PAUSED) < 0))
			{
				warn_of_primary(connection, members, primary, -1, false);
				warn_of_gaps(connection, members, primary, -1);
			}
			break;
		case CTL_RISK_CLONE:
			if (named >= 0 && named != primary)
				warn(psprintf("a new copy for member %s", PQgetvalue(members, named, MEMBER_ID)),
					 query_member(connection, members, named, SLOTS " AND NOT " IS_SYNCED));
			break;
	}
	PQclear(members);
}

void
ctl_connect_and_warn_of_slots(const CtlOptions *options, CtlSlotRisk risk, const char *member)
{
	PGconn	   *connection = ctl_connect_to_cluster(options);

	ctl_warn_of_slots(connection, risk, member);
	PQfinish(connection);
}

/*
 * Warns of the primary's slots that the target lacks.  With -1, each standby that answers must have them.
 * No copy survives a failover that accepts a loss.
 */
static void
warn_of_primary(PGconn *connection, const PGresult *members, int primary, int target, bool accepts_loss)
{
	char	   *slots = query_member(connection, members, primary, SLOTS " AND NOT " IS_SYNCED);
	char	   *lost = NULL;
	bool		is_known;

	if (slots == NULL && has_logical_wal(connection))
	{
		pg_log_warning("could not query the primary, member %s, for its logical replication slots",
					   PQgetvalue(members, primary, MEMBER_ID));
		pg_log_warning_detail("A change of the primary loses them, unless the next primary has ready copies.");
	}
	if (slots == NULL || slots[0] == '\0')
		return;

	/* names of slots have only letters, digits and underscores */
	for (int i = 0; i < PQntuples(members); i++)
	{
		char	   *lacking = i == primary || (target >= 0 && i != target) ? NULL :
			query_member(connection, members, i, psprintf("SELECT coalesce(pg_catalog.string_agg(n, ', ' ORDER BY n), '')"
														  " FROM pg_catalog.unnest('{%s}'::text[]) n WHERE n = ANY ('{%s}') OR NOT EXISTS"
														  " (SELECT FROM pg_catalog.pg_replication_slots s WHERE slot_name = n"
														  " AND NOT temporary AND " IS_SYNCED "%s)", slots, lost != NULL ? lost : "",
														  accepts_loss ? " AND false" : ""));

		lost = lacking != NULL ? lacking : lost;
		if (lost != NULL && strcmp(lost, slots) == 0)
			break;
	}

	/* without an answer, only the slots that never move are known to be lost */
	is_known = lost != NULL || accepts_loss;
	if (!is_known)
		lost = query_member(connection, members, primary, SLOTS " AND " IS_READY " IS NOT TRUE");
	warn("a change of the primary", lost != NULL ? lost : slots);
	if (!is_known && lost != NULL && strcmp(lost, slots) != 0)
	{
		pg_log_warning("could not query a standby for its copies of the logical replication slots");
		pg_log_warning_detail("A change of the primary loses them, unless the next primary has ready copies.");
	}
}

/* Warns of the permanent slots that are not ready on the target, or with -1 on a standby that answers. */
static void
warn_of_gaps(PGconn *connection, const PGresult *members, int primary, int target)
{
	char	   *slots = ctl_value(ctl_try_query(connection, "SELECT 1 WHERE pg_catalog.current_setting('pgraft.permanent_slots', true) <> ''",
												0, NULL, CTL_ANSWER_SECONDS)) == NULL ? NULL :
		query_member(connection, members, primary, "SELECT pg_catalog.string_agg(slot_name::text, ',')"
					 " FROM pg_catalog.pg_replication_slots WHERE slot_type = 'physical' AND " IS_READY);

	for (int i = 0; i < PQntuples(members) && slots != NULL; i++)
	{
		char	   *lacking = i == primary || (target >= 0 && i != target) ? NULL :
			query_member(connection, members, i, psprintf("SELECT pg_catalog.string_agg(slot_name, ', ' ORDER BY slot_name)"
														  " FROM pg_catalog.unnest(pg_catalog.string_to_array('%s', ',')) slot_name"
														  " WHERE " IS_READY " IS NOT TRUE", slots));

		if (lacking == NULL)
			continue;
		fflush(stdout);
		pg_log_warning("member %s has no ready copy of these permanent replication slots: %s",
					   PQgetvalue(members, i, MEMBER_ID), lacking);
		pg_log_warning_detail("If it becomes the primary now, their readers can have a gap.");
	}
}

/* Returns the only value that a member answers, or NULL. */
static char *
query_member(PGconn *connection, const PGresult *members, int row, const char *sql)
{
	CtlCandidate member = {
		.id = ctl_number_of(PQgetvalue(members, row, MEMBER_ID)),
		.address = ctl_endpoint(PQgetvalue(members, row, MEMBER_HOST), PQgetvalue(members, row, MEMBER_PORT))
	};
	CtlSearch	search;
	char	   *answer;

	if (PQgetvalue(members, row, MEMBER_IS_SELF)[0] == 't')
		return ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_ANSWER_SECONDS));
	search = ctl_search_from(connection);
	search.seconds = CTL_ANSWER_SECONDS;
	connection = ctl_log_in(&search, &member);
	answer = ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_ANSWER_SECONDS));
	PQfinish(connection);
	return answer;
}

static bool
has_logical_wal(PGconn *connection)
{
	return ctl_value(ctl_try_query(connection, "SELECT 1 WHERE 'logical' IN (pg_catalog.current_setting('wal_level'),"
								   " pg_catalog.current_setting('effective_wal_level', true))", 0, NULL, CTL_ANSWER_SECONDS)) != NULL;
}

/* Returns the first row in which the column is true, or -1. */
static int
find_row(const PGresult *members, int column)
{
	for (int i = 0; i < PQntuples(members); i++)
		if (PQgetvalue(members, i, column)[0] == 't')
			return i;
	return -1;
}

/* ----------------------------------------------------------------
 * The server of a data directory
 * ----------------------------------------------------------------
 */

/* The server may hang, so it is queried only if it has logical slots. */
void
ctl_warn_of_slots_at_stop(const char *data_directory)
{
	PGconn	   *connection = slots_on_disk(data_directory, false)[0] != '\0' ?
		ctl_connect_to_own(data_directory) : NULL;

	if (PQstatus(connection) == CONNECTION_OK)
	{
		ctl_find_schema(connection);
		ctl_warn_of_slots(connection, CTL_RISK_STOP, NULL);
	}
	PQfinish(connection);
}

void
ctl_warn_of_slots_at_repair(const char *data_directory)
{
	warn("a repair of this server", slots_on_disk(data_directory, true));
}

void
ctl_warn_of_slots_at_restore(const char *data_directory)
{
	CtlSearch	search = ctl_search_as_member(data_directory, CTL_NEEDS_SESSION, CTL_ANSWER_SECONDS);

	if (ctl_search_primary(&search) == CTL_PRIMARY_FOUND)
		warn("the restore", ctl_value(ctl_try_query(search.connection, SLOTS, 0, NULL, CTL_ANSWER_SECONDS)));
	PQfinish(search.connection);
}

/*
 * Returns the list of the logical slots in a data directory, whose server need not run.  only_local omits
 * those that fail over.
 */
static char *
slots_on_disk(const char *data_directory, bool only_local)
{
	char	  **names = ctl_list_directory(ctl_paths(data_directory)->slots);
	PQExpBuffer list = createPQExpBuffer();

	for (char **name = names; *name != NULL; name++)
	{
		FILE	   *file = fopen(psprintf("%s/pg_replslot/%s/state", data_directory, *name), "rb");
		SlotFile	slot;

		if (file == NULL)
			continue;
		if (fread(&slot, sizeof(slot), 1, file) == 1 && slot.database != InvalidOid &&
			!(only_local && fails_over(data_directory, *name)))
			appendPQExpBuffer(list, "%s%s", list->len > 0 ? ", " : "", *name);
		fclose(file);
	}
	ctl_free_list(names);
	return list->data;
}

/* Returns whether the slot's marker says that other members have it too. */
static bool
fails_over(const char *data_directory, const char *slot)
{
	FILE	   *file = fopen(psprintf("%s/pg_replslot/%s/" PGRAFT_SLOT_MARKER, data_directory, slot), "r");
	int			kind = file != NULL ? fgetc(file) : PGRAFT_SLOT_LOCAL;

	if (file != NULL)
		fclose(file);
	return kind != PGRAFT_SLOT_LOCAL;
}

/* Prints the warning, unless the list is NULL or empty. */
static void
warn(const char *cause, const char *slots)
{
	if (slots == NULL || slots[0] == '\0')
		return;
	fflush(stdout);
	pg_log_warning("%s loses these logical replication slots: %s", cause, slots);
	pg_log_warning_detail("Their consumers need a new slot and a new copy of the data.");
}
