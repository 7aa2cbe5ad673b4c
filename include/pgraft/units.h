/*-------------------------------------------------------------------------
 *
 * units.h
 *	  Sizes, as PostgreSQL's settings count them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_UNITS_H
#define PGRAFT_UNITS_H

#define MEGABYTE (1024 * 1024)

#endif							/* PGRAFT_UNITS_H */
