/*-------------------------------------------------------------------------
 *
 * page_frame.c
 *	  What the status page has around its contents: the style (page.css), the script (page.js),
 *	  the notice that the page is out of date, and links to the other members' pages.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/page_frame.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/settings.h"

#include "internal.h"

static void append_links(StringInfo text, const PgraftHttpView *view);
static const char *url_of(const PgraftHttpView *view, const PgraftMemberStatus *member);

void
pgraft_http_begin_page(StringInfo text, const PgraftHttpView *view, const char *state)
{
	appendStringInfo(text, "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
					 "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
					 "<noscript><meta http-equiv=\"refresh\" content=\"5\"></noscript>\n"
					 "<style>\n%s</style>\n<title>", pgraft_page_css);
	pgraft_html_text(text, psprintf("%s %s", pgraft_cluster_id, state));
	appendStringInfoString(text, "</title>\n</head>\n<body>\n<h1>Cluster ");
	pgraft_html_text(text, pgraft_cluster_id);

	/* the age is outside the alert, or screen readers would repeat it */
	appendStringInfoString(text, "</h1>\n<div id=\"silent\" hidden>\n"
						   "<p role=\"alert\"><strong>This page is out of date.</strong> <span id=\"reason\"></span></p>\n"
						   "<p id=\"age\">Its data is more than 10 seconds old.</p>\n"
						   "<p id=\"others\">");
	append_links(text, view);
	appendStringInfoString(text, "</p>\n</div>\n<main>\n");
}

void
pgraft_http_end_page(StringInfo text, const PgraftHttpView *view)
{
	char		name[RAFT_NAME_SIZE];

	pgraft_own_name(name);
	appendStringInfoString(text, "</main>\n<footer>As seen by ");
	pgraft_html_text(text, name);
	appendStringInfoString(text, ".  ");
	append_links(text, view);
	appendStringInfo(text, "For programs: <a href=\"/cluster\">/cluster</a>, <a href=\"/metrics\">/metrics</a>.</footer>\n"
					 "<script>\n%s</script>\n</body>\n</html>\n", pgraft_page_js);
}

/* Appends a sentence with links to the other members' pages, or nothing if they have none. */
static void
append_links(StringInfo text, const PgraftHttpView *view)
{
	bool		any = false;

	for (int i = 0; i < view->members.n_members; i++)
	{
		const PgraftMemberStatus *member = &view->members.members[i];
		const char *url = url_of(view, member);

		if (url == NULL || member->member.id == (uint32) pgraft_node_id)
			continue;
		appendStringInfo(text, "%s<a href=\"", any ? ", " : "Other members: ");
		pgraft_html_text(text, url);
		appendStringInfoString(text, "\">");
		pgraft_html_text(text, member->member.name);
		appendStringInfoString(text, "</a>");
		any = true;
	}
	if (any)
		appendStringInfoString(text, ".  ");
}

/*
 * Returns the address of a member's page, or NULL if it has no HTTP service.  Only data members
 * report their port, so the others are assumed to use the same as this server.
 */
static const char *
url_of(const PgraftHttpView *view, const PgraftMemberStatus *member)
{
	const PgraftHaMember *data = pgraft_ha_known_member(&view->document, member->member.id);
	const char *host = data != NULL && !is_absolute_path(data->host) ? data->host : member->member.address;
	int			port = pgraft_http_port;

	if (data != NULL)
		port = (int) data->problems.values[PGRAFT_CODE_HTTP_PORT];
	if (port == 0)
		return NULL;
	return psprintf("%s://%s:%d/", pgraft_http_ssl ? "https" : "http",
					strchr(host, ':') != NULL ? psprintf("[%s]", host) : host, port);
}

void
pgraft_html_text(StringInfo text, const char *value)
{
	for (; *value != '\0'; value++)
		pgraft_html_character(text, *value);
}

void
pgraft_html_character(StringInfo text, char character)
{
	switch (character)
	{
		case '<':
			appendStringInfoString(text, "&lt;");
			break;
		case '&':
			appendStringInfoString(text, "&amp;");
			break;
		case '"':
			appendStringInfoString(text, "&quot;");
			break;
		default:
			appendStringInfoChar(text, character);
	}
}
