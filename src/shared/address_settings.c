/*-------------------------------------------------------------------------
 *
 * address_settings.c
 *	  Check hooks of the settings that hold hosts or members.
 *
 * The hooks replace hosts by their clean form, so no other code meets blanks, quotes or
 * brackets.  Releases accepted any text here, so each fault is tolerated at the start.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/address_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/setting_syntax.h"
#include "pgraft/settings.h"

static bool refuse_host(const char *value, const char *host, const char *fault);
static bool replace(char **newval, const char *clean);

/* Also accepts the directory of a Unix-domain socket, as libpq does. */
bool
pgraft_check_host(char **newval, void **extra, GucSource source)
{
	char	   *host = pstrdup(*newval);
	const char *fault;

	(void) extra;
	(void) source;
	if (host[0] == '/' || host[0] == '@')
		return true;
	fault = pgraft_parse_host(&host);
	return fault != NULL ? refuse_host(*newval, host, fault) : replace(newval, host);
}

/* Commas or blanks separate the hosts. */
bool
pgraft_check_host_list(char **newval, void **extra, GucSource source)
{
	char	   *rest = pstrdup(*newval);
	char	   *item;
	char	   *host;
	StringInfoData clean;

	(void) extra;
	(void) source;
	initStringInfo(&clean);
	while ((item = pgraft_next_item(&rest)) != NULL)
	{
		while ((host = strsep(&item, " \t")) != NULL)
		{
			const char *fault = pgraft_parse_host(&host);

			if (fault != NULL)
				return refuse_host(*newval, host, fault);
			if (host[0] != '\0')
				appendStringInfo(&clean, "%s%s", clean.len > 0 ? "," : "", host);
		}
	}
	return replace(newval, clean.data);
}

static bool
refuse_host(const char *value, const char *host, const char *fault)
{
	GUC_check_errdetail("Address \"%s\" is invalid: %s.", host, fault);
	GUC_check_errhint("Write only the host name or the IP address.  Ports have their own settings, such as \"pgraft.port\".");
	return pgraft_tolerate(value);
}

/* Leaves the list as it is, unless it has no member at all. */
bool
pgraft_check_initial_cluster(char **newval, void **extra, GucSource source)
{
	char	   *rest = pstrdup(*newval);
	char	   *item;
	int			n = 0;

	(void) extra;
	(void) source;
	while ((item = pgraft_next_item(&rest)) != NULL)
	{
		PgraftListedMember member;
		PgraftListedMember first;
		const char *fault = pgraft_parse_member(pstrdup(item), &member);

		n++;
		if (fault == NULL && pgraft_find_listed_member(pstrdup(*newval), member.name, &first) != n)
			fault = "an earlier member has the same name";
		if (fault == NULL)
			continue;
		GUC_check_errdetail("Member \"%s\" is invalid: %s.", item, fault);
		GUC_check_errhint("The form is name1=host:port,name2=host:port.");
		return pgraft_tolerate(*newval);
	}
	return n > 0 || replace(newval, "");
}

/* Returns false if there is no memory for the new value. */
static bool
replace(char **newval, const char *clean)
{
	if (strcmp(*newval, clean) != 0)
		pgraft_replace_setting(newval, clean);
	return *newval != NULL;
}
