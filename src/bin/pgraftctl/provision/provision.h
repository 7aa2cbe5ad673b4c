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
#include "cluster/primary.h"
#include "datadir/identity.h"
#include "datadir/journal.h"
#include "datadir/server_tls.h"

extern const CtlCommand ctl_cmd_init;
extern const CtlCommand ctl_cmd_join;
extern const CtlCommand ctl_cmd_adopt;
extern const CtlCommand ctl_cmd_leave;
extern const CtlCommand ctl_cmd_add;
extern const CtlCommand ctl_cmd_remove;
extern const CtlCommand ctl_cmd_tls;

/* ---- join.c ---- */

/* pgraftctl join, after the options; exit code. */
extern int	ctl_join(CtlOptions *options);

/* --from, with the superuser's password as far as it is known. */
extern const char *ctl_from_with_password(const CtlOptions *options);

/* Tells the cluster the address and port that the member has now.  Returns an exit code. */
extern int	ctl_move_member(const CtlOptions *options, const char *name, PGconn *connection);

/* ---- adopt.c ---- */

/* False after a message. */
extern bool ctl_wait_until_primary(const CtlOptions *options);

/* ---- membership.c ---- */

/* Removes a member and the role that join created for it, and prints `done`.  Returns the exit code. */
extern int	ctl_remove_member(PGconn *connection, const char *id, const char *done);

/* Runs the statement that drops a member's login role.  A failure is only a warning. */
extern void ctl_drop_role(PGconn *connection, const char *drop);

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

/* Whether the primary's PostgreSQL uses other files than those of the member. */
typedef struct CtlPrimaryTls
{
	bool		has_own_certificate;
	bool		has_own_authority;
} CtlPrimaryTls;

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

/* ---- join_backup.c ---- */

extern void ctl_discard_half_restore(const char *data_directory);
extern bool ctl_fill_with(const CtlOptions *options, const CtlSource *source);

/* ---- join_checks.c ---- */

extern bool ctl_check_join(CtlOptions *options, const char *name, PGconn *connection, CtlPast *past);
extern bool ctl_make_room(const CtlOptions *options, const char *name, PGconn *connection,
						  CtlPast *past);

/* Returns false after an error message if a new member would log in with one of pgraft's own roles. */
extern bool ctl_check_new_name(const char *data_directory, const char *name);

/* Drops that of an unfinished call, for a member of another name. */
extern void ctl_forget_old_role(const CtlOptions *options, const char *name, PGconn *connection);

/* ---- join_instructions.c ---- */

extern void ctl_print_next(const CtlOptions *options, const char *login);

/* ---- join_standby.c ---- */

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

extern bool ctl_joins_as_witness(const CtlOptions *options);

/* Each of these returns false after a message. */
extern bool ctl_settle_role(CtlOptions *options, PGconn *primary, const CtlPast *past);
extern bool ctl_make_witness(const char *data_directory, const char *consensus_directory, PGconn *primary);
extern bool ctl_prepare_witness(const char *postgres, const char *data_directory);
extern bool ctl_wait_until_witness(const CtlOptions *options, PGconn *primary);

#endif							/* PGRAFTCTL_PROVISION_H */
