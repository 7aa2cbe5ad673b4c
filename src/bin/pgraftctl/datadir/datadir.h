/*-------------------------------------------------------------------------
 *
 * datadir.h
 *	  A member's files: paths, configuration, identity, copies of the data, and the supervisor's lock.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_H
#define PGRAFTCTL_DATADIR_H

#include "catalog/pg_control.h"

#include "conf/conf.h"
#include "util/spawn.h"

/* What "init", "join" or "adopt" is to make of a server. */
typedef struct CtlMemberSpec
{
	const char *data_directory;
	int			node_id;
	const char *name;
	const char *cluster_id;
	const char *role;
	const char *site;			/* NULL = not given */
	const char *address;		/* of consensus */
	int			consensus_port;
	const char *postgres_address;	/* NULL = the same */
	int			postgres_port;
	const char *socket_directory;	/* NULL = PostgreSQL's default */
	const char *listen_addresses;	/* NULL = localhost and its address */
	const char *limits;			/* more lines for a new pgraft.conf, or NULL */
	const char *networks;		/* whose clients may log in; NULL = none */
	const char *certificates;	/* their directory; NULL = no TLS */
	const char *server_certificate; /* keep or replace; NULL = not given */
	bool		binds_channel;	/* see ctl_member_conninfo() */
	bool		joins;			/* an existing cluster */
} CtlMemberSpec;

/* ---- layout.c ---- */

/* The files in and beside a data directory whose names never change.  They need not exist. */
typedef struct CtlPaths
{
	const char *directory;
	const char *auto_conf;		/* what ALTER SYSTEM has set */
	const char *pgraft_auto_conf;	/* includes cluster_conf */
	const char *cluster_conf;	/* settings of all members */
	const char *control_file;
	const char *version_file;
	const char *pid_file;
	const char *start_options;
	const char *standby_signal;
	const char *wal;
	const char *tablespaces;
	const char *slots;
	const char *member_marker;	/* whose data this is */
	const char *endpoints;
	const char *lock;			/* of the supervisor */
	const char *log;			/* of a server that we start */
	struct CtlPaths *next;		/* private */
} CtlPaths;

/* Returns the paths of a data directory.  They are built once, and stay valid until the program exits. */
extern const CtlPaths *ctl_paths(const char *data_directory);

/* ---- paths.c ---- */

/* Returns the path of postgresql.conf.  If none is found, that is the path inside the data directory. */
extern char *ctl_main_file(const char *data_directory);

/* Returns whether that file lies outside the data directory. */
extern bool ctl_is_configured_outside(const char *data_directory);

/* Returns the path of pgraft.conf, which has the member's own settings and lies next to postgresql.conf. */
extern char *ctl_member_file(const char *data_directory);

/* Returns the program "postgres" with the options that name this data directory and its configuration. */
extern char **ctl_postgres_command(const char *data_directory);

/* Returns the directory in which postgresql-common keeps the configuration of its clusters. */
extern char *ctl_packaged_directory(void);

/* Returns the data directory that the configuration in `directory` names, or NULL. */
extern char *ctl_packaged_data(const char *directory);

/* Returns whether postgresql-common has the cluster VERSION/NAME. */
extern bool ctl_is_packaged(const char *cluster);

/* Creates the parent of the data directory.  Returns false after an error. */
extern bool ctl_make_parent(const char *data_directory);

/* ---- config_files.c ---- */

/* The files of a server as they would be without pgraft's files. */
typedef struct CtlConfiguration
{
	/* The caller sets these three, or leaves them NULL. */
	const char *for_member;		/* entries that replace pgraft.conf */
	const char *for_common;		/* entries that replace pgraft.auto.conf */
	const char *automatic;		/* a new text of postgresql.auto.conf */

	char	   *settings;		/* all entries, in the order of reading */
	bool		includes_member;	/* a file includes pgraft.conf */
	bool		includes_auto;	/* a file includes pgraft.auto.conf */
	CtlList		paths;			/* these files */
	CtlList		texts;			/* their texts without such lines */
	char	   *other_way;		/* a path that still leads to pgraft's files */
	CtlList		files;			/* all files that the server reads */
	CtlList		directories;	/* of include_dir */
	char	   *obstacle;		/* why an included one cannot be read */
} CtlConfiguration;

/* Reads postgresql.conf, all that it includes, and postgresql.auto.conf.  Changes nothing. */
extern void ctl_read_configuration(const char *data_directory, CtlConfiguration *configuration);

/* Checks whether PostgreSQL can read the present files.  Returns false after an error message. */
extern bool ctl_check_readable(const char *data_directory);

/* Like ctl_check_readable(), and checks whether it would start with these settings.  The server may run. */
extern bool ctl_check_configuration(const char *data_directory, const CtlConfiguration *configuration);

/*
 * Gives a child that will run "postgres" the environment of this server.  For a cluster of
 * postgresql-common, that includes the variables of its file "environment".
 */
extern void ctl_pass_server_environment(CtlChild *child, const char *data_directory);

/* Appends entries to a file unless they are in force there.  Returns false after an error message. */
extern bool ctl_add_settings(const char *path, const char *entries);

/*
 * Comments out each entry that matches the pattern, in all files that the server reads.
 * Returns false after an error message.
 */
extern bool ctl_comment_out_settings(const char *data_directory, const char *pattern);

/*
 * Lets this command of "postgres", or with NULL the bare program, try a start, also beside the running
 * server.  It reads `configuration` instead of its files, unless that is NULL.
 * Returns what it says against the start, or NULL.
 */
extern char *ctl_try_start(const char *data_directory, char *const *command,
						   const CtlConfiguration *configuration);

/* ---- includes.c ---- */

/* Returns whether the configuration includes a pgraft.conf with the settings of a member. */
extern bool ctl_has_includes(const char *data_directory);

/*
 * Returns the text of postgresql.conf with those include lines of a member that are missing, and
 * with the durability settings that were lost together with them.
 */
extern char *ctl_with_includes(const char *text, const char *data_directory);

/* The file beside postgresql.conf with one member's settings from a cluster file.  It is included last. */
#define CTL_OVERRIDES_FILE "pgraft.member.conf"

/* Returns the text of postgresql.conf without the include line for that file. */
extern char *ctl_without_overrides(const char *text);

/* ---- settings.c ---- */

/* Returns why the configuration cannot be read now, or NULL if it can. */
extern const char *ctl_why_unreadable(const char *data_directory);

/*
 * Returns the value with which the server of that directory would start, or NULL if it is not set.  If
 * PostgreSQL refuses the files, it returns what they say, and no default.  If they cannot be read, it
 * returns what they said last.  It exits if it has never read them.
 */
extern char *ctl_read_setting(const char *data_directory, const char *name);

/* Like ctl_read_setting(), but NULL also means that the value is not known.  For messages and diagnoses. */
extern char *ctl_peek_setting(const char *data_directory, const char *name);

/* Returns the member's id, also one that follows from pgraft.initial_cluster, or NULL. */
extern char *ctl_read_member_id(const char *data_directory);

/* Returns the host at which the others reach this member's PostgreSQL server. */
extern char *ctl_read_postgres_host(const char *data_directory);

/* ---- server_tls.c ---- */

/* The TLS files of a server's own that stay in use when it becomes a member. */
typedef struct CtlServerTls
{
	char	   *certificate;	/* NULL = the server shows the member's */
	char	   *ca_file;		/* verifies clients; NULL = none of its own */
	bool		is_trusted;		/* the members' CA file verifies the
								 * certificate */
} CtlServerTls;

/*
 * Reads the configuration files, and returns what the server keeps.  `overrides` has entries that
 * count more than the files.  With is_own = false, the pgraft.conf there is another member's.
 */
extern CtlServerTls ctl_find_server_tls(const CtlMemberSpec *spec, bool is_own, const char *overrides);

/* Returns whether this machine has each TLS file that these entries name, and none is another member's. */
extern bool ctl_has_certificate(const CtlMemberSpec *spec, const char *settings);

/* Returns whether a cluster that begins with this server needs channel binding to identify its primary. */
extern bool ctl_needs_binding(const CtlMemberSpec *spec, const CtlServerTls *tls);

/* Returns whether a member's primary_conninfo identifies the primary by channel binding.  It may be NULL. */
extern bool ctl_binds_channel(const char *conninfo);

/* Returns the lines of pgraft.conf for --certificates. */
extern char *ctl_certificate_settings(const CtlMemberSpec *spec, const CtlServerTls *tls);

/* ---- member_settings.c ---- */

/* Writes the standard pgraft.auto.conf into a copy of the primary.  Returns false after an error message. */
extern bool ctl_write_auto(const char *data_directory);

/* Returns a new random password in hexadecimal digits. */
extern char *ctl_random_password(void);

/* Returns the options with which this member logs in to the PostgreSQL server of any other. */
extern char *ctl_member_conninfo(const CtlMemberSpec *spec);

/*
 * Writes the member's pgraft.conf, the lines that make postgresql.conf read it, and the members' rules in
 * pg_hba.conf.  Returns false after an error message.
 */
extern bool ctl_write_configuration(const CtlMemberSpec *spec);

/* Removes from postgresql.auto.conf what a member does not keep.  Returns false after an error message. */
extern bool ctl_inherit_settings(const CtlMemberSpec *spec, CtlOrigin origin);

/* Returns whether pgraft.conf has the settings that `spec` calls for. */
extern bool ctl_is_configured(const CtlMemberSpec *spec);

/* Returns the path of the password file of the member's login role. */
extern char *ctl_passfile(const char *data_directory);

/* Replaces that file.  Returns false after an error message. */
extern bool ctl_write_passfile(const char *data_directory, const char *user,
							   const char *password);

/* Returns the name of the member whose login role is in the password file, or NULL. */
extern char *ctl_role_of_passfile(const char *data_directory);

/* Returns whether that is the member with this name. */
extern bool ctl_has_role(const char *data_directory, const char *name);

/* Returns the lines of pgraft.conf that say which member a server is. */
extern char *ctl_identity_settings(const CtlMemberSpec *spec);

/* Returns the TLS files that the server keeps: no certificate that the other members would refuse. */
extern CtlServerTls ctl_member_tls(const CtlMemberSpec *spec);

/* ---- hba_file.c ---- */

/* Returns the path of the file that the server reads, wherever it is. */
extern char *ctl_hba_file(const char *data_directory);

/* Lets the members log in to the server in spec->data_directory. */
extern bool ctl_admit_members(const CtlMemberSpec *spec);

/* Checks the value of --networks, because a server does not start with an invalid rule. */
extern bool ctl_check_networks(const char *networks);

/*
 * Completes the files that initdb has written to a directory.  The superuser may log in from the
 * machine's own networks, and as this program's user through the socket.  Clients may log in from
 * spec->networks.  With certificates, all rules for TCP require TLS.
 */
extern bool ctl_admit_clients(const CtlMemberSpec *spec, const char *directory, const char *superuser);

/* ---- claim.c ---- */

/* Returns false if the data belongs to an HA member, but the server would start without HA mode. */
extern bool ctl_meets_claim(const char *data_directory);

/*
 * Makes sure that this data starts as a standby, with or without pgraft.  Call it before copied data can be
 * started, because a copy has no claim yet.  Returns false after an error message.
 */
extern bool ctl_guard_data(const char *data_directory);

/* Returns the value of shared_preload_libraries for pgraft.conf: the present libraries, and pgraft. */
extern char *ctl_libraries(const char *data_directory);

/* Moves the list of libraries from ALTER SYSTEM's file, if that has one, to pgraft.conf, and adds pgraft. */
extern bool ctl_move_libraries(const char *data_directory);

/*
 * Returns false after an error message if ALTER SYSTEM has set libraries without pgraft.  That would
 * override pgraft.conf.
 */
extern bool ctl_check_libraries(const char *data_directory);

/* Returns whether the directory has the claim of a member (pgraft/claim.h). */
extern bool ctl_is_claimed(const char *data_directory);

/* ---- identity.c ---- */

/* Which member a server is, by its consensus directory. */
typedef struct CtlIdentity
{
	char	   *directory;		/* consensus directory */
	int			node_id;		/* whose state is in there; 0 = nobody's */
	uint64		incarnation;
	uint64		member_uid;
	char	   *cluster_uid;
	char	   *cluster_id;
} CtlIdentity;

/* Reads the identity in a consensus directory.  Returns false as ctl_file_error() does. */
extern bool ctl_read_identity_in(const char *consensus_directory, CtlIdentity *identity, CtlFileError *error);

/* Does the same for a data directory.  Returns false after an error message. */
extern bool ctl_read_identity(const char *data_directory, CtlIdentity *identity);

/* Returns whether the server has recorded that it is a witness. */
extern bool ctl_is_witness(const char *data_directory);

/* Renames the consensus directory of a membership that has ended.  Returns false after an error message. */
extern bool ctl_set_aside(CtlIdentity *identity);

/* Returns true if the member of that state has recorded no other member. */
extern bool ctl_is_alone(const CtlIdentity *identity);

/* ---- start_options.c ---- */

/*
 * Returns the command line of the server's last start, from postmaster.opts: the program and its arguments.
 * The list is empty if the file is missing or unreadable.  ctl_free_list() frees it.
 */
extern char **ctl_read_start_options(const char *data_directory);

/* Replaces that command line.  Returns false after an error message. */
extern bool ctl_write_start_options(const char *data_directory, char *const *argv);

/* ---- wal_state.c ---- */

/* Reads which primary wrote the WAL.  Like the other readers that return a status, it prints nothing. */
extern PgraftStateFileStatus ctl_read_wal_state(const char *consensus_directory, PgraftHaWal *wal);

/* Reads the request that the cluster continue with this member's data. */
extern PgraftStateFileStatus ctl_read_restore_request(const char *consensus_directory,
													  PgraftRestoreRequest *request);

/* Reads the epoch in which an operator agreed to discard this member's WAL. */
extern PgraftStateFileStatus ctl_read_discarded_epoch(const char *consensus_directory, uint64 *epoch);

/* Reads the timeline and the source of a standby cluster. */
extern PgraftStateFileStatus ctl_read_source_record(const char *consensus_directory,
													uint32 *timeline, char **conninfo);

/* Reads the addresses of the members' servers. */
extern PgraftStateFileStatus ctl_read_endpoints(const char *consensus_directory,
												PgraftEndpoints *endpoints);

/* Reads the task file at this path.  Returns false if it is missing or damaged, or after an error message. */
extern bool ctl_read_task(const char *path, PgraftTask *task);

/* Writes a restore request durably.  Returns false after an error message. */
extern bool ctl_write_restore_request(const char *consensus_directory, const PgraftRestoreRequest *request);

/* Returns pgraft.data_dir, or its default. */
extern char *ctl_consensus_directory(const char *data_directory);

/* Removes the state files after the data was replaced.  Returns false after an error message. */
extern bool ctl_forget_wal(const char *consensus_directory);

/* Returns the newest epoch whose WAL the server has confirmed, or 0 if no intact state file says so. */
extern uint64 ctl_confirmed_epoch(const char *consensus_directory);

/* Returns the LSN up to which it has confirmed WAL, or 0 if that is unknown. */
extern uint64 ctl_confirmed_lsn(const char *consensus_directory);

/* Returns the last commit of the member that it knows was acknowledged.  The epoch is 0 if there is none. */
extern PgraftHaPosition ctl_acknowledged_commit(const char *consensus_directory);

/* Returns the path of the file in which the server records that it must be rewound or cloned. */
extern char *ctl_repair_request_file(const char *data_directory);

/* Reads that file.  If there is none, the result is zeroed. */
extern PgraftRepairRequest ctl_read_repair_request(const char *consensus_directory);

/* Records that the data cannot be used until a repair has ended.  Returns false after an error message. */
extern bool ctl_mark_repair_begun(const char *data_directory);

/* Returns true if the data is a backup from --with that has not yet caught up with the primary. */
extern bool ctl_is_catching_up(const char *data_directory);

/* Returns true if a repair has left data that only a new copy can replace. */
extern bool ctl_repair_was_interrupted(const char *data_directory);

/* Returns true if that is certain.  With a damaged PGRAFT_FILE_REPAIR, the old data may still be whole. */
extern bool ctl_repair_has_changed_data(const char *data_directory);

/*
 * Returns the members that the server knew last, as a connection string.  Returns NULL without that
 * state file.
 */
extern char *ctl_recorded_hosts(const char *consensus_directory);

/* ---- timelines.c ---- */

typedef struct CtlHistory
{
	uint32		timeline;
	const char *text;			/* of its history file */
} CtlHistory;

/* Reads a timeline's history file, as ctl_read_if_present() does.  Timeline 1 has none. */
extern bool ctl_read_own_history(const char *data_directory, uint32 timeline, const char **text);

/* Returns where a history's own timeline begins, or 0. */
extern uint64 ctl_last_fork(const char *text);

/* Returns the timeline that has the WAL at this position. */
extern uint32 ctl_timeline_at(CtlHistory history, uint64 lsn);

/* Returns where two histories part: 0 if they share nothing, and PG_UINT64_MAX if they are equal. */
extern uint64 ctl_find_fork(CtlHistory a, CtlHistory b);

/* Returns the name of a WAL file. */
extern char *ctl_segment_name(uint32 timeline, uint64 segment, int segment_size);

/* Returns the timeline in the name of a WAL file. */
extern uint32 ctl_timeline_of(const char *name);

/* Returns the number of the segment in such a name. */
extern uint64 ctl_segment_number(const char *name, int segment_size);

/* Returns the name of the file that has all of a segment in that history. */
extern char *ctl_segment_in(CtlHistory history, uint64 segment, int segment_size);

/* Returns whether a walsender with that history may open the file of this timeline and segment. */
extern bool ctl_serves_segment(CtlHistory history, uint32 timeline, uint64 segment, int segment_size);

/* Returns where the recovery of this data begins, by its backup label or else by its control file. */
extern uint64 ctl_recovery_start(const char *directory, const ControlFileData *control);

/* ---- own_files.c ---- */

/* Returns the first component of log_directory if that lies in the data directory, and otherwise "". */
extern char *ctl_log_directory(const char *data_directory);

/* Returns whether an entry of a data directory is data, which a copy of the primary replaces. */
extern bool ctl_is_data(const char *name, const char *log_directory);

/* ---- copy.c ---- */

/* A tablespace of the source. */
typedef struct CtlSpace
{
	char	   *oid;
	char	   *location;		/* there; NULL = the data directory */
	char	   *directory;		/* here */
	uint64		size;
} CtlSpace;

/* One file system of those that a copy goes to. */
typedef struct CtlDisk
{
	const char *directory;
	PgraftRoom	room;
	CtlCompression compression;
	CtlSize		needed;
	CtlSize		old;			/* of data that the copy replaces */
	uint64		reserve;		/* with less free space, it counts as full */
	uint64		reserved_inodes;	/* and with fewer of those */
} CtlDisk;

typedef struct CtlPlan
{
	int			n;
	CtlSpace   *spaces;
	int			n_disks;
	CtlDisk    *disks;
	uint64		segment_size;
	bool		fits_without_old;	/* else the old data is never removed
									 * first */
} CtlPlan;

/* Returns a disk of the plan that is nearly full now, and sets its present room.  Returns NULL if none is. */
extern const CtlDisk *ctl_find_full_disk(const CtlPlan *plan, PgraftRoom *room);

/*
 * Prepares for a copy beside the old data, or removes that data first.  Returns the options with
 * the target directories for pg_basebackup.  NULL ends the list.
 */
extern char **ctl_begin_copy(const char *data_directory, const CtlPlan *plan, bool remove_old);

/* Returns the directory of the copy until it is accepted. */
extern char *ctl_half_copy(const char *data_directory);

/* Replaces the old data by the copy, which must be flushed.  Returns false after an error message. */
extern bool ctl_accept_copy(const char *data_directory, const char *consensus_directory);

/* Removes the tables that such an exchange has set aside.  The server may run. */
extern void ctl_remove_old_tables(const char *data_directory);

/* Does that in a child, which the caller must collect by waitpid(-1). */
extern void ctl_begin_removing_old_tables(const char *data_directory);

/* Removes a copy that was not accepted, with its tablespaces.  plan may be NULL. */
extern void ctl_discard_copy(const char *data_directory, const CtlPlan *plan);

/* Removes half a copy, or moves a complete one into place.  Returns false after an error message. */
extern bool ctl_finish_copy(const char *data_directory, const char *consensus_directory);

/* Returns true if an interruption has left a copy that only has to be moved into place. */
extern bool ctl_copy_is_complete(const char *data_directory);

/* Like ctl_copy_is_complete(), and also true for data that was moved away for a rewind. */
extern bool ctl_exchange_is_unfinished(const char *data_directory);

/*
 * Moves the data to where pg_rewind finds nothing else.  Returns that directory, or NULL after an
 * error message.
 */
extern char *ctl_begin_rewind(const char *data_directory);

/*
 * Moves the data back, or leaves that to ctl_finish_copy() if it was rewound.  Returns false
 * after an error message.
 */
extern bool ctl_end_rewind(const char *data_directory, bool rewound);

/*
 * Creates ctl_half_copy() for a backup tool, and gives up the old data if it must.  For a delta restore the
 * tables are moved there, and the tablespaces stay.  Returns false after an error message.
 */
extern bool ctl_begin_restore(const char *data_directory, bool is_delta);

/* Returns whether a backup should fit beside the old data, and its tool can follow no link into that. */
extern bool ctl_can_restore_beside(const char *data_directory, bool is_delta);

/*
 * Prepares that restored backup for ctl_accept_copy(), with the member's present shared settings, and flushes
 * it.  Returns false after an error message.
 */
extern bool ctl_turn_into_copy(const char *data_directory);

/*
 * Moves all of a backup from ctl_half_copy() into a free data directory.  The caller must discard what an
 * interruption leaves.  Returns false after an error message.
 */
extern bool ctl_move_backup_up(const char *data_directory);

/* Returns true if the directory has a database, or a copy that ctl_finish_copy() completes. */
extern bool ctl_has_data(const char *data_directory);

/* Returns true if the directory is missing, or has only lost+found, temporary files and such a pg_wal. */
extern bool ctl_is_free(const char *data_directory);

/* ---- staged_dump.c ---- */

/* Whether a cluster that was created from a backup still has to load that backup's dump. */
typedef enum CtlStagedDump
{
	CTL_DUMP_NOT_STAGED,
	CTL_DUMP_FOR_REPLACEMENT,
	CTL_DUMP_FOR_COPY
} CtlStagedDump;

/* Records that in restored data, even if it has no dump.  Returns false after an error message. */
extern bool ctl_stage_dump(const char *directory, bool is_copy);

/* Keeps the mirror from being written, but stages nothing.  Returns false after an error message. */
extern bool ctl_hold_mirror(const char *directory);

/* Returns what was recorded. */
extern CtlStagedDump ctl_staged_dump(const char *directory);

/* Records that no dump waits, which releases the mirror.  Returns false after an error message. */
extern bool ctl_unstage_dump(const char *directory);

/* ---- store_mirror.c ---- */

/* In the data directory */
#define CTL_DUMP_FILE "pgraft.dump"

/* The names of the shared settings that come from the cluster file */
#define CTL_OWNED_SETTINGS_KEY "pgraft/apply/settings"

/*
 * Replaces the dump in a stopped server's data with the store's mirror, unless the dump is newer.  A damaged
 * mirror is an error, or with allows_loss a warning.  Returns false after an error message.
 */
extern bool ctl_extract_mirror(const char *directory, bool allows_loss);

/* Reads all of a stopped server's mirror, if it has one.  Returns false after an error message. */
extern bool ctl_check_mirror(const char *directory);

/* ---- flush.c ---- */

/* Flushes a data directory with its WAL and its tablespaces.  Returns false after an error message. */
extern bool ctl_flush_data(const char *data_directory);

/* ---- control.c ---- */

typedef enum CtlControlState
{
	CTL_CONTROL_GOOD,
	CTL_CONTROL_DAMAGED,		/* missing, too short, or a wrong checksum */
	CTL_CONTROL_UNREADABLE		/* as after a change of permissions */
} CtlControlState;

/* Reads pg_control of this major version.  Unlike get_controlfile(), it never exits. */
extern CtlControlState ctl_read_control(const char *data_directory, ControlFileData *control);

/*
 * Reads the system identifier from a control file of any major version, or sets it to 0 if the file does not
 * exist.  Returns false after an error message if the file cannot be read.
 */
extern bool ctl_read_system_id(const char *control_file, uint64 *id);

/* ---- damage.c ---- */

/* The copies that replaced damaged data. */
typedef struct CtlCopies
{
	int			n;				/* with less than a day between them */
	bool		in_vain;		/* the server has not streamed from the
								 * primary since the last one */
} CtlCopies;

/*
 * Returns the damage that has made the server fail, as text for a message, or NULL if none is known.  It
 * consumes the server's report, so call it once after each failure.
 */
extern char *ctl_find_damage(const char *data_directory, const char *consensus_directory);

/* Returns true if pg_wal or a tablespace is a link to a missing or empty directory. */
extern bool ctl_lacks_disk(const char *data_directory);

/* Returns the count of copies, which is zero without the file. */
extern CtlCopies ctl_read_copies(const char *consensus_directory);

/* Stores that count.  A failure is only reported. */
extern void ctl_write_copies(const char *consensus_directory, CtlCopies copies);

/* ---- lock.c ---- */

/* Takes the lock until this process exits.  Returns false after an error message if another one has it. */
extern bool ctl_lock_supervisor(const char *data_directory);

/* Like ctl_lock_supervisor(), without the message. */
extern bool ctl_try_lock_supervisor(const char *data_directory);

/* Returns whether this process has the lock. */
extern bool ctl_has_supervisor_lock(void);

/* Returns whether another process has the lock, and is not a supervisor. */
extern bool ctl_is_locked_by_command(const char *data_directory);

/* Releases the lock. */
extern void ctl_unlock_supervisor(void);

/* Returns the process of "pgraftctl run" that has the lock, or 0. */
extern pid_t ctl_supervisor_pid(const char *data_directory);

#endif							/* PGRAFTCTL_DATADIR_H */
