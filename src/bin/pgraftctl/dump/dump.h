/*-------------------------------------------------------------------------
 *
 * dump.h
 *	  The dump of the key-value store and the shared settings and rules, which backups contain.
 *
 * The first line of the file is a JSON object with all but the keys.  The output of "kv dump" follows.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DUMP_H
#define PGRAFTCTL_DUMP_H

#include "cli/options.h"
#include "conf/conf.h"
#include "datadir/datadir.h"
#include "repository/repository.h"

extern const CtlCommand ctl_cmd_dump;

/* ---- archived.c ---- */

/* Copies the dump that this primary has just saved to its archive.  Returns false after an error message. */
extern bool ctl_archive_dump(PGconn *primary, const char *directory);

/*
 * Replaces a backup's dump with the newest one before the target time, which may be 0.  `replayed` has the
 * fetched WAL files, one in each line.  A failure is only a warning.
 */
extern void ctl_fetch_newer_dump(const char *directory, const CtlStanzaDatabase *database,
								 const char *replayed,
								 time_t target);

/* ---- save.c ---- */

/* Replaces a running member's dump, and archives it on request.  Returns false after an error message. */
extern bool ctl_save_dump(const char *data_directory, bool archives);

/* ---- load.c ---- */

/* These need a staged dump in options->data_directory, and exit if they fail.  They can be repeated. */

/*
 * Sets those of the dump's settings that the server accepts, unless they are shared already or are
 * among `overrides`.  After a restart, the server may accept more.
 */
extern void ctl_load_dumped_settings(PGconn *connection, const CtlOptions *options,
									 const CtlSettings *overrides);

/* Loads the whole dump, and reports what it omits.  Returns its time, or NULL if the backup has none. */
extern char *ctl_load_dump(PGconn *connection, const CtlOptions *options, const CtlSettings *overrides);

/* ---- inheritance.c ---- */

/* Returns why a new cluster does not get this shared setting of the old one, or NULL if it does. */
extern const char *ctl_why_not_inherited(const char *name, bool is_copy);

/* Returns the new cluster's shared rules together with the dumped ones.  A repetition changes nothing. */
extern const char *ctl_inherit_rules(const char *present, const char *dumped);

#endif							/* PGRAFTCTL_DUMP_H */
