/*-------------------------------------------------------------------------
 *
 * disk_room.c
 *	  Measures how much a directory can still take, under all limits that apply to it.
 *
 * The README of this folder says which limits can be read, and why with these calls.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/disk_room.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/dqblk_xfs.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/quota.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "pgraft/disk_room.h"

#define QUOTA_BLOCK 512

/* One limit and its use, in bytes or inodes. */
typedef struct Usage
{
	uint64		used;
	uint64		hard;			/* 0 = none */
	uint64		soft;			/* may be exceeded for a while; 0 = none */
	uint32		grace_end;		/* Unix time; 0 = not running */
} Usage;

static void count_disk(PgraftRoom *room, const struct statvfs *disk);
static void count_quotas(PgraftRoom *room, int fd, gid_t group);
static void count_quota(PgraftRoom *room, int fd, int type, uint32 id, PgraftLimit space, PgraftLimit inodes);
static bool query_quota(const PgraftRoom *room, int fd, uint32 command, uint32 id, void *answer);
static void count_subvolume(PgraftRoom *room, int fd);
static uint64 read_number(const char *directory, const char *name);
static void count_space(PgraftRoom *room, PgraftLimit limit, Usage usage);
static void count_inodes(PgraftRoom *room, PgraftLimit limit, Usage usage);
static uint64 count_usage(PgraftRoom *room, PgraftLimit limit, Usage usage);

bool
pgraft_measure_room(const char *directory, PgraftRoom *room)
{
	struct statvfs disk;
	struct stat status;
	struct fsxattr attributes;
	int			fd;

	*room = (PgraftRoom) {.free_bytes = PGRAFT_UNLIMITED, .free_inodes = PGRAFT_UNLIMITED};
	if (statvfs(directory, &disk) != 0 || stat(directory, &status) != 0)
		return false;
	room->device = status.st_dev;
	fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd >= 0 && ioctl(fd, FS_IOC_FSGETXATTR, &attributes) == 0 &&
		(attributes.fsx_xflags & FS_XFLAG_PROJINHERIT) != 0)
		room->project = attributes.fsx_projid;
	count_disk(room, &disk);
	count_quotas(room, fd, (status.st_mode & S_ISGID) != 0 ? status.st_gid : getegid());
	if (fd >= 0)
	{
		count_subvolume(room, fd);
		close(fd);
	}
	return true;
}

bool
pgraft_measure_disk(const char *directory, PgraftRoom *room)
{
	struct statvfs disk;

	*room = (PgraftRoom) {.free_bytes = PGRAFT_UNLIMITED, .free_inodes = PGRAFT_UNLIMITED};
	if (statvfs(directory, &disk) != 0)
		return false;
	count_disk(room, &disk);
	return true;
}

bool
pgraft_room_takes(const PgraftRoom *room, uint64 bytes)
{
	return room->free_bytes >= bytes && room->free_inodes > 0;
}

bool
pgraft_room_is_shared(const PgraftRoom *a, const PgraftRoom *b)
{
	return a->device == b->device && a->project == b->project;
}

const char *
pgraft_limit_text(int limit)
{
	static const char *const texts[] = {
		[PGRAFT_LIMIT_SPACE] = "the disk",
		[PGRAFT_LIMIT_INODES] = "the inodes on the disk",
		[PGRAFT_LIMIT_USER_SPACE] = "the user's quota of space on the disk",
		[PGRAFT_LIMIT_USER_INODES] = "the user's quota of inodes on the disk",
		[PGRAFT_LIMIT_GROUP_SPACE] = "the group's quota of space on the disk",
		[PGRAFT_LIMIT_GROUP_INODES] = "the group's quota of inodes on the disk",
		[PGRAFT_LIMIT_PROJECT_SPACE] = "the project quota or the disk",
		[PGRAFT_LIMIT_PROJECT_INODES] = "the inodes in the project quota or on the disk",
		[PGRAFT_LIMIT_SUBVOLUME_SPACE] = "the subvolume's quota on the disk"
	};

	return limit >= 0 && limit < (int) lengthof(texts) ? texts[limit] : "a limit on the disk";
}

/* Counts the disk's own limits.  One that counts no inodes reports none, or more free ones than all. */
static void
count_disk(PgraftRoom *room, const struct statvfs *disk)
{
	uint64		bytes = (uint64) (disk->f_blocks - Min(disk->f_bfree, disk->f_blocks)) * disk->f_frsize;
	uint64		total = bytes + (uint64) disk->f_bavail * disk->f_frsize;
	uint64		inodes = disk->f_files - disk->f_ffree;

	if (disk->f_blocks > 0)
		count_space(room, room->project != 0 ? PGRAFT_LIMIT_PROJECT_SPACE : PGRAFT_LIMIT_SPACE,
					(Usage) {.used = bytes, .hard = Max(total, 1)});
	if (disk->f_files > 0 && disk->f_ffree <= disk->f_files)
		count_inodes(room, room->project != 0 ? PGRAFT_LIMIT_PROJECT_INODES : PGRAFT_LIMIT_INODES,
					 (Usage) {.used = inodes, .hard = inodes + disk->f_favail});
}

/* Counts the quotas of this user and of the group of new files, if they are enforced. */
static void
count_quotas(PgraftRoom *room, int fd, gid_t group)
{
	struct fs_quota_stat state;

	/* a seccomp filter may answer quotactl() by killing the process */
	if (prctl(PR_GET_SECCOMP) > 0 || !query_quota(room, fd, QCMD((uint32) Q_XGETQSTAT, USRQUOTA), 0, &state))
		return;
	if ((state.qs_flags & FS_QUOTA_UDQ_ENFD) != 0)
		count_quota(room, fd, USRQUOTA, geteuid(), PGRAFT_LIMIT_USER_SPACE, PGRAFT_LIMIT_USER_INODES);
	if ((state.qs_flags & FS_QUOTA_GDQ_ENFD) != 0)
		count_quota(room, fd, GRPQUOTA, group, PGRAFT_LIMIT_GROUP_SPACE, PGRAFT_LIMIT_GROUP_INODES);
}

/* Counts one quota.  That of id 0 limits nobody, and has the defaults on XFS. */
static void
count_quota(PgraftRoom *room, int fd, int type, uint32 id, PgraftLimit space, PgraftLimit inodes)
{
	struct fs_disk_quota quota;

	if (id == 0 || !query_quota(room, fd, QCMD((uint32) Q_XGETQUOTA, type), id, &quota))
		return;
	count_space(room, space, (Usage) {quota.d_bcount * QUOTA_BLOCK, quota.d_blk_hardlimit * QUOTA_BLOCK,
									  quota.d_blk_softlimit * QUOTA_BLOCK, (uint32) quota.d_btimer});
	count_inodes(room, inodes, (Usage) {quota.d_icount, quota.d_ino_hardlimit, quota.d_ino_softlimit,
										(uint32) quota.d_itimer});
}

/* Names the file system by its device, and else by the descriptor, which needs Linux 5.14. */
static bool
query_quota(const PgraftRoom *room, int fd, uint32 command, uint32 id, void *answer)
{
	char		device[48];

	snprintf(device, sizeof(device), "/dev/block/%u:%u", major(room->device), minor(room->device));
	if (quotactl((int) command, device, (int) id, answer) == 0)
		return true;
#ifdef SYS_quotactl_fd
	return syscall(SYS_quotactl_fd, fd, command, id, answer) == 0;
#else
	(void) fd;
	return false;
#endif
}

/* Counts the quota of a subvolume of Btrfs, which statvfs() does not show. */
static void
count_subvolume(PgraftRoom *room, int fd)
{
	struct btrfs_ioctl_fs_info_args disk = {0};
	struct btrfs_ioctl_ino_lookup_args subvolume = {.objectid = BTRFS_FIRST_FREE_OBJECTID};
	char		path[128] = "/sys/fs/btrfs/";
	size_t		n = strlen(path);

	if (ioctl(fd, BTRFS_IOC_FS_INFO, &disk) != 0 || ioctl(fd, BTRFS_IOC_INO_LOOKUP, &subvolume) != 0)
		return;
	for (int i = 0; i < BTRFS_FSID_SIZE; i++)
		n += snprintf(path + n, sizeof(path) - n, "%s%02x", i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "", disk.fsid[i]);
	snprintf(path + n, sizeof(path) - n, "/qgroups/0_%llu", (unsigned long long) subvolume.treeid);
	count_space(room, PGRAFT_LIMIT_SUBVOLUME_SPACE,
				(Usage) {.used = read_number(path, "referenced"), .hard = read_number(path, "max_referenced")});
}

/* Returns the number in a file, or 0. */
static uint64
read_number(const char *directory, const char *name)
{
	char		path[160];
	char		text[32];
	ssize_t		length;
	int			fd;

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	if ((fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
		return 0;
	length = read(fd, text, sizeof(text) - 1);
	close(fd);
	text[Max(length, 0)] = '\0';
	return strtoull(text, NULL, 10);
}

static void
count_space(PgraftRoom *room, PgraftLimit limit, Usage usage)
{
	uint64		left = count_usage(room, limit, usage);

	if (left >= room->free_bytes)
		return;
	room->free_bytes = left;
	room->total_bytes = usage.used + left;
}

static void
count_inodes(PgraftRoom *room, PgraftLimit limit, Usage usage)
{
	uint64		left = count_usage(room, limit, usage);

	room->free_inodes = Min(room->free_inodes, left);
}

/*
 * Records the limit if it is the fullest so far, and returns what can still be written.  The percentage is
 * that of a soft limit, which stops writes only when its grace period has ended.
 */
static uint64
count_usage(PgraftRoom *room, PgraftLimit limit, Usage usage)
{
	uint64		first = usage.soft != 0 && (usage.hard == 0 || usage.soft < usage.hard) ?
		usage.soft : usage.hard;
	int			percent;

	if (first == 0)
		return PGRAFT_UNLIMITED;
	percent = usage.used >= first ? 100 : (int) (100.0 * (double) usage.used / (double) first);
	if (percent > room->percent)
	{
		room->percent = percent;
		room->fullest = limit;
	}
	if (usage.used > first && usage.grace_end != 0 && time(NULL) >= (time_t) usage.grace_end)
		return 0;
	return usage.hard == 0 ? PGRAFT_UNLIMITED : usage.hard - Min(usage.used, usage.hard);
}
