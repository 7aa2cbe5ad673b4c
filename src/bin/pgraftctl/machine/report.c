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
	char		items[1024 * 1024]; /* JSON objects */
} Report;

static void print_connections(const CtlBundle *bundle);
static char *application_objects(const CtlBundle *bundle);
static char *connection_fields(const CtlBundle *bundle, const CtlApplication *application);
static char *targets(const CtlSpec *spec, bool of_proxies);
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
	const char *members = targets(spec, false);
	const char *proxies = has_proxies ? targets(spec, true) : "";

	fflush(stdout);
	if (json_output >= 0 && dup2(json_output, STDOUT_FILENO) >= 0)
		printf("{\"succeeded\": %s, \"changed\": %s, \"items\": [%s], %s, \"applications\": [%s], "
			   "\"prometheus\": {\"members\": [%s], \"proxies\": [%s]}}\n", succeeded ? "true" : "false",
			   report->has_changes ? "true" : "false", report->items,
			   connection_fields(&apply->bundle, spec->n_applications > 0 ? spec->applications : NULL),
			   application_objects(&apply->bundle), members, proxies);
	else if (succeeded && is_dry_run)
		printf("\nThis was a dry run, which has modified nothing.\n");
	else if (succeeded && !apply->options->undo)
	{
		print_connections(&apply->bundle);
		printf("Prometheus needs the rules in \"" CTL_TEMPLATES "/prometheus/pgraft.rules.yml\", and these scrape_configs:\n"
			   "  - {job_name: pgraft, scrape_interval: 5s, static_configs: [{targets: [%s]}]}\n", members);
		if (has_proxies)
			printf("  - {job_name: pgraft-proxy, static_configs: [{targets: [%s]}]}\n", proxies);
	}
}

/* Prints how each application connects. */
static void
print_connections(const CtlBundle *bundle)
{
	const CtlSpec *spec = bundle->spec;
	const char *ca = ctl_spec_is_on(spec, "proxy.enabled") ? "proxies" : "members";
	const char *where = bundle->self->site != NULL ? psprintf(" at site \"%s\"", bundle->self->site) : "";

	printf("\n");
	for (int i = 0; i < Max(spec->n_applications, 1); i++)
	{
		const CtlApplication *one = spec->n_applications > 0 ? &spec->applications[i] : NULL;

		printf("%s%s connect with %s and \"%s/ca.crt\" from the secrets directory:\n    %s\n",
			   one != NULL && one->name != NULL ? psprintf("Clients of \"%s\"", one->name) : "Applications", where,
			   one != NULL ? psprintf("\"%s\"", one->password_file) : "their passwords", ca,
			   ctl_plan_connection(bundle, one, true));
	}
	printf("%s for libpq.  The manual shows how other drivers set keepalives.\n\n",
		   spec->n_applications > 1 ? "These strings are" : "This string is");
}

/* Returns a JSON object for each application. */
static char *
application_objects(const CtlBundle *bundle)
{
	const CtlSpec *spec = bundle->spec;
	PQExpBuffer list = createPQExpBuffer();

	foreach_application(one, spec)
		appendPQExpBuffer(list, "%s{\"name\": %s, \"password_file\": %s, %s}", list->len > 0 ? ", " : "",
						  as_json(one->name), as_json(one->password_file), connection_fields(bundle, one));
	return list->data;
}

/*
 * Returns both connection strings as JSON fields.  Some drivers pass libpq's options on, and only a proxy
 * ignores them.
 */
static char *
connection_fields(const CtlBundle *bundle, const CtlApplication *application)
{
	return psprintf("\"connection\": %s, \"libpq_connection\": %s",
					as_json(ctl_plan_connection(bundle, application, ctl_spec_is_on(bundle->spec, "proxy.enabled"))),
					as_json(ctl_plan_connection(bundle, application, true)));
}

/* Returns a list of "HOST:PORT" with the metrics of all proxies, or of all members. */
static char *
targets(const CtlSpec *spec, bool of_proxies)
{
	PQExpBuffer list = createPQExpBuffer();

	for (const CtlMachine *machine = spec->machines; machine < spec->machines + spec->n_machines; machine++)
	{
		/* a witness does not get the shared settings */
		const char *port = of_proxies ? PROXY_HTTP_PORT : machine->is_witness ?
			ctl_spec_get(spec, ctl_key_of("members.*.settings.pgraft.http_port", machine->name)) :
			ctl_spec_get_for(spec, machine, "settings.pgraft.http_port");

		if (!of_proxies || !machine->is_witness)
			appendPQExpBuffer(list, "%s%s", list->len > 0 ? ", " : "",
							  as_json(psprintf(strchr(machine->address, ':') != NULL ? "[%s]:%s" : "%s:%s", machine->address,
											   port != NULL ? port : MEMBER_HTTP_PORT)));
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
