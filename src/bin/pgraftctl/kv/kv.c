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

#include "cli/cli.h"
#include "kv/kv.h"

static bool take_after(CtlOptions *options, const char *value);
static int	run_get(CtlOptions *options);
static int	run_put(CtlOptions *options);
static int	run_del(CtlOptions *options);
static int	run_ls(CtlOptions *options);
static int	run_watch(CtlOptions *options);
static int	change(const CtlOptions *options, const char *sql, const char *done);
static PGresult *look_up(const CtlOptions *options, const char *sql);
static PGconn *connect_to_store(const CtlOptions *options);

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

static const CtlCommand ctl_cmd_kv_get = {
	.name = "kv get",
	.arguments = "KEY",
	.takes_keys = true,
	.summary = "print the value of a key",
	.details = "Prints the value of a key.  If the key does not exist, the exit status is 4.",
	.example = "kv get -h db1 app/limit",
	.options = {CTL_OPTS_CONNECTION},
	.only_prints = true,
	.run = run_get
};

static const CtlCommand ctl_cmd_kv_put = {
	.name = "kv put",
	.arguments = "KEY VALUE",
	.takes_keys = true,
	.ends_with_value = true,
	.summary = "set a key",
	.details = "Sets a key, and prints the new revision of the store.  `VALUE` may begin with a dash.  "
	"If it could be an option of this command, put `--` before `KEY`.",
	.example = "kv put -h db1 app/limit -1",
	.options = {CTL_OPTS_CONNECTION},
	.run = run_put
};

static const CtlCommand ctl_cmd_kv_del = {
	.name = "kv del",
	.arguments = "KEY",
	.takes_keys = true,
	.summary = "delete a key",
	.details = "Deletes a key.  A missing key is not an error.",
	.example = "kv del -h db1 app/limit",
	.options = {CTL_OPTS_CONNECTION},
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
	&ctl_cmd_kv_get, &ctl_cmd_kv_put, &ctl_cmd_kv_del, &ctl_cmd_kv_ls, &ctl_cmd_kv_watch,
	&ctl_cmd_kv_dump, &ctl_cmd_kv_restore, NULL
};

const CtlCommand ctl_cmd_kv = {
	.name = "kv",
	.group = CTL_GROUP_OTHER,
	.summary = "read and write keys",
	.details = "Reads and writes the cluster's key-value store.  The connection options can come before"
	" or after the subcommand.",
	.example = "kv -h db1 ls",
	.options = {CTL_OPTS_CONNECTION},
	.subcommands = subcommands
};

static bool
take_after(CtlOptions *options, const char *value)
{
	int64		revision = 0;

	(void) options;
	if (!ctl_read_int64("option \"--after\"", value, 0, PG_INT64_MAX, &revision))
		return false;
	after_revision = psprintf("%lld", (long long) revision);
	return true;
}

static int
run_get(CtlOptions *options)
{
	char	   *value = ctl_value(look_up(options, "SELECT pgraft_kv_get($1)"));

	if (value == NULL)
	{
		pg_log_error("there is no key \"%s\"", options->arguments[0]);
		return CTL_MISSING;
	}
	puts(value);
	return CTL_OK;
}

static int
run_put(CtlOptions *options)
{
	return change(options, "SELECT pgraft_kv_put($1, $2)", NULL);
}

static int
run_del(CtlOptions *options)
{
	return change(options, "SELECT pgraft_kv_delete($1)", "Deleted.");
}

static int
run_ls(CtlOptions *options)
{
	PGresult   *keys = look_up(options, "SELECT pgraft_kv_list_keys(coalesce($1, ''))");

	for (int i = 0; i < PQntuples(keys); i++)
		puts(PQgetvalue(keys, i, 0));
	return CTL_OK;
}

static int
run_watch(CtlOptions *options)
{
	return ctl_kv_watch(options, options->n_arguments > 0 ? options->arguments[0] : "", after_revision);
}

/* Runs a function whose parameters are the arguments.  Prints `done`, or else the result. */
static int
change(const CtlOptions *options, const char *sql, const char *done)
{
	ctl_print_outcome(ctl_query(connect_to_store(options), sql, options->n_arguments,
								(const char *const *) options->arguments, CTL_OR_EXIT), done);
	return CTL_OK;
}

/* Runs a query whose parameter is the first argument, or null.  Exits if it fails. */
static PGresult *
look_up(const CtlOptions *options, const char *sql)
{
	return ctl_read(connect_to_store(options), sql, 1, (const char *const *) options->arguments, CTL_OR_EXIT);
}

/* These short queries need no session of their own. */
static PGconn *
connect_to_store(const CtlOptions *options)
{
	ctl_allow_poolers();
	return ctl_connect_to_cluster(options);
}
