/*-------------------------------------------------------------------------
 *
 * http.c
 *	  Serves a proxy's health checks and metrics.
 *
 * libmicrohttpd runs in the main loop, and never blocks.  So a proxy that no longer steers does not answer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/http.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/ports.h"

#include "internal.h"

#ifdef HAVE_MICROHTTPD

#include <microhttpd.h>
#include <netdb.h>

#define MAX_CONNECTIONS 64
#define IDLE_SECONDS 5

/* A request takes several passes: accept, read and write. */
#define PASSES 3

static bool listen_on(const CtlProxy *proxy, const char *host);
static enum MHD_Result answer(void *proxy, struct MHD_Connection *connection, const char *path,
							  const char *method, const char *version, const char *body, size_t *body_size,
							  void **request);
static enum MHD_Result answer_readiness(struct MHD_Connection *connection);
static enum MHD_Result respond(struct MHD_Connection *connection, unsigned int status, const char *text);

static struct MHD_Daemon *daemons[CTL_MAX_HTTP_DAEMONS];
static int	n_daemons = 0;

bool
ctl_start_proxy_http(const CtlProxy *proxy)
{
	for (int i = 0; i < ctl_count_items(proxy->listen); i++)
	{
		const char *item = ctl_item_of(proxy->listen, i);

		if (listen_on(proxy, item + strspn(item, " ")))
			continue;
		pg_log_error("could not listen on %s, port %d: %m", item, proxy->http_port);
		pg_log_error_hint("Choose another port with --http-port.");
		return false;
	}
	return true;
}

/* One address of a host is enough, because a machine may lack IPv6.  Returns false and sets errno. */
static bool
listen_on(const CtlProxy *proxy, const char *host)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
	struct addrinfo *addresses;
	int			before = n_daemons;
	const char *node = strcmp(host, "*") != 0 ? host : NULL;

	/*
	 * libmicrohttpd does not say why it fails, and from 1.0 on overwrites
	 * errno
	 */
	if ((errno = pgraft_try_port(node, proxy->http_port)) != 0)
		return false;
	if (getaddrinfo(node, psprintf("%d", proxy->http_port), &hints, &addresses) != 0)
		addresses = NULL;
	for (const struct addrinfo *address = addresses; address != NULL && n_daemons < CTL_MAX_HTTP_DAEMONS;
		 address = address->ai_next)
	{
		daemons[n_daemons] = MHD_start_daemon(MHD_USE_AUTO | (address->ai_family == AF_INET6 ?
															  MHD_USE_IPv6 : 0),
											  proxy->http_port, NULL, NULL, answer,
											  unconstify(CtlProxy *, proxy),
											  MHD_OPTION_SOCK_ADDR, address->ai_addr,
											  MHD_OPTION_CONNECTION_LIMIT, (unsigned int) MAX_CONNECTIONS,
											  MHD_OPTION_PER_IP_CONNECTION_LIMIT,
											  (unsigned int) MAX_CONNECTIONS / 4,
											  MHD_OPTION_CONNECTION_TIMEOUT, (unsigned int) IDLE_SECONDS,
											  MHD_OPTION_END);
		if (daemons[n_daemons] != NULL)
			n_daemons++;
	}
	if (addresses != NULL)
		freeaddrinfo(addresses);
	errno = EADDRNOTAVAIL;
	return n_daemons > before;
}

void
ctl_serve_proxy_http(void)
{
	for (int i = 0; i < n_daemons * PASSES; i++)
		(void) MHD_run(daemons[i / PASSES]);
}

int
ctl_proxy_http_sockets(struct pollfd *sockets, int *ms)
{
	for (int i = 0; i < n_daemons; i++)
	{
		const union MHD_DaemonInfo *info = MHD_get_daemon_info(daemons[i], MHD_DAEMON_INFO_EPOLL_FD);
		MHD_UNSIGNED_LONG_LONG left;

		sockets[i] = (struct pollfd) {.fd = info != NULL ? info->epoll_fd : -1, .events = POLLIN};
		if (sockets[i].fd < 0)
			*ms = Min(*ms, CTL_BUSY_TURN_MS);
		else if (MHD_get_timeout(daemons[i], &left) == MHD_YES && left < (unsigned) *ms)
			*ms = Max((int) left, 1);
	}
	return n_daemons;
}

static enum MHD_Result
answer(void *proxy, struct MHD_Connection *connection, const char *path, const char *method,
	   const char *version, const char *body, size_t *body_size, void **request)
{
	enum MHD_Result result;
	char	   *metrics;

	(void) version;
	(void) body;
	(void) body_size;
	(void) request;
	if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0 &&
		strcmp(method, MHD_HTTP_METHOD_OPTIONS) != 0)
		return respond(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "use GET\n");
	if (strcmp(path, "/liveness") == 0)
		return respond(connection, MHD_HTTP_OK, "running\n");
	if (strcmp(path, "/readiness") == 0)
		return answer_readiness(connection);
	if (strcmp(path, "/metrics") != 0)
		return respond(connection, MHD_HTTP_NOT_FOUND, "a proxy has /readiness, /liveness and /metrics\n");
	metrics = ctl_proxy_metrics(proxy);
	result = respond(connection, MHD_HTTP_OK, metrics);
	pg_free(metrics);
	return result;
}

static enum MHD_Result
answer_readiness(struct MHD_Connection *connection)
{
	const char *purpose = MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "for");
	const char *obstacle;

	if (purpose == NULL)
		obstacle = ctl_why_not_ready();
	else if (strcmp(purpose, "logins") == 0)
		obstacle = ctl_readiness().for_logins;
	else if (strcmp(purpose, "sessions") == 0)
		obstacle = ctl_readiness().for_sessions;
	else if (strcmp(purpose, "address") == 0)
		obstacle = ctl_why_in_maintenance();
	else
		return respond(connection, MHD_HTTP_BAD_REQUEST, "use for=address, for=logins or for=sessions\n");
	return obstacle == NULL ? respond(connection, MHD_HTTP_OK, "ready\n") :
		respond(connection, MHD_HTTP_SERVICE_UNAVAILABLE, obstacle);
}

static enum MHD_Result
respond(struct MHD_Connection *connection, unsigned int status, const char *text)
{
	struct MHD_Response *response = MHD_create_response_from_buffer(strlen(text), unconstify(char *, text),
																	MHD_RESPMEM_MUST_COPY);
	enum MHD_Result result;

	if (response == NULL)
		return MHD_NO;
	(void) MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8");
	(void) MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD, OPTIONS");
	result = MHD_queue_response(connection, status, response);
	MHD_destroy_response(response);
	return result;
}

#else

bool
ctl_start_proxy_http(const CtlProxy *proxy)
{
	(void) proxy;
	pg_log_error("option --http-port is not supported by this build");
	pg_log_error_hint("Install libmicrohttpd 0.9.72 or later with its headers, and build pgraft again.");
	return false;
}

void
ctl_serve_proxy_http(void)
{
}

int
ctl_proxy_http_sockets(struct pollfd *sockets, int *ms)
{
	(void) sockets;
	(void) ms;
	return 0;
}

#endif							/* HAVE_MICROHTTPD */
