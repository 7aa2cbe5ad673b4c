/*-------------------------------------------------------------------------
 *
 * report.c
 *	  Prints the progress and the report of a drill, as text or JSON.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/drill/report.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "drill/drill.h"

/* What the report says beyond the ledger. */
typedef struct Summary
{
	CtlVerdict	verdict;
	const char *reason;
	CtlTally	all;
	const char *second_primary;
} Summary;

static const struct
{
	const char *name;
	int			code;
}			verdicts[] = {
	[CTL_DRILL_PASSED] = {"passed", CTL_OK},
	[CTL_DRILL_FAILED] = {"failed", CTL_FAILED},
	[CTL_DRILL_INCONCLUSIVE] = {"inconclusive", CTL_UNKNOWN}
};

static const char *judge_addresses(CtlDrill *drill);
static const char *explain(const CtlDrill *drill, const Summary *summary);
static void print_text(const CtlDrill *drill, const Summary *summary);
static void print_details(const CtlDrill *drill);
static void print_list(const char *title, const CtlList *list);
static void print_json(const CtlDrill *drill, const Summary *summary);
static void append_details(PQExpBuffer json, const CtlDrill *drill);
static void append_list(PQExpBuffer json, const char *key, const CtlList *list);
static const char *if_checked(const CtlDrill *drill, int number, const char *otherwise);
static char *time_of(const CtlDrill *drill, int64 moment, bool is_complete);
static char *quoted(const char *text);

void
ctl_tell_progress(const CtlDrill *drill, const char *format,...)
{
	char		text[1024];
	va_list		arguments;

	va_start(arguments, format);
	(void) vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	if (drill->options->format == CTL_JSON)
	{
		pg_log_info("%s", text);
		ctl_end_error();
	}
	else if (drill->began != 0)
		ctl_progress("%s  %s\n", time_of(drill, ctl_now_ms(), false), text);
	else
		ctl_progress("%s\n", text);
}

void
ctl_add_remark(CtlList *list, const char *text)
{
	if (!ctl_list_has_text(list, text))
		ctl_list_add_text(list, text);
}

int
ctl_report_drill(CtlDrill *drill)
{
	Summary		summary = {.all = ctl_ledger_tally(&drill->ledger, -1)};

	summary.verdict = ctl_ledger_verdict(&drill->ledger);
	if (summary.verdict == CTL_DRILL_PASSED && drill->doubt != NULL)
		summary.verdict = CTL_DRILL_INCONCLUSIVE;
	summary.reason = explain(drill, &summary);
	summary.second_primary = judge_addresses(drill);
	if (drill->ledger.n_outages == 0 && drill->tour.n_stops == 0)
		ctl_add_remark(&drill->not_checked, "A failover: the drill saw no outage.");
	if (summary.all.removed > 0)
		ctl_add_remark(&drill->notes, psprintf("Lost commits that another drill may have removed: %d.", summary.all.removed));
	if (summary.all.failed_found > 0)
		ctl_add_remark(&drill->notes, psprintf("Commits that got an error, but took effect: %d.", summary.all.failed_found));
	if (drill->ledger.has_stopped && drill->ledger.outages[drill->ledger.n_outages - 1].errors == 0)
		ctl_add_remark(&drill->notes, "The application's last commit got neither an answer nor an error.  To notice a dead machine, "
					   "its connection string needs \"tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1\".");
	if (drill->options->format == CTL_JSON)
		print_json(drill, &summary);
	else
		print_text(drill, &summary);
	return verdicts[summary.verdict].code;
}

/* Returns what is known of a second primary, and lists what was not checked. */
static const char *
judge_addresses(CtlDrill *drill)
{
	bool		has_obstacle = false;

	for (const CtlRoute *route = drill->routes + 1; route < drill->routes + drill->n_routes; route++)
	{
		if (route->server[0] == '\0')
			ctl_add_remark(&drill->not_checked, psprintf("%s: it never answered a query.", route->name));
		else if (route->unchecked_ms > 0)
			ctl_add_remark(&drill->not_checked,
						   psprintf("%s for %s s, in which it answered no query.", route->name, ctl_in_seconds(route->unchecked_ms)));
		if (route->obstacle[0] != '\0')
			ctl_add_remark(&drill->not_checked,
						   psprintf("%s: it claims to be writable, but could not create the table: %s.", route->name, route->obstacle));
		has_obstacle |= route->obstacle[0] != '\0';
	}
	if (drill->ledger.has_second_primary)
		return "found";
	if (!drill->has_two_servers)
		ctl_add_remark(&drill->not_checked, drill->n_routes == 1 ?
					   "A second primary: the connection string has one address.  To check that, give the addresses of all servers." :
					   "A second primary: the addresses did not lead to different servers.  To check that, give the addresses of all servers.");
	return drill->has_two_servers && !has_obstacle ? "none" : "not checked";
}

/* Returns the reason for the verdict. */
static const char *
explain(const CtlDrill *drill, const Summary *summary)
{
	const CtlLedger *ledger = &drill->ledger;
	int			lost = summary->all.lost - summary->all.removed;

	if (ledger->removed_at != 0 && summary->verdict != CTL_DRILL_FAILED)
		return "the table vanished in an outage so long that another drill may have removed it";
	if (lost > 0)
		return psprintf("%d acknowledged %s lost%s", lost, lost == 1 ? "commit was" : "commits were",
						ledger->has_second_primary ? ", and there was a second primary" : "");
	if (ledger->has_second_primary)
		return "there was a second primary";
	if (ledger->stale_reads > 0)
		return "a writable server lacked an acknowledged commit";
	if (!ledger->is_checked)
		return "no primary answered the final check";
	if (drill->acknowledged == 0)
		return "no commit of the application's connection was acknowledged";
	if (drill->doubt != NULL)
		return drill->doubt;
	if (ledger->has_stopped)
		return "the application's connection did not write again after its last outage";
	return ledger->n_outages > 0 || drill->tour.n_stops > 0 ? "no acknowledged commit was lost" :
		"no acknowledged commit was lost, but no outage put that to the test";
}

static void
print_text(const CtlDrill *drill, const Summary *summary)
{
	const CtlLedger *ledger = &drill->ledger;
	const CtlTally *all = &summary->all;

	print_details(drill);
	print_list("Not checked", &drill->not_checked);
	print_list("Notes", &drill->notes);
	printf("\nDuration:              %s s\n", ctl_in_seconds(drill->ended - drill->began));
	printf("Acknowledged commits:  %d\n", all->acknowledged);
	printf("Failed commits:        %d\n", all->failed);
	printf("Unknown outcome:       %d%s\n", all->unknown, all->unknown == 0 || !ledger->is_checked ? "" :
		   psprintf(" (%d committed, %d did not)", all->unknown_found, all->unknown - all->unknown_found));
	printf("Longest outage:        %s\n",
		   psprintf(ledger->n_outages > 0 ? "%s s" : "none (at most %s s between two commits)", ctl_in_seconds(ledger->longest_pause)));
	printf("Lost commits:          %s\n", if_checked(drill, all->lost, "not checked"));
	printf("Stale reads:           %d of %d\n", ledger->stale_reads, ledger->reads);
	printf("Second primary:        %s\n", summary->second_primary);
	printf("\nVerdict: %s, because %s.\n", verdicts[summary->verdict].name, summary->reason);
}

/* Prints the switchovers, outages, errors and routes. */
static void
print_details(const CtlDrill *drill)
{
	const CtlLedger *ledger = &drill->ledger;

	for (int i = 0; i < drill->tour.n_stops; i++)
		printf("%s  to %s: %s\n", i == 0 ? "\nSwitchovers:\n" : "", drill->tour.stops[i].name, drill->tour.stops[i].outcome);
	for (int i = 0; i < ledger->n_outages; i++)
		printf("%s  %s  %s s, errors: %d%s\n", i == 0 ? "\nOutages:\n" : "", time_of(drill, ledger->outages[i].began, false),
			   ctl_in_seconds(ledger->outages[i].ms), ledger->outages[i].errors,
			   ledger->outages[i].is_over ? "" : ", and not over when the drill ended");
	for (int i = 0; i < drill->n_states; i++)
		printf("%s  %s  %d x  %s\n", i == 0 ? "\nErrors:\n" : "", drill->errors[i].state, drill->errors[i].count,
			   drill->errors[i].message);
	for (int i = 0; i < drill->n_routes && drill->n_routes > 1; i++)
	{
		CtlTally	tally = ctl_ledger_tally(ledger, i);

		printf("%s  through %s: %d acknowledged%s%s\n", i == 0 ? "\nCommits:\n" : "", drill->routes[i].name, tally.acknowledged,
			   tally.lost > 0 ? psprintf(", %d lost", tally.lost) : "",
			   ledger->accounts[i].is_primary ? ", while another server was a primary, too" : "");
	}
}

static void
print_list(const char *title, const CtlList *list)
{
	if (list->head != NULL)
		printf("\n%s:\n", title);
	for (const CtlListCell *cell = list->head; cell != NULL; cell = cell->next)
		printf("  %s\n", cell->text);
}

static void
print_json(const CtlDrill *drill, const Summary *summary)
{
	const CtlLedger *ledger = &drill->ledger;
	const CtlTally *all = &summary->all;
	PQExpBuffer json = createPQExpBuffer();

	appendPQExpBuffer(json, "{\"verdict\": \"%s\", \"reason\": %s, \"began_at\": \"%s\", \"seconds\": %s, \"table\": %s",
					  verdicts[summary->verdict].name, quoted(summary->reason),
					  time_of(drill, drill->began, true),
					  ctl_in_seconds(drill->ended - drill->began), quoted(drill->table));
	appendPQExpBuffer(json, ", \"acknowledged_commits\": %d, \"failed_commits\": %d, \"unknown_commits\": %d"
					  ", \"unknown_committed\": %s, \"lost_commits\": %s", all->acknowledged, all->failed, all->unknown,
					  if_checked(drill, all->unknown_found, "null"), if_checked(drill, all->lost, "null"));
	appendPQExpBuffer(json, ", \"reads\": %d, \"stale_reads\": %d, \"second_primary\": \"%s\", \"longest_outage_seconds\": %s",
					  ledger->reads, ledger->stale_reads, summary->second_primary,
					  ctl_in_seconds(ledger->longest_pause));
	append_details(json, drill);
	append_list(json, "not_checked", &drill->not_checked);
	append_list(json, "notes", &drill->notes);
	printf("%s}\n", ctl_finish_buffer(json));
}

/* Appends the arrays of outages, errors, routes and switchovers. */
static void
append_details(PQExpBuffer json, const CtlDrill *drill)
{
	const CtlLedger *ledger = &drill->ledger;

	appendPQExpBufferStr(json, ", \"outages\": [");
	for (int i = 0; i < ledger->n_outages; i++)
		appendPQExpBuffer(json, "%s{\"began_at\": \"%s\", \"seconds\": %s, \"errors\": %d, \"ended\": %s}", i > 0 ? ", " : "",
						  time_of(drill, ledger->outages[i].began, true),
						  ctl_in_seconds(ledger->outages[i].ms),
						  ledger->outages[i].errors, ledger->outages[i].is_over ? "true" : "false");
	appendPQExpBufferStr(json, "], \"errors\": [");
	for (int i = 0; i < drill->n_states; i++)
		appendPQExpBuffer(json, "%s{\"sqlstate\": %s, \"count\": %d, \"message\": %s}", i > 0 ? ", " : "",
						  quoted(drill->errors[i].state), drill->errors[i].count,
						  quoted(drill->errors[i].message));
	appendPQExpBufferStr(json, "], \"writers\": [");
	for (int i = 0; i < drill->n_routes; i++)
	{
		CtlTally	tally = ctl_ledger_tally(ledger, i);

		appendPQExpBuffer(json, "%s{\"address\": %s, \"acknowledged_commits\": %d, \"lost_commits\": %s, \"second_primary\": %s}",
						  i > 0 ? ", " : "", i > 0 ? quoted(drill->routes[i].name) : "null", tally.acknowledged,
						  if_checked(drill, tally.lost, "null"), ledger->accounts[i].is_primary ? "true" : "false");
	}
	appendPQExpBufferStr(json, "], \"switchovers\": [");
	for (int i = 0; i < drill->tour.n_stops; i++)
		appendPQExpBuffer(json, "%s{\"member\": %s, \"outcome\": \"%s\"}", i > 0 ? ", " : "",
						  quoted(drill->tour.stops[i].name), drill->tour.stops[i].outcome);
	appendPQExpBufferChar(json, ']');
}

static void
append_list(PQExpBuffer json, const char *key, const CtlList *list)
{
	appendPQExpBuffer(json, ", \"%s\": [", key);
	for (const CtlListCell *cell = list->head; cell != NULL; cell = cell->next)
		appendPQExpBuffer(json, "%s%s", quoted(cell->text), cell->next != NULL ? ", " : "");
	appendPQExpBufferChar(json, ']');
}

/* Returns a number that needs the final check, or the other text without that check. */
static const char *
if_checked(const CtlDrill *drill, int number, const char *otherwise)
{
	return drill->ledger.is_checked ? psprintf("%d", number) : otherwise;
}

char *
ctl_in_seconds(int64 ms)
{
	return psprintf("%d.%03d", (int) (ms / 1000), (int) (ms % 1000));
}

/* Returns a moment of the monotonic clock as the local time of day, or completely and in UTC. */
static char *
time_of(const CtlDrill *drill, int64 moment, bool is_complete)
{
	int64		ms = drill->began_unix_ms + moment - drill->began;
	time_t		whole = (time_t) (ms / 1000);
	struct tm	fields = {0};
	char		text[64] = "";

	if (is_complete)
		(void) strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", gmtime_r(&whole, &fields));
	else
		(void) strftime(text, sizeof(text), "%H:%M:%S", localtime_r(&whole, &fields));
	return psprintf("%s.%03d%s", text, (int) (ms % 1000), is_complete ? "Z" : "");
}

static char *
quoted(const char *text)
{
	PQExpBuffer json = createPQExpBuffer();

	ctl_append_json_string(json, text);
	return ctl_finish_buffer(json);
}
