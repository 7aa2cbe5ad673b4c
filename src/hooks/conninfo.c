/*-------------------------------------------------------------------------
 *
 * conninfo.c
 *	  Builds the connection string with which a standby connects to its primary.
 *
 * The administrator says in primary_conninfo how to connect, and the cluster decides to
 * which server.  The setting may have any form that libpq accepts: keywords and values, or
 * a URI.  So libpq parses it, and the cluster's host and port replace those in it.  A value
 * that libpq cannot parse is refused when it is set, because a standby that cannot connect
 * would say so only in its log.  An empty value is replaced, because PostgreSQL would start
 * no walreceiver.
 *
 * Runs where the setting is checked, and in the walreceiver.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/conninfo.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlogrecovery.h"
#include "lib/stringinfo.h"
#include "libpq-fe.h"
#include "utils/formatting.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"

#define DEFAULT_NAME "walreceiver"	/* PostgreSQL's */
#define NAME_PREFIX "node"		/* of the default names of members */
#define HINT "Use a value such as \"user=standby sslmode=verify-full\" or \"postgresql://standby@/postgres?sslmode=verify-full\"; pgraft adds the host."

static bool check_conninfo(char **newval, void **extra, GucSource source);
static char *find_parse_error(const char *conninfo);
static void append_option(StringInfo text, const char *keyword, const char *value);
static bool is_set_by_pgraft(const char *keyword);
static PQconninfoOption *parse_conninfo(const char *conninfo);
static const char *value_of(const PQconninfoOption *options, const char *keyword);
static bool is_member_name(const char *name, const char *user);

static GucStringCheckHook next_check = NULL;
static char for_empty[RAFT_NAME_SIZE + 64];

void
pgraft_ha_install_conninfo(void)
{
	GucSource	source = pgraft_read_setting("primary_conninfo").source;
	char		name[RAFT_NAME_SIZE];
	char	   *detail = find_parse_error(PrimaryConnInfo);

	/* no check hook has seen the current value yet */
	if (detail != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid value for parameter \"%s\"", "primary_conninfo"),
				 errdetail("%s", detail),
				 errhint(HINT)));
	next_check = pgraft_set_check_hook("primary_conninfo", check_conninfo);
	pgraft_own_name(name);
	snprintf(for_empty, sizeof(for_empty), "application_name=%s dbname=postgres", name);
	if (PrimaryConnInfo == NULL || PrimaryConnInfo[0] == '\0')
		SetConfigOption("primary_conninfo", for_empty, PGC_POSTMASTER, source);
}

/*
 * Checks a new value of primary_conninfo, and replaces an empty one.  Returns false if it
 * is invalid.  The message does not show the value, which may contain a password.
 */
static bool
check_conninfo(char **newval, void **extra, GucSource source)
{
	char	   *detail = find_parse_error(*newval);

	if (*newval == NULL || (*newval)[0] == '\0')
		pgraft_replace_setting(newval, for_empty);
	if (detail == NULL)
		return *newval != NULL && (next_check == NULL || next_check(newval, extra, source));
	GUC_check_errmsg("invalid value for parameter \"%s\"", "primary_conninfo");
	GUC_check_errdetail("%s", detail);
	GUC_check_errhint(HINT);
	return false;
}

/* Returns a sentence that says why libpq cannot parse the string, or NULL if it can. */
static char *
find_parse_error(const char *conninfo)
{
	char	   *reason = NULL;
	PQconninfoOption *options = PQconninfoParse(conninfo != NULL ? conninfo : "", &reason);
	char	   *detail;

	if (options != NULL)
	{
		PQconninfoFree(options);
		return NULL;
	}
	detail = psprintf("libpq cannot read it: %.*s.",
					  reason != NULL ? (int) strcspn(reason, "\n") : 13,
					  reason != NULL ? reason : "out of memory");
	PQfreemem(reason);
	return detail;
}

char *
pgraft_ha_complete_conninfo(const char *conninfo, const char *host, const char *address,
							uint32 port, const char *name)
{
	PQconninfoOption *options = parse_conninfo(conninfo);
	PQconninfoOption *option;
	StringInfoData text;
	char	   *own_options = "";

	initStringInfo(&text);
	for (option = options; option->keyword != NULL; option++)
	{
		if (option->val == NULL || is_set_by_pgraft(option->keyword))
			continue;
		if (name != NULL && strcmp(option->keyword, "options") == 0)
			own_options = pstrdup(option->val);
		else
			append_option(&text, option->keyword, option->val);
	}
	PQconninfoFree(options);

	/* a service file would fill in any keyword that is merely omitted */
	append_option(&text, "host", host);
	append_option(&text, "hostaddr", address);
	append_option(&text, "port", psprintf("%u", port));
	append_option(&text, "target_session_attrs", "any");
	if (name != NULL)
	{
		/* what comes later in a connection string wins */
		append_option(&text, "application_name", name);
		append_option(&text, "options", psprintf("%s %s", own_options, pgraft_ha_own_options()));
	}
	return text.data;
}

char *
pgraft_ha_outside_conninfo(const char *conninfo, const char *name)
{
	PQconninfoOption *options = parse_conninfo(conninfo);
	const char *given_name = value_of(options, "application_name");
	const char *given_options = value_of(options, "options");
	bool		names_server = value_of(options, "host")[0] != '\0' || value_of(options, "hostaddr")[0] != '\0' ||
		value_of(options, "service")[0] != '\0';
	StringInfoData text;

	initStringInfo(&text);
	for (const PQconninfoOption *option = options; option->keyword != NULL; option++)
		if (option->val != NULL)
			append_option(&text, option->keyword, option->val);

	/* these win over the above, a service file and the environment */
	if (given_name[0] != '\0')
		name = given_name;
	append_option(&text, "application_name", is_member_name(name, value_of(options, "user")) ? DEFAULT_NAME : name);
	append_option(&text, "options",
				  pgraft_ha_claims_membership(asc_tolower(given_options, strlen(given_options))) ? "" : given_options);
	PQconninfoFree(options);
	return names_server ? text.data : NULL;
}

/*
 * Returns whether a copy of a member's settings can have brought this application name: it is that
 * member's, a default name, or that of the member whose role logs in.
 */
static bool
is_member_name(const char *name, const char *user)
{
	char		own[RAFT_NAME_SIZE];
	size_t		prefix = strlen(NAME_PREFIX);

	pgraft_own_name(own);
	return pg_strcasecmp(name, own) == 0 || pg_strcasecmp(psprintf(PGRAFT_HA_LOGIN_PREFIX "%s", name), user) == 0 ||
		(pg_strncasecmp(name, NAME_PREFIX, prefix) == 0 && name[prefix] != '\0' &&
		 name[prefix + strspn(name + prefix, "0123456789")] == '\0');
}

/* Returns the options of a connection string.  Raises ERROR if it is invalid. */
static PQconninfoOption *
parse_conninfo(const char *conninfo)
{
	PQconninfoOption *options = PQconninfoParse(conninfo, NULL);

	if (options == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid value for parameter \"%s\"", "primary_conninfo"),
				 errdetail("%s", find_parse_error(conninfo))));
	return options;
}

/* Returns the value of an option, or "" if it has none. */
static const char *
value_of(const PQconninfoOption *options, const char *keyword)
{
	for (; options->keyword != NULL; options++)
		if (options->val != NULL && strcmp(options->keyword, keyword) == 0)
			return options->val;
	return "";
}

/*
 * Returns whether pgraft sets this keyword itself.  target_session_attrs is among them,
 * because the primary may not accept writes yet when a standby connects.
 */
static bool
is_set_by_pgraft(const char *keyword)
{
	static const char *const decided[] = {"host", "hostaddr", "port", "target_session_attrs"};
	size_t		i;

	for (i = 0; i < lengthof(decided); i++)
		if (strcmp(decided[i], keyword) == 0)
			return true;
	return false;
}

/* Appends keyword='value' to a connection string, with quoting. */
static void
append_option(StringInfo text, const char *keyword, const char *value)
{
	appendStringInfo(text, "%s%s='", text->len > 0 ? " " : "", keyword);
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendStringInfoChar(text, '\\');
		appendStringInfoChar(text, *value);
	}
	appendStringInfoChar(text, '\'');
}
