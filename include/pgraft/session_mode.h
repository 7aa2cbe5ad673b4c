/*-------------------------------------------------------------------------
 *
 * session_mode.h
 *	  The statements by which a proxy's PgBouncer in session mode talks to a server.
 *
 * An older server takes the names for custom settings, and ignores the comment.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SESSION_MODE_H
#define PGRAFT_SESSION_MODE_H

#define PGRAFT_PROXY_PREFIX "pgraft_proxy."

/*
 * Set on a new connection.  Unless it is empty, PgBouncer tracks the two lists below, and the names in it.
 * The lists would not fit into connect_query.
 */
#define PGRAFT_STARTUP_SETTINGS PGRAFT_PROXY_PREFIX "startup_settings"

/*
 * Set on a new connection if the proxy leaves it to a stopping server to wait for its transactions.  The
 * value is "by_age" if PGRAFT_RESET_QUERY shows where a client begins, and otherwise "on".
 */
#define PGRAFT_DRAINS PGRAFT_PROXY_PREFIX "drains"

/* A server reports a new value to a proxy's own session when it wants the list of that proxy's clients. */
#define PGRAFT_LIST_REQUEST PGRAFT_PROXY_PREFIX "list_request"

/* The last tracked setting.  It marks the query in which PgBouncer applies a client's startup settings. */
#define PGRAFT_STARTUP_MARKER PGRAFT_PROXY_PREFIX "startup"

/*
 * Set on a new connection, after PGRAFT_STARTUP_SETTINGS, if PgBouncer tracks all names that this announces.
 * PgBouncer must then end each client with PGRAFT_RESET_QUERY.  Without the marker, it may send no other
 * query between two clients.
 */
#define PGRAFT_STARTUP_CHECKS PGRAFT_PROXY_PREFIX "checks"

/* Reported instead of a value, so that PgBouncer sets whatever value a client has. */
#define PGRAFT_NOT_REPORTED "?"

/* PgBouncer's server_reset_query, which differs from a client's own DISCARD ALL. */
#define PGRAFT_RESET_QUERY "DISCARD ALL /* pgraft proxy */"

/*
 * The further settings that any user may change.  Those that SET cannot apply to a whole session are left
 * out, and so is scram_iterations, whose reported value libpq uses.
 *
 * Both lists are fixed, because PgBouncer would skip a name that an older server does not report.  A later
 * release passes its additions in PGRAFT_STARTUP_SETTINGS.
 */
#define PGRAFT_USER_SETTINGS \
	"array_nulls backend_flush_after backslash_quote bytea_output check_function_bodies " \
	"client_connection_check_interval client_min_messages commit_siblings constraint_exclusion " \
	"cpu_index_tuple_cost cpu_operator_cost cpu_tuple_cost createrole_self_grant cursor_tuple_fraction " \
	"debug_logical_replication_streaming debug_parallel_query debug_pretty_print debug_print_parse " \
	"debug_print_plan debug_print_raw_parse debug_print_rewritten default_statistics_target " \
	"default_table_access_method default_tablespace default_text_search_config " \
	"default_toast_compression default_transaction_deferrable default_with_oids effective_cache_size " \
	"effective_io_concurrency enable_async_append enable_bitmapscan enable_distinct_reordering " \
	"enable_eager_aggregate enable_gathermerge enable_group_by_reordering enable_hashagg " \
	"enable_hashjoin enable_incremental_sort enable_indexonlyscan enable_indexscan enable_material " \
	"enable_memoize enable_mergejoin enable_nestloop enable_parallel_append enable_parallel_hash " \
	"enable_partition_pruning enable_partitionwise_aggregate enable_partitionwise_join " \
	"enable_presorted_aggregate enable_self_join_elimination enable_seqscan enable_sort enable_tidscan " \
	"escape_string_warning exit_on_error file_copy_method force_parallel_mode from_collapse_limit geqo " \
	"geqo_effort geqo_generations geqo_pool_size geqo_seed geqo_selection_bias geqo_threshold " \
	"gin_fuzzy_search_limit gin_pending_list_limit hash_mem_multiplier icu_validation_level " \
	"idle_session_timeout io_combine_limit jit jit_above_cost jit_expressions jit_inline_above_cost " \
	"jit_optimize_above_cost jit_tuple_deforming join_collapse_limit lc_monetary lc_numeric lc_time " \
	"log_parameter_max_length_on_error logical_decoding_work_mem maintenance_io_concurrency " \
	"maintenance_work_mem max_parallel_maintenance_workers max_parallel_workers " \
	"max_parallel_workers_per_gather md5_password_warnings min_eager_agg_group_size " \
	"min_parallel_index_scan_size min_parallel_table_scan_size parallel_leader_participation " \
	"parallel_setup_cost parallel_tuple_cost password_encryption plan_cache_mode quote_all_identifiers " \
	"random_page_cost recursive_worktable_factor restrict_nonsystem_relation_kind row_security " \
	"seq_page_cost ssl_renegotiation_limit stats_fetch_consistency synchronize_seqscans " \
	"synchronous_commit tcp_keepalives_count tcp_keepalives_idle tcp_keepalives_interval " \
	"tcp_user_timeout temp_buffers temp_tablespaces timezone_abbreviations trace_notify trace_sort " \
	"transaction_timeout transform_null_equals vacuum_buffer_usage_limit vacuum_cost_delay " \
	"vacuum_cost_limit vacuum_cost_page_dirty vacuum_cost_page_hit vacuum_cost_page_miss " \
	"vacuum_failsafe_age vacuum_freeze_min_age vacuum_freeze_table_age " \
	"vacuum_max_eager_freeze_failure_rate vacuum_multixact_failsafe_age vacuum_multixact_freeze_min_age " \
	"vacuum_multixact_freeze_table_age vacuum_truncate wal_sender_timeout wal_skip_threshold work_mem " \
	"xmlbinary xmloption "

/* Common ones that need GRANT SET, or belong to an extension. */
#define PGRAFT_OTHER_SETTINGS \
	"deadlock_timeout lc_messages log_duration log_lock_waits log_min_duration_statement " \
	"log_min_error_statement log_min_messages log_statement log_temp_files session_replication_role " \
	"temp_file_limit track_functions track_io_timing pgraft.request_timeout plpgsql.check_asserts " \
	"plpgsql.extra_errors plpgsql.extra_warnings plpgsql.print_strict_params "

#endif							/* PGRAFT_SESSION_MODE_H */
