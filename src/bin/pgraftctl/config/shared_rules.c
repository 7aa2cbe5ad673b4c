/*-------------------------------------------------------------------------
 *
 * shared_rules.c
 *	  pgraftctl hba: shows and changes the rules of pg_hba.conf that all members share.
 *
 * A change goes the way of a shared setting:
 *
 *		each member that answers checks the new rules, and nothing is changed if one refuses
 *		the cluster stores them, unless somebody else has changed them meanwhile
 *		each member writes them to its file, also one that we cannot reach (src/ha/cluster_hba.c)
 *		we wait until they are in force on the members that answer
 *
 * A member checks that the login of our session still works.  So each is queried through the
 * connection that the next change would use, too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/config/shared_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/hba_text.h"

#include "cli/cli.h"
#include "cluster/note.h"
#include "conf/conf.h"
#include "config/config.h"

#define ATTEMPTS 10
#define TEMPLATE "# Rules for all members, as in pg_hba.conf.  The first rule that matches decides.\n" \
	"# TYPE  DATABASE  USER  ADDRESS  METHOD  [OPTIONS]\n"

#define EXCEEDS_ENTRY_SIZE "SELECT 1 FROM pg_settings WHERE name = 'pgraft.max_entry_size' AND setting::bigint * 1024 < %zu"

/* Returns the new text.  Exits if the change does not fit the old one. */
typedef char *(*Change) (const CtlOptions *options, const char *text, const char *rule);

typedef struct Notices
{
	PQnoticeReceiver print;		/* the usual receiver of a session */
	CtlList		printed;
} Notices;

typedef struct Rules
{
	char	   *text;
	char	   *revision;
} Rules;

static int	run_show(CtlOptions *options);
static void run_edit(PGconn *connection, const CtlOptions *options);
static int	run_add(CtlOptions *options);
static int	run_remove(CtlOptions *options);
static char *rule_argument(const CtlOptions *options);
static int	change_rule(const CtlOptions *options, Change change, const char *rule);
static char *with_rule(const CtlOptions *options, const char *text, const char *rule);
static char *without_rule(const CtlOptions *options, const char *text, const char *rule);
static void require_line(const CtlOptions *options, const char *text);
static int	refuse_outdated(void);
static Rules read_rules(PGconn *connection);
static void print_rules(PGconn *connection, const char *text, CtlFormat format);
static bool replace_rules(PGconn *connection, const CtlOptions *options, const Rules *present,
						  const char *wanted, bool confirms);
static void check_everywhere(const CtlMember *members, int n, const char *rules);
static void print_once(void *arg, const PGresult *notice);
static void report_unchecked(PGconn *connection, const CtlMember *members, int n);
static bool store(PGconn *connection, const CtlOptions *options, const char *const *parameters,
				  const CtlMember *members, int n);

static bool as_text = false;
static int	line_number = 0;	/* 0 = not given */

static const CtlOption text_option = {
	.name = "text",
	.text = "print the rules as lines of a file, with their comments",
	.kind = CTL_VALUE_FLAG, .variable = &as_text
};

static const CtlOption before_option = {
	.name = "before", .argument = "LINE",
	.text = "put the rule before the rule on this line, or with 1 first (default: last, or before `host all all all reject`)",
	.kind = CTL_VALUE_NUMBER, .maximum = PG_INT32_MAX, .variable = &line_number
};

static const CtlOption dry_run_option = {
	.name = "dry-run",
	.text = "have the members check the change without applying it",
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
	.details = "Opens the shared rules in the editor named by the environment variable `EDITOR`.  With "
	"`FILE`, replaces them with its text; `-` is standard input.  Shows the difference, and applies it "
	"after a confirmation.",
	.example = "hba edit -h db1 --yes rules.conf",
	.options = {CTL_OPTS_CONNECTION, &dry_run_option, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes},
	.run_connected = run_edit
};

static const CtlCommand add_command = {
	.name = "hba add",
	.arguments = "RULE...",
	.summary = "add one rule",
	.details = "Adds one rule, written as in `pg_hba.conf`.  If the rule exists, nothing is changed.",
	.example = "hba add -h db1 'hostssl shop shop 10.0.0.0/8 scram-sha-256'",
	.options = {
		CTL_OPTS_CONNECTION, &before_option, &dry_run_option, &ctl_opt_reason, &ctl_opt_timeout,
		&ctl_opt_yes
	},
	.run = run_add
};

static const CtlCommand remove_command = {
	.name = "hba remove",
	.arguments = "RULE...",
	.summary = "remove one rule",
	.details = "Removes one rule.  Give the rule itself, or the number of its line in `pgraftctl hba show`.",
	.example = "hba remove -h db1 3",
	.options = {CTL_OPTS_CONNECTION, &dry_run_option, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes},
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
	"change that would lock out you or a member.  Members that are down get the rules when they return.",
	.example = "hba -h db1 show",
	.see = "[client authentication](../operate/hba.md)",
	.options = {CTL_OPTS_CONNECTION},
	.subcommands = subcommands
};

static int
run_show(CtlOptions *options)
{
	PGconn	   *connection;

	if (as_text && options->format != CTL_PRETTY)
	{
		pg_log_error("options --text and --format cannot be used together");
		return CTL_USAGE;
	}
	connection = ctl_connect_to_cluster(options);
	if (as_text)
		printf("%s", read_rules(connection).text);
	else
		print_rules(connection, read_rules(connection).text, options->format);
	return CTL_OK;
}

static void
run_edit(PGconn *connection, const CtlOptions *options)
{
	Rules		present = read_rules(connection);
	bool		in_editor = options->n_arguments == 0;
	const char *offered = present.text[0] != '\0' ? present.text : TEMPLATE;
	const char *path = in_editor ? ctl_edit_text("hba", offered) : options->arguments[0];
	const char *wanted = ctl_read_input(path);

	ctl_exit_unless(wanted != NULL &&
					(in_editor || present.text[0] == '\0' || ctl_check_not_blank(wanted, path, "shared rules")));
	if (in_editor && strcmp(wanted, offered) == 0)
		wanted = present.text;
	if (!replace_rules(connection, options, &present, wanted, true))
		exit(refuse_outdated());
	if (!options->check)
		ctl_discard_edit();
}

static int
run_add(CtlOptions *options)
{
	return change_rule(options, with_rule, rule_argument(options));
}

static int
run_remove(CtlOptions *options)
{
	const char *first = options->arguments[0];
	char	   *rule = rule_argument(options);

	if (options->n_arguments == 1 && first[strspn(first, "0123456789")] == '\0' &&
		!ctl_read_number("LINE", first, PG_INT32_MAX, &line_number))
		return CTL_USAGE;
	return change_rule(options, without_rule, rule);
}

/* Returns the arguments as one clean line.  Exits if they are not exactly one rule. */
static char *
rule_argument(const CtlOptions *options)
{
	PgraftHbaLine line = {0};
	char	   *rule = options->arguments[0];

	for (int i = 1; i < options->n_arguments; i++)
		rule = psprintf("%s %s", rule, options->arguments[i]);
	rule = pgraft_hba_clean(rule);
	if (ctl_hba_has_rule_at(rule, 1) && pgraft_hba_next_line(rule, &line) && *line.end == '\0')
		return rule;
	pg_log_error("the arguments must be exactly one rule");
	pg_log_error_hint("To change several rules at once, run \"%s\".", ctl_command(options, "hba edit"));
	exit(CTL_USAGE);
}

/* After somebody else's change it starts again, unless the user has named a line of the old text. */
static int
change_rule(const CtlOptions *options, Change change, const char *rule)
{
	PGconn	   *connection = ctl_connect_to_cluster(options);

	for (int attempts = line_number != 0 ? 1 : ATTEMPTS; attempts > 0; attempts--)
	{
		Rules		present = read_rules(connection);

		if (replace_rules(connection, options, &present, change(options, present.text, rule), false))
			return CTL_OK;
	}
	return refuse_outdated();
}

/*
 * A rule that comes only after the wanted line may never match, so it is moved there.  The default
 * position is the end, but before a rule that rejects all other connections.
 */
static char *
with_rule(const CtlOptions *options, const char *text, const char *rule)
{
	int			found = ctl_hba_find(text, rule);
	int			position = line_number != 0 ? line_number : ctl_hba_find(text, "host all all all reject");

	/* line 1 is the beginning, even without a rule there */
	if (line_number > 1)
		require_line(options, text);
	if (found != 0 && (position == 0 || found <= position))
		return pg_strdup(text);
	return ctl_hba_insert(ctl_hba_remove(text, found), rule, position);
}

/* A rule that is given as text is removed from each line that has it. */
static char *
without_rule(const CtlOptions *options, const char *text, const char *rule)
{
	char	   *rest = NULL;
	int			found;

	if (line_number != 0)
	{
		require_line(options, text);
		return ctl_hba_remove(text, line_number);
	}
	while ((found = ctl_hba_find(text, rule)) != 0)
		text = rest = ctl_hba_remove(text, found);
	if (rest != NULL)
		return rest;
	pg_log_error("the members do not share this rule");
	pg_log_error_hint("\"%s\" shows the shared rules.  A member's own rules are in its \"pg_hba.conf\".",
					  ctl_command(options, "hba show"));
	exit(CTL_FAILED);
}

static void
require_line(const CtlOptions *options, const char *text)
{
	if (ctl_hba_has_rule_at(text, line_number))
		return;
	pg_log_error("no shared rule begins on line %d", line_number);
	pg_log_error_hint("\"%s\" shows the lines.", ctl_command(options, "hba show"));
	exit(CTL_FAILED);
}

static int
refuse_outdated(void)
{
	pg_log_error("someone else has changed the shared rules in the meantime, so your change was not applied");
	pg_log_error_hint("Review the current rules, and make your change again.");
	return CTL_FAILED;
}

/* Reads the newest rules.  Exits if that fails. */
static Rules
read_rules(PGconn *connection)
{
	PGresult   *row = ctl_read(connection, "SELECT rules, revision FROM pgraft_hba()", 0, NULL, NULL);

	ctl_exit_unless(row != NULL);
	return (Rules) {ctl_decode_bytea(PQgetvalue(row, 0, 0)), PQgetvalue(row, 0, 1)};
}

/* Prints one row for each rule of the text. */
static void
print_rules(PGconn *connection, const char *text, CtlFormat format)
{
	PQExpBuffer sql = createPQExpBuffer();
	PgraftHbaLine line = {0};

	appendPQExpBufferStr(sql, "SELECT * FROM (VALUES (0, '', '', '', '', '', '')");
	while (pgraft_hba_next_line(text, &line))
	{
		PgraftHbaRule rule = pgraft_hba_split(line.joined);
		const char *fields[] = {rule.type, rule.database, rule.user, rule.address, rule.method, rule.options};
		size_t		i;

		appendPQExpBuffer(sql, ", (%d", line.number);
		for (i = 0; i < lengthof(fields); i++)
		{
			char	   *literal = PQescapeLiteral(connection, fields[i], strlen(fields[i]));

			if (literal == NULL)
			{
				pg_log_error("line %d is not in the encoding of this terminal", line.number);
				pg_log_error_hint("Use --text.");
				exit(CTL_FAILED);
			}
			appendPQExpBuffer(sql, ", nullif(%s, '')", literal);
			PQfreemem(literal);
		}
		appendPQExpBufferChar(sql, ')');
	}
	appendPQExpBufferStr(sql, ") rule (\"Line\", \"Type\", \"Database\", \"User\", \"Address\", \"Method\", \"Options\")"
						 " WHERE \"Type\" <> '' ORDER BY 1");
	(void) ctl_print_query(connection, sql->data, format, "The members share no rules.");
}

/*
 * Prints the difference, has each member check the wanted text, and puts it into force.  With
 * `confirms`, the user must confirm first.  With options->check, nothing is changed.  Returns false,
 * without a message, if the rules are no longer the present ones.  Exits after any other failure.
 */
static bool
replace_rules(PGconn *connection, const CtlOptions *options, const Rules *present,
			  const char *wanted, bool confirms)
{
	PQExpBuffer bytes = createPQExpBuffer();
	const char *parameters[2];
	CtlMember  *members = NULL;
	int			n;

	wanted = pgraft_hba_clean(wanted);
	if (strcmp(wanted, present->text) == 0)
	{
		printf("Nothing was changed.\n");
		return true;
	}
	if (ctl_value(ctl_try_query(connection, psprintf(EXCEEDS_ENTRY_SIZE, strlen(wanted)), 0, NULL,
								CTL_ANSWER_SECONDS)) != NULL)
	{
		pg_log_error("the rules are too large");
		pg_log_error_detail("They have %zu bytes, which is more than \"pgraft.max_entry_size\".", strlen(wanted));
		exit(CTL_FAILED);
	}
	ctl_progress("%s", ctl_hba_diff(present->text, wanted));
	appendPQExpBufferStr(bytes, "\\x");
	for (; *wanted != '\0'; wanted++)
		appendPQExpBuffer(bytes, "%02x", (unsigned char) *wanted);
	parameters[0] = bytes->data;
	parameters[1] = present->revision;
	n = ctl_connect_members(connection, &members);
	ctl_exit_unless(n >= 0);
	check_everywhere(members, n, parameters[0]);
	report_unchecked(connection, members, n);
	if (options->check)
	{
		printf("Dry run: the members that answer accept the change.  Nothing was changed.\n");
		return true;
	}
	if (confirms)
		ctl_confirm_change(options, connection, NULL, "Apply these changes to {cluster}?");

	/* a repeated "hba remove LINE" would remove the next rule */
	ctl_defer_interrupt();
	return store(connection, options, parameters, members, n);
}

static void
check_everywhere(const CtlMember *members, int n, const char *rules)
{
	Notices		notices = {0};
	int			code = CTL_OK;
	int			i;

	for (i = 0; i < n && code == CTL_OK; i++)
		if (members[i].answers)
		{
			notices.print = PQsetNoticeReceiver(members[i].connection, print_once, &notices);
			PQclear(ctl_read(members[i].connection, "SELECT pgraft_check_hba($1::bytea)", 1, &rules, &code));
			(void) PQsetNoticeReceiver(members[i].connection, notices.print, NULL);
		}
	if (code != CTL_OK)
		pg_fatal("member %s refused the change, and no member was changed", members[i - 1].id);
}

/* Prints a server's warning, unless another member has given the same one. */
static void
print_once(void *arg, const PGresult *notice)
{
	Notices    *notices = arg;

	if (ctl_list_has_text(&notices->printed, PQresultErrorMessage(notice)))
		return;
	ctl_list_add_text(&notices->printed, PQresultErrorMessage(notice));
	notices->print(NULL, notice);
}

/* A witness has none of the cluster's roles, so we cannot log in to it. */
static void
report_unchecked(PGconn *connection, const CtlMember *members, int n)
{
	PGresult   *witnesses = ctl_read(connection, "SELECT node_id FROM pgraft_get_nodes()"
									 " WHERE role = 'witness' ORDER BY node_id", 0, NULL, NULL);

	for (int i = 0; i < n; i++)
		if (!members[i].answers)
			pg_log_warning("member %s checks the change only when it gets it, and keeps its rules if it cannot load the new ones",
						   members[i].id);
	for (int i = 0; i < PQntuples(witnesses); i++)
		printf("Member %s is a witness.  It checks the change when it gets it.\n", PQgetvalue(witnesses, i, 0));
	PQclear(witnesses);
	fflush(stdout);
}

/* Stores the rules, and waits until they are in force.  Returns false if somebody else has changed them. */
static bool
store(PGconn *connection, const CtlOptions *options, const char *const *parameters,
	  const CtlMember *members, int n)
{
	char	   *revision = ctl_value(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_set_hba($1::bytea, $2::bigint)"), 2, parameters,
											   CTL_OR_EXIT));
	bool		all = true;

	if (revision == NULL)
		return false;
	for (int i = 0; i < n; i++)
	{
		all = all && members[i].answers;
		if (!members[i].answers ||
			ctl_wait_until(members[i].connection, psprintf("SELECT revision >= %s FROM pgraft_hba_status()", revision),
						   options->timeout_seconds, psprintf("member %s to load the new rules", members[i].id)))
			continue;
		pg_log_error_detail("The cluster has stored the change.  The member applies it as soon as it can.");
		pg_log_error_hint("\"%s\" shows the cause.", ctl_command(options, "check"));
		exit(CTL_UNKNOWN);
	}
	printf("Done: the change is in effect%s.\n", all ? "" : " on the members that answer");
	return true;
}

char	  **
ctl_find_rules_not_in_force(const CtlMember *members, int n)
{
	char	  **causes = pg_malloc0(sizeof(char *) * (size_t) n);
	int64	   *revisions = pg_malloc0(sizeof(int64) * (size_t) n);
	int64		newest = 0;

	for (int i = 0; i < n; i++)
	{
		PGconn	   *connection = members[i].connection;
		PGresult   *status = !members[i].answers ? NULL :
			ctl_try_query(connection, ctl_full_names(connection, "SELECT * FROM pgraft_hba_status()"), 0, NULL, CTL_SLOW_SECONDS);

		revisions[i] = PQntuples(status) == 1 ? strtoll(PQgetvalue(status, 0, 0), NULL, 10) : -1;
		newest = Max(newest, revisions[i]);
		if (PQntuples(status) == 1 && !PQgetisnull(status, 0, 1))
			causes[i] = pg_strdup(PQgetvalue(status, 0, 1));
		PQclear(status);
	}
	for (int i = 0; i < n; i++)
		if (causes[i] == NULL && revisions[i] >= 0 && revisions[i] < newest)
			causes[i] = "it has not loaded the latest ones yet";
	return causes;
}
