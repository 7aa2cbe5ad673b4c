/*-------------------------------------------------------------------------
 *
 * setting_syntax.c
 *	  The syntax of settings that hold lists, hosts, tags or members; see setting_syntax.h.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/setting_syntax.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/setting_syntax.h"

#define BLANKS " \t\r\n"

static char *trim(char *text);
static char *closing_quote(char *text);
static char *end_of_item(char *list);
static const char *parse_endpoint(char *endpoint, PgraftListedMember *member);

char *
pgraft_unquote(char *text)
{
	char	   *quote;

	text = trim(text);
	quote = closing_quote(text);
	if (quote == NULL || quote[1] != '\0')
		return text;
	*quote = '\0';
	return trim(text + 1);
}

static char *
trim(char *text)
{
	size_t		length = strlen(text);

	while (length > 0 && strchr(BLANKS, text[length - 1]) != NULL)
		text[--length] = '\0';
	return text + strspn(text, BLANKS);
}

/* Returns NULL if the text does not begin with a quote, or if that quote is not closed. */
static char *
closing_quote(char *text)
{
	return text[0] == '"' || text[0] == '\'' ? strchr(text + 1, text[0]) : NULL;
}

char *
pgraft_next_item(char **rest)
{
	while (*rest != NULL)
	{
		char	   *item = pgraft_unquote(*rest);
		char	   *end = end_of_item(item);

		*rest = *end == ',' ? end + 1 : NULL;
		*end = '\0';
		item = pgraft_unquote(item);
		if (item[0] != '\0')
			return item;
	}
	return NULL;
}

/* A quote counts only at the start of an item or of a value, so a word can have an apostrophe. */
static char *
end_of_item(char *list)
{
	bool		at_start = true;
	char	   *p;

	for (p = list; *p != '\0' && *p != ','; p++)
	{
		if (at_start && closing_quote(p) != NULL)
			p = closing_quote(p);
		if (strchr(BLANKS, *p) == NULL)
			at_start = *p == '=';
	}
	return p;
}

const char *
pgraft_parse_host(char **host)
{
	char	   *text = pgraft_unquote(*host);
	size_t		length = strlen(text);

	if (length > 2 && text[0] == '[' && text[length - 1] == ']')
	{
		text[length - 1] = '\0';
		text++;
	}
	*host = text;
	if (strstr(text, "://") != NULL)
		return "a URL is not a host name or address";
	if (strstr(text, "]:") != NULL || (strchr(text, ':') != NULL && strchr(text, ':') == strrchr(text, ':')))
		return "the host must not include a port";
	if (strpbrk(text, BLANKS ",;=/@[]\"'") != NULL)
		return "the host is not a single name or address";
	return NULL;
}

const char *
pgraft_parse_tag(char *item, char **name, char **value)
{
	char	   *equals = strchr(item, '=');
	size_t		word = strcspn(item, BLANKS "=");
	char	   *next = item + word + strspn(item + word, BLANKS);
	const char *fault = NULL;

	if (word == 0)
		fault = "it has no name";
	else if (*next != '\0' && next != equals)
		fault = "its name contains a space";
	else if (equals == NULL && strpbrk(item, ":;") != NULL)
		fault = "its name contains \":\" or \";\"";
	else if (equals != NULL && strchr(equals + 1, '=') != NULL &&
			 closing_quote(equals + 1 + strspn(equals + 1, BLANKS)) == NULL)
		fault = "its value contains \"=\", but is not in quotes";
	if (fault != NULL)
	{
		item[strcspn(item, BLANKS)] = '\0';
		equals = strchr(item, '=');
	}
	if (equals != NULL)
		*equals = '\0';
	*name = pgraft_unquote(item);
	*value = equals != NULL ? pgraft_unquote(equals + 1) : "true";
	return fault;
}

const char *
pgraft_parse_member(char *item, PgraftListedMember *member)
{
	char	   *equals = strchr(item, '=');
	char	   *name;

	if (equals == NULL || equals == item)
		return "it does not begin with a name and \"=\"";
	*equals = '\0';
	name = pgraft_unquote(item);
	if (name[0] == '\0' || strpbrk(name, BLANKS) != NULL)
		return "its name is empty or contains a space";
	if (strlcpy(member->name, name, sizeof(member->name)) >= sizeof(member->name))
		return "its name is too long";
	return parse_endpoint(pgraft_unquote(equals + 1), member);
}

/* The scheme of a URL has no effect, because the certificates decide about TLS. */
static const char *
parse_endpoint(char *endpoint, PgraftListedMember *member)
{
	const char *fault;
	char	   *colon;
	char	   *end;
	long		port;

	if (pg_strncasecmp(endpoint, "http://", 7) == 0 || pg_strncasecmp(endpoint, "https://", 8) == 0)
		endpoint = strchr(endpoint, '/') + 2;
	else if (strstr(endpoint, "://") != NULL)
		return "only URLs with http:// or https:// are accepted";
	colon = strrchr(endpoint, ':');
	if (colon == NULL || strchr(colon, ']') != NULL)
		return "it has no port";
	*colon = '\0';
	port = strtol(colon + 1, &end, 10);
	if (port < 1 || port > 65535)
		return "its port is not a number from 1 to 65535";
	if (*end != '\0' && strcmp(end, "/") != 0)
		return "there is text after its port";
	member->port = (int) port;
	fault = pgraft_parse_host(&endpoint);
	if (fault != NULL)
		return fault;
	if (endpoint[0] == '\0' || strlcpy(member->host, endpoint, sizeof(member->host)) >= sizeof(member->host))
		return "its host is empty or too long";
	return NULL;
}

int
pgraft_find_listed_member(char *list, const char *name, PgraftListedMember *member)
{
	char	   *item;
	int			position;

	for (position = 1; (item = pgraft_next_item(&list)) != NULL; position++)
		if (pgraft_parse_member(item, member) == NULL && strcmp(member->name, name) == 0)
			return position;
	return 0;
}

bool
pgraft_has_posix_offset(const char *text)
{
	const char *time = strchr(text, ':');
	const char *sign = time != NULL ? strpbrk(time, "+-/") : NULL;

	return sign != NULL && *sign != '/' && isalpha((unsigned char) sign[-1]) &&
		isdigit((unsigned char) sign[1]) && strspn(sign + 1, "0:") < strspn(sign + 1, "0123456789:");
}
