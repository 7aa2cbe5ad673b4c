/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the process that talks to HTTP clients share.
 *
 *		serve.c			its loop; what it says to the worker
 *		client.c		connections: slots, deadlines, one request each
 *		recall.c		answers to health checks that are still true
 *		certificate.c	whose certificate a client has
 *		parse.c			pure functions on bytes
 *
 * One process, one thread: libmicrohttpd runs in this loop, and makes no thread.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HTTPD_INTERNAL_H
#define PGRAFT_HTTPD_INTERNAL_H

#include <microhttpd.h>

#include "pgraft/http.h"

#define PGRAFT_HTTPD_MAX_CLIENTS 128

typedef enum PgraftClientState
{
	PGRAFT_CLIENT_FREE = 0,
	PGRAFT_CLIENT_SPEAKS,		/* its request is not complete */
	PGRAFT_CLIENT_TO_FORWARD,	/* not yet forwarded to the worker */
	PGRAFT_CLIENT_FORWARDED,
	PGRAFT_CLIENT_ANSWERED,		/* until it has taken the answer */
	PGRAFT_CLIENT_DROPPED		/* until libmicrohttpd lets go of it */
} PgraftClientState;

/* What a client had sent when it was accepted, or the start of that. */
typedef struct PgraftOpening
{
	size_t		length;
	char		bytes[512];
} PgraftOpening;

typedef struct PgraftClient
{
	PgraftClientState state;
	int			socket;
	long long	deadline;		/* pgraft_httpd_now() */
	struct MHD_Connection *connection;
	bool		has_headers;	/* the headers of its request are there */
	bool		path_has_nul;	/* its path contains %00 */
	bool		speaks_1_0;		/* the version of HTTP */
	bool		opening_is_all; /* of its request, and no more */
	PgraftOpening opening;
	PgraftHttpRequest request;
	bool		too_large;		/* it has its answer, and its body is
								 * discarded */
	/* the response */
	int			status;			/* 0 = not known yet */
	int			type;			/* PgraftHttpType */
	char	   *text;			/* malloc'd */
	size_t		length;
	char		body[PGRAFT_HTTP_MAX_BODY]; /* last, because it is not cleared */
} PgraftClient;

/* ---- client.c ---- */

/* Starts libmicrohttpd.  Returns NULL on failure, with the reason in pgraft_httpd_error. */
extern struct MHD_Daemon *pgraft_httpd_start(const PgraftHttpOptions *options);
extern char pgraft_httpd_error[PGRAFT_HTTP_MESSAGE_SIZE];

/* Accepts one client, and answers it from the cache or passes it to libmicrohttpd. */
extern void pgraft_httpd_accept(struct MHD_Daemon *daemon, int listener);

/* Returns the next client whose request is complete but not yet sent to the worker, or NULL. */
extern PgraftClient *pgraft_httpd_next_to_forward(void);

/* Delivers the worker's answer to its client.  A provisional answer is only stored. */
extern void pgraft_httpd_answer(const PgraftHttpAnswer *answer, const char *text, size_t length);

/* Answers all waiting clients with their provisional answer, or else with 503. */
extern void pgraft_httpd_answer_all(void);

/*
 * Drops clients that have timed out.  Returns the milliseconds until the next deadline, or -1 without
 * clients.
 */
extern long long pgraft_httpd_watch_deadlines(void);

/* Returns the number of clients. */
extern int	pgraft_httpd_count_clients(void);

/* Returns the monotonic clock in milliseconds. */
extern long long pgraft_httpd_now(void);

/* ---- recall.c ---- */
extern const volatile unsigned int *pgraft_httpd_role_changes;	/* NULL = repeat nothing */

/*
 * Caches the answer to a health check, if it may be repeated.  The client must already have its status
 * and text.
 */
extern void pgraft_httpd_remember(const PgraftClient *client, const PgraftHttpAnswer *answer);

/*
 * Answers a new connection from the cache if possible, and fills in *opening.  If it returns false,
 * nothing was consumed from the socket.
 */
extern bool pgraft_httpd_repeat_answer(int fd, PgraftOpening *opening);

/* ---- certificate.c ---- */

/* Sets the function that verifies clients' certificates. */
extern void pgraft_httpd_trust(PgraftHttpIdentify function);

/* Writes the names of a trusted client into PGRAFT_HTTP_MAX_CHAIN bytes.  Returns their length. */
extern size_t pgraft_httpd_read_names(const PgraftClient *client, char *names);

#endif							/* PGRAFT_HTTPD_INTERNAL_H */
