/*-------------------------------------------------------------------------
 *
 * init.c
 *	  pgraftctl init: creates the first member of a cluster.
 *
 * A member connects to the PostgreSQL servers of other members with its own role
 * (cluster/objects.c).  The role's password is generated here and stored beside the data directory.
 *
 * The command can be retried after a failure.  It recognises finished steps and skips them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/init.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <locale.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "pgraft/claim.h"
#include "pgraft/copy.h"

#include "cli/cli.h"
#include "conf/conf.h"
#include "provision/provision.h"
#include "server/gate.h"
#include "util/spawn.h"

#define DEFAULT_WAL_MB 1024
#define LEAST_WAL_MB 32
#define DEBIAN_DATA "/var/lib/postgresql/"
#define DEBIAN_CONFIGURATION "/etc/postgresql/"

/* What initdb gets for a new database.  NULL and false leave its defaults. */
typedef struct NewDatabase
{
	const char *encoding;
	const char *locale;
	const char *locale_provider;
	const char *icu_locale;
	bool		checksums;
	bool		no_checksums;
} NewDatabase;

static int	run_init(CtlOptions *options);
static bool take_networks(CtlOptions *options, const char *value);
static bool take_members(CtlOptions *options, const char *value);
static int	init_member(CtlOptions *options, const NewDatabase *database);
static bool check_administrator(const CtlOptions *options);
static bool prepare(const CtlOptions *options, const NewDatabase *database, const char *name,
					CtlLocalMember *member);
static bool keep_old_store(const CtlOptions *options);
static bool default_to_majority(const char *directory);
static bool check_configuration(const char *directory);
static bool provide_member_file(const char *directory);
static bool check_directory(const CtlOptions *options, const CtlLocalMember *member);
static bool is_same_member(const CtlOptions *options, const CtlLocalMember *member);
static bool check_earlier_attempts(const CtlOptions *options, const char *name, CtlLocalMember *member);
static int	make_cluster(const CtlOptions *options, const char *name);
static bool make_cluster_directory(const CtlOptions *options, const NewDatabase *database);
static bool run_initdb(const CtlOptions *options, const NewDatabase *database, char *directory);
static int	add_database_options(char **argv, int n, const NewDatabase *database);
static int	largest_wal(const char *data_directory);
static char *administrator_passfile(const CtlOptions *options);
static char *administrator_login(const CtlOptions *options);
static bool prepare_database(const CtlOptions *options, const char *name, const CtlLocalMember *member);
static PGconn *wait_for_server(const CtlOptions *options, const char *conninfo);

static NewDatabase new_database;

static const CtlOption encoding_option = {
	.name = "encoding", .letter = 'E', .argument = "ENCODING",
	.text = "encoding of a new database (default: that of the locale, and UTF8 for the locale C)",
	.kind = CTL_VALUE_TEXT, .variable = &new_database.encoding
};

static const CtlOption locale_option = {
	.name = "locale", .argument = "LOCALE",
	.text = "locale of a new database (default: from the environment)",
	.kind = CTL_VALUE_TEXT, .variable = &new_database.locale
};

static const CtlOption locale_provider_option = {
	.name = "locale-provider", .argument = "NAME",
	.text = "`libc`, `icu`, or `builtin` (PostgreSQL 17 and later)",
	.kind = CTL_VALUE_TEXT, .variable = &new_database.locale_provider,
	.choices = "libc|icu|builtin"
};

static const CtlOption icu_locale_option = {
	.name = "icu-locale", .argument = "LOCALE",
	.text = "ICU locale of a new database",
	.kind = CTL_VALUE_TEXT, .variable = &new_database.icu_locale
};

static const CtlOption checksums_option = {
	.name = "data-checksums",
	.text = "use checksums on data pages (default in PostgreSQL 18 and later)",
	.kind = CTL_VALUE_FLAG, .variable = &new_database.checksums
};

static const CtlOption no_checksums_option = {
	.name = "no-data-checksums",
	.text = "do not use checksums on data pages",
	.kind = CTL_VALUE_FLAG, .variable = &new_database.no_checksums
};

static const CtlOption superuser_option = {
	.name = "username", .letter = 'U', .argument = "NAME",
	.text = "superuser to create",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, user)
};

static const CtlOption networks_option = {
	.name = "networks", .argument = "LIST",
	.text = "networks whose clients may log in with a password, such as `10.0.0.0/8,fd00::/8`, or `all` "
	"(default: only members, and the superuser from the machine's own networks)",
	.take = take_networks
};

static const CtlOption members_option = {
	.name = "members", .argument = "HOSTS",
	.text = "all future members; do not create a cluster if a server is running on one of these hosts, or if "
	"one does not answer",
	.take = take_members
};

static const CtlOption source_option = {
	.name = "source", .argument = "CONNINFO",
	.text = "create a standby cluster that follows these hosts, such as `host=a,b,c user=postgres`, or `archive`",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, source)
};

static const CtlOption with_option = {
	.name = "with", .argument = "COMMAND",
	.text = "with --source, restore a backup with a shell command instead of copying the source",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, with)
};

static const CtlOption allow_loss_option = {
	.name = "allow-data-loss",
	.text = "continue although the key-value store in restored data is damaged",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, allow_data_loss)
};

const CtlCommand ctl_cmd_init = {
	.name = "init",
	.group = CTL_GROUP_MEMBERS,
	.required = "-D DIR",
	.summary = "create the first member of a new cluster",
	.details = "Creates a database in `DIR`, or uses the database that `DIR` contains, and starts it as "
	"the first member and the primary.  Then prints the command that adds another member.  "
	"You can retry the command after a failure.\n"
	"The member has the number 1 by default.  Without `--password-file`, the superuser gets a"
	" random password.\n"
	"With `--source`, the member copies a database outside the cluster and follows it.  The cluster has no primary "
	"until `pgraftctl promote`.  `--password-file` then has the password of the user in `CONNINFO`.",
	.example = "init -D /srv/pg/data --address 10.0.0.1 --certificates /etc/pgraft",
	.see = "[what is checked of certificates](../deploy/certificates.md#what-is-checked), "
	"[standby clusters](../deploy/standby-cluster.md)",
	.options = {
		&ctl_opt_pgdata, CTL_OPTS_MEMBER, &ctl_opt_site, &ctl_opt_server_certificate,
		&ctl_opt_pg_port, &ctl_opt_socket_directory, &superuser_option,
		&ctl_opt_password_file, &networks_option, &members_option, &encoding_option, &locale_option,
		&locale_provider_option, &icu_locale_option,
		&checksums_option, &no_checksums_option, &source_option, &with_option,
		&allow_loss_option, &ctl_opt_no_start,
		&ctl_opt_timeout
	},
	.run = run_init
};

static int
run_init(CtlOptions *options)
{
	bool		describes_database = new_database.encoding != NULL || new_database.locale != NULL ||
		new_database.locale_provider != NULL || new_database.icu_locale != NULL || new_database.checksums ||
		new_database.no_checksums;

	if (!ctl_require_directory(&options->data_directory))
		return CTL_USAGE;
	if (new_database.checksums && new_database.no_checksums)
		return ctl_wrong_usage("options --data-checksums and --no-data-checksums cannot be used together");
	if (options->with != NULL && options->source == NULL)
		return ctl_wrong_usage("option --with needs --source");
	if (options->source != NULL && (describes_database || options->networks != NULL))
		return ctl_wrong_usage("a standby cluster has the encoding, locale, checksums and login rules of its source");
	if (ctl_has_data(options->data_directory) && describes_database)
		pg_log_warning("the existing database in \"%s\" keeps its encoding, locale and checksums", options->data_directory);
	if (options->node_id == 0)
		options->node_id = 1;
	if (options->cluster_id == NULL)
		options->cluster_id = "pgraft";
	return ctl_check_not_root() ? init_member(options, &new_database) : CTL_USAGE;
}

static bool
take_networks(CtlOptions *options, const char *value)
{
	options->networks = value;
	return ctl_check_networks(value);
}

static bool
take_members(CtlOptions *options, const char *value)
{
	options->members = ctl_host_conninfo(value);
	return true;
}

/* Creates the first member of a new cluster, or completes an earlier attempt.  Returns the exit code. */
static int
init_member(CtlOptions *options, const NewDatabase *database)
{
	CtlServerTls tls;
	CtlLocalMember member;
	bool		is_complete;
	char	   *name;
	int			code;

	if (!check_administrator(options))
		return CTL_USAGE;
	if (options->source != NULL)
		ctl_discard_half_restore(options->data_directory);
	ctl_exit_unless(ctl_admit_command(options->data_directory, PGRAFT_FOR_INIT, &member));
	tls = ctl_find_server_tls(ctl_member_spec(options), false, "");
	name = ctl_member_name(options);
	ctl_keep_port(options);
	options->binds_channel = ctl_needs_binding(ctl_member_spec(options), &tls);
	if (!ctl_check_new_name(options->data_directory, name) ||
		!check_directory(options, &member) ||
		!ctl_check_host(options, name, member.identity.node_id == 0 && !member.join.unfinished))
		return CTL_FAILED;
	is_complete = is_same_member(options, &member) && !member.join.unfinished &&
		ctl_is_configured(ctl_member_spec(options));
	if (!is_complete &&
		(!check_earlier_attempts(options, name, &member) ||
		 (options->source != NULL && !ctl_check_source_hosts(options, name, &member)) ||
		 !prepare(options, database, name, &member)))
		return CTL_FAILED;
	if (!is_complete || !options->no_start)
		ctl_exit_unless(ctl_start_member(member.directory, PGRAFT_FOR_INIT, NULL, options->timeout_seconds));
	code = is_complete ? CTL_OK : options->source == NULL ? make_cluster(options, name) :
		ctl_wait_until_relay(options, name) ? CTL_OK : CTL_FAILED;
	if (code == CTL_FAILED && ctl_stop_server(options->data_directory) == CTL_OK)
		pg_log_info("the server in \"%s\" was stopped; to continue, retry the command, with the same or other options",
					options->data_directory);
	if (code != CTL_OK ||
		!ctl_record_progress(ctl_member_spec(options), administrator_login(options), true) ||
		(options->no_start && !is_complete && ctl_stop_server(options->data_directory) != CTL_OK))
		return CTL_FAILED;
	printf(is_complete ? "Member %d (\"%s\") of cluster \"%s\" already exists, on port %d.\n" :
		   options->source != NULL ? "Member %d (\"%s\") is the relay of standby cluster \"%s\", on port %d.\n" :
		   "Member %d (\"%s\") is the primary of cluster \"%s\", on port %d.\n",
		   options->node_id, name, options->cluster_id, options->postgres_port);
	if (options->members == NULL)
		ctl_print_next(options, administrator_login(options));
	return CTL_OK;
}

/* PostgreSQL lets no role with these characters own an extension, and initdb makes one. */
static bool
check_administrator(const CtlOptions *options)
{
	if (options->user == NULL || strpbrk(options->user, "\"$'\\") == NULL ||
		ctl_has_data(options->data_directory))
		return true;
	pg_log_error("the name of the first superuser must not contain a quote, \"$\" or a backslash: %s", options->user);
	pg_log_error_hint("Create the database with another name, and create this role with CREATE ROLE.");
	return false;
}

/*
 * A database that is ready to become the first member.  A supervisor that waits for it
 * leaves the directory alone until this process has ended.
 */
static bool
prepare(const CtlOptions *options, const NewDatabase *database, const char *name, CtlLocalMember *member)
{
	if (!ctl_make_parent(options->data_directory) || !ctl_lock_supervisor(options->data_directory) ||
		!ctl_check_no_member_runs(options->members) ||
		!ctl_prepare_member(options->data_directory, PGRAFT_FOR_INIT, member))
		return false;

	/* of the cluster that a restored backup comes from */
	(void) unlink(ctl_paths(options->data_directory)->endpoints);
	return
		ctl_record_progress(ctl_member_spec(options), administrator_login(options), false) &&
		(options->source != NULL ? ctl_prepare_standby_cluster(options, name, member) :
		 make_cluster_directory(options, database)) &&
		ctl_flush_data(options->data_directory) && default_to_majority(options->data_directory) &&
		ctl_configure_server(ctl_member_spec(options)) &&
		(options->source != NULL ||
		 (prepare_database(options, name, member) &&
		  (member->identity.node_id != 0 || keep_old_store(options))));
}

/*
 * Makes the dump of data that another tool has restored.  Until that is loaded, the mirror must stay the old
 * cluster's, or a second "init" would make a dump of the empty store.
 */
static bool
keep_old_store(const CtlOptions *options)
{
	const char *directory = options->data_directory;

	return ctl_staged_dump(directory) != CTL_DUMP_NOT_STAGED ||
		(ctl_extract_mirror(directory, options->allow_data_loss) &&
		 (!ctl_exists(directory, CTL_DUMP_FILE) || ctl_hold_mirror(directory)));
}

/*
 * Unless the database has a value, as the backup of a cluster does.  Members that join copy
 * postgresql.conf, and each other way to set the value overrides this line.
 */
static bool
default_to_majority(const char *directory)
{
	return ctl_read_setting(directory, "pgraft.synchronous_standbys") != NULL ||
		ctl_add_settings(ctl_main_file(directory), "pgraft.synchronous_standbys = majority");
}

/* Some packagers keep it elsewhere.  Every member needs it in the data directory. */
static bool
check_configuration(const char *directory)
{
	char	   *packaged = "the directory that has it";

	if (!ctl_exists(directory, CTL_CONTROL_FILE))
		return true;

	/* otherwise pgraft.conf would override the values that could not be read */
	if (ctl_exists(directory, "postgresql.conf"))
		return provide_member_file(directory) && ctl_check_readable(directory);
	if (strncmp(directory, DEBIAN_DATA, strlen(DEBIAN_DATA)) == 0)
		packaged = psprintf("\"" DEBIAN_CONFIGURATION "%s\"", directory + strlen(DEBIAN_DATA));
	pg_log_error("the database in \"%s\" has its configuration elsewhere", directory);
	pg_log_error_hint("Copy all files from %s to \"%s\".  In the copy of \"postgresql.conf\", remove \"data_directory\", \"hba_file\" and \"ident_file\".  Then retry the command.",
					  packaged, directory);
	return false;
}

/* Somebody may have deleted the old member's file from a backup, but not the line that includes it. */
static bool
provide_member_file(const char *directory)
{
	CtlConfiguration configuration = {0};

	ctl_read_configuration(directory, &configuration);
	return !configuration.includes_member || access(ctl_member_file(directory), F_OK) == 0 ||
		ctl_write_file(ctl_member_file(directory), "", 0600);
}

static bool
check_directory(const CtlOptions *options, const CtlLocalMember *member)
{
	/* an earlier call may have filled the empty directory of a Debian cluster */
	bool		continues_outside = member->join.unfinished &&
		ctl_is_configured_outside(options->data_directory);

	if ((!continues_outside && !check_configuration(options->data_directory)) ||
		!ctl_check_libraries(options->data_directory))
		return false;
	if (ctl_has_data(options->data_directory) || ctl_is_free(options->data_directory))
		return true;
	return ctl_fail("directory \"%s\" is neither empty nor a data directory", options->data_directory);
}

/* Returns whether the directory has the data and the identity of the member in the options. */
static bool
is_same_member(const CtlOptions *options, const CtlLocalMember *member)
{
	return member->identity.node_id == options->node_id && !member->facts.has[PGRAFT_HAS_NO_DATA] &&
		strcmp(member->identity.cluster_id, options->cluster_id) == 0;
}

/*
 * Whether this can become the first member.  What an unfinished call left is stopped, and
 * set aside when it does not fit; a member that others may count on is left alone.
 */
static bool
check_earlier_attempts(const CtlOptions *options, const char *name, CtlLocalMember *member)
{
	const char *directory = options->data_directory;
	bool		has_data = ctl_has_data(directory);
	bool		running = ctl_server_is_running(directory);
	bool		same = is_same_member(options, member);

	/* the port is free for callers only after that server has stopped */
	if (member->join.unfinished && (member->identity.node_id == 0 || ctl_is_alone(&member->identity)))
		return (!running || ctl_stop_server(directory) == CTL_OK) &&
			(same || member->identity.node_id == 0 || ctl_set_aside(&member->identity)) &&
			(same || ctl_check_members_port(options, name, true));
	if (member->identity.node_id == 0 && !running)
		return true;
	if (member->identity.node_id == 0)
	{
		pg_log_error("the server in \"%s\" is running", directory);
		pg_log_error_detail("\"pgraftctl adopt\" makes a running database a member, and keeps its settings.");
		pg_log_error_hint("Stop the server with \"pg_ctl stop -D %s\", and retry the command, which changes the settings and starts the server again.", ctl_shell_word(directory));
	}
	else if (same)
	{
		pg_log_error("the server in \"%s\" is member %d of cluster \"%s\" already, with other settings",
					 directory, member->identity.node_id, member->identity.cluster_id);
		pg_log_error_hint("Change the settings in \"%s/pgraft.conf\", and restart the server.", directory);
	}
	else
	{
		pg_log_error("directory \"%s\" has the state of member %d of cluster \"%s\"", member->identity.directory, member->identity.node_id,
					 member->identity.cluster_id);
		if (has_data)
			pg_log_error_hint("To create a new cluster from this database, stop its server, and remove \"%s\" and \"%s/pg_replslot/pgraft.member\".",
							  member->identity.directory, directory);
		else
			pg_log_error_hint("If the data of this member was lost, \"pgraftctl join\" copies it from the primary.  To create a new cluster, remove \"%s\".",
							  member->identity.directory);
	}
	return false;
}

/* Exit code. */
static int
make_cluster(const CtlOptions *options, const char *name)
{
	PGconn	   *connection = wait_for_server(options, ctl_local_conninfo(options));
	const char *limit = psprintf("%d", (int) CTL_SECONDS(options->timeout_seconds));
	int			code = CTL_OK;

	if (connection == NULL)
		return CTL_FAILED;

	/* a slow disk can need longer than a request may take to create the log */
	pg_free(ctl_value(ctl_query(connection, "SELECT pgraft_init() FROM set_config('pgraft.request_timeout', $1, true)",
								1, &limit, &code)));
	if (code == CTL_OK &&
		!ctl_wait_until(connection, "SELECT pgraft_is_primary()", options->timeout_seconds,
						"this server to become the primary"))
		code = CTL_FAILED;

	/* an unfinished call may have begun with another name or address */
	if (code == CTL_OK)
		code = ctl_move_member(options, name, connection);
	if (code == CTL_OK && !ctl_has_role(options->data_directory, name))
	{
		ctl_forget_old_role(options, name, connection);
		code = ctl_make_role(connection, options->data_directory, name) ? CTL_OK : CTL_FAILED;
	}
	PQfinish(connection);
	return code;
}

/*
 * Unless there is a database.  It is made in a subdirectory, as a copy is (datadir/copy.c): so what
 * an interruption leaves is either nothing or whole, and a mount point will do.
 */
static bool
make_cluster_directory(const CtlOptions *options, const NewDatabase *database)
{
	const char *directory = options->data_directory;
	char	   *half = ctl_half_copy(directory);
	char	   *consensus_directory = pgraft_own_path(directory, "pgraft");

	if (ctl_has_data(directory))
		return true;
	if (!ctl_make_directory(directory, pg_dir_create_mode))
		return false;
	printf("Creating a database in \"%s\" ...\n", directory);

	/*
	 * initdb makes max_wal_size smaller with the segments.  So it does with
	 * min_wal_size, which is right: a promotion renames every segment that
	 * was kept for later.
	 */
	return run_initdb(options, database, half) &&
		ctl_admit_clients(ctl_member_spec(options), half, ctl_superuser(options)) &&
		ctl_add_settings(psprintf("%s/postgresql.conf", half),
						 psprintf("max_wal_size = %dMB", largest_wal(directory))) &&
		ctl_write_file(psprintf("%s/" PGRAFT_EMPTY_FILE, half), "", 0600) &&
		ctl_flush_data(half) && ctl_accept_copy(directory, consensus_directory) &&
		ctl_set_data_directory_mode(directory);
}

static bool
run_initdb(const CtlOptions *options, const NewDatabase *database, char *directory)
{
	char	   *argv[24];
	char	   *password = psprintf("%s.password", options->data_directory);
	const char *text = options->password != NULL ? options->password : ctl_random_password();
	int			n = 0;
	bool		made;

	argv[n++] = ctl_find_program("initdb");
	argv[n++] = "-D";
	argv[n++] = directory;
	argv[n++] = "--no-sync";
	argv[n++] = "--auth-host=scram-sha-256";
	argv[n++] = "--auth-local=peer";

	/*
	 * A promotion copies the last segment, and each standby receives it
	 * again, before the next commit can be acknowledged: with segments of 16
	 * MB that is the longest part of a failover.
	 */
	argv[n++] = "--wal-segsize=4";
	n = add_database_options(argv, n, database);
	argv[n++] = psprintf("--username=%s", ctl_superuser(options));
	argv[n++] = psprintf("--pwfile=%s", password);
	argv[n] = NULL;
	made = ctl_write_file(password, text, 0600) && ctl_run_quietly(argv, CTL_STEP) == 0;
	if (!made)
		pg_log_error("could not create a database in \"%s\"", options->data_directory);
	return ctl_remove_file(password) && made &&
		ctl_write_file(administrator_passfile(options),
					   ctl_passfile_line(ctl_superuser(options), text), 0600);
}

static int
add_database_options(char **argv, int n, const NewDatabase *database)
{
	if (database->encoding != NULL && database->encoding[0] != '\0')
		argv[n++] = psprintf("--encoding=%s", database->encoding);
	else if (ctl_implies_sql_ascii(database->locale))
		argv[n++] = "--encoding=UTF8";
	if (database->locale != NULL)
		argv[n++] = psprintf("--locale=%s", database->locale);
	if (database->locale_provider != NULL)
		argv[n++] = psprintf("--locale-provider=%s", database->locale_provider);
	if (database->icu_locale != NULL)
		argv[n++] = psprintf("--icu-locale=%s", database->icu_locale);
	if (database->checksums)
		argv[n++] = "--data-checksums";

	/* before PostgreSQL 18 this is the default, and initdb lacks the option */
	if (database->no_checksums && strtol(PG_MAJORVERSION, NULL, 10) >= 18)
		argv[n++] = "--no-data-checksums";
	return n;
}

/*
 * In MB: PostgreSQL's default where an eighth of the disk is as much.  So much WAL is
 * there between two checkpoints, whatever slots hold.
 */
static int
largest_wal(const char *data_directory)
{
	uint64		bytes;

	if (!ctl_free_space(ctl_paths(data_directory)->wal, &bytes) && !ctl_free_space(data_directory, &bytes))
		return DEFAULT_WAL_MB;
	return (int) Min(Max(bytes / 8 / MEGABYTE, LEAST_WAL_MB), DEFAULT_WAL_MB);
}

static char *
administrator_passfile(const CtlOptions *options)
{
	return pgraft_own_path(options->data_directory, "superuser.pgpass");
}

/* A part of a connection string.  Of an existing database we do not know the password. */
static char *
administrator_login(const CtlOptions *options)
{
	PQExpBuffer login = createPQExpBuffer();
	const char *user = options->source != NULL && options->user == NULL ? ctl_option_of(options->source, "user") : NULL;

	ctl_append_option(login, "user", user != NULL ? user : ctl_superuser(options));
	if ((!ctl_has_data(options->data_directory) && options->source == NULL) ||
		access(administrator_passfile(options), F_OK) == 0)
		ctl_append_option(login, "passfile", administrator_passfile(options));
	return login->data;
}

/*
 * A server in HA mode is read-only until its cluster has made it the primary,
 * so the extension is created before it takes part in one.
 */
static bool
prepare_database(const CtlOptions *options, const char *name, const CtlLocalMember *member)
{
	static const char *const apart[] = {
		"pgraft.node_id=0", "pgraft.mode=consensus", "listen_addresses=", NULL
	};
	PGconn	   *connection;
	bool		good;

	/* each start in HA mode leaves that file, and comes after this */
	if (member->identity.node_id != 0 || ctl_exists(options->data_directory, "standby.signal"))
		return true;
	if (!ctl_start_member(options->data_directory, PGRAFT_FOR_INIT, apart, options->timeout_seconds))
		return false;
	connection = wait_for_server(options, ctl_local_conninfo(options));
	good = connection != NULL &&
		ctl_make_objects(connection, options->data_directory, name);
	PQfinish(connection);
	return ctl_stop_server(options->data_directory) == CTL_OK && good;
}

static PGconn *
wait_for_server(const CtlOptions *options, const char *conninfo)
{
	CtlWait		wait = ctl_begin_wait("the server to accept connections",
									  CTL_SECONDS(options->timeout_seconds), CTL_FAST_POLL_MS);

	while (ctl_ping(conninfo) != PQPING_OK)
	{
		if (!ctl_keep_waiting(&wait))
		{
			pg_log_error("the server in \"%s\" does not accept connections",
						 options->data_directory);
			pg_log_error_hint("See the server log \"%s\".", ctl_server_log(options->data_directory));
			return NULL;
		}
	}
	return ctl_connect_string(conninfo);
}
