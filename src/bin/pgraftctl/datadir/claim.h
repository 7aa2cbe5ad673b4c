/*-------------------------------------------------------------------------
 *
 * claim.h
 *	  The interface of claim.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_CLAIM_H
#define PGRAFTCTL_DATADIR_CLAIM_H

/* False, reported: the data belongs to a member in HA mode, and the settings do not. */
extern bool ctl_check_claim(const char *data_directory);
extern char *ctl_libraries(const char *data_directory);
extern bool ctl_check_libraries(const char *data_directory);

/* Returns whether the directory has the claim of a member (pgraft/claim.h). */
extern bool ctl_is_claimed(const char *data_directory);

#endif							/* PGRAFTCTL_DATADIR_CLAIM_H */
