/*-------------------------------------------------------------------------
 *
 * parse.c
 *	  Parses a client's request: its target and two headers.
 *
 * Pure: no I/O, no allocation, no PostgreSQL.  Every byte may be an attacker's.  What is
 * too long or cannot be read is never cut short, which would make something else of it: a
 * path becomes "", which is none of ours, and a query gets a fault that says why.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/httpd/parse.c
 *
 *-------------------------------------------------------------------------
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pgraft/http.h"

#define TAG_PREFIX "tag_"
#define READINESS "/readiness"	/* the only check that has a mode */
#define BLANKS " \t\r\n"

static void parse_parameter(const char *name, const char *value, PgraftHttpRequest *request);
static void add_tag(const char *name, const char *value, PgraftHttpRequest *request);
static bool parse_size(const char *text, unsigned long long *bytes);
static void refuse(PgraftHttpRequest *request, const char *name, const char *reason);
static char *trim(char *text);
static const char *decode(const char *from, const char *ends, char *buffer, size_t size);
static int	hex_value(char digit);
static int	base64_value(char digit);
static bool copy(char *buffer, size_t size, const char *from);
static double quality(const char *accept, const char *type);

/* ----------------------------------------------------------------
 * Target
 * ----------------------------------------------------------------
 */

void
pgraft_http_parse_target(const char *target, PgraftHttpRequest *request)
{
	char		name[PGRAFT_HTTP_NAME_SIZE + sizeof(TAG_PREFIX)];
	char		value[PGRAFT_HTTP_VALUE_SIZE];
	const char *rest = decode(target, "?#", request->path, sizeof(request->path));

	if (rest == NULL)
	{
		request->path[0] = '\0';
		rest = target + strcspn(target, "?#");
	}
	while (*rest == '?' || *rest == '&')
	{
		const char *end = rest + 1 + strcspn(rest + 1, "&#");
		const char *equals = decode(rest + 1, "=&#", name, sizeof(name));

		value[0] = '\0';
		if (equals == NULL)
			snprintf(name, sizeof(name), "%.*s", (int) (end - rest - 1), rest + 1);
		if (request->parameter[0] == '\0')
			snprintf(request->parameter, sizeof(request->parameter), "%.*s", PGRAFT_HTTP_NAME_SIZE - 1, name);
		if (equals == NULL ||
			(*equals == '=' && decode(equals + 1, "&#", value, sizeof(value)) == NULL))
			refuse(request, name, "it is too long, or its percent-encoding is invalid");
		else
			parse_parameter(trim(name), trim(value), request);
		rest = end;
	}
}

/* Ignores unknown parameters, because clients add their own to bypass caches. */
static void
parse_parameter(const char *name, const char *value, PgraftHttpRequest *request)
{
	if (strcasecmp(name, "lag") == 0)
	{
		request->lag_given = parse_size(value, &request->lag);
		if (!request->lag_given)
			refuse(request, name, "use a size such as 16384, 100kB or 1.5GB; the units are B, kB, MB, GB and TB");
	}
	else if (strcasecmp(name, "mode") == 0 && value[0] != '\0')
	{
		request->write_mode = strcasecmp(value, "write") == 0;
		if (!request->write_mode && strcasecmp(value, "apply") != 0 &&
			strncmp(request->path, READINESS, strlen(READINESS)) == 0)
			refuse(request, name, "use \"apply\" or \"write\"");
	}
	else if (strcasecmp(name, "replication_state") == 0 && value[0] != '\0')
	{
		if (strcasecmp(value, "streaming") == 0 || strcasecmp(value, "in archive recovery") == 0)
			(void) copy(request->replication_state, sizeof(request->replication_state), value);
		else
			refuse(request, name, "use \"streaming\" or \"in archive recovery\"");
	}
	else if (strncasecmp(name, TAG_PREFIX, strlen(TAG_PREFIX)) == 0)
		add_tag(name, value, request);
}

static void
add_tag(const char *name, const char *value, PgraftHttpRequest *request)
{
	PgraftHttpTag *tag = &request->tags[request->n_tags];

	if (request->n_tags == PGRAFT_HTTP_MAX_TAGS)
		refuse(request, name, "the request has too many tags");
	else if (copy(tag->name, sizeof(tag->name), name + strlen(TAG_PREFIX)) &&
			 copy(tag->value, sizeof(tag->value), value))
		request->n_tags++;
	else
		refuse(request, name, "it is too long");
}

/* Reads bytes, or a number with one of PostgreSQL's units.  A fraction of a byte is rounded. */
static bool
parse_size(const char *text, unsigned long long *bytes)
{
	static const struct
	{
		const char *name;
		int			shift;
	}			units[] = {{"", 0}, {"B", 0}, {"bytes", 0}, {"kB", 10}, {"MB", 20}, {"GB", 30}, {"TB", 40}};
	char	   *unit;
	double		number = strtod(text, &unit);
	size_t		i;

	if (unit == text)
		return false;
	unit += strspn(unit, BLANKS);
	for (i = 0; i < sizeof(units) / sizeof(units[0]); i++)
	{
		double		size = number * (double) (1ULL << units[i].shift);

		if (strcasecmp(unit, units[i].name) == 0 && size >= 0 && size < (double) LLONG_MAX)
		{
			*bytes = (unsigned long long) (size + 0.5);
			return true;
		}
	}
	return false;
}

/* Records a fault of the query, unless there is an earlier one. */
static void
refuse(PgraftHttpRequest *request, const char *name, const char *reason)
{
	if (request->query_fault[0] == '\0')
		snprintf(request->query_fault, sizeof(request->query_fault), "invalid parameter \"%s\": %s",
				 name, reason);
}

static char *
trim(char *text)
{
	size_t		length = strlen(text);

	while (length > 0 && strchr(BLANKS, text[length - 1]) != NULL)
		text[--length] = '\0';
	return text + strspn(text, BLANKS);
}

/*
 * Copies up to the first character of `ends` or the end, which it returns.  NULL: too
 * long, or not a proper encoding.
 */
static const char *
decode(const char *from, const char *ends, char *buffer, size_t size)
{
	size_t		n = 0;

	for (; *from != '\0' && strchr(ends, *from) == NULL; from++)
	{
		char		byte = *from;

		if (byte == '%')
		{
			int			high = hex_value(from[1]);
			int			low = high < 0 ? -1 : hex_value(from[2]);

			if (low < 0 || (high == 0 && low == 0))
				return NULL;
			byte = (char) (high * 16 + low);
			from += 2;
		}
		else if (byte == '+')
			byte = ' ';
		if (n == size - 1)
			return NULL;
		buffer[n++] = byte;
	}
	buffer[n] = '\0';
	return from;
}

static int
hex_value(char digit)
{
	if (digit >= '0' && digit <= '9')
		return digit - '0';
	if (digit >= 'a' && digit <= 'f')
		return digit - 'a' + 10;
	return digit >= 'A' && digit <= 'F' ? digit - 'A' + 10 : -1;
}

/* False and "" if it does not fit. */
static bool
copy(char *buffer, size_t size, const char *from)
{
	size_t		length = strlen(from);

	buffer[0] = '\0';
	if (length >= size)
		return false;
	memcpy(buffer, from, length + 1);
	return true;
}

/* ----------------------------------------------------------------
 * Headers
 * ----------------------------------------------------------------
 */

/* "Basic " and the base64 of user:password.  Anything else leaves both empty. */
void
pgraft_http_parse_authorization(const char *value, PgraftHttpRequest *request)
{
	char		decoded[PGRAFT_HTTP_NAME_SIZE + PGRAFT_HTTP_VALUE_SIZE];
	unsigned int bits = 0;
	int			n_bits = 0;
	size_t		n = 0;
	char	   *colon;

	request->user[0] = request->password[0] = '\0';
	if (value == NULL || strncasecmp(value, "Basic ", 6) != 0)
		return;
	for (value += 6; *value != '\0' && *value != '='; value++)
	{
		int			digit = base64_value(*value);

		if (digit < 0 || n == sizeof(decoded) - 1)
			return;
		bits = (bits << 6 | (unsigned int) digit) & 0xffffff;
		n_bits += 6;
		if (n_bits < 8)
			continue;
		n_bits -= 8;
		decoded[n] = (char) (bits >> n_bits & 0xff);
		if (decoded[n++] == '\0')
			return;
	}
	decoded[n] = '\0';
	colon = strchr(decoded, ':');
	if (colon == NULL)
		return;
	*colon = '\0';
	if (!copy(request->user, sizeof(request->user), decoded) ||
		!copy(request->password, sizeof(request->password), colon + 1))
		request->user[0] = request->password[0] = '\0';
}

static int
base64_value(char digit)
{
	static const char digits[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	const char *found = digit != '\0' ? strchr(digits, digit) : NULL;

	return found != NULL ? (int) (found - digits) : -1;
}

/* A type that only a wildcard covers was not requested. */
bool
pgraft_http_prefers_page(const char *accept)
{
	return accept != NULL && quality(accept, "text/html") > quality(accept, "application/json");
}

static double
quality(const char *accept, const char *type)
{
	size_t		length = strlen(type);

	while (*accept != '\0')
	{
		size_t		end;

		accept += strspn(accept, " \t,");
		end = strcspn(accept, ",");
		if (strncasecmp(accept, type, length) == 0 && strchr(",; \t", accept[length]) != NULL)
		{
			const char *q = strstr(accept, "q=");

			return q != NULL && q < accept + end ? strtod(q + 2, NULL) : 1;
		}
		accept += end;
	}
	return 0;
}
