/*-------------------------------------------------------------------------
 *
 * ha_views.c
 *	  The functions behind the views of HA mode: this server's state, the data members, and
 *	  the history of epochs.
 *
 * They read shared memory only, and return no rows outside HA mode.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/ha_views.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/pg_lsn.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/epoch_kinds.h"
#include "pgraft/ha.h"
#include "pgraft/health.h"
#include "pgraft/positions.h"
#include "pgraft/processes.h"
#include "pgraft/settings.h"

#include "ha_views.h"
#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_stat_ha);
PG_FUNCTION_INFO_V1(pgraft_sql_ha_member_list);
PG_FUNCTION_INFO_V1(pgraft_sql_ha_history);

static Datum array_of_ids(const PgraftHaSyncSet *set);
static void member_name(const PgraftMembers *members, uint32 id, char *name);

/* One row in HA mode, none otherwise. */
Datum
pgraft_sql_stat_ha(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;
	PgraftHaLocal local;
	PgraftHaWalEnd end;
	PgraftRow	row;
	int64		lease;
	bool		is_missed;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	document = pgraft_copy_document();
	pgraft_ha_read_local(&local);
	is_missed = document->missed_at != 0 && document->abort_reason[0] != '\0';
	end = pgraft_own_wal_end(&local);
	lease = (int64) pg_atomic_read_u64(&pgraft_ha_shared->fence_until) - pgraft_boottime_us();

	pgraft_row_begin(&row);
	pgraft_row_int(&row, pgraft_node_id);
	pgraft_row_string(&row, pgraft_ha_own_role(document, &local));
	pgraft_row_timestamp(&row, local.role_since);
	pgraft_row_string(&row, local.action);
	pgraft_row_string(&row, local.failure);
	pgraft_row_bool(&row, pgraft_is_working_primary());
	if (RecoveryInProgress())
		pgraft_row_null(&row);
	else
		pgraft_row_float(&row, lease > 0 ? (double) lease / 1000.0 : 0.0);

	pgraft_row_u64(&row, document->epoch);
	pgraft_row_string(&row, pgraft_ha_phase_name(document->phase));
	pgraft_row_id(&row, document->primary);
	pgraft_row_id(&row, document->old_primary);
	pgraft_row_bool(&row, document->paused);
	pgraft_row_bool(&row, pgraft_ha_shared->document_loaded != 0);
	pgraft_row_int(&row, document->sync.k);
	pgraft_row_datum(&row, array_of_ids(&document->sync));
	if (document->next_sync.n > 0)
	{
		pgraft_row_int(&row, document->next_sync.k);
		pgraft_row_datum(&row, array_of_ids(&document->next_sync));
	}
	else
	{
		pgraft_row_null(&row);
		pgraft_row_null(&row);
	}
	pgraft_row_u64(&row, document->sync_generation);
	pgraft_row_u64(&row, local.sync_generation);
	pgraft_row_id(&row, document->switchover_from);
	pgraft_row_id(&row, document->switchover_target);
	pgraft_row_timestamp(&row, pgraft_timestamp_of_unix(document->scheduled_at));
	pgraft_row_id(&row, document->scheduled_target);
	pgraft_row_string(&row, pgraft_ha_mode_name(document->mode));
	pgraft_row_int(&row, document->wanted_k);
	pgraft_row_u64(&row, document->maximum_lag);
	pgraft_row_lsn(&row, document->primary_lsn);
	pgraft_row_timestamp(&row, pgraft_timestamp_of_unix(document->primary_lsn_at));

	pgraft_row_id(&row, local.promoted_epoch);
	pgraft_row_id(&row, end.epoch);
	pgraft_row_id(&row, end.timeline);
	pgraft_row_lsn(&row, end.lsn);
	pgraft_row_id(&row, pg_atomic_read_u64(&pgraft_ha_shared->open_epoch));
	pgraft_row_u64(&row, pg_atomic_read_u64(&pgraft_ha_shared->guarded));
	pgraft_row_u64(&row, pg_atomic_read_u64(&pgraft_ha_shared->refused));
	pgraft_row_int(&row, pgraft_read_commit_waits().n);
	pgraft_row_u64(&row, pgraft_ha_failover_timeout(document, (raft_time) pgraft_failover_timeout));
	pgraft_row_u64(&row, pgraft_ha_stall_timeout(document, (raft_time) pgraft_stall_timeout));
	pgraft_row_int(&row, (int) document->backoff_steps);
	pgraft_row_timestamp(&row, pgraft_timestamp_of_unix(is_missed ? document->missed_at : 0));
	if (is_missed)
		pgraft_row_string(&row, document->abort_reason);
	else
		pgraft_row_null(&row);
	pgraft_row_store(&row, fcinfo);
	return (Datum) 0;
}

static Datum
array_of_ids(const PgraftHaSyncSet *set)
{
	Datum		ids[PGRAFT_HA_MAX_MEMBERS];
	int			n = 0;
	int			i;

	for (i = 0; i < set->n; i++)
	{
		if ((set->members[i] & PGRAFT_HA_GONE) == 0)
			ids[n++] = Int32GetDatum((int32) set->members[i]);
	}
	return PointerGetDatum(construct_array(ids, n, INT4OID, sizeof(int32), true, TYPALIGN_INT));
}

/* One row for each data member. */
Datum
pgraft_sql_ha_member_list(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;
	PgraftMembers members;
	int			i;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	document = pgraft_copy_document();
	pgraft_read_members(&members);
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		bool		is_primary = member->id == document->primary;
		pid_t		sender = pgraft_ha_sender_of(member->id);
		char		name[RAFT_NAME_SIZE];
		PgraftRow	row;

		member_name(&members, member->id, name);
		pgraft_row_begin(&row);
		pgraft_row_int(&row, (int) member->id);
		pgraft_row_string(&row, name);
		pgraft_row_string(&row, member->host);
		pgraft_row_int(&row, (int) member->port);
		pgraft_row_string(&row, is_primary ? "primary" : "standby");
		pgraft_row_string(&row, is_primary || (member->id == document->relay &&
											   member->state == PGRAFT_HA_MEMBER_STREAMING) ?
						  pgraft_ha_phase_name(document->phase) :
						  pgraft_ha_member_state_name(member->state));
		pgraft_row_bool(&row, pgraft_ha_set_contains(&document->sync, member->id) ||
						pgraft_ha_set_contains(&document->next_sync, member->id));
		pgraft_row_int(&row, member->priority);
		pgraft_row_bool(&row, member->reported);
		if (member->reported)
		{
			pgraft_row_u64(&row, member->wal_epoch);
			pgraft_row_id(&row, member->timeline);
			pgraft_row_datum(&row, LSNGetDatum((XLogRecPtr) member->lsn));
		}
		else
		{
			pgraft_row_null(&row);
			pgraft_row_null(&row);
			pgraft_row_null(&row);
		}
		pgraft_row_bool(&row, member->delayed);
		if (sender != 0)
			pgraft_row_int(&row, (int) sender);
		else
			pgraft_row_null(&row);
		pgraft_row_bool(&row, member->is_held);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

static void
member_name(const PgraftMembers *members, uint32 id, char *name)
{
	int			i;

	snprintf(name, RAFT_NAME_SIZE, "node%u", id);
	for (i = 0; i < members->n_members; i++)
	{
		if (members->members[i].member.id == id && members->members[i].member.name[0] != '\0')
			strlcpy(name, members->members[i].member.name, RAFT_NAME_SIZE);
	}
}

Datum
pgraft_sql_ha_history(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;
	int			i;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	document = pgraft_copy_document();
	for (i = 0; i < document->n_history; i++)
	{
		const PgraftHaEpoch *entry = &document->history[i];
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_u64(&row, entry->epoch);
		pgraft_row_string(&row, entry->reason);
		pgraft_row_id(&row, entry->old_primary);
		pgraft_row_id(&row, entry->new_primary);
		pgraft_row_bool(&row, entry->promoted);
		pgraft_row_timestamp(&row, pgraft_timestamp_of_unix(entry->began_at));
		pgraft_row_timestamp(&row, pgraft_timestamp_of_unix(entry->ended_at));
		if (entry->promoted && entry->duration > 0)
			pgraft_row_float(&row, (double) entry->duration / 1000.0);
		else
			pgraft_row_null(&row);
		pgraft_row_id(&row, entry->timeline);
		if (entry->promoted)
			pgraft_row_datum(&row, LSNGetDatum((XLogRecPtr) entry->fork_lsn));
		else
			pgraft_row_null(&row);
		/* that no WAL is known to be missing does not mean that none is */
		if (entry->lagged && (entry->lag > 0 || entry->is_counted))
			pgraft_row_u64(&row, entry->lag);
		else
			pgraft_row_null(&row);
		pgraft_row_string(&row, pgraft_ha_cause_of(entry));
		pgraft_row_bool(&row, pgraft_epoch_accepts_loss(entry));
		pgraft_row_bool(&row, entry->is_takeover);
		if (entry->is_counted)
			pgraft_row_u64(&row, entry->lost_commits);
		else
			pgraft_row_null(&row);
		pgraft_row_string(&row, pgraft_epoch_rules(entry)->name);
		if (entry->archive_replay != PGRAFT_REPLAY_NONE)
			pgraft_row_string(&row, pgraft_ha_archive_replay_name(entry->archive_replay));
		else
			pgraft_row_null(&row);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

const char *
pgraft_ha_cause_of(const PgraftHaEpoch *entry)
{
	return entry->promoted && entry->new_primary == 0 ? "source" : pgraft_ha_cause_name(entry->cause);
}

TimestampTz
pgraft_timestamp_of_unix(int64 microseconds)
{
	if (microseconds == 0)
		return 0;
	return microseconds - PGRAFT_UNIX_EPOCH_OFFSET;
}
