/*-------------------------------------------------------------------------
 *
 * codec.c
 *	  Encodes and decodes the cluster document and its commands.
 *
 * Commands are stored in the log and the document in snapshots, and members of different releases read both.
 * So an existing format never changes, and a new field needs a new format version of the cluster (version.h),
 * from which the format byte is derived.  A field added in version N is written and read under one condition,
 *
 *		if (document->format_version >= N)	or	if (command->format_version >= N)
 *
 * and comes last in its part.  A document or command of a newer version than this library
 * knows is refused, and the member stops (state_machine.c).
 *
 * The functions allocate nothing.  Each value has one encoding: the decoders accept exactly what the
 * encoders write, except for slots that a kind of command does not use, and for document format 2.
 *
 * Integers and texts are as in fields.h.  A sync set is k and n in 1 byte each, then n ids in
 * 4 bytes each, ascending; one with the bit PGRAFT_HA_GONE may occur twice.
 *
 * Command, format 1
 *	1	format, 1				1	kind
 *	1	forced, 0 or 1			1	state
 *	4	member					4	priority (two's complement)
 *	4	port					4	timeline
 *	8	epoch					8	incarnation
 *	8	wal_epoch				8	lsn
 *	8	generation				8	tag
 *	8	system_identifier
 *	8	time					8	timeout (both two's complement)
 *	sync set; text host; text reason
 *
 * Command, format 2: POSITIONS, and no other kind
 *	as format 1, then 8 bytes for each member of the sync set
 *
 * Command, format 2 + L: any kind, in a cluster of format version L > 0
 *	as format 2 for POSITIONS, as format 1 for the others; SOURCE ends with text conninfo;
 *	since PGRAFT_SINCE_FULL_REPORTS, PROBLEMS ends with its fields (problem_codec.c)
 *
 * So a command has the same slots whatever its kind.  The table field_slots maps each field
 * of a kind to its slot.  The other slots are written as zero and ignored when read, because
 * older logs may have other values in them.  Before PGRAFT_SINCE_EPOCH_KINDS, the epoch_kind of FORCE is not
 * read from its slot, but derived from the reason.
 *
 * Document, format 3 + L, in a cluster of format version L
 *	1	format					1	phase
 *	1	paused, 0 or 1			1	mode
 *	8	system_identifier		8	epoch
 *	8	primary_epoch			8	changes
 *	8	sync_generation			8	switchover_timeout
 *	8	switchover_serial		8	switchover_lsn
 *	4	primary					4	old_primary
 *	4	switchover_target		4	switchover_from
 *	4	force_target			4	scheduled_target
 *	8	scheduled_at			8	maximum_lag
 *	8	primary_lsn				8	primary_lsn_at
 *	4	wanted_k				text abort_reason
 *	sync set in force; next sync set
 *	1	number of members, then for each:
 *		4	id					1	state
 *		1	reported, 0 or 1	4	priority
 *		4	port				4	timeline
 *		8	incarnation			8	wal_epoch
 *		8	lsn					8	kept_lsn
 *		1	delayed, 0 or 1		8	replay_time
 *		text host			text problems
 *		text fingerprint
 *	1	number of epochs, then for each:
 *		1	promoted, 0 or 1
 *		4	old_primary			4	new_primary
 *		4	timeline
 *		8	epoch				8	began_at
 *		8	ended_at			8	fork_lsn
 *		8	tag					8	base_epoch
 *		8	base_lsn			8	lag
 *		1	lagged, 0 or 1		8	duration
 *		text reason
 *
 * Then, since PGRAFT_SINCE_ROLE_FLAGS, for each member, in the same order
 *	1	role_flags				1	sites
 *	text site
 *
 * Then, since PGRAFT_SINCE_TIMEOUTS
 *	4	failover_timeout		4	stall_timeout
 *	1	backoff_steps			1	resigned, 0 or 1
 *	4	successor				8	acknowledged_lsn
 *	1	fault of each member; then 1 for the cause of each epoch
 *
 * Then, since PGRAFT_SINCE_LEASE_BOUND
 *	4	election_timeout
 * and, since PGRAFT_SINCE_SITES
 *	4	upstream, 1 is_held and 1 is_uncounted (both 0 or 1) of each member
 *	4	relay					1	demotes, 0 or 1; then text source, and 1 for n_uncounted
 *	1	is_takeover, 1 is_counted (both 0 or 1) and 8 lost_commits of each epoch
 * and, since PGRAFT_SINCE_UPGRADES
 *	1	keeps_sync, 0 or 1		8	upgraded_lsn
 *	8	old_identifier
 *
 * Then, since PGRAFT_SINCE_REPAIR_TURNS
 *	8	repair_serial
 *	1	repair_turn and 4 repair_awaits of each member
 * and, since PGRAFT_SINCE_SURVEYS
 *	8	missed_at				1	is_kept of each member, 0 or 1
 *	1	archive_replay and 4 saved_member of each epoch
 * and, since PGRAFT_SINCE_SLOT_COPIES
 *	8	awaited_lsn of each member; then 1 for keeps_slots of each epoch, 0 or 1
 *
 * Then, since PGRAFT_SINCE_REPLACEMENTS
 *	1	number of replacements, then for each:
 *		4	id					4	priority
 *		1	role				1	delayed, 0 or 1
 *		1	role_flags			text name; text site
 * and, since PGRAFT_SINCE_TASK_TURNS
 *	1	task of each member
 * and, since PGRAFT_SINCE_FULL_REPORTS, the fields of each member's problems (problem_codec.c)
 *
 * Then, since PGRAFT_SINCE_FLOOR
 *	8	epoch of the floor		8	its position
 * and, since PGRAFT_SINCE_WRITES
 *	8	epoch of the writes		8	last_at
 *	1	their state
 * or in their place, since PGRAFT_SINCE_RESTORE_ORDERS
 *	8	token of the order		4	its member
 *	1	its state				8	order_token of each member
 * and, since PGRAFT_SINCE_FITNESS
 *	1	switchover_kind			1	scheduled_kind
 *	1	primary_is_unfit, 0 or 1
 *
 * Then, since PGRAFT_SINCE_FIXED_RANKS
 *	1	takeover_rank of each member; then 1 for each of retired_ranks
 * and, since PGRAFT_SINCE_EPOCH_KINDS
 *	1	kind of each epoch
 * and, since PGRAFT_SINCE_EVIDENCE, the evidence (evidence.c)
 *
 * Document, format 2: as format 3, without abort_reason, and without delayed, replay_time, problems and
 * fingerprint of each member.  The first release wrote it, and it is only read.  No release wrote format 1.
 *
 * There is no checksum: log records, frames and snapshots have their own.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/codec.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/fields.h"
#include "pgraft/ha_document.h"
#include "pgraft/task.h"
#include "pgraft/version.h"

#include "internal.h"

#define COMMAND_FORMAT 1
#define COMMAND_FORMAT_POSITIONS 2
#define DOCUMENT_FORMAT_FIRST 2
#define DOCUMENT_FORMAT 3

/* The largest encodings must fit into the callers' buffers. */
#define SET_BYTES (2 + 4 * PGRAFT_HA_MAX_MEMBERS)
#define COMMAND_BYTES (92 + SET_BYTES + 2 + PGRAFT_HA_HOST_SIZE + 2 + PGRAFT_HA_REASON_SIZE + \
					   8 * PGRAFT_HA_MAX_MEMBERS + 2 + PGRAFT_HA_SOURCE_SIZE + PGRAFT_PROBLEMS_BYTES)
#define MEMBER_BYTES (59 + 2 + PGRAFT_HA_HOST_SIZE + 2 + PGRAFT_HA_REASON_SIZE + \
					  2 + PGRAFT_HA_SECRET_SIZE + 2 + 2 + PGRAFT_HA_SITE_SIZE + 2 + 4 + 16 + 8 + \
					  PGRAFT_PROBLEMS_BYTES)
#define EPOCH_BYTES (104 + 2 + PGRAFT_HA_REASON_SIZE)
#define REPLACEMENT_BYTES (11 + 2 + RAFT_NAME_SIZE + 2 + PGRAFT_HA_SITE_SIZE)
#define DOCUMENT_BYTES (128 + 26 + 36 + 2 + PGRAFT_HA_REASON_SIZE + 2 * SET_BYTES + 2 + \
						PGRAFT_HA_RETIRED_RANKS + PGRAFT_EVIDENCE_BYTES + \
						40 + PGRAFT_HA_SOURCE_SIZE + PGRAFT_HA_MAX_MEMBERS * MEMBER_BYTES + \
						PGRAFT_HA_HISTORY * EPOCH_BYTES + 1 + PGRAFT_HA_MAX_MEMBERS * REPLACEMENT_BYTES)
StaticAssertDecl(COMMAND_BYTES <= PGRAFT_HA_COMMAND_MAX, "command buffers are too small");
StaticAssertDecl(DOCUMENT_BYTES <= PGRAFT_HA_DOCUMENT_MAX, "document buffers are too small");

/* The slots of a command that only some kinds use. */
typedef struct Slots
{
	bool		forced;
	int			state;
	int			priority;
	uint32		port;
	uint32		timeline;
	uint64		wal_epoch;
	uint64		lsn;
	uint64		generation;
	uint64		tag;
	uint64		system_identifier;
	int64		timeout;
	PgraftHaSyncSet sync;
	char		host[PGRAFT_HA_HOST_SIZE];
	char		reason[PGRAFT_HA_REASON_SIZE];
} Slots;

/* Maps a field of a command to its slot. */
typedef struct FieldSlot
{
	int			kind;			/* PgraftHaCommandKind */
	size_t		field;			/* offset in PgraftHaCommand */
	size_t		slot;			/* offset in Slots */
	size_t		size;			/* of both */
} FieldSlot;

/* Does not compile unless the field and the slot have the same size. */
#define SIZE_OF_BOTH(a, b) (sizeof(a) * sizeof(char[1 - 2 * (sizeof(a) != sizeof(b))]))
#define FIELD(kind, field, slot) \
	kind, offsetof(PgraftHaCommand, as.field), offsetof(Slots, slot), \
	SIZE_OF_BOTH(((PgraftHaCommand *) 0)->as.field, ((Slots *) 0)->slot)
#define WAL_FIELDS(kind, wal) \
	{FIELD(kind, wal.epoch, wal_epoch)}, \
	{FIELD(kind, wal.tag, tag)}, \
	{FIELD(kind, wal.timeline, timeline)}, \
	{FIELD(kind, wal.lsn, lsn)}

static const FieldSlot field_slots[] = {
	{FIELD(PGRAFT_HA_MEMBER, member.system_identifier, system_identifier)},
	{FIELD(PGRAFT_HA_MEMBER, member.port, port)},
	{FIELD(PGRAFT_HA_MEMBER, member.priority, priority)},
	{FIELD(PGRAFT_HA_MEMBER, member.delayed, forced)},
	{FIELD(PGRAFT_HA_MEMBER, member.host, host)},
	{FIELD(PGRAFT_HA_MEMBER, member.fingerprint, reason)},
	{FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch.forced, forced)},
	{FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch.reason, reason)},
	{FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch.cause, port)},
	{FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch.undetected_for, timeout)},
	{FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch.since, generation)},
	{FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch.timeout, timeline)},
	WAL_FIELDS(PGRAFT_HA_REPORT, report.wal),
	{FIELD(PGRAFT_HA_REPORT, report.replay_time, timeout)},
	{FIELD(PGRAFT_HA_PROMOTED, promoted.timeline, timeline)},
	{FIELD(PGRAFT_HA_PROMOTED, promoted.fork_lsn, lsn)},
	{FIELD(PGRAFT_HA_PROMOTED, promoted.tag, tag)},
	{FIELD(PGRAFT_HA_PROMOTED, promoted.known_for, timeout)},
	{FIELD(PGRAFT_HA_PROMOTED, promoted.system_identifier, system_identifier)},
	{FIELD(PGRAFT_HA_PROMOTED, promoted.last_commit_at, generation)},
	{FIELD(PGRAFT_HA_SYNC_BEGIN, sync_begin.generation, generation)},
	{FIELD(PGRAFT_HA_SYNC_BEGIN, sync_begin.next, sync)},
	{FIELD(PGRAFT_HA_SYNC_END, sync_end.generation, generation)},
	{FIELD(PGRAFT_HA_SYNC_END, sync_end.primary_lsn, lsn)},
	{FIELD(PGRAFT_HA_MEMBER_STATE, member_state.state, state)},
	{FIELD(PGRAFT_HA_SWITCHOVER, switchover.serial, generation)},
	{FIELD(PGRAFT_HA_SWITCHOVER, switchover.timeout, timeout)},
	{FIELD(PGRAFT_HA_SWITCHOVER, switchover.is_scheduled, forced)},
	{FIELD(PGRAFT_HA_SWITCHOVER, switchover.kind, priority)},
	WAL_FIELDS(PGRAFT_HA_DEMOTED, demoted.wal),
	{FIELD(PGRAFT_HA_DEMOTED, demoted.reason, reason)},
	{FIELD(PGRAFT_HA_SWITCHOVER_ABORT, switchover_abort.reason, reason)},
	{FIELD(PGRAFT_HA_FORCE, force.reason, reason)},
	{FIELD(PGRAFT_HA_FORCE, force.saved_member, port)},
	{FIELD(PGRAFT_HA_FORCE, force.unwritten_since, timeout)},
	{FIELD(PGRAFT_HA_FORCE, force.epoch_kind, priority)},
	{FIELD(PGRAFT_HA_FORCE, force.token, generation)},
	{FIELD(PGRAFT_HA_DRAINED, drained.serial, generation)},
	WAL_FIELDS(PGRAFT_HA_DRAINED, drained.wal),
	{FIELD(PGRAFT_HA_DRAINED, drained.stopped_for, timeout)},
	{FIELD(PGRAFT_HA_POSITIONS, positions.primary_lsn, lsn)},
	{FIELD(PGRAFT_HA_POSITIONS, positions.floor_lsn, generation)},
	{FIELD(PGRAFT_HA_POSITIONS, positions.n, sync.n)},
	{FIELD(PGRAFT_HA_POSITIONS, positions.members, sync.members)},
	{FIELD(PGRAFT_HA_MODE, mode.mode, state)},
	{FIELD(PGRAFT_HA_MODE, mode.wanted_k, priority)},
	{FIELD(PGRAFT_HA_MODE, mode.maximum_lag, generation)},
	{FIELD(PGRAFT_HA_MODE, mode.primary_lsn, lsn)},
	{FIELD(PGRAFT_HA_SCHEDULE, schedule.delay, timeout)},
	{FIELD(PGRAFT_HA_SCHEDULE, schedule.kind, priority)},
	{FIELD(PGRAFT_HA_CANCEL_SCHEDULE, cancel_schedule.reason, reason)},
	{FIELD(PGRAFT_HA_SWITCHOVER_TARGET, switchover_target.serial, generation)},
	{FIELD(PGRAFT_HA_PROBLEMS, problems.text, reason)},
	{FIELD(PGRAFT_HA_ROLE_FLAGS, role_flags.role_flags, port)},
	{FIELD(PGRAFT_HA_ROLE_FLAGS, role_flags.sites, state)},
	{FIELD(PGRAFT_HA_ROLE_FLAGS, role_flags.site, reason)},
	{FIELD(PGRAFT_HA_TIMEOUTS, timeouts.failover_timeout, port)},
	{FIELD(PGRAFT_HA_TIMEOUTS, timeouts.stall_timeout, timeline)},
	{FIELD(PGRAFT_HA_TIMEOUTS, timeouts.election_timeout, priority)},
	{FIELD(PGRAFT_HA_TIMEOUTS, timeouts.keeps_backoff, forced)},
	{FIELD(PGRAFT_HA_FORGIVE, forgive.backoff_steps, port)},
	{FIELD(PGRAFT_HA_FAULT, fault.fault, port)},
	{FIELD(PGRAFT_HA_RESIGN, resign.fault, port)},
	{FIELD(PGRAFT_HA_RESIGN, resign.successor, timeline)},
	{FIELD(PGRAFT_HA_RESIGN, resign.acknowledged_lsn, lsn)},
	{FIELD(PGRAFT_HA_RESIGN, resign.unhealthy_for, timeout)},
	{FIELD(PGRAFT_HA_OUTAGE, outage.duration, timeout)},
	{FIELD(PGRAFT_HA_UPSTREAM, upstream.relay, port)},
	{FIELD(PGRAFT_HA_SOURCE, source.serial, generation)},
	{FIELD(PGRAFT_HA_SOURCE, source.first.timeline, timeline)},
	{FIELD(PGRAFT_HA_SOURCE, source.first.lsn, lsn)},
	{FIELD(PGRAFT_HA_FORKED, forked.fork.timeline, timeline)},
	{FIELD(PGRAFT_HA_FORKED, forked.fork.lsn, lsn)},
	{FIELD(PGRAFT_HA_FORKED, forked.base_epoch, wal_epoch)},
	{FIELD(PGRAFT_HA_LEAVE_SOURCE, leave_source.lsn, lsn)},
	{FIELD(PGRAFT_HA_LEAVE_SOURCE, leave_source.accepts_loss, forced)},
	{FIELD(PGRAFT_HA_TAKEOVER, takeover.steps, port)},
	{FIELD(PGRAFT_HA_TAKEOVER, takeover.incarnation, generation)},
	{FIELD(PGRAFT_HA_LOSS, loss.loss_epoch, wal_epoch)},
	{FIELD(PGRAFT_HA_LOSS, loss.commits, timeout)},
	{FIELD(PGRAFT_HA_LOSS, loss.bytes, lsn)},
	{FIELD(PGRAFT_HA_LOSS, loss.is_held, forced)},
	{FIELD(PGRAFT_HA_UPGRADE, upgrade.reason, reason)},
	{FIELD(PGRAFT_HA_UPGRADE, upgrade.lsn, lsn)},
	{FIELD(PGRAFT_HA_UPGRADE, upgrade.has_standbys, forced)},
	{FIELD(PGRAFT_HA_UPGRADE, upgrade.kept, port)},
	{FIELD(PGRAFT_HA_FIRST_WRITE, first_write.is_idle, forced)},
	{FIELD(PGRAFT_HA_FIRST_WRITE, first_write.changes, generation)},
	{FIELD(PGRAFT_HA_GO_BACK, go_back.reason, reason)},
	{FIELD(PGRAFT_HA_GO_BACK, go_back.system_identifier, system_identifier)},
	{FIELD(PGRAFT_HA_GO_BACK, go_back.lsn, lsn)},
	{FIELD(PGRAFT_HA_REPAIR_TURN, repair_turn.turn, priority)},
	{FIELD(PGRAFT_HA_REPAIR_TURN, repair_turn.awaits, port)},
	{FIELD(PGRAFT_HA_REPAIR_TURN, repair_turn.serial, generation)},
	{FIELD(PGRAFT_HA_TASK_TURN, task_turn.task, priority)},
	{FIELD(PGRAFT_HA_TASK_TURN, task_turn.serial, generation)},
	{FIELD(PGRAFT_HA_ARCHIVE_REPLAY, archive_replay.state, state)},
	{FIELD(PGRAFT_HA_AWAIT, await.lsn, lsn)},
	{FIELD(PGRAFT_HA_AWAIT, await.changes, generation)},
	{FIELD(PGRAFT_HA_REPLACEMENT, replacement.role, state)},
	{FIELD(PGRAFT_HA_REPLACEMENT, replacement.name, reason)},
	{FIELD(PGRAFT_HA_ORDER_RESTORE, order_restore.token, generation)},
	{FIELD(PGRAFT_HA_ORDER_RESTORE, order_restore.previous, tag)},
	{FIELD(PGRAFT_HA_CANCEL_RESTORE, cancel_restore.token, generation)}
};

static unsigned char *put_set(unsigned char *out, const PgraftHaSyncSet *set);
static unsigned char *put_member(unsigned char *out, const PgraftHaMember *member);
static unsigned char *put_epoch(unsigned char *out, const PgraftHaEpoch *entry);
static unsigned char *put_timeouts(unsigned char *out, const PgraftHaDocument *document);
static void take_timeouts(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_sites(unsigned char *out, const PgraftHaDocument *document);
static void take_sites(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_repair_turns(unsigned char *out, const PgraftHaDocument *document);
static void take_repair_turns(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_tasks(unsigned char *out, const PgraftHaDocument *document);
static void take_tasks(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_surveys(unsigned char *out, const PgraftHaDocument *document);
static void take_surveys(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_awaited(unsigned char *out, const PgraftHaDocument *document);
static void take_awaited(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_replacements(unsigned char *out, const PgraftHaDocument *document);
static void take_replacements(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_ranks(unsigned char *out, const PgraftHaDocument *document);
static void take_ranks(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_writes(unsigned char *out, const PgraftHaWriteRecord *writes);
static void take_writes(Reader *reader, PgraftHaWriteRecord *writes);
static unsigned char *put_order(unsigned char *out, const PgraftHaDocument *document);
static void take_order(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_fitness(unsigned char *out, const PgraftHaDocument *document);
static void take_fitness(Reader *reader, PgraftHaDocument *document);
static unsigned char *put_additions(unsigned char *out, const PgraftHaDocument *document);
static void take_additions(Reader *reader, PgraftHaDocument *document);
static void take_set(Reader *reader, PgraftHaSyncSet *set);
static void take_member(Reader *reader, PgraftHaMember *member, unsigned int format);
static void take_epoch(Reader *reader, PgraftHaEpoch *entry);
static unsigned int format_of_command(const PgraftHaCommand *command);
static void fields_to_slots(const PgraftHaCommand *command, Slots *slots);
static void slots_to_fields(const Slots *slots, PgraftHaCommand *command);

/* ----------------------------------------------------------------
 * Commands
 * ----------------------------------------------------------------
 */

/* Returns the format byte of a command, which depends on its format version and kind. */
static unsigned int
format_of_command(const PgraftHaCommand *command)
{
	if (command->format_version > 0)
		return COMMAND_FORMAT_POSITIONS + (unsigned int) command->format_version;
	return command->kind == PGRAFT_HA_POSITIONS ? COMMAND_FORMAT_POSITIONS : COMMAND_FORMAT;
}

/* Copies the fields of the command's kind into their slots, and zeroes the other slots. */
static void
fields_to_slots(const PgraftHaCommand *command, Slots *slots)
{
	size_t		i;

	memset(slots, 0, sizeof(*slots));
	for (i = 0; i < lengthof(field_slots); i++)
	{
		if (field_slots[i].kind == command->kind)
			memcpy((char *) slots + field_slots[i].slot, (const char *) command + field_slots[i].field,
				   field_slots[i].size);
	}

	/* redundant with the kind, but part of the released format */
	if (command->kind == PGRAFT_HA_FORCE)
		slots->forced = true;
}

/* Copies the slots that the command's kind uses into its fields. */
static void
slots_to_fields(const Slots *slots, PgraftHaCommand *command)
{
	size_t		i;

	for (i = 0; i < lengthof(field_slots); i++)
	{
		if (field_slots[i].kind == command->kind)
			memcpy((char *) command + field_slots[i].field, (const char *) slots + field_slots[i].slot,
				   field_slots[i].size);
	}
}

size_t
pgraft_ha_command_encode(const PgraftHaCommand *command, unsigned char *buffer)
{
	unsigned char *out = buffer;
	Slots		slots;
	PgraftHaCommand fitted = *command;
	int			i;

	if (command->kind == PGRAFT_HA_PROBLEMS)
		pgraft_fit_problems(&fitted.as.problems, command->format_version);
	fields_to_slots(&fitted, &slots);
	out = put_u8(out, format_of_command(command));
	out = put_u8(out, (unsigned int) command->kind);
	out = put_u8(out, slots.forced ? 1 : 0);
	out = put_u8(out, (unsigned int) slots.state);
	out = put_u32(out, command->member);
	out = put_u32(out, (uint32) slots.priority);
	out = put_u32(out, slots.port);
	out = put_u32(out, slots.timeline);
	out = put_u64(out, command->epoch);
	out = put_u64(out, command->incarnation);
	out = put_u64(out, slots.wal_epoch);
	out = put_u64(out, slots.lsn);
	out = put_u64(out, slots.generation);
	out = put_u64(out, slots.tag);
	out = put_u64(out, slots.system_identifier);
	out = put_u64(out, (uint64) command->time);
	out = put_u64(out, (uint64) slots.timeout);
	out = put_set(out, &slots.sync);
	out = put_text(out, slots.host);
	out = put_text(out, slots.reason);
	for (i = 0; command->kind == PGRAFT_HA_POSITIONS && i < slots.sync.n; i++)
		out = put_u64(out, command->as.positions.kept_lsn[i]);
	if (command->kind == PGRAFT_HA_SOURCE)
		out = put_text(out, command->as.source.conninfo);
	if (command->kind == PGRAFT_HA_PROBLEMS)
		out = pgraft_put_problems(out, &fitted.as.problems, command->format_version);
	return (size_t) (out - buffer);
}

bool
pgraft_ha_command_decode(PgraftHaCommand *command, const unsigned char *data, size_t length)
{
	Reader		reader = begin_reading(data, length);
	unsigned int format;
	Slots		slots;
	int			i;

	memset(command, 0, sizeof(*command));
	memset(&slots, 0, sizeof(slots));
	format = take_u8(&reader, COMMAND_FORMAT_POSITIONS + PGRAFT_MAX_FORMAT_VERSION);
	command->kind = (int) take_u8(&reader, PGRAFT_HA_LAST_KIND);
	command->format_version = (int) Max(format, COMMAND_FORMAT_POSITIONS) - COMMAND_FORMAT_POSITIONS;
	if (!reader.good || format != format_of_command(command))
		return false;
	slots.forced = take_u8(&reader, 1) != 0;
	slots.state = (int) take_u8(&reader, PGRAFT_HA_MEMBER_RECLONE);
	command->member = take_u32(&reader);
	slots.priority = (int) take_u32(&reader);
	slots.port = take_u32(&reader);
	slots.timeline = take_u32(&reader);
	command->epoch = take_u64(&reader);
	command->incarnation = take_u64(&reader);
	slots.wal_epoch = take_u64(&reader);
	slots.lsn = take_u64(&reader);
	slots.generation = take_u64(&reader);
	slots.tag = take_u64(&reader);
	slots.system_identifier = take_u64(&reader);
	command->time = (int64) take_u64(&reader);
	slots.timeout = (int64) take_u64(&reader);
	take_set(&reader, &slots.sync);
	take_text(&reader, slots.host, sizeof(slots.host));
	take_text(&reader, slots.reason, sizeof(slots.reason));
	slots_to_fields(&slots, command);
	if (command->kind == PGRAFT_HA_FORCE && command->format_version < PGRAFT_SINCE_EPOCH_KINDS)
		command->as.force.epoch_kind = pgraft_ha_kind_of_old_reason(command->as.force.reason);
	for (i = 0; command->kind == PGRAFT_HA_POSITIONS && i < slots.sync.n; i++)
		command->as.positions.kept_lsn[i] = take_u64(&reader);
	if (command->kind == PGRAFT_HA_SOURCE)
		take_text(&reader, command->as.source.conninfo, sizeof(command->as.source.conninfo));
	if (command->kind == PGRAFT_HA_PROBLEMS)
		pgraft_take_problems(&reader, &command->as.problems, command->format_version);
	return reader.good && reader.left == 0 && command->kind >= PGRAFT_HA_MEMBER;
}

/* ----------------------------------------------------------------
 * The document
 * ----------------------------------------------------------------
 */

size_t
pgraft_ha_document_encode(const PgraftHaDocument *document, unsigned char *buffer)
{
	unsigned char *out = buffer;
	int			i;

	out = put_u8(out, DOCUMENT_FORMAT + (unsigned int) document->format_version);
	out = put_u8(out, (unsigned int) document->phase);
	out = put_u8(out, document->paused ? 1 : 0);
	out = put_u8(out, (unsigned int) document->mode);
	out = put_u64(out, document->system_identifier);
	out = put_u64(out, document->epoch);
	out = put_u64(out, document->primary_epoch);
	out = put_u64(out, document->changes);
	out = put_u64(out, document->sync_generation);
	out = put_u64(out, (uint64) document->switchover_timeout);
	out = put_u64(out, document->switchover_serial);
	out = put_u64(out, document->switchover_lsn);
	out = put_u32(out, document->primary);
	out = put_u32(out, document->old_primary);
	out = put_u32(out, document->switchover_target);
	out = put_u32(out, document->switchover_from);
	out = put_u32(out, document->force_target);
	out = put_u32(out, document->scheduled_target);
	out = put_u64(out, (uint64) document->scheduled_at);
	out = put_u64(out, document->maximum_lag);
	out = put_u64(out, document->primary_lsn);
	out = put_u64(out, (uint64) document->primary_lsn_at);
	out = put_u32(out, (uint32) document->wanted_k);
	out = put_text(out, document->abort_reason);
	out = put_set(out, &document->sync);
	out = put_set(out, &document->next_sync);
	out = put_u8(out, (unsigned int) document->n_members);
	for (i = 0; i < document->n_members; i++)
		out = put_member(out, &document->members[i]);
	out = put_u8(out, (unsigned int) document->n_history);
	for (i = 0; i < document->n_history; i++)
		out = put_epoch(out, &document->history[i]);
	out = put_additions(out, document);
	return (size_t) (out - buffer);
}

bool
pgraft_ha_document_decode(PgraftHaDocument *document, const unsigned char *data,
						  size_t length)
{
	Reader		reader = begin_reading(data, length);
	unsigned int format = take_u8(&reader, DOCUMENT_FORMAT + PGRAFT_MAX_FORMAT_VERSION);
	int			i;

	memset(document, 0, sizeof(*document));
	if (format < DOCUMENT_FORMAT_FIRST)
		return false;
	document->format_version = (int) Max(format, DOCUMENT_FORMAT) - DOCUMENT_FORMAT;
	document->phase = (int) take_u8(&reader, PGRAFT_HA_FOLLOWING);
	document->paused = take_u8(&reader, 1) != 0;
	document->mode = (int) take_u8(&reader, PGRAFT_HA_ASYNC);
	document->system_identifier = take_u64(&reader);
	document->epoch = take_u64(&reader);
	document->primary_epoch = take_u64(&reader);
	document->changes = take_u64(&reader);
	document->sync_generation = take_u64(&reader);
	document->switchover_timeout = (int64) take_u64(&reader);
	document->switchover_serial = take_u64(&reader);
	document->switchover_lsn = take_u64(&reader);
	document->primary = take_u32(&reader);
	document->old_primary = take_u32(&reader);
	document->switchover_target = take_u32(&reader);
	document->switchover_from = take_u32(&reader);
	document->force_target = take_u32(&reader);
	document->scheduled_target = take_u32(&reader);
	document->scheduled_at = (int64) take_u64(&reader);
	document->maximum_lag = take_u64(&reader);
	document->primary_lsn = take_u64(&reader);
	document->primary_lsn_at = (int64) take_u64(&reader);
	document->wanted_k = (int) take_u32(&reader);
	if (format > DOCUMENT_FORMAT_FIRST)
		take_text(&reader, document->abort_reason, sizeof(document->abort_reason));
	take_set(&reader, &document->sync);
	take_set(&reader, &document->next_sync);
	document->n_members = (int) take_u8(&reader, PGRAFT_HA_MAX_MEMBERS);
	for (i = 0; i < document->n_members; i++)
		take_member(&reader, &document->members[i], format);
	document->n_history = (int) take_u8(&reader, PGRAFT_HA_HISTORY);
	for (i = 0; i < document->n_history; i++)
		take_epoch(&reader, &document->history[i]);
	take_additions(&reader, document);
	return reader.good && reader.left == 0 && pgraft_ha_document_check(document) == NULL;
}

/* Encodes the fields that format versions have added to the document.  Returns the end of the output. */
static unsigned char *
put_additions(unsigned char *out, const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; document->format_version >= PGRAFT_SINCE_ROLE_FLAGS && i < document->n_members; i++)
	{
		out = put_u8(out, document->members[i].role_flags);
		out = put_u8(out, (unsigned int) document->members[i].sites);
		out = put_text(out, document->members[i].site);
	}
	if (document->format_version >= PGRAFT_SINCE_TIMEOUTS)
		out = put_timeouts(out, document);
	if (document->format_version >= PGRAFT_SINCE_LEASE_BOUND)
		out = put_u32(out, document->election_timeout);
	if (document->format_version >= PGRAFT_SINCE_SITES)
		out = put_sites(out, document);
	if (document->format_version >= PGRAFT_SINCE_UPGRADES)
		out = put_u64(put_u64(put_u8(out, document->keeps_sync), document->upgraded_lsn),
					  document->old_identifier);
	if (document->format_version >= PGRAFT_SINCE_REPAIR_TURNS)
		out = put_repair_turns(out, document);
	if (document->format_version >= PGRAFT_SINCE_SURVEYS)
		out = put_surveys(out, document);
	if (document->format_version >= PGRAFT_SINCE_SLOT_COPIES)
		out = put_awaited(out, document);
	if (document->format_version >= PGRAFT_SINCE_REPLACEMENTS)
		out = put_replacements(out, document);
	if (document->format_version >= PGRAFT_SINCE_TASK_TURNS)
		out = put_tasks(out, document);
	for (i = 0; i < document->n_members; i++)
		out = pgraft_put_problems(out, &document->members[i].problems, document->format_version);
	if (document->format_version >= PGRAFT_SINCE_FLOOR)
		out = put_u64(put_u64(out, document->floor.epoch), document->floor.lsn);
	if (document->format_version >= PGRAFT_SINCE_RESTORE_ORDERS)
		out = put_order(out, document);
	else if (document->format_version >= PGRAFT_SINCE_WRITES)
		out = put_writes(out, &document->writes);
	if (document->format_version >= PGRAFT_SINCE_FITNESS)
		out = put_fitness(out, document);
	if (document->format_version >= PGRAFT_SINCE_FIXED_RANKS)
		out = put_ranks(out, document);
	for (i = 0; document->format_version >= PGRAFT_SINCE_EPOCH_KINDS && i < document->n_history; i++)
		out = put_u8(out, (unsigned int) document->history[i].kind);
	if (document->format_version >= PGRAFT_SINCE_EVIDENCE)
		out = pgraft_ha_put_evidence(out, document);
	return out;
}

/* Decodes the fields that format versions have added to the document. */
static void
take_additions(Reader *reader, PgraftHaDocument *document)
{
	int			i;

	for (i = 0; document->format_version >= PGRAFT_SINCE_ROLE_FLAGS && i < document->n_members; i++)
	{
		PgraftHaMember *member = &document->members[i];

		member->role_flags = take_u8(reader, PGRAFT_HA_ALL_ROLE_FLAGS);
		member->sites = (int) take_u8(reader, PGRAFT_HA_SITES_OTHER);
		take_text(reader, member->site, sizeof(member->site));
	}
	if (document->format_version >= PGRAFT_SINCE_TIMEOUTS)
		take_timeouts(reader, document);
	if (document->format_version >= PGRAFT_SINCE_LEASE_BOUND)
		document->election_timeout = take_u32(reader);
	if (document->format_version >= PGRAFT_SINCE_SITES)
		take_sites(reader, document);
	if (document->format_version >= PGRAFT_SINCE_UPGRADES)
	{
		document->keeps_sync = take_u8(reader, 1) != 0;
		document->upgraded_lsn = take_u64(reader);
		document->old_identifier = take_u64(reader);
	}
	if (document->format_version >= PGRAFT_SINCE_REPAIR_TURNS)
		take_repair_turns(reader, document);
	if (document->format_version >= PGRAFT_SINCE_SURVEYS)
		take_surveys(reader, document);
	if (document->format_version >= PGRAFT_SINCE_SLOT_COPIES)
		take_awaited(reader, document);
	if (document->format_version >= PGRAFT_SINCE_REPLACEMENTS)
		take_replacements(reader, document);
	if (document->format_version >= PGRAFT_SINCE_TASK_TURNS)
		take_tasks(reader, document);
	for (i = 0; i < document->n_members; i++)
		pgraft_take_problems(reader, &document->members[i].problems, document->format_version);
	if (document->format_version >= PGRAFT_SINCE_FLOOR)
	{
		document->floor.epoch = take_u64(reader);
		document->floor.lsn = take_u64(reader);
	}
	if (document->format_version >= PGRAFT_SINCE_RESTORE_ORDERS)
		take_order(reader, document);
	else if (document->format_version >= PGRAFT_SINCE_WRITES)
		take_writes(reader, &document->writes);
	if (document->format_version >= PGRAFT_SINCE_FITNESS)
		take_fitness(reader, document);
	if (document->format_version >= PGRAFT_SINCE_FIXED_RANKS)
		take_ranks(reader, document);
	for (i = 0; i < document->n_history; i++)
	{
		PgraftHaEpoch *entry = &document->history[i];

		entry->kind = document->format_version >= PGRAFT_SINCE_EPOCH_KINDS ?
			(int) take_u8(reader, PGRAFT_LAST_EPOCH_KIND) : (int) pgraft_ha_kind_of_old_epoch(entry);
	}
	if (document->format_version >= PGRAFT_SINCE_EVIDENCE)
		pgraft_ha_take_evidence(reader, document);
}

/* ----------------------------------------------------------------
 * Pieces
 * ----------------------------------------------------------------
 */

/* Encodes a member, without the fields of later format versions.  Returns the end of the output. */
static unsigned char *
put_member(unsigned char *out, const PgraftHaMember *member)
{
	out = put_u32(out, member->id);
	out = put_u8(out, (unsigned int) member->state);
	out = put_u8(out, member->reported ? 1 : 0);
	out = put_u32(out, (uint32) member->priority);
	out = put_u32(out, member->port);
	out = put_u32(out, member->timeline);
	out = put_u64(out, member->incarnation);
	out = put_u64(out, member->wal_epoch);
	out = put_u64(out, member->lsn);
	out = put_u64(out, member->kept_lsn);
	out = put_u8(out, member->delayed ? 1 : 0);
	out = put_u64(out, (uint64) member->replay_time);
	out = put_text(out, member->host);
	out = put_text(out, member->problems.text);
	return put_text(out, member->fingerprint);
}

/* Decodes what put_member() writes, or the shorter form of document format 2. */
static void
take_member(Reader *reader, PgraftHaMember *member, unsigned int format)
{
	member->id = take_u32(reader);
	member->state = (int) take_u8(reader, PGRAFT_HA_MEMBER_RECLONE);
	member->reported = take_u8(reader, 1) != 0;
	member->priority = (int) take_u32(reader);
	member->port = take_u32(reader);
	member->timeline = take_u32(reader);
	member->incarnation = take_u64(reader);
	member->wal_epoch = take_u64(reader);
	member->lsn = take_u64(reader);
	member->kept_lsn = take_u64(reader);
	if (format == DOCUMENT_FORMAT_FIRST)
	{
		take_text(reader, member->host, sizeof(member->host));
		return;
	}
	member->delayed = take_u8(reader, 1) != 0;
	member->replay_time = (int64) take_u64(reader);
	take_text(reader, member->host, sizeof(member->host));
	take_text(reader, member->problems.text, sizeof(member->problems.text));
	take_text(reader, member->fingerprint, sizeof(member->fingerprint));
}

/* Encodes a history entry, without its cause.  Returns the end of the output. */
static unsigned char *
put_epoch(unsigned char *out, const PgraftHaEpoch *entry)
{
	out = put_u8(out, entry->promoted ? 1 : 0);
	out = put_u32(out, entry->old_primary);
	out = put_u32(out, entry->new_primary);
	out = put_u32(out, entry->timeline);
	out = put_u64(out, entry->epoch);
	out = put_u64(out, (uint64) entry->began_at);
	out = put_u64(out, (uint64) entry->ended_at);
	out = put_u64(out, entry->fork_lsn);
	out = put_u64(out, entry->tag);
	out = put_u64(out, entry->base_epoch);
	out = put_u64(out, entry->base_lsn);
	out = put_u64(out, entry->lag);
	out = put_u8(out, entry->lagged ? 1 : 0);
	out = put_u64(out, (uint64) entry->duration);
	return put_text(out, entry->reason);
}

/* Decodes what put_epoch() writes. */
static void
take_epoch(Reader *reader, PgraftHaEpoch *entry)
{
	entry->promoted = take_u8(reader, 1) != 0;
	entry->old_primary = take_u32(reader);
	entry->new_primary = take_u32(reader);
	entry->timeline = take_u32(reader);
	entry->epoch = take_u64(reader);
	entry->began_at = (int64) take_u64(reader);
	entry->ended_at = (int64) take_u64(reader);
	entry->fork_lsn = take_u64(reader);
	entry->tag = take_u64(reader);
	entry->base_epoch = take_u64(reader);
	entry->base_lsn = take_u64(reader);
	entry->lag = take_u64(reader);
	entry->lagged = take_u8(reader, 1) != 0;
	entry->duration = (int64) take_u64(reader);
	take_text(reader, entry->reason, sizeof(entry->reason));
}

/* Encodes the fields added by PGRAFT_SINCE_TIMEOUTS.  Returns the end of the output. */
static unsigned char *
put_timeouts(unsigned char *out, const PgraftHaDocument *document)
{
	int			i;

	out = put_u32(out, document->failover_timeout);
	out = put_u32(out, document->stall_timeout);
	out = put_u8(out, document->backoff_steps);
	out = put_u8(out, document->resigned ? 1 : 0);
	out = put_u32(out, document->successor);
	out = put_u64(out, document->acknowledged_lsn);
	for (i = 0; i < document->n_members; i++)
		out = put_u8(out, (unsigned int) document->members[i].fault);
	for (i = 0; i < document->n_history; i++)
		out = put_u8(out, (unsigned int) document->history[i].cause);
	return out;
}

/* Decodes what put_timeouts() writes. */
static void
take_timeouts(Reader *reader, PgraftHaDocument *document)
{
	int			i;

	document->failover_timeout = take_u32(reader);
	document->stall_timeout = take_u32(reader);
	document->backoff_steps = take_u8(reader, PGRAFT_HA_MAX_BACKOFF_STEPS);
	document->resigned = take_u8(reader, 1) != 0;
	document->successor = take_u32(reader);
	document->acknowledged_lsn = take_u64(reader);
	for (i = 0; i < document->n_members; i++)
		document->members[i].fault = (int) take_u8(reader, PGRAFT_HA_LAST_CAUSE);
	for (i = 0; i < document->n_history; i++)
		document->history[i].cause = (int) take_u8(reader, PGRAFT_HA_LAST_CAUSE);
}

/* Encodes the fields added by PGRAFT_SINCE_SITES.  Returns the end of the output. */
static unsigned char *
put_sites(unsigned char *out, const PgraftHaDocument *document)
{
	const PgraftHaMember *member;
	const PgraftHaEpoch *past;

	for (member = document->members; member < document->members + document->n_members; member++)
		out = put_u8(put_u8(put_u32(out, member->upstream), member->is_held), member->is_uncounted);
	out = put_u8(put_u32(out, document->relay), document->demotes);
	out = put_u8(put_text(out, document->source), (uint32) document->n_uncounted);
	for (past = document->history; past < document->history + document->n_history; past++)
		out = put_u64(put_u8(put_u8(out, past->is_takeover), past->is_counted), past->lost_commits);
	return out;
}

/* Decodes what put_sites() writes. */
static void
take_sites(Reader *reader, PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		document->members[i].upstream = take_u32(reader);
		document->members[i].is_held = take_u8(reader, 1) != 0;
		document->members[i].is_uncounted = take_u8(reader, 1) != 0;
	}
	document->relay = take_u32(reader);
	document->demotes = take_u8(reader, 1) != 0;
	take_text(reader, document->source, sizeof(document->source));
	document->n_uncounted = (int) take_u8(reader, PGRAFT_HA_MAX_MEMBERS);
	for (i = 0; i < document->n_history; i++)
	{
		document->history[i].is_takeover = take_u8(reader, 1) != 0;
		document->history[i].is_counted = take_u8(reader, 1) != 0;
		document->history[i].lost_commits = take_u64(reader);
	}
}

/* Encodes the fields added by PGRAFT_SINCE_REPAIR_TURNS.  Returns the end of the output. */
static unsigned char *
put_repair_turns(unsigned char *out, const PgraftHaDocument *document)
{
	const PgraftHaMember *member;

	out = put_u64(out, document->repair_serial);
	for (member = document->members; member < document->members + document->n_members; member++)
		out = put_u32(put_u8(out, (unsigned int) member->repair_turn), member->repair_awaits);
	return out;
}

/* Decodes what put_repair_turns() writes. */
static void
take_repair_turns(Reader *reader, PgraftHaDocument *document)
{
	int			i;

	document->repair_serial = take_u64(reader);
	for (i = 0; i < document->n_members; i++)
	{
		document->members[i].repair_turn = (int) take_u8(reader, PGRAFT_LAST_TURN);
		document->members[i].repair_awaits = take_u32(reader);
	}
}

/* Encodes the fields added by PGRAFT_SINCE_TASK_TURNS.  Returns the end of the output. */
static unsigned char *
put_tasks(unsigned char *out, const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		out = put_u8(out, (unsigned int) document->members[i].task);
	return out;
}

/* Decodes what put_tasks() writes. */
static void
take_tasks(Reader *reader, PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		document->members[i].task = (int) take_u8(reader, PGRAFT_TASK_REINIT);
}

/* Encodes the fields added by PGRAFT_SINCE_SURVEYS.  Returns the end of the output. */
static unsigned char *
put_surveys(unsigned char *out, const PgraftHaDocument *document)
{
	const PgraftHaMember *member;
	const PgraftHaEpoch *entry;

	out = put_u64(out, (uint64) document->missed_at);
	for (member = document->members; member < document->members + document->n_members; member++)
		out = put_u8(out, member->is_kept);
	for (entry = document->history; entry < document->history + document->n_history; entry++)
		out = put_u32(put_u8(out, (unsigned int) entry->archive_replay), entry->saved_member);
	return out;
}

/* Decodes what put_surveys() writes. */
static void
take_surveys(Reader *reader, PgraftHaDocument *document)
{
	int			i;

	document->missed_at = (int64) take_u64(reader);
	for (i = 0; i < document->n_members; i++)
		document->members[i].is_kept = take_u8(reader, 1) != 0;
	for (i = 0; i < document->n_history; i++)
	{
		document->history[i].archive_replay = (int) take_u8(reader, PGRAFT_REPLAY_TIMED_OUT);
		document->history[i].saved_member = take_u32(reader);
	}
}

/* Encodes the fields added by PGRAFT_SINCE_SLOT_COPIES.  Returns the end of the output. */
static unsigned char *
put_awaited(unsigned char *out, const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		out = put_u64(out, document->members[i].awaited_lsn);
	for (i = 0; i < document->n_history; i++)
		out = put_u8(out, document->history[i].keeps_slots);
	return out;
}

/* Decodes what put_awaited() writes. */
static void
take_awaited(Reader *reader, PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		document->members[i].awaited_lsn = take_u64(reader);
	for (i = 0; i < document->n_history; i++)
		document->history[i].keeps_slots = take_u8(reader, 1) != 0;
}

/* Encodes the fields added by PGRAFT_SINCE_REPLACEMENTS.  Returns the end of the output. */
static unsigned char *
put_replacements(unsigned char *out, const PgraftHaDocument *document)
{
	const PgraftHaReplacement *record;

	out = put_u8(out, (unsigned int) document->n_replacements);
	for (record = document->replacements; record < document->replacements + document->n_replacements;
		 record++)
	{
		out = put_u32(put_u32(out, record->id), (uint32) record->priority);
		out = put_u8(put_u8(put_u8(out, (unsigned int) record->role), record->delayed), record->role_flags);
		out = put_text(put_text(out, record->name), record->site);
	}
	return out;
}

/* Decodes what put_replacements() writes. */
static void
take_replacements(Reader *reader, PgraftHaDocument *document)
{
	PgraftHaReplacement *record;

	document->n_replacements = (int) take_u8(reader, PGRAFT_HA_MAX_MEMBERS);
	for (record = document->replacements; record < document->replacements + document->n_replacements;
		 record++)
	{
		record->id = take_u32(reader);
		record->priority = (int) take_u32(reader);
		record->role = (int) take_u8(reader, RAFT_WITNESS);
		record->delayed = take_u8(reader, 1) != 0;
		record->role_flags = take_u8(reader, PGRAFT_HA_ALL_ROLE_FLAGS);
		take_text(reader, record->name, sizeof(record->name));
		take_text(reader, record->site, sizeof(record->site));
	}
}

/* Encodes the fields added by PGRAFT_SINCE_WRITES.  Returns the end of the output. */
static unsigned char *
put_writes(unsigned char *out, const PgraftHaWriteRecord *writes)
{
	out = put_u64(put_u64(out, writes->epoch), (uint64) writes->last_at);
	return put_u8(out, (unsigned int) writes->state);
}

/* Decodes what put_writes() writes. */
static void
take_writes(Reader *reader, PgraftHaWriteRecord *writes)
{
	writes->epoch = take_u64(reader);
	writes->last_at = (int64) take_u64(reader);
	writes->state = (int) take_u8(reader, PGRAFT_WRITES_CLOSING);
}

/* Encodes the last order, and each member's last token.  Returns the end of the output. */
static unsigned char *
put_order(unsigned char *out, const PgraftHaDocument *document)
{
	const PgraftHaOrder *order = &document->order;
	int			i;

	out = put_u8(put_u32(put_u64(out, order->token), order->member), (unsigned int) order->state);
	for (i = 0; i < document->n_members; i++)
		out = put_u64(out, document->members[i].order_token);
	return out;
}

/* Decodes what put_order() writes. */
static void
take_order(Reader *reader, PgraftHaDocument *document)
{
	int			i;

	document->order.token = take_u64(reader);
	document->order.member = take_u32(reader);
	document->order.state = (int) take_u8(reader, PGRAFT_ORDER_CARRIED_OUT);
	for (i = 0; i < document->n_members; i++)
		document->members[i].order_token = take_u64(reader);
}

/* Encodes the fields of PGRAFT_SINCE_FITNESS.  Returns the end of the output. */
static unsigned char *
put_fitness(unsigned char *out, const PgraftHaDocument *document)
{
	out = put_u8(out, (unsigned int) document->switchover_kind);
	out = put_u8(out, (unsigned int) document->scheduled_kind);
	return put_u8(out, document->primary_is_unfit);
}

/* Decodes what put_fitness() writes. */
static void
take_fitness(Reader *reader, PgraftHaDocument *document)
{
	document->switchover_kind = (int) take_u8(reader, PGRAFT_SWITCHOVER_AUTOMATIC);
	document->scheduled_kind = (int) take_u8(reader, PGRAFT_SWITCHOVER_FORCED);
	document->primary_is_unfit = take_u8(reader, 1) != 0;
}

/* Encodes the fields added by PGRAFT_SINCE_FIXED_RANKS.  Returns the end of the output. */
static unsigned char *
put_ranks(unsigned char *out, const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		out = put_u8(out, document->members[i].takeover_rank);
	for (i = 0; i < PGRAFT_HA_RETIRED_RANKS; i++)
		out = put_u8(out, document->retired_ranks[i]);
	return out;
}

/* Decodes what put_ranks() writes. */
static void
take_ranks(Reader *reader, PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		document->members[i].takeover_rank = take_u8(reader, PGRAFT_HA_MAX_MEMBERS);
	for (i = 0; i < PGRAFT_HA_RETIRED_RANKS; i++)
		document->retired_ranks[i] = take_u8(reader, PGRAFT_HA_MAX_MEMBERS);
}

/* Encodes a sync set.  Returns the end of the output. */
static unsigned char *
put_set(unsigned char *out, const PgraftHaSyncSet *set)
{
	int			i;

	out = put_u8(out, (unsigned int) set->k);
	out = put_u8(out, (unsigned int) set->n);
	for (i = 0; i < set->n; i++)
		out = put_u32(out, set->members[i]);
	return out;
}

/* Decodes a sync set.  Marks the reader as failed if the ids are out of order or k is out of range. */
static void
take_set(Reader *reader, PgraftHaSyncSet *set)
{
	int			i;

	set->k = (int) take_u8(reader, PGRAFT_HA_MAX_MEMBERS);
	set->n = (int) take_u8(reader, PGRAFT_HA_MAX_MEMBERS);
	for (i = 0; i < set->n; i++)
	{
		set->members[i] = take_u32(reader);
		if (i > 0 && (set->members[i] < set->members[i - 1] ||
					  (set->members[i] == set->members[i - 1] &&
					   (set->members[i] & PGRAFT_HA_GONE) == 0)))
			reader->good = false;
	}
	if (set->n == 0 ? set->k != 0 : set->k >= set->n)
		reader->good = false;
}
