/*-------------------------------------------------------------------------
 *
 * objects.h
 *	  The interface of objects.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_OBJECTS_H
#define PGRAFTCTL_CLUSTER_OBJECTS_H

extern bool ctl_make_objects(PGconn *connection, const char *place, const char *data_directory,
							 const char *name);
extern void ctl_drop_objects(PGconn *connection, const char *place, bool with_extension);

#endif							/* PGRAFTCTL_CLUSTER_OBJECTS_H */
