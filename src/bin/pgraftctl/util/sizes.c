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
 * Data is deleted on the strength of the high estimate.  So that one rounds up each record, as ZFS does, and
 * is never better than what the disk shows for the member's own files.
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
	dev_t		device;			/* of the last file */
	uint64		stride;			/* 0 = it takes none */
	uint64		next;
	CtlCompression compression; /* for the sample */
	CtlSample	sample;
} Walk;

static CtlCompression examine_file(int fd);
static double stored_bytes(const char *data, int length, int record_bytes);
static double entropy_bytes(const char *data, int length);
static uint64 scale_walk(const Walk *all, uint64 bytes, CtlCompression compression);
static Walk walk_trees(char *const *paths, Walk walk);
static void walk_tree(Walk *walk, const char *path);
static void take_piece(Walk *walk, const char *path, uint64 offset);
static CtlSize estimate(char *const *paths, const Walk *all, uint64 bytes, CtlCompression compression);

CtlCompression
ctl_find_compression(const char *directory)
{
	static char piece[CTL_PIECE_BYTES];
	const char *path = psprintf("%s/pgsql_tmp.compression%d", directory, (int) getpid());
	int			fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	CtlCompression compression = CTL_NO_COMPRESSION;
	bool		is_written;

	memset(piece, 'x', sizeof(piece));
	is_written = fd >= 0 && write(fd, piece, sizeof(piece)) == sizeof(piece) && fsync(fd) == 0;
	if (is_written)
		compression = examine_file(fd);
	if (fd >= 0)
	{
		close(fd);
		(void) unlink(path);
	}

	/* on a full disk, a file of the old data has to tell */
	if (!is_written && (fd = open(psprintf("%s/" CATALOG_FILE, directory), O_RDONLY | O_CLOEXEC)) >= 0)
	{
		compression = examine_file(fd);
		close(fd);
	}
	return compression;
}

/* Returns how a file is compressed.  Btrfs only marks the extents that it has compressed. */
static CtlCompression
examine_file(int fd)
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
		return (CtlCompression) {.best_share = LEAST_SHARE, .record_bytes = CTL_PIECE_BYTES};

	/* ZFS counts the blocks late, but before it answers this */
	(void) lseek(fd, 0, SEEK_HOLE);
	if (fstat(fd, &status) != 0 || status.st_blocks == 0 || status.st_size == 0)
		return CTL_NO_COMPRESSION;
	share = (double) status.st_blocks * 512 / (double) status.st_size;
	if (share >= USEFUL_SHARE)
		return CTL_NO_COMPRESSION;
	return (CtlCompression) {Max(share, LEAST_SHARE),
							 Min(Max(status.st_blksize, DISK_BLOCK), CTL_PIECE_BYTES),
							 true, status.st_dev};
}

void
ctl_add_piece(CtlSample *sample, const char *piece, int length, CtlCompression compression)
{
	static char packed[PGLZ_MAX_OUTPUT(CTL_PIECE_BYTES)];
	int			size;
	double		least;

	if (length <= 0 || length > CTL_PIECE_BYTES)
		return;
	size = pglz_compress(piece, length, packed, PGLZ_strategy_always);
	least = Min(entropy_bytes(piece, length), size > 0 ? entropy_bytes(packed, size) : length);
	least = least < length * USEFUL_SHARE ? least * LONG_MATCHES : length;
	sample->least += Min(ceil(Max(least, 1) / DISK_BLOCK) * DISK_BLOCK / length, 1);
	sample->most += Min(stored_bytes(piece, length, compression.record_bytes) / length, 1);
	sample->n++;
}

/* Returns the room for data if each record is compressed alone, and takes whole blocks. */
static double
stored_bytes(const char *data, int length, int record_bytes)
{
	static char packed[PGLZ_MAX_OUTPUT(CTL_PIECE_BYTES)];
	double		sum = 0;

	for (int offset = 0; offset < length; offset += record_bytes)
	{
		int			part = Min(record_bytes, length - offset);
		int			size = pglz_compress(data + offset, part, packed, PGLZ_strategy_always);

		sum += TYPEALIGN(DISK_BLOCK, size <= 0 || size >= part * USEFUL_SHARE ? part : size);
	}
	return sum;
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

uint64
ctl_scale_files(char *const *paths, uint64 bytes, CtlCompression compression)
{
	Walk		all = compression.shows_blocks ? walk_trees(paths, (Walk) {0}) : (Walk) {0};

	return scale_walk(&all, bytes, compression);
}

static uint64
scale_walk(const Walk *all, uint64 bytes, CtlCompression compression)
{
	if (!compression.shows_blocks || all->device != compression.device || all->bytes == 0)
		return 0;
	return (uint64) ((double) bytes * Min((double) all->allocated / (double) all->bytes, 1));
}

CtlSize
ctl_size_to_free(char *const *paths, CtlCompression compression)
{
	Walk		all = walk_trees(paths, (Walk) {0});
	CtlSize		size = {all.allocated, all.allocated, all.inodes};

	if (compression.best_share < 1 && !compression.shows_blocks)
		size = estimate(paths, &all, all.bytes, compression);
	size.least = Min(size.least, all.allocated);
	size.most = Min(size.most, all.allocated);
	return size;
}

CtlSize
ctl_size_of_copy(char *const *paths, uint64 bytes, const char *directory)
{
	Walk		all = walk_trees(paths, (Walk) {0});
	PgraftRoom	room;
	bool		is_short;

	if (bytes == 0)
		bytes = all.bytes;
	is_short = pgraft_measure_room(directory, &room) && room.free_bytes / 4 < bytes;
	return estimate(paths, &all, bytes, is_short ? ctl_find_compression(directory) : CTL_NO_COMPRESSION);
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
estimate(char *const *paths, const Walk *all, uint64 bytes, CtlCompression compression)
{
	Walk		sampled = {.stride = all->bytes / CTL_SAMPLE_PIECES + 1, .compression = compression};
	CtlSize		size;

	if (compression.best_share < 1)
		sampled = walk_trees(paths, sampled);
	size = ctl_scale_sample(&sampled.sample, bytes, compression.best_share);
	size.most = Max(size.most, scale_walk(all, bytes, compression));
	size.inodes = all->inodes;
	return size;
}

/* Returns a new walk after it has passed all trees. */
static Walk
walk_trees(char *const *paths, Walk walk)
{
	walk.next = walk.stride / 2;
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
		walk->device = status.st_dev;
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
				  (int) pread(fd, piece, sizeof(piece), (off_t) (offset - offset % CTL_PIECE_BYTES)),
				  walk->compression);
	close(fd);
}
