/*-------------------------------------------------------------------------
 *
 * primary_rules.c
 *	  The rules for the consensus worker, the leader, the primary and this server's role.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/primary_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

#define AWAIT_REPORTS \
	"Start the servers that do not answer, or check their firewalls.  On the other servers, " \
	"\"pgraftctl status\" says what they are waiting for."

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
		.detail = "$N was rolled back to a snapshot, and has not caught up.",
		.hint = "Start the missing members, and it catches up by itself.  Only if those are lost or rolled back too, "
		"run \"pgraftctl accept\" on $N.  That can lose transactions.",
	},
	{.code = PGRAFT_CODE_HISTORIES_DIFFER, .check = "rollback", .severity = PGRAFT_CRITICAL,
		.meaning = "A majority was rolled back and has continued, so members have different histories.  "
		"Each side keeps its data, and may have transactions that the other lacks.",
		.detail = "$1 and $2 have different histories, because a majority was rolled back and has continued.",
		.hint = "Save what you need from both sides; if $N refuses queries, stop and start its server.  "
		"To keep the history of $N, stop all other "
		"members, run \"pgraftctl recover\" there, and let them join again.  To keep the other one, stop $N, "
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
		.detail = "$N was the leader, but this member has not heard from a majority recently.",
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
		.detail = "$N is the primary of epoch $1, and is handing over.",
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
		.detail = "$N is the primary of epoch $1, but does not accept writes.",
		.hint = "This server must reach a majority of the voters.",
	},
	{.code = PGRAFT_CODE_PRIMARY_SILENT, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "The primary does not answer this server.",
		.detail = "$N is the primary of epoch $1, but does not answer this server.",
		.hint = "If a majority has also lost contact with the primary, another member replaces it.",
		.advice = "If a majority has also lost contact with the primary, another member replaces it.  That "
		"member must be eligible, and known to have every commit.  If the hint says that there is none, "
		"start the missing members.",
	},
	{.code = PGRAFT_CODE_PRIMARY_SILENT_PAUSED, .check = "primary", .severity = PGRAFT_CRITICAL,
		.meaning = "The primary does not answer, and the cluster is paused.",
		.detail = "$N is the primary of epoch $1, but does not answer this server.",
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
};

const HealthRules pgraft_primary_rules = {rules, lengthof(rules)};
