/*-------------------------------------------------------------------------
 *
 * hba_filter.c
 *	  Translates pg_hba.conf into the filter that a proxy applies to its clients.
 *
 * PgBouncer knows only lists of names and networks, and skips any other line.  So groups and patterns are
 * resolved here.  README.md says which rules hold.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hba/hba_filter.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "lib/stringinfo.h"
#include "libpq/hba.h"
#include "miscadmin.h"
#include "nodes/value.h"
#include "utils/rel.h"

#include "pgraft/client_filter.h"
#include "pgraft/compat.h"
#include "pgraft/hba_index.h"
#include "pgraft/hba_text.h"

/* A rule, as it concerns the clients of one proxy. */
typedef struct Rule
{
	const HbaLine *line;
	ConnType	type;			/* of the clients that it matches */
	List	   *networks;
	bool		matches_proxy;	/* by its type and its address */
	bool		is_marked;		/* with PGRAFT_HBA_CLIENT_NETWORK */
} Rule;

/* Roles or databases. */
typedef struct Names
{
	bool		is_all;
	List	   *list;			/* of String */
} Names;

/* A line of the filter.  The first one that matches decides, and a client passes if none does. */
typedef struct Line
{
	ConnType	type;
	Names		databases;
	bool		has_own_database;	/* "sameuser" is among them */
	Names		roles;
	List	   *networks;
	bool		rejects;
} Line;

typedef struct Filter
{
	List	   *lines;
	List	   *all_roles;		/* these two are read when they are needed */
	List	   *all_databases;
} Filter;

static Rule *make_rule(const HbaLine *line, const PgraftLogin *proxy);
static bool is_marked(const HbaLine *line);
static void restrict_marked_roles(Filter *filter, const List *rules);
static void restrict_roles(Filter *filter, const List *rules, const Bitmapset *candidates, int last,
						   Names roles);
static void add_own_verdict(Filter *filter, const Rule *rule, Names among);
static void add_lines(Filter *filter, const HbaLine *rule, Names among, Line line);
static void add_line(Filter *filter, Line line);
static Names roles_of(Filter *filter, const HbaLine *rule, Names among);
static List *add_name(List *names, const char *name);
static bool has_name(Names names, const char *name);
static void append_names(StringInfo text, Names names);

static const Names everybody = {.is_all = true};

/* Most files reject nobody, and then nothing is looked up. */
PgraftResolvedRules
pgraft_resolve_rules(const List *lines, const PgraftLogin *proxy)
{
	PgraftResolvedRules resolved = {0};
	int			n_lines = 0;
	int			n_rules = 0;
	ListCell   *cell;

	foreach(cell, lines)
		if (((HbaLine *) lfirst(cell))->auth_method == uaReject || is_marked(lfirst(cell)))
		n_lines = foreach_current_index(cell) + 1;
	for (int i = 0; i < n_lines; i++)
	{
		Rule	   *rule = make_rule(list_nth(lines, i), proxy);

		if (rule == NULL)
			continue;
		resolved.rules = lappend(resolved.rules, rule);
		if (rule->is_marked || (rule->line->auth_method == uaReject && !rule->matches_proxy))
			n_rules = list_length(resolved.rules);
	}
	resolved.rules = list_truncate(resolved.rules, n_rules);
	foreach(cell, resolved.rules)
	{
		Rule	   *rule = lfirst(cell);
		bool		rejects = rule->line->auth_method == uaReject;

		if (pgraft_networks_of_rule(rule->line, &rule->networks))
			continue;
		if (rejects)
			rule->networks = pgraft_all_networks();
		else if (!rule->is_marked)
			continue;			/* as is usual for the members' rules */
		resolved.doubts = lappend(resolved.doubts,
								  psprintf("the addresses of \"%s\" on line %d of \"%s\" are not known, so a proxy applies that rule to %s",
										   pgraft_hba_split(rule->line->rawline).address,
										   rule->line->linenumber,
										   pgraft_file_of_rule(rule->line), rejects ? "all addresses" : "no address"));
	}
	return resolved;
}

/*
 * Returns the rule without its networks, or NULL if it concerns no client of a proxy.  A rule for the
 * kind of connection that the proxy has to the server holds for all of its clients.  One for the other kind
 * holds for clients of that kind, unless the proxy itself obeys it, as "hostnossl all all all reject".
 */
static Rule *
make_rule(const HbaLine *line, const PgraftLogin *proxy)
{
	Rule	   *rule = palloc0(sizeof(Rule));
	bool		has_address;

	if (line->conntype == ctLocal || line->conntype == ctHostGSS)
		return NULL;
	has_address = pgraft_hba_matches_address(line, proxy);
	rule->line = line;
	rule->type = line->conntype == (proxy->ssl ? ctHostNoSSL : ctHostSSL) ? line->conntype : ctHost;
	rule->matches_proxy = rule->type == ctHost && has_address;
	rule->is_marked = is_marked(line);
	return rule->type != ctHost && has_address && line->auth_method == uaReject ? NULL : rule;
}

/* Returns whether a rule names a network to which the clients of its roles are restricted. */
static bool
is_marked(const HbaLine *line)
{
	return line->auth_method != uaReject && strstr(line->rawline, PGRAFT_HBA_CLIENT_NETWORK) != NULL;
}

List *
pgraft_make_filter(const PgraftResolvedRules *resolved)
{
	Filter		filter = {0};
	Line		admission = {.type = ctHost, .networks = pgraft_all_networks()};
	ListCell   *cell;

	restrict_marked_roles(&filter, resolved->rules);
	foreach(cell, resolved->rules)
	{
		const Rule *rule = lfirst(cell);

		/* the server applies this rule to the proxy, and no later one */
		if (rule->matches_proxy)
			add_lines(&filter, rule->line, everybody, admission);
		else
			add_own_verdict(&filter, rule, everybody);
	}
	while (filter.lines != NIL && !((Line *) llast(filter.lines))->rejects)
		filter.lines = list_delete_last(filter.lines);
	return filter.lines;
}

/* Adds the lines for the restricted roles, each with the rules up to its last marked one. */
static void
restrict_marked_roles(Filter *filter, const List *rules)
{
	HASHCTL		options = {.keysize = PGRAFT_ROLE_KEY_SIZE, .entrysize = PGRAFT_ROLE_KEY_SIZE};
	HTAB	   *restricted;
	List	   *lines = NIL;
	PgraftRuleIndex *index;
	ListCell   *cell;

	options.hcxt = CurrentMemoryContext;
	restricted = hash_create("pgraft restricted roles", 16, &options, HASH_ELEM | HASH_STRINGS | HASH_CONTEXT);
	foreach(cell, rules)
		lines = lappend(lines, unconstify(HbaLine *, ((Rule *) lfirst(cell))->line));
	index = pgraft_index_rules(lines);
	for (int i = list_length(rules) - 1; i >= 0; i--)
	{
		const Rule *rule = list_nth(rules, i);
		Names		marked = rule->is_marked ? roles_of(filter, rule->line, everybody) : (Names) {0};
		Names		roles = {0};
		Bitmapset  *candidates = NULL;

		if (marked.is_all)
		{
			restrict_roles(filter, rules, bms_add_range(NULL, 0, i), i, everybody);
			return;
		}
		foreach(cell, marked.list)
		{
			bool		found;

			(void) hash_search(restricted, strVal(lfirst(cell)), HASH_ENTER, &found);
			if (found)
				continue;
			roles.list = lappend(roles.list, lfirst(cell));
			candidates = pgraft_add_rules_of_role(candidates, index, strVal(lfirst(cell)));
		}
		if (roles.list != NIL)
			restrict_roles(filter, rules, candidates, i, roles);
		bms_free(candidates);
	}
}

/* Adds lines that refuse these roles unless one of the candidates up to `last` admits the client itself. */
static void
restrict_roles(Filter *filter, const List *rules, const Bitmapset *candidates, int last, Names roles)
{
	Line		refusal = {ctHost, everybody, false, roles, pgraft_all_networks(), true};

	for (int i = -1; (i = bms_next_member(candidates, i)) >= 0 && i <= last;)
	{
		Rule		rule = *(Rule *) list_nth(rules, i);

		/* a client on the proxy's machine is where the proxy is */
		if (rule.matches_proxy)
			rule.networks = list_concat_copy(rule.networks, pgraft_localhost_networks());
		add_own_verdict(filter, &rule, roles);
	}
	add_line(filter, refusal);
}

/* Adds what a rule says about its networks.  One that needs more than a password admits nobody here. */
static void
add_own_verdict(Filter *filter, const Rule *rule, Names among)
{
	const HbaLine *line = rule->line;
	bool		takes_password = pgraft_hba_asks_for_password(line) || line->auth_method == uaTrust;
	Line		verdict = {
		.type = rule->type, .networks = rule->networks, .rejects = line->auth_method == uaReject
	};

	if (verdict.rejects || (takes_password && line->clientcert == clientCertOff))
		add_lines(filter, line, among, verdict);
}

/* Adds the line for the databases of a rule, and for those of its roles that are among the given ones. */
static void
add_lines(Filter *filter, const HbaLine *rule, Names among, Line line)
{
	bool		has_patterns = false;
	bool		has_groups = false;
	ListCell   *cell;

	line.roles = roles_of(filter, rule, among);
	foreach(cell, rule->databases)
	{
		const AuthToken *token = lfirst(cell);

		if (pgraft_hba_is_keyword(token, "all"))
			line.databases.is_all = true;
		else if (pgraft_hba_is_keyword(token, "sameuser"))
			line.has_own_database = true;
		else if (pgraft_hba_is_keyword(token, "samerole") || pgraft_hba_is_keyword(token, "samegroup"))
			has_groups = true;
		else if (pgraft_hba_is_pattern(token))
			has_patterns = true;
		else if (!pgraft_hba_is_keyword(token, "replication"))
			line.databases.list = add_name(line.databases.list, token->string);
	}
	if ((has_patterns || has_groups) && filter->all_databases == NIL)
		filter->all_databases = pgraft_list_names(DatabaseRelationId);

	/* no role has the empty name, so only names and patterns match */
	foreach(cell, has_patterns ? filter->all_databases : NIL)
		if (pgraft_hba_matches_database(rule, strVal(lfirst(cell)), ""))
		line.databases.list = lappend(line.databases.list, lfirst(cell));
	add_line(filter, line);
	if (!has_groups)
		return;

	/* each role has other databases */
	if (line.roles.is_all && filter->all_roles == NIL)
		filter->all_roles = pgraft_list_names(AuthIdRelationId);
	foreach(cell, line.roles.is_all ? filter->all_roles : line.roles.list)
	{
		Line		own = {.type = line.type, .networks = line.networks, .rejects = line.rejects};
		ListCell   *database;

		own.roles.list = list_make1(lfirst(cell));
		CHECK_FOR_INTERRUPTS();
		foreach(database, filter->all_databases)
			if (pgraft_hba_matches_database(rule, strVal(lfirst(database)), strVal(lfirst(cell))))
			own.databases.list = lappend(own.databases.list, lfirst(database));
		add_line(filter, own);
	}
}

/* Appends a line, unless it can match nobody. */
static void
add_line(Filter *filter, Line line)
{
	if (line.networks != NIL && (line.roles.is_all || line.roles.list != NIL) &&
		(line.databases.is_all || line.databases.list != NIL || line.has_own_database))
		filter->lines = lappend(filter->lines, memcpy(palloc(sizeof(Line)), &line, sizeof(Line)));
}

/* Returns the roles of a rule that are among the given ones.  A plain name counts before its role exists. */
static Names
roles_of(Filter *filter, const HbaLine *rule, Names among)
{
	List	   *candidates = among.list;
	Names		roles = {0};
	ListCell   *cell;

	foreach(cell, rule->roles)
	{
		const AuthToken *token = lfirst(cell);

		if (pgraft_hba_is_keyword(token, "all"))
			return among;
		if (!among.is_all)
			continue;
		if (pgraft_hba_names_one_role(token))
			roles.list = add_name(roles.list, token->string);
		else if (filter->all_roles != NIL)
			candidates = filter->all_roles;
		else
			candidates = filter->all_roles = pgraft_list_names(AuthIdRelationId);
	}
	foreach(cell, candidates)
		if (pgraft_hba_matches_role(rule, strVal(lfirst(cell))))
		roles.list = lappend(roles.list, lfirst(cell));
	return roles;
}

/* The index keeps the order, and so the filter, the same when a row is updated. */
List *
pgraft_list_names(Oid catalog_id)
{
	bool		has_roles = catalog_id == AuthIdRelationId;
	Relation	catalog = table_open(catalog_id, AccessShareLock);
	Oid			index = has_roles ? AuthIdOidIndexId : DatabaseOidIndexId;
	SysScanDesc scan = systable_beginscan(catalog, index, true, NULL, 0, NULL);
	List	   *names = NIL;
	HeapTuple	tuple;

	while ((tuple = systable_getnext(scan)) != NULL)
		if (!has_roles)
			names = add_name(names, NameStr(((Form_pg_database) GETSTRUCT(tuple))->datname));
		else if (((Form_pg_authid) GETSTRUCT(tuple))->rolcanlogin)
			names = add_name(names, NameStr(((Form_pg_authid) GETSTRUCT(tuple))->rolname));
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return names;
}

/* Appends a name, unless it would end a line of the file.  The password lookup refuses such names. */
static List *
add_name(List *names, const char *name)
{
	return strchr(name, '\n') != NULL ? names : lappend(names, makeString(pstrdup(name)));
}

bool
pgraft_filter_admits(const List *filter, const PgraftLogin *client)
{
	ListCell   *cell;

	foreach(cell, filter)
	{
		const Line *line = lfirst(cell);

		if (line->type != (client->ssl ? ctHostNoSSL : ctHostSSL) && has_name(line->roles, client->role) &&
			(has_name(line->databases, client->database) ||
			 (line->has_own_database && strcmp(client->database, client->role) == 0)) &&
			pgraft_networks_contain(line->networks, &client->address))
			return !line->rejects;
	}
	return true;
}

static bool
has_name(Names names, const char *name)
{
	ListCell   *cell;

	foreach(cell, names.list)
		if (strcmp(strVal(lfirst(cell)), name) == 0)
		return true;
	return names.is_all;
}

char *
pgraft_filter_text(const List *filter)
{
	StringInfoData text;
	ListCell   *cell;
	ListCell   *network;

	initStringInfo(&text);
	foreach(cell, filter)
	{
		const Line *line = lfirst(cell);

		foreach(network, line->networks)
		{
			appendStringInfoString(&text, line->type == ctHostSSL ? "hostssl " : line->type == ctHostNoSSL ? "hostnossl " : "host ");
			append_names(&text, line->databases);
			if (line->has_own_database)
				appendStringInfoString(&text, line->databases.is_all || line->databases.list != NIL ? ",sameuser" : "sameuser");
			appendStringInfoChar(&text, ' ');
			append_names(&text, line->roles);
			appendStringInfo(&text, " %s %s\n", pgraft_network_text(lfirst(network)), line->rejects ? "reject" : "scram-sha-256");
		}
	}
	return text.data;
}

/* Appends "all", or the names in quotes and with commas. */
static void
append_names(StringInfo text, Names names)
{
	ListCell   *cell;

	if (names.is_all)
		appendStringInfoString(text, "all");
	foreach(cell, names.is_all ? NIL : names.list)
	{
		appendStringInfoString(text, foreach_current_index(cell) > 0 ? ",\"" : "\"");
		for (const char *c = strVal(lfirst(cell)); *c != '\0'; c++)
		{
			if (*c == '"')
				appendStringInfoChar(text, '"');
			appendStringInfoChar(text, *c);
		}
		appendStringInfoChar(text, '"');
	}
}
