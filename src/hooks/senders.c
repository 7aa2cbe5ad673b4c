/*-------------------------------------------------------------------------
 *
 * senders.c
 *	  Tracks which walsender serves which member, and what that member has confirmed.
 *
 * PostgreSQL tells its synchronous standbys apart by application_name.  So a broken
 * connection that it has not noticed and its replacement count as two standbys, and any
 * program that uses a member's name counts as one.  Nothing here relies on names.  A
 * member's walreceiver identifies itself with that member's secret (pgraft.standby in its
 * startup packet, secret.c), and its newest connection replaces the previous one.  Commits
 * wait only for these walsenders (commit_wait.c).
 *
 * A newcomer may connect before this server has its fingerprint.  Its claim is kept.  Once
 * the fingerprint is there, that connection is ended, and the next one counts.
 *
 * Processes:
 *	walreceiver		names itself
 *	walsender		registers itself when it has authenticated its client
 *	"pgraft ha"		reads a member's position
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/senders.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "utils/guc.h"

#include "pgraft/hooks.h"
#include "pgraft/request.h"
#include "pgraft/settings.h"

#define NONMEMBER_MS 3000		/* for a newcomer to announce itself */

static void register_sender(const char *value, void *extra);
static bool read_claim(const char *value, PgraftHaClaim *claim);
static bool is_proved_now(const PgraftHaClaim *claim);
static bool is_proved(PgraftHaDocument *document, const PgraftHaClaim *claim);
static pid_t insert_sender(uint64 sender);
static void end_older(pid_t older, uint64 newer);
static uint64 sender_at(int entry);
static void forget_sender(int code, Datum arg);

static char *standby = NULL;	/* pgraft.standby: member:secret */

void
pgraft_ha_define_standby(void)
{
	DefineCustomStringVariable(PGRAFT_HA_STANDBY,
							   "Tells a primary which member a replication connection belongs to.",
							   "Members set this value automatically.",
							   &standby,
							   "",
							   PGC_BACKEND,
							   GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL |
							   GUC_SUPERUSER_ONLY,
							   NULL, register_sender, NULL);
}

/*
 * Puts a harmless value before the secret.  A majority that was upgraded by mistake beside a primary of
 * release 1.0 dials that primary until it is replaced, and that release would log the secret as an invalid
 * integer.  It ends the connection at the first value instead.  Later ones search for the lowercase name.
 */
char *
pgraft_ha_own_options(void)
{
	char		secret[PGRAFT_HA_SECRET_SIZE];

	pgraft_ha_own_secret(secret);
	return psprintf("-c PGRAFT.STANDBY=upgrade_pgraft_on_all_members -c " PGRAFT_HA_STANDBY "=%d:%s",
					pgraft_node_id, secret);
}

/*
 * Assign hook of pgraft.standby: registers this walsender for its member, or keeps its
 * claim if the secret is not known yet.  An invalid value is not logged, because it may be
 * a member's secret.
 */
static void
register_sender(const char *value, void *extra)
{
	PgraftHaClaim claim;
	pid_t		older = 0;
	bool		proved;
	int			i;

	(void) extra;
	if (value == NULL || !am_walsender || pgraft_ha_shared == NULL || !read_claim(value, &claim))
		return;
	proved = is_proved_now(&claim);
	on_shmem_exit(forget_sender, (Datum) 0);
	SpinLockAcquire(&pgraft_ha_shared->senders_lock);
	if (proved)
		older = insert_sender(claim.sender);
	else
	{
		for (i = 0; i < (int) lengthof(pgraft_ha_shared->claims) - 1; i++)
			if (pgraft_ha_shared->claims[i].sender == 0)
				break;
		pgraft_ha_shared->claims[i] = claim;
	}
	SpinLockRelease(&pgraft_ha_shared->senders_lock);
	end_older(older, claim.sender);
}

bool
pgraft_ha_claims_membership(const char *options)
{
	return options != NULL && strstr(options, PGRAFT_HA_STANDBY "=") != NULL;
}

uint32
pgraft_ha_proved_member(const char *options)
{
	const char *value = options != NULL ? strstr(options, PGRAFT_HA_STANDBY "=") : NULL;
	PgraftHaClaim claim;

	if (value == NULL)
		return 0;
	value += strlen(PGRAFT_HA_STANDBY "=");
	return read_claim(pnstrdup(value, strcspn(value, " ")), &claim) && is_proved_now(&claim) ?
		(uint32) (claim.sender >> 32) : 0;
}

/* Parses "member:secret" into a claim of this process.  Returns false if the value is malformed. */
static bool
read_claim(const char *value, PgraftHaClaim *claim)
{
	char	   *rest;
	unsigned long member = strtoul(value, &rest, 10);

	if (member == 0 || member > PG_INT32_MAX || *rest != ':')
		return false;
	claim->sender = (uint64) member << 32 | (uint32) MyProcPid;
	pgraft_ha_fingerprint(rest + 1, claim->fingerprint);
	return true;
}

/* Returns whether the current document confirms a claim. */
static bool
is_proved_now(const PgraftHaClaim *claim)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	bool		proved;

	pgraft_ha_read_document(document);
	proved = is_proved(document, claim);
	pfree(document);
	return proved;
}

/* Returns whether the claim has the fingerprint that the document lists for its member. */
static bool
is_proved(PgraftHaDocument *document, const PgraftHaClaim *claim)
{
	const PgraftHaMember *member = pgraft_ha_find_member(document, (uint32) (claim->sender >> 32));

	return member != NULL && member->fingerprint[0] != '\0' &&
		strcmp(member->fingerprint, claim->fingerprint) == 0;
}

/*
 * Registers a walsender for its member.  Returns the pid of the walsender that it replaces,
 * or 0.  The caller holds senders_lock.
 */
static pid_t
insert_sender(uint64 sender)
{
	pid_t		older = 0;
	int			entry = -1;
	int			i;

	for (i = 0; i < (int) lengthof(pgraft_ha_shared->senders); i++)
	{
		uint64		other = pg_atomic_read_u64(&pgraft_ha_shared->senders[i]);

		if (other >> 32 == sender >> 32)
		{
			older = (pid_t) (uint32) other;
			entry = i;
			break;
		}
		if (other == 0 && entry < 0)
			entry = i;
	}
	if (entry >= 0)
		pg_atomic_write_u64(&pgraft_ha_shared->senders[entry], sender);
	return older;
}

/*
 * Terminates a member's previous walsender.  A broken connection is noticed only after
 * wal_sender_timeout, and would hold the member's replication slot until then.
 */
static void
end_older(pid_t older, uint64 newer)
{
	if (older != 0 && older != (pid_t) (uint32) newer && kill(older, SIGTERM) == 0)
		ereport(LOG,
				(errmsg("pgraft terminates walsender %d: member %u has a newer connection",
						(int) older, (uint32) (newer >> 32))));
}

void
pgraft_ha_admit_members(PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < (int) lengthof(pgraft_ha_shared->claims); i++)
	{
		PgraftHaClaim *entry = &pgraft_ha_shared->claims[i];
		PgraftHaClaim claim;
		bool		is_there;

		SpinLockAcquire(&pgraft_ha_shared->senders_lock);
		claim = *entry;
		SpinLockRelease(&pgraft_ha_shared->senders_lock);
		if (claim.sender == 0 || !is_proved(document, &claim))
			continue;
		SpinLockAcquire(&pgraft_ha_shared->senders_lock);
		is_there = entry->sender == claim.sender;
		if (is_there)
			entry->sender = 0;
		SpinLockRelease(&pgraft_ha_shared->senders_lock);
		if (is_there && kill((pid_t) (uint32) claim.sender, SIGTERM) == 0)
			ereport(LOG,
					(errmsg("pgraft terminates walsender %d: the secret of member %u is known now, and its next connection counts",
							(int) (uint32) claim.sender, (uint32) (claim.sender >> 32))));
	}
}

/* Removes this walsender's registration or claim at process exit. */
static void
forget_sender(int code, Datum arg)
{
	int			i;

	(void) code;
	(void) arg;
	SpinLockAcquire(&pgraft_ha_shared->senders_lock);
	for (i = 0; i < (int) lengthof(pgraft_ha_shared->senders); i++)
	{
		if ((uint32) pg_atomic_read_u64(&pgraft_ha_shared->senders[i]) == (uint32) MyProcPid)
			pg_atomic_write_u64(&pgraft_ha_shared->senders[i], 0);
		if ((uint32) pgraft_ha_shared->claims[i].sender == (uint32) MyProcPid)
			pgraft_ha_shared->claims[i].sender = 0;
	}
	SpinLockRelease(&pgraft_ha_shared->senders_lock);
}

void
pgraft_ha_standby_positions(uint32 member, XLogRecPtr *positions)
{
	pid_t		pid = pgraft_ha_sender_of(member);
	PgraftWalsender sender;
	int			i;

	memset(positions, 0, sizeof(sender.positions));
	for (i = 0; pid != 0 && i < max_wal_senders; i++)
	{
		if (!pgraft_read_walsender(i, &sender) || sender.pid != pid)
			continue;
		if (sender.streams)
			memcpy(positions, sender.positions, sizeof(sender.positions));
		return;
	}
}

/* Returns the entry with this index, counting first the senders and then the claims. */
static uint64
sender_at(int entry)
{
	return entry < PGRAFT_HA_MAX_MEMBERS ?
		pg_atomic_read_u64(&pgraft_ha_shared->senders[entry]) :
		pgraft_ha_shared->claims[entry - PGRAFT_HA_MAX_MEMBERS].sender;
}

/*
 * Allows each unknown server a few seconds, because a newcomer may stream before the
 * cluster has heard of it.  A removed server that does not know of its removal would keep
 * streaming, and hold its slot.  A client that claims to be a member without proof is
 * logged and served like any other, but does not count for commits.
 */
bool
pgraft_ha_end_nonmember_senders(PgraftHaDocument *document)
{
	static uint64 nonmembers[2 * PGRAFT_HA_MAX_MEMBERS];	/* as in senders */
	static uint64 logged[2 * PGRAFT_HA_MAX_MEMBERS];
	static raft_time since[2 * PGRAFT_HA_MAX_MEMBERS];
	raft_time	now = pgraft_monotonic_ms();
	bool		ended = false;
	int			i;

	for (i = 0; i < (int) lengthof(nonmembers); i++)
	{
		uint64		sender = sender_at(i);
		uint32		member = (uint32) (sender >> 32);
		int			pid = (int) (uint32) sender;
		bool		known = pgraft_ha_find_member(document, member) != NULL;

		if (sender == 0 || (known && i < PGRAFT_HA_MAX_MEMBERS))
			nonmembers[i] = 0;
		else if (nonmembers[i] != sender)
		{
			nonmembers[i] = sender;
			since[i] = now;
		}
		else if (now - since[i] < NONMEMBER_MS)
			continue;
		else if (known && logged[i] != sender)
		{
			logged[i] = sender;
			ereport(LOG,
					(errmsg("pgraft does not count walsender %d for commits: its client claims to be member %u but does not have the secret of that member",
							pid, member)));
		}
		else if (!known && kill(pid, SIGTERM) == 0)
		{
			ended = true;
			ereport(LOG,
					(errmsg("pgraft terminates walsender %d: member %u is no longer in the cluster", pid, member)));
		}
	}
	return ended;
}

XLogRecPtr
pgraft_ha_standby_flush(uint32 member)
{
	XLogRecPtr	positions[NUM_SYNC_REP_WAIT_MODE];

	pgraft_ha_standby_positions(member, positions);
	return positions[SYNC_REP_WAIT_FLUSH];
}

PgraftStandbyProgress
pgraft_ha_member_progress(uint32 member)
{
	XLogRecPtr	positions[NUM_SYNC_REP_WAIT_MODE];
	PgraftPositionReport report;

	pgraft_ha_standby_positions(member, positions);
	pgraft_ha_read_position_report(member, &report);
	if (positions[SYNC_REP_WAIT_FLUSH] == InvalidXLogRecPtr && report.streams && report.relay != 0 &&
		pgraft_report_is_fresh(&report, pgraft_monotonic_ms()) &&
		report.wal_epoch == pg_atomic_read_u64(&pgraft_ha_shared->serving_epoch))
		return (PgraftStandbyProgress) {report.flushed_lsn, report.replayed_lsn};
	return (PgraftStandbyProgress) {positions[SYNC_REP_WAIT_FLUSH], positions[SYNC_REP_WAIT_APPLY]};
}
