/*-------------------------------------------------------------------------
 *
 * pgraftctl.h
 *	  What the files of pgraftctl share.
 *
 *		pgraftctl.c		the table of commands, usage
 *		options.c		options that several commands have
 *		connection.c	libpq: connect, query
 *		output.c		answers and errors as table, JSON, YAML or text
 *		ask.c			servers that may say nothing: deadlines
 *		own.c			the server of a data directory: what it is
 *		lost.c			a data directory that is lost
 *		restored.c		one that was restored to a point in time
 *		task.c			what the cluster asked of a server
 *		process.c		other programs: run, find, start and stop a server
 *		files.c			configuration and small files, written durably
 *		where.c			where the configuration of a server is
 *		inherit.c		the primary's, for a copy that came without
 *		hba.c			who may connect
 *		past.c			what an earlier init or join left
 *		place.c			whether a server can run here as it is told
 *		known.c			what the cluster knows of a server that is to join
 *		merge.c			what administrators have written into pgraft.conf
 *		source.c		whom to copy: the primary, before and after
 *		with.c			a new member's data from a backup
 *		first.c			an empty data directory: whether its cluster exists
 *		backup.c		base backup and rewind of a data directory
 *		members.c		members by number or name, asked one by one
 *		everybody.c		all members asked together, and their answers compared
 *		cmd_*.c			the commands
 *
 * A front end: palloc here is that of libpgcommon and ends the program when
 * memory is short.  Commands return an exit code.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_H
#define PGRAFTCTL_H

#include "postgres_fe.h"

#include <signal.h>

#include "common/logging.h"
#include "libpq-fe.h"
#include "pgraft/member_files.h"
#include "pgraft/task.h"
#include "pqexpbuffer.h"

/* exit codes, documented in --help */
#define CTL_OK 0
#define CTL_FAILED 1
#define CTL_USAGE 2
#define CTL_UNKNOWN 3			/* the outcome of the request is not known */
#define CTL_MISSING 4			/* there is no such key */

extern const char *ctl_argv0;

typedef enum CtlFormat
{
	CTL_PRETTY = 0,				/* an aligned table */
	CTL_JSON,
	CTL_YAML,
	CTL_TSV						/* tab-separated, with a line of titles */
} CtlFormat;

typedef struct CtlOptions
{
	const char *conninfo;		/* -d */
	const char *host;
	const char *port;
	const char *user;
	const char *data_directory; /* -D */
	CtlFormat	format;
	bool		yes;
	double		watch_seconds;	/* 0 = once */
	/* a member to be */
	int			node_id;
	const char *name;
	const char *address;		/* of consensus */
	int			consensus_port;
	const char *postgres_address;
	int			postgres_port;
	const char *socket_directory;	/* NULL = PostgreSQL's default */
	const char *listen_addresses;	/* NULL = localhost and its address */
	const char *limits;			/* more lines for a new pgraft.conf, or NULL */
	const char *cluster_id;		/* NULL = not given */
	const char *certificates;	/* directory of pgraftctl tls */
	const char *from;			/* conninfo of a running member */
	const char *with;			/* a command that restores a backup; NULL =
								 * copy the primary */
	const char *role;
	bool		role_given;
	const char *password;		/* of the superuser; NULL = not given */
	const char *networks;		/* whose clients may log in; NULL = none */
	const char *members;		/* conninfo of all members to be; NULL = not
								 * given */
	bool		no_start;
	bool		force;
	bool		allow_data_loss;
	const char *at;				/* of a switchover; NULL = now */
	bool		cancel;
	const char *packaged;		/* VERSION/NAME of a cluster of
								 * postgresql-common */
	bool		check;
	bool		undo;
	bool		drop_extension;
	const char *to;				/* programs of the new PostgreSQL */
	const char *new_data;
	const char *transfer;		/* link, clone or copy */
	bool		no_trial;
	const char *prefix;			/* of keys; NULL = all */
	bool		rolling;
	bool		pending;		/* only servers with settings that wait for a
								 * restart */
	bool		restart;		/* after a change of settings */
	bool		reset;
	int			timeout_seconds;
} CtlOptions;

/*
 * Parses the options named by `allowed` (a string of short option letters, see
 * options.c).  Returns the index of the first argument that is no option, or
 * -1 after a message.  With a + before the letters options end at that argument.
 */
extern int	ctl_parse(int argc, char **argv, const char *allowed, CtlOptions *options);
extern void ctl_try_help(const char *command);

/* Usage and description of a command. */
extern void ctl_describe(const char *command);

/* "pgraftctl COMMAND" for the server that the options name: can be pasted into a shell. */
extern char *ctl_command(const CtlOptions *options, const char *command);

/* Asks on the terminal unless --yes was given; false without a terminal. */
extern bool ctl_confirm(const CtlOptions *options, const char *question);

/* ---- connection.c ---- */
/* NULL after a message. */
extern PGconn *ctl_connect(const CtlOptions *options);
extern PGconn *ctl_connect_string(const char *conninfo);

/* Within a few seconds: open or not, without a message; never NULL. */
extern PGconn *ctl_try_connect(const char *conninfo);

/* A result with rows, or NULL after a message (*code set by SQLSTATE). */
extern PGresult *ctl_query(PGconn *connection, const char *sql, int n_params,
						   const char *const *params, int *code);

/* The first column of the first row, palloc'd; NULL after a message or if null. */
extern char *ctl_query_text(PGconn *connection, const char *sql, int n_params,
							const char *const *params, int *code);

/*
 * Repeats a query until its only value is true.  False after a message when it
 * fails or `seconds` have passed.
 */
extern bool ctl_wait_until(PGconn *connection, const char *sql, int seconds,
						   const char *waiting_for);

/*
 * Like ctl_query(), for a question that changes nothing.  If the session ends, as all do
 * when a server's role changes, the question is asked again in a new one.
 */
extern PGresult *ctl_read(PGconn *connection, const char *sql, int n_params,
						  const char *const *params, int *code);

/* Connects again. */
extern void ctl_reset(PGconn *connection);

/*
 * The same for several questions, which are asked together: the answers come from one
 * session.  Exit code; no answers after a message.
 */
extern int	ctl_read_all(PGconn *connection, const char *const *questions, int n, PGresult **answers);

/* Reads rows and prints them; as JSON and YAML they are an array of objects. */
extern int	ctl_print_query(PGconn *connection, const char *sql, CtlFormat format);

/* Prints what is wrong; *code is set by SQLSTATE. */
extern void ctl_report(PGconn *connection, const PGresult *result, int *code);

/* Runs a statement whose only column is printed on success. */
extern int	ctl_run_function(PGconn *connection, const char *sql, int n_params,
							 const char *const *params, const char *done);

/*
 * What a connection is made with but where to, as a part of a connection string.
 * Frees the options.
 */
extern char *ctl_login(PQconninfoOption *options, bool with_password);

/* The same of that server's primary_conninfo; "" = it says nothing. */
extern char *ctl_read_login(const char *data_directory);

/* ---- output.c ---- */
extern void ctl_print_json(const char *json, CtlFormat format);

/* CTL_PRETTY or CTL_TSV; the title stands in the table's upper border, NULL = none. */
extern void ctl_print_rows(PGconn *connection, const PGresult *rows, CtlFormat format,
						   const char *title);

/* The same rows without the column of that name, if it has no value.  Frees `rows` then. */
extern PGresult *ctl_drop_empty_column(PGresult *rows, const char *name);

/* From now on each error, warning or remark is a line with one object, on stderr. */
extern void ctl_say_errors_as_json(void);
extern void ctl_end_error(void);

/* All messages of pgraftctl come here. */
extern void ctl_log(enum pg_log_level level, enum pg_log_part part, const char *format,...)
			__attribute__((format(printf, 3, 4)));
#define pg_log_generic ctl_log

/* ---- managed.c ---- */
/* The service of systemd whose main process this is; NULL = none. */
extern char *ctl_unit_led_by(pid_t postmaster);
extern void ctl_wait_for_unit(const char *unit, pid_t ended);

/*
 * Starts Debian's service for a stopped server, and returns the unit when there is a postmaster.
 * NULL: the caller must start the server itself.  Ends the program at the timeout.
 */
extern char *ctl_start_in_service(const char *data_directory, int timeout_seconds);
extern void ctl_wait_for_job(const char *unit, int timeout_seconds);

/* ---- start.c ---- */
/* Settings are "name=value", with a NULL behind the last one; or NULL. */
extern int	ctl_start_server(const char *data_directory, const char *const *settings,
							 int timeout_seconds);

/* The server runs.  From now on it is started again as it was started before. */
extern void ctl_remember_start(const char *data_directory);
extern bool ctl_can_start_again(void);

/* Starts a stopped server with the options in postmaster.opts.  The caller checks that it runs. */
extern void ctl_repeat_last_start(const char *data_directory, const char *log_file,
								  int timeout_seconds);

/* Servers that are started from now on write their log where we write ours. */
extern void ctl_share_output(void);

/* ---- session.c ---- */
/* At the start of each session: whatever the defaults of the role and the database are. */
extern void ctl_settle_session(PGconn *connection, int seconds);

/* ---- names.c ---- */
/* Notes where the extension is. */
extern void ctl_find_schema(PGconn *connection);
extern bool ctl_knows_schema(PGconn *connection);

/* The query with the schema before the extension's functions and views. */
extern char *ctl_full_names(PGconn *connection, const char *sql);

/* ---- ask.c ---- */
/* By a clock that nobody sets. */
extern int64 ctl_now_ms(void);

/* Microseconds since the Unix epoch. */
extern int64 ctl_unix_us(void);

/* Or until a signal comes. */
extern void ctl_pause(int ms);

typedef struct CtlWait			/* zeroed before the first call */
{
	int64		began;
	int64		said;
} CtlWait;

/*
 * To be called again and again while somebody waits: says so every some seconds.  The
 * reason why it takes so long may be NULL.
 */
extern void ctl_say_waiting(CtlWait *wait, const char *what, const char *reason, int seconds);

/* Open or not, without a message; never NULL. */
extern PGconn *ctl_connect_within(const char *conninfo, int seconds);

/*
 * The answer, good or bad, to one statement.  NULL when there is none in time: the
 * connection is of no use then.
 */
extern PGresult *ctl_ask(PGconn *connection, const char *sql, int seconds);
extern PGresult *ctl_ask_with(PGconn *connection, const char *sql, int n_params,
							  const char *const *params, int seconds);

/* The same for n statements in one string; how many answers came. */
extern int	ctl_ask_all(PGconn *connection, const char *sql, int seconds, int n, PGresult **answers);
extern bool ctl_is_silent(PGconn *connection);

/* Why it is not open, or has no answer. */
extern const char *ctl_reason(PGconn *connection);

/* What the server says next; NULL when that is nothing in time. */
extern PGresult *ctl_next_result(PGconn *connection, int seconds);

/* ---- state.c ---- */
typedef struct CtlState			/* see src/sql/member_state.c */
{
	char	   *reason;			/* why it does not say, and nothing else is
								 * set */
	char	   *node;
	char	   *role;
	bool		writes;
	bool		follows;
	uint64		primary_of;
	uint32		timeline;
	uint32		checkpoint_timeline;
	char	   *cluster;		/* its number */
	bool		removed;		/* it was told that it is no member any more */
	bool		rival;			/* there is another cluster of this name */
	char	   *ids;			/* of the members, their memberships, where
								 * they are */
	char	   *incarnations;
	char	   *hosts;
	char	   *ports;
} CtlState;

extern PGconn *ctl_connect_to_member(const char *conninfo);
extern void ctl_adapt_patience(bool found, bool somebody_silent);
extern bool ctl_ask_state(PGconn *connection, int seconds, CtlState *state);

/* ---- members.c ---- */
/* The number of a member; NULL after a message. */
extern char *ctl_find_member(PGconn *connection, const char *id_or_name);

/* The only value that a member answers; NULL when it does not answer, or with none. */
extern char *ctl_ask_member(const char *login, const char *host, const char *port,
							const char *sql);

/* ---- everybody.c ---- */
/* One that can become the primary. */
typedef struct CtlMember
{
	char	   *id;
	PGconn	   *connection;
	bool		answers;
} CtlMember;

/* How many there are; -1 after a message.  One that does not answer is reported. */
extern int	ctl_connect_members(PGconn *connection, CtlMember **members);
extern void ctl_close_members(CtlMember *members, int n);

/* Each answer is a JSON object.  Returns a literal with an array of them; NULL after a message. */
extern char *ctl_ask_everybody(PGconn *connection, CtlMember *members, int n, const char *sql);

/* Like ctl_print_query(), with what is said when there are no rows; *n: how many there are. */
extern int	ctl_print_found(PGconn *connection, const char *sql, CtlFormat format,
							const char *nothing, int *n);

/* ---- own.c ---- */
typedef struct CtlOwn
{
	bool		answers;		/* it accepts connections, perhaps not ours */
	bool		silent;			/* it takes one and says nothing */
	char	   *role;			/* as of pg_stat_pgraft_ha; NULL = it does not
								 * say */
	char	   *reason;			/* why not; NULL = it starts, ends or is about
								 * to */
	uint32		timeline;		/* of its WAL */
	bool		is_primary;		/* with a lease */
	bool		follows;		/* receives WAL */
	bool		removed;		/* see CtlState */
	bool		rival;
} CtlOwn;

extern PGconn *ctl_connect_to_own(const char *data_directory);

extern char *ctl_own_place(const char *data_directory);

/* Like ctl_command(). */
extern char *ctl_own_command(const char *data_directory, const char *command);
extern void ctl_look_at_own(const char *data_directory, CtlOwn *own);
extern bool ctl_is_ready(const char *data_directory);
extern bool ctl_has_started(const char *data_directory);

/* ---- frozen.c ---- */
/* Whether a server that says nothing was the primary, and another one is now. */
extern bool ctl_is_replaced(const char *data_directory);
extern void ctl_end_frozen(pid_t postmaster);

/* ---- lost.c ---- */
/* What is needed to join again; login: of a superuser, a part of a connection string. */
extern bool ctl_note_member(const CtlOptions *options, const char *name, const char *login);

/* If a restored backup has another member's.  False after a message. */
extern bool ctl_regain_settings(const char *data_directory);
extern void ctl_report_no_data(const char *data_directory);

/* The command that makes its server a member again; place: of a primary, NULL = as noted. */
extern char *ctl_join_command(const char *data_directory, const char *place);

/* One more option of a command, quoted for a shell; none when the value is NULL. */
extern void ctl_append_argument(PQExpBuffer text, const char *name, const char *value);

/* ---- restored.c ---- */
/* Whether that timeline began where an administrator wanted recovery to end. */
extern bool ctl_was_restored(const char *data_directory, uint32 timeline);
extern void ctl_report_restored(const char *data_directory);
extern bool ctl_wish_restored(const char *data_directory, bool always, uint32 timeline);
extern void ctl_renew_login(const char *data_directory);
extern void ctl_look_for_restore(const char *data_directory);

/* ---- task.c: path is that of the file ---- */
/* Whether the server was asked for something that nobody has begun. */
extern bool ctl_task_waits(const char *path);

/* The same, and this process begins it. */
extern bool ctl_take_task(const char *path, PgraftTask *task);
extern void ctl_note_task(const char *path, PgraftTask *task, PgraftTaskState state, const char *reason);

/* ---- process.c ---- */
/* The program that ctl_run() waits for, 0 = none: for a handler of signals. */
extern volatile sig_atomic_t ctl_running_program;

/* Set by such a handler: what repeats itself gives up. */
extern volatile sig_atomic_t ctl_end_requested;
extern char *ctl_find_program(const char *name);

/* From now on they are looked for in that directory. */
extern void ctl_use_programs(const char *directory);

/* As this program was called, for commands that are printed. */
extern const char *ctl_program(void);

/* argv ends with NULL; the output goes to ours.  Exit code, or -1. */
extern int	ctl_run(char *const *argv);

/* Like ctl_run(), and the program's children end with the program. */
extern int	ctl_run_with_sweeper(char *const *argv);

/* The same with the output kept; printed only if it fails. */
extern int	ctl_run_quietly(char *const *argv);

/* Its children, the last one 0. */
extern pid_t *ctl_children(pid_t parent);

/* What it prints; NULL when it fails. */
extern char *ctl_capture(char *const *argv);

/* What its lock file says; 0 = none. */
extern pid_t ctl_server_pid(const char *data_directory);
extern bool ctl_server_is_running(const char *data_directory);
extern bool ctl_is_server(pid_t pid, const char *data_directory);

/* Before a server is started. */
extern void ctl_excuse_old_lock(const char *data_directory);
extern int	ctl_stop_server(const char *data_directory);

/* False, reported: the data belongs to a member in HA mode, and the settings do not. */
extern bool ctl_check_claim(const char *data_directory);

/* ---- claim.c ---- */
extern char *ctl_libraries(const char *data_directory);
extern bool ctl_check_libraries(const char *data_directory);

/* ---- files.c ---- */
extern bool ctl_read_file(const char *path, char **contents);
extern bool ctl_write_file(const char *path, const char *contents, int mode);
extern int	ctl_file_mode(const char *path);
extern bool ctl_replace_file(const char *path, const char *contents);
extern char *ctl_include_auto(const char *data_directory);
extern bool ctl_write_auto(const char *data_directory);
extern bool ctl_has_line(const char *text, const char *line);
extern bool ctl_append_once(const char *path, const char *line);
extern bool ctl_directory_is_empty(const char *path);	/* or missing */
extern char *ctl_random_password(void);

/* The first line of a file; NULL after a message. */
extern char *ctl_read_password(const char *path);
extern char *ctl_absolute_path(const char *path);
extern char *ctl_quote_setting(const char *value);
extern char *ctl_member_conninfo(const CtlOptions *options, const char *name);
extern const char *ctl_host_type(const CtlOptions *options);
extern bool ctl_write_configuration(const CtlOptions *options, const char *name);
extern bool ctl_is_configured(const CtlOptions *options, const char *name);
extern char *ctl_read_setting(const char *data_directory, const char *name);

/* ---- merge.c ---- */
extern const char *const ctl_places[];	/* NULL = end */

/* Whether a line of a configuration file begins with one of these names. */
extern bool ctl_is_one_of(const char *line, const char *const *names);
extern char *ctl_merge_settings(const char *wanted, const char *old, bool is_own);
extern char *ctl_escape(const char *text, const char *characters);
extern char *ctl_passfile(const char *data_directory);

/* For any server. */
extern char *ctl_passfile_line(const char *user, const char *password);
extern bool ctl_write_passfile(const char *data_directory, const char *user,
							   const char *password);
extern char *ctl_member_name(const CtlOptions *options);

/* ---- where.c ---- */
extern char *ctl_main_file(const char *data_directory);
extern bool ctl_is_configured_outside(const char *data_directory);
extern char *ctl_member_file(const char *data_directory);
extern int	ctl_add_configuration(char **argv, int n, const char *data_directory);
extern char *ctl_packaged_directory(void);
extern char *ctl_packaged_data(const char *directory);
extern bool ctl_is_packaged(const char *cluster);

/* ---- server.c ---- */
/*
 * ctl_parse() for a command that works on a server of this machine: --pgdata and --cluster
 * are allowed, too.  Does not return if the pgraftctl of another PostgreSQL version takes over.
 * False after a message.
 */
extern bool ctl_parse_for_server(int argc, char **argv, const char *allowed, CtlOptions *options);

/* A path or a unit's name with another major version, where the old one stands alone. */
extern char *ctl_with_major(const char *path, const char *old_major, const char *major);

/* ---- managed.c, see also adopt.h ---- */
extern char *ctl_server_log(const char *data_directory);

/* ---- inherit.c ---- */
extern bool ctl_make_packaged(const CtlOptions *options, PGconn *primary);
extern bool ctl_inherit_configuration(const char *data_directory, PGconn *primary);

/* ---- hba.c ---- */
/* The file that the server reads, wherever it is. */
extern char *ctl_hba_file(const char *data_directory);

/* A name as pg_hba.conf and pg_ident.conf want it: in quotes, never a keyword. */
extern char *ctl_quote_name(const char *name);
extern bool ctl_admit_members(const CtlOptions *options);
extern bool ctl_require_tls(const char *hba);

/* A list as --networks has it: false after a message.  Then the lines that admit them. */
extern bool ctl_check_networks(const char *networks);
extern bool ctl_admit_networks(const CtlOptions *options, const char *hba);

/* ---- source.c ---- */
/* A server that was the primary when it was asked; strings are palloc'd. */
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
	uint64		confirmed;		/* newest epoch whose WAL the member to be
								 * filled has confirmed; 0 = not known */
	bool		deposed;		/* it was the primary no longer after the copy */
	char	   *cluster;		/* number of its cluster */
	char	   *ids;			/* of its members, and their memberships */
	char	   *incarnations;
	char	   *rival;			/* where another cluster's primary was found;
								 * or NULL */
	bool		refuses_login;	/* none was found, and a server has refused
								 * the password */
	bool		ended;			/* the cluster does not count the server to be
								 * mended */
} CtlSource;

/*
 * Asks the hosts of the connection string `from` in turn, then the members that
 * those name, for up to `seconds` while one of them answers.  `credentials` hold
 * where `from` says nothing else; "" = none.  Then, with `confirmed`, a primary of
 * that or a newer epoch that has no lease.  Only of the cluster of this number, NULL =
 * any.  False after a message, and source->rival may be set.
 */
extern bool ctl_find_primary(const char *from, const char *credentials, int seconds,
							 uint64 confirmed, const char *cluster, CtlSource *source);
extern char *ctl_find_rival(const char *from, const char *credentials, const char *cluster);

/*
 * Whether it is, after a copy, the primary of the same epoch still or again; or
 * fenced, of an epoch not older than `confirmed`, while nobody else is the primary.
 */
extern bool ctl_confirm_primary(const CtlSource *source);
extern void ctl_forget_source(CtlSource *source);

/* Lists of hosts or ports: one item stands for all positions. */
extern int	ctl_count_items(const char *list);
extern char *ctl_item_of(const char *list, int position);

/* False after a message: the source runs another PostgreSQL than ours, as after an upgrade. */
extern bool ctl_check_major(const char *data_directory, const CtlSource *source);

/* One more option of a connection string, quoted; none when the value is "". */
extern void ctl_append_option(PQExpBuffer text, const char *keyword, const char *value);

/* ---- trees.c ---- */
extern char **ctl_list_directory(const char *path);
extern void ctl_free_list(char **names);
extern bool ctl_remove_tree(const char *path);
extern void ctl_empty_directory(const char *path, const char *except);
extern bool ctl_move_tree(const char *from, const char *to);
extern bool ctl_move_contents(const char *from, const char *to);
extern bool ctl_sync_tree(const char *path);
extern uint64 ctl_tree_size(const char *path);

/* ---- given_up.c ---- */
extern bool ctl_will_keep_given_up(const CtlOptions *options);

/* True also if there is nothing to keep, false after a message.  Keeping needs a stopped server. */
extern bool ctl_can_keep_given_up(const CtlOptions *options);
extern bool ctl_keep_given_up(const CtlOptions *options);

/* ---- keep.c ---- */
extern char *ctl_log_directory(const char *data_directory);
extern bool ctl_is_data(const char *name, const char *log_directory);

/* ---- plan.c ---- */
/* A tablespace of the source. */
typedef struct CtlSpace
{
	char	   *oid;
	char	   *location;		/* there; NULL = the data directory */
	char	   *directory;		/* here */
	uint64		size;
} CtlSpace;

typedef struct CtlPlan
{
	int			n;
	CtlSpace   *spaces;
	uint64		segment_size;
} CtlPlan;

extern bool ctl_plan_copy(const char *data_directory, const char *conninfo, CtlPlan *plan,
						  bool *remove_old);

/* ---- copy.c ---- */
extern bool ctl_make_copy(const char *data_directory, const char *conninfo, const char *slot,
						  const CtlPlan *plan, bool remove_old);

/* Where it is made, until it is accepted. */
extern char *ctl_half_copy(const char *data_directory);
extern bool ctl_accept_copy(const char *data_directory, const char *consensus_directory);
extern void ctl_discard_copy(const char *data_directory, const CtlPlan *plan);
extern bool ctl_finish_copy(const char *data_directory, const char *consensus_directory);

/* An interruption left one that only has to take its place. */
extern bool ctl_copy_is_complete(const char *data_directory);
extern char *ctl_begin_rewind(const char *data_directory);
extern bool ctl_end_rewind(const char *data_directory, bool rewound);
extern bool ctl_has_data(const char *data_directory);

/* ---- with.c ---- */
extern void ctl_discard_half_restore(const char *data_directory);
extern bool ctl_fill_with(const CtlOptions *options, const CtlSource *source);

/* ---- backup.c ---- */
/*
 * Replaces the data of a stopped server, or fills an empty directory, by a copy of
 * `source`, whose conninfo is set; node_id: of the member.  False after a message,
 * with source->deposed when another source may do.
 */
extern bool ctl_clone(const char *data_directory, const char *consensus_directory,
					  const char *node_id, CtlSource *source);

/* False, perhaps after a message, when it must be cloned instead. */
extern bool ctl_rewind(const char *data_directory, const char *consensus_directory,
					   const char *node_id, CtlSource *source);

/* Names a new replication slot on the source, or NULL: it may have the WAL all the same. */
extern char *ctl_hold_wal(const char *conninfo, const char *node_id);
extern void ctl_let_wal_go(const char *conninfo, const char *slot);

/* `argv` has room for two more. */
extern int	ctl_run_with_source(int (*run) (char *const *), char **argv, int n,
								const char *prefix, const char *conninfo);

/* Files of the consensus directory that describe the present data.  NULL ends the list. */
extern const char *const ctl_wal_notes[];

/* Whose WAL a data directory has, when that is no longer true of it. */
extern bool ctl_forget_wal(const char *consensus_directory);

/* The newest epoch whose WAL the server confirmed; 0 when it has not noted any. */
extern uint64 ctl_confirmed_epoch(const char *consensus_directory);

/* pgraft.data_dir, or where it is without that setting. */
extern char *ctl_consensus_directory(const char *data_directory);

/* ---- cmd_rejoin.c ---- */
/* A message and false when another process of pgraftctl has it. */
extern bool ctl_lock_supervisor(const char *data_directory);
extern bool ctl_try_lock_supervisor(const char *data_directory);
extern void ctl_unlock_supervisor(void);

/*
 * The primary, with its connection string; looks for `seconds`, false after a
 * message.  `stopped`: our server is, which the primary's lease may lack.
 */
extern bool ctl_find_source(const CtlOptions *options, int seconds, bool stopped,
							CtlSource *source);

/* pgraftctl rejoin, after the options and the lock; exit code. */
extern int	ctl_rejoin(const CtlOptions *options, bool running);

/* Of a stopped server; exit code.  The source is forgotten.  With --force it is not rewound. */
extern int	ctl_mend(const CtlOptions *options, CtlSource *source);

/* Asked while the server still serves reads; false after a message. */
extern bool ctl_can_mend(const CtlOptions *options, const CtlSource *source);
extern bool ctl_mending_was_interrupted(const char *data_directory);

/* Sets the role of a server that accepts no connections, if it has recorded that it must be cloned. */
extern void ctl_read_own_verdict(const char *data_directory, CtlOwn *own);

/* Before a rewind, which nobody can use until it has come to its end. */
extern bool ctl_note_mending(const char *data_directory);

/* ---- cmd_member.c ---- */
extern bool ctl_check_member(const CtlOptions *options, const char *command);
extern bool ctl_make_parent(const CtlOptions *options);

/* The role by which the member connects to the others; its password is made anew. */
extern bool ctl_make_role(PGconn *connection, const char *data_directory, const char *name);

/* Its own server, through the socket, as the user who runs us. */
extern char *ctl_local_conninfo(const CtlOptions *options);
extern char *ctl_local_place(const CtlOptions *options);

/* ---- past.c ---- */
typedef struct CtlPast
{
	bool		unfinished;		/* init or join began and did not come to its
								 * end */
	bool		keeps_data;		/* and found a database that it did not make */
	char	   *directory;		/* consensus directory */
	int			node_id;		/* whose state is in there; 0 = nobody's */
	uint64		incarnation;
	uint64		member_uid;
	char	   *cluster_uid;
	char	   *cluster_id;
	/* filled in by ctl_check_join() */
	bool		is_member;		/* the cluster counts that one */
	bool		is_foreign;		/* an unfinished call copied another database */
	/* by the commands */
	char	   *wanted_uid;		/* join: the cluster's number */
	bool		is_complete;	/* it is the member that it is to be, and
								 * whole */
} CtlPast;

extern bool ctl_read_past(const char *data_directory, CtlPast *past);

/* Before anything is changed, and when all is done. */
extern bool ctl_note_progress(const CtlOptions *options, const char *name, const char *login,
							  bool finished);
extern bool ctl_set_aside(CtlPast *past);

/* ---- place.c ---- */
extern bool ctl_check_place(CtlOptions *options, const char *name);
extern bool ctl_check_members_port(const CtlOptions *options, const char *name);
extern int	ctl_free_port(int port);
extern char *ctl_listen_addresses(const char *address);

/* ---- next.c ---- */
extern void ctl_print_next(const CtlOptions *options, const char *login);

/* Quotes a word of a command that is printed for the user.  The result is never freed. */
extern char *ctl_shell_word(const char *text);

/* ---- trust.c ---- */
struct PgraftNetOptions;
extern bool ctl_check_certificates(const CtlOptions *options, const char *name,
								   struct PgraftNetOptions *wanted);
extern bool ctl_check_trust(const CtlOptions *options, const char *name, PGconn *connection);

/* ---- known.c ---- */
extern bool ctl_check_join(CtlOptions *options, const char *name, PGconn *connection, CtlPast *past);
extern bool ctl_make_room(const CtlOptions *options, const char *name, PGconn *connection,
						  CtlPast *past);

/* By which the member logs in to the others: whether its password file is for this one. */
extern bool ctl_has_role(const char *data_directory, const char *name);

/* Drops that of an unfinished call, for a member of another name. */
extern void ctl_forget_old_role(const CtlOptions *options, const char *name, PGconn *connection);

/* ---- first.c ---- */
/* False after a message: a server runs at one of these hosts, or may do so. */
extern bool ctl_check_no_member_runs(const char *members);

/*
 * Waits for a primary, and joins its cluster, unless somebody else fills the data directory.
 * True with the supervisor's lock; false when this process is to end.
 */
extern bool ctl_wait_for_member(const CtlOptions *options);

/* ---- cmd_join.c ---- */
/* pgraftctl join, after the options; exit code. */
extern int	ctl_join(CtlOptions *options);

/* --from, with the superuser's password as far as it is known. */
extern const char *ctl_from_with_password(const CtlOptions *options);

/* Missing, or with nothing in it that anybody has made. */
extern bool ctl_is_free(const char *data_directory);

/* When the cluster knows it at another address; exit code. */
extern bool ctl_forget_places(const char *data_directory);
extern int	ctl_move_member(const CtlOptions *options, const char *name, PGconn *connection);

/* ---- witness.c ---- */
/* As its server has noted.  The second function reports it as an error. */
extern bool ctl_is_witness(const char *data_directory);
extern bool ctl_refuse_witness(const char *data_directory);
extern bool ctl_joins_as_witness(const CtlOptions *options);

/* Each of these returns false after a message. */
extern bool ctl_settle_role(CtlOptions *options, PGconn *primary, const CtlPast *past);
extern bool ctl_make_witness(const char *data_directory, const char *consensus_directory, PGconn *primary);
extern bool ctl_prepare_witness(const char *postgres, const char *data_directory);
extern bool ctl_wait_until_witness(const CtlOptions *options, PGconn *primary);

/* ---- cmd_admin.c ---- */
/* With the role that join made for it; exit code. */
extern int	ctl_remove_member(PGconn *connection, const char *id, const char *done);

/* The statement is one that drops it. */
extern void ctl_drop_role(PGconn *connection, const char *drop);

/* ---- ended.c ---- */
/* Whether the cluster of that primary counts this server; a message when it does not. */
extern bool ctl_check_counted(const char *data_directory, const CtlSource *source);
extern void ctl_report_removed(const char *data_directory);
extern void ctl_report_lost_login(const char *data_directory);
extern void ctl_report_rival(const char *data_directory, const char *place);

/* ---- cmd_switchover.c ---- */
/* To whoever is best; exit code. */
extern int	ctl_switch_over(PGconn *connection, const CtlOptions *options);

/* ---- cmd_restart.c ---- */
/* One after the other, those with settings that wait for it; exit code. */
extern int	ctl_restart_pending(const CtlOptions *options);

/* ---- cmd_recover.c ---- */
extern PGconn *ctl_wait_for_own(const CtlOptions *options);

/* False after a message, for example when recovery pauses there. */
extern bool ctl_has_reached_target(PGconn *connection, const CtlOptions *options);

/* Whether a server that was started has ended before its recovery did. */
extern bool ctl_recovery_has_died(const char *data_directory);

/* Whether the cluster can do nothing, as far as this server knows. */
extern bool ctl_has_lost_majority(PGconn *connection, const char *target);

/* After asking: the server is a cluster of its own, and in HA mode the primary. */
extern int	ctl_recover(PGconn *connection, const CtlOptions *options);

/* ---- cmd_upgrade.c ---- */
/*
 * Before a supervisor starts the server.  Waits for an upgrade that is under way.  Does not
 * return if the server is in a new data directory: then the supervisor there takes over.
 * False if the end is requested while the server belongs to an upgrade.
 */
extern bool ctl_await_upgrade(const CtlOptions *options);

/* ---- cmd_admin.c ---- */
/* A command that prints the rows of one query; table: another one for people, or NULL. */
extern int	ctl_show(int argc, char **argv, const char *sql, const char *table);

/* ---- commands ---- */
extern int	cmd_init(int argc, char **argv);
extern int	cmd_adopt(int argc, char **argv);
extern int	cmd_leave(int argc, char **argv);
extern int	cmd_join(int argc, char **argv);
extern int	cmd_tls(int argc, char **argv);
extern int	cmd_status(int argc, char **argv);
extern int	cmd_list(int argc, char **argv);
extern int	cmd_topology(int argc, char **argv);
extern int	cmd_members(int argc, char **argv);
extern int	cmd_history(int argc, char **argv);
extern int	cmd_settings(int argc, char **argv);
extern int	cmd_config(int argc, char **argv);
extern int	cmd_config_show(int argc, char **argv);
extern int	cmd_config_set(int argc, char **argv);
extern int	cmd_config_edit(int argc, char **argv);
extern int	cmd_check(int argc, char **argv);
extern int	cmd_add(int argc, char **argv);
extern int	cmd_remove(int argc, char **argv);
extern int	cmd_switchover(int argc, char **argv);
extern int	cmd_failover(int argc, char **argv);
extern int	cmd_restart(int argc, char **argv);
extern int	cmd_reinit(int argc, char **argv);
extern int	cmd_maintenance(int argc, char **argv);
extern int	cmd_perform(int argc, char **argv);
extern int	cmd_pause(int argc, char **argv);
extern int	cmd_resume(int argc, char **argv);
extern int	cmd_kv(int argc, char **argv);
extern int	cmd_kv_get(int argc, char **argv);
extern int	cmd_kv_put(int argc, char **argv);
extern int	cmd_kv_del(int argc, char **argv);
extern int	cmd_kv_ls(int argc, char **argv);
extern int	cmd_kv_dump(int argc, char **argv);
extern int	cmd_kv_restore(int argc, char **argv);
extern int	cmd_log(int argc, char **argv);
extern int	cmd_rejoin(int argc, char **argv);
extern int	cmd_run(int argc, char **argv);
extern int	cmd_accept(int argc, char **argv);
extern int	cmd_recover(int argc, char **argv);
extern int	cmd_restore(int argc, char **argv);
extern int	cmd_upgrade(int argc, char **argv);

#endif							/* PGRAFTCTL_H */
