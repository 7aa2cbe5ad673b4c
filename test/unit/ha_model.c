/*-------------------------------------------------------------------------
 *
 * ha_model.c
 *	  The model's WAL, commands on their way into the log, and replication.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "ha_model.h"

#define SYSTEM_IDENTIFIER 77

Server		servers[MAX_SERVERS + 1];
int			n_servers;
uint64		random_state;
int64		model_time;
bool		mostly_async;
const char *violation;
Totals		totals;

static Write writes[MAX_WRITES];
static int	n_writes;
static PgraftHaCommand flight[MAX_FLIGHT];
static int	n_flight;
static uint64 void_below;		/* acknowledgements of older epochs count no
								 * more */
static uint64 recorded;			/* newest position of the primary that was
								 * applied */

void
begin_model(void)
{
	pgraft_ha_document_init(&document);
	document.level = PGRAFT_LEVEL;
	memset(servers, 0, sizeof(servers));
	n_writes = 0;
	n_flight = 0;
	void_below = 0;
	recorded = 0;
	model_time = 0;
}

uint64
next_random(void)
{
	random_state ^= random_state << 13;
	random_state ^= random_state >> 7;
	random_state ^= random_state << 17;
	return random_state;
}

int
below(int n)
{
	return (int) ((next_random() >> 20) % (uint64) n);
}

bool
one_in(int n)
{
	return below(n) == 0;
}

void
violated(const char *text)
{
	if (violation == NULL)
		violation = text;
}

/* ----------------------------------------------------------------
 * What the model knows
 * ----------------------------------------------------------------
 */

static bool
has_write(const Server *server, int write)
{
	int			i;

	for (i = 0; i < server->length; i++)
	{
		if (server->wal[i] == write)
			return true;
	}
	return false;
}

uint64
position(const Server *server)
{
	return (uint64) server->length + 1;
}

bool
is_prefix(const Server *shorter, const Server *longer)
{
	return shorter->length <= longer->length &&
		memcmp(shorter->wal, longer->wal, (size_t) shorter->length * sizeof(int)) == 0;
}

static void
check_has_all_acked(const Server *server)
{
	int			i;

	for (i = 0; i < n_writes; i++)
	{
		if (writes[i].acked && writes[i].epoch >= void_below && !has_write(server, i))
			violated("an acknowledged write is missing from a chosen primary");
	}
}

/* Mode async: what is missing must lie within the bound. */
static void
check_lag(const PgraftHaDocument *before, const Server *server)
{
	uint64		bound = recorded > before->maximum_lag ? recorded - before->maximum_lag : 0;
	bool		loses = false;
	int			i;

	if (before->mode != PGRAFT_HA_ASYNC || before->sync.k > 0 || before->next_sync.k > 0)
		violated("a member that lags was chosen where commits wait for standbys");
	for (i = 0; i < n_writes; i++)
	{
		if (!writes[i].acked || writes[i].epoch < void_below || has_write(server, i))
			continue;
		loses = true;
		if (writes[i].end <= bound)
			violated("a member that lags lacks more than the bound");
	}
	totals.lagged++;
	totals.lagged_losses += loses;
}

void
append(Server *server, uint64 epoch)
{
	if (server->length == MAX_WAL || n_writes == MAX_WRITES)
		return;
	writes[n_writes].epoch = epoch;
	writes[n_writes].acked = false;
	writes[n_writes].end = position(server) + 1;
	server->wal[server->length++] = n_writes++;
}

/* ----------------------------------------------------------------
 * Commands
 * ----------------------------------------------------------------
 */

/* How much WAL the command says that the primary has; 0 = it says nothing of that. */
static uint64
primary_lsn(const PgraftHaCommand *command)
{
	switch (command->kind)
	{
		case PGRAFT_HA_PROMOTED:
			return command->as.promoted.fork_lsn;
		case PGRAFT_HA_POSITIONS:
			return command->as.positions.primary_lsn;
		case PGRAFT_HA_MODE:
			return command->as.mode.primary_lsn;
		case PGRAFT_HA_SYNC_END:
			return command->as.sync_end.primary_lsn;
		default:
			return 0;
	}
}

/* The reports chose that member by itself: it must be one that leads without an operator. */
static void
check_limits(const PgraftHaMember *chosen)
{
	int			i;

	if (!pgraft_ha_may_lead(&document, chosen))
		violated("a member was chosen that leads only by hand");
	for (i = 0; i < document.n_members; i++)
	{
		const PgraftHaMember *other = &document.members[i];

		if (other->reported && pgraft_ha_set_contains(&document.sync, other->id) &&
			other->wal_epoch == chosen->wal_epoch && other->lsn > chosen->lsn)
		{
			totals.passed_over++;
			return;
		}
	}
}

void
commit_command(const PgraftHaCommand *command)
{
	PgraftHaDocument before;
	const char *why;
	const char *broken;
	PgraftHaVerdict verdict;
	static unsigned int applied = 0;
	bool		compare = ++applied % 64 == 0 || command->kind == PGRAFT_HA_ACCEPT_LAG;
	bool		sealing = document.phase == PGRAFT_HA_SEALING;
	uint32		successor = document.successor;
	bool		restarted = command->kind == PGRAFT_HA_DEMOTED && document.paused &&
		document.phase == PGRAFT_HA_STEADY;

	if (compare)
		before = document;
	verdict = pgraft_ha_document_apply(&document, command, &why);
	if (compare && verdict != PGRAFT_HA_DONE &&
		memcmp(&before, &document, sizeof(before)) != 0)
		violated("a command without effect changed the document");
	if (verdict != PGRAFT_HA_DONE)
		return;
	broken = pgraft_ha_document_check(&document);
	if (broken != NULL)
		violated(broken);
	if (command->kind == PGRAFT_HA_ACCEPT_LAG)
	{
		check_lag(&before, &servers[document.primary]);
		void_below = document.epoch;
	}
	if (restarted && document.phase == PGRAFT_HA_ASSIGNED)
	{
		totals.restarts++;
		if (document.primary != command->member)
			violated("a primary that was restarted while paused was replaced");
	}
	if (document.phase == PGRAFT_HA_ASSIGNED &&
		(command->kind == PGRAFT_HA_REPORT || command->kind == PGRAFT_HA_DEMOTED ||
		 command->kind == PGRAFT_HA_DRAINED ||
		 command->kind == PGRAFT_HA_SWITCHOVER_ABORT || command->kind == PGRAFT_HA_FORGET ||
		 command->kind == PGRAFT_HA_MEMBER || command->kind == PGRAFT_HA_LIMITS ||
		 command->kind == PGRAFT_HA_AILMENT))
	{
		if (sealing && document.force_target == 0 && document.switchover_from == 0 &&
			document.primary != successor)
			check_limits(pgraft_ha_find_member(&document, document.primary));
		if (document.force_target != 0)
			void_below = document.epoch;	/* the loss was accepted */
		else
			check_has_all_acked(&servers[document.primary]);
	}
	if (command->kind == PGRAFT_HA_PROMOTED)
	{
		totals.promotions++;
		recorded = 0;
	}
	recorded = Max(recorded, primary_lsn(command));
	if (command->kind == PGRAFT_HA_SWITCHOVER)
		totals.switchovers++;
	if (command->kind == PGRAFT_HA_RESIGN)
		totals.resignations++;
	if (command->kind == PGRAFT_HA_SYNC_END)
		totals.sync_changes++;
}

void
prepare(PgraftHaCommand *command, int kind, uint32 member)
{
	memset(command, 0, sizeof(*command));
	command->kind = kind;
	command->member = member;
	command->incarnation = member <= (uint32) n_servers ? servers[member].incarnation : 0;
	command->epoch = document.epoch;
	command->time = ++model_time;
}

void
propose(const PgraftHaCommand *command)
{
	if (n_flight == MAX_FLIGHT || one_in(3))
		commit_command(command);
	else
	{
		flight[n_flight++] = *command;
		if (one_in(16))
			commit_command(command);
	}
}

void
deliver_one(void)
{
	PgraftHaCommand command;
	int			i;

	if (n_flight == 0)
		return;
	i = below(n_flight);
	command = flight[i];
	flight[i] = flight[--n_flight];
	if (!one_in(20))
		commit_command(&command);
}

void
deliver_all(void)
{
	while (n_flight > 0)
		commit_command(&flight[--n_flight]);
}

void
lose_all(void)
{
	n_flight = 0;
}

void
announce_server(uint32 id)
{
	PgraftHaCommand command;

	prepare(&command, PGRAFT_HA_MEMBER, id);
	command.incarnation = servers[id].incarnation;
	command.as.member.system_identifier = SYSTEM_IDENTIFIER;
	command.as.member.port = 5432;
	command.as.member.priority = below(3);
	command.as.member.delayed = one_in(3);
	strcpy(command.as.member.host, "host");
	commit_command(&command);
}

/* What it is not for, and its site. */
void
limit_server(uint32 id, bool at_all)
{
	PgraftHaCommand command;

	prepare(&command, PGRAFT_HA_LIMITS, id);
	if (at_all)
	{
		command.as.limits.limits = one_in(3) ? PGRAFT_HA_NEVER_PRIMARY : 0;
		command.as.limits.sites = below(3);
		command.as.limits.site[0] = one_in(2) ? 'a' : 'b';
	}
	commit_command(&command);
}

void
fall_sick(uint32 id)
{
	Server	   *server = &servers[id];
	PgraftHaCommand command;
	uint32		successor = (uint32) below(n_servers + 1);
	int			i;

	if (!server->up || server->running_epoch == 0 || !server->leased)
	{
		prepare(&command, PGRAFT_HA_AILMENT, id);
		command.as.ailment.ailment = one_in(2) ? PGRAFT_HA_CAUSE_NO_SPACE : PGRAFT_HA_CAUSE_NONE;
		propose(&command);
		return;
	}
	server->resigned = true;
	prepare(&command, PGRAFT_HA_RESIGN, id);
	command.epoch = server->running_epoch;
	command.as.resign.ailment = PGRAFT_HA_CAUSE_DISK_HANGS;
	command.as.resign.successor = successor;
	for (i = server->fork; i < server->length; i++)
	{
		if (writes[server->wal[i]].acked)
			command.as.resign.acknowledged_lsn = writes[server->wal[i]].end;
	}
	propose(&command);
}

void
send_wal_end(int kind, uint32 id)
{
	PgraftHaWalEnd end;
	PgraftHaCommand command;

	prepare(&command, kind, id);
	end.epoch = servers[id].wal_epoch;
	end.tag = servers[id].wal_tag;
	end.timeline = servers[id].timeline;
	end.lsn = position(&servers[id]);
	if (kind == PGRAFT_HA_REPORT)
	{
		command.as.report.wal = end;
		command.as.report.replay_time = below(3) * 1000000;
	}
	else if (kind == PGRAFT_HA_DEMOTED)
		command.as.demoted.wal = end;
	else
	{
		command.as.drained.wal = end;
		command.as.drained.serial = document.switchover_serial;
	}
	propose(&command);
}

/* ----------------------------------------------------------------
 * Replication
 * ----------------------------------------------------------------
 */

static bool
is_connected(const Server *server, uint32 upstream)
{
	if (!server->up || server->open_epoch == 0 || server->upstream != upstream ||
		!servers[upstream].up)
		return false;
	return servers[upstream].running_epoch == server->open_epoch;
}

void
replicate(uint32 id)
{
	Server	   *server = &servers[id];
	const Server *upstream = &servers[server->upstream];
	int			wanted;

	if (server->open_epoch == 0 || !is_connected(server, server->upstream))
		return;

	/* it begins on the newest timeline: all WAL before the fork is there */
	if (server->wal_epoch != server->open_epoch && server->length >= upstream->fork)
	{
		server->wal_epoch = server->open_epoch;
		server->wal_tag = upstream->wal_tag;
	}
	wanted = 1 + below(4);
	while (wanted-- > 0 && server->length < upstream->length)
	{
		int			write = upstream->wal[server->length];

		server->wal[server->length++] = write;
		if (server->length > upstream->fork)
		{
			server->wal_epoch = server->open_epoch;
			server->wal_tag = upstream->wal_tag;
			server->timeline = upstream->timeline;
		}
	}
}

/* Whether k standbys of the set have the first `length` writes of the primary. */
static bool
confirmed(uint32 primary, const PgraftHaSyncSet *set, int length)
{
	int			have = 0;
	int			i;

	for (i = 0; i < set->n; i++)
	{
		uint32		id = set->members[i];

		if (id != primary && (id & PGRAFT_HA_GONE) == 0 && is_connected(&servers[id], primary) &&
			servers[id].length >= length)
			have++;
	}
	return have >= set->k;
}

void
acknowledge(uint32 id)
{
	Server	   *server = &servers[id];
	bool		by_current;
	int			i;

	if (!server->up || server->running_epoch == 0 || !server->leased || server->drained != 0 ||
		server->resigned)
		return;
	by_current = server->next.n == 0 || (server->barrier == 0 && one_in(2));
	for (i = server->fork; i < server->length; i++)
	{
		int			write = server->wal[i];

		if (writes[write].acked || writes[write].epoch != server->running_epoch)
			continue;
		if (!confirmed(id, by_current ? &server->current : &server->next, i + 1))
			return;
		writes[write].acked = true;
		totals.acked++;
		if (server->running_epoch < void_below)
			continue;
		if (document.primary != 0 && document.epoch > server->running_epoch &&
			!has_write(&servers[document.primary], write))
			violated("a deposed primary acknowledged what the new one does not have");
	}
}

/* The primary's word on the mode, and how far it is. */
static void
tell_mode_or_position(uint32 id)
{
	PgraftHaCommand command;

	prepare(&command, one_in(mostly_async && document.mode != PGRAFT_HA_ASYNC ? 2 : 4) ?
			PGRAFT_HA_MODE : PGRAFT_HA_POSITIONS, id);
	command.epoch = servers[id].running_epoch;
	if (command.kind == PGRAFT_HA_MODE)
	{
		command.as.mode.mode = mostly_async && !one_in(6) ? PGRAFT_HA_ASYNC : below(3);
		command.as.mode.wanted_k = below(3);
		command.as.mode.maximum_lag = (uint64) below(6);
		command.as.mode.primary_lsn = position(&servers[id]);
	}
	else
		command.as.positions.primary_lsn = position(&servers[id]);
	propose(&command);
}

void
change_sync_set(uint32 id)
{
	Server	   *server = &servers[id];
	PgraftHaCommand command;
	PgraftHaSyncSet *next = &command.as.sync_begin.next;
	int			i;

	if (!server->up || !server->leased || server->running_epoch == 0 ||
		server->generation != document.sync_generation)
		return;
	if (one_in(mostly_async ? 2 : 4))
	{
		tell_mode_or_position(id);
		return;
	}
	if (server->next.n > 0 && server->barrier == 0)
	{
		server->barrier = server->length;
		return;
	}
	if (server->next.n > 0 && !one_in(8))
	{
		if (!confirmed(id, &server->next, server->barrier))
			return;
		prepare(&command, PGRAFT_HA_SYNC_END, id);
		command.epoch = server->running_epoch;
		command.as.sync_end.generation = document.sync_generation;
		command.as.sync_end.primary_lsn = position(server);
		propose(&command);
		return;
	}
	prepare(&command, PGRAFT_HA_SYNC_BEGIN, id);
	command.epoch = server->running_epoch;
	command.as.sync_begin.generation = document.sync_generation;
	for (i = 0; i < document.n_members; i++)
	{
		if (document.members[i].id == id || one_in(2))
			next->members[next->n++] = document.members[i].id;
	}
	next->k = document.mode == PGRAFT_HA_ASYNC ? 0 : below(next->n);

	/* a change is taken back while its end may be on its way into the log */
	if (server->next.n > 0 && !one_in(3))
		*next = server->current;
	propose(&command);
}
