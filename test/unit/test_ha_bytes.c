/*-------------------------------------------------------------------------
 *
 * test_ha_bytes.c
 *	  The bytes of the cluster document and of its commands: one command of each kind,
 *	  beside the bytes that stand for it in every log.
 *
 * Logs are read by members of other versions, so the right-hand side of the
 * table never changes.  A command that gets a new field gets a new line.
 *
 * Every slot of the format has a value of its own here, and every byte of a value
 * another one: a field that lands in the wrong slot, or half in it, is seen.  Each
 * command is also cut short and damaged.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

#define EPOCH UINT64CONST(0x1716151413121110)
#define INCARNATION UINT64CONST(0x2726252423222120)
#define WAL_EPOCH UINT64CONST(0x3736353433323130)
#define LSN UINT64CONST(0x4746454443424140)
#define GENERATION UINT64CONST(0x5756555453525150)
#define TAG UINT64CONST(0x6766656463626160)
#define SYSTEM_IDENTIFIER UINT64CONST(0x7776757473727170)
#define TIME INT64CONST(-0x7071727374757678)	/* in bytes: 88 to 8f */
#define TIMEOUT INT64CONST(-0x6061626364656668) /* 98 to 9f */
#define MEMBER 0xA3A2A1A0
#define PRIORITY -0x4C4D4E50	/* b0 to b3 */
#define PORT 0xC3C2C1C0
#define TIMELINE 0xD3D2D1D0

#define FORMAT_OFFSET 0			/* in the bytes of a command or a document */
#define KIND_OFFSET 1
#define FORCED_OFFSET 2

/* What every command has. */
#define COMMON .epoch = EPOCH, .member = MEMBER, .incarnation = INCARNATION, .time = TIME
#define WAL {.epoch = WAL_EPOCH, .tag = TAG, .timeline = TIMELINE, .lsn = LSN}

typedef struct Sample
{
	PgraftHaCommand command;
	const char *bytes;			/* hex digits; blanks between the slots */
} Sample;

static const Sample samples[] = {
	{{.kind = PGRAFT_HA_MEMBER, COMMON, .as.member = {.system_identifier = SYSTEM_IDENTIFIER,
	.port = PORT, .priority = PRIORITY, .delayed = true, .host = "host", .fingerprint = "fingerprint"}},
	"01010100 a0a1a2a3 b0b1b2b3 c0c1c2c3 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 7071727374757677 88898a8b8c8d8e8f 0000000000000000 00000400686f73740b0066696e6765727072696e74"},
	{{.kind = PGRAFT_HA_FORGET, COMMON},
	"01020000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_BEGIN_EPOCH, COMMON, .as.begin_epoch = {.forced = true, .reason = "reason"}},
	"01030100 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000600726561736f6e"},
	{{.kind = PGRAFT_HA_REPORT, COMMON, .as.report = {.wal = WAL, .replay_time = TIMEOUT}},
	"01040000 a0a1a2a3 00000000 00000000 d0d1d2d3 "
	"1011121314151617 2021222324252627 3031323334353637 4041424344454647 0000000000000000 "
	"6061626364656667 0000000000000000 88898a8b8c8d8e8f 98999a9b9c9d9e9f 000000000000"},
	{{.kind = PGRAFT_HA_PROMOTED, COMMON, .as.promoted = {.timeline = TIMELINE, .fork_lsn = LSN,
	.tag = TAG, .known_for = TIMEOUT, .system_identifier = SYSTEM_IDENTIFIER}},
	"01050000 a0a1a2a3 00000000 00000000 d0d1d2d3 "
	"1011121314151617 2021222324252627 0000000000000000 4041424344454647 0000000000000000 "
	"6061626364656667 7071727374757677 88898a8b8c8d8e8f 98999a9b9c9d9e9f 000000000000"},
	{{.kind = PGRAFT_HA_SYNC_BEGIN, COMMON, .as.sync_begin = {.generation = GENERATION,
	.next = {2, 3, {7, 8, 0x80000009}}}},
	"01060000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 5051525354555657 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 020307000000080000000900008000000000"},
	{{.kind = PGRAFT_HA_SYNC_END, COMMON, .as.sync_end = {.generation = GENERATION, .primary_lsn = LSN}},
	"01070000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 4041424344454647 5051525354555657 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_MEMBER_STATE, COMMON, .as.member_state = {PGRAFT_HA_MEMBER_RECLONE}},
	"01080004 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_SWITCHOVER, COMMON, .as.switchover = {.serial = GENERATION, .timeout = TIMEOUT}},
	"01090000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 5051525354555657 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 98999a9b9c9d9e9f 000000000000"},
	{{.kind = PGRAFT_HA_DEMOTED, COMMON, .as.demoted = {.wal = WAL, .reason = "reason"}},
	"010a0000 a0a1a2a3 00000000 00000000 d0d1d2d3 "
	"1011121314151617 2021222324252627 3031323334353637 4041424344454647 0000000000000000 "
	"6061626364656667 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000600726561736f6e"},
	{{.kind = PGRAFT_HA_SWITCHOVER_ABORT, COMMON, .as.switchover_abort = {"reason"}},
	"010b0000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000600726561736f6e"},
	{{.kind = PGRAFT_HA_PAUSE, COMMON},
	"010c0000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_RESUME, COMMON},
	"010d0000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_FORCE, COMMON, .as.force = {.reason = "reason"}},
	"010e0100 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000600726561736f6e"},
	{{.kind = PGRAFT_HA_DRAINED, COMMON, .as.drained = {.serial = GENERATION, .wal = WAL,
	.stopped_for = TIMEOUT}},
	"010f0000 a0a1a2a3 00000000 00000000 d0d1d2d3 "
	"1011121314151617 2021222324252627 3031323334353637 4041424344454647 5051525354555657 "
	"6061626364656667 0000000000000000 88898a8b8c8d8e8f 98999a9b9c9d9e9f 000000000000"},
	{{.kind = PGRAFT_HA_POSITIONS, COMMON, .as.positions = {.primary_lsn = LSN, .n = 2, .members = {7, 8},
	.kept_lsn = {UINT64CONST(0xE7E6E5E4E3E2E1E0), UINT64CONST(0xF7F6F5F4F3F2F1F0)}}},
	"02100000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 4041424344454647 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 0002070000000800000000000000e0e1e2e3e4e5e6e7f0f1f2f3f4f5f6f7"},
	{{.kind = PGRAFT_HA_MODE, COMMON, .as.mode = {.mode = PGRAFT_HA_ASYNC, .wanted_k = PRIORITY,
	.maximum_lag = GENERATION, .primary_lsn = LSN}},
	"01110002 a0a1a2a3 b0b1b2b3 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 4041424344454647 5051525354555657 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_ACCEPT_LAG, COMMON},
	"01120000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_SCHEDULE, COMMON, .as.schedule = {.delay = TIMEOUT}},
	"01130000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 98999a9b9c9d9e9f 000000000000"},
	{{.kind = PGRAFT_HA_CANCEL_SCHEDULE, COMMON},
	"01140000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_SWITCHOVER_TARGET, COMMON, .as.switchover_target = {GENERATION}},
	"01150000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 5051525354555657 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_PROBLEMS, COMMON, .as.problems = {.text = "problems"}},
	"01160000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 00000000080070726f626c656d73"},
	{{.kind = PGRAFT_HA_ROLE_FLAGS, COMMON, .as.role_flags = {.role_flags = PORT,
				.sites = PGRAFT_HA_SITES_OTHER,
	.site = "site"}},
	"01170002 a0a1a2a3 00000000 c0c1c2c3 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 00000000040073697465"},
	{{.kind = PGRAFT_HA_TIMEOUTS, COMMON, .format_version = PGRAFT_SINCE_TIMEOUTS,
	.as.timeouts = {PORT, TIMELINE, 0, false}},
	"05180000 a0a1a2a3 00000000 c0c1c2c3 d0d1d2d3 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_FORGIVE, COMMON, .format_version = PGRAFT_SINCE_TIMEOUTS,
	.as.forgive = {PORT}},
	"05190000 a0a1a2a3 00000000 c0c1c2c3 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_FAULT, COMMON, .format_version = PGRAFT_SINCE_TIMEOUTS,
	.as.fault = {PRIORITY}},
	"051a0000 a0a1a2a3 00000000 b0b1b2b3 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_RESIGN, COMMON, .format_version = PGRAFT_SINCE_TIMEOUTS,
			.as.resign = {.fault = PRIORITY, .successor = TIMELINE, .acknowledged_lsn = LSN,
	.unhealthy_for = TIMEOUT}},
	"051b0000 a0a1a2a3 00000000 b0b1b2b3 d0d1d2d3 "
	"1011121314151617 2021222324252627 0000000000000000 4041424344454647 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 98999a9b9c9d9e9f 000000000000"},
	{{.kind = PGRAFT_HA_OUTAGE, COMMON, .format_version = PGRAFT_SINCE_TIMEOUTS,
	.as.outage = {TIMEOUT}},
	"051c0000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 98999a9b9c9d9e9f 000000000000"},
	{{.kind = PGRAFT_HA_UPSTREAM, COMMON, .format_version = PGRAFT_SINCE_SITES,
	.as.upstream = {PRIORITY}},
	"071d0000 a0a1a2a3 00000000 b0b1b2b3 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_SOURCE, COMMON, .format_version = PGRAFT_SINCE_SITES,
	.as.source = {"host=a", GENERATION, {TIMELINE, LSN}}},
	"071e0000 a0a1a2a3 00000000 00000000 d0d1d2d3 "
	"1011121314151617 2021222324252627 0000000000000000 4041424344454647 5051525354555657 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 0000000000000600686f73743d61"},
	{{.kind = PGRAFT_HA_FORKED, COMMON, .format_version = PGRAFT_SINCE_SITES,
	.as.forked = {{TIMELINE, LSN}, WAL_EPOCH}},
	"071f0000 a0a1a2a3 00000000 00000000 d0d1d2d3 "
	"1011121314151617 2021222324252627 3031323334353637 4041424344454647 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_RELAY, COMMON, .format_version = PGRAFT_SINCE_SITES},
	"07200000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_LEAVE_SOURCE, COMMON, .format_version = PGRAFT_SINCE_SITES,
	.as.leave_source = {LSN, true}},
	"07210100 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 4041424344454647 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_TAKEOVER, COMMON, .format_version = PGRAFT_SINCE_SITES,
	.as.takeover = {PRIORITY, 5}},
	"07220000 a0a1a2a3 00000000 b0b1b2b3 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0500000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_LOSS, COMMON, .format_version = PGRAFT_SINCE_SITES,
	.as.loss = {5, -1, 6, true}},
	"07230100 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0500000000000000 0600000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f ffffffffffffffff 000000000000"},
	{{.kind = PGRAFT_HA_UPGRADE, COMMON, .format_version = PGRAFT_SINCE_UPGRADES,
	.as.upgrade = {"u", LSN, true, 0}},
	"07240100 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 4041424344454647 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 00000000010075"},
	{{.kind = PGRAFT_HA_FIRST_WRITE, COMMON, .format_version = PGRAFT_SINCE_UPGRADES},
	"07250000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_GO_BACK, COMMON, .format_version = PGRAFT_SINCE_UPGRADES,
	.as.go_back = {"b", 5, LSN}},
	"07260000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 4041424344454647 0000000000000000 "
	"0000000000000000 0500000000000000 88898a8b8c8d8e8f 0000000000000000 00000000010062"},
	{{.kind = PGRAFT_HA_REPAIR_TURN, COMMON, .format_version = PGRAFT_SINCE_REPAIR_TURNS,
	.as.repair_turn = {PGRAFT_TURN_KEEPS_COPY, 3, 9}},
	"08270000 a0a1a2a3 02000000 03000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0900000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_ARCHIVE_REPLAY, COMMON, .format_version = PGRAFT_SINCE_SURVEYS,
	.as.archive_replay = {PGRAFT_REPLAY_TIMED_OUT}},
	"08280003 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_AWAIT, COMMON, .format_version = PGRAFT_SINCE_SLOT_COPIES, .as.await = {7, 9}},
	"08290000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0700000000000000 0900000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_REPLACEMENT, COMMON, .format_version = PGRAFT_SINCE_REPLACEMENTS,
	.as.replacement = {RAFT_WITNESS, "b"}},
	"092a0003 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 00000000010062"},
	{{.kind = PGRAFT_HA_TASK_TURN, COMMON, .format_version = PGRAFT_SINCE_TASK_TURNS, .as.task_turn = {2, 9}},
	"092b0000 a0a1a2a3 02000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0900000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_ORDER_RESTORE, COMMON, .format_version = PGRAFT_SINCE_RESTORE_ORDERS,
	.as.order_restore = {GENERATION, TAG}},
	"0b2c0000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 5051525354555657 "
	"6061626364656667 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"},
	{{.kind = PGRAFT_HA_CANCEL_RESTORE, COMMON, .format_version = PGRAFT_SINCE_RESTORE_ORDERS,
	.as.cancel_restore = {GENERATION}},
	"0b2d0000 a0a1a2a3 00000000 00000000 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 5051525354555657 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 0000000000000000 000000000000"}
};

/* Commands that a format version has given more fields. */
static const Sample later_samples[] = {
	{{.kind = PGRAFT_HA_BEGIN_EPOCH, COMMON, .format_version = PGRAFT_SINCE_TIMEOUTS,
	.as.begin_epoch = {.cause = PRIORITY, .undetected_for = TIMEOUT}},
	"05030000 a0a1a2a3 00000000 b0b1b2b3 00000000 "
	"1011121314151617 2021222324252627 0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 88898a8b8c8d8e8f 98999a9b9c9d9e9f 000000000000"}
};

/* Writes the bytes as the table has them. */
static void
to_hex(const unsigned char *bytes, size_t length, char *text)
{
	/* the slots of fixed size; what follows is in one piece */
	static const unsigned char sizes[] = {4, 4, 4, 4, 4, 8, 8, 8, 8, 8, 8, 8, 8, 8};
	size_t		slot = 0;
	size_t		slot_ends = sizes[0];
	size_t		i;

	for (i = 0; i < length; i++)
	{
		if (i == slot_ends)
		{
			*text++ = ' ';
			slot++;
			slot_ends = slot < lengthof(sizes) ? i + sizes[slot] : length;
		}
		text += snprintf(text, 3, "%02x", bytes[i]);
	}
	*text = '\0';
}

static void
test_sample(const Sample *sample)
{
	const char *name = pgraft_ha_command_name(sample->command.kind);
	unsigned char bytes[PGRAFT_HA_COMMAND_MAX];
	char		hex[3 * PGRAFT_HA_COMMAND_MAX];
	PgraftHaCommand decoded;
	size_t		length = pgraft_ha_command_encode(&sample->command, bytes);

	to_hex(bytes, length, hex);
	if (!ok(strcmp(hex, sample->bytes) == 0, "the bytes of the command \"%s\" are as ever", name))
		printf("#   wanted \"%s\"\n#   found  \"%s\"\n", sample->bytes, hex);
	ok(pgraft_ha_command_decode(&decoded, bytes, length) &&
	   memcmp(&decoded, &sample->command, sizeof(decoded)) == 0,
	   "the command \"%s\" is read as it was written", name);
}

/*
 * Whether a command is refused, or read with exactly the values that its bytes say.
 * Slots that its kind does not use are written as zero again, and one in FORCE as 1.
 */
static bool
is_refused_or_exact(const unsigned char *data, size_t length)
{
	PgraftHaCommand decoded;
	unsigned char again[PGRAFT_HA_COMMAND_MAX];
	size_t		i;

	if (!pgraft_ha_command_decode(&decoded, data, length))
		return true;
	if (pgraft_ha_command_encode(&decoded, again) != length)
		return false;
	for (i = 0; i < length; i++)
	{
		if (again[i] != data[i] && again[i] != 0 &&
			!(i == FORCED_OFFSET && decoded.kind == PGRAFT_HA_FORCE))
			return false;
	}
	return true;
}

static void
test_damage(const Sample *sample)
{
	const char *name = pgraft_ha_command_name(sample->command.kind);
	unsigned char bytes[PGRAFT_HA_COMMAND_MAX];
	size_t		length = pgraft_ha_command_encode(&sample->command, bytes);
	PgraftHaCommand decoded;
	int			cut_ones = 0;
	int			wrong_ones = 0;
	size_t		i;
	int			bit;

	for (i = 0; i < length; i++)
	{
		unsigned char *copy = malloc(i + 1);	/* a reader beyond it is
												 * caught */

		memcpy(copy, bytes, i);
		cut_ones += pgraft_ha_command_decode(&decoded, copy, i);
		free(copy);
		for (bit = 0; bit < 8; bit++)
		{
			bytes[i] ^= (unsigned char) (1 << bit);
			if (i == KIND_OFFSET)
				wrong_ones += pgraft_ha_command_decode(&decoded, bytes, length) &&
					decoded.kind != bytes[i];
			else
				wrong_ones += !is_refused_or_exact(bytes, length);
			bytes[i] ^= (unsigned char) (1 << bit);
		}
	}
	ok(cut_ones == 0, "the command \"%s\" is refused when its end is missing", name);
	ok(wrong_ones == 0, "the command \"%s\" with a flipped bit is refused, or means what it says", name);
}

/* In a cluster with a format version, the first byte tells it, also for fields that come later. */
static void
test_format_versions(void)
{
	int			wrong_ones = 0;
	int			i;

	for (i = 0; i < (int) lengthof(samples); i++)
	{
		PgraftHaCommand command = samples[i].command;
		PgraftHaCommand decoded;
		unsigned char bytes[PGRAFT_HA_COMMAND_MAX];
		size_t		length;

		command.format_version = PGRAFT_MAX_FORMAT_VERSION;
		length = pgraft_ha_command_encode(&command, bytes);
		wrong_ones += bytes[FORMAT_OFFSET] != 2 + PGRAFT_MAX_FORMAT_VERSION ||
			!pgraft_ha_command_decode(&decoded, bytes, length) ||
			memcmp(&decoded, &command, sizeof(decoded)) != 0;
		bytes[FORMAT_OFFSET]++;
		wrong_ones += pgraft_ha_command_decode(&decoded, bytes, length);
	}
	ok(wrong_ones == 0, "commands of the newest level are read as they were written, and of a newer one refused");
}

/* Leaders once left the fields of the switchover in there that they gave up. */
static void
test_unused_slots(void)
{
	PgraftHaCommand command = {.kind = PGRAFT_HA_SWITCHOVER, COMMON,
	.as.switchover = {.serial = GENERATION, .timeout = TIMEOUT}};
	PgraftHaCommand decoded;
	unsigned char bytes[PGRAFT_HA_COMMAND_MAX];
	size_t		length = pgraft_ha_command_encode(&command, bytes);

	memset(&command.as, 0, sizeof(command.as));
	command.kind = bytes[KIND_OFFSET] = PGRAFT_HA_CANCEL_SCHEDULE;
	ok(pgraft_ha_command_decode(&decoded, bytes, length) &&
	   memcmp(&decoded, &command, sizeof(decoded)) == 0,
	   "slots that the kind of a command does not use are not looked at");
}

/* ----------------------------------------------------------------
 * The document
 * ----------------------------------------------------------------
 */

static bool
document_survives(void)
{
	static unsigned char buffer[PGRAFT_HA_DOCUMENT_MAX];
	static PgraftHaDocument decoded;
	size_t		length = pgraft_ha_document_encode(&document, buffer);

	return pgraft_ha_document_decode(&decoded, buffer, length) &&
		memcmp(&decoded, &document, sizeof(document)) == 0;
}

/* Whether a document is refused, or read with exactly the values that its bytes say. */
static bool
document_is_refused_or_exact(const unsigned char *data, size_t length)
{
	static PgraftHaDocument decoded;
	static unsigned char again[PGRAFT_HA_DOCUMENT_MAX];

	return !pgraft_ha_document_decode(&decoded, data, length) ||
		(pgraft_ha_document_encode(&decoded, again) == length && memcmp(again, data, length) == 0);
}

static void
test_damaged_document(void)
{
	static unsigned char buffer[PGRAFT_HA_DOCUMENT_MAX];
	size_t		length = pgraft_ha_document_encode(&document, buffer);
	int			wrong_ones = 0;
	size_t		i;
	int			bit;

	for (i = 0; i < length; i++)
	{
		unsigned char *copy = malloc(i + 1);	/* a reader beyond it is
												 * caught */

		memcpy(copy, buffer, i);
		wrong_ones += !document_is_refused_or_exact(copy, i);
		free(copy);
		for (bit = 0; bit < 8; bit++)
		{
			buffer[i] ^= (unsigned char) (1 << bit);
			wrong_ones += !document_is_refused_or_exact(buffer, length);
			buffer[i] ^= (unsigned char) (1 << bit);
		}
	}
	is_u64(wrong_ones, 0, "a document that was cut or has a flipped bit is refused, or means what it says");
}

static void test_role_flags(void);

static void
test_document_format_versions(void)
{
	static unsigned char buffer[PGRAFT_HA_DOCUMENT_MAX];
	static PgraftHaDocument decoded;
	size_t		length;

	begin_quorum(1);
	length = pgraft_ha_document_encode(&document, buffer);
	is_u64(buffer[FORMAT_OFFSET], 3, "without a level, a document has the format that older members read");
	document.format_version = PGRAFT_MAX_FORMAT_VERSION;
	ok(document_survives(), "a document of the newest level is read as it was written");
	length = pgraft_ha_document_encode(&document, buffer);
	buffer[FORMAT_OFFSET]++;
	ok(!pgraft_ha_document_decode(&decoded, buffer, length), "a document of a newer level is refused");
}

/* A member with a snapshot of the first release must not differ from one that replays its log. */
static void
test_leaving_format_version_zero(void)
{
	static PgraftHaDocument loaded;

	begin_quorum(1);
	loaded = document;
	strlcpy(document.abort_reason, "it took too long", sizeof(document.abort_reason));
	document.members[0].kept_lsn = LSN;
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_TIMEOUTS);
	pgraft_ha_document_set_format_version(&loaded, PGRAFT_SINCE_TIMEOUTS);
	ok(memcmp(&loaded, &document, sizeof(document)) == 0, "documents of level 0 become equal");

	begin_quorum(1);
	document.members[0].kept_lsn = LSN;
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_ROLE_FLAGS);
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_TIMEOUTS);
	is_u64(document.members[0].kept_lsn, LSN, "the levels of the second release keep all fields");
}

static void
test_documents(void)
{
	PgraftHaCommand command;

	begin_empty();
	ok(document_survives(), "the empty document is read as it was written");

	begin_quorum(1);
	(void) change_set(1, 2, 1, 2, 0);
	(void) announce(2, 9, 7);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(3, 1, 500);
	ok(document_survives(), "a document with two sync sets and a report is read as it was written");
	test_damaged_document();

	begin_alone(3);
	(void) set_mode(PGRAFT_HA_ASYNC, 1, 77, 500);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(3, 1, 490);
	(void) plain(PGRAFT_HA_ACCEPT_LAG, 0);
	(void) promoted(3, 3, 490, 33);
	command = make(PGRAFT_HA_SCHEDULE, 2);
	command.as.schedule.delay = 1;
	(void) apply(command);
	(void) publish_positions(3, 2000, 1500, 0);
	ok(document.mode == PGRAFT_HA_ASYNC && document.scheduled_at != 0 && document_survives(),
	   "a document with a mode, positions and a schedule is read as it was written");
	test_role_flags();
}

static void
test_role_flags(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	document.format_version = PGRAFT_SINCE_ROLE_FLAGS;
	command = make(PGRAFT_HA_ROLE_FLAGS, 2);
	command.as.role_flags.role_flags = PGRAFT_HA_NO_READERS;
	command.as.role_flags.sites = PGRAFT_HA_SITES_SAME;
	strcpy(command.as.role_flags.site, "east");
	ok(apply(command) == PGRAFT_HA_DONE && document_survives(),
	   "a document with limits is read as it was written");
	test_damaged_document();
}

static void
test_timeouts(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	document.format_version = PGRAFT_SINCE_TIMEOUTS;
	command = make(PGRAFT_HA_TIMEOUTS, 1);
	command.as.timeouts = (PgraftHaTimeoutsCommand) {PORT, TIMELINE, 1000, false};
	(void) apply(command);
	command = make(PGRAFT_HA_RESIGN, 1);
	command.as.resign = (PgraftHaResignCommand) {PGRAFT_HA_CAUSE_NO_SPACE, 2, LSN, 7};
	ok(apply(command) == PGRAFT_HA_DONE && document.stall_timeout == TIMELINE && document_survives(),
	   "a document with timeouts, a backoff step and a resignation is read as it was written");
	test_damaged_document();
	document.members[0].fault = PGRAFT_HA_CAUSE_SILENT;
	ok(!document_survives(), "a document is refused if a member has a cause that is not a fault");
}

static void
test_lease_bound(void)
{
	unsigned char bytes[PGRAFT_HA_COMMAND_MAX];
	PgraftHaCommand command;

	begin_quorum(1);
	document.format_version = PGRAFT_SINCE_LEASE_BOUND;
	command = make(PGRAFT_HA_TIMEOUTS, 1);
	command.as.timeouts = (PgraftHaTimeoutsCommand) {PORT, TIMELINE, 20000, false};
	ok(pgraft_ha_command_decode(&command, bytes, pgraft_ha_command_encode(&command, bytes)) &&
	   apply(command) == PGRAFT_HA_DONE && document.election_timeout == 20000 && document_survives(),
	   "the primary's election timeout is read as it was written, in a command and in a document");
}

/* A member that restarts from a snapshot must have the same document as the others. */
static void
test_failover_before_timeouts(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	document.format_version = PGRAFT_SINCE_ROLE_FLAGS;
	command = make(PGRAFT_HA_BEGIN_EPOCH, 0);
	command.as.begin_epoch.cause = PGRAFT_HA_CAUSE_SILENT;
	command.as.begin_epoch.undetected_for = 7;
	ok(apply(command) == PGRAFT_HA_DONE && document_survives(),
	   "below its level, a failover records nothing that a snapshot would lack");
}

int
main(void)
{
	int			i;

	for (i = 0; i < (int) lengthof(samples); i++)
	{
		test_sample(&samples[i]);
		test_damage(&samples[i]);
	}
	for (i = 0; i < (int) lengthof(later_samples); i++)
	{
		test_sample(&later_samples[i]);
		test_damage(&later_samples[i]);
	}
	test_timeouts();
	test_lease_bound();
	test_failover_before_timeouts();
	test_format_versions();
	test_unused_slots();
	test_documents();
	test_document_format_versions();
	test_leaving_format_version_zero();
	for (i = 0; i < (int) lengthof(samples) && samples[i].command.kind == i + 1; i++)
		;
	ok(i == (int) lengthof(samples) && strcmp(pgraft_ha_command_name(i + 1), "?") == 0,
	   "the table has each kind of command once");
	return tap_done();
}
