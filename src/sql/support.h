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

/* ERROR 22004 when argument n is NULL; name is its SQL name. */
extern void pgraft_argument_required(FunctionCallInfo fcinfo, int n, const char *name);

extern raft_id pgraft_argument_node_id(FunctionCallInfo fcinfo, int n);
extern unsigned int pgraft_argument_port(FunctionCallInfo fcinfo, int n);
extern int	pgraft_argument_role(FunctionCallInfo fcinfo, int n);
extern void pgraft_argument_address(FunctionCallInfo fcinfo, int n, char *address);
extern int	pgraft_role_of_text(const char *role);

/* ERROR 22023 unless it can be an address or a name of less than `size` bytes. */
extern void pgraft_check_plain_text(const char *value, const char *name, size_t size);

/* NULL gives "", the host's default. */
extern void pgraft_argument_name(FunctionCallInfo fcinfo, int n, char *name);

/* NULL gives pgraft.request_timeout. */
extern int	pgraft_argument_timeout(FunctionCallInfo fcinfo, int n);

extern const Interval *pgraft_argument_interval(FunctionCallInfo fcinfo, int n, const char *name);

/* Rounded up. */
extern double pgraft_milliseconds(const Interval *span);

/* When the interval "timeout" is over, by pgraft_monotonic_ms(). */
extern raft_time pgraft_argument_deadline(FunctionCallInfo fcinfo, int n);

extern PgraftBytes pgraft_argument_key(FunctionCallInfo fcinfo, int n, const char *name,
									   bool may_be_empty);
extern PgraftBytes pgraft_argument_text(FunctionCallInfo fcinfo, int n, const char *name);
extern PgraftBytes pgraft_argument_bytea(FunctionCallInfo fcinfo, int n, const char *name);

/* ERROR unless it can be the key of a client, or unless a command can have so many bytes. */
extern void pgraft_check_key(PgraftText key, const char *name);
extern void pgraft_check_size(size_t length, const char *name);

/* A bytea that holds UTF-8 text, whatever the database's encoding is.  Other bytes are an ERROR. */
extern PgraftBytes pgraft_argument_utf8(FunctionCallInfo fcinfo, int n, const char *name);
extern PgraftBytes pgraft_argument_utf8_key(FunctionCallInfo fcinfo, int n, const char *name);

/* true = linearizable, false = local; anything else is an ERROR */
extern bool pgraft_argument_consistency(FunctionCallInfo fcinfo, int n);

/* UTF-8 to text in the database's encoding; ERROR when it has no such character. */
extern text *pgraft_utf8_to_text(const char *data, size_t length);

/* The same, NULL instead of the ERROR, and for bytes that are not text at all. */
extern text *pgraft_bytes_to_text_or_null(const char *data, size_t length);

/* Refused in parallel workers: a plan may run a worker's part twice. */
extern void pgraft_refuse_parallel(void);

/* ERROR unless this member's store can be read; first, when linearizable, waits
 * until it has everything that was committed before the call. */
extern void pgraft_prepare_read(bool linearizable);

/* Like a linearizable pgraft_prepare_read().  Returns the applied index that it has waited for. */
extern uint64 pgraft_await_committed(void);

/* ERROR in a transaction that is read-only.  The function's name is without "pgraft_". */
extern void pgraft_refuse_read_only(const char *function);

/* Before a change of members or roles: ERROR without preloading, in parallel, or if read-only. */
extern void pgraft_require_may_change(void);

/* Proposes; the worker answers once this member has applied it. */
extern PgraftCall pgraft_propose(const PgraftCommand *command);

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

extern void pgraft_row_begin(PgraftRow *row);
extern void pgraft_row_null(PgraftRow *row);
extern void pgraft_row_bool(PgraftRow *row, bool value);
extern void pgraft_row_int(PgraftRow *row, int value);
extern void pgraft_row_u64(PgraftRow *row, uint64 value);

/* NULL for zero, where zero means unknown or none */
extern void pgraft_row_id(PgraftRow *row, uint64 value);
extern void pgraft_row_lsn(PgraftRow *row, uint64 lsn);
extern void pgraft_row_float(PgraftRow *row, double value);

/* NULL for NULL and for "" */
extern void pgraft_row_string(PgraftRow *row, const char *value);
extern void pgraft_row_datum(PgraftRow *row, Datum value);

/* NULL for 0 */
extern void pgraft_row_timestamp(PgraftRow *row, TimestampTz value);

/* Of a set-returning function that called InitMaterializedSRF(). */
extern void pgraft_row_store(PgraftRow *row, FunctionCallInfo fcinfo);

/* Of a function that returns one row. */
extern Datum pgraft_row_result(PgraftRow *row, FunctionCallInfo fcinfo);

/*
 * ---- snapshot.c: the statement's snapshot no longer holds up replay, if this call is the whole
 * statement.  The caller must read no table afterwards. ----
 */
extern void pgraft_release_snapshot(FunctionCallInfo fcinfo);

/* In a procedure: commits, or raises an ERROR inside a transaction block. */
extern void pgraft_commit_before_wait(FunctionCallInfo fcinfo, const char *procedure);

/* The same, but it also works in a transaction block that has no snapshot besides that of the CALL. */
extern void pgraft_drop_snapshots_before_wait(FunctionCallInfo fcinfo, const char *procedure);

/* ---- privileges.c ---- */

/* Returns whether a function that the user may execute gives all keys to read. */
extern bool pgraft_has_all_keys(Oid function, Oid user);

/* Returns whether the caller has this function of that role by more than a routine grant. */
extern bool pgraft_may_act_as(FunctionCallInfo fcinfo, const char *role);

/*
 * Raises an ERROR otherwise.  Each function of pgraft_admin, pgraft_writer and pgraft_proxy begins with this,
 * unless it calls pgraft_access_to_write().
 */
extern void pgraft_require_role(FunctionCallInfo fcinfo, const char *role);

/* Returns a number that changes with each function and role, and is never 0. */
extern uint64 pgraft_catalog_changes(void);

/* ---- kv_list.c: makes entries the rows of a function that called InitMaterializedSRF() ---- */
extern PgraftKvReader pgraft_row_reader(FunctionCallInfo fcinfo, bool want_values);

/* The same with keys and values as bytea, in UTF-8. */
extern PgraftKvReader pgraft_bytes_reader(FunctionCallInfo fcinfo);

/* ---- health.c: what each other member that is there says is out of order with it ---- */
typedef void (*PgraftReportReader) (FunctionCallInfo fcinfo, uint32 id, const char *text);
extern void pgraft_each_report(FunctionCallInfo fcinfo, PgraftReportReader reader);

/* ---- ha.c ---- */
/* Microseconds from the Unix epoch to PostgreSQL's. */
#define PGRAFT_UNIX_EPOCH_OFFSET \
	((int64) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * SECS_PER_DAY * USECS_PER_SEC)

/* Returns a palloc'd copy of the cluster document. */
extern PgraftHaDocument *pgraft_copy_document(void);

/* The same, but raises an ERROR outside HA mode, and before the cluster's first primary. */
extern PgraftHaDocument *pgraft_require_document(void);

/* Returns whether this server is a primary that accepts writes now. */
extern bool pgraft_is_working_primary(void);

#endif							/* PGRAFT_SQL_SUPPORT_H */
