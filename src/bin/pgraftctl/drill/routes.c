/*-------------------------------------------------------------------------
 *
 * routes.c
 *	  Finds the addresses behind the application's connection string.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/drill/routes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <netdb.h>
#include <sys/socket.h>

#include "drill/drill.h"

/* for all connections but the application's own; its string overrides them */
#define TIMEOUTS "connect_timeout=3 tcp_user_timeout=5000 keepalives_idle=1 keepalives_interval=1 keepalives_count=5"

static void add_host(CtlDrill *drill, const char *endpoint);
static CtlList addresses_of(const char *host);
static void add_route(CtlDrill *drill, const char *name, const char *host, const char *address,
					  const char *port);
static const char *option_or_empty(const char *conninfo, const char *keyword);

bool
ctl_find_routes(CtlDrill *drill)
{
	const CtlOptions *options = drill->options;
	const char *typed = options->conninfo != NULL ? options->conninfo : "";
	char	   *text;

	/* libpq's own message would quote the password */
	if (!ctl_is_conninfo(typed) && (strchr(typed, '=') != NULL || strstr(typed, "://") != NULL))
		return ctl_fail("invalid connection string in option --dbname");
	text = ctl_is_conninfo(typed) ? ctl_without_option(typed, "") : ctl_with_option("", "dbname", typed);
	text = ctl_with_option(text, "host", options->host);
	text = ctl_with_option(text, "port", options->port);
	text = ctl_with_option(text, "user", options->user);
	drill->conninfo = psprintf("fallback_application_name='pgraftctl drill' %s client_encoding=UTF8", text);
	drill->routes[0].name = "the connection string";
	drill->routes[0].conninfo = psprintf(TIMEOUTS " %s", drill->conninfo);
	drill->n_routes = 1;
	for (CtlListCell *cell = ctl_endpoints_of(ctl_choose_server(text)).head; cell != NULL; cell = cell->next)
		add_host(drill, cell->text);

	/* route 0 already leads to the only address */
	if (drill->n_routes == 2)
		drill->n_routes = 1;
	return true;
}

/* Adds a route for each address of a host.  A name with one address is looked up at each login. */
static void
add_host(CtlDrill *drill, const char *endpoint)
{
	const char *host = option_or_empty(endpoint, "host");
	const char *address = option_or_empty(endpoint, "hostaddr");
	const char *port = option_or_empty(endpoint, "port");
	CtlList		addresses = {NULL, NULL};

	if (address[0] == '\0' && host[0] != '\0' && host[0] != '/' && host[0] != '@')
		addresses = addresses_of(host);
	if (addresses.head == addresses.tail)
		add_route(drill, ctl_address_name(address[0] != '\0' ? address : host, port), host, address, port);
	else
		for (CtlListCell *cell = addresses.head; cell != NULL; cell = cell->next)
			add_route(drill, ctl_address_name(cell->text, port), host, cell->text, port);
}

/* Returns the numeric addresses of a host name.  The list is empty if the name is unknown. */
static CtlList
addresses_of(const char *host)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *all;
	CtlList		addresses = {NULL, NULL};
	char		text[NI_MAXHOST];

	if (getaddrinfo(host, NULL, &hints, &all) != 0)
		return addresses;
	for (const struct addrinfo *one = all; one != NULL; one = one->ai_next)
		if (getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST) == 0 &&
			!ctl_list_has_text(&addresses, text))
			ctl_list_add_text(&addresses, text);
	freeaddrinfo(all);
	return addresses;
}

/* Adds a route that accepts any server.  Empty options override the lists of a service or a variable. */
static void
add_route(CtlDrill *drill, const char *name, const char *host, const char *address, const char *port)
{
	char	   *conninfo = psprintf("%s host='' hostaddr='' port='' target_session_attrs=any %s",
									drill->routes[0].conninfo,
									ctl_with_option(ctl_endpoint(host, port), "hostaddr", address));

	for (int i = 1; i < drill->n_routes; i++)
		if (strcmp(drill->routes[i].name, name) == 0)
			return;
	if (drill->n_routes < CTL_MAX_ROUTES)
		drill->routes[drill->n_routes++] = (CtlRoute) {.name = pg_strdup(name), .conninfo = conninfo};
	else
		ctl_list_add_text(&drill->not_checked,
						  psprintf("%s: the drill tests only the first %d addresses.", name, CTL_MAX_ROUTES - 1));
}

char *
ctl_address_name(const char *host, const char *port)
{
	return psprintf(strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host[0] != '\0' ? host : "local socket",
					port[0] != '\0' ? port : DEF_PGPORT_STR);
}

static const char *
option_or_empty(const char *conninfo, const char *keyword)
{
	const char *value = ctl_option_of(conninfo, keyword);

	return value != NULL ? value : "";
}
