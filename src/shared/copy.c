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
 * The endpoint tells the two apart, because clients know a member by its endpoint.  The data say at
 * which host and port each member is.  A server with the settings of member N at another
 * endpoint than member N's is a copy:
 *
 *		restored from a backup		another port, or pgraft.address is not of this machine
 *		copied with all files,		another port
 *			without the consensus directory
 *		the same, with it			another port, while a server answers at the member's own
 *									endpoint, or uses the consensus directory.  Otherwise it may
 *									be the member, moved to another disk and port.
 *
 * What comes from a backup lacks the file PGRAFT_MEMBER_FILE, which backup tools leave out.
 * "pgraftctl" removes the list of endpoints from the data that it copies for a member, so no
 * member is taken for a copy at its first start.
 *
 * Such a server has neither workers nor hooks of pgraft.  It also must not write to the
 * cluster's archive, wait for the cluster's standbys, or take changes from the publishers of
 * the cluster's subscriptions, which would miss them.
 *
 * Only the decision belongs here.  Runs in the postmaster while the library is preloaded.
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
#include <netdb.h>
#include <sys/file.h>
#include <sys/socket.h>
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
#include "pgraft/settings.h"
#include "pgraft/storage.h"

#define ANSWER_MS 1000
#define MAX_LINE 512

typedef struct Endpoint
{
	unsigned int port;
	char		host[PGRAFT_HA_HOST_SIZE];
} Endpoint;

static bool is_copy(Endpoint *endpoint);
static bool find_endpoint(const char *path, Endpoint *endpoint);
static bool is_in_use(const char *directory);
static bool is_own_address(const char *host);
static void become_ordinary(void);
static void adopt_member_limits(void);

bool		pgraft_is_copy = false;

void
pgraft_detect_copy(void)
{
	Endpoint	endpoint;

	if (!is_copy(&endpoint))
		return;
	pgraft_is_copy = true;
	ereport(LOG,
			(errmsg("pgraft is inactive on this server because its data is a copy of member %d",
					pgraft_node_id),
			 errdetail("The member itself is at \"%s\", port %u.  This server is an ordinary one, but it does not archive WAL or run subscriptions.",
					   endpoint.host, endpoint.port),
			 errhint("To use this server permanently, remove \"pgraft\" from \"shared_preload_libraries\".  To create a member, run \"pgraftctl join\" with an empty directory.")));

	/* from now on the port is enough to know it */
	if (unlink(PGRAFT_MEMBER_FILE) != 0 && errno != ENOENT)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not remove file \"%s\": %m", PGRAFT_MEMBER_FILE)));
	become_ordinary();
}

static bool
is_copy(Endpoint *endpoint)
{
	char	   *directory = pgraft_storage_directory();
	bool		marked = pgraft_data_are_marked(PGRAFT_MEMBER_LINE, NULL);
	PgraftIdentity identity;
	PgraftError error;
	PgraftErrorCode code;
	PgraftIo	io;

	if (pgraft_data_are_marked(PGRAFT_JOINS_LINE, NULL) ||
		(!find_endpoint(psprintf("%s/" PGRAFT_ENDPOINTS_FILE, directory), endpoint) &&
		 !find_endpoint(PGRAFT_DATA_ENDPOINTS_FILE, endpoint)))
		return false;
	if (!marked)
		return endpoint->port != (unsigned int) PostPortNumber ||
			(pgraft_listen_address[0] == '\0' && !is_own_address(pgraft_address));
	if (endpoint->port == (unsigned int) PostPortNumber)
		return false;
	memset(&error, 0, sizeof(error));
	pgraft_io_posix(&io);
	code = pgraft_storage_read_identity(&io, directory, &identity, &error);
	return code == PGRAFT_ERR_NOT_FOUND || is_in_use(directory) ||
		(code == PGRAFT_ERR_CLONE &&
		 pgraft_probe_postgres(endpoint->host, endpoint->port, ANSWER_MS) == PGRAFT_PROBE_LISTENS);
}

bool
pgraft_data_are_marked(const char *words, uint64 *cluster_uid)
{
	char		line[MAX_LINE];
	char		found[MAX_LINE] = "";
	int			fd = open(PGRAFT_MEMBER_FILE, O_RDONLY | O_CLOEXEC);
	ssize_t		n;

	if (fd < 0)
		return false;
	n = read(fd, found, sizeof(found) - 1);
	close(fd);
	snprintf(line, sizeof(line), words, pgraft_node_id, pgraft_cluster_id);
	if (n <= 0 || strncmp(found, line, strlen(line)) != 0)
		return false;
	if (cluster_uid != NULL)
		*cluster_uid = strtoull(found + strlen(line), NULL, 16);
	return true;
}

/* Of the member that the settings name.  A member that the data do not know is a new one. */
static bool
find_endpoint(const char *path, Endpoint *endpoint)
{
	FILE	   *file = fopen(path, "r");
	char		line[MAX_LINE];
	bool		found = false;

	if (file == NULL)
		return false;
	if (fgets(line, sizeof(line), file) != NULL && strcmp(line, PGRAFT_ENDPOINTS_BEGIN) == 0)
		while (!found && fgets(line, sizeof(line), file) != NULL)
		{
			unsigned int id;
			int			at = 0;

			found = sscanf(line, "%u %u %n", &id, &endpoint->port, &at) == 2 && at > 0 &&
				id == (unsigned int) pgraft_node_id;
			line[strcspn(line, "\n")] = '\0';
			if (found)
				strlcpy(endpoint->host, line + at, sizeof(endpoint->host));
		}
	fclose(file);
	return found;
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

/* A member must be able to listen there.  A name that is not known now proves nothing. */
static bool
is_own_address(const char *host)
{
	struct addrinfo hints;
	struct addrinfo *list = NULL;
	struct addrinfo *one;
	bool		own = false;

	memset(&hints, 0, sizeof(hints));
	hints.ai_socktype = SOCK_STREAM;
	if (getaddrinfo(host, NULL, &hints, &list) != 0)
		return true;
	for (one = list; one != NULL && !own; one = one->ai_next)
	{
		int			fd = socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

		own = fd < 0 || bind(fd, one->ai_addr, one->ai_addrlen) == 0 || errno != EADDRNOTAVAIL;
		if (fd >= 0)
			close(fd);
	}
	freeaddrinfo(list);
	return own;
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
