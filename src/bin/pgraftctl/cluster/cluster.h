/*-------------------------------------------------------------------------
 *
 * cluster.h
 *	  Connections and queries, and what they find out about the members and the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_H
#define PGRAFTCTL_CLUSTER_H

#include "pgraft/floor.h"
#include "pgraft/codes.h"
#include "pgraft/task_policy.h"

#include "cli/options.h"

/* ---- connection.c ---- */

/* Lost sessions are opened again for so long.  A server that changes its role is back within a second. */
#define CTL_RECONNECT_MS 10000

/*
 * Opens the user's first connection, which the options and the PG* variables choose.  If they
 * name no database, it finds one with the extension.  Returns NULL after an error message, also if the
 * server's library is too old.
 */
extern PGconn *ctl_connect(const CtlOptions *options);

/*
 * Like ctl_connect(), but goes on to the next host if one refuses the login or lacks the extension.  Sets
 * *conninfo to the string with all hosts.
 */
extern PGconn *ctl_connect_to_any_host(const CtlOptions *options, const char **conninfo);

/* Returns whether an item of ctl_endpoints_of() is the host that the connection has tried last. */
extern bool ctl_is_connected_to(PGconn *connection, const char *endpoint);

/* Like ctl_connect(), to the server of a connection string alone. */
extern PGconn *ctl_connect_to_extension(const char *conninfo);

/*
 * Tries once to connect to one server, and prints no message.  Never returns NULL: see PQstatus(),
 * ctl_is_silent() and ctl_reason().  Returns early if ctl_end_requested is set.
 */
extern PGconn *ctl_connect_within(const char *conninfo, int seconds);

/* Like ctl_connect_within(), for the console of PgBouncer, which takes no session settings. */
extern PGconn *ctl_connect_to_console(const char *complete, int seconds);

/*
 * Retries a connection that was refused.  Returns true if waiting helps: the server has no free
 * connection, is starting, or accepts this one.
 */
extern bool ctl_is_busy(const char *conninfo);

typedef enum CtlLoginError
{
	CTL_WRONG_PASSWORD,
	CTL_SERVER_IS_BUSY,			/* it is full, starts or stops */
	CTL_NOT_AUTHORIZED,			/* by pg_hba.conf, or for lack of LOGIN */
	CTL_OTHER_LOGIN_ERROR
} CtlLoginError;

/* Returns why a login with PQERRORS_SQLSTATE has failed.  Of several causes, the first listed counts. */
extern CtlLoginError ctl_login_error(const PGconn *connection);

/* Like ctl_connect_within(), with a long deadline.  Returns NULL after an error message. */
extern PGconn *ctl_connect_string(const char *conninfo);

/* Adds a hint to the error for a failed connection, if another service has that host and port. */
extern void ctl_hint_at_port(const char *endpoint);

/* Closes the connection and opens it again. */
extern void ctl_reset(PGconn *connection);

/* Returns whether a server accepts connections, within a few seconds. */
extern PGPing ctl_ping(const char *conninfo);

/* Returns the options with which the user of a connection can log in to other members. */
extern char *ctl_login_of(PGconn *connection);

/* Returns the options that lead to the same server again. */
extern char *ctl_endpoint_of(PGconn *connection);

/* Returns the string for another database of that server, without its default role or event triggers. */
extern char *ctl_database_conninfo(PGconn *connection, const char *name, const char *options);

/*
 * Returns the name of a database of that server that has the extension, or NULL.  Sets *refusal to the
 * reason why a database could not be searched, or to NULL.
 */
extern char *ctl_find_extension(PGconn *connection, const char **refusal);

/* ---- dial.c; see also dial.h ---- */

/*
 * Begins a connection that the caller continues with PQconnectPoll(), and gives its own deadline and
 * session settings.  The string is the result of ctl_complete_conninfo().  Never returns NULL.
 */
extern PGconn *ctl_begin_connection(const char *complete);

/* ---- session.c ---- */

/* Overrides the defaults of the role and the database in a new session, and finds the extension. */
extern void ctl_settle_session(PGconn *connection, int seconds);

/*
 * Stops sending settings to a session behind a connection pooler, because its other clients would get them
 * too.  The caller's queries must then work with any search path.
 */
extern void ctl_allow_poolers(void);

/*
 * Turns the server's warning that the role may read no key of a prefix into an error message.  The query
 * still succeeds, so the caller must call ctl_prefix_was_denied() before it uses the result.
 */
extern void ctl_fail_at_denied_prefix(void);

/* Returns whether that error message was printed. */
extern bool ctl_prefix_was_denied(void);

/* Lets the query take the changes that the server pushes, or with NULL ends that. */
struct CtlQuery;
extern void ctl_push_changes_to(PGconn *connection, struct CtlQuery *question);

/* Returns true if a connection pooler is in between, or the server does not answer. */
extern bool ctl_is_pooled(PGconn *connection, int seconds);

/* Closes the connection, which may be NULL, when the program exits.  The caller may close it earlier. */
extern void ctl_close_at_exit(PGconn *connection);

/* Looks up the schema of the extension again, after CREATE EXTENSION. */
extern void ctl_find_schema(PGconn *connection);

/*
 * Sends the settings for a session that is never idle for long, and returns at once.  The last result
 * has the row for ctl_store_schema(), or none.
 */
extern bool ctl_begin_settling(PGconn *connection);

/* ---- schema.c ---- */

/* Returns whether the schema of the extension is stored with the connection. */
extern bool ctl_knows_schema(PGconn *connection);

/* Returns the query with that schema before the names of the extension's functions and views. */
extern char *ctl_full_names(PGconn *connection, const char *sql);

/* Stores a row with the extension's quoted schema and its version with the connection. */
extern void ctl_store_schema(PGconn *connection, const PGresult *row);

/* Returns that version, or "" if the database lacks the extension. */
extern const char *ctl_objects_version(PGconn *connection);

/* ---- deadline.c ---- */

/* How long a server gets for a login or an answer */
#define CTL_PROBE_SECONDS 2		/* to notice a frozen server soon */
#define CTL_ANSWER_SECONDS 5	/* the usual limit */
#define CTL_SLOW_SECONDS 10		/* for a server that may be under load */
#define CTL_LONG_SECONDS 30		/* where a failure would waste much work */
#define CTL_COMMAND_SECONDS 60	/* longer than the server's own timeouts */

/*
 * The limit for a statement that the command cannot do without: the time given to
 * ctl_allow_statements() and 30 s more, or a few seconds after a signal.
 */
#define CTL_USER_TIMEOUT PG_INT32_MIN

/* Sets the user's part of CTL_USER_TIMEOUT. */
extern void ctl_allow_statements(int seconds);

/* Returns the timeout for a statement within a wait.  It gets a moment even after the deadline. */
extern int	ctl_seconds_left(const CtlWait *wait);

/*
 * The silent query: sends it and returns its last result, which may be an error.  Returns NULL if none
 * comes in time, and the connection is of no use then.  Prints no message.
 */
extern PGresult *ctl_try_query(PGconn *connection, const char *sql, int n_params,
							   const char *const *params, int seconds);

/* Gives a server that is silent more time for the answer to ctl_try_query(). */
extern PGresult *ctl_await_answer(PGconn *connection, int seconds);

/* Like ctl_try_query(), for n statements in one string.  Returns the number of results that came. */
extern int	ctl_try_batch(PGconn *connection, const char *sql, int seconds, int n, PGresult **answers);

/*
 * These free a result, which may be NULL or an error.  They return a copy of its first value or else NULL,
 * the same with "" in place of NULL, and whether the statement has succeeded.
 */
extern char *ctl_value(PGresult *result);
extern char *ctl_value_or_empty(PGresult *result);
extern bool ctl_succeeded(PGresult *result);

/* Returns the next result of a query that was sent, or NULL if none comes in time. */
extern PGresult *ctl_next_result(PGconn *connection, int seconds);

/* Waits for these events of poll().  Returns false at the deadline, or if ctl_end_requested is set. */
extern bool ctl_await_socket(PGconn *connection, int events, int64 deadline);

/* Returns true if the server has neither answered nor refused in time. */
extern bool ctl_is_silent(PGconn *connection);

/* Returns why the connection is not open, or a query has no answer. */
extern const char *ctl_reason(PGconn *connection);

/* ---- query.c ---- */

/* As the argument `code` of a query: if the query fails, the program exits with its exit code. */
#define CTL_OR_EXIT ((int *) -1)

/*
 * The strict query: runs a statement once, with CTL_USER_TIMEOUT.  Returns its result, or NULL after an
 * error message.  Stores the exit code in *code, unless that is NULL or CTL_OR_EXIT.
 */
extern PGresult *ctl_query(PGconn *connection, const char *sql, int n_params,
						   const char *const *params, int *code);

/*
 * The retrying query: like ctl_query(), for a query that changes nothing.  If the session ends, as
 * all do when a server's role changes, the query is retried in a new one.
 */
extern PGresult *ctl_read(PGconn *connection, const char *sql, int n_params,
						  const char *const *params, int *code);

/* Like ctl_read(), for n queries in one session.  Returns the exit code, and no answers after an error. */
extern int	ctl_read_batch(PGconn *connection, const char *const *questions, int n, PGresult **answers);

/*
 * Reads rows and prints them; as JSON and YAML they are an array of objects.  The text `nothing`, which may
 * be NULL, replaces an empty table.  Returns the number of rows.  Exits if the query fails.
 */
extern int	ctl_print_query(PGconn *connection, const char *sql, CtlFormat format, const char *nothing);

/* Returns false after an error message if the role of the session is no superuser. */
extern bool ctl_check_superuser(PGconn *connection);

/*
 * Frees the result of a call, and prints "Nothing to do" if its value is false.  Otherwise prints `done`, or
 * the value if that is NULL.  Prints nothing for a NULL result.
 */
extern void ctl_print_outcome(PGresult *result, const char *done);

/* Repeats a query until its only value is true.  Returns false after an error message. */
extern bool ctl_wait_until(PGconn *connection, const char *sql, int seconds,
						   const char *waiting_for);

/* Prints the error of a result, which may be NULL.  Returns the exit code that its SQLSTATE calls for. */
extern int	ctl_report(PGconn *connection, const PGresult *result);

/* Returns true if the result is an error whose SQLSTATE begins with this text. */
extern bool ctl_has_state(const PGresult *result, const char *beginning);

/* ---- hints.c ---- */

/* Returns the hint for an error of the server, or NULL.  Its commands connect as this connection does. */
extern const char *ctl_hint_of(PGconn *connection, const PGresult *error);

/* ---- member_state.c ---- */

/* What a server reports in pgraft.member_state (src/sql/member_state.c). */
typedef struct CtlState
{
	char	   *reason;			/* why it does not say, and nothing else is
								 * set */
	char	   *node;
	char	   *role;
	bool		writes;
	bool		follows;
	int			primary;		/* its id; 0 = the server knows of none */
	uint64		primary_of;
	uint64		relay_of;
	uint32		timeline;
	uint32		checkpoint_timeline;
	char	   *cluster;		/* its number */
	bool		removed;		/* it has learned that it is not a member any
								 * more */
	bool		foreign_cluster;	/* there is another cluster of this name */
	char	   *ids;			/* of the members, their memberships, where
								 * they are */
	char	   *incarnations;
	char	   *hosts;
	char	   *ports;
	char	   *losses;
	char	   *lineage;
	uint64		promoted_behind;
	char	   *working;		/* only for the session of a copy */
	char	   *turn;			/* only for a repairer */
	char	   *awaits;
	PgraftStopAnswer stop;
	int			obstacle;		/* PgraftStopObstacle */
	bool		has_other_database; /* than the cluster, as after an upgrade */
	bool		is_kept;		/* it is the one from before that upgrade */
	bool		is_lossless;	/* and lacks no commit */
	int			proxy_timeout;	/* seconds; 0 = there is no proxy */
	int			format_version;
	bool		is_standby_cluster;
	PgraftHaOrder order;		/* the last one of a restore */
	uint32		used_timeline;
} CtlState;

/*
 * Connects to a database if one admits us, and otherwise for replication.  `conninfo` may name another
 * database than "postgres".  Prints no message, and never returns NULL: see PQstatus().
 */
extern PGconn *ctl_connect_to_member(const char *conninfo);

/* These are its parts: the time limit, and the second attempt after a connection was refused. */
extern int	ctl_member_connect_seconds(void);
extern PGconn *ctl_retry_for_replication(PGconn *connection, const char *conninfo);

/* Like ctl_is_busy(), after ctl_connect_to_member() was refused. */
extern bool ctl_member_is_busy(const char *conninfo);

/*
 * Adjusts the time limit of ctl_connect_to_member() after a search for the primary.  It doubles, up to a
 * maximum, if none was found and a server was silent.  Success resets it.
 */
extern void ctl_adapt_connect_timeout(bool found, bool somebody_silent);

/* Reads the server's state.  Returns false, with state->reason, if the server does not report it. */
extern bool ctl_query_state(PGconn *connection, int seconds, CtlState *state);

/* ---- local_member.c ---- */

/* What a poll of the local server has found. */
typedef struct CtlOwn
{
	bool		answers;		/* it accepts connections, perhaps not ours */
	bool		silent;			/* it accepts a connection, but hangs */
	char	   *role;			/* as of pg_stat_pgraft_ha; NULL = it does not
								 * say */
	char	   *reason;			/* why not; NULL = it starts, ends or is about
								 * to */
	uint32		timeline;		/* of its WAL */
	bool		is_primary;		/* with a lease */
	bool		is_relay;		/* of a standby cluster */
	bool		follows;		/* receives WAL */
	bool		needs_repair;	/* a rewind or a clone */
	bool		is_inactive;	/* it has failed, or is a witness */
	bool		removed;		/* see CtlState */
	bool		foreign_cluster;
} CtlOwn;

/*
 * Connects to the server of a data directory: as our own user through its socket, or else as the member's
 * role.  Returns NULL while it accepts no connections, and otherwise a connection that may have failed.
 */
extern PGconn *ctl_connect_to_own(const char *data_directory);

/* Returns the host and port of the running server, as a connection string. */
extern char *ctl_own_endpoint(const char *data_directory);

/* Sets host and port to those of the server that --pgdata or --cluster names.  Returns the exit code. */
extern int	ctl_choose_local_server(CtlOptions *options);

/* These are its parts.  The first returns the exit code, and the second needs a running server. */
extern int	ctl_find_local_server(CtlOptions *options);
extern void ctl_use_local_server(CtlOptions *options);

/* Like ctl_command(), with the options that connect to the running server of this data directory. */
extern char *ctl_own_command(const char *data_directory, const char *command);

/* Polls the server of a data directory for its role.  The connection stays open for the next call. */
extern void ctl_poll_own(const char *data_directory, CtlOwn *own);

/* Returns primary_conninfo without the options that choose a server, or "". */
extern char *ctl_read_login(const char *data_directory);

/* Returns the socket directory and port of the member's own server, as a connection string. */
extern char *ctl_local_endpoint(const CtlOptions *options);

/* Returns the same with database and role, for a superuser's connection. */
extern char *ctl_local_conninfo(const CtlOptions *options);

/* Takes the port of an existing database unless --pg-port was given, so that clients find it. */
extern void ctl_keep_port(CtlOptions *options);

/* Like ctl_poll_own().  Returns false after an error message if the server does not report its role. */
extern bool ctl_require_role(const char *data_directory, CtlOwn *own);

/* ---- checkpoint.c ---- */

/* A stop is put off by at most so much for a checkpoint. */
#define CTL_CHECKPOINT_SECONDS 30

/* Lets a server that accepts connections write a checkpoint.  Waits for at most `seconds` or that limit. */
extern void ctl_checkpoint_before_stop(const char *data_directory, int seconds);

/* Does the same for a member that has accepted a restart, unless it is a primary with other members. */
extern void ctl_checkpoint_for_task(const char *data_directory);

/* Runs CHECKPOINT.  Returns false if that fails, or takes longer and leaves the connection silent. */
extern bool ctl_checkpoint(PGconn *connection, int seconds);

/* ---- members.c ---- */

/*
 * Like ctl_connect(), but exits if that or ctl_check_objects() fails, or if the argument CLUSTER names
 * another cluster.  The connection is closed at exit, unless the caller has closed it.
 */
extern PGconn *ctl_connect_to_cluster(const CtlOptions *options);

/*
 * Waits for some seconds while the server restarts and would answer from an old state, as the old primary
 * does after a switchover.  Opens the session again if it ends.  ctl_connect_to_cluster() calls this.
 */
extern void ctl_await_current_state(PGconn *connection);

/* Waits until the server has read its consensus log, which can be after its first sessions, or exits. */
extern void ctl_await_worker(PGconn *connection, int seconds);

/* Returns the number of the member with this number or name.  Exits unless there is exactly one. */
extern char *ctl_find_member(PGconn *connection, const char *id_or_name);

/*
 * Returns the detail and the hint of each finding of a member with this code.
 * There is no row if the server cannot tell.
 */
extern PGresult *ctl_read_findings(PGconn *connection, PgraftCode code, const char *id_or_name);

/* Warns of WAL files that the archive has refused, of which a member that is about to go keeps copies. */
extern void ctl_warn_of_refused_wal(PGconn *connection, const char *id_or_name);

/*
 * Returns these columns of pgraft_ha_member_list(), ordered by id.  There is at least one row.  Reports
 * errors as ctl_read() does.
 */
extern PGresult *ctl_read_members(PGconn *connection, const char *columns, int *code);

/* Runs a query on a member, in a session of its own.  Returns the first value, or NULL without a message. */
extern char *ctl_query_member(const char *login, const char *host, const char *port,
							  const char *sql);

/* A connection to a member that can become the primary. */
typedef struct CtlMember
{
	char	   *id;
	PGconn	   *connection;
	bool		answers;
} CtlMember;

/*
 * Connects to each member that can become the primary, and warns of those that do not answer.  Returns
 * their number, or -1 after an error message.  The connections are closed at exit.
 */
extern int	ctl_connect_members(PGconn *connection, CtlMember **members);

/*
 * Runs a query whose value is a JSON object on each member that answers.  Returns the JSON array of these
 * objects, as a literal for a query on `connection`.  Exits if one of the queries fails.
 */
extern char *ctl_query_all_members(PGconn *connection, CtlMember *members, int n, const char *sql);

/* ---- host_clusters.c ---- */

#define CTL_MAX_ENDPOINTS 64

/* Returns the number of the cluster in which a server takes part, "" if none, or NULL if it does not tell. */
extern char *ctl_query_current_cluster(PGconn *connection, int seconds);

/*
 * Asks n hosts the same, and stores the answers that come in time.  The caller has the answer of the host
 * `first`, which is the first one that it could use.  Prints no message.
 */
extern void ctl_query_current_clusters(const char *login, char *const *endpoints, int n, int first,
									   char **clusters);

/* ---- any_member.c ---- */

typedef struct CtlAnyMember
{
	PGconn	   *connection;		/* NULL between two members */
	char	   *problem;		/* a line for each member that has failed, or
								 * NULL */
	bool		is_pooled;		/* the first connection went to a pooler */

	/* private */
	char	   *login;
	char	   *endpoints[CTL_MAX_ENDPOINTS];	/* those of the user come
												 * first */
	char	   *problems[CTL_MAX_ENDPOINTS];	/* since the last answer */
	int			n_endpoints;
	int			n_given;
	int			current;
	char	   *system_identifier;
	char	   *cluster;		/* its number; NULL = no host has told it */
	bool		has_answered;
	bool		is_in_doubt;	/* the outcome of the last query is unknown */
} CtlAnyMember;

/* A query for any member.  It must work with any search path if a pooler may be in between. */
typedef struct CtlQuery
{
	const char *sql;
	int			n_params;
	const char *params[3];
	int			seconds;		/* after which a member counts as silent */
	int			waits_ms;		/* what the query itself may wait beyond that */
	bool		takes_timeout;	/* in one more parameter, for
								 * pgraft.request_timeout */
	bool		runs_once;		/* it is not repeated if its outcome is
								 * unknown */
	int64		deadline;		/* by ctl_uptime_ms(); 0 = never */
	bool		tries_all;		/* each member once, even after the deadline */

	/*
	 * Takes each message of pgraft_kv_stream().  It may change the parameters
	 * for the next attempt.
	 */
	void		(*take_changes) (const char *json, void *argument);
	void	   *argument;
	bool		was_pushed;		/* private */

	int64		sent;			/* set to the time before the last attempt */
	int			n_sent;			/* counts the attempts that may have reached a
								 * server */
} CtlQuery;

/* Opens the first connection as ctl_connect_to_any_host() does.  Returns false after an error message. */
extern bool ctl_connect_any_member(CtlAnyMember *any, const CtlOptions *options);

/*
 * Retries the query until a member answers, at least once.  Returns the rows, or an error that no other
 * member would avoid.  Returns NULL if the deadline has passed, if ctl_end_requested is set, or if a query
 * that runs once gets no answer.
 */
extern PGresult *ctl_query_any_member(CtlAnyMember *any, CtlQuery *question);

/* Connects to a member that reaches its leader, for a command that keeps to one session.  Exits otherwise. */
extern PGconn *ctl_connect_to_working_member(const CtlOptions *options);

/* Runs the query of a short command on any member, and returns its rows.  Exits if that fails. */
extern PGresult *ctl_query_cluster(const CtlOptions *options, CtlQuery question);

/* Prints why the result of ctl_query_any_member() has no rows, and frees it.  Returns the exit code. */
extern int	ctl_report_any_member(const CtlAnyMember *any, PGresult *result);

/* ---- primary.c ---- */

/* A server that was the primary when it was queried; strings are palloc'd. */
typedef struct CtlSource
{
	PGconn	   *connection;		/* NULL once it is not needed any more */
	char	   *from;			/* the connection string that it was found by */
	char	   *login;			/* that without the address */
	char	   *address;		/* "host=... port=..." */
	char	   *tcp_address;	/* the same as members know it */
	uint64		epoch;			/* of which it is the primary */
	char	   *node;			/* its id */
	uint32		timeline;		/* of its last checkpoint */
	char	   *conninfo;		/* to copy it, filled in by the caller */
	char	   *relay_conninfo; /* to copy a standby of its epoch instead; or
								 * NULL */
	uint64		confirmed;		/* newest epoch whose WAL the member to be
								 * filled has confirmed; 0 = not known */
	uint64		lacks_epoch;	/* the first whose commits it may lack; 0 = it
								 * is not the source of a repair */
	const char *refusal;		/* why it must not replace the member's data;
								 * or NULL */
	bool		is_relay;		/* of a standby cluster, and no primary */
	bool		is_source_host; /* a host of a standby cluster's source */
	bool		deposed;		/* it lost its role during the copy */
	bool		busy;			/* it had no free connection for a repair */
	bool		lacks_room;		/* a copy of it does not fit beside the old
								 * data */
	bool		keeps_old_data; /* a clone then fails, and removes nothing */
	char	   *losses;			/* epochs that discarded transactions */
	char	   *lineage;		/* as in pgraft.member_state; may be NULL */
	uint64		promoted_behind;	/* likewise */
	bool		is_compared;	/* with the member to be repaired, */
	PgraftRecordComparison records; /* and with this result */
	bool		failed_comparison;	/* it gave no answer at the last attempt */
	char	   *cluster;		/* number of its cluster */
	char	   *ids;			/* of its members, and their memberships */
	char	   *incarnations;
	char	   *foreign_cluster;	/* where another cluster's primary was
									 * found; or NULL */
	bool		refuses_login;	/* none was found, and a server has refused
								 * the password */
	bool		ended;			/* the cluster does not count the server to be
								 * repaired */
} CtlSource;

/*
 * Searches for the primary, or the relay of a standby cluster, among the hosts of `from`, and then among the
 * members that those name.  Retries
 * for up to `seconds` while a server answers.  `credentials`, which may be "", fill in what `from` lacks.
 * If `confirmed` is not 0, a primary of that or a newer epoch is accepted even without a lease.  `cluster`
 * is the number of the wanted cluster, or NULL for any.  Returns false if there is none, after an error
 * message unless that would only repeat the last one.  source->foreign_cluster may be set in either case.
 */
extern bool ctl_find_primary(const char *from, const char *credentials, int seconds,
							 uint64 confirmed, const char *cluster, CtlSource *source);

/*
 * Returns whether the source is, after a copy, still the primary of the same epoch.  Without a lease it
 * counts if its epoch is not older than source->confirmed, and no other server is the primary.
 */
extern bool ctl_confirm_primary(const CtlSource *source);

/* Closes the connection of the source, and zeroes it. */
extern void ctl_forget_source(CtlSource *source);

/* Returns false after an error message if the source runs another major version, as after an upgrade. */
extern bool ctl_check_major(const char *data_directory, const CtlSource *source);

/* ---- confirmation.c ---- */

/*
 * Like ctl_confirm(), for a command that works through a connection.  Exits unless the user confirms, and
 * if the member is unknown.  `member` is a number or a name, or NULL.  If `connection` is NULL, opens one
 * for the question.  The question has placeholders:
 *
 *		{cluster}	the cluster
 *		{member}	that member
 *		{self}		the member that we are connected to
 *		{primary}	the primary, or else the last one
 */
extern void ctl_confirm_change(const CtlOptions *options, PGconn *connection, const char *member,
							   const char *question);

/*
 * Like ctl_confirm(), for a command that works on a data directory.  The placeholder {server} names its
 * member, the cluster and the directory.  The server need not run.
 */
extern bool ctl_confirm_local(const CtlOptions *options, const char *question);

/* ---- logical_slots.c ---- */

/* What a command is about to do.  The member is a number or a name. */
typedef enum CtlSlotRisk
{
	CTL_RISK_SWITCHOVER,		/* to the member, or with NULL to any standby */
	CTL_RISK_FAILOVER,			/* the same, and the primary may not answer */
	CTL_RISK_STOP,				/* of the member, or with NULL of this server */
	CTL_RISK_REMOVAL,			/* of the member */
	CTL_RISK_CLONE				/* of the member */
} CtlSlotRisk;

/* Warns of the logical slots that this will lose.  The connection is to any member. */
extern void ctl_warn_of_slots(PGconn *connection, CtlSlotRisk risk, const char *member);

/* Like ctl_warn_of_slots(), in a session of its own.  Exits if it cannot connect. */
extern void ctl_connect_and_warn_of_slots(const CtlOptions *options, CtlSlotRisk risk, const char *member);

/* These are for a local server: before it stops, gets other data, or replaces the primary's. */
extern void ctl_warn_of_slots_at_stop(const char *data_directory);
extern void ctl_warn_of_slots_at_repair(const char *data_directory);
extern void ctl_warn_of_slots_at_restore(const char *data_directory);

/* ---- objects.c ---- */

/*
 * Creates the extension, the roles and the grants that members need, with the login role of this member.
 * Returns false after an error message.
 */
extern bool ctl_make_objects(PGconn *connection, const char *data_directory, const char *name);

/*
 * Runs a statement that creates such objects.  From then on, the session does not fire the user's triggers.
 * Returns false after an error message.
 */
extern bool ctl_run_own_ddl(PGconn *connection, const char *sql);

/* A statement that keeps later verifiers out of logs and statistics, and lets credcheck take them. */
extern const char ctl_before_password[];

/* Runs that statement, and then one that gives the role a verifier.  Returns false after an error message. */
extern bool ctl_set_password(PGconn *connection, const char *role, const char *sql);

/*
 * Drops the members' slots and roles in a server that has left its cluster, and on request the extension.
 * A failure is only a warning.
 */
extern void ctl_drop_objects(PGconn *connection, const char *endpoint, bool with_extension);

/* Creates a member's login role, or gives it a new password.  Returns false after an error. */
extern bool ctl_make_role(PGconn *connection, const char *data_directory, const char *name);

/*
 * Lets the members of a standby cluster see from where the hosts of its source stream.  Returns false after
 * an error message.
 */
extern bool ctl_grant_statistics(PGconn *primary);

/*
 * Prints an error, and the SQL with which a superuser creates a member's login role on the source of a
 * standby cluster.  With `shared`, that begins with what all members need.  The connection may have
 * failed.  Returns false.
 */
extern bool ctl_request_objects(PGconn *connection, const char *data_directory, const char *name,
								bool shared);

#endif							/* PGRAFTCTL_CLUSTER_H */
