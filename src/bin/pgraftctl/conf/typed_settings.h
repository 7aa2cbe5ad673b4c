/*-------------------------------------------------------------------------
 *
 * typed_settings.h
 *	  Reads the settings that a user gives to "pgraftctl config".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONF_TYPED_SETTINGS_H
#define PGRAFTCTL_CONF_TYPED_SETTINGS_H

/* New values by name.  A value of NULL resets the setting.  Zero it before the first use. */
typedef struct CtlSettings
{
	int			n;
	char	  **names;
	char	  **values;
} CtlSettings;

/* Adds a copy of the setting.  It replaces an earlier one with that name. */
extern void ctl_put_setting(CtlSettings *settings, const char *name, const char *value);

/* Returns the position of a name in any case, or -1. */
extern int	ctl_find_setting(const CtlSettings *settings, const char *name);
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

#endif							/* PGRAFTCTL_CONF_TYPED_SETTINGS_H */
