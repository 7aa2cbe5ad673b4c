/*-------------------------------------------------------------------------
 *
 * ha_text_command.c
 *	  Reads commands of the cluster document from text.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"

#include "ha_fixture.h"
#include "ha_text.h"

typedef enum FieldType
{
	U32,
	U64,						/* "-2" = two less than the document has */
	I64,
	INT,
	FLAG,
	SHORT_TEXT,					/* PGRAFT_HA_REASON_SIZE */
	HOST,
	PROBLEMS,
	WAL,
	SET,
	MODE,
	STATE,
	SITES,
	CAUSE,
	EPOCH_KIND,
	TURN,
	KEPT						/* "ID:LSN,ID:LSN" */
} FieldType;

typedef struct Field
{
	int			kind;			/* 0 = all kinds */
	const char *name;
	size_t		offset;
	FieldType	type;
} Field;

#define FIELD(kind, part, name, type) \
	{kind, #name, offsetof(PgraftHaCommand, as.part.name), type}

/* The first field of a kind may be given without its name. */
static const Field fields[] = {
	{0, "epoch", offsetof(PgraftHaCommand, epoch), U64},
	{0, "incarnation", offsetof(PgraftHaCommand, incarnation), U64},
	{0, "time", offsetof(PgraftHaCommand, time), I64},
	FIELD(PGRAFT_HA_MEMBER, member, host, HOST),
	FIELD(PGRAFT_HA_MEMBER, member, port, U32),
	FIELD(PGRAFT_HA_MEMBER, member, priority, INT),
	FIELD(PGRAFT_HA_MEMBER, member, delayed, FLAG),
	FIELD(PGRAFT_HA_MEMBER, member, fingerprint, SHORT_TEXT),
	FIELD(PGRAFT_HA_MEMBER, member, system_identifier, U64),
	FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch, reason, SHORT_TEXT),
	FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch, forced, FLAG),
	FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch, cause, CAUSE),
	FIELD(PGRAFT_HA_BEGIN_EPOCH, begin_epoch, undetected_for, I64),
	FIELD(PGRAFT_HA_REPORT, report, wal, WAL),
	FIELD(PGRAFT_HA_REPORT, report, replay_time, I64),
	FIELD(PGRAFT_HA_PROMOTED, promoted, timeline, U32),
	FIELD(PGRAFT_HA_PROMOTED, promoted, fork_lsn, U64),
	FIELD(PGRAFT_HA_PROMOTED, promoted, tag, U64),
	FIELD(PGRAFT_HA_PROMOTED, promoted, known_for, I64),
	FIELD(PGRAFT_HA_PROMOTED, promoted, system_identifier, U64),
	FIELD(PGRAFT_HA_PROMOTED, promoted, last_commit_at, I64),
	FIELD(PGRAFT_HA_SYNC_BEGIN, sync_begin, next, SET),
	FIELD(PGRAFT_HA_SYNC_BEGIN, sync_begin, generation, U64),
	FIELD(PGRAFT_HA_SYNC_END, sync_end, primary_lsn, U64),
	FIELD(PGRAFT_HA_SYNC_END, sync_end, generation, U64),
	FIELD(PGRAFT_HA_MEMBER_STATE, member_state, state, STATE),
	FIELD(PGRAFT_HA_SWITCHOVER, switchover, serial, U64),
	FIELD(PGRAFT_HA_SWITCHOVER, switchover, timeout, I64),
	FIELD(PGRAFT_HA_SWITCHOVER, switchover, is_scheduled, FLAG),
	FIELD(PGRAFT_HA_SWITCHOVER, switchover, kind, INT),
	FIELD(PGRAFT_HA_DEMOTED, demoted, wal, WAL),
	FIELD(PGRAFT_HA_DEMOTED, demoted, reason, SHORT_TEXT),
	FIELD(PGRAFT_HA_SWITCHOVER_ABORT, switchover_abort, reason, SHORT_TEXT),
	FIELD(PGRAFT_HA_FORCE, force, reason, SHORT_TEXT),
	FIELD(PGRAFT_HA_FORCE, force, epoch_kind, EPOCH_KIND),
	FIELD(PGRAFT_HA_FORCE, force, saved_member, U32),
	FIELD(PGRAFT_HA_FORCE, force, unwritten_since, I64),
	FIELD(PGRAFT_HA_FORCE, force, token, U64),
	FIELD(PGRAFT_HA_FIRST_WRITE, first_write, is_idle, FLAG),
	FIELD(PGRAFT_HA_FIRST_WRITE, first_write, changes, U64),
	FIELD(PGRAFT_HA_DRAINED, drained, wal, WAL),
	FIELD(PGRAFT_HA_DRAINED, drained, serial, U64),
	FIELD(PGRAFT_HA_DRAINED, drained, stopped_for, I64),
	{PGRAFT_HA_POSITIONS, "kept_lsn", 0, KEPT},
	FIELD(PGRAFT_HA_POSITIONS, positions, primary_lsn, U64),
	FIELD(PGRAFT_HA_POSITIONS, positions, floor_lsn, U64),
	FIELD(PGRAFT_HA_MODE, mode, mode, MODE),
	FIELD(PGRAFT_HA_MODE, mode, wanted_k, INT),
	FIELD(PGRAFT_HA_MODE, mode, maximum_lag, U64),
	FIELD(PGRAFT_HA_MODE, mode, primary_lsn, U64),
	FIELD(PGRAFT_HA_SCHEDULE, schedule, delay, I64),
	FIELD(PGRAFT_HA_SCHEDULE, schedule, kind, INT),
	FIELD(PGRAFT_HA_CANCEL_SCHEDULE, cancel_schedule, reason, SHORT_TEXT),
	FIELD(PGRAFT_HA_SWITCHOVER_TARGET, switchover_target, serial, U64),
	{PGRAFT_HA_PROBLEMS, "problems", offsetof(PgraftHaCommand, as.problems), PROBLEMS},
	FIELD(PGRAFT_HA_ROLE_FLAGS, role_flags, role_flags, U32),
	FIELD(PGRAFT_HA_ROLE_FLAGS, role_flags, site, SHORT_TEXT),
	FIELD(PGRAFT_HA_ROLE_FLAGS, role_flags, sites, SITES),
	FIELD(PGRAFT_HA_TIMEOUTS, timeouts, failover_timeout, U32),
	FIELD(PGRAFT_HA_TIMEOUTS, timeouts, stall_timeout, U32),
	FIELD(PGRAFT_HA_TIMEOUTS, timeouts, election_timeout, U32),
	FIELD(PGRAFT_HA_TIMEOUTS, timeouts, keeps_backoff, FLAG),
	FIELD(PGRAFT_HA_FORGIVE, forgive, backoff_steps, U32),
	FIELD(PGRAFT_HA_FAULT, fault, fault, CAUSE),
	FIELD(PGRAFT_HA_RESIGN, resign, fault, CAUSE),
	FIELD(PGRAFT_HA_RESIGN, resign, successor, U32),
	FIELD(PGRAFT_HA_RESIGN, resign, acknowledged_lsn, U64),
	FIELD(PGRAFT_HA_RESIGN, resign, unhealthy_for, I64),
	FIELD(PGRAFT_HA_OUTAGE, outage, duration, I64),
	FIELD(PGRAFT_HA_UPSTREAM, upstream, relay, U32),
	FIELD(PGRAFT_HA_SOURCE, source, conninfo, HOST),
	FIELD(PGRAFT_HA_SOURCE, source, serial, U64),
	FIELD(PGRAFT_HA_SOURCE, source.first, timeline, U32),
	FIELD(PGRAFT_HA_SOURCE, source.first, lsn, U64),
	FIELD(PGRAFT_HA_FORKED, forked.fork, timeline, U32),
	FIELD(PGRAFT_HA_FORKED, forked.fork, lsn, U64),
	FIELD(PGRAFT_HA_FORKED, forked, base_epoch, U64),
	FIELD(PGRAFT_HA_LEAVE_SOURCE, leave_source, lsn, U64),
	FIELD(PGRAFT_HA_LEAVE_SOURCE, leave_source, accepts_loss, FLAG),
	FIELD(PGRAFT_HA_TAKEOVER, takeover, steps, U32),
	{PGRAFT_HA_TAKEOVER, "others", offsetof(PgraftHaCommand, as.takeover.incarnation), U64},
	FIELD(PGRAFT_HA_LOSS, loss, loss_epoch, U64),
	FIELD(PGRAFT_HA_LOSS, loss, commits, I64),
	FIELD(PGRAFT_HA_LOSS, loss, bytes, U64),
	FIELD(PGRAFT_HA_LOSS, loss, is_held, FLAG),
	FIELD(PGRAFT_HA_UPGRADE, upgrade, lsn, U64),
	FIELD(PGRAFT_HA_UPGRADE, upgrade, has_standbys, FLAG),
	FIELD(PGRAFT_HA_UPGRADE, upgrade, kept, U32),
	FIELD(PGRAFT_HA_GO_BACK, go_back, system_identifier, U64),
	FIELD(PGRAFT_HA_GO_BACK, go_back, lsn, U64),
	FIELD(PGRAFT_HA_REPAIR_TURN, repair_turn, turn, TURN),
	FIELD(PGRAFT_HA_REPAIR_TURN, repair_turn, awaits, U32),
	FIELD(PGRAFT_HA_REPAIR_TURN, repair_turn, serial, U64),
	FIELD(PGRAFT_HA_TASK_TURN, task_turn, task, INT),
	FIELD(PGRAFT_HA_TASK_TURN, task_turn, serial, U64),
	FIELD(PGRAFT_HA_ARCHIVE_REPLAY, archive_replay, state, INT),
	FIELD(PGRAFT_HA_AWAIT, await, lsn, U64),
	FIELD(PGRAFT_HA_AWAIT, await, changes, U64),
	FIELD(PGRAFT_HA_REPLACEMENT, replacement, name, SHORT_TEXT),
	FIELD(PGRAFT_HA_REPLACEMENT, replacement, role, INT),
	FIELD(PGRAFT_HA_ORDER_RESTORE, order_restore, token, U64),
	FIELD(PGRAFT_HA_ORDER_RESTORE, order_restore, previous, U64),
	FIELD(PGRAFT_HA_CANCEL_RESTORE, cancel_restore, token, U64)
};

static int	find_kind(const char *name);
static bool comes_from_primary(int kind);
static void fill_defaults(PgraftHaCommand *command);
static const char *next_word(const char *text, char *word);
static const Field *find_field(int kind, const char *name, size_t length);
static const Field *first_field(int kind);
static bool set_field(PgraftHaCommand *command, const Field *field, const char *value);
static bool read_number(const char **text, uint64 *number);
static bool read_name(const char *text, const char *(*name_of) (int), int *value);
static const char *name_of_cause(int cause);
static const char *name_of_epoch_kind(int kind);
static bool read_kept(const char *text, PgraftHaPositionsCommand *positions);

const char *
ha_text_to_command(const char *text, PgraftHaCommand *command)
{
	char		word[HA_TEXT_SIZE];
	uint32		member = 0;
	int			kind;

	text = next_word(text, word);
	kind = find_kind(word);
	if (kind == 0)
		return "there is no such command";

	/* a number behind the kind is the member */
	while (*text == ' ')
		text++;
	if (strspn(text, "0123456789") > 0 && strchr(" ", text[strspn(text, "0123456789")]) != NULL)
	{
		text = next_word(text, word);
		member = (uint32) strtoul(word, NULL, 10);
	}
	else if (comes_from_primary(kind))
		member = document.primary;
	*command = make(kind, member);
	command->time = HA_TEXT_TIME;
	fill_defaults(command);

	while (text = next_word(text, word), word[0] != '\0')
	{
		size_t		length = strcspn(word, "=\"");
		const Field *field = find_field(kind, word, length);

		if (field != NULL && word[length] == '=')
		{
			if (!set_field(command, field, word + length + 1))
				return "the value of a field cannot be read";
		}
		else if (field != NULL && field->type == FLAG)
			(void) set_field(command, field, "1");
		else if (word[length] == '=')
			return "the command has no such field";
		else if (first_field(kind) == NULL || !set_field(command, first_field(kind), word))
			return "the value without a name cannot be read";
	}
	return NULL;
}

/* 0 = unknown.  A number is a kind that has no name. */
static int
find_kind(const char *name)
{
	int			kind;

	for (kind = 1; strcmp(pgraft_ha_command_name(kind), "?") != 0; kind++)
	{
		if (strcmp(pgraft_ha_command_name(kind), name) == 0)
			return kind;
	}
	return atoi(name);
}

static bool
comes_from_primary(int kind)
{
	return kind == PGRAFT_HA_PROMOTED || kind == PGRAFT_HA_SYNC_BEGIN ||
		kind == PGRAFT_HA_SYNC_END || kind == PGRAFT_HA_DEMOTED || kind == PGRAFT_HA_DRAINED ||
		kind == PGRAFT_HA_POSITIONS || kind == PGRAFT_HA_MODE || kind == PGRAFT_HA_TIMEOUTS ||
		kind == PGRAFT_HA_RESIGN;
}

static void
fill_defaults(PgraftHaCommand *command)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&document, document.epoch);
	const PgraftHaEpoch *last = pgraft_ha_find_epoch(&document, document.primary_epoch);

	switch (command->kind)
	{
		case PGRAFT_HA_MEMBER:
			command->as.member.system_identifier = FIXTURE_SYSTEM_IDENTIFIER;
			command->as.member.port = 5432;
			command->as.member.priority = 50;
			snprintf(command->as.member.host, PGRAFT_HA_HOST_SIZE, "host%u", command->member);
			break;
		case PGRAFT_HA_AWAIT:
			command->as.await.changes = document.changes;
			break;
		case PGRAFT_HA_FIRST_WRITE:
			command->as.first_write.changes = document.changes;
			break;
		case PGRAFT_HA_REPAIR_TURN:
			command->as.repair_turn.serial = document.repair_serial;
			break;
		case PGRAFT_HA_TASK_TURN:
			command->as.task_turn.serial = document.repair_serial;
			break;
		case PGRAFT_HA_ORDER_RESTORE:
			command->as.order_restore.previous = document.order.token;
			break;
		case PGRAFT_HA_GO_BACK:
			command->as.go_back.system_identifier = FIXTURE_SYSTEM_IDENTIFIER;
			break;
		case PGRAFT_HA_PROMOTED:
			command->as.promoted.timeline = last != NULL ? last->timeline + 1 : 2;
			command->as.promoted.fork_lsn = entry != NULL ? entry->base_lsn : 0;
			command->as.promoted.tag = 11 * document.epoch;
			break;
		case PGRAFT_HA_SYNC_END:
			command->as.sync_end.primary_lsn = document.primary_lsn;
			break;
		case PGRAFT_HA_SWITCHOVER:
			command->as.switchover.timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
			break;
		case PGRAFT_HA_SOURCE:
			command->as.source.serial = document.switchover_serial;
			break;
		case PGRAFT_HA_POSITIONS:
			command->as.positions.primary_lsn = document.primary_lsn;
			break;
		case PGRAFT_HA_MODE:
			command->as.mode.mode = document.mode;
			command->as.mode.wanted_k = document.wanted_k;
			command->as.mode.maximum_lag = document.maximum_lag;
			command->as.mode.primary_lsn = document.primary_lsn;
			break;
		default:
			break;
	}
}

/* ----------------------------------------------------------------
 * Words and fields
 * ----------------------------------------------------------------
 */

/* Returns what is behind the word; a blank within quotes does not end it. */
static const char *
next_word(const char *text, char *word)
{
	bool		quoted = false;

	while (*text == ' ')
		text++;
	while (*text != '\0' && (quoted || *text != ' '))
	{
		if (*text == '"')
			quoted = !quoted;
		*word++ = *text++;
	}
	*word = '\0';
	return text;
}

static const Field *
find_field(int kind, const char *name, size_t length)
{
	size_t		i;

	for (i = 0; i < lengthof(fields); i++)
	{
		if ((fields[i].kind == 0 || fields[i].kind == kind) && strlen(fields[i].name) == length &&
			strncmp(fields[i].name, name, length) == 0)
			return &fields[i];
	}
	return NULL;
}

static const Field *
first_field(int kind)
{
	size_t		i;

	for (i = 0; i < lengthof(fields) && fields[i].kind != kind; i++)
		;
	return i < lengthof(fields) ? &fields[i] : NULL;
}

static bool
set_text(char *field, size_t size, const char *value)
{
	size_t		length = strlen(value);

	if (value[0] == '"' && length >= 2)
	{
		value++;
		length -= 2;
	}
	if (length >= size)
		return false;
	memset(field, 0, size);
	memcpy(field, value, length);
	return true;
}

static bool
set_problems(PgraftProblems *field, const char *value)
{
	char		text[PGRAFT_PROBLEM_TEXT_SIZE];

	if (!set_text(text, sizeof(text), value))
		return false;
	pgraft_parse_problems(field, text);
	return true;
}

static bool
set_u64(uint64 *field, const char *value)
{
	bool		relative = *value == '-';
	uint64		number;

	value += relative;
	if (!read_number(&value, &number) || *value != '\0')
		return false;
	*field = relative ? *field - number : number;
	return true;
}

static bool
set_field(PgraftHaCommand *command, const Field *field, const char *value)
{
	void	   *place = (char *) command + field->offset;
	char	   *end = NULL;

	switch (field->type)
	{
		case U32:
			*(uint32 *) place = (uint32) strtoul(value, &end, 10);
			break;
		case U64:
			return set_u64(place, value);
		case I64:
			*(int64 *) place = strtoll(value, &end, 10);
			break;
		case INT:
			*(int *) place = (int) strtol(value, &end, 10);
			break;
		case FLAG:
			*(bool *) place = strtol(value, &end, 10) != 0;
			break;
		case SHORT_TEXT:
			return set_text(place, PGRAFT_HA_REASON_SIZE, value);
		case PROBLEMS:
			return set_problems(place, value);
		case HOST:
			return set_text(place, PGRAFT_HA_HOST_SIZE, value);
		case WAL:
			return ha_text_to_wal(value, place);
		case SET:
			return ha_text_to_set(value, place);
		case MODE:
			return read_name(value, pgraft_ha_mode_name, place);
		case STATE:
			return read_name(value, pgraft_ha_member_state_name, place);
		case SITES:
			return read_name(value, pgraft_ha_sites_name, place);
		case TURN:
			return read_name(value, pgraft_ha_turn_name, place);
		case CAUSE:
			return read_name(value, name_of_cause, place);
		case EPOCH_KIND:
			return read_name(value, name_of_epoch_kind, place);
		case KEPT:
			return read_kept(value, &command->as.positions);
	}
	return end != NULL && end != value && *end == '\0';
}

/* ----------------------------------------------------------------
 * Values
 * ----------------------------------------------------------------
 */

static bool
read_number(const char **text, uint64 *number)
{
	char	   *end;

	if (strspn(*text, "0123456789") == 0)
		return false;
	*number = strtoull(*text, &end, 10);
	*text = end;
	return true;
}

/* A number is a value that has no name. */
static bool
read_name(const char *text, const char *(*name_of) (int), int *value)
{
	int			i;
	uint64		number;

	for (i = 0; strcmp(name_of(i), "?") != 0; i++)
	{
		if (strcmp(name_of(i), text) == 0)
		{
			*value = i;
			return true;
		}
	}
	if (!read_number(&text, &number))
		return false;
	*value = (int) number;
	return true;
}

static const char *
name_of_cause(int cause)
{
	return cause == PGRAFT_HA_CAUSE_NONE ? "none" : cause <= PGRAFT_HA_LAST_CAUSE ? pgraft_ha_cause_name(cause) : "?";
}

static const char *
name_of_epoch_kind(int kind)
{
	PgraftHaEpoch entry = {.kind = kind};

	return kind <= PGRAFT_LAST_EPOCH_KIND ? pgraft_epoch_rules(&entry)->name : "?";
}

/* Timeline and tag are those of the epoch's promotion unless they are given. */
bool
ha_text_to_wal(const char *text, PgraftHaWalEnd *wal)
{
	const PgraftHaEpoch *entry;
	uint64		number;

	if (!read_number(&text, &wal->epoch) || *text++ != '/' || !read_number(&text, &wal->lsn))
		return false;
	entry = pgraft_ha_find_epoch(&document, wal->epoch);
	wal->timeline = entry != NULL ? entry->timeline : 1;
	wal->tag = entry != NULL ? entry->tag : 0;
	if (*text == '@')
	{
		text++;
		if (!read_number(&text, &number))
			return false;
		wal->timeline = (uint32) number;
	}
	if (*text == '#')
	{
		text++;
		if (!read_number(&text, &wal->tag))
			return false;
	}
	return *text == '\0';
}

bool
ha_text_to_set(const char *text, PgraftHaSyncSet *set)
{
	const char *slash = strchr(text, '/');
	uint64		number;

	memset(set, 0, sizeof(*set));
	if (slash != NULL)
	{
		if (!read_number(&text, &number) || text != slash)
			return false;
		set->k = (int) number;
		text++;
	}
	while (set->n < PGRAFT_HA_MAX_MEMBERS && read_number(&text, &number))
	{
		set->members[set->n++] = (uint32) number;
		if (*text != ',')
			return *text == '\0';
		text++;
	}
	return false;
}

static bool
read_kept(const char *text, PgraftHaPositionsCommand *positions)
{
	uint64		id;

	for (positions->n = 0; positions->n < PGRAFT_HA_MAX_MEMBERS; text++)
	{
		if (!read_number(&text, &id) || *text++ != ':' ||
			!read_number(&text, &positions->kept_lsn[positions->n]))
			return false;
		positions->members[positions->n++] = (uint32) id;
		if (*text != ',')
			return *text == '\0';
	}
	return false;
}
