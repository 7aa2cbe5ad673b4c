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

/* Appends an option, quoted if necessary.  An empty value is left out, except that of a password. */
extern void ctl_append_option(PQExpBuffer text, const char *keyword, const char *value);

/* Returns a copy of a string in keyword/value form with one more option, which overrides an earlier one. */
extern char *ctl_with_option(const char *place, const char *name, const char *value);

/* Returns "host=... port=...". */
extern char *ctl_place(const char *host, const char *port);

/* Returns an option of a connection string or URI.  Returns NULL if it is not set, or the string is invalid. */
extern char *ctl_option_of(const char *conninfo, const char *keyword);

/* Returns all options but those that choose the server, in keyword/value form.  Frees the options. */
extern char *ctl_login(PQconninfoOption *options, bool with_password);

#endif							/* PGRAFTCTL_UTIL_CONNINFO_H */
