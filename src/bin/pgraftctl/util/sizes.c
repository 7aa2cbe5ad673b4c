/*-------------------------------------------------------------------------
 *
 * sizes.c
 *	  Estimates how much room files take on a disk, which may compress them.
 *
 * Btrfs tells only root how well it has compressed a file, and no disk can tell that of data which it has
 * yet to get.  So pgraftctl compresses a sample itself.  It does not know the disk's algorithm, and
 * therefore makes two estimates.  PostgreSQL's own algorithm stands for LZ4 and LZO.  The entropy of its
 * output stands for zstd and zlib.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/sizes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <math.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/pg_lzcompress.h"

#define DISK_BLOCK 4096
#define LEAST_SHARE ((double) DISK_BLOCK / CTL_PIECE_BYTES)
#define USEFUL_SHARE 0.875		/* disks store a piece as it is unless it
								 * shrinks to this */
#define LONG_MATCHES 0.75		/* what remains with zstd's larger window */
#define CATALOG_FILE "base/1/1255"	/* pg_proc, which compresses well */

/* A walk through files, which takes a piece each time that it has passed `stride` bytes. */
typedef struct Walk
{
	uint64		bytes;
	uint64		allocated;
	uint64		inodes;
	uint64		stride;			/* 0 = it takes none */
	uint64		next;
	CtlSample	sample;
} Walk;

static double stored_share(int fd);
static double entropy_bytes(const char *data, int length);
static Walk walk_trees(char *const *paths, uint64 stride);
static void walk_tree(Walk *walk, const char *path);
static void take_piece(Walk *walk, const char *path, uint64 offset);
static CtlSize estimate(char *const *paths, const Walk *all, uint64 bytes, double best_share);

double
ctl_best_share(const char *directory)
{
	static char piece[CTL_PIECE_BYTES];
	const char *path = psprintf("%s/pgsql_tmp.compression%d", directory, (int) getpid());
	int			fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	double		share = 1;
	bool		is_written;

	memset(piece, 'x', sizeof(piece));
	is_written = fd >= 0 && write(fd, piece, sizeof(piece)) == sizeof(piece) && fsync(fd) == 0;
	if (is_written)
		share = stored_share(fd);
	if (fd >= 0)
	{
		close(fd);
		(void) unlink(path);
	}

	/* on a full disk, a file of the old data has to tell */
	if (!is_written && (fd = open(psprintf("%s/" CATALOG_FILE, directory), O_RDONLY | O_CLOEXEC)) >= 0)
	{
		share = stored_share(fd);
		close(fd);
	}
	return share;
}

/* Returns the share of its size that a file takes.  Btrfs only marks the extents that it has compressed. */
static double
stored_share(int fd)
{
	struct fiemap *map = pg_malloc0(sizeof(struct fiemap) + sizeof(struct fiemap_extent));
	struct stat status;
	uint32		flags;
	double		share;

	map->fm_length = FIEMAP_MAX_OFFSET;
	map->fm_flags = FIEMAP_FLAG_SYNC;
	map->fm_extent_count = 1;
	flags = ioctl(fd, FS_IOC_FIEMAP, map) == 0 ? map->fm_extents[0].fe_flags : 0;
	pg_free(map);
	if ((flags & (FIEMAP_EXTENT_ENCODED | FIEMAP_EXTENT_DATA_ENCRYPTED)) == FIEMAP_EXTENT_ENCODED)
		return LEAST_SHARE;

	/* ZFS counts the blocks late, but before it answers this */
	(void) lseek(fd, 0, SEEK_HOLE);
	if (fstat(fd, &status) != 0 || status.st_blocks == 0 || status.st_size == 0)
		return 1;
	share = (double) status.st_blocks * 512 / (double) status.st_size;
	return share < USEFUL_SHARE ? Max(share, LEAST_SHARE) : 1;
}

void
ctl_add_piece(CtlSample *sample, const char *piece, int length)
{
	static char packed[PGLZ_MAX_OUTPUT(CTL_PIECE_BYTES)];
	int			size;
	double		least;

	if (length <= 0 || length > CTL_PIECE_BYTES)
		return;
	size = pglz_compress(piece, length, packed, PGLZ_strategy_always);
	least = Min(entropy_bytes(piece, length), size > 0 ? entropy_bytes(packed, size) : length);
	least = least < length * USEFUL_SHARE ? least * LONG_MATCHES : length;
	if (size <= 0 || size >= length * USEFUL_SHARE)
		size = length;
	sample->least += Min(ceil(Max(least, 1) / DISK_BLOCK) * DISK_BLOCK / length, 1);
	sample->most += Min(ceil((double) size / DISK_BLOCK) * DISK_BLOCK / length, 1);
	sample->n++;
}

/* Returns the length of the data in the best code for single bytes. */
static double
entropy_bytes(const char *data, int length)
{
	int			counts[256] = {0};
	double		bits = 0;

	for (int i = 0; i < length; i++)
		counts[(unsigned char) data[i]]++;
	for (size_t i = 0; i < lengthof(counts); i++)
		if (counts[i] > 0)
			bits += counts[i] * log2((double) length / counts[i]);
	return bits / 8;
}

CtlSize
ctl_scale_sample(const CtlSample *sample, uint64 bytes, double best_share)
{
	double		least = sample->n > 0 ? sample->least / sample->n : 0;
	double		most = sample->n > 0 ? sample->most / sample->n : 1;

	return (CtlSize) {(uint64) ((double) bytes * Max(least, best_share)),
					  (uint64) ((double) bytes * Max(most, best_share)), 0};
}

CtlSize
ctl_size_to_free(char *const *paths, double best_share)
{
	Walk		all = walk_trees(paths, 0);
	CtlSize		size = {all.allocated, all.allocated, all.inodes};

	if (best_share < 1)
		size = estimate(paths, &all, all.bytes, best_share);
	size.least = Min(size.least, all.allocated);
	size.most = Min(size.most, all.allocated);
	return size;
}

CtlSize
ctl_size_of_copy(char *const *paths, uint64 bytes, const char *directory)
{
	Walk		all = walk_trees(paths, 0);
	PgraftRoom	room;
	bool		is_short;

	if (bytes == 0)
		bytes = all.bytes;
	is_short = pgraft_measure_room(directory, &room) && room.free_bytes / 4 < bytes;
	return estimate(paths, &all, bytes, is_short ? ctl_best_share(directory) : 1);
}

void
ctl_add_size(CtlSize *sum, CtlSize size)
{
	sum->least += size.least;
	sum->most += size.most;
	sum->inodes += size.inodes;
}

/* Returns the room for so many bytes like those of the trees, which `all` has counted. */
static CtlSize
estimate(char *const *paths, const Walk *all, uint64 bytes, double best_share)
{
	Walk		sampled = best_share < 1 ? walk_trees(paths, all->bytes / CTL_SAMPLE_PIECES + 1) : *all;
	CtlSize		size = ctl_scale_sample(&sampled.sample, bytes, best_share);

	size.inodes = all->inodes;
	return size;
}

static Walk
walk_trees(char *const *paths, uint64 stride)
{
	Walk		walk = {.stride = stride, .next = stride / 2};

	for (; *paths != NULL; paths++)
		walk_tree(&walk, *paths);
	return walk;
}

/* Links are not followed. */
static void
walk_tree(Walk *walk, const char *path)
{
	struct stat status;
	char	  **names;

	if (lstat(path, &status) != 0)
		return;
	walk->inodes++;
	walk->allocated += (uint64) status.st_blocks * 512;
	if (S_ISREG(status.st_mode))
	{
		for (; walk->stride > 0 && walk->next < walk->bytes + status.st_size; walk->next += walk->stride)
			take_piece(walk, path, walk->next - walk->bytes);
		walk->bytes += status.st_size;
	}
	if (!S_ISDIR(status.st_mode))
		return;
	names = ctl_list_directory(path);
	for (char **name = names; *name != NULL; name++)
	{
		char	   *inner = psprintf("%s/%s", path, *name);

		walk_tree(walk, inner);
		pg_free(inner);
	}
	ctl_free_list(names);
}

/* Adds the piece that has this offset to the sample, if it can be read. */
static void
take_piece(Walk *walk, const char *path, uint64 offset)
{
	static char piece[CTL_PIECE_BYTES];
	int			fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	ctl_add_piece(&walk->sample, piece,
				  (int) pread(fd, piece, sizeof(piece), (off_t) (offset - offset % CTL_PIECE_BYTES)));
	close(fd);
}
