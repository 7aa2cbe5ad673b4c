/*-------------------------------------------------------------------------
 *
 * lost_owner.c
 *	  Writes the owner file again after something has deleted it, such as a lifecycle rule of the bucket.
 *
 * A stanza without that file may also be a stale copy below a missing mount, or the stanza of a cluster that
 * has replaced ours.  Its WAL tells them apart: only ours ends where the backlog of this server begins.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/lost_owner.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repository/repository.h"

static bool continues_archive(const char *data_directory, const CtlStanza *stanza, const char *first,
							  const char *last);

bool
ctl_restore_owner_file(const char *data_directory, const char *next_segment)
{
	const char *owner = ctl_guarded_owner(data_directory);
	const char *first = next_segment;
	const char *last = next_segment;
	CtlStanza	stanza;

	if (owner[0] == '\0')
		return false;
	for (char **name = ctl_list_directory(psprintf("%s/pg_wal/archive_status", data_directory)); *name != NULL; name++)
	{
		if (strspn(*name, "0123456789ABCDEF") != CTL_SEGMENT_LENGTH || strcmp(*name + CTL_SEGMENT_LENGTH, ".ready") != 0)
			continue;
		if (first == NULL || strcmp(*name, first) < 0)
			first = *name;
		if (last == NULL || strcmp(*name, last) > 0)
			last = *name;
	}
	if (first == NULL)
		return false;
	stanza = ctl_read_stanza(NULL);
	if (!ctl_stanza_is_available(&stanza) || stanza.owner[0] != '\0' ||
		!continues_archive(data_directory, &stanza, first, last) || !ctl_write_owner_file(NULL, owner))
		return false;
	pg_log_warning("the owner file of the backup repository had disappeared, and was written again");
	pg_log_warning_hint("If a lifecycle rule has deleted it, remove that rule.  It also deletes WAL that backups need.");
	return true;
}

/* Returns whether the stanza has our database, and its newest segment is in or right before a range. */
static bool
continues_archive(const char *data_directory, const CtlStanza *stanza, const char *first, const char *last)
{
	const char *newest = strchr(stanza->archive_end, '-');
	ControlFileData control;
	int			size;

	if (newest == NULL || ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD ||
		strcmp(stanza->system_id, psprintf(UINT64_FORMAT, control.system_identifier)) != 0)
		return false;
	newest++;
	size = (int) control.xlog_seg_size;
	return strcmp(newest, last) <= 0 && ctl_segment_number(newest, size) <= ctl_segment_number(last, size) &&
		ctl_segment_number(newest, size) + 1 >= ctl_segment_number(first, size);
}
