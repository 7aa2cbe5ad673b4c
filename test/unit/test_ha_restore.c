/*-------------------------------------------------------------------------
 *
 * test_ha_restore.c
 *	  Tests what a member does about its restore request and the cluster's order.
 *	  The simulator tests whole restores.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/restore_policy.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

#define SELF 2
#define TOKEN 7
#define RESTORED 9				/* a timeline */

#define NONE PGRAFT_RESTORE_NONE
#define PENDING PGRAFT_RESTORE_PENDING
#define READY PGRAFT_RESTORE_READY

#define IDLE PGRAFT_RESTORE_IDLE
#define WAIT PGRAFT_RESTORE_WAIT
#define PROPOSE PGRAFT_RESTORE_PROPOSE
#define ORDER PGRAFT_RESTORE_ORDER
#define CANCEL PGRAFT_RESTORE_CANCEL
#define REMOVE PGRAFT_RESTORE_OTHER_DATA

typedef enum Order
{
	NO_ORDER,
	OWN,						/* stands, with the request's token */
	EARLIER,					/* stands, from an earlier command on this
								 * member */
	FOREIGN,					/* stands for another member */
	CANCELLED,
	FORGOTTEN,					/* the same, and another member's came since */
	OLD_FORMAT					/* the cluster takes none */
} Order;

typedef enum Data
{
	OLD_DATA,					/* the command has not replaced it */
	RECOVERS,
	RECOVERED
} Data;

typedef struct Row
{
	const char *name;
	bool		is_commanded;
	PgraftRestoreKind kind;
	Data		data;
	Order		order;
	PgraftRestoreAction order_action;
	PgraftRestoreAction restore_action;
} Row;

static const Row rows[] = {
	{"a member without a request", false, NONE, OLD_DATA, NO_ORDER, IDLE, IDLE},
	{"a member beside another's order", false, NONE, OLD_DATA, FOREIGN, IDLE, IDLE},
	{"an order without a request", false, NONE, OLD_DATA, OWN, CANCEL, IDLE},
	{"another tool's restore without the command", false, NONE, RECOVERS, NO_ORDER, IDLE, WAIT},

	{"a command before it replaces the data", true, PENDING, OLD_DATA, NO_ORDER, ORDER, IDLE},
	{"a command during the recovery", true, PENDING, RECOVERS, NO_ORDER, ORDER, WAIT},
	{"a command after the recovery", true, PENDING, RECOVERED, NO_ORDER, ORDER, WAIT},
	{"a command that has its order", true, PENDING, RECOVERED, OWN, IDLE, WAIT},
	{"a repeated command", true, PENDING, RECOVERED, EARLIER, ORDER, WAIT},
	{"a command beside another member's order", true, PENDING, RECOVERED, FOREIGN, IDLE, WAIT},
	{"a command whose order is cancelled", true, PENDING, RECOVERED, CANCELLED, IDLE, WAIT},
	{"a command whose order is no longer the last", true, PENDING, RECOVERED, FORGOTTEN, IDLE, WAIT},
	{"a command during a rolling upgrade", true, PENDING, RECOVERED, OLD_FORMAT, IDLE, WAIT},

	{"a command that died before it replaced the data", false, PENDING, OLD_DATA, OWN, REMOVE, REMOVE},
	{"a command that died during the recovery", false, PENDING, RECOVERS, OWN, CANCEL, WAIT},
	{"a command that died after the recovery", false, PENDING, RECOVERED, OWN, CANCEL, WAIT},
	{"a command that died without an order", false, PENDING, RECOVERED, NO_ORDER, IDLE, WAIT},

	{"a ready request during the recovery", false, READY, RECOVERS, OWN, IDLE, WAIT},
	{"a ready request with its command", true, READY, RECOVERED, OWN, IDLE, PROPOSE},
	{"a ready request without its command", false, READY, RECOVERED, OWN, IDLE, PROPOSE},
	{"a ready request without an order", true, READY, RECOVERED, NO_ORDER, IDLE, WAIT},
	{"a ready request whose order is cancelled", false, READY, RECOVERED, CANCELLED, IDLE, WAIT},
	{"a ready request with an earlier order", false, READY, RECOVERED, EARLIER, CANCEL, WAIT},
	{"a ready request beside another member's order", false, READY, RECOVERED, FOREIGN, IDLE, WAIT}
};

static void
place_order(uint32 member, uint64 token)
{
	PgraftHaCommand command = make(PGRAFT_HA_ORDER_RESTORE, member);

	command.as.order_restore.token = token;
	command.as.order_restore.previous = document.order.token;
	(void) apply(command);
}

static void
cancel_order(void)
{
	PgraftHaCommand command = make(PGRAFT_HA_CANCEL_RESTORE, 0);

	command.as.cancel_restore.token = document.order.token;
	(void) apply(command);
}

/* Begins a cluster whose primary, member 1, is on timeline 2. */
static void
begin_with(Order order)
{
	begin_quorum(1);
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_RESTORE_ORDERS - (order == OLD_FORMAT));
	if (order != NO_ORDER && order != OLD_FORMAT)
		place_order(order == FOREIGN ? 3 : SELF, order == EARLIER || order == FOREIGN ? TOKEN + 1 : TOKEN);
	if (order == FORGOTTEN)
	{
		cancel_order();
		place_order(3, TOKEN + 1);
	}
	if (order == CANCELLED || order == FORGOTTEN)
		cancel_order();
}

static PgraftRestoreInput
input_of(PgraftRestoreKind kind, Data data)
{
	PgraftRestoreInput input = {.id = SELF, .document = &document, .is_restoring = data == RECOVERS};

	input.request.kind = kind;
	input.request.token = kind != NONE ? TOKEN : 0;
	input.request.timeline = data == RECOVERED ? RESTORED : 0;
	input.wal.timeline = data == RECOVERED ? RESTORED : 2;
	return input;
}

/* Returns whether the step has that action, and the document accepts its proposal. */
static bool
does(PgraftRestoreAction (*step) (const PgraftRestoreInput *, PgraftHaCommand *),
	 const PgraftRestoreInput *input, PgraftRestoreAction action)
{
	PgraftHaCommand command;

	return step(input, &command) == action &&
		(!pgraft_restore_proposes(action) || apply(command) == PGRAFT_HA_DONE);
}

static void
test_row(const Row *row)
{
	PgraftRestoreInput input = input_of(row->kind, row->data);

	input.is_commanded = row->is_commanded;
	begin_with(row->order);
	ok(does(pgraft_order_step, &input, row->order_action), "the order step of %s", row->name);
	begin_with(row->order);
	ok(does(pgraft_restore_step, &input, row->restore_action), "the restore step of %s", row->name);
}

static void
test_timelines(void)
{
	PgraftRestoreInput input = input_of(READY, RECOVERED);

	begin_with(OWN);
	input.wal.timeline = 0;
	ok(does(pgraft_restore_step, &input, IDLE), "a request is kept until the timeline is known");
	input.wal.timeline = RESTORED + 1;
	ok(does(pgraft_restore_step, &input, REMOVE), "a request ends with the promotion");
	input.wal.timeline = RESTORED - 1;
	ok(does(pgraft_restore_step, &input, REMOVE), "a request does not apply to data of an earlier timeline");
	input.wal.timeline = input.request.timeline = 2;
	ok(does(pgraft_restore_step, &input, WAIT), "a restore does not use a timeline of the cluster");
	ok(does(pgraft_order_step, &input, CANCEL), "the member cancels its order");
}

/* The chosen member may be promoted at any time, and so may one whose epoch was replaced. */
static void
test_used_timelines(void)
{
	begin_with(OWN);
	is_u64(pgraft_last_used_timeline(&document), 2, "the primary's timeline is the last that is used");
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	is_u64(pgraft_last_used_timeline(&document), 3, "an epoch may take the next one before a FORCE arrives");
	(void) report(1, 1, 500);
	(void) report(3, 1, 500);
	is_u64(pgraft_last_used_timeline(&document), 3, "a chosen member may be taking the next one");
	(void) plain(PGRAFT_HA_FORCE, 3);
	(void) report(3, 1, 500);
	is_u64(pgraft_last_used_timeline(&document), 4, "a promotion that was not recorded counts");
}

static void
test_epoch(void)
{
	PgraftRestoreInput input = input_of(READY, RECOVERED);

	begin_with(OWN);
	input.request.kept = PGRAFT_EVERY_MEMBER;
	ok(does(pgraft_restore_step, &input, PROPOSE) && document.order.state == PGRAFT_ORDER_CARRIED_OUT,
	   "the epoch of a restore ends its order");
	ok(does(pgraft_restore_step, &input, IDLE) && does(pgraft_order_step, &input, IDLE),
	   "the role policy then has its turn");
	(void) report(SELF, 1, 300);
	(void) promoted(SELF, RESTORED + 1, 300, 22);
	is_u64(pgraft_ha_epoch_of_loss(&document, 1, 3), document.epoch, "the other members save their data");
}

/* Such a request is read as a PENDING one without a token. */
static void
test_request_of_release_1_6(void)
{
	PgraftRestoreInput input = input_of(PENDING, RECOVERED);

	begin_with(CANCELLED);
	input.request.token = 0;
	input.is_commanded = true;
	ok(does(pgraft_order_step, &input, IDLE) && does(pgraft_restore_step, &input, WAIT),
	   "a request of release 1.6 gets no order, and keeps its data");
}

/* Returns whether the primary, member `id`, lets a commit pass after exactly one FIRST_WRITE. */
static bool
announces_once(uint32 id)
{
	PgraftHaCommand command = make(PGRAFT_HA_FIRST_WRITE, id);

	command.time = PGRAFT_WRITES_FOREVER;
	return pgraft_ha_awaits_first_write(&document) && apply(command) == PGRAFT_HA_DONE &&
		!pgraft_ha_awaits_first_write(&document);
}

static void
test_rolling_upgrade(void)
{
	begin_with(OLD_FORMAT);
	ok(announces_once(1), "beside members of release 1.6, the first commit waits for the log");
	(void) plain(PGRAFT_HA_FORCE, 3);
	(void) report(3, 1, 500);
	(void) promoted(3, 3, 500, 22);
	ok(announces_once(3), "so does the first commit of the next primary");
}

int
main(void)
{
	for (size_t i = 0; i < lengthof(rows); i++)
		test_row(&rows[i]);
	test_timelines();
	test_used_timelines();
	test_epoch();
	test_request_of_release_1_6();
	test_rolling_upgrade();
	return tap_done();
}
