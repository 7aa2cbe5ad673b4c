/*-------------------------------------------------------------------------
 *
 * copy.h
 *	  The interface of copy.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_COPY_H
#define PGRAFTCTL_DATADIR_COPY_H

/* A tablespace of the source. */
typedef struct CtlSpace
{
	char	   *oid;
	char	   *location;		/* there; NULL = the data directory */
	char	   *directory;		/* here */
	uint64		size;
} CtlSpace;

typedef struct CtlPlan
{
	int			n;
	CtlSpace   *spaces;
	uint64		segment_size;
} CtlPlan;

/*
 * Makes room for a copy beside the old data, or removes that data first.  Returns the options that
 * tell pg_basebackup where to write.  NULL ends the list.
 */
extern char **ctl_begin_copy(const char *data_directory, const CtlPlan *plan, bool remove_old);

/* Returns the directory of the copy until it is accepted. */
extern char *ctl_half_copy(const char *data_directory);

/* Replaces the old data by the copy.  Returns false after an error message. */
extern bool ctl_accept_copy(const char *data_directory, const char *consensus_directory);

/* Removes a copy that was not accepted, with its tablespaces. */
extern void ctl_discard_copy(const char *data_directory, const CtlPlan *plan);

/* Removes half a copy, or moves a complete one into place.  Returns false after an error message. */
extern bool ctl_finish_copy(const char *data_directory, const char *consensus_directory);

/* Returns true if an interruption has left a copy that only has to be moved into place. */
extern bool ctl_copy_is_complete(const char *data_directory);

/*
 * Moves the data to where pg_rewind finds nothing else.  Returns that directory, or NULL after an
 * error message.
 */
extern char *ctl_begin_rewind(const char *data_directory);

/*
 * Moves the data back, or leaves that to ctl_finish_copy() if it was rewound.  Returns false
 * after an error message.
 */
extern bool ctl_end_rewind(const char *data_directory, bool rewound);

/* Returns true if the directory has a database, or a copy that ctl_finish_copy() completes. */
extern bool ctl_has_data(const char *data_directory);

/* Returns true if the directory is missing, or has only lost+found and temporary files. */
extern bool ctl_is_free(const char *data_directory);

#endif							/* PGRAFTCTL_DATADIR_COPY_H */
