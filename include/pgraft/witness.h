/*-------------------------------------------------------------------------
 *
 * witness.h
 *	  The file by which a server notifies pgraftctl that it is a witness: see src/ha/witness.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_WITNESS_H
#define PGRAFT_WITNESS_H

#define PGRAFT_WITNESS_FILE "witness"	/* empty, in the consensus directory */

#endif							/* PGRAFT_WITNESS_H */
