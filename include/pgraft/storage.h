/*-------------------------------------------------------------------------
 *
 * storage.h
 *	  The contract of the crash-safe log, snapshot and identity files
 *	  (src/storage).
 *
 * Who calls what:
 *	- Everything belongs to one thread (the worker's loop), except
 *	  pgraft_storage_execute(), which one flush thread may run for jobs in the
 *	  order in which they were prepared.  execute() touches only the job, the
 *	  storage's write-side fields and files, and calls no PostgreSQL code.
 *	- A job is prepared on the loop (bytes encoded, batch number chosen),
 *	  executed (CRC chained, position chosen, written, fdatasync'ed), completed
 *	  on the loop (index and statistics updated, job freed).
 *	- Entries may be read back (pgraft_storage_read_entries) once their job is
 *	  completed; before that the engine has them in its cache.
 *
 * What survives: after execute() returned PGRAFT_OK, everything in the job
 * survives kill -9 and power loss, atomically: a job is found whole or not at
 * all.  Any other return of execute() is final for this storage: the caller
 * stops the member (a failed fsync is never retried), except
 * PGRAFT_ERR_NO_SPACE, which leaves the files as before the job; the same job
 * may be executed again later.
 *
 * All I/O goes through struct PgraftIo so that the simulator and the tests run
 * this same code on a disk that loses, tears, flips, fills up and fails.
 * malloc/free only; errors in struct PgraftError.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STORAGE_H
#define PGRAFT_STORAGE_H

#include <sys/types.h>

#include "pgraft/error.h"
#include "pgraft/raft.h"

/* ----------------------------------------------------------------
 * I/O vtable.  All paths are absolute or relative to the process; all calls
 * return -1 with errno on failure, like the system call of the same name.
 * ----------------------------------------------------------------
 */
typedef struct PgraftIo PgraftIo;
struct PgraftIo
{
	void	   *context;

	/* flags as open(2); mode 0600; O_CLOEXEC is implied */
	int			(*open) (PgraftIo *io, const char *path, int flags);
	int			(*close) (PgraftIo *io, int fd);
	ssize_t		(*pread) (PgraftIo *io, int fd, void *buffer, size_t n, off_t offset);
	ssize_t		(*pwrite) (PgraftIo *io, int fd, const void *buffer, size_t n, off_t offset);
	int			(*fdatasync) (PgraftIo *io, int fd);
	int			(*fsync) (PgraftIo *io, int fd);	/* file or directory */
	int			(*ftruncate) (PgraftIo *io, int fd, off_t length);
	int			(*size) (PgraftIo *io, int fd, off_t *size);
	int			(*rename) (PgraftIo *io, const char *from, const char *to);
	int			(*unlink) (PgraftIo *io, const char *path);
	int			(*mkdir) (PgraftIo *io, const char *path);	/* mode 0700 */

	/* calls visit(name) for each name but . and .. ; order unspecified */
	int			(*list) (PgraftIo *io, const char *path,
						 void (*visit) (void *arg, const char *name), void *arg);

	/*
	 * What a directory keeps for as long as it lives, and no copy has: inode
	 * and moment of birth in ns, 0 = not known.
	 */
	int			(*identify) (PgraftIo *io, const char *path,
							 unsigned long *birth, unsigned long *inode);

	/* advisory whole-file lock; EWOULDBLOCK when somebody else has it */
	int			(*lock) (PgraftIo *io, int fd);

	/* monotonic microseconds, for the latency statistics only */
	unsigned long (*now_us) (PgraftIo *io);
};

/* Fills in the real system calls.  They retry on EINTR, and never ignore a failed fsync. */
extern void pgraft_io_posix(PgraftIo *io);

/* ----------------------------------------------------------------
 * Identity
 * ----------------------------------------------------------------
 */
typedef struct PgraftIdentity
{
	raft_u64	cluster_uid;	/* random, made by pgraft_init(); 0 = blank */
	raft_id		node_id;
	raft_u64	incarnation;
	raft_u64	member_uid;		/* random, made when this directory was
								 * created */
	char		cluster_id[64]; /* pgraft.cluster_id when the cluster was made */
	int			format_version; /* of the cluster, as far as the member has
								 * applied the log (version.h) */
	raft_id		replaced_by;	/* the member whose cluster continues in the
								 * place of this one; the own id = a restored
								 * cluster does; 0 = none */
	raft_u64	successor;		/* the cluster whose takeover has stopped this
								 * member; 0 = none */
	bool		removed;		/* the member knows that its membership has
								 * ended */
	raft_id		smaller_id;		/* the member with the smallest store, if that
								 * is smaller than this one's; else 0 */
	raft_u64	smaller_bytes;	/* the capacity of that store */
	unsigned int store_size;	/* default of pgraft.max_store_size in MB, or
								 * one of the following */
	struct raft_member inviter; /* the last leader while the member was
								 * joining, without roles; id 0 = none */
} PgraftIdentity;

#define PGRAFT_STORE_SIZE_FORMER 0	/* an older release wrote the file */
#define PGRAFT_STORE_SIZE_UNKNOWN 0xFFFFFFFFU	/* no member has said it yet */

/* ----------------------------------------------------------------
 * Opening
 * ----------------------------------------------------------------
 */
typedef struct PgraftStorage PgraftStorage;

typedef struct PgraftStorageOptions
{
	size_t		segment_bytes;	/* multiple of 4096; 16 MB by default; tests
								 * use small ones */
	int			recycle_segments;	/* how many spare segments are kept ready;
									 * 2 */
	size_t		max_job_bytes;	/* largest encoded batch the host will make */
	int			allows_moved_directory; /* boolean: opens a directory that was
										 * moved or copied */
} PgraftStorageOptions;

/* Fills in the default options. */
extern void pgraft_storage_default_options(PgraftStorageOptions *options);

/*
 * What recovery found, delivered while the log is read once, oldest first:
 * snapshot (if any), then log_start, then hard state and entries as they stand
 * in the log.  An entry at or below the last delivered one truncates first.
 * A callback returns 0, or nonzero to stop with PGRAFT_ERR_CORRUPT.
 */
typedef struct PgraftRecovery
{
	void	   *context;
	int			(*snapshot) (void *context, const struct raft_snapshot_meta *meta);
	int			(*log_start) (void *context, raft_index index, raft_term term);
	int			(*hard_state) (void *context, const struct raft_hard_state *state);
	int			(*entry) (void *context, const struct raft_entry *entry);
	int			(*truncate) (void *context, raft_index from);	/* may be NULL */
} PgraftRecovery;

/*
 * Reads the identity file alone.  PGRAFT_ERR_NOT_FOUND when the directory is
 * absent or blank, PGRAFT_ERR_CLONE, with *identity filled, when the directory is
 * not the one in which the file was written.
 */
extern PgraftErrorCode pgraft_storage_read_identity(PgraftIo *io, const char *directory,
													PgraftIdentity *identity,
													PgraftError *error);

/*
 * Replaces the identity file atomically, and records the directory's current location as the original.
 * The caller must ensure that no other process has it open.
 */
extern PgraftErrorCode pgraft_storage_write_identity(PgraftIo *io, const char *directory,
													 const PgraftIdentity *identity,
													 PgraftError *error);

/*
 * Replaces the identity file, and marks the directory as a copy.  Reading it then gives
 * PGRAFT_ERR_CLONE, wherever it is.
 */
extern PgraftErrorCode pgraft_storage_disown(PgraftIo *io, const char *directory,
											 const PgraftIdentity *identity,
											 PgraftError *error);

/*
 * Moves the state of an ended membership out of the way, to `aside` if that is possible.
 * Otherwise it stays on its disk, and `aside` is changed to where it is.
 */
extern PgraftErrorCode pgraft_storage_set_aside(PgraftIo *io, const char *directory,
												char *aside, size_t aside_size,
												PgraftError *error);

/*
 * Moves the identity, the log and the snapshots into the subdirectory "before-takeover".  The directory
 * is then blank, and keeps its other files.
 */
extern PgraftErrorCode pgraft_storage_set_log_aside(PgraftIo *io, const char *directory, PgraftError *error);

/*
 * Makes a fresh, durable storage directory for `identity` (temp + rename +
 * directory fsync: after a crash it is there whole or not at all).  initial
 * may hold the first log entries and the hard state of a new cluster; then
 * they are durable when this returns.  PGRAFT_ERR_IN_USE when there already is
 * an identity.
 */
extern PgraftErrorCode pgraft_storage_create(PgraftIo *io, const char *directory,
											 const PgraftStorageOptions *options,
											 const PgraftIdentity *identity,
											 const struct raft_hard_state *hard_state,
											 const struct raft_entry *entries,
											 size_t n_entries,
											 PgraftError *error);

/*
 * Locks, checks identity, recovers.  A torn tail is cut (and zeroed durably)
 * and counted in the statistics; damage before the durable end is refused with
 * PGRAFT_ERR_CORRUPT and a message that names file, offset and reason.
 */
extern PgraftErrorCode pgraft_storage_open(PgraftIo *io, const char *directory,
										   const PgraftStorageOptions *options,
										   const PgraftRecovery *recovery,
										   PgraftIdentity *identity,
										   PgraftStorage **storage,
										   PgraftError *error);

/* Flushes what is outstanding, and frees the storage.  The flush thread must have ended. */
extern void pgraft_storage_close(PgraftStorage *storage);

/* ----------------------------------------------------------------
 * Writing
 * ----------------------------------------------------------------
 */
typedef struct PgraftJob PgraftJob;

/*
 * Encodes what an update wants written (truncate_from, chunk, install,
 * hard_state when changed, entries) as one atomic batch.  Copies everything:
 * the update may go away.  Jobs are executed and completed in this order.
 */
extern PgraftErrorCode pgraft_storage_prepare(PgraftStorage *storage,
											  const struct raft_update *update,
											  PgraftJob **job, PgraftError *error);

/* Writes one job, on the flush thread.  It is not flushed if the update had must_sync = 0. */
extern PgraftErrorCode pgraft_storage_execute(PgraftStorage *storage,
											  PgraftJob *job, PgraftError *error);

/* Writes several jobs in order, with a single fdatasync where the format allows it. */
extern PgraftErrorCode pgraft_storage_execute_many(PgraftStorage *storage,
												   PgraftJob **jobs, int n_jobs,
												   PgraftError *error);

/*
 * Creates spare segments in advance, so that no job has to wait for one.  The flush thread may call it
 * when idle.  A full disk is not an error here; any other failure is final, as for
 * pgraft_storage_execute().
 */
extern PgraftErrorCode pgraft_storage_make_ready(PgraftStorage *storage,
												 PgraftError *error);

/*
 * Flushes what pgraft_storage_close() would otherwise have to wait for.  The flush thread may call it
 * as its last action.
 */
extern PgraftErrorCode pgraft_storage_settle(PgraftStorage *storage,
											 PgraftError *error);

/* Records the result of a job, on the event loop, and frees the job. */
extern void pgraft_storage_complete(PgraftStorage *storage, PgraftJob *job);

/* Returns the write epoch of the job's update. */
extern raft_u64 pgraft_job_epoch(const PgraftJob *job);

/* Frees a job that was never executed (shutdown). */
extern void pgraft_job_discard(PgraftJob *job);

/* Returns the encoded size of the job, for statistics and back-pressure. */
extern size_t pgraft_job_bytes(const PgraftJob *job);

/* ----------------------------------------------------------------
 * Reading back (contracts of struct raft_callbacks)
 * ----------------------------------------------------------------
 */

/* Reads log entries from `first` on, within both limits.  Returns a RAFT_* code. */
extern int	pgraft_storage_read_entries(void *storage, raft_index first,
										size_t max_entries, size_t max_bytes,
										struct raft_entry *entries, size_t *n_read);

/* Reads a checksummed piece of a snapshot's data, for a follower.  Returns a RAFT_* code. */
extern int	pgraft_storage_read_snapshot(void *storage, raft_index index,
										 raft_u64 offset, size_t max_bytes,
										 const unsigned char **data, size_t *n_read,
										 raft_u64 *total);

/* Closes the snapshot file that was opened for followers. */
extern void pgraft_storage_release_snapshot(void *storage);

/* ----------------------------------------------------------------
 * Local snapshots
 *
 * begin and publish run on the loop; write, flush and finish (fsync, rename,
 * directory fsync: the slow part) may run on another thread, one at a time, also
 * while the flush thread executes jobs.  flush makes the disk begin early with
 * what finish would otherwise bring all at once; a failure is final.  publish
 * makes the finished snapshot the newest one and frees the writer; the one
 * before is unlinked when the next prepared batch, which names the new one, is
 * durable and completed (a crash before that returns to it).  Then the host calls raft_compact() and
 * pgraft_storage_forget(first_kept), which records the new log start in the
 * next prepared batch and recycles whole segments after that batch is durable.
 * A snapshot installed from the leader (update.install) that is newer wins:
 * publish then drops the older file instead.
 * ----------------------------------------------------------------
 */
typedef struct PgraftSnapshotWriter PgraftSnapshotWriter;

/* Creates a writer and a temporary file for a new snapshot. */
extern PgraftErrorCode pgraft_snapshot_begin(PgraftStorage *storage,
											 const struct raft_snapshot_meta *meta,
											 PgraftSnapshotWriter **writer,
											 PgraftError *error);

/* Appends data to the snapshot. */
extern PgraftErrorCode pgraft_snapshot_write(PgraftSnapshotWriter *writer,
											 const void *data, size_t length,
											 PgraftError *error);

/* Flushes the part of the file that has been written. */
extern PgraftErrorCode pgraft_snapshot_flush(PgraftSnapshotWriter *writer,
											 PgraftError *error);

/* Makes the snapshot durable under its final name. */
extern PgraftErrorCode pgraft_snapshot_finish(PgraftSnapshotWriter *writer,
											  PgraftError *error);

/* Makes a finished snapshot the newest one, unless there is a newer one, and frees the writer. */
extern void pgraft_snapshot_publish(PgraftSnapshotWriter *writer);

/* Removes the snapshot's file and frees the writer.  Call it at any point instead of publishing. */
extern void pgraft_snapshot_abort(PgraftSnapshotWriter *writer);

/* Lets the log begin at first_kept.  The next prepared batch records that. */
extern void pgraft_storage_forget(PgraftStorage *storage, raft_index first_kept);

/*
 * Reads the data of one snapshot in any process, without the storage.  open gives
 * PGRAFT_ERR_NOT_FOUND if the snapshot was replaced; once open, it stays readable.  read
 * checks each block against its CRC; *data is valid until the next call, and *length is 0
 * behind the last block.
 */
struct PgraftSnapshotReader;

/* Opens the snapshot with this index and term.  The reader keeps `directory`. */
extern PgraftErrorCode pgraft_snapshot_open(PgraftIo *io, const char *directory,
											raft_index index, raft_term term,
											struct PgraftSnapshotReader **reader,
											PgraftError *error);

/* Opens the newest durable snapshot of a storage, and sets *index.  PGRAFT_ERR_NOT_FOUND if there is none. */
extern PgraftErrorCode pgraft_storage_open_snapshot(PgraftStorage *storage, raft_index *index,
													struct PgraftSnapshotReader **reader,
													PgraftError *error);

/* Reads and verifies one block. */
extern PgraftErrorCode pgraft_snapshot_read_block(PgraftIo *io, struct PgraftSnapshotReader *reader,
												  size_t block, const unsigned char **data,
												  size_t *length, PgraftError *error);

/* Closes the snapshot and frees the reader. */
extern void pgraft_snapshot_close(PgraftIo *io, struct PgraftSnapshotReader *reader);

/* ----------------------------------------------------------------
 * Statistics
 * ----------------------------------------------------------------
 */
#define PGRAFT_FSYNC_BUCKETS 20 /* bucket i counts latencies < 2^(i+5) us,
								 * that is < 32 us, < 64 us, ... ; the last is
								 * +inf */
typedef struct PgraftStorageStats
{
	unsigned long segments;		/* in use */
	unsigned long spare_segments;
	unsigned long log_bytes;	/* live, encoded */
	unsigned long bytes_written;
	unsigned long batches;
	unsigned long fsyncs;
	unsigned long fsync_us;		/* total */
	unsigned long fsync_us_max;
	unsigned long fsync_histogram[PGRAFT_FSYNC_BUCKETS];
	unsigned long torn_tails;	/* cut by this open: 0 or 1 */
	unsigned long torn_bytes;
	unsigned long snapshots_written;
	unsigned long snapshot_bytes;	/* size of the current one */
	raft_index	snapshot_index;
	raft_index	first_index;
	raft_index	last_index;
	unsigned long recovery_us;
	unsigned long recovery_bytes;
} PgraftStorageStats;

/* Copies the storage's counters and the bounds of its log. */
extern void pgraft_storage_stats(PgraftStorage *storage, PgraftStorageStats *stats);

/* ----------------------------------------------------------------
 * Offline reading, for pgraft_waldump and tests
 * ----------------------------------------------------------------
 */
typedef struct PgraftLogRecord
{
	const char *file;			/* base name */
	raft_u64	offset;			/* of the batch in that file */
	raft_u64	batch;			/* its number */
	const char *kind;			/* "entry", "hard_state", "truncate",
								 * "log_start", "snapshot", "install_snapshot"
								 * (the log begins again after it) */
	struct raft_entry entry;	/* kind "entry" */
	struct raft_hard_state hard_state;
	raft_index	index;			/* truncate, log_start, snapshots */
	raft_term	term;			/* log_start, snapshots */
} PgraftLogRecord;

/*
 * Visits every valid record of the log, including obsolete ones, up to the end or the first damage.
 * Also verifies the snapshot that the log relies on.  It takes no lock, changes nothing, and accepts a
 * copied directory.  visit may be NULL.
 */
extern PgraftErrorCode pgraft_log_scan(PgraftIo *io, const char *directory,
									   int (*visit) (void *arg, const PgraftLogRecord *record),
									   void *arg, PgraftStorageStats *summary,
									   PgraftError *error);

#endif							/* PGRAFT_STORAGE_H */
