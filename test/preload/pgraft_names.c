/*-------------------------------------------------------------------------
 *
 * pgraft_names.c
 *	  A name service that can fail.  The name "member.test" is 127.0.0.1.
 *
 * While the file that PGRAFT_NAMES_DOWN names exists, each lookup of that name fails and appends
 * a byte to the file.  No query leaves the process.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/preload/pgraft_names.c
 *
 *-------------------------------------------------------------------------
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int
getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
	int			(*original) (const char *, const char *, const struct addrinfo *, struct addrinfo **);
	const char *down = getenv("PGRAFT_NAMES_DOWN");
	int			fd;

	*(void **) &original = dlsym(RTLD_NEXT, "getaddrinfo");
	if (name == NULL || down == NULL || strcmp(name, "member.test") != 0)
		return original(name, service, hints, found);
	fd = open(down, O_WRONLY | O_APPEND | O_CLOEXEC);
	if (fd < 0)
		return original("127.0.0.1", service, hints, found);
	if (write(fd, ".", 1) != 1)
		abort();
	close(fd);
	return EAI_AGAIN;
}
