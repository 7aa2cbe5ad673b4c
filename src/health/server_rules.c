/*-------------------------------------------------------------------------
 *
 * server_rules.c
 *	  The rules for settings, faults of a server, the cost of a failover, and proxies.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/server_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

static const PgraftHealthRule rules[] = {
	{.code = PGRAFT_CODE_SETTING_DIFFERS, .check = "settings", .severity = PGRAFT_WARNING,
		.meaning = "A limit such as \"max_connections\" differs from the primary's.",
		.detail = "On $N $1, but on the primary it is $2.",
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
	{.code = PGRAFT_CODE_CLOCKS_DIFFER, .check = "clocks", .severity = PGRAFT_WARNING,
		.meaning = "The members' clocks differ by more than 3 s.  A wrong clock on the primary makes a restore to a "
		"time end at the wrong commit.",
		.detail = "$1.",
		.hint = "On $2, run \"sudo timedatectl set-ntp true\", and check the result with \"timedatectl status\".  "
		"A container has the clock of its host.",
		.advice = "On the machines that the finding names, run \"sudo timedatectl set-ntp true\", and check the result "
		"with \"timedatectl status\".  A container has the clock of its host.",
	},
	{.code = PGRAFT_CODE_DISK_HANGS, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "A member's disk does not answer.  Critical on the primary.",
		.detail = "$N$1 has a disk that does not answer.",
		.hint = "Check the volumes of that member's data directory and WAL, and its kernel log.",
	},
	{.code = PGRAFT_CODE_POSTMASTER_HANGS, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "A member's postmaster does not answer.  Critical on the primary.",
		.detail = "$N$1 has a postmaster that does not answer, so it accepts no new connections.",
		.hint = "The first line of \"postmaster.pid\" on that member is the pid of the process.  Continue it "
		"if it is stopped, or restart the server.",
	},
	{.code = PGRAFT_CODE_PORT_UNREACHABLE, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "The other members cannot reach a member's PostgreSQL port.  Critical on the primary.",
		.detail = "$N$1 has a PostgreSQL port that the other members cannot reach.",
		.hint = "Check the firewall, \"listen_addresses\" and \"pgraft.postgres_address\" of that member.",
	},
	{.code = PGRAFT_CODE_NO_SPACE, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "A member has no space for writes, or a standby has none in its consensus directory.  Critical on the primary.",
		.detail = "$N$1 has no disk space for writes.",
		.hint = "Free some disk space on that member, or enlarge the disk.",
	},
	{.code = PGRAFT_CODE_NO_SESSIONS, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "A member cannot start sessions.  Critical on the primary.",
		.detail = "$N$1 cannot start sessions, so nobody can log in there.",
		.hint = "Look for \"cannot start sessions\" in the server log of that member.  If its files in /dev/shm were "
		"removed, restart the server, and set \"RemoveIPC=no\" in logind.conf.  If it cannot fork, check its memory and "
		"its process limit.",
	},
	{.code = PGRAFT_CODE_LOG_BLOCKED, .check = "member progress", .severity = PGRAFT_WARNING,
		.meaning = "Nothing reads a member's server log.  Critical on the primary.",
		.detail = "$N$1 has a blocked server log, so each process there hangs at its next message.",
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
		.meaning = "Members differ in data checksums, \"shared_preload_libraries\", \"wal_level\", the rules of "
		"\"pg_hba.conf\", the user maps that they use, or the files of text search dictionaries.",
		.detail = "$N $1.",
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
	{.code = PGRAFT_CODE_PROXY_SILENT, .check = "proxies", .severity = PGRAFT_WARNING,
		.meaning = "A proxy has not called this member for five seconds.",
		.detail = "Proxy \"$1\" has been silent for $2.",
		.hint = "Its clients cannot follow a change of the primary.  Check \"pgraftctl proxy\" on its "
		"machine, and the network.",
	},
};

const HealthRules pgraft_server_rules = {rules, lengthof(rules)};
