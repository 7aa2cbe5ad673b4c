/*-------------------------------------------------------------------------
 *
 * sizes.h
 *	  Estimates how much room files take on a disk, which may compress them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SIZES_H
#define PGRAFTCTL_SIZES_H

#include "pgraft/disk_room.h"

/* A sample consists of so many pieces, at equal distances.  Btrfs and ZFS compress pieces of this size. */
#define CTL_SAMPLE_PIECES 128
#define CTL_PIECE_BYTES (128 * 1024)

/* The room that files take.  Both numbers of bytes are the same on a disk that does not compress. */
typedef struct CtlSize
{
	uint64		least;			/* with an algorithm like zstd */
	uint64		most;			/* with one like LZ4 */
	uint64		inodes;			/* 0 = unknown */
} CtlSize;

/* The sums of the shares of its size that each piece keeps when it is compressed. */
typedef struct CtlSample
{
	int			n;
	double		least;
	double		most;
} CtlSample;

/* How a disk compresses. */
typedef struct CtlCompression
{
	double		best_share;		/* of its size that the most compressible file
								 * takes; 1 = the disk does not compress */
	int			record_bytes;	/* that it compresses together */
	bool		shows_blocks;	/* stat() shows what a file really takes */
	dev_t		device;
} CtlCompression;

#define CTL_NO_COMPRESSION ((CtlCompression) {.best_share = 1, .record_bytes = CTL_PIECE_BYTES})

/* Finds out with a small file how the disk of a directory compresses. */
extern CtlCompression ctl_find_compression(const char *directory);

/* Adds a piece of a file, of up to CTL_PIECE_BYTES, to a sample. */
extern void ctl_add_piece(CtlSample *sample, const char *piece, int length, CtlCompression compression);

/* Returns the room for so many bytes like the sample, which may be empty, on a disk with that best share. */
extern CtlSize ctl_scale_sample(const CtlSample *sample, uint64 bytes, double best_share);

/* Returns what so many bytes take at the ratio of these files and trees, or 0 if that disk shows none. */
extern uint64 ctl_scale_files(char *const *paths, uint64 bytes, CtlCompression compression);

/* Returns the room that the removal of files and trees frees. */
extern CtlSize ctl_size_to_free(char *const *paths, CtlCompression compression);

/*
 * Returns the room that a copy of files and trees takes in a directory.  Unless `bytes` is 0, the copy has
 * that size instead, and only resembles them.  Compression counts only if room is short.
 */
extern CtlSize ctl_size_of_copy(char *const *paths, uint64 bytes, const char *directory);

/* Adds the second size to the first. */
extern void ctl_add_size(CtlSize *sum, CtlSize size);

#endif							/* PGRAFTCTL_SIZES_H */
