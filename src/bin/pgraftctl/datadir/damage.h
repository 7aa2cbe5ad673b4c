/*-------------------------------------------------------------------------
 *
 * damage.h
 *	  The interface of damage.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_DAMAGE_H
#define PGRAFTCTL_DATADIR_DAMAGE_H

#include "catalog/pg_control.h"

typedef enum CtlControlState
{
	CTL_CONTROL_GOOD,
	CTL_CONTROL_DAMAGED,		/* missing, too short, or a wrong checksum */
	CTL_CONTROL_UNREADABLE		/* as after a change of permissions */
} CtlControlState;

/* The copies that replaced damaged data. */
typedef struct CtlCopies
{
	int			n;				/* with less than a day between them */
	bool		in_vain;		/* the server has not followed the primary
								 * since the last one */
} CtlCopies;

/* Reads pg_control of a stopped server.  Unlike get_controlfile(), it never exits. */
extern CtlControlState ctl_read_control(const char *data_directory, ControlFileData *control);

/* Call it once after a server has failed.  Returns the damage for a message, or NULL if none is known. */
extern char *ctl_find_damage(const char *data_directory, const char *consensus_directory);

/* Returns true if pg_wal or a tablespace is a link to a missing or empty directory. */
extern bool ctl_lacks_disk(const char *data_directory);

/* Read and write the count of copies.  Without the file it is zero. */
extern CtlCopies ctl_read_copies(const char *consensus_directory);
extern void ctl_write_copies(const char *consensus_directory, CtlCopies copies);

#endif							/* PGRAFTCTL_DATADIR_DAMAGE_H */
