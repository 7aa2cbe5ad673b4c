/*-------------------------------------------------------------------------
 *
 * jobs.c
 *	  Runs each connection of a drill in a process of its own, which sends events through a pipe.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/drill/jobs.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <unistd.h>

#include "mb/pg_wchar.h"

#include "drill/drill.h"

#define HEADER_SIZE offsetof(CtlEvent, text)

/* A client that waited for a full pipe would report an outage. */
#define PIPE_SIZE (1024 * 1024)

static void make_printable(char *text);

/* Signals of the terminal miss the job, because the drill decides when it ends. */
void
ctl_start_job(CtlJob *job, CtlDrill *drill, int route, int (*function) (void *))
{
	*job = (CtlJob) {{.output = CTL_OUTPUT_ANSWER, .lifetime = CTL_LEADS_GROUP}, drill, route, 0};
	ctl_restore_environment(CTL_USER_ENVIRONMENT);
	ctl_spawn_function(&job->child, function, job);
	ctl_set_environment_aside();
	(void) fcntl(job->child.pipe, F_SETPIPE_SZ, PIPE_SIZE);
}

bool
ctl_poll_job(CtlJob *job)
{
	size_t		length;
	bool		has_ended;

	if (job->child.pid == 0)
		return true;
	if (job->taken > 0)
	{
		job->child.text.len -= job->taken;
		memmove(job->child.text.data, job->child.text.data + job->taken, job->child.text.len + 1);
		job->taken = 0;
	}
	do
	{
		length = job->child.text.len;
		has_ended = ctl_await_child(&job->child, 0);
	} while (job->child.text.len > length);
	return has_ended;
}

bool
ctl_next_event(CtlJob *job, CtlEvent *event)
{
	size_t		left = job->child.text.len - job->taken;
	const char *begin;
	const char *end;

	if (left <= HEADER_SIZE)
		return false;
	begin = job->child.text.data + job->taken;
	end = memchr(begin + HEADER_SIZE, '\0', Min(left, sizeof(CtlEvent)) - HEADER_SIZE);
	if (end == NULL)
		return false;
	memcpy(event, begin, (size_t) (end + 1 - begin));
	job->taken += (size_t) (end + 1 - begin);
	return true;
}

void
ctl_kill_job(CtlJob *job)
{
	if (job->child.pid != 0)
		(void) ctl_end_child(&job->child, SIGKILL);
}

void
ctl_send_event(const CtlJob *job, CtlEvent event, const char *text)
{
	strlcpy(event.text, text != NULL ? text : "", sizeof(event.text));
	if (event.kind != CTL_EVENT_SCHEMA)
		make_printable(event.text);
	event.sight.route = event.kind == CTL_EVENT_FOUND ? event.sight.route : job->route;
	event.sight.ended = ctl_now_ms();
	while (write(STDOUT_FILENO, &event, HEADER_SIZE + strlen(event.text) + 1) < 0)
		if (errno != EINTR)
			_exit(CTL_FAILED);
}

/* Keeps the first line of a message, and replaces control characters and what is not UTF-8. */
static void
make_printable(char *text)
{
	text[strcspn(text, "\n")] = '\0';
	while (*text != '\0')
	{
		const unsigned char *bytes = (const unsigned char *) text;
		int			length = pg_utf_mblen(bytes);

		if (strnlen(text, (size_t) length) == (size_t) length && pg_utf8_islegal(bytes, length) &&
			bytes[0] >= ' ' && bytes[0] != 0x7f && (bytes[0] != 0xc2 || bytes[1] >= 0xa0))
			text += length;
		else
			*text++ = '?';
	}
}

/* libpq has no SQLSTATE for a failed login or a broken connection, so these get the standard's. */
bool
ctl_send_error(const CtlJob *job, CtlEventKind kind, PGconn *connection, const PGresult *result)
{
	const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
	const char *severity = PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED);
	const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	CtlEvent	event = {.kind = kind};

	if (state == NULL)
		state = kind == CTL_EVENT_ERROR && result == NULL ? "08001" : "08006";
	strlcpy(event.state, state, sizeof(event.state));
	strlcpy(event.severity, severity != NULL ? severity : "", sizeof(event.severity));
	ctl_send_event(job, event, message != NULL ? message : PQerrorMessage(connection));
	return false;
}
