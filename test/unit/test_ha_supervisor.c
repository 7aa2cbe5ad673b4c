/*-------------------------------------------------------------------------
 *
 * test_ha_supervisor.c
 *	  Tests the supervisor policy where the simulator has no model: damage, backups, signals and services.
 *
 * A script names the actions that must come.  A suffix gives the host's result: "!" FAILED, "?" LATER,
 * "#" NO_ROOM, "~" SOURCE_LOST.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/supervisor_policy.h"

#include "tap.h"

#define CHECKS "find_source check_clone check_lease "
#define REJOIN "prepare ask_operator find_source save_data "

/* In the order of PgraftSupervisorActionKind. */
static const char *const names[] = {
	"nothing", "wait", "exit", "prepare", "start", "poll", "stop", "kill", "await_restart", "await_server",
	"fetch_settings", "find_damage", "drop_request", "count_copy", "take_task", "end_task", "ask_turn",
	"withdraw", "copy_beside", "await_role", "check_upstream", "ask_operator", "await_backup", "find_source",
	"check_rewind", "check_clone", "check_restart", "check_lease", "ask_to_stop", "save_data", "rewind",
	"restore", "clone", "exchange"
};

StaticAssertDecl(lengthof(names) == PGRAFT_DO_EXCHANGE + 1, "each action needs a name");

static PgraftSupervisorPolicy policy;
static PgraftSupervisorInput in;
static PgraftSupervisorAction action;

/* Begins with a stopped standby of epoch 4, and a primary of epoch 5. */
static void
begin(PgraftSupervisorMode mode)
{
	memset(&policy, 0, sizeof(policy));
	in = (PgraftSupervisorInput) {.mode = mode, .now = 1, .data.epoch = 4, .source = {5, 5, 3, false, false}};
}

/* Steps the policy through a script. */
static void
expect(const char *script, const char *name)
{
	static const char suffixes[] = " !?#~";

	while (*script != '\0')
	{
		size_t		length = strcspn(script, suffixes);

		pgraft_supervisor_step(&policy, &in, &action);
		if (strlen(names[action.kind]) != length || strncmp(script, names[action.kind], length) != 0)
		{
			ok(false, "%s: got %s in place of \"%s\"", name, names[action.kind], script);
			return;
		}
		script += length;
		in.result = *script != '\0' ? strchr(suffixes, *script) - suffixes : PGRAFT_ACTION_DONE;
		script += strspn(script, suffixes);
		if (action.kind == PGRAFT_DO_WAIT)
			in.now += action.ms;
		if (action.kind == PGRAFT_DO_END_TASK)
			in.task = PGRAFT_TASK_NONE;
		if ((action.kind == PGRAFT_DO_START || action.kind == PGRAFT_DO_STOP) &&
			in.result == PGRAFT_ACTION_DONE)
		{
			in.server.runs = action.kind == PGRAFT_DO_START && !in.damage.exists;
			in.server.exit = in.server.runs ? PGRAFT_EXIT_NONE : PGRAFT_EXIT_FAILED;
		}
	}
	ok(true, "%s", name);
}

/* Begins with a supervisor that has just polled a server with this role. */
static void
begin_running(PgraftPolledRole role)
{
	begin(PGRAFT_MODE_RUN);
	expect("prepare start poll", "the server is started");
	in.server.role = role;
	in.server.answers = true;
	in.data.has_request = role == PGRAFT_POLLED_NEEDS_REPAIR;
}

static void
test_damage(void)
{
	static const struct
	{
		PgraftDamageFacts damage;
		bool		is_restored;
		PgraftDamageRemedy remedy;
		const char *name;
	}			cases[] = {
		{{.exists = false}, false, PGRAFT_DAMAGE_RESTART, "a failure without damage leads to no copy"},
		{{.exists = true}, false, PGRAFT_DAMAGE_COPY, "damaged data is replaced"},
		{{.exists = true}, true, PGRAFT_DAMAGE_KEEP_RESTORED, "restored data is kept"},
		{{true, true, 0, false}, false, PGRAFT_DAMAGE_NEEDS_DISK, "no copy replaces a missing disk"},
		{{true, false, 1, true}, false, PGRAFT_DAMAGE_COPIES_FAIL, "a useless copy is not repeated"},
		{{true, false, 0, true}, false, PGRAFT_DAMAGE_COPIES_FAIL, "not on the next day either"},
		{{true, false, 4, false}, false, PGRAFT_DAMAGE_COPY, "new damage after a good copy is repaired"},
		{{true, false, 5, false}, false, PGRAFT_DAMAGE_COPIES_FAIL, "a series of copies ends"},
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		begin(PGRAFT_MODE_RUN);
		in.damage.exists = true;
		expect("prepare start fetch_settings! find_damage wait prepare start fetch_settings! find_damage",
			   "one failed start leads to no copy");
		in.damage = cases[i].damage;
		in.data.is_restored = cases[i].is_restored;
		expect(cases[i].remedy == PGRAFT_DAMAGE_COPY ? "drop_request" : "wait", cases[i].name);
		is_u64(action.remedy, cases[i].remedy, cases[i].name);
		if (cases[i].remedy == PGRAFT_DAMAGE_COPY)
			expect(CHECKS "save_data clone count_copy prepare", "the copy is counted");
	}
}

static void
test_exits(void)
{
	begin_running(PGRAFT_POLLED_STREAMING);
	in.end_requested = true;
	expect("stop exit", "a signal stops the server");

	for (int is_service = 0; is_service <= 1; is_service++)
	{
		begin_running(PGRAFT_POLLED_STREAMING);
		in.is_service = is_service;
		in.server.runs = false;
		in.server.exit = PGRAFT_EXIT_SHUT_DOWN;
		expect(is_service ? "await_restart! exit" : "await_server wait prepare", "only a service stays stopped");
	}

	begin_running(PGRAFT_POLLED_UNKNOWN);
	expect("wait poll", "a server that hangs is left alone");
	in.server.is_frozen = true;
	expect("kill wait", "unless it was replaced as the primary");

	begin(PGRAFT_MODE_RUN);
	in.data.is_interrupted = in.data.is_held = true;
	expect("prepare? wait prepare exit", "a damaged request is no reason to replace held data");
	begin(PGRAFT_MODE_RUN);
	in.data.is_interrupted = in.data.is_held = in.data.is_destroyed = true;
	expect("prepare find_source save_data clone", "but a repair that has begun is completed");
}

static void
test_rewinds(void)
{
	static const struct
	{
		PgraftDataFacts data;
		bool		adds_checksums;
		const char *script;
		const char *name;
	}			cases[] = {
		{{.rewind_epoch = 5}, false, REJOIN "rewind start exit", "a rewind comes first"},
		{{.rewind_epoch = 5}, false, REJOIN "rewind! restore! clone! exit", "then the backup, then a clone"},
		{{.rewind_epoch = 5}, false, REJOIN "rewind? exit", "a busy source is no reason for a clone"},
		{{.rewind_epoch = 4}, false, REJOIN "restore", "a request counts only for its epoch"},
		{{.rewind_epoch = 5, .timelines = {2, 3}}, false, REJOIN "restore", "equal timelines forbid a rewind"},
		{{.rewind_epoch = 5}, true, REJOIN "restore", "so do the source's checksums"},
		{{.rewind_epoch = 5, .is_catching_up = true}, false, REJOIN "clone", "a useless backup is cloned"},
		{{0}, false, REJOIN "restore~ find_source save_data restore", "a lost source is replaced"},
		{{.is_held = true}, false, REJOIN "restore", "an operator may replace held data"},
		{{.epoch = 6}, false, "prepare ask_operator find_source exit", "but no newer data"},
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		begin(PGRAFT_MODE_REJOIN);
		in.data = cases[i].data;
		in.data.has_request = in.has_backup = true;
		in.source.adds_checksums = cases[i].adds_checksums;
		expect(cases[i].script, cases[i].name);
	}
}

static void
test_rejoin(void)
{
	static const char *const scripts[] = {
		[PGRAFT_POLLED_STARTING] = "stop exit",
		[PGRAFT_POLLED_UNKNOWN] = "stop exit",
		[PGRAFT_POLLED_CHANGING] = "stop exit",
		[PGRAFT_POLLED_PRIMARY] = "exit",
		[PGRAFT_POLLED_STREAMING] = "check_upstream exit",
		[PGRAFT_POLLED_NEEDS_REPAIR] = "ask_operator find_source await_role check_clone check_lease stop save_data",
		[PGRAFT_POLLED_INACTIVE] = "ask_operator! stop exit"
	};

	for (size_t role = 0; role < lengthof(scripts); role++)
	{
		begin(PGRAFT_MODE_REJOIN);
		expect("prepare start await_role", "rejoin asks the server");
		in.server.role = role;
		expect(scripts[role], "its role decides");
		ok(action.succeeded == (role == PGRAFT_POLLED_STREAMING), "only a standby needs nothing");
	}

	begin(PGRAFT_MODE_REJOIN);
	in.force = in.has_backup = true;
	expect(REJOIN "restore", "--force starts no server first");
	in.data.is_catching_up = true;
	expect("start await_backup", "a backup must catch up");
	in.data.has_request = true;
	expect(CHECKS "stop save_data clone start exit", "or else it is replaced by a clone");
}

/* Lets the member record a newer epoch after each action of a reinit. */
static void
test_newer_data(void)
{
	static const char *const steps[] = {"find_source", "check_clone check_lease", "ask_to_stop", "stop", "save_data"};

	for (size_t last = 0; last < lengthof(steps); last++)
	{
		begin(PGRAFT_MODE_PERFORM);
		in.task = PGRAFT_TASK_REINIT;
		in.server.runs = true;
		for (size_t i = 0; i <= last; i++)
			expect(steps[i], "a reinit proceeds");
		in.data.epoch = 6;
		expect(in.server.runs ? "exit" : "start", "newer data is kept, and its server runs");
		is_u64(action.refusal, PGRAFT_REPLACE_NEWER_DATA, "the reason is reported");
	}

	begin_running(PGRAFT_POLLED_STREAMING);
	in.task = PGRAFT_TASK_REINIT;
	expect("take_task " CHECKS "ask_to_stop? wait check_lease! end_task wait", "a wait checks the source again");
	in.task = PGRAFT_TASK_REINIT;
	expect("poll take_task " CHECKS "ask_to_stop stop save_data", "the next reinit proceeds");
	in.server.runs = true;
	expect("end_task prepare", "data that another program has started is kept");
}

static void
begin_copy(void)
{
	begin_running(PGRAFT_POLLED_NEEDS_REPAIR);
	in.turn = PGRAFT_TURN_BESIDE;
	expect("find_source check_clone ask_turn copy_beside wait poll wait poll", "a needed server runs during its copy");
	in.copy = PGRAFT_BESIDE_COMPLETE;
}

static void
test_lack_of_room(void)
{
	begin_running(PGRAFT_POLLED_NEEDS_REPAIR);
	expect("find_source check_clone# ask_turn", "a clone that must remove the old data asks for a turn");
	ok(action.lacks_room, "and tells the leader that it lacks room");
	in.turn = PGRAFT_TURN_IN_PLACE;
	expect("check_lease stop save_data clone", "with that turn it is cloned");
	ok(!action.keeps_old_data, "and may remove the old data");

	begin_running(PGRAFT_POLLED_NEEDS_REPAIR);
	in.turn = PGRAFT_TURN_IN_PLACE;
	expect("find_source check_clone ask_turn check_lease stop save_data clone#", "a disk can fill during a clone");
	ok(action.keeps_old_data, "the old data then stays");
	expect("wait prepare start poll", "and its server is started again");
	in.now += 60000;
	expect("find_source check_clone ask_turn", "the repair needs another turn");
	ok(action.lacks_room, "for which the leader learns of the lack of room");

	begin_running(PGRAFT_POLLED_NEEDS_REPAIR);
	in.turn = PGRAFT_TURN_KEEPS_VOTE;
	expect("find_source check_clone ask_turn wait poll ask_turn", "a repair with room waits");
	in.turn = PGRAFT_TURN_IN_PLACE;
	expect("find_source check_clone# wait", "it does not use its turn if the room has gone meanwhile");
	ok(!action.keeps_turn, "but gives that turn back");
}

static void
test_restore_in_place(void)
{
	begin_running(PGRAFT_POLLED_NEEDS_REPAIR);
	in.has_backup = in.restore_deletes_data = true;
	in.turn = PGRAFT_TURN_IN_PLACE;
	expect("find_source check_clone ask_turn wait", "a restore that deletes the old data first gives its turn back");
	in.now += 1000;
	expect("poll find_source check_clone ask_turn", "and asks again");
	ok(action.lacks_room, "like a member without room");
	expect("check_lease stop save_data restore", "with that turn it restores");
	ok(!action.keeps_old_data, "and may remove the old data");

	begin_running(PGRAFT_POLLED_NEEDS_REPAIR);
	in.has_backup = in.restore_deletes_data = true;
	in.turn = PGRAFT_TURN_BESIDE;
	expect("find_source check_clone ask_turn copy_beside", "a member that is needed still copies beside its data");

	begin_running(PGRAFT_POLLED_NEEDS_REPAIR);
	in.has_backup = true;
	in.turn = PGRAFT_TURN_IN_PLACE;
	expect("find_source check_clone ask_turn check_lease stop save_data restore#", "the room may go before a restore");
	expect("wait prepare start poll", "no clone follows, and the server is started again");
	in.now += 60000;
	expect("find_source check_clone ask_turn", "the restore needs another turn");
	ok(action.lacks_room, "of a member without room");
}

static void
test_withdrawal(void)
{
	static const struct
	{
		int			answer;
		bool		is_repeated;
		const char *name;
	}			cases[] = {
		{PGRAFT_TURN_NONE, false, "a withdrawal that the leader confirms is not repeated"},
		{PGRAFT_TURN_UNANSWERED, true, "one that no leader has heard is repeated"},
		{PGRAFT_TURN_KEEPS_VOTE, true, "so is one whose request is still recorded"},
		{PGRAFT_TURN_IN_PLACE, true, "and one whose turn was granted meanwhile"},
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		begin_running(PGRAFT_POLLED_NEEDS_REPAIR);
		in.turn = PGRAFT_TURN_KEEPS_VOTE;
		expect("find_source check_clone ask_turn wait poll", "a repair waits");
		in.server.role = PGRAFT_POLLED_STREAMING;
		expect("wait poll wait poll wait poll wait poll withdraw", "its server streams again");
		in.turn = cases[i].answer;
		expect(cases[i].is_repeated ? "wait poll withdraw wait poll" : "wait poll wait poll", cases[i].name);
		in.now += PGRAFT_REPAIR_PATIENCE_MS;
		expect("wait poll wait", "no withdrawal goes on forever");
	}
}

static void
test_exchange(void)
{
	begin_copy();
	expect("stop save_data exchange prepare start", "it stops for the exchange");
	ok(action.keeps_turn && !action.keeps_copy, "the turn outlasts the copy");

	begin_copy();
	expect("stop", "it stops");
	in.data.has_request = false;
	expect("wait prepare", "a server that has streamed since the copy keeps its data");

	begin_copy();
	expect("stop", "it stops");
	in.data.confirmed_lsn++;
	expect("wait prepare", "even if it was stopped before it could drop its request");

	begin_copy();
	in.data.request_epoch = in.source.epoch;
	expect("stop", "a request from the copy's epoch allows the exchange");
	in.data.request_epoch++;
	expect("wait prepare", "one from a later epoch does not");

	begin_copy();
	in.copy = PGRAFT_BESIDE_RUNNING;
	in.data.request_epoch = in.source.epoch + 1;
	expect("wait", "a later epoch postpones the repair");
	ok(!action.keeps_copy, "the running copy is aborted");

	begin_copy();
	in.server.role = PGRAFT_POLLED_STREAMING;
	expect("wait poll", "a walreceiver seems to stream until it is refused");
	in.server.role = PGRAFT_POLLED_NEEDS_REPAIR;
	expect("stop save_data exchange", "that does not discard a complete copy");

	begin_copy();
	expect("stop", "it stops");
	in.data.is_held = true;
	expect("wait prepare", "so does one that is held by now");

	begin_copy();
	in.server.role = PGRAFT_POLLED_CHANGING;
	expect("wait poll", "the copy waits for the server's request");
	in.now += 60000;
	expect("wait", "but not forever");
	ok(!action.keeps_copy && !action.keeps_turn, "the copy and the turn are given up");
}

int
main(void)
{
	test_damage();
	test_exits();
	test_rewinds();
	test_rejoin();
	test_newer_data();
	test_lack_of_room();
	test_restore_in_place();
	test_withdrawal();
	test_exchange();
	return tap_done();
}
