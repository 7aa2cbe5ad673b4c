/*-------------------------------------------------------------------------
 *
 * parse.c
 *	  Interprets the parts of a request that libmicrohttpd has decoded.
 *
 * The functions are pure: they use no I/O, no allocation and nothing of PostgreSQL.  Every byte may be
 * an attacker's.  A value that is too long is never truncated, because that would change its meaning.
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

static void take_parameter(const char *name, const char *value, PgraftHttpRequest *request);
static void add_tag(const char *name, const char *value, PgraftHttpRequest *request);
static bool parse_size(const char *text, unsigned long long *bytes);
static void refuse(PgraftHttpRequest *request, const char *name, const char *reason);
static char *trim(char *text);
static bool copy(char *buffer, size_t size, const char *from);
static double quality(const char *accept, const char *type);

/* ----------------------------------------------------------------
 * The query
 * ----------------------------------------------------------------
 */

void
pgraft_http_parse_parameter(const char *name, size_t name_length, const char *value, size_t value_length,
							PgraftHttpRequest *request)
{
	char		own_name[PGRAFT_HTTP_NAME_SIZE + sizeof(TAG_PREFIX)];
	char		own_value[PGRAFT_HTTP_VALUE_SIZE];

	if (request->parameter[0] == '\0')
		snprintf(request->parameter, sizeof(request->parameter), "%.*s", PGRAFT_HTTP_NAME_SIZE - 1,
				 name[0] == '\0' && name_length > 0 ? "%00" : name);
	if (strlen(name) != name_length || strlen(value) != value_length)
		refuse(request, name, "it contains %00");
	else if (!copy(own_name, sizeof(own_name), name) || !copy(own_value, sizeof(own_value), value))
		refuse(request, name, "it is too long");
	else
		take_parameter(trim(own_name), trim(own_value), request);
}

/* Ignores unknown parameters, because clients add their own to bypass caches. */
static void
take_parameter(const char *name, const char *value, PgraftHttpRequest *request)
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
		snprintf(request->query_fault, sizeof(request->query_fault), "invalid parameter \"%.80s\": %s",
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

void
pgraft_http_set_login(const char *user, const char *password, PgraftHttpRequest *request)
{
	if (user == NULL || password == NULL || !copy(request->user, sizeof(request->user), user) ||
		!copy(request->password, sizeof(request->password), password))
		request->user[0] = request->password[0] = '\0';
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
