/*-------------------------------------------------------------------------
 *
 * values.c
 *	  Converts the values of options and arguments.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/values.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <math.h>

#include "cli/cli.h"

#define BLANKS " \t\r\n"
#define DAY_MS (24 * 3600 * 1000)

static int	unit_in_ms(const char *text);
static char *trimmed(const char *text);

bool
ctl_read_number(const char *what, const char *text, int maximum, int *number)
{
	int64		wide;

	if (!ctl_read_int64(what, text, 1, maximum, &wide))
		return false;
	*number = (int) wide;
	return true;
}

bool
ctl_read_int64(const char *what, const char *text, int minimum, int64 maximum, int64 *number)
{
	char	   *end;

	errno = 0;
	*number = strtoll(text, &end, 10);
	if (errno == 0 && end != text && end[strspn(end, BLANKS)] == '\0' &&
		*number >= minimum && *number <= maximum)
		return true;
	pg_log_error("invalid value for %s: \"%s\"", what, text);
	pg_log_error_hint("Use a number from %d to %lld.", minimum, (long long) maximum);
	return false;
}

/* strtod() would expect the decimal separator of the user's locale. */
bool
ctl_read_duration(const char *what, const char *text, int *ms)
{
	const char *p = text + strspn(text, BLANKS);
	double		digits = 0;
	double		divisor = 1;
	double		total;

	for (p += *p == '+'; isdigit((unsigned char) *p); p++)
		digits = digits * 10 + (*p - '0');
	if (*p == '.')
		for (p++; isdigit((unsigned char) *p); p++)
		{
			digits = digits * 10 + (*p - '0');
			divisor *= 10;
		}
	total = digits * unit_in_ms(trimmed(p)) / divisor;
	if (total >= 1 && total <= DAY_MS)
	{
		*ms = (int) ceil(total);
		return true;
	}
	pg_log_error("invalid value for %s: \"%s\"", what, text);
	pg_log_error_hint("Use a number of seconds, or a duration such as 500ms, 1.5s, 2min or 1h, from 1ms to 1d.");
	return false;
}

/* Returns 0 for an unknown unit. */
static int
unit_in_ms(const char *text)
{
	static const struct
	{
		const char *name;
		int			ms;
	}			units[] = {
		{"", 1000}, {"ms", 1}, {"s", 1000}, {"sec", 1000}, {"second", 1000}, {"seconds", 1000},
		{"m", 60000}, {"min", 60000}, {"minute", 60000}, {"minutes", 60000},
		{"h", 3600000}, {"hour", 3600000}, {"hours", 3600000}, {"d", DAY_MS}, {"day", DAY_MS}
	};

	for (size_t i = 0; i < lengthof(units); i++)
		if (pg_strcasecmp(units[i].name, text) == 0)
			return units[i].ms;
	return 0;
}

const char *
ctl_read_choice(const char *what, const char *text, const char *choices)
{
	PQExpBuffer all = createPQExpBuffer();
	char	   *wanted = trimmed(text);
	char	   *rest = pg_strdup(choices);
	char	   *choice;

	while ((choice = strsep(&rest, "|")) != NULL)
	{
		if (pg_strcasecmp(choice, wanted) == 0)
			return choice;
		appendPQExpBuffer(all, "%s%s", all->len == 0 ? "" : rest != NULL ? ", " : " or ", choice);
	}
	pg_log_error("unrecognized %s: \"%s\"", what, text);
	pg_log_error_hint("Use %s.", all->data);
	return NULL;
}

char *
ctl_read_path(const char *what, const char *text)
{
	const char *home = getenv("HOME");

	/* an unset shell variable must not mean the current directory */
	if (text[0] == '\0')
	{
		pg_log_error("%s needs a path, but its value is empty", what);
		return NULL;
	}
	if (strncmp(text, "~/", 2) == 0 && home != NULL)
		text = psprintf("%s%s", home, text + 1);
	return ctl_absolute_path(text);
}

static char *
trimmed(const char *text)
{
	char	   *copy = pg_strdup(text + strspn(text, BLANKS));
	size_t		length = strlen(copy);

	while (length > 0 && strchr(BLANKS, copy[length - 1]) != NULL)
		copy[--length] = '\0';
	return copy;
}
