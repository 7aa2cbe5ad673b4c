/*-------------------------------------------------------------------------
 *
 * positions.h
 *	  Shows what each member has, before an operator gives up data.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_POSITIONS_H
#define PGRAFTCTL_OPERATIONS_POSITIONS_H

/*
 * Asks each member how much data it has, and prints a warning that compares them with the member
 * that is to continue.  target is the number of that member, or NULL for the connected one.  Returns
 * false after an error message.
 */
extern bool ctl_compare_positions(PGconn *connection, const char *target);

#endif							/* PGRAFTCTL_OPERATIONS_POSITIONS_H */
