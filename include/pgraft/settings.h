/*-------------------------------------------------------------------------
 *
 * settings.h
 *	  The pgraft.* configuration parameters (src/shared/settings.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SETTINGS_H
#define PGRAFT_SETTINGS_H

#define PGRAFT_BATCH_MAX 4096	/* greatest pgraft.batch_size */

extern char *pgraft_cluster_id;
extern int	pgraft_node_id;		/* 0 = not set */
extern char *pgraft_name;		/* "" = "node" followed by the node id */
extern char *pgraft_address;
extern int	pgraft_port;
extern char *pgraft_listen_address; /* "" = pgraft.address */
extern char *pgraft_initial_cluster;
extern char *pgraft_data_dir;	/* "" = data_directory + ".pgraft" */
extern int	pgraft_election_timeout;	/* ms */
extern int	pgraft_heartbeat_interval;	/* ms */
extern int	pgraft_max_log_entries; /* entries kept behind a snapshot */
extern int	pgraft_snapshot_interval;	/* applied entries between snapshots */
extern int	pgraft_batch_size;	/* proposals taken into one write */
extern int	pgraft_max_entry_size;	/* kB: limit of one command */
extern int	pgraft_kv_history_size; /* kB: newest changes of the store */
extern int	pgraft_cache_size;	/* kB: entry cache */
extern int	pgraft_request_timeout; /* ms */
extern int	pgraft_max_requests;	/* slots of the request queue */
extern bool pgraft_fast_detection;
extern int	pgraft_segment_size;	/* kB; 0 for the storage's default */
extern bool pgraft_small_revisions;
extern bool pgraft_hold_format_version; /* the cluster's format version stays
										 * as it is */
extern int	pgraft_readable_format_version; /* the greatest that this member
											 * reads (version.h) */
extern char *pgraft_ssl_cert_file;
extern char *pgraft_ssl_key_file;
extern char *pgraft_ssl_ca_file;
extern char *pgraft_ssl_crl_file;

/* Defines the settings above.  The other groups of settings are defined after them (src/init.c). */
extern void pgraft_define_consensus_settings(void);

/* Raises an ERROR if the settings above contradict each other. */
extern void pgraft_check_consensus_settings(void);

/* Settings that depend on each other.  Each function raises an ERROR if no server starts with them. */
#define PGRAFT_DEFAULT_ELECTION_TIMEOUT 1000
#define PGRAFT_DEFAULT_HEARTBEAT_INTERVAL 100
#define PGRAFT_DEFAULT_MAX_ENTRY_SIZE 1024
#define PGRAFT_DEFAULT_CACHE_SIZE 4096

/* Raises an error if the heartbeat interval exceeds a third of the election timeout. */
extern void pgraft_check_timing(int heartbeat_interval, int election_timeout);

/* Raises an error unless the cache can hold two entries of the maximum size. */
extern void pgraft_check_cache(int cache_size, int max_entry_size);

/* Raises an error unless all three files are set, or none. */
extern void pgraft_check_ssl_files(const char *cert, const char *key, const char *ca);

/* ---- configured_settings.c: called before and after all settings are defined ---- */

/* Saves the values that the configuration has for pgraft's settings. */
extern void pgraft_save_configured_settings(void);

/* Raises an error for a saved setting whose name is misspelled or whose value is invalid. */
extern void pgraft_check_configured_settings(void);

/*
 * Returns the result for a check hook that has found a fault which an earlier release accepted.  The
 * server starts with such a value and a warning, but rejects it as a new value.
 */
extern bool pgraft_tolerate(const char *value);

/* ---- address_settings.c: check hooks ---- */
#ifdef GUC_H
/* Checks and normalizes a setting that holds one host or the directory of a Unix socket. */
extern bool pgraft_check_host(char **newval, void **extra, GucSource source);

/* Checks and normalizes a setting that holds hosts, separated by commas or spaces. */
extern bool pgraft_check_host_list(char **newval, void **extra, GucSource source);

/* Checks the syntax of pgraft.initial_cluster. */
extern bool pgraft_check_initial_cluster(char **newval, void **extra, GucSource source);
#endif

/* ---- http_settings.c ---- */
extern int	pgraft_http_port;	/* 0 = no HTTP service */
extern char *pgraft_http_listen_addresses;	/* "" = those of PostgreSQL */
extern bool pgraft_http_ssl;
extern char *pgraft_http_password_file; /* "" = none */
extern char *pgraft_http_tags;

/* Defines the settings of the HTTP service. */
extern void pgraft_define_http_settings(void);

/* Returns the palloc'd path of the library that talks to HTTP clients. */
extern char *pgraft_http_library(void);

/* The postmaster keeps that library open, and its children inherit the descriptor. */
extern int	pgraft_http_library_fd;

/* Opens that library's file and keeps it open, because a package upgrade may replace it. */
extern void pgraft_hold_http_library(void);

/* Raises an error if the library is missing, or if TLS is requested without a certificate. */
extern void pgraft_check_http(bool ssl, const char *cert);

/* Returns the hint for a server that belongs to no cluster.  It says what to set or to call. */
extern const char *pgraft_no_member_hint(void);

/* Copies this member's name, pgraft.name or its default, into RAFT_NAME_SIZE bytes. */
extern void pgraft_own_name(char *buffer);

/* Returns the palloc'd path of the consensus directory. */
extern char *pgraft_storage_directory(void);

/* Returns how many of max_worker_processes are left beside the workers that HA mode cannot do without. */
extern int	pgraft_spare_workers(void);

/* Defines the settings of src/sql/removal.c. */
extern void pgraft_define_removal_settings(void);

/* Defines the setting of src/sql/ha_commands.c. */
extern void pgraft_define_switchover_settings(void);

#endif							/* PGRAFT_SETTINGS_H */
