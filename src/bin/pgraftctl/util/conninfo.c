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

void
ctl_append_option(PQExpBuffer text, const char *keyword, const char *value)
{
	/* commands that are printed have enough quotes */
	const char *quote = value[0] == '\0' || strpbrk(value, " \t\n\r\f\v'\\") != NULL ? "'" : "";

	/* an empty password makes libpq prefer the password file to PGPASSWORD */
	if (value[0] == '\0' && strcmp(keyword, "password") != 0)
		return;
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
ctl_with_option(const char *place, const char *name, const char *value)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferStr(text, place);
	ctl_append_option(text, name, value);
	return text->data;
}

char *
ctl_login(PQconninfoOption *options, bool with_password)
{
	static const char *const places[] = {"host", "hostaddr", "port", "target_session_attrs"};
	PQconninfoOption *option;
	PQExpBuffer text = createPQExpBuffer();

	if (options == NULL)
		pg_fatal("out of memory");
	for (option = options; option->keyword != NULL; option++)
	{
		size_t		i = 0;

		while (i < lengthof(places) && strcmp(option->keyword, places[i]) != 0)
			i++;
		if (i == lengthof(places) && option->val != NULL &&
			(with_password || strcmp(option->dispchar, "*") != 0))
			ctl_append_option(text, option->keyword, option->val);
	}
	PQconninfoFree(options);
	return text->data;
}

char *
ctl_place(const char *host, const char *port)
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
