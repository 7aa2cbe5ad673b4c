/*-------------------------------------------------------------------------
 *
 * page.c
 *	  The status page that a browser gets at "/": is the cluster well, who is what, what is
 *	  out of order and what mends it, and the newest changes of the primary.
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

#include "utils/guc.h"

#include "pgraft/ha_problems.h"
#include "pgraft/limits.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "internal.h"
#include "page_frame.h"

#define SHOWN_CHANGES 12

/* What is out of order, as list items. */
typedef struct Troubles
{
	int			n;
	StringInfoData critical;
	StringInfoData warnings;
} Troubles;

static const char *describe_cluster(const PgraftHttpView *view);
static void say_verdict(StringInfo text, PgraftHttpView *view, const Troubles *troubles);
static char *describe_primary(PgraftHttpView *view, int spare, const Troubles *troubles);
static char *describe_vacancy(const PgraftHttpView *view);
static bool reaches_majority(const PgraftHttpView *view);
static void say_members(StringInfo text, const PgraftHttpView *view);
static void say_member(StringInfo text, const PgraftHttpView *view, const PgraftMemberStatus *member);
static const char *state_of(const PgraftHttpView *view, const PgraftHaMember *data, bool answers,
							const char **level);
static const char *lag_of(const PgraftHttpView *view, uint32 member);
static void find_troubles(Troubles *troubles, const PgraftHttpView *view);
static void find_own_troubles(Troubles *troubles, const PgraftHttpView *view);
static void find_troubles_of(Troubles *troubles, const PgraftHttpView *view,
							 const PgraftMemberStatus *member);
static void add_trouble(Troubles *troubles, bool critical, const char *member, const char *detail,
						const char *hint);
static void say_changes(StringInfo text, const PgraftHttpView *view);
static void begin_table(StringInfo text, const char *title, const char *id,
						const char *const *columns);
static void begin_row(StringInfo text, const char *name);
static void append_text(StringInfo text, const char *value);
static void append_character(StringInfo text, char character);
static void append_hint(StringInfo text, const char *hint);
static void append_cell(StringInfo text, const char *name, const char *value);

void
pgraft_http_say_page(StringInfo text, PgraftHttpView *view)
{
	char		name[RAFT_NAME_SIZE];
	Troubles	troubles;

	find_troubles(&troubles, view);
	pgraft_own_name(name);
	appendStringInfoString(text, page_begin);
	appendStringInfoString(text, "<title>");
	append_text(text, pgraft_cluster_id);
	appendStringInfo(text, " %s</title>\n</head>\n<body>\n<h1>Cluster ", describe_cluster(view));
	append_text(text, pgraft_cluster_id);
	appendStringInfoString(text, "</h1>\n<p id=\"silent\" class=\"verdict critical\" role=\"alert\" hidden>"
						   "<span>This server does not answer any more.  What is below may be old.</span></p>\n<main>\n");
	say_verdict(text, view, &troubles);
	say_members(text, view);
	appendStringInfo(text, "<h2>What to do</h2>\n<ul>\n%s%s%s</ul>\n", troubles.critical.data,
					 troubles.warnings.data, troubles.n == 0 ? "<li>Nothing is out of order.</li>\n" : "");
	say_changes(text, view);
	appendStringInfoString(text, "</main>\n<footer>As seen by ");
	append_text(text, name);
	appendStringInfoString(text, ".  For programs: <a href=\"/cluster\">/cluster</a>, <a href=\"/metrics\">/metrics</a>.</footer>\n");
	appendStringInfoString(text, page_end);
}

/* For the title, after the cluster's name. */
static const char *
describe_cluster(const PgraftHttpView *view)
{
	return view->has_leader ? "works" : view->confirmed ? "has no primary" : "is out of reach";
}

/* ----------------------------------------------------------------
 * In one sentence
 * ----------------------------------------------------------------
 */

static void
say_verdict(StringInfo text, PgraftHttpView *view, const Troubles *troubles)
{
	int			spare = pgraft_count_spare_members(&view->status, &view->members, &view->document);
	const char *level = !view->has_leader ? "critical" : spare <= 0 || troubles->n > 0 ? "warning" : "good";

	appendStringInfo(text, "<p class=\"verdict %s\" role=\"status\"><span>", level);
	append_text(text, view->has_leader ? describe_primary(view, spare, troubles) : describe_vacancy(view));
	appendStringInfoString(text, "</span></p>\n");
}

static char *
describe_primary(PgraftHttpView *view, int spare, const Troubles *troubles)
{
	return psprintf("%s is the primary.  %s%s", pgraft_http_name_of(view, view->document.primary),
					spare > 1 ? psprintf("Writes go on if %d more members are lost.", spare) :
					spare == 1 ? "Writes go on if one more member is lost." :
					"If one more member is lost, writes stop.",
					troubles->n == 0 ? "" : troubles->n == 1 ? "  One thing is out of order." :
					psprintf("  %d things are out of order.", troubles->n));
}

static char *
describe_vacancy(const PgraftHttpView *view)
{
	const PgraftHaDocument *document = &view->document;

	if (!view->confirmed)
		return reaches_majority(view) ? "The members are electing a leader.  What this server shows may be old." :
			"This server hears no majority of the members.  What it shows may be old.";
	if (document->phase == PGRAFT_HA_NONE)
		return "There is no primary yet.";
	if (document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING)
		return psprintf(pgraft_http_answers(view, document->primary) ?
						"%s is the primary, and accepts no writes now." :
						"%s was the primary, and does not answer.", pgraft_http_name_of(view, document->primary));
	return psprintf("There is no primary.  The members are choosing one, for %.1f s now.",
					(double) pgraft_http_vacancy_ms(view) / 1000);
}

/* Without a leader nothing can be decided, even if all members are there. */
static bool
reaches_majority(const PgraftHttpView *view)
{
	int			voters = 0;
	int			i;

	for (i = 0; i < view->members.n_members; i++)
	{
		const PgraftMemberStatus *member = &view->members.members[i];

		if (member->member.role == RAFT_VOTER || member->member.role == RAFT_WITNESS)
			voters += pgraft_member_answers(&view->status, member);
	}
	return voters > view->status.num_voters / 2;
}

/* ----------------------------------------------------------------
 * Members
 * ----------------------------------------------------------------
 */

static void
say_members(StringInfo text, const PgraftHttpView *view)
{
	static const char *const columns[] = {"Name", "Role", "State", "Behind the primary", "Address", NULL};
	int			i;

	begin_table(text, "Members", "members", columns);
	for (i = 0; i < view->members.n_members; i++)
		say_member(text, view, &view->members.members[i]);
	appendStringInfoString(text, "</tbody>\n</table>\n");
}

static void
say_member(StringInfo text, const PgraftHttpView *view, const PgraftMemberStatus *member)
{
	const PgraftHaMember *data =
		pgraft_ha_find_member(unconstify(PgraftHaDocument *, &view->document), member->member.id);
	bool		leads = member->member.id == view->document.primary;
	bool		led = member->member.id == view->document.old_primary &&
		view->document.primary_epoch != view->document.epoch;
	const char *level = "good";
	const char *state = state_of(view, data, pgraft_member_answers(&view->status, member), &level);
	const char *role = data == NULL ? "witness" : !leads ? (led ? "was the primary" : "standby") :
		view->document.phase == PGRAFT_HA_ASSIGNED ? "is being promoted" :
		view->confirmed && pgraft_http_answers(view, data->id) ? "primary" : "was the primary";
	const char *tags = data != NULL ? pgraft_member_tags(&view->document, data) : NULL;

	begin_row(text, member->member.name);
	append_cell(text, "Role", tags != NULL ? psprintf("%s (%s)", role, tags) : role);
	appendStringInfo(text, "<td role=\"cell\" data-name=\"State\" class=\"%s\">%s</td>", level, state);
	append_cell(text, "Behind the primary",
				data == NULL || leads || !view->has_leader ? "" : lag_of(view, member->member.id));
	append_cell(text, "Address", data != NULL ? psprintf("%s:%u", data->host, data->port) :
				psprintf("%s:%u", member->member.address, member->member.port));
	appendStringInfoString(text, "</tr>\n");
}

static const char *
state_of(const PgraftHttpView *view, const PgraftHaMember *data, bool answers, const char **level)
{
	if (!answers)
	{
		*level = "critical";
		return "does not answer";
	}
	if (data == NULL)
		return "votes";
	if (data->id == view->document.primary)
	{
		if (!view->has_leader)
			*level = "critical";
		return view->has_leader ? "accepts writes" : "accepts no writes";
	}
	if (data->state == PGRAFT_HA_MEMBER_REWIND || data->state == PGRAFT_HA_MEMBER_RECLONE)
	{
		*level = "critical";
		return "cannot follow the primary";
	}
	if (data->state == PGRAFT_HA_MEMBER_STREAMING && view->has_leader)
		return "follows the primary";
	*level = "warning";
	return "follows no primary";
}

static const char *
lag_of(const PgraftHttpView *view, uint32 member)
{
	PgraftHttpPosition position = pgraft_http_position_of(view, member);
	uint64		lag = position.end > position.replayed ? position.end - position.replayed : 0;

	if (position.end == InvalidXLogRecPtr || position.replayed == InvalidXLogRecPtr)
		return "not known here";
	return lag == 0 ? "nothing" : lag < 1024 * 1024 ? psprintf(UINT64_FORMAT " kB", (lag + 1023) / 1024) :
		psprintf(UINT64_FORMAT " MB", lag / (1024 * 1024));
}

/* ----------------------------------------------------------------
 * What is out of order
 * ----------------------------------------------------------------
 */

static void
find_troubles(Troubles *troubles, const PgraftHttpView *view)
{
	int			i;

	troubles->n = 0;
	initStringInfo(&troubles->critical);
	initStringInfo(&troubles->warnings);
	find_own_troubles(troubles, view);
	for (i = 0; i < view->members.n_members; i++)
		find_troubles_of(troubles, view, &view->members.members[i]);
	if (view->confirmed && !view->has_leader)
		add_trouble(troubles, true, "The cluster", "accepts no writes", view->document.paused ?
					"Start the primary, or replace it with \"pgraftctl failover\"." :
					"If this lasts for more than a few seconds, \"pgraftctl status\" says what the members wait for.");
	if (view->document.paused)
		add_trouble(troubles, false, "The cluster", "is in maintenance: no failover happens by itself",
					"\"pgraftctl resume\" ends it.");
}

/* What pgraft_health knows of this server, and members do not tell each other. */
static void
find_own_troubles(Troubles *troubles, const PgraftHttpView *view)
{
	const char *disabled = GetConfigOption("pgraft.developer_disable", false, false);
	PgraftKvStats store;

	if (view->status.failure[0] != '\0')
		add_trouble(troubles, view->status.worker_state != PGRAFT_WORKER_RUNNING, "This server",
					psprintf("reports: %s", view->status.failure), "Its server log says more.");
	if (view->local.failure[0] != '\0' && view->local.role != PGRAFT_HA_ROLE_REWIND)
		add_trouble(troubles, true, "This server", psprintf("reports: %s", view->local.failure),
					"\"pgraftctl status\" on this machine says what to do.");
	if (disabled[0] != '\0')
		add_trouble(troubles, true, "This server", "can lose acknowledged transactions",
					"Remove \"pgraft.developer_disable\" from its settings, and restart it.");
	if (view->role == PGRAFT_HTTP_PRIMARY && view->document.mode != PGRAFT_HA_ASYNC &&
		view->document.n_members <= view->document.wanted_k)
		add_trouble(troubles, false, "The cluster", "has fewer standbys than commits should wait for",
					"Add a member, or lower \"pgraft.synchronous_standbys\".");
	if (!view->status.store_loaded)
		return;
	pgraft_kv_get_stats(&store);
	if (store.memory_bytes >= 0.8 * store.limit_bytes)
		add_trouble(troubles, false, "The key-value store",
					psprintf("uses %d %% of its room",
							 (int) (100 * store.memory_bytes / Max(store.limit_bytes, 1))),
					"Delete keys, or raise \"pgraft.max_store_size\" on all members.  Puts that do not fit are refused.");
}

static void
find_troubles_of(Troubles *troubles, const PgraftHttpView *view, const PgraftMemberStatus *member)
{
	const PgraftHaMember *data =
		pgraft_ha_find_member(unconstify(PgraftHaDocument *, &view->document), member->member.id);
	const char *name = member->member.name;
	PgraftProblem problem;
	char	   *rest;

	if (!pgraft_member_answers(&view->status, member))
	{
		add_trouble(troubles, !view->has_leader, name, "does not answer", view->confirmed || reaches_majority(view) ?
					psprintf("Start its server.  If it is lost for good, \"pgraftctl remove %u\" takes it out of the cluster.",
							 member->member.id) :
					pgraft_find_majority(&view->status) != PGRAFT_MAJORITY_LOST ?
					"Start its server, or repair the network." :
					psprintf("Start its server.  If the majority is lost for good, \"pgraftctl recover -D %s\" makes a new cluster of this member.",
							 pgraft_ha_data_argument()));
		return;
	}
	if (data == NULL)
		return;
	if (data->state == PGRAFT_HA_MEMBER_REWIND || data->state == PGRAFT_HA_MEMBER_RECLONE)
		add_trouble(troubles, true, name, "cannot follow the primary",
					data->id == (uint32) pgraft_node_id ?
					psprintf("\"pgraftctl rejoin -D %s\" on this machine repairs it.", pgraft_ha_data_argument()) :
					psprintf("\"pgraftctl reinit %u\" replaces its data.  Its own status page names a command that may copy less.",
							 data->id));
	else if (view->has_leader && data->id != view->document.primary &&
			 data->state != PGRAFT_HA_MEMBER_STREAMING)
		add_trouble(troubles, false, name, "does not follow the primary", "If this lasts, see its server log.");
	rest = pstrdup(data->id == (uint32) pgraft_node_id ? view->local.problems : data->problems);
	while (pgraft_next_problem(&rest, &problem))
		add_trouble(troubles, problem.critical, name, problem.detail, problem.kind->hint);
}

static void
add_trouble(Troubles *troubles, bool critical, const char *member, const char *detail,
			const char *hint)
{
	StringInfo	text = critical ? &troubles->critical : &troubles->warnings;

	troubles->n++;
	appendStringInfo(text, "<li><strong class=\"%s\">%s:</strong> ", critical ? "critical" : "warning",
					 critical ? "Critical" : "Warning");
	append_text(text, member);
	appendStringInfoChar(text, ' ');
	append_text(text, detail);
	appendStringInfoString(text, ".<br><span class=\"hint\">");
	append_hint(text, hint);
	appendStringInfoString(text, "</span></li>\n");
}

/* ----------------------------------------------------------------
 * History
 * ----------------------------------------------------------------
 */

static void
say_changes(StringInfo text, const PgraftHttpView *view)
{
	static const char *const columns[] = {"When (UTC)", "New primary", "Why", "The change took", NULL};
	int			shown = 0;
	int			i;

	begin_table(text, "Changes of the primary", "changes", columns);
	for (i = view->document.n_history - 1; i >= 0 && shown < SHOWN_CHANGES; i--)
	{
		const PgraftHaEpoch *epoch = &view->document.history[i];
		time_t		seconds = (time_t) (epoch->ended_at / 1000000);
		char		when[32];

		if (!epoch->promoted)
			continue;
		shown++;
		strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", gmtime(&seconds));
		begin_row(text, when);
		append_cell(text, "New primary", pgraft_http_name_of(view, epoch->new_primary));
		append_cell(text, "Why", epoch->reason);
		append_cell(text, "The change took", epoch->old_primary == 0 || epoch->duration <= 0 ? "" :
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
	append_text(text, name);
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
		append_text(text, value);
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
			append_character(text, *hint);
			continue;
		}
		quoted = !quoted;
		appendStringInfoString(text, quoted ? "<code>" : "</code>");
	}
	if (quoted)
		appendStringInfoString(text, "</code>");
}

static void
append_text(StringInfo text, const char *value)
{
	for (; *value != '\0'; value++)
		append_character(text, *value);
}

static void
append_character(StringInfo text, char character)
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
