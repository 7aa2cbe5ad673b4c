/*-------------------------------------------------------------------------
 *
 * problem_kinds.c
 *	  Table of the problems that a server can have: the name in the cluster document, and
 *	  the texts for the operator.
 *
 * See ha_problems.h.  A command in a hint can be pasted and solves the problem.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/problem_kinds.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include "utils/timestamp.h"

#include "pgraft/ha_problems.h"

#define WEEK (7 * 86400)

/* Detail and hint for one of the settings of standby_settings.c */
#define DIFFERS(setting) \
	"has " setting " = %s, and the primary has another value", \
	"\"pgraftctl config set " setting "=VALUE\" sets one value on all members, and \"pgraftctl restart --rolling\" puts it in force."

static const PgraftProblemKind *find_kind(const char *name);
static bool is_critical(const PgraftProblemKind *kind, int64 value);
static char *value_text(const PgraftProblemKind *kind, int64 value);

const PgraftProblemKind pgraft_problem_kinds[] = {
	{"rival", "cluster identity", PGRAFT_UNIT_NONE, 1,
		"has contact with members of another cluster of the same name, which may have its own primary",
		"Decide which cluster is the right one.  Stop the servers of the other cluster, empty their directories, and join them again."
	},
	{"twin", "cluster identity", PGRAFT_UNIT_COUNT, 0,
		"has refused a second server that runs as member %s",
		"The second server is a copy of that member's machine or disk, and takes no part in the cluster.  Stop it.  The server log of the member that refused it has its address."
	},
	{"hole", "archive", PGRAFT_UNIT_COUNT, 1,
		"may have a gap in the archive: it lacks %s WAL segments that the lost primary had not reported as archived",
		"Look for these segments in the archive.  The server log of that member names the first one.  If it is missing, take a new base backup now, because older backups cannot be recovered beyond the failover.  If the segments are in the archive, or the backup is from another server, remove the file \"archive_hole\" in that member's consensus directory."
	},
	{"archiver", "archive", PGRAFT_UNIT_NONE, 0,
		"cannot archive: \"archive_command\" fails",
		"The server log of that member says why.  WAL is kept until the command succeeds."
	},
	{"no_archive", "archive", PGRAFT_UNIT_NONE, 0,
		"does not archive WAL as the primary, although other members are set up to do so",
		"On that member, set \"archive_mode\" and \"archive_command\" or \"archive_library\" as on the others, and restart the server.  Then take a base backup if that member is the primary already."
	},
	{"unarchived", "archive", PGRAFT_UNIT_MB, 0,
		"has %s of WAL that is not archived yet",
		"The archive is too slow or does not answer.  See \"archive_command\" and pg_stat_archiver on that member."
	},
	{"disk", "disk space", PGRAFT_UNIT_PERCENT, 90,
		"has used %s of the disk of its data directory",
		"Free some disk space, or enlarge the disk.  A full disk stops the server."
	},
	{"wal_disk", "disk space", PGRAFT_UNIT_PERCENT, 90,
		"has used %s of the disk of \"pg_wal\"",
		"Free some disk space, or enlarge the disk.  A full disk stops the server."
	},
	{"space_disk", "disk space", PGRAFT_UNIT_PERCENT, 90,
		"has used %s of the disk of a tablespace",
		"\"df pg_tblspc/*/\" in the data directory of that member shows the disk.  Free some disk space, or enlarge the disk.  A standby stops when this disk is full."
	},
	{"kept_spaces", "disk space", PGRAFT_UNIT_COUNT, 0,
		"keeps new tablespaces (%s) in its data directory, because it could not use the directories that the primary has",
		"The server log of that member names the directories, and the command that moves each tablespace."
	},
	{"state_disk", "disk space", PGRAFT_UNIT_PERCENT, 90,
		"has used %s of the disk of \"pgraft.data_dir\"",
		"Free some disk space, or enlarge the disk.  With a full disk that member cannot vote or accept commands."
	},
	{"held", "held WAL", PGRAFT_UNIT_MB, 0,
		"keeps %s of WAL for replication slots, more than a quarter of the available space",
		"\"SELECT slot_name, active FROM pg_replication_slots ORDER BY restart_lsn\" on that member shows the slots.  Start the standby that needs the WAL, or drop its slot.  WAL beyond \"max_slot_wal_keep_size\" is removed, and then that standby must be cloned."
	},
	{"lost_slots", "held WAL", PGRAFT_UNIT_COUNT, 0,
		"has %s replication slots that lost their WAL, so their subscribers or standbys cannot go on",
		"\"SELECT slot_name FROM pg_replication_slots WHERE wal_status = 'lost'\" on that member shows the slots.  Drop them.  Each reader needs a new slot and a new copy.  To keep more WAL for slots, set \"max_slot_wal_keep_size\" on all members."
	},
	{"certificate", "certificates", PGRAFT_UNIT_TIME, WEEK,
		"has a certificate (\"pgraft.ssl_cert_file\") that expires %s",
		"Replace the file on that member, and run \"SELECT pg_reload_conf()\" there.  Other members refuse an expired certificate."
	},
	{"authority", "certificates", PGRAFT_UNIT_TIME, WEEK,
		"has an authority's certificate (\"pgraft.ssl_ca_file\") that expires %s",
		"On all members, add the new authority's certificate to this file before you replace the members' certificates."
	},
	{"crl", "certificates", PGRAFT_UNIT_TIME, WEEK,
		"has a list of revoked certificates (\"pgraft.ssl_crl_file\") that expires %s",
		"Replace the file on that member, and run \"SELECT pg_reload_conf()\" there.  An expired list still counts, but does not have the certificates that were revoked later."
	},
	{"server_certificate", "certificates", PGRAFT_UNIT_TIME, WEEK,
		"has a server certificate (\"ssl_cert_file\") that expires %s",
		"Replace the file on that member, and run \"SELECT pg_reload_conf()\" there.  Standbys and clients that verify certificates refuse an expired one."
	},
	{"paused", "replay", PGRAFT_UNIT_NONE, 0,
		"has paused replay",
		"\"SELECT pg_wal_replay_resume()\" on that member resumes replay."
	},
	{"stands", "replay", PGRAFT_UNIT_NONE, 0,
		"has not replayed anything for several seconds, although it has received WAL; usually a query blocks replay",
		"\"SELECT pid, xact_start, query FROM pg_stat_activity WHERE backend_type = 'client backend' ORDER BY xact_start\" on that member shows the oldest query first.  pg_cancel_backend(pid) ends a query."
	},
	{"behind", "replay", PGRAFT_UNIT_MB, 0,
		"must replay %s of WAL before it can become the primary",
		"The member catches up automatically, unless its disk is slower than the primary's."
	},
	{"delayed", "replay", PGRAFT_UNIT_SECONDS, 0,
		"replays WAL with a configured delay of %s",
		"To remove the delay, run \"ALTER SYSTEM SET recovery_min_apply_delay = 0\" and \"SELECT pg_reload_conf()\" on that member."
	},
	{"connections", "settings", PGRAFT_UNIT_COUNT, 0, DIFFERS("max_connections")},
	{"workers", "settings", PGRAFT_UNIT_COUNT, 0, DIFFERS("max_worker_processes")},
	{"senders", "settings", PGRAFT_UNIT_COUNT, 0, DIFFERS("max_wal_senders")},
	{"prepared", "settings", PGRAFT_UNIT_COUNT, 0, DIFFERS("max_prepared_transactions")},
	{"locks", "settings", PGRAFT_UNIT_COUNT, 0, DIFFERS("max_locks_per_transaction")},
	{"overruled", "settings", PGRAFT_UNIT_COUNT, 0,
		"has lines (%s) in its configuration files that have no effect",
		"\"SELECT * FROM pgraft_overruled_settings()\" on that member shows the lines, and what to do."
	},
	{"sorts", "sort order", PGRAFT_UNIT_NONE, 0,
		"has another version of the C library than the primary, and may sort text differently",
		"If that member becomes the primary, queries can miss rows, because indexes on text are in the order of the old primary.  Install the same release of the operating system on all members.  If that is not possible, run \"REINDEX DATABASE\" in each database right after the change of the primary."
	},
	{"logical", "logical slots", PGRAFT_UNIT_COUNT, 0,
		"has %s logical replication slots that do not move to the next primary",
		"After a failover or a switchover their subscribers need new slots and a new copy.  In PostgreSQL 17 and later, the next primary keeps slots that were created with failover = true."
	},
	{"maintenance", "maintenance", PGRAFT_UNIT_NONE, 0,
		"is in maintenance, and does not become the primary while another member can",
		"\"pgraftctl maintenance ID off\" ends the maintenance of a member."
	},
	{"poolers", "connection poolers", PGRAFT_UNIT_COUNT, 0,
		"gets no answer from %s of the poolers in \"pgraft.poolers\"",
		"Clients of these poolers notice a switchover.  The server log of that member names the poolers, and has the error."
	},
	{"pooler_login", "connection poolers", PGRAFT_UNIT_COUNT, 0,
		"may not pause %s of the poolers in \"pgraft.poolers\"",
		"The user must be in \"admin_users\" of the pooler, and its password in the password file (.pgpass) of that server's operating system user.  The server log of that member names the poolers, and has the error."
	},
	{"no_poolers", "connection poolers", PGRAFT_UNIT_NONE, 0,
		"has no \"pgraft.poolers\", although other members have",
		"Poolers do not pause for a switchover to that member.  Set \"pgraft.poolers\" there as on the others, and run \"SELECT pg_reload_conf()\"."
	},
	{PGRAFT_WAITS_FOR_RESTART, "settings", PGRAFT_UNIT_NONE, 0,
		"has a setting that waits for a restart",
		"\"pgraftctl restart --rolling --pending\" restarts the members that need it, one after the other."
	}
};

const int	pgraft_n_problem_kinds = lengthof(pgraft_problem_kinds);

bool
pgraft_next_problem(char **text, PgraftProblem *problem)
{
	char	   *word;

	while ((word = strsep(text, " ")) != NULL)
	{
		char	   *equals = strchr(word, '=');
		int64		value;

		if (equals == NULL)
			continue;
		*equals = '\0';
		problem->kind = find_kind(word);
		if (problem->kind == NULL)
			continue;
		value = (int64) strtoll(equals + 1, NULL, 10);
		problem->critical = is_critical(problem->kind, value);
		problem->detail = value_text(problem->kind, value);
		return true;
	}
	return false;
}

static const PgraftProblemKind *
find_kind(const char *name)
{
	int			i;

	for (i = 0; i < pgraft_n_problem_kinds; i++)
		if (strcmp(pgraft_problem_kinds[i].name, name) == 0)
			return &pgraft_problem_kinds[i];
	return NULL;
}

static bool
is_critical(const PgraftProblemKind *kind, int64 value)
{
	if (kind->critical == 0)
		return false;
	return kind->unit == PGRAFT_UNIT_TIME ? value - (int64) time(NULL) < kind->critical :
		value >= kind->critical;
}

/* The table's detail with the value in its place. */
static char *
value_text(const PgraftProblemKind *kind, int64 value)
{
	const char *place = strstr(kind->detail, "%s");
	char	   *shown = "";

	if (place == NULL)
		return pstrdup(kind->detail);
	switch (kind->unit)
	{
		case PGRAFT_UNIT_NONE:
			break;
		case PGRAFT_UNIT_COUNT:
			shown = psprintf(INT64_FORMAT, value);
			break;
		case PGRAFT_UNIT_PERCENT:
			shown = psprintf(INT64_FORMAT " %%", value);
			break;
		case PGRAFT_UNIT_MB:
			shown = psprintf(INT64_FORMAT " MB", value);
			break;
		case PGRAFT_UNIT_SECONDS:
			shown = psprintf(INT64_FORMAT " s", value);
			break;
		case PGRAFT_UNIT_TIME:
			shown = psprintf("on %s%s",
							 timestamptz_to_str(time_t_to_timestamptz((pg_time_t) value)),
							 value <= (int64) time(NULL) ? " (it has expired)" : "");
			break;
	}
	return psprintf("%.*s%s%s", (int) (place - kind->detail), kind->detail, shown, place + 2);
}
