/*-------------------------------------------------------------------------
 *
 * options.h
 *	  The options that several commands share, and the values that they set.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_OPTIONS_H
#define PGRAFTCTL_CLI_OPTIONS_H

#include "cli/command.h"

typedef enum CtlFormat
{
	CTL_PRETTY = 0,				/* an aligned table */
	CTL_JSON,
	CTL_YAML,
	CTL_CSV,
	CTL_TSV						/* tab-separated, with a line of titles */
} CtlFormat;

typedef struct CtlOptions
{
	char	  **command_line;	/* argv of main() */
	char	  **arguments;		/* the words other than options; NULL follows */
	int			n_arguments;
	const char *conninfo;		/* -d */
	const char *host;
	const char *port;
	const char *user;
	const char *data_directory; /* -D */
	bool		connects_locally;	/* to the server of -D or --cluster */
	const char *cluster_name;	/* the argument CLUSTER; NULL = not given */
	CtlFormat	format;
	bool		yes;
	int			watch_ms;		/* 0 = once */
	/* a member to be */
	int			node_id;
	const char *name;
	const char *address;		/* of consensus */
	int			consensus_port;
	const char *postgres_address;
	int			postgres_port;
	const char *socket_directory;	/* NULL = PostgreSQL's default */
	const char *listen_addresses;	/* NULL = localhost and its address */
	const char *limits;			/* more lines for a new pgraft.conf, or NULL */
	const char *cluster_id;		/* NULL = not given */
	const char *certificates;	/* directory of pgraftctl tls */
	const char *server_certificate; /* keep or replace; NULL = not given */
	bool		binds_channel;	/* see ctl_member_conninfo() */
	const char *from;			/* conninfo of a running member */
	const char *with;			/* a command that restores a backup; NULL =
								 * copy the primary */
	bool		delta;			/* that command gets the old files */
	bool		falls_back;		/* to a clone, if the backup cannot be used */
	const char *max_rate;		/* of a clone; NULL = no limit */
	const char *source;			/* of a standby cluster, as it was typed; NULL
								 * = none */
	const char *role;
	bool		role_given;
	const char *site;			/* NULL = not given */
	const char *password;		/* of the superuser; NULL = not given */
	const char *password_file;	/* NULL = none that can be read again */
	const char *networks;		/* whose clients may log in; NULL = none */
	const char *members;		/* conninfo of all members to be; NULL = not
								 * given */
	bool		no_start;
	bool		force;
	const char *packaged;		/* VERSION/NAME of a cluster of
								 * postgresql-common */
	bool		check;
	bool		undo;
	bool		drop_extension;
	const char *to;				/* programs of the new PostgreSQL */
	const char *new_data;
	const char *transfer;		/* link, clone or copy */
	bool		no_dry_run;
	bool		prepare;		/* a standby waits for the primary's upgrade */
	const char *keep;			/* the member that stays on the old version;
								 * NULL = none */
	bool		allow_data_loss;	/* of the way back */
	const char *prefix;			/* of keys; NULL = all */
	bool		restart;		/* after a change of settings */
	int			timeout_seconds;
} CtlOptions;

extern const CtlOption ctl_opt_help;
extern const CtlOption ctl_opt_dbname;
extern const CtlOption ctl_opt_host;
extern const CtlOption ctl_opt_server_port;
extern const CtlOption ctl_opt_psql_port;
extern const CtlOption ctl_opt_username;
extern const CtlOption ctl_opt_local_pgdata;
extern const CtlOption ctl_opt_local_cluster;
extern const CtlOption ctl_opt_format;
extern const CtlOption ctl_opt_json;
extern const CtlOption ctl_opt_watch;
extern const CtlOption ctl_opt_repeat;
extern const CtlOption ctl_opt_pgdata;
extern const CtlOption ctl_opt_cluster;
extern const CtlOption ctl_opt_node_id;
extern const CtlOption ctl_opt_name;
extern const CtlOption ctl_opt_address;
extern const CtlOption ctl_opt_consensus_port;
extern const CtlOption ctl_opt_pg_address;
extern const CtlOption ctl_opt_pg_port;
extern const CtlOption ctl_opt_socket_directory;
extern const CtlOption ctl_opt_cluster_id;
extern const CtlOption ctl_opt_certificates;
extern const CtlOption ctl_opt_server_certificate;
extern const CtlOption ctl_opt_password_file;
extern const CtlOption ctl_opt_role;
extern const CtlOption ctl_opt_site;
extern const CtlOption ctl_opt_from;
extern const CtlOption ctl_opt_from_host;
extern const CtlOption ctl_opt_from_port;
extern const CtlOption ctl_opt_from_username;
extern const CtlOption ctl_opt_from_dbname;
extern const CtlOption ctl_opt_with;
extern const CtlOption ctl_opt_delta;
extern const CtlOption ctl_opt_max_rate;
extern const CtlOption ctl_opt_no_start;
extern const CtlOption ctl_opt_check;
extern const CtlOption ctl_opt_timeout;
extern const CtlOption ctl_opt_yes;
extern const CtlOption ctl_opt_reason;

/* The value of --reason in UTF-8, or "". */
extern const char *ctl_given_reason;

/* For a command that works through any member: psql's options, or those that name a local server. */
#define CTL_OPTS_CONNECTION \
	&ctl_opt_dbname, &ctl_opt_host, &ctl_opt_server_port, &ctl_opt_psql_port, &ctl_opt_username, \
	&ctl_opt_local_pgdata, &ctl_opt_local_cluster

#define CTL_OPTS_FORMAT &ctl_opt_format, &ctl_opt_json

/* The options that name a server on this machine, for ctl_locate_server(). */
#define CTL_OPTS_SERVER &ctl_opt_pgdata, &ctl_opt_cluster

/* The options that describe a new member. */
#define CTL_OPTS_MEMBER \
	&ctl_opt_node_id, &ctl_opt_name, &ctl_opt_address, &ctl_opt_consensus_port, &ctl_opt_pg_address, \
	&ctl_opt_cluster_id, &ctl_opt_certificates

/* --from, and psql's options for its parts.  The port is missing, because a new member has its own. */
#define CTL_OPTS_FROM &ctl_opt_from, &ctl_opt_from_host, &ctl_opt_from_dbname

/* The options that say how a repair replaces the data. */
#define CTL_OPTS_REPAIR &ctl_opt_with, &ctl_opt_delta, &ctl_opt_max_rate

/* Sets all options to their defaults. */
extern void ctl_default_options(CtlOptions *options);

/* Turns a list of "HOST" or "HOST:PORT" into a connection string.  Returns a connection string unchanged. */
extern const char *ctl_host_conninfo(const char *value);

/* Returns "pgraftctl COMMAND" with the connection options, ready to be pasted into a shell. */
extern char *ctl_command(const CtlOptions *options, const char *command);

/* Asks on the terminal, unless --yes was given.  Returns false after an error line. */
extern bool ctl_confirm(const CtlOptions *options, const char *question);

/* Reads a password file, and keeps its path unless it is a pipe, which can be read only once. */
extern bool ctl_take_password(CtlOptions *options, const char *value);

#endif							/* PGRAFTCTL_CLI_OPTIONS_H */
