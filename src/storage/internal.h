/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  Internal declarations that the files of src/storage share.
 *
 * struct PgraftStorage has two parts.  Only pgraft_storage_prepare(), _complete(),
 * reading and snapshots use the event loop's part.  Only pgraft_storage_execute() and
 * _make_ready() use the flush thread's part.  Neither side reads the other part: the job
 * carries all information between them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STORAGE_INTERNAL_H
#define PGRAFT_STORAGE_INTERNAL_H

#include "format.h"

#define PGRAFT_PATH_BYTES 1024
#define PGRAFT_NAME_BYTES 64
#define PGRAFT_INDEX_GRAIN 65536	/* log bytes per point of the sparse index */
#define PGRAFT_MAX_SEGMENT_BYTES ((size_t) 1 << 31)

/* ----------------------------------------------------------------
 * files.c
 * ----------------------------------------------------------------
 */

/* Sets an error from errno, and returns its code.  `action` completes "could not ...". */
extern PgraftErrorCode pgraft_io_error(PgraftError *error, const char *action,
									   const char *path);

/* Sets the error for a failed flush.  It is always PGRAFT_ERR_IO, because a flush must not be retried. */
extern PgraftErrorCode pgraft_flush_error(PgraftError *error, const char *action,
										  const char *path);

/* Joins a directory and a name.  The caller has checked that the result fits. */
extern void pgraft_path(char *path, const char *directory, const char *name);

/* Reads exactly n bytes.  A file that ends too early counts as corrupt. */
extern PgraftErrorCode pgraft_read_at(PgraftIo *io, int fd, const char *path,
									  void *buffer, size_t n, off_t offset,
									  PgraftError *error);

/* Writes exactly n bytes. */
extern PgraftErrorCode pgraft_write_at(PgraftIo *io, int fd, const char *path,
									   const void *buffer, size_t n, off_t offset,
									   PgraftError *error);

/* Fills the range [from, to) with zeros. */
extern PgraftErrorCode pgraft_write_zeros(PgraftIo *io, int fd, const char *path,
										  off_t from, off_t to, PgraftError *error);

/* Flushes a directory. */
extern PgraftErrorCode pgraft_sync_directory(PgraftIo *io, const char *directory,
											 PgraftError *error);

/* Flushes the parent of a directory. */
extern PgraftErrorCode pgraft_sync_parent(PgraftIo *io, const char *directory,
										  PgraftError *error);

/* Removes a file.  A missing file is not an error. */
extern PgraftErrorCode pgraft_remove(PgraftIo *io, const char *directory,
									 const char *name, PgraftError *error);

/* Sets and returns PGRAFT_ERR_CORRUPT, with file, offset and reason. */
extern PgraftErrorCode pgraft_corrupt(PgraftError *error, const char *file,
									  raft_u64 offset, const char *reason);

/* Enlarges an array to at least `wanted` elements.  Returns false if out of memory. */
extern bool pgraft_grow(void **array, size_t *allocated, size_t wanted,
						size_t element);

/* ----------------------------------------------------------------
 * directory.c: what is there
 * ----------------------------------------------------------------
 */
typedef struct PgraftFileList
{
	struct PgraftFileName
	{
		char		name[PGRAFT_NAME_BYTES];
	}		   *names;
	size_t		n;
	size_t		allocated;
	bool		has_identity;
	bool		has_creating;
	bool		out_of_memory;
} PgraftFileList;

/* Lists a directory.  The caller frees list->names, even after an error. */
extern PgraftErrorCode pgraft_list_files(PgraftIo *io, const char *directory,
										 PgraftFileList *list, PgraftError *error);

/* Returns whether this is the name of a segment file, and if so sets *slot. */
extern bool pgraft_parse_segment_name(const char *name, uint32 *slot);

/* Returns whether this is the name of a snapshot file, and if so sets *index and *term. */
extern bool pgraft_parse_snapshot_name(const char *name, raft_index *index,
									   raft_term *term);

/* Returns whether this is a temporary file of the storage, and not one of another process. */
extern bool pgraft_is_temporary_name(const char *name);

/* Formats the name of a segment file. */
extern void pgraft_segment_name(char *name, uint32 slot);

/* Formats the name of a snapshot file. */
extern void pgraft_snapshot_name(char *name, raft_index index, raft_term term);

typedef struct PgraftSegment
{
	uint32		slot;			/* names the file */
	raft_u64	sequence;
	raft_u64	salt;
	size_t		bytes;
	raft_index	base_index;		/* last entry before this segment */
	raft_u64	first_batch;
	PgraftSegmentHeader header; /* as read; recovery and scan only */
} PgraftSegment;

/* Segments of the log in order, spare files, and what is left over. */
typedef struct PgraftSegmentList
{
	PgraftSegment *live;
	size_t		n_live;
	PgraftSegment *spare;
	size_t		n_spare;
	PgraftSegment *stale;		/* valid headers below a gap */
	size_t		n_stale;
	uint32		max_slot;
} PgraftSegmentList;

/*
 * Reads the headers of all segment files, and sorts the live ones.  A member_uid of 0 matches any.
 * The caller frees the list, even after an error.
 */
extern PgraftErrorCode pgraft_find_segments(PgraftIo *io, const char *directory,
											raft_u64 member_uid,
											const PgraftFileList *files,
											PgraftSegmentList *list,
											PgraftError *error);

/* Frees the contents of that list. */
extern void pgraft_free_segments(PgraftSegmentList *list);

/* Reads a whole segment into *data, which grows as needed. */
extern PgraftErrorCode pgraft_load_segment(PgraftIo *io, const char *directory,
										   const PgraftSegment *segment,
										   unsigned char **data, size_t *allocated,
										   PgraftError *error);

/*
 * Checks the point where the walk over the newest segment has ended.  Returns PGRAFT_OK if it is the
 * end of the log; *tail then says whether remains must be cut off.
 */
extern PgraftErrorCode pgraft_check_tail(const PgraftWalk *walk,
										 PgraftWalkResult result,
										 const PgraftBatchHeader *batch,
										 const PgraftSegment *segment,
										 PgraftTail *tail, PgraftError *error);

/* Checks that the walk over an older segment has ended where the next segment's header says. */
extern PgraftErrorCode pgraft_check_inner_end(const PgraftWalk *walk,
											  PgraftWalkResult result,
											  const PgraftSegment *segment,
											  const PgraftSegment *next,
											  PgraftError *error);

/* Checks that the oldest segment reaches back to the start of the log. */
extern PgraftErrorCode pgraft_check_connected(const PgraftSegment *oldest,
											  const PgraftLogState *final,
											  PgraftError *error);

/* ----------------------------------------------------------------
 * identity.c
 * ----------------------------------------------------------------
 */

/* Locks the directory.  The lock is tied to *fd, so a crash leaves no stale lock. */
extern PgraftErrorCode pgraft_lock_directory(PgraftIo *io, const char *directory,
											 int *fd, PgraftError *error);

/* ----------------------------------------------------------------
 * snapshot.c
 * ----------------------------------------------------------------
 */
typedef struct PgraftSnapshotFile
{
	int			fd;				/* -1 = none */
	char		temporary[PGRAFT_NAME_BYTES];
	raft_index	index;
	raft_term	term;
	raft_index	config_index;
	size_t		config_length;
	unsigned char *config;
	raft_u64	member_uid;
	raft_u64	length;			/* data bytes so far, block included */
	unsigned char *block;		/* the block that is being filled */
	size_t		fill;
	uint32	   *table;			/* CRC of each full block */
	size_t		n_blocks;
	size_t		table_allocated;
} PgraftSnapshotFile;

/* An existing snapshot, opened for reading. */
typedef struct PgraftSnapshotReader
{
	int			fd;				/* -1 = not open */
	raft_index	index;
	raft_term	term;
	struct raft_snapshot_meta *meta;
	raft_u64	data_offset;
	raft_u64	length;
	uint32	   *table;
	size_t		n_blocks;
	unsigned char *buffer;
	size_t		buffer_allocated;
	const char *directory;		/* for messages; pgraft_snapshot_open() sets
								 * it */
} PgraftSnapshotReader;

/*
 * Creates the temporary file of a snapshot.  The caller has set index, term, config_index and
 * member_uid.
 */
extern PgraftErrorCode pgraft_snapshot_file_begin(PgraftIo *io, const char *directory,
												  PgraftSnapshotFile *file,
												  const char *temporary,
												  const unsigned char *config,
												  size_t config_length,
												  PgraftError *error);

/*
 * Appends data.  After a failure, file->length says how much was taken, and the caller may retry the
 * rest.
 */
extern PgraftErrorCode pgraft_snapshot_file_append(PgraftIo *io,
												   PgraftSnapshotFile *file,
												   const unsigned char *data,
												   size_t length, PgraftError *error);

/* Makes the file durable under its final name.  It may be retried after PGRAFT_ERR_NO_SPACE. */
extern PgraftErrorCode pgraft_snapshot_file_finish(PgraftIo *io, const char *directory,
												   PgraftSnapshotFile *file,
												   PgraftError *error);

/* Closes the file and frees its buffers. */
extern void pgraft_snapshot_file_free(PgraftIo *io, PgraftSnapshotFile *file);

/*
 * Opens the snapshot that reader->index and reader->term name, verifies all but its data, and fills in
 * reader->meta.
 */
extern PgraftErrorCode pgraft_snapshot_reader_open(PgraftIo *io, const char *directory,
												   PgraftSnapshotReader *reader,
												   PgraftError *error);

/* Closes the reader.  It keeps index and term, so it can be opened again. */
extern void pgraft_snapshot_reader_close(PgraftIo *io, PgraftSnapshotReader *reader);

/* Verifies all data of an open snapshot against its block table. */
extern PgraftErrorCode pgraft_snapshot_verify(PgraftIo *io, const char *directory,
											  PgraftSnapshotReader *reader,
											  PgraftError *error);

/* ----------------------------------------------------------------
 * The storage
 * ----------------------------------------------------------------
 */
typedef struct PgraftIndexPoint
{
	raft_index	first;			/* entries from here to the next point ... */
	raft_u64	sequence;		/* ... are found reading this segment ... */
	size_t		offset;			/* ... from the batch here on */
} PgraftIndexPoint;

typedef struct PgraftTermRun
{
	raft_index	first;
	raft_term	term;
} PgraftTermRun;

/* A segment as the reading side knows it. */
typedef struct PgraftReadSegment
{
	raft_u64	sequence;
	raft_u64	salt;
	uint32		slot;
	size_t		used;			/* end of the last completed batch */
} PgraftReadSegment;

/* The snapshot being received, as prepare has seen it. */
typedef struct PgraftIncoming
{
	bool		active;
	raft_index	index;
	raft_term	term;
	raft_u64	total;
	raft_u64	next;			/* offset of the chunk that must come */
} PgraftIncoming;

struct PgraftStorage
{
	/* constant after opening */
	PgraftIo   *io;
	char		directory[PGRAFT_PATH_BYTES];
	PgraftStorageOptions options;
	PgraftIdentity identity;
	int			lock_fd;

	/* loop: state after the last prepared job */
	PgraftLogState prepared;
	PgraftIncoming incoming;
	bool		start_pending;	/* log start to record in the next batch */
	raft_index	pending_start;
	raft_term	pending_start_term;
	bool		snapshot_pending;	/* published, not yet recorded */
	raft_index	pending_snapshot;
	raft_term	pending_snapshot_term;
	PgraftTermRun *terms;
	size_t		n_terms;
	size_t		terms_allocated;

	/* loop: reading */
	raft_index	first_index;	/* oldest entry that may be requested */
	raft_index	completed_last;
	PgraftIndexPoint *points;
	size_t		n_points;
	size_t		points_allocated;
	bool		point_forced;	/* next entries get a point of their own */
	PgraftReadSegment *segments;
	size_t		n_segments;
	size_t		segments_allocated;
	int			read_fd;		/* -1 = none */
	raft_u64	read_sequence;	/* of read_fd */
	unsigned char *read_buffer; /* payloads handed out */
	size_t		read_allocated;
	unsigned char *window;		/* raw bytes of the segment being read */
	size_t		window_allocated;
	size_t		outstanding;	/* jobs prepared, not yet completed */

	/* loop: snapshots */
	PgraftSnapshotReader snapshot;	/* the newest; index 0 = none */
	PgraftSnapshotReader sending;	/* the one that was requested last */
	raft_index	recorded_snapshot;	/* the one the durable log relies on */
	raft_term	recorded_snapshot_term;
	unsigned long snapshot_counter; /* names temporary files */
	PgraftStorageStats stats;

	/* flush */
	bool		failed;			/* sticky: nothing is written any more */
	PgraftErrorCode failure;	/* what execute keeps returning then */
	PgraftSegment *live;		/* oldest first; the last one is written to */
	size_t		n_live;
	size_t		live_allocated;
	uint32	   *spares;			/* slots, taken from the end */
	size_t		n_spares;
	size_t		spares_allocated;
	uint32		next_slot;		/* for the next new file */
	size_t		chosen_bytes;	/* file picked to be the next segment; 0 =
								 * none */
	uint32		chosen_slot;
	int			write_fd;
	size_t		write_offset;	/* end of the last written batch */
	PgraftLogState written;		/* state after the last written batch */
	raft_u64	durable;		/* number of the last flushed batch */
	bool		unsynced;		/* something written since the last flush */
	bool		mark_unsynced;	/* the mark may not be on disk */
	int			previous_fd;	/* segment that waits for its last mark, or -1 */
	size_t		previous_offset;
	PgraftSegment previous;
	PgraftLogState previous_state;
	int			marked_fd;		/* previous segment, its last mark written but
								 * not flushed, or -1 */
	PgraftSnapshotFile incoming_file;
};

struct PgraftJob
{
	PgraftStorage *storage;
	raft_u64	epoch;
	bool		must_sync;

	/* the batch; buffer has space for the header before the payload */
	unsigned char *buffer;
	size_t		length;			/* payload bytes; 0 = no batch */
	uint32		n_records;
	PgraftLogState after;		/* chain is filled by execute */
	raft_index	truncated;		/* lowest entry that the batch drops, or 0 */
	bool		restarted;
	raft_index	first_entry;	/* 0 = no entries */
	raft_index	last_entry;

	/* a snapshot record is in the batch */
	bool		has_snapshot;
	raft_index	snapshot_index;
	raft_term	snapshot_term;

	/* snapshot transfer */
	bool		has_chunk;
	bool		install;
	raft_index	chunk_index;
	raft_term	chunk_term;
	raft_index	chunk_config_index;
	raft_u64	chunk_offset;
	unsigned char *chunk;		/* config, then data */
	size_t		config_length;
	size_t		chunk_length;

	/* how far execute came; kept over a full disk */
	bool		chunk_begun;
	bool		chunk_taken;	/* all of it */
	bool		installed;
	bool		written;

	/* results for complete */
	PgraftSegment segment;
	size_t		offset;			/* of the batch */
	raft_u64	first_live;		/* sequence of the oldest segment */
	size_t		n_live;
	size_t		n_spares;
	unsigned long fsyncs;
	unsigned long fsync_us;
	unsigned long installed_bytes;
	bool		executed;
};

/* Continues the log in a new segment that has space for a batch of `space` bytes. */
extern PgraftErrorCode pgraft_activate_segment(PgraftStorage *storage,
											   size_t space, PgraftJob *job,
											   PgraftError *error);

/* Switches to a new segment, unless `bytes` and a mark fit into the current one. */
extern PgraftErrorCode pgraft_ensure_space(PgraftStorage *storage, size_t bytes,
										   PgraftJob *job, PgraftError *error);

/* Flushes everything written so far.  A failure is final. */
extern PgraftErrorCode pgraft_sync_log(PgraftStorage *storage, PgraftJob *job,
									   PgraftError *error);

/* Flushes the last mark of the previous segment, if that is outstanding. */
extern PgraftErrorCode pgraft_sync_last_mark(PgraftStorage *storage,
											 PgraftError *error);

/*
 * Writes a mark after the last batch, as evidence that the batch is durable.  It is not flushed, and
 * failures are ignored.
 */
extern void pgraft_write_mark(PgraftStorage *storage);

/* Retires all segments that the log no longer needs.  Call it after a flush. */
extern PgraftErrorCode pgraft_retire_segments(PgraftStorage *storage,
											  PgraftError *error);

/* Blanks a segment's header durably, and then keeps the file as a spare or removes it. */
extern PgraftErrorCode pgraft_retire_file(PgraftStorage *storage,
										  const PgraftSegment *segment,
										  PgraftError *error);

/* Creates spare files up to the configured number.  A full disk is not an error. */
extern PgraftErrorCode pgraft_add_spares(PgraftStorage *storage, PgraftError *error);

/* Reserves memory for one more job, so that completing it cannot fail.  Returns false if out of memory. */
extern bool pgraft_index_reserve(PgraftStorage *storage);

/* Empties the index.  The log continues after `index`. */
extern void pgraft_index_restart(PgraftStorage *storage, raft_index index);

/* Removes the entries from `from` on. */
extern void pgraft_index_truncate(PgraftStorage *storage, raft_index from);

/*
 * Records a batch at [offset, end) of a segment, with the entries first to last.  `first` is 0 if it
 * has none.
 */
extern void pgraft_index_add(PgraftStorage *storage, const PgraftSegment *segment,
							 size_t offset, size_t end,
							 raft_index first, raft_index last);

/* Removes the segments before `first_live` from the index. */
extern void pgraft_index_forget(PgraftStorage *storage, raft_u64 first_live);

/* Reserves memory for `more` changes of term.  Returns false if out of memory. */
extern bool pgraft_terms_reserve(PgraftStorage *storage, size_t more);

/* Records the term of an entry, which replaces all entries from its index on.  Memory must be reserved. */
extern void pgraft_terms_add(PgraftStorage *storage, raft_index index,
							 raft_term term);

/* Forgets the terms of the entries from `from` on. */
extern void pgraft_terms_truncate(PgraftStorage *storage, raft_index from);

/* Forgets the terms of the entries up to `start`. */
extern void pgraft_terms_forget(PgraftStorage *storage, raft_index start);

/* Returns the term of an entry as of the last prepared job, or 0 if it is unknown. */
extern raft_term pgraft_terms_find(PgraftStorage *storage, raft_index index);

/* storage.c */

/* Allocates a storage without touching any file.  Returns NULL if out of memory. */
extern PgraftStorage *pgraft_storage_allocate(PgraftIo *io, const char *directory,
											  const PgraftStorageOptions *options,
											  const PgraftIdentity *identity);

/* Closes all files and frees the storage, without writing. */
extern void pgraft_storage_release(PgraftStorage *storage);

/* Removes a snapshot file, and ignores errors. */
extern void pgraft_storage_unlink_snapshot(PgraftStorage *storage,
										   raft_index index, raft_term term);

#endif							/* PGRAFT_STORAGE_INTERNAL_H */
