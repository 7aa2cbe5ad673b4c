/*-------------------------------------------------------------------------
 *
 * log.c
 *	  Prints errors, warnings and remarks, as text or as JSON.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/log.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

static void append_part(const char *key, char **text);

/* What has been said so far of the last error; NULL = errors are text. */
static PQExpBuffer error = NULL;

/* An error can have several of each, but an object has each key once. */
static char *details = NULL;
static char *hints = NULL;

void
ctl_say_errors_as_json(void)
{
	if (error != NULL)
		return;
	error = createPQExpBuffer();
	(void) atexit(ctl_end_error);
}

/* Detail and hint follow in calls of their own, so that the object ends with the next one. */
void
ctl_log(enum pg_log_level level, enum pg_log_part part, const char *format,...)
{
	int			save_errno = errno; /* for %m */
	va_list		arguments;
	char	   *text;
	int			length;

	if (error == NULL)
	{
		va_start(arguments, format);
		pg_log_generic_v(level, part, format, arguments);
		va_end(arguments);
		return;
	}
	va_start(arguments, format);
	length = vsnprintf(NULL, 0, format, arguments);
	va_end(arguments);
	text = pg_malloc((size_t) length + 1);
	errno = save_errno;
	va_start(arguments, format);
	(void) vsnprintf(text, (size_t) length + 1, format, arguments);
	va_end(arguments);
	while (length > 0 && text[length - 1] == '\n')
		text[--length] = '\0';
	if (part == PG_LOG_PRIMARY)
	{
		ctl_end_error();
		append_part(level == PG_LOG_ERROR ? "error" : level == PG_LOG_WARNING ? "warning" : "info", &text);
	}
	else
	{
		char	  **all = part == PG_LOG_DETAIL ? &details : &hints;
		char	   *earlier = *all;

		*all = ctl_keep_memory(earlier != NULL ? psprintf("%s\n%s", earlier, text) : pg_strdup(text));
		pg_free(earlier);
		pg_free(text);
	}
}

void
ctl_end_error(void)
{
	append_part("detail", &details);
	append_part("hint", &hints);
	if (error == NULL || error->len == 0)
		return;
	fprintf(stderr, "%s}\n", error->data);
	resetPQExpBuffer(error);
}

void
ctl_relay_notice(const PGresult *notice)
{
	const char *severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
	const char *message = PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY);
	const char *detail = PQresultErrorField(notice, PG_DIAG_MESSAGE_DETAIL);
	const char *hint = PQresultErrorField(notice, PG_DIAG_MESSAGE_HINT);

	if (error == NULL || severity == NULL || message == NULL)
	{
		ctl_relay_text(PQresultErrorMessage(notice));
		return;
	}
	ctl_log(strcmp(severity, "WARNING") == 0 ? PG_LOG_WARNING : PG_LOG_INFO, PG_LOG_PRIMARY, "%s", message);
	if (detail != NULL)
		ctl_log(PG_LOG_WARNING, PG_LOG_DETAIL, "%s", detail);
	if (hint != NULL)
		ctl_log(PG_LOG_WARNING, PG_LOG_HINT, "%s", hint);
	ctl_end_error();
}

void
ctl_relay_text(const char *text)
{
	if (error == NULL || text[0] == '\0')
	{
		fputs(text, stderr);
		return;
	}
	ctl_log(PG_LOG_WARNING, PG_LOG_PRIMARY, "%s", text);
	ctl_end_error();
}

/* Moves the text, if there is one, into the object of the last error. */
static void
append_part(const char *key, char **text)
{
	if (*text == NULL)
		return;
	appendPQExpBuffer(error, "%s\"%s\": ", error->len == 0 ? "{" : ", ", key);
	ctl_append_json_string(error, *text);
	pg_free(*text);
	*text = NULL;
}

void
ctl_progress(const char *format,...)
{
	va_list		arguments;

	va_start(arguments, format);
	(void) vprintf(format, arguments);
	va_end(arguments);
	fflush(stdout);
}
