/*-------------------------------------------------------------------------
 *
 * pgraft_small_disk.c
 *	  Makes a server find another machine than there is: full file systems, little memory, or
 *	  another release of the C library.
 *
 * PGRAFT_FREE_MB says how many megabytes statvfs() finds free.  With PGRAFT_FULL all file
 * systems have the size of the first one, and where a path begins with its value nothing is
 * free.  PGRAFT_MEMORY_MB says how much memory sysconf() finds, and PGRAFT_LIBC which version
 * the C library says that it has.  With PGRAFT_OTHER_CHAR, pgraft finds the opposite signedness
 * of char.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/preload/pgraft_small_disk.c
 *
 *-------------------------------------------------------------------------
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

int			statvfs(const char *path, struct statvfs *result);
long		sysconf(int name);
const char *gnu_get_libc_version(void);

/* Replaces the variable of src/ha/collation.c. */
extern int	pgraft_char_min;
int			pgraft_char_min = CHAR_MIN;

static void choose_char(void) __attribute__((constructor));

static void
choose_char(void)
{
	if (getenv("PGRAFT_OTHER_CHAR") != NULL)
		pgraft_char_min = CHAR_MIN < 0 ? 0 : SCHAR_MIN;
}

const char *
gnu_get_libc_version(void)
{
	const char *(*original) (void);
	const char *text = getenv("PGRAFT_LIBC");

	*(void **) &original = dlsym(RTLD_NEXT, "gnu_get_libc_version");
	return text != NULL ? text : original();
}

long
sysconf(int name)
{
	long		(*original) (int name);
	const char *text = getenv("PGRAFT_MEMORY_MB");

	*(void **) &original = dlsym(RTLD_NEXT, "sysconf");
	if (name == _SC_PHYS_PAGES && text != NULL)
		return strtol(text, NULL, 10) * (1024 * 1024 / original(_SC_PAGESIZE));
	return original(name);
}

int
statvfs(const char *path, struct statvfs *result)
{
	int			(*original) (const char *path, struct statvfs *result);
	const char *text = getenv("PGRAFT_FREE_MB");
	const char *full = getenv("PGRAFT_FULL");
	int			status;

	*(void **) &original = dlsym(RTLD_NEXT, "statvfs");
	status = original(full != NULL ? "/" : path, result);
	if (status == 0 && full != NULL && strncmp(path, full, strlen(full)) == 0)
	{
		result->f_bfree -= result->f_bavail;
		result->f_bavail = 0;
	}
	if (status == 0 && text != NULL)
	{
		result->f_frsize = 1024 * 1024;
		result->f_bavail = (fsblkcnt_t) strtoul(text, NULL, 10);
	}
	return status;
}
