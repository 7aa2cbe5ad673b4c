/*-------------------------------------------------------------------------
 *
 * test_audit_record.c
 *	  Tests the records of the audit trail: their texts can be printed, and damage is refused.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/audit.h"

#include "tap.h"

static unsigned char encoded[PGRAFT_AUDIT_RECORD_MAX];

static void
test_texts(void)
{
	static const char *const texts[][2] = {
		{"a\tb\r\nc", "a b  c"},
		{"\033[2J\177", "?[2J?"},
		{"\302\233\342\200\250\342\200\251", "???"},
		{"\303\244\360\237\230\200", "\303\244\360\237\230\200"},
		{"\344x\300\257\342\202", "?x????"}
	};
	PgraftAuditRecord record = {0};
	PgraftAuditRecord decoded;

	for (size_t i = 0; i < lengthof(texts); i++)
	{
		record.texts[PGRAFT_AUDIT_REASON] = texts[i][0];
		ok(pgraft_audit_decode(&decoded, encoded, pgraft_audit_encode(&record, encoded)) &&
		   strcmp(decoded.texts[PGRAFT_AUDIT_REASON], texts[i][1]) == 0, "text %zu can be printed", i);
	}
}

static void
test_limits(void)
{
	char		wide[2 * PGRAFT_AUDIT_RECORD_MAX + 1] = "";
	PgraftAuditRecord record = {.id = 7, .time = -8, .epoch = 9, .member = 10, .via = 11};
	PgraftAuditRecord decoded;
	size_t		length;
	int			accepted = 0;

	for (size_t i = 0; i + 1 < sizeof(wide); i += 2)
		memcpy(wide + i, "\303\244", 2);
	for (int i = 0; i < PGRAFT_AUDIT_TEXTS; i++)
		record.texts[i] = wide;
	record.is_takeover = true;
	length = pgraft_audit_encode(&record, encoded);
	ok(pgraft_audit_decode(&decoded, encoded, length) && decoded.id == 7 && decoded.time == -8 &&
	   decoded.epoch == 9 && decoded.member == 10 && decoded.via == 11 && decoded.is_takeover,
	   "the largest record keeps its numbers");
	is_u64(strlen(decoded.texts[PGRAFT_AUDIT_ACTION]), 62, "a long text is cut between characters");
	while (length-- > 0)
		accepted += pgraft_audit_decode(&decoded, encoded, length);
	is_u64(accepted, 0, "no truncated record is accepted");
}

int
main(void)
{
	test_texts();
	test_limits();
	return tap_done();
}
