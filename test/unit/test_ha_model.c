/*-------------------------------------------------------------------------
 *
 * test_ha_model.c
 *	  The cluster document against a small model of PostgreSQL's replication
 *	  (ha_model.h): random schedules, in which nothing acknowledged may ever be missing
 *	  from a primary that was chosen later.
 *
 * In here is what a server does when it looks at the document, and the schedules.
 * Whether a member may follow is asked of pgraft_ha_judge_wal(); the model
 * knows the truth, because it can compare the arrays.
 *
 *	test_ha_model [SEED [SCHEDULES]]
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "ha_model.h"
#include "tap.h"

#define STEPS 400

/*
 * In this schedule members have limits.  Limits matter where commits wait for several members,
 * and the primary does not come back: both happen more often then.
 */
static bool limited;

/* ----------------------------------------------------------------
 * What a server does when it looks at the document
 * ----------------------------------------------------------------
 */

static void
promote(uint32 id)
{
	Server	   *server = &servers[id];
	PgraftHaCommand command;

	server->fork = server->length;
	server->running_epoch = document.epoch;
	server->running_tag = next_random() | 1;
	server->leased = false;
	server->resigned = false;
	server->drained = 0;
	server->timeline++;
	append(server, document.epoch);
	server->wal_epoch = document.epoch;
	server->wal_tag = server->running_tag;
	if (one_in(4))
	{
		/* nobody may ever hear of it */
		server->running_epoch = 0;
		server->up = one_in(3);
		totals.silent++;
		return;
	}
	prepare(&command, PGRAFT_HA_PROMOTED, id);
	command.as.promoted.timeline = server->timeline;
	command.as.promoted.fork_lsn = (uint64) server->fork + 1;
	command.as.promoted.tag = server->running_tag;
	propose(&command);
}

static void
choose_target(void)
{
	PgraftHaCommand command;

	prepare(&command, PGRAFT_HA_SWITCHOVER_TARGET, 1 + (uint32) below(n_servers));
	command.as.switchover_target.serial = document.switchover_serial;
	propose(&command);
}

static void
run_as_primary(uint32 id)
{
	Server	   *server = &servers[id];
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&document, document.epoch);

	/* its word of an earlier promotion for this epoch came late */
	if (server->running_epoch == document.epoch && entry->tag != server->running_tag)
		server->running_epoch = 0;
	if (server->running_epoch != document.epoch)
	{
		send_wal_end(PGRAFT_HA_DEMOTED, id);
		return;
	}
	if (document.phase == PGRAFT_HA_DRAINING && document.switchover_target == 0 && one_in(2))
	{
		choose_target();
		return;
	}
	if (document.phase == PGRAFT_HA_DRAINING && server->drained == document.switchover_serial)
	{
		/* WAL that nobody waits for comes all the same */
		if (one_in(8))
			append(server, server->running_epoch);
		send_wal_end(PGRAFT_HA_DRAINED, id);
		return;
	}
	if (!server->leased || server->generation != document.sync_generation)
	{
		server->leased = true;
		server->generation = document.sync_generation;
		server->current = document.sync;
		server->next = document.next_sync;
		server->barrier = 0;
	}
	server->drained = 0;
	if (document.phase == PGRAFT_HA_DRAINING && one_in(2))
	{
		server->drained = document.switchover_serial;
		send_wal_end(PGRAFT_HA_DRAINED, id);
	}
	else if (document.phase == PGRAFT_HA_DRAINING)
	{
		server->running_epoch = 0;
		server->leased = false;
		send_wal_end(PGRAFT_HA_DEMOTED, id);
	}
}

/* What the new primary has not is dropped, if it is known where that begins. */
static bool
cut_wal(Server *server, const Server *primary)
{
	uint64		shared = pgraft_ha_shared_wal(&document, server->wal_epoch, server->wal_tag,
											  server->timeline, position(server));

	if (shared == 0)
		return false;
	server->length = (int) shared - 1;
	if (!is_prefix(server, primary))
		violated("WAL of its own was left when the rest was dropped");
	totals.cuts++;
	return true;
}

static void
follow_or_rewind(uint32 id)
{
	Server	   *server = &servers[id];
	Server	   *primary = &servers[document.primary];
	PgraftHaCommand command;
	int			verdict;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&document, document.epoch);
	Server		promoted = *primary;

	if (!primary->up || primary->running_epoch != document.epoch ||
		primary->running_tag != entry->tag)
		return;
	verdict = server->blank ? PGRAFT_HA_MEMBER_RECLONE :
		pgraft_ha_judge_wal(&document, server->wal_epoch, server->wal_tag,
							server->timeline, position(server));
	if (verdict == PGRAFT_HA_MEMBER_STREAMING)
	{
		if (!is_prefix(server, &promoted))
			violated("a member with WAL of its own was let follow");
		server->open_epoch = document.epoch;
		server->upstream = document.primary;
		return;
	}

	/* it sealed itself before it judged */
	server->open_epoch = 0;
	if (verdict == PGRAFT_HA_MEMBER_REWIND && one_in(2) && cut_wal(server, &promoted))
		return;
	if (verdict == PGRAFT_HA_MEMBER_REWIND && server->timeline == primary->timeline &&
		server->wal_epoch != document.epoch)
		violated("pg_rewind would take two timelines for one");
	prepare(&command, PGRAFT_HA_MEMBER_STATE, id);
	command.as.member_state.state = verdict;
	propose(&command);
	if (one_in(3))
	{
		/* the new copy is consistent once it has what the primary had */
		memcpy(server->wal, primary->wal, sizeof(server->wal));
		server->length = primary->length;

		/*
		 * the data say whose they are, unless somebody copied them without
		 * that
		 */
		server->wal_epoch = one_in(3) ? 0 : primary->wal_epoch;
		server->wal_tag = server->wal_epoch != 0 ? primary->wal_tag : 0;
		server->timeline = primary->timeline;
		server->blank = false;
		server->open_epoch = 0;
		totals.rewinds++;
	}
}

static void
seal_and_report(uint32 id)
{
	Server	   *server = &servers[id];

	server->open_epoch = 0;
	if (!server->blank)
		send_wal_end(PGRAFT_HA_REPORT, id);
}

static void
look_at_document(uint32 id)
{
	Server	   *server = &servers[id];
	PgraftHaMember *member = pgraft_ha_find_member(&document, id);

	if (!server->up || member == NULL || member->incarnation != server->incarnation)
		return;
	if (server->running_epoch != 0 && server->running_epoch < document.epoch)
	{
		server->running_epoch = 0;
		server->leased = false;
	}
	if (server->open_epoch < document.epoch)
		server->open_epoch = 0;
	switch (document.phase)
	{
		case PGRAFT_HA_SEALING:
			seal_and_report(id);
			break;
		case PGRAFT_HA_ASSIGNED:
			server->open_epoch = 0;
			if (document.primary == id && server->running_epoch == 0 && !server->blank)
				promote(id);
			break;
		case PGRAFT_HA_STEADY:
		case PGRAFT_HA_DRAINING:
			if (document.primary == id)
				run_as_primary(id);
			else if (server->running_epoch == 0)
				follow_or_rewind(id);
			break;
		default:
			break;
	}
}

/* ----------------------------------------------------------------
 * Schedules
 * ----------------------------------------------------------------
 */

static void
leader_acts(void)
{
	PgraftHaCommand command;
	bool		forced;
	int			choice = below(10);

	prepare(&command, PGRAFT_HA_BEGIN_EPOCH, 0);
	if (document.phase == PGRAFT_HA_NONE)
		command.member = 1;
	else if (choice == 0)
	{
		command.kind = one_in(2) ? PGRAFT_HA_PAUSE : PGRAFT_HA_RESUME;
		commit_command(&command);
		return;
	}
	else if (document.phase == PGRAFT_HA_SEALING && document.mode == PGRAFT_HA_ASYNC &&
			 !one_in(4))
		command.kind = PGRAFT_HA_ACCEPT_LAG;
	else if (choice == 6 && one_in(4))
	{
		command.kind = one_in(3) ? PGRAFT_HA_CANCEL_SCHEDULE : PGRAFT_HA_SCHEDULE;
		command.member = (uint32) below(n_servers + 1);
		command.as.schedule.delay = 1 + below(3);
	}
	else if (choice < 3)
	{
		command.kind = PGRAFT_HA_SWITCHOVER;
		command.member = (uint32) below(n_servers + 1);
		command.as.switchover.patience = 5;
		command.as.switchover.serial = document.switchover_serial;
	}
	else if (choice < 5)
		command.kind = PGRAFT_HA_SWITCHOVER_ABORT;
	else if (choice == 5 && one_in(20))
	{
		command.kind = PGRAFT_HA_FORCE;
		command.member = (uint32) (1 + below(n_servers));
	}
	else if (document.phase == PGRAFT_HA_STEADY && servers[document.primary].up && !one_in(6))
		return;
	forced = document.paused || one_in(30);
	if (command.kind == PGRAFT_HA_BEGIN_EPOCH)
		command.as.begin_epoch.forced = forced;
	propose(&command);
}

/* It leaves, or the same id comes back empty. */
static void
replace_server(uint32 id)
{
	Server	   *server = &servers[id];
	PgraftHaCommand command;

	if (document.primary == id || pgraft_ha_find_member(&document, id) == NULL ||
		document.n_members < 3)
		return;
	if (one_in(2))
	{
		prepare(&command, PGRAFT_HA_FORGET, id);
		commit_command(&command);
	}
	memset(server, 0, sizeof(*server));
	server->up = true;
	server->blank = true;
	server->incarnation = (uint64) (1000 + ++model_time);
	announce_server(id);
}

static void
crash_or_return(uint32 id)
{
	Server	   *server = &servers[id];

	server->up = !server->up;
	server->open_epoch = 0;
	server->running_epoch = 0;
	server->leased = false;
	server->drained = 0;
}

static void
lose_primary(void)
{
	PgraftHaCommand command;

	if (!servers[document.primary].up)
		return;
	crash_or_return(document.primary);
	prepare(&command, PGRAFT_HA_BEGIN_EPOCH, 0);
	commit_command(&command);
}

static void
one_step(void)
{
	uint32		id = (uint32) (1 + below(n_servers));
	int			choice = below(100);

	totals.steps++;
	if (limited && document.phase == PGRAFT_HA_STEADY && one_in(8))
		change_sync_set(document.primary);
	if (limited && document.phase == PGRAFT_HA_STEADY && document.sync.k > 0 && one_in(40))
		lose_primary();
	if (one_in(100))
		fall_sick(id);
	if (choice < 34)
		look_at_document(id);
	else if (choice < 52)
		replicate(id);
	else if (choice < 62)
		acknowledge(id);
	else if (choice < 74)
	{
		if (servers[id].up && servers[id].running_epoch != 0 && servers[id].leased)
			append(&servers[id], servers[id].running_epoch);
	}
	else if (choice < 86)
		deliver_one();
	else if (choice < 94)
		change_sync_set(id);
	else if (choice < 96)
	{
		if (!servers[id].up || one_in(2))
			crash_or_return(id);
	}
	else if (choice < (mostly_async && document.phase == PGRAFT_HA_SEALING ? 100 : 99))
		leader_acts();
	else if (one_in(4))
		replace_server(id);
	else if (one_in(8))
		limit_server(id, true);
}

static bool
can_settle(void)
{
	int			i;

	for (i = 0; i < 2; i++)
	{
		const PgraftHaSyncSet *set = i == 0 ? &document.sync : &document.next_sync;
		int			can = 0;
		int			j;

		for (j = 0; j < set->n; j++)
		{
			if ((set->members[j] & PGRAFT_HA_GONE) == 0 && !servers[set->members[j]].blank)
				can++;
		}
		if (can < set->n - set->k)
			return false;
	}
	return true;
}

/* With everybody there and nothing going wrong there is a primary soon. */
static void
check_liveness(void)
{
	PgraftHaCommand command;
	int			round;
	uint32		id;

	for (id = 1; id <= (uint32) n_servers; id++)
	{
		if (!servers[id].up)
			crash_or_return(id);
	}
	lose_all();
	for (round = 0; round < 60 && violation == NULL; round++)
	{
		const Server *primary = &servers[document.primary];

		if (document.phase == PGRAFT_HA_STEADY && primary->running_epoch == document.epoch &&
			primary->leased)
			return;
		if (!can_settle())
			return;

		/*
		 * a person lets others lead, if the members that may have not all WAL
		 */
		for (id = 1; id <= (uint32) n_servers && round == 20; id++)
			limit_server(id, false);
		if (document.switchover_from != 0)
		{
			prepare(&command, PGRAFT_HA_SWITCHOVER_ABORT, 0);
			commit_command(&command);
		}
		if ((document.force_target != 0 || document.successor != 0) && round % 8 == 7)
		{
			/* a person takes back what cannot be */
			prepare(&command, PGRAFT_HA_BEGIN_EPOCH, 0);
			command.as.begin_epoch.forced = true;
			commit_command(&command);
		}
		else if (document.primary != 0 && round % 8 == 7 &&
				 (document.phase == PGRAFT_HA_ASSIGNED ||
				  primary->running_epoch != document.epoch))
		{
			prepare(&command, PGRAFT_HA_BEGIN_EPOCH, document.primary);
			command.as.begin_epoch.forced = true;
			commit_command(&command);
		}
		else if (document.phase == PGRAFT_HA_NONE)
		{
			prepare(&command, PGRAFT_HA_BEGIN_EPOCH, 1);
			commit_command(&command);
		}
		for (id = 1; id <= (uint32) n_servers; id++)
		{
			look_at_document(id);
			deliver_all();
			if (!servers[id].up)
				crash_or_return(id);
		}
	}
	if (violation == NULL && can_settle())
		violated("with all members there no primary appears");
}

static void
one_schedule(void)
{
	uint32		id;
	int			step;

	begin_model();
	n_servers = 2 + below(MAX_SERVERS - 1);
	mostly_async = one_in(3);
	limited = one_in(2);
	for (id = 1; id <= (uint32) n_servers; id++)
	{
		servers[id].up = true;
		servers[id].incarnation = id;
		servers[id].timeline = 1;
		announce_server(id);
		if (limited)
			limit_server(id, true);
	}
	for (step = 0; step < STEPS && violation == NULL; step++)
		one_step();
	if (violation == NULL)
		check_liveness();
}

int
main(int argc, char **argv)
{
	uint64		seed = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
	int			schedules = argc > 2 ? atoi(argv[2]) : 20000;
	int			i;

	for (i = 0; i < schedules && violation == NULL; i++)
	{
		random_state = (seed + (uint64) i) * UINT64CONST(0x9E3779B97F4A7C15) + 1;
		one_schedule();
	}
	printf("# %llu steps, %llu acknowledged writes, %llu promotions (and %llu that nobody followed)\n",
		   (unsigned long long) totals.steps, (unsigned long long) totals.acked,
		   (unsigned long long) totals.promotions, (unsigned long long) totals.silent);
	printf("# %llu members that lagged were chosen, and %llu times something was lost\n",
		   (unsigned long long) totals.lagged, (unsigned long long) totals.lagged_losses);
	printf("# %llu switchovers, %llu changes of the sync set, %llu members rewound, %llu dropped WAL\n",
		   (unsigned long long) totals.switchovers, (unsigned long long) totals.sync_changes,
		   (unsigned long long) totals.rewinds, (unsigned long long) totals.cuts);
	ok(violation == NULL, "%d schedules%s%s", i, violation != NULL ? ": " : "",
	   violation != NULL ? violation : "");
	if (violation != NULL)
		printf("#   schedule: test_ha_model %llu 1\n", (unsigned long long) (seed + (uint64) i - 1));
	printf("# %llu times a member with more WAL was passed over, because it leads only by hand\n",
		   (unsigned long long) totals.passed_over);
	ok(totals.acked > (uint64) schedules && totals.promotions > (uint64) schedules / 4 &&
	   totals.silent > 0 && totals.rewinds > 0 && totals.switchovers > 0 && totals.sync_changes > 0 &&
	   totals.restarts > 0 && totals.cuts > 0 && totals.lagged > totals.lagged_losses &&
	   totals.lagged_losses > 0 && totals.passed_over > 0 && totals.resignations > 0,
	   "the schedules went everywhere");
	return tap_done();
}
