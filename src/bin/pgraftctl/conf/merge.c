/*-------------------------------------------------------------------------
 *
 * merge.c
 *	  Keeps what administrators have written into pgraft.conf when pgraftctl writes that
 *	  file again.
 *
 * pgraftctl sets what makes a server this member: its number, names, addresses and files.
 * All other lines stay.  A new member begins with those of the member that it was copied
 * from, except for what can be right on one server only.
 *
 * Only text is handled here.  datadir/member_settings.c reads and writes the file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/conf/merge.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pqexpbuffer.h"

#include "conf/merge.h"

#define COMMENT "# Written by pgraftctl"

static bool is_outdated(const char *line, int length);
static size_t name_length(const char *line);
static bool sets_name(const char *text, const char *line);

/* How settings begin that differ between servers: where one is, and whom it follows. */
const char *const ctl_places[] = {
	"port", "listen_addresses", "unix_socket_directories", "primary_", "ssl_", "pgraft.",
	"cluster_name", "synchronous_standby_names", NULL
};

bool
ctl_is_one_of(const char *line, const char *const *names)
{
	while (*names != NULL && strncmp(line, *names, strlen(*names)) != 0)
		names++;
	return *names != NULL;
}

/* `wanted` with those lines of `old` whose names it does not set.  is_own: old is this member's. */
char *
ctl_merge_settings(const char *wanted, const char *old, bool is_own)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferStr(text, wanted);
	while (*old != '\0')
	{
		int			length = (int) strcspn(old, "\n");

		if (length > 0 && !is_outdated(old, length) && !sets_name(wanted, old) &&
			(is_own || !ctl_is_one_of(old, ctl_places)))
			appendPQExpBuffer(text, "%.*s\n", length, old);
		old += length + (old[length] == '\n');
	}
	return text->data;
}

/*
 * Earlier releases wrote these lines.  They overruled what administrators set in
 * postgresql.conf, and are defaults of the library now.
 */
static bool
is_outdated(const char *line, int length)
{
	static const char *const lines[] = {
		"wal_level = replica", "wal_log_hints = on", "max_wal_senders = 16",
		"max_replication_slots = 16", "max_worker_processes = 16"
	};
	size_t		i;

	for (i = 0; i < lengthof(lines); i++)
		if ((int) strlen(lines[i]) == length && strncmp(line, lines[i], length) == 0)
			return true;
	return strncmp(line, COMMENT, strlen(COMMENT)) == 0;
}

/* 0 for a comment or an empty line */
static size_t
name_length(const char *line)
{
	return strspn(line, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.");
}

static bool
sets_name(const char *text, const char *line)
{
	size_t		length = name_length(line);

	while (length > 0 && *text != '\0')
	{
		if (name_length(text) == length && pg_strncasecmp(text, line, length) == 0)
			return true;
		text += strcspn(text, "\n");
		text += *text == '\n';
	}
	return false;
}
