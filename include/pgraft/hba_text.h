/*-------------------------------------------------------------------------
 *
 * hba_text.h
 *	  The syntax of pg_hba.conf, and the position of the shared rules in it.
 *
 * PostgreSQL 15 cannot include a file in pg_hba.conf.  So the rules that all members share are
 * in the file itself, between two comment lines.  All other lines belong to the member.
 *
 * These functions split text as PostgreSQL does.  They do not check whether a rule is valid.
 * They are compiled for the server and for pgraftctl, and allocate their results with palloc.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HBA_TEXT_H
#define PGRAFT_HBA_TEXT_H

#include "pgraft/platform.h"

/* In the comment of a rule, this restricts the clients that its roles can have through a proxy. */
#define PGRAFT_HBA_CLIENT_NETWORK "pgraft: client network"

/* A line with its continuation lines.  Zero the struct before the first line is read. */
typedef struct PgraftHbaLine
{
	const char *start;			/* in the text */
	const char *end;			/* after the last newline, if there is one */
	int			number;			/* of its first line, from 1 */
	int			last_number;
	char	   *joined;			/* without line ends and their backslashes */
	bool		is_open;		/* it would continue in a line that follows */
} PgraftHbaLine;

/* The fields of a rule as they are written, with their quotes.  A missing field is "". */
typedef struct PgraftHbaRule
{
	const char *type;			/* "" = the line has no rule */
	const char *database;
	const char *user;
	const char *address;		/* with the netmask, if that is a field */
	const char *method;
	const char *options;
	const char *text;			/* all fields, with one space between them */
} PgraftHbaRule;

/* Reads the line after *line into it.  Returns false at the end of the text. */
extern bool pgraft_hba_next_line(const char *text, PgraftHbaLine *line);

/* Splits a joined line into its fields, and drops its comment. */
extern PgraftHbaRule pgraft_hba_split(const char *joined);

/* Returns whether this is one of the two rules by which members log in to each other. */
extern bool pgraft_hba_admits_members(const PgraftHbaRule *rule);

/* Returns these two rules as lines.  The type is "host" or "hostssl". */
extern char *pgraft_hba_member_lines(const char *type);

/*
 * Returns a user's text as it is stored, with a newline at the end of each line.  The lines keep
 * their numbers.  The result cannot end the block of shared rules, nor continue after it.  A text
 * of only white space gives "".
 */
extern char *pgraft_hba_clean(const char *text);

/*
 * Returns the shared rules in a member's file, or "" if it has none.  Returns NULL if the block
 * is damaged, that is, if its two comment lines do not form one pair.
 */
extern char *pgraft_hba_shared_rules(const char *file);

/*
 * Returns the file with these clean rules as its shared ones, or NULL if the block is damaged.  An
 * existing block stays where it is.  A new one follows the rules that admit the members, or comes
 * first if there are none; with `last` it ends the file.  Empty rules remove the block.  *first_line
 * is set to the number that the first line of the rules has in the result.
 */
extern char *pgraft_hba_with_shared(const char *file, const char *rules, bool last, int *first_line);

/* Returns whether a line is one of the two around the shared rules. */
extern bool pgraft_hba_is_marker(const PgraftHbaLine *line);

#endif							/* PGRAFT_HBA_TEXT_H */
