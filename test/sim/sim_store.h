/*-------------------------------------------------------------------------
 *
 * sim_store.h
 *	  What sim_store.c and sim_store_client.c share.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SIM_STORE_H
#define PGRAFT_SIM_STORE_H

#include "array_store.h"
#include "sim.h"

struct SimStore
{
	ArrayStore *array;
	PgraftStoreResult results[SIM_MAX_CLIENTS]; /* of each session's last
												 * command */
};

#endif							/* PGRAFT_SIM_STORE_H */
