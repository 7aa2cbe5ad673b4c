/*-------------------------------------------------------------------------
 *
 * plan.c
 *	  Checks whether a server can be upgraded, and prints what will happen.
 *
 * The checks that need the new programs are in new_database.c and settings.c, with a new
 * database in the work directory.  Nothing else changes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/plan.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/version.h"

#include "cluster/cluster.h"
#include "conf/conf.h"
#include "datadir/datadir.h"
#include "server/server.h"
#include "upgrade/upgrade.h"

#define CATALOG_INODES 320		/* of one database */
#define CATALOG_MB 16			/* of each database, at least */
#define SPARE_MB 64

/* what a shell interprets between double quotes */
#define SHELL_CHARACTERS "$`\"\\"

static void check_programs(CtlUpgrade *upgrade);
static char *major_of(const char *bindir);
static void choose_directories(const CtlOptions *options, CtlUpgrade *upgrade);
static void choose_wal(CtlUpgrade *upgrade);
static char *beside(const CtlUpgrade *upgrade, const char *directory);
static char *with_major(const CtlUpgrade *upgrade, const char *path);
static void check_directories(const CtlUpgrade *upgrade);
static bool check_names(const CtlUpgrade *upgrade);
static bool check_members(PGconn *connection);
static bool check_space(const CtlUpgrade *upgrade, PGconn *connection);
static CtlSize size_of_copy(const CtlUpgrade *upgrade, uint64 bytes);
static bool check_free_space(const CtlUpgrade *upgrade, CtlSize size);
static void print_plan(const CtlUpgrade *upgrade, PGconn *connection);

void
ctl_plan_directories(const CtlOptions *options, CtlUpgrade *upgrade)
{
	char	   *version;

	upgrade->bindir = ctl_absolute_path(options->to);
	upgrade->old_bindir = ctl_find_program("postgres");
	if (!is_absolute_path(upgrade->old_bindir))
	{
		pg_log_error("could not find the programs of the current PostgreSQL");
		pg_log_error_hint("Use the pgraftctl from the same directory.");
		exit(CTL_FAILED);
	}
	get_parent_directory(upgrade->old_bindir);
	ctl_exit_unless(ctl_read_file(ctl_paths(upgrade->directory)->version_file, &version));
	upgrade->old_major = pnstrdup(version, strcspn(version, "\n"));
	upgrade->mode = pg_strdup(options->transfer != NULL ? options->transfer : "link");
	check_programs(upgrade);
	choose_directories(options, upgrade);
	choose_wal(upgrade);
	check_directories(upgrade);
}

/* ----------------------------------------------------------------
 * Programs
 * ----------------------------------------------------------------
 */

static void
check_programs(CtlUpgrade *upgrade)
{
	static const char *const names[] = {"postgres", "initdb", "pg_upgrade", "pg_resetwal", "pgraftctl"};
	char	   *version[] = {NULL, "--version", NULL};
	char	   *own = psprintf("pgraftctl (pgraft) %s\n", PGRAFT_VERSION);
	char	   *found;

	for (size_t i = 0; i < lengthof(names); i++)
		if (access(ctl_program_of(upgrade->bindir, names[i]), X_OK) != 0)
		{
			pg_log_error("there is no program \"%s\" in \"%s\"", names[i], upgrade->bindir);
			pg_log_error_hint(strcmp(names[i], "pgraftctl") != 0 ?
							  "Name the directory with the programs of the new PostgreSQL, for example --to /usr/lib/postgresql/17/bin." :
							  "Install pgraft for the new PostgreSQL: install its package, or run \"make install\" with PG_CONFIG set to its pg_config.");
			exit(CTL_FAILED);
		}
	upgrade->major = major_of(upgrade->bindir);
	if (upgrade->major == NULL || strtol(upgrade->major, NULL, 10) < strtol(upgrade->old_major, NULL, 10))
		pg_fatal("the server in \"%s\" runs PostgreSQL %s, and \"%s\" has PostgreSQL %s", upgrade->directory,
				 upgrade->old_major, upgrade->bindir, upgrade->major != NULL ? upgrade->major : "of an unknown version");
	if (strcmp(upgrade->major, upgrade->old_major) == 0)
	{
		pg_log_warning("the server runs PostgreSQL %s already", upgrade->major);
		pg_log_warning_hint("A minor upgrade needs only \"pgraftctl restart --rolling\".");
	}
	version[0] = ctl_program_of(upgrade->bindir, "pgraftctl");
	found = ctl_capture(version);
	if (found != NULL && strcmp(found, own) == 0)
		return;
	pg_log_error("pgraft for PostgreSQL %s has a different version than this pgraftctl: %s", upgrade->major,
				 found != NULL ? found : "unknown");
	pg_log_error_hint("Install pgraft " PGRAFT_VERSION " for both.  Upgrade pgraft itself before or after PostgreSQL.");
	exit(CTL_FAILED);
}

/* postgres (PostgreSQL) 17.5 (Debian 17.5-1) */
static char *
major_of(const char *bindir)
{
	char	   *argv[] = {ctl_program_of(bindir, "postgres"), "--version", NULL};
	char	   *text = ctl_capture(argv);
	char	   *number = text != NULL ? strstr(text, "(PostgreSQL) ") : NULL;

	if (number == NULL)
		return NULL;
	number += strlen("(PostgreSQL) ");
	return pnstrdup(number, strspn(number, "0123456789"));
}

/* ----------------------------------------------------------------
 * Directories
 * ----------------------------------------------------------------
 */

static void
choose_directories(const CtlOptions *options, CtlUpgrade *upgrade)
{
	char	   *configuration = ctl_parent(ctl_main_file(upgrade->directory));
	char	   *packaged = ctl_packaged_directory();

	upgrade->new_directory = options->new_data != NULL ? pg_strdup(options->new_data) :
		beside(upgrade, upgrade->directory);
	upgrade->work = psprintf("%s.upgrade-work", upgrade->new_directory);
	upgrade->configuration = upgrade->new_configuration = pg_strdup("");
	if (strcmp(configuration, upgrade->directory) != 0)
	{
		upgrade->configuration = configuration;
		upgrade->new_configuration = with_major(upgrade, configuration);
		if (strncmp(configuration, packaged, strlen(packaged)) != 0 ||
			strcmp(upgrade->new_configuration, configuration) == 0)
		{
			pg_log_error("the configuration of this server is in \"%s\"", configuration);
			pg_log_error_hint("Move its files to \"%s\", and restart the server without options that name them.", upgrade->directory);
			exit(CTL_FAILED);
		}
	}
	upgrade->consensus = ctl_consensus_directory(upgrade->directory);
	upgrade->new_consensus = ctl_with_new_paths(upgrade, upgrade->consensus);

	/* a unit without the version in its name would start the old server */
	upgrade->old_unit =
		pg_strdup(ctl_find_manager(upgrade->directory, ctl_server_pid(upgrade->directory)).unit);
	upgrade->unit = with_major(upgrade, upgrade->old_unit);
	if (strcmp(upgrade->unit, upgrade->old_unit) == 0)
		upgrade->unit = pg_strdup("");
}

/* WAL that has a directory of its own stays on that disk. */
static void
choose_wal(CtlUpgrade *upgrade)
{
	const char *link = ctl_paths(upgrade->directory)->wal;
	char		wal[PATH_MAX];
	char		data[PATH_MAX];
	struct stat old;
	struct stat status;
	char	   *ancestor;

	if (realpath(link, wal) == NULL || realpath(upgrade->directory, data) == NULL ||
		stat(wal, &old) != 0 || stat(data, &status) != 0)
		pg_fatal("could not open directory \"%s\": %m", link);
	if (!path_is_prefix_of_path(data, wal))
	{
		upgrade->new_wal = beside(upgrade, wal);
		ancestor = pg_strdup(upgrade->new_wal);
		while (stat(ancestor, &status) != 0 && strlen(ancestor) > 1)
			get_parent_directory(ancestor);
	}
	if (status.st_dev == old.st_dev)
		return;
	pg_log_error("there is no place for the new WAL next to \"%s\" on the same file system", wal);
	pg_log_error_hint("Stop the server, move its WAL into a subdirectory of that file system, and make \"%s\" a link to it.", link);
	exit(CTL_FAILED);
}

/* /var/lib/postgresql/15/main -> /var/lib/postgresql/17/main, and /srv/data -> /srv/data-17 */
static char *
beside(const CtlUpgrade *upgrade, const char *directory)
{
	char	   *path = with_major(upgrade, directory);

	return strcmp(path, directory) != 0 ? path : psprintf("%s-%s", directory, upgrade->major);
}

static char *
with_major(const CtlUpgrade *upgrade, const char *path)
{
	return ctl_with_major(path, upgrade->old_major, upgrade->major);
}

/* The consensus directory and the data are moved by renaming them. */
static void
check_directories(const CtlUpgrade *upgrade)
{
	char	   *parent = ctl_parent(upgrade->new_directory);
	struct stat status;
	struct stat state;

	/* the path replaces the old one in settings, with the quotes of that one */
	for (const char *c = " \t#'\\"; *c != '\0'; c++)
		if (strchr(upgrade->new_directory, *c) != NULL && strchr(upgrade->directory, *c) == NULL)
		{
			pg_log_error("the path \"%s\" cannot replace the old one in the settings", upgrade->new_directory);
			pg_log_error_hint("Give --new-data a path without spaces, single quotes, backslashes and \"#\".");
			exit(CTL_FAILED);
		}
	if (!ctl_directory_is_empty(upgrade->new_directory) ||
		(upgrade->new_configuration[0] != '\0' && !ctl_directory_is_empty(upgrade->new_configuration)))
	{
		pg_log_error("\"%s\" already exists", ctl_directory_is_empty(upgrade->new_directory) ?
					 upgrade->new_configuration : upgrade->new_directory);
		if (access(psprintf("%s.old", ctl_paths(upgrade->new_directory)->control_file), F_OK) == 0)
			pg_log_error_detail("An earlier upgrade has left it.  It can be removed if you no longer need its data.");
		pg_log_error_hint(upgrade->new_configuration[0] != '\0' ?
						  "If this is the empty cluster that Debian's package has created, remove it with \"pg_dropcluster --stop %s %s\"." :
						  "Name another directory for PostgreSQL %s with --new-data.",
						  upgrade->major, last_dir_separator(upgrade->new_directory) + 1);
		exit(CTL_FAILED);
	}
	ctl_exit_unless(ctl_make_parent(upgrade->new_directory));
	if (stat(parent, &status) != 0 || access(parent, W_OK | X_OK) != 0)
		pg_fatal("cannot write to directory \"%s\": %m", parent);
	if (strcmp(upgrade->consensus, upgrade->new_consensus) == 0 || stat(upgrade->consensus, &state) != 0 ||
		state.st_dev == status.st_dev)
		return;
	pg_log_error("\"%s\" is on a different file system than \"%s\"", parent, upgrade->consensus);
	pg_log_error_hint("Name a directory on the same file system with --new-data.");
	exit(CTL_FAILED);
}

/* ----------------------------------------------------------------
 * What the primary says
 * ----------------------------------------------------------------
 */

bool
ctl_plan_upgrade(CtlUpgrade *upgrade, PGconn *connection)
{
	char	   *passwords = pgraft_own_path(upgrade->directory, "superuser.pgpass");
	const char *directories;

	if (!ctl_check_superuser(connection))
		return false;
	upgrade->user = ctl_value_or_empty(ctl_query(connection, "SELECT rolname FROM pg_catalog.pg_roles WHERE oid = 10", 0, NULL, NULL));
	directories = ctl_value_or_empty(ctl_query(connection, "SHOW unix_socket_directories", 0, NULL, NULL));
	upgrade->sockets = ctl_conf_next_directory(&directories);
	if (upgrade->sockets[0] != '/' || strpbrk(upgrade->sockets, SHELL_CHARACTERS "', ") != NULL)
		upgrade->sockets = pg_strdup("/tmp");
	if (access(passwords, R_OK) == 0)
		(void) setenv("PGPASSFILE", passwords, 0);
	print_plan(upgrade, connection);
	return check_names(upgrade) && check_members(connection) && check_space(upgrade, connection);
}

/* pg_upgrade passes these paths to a shell. */
static bool
check_names(const CtlUpgrade *upgrade)
{
	const char *paths[] = {
		upgrade->directory, upgrade->configuration, upgrade->new_directory,
		upgrade->old_bindir, upgrade->bindir
	};

	for (size_t i = 0; i < lengthof(paths); i++)
		if (strpbrk(paths[i], SHELL_CHARACTERS) != NULL)
		{
			pg_log_error("pg_upgrade would let a shell interpret the name \"%s\"", paths[i]);
			pg_log_error_hint("Use a directory whose path has none of these characters: %s", SHELL_CHARACTERS);
			return false;
		}
	return true;
}

static bool
check_members(PGconn *connection)
{
	PGresult   *row = ctl_query(connection, "SELECT (SELECT pg_catalog.string_agg(name, ', ') FROM pg_stat_pgraft_members WHERE health = 'unreachable'),"
								" (SELECT pg_catalog.string_agg(name || ' (' || state || ')', ', ') FROM pgraft_ha_members()"
								" WHERE role <> 'primary' AND state <> 'streaming')", 0, NULL, NULL);
	const char *absent;
	const char *behind;

	if (row == NULL)
		return false;
	absent = PQgetvalue(row, 0, 0);
	behind = PQgetvalue(row, 0, 1);
	if (absent[0] == '\0' && behind[0] == '\0')
		return true;
	if (absent[0] != '\0')
		pg_log_error("these members do not answer: %s", absent);
	else
		pg_log_error("these members do not stream from the primary: %s", behind);
	pg_log_error_hint("\"pgraftctl status\" says how to repair them.  A member that is permanently lost can be removed with \"pgraftctl remove\".");
	return false;
}

/* With links the new database needs space for its catalogs only. */
static bool
check_space(const CtlUpgrade *upgrade, PGconn *connection)
{
	char	   *databases = ctl_value(ctl_query(connection, "SELECT count(*) FROM pg_catalog.pg_database", 0, NULL, NULL));

	/* the kit has the catalogs once more */
	uint64		catalogs = databases != NULL ? strtou64(databases, NULL, 10) * 2 : 0;
	uint64		bytes = catalogs * CATALOG_MB * MEGABYTE;
	CtlSize		linked = {bytes, bytes, catalogs * CATALOG_INODES};

	return databases != NULL &&
		check_free_space(upgrade, strcmp(upgrade->mode, "copy") != 0 ? linked :
						 size_of_copy(upgrade, ctl_data_megabytes(connection) * MEGABYTE));
}

uint64
ctl_data_megabytes(PGconn *connection)
{
	return strtou64(ctl_value_or_empty(ctl_query(connection, "SELECT sum(pg_catalog.pg_database_size(oid))::bigint / 1048576"
												 " FROM pg_catalog.pg_database", 0, NULL, NULL)), NULL, 10);
}

uint64
ctl_system_identifier(PGconn *connection)
{
	return strtou64(ctl_value_or_empty(ctl_try_query(connection, "SHOW pgraft.system_identifier", 0, NULL, CTL_LONG_SECONDS)), NULL, 10);
}

/* The old data stays until the operator removes it.  The copy will be about as large. */
bool
ctl_check_space_for_copy(const CtlUpgrade *upgrade)
{
	return check_free_space(upgrade, size_of_copy(upgrade, 0));
}

/* Returns the room for a copy of the tables, which has so many bytes unless that is 0. */
static CtlSize
size_of_copy(const CtlUpgrade *upgrade, uint64 bytes)
{
	return ctl_size_of_copy(CTL_WORDS(psprintf("%s/base/.", upgrade->directory)), bytes,
							ctl_parent(upgrade->new_directory));
}

static bool
check_free_space(const CtlUpgrade *upgrade, CtlSize size)
{
	uint64		needed = size.most / MEGABYTE + SPARE_MB;
	char	   *parent = ctl_parent(upgrade->new_directory);
	PgraftRoom	room;

	if (!pgraft_measure_room(parent, &room))
		return ctl_fail("could not read the free space of \"%s\": %m", parent);
	if (room.free_bytes / MEGABYTE >= needed && room.free_inodes >= size.inodes)
		return true;
	pg_log_error("the new database does not fit into \"%s\"", parent);
	if (room.free_inodes < size.inodes)
		pg_log_error_detail("It needs " UINT64_FORMAT " inodes, and " UINT64_FORMAT " are free.", size.inodes,
							room.free_inodes);
	else
		pg_log_error_detail("It needs " UINT64_FORMAT " MB, and " UINT64_FORMAT " MB are free.", needed,
							room.free_bytes / MEGABYTE);
	return false;
}

static void
print_plan(const CtlUpgrade *upgrade, PGconn *connection)
{
	printf("The server in \"%s\" runs PostgreSQL %s, and is the primary.\n", upgrade->directory, ctl_value_or_empty(ctl_query(connection, "SHOW server_version", 0, NULL, NULL)));
	printf("It will run PostgreSQL %s, with the same port, settings, roles and membership:\n\n", upgrade->major);
	printf("  programs          %s\n  data directory    %s\n", upgrade->bindir, upgrade->new_directory);
	if (upgrade->new_configuration[0] != '\0')
		printf("  configuration     %s\n", upgrade->new_configuration);
	if (upgrade->new_wal != NULL)
		printf("  WAL               %s\n", upgrade->new_wal);
	printf("  data files        pg_upgrade --%s\n\n", upgrade->mode);
	printf("The server is stopped for as long as pg_upgrade takes.  The cluster is paused meanwhile: no standby takes over,\n"
		   "and the standbys continue to answer queries.  Writers of a proxy and all clients of a pooler wait, until their timeouts.\n");
	printf("Until the new server is the primary, everything can be undone.%s\n", strcmp(upgrade->mode, "link") == 0 ?
		   "  After that the old data directory can no longer be used." : "");
	printf("\npg_upgrade does not carry over:\n\n  %s, which this command collects again\n",
		   ctl_keeps_statistics(upgrade) ? "extended planner statistics" : "planner statistics");
	printf("  the counters in the views pg_stat_*, which start at zero\n");
	if (strcmp(ctl_value_or_empty(ctl_query(connection, "SHOW track_commit_timestamp", 0, NULL, NULL)), "on") == 0)
		printf("  the commit timestamps of earlier transactions\n");
	ctl_progress("  files that were added to the old programs, such as dictionaries for text search\n\n");
}
