/*-------------------------------------------------------------------------
 *
 * http.h
 *	  The messages between the two processes of the HTTP service.
 *
 *	"pgraft http"	a background worker (src/http): knows the answers, which come
 *					from shared memory, and parses only the body of an authenticated client
 *	its child		(src/httpd, in the library pgraft_httpd): talks to clients through
 *					libmicrohttpd, and has nothing of PostgreSQL or its shared memory
 *
 * So what a client can break is the child, which the worker replaces.  The worker
 * keeps the listening sockets: while there is no child, clients wait in their queue.
 *
 * Both ends of a socket pair (SOCK_SEQPACKET) send whole messages: PgraftHttpRequest,
 * with the body and the client's names, one way, PgraftHttpAnswer with its text the
 * other way.
 *
 * Plain C, without PostgreSQL's headers.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HTTP_H
#define PGRAFT_HTTP_H

#include <stdbool.h>
#include <stddef.h>

/*
 * The file name without its ending.  It must never be "pgraft_http" again: a running server of
 * release 1.1 loads that file again for each child.  Later ones keep theirs open.
 */
#define PGRAFT_HTTP_LIBRARY "pgraft_httpd"
#define PGRAFT_HTTP_FUNCTION "pgraft_httpd_run"

#define PGRAFT_HTTP_PATH_SIZE 64	/* a longer one is none of ours */
#define PGRAFT_HTTP_NAME_SIZE 64
#define PGRAFT_HTTP_VALUE_SIZE 128
#define PGRAFT_HTTP_MESSAGE_SIZE 256
#define PGRAFT_HTTP_REASON_SIZE 501
#define PGRAFT_HTTP_MAX_TAGS 8
#define PGRAFT_HTTP_MAX_BODY 4096
#define PGRAFT_HTTP_MAX_CHAIN (100 * 1024)	/* bytes, as between members; also
											 * bounds the names */
#define PGRAFT_HTTP_MAX_LISTEN 16
#define PGRAFT_HTTP_MAX_TEXT (128 * 1024)	/* of an answer */

typedef enum PgraftHttpMethod
{
	PGRAFT_HTTP_OTHER = 0,
	PGRAFT_HTTP_GET,
	PGRAFT_HTTP_HEAD,
	PGRAFT_HTTP_OPTIONS,
	PGRAFT_HTTP_POST,
	PGRAFT_HTTP_PUT,
	PGRAFT_HTTP_PATCH,
	PGRAFT_HTTP_DELETE
} PgraftHttpMethod;

typedef struct PgraftHttpTag
{
	char		name[PGRAFT_HTTP_NAME_SIZE];
	char		value[PGRAFT_HTTP_VALUE_SIZE];
} PgraftHttpTag;

/* Which keys the body of a request may have. */
typedef enum PgraftHttpKeys
{
	PGRAFT_HTTP_NO_KEYS = 0,
	PGRAFT_HTTP_SWITCHOVER_KEYS,	/* also of a failover */
	PGRAFT_HTTP_CONFIG_KEYS,
	PGRAFT_HTTP_RESTART_KEYS,
	PGRAFT_HTTP_REINITIALIZE_KEYS
} PgraftHttpKeys;

#define PGRAFT_HTTP_ONLY_PAUSE \
	"only \"pause\" can be changed here: use pgraftctl config or ALTER SYSTEM for settings"

/* The body of a request that changes something.  An absent or null value is false or "". */
typedef struct PgraftHttpBody
{
	int			error;			/* HTTP status; 0 = the body can be used */
	char		fault[PGRAFT_HTTP_MESSAGE_SIZE];	/* the reason for that
													 * status */
	bool		present;		/* there is an object */
	bool		has_keys;		/* other than "reason" */
	bool		pause;
	bool		force;
	bool		restart_pending;
	bool		from_leader;
	char		role[PGRAFT_HTTP_VALUE_SIZE];
	char		leader[PGRAFT_HTTP_VALUE_SIZE];
	char		candidate[PGRAFT_HTTP_VALUE_SIZE];
	char		scheduled_at[PGRAFT_HTTP_VALUE_SIZE];
	char		reason[PGRAFT_HTTP_REASON_SIZE];
} PgraftHttpBody;

typedef struct PgraftHttpRequest
{
	unsigned int number;		/* the answer bears it; 0 = a message for the
								 * server log */
	int			method;			/* PgraftHttpMethod */
	char		path[PGRAFT_HTTP_PATH_SIZE];	/* decoded, with its first
												 * slash */
	/* the query */
	char		parameter[PGRAFT_HTTP_NAME_SIZE];	/* name of the first; "" =
													 * none */
	char		query_fault[PGRAFT_HTTP_MESSAGE_SIZE];	/* "" = it can be read */
	bool		lag_given;
	unsigned long long lag;		/* bytes */
	bool		write_mode;		/* mode=write */
	char		replication_state[PGRAFT_HTTP_NAME_SIZE];	/* "" = not given */
	int			n_tags;
	PgraftHttpTag tags[PGRAFT_HTTP_MAX_TAGS];	/* tag_NAME=VALUE */
	/* the client */
	char		address[PGRAFT_HTTP_NAME_SIZE]; /* "" if it only reads */
	bool		encrypted;
	bool		local;			/* from an address of the loopback interface */
	bool		wants_page;		/* prefers HTML: a browser */
	char		user[PGRAFT_HTTP_NAME_SIZE];	/* Basic authentication; "" =
												 * none */
	char		password[PGRAFT_HTTP_VALUE_SIZE];
	const char *names;			/* of a trusted certificate, each with a NUL;
								 * the worker sets both */
	size_t		names_length;
	bool		length_known;	/* by Content-Length or Transfer-Encoding */
	const char *body;			/* ends with a NUL; the worker sets it */
	size_t		body_length;
	char		message[PGRAFT_HTTP_MESSAGE_SIZE];	/* number = 0 */
} PgraftHttpRequest;

typedef enum PgraftHttpType
{
	PGRAFT_HTTP_TEXT = 0,
	PGRAFT_HTTP_JSON,
	PGRAFT_HTTP_METRICS,
	PGRAFT_HTTP_PAGE
} PgraftHttpType;

/* The text follows, without a NUL. */
typedef struct PgraftHttpAnswer
{
	unsigned int number;
	int			status;
	int			type;			/* PgraftHttpType */
	bool		provisional;	/* to be sent only if the worker ends before
								 * the next one */
	/* for health checks; see src/httpd/recall.c */
	unsigned int role_changes;	/* their count before the worker looked */
	long long	holds_until;	/* CLOCK_BOOTTIME in us; 0 = do not repeat */
} PgraftHttpAnswer;

/* Verifies a client's chain in the child: see pgraft_tls_identify(). */
typedef size_t (*PgraftHttpIdentify) (const unsigned char *chain, size_t length, char *names, size_t size);

typedef struct PgraftHttpOptions
{
	size_t		size;			/* PGRAFT_HTTP_SIZES of the server's library */
	int			worker;			/* our end of the socket pair */
	int			n_listen;
	int			listen[PGRAFT_HTTP_MAX_LISTEN]; /* non-blocking */
	char	   *certificate;	/* PEM; NULL = no TLS */
	char	   *key;
	char	   *ca_certificates;
	PgraftHttpIdentify identify;
	const volatile unsigned int *role_changes;	/* NULL = not counted */
} PgraftHttpOptions;

#define PGRAFT_HTTP_SIZES (sizeof(PgraftHttpOptions) + sizeof(PgraftHttpRequest) + sizeof(PgraftHttpAnswer))

/* ---- src/httpd/serve.c ---- */
/* Serves clients until the worker has gone.  Returns an exit status. */
typedef int (*PgraftHttpdRun) (const PgraftHttpOptions *options);

/* Serves clients until the worker is gone.  This is the entry point of the library. */
extern int	pgraft_httpd_run(const PgraftHttpOptions *options);

/* ---- src/httpd/parse.c: pure ---- */

/*
 * Adds one decoded parameter to the query fields of the request, whose path must be set.  An invalid
 * parameter sets query_fault.  Name and value must each be followed by a NUL.
 */
extern void pgraft_http_parse_parameter(const char *name, size_t name_length, const char *value,
										size_t value_length, PgraftHttpRequest *request);

/* Stores a decoded login.  Leaves user and password empty if either is NULL or too long. */
extern void pgraft_http_set_login(const char *user, const char *password, PgraftHttpRequest *request);

/* Returns whether the Accept header prefers HTML to JSON. */
extern bool pgraft_http_prefers_page(const char *accept);

/* ---- src/http/body.c ---- */

/* Parses a JSON body into *body.  The `length` bytes must be followed by a NUL. */
extern void pgraft_http_parse_body(const char *data, size_t length, PgraftHttpKeys group,
								   PgraftHttpBody *body);

/* ---- src/http/change.c: for the server's start ---- */

/* Returns the size of the HTTP service's shared memory. */
extern size_t pgraft_http_shmem_size(void);

/* Creates the HTTP service's shared memory, or attaches to it. */
extern void pgraft_http_create_shmem(void);

#endif							/* PGRAFT_HTTP_H */
