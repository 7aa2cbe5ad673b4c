/*-------------------------------------------------------------------------
 *
 * settings.c
 *	  Definitions of the pgraft.* configuration parameters.
 *
 * Runs in the postmaster while the library is preloaded; later only the check
 * hooks run, in any process.  Combinations of several settings are checked in
 * pgraft_check_consensus_settings(), once all of them have their values.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <limits.h>

#include "miscadmin.h"
#include "utils/guc.h"

#include "pgraft/ha.h"
#include "pgraft/raft.h"
#include "pgraft/member_files.h"
#include "pgraft/setting_syntax.h"
#include "pgraft/settings.h"
#include "pgraft/version.h"

static void check_data_directory(void);
static void find_self_in_list(void);
static bool check_node_id(int *newval, void **extra, GucSource source);
static bool check_address(char **newval, void **extra, GucSource source);
static bool check_listen_address(char **newval, void **extra, GucSource source);
static bool check_name(char **newval, void **extra, GucSource source);
static bool check_text(const char *value, size_t size, bool allow_space);

char	   *pgraft_cluster_id = NULL;
int			pgraft_node_id = 0;
char	   *pgraft_name = NULL;
char	   *pgraft_address = NULL;
int			pgraft_port = 0;
char	   *pgraft_listen_address = NULL;
char	   *pgraft_initial_cluster = NULL;
char	   *pgraft_data_dir = NULL;
int			pgraft_election_timeout = 1000;
int			pgraft_heartbeat_interval = 100;
int			pgraft_max_log_entries = 10000;
int			pgraft_snapshot_interval = 10000;
int			pgraft_batch_size = 256;
int			pgraft_max_entry_size = 1024;
int			pgraft_kv_history_size = 16 * 1024;
int			pgraft_cache_size = 4096;
int			pgraft_request_timeout = 5000;
int			pgraft_max_requests = 256;
bool		pgraft_fast_detection = true;
int			pgraft_segment_size = 0;
bool		pgraft_small_revisions = false;
bool		pgraft_hold_format_version = false;
int			pgraft_readable_format_version = PGRAFT_MAX_FORMAT_VERSION;
char	   *pgraft_ssl_cert_file = NULL;
char	   *pgraft_ssl_key_file = NULL;
char	   *pgraft_ssl_ca_file = NULL;
char	   *pgraft_ssl_crl_file = NULL;

/* This server in pgraft.initial_cluster, or else the plain defaults. */
static int	listed_id = 0;
static PgraftListedMember listed = {"", "127.0.0.1", 7001};

static void
define_identity_settings(void)
{
	DefineCustomStringVariable("pgraft.cluster_id",
							   "Sets the name of the cluster that this member belongs to.",
							   "Members of clusters with different names refuse each other.",
							   &pgraft_cluster_id,
							   "pgraft",
							   PGC_POSTMASTER, 0,
							   check_name, NULL, NULL);
	DefineCustomStringVariable("pgraft.name",
							   "Sets the name of this member, which its certificate must contain.",
							   "If empty, the name is \"node\" followed by pgraft.node_id.",
							   &pgraft_name,
							   "",
							   PGC_POSTMASTER, 0,
							   check_name, NULL, NULL);
	DefineCustomStringVariable("pgraft.initial_cluster",
							   "Sets the members of a new cluster, and the current addresses of members.",
							   "The form is name1=host:port,name2=host:port.  pgraft_init() gives the nth member node id n.  If empty, it creates a cluster with only this member.  In an existing cluster, members also try these addresses.",
							   &pgraft_initial_cluster,
							   "",
							   PGC_SIGHUP, 0,
							   pgraft_check_initial_cluster, NULL, NULL);
	DefineCustomStringVariable("pgraft.data_dir",
							   "Sets the directory of the consensus log and snapshots.",
							   "It must be outside the data directory.  If empty, it is the data directory's path with \".pgraft\" appended.",
							   &pgraft_data_dir,
							   "",
							   PGC_POSTMASTER, 0,
							   NULL, NULL, NULL);
}

/* The defaults of these settings depend on pgraft.name and pgraft.initial_cluster. */
static void
define_endpoint_settings(void)
{
	find_self_in_list();
	DefineCustomIntVariable("pgraft.node_id",
							"Sets the number of this member, unique in its cluster.",
							"If set to zero, it is the position of pgraft.name in pgraft.initial_cluster.  Without that, this server does not belong to a cluster.",
							&pgraft_node_id,
							listed_id, INT_MIN, INT_MAX,
							PGC_POSTMASTER, 0,
							check_node_id, NULL, NULL);
	DefineCustomStringVariable("pgraft.address",
							   "Sets the host name or address at which other members reach this one.",
							   NULL,
							   &pgraft_address,
							   listed.host,
							   PGC_POSTMASTER, 0,
							   check_address, NULL, NULL);
	DefineCustomIntVariable("pgraft.port",
							"Sets the TCP port on which this member listens for other members.",
							NULL,
							&pgraft_port,
							listed.port, INT_MIN, INT_MAX,
							PGC_POSTMASTER, 0,
							NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.listen_address",
							   "Sets the addresses on which this member listens for other members.",
							   "A comma-separated list; \"*\" means all.  If empty, pgraft.address is used.",
							   &pgraft_listen_address,
							   "",
							   PGC_POSTMASTER, 0,
							   check_listen_address, NULL, NULL);
}

/*
 * A server without an id takes its id, address and port from pgraft.initial_cluster.  A server
 * with an id takes nothing from the list, which may name addresses behind a port forwarding.
 */
static void
find_self_in_list(void)
{
	const char *asked = GetConfigOption("pgraft.node_id", true, false);
	PgraftListedMember member;
	int			id = 0;

	if (asked != NULL && (!parse_int(asked, &id, 0, NULL) || id != 0))
		return;
	listed_id = pgraft_find_listed_member(pstrdup(pgraft_initial_cluster), pgraft_name, &member);
	if (listed_id != 0)
		listed = member;
}

static void
define_timing_settings(void)
{
	DefineCustomIntVariable("pgraft.election_timeout",
							"Sets how long the leader may be silent before a follower starts an election.",
							"A follower waits for a random time between half of this value and this value.",
							&pgraft_election_timeout,
							PGRAFT_DEFAULT_ELECTION_TIMEOUT, 50, 600000,
							PGC_POSTMASTER, GUC_UNIT_MS,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.heartbeat_interval",
							"Sets the time between two heartbeats of the leader.",
							"It must be at most a third of pgraft.election_timeout.",
							&pgraft_heartbeat_interval,
							PGRAFT_DEFAULT_HEARTBEAT_INTERVAL, 5, 200000,
							PGC_POSTMASTER, GUC_UNIT_MS,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.request_timeout",
							"Sets how long a pgraft function waits for the cluster's answer.",
							NULL,
							&pgraft_request_timeout,
							5000, 10, INT_MAX,
							PGC_USERSET, GUC_UNIT_MS,
							NULL, NULL, NULL);
	DefineCustomBoolVariable("pgraft.fast_detection",
							 "Assumes that the leader has died if its connection breaks and a new one is refused.",
							 "If off, followers wait for pgraft.election_timeout.",
							 &pgraft_fast_detection,
							 true,
							 PGC_POSTMASTER, 0,
							 NULL, NULL, NULL);
}

static void
define_log_settings(void)
{
	DefineCustomIntVariable("pgraft.max_log_entries",
							"Sets how many log entries are kept after a snapshot.",
							"Members that lag by more than this catch up through a snapshot.",
							&pgraft_max_log_entries,
							10000, 0, INT_MAX,
							PGC_SIGHUP, 0,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.snapshot_interval",
							"Sets how many entries are applied between two snapshots.",
							NULL,
							&pgraft_snapshot_interval,
							10000, 10, INT_MAX,
							PGC_SIGHUP, 0,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.batch_size",
							"Sets how many commands are proposed together.",
							NULL,
							&pgraft_batch_size,
							256, 1, PGRAFT_BATCH_MAX,
							PGC_SIGHUP, 0,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.max_entry_size",
							"Sets the maximum size of a command from this server's sessions.",
							"The command must also fit the leader's setting.",
							&pgraft_max_entry_size,
							PGRAFT_DEFAULT_MAX_ENTRY_SIZE, 16, 16 * 1024,
							PGC_POSTMASTER, GUC_UNIT_KB,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.kv_history_size",
							"Sets the memory for recent changes to the key-value store.",
							"A watcher that falls further behind must read all keys again.",
							&pgraft_kv_history_size,
							16 * 1024, 16, 1024 * 1024,
							PGC_POSTMASTER, GUC_UNIT_KB,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.cache_size",
							"Sets the memory for log entries that are cached for other members.",
							"It must be at least twice pgraft.max_entry_size.",
							&pgraft_cache_size,
							PGRAFT_DEFAULT_CACHE_SIZE, 64, 1024 * 1024,
							PGC_POSTMASTER, GUC_UNIT_KB,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.max_requests",
							"Sets how many sessions can wait for the cluster's answer at once.",
							NULL,
							&pgraft_max_requests,
							256, 8, 32768,
							PGC_POSTMASTER, 0,
							NULL, NULL, NULL);
}

static void
define_format_version_settings(void)
{
	DefineCustomBoolVariable("pgraft.hold_level",
							 "Prevents the cluster from using formats that only newer releases of pgraft can read.",
							 "While it is on for any member, the members can be downgraded to the release that they came from.",
							 &pgraft_hold_format_version,
							 false,
							 PGC_SIGHUP, 0,
							 NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.developer_level",
							"Limits the format version that this member reads, to simulate an older release in tests.",
							NULL,
							&pgraft_readable_format_version,
							PGRAFT_MAX_FORMAT_VERSION, 0, PGRAFT_MAX_FORMAT_VERSION,
							PGC_POSTMASTER, GUC_NOT_IN_SAMPLE,
							NULL, NULL, NULL);
	DefineCustomBoolVariable("pgraft.developer_small_revisions",
							 "Begins a new cluster's revisions at 1, for tests with expected output.",
							 NULL,
							 &pgraft_small_revisions,
							 false,
							 PGC_POSTMASTER, GUC_NOT_IN_SAMPLE,
							 NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.developer_segment_size",
							"Sets the size of new consensus log files, for tests.",
							"0 selects the default size.",
							&pgraft_segment_size,
							0, 0, 1024 * 1024,
							PGC_POSTMASTER, GUC_NOT_IN_SAMPLE | GUC_UNIT_KB,
							NULL, NULL, NULL);
}

static void
define_tls_settings(void)
{
	DefineCustomStringVariable("pgraft.ssl_cert_file",
							   "Sets the file with this member's certificate.",
							   "Without certificates, members communicate over loopback addresses only.",
							   &pgraft_ssl_cert_file,
							   "",
							   PGC_SIGHUP, 0,
							   NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.ssl_key_file",
							   "Sets the file with the private key of this member's certificate.",
							   NULL,
							   &pgraft_ssl_key_file,
							   "",
							   PGC_SIGHUP, 0,
							   NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.ssl_ca_file",
							   "Sets the file with the root CAs of the members' certificates.",
							   NULL,
							   &pgraft_ssl_ca_file,
							   "",
							   PGC_SIGHUP, 0,
							   NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.ssl_crl_file",
							   "Sets the file with the certificate revocation list.",
							   NULL,
							   &pgraft_ssl_crl_file,
							   "",
							   PGC_SIGHUP, 0,
							   NULL, NULL, NULL);
}

void
pgraft_define_consensus_settings(void)
{
	define_identity_settings();
	define_endpoint_settings();
	define_timing_settings();
	define_log_settings();
	define_tls_settings();
	define_format_version_settings();
}

void
pgraft_check_consensus_settings(void)
{
	/*
	 * A value outside a range given to DefineCustomIntVariable() would be
	 * answered with a warning and the default: another member's id or port.
	 */
	if (pgraft_node_id < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid value for \"pgraft.node_id\": %d", pgraft_node_id),
				 errhint("Use a positive number that no other member has, or 0 for a server that does not belong to a cluster.")));
	if (pgraft_port < 1 || pgraft_port > 65535)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid value for \"pgraft.port\": %d", pgraft_port),
				 errhint("Valid ports are 1 to 65535.")));
	pgraft_check_timing(pgraft_heartbeat_interval, pgraft_election_timeout);
	pgraft_check_cache(pgraft_cache_size, pgraft_max_entry_size);
	pgraft_check_ssl_files(pgraft_ssl_cert_file, pgraft_ssl_key_file, pgraft_ssl_ca_file);
	check_data_directory();
}

void
pgraft_check_timing(int heartbeat_interval, int election_timeout)
{
	if (heartbeat_interval > election_timeout / 3)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"pgraft.heartbeat_interval\" (%d ms) must be at most a third of \"pgraft.election_timeout\" (%d ms)",
						heartbeat_interval, election_timeout),
				 errhint("Set \"pgraft.heartbeat_interval\" to %d ms or less, or raise \"pgraft.election_timeout\".",
						 election_timeout / 3)));
}

void
pgraft_check_cache(int cache_size, int max_entry_size)
{
	if (cache_size / 2 < max_entry_size)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"pgraft.cache_size\" (%d kB) must be at least twice \"pgraft.max_entry_size\" (%d kB)",
						cache_size, max_entry_size),
				 errhint("Raise \"pgraft.cache_size\" or lower \"pgraft.max_entry_size\".")));
}

void
pgraft_check_ssl_files(const char *cert, const char *key, const char *ca)
{
	if ((cert[0] == '\0') != (key[0] == '\0') || (cert[0] == '\0') != (ca[0] == '\0'))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"pgraft.ssl_cert_file\", \"pgraft.ssl_key_file\" and \"pgraft.ssl_ca_file\" must be set together"),
				 errhint("Set all three for mutual TLS, or none for loopback addresses only.")));
}

/*
 * pg_basebackup would copy, and pg_rewind overwrite, an identity inside the
 * data directory; both make two servers claim to be one member.
 */
static void
check_data_directory(void)
{
	char		data[MAXPGPATH];
	char		storage[MAXPGPATH];
	char		real[PATH_MAX];

	if (DataDir == NULL || pgraft_data_dir[0] == '\0')
		return;
	if (!is_absolute_path(pgraft_data_dir))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"pgraft.data_dir\" must be an absolute path"),
				 errhint("If the directory is missing, pgraft creates it.  Its parent must exist.")));
	strlcpy(data, realpath(DataDir, real) ? real : DataDir, sizeof(data));
	strlcpy(storage, realpath(pgraft_data_dir, real) ? real : pgraft_data_dir,
			sizeof(storage));
	canonicalize_path(data);
	canonicalize_path(storage);
	if (strcmp(data, storage) == 0 || path_is_prefix_of_path(data, storage))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"pgraft.data_dir\" (\"%s\") must be outside the data directory \"%s\"",
						pgraft_data_dir, DataDir),
				 errdetail("A base backup would copy the member's identity."),
				 errhint("Leave \"pgraft.data_dir\" empty to use \"%s.pgraft\".", DataDir)));
}

void
pgraft_own_name(char *buffer)
{
	if (pgraft_name[0] != '\0')
		strlcpy(buffer, pgraft_name, RAFT_NAME_SIZE);
	else
		snprintf(buffer, RAFT_NAME_SIZE, "node%d", pgraft_node_id);
}

char *
pgraft_storage_directory(void)
{
	if (pgraft_data_dir[0] != '\0')
		return pstrdup(pgraft_data_dir);
	return pgraft_own_path(DataDir, "pgraft");
}

const char *
pgraft_no_member_hint(void)
{
	if (pgraft_node_id != 0)
		return "Call pgraft_init() to create a cluster, or pgraft_add_node() on a member of an existing one.";
	if (pgraft_initial_cluster[0] == '\0')
		return "Set \"pgraft.node_id\" to a positive number that no other member has, and restart the server.";
	return "Set \"pgraft.name\" to the name of this server in \"pgraft.initial_cluster\", or set \"pgraft.node_id\" and \"pgraft.port\".  Then restart the server.";
}

/* A zero in a file selects the default.  On the command line, it keeps the server out of its cluster. */
static bool
check_node_id(int *newval, void **extra, GucSource source)
{
	(void) extra;
	if (*newval == 0 && source == PGC_S_FILE)
		*newval = listed_id;
	return true;
}

static bool
check_address(char **newval, void **extra, GucSource source)
{
	return check_text(*newval, RAFT_ADDRESS_SIZE, true) && pgraft_check_host(newval, extra, source);
}

static bool
check_listen_address(char **newval, void **extra, GucSource source)
{
	return check_text(*newval, RAFT_ADDRESS_SIZE, true) && pgraft_check_host_list(newval, extra, source);
}

/* Quotes are not removed, because the name may already be stored with them. */
static bool
check_name(char **newval, void **extra, GucSource source)
{
	(void) extra;
	(void) source;
	if (!check_text(*newval, RAFT_NAME_SIZE, false))
		return false;
	if (strcmp(pgraft_unquote(pstrdup(*newval)), *newval) == 0)
		return true;
	GUC_check_errdetail("The quotes would be part of the name.");
	return pgraft_tolerate(*newval);
}

static bool
check_text(const char *value, size_t size, bool allow_space)
{
	const char *p;

	if (strlen(value) >= size)
	{
		GUC_check_errdetail("The value must be shorter than %zu bytes.", size);
		return false;
	}
	for (p = value; *p != '\0'; p++)
	{
		if ((unsigned char) *p < 0x20 || *p == 0x7f || (*p == ' ' && !allow_space))
		{
			GUC_check_errdetail("The value contains a space or a control character.");
			return false;
		}
	}
	return true;
}
