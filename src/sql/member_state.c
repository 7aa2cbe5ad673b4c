/*-------------------------------------------------------------------------
 *
 * member_state.c
 *	  Shows the state of this server to pgraftctl: SHOW pgraft.member_state.
 *
 * Runs in any backend, and needs no catalog.  The state is a setting, not a
 * function, because SHOW needs no database, no schema, no privilege and no extension,
 * and also works on a replication connection.  So pgraftctl can query a member before it
 * copies or repairs the data, even if the member's databases were hardened, dropped or
 * loaded from elsewhere.
 *
 * The value is a list of "name=value".  Values contain no blanks:
 *
 *		node				id of this member
 *		role				as in pg_stat_pgraft_ha.own_role
 *		writes				on: this server is the primary and has a lease
 *		follows				on: this server receives WAL
 *		primary_of			last epoch in which this server was the primary, fenced or not; 0 = none
 *		timeline			timeline at the end of its WAL
 *		checkpoint_timeline	timeline of its last checkpoint, the only one that pg_rewind reads
 *		primary				id of the primary; 0 = there is none now
 *		relay_of			epoch in which this server follows the source as the relay; 0 = it does not
 *		hosts, ports		addresses of the members' PostgreSQL servers, in the order of ids
 *		ids, incarnations	of the members and their memberships
 *		cluster				number of the cluster; another cluster of the same name has another one
 *		worker				state of the consensus worker; "removed" if this is no longer a member
 *		rival				on: this server had contact with another cluster of the same name lately
 *		losses				epochs in which an operator discarded transactions, oldest first; then
 *							those in which only one member is saved, as epoch:id
 *		lineage				the epochs from which the newest primary descends, newest first, each as
 *							epoch:base epoch:position:guards repairs (floor.h)
 *		promoted_behind		epoch in which this server was promoted with WAL from before a rollback, or 0
 *		phase				as in pg_stat_pgraft_ha
 *		format				the cluster's format version
 *		order				what has become of the last order of a restore, as a PgraftOrderState
 *		order_member, order_token	its member and its token
 *		used_timeline		the greatest number that a promotion has taken, or may be taking
 *		kept				on: this server has the database from before the last major upgrade;
 *							off: it has yet another one; absent if it has the cluster's
 *		lossless			on: that database lacks no commit
 *		proxy_timeout		the fewest seconds for which the clients of a proxy wait, if there is one
 *		working				on: another session of the asker's copy or rewind is at work; only such
 *							a session gets this answer
 *		turn, awaits		only for a repairer (repairers.c): its member's turn, and for whom it waits;
 *							"elsewhere" if this is not the leader, "unknown" before it has caught up
 *		stop, obstacle		whether this server may stop for its task now, as numbers of task_policy.h
 *		restart, reinit		ids of the members that have the turn for such a task
 *		switchovers			how many have begun
 *		switchover_to		only during one: its target; 0 = it is not chosen yet
 *
 * The value is empty outside HA mode.
 *
 * SHOW pgraft.pending_restarts has the ids of the members whose settings wait for a restart.
 *
 * SHOW pgraft.member_clones has the progress of each copy that the primary sends to a member, as a
 * JSON object with their ids as names.
 *
 * SHOW pgraft.current_cluster has the number of the cluster in which this server takes part, in any mode.
 *
 * SHOW pgraft.cluster_time has pgraft_cluster_date() in seconds.
 *
 * SHOW pgraft.system_identifier has that of the cluster's data, which a witness does not have.
 *
 * SHOW pgraft.member_tags has the tags of all members that have any, as a JSON object with
 * their ids as names.  pgraft_ha_members() reads it, and so do the commands that must work with
 * the SQL objects of any release.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/member_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/wait_event.h"

#include "pgraft/clones.h"
#include "pgraft/compat.h"
#include "pgraft/display_facts.h"
#include "pgraft/floor.h"
#include "pgraft/ha.h"
#include "pgraft/ha_problems.h"
#include "pgraft/health.h"
#include "pgraft/proxies.h"
#include "pgraft/restore_policy.h"
#include "pgraft/request.h"
#include "pgraft/role_flags.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/walreceiver.h"

static const char *show_member_state(void);
static const char *show_member_tags(void);
static const char *show_member_clones(void);
static const char *show_pending_restarts(void);
static const char *show_system_identifier(void);
static const char *show_current_cluster(void);
static const char *show_cluster_time(void);
static uint64 primary_of(const PgraftHaDocument *document, const PgraftHaLocal *local);
static bool receives_wal(const PgraftHaDocument *document);
static TimeLineID checkpoint_timeline(void);
static void append_members(StringInfo text, const PgraftHaDocument *document);
static void append_losses(StringInfo text, const PgraftHaDocument *document);
static void append_lineage(StringInfo text, const PgraftHaDocument *document);
static void append_upgrade(StringInfo text, const PgraftHaDocument *document, const PgraftHaLocal *local);
static void append_commands(StringInfo text, const PgraftHaDocument *document);
static bool works_for_copy(void);
static bool is_stopped(int pid);

static char *member_state = NULL;
static char *display_states = NULL;
static char *member_tags = NULL;
static char *member_clones = NULL;
static char *pending_restarts = NULL;
static char *system_identifier = NULL;
static char *current_cluster = NULL;
static char *cluster_time = NULL;

void
pgraft_ha_define_member_state(void)
{
	DefineCustomStringVariable("pgraft.member_state",
							   "Shows the state of this member and the addresses of the others, for pgraftctl.",
							   NULL,
							   &member_state,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_member_state);
	DefineCustomStringVariable("pgraft.display_states",
							   "Shows the state of each member, in the words of the view and of pgraftctl.",
							   NULL,
							   &display_states,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, pgraft_show_display_states);
	DefineCustomStringVariable("pgraft.member_tags",
							   "Shows the role flags and the site of each member.",
							   NULL,
							   &member_tags,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_member_tags);
	DefineCustomStringVariable("pgraft.member_clones",
							   "Shows the members that are being cloned, and the progress of each copy.",
							   NULL,
							   &member_clones,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_member_clones);
	DefineCustomStringVariable("pgraft.pending_restarts",
							   "Shows the members on which a changed setting is pending restart.",
							   NULL,
							   &pending_restarts,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_pending_restarts);
	DefineCustomStringVariable("pgraft.system_identifier",
							   "Shows the system identifier of the cluster's data, also on a witness.",
							   NULL,
							   &system_identifier,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_system_identifier);
	DefineCustomStringVariable("pgraft.current_cluster",
							   "Shows the number of the cluster in which this server takes part.",
							   NULL,
							   &current_cluster,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_current_cluster);
	DefineCustomStringVariable("pgraft.cluster_time",
							   "Shows the Unix time by the clocks of the members' majority.",
							   NULL,
							   &cluster_time,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_cluster_time);
}

static const char *
show_cluster_time(void)
{
	return pgraft_shared != NULL ? psprintf(INT64_FORMAT, pgraft_cluster_date() / 1000000) : "";
}

static const char *
show_current_cluster(void)
{
	PgraftStatus status;

	if (pgraft_shared == NULL)
		return "";
	pgraft_read_status(&status);
	return status.worker_state == PGRAFT_WORKER_RUNNING ? psprintf("%016lx", status.cluster_uid) : "";
}

static const char *
show_system_identifier(void)
{
	uint64		identifier = GetSystemIdentifier();
	PgraftHaLocal local;

	if (pgraft_ha_shared == NULL)
		return psprintf(UINT64_FORMAT, identifier);
	pgraft_ha_read_local(&local);
	if (local.role == PGRAFT_HA_ROLE_WITNESS)
	{
		PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));

		pgraft_ha_read_document(document);
		identifier = document->system_identifier;
		pfree(document);
	}
	return identifier != 0 ? psprintf(UINT64_FORMAT, identifier) : "unknown";
}

/* Without a majority the primary's report may be outdated. */
static const char *
show_member_clones(void)
{
	PgraftHaDocument *document;
	PgraftHaLocal local;
	PgraftStatus status;
	StringInfoData text;
	ListCell   *cell;

	if (pgraft_ha_shared == NULL)
		return "{}";
	pgraft_read_status(&status);
	if (!pgraft_is_confirmed(&status))
		return "{}";
	document = palloc(sizeof(PgraftHaDocument));
	pgraft_ha_read_document(document);
	pgraft_ha_read_local(&local);
	initStringInfo(&text);
	foreach(cell, pgraft_read_clones(document, &local))
	{
		const PgraftClone *clone = lfirst(cell);

		appendStringInfo(&text, "%s\"%u\": \"%s\"", text.len > 0 ? ", " : "", clone->member, clone->progress);
	}
	pfree(document);
	return psprintf("{%s}", text.data);
}

/* This server knows its own state a moment before the cluster does. */
static const char *
show_pending_restarts(void)
{
	PgraftHaDocument *document;
	PgraftStatus status;
	StringInfoData text;
	int			i;

	if (pgraft_ha_shared == NULL)
		return "";
	document = palloc(sizeof(PgraftHaDocument));
	pgraft_ha_read_document(document);
	pgraft_read_status(&status);
	initStringInfo(&text);
	for (i = 0; i < document->n_members; i++)
		if (document->members[i].id == (uint32) pgraft_node_id ? status.pending_restart :
			document->members[i].problems.values[PGRAFT_CODE_RESTART] != 0)
			appendStringInfo(&text, "%s%u", text.len > 0 ? "," : "", document->members[i].id);
	pfree(document);
	return text.data;
}

/* No character of a tag means anything in JSON. */
static const char *
show_member_tags(void)
{
	PgraftHaDocument *document;
	StringInfoData text;
	int			i;

	if (pgraft_ha_shared == NULL)
		return "";
	document = palloc(sizeof(PgraftHaDocument));
	pgraft_ha_read_document(document);
	initStringInfo(&text);
	for (i = 0; i < document->n_members; i++)
	{
		const char *tags = pgraft_member_tags(document, &document->members[i]);

		if (tags != NULL)
			appendStringInfo(&text, "%s\"%u\": \"%s\"", text.len > 0 ? ", " : "{",
							 document->members[i].id, tags);
	}
	pfree(document);
	appendStringInfoString(&text, text.len > 0 ? "}" : "{}");
	return text.data;
}

static const char *
show_member_state(void)
{
	PgraftHaDocument *document;
	PgraftHaLocal local;
	StringInfoData text;
	PgraftStatus status;
	bool		recovers;

	if (pgraft_ha_shared == NULL)
		return "";
	document = palloc(sizeof(PgraftHaDocument));
	pgraft_ha_read_document(document);
	pgraft_ha_read_local(&local);
	recovers = RecoveryInProgress();
	initStringInfo(&text);
	appendStringInfo(&text, "node=%d role=%s writes=%s follows=%s primary_of=%llu timeline=%u checkpoint_timeline=%u",
					 pgraft_node_id, pgraft_ha_own_role(document, &local),
					 !recovers && !pgraft_ha_fenced() ? "on" : "off",
					 recovers && receives_wal(document) ? "on" : "off",
					 (unsigned long long) primary_of(document, &local),
					 recovers ? local.timeline : GetWALInsertionTimeLine(),
					 checkpoint_timeline());
	appendStringInfo(&text, " primary=%u",
					 document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING ?
					 document->primary : 0);
	if (document->relay == (uint32) pgraft_node_id && local.role == PGRAFT_HA_ROLE_STANDBY)
		appendStringInfo(&text, " relay_of=%llu", (unsigned long long) pg_atomic_read_u64(&pgraft_ha_shared->open_epoch));
	append_members(&text, document);
	pgraft_read_status(&status);
	appendStringInfo(&text, " cluster=%016lx worker=%s rival=%s", status.cluster_uid,
					 pgraft_worker_state_name(status.is_taken_over ? PGRAFT_WORKER_STOPPED :
											  status.worker_state),
					 pgraft_ha_hears_foreign_cluster() ? "on" : "off");
	append_losses(&text, document);
	appendStringInfo(&text, " order=%d order_member=%u order_token=" UINT64_FORMAT " used_timeline=%u",
					 document->order.state, document->order.member, document->order.token,
					 pgraft_last_used_timeline(document));
	appendStringInfo(&text, " phase=%s", pgraft_ha_phase_name(document->phase));
	append_lineage(&text, document);
	appendStringInfo(&text, " promoted_behind=" UINT64_FORMAT, local.promoted_behind);
	append_upgrade(&text, document, &local);
	append_commands(&text, document);

	/* a worker that hangs leaves its last state behind */
	pgraft_answer_repairer(&text, document, status.raft.state == RAFT_LEADER && pgraft_is_confirmed(&status));
	if (strncmp(application_name, PGRAFT_COPY_SESSION, strlen(PGRAFT_COPY_SESSION)) == 0)
		appendStringInfo(&text, " working=%s", works_for_copy() ? "on" : "off");
	pfree(document);
	return text.data;
}

/* Appends the state of tasks and switchovers. */
static void
append_commands(StringInfo text, const PgraftHaDocument *document)
{
	PgraftStopDecision decision = pgraft_read_stop_decision();

	appendStringInfo(text, " stop=%d obstacle=%d", (int) decision.answer, (int) decision.obstacle);
	for (int kind = PGRAFT_TASK_RESTART; kind <= PGRAFT_TASK_REINIT; kind++)
	{
		int			n = 0;

		appendStringInfo(text, " %s=", pgraft_task_kind_name(kind));
		for (int i = 0; i < document->n_members; i++)
			if (document->members[i].task == kind)
				appendStringInfo(text, "%s%u", n++ > 0 ? "," : "", document->members[i].id);
	}
	appendStringInfo(text, " switchovers=%llu", (unsigned long long) document->switchover_serial);
	if (document->switchover_from != 0 && !document->demotes)
		appendStringInfo(text, " switchover_to=%u", document->switchover_target);
}

/*
 * A primary that was left alone for so long that it is a standby now still counts, as
 * long as it knows of no other.
 */
static uint64
primary_of(const PgraftHaDocument *document, const PgraftHaLocal *local)
{
	if (!RecoveryInProgress())
		return local->promoted_epoch;
	return document->phase == PGRAFT_HA_STEADY && document->primary == (uint32) pgraft_node_id &&
		local->wal_epoch == document->epoch ? document->epoch : 0;
}

/*
 * Returns whether the walreceiver streams.  It has that state while it connects, too.  A supervisor would
 * then discard its copy beside the data, so during that turn a message must have arrived.
 */
static bool
receives_wal(const PgraftHaDocument *document)
{
	const PgraftHaMember *own = pgraft_ha_known_member(document, (uint32) pgraft_node_id);
	PgraftReceiver receiver = pgraft_read_receiver();

	return receiver.is_started &&
		(receiver.upstream_end != InvalidXLogRecPtr || own == NULL || own->repair_turn != PGRAFT_TURN_BESIDE);
}

static TimeLineID
checkpoint_timeline(void)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);
	TimeLineID	timeline = good ? control->checkPointCopy.ThisTimeLineID : 0;

	pfree(control);
	return timeline;
}

static void
append_members(StringInfo text, const PgraftHaDocument *document)
{
	int			i;

	if (document->n_members == 0)
		return;
	appendStringInfoString(text, " ids=");
	for (i = 0; i < document->n_members; i++)
		appendStringInfo(text, "%s%u", i > 0 ? "," : "", document->members[i].id);
	appendStringInfoString(text, " incarnations=");
	for (i = 0; i < document->n_members; i++)
		appendStringInfo(text, "%s%llu", i > 0 ? "," : "",
						 (unsigned long long) document->members[i].incarnation);
	appendStringInfoString(text, " hosts=");
	for (i = 0; i < document->n_members; i++)
		appendStringInfo(text, "%s%s", i > 0 ? "," : "", document->members[i].host);
	appendStringInfoString(text, " ports=");
	for (i = 0; i < document->n_members; i++)
		appendStringInfo(text, "%s%u", i > 0 ? "," : "", document->members[i].port);
}

static void
append_losses(StringInfo text, const PgraftHaDocument *document)
{
	const char *separator = " losses=";
	uint64		epoch = 0;

	while ((epoch = pgraft_ha_epoch_of_loss(document, epoch, 0)) != 0)
	{
		appendStringInfo(text, "%s%llu", separator, (unsigned long long) epoch);
		separator = ",";
	}
	for (int i = 0; i < document->n_history; i++)
	{
		const PgraftHaEpoch *entry = &document->history[i];

		if (entry->saved_member == 0 || !entry->promoted)
			continue;
		appendStringInfo(text, "%s%llu:%u", separator, (unsigned long long) entry->epoch, entry->saved_member);
		separator = ",";
	}
	appendStringInfo(text, " format=%d", document->format_version);
}

/* Appends what a repair needs to check that this server has a member's acknowledged commits. */
static void
append_lineage(StringInfo text, const PgraftHaDocument *document)
{
	PgraftLineage lineage;

	pgraft_ha_get_lineage(document, &lineage);
	for (const PgraftForkPoint *fork = lineage.forks; fork < lineage.forks + lineage.n; fork++)
		appendStringInfo(text, "%s" PGRAFT_FORK_POINT_FORMAT, fork == lineage.forks ? " lineage=" : ",",
						 fork->epoch, fork->base.epoch, fork->base.lsn, fork->guards_repairs);
}

/* Appends what "pgraftctl upgrade" needs to know. */
static void
append_upgrade(StringInfo text, const PgraftHaDocument *document, const PgraftHaLocal *local)
{
	int			timeout = PG_INT32_MAX;
	int			position = 0;
	PgraftProxy proxy;
	PgraftHaWalEnd wal = {.epoch = local->wal_epoch};
	XLogRecPtr	replayed = GetXLogReplayRecPtr(&wal.timeline);

	wal.lsn = Max(local->lsn, replayed);
	if (local->role == PGRAFT_HA_ROLE_REWIND && local->needs_upgrade)
		appendStringInfo(text, " kept=%s lossless=%s", document->old_identifier == GetSystemIdentifier() ? "on" : "off",
						 pgraft_rollback_is_lossless(document, GetSystemIdentifier(), &wal) ? "on" : "off");
	while (pgraft_next_proxy(&position, &proxy))
		timeout = Min(timeout, proxy.timeout);
	if (timeout != PG_INT32_MAX)
		appendStringInfo(text, " proxy_timeout=%d", timeout);
}

/*
 * Returns true if another session with our application_name computes, or waits for a disk or a
 * checkpoint.  One that waits for its client or for new WAL owes that client nothing.
 */
static bool
works_for_copy(void)
{
	int			entries;
	int			i;

	pgstat_clear_backend_activity_snapshot();
	entries = pgstat_fetch_stat_numbackends();
	for (i = 1; i <= entries; i++)
	{
		const PgBackendStatus *session = &pgraft_local_beentry(i)->backendStatus;
		const PGPROC *process = BackendPidGetProc(session->st_procpid);
		uint32		wait_class = process != NULL ? process->wait_event_info & 0xFF000000U : PG_WAIT_CLIENT;

		if (process != MyProc && wait_class != PG_WAIT_CLIENT && wait_class != PG_WAIT_ACTIVITY &&
			strcmp(session->st_appname, application_name) == 0 && !is_stopped(session->st_procpid))
			return true;
	}
	return false;
}

/* A process that a signal or a debugger has stopped still shows what it did last. */
static bool
is_stopped(int pid)
{
	FILE	   *file = AllocateFile(psprintf("/proc/%d/stat", pid), "r");
	char		line[128];
	const char *name_end;

	if (file == NULL)
		return false;
	name_end = fgets(line, sizeof(line), file) != NULL ? strrchr(line, ')') : NULL;
	FreeFile(file);
	return name_end != NULL && pg_strncasecmp(name_end, ") T", 3) == 0;
}
