/*-------------------------------------------------------------------------
 *
 * start_watch.h
 *	  The interface of start_watch.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_START_WATCH_H
#define PGRAFTCTL_OPERATIONS_START_WATCH_H

/* Warns if a disk of the server is nearly full.  Returns whether one is. */
extern bool ctl_warn_of_full_disk(const char *data_directory);

/*
 * Watches a server that has just started, until it works or for a few seconds.  With `in_doubt` it
 * watches for the whole time.  Returns false, without a message, if the server has stopped.
 */
extern bool ctl_survives_start(const char *data_directory, bool in_doubt);

#endif							/* PGRAFTCTL_OPERATIONS_START_WATCH_H */
