/*-------------------------------------------------------------------------
 *
 * hba_match.c
 *	  Finds the rule of pg_hba.conf that would decide a login over TLS, and rules that are too wide.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/conf/hba_match.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <arpa/inet.h>

#include "pgraft/hba_text.h"

#include "conf/conf.h"

/* The order is that of strength: a list has the highest of its items, and a rule the lowest of its fields. */
typedef enum Match
{
	MATCH_NO,
	MATCH_UNKNOWN,
	MATCH_YES
} Match;

typedef struct Network
{
	int			size;			/* in bytes; 0 = a keyword or a host name */
	unsigned char address[sizeof(struct in6_addr)];
	unsigned char mask[sizeof(struct in6_addr)];
} Network;

#define OWN_MACHINE "127.0.0.0/8, ::1/128, localhost, samehost"

static Match match_list(const char *field, const char *name, const CtlLogin *login);
static Match match_item(const char *item, bool is_quoted, const char *name, const CtlLogin *login);
static Match match_address(const char *field, const CtlLogin *login);
static bool rejects_first(const PgraftHbaRule *earlier, const PgraftHbaRule *rule, const char *role);
static bool has_role(const char *field, const char *role);
static bool is_within(const char *inner, const char *outer);
static bool contains(Network outer, Network inner);
static Network parse_network(const char *field);
static int	parse_address(const char *text, unsigned char *bytes);

const char *
ctl_hba_method(const char *text, const CtlLogin *login)
{
	PgraftHbaLine line = {0};

	while (pgraft_hba_next_line(text, &line))
	{
		PgraftHbaRule rule = pgraft_hba_split(line.joined);
		bool		is_tls = strcmp(rule.type, "host") == 0 || strcmp(rule.type, "hostssl") == 0 ||
			strcmp(rule.type, "hostnogssenc") == 0;
		Match		match;

		if (strncmp(rule.type, "include", strlen("include")) == 0)
			return CTL_UNKNOWN_METHOD;
		if (login->address == NULL ? strncmp(rule.type, "host", strlen("host")) != 0 : !is_tls)
			continue;
		match = match_list(rule.database, login->database, login);
		if (match != MATCH_NO)
			match = Min(match, match_list(rule.user, login->role, login));
		if (match != MATCH_NO)
			match = Min(match, match_address(rule.address, login));
		if (match == MATCH_NO || (login->address == NULL && strcmp(rule.method, "reject") == 0))
			continue;
		if (match == MATCH_UNKNOWN)
			return CTL_UNKNOWN_METHOD;
		return strstr(rule.options, "clientcert=") != NULL ? "cert" : rule.method;
	}
	return NULL;
}

/* Compares a field with the login's database or role, which is `name`. */
static Match
match_list(const char *field, const char *name, const CtlLogin *login)
{
	Match		best = MATCH_NO;

	while (*field != '\0')
	{
		PQExpBuffer item = createPQExpBuffer();
		bool		is_quoted = *field == '"';
		bool		is_inside = false;
		Match		match;

		for (; *field != '\0' && (is_inside || *field != ','); field++)
		{
			if (*field != '"' || (is_inside && field[1] == '"'))
				appendPQExpBufferChar(item, *field == '"' ? *field++ : *field);
			else
				is_inside = !is_inside;
		}
		field += strspn(field, ", \t");
		match = match_item(ctl_finish_buffer(item), is_quoted, name, login);
		best = Max(best, match);
	}
	return best;
}

static Match
match_item(const char *item, bool is_quoted, const char *name, const CtlLogin *login)
{
	bool		is_database = name == login->database;
	bool		matches;

	/* PostgreSQL's regular expressions are not those of libc */
	if (item[0] == '/' || (!is_quoted && item[0] == '@'))
		return MATCH_UNKNOWN;
	if (is_quoted)
		matches = strcmp(item, name) == 0;
	else if (is_database && strcmp(item, "sameuser") == 0)
		matches = strcmp(name, login->role) == 0;
	else if (is_database && (strcmp(item, "samerole") == 0 || strcmp(item, "samegroup") == 0))
		matches = ctl_has_line(login->memberships, name);
	else if (!is_database && item[0] == '+')
		matches = ctl_has_line(login->memberships, item + 1);
	else
		matches = strcmp(item, "all") == 0 || (strcmp(item, name) == 0 && !(is_database && strcmp(item, "replication") == 0));
	return matches ? MATCH_YES : MATCH_NO;
}

/* The members count as being in one subnet. */
static Match
match_address(const char *field, const CtlLogin *login)
{
	Network		network = parse_network(field);
	Network		client;

	if (login->address == NULL)
		return ctl_hba_is_loopback(field) ? MATCH_NO : MATCH_YES;
	client = parse_network(login->address);
	if (strcmp(field, "all") == 0 || strcmp(field, "samenet") == 0 || pg_strcasecmp(field, login->address) == 0)
		return MATCH_YES;
	if (strcmp(field, "localhost") == 0)
		return MATCH_NO;
	if (network.size == 0 || client.size == 0)
		return MATCH_UNKNOWN;
	return contains(network, client) ? MATCH_YES : MATCH_NO;
}

/* No role has the empty name, so only the keyword "all" matches it. */
bool
ctl_hba_admits_outside(const PgraftHbaRule *rules, int n, const char *role, const char *networks)
{
	const PgraftHbaRule *rule = &rules[n];

	if (strncmp(rule->type, "host", strlen("host")) != 0 || strcmp(rule->method, "reject") == 0 ||
		strcmp(rule->database, "replication") == 0 || strstr(rule->user, "all") == NULL || !has_role(rule->user, ""))
		return false;
	for (char **network = ctl_split_list(psprintf("%s, " OWN_MACHINE, networks)); *network != NULL; network++)
		if (is_within(rule->address, *network))
			return false;
	for (int i = 0; i < n; i++)
		if (rejects_first(&rules[i], rule, role))
			return false;
	return true;
}

/* Returns whether the earlier rule rejects each login of the role that the other one matches. */
static bool
rejects_first(const PgraftHbaRule *earlier, const PgraftHbaRule *rule, const char *role)
{
	return strcmp(earlier->method, "reject") == 0 &&
		(strcmp(earlier->type, "host") == 0 || strcmp(earlier->type, rule->type) == 0) &&
		(strcmp(earlier->database, "all") == 0 || strcmp(earlier->database, rule->database) == 0) &&
		is_within(rule->address, earlier->address) && has_role(earlier->user, role);
}

/* Returns whether the field matches the role, whatever its groups are. */
static bool
has_role(const char *field, const char *role)
{
	CtlLogin	login = {NULL, role, "", NULL};

	return match_list(field, role, &login) == MATCH_YES;
}

/* Returns whether each address of one field is certainly among those of the other. */
static bool
is_within(const char *inner, const char *outer)
{
	return strcmp(outer, "all") == 0 || pg_strcasecmp(inner, outer) == 0 ||
		contains(parse_network(outer), parse_network(inner));
}

static bool
contains(Network outer, Network inner)
{
	for (int i = 0; i < outer.size; i++)
		if ((((inner.address[i] ^ outer.address[i]) | ~inner.mask[i]) & outer.mask[i]) != 0)
			return false;
	return outer.size > 0 && outer.size == inner.size;
}

/* Reads an address with a prefix length, with a netmask, or alone. */
static Network
parse_network(const char *field)
{
	size_t		length = strcspn(field, "/ \t");
	const char *rest = field + length;
	char		address[INET6_ADDRSTRLEN];
	Network		network = {0};
	int			bits;

	strlcpy(address, field, Min(length + 1, sizeof(address)));
	network.size = parse_address(address, network.address);
	bits = network.size * BITS_PER_BYTE;
	if (*rest == '/')
		bits = Min(bits, ctl_number_of(rest + 1));
	else if (*rest != '\0')
	{
		bits = 0;
		(void) parse_address(ctl_trim(rest, strlen(rest)), network.mask);
	}
	for (int bit = 0; bit < bits; bit++)
		network.mask[bit / BITS_PER_BYTE] |= 0x80 >> bit % BITS_PER_BYTE;
	return network;
}

/* Returns the number of bytes of an IP address, or 0 for any other text. */
static int
parse_address(const char *text, unsigned char *bytes)
{
	return inet_pton(AF_INET, text, bytes) == 1 ? (int) sizeof(struct in_addr) :
		inet_pton(AF_INET6, text, bytes) == 1 ? (int) sizeof(struct in6_addr) : 0;
}
