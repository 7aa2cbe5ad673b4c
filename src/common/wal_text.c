/*-------------------------------------------------------------------------
 *
 * wal_text.c
 *	  Parses PostgreSQL's texts about WAL: positions, history files and backup labels.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/wal_text.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/wal_text.h"

#define NO_TARGET "no recovery target specified"

uint64
pgraft_parse_lsn(const char *text)
{
	uint32		high;
	uint32		low;

	return sscanf(text, "%X/%X", &high, &low) == 2 ? (uint64) high << 32 | low : 0;
}

bool
pgraft_next_switch(const char **text, uint32 *timeline, uint64 *lsn)
{
	while (**text != '\0')
	{
		const char *line = *text;
		uint32		number;
		uint32		high;
		uint32		low;

		*text += strcspn(line, "\n");
		*text += **text == '\n';

		/* the entry for a skipped timeline has the position 0/0 */
		if (line + strspn(line, " \t\r\n") < *text && sscanf(line, "%u %X/%X", &number, &high, &low) == 3)
		{
			*timeline = number;
			*lsn = (uint64) high << 32 | low;
			return true;
		}
	}
	return false;
}

/* Each older timeline has a line with its number, where it ended, and why. */
const char *
pgraft_last_switch_reason(const char *text)
{
	const char *reason = NULL;

	while (*text != '\0')
	{
		const char *end = text + strcspn(text, "\n");
		const char *position = memchr(text, '\t', end - text);
		const char *why = position != NULL ? memchr(position + 1, '\t', end - position - 1) : NULL;

		if (why != NULL)
			reason = why + 1;
		text = end + (*end == '\n');
	}
	return reason;
}

bool
pgraft_ends_at_target(const char *text)
{
	const char *reason = pgraft_last_switch_reason(text);

	/* the file of a skipped timeline has the parent 0 */
	return strtoul(text, NULL, 10) != 0 && reason != NULL &&
		strncmp(reason, NO_TARGET, strlen(NO_TARGET)) != 0;
}

bool
pgraft_parse_backup_label(const char *text, PgraftBackupLabel *label)
{
	char		start[18];
	char		checkpoint[18];

	memset(label, 0, sizeof(*label));
	if (sscanf(text, "START WAL LOCATION: %17s (file %24[0-9A-F]) CHECKPOINT LOCATION: %17s", start,
			   label->first_segment, checkpoint) != 3)
		return false;
	label->start = pgraft_parse_lsn(start);
	label->checkpoint = pgraft_parse_lsn(checkpoint);
	return sscanf(label->first_segment, "%8X", &label->timeline) == 1 && label->start != 0 && label->checkpoint != 0;
}
