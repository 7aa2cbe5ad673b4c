/*-------------------------------------------------------------------------
 *
 * command.h
 *	  The declaration of a command and of its options.
 *
 * The parser, the help, the reference page, the man page and the completion scripts all read
 * these declarations.  In their texts, `backquotes` mark what the user types, and a newline
 * begins a paragraph.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_COMMAND_H
#define PGRAFTCTL_CLI_COMMAND_H

#define CTL_MAX_OPTIONS 28

struct CtlOptions;

/* What the parser stores for an option.  The comments name the type of the target. */
typedef enum CtlValueKind
{
	CTL_VALUE_NONE = 0,			/* no target: only take() gets the value */
	CTL_VALUE_FLAG,				/* bool */
	CTL_VALUE_TEXT,				/* const char * */
	CTL_VALUE_PATH,				/* const char *, an absolute path */
	CTL_VALUE_NUMBER,			/* int, from 1 to the maximum */
	CTL_VALUE_SECONDS			/* int, a duration that is rounded up */
} CtlValueKind;

typedef struct CtlOption
{
	const char *name;			/* without the dashes */
	char		letter;			/* 0 = no short form */
	const char *argument;		/* its name in the help; NULL = takes none */
	const char *text;
	const char *choices;		/* "one|two", in any case; NULL = any value */
	CtlValueKind kind;
	int			maximum;

	/*
	 * The target is a variable of the command, or else this offset in
	 * CtlOptions.
	 */
	void	   *variable;
	size_t		field;

	/*
	 * Checks or converts the value after it was stored.  Returns false after
	 * an error.
	 */
	bool		(*take) (struct CtlOptions *options, const char *value);

	/*
	 * The option chooses the format of errors, so it is read before all
	 * others.
	 */
	bool		is_early;

	/*
	 * The option was added to a command whose last argument may begin with a
	 * dash.  In that position the word remains the argument.
	 */
	bool		yields_to_value;

	/*
	 * The option was added to released commands, so an abbreviation means it
	 * only if no other option matches.
	 */
	bool		yields_abbreviations;
} CtlOption;

typedef enum CtlGroup
{
	CTL_GROUP_SHOW = 0,
	CTL_GROUP_MEMBERS,
	CTL_GROUP_PRIMARY,
	CTL_GROUP_REMOTE,
	CTL_GROUP_SERVER,
	CTL_GROUP_OTHER,
	CTL_N_GROUPS
} CtlGroup;

/* What main() does before the handler of a command that works on this machine. */
typedef enum CtlServerUse
{
	CTL_NO_SERVER = 0,
	CTL_FINDS_SERVER,			/* calls ctl_locate_server() */
	CTL_OWNS_SERVER				/* and refuses root */
} CtlServerUse;

typedef struct CtlCommand
{
	const char *name;			/* "kv put" for a subcommand */
	const char *alias;			/* another name; NULL = none */
	CtlGroup	group;
	const char *required;		/* options for the synopsis, as "-D DIR" */

	/*
	 * The parser counts these words: "[A]" is optional, "A..." can be
	 * repeated, and "--" does not count.  If the first is "[CLUSTER]" and all
	 * are given, the parser moves it to CtlOptions.cluster_name.
	 */
	const char *arguments;
	bool		ends_with_value;	/* the last argument may begin with a dash */
	bool		takes_keys;		/* so an unknown option may be meant as a key */
	const char *summary;
	const char *details;
	const char *example;		/* what follows "pgraftctl " */
	const char *see;			/* links for the reference page, in Markdown */
	const CtlOption *options[CTL_MAX_OPTIONS + 1];

	CtlServerUse server;
	bool		only_prints;	/* so it has failed if its output is lost */

	/*
	 * A command has either one handler, which returns the exit code, or
	 * subcommands up to a NULL.  The second kind of handler gets the
	 * connection of ctl_connect_to_cluster(), and exits if it fails.
	 */
	int			(*run) (struct CtlOptions *options);
	void		(*run_connected) (PGconn *connection, const struct CtlOptions *options);
	const struct CtlCommand *const *subcommands;
} CtlCommand;

#endif							/* PGRAFTCTL_CLI_COMMAND_H */
