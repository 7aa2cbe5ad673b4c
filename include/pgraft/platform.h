/*-------------------------------------------------------------------------
 *
 * platform.h
 *	  First include of every .c file in src/storage and src/net, which are
 *	  compiled twice: into the extension, and with -DFRONTEND into
 *	  libpgraft_front.a for command line tools, unit tests, the simulator and
 *	  the fuzzers.
 *
 * Such code uses malloc/free and struct PgraftError; it never calls palloc,
 * ereport or anything else of a backend, because parts of it run in threads
 * and callbacks that PostgreSQL must not longjmp out of.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PLATFORM_H
#define PGRAFT_PLATFORM_H

#if defined(PGRAFT_STRICT_C89)

/*
 * scripts/lint compiles src/document, src/policy and src/store this way, too.  That proves that
 * they are C89, and need no more of PostgreSQL than these names.
 */
#include <assert.h>
#include <stddef.h>
#include <string.h>

typedef unsigned char bool;
typedef unsigned int uint32;
typedef unsigned long uint64;
typedef long int64;

#define true 1
#define false 0
#define inline __inline__
#define INT64CONST(x) (x##L)
#define UINT64CONST(x) (x##UL)
#define Max(x, y) ((x) > (y) ? (x) : (y))
#define Min(x, y) ((x) < (y) ? (x) : (y))
#define lengthof(array) (sizeof(array) / sizeof((array)[0]))
#define Assert(condition) assert(condition)
#define StaticAssertDecl(condition, text) extern void static_assertion(int fails[(condition) ? 1 : -1])

/* Copies a string with truncation, and returns the length of the source. */
extern size_t strlcpy(char *to, const char *from, size_t size);

#elif defined(FRONTEND)
#include "postgres_fe.h"
#else
#include "postgres.h"
#endif

#include "pgraft/error.h"

#endif							/* PGRAFT_PLATFORM_H */
