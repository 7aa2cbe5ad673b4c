/*-------------------------------------------------------------------------
 *
 * transactions.c
 *	  Checks for wraparound, and names the transactions that cause it or keep a standby closed.
 *
 * Everything is read from shared memory without locks on the processes, so a name can be out of date.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/transactions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/multixact.h"
#include "access/slru.h"
#include "access/transam.h"
#include "access/twophase.h"
#include "access/xlog.h"
#include "postmaster/autovacuum.h"
#include "replication/slot.h"
#include "storage/fd.h"

#include "pgraft/compat.h"
#include "pgraft/processes.h"
#include "pgraft/slot_copies.h"

#include "internal.h"

#define WARNING_PERCENT 50
#define CRITICAL_PERCENT 98
#define RECENT 100000			/* transactions */
#define FEEDBACK_LAG 10000000	/* transactions */
#define ALL_IDS (UINT64CONST(1) << 31)
#define VACUUM_HINT "Run \"vacuumdb --all\" on the primary, and correct any error that it reports."

/* What keeps vacuum from freezing rows. */
typedef struct Holder
{
	TransactionId xid;
	const char *name;
	const char *cure;
} Holder;

static void check_ids(HealthContext *context, const char *ids, uint64 percent, int threshold, Oid database,
					  const Holder *holder);
static int	warning_percent(int freeze_max_age);
static uint64 count_members(MultiXactId oldest, MultiXactId next, uint64 next_offset);
static Holder find_oldest_holder(void);
static void consider_processes(Holder *oldest, bool snapshots);
static void consider(Holder *oldest, TransactionId xid, const char *name, const char *cure);

/* A standby knows the counters too, as of its last checkpoint record. */
void
pgraft_check_wraparound(HealthContext *context)
{
	Holder		holder = {0};
	const Holder *cause = NULL;
	MultiXactId next_multi;
	MultiXactId oldest_multi;
	MultiXactOffset next_offset;
	Oid			database;
	Oid			multi_database;
	TransactionId next;
	uint32		age;

	if (context->local.role != PGRAFT_HA_ROLE_PRIMARY && context->local.role != PGRAFT_HA_ROLE_STANDBY)
		return;
	LWLockAcquire(XidGenLock, LW_SHARED);
	next = XidFromFullTransactionId(PgraftTransamVariables->nextXid);
	age = next - PgraftTransamVariables->oldestXid;
	database = PgraftTransamVariables->oldestXidDB;
	LWLockRelease(XidGenLock);
	if (!RecoveryInProgress())
		holder = find_oldest_holder();
	MultiXactGetCheckptMulti(false, &next_multi, &next_offset, &oldest_multi, &multi_database);

	/* a recent holder is not the cause */
	if (holder.name != NULL && (int32) (next - holder.xid) >= (int32) Max(age / 2, RECENT))
		cause = &holder;
	context->fine = "Transaction IDs and multixacts are far from wraparound.";
	check_ids(context, "transaction IDs", age * UINT64CONST(100) / ALL_IDS,
			  warning_percent(autovacuum_freeze_max_age), database, cause);
	check_ids(context, "multixact IDs", (next_multi - oldest_multi) * UINT64CONST(100) / ALL_IDS,
			  warning_percent(autovacuum_multixact_freeze_max_age), multi_database, cause);
	check_ids(context, "multixact members", count_members(oldest_multi, next_multi, next_offset) * 50 / ALL_IDS,
			  WARNING_PERCENT + 10, multi_database, cause);
}

/* Adds a finding if the threshold is reached.  `holder` is NULL if only vacuum is behind. */
static void
check_ids(HealthContext *context, const char *ids, uint64 percent, int threshold, Oid database,
		  const Holder *holder)
{
	PgraftFinding *finding;

	if (percent < (uint64) threshold)
		return;
	finding = FIND(context, PGRAFT_CODE_WRAPAROUND, 0, psprintf("%d %% of the %s", (int) percent, ids),
				   holder != NULL ? psprintf("The oldest holder is %s.", holder->name) :
				   psprintf("The oldest are in %s, which vacuum has not frozen.", pgraft_health_database(database)),
				   holder != NULL ? psprintf("%s  " VACUUM_HINT, holder->cure) : RecoveryInProgress() ?
				   "\"pgraftctl status\" on the primary names any slot or transaction that holds them." : VACUUM_HINT);
	if (percent >= CRITICAL_PERCENT)
		finding->severity = PGRAFT_CRITICAL;
}

/* Returns from which percentage on to warn.  An age at which autovacuum has only just begun is normal. */
static int
warning_percent(int freeze_max_age)
{
	int			normal = (int) (freeze_max_age * UINT64CONST(100) / ALL_IDS);

	return Min(Max(WARNING_PERCENT, normal + 10), CRITICAL_PERCENT - 2);
}

/*
 * Returns how many of the 2^32 multixact members are in use, or 0 if that is unknown.  PostgreSQL does not
 * export the offset of the oldest multixact, so it is read from its file.  Since 19 there is no limit.
 */
static uint64
count_members(MultiXactId oldest, MultiXactId next, uint64 next_offset)
{
	const uint32 per_segment = BLCKSZ / sizeof(uint32) * SLRU_PAGES_PER_SEGMENT;
	uint32		offset = 0;
	int			fd;

	if (sizeof(MultiXactOffset) != sizeof(uint32) || oldest == next)
		return 0;
	fd = open(psprintf("pg_multixact/offsets/%04X", oldest / per_segment), O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	if (pread(fd, &offset, sizeof(offset), (off_t) (oldest % per_segment * sizeof(offset))) != sizeof(offset))
		offset = 0;
	close(fd);
	return offset == 0 ? 0 : (uint32) (next_offset - offset);
}

/* Returns the slot, session or prepared transaction with the oldest transaction ID.  Its name may be NULL. */
static Holder
find_oldest_holder(void)
{
	Holder		oldest = {0};

	/*
	 * each snapshot is as old as the oldest transaction, which is then the
	 * cause
	 */
	consider_processes(&oldest, false);
	consider_processes(&oldest, true);
	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		const char *name = NameStr(slot->data.name);
		bool		is_own = strncmp(name, PGRAFT_HA_SLOT_PREFIX, strlen(PGRAFT_HA_SLOT_PREFIX)) == 0;
		const char *cure = is_own ? "End the oldest query on that standby, and advance or drop any logical slot there." :
			psprintf("Let its consumer catch up, or run \"SELECT pg_drop_replication_slot('%s')\".", name);

		if (!slot->in_use || pgraft_slot_is_invalid(slot) || strcmp(name, PGRAFT_CATALOG_SLOT) == 0)
			continue;
		name = psprintf(is_own ? "the standby with replication slot \"%s\"" : "replication slot \"%s\"", name);
		consider(&oldest, slot->effective_xmin, name, cure);

		/*
		 * pgraft's slots also hold back what logical slots need, a little
		 * longer than those do
		 */
		consider(&oldest, slot->effective_catalog_xmin +
				 (is_own && TransactionIdIsNormal(slot->effective_catalog_xmin) ? FEEDBACK_LAG : 0),
				 name, cure);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return oldest;
}

/* Considers the transaction IDs of all processes and prepared transactions, or else their snapshots. */
static void
consider_processes(Holder *oldest, bool snapshots)
{
	for (int i = 0; i < pgraft_transaction_entries(); i++)
	{
		PgraftTransaction transaction = pgraft_read_transaction(i);
		int			pid = transaction.pid;
		TransactionId xid = snapshots ? transaction.xmin : transaction.xid;

		if (!TransactionIdIsNormal(xid) ||
			(snapshots && (pid == 0 || transaction.is_vacuum)))
			continue;
		if (pid == 0)
			consider(oldest, xid, psprintf("the prepared transaction %u", xid),
					 "Commit it or roll it back: see pg_prepared_xacts.");
		else
			consider(oldest, xid, psprintf("process %d", pid),
					 psprintf("End its transaction, or run \"SELECT pg_terminate_backend(%d)\".", pid));
	}
}

/* Replaces the oldest holder if this one is older. */
static void
consider(Holder *oldest, TransactionId xid, const char *name, const char *cure)
{
	if (TransactionIdIsNormal(xid) && (oldest->name == NULL || TransactionIdPrecedes(xid, oldest->xid)))
		*oldest = (Holder) {xid, name, cure};
}

void
pgraft_name_overflowed_transaction(HealthContext *context)
{
	int			entries = pgraft_transaction_entries();
	Holder		oldest = {0};
	ListCell   *cell;

	for (int i = 0; i < entries && context->findings != NIL && !RecoveryInProgress(); i++)
	{
		PgraftTransaction transaction = pgraft_read_transaction(i);
		TransactionId xid = transaction.xid;
		int			pid = transaction.pid;

		if (transaction.has_overflowed)
			consider(&oldest, xid, pid != 0 ? psprintf("transaction %u of process %d", xid, pid) :
					 psprintf("the prepared transaction %u", xid),
					 pid != 0 ? psprintf("run \"SELECT pg_terminate_backend(%d)\"", pid) : "roll it back");
	}
	foreach(cell, context->findings)
	{
		PgraftFinding *finding = lfirst(cell);

		if (finding->rule->code != PGRAFT_CODE_NO_CONNECTIONS || RecoveryInProgress())
			continue;
		if (oldest.name != NULL)
			finding->detail = psprintf("%s: %s", finding->detail, oldest.name);
		finding->hint = oldest.name == NULL ? "That transaction has ended.  \"CHECKPOINT\" here opens the standby at once." :
			psprintf("Wait until that transaction ends, or %s here.  \"CHECKPOINT\" then opens the standby at once.",
					 oldest.cure);
	}
}
