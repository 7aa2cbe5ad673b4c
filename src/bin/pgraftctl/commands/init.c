/*-------------------------------------------------------------------------
 *
 * init.c
 *	  pgraftctl init: create the first member of a new cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/init.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/parser.h"
#include "commands/commands.h"
#include "datadir/copy.h"
#include "datadir/hba_file.h"
#include "operations/init.h"
#include "server/locate.h"

static int	run(CtlOptions *options);
static bool take_networks(CtlOptions *options, const char *value);
static bool take_members(CtlOptions *options, const char *value);

static CtlNewDatabase database;

static const CtlOption encoding = {
	.name = "encoding", .letter = 'E', .argument = "ENCODING",
	.text = "encoding of a new database (default: that of the locale, and UTF8 for the locale C)",
	.kind = CTL_VALUE_TEXT, .variable = &database.encoding, .is_newer = true
};

static const CtlOption locale = {
	.name = "locale", .argument = "LOCALE",
	.text = "locale of a new database (default: from the environment)",
	.kind = CTL_VALUE_TEXT, .variable = &database.locale, .is_newer = true
};

static const CtlOption locale_provider = {
	.name = "locale-provider", .argument = "NAME",
	.text = "`libc`, `icu`, or from PostgreSQL 17 on `builtin`",
	.kind = CTL_VALUE_TEXT, .variable = &database.locale_provider,
	.choices = "libc|icu|builtin", .is_newer = true
};

static const CtlOption icu_locale = {
	.name = "icu-locale", .argument = "LOCALE",
	.text = "ICU locale of a new database",
	.kind = CTL_VALUE_TEXT, .variable = &database.icu_locale, .is_newer = true
};

static const CtlOption checksums = {
	.name = "data-checksums",
	.text = "use checksums on data pages (default from PostgreSQL 18 on)",
	.kind = CTL_VALUE_FLAG, .variable = &database.checksums, .is_newer = true
};

static const CtlOption no_checksums = {
	.name = "no-data-checksums",
	.text = "use no checksums on data pages",
	.kind = CTL_VALUE_FLAG, .variable = &database.no_checksums, .is_newer = true
};

static const CtlOption superuser = {
	.name = "username", .letter = 'U', .argument = "NAME",
	.text = "superuser to create",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, user)
};

static const CtlOption networks = {
	.name = "networks", .argument = "LIST",
	.text = "networks whose clients may log in with a password, such as `10.0.0.0/8,fd00::/8`, or `all` "
	"(default: only members, and the superuser from the machine's own networks)",
	.take = take_networks
};

static const CtlOption members = {
	.name = "members", .argument = "HOSTS",
	.text = "all future members; create no cluster if a server runs at one of these hosts, or if one does"
	" not answer",
	.take = take_members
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
	" random password.",
	.example = "init -D /srv/pg/data --address 10.0.0.1 --certificates /etc/pgraft",
	.see = "[what is checked of certificates](../deploy/certificates.md#what-is-checked)",
	.options = {
		&ctl_opt_pgdata, CTL_OPTS_MEMBER, &ctl_opt_server_certificate,
		&ctl_opt_pg_port, &ctl_opt_socket_directory, &superuser,
		&ctl_opt_password_file, &networks, &members, &encoding, &locale, &locale_provider, &icu_locale,
		&checksums, &no_checksums, &ctl_opt_no_start, &ctl_opt_timeout
	},
	.run = run
};

static int
run(CtlOptions *options)
{
	if (!ctl_require_directory(options))
		return CTL_USAGE;
	if (database.checksums && database.no_checksums)
		return ctl_wrong_usage("options --data-checksums and --no-data-checksums cannot be used together");
	if (ctl_has_data(options->data_directory) &&
		(database.encoding != NULL || database.locale != NULL || database.locale_provider != NULL ||
		 database.icu_locale != NULL || database.checksums || database.no_checksums))
		pg_log_warning("the existing database in \"%s\" keeps its encoding, locale and checksums", options->data_directory);
	if (options->node_id == 0)
		options->node_id = 1;
	if (options->cluster_id == NULL)
		options->cluster_id = "pgraft";
	return ctl_check_not_root() ? ctl_init(options, &database) : CTL_USAGE;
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
