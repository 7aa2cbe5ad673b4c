/*-------------------------------------------------------------------------
 *
 * start.c
 *	  Starts a server in the background, and stops it.
 *
 * "pg_ctl start" would use a shell.  If the names of the data directory or the log file
 * contain $(...) or `...`, the shell would run that as a command.
 *
 * A server that was started in another way can be started like that again: its process
 * shows its arguments and its log file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/start.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>

#include "utils/pidfile.h"

#include "conf/conf.h"
#include "datadir/datadir.h"
#include "server/server.h"

#define MAX_ARGUMENTS_SIZE 65536
#define SHOWN_LINES 12			/* of the log of a start that has failed */

static char **split_arguments(const char *text, size_t length, const char *data_directory);
static char **last_arguments(const char *data_directory);
static pid_t launch(const char *data_directory, char *const *argv, const char *log_file);
static bool has_port_setting(const char *data_directory);
static bool wait_for_start(const char *data_directory, pid_t postmaster, int timeout_seconds);
static bool is_alive(const char *data_directory, pid_t postmaster);
static char *recovery_title(pid_t postmaster);
static void show_failure(const char *data_directory, const char *log_file, long log_size, time_t began);

/* How the server was started that ctl_remember_start() saw; NULL = as we do it. */
static char **remembered_argv = NULL;
static char *remembered_log = NULL;

/* For a server whose files name no port: the one that it had, or else the user's PGPORT. */
static const char *default_port = NULL;

static bool shares_output = false;

/* Where the log of the last start by ctl_start_server() begins. */
static struct
{
	const char *log_file;		/* NULL = there was no such start */
	long		log_size;
	time_t		began;
}			last_start;

void
ctl_share_output(void)
{
	shares_output = true;
}

void
ctl_remember_start(const char *data_directory)
{
	int			postmaster = (int) ctl_server_pid(data_directory);
	FILE	   *file = fopen(psprintf("/proc/%d/cmdline", postmaster), "r");
	char	   *text = pg_malloc(MAX_ARGUMENTS_SIZE);
	size_t		length = 0;

	if (file != NULL)
	{
		length = fread(text, 1, MAX_ARGUMENTS_SIZE - 1, file);
		fclose(file);
	}
	text[length] = '\0';
	ctl_keep_server_environment(postmaster);
	remembered_argv = length > 0 ? split_arguments(text, length, data_directory) : NULL;

	remembered_log = ctl_open_log(data_directory);
}

/* Arguments end with a NUL each.  Where a relative path began, nobody knows any more. */
static char **
split_arguments(const char *text, size_t length, const char *data_directory)
{
	char	  **argv = pg_malloc0(sizeof(char *) * (length + 1));
	const char *end = text + length;
	int			n = 0;

	for (; text < end; text += strlen(text) + 1)
	{
		bool		is_directory = n > 0 && strcmp(argv[n - 1], "-D") == 0;

		if (is_directory && !is_absolute_path(text))
			argv[n++] = pg_strdup(data_directory);
		else if (strncmp(text, "-D", 2) == 0 && text[2] != '\0' && !is_absolute_path(text + 2))
			argv[n++] = psprintf("-D%s", data_directory);
		else
			argv[n++] = pg_strdup(text);
	}
	if (!is_absolute_path(argv[0]))
		argv[0] = ctl_find_program("postgres");
	return argv;
}

/* PostgreSQL ignores the case of a name, and takes a dash for an underscore. */
bool
ctl_start_overrides(const char *name)
{
	for (char **argument = remembered_argv; argument != NULL && *argument != NULL; argument++)
	{
		char	   *text = pg_strdup(*argument);

		for (char *at = text; *at != '\0'; at++)
			*at = *at == '-' ? '_' : (char) pg_ascii_tolower((unsigned char) *at);
		if (strstr(text, psprintf("%s=", name)) != NULL)
			return true;
	}
	return false;
}

/* pgraft is not loaded for the dry run, because it would write the files of the running member. */
char *
ctl_why_no_restart(const char *data_directory)
{
	const char *libraries = ctl_peek_setting(data_directory, "shared_preload_libraries");
	char	   *others[] = {
		"-c", psprintf("shared_preload_libraries=%s", ctl_without_pgraft(libraries != NULL ? libraries : "")), NULL
	};
	char	  **command = remembered_argv != NULL ? remembered_argv : ctl_postgres_command(data_directory);
	const char *fault;
	const char *level;

	fault = ctl_try_start(data_directory, ctl_more_arguments(command, others), NULL);
	if (fault == NULL)
		return NULL;
	fputs(fault, stderr);
	if ((level = strstr(fault, ":  ")) != NULL)
		fault = level + strlen(":  ");
	return psprintf("the server would not start again: %.*s", (int) strcspn(fault, "\n"), fault);
}

int
ctl_start_server(const char *data_directory, const char *const *settings, int timeout_seconds)
{
	const char *log_file = remembered_log != NULL ? remembered_log : ctl_server_log(data_directory);
	bool		is_usual = settings == NULL && remembered_argv == NULL && !shares_output;
	char	  **argv = ctl_postgres_command(data_directory);
	char	   *unit;
	struct stat log;
	pid_t		postmaster;

	last_start.log_file = log_file;
	last_start.log_size = stat(log_file, &log) == 0 ? (long) log.st_size : 0;
	last_start.began = time(NULL);
	if (default_port == NULL && remembered_argv == NULL)
		default_port = ctl_user_variable("PGPORT");
	for (; settings != NULL && *settings != NULL; settings++)
		argv = ctl_more_arguments(argv, (char *[]) {"-c", unconstify(char *, *settings), NULL});
	unit = is_usual ? ctl_start_in_service(data_directory, timeout_seconds) : NULL;
	postmaster = unit != NULL ? ctl_server_pid(data_directory) :
		launch(data_directory, remembered_argv != NULL ? remembered_argv : argv, log_file);
	ctl_remove_old_tables(data_directory);
	if (wait_for_start(data_directory, postmaster, timeout_seconds))
	{
		if (unit != NULL)
			(void) ctl_wait_for_job(unit, timeout_seconds);
		return CTL_OK;
	}
	if (ctl_end_requested)
		return CTL_FAILED;
	if (ctl_server_pid(data_directory) == postmaster && ctl_server_is_running(data_directory))
		pg_log_error("could not start the server in \"%s\" in time, but it continues to start", data_directory);
	else
		pg_log_error("could not start the server in \"%s\"", data_directory);
	ctl_explain_failed_start(data_directory);
	return CTL_FAILED;
}

void
ctl_explain_failed_start(const char *data_directory)
{
	if (!ctl_server_is_running(data_directory))
		ctl_await_collector(data_directory);
	if (last_start.log_file == NULL)
		pg_log_error_hint("See the log of the server (by default \"%s\") or of its supervisor.", ctl_server_log(data_directory));
	else if (!shares_output)
		show_failure(data_directory, last_start.log_file, last_start.log_size, last_start.began);
}

/* Shows the end of what the server has logged in this start.  A logging collector names its own file. */
static void
show_failure(const char *data_directory, const char *log_file, long log_size, time_t began)
{
	char	   *list = psprintf("%s/current_logfiles", data_directory);
	char	   *name = strchr(ctl_read_or_empty(list), ' ');
	char		text[4096] = "";
	struct stat status;
	FILE	   *file;
	char	   *tail = text;

	if (name != NULL && stat(list, &status) == 0 && status.st_mtime >= began)
	{
		name = pnstrdup(name + 1, strcspn(name + 1, "\n"));
		log_file = is_absolute_path(name) ? name : psprintf("%s/%s", data_directory, name);
		log_size = 0;
	}
	if (stat(log_file, &status) == 0 && S_ISREG(status.st_mode) && (file = fopen(log_file, "r")) != NULL)
	{
		if (fseek(file, Max(log_size, (long) status.st_size - (long) sizeof(text) + 1), SEEK_SET) == 0)
			tail += fread(text, 1, sizeof(text) - 1, file);
		fclose(file);
	}
	for (int lines = 0; tail > text && (tail[-1] != '\n' || ++lines <= SHOWN_LINES);)
		tail--;
	if (*tail != '\0')
		pg_log_error_detail("The server has logged:\n%s", tail);
	pg_log_error_hint("See the server log \"%s\".", log_file);
}

void
ctl_repeat_last_start(const char *data_directory, const char *log_file, int timeout_seconds)
{
	char	  **argv = last_arguments(data_directory);

	if (argv != NULL &&
		!wait_for_start(data_directory, launch(data_directory, argv, log_file), timeout_seconds))
		pg_log_info("see the server log \"%s\"", log_file);
}

/* Returns the command line of the last start with absolute paths, or NULL after an error message. */
static char **
last_arguments(const char *data_directory)
{
	PQExpBuffer words = createPQExpBuffer();

	for (char **word = ctl_read_start_options(data_directory); *word != NULL; word++)
		appendBinaryPQExpBuffer(words, *word, strlen(*word) + 1);
	if (words->len > 0)
		return split_arguments(words->data, words->len, data_directory);
	pg_log_error("file \"%s\" is missing, empty or unreadable", ctl_paths(data_directory)->start_options);
	return NULL;
}

static pid_t
launch(const char *data_directory, char *const *argv, const char *log_file)
{
	CtlChild	child = {.output = CTL_OUTPUT_LOGGED, .lifetime = CTL_DETACHED};

	child.log_file = shares_output ? NULL : log_file;
	if (default_port != NULL && strtol(default_port, NULL, 10) > 0 && !has_port_setting(data_directory))
		ctl_pass_variable(&child, "PGPORT", default_port);
	return ctl_spawn_postmaster(&child, argv, data_directory);
}

static bool
has_port_setting(const char *data_directory)
{
	CtlConfiguration configuration = {.for_member = ctl_read_or_empty(ctl_member_file(data_directory))};

	ctl_read_configuration(data_directory, &configuration);
	return ctl_conf_get(configuration.settings, "port") != NULL;
}

/*
 * A copy has to replay what was written while it was made, which may take hours.  So
 * the time only counts while the server gets no further.
 */
static bool
wait_for_start(const char *data_directory, pid_t postmaster, int timeout_seconds)
{
	CtlWait		wait = ctl_begin_wait("the server to start",
									  CTL_SECONDS(timeout_seconds), CTL_TIGHT_POLL_MS);
	char	   *before = pg_strdup("");

	while (is_alive(data_directory, postmaster) && !ctl_end_requested)
	{
		char	   *now;

		if (ctl_server_pid(data_directory) == postmaster && ctl_has_started(data_directory))
			return true;
		now = recovery_title(postmaster);
		if (strcmp(now, before) != 0)
			ctl_renew_wait(&wait);
		pg_free(before);
		before = now;
		wait.reason = now[0] != '\0' ? now : NULL;
		if (!ctl_keep_waiting(&wait))
			break;
	}
	return false;
}

/* A server that systemd has started is not our child. */
static bool
is_alive(const char *data_directory, pid_t postmaster)
{
	pid_t		ended = postmaster > 0 ? waitpid(postmaster, NULL, WNOHANG) : -1;

	return ended == 0 || (ended < 0 && ctl_is_server(postmaster, data_directory));
}

/* It names the WAL segment that is being replayed; "" when there is none. */
static char *
recovery_title(pid_t postmaster)
{
	pid_t	   *child;

	for (child = ctl_children(postmaster); *child != 0; child++)
	{
		char	   *title = ctl_read_or_empty(psprintf("/proc/%d/cmdline", (int) *child));

		if (strstr(title, " recovering ") != NULL)
			return title;
	}
	return pg_strdup("");
}

int
ctl_stop_server(const char *data_directory)
{
	const char *wanted = getenv("PGCTLTIMEOUT");

	return ctl_stop_server_within(data_directory, wanted != NULL ?
								  ctl_number_of(wanted) : ctl_limit_seconds(CTL_STEP));
}

/* pg_ctl keeps the time itself. */
int
ctl_stop_server_within(const char *data_directory, int seconds)
{
	char	   *argv[] = {
		ctl_find_program("pg_ctl"), "stop", "-w", "-t", psprintf("%d", seconds), "-s", "-m", "fast",
		"-D", unconstify(char *, data_directory), NULL
	};
	pid_t		postmaster = ctl_server_pid(data_directory);
	CtlManager	manager = ctl_find_manager(data_directory, postmaster);

	default_port = ctl_lock_file_line(data_directory, LOCK_FILE_LINE_PORT);
	if (ctl_run_quietly(argv, CTL_LONG_WORK) == 0)
	{
		if (manager.ends_with_process)
			ctl_wait_for_unit(&manager, postmaster);
		return CTL_OK;
	}
	pg_log_error("could not stop the server in \"%s\"", data_directory);
	return CTL_FAILED;
}
