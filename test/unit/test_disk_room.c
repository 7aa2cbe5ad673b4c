/*-------------------------------------------------------------------------
 *
 * test_disk_room.c
 *	  Tests which limit decides the room in a directory.
 *
 * The program has its own statvfs() and quotactl(), which answer from a table.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_disk_room.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <linux/dqblk_xfs.h>
#include <sys/prctl.h>
#include <sys/quota.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "pgraft/disk_room.h"

#include "tap.h"

#define NONE PGRAFT_UNLIMITED
#define USER FS_QUOTA_UDQ_ENFD
#define GROUP FS_QUOTA_GDQ_ENFD
#define HALF_FULL .disk = {1000, 500, 500, 100, 90}
#define OVER 1
#define RUNNING INT32_MAX

/* Blocks have 512 bytes. */
typedef struct Row
{
	const char *name;
	uint64		disk[5];		/* blocks: all, free, available; inodes: all,
								 * free */
	int			enforced;
	uint64		blocks[4];		/* of the quota: used, hard, soft, end of the
								 * grace period */
	uint64		inodes[2];		/* used, hard */
	uint64		wanted[4];		/* free blocks, free inodes, percent, limit */
} Row;

static const Row rows[] = {
	{"space", HALF_FULL, .wanted = {500, 90, 50, PGRAFT_LIMIT_SPACE}},
	{"root's reserve does not count", {1000, 200, 0, 100, 90}, .wanted = {0, 90, 100, PGRAFT_LIMIT_SPACE}},
	{"inodes", {1000, 900, 900, 100, 2}, .wanted = {900, 2, 98, PGRAFT_LIMIT_INODES}},
	{"no inodes are counted", {1000, 900, 900, 0, 0}, .wanted = {900, NONE, 10, PGRAFT_LIMIT_SPACE}},
	{"more free inodes than all", {1000, 900, 900, 77, UINT64_MAX}, .wanted = {900, NONE, 10, PGRAFT_LIMIT_SPACE}},
	{"no blocks are counted", {0, 0, 0, 0, 0}, .wanted = {NONE / 512, NONE, 0, PGRAFT_LIMIT_SPACE}},
	{"a user's quota", HALF_FULL, USER, {90, 100}, .wanted = {10, 90, 90, PGRAFT_LIMIT_USER_SPACE}},
	{"a group's quota", HALF_FULL, GROUP, {90, 100}, .wanted = {10, 90, 90, PGRAFT_LIMIT_GROUP_SPACE}},
	{"a user's inodes", HALF_FULL, USER, {0}, {19, 20}, {500, 1, 95, PGRAFT_LIMIT_USER_INODES}},
	{"a group's inodes", HALF_FULL, GROUP, {0}, {21, 20}, {500, 0, 100, PGRAFT_LIMIT_GROUP_INODES}},
	{"a quota that is only accounted", HALF_FULL, 0, {100, 100}, .wanted = {500, 90, 50, PGRAFT_LIMIT_SPACE}},
	{"a quota above the disk", HALF_FULL, USER, {90, 9000}, .wanted = {500, 90, 50, PGRAFT_LIMIT_SPACE}},
	{"a soft limit warns", HALF_FULL, USER, {90, 200, 100}, .wanted = {110, 90, 90, PGRAFT_LIMIT_USER_SPACE}},
	{"it allows writes for a while", HALF_FULL, USER, {150, 0, 100, RUNNING},
	.wanted = {500, 90, 100, PGRAFT_LIMIT_USER_SPACE}
	},
	{"and then stops them", HALF_FULL, USER, {150, 200, 100, OVER}, .wanted = {0, 90, 100, PGRAFT_LIMIT_USER_SPACE}}
};

static const Row *row;

int
statvfs(const char *path, struct statvfs *result)
{
	(void) path;
	memset(result, 0, sizeof(*result));
	result->f_frsize = 512;
	result->f_blocks = row->disk[0];
	result->f_bfree = row->disk[1];
	result->f_bavail = row->disk[2];
	result->f_files = row->disk[3];
	result->f_ffree = result->f_favail = row->disk[4];
	return 0;
}

int
quotactl(int command, const char *device, int id, caddr_t answer)
{
	struct fs_disk_quota quota = {
		.d_bcount = row->blocks[0], .d_blk_hardlimit = row->blocks[1], .d_blk_softlimit = row->blocks[2],
		.d_btimer = (int) row->blocks[3], .d_icount = row->inodes[0], .d_ino_hardlimit = row->inodes[1]
	};

	(void) device;
	(void) id;
	if ((unsigned int) command >> SUBCMDSHIFT == Q_XGETQSTAT)
		*(struct fs_quota_stat *) answer = (struct fs_quota_stat) {.qs_flags = row->enforced};
	else
		*(struct fs_disk_quota *) answer = quota;
	return 0;
}

/* No quota limits root, who may run this test. */
uid_t
geteuid(void)
{
	return 1000;
}

gid_t
getegid(void)
{
	return 1000;
}

int
main(void)
{
	bool		reads_quotas = prctl(PR_GET_SECCOMP) <= 0;
	PgraftRoom	room;

	for (row = rows; row < rows + lengthof(rows); row++)
		if (reads_quotas || row->enforced == 0)
			ok(pgraft_measure_room("/proc", &room) && room.free_bytes == row->wanted[0] * 512 &&
			   room.free_inodes == row->wanted[1] && room.percent == (int) row->wanted[2] &&
			   room.fullest == (PgraftLimit) row->wanted[3], "%s", row->name);
	row = rows;
	ok(!pgraft_measure_room("/proc/missing", &room), "the room in a missing directory is unknown");
	return tap_done();
}
