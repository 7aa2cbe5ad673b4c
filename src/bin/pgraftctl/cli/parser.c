/*-------------------------------------------------------------------------
 *
 * parser.c
 *	  Reads a command line according to the declaration of a command.
 *
 * The syntax is that of GNU getopt_long(): options and arguments in any order, unique
 * abbreviations, bundled letters, and "--" before arguments that look like options.  Unlike
 * there, a negative number is an argument.
 *
 * The line is split first and evaluated afterwards, so that even its first error has the
 * format that a later option selects.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/parser.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"

#define CLUSTER_ARGUMENT "[CLUSTER]"

/* An option as it was found on the command line. */
typedef struct Given
{
	const CtlOption *option;
	const char *value;
	struct Given *next;
} Given;

typedef struct Line
{
	const CtlCommand *command;
	char	   *const *rest;	/* the words that are not read yet */
	Given	   *given;
	Given	  **end;
	char	   *error;			/* the first one */
	const char *suggestion;		/* for that error; NULL = none */
	bool		wants_help;
	bool		has_dashes;		/* the user may have meant one as an argument */
} Line;

static void split(Line *line, CtlOptions *options);
static bool is_argument(const Line *line, const char *word, int n_arguments);
static void add_argument(Line *line, char *word, CtlOptions *options);
static void read_long(Line *line, const char *word);
static void read_letters(Line *line, const char *word);
static void add_option(Line *line, const CtlOption *option, const char *value, const char *word);
static void record_error(Line *line, char *error, const char *suggestion);
static void check_arguments(Line *line, CtlOptions *options);
static const CtlOption *find_long(const CtlCommand *command, const char *word, int *matches);
static const CtlOption *find_letter(const CtlCommand *command, char letter);
static void count_arguments(const CtlCommand *command, int *least, int *most);
static bool take_all(const Line *line, bool early, CtlOptions *options);
static bool take(const CtlOption *option, const char *value, CtlOptions *options);
static void hint_at_help(void);

static const char *parsed_command = NULL;

const CtlCommand *
ctl_parse(const CtlCommand *command, char *const *words, CtlOptions *options)
{
	Line		line = {.command = command, .rest = words};
	int			least;
	int			most;

	line.end = &line.given;
	ctl_default_options(options);
	split(&line, options);
	command = line.command;
	if (command->name != NULL)
		parsed_command = command->name;
	if (line.wants_help)
	{
		ctl_print_help(stdout, command);
		exit(CTL_OK);
	}
	if (!take_all(&line, true, options))
		return NULL;
	if (options->format == CTL_JSON)
		ctl_say_errors_as_json();
	check_arguments(&line, options);
	if (line.error == NULL)
		return take_all(&line, false, options) ? command : NULL;
	pg_log_error("%s", line.error);
	count_arguments(command, &least, &most);
	if (line.suggestion != NULL)
		pg_log_error_hint("%s", line.suggestion);
	if (line.has_dashes && command->takes_keys && options->n_arguments < most)
		pg_log_error_hint("If an argument begins with a dash, put \"--\" between the options and the arguments.");
	hint_at_help();
	return NULL;
}

/* Records an error if their number is wrong.  Takes the name of the cluster out of them. */
static void
check_arguments(Line *line, CtlOptions *options)
{
	const CtlCommand *command = line->command;
	int			least;
	int			most;

	count_arguments(command, &least, &most);
	if (command->subcommands != NULL)
		record_error(line, psprintf("\"pgraftctl %s\" needs one of %s", command->name,
									ctl_subcommand_names(command, ", ")), NULL);
	else if (most == 0 && options->n_arguments > 0)
		record_error(line, psprintf("unexpected argument \"%s\": \"pgraftctl %s\" takes no arguments",
									options->arguments[0], parsed_command), NULL);
	else if (options->n_arguments < least || options->n_arguments > most)
		record_error(line, psprintf("wrong number of arguments: \"pgraftctl %s %s\"",
									parsed_command, command->arguments), NULL);
	else if (most > 0 && options->n_arguments == most &&
			 strncmp(command->arguments, CLUSTER_ARGUMENT, strlen(CLUSTER_ARGUMENT)) == 0)
	{
		options->cluster_name = *options->arguments++;
		options->n_arguments--;
	}
}

const CtlCommand *
ctl_find_command(const CtlCommand *const *commands, const char *word)
{
	while (*commands != NULL && strcmp(ctl_last_word((*commands)->name), word) != 0 &&
		   ((*commands)->alias == NULL || strcmp((*commands)->alias, word) != 0))
		commands++;
	return *commands;
}

int
ctl_wrong_usage(const char *format,...)
{
	va_list		arguments;
	char		text[1024];

	va_start(arguments, format);
	(void) vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	pg_log_error("%s", text);
	hint_at_help();
	return CTL_USAGE;
}

static void
hint_at_help(void)
{
	pg_log_error_hint("Try \"pgraftctl %s%s--help\" for more information.",
					  parsed_command != NULL ? parsed_command : "", parsed_command != NULL ? " " : "");
}

/* Sorts the words into options and arguments.  Prints nothing. */
static void
split(Line *line, CtlOptions *options)
{
	bool		only_arguments = false;
	int			n = 0;

	while (line->rest[n] != NULL)
		n++;

	/*
	 * a handler finds NULL in place of each optional argument that was
	 * omitted
	 */
	options->arguments = pg_malloc0(sizeof(char *) * (size_t) (n + CTL_MAX_OPTIONS));
	while (*line->rest != NULL)
	{
		char	   *word = *line->rest++;

		if (!only_arguments && strcmp(word, "--") == 0)
			only_arguments = true;
		else if (only_arguments || is_argument(line, word, options->n_arguments))
			add_argument(line, word, options);
		else
		{
			line->has_dashes = true;
			if (word[1] == '-')
				read_long(line, word);
			else
				read_letters(line, word);
		}
	}
}

/* A word that can be an option of the command is never taken for a value. */
static bool
is_argument(const Line *line, const char *word, int n_arguments)
{
	int			least;
	int			most;
	int			matches;
	const CtlOption *option;

	if (word[0] != '-' || word[1] == '\0' || word[1] == '.' || isdigit((unsigned char) word[1]))
		return true;
	count_arguments(line->command, &least, &most);
	if (!line->command->ends_with_value || n_arguments != most - 1)
		return false;
	option = word[1] != '-' ? find_letter(line->command, word[1]) : find_long(line->command, word, &matches);
	return option == NULL || option->yields_to_value;
}

static void
add_argument(Line *line, char *word, CtlOptions *options)
{
	const CtlCommand *const *subcommands = options->n_arguments == 0 ? line->command->subcommands : NULL;
	const CtlCommand *subcommand = subcommands != NULL ? ctl_find_command(subcommands, word) : NULL;

	if (subcommands != NULL && subcommand == NULL)
		record_error(line, psprintf("unrecognized command \"%s\": \"pgraftctl %s\" needs one of %s", word,
									line->command->name, ctl_subcommand_names(line->command, ", ")),
					 ctl_suggest_command(subcommands, line->command, word));
	if (subcommand != NULL)
		line->command = subcommand;
	else
		options->arguments[options->n_arguments++] = word;
}

static void
read_long(Line *line, const char *word)
{
	const char *equals = strchr(word, '=');
	int			matches;
	const CtlOption *option = find_long(line->command, word, &matches);

	if (matches != 1)
		record_error(line, psprintf(matches == 0 ? "unrecognized option \"%.*s\"" : "option \"%.*s\" is ambiguous",
									(int) strcspn(word, "="), word), ctl_suggest_option(line->command, word));
	else if (option->argument == NULL && equals != NULL)
		record_error(line, psprintf("option \"--%s\" takes no value", option->name), NULL);
	else
		add_option(line, option, equals != NULL ? equals + 1 : NULL, word);
}

/* Reads "-y", "-yj", "-p5432" or "-p 5432". */
static void
read_letters(Line *line, const char *word)
{
	const char *p;

	for (p = word + 1; *p != '\0'; p++)
	{
		const CtlOption *option = find_letter(line->command, *p);

		if (option == NULL)
		{
			record_error(line, psprintf("unrecognized option \"%s\"", word), ctl_suggest_option(line->command, word));
			return;
		}
		add_option(line, option, option->argument != NULL && p[1] != '\0' ? p + 1 : NULL, word);
		if (option->argument != NULL)
			return;
	}
}

/* An option that needs a value and has none attached takes the next word, whatever that is. */
static void
add_option(Line *line, const CtlOption *option, const char *value, const char *word)
{
	Given	   *given;

	if (option->argument != NULL && value == NULL)
	{
		if (*line->rest == NULL)
		{
			record_error(line, psprintf("option \"%s\" needs a value", word), NULL);
			return;
		}
		value = *line->rest++;
	}
	line->wants_help |= option == &ctl_opt_help;
	given = pg_malloc0(sizeof(Given));
	given->option = option;
	given->value = value;
	*line->end = given;
	line->end = &given->next;
}

static void
record_error(Line *line, char *error, const char *suggestion)
{
	if (line->error != NULL)
		return;
	line->error = error;
	line->suggestion = suggestion;
}

/* Looks for "--name" or "--name=value".  The result is valid if *matches is 1. */
static const CtlOption *
find_long(const CtlCommand *command, const char *word, int *matches)
{
	const char *name = word + 2;
	size_t		length = strcspn(name, "=");
	const CtlOption *found = NULL;
	const CtlOption *fallback = NULL;
	const CtlOption *option;

	*matches = 0;
	for (int i = 0; (option = ctl_option_at(command, i)) != NULL; i++)
	{
		if (length == 0 || strncmp(option->name, name, length) != 0)
			continue;
		if (option->name[length] == '\0')
		{
			*matches = 1;
			return option;
		}
		if (option->yields_abbreviations)
			fallback = option;
		else
		{
			found = option;
			(*matches)++;
		}
	}
	if (found != NULL || fallback == NULL)
		return found;
	*matches = 1;
	return fallback;
}

static const CtlOption *
find_letter(const CtlCommand *command, char letter)
{
	const CtlOption *option;
	int			i = 0;

	while ((option = ctl_option_at(command, i)) != NULL && option->letter != letter)
		i++;
	return option;
}

static void
count_arguments(const CtlCommand *command, int *least, int *most)
{
	const char *text = command->arguments != NULL ? command->arguments : "";
	const char *p;

	*least = *most = 0;
	for (p = text; *p != '\0'; p++)
		if ((p == text || p[-1] == ' ') && *p != '-')
		{
			*least += *p != '[';
			(*most)++;
		}
	if (strstr(text, "...") != NULL)
		*most = PG_INT32_MAX;
}

static bool
take_all(const Line *line, bool early, CtlOptions *options)
{
	const Given *given;

	for (given = line->given; given != NULL; given = given->next)
		if (given->option->is_early == early && !take(given->option, given->value, options))
		{
			hint_at_help();
			return false;
		}
	return true;
}

static bool
take(const CtlOption *option, const char *value, CtlOptions *options)
{
	void	   *target = option->variable != NULL ? option->variable : (char *) options + option->field;
	const char *what = psprintf("option \"--%s\"", option->name);
	int			ms;

	if (option->choices != NULL && (value = ctl_read_choice(option->name, value, option->choices)) == NULL)
		return false;
	switch (option->kind)
	{
		case CTL_VALUE_NONE:
			break;
		case CTL_VALUE_FLAG:
			*(bool *) target = true;
			break;
		case CTL_VALUE_TEXT:
			*(const char **) target = value;
			break;
		case CTL_VALUE_PATH:
			if ((*(const char **) target = ctl_read_path(what, value)) == NULL)
				return false;
			break;
		case CTL_VALUE_NUMBER:
			if (!ctl_read_number(what, value, option->maximum, (int *) target))
				return false;
			break;
		case CTL_VALUE_SECONDS:
			if (!ctl_read_duration(what, value, &ms))
				return false;
			*(int *) target = (ms + 999) / 1000;
			break;
	}
	return option->take == NULL || option->take(options, value);
}
