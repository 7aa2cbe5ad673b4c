/*-------------------------------------------------------------------------
 *
 * conf.h
 *	  Reads and edits the text of configuration files.  Nothing here touches a file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONF_H
#define PGRAFTCTL_CONF_H

/* ---- syntax.c ---- */

/* One line of a text.  All pointers lead into that text. */
typedef struct CtlConfLine
{
	int			number;			/* counts from 1 */
	const char *start;
	const char *end;			/* behind the line break */
	const char *name;			/* NULL unless the line is an entry */
	int			name_length;
	const char *value;			/* as written, with its quotes */
	int			value_length;
	const char *error;			/* why PostgreSQL refuses the line, or NULL */
} CtlConfLine;

/*
 * Moves to the next line, and returns false behind the last one.  Zero `line` before the first
 * call.  A line with an error is no entry, unless its only fault is that a value of one word lacks
 * quotes.
 */
extern bool ctl_conf_next(const char *text, CtlConfLine *line);

/*
 * These return whether the line is an entry with such a name, in any case.  A pattern that ends
 * with "*" matches the beginning of names.  A list of patterns ends with NULL.
 */
extern bool ctl_conf_is(const CtlConfLine *line, const char *pattern);
extern bool ctl_conf_is_any(const CtlConfLine *line, const char *const *patterns);
extern bool ctl_conf_is_include(const CtlConfLine *line);

/* These return an allocated copy of an entry's name, and of its value without quotes and escapes. */
extern char *ctl_conf_name(const CtlConfLine *line);
extern char *ctl_conf_value(const CtlConfLine *line);

/* Returns the value of the last entry with that name, or NULL.  Includes are not followed. */
extern char *ctl_conf_get(const char *text, const char *name);

/* Returns the line "name = 'value'" with its line break. */
extern char *ctl_conf_entry(const char *name, const char *value);

/*
 * The editors below return a new text.  They keep all other bytes, and new lines end as the first
 * line of the text does.
 */

/* Appends a line break and then the lines.  ctl_conf_take_back() reverses that for one line. */
extern char *ctl_conf_append(const char *text, const char *lines);
extern char *ctl_conf_take_back(const char *text, const CtlConfLine *line);

/* Gives each entry with that name the value.  It adds no entry. */
extern char *ctl_conf_replace(const char *text, const char *name, const char *value);

/* Removes the entries that match one of the patterns. */
extern char *ctl_conf_remove(const char *text, const char *const *patterns);

/* Puts "#" and the remark before the line with that number. */
extern char *ctl_conf_comment_out(const char *text, int number, const char *remark);

/*
 * Returns the first item of a list of directories, without quotes, and moves *list behind it.  Returns ""
 * at the end of the list.
 */
extern char *ctl_conf_next_directory(const char **list);

/* Where the configuration of a member comes from. */
typedef enum CtlOrigin
{
	CTL_FROM_ITSELF,
	CTL_FROM_STANDBY,			/* its own, as a standby outside the cluster */
	CTL_FROM_MEMBER,			/* a copy or backup of another member */
	CTL_FROM_FOREIGN			/* a copy of a standby cluster's source */
} CtlOrigin;

/* ---- member_text.c ---- */

/* These take a value of shared_preload_libraries.  pgraft may have a path, quotes or a suffix. */
extern bool ctl_names_pgraft(const char *libraries);
extern char *ctl_with_pgraft(const char *libraries);
extern char *ctl_without_pgraft(const char *libraries);

/* The configuration files that make a server a member. */
typedef struct CtlMemberFiles
{
	const char *member;			/* pgraft.conf */
	const char *automatic;		/* postgresql.auto.conf */
} CtlMemberFiles;

typedef struct CtlSettingsRequest
{
	const char *wanted;			/* the entries of pgraft.conf */
	CtlOrigin	origin;			/* of the old pgraft.conf */
	bool		keeps_certificate;	/* that it names */
	bool		sets_site;
	bool		replaces_certificate;
} CtlSettingsRequest;

/*
 * Returns the new files of a member.  ALTER SYSTEM's file loses only what would override a site or a
 * certificate that the user has asked for.
 */
extern CtlMemberFiles ctl_plan_settings(const CtlSettingsRequest *request, const CtlMemberFiles *old);

/* Returns whether each entry of `wanted` has the same value in the text. */
extern bool ctl_has_settings(const char *text, const char *wanted);

/* The comment at the top of pgraft.conf. */
extern const char ctl_member_heading[];

/* Returns a new pgraft.conf: `wanted`, and the other lines of `old`. */
extern char *ctl_merge_settings(const char *wanted, const char *old);

/*
 * These edit postgresql.auto.conf, which overrides all other files, for the `settings` of
 * pgraft.conf.  The first gives its entries the member's values.  The second removes these
 * entries, and those that pgraft manages.  The third reverses both, also after later calls of
 * ALTER SYSTEM.
 */
extern char *ctl_with_settings(const char *automatic, const char *settings);
extern char *ctl_without_settings(const char *automatic, const char *settings);
extern char *ctl_with_settings_back(const char *automatic, const char *original, const char *settings);

/*
 * Returns the entries that a server keeps when it leaves the cluster: those that are not
 * pgraft's, and that differ from what "adopt" has `written`.
 */
extern char *ctl_settings_to_keep(const char *settings, const char *written);

/* Returns a line with its line break that fits each server and database. */
extern char *ctl_passfile_line(const char *user, const char *password);

/* ---- typed_settings.c ---- */

/* New values by name.  A value of NULL resets the setting.  Zero it before the first use. */
typedef struct CtlSettings
{
	int			n;
	char	  **names;
	char	  **values;
} CtlSettings;

/* In an edited file.  That is several times as many as a server has. */
#define CTL_MAX_SETTINGS 2000

/* Adds a copy of the setting.  It replaces an earlier one with that name. */
extern void ctl_put_setting(CtlSettings *settings, const char *name, const char *value);

/* Returns the position of a name in any case, or -1. */
extern int	ctl_find_setting(const CtlSettings *settings, const char *name);

/* Frees the names and values. */
extern void ctl_free_settings(CtlSettings *settings);

/*
 * Adds an argument NAME=VALUE.  A value in single quotes is read as in postgresql.conf, and so is
 * one with blanks around the equals sign.  Any other is taken literally.  Returns what is wrong,
 * or NULL.
 */
extern const char *ctl_read_assignment(const char *argument, CtlSettings *settings);

/*
 * Adds the entries of an edited file.  Returns what is wrong and sets *number to that line, or
 * returns NULL.
 */
extern const char *ctl_read_edited(const char *text, CtlSettings *settings, int *number);

/* Returns the number of the last line that sets this name, or 0. */
extern int	ctl_line_of_setting(const char *text, const char *name);

/* ---- hba.c ---- */

/* The lines around what "apply" writes into the shared rules or a password file */
#define CTL_BLOCK_BEGIN "# BEGIN cluster file: \"pgraftctl apply\" replaces these lines\n"
#define CTL_BLOCK_END "# END cluster file\n"

/* The same for the Helm chart */
#define CTL_CHART_BLOCK_BEGIN "# BEGIN Helm values\n"
#define CTL_CHART_BLOCK_END "# END Helm values\n"

/*
 * Each editor returns a new text, in which the lines that it does not concern are the same to the
 * byte.  Rules are compared by their fields, so indentation, line ends, continuation lines and
 * comments do not matter.
 */

/* Returns a name as pg_hba.conf and pg_ident.conf want it: in quotes, never a keyword. */
extern char *ctl_quote_name(const char *name);

/* Returns whether the text is a network in CIDR notation, "samenet" or "all". */
extern bool ctl_hba_is_network(const char *text);

/* Returns the number of the first line that has this rule, or 0. */
extern int	ctl_hba_find(const char *text, const char *rule);

/* Returns whether a rule begins in this line. */
extern bool ctl_hba_has_rule_at(const char *text, int number);

/* Puts a rule before the line of that number, or at the end if there is no such line. */
extern char *ctl_hba_insert(const char *text, const char *rule, int number);

/* Puts a rule at the end, unless the text has it. */
extern char *ctl_hba_append(const char *text, const char *rule);

/* Removes the line of that number with its continuation lines. */
extern char *ctl_hba_remove(const char *text, int number);

/* Changes the type of each "host" rule to "hostssl".  Aligned rules keep their columns. */
extern char *ctl_hba_with_tls(const char *text);

/* Puts the rules by which members log in first, unless the text has them.  The type is "host" or "hostssl". */
extern char *ctl_hba_with_members(const char *text, const char *type);

/* Removes the shared rules. */
extern char *ctl_hba_without_shared_rules(const char *text);

/* Removes the members' rules again, and makes the shared rules the server's own. */
extern char *ctl_hba_without_cluster(const char *text);

/*
 * Removes the member's own rules that repeat a shared one, except those of a new Debian cluster, which the
 * other machines have too.  It always leaves the first of these, for the superuser's socket.
 */
extern char *ctl_hba_without_duplicates(const char *text);

/* Removes the other rules of a new Debian cluster that another member's file lacks among its own. */
extern const char *ctl_hba_follow_member(const char *text, const char *other);

/* Returns whether the address of a rule stands only for this machine. */
extern bool ctl_hba_is_loopback(const char *address);

/* Returns the lines that were removed and added, each after "-" or "+". */
extern char *ctl_hba_diff(const char *before, const char *after);

/* ---- hba_match.c ---- */

struct PgraftHbaRule;

typedef struct CtlLogin
{
	const char *database;
	const char *role;
	const char *memberships;	/* the role and its groups, one in each line */
	const char *address;		/* NULL = any other machine, also without TLS */
} CtlLogin;

/* The result below if a host name, a pattern or an included file decides */
#define CTL_UNKNOWN_METHOD "?"

/* Returns the method of the first rule that matches, or NULL.  Without an address, "reject" is skipped. */
extern const char *ctl_hba_method(const char *text, const CtlLogin *login);

/*
 * Returns whether rules[n] is for all roles, and admits this one from another machine outside the networks.
 * It does not if an earlier rule rejects all such logins.
 */
extern bool ctl_hba_admits_outside(const struct PgraftHbaRule *rules, int n, const char *role,
								   const char *networks);

/* ---- ownership.c ---- */

/* Returns the lines of a file that a member keeps.  `keeps_certificate` adds "ssl" and its files. */
extern char *ctl_conf_inherit(const char *text, CtlOrigin origin, bool keeps_certificate);

#endif							/* PGRAFTCTL_CONF_H */
