/*-------------------------------------------------------------------------
 *
 * options.c
 *	  Options that several commands of pgraftctl share.
 *
 * A command lists the letters of its options.  It accepts exactly these options, and its
 * help shows them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/options.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <getopt.h>
#include <unistd.h>

#include "common/string.h"
#include "pgraft/raft.h"

#include "cli/options.h"
#include "cli/output.h"
#include "commands/commands.h"
#include "datadir/hba_file.h"
#include "datadir/member_note.h"
#include "datadir/member_settings.h"

#define REPEAT_SECONDS 2

typedef struct OptionText
{
	char		letter;			/* by which commands name it */
	char		shorthand;		/* by which users can give it; 0 = none */
	const char *name;
	const char *argument;		/* NULL = none */
	const char *text;
} OptionText;

/* Several options have one shorthand; no command has two of them. */
#define LONG_OPTION 256			/* getopt_long() returns so much more for them */

static const OptionText table[] = {
	{'d', 'd', "dbname", "CONNINFO", "connection string of a member"},
	{'h', 'h', "host", "HOST", "host of a member"},
	{'p', 'p', "pg-port", "PORT", "port of PostgreSQL (default 5432)"},
	{'U', 'U', "username", "NAME", "role to connect as; for init: superuser to create"},
	{'D', 'D', "pgdata", "DIR", "data directory"},
	{'C', 0, "cluster", "VERSION/NAME", "cluster of Debian's postgresql-common, instead of --pgdata"},
	{'i', 'i', "node-id", "ID", "number of the member, unique in the cluster"},
	{'n', 'n', "name", "NAME", "name of the member (default \"node\" and its number)"},
	{'a', 'a', "address", "ADDRESS", "address for the other members (default 127.0.0.1)"},
	{'P', 'P', "port", "PORT", "port for the other members (default 7001)"},
	{'A', 0, "pg-address", "ADDRESS", "address of PostgreSQL for clients (default: --address)"},
	{'k', 'k', "socket-directory", "DIR", "directory of PostgreSQL's socket (default: PostgreSQL's own)"},
	{'c', 'c', "cluster-id", "NAME", "name of the cluster (default: pgraft; for join: name of the joined cluster)"},
	{'T', 0, "certificates", "DIR", "directory made by \"pgraftctl tls\""},
	{'f', 'f', "from", "HOST", "a running member: host, host:port or connection string"},
	{'B', 0, "with", "COMMAND", "restore a backup with a shell command instead of copying the primary"},
	{'r', 'r', "role", "ROLE", "voter, learner or witness (default voter)"},
	{'s', 0, "password-file", "FILE", "file with the superuser's password"},
	{'e', 0, "networks", "LIST", "networks whose clients may log in with a password, or \"all\""},
	{'m', 0, "members", "HOSTS", "all members to be; make no cluster if a server runs at one of them"},
	{'S', 0, "no-start", NULL, "leave the server stopped"},
	{'F', 0, "force", NULL, "copy the primary even if this server does not need it"},
	{'G', 0, "force", NULL, "restart the member also if it is the primary"},
	{'R', 0, "rolling", NULL, "restart all members, one after the other"},
	{'N', 0, "pending", NULL, "only members with settings that wait for a restart"},
	{'g', 0, "restart", NULL, "restart the members that need it, one after the other"},
	{'z', 0, "reset", NULL, "the value in each member's own files counts again"},
	{'L', 0, "allow-data-loss", NULL, "accept that acknowledged transactions are lost"},
	{'W', 0, "at", "TIME", "schedule the switchover, for example for '2030-01-31 23:00'"},
	{'X', 0, "cancel", NULL, "cancel the scheduled switchover"},
	{'K', 0, "check", NULL, "print what would happen, and change nothing"},
	{'O', 0, "undo", NULL, "undo an adoption that was not finished"},
	{'I', 0, "undo", NULL, "undo an upgrade that was not finished"},
	{'M', 0, "to", "BINDIR", "directory with the programs of the new PostgreSQL"},
	{'Y', 0, "new-data", "DIR", "new data directory (default: beside the old one)"},
	{'H', 0, "transfer", "MODE", "link (default), clone or copy the data files, as pg_upgrade does"},
	{'Z', 0, "no-trial", NULL, "do not restore the schema in a scratch server first"},
	{'E', 0, "drop-extension", NULL, "also drop the extension, with its keys"},
	{'Q', 0, "prefix", "TEXT", "use only keys that begin with TEXT"},
	{'t', 't', "timeout", "SECONDS", "longest time to wait (default 60)"},
	{'w', 'w', "watch", "SECONDS", "repeat the output after so many seconds"},
	{'V', 'W', "repeat", NULL, "repeat the output every 2 seconds"},
	{'o', 'f', "format", "FORMAT", "pretty (default), json, yaml or tsv"},
	{'j', 'j', "json", NULL, "the same as --format=json"},
	{'y', 'y', "yes", NULL, "skip the confirmation"},
};

static void show_help(const char *command, const char *allowed);
static char letter_of(const char *allowed, int c);
static bool asks_for_json(int argc, char **argv);
static bool check_cluster_id(const char *value);
static bool take(CtlOptions *options, char letter, const char *value);
static bool take_format(const char *value, CtlFormat *format);
static const char *connection_string(const char *value);
static bool has_password(const char *conninfo);
static bool take_number(const char *name, const char *value, int minimum, int maximum,
						int *number);

int
ctl_parse(int argc, char **argv, const char *allowed, CtlOptions *options)
{
	struct option long_options[lengthof(table) + 2];
	char		letters[lengthof(table) * 2 + 4];
	char	   *p = letters;
	size_t		n = 0;
	size_t		i;
	int			c;

	memset(options, 0, sizeof(*options));
	memset(long_options, 0, sizeof(long_options));
	options->address = "127.0.0.1";
	options->consensus_port = 7001;
	options->postgres_port = 5432;
	options->role = "voter";
	options->timeout_seconds = 60;
	if (strchr(allowed, 'j') != NULL && asks_for_json(argc, argv))
		ctl_say_errors_as_json();
	if (*allowed == '+')
		*p++ = '+';
	for (i = 0; i < lengthof(table); i++)
	{
		if (strchr(allowed, table[i].letter) == NULL)
			continue;
		long_options[n].name = table[i].name;
		long_options[n].has_arg = table[i].argument != NULL ? required_argument : no_argument;
		long_options[n].val = LONG_OPTION + table[i].letter;
		n++;
		if (table[i].shorthand == 0)
			continue;
		*p++ = table[i].shorthand;
		if (table[i].argument != NULL)
			*p++ = ':';
	}
	long_options[n].name = "help";
	long_options[n].val = '?';
	*p = '\0';

	optind = 0;					/* begins anew, also after another command
								 * line */
	opterr = 0;
	while ((c = getopt_long(argc, argv, letters, long_options, NULL)) != -1)
	{
		if (c == '?' && (optopt == 0 || optopt == '?') &&
			(strcmp(argv[optind - 1], "--help") == 0 || strcmp(argv[optind - 1], "-?") == 0))
		{
			show_help(argv[0], allowed);
			exit(CTL_OK);
		}
		if (c == '?')
		{
			pg_log_error("unrecognized option or missing argument: \"%s\"", argv[optind - 1]);
			ctl_try_help(argv[0]);
			return -1;
		}
		if (!take(options, letter_of(allowed, c), optarg))
		{
			ctl_try_help(argv[0]);
			return -1;
		}
	}
	return optind;
}

static char
letter_of(const char *allowed, int c)
{
	size_t		i = 0;

	if (c >= LONG_OPTION)
		return (char) (c - LONG_OPTION);
	while (i < lengthof(table) - 1 &&
		   (table[i].shorthand != c || strchr(allowed, table[i].letter) == NULL))
		i++;
	return table[i].letter;
}

/* Known before the options are read, whose errors are JSON then, too. */
static bool
asks_for_json(int argc, char **argv)
{
	int			i;

	for (i = 1; i < argc; i++)
	{
		bool		is_format = strcmp(argv[i], "-f") == 0 || strcmp(argv[i], "--format") == 0;

		if (strcmp(argv[i], "-j") == 0 || strcmp(argv[i], "--json") == 0 ||
			strcmp(argv[i], "-fjson") == 0 || strcmp(argv[i], "--format=json") == 0 ||
			(is_format && i + 1 < argc && strcmp(argv[i + 1], "json") == 0))
			return true;
	}
	return false;
}

static void
show_help(const char *command, const char *allowed)
{
	size_t		i;

	ctl_describe(command);
	printf("\nOptions:\n");
	for (i = 0; i < lengthof(table); i++)
	{
		char		left[64];

		if (strchr(allowed, table[i].letter) == NULL)
			continue;
		if (table[i].shorthand != 0)
			snprintf(left, sizeof(left), "-%c, --%s%s%s", table[i].shorthand, table[i].name,
					 table[i].argument != NULL ? "=" : "",
					 table[i].argument != NULL ? table[i].argument : "");
		else
			snprintf(left, sizeof(left), "    --%s%s%s", table[i].name,
					 table[i].argument != NULL ? "=" : "",
					 table[i].argument != NULL ? table[i].argument : "");
		printf("  %-26s %s\n", left, table[i].text);
	}
	printf("  %-26s %s\n", "-?, --help", "show this help, then exit");
}

static bool
take(CtlOptions *options, char letter, const char *value)
{
	int			number = 0;

	switch (letter)
	{
		case 'd':
			options->conninfo = value;
			return true;
		case 'h':
			options->host = value;
			return true;
		case 'p':
			options->port = value;
			return take_number("pg-port", value, 1, 65535, &options->postgres_port);
		case 'U':
			options->user = value;
			return true;
		case 'D':
			options->data_directory = ctl_absolute_path(value);
			return true;
		case 'C':
			options->packaged = value;
			return true;
		case 'K':
			options->check = true;
			return true;
		case 'I':
		case 'O':
			options->undo = true;
			return true;
		case 'M':
			options->to = value;
			return true;
		case 'Y':
			options->new_data = ctl_absolute_path(value);
			return true;
		case 'H':
			options->transfer = value;
			return strcmp(value, "link") == 0 || strcmp(value, "clone") == 0 || strcmp(value, "copy") == 0;
		case 'Z':
			options->no_trial = true;
			return true;
		case 'E':
			options->drop_extension = true;
			return true;
		case 'i':
			return take_number("node-id", value, 1, PG_INT32_MAX, &options->node_id);
		case 'n':
			options->name = value;
			return true;
		case 'a':
			options->address = value;
			return true;
		case 'P':
			return take_number("port", value, 1, 65535, &options->consensus_port);
		case 'A':
			options->postgres_address = value;
			return true;
		case 'k':
			options->socket_directory = ctl_absolute_path(value);
			return true;
		case 'c':
			options->cluster_id = value;
			return check_cluster_id(value);
		case 'T':
			options->certificates = ctl_absolute_path(value);
			return true;
		case 'f':
			options->from = connection_string(value);
			return true;
		case 'B':
			options->with = value;
			return true;
		case 'r':
			options->role = value;
			options->role_given = true;
			return true;
		case 's':
			options->password = ctl_read_password(value);
			return options->password != NULL;
		case 'e':
			options->networks = value;
			return ctl_check_networks(value);
		case 'm':
			options->members = connection_string(value);
			return true;
		case 'S':
			options->no_start = true;
			return true;
		case 'R':
			options->rolling = true;
			return true;
		case 'N':
			options->pending = true;
			return true;
		case 'G':
		case 'F':
			options->force = true;
			return true;
		case 'g':
			options->restart = true;
			return true;
		case 'z':
			options->reset = true;
			return true;
		case 'L':
			options->allow_data_loss = true;
			return true;
		case 'W':
			options->at = value;
			return true;
		case 'X':
			options->cancel = true;
			return true;
		case 'Q':
			options->prefix = value;
			return true;
		case 't':
			return take_number("timeout", value, 1, 86400, &options->timeout_seconds);
		case 'w':
			if (!take_number("watch", value, 1, 86400, &number))
				return false;
			options->watch_seconds = number;
			return true;
		case 'j':
			options->format = CTL_JSON;
			return true;
		case 'o':
			return take_format(value, &options->format);
		case 'V':
			options->watch_seconds = REPEAT_SECONDS;
			return true;
		case 'y':
			options->yes = true;
			return true;
	}
	return false;
}

static bool
take_format(const char *value, CtlFormat *format)
{
	static const char *const names[] = {
		[CTL_PRETTY] = "pretty",[CTL_JSON] = "json",[CTL_YAML] = "yaml",[CTL_TSV] = "tsv"
	};
	size_t		i = 0;

	while (i < lengthof(names) && strcmp(names[i], value) != 0)
		i++;
	if (i == lengthof(names))
	{
		pg_log_error("unrecognized format: \"%s\"", value);
		pg_log_error_hint("Use pretty, json, yaml or tsv.");
		return false;
	}
	*format = (CtlFormat) i;
	return true;
}

/* A host name alone, or with a port, becomes one that libpq knows. */
static const char *
connection_string(const char *value)
{
	const char *colon = strrchr(value, ':');

	if (*value == '\0' || strchr(value, '=') != NULL || strstr(value, "://") != NULL)
		return value;

	/* an address of IPv6 has several */
	if (colon == NULL || strchr(value, ':') != colon)
		return psprintf("host=%s", value);
	return psprintf("host=%.*s port=%s", (int) (colon - value), value, colon + 1);
}

static bool
take_number(const char *name, const char *value, int minimum, int maximum, int *number)
{
	char	   *end;
	long		parsed;

	errno = 0;
	parsed = strtol(value, &end, 10);
	if (errno != 0 || end == value || *end != '\0' || parsed < minimum || parsed > maximum)
	{
		pg_log_error("invalid value for option \"--%s\": \"%s\"", name, value);
		pg_log_error_hint("Use a number from %d to %d.", minimum, maximum);
		return false;
	}
	*number = (int) parsed;
	return true;
}

/* One on the terminal is one in somebody's log. */
static bool
has_password(const char *conninfo)
{
	PQconninfoOption *options = conninfo != NULL ? PQconninfoParse(conninfo, NULL) : NULL;
	PQconninfoOption *option;
	bool		has = false;

	for (option = options; option != NULL && option->keyword != NULL; option++)
		has = has || (option->dispchar[0] == '*' && option->val != NULL);
	PQconninfoFree(options);
	return has;
}

char *
ctl_command(const CtlOptions *options, const char *command)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBuffer(text, "pgraftctl %s", command);
	if (!has_password(options->conninfo))
		ctl_append_argument(text, "dbname", options->conninfo);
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
	return yes;
}

/* The server does not start with a name that is refused here. */
static bool
check_cluster_id(const char *value)
{
	const char *p = value;

	while ((unsigned char) *p > ' ' && *p != 0x7f)
		p++;
	if (*p == '\0' && p - value < RAFT_NAME_SIZE)
		return true;
	pg_log_error("invalid cluster name: \"%s\"", value);
	pg_log_error_hint("Use at most %d bytes, without blanks or control characters.", RAFT_NAME_SIZE - 1);
	return false;
}
