/*-------------------------------------------------------------------------
 *
 * support.h
 *	  Functions that the SQL functions share: arguments, encodings, rows.
 *
 * The functions in this directory run in backends.  They use only shared memory, no
 * tables and no transactions.  So they work on a standby, and a rollback does not undo
 * their effects.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SQL_SUPPORT_H
#define PGRAFT_SQL_SUPPORT_H

#include "fmgr.h"
#include "funcapi.h"

#include "pgraft/audit.h"
#include "pgraft/command.h"
#include "pgraft/ha_document.h"
#include "pgraft/shmem.h"
#include "pgraft/state_machine.h"

/* Bytes in UTF-8 (or raw, of a bytea), NUL-terminated, palloc'd. */
typedef struct PgraftBytes
{
	char	   *data;
	uint32		length;
} PgraftBytes;

/*
 * Returns whether argument n is there and not NULL.  A database may have the declaration of an
 * older release, which lacks the later arguments.  So call this instead of PG_ARGISNULL().
 */
static inline bool
pgraft_has_argument(FunctionCallInfo fcinfo, int n)
{
	return n < PG_NARGS() && !PG_ARGISNULL(n);
}

/* Raises error 22004 if argument n is null.  `name` is its name in SQL. */
extern void pgraft_argument_required(FunctionCallInfo fcinfo, int n, const char *name);

/* Returns a node id.  Raises an error unless it is positive. */
extern raft_id pgraft_argument_node_id(FunctionCallInfo fcinfo, int n);

/* Returns a port.  Raises an error unless it is from 1 to 65535. */
extern unsigned int pgraft_argument_port(FunctionCallInfo fcinfo, int n);

/* Returns a member's role, as pgraft_role_of_text() does. */
extern int	pgraft_argument_role(FunctionCallInfo fcinfo, int n);

/* Checks an address, and copies it into RAFT_ADDRESS_SIZE bytes. */
extern void pgraft_argument_address(FunctionCallInfo fcinfo, int n, char *address);

/* Returns the role for "voter", "learner" or "witness".  Raises an error for any other text. */
extern int	pgraft_role_of_text(const char *role);

/* Raises error 22023 unless the value is a valid address or name of less than `size` bytes. */
extern void pgraft_check_plain_text(const char *value, const char *name, size_t size);

/*
 * Checks a member's name, and copies it into RAFT_NAME_SIZE bytes.  Null gives "", which means the
 * default.
 */
extern void pgraft_argument_name(FunctionCallInfo fcinfo, int n, char *name);

/* Returns a timeout in milliseconds.  Null gives pgraft.request_timeout. */
extern int	pgraft_argument_timeout(FunctionCallInfo fcinfo, int n);

/* Returns an interval, which must not be null. */
extern const Interval *pgraft_argument_interval(FunctionCallInfo fcinfo, int n, const char *name);

/* Returns an interval in milliseconds, rounded up. */
extern double pgraft_milliseconds(const Interval *span);

/* Returns when the interval "timeout" will have passed, by pgraft_monotonic_ms(). */
extern raft_time pgraft_argument_deadline(FunctionCallInfo fcinfo, int n);

/* Returns a key or a prefix in UTF-8.  Raises an error if its length is invalid. */
extern PgraftBytes pgraft_argument_key(FunctionCallInfo fcinfo, int n, const char *name,
									   bool may_be_empty);

/* Returns a text in UTF-8.  Raises an error if it is null or too large for a command. */
extern PgraftBytes pgraft_argument_text(FunctionCallInfo fcinfo, int n, const char *name);

/* Returns a bytea.  Raises an error if it is null or too large for a command. */
extern PgraftBytes pgraft_argument_bytea(FunctionCallInfo fcinfo, int n, const char *name);

/* Raises an error unless this can be a client's key. */
extern void pgraft_check_key(PgraftText key, const char *name);

/* Raises an error if an argument of this length cannot fit into a command. */
extern void pgraft_check_size(size_t length, const char *name);

/*
 * Returns a bytea, and raises an error unless it is valid UTF-8.  The database's encoding does not
 * matter.
 */
extern PgraftBytes pgraft_argument_utf8(FunctionCallInfo fcinfo, int n, const char *name);

/* Does the same for a key, and also checks its length. */
extern PgraftBytes pgraft_argument_utf8_key(FunctionCallInfo fcinfo, int n, const char *name);

/* Returns true for "linearizable" and false for "local".  Raises an error for anything else. */
extern bool pgraft_argument_consistency(FunctionCallInfo fcinfo, int n);

/* Converts UTF-8 to text in the database's encoding.  Raises an error for a character that it lacks. */
extern text *pgraft_utf8_to_text(const char *data, size_t length);

/* Does the same, but returns NULL if the bytes are not valid UTF-8 or cannot be converted. */
extern text *pgraft_bytes_to_text_or_null(const char *data, size_t length);

/* Raises an error in a parallel worker, because a plan may run a worker's part twice. */
extern void pgraft_refuse_parallel(void);

/*
 * Raises an error unless this member's store can be read.  A linearizable read first waits until the
 * store has everything that was committed before the call.
 */
extern void pgraft_prepare_read(bool linearizable);

/* Does what a linearizable pgraft_prepare_read() does, and returns the applied index. */
extern uint64 pgraft_await_committed(void);

/* Raises an error in a read-only transaction.  `function` is the name without "pgraft_". */
extern void pgraft_refuse_read_only(const char *function);

/*
 * Raises an error unless this session may change the cluster: the library is preloaded, and the
 * session is neither parallel nor read-only.
 */
extern void pgraft_require_may_change(void);

/* Proposes a command, and returns the answer once this member has applied it. */
extern PgraftCall pgraft_propose(const PgraftCommand *command);

/* The same for a KV_CAS that the audit trail records if it succeeds.  The record may be NULL. */
extern PgraftCall pgraft_propose_recorded(const PgraftCommand *command, const PgraftAuditRecord *record);

/* ----------------------------------------------------------------
 * Rows: values are added column by column, so that a column without a value is
 * NULL and no position is counted manually.
 * ----------------------------------------------------------------
 */
#define PGRAFT_MAX_COLUMNS 64

typedef struct PgraftRow
{
	int			n;
	Datum		values[PGRAFT_MAX_COLUMNS];
	bool		nulls[PGRAFT_MAX_COLUMNS];
} PgraftRow;

/* Begins an empty row. */
extern void pgraft_row_begin(PgraftRow *row);

/* Adds a null. */
extern void pgraft_row_null(PgraftRow *row);

/* Adds a boolean. */
extern void pgraft_row_bool(PgraftRow *row, bool value);

/* Adds an integer. */
extern void pgraft_row_int(PgraftRow *row, int value);

/* Adds a bigint. */
extern void pgraft_row_u64(PgraftRow *row, uint64 value);

/* Adds a bigint, or null for 0. */
extern void pgraft_row_id(PgraftRow *row, uint64 value);

/* Adds a pg_lsn, or null for an invalid one. */
extern void pgraft_row_lsn(PgraftRow *row, uint64 lsn);

/* Adds a double precision value. */
extern void pgraft_row_float(PgraftRow *row, double value);

/* Adds a text, or null for NULL and "". */
extern void pgraft_row_string(PgraftRow *row, const char *value);

/* Adds a datum of any type. */
extern void pgraft_row_datum(PgraftRow *row, Datum value);

/* Adds a timestamptz, or null for 0. */
extern void pgraft_row_timestamp(PgraftRow *row, TimestampTz value);

/* Adds the row to the result of a set-returning function that has called InitMaterializedSRF(). */
extern void pgraft_row_store(PgraftRow *row, FunctionCallInfo fcinfo);

/* Returns the row as the result of a function with a composite type. */
extern Datum pgraft_row_result(PgraftRow *row, FunctionCallInfo fcinfo);

/* Returns whether the client has sent "SELECT function(arguments)", with this very call. */
extern bool pgraft_is_whole_statement(FunctionCallInfo fcinfo);

/* Stops advertising the session's xmin on a standby, if that is safe. */
extern void pgraft_release_snapshot(FunctionCallInfo fcinfo);

/* Commits within a procedure.  Raises an error inside a transaction block. */
extern void pgraft_commit_before_wait(FunctionCallInfo fcinfo, const char *procedure);

/* Does the same, but also works in a transaction block whose only snapshot is that of the CALL. */
extern void pgraft_drop_snapshots_before_wait(FunctionCallInfo fcinfo, const char *procedure);

/* ---- privileges.c ---- */

/* Returns whether the user has this function of pgraft_reader by more than a routine grant. */
extern bool pgraft_has_all_keys(Oid function, Oid user);

/* Returns whether any GRANT gives the function to the user, also a routine one. */
extern bool pgraft_has_ordinary_grant(Oid function, Oid user);

/* Returns whether the caller has this function of that role by more than a routine grant. */
extern bool pgraft_may_act_as(FunctionCallInfo fcinfo, const char *role);

/*
 * Raises an error unless pgraft_may_act_as() is true.  Each function of pgraft_admin, pgraft_reader,
 * pgraft_writer and pgraft_proxy begins with this, unless it checks keys (pgraft_access()).
 */
extern void pgraft_require_role(FunctionCallInfo fcinfo, const char *role);

/* Returns a number that changes with each function and role, and is never 0. */
extern uint64 pgraft_catalog_changes(void);

/* ---- kv_list.c: makes entries the rows of a function that called InitMaterializedSRF() ---- */

/* Returns a reader that stores each entry as a row. */
extern PgraftKvReader pgraft_row_reader(FunctionCallInfo fcinfo, bool want_values);

/* Returns such a reader with keys and values as bytea, in UTF-8. */
extern PgraftKvReader pgraft_bytes_reader(FunctionCallInfo fcinfo);

/* ---- cluster_hba.c ---- */

/*
 * Returns this member's pg_hba.conf with the first argument as its shared rules.  Raises an error unless they
 * are valid and the user is a superuser.  *stored, unless NULL, is set to their clean text.
 */
extern struct PgraftHbaPlan *pgraft_plan_given_rules(FunctionCallInfo fcinfo, char **stored);

/* ---- health.c: what each other member that is there says is out of order with it ---- */
typedef void (*PgraftReportReader) (FunctionCallInfo fcinfo, uint32 id, const PgraftProblems *problems);

/* Calls the reader with the problem report of each other member that answers. */
extern void pgraft_each_report(FunctionCallInfo fcinfo, PgraftReportReader reader);

/* ---- ha.c ---- */
/* Returns a palloc'd copy of the cluster document. */
extern PgraftHaDocument *pgraft_copy_document(void);

/*
 * Waits until a server that has just started has the current document, for at most pgraft.request_timeout.
 * Call it before a decision that depends on the document.
 */
extern void pgraft_await_document(void);

/* Sleeps between two polls.  Returns false instead once pgraft.request_timeout has passed since `began`. */
extern bool pgraft_keep_polling(raft_time began);

/* Like pgraft_copy_document(), but raises an error outside HA mode and before the first primary. */
extern PgraftHaDocument *pgraft_require_document(void);

/* Returns whether this server is a primary that accepts writes now. */
extern bool pgraft_is_working_primary(void);

/* ---- ha_commands.c ---- */

/* Initializes a command of that kind for the current epoch.  Returns a copy of the document. */
extern PgraftHaDocument *pgraft_begin_ha_command(PgraftHaCommand *command, PgraftHaCommandKind kind);

/* Proposes the command with the result of pgraft_audit(), and raises ERROR if the document refuses it. */
extern void pgraft_propose_ha_command(const PgraftHaDocument *document, const PgraftHaCommand *command,
									  const PgraftAuditRecord *record);

/*
 * Has the target of a switchover (0 = the best candidates) load the primary's pages, and waits for that.
 * Returns early if the epoch ends, the target makes no progress, or it takes too long.
 */
extern void pgraft_await_prewarm(uint64 epoch, uint32 target);

/* Returns the flags (removal.h) that the settings of this session give a removal. */
extern uint64 pgraft_removal_flags(void);

/* Returns those flags in words for the audit trail, or NULL if there are none. */
extern const char *pgraft_describe_removal(void);

/* Raises an error if the member keeps WAL files that the archive has refused, unless a flag is set. */
extern void pgraft_require_no_refused_wal(uint32 member);

#endif							/* PGRAFT_SQL_SUPPORT_H */
