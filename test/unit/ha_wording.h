/*-------------------------------------------------------------------------
 *
 * ha_wording.h
 *	  Checks that no rule of the cluster document depends on the wording of an epoch's reason.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TEST_HA_WORDING_H
#define PGRAFT_TEST_HA_WORDING_H

#include "pgraft/ha_document.h"

/*
 * Returns whether the command has the same effect at the newest format version if all reasons are replaced,
 * in the command and in the history.  Each call uses another replacement.
 */
extern bool ignores_wording(const PgraftHaDocument *document, const PgraftHaCommand *command);

#endif							/* PGRAFT_TEST_HA_WORDING_H */
