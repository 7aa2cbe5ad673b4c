/*-------------------------------------------------------------------------
 *
 * hba.c
 *	  pgraftctl hba: show and change the rules of pg_hba.conf that all members share.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/hba.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/hba_text.h"

#include "cli/editor.h"
#include "cli/streams.h"
#include "cli/values.h"
#include "cluster/connection.h"
#include "commands/commands.h"
#include "conf/hba.h"
#include "operations/shared_rules.h"

#define ATTEMPTS 10
#define TEMPLATE "# Rules for all members, as in pg_hba.conf.  The first rule that matches decides.\n" \
	"# TYPE  DATABASE  USER  ADDRESS  METHOD  [OPTIONS]\n"

/* Returns the new text, or NULL after an error message. */
typedef char *(*Change) (const CtlOptions *options, const char *text, const char *rule);

static int	run_show(CtlOptions *options);
static int	run_edit(PGconn *connection, const CtlOptions *options);
static int	run_add(CtlOptions *options);
static int	run_remove(CtlOptions *options);
static int	edit(PGconn *connection, const CtlOptions *options, const CtlRules *present);
static char *rule_argument(const CtlOptions *options);
static int	change_rule(const CtlOptions *options, Change change, const char *rule);
static char *with_rule(const CtlOptions *options, const char *text, const char *rule);
static char *without_rule(const CtlOptions *options, const char *text, const char *rule);
static bool require_line(const CtlOptions *options, const char *text);
static int	refuse_outdated(void);

static bool as_text = false;
static int	line_number = 0;	/* 0 = not given */

static const CtlOption text_option = {
	.name = "text",
	.text = "print the rules as lines of a file, with their comments",
	.kind = CTL_VALUE_FLAG, .variable = &as_text
};

static const CtlOption before = {
	.name = "before", .argument = "LINE",
	.text = "put the rule before the rule in this line (default: last)",
	.kind = CTL_VALUE_NUMBER, .maximum = PG_INT32_MAX, .variable = &line_number
};

static const CtlOption dry_run = {
	.name = "dry-run",
	.text = "let the members check the change, and change nothing",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, check)
};

static const CtlCommand show_command = {
	.name = "hba show",
	.summary = "show the shared rules",
	.details = "Shows the rules that all members share, with the number of each rule's line.",
	.example = "hba show -h db1",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT, &text_option},
	.only_prints = true,
	.run = run_show
};

static const CtlCommand edit_command = {
	.name = "hba edit",
	.arguments = "[FILE]",
	.summary = "change them in an editor, or replace them with a file",
	.details = "Opens the shared rules in the editor that the environment variable `EDITOR` names.  With "
	"`FILE`, replaces them with its text; `-` is standard input.  Shows the difference, and applies it "
	"after a confirmation.",
	.example = "hba edit -h db1 --yes rules.conf",
	.options = {CTL_OPTS_CONNECTION, &dry_run, &ctl_opt_timeout, &ctl_opt_yes},
	.run_connected = run_edit
};

static const CtlCommand add_command = {
	.name = "hba add",
	.arguments = "RULE...",
	.summary = "add one rule",
	.details = "Adds one rule, written as in `pg_hba.conf`.  If the rule exists, nothing is changed.",
	.example = "hba add -h db1 'hostssl shop shop 10.0.0.0/8 scram-sha-256'",
	.options = {CTL_OPTS_CONNECTION, &before, &dry_run, &ctl_opt_timeout, &ctl_opt_yes},
	.run = run_add
};

static const CtlCommand remove_command = {
	.name = "hba remove",
	.arguments = "RULE...",
	.summary = "remove one rule",
	.details = "Removes one rule.  Give the rule itself, or the number of its line in `pgraftctl hba show`.",
	.example = "hba remove -h db1 3",
	.options = {CTL_OPTS_CONNECTION, &dry_run, &ctl_opt_timeout, &ctl_opt_yes},
	.run = run_remove
};

static const CtlCommand *const subcommands[] = {
	&show_command, &edit_command, &add_command, &remove_command, NULL
};

const CtlCommand ctl_cmd_hba = {
	.name = "hba",
	.group = CTL_GROUP_REMOTE,
	.summary = "show and change pg_hba.conf of all members",
	.details = "Shows and changes the rules of `pg_hba.conf` that all members share.  They come before each "
	"member's own rules.  All members that answer check a change first.  They refuse an invalid rule, and a "
	"change that would lock out you or a member.  Members that are down get the rules when they are back.",
	.example = "hba -h db1 show",
	.see = "[client authentication](../operate/hba.md)",
	.options = {CTL_OPTS_CONNECTION},
	.subcommands = subcommands
};

static int
run_show(CtlOptions *options)
{
	PGconn	   *connection;
	CtlRules	rules;
	int			code = CTL_OK;

	if (as_text && options->format != CTL_PRETTY)
	{
		pg_log_error("options --text and --format cannot be used together");
		return CTL_USAGE;
	}
	connection = ctl_connect(options);
	if (connection == NULL || !ctl_read_rules(connection, &rules))
		code = CTL_FAILED;
	else if (as_text)
		printf("%s", rules.text);
	else
		code = ctl_print_rules(connection, rules.text, options->format);
	PQfinish(connection);
	return code;
}

static int
run_edit(PGconn *connection, const CtlOptions *options)
{
	CtlRules	present;

	return ctl_read_rules(connection, &present) ? edit(connection, options, &present) : CTL_FAILED;
}

static int
edit(PGconn *connection, const CtlOptions *options, const CtlRules *present)
{
	bool		in_editor = options->n_arguments == 0;
	const char *offered = present->text[0] != '\0' ? present->text : TEMPLATE;
	const char *path = in_editor ? ctl_edit_text("hba", offered) : options->arguments[0];
	const char *wanted;
	int			code = CTL_FAILED;

	if (path == NULL)
		return CTL_FAILED;
	wanted = ctl_read_input(path);
	if (wanted != NULL && in_editor && strcmp(wanted, offered) == 0)
		wanted = present->text;
	if (wanted != NULL && (in_editor || present->text[0] == '\0' || ctl_check_not_blank(wanted, path, "shared rules")))
		code = ctl_replace_rules(connection, options, present, wanted, true);
	if (code == CTL_RULES_OUTDATED)
		code = refuse_outdated();
	if (in_editor)
		ctl_finish_edit(path, code == CTL_OK && !options->check);
	return code;
}

static int
run_add(CtlOptions *options)
{
	char	   *rule = rule_argument(options);

	return rule != NULL ? change_rule(options, with_rule, rule) : CTL_USAGE;
}

static int
run_remove(CtlOptions *options)
{
	const char *first = options->arguments[0];
	char	   *rule = rule_argument(options);

	if (rule == NULL || (options->n_arguments == 1 && first[strspn(first, "0123456789")] == '\0' &&
						 !ctl_read_number("LINE", first, PG_INT32_MAX, &line_number)))
		return CTL_USAGE;
	return change_rule(options, without_rule, rule);
}

/* Returns the arguments as one clean line, or NULL after an error message. */
static char *
rule_argument(const CtlOptions *options)
{
	PgraftHbaLine line = {0};
	char	   *rule = options->arguments[0];
	int			i;

	for (i = 1; i < options->n_arguments; i++)
		rule = psprintf("%s %s", rule, options->arguments[i]);
	rule = pgraft_hba_clean(rule);
	if (ctl_hba_has_rule_at(rule, 1) && pgraft_hba_next_line(rule, &line) && *line.end == '\0')
		return rule;
	pg_log_error("the arguments must be exactly one rule");
	pg_log_error_hint("To change several rules at once, run \"%s\".", ctl_command(options, "hba edit"));
	return NULL;
}

/* After somebody else's change it starts again, unless the user has named a line of the old text. */
static int
change_rule(const CtlOptions *options, Change change, const char *rule)
{
	PGconn	   *connection = ctl_connect(options);
	int			attempts = line_number != 0 ? 1 : ATTEMPTS;
	int			code = connection != NULL ? CTL_RULES_OUTDATED : CTL_FAILED;

	while (code == CTL_RULES_OUTDATED && attempts-- > 0)
	{
		CtlRules	present;
		char	   *wanted = NULL;

		if (ctl_read_rules(connection, &present))
			wanted = change(options, present.text, rule);
		code = wanted != NULL ? ctl_replace_rules(connection, options, &present, wanted, false) : CTL_FAILED;
	}
	PQfinish(connection);
	return code == CTL_RULES_OUTDATED ? refuse_outdated() : code;
}

/*
 * A rule that comes only after the wanted place may never match, so it is moved there.  The default
 * place is the end, but before a rule that rejects all other connections.
 */
static char *
with_rule(const CtlOptions *options, const char *text, const char *rule)
{
	int			found = ctl_hba_find(text, rule);
	int			place = line_number != 0 ? line_number : ctl_hba_find(text, "host all all all reject");

	if (line_number != 0 && !require_line(options, text))
		return NULL;
	if (found != 0 && (place == 0 || found <= place))
		return pg_strdup(text);
	return ctl_hba_insert(ctl_hba_remove(text, found), rule, place);
}

/* A rule that is given as text is removed from each line that has it. */
static char *
without_rule(const CtlOptions *options, const char *text, const char *rule)
{
	char	   *rest = NULL;
	int			found;

	if (line_number != 0)
		return require_line(options, text) ? ctl_hba_remove(text, line_number) : NULL;
	while ((found = ctl_hba_find(text, rule)) != 0)
		text = rest = ctl_hba_remove(text, found);
	if (rest == NULL)
	{
		pg_log_error("the members do not share this rule");
		pg_log_error_hint("\"%s\" shows the shared rules.  A member's own rules are in its \"pg_hba.conf\".",
						  ctl_command(options, "hba show"));
	}
	return rest;
}

static bool
require_line(const CtlOptions *options, const char *text)
{
	if (ctl_hba_has_rule_at(text, line_number))
		return true;
	pg_log_error("no shared rule begins in line %d", line_number);
	pg_log_error_hint("\"%s\" shows the lines.", ctl_command(options, "hba show"));
	return false;
}

static int
refuse_outdated(void)
{
	pg_log_error("somebody else has changed the shared rules meanwhile, so your change was not applied");
	pg_log_error_hint("Look at the present rules, and repeat your change.");
	return CTL_FAILED;
}
