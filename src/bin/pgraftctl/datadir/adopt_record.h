/*-------------------------------------------------------------------------
 *
 * adopt_record.h
 *	  The interface of adopt_record.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_ADOPT_RECORD_H
#define PGRAFTCTL_DATADIR_ADOPT_RECORD_H

typedef struct CtlRecord
{
	char	   *directory;		/* DIR.adopt */
	bool		exists;
	bool		finished;		/* the server is a member */
	bool		had_extension;
	char	   *main_file;
	char	   *hba_file;
	char	   *unit;			/* of systemd; "" = none */
} CtlRecord;

extern char *ctl_record_directory(const char *data_directory);
extern bool ctl_read_record(const char *data_directory, CtlRecord *record);
extern bool ctl_begin_record(const char *data_directory, CtlRecord *record, const char *settings);
extern bool ctl_finish_record(CtlRecord *record);
extern bool ctl_remove_record(CtlRecord *record);

/* Of a line "name value"; "" = there is none. */
extern char *ctl_noted_value(const char *text, const char *name);

/* A file as it was, or pgraft.conf as it was written; NULL = there is none. */
extern char *ctl_recorded_file(const CtlRecord *record, const char *name);

#endif							/* PGRAFTCTL_DATADIR_ADOPT_RECORD_H */
