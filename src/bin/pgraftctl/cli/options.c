/*-------------------------------------------------------------------------
 *
 * options.c
 *	  The options that several commands of pgraftctl share.
 *
 * An option of only one command is declared in the file of that command.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/options.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/string.h"
#include "pgraft/ha_document.h"
#include "pgraft/raft.h"
#include "pgraft/site_name.h"

#include "mb/pg_wchar.h"

#include "pgraft/audit.h"

#include "cli/cli.h"
#include "util/spawn.h"

#define MAX_PORT 65535

/* The name of a member must fit into the name of its role. */
#define MAX_NAME_LENGTH (NAMEDATALEN - sizeof("pgraft_"))

static bool check_ports(CtlOptions *options, const char *value);
static bool take_reason(CtlOptions *options, const char *value);
static bool take_local_server(CtlOptions *options, const char *value);
static bool take_own_port(CtlOptions *options, const char *value);
static bool take_format(CtlOptions *options, const char *value);
static bool take_watch(CtlOptions *options, const char *value);
static bool check_member_name(CtlOptions *options, const char *value);
static bool check_cluster_id(CtlOptions *options, const char *value);
static bool take_role(CtlOptions *options, const char *value);
static bool check_rate(CtlOptions *options, const char *value);
static bool check_site(CtlOptions *options, const char *value);
static bool take_from(CtlOptions *options, const char *value);
static bool take_from_host(CtlOptions *options, const char *value);
static bool take_from_port(CtlOptions *options, const char *value);
static bool take_from_username(CtlOptions *options, const char *value);
static bool take_from_dbname(CtlOptions *options, const char *value);
static bool merge_into_from(CtlOptions *options, const char *conninfo);
static bool looks_like_conninfo(const char *value);
static const char *split_host(char *text, const char **port);
static const char *without_secrets(const char *conninfo);

const CtlOption ctl_opt_help = {
	.name = "help", .letter = '?',
	.text = "show this help, then exit"
};

const CtlOption ctl_opt_dbname = {
	.name = "dbname", .letter = 'd', .argument = "CONNINFO",
	.text = "database, or connection string of a member",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, conninfo)
};

const CtlOption ctl_opt_host = {
	.name = "host", .letter = 'h', .argument = "HOST",
	.text = "host of a member",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, host)
};

const CtlOption ctl_opt_server_port = {
	.name = "pg-port", .letter = 'p', .argument = "PORT",
	.text = "port of PostgreSQL (default 5432)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, port), .take = check_ports
};

const CtlOption ctl_opt_psql_port = {
	.name = "port", .argument = "PORT",
	.text = "the same as `--pg-port`",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, port), .take = check_ports
};

const CtlOption ctl_opt_username = {
	.name = "username", .letter = 'U', .argument = "NAME",
	.text = "role to connect as",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, user)
};

const CtlOption ctl_opt_local_pgdata = {
	.name = "pgdata", .letter = 'D', .argument = "DIR",
	.text = "connect to the server of this data directory",
	.kind = CTL_VALUE_PATH, .field = offsetof(CtlOptions, data_directory), .take = take_local_server,
	.yields_to_value = true
};

const CtlOption ctl_opt_local_cluster = {
	.name = "cluster", .argument = "VERSION/NAME",
	.text = "connect to this cluster of Debian's `postgresql-common`",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, packaged), .take = take_local_server,
	.yields_to_value = true
};

const CtlOption ctl_opt_format = {
	.name = "format", .letter = 'f', .argument = "FORMAT",
	.text = "`pretty` (default), `json`, `yaml`, `tsv` or `csv`",
	.choices = "pretty|json|yaml|tsv|csv", .take = take_format, .is_early = true
};

const CtlOption ctl_opt_json = {
	.name = "json", .letter = 'j',
	.text = "the same as `--format=json`",
	.take = take_format, .is_early = true
};

const CtlOption ctl_opt_watch = {
	.name = "watch", .letter = 'w', .argument = "SECONDS",
	.text = "repeat the output at this interval",
	.take = take_watch
};

const CtlOption ctl_opt_repeat = {
	.name = "repeat", .letter = 'W',
	.text = "repeat the output every 2 seconds",
	.take = take_watch
};

const CtlOption ctl_opt_pgdata = {
	.name = "pgdata", .letter = 'D', .argument = "DIR",
	.text = "data directory",
	.kind = CTL_VALUE_PATH, .field = offsetof(CtlOptions, data_directory)
};

const CtlOption ctl_opt_cluster = {
	.name = "cluster", .argument = "VERSION/NAME",
	.text = "cluster of Debian's `postgresql-common`, instead of `--pgdata`",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, packaged)
};

const CtlOption ctl_opt_node_id = {
	.name = "node-id", .letter = 'i', .argument = "ID",
	.text = "number of the member, unique in the cluster",
	.kind = CTL_VALUE_NUMBER, .field = offsetof(CtlOptions, node_id), .maximum = PG_INT32_MAX
};

const CtlOption ctl_opt_name = {
	.name = "name", .letter = 'n', .argument = "NAME",
	.text = "name of the member (default: `node` followed by its number)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, name), .take = check_member_name
};

const CtlOption ctl_opt_address = {
	.name = "address", .letter = 'a', .argument = "ADDRESS",
	.text = "address for the other members (default 127.0.0.1)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, address)
};

const CtlOption ctl_opt_consensus_port = {
	.name = "port", .letter = 'P', .argument = "PORT",
	.text = "port for the other members (default 7001)",
	.kind = CTL_VALUE_NUMBER, .field = offsetof(CtlOptions, consensus_port), .maximum = MAX_PORT
};

const CtlOption ctl_opt_pg_address = {
	.name = "pg-address", .argument = "ADDRESS",
	.text = "address of PostgreSQL for clients (default: `--address`)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, postgres_address)
};

const CtlOption ctl_opt_pg_port = {
	.name = "pg-port", .letter = 'p', .argument = "PORT",
	.text = "port of this member's PostgreSQL (default 5432)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, port), .take = take_own_port
};

const CtlOption ctl_opt_socket_directory = {
	.name = "socket-directory", .letter = 'k', .argument = "DIR",
	.text = "directory of PostgreSQL's socket (default: PostgreSQL's own, or `/tmp` if that one is not "
	"writable)",
	.kind = CTL_VALUE_PATH, .field = offsetof(CtlOptions, socket_directory)
};

const CtlOption ctl_opt_cluster_id = {
	.name = "cluster-id", .letter = 'c', .argument = "NAME",
	.text = "name of the cluster, at most 63 bytes without spaces (default `pgraft`, or the name of the "
	"cluster that is joined)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, cluster_id), .take = check_cluster_id
};

const CtlOption ctl_opt_certificates = {
	.name = "certificates", .argument = "DIR",
	.text = "directory with `ca.crt` and this member's certificate and key, as `pgraftctl tls` creates it",
	.kind = CTL_VALUE_PATH, .field = offsetof(CtlOptions, certificates)
};

const CtlOption ctl_opt_server_certificate = {
	.name = "server-certificate", .argument = "ACTION",
	.text = "with `--certificates`: `keep` the certificate that PostgreSQL presents to its clients (default), "
	"or `replace` it with the member's",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, server_certificate),
	.choices = "keep|replace"
};

const CtlOption ctl_opt_password_file = {
	.name = "password-file", .argument = "FILE",
	.text = "file with the superuser's password on its first line; `-` is standard input",
	.take = ctl_take_password
};

const CtlOption ctl_opt_role = {
	.name = "role", .letter = 'r', .argument = "ROLE",
	.text = "`voter` (default), `learner` (does not vote) or `witness` (votes, and has no data)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, role),
	.choices = "voter|learner|witness", .take = take_role
};

const CtlOption ctl_opt_site = {
	.name = "site", .argument = "NAME",
	.text = "site of the member, such as its region (`pgraft.site`)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, site),
	.take = check_site
};

const CtlOption ctl_opt_from = {
	.name = "from", .letter = 'f', .argument = "HOST",
	.text = "a running member: `HOST`, `HOST:PORT` or a connection string",
	.take = take_from
};

const CtlOption ctl_opt_from_host = {
	.name = "host", .letter = 'h', .argument = "HOST",
	.text = "the host of `--from`",
	.take = take_from_host
};

const CtlOption ctl_opt_from_port = {
	.name = "port", .letter = 'p', .argument = "PORT",
	.text = "the port of `--from`",
	.take = take_from_port
};

const CtlOption ctl_opt_from_username = {
	.name = "username", .letter = 'U', .argument = "NAME",
	.text = "the role of `--from`",
	.take = take_from_username
};

const CtlOption ctl_opt_from_dbname = {
	.name = "dbname", .letter = 'd', .argument = "CONNINFO",
	.text = "the database or connection string of `--from`",
	.take = take_from_dbname
};

const CtlOption ctl_opt_with = {
	.name = "with", .argument = "COMMAND",
	.text = "restore a backup with a shell command instead of copying the primary",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, with)
};

const CtlOption ctl_opt_delta = {
	.name = "delta",
	.text = "leave the old files for the command of --with, which makes a delta restore",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, delta)
};

const CtlOption ctl_opt_max_rate = {
	.name = "max-rate", .argument = "RATE",
	.text = "limit a copy of the primary to this many kB/s, or MB/s with the suffix M",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, max_rate),
	.take = check_rate
};

const CtlOption ctl_opt_no_start = {
	.name = "no-start",
	.text = "leave the server stopped",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, no_start)
};

const CtlOption ctl_opt_check = {
	.name = "check",
	.text = "dry run: print what would happen, and change nothing",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, check)
};

const CtlOption ctl_opt_timeout = {
	.name = "timeout", .letter = 't', .argument = "SECONDS",
	.text = "time limit for each wait, not for the whole command (default 60)",
	.kind = CTL_VALUE_SECONDS, .field = offsetof(CtlOptions, timeout_seconds)
};

const CtlOption ctl_opt_yes = {
	.name = "yes", .letter = 'y',
	.text = "skip the confirmation",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, yes)
};

const char *ctl_given_reason = "";

const CtlOption ctl_opt_reason = {
	.name = "reason", .argument = "TEXT",
	.text = "say why, for `pgraftctl history`; at most 500 bytes",
	.take = take_reason, .yields_abbreviations = true
};

/* Keeps the reason in UTF-8.  Text that is not valid UTF-8 is read by the locale, if possible. */
static bool
take_reason(CtlOptions *options, const char *value)
{
	size_t		length = strlen(value);
	wchar_t    *wide = pg_malloc0(sizeof(wchar_t) * (length + 1));
	unsigned char *converted = pg_malloc0(4 * length + 1);

	(void) options;
	if (pg_encoding_verifymbstr(PG_UTF8, value, (int) length) != (int) length &&
		mbstowcs(wide, value, length + 1) != (size_t) -1)
	{
		value = (const char *) converted;
		for (int i = 0; wide[i] != 0; i++)
			converted += pg_utf_mblen(unicode_to_utf8((pg_wchar) wide[i], converted));
	}
	if (strlen(value) > PGRAFT_AUDIT_REASON_MAX)
		return ctl_fail("the value of option \"--reason\" is too long: at most %d bytes are allowed", PGRAFT_AUDIT_REASON_MAX);
	ctl_given_reason = value;
	return true;
}

void
ctl_default_options(CtlOptions *options)
{
	memset(options, 0, sizeof(*options));
	options->address = "127.0.0.1";
	options->consensus_port = 7001;
	options->postgres_port = 5432;
	options->role = "voter";
	options->timeout_seconds = 60;
}

/* libpq takes one port for each host in a list. */
static bool
check_ports(CtlOptions *options, const char *value)
{
	char	   *rest = pg_strdup(value);
	char	   *port;

	while ((port = strsep(&rest, ",")) != NULL)
		if (!ctl_read_number("the port of PostgreSQL", port, MAX_PORT, &options->postgres_port))
			return false;
	return true;
}

static bool
take_local_server(CtlOptions *options, const char *value)
{
	options->connects_locally = value != NULL;
	return true;
}

static bool
take_own_port(CtlOptions *options, const char *value)
{
	return ctl_read_number("option \"--pg-port\"", value, MAX_PORT, &options->postgres_port);
}

/* The value is one of the choices, or NULL for --json. */
static bool
take_format(CtlOptions *options, const char *value)
{
	options->format = value == NULL || strcmp(value, "json") == 0 ? CTL_JSON :
		strcmp(value, "yaml") == 0 ? CTL_YAML : strcmp(value, "csv") == 0 ? CTL_CSV :
		strcmp(value, "tsv") == 0 ? CTL_TSV : CTL_PRETTY;
	return true;
}

/* The value is NULL for --repeat. */
static bool
take_watch(CtlOptions *options, const char *value)
{
	return ctl_read_duration("option \"--watch\"", value != NULL ? value : "2s", &options->watch_ms);
}

static bool
check_member_name(CtlOptions *options, const char *value)
{
	size_t		length = strlen(options->name);
	bool		fits = length > 0 && length <= MAX_NAME_LENGTH;

	if (fits && strspn(value, "abcdefghijklmnopqrstuvwxyz0123456789_-") == length)
		return true;
	pg_log_error("invalid member name: \"%s\"", value);
	if (fits)
		pg_log_error_hint("Use lower-case letters, digits, \"_\" and \"-\".");
	else
		pg_log_error_hint("Use 1 to %zu characters.", MAX_NAME_LENGTH);
	return false;
}

bool
ctl_take_password(CtlOptions *options, const char *value)
{
	struct stat status;
	bool		is_file = strcmp(value, "-") != 0 && stat(value, &status) == 0 && S_ISREG(status.st_mode);

	options->password_file = is_file ? ctl_absolute_path(value) : NULL;
	options->password = ctl_read_password(value);
	return options->password != NULL;
}

static bool
take_role(CtlOptions *options, const char *value)
{
	options->role_given = value != NULL;
	return true;
}

/* Accepts what pg_basebackup does, so that a mistake shows at once and not in a repair months later. */
static bool
check_rate(CtlOptions *options, const char *value)
{
	char	   *unit;
	double		kilobytes = strtod(value, &unit);

	(void) options;
	unit += strspn(unit, " ");
	if (*unit == 'M')
		kilobytes *= 1024;
	if (*unit == 'M' || *unit == 'k')
		unit++;
	if (*unit == '\0' && kilobytes >= 32 && kilobytes <= 1024 * 1024)
		return true;
	pg_log_error("invalid transfer rate \"%s\"", value);
	pg_log_error_detail("A rate is between 32k and 1024M, and its unit is \"k\" or \"M\", as for pg_basebackup.");
	return false;
}

static bool
check_site(CtlOptions *options, const char *value)
{
	(void) options;
	if (pgraft_is_site_name(value))
		return true;
	pg_log_error("invalid site name \"%s\"", value);
	pg_log_error_detail("The name of a site has 1 to %d letters, digits, \"-\", \"_\" and \".\".", PGRAFT_HA_SITE_SIZE - 1);
	return false;
}

static bool
take_from(CtlOptions *options, const char *value)
{
	return merge_into_from(options, ctl_host_conninfo(value));
}

static bool
take_from_host(CtlOptions *options, const char *value)
{
	return merge_into_from(options, ctl_with_option("", "host", value));
}

static bool
take_from_port(CtlOptions *options, const char *value)
{
	int			port;

	return ctl_read_number("option \"--port\"", value, MAX_PORT, &port) &&
		merge_into_from(options, ctl_with_option("", "port", value));
}

static bool
take_from_username(CtlOptions *options, const char *value)
{
	return merge_into_from(options, ctl_with_option("", "user", value));
}

static bool
take_from_dbname(CtlOptions *options, const char *value)
{
	return merge_into_from(options, looks_like_conninfo(value) ? value : ctl_with_option("", "dbname", value));
}

/* Of two values for one keyword, the later one applies.  Either string can be a URI. */
static bool
merge_into_from(CtlOptions *options, const char *conninfo)
{
	if (options->from == NULL)
		options->from = conninfo;
	else if (ctl_is_conninfo(options->from) && ctl_is_conninfo(conninfo))
		options->from = psprintf("%s %s", ctl_without_option(options->from, ""), ctl_without_option(conninfo, ""));
	else
		return ctl_fail("invalid connection string in option --from or --dbname");
	return true;
}

/* Returns true if the user meant the value as one, even if it is invalid. */
static bool
looks_like_conninfo(const char *value)
{
	return strchr(value, '=') != NULL || strstr(value, "://") != NULL;
}

/* If only the last host has a port, that port applies to all hosts. */
const char *
ctl_host_conninfo(const char *value)
{
	int			n = ctl_count_items(value);
	const char *hosts = "";
	const char *ports = "";

	if (*value == '\0' || looks_like_conninfo(value))
		return value;
	for (int i = 0; i < n; i++)
	{
		char	   *item = ctl_item_of(value, i);
		const char *port;
		const char *host = split_host(item + strspn(item, " \t"), &port);
		bool		is_alone = i == 0 || (i == n - 1 && ports[strspn(ports, ",")] == '\0');

		hosts = psprintf("%s%s%s", hosts, i > 0 ? "," : "", host);
		ports = is_alone ? port : psprintf("%s,%s", ports, port);
	}
	return *ports != '\0' ? ctl_endpoint(hosts, ports) : ctl_with_option("", "host", hosts);
}

/* Changes the text, and returns the host in it.  The port is empty if there is none. */
static const char *
split_host(char *text, const char **port)
{
	char	   *colon = strrchr(text, ':');
	char	   *bracket = strchr(text, ']');

	for (char *end = text + strlen(text); end > text && strchr(" \t\r\n", end[-1]) != NULL;)
		*--end = '\0';
	*port = "";
	if (*text == '[' && bracket != NULL && (bracket[1] == '\0' || bracket + 1 == colon))
	{
		*port = bracket[1] != '\0' ? colon + 1 : "";
		*bracket = '\0';
		return text + 1;
	}

	/* an IPv6 address has several colons */
	if (colon != NULL && strchr(text, ':') == colon)
	{
		*port = colon + 1;
		*colon = '\0';
	}
	return text;
}

/* Returns a connection string without its secrets, which would end up in somebody's log.  It may be NULL. */
static const char *
without_secrets(const char *conninfo)
{
	PQconninfoOption *options = conninfo != NULL ? PQconninfoParse(conninfo, NULL) : NULL;

	for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL; option++)
		if (option->dispchar[0] == '*' && option->val != NULL)
			conninfo = ctl_without_option(conninfo, option->keyword);
	PQconninfoFree(options);
	return conninfo;
}

char *
ctl_command(const CtlOptions *options, const char *command)
{
	PQExpBuffer text = createPQExpBuffer();
	const char *prefix = getenv(CTL_HINT_PREFIX_VARIABLE);

	appendPQExpBuffer(text, "%spgraftctl %s", prefix != NULL ? prefix : "", command);
	ctl_append_argument(text, "dbname", without_secrets(options->conninfo));
	ctl_append_argument(text, "host", options->host);
	ctl_append_argument(text, "pg-port", options->port);
	ctl_append_argument(text, "username", options->user);
	return text->data;
}

bool
ctl_confirm(const CtlOptions *options, const char *question)
{
	char	   *answer;
	bool		yes;

	if (options->yes)
		return true;
	if (!isatty(fileno(stdin)))
	{
		pg_log_error("%s", question);
		pg_log_error_hint("Use --yes to confirm.");
		return false;
	}
	answer = simple_prompt(psprintf("%s [y/N] ", question), true);
	yes = answer[0] == 'y' || answer[0] == 'Y';
	free(answer);
	if (!yes)
		pg_log_error("the command was not confirmed");
	return yes;
}

/* The server does not start with a name that is refused here. */
static bool
check_cluster_id(CtlOptions *options, const char *value)
{
	const char *p = options->cluster_id;

	while ((unsigned char) *p > ' ' && *p != 0x7f)
		p++;
	if (*p == '\0' && p - value < RAFT_NAME_SIZE)
		return true;
	pg_log_error("invalid cluster name: \"%s\"", value);
	pg_log_error_hint("Use at most %d bytes, without spaces or control characters.", RAFT_NAME_SIZE - 1);
	return false;
}
