/*-------------------------------------------------------------------------
 *
 * pgraft_limits.c
 *	  Gives a process the limits of another machine.
 *
 * PGRAFT_INODES names a file with the free inodes of 100,000 on each disk.  PGRAFT_QUOTA names one with the
 * percentage that is used of the user's quota of space.  Both can change while the process runs, and an
 * absent file means no limit.  With PGRAFT_COMPRESSES, the kernel seems to have compressed each file.
 *
 * PGRAFT_OPEN_FILES makes the postmaster hold so many descriptors, as io_uring does.  With PGRAFT_SECCOMP a
 * real seccomp filter kills each process that calls pidfd_getfd() or quotactl(), as one of systemd does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/preload/pgraft_limits.c
 *
 *-------------------------------------------------------------------------
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/dqblk_xfs.h>
#include <linux/fiemap.h>
#include <linux/filter.h>
#include <linux/fs.h>
#include <linux/seccomp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/quota.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ALL_INODES 100000
#define BLOCKS_PER_PERCENT 2000000

static void restrict_process(void) __attribute__((constructor));

static void
restrict_process(void)
{
	struct sock_filter rules[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_pidfd_getfd, 1, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_quotactl, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
	};
	struct sock_fprog filter = {sizeof(rules) / sizeof(rules[0]), rules};
	const char *files = getenv("PGRAFT_OPEN_FILES");

	if (strcmp(program_invocation_short_name, "postgres") != 0)
		return;
	for (long i = files != NULL ? strtol(files, NULL, 10) : 0; i > 0; i--)
		(void) open("/dev/null", O_RDONLY | O_CLOEXEC);
	if (getenv("PGRAFT_SECCOMP") != NULL &&
		(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
		 prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0))
		abort();
}

/* Returns the number in the file that a variable names, or -1. */
static long
read_limit(const char *variable)
{
	const char *path = getenv(variable);
	FILE	   *file = path != NULL ? fopen(path, "re") : NULL;
	long		number = -1;

	if (file == NULL)
		return -1;
	if (fscanf(file, "%ld", &number) != 1)
		number = -1;
	fclose(file);
	return number;
}

int
statvfs(const char *path, struct statvfs *result)
{
	int			(*original) (const char *path, struct statvfs *result);
	long		inodes = read_limit("PGRAFT_INODES");

	*(void **) &original = dlsym(RTLD_NEXT, "statvfs");
	if (original(path, result) != 0)
		return -1;
	if (inodes >= 0)
	{
		result->f_files = ALL_INODES;
		result->f_ffree = result->f_favail = (fsfilcnt_t) inodes;
	}
	return 0;
}

int
quotactl(int command, const char *device, int id, caddr_t answer)
{
	long		percent = read_limit("PGRAFT_QUOTA");
	struct fs_disk_quota quota = {.d_blk_hardlimit = 100 * BLOCKS_PER_PERCENT};

	if (percent < 0)
		return (int) syscall(SYS_quotactl, command, device, id, answer);
	quota.d_bcount = percent * BLOCKS_PER_PERCENT;
	if ((unsigned int) command >> SUBCMDSHIFT == Q_XGETQSTAT)
		*(struct fs_quota_stat *) answer = (struct fs_quota_stat) {.qs_flags = FS_QUOTA_UDQ_ENFD};
	else
		*(struct fs_disk_quota *) answer = quota;
	return 0;
}

int
ioctl(int fd, unsigned long request,...)
{
	va_list		arguments;
	void	   *argument;

	va_start(arguments, request);
	argument = va_arg(arguments, void *);
	va_end(arguments);
	if (request != FS_IOC_FIEMAP || getenv("PGRAFT_COMPRESSES") == NULL)
		return (int) syscall(SYS_ioctl, fd, request, argument);
	((struct fiemap *) argument)->fm_mapped_extents = 1;
	((struct fiemap *) argument)->fm_extents[0].fe_flags = FIEMAP_EXTENT_ENCODED;
	return 0;
}
