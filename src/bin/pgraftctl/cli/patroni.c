/*-------------------------------------------------------------------------
 *
 * patroni.c
 *	  What to use in place of Patroni's commands, options and settings.
 *
 * The tables hold only words that pgraftctl refuses.  They are consulted after the refusal.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/patroni.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"

typedef struct Translation
{
	const char *words;			/* "one|two" */
	const char *hint;
	const char *commands;		/* that an option belongs to; NULL = all */
} Translation;

static const char *translate(const Translation *table, size_t n, const char *word, const char *command);
static bool is_listed(const char *word, const char *list);

static const Translation commands[] = {
	{.words = "edit-config",
		.hint = "Use \"pgraftctl config edit\", or \"pgraftctl config set NAME=VALUE\"."
	},
	{.words = "show-config", .hint = "Use \"pgraftctl config show\"."},
	{.words = "reload",
		.hint = "\"pgraftctl config set\" and \"pgraftctl hba\" reload all members themselves.  After you have edited a file, run \"pg_ctl reload\" on that member."
	},
	{.words = "flush", .hint = "\"pgraftctl switchover --cancel\" cancels a scheduled switchover."},
	{.words = "dsn",
		.hint = "\"pgraftctl list\" shows the hosts and ports.  To reach the primary, put all of them into a connection string with \"target_session_attrs=read-write\"."
	},
	{.words = "query", .hint = "Use \"psql\".  \"pgraftctl list\" shows the hosts and ports."},
	{.words = "version", .hint = "Use \"pgraftctl --version\".  \"pgraftctl check\" compares the versions of the members."},
	{.words = "reinitialize", .hint = "Use \"pgraftctl reinit\"."}
};

/* The first entry that fits applies. */
static const Translation options[] = {
	{"--candidate", "Omit it: the member with the most WAL becomes the primary.  To choose one that may lack transactions, run \"pgraftctl failover NAME --allow-data-loss\".", "failover"},
	{"--candidate", "Name the new primary as an argument: \"pgraftctl switchover NAME\".", "switchover"},
	{"--leader|--primary|--master", "Omit it: the command finds the primary itself.", "switchover|failover"},
	{"--scheduled", "Use --at TIME.", "switchover"},
	{"--scheduled", "Only a switchover can be scheduled, with \"pgraftctl switchover --at TIME\".", "restart|failover"},
	{"--wait", "Omit it: the command always waits for its result.", "pause|resume|reinit|restart|switchover|failover"},
	{"--from-leader", "Omit it: the copy comes from the primary, or from a backup if the member's supervisor has --with.", "reinit"},
	{"--role|-r|--any|--pg-version", "Name one member, or restart all of them with --rolling.", "restart"},
	{"--extended|-e", "Omit it: pending restarts are always shown.  \"pgraftctl status\" shows more.", "list|topology"},
	{"--extended|-e", "Omit it: pending restarts and a scheduled switchover are always shown.", "status"},
	{"--timestamp|-t", "Omit it, and run \"date\" before the command.", "list|topology|status"},
	{"--set|-s", "Use \"pgraftctl config set NAME=VALUE\".", "config|config edit|config set"},
	{"--replace", "Give the file as an argument: \"pgraftctl config edit FILE\".", "config|config edit"},
	{"--apply", "\"pgraftctl config set NAME=VALUE...\" changes some settings, and \"pgraftctl config edit FILE\" replaces all.", "config|config edit"},
	{"--group", "Omit it: a cluster has no Citus groups.", NULL},
	{"--config-file|-c|--dcs-url|--dcs", "pgraftctl needs no configuration file and no DCS.  Connect to any member as with psql, for example \"pgraftctl list -h HOST\".",
		"|list|topology|status|history|pause|resume|reinit|restart|switchover|failover"
	}
};

/* "make reference" writes the table of docs/reference/patroni.md from this one. */
static const Translation settings[] = {
	{.words = "ttl|retry_timeout",
		.hint = "\"pgraft.failover_timeout\" sets how long a silent primary keeps its role.  Give a unit, as in \"10s\"."
	},
	{.words = "loop_wait", .hint = "No setting is needed: the members react to events, and do not poll."},
	{.words = "primary_start_timeout|master_start_timeout|primary_stop_timeout|master_stop_timeout",
		.hint = "A primary that has crashed is replaced at once, and one that hangs after \"pgraft.stall_timeout\"."
	},
	{.words = "synchronous_mode",
		.hint = "Set \"pgraft.synchronous_mode\" to \"quorum\" (the default) in place of \"true\", or to "
		"\"async\" in place of \"false\".  With \"async\", a failover can lose commits."
	},
	{.words = "synchronous_mode_strict", .hint = "Set \"pgraft.synchronous_mode\" to \"strict\"."},
	{.words = "synchronous_node_count", .hint = "Use \"pgraft.synchronous_standbys\"."},
	{.words = "maximum_lag_on_failover",
		.hint = "Use \"pgraft.maximum_lag_on_failover\", which applies only in mode \"async\"."
	},
	{.words = "use_pg_rewind|use_slots",
		.hint = "Members always have slots, and \"pgraftctl run\" rewinds a member whenever it can."
	},
	{.words = "maximum_lag_on_syncnode|failsafe_mode|check_timeline|member_slots_ttl|max_timelines_history",
		.hint = "pgraft needs no such setting."
	},
	{.words = "etcd|etcd3|consul|zookeeper|kubernetes|namespace", .hint = "pgraft needs no DCS: the members themselves run the consensus protocol."},
	{.words = "watchdog", .hint = "pgraft needs no watchdog: a primary without a lease fences itself."},
	{.words = "nofailover", .hint = "Set \"pgraft.primary_candidate\" to \"off\" on that member."},
	{.words = "failover_priority",
		.hint = "Set \"pgraft.failover_priority\" on that member.  A priority of 0 does not exclude it."
	},
	{.words = "replicatefrom|clonefrom",
		.hint = "You cannot choose a member's source.  Only a standby site or a standby cluster "
		"cascades, through a relay that pgraft chooses."
	},
	{.words = "noloadbalance", .hint = "Set \"pgraft.readers\" to \"off\" on that member."},
	{.words = "nosync",
		.hint = "Give that member another \"pgraft.site\" than the rest, and set "
		"\"pgraft.synchronous_site\" to \"same\".  It is then not promoted automatically.  For a short "
		"time, use \"pgraftctl maintenance NAME on\"."
	},
	{.words = "tags", .hint = "Use \"pgraft.primary_candidate\", \"pgraft.failover_priority\", \"pgraft.readers\" or \"pgraft.http_tags\"."},
	{.words = "callbacks",
		.hint = "Use \"pgraft.on_role_change\".  Its command gets environment variables instead of "
		"arguments."
	},
	{.words = "restapi", .hint = "Use \"pgraft.http_port\" and the other settings that begin with \"pgraft.http_\"."},
	{.words = "pg_hba", .hint = "Use \"pgraftctl hba add\" or \"pgraftctl hba edit\"."},
	{.words = "pause", .hint = "Use \"pgraftctl pause\" and \"pgraftctl resume\"."},
	{.words = "scope",
		.hint = "The name of the cluster is \"pgraft.cluster_id\".  Set it with the option "
		"\"--cluster-id\" of \"pgraftctl init\" or \"pgraftctl adopt\"."
	},
	{.words = "create_replica_methods",
		.hint = "\"pgraftctl join --with COMMAND\" creates a member from a backup, and \"pgraftctl run "
		"--with COMMAND\" repairs one.  \"--delta\" replaces \"keep_data\"."
	},
	{.words = "slots|ignore_slots",
		.hint = "Create slots on the primary.  Logical slots move to the next primary, except those in "
		"\"pgraft.local_slots\".  Physical slots move if \"pgraft.permanent_slots\" names them."
	},
	{.words = "standby_cluster",
		.hint = "\"pgraftctl init --source\" creates a standby cluster.  For a second site within one "
		"cluster, use \"pgraft.standby_sites\"."
	}
};

const char *
ctl_translate_command(const char *word)
{
	return translate(commands, lengthof(commands), word, "");
}

const char *
ctl_translate_option(const char *command, const char *option)
{
	return translate(options, lengthof(options), option, command);
}

/* Patroni's names are paths such as "tags.nofailover".  The last part that is known decides. */
const char *
ctl_translate_setting(const char *name)
{
	char	   *rest = pg_strdup(name);
	const char *hint = NULL;
	const char *part;

	while ((part = strsep(&rest, ".")) != NULL)
	{
		const char *found = translate(settings, lengthof(settings), part, "");

		if (found != NULL)
			hint = found;
	}
	return hint;
}

static const char *
translate(const Translation *table, size_t n, const char *word, const char *command)
{
	for (size_t i = 0; i < n; i++)
		if (is_listed(word, table[i].words) &&
			(table[i].commands == NULL || is_listed(command, table[i].commands)))
			return table[i].hint;
	return NULL;
}

static bool
is_listed(const char *word, const char *list)
{
	char	   *rest = pg_strdup(list);
	const char *item;

	while ((item = strsep(&rest, "|")) != NULL && strcmp(item, word) != 0)
		continue;
	return item != NULL;
}
