/*-------------------------------------------------------------------------
 *
 * shared_rules.c
 *	  Reads and replaces the rules of pg_hba.conf that all members share.
 *
 * A change goes the way of a shared setting:
 *
 *		each member that answers checks the new rules, and nothing is changed if one refuses
 *		the cluster stores them, unless somebody else has changed them meanwhile
 *		each member writes them to its file, also one that we cannot ask (src/ha/cluster_hba.c)
 *		we wait until they are in force on the members that answer
 *
 * A member checks that the login of our session still works.  So each is asked through the
 * connection that the next change would use, too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/operations/shared_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "fe_utils/simple_list.h"

#include "pgraft/hba_text.h"

#include "cli/options.h"
#include "cluster/confirmation.h"
#include "cluster/deadline.h"
#include "cluster/query.h"
#include "cluster/schema.h"
#include "conf/hba.h"
#include "operations/shared_rules.h"

#define ASK_SECONDS 10

typedef struct Notices
{
	PQnoticeReceiver print;		/* the usual receiver of a session */
	SimpleStringList printed;
} Notices;

static int	check_everywhere(const CtlMember *members, int n, const char *rules);
static void print_once(void *arg, const PGresult *notice);
static int	store(PGconn *connection, const CtlOptions *options, const char *const *parameters,
				  const CtlMember *members, int n);
static void report_unchecked(PGconn *connection, const CtlMember *members, int n);

bool
ctl_read_rules(PGconn *connection, CtlRules *rules)
{
	int			code;
	PGresult   *row = ctl_read(connection, "SELECT rules, revision FROM pgraft_hba()", 0, NULL, &code);
	unsigned char *bytes;
	size_t		length;

	if (row == NULL)
		return false;
	bytes = PQunescapeBytea((const unsigned char *) PQgetvalue(row, 0, 0), &length);
	if (bytes == NULL)
		pg_fatal("out of memory");
	rules->text = psprintf("%.*s", (int) length, (const char *) bytes);
	rules->revision = pg_strdup(PQgetvalue(row, 0, 1));
	PQfreemem(bytes);
	PQclear(row);
	return true;
}

int
ctl_print_rules(PGconn *connection, const char *text, CtlFormat format)
{
	PQExpBuffer sql = createPQExpBuffer();
	PgraftHbaLine line = {0};
	int			n;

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
				return CTL_FAILED;
			}
			appendPQExpBuffer(sql, ", nullif(%s, '')", literal);
			PQfreemem(literal);
		}
		appendPQExpBufferChar(sql, ')');
	}
	appendPQExpBufferStr(sql, ") rule (\"Line\", \"Type\", \"Database\", \"User\", \"Address\", \"Method\", \"Options\")"
						 " WHERE \"Type\" <> '' ORDER BY 1");
	return ctl_print_found(connection, sql->data, format, "The members share no rules.", &n);
}

int
ctl_replace_rules(PGconn *connection, const CtlOptions *options, const CtlRules *present,
				  const char *wanted, bool ask)
{
	PQExpBuffer bytes = createPQExpBuffer();
	const char *parameters[2];
	CtlMember  *members = NULL;
	int			code;
	int			n;

	wanted = pgraft_hba_clean(wanted);
	if (strcmp(wanted, present->text) == 0)
	{
		printf("Nothing was changed.\n");
		return CTL_OK;
	}
	printf("%s", ctl_hba_diff(present->text, wanted));
	fflush(stdout);
	appendPQExpBufferStr(bytes, "\\x");
	for (; *wanted != '\0'; wanted++)
		appendPQExpBuffer(bytes, "%02x", (unsigned char) *wanted);
	parameters[0] = bytes->data;
	parameters[1] = present->revision;
	n = ctl_connect_members(connection, &members);
	if (n < 0)
		return CTL_FAILED;
	code = check_everywhere(members, n, parameters[0]);
	if (code == CTL_OK)
		report_unchecked(connection, members, n);
	if (code == CTL_OK && options->check)
		printf("Dry run: the members that answer accept the change.  Nothing was changed.\n");
	else if (code == CTL_OK)
		code = ask && !ctl_confirm_change(options, connection, NULL, "Apply these changes to {cluster}?") ? CTL_FAILED :
			store(connection, options, parameters, members, n);
	ctl_close_members(members, n);
	return code;
}

static int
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
	if (code == CTL_OK)
		return CTL_OK;
	pg_log_error("member %s refused the change, and no member was changed", members[i - 1].id);
	return CTL_FAILED;
}

/* Prints a server's warning, unless another member has given the same one. */
static void
print_once(void *arg, const PGresult *notice)
{
	Notices    *notices = arg;

	if (simple_string_list_member(&notices->printed, PQresultErrorMessage(notice)))
		return;
	simple_string_list_append(&notices->printed, PQresultErrorMessage(notice));
	notices->print(NULL, notice);
}

/* A witness has none of the cluster's roles, so we cannot log in to it. */
static void
report_unchecked(PGconn *connection, const CtlMember *members, int n)
{
	int			code;
	PGresult   *witnesses = ctl_read(connection, "SELECT node_id FROM pgraft_get_nodes()"
									 " WHERE role = 'witness' ORDER BY node_id", 0, NULL, &code);
	int			i;

	for (i = 0; i < n; i++)
		if (!members[i].answers)
			pg_log_warning("member %s checks the change only when it gets it, and keeps its rules if it cannot load the new ones",
						   members[i].id);
	for (i = 0; i < PQntuples(witnesses); i++)
		printf("Member %s is a witness.  It checks the change when it gets it.\n", PQgetvalue(witnesses, i, 0));
	PQclear(witnesses);
	fflush(stdout);
}

static int
store(PGconn *connection, const CtlOptions *options, const char *const *parameters,
	  const CtlMember *members, int n)
{
	int			code;
	char	   *revision = ctl_query_text(connection, "SELECT pgraft_set_hba($1::bytea, $2::bigint)", 2, parameters,
										  &code);
	bool		all = true;
	int			i;

	if (revision == NULL)
		return code == CTL_OK ? CTL_RULES_OUTDATED : code;
	for (i = 0; i < n; i++)
	{
		all = all && members[i].answers;
		if (!members[i].answers ||
			ctl_wait_until(members[i].connection, psprintf("SELECT revision >= %s FROM pgraft_hba_status()", revision),
						   options->timeout_seconds, psprintf("member %s to load the new rules", members[i].id)))
			continue;
		pg_log_error_detail("The cluster has stored the change.  The member applies it as soon as it can.");
		pg_log_error_hint("\"%s\" shows the cause.", ctl_command(options, "check"));
		return CTL_UNKNOWN;
	}
	printf("Done: the change is in force%s.\n", all ? "" : " on the members that answer");
	return CTL_OK;
}

/* The query fails on a member of an older release.  Such a cluster has no shared rules. */
char	  **
ctl_find_rules_not_in_force(const CtlMember *members, int n)
{
	char	  **causes = pg_malloc0(sizeof(char *) * (size_t) n);
	int64	   *revisions = pg_malloc0(sizeof(int64) * (size_t) n);
	int64		newest = 0;
	int			i;

	for (i = 0; i < n; i++)
	{
		PGconn	   *connection = members[i].connection;
		PGresult   *status = !members[i].answers ? NULL :
			ctl_ask(connection, ctl_full_names(connection, "SELECT * FROM pgraft_hba_status()"), ASK_SECONDS);

		revisions[i] = PQntuples(status) == 1 ? strtoll(PQgetvalue(status, 0, 0), NULL, 10) : -1;
		newest = Max(newest, revisions[i]);
		if (PQntuples(status) == 1 && !PQgetisnull(status, 0, 1))
			causes[i] = pg_strdup(PQgetvalue(status, 0, 1));
		PQclear(status);
	}
	for (i = 0; i < n; i++)
		if (causes[i] == NULL && revisions[i] >= 0 && revisions[i] < newest)
			causes[i] = "it has not loaded the newest ones yet";
	return causes;
}
