/*-------------------------------------------------------------------------
 *
 * compat.h
 *	  Differences between PostgreSQL 15, 16, 17, 18 and 19.  No other file may
 *	  test PG_VERSION_NUM (make lint checks that).  Wrappers have the newest
 *	  signature; each says what changed and when.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_COMPAT_H
#define PGRAFT_COMPAT_H

#if PG_VERSION_NUM < 150000 || PG_VERSION_NUM >= 200000
#error "pgraft supports PostgreSQL 15 to 19"
#endif

/*
 * The JSON parser, also for frontend code.  16 made its callbacks return a result, and 17 added
 * an argument and freeJsonLexContext().  For those who include jsonapi.h and pg_wchar.h first.
 */
#ifdef JSONAPI_H
#if PG_VERSION_NUM >= 160000
#define PgraftJsonResult JsonParseErrorType
#define PGRAFT_JSON_CONTINUE JSON_SUCCESS
#else
#define PgraftJsonResult void
#define PGRAFT_JSON_CONTINUE
#endif

/* Parses UTF-8 text.  Returns false for a syntax error, which is in *line. */
static inline bool
pgraft_parse_json(const char *text, size_t length, JsonSemAction *actions, int *line)
{
#if PG_VERSION_NUM >= 170000
	JsonLexContext *lexer = makeJsonLexContextCstringLen(NULL, text, length, PG_UTF8, true);
#else
	JsonLexContext *lexer = makeJsonLexContextCstringLen((char *) text, (int) length, PG_UTF8, true);
#endif
	bool		valid = pg_parse_json(lexer, actions) == JSON_SUCCESS;

	*line = lexer->line_number;
#if PG_VERSION_NUM >= 170000
	freeJsonLexContext(lexer);
#else
	pfree(lexer->strval->data);
	pfree(lexer->strval);
	pfree(lexer);
#endif
	return valid;
}
#endif							/* JSONAPI_H */

/* The rest is for the server. */
#ifndef FRONTEND

/* 16 split the varlena macros out of postgres.h, and archive modules out of pgarch.h. */
#if PG_VERSION_NUM >= 160000
#include "archive/archive_module.h"
#include "varatt.h"
#endif

/*
 * 16 gave the callbacks of the tree walkers a prototype.  In C23, the earlier declarations say that they
 * take no arguments.  For those who include nodeFuncs.h first.
 */
#if PG_VERSION_NUM < 160000 && defined(NODEFUNCS_H)
#define PGRAFT_WALKER(function) ((bool (*) (void)) (pg_funcptr_t) (function))
#define expression_tree_walker(node, walker, context) \
	expression_tree_walker(node, PGRAFT_WALKER(walker), context)
#define query_tree_walker(query, walker, context, flags) \
	query_tree_walker(query, PGRAFT_WALKER(walker), context, flags)
#endif

/*
 * 17 replaced the memory context argument of CreateWaitEventSet() with a
 * resource owner, where NULL means "until freed".
 */
#if PG_VERSION_NUM >= 170000
#define pgraft_create_wait_event_set(n) CreateWaitEventSet(NULL, (n))
#else
#define pgraft_create_wait_event_set(n) CreateWaitEventSet(TopMemoryContext, (n))
#endif

/* 17 added a copy function to dshash_parameters. */
#if PG_VERSION_NUM >= 170000
#define pgraft_dshash_set_copy(parameters, function) ((parameters).copy_function = (function))
#else
#define pgraft_dshash_set_copy(parameters, function) ((void) 0)
#endif

#include "utils/memutils.h"
#include "utils/wait_event.h"

/*
 * Returns the wait event for a backend that waits for the cluster.  Before PostgreSQL 17, extensions
 * cannot name their events, and it is "Extension".
 */
static inline uint32
pgraft_wait_event(void)
{
#if PG_VERSION_NUM >= 170000
	static uint32 event = 0;

	if (event == 0)
		event = WaitEventExtensionNew("PgraftRequest");
	return event;
#else
	return PG_WAIT_EXTENSION;
#endif
}

/*
 * 17 added dsa_get_total_size().  Before, nobody outside dsa.c can know; the
 * fallback is what the caller has counted himself.
 */
#if PG_VERSION_NUM >= 170000
#define pgraft_dsa_total_size(area, fallback) ((void) (fallback), dsa_get_total_size(area))
#else
#define pgraft_dsa_total_size(area, fallback) ((void) (area), (fallback))
#endif

/*
 * The queue of commits that wait for standbys, which 16 made a dlist; NULL = it is empty.  The
 * includer includes walsender_private.h and proc.h.
 */
#if PG_VERSION_NUM >= 160000
#define pgraft_first_waiter(mode) \
	(dlist_is_empty(&WalSndCtl->SyncRepQueue[mode]) ? NULL : \
	 dlist_head_element(PGPROC, syncRepLinks, &WalSndCtl->SyncRepQueue[mode]))
#define pgraft_remove_waiter(session) dlist_delete_thoroughly(&(session)->syncRepLinks)
#else
#define pgraft_first_waiter(mode) \
	((PGPROC *) SHMQueueNext(&WalSndCtl->SyncRepQueue[mode], &WalSndCtl->SyncRepQueue[mode], \
							 offsetof(PGPROC, syncRepLinks)))
#define pgraft_remove_waiter(session) SHMQueueDelete(&(session)->syncRepLinks)
#endif

/* 17 named the one event of that kind, and 19 gave it the name of what is waited for. */
#if PG_VERSION_NUM >= 190000
#define WAIT_EVENT_BUFFER_PIN WAIT_EVENT_BUFFER_CLEANUP
#elif PG_VERSION_NUM < 170000
#define WAIT_EVENT_BUFFER_PIN PG_WAIT_BUFFER_PIN
#endif

/*
 * walrcv_connect: 16 added must_use_password before appname, 17 replication
 * before logical.  The includer includes walreceiver.h.
 */
#if PG_VERSION_NUM >= 170000
#define PGRAFT_WALRCV_CONNECT_PARAMETERS \
	const char *conninfo, bool replication, bool logical, bool must_use_password, \
	const char *appname, char **err
#define PGRAFT_WALRCV_CONNECT_ARGUMENTS(info) \
	(info), replication, logical, must_use_password, appname, err
#elif PG_VERSION_NUM >= 160000
#define PGRAFT_WALRCV_CONNECT_PARAMETERS \
	const char *conninfo, bool logical, bool must_use_password, const char *appname, char **err
#define PGRAFT_WALRCV_CONNECT_ARGUMENTS(info) (info), logical, must_use_password, appname, err
#else
#define PGRAFT_WALRCV_CONNECT_PARAMETERS \
	const char *conninfo, bool logical, const char *appname, char **err
#define PGRAFT_WALRCV_CONNECT_ARGUMENTS(info) (info), logical, appname, err
#endif

/* 17 has a type of backend for it instead of an auxiliary process type. */
#if PG_VERSION_NUM >= 170000
#define pgraft_am_walreceiver() (MyBackendType == B_WAL_RECEIVER)
#else
#define pgraft_am_walreceiver() AmWalReceiverProcess()
#endif

/*
 * Slots without a database: 17 added failover and synced, 19 repack.  18 lets one
 * acquire an invalid slot; we do not.  The includer includes slot.h.
 */
#if PG_VERSION_NUM >= 190000
#define pgraft_create_slot(name, persistency) \
	ReplicationSlotCreate((name), false, (persistency), false, false, false, false)
#elif PG_VERSION_NUM >= 170000
#define pgraft_create_slot(name, persistency) \
	ReplicationSlotCreate((name), false, (persistency), false, false, false)
#else
#define pgraft_create_slot(name, persistency) \
	ReplicationSlotCreate((name), false, (persistency), false)
#endif
#define pgraft_create_physical_slot(name) pgraft_create_slot((name), RS_PERSISTENT)
#if PG_VERSION_NUM >= 180000
#define pgraft_acquire_slot(name) ReplicationSlotAcquire((name), true, true)
#else
#define pgraft_acquire_slot(name) ReplicationSlotAcquire((name), true)
#endif

/* 19 names the process by its position in the list of processes. */
#if PG_VERSION_NUM >= 190000
#define pgraft_slot_is_active(slot) ((slot)->active_proc != INVALID_PROC_NUMBER)
#define pgraft_slot_owner(slot) \
	(pgraft_slot_is_active(slot) ? GetPGProcByNumber((slot)->active_proc)->pid : 0)
#else
#define pgraft_slot_is_active(slot) ((slot)->active_pid != 0)
#define pgraft_slot_owner(slot) ((slot)->active_pid)
#endif

/* Its WAL was removed, or its reader cannot continue for another reason. */
#if PG_VERSION_NUM >= 160000
#define pgraft_slot_is_invalid(slot) ((slot)->data.invalidated != RS_INVAL_NONE)
#define pgraft_slot_set_invalid(slot) ((slot)->data.invalidated = RS_INVAL_WAL_REMOVED)
#else
#define pgraft_slot_is_invalid(slot) \
	((slot)->data.restart_lsn == InvalidXLogRecPtr && (slot)->data.invalidated_at != InvalidXLogRecPtr)
#define pgraft_slot_set_invalid(slot) ((slot)->data.invalidated_at = GetRedoRecPtr())
#endif

/*
 * 17 can synchronize logical slots to standbys, and lets the user say which ones fail over.  It also
 * records since when a slot is idle.  The includer includes slot.h.
 */
#if PG_VERSION_NUM >= 170000
#ifdef SLOT_H
#include "replication/slotsync.h"
#endif
#define PGRAFT_SYNCS_SLOTS true
#define pgraft_shut_down_slot_sync() ShutDownSlotSync()
#define PGRAFT_SYNC_SLOTS_FUNCTION F_PG_SYNC_REPLICATION_SLOTS
#define pgraft_is_synchronized_standby(slot) SlotExistsInSyncStandbySlots(slot)
#define pgraft_connect_for_queries(conninfo, name, error) \
	walrcv_connect(conninfo, false, false, false, name, error)
#define pgraft_slot_is_synced(data) ((data)->synced != 0)
#define pgraft_slot_set_synced(data, value) ((data)->synced = (value))
#define pgraft_slot_set_idle_since(slot, time) ((slot)->inactive_since = (time))
#else
#define PGRAFT_SYNCS_SLOTS false
#define pgraft_shut_down_slot_sync() ((void) 0)
#define PGRAFT_SYNC_SLOTS_FUNCTION InvalidOid
#define pgraft_is_synchronized_standby(slot) false
#define pgraft_connect_for_queries(conninfo, name, error) NULL
#define pgraft_slot_is_synced(data) false
#define pgraft_slot_set_synced(data, value) ((void) (value))
#define pgraft_slot_set_idle_since(slot, time) ((void) (time))
#endif

/*
 * 16 replaced the function that takes one number for two things; the entry's
 * layout stayed.  The includer includes backend_status.h.
 */
#if PG_VERSION_NUM >= 160000
#define pgraft_local_beentry(i) pgstat_get_local_beentry_by_index(i)
#else
#define pgraft_local_beentry(i) pgstat_fetch_stat_local_beentry(i)
#endif

/*
 * The entries of the settings, for src/shared/setting_entries.c and src/hooks/layout.c.  16 made their
 * lookup public.
 */
#ifdef GUC_TABLES_H
/* Returns PostgreSQL's entry for a setting, which must exist. */
static inline struct config_generic *
pgraft_guc_find(const char *name)
{
#if PG_VERSION_NUM >= 160000
	return find_option(name, false, false, ERROR);
#else
	struct config_generic **settings = get_guc_variables();
	int			i = 0;

	while (strcmp(settings[i]->name, name) != 0)
		i++;
	return settings[i];
#endif
}

/* Does the same for a name from a file, in any case.  Returns NULL if there is no such setting. */
static inline struct config_generic *
pgraft_guc_lookup(const char *name)
{
#if PG_VERSION_NUM >= 160000
	return find_option(name, false, true, ERROR);
#else
	for (int i = 0; i < GetNumConfigOptions(); i++)
		if (pg_strcasecmp(get_guc_variables()[i]->name, name) == 0)
			return get_guc_variables()[i];
	return NULL;
#endif
}

/*
 * What only settings of one type have.  19 put it into the entry, where the entry was a
 * part of it.
 */
#if PG_VERSION_NUM >= 190000
#define pgraft_string_part(setting) (&(setting)->_string)
#else
#define pgraft_string_part(setting) ((struct config_string *) (setting))
#endif

/* Returns the array of all settings, and its length in *n. */
static inline struct config_generic **
pgraft_guc_all(int *n)
{
#if PG_VERSION_NUM >= 160000
	return get_guc_variables(n);
#else
	*n = GetNumConfigOptions();
	return get_guc_variables();
#endif
}

/*
 * Calls a function for at least each setting that does not have its default.  16 made the array of all
 * settings expensive, but links these in a ring.  Its head is the one node that belongs to no setting.
 */
static inline void
pgraft_guc_visit_changed(void (*visit) (struct config_generic *setting))
{
	int			n;
#if PG_VERSION_NUM >= 160000
	static dlist_node *head = NULL;

	if (head == NULL)
	{
		struct config_generic **settings = pgraft_guc_all(&n);
		int			i;

		head = &pgraft_guc_find("data_directory")->nondef_link;
		do
		{
			head = head->prev;
			i = 0;
			while (i < n && head != &settings[i]->nondef_link)
				i++;
		} while (i < n);
	}
	for (dlist_node *node = head->next; node != head; node = node->next)
		visit(dlist_container(struct config_generic, nondef_link, node));
#else
	struct config_generic **settings = pgraft_guc_all(&n);

	for (int i = 0; i < n; i++)
		visit(settings[i]);
#endif
}
#endif							/* GUC_TABLES_H */

#ifdef GUC_H
/* Replaces a string value in a check hook, with the allocator of this PostgreSQL version. */
static inline void
pgraft_replace_setting(char **value, const char *text)
{
#if PG_VERSION_NUM >= 160000
	guc_free(*value);
	*value = guc_strdup(LOG, text);
#else
	free(*value);
	*value = strdup(text);
#endif
}
#endif							/* GUC_H */

/*
 * Takes a process structure out of the list of the free ones for walsenders, which 16
 * made a dlist.  The includer includes proc.h.
 */
#if PG_VERSION_NUM >= 160000
#define pgraft_drop_free_walsender() \
	((void) dlist_pop_head_node(&ProcGlobal->walsenderFreeProcs))
#else
#define pgraft_drop_free_walsender() \
	(ProcGlobal->walsenderFreeProcs = (PGPROC *) ProcGlobal->walsenderFreeProcs->links.next)
#endif

/*
 * 16 gave an archive module a state, which is the first argument of each callback.  It also made
 * archive_command and archive_library exclude each other.
 */
#if PG_VERSION_NUM >= 160000
#include "archive/shell_archive.h"

typedef struct PgraftArchiveModule
{
	ArchiveModuleCallbacks callbacks;
	ArchiveModuleState state;
} PgraftArchiveModule;

#define PGRAFT_ARCHIVE_SETTINGS_EXCLUDE true
#define PGRAFT_ARCHIVE_STATE_ONLY ArchiveModuleState *state pg_attribute_unused()
#define PGRAFT_ARCHIVE_STATE_AND PGRAFT_ARCHIVE_STATE_ONLY,
#define PGRAFT_ARCHIVE_STATE_OF(module) (&(module)->state)
#define PGRAFT_ARCHIVE_MODULE_INIT const ArchiveModuleCallbacks *_PG_archive_module_init(void)
#define pgraft_return_archive_callbacks(own) return (own)
#define pgraft_archive_file(module, file, path) \
	(module)->callbacks.archive_file_cb(&(module)->state, file, path)

/* Initializes an archive module, and stores its callbacks. */
static inline void
pgraft_start_archive_module(PgraftArchiveModule *module, ArchiveModuleInit init)
{
	memset(module, 0, sizeof(*module));
	module->callbacks = *init();
	if (module->callbacks.startup_cb != NULL)
		module->callbacks.startup_cb(&module->state);
}
#else
#include "postmaster/pgarch.h"

typedef struct PgraftArchiveModule
{
	ArchiveModuleCallbacks callbacks;
} PgraftArchiveModule;

extern PGDLLEXPORT void _PG_archive_module_init(ArchiveModuleCallbacks *callbacks);

#define PGRAFT_ARCHIVE_SETTINGS_EXCLUDE false
#define PGRAFT_ARCHIVE_STATE_ONLY void
#define PGRAFT_ARCHIVE_STATE_AND
#define PGRAFT_ARCHIVE_STATE_OF(module)
#define PGRAFT_ARCHIVE_MODULE_INIT void _PG_archive_module_init(ArchiveModuleCallbacks *callbacks)
#define pgraft_return_archive_callbacks(own) (*callbacks = *(own))
#define pgraft_archive_file(module, file, path) (module)->callbacks.archive_file_cb(file, path)

/* Initializes an archive module, and stores its callbacks. */
static inline void
pgraft_start_archive_module(PgraftArchiveModule *module, ArchiveModuleInit init)
{
	memset(module, 0, sizeof(*module));
	init(&module->callbacks);
}
#endif

/* ExecutorRun: 18 removed execute_once.  The includer includes executor.h. */
#if PG_VERSION_NUM >= 180000
#define PGRAFT_EXECUTOR_RUN_PARAMETERS \
	QueryDesc *query, ScanDirection direction, uint64 count
#define PGRAFT_EXECUTOR_RUN_ARGUMENTS query, direction, count
#else
#define PGRAFT_EXECUTOR_RUN_PARAMETERS \
	QueryDesc *query, ScanDirection direction, uint64 count, bool execute_once
#define PGRAFT_EXECUTOR_RUN_ARGUMENTS query, direction, count, execute_once
#endif

/* 19 gives the planner the state of EXPLAIN.  The includer includes planner.h. */
#if PG_VERSION_NUM >= 190000
#define PGRAFT_PLANNER_PARAMETERS \
	Query *query, const char *text, int options, ParamListInfo parameters, struct ExplainState *explain
#define PGRAFT_PLANNER_ARGUMENTS query, text, options, parameters, explain
#else
#define PGRAFT_PLANNER_PARAMETERS Query *query, const char *text, int options, ParamListInfo parameters
#define PGRAFT_PLANNER_ARGUMENTS query, text, options, parameters
#endif

/* 18 has several groups of fast-path locks.  The includer includes proc.h. */
#if PG_VERSION_NUM >= 180000
#define pgraft_fast_path_groups() FastPathLockGroupsPerBackend
#define pgraft_fast_path_bits(group) (MyProc->fpLockBits[group])
#else
#define FP_LOCK_SLOTS_PER_GROUP FP_LOCK_SLOTS_PER_BACKEND
#define pgraft_fast_path_groups() 1
#define pgraft_fast_path_bits(group) (MyProc->fpLockBits)
#endif

/*
 * The shared memory of xlog.c, or NULL where its size is unknown.  The includer includes xlog.h and
 * shmem.h.
 */
#if PG_VERSION_NUM >= 190000
#define pgraft_xlog_shmem(found) ((void) (found), NULL)
#else
#define pgraft_xlog_shmem(found) ShmemInitStruct("XLOG Ctl", XLOGShmemSize(), (found))
#endif

/* 18 looks for the library "$libdir/NAME" of a function in dynamic_library_path. */
#define PGRAFT_SEARCHES_FOR_LIBDIR (PG_VERSION_NUM >= 180000)

/* 17 has renamed the counters of transactions.  The includer includes transam.h. */
#if PG_VERSION_NUM >= 170000
#define PgraftTransamVariables TransamVariables
#else
#define PgraftTransamVariables ShmemVariableCache
#endif

/* 19 gives the callbacks of the system cache an enum.  The includer includes syscache.h. */
#if PG_VERSION_NUM >= 190000
#define PgraftCacheId SysCacheIdentifier
#else
#define PgraftCacheId int
#endif

/* post_parse_analyze_hook: 19 made the last argument const.  The includer includes analyze.h. */
#if PG_VERSION_NUM >= 190000
#define PGRAFT_ANALYSIS_PARAMETERS ParseState *state, Query *query, const JumbleState *jumble
#else
#define PGRAFT_ANALYSIS_PARAMETERS ParseState *state, Query *query, JumbleState *jumble
#endif

/* 17 returns the number of bytes that the client has sent ahead.  The includer includes libpq.h. */
#if PG_VERSION_NUM >= 170000
#define pgraft_has_buffered_input() (pq_buffer_remaining_data() > 0)
#else
#define pgraft_has_buffered_input() pq_buffer_has_data()
#endif

/* 18 added a function that reads a sequence.  The includer includes fmgroids.h. */
#if PG_VERSION_NUM >= 180000
#define PGRAFT_SEQUENCE_DATA_FUNCTION F_PG_GET_SEQUENCE_DATA
#else
#define PGRAFT_SEQUENCE_DATA_FUNCTION InvalidOid
#endif

/* The session's replication origin or 0, which 19 moved into a structure.  The includer includes origin.h. */
#if PG_VERSION_NUM >= 190000
#define pgraft_session_origin() (replorigin_xact_state.origin)
#else
#define pgraft_session_origin() replorigin_session_origin
#endif

/* This process's log_min_messages, which 19 keeps for each type of process.  The includer includes guc.h. */
#if PG_VERSION_NUM >= 190000
#define pgraft_log_min_messages (log_min_messages[MyBackendType])
#else
#define pgraft_log_min_messages log_min_messages
#endif

/* 19 renamed the flag. */
#if PG_VERSION_NUM < 190000
#define CHECKPOINT_FAST CHECKPOINT_IMMEDIATE
#endif

/* 19 gives a reason when it finds none.  The includer includes xlogreader.h. */
#if PG_VERSION_NUM >= 190000
#define pgraft_find_next_record(reader, from) \
	XLogFindNextRecord((reader), (from), &(char *) {NULL})
#else
#define pgraft_find_next_record(reader, from) XLogFindNextRecord((reader), (from))
#endif

/* What a handler hands on to another: 19 added who sent the signal. */
#if PG_VERSION_NUM >= 190000
#define PGRAFT_SIGNAL_ARGUMENTS postgres_signal_arg, pg_siginfo
#define pgraft_ignore_signal() ((void) postgres_signal_arg, (void) pg_siginfo)
#else
#define PGRAFT_SIGNAL_ARGUMENTS postgres_signal_arg
#define pgraft_ignore_signal() ((void) postgres_signal_arg)
#define PG_SIG_IGN SIG_IGN
#endif

/* 19 also requests the sender's position.  The includer includes walreceiver.h. */
#if PG_VERSION_NUM >= 190000
#define PGRAFT_IDENTIFY_SYSTEM_PARAMETERS \
	WalReceiverConn *connection, TimeLineID *timeline, XLogRecPtr *position
#define PGRAFT_IDENTIFY_SYSTEM_ARGUMENTS connection, timeline, position
#else
#define PGRAFT_IDENTIFY_SYSTEM_PARAMETERS WalReceiverConn *connection, TimeLineID *timeline
#define PGRAFT_IDENTIFY_SYSTEM_ARGUMENTS connection, timeline
#endif

/* Recovery has asked this session to end its query.  The includer includes proc.h. */
#if PG_VERSION_NUM >= 190000
#define pgraft_is_in_conflict(session) \
	(pg_atomic_read_u32(&unconstify(PGPROC *, (session))->pendingRecoveryConflicts) != 0)
#else
#define pgraft_is_in_conflict(session) ((session)->recoveryConflictPending)
#endif

/* 19 names a tranche when it is made; before, each process did.  The includer includes lwlock.h. */
#if PG_VERSION_NUM >= 190000
#define pgraft_new_tranche(name) LWLockNewTrancheId(name)
#define pgraft_name_tranche(id, name) ((void) 0)
#else
#define pgraft_new_tranche(name) LWLockNewTrancheId()
#define pgraft_name_tranche(id, name) LWLockRegisterTranche((id), (name))
#endif

/*
 * 16 added include directives and regular expressions to pg_hba.conf.  Its tokenizer needs the
 * memory context that open_auth_file() creates.  The includer includes hba.h, fd.h and guc.h.
 */
#if PG_VERSION_NUM >= 160000
#define PGRAFT_HBA_HAS_REGEX true
#define pgraft_file_of_tokens(line) ((line)->file_name)
#define pgraft_file_of_rule(rule) ((rule)->sourcefile)
#define pgraft_tokenize_auth_file(path, file, lines) \
	(FreeFile(open_auth_file((path), ERROR, 0, NULL)), *(lines) = NIL, \
	 tokenize_auth_file((path), (file), (lines), DEBUG3, 0))
#else
#define PGRAFT_HBA_HAS_REGEX false
#define pgraft_file_of_tokens(line) HbaFileName
#define pgraft_file_of_rule(rule) HbaFileName
#define pgraft_tokenize_auth_file(path, file, lines) \
	((void) tokenize_auth_file((path), (file), (lines), DEBUG3))
#endif

#if PG_VERSION_NUM >= 160000
#define pgraft_database_aclcheck(database, role, mode) \
	object_aclcheck(DatabaseRelationId, database, role, mode)
#define pgraft_function_aclcheck(function, role, mode) \
	object_aclcheck(ProcedureRelationId, function, role, mode)
#else
#define pgraft_database_aclcheck(database, role, mode) pg_database_aclcheck(database, role, mode)
#define pgraft_function_aclcheck(function, role, mode) pg_proc_aclcheck(function, role, mode)
#endif

/* 16 renamed the fields of a table's statistics.  The includer includes pgstat.h. */
#if PG_VERSION_NUM >= 160000
#define pgraft_pending_count(table, name) ((table)->pgstat_info->counts.name)
#define pgraft_live_rows(entry) ((entry)->live_tuples)
#define pgraft_dead_rows(entry) ((entry)->dead_tuples)
#define pgraft_unvacuumed_rows(entry) ((entry)->ins_since_vacuum)
#define pgraft_unanalyzed_rows(entry) ((entry)->mod_since_analyze)
#define pgraft_vacuumed_at(entry) Max((entry)->last_vacuum_time, (entry)->last_autovacuum_time)
#define pgraft_analyzed_at(entry) Max((entry)->last_analyze_time, (entry)->last_autoanalyze_time)
#else
#define pgraft_pending_count(table, name) ((table)->pgstat_info->t_counts.t_##name)
#define pgraft_live_rows(entry) ((entry)->n_live_tuples)
#define pgraft_dead_rows(entry) ((entry)->n_dead_tuples)
#define pgraft_unvacuumed_rows(entry) ((entry)->inserts_since_vacuum)
#define pgraft_unanalyzed_rows(entry) ((entry)->changes_since_analyze)
#define pgraft_vacuumed_at(entry) Max((entry)->vacuum_timestamp, (entry)->autovac_vacuum_timestamp)
#define pgraft_analyzed_at(entry) Max((entry)->analyze_timestamp, (entry)->autovac_analyze_timestamp)
#endif

/* 16 renamed the address of a relation's files. */
#if PG_VERSION_NUM < 160000
#define RelFileLocator RelFileNode
#endif

/*
 * Buffers, for those who include buf_internals.h first.  16 renamed relfilenode, and 19 widened the state.
 * 19 also has no list of free buffers: the clock sweep reaches the last buffer before it evicts a page.
 */
#ifdef BUFMGR_INTERNALS_H
#if PG_VERSION_NUM >= 160000
#include "utils/relfilenumbermap.h"
#define PGRAFT_FORK_OF_TAG(tag) (tag)->dbOid, (tag)->spcOid, BufTagGetRelNumber(tag), BufTagGetForkNum(tag)
#else
#include "utils/relfilenodemap.h"
#define RelidByRelfilenumber RelidByRelfilenode
#define PGRAFT_FORK_OF_TAG(tag) \
	(tag)->rnode.dbNode, (tag)->rnode.spcNode, (tag)->rnode.relNode, (tag)->forkNum
#endif
#if PG_VERSION_NUM >= 190000
typedef uint64 PgraftBufferState;
#define pgraft_buffer_state(header) pg_atomic_read_u64(&(header)->state)
#define pgraft_swap_buffer_state(header, old, new) pg_atomic_compare_exchange_u64(&(header)->state, old, new)
#define pgraft_has_free_buffer() \
	((pgraft_buffer_state(GetBufferDescriptor(NBuffers - 1)) & BM_TAG_VALID) == 0)
#else
typedef uint32 PgraftBufferState;
#define pgraft_buffer_state(header) pg_atomic_read_u32(&(header)->state)
#define pgraft_swap_buffer_state(header, old, new) pg_atomic_compare_exchange_u32(&(header)->state, old, new)
#define pgraft_has_free_buffer() have_free_buffer()
#endif
#endif							/* BUFMGR_INTERNALS_H */

/* The palloc'd path of a permanent relation's fork, which 18 returns by value.  -1 stands for no backend. */
#if PG_VERSION_NUM >= 180000
#define pgraft_relation_path(database, tablespace, file, fork) \
	pstrdup(GetRelationPath(database, tablespace, file, -1, fork).str)
#else
#define pgraft_relation_path(database, tablespace, file, fork) \
	GetRelationPath(database, tablespace, file, -1, fork)
#endif

#if PG_VERSION_NUM >= 170000
#include "postmaster/walsummarizer.h"
#endif

/* Returns the pid of the WAL summarizer, which 17 added, or 0.  Sets *position to how far it has read. */
static inline int
pgraft_summarizer_pid(uint64 *position)
{
	int			pid = 0;
#if PG_VERSION_NUM >= 170000
	TimeLineID	timeline;
	XLogRecPtr	summarized;

	GetWalSummarizerState(&timeline, &summarized, position, &pid);
#else
	*position = 0;
#endif
	return Max(pid, 0);
}

/* 18 has pg_noreturn in its place. */
#ifndef pg_attribute_noreturn
#define pg_attribute_noreturn() __attribute__((noreturn))
#endif

#endif							/* FRONTEND */

/* Whether pg_control records the signedness of char, which pg_trgm then uses on each platform. */
#define PGRAFT_RECORDS_CHAR (PG_VERSION_NUM >= 180000)

#endif							/* PGRAFT_COMPAT_H */
