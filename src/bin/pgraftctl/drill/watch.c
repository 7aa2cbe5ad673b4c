/*-------------------------------------------------------------------------
 *
 * watch.c
 *	  Starts and stops the clients of a drill, enters their events into the ledger, and shows the progress.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/drill/watch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "drill/drill.h"

#define PROGRESS_MS 5000
#define OUTAGE_PROGRESS_MS 1000
#define UNCHECKED_MS 1000		/* a reader's longer silence is reported */
#define LAST_ANSWER_MS 1000		/* for a commit that is under way at the end */

static CtlJob *client_at(CtlDrill *drill, int position);
static bool take_events(CtlDrill *drill);
static void take_event(CtlDrill *drill, const CtlEvent *event, bool is_writer);
static void acknowledge(CtlDrill *drill, const CtlSight *sight);
static void count_error(CtlDrill *drill, const CtlEvent *event);
static void note_server(CtlDrill *drill, CtlRoute *route, const CtlEvent *event);
static void note_answer(CtlRoute *route, int64 time);

static int64 progress_at;

void
ctl_start_clients(CtlDrill *drill)
{
	drill->began = drill->ledger.acknowledged_at = drill->ledger.written_at = progress_at = ctl_now_ms();
	drill->began_unix_ms = ctl_unix_us() / 1000;
	for (int i = 0; i < drill->n_routes; i++)
	{
		drill->routes[i].answered_at = drill->began;
		ctl_start_job(&drill->routes[i].writer, drill, i, ctl_writer_job);
		if (i > 0 || drill->n_routes == 1)
			ctl_start_job(&drill->routes[i].reader, drill, i, ctl_reader_job);
	}
}

void
ctl_watch_clients(CtlDrill *drill, bool is_ending)
{
	const CtlLedger *ledger = &drill->ledger;
	int			stale_reads = ledger->stale_reads;
	bool		had_second_primary = ledger->has_second_primary;
	int64		now = ctl_now_ms();

	(void) take_events(drill);
	for (int i = 0; i < 2 * drill->n_routes; i++)
		if (client_at(drill, i)->child.has_exited && !is_ending)
			drill->doubt = "one of the drill's own processes has ended early";
	if (stale_reads == 0 && ledger->stale_reads > 0)
		ctl_tell_progress(drill, "STALE READ: a writable server lacks an acknowledged commit");
	if (!had_second_primary && ledger->has_second_primary)
		ctl_tell_progress(drill, "SECOND PRIMARY: two servers acknowledge commits");
	if (now - Max(progress_at, ledger->acknowledged_at) >= OUTAGE_PROGRESS_MS &&
		ctl_ledger_is_out(ledger, now))
		ctl_tell_progress(drill, "no commit for %d s", (int) ((now - ledger->acknowledged_at) / 1000));
	else if (now - progress_at >= PROGRESS_MS)
		ctl_tell_progress(drill, "commits: %d, errors: %d, outages: %d", ctl_ledger_tally(ledger, -1).acknowledged,
						  drill->n_errors, ledger->n_outages);
	else
		return;
	progress_at = now;
}

void
ctl_stop_clients(CtlDrill *drill)
{
	CtlWait		wait = ctl_begin_wait(NULL, LAST_ANSWER_MS, CTL_TIGHT_POLL_MS);

	wait.ignores_signals = true;
	drill->ended = ctl_now_ms();
	for (int i = 0; i < 2 * drill->n_routes; i++)
		if (!ctl_poll_job(client_at(drill, i)))
			(void) kill(client_at(drill, i)->child.pid, SIGTERM);
	while (!take_events(drill) && ctl_keep_waiting(&wait))
		;
	for (int i = 0; i < 2 * drill->n_routes; i++)
		ctl_kill_job(client_at(drill, i));
	(void) take_events(drill);
	ctl_ledger_close(&drill->ledger, drill->ended);
	for (int i = 0; i < drill->n_routes; i++)
		note_answer(&drill->routes[i], drill->ended);
}

/* Returns the writer of a route at an even position, and its reader at the next. */
static CtlJob *
client_at(CtlDrill *drill, int position)
{
	return position % 2 == 0 ? &drill->routes[position / 2].writer : &drill->routes[position / 2].reader;
}

/* Takes the events of all clients in the order of their times.  Returns true if all clients have ended. */
static bool
take_events(CtlDrill *drill)
{
	CtlEvent	next[2 * CTL_MAX_ROUTES];
	bool		has_next[2 * CTL_MAX_ROUTES];
	bool		have_ended = true;

	for (int i = 0; i < 2 * drill->n_routes; i++)
	{
		have_ended &= ctl_poll_job(client_at(drill, i));
		has_next[i] = ctl_next_event(client_at(drill, i), &next[i]);
	}
	for (;;)
	{
		int			first = -1;

		for (int i = 0; i < 2 * drill->n_routes; i++)
			if (has_next[i] && (first < 0 || next[i].sight.ended < next[first].sight.ended))
				first = i;
		if (first < 0)
			return have_ended;
		take_event(drill, &next[first], first % 2 == 0);
		has_next[first] = ctl_next_event(client_at(drill, first), &next[first]);
	}
}

static void
take_event(CtlDrill *drill, const CtlEvent *event, bool is_writer)
{
	const CtlSight *sight = &event->sight;
	CtlRoute   *route = &drill->routes[sight->route];
	bool		is_application = is_writer && sight->route == 0;

	switch (event->kind)
	{
		case CTL_EVENT_SENT:
			ctl_ledger_begin(&drill->ledger, sight->route);
			break;
		case CTL_EVENT_ACKNOWLEDGED:
			acknowledge(drill, sight);
			break;
		case CTL_EVENT_REFUSED:
			ctl_ledger_refuse(&drill->ledger, sight->route, sight->ended, event->state, event->severity);
			break;
		case CTL_EVENT_CONNECTED:
			if (!is_application)
				break;
			strlcpy(drill->server, event->text, sizeof(drill->server));
			ctl_ledger_connect(&drill->ledger, sight->ended);
			break;
		case CTL_EVENT_READ:
			ctl_ledger_read(&drill->ledger, sight);
			note_server(drill, route, event);
			break;
		case CTL_EVENT_ANSWERED:
			note_server(drill, route, event);
			break;
		case CTL_EVENT_CREATED:
			drill->was_recreated = true;
			ctl_ledger_recreate(&drill->ledger, sight->ended);
			break;
		case CTL_EVENT_NOT_CREATED:
			strlcpy(route->obstacle, event->text, sizeof(route->obstacle));
			break;
		default:
			break;
	}
	if (is_application && event->state[0] != '\0')
		count_error(drill, event);
}

static void
acknowledge(CtlDrill *drill, const CtlSight *sight)
{
	CtlLedger  *ledger = &drill->ledger;
	int			n_outages = ledger->n_outages;

	ctl_ledger_acknowledge(ledger, sight);
	drill->routes[sight->route].obstacle[0] = '\0';
	if (sight->route != 0)
		return;
	if (ledger->n_outages > n_outages)
		ctl_tell_progress(drill, "writing to %s after an outage of %s s", drill->server,
						  ctl_in_seconds(ledger->outages[n_outages].ms));
	else if (drill->acknowledged == 0)
		ctl_tell_progress(drill, "writing to %s", drill->server);
	drill->acknowledged++;
}

/* Counts an error of the application's writer.  Prints the first of each SQLSTATE in an outage. */
static void
count_error(CtlDrill *drill, const CtlEvent *event)
{
	int			i = 0;

	while (i < drill->n_states && strcmp(drill->errors[i].state, event->state) != 0)
		i++;
	if (i == drill->n_states)
	{
		CtlErrorCount first = {.message = pg_strdup(event->text), .outage = -1};

		strlcpy(first.state, event->state, sizeof(first.state));
		ctl_append(drill->errors, drill->n_states, first);
	}
	if (drill->errors[i].outage != drill->ledger.n_outages)
		ctl_tell_progress(drill, "error %s: %s", event->state, event->text);
	drill->errors[i].outage = drill->ledger.n_outages;
	drill->errors[i].count++;
	drill->n_errors++;
	drill->ledger.errors_since++;
}

/* Records who has answered a reader.  A proxy that has moved on to a new primary is no second server. */
static void
note_server(CtlDrill *drill, CtlRoute *route, const CtlEvent *event)
{
	if (strcmp(route->server, event->text) != 0)
	{
		strlcpy(route->server, event->text, sizeof(route->server));
		route->server_since = event->sight.ended;
	}
	for (const CtlRoute *other = drill->routes; other < drill->routes + drill->n_routes; other++)
		if (other->server[0] != '\0' && other->answered_at > route->server_since)
			drill->has_two_servers |= strcmp(other->server, route->server) != 0;
	note_answer(route, event->sight.ended);
}

/* Counts the time for which a route's reader has had no answer. */
static void
note_answer(CtlRoute *route, int64 time)
{
	if (time - route->answered_at >= UNCHECKED_MS)
		route->unchecked_ms += time - route->answered_at;
	route->answered_at = time;
}
