/*-------------------------------------------------------------------------
 *
 * output.h
 *	  The interface of output.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_OUTPUT_H
#define PGRAFTCTL_CLI_OUTPUT_H

#include "cli/options.h"

extern void ctl_print_json(const char *json, CtlFormat format);

/* CTL_PRETTY or CTL_TSV; the title stands in the table's upper border, NULL = none. */
extern void ctl_print_rows(PGconn *connection, const PGresult *rows, CtlFormat format,
						   const char *title);

/* The same rows without the column of that name, if it has no value.  Frees `rows` then. */
extern PGresult *ctl_drop_empty_column(PGresult *rows, const char *name);

#endif							/* PGRAFTCTL_CLI_OUTPUT_H */
