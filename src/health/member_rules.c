/*-------------------------------------------------------------------------
 *
 * member_rules.c
 *	  The rules for missing members, their repair, and fault tolerance.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/member_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

static const PgraftHealthRule rules[] = {
	{.code = PGRAFT_CODE_MEMBER_DOWN, .check = "members", .severity = PGRAFT_WARNING,
		.meaning = "A member, which can be a witness or a learner, is down or frozen.",
		.detail = "$N ($1)",
		.hint = "If $N is stopped, " PGRAFT_START_THERE("$D") ".  If it is running, check the network and the firewall for its "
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
		.detail = "the slot for $N is missing",
		.hint = "Raise \"max_replication_slots\" with \"pgraftctl config set\".",
	},
	{.code = PGRAFT_CODE_SLOT_LOST, .check = "replication slots", .severity = PGRAFT_WARNING,
		.meaning = "The slot for a member has lost its WAL.",
		.detail = "the slot for $N has lost its WAL",
		.hint = "$N may have to be cloned again.",
	},
	{.code = PGRAFT_CODE_MEMBERS_AWAITED, .check = "fault tolerance", .severity = PGRAFT_WARNING,
		.meaning = "This server has just started and is looking for the other members.",
		.detail = "This server has just started and is looking for the other members.",
		.advice = "Wait until the server has reached the other members.",
	},
	{.code = PGRAFT_CODE_NO_MAJORITY, .check = "fault tolerance", .severity = PGRAFT_CRITICAL,
		.meaning = "This server has no contact with a majority.",
		.detail = "This server has no contact with a majority$1.",
		.hint = "If a member is stopped, " PGRAFT_START_THERE("$D") ".  If it is running, check the network and the firewall.",
	},
	{.code = PGRAFT_CODE_MAJORITY_LOST, .check = "fault tolerance", .severity = PGRAFT_CRITICAL,
		.meaning = "The majority has been missing for ten election timeouts.",
		.detail = "This server has no contact with a majority$1.",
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
		.hint = "Start or reconnect the missing members.",
	},
	{.code = PGRAFT_CODE_NO_CANDIDATE, .check = "fault tolerance", .severity = PGRAFT_WARNING,
		.meaning = "No standby becomes the primary automatically.  Critical if members are also missing.",
		.detail = "No other member becomes the primary automatically: the loss of the primary stops all writes.",
		.hint = "Set \"pgraft.primary_candidate\" to on, on a member at the primary's site.",
	},
	{.code = PGRAFT_CODE_NO_SPARE_MEMBER, .check = "fault tolerance", .severity = PGRAFT_WARNING,
		.meaning = "The loss of one more member can stop all writes.",
		.detail = "The cluster cannot tolerate another failure: the loss of one member can stop all writes.",
		.hint = "Start or reconnect the missing members.",
		.advice = "Start or reconnect the missing members.  A cluster needs three voters so that one may fail, and the third can be a witness.",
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
		.detail = "$N has no site, so its votes and confirmations count wherever the primary is.",
		.hint = "Set \"pgraft.site\" on $N, and reload.",
	},
	{.code = PGRAFT_CODE_MEMBERS_UNKNOWN, .check = NULL, .severity = PGRAFT_WARNING,
		.meaning = "The result of this check is unknown.  It found no problem, but without a majority its facts may be outdated.",
		.detail = "The result is unknown, because what this server knows of the cluster is $1.",
		.advice = "Start the missing members, or ask a member that has contact with a majority.",
	},
	{.code = PGRAFT_CODE_CLUSTER_PAUSED, .check = "maintenance", .severity = PGRAFT_WARNING,
		.meaning = "Automatic failover is paused.",
		.detail = "The cluster is paused: automatic failover is disabled.",
		.hint = "\"pgraftctl resume\" ends the pause.",
	},
};

const HealthRules pgraft_member_rules = {rules, lengthof(rules)};
