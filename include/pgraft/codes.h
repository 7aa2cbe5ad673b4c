/*-------------------------------------------------------------------------
 *
 * codes.h
 *	  The codes of everything that members report and that health checks find.
 *
 * Alert rules, scripts and older members know a code by its name, so neither the name nor the unit of its
 * value ever changes.  The rules in src/health say what each finding means.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CODES_H
#define PGRAFT_CODES_H

/*
 * What a member reports about itself (problems.h).  A code without a rule is a fact for other members, and
 * no finding.  The positions in this list are in the log: add new codes at the end, and remove none.
 */
#define PGRAFT_REPORTED_CODES(X) \
	X(PGRAFT_CODE_LOST_WAL, "lost_wal") /* the position that it has confirmed */ \
	X(PGRAFT_CODE_RESTORING, "restoring") \
	X(PGRAFT_CODE_COMMITS_WAIT, "commits_wait") \
	X(PGRAFT_CODE_UNREACHED, "unreached") \
	X(PGRAFT_CODE_RIVAL, "rival") \
	X(PGRAFT_CODE_TWIN, "twin") \
	X(PGRAFT_CODE_SOURCE_REFUSAL, "src_deny") /* hosts whose later timelines are refused */ \
	X(PGRAFT_CODE_SOURCE_IS_REACHED, "src_seen") /* by a member that is not the relay */ \
	X(PGRAFT_CODE_SOURCE_IS_PRIMARY, "src_rival") /* a bit for each host that should not be */ \
	X(PGRAFT_CODE_SOURCE_IS_SILENT, "src_mute") /* a bit for each host */ \
	X(PGRAFT_CODE_SOURCE_IS_LOST, "src_none") /* the relay cannot read from it */ \
	X(PGRAFT_CODE_SOURCE_LACKS_SLOT, "src_slot") /* a bit for each host */ \
	X(PGRAFT_CODE_SOURCE_HAS_LOST_WAL, "src_lost") \
	X(PGRAFT_CODE_SOURCE_IS_OLDER, "src_old") /* the timeline that is not followed */ \
	X(PGRAFT_CODE_RECEIVE_LAG, "receive_lag") \
	X(PGRAFT_CODE_ARCHIVE_GAP, "hole") \
	X(PGRAFT_CODE_ARCHIVER, "archiver") \
	X(PGRAFT_CODE_ARCHIVE_TIMELINE, "archive_timeline") \
	X(PGRAFT_CODE_ARCHIVE_REFUSED, "archive_refused") \
	X(PGRAFT_CODE_UNARCHIVED, "unarchived") \
	X(PGRAFT_CODE_NO_ARCHIVE, "no_archive") \
	X(PGRAFT_CODE_DISK, "disk") \
	X(PGRAFT_CODE_WAL_DISK, "wal_disk") \
	X(PGRAFT_CODE_STATE_DISK, "state_disk") \
	X(PGRAFT_CODE_TABLESPACE_DISK, "space_disk") \
	X(PGRAFT_CODE_KEPT_TABLESPACES, "kept_spaces") \
	X(PGRAFT_CODE_HELD_WAL, "held") \
	X(PGRAFT_CODE_CONFIG, "config") \
	X(PGRAFT_CODE_WAL_SENDERS, "wal_senders") \
	X(PGRAFT_CODE_LOST_SLOTS, "lost_slots") \
	X(PGRAFT_CODE_TLS_FAULT, "tls_fault") \
	X(PGRAFT_CODE_TLS_REFUSED, "tls_refused") \
	X(PGRAFT_CODE_TLS_RELOAD, "tls_reload") \
	X(PGRAFT_CODE_CERTIFICATE, "certificate") \
	X(PGRAFT_CODE_AUTHORITY, "authority") \
	X(PGRAFT_CODE_CRL, "crl") \
	X(PGRAFT_CODE_SERVER_CERTIFICATE, "server_certificate") \
	X(PGRAFT_CODE_CRL_MISSING, "crl_missing") \
	X(PGRAFT_CODE_LOCAL_COMMIT, "local_commit") \
	X(PGRAFT_CODE_LOCAL_SESSIONS, "local_sessions") \
	X(PGRAFT_CODE_NO_FSYNC, "no_fsync") \
	X(PGRAFT_CODE_TORN_PAGES, "torn_pages") \
	X(PGRAFT_CODE_PAUSED, "paused") \
	X(PGRAFT_CODE_DELAYED, "delayed") \
	X(PGRAFT_CODE_REPLAY_STALLED, "stands") \
	X(PGRAFT_CODE_REPLAY_TIME, "replay_ms") /* to replay the WAL that it has */ \
	X(PGRAFT_CODE_BEHIND, "behind") \
	X(PGRAFT_CODE_LOGICAL_SLOTS, "logical") \
	X(PGRAFT_CODE_SLOT_NOT_READY, "slot_not_ready") \
	X(PGRAFT_CODE_SLOT_UNREAD, "slot_unread") \
	X(PGRAFT_CODE_MAX_CONNECTIONS, "connections") \
	X(PGRAFT_CODE_MAX_WORKERS, "workers") \
	X(PGRAFT_CODE_MAX_SENDERS, "senders") \
	X(PGRAFT_CODE_MAX_PREPARED, "prepared") \
	X(PGRAFT_CODE_MAX_LOCKS, "locks") \
	X(PGRAFT_CODE_UNREADABLE, "unreadable") \
	X(PGRAFT_CODE_HBA, "hba") \
	X(PGRAFT_CODE_OVERRULED, "overruled") \
	X(PGRAFT_CODE_NO_PROBE_SLOT, "no_probe_slot") \
	X(PGRAFT_CODE_REINDEX, "reindex") \
	X(PGRAFT_CODE_C_LIBRARY, "libc") /* the primary's version of it */ \
	X(PGRAFT_CODE_OTHER_COLLATION, "sorts") \
	X(PGRAFT_CODE_MAINTENANCE, "maintenance") \
	X(PGRAFT_CODE_NO_POOLERS, "no_poolers") \
	X(PGRAFT_CODE_POOLERS, "poolers") \
	X(PGRAFT_CODE_POOLER_LOGIN, "pooler_login") \
	X(PGRAFT_CODE_FEW_POOLERS, "few_poolers") \
	X(PGRAFT_CODE_REACHES_POOLERS, "reaches") /* the number of their processes */ \
	X(PGRAFT_CODE_ARCHIVES, "archives") /* it is set up to archive as the primary */ \
	X(PGRAFT_CODE_RESTART, "restart") \
	X(PGRAFT_CODE_HTTP_PORT, "http") \
	X(PGRAFT_CODE_STOP_DELAY, "stop_ms") /* of a shutdown, by replication clients */ \
	X(PGRAFT_CODE_SESSION_STATE, "session_state") \
	X(PGRAFT_CODE_CHECKSUM_FAILED, "checksum_failed") \
	X(PGRAFT_CODE_PRIMARY_LACKS_COMMITS, "primary_lacks_commits") \
	X(PGRAFT_CODE_POSITION_UNWRITABLE, "position_unwritable") \
	X(PGRAFT_CODE_INCLUDES, "includes") \
	X(PGRAFT_CODE_LOGINS_REFUSED, "logins_refused") /* these three: a set of defects (fitness.h) */ \
	X(PGRAFT_CODE_DATABASE_UNUSABLE, "database_unusable") \
	X(PGRAFT_CODE_LIBRARY_MISSING, "library_missing") \
	X(PGRAFT_CODE_NO_CONNECTIONS, "no_connections") \
	X(PGRAFT_CODE_ARCHIVE_DELAYED, "archive_delayed") \
	X(PGRAFT_CODE_PROFILE, "profile") /* see differences.h */ \
	X(PGRAFT_CODE_FITNESS_CHECKED, "fitness_checked") /* see pgraft_ha_due_check() */ \
	X(PGRAFT_CODE_INDEX_CHAR, "index_char") /* see src/ha/collation.c */ \
	X(PGRAFT_CODE_ARCHIVER_UNUSABLE, "archiver_unusable") /* a set of defects */ \
	X(PGRAFT_CODE_ARCHIVE_AGE, "archive_age")	/* seconds; see
												 * src/ha/archive_age.c */ \
	X(PGRAFT_CODE_RESTORED, "restored") \
	X(PGRAFT_CODE_STORE_UNARCHIVED, "store_unarchived") \
	X(PGRAFT_CODE_FAILED_LOGINS, "failed_logins") /* see src/document/logins.c */ \
	X(PGRAFT_CODE_LOGIN_STAMP, "login_stamp")	/* see src/ha/logins.c */ \
	X(PGRAFT_CODE_DISK_LIMITS, "disk_limits")	/* see PGRAFT_LIMIT_SHIFT() */ \
	X(PGRAFT_CODE_FILE_PROFILE, "file_profile") /* see differences.h */ \
	X(PGRAFT_CODE_SLOT_UNUSABLE, "slot_unusable")

/* What the queried server concludes.  The order does not matter. */
#define PGRAFT_CONCLUDED_CODES(X) \
	X(PGRAFT_CODE_WORKER_STARTING, "worker_starting") \
	X(PGRAFT_CODE_WORKER_STOPPED, "worker_stopped") \
	X(PGRAFT_CODE_TAKEN_OVER, "taken_over") \
	X(PGRAFT_CODE_ROLLED_BACK, "rolled_back") \
	X(PGRAFT_CODE_HISTORIES_DIFFER, "histories_differ") \
	X(PGRAFT_CODE_WORKER_TROUBLE, "worker_trouble") \
	X(PGRAFT_CODE_WORKER_SILENT, "worker_silent") \
	X(PGRAFT_CODE_CLUSTER_REPLACED, "cluster_replaced") \
	X(PGRAFT_CODE_CREATED_BY_MISTAKE, "created_by_mistake") \
	X(PGRAFT_CODE_LEADER_AWAITED, "leader_awaited") \
	X(PGRAFT_CODE_NO_LEADER, "no_leader") \
	X(PGRAFT_CODE_LEADER_SILENT, "leader_silent") \
	X(PGRAFT_CODE_LEADER_LOST, "leader_lost") \
	X(PGRAFT_CODE_STORE_FULL, "store_full") \
	X(PGRAFT_CODE_PRIMARY_AWAITED, "primary_awaited") \
	X(PGRAFT_CODE_PRIMARY_HANDS_OVER, "primary_hands_over") \
	X(PGRAFT_CODE_RESTORE_ORDERED, "restore_ordered") \
	X(PGRAFT_CODE_NO_PRIMARY, "no_primary") \
	X(PGRAFT_CODE_NO_RELAY, "no_relay") \
	X(PGRAFT_CODE_SOURCE_SILENT, "source_silent") \
	X(PGRAFT_CODE_SOURCE_ARCHIVE, "source_archive") \
	X(PGRAFT_CODE_SOURCE_SLOT, "source_slot") \
	X(PGRAFT_CODE_SOURCE_SPLIT, "source_split") \
	X(PGRAFT_CODE_SOURCE_FORKED, "source_forked") \
	X(PGRAFT_CODE_REPORTS_MISSING, "reports_missing") \
	X(PGRAFT_CODE_MANUAL_FAILOVER, "manual_failover") \
	X(PGRAFT_CODE_PRIMARY_FENCED, "primary_fenced") \
	X(PGRAFT_CODE_PRIMARY_SILENT, "primary_silent") \
	X(PGRAFT_CODE_PRIMARY_SILENT_PAUSED, "primary_silent_paused") \
	X(PGRAFT_CODE_ROLE_CHANGES, "role_changes") \
	X(PGRAFT_CODE_SERVER_FAILED, "server_failed") \
	X(PGRAFT_CODE_SERVER_REMOVED, "server_removed") \
	X(PGRAFT_CODE_NEEDS_REJOIN, "needs_rejoin") \
	X(PGRAFT_CODE_NEEDS_DECISION, "needs_decision") \
	X(PGRAFT_CODE_NEEDS_UPGRADE, "needs_upgrade") \
	X(PGRAFT_CODE_NO_WAL, "no_wal") \
	X(PGRAFT_CODE_NO_WAL_NO_PRIMARY, "no_wal_no_primary") \
	X(PGRAFT_CODE_NO_WAL_PAUSED, "no_wal_paused") \
	X(PGRAFT_CODE_NO_WAL_DELAYED, "no_wal_delayed") \
	X(PGRAFT_CODE_NO_LEASE, "no_lease") \
	X(PGRAFT_CODE_FEW_SYNC_STANDBYS, "few_sync_standbys") \
	X(PGRAFT_CODE_LOCAL_DEFAULT, "local_default") \
	X(PGRAFT_CODE_MEMBER_DOWN, "member_down") \
	X(PGRAFT_CODE_CONSENSUS_UNREACHABLE, "consensus_unreachable") \
	X(PGRAFT_CODE_MEMBER_CLONING, "member_cloning") \
	X(PGRAFT_CODE_MEMBER_BEING_REPLACED, "member_being_replaced") \
	X(PGRAFT_CODE_MEMBER_OUT_OF_REACH, "member_out_of_reach") \
	X(PGRAFT_CODE_MEMBER_NEEDS_REPAIR, "member_needs_repair") \
	X(PGRAFT_CODE_MEMBER_KEPT, "member_kept") \
	X(PGRAFT_CODE_MEMBER_IN_REPAIR, "member_in_repair") \
	X(PGRAFT_CODE_REPAIR_WAITS, "repair_waits") \
	X(PGRAFT_CODE_MEMBER_HELD, "member_held") \
	X(PGRAFT_CODE_NOT_STREAMING, "not_streaming") \
	X(PGRAFT_CODE_MEMBER_WITHOUT_PRIMARY, "member_without_primary") \
	X(PGRAFT_CODE_SLOT_MISSING, "slot_missing") \
	X(PGRAFT_CODE_SLOT_LOST, "slot_lost") \
	X(PGRAFT_CODE_MEMBERS_AWAITED, "members_awaited") \
	X(PGRAFT_CODE_NO_MAJORITY, "no_majority") \
	X(PGRAFT_CODE_MAJORITY_LOST, "majority_lost") \
	X(PGRAFT_CODE_NOT_TAKING_PART, "not_taking_part") \
	X(PGRAFT_CODE_TOO_FEW_MEMBERS, "too_few_members") \
	X(PGRAFT_CODE_NO_CANDIDATE, "no_candidate") \
	X(PGRAFT_CODE_NO_SPARE_MEMBER, "no_spare_member") \
	X(PGRAFT_CODE_VOTES_ELSEWHERE, "votes_elsewhere") \
	X(PGRAFT_CODE_SITE_MISSING, "site_missing") \
	X(PGRAFT_CODE_MEMBERS_UNKNOWN, "members_unknown") \
	X(PGRAFT_CODE_CLUSTER_PAUSED, "cluster_paused") \
	X(PGRAFT_CODE_SETTING_DIFFERS, "setting_differs") \
	X(PGRAFT_CODE_RESTART_PENDING, "restart_pending") \
	X(PGRAFT_CODE_SETTING_OVERRIDDEN, "setting_overridden") \
	X(PGRAFT_CODE_CONFIG_ERROR, "config_error") \
	X(PGRAFT_CODE_SETTINGS_LOST, "settings_lost") \
	X(PGRAFT_CODE_UNREADABLE_FILES, "unreadable_files") \
	X(PGRAFT_CODE_ELECTION_TIMEOUTS_DIFFER, "election_timeouts_differ") \
	X(PGRAFT_CODE_CLOCKS_DIFFER, "clocks_differ") \
	X(PGRAFT_CODE_DISK_HANGS, "disk_hangs") \
	X(PGRAFT_CODE_POSTMASTER_HANGS, "postmaster_hangs") \
	X(PGRAFT_CODE_PORT_UNREACHABLE, "port_unreachable") \
	X(PGRAFT_CODE_NO_SPACE, "no_space") \
	X(PGRAFT_CODE_NO_SESSIONS, "no_sessions") \
	X(PGRAFT_CODE_LOG_BLOCKED, "log_blocked") \
	X(PGRAFT_CODE_SLOW_FAILOVER, "slow_failover") \
	X(PGRAFT_CODE_SITE_CUT_OFF, "site_cut_off") \
	X(PGRAFT_CODE_SITE_BEHIND, "site_behind") \
	X(PGRAFT_CODE_MEMBER_DIFFERS, "member_differs") \
	X(PGRAFT_CODE_WRAPAROUND, "wraparound") \
	X(PGRAFT_CODE_FLAPPING, "flapping") \
	X(PGRAFT_CODE_LOGIN_ROLES, "login_roles") \
	X(PGRAFT_CODE_WORKERS_LOST, "workers_lost") \
	X(PGRAFT_CODE_SAFETY_DISABLED, "safety_disabled") \
	X(PGRAFT_CODE_BACKUP_DAMAGED, "backup_damaged") \
	X(PGRAFT_CODE_BACKUP_FROM_PRIMARY, "backup_from_primary") \
	X(PGRAFT_CODE_BACKUP_STALLED, "backup_stalled") \
	X(PGRAFT_CODE_BACKUP_IN_FUTURE, "backup_in_future") \
	X(PGRAFT_CODE_BACKUP_FAILED, "backup_failed") \
	X(PGRAFT_CODE_BACKUP_OVERDUE, "backup_overdue") \
	X(PGRAFT_CODE_BACKUP_UNRECOVERABLE, "backup_unrecoverable") \
	X(PGRAFT_CODE_REPOSITORY_FILLING, "repository_filling") \
	X(PGRAFT_CODE_REPOSITORY_UNAVAILABLE, "repository_unavailable") \
	X(PGRAFT_CODE_REPOSITORY_MISSING, "repository_missing") \
	X(PGRAFT_CODE_REPOSITORY_FOREIGN, "repository_foreign") \
	X(PGRAFT_CODE_REPOSITORY_DIFFERS, "repository_differs") \
	X(PGRAFT_CODE_REPOSITORY_UNCLAIMED, "repository_unclaimed") \
	X(PGRAFT_CODE_REPOSITORY_UNCHECKED, "repository_unchecked") \
	X(PGRAFT_CODE_RESTORE_TEST_FAILED, "restore_test_failed") \
	X(PGRAFT_CODE_RESTORE_TEST_SKIPPED, "restore_test_skipped") \
	X(PGRAFT_CODE_RESTORE_TEST_OVERDUE, "restore_test_overdue") \
	X(PGRAFT_CODE_PROXY_SILENT, "proxy_silent")

#define PGRAFT_LIST_SYMBOL(symbol, name) symbol,
#define PGRAFT_LIST_COUNT(symbol, name) + 1
#define PGRAFT_ALL_CODES(X) PGRAFT_REPORTED_CODES(X) PGRAFT_CONCLUDED_CODES(X)

typedef enum PgraftCode
{
	PGRAFT_ALL_CODES(PGRAFT_LIST_SYMBOL)
	PGRAFT_N_CODES
} PgraftCode;

#define PGRAFT_N_REPORTED_CODES (0 PGRAFT_REPORTED_CODES(PGRAFT_LIST_COUNT))

/* Returns the name of a code, such as "lost_wal". */
extern const char *pgraft_code_name(PgraftCode code);

#endif							/* PGRAFT_CODES_H */
