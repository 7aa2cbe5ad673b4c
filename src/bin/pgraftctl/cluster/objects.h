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

/* Creates a member's login role, or gives it a new password.  Returns false after an error. */
extern bool ctl_make_role(PGconn *connection, const char *data_directory, const char *name);

#endif							/* PGRAFTCTL_CLUSTER_OBJECTS_H */
