/*-------------------------------------------------------------------------
 *
 * tags.c
 *	  Tags of members, as Patroni has them: what a member is not for, and what an
 *	  administrator wrote in pgraft.http_tags.
 *
 * This server goes by its own settings: a load balancer sends it no more readers as soon as
 * they say so.  Names, "true" and "false" may be in any letter case.  What other members have in
 * pgraft.http_tags is not known here.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/tags.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "pgraft/role_flags.h"
#include "pgraft/setting_syntax.h"
#include "pgraft/settings.h"

#include "internal.h"

static char *own_tags(const PgraftHttpView *view);
static char *next_tag(char **rest, char **value);
static char *find_tag(const char *list, const char *name);
static bool is_flag(const char *value);

/*
 * What the settings say comes first, so that it counts.  A server that is not a data member has
 * only the list of its administrator.
 */
static char *
own_tags(const PgraftHttpView *view)
{
	const PgraftHaMember *known =
		pgraft_ha_find_member(unconstify(PgraftHaDocument *, &view->document), (uint32) pgraft_node_id);
	PgraftHaRoleFlagsCommand own;
	PgraftHaMember member;
	const char *tags;
	char	   *list = pgraft_unquote(pstrdup(pgraft_http_tags));

	if (known == NULL)
		return list;
	pgraft_read_own_role_flags(&own);
	member = *known;
	member.role_flags = own.role_flags;
	strlcpy(member.site, own.site, sizeof(member.site));
	tags = pgraft_member_tags(&view->document, &member);
	return tags != NULL ? psprintf("%s,%s", tags, list) : list;
}

/* Cuts the next tag off a list; NULL = there is none.  One without a value is true. */
static char *
next_tag(char **rest, char **value)
{
	char	   *item = pgraft_next_item(rest);
	char	   *name = NULL;

	if (item != NULL)
		(void) pgraft_parse_tag(item, &name, value);
	return name;
}

static char *
find_tag(const char *list, const char *name)
{
	char	   *rest = pstrdup(list);
	char	   *value;
	char	   *tag;

	while ((tag = next_tag(&rest, &value)) != NULL)
		if (pg_strcasecmp(tag, name) == 0)
			return value;
	return NULL;
}

bool
pgraft_http_has_tag(const PgraftHttpView *view, const PgraftHttpTag *tag)
{
	const char *value = find_tag(own_tags(view), tag->name);

	if (value != NULL && is_flag(value))
		return pg_strcasecmp(value, tag->value[0] != '\0' ? tag->value : "true") == 0;
	return value != NULL && strcmp(value, tag->value) == 0;
}

bool
pgraft_http_wants_readers(const PgraftHttpView *view)
{
	const char *value = find_tag(own_tags(view), "noloadbalance");
	bool		excluded;

	return value == NULL || (parse_bool(value, &excluded) && !excluded);
}

static bool
is_flag(const char *value)
{
	return pg_strcasecmp(value, "true") == 0 || pg_strcasecmp(value, "false") == 0;
}

void
pgraft_http_append_tags(StringInfo text, const PgraftHttpView *view, const PgraftHaMember *member)
{
	char	   *list = member == NULL ? own_tags(view) : pgraft_member_tags(&view->document, member);
	char	   *rest = list != NULL ? pstrdup(list) : NULL;
	char	   *value;
	char	   *tag;
	StringInfoData said;

	initStringInfo(&said);
	while ((tag = next_tag(&rest, &value)) != NULL)
	{
		if (said.len == 0)
		{
			pgraft_json_name(text, "tags");
			appendStringInfoChar(text, '{');
		}
		else if (find_tag(said.data, tag) != NULL)
			continue;			/* the settings and the list may both have it */
		appendStringInfo(&said, "%s,", tag);
		if (is_flag(value))
			pgraft_json_bool(text, tag, pg_strcasecmp(value, "true") == 0);
		else
			pgraft_json_string(text, tag, value);
	}
	if (said.len > 0)
		appendStringInfoChar(text, '}');
}
