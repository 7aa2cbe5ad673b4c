/*-------------------------------------------------------------------------
 *
 * edits.c
 *	  Changes the texts of configuration files for a member, and changes them back.
 *
 * Each change has an exact way back: a text that nobody else has touched since is the same
 * to the byte afterwards.  If somebody has, that edit stays.
 *
 * Texts only: no files, no server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/conf/edits.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/edits.h"
#include "datadir/member_settings.h"

#define INCLUDE "include = 'pgraft.conf'"
#define LIBRARIES "shared_preload_libraries"

static char *without_appended(const char *text, const char *line);
static size_t name_length(const char *line);
static const char *find_setting(const char *settings, const char *name, size_t length);
static bool is_managed(const char *settings, const char *line);
static void keep_libraries(PQExpBuffer kept, const char *line);

/* The same as ctl_write_configuration() makes of "postgresql.conf", in one step. */
char *
ctl_with_includes(const char *text, const char *data_directory)
{
	return psprintf("%s\n" INCLUDE "\n\n%s\n", text, ctl_include_auto(data_directory));
}

char *
ctl_without_includes(const char *text, const char *data_directory)
{
	return without_appended(without_appended(text, ctl_include_auto(data_directory)), INCLUDE);
}

bool
ctl_has_includes(const char *main_file)
{
	char	   *text;

	return ctl_read_file(main_file, &text) && ctl_has_line(text, INCLUDE);
}

/* A line that was appended with a line break before it, which goes, too. */
static char *
without_appended(const char *text, const char *line)
{
	const char *found = strstr(text, psprintf("\n%s\n", line));
	const char *rest;
	const char *joint;

	if (found == NULL)
		return pg_strdup(text);
	rest = found + strlen(line) + 2;

	/* somebody has written directly before and behind it */
	joint = *rest != '\0' && found > text && found[-1] != '\n' ? "\n" : "";
	return psprintf("%.*s%s%s", (int) (found - text), text, joint, rest);
}

static size_t
name_length(const char *line)
{
	return strspn(line, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.");
}

/* The line that sets it; NULL = none. */
static const char *
find_setting(const char *settings, const char *name, size_t length)
{
	while (*settings != '\0' && length > 0)
	{
		if (name_length(settings) == length && strncmp(settings, name, length) == 0)
			return settings;
		settings += strcspn(settings, "\n");
		settings += *settings == '\n';
	}
	return NULL;
}

bool
ctl_sets(const char *settings, const char *name)
{
	return find_setting(settings, name, strlen(name)) != NULL;
}

/* pgraft writes the list of synchronous standbys itself, and names the slots. */
static bool
is_managed(const char *settings, const char *line)
{
	size_t		length = name_length(line);

	return find_setting(settings, line, length) != NULL ||
		find_setting("primary_slot_name", line, length) != NULL ||
		find_setting("synchronous_standby_names", line, length) != NULL;
}

/*
 * The file of ALTER SYSTEM wins over all others.  First it gets the values that a member
 * needs, which an ordinary server can have, too.  It sets none of them any more once
 * "postgresql.conf" includes them.
 */
char *
ctl_with_settings(const char *automatic, const char *settings)
{
	PQExpBuffer text = createPQExpBuffer();

	while (*automatic != '\0')
	{
		size_t		length = strcspn(automatic, "\n");
		const char *line = find_setting(settings, automatic, name_length(automatic));

		length += automatic[length] == '\n';
		if (line != NULL)
			appendPQExpBuffer(text, "%.*s\n", (int) strcspn(line, "\n"), line);
		else
			appendBinaryPQExpBuffer(text, automatic, length);
		automatic += length;
	}
	return text->data;
}

char *
ctl_without_settings(const char *automatic, const char *settings)
{
	PQExpBuffer kept = createPQExpBuffer();

	while (*automatic != '\0')
	{
		size_t		length = strcspn(automatic, "\n");

		length += automatic[length] == '\n';
		if (!is_managed(settings, automatic))
			appendBinaryPQExpBuffer(kept, automatic, length);
		automatic += length;
	}
	return kept->data;
}

/* The way back from both, also after other calls of ALTER SYSTEM. */
char *
ctl_with_settings_back(const char *automatic, const char *original, const char *settings)
{
	PQExpBuffer text = createPQExpBuffer();

	if (strcmp(automatic, ctl_without_settings(original, settings)) == 0 ||
		strcmp(automatic, ctl_with_settings(original, settings)) == 0)
		return pg_strdup(original);
	appendPQExpBufferStr(text, automatic);
	while (*original != '\0')
	{
		size_t		length = strcspn(original, "\n");

		length += original[length] == '\n';
		if (is_managed(settings, original) &&
			find_setting(automatic, original, name_length(original)) == NULL)
			appendBinaryPQExpBuffer(text, original, length);
		original += length;
	}
	return text->data;
}

/*
 * What stays of pgraft.conf when the server leaves the cluster: what an administrator has added
 * to the text that "adopt" wrote.  A server that "init" or "join" made has its port and
 * addresses there, so of that one all stays that is not pgraft's.
 */
char *
ctl_settings_to_keep(const char *settings, const char *written)
{
	static const char *const own[] = {"pgraft.", "primary_conninfo", "primary_slot_name", "#"};
	PQExpBuffer kept = createPQExpBuffer();

	while (*settings != '\0')
	{
		size_t		length = strcspn(settings, "\n");
		char	   *line = pnstrdup(settings, length);
		size_t		i = 0;

		while (i < lengthof(own) && strncmp(line, own[i], strlen(own[i])) != 0)
			i++;
		if (i == lengthof(own) && line[0] != '\0' && (written == NULL || !ctl_has_line(written, line)))
		{
			if (strncmp(line, LIBRARIES, strlen(LIBRARIES)) == 0)
				keep_libraries(kept, line);
			else
				appendPQExpBuffer(kept, "%s\n", line);
		}
		pg_free(line);
		settings += length + (settings[length] == '\n');
	}
	return kept->data;
}

/* All but pgraft, whose neighbours lose a comma. */
static void
keep_libraries(PQExpBuffer kept, const char *line)
{
	const char *found = strstr(line, "pgraft");
	const char *rest = found != NULL ? found + strlen("pgraft") : NULL;
	const char *end = found;

	if (found == NULL)
	{
		appendPQExpBuffer(kept, "%s\n", line);
		return;
	}
	while (end > line && strchr(", ", end[-1]) != NULL)
		end--;
	if (end > line && end[-1] == '\'')
		rest += strspn(rest, ", ");
	if (end > line && end[-1] == '\'' && *rest == '\'')
		return;					/* there is no other */
	appendPQExpBuffer(kept, "%.*s%s\n", (int) (end - line), line, rest);
}
