/*-------------------------------------------------------------------------
 *
 * member_text.c
 *	  Changes configuration text for a member and changes it back, and writes the line of a password
 *	  file.
 *
 * pgraftctl sets what makes a server this member: its number, names, addresses and files.  All
 * that administrators have written stays.  Each change has an exact way back: a text that nobody
 * else has edited is the same to the byte afterwards.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/conf/member_text.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/conf.h"

#define LIBRARIES "shared_preload_libraries"
#define HEADING "# Written by pgraftctl"
#define SUBHEADING "# You can change the values, and add other settings."

static bool is_pgraft(const char *item, size_t length);
static char *value_in(const char *text, const CtlConfLine *line);
static bool is_set_in(const char *text, const CtlConfLine *line);
static bool is_same_in(const char *text, const CtlConfLine *line);
static void append_line(PQExpBuffer text, const CtlConfLine *line);
static bool is_outdated(const CtlConfLine *line);
static bool is_managed(const char *settings, const CtlConfLine *line);

const char	ctl_member_heading[] = HEADING ": what makes this server a member of its cluster.\n" SUBHEADING "\n";

/* ----------------------------------------------------------------
 * Lists of libraries
 * ----------------------------------------------------------------
 */

bool
ctl_names_pgraft(const char *libraries)
{
	char	   *others = ctl_without_pgraft(libraries);
	bool		named = strlen(others) < strlen(libraries);

	pg_free(others);
	return named;
}

char *
ctl_with_pgraft(const char *libraries)
{
	if (ctl_names_pgraft(libraries))
		return pg_strdup(libraries);
	return libraries[strspn(libraries, " \t")] == '\0' ? pg_strdup("pgraft") : psprintf("%s, pgraft", libraries);
}

char *
ctl_without_pgraft(const char *libraries)
{
	PQExpBufferData others;
	const char *item = libraries;
	bool		first = true;

	initPQExpBuffer(&others);
	for (;;)
	{
		size_t		length = strcspn(item, ",");
		size_t		blanks = first && item > libraries ? strspn(item, " \t") : 0;

		if (!is_pgraft(item, length))
		{
			appendPQExpBuffer(&others, "%s%.*s", first ? "" : ",", (int) (length - blanks), item + blanks);
			first = false;
		}
		if (item[length] == '\0')
			return ctl_track_memory(others.data);
		item += length + 1;
	}
}

static bool
is_pgraft(const char *item, size_t length)
{
	const char *end = item + length;
	const char *name;

	while (end > item && strchr(" \t\"", end[-1]) != NULL)
		end--;
	name = end;
	while (name > item && strchr(" \t\"/", name[-1]) == NULL)
		name--;
	length = end - name;
	return (length == strlen("pgraft") || length == strlen("pgraft" DLSUFFIX)) &&
		strncmp(name, "pgraft" DLSUFFIX, length) == 0;
}

/* ----------------------------------------------------------------
 * An entry of one text in another text
 * ----------------------------------------------------------------
 */

/* Returns NULL if the line is not a setting, or if the text does not set its name. */
static char *
value_in(const char *text, const CtlConfLine *line)
{
	char	   *name;
	char	   *value;

	if (line->name == NULL || ctl_conf_is_include(line))
		return NULL;
	name = ctl_conf_name(line);
	value = ctl_conf_get(text, name);
	pg_free(name);
	return value;
}

static bool
is_set_in(const char *text, const CtlConfLine *line)
{
	char	   *value = value_in(text, line);
	bool		set = value != NULL;

	pg_free(value);
	return set;
}

static bool
is_same_in(const char *text, const CtlConfLine *line)
{
	char	   *theirs = value_in(text, line);
	char	   *ours = ctl_conf_value(line);
	bool		same = theirs != NULL && strcmp(theirs, ours) == 0;

	pg_free(theirs);
	pg_free(ours);
	return same;
}

bool
ctl_has_settings(const char *text, const char *wanted)
{
	CtlConfLine line = {0};

	while (ctl_conf_next(wanted, &line))
		if (line.name != NULL && !is_same_in(text, &line))
			return false;
	return true;
}

/* The line ends with a bare line feed afterwards. */
static void
append_line(PQExpBuffer text, const CtlConfLine *line)
{
	const char *end = line->end;

	while (end > line->start && (end[-1] == '\n' || end[-1] == '\r'))
		end--;
	if (end > line->start)
		appendPQExpBuffer(text, "%.*s\n", (int) (end - line->start), line->start);
}

/* ----------------------------------------------------------------
 * pgraft.conf
 * ----------------------------------------------------------------
 */

char *
ctl_merge_settings(const char *wanted, const char *old)
{
	PQExpBufferData text;
	CtlConfLine line = {0};

	initPQExpBuffer(&text);
	appendPQExpBufferStr(&text, wanted);
	while (ctl_conf_next(old, &line))
		if (!is_outdated(&line) && !is_set_in(wanted, &line))
			append_line(&text, &line);
	return ctl_track_memory(text.data);
}

/* The request to replace the certificate leaves the CA for clients alone. */
CtlMemberFiles
ctl_plan_settings(const CtlSettingsRequest *request, const CtlMemberFiles *old)
{
	const char *kept = ctl_conf_inherit(old->member, request->origin, request->keeps_certificate);
	CtlMemberFiles plan = {ctl_merge_settings(request->wanted, kept), NULL};
	const char *overridden[4] = {NULL};
	int			n = 0;

	if (request->sets_site)
		overridden[n++] = "pgraft.site";
	if (request->replaces_certificate && ctl_conf_get(plan.member, "ssl_cert_file") != NULL)
		overridden[n++] = "ssl_cert_file";
	if (request->replaces_certificate && ctl_conf_get(plan.member, "ssl_key_file") != NULL)
		overridden[n] = "ssl_key_file";
	plan.automatic = ctl_conf_remove(old->automatic, overridden);
	return plan;
}

/*
 * Returns whether a line is part of the heading, or a value that earlier releases wrote without
 * quotes.  Such values overrode postgresql.conf, and are defaults of the library now.
 */
static bool
is_outdated(const CtlConfLine *line)
{
	if (line->name == NULL)
		return strncmp(line->start, HEADING, strlen(HEADING)) == 0 ||
			strncmp(line->start, SUBHEADING, strlen(SUBHEADING)) == 0;
	return line->value[0] != '\'' &&
		is_same_in("wal_level = replica\nwal_log_hints = on\nmax_wal_senders = 16\n"
				   "max_replication_slots = 16\nmax_worker_processes = 16\n", line);
}

char *
ctl_settings_to_keep(const char *settings, const char *written)
{
	static const char *const own[] = {"pgraft.*", "primary_conninfo", "primary_slot_name", NULL};
	PQExpBufferData kept;
	CtlConfLine line = {0};

	initPQExpBuffer(&kept);
	while (ctl_conf_next(settings, &line))
	{
		/* an earlier entry must not come into force when the last one goes */
		if (line.name == NULL || ctl_conf_is_any(&line, own) || is_set_in(line.end, &line) ||
			is_same_in(written, &line))
			continue;
		if (ctl_conf_is(&line, LIBRARIES))
		{
			char	   *libraries = ctl_conf_value(&line);
			char	   *others = ctl_without_pgraft(libraries);
			char	   *entry = ctl_conf_entry(LIBRARIES, others);

			appendPQExpBufferStr(&kept, others[0] != '\0' ? entry : "");
			pg_free(entry);
			pg_free(others);
			pg_free(libraries);
		}
		else
			append_line(&kept, &line);
	}
	return ctl_track_memory(kept.data);
}

/* ----------------------------------------------------------------
 * postgresql.auto.conf
 * ----------------------------------------------------------------
 */

/* pgraft writes the list of synchronous standbys itself, and names the slots. */
static bool
is_managed(const char *settings, const CtlConfLine *line)
{
	return is_set_in(settings, line) || ctl_conf_is(line, "primary_slot_name") ||
		ctl_conf_is(line, "synchronous_standby_names");
}

char *
ctl_with_settings(const char *automatic, const char *settings)
{
	char	   *text = pg_strdup(automatic);
	CtlConfLine line = {0};

	while (ctl_conf_next(settings, &line))
	{
		if (line.name != NULL)
		{
			char	   *name = ctl_conf_name(&line);
			char	   *value = ctl_conf_value(&line);
			char	   *before = text;

			text = ctl_conf_replace(before, name, value);
			pg_free(before);
			pg_free(value);
			pg_free(name);
		}
	}
	return text;
}

char *
ctl_without_settings(const char *automatic, const char *settings)
{
	PQExpBufferData kept;
	CtlConfLine line = {0};

	initPQExpBuffer(&kept);
	while (ctl_conf_next(automatic, &line))
		if (!is_managed(settings, &line))
			appendBinaryPQExpBuffer(&kept, line.start, line.end - line.start);
	return ctl_track_memory(kept.data);
}

char *
ctl_with_settings_back(const char *automatic, const char *original, const char *settings)
{
	char	   *with = ctl_with_settings(original, settings);
	char	   *without = ctl_without_settings(original, settings);
	bool		untouched = strcmp(automatic, with) == 0 || strcmp(automatic, without) == 0;
	PQExpBufferData missing;
	CtlConfLine line = {0};
	char	   *text;

	initPQExpBuffer(&missing);
	while (ctl_conf_next(original, &line))
		if (is_managed(settings, &line) && !is_set_in(automatic, &line))
			append_line(&missing, &line);
	text = untouched ? pg_strdup(original) : ctl_conf_append(automatic, missing.data);
	termPQExpBuffer(&missing);
	pg_free(without);
	pg_free(with);
	return text;
}

char *
ctl_passfile_line(const char *user, const char *password)
{
	char	   *escaped_user = ctl_escape(user, ":\\*");
	char	   *escaped_password = ctl_escape(password, ":\\");
	char	   *line = psprintf("*:*:*:%s:%s\n", escaped_user, escaped_password);

	pg_free(escaped_user);
	pg_free(escaped_password);
	return line;
}
