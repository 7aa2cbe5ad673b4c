/*-------------------------------------------------------------------------
 *
 * join_instructions.h
 *	  The interface of join_instructions.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_JOIN_INSTRUCTIONS_H
#define PGRAFTCTL_OPERATIONS_JOIN_INSTRUCTIONS_H

#include "cli/options.h"

extern void ctl_print_next(const CtlOptions *options, const char *login);

#endif							/* PGRAFTCTL_OPERATIONS_JOIN_INSTRUCTIONS_H */
