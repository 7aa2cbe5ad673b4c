/*-------------------------------------------------------------------------
 *
 * wal_notes.h
 *	  The interface of wal_notes.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_WAL_NOTES_H
#define PGRAFTCTL_DATADIR_WAL_NOTES_H

/* What a server has recorded when it could not follow.  A damaged file, or that of a repair, only exists. */
typedef struct CtlVerdict
{
	bool		exists;
	char		role[8];		/* "rewind" or "reclone" */
	unsigned long long epoch;	/* of the primary that it could not follow */
	uint32		timeline;		/* on which its own WAL ends */
} CtlVerdict;

/* The names of the notes.  NULL ends the list. */
extern const char *const ctl_wal_notes[];

/* Returns pgraft.data_dir, or its default. */
extern char *ctl_consensus_directory(const char *data_directory);

/* Removes the notes after the data was replaced.  Returns false after an error message. */
extern bool ctl_forget_wal(const char *consensus_directory);

/* Returns the newest epoch whose WAL the server has confirmed, or 0 if no intact note says so. */
extern uint64 ctl_confirmed_epoch(const char *consensus_directory);

/* Returns the path of the file in which the server records that it must be rewound or cloned. */
extern char *ctl_verdict_file(const char *data_directory);
extern CtlVerdict ctl_read_verdict(const char *data_directory);

/* Records that the data cannot be used until a repair has ended.  Returns false after an error message. */
extern bool ctl_note_mending(const char *data_directory);

/* Returns true if a repair has left data that only a new copy can replace. */
extern bool ctl_mending_was_interrupted(const char *data_directory);

/* Returns the members that the server knew last, as a connection string.  Returns NULL without that note. */
extern char *ctl_noted_hosts(const char *consensus_directory);

#endif							/* PGRAFTCTL_DATADIR_WAL_NOTES_H */
