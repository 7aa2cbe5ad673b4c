/*-------------------------------------------------------------------------
 *
 * pools.h
 *	  What a backend does as part of a proxy's pool.  See src/proxy/README.md.
 *
 * Each pgraft_start_...() function installs hooks in the calling backend only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POOLS_H
#define PGRAFT_POOLS_H

#include "nodes/parsenodes.h"
#include "utils/plancache.h"

/* What PgBouncer carries from backend to backend for a client.  A new client's tag is all zeros. */
typedef struct PgraftClientTag
{
	uint32		owner;			/* identifies its named statements */
	uint8		described[20];	/* Bloom filter of the changed result types
								 * that it has been sent */
} PgraftClientTag;

/* ---- src/proxy/pool_messages.c ---- */

/* Starts all mechanisms of a pool in this mode.  Must be called in a transaction. */
extern void pgraft_start_pooling(bool transaction_mode);

/* ---- src/proxy/lost_proxy.c ---- */

/* Shortens the defaults of this session's TCP keepalives, and starts to check its connection. */
extern void pgraft_start_connection_check(void);

/* Starts the timer of that check again if an error has canceled it. */
extern void pgraft_resume_connection_check(void);

/* ---- src/proxy/lasting_state.c ---- */

/* Starts to detect what DISCARD ALL cannot reset.  The present state counts as clean. */
extern void pgraft_start_lasting_state_detection(void);

/* Notes that the client runs LOAD. */
extern void pgraft_note_loaded_library(void);

/* Returns whether DISCARD ALL may leave something that the next client would notice. */
extern bool pgraft_has_lasting_state(void);

/* ---- src/proxy/startup_checks.c ---- */

/* Acts on PGRAFT_STARTUP_CHECKS. */
extern void pgraft_start_startup_checks(void);

/* Notes that the current query ends a client. */
extern void pgraft_restart_startup_checks(void);

/* Returns whether a SET of PgBouncer has a token, which means that the client has passed no value. */
extern bool pgraft_sets_startup_token(VariableSetStmt *statement);

/* Returns whether a PgBouncer that cannot track the marker applies a client's settings with this query. */
extern bool pgraft_is_unmarked_startup_query(const char *query);

/* Raises an error if PgBouncer has skipped a startup value.  Takes the list of its SET statements. */
extern void pgraft_check_startup_settings(List *statements);

/*
 * Sends what is due before a ReadyForQuery.  Returns whether this is a new session that can check only a
 * client that has logged in before it.
 */
extern bool pgraft_advance_startup_checks(void);

/* ---- src/proxy/client_tag.c ---- */

/* The tag of the current client.  Changes reach PgBouncer with pgraft_report_client_tag(). */
extern PgraftClientTag pgraft_client_tag;

/* Sets pgraft_client_tag if this is the statement by which PgBouncer passes a tag.  Returns whether it is. */
extern bool pgraft_read_client_tag(const Node *statement);

/* Notes that a ParameterStatus with this name is sent, which may overwrite PgBouncer's copy of the tag. */
extern void pgraft_note_parameter_status(const char *name);

/* Returns whether PgBouncer's copy of the tag is out of date. */
extern bool pgraft_client_tag_has_changed(void);

/* Sends the tag to PgBouncer. */
extern void pgraft_report_client_tag(void);

/* ---- src/proxy/unnamed_statement.c ---- */

/* Records a statement that has just been parsed if it is the unnamed one.  Returns whether it is. */
extern bool pgraft_track_unnamed(CachedPlanSource *statement);

/* Notes that the client has sent a Bind or received an error. */
extern void pgraft_stop_awaiting_bind(void);

/*
 * Returns whether the backend must keep its client for the unnamed statement, at the end of a
 * transaction.  If not, it makes that statement unusable.
 */
extern bool pgraft_pin_or_expire_unnamed(void);

/* ---- src/proxy/named_statements.c ---- */

/* Returns the statement that was saved in the plan cache last. */
extern CachedPlanSource *pgraft_last_saved_statement(void);

/* Returns whether PgBouncer has named this statement, which a Parse message has just created. */
extern bool pgraft_is_pooler_statement(const CachedPlanSource *statement);

/* Records a statement that the current client has named. */
extern void pgraft_track_named(CachedPlanSource *statement);

/* Makes the client's tag identify its named statements, before the backend returns to the pool. */
extern void pgraft_tag_named_statements(void);

/* Hides the named statements of the previous client, and restores those of the current one. */
extern void pgraft_switch_named_statements(void);

/* Prepares an empty statement with this name unless the name exists. */
extern void pgraft_ensure_statement(const char *name);

/* ---- src/proxy/parameter_types.c ---- */

/* Notes the encoding in which the client's next request is read. */
extern void pgraft_note_encoding(void);

/* Returns the parameter types of the current Parse message, in the statement's context.  0 = inferred. */
extern Oid *pgraft_declared_parameters(const CachedPlanSource *source);

/* Replaces the inferred parameter types if the old ones could alter values.  Returns whether it did. */
extern bool pgraft_update_parameters(CachedPlanSource *source, const Oid *declared);

/* ---- src/proxy/result_types.c ---- */

/* Lets the result type of one of PgBouncer's statements change from now on. */
extern void pgraft_track_result_type(CachedPlanSource *statement);

/* Records the result type of a statement that has been analyzed again.  Call it before each message. */
extern void pgraft_finish_reanalysis(void);

/* Notes that a statement is about to be described. */
extern void pgraft_note_describe(void);

/* Notes that the statement in debug_query_string has been bound. */
extern void pgraft_note_bind(void);

/* Records that the client is sent the result type of the statement that was described or bound last. */
extern void pgraft_note_row_description(void);

/* Raises an error if the client has an outdated description of the rows that it is about to get. */
extern void pgraft_check_result_type(void);

/* Removes the result types from the client's tag once no change is recent. */
extern void pgraft_expire_described_types(void);

/* ---- src/proxy/session_state.c ---- */

/* Starts to detect session state.  Must be called in a transaction. */
extern void pgraft_start_state_detection(void);

/* Notes a utility statement that is about to run, and may create session state. */
extern void pgraft_note_utility(const Node *statement);

/* Reports the session state that the last transaction has left. */
extern void pgraft_report_session_state(void);

/* ---- src/shared/result_changes.c ---- */

/* Returns the size of the table of result types in shared memory. */
extern Size pgraft_result_changes_shmem_size(void);

/* Creates that table, or attaches to it. */
extern void pgraft_result_changes_create_shmem(void);

/*
 * Records a statement's result type.  Both are given as hashes.  old_type is the caller's previous
 * one, or the same for a new statement.
 */
extern void pgraft_record_result_type(uint64 statement, uint32 old_type, uint32 type);

/* Returns whether the statement's result type has changed within the last hour. */
extern bool pgraft_result_type_changed(uint64 statement);

/* Returns a number that differs after each change of the statement's result type by DDL. */
extern uint32 pgraft_result_generation(uint64 statement);

/* Returns whether any statement's result type has changed within the last hour. */
extern bool pgraft_any_result_type_changed(void);

#endif							/* PGRAFT_POOLS_H */
