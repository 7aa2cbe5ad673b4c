/*-------------------------------------------------------------------------
 *
 * unit_files.c
 *	  Reads the enabled systemd services from their files.
 *
 * Only root can query systemd without D-Bus.  The files tell less than systemd does: a value
 * that a drop-in overrides is still listed, and so is a service that is masked.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/unit_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <glob.h>

#include "server/server.h"

static void append_files(PQExpBuffer text, const char *pattern, const char *instance);
static void append_setting(PQExpBuffer text, const char *line, const char *instance);
static void append_unescaped(PQExpBuffer text, const char *instance);

char *
ctl_enabled_services(const char *directory)
{
	PQExpBuffer text = createPQExpBuffer();
	glob_t		links;

	if (glob(psprintf("%s/*.wants/*.service", directory), 0, NULL, &links) != 0)
		return text->data;
	for (size_t i = 0; i < links.gl_pathc; i++)
	{
		const char *name = strrchr(links.gl_pathv[i], '/') + 1;
		const char *at = strchr(name, '@');
		const char *instance = at != NULL ? ctl_service_name(at + 1) : "";
		const char *names[] = {name, at != NULL ? psprintf("%.*s@.service", (int) (at - name), name) : NULL, NULL};

		appendPQExpBuffer(text, "Id=%s\nUnitFileState=enabled\n", name);
		append_files(text, links.gl_pathv[i], instance);
		for (int n = 0; names[n] != NULL; n++)
		{
			append_files(text, psprintf("%s/%s", directory, names[n]), instance);
			append_files(text, psprintf("%s/%s.d/*.conf", directory, names[n]), instance);
		}
		appendPQExpBufferChar(text, '\n');
	}
	globfree(&links);
	return text->data;
}

/* Appends the lines of all matching files, except for comments and empty lines. */
static void
append_files(PQExpBuffer text, const char *pattern, const char *instance)
{
	glob_t		files;

	if (glob(pattern, GLOB_NOESCAPE, NULL, &files) != 0)
		return;
	for (size_t i = 0; i < files.gl_pathc; i++)
	{
		char	   *rest;

		for (char *line = strtok_r(ctl_read_or_empty(files.gl_pathv[i]), "\r\n", &rest); line != NULL;
			 line = strtok_r(NULL, "\r\n", &rest))
			if (strchr("#;", line[strspn(line, " \t")]) == NULL)
				append_setting(text, line, instance);
	}
	globfree(&files);
}

/* Appends a line without its quotes and with single spaces.  Expands %i and %I, and joins a continued line. */
static void
append_setting(PQExpBuffer text, const char *line, const char *instance)
{
	for (; *line != '\0'; line++)
	{
		if (*line == ' ' || *line == '\t' || strcmp(line, "\\") == 0)
		{
			if (text->data[text->len - 1] != ' ')
				appendPQExpBufferChar(text, ' ');
		}
		else if (line[0] == '%' && (line[1] == 'i' || line[1] == 'I'))
		{
			if (*++line == 'i')
				appendPQExpBufferStr(text, instance);
			else
				append_unescaped(text, instance);
		}
		else if (*line != '"' && *line != '\'')
			appendPQExpBufferChar(text, *line);
	}
	if (line[-1] != '\\')
		appendPQExpBufferChar(text, '\n');
}

/* Reverses systemd-escape(1). */
static void
append_unescaped(PQExpBuffer text, const char *instance)
{
	while (*instance != '\0')
	{
		unsigned int code = *instance == '-' ? '/' : (unsigned char) *instance;
		int			length = 1;

		(void) sscanf(instance, "\\x%2x%n", &code, &length);
		appendPQExpBufferChar(text, (char) code);
		instance += length;
	}
}
