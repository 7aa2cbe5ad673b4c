/*-------------------------------------------------------------------------
 *
 * typed_settings.c
 *	  Reads the settings that a user gives to "pgraftctl config".
 *
 * A wrong value would reach all members.  So what PostgreSQL would read differently from what the
 * user probably means is refused.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/conf/typed_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/conf.h"

#define BLANKS " \t\r\n"

static const char *check_line(const CtlConfLine *line);
static const char *check_literal(const char *name, const char *value);
static void put_entry(CtlSettings *settings, const CtlConfLine *line);

void
ctl_put_setting(CtlSettings *settings, const char *name, const char *value)
{
	int			i = ctl_find_setting(settings, name);

	if (i >= 0)
		pg_free(settings->values[i]);
	else
	{
		i = settings->n++;
		settings->names = pg_realloc(settings->names, sizeof(char *) * settings->n);
		settings->values = pg_realloc(settings->values, sizeof(char *) * settings->n);
		settings->names[i] = pg_strdup(name);
	}
	settings->values[i] = value != NULL ? pg_strdup(value) : NULL;
}

int
ctl_find_setting(const CtlSettings *settings, const char *name)
{
	int			i = settings->n - 1;

	while (i >= 0 && pg_strcasecmp(settings->names[i], name) != 0)
		i--;
	return i;
}

void
ctl_free_settings(CtlSettings *settings)
{
	while (settings->n > 0)
	{
		pg_free(settings->names[--settings->n]);
		pg_free(settings->values[settings->n]);
	}
	pg_free(settings->names);
	pg_free(settings->values);
	settings->names = settings->values = NULL;
}

static void
put_entry(CtlSettings *settings, const CtlConfLine *line)
{
	char	   *name = ctl_conf_name(line);
	char	   *value = ctl_conf_value(line);

	ctl_put_setting(settings, name, value);
	pg_free(name);
	pg_free(value);
}

const char *
ctl_read_assignment(const char *argument, CtlSettings *settings)
{
	const char *start = argument + strspn(argument, BLANKS);
	const char *equals = start + strcspn(start, "=");
	size_t		length = strcspn(start, "=" BLANKS);
	bool		spaced = start + length < equals;
	CtlConfLine line = {0};
	const char *error;
	char	   *name;
	char	   *value;

	if (*equals == '\0' || length == 0 || start + length + strspn(start + length, BLANKS) != equals)
		return "it is not of the form NAME=VALUE";
	if (ctl_conf_next(start, &line) && line.name != NULL && *line.end == '\0' &&
		(spaced || line.value[0] == '\'') && check_line(&line) == NULL)
	{
		put_entry(settings, &line);
		return NULL;
	}
	name = pnstrdup(start, length);
	value = pg_strdup(equals + 1 + (spaced ? strspn(equals + 1, " \t") : 0));

	/* from a script with CRLF */
	if (value[0] != '\0' && value[strlen(value) - 1] == '\r')
		value[strlen(value) - 1] = '\0';
	error = check_literal(name, value);
	if (error == NULL)
		ctl_put_setting(settings, name, value);
	pg_free(name);
	pg_free(value);
	return error;
}

/* Quotes around a part of a value belong to it, as in a shell command or in a list of names. */
static const char *
check_literal(const char *name, const char *value)
{
	const char *underscore = strrchr(name, '_');
	bool		is_list = pg_strcasecmp(name, "search_path") == 0 || pg_strcasecmp(name, "temp_tablespaces") == 0 ||
		(underscore != NULL && pg_strcasecmp(underscore, "_libraries") == 0);
	const char *closing = value[0] == '"' || value[0] == '\'' ? strchr(value + 1, value[0]) : NULL;

	if (value[0] == '\'' && closing == NULL)
		return "the closing quote is missing";
	if (value[0] == '\'' && is_list)
		return "the single quotes would become part of the names";
	if (value[0] == '"' && closing != NULL && closing[1] == '\0' && !is_list)
		return "the double quotes would become part of the value";
	return NULL;
}

/* A word without quotes is accepted even where PostgreSQL wants them, because its meaning is clear. */
static const char *
check_line(const CtlConfLine *line)
{
	const char *after = line->start + strcspn(line->start, "\r\n");

	after += strspn(after, " \t\r");
	if (*after != '\n' && *after != '\0')
		return "the line ends with a carriage return alone";
	if (line->name == NULL)
		return line->error;
	if (ctl_conf_is_include(line))
		return "the settings for all members cannot include a file";
	return NULL;
}

const char *
ctl_read_edited(const char *text, CtlSettings *settings, int *number)
{
	CtlConfLine line = {0};

	while (ctl_conf_next(text, &line))
	{
		const char *error = check_line(&line);

		*number = line.number;
		if (error != NULL)
			return error;
		if (line.name != NULL)
			put_entry(settings, &line);
		if (settings->n > CTL_MAX_SETTINGS)
			return "a file can have at most " CppAsString2(CTL_MAX_SETTINGS) " different settings";
	}
	return NULL;
}

int
ctl_line_of_setting(const char *text, const char *name)
{
	CtlConfLine line = {0};
	int			number = 0;

	while (ctl_conf_next(text, &line))
		if (ctl_conf_is(&line, name))
			number = line.number;
	return number;
}
