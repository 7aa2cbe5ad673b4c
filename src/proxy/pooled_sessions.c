/*-------------------------------------------------------------------------
 *
 * pooled_sessions.c
 *	  Supports the sessions that belong to the pool of a proxy.
 *
 * Runs in sessions.  A proxy's PgBouncer sets "pgraft.proxy_pool_mode" on each new connection.  Such a
 * session helps PgBouncer in three ways:
 *
 * - It reports further settings, so that PgBouncer keeps them for each client (startup_settings.c).
 * - In mode transaction it refuses pg_dump and similar tools, whose settings would stay in the pool.
 * - It counts its termination by an administrator.  The clients of the role are connected to the proxy
 *	 and do not notice it, so the proxy reads the count (src/sql/proxy_logins.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/pooled_sessions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "miscadmin.h"
#include "parser/analyze.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/pools.h"
#include "pgraft/proxies.h"

#define FLAGS (GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL | GUC_NO_RESET_ALL)
#define WORKER_PREFIX "pgraft "

typedef enum PoolMode
{
	POOL_NONE,
	POOL_SESSION,
	POOL_TRANSACTION
} PoolMode;

static void assign_pool_mode(int mode, void *extra);
static void before_commit(XactEvent event, void *arg);
static void watch_for_termination(void);
static void record_sender(int number, siginfo_t *info, void *context);
static void count_termination(int code, Datum arg);
static void after_analysis(PGRAFT_ANALYSIS_PARAMETERS);
static Const *find_clearing_of_path(const Query *query);
static bool is_text(const Const *value, const char *expected);
static bool needs_no_session(const char *program);
static void refuse_tool(void);

static const struct config_enum_entry pool_modes[] = {
	{"none", POOL_NONE, false},
	{"session", POOL_SESSION, false},
	{"transaction", POOL_TRANSACTION, false},
	{NULL, 0, false}
};

static post_parse_analyze_hook_type previous_analysis = NULL;
static struct sigaction previous_action;

static int	pool_mode = POOL_NONE;
static int	session_port = 0;
static bool needs_setup = false;

/* It stays true, so that a client cannot hide its session from the count by changing the mode. */
static bool is_pooled = false;

/* The process that has sent the first SIGTERM; -1 = none. */
static volatile sig_atomic_t terminated_by = -1;

void
pgraft_define_pooled_sessions(void)
{
	DefineCustomEnumVariable("pgraft.proxy_pool_mode",
							 "Tells the server that a session belongs to a proxy's pool, and the mode of that pool.",
							 NULL,
							 &pool_mode,
							 POOL_NONE, pool_modes,
							 PGC_USERSET, FLAGS,
							 NULL, assign_pool_mode, NULL);
	DefineCustomIntVariable("pgraft.proxy_session_port",
							"Tells the server which port of the session's proxy is in session mode.",
							"0 means that there is none.",
							&session_port,
							0, 0, PG_UINT16_MAX,
							PGC_USERSET, FLAGS,
							NULL, NULL, NULL);
}

void
pgraft_ha_install_pooled_sessions(void)
{
	/* PostgreSQL sends its first reports right after the login's commit */
	needs_setup = true;
	RegisterXactCallback(before_commit, NULL);
	previous_analysis = post_parse_analyze_hook;
	post_parse_analyze_hook = after_analysis;
}

/*
 * Schedules the setup of a pooled session for the next commit, because an assign hook must
 * not read the catalog.
 */
static void
assign_pool_mode(int mode, void *extra)
{
	(void) extra;
	if (mode != POOL_NONE && !is_pooled)
		needs_setup = true;
}

/*
 * Decides which settings the session reports.  PgBouncer applies a client's startup parameters to the
 * session that looks up its password, before the client has authenticated, and it does not quote
 * search_path (CVE-2025-12819).  It skips the settings that this session has never reported.
 *
 * ClientAuthentication_hook would be too early for this, because the session does not have its user
 * and its settings yet.
 */
static void
before_commit(XactEvent event, void *arg)
{
	(void) arg;
	if (!needs_setup || event != XACT_EVENT_PRE_COMMIT)
		return;
	if (MyBackendType == B_BACKEND && pgraft_is_proxy_role(GetAuthenticatedUserId()))
		pgraft_hide_startup_settings();
	else if (MyBackendType == B_BACKEND && pool_mode != POOL_NONE && !is_pooled)
	{
		is_pooled = true;
		watch_for_termination();
		pgraft_start_pooling(pool_mode == POOL_TRANSACTION);
		pgraft_report_startup_settings();
	}
	needs_setup = false;
}

/* ----------------------------------------------------------------
 * Terminations
 * ----------------------------------------------------------------
 */

/*
 * Installs a SIGTERM handler that records the sender, and an exit callback that counts the
 * termination.  Only the sender distinguishes pg_terminate_backend() from a shutdown.
 */
static void
watch_for_termination(void)
{
	struct sigaction action;

	on_shmem_exit(count_termination, ObjectIdGetDatum(GetAuthenticatedUserId()));
	(void) sigaction(SIGTERM, NULL, &previous_action);
	action = previous_action;
	action.sa_sigaction = record_sender;
	action.sa_flags |= SA_SIGINFO;
	(void) sigaction(SIGTERM, &action, NULL);
}

/* Records who has sent the first SIGTERM, and calls PostgreSQL's handler. */
static void
record_sender(int number, siginfo_t *info, void *context)
{
	if (terminated_by < 0)
		terminated_by = info->si_pid;
	if ((previous_action.sa_flags & SA_SIGINFO) != 0)
		previous_action.sa_sigaction(number, info, context);
	else
		previous_action.sa_handler(number);
}

/*
 * Counts the end of this session for its role if an administrator has terminated it.
 * Timeouts and recovery conflicts send no SIGTERM, and pgraft's own comes from one of its
 * workers.
 */
static void
count_termination(int code, Datum arg)
{
	const char *worker;

	(void) code;
	if (terminated_by < 0 || terminated_by == PostmasterPid)
		return;
	worker = terminated_by == 0 ? NULL : GetBackgroundWorkerTypeByPid(terminated_by);
	if (worker == NULL || strncmp(worker, WORKER_PREFIX, strlen(WORKER_PREFIX)) != 0)
		pgraft_count_for_proxies(PGRAFT_TERMINATIONS, DatumGetObjectId(arg));
}

/* ----------------------------------------------------------------
 * Tools that need a session
 * ----------------------------------------------------------------
 */

/*
 * In transaction mode, refuses a program that clears search_path for the session, or makes
 * that change local if the program needs no session.
 *
 * PostgreSQL's tools and each plain dump begin with ALWAYS_SECURE_SEARCH_PATH_SQL.  The
 * parsed statement is compared, because programs that run a dump differ in the comments and
 * white space that they send.  Statements inside functions do not count.
 */
static void
after_analysis(PGRAFT_ANALYSIS_PARAMETERS)
{
	if (pool_mode == POOL_TRANSACTION && state->p_sourcetext == debug_query_string)
	{
		Const	   *is_local = find_clearing_of_path(query);

		if (is_local != NULL && needs_no_session(application_name))
			is_local->constvalue = BoolGetDatum(true);
		else if (is_local != NULL)
			refuse_tool();
	}
	if (previous_analysis)
		previous_analysis(state, query, jumble);
}

/* Returns the last argument if the query is "SELECT set_config('search_path', '', false)", or NULL. */
static Const *
find_clearing_of_path(const Query *query)
{
	const FuncExpr *call;
	ListCell   *cell;
	Const	   *is_local;

	if (query->commandType != CMD_SELECT || query->rtable != NIL || list_length(query->targetList) != 1)
		return NULL;
	call = (const FuncExpr *) linitial_node(TargetEntry, query->targetList)->expr;
	if (!IsA(call, FuncExpr) || call->funcid != F_SET_CONFIG)
		return NULL;
	foreach(cell, call->args)
		if (!IsA(lfirst(cell), Const) || ((const Const *) lfirst(cell))->constisnull)
		return NULL;
	is_local = lthird(call->args);
	if (!is_text(linitial(call->args), "search_path") || !is_text(lsecond(call->args), "") ||
		DatumGetBool(is_local->constvalue))
		return NULL;
	return is_local;
}

/* Returns whether a text constant has the expected value. */
static bool
is_text(const Const *value, const char *expected)
{
	return strcmp(TextDatumGetCString(value->constvalue), expected) == 0;
}

/*
 * Returns whether a program works with any search path, because its statements name nothing
 * that has a schema.
 */
static bool
needs_no_session(const char *program)
{
	static const char *const programs[] = {"createdb", "dropdb", "createuser", "dropuser"};

	for (int i = 0; i < (int) lengthof(programs); i++)
		if (strcmp(program, programs[i]) == 0)
			return true;
	return false;
}

/* Ends the session with an explanation.  After a mere error, psql would run the rest of a dump. */
static void
refuse_tool(void)
{
	ereport(FATAL,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("this program needs its own session, but this port of the proxy is in transaction mode"),
			 errdetail("It clears \"search_path\" for the whole session, as pg_dump, pg_restore, vacuumdb and dump files do."),
			 session_port != 0 ?
			 errhint("Connect to port %d of the proxy, which is in session mode.", session_port) :
			 errhint("Connect directly to a server, or start the proxy with --session-port.")));
}
