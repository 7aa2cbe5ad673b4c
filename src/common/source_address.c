/*-------------------------------------------------------------------------
 *
 * source_address.c
 *	  Parses the address of a standby cluster's source, and builds the strings that connect to it.
 *
 * A member logs in to the source with its own role, because both have the same catalog.  So the cluster
 * records no login, and no password is shared.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/source_address.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/source_address.h"

#include "libpq-fe.h"

#define DEFAULT_PORT 5432

static bool is_among(const char *keyword, const char *const *keywords);
static const char *value_of(const PQconninfoOption *options, const char *keyword);
static int	list_hosts(const PQconninfoOption *options, PgraftSourceHost *hosts);
static char *with_options(char *text, const PQconninfoOption *options, const char *const *keywords);
static char *with_option(char *text, const char *keyword, const char *value);

/* An option in none of these lists is refused, because it may be meant to protect the connection. */
static const char *const kept[] = {
	"host", "port", "sslmode", "sslrootcert", "sslcrl", "sslcrldir", "channel_binding", "gssencmode", NULL
};
static const char *const credentials[] = {"user", "password", "passfile", "sslcert", "sslkey", NULL};
static const char *const ignored[] = {"dbname", "application_name", "connect_timeout", "target_session_attrs", NULL};

char *
pgraft_source_normalize(const char *conninfo, const char **why)
{
	PQconninfoOption *options = PQconninfoParse(conninfo, NULL);
	PgraftSourceHost hosts[PGRAFT_SOURCE_HOSTS];
	char	   *source = with_options(pstrdup(""), options, kept);

	*why = options == NULL ? "it is not a connection string" :
		list_hosts(options, hosts) == 0 ?
		"it must name 1 to " CppAsString2(PGRAFT_SOURCE_HOSTS) " hosts, with one valid port for all or one for each" :
		strlen(source) >= PGRAFT_HA_SOURCE_SIZE ? "it is too long" : NULL;
	for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL; option++)
		if (option->val != NULL && !is_among(option->keyword, kept) &&
			!is_among(option->keyword, credentials) && !is_among(option->keyword, ignored))
			*why = psprintf("the option \"%s\" is not supported", option->keyword);
	PQconninfoFree(options);
	return *why == NULL ? source : NULL;
}

/* Returns whether the keyword is in the list, which ends with NULL. */
static bool
is_among(const char *keyword, const char *const *keywords)
{
	while (*keywords != NULL && strcmp(*keywords, keyword) != 0)
		keywords++;
	return *keywords != NULL;
}

int
pgraft_source_list(const char *source, PgraftSourceHost *hosts)
{
	PQconninfoOption *options = PQconninfoParse(source, NULL);
	int			n = list_hosts(options, hosts);

	PQconninfoFree(options);
	return n;
}

/* Splits the lists of hosts and ports.  Returns the number of hosts, or 0 if the lists are invalid. */
static int
list_hosts(const PQconninfoOption *options, PgraftSourceHost *hosts)
{
	const char *names = value_of(options, "host");
	const char *ports = value_of(options, "port") != NULL ? value_of(options, "port") : "";
	bool		has_one_port = strchr(ports, ',') == NULL;

	memset(hosts, 0, PGRAFT_SOURCE_HOSTS * sizeof(*hosts));
	for (int n = 0; names != NULL && n < PGRAFT_SOURCE_HOSTS; n++)
	{
		size_t		length = strcspn(names, ",");
		size_t		digits = strcspn(ports, ",");
		unsigned long port = digits > 0 ? strtoul(ports, NULL, 10) : DEFAULT_PORT;

		if (length == 0 || length >= PGRAFT_HA_HOST_SIZE || strspn(ports, "0123456789") != digits ||
			port == 0 || port > PG_UINT16_MAX || (!has_one_port && ports[digits] != names[length]))
			break;
		memcpy(hosts[n].host, names, length);
		hosts[n].port = (uint32) port;
		if (names[length] == '\0')
			return n + 1;
		names += length + 1;
		ports += has_one_port ? 0 : digits + 1;
	}
	return 0;
}

char *
pgraft_source_slot(const char *cluster)
{
	char	   *name = psprintf("pgraft_cluster_%.48s", cluster);

	for (char *p = name; *p != '\0'; p++)
	{
		*p = (char) pg_ascii_tolower((unsigned char) *p);
		if ((*p < 'a' || *p > 'z') && (*p < '0' || *p > '9'))
			*p = '_';
	}
	return name;
}

/* What comes later in a connection string wins. */
char *
pgraft_source_conninfo(const char *source, const char *host, uint32 port, const char *login,
					   const char *cluster)
{
	PQconninfoOption *options = PQconninfoParse(login, NULL);
	char	   *text = with_options(psprintf("dbname=postgres %s port=%u", source, port), options, credentials);

	PQconninfoFree(options);
	return with_option(with_option(text, "host", host), "application_name", pgraft_source_slot(cluster));
}

/* Returns the value of an option, or NULL if it is not set.  `options` may be NULL. */
static const char *
value_of(const PQconninfoOption *options, const char *keyword)
{
	for (; options != NULL && options->keyword != NULL; options++)
		if (strcmp(options->keyword, keyword) == 0)
			return options->val;
	return NULL;
}

/* Returns the text with those of the options that are set and in the list, which ends with NULL. */
static char *
with_options(char *text, const PQconninfoOption *options, const char *const *keywords)
{
	for (; *keywords != NULL; keywords++)
		if (value_of(options, *keywords) != NULL)
			text = with_option(text, *keywords, value_of(options, *keywords));
	return text;
}

/* Returns the text with one more option, which is quoted. */
static char *
with_option(char *text, const char *keyword, const char *value)
{
	char	   *quoted = palloc(2 * strlen(value) + 1);
	char	   *out = quoted;

	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			*out++ = '\\';
		*out++ = *value;
	}
	*out = '\0';
	return psprintf("%s%s%s='%s'", text, text[0] != '\0' ? " " : "", keyword, quoted);
}
