/*-------------------------------------------------------------------------
 *
 * conninfo.c
 *	  Reads and builds connection strings.  Nothing here connects.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/conninfo.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "util/spawn.h"

/*
 * A peer that has vanished is disconnected after 15 seconds, also if nothing is being sent.  A
 * busy server does not run into that: its kernel answers the probes.
 */
#define DEFAULTS "connect_timeout=5 keepalives=1 keepalives_idle=5 keepalives_interval=2" \
	" keepalives_count=5 tcp_user_timeout=15000 fallback_application_name=pgraftctl"

static bool chooses_server(const char *keyword);
static char *read_service(const char *name);

void
ctl_append_option(PQExpBuffer text, const char *keyword, const char *value)
{
	const char *quote;

	/* an empty password makes libpq prefer the password file to PGPASSWORD */
	if (value == NULL || (value[0] == '\0' && strcmp(keyword, "password") != 0))
		return;

	/* commands that are printed have enough quotes */
	quote = value[0] == '\0' || strpbrk(value, " \t\n\r\f\v'\\") != NULL ? "'" : "";
	appendPQExpBuffer(text, "%s%s=%s", text->len > 0 ? " " : "", keyword, quote);
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendPQExpBufferChar(text, '\\');
		appendPQExpBufferChar(text, *value);
	}
	appendPQExpBufferStr(text, quote);
}

char *
ctl_with_option(const char *conninfo, const char *name, const char *value)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferStr(text, conninfo);
	ctl_append_option(text, name, value);
	return ctl_finish_buffer(text);
}

char *
ctl_endpoint(const char *host, const char *port)
{
	return ctl_with_option(ctl_with_option("", "host", host), "port", port);
}

char *
ctl_option_of(const char *conninfo, const char *keyword)
{
	PQconninfoOption *options = conninfo != NULL ? PQconninfoParse(conninfo, NULL) : NULL;
	char	   *value = NULL;

	for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL; option++)
		if (option->val != NULL && strcmp(option->keyword, keyword) == 0)
			value = pg_strdup(option->val);
	PQconninfoFree(options);
	return value;
}

char *
ctl_without_option(const char *conninfo, const char *keyword)
{
	PQconninfoOption *options = PQconninfoParse(conninfo, NULL);
	PQExpBufferData text;

	if (options == NULL)
		return pg_strdup(conninfo);
	initPQExpBuffer(&text);
	for (const PQconninfoOption *option = options; option->keyword != NULL; option++)
		if (option->val != NULL && strcmp(option->keyword, keyword) != 0)
			ctl_append_option(&text, option->keyword, option->val);
	PQconninfoFree(options);
	return ctl_track_memory(text.data);
}

char *
ctl_login(PQconninfoOption *options, bool with_password)
{
	PQExpBufferData text;

	if (options == NULL)
		pg_fatal("out of memory");
	initPQExpBuffer(&text);
	for (const PQconninfoOption *option = options; option->keyword != NULL; option++)
		if (option->val != NULL && !chooses_server(option->keyword) &&
			(with_password || strcmp(option->dispchar, "*") != 0))
			ctl_append_option(&text, option->keyword, option->val);
	PQconninfoFree(options);
	return ctl_track_memory(text.data);
}

static bool
chooses_server(const char *keyword)
{
	return strcmp(keyword, "host") == 0 || strcmp(keyword, "hostaddr") == 0 || strcmp(keyword, "port") == 0 ||
		strcmp(keyword, "target_session_attrs") == 0;
}

CtlList
ctl_endpoints_of(const char *conninfo)
{
	static const char *const keywords[] = {"host", "hostaddr", "port"};
	const char *lists[lengthof(keywords)];
	CtlList		endpoints = {NULL, NULL};

	for (size_t i = 0; i < lengthof(keywords); i++)
		if ((lists[i] = ctl_option_of(conninfo, keywords[i])) == NULL)
			lists[i] = "";
	for (int i = 0;
		 i < Max(Max(ctl_count_items(lists[0]), ctl_count_items(lists[1])), ctl_count_items(lists[2])); i++)
		ctl_list_add_text(&endpoints,
						  ctl_with_option(ctl_endpoint(ctl_item_of(lists[0], i), ctl_item_of(lists[2], i)),
										  "hostaddr", ctl_item_of(lists[1], i)));
	return endpoints;
}

/* The order is libpq's: the string overrides the service, and that the variables. */
char *
ctl_choose_server(const char *conninfo)
{
	static const char *const choices[][2] = {
		{"host", "PGHOST"}, {"hostaddr", "PGHOSTADDR"}, {"port", "PGPORT"},
		{"target_session_attrs", "PGTARGETSESSIONATTRS"}, {"load_balance_hosts", "PGLOADBALANCEHOSTS"}
	};
	const char *named = ctl_option_of(conninfo, "service");
	const char *service = named != NULL ? named : ctl_user_variable("PGSERVICE");
	const char *of_service = service != NULL ? read_service(service) : "";
	char	   *text = ctl_without_option(conninfo, "service");

	if (!ctl_is_conninfo(conninfo))
		return text;
	for (size_t i = 0; i < lengthof(choices); i++)
	{
		const char *keyword = choices[i][0];
		const char *value = ctl_option_of(of_service, keyword);

		/* the address belongs to another host than the one that was typed */
		if (strcmp(keyword, "hostaddr") == 0 && ctl_option_of(conninfo, "host") != NULL &&
			(named == NULL || value == NULL))
			continue;
		if (value == NULL)
			value = ctl_user_variable(choices[i][1]);

		/* an older libpq does not know each keyword */
		if (value != NULL && ctl_option_of(conninfo, keyword) == NULL &&
			ctl_is_conninfo(ctl_with_option("", keyword, value)))
			text = ctl_with_option(text, keyword, value);
	}
	return service != NULL ? ctl_with_option(text, "service", service) : text;
}

/* libpq's message about an invalid string or an unknown service comes with the connection. */
char *
ctl_complete_conninfo(const char *conninfo)
{
	const char *service = ctl_option_of(conninfo, "service");
	const char *of_service = service != NULL ? read_service(service) : "";

	if (!ctl_is_conninfo(conninfo))
		return pg_strdup(conninfo);
	return psprintf(DEFAULTS " %s %s", ctl_login(PQconninfoParse(of_service, NULL), true),
					ctl_without_option(conninfo, of_service[0] != '\0' ? "service" : ""));
}

bool
ctl_has_connect_timeout(const char *conninfo)
{
	const char *service = ctl_option_of(conninfo, "service");

	return ctl_option_of(conninfo, "connect_timeout") != NULL ||
		(service != NULL && ctl_option_of(read_service(service), "connect_timeout") != NULL);
}

bool
ctl_is_loopback(const char *host)
{
	return (strncmp(host, "127.", 4) == 0 && host[strspn(host, "0123456789.")] == '\0') ||
		strcmp(host, "::1") == 0 || strcmp(host, "localhost") == 0;
}

bool
ctl_is_conninfo(const char *text)
{
	PQconninfoOption *options = PQconninfoParse(text, NULL);
	bool		is_valid = options != NULL;

	PQconninfoFree(options);
	return is_valid;
}

/* Returns what a service adds to libpq's defaults.  Only libpq knows all places where it may be defined. */
static char *
read_service(const char *name)
{
	PQconninfoOption *without = PQconndefaults();
	PQconninfoOption *with;
	PQExpBufferData text;

	(void) setenv("PGSERVICE", name, 1);
	with = PQconndefaults();
	(void) unsetenv("PGSERVICE");
	if (with == NULL || without == NULL)
		pg_fatal("out of memory");
	initPQExpBuffer(&text);
	for (int i = 0; with[i].keyword != NULL; i++)
		if (with[i].val != NULL && strcmp(with[i].keyword, "service") != 0 &&
			(without[i].val == NULL || strcmp(with[i].val, without[i].val) != 0))
			ctl_append_option(&text, with[i].keyword, with[i].val);
	PQconninfoFree(with);
	PQconninfoFree(without);
	return ctl_track_memory(text.data);
}
