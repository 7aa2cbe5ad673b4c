/*-------------------------------------------------------------------------
 *
 * copy.c
 *	  Distinguishes a copy of a member's data, which somebody starts alongside the cluster, from the
 *	  member itself.
 *
 * A backup of a member has the member's settings.  Whoever restores it elsewhere to get
 * deleted rows back wants an ordinary PostgreSQL server.  But a member that lost its
 * consensus directory must not become one: clients of the cluster would reach it and take it
 * for a primary.
 *
 * The data has the list of the members' endpoints, and a file that says whose data it is
 * (src/worker/lost.c).  This file observes these and the consensus directory, and src/policy/start.c
 * decides.
 *
 * What comes from a backup lacks the file PGRAFT_MEMBER_FILE, which backup tools leave out.
 * "pgraftctl" removes the list of endpoints from the data that it copies for a member, so no
 * member is taken for a copy at its first start.
 *
 * A copy has neither workers nor hooks of pgraft.  It also must not write to the
 * cluster's archive, wait for the cluster's standbys, or take changes from the publishers of
 * the cluster's subscriptions, which would miss them.
 *
 * The detection runs in the postmaster while the library is preloaded.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/copy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/xlogrecovery.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "utils/guc.h"

#include "pgraft/claim.h"
#include "pgraft/copy.h"
#include "pgraft/ha.h"
#include "pgraft/net.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/start_policy.h"
#include "pgraft/storage.h"

#define ANSWER_MS 1000
#define LABEL_BEGIN "START WAL LOCATION:"

static PgraftStartMarker observe_marker(void);
static const char *after_line(const char *marker, const char *words);
static char *inode_line(void);
static PgraftStartPort observe_port(const char *path, PgraftEndpoint *endpoint);
static PgraftStartDirectory observe_directory(const char *directory);
static PgraftErrorCode read_identity(const char *directory);
static bool is_in_use(const char *directory);
static bool has_backup_label(void);
static void report_unknown(const PgraftStartInput *input, const PgraftEndpoint *endpoint,
						   const char *directory);
static void report_sealed(const PgraftStartInput *input, PgraftStartKind kind, const char *directory);
static void become_ordinary(void);
static void adopt_member_limits(void);

bool		pgraft_is_copy = false;

/* what the postmaster has observed */
static PgraftStartInput at_start;

void
pgraft_detect_copy(void)
{
	char	   *directory = pgraft_storage_directory();
	PgraftStartInput input = {0};
	PgraftStartKind kind;
	PgraftEndpoint endpoint = {0};

	input.marker = observe_marker();
	input.port = observe_port(pgraft_ha_path(PGRAFT_FILE_ENDPOINTS), &endpoint);
	if (input.port == PGRAFT_PORT_UNRECORDED)
		input.port = observe_port(PGRAFT_DATA_ENDPOINTS_FILE, &endpoint);
	input.directory = observe_directory(directory);
	input.is_backup = has_backup_label();
	input.member_answers = input.directory == PGRAFT_DIRECTORY_MOVED &&
		(input.port == PGRAFT_PORT_OTHER || input.port == PGRAFT_PORT_OF_PEER) &&
		pgraft_probe_postgres(endpoint.host, endpoint.port, ANSWER_MS) == PGRAFT_PROBE_LISTENS;
	kind = pgraft_classify_start(&input);
	if (kind == PGRAFT_START_UNKNOWN)
		report_unknown(&input, &endpoint, directory);
	at_start = input;
	if (kind != PGRAFT_START_COPY)
	{
		report_sealed(&input, kind, directory);
		return;
	}
	pgraft_is_copy = true;
	ereport(LOG,
			(errmsg("pgraft is inactive on this server because its data is a copy of member %d",
					pgraft_node_id),
			 errdetail("The member itself is at \"%s\", port %u.  This server is an ordinary one, but it does not archive WAL or run subscriptions.",
					   endpoint.host, endpoint.port),
			 errhint("To use this server permanently, remove \"pgraft\" from \"shared_preload_libraries\".  To create a member, run \"pgraftctl join\" with an empty directory.")));

	/* at the next start the backup label is gone, and the member may be down */
	if (input.marker != PGRAFT_MARKER_COPY)
		(void) pgraft_ha_try_create_file(PGRAFT_MEMBER_FILE,
										 psprintf(PGRAFT_COPY_LINE, pgraft_node_id, pgraft_cluster_id));
	become_ordinary();
}

/*
 * Says that this server is neither known to be the member nor a copy, and names the way out.  Refuses the
 * start if the server could act as the member.
 */
static void
report_unknown(const PgraftStartInput *input, const PgraftEndpoint *endpoint, const char *directory)
{
	if (input->directory != PGRAFT_DIRECTORY_ABSENT && input->port != PGRAFT_PORT_OF_MEMBER)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("cannot tell whether this server is member %d or a copy of its data", pgraft_node_id),
				 errdetail("The server does not have that member's port, but finds its consensus directory \"%s\".",
						   directory),
				 errhint("If this is the member, start it once on port %u.  If it is a copy, use a port that no member has, and set \"pgraft.data_dir\" to a path that does not exist.",
						 endpoint->port)));
	ereport(LOG,
			(errmsg("this server accepts no writes, because it may be member %d or a copy of its data",
					pgraft_node_id),
			 input->directory == PGRAFT_DIRECTORY_IN_USE ?
			 errdetail("Another server uses the consensus directory \"%s\".", directory) :
			 errdetail("The consensus directory \"%s\" is missing.", directory),
			 input->port != PGRAFT_PORT_OTHER ?
			 errhint("If this is the member, restore that directory or run \"pgraftctl join\".  If it is a copy, start it on a port that no member has.") :
			 errhint("If this is the member, restore that directory or run \"pgraftctl join\".  If it is a copy, remove \"%s/%s\" and restart the server.",
					 DataDir, PGRAFT_MEMBER_FILE)));
}

/* Says so if this server receives no WAL, although somebody may have meant it to be a replica. */
static void
report_sealed(const PgraftStartInput *input, PgraftStartKind kind, const char *directory)
{
	if (kind == PGRAFT_START_UNKNOWN ? pgraft_may_stream_outside(input) :
		input->directory != PGRAFT_DIRECTORY_MOVED)
		return;
	ereport(LOG,
			(errmsg("this server does not stream WAL until its cluster accepts it as member %d", pgraft_node_id),
			 input->directory == PGRAFT_DIRECTORY_ABSENT ?
			 errdetail("That member has run with this data.") :
			 errdetail("The settings lead to that member's consensus directory, or to a copy of it: \"%s\".", directory),
			 errhint("If this is a replica outside the cluster, remove \"%s/%s\", set \"pgraft.data_dir\" to a path that does not exist, and restart the server.",
					 DataDir, PGRAFT_MEMBER_FILE)));
}

/* Does not test the directory's lock, which this server's consensus worker may be about to take. */
bool
pgraft_is_outside_replica(void)
{
	PgraftStartInput now = at_start;

	if (!pgraft_may_stream_outside(&at_start) ||
		read_identity(pgraft_storage_directory()) != PGRAFT_ERR_NOT_FOUND)
		return false;
	now.marker = observe_marker();
	return pgraft_may_stream_outside(&now);
}

/* ----------------------------------------------------------------
 * The member file
 * ----------------------------------------------------------------
 */

static PgraftStartMarker
observe_marker(void)
{
	const char *marker = pgraft_ha_read_file(PGRAFT_MEMBER_FILE);
	const char *rest = after_line(marker, PGRAFT_MEMBER_LINE);
	int			other;

	if (marker == NULL)
		return PGRAFT_MARKER_ABSENT;
	if (rest != NULL)
		return strstr(rest, inode_line()) != NULL ? PGRAFT_MARKER_ORIGINAL : PGRAFT_MARKER_MEMBER;
	if (after_line(marker, PGRAFT_JOINS_LINE) != NULL || after_line(marker, PGRAFT_FOUNDS_LINE) != NULL)
		return PGRAFT_MARKER_PREPARED;
	if (after_line(marker, PGRAFT_COPY_LINE) != NULL)
		return PGRAFT_MARKER_COPY;
	return sscanf(marker, "pgraft-%*s 1 node %d", &other) == 1 && strchr(marker, '\n') != NULL ?
		PGRAFT_MARKER_ABSENT : PGRAFT_MARKER_DAMAGED;
}

bool
pgraft_data_are_marked(const char *words, uint64 *cluster_uid)
{
	const char *rest = after_line(pgraft_ha_read_file(PGRAFT_MEMBER_FILE), words);

	if (rest != NULL && cluster_uid != NULL)
		*cluster_uid = strtoull(rest, NULL, 16);
	return rest != NULL;
}

bool
pgraft_data_have_damaged_mark(void)
{
	return observe_marker() == PGRAFT_MARKER_DAMAGED;
}

void
pgraft_mark_data_as_member(uint64 cluster_uid)
{
	const char *present = pgraft_ha_read_file(PGRAFT_MEMBER_FILE);
	const char *wanted = psprintf(PGRAFT_MEMBER_LINE "%016llx\n%s", pgraft_node_id, pgraft_cluster_id,
								  (unsigned long long) cluster_uid, inode_line());

	if (present == NULL || strcmp(present, wanted) != 0)
		(void) pgraft_ha_try_create_file(PGRAFT_MEMBER_FILE, wanted);
}

/* Returns what follows the first line of the file if that is this line for this member, or NULL. */
static const char *
after_line(const char *marker, const char *words)
{
	const char *line = psprintf(words, pgraft_node_id, pgraft_cluster_id);

	return marker != NULL && strncmp(marker, line, strlen(line)) == 0 ? marker + strlen(line) : NULL;
}

/* Returns the line that tells this data directory from a copy of its files, and from itself set aside. */
static char *
inode_line(void)
{
	struct stat status;
	char		path[PATH_MAX];

	return psprintf("inode %llu at %s\n", stat(DataDir, &status) == 0 ? (unsigned long long) status.st_ino : 0,
					realpath(DataDir, path) != NULL ? path : DataDir);
}

/* ----------------------------------------------------------------
 * Other observations
 * ----------------------------------------------------------------
 */

/* Compares this server's port with a list of endpoints, and finds that of the member in the settings. */
static PgraftStartPort
observe_port(const char *path, PgraftEndpoint *endpoint)
{
	PgraftEndpoints list;
	bool		is_recorded = false;
	bool		is_of_member = false;

	(void) pgraft_parse_endpoints(pgraft_ha_read_file(path), &list);
	for (int i = 0; i < list.n; i++)
	{
		is_of_member = is_of_member || list.members[i].port == (uint32) PostPortNumber;
		if (list.members[i].id != (uint32) pgraft_node_id)
			continue;
		is_recorded = true;
		*endpoint = list.members[i];
	}
	if (!is_recorded)
		return PGRAFT_PORT_UNRECORDED;
	return endpoint->port == (unsigned int) PostPortNumber ? PGRAFT_PORT_OF_MEMBER :
		is_of_member ? PGRAFT_PORT_OF_PEER : PGRAFT_PORT_OTHER;
}

static PgraftStartDirectory
observe_directory(const char *directory)
{
	PgraftErrorCode code = read_identity(directory);

	if (code == PGRAFT_ERR_NOT_FOUND)
		return PGRAFT_DIRECTORY_ABSENT;
	if (is_in_use(directory))
		return PGRAFT_DIRECTORY_IN_USE;
	if (code != PGRAFT_OK)
		return code == PGRAFT_ERR_CLONE ? PGRAFT_DIRECTORY_MOVED : PGRAFT_DIRECTORY_DAMAGED;
	return strcmp(directory, pgraft_own_path(DataDir, "pgraft")) == 0 ?
		PGRAFT_DIRECTORY_OWN : PGRAFT_DIRECTORY_CONFIGURED;
}

/* Returns the result of reading the identity in a consensus directory. */
static PgraftErrorCode
read_identity(const char *directory)
{
	PgraftIdentity identity;
	PgraftError error = {0};
	PgraftIo	io;

	pgraft_io_posix(&io);
	return pgraft_storage_read_identity(&io, directory, &identity, &error);
}

/* Returns whether the data has the label of a backup, and not the claim of a member. */
static bool
has_backup_label(void)
{
	const char *label = pgraft_ha_read_file(PGRAFT_CLAIM_FILE);

	return label != NULL && strncmp(label, LABEL_BEGIN, strlen(LABEL_BEGIN)) == 0;
}

/* With an absolute path in "pgraft.data_dir", a copy finds the directory of the member. */
static bool
is_in_use(const char *directory)
{
	int			fd = open(psprintf("%s/lock", directory), O_RDWR | O_CLOEXEC);
	bool		used = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;

	if (fd >= 0)
		close(fd);				/* and the lock is gone */
	return used;
}

static void
become_ordinary(void)
{
	SetConfigOption("pgraft.mode", "consensus", PGC_POSTMASTER, PGC_S_OVERRIDE);
	SetConfigOption("pgraft.node_id", "0", PGC_POSTMASTER, PGC_S_OVERRIDE);

	/*
	 * the settings came with the data: its WAL would get between the
	 * cluster's
	 */
	SetConfigOption("archive_mode", "off", PGC_POSTMASTER, PGC_S_OVERRIDE);
	SetConfigOption("synchronous_standby_names", "", PGC_POSTMASTER, PGC_S_OVERRIDE);
	SetConfigOption("max_logical_replication_workers", "0", PGC_POSTMASTER, PGC_S_OVERRIDE);

	/*
	 * "pgraftctl" leaves the host out, and libpq would try the server on the
	 * default port
	 */
	if (PrimaryConnInfo != NULL && strstr(PrimaryConnInfo, "host") == NULL)
		SetConfigOption("primary_conninfo", "", PGC_POSTMASTER, PGC_S_OVERRIDE);
	adopt_member_limits();
}

/*
 * Recovery ends where the WAL needs more than this server has.  On the member it was pgraft
 * that set some of these values, so they are in no file.
 */
static void
adopt_member_limits(void)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);
	const struct
	{
		const char *name;
		int			needed;
	}			settings[] = {
		{"max_connections", control->MaxConnections},
		{"max_worker_processes", control->max_worker_processes},
		{"max_wal_senders", control->max_wal_senders},
		{"max_prepared_transactions", control->max_prepared_xacts},
		{"max_locks_per_transaction", control->max_locks_per_xact}
	};
	size_t		i;

	for (i = 0; i < lengthof(settings); i++)
	{
		const char *value = GetConfigOption(settings[i].name, false, false);

		if (strtol(value, NULL, 10) < settings[i].needed)
			SetConfigOption(settings[i].name, psprintf("%d", settings[i].needed), PGC_POSTMASTER,
							PGC_S_OVERRIDE);
	}
	pfree(control);
}
