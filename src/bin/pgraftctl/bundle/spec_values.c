/*-------------------------------------------------------------------------
 *
 * spec_values.c
 *	  Validates the values of a cluster file.
 *
 * Values end up in units and in other programs' files, so each type admits only what is plain text there.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/spec_values.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <arpa/inet.h>
#include <regex.h>

#include "bundle/bundle.h"

#define DAY "(mon(day)?|tue(sday)?|wed(nesday)?|thu(rsday)?|fri(day)?|sat(urday)?|sun(day)?)"
#define DAYS DAY "([.][.]" DAY ")?"
#define HOUR "([01]?[0-9]|2[0-3])"
#define ALNUM "abcdefghijklmnopqrstuvwxyz0123456789"	/* a range would depend
														 * on the locale */

static bool is_valid(CtlSpecType type, const char *text);
static bool matches(const char *text, const char *pattern);
static bool is_host(const char *text);
static bool is_list_of(bool (*is_item) (const char *text), const char *list);

static const char *const descriptions[] = {
	[CTL_SPEC_TEXT] = "Use text without control characters.",
	[CTL_SPEC_NAME] = "Use up to 56 letters, digits, dots, hyphens and underscores, beginning with a letter or digit.",
	[CTL_SPEC_IDENTIFIER] = "Use 1 to 63 bytes that do not begin with a slash.",
	[CTL_SPEC_ROLE] = "Use 1 to 63 bytes.  \"postgres\", \"public\", \"none\" and the prefixes \"pg_\", \"pgraft_\" and \"/\" are reserved.",
	[CTL_SPEC_BOOLEAN] = "Use \"on\" or \"off\".",
	[CTL_SPEC_NUMBER] = "Use a whole number from 1 to 65535.",
	[CTL_SPEC_BYTE] = "Use a whole number from 1 to 255.",
	[CTL_SPEC_SECONDS] = "Use a number of seconds from 0.1 to 9.99, without a unit.",
	[CTL_SPEC_PATH] = "Use an absolute path.",
	[CTL_SPEC_HOST] = "Use an IP address or a host name, without a port.",
	[CTL_SPEC_HOSTS] = "Use IP addresses or host names, separated by commas.",
	[CTL_SPEC_NETWORKS] = "Use networks such as '10.0.0.0/8, 10.1.2.3/32, fd00::/8', or \"all\".",
	[CTL_SPEC_VIRTUAL_IP] = "Use an IP address with its prefix length, such as '10.0.0.100/24'.",
	[CTL_SPEC_ENDPOINT] = "Use a host name with an optional port.  pgBackRest connects with HTTPS.",
	[CTL_SPEC_SCHEDULE] = "Use a time such as '02:30', 'Sun 02:30', 'Mon..Sat 06,18:00' or '*:15'.",
	[CTL_SPEC_SCHEDULE_OR_NONE] = "Use a time such as 'Sun 06:00', or \"none\".",
	[CTL_SPEC_POOL_MODE] = "Use \"transaction\" or \"session\".",
	[CTL_SPEC_RULE] = "Use one line of pg_hba.conf, such as 'hostssl shop report 10.0.0.0/8 scram-sha-256'.",
	[CTL_SPEC_MAP] = "Use one line of pg_ident.conf that reads no other file, such as 'admins root postgres'.",
	[CTL_SPEC_NONE] = "The only value is \"none\".  For backups, set \"backup.path\" or \"backup.s3.bucket\" instead."
};

const char *
ctl_read_spec_value(CtlSpecType type, const char *text)
{
	char	   *value = type == CTL_SPEC_TEXT ? pg_strdup(text) : ctl_trim(text, strlen(text));

	for (const char *at = value; *at != '\0'; at++)
		if ((unsigned char) *at < ' ' && *at != '\t')
			return NULL;
	if (!is_valid(type, value))
		return NULL;
	if (type == CTL_SPEC_BOOLEAN)
		return matches(value, "on|true|yes|1") ? "on" : "off";
	if (type == CTL_SPEC_NONE || (type == CTL_SPEC_SCHEDULE_OR_NONE && matches(value, "none|off")))
		return "none";
	if (type == CTL_SPEC_POOL_MODE)
		return matches(value, "session") ? "session" : "transaction";
	if (type == CTL_SPEC_ENDPOINT && matches(value, "https://.*"))
		value += strlen("https://");
	if (type == CTL_SPEC_PATH || type == CTL_SPEC_ENDPOINT)
		canonicalize_path(value);
	return value;
}

const char *
ctl_describe_spec_type(CtlSpecType type)
{
	return descriptions[type];
}

static bool
is_valid(CtlSpecType type, const char *text)
{
	switch (type)
	{
		case CTL_SPEC_TEXT:
			return true;
		case CTL_SPEC_NAME:
			return matches(text, "[" ALNUM "][" ALNUM "_.-]{0,55}");
		case CTL_SPEC_IDENTIFIER:
			/* in pg_hba.conf, a slash begins a regular expression */
			return text[0] != '\0' && text[0] != '/' && strlen(text) < NAMEDATALEN;
		case CTL_SPEC_ROLE:
			return is_valid(CTL_SPEC_IDENTIFIER, text) && !matches(text, "postgres|public|none|pg(raft)?_.*");
		case CTL_SPEC_BOOLEAN:
			return matches(text, "on|true|yes|1|off|false|no|0");
		case CTL_SPEC_NUMBER:
		case CTL_SPEC_BYTE:
			return matches(text, "[1-9][0-9]{0,4}") &&
				ctl_number_of(text) <= (type == CTL_SPEC_BYTE ? PG_UINT8_MAX : PG_UINT16_MAX);
		case CTL_SPEC_SECONDS:
			return matches(text, "0[.][1-9][0-9]?|[1-9]([.][0-9]{1,2})?");
		case CTL_SPEC_PATH:
			return text[0] == '/';
		case CTL_SPEC_HOST:
			return is_host(text);
		case CTL_SPEC_HOSTS:
			return is_list_of(is_host, text);
		case CTL_SPEC_NETWORKS:
			return is_list_of(ctl_hba_is_network, text);
		case CTL_SPEC_VIRTUAL_IP:
			return matches(text, "[0-9a-f:.]+/[0-9]+") && ctl_hba_is_network(text);
		case CTL_SPEC_ENDPOINT:
			return matches(text, "(https://)?[" ALNUM ".-]+(:[0-9]+)?/?");
		case CTL_SPEC_SCHEDULE:
			return matches(text, "(" DAYS "(," DAYS ")* )?([*]|" HOUR "(," HOUR ")*)(:[0-5][0-9]){1,2}( utc)?");
		case CTL_SPEC_SCHEDULE_OR_NONE:
			return matches(text, "none|off") || is_valid(CTL_SPEC_SCHEDULE, text);
		case CTL_SPEC_POOL_MODE:
			return matches(text, "transaction|session");
		case CTL_SPEC_RULE:
			return matches(text, "(local|host[a-z]*)([ \t]+[^ \t]+){3,}") && text[strlen(text) - 1] != '\\';
		case CTL_SPEC_MAP:
			return matches(text, "[^ \t#@][^ \t]*([ \t]+[^ \t#@][^ \t]*){2,}") && text[strlen(text) - 1] != '\\';
		case CTL_SPEC_NONE:
			return matches(text, "none");
	}
	return false;
}

/* Returns whether the whole text matches a regular expression, in any case. */
static bool
matches(const char *text, const char *pattern)
{
	regex_t		expression;
	bool		found;

	if (regcomp(&expression, psprintf("^(%s)$", pattern), REG_EXTENDED | REG_ICASE | REG_NOSUB) != 0)
		pg_fatal("out of memory");
	found = regexec(&expression, text, 0, NULL, 0) == 0;
	regfree(&expression);
	return found;
}

static bool
is_host(const char *text)
{
	unsigned char bytes[sizeof(struct in6_addr)];

	return ctl_parse_address(text, bytes) > 0 ||
		(matches(text, "[" ALNUM "][" ALNUM "_.-]*") && strlen(text) < RAFT_ADDRESS_SIZE &&
		 !matches(text, "[0-9.]*|all|samehost|samenet"));
}

static bool
is_list_of(bool (*is_item) (const char *text), const char *list)
{
	for (char **item = ctl_split_list(list); *item != NULL; item++)
		if (!is_item(*item))
			return false;
	return true;
}

int
ctl_parse_address(const char *text, unsigned char *bytes)
{
	return inet_pton(AF_INET, text, bytes) == 1 ? 32 : inet_pton(AF_INET6, text, bytes) == 1 ? 128 : 0;
}
