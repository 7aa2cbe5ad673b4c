/*-------------------------------------------------------------------------
 *
 * test_ctl_sizes.c
 *	  The estimates for a disk that compresses, and what is refused on them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_sizes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <linux/fiemap.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "datadir/datadir.h"
#include "restore/restore.h"

#include "messages.h"
#include "tap.h"

static uint64 free_megabytes = 0;
static uint64 free_inodes = 1000;

int
statvfs(const char *path, struct statvfs *result)
{
	(void) path;
	*result = (struct statvfs) {.f_frsize = MEGABYTE, .f_blocks = 10000, .f_files = 10000};
	result->f_bfree = result->f_bavail = free_megabytes;
	result->f_ffree = result->f_favail = free_inodes;
	return 0;
}

/* Answers FIEMAP as Btrfs does for a compressed file. */
int
ioctl(int fd, unsigned long request,...)
{
	va_list		arguments;

	(void) fd;
	if (_IOC_TYPE(request) != 'f' || _IOC_SIZE(request) != sizeof(struct fiemap))
		return -1;
	va_start(arguments, request);
	va_arg(arguments, struct fiemap *)->fm_extents[0].fe_flags = FIEMAP_EXTENT_ENCODED;
	va_end(arguments);
	return 0;
}

static void
test_high_estimate(void)
{
	static const char zeros[CTL_PIECE_BYTES];
	CtlCompression small_records = {.best_share = 0.1, .record_bytes = 8192, .shows_blocks = true};
	CtlSample	sample = {0};
	struct stat status;

	ctl_add_piece(&sample, zeros, sizeof(zeros), small_records);
	is_u64(ctl_scale_sample(&sample, 1000, 0.1).most, 500, "a record of 8 kB takes a block at least");
	is_u64(ctl_scale_files(CTL_WORDS("global"), 1000, small_records), 0, "files on another disk give no ratio");
	ctl_exit_unless(stat(".", &status) == 0);
	small_records.device = status.st_dev;
	is_u64(ctl_scale_files(CTL_WORDS("global"), 1000, small_records), 1000, "the member's own files give one");
}

/* The backup has 1000 MB, and needs 150 to 300 MB. */
static void
test_restore(void)
{
	CtlBackup	backup = {.is_full = true, .size = 1000 * MEGABYTE, .stored_size = 200 * MEGABYTE};
	CtlStanza	stanza = {.backups = &backup, .n_backups = 1};
	static const struct
	{
		int			megabytes;
		bool		is_allowed;
		const char *message;
	}			rows[] = {{100, false, "does not fit"}, {200, true, "might not fit"}, {400, true, NULL}};

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		bool		is_allowed;
		const char *said;

		free_megabytes = rows[i].megabytes;
		catch_messages();
		is_allowed = ctl_check_backup_fits(&stanza, &backup, ".");
		said = caught_messages();
		ok(is_allowed == rows[i].is_allowed &&
		   (rows[i].message != NULL ? strstr(said, rows[i].message) != NULL : said[0] == '\0'),
		   "a restore into %d MB is %s", rows[i].megabytes, rows[i].is_allowed ? "allowed" : "refused");
	}
}

static void
test_reserve(void)
{
	CtlDisk		disk = {.directory = ".", .reserve = MEGABYTE, .reserved_inodes = 20};
	CtlPlan		plan = {.n_disks = 1, .disks = &disk};
	PgraftRoom	room;

	ok(ctl_find_full_disk(&plan, &room) == NULL, "a copy continues while it leaves its reserves");
	free_inodes = 19;
	ok(ctl_find_full_disk(&plan, &room) == &disk, "a copy ends before it takes the last inodes");
}

int
main(int argc, char **argv)
{
	char		directory[] = "/tmp/pgraft-sizes.XXXXXX";

	(void) argc;
	pg_logging_init(argv[0]);
	if (mkdtemp(directory) == NULL || chdir(directory) != 0 || mkdir("global", 0700) != 0 ||
		!ctl_write_file(CTL_CONTROL_FILE, "control", 0600))
		pg_fatal("could not create a directory: %m");
	test_high_estimate();
	test_restore();
	test_reserve();
	(void) ctl_remove_tree(directory);
	return tap_done();
}
