/*-------------------------------------------------------------------------
 *
 * audit_record.c
 *	  Encodes and decodes the records of the audit trail.
 *
 * Format.  Integers are little-endian.
 *
 * 	offset	size
 * 	0		8		id
 * 	8		8		time
 * 	16		8		epoch
 * 	24		4		member
 * 	28		4		via
 * 	32		1		is_takeover
 * 	33				the texts in the order of PgraftAuditText, each with a NUL
 *
 * An encoded text is valid UTF-8 without control characters, so its readers can print it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/audit_record.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "mb/pg_wchar.h"

#include "pgraft/audit.h"
#include "pgraft/bytes.h"

#define FIXED_BYTES 33
#define NAME_MAX_BYTES 63
#define USER_MAX_BYTES 127

static size_t copy_text(unsigned char *to, const char *text, size_t limit);
static bool is_control(pg_wchar code);

static const size_t limits[PGRAFT_AUDIT_TEXTS] = {
	[PGRAFT_AUDIT_ACTION] = NAME_MAX_BYTES,
	[PGRAFT_AUDIT_MEMBER_NAME] = NAME_MAX_BYTES,
	[PGRAFT_AUDIT_DETAILS] = PGRAFT_AUDIT_DETAILS_MAX,
	[PGRAFT_AUDIT_ROLE] = USER_MAX_BYTES,
	[PGRAFT_AUDIT_INTERFACE] = NAME_MAX_BYTES,
	[PGRAFT_AUDIT_ADDRESS] = NAME_MAX_BYTES,
	[PGRAFT_AUDIT_VIA_NAME] = NAME_MAX_BYTES,
	[PGRAFT_AUDIT_CLAIMED_USER] = USER_MAX_BYTES,
	[PGRAFT_AUDIT_CLAIMED_COMMAND] = NAME_MAX_BYTES,
	[PGRAFT_AUDIT_REASON] = PGRAFT_AUDIT_REASON_MAX
};

StaticAssertDecl(FIXED_BYTES + 6 * NAME_MAX_BYTES + 2 * USER_MAX_BYTES + PGRAFT_AUDIT_DETAILS_MAX +
				 PGRAFT_AUDIT_REASON_MAX + PGRAFT_AUDIT_TEXTS <= PGRAFT_AUDIT_RECORD_MAX,
				 "the texts do not fit into a record");

size_t
pgraft_audit_encode(const PgraftAuditRecord *record, unsigned char *buffer)
{
	size_t		length = FIXED_BYTES;

	pgraft_put_u64(buffer, record->id);
	pgraft_put_u64(buffer + 8, (uint64) record->time);
	pgraft_put_u64(buffer + 16, record->epoch);
	pgraft_put_u32(buffer + 24, record->member);
	pgraft_put_u32(buffer + 28, record->via);
	buffer[32] = record->is_takeover;
	for (int i = 0; i < PGRAFT_AUDIT_TEXTS; i++)
	{
		if (record->texts[i] != NULL)
			length += copy_text(buffer + length, record->texts[i], limits[i]);
		buffer[length++] = '\0';
	}
	return length;
}

/* Copies as many whole characters as fit, and returns their bytes.  White space becomes a blank. */
static size_t
copy_text(unsigned char *to, const char *text, size_t limit)
{
	const unsigned char *next = (const unsigned char *) text;
	size_t		length = 0;

	while (*next != '\0')
	{
		size_t		size = strnlen((const char *) next, (size_t) pg_utf_mblen(next));
		bool		is_valid = size == (size_t) pg_utf_mblen(next) && pg_utf8_islegal(next, (int) size);
		bool		is_kept = is_valid && !is_control(utf8_to_unicode(next));

		if (length + (is_kept ? size : 1) > limit)
			break;
		if (is_kept)
			memcpy(to + length, next, size);
		else
			to[length] = strchr("\t\n\r", *next) != NULL ? ' ' : '?';
		length += is_kept ? size : 1;
		next += is_valid ? size : 1;
	}
	return length;
}

/* Returns whether a character controls a terminal, ends a line, or reverses the text after it. */
static bool
is_control(pg_wchar code)
{
	return code < 0x20 || (code >= 0x7F && code <= 0x9F) || (code >= 0x2028 && code <= 0x202E) ||
		(code >= 0x2066 && code <= 0x2069);
}

bool
pgraft_audit_decode(PgraftAuditRecord *record, const unsigned char *data, size_t length)
{
	size_t		position = FIXED_BYTES;

	if (length < FIXED_BYTES || data[32] > 1)
		return false;
	record->id = pgraft_get_u64(data);
	record->time = (int64) pgraft_get_u64(data + 8);
	record->epoch = pgraft_get_u64(data + 16);
	record->member = pgraft_get_u32(data + 24);
	record->via = pgraft_get_u32(data + 28);
	record->is_takeover = data[32] != 0;
	for (int i = 0; i < PGRAFT_AUDIT_TEXTS; i++)
	{
		size_t		size = strnlen((const char *) data + position, length - position);

		if (size == length - position || size > limits[i])
			return false;
		record->texts[i] = (const char *) data + position;
		position += size + 1;
	}
	return position == length;
}

/* A note has three lines.  The reason comes last, because it may have several. */
char *
pgraft_audit_format_note(const char *user, const char *command, const char *reason)
{
	return psprintf("%.*s\n%s\n%s", (int) strcspn(user, "\n"), user, command, reason);
}

void
pgraft_audit_read_note(PgraftAuditRecord *record, char *note)
{
	record->texts[PGRAFT_AUDIT_CLAIMED_USER] = strsep(&note, "\n");
	record->texts[PGRAFT_AUDIT_CLAIMED_COMMAND] = strsep(&note, "\n");
	if (note != NULL && note[0] != '\0')
		record->texts[PGRAFT_AUDIT_REASON] = note;
}
