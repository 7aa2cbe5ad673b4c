/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the proxy share.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_PROXY_INTERNAL_H
#define PGRAFTCTL_PROXY_INTERNAL_H

#include <poll.h>

#include "proxy/proxy.h"
#include "proxy/readiness_rule.h"
#include "proxy/routing.h"
#include "util/spawn.h"

#define CTL_ADDRESS_SIZE 64
#define CTL_USERS_FILE "userlist.txt"
#define CTL_TRACK_SETTING "track_extra_parameters"
#define CTL_IGNORE_SETTING "ignore_startup_parameters"
#define CTL_MAX_CLIENTS 10000	/* of one PgBouncer */

/* The longest sleep of the main loop while something is changing. */
#define CTL_BUSY_TURN_MS 50

/* The main loop also waits for the HTTP servers, and for the login check. */
#define CTL_MAX_HTTP_DAEMONS 16
#define CTL_MAX_OTHER_SOCKETS (CTL_MAX_HTTP_DAEMONS + 1)

/* The readers' port has a PgBouncer for each standby, and each other port has one. */
#define CTL_MAX_READERS 16
#define CTL_MAX_POOLERS (CTL_MAX_READERS + CTL_N_PORTS - 1)

/* The first releases of PgBouncer that ... */
#define CTL_PGBOUNCER_HAS_PEERS 119 /* forward a cancel request, and survive
									 * an abandoned one */
#define CTL_PGBOUNCER_TRACKS 120	/* keep further settings for each client */
#define CTL_PGBOUNCER_PREPARES 121	/* have prepared statements in transaction
									 * mode */
#define CTL_PGBOUNCER_CURRENT 124	/* have KILL_CLIENT, and limits for roles
									 * that they look up */

/* A role or a database: a row of pgraft_proxy_logins(). */
typedef struct CtlLoginObject
{
	bool		is_role;
	char		name[NAMEDATALEN];
	int64		settings;		/* a hash of what a session keeps from its
								 * login */
	int64		password;		/* a hash */
	int64		terminations;	/* of its pooled sessions */
	int64		changes;		/* of the settings, since the server's start */
	int			connection_limit;	/* not positive = none */
} CtlLoginObject;

typedef struct CtlLoginList
{
	CtlLoginObject *objects;	/* sorted; NULL = not read yet */
	int			n;
} CtlLoginList;

/* What a member says of its cluster.  That of a standby is kept only while the proxy has no primary. */
typedef struct CtlMemberView
{
	int64		at;				/* 0 = never */
	bool		has_majority;
	bool		is_paused;		/* failover; only a standby says so */
	int			primary;		/* that it hears, or CTL_NO_SERVER */
} CtlMemberView;

/* The session in which the proxy watches a server.  ctl_servers has the rest at the same index. */
typedef struct CtlWatch
{
	char	   *host;			/* NULL = the entry is free */
	int			port;
	char		address[CTL_ADDRESS_SIZE];	/* of the host, as a number */
	int			max_connections;	/* 0 = not known yet */
	bool		is_released;	/* set by the caller, while it is leaving */
	char		loaded_at[64];	/* its configuration */
	char	   *filter;			/* its rules for clients; NULL = not known */
	CtlMemberView view;

	/* News, which the caller resets. */
	bool		has_reloaded;	/* its configuration */
	bool		has_new_filter;
	CtlLoginList new_logins;

	/* private */
	bool		is_seed;
	char	   *conninfo;
	PGconn	   *connection;
	int			step;
	short		events;
	PGresult   *answer;
	int64		due;			/* of the next step, if none is under way */
	int64		queried_at;
	CtlClusterIdentity identity;
	bool		is_verified;	/* the session leads to the proxy's cluster */
	const char *session_name;	/* that this session has announced */
	bool		has_failed_logins;	/* the last call of pgraft_proxy_logins() */
	char		logins_hash[24];
	bool		has_current_logins; /* the last wait has returned that hash */
	int			list_request;	/* the last one that this session has answered */
	PGresult   *members;		/* the last answer in this session, or NULL */
	int64		members_hash;	/* from the wait before it; 0 = none */
	char	   *complaint;		/* the last one that was logged */
} CtlWatch;

/* The settings of PgBouncer that change while it runs. */
typedef enum CtlTunable
{
	CTL_POOL_SIZE = 0,
	CTL_MIN_POOL_SIZE,
	CTL_SERVER_LIFETIME,
	CTL_SERVER_IDLE_TIMEOUT,
	CTL_MAX_DB_CONNECTIONS,
	CTL_MAX_CLIENT_CONN,
	CTL_N_TUNABLES
} CtlTunable;

/* What differs between the configuration files of a proxy's PgBouncers. */
typedef struct CtlPoolerConfig
{
	CtlPort		port;
	int			number;			/* from 1, among those that share the port; 0
								 * = it has the port alone */
	const char *host;			/* of its server */
	int			server_port;
	const char *rules_file;
	bool		tracks_all;		/* startup settings; fixed while it runs */
	int			max_lookups;	/* connections of the proxy's role; 0 = any */
	int			tunables[CTL_N_TUNABLES];
	CtlLoginList limits;		/* what has, or had, a connection limit */
} CtlPoolerConfig;

/* The pools of a PgBouncer at one moment. */
typedef struct CtlPoolerLoad
{
	int			clients;
	int			waiting_clients;
	double		longest_wait;	/* seconds */
	int			active_connections;
	int			idle_connections;
	int			largest_pool;	/* in transaction mode, with its logins */
	int			connections;	/* of all pools, with their logins */
	int			used_pools;		/* that have clients */
	int			queued_pools;	/* that have waiting clients */
	int			unqueued_connections;	/* the active ones of the other pools */
	double		usage;			/* of the fullest pool; 1 = it is exhausted */
} CtlPoolerLoad;

/* A row of SHOW POOLS. */
typedef struct CtlPoolCounts
{
	int			clients;
	int			waiting;		/* clients */
	double		longest_wait;	/* seconds */
	int			connections;	/* with the logins */
	int			active;			/* connections */
	int			idle;			/* connections */
} CtlPoolCounts;

/* How the databases of a PgBouncer share the server's connections. */
typedef struct CtlSharing
{
	int64		check_at;
	int			database_limit; /* 0 = there are enough connections for all */
	bool		has_paused;		/* a database is paused, */
	bool		has_queue;		/* has waiting clients, */
	bool		is_overdue;		/* and needs a connection of a busy one */

	/* private to sharing.c */
	PGresult   *pools;			/* at the last check, or NULL */
	int64		no_queue_at;	/* the last check without has_queue */
	int64		period_began;
	int			fewest;			/* connections in this period */
	int			fewest_before;	/* and in the one before it */
} CtlSharing;

/* One PgBouncer. */
typedef struct CtlPooler
{
	CtlPoolerConfig config;
	CtlRoute	route;
	bool		is_running;
	int64		starts_at;		/* again, at the earliest */
	CtlChild	child;
	CtlPoolerLoad load;			/* at the last check */
	CtlSharing	sharing;

	/* private to pooler.c */
	char	   *file;
	char	   *conninfo;		/* of its console */
	PGconn	   *console;
	PGconn	   *pause_console;	/* PAUSE answers only when all transactions
								 * have ended */

	/* private to steer.c */
	CtlPoolerLoad earlier_load; /* at the check before the last */
	int64		blocked_since;	/* clients wait and it is paused; 0 = not so */
	bool		was_full;		/* sessions have waited for a full server */

	/* private to lookups.c */
	PGresult   *pools;			/* at the last check, or NULL */
	PGresult   *sockets;		/* the same, if a lookup was logging in */

	/* private to lockout.c */
	struct CtlOldClient *old_clients;
	int			n_old_clients;
} CtlPooler;

/* What a proxy has done since its start. */
typedef struct CtlProxyCounters
{
	int64		route_changes[CTL_N_PORTS];
	int64		pooler_restarts;
} CtlProxyCounters;

/* ---- setup.c ---- */

/*
 * Derives the rest of the proxy.  Returns the connection string for all members, or NULL after an
 * error message.
 */
extern char *ctl_complete_proxy(const CtlOptions *options, CtlProxy *proxy);

/*
 * Reads the proxy's password again.  Returns like ctl_complete_proxy(), and keeps the old password
 * after an error.
 */
extern char *ctl_reload_proxy_password(const CtlOptions *options, CtlProxy *proxy);

/* Each returns false after an error message. */
extern bool ctl_check_proxy_texts(const CtlProxy *proxy);
extern bool ctl_check_proxy_files_and_ports(const CtlProxy *proxy);

/* ---- choices.c ---- */

extern const char *const ctl_tunable_names[CTL_N_TUNABLES];

/* Returns whether a configuration file can have the text as a value. */
extern bool ctl_is_one_line(const char *text);

/* Returns whether a client of that port keeps its server connection for the whole session. */
extern bool ctl_has_session_mode(const CtlProxy *proxy, CtlPort port);

/* Sets the tunables to the values that the user has chosen, or to the defaults. */
extern void ctl_default_tunables(const CtlProxy *proxy, CtlPort port, int *tunables);

/* Returns the value that --pgbouncer-setting gives a setting, or NULL. */
extern const char *ctl_pgbouncer_setting(const CtlProxy *proxy, const char *name);

/* ---- startup.c ---- */

/* Returns whether the port can pass all startup settings to a server that supports session mode. */
extern bool ctl_can_track_all(const CtlProxy *proxy, CtlPort port);

/* Appends the lines of PgBouncer's file about startup settings. */
extern void ctl_append_startup_config(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);

/* Appends the statement of connect_query that tells the server which settings PgBouncer tracks. */
extern void ctl_append_startup_query(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);

/* ---- config.c ---- */

/* The names of the ports in messages, and of PgBouncer's files. */
extern const char *const ctl_port_names[CTL_N_PORTS];

/* These return allocated texts. */
extern char *ctl_socket_directory(const CtlProxy *proxy, int number);
extern char *ctl_pgbouncer_text(const CtlProxy *proxy, const CtlPoolerConfig *config);
extern char *ctl_users_text(const CtlProxy *proxy);

/* Appends the value between quotes, and replaces each quote in it. */
extern void ctl_append_quoted(PQExpBuffer text, const char *value, char quote, const char *escaped_quote);

/* ---- filter.c ---- */

/*
 * Returns the allocated filter in a server's answer to LOGINS, or NULL if there is none.  A server that
 * is too old has the empty one, which causes a warning unless the former filter was empty, too.
 */
extern char *ctl_read_filter(const PGresult *logins, const char *host, int port, const char *former);

/* Returns the allocated text of PgBouncer's auth_hba_file.  Without a filter it refuses all clients. */
extern char *ctl_rules_text(const CtlProxy *proxy, const char *filter);

/* ---- answers.c ---- */

/* Keeps a server's answer to LOGINS in its watch: the filter, the roles and the databases. */
extern void ctl_take_logins(CtlWatch *watch, const PGresult *rows);

/* Records whether the member on this machine is in maintenance, from the primary's answer to MEMBERS. */
extern void ctl_take_maintenance(const CtlProxy *proxy, const PGresult *members);

/* Returns NULL unless the member on this machine is in maintenance, and then a line that says so. */
extern const char *ctl_why_in_maintenance(void);

/* ---- pooler.c ---- */

extern CtlPooler ctl_poolers[CTL_MAX_POOLERS];
extern int	ctl_n_poolers;

/* Returns the path of PgBouncer, or NULL. */
extern char *ctl_find_pgbouncer(void);

/* Returns the version of PgBouncer, and its patch level, as in CtlProxy. */
extern int	ctl_pgbouncer_version(int *patch_level);

/* Adds a PgBouncer for a port, which does not run yet. */
extern CtlPooler *ctl_add_pooler(const CtlProxy *proxy, CtlPort port);

/* Writes its configuration, and the rules of its server.  Returns false after an error message. */
extern bool ctl_write_pooler_config(const CtlProxy *proxy, const CtlPooler *pooler);

/* Starts it, and waits until it takes commands.  Returns false after an error message. */
extern bool ctl_start_pooler(const CtlProxy *proxy, CtlPooler *pooler);

/* Returns whether it does not run, and may be started now. */
extern bool ctl_pooler_needs_start(CtlPooler *pooler);

/* Kills it with all its connections. */
extern void ctl_kill_pooler(CtlPooler *pooler);

/* Lets transactions end for a few seconds, and stops all PgBouncers. */
extern void ctl_stop_poolers(void);

/* Runs a command in its console.  Returns NULL, and kills a PgBouncer that does not answer. */
extern PGresult *ctl_query_pooler(CtlPooler *pooler, const char *command);

/* Like ctl_query_pooler(), for a command without rows.  Warns if it is refused. */
extern void ctl_command_pooler(CtlPooler *pooler, const char *format,...)
			__attribute__((format(printf, 2, 3)));

/* Runs a command, such as KILL, for one database. */
extern void ctl_command_database(CtlPooler *pooler, const char *verb, const char *database);

/* Changes a tunable, unless it has that value. */
extern void ctl_set_tunable(CtlPooler *pooler, int tunable, int value);

/* Like ctl_pause_pooler(), for one database. */
extern void ctl_pause_database(CtlPooler *pooler, const char *database);

/* Runs PAUSE and returns when it has taken effect, without waiting for transactions. */
extern void ctl_pause_pooler(CtlPooler *pooler);

/* Runs RESUME. */
extern void ctl_resume_pooler(CtlPooler *pooler);

/* Returns a value of a console's result, or "" if this version of PgBouncer lacks the column. */
extern const char *ctl_field(const PGresult *result, int row, const char *name);

/* Like ctl_field(), for a number. */
extern int	ctl_count_field(const PGresult *result, int row, const char *name);

/* Reads a row of SHOW POOLS. */
extern CtlPoolCounts ctl_count_pool(const PGresult *pools, int row);

/* ---- inspect.c ---- */

/* Reads the state of a PgBouncer's server connections for its route. */
extern void ctl_inspect_pools(CtlPooler *pooler, CtlPoolState *pools);

/* Returns the member that has the address of a server connection in a console's result, or CTL_NO_SERVER. */
extern int	ctl_server_in_row(const PGresult *result, int row);

/* ---- clients.c ---- */

/* Returns true once after the server of this session has asked for the list of clients. */
extern bool ctl_take_list_request(CtlWatch *watch);

/* Returns the allocated argument of pgraft_proxy_list_clients(), with the clients of all ports. */
extern char *ctl_list_clients(void);

/* ---- sharing.c ---- */

/* Updates pooler->sharing, and pauses or resumes databases, if a check is due. */
extern void ctl_share_among_databases(const CtlProxy *proxy, CtlPooler *pooler, int64 now);

/* ---- sockets.c ---- */

/* Returns whether ctl_close_sockets() works with this PgBouncer on this system. */
extern bool ctl_can_close_sockets(const CtlProxy *proxy, const CtlPooler *pooler);

/* Closes the connections in the chosen rows of SHOW SOCKETS.  Returns false if there is no way to do that. */
extern bool ctl_close_sockets(const CtlProxy *proxy, CtlPooler *pooler, const PGresult *sockets,
							  const bool *chosen);

/* ---- file_limit.c ---- */

/* Raises the soft limit of open files, which the PgBouncers inherit.  Prints an error if it stays too low. */
extern bool ctl_raise_file_limit(void);

/* Returns how many of the wanted clients a PgBouncer has descriptors for.  Warns once if that is fewer. */
extern int	ctl_fit_clients(int wanted);

/* ---- watch.c ---- */

extern CtlWatch ctl_watches[CTL_PROXY_SLOTS];
extern CtlServerState ctl_servers[CTL_PROXY_SLOTS];

/* The proxy's cluster.  The caller may set it before the first ctl_await_news(). */
extern CtlClusterIdentity ctl_cluster_identity;

/* Its pgraft.cluster_id, or "" until a member has answered. */
extern char ctl_cluster_name[NAMEDATALEN];

/* Unless servers may be remote, only those on the loopback interface are used. */
extern void ctl_begin_watching(CtlProxy *proxy, bool may_be_remote);

/* Sets the connection string, without a server, for all later logins. */
extern void ctl_set_watch_login(const char *login);

/* Adds a server, which is first polled at that time.  A seed is polled again whenever no member answers. */
extern void ctl_watch_server(const char *host, int port, bool is_seed, int64 due);

/* Returns the connection string for a server. */
extern const char *ctl_watch_conninfo(CtlWatch *watch);

/* Waits for up to ms milliseconds for news, and takes them in.  The other sockets only end the wait. */
extern void ctl_await_news(int ms, const struct pollfd *others, int n_others);

/* Returns true once after each change of the members or of the cluster's identity. */
extern bool ctl_members_have_changed(void);

/* Returns whether a member of the proxy's cluster has answered within the last seconds. */
extern bool ctl_is_logged_in(void);

/* ---- login_check.c ---- */

/* Lets a later call of ctl_check_login() begin a login. */
extern void ctl_schedule_password_check(void);

/* Begins or continues a login at the primary, if there is one and a check is due.  Does not wait. */
extern void ctl_check_login(const CtlProxy *proxy, int primary, int64 now);

/* Returns what the login in progress waits for.  Without one, the descriptor is negative. */
extern struct pollfd ctl_login_socket(void);

/* These return what the checks have found. */
extern CtlLoginResult ctl_login_result(void);
extern bool ctl_proxy_password_is_refused(void);

/* ---- members_file.c ---- */

/* Watches the servers of --from, and those that an earlier run with the same --from has remembered. */
extern void ctl_watch_first_servers(const CtlProxy *proxy, const char *from);

/* Stores the present members and the cluster's identity for the next run. */
extern void ctl_remember_members(const CtlProxy *proxy, const char *from);

/* ---- lookups.c ---- */

/* Disconnects clients whose password lookup cannot log in.  Frees "pools".  Returns true if a lookup waits. */
extern bool ctl_reject_stranded_clients(const CtlProxy *proxy, CtlPooler *pooler, PGresult *pools);

/* Makes PgBouncer forget the failed logins to a database, unless somebody uses it. */
extern void ctl_forget_unused_database(CtlPooler *pooler, const PGresult *pools, const char *database);

/* ---- lockout.c ---- */

/* Records the present clients of a role whose password has changed. */
extern void ctl_record_old_clients(CtlPooler *pooler, const char *role);

/* Records that an administrator has terminated a session of the role. */
extern void ctl_record_termination(CtlPooler *pooler, const char *role);

/* Disconnects the clients with an old password whose time has come. */
extern void ctl_lock_out_old_clients(const CtlProxy *proxy, CtlPooler *pooler, int64 now);

/* ---- logins.c ---- */

/* Acts on the changes of roles and databases that the members have reported. */
extern void ctl_follow_logins(const CtlProxy *proxy);

/* Adds the limits that are still missing for the rows of SHOW POOLS. */
extern void ctl_limit_pools(const CtlProxy *proxy, const PGresult *pools);

/* Returns whether PgBouncer's file can have an entry for a role or database of this name. */
extern bool ctl_can_limit(const char *name);

/* Returns the roles and databases whose pools PgBouncer must limit. */
extern CtlLoginList ctl_connection_limits(void);

/* ---- steer.c ---- */

extern CtlProxyCounters ctl_proxy_counters;

/* Starts the first PgBouncer of each port.  Returns false after an error message. */
extern bool ctl_begin_steering(const CtlProxy *proxy);

/* Acts on what the members have said.  Returns the milliseconds after which it must be called again. */
extern int	ctl_steer(void);

/* Returns whether new transactions on the port can reach that server. */
extern bool ctl_port_leads_to(CtlPort port, int server);

/* ---- readiness.c ---- */

/* Checks the contact with the cluster and the proxy's login.  The main loop calls it in each turn. */
extern void ctl_update_readiness(const CtlProxy *proxy);

/* Returns the result of the last such call. */
extern CtlReadiness ctl_readiness(void);

/* Returns NULL if a plain /readiness succeeds, or else a line with the reason. */
extern const char *ctl_why_not_ready(void);

/* ---- certificate.c ---- */

/* Reads the expiry of the certificate for clients.  Keeps the old one if the files are unusable. */
extern void ctl_read_proxy_certificate(const CtlProxy *proxy);

/* Returns it in seconds since the Unix epoch, or 0 if there is none. */
extern int64 ctl_proxy_certificate_expiry(void);

/* ---- metrics.c ---- */

/* Returns the allocated answer to /metrics. */
extern char *ctl_proxy_metrics(const CtlProxy *proxy);

/* ---- http.c ---- */

/* Listens on the port of --http-port.  Returns false after an error message. */
extern bool ctl_start_proxy_http(const CtlProxy *proxy);

/* Answers the requests that have arrived, without waiting. */
extern void ctl_serve_proxy_http(void);

/* Fills in the descriptors that announce a request, and returns their number.  Lowers *ms if work is left. */
extern int	ctl_proxy_http_sockets(struct pollfd *sockets, int *ms);

#endif							/* PGRAFTCTL_PROXY_INTERNAL_H */
