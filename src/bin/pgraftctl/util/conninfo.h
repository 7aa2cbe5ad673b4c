/*-------------------------------------------------------------------------
 *
 * conninfo.h
 *	  Reads and builds connection strings.  Nothing here connects.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_CONNINFO_H
#define PGRAFTCTL_UTIL_CONNINFO_H

/* Appends an option, quoted if necessary.  NULL is left out, and so is "", except as a password. */
extern void ctl_append_option(PQExpBuffer text, const char *keyword, const char *value);

/* Returns a copy of a string in keyword/value form with one more option, which overrides an earlier one. */
extern char *ctl_with_option(const char *place, const char *name, const char *value);

/* Returns "host=... port=...". */
extern char *ctl_place(const char *host, const char *port);

/* Returns whether the host is this machine's loopback interface. */
extern bool ctl_is_loopback(const char *host);

/* Returns true if libpq can read the text as a connection string or URI. */
extern bool ctl_is_conninfo(const char *text);

/* Returns an option of either.  Returns NULL if it is not set, or the string is invalid. */
extern char *ctl_option_of(const char *conninfo, const char *keyword);

/* Returns all options but those that choose the server, in keyword/value form.  Frees the options. */
extern char *ctl_login(PQconninfoOption *options, bool with_password);

/* Returns the string in keyword/value form, without that option.  An invalid one is returned as it is. */
extern char *ctl_without_option(const char *conninfo, const char *keyword);

/*
 * Adds the server that the user's PG* variables and service choose.  This is only for the
 * connection string that the user has typed, which may be empty.
 */
extern char *ctl_choose_server(const char *conninfo);

/*
 * Returns the string that libpq or a child gets.  It has a deadline and TCP keepalives, unless
 * the string sets its own.  A service is replaced by its options, except those that choose a
 * server: the string must name that.
 */
extern char *ctl_complete_conninfo(const char *conninfo);

#endif							/* PGRAFTCTL_UTIL_CONNINFO_H */
