/*-------------------------------------------------------------------------
 *
 * client.c
 *	  HTTP clients: a slot and a deadline for each, one request, one answer.
 *
 * libmicrohttpd parses and writes; what it may hold is bounded here.  Each connection
 * serves one request and is closed then, so there are no idle ones to keep.  A client has
 * SPEAK_MS for its whole request and LISTEN_MS to take the answer, however busily it sends
 * single bytes.  When all slots are taken, the client that has been at it for longest
 * leaves its own to the newcomer: whoever opens a thousand connections and says nothing
 * pushes out himself, and a health check, which takes a millisecond, still passes.
 *
 * Called in the one thread of the process.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/httpd/client.c
 *
 *-------------------------------------------------------------------------
 */
#include <arpa/inet.h>
#include <gnutls/gnutls.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "internal.h"

#define SPEAK_MS 5000
#define LISTEN_MS 10000
#define WORKER_MS 90000			/* longer than a switchover may take */
#define CONNECTION_MEMORY (64 * 1024)	/* bounds the headers; cookies are
										 * stored twice */

static void record_error(void *unused, const char *format, va_list arguments)
			__attribute__((format(printf, 2, 0)));
static void follow_connection(void *unused, struct MHD_Connection *connection,
							  void **client, enum MHD_ConnectionNotificationCode what);
static PgraftClient *find_slot(struct MHD_Daemon *daemon);
static PgraftClient *find_oldest(void);
static void drop(PgraftClient *client);
static bool is_local(const struct sockaddr_storage *address);
static PgraftClient *client_of(struct MHD_Connection *connection);
static void *check_target(void *unused, const char *target, struct MHD_Connection *connection);
static enum MHD_Result serve(void *unused, struct MHD_Connection *connection, const char *url,
							 const char *method, const char *version, const char *data,
							 size_t *size, void **request);
static void take_target(PgraftClient *client, const char *path);
static enum MHD_Result take_parameter(void *request, enum MHD_ValueKind kind, const char *name,
									  size_t name_length, const char *value, size_t value_length);
static void take_login(PgraftClient *client);
static void take_headers(PgraftClient *client, const char *method);
static int	method_of_name(const char *name);
static void take_body(PgraftClient *client, const char *data, size_t size);
static void refuse_large_body(PgraftClient *client);
static bool is_opening_all(const PgraftClient *client);
static void complete_request(PgraftClient *client);
static void identify(PgraftClient *client);
static enum MHD_Result queue_answer(PgraftClient *client);
static void settle(PgraftClient *client, int status, const char *text);
static void settle_with(PgraftClient *client, int status, int type, const char *text,
						size_t length);
static void release(PgraftClient *client);

static PgraftClient clients[PGRAFT_HTTPD_MAX_CLIENTS];
static int	n_slots = 0;		/* all behind these are free */
static unsigned int last_number = 0;
static bool encrypted = false;
static bool started = false;

char		pgraft_httpd_error[PGRAFT_HTTP_MESSAGE_SIZE] = "";

/* ----------------------------------------------------------------
 * Start
 * ----------------------------------------------------------------
 */

struct MHD_Daemon *
pgraft_httpd_start(const PgraftHttpOptions *options)
{
	/* the default of GnuTLS includes versions before TLS 1.2 */
	static char priorities[] = "NORMAL:-VERS-SSL3.0:-VERS-TLS1.0:-VERS-TLS1.1";
	struct MHD_OptionItem tls[] = {
		{MHD_OPTION_HTTPS_MEM_CERT, 0, options->certificate},
		{MHD_OPTION_HTTPS_MEM_KEY, 0, options->key},
		{MHD_OPTION_HTTPS_MEM_TRUST, 0, options->ca_certificates},
		{MHD_OPTION_HTTPS_PRIORITIES, 0, priorities},
		{MHD_OPTION_END, 0, NULL}
	};
	unsigned int flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME |
		MHD_USE_ERROR_LOG | MHD_USE_TURBO;
	struct MHD_Daemon *daemon;

	encrypted = options->certificate != NULL;
	if (encrypted)
		flags |= MHD_USE_TLS;
	else
		tls[0].option = MHD_OPTION_END;
	pgraft_httpd_trust(options->identify);
	daemon = MHD_start_daemon(flags, 0, NULL, NULL, serve, NULL,
							  MHD_OPTION_EXTERNAL_LOGGER, record_error, NULL,
							  MHD_OPTION_URI_LOG_CALLBACK, check_target, NULL,
							  MHD_OPTION_NOTIFY_CONNECTION, follow_connection, NULL,
							  MHD_OPTION_CONNECTION_LIMIT, 2 * PGRAFT_HTTPD_MAX_CLIENTS,
							  MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t) CONNECTION_MEMORY,
							  MHD_OPTION_ARRAY, tls,
							  MHD_OPTION_END);
	started = true;
	return daemon;
}

/* Why there is no daemon.  Later messages are about what clients do. */
static void
record_error(void *unused, const char *format, va_list arguments)
{
	(void) unused;
	if (started)
		return;
	vsnprintf(pgraft_httpd_error, sizeof(pgraft_httpd_error), format, arguments);
	pgraft_httpd_error[strcspn(pgraft_httpd_error, "\n")] = '\0';
}

/* ----------------------------------------------------------------
 * Slots
 * ----------------------------------------------------------------
 */

/* One client: the loop comes back at once while there are more. */
void
pgraft_httpd_accept(struct MHD_Daemon *daemon, int listener)
{
	struct sockaddr_storage address;
	socklen_t	length = sizeof(address);
	PgraftClient *client = find_slot(daemon);
	PgraftOpening opening = {0};
	int			fd;

	if (client == NULL)
		return;
	fd = accept4(listener, (struct sockaddr *) &address, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd < 0)
		return;
	if (!encrypted && pgraft_httpd_repeat_answer(fd, &opening))
	{
		(void) close(fd);
		return;
	}
	memset(client, 0, offsetof(PgraftClient, body));
	client->opening = opening;
	client->state = PGRAFT_CLIENT_SPEAKS;
	client->socket = fd;
	client->deadline = pgraft_httpd_now() + SPEAK_MS;
	client->request.encrypted = encrypted;
	client->request.local = is_local(&address);
	if (MHD_add_connection(daemon, fd, (struct sockaddr *) &address, length) != MHD_YES)
		client->state = PGRAFT_CLIENT_FREE; /* closed by libmicrohttpd */
}

/* NULL: everybody waits for the worker; newcomers wait in the socket's queue. */
static PgraftClient *
find_slot(struct MHD_Daemon *daemon)
{
	int			tries;
	int			i;

	for (tries = 0; tries < 2; tries++)
	{
		PgraftClient *oldest;

		for (i = 0; i < n_slots; i++)
			if (clients[i].state == PGRAFT_CLIENT_FREE)
				return &clients[i];
		if (n_slots < PGRAFT_HTTPD_MAX_CLIENTS)
			return &clients[n_slots++];
		oldest = find_oldest();
		if (oldest == NULL)
			return NULL;
		drop(oldest);
		(void) MHD_run(daemon);
	}
	return NULL;
}

/* Of those that the server waits for. */
static PgraftClient *
find_oldest(void)
{
	PgraftClient *oldest = NULL;
	int			i;

	for (i = 0; i < n_slots; i++)
		if ((clients[i].state == PGRAFT_CLIENT_SPEAKS || clients[i].state == PGRAFT_CLIENT_ANSWERED) &&
			(oldest == NULL || clients[i].deadline < oldest->deadline))
			oldest = &clients[i];
	return oldest;
}

/* libmicrohttpd finds the end of the stream, and lets go of the connection. */
static void
drop(PgraftClient *client)
{
	(void) shutdown(client->socket, SHUT_RDWR);
	client->state = PGRAFT_CLIENT_DROPPED;
}

static void
follow_connection(void *unused, struct MHD_Connection *connection, void **client,
				  enum MHD_ConnectionNotificationCode what)
{
	int			i;

	(void) unused;
	if (what == MHD_CONNECTION_NOTIFY_STARTED)
	{
		int			fd = MHD_get_connection_info(connection,
												 MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;

		for (i = 0; i < n_slots; i++)
			if (clients[i].state != PGRAFT_CLIENT_FREE && clients[i].socket == fd)
			{
				clients[i].connection = connection;
				*client = &clients[i];
			}
	}
	else if (*client != NULL)
	{
		free(((PgraftClient *) *client)->text);
		((PgraftClient *) *client)->state = PGRAFT_CLIENT_FREE;
	}
}

long long
pgraft_httpd_watch_deadlines(void)
{
	long long	now = pgraft_httpd_now();
	long long	next = SPEAK_MS;
	int			i;

	/* each slot has its own page of memory, so scanning all is slow */
	while (n_slots > 0 && clients[n_slots - 1].state == PGRAFT_CLIENT_FREE)
		n_slots--;
	for (i = 0; i < n_slots; i++)
	{
		PgraftClient *client = &clients[i];

		if (client->state == PGRAFT_CLIENT_FREE || client->state == PGRAFT_CLIENT_DROPPED)
			continue;
		if (client->deadline > now)
			next = client->deadline - now < next ? client->deadline - now : next;
		else if (client->state == PGRAFT_CLIENT_TO_FORWARD || client->state == PGRAFT_CLIENT_FORWARDED)
		{
			settle(client, MHD_HTTP_GATEWAY_TIMEOUT, "the server did not answer in time\n");
			release(client);
		}
		else
			drop(client);
	}
	return n_slots > 0 ? next : -1;
}

int
pgraft_httpd_count_clients(void)
{
	int			n = 0;
	int			i;

	for (i = 0; i < n_slots; i++)
		n += clients[i].state != PGRAFT_CLIENT_FREE;
	return n;
}

static bool
is_local(const struct sockaddr_storage *address)
{
	if (address->ss_family == AF_INET)
		return ntohl(((const struct sockaddr_in *) address)->sin_addr.s_addr) >> 24 == 127;
	if (address->ss_family == AF_INET6)
	{
		const struct in6_addr *ip = &((const struct sockaddr_in6 *) address)->sin6_addr;

		return IN6_IS_ADDR_LOOPBACK(ip) || (IN6_IS_ADDR_V4MAPPED(ip) && ip->s6_addr[12] == 127);
	}
	return false;
}

/* ----------------------------------------------------------------
 * Requests
 * ----------------------------------------------------------------
 */

static PgraftClient *
client_of(struct MHD_Connection *connection)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);

	return info != NULL ? info->socket_context : NULL;
}

/* Looks for %00 in the raw path.  The decoded path would end there, and could pass for a route. */
static void *
check_target(void *unused, const char *target, struct MHD_Connection *connection)
{
	PgraftClient *client = client_of(connection);

	(void) unused;
	if (client != NULL)
		client->path_has_nul = memmem(target, strcspn(target, "?"), "%00", 3) != NULL;
	return NULL;
}

/*
 * libmicrohttpd calls this when it has the headers, for each piece of the body, when it has
 * all, and once more when the answer is there.
 */
static enum MHD_Result
serve(void *unused, struct MHD_Connection *connection, const char *url, const char *method,
	  const char *version, const char *data, size_t *size, void **request)
{
	PgraftClient *client = client_of(connection);

	(void) unused;
	(void) request;
	if (client == NULL || client->state == PGRAFT_CLIENT_DROPPED)
		return MHD_NO;
	if (client->status != 0)
		return queue_answer(client);
	if (!client->has_headers)
	{
		client->has_headers = true;
		take_target(client, url);
		take_login(client);
		take_headers(client, method);
		return MHD_YES;
	}
	if (*size > 0)
	{
		take_body(client, data, *size);
		*size = 0;
		return MHD_YES;
	}
	if (client->too_large)
		return MHD_NO;
	client->speaks_1_0 = strcmp(version, MHD_HTTP_VERSION_1_0) == 0;
	client->opening_is_all = is_opening_all(client);
	complete_request(client);
	return MHD_YES;
}

/* Stores the path and the query.  A path that cannot be stored whole stays "", which is no route. */
static void
take_target(PgraftClient *client, const char *path)
{
	PgraftHttpRequest *request = &client->request;

	if (!client->path_has_nul && strlen(path) < sizeof(request->path))
		memcpy(request->path, path, strlen(path) + 1);
	(void) MHD_get_connection_values_n(client->connection, MHD_GET_ARGUMENT_KIND, take_parameter, request);
}

static enum MHD_Result
take_parameter(void *request, enum MHD_ValueKind kind, const char *name, size_t name_length,
			   const char *value, size_t value_length)
{
	(void) kind;
	pgraft_http_parse_parameter(name, name_length, value != NULL ? value : "", value_length, request);
	return MHD_YES;
}

static void
take_login(PgraftClient *client)
{
	char	   *password = NULL;
	char	   *user = MHD_basic_auth_get_username_password(client->connection, &password);

	pgraft_http_set_login(user, password, &client->request);
	MHD_free(user);
	MHD_free(password);
}

static void
take_headers(PgraftClient *client, const char *method)
{
	const char *length = MHD_lookup_connection_value(client->connection, MHD_HEADER_KIND,
													 MHD_HTTP_HEADER_CONTENT_LENGTH);

	client->request.method = method_of_name(method);
	client->request.wants_page =
		pgraft_http_prefers_page(MHD_lookup_connection_value(client->connection, MHD_HEADER_KIND,
															 MHD_HTTP_HEADER_ACCEPT));
	client->request.length_known = length != NULL ||
		MHD_lookup_connection_value(client->connection, MHD_HEADER_KIND,
									MHD_HTTP_HEADER_TRANSFER_ENCODING) != NULL;
	if (length != NULL && strtoull(length, NULL, 10) > sizeof(client->body))
		refuse_large_body(client);
}

static int
method_of_name(const char *name)
{
	static const struct
	{
		const char *name;
		PgraftHttpMethod method;
	}			methods[] = {
		{"GET", PGRAFT_HTTP_GET}, {"HEAD", PGRAFT_HTTP_HEAD}, {"OPTIONS", PGRAFT_HTTP_OPTIONS},
		{"POST", PGRAFT_HTTP_POST}, {"PUT", PGRAFT_HTTP_PUT}, {"PATCH", PGRAFT_HTTP_PATCH},
		{"DELETE", PGRAFT_HTTP_DELETE}
	};
	size_t		i;

	for (i = 0; i < sizeof(methods) / sizeof(methods[0]); i++)
		if (strcmp(name, methods[i].name) == 0)
			return methods[i].method;
	return PGRAFT_HTTP_OTHER;
}

static void
take_body(PgraftClient *client, const char *data, size_t size)
{
	if (client->too_large)
		return;
	if (size > sizeof(client->body) - client->request.body_length)
	{
		refuse_large_body(client);
		return;
	}
	memcpy(client->body + client->request.body_length, data, size);
	client->request.body_length += size;
}

/*
 * Writes the answer past libmicrohttpd, which cannot answer in the middle of a body.  The rest
 * of the body is discarded until the client's deadline.  Closing with unread bytes would reset
 * the connection, and the client could lose the answer.
 */
static void
refuse_large_body(PgraftClient *client)
{
	static const char reason[] = "the body of the request is too large\n";
	char		answer[256];
	size_t		length = (size_t) snprintf(answer, sizeof(answer),
										   "HTTP/1.1 413 Content Too Large\r\nConnection: close\r\n"
										   "Content-Type: text/plain\r\nContent-Length: %zu\r\n\r\n%s",
										   strlen(reason), reason);

	client->too_large = true;
	if (encrypted)
	{
		gnutls_session_t session =
			MHD_get_connection_info(client->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;

		(void) gnutls_record_send(session, answer, length);
		(void) gnutls_bye(session, GNUTLS_SHUT_WR);
	}
	else
		(void) send(client->socket, answer, length, MSG_NOSIGNAL);
	(void) shutdown(client->socket, SHUT_WR);
}

static bool
is_opening_all(const PgraftClient *client)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(client->connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE);

	return info != NULL && info->header_size == client->opening.length &&
		client->request.body_length == 0 &&
		MHD_lookup_connection_value(client->connection, MHD_HEADER_KIND,
									MHD_HTTP_HEADER_TRANSFER_ENCODING) == NULL;
}

static void
complete_request(PgraftClient *client)
{
	PgraftHttpRequest *request = &client->request;

	if (request->method >= PGRAFT_HTTP_POST)
		identify(client);
	if (++last_number == 0)
		last_number = 1;
	request->number = last_number;
	client->state = PGRAFT_CLIENT_TO_FORWARD;
	client->deadline = pgraft_httpd_now() + WORKER_MS;
	(void) MHD_suspend_connection(client->connection);
}

/* Who the client is matters only if it changes something. */
static void
identify(PgraftClient *client)
{
	const struct sockaddr *address =
		MHD_get_connection_info(client->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
	socklen_t	length = address->sa_family == AF_INET6 ?
		sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);

	(void) getnameinfo(address, length, client->request.address, sizeof(client->request.address),
					   NULL, 0, NI_NUMERICHOST);
}

PgraftClient *
pgraft_httpd_next_to_forward(void)
{
	int			i;

	for (i = 0; i < n_slots; i++)
		if (clients[i].state == PGRAFT_CLIENT_TO_FORWARD)
			return &clients[i];
	return NULL;
}

/* ----------------------------------------------------------------
 * Answers
 * ----------------------------------------------------------------
 */

void
pgraft_httpd_answer(const PgraftHttpAnswer *answer, const char *text, size_t length)
{
	int			i;

	for (i = 0; i < n_slots; i++)
	{
		PgraftClient *client = &clients[i];

		if (client->state != PGRAFT_CLIENT_FORWARDED || client->request.number != answer->number)
			continue;
		settle_with(client, answer->status, answer->type, text, length);
		pgraft_httpd_remember(client, answer);
		if (!answer->provisional)
			release(client);
	}
}

void
pgraft_httpd_answer_all(void)
{
	int			i;

	for (i = 0; i < n_slots; i++)
	{
		PgraftClient *client = &clients[i];

		if (client->state != PGRAFT_CLIENT_FORWARDED && client->state != PGRAFT_CLIENT_TO_FORWARD)
			continue;
		if (client->status == 0)
			settle(client, MHD_HTTP_SERVICE_UNAVAILABLE,
				   "the server is shutting down or restarting\n");
		release(client);
	}
}

static void
settle(PgraftClient *client, int status, const char *text)
{
	settle_with(client, status, PGRAFT_HTTP_TEXT, text, strlen(text));
}

/* Without memory for the text the client gets the status alone. */
static void
settle_with(PgraftClient *client, int status, int type, const char *text, size_t length)
{
	free(client->text);
	client->text = malloc(length > 0 ? length : 1);
	client->length = client->text != NULL ? length : 0;
	if (client->length > 0)
		memcpy(client->text, text, length);
	client->status = status;
	client->type = type;
}

/* Its answer is settled; libmicrohttpd fetches it. */
static void
release(PgraftClient *client)
{
	client->state = PGRAFT_CLIENT_ANSWERED;
	client->deadline = pgraft_httpd_now() + LISTEN_MS;
	MHD_resume_connection(client->connection);
}

static enum MHD_Result
queue_answer(PgraftClient *client)
{
	static const char *const types[] = {
		"text/plain; charset=utf-8", "application/json", "text/plain; version=0.0.4; charset=utf-8",
		"text/html; charset=utf-8"
	};
	struct MHD_Response *response =
		MHD_create_response_from_buffer(client->length, client->text, MHD_RESPMEM_MUST_FREE);
	enum MHD_Result result;

	if (response == NULL)
		return MHD_NO;
	client->text = NULL;
	(void) MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, types[client->type]);
	(void) MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	(void) MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
	if (client->type == PGRAFT_HTTP_PAGE)
		(void) MHD_add_response_header(response, "Content-Security-Policy",
									   "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; connect-src 'self'; frame-ancestors 'none'; base-uri 'none'");
	if (client->status == MHD_HTTP_UNAUTHORIZED)
		(void) MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
									   "Basic realm=\"Patroni\"");
	result = MHD_queue_response(client->connection, (unsigned int) client->status, response);
	MHD_destroy_response(response);
	return result;
}

long long
pgraft_httpd_now(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (long long) now.tv_sec * 1000 + now.tv_nsec / 1000000;
}
