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
#include "pgraft/net.h"

#include "cli/options.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "server/gate.h"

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
	PGresult   *lines;			/* file, number and name; NULL = not queried */
} CtlStandby;

/* Whether the primary's PostgreSQL uses other files than those of the member. */
typedef struct CtlPrimaryTls
{
	bool		has_own_certificate;
	bool		has_own_ca;
} CtlPrimaryTls;

/* The member that had this id before.  NULL = unknown, or there was none. */
typedef struct CtlPredecessor
{
	const char *role;
	const char *site;
	const char *settings;		/* lines for pgraft.conf */
} CtlPredecessor;

/* One call of "join".  Each stage adds what it has found out. */
typedef struct CtlJoin
{
	CtlOptions *options;
	const char *directory;		/* the data directory */
	const char *id;				/* of the member */
	const char *name;
	CtlLocalMember member;		/* before this call has changed it */
	bool		is_member;		/* the cluster counts that identity */
	bool		is_foreign;		/* an unfinished call copied another database */
	bool		is_complete;	/* it already is the requested member */
	bool		had_data;		/* before its first attempt to join */
	CtlSource	source;			/* the primary */
	const char *login;			/* of --from, without a password */
	CtlStandby	standby;
	CtlPredecessor predecessor;
	bool		is_witness;
	bool		is_primary;		/* it has joined before, and is the source */
	bool		votes_by_site;	/* the leader decides whether it votes */
	CtlPrimaryTls tls;
	const char *cluster_uid;
} CtlJoin;

/*
 * Makes a server a member, or completes an earlier attempt.  Returns the exit code.  The supervisor calls
 * it too, so it does not exit at a failure.
 */
extern int	ctl_join(CtlOptions *options);

/* Returns --from with the superuser's password or password file, as far as one is known. */
extern const char *ctl_from_with_password(const CtlOptions *options);

/* ---- member_spec.c ---- */

/* Returns the member that the options describe at present. */
extern const CtlMemberSpec *ctl_member_spec(const CtlOptions *options);

/* Returns --name, or else "node" with the member's number. */
extern char *ctl_member_name(const CtlOptions *options);

/* Returns --username, or else the name of the user who runs this program, as initdb and libpq do. */
extern const char *ctl_superuser(const CtlOptions *options);

/* ---- adopt.c ---- */

/* Waits until the server in the data directory is the primary.  Returns false after an error message. */
extern bool ctl_wait_until_primary(const CtlOptions *options);

/* ---- membership.c ---- */

/* Removes a member and the role that join created for it, and prints `done`.  Returns the exit code. */
extern int	ctl_remove_member(PGconn *connection, const char *id, const char *done);

/* Turns a setting on for the session.  Returns false after an error message. */
extern bool ctl_enable_setting(PGconn *connection, const char *name);

/* The members that are being replaced, for a FROM clause. */
#define CTL_REPLACEMENTS \
	"json_to_recordset(current_setting('pgraft.member_replacements')::json) r (node_id int, name text," \
	" role text, site text, failover_priority int, primary_candidate bool, readers bool, delayed bool)"

/* Gives the cluster the address and port that the member has now.  Returns an exit code. */
extern int	ctl_move_member(const CtlOptions *options, const char *name, PGconn *connection);

/* ---- join_replacement.c ---- */

/* Fills in the role and the site of join->predecessor.  Returns false after an error message. */
extern bool ctl_find_predecessor(CtlJoin *join, PGconn *primary);

/*
 * Removes the lost member with this id, if there is one, and fills in its settings.  Returns false after an
 * error message.
 */
extern bool ctl_replace_predecessor(CtlJoin *join, PGconn *primary);

/* ---- member_login.c ---- */

/*
 * Returns a new connection to the primary, unless that member has this name.  Returns NULL if none is found
 * now, and sets *may_appear to whether a retry can help.
 */
extern PGconn *ctl_find_other_primary(PGconn *connection, const char *name, bool *may_appear);

/*
 * Returns whether the primary has a member's login role for this name, but no such member.  Unless it is the
 * local server's own role, nothing may suggest that another server uses it.
 */
extern bool ctl_has_leftover_login(PGconn *connection, const char *name, bool is_own);

/*
 * Drops the login role of the former member with this name, if it exists, and ends its sessions.  The
 * connection is to any member, also to that one.  Returns false after a warning.
 */
extern bool ctl_drop_login(PGconn *connection, const char *name);

/* ---- proxy_logins.c ---- */

/*
 * Warns of each role and database that will not work through proxies at these addresses.  `rules` are
 * those of a cluster file, or NULL without one.  Returns whether there was a warning.
 */
extern bool ctl_warn_of_proxy_logins(PGconn *connection, const char *rules, const char *addresses);

/* ---- adopt_plan.c ---- */

/* A limit that an adoption raises to at least a value. */
typedef struct CtlMemberLimit
{
	const char *name;			/* NULL ends the list */
	int			least;
	bool		binds_standbys; /* one with less stops replaying */
} CtlMemberLimit;

extern const CtlMemberLimit ctl_member_limits[];

/* An SQL condition: a server replays this one's WAL.  pg_receivewal and logical consumers do not. */
#define CTL_HAS_STANDBYS \
	"EXISTS (SELECT FROM pg_catalog.pg_stat_replication r JOIN pg_catalog.pg_stat_activity a USING (pid)" \
	" WHERE r.replay_lsn IS NOT NULL AND a.datid IS NULL)"

/* The plan of an adoption. */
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
 * Queries the running server, and prints what an adoption would change.  Changes nothing but the options,
 * whose port and addresses it fills in.  Returns false after an error message if it cannot log in as a
 * superuser.
 */
extern bool ctl_plan_adoption(CtlOptions *options, const char *name, CtlRecord *record,
							  const char *restart, CtlChanges *changes);

/* Returns a value of listen_addresses with that address added, unless the value covers it. */
extern char *ctl_with_address(const char *present, const char *address);

/* ---- certificates.c ---- */

/*
 * Creates what the directory lacks of a CA and of these members' keys and certificates.  Each member is NAME
 * or NAME=ADDRESS,....  With `renew`, existing certificates are issued again for the same keys.  Returns
 * false after an error message.
 */
extern bool ctl_provide_certificates(const char *directory, char *const *members, int n_members, bool renew);

/* ---- certificate_checks.c ---- */

struct PgraftNetOptions;

/*
 * Loads the member's certificate, key and CA as the server will, and stores their paths in `wanted`, which
 * has the member's name.  Returns false after an error message.
 */
extern bool ctl_check_certificates(const CtlOptions *options, const char *name,
								   struct PgraftNetOptions *wanted);

/*
 * Returns false after an error message if the primary or the new member would refuse the other's
 * certificate.
 */
extern bool ctl_check_trust(const CtlOptions *options, const char *name, PGconn *connection);

/*
 * Queries the primary for how the members verify it, and puts that into the options.  Returns false after an
 * error message if a server that is new to the cluster has a certificate which they would refuse.
 */
extern bool ctl_check_server_certificate(CtlOptions *options, PGconn *connection, bool is_new,
										 CtlPrimaryTls *primary);

/* Returns false after an error if a copy of the primary would name a TLS file that this machine lacks. */
extern bool ctl_check_copied_tls(PGconn *connection);

/* Says which certificate a new member shows, and warns if the primary's clients may not be able to use it. */
extern void ctl_report_server_tls(const CtlOptions *options, const CtlPrimaryTls *primary);

/* ---- empty_directory.c ---- */

/*
 * Returns false after an error message if a server runs at one of these hosts, or may do so.  `members`
 * may be NULL.
 */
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

/*
 * Checks that a server can use the addresses, ports and socket directory of the options.  May choose
 * another socket directory.  With `founds_cluster` it also calls ctl_check_callers().  Returns false after an
 * error message.
 */
extern bool ctl_check_host(CtlOptions *options, const char *name, bool founds_cluster);

/* Does the same for the consensus port and its certificate alone. */
extern bool ctl_check_members_port(const CtlOptions *options, const char *name, bool founds_cluster);

/* Returns the first port from this one on that is free on this machine. */
extern int	ctl_free_port(int port);

/* ---- callers.c ---- */

/*
 * Listens at the consensus port for less than 2 s.  Returns false after an error message if the leader of a
 * cluster with the same name calls.
 */
extern bool ctl_check_callers(const CtlOptions *options, const PgraftNetOptions *wanted);

/* ---- inherited_settings.c ---- */

/*
 * Creates the Debian cluster that --cluster names, unless it exists.  It gets the primary's configuration,
 * and no data.  Returns false after an error message.
 */
extern bool ctl_make_packaged(const CtlOptions *options, PGconn *primary);

/*
 * Writes the primary's settings and login rules into a data directory that has no configuration.
 * `primary` is a superuser's connection.  Returns false after an error message.
 */
extern bool ctl_inherit_configuration(const char *data_directory, PGconn *primary);

/* ---- join_data.c ---- */

/*
 * Gives the joining server its data, its login role and a configuration, as far as it lacks them.
 * Returns false after an error message.
 */
extern bool ctl_fill_member(CtlJoin *join);

/*
 * Connects to the database of the source that has the extension, and creates the extension if none has it.
 * Returns NULL after an error message.
 */
extern PGconn *ctl_connect_to_source(const CtlSource *source);

/*
 * Runs the command of --with in the empty data directory.  `conninfo` is that of the primary, or NULL.
 * Returns false after an error message, and leaves the directory empty then.  Otherwise call
 * ctl_end_restore().
 */
extern bool ctl_run_restore(const CtlOptions *options, const char *conninfo);

/* Keeps the restored backup if it is good, and otherwise removes it.  Returns whether it was kept. */
extern bool ctl_end_restore(const char *data_directory, bool is_good);

/* Removes what an unfinished command of --with has left, unless a server runs there. */
extern void ctl_discard_half_restore(const char *data_directory);

/* ---- join_checks.c ---- */

/*
 * Checks the directory, name, ports and certificates of a joining server, and reads its past.  Returns
 * false after an error message.
 */
extern bool ctl_check_joining_server(CtlJoin *join);

/*
 * Checks with the primary that the server can join, and completes the options.  Then writes the journal,
 * and ends the memberships that the server does not continue.  Returns false after an error message.
 */
extern bool ctl_begin_join(CtlJoin *join);

/* Returns whether a member with this name would log in with one of pgraft's own roles. */
extern bool ctl_is_reserved_name(const char *name);

/* Returns false after an error message if a new member has such a name. */
extern bool ctl_check_new_name(const char *data_directory, const char *name);

/* Drops the login role that an unfinished call has created for a member of another name. */
extern void ctl_forget_old_role(const CtlOptions *options, const char *name, PGconn *connection);

/* ---- join_instructions.c ---- */

/* Prints how to add the next member.  `login` has the superuser's options of a connection string. */
extern void ctl_print_next(const CtlOptions *options, const char *login);

/* ---- join_site.c ---- */

/*
 * Checks the member's site against the cluster's settings, and fills in that of a member which it replaces.
 * Returns false after an error message.
 */
extern bool ctl_choose_site(CtlJoin *join, PGconn *primary);

/* ---- join_standby.c ---- */

/*
 * Reads the slot and settings of a running server that is not a member yet.  Returns false after an
 * error message if another tool still manages it.
 */
extern bool ctl_inspect_standby(CtlJoin *join);

/* Comments out the settings that name the standby's old primary.  Returns false after an error message. */
extern bool ctl_forget_old_primary(const CtlStandby *standby);

/* Drops the slot from which the standby used to stream, and warns of other unused slots. */
extern void ctl_drop_old_slot(const CtlJoin *join);

/* ---- other_managers.c ---- */

/*
 * Returns false after an error message if another HA tool still manages the running server.  `connection`
 * may be NULL.
 */
extern bool ctl_check_no_manager(const char *data_directory, PGconn *connection);

/* Returns the options of the last start that only repeat the files, as entries of a configuration file. */
extern char *ctl_redundant_options(const char *data_directory);

/* Removes these options from postmaster.opts.  Returns false after an error message. */
extern bool ctl_forget_options(const char *data_directory, const char *redundant);

/* ---- plain_server.c ---- */

/* Returns whether the server has been started as a member since its files were changed. */
extern bool ctl_was_member(const char *data_directory);

/*
 * Removes a member's settings and files from a server, which must be stopped if it was a member.  With
 * `follows`, it stays a standby until the caller promotes it.  Can be repeated after an interruption.
 * Returns false after an error message.
 */
extern bool ctl_make_plain(const char *data_directory, const CtlRecord *record, bool follows);

/* Returns a connection string for the running server of --pgdata, as the role of --username. */
extern char *ctl_running_conninfo(const CtlOptions *options);

/*
 * These change nothing, and return false after an error message.  They check that the server
 * would start after ctl_make_plain(), that it can read its pg_hba.conf, and that a file can be
 * replaced.
 */
extern bool ctl_check_plain(const char *data_directory, const CtlRecord *record);
extern bool ctl_check_login_rules(PGconn *connection);
extern bool ctl_can_replace(const char *path);

/* ---- source_settings.c ---- */

/* Asks a host of the source which configuration files it uses, as far as this login may know that. */
extern void ctl_read_source_settings(PGconn *connection);

/* Brings the copy's files in line with that, or warns.  Returns false after an error message. */
extern bool ctl_take_source_settings(const char *directory);

/* ---- standby_cluster.c ---- */

/* Checks the source of "init --source", and changes nothing.  Returns false after an error message. */
extern bool ctl_check_source_hosts(const CtlOptions *options, const char *name, const CtlLocalMember *member);

/* Then prepares the source, and fills the data directory from it.  Returns false after an error message. */
extern bool ctl_prepare_standby_cluster(const CtlOptions *options, const char *name,
										const CtlLocalMember *member);

/* Waits until the first member follows the source.  Returns false after an error message. */
extern bool ctl_wait_until_relay(const CtlOptions *options, const char *name);

/* ---- standby_roles.c ---- */

/* Returns false after an error message if a new member would take the role of another cluster's member. */
extern bool ctl_check_role_name(PGconn *connection, const char *directory, const char *name);

/* Returns whether the session is a superuser's on a primary.  `connection` may be NULL. */
extern bool ctl_is_writable(PGconn *connection);

/* Like ctl_check_role_name(), for a server that joins a standby cluster and may replace a member. */
extern bool ctl_check_standby_role(const CtlJoin *join, PGconn *relay);

/*
 * Creates that server's role on the source, and waits until the relay has it.  Returns false after an
 * error message.
 */
extern bool ctl_make_standby_role(const CtlJoin *join, PGconn *relay);

/* ---- witness.c ---- */

/*
 * Creates the empty database of a witness, with the primary's numeric settings of pgraft.  Returns false
 * after an error message.
 */
extern bool ctl_make_witness(const char *data_directory, const char *consensus_directory, PGconn *primary);

/*
 * Creates the extension in such a database, with this program "postgres".  Returns false after an error
 * message.
 */
extern bool ctl_prepare_witness(const char *postgres, const char *data_directory);

#endif							/* PGRAFTCTL_PROVISION_H */
