/*-------------------------------------------------------------------------
 *
 * space_errors.c
 *	  Tells the consensus worker when a process of the server has run out of disk space or quota.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/space_errors.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/proc.h"

#include "pgraft/disk_room.h"
#include "pgraft/hooks.h"

static void watch_for_no_space(ErrorData *error);

static emit_log_hook_type previous_log_hook = NULL;

void
pgraft_ha_install_space_errors(void)
{
	previous_log_hook = emit_log_hook;
	emit_log_hook = watch_for_no_space;
}

/*
 * Sets the flag on which the worker tries a write of its own, so a stale errno does no harm.  A short write
 * sets no errno, and PostgreSQL has no SQLSTATE for EDQUOT.  The postmaster stays out of shared memory.
 */
static void
watch_for_no_space(ErrorData *error)
{
	if (error->elevel >= ERROR && IsUnderPostmaster && MyProc != NULL && pgraft_ha_shared != NULL &&
		(error->sqlerrcode == ERRCODE_DISK_FULL || pgraft_is_no_space(error->saved_errno)))
		pg_atomic_write_u32(&pgraft_ha_shared->lacked_space, 1);
	if (previous_log_hook != NULL)
		previous_log_hook(error);
}
