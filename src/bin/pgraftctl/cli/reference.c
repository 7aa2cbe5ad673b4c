/*-------------------------------------------------------------------------
 *
 * reference.c
 *	  Generates the reference page and the man page from the declarations of the commands.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/reference.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/version.h"

#include "cli/cli.h"

/* Options that the page describes once, in a section of their own. */
typedef struct SharedOptions
{
	const char *title;
	const char *anchor;
	const CtlOption *const *options;	/* ends with NULL */
} SharedOptions;

static const CtlOption *const connection_options[] = {CTL_OPTS_CONNECTION, NULL};

static const CtlOption *const common_options[] = {
	CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_port, &ctl_opt_from_username, CTL_OPTS_REPAIR,
	CTL_OPTS_FORMAT, &ctl_opt_watch, &ctl_opt_repeat, &ctl_opt_timeout, &ctl_opt_yes, NULL
};

static const CtlOption *const member_options[] = {
	CTL_OPTS_MEMBER, &ctl_opt_server_certificate, &ctl_opt_pg_port, &ctl_opt_socket_directory,
	&ctl_opt_password_file, &ctl_opt_role, &ctl_opt_site, NULL
};

static const SharedOptions shared[] = {
	{"Common options", "common-options", common_options},
	{"Member options", "member-options", member_options}
};

#define OPTION_TABLE_HEAD "| option | meaning |\n|---|---|\n"

static void print_section(FILE *out, const CtlCommand *command, const char *heading);
static void print_own_options(FILE *out, const CtlCommand *command);
static void print_option_row(FILE *out, const CtlOption *option);
static void print_shared_names(FILE *out, const CtlCommand *command, const SharedOptions *set);
static bool has_connection_options(const CtlCommand *command);
static bool is_among(const CtlOption *option, const CtlOption *const *list);
static void print_man_section(FILE *out, const CtlCommand *command);
static void print_roff(FILE *out, const char *text);

void
ctl_print_markdown(FILE *out, const CtlCommand *const *commands)
{
	const CtlCommand *const *command;

	for (size_t i = 0; i < lengthof(shared); i++)
	{
		fprintf(out, "## %s\n\n" OPTION_TABLE_HEAD, shared[i].title);
		for (const CtlOption *const *option = shared[i].options; *option != NULL; option++)
			print_option_row(out, *option);
		fputc('\n', out);
	}
	for (int group = 0; group < CTL_N_GROUPS; group++)
	{
		fprintf(out, "## %s\n\n", ctl_group_titles[group]);
		for (command = commands; *command != NULL; command++)
			if ((int) (*command)->group == group)
				print_section(out, *command, "###");
	}
}

static void
print_section(FILE *out, const CtlCommand *command, const char *heading)
{
	const CtlCommand *const *subcommand = command->subcommands;
	const char *p;

	fprintf(out, "%s %s\n\n`%s`\n\n", heading, command->name, ctl_usage(command));
	for (p = command->details; *p != '\0'; p++)
	{
		if (*p == '\n')
			fputs("\n\n", out);
		else if (*p != ' ' || p[1] != ' ')
			fputc(*p, out);
	}
	fputs("\n\n", out);
	if (command->see != NULL)
		fprintf(out, "See %s.\n\n", command->see);
	if (subcommand == NULL)
	{
		print_own_options(out, command);
		if (has_connection_options(command))
			fputs("[Connection options](#connect) apply.\n\n", out);
		for (size_t i = 0; i < lengthof(shared); i++)
			print_shared_names(out, command, &shared[i]);
		fprintf(out, "Example: `pgraftctl %s`\n\n", command->example);
	}
	for (; subcommand != NULL && *subcommand != NULL; subcommand++)
		print_section(out, *subcommand, "####");
}

/* Prints a table of the options that no other section describes, if the command has any. */
static void
print_own_options(FILE *out, const CtlCommand *command)
{
	int			n = 0;

	for (const CtlOption *const *option = command->options; *option != NULL; option++)
	{
		bool		is_shared = has_connection_options(command) && is_among(*option, connection_options);

		for (size_t i = 0; i < lengthof(shared); i++)
			is_shared = is_shared || is_among(*option, shared[i].options);
		if (is_shared)
			continue;
		if (n++ == 0)
			fputs(OPTION_TABLE_HEAD, out);
		print_option_row(out, *option);
	}
	if (n > 0)
		fputc('\n', out);
}

static void
print_option_row(FILE *out, const CtlOption *option)
{
	fprintf(out, "| %s`--%s%s%s` | %s |\n",
			option->letter != 0 ? psprintf("`-%c`, ", option->letter) : "", option->name,
			option->argument != NULL ? " " : "", option->argument != NULL ? option->argument : "",
			option->text);
}

/* Prints which options of the set the command takes, with a link to their section. */
static void
print_shared_names(FILE *out, const CtlCommand *command, const SharedOptions *set)
{
	int			n = 0;

	for (const CtlOption *const *option = set->options; *option != NULL; option++)
	{
		if (!is_among(*option, command->options))
			continue;
		if (n++ == 0)
			fprintf(out, "[%s](#%s): ", set->title, set->anchor);
		fprintf(out, "%s`--%s`", n > 1 ? ", " : "", (*option)->name);
	}
	if (n > 0)
		fputs("\n\n", out);
}

static bool
has_connection_options(const CtlCommand *command)
{
	return is_among(&ctl_opt_dbname, command->options);
}

static bool
is_among(const CtlOption *option, const CtlOption *const *list)
{
	while (*list != NULL && *list != option)
		list++;
	return *list != NULL;
}

void
ctl_print_man_page(FILE *out, const CtlCommand *const *commands)
{
	const CtlCommand *const *command;

	fputs(".TH PGRAFTCTL 1 \"\" \"pgraft " PGRAFT_VERSION "\" \"pgraft manual\"\n.nh\n.ad l\n"
		  ".SH NAME\npgraftctl \\- administer a pgraft cluster\n"
		  ".SH SYNOPSIS\n.B pgraftctl\nCOMMAND [OPTION]... [ARGUMENT]...\n.SH DESCRIPTION\n", out);
	print_roff(out, "`pgraftctl` creates, shows, changes and repairs a cluster of PostgreSQL servers that "
			   "run pgraft.  A command that works through a connection can use any member, and reads the "
			   "environment variables of libpq, such as `PGHOST`.\n"
			   "A duration is a number of seconds, or has a unit, as in `500ms` or `1.5min`.  All words "
			   "after `--` are arguments.");
	for (int group = 0; group < CTL_N_GROUPS; group++)
	{
		const char *p;

		fputs(".SH \"", out);
		for (p = ctl_group_titles[group]; *p != '\0'; p++)
			fputc(pg_ascii_toupper((unsigned char) *p), out);
		fputs("\"\n", out);
		for (command = commands; *command != NULL; command++)
			if ((int) (*command)->group == group)
				print_man_section(out, *command);
	}
	fputs(".SH \"EXIT STATUS\"\n" CTL_EXIT_STATUS ".\n"
		  ".SH \"SEE ALSO\"\n.BR psql (1),\n.BR pg_ctl (1),\n.BR initdb (1)\n", out);
}

static void
print_man_section(FILE *out, const CtlCommand *command)
{
	const CtlCommand *const *subcommand = command->subcommands;
	const CtlOption *const *option;

	fprintf(out, ".SS \"%s\"\n", command->name);
	print_roff(out, psprintf("`%s`\n%s", ctl_usage(command), command->details));
	for (option = command->options; subcommand == NULL && *option != NULL; option++)
	{
		fputs(".TP\n", out);
		print_roff(out, psprintf("`%s`", ctl_option_synopsis(*option)));
		print_roff(out, (*option)->text);
	}
	fputs(".PP\n", out);
	print_roff(out, psprintf("Example: `pgraftctl %s`", command->example));
	for (; subcommand != NULL && *subcommand != NULL; subcommand++)
		print_man_section(out, *subcommand);
}

/* Text in backquotes becomes bold.  Dashes and quotes stay ASCII, so that the reader can paste them. */
static void
print_roff(FILE *out, const char *text)
{
	bool		is_bold = false;

	fputs("\\&", out);
	for (; *text != '\0'; text++)
	{
		if (*text == '`')
		{
			is_bold = !is_bold;
			fputs(is_bold ? "\\fB" : "\\fR", out);
		}
		else if (*text == '\n')
			fputs("\n.PP\n\\&", out);
		else if (*text == '\\')
			fputs("\\e", out);
		else if (*text == '-')
			fputs("\\-", out);
		else if (*text == '\'')
			fputs("\\(aq", out);
		else
			fputc(*text, out);
	}
	fputc('\n', out);
}
