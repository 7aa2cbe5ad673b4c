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

/*
 * Returns the share of its size that the most compressible file takes in a directory, which is 1 if the disk
 * does not compress.  It writes a small file to find out.
 */
extern double ctl_best_share(const char *directory);

/* Adds a piece of a file, of up to CTL_PIECE_BYTES, to a sample. */
extern void ctl_add_piece(CtlSample *sample, const char *piece, int length);

/* Returns the room for so many bytes like the sample, which may be empty, on a disk with that best share. */
extern CtlSize ctl_scale_sample(const CtlSample *sample, uint64 bytes, double best_share);

/* Returns the room that the removal of files and trees frees on a disk with that best share. */
extern CtlSize ctl_size_to_free(char *const *paths, double best_share);

/*
 * Returns the room that a copy of files and trees takes in a directory.  Unless `bytes` is 0, the copy has
 * that size instead, and only resembles them.  Compression counts only if room is short.
 */
extern CtlSize ctl_size_of_copy(char *const *paths, uint64 bytes, const char *directory);

/* Adds the second size to the first. */
extern void ctl_add_size(CtlSize *sum, CtlSize size);

#endif							/* PGRAFTCTL_SIZES_H */
