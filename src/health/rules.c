/*-------------------------------------------------------------------------
 *
 * rules.c
 *	  The table of everything that a check can find: code, check, severity, detail and hint.
 *
 * This file has what the queried server concludes, and reported_rules.c has the rest.  Codes are
 * stable, because alert rules and scripts use them.  "make reference" writes all rules into
 * docs/reference/health-checks.md.  A command in a hint can be pasted.  health.h explains the
 * placeholders.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

/* For the rules whose hint comes from pgraft_advice_hint(). */
#define BRING_BACK_OR_FORCE \
	"Start the missing members, or restore the network to them.  Only if they are permanently lost and " \
	"switched off, run the command that \"pgraftctl status\" shows.  It can lose transactions."

#define AWAIT_REPORTS \
	"Start the servers that do not answer, or check their firewalls.  On the other servers, " \
	"\"pgraftctl status\" says what they are waiting for."

/* Each check can give a rule that names no check. */
static const PgraftHealthRule rules[] = {
	{.code = PGRAFT_CODE_WORKER_STARTING, .check = "worker", .severity = PGRAFT_WARNING,
		.meaning = "The consensus worker is starting.",
		.detail = "$1",
		.advice = "Wait.  If this persists, see the server log.",
	},
	{.code = PGRAFT_CODE_WORKER_STOPPED, .check = "worker", .severity = PGRAFT_CRITICAL,
		.meaning = "The consensus worker has failed, or this server is not a member.",
		.detail = "$1",
		.hint = "See the server log.",
	},
	{.code = PGRAFT_CODE_TAKEN_OVER, .check = "worker", .severity = PGRAFT_CRITICAL,
		.meaning = "This member has stopped, because another site has taken over.",
		.detail = "Another site has taken over, and has not invited this member yet.",
		.hint = "This member joins the new cluster as soon as its leader connects.  Only if that site is permanently "
		"lost and switched off, run \"pgraftctl failover -D $D --site $1 --allow-data-loss\".",
		.advice = "This member joins the new cluster as soon as its leader connects.  Only if that site is permanently "
		"lost and switched off, run \"pgraftctl failover --site SITE --allow-data-loss\" with this member's site.",
	},
	{.code = PGRAFT_CODE_WORKER_TROUBLE, .check = "worker", .severity = PGRAFT_WARNING,
		.meaning = "The consensus worker runs, but reports an error such as a full disk.",
		.detail = "$1",
		.hint = "See the server log.",
	},
	{.code = PGRAFT_CODE_WORKER_SILENT, .check = "worker", .severity = PGRAFT_CRITICAL,
		.meaning = "The consensus worker is frozen or blocked.",
		.detail = "The consensus worker has done nothing for $1.",
		.hint = "\"ps -o stat,wchan -p $2\" on this machine shows whether it is stopped or waits for a disk.",
		.advice = "\"ps -o stat,wchan -p PID\" on this machine shows whether the worker is stopped or waits "
		"for a disk.",
	},
	{.code = PGRAFT_CODE_CLUSTER_REPLACED, .check = "worker", .severity = PGRAFT_CRITICAL,
		.meaning = "After \"pgraftctl recover\" or a restore, another cluster continues in the place of this server's.  "
		"This server has stopped accepting writes, and keeps its data.",
		.detail = "$1",
		.hint = "Save what only this server has.  Then stop it and its supervisor, empty its directories, and let it "
		"join the other cluster.  The server log says how to keep this one.",
	},
	{.code = PGRAFT_CODE_CREATED_BY_MISTAKE, .check = "worker", .severity = PGRAFT_CRITICAL,
		.meaning = "\"pgraftctl init\" has created this cluster in the place of a member of a running cluster.  "
		"It has stopped accepting writes, and keeps its data.",
		.detail = "\"pgraftctl init\" has created this cluster at the address of member $1 of a running cluster of the "
		"same name.  This server has stopped accepting writes, and keeps its data.",
		.hint = "Run \"pgraftctl stop -D $D && pgraftctl start -D $D\" to make the data readable, and save what clients "
		"have written here with pg_dump.  Then stop this server, empty its directories, and use "
		"\"pgraftctl join\" with the options --node-id $1 --from $2.  To keep this cluster instead, stop the other "
		"one or remove member $1 from it, and run \"pgraftctl accept -D $D\".",
		.advice = "Restart this server to make the data readable, and save what clients have written here with pg_dump.  "
		"Then stop this server, empty its directories, and let it join "
		"the other cluster.  To keep this cluster instead, stop the other one, and run \"pgraftctl accept\".",
	},
	{.code = PGRAFT_CODE_ROLLED_BACK, .check = "rollback", .severity = PGRAFT_CRITICAL,
		.meaning = "A member was rolled back to a snapshot.  It takes no part in elections until it has caught up.",
		.detail = "Member $M was rolled back to a snapshot, and has not caught up.",
		.hint = "Start the missing members, and it catches up by itself.  Only if those are lost or rolled back too, "
		"run \"pgraftctl accept\" on member $M.  That can lose transactions.",
	},
	{.code = PGRAFT_CODE_HISTORIES_DIFFER, .check = "rollback", .severity = PGRAFT_CRITICAL,
		.meaning = "A majority was rolled back and has continued, so members have different histories.  "
		"Each side keeps its data, and may have transactions that the other lacks.",
		.detail = "Members $1 and $2 have different histories, because a majority was rolled back and has continued.",
		.hint = "Save what you need from both sides; if member $M refuses queries, stop and start its server.  "
		"To keep the history of member $M, stop all other "
		"members, run \"pgraftctl recover\" there, and let them join again.  To keep the other one, stop member $M, "
		"move its directories aside, and let it join again.",
	},
	{.code = PGRAFT_CODE_LEADER_AWAITED, .check = "leader", .severity = PGRAFT_WARNING,
		.meaning = "This server has just started and does not know the leader yet.",
		.detail = "This member has just started and is looking for the leader.",
		.advice = "Wait for the election.",
	},
	{.code = PGRAFT_CODE_NO_LEADER, .check = "leader", .severity = PGRAFT_CRITICAL,
		.meaning = "This server does not know of a leader.",
		.detail = "This member does not know of a leader.",
		.hint = "A majority of the voters must be running and must reach each other.",
	},
	{.code = PGRAFT_CODE_LEADER_SILENT, .check = "leader", .severity = PGRAFT_CRITICAL,
		.meaning = "This server has not heard from a majority for two election timeouts.",
		.detail = "Member $M was the leader, but this member has not heard from a majority recently.",
		.hint = "A majority of the voters must be running and must reach each other.",
	},
	{.code = PGRAFT_CODE_LEADER_LOST, .check = "leader", .severity = PGRAFT_CRITICAL,
		.meaning = "There has been no leader for ten election timeouts.",
		.detail = "This member does not know of a leader.",
		.advice = BRING_BACK_OR_FORCE,
	},
	{.code = PGRAFT_CODE_STORE_FULL, .check = "key-value store", .severity = PGRAFT_WARNING,
		.meaning = "The key-value store is 80% full.",
		.detail = "$1",
		.hint = "Delete keys or release leases, or raise \"pgraft.max_store_size\" on all members.  Puts that do "
		"not fit are refused.  \"SELECT * FROM pgraft_kv_usage\" shows which roles hold the space.",
	},
	{.code = PGRAFT_CODE_PRIMARY_AWAITED, .check = "primary", .severity = PGRAFT_WARNING,
		.meaning = "This server has just started and does not know the primary yet.",
		.detail = "This server has just started and does not know the primary yet.",
		.advice = "Wait until the server has reached the other members.",
	},
	{.code = PGRAFT_CODE_PRIMARY_HANDS_OVER, .check = "primary", .severity = PGRAFT_WARNING,
		.meaning = "A switchover is in progress.",
		.detail = "Member $M is the primary of epoch $1, and is handing over.",
		.advice = "Wait for the end of the switchover.",
	},
	{.code = PGRAFT_CODE_RESTORE_ORDERED, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "An operator has ordered a restore to a point in time.  No client can commit until it ends.",
		.detail = "No client can commit, because $N is restoring the cluster to an earlier time.",
		.hint = "Wait until the restore ends.  To keep the present data, or if that member stays down, run \"pgraftctl cancel-restore\" on any member.",
	},
	{.code = PGRAFT_CODE_NO_PRIMARY, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "No primary has been chosen yet, or the chosen one has not been promoted yet.",
		.detail = "Epoch $1 is in phase \"$2\".",
		.advice = "Wait for the promotion.  If this persists, \"pgraftctl status\" on each "
		"server says what it is waiting for.",
	},
	{.code = PGRAFT_CODE_NO_RELAY, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "A standby cluster has no relay that answers.",
		.detail = "This is a standby cluster, and no member is known to follow its source.",
		.advice = "The leader names another relay within seconds.  If this persists, see the check \"leader\".",
	},
	{.code = PGRAFT_CODE_SOURCE_SILENT, .check = "source", .severity = PGRAFT_WARNING,
		.meaning = "The relay of a standby cluster cannot query a host of the source, or finds another database there.",
		.detail = "The relay gets no answer from $1.",
		.hint = "The column \"error\" of pg_stat_pgraft_source says why.  \"pgraftctl demote --source\" changes the hosts.",
	},
	{.code = PGRAFT_CODE_SOURCE_ARCHIVE, .check = "source", .severity = PGRAFT_WARNING,
		.meaning = "The archive that a standby cluster follows cannot be read, or has a gap.",
		.detail = "The relay $1.",
		.hint = "The server log of the relay has the errors of \"restore_command\".  A promotion would lose the WAL that is not replayed.",
	},
	{.code = PGRAFT_CODE_SOURCE_SLOT, .check = "source", .severity = PGRAFT_WARNING,
		.meaning = "A host of the source does not keep the replication slot of this standby cluster.",
		.detail = "The replication slot \"$2\" is missing or was dropped on $1.",
		.hint = "If Patroni manages the source, list the slot under \"ignore_slots\".  Otherwise check "
		"\"max_replication_slots\" there.",
	},
	{.code = PGRAFT_CODE_SOURCE_SPLIT, .check = "source", .severity = PGRAFT_WARNING,
		.meaning = "The source of a standby cluster has or had two primaries.  The cluster stays with the one that it has followed.",
		.detail = "The source has a second primary at $1, on another timeline, which this cluster $2.",
		.hint = "Stop the primary that is wrong.  To follow the second one, name only its hosts with \"pgraftctl demote --source\".  "
		"If its timeline is the older one, add --allow-data-loss.",
	},
	{.code = PGRAFT_CODE_SOURCE_FORKED, .check = "source", .severity = PGRAFT_WARNING,
		.meaning = "The source of a standby cluster lacks WAL that members have, after its own failover or a restore.",
		.detail = "The source $1.",
		.hint = "\"pgraftctl rejoin\" rewinds a member, and \"pgraftctl run\" does so automatically.  If the source is on "
		"an older timeline, start its newest primary.  If that one was promoted by mistake, name only the other hosts with "
		"\"pgraftctl demote --allow-data-loss --source\".",
	},
	{.code = PGRAFT_CODE_REPORTS_MISSING, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "A failover is waiting for missing members, which may have acknowledged commits.",
		.detail = "Epoch $1 has no primary yet and is waiting for the reports of $2.",
		.hint = AWAIT_REPORTS,
		.advice = BRING_BACK_OR_FORCE,
	},
	{.code = PGRAFT_CODE_MANUAL_FAILOVER, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "A failover is waiting, and a member that is excluded from failover could be forced.",
		.detail = "Epoch $1 has no primary yet and is waiting for the reports of $2.",
		.hint = AWAIT_REPORTS,
		.advice = BRING_BACK_OR_FORCE,
	},
	{.code = PGRAFT_CODE_PRIMARY_FENCED, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "This server is the primary, but does not accept writes.",
		.detail = "Member $M is the primary of epoch $1, but does not accept writes.",
		.hint = "This server must reach a majority of the voters.",
	},
	{.code = PGRAFT_CODE_PRIMARY_SILENT, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "The primary does not answer this server.",
		.detail = "Member $M is the primary of epoch $1, but does not answer this server.",
		.hint = "If a majority has also lost contact with the primary, another member replaces it.",
		.advice = "If a majority has also lost contact with the primary, another member replaces it.  That "
		"member must be eligible, and known to have every commit.  If the hint says that there is none, "
		"start the missing members.",
	},
	{.code = PGRAFT_CODE_PRIMARY_SILENT_PAUSED, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "The primary does not answer, and the cluster is paused.",
		.detail = "Member $M is the primary of epoch $1, but does not answer this server.",
		.hint = "The cluster is paused.  Start the primary, or check the firewall for its \"pgraft.port\".  If it is lost, "
		"promote another member with "
		"\"pgraftctl failover\".",
	},
	{.code = PGRAFT_CODE_ROLE_CHANGES, .check = "own server", .severity = PGRAFT_WARNING,
		.meaning = "This server is starting, or changing its role.",
		.detail = "The role of this server is $1.",
		.advice = "Wait.  The detail says what the server is waiting for.",
	},
	{.code = PGRAFT_CODE_SERVER_FAILED, .check = "own server", .severity = PGRAFT_CRITICAL,
		.meaning = "This server reports a failure.",
		.detail = "The role of this server is $1.",
		.hint = "See the server log.",
	},
	{.code = PGRAFT_CODE_SERVER_REMOVED, .check = "own server", .severity = PGRAFT_CRITICAL,
		.meaning = "This server was removed from the cluster.",
		.detail = "The role of this server is $1.",
		.hint = "Stop this server.  If its removal was forced, save its data, which may have commits that the cluster "
		"lacks.  To make it a member again, empty $D and repeat the \"pgraftctl join\" command that created the member.",
	},
	{.code = PGRAFT_CODE_NEEDS_REJOIN, .check = "own server", .severity = PGRAFT_CRITICAL,
		.meaning = "This server must be rewound or cloned.",
		.detail = "The role of this server is $1.",
		.hint = "\"pgraftctl rejoin -D $D\" repairs this server, so that it can stream from the primary.",
	},
	{.code = PGRAFT_CODE_NEEDS_DECISION, .check = "own server", .severity = PGRAFT_CRITICAL,
		.meaning = "This server may have commits from after a takeover, or has acknowledged commits that the primary lacks.  "
		"It is not repaired automatically.",
		.detail = "The role of this server is $1.",
		.hint = "\"pgraftctl rejoin -D $D\" discards the commits that this server has made since the takeover, and "
		"keeps a copy.  \"pgraftctl failover $M --allow-data-loss\" undoes the takeover instead.",
	},
	{.code = PGRAFT_CODE_NEEDS_UPGRADE, .check = "own server", .severity = PGRAFT_CRITICAL,
		.meaning = "This server has the data from before a major upgrade, or from an upgrade that was rolled back.",
		.detail = "The role of this server is $1.",
		.hint = "\"pgraftctl upgrade -D $D --to BINDIR\" makes this server stream from the upgraded "
		"primary.  BINDIR is the bin directory of the new PostgreSQL.  Leave a standby on the old version while "
		"you may need a rollback.  \"pgraftctl upgrade --back -D $D\" rolls back to the old version.",
	},
	{.code = PGRAFT_CODE_NO_WAL, .check = "own server", .severity = PGRAFT_WARNING,
		.meaning = "This standby is not receiving WAL from a working primary.",
		.detail = "The role of this server is standby; it receives no WAL$1.",
		.hint = "The server log says why this server cannot receive WAL from the primary.  If its password "
		"is refused, repeat the \"pgraftctl join\" command that created the member.",
	},
	{.code = PGRAFT_CODE_NO_WAL_NO_PRIMARY, .check = "own server", .severity = PGRAFT_WARNING,
		.meaning = "This standby is not receiving WAL because there is no working primary.",
		.detail = "The role of this server is standby; it receives no WAL$1.",
		.advice = "See the check \"primary\".",
	},
	{.code = PGRAFT_CODE_NO_WAL_PAUSED, .check = "own server", .severity = PGRAFT_WARNING,
		.meaning = "This standby is not receiving WAL because replay is paused.",
		.detail = "The role of this server is standby; it receives no WAL$1.",
		.hint = "Replay is paused, and PostgreSQL asks for new WAL only when it replays.  \"SELECT "
		"pg_wal_replay_resume()\" resumes replay.",
	},
	{.code = PGRAFT_CODE_NO_WAL_DELAYED, .check = "own server", .severity = PGRAFT_WARNING,
		.meaning = "This standby is not receiving WAL because replay is delayed.",
		.detail = "The role of this server is standby; it receives no WAL$1.",
		.hint = "Replay is delayed, and PostgreSQL asks for new WAL only when it has replayed what is "
		"there.  " REMOVE_DELAY,
	},
	{.code = PGRAFT_CODE_NO_LEASE, .check = "fence", .severity = PGRAFT_CRITICAL,
		.meaning = "This primary has no lease, so statements and commits wait or fail.",
		.detail = "This server has no lease and refuses writes.  Statements and commits wait, and fail if the "
		"lease does not return.",
		.hint = "The primary must reach a majority of the voters.",
	},
	{.code = PGRAFT_CODE_FEW_SYNC_STANDBYS, .check = "synchronous standbys", .severity = PGRAFT_WARNING,
		.meaning = "Commits are acknowledged by fewer standbys than configured, or by none.",
		.detail = "$1",
		.hint = "If the primary is lost now, a failover may have to wait until it returns.",
		.advice = "Start or repair the standbys that \"pgraftctl status\" does not show as streaming.  "
		"If the primary is lost now, a failover may have to wait until it returns.",
	},
	{.code = PGRAFT_CODE_LOCAL_DEFAULT, .check = "synchronous standbys", .severity = PGRAFT_WARNING,
		.meaning = "A role or a database has \"synchronous_commit\" set to \"off\" or \"local\", so a "
		"failover can lose its commits.  Critical in \"strict\" mode.  Only SQL reports this code.",
		.detail = "Commits of $1 do not wait for standbys, because \"synchronous_commit\" is off or local.  "
		"A failover can lose them.",
		.hint = "Run \"ALTER $2 RESET synchronous_commit\" on the primary, and let the clients connect again.",
		.advice = "Run \"ALTER ROLE NAME RESET synchronous_commit\" or \"ALTER DATABASE NAME RESET "
		"synchronous_commit\" on the primary, and let the clients connect again.",
	},
	{.code = PGRAFT_CODE_MEMBER_DOWN, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A member, which can be a witness or a learner, is down or frozen.",
		.detail = "$N ($1)",
		.hint = "If $N is stopped, start it.  If it is running, check the network and the firewall for its "
		"\"pgraft.port\".  If it is permanently lost, \"pgraftctl remove $M\" removes it from the cluster.",
	},
	{.code = PGRAFT_CODE_CONSENSUS_UNREACHABLE, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A member does not answer on its consensus port, but its replication connection is still open.",
		.detail = "$N ($1 on port $2, but its replication connection is open)",
		.hint = "Check the firewall and the network for port $2 (\"pgraft.port\") of $N, in both directions.  If "
		"the port is open, see whether $N is frozen or has just lost power, and what its server log says about the consensus "
		"worker.",
		.advice = "Check the firewall and the network for that member's \"pgraft.port\", in both directions.  If "
		"the port is open, see whether the member is frozen or has just lost power, and what its server log says about the consensus "
		"worker.",
	},
	{.code = PGRAFT_CODE_MEMBER_CLONING, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "The primary is sending a copy of its data to a member, or to a joining server.",
		.detail = "$1 (being cloned: $2)",
		.advice = "Wait until the copy is complete.  The detail shows its progress.",
	},
	{.code = PGRAFT_CODE_MEMBER_BEING_REPLACED, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A lost member counts as missing, because the server that replaces it does not work yet.",
		.detail = "$1 (being replaced)",
		.hint = "If \"pgraftctl join\" is no longer running on the new machine, repeat it.  To do without that "
		"member, run \"pgraftctl remove $M\".",
	},
	{.code = PGRAFT_CODE_MEMBER_OUT_OF_REACH, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A member does not answer, and this server has no majority.",
		.detail = "$N ($1)",
		.hint = "If $N is stopped, start it.  If it is running, check the network and the firewall for its "
		"\"pgraft.port\".",
	},
	{.code = PGRAFT_CODE_MEMBER_NEEDS_REPAIR, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A standby must be rewound or cloned.",
		.detail = "$N ($1)",
		.hint = "On $N, \"pgraftctl status\" names the command that repairs it.",
	},
	{.code = PGRAFT_CODE_MEMBER_KEPT, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A standby was kept on the old version of PostgreSQL, so that the upgrade can be rolled back.",
		.detail = "$N (kept on the old version)",
		.hint = "On $N, \"pgraftctl upgrade --finish\" completes the upgrade, and \"pgraftctl upgrade --back\" rolls it back.",
	},
	{.code = PGRAFT_CODE_MEMBER_IN_REPAIR, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A supervisor is rewinding or cloning its server, which may be stopped for that.",
		.detail = "$N (being repaired by its supervisor)",
		.advice = "Wait until the repair is complete.  The supervisor's log shows its steps.",
	},
	{.code = PGRAFT_CODE_REPAIR_WAITS, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "An automatic repair waits, because the cluster needs the member's vote or data while "
		"another member is away or lacks that data.",
		.detail = "$N (its repair waits for $1, because $2)",
		.advice = "The repair begins when the other member has caught up, or is no longer expected.  If that member "
		"makes no progress, see its findings.",
	},
	{.code = PGRAFT_CODE_MEMBER_HELD, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A member has commits that the primary may lack, as after a takeover, and waits for an operator.",
		.detail = "$N (awaits a decision)",
		.hint = "On $N, \"pgraftctl status\" says how to discard its commits, or how to go back to them.",
	},
	{.code = PGRAFT_CODE_NOT_STREAMING, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A standby does not stream from the primary.",
		.detail = "$N (not streaming)",
		.hint = "If this persists, run \"pgraftctl status\" on $N.",
	},
	{.code = PGRAFT_CODE_MEMBER_WITHOUT_PRIMARY, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A standby has no working primary.",
		.detail = "$N (no primary)",
		.advice = "See the check \"primary\".",
	},
	{.code = PGRAFT_CODE_SLOT_MISSING, .check = "replication slots", .severity = PGRAFT_WARNING,
		.meaning = "This server has no slot for a member.",
		.detail = "member $M has none",
		.hint = "Raise \"max_replication_slots\" with \"pgraftctl config set\".",
	},
	{.code = PGRAFT_CODE_SLOT_LOST, .check = "replication slots", .severity = PGRAFT_WARNING,
		.meaning = "The slot for a member has lost its WAL.",
		.detail = "member $M has lost the WAL of its slot",
		.hint = "Member $M may have to be cloned again.",
	},
	{.code = PGRAFT_CODE_MEMBERS_AWAITED, .check = "fault tolerance", .severity = PGRAFT_WARNING,
		.meaning = "This server has just started and is looking for the other members.",
		.detail = "This server has just started and is looking for the other members.",
		.advice = "Wait until the server has reached the other members.",
	},
	{.code = PGRAFT_CODE_NO_MAJORITY, .check = "fault tolerance", .severity = PGRAFT_CRITICAL,
		.meaning = "This server has no contact with a majority.",
		.detail = "This server has no contact with a majority, so its information about the other members may "
		"be outdated.",
		.hint = "Start the missing members.  If they are running, check the network and the firewall.",
	},
	{.code = PGRAFT_CODE_MAJORITY_LOST, .check = "fault tolerance", .severity = PGRAFT_CRITICAL,
		.meaning = "The majority has been missing for ten election timeouts.",
		.detail = "This server has no contact with a majority, so its information about the other members may "
		"be outdated.",
		.advice = BRING_BACK_OR_FORCE,
	},
	{.code = PGRAFT_CODE_NOT_TAKING_PART, .check = "fault tolerance", .severity = PGRAFT_CRITICAL,
		.meaning = "This server has failed or was removed.",
		.detail = "This server does not take part in the cluster, so its information about the other members "
		"may be outdated.",
		.advice = "See the checks \"worker\" and \"own server\".",
	},
	{.code = PGRAFT_CODE_TOO_FEW_MEMBERS, .check = "fault tolerance", .severity = PGRAFT_CRITICAL,
		.meaning = "Too many members are missing for a failover.",
		.detail = "Too many members are missing: no other member can become the primary.",
		.hint = "Start or reconnect the missing members.  A cluster needs at least three members so that one may fail.",
	},
	{.code = PGRAFT_CODE_NO_CANDIDATE, .check = "fault tolerance", .severity = PGRAFT_WARNING,
		.meaning = "No standby becomes the primary automatically.  Critical if members are also missing.",
		.detail = "No other member becomes the primary automatically: the loss of the primary stops all writes.",
		.hint = "Set \"pgraft.primary_candidate\" to on, on a member at the primary's site.",
	},
	{.code = PGRAFT_CODE_NO_SPARE_MEMBER, .check = "fault tolerance", .severity = PGRAFT_WARNING,
		.meaning = "The loss of one more member can stop all writes.",
		.detail = "The cluster cannot tolerate another failure: the loss of one member can stop all writes.",
		.hint = "Start or reconnect the missing members.  A cluster needs at least three members so that one may fail.",
	},
	{.code = PGRAFT_CODE_VOTES_ELSEWHERE, .check = "fault tolerance", .severity = PGRAFT_WARNING,
		.meaning = "The primary needs the votes of another site, although commits wait only for its own.",
		.detail = "The primary is at site $1, but needs the votes of site $2: the loss of that site or of the link stops all writes.",
		.hint = "$3.  Or move the primary back with \"pgraftctl switchover --site $2\".",
		.advice = "Turn \"pgraft.standby_sites\" on, and start the missing members at the primary's site.  "
		"Or move the primary back with \"pgraftctl switchover --site NAME\".",
	},
	{.code = PGRAFT_CODE_SITE_MISSING, .check = "fault tolerance", .severity = PGRAFT_WARNING,
		.meaning = "A data member has no site, although \"pgraft.standby_sites\" is on.",
		.detail = "Member $M has no site, so its votes and confirmations count wherever the primary is.",
		.hint = "Set \"pgraft.site\" on member $M, and reload.",
	},
	{.code = PGRAFT_CODE_MEMBERS_UNKNOWN, .check = NULL, .severity = PGRAFT_WARNING,
		.meaning = "Without a majority, the reports of other members may be outdated.",
		.detail = "The state of the other members is unknown.",
		.advice = "Start the missing members, or ask a member that has contact with a majority.",
	},
	{.code = PGRAFT_CODE_CLUSTER_PAUSED, .check = "maintenance", .severity = PGRAFT_WARNING,
		.meaning = "Automatic failover is paused.",
		.detail = "The cluster is paused: automatic failover is disabled.",
		.hint = "\"pgraftctl resume\" ends the pause.",
	},
	{.code = PGRAFT_CODE_SETTING_DIFFERS, .check = "settings", .severity = PGRAFT_WARNING,
		.meaning = "A limit such as \"max_connections\" differs from the primary's.",
		.detail = "On member $M $1, but on the primary it is $2.",
		.hint = "$3\"pgraftctl restart --rolling --pending\" restarts the members that need it, one "
		"at a time.",
		.advice = "\"pgraftctl config set NAME=VALUE\" sets one value on all members, and \"pgraftctl restart "
		"--rolling --pending\" applies it.",
	},
	{.code = PGRAFT_CODE_RESTART_PENDING, .check = "settings", .severity = PGRAFT_WARNING,
		.meaning = "A setting of this server is pending restart.",
		.detail = "$1 is still $2 on this server$3.",
		.hint = "Restart this server.  In HA mode, use \"pgraftctl restart --rolling --pending\".",
	},
	{.code = PGRAFT_CODE_SETTING_OVERRIDDEN, .check = "settings", .severity = PGRAFT_WARNING,
		.meaning = "A line in this server's configuration files has no effect.",
		.detail = "On this server, $1 in $2, has no effect.",
		.hint = "$3",
		.advice = "\"pgraftctl status\" shows the lines, and what to do.",
	},
	{.code = PGRAFT_CODE_CONFIG_ERROR, .check = "configuration files", .severity = PGRAFT_WARNING,
		.meaning = "A syntax error, a missing include file or an unrecognized name blocks reloads on this "
		"server.",
		.detail = "PostgreSQL ignores every reload on this server, and would not start again: $1.",
		.hint = "Correct that line, and run \"SELECT pg_reload_conf()\".",
	},
	{.code = PGRAFT_CODE_SETTINGS_LOST, .check = "configuration files", .severity = PGRAFT_WARNING,
		.meaning = "This server's \"postgresql.conf\" has lost an include line of pgraft, or its \"pgraft.conf\" is "
		"missing or was emptied.  The lost settings stay in effect, but the server must not be restarted.",
		.detail = "On this server, $1.  The lost settings stay in effect only while it keeps running.",
		.hint = "Run \"$2\" on this machine.",
		.advice = "\"pgraftctl status\" on that member shows the command that restores the settings.  "
		"Also correct the template that has overwritten the file.",
	},
	{.code = PGRAFT_CODE_UNREADABLE_FILES, .check = "configuration files", .severity = PGRAFT_WARNING,
		.meaning = "This server cannot copy a file in its data directory, so it cannot be the source of a repair.  "
		"A search of the subdirectories begins at most every 30 s, or after a reload.",
		.detail = "This server has no permission to read $1 in its data directory, or the path is too long.  "
		"While it is the primary, no member can be cloned, and base backups fail.",
		.hint = "Move these files out of the data directory.  Otherwise give the server's user the permission to read "
		"them, and shorten each path of more than 99 bytes.",
	},
	{.code = PGRAFT_CODE_ELECTION_TIMEOUTS_DIFFER, .check = "election timeout", .severity = PGRAFT_WARNING,
		.meaning = "The members have different values of \"pgraft.election_timeout\".",
		.detail = "The members have different values of \"pgraft.election_timeout\": $1.",
		.hint = "Set \"pgraft.election_timeout\" to one value on all members, and restart those that change.",
	},
	{.code = PGRAFT_CODE_DISK_HANGS, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "A member's disk does not answer.  Critical on the primary.",
		.detail = "Member $M$1 has a disk that does not answer.",
		.hint = "Check the volumes of that member's data directory and WAL, and its kernel log.",
	},
	{.code = PGRAFT_CODE_POSTMASTER_HANGS, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "A member's postmaster does not answer.  Critical on the primary.",
		.detail = "Member $M$1 has a postmaster that does not answer, so it accepts no new connections.",
		.hint = "The first line of \"postmaster.pid\" on that member is the pid of the process.  Continue it "
		"if it is stopped, or restart the server.",
	},
	{.code = PGRAFT_CODE_PORT_UNREACHABLE, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "The other members cannot reach a member's PostgreSQL port.  Critical on the primary.",
		.detail = "Member $M$1 has a PostgreSQL port that the other members cannot reach.",
		.hint = "Check the firewall, \"listen_addresses\" and \"pgraft.postgres_address\" of that member.",
	},
	{.code = PGRAFT_CODE_NO_SPACE, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "A member has no space for writes, or a standby has none in its consensus directory.  Critical on the primary.",
		.detail = "Member $M$1 has no disk space for writes.",
		.hint = "Free some disk space on that member, or enlarge the disk.",
	},
	{.code = PGRAFT_CODE_NO_SESSIONS, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "A member cannot start sessions.  Critical on the primary.",
		.detail = "Member $M$1 cannot start sessions, so nobody can log in there.",
		.hint = "Look for \"cannot start sessions\" in the server log of that member.  If its files in /dev/shm were "
		"removed, restart the server, and set \"RemoveIPC=no\" in logind.conf.  If it cannot fork, check its memory and "
		"its process limit.",
	},
	{.code = PGRAFT_CODE_LOG_BLOCKED, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "Nothing reads a member's server log.  Critical on the primary.",
		.detail = "Member $M$1 has a blocked server log, so each process there hangs at its next message.",
		.hint = "Check that member's logging collector and the disk of \"log_directory\", or the program that reads the "
		"server's standard error, such as journald or a container runtime.",
	},
	{.code = PGRAFT_CODE_SLOW_FAILOVER, .check = "failover time", .severity = PGRAFT_WARNING,
		.meaning = "A standby that may become the primary needs 5 s or more to replay its WAL.",
		.detail = "$1",
		.hint = "\"pgraftctl list\" on the primary shows the "
		"lag.  Look for paused replay, long queries and a slow disk on $N.",
	},
	{.code = PGRAFT_CODE_SITE_CUT_OFF, .check = "standby sites", .severity = PGRAFT_WARNING,
		.meaning = "The primary has not heard from any member of a standby site for five seconds.",
		.detail = "Site $1 has had no contact with the primary$2, so its lag is unknown.",
		.hint = "Check the link between the sites, and whether the members of that site are running.  "
		"A takeover by that site would lose all commits since the last contact.",
	},
	{.code = PGRAFT_CODE_SITE_BEHIND, .check = "standby sites", .severity = PGRAFT_WARNING,
		.meaning = "A standby site is at least 10 seconds or 256 MB behind the primary, or has not followed a new primary for 10 seconds.",
		.detail = "$1",
		.hint = "A takeover by that site would lose the WAL that it lacks.  Check that its members stream, and the bandwidth of the link.  "
		"\"pgraftctl config set wal_compression=on\" can reduce the amount of WAL.",
	},
	{.code = PGRAFT_CODE_FLAPPING, .check = "flapping", .severity = PGRAFT_WARNING,
		.meaning = "Two or more recent failovers of a silent or unhealthy primary have raised the timeouts.",
		.detail = "A silent or unhealthy primary was replaced recently, so the "
		"timeouts are raised (backoff steps: $1).  $2",
		.hint = "\"pgraftctl history\" shows the causes.  The raised timeouts are halved after every 5 "
		"minutes without a failover.  If the primaries were healthy, raise \"pgraft.failover_timeout\" or "
		"\"pgraft.stall_timeout\".",
	},
	{.code = PGRAFT_CODE_MEMBER_DIFFERS, .check = "fitness", .severity = PGRAFT_WARNING,
		.meaning = "Members differ in data checksums, \"shared_preload_libraries\", \"wal_level\" or the rules of "
		"\"pg_hba.conf\".",
		.detail = "Member $M $1.",
		.hint = "$2",
		.advice = "\"pgraftctl check\" shows the difference, and the hint says how to remove it.",
	},
	{.code = PGRAFT_CODE_WRAPAROUND, .check = "transaction IDs", .severity = PGRAFT_WARNING,
		.meaning = "Half of the transaction IDs or multixact IDs are in use, or 60% of the multixact members.  Critical from 98% "
		"on; writes fail before 100%.",
		.detail = "$1 are in use, and writes fail when they run out (wraparound).  $2",
		.hint = "$3",
		.advice = "Remove the oldest holder, which the finding names on the primary.  Then vacuum the oldest database.",
	},
	{.code = PGRAFT_CODE_LOGIN_ROLES, .check = "login roles", .severity = PGRAFT_WARNING,
		.meaning = "A server that is not a member can still log in.",
		.detail = "Servers that are not members can still log in, as $1.",
		.hint = "Unless such a server is joining now, run \"DROP ROLE $1\" here.  Then end the sessions of "
		"these roles on each server, with \"SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
		"WHERE usesysid > 0 AND usename IS NULL\".",
		.advice = "Unless such a server is joining now, drop its role on the primary, and terminate the "
		"sessions of that role on each server.  The hint has the commands.",
	},
	{.code = PGRAFT_CODE_WORKERS_LOST, .check = "background workers", .severity = PGRAFT_WARNING,
		.meaning = "A background worker of another extension has not started again after a change of role or a crash.",
		.detail = "These background workers ended at a change of role or a crash, and have not started again: $1.",
		.hint = "If you need such a worker, start it with its extension's function.  If it starts with the server, "
		"use \"pgraftctl restart\".  Otherwise this warning ends after a day.",
	},
	{.code = PGRAFT_CODE_SAFETY_DISABLED, .check = "developer settings", .severity = PGRAFT_CRITICAL,
		.meaning = "\"pgraft.developer_disable\" is set.",
		.detail = "\"pgraft.developer_disable\" is \"$1\".",
		.hint = "Acknowledged transactions can be lost.  Remove the setting, and restart the server.",
	},
	{.code = PGRAFT_CODE_BACKUP_DAMAGED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The last backup or the last full one has pages with wrong checksums, or has failed a verification.",
		.detail = "The last backup in repository $1 is damaged.  The good ones before it do not expire.",
		.hint = "Run \"pgraftctl repository check\" on the primary's machine to see the damage and its remedy.",
	},
	{.code = PGRAFT_CODE_BACKUP_STALLED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A backup job hangs, or was killed.",
		.detail = "The backup job on member $1 has made no progress for $3 s.",
		.hint = "Check the repository's storage.  If process $2 on that machine still is the job, end it with "
		"\"kill $2; kill -CONT $2\".  Then run \"pgraftctl backup\" on the primary's machine.",
		.advice = "Check the repository's storage, end the process that the hint names, and run \"pgraftctl backup\" "
		"on the primary's machine.",
	},
	{.code = PGRAFT_CODE_BACKUP_IN_FUTURE, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A backup was taken while a clock was ahead, or the clock is behind now.",
		.detail = "A backup has a date in the future, which blocks new ones.",
		.hint = "Check the clocks.  If they are right, run \"pgraftctl backup --expire-future\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_BACKUP_FROM_PRIMARY, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The last backup has fallen back to the primary, although a standby was running and current.",
		.detail = "The last backup has copied the primary, because it could not copy member $1.",
		.hint = "The job's output has the cause.  Check that the members reach each other's port 8432, and have the same "
		"version of pgBackRest; after an update, run \"systemctl restart pgraft-backup-server\" on each.",
	},
	{.code = PGRAFT_CODE_BACKUP_FAILED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The last scheduled backup has failed on a machine.",
		.detail = "The last backup has failed on member $1.",
		.hint = "The job's output has the cause; with \"apply\", run \"journalctl -u 'pgraft-backup@*'\" on that machine.  "
		"Then run \"pgraftctl backup\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_BACKUP_OVERDUE, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "No scheduled backup has succeeded within the maximum age.",
		.detail = "No backup has succeeded in the last $1 hours.",
		.hint = "Run \"pgraftctl backup\" on the primary's machine, and check the schedule; with \"apply\", run "
		"\"systemctl list-timers 'pgraft-*'\".",
	},
	{.code = PGRAFT_CODE_BACKUP_UNRECOVERABLE, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A repository has no backup in the cluster's history, or lacks WAL that follows it.",
		.detail = "Repository $1 has no backup that can be recovered up to the present.",
		.hint = "Run \"pgraftctl backup\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_FILLING, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The file system of a repository lacks room for two full backups and a reserve for WAL.",
		.detail = "Repository $1 is nearly full.",
		.hint = "Enlarge it.  Or lower the retention, and run \"pgraftctl backup\" on the primary's machine, which first "
		"removes the surplus.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_UNAVAILABLE, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A member cannot use the backup repository, which fails, hangs or is read-only.",
		.detail = "Member $M cannot use the backup repository.",
		.hint = "Run \"pgraftctl repository check\" on that member to see the cause.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_MISSING, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A member finds the backup repository empty.",
		.detail = "Member $M finds the backup repository empty, and cannot archive WAL as the primary.",
		.hint = "Mount the shared storage on that machine.  If the repository is lost, create a new one with "
		"\"pgraftctl repository claim\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_FOREIGN, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The backup repository belongs to another cluster, so this one does not write to it.",
		.detail = "Member $M finds that the backup repository belongs to another cluster.",
		.hint = "If a restore has replaced this cluster, stop its members.  If it is a copy, set another "
		"\"backup.path\".  Only if it replaces the owner, run "
		"\"pgraftctl repository claim\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_DIFFERS, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The members do not all see the same backup repository.",
		.detail = "Member $M sees another backup repository than the rest of the cluster.",
		.hint = "Mount the same storage on all machines, and take a full backup.  If they all have the right one, run "
		"\"pgraftctl repository claim\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_UNCLAIMED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "Another cluster may be using the backup repository.  Archiving continues.",
		.detail = "Member $M cannot tell whether another cluster uses the backup repository.",
		.hint = "If this cluster is a copy, set another \"backup.path\".  Otherwise run "
		"\"pgraftctl repository claim\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_UNCHECKED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A member has not checked the backup repository for ten minutes.",
		.detail = "It is not known whether member $M can use the backup repository.",
		.hint = "Run \"pgraftctl repository check\" on that member.  Check its clock, and "
		"\"systemctl status pgraft-repository-check.timer\".",
	},
	{.code = PGRAFT_CODE_RESTORE_TEST_FAILED, .check = "restore test", .severity = PGRAFT_WARNING,
		.meaning = "The last restore test could not restore a backup, or has found damaged data in it.",
		.detail = "The last restore test has failed $1.  $2",
		.hint = "Its output has the cause; with \"apply\", run \"journalctl -u pgraft-restore-test\" on that machine.  "
		"Fix it, take a full backup, and run \"pgraftctl restore-test\" on a standby's machine.",
	},
	{.code = PGRAFT_CODE_RESTORE_TEST_SKIPPED, .check = "restore test", .severity = PGRAFT_WARNING,
		.meaning = "Two restore tests in a row were skipped or given up, for example for lack of room.",
		.detail = "$1 restore tests in a row were skipped, the last one $2.  $3",
		.hint = "Run \"pgraftctl restore-test\" on a standby's machine.  With \"--directory\" it uses another disk, and "
		"with \"--host\" too it runs on another machine.",
	},
	{.code = PGRAFT_CODE_RESTORE_TEST_OVERDUE, .check = "restore test", .severity = PGRAFT_WARNING,
		.meaning = "No scheduled restore test has passed within the maximum age.",
		.detail = "No restore test has passed in the last $1 days.  $2",
		.hint = "Run \"pgraftctl restore-test\" on a standby's machine, and check the schedule; with \"apply\", run "
		"\"systemctl list-timers 'pgraft-*'\".",
	},
	{.code = PGRAFT_CODE_PROXY_SILENT, .check = "proxies", .severity = PGRAFT_WARNING,
		.meaning = "A proxy has not called this member for five seconds.",
		.detail = "Proxy \"$1\" has been silent for $2.",
		.hint = "Its clients cannot follow a change of the primary.  Check \"pgraftctl proxy\" on its "
		"machine, and the network.",
	},
};

const PgraftHealthRule *
pgraft_health_rule_at(size_t position)
{
	if (position < lengthof(rules))
		return &rules[position];
	position -= lengthof(rules);
	return position < pgraft_n_reported_rules ? &pgraft_reported_rules[position] : NULL;
}

const PgraftHealthRule *
pgraft_health_rule(PgraftCode code)
{
	const PgraftHealthRule *rule;
	size_t		i;

	for (i = 0; (rule = pgraft_health_rule_at(i)) != NULL; i++)
		if (rule->code == code)
			return rule;
	return NULL;
}
