/*-------------------------------------------------------------------------
 *
 * setting_owners.c
 *	  Says which settings can be set for all members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/setting_owners.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/cluster_settings.h"

typedef struct OwnerRule
{
	const char *name;			/* or how names begin, with a * behind it */
	PgraftSettingOwner owner;
	const char *hint;
} OwnerRule;

#define OWN_FILE "Set it in the configuration files of that member."
#define BY_ROLE "Use \"pgraft.on_role_change\" to run a command after a failover."
#define BY_FAILOVERS "pgraft sets it, because failovers depend on it."
#define BY_MEMBERSHIP "\"pgraftctl init\" and \"pgraftctl join\" set it."

/* The first rule for a name counts.  All of pgraft's settings have one, so that "bundle" finds typos. */
static const OwnerRule rules[] = {
	{"synchronous_standby_names", PGRAFT_SETTING_PGRAFT,
		"Set \"pgraft.synchronous_standbys\" and \"pgraft.synchronous_mode\" instead."
	},
	{"synchronized_standby_slots", PGRAFT_SETTING_PGRAFT,
		"Each member must name the slots of other members, so set it in \"pgraft.conf\" of each."
	},
	{"primary_conninfo", PGRAFT_SETTING_PGRAFT,
		"pgraft connects each standby to the primary.  Other options of that connection belong in \"pgraft.conf\" of the standby."
	},
	{"primary_slot_name", PGRAFT_SETTING_PGRAFT, "pgraft creates a slot for each standby."},
	{"hot_standby", PGRAFT_SETTING_PGRAFT, BY_FAILOVERS},
	{"restart_after_crash", PGRAFT_SETTING_PGRAFT, BY_FAILOVERS},
	{"recovery_end_command", PGRAFT_SETTING_PGRAFT, BY_ROLE},
	{"archive_cleanup_command", PGRAFT_SETTING_PGRAFT, BY_ROLE},
	{"promote_trigger_file", PGRAFT_SETTING_PGRAFT, "Use \"pgraftctl switchover\"."},
	{"recovery_target*", PGRAFT_SETTING_PGRAFT, "Use \"pgraftctl restore\"."},
	{"pgraft.mode", PGRAFT_SETTING_PGRAFT, BY_MEMBERSHIP},
	{"pgraft.cluster_id", PGRAFT_SETTING_PGRAFT, BY_MEMBERSHIP},
	{"pgraft.initial_cluster", PGRAFT_SETTING_PGRAFT, BY_MEMBERSHIP},
	{PGRAFT_SETTINGS_REVISION, PGRAFT_SETTING_PGRAFT, NULL},
	{"pgraft.member_*", PGRAFT_SETTING_PGRAFT, NULL},
	{"pgraft.force_removal", PGRAFT_SETTING_PGRAFT, "Set it only in the session that removes a member."},
	{"pgraft.replace_member", PGRAFT_SETTING_PGRAFT, NULL},
	{"pgraft.developer_*", PGRAFT_SETTING_MEMBER, "It is for tests, and disables mechanisms that keep data safe."},
	{"pgraft.node_id", PGRAFT_SETTING_MEMBER, BY_MEMBERSHIP},
	{"pgraft.name", PGRAFT_SETTING_MEMBER, BY_MEMBERSHIP},
	{"pgraft.address", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"pgraft.port", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"pgraft.listen_address", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"pgraft.postgres_address", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"pgraft.data_dir", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"pgraft.http_listen_addresses", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"pgraft.failover_priority", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.primary_candidate", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"pgraft.site", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"pgraft.readers", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.hold_level", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.kv_history_size", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.max_store_size", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.batch_size", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.cache_size", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.commit_alone", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.election_timeout", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.failover_timeout", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.fast_detection", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.heartbeat_interval", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.http_password_file", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.http_port", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.http_ssl", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.http_tags", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.ignore_session_state", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.local_slots", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.max_entry_size", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.max_log_entries", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.max_requests", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.maximum_lag_on_failover", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.on_role_change", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.on_role_change_timeout", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.permanent_slots", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.pooler_timeout", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.poolers", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.prewarm", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.prewarm_rate", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.request_timeout", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.snapshot_interval", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.ssl_ca_file", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.ssl_cert_file", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.ssl_crl_file", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.ssl_key_file", PGRAFT_SETTING_ANY, NULL},
	{"pgraft.stall_timeout", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.standby_sites", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.synchronous_mode", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.synchronous_site", PGRAFT_SETTING_COMMON, NULL},
	{"pgraft.synchronous_standbys", PGRAFT_SETTING_COMMON, NULL},
	{"port", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"listen_addresses", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"unix_socket_*", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"data_directory", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"config_file", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"hba_file", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"ident_file", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"external_pid_file", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"cluster_name", PGRAFT_SETTING_MEMBER, OWN_FILE},
	{"recovery_min_apply_delay", PGRAFT_SETTING_ANY, NULL},
	{"restore_command", PGRAFT_SETTING_ANY, NULL},	/* a restore writes it */
	{"max_slot_wal_keep_size", PGRAFT_SETTING_ANY, NULL},
	{"bonjour_name", PGRAFT_SETTING_ANY, NULL},
	{"krb_server_keyfile", PGRAFT_SETTING_ANY, NULL},
	{"log_directory", PGRAFT_SETTING_ANY, NULL},
	{"log_filename", PGRAFT_SETTING_ANY, NULL},
	{"syslog_ident", PGRAFT_SETTING_ANY, NULL},
	{"ssl_*_file", PGRAFT_SETTING_ANY, NULL}
};

PgraftSettingOwner
pgraft_setting_owner(const char *name, const char **hint)
{
	size_t		i;

	for (i = 0; i < lengthof(rules); i++)
	{
		size_t		length = strcspn(rules[i].name, "*");
		const char *rest = rules[i].name + length;

		if (pg_strncasecmp(rules[i].name, name, length) != 0 || (*rest == '\0' && name[length] != '\0') ||
			(*rest == '*' && strstr(name + length, rest + 1) == NULL))
			continue;
		if (hint != NULL)
			*hint = rules[i].hint;
		return rules[i].owner;
	}
	return PGRAFT_SETTING_COMMON;
}

const char *
pgraft_listed_setting(size_t index)
{
	return index < lengthof(rules) ? rules[index].name : NULL;
}
