/*-------------------------------------------------------------------------
 *
 * test_ctl_cli.c
 *	  pgraftctl's parser, its values, the files that users name, and its output formats.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_cli.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "catalog/pg_type_d.h"
#include "mb/pg_wchar.h"

#include "cli/cli.h"
#include "tap.h"

static const CtlCommand put = {
	.name = "store put", .arguments = "KEY VALUE", .ends_with_value = true, .takes_keys = true,
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_yes, &ctl_opt_timeout, &ctl_opt_role}
};
static const CtlCommand list = {
	.name = "store list", .arguments = "[FROM [TO]]", .options = {CTL_OPTS_CONNECTION}
};
static const CtlCommand *const subcommands[] = {&put, &list, NULL};
static const CtlCommand store = {.name = "store", .options = {CTL_OPTS_CONNECTION}, .subcommands = subcommands};
static const CtlCommand repair = {
	.name = "repair",
	.options = {CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_port, &ctl_opt_from_username, &ctl_opt_check}
};
static const CtlCommand show = {.name = "show", .options = {CTL_OPTS_CONNECTION, &ctl_opt_watch}};

static CtlOptions options;
static FILE *captured;
static int	saved_fd;

static void
begin_capture(FILE *stream)
{
	fflush(NULL);
	captured = tmpfile();
	saved_fd = dup(fileno(stream));
	if (captured == NULL || saved_fd < 0 || dup2(fileno(captured), fileno(stream)) < 0)
		abort();
}

static const char *
end_capture(FILE *stream)
{
	static char text[4096];

	fflush(NULL);
	(void) dup2(saved_fd, fileno(stream));
	close(saved_fd);
	rewind(captured);
	text[fread(text, 1, sizeof(text) - 1, captured)] = '\0';
	fclose(captured);
	return text;
}

static bool
same(const char *got, const char *wanted)
{
	if (got != NULL && strcmp(got, wanted) == 0)
		return true;
	printf("# got: %s\n", got != NULL ? got : "NULL");
	return false;
}

/* Returns the errors.  Blanks separate the words of the line. */
static const char *
parse(const CtlCommand *command, const char *line)
{
	char	   *words[16] = {NULL};
	char	   *rest = pg_strdup(line);
	const char *errors;
	int			n = 0;

	while ((words[n] = strsep(&rest, " ")) != NULL)
		n++;
	begin_capture(stderr);
	command = ctl_parse(command, words, &options);
	errors = end_capture(stderr);
	return (command == NULL) == (errors[0] != '\0') ? errors : "the result contradicts the errors";
}

static void
test_accepted(void)
{
	static const char *const values[] = {"-1", "-.5", "-", "-x", "--verbose", "-----BEGIN", "", "-Dx=1", "--cluster", "--pgd"};

	for (size_t i = 0; i < lengthof(values); i++)
		ok(same(parse(&store, psprintf("put k %s -h a", values[i])), "") &&
		   same(options.arguments[1], values[i]) && same(options.host, "a"), "\"%s\" is a value", values[i]);
	ok(same(parse(&store, "put -- -h --yes"), "") && same(options.arguments[0], "-h") && !options.yes,
	   "only arguments follow \"--\"");
	ok(same(parse(&store, "-h put list"), "") && same(options.host, "put") && options.arguments[1] == NULL,
	   "the value of an option is no subcommand, and omitted arguments are NULL");
	ok(same(parse(&put, "k -yp5433 v --user=-x"), "") && options.yes && same(options.port, "5433") &&
	   same(options.user, "-x"), "letters are bundled, and names abbreviated");
	ok(same(parse(&list, "--hos a"), "") && same(parse(&list, "--po 1,2"), ""), "a unique abbreviation is accepted");
	ok(same(parse(&put, "k v -r WITNESS -t 0.5"), "") && same(options.role, "witness") &&
	   options.timeout_seconds == 1, "a choice may have capitals, and a timeout is rounded up");
	ok(same(parse(&repair, "-U it's -f postgresql://a:1/b -p 2"), "") &&
	   same(ctl_option_of(options.from, "user"), "it's") && same(ctl_option_of(options.from, "host"), "a") &&
	   same(ctl_option_of(options.from, "port"), "2"), "psql's options set the parts of --from");
	ok(same(parse(&repair, "-f [::1]:2"), "") && same(options.from, "host=::1 port=2"), "an IPv6 address has a port");
	ok(same(parse(&store, "-w list --no-password"), "") && same(parse(&repair, "-w"), ""),
	   "psql's --no-password is accepted");
	ok(same(parse(&show, "--no-password -w 3"), "") && options.watch_ms == 3000, "-w keeps an older meaning");
	setenv("HOME", "/home/ann", 1);
	ok(same(parse(&repair, "--pgdata=~/data/"), "") && same(options.data_directory, "/home/ann/data"),
	   "a path may begin at the home directory");
}

static void
test_refused(void)
{
	static const struct
	{
		const CtlCommand *command;
		const char *line;
		const char *error;
	}			cases[] = {
		{&store, "get", "needs one of put, list"}, {&store, "put k", "wrong number of arguments"},
		{&store, "list 1 2 3", "\"pgraftctl store list [FROM [TO]]\""}, {&repair, "x", "takes no arguments"},
		{&put, "k --port=1", "put \"--\" between"}, {&put, "-x v", "unrecognized option \"-x\""},
		{&list, "--host", "needs a value"}, {&repair, "--check=no", "takes no value"},
		{&repair, "--c", "is ambiguous"}, {&list, "--p 1", "is ambiguous"},
		{&repair, "--=", "unrecognized option"},
		{&list, "-p 65536", "from 1 to 65535"}, {&list, "-p 1,", "from 1 to 65535"},
		{&repair, "--pgdata=", "its value is empty"}, {&repair, "-h a -d b=", "invalid connection string"}
	};

	for (size_t i = 0; i < lengthof(cases); i++)
		ok(strstr(parse(cases[i].command, cases[i].line), cases[i].error) != NULL, "\"%s\": %s",
		   cases[i].line, cases[i].error);
}

static void
test_suggested_settings(void)
{
	static const char *const names[] = {
		"port", "work_mem", "TimeZone", "pgraft.port", "max_wal_size", "min_wal_size", "pgraft.failover_timeout",
		"pgraft.failover_priority", "pgraft.synchronous_mode", "pgraft.mode", NULL
	};
	static const char *const cases[][2] = {
		{"wrok_mem", "Did you mean \"work_mem\"?"}, {"work-mem", "\"work_mem\"?"}, {"time_zone", "\"TimeZone\"?"},
		{"mix_wal_size", "\"max_wal_size\" or \"min_wal_size\"?"}, {"pgraft.prot", "mean \"pgraft.port\"?"},
		{"failover_timeout", "\"pgraft.failover_timeout\"?"}, {"failover_timout", "\"pgraft.failover_timeout\"?"},
		{"pgraft_failover_timeout", "\"pgraft.failover_timeout\"?"}, {"pgraft.work_mem", "\"work_mem\"?"},
		{"postgresql.parameters.work_mem", "\"work_mem\"?"}, {"postgresql.parameters.x", "Omit"},
		{"ttl", "\"pgraft.failover_timeout\""}, {"pgraft.ttl", "\"pgraft.failover_timeout\""},
		{"synchronous_mode", "\"quorum\""}, {"synchronous_mode_strict", "to \"strict\""},
		{"tags.nofailover", "\"pgraft.primary_candidate\" to"}, {"tags.failover_priority", "\"pgraft.failover_priority\" on"},
		{"watchdog.mode", "no watchdog"}, {"etcd3.port", "no DCS"}, {"restapi.port", "\"pgraft.http_port\""},
		{"standby_cluster.host", "init --source"}, {"tags.replicatefrom", "relay"}, {"slots", "local_slots"},
		{"postgresql.callbacks.on_start", "\"pgraft.on_role_change\""}
	};
	char		endless[300] = "";

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		const char *hint = ctl_suggest_setting(names, cases[i][0]);

		ok(hint != NULL && strstr(hint, cases[i][1]) != NULL, "%s: %s", cases[i][0], hint != NULL ? hint : "no hint");
	}
	memset(endless, 'x', sizeof(endless) - 1);
	ok(ctl_suggest_setting(names, "nonsense") == NULL && ctl_suggest_setting(names, "") == NULL &&
	   ctl_suggest_setting(names, endless) == NULL, "nothing is suggested for a word that resembles no setting");
}

static void
test_durations(void)
{
	static const struct
	{
		const char *text;
		int			ms;			/* 0 = refused */
	}			cases[] = {
		{"90", 90000}, {"0.5", 500}, {".1", 100}, {"1.1s", 1100}, {"500ms", 500}, {" 2 MIN\r", 120000},
		{"1.5h", 5400000}, {"1d", 86400000}, {"0", 0}, {"", 0}, {"s", 0}, {"-1", 0}, {"1,5", 0}, {"1e3", 0},
		{"nan", 0}, {"86401", 0}, {"0.1ms", 0}, {"1m30s", 0}, {"99999999999999999999999", 0}
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		int			ms = 0;
		bool		accepted;

		begin_capture(stderr);
		accepted = ctl_read_duration("it", cases[i].text, &ms);
		ok(accepted == (end_capture(stderr)[0] == '\0'), "duration %zu has an error if it is refused", i);
		ok(ms == cases[i].ms, "duration %zu is %d ms", i, cases[i].ms);
	}
}

/* Returns the password that these bytes on standard input give, or the error. */
static const char *
password_in(const char *bytes, size_t length)
{
	int			ends[2];
	const char *password;
	const char *error;

	if (pipe(ends) != 0 || write(ends[1], bytes, length) < 0 || dup2(ends[0], STDIN_FILENO) < 0)
		abort();
	close(ends[0]);
	close(ends[1]);
	clearerr(stdin);
	begin_capture(stderr);
	password = ctl_read_password("-");
	error = end_capture(stderr);
	return password != NULL ? password : error;
}

static void
test_passwords(void)
{
	ok(same(password_in("\xEF\xBB\xBFpw\r\nx", 8), "pw"), "a byte order mark and CRLF are no part of a password");
	ok(same(password_in(" p w ", 5), " p w "), "blanks are, and no final newline is needed");
	ok(strstr(password_in("\xFF\xFEp\0w\0", 6), "line 1 of standard input is not text in UTF-8") != NULL,
	   "UTF-16 is refused");
	ok(same(password_in("caf\xE9\n", 5), "caf\xE9"), "a password need not be UTF-8");
	ok(strstr(password_in("\xEF\xBB\xBF\npw", 6), "no password") != NULL, "an empty first line is refused");
}

static void
test_yaml(void)
{
	static const char *const cases[][2] = {
		{"{\"a b\": [1, {\"c\": null}], \"d\": { }}", "a b:\n  - 1\n  - c: null\nd: {}\n"},
		{"{\"No\": \"no\", \"null\": \"~\", \"a \": \"\", \"\": 1}", "\"No\": \"no\"\n\"null\": \"~\"\n\"a \": \"\"\n\"\": 1\n"},
		{"[1e3, -1.5E-7, \"1e3\", true]", "- 1.0e+3\n- -1.5e-7\n- \"1e3\"\n- true\n"},
		{"[\"\x7F \xC2\x85 \xE2\x80\xA8 \xEF\xBF\xBF \xC3\xA4\"]", "- \"\\u007f \\u0085 \\u2028 \\uffff \xC3\xA4\"\n"},
		{"[\"\\ud83d\\ude00 \\\\ud83d\\\\ude00\"]", "- \"\xF0\x9F\x98\x80 \\\\ud83d\\\\ude00\"\n"},
		{"[[], [[1, 2], \"a\\n\\u0001\\\"\"], \"caf\xE9\"]", "- []\n- - - 1\n    - 2\n  - \"a\\n\\u0001\\\"\"\n- \"caf\xE9\"\n"}
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		begin_capture(stdout);
		ctl_print_json(cases[i][0], CTL_YAML);
		ok(same(end_capture(stdout), cases[i][1]), "YAML %zu", i);
	}
}

static void
test_rows(void)
{
	static char *const values[] = {"a\r\n\tb\\", "\"c\" d", "e\",", "", NULL};
	PGresult   *rows = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
	PGresAttDesc columns[lengthof(values)] = {{0}};

	for (size_t i = 0; i < lengthof(values); i++)
		columns[i].name = "t";
	PQsetResultAttrs(rows, lengthof(values), columns);
	for (size_t i = 0; i < lengthof(values); i++)
		PQsetvalue(rows, 0, (int) i, values[i], values[i] != NULL ? (int) strlen(values[i]) : -1);
	begin_capture(stdout);
	ctl_print_rows(NULL, rows, CTL_TSV, NULL);
	ok(same(end_capture(stdout), "t\tt\tt\tt\tt\na\\r\\n\\tb\\\\\t\"\"\"c\"\" d\"\te\",\t\t\n"), "TSV");
	begin_capture(stdout);
	ctl_print_rows(NULL, rows, CTL_CSV, NULL);
	ok(same(end_capture(stdout), "t,t,t,t,t\n\"a\r\n\tb\\\",\"\"\"c\"\" d\",\"e\"\",\",\"\",\n"), "CSV");
	PQclear(rows);
}

static void
test_table(void)
{
	static char *const values[][2] = {{"7", "a\tb\n\xe6\x97\xa5\r\x1b"}, {"12345", "\xc2\x85\xff"}, {"", ""}};
	PGresAttDesc columns[] = {{.name = "id", .typid = INT4OID}, {.name = "text", .typid = TEXTOID}};
	PGresult   *rows = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);

	PQsetResultAttrs(rows, lengthof(columns), columns);
	for (int i = 0; i < (int) lengthof(values); i++)
		for (int j = 0; j < (int) lengthof(columns); j++)
			PQsetvalue(rows, i, j, values[i][j], (int) strlen(values[i][j]));
	ok(same(ctl_format_table(rows, PG_UTF8),
			"+-------+-----------+\n"
			"|  id   |   text    |\n"
			"+-------+-----------+\n"
			"|     7 | a       b+|\n"
			"|       | \xe6\x97\xa5\\r\\x1B  |\n"
			"| 12345 | \\u0085    |\n"
			"|       |           |\n"
			"+-------+-----------+\n\n"), "a table has aligned columns, and no control characters");
	PQclear(rows);
}

int
main(void)
{
	pg_logging_init("test");
	test_accepted();
	test_refused();
	test_suggested_settings();
	test_durations();
	test_passwords();
	test_yaml();
	test_rows();
	test_table();
	return tap_done();
}
