/*-------------------------------------------------------------------------
 *
 * sender_slots.c
 *	  Gives members a WAL sender even if other clients have taken all of max_wal_senders.
 *
 * PostgreSQL refuses a walsender for which no process structure is free, before it knows
 * the client.  So there are a few spare structures (recovery_shmem.c), and the limit is
 * applied here instead: after authentication, and before the walsender takes one of the
 * max_wal_senders entries of WalSndCtl.  Each walsender must hold a sender slot until it
 * has freed that entry.  Sender slots have nothing to do with replication slots.
 *
 * No slot is kept empty, so other clients can use all that members do not need.  If none is
 * free, a member terminates its own older connection, or else the newest client of the
 * lowest rank.  Any other client is refused, as it is by PostgreSQL.
 *
 * The slots also record which client each walsender serves.
 *
 * Runs in walsenders, on the primary and on standbys.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/sender_slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include <signal.h>

#include "common/hashfn.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/acl.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/shmem.h"

#define POLL_MS 2				/* between two polls for a free slot */
#define ENDING_MS 1000			/* for a walsender to end; then another is
								 * ended */
#define ATTEMPTS 3

typedef enum Rank
{
	RANK_OTHER,
	RANK_COPY,					/* has a member's role: pgraftctl copies this
								 * server */
	RANK_MEMBER					/* has a member's secret */
} Rank;

typedef struct SenderSlot
{
	pid_t		pid;			/* 0 = free */
	Rank		rank;
	uint32		member;			/* by its secret or its role; 0 = none */
	raft_time	since;
	raft_time	ended_at;		/* when it was signalled to exit; 0 = it was
								 * not */
	uint32		client;			/* hash of its role, host and application */
	bool		sent_backup;	/* it has begun a base backup whose WAL may
								 * pass */
} SenderSlot;

typedef struct SenderSlots
{
	slock_t		lock;
	SenderSlot	at[FLEXIBLE_ARRAY_MEMBER];	/* max_wal_senders */
} SenderSlots;

static void admit_sender(Port *port, int status);
static uint32 hash_client(const Port *port);
static bool has_member_role(const char *user);
static bool take_sender_slot(const SenderSlot *mine);
static bool is_ending(raft_time now);
static bool end_another(const SenderSlot *mine);
static bool yields_before(const SenderSlot *slot, const SenderSlot *other, const SenderSlot *mine);
static void release_sender_slot(int code, Datum arg);
static void end_without_waiting(ErrorData *error);

static ClientAuthentication_hook_type previous_authentication = NULL;
static emit_log_hook_type previous_log_hook = NULL;
static SenderSlots *sender_slots = NULL;
static SenderSlot *own_sender_slot = NULL;

void
pgraft_ha_install_sender_slots(void)
{
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = admit_sender;
	previous_log_hook = emit_log_hook;
	emit_log_hook = end_without_waiting;
}

Size
pgraft_ha_sender_slots_size(void)
{
	return MAXALIGN(offsetof(SenderSlots, at) + (Size) max_wal_senders * sizeof(SenderSlot));
}

void
pgraft_ha_create_sender_slots(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	sender_slots = ShmemInitStruct("pgraft walsenders", pgraft_ha_sender_slots_size(), &found);
	if (!found)
	{
		memset(sender_slots, 0, pgraft_ha_sender_slots_size());
		SpinLockInit(&sender_slots->lock);
	}
	LWLockRelease(AddinShmemInitLock);
}

/*
 * Gets a sender slot for a walsender after authentication, if necessary by terminating
 * another one.  Raises FATAL if there is none.
 */
static void
admit_sender(Port *port, int status)
{
	SenderSlot	mine = {.pid = MyProcPid, .rank = RANK_OTHER};
	int			attempts = 0;

	if (previous_authentication)
		previous_authentication(port, status);
	if (status != STATUS_OK || !am_walsender || pgraft_ha_is_login_test())
		return;
	mine.since = pgraft_monotonic_ms();
	mine.client = hash_client(port);
	mine.member = pgraft_ha_member_of_login(port->user_name, port->cmdline_options);
	if (!am_db_walsender)
		mine.rank = pgraft_ha_proved_member(port->cmdline_options) != 0 ? RANK_MEMBER :
			has_member_role(port->user_name) ? RANK_COPY : RANK_OTHER;

	/* registered before PostgreSQL's own callback, so it runs after that */
	on_shmem_exit(release_sender_slot, (Datum) 0);
	while (!take_sender_slot(&mine))
	{
		if (mine.rank == RANK_OTHER ||
			(!is_ending(pgraft_monotonic_ms()) && (attempts++ == ATTEMPTS || !end_another(&mine))))
			ereport(FATAL,
					(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
					 errmsg("number of requested standby connections exceeds \"max_wal_senders\" (currently %d)",
							max_wal_senders),
					 errhint("Raise \"max_wal_senders\".  Each other member of the cluster needs one WAL sender, and two while it is copied.")));
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS,
						 pgraft_wait_event());
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/* Returns a hash of the client's role, host and application name. */
static uint32
hash_client(const Port *port)
{
	char	   *text = psprintf("%s\n%s\n%s", port->user_name, port->remote_host,
								port->application_name != NULL ? port->application_name : "");

	return hash_bytes((const unsigned char *) text, (int) strlen(text));
}

/*
 * Returns whether the role has the members' prefix and the REPLICATION privilege.  The list
 * of members is of no use, since a joining server is not on it yet.  PostgreSQL checks the
 * privilege only later.
 */
static bool
has_member_role(const char *user)
{
	return PGRAFT_IS_OWN_ROLE(user) && has_rolreplication(get_role_oid(user, true));
}

/* Takes a free slot.  Returns false if there is none. */
static bool
take_sender_slot(const SenderSlot *mine)
{
	int			i;

	SpinLockAcquire(&sender_slots->lock);
	for (i = 0; i < max_wal_senders && own_sender_slot == NULL; i++)
	{
		if (sender_slots->at[i].pid != 0)
			continue;
		own_sender_slot = &sender_slots->at[i];
		*own_sender_slot = *mine;
	}
	SpinLockRelease(&sender_slots->lock);
	return own_sender_slot != NULL;
}

/* Returns whether a slot is free, or its walsender was just terminated. */
static bool
is_ending(raft_time now)
{
	bool		found = false;
	int			i;

	SpinLockAcquire(&sender_slots->lock);
	for (i = 0; i < max_wal_senders && !found; i++)
		found = sender_slots->at[i].pid == 0 ||
			(sender_slots->at[i].ended_at != 0 && sender_slots->at[i].ended_at + ENDING_MS > now);
	SpinLockRelease(&sender_slots->lock);
	return found;
}

/* Terminates the walsender that must yield to this one.  Returns false if there is none. */
static bool
end_another(const SenderSlot *mine)
{
	raft_time	now = pgraft_monotonic_ms();
	SenderSlot *chosen = NULL;
	pid_t		pid = 0;
	int			i;

	SpinLockAcquire(&sender_slots->lock);
	for (i = 0; i < max_wal_senders; i++)
		if (yields_before(&sender_slots->at[i], chosen, mine))
			chosen = &sender_slots->at[i];
	if (chosen != NULL)
	{
		chosen->ended_at = now;
		pid = chosen->pid;
	}
	SpinLockRelease(&sender_slots->lock);
	if (pid != 0 && kill(pid, SIGTERM) == 0)
		ereport(LOG,
				(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
				 errmsg("pgraft terminates walsender %d: a member needs its slot", (int) pid),
				 errdetail("All %d WAL senders are in use.", max_wal_senders),
				 errhint("Raise \"max_wal_senders\".")));
	return pid != 0;
}

/*
 * Returns whether the first slot must yield to `mine`, and should do so before `other`,
 * which may be NULL.
 */
static bool
yields_before(const SenderSlot *slot, const SenderSlot *other, const SenderSlot *mine)
{
	if (slot->pid == 0 || slot->ended_at != 0)
		return false;
	if (slot->rank == RANK_MEMBER)
		return mine->rank == RANK_MEMBER && slot->member == mine->member;
	if (slot->rank >= mine->rank)
		return false;
	return other == NULL ||
		(other->rank != RANK_MEMBER &&
		 (slot->rank != other->rank ? slot->rank < other->rank : slot->since > other->since));
}

void
pgraft_ha_record_base_backup(bool passes_gate)
{
	SpinLockAcquire(&sender_slots->lock);
	own_sender_slot->sent_backup = passes_gate;
	SpinLockRelease(&sender_slots->lock);
}

/*
 * Relies on the order of pg_basebackup: it opens its second connection after the backup has
 * begun, and closes the first one last.
 */
bool
pgraft_ha_belongs_to_base_backup(void)
{
	bool		found = false;
	int			i;

	SpinLockAcquire(&sender_slots->lock);
	for (i = 0; i < max_wal_senders && !found; i++)
		found = sender_slots->at[i].pid != 0 && sender_slots->at[i].sent_backup &&
			sender_slots->at[i].client == own_sender_slot->client &&
			sender_slots->at[i].since <= own_sender_slot->since;
	SpinLockRelease(&sender_slots->lock);
	return found;
}

void
pgraft_ha_end_revoked_senders(void)
{
	raft_time	now = pgraft_monotonic_ms();
	int			i;

	for (i = 0; i < max_wal_senders; i++)
	{
		SenderSlot	seen;

		SpinLockAcquire(&sender_slots->lock);
		seen = sender_slots->at[i];
		SpinLockRelease(&sender_slots->lock);
		if (seen.pid == 0 || seen.ended_at != 0 || !pgraft_ha_is_revoked(seen.member))
			continue;
		SpinLockAcquire(&sender_slots->lock);
		if (sender_slots->at[i].pid == seen.pid)
			sender_slots->at[i].ended_at = now;
		SpinLockRelease(&sender_slots->lock);
		if (kill(seen.pid, SIGTERM) == 0)
			ereport(LOG,
					(errmsg("pgraft terminates walsender %d: the certificate of member %u is revoked",
							(int) seen.pid, seen.member)));
	}
}

/* Frees this walsender's slot at process exit. */
static void
release_sender_slot(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (own_sender_slot == NULL)
		return;
	SpinLockAcquire(&sender_slots->lock);
	own_sender_slot->pid = 0;
	SpinLockRelease(&sender_slots->lock);
	own_sender_slot = NULL;
}

/*
 * Suppresses the final message to the client of a member's walsender, or of one that pgraft
 * has terminated.  PostgreSQL would wait for that write without a time limit.  If the
 * client's machine is lost and the socket is full, the walsender would keep a sender slot
 * or a replication slot that a member needs, and hold up a shutdown.
 */
static void
end_without_waiting(ErrorData *error)
{
	if (error->elevel == FATAL && error->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN && own_sender_slot != NULL &&
		(own_sender_slot->ended_at != 0 || GetConfigOption(PGRAFT_HA_STANDBY, false, false)[0] != '\0'))
		error->output_to_client = false;
	if (previous_log_hook != NULL)
		previous_log_hook(error);
}
