/*-------------------------------------------------------------------------
 *
 * hba_logins.c
 *	  Checks that new shared rules of pg_hba.conf lock out neither the members nor the session
 *	  that changes them.
 *
 * The first rule that matches a login decides, in the present file and in the new one.  The new
 * rule must require the same credentials as the present one, or none: nobody knows whether the
 * client has others.  PostgreSQL can only match the rules that it has loaded, so this file does it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hba/hba_logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netdb.h>

#include "access/xlogrecovery.h"
#include "catalog/pg_collation.h"
#include "commands/dbcommands.h"
#include "common/ip.h"
#include "common/username.h"
#include "libpq-fe.h"
#include "libpq/crypt.h"
#include "libpq/hba.h"
#include "libpq/ifaddr.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "pgraft/cluster_hba.h"
#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/hba_text.h"

/* The state of a search through this machine's network interfaces. */
typedef struct Interfaces
{
	const PgraftLogin *login;
	bool		whole_network;
	bool		found;
} Interfaces;

static void check_member(const PgraftHbaPlan *plan, const List *present, const PgraftHaMember *member);
static List *resolve_host(const char *host);
static List *member_roles(bool *ssl);
static void check_login(const PgraftHbaPlan *plan, const List *present, const PgraftLogin *login);
static char *rule_to_keep(const HbaLine *present, const PgraftLogin *login);
static bool accepts_same_credentials(const HbaLine *before, const HbaLine *after, const char *role);
static bool matches_type(const HbaLine *rule, const PgraftLogin *login);
static void try_interface(struct sockaddr *address, struct sockaddr *netmask, void *arg);
static bool is_in_network(const PgraftLogin *login, const void *address, const void *netmask);
static bool matches_name(const AuthToken *token, const char *name);
static bool belongs_to(const char *role, const char *group);

void
pgraft_check_hba_logins(const PgraftHbaPlan *plan)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	List	   *present = pgraft_parse_hba(plan->present);
	PgraftLogin login = {0};
	int			i;

	/*
	 * this member is one of them, because its pgraftctl logs in like the
	 * others
	 */
	pgraft_ha_read_document(document);
	for (i = 0; i < document->n_members; i++)
		check_member(plan, present, &document->members[i]);

	/* a background worker has not logged in */
	if (MyBEEntry->st_clientaddr.salen == 0)
		return;
	login.role = GetUserNameFromId(GetAuthenticatedUserId(), false);
	login.database = get_database_name(MyDatabaseId);
	login.address = MyBEEntry->st_clientaddr.addr;
	login.ssl = MyBEEntry->st_ssl;
	login.gss = MyBEEntry->st_gss && MyBEEntry->st_gssstatus->gss_enc;
	check_login(plan, present, &login);
}

/* A member streams WAL and runs queries.  It is assumed to connect from its own address. */
static void
check_member(const PgraftHbaPlan *plan, const List *present, const PgraftHaMember *member)
{
	PgraftLogin login = {.member = member->id};
	List	   *roles = member_roles(&login.ssl);
	ListCell   *address;
	ListCell   *role;

	foreach(address, resolve_host(member->host))
	{
		memcpy(&login.address, lfirst(address), sizeof(login.address));
		foreach(role, roles)
		{
			login.role = lfirst(role);
			login.database = NULL;
			check_login(plan, present, &login);
			login.database = "postgres";
			check_login(plan, present, &login);
		}
	}
}

/* Returns the addresses of a member's host as struct sockaddr_storage, or NIL if it has none. */
static List *
resolve_host(const char *host)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *found = NULL;
	List	   *addresses = NIL;

	/* for a socket, the service is the path */
	hints.ai_family = is_unixsock_path(host) ? AF_UNIX : AF_UNSPEC;
	if (pg_getaddrinfo_all(host, hints.ai_family == AF_UNIX ? "/" : NULL, &hints, &found) != 0)
		return NIL;
	for (const struct addrinfo *one = found; one != NULL; one = one->ai_next)
		addresses = lappend(addresses,
							memcpy(palloc0(sizeof(struct sockaddr_storage)), one->ai_addr, one->ai_addrlen));
	pg_freeaddrinfo_all(hints.ai_family, found);
	return addresses;
}

const char *
pgraft_standby_option(const char *keyword)
{
	PQconninfoOption *options = PQconninfoParse(PrimaryConnInfo, NULL);
	const char *value = NULL;
	char	   *error;

	for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL; option++)
		if (option->val != NULL && strcmp(option->keyword, keyword) == 0)
			value = pstrdup(option->val);
	PQconninfoFree(options);
	if (value == NULL && strcmp(keyword, "user") == 0)
		value = get_user_name(&error);
	return value != NULL ? pstrdup(value) : "";
}

/* Without roles of pgraftctl, the other members are assumed to log in as this one does. */
static List *
member_roles(bool *ssl)
{
	List	   *names = list_make1(pstrdup(pgraft_standby_option("user")));
	PgraftLoginRoles roles;
	int			i;

	*ssl = EnableSSL && strcmp(pgraft_standby_option("sslmode"), "disable") != 0;
	pgraft_read_login_roles(&roles);
	for (i = 0; i < roles.n; i++)
		names = lappend(names, pstrdup(NameStr(roles.names[i])));
	return names;
}

static void
check_login(const PgraftHbaPlan *plan, const List *present, const PgraftLogin *login)
{
	const HbaLine *before = pgraft_find_hba_rule(present, login);
	const HbaLine *after = pgraft_find_hba_rule(plan->rules, login);
	const char *cause = "no rule";

	/* a login that the file does not admit now cannot be lost */
	if (before == NULL || before->auth_method == uaReject ||
		(after != NULL && accepts_same_credentials(before, after, login->role)))
		return;
	if (after != NULL)
		cause = psprintf("%s, with method \"%s\",",
						 pgraft_name_hba_line(plan, pgraft_file_of_rule(after), after->linenumber),
						 hba_authname(after->auth_method));
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 login->member != 0 ? errmsg("the change would lock out member %u", login->member) :
			 errmsg("the change would lock out your own login"),
			 errdetail("Role \"%s\" connects from %s to %s with method \"%s\".  After the change, %s would match.",
					   login->role, pgraft_login_address(login, NI_NUMERICHOST), login->database == NULL ? "stream WAL" :
					   psprintf("database \"%s\"", login->database), hba_authname(before->auth_method), cause),
			 errhint("Begin the shared rules with: %s", rule_to_keep(before, login))));
}

/* Returns a rule for this role alone.  It has no secrets, because errors are logged. */
static char *
rule_to_keep(const HbaLine *present, const PgraftLogin *login)
{
	PgraftHbaRule rule = pgraft_hba_split(present->rawline);
	bool		has_secrets = strstr(rule.options, "ldapbindpasswd") != NULL ||
		strstr(rule.options, "radiussecrets") != NULL;

	return psprintf("%s %s \"%s\" %s%s%s%s%s", rule.type, rule.database, login->role, rule.address,
					rule.address[0] != '\0' ? " " : "", rule.method, rule.options[0] != '\0' ? " " : "",
					has_secrets ? "OPTIONS" : rule.options);
}

static bool
accepts_same_credentials(const HbaLine *before, const HbaLine *after, const char *role)
{
	const char *options = pgraft_hba_split(after->rawline).options;
	const char *detail;
	char	   *secret;

	/*
	 * these methods have only options that require a certificate, which may
	 * be dropped
	 */
	bool		asks_less = options[0] == '\0' &&
		(after->auth_method == uaTrust || pgraft_hba_asks_for_password(after));

	if (!asks_less && strcmp(options, pgraft_hba_split(before->rawline).options) != 0)
		return false;
	if (after->auth_method == before->auth_method || after->auth_method == uaTrust)
		return true;
	if (!pgraft_hba_asks_for_password(before) || !pgraft_hba_asks_for_password(after))
		return false;
	secret = get_role_password(role, &detail);
	return after->auth_method != uaSCRAM || secret == NULL ||
		get_password_type(secret) == PASSWORD_TYPE_SCRAM_SHA_256;
}

bool
pgraft_hba_asks_for_password(const HbaLine *rule)
{
	return rule->auth_method == uaSCRAM || rule->auth_method == uaMD5 || rule->auth_method == uaPassword;
}

char *
pgraft_login_address(const PgraftLogin *login, int flags)
{
	char		text[NI_MAXHOST];

	if (login->address.ss_family == AF_UNIX)
		return "the Unix socket";
	if (pg_getnameinfo_all(&login->address, sizeof(login->address), text, sizeof(text), NULL, 0, flags) != 0)
		return "";
	return pstrdup(text);
}

/* ----------------------------------------------------------------
 * Matching, as PostgreSQL's manual describes it
 * ----------------------------------------------------------------
 */

const HbaLine *
pgraft_find_hba_rule(const List *rules, const PgraftLogin *login)
{
	ListCell   *cell;

	foreach(cell, rules)
		if (pgraft_hba_matches_login(lfirst(cell), login))
		return lfirst(cell);
	return NULL;
}

bool
pgraft_hba_matches_login(const HbaLine *rule, const PgraftLogin *login)
{
	return matches_type(rule, login) && pgraft_hba_matches_database(rule, login->database, login->role) &&
		pgraft_hba_matches_role(rule, login->role) &&
		(rule->conntype == ctLocal || pgraft_hba_matches_address(rule, login));
}

static bool
matches_type(const HbaLine *rule, const PgraftLogin *login)
{
	if (login->address.ss_family == AF_UNIX)
		return rule->conntype == ctLocal;
	return rule->conntype == ctHost || rule->conntype == (login->ssl ? ctHostSSL : ctHostNoSSL) ||
		rule->conntype == (login->gss ? ctHostGSS : ctHostNoGSS);
}

bool
pgraft_hba_matches_address(const HbaLine *rule, const PgraftLogin *login)
{
	Interfaces	interfaces = {login, rule->ip_cmp_method == ipCmpSameNet, false};
	const char *name;

	if (rule->ip_cmp_method == ipCmpAll)
		return true;
	if (rule->ip_cmp_method != ipCmpMask)
		return pg_foreach_ifaddr(try_interface, &interfaces) >= 0 && interfaces.found;
	if (rule->hostname == NULL)
		return is_in_network(login, &rule->addr, &rule->mask);

	/* a name that begins with a dot is a suffix */
	name = login->host_name != NULL ? login->host_name : pgraft_login_address(login, NI_NAMEREQD);
	if (rule->hostname[0] == '.' && strlen(name) > strlen(rule->hostname))
		name += strlen(name) - strlen(rule->hostname);
	return pg_strcasecmp(name, rule->hostname) == 0;
}

static void
try_interface(struct sockaddr *address, struct sockaddr *netmask, void *arg)
{
	Interfaces *interfaces = arg;
	struct sockaddr_storage one_host;

	if (pg_sockaddr_cidr_mask(&one_host, NULL, address->sa_family) == 0 &&
		is_in_network(interfaces->login, address, interfaces->whole_network ? (void *) netmask : &one_host))
		interfaces->found = true;
}

static bool
is_in_network(const PgraftLogin *login, const void *address, const void *netmask)
{
	return login->address.ss_family == ((const struct sockaddr *) address)->sa_family &&
		pg_range_sockaddr(&login->address, address, netmask);
}

bool
pgraft_hba_matches_database(const HbaLine *rule, const char *database, const char *role)
{
	ListCell   *cell;

	foreach(cell, rule->databases)
	{
		const AuthToken *token = lfirst(cell);
		bool		matches;

		if (database == NULL || pgraft_hba_is_keyword(token, "replication"))
			matches = database == NULL && pgraft_hba_is_keyword(token, "replication");
		else if (pgraft_hba_is_keyword(token, "sameuser"))
			matches = strcmp(database, role) == 0;
		else if (pgraft_hba_is_keyword(token, "samerole") || pgraft_hba_is_keyword(token, "samegroup"))
			matches = belongs_to(role, database);
		else
			matches = matches_name(token, database);
		if (matches)
			return true;
	}
	return false;
}

bool
pgraft_hba_matches_role(const HbaLine *rule, const char *role)
{
	ListCell   *cell;

	foreach(cell, rule->roles)
	{
		const AuthToken *token = lfirst(cell);

		if (!token->quoted && token->string[0] == '+' ? belongs_to(role, token->string + 1) :
			matches_name(token, role))
			return true;
	}
	return false;
}

static bool
matches_name(const AuthToken *token, const char *name)
{
	if (pgraft_hba_is_pattern(token))
		return RE_compile_and_execute(cstring_to_text(token->string + 1), unconstify(char *, name),
									  (int) strlen(name), REG_ADVANCED, C_COLLATION_OID, 0, NULL);
	return pgraft_hba_is_keyword(token, "all") || strcmp(token->string, name) == 0;
}

bool
pgraft_hba_is_pattern(const AuthToken *token)
{
	return PGRAFT_HBA_HAS_REGEX && token->string[0] == '/';
}

bool
pgraft_hba_names_one_role(const AuthToken *token)
{
	return !pgraft_hba_is_pattern(token) &&
		(token->quoted || (token->string[0] != '+' && strcmp(token->string, "all") != 0));
}

bool
pgraft_hba_is_keyword(const AuthToken *token, const char *keyword)
{
	return !token->quoted && strcmp(token->string, keyword) == 0;
}

static bool
belongs_to(const char *role, const char *group)
{
	Oid			role_id = get_role_oid(role, true);
	Oid			group_id = get_role_oid(group, true);

	return OidIsValid(role_id) && OidIsValid(group_id) && is_member_of_role_nosuper(role_id, group_id);
}
