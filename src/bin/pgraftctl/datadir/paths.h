/*-------------------------------------------------------------------------
 *
 * paths.h
 *	  The interface of paths.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_PATHS_H
#define PGRAFTCTL_DATADIR_PATHS_H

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

extern char *ctl_main_file(const char *data_directory);
extern bool ctl_is_configured_outside(const char *data_directory);
extern char *ctl_member_file(const char *data_directory);

/* Returns the program "postgres" with the options that name this data directory and its configuration. */
extern char **ctl_postgres_command(const char *data_directory);
extern char *ctl_packaged_directory(void);
extern char *ctl_packaged_data(const char *directory);
extern bool ctl_is_packaged(const char *cluster);

/* Creates the parent of the data directory.  Returns false after an error. */
extern bool ctl_make_parent(const char *data_directory);

#endif							/* PGRAFTCTL_DATADIR_PATHS_H */
