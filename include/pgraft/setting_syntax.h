/*-------------------------------------------------------------------------
 *
 * setting_syntax.h
 *	  The syntax of settings that hold lists, hosts, tags or members.
 *
 * Blanks around an item, one pair of quotes around an item or a whole list, and empty items
 * have no meaning.  The functions cut up the text that they get.  Those that return a fault
 * return NULL for good text, and otherwise the reason, as the end of a sentence.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/setting_syntax.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SETTING_SYNTAX_H
#define PGRAFT_SETTING_SYNTAX_H

#include "pgraft/raft.h"

/* A member in pgraft.initial_cluster. */
typedef struct PgraftListedMember
{
	char		name[RAFT_NAME_SIZE];
	char		host[RAFT_ADDRESS_SIZE];
	int			port;
} PgraftListedMember;

/* Returns the text without the blanks and the quotes around it. */
extern char *pgraft_unquote(char *text);

/*
 * Cuts the next item off a list with commas, and returns it unquoted.  Returns NULL at the end
 * of the list.  A comma in a quoted value belongs to the item.
 */
extern char *pgraft_next_item(char **rest);

/* Removes blanks, quotes and the brackets of an IPv6 address from *host.  Returns a fault. */
extern const char *pgraft_parse_host(char **host);

/*
 * Splits name=value.  A tag without a value is "true".  Returns a fault.  A tag with a fault
 * ends at its first blank, as in releases that accepted it.
 */
extern const char *pgraft_parse_tag(char *item, char **name, char **value);

/* Reads name=host:port or name=http://host:port.  Returns a fault. */
extern const char *pgraft_parse_member(char *item, PgraftListedMember *member);

/* Finds a member in a list, and returns its position from 1.  Returns 0 if it is not there. */
extern int	pgraft_find_listed_member(char *list, const char *name, PgraftListedMember *member);

/* Returns whether a time has a zone like "UTC+1": west of Greenwich for PostgreSQL, east for most people. */
extern bool pgraft_has_posix_offset(const char *text);

#endif							/* PGRAFT_SETTING_SYNTAX_H */
