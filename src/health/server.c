/*-------------------------------------------------------------------------
 *
 * server.c
 *	  Checks of this server in HA mode: its role, its slots for the other members, login roles.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/server.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlogrecovery.h"
#include "replication/slot.h"
#include "storage/lwlock.h"
#include "utils/builtins.h"

#include "pgraft/clones.h"
#include "pgraft/compat.h"
#include "pgraft/crash_restart.h"
#include "pgraft/walreceiver.h"

#include "internal.h"

static PgraftCode why_no_wal(const HealthContext *context);
static bool receives_wal(void);
static bool is_being_copied(void);
static bool is_members_role(const HealthContext *context, const char *role);

void
pgraft_check_own_server(HealthContext *context)
{
	const PgraftHaLocal *local = &context->local;
	const char *more = psprintf("%s%s%s%s", local->action[0] != '\0' ? "; " : "", local->action,
								local->failure[0] != '\0' ? "; " : "", local->failure);
	const char *role = psprintf("%s%s", pgraft_ha_own_role(&context->document, local), more);
	const PgraftHaMember *own = pgraft_ha_known_member(&context->document, context->self);

	if (local->role == PGRAFT_HA_ROLE_REWIND && own != NULL && own->is_held)
		FIND(context, PGRAFT_CODE_NEEDS_DECISION, context->self, role);
	else if (local->role == PGRAFT_HA_ROLE_REWIND && local->kept_commits != InvalidXLogRecPtr)
		FIND(context, PGRAFT_CODE_NEEDS_DECISION, context->self, role)->hint = pgraft_ha_kept_commits_hint();
	else if (local->role == PGRAFT_HA_ROLE_REWIND && local->needs_upgrade && own != NULL && own->is_kept)
		context->fine = "This server is kept on the old version, for a rollback.  It does not stream.";
	else if (local->role == PGRAFT_HA_ROLE_REWIND && local->problems.has[PGRAFT_CODE_RESTORED])
		context->fine = "This server has restored data, which can be read.  It does not stream.";
	else if (local->role == PGRAFT_HA_ROLE_REWIND && !local->needs_upgrade && own != NULL &&
			 own->repair_turn != PGRAFT_TURN_NONE)
		FIND(context, PGRAFT_CODE_NEEDS_REJOIN, context->self,
			 psprintf("%s; its supervisor has begun the repair, so no command is needed", role))->hint = NULL;
	else if (local->role == PGRAFT_HA_ROLE_REWIND)
		FIND(context, local->needs_upgrade ? PGRAFT_CODE_NEEDS_UPGRADE : PGRAFT_CODE_NEEDS_REJOIN,
			 context->self, role);
	else if (context->status.worker_state == PGRAFT_WORKER_REMOVED && !context->status.is_taken_over)
		FIND(context, PGRAFT_CODE_SERVER_REMOVED, context->self, role);
	else if (local->role == PGRAFT_HA_ROLE_FAILED || local->failure[0] != '\0')
		FIND(context, PGRAFT_CODE_SERVER_FAILED, context->self, role);
	else if (local->role == PGRAFT_HA_ROLE_STANDBY && !receives_wal() &&
			 !(pgraft_ha_follows_archive(&context->document) && context->document.relay == context->self))
		FIND(context, why_no_wal(context), context->self, more);
	else if (local->role != PGRAFT_HA_ROLE_STANDBY && local->role != PGRAFT_HA_ROLE_PRIMARY &&
			 local->role != PGRAFT_HA_ROLE_WITNESS)
		FIND(context, PGRAFT_CODE_ROLE_CHANGES, context->self, role);
	else
		context->fine = psprintf("The role of this server is %s.", role);
}

static PgraftCode
why_no_wal(const HealthContext *context)
{
	if (!context->primary_works)
		return PGRAFT_CODE_NO_WAL_NO_PRIMARY;
	if (GetRecoveryPauseState() != RECOVERY_NOT_PAUSED)
		return PGRAFT_CODE_NO_WAL_PAUSED;
	return recovery_min_apply_delay > 0 ? PGRAFT_CODE_NO_WAL_DELAYED : PGRAFT_CODE_NO_WAL;
}

/* As in pg_stat_wal_receiver, a receiver counts once it has connected. */
static bool
receives_wal(void)
{
	PgraftReceiver receiver = pgraft_read_receiver();

	return receiver.pid != 0 && receiver.is_connected;
}

/* Each data member keeps a slot for each other one.  "held WAL" says if one keeps much. */
void
pgraft_check_slots(HealthContext *context)
{
	int			others = 0;
	int			i;

	/*
	 * a backup has no slots, and they return when its server is a member
	 * again
	 */
	if (context->local.role == PGRAFT_HA_ROLE_WITNESS ||
		pgraft_ha_restoring_member(&context->document) == context->self ||
		context->local.problems.has[PGRAFT_CODE_RESTORING] ||
		context->local.problems.has[PGRAFT_CODE_RESTORED])
		return;
	for (i = 0; i < context->document.n_members; i++)
	{
		uint32		id = context->document.members[i].id;
		char		name[NAMEDATALEN];
		ReplicationSlot *slot;
		bool		has_wal = false;

		if (id == context->self)
			continue;
		others++;
		pgraft_ha_slot_name(id, name);
		LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
		slot = SearchNamedReplicationSlot(name, false);
		if (slot != NULL)
		{
			SpinLockAcquire(&slot->mutex);
			has_wal = slot->data.restart_lsn != InvalidXLogRecPtr && !pgraft_slot_is_invalid(slot);
			SpinLockRelease(&slot->mutex);
		}
		LWLockRelease(ReplicationSlotControlLock);
		if (!has_wal)
			FIND(context, slot == NULL ? PGRAFT_CODE_SLOT_MISSING : PGRAFT_CODE_SLOT_LOST, id, NULL);
	}
	if (others > 0)
		context->summary = psprintf("%d of %d members' replication slots are healthy",
									others - list_length(context->findings), others);
}

/*
 * A process without a database goes by what sessions have last read.  A server that is being
 * copied has its role before it is a member.
 */
void
pgraft_check_login_roles(HealthContext *context)
{
	PgraftLoginRoles roles;
	StringInfoData strangers;
	int			i;

	if (!context->accepts_writes || is_being_copied() ||
		pgraft_read_clones(&context->document, &context->local) != NIL)
		return;
	if (context->has_database)
		pgraft_read_login_roles(&roles);
	else
		pgraft_recall_login_roles(&roles);
	initStringInfo(&strangers);
	for (i = 0; i < roles.n; i++)
		if (!is_members_role(context, NameStr(roles.names[i])))
			appendStringInfo(&strangers, "%s%s", strangers.len > 0 ? ", " : "",
							 quote_identifier(NameStr(roles.names[i])));
	if (strangers.len > 0)
		FIND(context, PGRAFT_CODE_LOGIN_ROLES, 0, strangers.data);
}

void
pgraft_check_other_workers(HealthContext *context)
{
	char	   *names = context->accepts_writes ? pgraft_name_lost_workers() : NULL;

	if (names != NULL)
		FIND(context, PGRAFT_CODE_WORKERS_LOST, 0, names);
}

static bool
is_being_copied(void)
{
	bool		found = false;
	int			i;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

		if (slot->in_use && pgraft_slot_is_active(slot) &&
			strncmp(NameStr(slot->data.name), "pgraft_copy", 11) == 0)
			found = true;
	}
	LWLockRelease(ReplicationSlotControlLock);
	return found;
}

static bool
is_members_role(const HealthContext *context, const char *role)
{
	int			i;

	for (i = 0; i < context->members.n_members; i++)
		if (strncmp(role, psprintf("pgraft_%s", context->members.members[i].member.name), NAMEDATALEN - 1) == 0)
			return true;
	return false;
}

/* It knows what it found out itself before the document does. */
const char *
pgraft_ha_own_role(PgraftHaDocument *document, const PgraftHaLocal *local)
{
	const PgraftHaMember *self = pgraft_ha_find_member(document, (uint32) pgraft_node_id);

	if (local->role == PGRAFT_HA_ROLE_REWIND &&
		(local->needed_repair == PGRAFT_HA_MEMBER_RECLONE ||
		 (self != NULL && self->state == PGRAFT_HA_MEMBER_RECLONE)))
		return "reclone";
	return pgraft_ha_role_name(local->role);
}
