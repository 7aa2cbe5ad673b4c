/*-------------------------------------------------------------------------
 *
 * kv.c
 *	  pgraftctl kv: read and write keys.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/kv/kv.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cli/cli.h"
#include "kv/kv.h"

/* These have a row if the condition holds. */
#define CAS "SELECT revision FROM pgraft_kv_cas($1::pg_catalog.text, $2::bigint, $3::pg_catalog.text) revision WHERE revision IS NOT NULL"
#define WRITE_IF(fields) \
	"SELECT revision FROM pgraft_kv_write(pg_catalog.jsonb_build_object('key', $1::pg_catalog.text, " fields \
	")) WHERE failed_key IS NULL"
#define CAS_BY_VALUE WRITE_IF("'if_value', $2::pg_catalog.text, 'value', $3::pg_catalog.text")
#define DELETE_IF WRITE_IF("'if_revision', $2::bigint, 'delete', true")

/* The exit code if a key is not as expected. */
#define CTL_CONDITION_FALSE 6

static bool take_after(CtlOptions *options, const char *value);
static bool take_if_revision(CtlOptions *options, const char *value);
static const char *read_revision(const char *what, const char *text);
static int	run_get(CtlOptions *options);
static int	run_put(CtlOptions *options);
static int	run_cas(CtlOptions *options);
static int	run_del(CtlOptions *options);
static int	run_ls(CtlOptions *options);
static int	run_watch(CtlOptions *options);
static const char *read_value(const char *argument);
static int	report_mismatch(const char *key, const char *what);
static PGresult *ask_store(const CtlOptions *options, CtlQuery question);

static const CtlOption prefix = {
	.name = "prefix", .argument = "TEXT",
	.text = "use only keys that begin with `TEXT`",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, prefix)
};

static const char *after_revision = NULL;

static const CtlOption after = {
	.name = "after", .argument = "REVISION",
	.text = "print only the changes after this revision",
	.take = take_after
};

static bool with_revision = false;

static const CtlOption with_revision_option = {
	.name = "with-revision",
	.text = "print the key's revision on a line before the value, for `kv cas`",
	.kind = CTL_VALUE_FLAG, .variable = &with_revision
};

static bool by_value = false;

static const CtlOption by_value_option = {
	.name = "by-value",
	.text = "`EXPECTED` is the key's present value, and not its revision",
	.kind = CTL_VALUE_FLAG, .variable = &by_value
};

static bool is_prefix = false;

static const CtlOption is_prefix_option = {
	.name = "prefix",
	.text = "delete all keys that begin with `KEY`, at one revision",
	.kind = CTL_VALUE_FLAG, .variable = &is_prefix
};

static const char *if_revision = NULL;

static const CtlOption if_revision_option = {
	.name = "if-revision", .argument = "REVISION",
	.text = "delete the key only if it has this revision; otherwise the exit status is 6",
	.take = take_if_revision
};

static const CtlCommand ctl_cmd_kv_get = {
	.name = "kv get",
	.arguments = "KEY",
	.takes_keys = true,
	.summary = "print the value of a key",
	.details = "Prints the value of a key.  If the key does not exist, the exit status is 4.",
	.example = "kv get -h db1 app/limit",
	.options = {CTL_OPTS_CONNECTION, &with_revision_option},
	.only_prints = true,
	.run = run_get
};

static const CtlCommand ctl_cmd_kv_put = {
	.name = "kv put",
	.arguments = "KEY [VALUE]",
	.takes_keys = true,
	.ends_with_value = true,
	.summary = "set a key",
	.details = "Sets a key, and prints the new revision of the store.  `VALUE` may begin with a dash.  "
	"If it could be an option of this command, put `--` before `KEY`.\n"
	"Without `VALUE`, the value is all of standard input, including a final newline.  It must not be empty.",
	.example = "kv put -h db1 app/limit -1",
	.options = {CTL_OPTS_CONNECTION},
	.run = run_put
};

static const CtlCommand ctl_cmd_kv_cas = {
	.name = "kv cas",
	.arguments = "KEY EXPECTED [VALUE]",
	.takes_keys = true,
	.summary = "set a key if it has not changed",
	.details = "Sets a key as `kv put` does, but only if its revision is `EXPECTED`.  The revision 0 means that the "
	"key must not exist.  Otherwise nothing changes, and the exit status is 6.  If a value may begin with a dash, "
	"put `--` before `KEY`.",
	.example = "kv cas -h db1,db2,db3 app/limit 41 20",
	.see = "[the store in shell scripts](../connect/key-value.md#shell-scripts)",
	.options = {CTL_OPTS_CONNECTION, &by_value_option},
	.run = run_cas
};

static const CtlCommand ctl_cmd_kv_del = {
	.name = "kv del",
	.arguments = "KEY",
	.takes_keys = true,
	.summary = "delete a key",
	.details = "Deletes a key.  A missing key is not an error.",
	.example = "kv del -h db1 app/limit",
	.options = {CTL_OPTS_CONNECTION, &is_prefix_option, &if_revision_option},
	.run = run_del
};

static const CtlCommand ctl_cmd_kv_ls = {
	.name = "kv ls",
	.arguments = "[PREFIX]",
	.takes_keys = true,
	.summary = "print the keys",
	.details = "Prints all keys, or the keys that begin with `PREFIX`, one per line.",
	.example = "kv ls -h db1 app/",
	.options = {CTL_OPTS_CONNECTION},
	.only_prints = true,
	.run = run_ls
};

static const CtlCommand ctl_cmd_kv_watch = {
	.name = "kv watch",
	.arguments = "[PREFIX]",
	.takes_keys = true,
	.summary = "print the keys, and then each change",
	.details = "Prints the keys that begin with `PREFIX` as changes of kind `put`, then a line of kind "
	"`position`, and then each change at once.  A line has revision, kind, key and value, as in format `tsv`.  "
	"With `--json` it is one object.  Each change comes once and in order, also if a member is lost.\n"
	"If the history no longer has the next change, as after a restore, the command prints a line of kind "
	"`reset` and starts over.  With `--after` it fails instead.",
	.example = "kv watch -h db1,db2,db3 --json app/",
	.see = "[changes in shell scripts](../connect/changes.md#watch-from-a-shell)",
	.options = {CTL_OPTS_CONNECTION, &after, CTL_OPTS_FORMAT},
	.run = run_watch
};

static const CtlCommand ctl_cmd_kv_dump = {
	.name = "kv dump",
	.arguments = "FILE",
	.summary = "write all keys to a file",
	.details = "Writes a consistent copy of all keys to `FILE`, with one JSON object per line.  It "
	"leaves out locks and other keys that have a lease.  An "
	"existing file is overwritten only after a confirmation or with `--yes`.  `-` is standard output.",
	.example = "kv dump -h db1 keys.json",
	.options = {CTL_OPTS_CONNECTION, &prefix, &ctl_opt_timeout, &ctl_opt_yes},
	.run = ctl_kv_dump
};

static const CtlCommand ctl_cmd_kv_restore = {
	.name = "kv restore",
	.arguments = "FILE",
	.summary = "write the keys of a dump back to the store",
	.details = "Writes the keys of a dump back to the store, with revisions higher than all earlier "
	"ones.  Keys that are not in the dump are left unchanged.  The whole file is checked first, "
	"so a bad one changes nothing.  Watchers must start over.  `-` is standard input.",
	.example = "kv restore -h db1 keys.json",
	.options = {CTL_OPTS_CONNECTION, &prefix, &ctl_opt_yes},
	.run = ctl_kv_restore
};

static const CtlCommand *const subcommands[] = {
	&ctl_cmd_kv_get, &ctl_cmd_kv_put, &ctl_cmd_kv_cas, &ctl_cmd_kv_del, &ctl_cmd_kv_ls,
	&ctl_cmd_kv_watch, &ctl_cmd_kv_dump, &ctl_cmd_kv_restore, NULL
};

const CtlCommand ctl_cmd_kv = {
	.name = "kv",
	.group = CTL_GROUP_OTHER,
	.summary = "read and write keys",
	.details = "Reads and writes the cluster's key-value store.  The connection options can come before"
	" or after the subcommand.\n"
	"Each subcommand uses any member that works.  A write whose outcome is unknown is not repeated: the exit "
	"status is 3.",
	.example = "kv -h db1 ls",
	.options = {CTL_OPTS_CONNECTION},
	.subcommands = subcommands
};

static bool
take_after(CtlOptions *options, const char *value)
{
	(void) options;
	return (after_revision = read_revision("option \"--after\"", value)) != NULL;
}

static bool
take_if_revision(CtlOptions *options, const char *value)
{
	(void) options;
	return (if_revision = read_revision("option \"--if-revision\"", value)) != NULL;
}

/* Returns a revision as SQL reads it, or NULL after an error message. */
static const char *
read_revision(const char *what, const char *text)
{
	int64		revision = 0;

	return ctl_read_int64(what, text, 0, PG_INT64_MAX, &revision) ? psprintf(INT64_FORMAT, revision) : NULL;
}

static int
run_get(CtlOptions *options)
{
	const char *key = options->arguments[0];
	const char *sql = with_revision ? "SELECT value, mod_revision FROM pgraft_kv_entry($1)" : "SELECT pgraft_kv_get($1)";
	PGresult   *row = ask_store(options, (CtlQuery) {sql, 1, .params = {key}});

	if (PQntuples(row) == 0 || PQgetisnull(row, 0, 0))
	{
		pg_log_error("there is no key \"%s\"", key);
		return CTL_MISSING;
	}
	if (with_revision)
		puts(PQgetvalue(row, 0, 1));
	puts(PQgetvalue(row, 0, 0));
	return CTL_OK;
}

static int
run_put(CtlOptions *options)
{
	CtlQuery	put = {"SELECT pgraft_kv_put($1, $2)", 2, {options->arguments[0], read_value(options->arguments[1])},
	.runs_once = true};

	ctl_print_outcome(ask_store(options, put), NULL);
	return CTL_OK;
}

static int
run_cas(CtlOptions *options)
{
	const char *key = options->arguments[0];
	const char *expected = by_value ? options->arguments[1] : read_revision("EXPECTED", options->arguments[1]);
	CtlQuery	cas = {by_value ? CAS_BY_VALUE : CAS, 3, {key, expected}, .runs_once = true};
	PGresult   *row;

	if (expected == NULL)
	{
		pg_log_error_hint("To compare the value instead of the revision, add --by-value.");
		return CTL_USAGE;
	}
	cas.params[2] = read_value(options->arguments[2]);
	row = ask_store(options, cas);
	if (PQntuples(row) == 0)
		return report_mismatch(key, by_value ? "value" : "revision");
	ctl_print_outcome(row, NULL);
	return CTL_OK;
}

static int
run_del(CtlOptions *options)
{
	const char *key = options->arguments[0];
	CtlQuery	del = {"SELECT pgraft_kv_delete($1)", 1, {key, if_revision}, .runs_once = true};
	PGresult   *row;

	if (is_prefix && if_revision != NULL)
		return ctl_wrong_usage("options --prefix and --if-revision cannot be used together");
	if (is_prefix && key[0] == '\0')
		return ctl_wrong_usage("the prefix must not be empty");
	if (is_prefix)
		del.sql = "SELECT pgraft_kv_delete_prefix($1)";
	else if (if_revision != NULL)
		del.sql = DELETE_IF;
	del.n_params += if_revision != NULL;
	row = ask_store(options, del);
	if (PQntuples(row) == 0)
		return report_mismatch(key, "revision");
	if (is_prefix)
		printf("Deleted %s %s.\n", PQgetvalue(row, 0, 0), strcmp(PQgetvalue(row, 0, 0), "1") == 0 ? "key" : "keys");
	else
		ctl_print_outcome(row, "Deleted.");
	return CTL_OK;
}

static int
run_ls(CtlOptions *options)
{
	CtlQuery	list = {"SELECT pgraft_kv_list_keys(coalesce($1, ''))", 1, .params = {options->arguments[0]}};
	PGresult   *keys = ask_store(options, list);

	for (int i = 0; i < PQntuples(keys); i++)
		puts(PQgetvalue(keys, i, 0));
	return CTL_OK;
}

static int
run_watch(CtlOptions *options)
{
	return ctl_kv_watch(options, options->n_arguments > 0 ? options->arguments[0] : "", after_revision);
}

/*
 * Returns the argument, or else standard input.  Exits if that is empty: a shell variable may have been, or
 * the program that was to write the value has failed.
 */
static const char *
read_value(const char *argument)
{
	const char *value;

	if (argument != NULL)
		return argument;
	value = isatty(STDIN_FILENO) ? "" : ctl_read_verbatim("-");
	ctl_exit_unless(value != NULL);
	if (value[0] == '\0')
		exit(ctl_wrong_usage("wrong number of arguments: VALUE is missing, and standard input has none"));
	return value;
}

/* Says that a condition was false, and returns the exit code. */
static int
report_mismatch(const char *key, const char *what)
{
	pg_log_error("key \"%s\" does not have the expected %s, so nothing was changed", key, what);
	return CTL_CONDITION_FALSE;
}

/* Returns the rows of a query, or exits.  These short queries need no session of their own. */
static PGresult *
ask_store(const CtlOptions *options, CtlQuery question)
{
	ctl_allow_poolers();
	return ctl_query_cluster(options, question);
}
