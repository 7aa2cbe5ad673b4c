/*-------------------------------------------------------------------------
 *
 * help.c
 *	  Prints the help from the declarations of the commands.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/help.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"

#define WIDTH 90
#define OPTION_COLUMNS 29
#define NO_PASSWORD "no effect: `pgraftctl` never prompts for a password"

static void print_option(FILE *out, const CtlOption *option);
static void print_wrapped(FILE *out, const char *text, int indent);
static char *with_quotes(const char *text);
static char *synopsis(const CtlCommand *command);

const char *const ctl_group_titles[CTL_N_GROUPS] = {
	[CTL_GROUP_SHOW] = "Show the cluster",
	[CTL_GROUP_MEMBERS] = "Create a cluster, add and remove members",
	[CTL_GROUP_PRIMARY] = "Change the primary",
	[CTL_GROUP_REMOTE] = "Manage members from anywhere",
	[CTL_GROUP_SERVER] = "Manage the server on this machine",
	[CTL_GROUP_OTHER] = "Other commands"
};

void
ctl_print_overview(FILE *out, const CtlCommand *const *commands)
{
	const CtlCommand *const *command;

	fprintf(out, "pgraftctl administers a pgraft cluster.\n\n");
	fprintf(out, "Usage:\n  pgraftctl COMMAND [OPTION]... [ARGUMENT]...\n");
	for (int group = 0; group < CTL_N_GROUPS; group++)
	{
		fprintf(out, "\n%s:\n", ctl_group_titles[group]);
		for (command = commands; *command != NULL; command++)
			if ((int) (*command)->group == group)
				fprintf(out, "  %-11s %-27s %s\n", (*command)->name, synopsis(*command),
						with_quotes((*command)->summary));
	}
	fprintf(out, "\nOptions:\n");
	fprintf(out, "  -V, --version   output version information, then exit\n");
	fprintf(out, "  -?, --help      show this help, or the help of a command, then exit\n");
	fprintf(out, "\nExit status: " CTL_EXIT_STATUS ".\n");
}

void
ctl_print_help(FILE *out, const CtlCommand *command)
{
	const CtlCommand *const *subcommand = command->subcommands;
	const CtlOption *option;

	fprintf(out, "Usage:\n  %s\n\n", ctl_usage(command));
	print_wrapped(out, command->details, 0);
	if (subcommand != NULL)
		fprintf(out, "\nCommands:\n");
	for (; subcommand != NULL && *subcommand != NULL; subcommand++)
		fprintf(out, "  %-*s%s\n", OPTION_COLUMNS - 2,
				psprintf("%s %s", ctl_last_word((*subcommand)->name), synopsis(*subcommand)),
				with_quotes((*subcommand)->summary));
	fprintf(out, "\nOptions:\n");
	for (int i = 0; (option = ctl_option_at(command, i)) != NULL; i++)
		print_option(out, option);
	fprintf(out, "\nExample:\n  pgraftctl %s\n", command->example);
}

static void
print_option(FILE *out, const CtlOption *option)
{
	char	   *left = psprintf("  %s%s", option->letter != 0 ? "" : "    ", ctl_option_synopsis(option));

	fprintf(out, "%-*s", OPTION_COLUMNS, left);
	if (strlen(left) >= OPTION_COLUMNS)
		fprintf(out, "\n%*s", OPTION_COLUMNS, "");
	print_wrapped(out, option->text, OPTION_COLUMNS);
}

/* The cursor is at column `indent` already.  No indented line begins with a dash, as options do. */
static void
print_wrapped(FILE *out, const char *text, int indent)
{
	const char *p = with_quotes(text);
	int			column = indent;

	while (*p != '\0')
	{
		int			blanks = (int) strspn(p, " ");
		int			length = blanks + (int) strcspn(p + blanks, " \n");

		if (*p == '\n')
		{
			fprintf(out, "\n\n%*s", indent, "");
			column = indent;
			p++;
			continue;
		}
		if (column > indent && column + length > WIDTH && (indent == 0 || p[blanks] != '-'))
		{
			fprintf(out, "\n%*s", indent, "");
			column = indent;
			p += blanks;
			length -= blanks;
		}
		fprintf(out, "%.*s", length, p);
		column += length;
		p += length;
	}
	fputc('\n', out);
}

/* Replaces backquotes by double quotes.  Options and placeholders such as DIR need none. */
static char *
with_quotes(const char *text)
{
	PQExpBuffer plain = createPQExpBuffer();
	char	   *rest = pg_strdup(text);
	char	   *part;
	bool		is_code = false;

	for (; (part = strsep(&rest, "`")) != NULL; is_code = !is_code)
	{
		const char *quote = is_code && strchr("\"'", part[0]) == NULL && !isupper((unsigned char) part[0]) &&
			!(part[0] == '-' && part[1] != '\0' && part[2] != '\0') ? "\"" : "";

		appendPQExpBuffer(plain, "%s%s%s", quote, part, quote);
	}
	return plain->data;
}

/* psql's --no-password comes with its --username.  It gets no letter where -w has another meaning. */
const CtlOption *
ctl_option_at(const CtlCommand *command, int position)
{
	static const CtlOption no_password[] = {
		{.name = "no-password", .letter = 'w', .text = NO_PASSWORD},
		{.name = "no-password", .text = NO_PASSWORD}
	};
	bool		logs_in = false;
	bool		has_letter = false;

	for (const CtlOption *const *option = command->options; *option != NULL; option++)
	{
		if (position-- == 0)
			return *option;
		logs_in |= *option == &ctl_opt_username || *option == &ctl_opt_from_username;
		has_letter |= (*option)->letter == 'w';
	}
	if (logs_in && position-- == 0)
		return &no_password[has_letter];
	return position == 0 ? &ctl_opt_help : NULL;
}

char *
ctl_option_synopsis(const CtlOption *option)
{
	return psprintf("%s--%s%s%s", option->letter != 0 ? psprintf("-%c, ", option->letter) : "", option->name,
					option->argument != NULL ? "=" : "", option->argument != NULL ? option->argument : "");
}

char *
ctl_usage(const CtlCommand *command)
{
	const char *rest = synopsis(command);

	return psprintf("pgraftctl %s [OPTION]...%s%s", command->name, rest[0] != '\0' ? " " : "", rest);
}

/* Returns what follows the name of the command, such as "-D DIR FILE" or "get|put". */
static char *
synopsis(const CtlCommand *command)
{
	if (command->subcommands != NULL)
		return ctl_subcommand_names(command, "|");
	return psprintf("%s%s%s", command->required != NULL ? command->required : "",
					command->required != NULL && command->arguments != NULL ? " " : "",
					command->arguments != NULL ? command->arguments : "");
}

char *
ctl_subcommand_names(const CtlCommand *command, const char *separator)
{
	PQExpBuffer names = createPQExpBuffer();
	const CtlCommand *const *subcommand;

	for (subcommand = command->subcommands; *subcommand != NULL; subcommand++)
		appendPQExpBuffer(names, "%s%s", names->len > 0 ? separator : "", ctl_last_word((*subcommand)->name));
	return names->data;
}

const char *
ctl_last_word(const char *name)
{
	const char *blank = strrchr(name, ' ');

	return blank != NULL ? blank + 1 : name;
}
