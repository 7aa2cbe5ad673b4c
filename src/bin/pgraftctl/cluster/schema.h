/*-------------------------------------------------------------------------
 *
 * schema.h
 *	  The interface of schema.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_SCHEMA_H
#define PGRAFTCTL_CLUSTER_SCHEMA_H

/* Notes where the extension is. */
extern bool ctl_knows_schema(PGconn *connection);

/* The query with the schema before the extension's functions and views. */
extern char *ctl_full_names(PGconn *connection, const char *sql);

/* Stores the quoted name of the extension's schema with the connection. */
extern void ctl_note_schema(PGconn *connection, const char *schema);

#endif							/* PGRAFTCTL_CLUSTER_SCHEMA_H */
