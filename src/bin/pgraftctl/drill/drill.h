/*-------------------------------------------------------------------------
 *
 * drill.h
 *	  pgraftctl drill: tests that a failover loses nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DRILL_H
#define PGRAFTCTL_DRILL_H

#include "cli/command.h"
#include "cli/options.h"
#include "drill/ledger.h"
#include "util/spawn.h"

extern const CtlCommand ctl_cmd_drill;

typedef enum CtlEventKind
{
	CTL_EVENT_SENT = 0,			/* a writer sends its next commit */
	CTL_EVENT_ACKNOWLEDGED,
	CTL_EVENT_REFUSED,			/* that commit got an error, or no answer */
	CTL_EVENT_ERROR,			/* anything else has failed */
	CTL_EVENT_CONNECTED,		/* the text is the server's address */
	CTL_EVENT_READ,				/* the text identifies the server */
	CTL_EVENT_ANSWERED,			/* the same, but without a sight */
	CTL_EVENT_CREATED,			/* a job commits the creation of the table */
	CTL_EVENT_NOT_CREATED,		/* or cannot create it */
	CTL_EVENT_SCHEMA,			/* the text is its quoted name */
	CTL_EVENT_HINT,				/* for the last error */
	CTL_EVENT_NOTE,
	CTL_EVENT_FOUND				/* rows from newest[0] to newest[1] */
} CtlEventKind;

/* What a job tells the drill's own process. */
typedef struct CtlEvent
{
	CtlEventKind kind;
	CtlSight	sight;
	char		state[6];
	char		severity[8];
	char		text[512];		/* must be last: only its used part is sent */
} CtlEvent;

/* A child process that talks to a server.  It may hang, so the drill's own process has no connection. */
typedef struct CtlJob
{
	CtlChild	child;
	struct CtlDrill *drill;
	int			route;
	size_t		taken;			/* bytes of its output */
} CtlJob;

typedef struct CtlRoute
{
	char	   *name;			/* for the user */
	char	   *conninfo;		/* with default timeouts */
	CtlJob		writer;
	CtlJob		reader;
	char		server[32];		/* that has answered last; "" = none */
	int64		server_since;
	int64		answered_at;
	int64		unchecked_ms;	/* for which its reader had no answer */
	char		obstacle[256];	/* why the table cannot be created there */
} CtlRoute;

/* The errors of route 0 with one SQLSTATE. */
typedef struct CtlErrorCount
{
	char		state[6];
	char	   *message;		/* of the first one */
	int			count;
	int			outage;			/* in which the last one came */
} CtlErrorCount;

typedef struct CtlTourStop
{
	char	   *id;
	char	   *name;
	const char *outcome;		/* "done", "failed", "unknown" or "skipped" */
} CtlTourStop;

/* The switchovers.  The last stop is the member that was the primary at first. */
typedef struct CtlTour
{
	CtlOptions	admin;
	char	   *cluster;		/* its number; NULL = there is no tour */
	CtlTourStop *stops;
	int			n_stops;
	int			current;
	CtlChild	child;
	int			acknowledged;	/* commits of route 0 before that child ended */
	int64		resting_since;
} CtlTour;

typedef struct CtlDrill
{
	const CtlOptions *options;
	char	   *conninfo;		/* as the user gave it */
	CtlRoute	routes[CTL_MAX_ROUTES];
	int			n_routes;
	char	   *name;			/* of the table */
	char	   *label;			/* its comment */
	char	   *table;			/* quoted, with its schema; NULL = not chosen */
	int64		began;
	int64		began_unix_ms;
	int64		ended;
	CtlLedger	ledger;
	int			acknowledged;	/* so far, by route 0 */
	int			n_errors;
	CtlErrorCount *errors;
	int			n_states;
	char		server[256];	/* to which route 0 is connected */
	bool		has_two_servers;	/* answered at the same time */
	bool		was_recreated;	/* the table */
	const char *doubt;			/* why the drill cannot pass; NULL = it can */
	CtlTour		tour;
	CtlList		not_checked;
	CtlList		notes;
} CtlDrill;

/* ---- jobs.c ---- */

/* Starts a process that calls the function with the job, and has the user's PG* variables. */
extern void ctl_start_job(CtlJob *job, CtlDrill *drill, int route, int (*function) (void *));

/* Reads what the job has sent.  Returns true if it has ended, or was never started. */
extern bool ctl_poll_job(CtlJob *job);

/* Copies the next event that ctl_poll_job() has read.  Returns false if there is none. */
extern bool ctl_next_event(CtlJob *job, CtlEvent *event);

/* Kills the job if it runs.  Its events can still be taken. */
extern void ctl_kill_job(CtlJob *job);

/* The rest is for the job's own process. */

/* Sends an event, with the job's route and the current time.  The text may be NULL. */
extern void ctl_send_event(const CtlJob *job, CtlEvent event, const char *text);

/* Sends the error of a result, or with NULL that of the connection.  Returns false. */
extern bool ctl_send_error(const CtlJob *job, CtlEventKind kind, PGconn *connection, const PGresult *result);

/* ---- routes.c ---- */

/* Builds the connection string and the routes from the options.  Returns false after an error message. */
extern bool ctl_find_routes(CtlDrill *drill);

/* Returns "host:port". */
extern char *ctl_address_name(const char *host, const char *port);

/* ---- table.c ---- */

/* The drill's statements do not depend on the search path. */
#define CTL_EQUALS " OPERATOR(pg_catalog.=) "

/* A transaction that began on a standby stays read-only after a promotion. */
#define CTL_IS_WRITABLE "(NOT pg_catalog.pg_is_in_recovery() AND" \
	" NOT pg_catalog.current_setting('transaction_read_only')::pg_catalog.bool)"

/* Chooses the name and the comment of the table. */
extern void ctl_name_table(CtlDrill *drill);

/* Creates the table.  Returns false after it has sent the reason.  Another client may have been faster. */
extern bool ctl_create_table(const CtlJob *job, PGconn *connection);

/* These jobs exit with CTL_OK after a success. */

/* Chooses the schema, removes what earlier drills have left, and creates the table. */
extern int	ctl_prepare_job(void *argument);

/* Reads all rows in a transaction that also commits one, and retries until that succeeds. */
extern int	ctl_check_job(void *argument);

/* Drops the table, and what earlier drills have left.  Exits with CTL_MISSING on a read-only server. */
extern int	ctl_drop_job(void *argument);

/* ---- clients.c ---- */

/* These jobs write or read until they get SIGTERM. */
extern int	ctl_writer_job(void *argument);
extern int	ctl_reader_job(void *argument);

/* ---- watch.c ---- */

extern void ctl_start_clients(CtlDrill *drill);

/* Enters what the clients have sent into the ledger, and prints the progress. */
extern void ctl_watch_clients(CtlDrill *drill, bool is_ending);

/* Stops the clients, and closes the ledger. */
extern void ctl_stop_clients(CtlDrill *drill);

/* ---- tour.c ---- */

/* Finds the members to switch over to, and asks the user.  Returns false after an error message. */
extern bool ctl_plan_tour(CtlDrill *drill, const char *admin);

/* Begins the next switchover if it is time.  Returns false once none is running, and none will follow. */
extern bool ctl_continue_tour(CtlDrill *drill, bool is_ending);

/* Gives up a running switchover, and records what the tour has left undone. */
extern void ctl_end_tour(CtlDrill *drill);

/* ---- report.c ---- */

/* Prints a line of progress: to stdout, or to stderr if the report is JSON. */
extern void ctl_tell_progress(const CtlDrill *drill, const char *format,...)
			__attribute__((format(printf, 2, 3)));

/* Returns milliseconds as seconds, with a decimal point in any locale. */
extern char *ctl_in_seconds(int64 ms);

/* Adds a sentence to a list of the report, unless it is there. */
extern void ctl_add_remark(CtlList *list, const char *text);

/* Prints the report, and returns the exit code. */
extern int	ctl_report_drill(CtlDrill *drill);

#endif							/* PGRAFTCTL_DRILL_H */
