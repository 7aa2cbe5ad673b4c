/*-------------------------------------------------------------------------
 *
 * suggestions.c
 *	  Guesses which command, option or setting the user has meant.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cli/suggestions.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"

#define MAX_LENGTH 80			/* no name is longer */
#define MAX_SHOWN 4
#define MAX_TYPOS 3
#define LEAST_PREFIX 3

/* The best candidates so far, which are all equally near. */
typedef struct Nearest
{
	int			distance;
	int			n;
	const char *shown[MAX_SHOWN];
} Nearest;

static void consider(Nearest *nearest, const char *word, const char *name, const char *shown);
static void keep(Nearest *nearest, int distance, const char *shown);
static const char *did_you_mean(const Nearest *nearest);
static int	edit_distance(const char *a, const char *b);
static bool is_same_letter(char a, char b);
static bool has_option(const CtlCommand *command, const CtlOption *option);
static const char *last_part(const char *name);

const char *
ctl_suggest_command(const CtlCommand *const *commands, const CtlCommand *parent, const char *word)
{
	const char *translation = parent == NULL ? ctl_translate_command(word) : NULL;
	Nearest		nearest = {0};

	if (translation != NULL)
		return translation;
	for (; *commands != NULL; commands++)
	{
		const CtlCommand *const *subcommand = (*commands)->subcommands;

		consider(&nearest, word, ctl_last_word((*commands)->name), psprintf("pgraftctl %s", (*commands)->name));
		for (; subcommand != NULL && *subcommand != NULL; subcommand++)
			if (strcmp(word, ctl_last_word((*subcommand)->name)) == 0 ||
				edit_distance(word, (*subcommand)->name) <= 1)
				keep(&nearest, 1, psprintf("pgraftctl %s", (*subcommand)->name));
	}
	return did_you_mean(&nearest);
}

const char *
ctl_suggest_option(const CtlCommand *command, const char *word)
{
	const char *typed = pnstrdup(word, strcspn(word, "="));
	const char *name = typed + strspn(typed, "-");
	const char *translation = ctl_translate_option(command->name != NULL ? command->name : "", typed);
	Nearest		nearest = {0};
	const CtlOption *option;

	if (translation != NULL)
		return translation;
	if (strcmp(typed, "--force") == 0)
		return has_option(command, &ctl_opt_yes) ? "Use --yes to skip the confirmation." :
			"Omit it: this command asks for no confirmation.";
	for (int i = 0; name[0] != '\0' && (option = ctl_option_at(command, i)) != NULL; i++)
	{
		if (typed[1] == '-' && strncmp(option->name, name, strlen(name)) == 0)
			keep(&nearest, 0, psprintf("--%s", option->name));
		else
			consider(&nearest, name, option->name, psprintf("--%s", option->name));
	}
	return did_you_mean(&nearest);
}

/* Only the last parts of the names are compared, so a missing or wrong prefix is no obstacle. */
const char *
ctl_suggest_setting(const char *const *names, const char *word)
{
	bool		is_parameter = strstr(word, "parameters.") != NULL;
	const char *translation = is_parameter ? NULL : ctl_translate_setting(word);
	Nearest		nearest = {0};

	/* a namesake would mislead: "watchdog.mode" is not "pgraft.mode" */
	if (translation != NULL)
		return translation;
	for (; *names != NULL; names++)
	{
		if (edit_distance(word, *names) <= 1)
			keep(&nearest, -1, *names);
		else
			consider(&nearest, last_part(word), last_part(*names), *names);
	}
	if (nearest.n == 0 && is_parameter)
		return "Omit \"postgresql.parameters.\": settings have the same names as in PostgreSQL.";
	return did_you_mean(&nearest);
}

const char *
ctl_suggest_word(const char *const *names, const char *word)
{
	Nearest		nearest = {0};

	for (; *names != NULL; names++)
		consider(&nearest, word, *names, *names);
	return did_you_mean(&nearest);
}

/* Keeps a name that the word abbreviates, misspells in at most a third of its letters, or extends. */
static void
consider(Nearest *nearest, const char *word, const char *name, const char *shown)
{
	size_t		length = strlen(word);
	size_t		common = Min(length, strlen(name));
	int			distance = edit_distance(word, name);

	if (common >= LEAST_PREFIX && length < strlen(name) && pg_strncasecmp(word, name, common) == 0)
		keep(nearest, 1, shown);
	else if (distance <= Min((int) length / 3, MAX_TYPOS))
		keep(nearest, distance, shown);
	else if (common >= LEAST_PREFIX && length <= 2 * common && pg_strncasecmp(word, name, common) == 0)
		keep(nearest, MAX_TYPOS, shown);
}

static void
keep(Nearest *nearest, int distance, const char *shown)
{
	if (nearest->n == 0 || distance < nearest->distance)
	{
		nearest->distance = distance;
		nearest->n = 0;
	}
	if (distance == nearest->distance && nearest->n < MAX_SHOWN)
		nearest->shown[nearest->n++] = shown;
}

static const char *
did_you_mean(const Nearest *nearest)
{
	const char *text = "Did you mean";

	for (int i = 0; i < nearest->n; i++)
		text = psprintf("%s%s \"%s\"", text, i == 0 ? "" : i == nearest->n - 1 ? " or" : ",", nearest->shown[i]);
	return nearest->n > 0 ? psprintf("%s?", text) : NULL;
}

/* Counts the insertions, deletions, substitutions and transpositions that turn one text into the other. */
static int
edit_distance(const char *a, const char *b)
{
	int			cost[MAX_LENGTH + 1][MAX_LENGTH + 1];
	size_t		m = strlen(a);
	size_t		n = strlen(b);

	if (m > MAX_LENGTH || n > MAX_LENGTH)
		return MAX_LENGTH;
	for (size_t i = 0; i <= m; i++)
		for (size_t j = 0; j <= n; j++)
		{
			int			best = (int) (i + j);

			if (i > 0 && j > 0)
			{
				best = Min(cost[i - 1][j], cost[i][j - 1]) + 1;
				best = Min(best, cost[i - 1][j - 1] + (is_same_letter(a[i - 1], b[j - 1]) ? 0 : 1));
			}
			if (i > 1 && j > 1 && is_same_letter(a[i - 1], b[j - 2]) && is_same_letter(a[i - 2], b[j - 1]))
				best = Min(best, cost[i - 2][j - 2] + 1);
			cost[i][j] = best;
		}
	return cost[m][n];
}

/* Ignores case, and the difference between "-" and "_". */
static bool
is_same_letter(char a, char b)
{
	return pg_ascii_tolower((unsigned char) (a == '_' ? '-' : a)) ==
		pg_ascii_tolower((unsigned char) (b == '_' ? '-' : b));
}

static bool
has_option(const CtlCommand *command, const CtlOption *option)
{
	const CtlOption *const *found = command->options;

	while (*found != NULL && *found != option)
		found++;
	return *found != NULL;
}

/* Returns what follows the last dot. */
static const char *
last_part(const char *name)
{
	const char *dot = strrchr(name, '.');

	return dot != NULL ? dot + 1 : name;
}
