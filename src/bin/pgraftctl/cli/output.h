/*-------------------------------------------------------------------------
 *
 * output.h
 *	  Prints the answers of a server on standard output.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_OUTPUT_H
#define PGRAFTCTL_CLI_OUTPUT_H

#include "cli/options.h"

/* Prints valid JSON in UTF-8 as it is, or with CTL_YAML as YAML. */
extern void ctl_print_json(const char *json, CtlFormat format);

/* Prints a table, CSV or TSV.  A title that is not NULL stands in the upper border of the table. */
extern void ctl_print_rows(PGconn *connection, const PGresult *rows, CtlFormat format,
						   const char *title);

/* Prints one line of CSV, or else of TSV.  Row -1 has the titles. */
extern void ctl_print_line(const PGresult *rows, int row, CtlFormat format);

/* Returns the rows without the column of that name, if that has only nulls.  It frees `rows` then. */
extern PGresult *ctl_drop_empty_column(PGresult *rows, const char *name);

#endif							/* PGRAFTCTL_CLI_OUTPUT_H */
