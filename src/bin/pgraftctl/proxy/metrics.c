/*-------------------------------------------------------------------------
 *
 * metrics.c
 *	  A proxy's metrics, in the text format of Prometheus.
 *
 * Anybody may read them, so they name no role and no database.  A request costs PgBouncer nothing: the
 * figures are those of the last periodic check.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/metrics.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "internal.h"

typedef enum Figure
{
	SERVERS,
	ROUTE_CHANGES,
	CLIENTS,
	WAITING_CLIENTS,
	LONGEST_WAIT,
	ACTIVE_CONNECTIONS,
	IDLE_CONNECTIONS,
	POOL_USAGE,
	N_FIGURES
} Figure;

typedef struct Metric
{
	const char *name;
	const char *type;			/* NULL = a further series of the one before */
	const char *help;
	const char *label;
} Metric;

static void append_proxy_metrics(PQExpBuffer text, const CtlProxy *proxy);
static void append_metric(PQExpBuffer text, const CtlProxy *proxy, const Metric *metric, int64 value);
static void add_up_port(CtlPort port, double *figures);
static void append_head(PQExpBuffer text, const char *name, const char *type, const char *help);

static const Metric port_metrics[N_FIGURES] = {
	{"servers", "gauge", "Servers to which the port is routed.", ""},
	{"route_changes_total", "counter", "Changes of the servers to which the port is routed.", ""},
	{"clients", "gauge", "Connected clients.", ""},
	{"waiting_clients", "gauge", "Clients waiting for a server connection.", ""},
	{"longest_wait_seconds", "gauge", "How long the first of the waiting clients has waited.", ""},
	{"server_connections", "gauge", "Connections to servers.", ",state=\"active\""},
	{"server_connections", NULL, NULL, ",state=\"idle\""},
	{"pool_usage_ratio", "gauge", "Active connections of the fullest pool, as a share of its size.", ""}
};

/* A proxy's name has no character that needs an escape. */
char *
ctl_proxy_metrics(const CtlProxy *proxy)
{
	double		figures[CTL_N_PORTS][N_FIGURES] = {{0}};
	PQExpBufferData text;

	initPQExpBuffer(&text);
	append_proxy_metrics(&text, proxy);
	for (int port = 0; port < CTL_N_PORTS; port++)
		add_up_port((CtlPort) port, figures[port]);
	for (int i = 0; i < N_FIGURES; i++)
	{
		const Metric *metric = &port_metrics[i];

		if (metric->type != NULL)
			append_head(&text, metric->name, metric->type, metric->help);
		for (int port = 0; port < CTL_N_PORTS; port++)
			if (proxy->ports[port] != 0)
				appendPQExpBuffer(&text, "pgraft_proxy_%s{name=\"%s\",port=\"%s\"%s} %.9g\n", metric->name, proxy->name,
								  ctl_port_names[port], metric->label, figures[port][i]);
	}
	return text.data;
}

/* Appends the metrics that have no port. */
static void
append_proxy_metrics(PQExpBuffer text, const CtlProxy *proxy)
{
	char	   *cluster = ctl_escape(ctl_cluster_name, "\"\\");
	char	   *scope = psprintf(",scope=\"%s\"", cluster);
	const Metric info = {"info", "gauge", "Always 1.  The label scope names the proxy's cluster.", scope};
	const Metric ready = {"ready", "gauge", "1 if /readiness answers with 200.", ""};
	const Metric logins = {"ready_for_logins", "gauge", "1 if /readiness?for=logins answers with 200.", ""};
	const Metric restarts = {"pgbouncer_restarts_total", "counter", "Restarts of PgBouncer.", ""};
	const Metric expiry = {
		"certificate_expiry_timestamp_seconds", "gauge",
		"When the certificate that clients see expires, in seconds since the Unix epoch.", ""
	};

	if (cluster[0] != '\0')
		append_metric(text, proxy, &info, 1);
	append_metric(text, proxy, &ready, ctl_why_not_ready() == NULL);
	append_metric(text, proxy, &logins, ctl_readiness().for_logins == NULL);
	append_metric(text, proxy, &restarts, ctl_proxy_counters.pooler_restarts);
	if (ctl_proxy_certificate_expiry() != 0)
		append_metric(text, proxy, &expiry, ctl_proxy_certificate_expiry());
	pg_free(scope);
	pg_free(cluster);
}

static void
append_metric(PQExpBuffer text, const CtlProxy *proxy, const Metric *metric, int64 value)
{
	append_head(text, metric->name, metric->type, metric->help);
	appendPQExpBuffer(text, "pgraft_proxy_%s{name=\"%s\"%s} " INT64_FORMAT "\n", metric->name, proxy->name, metric->label, value);
}

static void
add_up_port(CtlPort port, double *figures)
{
	figures[ROUTE_CHANGES] = (double) ctl_proxy_counters.route_changes[port];
	for (int server = 0; server < CTL_PROXY_SLOTS; server++)
		figures[SERVERS] += ctl_port_leads_to(port, server);
	for (const CtlPooler *pooler = ctl_poolers; pooler < ctl_poolers + ctl_n_poolers; pooler++)
	{
		const CtlPoolerLoad *load = &pooler->load;

		if (pooler->config.port != port || !pooler->is_running)
			continue;
		figures[CLIENTS] += load->clients;
		figures[WAITING_CLIENTS] += load->waiting_clients;
		figures[LONGEST_WAIT] = Max(figures[LONGEST_WAIT], load->longest_wait);
		figures[ACTIVE_CONNECTIONS] += load->active_connections;
		figures[IDLE_CONNECTIONS] += load->idle_connections;
		figures[POOL_USAGE] = Max(figures[POOL_USAGE], load->usage);
	}
}

static void
append_head(PQExpBuffer text, const char *name, const char *type, const char *help)
{
	appendPQExpBuffer(text, "# HELP pgraft_proxy_%s %s\n# TYPE pgraft_proxy_%s %s\n", name, help, name, type);
}
