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
 *		page.c			"/" for browsers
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
	PGRAFT_HTTP_DEMOTED			/* was the primary, and accepts no writes */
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
	bool		pending_restart;	/* a setting has another value in the
									 * files, for then */
} PgraftHttpView;

/* ---- view.c ---- */
/* Static; valid until the next call. */
extern PgraftHttpView *pgraft_http_read_view(void);
extern PgraftHttpSync pgraft_http_sync_of(const PgraftHttpView *view, uint32 member);
extern const char *pgraft_http_name_of(const PgraftHttpView *view, uint32 member);

/* Whether a member can be reached, as far as this server knows. */
extern bool pgraft_http_answers(const PgraftHttpView *view, uint32 member);

/* NULL = there is no such member */
extern const PgraftMemberStatus *pgraft_http_status_of(const PgraftHttpView *view, uint32 member);

/* Finds a member by its name, or else by its id.  Returns 0 if there is none. */
extern uint32 pgraft_http_member_of(const PgraftHttpView *view, const char *name);

/* After the configuration files were read. */
extern void pgraft_http_record_settings(void);

/* Microseconds since the Unix epoch. */
extern int64 pgraft_http_unix_us(TimestampTz moment);

/* When this server last heard that a majority agrees; seconds since the Unix epoch, 0 = never. */
extern int64 pgraft_http_last_confirmed(const PgraftHttpView *view);

/* For how long this server has known of no primary that works; 0 only while there is one. */
extern int64 pgraft_http_vacancy_ms(const PgraftHttpView *view);

/* ---- health.c ---- */
/* HTTP status of a health check. */
extern int	pgraft_http_check(const PgraftHttpRequest *request, const PgraftHttpView *view);
extern int	pgraft_http_check_liveness(const PgraftHttpView *view);
extern int	pgraft_http_check_readiness(const PgraftHttpRequest *request,
										const PgraftHttpView *view);

/*
 * Until when pgraft_http_check() says the same to a request without a query, unless a role
 * change is counted.  By pgraft_boottime_us(); 0 = it may change at any time.
 */
extern int64 pgraft_http_check_holds_until(const PgraftHttpView *view);

/* ---- tags.c ---- */
/* Returns whether this member has the tag that a check requires.  One without a value is "true". */
extern bool pgraft_http_has_tag(const PgraftHttpView *view, const PgraftHttpTag *tag);

/* Returns false if this member has the tag "noloadbalance". */
extern bool pgraft_http_wants_readers(const PgraftHttpView *view);

/* As an object with the name "tags"; nothing if there are none.  NULL = this member's. */
extern void pgraft_http_append_tags(StringInfo text, const PgraftHttpView *view,
									const PgraftHaMember *member);

/* ---- json.c: each appends; a name and a value of an object, unless it says otherwise ---- */
extern void pgraft_json_next(StringInfo text);	/* the comma before an element */
extern void pgraft_json_name(StringInfo text, const char *name);	/* without the value */
extern void pgraft_json_text(StringInfo text, const char *value);	/* a value alone */
extern void pgraft_json_string(StringInfo text, const char *name, const char *value);
extern void pgraft_json_number(StringInfo text, const char *name, uint64 value);
extern void pgraft_json_bool(StringInfo text, const char *name, bool value);
extern void pgraft_json_true(StringInfo text, const char *name, bool value);	/* if it is */
extern void pgraft_json_time(StringInfo text, const char *name, int64 unix_us, char separator);
extern void pgraft_json_time_value(StringInfo text, int64 unix_us, char separator);

/* ---- node.c ---- */
/* Whose API this is; tools look for it. */
#define PGRAFT_HTTP_PATRONI_VERSION "4.1.4"
extern const char *pgraft_http_state_name(PgraftHttpState state);
extern void pgraft_http_append_node(StringInfo text, const PgraftHttpView *view);

/* ---- cluster.c ---- */
typedef struct PgraftHttpPosition
{
	XLogRecPtr	received;		/* 0 = not known here */
	XLogRecPtr	replayed;
	XLogRecPtr	end;			/* of the primary's WAL */
} PgraftHttpPosition;

/* Of a standby. */
extern PgraftHttpPosition pgraft_http_position_of(const PgraftHttpView *view, uint32 member);
extern void pgraft_http_append_cluster(StringInfo text, const PgraftHttpView *view);
extern void pgraft_http_append_history(StringInfo text, const PgraftHttpView *view);
extern void pgraft_http_append_config(StringInfo text, const PgraftHttpView *view);

/* ---- page.c ---- */
extern void pgraft_http_append_page(StringInfo text, PgraftHttpView *view);

/* ---- metrics.c ---- */
extern void pgraft_http_append_metrics(StringInfo text, PgraftHttpView *view);

/* ---- metrics_format.c ---- */
/* A header, and then its samples.  The last three functions write both. */
extern void pgraft_metric_head(StringInfo text, const char *name, const char *type,
							   const char *help);
extern void pgraft_metric_sample(StringInfo text, const char *name, const char *label,
								 const char *value, int64 number);

/* labels: names and values in turn, and then NULL. */
extern void pgraft_metric_labelled(StringInfo text, const char *name, const char *const *labels,
								   int64 number);
extern void pgraft_metric_seconds(StringInfo text, const char *name, const char *label,
								  const char *value, int64 microseconds);
extern void pgraft_metric_gauge(StringInfo text, const char *name, const char *help, int64 number);
extern void pgraft_metric_counter(StringInfo text, const char *name, const char *help,
								  uint64 number);
extern void pgraft_metric_histogram(StringInfo text, const char *name, const char *help,
									const uint64 *counts, uint64 sum_us);

/* ---- metrics_patroni.c, metrics_consensus.c, metrics_ha.c, metrics_health.c ---- */
extern void pgraft_http_append_health_metrics(StringInfo text, const PgraftHttpView *view);
extern void pgraft_http_append_patroni_metrics(StringInfo text, const PgraftHttpView *view);
extern void pgraft_http_append_consensus_metrics(StringInfo text, PgraftHttpView *view);
extern void pgraft_http_append_ha_metrics(StringInfo text, const PgraftHttpView *view);

/* ---- answer.c ---- */
/* Fills status, type and text; for a request that reads. */
extern void pgraft_http_answer(const PgraftHttpRequest *request, PgraftHttpAnswer *answer,
							   StringInfo text);

/* ---- access.c ---- */
/* Whether the client may change something.  If not, fills status and text. */
extern bool pgraft_http_admit(const PgraftHttpRequest *request, PgraftHttpAnswer *answer,
							  StringInfo text);

/* ---- change.c ---- */
/* The same for one that changes something.  Status 0: the answer comes later. */
extern void pgraft_http_change(const PgraftHttpRequest *request, PgraftHttpAnswer *answer,
							   StringInfo text);

/* Returns true when the change that is under way has ended.  It then fills *answer and a new *text. */
extern bool pgraft_http_watch_change(PgraftHttpAnswer *answer, StringInfo text);

/* In how many milliseconds to do that next; -1 = nothing is under way. */
extern long pgraft_http_change_pause(void);
extern void pgraft_http_forget_change(void);

/* ---- listen.c ---- */
#define PGRAFT_HTTP_LISTEN_AGAIN_MS 50
extern int	pgraft_http_listen(int *listeners);

/* ---- child.c ---- */
struct PgraftTls;

/* tls: NULL = no encryption */
extern int	pgraft_http_start_child(const int *listeners, int n_listeners, const struct PgraftTls *tls);

#endif							/* PGRAFT_HTTP_INTERNAL_H */
