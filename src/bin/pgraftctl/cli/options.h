/*-------------------------------------------------------------------------
 *
 * options.h
 *	  The interface of options.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_OPTIONS_H
#define PGRAFTCTL_CLI_OPTIONS_H

typedef enum CtlFormat
{
	CTL_PRETTY = 0,				/* an aligned table */
	CTL_JSON,
	CTL_YAML,
	CTL_TSV						/* tab-separated, with a line of titles */
} CtlFormat;

typedef struct CtlOptions
{
	const char *conninfo;		/* -d */
	const char *host;
	const char *port;
	const char *user;
	const char *data_directory; /* -D */
	CtlFormat	format;
	bool		yes;
	double		watch_seconds;	/* 0 = once */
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
	const char *from;			/* conninfo of a running member */
	const char *with;			/* a command that restores a backup; NULL =
								 * copy the primary */
	const char *role;
	bool		role_given;
	const char *password;		/* of the superuser; NULL = not given */
	const char *networks;		/* whose clients may log in; NULL = none */
	const char *members;		/* conninfo of all members to be; NULL = not
								 * given */
	bool		no_start;
	bool		force;
	bool		allow_data_loss;
	const char *at;				/* of a switchover; NULL = now */
	bool		cancel;
	const char *packaged;		/* VERSION/NAME of a cluster of
								 * postgresql-common */
	bool		check;
	bool		undo;
	bool		drop_extension;
	const char *to;				/* programs of the new PostgreSQL */
	const char *new_data;
	const char *transfer;		/* link, clone or copy */
	bool		no_trial;
	const char *prefix;			/* of keys; NULL = all */
	bool		rolling;
	bool		pending;		/* only servers with settings that wait for a
								 * restart */
	bool		restart;		/* after a change of settings */
	bool		reset;
	int			timeout_seconds;
} CtlOptions;

/*
 * Parses the options named by `allowed` (a string of short option letters, see
 * cli/options.c).  Returns the index of the first argument that is no option, or
 * -1 after a message.  With a + before the letters options end at that argument.
 */
extern int	ctl_parse(int argc, char **argv, const char *allowed, CtlOptions *options);

/* "pgraftctl COMMAND" for the server that the options name: can be pasted into a shell. */
extern char *ctl_command(const CtlOptions *options, const char *command);

/* Asks on the terminal unless --yes was given; false without a terminal. */
extern bool ctl_confirm(const CtlOptions *options, const char *question);

#endif							/* PGRAFTCTL_CLI_OPTIONS_H */
