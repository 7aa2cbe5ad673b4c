/*-------------------------------------------------------------------------
 *
 * report.c
 *	  Reports the outcome of each item of "apply", as text or JSON.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/report.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "machine/machine.h"

#define MEMBER_HTTP_PORT "8008"
#define PROXY_HTTP_PORT "8009"

typedef struct Report
{
	bool		has_changes;
	char		items[64 * 1024];	/* JSON objects */
} Report;

static char *targets(const CtlSpec *spec, const char *shared_port, const char *default_port);
static const char *as_json(const char *value);

static Report *report;
static bool is_dry_run;
static int	json_output = -1;

void
ctl_begin_report(const CtlOptions *options)
{
	report = ctl_shared_memory(sizeof(Report));
	is_dry_run = options->check;
	if (options->format == CTL_JSON &&
		((json_output = dup(STDOUT_FILENO)) < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0))
		pg_fatal("could not redirect standard output: %m");
}

bool
ctl_report_item(CtlOutcome outcome, const char *item, const char *note)
{
	static const char *const words[] = {"unchanged", "changed", "pending", "skipped"};

	report->has_changes |= outcome == CTL_ITEM_CHANGED;
	if (json_output >= 0)
		strlcat(report->items, psprintf("%s{\"item\": %s, \"status\": \"%s\", \"note\": %s}", report->items[0] != '\0' ? ", " : "",
										as_json(item), words[outcome], as_json(note)), sizeof(report->items));
	else
		ctl_progress("%-13s %s%s%s\n", is_dry_run && outcome == CTL_ITEM_CHANGED ? "would change" : words[outcome],
					 item, note != NULL ? ": " : "", note != NULL ? note : "");
	return true;
}

void
ctl_end_report(const CtlApply *apply, bool succeeded)
{
	const CtlSpec *spec = apply->bundle.spec;
	bool		has_proxies = ctl_spec_is_on(spec, "proxy.enabled");
	const char *members = targets(spec, ctl_spec_get(spec, "settings.pgraft.http_port"), MEMBER_HTTP_PORT);
	const char *proxies = has_proxies ? targets(spec, PROXY_HTTP_PORT, NULL) : "";

	/* some drivers pass libpq's options on, and only a proxy ignores them */
	const char *portable = ctl_plan_connection(spec, has_proxies);

	fflush(stdout);
	if (json_output >= 0 && dup2(json_output, STDOUT_FILENO) >= 0)
		printf("{\"succeeded\": %s, \"changed\": %s, \"items\": [%s], \"connection\": %s, \"libpq_connection\": %s, "
			   "\"prometheus\": {\"members\": [%s], \"proxies\": [%s]}}\n", succeeded ? "true" : "false",
			   report->has_changes ? "true" : "false", report->items, as_json(portable),
			   as_json(ctl_plan_connection(spec, true)), members, proxies);
	else if (succeeded && is_dry_run)
		printf("\nThis was a dry run, which has modified nothing.\n");
	else if (succeeded && !apply->options->undo)
	{
		printf("\nApplications connect with %s and \"%s/ca.crt\" from the secrets directory:\n    %s\n"
			   "This string is for libpq.  The manual shows how other drivers set keepalives.\n\n",
			   ctl_spec_get(spec, "application.role") != NULL ? "\"application.password\"" : "their passwords",
			   has_proxies ? "proxies" : "members", ctl_plan_connection(spec, true));
		printf("Prometheus needs the rules in \"" CTL_TEMPLATES "/prometheus/pgraft.rules.yml\", and these scrape_configs:\n"
			   "  - {job_name: pgraft, scrape_interval: 5s, static_configs: [{targets: [%s]}]}\n", members);
		if (has_proxies)
			printf("  - {job_name: pgraft-proxy, static_configs: [{targets: [%s]}]}\n", proxies);
	}
}

/* Returns a list of "HOST:PORT".  Witnesses have the default port, and are left out without one. */
static char *
targets(const CtlSpec *spec, const char *shared_port, const char *default_port)
{
	PQExpBuffer list = createPQExpBuffer();

	for (const CtlMachine *machine = spec->machines; machine < spec->machines + spec->n_machines; machine++)
	{
		const char *port = machine->is_witness || shared_port == NULL ? default_port : shared_port;

		if (port != NULL)
			appendPQExpBuffer(list, "%s%s", list->len > 0 ? ", " : "",
							  as_json(psprintf(strchr(machine->address, ':') != NULL ? "[%s]:%s" : "%s:%s", machine->address, port)));
	}
	return list->data;
}

static const char *
as_json(const char *value)
{
	PQExpBuffer text = createPQExpBuffer();

	if (value == NULL)
		return "null";
	ctl_append_json_string(text, value);
	return text->data;
}
