/*-------------------------------------------------------------------------
 *
 * versions.h
 *	  The differences between PostgreSQL versions that only this folder needs.  compat.h has the others.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HOOKS_VERSIONS_H
#define PGRAFT_HOOKS_VERSIONS_H

/* 18 has several groups of fast-path locks.  The includer includes proc.h. */
#if PG_VERSION_NUM >= 180000
#define pgraft_fast_path_groups() FastPathLockGroupsPerBackend
#define pgraft_fast_path_bits(group) (MyProc->fpLockBits[group])
#else
#define FP_LOCK_SLOTS_PER_GROUP FP_LOCK_SLOTS_PER_BACKEND
#define pgraft_fast_path_groups() 1
#define pgraft_fast_path_bits(group) (MyProc->fpLockBits)
#endif

/* The shared memory of xlog.c, or NULL where its size is unknown.  The includer includes xlog.h and shmem.h. */
#if PG_VERSION_NUM >= 190000
#define pgraft_xlog_shmem(found) ((void) (found), NULL)
#else
#define pgraft_xlog_shmem(found) ShmemInitStruct("XLOG Ctl", XLOGShmemSize(), (found))
#endif

/* 16 has one function for the privileges of most objects. */
#if PG_VERSION_NUM >= 160000
#define pgraft_function_aclcheck(function, role, mode) \
	object_aclcheck(ProcedureRelationId, function, role, mode)
#else
#define pgraft_function_aclcheck(function, role, mode) pg_proc_aclcheck(function, role, mode)
#endif

#endif							/* PGRAFT_HOOKS_VERSIONS_H */
