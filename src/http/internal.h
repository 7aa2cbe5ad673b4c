/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the worker "pgraft http" share.
 *
 *		worker.c		its loop
 *		listen.c, child.c	the sockets; the process that talks to clients
 *		answer.c		which path is answered by whom
 *		view.c			what this server is, and what it knows of the others
 *		health.c		health checks
 *		node.c, cluster.c	/patroni; /cluster, /history, /config; in Patroni's form (json.c)
 *		metrics*.c		/metrics
 *		page*.c			"/" for browsers
 *		access.c, change.c	who may change something; switchovers and the like, in a
 *						process of their own
 *		body.c			the JSON body of such a request
 *
 * Everything that is shown comes from shared memory, without a lock that anybody holds for
 * long, without a database and without SQL.  So it works on standbys, while the server
 * starts, and when the cluster has no majority.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HTTP_INTERNAL_H
#define PGRAFT_HTTP_INTERNAL_H

#include "lib/stringinfo.h"
#include "pgraft/display_facts.h"
#include "pgraft/ha.h"
#include "pgraft/health.h"
#include "pgraft/http.h"
#include "pgraft/shmem.h"

/* Patroni's numbers and names of what a server does; those that occur here. */
typedef enum PgraftHttpState
{
	PGRAFT_HTTP_RUNNING = 5,
	PGRAFT_HTTP_STARTING = 6,
	PGRAFT_HTTP_START_FAILED = 8	/* it runs, and cannot follow the primary */
} PgraftHttpState;

typedef enum PgraftHttpRole
{
	PGRAFT_HTTP_UNINITIALIZED = 0,	/* there is no cluster with a primary yet */
	PGRAFT_HTTP_PRIMARY,		/* accepts writes now */
	PGRAFT_HTTP_REPLICA,
	PGRAFT_HTTP_DEMOTED,		/* was the primary, and accepts no writes */
	PGRAFT_HTTP_STANDBY_LEADER	/* the relay of a standby cluster */
} PgraftHttpRole;

/* How commits wait for a standby. */
typedef enum PgraftHttpSync
{
	PGRAFT_HTTP_ASYNC = 0,
	PGRAFT_HTTP_QUORUM,			/* for some of those that it is one of */
	PGRAFT_HTTP_SYNC			/* for all of them, so it has every commit */
} PgraftHttpSync;

typedef struct PgraftHttpView
{
	bool		manages;		/* HA mode; else the document is empty */
	PgraftStatus status;
	PgraftMembers members;
	PgraftHaDocument document;
	PgraftHaLocal local;
	bool		confirmed;		/* a majority has been heard lately */
	uint32		role_changes;	/* their count before the rest was read */
	raft_time	worker_turned;	/* pgraft_monotonic_ms() when the consensus
								 * worker was seen to work, or this one began */
	bool		has_leader;		/* as far as this server knows, somebody
								 * accepts writes */

	/* this server */
	bool		recovers;
	PgraftHttpState state;
	PgraftHttpRole role;
	PgraftHttpSync sync;
	uint32		timeline;		/* 0 = not known yet */
	XLogRecPtr	flushed;		/* primary */
	XLogRecPtr	received;		/* standby, on disk */
	XLogRecPtr	replayed;
	TimestampTz replayed_time;	/* 0 = none */
	bool		paused;			/* replay */
	bool		streams;
	bool		from_archive;
	XLogRecPtr	leader_end;		/* standby: the primary's WAL ends there; 0 =
								 * not known */
} PgraftHttpView;

/* ---- view.c ---- */

/* Reads the current state from shared memory.  The result is static, and valid until the next call. */
extern PgraftHttpView *pgraft_http_read_view(void);

/* Returns the state that is shown for a member. */
extern PgraftDisplayState pgraft_http_display_state(const PgraftHttpView *view, uint32 member);

/* Returns whether this server is shown as streaming.  Health checks route by view->streams instead. */
extern bool pgraft_http_shows_streaming(const PgraftHttpView *view);

/* Returns whether a member is an asynchronous, quorum or synchronous standby. */
extern PgraftHttpSync pgraft_http_sync_of(const PgraftHttpView *view, uint32 member);

/* Returns the name of a member, or its default name if the member is unknown. */
extern const char *pgraft_http_name_of(const PgraftHttpView *view, uint32 member);

/* Returns whether a member is reachable, as far as this server knows. */
extern bool pgraft_http_answers(const PgraftHttpView *view, uint32 member);

/* Returns the status of a member, or NULL if there is no such member. */
extern const PgraftMemberStatus *pgraft_http_status_of(const PgraftHttpView *view, uint32 member);

#define PGRAFT_HTTP_AMBIGUOUS PG_UINT32_MAX

/* Finds a member by its name, or else by its id.  Returns 0 if there is none, or PGRAFT_HTTP_AMBIGUOUS. */
extern uint32 pgraft_http_member_of(const PgraftHttpView *view, const char *name);

/* Converts a timestamp to microseconds since the Unix epoch. */
extern int64 pgraft_http_unix_us(TimestampTz moment);

/* Returns when this server last heard from a majority, in seconds since the Unix epoch, or 0 for never. */
extern int64 pgraft_http_last_confirmed(const PgraftHttpView *view);

/* Returns how long this server has been without a working primary.  It is 0 only while there is one. */
extern int64 pgraft_http_vacancy_ms(const PgraftHttpView *view);

/* ---- health.c ---- */

/* Returns the HTTP status of a health check. */
extern int	pgraft_http_check(const PgraftHttpRequest *request, const PgraftHttpView *view);

/* Returns the HTTP status of /liveness, which fails only if a restart could help. */
extern int	pgraft_http_check_liveness(const PgraftHttpView *view);

/*
 * Returns the HTTP status of /readiness: 200 for the primary, and for a streaming standby within the
 * allowed lag.
 */
extern int	pgraft_http_check_readiness(const PgraftHttpRequest *request,
										const PgraftHttpView *view);

/*
 * Returns until when the result of pgraft_http_check() may be cached for a request without a query,
 * unless a role change is counted.  The clock is pgraft_boottime_us(), and 0 forbids caching.
 */
extern int64 pgraft_http_check_holds_until(const PgraftHttpView *view);

/* ---- tags.c ---- */
/* Returns whether this member has the tag that a check requires.  One without a value is "true". */
extern bool pgraft_http_has_tag(const PgraftHttpView *view, const PgraftHttpTag *tag);

/* Returns false if this member has the tag "noloadbalance". */
extern bool pgraft_http_wants_readers(const PgraftHttpView *view);

/* Appends a member's tags as the object "tags", or nothing if it has none.  NULL means this member. */
extern void pgraft_http_append_tags(StringInfo text, const PgraftHttpView *view,
									const PgraftHaMember *member);

/* ---- json.c: each appends; a name and a value of an object, unless it says otherwise ---- */

/* Appends the comma before an element, unless it is the first. */
extern void pgraft_json_next(StringInfo text);

/* Appends a name without its value. */
extern void pgraft_json_name(StringInfo text, const char *name);

/* Appends a string value without a name. */
extern void pgraft_json_text(StringInfo text, const char *value);

/* Appends a name and a string. */
extern void pgraft_json_string(StringInfo text, const char *name, const char *value);

/* Appends a name and a number. */
extern void pgraft_json_number(StringInfo text, const char *name, uint64 value);

/* Appends a name and a boolean. */
extern void pgraft_json_bool(StringInfo text, const char *name, bool value);

/* Appends a name and true, or nothing if the value is false. */
extern void pgraft_json_true(StringInfo text, const char *name, bool value);

/* Appends a name and a time. */
extern void pgraft_json_time(StringInfo text, const char *name, int64 unix_us, char separator);

/* Appends a time without a name, in UTC and in Python's format. */
extern void pgraft_json_time_value(StringInfo text, int64 unix_us, char separator);

/* ---- node.c ---- */
/* Whose API this is; tools look for it. */
#define PGRAFT_HTTP_PATRONI_VERSION "4.1.4"

/* Appends the JSON object of /patroni. */
extern void pgraft_http_append_node(StringInfo text, const PgraftHttpView *view);

/* ---- cluster.c ---- */
typedef struct PgraftHttpPosition
{
	XLogRecPtr	received;		/* 0 = not known here */
	XLogRecPtr	replayed;
	XLogRecPtr	end;			/* of the primary's WAL */
} PgraftHttpPosition;

/* Returns a standby's WAL positions, as far as this server knows them. */
extern PgraftHttpPosition pgraft_http_position_of(const PgraftHttpView *view, uint32 member);

/* Appends the JSON object of /cluster. */
extern void pgraft_http_append_cluster(StringInfo text, const PgraftHttpView *view);

/* Appends the JSON array of /history. */
extern void pgraft_http_append_history(StringInfo text, const PgraftHttpView *view);

/* Appends the JSON object of /config. */
extern void pgraft_http_append_config(StringInfo text, const PgraftHttpView *view);

/* ---- page.c ---- */

/* Appends the HTML status page. */
extern void pgraft_http_append_page(StringInfo text, PgraftHttpView *view);

/* ---- page_frame.c ---- */

/* The texts of page.css and page.js, which the Makefile embeds */
extern const char pgraft_page_css[];
extern const char pgraft_page_js[];

/* Appends the status page up to <main>.  In the title, `state` follows the cluster's name. */
extern void pgraft_http_begin_page(StringInfo text, const PgraftHttpView *view, const char *state);

/* Appends the status page from </main> on. */
extern void pgraft_http_end_page(StringInfo text, const PgraftHttpView *view);

/* Appends a string, escaped for an element or for an attribute in double quotes. */
extern void pgraft_html_text(StringInfo text, const char *value);

/* Appends one character, escaped in the same way. */
extern void pgraft_html_character(StringInfo text, char character);

/* ---- metrics.c ---- */

/* Appends the text of /metrics. */
extern void pgraft_http_append_metrics(StringInfo text, PgraftHttpView *view);

/* ---- metrics_format.c ---- */

/* Appends the HELP and TYPE lines of a metric.  Its samples must follow. */
extern void pgraft_metric_head(StringInfo text, const char *name, const char *type,
							   const char *help);

/* Appends a sample with one extra label, or with none if `label` is NULL. */
extern void pgraft_metric_sample(StringInfo text, const char *name, const char *label,
								 const char *value, int64 number);

/* Appends a sample.  `labels` alternates names and values, and ends with NULL. */
extern void pgraft_metric_labelled(StringInfo text, const char *name, const char *const *labels,
								   int64 number);

/* Appends a sample in seconds, from microseconds. */
extern void pgraft_metric_seconds(StringInfo text, const char *name, const char *label,
								  const char *value, int64 microseconds);

/* Appends the header and the only sample of a gauge. */
extern void pgraft_metric_gauge(StringInfo text, const char *name, const char *help, int64 number);

/* Appends the header and the only sample of a counter. */
extern void pgraft_metric_counter(StringInfo text, const char *name, const char *help,
								  uint64 number);

/* Appends a whole histogram, from PGRAFT_FSYNC_BUCKETS counts that are not cumulative. */
extern void pgraft_metric_histogram(StringInfo text, const char *name, const char *help,
									const uint64 *counts, uint64 sum_us);

/* ---- metrics_patroni.c, metrics_consensus.c, metrics_ha.c, metrics_health.c ---- */

/* Appends the results of the health checks. */
extern void pgraft_http_append_health_metrics(StringInfo text, const PgraftHttpView *view);

/* Appends the metrics that have Patroni's names. */
extern void pgraft_http_append_patroni_metrics(StringInfo text, const PgraftHttpView *view);

/* Appends the metrics of both modes. */
extern void pgraft_http_append_consensus_metrics(StringInfo text, PgraftHttpView *view);

/* Appends pgraft's own metrics of HA mode. */
extern void pgraft_http_append_ha_metrics(StringInfo text, const PgraftHttpView *view);

/* ---- answer.c ---- */

/* Answers a request that only reads: fills in status, type and text. */
extern void pgraft_http_answer(const PgraftHttpRequest *request, PgraftHttpAnswer *answer,
							   StringInfo text);

/* ---- access.c ---- */

/* Returns the name by which a client was admitted. */
extern const char *pgraft_http_login(const PgraftHttpRequest *request);

/* Returns whether the client may make changes.  If not, fills in status and text. */
extern bool pgraft_http_admit(const PgraftHttpRequest *request, PgraftHttpAnswer *answer,
							  StringInfo text);

/* ---- change.c ---- */

/* Authenticates and begins a request for a change.  A status of 0 means that the answer comes later. */
extern void pgraft_http_change(const PgraftHttpRequest *request, PgraftHttpAnswer *answer,
							   StringInfo text);

/* Returns true when the change in progress has ended.  It then fills *answer and a new *text. */
extern bool pgraft_http_watch_change(PgraftHttpAnswer *answer, StringInfo text);

/* Returns the milliseconds until the next pgraft_http_watch_change(), or -1 if no change is in progress. */
extern long pgraft_http_change_pause(void);

/* Discards the result of a change that a previous worker began. */
extern void pgraft_http_forget_change(void);

/* ---- listen.c ---- */
#define PGRAFT_HTTP_LISTEN_AGAIN_MS 50

/* Opens up to PGRAFT_HTTP_MAX_LISTEN listening sockets, and returns their number. */
extern int	pgraft_http_listen(int *listeners);

/* ---- child.c ---- */
struct PgraftTls;

/*
 * Starts the process that talks to clients, without encryption if tls is NULL.  Returns the worker's
 * end of the socket pair, or logs an error and returns -1.
 */
extern int	pgraft_http_start_child(const int *listeners, int n_listeners, const struct PgraftTls *tls);

#endif							/* PGRAFT_HTTP_INTERNAL_H */
