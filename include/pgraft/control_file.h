/*-------------------------------------------------------------------------
 *
 * control_file.h
 *	  Interprets pg_control, which a backup tool may have changed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CONTROL_FILE_H
#define PGRAFT_CONTROL_FILE_H

#include "catalog/pg_control.h"

/*
 * Returns the location of the last checkpoint, or else its redo point.  A restore by pgBackRest replaces the
 * location by 0/DEAD, so that the data cannot start without its backup label.
 */
static inline XLogRecPtr
pgraft_checkpoint_location(const ControlFileData *control)
{
	return Max(control->checkPoint, control->checkPointCopy.redo);
}

#endif							/* PGRAFT_CONTROL_FILE_H */
