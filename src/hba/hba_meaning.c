/*-------------------------------------------------------------------------
 *
 * hba_meaning.c
 *	  Describes pg_hba.conf and pg_ident.conf by what they mean, so that members can be compared.
 *
 * PostgreSQL's parser follows the includes and the @files.  Comments, spacing, needless quotes, and the order
 * of names, options and mappings make no difference.  The order of the rules does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hba/hba_meaning.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netdb.h>

#include "access/xlog.h"
#include "catalog/pg_control.h"
#include "common/hashfn.h"
#include "common/hmac.h"
#include "common/ip.h"
#include "common/sha2.h"
#include "libpq/hba.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/hba_meaning.h"
#include "pgraft/hba_text.h"
#include "pgraft/settings.h"

#define FINGERPRINT_BYTES 4

static List *describe_rule(const HbaLine *rule, const TokenizedAuthLine *line);
static char *describe_address(const HbaLine *rule, const AuthToken *token);
static char *numeric_address(const struct sockaddr_storage *address, int length);
static char *describe_option(const char *option);
static List *describe_names(const List *tokens);
static char *describe_name(const AuthToken *token);
static List *read_maps(bool *is_valid);
static const char *map_of(const TokenizedAuthLine *line);
static List *sort_unique(List *texts);
static int	compare_texts(const ListCell *a, const ListCell *b);
static char *join(const List *texts, const char *separator);
static void add_statement(PgraftAuthFile *file, char *text, bool matters);

PgraftAuthMeaning
pgraft_describe_authentication(void)
{
	char	   *text = pgraft_read_hba();
	PgraftAuthMeaning meaning = {.rules.is_valid = text != NULL};
	List	   *used = NIL;
	List	   *mappings[2] = {NIL, NIL};	/* of the unused and the used maps */
	ListCell   *cell;
	ListCell   *part;

	foreach(cell, pgraft_tokenize_auth_text(HbaFileName, text != NULL ? text : ""))
	{
		TokenizedAuthLine *line = lfirst(cell);
		HbaLine    *rule = line->err_msg == NULL ? parse_hba_line(line, DEBUG3) : NULL;
		PgraftHbaRule fields = pgraft_hba_split(line->raw_line);

		meaning.rules.is_valid &= rule != NULL;
		if (rule == NULL)
			continue;
		foreach(part, describe_rule(rule, line))
			add_statement(&meaning.rules, lfirst(part), !pgraft_hba_admits_members(&fields));
		if (rule->usermap != NULL)
			used = lappend(used, makeString(rule->usermap));
	}
	foreach(cell, read_maps(&meaning.maps.is_valid))
	{
		const TokenizedAuthLine *line = lfirst(cell);
		bool		is_used = list_member(used, makeString(pstrdup(map_of(line))));
		List	   *names = NIL;

		foreach(part, line->fields)
			names = lappend(names, describe_name(linitial(lfirst(part))));
		mappings[is_used] = lappend(mappings[is_used], join(names, " "));
	}
	for (size_t is_used = 0; is_used < lengthof(mappings); is_used++)
		foreach(cell, sort_unique(mappings[is_used]))
			add_statement(&meaning.maps, lfirst(cell), is_used);

	/* a server that starts with an invalid file has no maps at all */
	if (!meaning.maps.is_valid)
		add_statement(&meaning.maps, pstrdup("an invalid or unreadable line"), used != NIL);
	return meaning;
}

/* Returns a rule as one text for each of its users, so that a difference in a long list names the user. */
static List *
describe_rule(const HbaLine *rule, const TokenizedAuthLine *line)
{
	const char *type = ((AuthToken *) linitial(linitial(line->fields)))->string;
	const char *databases = join(describe_names(rule->databases), ",");
	int			method = 3;		/* the number of its field */
	List	   *rest = NIL;
	List	   *options = NIL;
	List	   *texts = NIL;
	ListCell   *cell;

	if (rule->conntype != ctLocal)
	{
		const AuthToken *address = linitial(list_nth(line->fields, method));

		rest = list_make1(describe_address(rule, address));
		method += rule->addrlen > 0 && strchr(address->string, '/') == NULL ? 2 : 1;
	}
	for (int field = method + 1; field < list_length(line->fields); field++)
		foreach(cell, list_nth(line->fields, field))
			options = lappend(options, describe_option(((AuthToken *) lfirst(cell))->string));
	rest = list_concat(lappend(rest, pstrdup(hba_authname(rule->auth_method))), sort_unique(options));
	foreach(cell, describe_names(rule->roles))
		texts = lappend(texts, psprintf("%s %s %s %s", type, databases, (char *) lfirst(cell), join(rest, " ")));
	return texts;
}

/* Returns a keyword, a host name in lower case, or a network and its mask. */
static char *
describe_address(const HbaLine *rule, const AuthToken *token)
{
	char	   *name = describe_name(token);

	if (rule->addrlen > 0)
		return psprintf("%s %s", numeric_address(&rule->addr, rule->addrlen),
						numeric_address(&rule->mask, rule->masklen));
	for (char *c = name; *c != '\0'; c++)
		*c = (char) pg_ascii_tolower((unsigned char) *c);
	return name;
}

/* Returns an IP address in its usual notation. */
static char *
numeric_address(const struct sockaddr_storage *address, int length)
{
	char		text[NI_MAXHOST];

	(void) pg_getnameinfo_all(address, length, text, sizeof(text), NULL, 0, NI_NUMERICHOST);
	return pstrdup(text);
}

/*
 * Returns NAME=VALUE, with a fingerprint in place of a secret.  Its key is a random number in the control
 * file, which all data members share and SQL cannot show.  So the fingerprint does not help to guess.
 */
static char *
describe_option(const char *option)
{
	int			length = (int) strcspn(option, "=");
	const char *name = pnstrdup(option, length);
	uint8		hash[PG_SHA256_DIGEST_LENGTH];
	char		fingerprint[2 * FINGERPRINT_BYTES + 1] = "";
	pg_hmac_ctx *hmac;

	if (strcmp(name, "ldapbindpasswd") != 0 && strcmp(name, "radiussecrets") != 0)
		return pstrdup(option);
	hmac = pg_hmac_create(PG_SHA256);
	if (pg_hmac_init(hmac, (uint8 *) GetMockAuthenticationNonce(), MOCK_AUTH_NONCE_LEN) < 0 ||
		pg_hmac_update(hmac, (const uint8 *) option, strlen(option)) < 0 ||
		pg_hmac_final(hmac, hash, sizeof(hash)) < 0)
		elog(ERROR, "could not compute the fingerprint of option \"%s\": %s", name, pg_hmac_error(hmac));
	pg_hmac_free(hmac);
	(void) hex_encode((char *) hash, FINGERPRINT_BYTES, fingerprint);
	return psprintf("%s=(hidden, fingerprint %s)", name, fingerprint);
}

/* Returns the sorted names of a field. */
static List *
describe_names(const List *tokens)
{
	List	   *names = NIL;
	ListCell   *cell;

	foreach(cell, tokens)
		names = lappend(names, describe_name(lfirst(cell)));
	return sort_unique(names);
}

/* Returns a name, in quotes if it would otherwise be a keyword, a group or several names. */
static char *
describe_name(const AuthToken *token)
{
	static const char *const keywords[] = {
		"all", "replication", "sameuser", "samerole", "samegroup", "samehost", "samenet", ""
	};
	bool		needs_quotes = token->string[0] == '+' || strpbrk(token->string, " \t,") != NULL;

	for (size_t i = 0; i < lengthof(keywords); i++)
		needs_quotes |= strcmp(token->string, keywords[i]) == 0;
	return token->quoted && needs_quotes ? psprintf("\"%s\"", token->string) : pstrdup(token->string);
}

/* Returns the valid lines of pg_ident.conf as TokenizedAuthLine.  A missing file is like an empty one. */
static List *
read_maps(bool *is_valid)
{
	char	   *text = pgraft_read_auth_file(IdentFileName);
	List	   *lines = NIL;
	ListCell   *cell;

	*is_valid = text != NULL || errno == ENOENT;
	foreach(cell, pgraft_tokenize_auth_text(IdentFileName, text != NULL ? text : ""))
	{
		TokenizedAuthLine *line = lfirst(cell);

		if (line->err_msg == NULL && parse_ident_line(line, DEBUG3) != NULL)
			lines = lappend(lines, line);
		else
			*is_valid = false;
	}
	return lines;
}

/* Returns the name of the map to which a line of pg_ident.conf belongs. */
static const char *
map_of(const TokenizedAuthLine *line)
{
	return ((AuthToken *) linitial(linitial(line->fields)))->string;
}

void
pgraft_warn_of_missing_maps(const PgraftHbaPlan *plan)
{
	bool		is_valid;
	List	   *known = NIL;
	ListCell   *cell;

	foreach(cell, read_maps(&is_valid))
		if (is_valid)
		known = lappend(known, makeString(pstrdup(map_of(lfirst(cell)))));
	foreach(cell, plan->rules)
	{
		const HbaLine *rule = lfirst(cell);

		if (rule->usermap == NULL || list_member(known, makeString(rule->usermap)) ||
			!pgraft_hba_is_shared(plan, pgraft_file_of_rule(rule), rule->linenumber))
			continue;
		ereport(WARNING,
				(errmsg("member %d lacks the map \"%s\", which %s uses", pgraft_node_id, rule->usermap,
						pgraft_name_hba_line(plan, HbaFileName, rule->linenumber)),
				 errdetail("That member refuses each login that matches the rule."),
				 is_valid ? errhint("Add the map to \"%s\" there, and reload.", IdentFileName) :
				 errhint("Correct \"%s\" there, and reload.  The view pg_ident_file_mappings shows the error.",
						 IdentFileName)));
		known = lappend(known, makeString(rule->usermap));
	}
}

/* Returns the texts in ascending order, each once. */
static List *
sort_unique(List *texts)
{
	List	   *unique = NIL;
	ListCell   *cell;

	list_sort(texts, compare_texts);
	foreach(cell, texts)
		if (unique == NIL || strcmp(llast(unique), lfirst(cell)) != 0)
		unique = lappend(unique, lfirst(cell));
	return unique;
}

/* Compares two texts for list_sort(). */
static int
compare_texts(const ListCell *a, const ListCell *b)
{
	return strcmp(lfirst(a), lfirst(b));
}

/* Returns the texts with a separator between them. */
static char *
join(const List *texts, const char *separator)
{
	StringInfoData joined;
	ListCell   *cell;

	initStringInfo(&joined);
	foreach(cell, texts)
		appendStringInfo(&joined, "%s%s", cell == list_head(texts) ? "" : separator, (char *) lfirst(cell));
	return joined.data;
}

/* Adds a rule or a mapping to the description of its file. */
static void
add_statement(PgraftAuthFile *file, char *text, bool matters)
{
	if (matters)
	{
		file->statements = lappend(file->statements, text);
		file->hash = (uint32) hash_bytes_extended((unsigned char *) text, (int) strlen(text), file->hash);
	}
	else
		file->harmless = lappend(file->harmless, text);
}
