/*-------------------------------------------------------------------------
 *
 * upgrade_trial.c
 *	  Restores the schema in a scratch server of the new PostgreSQL, while the old server runs.
 *
 * "pg_upgrade --check" knows a fixed list of obstacles.  pg_upgrade finds all others only
 * when it restores the schema, and then the primary is stopped.  The trial dumps and restores
 * as pg_upgrade does, but leaves out tablespaces, large objects and passwords.
 *
 * The scratch server is a copy of the empty new database, in WORK/trial.  It trusts each client,
 * so its only socket is in that directory.  It ends when this process ends.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade_trial.c
 *
 *-------------------------------------------------------------------------
 */
#include "upgrade.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOOK_AGAIN_MS 20
#define PORT "5432"				/* only names the socket */

typedef struct Trial
{
	const CtlUpgrade *upgrade;
	int			timeout_seconds;
	char	   *directory;
	char	   *log;
	char	   *dump;
	char	   *from;			/* connection string of the old server */
	char	   *to;				/* the same for the scratch server */
	pid_t		postmaster;
} Trial;

static pid_t start_scratch_server(const Trial *trial);
static bool wait_until_ready(const Trial *trial);
static bool try_roles(const Trial *trial);
static bool try_databases(const Trial *trial, PGconn *connection);
static bool try_database(const Trial *trial, const char *name);
static bool transfer(const Trial *trial, char *const *dump, char *const *restore, const char *what);
static char *with_option(const char *place, const char *name, const char *value);

bool
ctl_try_schema(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection)
{
	Trial		trial = {
		.upgrade = upgrade,
		.timeout_seconds = options->timeout_seconds,
		.directory = psprintf("%s/trial", upgrade->work),
		.log = psprintf("%s/trial/server.log", upgrade->work),
		.dump = psprintf("%s/trial/schema.dump", upgrade->work),
		.from = ctl_running_place(options)
	};
	char	   *copy[] = {"cp", "-RLp", "--", psprintf("%s/data", upgrade->work), trial.directory, NULL};
	bool		restored;

	printf("Trying the schema in a scratch server ...\n");
	if (ctl_run_quietly(copy) != 0)
		return false;
	trial.postmaster = start_scratch_server(&trial);

	/* the directory's own path can be too long for a socket */
	trial.to = with_option(psprintf("host=/proc/%d/cwd port=" PORT " dbname=template1", (int) trial.postmaster),
						   "user", upgrade->user);
	trial.to = with_option(trial.to, "options", "-c default_transaction_read_only=off");
	restored = wait_until_ready(&trial) && try_roles(&trial) && try_databases(&trial, connection);
	(void) kill(trial.postmaster, SIGQUIT);
	while (waitpid(trial.postmaster, NULL, 0) < 0 && errno == EINTR)
		;
	(void) ctl_remove_tree(trial.directory);
	return restored;
}

/* Without background workers, because a subscription would read from the real server's slot. */
static pid_t
start_scratch_server(const Trial *trial)
{
	char	   *argv[] = {
		ctl_program_of(trial->upgrade->bindir, "postgres"), "-b", "-D", trial->directory, "-p", PORT,
		"--listen_addresses=", "--unix_socket_directories=.", "--unix_socket_permissions=0700",
		"--max_worker_processes=0", "--fsync=off", "--full_page_writes=off", NULL
	};
	pid_t		parent = getpid();
	pid_t		child;
	int			log;

	fflush(NULL);
	child = fork();
	if (child < 0)
		pg_fatal("could not fork: %m");
	if (child > 0)
		return child;
	log = open(trial->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (log >= 0 && dup2(log, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0 &&
		prctl(PR_SET_PDEATHSIG, SIGQUIT) == 0 && getppid() == parent)
		execv(argv[0], argv);
	_exit(127);
}

static bool
wait_until_ready(const Trial *trial)
{
	int64		end = ctl_now_ms() + (int64) trial->timeout_seconds * 1000;
	char	   *alive = psprintf("/proc/%d/cwd", (int) trial->postmaster);
	char	   *log;

	while (ctl_now_ms() < end && !ctl_end_requested && (access(alive, F_OK) == 0 || errno != ENOENT))
	{
		if (PQping(trial->to) == PQPING_OK)
			return true;
		ctl_pause(LOOK_AGAIN_MS);
	}
	pg_log_error("could not start a scratch server of PostgreSQL %s", trial->upgrade->major);
	if (ctl_read_file(trial->log, &log))
		pg_log_error_detail("%s", log);
	pg_log_error_hint("To upgrade without a trial of the schema, use --no-trial.");
	return false;
}

static bool
try_roles(const Trial *trial)
{
	char	   *dump[] = {
		ctl_program_of(trial->upgrade->bindir, "pg_dumpall"), "--roles-only", "--no-role-passwords", "--binary-upgrade",
		"--quote-all-identifiers", "--no-sync", "-w", "-f", trial->dump, "-d", trial->from, NULL
	};
	char	   *restore[] = {
		ctl_program_of(trial->upgrade->bindir, "psql"), "-Xq", "--set=ON_ERROR_STOP=on", "--output=/dev/null",
		"-f", trial->dump, "-d", trial->to, NULL
	};

	return transfer(trial, dump, restore, "the roles");
}

static bool
try_databases(const Trial *trial, PGconn *connection)
{
	int			code;
	PGresult   *rows = ctl_query(connection, "SELECT datname FROM pg_catalog.pg_database WHERE datallowconn"
								 " ORDER BY datname <> 'template1', oid", 0, NULL, &code);
	bool		restored = code == CTL_OK;
	int			i;

	for (i = 0; i < PQntuples(rows) && restored; i++)
		restored = try_database(trial, PQgetvalue(rows, i, 0));
	PQclear(rows);
	return restored;
}

/* The two databases that initdb has made are replaced, each from a session in the other one. */
static bool
try_database(const Trial *trial, const char *name)
{
	bool		is_template = strcmp(name, "template1") == 0;
	char	   *dump[] = {
		ctl_program_of(trial->upgrade->bindir, "pg_dump"), "--schema-only", "--no-blobs", "--no-tablespaces",
		"--binary-upgrade", "--quote-all-identifiers", "--format=custom", "--no-sync", "-w",
		psprintf("--lock-wait-timeout=%d000", trial->timeout_seconds),
		"-f", trial->dump, "-d", with_option(trial->from, "dbname", name), NULL
	};
	char	   *restore[] = {
		ctl_program_of(trial->upgrade->bindir, "pg_restore"), "--exit-on-error", "--no-tablespaces",
		is_template || strcmp(name, "postgres") == 0 ? "-cC" : "-C",
		"-d", is_template ? with_option(trial->to, "dbname", "postgres") : trial->to, trial->dump, NULL
	};

	return transfer(trial, dump, restore, psprintf("the schema of database \"%s\"", name));
}

static bool
transfer(const Trial *trial, char *const *dump, char *const *restore, const char *what)
{
	const CtlUpgrade *upgrade = trial->upgrade;

	if (ctl_run_quietly(dump) != 0)
	{
		pg_log_error("could not dump %s", what);
		pg_log_error_hint("To upgrade without a trial of the schema, use --no-trial.");
		return false;
	}
	if (ctl_run_quietly(restore) == 0)
		return true;
	pg_log_error("PostgreSQL %s cannot restore %s", upgrade->major, what);
	pg_log_error_detail("pg_upgrade would fail with the error above.  The server was not stopped, and nothing has changed.");
	pg_log_error_hint("Install the newest minor release of PostgreSQL %s: it must not be older than that of PostgreSQL %s.  "
					  "If the error stays, change or drop the object that it names.", upgrade->major, upgrade->old_major);
	return false;
}

static char *
with_option(const char *place, const char *name, const char *value)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferStr(text, place);
	ctl_append_option(text, name, value);
	return text->data;
}
