/*-------------------------------------------------------------------------
 *
 * adopt.h
 *	  What "pgraftctl adopt" and "pgraftctl leave" share.
 *
 *		cmd_adopt.c		a running database becomes the first member of a cluster
 *		cmd_leave.c		a member becomes an ordinary server
 *		changes.c		looks at a running server: what would change, what stands in the way
 *		record.c		what the server was before, beside its data directory
 *		edit.c			changes texts of configuration files, and changes them back
 *		plain.c			takes everything of a member away from a server
 *		managed.c		restarts a server as its administrator would
 *		manager.c		another tool that has managed the server so far
 *		standby.c		a running standby that joins with its own data
 *		objects.c		roles and the extension in the database
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_ADOPT_H
#define PGRAFTCTL_ADOPT_H

#include "pgraftctl.h"

/* ---- record.c ---- */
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

/* ---- changes.c ---- */
typedef struct CtlChanges
{
	PGconn	   *connection;		/* of a superuser */
	char	   *settings;		/* what is to be in pgraft.conf */
	bool		possible;		/* nothing stands in the way */
	bool		repeats_options;	/* a restart has the same command line */
	char	   *redundant;		/* options that it will not have */
} CtlChanges;

/*
 * Asks the running server, and prints what would happen.  Changes nothing.  Fills in the port
 * and the addresses of the options.  False after a message when the server cannot be asked.
 */
extern bool ctl_plan_adoption(CtlOptions *options, const char *name, CtlRecord *record,
							  const char *restart, CtlChanges *changes);

/* A value of listen_addresses, with that address unless it is covered. */
extern char *ctl_with_address(const char *present, const char *address);

/* ---- manager.c ---- */
/* False after a message: another tool still manages the running server. */
extern bool ctl_check_no_manager(const char *data_directory, PGconn *connection);

/* The options of the last start that only repeat the files, as lines "name=value". */
extern char *ctl_redundant_options(const char *data_directory);
extern bool ctl_forget_options(const char *data_directory, const char *redundant);

/* ---- standby.c ---- */
typedef struct CtlStandby
{
	const char *slot;			/* from which it streams; NULL = none */
	PGresult   *lines;			/* file, number and name; NULL = not asked */
} CtlStandby;

extern void ctl_keep_addresses(CtlOptions *options, const CtlPast *past);

/* Changes only the options.  False after a message: the server cannot join. */
extern bool ctl_look_at_standby(CtlOptions *options, const CtlSource *source, CtlStandby *standby);
extern bool ctl_forget_old_primary(const CtlStandby *standby);
extern void ctl_drop_old_slot(const char *data_directory, const CtlSource *source, const CtlStandby *standby);

/* ---- edit.c ---- */
extern char *ctl_with_includes(const char *text, const char *data_directory);
extern char *ctl_without_includes(const char *text, const char *data_directory);
extern bool ctl_has_includes(const char *main_file);
extern char *ctl_without_members(const char *hba);
extern char *ctl_with_settings(const char *automatic, const char *settings);
extern char *ctl_without_settings(const char *automatic, const char *settings);
extern char *ctl_with_settings_back(const char *automatic, const char *original,
									const char *settings);
extern char *ctl_settings_to_keep(const char *settings, const char *written);
extern bool ctl_sets(const char *settings, const char *name);

/* ---- plain.c ---- */
/* Whether the server has been started as a member since its files were changed. */
extern bool ctl_was_member(const char *data_directory);

/*
 * Of a server that is stopped if it was a member.  Can be repeated after an interruption.
 * follows: it stays a standby, to be promoted.  False after a message.
 */
extern bool ctl_make_plain(const char *data_directory, const CtlRecord *record, bool follows);

/* ---- managed.c ---- */
extern char *ctl_find_unit(const char *data_directory);
extern char *ctl_manager_command(const char *data_directory, const char *unit,
								 const char *action);
extern bool ctl_restart_managed(const char *data_directory, const char *unit, int timeout_seconds);

/* A packaged cluster no longer starts with the machine.  False after a message. */
extern bool ctl_keep_stopped(const char *data_directory);

/* ---- objects.c ---- */
extern bool ctl_make_objects(PGconn *connection, const char *place, const char *data_directory,
							 const char *name);
extern void ctl_drop_objects(PGconn *connection, const char *place, bool with_extension);

/* ---- cmd_member.c ---- */
extern void ctl_keep_port(CtlOptions *options);

/* Whether the member of that state has noted no other one. */
extern bool ctl_is_alone(const CtlPast *past);

/* ---- cmd_adopt.c ---- */
/* False after a message. */
extern bool ctl_wait_until_primary(const CtlOptions *options);

/* A superuser's connection string of the running server, through its socket. */
extern char *ctl_running_place(const CtlOptions *options);

#endif							/* PGRAFTCTL_ADOPT_H */
