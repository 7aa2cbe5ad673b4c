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

static void print_section(FILE *out, const CtlCommand *command, const char *heading);
static void print_option_table(FILE *out, const CtlCommand *command);
static bool is_connection_option(const CtlOption *option);
static void print_man_section(FILE *out, const CtlCommand *command);
static void print_roff(FILE *out, const char *text);

void
ctl_print_markdown(FILE *out, const CtlCommand *const *commands)
{
	const CtlCommand *const *command;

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
		print_option_table(out, command);
		fprintf(out, "Example: `pgraftctl %s`\n\n", command->example);
	}
	for (; subcommand != NULL && *subcommand != NULL; subcommand++)
		print_section(out, *subcommand, "####");
}

static void
print_option_table(FILE *out, const CtlCommand *command)
{
	const CtlOption *const *option;
	const char *titles = "| option | meaning |\n|---|---|\n";

	for (option = command->options; *option != NULL; option++)
	{
		if (is_connection_option(*option) && command->options[0] == &ctl_opt_dbname)
		{
			if (*option == &ctl_opt_dbname)
				fprintf(out, "%s| `-h`, `-p`, `-U`, `-d`, `-D`, `--cluster` | the [connection options](#connect) |\n", titles);
		}
		else
			fprintf(out, "%s| %s`--%s%s%s` | %s |\n", option == command->options ? titles : "",
					(*option)->letter != 0 ? psprintf("`-%c`, ", (*option)->letter) : "", (*option)->name,
					(*option)->argument != NULL ? " " : "",
					(*option)->argument != NULL ? (*option)->argument : "", (*option)->text);
	}
	if (option != command->options)
		fputc('\n', out);
}

/* The page describes these options once. */
static bool
is_connection_option(const CtlOption *option)
{
	static const CtlOption *const all[] = {CTL_OPTS_CONNECTION};
	size_t		i = 0;

	while (i < lengthof(all) && all[i] != option)
		i++;
	return i < lengthof(all);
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
