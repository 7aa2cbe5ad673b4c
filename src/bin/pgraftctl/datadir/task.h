/*-------------------------------------------------------------------------
 *
 * task.h
 *	  The interface of task.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_TASK_H
#define PGRAFTCTL_DATADIR_TASK_H

/* A path is that of the file. */

/* Whether the server was asked for something that nobody has begun. */
extern bool ctl_task_waits(const char *path);

/* The same, and this process begins it. */
extern bool ctl_take_task(const char *path, PgraftTask *task);
extern void ctl_note_task(const char *path, PgraftTask *task, PgraftTaskState state, const char *reason);

#endif							/* PGRAFTCTL_DATADIR_TASK_H */
