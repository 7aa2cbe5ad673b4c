/*
 * failover.pml
 *	  A model of pgraft's failover protocol, for the model checker spin.
 *
 * It covers epochs, seals, reports, resignations, the lease, the floor and changes of the sync set.  Each
 * rule names the C function that it stands for.  README.md explains the abstractions, and the
 * script "check" runs the searches.
 *
 * Options of "spin -a":
 *	-DN=3					the number of members, at most 5
 *	-DEPOCHS=3				the last epoch, at most 5
 *	-DWITHOUT=seal			removes this rule
 *	-DPROPERTY=one_history	checks only this property
 *	-DROLLBACK				rolls back the disks of standbys; only floor_kept can hold then
 *	-DREDUCE				uses the reductions at the end of this file
 *	-DTRAIL					prints each step
 *
 * Copyright (c) 2026, pgraft contributors
 */

mtype = {
	/* the properties */
	no_commit_lost,				/* each later primary has an acknowledged commit */
	one_history,				/* no primary acknowledges a commit that a successor lacks */
	one_lease,					/* no two servers hold a lease at once */
	still_counts,				/* a promotion that is overtaken does not pass for lost WAL */
	floor_kept,					/* each later primary has a commit up to the floor */

	/* the rules that can be removed */
	seal, catch_up, demotion, fresh_reports, quorum, most_wal, wal_epoch, promoted, guard,
	primary_in_set, old_set, next_set, barrier, generation, merged_k, merged_members, taking_back,
	own_sets, resigned_position, resigned_guard, round_trip, time_of_question, patience, prompt_begin,
	chosen_end, successor_wait, first_cause, fence_first, last_message, floor, own_report
}

#ifndef WITHOUT
#define WITHOUT 0
#endif
#ifndef PROPERTY
#define PROPERTY 0
#endif
#ifndef REDUCE
#define REDUCE 0
#endif
#ifndef ROLLBACK
#define ROLLBACK 0
#endif
#define RULE(name)		(WITHOUT != name)

/* ---- State ------------------------------------------------------- */

/*
 * A WAL is a set of records, with one bit for each.  An epoch has its promotion, and perhaps the
 * watched commit.  So comparing two WALs as numbers compares their epochs, then their positions.
 */
#define PROMOTION(e)	(1 << (2 * (e) - 2))
#define COMMIT			((1 << (2 * watched)) >> 1)
#define HAS(w, records)	(((w) & (records)) == (records))
#define LOWEST(w)		((w) & -(w))

/* The WAL of a member without the record of a promotion that has not ended. */
#define LAST_PROMOTION(w) (w >= 256 -> 256 : (w >= 64 -> 64 : (w >= 16 -> 16 : 4)))
#define REPLAYED(x)		(role[x] == ENDING -> wal[x] & ~LAST_PROMOTION(wal[x]) : wal[x])

/* A set of members has one bit for each.  COUNT(F) counts the members x for which F(x) holds. */
#define ONLY(x)			(1 << (x))
#define IN(set, x)		(((set) >> (x)) & 1)
#define SIZE(set)		(IN(set, 0) + IN(set, 1) + IN(set, 2) + IN(set, 3) + IN(set, 4))
#define HOLDS(F, x)		(x < N && F(x % N))
#define COUNT(F)		(HOLDS(F, 0) + HOLDS(F, 1) + HOLDS(F, 2) + HOLDS(F, 3) + HOLDS(F, 4))

/* roles */
#define STANDBY			0
#define CHOSEN			1		/* a standby that may promote itself */
#define ENDING			2		/* still in recovery, and its WAL ends with its own promotion */
#define PROMOTED		3		/* out of recovery, but PROMOTED is not committed */
#define PRIMARY			4
#define RESIGNED		5		/* out of recovery, and fenced for good */

/* states of a lease */
#define NO_LEASE		0
#define GRANTED			1		/* the leader's answer is on its way */
#define OVERDUE			2		/* the same, but the lease's time has run out */
#define HELD			3

/* phases */
#define SEALING			0
#define ASSIGNED		1
#define STEADY			2

/* A commit needs the primary and k other members.  Without members there is no such set. */
typedef SyncSet { byte members; byte k }

/* The cluster document.  Raft is an atomic log, so a command changes the document in one step. */
byte	epoch = 1;
byte	phase = STEADY;
SyncSet	sync;
SyncSet	next;
short	report[N];				/* the reported WAL; 0 = none */
short	enough;					/* after a resignation: WAL that has every commit */
short	floor_wal;				/* WAL that the sync set has confirmed; 0 = none */
byte	leased = 1;				/* the last promoted epoch, in the search about the lease */

/* Commands on their way. */
bool	begin_proposed;			/* BEGIN_EPOCH awaits its commit */
bool	end_copied;				/* a copy of an earlier SYNC_END would count */
bool	vouched;				/* a cause or a message says that the lease of epoch "leased" has ended */

/* The members. */
byte	known[N] = 1;			/* the newest epoch on which it has acted */
byte	role[N];
byte	lease[N];
short	wal[N] = PROMOTION(1);

/* The primary of the newest epoch. */
bool	informed = true;		/* it has read the newest sync sets */
short	flushed;				/* its WAL at that moment: the barrier of a change */

/*
 * The watched commit stands for any commit.  Its writer is the primary of epoch "watched".  With
 * watched = 0 the search is about the lease instead.  Only that part trusts the clocks.
 * It has no sync sets, so any member that reports may be chosen.
 */
byte	watched;
SyncSet	awaited;				/* the set for which the writer waits */
byte	confirmed;				/* the members that have confirmed the commit to it */
bool	acknowledged;
bool	superseded;				/* a later primary was chosen without the commit */

#define TRUSTS_CLOCKS	(watched == 0)
#define IS_CURRENT(x)	(role[x] == PRIMARY && known[x] == epoch)
#define IS_WRITER(x)	((role[x] == PROMOTED || role[x] == PRIMARY) && known[x] == watched && !acknowledged)

/* Scratch variables are no part of the state.  A breadth-first search cannot hide them. */
#ifdef TRAIL
#define SCRATCH
#define say				printf
#else
#define SCRATCH			hidden
#define say(...)		skip
#endif
SCRATCH byte i, j, vouchers;
SCRATCH int seen, moved, key[N];

/* The arguments of a step: two members, and a sync set. */
byte	m, p;
SyncSet	wanted;

#define WHEN(condition, action)	if :: condition -> action :: else fi
#define SET(set, x, n)			set.members = x; set.k = n
#define EQUAL(a, b)				(a.members == b.members && a.k == b.k)
#define REQUIRE(property, holds) \
	WHEN(!(holds) && (PROPERTY == 0 || PROPERTY == property), \
		printf("violated: "); printf(#property); printf("\n"); assert(false))

/* Prints a line when the search first meets the condition, to show that it is not vacuous. */
#define WITNESS(n, holds, text)	WHEN(REDUCE && holds && !IN(seen, n), seen = seen | ONLY(n); printf(text))

/* ---- Changes of the sync set ------------------------------------- */

/*
 * The primary reads the sets.  Its commits then wait for the newest (pgraft_ha_apply_sync()), and
 * continue_change() takes the barrier.  A deposed primary takes no set of a later epoch
 * (pgraft_role_obeys_document()).
 */
#define MAY_READ_SETS(x) (IS_CURRENT(x) && !informed || !RULE(own_sets) && IS_WRITER(x))
inline read_sets()
{
	if
	:: IS_WRITER(m) && next.members != 0 -> SET(awaited, next.members, next.k)
	:: IS_WRITER(m) && next.members == 0 -> SET(awaited, sync.members, sync.k)
	:: else
	fi;
	WHEN(known[m] == epoch, informed = true; flushed = (next.members != 0 -> wal[m] : 0))
}

/* pgraft_ha_include_primary() */
#define INCLUDE(set)	WHEN(set.members != 0, set.members = (set.k == 0 -> ONLY(m) : set.members | ONLY(m)))

/* Picks any proper set (pgraft_ha_set_is_proper()), which covers whatever choose_set() may want. */
#define MAY_CHANGE(x)	(!TRUSTS_CLOCKS && IS_CURRENT(x) && informed && epoch < EPOCHS)
#define ADD_OR_NOT(x)	if :: skip :: x < N && x != m -> wanted.members = wanted.members | ONLY(x) fi
#define SOME_K(n)		:: n < SIZE(wanted.members) -> wanted.k = n
inline pick_set()
{
	wanted.members = ONLY(m);
	ADD_OR_NOT(0); ADD_OR_NOT(1); ADD_OR_NOT(2); ADD_OR_NOT(3); ADD_OR_NOT(4);
	if SOME_K(1) SOME_K(2) SOME_K(3) SOME_K(4) :: else -> wanted.k = 0 fi
}

/* SYNC_BEGIN: pgraft_ha_apply_sync_begin(), merge_sets().  With k = 0 a pending set is dropped. */
#define IS_NEW(set)		(next.members != 0 -> !EQUAL(set, next) : !EQUAL(set, sync))
inline begin_change()
{
	if
	:: next.members != 0 && EQUAL(wanted, sync) ->
		WITNESS(0, acknowledged, "reached: a change is taken back\n");
		WHEN(RULE(taking_back), SET(sync, next.members, next.k))
	:: next.members != 0 && !EQUAL(wanted, sync) && wanted.k > 0 ->
		WITNESS(1, acknowledged && next.k > 0, "reached: a pending change is replaced\n");
		WHEN(RULE(merged_k) && next.k < sync.k, sync.k = next.k);
		WHEN(RULE(merged_members), sync.members = sync.members | next.members);
		INCLUDE(sync)
	:: else
	fi;
	SET(next, wanted.members, wanted.k);
	say("SYNC_BEGIN: set %x, k = %d; next set %x, k = %d\n", sync.members, sync.k, next.members, next.k);
	informed = false;
	WHEN(!IS_WRITER(m), read_sets())	/* a delay matters only while the commit is open */
}

/*
 * SYNC_END: continue_change() proposes it when k standbys of the next set have passed the barrier.
 * pgraft_ha_apply_sync_end() accepts it only for the generation of the sets that it names.
 */
#define HAS_PASSED(x)	(IN(next.members, x) && !IS_CURRENT(x) && known[x] == epoch && HAS(wal[x], flushed))
#define IS_COMPLETE		(informed && (COUNT(HAS_PASSED) >= next.k || !RULE(barrier)))
#define MAY_END_CHANGE(x) (IS_CURRENT(x) && next.members != 0 && (IS_COMPLETE || end_copied))
inline end_change()
{
	WITNESS(2, acknowledged && epoch > 1 && next.k > 0, "reached: a change is completed in a later epoch\n");
	SET(sync, next.members, next.k);
	SET(next, 0, 0);
	end_copied = !RULE(generation);
	flushed = 0;
	say("SYNC_END: set %x, k = %d\n", sync.members, sync.k)
}

/* ---- Epochs ------------------------------------------------------ */

#define FORGET_REPORTS	for (i : 0 .. N - 1) { WHEN(RULE(fresh_reports), report[i] = 0) }

/* BEGIN_EPOCH: pgraft_ha_begin_epoch().  Commands of older epochs are void (pgraft_ha_document_apply()). */
inline begin_epoch()
{
	epoch++;
	phase = SEALING;
	begin_proposed = false;
	end_copied = false;
	informed = true;
	flushed = 0;
	say("epoch %d begins\n", epoch);
	FORGET_REPORTS
}

/*
 * A crash or a demotion.  The server starts as a standby (enter_standby_mode()), and acts on no older
 * document than before (pgraft_ha_catch_up()).  That leaves a standby's state as it was.  A reduced
 * search restarts a primary only when it reports or follows, because until then a crash is like a pause.
 * A promotion that has not left recovery is undone (pgraft_ha_undo_promotion()).
 */
#define MAY_RESTART(x)	(role[x] == STANDBY -> !RULE(catch_up) : !REDUCE || TRUSTS_CLOCKS)
inline restart()
{
	WHEN(role[m] >= PROMOTED, say("member %d restarts as a standby\n", m));
	wal[m] = REPLAYED(m);
	role[m] = STANDBY;
	lease[m] = NO_LEASE
}

/*
 * REPORT: report(), apply_report().  Only a server in recovery reports (pgraft_role_step()).  From
 * then on it confirms no WAL of an older epoch (pgraft_ha_seal(), check_open()).  A promotion that is under way
 * continues, and its member reports the WAL that it was chosen with.
 */
#define MAY_REPORT(x)	(phase == SEALING && report[x] == 0)
inline seal_and_report()
{
	WHEN(RULE(demotion) && role[m] >= PROMOTED || role[m] == CHOSEN, restart());
	WHEN(RULE(seal) && role[m] < PROMOTED, known[m] = epoch);
	report[m] = (RULE(chosen_end) -> REPLAYED(m) : wal[m]);
	say("member %d reports WAL %x\n", m, report[m])
}

/*
 * reports_suffice_for(): all but k members of the set have reported, and no more WAL than m.
 * pgraft_ha_compare_reports(): the epoch comes first, because the WAL of an older one can be longer.
 */
#define AT_MOST(a, b)	(a <= b || !RULE(most_wal) || (!RULE(wal_epoch) && b < (COMMIT >> 1)))
#define SUFFICE(set)	(SIZE(set.members & ~vouchers) <= set.k + !RULE(quorum))

/* pgraft_ha_lacks_nothing(): both sets count. */
#define LACKS_NOTHING \
	((SUFFICE(sync) || (!RULE(old_set) && next.members != 0)) && (SUFFICE(next) || !RULE(next_set)))

/* pgraft_ha_reaches_floor(): a member below the floor is not chosen, but its report counts. */
#define REACHES_FLOOR(x) (report[x] >= floor_wal || !RULE(floor))

/* pgraft_ha_reaches_report(): a member with less WAL than it has reported does not promote itself. */
#define DECLINES(x)		(role[x] != ENDING && wal[x] < report[x] && RULE(own_report))

/* choose(), pgraft_ha_assign(): any member may be chosen for which find_proof() finds one. */
#define HAS_REPORTED(x)	(phase == SEALING && report[x] != 0)
inline try_to_choose()
{
	vouchers = 0;
	for (i : 0 .. N - 1) { vouchers = vouchers | (report[i] != 0 && AT_MOST(report[i], report[m])) << i }
	WITNESS(11, !REACHES_FLOOR(m), "reached with a rollback: a report is below the floor\n");
	if
	:: REACHES_FLOOR(m) && (LACKS_NOTHING || (enough != 0 && HAS(report[m], enough))) ->
		say("member %d is chosen for epoch %d\n", m, epoch);
		WHEN(epoch > watched && !HAS(wal[m], COMMIT), superseded = true);
		REQUIRE(no_commit_lost, !(acknowledged && superseded));
		WITNESS(3, acknowledged && epoch - watched == EPOCHS - 1, "reached: a commit survives all epochs\n");
		WITNESS(4, acknowledged && next.members != 0, "reached: a failover happens during a change\n");
		WITNESS(5, acknowledged && !LACKS_NOTHING, "reached: a resignation makes fewer reports suffice\n");
		phase = ASSIGNED;
		WITNESS(10, role[m] == ENDING, "reached: a promotion that was overtaken serves a later epoch\n");
		if
		:: role[m] == ENDING -> wal[m] = REPLAYED(m) | PROMOTION(epoch)
		:: DECLINES(m) -> WITNESS(12, true, "reached with a rollback: a chosen member declines\n")
		:: else -> role[m] = CHOSEN
		fi;
		known[m] = epoch;
		FORGET_REPORTS
	:: else
	fi
}

/* pgraft_ha_promote(): PostgreSQL begins the timeline.  The epoch may be over by now. */
#define IS_CHOSEN(x)	(role[x] == CHOSEN)
inline begin_timeline()
{
	role[m] = ENDING;
	wal[m] = wal[m] | PROMOTION(known[m]);
	say("member %d writes its end-of-recovery record\n", m)
}

/* Recovery ends.  pgraft_ha_check_recovery_end() compares what was replayed with what the member has reported. */
#define IS_ENDING(x)	(role[x] == ENDING)
inline promote()
{
	REQUIRE(still_counts, HAS(REPLAYED(m), report[m]));
	role[m] = PROMOTED;
	WHEN(!RULE(promoted), read_sets());
	say("member %d promotes itself for epoch %d\n", m, known[m])
}

/*
 * PROMOTED: report_promotion(), apply_promoted().  pgraft_policy_watch_old_lease() first needs a proof, or a
 * wait that outlasts the lease of the last promoted epoch.  It ignores earlier epochs.
 */
#define LEASE_RUNS(x)	(lease[x] == GRANTED || lease[x] == HELD)
#define IS_LAST(x)		(TRUSTS_CLOCKS && role[x] >= PRIMARY && known[x] == leased)
#define IS_AWAITED(x)	(IS_LAST(x) && LEASE_RUNS(x))
#define IS_CLEARED		(vouched || COUNT(IS_AWAITED) == 0 || !RULE(successor_wait))
#define HAS_PROMOTED(x)	(role[x] == PROMOTED && HAS(wal[x], PROMOTION(epoch)) && IS_CLEARED)
inline commit_promotion()
{
	REQUIRE(floor_kept, floor_wal == 0 || HAS(wal[m], COMMIT));
	WITNESS(13, floor_wal != 0 && epoch == EPOCHS, "reached with a rollback: the last epoch has a primary\n");
	WHEN(TRUSTS_CLOCKS, leased = epoch; vouched = false);
	phase = STEADY;
	role[m] = PRIMARY;
	enough = 0;
	WHEN(RULE(primary_in_set), INCLUDE(sync); INCLUDE(next));
	say("PROMOTED: member %d is the primary of epoch %d\n", m, epoch);
	read_sets()
}

/*
 * RESIGN: pgraft_ha_apply_resign(), pgraft_ha_has_acknowledged().  The successor needs the primary's last
 * acknowledged commit, or else the WAL that it was chosen with.  The primary acknowledges nothing
 * more (pgraft_ha_is_confirmed()).
 */
#define MAY_RESIGN(x)	(IS_CURRENT(x) && epoch < EPOCHS)
inline resign()
{
	say("member %d resigns\n", m);
	enough = (acknowledged && watched == epoch && RULE(resigned_position) -> wal[m] :
		(wal[m] & (PROMOTION(epoch) - 1)) | PROMOTION(1));
	WHEN(RULE(resigned_guard), role[m] = RESIGNED);
	lease[m] = NO_LEASE;
	vouched = TRUSTS_CLOCKS;
	begin_epoch()
}

/* ---- WAL and commits --------------------------------------------- */

/*
 * follow(), pgraft_ha_check_wal().  A standby turns to a primary that is not older than its seal, and is
 * rewound to the WAL that they share.  Then it receives and confirms one record at a time.
 */
#define IS_SOURCE(x)	(role[x] >= PRIMARY && !TRUSTS_CLOCKS)
#define MAY_FOLLOW(x)	(known[x] < known[p] || known[x] == known[p] && wal[x] != wal[p])
inline follow()
{
	if
	:: known[m] < known[p] || !HAS(wal[p], wal[m]) ->
		restart();
		known[m] = known[p];
		wal[m] = wal[m] & wal[p];
		say("member %d follows member %d, with WAL %x\n", m, p, wal[m])
	:: else ->
		wal[m] = wal[m] | LOWEST(wal[p] & ~wal[m]);
		WHEN(IS_WRITER(p) && HAS(wal[m], COMMIT), confirmed = confirmed | ONLY(m));
		say("member %d receives WAL %x from member %d\n", m, wal[m], p)
	fi
}

/* A write needs a lease, and that needs PROMOTED (is_promoted_primary()).  Here the lease never ends. */
#define MAY_WRITE(x)	(IS_WRITER(x) && !HAS(wal[x], COMMIT) && (role[x] == PRIMARY || !RULE(promoted)))
inline write()
{
	wal[m] = wal[m] | COMMIT;
	say("member %d writes the commit, and has WAL %x\n", m, wal[m])
}

/* release_commits(), after_transaction(): k standbys of the awaited set have confirmed the commit. */
#define MAY_ACKNOWLEDGE(x) \
	(IS_WRITER(x) && HAS(wal[x], COMMIT) && (SIZE(confirmed & awaited.members) >= awaited.k || !RULE(guard)))
inline acknowledge()
{
	say("member %d acknowledges the commit\n", m);
	REQUIRE(one_history, !superseded);
	WITNESS(6, watched > 1 && awaited.k == N - 1, "reached: a later primary acknowledges with k = N - 1\n");
	WITNESS(7, watched > 1 && awaited.k == 0, "reached: a later primary acknowledges with k = 0\n");
	WITNESS(8, epoch > watched && phase == STEADY, "reached: a deposed primary acknowledges late\n");
	acknowledged = true
}

/* ---- The floor --------------------------------------------------- */

/* The primary records a confirmed position.  A floor below the watched commit would not protect it. */
#define MAY_RECORD(x) \
	(ROLLBACK && IS_CURRENT(x) && floor_wal != wal[x] && (epoch == watched -> acknowledged : floor_wal != 0))
inline record_floor()
{
	floor_wal = wal[m];
	say("member %d records the floor %x\n", m, floor_wal)
}

/* A standby loses its last record, and does not know that.  Its consensus log stays intact. */
#define MAY_ROLL_BACK(x) (ROLLBACK && !TRUSTS_CLOCKS && role[x] <= CHOSEN && wal[x] != PROMOTION(1))
inline roll_back()
{
	for (i : 0 .. 8) { WHEN(wal[m] >> i == 1, wal[m] = wal[m] & ~ONLY(i)) }
	WHEN(RULE(own_report), role[m] = STANDBY);
	say("the disk of member %d is rolled back to WAL %x\n", m, wal[m])
}

/* ---- The lease --------------------------------------------------- */

/*
 * lease_as_follower(), lease_as_leader(): a lease takes a round trip, which shows that the epoch is
 * still the newest.  That none is granted while BEGIN_EPOCH awaits its commit is an assumption.
 */
#define MAY_GRANT(x) \
	(TRUSTS_CLOCKS && role[x] == PRIMARY && lease[x] == NO_LEASE && \
	 (known[x] == epoch || !RULE(round_trip)) && (!begin_proposed || !RULE(prompt_begin)))

/* pgraft_policy_lease_answered(): a lease counts from the question, so an overdue answer is void. */
#define IS_ANSWERED(x)	(lease[x] == GRANTED || lease[x] == OVERDUE)
#define HOLDS_LEASE(x)	(lease[x] == HELD)
inline receive_answer()
{
	lease[m] = (lease[m] == GRANTED || !RULE(time_of_question) -> HELD : NO_LEASE);
	WHEN(HOLDS_LEASE(m), say("member %d receives the answer, and holds a lease\n", m));
	REQUIRE(one_lease, COUNT(HOLDS_LEASE) <= 1);
	WITNESS(9, HOLDS_LEASE(m) && known[m] == EPOCHS, "reached: the primary of the last epoch holds a lease\n")
}

inline expire()
{
	lease[m] = (lease[m] == GRANTED -> OVERDUE : NO_LEASE);
	say("the lease of member %d runs out\n", m)
}

/*
 * pgraft_ha_give_up_lease(), is_self(): the last primary ends its lease, and then says so.  It does that only
 * if it can get no other one.
 */
#define MAY_TELL(x)		(IS_LAST(x) && !vouched)
inline tell()
{
	WHEN(RULE(fence_first), lease[m] = NO_LEASE);
	WHEN(RULE(last_message), role[m] = RESIGNED);
	vouched = true;
	say("member %d says that its lease has ended\n", m)
}

/* document_proves_end(): an epoch for silence vouches only for the lease of the epoch that it ends. */
inline begin_after_silence()
{
	WHEN(phase == STEADY || !RULE(first_cause), vouched = true);
	begin_epoch()
}

/*
 * detect_silence(): the leader's wait outlasts the lease that it has granted.  An operator or a refused
 * connection begins an epoch at any time.
 */
#define IS_PROTECTED(x)	(IS_CURRENT(x) && LEASE_RUNS(x))
#define MAY_SUSPECT		(epoch < EPOCHS && !begin_proposed && (COUNT(IS_PROTECTED) == 0 || !RULE(patience)))

/* ---- The search -------------------------------------------------- */

/* Acknowledges, and sends the last epoch's reports, at once.  A delay could only hide a violation. */
inline hurry()
{
	for (m : 0 .. N - 1) { WHEN(MAY_ACKNOWLEDGE(m), acknowledge()) }
	for (m : 0 .. N - 1) { WHEN(!ROLLBACK && acknowledged && epoch == EPOCHS && MAY_REPORT(m), seal_and_report()) }
}

/* Sorts the members, which are interchangeable.  The key holds all that the state says of a member. */
#define PLACE(set, n)	set = (set & ~ONLY(i)) | IN(key[i], n) << i
inline sort_members()
{
	for (i : 0 .. N - 1)
	{
		moved = report[i] << 21 | wal[i] << 12 | known[i] << 9 | role[i] << 6 | lease[i] << 4 |
			IN(sync.members, i) << 3 | IN(next.members, i) << 2 | IN(awaited.members, i) << 1 |
			IN(confirmed, i);
		j = i;
		do
		:: j > 0 && key[j - 1] < moved -> key[j] = key[j - 1]; j--
		:: else -> break
		od;
		key[j] = moved
	}
	for (i : 0 .. N - 1)
	{
		report[i] = key[i] >> 21; wal[i] = (key[i] >> 12) & 511; known[i] = (key[i] >> 9) & 7;
		role[i] = (key[i] >> 6) & 7; lease[i] = (key[i] >> 4) & 3;
		PLACE(sync.members, 3); PLACE(next.members, 2); PLACE(awaited.members, 1); PLACE(confirmed, 0)
	}
}

/* Ends each step: clears the variables that will not be read again, so that equal states are stored once. */
inline normalize()
{
	WHEN(REDUCE, hurry());
	WHEN(COUNT(IS_WRITER) == 0, confirmed = 0; SET(awaited, 0, 0));
	WHEN(REDUCE && epoch > watched && RULE(own_sets), confirmed = confirmed & awaited.members);
	WHEN(REDUCE, sort_members());
	m = 0; p = 0; i = 0; vouchers = 0; SET(wanted, 0, 0)
}

/* No property can fail any more: the last primary has the commit, or nobody can acknowledge or record it. */
#define MAY_CONFIRM(x)	(IN(awaited.members, x) && !IS_WRITER(x) && (IN(confirmed, x) || known[x] <= watched))
#define LACKS_STANDBYS	(COUNT(MAY_CONFIRM) < awaited.k && RULE(guard) && RULE(catch_up) && RULE(own_sets))
#define IS_HOPELESS		(!acknowledged && (COUNT(IS_WRITER) == 0 || LACKS_STANDBYS))
#define IS_SAFE			(epoch == EPOCHS && phase != SEALING && !superseded)
#define IS_DECIDED		(watched > 0 && epoch > watched && (ROLLBACK -> floor_wal == 0 : IS_SAFE || IS_HOPELESS))

/* STEP(F, action): any member m for which F(m) holds may take the action. */
#define ONE(v, F, x)	:: x < N && F(x % N) -> v = x
#define PICK(v, F)		if ONE(v, F, 0) ONE(v, F, 1) ONE(v, F, 2) ONE(v, F, 3) ONE(v, F, 4) fi
#define DO(action)		d_step { action; skip }
#define STEP(F, action)	:: PICK(m, F); DO(action)

/* Any enabled step may come next, and no member has to take one.  That covers all pauses and partitions. */
active proctype cluster()
{
	atomic
	{
		select (watched : ROLLBACK .. EPOCHS - 1);
		role[0] = PRIMARY;
		DO(WHEN(!TRUSTS_CLOCKS, SET(sync, ONLY(0), 0)); read_sets(); normalize())
	}
end:
	do
	:: atomic
	{
		!(REDUCE && IS_DECIDED);
		if
		:: TRUSTS_CLOCKS && MAY_SUSPECT -> begin_proposed = true; say("the leader proposes BEGIN_EPOCH\n")
		:: begin_proposed -> DO(begin_after_silence())
		:: epoch < EPOCHS -> DO(begin_epoch())
		STEP(MAY_RESTART, restart();
			WHEN(!RULE(catch_up), known[m] = 1; say("member %d starts with an old document\n", m)))
		STEP(MAY_REPORT, seal_and_report())
		STEP(HAS_REPORTED, try_to_choose())
		STEP(IS_CHOSEN, begin_timeline())
		STEP(IS_ENDING, promote())
		STEP(HAS_PROMOTED, commit_promotion())
		STEP(MAY_RESIGN, resign())
		STEP(MAY_WRITE, write())
		STEP(MAY_ACKNOWLEDGE, acknowledge())
		STEP(MAY_READ_SETS, read_sets(); say("member %d reads the sets\n", m))
		STEP(MAY_END_CHANGE, end_change())
		STEP(MAY_GRANT, lease[m] = GRANTED; say("the leader grants member %d a lease\n", m))
		STEP(IS_ANSWERED, receive_answer())
		STEP(LEASE_RUNS, expire())
		STEP(MAY_TELL, tell())
		STEP(MAY_RECORD, record_floor())
		STEP(MAY_ROLL_BACK, roll_back())
		:: PICK(m, MAY_CHANGE); pick_set(); DO(WHEN(IS_NEW(wanted), begin_change()))
		:: PICK(p, IS_SOURCE); if STEP(MAY_FOLLOW, follow()) :: else fi
		:: else
		fi;
		DO(normalize())
	}
	od
}
