/*-------------------------------------------------------------------------
 *
 * source.c
 *	  Finds the server from which a member is repaired, and checks it again
 *	  before the member's data changes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/source.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/floor.h"

#include "cluster/source_hosts.h"
#include "repair/repair.h"
#include "server/server.h"

static bool find_source_host(const CtlOptions *options, CtlSource *source);
static bool wait_for_checkpoint(CtlSource *source, int seconds);
static bool still_has_commits(const CtlSource *source);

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
	list.source = ctl_track_memory(recorded);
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

/* The source is queried first, so that the local facts are the newest. */
bool
ctl_may_replace_data(const char *data_directory, CtlSource *source)
{
	PgraftReplacement replacement = {0};
	PgraftReplaceVerdict verdict;

	if (source->lacks_epoch == 0)
		return true;
	replacement.source_epoch = source->lacks_epoch - 1;
	replacement.source_is_lost = !ctl_repair_has_changed_data(data_directory) && !still_has_commits(source);
	replacement.is_in_use = ctl_server_is_running(data_directory);
	replacement.own_epoch = ctl_confirmed_epoch(ctl_consensus_directory(data_directory));
	replacement.unaccepted_loss =
		ctl_find_unaccepted_loss(data_directory, ctl_consensus_directory(data_directory), source);
	replacement.source_is_lost |= source->failed_comparison && !ctl_repair_has_changed_data(data_directory);
	verdict = pgraft_judge_replacement(&replacement);
	if (verdict == PGRAFT_REPLACE_SOURCE_LOST)
		source->deposed = true;
	else if (verdict != PGRAFT_REPLACE_ALLOWED)
		source->refusal = ctl_refuse_replacement(data_directory, verdict);
	return verdict == PGRAFT_REPLACE_ALLOWED;
}

/*
 * Returns whether the source is alive, and has the data of its epoch.  It may have lost its lease with this
 * member's vote, so that is awaited only if the member's own epoch is unknown.
 */
static bool
still_has_commits(const CtlSource *source)
{
	PGconn	   *connection;
	CtlState	state;
	bool		is_same;

	/* no commit counts on a member of a standby cluster */
	if (source->is_relay || source->is_source_host)
		return true;
	connection = ctl_connect_to_member(psprintf("%s %s target_session_attrs=any", source->login, source->address));
	is_same = ctl_query_state(connection, CTL_ANSWER_SECONDS, &state) && state.primary_of == source->epoch;
	PQfinish(connection);
	return (is_same && source->confirmed != 0) || ctl_confirm_primary(source);
}

const char *
ctl_refuse_replacement(const char *data_directory, PgraftReplaceVerdict verdict)
{
	static const char *const reasons[] = {
		[PGRAFT_REPLACE_IS_PRIMARY] = "the server has become the primary",
		[PGRAFT_REPLACE_IN_USE] = "another program has started the server",
		[PGRAFT_REPLACE_NEWER_DATA] = "the primary has changed, and the server may have commits that the source of the copy lacks",
		[PGRAFT_REPLACE_SOURCE_LOST] = "the source of the copy is no longer the primary",
		[PGRAFT_REPLACE_SOURCE_LACKS_COMMITS] = "the primary lacks acknowledged commits that this server has"
	};
	const char *refusal = psprintf("the data was not replaced, because %s", reasons[verdict]);

	pg_log_error("%s", refusal);
	if (verdict == PGRAFT_REPLACE_SOURCE_LACKS_COMMITS)
		pg_log_error_hint(PGRAFT_KEPT_COMMITS_HINT, ctl_number_of(ctl_read_member_id(data_directory)),
						  ctl_shell_word(data_directory), ctl_shell_word(data_directory));
	else
		pg_log_error_hint("If the server in \"%s\" is a standby that still needs a repair, repeat the command.",
						  data_directory);
	return refusal;
}
