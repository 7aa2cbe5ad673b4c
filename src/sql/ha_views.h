/*-------------------------------------------------------------------------
 *
 * ha_views.h
 *	  What the views of the history share (ha_views.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SQL_HA_VIEWS_H
#define PGRAFT_SQL_HA_VIEWS_H

#include "datatype/timestamp.h"

#include "pgraft/ha_document.h"

/* Returns the column "cause" of pgraft_history. */
extern const char *pgraft_ha_cause_of(const PgraftHaEpoch *entry);

/* Converts microseconds since the Unix epoch.  0 stays 0, which means unknown. */
extern TimestampTz pgraft_timestamp_of_unix(int64 microseconds);

#endif							/* PGRAFT_SQL_HA_VIEWS_H */
