/*-------------------------------------------------------------------------
 *
 * init.c
 *	  Entry point of the library: defines settings, shared memory and hooks, and registers
 *	  the workers.
 *
 * _PG_init runs in the postmaster when the library is preloaded.  It keeps no file and no
 * socket open, because "postgres -C", single-user mode and pg_upgrade load the library,
 * too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/guc.h"

#include "pgraft/audit.h"
#include "pgraft/client_sockets.h"
#include "pgraft/copy.h"
#include "pgraft/crash_restart.h"
#include "pgraft/health.h"
#include "pgraft/hooks.h"
#include "pgraft/http.h"
#include "pgraft/lost_settings.h"
#include "pgraft/messages.h"
#include "pgraft/overruled.h"
#include "pgraft/pooler_settings.h"
#include "pgraft/pools.h"
#include "pgraft/prewarm.h"
#include "pgraft/proxies.h"
#include "pgraft/request.h"
#include "pgraft/role_flags.h"
#include "pgraft/repair_wal.h"
#include "pgraft/session_state.h"
#include "pgraft/settings.h"
#include "pgraft/sleepers.h"
#include "pgraft/slot_copies.h"
#include "pgraft/state_machine.h"
#include "pgraft/store_size.h"
#include "pgraft/vacuum_counters.h"

PG_MODULE_MAGIC;

PGDLLEXPORT void _PG_init(void);

static void refuse_second_copy(void);
static void define_settings(void);
static void register_worker(const char *name, const char *entry_point);
static void install_shmem_hooks(void);
static void request_shared_memory(void);
static void start_shared_memory(void);
static void create_store(void);
static void install_ha(void);

static shmem_request_hook_type previous_request_hook = NULL;
static shmem_startup_hook_type previous_startup_hook = NULL;
static bool runs_ha = false;
static bool runs_http = false;

void
_PG_init(void)
{
	refuse_second_copy();

	/*
	 * Without preloading there is no shared memory to talk to; the SQL
	 * functions say so themselves (pgraft_require_preloaded).
	 */
	if (!process_shared_preload_libraries_in_progress)
		return;

	pgraft_ha_define_standby();
	pgraft_ha_define_member_state();
	pgraft_define_health_summary();
	pgraft_define_recent_messages();
	pgraft_define_ready_slots();
	pgraft_define_verifier_lookup();
	pgraft_define_member_verifiers();
	pgraft_define_removal_settings();
	pgraft_define_switchover_settings();
	pgraft_define_audit_settings();
	pgraft_define_pooled_sessions();
	define_settings();
	pgraft_isolate_scratch_tablespaces();

	/* nobody else can write while they run */
	if (!IsPostmasterEnvironment || IsBinaryUpgrade)
		pgraft_ha_lend_data();
	else if (pgraft_is_copy)
	{
		/* an ordinary server, on which pgraft does nothing */
		pgraft_ha_release_data();
		return;
	}
	else if (!pgraft_ha_mode)
		pgraft_ha_refuse_claimed_data();

	/* single-user runs get the settings and nothing else */
	if (!IsPostmasterEnvironment || IsUnderPostmaster)
		return;

	pgraft_keep_messages();
	install_shmem_hooks();
	pgraft_kv_install_hook();
	pgraft_install_store_size();

	/* a server that pg_upgrade has started must not speak for the member */
	if (!IsBinaryUpgrade)
	{
		pgraft_install_certificate_hook();
		register_worker("pgraft consensus", "pgraft_consensus_main");
		if (pgraft_ha_mode)
		{
			install_ha();
			pgraft_ha_check_address();
			pgraft_ha_log_outside_replica();
			register_worker("pgraft ha", "pgraft_ha_main");
		}
		if (pgraft_http_port != 0)
		{
			runs_http = true;
			pgraft_check_http(pgraft_http_ssl, pgraft_ssl_cert_file);
			pgraft_hold_http_library();
			pgraft_ha_map_role_changes();
			register_worker("pgraft http", "pgraft_http_main");
		}
	}
}

/*
 * Workers and SQL functions find the library by its name.  If shared_preload_libraries has the path of
 * another file, they would run code whose variables were never set.
 */
static void
refuse_second_copy(void)
{
	void	  **loaded = find_rendezvous_variable("pgraft");

	if (*loaded != NULL && *loaded != &runs_ha)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("another copy of the library \"pgraft\" is already loaded"),
				 errhint("List \"pgraft\" in shared_preload_libraries without a directory, let dynamic_library_path find the installed library first, and restart the server.")));
	*loaded = &runs_ha;
}

/*
 * Defines pgraft's settings, and adjusts those of PostgreSQL.  Raises an error, which keeps
 * the postmaster from starting, if settings contradict each other.
 */
static void
define_settings(void)
{
	pgraft_save_configured_settings();
	pgraft_define_consensus_settings();
	pgraft_define_store_size();
	pgraft_ha_define_settings();
	pgraft_define_http_settings();
	pgraft_define_pooler_settings();
	pgraft_define_session_state();
	pgraft_define_prewarm_settings();
	pgraft_define_limit_settings();
	pgraft_check_configured_settings();
	MarkGUCPrefixReserved("pgraft");
	pgraft_check_consensus_settings();
	pgraft_ha_apply_settings();
	if (pgraft_ha_mode && IsPostmasterEnvironment && !IsUnderPostmaster)
		pgraft_log_overruled();
}

static void
register_worker(const char *name, const char *entry_point)
{
	BackgroundWorker worker;

	memset(&worker, 0, sizeof(worker));
	worker.bgw_flags = BGWORKER_SHMEM_ACCESS;

	/* a member votes, and a server follows, while it is in recovery */
	worker.bgw_start_time = BgWorkerStart_PostmasterStart;
	worker.bgw_restart_time = 1;
	snprintf(worker.bgw_library_name, sizeof(worker.bgw_library_name), "pgraft");
	strlcpy(worker.bgw_function_name, entry_point, BGW_MAXLEN);
	strlcpy(worker.bgw_name, name, BGW_MAXLEN);
	strlcpy(worker.bgw_type, name, BGW_MAXLEN);
	RegisterBackgroundWorker(&worker);
}

/* ----------------------------------------------------------------
 * Shared memory
 * ----------------------------------------------------------------
 */

static void
install_shmem_hooks(void)
{
	previous_request_hook = shmem_request_hook;
	shmem_request_hook = request_shared_memory;
	previous_startup_hook = shmem_startup_hook;
	shmem_startup_hook = start_shared_memory;
}

static void
request_shared_memory(void)
{
	/*
	 * first: it raises MaxBackends, by which other libraries size their
	 * memory
	 */
	if (runs_ha)
		pgraft_ha_request_recovery_shmem(false);
	if (previous_request_hook)
		previous_request_hook();
	RequestAddinShmemSpace(pgraft_shmem_size());
	RequestAddinShmemSpace(pgraft_kv_shmem_size());
	RequestAddinShmemSpace(pgraft_audit_shmem_size());
	if (runs_ha)
	{
		RequestAddinShmemSpace(MAXALIGN(sizeof(PgraftHaShared)));
		RequestAddinShmemSpace(pgraft_ha_sender_slots_size());
		RequestAddinShmemSpace(pgraft_ha_visible_commits_size());
		RequestAddinShmemSpace(pgraft_sleepers_size());
		RequestAddinShmemSpace(pgraft_ha_client_sockets_size());
		RequestAddinShmemSpace(pgraft_proxies_shmem_size());
		RequestAddinShmemSpace(pgraft_result_changes_shmem_size());
		RequestAddinShmemSpace(pgraft_session_state_shmem_size());
		RequestAddinShmemSpace(pgraft_prewarm_shmem_size());
		RequestAddinShmemSpace(pgraft_vacuum_counters_shmem_size());
		RequestAddinShmemSpace(pgraft_other_workers_shmem_size());
		pgraft_find_foreign_rings();
	}
	if (runs_http)
		RequestAddinShmemSpace(pgraft_http_shmem_size());
}

/* At each start of the server, and when the postmaster starts over after a crash. */
static void
start_shared_memory(void)
{
	if (runs_ha)
		pgraft_track_rings();
	if (previous_startup_hook)
		previous_startup_hook();
	pgraft_check_shared_layouts(runs_ha || runs_http);
	pgraft_create_shmem();
	create_store();
	pgraft_audit_create_shmem();
	if (runs_http)
		pgraft_http_create_shmem();
	if (!runs_ha)
		return;
	pgraft_ha_create_shmem();
	pgraft_ha_create_sender_slots();
	pgraft_ha_create_visible_commits();
	pgraft_create_sleepers();
	pgraft_ha_create_client_sockets();
	pgraft_proxies_create_shmem();
	pgraft_result_changes_create_shmem();
	pgraft_session_state_create_shmem();
	pgraft_prewarm_create_shmem();
	pgraft_vacuum_counters_create_shmem();

	/* here, because it runs before each startup process and in no other mode */
	if (IsUnderPostmaster)
		return;
	pgraft_other_workers_create_shmem();
	pgraft_ha_force_standby();
	pgraft_remove_unusable_copies();
}

static void
create_store(void)
{
	bool		found;
	void	   *root;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	root = ShmemInitStruct("pgraft store", pgraft_kv_shmem_size(), &found);
	pgraft_kv_shmem_init(root, found);
	if (!found)
		pgraft_kv_history_create();
	LWLockRelease(AddinShmemInitLock);
}

/* What pgraft does in PostgreSQL's own processes (src/hooks). */
static void
install_ha(void)
{
	runs_ha = true;
	pgraft_keep_lost_settings();
	pgraft_check_table_layouts();

	/* before the fence, so that it acts only on statements that have passed */
	pgraft_ha_install_file_access();
	pgraft_ha_install_rewind_listing();
	pgraft_ha_install_lookup_sessions();
	pgraft_ha_install_login_changes();
	pgraft_ha_install_pooled_sessions();
	pgraft_ha_install_fence();

	/* after the fence, so that a drained session ends without its error */
	pgraft_ha_install_session_mode();
	pgraft_ha_install_precommit();
	pgraft_ha_install_guard();
	pgraft_ha_install_decoding();
	pgraft_ha_install_slot_replay();
	pgraft_ha_install_catalog_changes();
	pgraft_ha_install_commit_wait();
	pgraft_ha_install_seal();
	pgraft_ha_install_conninfo();
	pgraft_ha_install_replay();
	pgraft_ha_install_timeline_skip();
	pgraft_ha_install_first_snapshot();
	pgraft_ha_install_damage_file();
	pgraft_ha_install_space_errors();
	pgraft_ha_install_tablespaces();
	pgraft_ha_install_prepared_files();
	pgraft_ha_install_archive_module();
	pgraft_ha_install_recovery_shmem();
	pgraft_ha_install_subscriber();
	pgraft_ha_install_client_sockets();
	pgraft_ha_install_clients();
	pgraft_ha_install_member_roles();
	pgraft_ha_install_login_answer();
	pgraft_ha_install_sender_slots();
	pgraft_ha_install_wal_gate();
	pgraft_ha_install_sender_shutdown();
	pgraft_ha_install_session_probe();

	/* after pgraft's other hooks of a login */
	pgraft_ha_install_membership_cache();
}
