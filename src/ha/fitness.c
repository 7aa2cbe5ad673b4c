/*-------------------------------------------------------------------------
 *
 * fitness.c
 *	  Decides when to probe what, and keeps the defects that the probes have found.
 *
 * Called by "pgraft ha" alone.  A subject is a database, or else the logins, the archiver and the list of databases.
 *
 *	a start, a reload, a promotion or a switchover	all subjects
 *	on the primary: a standby has a new defect		all subjects
 *	on the primary: a standby has new dictionaries	all subjects
 *	on a standby: the primary's databases are cured	all subjects
 *	the rules for the sort order have changed		all subjects
 *	a new proxy, or logins.c has a login due			the logins
 *	replay has changed the catalogs					the list, or that database
 *	it has a defect, or its probe was inconclusive	that subject, after some seconds
 *	its defects have not changed for long			that subject, less often: down to twice a minute
 *	nothing											the next subject, twice a minute
 *
 * The primary leaves out databases that nobody has used, except in a check or while a standby has a defect.
 * From PostgreSQL 18 on, a probe creates statistics, and autovacuum then visits the database every minute.
 *
 * A new defect counts only if a second probe finds it too, after the databases were listed again.  So a
 * database that is being dropped has none.  An inconclusive probe changes nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/fitness.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <limits.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "common/hashfn.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "pgraft/differences.h"
#include "pgraft/ha_problems.h"
#include "pgraft/proxies.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define FIRST_COMMITS_MS 1000	/* no probe competes with them in a new epoch */
#define CHANGES_MS 2000
#define RECHECK_MS 3000
#define RECHECK_MS_PER_SUBJECT 100
#define RECHECKS_PER_AGE 4		/* a defect waits for this part of its age */
#define ROTATION_MS 30000
#define PROBE_TIMEOUT_MS 20000
#define SLOT_WAIT_MS 1000		/* then a switchover continues without a check */
#define SLOT_WARNING_MS 60000
#define URGENT_POLL_MS 5

typedef struct Subject
{
	Oid			database;		/* InvalidOid = the logins and the list */
	bool		is_due;
	bool		is_suspect;		/* one probe has found a new defect */
	raft_time	recheck_at;		/* 0 = no recheck is planned */
	raft_time	changed_at;		/* when its defects last changed */
	PgraftDefects *defects;		/* one of each kind; NULL = it has none */
	uint64		file_profile;
} Subject;

static bool may_probe(const PgraftHaDocument *document);
static uint64 own_due_check(const PgraftHaDocument *document);
static uint64 take_changes(raft_time now);
static void mark_due(const PgraftHaDocument *document, raft_time now);
static bool update_sort_order(const PgraftHaDocument *document);
static uint64 hash_proxies(void);
static uint64 hash_standby_defects(const PgraftHaDocument *document);
static bool is_left_out(const Subject *subject);
static Subject *find_due(void);
static void start_probe(Subject *subject, raft_time now);
static bool probe_has_ended(raft_time now);
static void take_result(const PgraftProbeResult *result, raft_time now);
static void take_list(const PgraftProbeResult *result);
static void insert_subject(int position, Oid database);
static void publish_defects(void);
static uint64 join_file_profiles(void);

static List *subjects = NIL;	/* ascending, so the logins come first */
static Subject *probed = NULL;	/* NULL = no probe is under way */
static BackgroundWorkerHandle *probe = NULL;
static PgraftProbeOrder order;
static raft_time probed_at;
static raft_time no_slot_since = 0;
static uint64 due_check = 0;	/* that the present round answers */
static uint64 done_check = 0;
static uint64 standby_defects = 0;	/* as the primary has last seen them */
static uint64 profile = 0;
static uint64 file_profile = 0;
static bool is_complete = false;	/* each subject was probed since the start */

long
pgraft_ha_watch_fitness(const PgraftHaDocument *document)
{
	raft_time	now = pgraft_monotonic_ms();
	Subject    *next;

	if (pgraft_ha_is_witness() || !may_probe(document))
	{
		pgraft_ha_pause_logins(document);
		return LONG_MAX;
	}
	if (RecoveryInProgress() && !HotStandbyActive())
	{
		done_check = due_check = Max(own_due_check(document), due_check);
		return LONG_MAX;
	}
	if (subjects == NIL)
		insert_subject(0, InvalidOid);
	mark_due(document, now);
	if (probed == NULL || probe_has_ended(now))
	{
		next = find_due();
		if (next != NULL)
			start_probe(next, now);
		if ((next == NULL && !pgraft_ha_awaits_logins()) ||
			(no_slot_since != 0 && now > no_slot_since + SLOT_WAIT_MS))
			done_check = due_check;
		if (next == NULL && !is_complete)
		{
			is_complete = true;
			publish_defects();
		}
	}

	/* a single probe ends no idle time: the next turn takes its result */
	if (done_check != due_check)
		return URGENT_POLL_MS;
	return probed != NULL && (find_due() != NULL || !is_complete) ? PGRAFT_NEAR_MS : LONG_MAX;
}

/* Returns whether this server works as a primary or a standby, and no failover is under way. */
static bool
may_probe(const PgraftHaDocument *document)
{
	int			role = pgraft_ha_turn.local.role;

	return (role == PGRAFT_HA_ROLE_PRIMARY || role == PGRAFT_HA_ROLE_STANDBY) &&
		(document->phase == PGRAFT_HA_DRAINING ||
		 (pgraft_ha_is_settled(document) && pgraft_ha_elapsed_ms() >= FIRST_COMMITS_MS));
}

/* Returns the number of the check that the cluster needs from this server, or 0. */
static uint64
own_due_check(const PgraftHaDocument *document)
{
	const PgraftHaMember *me = pgraft_ha_known_member(document, (uint32) pgraft_node_id);

	return me != NULL ? pgraft_ha_due_check(document, me) : 0;
}

/* Returns what replay has changed.  Frequent changes must not keep probes running, or prolong a check. */
static uint64
take_changes(raft_time now)
{
	static raft_time taken_at = 0;
	uint64		changes;

	if (now < taken_at + CHANGES_MS || done_check != due_check)
		return 0;
	changes = pg_atomic_exchange_u64(&pgraft_ha_shared->fitness.changes, 0);
	if (changes != 0)
		taken_at = now;
	return changes;
}

/* Applies the table above. */
static void
mark_due(const PgraftHaDocument *document, raft_time now)
{
	static TimestampTz seen_reload = -1;
	static uint64 seen_proxies = 0;
	static raft_time rotated_at = 0;
	static int	rotation = 0;
	uint64		check = own_due_check(document);
	uint64		changes = take_changes(now);
	uint64		proxies = hash_proxies();
	uint64		defects = hash_standby_defects(document);
	ListCell   *cell;

	if (update_sort_order(document) || seen_reload != PgReloadTime || (check != 0 && check != due_check) ||
		(defects != 0 && defects != standby_defects))
		changes = PG_UINT64_MAX;
	if (pgraft_ha_plan_logins(document, check != 0 && check != due_check, now) || proxies != seen_proxies)
		changes |= PGRAFT_CHANGE_BIT(InvalidOid);
	seen_reload = PgReloadTime;
	seen_proxies = proxies;
	standby_defects = defects;
	due_check = check != 0 ? check : due_check;
	if (now >= rotated_at + ROTATION_MS)
	{
		rotation = (rotation + 1) % list_length(subjects);
		((Subject *) list_nth(subjects, rotation))->is_due = true;
		rotated_at = now;
	}
	foreach(cell, subjects)
	{
		Subject    *subject = lfirst(cell);

		if ((changes & PGRAFT_CHANGE_BIT(subject->database)) != 0 ||
			(subject->recheck_at != 0 && now >= subject->recheck_at))
			subject->is_due = true;
	}
}

/*
 * Tells later probes how to check the sort order, and returns whether earlier results may be outdated.  Older
 * members report no such defects, so the others would look unfit if all were alike.  A primary is cured by
 * recording its own version of a collation, which a standby may lack.
 */
static bool
update_sort_order(const PgraftHaDocument *document)
{
	static bool had_defect = false;
	const PgraftProblems *primary = pgraft_ha_problems_of(document, document->primary);
	bool		has_defect = primary->has[PGRAFT_CODE_DATABASE_UNUSABLE];
	bool		checks = pgraft_ha_checks_sort_order(document);
	bool		has_other_char = pgraft_ha_has_other_char(document);
	bool		has_changed = checks != order.checks_sort_order || has_other_char != order.has_other_char ||
		(had_defect && !has_defect && RecoveryInProgress());

	had_defect = has_defect;
	order.checks_sort_order = checks;
	order.has_other_char = has_other_char;
	return has_changed;
}

/* Returns a number that changes with the proxies that are connected. */
static uint64
hash_proxies(void)
{
	uint64		hash = 0;
	PgraftProxy proxy;
	int			position = 0;

	while (pgraft_next_proxy(&position, &proxy))
		hash = hash_combine64(hash, (uint64) proxy.pid);
	return hash;
}

/* On the primary, returns a hash of the standbys' defects and differing dictionaries, or 0 for none. */
static uint64
hash_standby_defects(const PgraftHaDocument *document)
{
	uint64		own = pgraft_profile_field(PGRAFT_FIELD_DICTIONARIES,
										   pgraft_ha_problems_of(document, (uint32) pgraft_node_id));
	uint64		hash = 0;

	for (int i = 0; i < document->n_members && !RecoveryInProgress(); i++)
	{
		const PgraftHaMember *member = &document->members[i];
		uint64		dictionaries = pgraft_profile_field(PGRAFT_FIELD_DICTIONARIES, &member->problems);

		if (own != 0 && dictionaries != own && member->state == PGRAFT_HA_MEMBER_STREAMING)
			hash += dictionaries;
		if (member->id != (uint32) pgraft_node_id)
			hash += member->problems.values[PGRAFT_CODE_DATABASE_UNUSABLE] +
				member->problems.values[PGRAFT_CODE_LIBRARY_MISSING] +
				member->problems.values[PGRAFT_CODE_ARCHIVER_UNUSABLE];
	}
	return hash;
}

/* Returns whether this is the primary, and it has no reason to be the first user of that database. */
static bool
is_left_out(const Subject *subject)
{
	return OidIsValid(subject->database) && !RecoveryInProgress() && done_check == due_check &&
		standby_defects == 0 && subject->defects == NULL && !subject->is_suspect &&
		!pgstat_have_entry(PGSTAT_KIND_DATABASE, subject->database, InvalidOid);
}

/* Returns the next subject to probe, or NULL.  The list comes first, and then the databases take turns. */
static Subject *
find_due(void)
{
	Subject    *first = NULL;
	ListCell   *cell;

	foreach(cell, subjects)
	{
		Subject    *subject = lfirst(cell);

		if (subject->is_due && is_left_out(subject))
		{
			subject->is_due = false;
			subject->recheck_at = 0;
		}
		if (subject->is_due && (!OidIsValid(subject->database) || subject->database > order.database))
			return subject;
		if (subject->is_due && first == NULL)
			first = subject;
	}
	return first;
}

/* Starts a probe of the subject, if there is a free worker slot. */
static void
start_probe(Subject *subject, raft_time now)
{
	MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);
	BackgroundWorker worker;

	/* a probe of an earlier "pgraft ha" may still answer */
	order.serial = Max(order.serial + 1, (uint32) now);
	order.database = subject->database;
	order.logins = OidIsValid(order.database) ? 0 :
		pgraft_ha_begin_logins(&pgraft_ha_turn.document, now, &order.tests_rewind);
	memset(&worker, 0, sizeof(worker));
	worker.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION;
	worker.bgw_start_time = BgWorkerStart_ConsistentState;
	worker.bgw_restart_time = BGW_NEVER_RESTART;
	strlcpy(worker.bgw_library_name, "pgraft", sizeof(worker.bgw_library_name));
	strlcpy(worker.bgw_function_name, "pgraft_fitness_probe_main", BGW_MAXLEN);
	strlcpy(worker.bgw_name, PGRAFT_FITNESS_PROBE, BGW_MAXLEN);
	strlcpy(worker.bgw_type, PGRAFT_FITNESS_PROBE, BGW_MAXLEN);
	memcpy(worker.bgw_extra, &order, sizeof(order));
	if (RegisterDynamicBackgroundWorker(&worker, &probe))
	{
		probed = subject;
		probed_at = now;
		subject->is_due = false;
		subject->recheck_at = no_slot_since = 0;
	}
	else
	{
		pgraft_ha_end_logins(NULL, now);
		no_slot_since = no_slot_since != 0 ? no_slot_since : now;
	}
	MemoryContextSwitchTo(context);
}

/* Returns whether the probe has ended, and then takes its result.  Terminates one that takes too long. */
static bool
probe_has_ended(raft_time now)
{
	PgraftFitnessShared *shared = &pgraft_ha_shared->fitness;
	PgraftProbeResult result;
	pid_t		pid;

	if (GetBackgroundWorkerPid(probe, &pid) != BGWH_STOPPED)
	{
		if (now >= probed_at + PROBE_TIMEOUT_MS)
			TerminateBackgroundWorker(probe);
		return false;
	}
	SpinLockAcquire(&shared->lock);
	result = shared->result;
	SpinLockRelease(&shared->lock);
	take_result(result.serial == order.serial ? &result : NULL, now);
	pfree(probe);
	probed = NULL;
	return true;
}

/* Updates the subject that was probed.  `result` is NULL if the probe was inconclusive. */
static void
take_result(const PgraftProbeResult *result, raft_time now)
{
	bool		has_defects = false;
	raft_time	backoff;

	for (int kind = 0; result != NULL && kind < PGRAFT_DEFECT_KINDS; kind++)
	{
		has_defects |= result->defects[kind].set != 0;
		if (probed->defects == NULL || probed->defects[kind].set != result->defects[kind].set)
			probed->changed_at = now;
	}
	backoff = has_defects ? Min((now - probed->changed_at) / RECHECKS_PER_AGE, ROTATION_MS) : 0;
	if (result == NULL || has_defects)
		probed->recheck_at = now + Max(RECHECK_MS, backoff) +
			(raft_time) list_length(subjects) * RECHECK_MS_PER_SUBJECT;

	/* the database may have been dropped */
	if (probed->recheck_at != 0 && OidIsValid(probed->database))
		((Subject *) linitial(subjects))->is_due = true;
	if (!OidIsValid(probed->database))
		pgraft_ha_end_logins(result, now);
	if (result == NULL)
		return;
	if (!OidIsValid(probed->database))
	{
		profile = result->profile;
		take_list(result);
	}
	probed->file_profile = result->file_profile;
	probed->is_suspect = has_defects && probed->defects == NULL && !probed->is_suspect;
	if (probed->is_suspect)
	{
		probed->is_due = true;
		return;
	}
	if (result->misread != 0)
		pgraft_ha_note_misread_indexes(&pgraft_ha_turn.document, result->misread);
	if (probed->defects != NULL)
		pfree(probed->defects);
	probed->defects = !has_defects ? NULL :
		memcpy(MemoryContextAlloc(TopMemoryContext, sizeof(result->defects)), result->defects,
			   sizeof(result->defects));
	publish_defects();
}

/* Adds the new databases of a part of the list, and removes those that it lacks. */
static void
take_list(const PgraftProbeResult *result)
{
	bool		has_more = result->n_databases == (int) lengthof(result->databases);
	int			position = 1;

	while (position < list_length(subjects) &&
		   ((Subject *) list_nth(subjects, position))->database <= order.listed_until)
		position++;
	for (int i = 0; i < result->n_databases || (!has_more && position < list_length(subjects));)
	{
		Subject    *known = position < list_length(subjects) ? list_nth(subjects, position) : NULL;

		if (known != NULL && (i == result->n_databases || known->database < result->databases[i]))
		{
			subjects = list_delete_nth_cell(subjects, position);
			if (known->defects != NULL)
				pfree(known->defects);
			pfree(known);
			continue;
		}
		if (known == NULL || known->database != result->databases[i])
			insert_subject(position, result->databases[i]);
		position++;
		i++;
	}
	order.listed_until = has_more ? result->databases[result->n_databases - 1] : InvalidOid;
	probed->is_due |= has_more;
}

/* Inserts a subject that is due. */
static void
insert_subject(int position, Oid database)
{
	MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);
	Subject    *subject = palloc0(sizeof(Subject));

	subject->database = database;
	subject->is_due = true;
	subjects = list_insert_nth(subjects, position, subject);
	MemoryContextSwitchTo(context);
}

/* Publishes the defects of all subjects for this server's views, and logs a new one. */
static void
publish_defects(void)
{
	PgraftDefects *published = pgraft_ha_turn.local.defects;
	PgraftDefects all[PGRAFT_DEFECT_KINDS];
	ListCell   *cell;

	file_profile = join_file_profiles();
	memset(all, 0, sizeof(all));
	foreach(cell, subjects)
	{
		const PgraftDefects *defects = ((Subject *) lfirst(cell))->defects;

		for (int kind = 0; defects != NULL && kind < PGRAFT_DEFECT_KINDS; kind++)
			if (defects[kind].set != 0)
				pgraft_add_defect(&all[kind], defects[kind].set, defects[kind].detail, defects[kind].hint);
	}
	if (memcmp(all, published, sizeof(all)) == 0)
		return;
	for (int kind = 0; kind < PGRAFT_DEFECT_KINDS; kind++)
		if (all[kind].set != 0 && strcmp(all[kind].detail, published[kind].detail) != 0)
			ereport(LOG,
					(errmsg("pgraft: this server cannot serve as the primary: %s", all[kind].detail),
					 errdetail("The health code is \"%s\".", pgraft_code_name(pgraft_defect_codes[kind]))));
	memcpy(published, all, sizeof(all));
	pgraft_ha_publish();
}

/* Adds up the subjects' fields.  Equal databases count once, because the primary leaves out unused copies. */
static uint64
join_file_profiles(void)
{
	List	   *counted = NIL;
	uint64		sum = 0;
	ListCell   *cell;

	foreach(cell, subjects)
	{
		const Subject *subject = lfirst(cell);
		int			key = (int) (subject->file_profile >> 32);

		if (!OidIsValid(subject->database) || (is_complete && !list_member_int(counted, key)))
		{
			sum += subject->file_profile;
			counted = lappend_int(counted, key);
		}
	}
	list_free(counted);
	return sum;
}

bool
pgraft_ha_has_checked_fitness(const PgraftHaDocument *document)
{
	return done_check != 0 && done_check == own_due_check(document);
}

/* Until everything was probed, the defects from before the start count, too. */
void
pgraft_ha_find_defects(const PgraftHaDocument *document, PgraftProblems *problems)
{
	const PgraftProblems *last = pgraft_ha_problems_of(document, (uint32) pgraft_node_id);

	for (int kind = 0; kind < PGRAFT_DEFECT_KINDS; kind++)
	{
		PgraftCode	code = pgraft_defect_codes[kind];
		uint64		set = pgraft_join_defects(pgraft_ha_turn.local.defects[kind].set,
											  is_complete ? 0 : last->values[code]);

		if (set != 0)
			pgraft_add_problem(problems, code, set);
	}
	pgraft_add_problem(problems, PGRAFT_CODE_FITNESS_CHECKED,
					   Max(done_check, last->values[PGRAFT_CODE_FITNESS_CHECKED]));
	pgraft_add_problem(problems, PGRAFT_CODE_PROFILE, profile);
	pgraft_add_problem(problems, PGRAFT_CODE_FILE_PROFILE, file_profile);
	if (no_slot_since != 0 && pgraft_monotonic_ms() > no_slot_since + SLOT_WARNING_MS)
		pgraft_add_problem(problems, PGRAFT_CODE_NO_PROBE_SLOT, 1);
}
