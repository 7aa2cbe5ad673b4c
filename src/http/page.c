/*-------------------------------------------------------------------------
 *
 * page.c
 *	  The status page that a browser gets at "/", in both modes: the result of the health
 *	  engine, the members, and the newest changes of the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/page.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include "utils/builtins.h"

#include "pgraft/role_flags.h"
#include "pgraft/settings.h"

#include "internal.h"

#define SHOWN_CHANGES 12

static const char *describe_cluster(const PgraftHttpView *view, const PgraftHealth *health);
static void append_members(StringInfo text, const PgraftHttpView *view, const PgraftHealth *health);
static void append_member(StringInfo text, const PgraftHttpView *view, const PgraftHealth *health,
						  const PgraftMemberStatus *member);
static const char *role_of(const PgraftHttpView *view, const PgraftMemberStatus *member,
						   const PgraftHaMember *data);
static PgraftSeverity severity_of(const PgraftHealth *health, uint32 member);
static void append_lags(StringInfo text, const PgraftHttpView *view, const PgraftHaMember *data);
static const char *lag_text(XLogRecPtr position, XLogRecPtr end);
static void append_causes(StringInfo text, const PgraftHealth *health);
static void append_cause(StringInfo text, const PgraftCause *cause);
static void append_passed(StringInfo text, const PgraftHealth *health);
static void append_changes(StringInfo text, const PgraftHttpView *view);
static void begin_table(StringInfo text, const char *title, const char *id,
						const char *const *columns);
static void begin_row(StringInfo text, const char *name);
static void append_hint(StringInfo text, const char *hint);
static void append_cell(StringInfo text, const char *name, const char *value);

/* The style of each severity */
static const char *const classes[] = {"good", "warning", "critical"};

void
pgraft_http_append_page(StringInfo text, PgraftHttpView *view)
{
	const PgraftHealth *health = pgraft_check_health();

	pgraft_http_begin_page(text, view, describe_cluster(view, health));
	appendStringInfo(text, "<p class=\"verdict %s\" role=\"status\"><span>", classes[health->severity]);
	pgraft_html_text(text, health->verdict);
	appendStringInfoString(text, "</span></p>\n");
	append_members(text, view, health);
	append_causes(text, health);
	if (view->manages)
		append_changes(text, view);
	append_passed(text, health);
	pgraft_http_end_page(text, view);
}

/* For the title, after the cluster's name. */
static const char *
describe_cluster(const PgraftHttpView *view, const PgraftHealth *health)
{
	if (health->writes == PGRAFT_WRITES_UNKNOWN)
		return "is in an unknown state";
	if (health->writes == PGRAFT_WRITES_NO && !(view->document.relay != 0 && view->has_leader))
		return "accepts no writes";
	return "works";
}

/* ----------------------------------------------------------------
 * Members
 * ----------------------------------------------------------------
 */

static void
append_members(StringInfo text, const PgraftHttpView *view, const PgraftHealth *health)
{
	static const char *const of_ha[] = {"Name", "Role", "State", "Receive lag", "Replay lag", "Address", "ID", NULL};
	static const char *const of_consensus[] = {"Name", "Role", "State", "Address", "ID", NULL};
	int			i;

	begin_table(text, "Members", "members", view->manages ? of_ha : of_consensus);
	for (i = 0; i < view->members.n_members; i++)
		append_member(text, view, health, &view->members.members[i]);
	appendStringInfoString(text, "</tbody>\n</table>\n");
}

static void
append_member(StringInfo text, const PgraftHttpView *view, const PgraftHealth *health,
			  const PgraftMemberStatus *member)
{
	uint32		id = member->member.id;
	const PgraftHaMember *data = pgraft_ha_known_member(&view->document, id);
	const char *role = role_of(view, member, data);
	const char *tags = data != NULL ? pgraft_member_tags(&view->document, data) : NULL;

	begin_row(text, member->member.name);
	append_cell(text, "Role", tags != NULL ? psprintf("%s (%s)", role, tags) : role);
	appendStringInfo(text, "<td role=\"cell\" data-name=\"State\" class=\"%s\">%s</td>",
					 classes[severity_of(health, id)],
					 pgraft_display_word(pgraft_http_display_state(view, id), data, PGRAFT_IN_PAGE));
	if (view->manages)
		append_lags(text, view, data);
	append_cell(text, "Address", data != NULL ? psprintf("%s:%u", data->host, data->port) :
				psprintf("%s:%u", member->member.address, member->member.port));
	append_cell(text, "ID", psprintf("%u", id));
	appendStringInfoString(text, "</tr>\n");
}

static const char *
role_of(const PgraftHttpView *view, const PgraftMemberStatus *member, const PgraftHaMember *data)
{
	const PgraftHaDocument *document = &view->document;

	if (data == NULL)
		return !view->manages && view->confirmed && member->member.id == view->status.raft.leader ? "leader" :
			raft_role_name(member->member.role);
	if (data->id != document->primary)
		return data->id == document->old_primary && document->primary_epoch != document->epoch ?
			"was the primary" : "standby";
	if (document->phase == PGRAFT_HA_ASSIGNED)
		return "is being promoted";
	return view->confirmed && pgraft_http_answers(view, data->id) ? "primary" : "was the primary";
}

/* Returns the severity of the worst finding about a member. */
static PgraftSeverity
severity_of(const PgraftHealth *health, uint32 member)
{
	PgraftSeverity worst = PGRAFT_HEALTHY;
	ListCell   *row;
	ListCell   *cell;

	foreach(row, health->rows)
	{
		foreach(cell, ((PgraftHealthRow *) lfirst(row))->findings)
		{
			const PgraftFinding *finding = lfirst(cell);

			if (finding->member == member)
				worst = Max(worst, finding->severity);
		}
	}
	return worst;
}

/* Appends how far a standby is behind the primary in receiving WAL, and in replaying it. */
static void
append_lags(StringInfo text, const PgraftHttpView *view, const PgraftHaMember *data)
{
	bool		is_standby = data != NULL && data->id != view->document.primary;
	PgraftHttpPosition position = {0};

	if (is_standby && view->has_leader)
		position = pgraft_http_position_of(view, data->id);
	append_cell(text, "Receive lag", is_standby ? lag_text(position.received, position.end) : "");
	append_cell(text, "Replay lag", is_standby ? lag_text(position.replayed, position.end) : "");
}

static const char *
lag_text(XLogRecPtr position, XLogRecPtr end)
{
	int64		lag = end > position ? (int64) (end - position) : 0;

	if (position == InvalidXLogRecPtr || end == InvalidXLogRecPtr)
		return "unknown";
	return TextDatumGetCString(DirectFunctionCall1(pg_size_pretty, Int64GetDatum(lag)));
}

/* ----------------------------------------------------------------
 * Checks
 * ----------------------------------------------------------------
 */

static void
append_causes(StringInfo text, const PgraftHealth *health)
{
	ListCell   *cell;

	appendStringInfoString(text, "<h2>What to do</h2>\n<ul>\n");
	foreach(cell, pgraft_list_causes(health))
		append_cause(text, lfirst(cell));
	if (health->unknown != NULL)
	{
		appendStringInfoString(text, "<li><strong>Unknown:</strong> ");
		pgraft_html_text(text, health->unknown);
		appendStringInfoString(text, "</li>\n");
	}
	appendStringInfo(text, "%s</ul>\n",
					 health->severity == PGRAFT_HEALTHY ? "<li>No problems were found.</li>\n" : "");
}

static void
append_cause(StringInfo text, const PgraftCause *cause)
{
	const PgraftHealthRule *rule = cause->finding->rule;

	appendStringInfo(text, "<li><strong class=\"%s\">%s:</strong> ", classes[cause->severity],
					 cause->severity == PGRAFT_CRITICAL ? "Critical" : "Warning");
	pgraft_html_text(text, cause->text);
	appendStringInfo(text, " (%s, <code>%s</code>)", rule->check, pgraft_code_name(rule->code));
	if (cause->hint != NULL)
	{
		appendStringInfoString(text, "<br><span class=\"hint\">");
		append_hint(text, cause->hint);
		appendStringInfoString(text, "</span>");
	}
	for (int i = 0; i < list_length(cause->effects); i++)
		appendStringInfo(text, "%s<code>%s</code>", i == 0 ? "<br><span class=\"hint\">This also causes: " : ", ",
						 pgraft_code_name((PgraftCode) list_nth_int(cause->effects, i)));
	appendStringInfo(text, "%s</li>\n", cause->effects != NIL ? "</span>" : "");
}

static void
append_passed(StringInfo text, const PgraftHealth *health)
{
	static const char *const columns[] = {"Check", "Detail", NULL};
	ListCell   *cell;

	begin_table(text, "Checks without a problem", "passed", columns);
	foreach(cell, health->rows)
	{
		const PgraftHealthRow *row = lfirst(cell);

		if (row->severity != PGRAFT_HEALTHY)
			continue;
		begin_row(text, row->check);
		append_cell(text, "Detail", row->detail);
		appendStringInfoString(text, "</tr>\n");
	}
	appendStringInfoString(text, "</tbody>\n</table>\n");
}

/* ----------------------------------------------------------------
 * History
 * ----------------------------------------------------------------
 */

static void
append_changes(StringInfo text, const PgraftHttpView *view)
{
	static const char *const columns[] = {"When (UTC)", "New primary", "Reason", "Duration", NULL};
	int			shown = 0;
	int			i;

	begin_table(text, "Primary changes", "changes", columns);
	for (i = view->document.n_history - 1; i >= 0 && shown < SHOWN_CHANGES; i--)
	{
		const PgraftHaEpoch *epoch = &view->document.history[i];
		const char *cause = pgraft_ha_cause_name(epoch->cause);
		time_t		seconds = (time_t) (epoch->ended_at / 1000000);
		char		when[32];

		if (!epoch->promoted)
			continue;
		shown++;
		strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", gmtime(&seconds));
		begin_row(text, when);
		append_cell(text, "New primary", pgraft_http_name_of(view, epoch->new_primary));
		append_cell(text, "Reason", epoch->cause == PGRAFT_HA_CAUSE_NONE || strstr(epoch->reason, cause) != NULL ?
					epoch->reason : psprintf("%s (%s)", epoch->reason, cause));
		append_cell(text, "Duration", epoch->old_primary == 0 || epoch->duration <= 0 ? "" :
					psprintf("%.2f s", (double) epoch->duration / 1000000));
		appendStringInfoString(text, "</tr>\n");
	}
	appendStringInfoString(text, "</tbody>\n</table>\n");
}

/* ----------------------------------------------------------------
 * HTML
 * ----------------------------------------------------------------
 */

/*
 * The roles say again what the elements say.  Some browsers forget it on a narrow screen,
 * where the style makes blocks of rows and cells.
 */
static void
begin_table(StringInfo text, const char *title, const char *id, const char *const *columns)
{
	appendStringInfo(text, "<h2 id=\"%s\">%s</h2>\n<table role=\"table\" aria-labelledby=\"%s\">\n"
					 "<thead role=\"rowgroup\"><tr role=\"row\">", id, title, id);
	for (; *columns != NULL; columns++)
		appendStringInfo(text, "<th role=\"columnheader\" scope=\"col\">%s</th>", *columns);
	appendStringInfoString(text, "</tr></thead>\n<tbody role=\"rowgroup\">\n");
}

static void
begin_row(StringInfo text, const char *name)
{
	appendStringInfoString(text, "<tr role=\"row\"><th role=\"rowheader\" scope=\"row\">");
	pgraft_html_text(text, name);
	appendStringInfoString(text, "</th>");
}

/* On a narrow screen the name of its column stands before the value. */
static void
append_cell(StringInfo text, const char *name, const char *value)
{
	if (value[0] == '\0')
		appendStringInfoString(text, "<td role=\"cell\"></td>");
	else
	{
		appendStringInfo(text, "<td role=\"cell\" data-name=\"%s\">", name);
		pgraft_html_text(text, value);
		appendStringInfoString(text, "</td>");
	}
}

/* What is quoted in a hint is typed as it is. */
static void
append_hint(StringInfo text, const char *hint)
{
	bool		quoted = false;

	for (; *hint != '\0'; hint++)
	{
		if (*hint != '"')
		{
			pgraft_html_character(text, *hint);
			continue;
		}
		quoted = !quoted;
		appendStringInfoString(text, quoted ? "<code>" : "</code>");
	}
	if (quoted)
		appendStringInfoString(text, "</code>");
}
