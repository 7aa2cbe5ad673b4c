/*-------------------------------------------------------------------------
 *
 * journal.h
 *	  The journals of init, join, adopt, apply, upgrade and leave: how far a command is.
 *
 * Each function that returns bool returns false after an error message.  A journal that does not
 * exist is not an error for a reader: the field "exists" says so.  A damaged one is.  A reader stores
 * that error in *error, or prints it if that is NULL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_JOURNAL_H
#define PGRAFTCTL_DATADIR_JOURNAL_H

#include "datadir/datadir.h"

/* ---- init and join: DIR.join ---- */

typedef struct CtlJoinJournal
{
	bool		exists;
	bool		unfinished;		/* the command began and did not finish */
	bool		keeps_data;		/* and found a database that it did not create */
	bool		joins;			/* that command is "join" */
	CtlMemberSpec spec;			/* what "join" needs to create the member
								 * again */
	const char *login;			/* the rest of --from, without a password */
} CtlJoinJournal;

/* Reads the journal of init and join. */
extern bool ctl_read_join_journal(const char *data_directory, CtlJoinJournal *journal, CtlFileError *error);

/* Replaces that journal. */
extern bool ctl_write_join_journal(const char *data_directory, const CtlJoinJournal *journal);

/* Removes it, if it exists. */
extern bool ctl_remove_join_journal(const char *data_directory);

/* Records the options of a command, before its first change and again when it has finished. */
extern bool ctl_record_progress(const CtlMemberSpec *spec, const char *login, bool finished);

/* Returns the recorded options as they stand in a command line, with a space before each. */
extern char *ctl_recorded_arguments(const CtlJoinJournal *journal);

/* The marker beside a data directory while the command of --with fills it. */
#define CTL_FILLING "%s.filling"

/* Returns true if that command was interrupted. */
extern bool ctl_has_half_restore(const char *data_directory);

/* Returns true if a "join" of the first release was interrupted before it started its copy. */
extern bool ctl_has_old_join_marker(const char *data_directory);

/* ---- adopt: DIR.adopt ---- */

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

/* Returns the path of the directory that has the journal and the saved files. */
extern char *ctl_record_directory(const char *data_directory);

/* Reads the journal of adopt. */
extern bool ctl_read_record(const char *data_directory, CtlRecord *record, CtlFileError *error);

/*
 * Creates the record with copies of the server's files, and with the member's settings.  A
 * failure leaves none.
 */
extern bool ctl_begin_record(const char *data_directory, CtlRecord *record, const char *settings);

/* Writes the journal again, and marks the adoption as finished. */
extern bool ctl_finish_record(CtlRecord *record);

/* Removes the journal and the saved files, if they exist. */
extern bool ctl_remove_record(CtlRecord *record);

/*
 * Returns a file as it was, or pgraft.conf as it was written.  Returns NULL if the record has no
 * such file, and exits if it cannot be read.
 */
extern char *ctl_recorded_file(const CtlRecord *record, const char *name);

/* ---- apply --adopt: DIR.before-apply ---- */

/* No text has a quote or a line break. */
typedef struct CtlApplyJournal
{
	bool		exists;
	const char *state;
	const char *system_id;		/* of the adopted database */
	const char *cluster_uid;	/* "" = it is not a member yet */
	const char *bundle;			/* the digest of the manifest */
	bool		had_password;
	bool		had_pgbouncer;
	bool		had_keepalived;
} CtlApplyJournal;

/* Reads that journal.  For a file of another machine, `text` has its contents; otherwise it is NULL. */
extern bool ctl_read_apply_journal(const char *path, const char *text, CtlApplyJournal *journal);

/* Replaces it. */
extern bool ctl_write_apply_journal(const char *path, const CtlApplyJournal *journal);

/* ---- upgrade: DIR.upgrade ---- */

/* The journal stores these numbers. */
typedef enum CtlUpgradeState
{
	CTL_UPGRADE_NONE = 0,		/* nothing but the journal has changed */
	CTL_UPGRADE_BEGUN,			/* can be undone */
	CTL_UPGRADE_STARTED,		/* the new server was started, or is about to
								 * be */
	CTL_UPGRADE_DONE,
	CTL_UPGRADE_RETURNING,		/* the member goes back to its old directory */
	CTL_UPGRADE_KEPT			/* it was prepared, and stays on the old
								 * version for now */
} CtlUpgradeState;

typedef struct CtlUpgrade
{
	CtlUpgradeState state;
	bool		exists;			/* there is a journal */
	bool		follows;		/* the server is a standby */
	bool		paused;			/* the cluster was paused by this command */
	char	   *directory;		/* the old data */
	char	   *new_directory;
	char	   *work;			/* beside it, until all is done */
	char	   *new_wal;		/* where its pg_wal leads; NULL = no link */
	char	   *bindir;			/* programs of the new PostgreSQL */
	char	   *old_bindir;
	char	   *old_major;
	char	   *major;
	char	   *mode;			/* link, clone or copy */
	char	   *user;			/* whom initdb made */
	char	   *old_unit;		/* of systemd; "" = none */
	char	   *unit;			/* the same for the new server */
	char	   *configuration;	/* directory outside the old data; "" = inside */
	char	   *new_configuration;
	char	   *consensus;
	char	   *new_consensus;	/* the same if "pgraft.data_dir" says so */
	char	   *sockets;		/* where pg_upgrade can have its own */
	bool		has_standbys;	/* the first commit waits for a prepared one */
	unsigned int kept;			/* the member of --keep; 0 = none */
	bool		is_converted;	/* the standby has linked its old files */
	uint64		old_end;		/* the old primary's shutdown checkpoint */
	int64		stopped_at;		/* by ctl_now_ms(); 0 = by an earlier call */
} CtlUpgrade;

/*
 * Reads the journal.  Removes that of a finished upgrade if the directory has a database again.  That of a
 * kept member counts as absent, but its fields are filled in.
 */
extern bool ctl_read_upgrade(const char *data_directory, CtlUpgrade *upgrade, CtlFileError *error);

/* Writes the journal with this state.  After a failure, upgrade->state keeps its old value. */
extern bool ctl_record_upgrade(CtlUpgrade *upgrade, CtlUpgradeState state);

/* Removes the journal. */
extern bool ctl_forget_upgrade(CtlUpgrade *upgrade);

/* ---- leave: DIR.leave ---- */

/* What the server was when the cluster stopped counting it. */
typedef enum CtlLeaving
{
	CTL_LEAVING_NONE = 0,		/* there is no journal */
	CTL_LEAVING_STANDBY,
	CTL_LEAVING_PRIMARY
} CtlLeaving;

/* Returns the path of the journal of leave. */
extern char *ctl_leave_journal(const char *data_directory);

/* Reads that journal. */
extern bool ctl_read_leaving(const char *data_directory, CtlLeaving *leaving, CtlFileError *error);

/* Writes it. */
extern bool ctl_record_leaving(const char *data_directory, CtlLeaving leaving);

/* Removes it, if it exists. */
extern bool ctl_forget_leaving(const char *data_directory);

#endif							/* PGRAFTCTL_DATADIR_JOURNAL_H */
