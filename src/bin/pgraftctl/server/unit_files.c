/*-------------------------------------------------------------------------
 *
 * unit_files.c
 *	  Reads the enabled systemd services from their files.
 *
 * Only root can query systemd without D-Bus.  This file reads just what identifies a supervisor:
 * the command and PGDATA, from the unit and from the administrator's drop-ins.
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
#include <unistd.h>

#include "server/server.h"

typedef struct Service
{
	const char *instance;
	const char *command;		/* the last ExecStart line */
	const char *environment;	/* the last Environment line with PGDATA */
	const char *unreadable;		/* a file that only root may read, or NULL */
} Service;

static void read_files(Service *service, const char *pattern);
static char *next_line(const char **text, const char *instance);
static void append_unescaped(PQExpBuffer line, const char *instance);

char *
ctl_enabled_services(const char *directory)
{
	PQExpBuffer text = createPQExpBuffer();
	glob_t		links;

	if (glob(psprintf("%s/*.*/*.service", directory), 0, NULL, &links) != 0)
		return text->data;
	for (size_t i = 0; i < links.gl_pathc; i++)
	{
		const char *link = links.gl_pathv[i];
		const char *name = strrchr(link, '/') + 1;
		const char *at = strchr(name, '@');
		const char *template = at != NULL ? psprintf("%.*s@.service", (int) (at - name), name) : name;
		Service		service = {at != NULL ? pnstrdup(at + 1, strlen(at + 1) - strlen(".service")) : "", "", "", NULL};

		if (strstr(link, ".wants/") == NULL && strstr(link, ".requires/") == NULL)
			continue;
		read_files(&service, link);
		read_files(&service, psprintf("%s/%s", directory, template));
		read_files(&service, psprintf("%s/%s", directory, name));
		read_files(&service, psprintf("%s/%s.d/*.conf", directory, template));
		read_files(&service, psprintf("%s/%s.d/*.conf", directory, name));
		if (service.unreadable != NULL)
			pg_log_warning("systemd does not answer, and \"%s\" is not readable, so it is unknown whether that service runs this server",
						   service.unreadable);
		appendPQExpBuffer(text, "Id=%s\n%s %s\nUnitFileState=enabled\n\n", name, service.command, service.environment);
	}
	globfree(&links);
	return text->data;
}

/* Applies the settings of all matching files. */
static void
read_files(Service *service, const char *pattern)
{
	glob_t		files;

	if (glob(pattern, GLOB_NOESCAPE, NULL, &files) != 0)
		return;
	for (size_t i = 0; i < files.gl_pathc; i++)
	{
		const char *text = ctl_read_or_empty(files.gl_pathv[i]);

		if (access(files.gl_pathv[i], R_OK) != 0 && errno == EACCES)
			service->unreadable = pg_strdup(files.gl_pathv[i]);
		while (*text != '\0')
		{
			char	   *line = next_line(&text, service->instance);

			if (strncmp(line, "ExecStart", 9) == 0 && strchr(" =", line[9]) != NULL)
				service->command = line;
			else if (strncmp(line, "Environment", 11) == 0 &&
					 (strstr(line, "=PGDATA=") != NULL || strstr(line, " PGDATA=") != NULL))
				service->environment = line;
		}
	}
	globfree(&files);
}

/*
 * Returns the next line with its continuations, and advances the text.  The line has single spaces, no
 * quotes, and the instance in place of %i and %I.
 */
static char *
next_line(const char **text, const char *instance)
{
	PQExpBuffer line = createPQExpBuffer();
	const char *c = *text + strspn(*text, " \t");
	bool		is_comment = *c == '#' || *c == ';';

	for (; *c != '\0' && *c != '\n'; c++)
	{
		bool		continues = !is_comment && (strncmp(c, "\\\n", 2) == 0 || strncmp(c, "\\\r\n", 3) == 0);

		if (continues)
			c = strchr(c, '\n');
		if (strchr(" \t\r\n", *c) != NULL)
			appendPQExpBufferStr(line, line->len > 0 && line->data[line->len - 1] != ' ' ? " " : "");
		else if (c[0] == '%' && c[1] != '\0' && strchr("iI%", c[1]) != NULL)
		{
			if (*++c == 'I')
				append_unescaped(line, instance);
			else
				appendPQExpBufferStr(line, *c == 'i' ? instance : "%");
		}
		else if (*c != '"' && *c != '\'')
			appendPQExpBufferChar(line, *c);
	}
	*text = c + (*c == '\n');
	return line->data;
}

/* Reverses systemd-escape(1). */
static void
append_unescaped(PQExpBuffer line, const char *instance)
{
	while (*instance != '\0')
	{
		unsigned int code = *instance == '-' ? '/' : (unsigned char) *instance;
		int			length = 1;

		(void) sscanf(instance, "\\x%2x%n", &code, &length);
		appendPQExpBufferChar(line, (char) code);
		instance += length;
	}
}
