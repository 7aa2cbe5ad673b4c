/*-------------------------------------------------------------------------
 *
 * provision.h
 *	  The commands that create, add and remove members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_PROVISION_H
#define PGRAFTCTL_PROVISION_H

#include "cli/command.h"
#include "cli/options.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "datadir/journal.h"

extern const CtlCommand ctl_cmd_init;
extern const CtlCommand ctl_cmd_join;
extern const CtlCommand ctl_cmd_adopt;
extern const CtlCommand ctl_cmd_leave;
extern const CtlCommand ctl_cmd_add;
extern const CtlCommand ctl_cmd_remove;
extern const CtlCommand ctl_cmd_tls;

/* ---- join.c ---- */

/* What a running standby had before it joins. */
typedef struct CtlStandby
{
	const char *slot;			/* from which it streams; NULL = none */
	PGresult   *lines;			/* file, number and name; NULL = not asked */
} CtlStandby;

/* Whether the primary's PostgreSQL uses other files than those of the member. */
typedef struct CtlPrimaryTls
{
	bool		has_own_certificate;
	bool		has_own_authority;
} CtlPrimaryTls;

/* One call of "join".  Each stage adds what it has found out. */
typedef struct CtlJoin
{
	CtlOptions *options;
	const char *directory;		/* the data directory */
	const char *id;				/* of the member */
	const char *name;
	CtlPast		past;
	bool		had_data;		/* before its first attempt to join */
	CtlSource	source;			/* the primary */
	const char *login;			/* of --from, without a password */
	CtlStandby	standby;
	bool		is_witness;
	CtlPrimaryTls tls;
	const char *cluster_uid;
} CtlJoin;

/* pgraftctl join, after the options; exit code. */
extern int	ctl_join(CtlOptions *options);

/* --from, with the superuser's password as far as it is known. */
extern const char *ctl_from_with_password(const CtlOptions *options);

/* ---- adopt.c ---- */

/* False after a message. */
extern bool ctl_wait_until_primary(const CtlOptions *options);

/* ---- membership.c ---- */

/* Removes a member and the role that join created for it, and prints `done`.  Returns the exit code. */
extern int	ctl_remove_member(PGconn *connection, const char *id, const char *done);

/* Runs the statement that drops a member's login role.  A failure is only a warning. */
extern void ctl_drop_role(PGconn *connection, const char *drop);

/* Gives the cluster the address and port that the member has now.  Returns an exit code. */
extern int	ctl_move_member(const CtlOptions *options, const char *name, PGconn *connection);

/* ---- adopt_plan.c ---- */

typedef struct CtlChanges
{
	PGconn	   *connection;		/* of a superuser */
	char	   *settings;		/* what is to be in pgraft.conf */
	bool		possible;		/* nothing stands in the way */
	bool		repeats_options;	/* a restart has the same command line */
	char	   *redundant;		/* options that it will not have */
	CtlServerTls tls;
} CtlChanges;

/*
 * Asks the running server, and prints what would happen.  Changes nothing.  Fills in the port
 * and the addresses of the options.  False after a message when the server cannot be asked.
 */
extern bool ctl_plan_adoption(CtlOptions *options, const char *name, CtlRecord *record,
							  const char *restart, CtlChanges *changes);

/* A value of listen_addresses, with that address unless it is covered. */
extern char *ctl_with_address(const char *present, const char *address);

/* ---- certificate_checks.c ---- */

struct PgraftNetOptions;
extern bool ctl_check_certificates(const CtlOptions *options, const char *name,
								   struct PgraftNetOptions *wanted);
extern bool ctl_check_trust(const CtlOptions *options, const char *name, PGconn *connection);

/*
 * Asks the primary how the members verify it, and puts that into the options.  Returns false after an
 * error message if a server that is new to the cluster has a certificate which they would refuse.
 */
extern bool ctl_check_server_certificate(CtlOptions *options, PGconn *connection, bool is_new,
										 CtlPrimaryTls *primary);

/* Says which certificate a new member shows, and warns if the primary's clients may not be able to use it. */
extern void ctl_report_server_tls(const CtlOptions *options, const CtlPrimaryTls *primary);

/* ---- empty_directory.c ---- */

/* False after a message: a server runs at one of these hosts, or may do so. */
extern bool ctl_check_no_member_runs(const char *members);

/*
 * Waits for a primary, and joins its cluster, unless somebody else fills the data directory.
 * True with the supervisor's lock; false when this process is to end.
 */
extern bool ctl_wait_for_member(const CtlOptions *options);

/* ---- former_settings.c ---- */

/* Prints the part of the plan of "adopt" that says what does not carry over.  `server` is a superuser's session. */
extern void ctl_print_former_settings(const CtlOptions *options, const char *name, PGconn *server);

/* Warns of what a standby had that it will not have as a member.  Call it before its files are changed. */
extern void ctl_report_former_standby(const CtlOptions *options, const char *name, PGconn *primary);

/* ---- host_checks.c ---- */

extern bool ctl_check_place(CtlOptions *options, const char *name);
extern bool ctl_check_members_port(const CtlOptions *options, const char *name);
extern int	ctl_free_port(int port);

/* ---- inherited_settings.c ---- */

extern bool ctl_make_packaged(const CtlOptions *options, PGconn *primary);
extern bool ctl_inherit_configuration(const char *data_directory, PGconn *primary);

/* ---- join_data.c ---- */

/* Gives the joining server its data, its login role and a configuration, as far as it lacks them. */
extern bool ctl_fill_member(CtlJoin *join);

/*
 * Connects to the database of the source that has the extension, and creates the extension if none has it.
 * Returns NULL after an error message.
 */
extern PGconn *ctl_connect_to_source(const CtlSource *source);

/* ---- join_checks.c ---- */

/* Checks the directory, name, ports and certificates of a joining server, and reads its past. */
extern bool ctl_check_joining_server(CtlJoin *join);

/*
 * Checks with the primary that the server can join, and completes the options.  Then writes the journal,
 * and ends the memberships that the server does not continue.
 */
extern bool ctl_begin_join(CtlJoin *join);

/* Returns false after an error message if a new member would log in with one of pgraft's own roles. */
extern bool ctl_check_new_name(const char *data_directory, const char *name);

/* Drops that of an unfinished call, for a member of another name. */
extern void ctl_forget_old_role(const CtlOptions *options, const char *name, PGconn *connection);

/* ---- join_instructions.c ---- */

extern void ctl_print_next(const CtlOptions *options, const char *login);

/* ---- join_standby.c ---- */

/*
 * Reads the slot and settings of a running server that is not a member yet.  Fails if another tool still
 * manages it.
 */
extern bool ctl_inspect_standby(CtlJoin *join);
extern bool ctl_forget_old_primary(const CtlStandby *standby);

/* Drops the slot from which the standby used to stream, and warns of other unused slots. */
extern void ctl_drop_old_slot(const CtlJoin *join);

/* ---- other_managers.c ---- */

/* False after a message: another tool still manages the running server. */
extern bool ctl_check_no_manager(const char *data_directory, PGconn *connection);

/* The options of the last start that only repeat the files, as lines "name=value". */
extern char *ctl_redundant_options(const char *data_directory);
extern bool ctl_forget_options(const char *data_directory, const char *redundant);

/* ---- plain_server.c ---- */

/* Whether the server has been started as a member since its files were changed. */
extern bool ctl_was_member(const char *data_directory);

/*
 * Of a server that is stopped if it was a member.  Can be repeated after an interruption.
 * follows: it stays a standby, to be promoted.  False after a message.
 */
extern bool ctl_make_plain(const char *data_directory, const CtlRecord *record, bool follows);

/* Returns a connection string for the running server of --pgdata, as the role of --username. */
extern char *ctl_running_place(const CtlOptions *options);

/*
 * These change nothing, and return false after an error message.  They check that the server
 * would start after ctl_make_plain(), that it can read its pg_hba.conf, and that a file can be
 * replaced.
 */
extern bool ctl_check_plain(const char *data_directory, const CtlRecord *record);
extern bool ctl_check_login_rules(PGconn *connection);
extern bool ctl_can_replace(const char *path);

/* ---- witness.c ---- */

/* Each of these returns false after a message. */
extern bool ctl_make_witness(const char *data_directory, const char *consensus_directory, PGconn *primary);
extern bool ctl_prepare_witness(const char *postgres, const char *data_directory);

#endif							/* PGRAFTCTL_PROVISION_H */
