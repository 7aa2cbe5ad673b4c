/*-------------------------------------------------------------------------
 *
 * rejoin.c
 *	  pgraftctl rejoin: repairs a server that cannot stream from the primary.  "pgraftctl run"
 *	  (supervise/supervisor.c) uses some of these functions.
 *
 * If two different timelines have the same number, pg_rewind takes them for one
 * timeline, does nothing and reports success.  The server records whether a rewind is
 * possible, for the epoch that it knows (local_state.c).  This file compares the
 * timeline numbers as well.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/rejoin.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "cluster/source_hosts.h"
#include "datadir/journal.h"
#include "repair/repair.h"
#include "server/gate.h"

#define FOREIGN_CLUSTER_MS 5000 /* in which a cluster with a majority has a
								 * primary */

static int	run_rejoin(CtlOptions *options);
static int	finish(const CtlOptions *options, int code);
static int	rejoin_witness(const CtlOptions *options, bool running);
static bool may_follow(const CtlOptions *options);
static bool try_to_start(const CtlOptions *options);
static int	start(const CtlOptions *options);
static int	start_repaired(const CtlOptions *options);
static bool has_judged_backup(const char *data_directory);
static bool decide_to_copy(const CtlOptions *options, int *code);
static bool wait_until_settled(const CtlOptions *options, CtlOwn *own);
static bool examine_follower(const CtlOptions *options, CtlOwn *own, int *code);
static bool report_foreign_primary(const CtlOptions *options);
static bool is_settled(const CtlOwn *own);
static bool refuse_itself(const CtlOptions *options, const CtlSource *source);
static void refuse_primary(const CtlOptions *options);
static int	end_repair(CtlSource *source, bool repaired);
static bool replace_data(const CtlOptions *options, const char *id, CtlSource *source);
static bool prepare_for_source(const CtlOptions *options, CtlSource *source);
static char *refuse_rewind(const char *data_directory, const CtlSource *source);
static bool find_source_host(const CtlOptions *options, CtlSource *source);
static bool wait_for_checkpoint(CtlSource *source, int seconds);

static const CtlOption force_option = {
	.name = "force",
	.text = "replace the data even if this server does not need it",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, force)
};

const CtlCommand ctl_cmd_rejoin = {
	.name = "rejoin",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "repair a server that cannot stream from the primary",
	.details = "Stops the server in `DIR`, rewinds or clones it, and starts it as a standby.  Use this "
	"if the server has WAL that the cluster does not have.  That WAL is lost.\n"
	"The command does nothing if the server can stream from the primary.  It starts a stopped"
	" server first, because only a running server can tell.  `--from` says where to find the "
	"primary if the other members do not answer.\n"
	"With `--with`, a server that cannot be rewound is restored from a backup, and cloned only if that fails.",
	.see = "[repair from a backup](../operate/backups.md#repair-from-a-backup)",
	.example = "rejoin -D /srv/pg/data",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_port, &ctl_opt_from_username, &force_option,
		CTL_OPTS_REPAIR, &ctl_opt_no_start, &ctl_opt_timeout, &ctl_opt_yes
	},
	.server = CTL_FINDS_SERVER,
	.run = run_rejoin
};

/* Rewinds or clones a server, running or not, if it cannot stream.  Returns the exit code. */
static int
run_rejoin(CtlOptions *options)
{
	CtlLocalMember member;
	bool		running;
	bool		started;
	bool		completed;
	int			code;

	if (!ctl_check_repair_options(options))
		return CTL_USAGE;
	ctl_exit_unless(ctl_admit_command(options->data_directory, PGRAFT_FOR_REJOIN, &member));
	if (!ctl_lock_supervisor(options->data_directory))
	{
		pg_log_error_hint("That command repairs the server.");
		return CTL_FAILED;
	}
	running = ctl_server_is_running(options->data_directory);
	if (ctl_is_witness(options->data_directory))
		return finish(options, rejoin_witness(options, running));
	completed = !running && ctl_copy_is_complete(options->data_directory);
	if (!ctl_prepare_member(options->data_directory, PGRAFT_FOR_REJOIN, &member))
		return CTL_FAILED;
	if (completed)
		return finish(options, start(options));
	started = !running && may_follow(options) && try_to_start(options);
	code = ctl_rejoin(options, running || started);

	/* what this command began for nothing does not stay */
	if (started && code != CTL_OK && ctl_server_is_running(options->data_directory))
		(void) ctl_stop_server(options->data_directory);
	return finish(options, code);
}

/* Hands the server over to its supervisor's service, unless --no-start was given.  Returns `code`. */
static int
finish(const CtlOptions *options, int code)
{
	return options->no_start ? code :
		ctl_resume_supervision(options->data_directory, options->timeout_seconds, code);
}

int
ctl_rejoin(const CtlOptions *options, bool running)
{
	CtlSource	source;
	int			code;

	if (running && !decide_to_copy(options, &code))
		return code;
	if (ctl_is_held(options->data_directory))
		pg_log_warning("this server may have acknowledged commits after another site had taken over");
	ctl_warn_of_slots_at_repair(options->data_directory);
	if (!ctl_confirm_local(options, ctl_will_keep_old_data(options) ?
						   "This replaces the data of {server} with the primary's, and keeps a copy of the old data.  Continue?" :
						   "This repairs {server}.  Data that only this server has will be lost.  Continue?"))
		return CTL_FAILED;

	/* a server that runs continues until there is somebody to copy */
	if (!ctl_find_source(options, options->timeout_seconds, !running, &source))
	{
		if (source.foreign_cluster != NULL)
			ctl_report_foreign_cluster(options->data_directory, source.foreign_cluster);
		else if (!source.ended && !source.refuses_login)
			pg_log_error_hint("Name the primary with --from, for example --from 'host=10.0.0.2 port=5432'.");
		return CTL_FAILED;
	}

	if (source.foreign_cluster != NULL)
		ctl_report_foreign_cluster(options->data_directory, source.foreign_cluster);

	/* there may have been no primary before, and this server be it now */
	if (running && refuse_itself(options, &source))
		return CTL_FAILED;
	if (running && !decide_to_copy(options, &code))
		return code;
	if (running && (!ctl_can_repair(options, &source, options->timeout_seconds) ||
					ctl_stop_server(options->data_directory) != CTL_OK))
		return CTL_FAILED;
	if (ctl_repair(options, &source) == CTL_OK)
		return start_repaired(options);

	/* with its old data it can still be read */
	if (running && !options->no_start && !ctl_repair_was_interrupted(options->data_directory))
		(void) ctl_start_member(options->data_directory, PGRAFT_FOR_REJOIN, NULL, options->timeout_seconds);
	return CTL_FAILED;
}

/* It only has to run. */
static int
rejoin_witness(const CtlOptions *options, bool running)
{
	CtlOwn		own;

	if ((options->force || ctl_repair_was_interrupted(options->data_directory)) &&
		ctl_refuse_witness(options->data_directory))
		return CTL_FAILED;
	if (!running)
		return start(options);
	ctl_poll_own(options->data_directory, &own);
	if (own.removed)
	{
		ctl_report_removed(options->data_directory);
		return CTL_FAILED;
	}
	printf("Nothing to do: this server is a witness.\n");
	return CTL_OK;
}

/*
 * Nothing says that a stopped server cannot stream.  It says so itself once it runs; a copy
 * for nothing takes hours.
 */
static bool
may_follow(const CtlOptions *options)
{
	return !options->force && !options->no_start &&
		access(ctl_repair_request_file(options->data_directory), F_OK) != 0 &&
		!ctl_repair_was_interrupted(options->data_directory);
}

/* Whether it runs afterwards, also when it does not accept connections yet. */
static bool
try_to_start(const CtlOptions *options)
{
	ctl_progress("Starting the server in \"%s\", to check whether it can stream from the primary ...\n", options->data_directory);
	return ctl_start_member(options->data_directory, PGRAFT_FOR_REJOIN, NULL, options->timeout_seconds) ||
		ctl_server_is_running(options->data_directory);
}

static int
start(const CtlOptions *options)
{
	if (!options->no_start &&
		!ctl_start_member(options->data_directory, PGRAFT_FOR_REJOIN, NULL, options->timeout_seconds))
		return CTL_FAILED;
	printf("Done.\n");
	return CTL_OK;
}

/*
 * Starts a repaired server, and clones it if its backup turns out to be useless.  A slow start does not
 * show that.  Returns the exit code.
 */
static int
start_repaired(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlOptions	clone = *options;
	CtlSource	source;

	if (options->no_start || !ctl_is_catching_up(directory))
		return start(options);
	if (ctl_start_member(directory, PGRAFT_FOR_REJOIN, NULL, options->timeout_seconds) &&
		(!ctl_await_server(directory, has_judged_backup,
						   "the server to check the backup", CTL_SECONDS(options->timeout_seconds)) ||
		 !ctl_is_catching_up(directory)))
	{
		printf("Done.%s\n", ctl_is_catching_up(directory) ? "  The server has not caught up with the primary yet." : "");
		return CTL_OK;
	}
	clone.force = true;
	if (!ctl_is_catching_up(directory) || !has_judged_backup(directory) ||
		!ctl_find_source(&clone, options->timeout_seconds, false, &source) ||
		(ctl_server_is_running(directory) && ctl_stop_server(directory) != CTL_OK) ||
		ctl_repair(&clone, &source) != CTL_OK)
		return CTL_FAILED;
	return start(options);
}

/* Returns whether a server with a restored backup has caught up, requested a repair, or exited. */
static bool
has_judged_backup(const char *data_directory)
{
	return !ctl_is_catching_up(data_directory) || !ctl_server_is_running(data_directory) ||
		ctl_read_repair_request(ctl_consensus_directory(data_directory)).status != PGRAFT_STATE_FILE_ABSENT;
}

/*
 * Whether a server that runs is to be stopped and copied; if not, *code is for that.
 * One that does not say so may only be starting, with data that is good.
 */
static bool
decide_to_copy(const CtlOptions *options, int *code)
{
	CtlOwn		own;
	bool		known = options->force || wait_until_settled(options, &own);

	*code = CTL_FAILED;
	if (options->force)
		ctl_poll_own(options->data_directory, &own);
	if (own.is_primary)
	{
		refuse_primary(options);
		if (own.foreign_cluster)
			(void) report_foreign_primary(options);
	}
	else if (own.removed)
		ctl_report_removed(options->data_directory);
	else if (options->force)
		return true;
	else if (own.follows)
		return examine_follower(options, &own, code);
	else if (known && own.role != NULL)
		return true;
	else if (!own.answers && own.reason == NULL &&
			 access(ctl_repair_request_file(options->data_directory), F_OK) == 0)
		return true;			/* it takes no connections, but has recorded
								 * that it cannot stream */
	else if (own.foreign_cluster && report_foreign_primary(options))
		pg_log_error("the cluster of the server in \"%s\" has no primary", options->data_directory);
	else
	{
		pg_log_error("could not determine whether the server in \"%s\" needs a repair: %s",
					 options->data_directory,
					 own.role != NULL ? psprintf("its role is \"%s\"", own.role) :
					 own.reason != NULL ? own.reason : "it does not accept connections");
		pg_log_error_hint("See the server log.  If the member's password is refused, repeat the \"join\" command that created it.  Use --force to copy the primary anyway.");
	}
	return false;
}

static bool
wait_until_settled(const CtlOptions *options, CtlOwn *own)
{
	CtlWait		wait = ctl_begin_wait("this server to report whether it streams from the primary",
									  CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);

	for (;;)
	{
		ctl_poll_own(options->data_directory, own);
		wait.reason = own->role != NULL ? psprintf("Its role is \"%s\".", own->role) : own->reason;

		/*
		 * what is left of a cluster that was abandoned has no majority, and
		 * never will
		 */
		if (is_settled(own) || (own->foreign_cluster && ctl_waited_ms(&wait) >= FOREIGN_CLUSTER_MS) ||
			!ctl_keep_waiting(&wait))
			return is_settled(own);
	}
}

/*
 * A server may receive WAL from a primary that does not count it, or that died just now.
 * False with a code, or true: the next primary is one that it cannot stream from.
 */
static bool
examine_follower(const CtlOptions *options, CtlOwn *own, int *code)
{
	CtlSource	source;
	bool		found = ctl_find_own_primary(options, options->timeout_seconds, false, &source);

	if (!found && source.foreign_cluster != NULL)
		ctl_report_foreign_cluster(options->data_directory, source.foreign_cluster);
	if (!found)
		return false;
	ctl_forget_source(&source);
	ctl_poll_own(options->data_directory, own);
	if (own->role != NULL && !own->follows && !own->is_primary && is_settled(own))
		return true;
	ctl_progress("Nothing to do: this server streams from the primary.\n");
	if (own->foreign_cluster)
		(void) report_foreign_primary(options);
	*code = CTL_OK;
	return false;
}

/* False when there is none that answers, else after a message. */
static bool
report_foreign_primary(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	char	   *hosts = ctl_recorded_hosts(ctl_consensus_directory(directory));
	char	   *credentials = ctl_read_login(directory);
	char	   *endpoint;
	CtlIdentity identity;

	if (hosts == NULL || !ctl_read_identity(directory, &identity) || identity.node_id == 0)
		return false;
	endpoint = ctl_find_foreign_primary(hosts, credentials, identity.cluster_uid);
	if (endpoint != NULL)
		ctl_report_foreign_cluster(directory, endpoint);
	return endpoint != NULL;
}

/* Waiting would not change what it is. */
static bool
is_settled(const CtlOwn *own)
{
	return own->role == NULL ? own->answers :
		own->is_primary || own->follows || strcmp(own->role, "rewind") == 0 ||
		strcmp(own->role, "reclone") == 0 || strcmp(own->role, "failed") == 0 ||
		strcmp(own->role, "witness") == 0;
}

/*
 * True, after a message, when the source is this server itself: its address is in every
 * list, and it need not have reported what it is.
 */
static bool
refuse_itself(const CtlOptions *options, const CtlSource *source)
{
	char	   *own = ctl_read_member_id(options->data_directory);

	if (own == NULL || strcmp(own, source->node) != 0)
		return false;
	refuse_primary(options);
	return true;
}

static void
refuse_primary(const CtlOptions *options)
{
	pg_log_error("the server in \"%s\" is the primary", options->data_directory);
	pg_log_error_hint("To make another server the primary, run \"%s\".",
					  ctl_own_command(options->data_directory, "switchover"));
}

bool
ctl_can_repair(const CtlOptions *options, CtlSource *source, int seconds)
{
	CtlPlan		plan;
	bool		remove_old;
	bool		is_possible;

	ctl_record_discarded_wal(options->data_directory, source);
	if (!ctl_check_major(options->data_directory, source) || !ctl_can_keep_old_data(options))
		return false;
	if (!options->force && refuse_rewind(options->data_directory, source) == NULL)
		is_possible = ctl_wait_while_busy(source, ctl_lacks_session, seconds);
	else
		is_possible = ctl_wait_while_busy(source, ctl_lacks_senders, seconds) &&
			ctl_plan_copy(options->data_directory, source->conninfo,
						  ctl_read_member_id(options->data_directory), &plan, &remove_old);

	/* last, because the plan waits for a checkpoint of the source */
	return is_possible && ctl_may_stop_for_repair(options->data_directory, source);
}

int
ctl_repair(const CtlOptions *options, CtlSource *source)
{
	const char *directory = options->data_directory;
	char	   *consensus_directory = ctl_consensus_directory(directory);
	char	   *id = ctl_read_member_id(directory);
	const char *refusal;
	bool		repaired = false;
	bool		again = true;

	if (id == NULL)
		pg_log_error("could not read the configuration in \"%s\"", directory);
	(void) ctl_end_orphans(directory);
	ctl_keep_turn(directory);
	if (id == NULL || !prepare_for_source(options, source))
		return end_repair(source, false);
	refusal = options->force ? "" : refuse_rewind(directory, source);
	if (refusal != NULL && refusal[0] != '\0')
		pg_log_info("%s", refusal);
	if (refusal == NULL)
	{
		CtlRewind	outcome;

		printf("Rewinding \"%s\" ...\n", directory);
		outcome = ctl_rewind(directory, consensus_directory, id, source, options->timeout_seconds);
		repaired = outcome == CTL_REWIND_DONE;
		again = outcome == CTL_REWIND_FAILED;
		if (again)
			pg_log_info("the rewind failed, %s instead", options->with != NULL ? "replacing the data" : "cloning");
		else if (!repaired && !ctl_end_requested && source->refusal == NULL)
			pg_log_error("could not rewind from the primary now; the data is unchanged");
	}
	if (again)
		repaired = replace_data(options, id, source);
	return end_repair(source, repaired);
}

/* Forgets the source except for its refusal, and returns the exit code. */
static int
end_repair(CtlSource *source, bool repaired)
{
	const char *refusal = source->refusal;

	ctl_forget_source(source);
	source->refusal = refusal;
	return repaired ? CTL_OK : CTL_FAILED;
}

/* Replaces the data by a backup or a clone.  The source may change.  Returns false after a message. */
static bool
replace_data(const CtlOptions *options, const char *id, CtlSource *source)
{
	const char *directory = options->data_directory;
	const char *consensus_directory = ctl_consensus_directory(directory);
	bool		tries_backup = options->with != NULL && !ctl_is_catching_up(directory);

	if (options->with != NULL && !tries_backup)
		pg_log_info("the restored backup has not caught up with the primary, cloning instead");
	while (!ctl_end_requested && source->refusal == NULL)
	{
		if (source->deposed)
		{
			ctl_forget_source(source);
			if (!ctl_find_source(options, options->timeout_seconds, true, source) ||
				!prepare_for_source(options, source))
				break;
		}
		if (tries_backup)
		{
			if (ctl_repair_from_backup(options, id, source))
				return true;
			if (ctl_copy_is_complete(directory))
				break;			/* the next attempt completes the exchange */
			tries_backup = source->deposed;
			continue;
		}
		printf("Cloning \"%s\" ...\n", directory);
		(void) ctl_remove_backup_marker(directory);
		if (ctl_clone(options, consensus_directory, id, source))
			return true;
		if (!source->deposed)
			break;
	}
	return false;
}

/* Keeps the old data if the source may lack some of its commits.  Returns false after an error message. */
static bool
prepare_for_source(const CtlOptions *options, CtlSource *source)
{
	if (!ctl_may_replace_data(options->data_directory, source))
		return false;
	ctl_record_discarded_wal(options->data_directory, source);
	return ctl_check_major(options->data_directory, source) && ctl_keep_old_data(options);
}

/* postmaster.opts has the time of the last start.  A repair request from before then may be outdated. */
void
ctl_apply_repair_request(const char *data_directory, CtlOwn *own)
{
	char	   *path = ctl_repair_request_file(data_directory);
	const char *options = ctl_paths(data_directory)->start_options;
	struct stat recorded;
	struct stat started;
	PgraftRepairRequest request;

	if (stat(path, &recorded) == 0 && stat(options, &started) == 0 &&
		(recorded.st_mtime != started.st_mtime ? recorded.st_mtime > started.st_mtime :
		 recorded.st_mtim.tv_nsec > started.st_mtim.tv_nsec) &&
		(request = ctl_read_repair_request(ctl_consensus_directory(data_directory))).kind ==
		PGRAFT_REPAIR_FILE_RECLONE)
	{
		own->role = "reclone";
		own->timeline = request.timeline;
	}
	pg_free(path);
}

/*
 * Returns NULL if a rewind will do.  Otherwise it returns the reason, or "" if the server has
 * given that itself.
 */
static char *
refuse_rewind(const char *data_directory, const CtlSource *source)
{
	PgraftRepairRequest request = ctl_read_repair_request(ctl_consensus_directory(data_directory));
	TimeLineID	timeline = source->timeline;
	ControlFileData control;

	if (request.status == PGRAFT_STATE_FILE_ABSENT)
		return pg_strdup("this server has not recorded whether a rewind is possible");
	if (request.kind != PGRAFT_REPAIR_FILE_REWIND || ctl_is_catching_up(data_directory) ||
		ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD)
		return pg_strdup("");
	if (request.epoch != source->epoch)
		return psprintf("a rewind was possible in epoch %llu, but the primary is in epoch %llu: cloning instead",
						(unsigned long long) request.epoch, (unsigned long long) source->epoch);
	if (timeline == request.timeline || timeline == control.checkPointCopy.ThisTimeLineID ||
		timeline == control.minRecoveryPointTLI)
		return psprintf("this server and the primary have different timelines with the same number, %u: cloning instead",
						timeline);
	if (ctl_only_source_has_checksums(data_directory, source))
		return pg_strdup("the primary has data checksums, and this server does not: cloning instead");
	return NULL;
}

bool
ctl_follows_source(const char *data_directory)
{
	return pgraft_member_file_exists(ctl_consensus_directory(data_directory), PGRAFT_FILE_SOURCE);
}

bool
ctl_find_source(const CtlOptions *options, int seconds, bool stopped, CtlSource *source)
{
	uint64		own_epoch = ctl_confirmed_epoch(ctl_consensus_directory(options->data_directory));
	bool		is_host;

	memset(source, 0, sizeof(*source));
	if (ctl_refuse_witness(options->data_directory))
		return false;
	is_host = find_source_host(options, source);
	if (!is_host && !ctl_find_own_primary(options, seconds, stopped, source))
		return false;

	/* a standby cluster's source has no epochs, and a promotion begins one */
	source->lacks_epoch = (is_host ? own_epoch : source->epoch) + 1;
	if (is_host || wait_for_checkpoint(source, options->timeout_seconds))
		return true;
	ctl_forget_source(source);
	return false;
}

/*
 * Finds the primary of a standby cluster's source, and waits for its first checkpoint.  Returns false,
 * without a message, if there is none.  The relay may need a repair itself, and pg_rewind cannot use a
 * standby before its next restartpoint.  A primary on an older timeline than the cluster's was deposed, and
 * the cluster may have refused one on a later timeline.
 */
static bool
find_source_host(const CtlOptions *options, CtlSource *source)
{
	const char *directory = options->data_directory;
	char	   *login = ctl_read_login(directory);
	CtlWait		wait = ctl_begin_wait("the first checkpoint of the source's new primary",
									  CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);
	char	   *recorded;
	TimeLineID	timeline;
	CtlSourceHosts list = {0};
	ControlFileData control;
	CtlIdentity identity;
	int			host;

	(void) ctl_read_source_record(ctl_consensus_directory(directory), &timeline, &recorded);
	if (options->from != NULL || recorded == NULL || !ctl_read_identity(directory, &identity))
		return false;
	list.source = recorded;
	list.cluster = identity.cluster_id;
	for (;;)
	{
		ctl_query_source_hosts(&list, login);
		host = ctl_choose_source_host(&list, ctl_read_control(directory, &control) == CTL_CONTROL_GOOD ?
									  control.system_identifier : 0, timeline);
		if (host < 0 || !list.hosts[host].is_primary || list.hosts[host].timeline != timeline)
		{
			ctl_close_source_hosts(&list);
			return false;
		}
		if (list.checkpoint_timelines[host] == list.hosts[host].timeline || !ctl_keep_waiting(&wait))
			break;
	}
	ctl_take_source_host(&list, host, login, source);
	source->epoch = ctl_read_repair_request(ctl_consensus_directory(directory)).epoch;
	return true;
}

bool
ctl_find_own_primary(const CtlOptions *options, int seconds, bool stopped, CtlSource *source)
{
	static bool was_refused = false;	/* a supervisor retries repeatedly */
	char	   *consensus_directory = ctl_consensus_directory(options->data_directory);
	char	   *credentials = ctl_read_login(options->data_directory);
	char	   *hosts;
	CtlIdentity identity;

	memset(source, 0, sizeof(*source));
	if (!ctl_read_identity(options->data_directory, &identity))
		return false;
	hosts = options->from != NULL ? ctl_choose_server(options->from) :
		ctl_recorded_hosts(consensus_directory);
	if (hosts == NULL)
		return ctl_fail("could not find a running primary");
	if (!ctl_find_primary(hosts, credentials, seconds,
						  stopped ? ctl_confirmed_epoch(consensus_directory) : 0,
						  identity.cluster_uid, source))
	{
		if (source->refuses_login && !was_refused)
			ctl_report_lost_login(options->data_directory);
		was_refused = source->refuses_login;
		return false;
	}
	was_refused = false;
	if (!ctl_check_counted(options->data_directory, source))
	{
		ctl_forget_source(source);
		source->ended = true;
		return false;
	}

	/* from now on it will be */
	source->confirmed = ctl_confirmed_epoch(consensus_directory);
	source->conninfo = psprintf("%s %s", credentials, source->address);
	return true;
}

/*
 * pg_rewind takes the source's timeline from its last checkpoint; before a new primary's
 * first one it would find that nothing needs to be done.
 */
static bool
wait_for_checkpoint(CtlSource *source, int seconds)
{
	CtlWait		wait = ctl_begin_wait("the new primary's first checkpoint",
									  CTL_SECONDS(seconds), CTL_SLOW_POLL_MS);
	CtlState	state;

	while (ctl_query_state(source->connection, CTL_ANSWER_SECONDS, &state) && !ctl_end_requested)
	{
		source->timeline = state.checkpoint_timeline;
		if (state.checkpoint_timeline == state.timeline || source->is_relay)
			return true;
		if (!ctl_keep_waiting(&wait))
			break;
	}
	if (!ctl_end_requested)
		pg_log_error("gave up waiting for the new primary's first checkpoint%s%s",
					 state.reason != NULL ? ": " : "", state.reason != NULL ? state.reason : "");
	return false;
}
