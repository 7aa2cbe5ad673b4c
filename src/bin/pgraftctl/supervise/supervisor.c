/*-------------------------------------------------------------------------
 *
 * supervisor.c
 *	  pgraftctl run: supervises one server automatically.
 *
 * This process is the parent of the postmaster, in a container (also as its first
 * process) or in a systemd unit of Type=notify.  It starts the server and restarts it
 * after it has ended.  Once a second it polls the server for its role.  If the role is
 * "rewind" or "reclone", it repairs the data when the cluster agrees (auto_repair.c).
 * SIGTERM and SIGINT end the server (fast shutdown) and the supervisor.  SIGHUP is passed
 * on to the server.
 *
 * A service ends with a server that somebody has shut down, as the distribution's own service
 * does.  Any other supervisor starts that server again, and logs how to stop it.
 *
 * With --node-id it also fills an empty data directory, as soon as there is a primary to copy
 * (provision/empty_directory.c).
 *
 * If the server runs already, the supervisor takes it over.  This happens after
 * "pgraftctl init" and "join", after a manual "pg_ctl restart", and after a supervisor
 * was killed.  Such a server is not a child of this process, so the supervisor watches
 * its process id.
 *
 * If damaged data keeps the server from starting, it copies the primary (datadir/damage.c).
 * repair/rules.c decides when.  After any failed start it fetches the shared settings.
 *
 * It does not repair a server that an administrator restored to a point in time.  That data
 * is older than the cluster's on purpose, and a repair would throw it away.
 * Nor does it repair one that may have acknowledged commits after another site's takeover.
 *
 * It restarts the server, or copies its data again, when the cluster requests that (supervise/perform.c).
 *
 * The supervisor kills a frozen primary after another server has replaced it.
 * Otherwise clients would wait for the frozen server as long as it keeps their
 * connections.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/supervisor.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/options.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "datadir/journal.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/gate.h"
#include "supervise/supervise.h"
#include "upgrade/upgrade.h"
#include "util/spawn.h"

#define POLL_INTERVAL_MS 1000
#define TAKEN_OVER_MS 50		/* between two checks whether such a server
								 * has ended */
#define FIRST_BACKOFF_MS 100
#define MAX_BACKOFF_MS 30000
#define RESTART_MS 1500			/* in which "pg_ctl restart" starts a server
								 * that it ended */

/* What one life of the server showed. */
typedef struct Life
{
	bool		taken_over;		/* it is not our child */
	bool		ready;			/* it accepted connections */
	bool		shut_down;		/* another program stopped it */
	bool		followed;		/* it received WAL, or was the primary */
	CtlRepairStep repair;		/* for which it was stopped */
	bool		damaged;		/* it needs that because it cannot start */
	CtlSource	source;			/* from there */
	bool		restart;		/* stopped to be started again at once */
	PgraftTask	task;			/* for which it was stopped; id 0 = for none */
	CtlOptions	task_options;
	int			status;			/* of waitpid() */
	char	   *said;			/* the role, or why it is not known */
	bool		restores;		/* its data is to become the cluster's */
	char	   *pid_file;		/* external_pid_file; NULL = not read yet */
} Life;

static int	run_supervisor(CtlOptions *options);
static int	supervise(CtlOptions *options);
static int	check(const CtlOptions *options);
static bool run_server(const CtlOptions *options, Life *life);
static bool stays_stopped(const CtlOptions *options);
static bool restart_is_over(const char *data_directory);
static void examine_failure(const CtlOptions *options, Life *life);
static void advise(const char *data_directory, CtlRemedy remedy, const char *damage);
static bool repair(const CtlOptions *options, Life *life);
static void live(const CtlOptions *options, Life *life);
static bool was_shut_down(const char *data_directory, const Life *life, bool had_started);
static bool collect_children(const CtlOptions *options, pid_t postmaster, Life *life);
static void poll_server(const CtlOptions *options, pid_t postmaster, Life *life);
static void publish_status(const CtlOptions *options, const CtlOwn *own, bool stuck, bool restored,
						   Life *life);
static void restore_pid_file(const char *data_directory, pid_t postmaster, Life *life);
static void poll_task(const CtlOptions *options, Life *life);
static pid_t start_postmaster(const char *data_directory);
static void install_handlers(void);
static void take_signal(int signal_number);
static void notify_systemd(const char *state);

const CtlCommand ctl_cmd_run = {
	.name = "run",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "supervise a server: start, restart and repair it",
	.details = "Starts the server in `DIR`, restarts it after it has exited, and rewinds or clones it "
	"when it cannot stream from the primary.  Such a repair waits if the cluster needs the server's vote or "
	"its data.  The command is meant for systemd or a container.  "
	"SIGTERM stops the server and this command.  It does not replace data that was restored "
	"to a point in time.  Under systemd or with `--cluster`, it exits if another program shuts the server down.\n"
	"With `--node-id` and `--from`, it also fills an empty `DIR`: it waits until one of the "
	"hosts in `--from` is a primary, and then does what `join` does.  It never creates a "
	"cluster.  So a new member needs no other command, and a member whose disk was lost "
	"rejoins automatically.  The options that describe the member have no effect on a directory that has data.\n"
	"With `--with`, it restores a backup instead of cloning the primary, and clones only if that fails.",
	.example = "run -D /srv/pg/data",
	.see = "[servers under supervision](../operate/supervision.md), "
	"[repair from a backup](../operate/backups.md#repair-from-a-backup), "
	"[restore to a point in time](../operate/backups.md#restore-to-a-point-in-time)",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_username, &ctl_opt_password_file,
		CTL_OPTS_MEMBER, &ctl_opt_pg_port, &ctl_opt_socket_directory, &ctl_opt_role, &ctl_opt_site,
		CTL_OPTS_REPAIR, &ctl_opt_timeout
	},
	.server = CTL_FINDS_SERVER,
	.run = run_supervisor
};

static char *consensus_directory;
static char *task_file;

static volatile sig_atomic_t reload_requested = 0;
static char *notify_socket = NULL;

static int
run_supervisor(CtlOptions *options)
{
	if (options->node_id != 0 && options->from == NULL)
		return ctl_wrong_usage("option --node-id needs --from");
	if (!ctl_check_repair_options(options) || (options->node_id != 0 && !ctl_check_not_root()))
		return CTL_USAGE;
	return supervise(options);
}

/* Runs until a signal requests the end, or the server can never start.  Returns the exit code. */
static int
supervise(CtlOptions *options)
{
	int			backoff = FIRST_BACKOFF_MS;
	int			code;

	code = check(options);
	if (code != CTL_OK)
		return code;
	/* a server that notifies, too, waits for whoever reads there too slowly */
	if (getenv("NOTIFY_SOCKET") != NULL)
		notify_socket = pg_strdup(getenv("NOTIFY_SOCKET"));
	unsetenv("NOTIFY_SOCKET");
	ctl_share_environment();
	install_handlers();
	if (options->node_id != 0)
	{
		notify_systemd("STATUS=looking for a primary, if there is no data");
		ctl_unlock_supervisor();
		if (!ctl_wait_for_member(options))
			return ctl_end_requested ? CTL_OK : CTL_FAILED;
	}

	/* one that was joined when the end was requested may be running */
	while (!ctl_end_requested || ctl_server_is_running(options->data_directory))
	{
		Life		life = {0};

		if (!ctl_await_upgrade(options, notify_socket))
			return ctl_end_requested ? CTL_OK : CTL_FAILED;
		if (!run_server(options, &life))
			return CTL_FAILED;
		if (ctl_end_requested || (life.shut_down && stays_stopped(options)))
			break;
		if (life.ready)
			backoff = FIRST_BACKOFF_MS;
		if (life.restart ||
			(!life.ready && !life.repair && life.status != 0 && ctl_fetch_shared_settings(options)))
			continue;
		if (!life.repair)
			examine_failure(options, &life);
		if (life.repair)
		{
			notify_systemd("STATUS=repairing the server with the primary's data");
			if (repair(options, &life))
				continue;
		}
		else if (WIFEXITED(life.status) && WEXITSTATUS(life.status) == CTL_NOT_EXECUTED)
			return CTL_FAILED;
		else if (life.ready && life.status == 0)
			(void) ctl_await_server(options->data_directory, ctl_server_is_running,
									"the server to start", RESTART_MS);
		if (ctl_end_requested)
			break;
		if (ctl_server_is_running(options->data_directory))
			continue;
		pg_log_warning("the server in \"%s\" is not running, trying again in %.1f s",
					   options->data_directory, backoff / 1000.0);
		if (life.shut_down)
			pg_log_warning_hint("To keep the server stopped, run: %s stop -D %s", ctl_program(),
								ctl_shell_word(options->data_directory));
		ctl_pause(backoff);
		backoff = Min(backoff * 2, MAX_BACKOFF_MS);
	}
	ctl_cancel_copy(options->data_directory);
	pg_log_info("the supervisor and the server in \"%s\" have ended", options->data_directory);
	return CTL_OK;
}

/* Exit code.  With data in the directory this process has the supervisor's lock afterwards. */
static int
check(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlLocalMember member;
	PgraftCondition lack;

	ctl_inspect_without_settings(directory, &member);
	lack = member.facts.has[PGRAFT_HAS_PARTIAL_BACKUP] ? PGRAFT_HAS_PARTIAL_BACKUP : PGRAFT_HAS_NO_DATA;
	if (!member.facts.has[lack])
		return ctl_lock_supervisor(directory) ? CTL_OK : CTL_FAILED;
	if (options->node_id != 0)
		return CTL_OK;
	ctl_report_condition(&member, PGRAFT_FOR_RUN, lack);
	return CTL_FAILED;
}

/* Runs the server until it exits, if it may start.  Returns false if it never will. */
static bool
run_server(const CtlOptions *options, Life *life)
{
	const char *directory = options->data_directory;
	CtlLocalMember member;

	if (!ctl_admit_command(directory, PGRAFT_FOR_RUN, &member))
		return false;
	if (member.facts.has[PGRAFT_HAS_UNREADABLE_CONFIG])
	{
		ctl_report_condition(&member, PGRAFT_FOR_RUN, PGRAFT_HAS_UNREADABLE_CONFIG);
		ctl_pause(POLL_INTERVAL_MS);
		return true;
	}
	consensus_directory = member.identity.directory;
	task_file = pgraft_member_file_path(consensus_directory, PGRAFT_FILE_TASK);
	ctl_fail_abandoned_task(task_file);
	ctl_watch_copy(directory);
	if (!ctl_server_is_running(directory))
	{
		if (!ctl_is_copying() && !ctl_finish_copy(directory, consensus_directory))
			return true;

		/* half a rewind is nothing to start from */
		if (ctl_repair_was_interrupted(directory))
		{
			if (!ctl_may_resume_repair(directory))
				return false;
			if (ctl_repair_is_due() && ctl_find_source(options, 0, true, &life->source))
				life->repair = CTL_STEP_REPAIR;
			return true;
		}
		if (!ctl_prepare_member(directory, PGRAFT_FOR_RUN, &member))
			return false;
	}
	else if (!ctl_is_copying() && !ctl_copy_is_complete(directory))
		ctl_discard_copy(directory, NULL);	/* of a killed supervisor */
	live(options, life);
	return true;
}

/*
 * Returns whether the supervisor must exit, after another program has shut its server down.  It decides
 * at once, because systemd would drop a request to start a service that is still active.
 */
static bool
stays_stopped(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlUpgrade	upgrade;

	if (notify_socket == NULL && options->packaged == NULL)
		return false;

	/* an upgrade that is already rolled back also waits for us to start it */
	if (!ctl_read_upgrade(directory, &upgrade, NULL) || upgrade.exists)
		return false;
	if (!ctl_await_server(directory, restart_is_over,
						  "another program to restart the server", CTL_SECONDS(options->timeout_seconds)) ||
		ctl_server_is_running(directory))
		return false;
	pg_log_info("the server in \"%s\" was shut down by another program, and stays stopped", directory);
	return true;
}

/* Returns false while a "pg_ctl restart" or "pg_ctlcluster restart" may still start the server. */
static bool
restart_is_over(const char *data_directory)
{
	pid_t	   *pids = ctl_all_processes();
	bool		found = false;

	for (int i = 0; pids[i] != 0 && !found; i++)
		found = (ctl_is_program(pids[i], "pg_ctl") || ctl_is_program(pids[i], "pg_ctlcluster")) &&
			ctl_has_argument(pids[i], "restart");
	pg_free(pids);
	return !found || ctl_server_is_running(data_directory);
}

/* After the server has exited by itself.  Only a primary with a lease has each acknowledged commit. */
static void
examine_failure(const CtlOptions *options, Life *life)
{
	static CtlFailure failure;
	static CtlRemedy said = CTL_REMEDY_RESTART;
	const char *directory = options->data_directory;
	const char *damage = life->status != 0 ? ctl_find_damage(directory, consensus_directory) : NULL;
	CtlRemedy	remedy;

	failure.damaged_starts = damage != NULL ? failure.damaged_starts + 1 : 0;
	if (damage != NULL)
	{
		/* restored data that met another cluster has left a repair request */
		failure.is_restored = life->restores ||
			ctl_was_restored(directory, ctl_read_repair_request(consensus_directory).timeline);
		failure.lacks_disk = ctl_lacks_disk(directory);
		failure.copies = ctl_read_copies(consensus_directory);
	}
	remedy = ctl_choose_remedy(&failure);
	if (remedy != said && remedy != CTL_REMEDY_RESTART)
		advise(directory, remedy, damage);
	said = remedy;
	if (remedy != CTL_REMEDY_COPY || !ctl_repair_is_due() || ctl_server_is_running(directory))
		return;

	/* no rewind cures damage, whatever the server has recorded */
	(void) unlink(ctl_repair_request_file(directory));
	life->damaged = ctl_find_repair_source(options, &life->source);
	if (life->damaged)
	{
		life->repair = CTL_STEP_REPAIR;
		failure.damaged_starts = 0;
		said = CTL_REMEDY_RESTART;
	}
}

static void
advise(const char *data_directory, CtlRemedy remedy, const char *damage)
{
	static const char *const details[] = {
		[CTL_REMEDY_KEEP_RESTORED] = "Data that was restored from a backup is not replaced automatically.",
		[CTL_REMEDY_NEEDS_DISK] = "\"base\", \"global\", \"pg_wal\" or a tablespace is a link to a missing or empty directory.  Mount its disk.",
		[CTL_REMEDY_COPIES_FAIL] = "Copying the primary has not helped, so the data is not copied again.",
		[CTL_REMEDY_COPY] = "Its data is replaced as soon as another member is the primary."
	};

	pg_log_warning("the server in \"%s\" cannot start: %s", data_directory, damage);
	pg_log_warning_detail("%s", details[remedy]);
	if (remedy != CTL_REMEDY_COPY)
		pg_log_warning_hint("See the server log.  To copy the primary anyway, stop this supervisor and run: %s rejoin -D %s",
							ctl_program(), ctl_shell_word(data_directory));
}

static bool
repair(const CtlOptions *options, Life *life)
{
	const CtlOptions *how = life->task.id != 0 ? &life->task_options : options;
	bool		repaired = ctl_run_repair(how, life->repair, &life->source);

	if (life->task.id != 0)
		ctl_record_task(task_file, &life->task, repaired ? PGRAFT_TASK_DONE : PGRAFT_TASK_FAILED,
						repaired ? "" : life->source.refusal != NULL ? life->source.refusal :
						"the copy failed: see the output of \"pgraftctl run\" on that machine");
	if (repaired && life->damaged)
	{
		CtlCopies	copies = ctl_read_copies(consensus_directory);

		/* a clone may still help where a backup does not */
		copies.in_vain = !ctl_is_catching_up(options->data_directory);
		copies.n++;
		ctl_write_copies(consensus_directory, copies);
	}
	return repaired;
}

/* From the start of the server, or from when it was found, until it has ended. */
static void
live(const CtlOptions *options, Life *life)
{
	pid_t		postmaster = ctl_server_pid(options->data_directory);
	bool		had_started = ctl_has_started(options->data_directory);

	life->restores = ctl_exists(options->data_directory, "recovery.signal") ||
		pgraft_member_file_exists(consensus_directory, PGRAFT_FILE_RESTORED);
	life->taken_over = ctl_is_server(postmaster, options->data_directory);
	if (life->taken_over)
		pg_log_info("taking over the server in \"%s\", process %d", options->data_directory,
					(int) postmaster);
	else
		postmaster = start_postmaster(options->data_directory);
	while (postmaster != 0 && !collect_children(options, postmaster, life))
	{
		if (ctl_end_requested || life->repair || life->restart)
		{
			if (ctl_end_requested)
				notify_systemd("STOPPING=1");
			kill(postmaster, SIGINT);

			/* the end of a child ends this pause */
			pg_usleep((life->taken_over ? TAKEN_OVER_MS : POLL_INTERVAL_MS) * 1000);
			continue;
		}
		if (reload_requested)
		{
			reload_requested = 0;
			kill(postmaster, SIGHUP);
		}
		if (ctl_server_pid(options->data_directory) == postmaster)
		{
			poll_server(options, postmaster, life);
			if (life->ready)
				restore_pid_file(options->data_directory, postmaster, life);
			if (!life->repair)
				poll_task(options, life);
		}
		if (!life->repair && !life->restart)
			ctl_pause(POLL_INTERVAL_MS);
	}
	if (!life->repair && !ctl_is_copying())
		ctl_release_turn();
	if (life->restart)
		ctl_record_task(task_file, &life->task, PGRAFT_TASK_DONE, "");
	life->shut_down = postmaster != 0 && !life->repair && !life->restart &&
		was_shut_down(options->data_directory, life, had_started);
	pg_free(life->said);
	pg_free(life->pid_file);
}

/*
 * Returns whether a server has exited on request.  Only the parent learns the exit code.  Of any other
 * server, an immediate shutdown looks like a crash.
 */
static bool
was_shut_down(const char *data_directory, const Life *life, bool had_started)
{
	ControlFileData control;

	if (!life->taken_over)
		return life->status == 0;

	/* a start that fails early leaves the state of the last shutdown */
	return (had_started || life->ready) && ctl_read_control(data_directory, &control) == CTL_CONTROL_GOOD &&
		(control.state == DB_SHUTDOWNED || control.state == DB_SHUTDOWNED_IN_RECOVERY);
}

/*
 * True when the postmaster has ended.  Children that others have left to us are collected,
 * too: we may be a container's first process.
 */
static bool
collect_children(const CtlOptions *options, pid_t postmaster, Life *life)
{
	pid_t		child;
	int			any;

	while ((child = waitpid(-1, &any, WNOHANG)) > 0)
		if (child == postmaster)
		{
			life->status = any;
			return true;
		}
		else
			ctl_note_copier_exit(child, any);
	if (life->taken_over)
		return !ctl_is_server(postmaster, options->data_directory);
	return child < 0 && errno == ECHILD;
}

/*
 * Polls the server for its role, and for a source of its data when it cannot stream.
 *
 * systemd is notified that it is ready when it accepts connections, even if not ours:
 * clients can work then, and to end a good server for that would help nobody.  But
 * the log says that we do not supervise it.
 */
static void
poll_server(const CtlOptions *options, pid_t postmaster, Life *life)
{
	CtlOwn		own;
	bool		stuck;
	bool		restored;

	ctl_poll_own(options->data_directory, &own);

	/* a server that has lost WAL may never become consistent */
	if (!own.answers && own.reason == NULL)
		ctl_apply_repair_request(options->data_directory, &own);
	ctl_watch_repair(options->data_directory, &own);
	if (ctl_end_requested || (!own.answers && own.reason == NULL && own.role == NULL))
		return;
	if (own.answers && !life->ready)
		notify_systemd("READY=1");
	life->ready = life->ready || own.answers;
	if (!life->followed && (own.follows || own.is_primary))
	{
		CtlCopies	copies = ctl_read_copies(consensus_directory);

		life->followed = true;
		if (copies.in_vain)
			ctl_write_copies(consensus_directory, (CtlCopies) {copies.n, false});
	}
	stuck = own.role != NULL && (strcmp(own.role, "reclone") == 0 || strcmp(own.role, "rewind") == 0);
	restored = stuck && ctl_was_restored(options->data_directory, own.timeline);
	publish_status(options, &own, stuck, restored, life);
	if (life->restores && own.is_primary && ctl_renew_login(options->data_directory))
	{
		ctl_forget_target(options->data_directory);
		life->restores = false;
	}
	if (stuck && !restored)
		life->repair = ctl_pursue_repair(options, life->ready, &life->source);
	if (own.silent && ctl_is_replaced(options->data_directory))
	{
		pg_log_warning("the server in \"%s\" does not answer and was replaced as the primary, killing it",
					   options->data_directory);
		ctl_end_frozen(postmaster);
	}
}

static void
publish_status(const CtlOptions *options, const CtlOwn *own, bool stuck, bool restored, Life *life)
{
	char	   *status = own->role != NULL ? own->role :
		psprintf("its role is not known: %.*s", (int) strcspn(own->reason, "\n"), own->reason);

	if (life->said != NULL && strcmp(life->said, status) == 0)
		return;
	notify_systemd(psprintf("STATUS=%s", status));
	if (restored)
		ctl_report_restored(options->data_directory);
	else if (stuck && ctl_is_held(options->data_directory))
	{
		pg_log_warning("the server in \"%s\" may have commits from after a takeover, and is not repaired automatically",
					   options->data_directory);
		pg_log_warning_hint("To discard them and keep a copy, stop this supervisor and run: %s rejoin -D %s",
							ctl_program(), ctl_shell_word(options->data_directory));
	}
	else if (stuck)
		pg_log_info("the server in \"%s\" cannot stream from the primary, repairing it with the primary's data",
					options->data_directory);
	else if (own->role == NULL)
	{
		pg_log_warning("the server in \"%s\" can only be restarted, not repaired: %s",
					   options->data_directory, status);
		pg_log_warning_hint("If the data of this standby is damaged, stop this supervisor and run: %s rejoin --force -D %s",
							ctl_program(), ctl_shell_word(options->data_directory));
	}
	else if (life->said != NULL && strncmp(life->said, "its role", 8) == 0)
		pg_log_info("the role of the server in \"%s\" is known now: %s", options->data_directory, status);
	pg_free(life->said);
	life->said = pg_strdup(status);
}

/*
 * Writes external_pid_file again if it is missing.  systemd removes it when a start of Debian's own service
 * fails, and pg_dropcluster would then take the server for stopped.
 */
static void
restore_pid_file(const char *data_directory, pid_t postmaster, Life *life)
{
	char	   *version;
	char	   *name;

	if (life->pid_file == NULL && ctl_packaged_cluster(data_directory, &version, &name))
		life->pid_file = ctl_peek_setting(data_directory, "external_pid_file");
	if (life->pid_file == NULL)
		life->pid_file = pg_strdup("");
	if (!is_absolute_path(life->pid_file) || access(life->pid_file, F_OK) == 0 ||
		!ctl_has_started(data_directory))
		return;
	if (!ctl_write_file(life->pid_file, psprintf("%d\n", (int) postmaster), 0644))
		life->pid_file[0] = '\0';	/* one error message is enough */
}

/* What cannot work is refused while the server still serves. */
static void
poll_task(const CtlOptions *options, Life *life)
{
	CtlOptions	how = *options;
	PgraftTask *task = &life->task;
	const char *obstacle = "there is no primary to copy: see the output of \"pgraftctl run\" on that machine";

	if (!ctl_take_task(task_file, task))
		return;
	pg_log_info("the cluster requested the task \"%s\" for the server in \"%s\"",
				pgraft_task_kind_name(task->kind), options->data_directory);
	ctl_take_task_options(&how);
	life->task_options = how;
	if (task->kind == PGRAFT_TASK_RESTART)
		life->restart = (obstacle = ctl_why_no_restart(options->data_directory)) == NULL;
	else if (ctl_find_source(&how, 0, false, &life->source))
	{
		if (ctl_can_repair(&how, &life->source, options->timeout_seconds))
			life->repair = CTL_STEP_REPAIR;
		else
		{
			if (life->source.refusal != NULL)
				obstacle = life->source.refusal;
			ctl_forget_source(&life->source);
		}
	}
	if (life->restart || life->repair)
		return;
	ctl_record_task(task_file, task, PGRAFT_TASK_FAILED, obstacle);
	memset(task, 0, sizeof(*task));
}

static pid_t
start_postmaster(const char *data_directory)
{
	ctl_detect_restore(data_directory);
	pg_log_info("starting the server in \"%s\"", data_directory);
	return ctl_spawn_member(data_directory);
}

static void
install_handlers(void)
{
	struct sigaction action;

	memset(&action, 0, sizeof(action));
	action.sa_handler = take_signal;
	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGHUP, &action, NULL);

	/* a child's end ends the pause between two polls, and nothing else */
	action.sa_flags = SA_RESTART;
	sigaction(SIGCHLD, &action, NULL);
}

static void
take_signal(int signal_number)
{
	if (signal_number == SIGHUP)
		reload_requested = 1;
	else if (signal_number != SIGCHLD)
		ctl_end_requested = 1;
}

/* sd_notify(3) without its library: one datagram. */
static void
notify_systemd(const char *state)
{
	const char *path = notify_socket;
	struct sockaddr_un address;
	int			fd;

	if (path == NULL || strlen(path) >= sizeof(address.sun_path))
		return;
	memset(&address, 0, sizeof(address));
	address.sun_family = AF_UNIX;
	strlcpy(address.sun_path, path, sizeof(address.sun_path));
	if (path[0] == '@')
		address.sun_path[0] = '\0';
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	(void) sendto(fd, state, strlen(state), MSG_DONTWAIT, (struct sockaddr *) &address,
				  offsetof(struct sockaddr_un, sun_path) + strlen(path));
	close(fd);
}
